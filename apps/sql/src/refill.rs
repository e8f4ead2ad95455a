//! Converts a partition's state to rows in batches: items, auctions with their bids, events with their holds and tickets, then the
//! records of all other domains, and the rows of deployed units.
//!
//! The rows come from the usual planner, fed with synthetic changes that lead to the state, so a column added there is filled here
//! too. The state has no creation times or log positions. Times stay null, and a bid or ticket gets the state's log index with a
//! negative `seq`, which no real change has. Bids keep their order.

use std::sync::Arc;

use app_projections::planner::{plan_record, project};
use app_projections::rows::{BidRow, PriceColumns, RowSets};
use app_rules::auctions::auction::{self, AuctionView, Status};
use app_rules::domains::Record;
use app_rules::ticketing::box_office::{self, EventView, HoldRow, HoldState, SeatIndex, SeatUse};
use app_rules::{Answer, AuctionId, Change, EventId, ItemId, Query, Unit};
use data_pump::columns::log_index;
use data_pump::projections::rows::{Refill, RefillBatch};
use data_pump::projections::values::{LoggedChange, millis};
use grid_core::{PartitionState, Slot, Space, Timestamp};
use uuid::Uuid;

/// The most items, bids or holds that one query of the state returns.
const PAGE: usize = 1_000;

/// Deletes the bids of auctions `$1` that the grid does not have at log index `$2`.
const AUCTION_CLEANUPS: [&str; 1] =
    ["DELETE FROM bids WHERE auction_id = ANY($1) AND version < $2"];
/// The equivalent for the holds and tickets of events. A hold that was open at the start of the gap has ended, but the time and
/// cause are unknown. It is marked `released`, with a null time.
const EVENT_CLEANUPS: [&str; 4] = [
    // Cleared rules have no record in the grid. All others are written again, after the events.
    "UPDATE records SET data = '{}' WHERE kind = 'sale_rules' AND entity = ANY($1) AND version < $2",
    "UPDATE holds SET state = 'released', closed_at = NULL, version = $2
     WHERE event_id = ANY($1) AND state = 'held' AND version < $2",
    "DELETE FROM holds WHERE event_id = ANY($1) AND state = 'confirmed' AND version < $2",
    "DELETE FROM tickets t
     WHERE t.event_id = ANY($1)
           AND NOT EXISTS (SELECT FROM seats s
                           WHERE s.event_id = t.event_id AND s.seat_index = t.seat_index
                                 AND s.ticket_id = t.ticket_id AND s.version <= $2)",
];

/// Rows that one transaction writes.
#[derive(Debug, Default)]
struct Batch {
    rows: RowSets,
    /// Auctions whose last bids are in this batch. Any other bids of theirs in the database are stale.
    auctions: Vec<Uuid>,
    /// Events whose last holds are in this batch.
    events: Vec<Uuid>,
}

/// The next part of the state to convert.
#[derive(Clone, Copy, Debug)]
enum Stage {
    Items {
        after: Option<ItemId>,
    },
    Auction {
        after: Option<AuctionId>,
    },
    Bids {
        auction_id: AuctionId,
        before: Option<u64>,
    },
    Event {
        after: Option<EventId>,
    },
    Holds {
        event_id: EventId,
        hold_ms: u64,
        after: Option<SeatIndex>,
    },
    Records {
        slot: Slot,
    },
    UnitRows,
}

/// A partition's state, with the progress of its conversion to rows.
pub(crate) struct StateRows {
    state: PartitionState<Unit>,
    next: Option<Stage>,
    last_unit_row: Option<(Uuid, String)>,
    rows_done: u64,
}

impl Refill for StateRows {
    /// How many auctions, bids, seats and rows of units there are.
    fn total(&self) -> u64 {
        let auctions = match self.query_auctions(auction::Query::Totals) {
            Some(auction::Answer::Totals { auctions, bids }) => auctions + bids,
            _ => 0,
        };
        let mut seats = 0;
        let mut after = None;
        while let Some(event) = self.event(after) {
            seats += u64::from(event.seats);
            after = Some(event.event_id);
        }
        auctions + seats + self.state.space().domains().units().row_count()
    }

