//! The planner: maps changes, in log order, to rows. It is pure, and knows neither SQL nor the database's state.
//!
//! Planning a run of changes in several parts has the same effect as planning it whole. The writer relies on this to isolate a
//! change that the database rejects.

use app_rules::{Change, Named};
use grid_core::ChangeBatch;
use uuid::Uuid;

pub(crate) use super::records::planner::plan_record;
use super::rows::{ChangeRow, RowSets};
pub(crate) use super::values::{PlacedChange, without_nul};
use super::values::{int, json, millis, version};
use super::{auctions, payments, records, ticketing};

/// The changes of a log entry, with their log positions.
pub(crate) fn placed(batch: &ChangeBatch<Change>) -> impl Iterator<Item = PlacedChange<'_>> {
    (0u32..)
        .zip(&batch.changes)
        .map(|(seq, change)| PlacedChange {
            log_index: batch.index,
            seq,
            at: batch.at,
            change,
        })
}

/// The rows of a run of changes.
pub(crate) fn plan(changes: &[PlacedChange<'_>]) -> RowSets {
    let mut rows = RowSets::default();
    rows.changes.reserve(changes.len());
    for placed in changes {
        rows.changes.push(change_row(placed));
        project(&mut rows, placed);
    }
    rows
}

/// Applies a change to the rows of the current-state tables.
pub(crate) fn project(rows: &mut RowSets, placed: &PlacedChange<'_>) {
    match placed.change {
        Change::Auction(change) => auctions::planner::plan_auction(rows, placed, change),
        Change::BoxOffice(change) => ticketing::planner::plan_box_office(rows, placed, change),
        // Waiting rooms have no table: their views read `changes`.
        Change::WaitingRoom(_) => {}
        Change::Domain(Named(change)) => {
            records::planner::plan_domains(rows, placed, change);
            payments::planner::plan_payments(rows, placed, change);
        }
    }
}

/// The change's row in the table `changes`.
pub(crate) fn change_row(placed: &PlacedChange<'_>) -> ChangeRow {
    let (kind, entity) = kind_and_entity(placed.change);
    ChangeRow {
        log_index: version(placed),
        seq: int(placed.seq),
        at: millis(placed.at),
        kind,
        entity,
        payload: json(placed.change),
    }
}

/// The entity that a change belongs to, such as an auction, an event or an item. An entity's changes are written in order.
pub(crate) fn entity(change: &Change) -> Uuid {
    kind_and_entity(change).1
}

pub(crate) fn kind_and_entity(change: &Change) -> (&'static str, Uuid) {
    match change {
        Change::Auction(change) => {
            use app_rules::auctions::auction::Change as C;
            let kind = match change {
                C::ItemCreated { item, .. } => return ("item_created", item.item_id.0),
                C::AuctionCreated { .. } => "auction_created",
                C::AuctionStarted { .. } => "auction_started",
                C::BidPlaced { .. } => "bid_placed",
                C::BidWithdrawn { .. } => "bid_withdrawn",
                C::AuctionExtended { .. } => "auction_extended",
                C::AuctionEnded { .. } => "auction_ended",
                C::AuctionCancelled { .. } => "auction_cancelled",
            };
            (kind, change.auction_id().map_or(Uuid::nil(), |id| id.0))
        }
        Change::BoxOffice(change) => {
            use app_rules::ticketing::box_office::Change as C;
            let kind = match change {
                C::EventCreated { .. } => "event_created",
                C::SeatsHeld { .. } => "seats_held",
                C::SeatsReleased { .. } => "seats_released",
                C::SeatsSold { .. } => "seats_sold",
                C::HoldLengthened { .. } => "hold_lengthened",
                C::TicketsEnded { .. } => "tickets_ended",
                C::EventMoved { .. } => "event_moved",
                C::EventEdited { .. } => "event_edited",
                C::SeatsKept { .. } => "seats_kept",
            };
            (kind, change.event_id().0)
        }
        Change::WaitingRoom(change) => {
            use app_rules::ticketing::waiting_room::Change as C;
            let kind = match change {
                C::RoomCreated { .. } => "room_created",
                C::Joined { .. } => "room_joined",
                C::Left { .. } => "room_left",
                C::Sealed { .. } => "room_sealed",
                C::Opened { .. } => "room_opened",
                C::Admitted { .. } => "room_admitted",
                C::PassesExpired { .. } => "room_passes_expired",
                C::PassEnded { .. } => "room_pass_ended",
                C::Paused { .. } => "room_paused",
                C::Resumed { .. } => "room_resumed",
                C::RateChanged { .. } => "room_rate_changed",
            };
            (kind, change.event_id().0)
        }
        Change::Domain(Named(change)) => {
            let kind = change.kind();
            (kind.name, kind.entity)
        }
    }
}
