//! The rows for a batch of changes, in sets that each become one SQL statement.
//!
//! Updates are keyed by entity and hold only the last value, because one statement may not update a row twice. Keys are ordered,
//! so that two writers take locks in the same order. A time is `None` only in a refill, because the grid's memory does not have
//! it.

use std::collections::BTreeMap;

use app_rules::auctions::auction::Estimate;
use data_pump::projections::changes::ChangeRow;
use data_pump::projections::records::RecordRows;
use data_pump::projections::spaces::SpaceRows;
use data_pump::projections::values::Millis;
use uuid::Uuid;

/// The rows of a batch, in the order in which the writer writes the sets.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct RowSets {
    pub changes: Vec<ChangeRow>,
    pub items: Vec<ItemRow>,
    pub auctions: Vec<AuctionRow>,
    pub auction_updates: BTreeMap<Uuid, AuctionUpdate>,
    pub bids: Vec<BidRow>,
    /// Maps (auction, bid) to the version of the withdrawal.
    pub bid_withdrawals: BTreeMap<(Uuid, Uuid), i64>,
    pub events: Vec<EventRow>,
    /// Events that were moved or edited.
    pub event_updates: BTreeMap<Uuid, EventUpdate>,
    pub seats: Vec<SeatRow>,
    /// Seats that an edit has added or repriced. The change event does not distinguish the two cases.
    pub edited_seats: BTreeMap<(Uuid, i32), SeatRow>,
    pub seat_updates: BTreeMap<(Uuid, i32), SeatUpdate>,
    /// New holds, by (event, hold). A hold that also ended in this batch is written as ended.
    pub holds: BTreeMap<(Uuid, Uuid), HoldRow>,
    /// Holds of earlier batches that ended, by (event, hold).
    pub hold_updates: BTreeMap<(Uuid, Uuid), HoldEnd>,
    /// Holds of earlier batches that were extended or lost tickets, by (event, hold).
    pub hold_changes: BTreeMap<(Uuid, Uuid), HoldChange>,
    pub tickets: Vec<TicketRow>,
    /// Tickets of earlier batches that are no longer valid, by (event, ticket).
    pub ticket_ends: BTreeMap<(Uuid, Uuid), TicketEnded>,
    /// Tickets that were both sold and ended within this batch.
    pub sold_and_ended: Vec<(TicketRow, TicketEnded)>,
    /// The current state of declared domains.
    pub records: RecordRows,
    pub spaces: SpaceRows,
    pub postings: Vec<PostingRow>,
    /// By the table and the ID of the row.
    pub host_updates: BTreeMap<(HostedTable, Uuid), HostUpdate>,
}

/// The tables that have a column for the host. Sales and artists have theirs in `records`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum HostedTable {
    Events,
    Auctions,
    Items,
}

#[derive(Debug, PartialEq, Eq)]
pub struct HostUpdate {
    pub host: Uuid,
    pub version: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub struct ItemRow {
    pub item_id: Uuid,
    pub owner: Uuid,
    pub name: String,
    pub description: String,
    pub category: String,
    pub images: String,
    pub created_at: Option<Millis>,
    pub version: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub struct AuctionRow {
    pub auction_id: Uuid,
    pub item_id: Uuid,
    pub host: Uuid,
    pub title: String,
    pub category: String,
    pub currency: String,
    pub minor_digits: i16,
    pub starting_price: i64,
    pub reserve_price: Option<i64>,
    pub estimate: Option<Estimate>,
    /// JSON.
    pub details: Option<String>,
    pub start_time: Millis,
    pub end_time: Millis,
    pub created_at: Option<Millis>,
    pub version: i64,
}

/// `None` leaves a column as it is.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct AuctionUpdate {
    pub status: Option<&'static str>,
    pub start_time: Option<Millis>,
    pub end_time: Option<Millis>,
    pub extensions: Option<i32>,
    pub standing: Option<PriceColumns>,
    pub outcome: Option<OutcomeColumns>,
    pub ended_at: Option<Millis>,
    pub version: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PriceColumns {
    pub current_price: Option<i64>,
    pub minimum_next: i64,
    pub bids: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OutcomeColumns {
    pub outcome: &'static str,
    /// Winner, bid, amount.
    pub won: Option<(Uuid, Uuid, i64)>,
}

#[derive(Debug, PartialEq, Eq)]
pub struct BidRow {
    pub auction_id: Uuid,
    pub bid_id: Uuid,
    pub bidder: Uuid,
    pub alias: i32,
    pub amount: i64,
    pub at: Millis,
    pub log_index: i64,
    pub seq: i32,
}

#[derive(Debug, PartialEq, Eq)]
pub struct EventRow {
    pub event_id: Uuid,
    pub host: Uuid,
    pub name: String,
    pub artist: String,
    pub venue: String,
    pub starts_at: Millis,
    pub on_sale_at: Millis,
    pub currency: String,
    pub minor_digits: i16,
    pub max_seats_per_buyer: i64,
    pub hold_ms: i64,
    pub seats: i32,
    pub created_at: Option<Millis>,
    pub version: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub struct SeatRow {
    pub event_id: Uuid,
    pub seat_index: i32,
    pub section: String,
    pub row_name: String,
    pub label: String,
    pub price: i64,
    pub version: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SeatUpdate {
    pub state: &'static str,
    pub buyer: Option<Uuid>,
    pub hold_id: Option<Uuid>,
    pub ticket_id: Option<Uuid>,
    /// `held_back` or `taken_out`, if the organiser has taken the seat off sale.
    pub kept: Option<&'static str>,
    /// Whether the seat's row is known to be `available` before this batch.
    pub was_available: bool,
    pub version: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub struct HoldRow {
    pub buyer: Uuid,
    pub seats: i32,
    pub expires_at: Option<Millis>,
    pub created_at: Option<Millis>,
    pub end: Option<HoldEnd>,
    pub version: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub struct HoldEnd {
    pub state: &'static str,
    pub closed_at: Option<Millis>,
    pub payment_reference: Option<String>,
    pub version: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub struct EventUpdate {
    pub starts_at: Millis,
    pub venue: String,
    /// `None` leaves those columns as they are.
    pub edit: Option<EventEdit>,
    pub version: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub struct EventEdit {
    pub name: String,
    pub artist: String,
    pub on_sale_at: Millis,
    pub max_seats_per_buyer: i64,
    pub hold_ms: i64,
    pub seats: i32,
}

/// `None` leaves a column as it is.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct HoldChange {
    pub expires_at: Option<Millis>,
    /// Seats with valid tickets. A hold with none becomes `released`.
    pub seats: Option<i32>,
    pub version: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TicketEnded {
    pub seat_index: i32,
    pub reason: &'static str,
    pub at: Millis,
}

#[derive(Debug, PartialEq, Eq)]
pub struct TicketRow {
    pub event_id: Uuid,
    pub seat_index: i32,
    pub ticket_id: Uuid,
    pub hold_id: Uuid,
    pub buyer: Uuid,
    pub price: i64,
    pub payment_reference: String,
    pub sold_at: Option<Millis>,
    pub log_index: i64,
    pub seq: i32,
}

#[derive(Debug, PartialEq, Eq)]
pub struct PostingRow {
    pub log_index: i64,
    pub seq: i32,
    pub at: Millis,
    pub movement_id: Uuid,
    pub movement: String,
    pub person: Uuid,
    pub other_person: Option<Uuid>,
    pub currency: String,
    pub minor_digits: i16,
    pub amount: i64,
    pub from_account: &'static str,
    pub to_account: &'static str,
    pub note: Option<String>,
}
