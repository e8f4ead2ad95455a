//! Collects a user's personal data for `grid person export`.
//!
//! Names, addresses and texts are stored with their events, sales and desks, and are in no database table. The user's rows say
//! which documents exist, and the API returns each one, also from the archive.

use std::collections::BTreeSet;

use app_sql::reports;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use serde::Deserialize;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::client::get_optional;

const NO_DATABASE: &str = "the database's rows, paddles, auction invoices, consignors' details and all archived data: \
                           no database was found; name it with --database-url";
const OLD_GATEWAY: &str = "notifications, gifts, marks and the name at the desk: the gateway is an older release; \
                           export again after its upgrade";

/// The export of a user, with those of the user IDs that were merged into their account.
pub(super) async fn export(
    context: &Context,
    user: Uuid,
    database_url: Option<&str>,
) -> anyhow::Result<Value> {
    let mut collector = Collector {
        api: context.api()?,
        database_url: context.database_url(database_url)?,
        missing: BTreeSet::new(),
    };
    let mut export = collector.collect_user(user).await?;
    let path = format!("/v1/account?user={user}");
    if let Some(account) = get_optional::<Value>(&collector.api, &path).await? {
        let mut merged = Vec::new();
        for id in list(&account["moved_in"]) {
            merged.push(collector.collect_user(Uuid::deserialize(id)?).await?);
        }
        export["merged"] = merged.into();
        export["account"] = account;
    }
    for part in &collector.missing {
        tracing::warn!("the export lacks {part}");
    }
    export["missing"] = json!(collector.missing);
    Ok(export)
}

fn list(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

/// The distinct query strings that name these fields of the rows.
fn queries<'a>(rows: impl Iterator<Item = &'a Value>, fields: &[&str]) -> BTreeSet<String> {
    let query = |row: &Value| {
        let pairs = fields.iter().map(|field| match &row[*field] {
            Value::String(text) => format!("{field}={text}"),
            other => format!("{field}={other}"),
        });
        pairs.collect::<Vec<_>>().join("&")
    };
    rows.map(query).collect()
}

struct Collector {
    api: Api,
    database_url: Option<String>,
    /// The parts that could not be read, each with the reason.
    missing: BTreeSet<String>,
}

impl Collector {
    /// Gets a document that a row refers to. After a restore, the database may know one that the grid has lost.
    async fn document(&mut self, path: &str) -> anyhow::Result<Option<Value>> {
        let found = get_optional::<Value>(&self.api, path).await?;
        if found.is_none() {
            self.missing
                .insert(format!("{path}: the grid does not have it"));
        }
        Ok(found)
    }

    async fn collect_user(&mut self, user: Uuid) -> anyhow::Result<Value> {
        let person: Value = self.api.get(&format!("/v1/person?user={user}")).await?;
        let state =
            get_optional::<Value>(&self.api, &format!("/v1/person/data?user={user}")).await?;
        if state.is_none() {
            self.missing.insert(OLD_GATEWAY.to_owned());
        }
        let (state, tables) = (state.unwrap_or_default(), self.tables(user).await?);
        // The state lists the newest rows, which the database may not have yet.
        let rows = |name: &str| list(&tables[name]).chain(list(&state["overview"][name]));
        let invoiced = rows("orders").filter(|order| !order["invoice"].is_null());
        let invoiced = queries(invoiced, &["event_id", "order_id"]);
        let requests = queries(rows("requests"), &["desk_id", "request_id"]);
        let mut export = json!({"user": user, "person": person});
        export["ticket_invoices"] = self.ticket_invoices(invoiced).await?.into();
        export["requests"] = self.requests(requests).await?.into();
        export["billing"] = self.billing(&tables).await?.into();
        export["consignments"] = self.consignments(user, &tables).await?.into();
        for (name, part) in [("state", state), ("database", tables)] {
            if !part.is_null() {
                export[name] = part;
            }
        }
        Ok(export)
    }

    async fn tables(&mut self, user: Uuid) -> anyhow::Result<Value> {
        let Some(url) = &self.database_url else {
            self.missing.insert(NO_DATABASE.to_owned());
            return Ok(Value::Null);
        };
        let rows = reports::personal_data(url, user).await;
        let rows = rows.map_err(|error| {
            Failure::Database(format!("the user's rows cannot be read: {error}"))
        })?;
        Ok(rows.into())
    }