    /// An event and all its seats are in the same batch.
    fn next_batch(&mut self, rows_max: usize) -> Option<RefillBatch> {
        let mut batch = Batch::default();
        self.next?;
        while let Some(next) = self.next
            && row_count(&batch.rows) < rows_max
        {
            self.next = self.emit(&mut batch, next);
        }
        let of_auctions = AUCTION_CLEANUPS.map(|statement| (statement, batch.auctions.clone()));
        let of_events = EVENT_CLEANUPS.map(|statement| (statement, batch.events.clone()));
        let cleanups = of_auctions.into_iter().chain(of_events);
        Some(RefillBatch {
            rows: Box::new(batch.rows),
            cleanups: cleanups.filter(|(_, ids)| !ids.is_empty()).collect(),
            rows_done: self.rows_done,
        })
    }
}

impl StateRows {
    pub(crate) fn new(state: PartitionState<Unit>) -> Self {
        Self {
            state,
            next: Some(Stage::Items { after: None }),
            last_unit_row: None,
            rows_done: 0,
        }
    }

    fn emit(&mut self, batch: &mut Batch, next: Stage) -> Option<Stage> {
        match next {
            Stage::Items { after } => {
                let last = self.items(&mut batch.rows, after);
                Some(match last {
                    Some(last) => Stage::Items { after: Some(last) },
                    None => Stage::Auction { after: None },
                })
            }
            Stage::Auction { after } => Some(match self.auction(after) {
                Some(view) => {
                    let auction_id = view.terms.auction_id;
                    self.rows_done += 1;
                    self.emit_auction(&mut batch.rows, view);
                    Stage::Bids {
                        auction_id,
                        before: None,
                    }
                }
                None => Stage::Event { after: None },
            }),
            Stage::Bids { auction_id, before } => {
                let oldest = self.bids(&mut batch.rows, auction_id, before);
                if oldest.is_some_and(|number| number > 1) {
                    return Some(Stage::Bids {
                        auction_id,
                        before: oldest,
                    });
                }
                batch.auctions.push(auction_id.0);
                Some(Stage::Auction {
                    after: Some(auction_id),
                })
            }
            Stage::Event { after } => {
                let Some(event) = self.event(after) else {
                    return Some(Stage::Records {
                        slot: Slot::new(0)?,
                    });
                };
                self.rows_done += u64::from(event.seats);
                self.emit_event(&mut batch.rows, &event);
                Some(Stage::Holds {
                    event_id: event.event_id,
                    hold_ms: event.hold_ms,
                    after: None,
                })
            }
            Stage::Holds {
                event_id,
                hold_ms,
                after,
            } => {
                let last = self.holds(&mut batch.rows, event_id, hold_ms, after);
                if last.is_some() {
                    return Some(Stage::Holds {
                        event_id,
                        hold_ms,
                        after: last,
                    });
                }
                batch.events.push(event_id.0);
                Some(Stage::Event {
                    after: Some(event_id),
                })
            }
            Stage::Records { slot } => {
                for record in self.state.space().domains().records(slot) {
                    plan_record(&mut batch.rows, &record, self.version());
                }
                let slot = Slot::new(slot.number() + 1);
                Some(slot.map_or(Stage::UnitRows, |slot| Stage::Records { slot }))
            }
            Stage::UnitRows => {
                let units = self.state.space().domains().units();
                for row in units.next_rows(&mut self.last_unit_row)? {
                    self.rows_done += 1;
                    plan_record(&mut batch.rows, &Record::from(row), self.version());
                }
                Some(Stage::UnitRows)
            }
        }
    }

    /// Plans a synthetic change at the state's log index.
    fn project(&self, rows: &mut RowSets, at: Timestamp, change: impl Into<Change>) {
        let placed = LoggedChange {
            log_index: self.state.applied_index(),
            seq: 0,
            at,
            change: &change.into(),
        };
        project(rows, &placed);
    }

