//! Exports all data that the tables hold about one user, for a data access request.

use async_recursion::async_recursion;
use data_pump::reports::{ReportError, connect};
use serde_json::{Map, Value};
use sqlx::{AssertSqlSafe, Connection, Executor, Row, SqlSafeStr};
use uuid::Uuid;

/// The parts of the export: each part's JSON key and its query. `$` is the user ID.
const PARTS: [(&str, &str); 33] = [
    ("tickets", "SELECT * FROM tickets WHERE buyer = $"),
    (
        "ended_tickets",
        "SELECT * FROM ended_tickets WHERE buyer = $",
    ),
    ("orders", "SELECT * FROM orders WHERE buyer = $"),
    ("refunds", "SELECT * FROM refunds WHERE buyer = $"),
    ("disputes", "SELECT * FROM disputes WHERE buyer = $"),
    (
        "waiting_rooms",
        "SELECT entity AS event_id, at, kind, step.value AS details FROM changes, jsonb_each(payload -> 'WaitingRoom') AS step \
         WHERE kind IN ('room_joined', 'room_reserved', 'room_place_transferred', 'room_left', 'room_pass_ended') \
         AND $::text IN (step.value ->> 'user', step.value ->> 'from', step.value ->> 'to')",
    ),
    ("holds", "SELECT * FROM holds WHERE buyer = $"),
    ("bids", "SELECT * FROM bids WHERE bidder = $"),
    (
        "won_auctions",
        "SELECT auction_id, title, winning_amount, currency, minor_digits, ended_at FROM auctions WHERE winner = $",
    ),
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
    ("requests", "SELECT * FROM requests WHERE client = $"),
    (
        "notes",
        "SELECT at, kind, payload FROM changes WHERE entity = $ ORDER BY at",
    ),
    (
        "archived",
        "SELECT DISTINCT kind, entity, ended_at FROM pack_holdings WHERE person = $",
    ),
    // The user's work as a host or as staff, without the customers' data.
    ("items", "SELECT * FROM items WHERE owner = $"),
    (
        "hosted_auctions",
        "SELECT auction_id, title, status, created_at FROM auctions WHERE host = $",
    ),
    ("hosted_events", "SELECT * FROM events WHERE host = $"),
    (
        "hosted_sales",
        "SELECT * FROM sales_with_lots WHERE host = $",
    ),
    ("artists", "SELECT * FROM artists WHERE owner = $"),
    (
        "pictures",
        "SELECT replace(picture_id::text, '-', '') AS picture_id, sent_at FROM pictures WHERE sent_by = $",
    ),
    (
        "counter_sales",
        "SELECT event_id, order_id, way FROM orders WHERE cashier = $",
    ),
    (
        "assigned_requests",
        "SELECT desk_id, request_id, status FROM requests WHERE assigned_to = $",
    ),
    (
        "sale_corrections",
        "SELECT * FROM sale_corrections WHERE corrected_by = $",
    ),
];

/// Reads all rows about a user, grouped by kind. Names and email addresses are not included: only the grid has them.
///
/// # Errors
/// [`ReportError::Database`] if the database is unreachable or rejects a query.
#[async_recursion]
pub async fn personal_data(url: &str, user: Uuid) -> Result<Map<String, Value>, ReportError> {
    let mut connection = connect(url).await?;
    let mut parts = Map::new();
    for (name, statement) in PARTS {
        let rows = statement.replace('$', &format!("'{user}'::uuid"));
        let statement =
            format!("SELECT coalesce(json_agg(part), '[]')::text FROM ({rows}) AS part");
        // Safe from injection: only a UUID is interpolated.
        let row = connection
            .fetch_one(AssertSqlSafe(statement).into_sql_str())
            .await?;
        let text: String = row.try_get(0)?;
        let rows =
            serde_json::from_str(&text).map_err(|error| sqlx::Error::Decode(error.into()))?;
        parts.insert(name.to_owned(), rows);
    }
    connection.close().await?;
    Ok(parts)
}
