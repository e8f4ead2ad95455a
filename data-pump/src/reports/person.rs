//! Exports all data that the tables hold about one user, for a data access request.

use async_recursion::async_recursion as boxed;
use serde_json::{Map, Value};
use sqlx::{AssertSqlSafe, Connection, Executor, Row, SqlSafeStr};
use uuid::Uuid;

use super::query::{ReportError, connect};

/// The parts of the export: each part's JSON key and its query. `$` is the user ID.
const PARTS: [(&str, &str); 18] = [
    ("tickets", "SELECT * FROM tickets WHERE buyer = $"),
    (
        "ended_tickets",
        "SELECT * FROM ended_tickets WHERE buyer = $",
    ),
    ("orders", "SELECT * FROM orders WHERE buyer = $"),
    ("holds", "SELECT * FROM holds WHERE buyer = $"),
    ("bids", "SELECT * FROM bids WHERE bidder = $"),
    ("paddles", "SELECT * FROM paddles WHERE person = $"),
    (
        "lot_steps",
        "SELECT s.* FROM paddles p, LATERAL (SELECT * FROM lot_steps WHERE sale_id = p.sale_id \
         AND paddle = p.paddle ORDER BY step) AS s WHERE p.person = $",
    ),
    (
        "live_bids",
        "SELECT b.* FROM paddles p, LATERAL (SELECT * FROM live_bids WHERE sale_id = p.sale_id \
         AND paddle = p.paddle ORDER BY log_index) AS b WHERE p.person = $",
    ),
    (
        "clerk_actions",
        "SELECT * FROM clerk_actions WHERE clerk = $",
    ),
    ("invoices", "SELECT * FROM invoices WHERE buyer = $"),
    (
        "invoice_lines",
        "SELECT * FROM invoice_lines WHERE buyer = $",
    ),
    ("marks", "SELECT * FROM marks WHERE person = $"),
    (
        "own_lots",
        "SELECT sale_id, lot, label, title, state, price, currency FROM lots WHERE seller = $",
    ),
    ("settlements", "SELECT * FROM settlements WHERE seller = $"),
    ("wallets", "SELECT * FROM wallets WHERE person = $"),
    ("postings", "SELECT * FROM postings WHERE person = $"),
    ("purchases", "SELECT * FROM purchases WHERE person = $"),
    (
        "notes",
        "SELECT at, kind, payload FROM changes WHERE entity = $ AND kind IN \
         ('person_changed', 'consented', 'person_forgotten', 'mailed', 'ticket_came')",
    ),
];

/// Reads all rows about a user, grouped by kind. Names and email addresses are not included: only the grid has them.
///
/// # Errors
/// [`ReportError::Database`] if the database is unreachable or rejects a query.
#[boxed]
pub async fn of_person(url: &str, user: Uuid) -> Result<Map<String, Value>, ReportError> {
    let mut connection = connect(url).await?;
    let mut told = Map::new();
    for (name, statement) in PARTS {
        let rows = statement.replace('$', &format!("'{user}'::uuid"));
        let statement =
            format!("SELECT coalesce(json_agg(part), '[]')::text FROM ({rows}) AS part");
        // Safe from injection: only a UUID is interpolated.
        let row = connection
            .fetch_one(AssertSqlSafe(statement).into_sql_str())
            .await?;
        let text: String = row.try_get(0)?;
        told.insert(
            name.to_owned(),
            serde_json::from_str(&text).unwrap_or_default(),
        );
    }
    connection.close().await?;
    Ok(told)
}