    fn version(&self) -> i64 {
        log_index(self.state.applied_index())
    }

    fn query_auctions(&self, query: auction::Query) -> Option<auction::Answer> {
        match self.state.space().query(&Query::Auction(query)) {
            Answer::Auction(answer) => Some(answer),
            _ => None,
        }
    }

    fn query_box_office(&self, query: box_office::Query) -> Option<box_office::Answer> {
        match self.state.space().query(&Query::BoxOffice(query)) {
            Answer::BoxOffice(answer) => Some(answer),
            _ => None,
        }
    }

    /// Emits a page of items. Returns the last item's ID, if there were any.
    fn items(&self, rows: &mut RowSets, after: Option<ItemId>) -> Option<ItemId> {
        let query = auction::Query::Items { after, limit: PAGE };
        let Some(auction::Answer::Items(items)) = self.query_auctions(query) else {
            return None;
        };
        let last = items.last().map(|item| item.item.item_id);
        for item in items {
            let created = auction::Change::ItemCreated {
                owner: item.owner,
                item: Box::new(item.item),
            };
            self.project(rows, Timestamp::ZERO, created);
        }
        for item in &mut rows.items {
            item.created_at = None;
        }
        last
    }

    fn auction(&self, after: Option<AuctionId>) -> Option<AuctionView> {
        let query = auction::Query::Auctions {
            status: None,
            category: None,
            text: None,
            after,
            limit: 1,
        };
        match self.query_auctions(query) {
            Some(auction::Answer::Auctions(mut views)) => views.pop(),
            _ => None,
        }
    }

    fn emit_auction(&self, rows: &mut RowSets, view: AuctionView) {
        let auction_id = view.terms.auction_id;
        let created = auction::Change::AuctionCreated {
            host: view.host,
            item_id: view.item_id,
            auction: Box::new(view.terms),
        };
        self.project(rows, Timestamp::ZERO, created);
        if let Some(auction) = rows.auctions.last_mut() {
            auction.created_at = None;
        }
        if let Some(outcome) = view.outcome {
            let ended = auction::Change::AuctionEnded {
                auction_id,
                outcome,
            };
            self.project(rows, Timestamp::ZERO, ended);
        }
        let extended = auction::Change::AuctionExtended {
            auction_id,
            end_time: view.end_time,
            extensions: view.extensions,
        };
        self.project(rows, Timestamp::ZERO, extended);
        let update = rows.auction_updates.entry(auction_id.0).or_default();
        update.status = Some(status_name(view.status));
        update.standing = Some(PriceColumns {
            current_price: view.current_price,
            minimum_next: view.minimum_next,
            bids: i32::try_from(view.bids).unwrap_or(i32::MAX),
        });
        update.ended_at = None;
    }

    /// Emits a page of bids, newest first. Returns the number of the oldest one.
    fn bids(
        &mut self,
        rows: &mut RowSets,
        auction_id: AuctionId,
        before: Option<u64>,
    ) -> Option<u64> {
        let query = auction::Query::Bids {
            auction_id,
            before,
            limit: PAGE,
        };
        let Some(auction::Answer::Bids(Some(bids))) = self.query_auctions(query) else {
            return None;
        };
        let version = self.version();
        for bid in &bids {
            rows.bids.push(BidRow {
                auction_id: auction_id.0,
                bid_id: bid.bid_id.0,
                bidder: bid.bidder.0,
                alias: i32::try_from(bid.alias).unwrap_or(i32::MAX),
                amount: bid.amount,
                at: millis(bid.at),
                log_index: version,
                seq: i32::MIN.saturating_add_unsigned(u32::try_from(bid.number).unwrap_or(0)),
            });
            if bid.withdrawn {
                rows.bid_withdrawals
                    .insert((auction_id.0, bid.bid_id.0), version);
            }
        }
        self.rows_done += bids.len() as u64;
        bids.last().map(|bid| bid.number)
    }

