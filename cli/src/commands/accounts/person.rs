//! `grid person`: exports and erases a user's personal data.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::Subcommand;
use data_pump::reports;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::api::Api;
use crate::context::Context;
use crate::failure::Failure;

/// `grid person …`
#[derive(Debug, Subcommand)]
pub(crate) enum PersonCommand {
    /// Export all data about a user as JSON: the details they provided, their account, and their rows in the database
    Export {
        // Not named `user`: clap would then also set the global `--user`, and the command would act as this person.
        /// User ID
        #[arg(value_name = "USER")]
        person: Uuid,
        /// Write to this file instead of standard output
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
        /// Database URL [default: `DATABASE_URL`, or the running grid's database]
        #[arg(long, value_name = "URL")]
        database_url: Option<String>,
    },
    /// Erase a user's personal data. Tickets, payments and bids remain, linked only to the user ID
    Erase {
        /// User ID
        #[arg(value_name = "USER")]
        person: Uuid,
    },
}

pub(crate) async fn run(context: &Context, command: PersonCommand) -> anyhow::Result<()> {
    match command {
        PersonCommand::Export {
            person: user,
            out,
            database_url,
        } => {
            let all = export(context, user, database_url.as_deref()).await?;
            let text = serde_json::to_string_pretty(&all)?;
            let Some(path) = out else {
                return context.output.result(&all, || text);
            };
            let written = std::fs::write(&path, text + "\n");
            written.with_context(|| format!("{} cannot be written", path.display()))?;
            let path = path.display().to_string();
            context
                .output
                .result(&json!({"file": path}), || path.clone())
        }
        PersonCommand::Erase { person: user } => {
            let wanted = json!({"user": user});
            let api = context.api()?;
            let _: Value = api.post("/v1/person/forget", &wanted, None).await?;
            let done = json!({"forgotten": user});
            context.output.result(&done, || {
                format!("{user} is a number now; the last copy goes within the time that docs/guides/people.md says.\nOrders, payments and bids stay under that number: they are the books, which tax law has the house keep.\nFor the same reason an invoice keeps its name and address until its `kept_until`; a paddle keeps them until its sale ends")
            })
        }
    }
}

async fn export(
    context: &Context,
    user: Uuid,
    database_url: Option<&str>,
) -> anyhow::Result<Value> {
    let api = context.api()?;
    let person: Value = api.get(&format!("/v1/person?user={user}")).await?;
    let mut all = json!({"user": user, "person": person});
    match api.get::<Value>(&format!("/v1/account?user={user}")).await {
        Ok(account) => all["account"] = account,
        Err(error) if Failure::is_not_found(&error) => {}
        Err(error) => return Err(error),
    }
    if let Some(url) = context.database_url(database_url)? {
        let rows = reports::of_person(&url, user).await;
        let rows = rows.map_err(|error| {
            Failure::Database(format!("the person's rows cannot be read: {error}"))
        })?;
        all["database"] = rows.into();
        all["billing"] = billing(&api, &all["database"]).await?.into();
    }
    Ok(all)
}

/// The billing names and addresses that sales store for a user's paddles and invoices. They are in no database table.
async fn billing(api: &Api, tables: &Value) -> anyhow::Result<Vec<Value>> {
    let rows = |table: &str| tables[table].as_array().into_iter().flatten();
    let mut kept = Vec::new();
    for row in rows("paddles") {
        let sale_id = row["sale_id"].as_str().unwrap_or_default();
        let after = row["paddle"].as_u64().unwrap_or_default().saturating_sub(1);
        let path = format!("/v1/saleroom/paddles?sale_id={sale_id}&after={after}");
        let line = &api.get::<Value>(&path).await?["paddles"][0];
        if line["paddle"]["user"] == row["person"] {
            kept.push(
                json!({"sale_id": sale_id, "paddle": row["paddle"], "billing": line["billing"], "contact": line["contact"]}),
            );
        }
    }
    for row in rows("invoices") {
        let (sale_id, number) = (row["sale_id"].as_str().unwrap_or_default(), &row["number"]);
        let path = format!("/v1/invoice?sale_id={sale_id}&number={number}");
        let page: Value = api.get(&path).await?;
        kept.push(json!({"sale_id": sale_id, "invoice": number, "billing": page["billing"], "tracking": page["tracking"],
            "contact": page["contact"], "payments": page["payments"]}));
    }
    kept.retain(|one| !one["billing"].is_null() || !one["tracking"].is_null());
    Ok(kept)
}