    async fn ticket_invoices(&mut self, orders: BTreeSet<String>) -> anyhow::Result<Vec<Value>> {
        let mut invoices = Vec::new();
        for order in orders {
            invoices.extend(
                self.document(&format!("/v1/orders/invoice?{order}"))
                    .await?,
            );
        }
        Ok(invoices)
    }

    /// Support requests with all their messages and the staff's notes, but without the staff's user IDs.
    async fn requests(&mut self, queries: BTreeSet<String>) -> anyhow::Result<Vec<Value>> {
        let mut requests = Vec::new();
        for query in queries {
            let path = format!("/v1/request?{query}");
            let Some(mut page) = self.document(&path).await? else {
                continue;
            };
            let mut messages = Vec::from_iter(list(&page["messages"]).cloned());
            while let Some(after) = page["next"].as_u64() {
                page = self.api.get(&format!("{path}&after={after}")).await?;
                messages.extend(list(&page["messages"]).cloned());
            }
            for message in messages.iter_mut().filter_map(Value::as_object_mut) {
                message.remove("by");
            }
            requests.push(
                json!({"request": page["request"], "subject": page["subject"], "messages": messages}),
            );
        }
        Ok(requests)
    }

    /// The names, addresses and contact details that sales store for a user's paddles and invoices.
    async fn billing(&mut self, tables: &Value) -> anyhow::Result<Vec<Value>> {
        let mut entries = Vec::new();
        for row in list(&tables["paddles"]) {
            let sale_id = row["sale_id"].as_str().unwrap_or_default();
            let after = row["paddle"].as_u64().unwrap_or_default().saturating_sub(1);
            let path = format!("/v1/saleroom/paddles?sale_id={sale_id}&after={after}");
            let page = self.document(&path).await?.unwrap_or_default();
            let line = &page["paddles"][0];
            if line["paddle"]["user"] == row["person"] {
                entries.push(
                    json!({"sale_id": sale_id, "paddle": row["paddle"], "billing": line["billing"], "contact": line["contact"]}),
                );
            }
        }
        for row in list(&tables["invoices"]) {
            let (sale_id, number) = (row["sale_id"].as_str().unwrap_or_default(), &row["number"]);
            let path = format!("/v1/invoice?sale_id={sale_id}&number={number}");
            let page = self.document(&path).await?.unwrap_or_default();
            entries.push(json!({"sale_id": sale_id, "invoice": number, "billing": page["billing"], "tracking": page["tracking"],
                "contact": page["contact"], "payments": page["payments"]}));
        }
        let fields = ["billing", "tracking", "contact", "payments"];
        entries.retain(|entry| fields.iter().any(|field| !entry[*field].is_null()));
        Ok(entries)
    }

    /// The user's accounts as a seller, with their details, payouts and statements.
    async fn consignments(&mut self, user: Uuid, tables: &Value) -> anyhow::Result<Vec<Value>> {
        let rows = list(&tables["own_lots"]).chain(list(&tables["settlements"]));
        let sales: BTreeSet<&str> = rows.filter_map(|row| row["sale_id"].as_str()).collect();
        let mut accounts = Vec::new();
        for sale_id in sales {
            let Some(consignor) = self.consignor(sale_id, user).await? else {
                continue;
            };
            let mut statements = Vec::new();
            for number in list(&consignor["statements"]) {
                let path = format!("/v1/saleroom/statement?sale_id={sale_id}&number={number}");
                statements.extend(self.document(&path).await?);
            }
            accounts.push(
                json!({"sale_id": sale_id, "consignor": consignor, "statements": statements}),
            );
        }
        Ok(accounts)
    }

    async fn consignor(&self, sale_id: &str, user: Uuid) -> anyhow::Result<Option<Value>> {
        let mut after = 0;
        loop {
            let path = format!("/v1/saleroom/consignors?sale_id={sale_id}&after={after}");
            let page = match get_optional::<Value>(&self.api, &path).await {
                // Below feature level 20, sales have no consignors.
                Err(error) if error.to_string().contains("grid upgrade finish") => return Ok(None),
                // A discarded draft is not found, and has erased its consignors.
                page => page?.unwrap_or_default(),
            };
            let lines = Vec::from_iter(list(&page["consignors"]));
            let own = lines.iter().find(|line| line["user"] == json!(user));
            after += lines.len() as u64;
            if own.is_some() || lines.is_empty() || Some(after) >= page["total"].as_u64() {
                return Ok(own.map(|line| (*line).clone()));
            }
        }
    }
}
