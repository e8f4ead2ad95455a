//! The rows for a batch of changes, in sets that each become one SQL statement.
//!
//! Updates are keyed by entity and hold only the last value, because one statement may not update a row twice. Keys are ordered,
//! so that two writers take locks in the same order. A time is `None` only in a refill, because the grid's memory does not have
//! it.

use std::collections::BTreeMap;

use app_rules::auctions::auction::Estimate;
use app_rules::domains::RecordKey;
use app_rules::units;
use uuid::Uuid;

/// A time, in milliseconds since the Unix epoch, within what the database can hold.
pub(crate) type Millis = i64;

/// The kinds of records that the grid can delete. Its memory holds all records of these kinds, because none is archived.
pub const UNIT_RECORD_KINDS: [&str; 2] = [units::ROW_RECORD, units::DEPLOYMENT_RECORD];

/// The rows of a batch, in the order in which the writer writes the sets.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct RowSets {
    pub(crate) changes: Vec<ChangeRow>,
    pub(crate) items: Vec<ItemRow>,
    pub(crate) auctions: Vec<AuctionRow>,
    pub(crate) auction_updates: BTreeMap<Uuid, AuctionUpdate>,
    pub(crate) bids: Vec<BidRow>,
    /// Maps (auction, bid) to the version of the withdrawal.
    pub(crate) bid_withdrawals: BTreeMap<(Uuid, Uuid), i64>,
    pub(crate) events: Vec<EventRow>,
    /// Events that were moved or edited.
    pub(crate) event_updates: BTreeMap<Uuid, EventUpdate>,
    pub(crate) seats: Vec<SeatRow>,
    /// Seats that an edit has added or repriced. The change event does not distinguish the two cases.
    pub(crate) edited_seats: BTreeMap<(Uuid, i32), SeatRow>,
    pub(crate) seat_updates: BTreeMap<(Uuid, i32), SeatUpdate>,
    /// New holds, by (event, hold). A hold that also ended in this batch is written as ended.
    pub(crate) holds: BTreeMap<(Uuid, Uuid), HoldRow>,
    /// Holds of earlier batches that ended, by (event, hold).
    pub(crate) hold_updates: BTreeMap<(Uuid, Uuid), HoldEnd>,
    /// Holds of earlier batches that were extended or lost tickets, by (event, hold).
    pub(crate) hold_changes: BTreeMap<(Uuid, Uuid), HoldChange>,
    pub(crate) tickets: Vec<TicketRow>,
    /// Tickets of earlier batches that are no longer valid, by (event, ticket).
    pub(crate) ticket_ends: BTreeMap<(Uuid, Uuid), TicketEnded>,
    /// Tickets that were both sold and ended within this batch.
    pub(crate) brief_tickets: Vec<(TicketRow, TicketEnded)>,
    /// The current state of declared domains.
    pub(crate) records: BTreeMap<RecordKey, RecordRow>,
    pub(crate) postings: Vec<PostingRow>,
    /// By the table and the ID of the row.
    pub(crate) host_updates: BTreeMap<(HostedTable, Uuid), HostUpdate>,
}

