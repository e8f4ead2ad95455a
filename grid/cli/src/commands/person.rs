//! `grid person`: what people have said of themselves, for those who must show it, hand it over or forget it.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::Subcommand;
use data_pump::reports;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::context::Context;
use crate::failure::Failure;

/// `grid person …`
#[derive(Debug, Subcommand)]
pub(crate) enum PersonCommand {
    /// Write all that there is about somebody as JSON: what they said, their account, and their rows in the database
    Export {
        /// Who
        user: Uuid,
        /// Where to, instead of standard output
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
        /// The database [default: `DATABASE_URL`, or that of the running grid]
        #[arg(long, value_name = "URL")]
        database_url: Option<String>,
    },
    /// Forget what somebody has said of themselves. Tickets, payments and bids stay, under a number alone
    Erase {
        /// Who
        user: Uuid,
    },
}

/// Does it.
pub(crate) async fn run(context: &Context, command: PersonCommand) -> anyhow::Result<()> {
    match command {
        PersonCommand::Export {
            user,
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
        PersonCommand::Erase { user } => {
            let wanted = json!({"user": user});
            let api = context.api()?;
            let _: Value = api.post("/v1/person/forget", &wanted, None).await?;
            let done = json!({"forgotten": user});
            context.output.result(&done, || {
                format!("{user} is a number now; the last copy goes within the time that docs/people.md says.\nOrders, payments and bids stay under that number: they are the books, which tax law has the house keep")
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
    }
    Ok(all)
}
