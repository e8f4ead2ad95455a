//! The planner: maps changes, in log order, to rows. It is pure, and knows neither SQL nor the database's state.
//!
//! Planning a run of changes in several parts has the same effect as planning it whole. The writer relies on this to isolate a
//! change that the database rejects.

use app_rules::domains::{DomainChange, Record};
use app_rules::{Change, Named};
use data_pump::projections::changes::ChangeRow;
use data_pump::projections::records::RecordRow;
use data_pump::projections::spaces;
use data_pump::projections::values::{LoggedChange, json, version};
use processing_unit::AnyChange;
use uuid::Uuid;

use crate::rows::RowSets;
use crate::{auctions, hosts, payments, ticketing};

/// # Panics
/// If the change belongs to another space.
pub fn downcast(change: &dyn AnyChange) -> &Change {
    change.downcast().expect("a change of the applications")
}

/// The rows of a run of changes.
pub fn plan(changes: &[LoggedChange<'_>]) -> RowSets {
    let mut rows = RowSets::default();
    rows.changes.reserve(changes.len());
    for placed in changes {
        if rows
            .spaces
            .add(placed, &mut rows.changes, &mut rows.records)
        {
            continue;
        }
        rows.changes.push(change_row(placed));
        project(&mut rows, placed);
    }
    rows
}

/// Applies a change to the rows of the current-state tables.
pub fn project(rows: &mut RowSets, placed: &LoggedChange<'_>) {
    match downcast(placed.change) {
        Change::Auction(change) => auctions::planner::plan_auction(rows, placed, change),
        Change::BoxOffice(change) => ticketing::planner::plan_box_office(rows, placed, change),
        // Waiting rooms have no table: their views read `changes`.
        Change::WaitingRoom(_) => {}
        Change::Domain(Named(change)) => {
            for record in change.records() {
                plan_record(rows, &record, version(placed));
            }
            if let DomainChange::Host(changed) = &**change {
                hosts::plan_host(rows, changed, version(placed));
            }
            payments::planner::plan_payments(rows, placed, change);
        }
    }
}

/// Plans a record's state as of the log index `version`.
pub fn plan_record(rows: &mut RowSets, record: &Record, version: i64) {
    let data = (!record.is_deleted()).then(|| json(&record.data()));
    rows.records
        .insert(record.key(), RecordRow { data, version });
}

/// The change's row in the table `changes`.
pub fn change_row(placed: &LoggedChange<'_>) -> ChangeRow {
    if let Some(row) = spaces::change_row(placed) {
        return row;
    }
    ChangeRow::new(
        placed,
        kind_and_entity(placed.change),
        json(downcast(placed.change)),
    )
}

pub fn kind_and_entity(change: &dyn AnyChange) -> (&'static str, Uuid) {
    match downcast(change) {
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
                C::Halted { .. } => "room_halted",
                C::Continued { .. } => "room_continued",
                C::PassesRenewed { .. } => "room_passes_renewed",
                C::DrawMoved { .. } => "room_draw_moved",
                C::Reserved { .. } => "room_reserved",
                C::Transferred { .. } => "room_place_transferred",
            };
            (kind, change.event_id().0)
        }
        Change::Domain(Named(change)) => {
            let kind = change.kind();
            (kind.name, kind.entity)
        }
    }
}
