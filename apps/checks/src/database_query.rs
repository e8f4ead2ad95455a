//! The protocol by which the load generator queries the database.
//!
//! ```text
//!   grid-load ──a query, one line of JSON──► grid database-queries ──SQL──► PostgreSQL
//!             ◄───────── the reply ─────────
//! ```
//!
//! Only `grid` knows the tables and how the pump writes them, so the load generator is built without either. The answering
//! process exits when its input closes, and first restores a database that it has hidden.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The `grid` subcommand that serves the queries.
pub const COMMAND: &str = "database-queries";

/// Log indexes by partition, in the database's integer types.
pub type LogIndexes = BTreeMap<i32, i64>;

/// A query; each variant documents its reply. A failure is returned as an [`ErrorReport`](cli_shared::failure::ErrorReport).
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum DatabaseQuery {
    /// Waits until the database has caught up with the grid's current state. Empty reply.
    AwaitWritten {
        /// The longest time to wait.
        patience: Duration,
    },
    /// Checks an event and its whole history. Reply: [`SaleInDatabase`].
    Sale {
        /// The event to check.
        event_id: Uuid,
        /// The longest time to wait for the database to match the grid.
        patience: Duration,
    },
    /// Lists an event's orders that went to a payment provider. Reply: a list of [`OrderInDatabase`].
    Orders {
        /// The event whose orders are listed.
        event_id: Uuid,
    },
    /// Compares an event with the grid and counts its held seats. Reply: [`ComparisonResult`].
    HeldSeats {
        /// The event to compare.
        event_id: Uuid,
        /// The longest time to wait for the database to match the grid.
        patience: Duration,
    },
    /// Compares an auction with the grid and counts its bids. Reply: [`ComparisonResult`].
    Bids {
        /// The auction to compare.
        auction_id: Uuid,
        /// The longest time to wait for the database to match the grid.
        patience: Duration,
    },
    /// Pauses all pumps. Empty reply, sent once all writing has stopped.
    PausePumps,
    /// Resumes all pumps. Empty reply.
    ResumePumps,
    /// Reply: the process ID of the private PostgreSQL server, or null if none is running.
    ServerProcess,
    /// Makes the private server unreachable and disconnects the pumps. Reply: the [`LogIndexes`] written so far.
    HideServer,
    /// Makes the private server reachable again. Empty reply.
    ShowServer,
    /// Reply: each partition's checkpoint, as [`LogIndexes`].
    Checkpoints,
    /// Reply: the index of each partition's last change event, as [`LogIndexes`].
    LastChanges,
    /// Reply: the number of change events after these indexes.
    ChangesAfter(LogIndexes),
    /// Measures the server's baseline write rate with plain rows. Reply: change events per second.
    BareRate {
        /// The number of concurrent writers.
        connections: u32,
        /// The length of the measurement.
        duration: Duration,
    },
}

/// The result of comparing an entity in the database with the grid.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub struct ComparisonResult {
    /// A description of each difference.
    pub differences: Vec<String>,
    /// The number of held seats or bids in the database, depending on the query.
    pub count: u64,
}

/// An event's ticket sales as recorded in the database.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub struct SaleInDatabase {
    /// A description of each difference from the grid.
    pub differences: Vec<String>,
    /// The IDs of the event's tickets.
    pub tickets: Vec<Uuid>,
    /// The number of seats sold more than once, according to the change log.
    pub sold_twice: u64,
    /// The number of holds in the change log.
    pub holds: u64,
    /// Descriptions of the first few change events that contradict earlier ones.
    pub contradictions: Vec<String>,
    /// The number of seats whose stored state does not follow from their change events.
    pub other_seats: u64,
    /// The number of partially written log entries in the whole grid.
    pub torn_entries: u64,
}

/// An order as recorded in the database. Amounts are in the currency's major unit.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[expect(missing_docs, reason = "the columns of the view `orders`")]
pub struct OrderInDatabase {
    pub order_id: Uuid,
    pub stage: String,
    pub total: String,
    pub refunded: String,
    pub good_tickets: i32,
}