    fn event(&self, after: Option<EventId>) -> Option<EventView> {
        let query = box_office::Query::Events {
            text: None,
            after,
            limit: 1,
        };
        match self.query_box_office(query) {
            Some(box_office::Answer::Events(mut views)) => views.pop(),
            _ => None,
        }
    }

    fn emit_event(&self, rows: &mut RowSets, event: &EventView) {
        let event_id = event.event_id;
        let layout = self.query_box_office(box_office::Query::Layout { event_id });
        let Some(box_office::Answer::Layout(Some(terms))) = layout else {
            return;
        };
        // Held and sold seats are emitted later, with their holds.
        let off_sale = [SeatUse::HeldBack, SeatUse::TakenOut].map(|seat_use| {
            let seats = (0..).zip(terms.hall());
            let seats = seats.filter(|(_, seat)| seat.seat_use() == seat_use);
            box_office::Change::SeatsKept {
                event_id,
                seats: seats.map(|(index, _)| index).collect(),
                seat_use,
            }
        });
        let created = box_office::Change::EventCreated {
            host: event.host,
            event: Arc::new(terms),
        };
        for change in std::iter::once(created).chain(off_sale) {
            self.project(rows, Timestamp::ZERO, change);
        }
        if let Some(event) = rows.events.last_mut() {
            event.created_at = None;
        }
    }

    /// Emits a page of holds that have seats, with their tickets. Returns the last hold's first seat, if there were any.
    fn holds(
        &self,
        rows: &mut RowSets,
        event_id: EventId,
        hold_ms: u64,
        after: Option<SeatIndex>,
    ) -> Option<SeatIndex> {
        let query = box_office::Query::Holds {
            event_id,
            after,
            limit: PAGE,
        };
        let Some(box_office::Answer::Holds(Some(holds))) = self.query_box_office(query) else {
            return None;
        };
        let last = holds.last().and_then(|hold| hold.seats.first().copied());
        let first_ticket = rows.tickets.len();
        for hold in holds {
            self.hold(rows, event_id, hold_ms, hold);
        }
        for ticket in &mut rows.tickets[first_ticket..] {
            ticket.sold_at = None;
            ticket.seq = i32::MIN;
        }
        last
    }

    fn hold(&self, rows: &mut RowSets, event_id: EventId, hold_ms: u64, hold: HoldRow) {
        let expires_at = match &hold.state {
            HoldState::Open { expires_at } => *expires_at,
            HoldState::Confirmed { .. } => Timestamp::ZERO,
        };
        // Derive the creation time from the expiry and the event's hold duration.
        let made_at = Timestamp::from_millis(expires_at.as_millis().saturating_sub(hold_ms));
        let held = box_office::Change::SeatsHeld {
            event_id,
            hold_id: hold.hold_id,
            buyer: hold.buyer,
            seats: hold.seats,
            expires_at,
        };
        self.project(rows, made_at, held);
        let HoldState::Confirmed {
            payment_reference,
            tickets,
        } = hold.state
        else {
            return;
        };
        let sold = box_office::Change::SeatsSold {
            event_id,
            hold_id: hold.hold_id,
            buyer: hold.buyer,
            payment_reference,
            tickets,
        };
        self.project(rows, Timestamp::ZERO, sold);
        if let Some(hold) = rows.holds.get_mut(&(event_id.0, hold.hold_id.0)) {
            hold.created_at = None;
            hold.expires_at = None;
            if let Some(end) = &mut hold.end {
                end.closed_at = None;
            }
        }
    }
}

/// The row count that is used to limit a transaction's size.
fn row_count(rows: &RowSets) -> usize {
    rows.items.len()
        + rows.auctions.len()
        + rows.bids.len()
        + rows.seats.len()
        + rows.seat_updates.len()
        + rows.holds.len()
        + rows.tickets.len()
        + rows.records.len()
}

/// The value of `auctions.status`.
pub(crate) fn status_name(status: Status) -> &'static str {
    match status {
        Status::Scheduled => "scheduled",
        Status::Open => "open",
        Status::Ended => "ended",
        Status::Cancelled => "cancelled",
    }
}