/// The tables that have a column for the host. Sales and artists have theirs in `records`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum HostedTable {
    Events,
    Auctions,
    Items,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct HostUpdate {
    pub(crate) host: Uuid,
    pub(crate) version: i64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ChangeRow {
    pub(crate) log_index: i64,
    pub(crate) seq: i32,
    pub(crate) at: Millis,
    pub(crate) kind: &'static str,
    pub(crate) entity: Uuid,
    /// Canonical JSON without NUL characters.
    pub(crate) payload: String,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ItemRow {
    pub(crate) item_id: Uuid,
    pub(crate) owner: Uuid,
    pub(crate) name: String,
    pub(crate) description: String,
    pub(crate) category: String,
    pub(crate) images: String,
    pub(crate) created_at: Option<Millis>,
    pub(crate) version: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct AuctionRow {
    pub(crate) auction_id: Uuid,
    pub(crate) item_id: Uuid,
    pub(crate) host: Uuid,
    pub(crate) title: String,
    pub(crate) category: String,
    pub(crate) currency: String,
    pub(crate) minor_digits: i16,
    pub(crate) starting_price: i64,
    pub(crate) reserve_price: Option<i64>,
    pub(crate) estimate: Option<Estimate>,
    /// JSON.
    pub(crate) details: Option<String>,
    pub(crate) start_time: Millis,
    pub(crate) end_time: Millis,
    pub(crate) created_at: Option<Millis>,
    pub(crate) version: i64,
}

/// `None` leaves a column as it is.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct AuctionUpdate {
    pub(crate) status: Option<&'static str>,
    pub(crate) start_time: Option<Millis>,
    pub(crate) end_time: Option<Millis>,
    pub(crate) extensions: Option<i32>,
    pub(crate) standing: Option<PriceColumns>,
    pub(crate) outcome: Option<OutcomeColumns>,
    pub(crate) ended_at: Option<Millis>,
    pub(crate) version: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PriceColumns {
    pub(crate) current_price: Option<i64>,
    pub(crate) minimum_next: i64,
    pub(crate) bids: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OutcomeColumns {
    pub(crate) outcome: &'static str,
    /// Winner, bid, amount.
    pub(crate) won: Option<(Uuid, Uuid, i64)>,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct BidRow {
    pub(crate) auction_id: Uuid,
    pub(crate) bid_id: Uuid,
    pub(crate) bidder: Uuid,
    pub(crate) alias: i32,
    pub(crate) amount: i64,
    pub(crate) at: Millis,
    pub(crate) log_index: i64,
    pub(crate) seq: i32,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct EventRow {
    pub(crate) event_id: Uuid,
    pub(crate) host: Uuid,
    pub(crate) name: String,
    pub(crate) artist: String,
    pub(crate) venue: String,
    pub(crate) starts_at: Millis,
    pub(crate) on_sale_at: Millis,
    pub(crate) currency: String,
    pub(crate) minor_digits: i16,
    pub(crate) max_seats_per_buyer: i64,
    pub(crate) hold_ms: i64,
    pub(crate) seats: i32,
    pub(crate) created_at: Option<Millis>,
    pub(crate) version: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct SeatRow {
    pub(crate) event_id: Uuid,
    pub(crate) seat_index: i32,
    pub(crate) section: String,
    pub(crate) row_name: String,
    pub(crate) label: String,
    pub(crate) price: i64,
    pub(crate) version: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SeatUpdate {
    pub(crate) state: &'static str,
    pub(crate) buyer: Option<Uuid>,
    pub(crate) hold_id: Option<Uuid>,
    pub(crate) ticket_id: Option<Uuid>,
    /// `held_back` or `taken_out`, if the organiser has taken the seat off sale.
    pub(crate) kept: Option<&'static str>,
    /// Whether the seat's row is known to be `available` before this batch.
    pub(crate) was_available: bool,
    pub(crate) version: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct HoldRow {
    pub(crate) buyer: Uuid,
    pub(crate) seats: i32,
    pub(crate) expires_at: Option<Millis>,
    pub(crate) created_at: Option<Millis>,
    pub(crate) end: Option<HoldEnd>,
    pub(crate) version: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct HoldEnd {
    pub(crate) state: &'static str,
    pub(crate) closed_at: Option<Millis>,
    pub(crate) payment_reference: Option<String>,
    pub(crate) version: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct EventUpdate {
    pub(crate) starts_at: Millis,
    pub(crate) venue: String,
    /// `None` leaves those columns as they are.
    pub(crate) edit: Option<EventEdit>,
    pub(crate) version: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct EventEdit {
    pub(crate) name: String,
    pub(crate) artist: String,
    pub(crate) on_sale_at: Millis,
    pub(crate) max_seats_per_buyer: i64,
    pub(crate) hold_ms: i64,
    pub(crate) seats: i32,
}

/// `None` leaves a column as it is.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct HoldChange {
    pub(crate) expires_at: Option<Millis>,
    /// Seats with valid tickets. A hold with none becomes `released`.
    pub(crate) seats: Option<i32>,
    pub(crate) version: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TicketEnded {
    pub(crate) seat_index: i32,
    pub(crate) reason: &'static str,
    pub(crate) at: Millis,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct TicketRow {
    pub(crate) event_id: Uuid,
    pub(crate) seat_index: i32,
    pub(crate) ticket_id: Uuid,
    pub(crate) hold_id: Uuid,
    pub(crate) buyer: Uuid,
    pub(crate) price: i64,
    pub(crate) payment_reference: String,
    pub(crate) sold_at: Option<Millis>,
    pub(crate) log_index: i64,
    pub(crate) seq: i32,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct RecordRow {
    /// JSON without NUL characters. `None` deletes the row.
    pub(crate) data: Option<String>,
    pub(crate) version: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct PostingRow {
    pub(crate) log_index: i64,
    pub(crate) seq: i32,
    pub(crate) at: Millis,
    pub(crate) movement_id: Uuid,
    pub(crate) movement: String,
    pub(crate) person: Uuid,
    pub(crate) other_person: Option<Uuid>,
    pub(crate) currency: String,
    pub(crate) minor_digits: i16,
    pub(crate) amount: i64,
    pub(crate) from_account: &'static str,
    pub(crate) to_account: &'static str,
    pub(crate) note: Option<String>,
}

/// Row counts of one write.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct WriteOutcome {
    pub(crate) rows: u64,
    /// Changes put in `dead_letter`, seats sold twice included.
    pub(crate) dead_lettered: u64,
    /// Updates whose row does not exist.
    pub(crate) missing: u64,
    /// The partition's current total of dead-lettered changes.
    pub(crate) dead_lettered_in_all: u64,
}
