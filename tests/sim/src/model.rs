//! A model of seat holders and bids after each entry. It is built from change events alone, and shares no code with the business
//! logic.

use std::collections::BTreeMap;

use app_rules::auctions::auction::{self, Outcome};
use app_rules::ticketing::box_office::{self, ReleaseReason, SeatUse};
use app_rules::{AuctionId, Change, EventId, HoldId, UserId};
use grid_core::{ChangeBatch, Timestamp};

/// A seat's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Holder {
    Nobody,
    Held {
        hold: HoldId,
        buyer: UserId,
        until: Timestamp,
    },
    Sold,
    /// The seat is held back, or taken out of the hall.
    Organiser,
}

/// Values with the index from which each is valid.
#[derive(Clone, Debug)]
pub(crate) struct Timeline<T>(Vec<(u64, T)>);

impl<T: Copy> Timeline<T> {
    fn new(index: u64, value: T) -> Self {
        Self(vec![(index, value)])
    }

    fn set(&mut self, index: u64, value: T) {
        self.0.push((index, value));
    }

    fn latest(&self) -> Option<T> {
        self.0.last().map(|(_, value)| *value)
    }

    /// The value after the entry at `index`; `None` before there was one.
    pub(crate) fn at(&self, index: u64) -> Option<T> {
        let after = self.0.partition_point(|(from, _)| *from <= index);
        Some(self.0.get(after.checked_sub(1)?)?.1)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AuctionState {
    pub(crate) bids: u32,
    pub(crate) highest: Option<(i64, UserId)>,
    minimum_next: i64,
    ends_at: Timestamp,
    pub(crate) has_ended: bool,
}

/// One partition's seats and auctions.
#[derive(Debug, Default)]
pub(crate) struct Model {
    pub(crate) events: BTreeMap<EventId, Vec<Timeline<Holder>>>,
    pub(crate) auctions: BTreeMap<AuctionId, Timeline<AuctionState>>,
}

impl Model {
    /// Applies the change events of an entry.
    ///
    /// # Errors
    /// A description of the first invalid change.
    pub(crate) fn apply(&mut self, batch: &ChangeBatch<Change>) -> Result<(), String> {
        for change in &batch.changes {
            match change {
                Change::BoxOffice(change) => self.apply_seat_change(batch, change)?,
                Change::Auction(change) => self.apply_auction_change(batch, change)?,
                // The workloads create no waiting rooms, and money has its own invariant.
                Change::WaitingRoom(_) | Change::Domain(_) => {}
            }
        }
        Ok(())
    }

    /// The seats of a change's event, including any that the change adds.
    fn seats_after(
        &mut self,
        index: u64,
        change: &box_office::Change,
    ) -> Result<&mut Vec<Timeline<Holder>>, String> {
        use box_office::Change as C;
        let event_id = change.event_id();
        let is_new = matches!(change, C::EventCreated { .. });
        if is_new && self.events.insert(event_id, Vec::new()).is_some() {
            return Err(format!("event {event_id} is created twice"));
        }
        let seats = self.events.get_mut(&event_id);
        let seats = seats.ok_or_else(|| format!("event {event_id} does not exist"))?;
        if let C::EventCreated { event, .. } | C::EventEdited { event, .. } = change {
            if event.seat_count() < seats.len() {
                return Err(format!("event {event_id} loses seats by an edit"));
            }
            seats.resize(event.seat_count(), Timeline::new(index, Holder::Nobody));
        }
        Ok(seats)
    }

    fn apply_seat_change(
        &mut self,
        batch: &ChangeBatch<Change>,
        change: &box_office::Change,
    ) -> Result<(), String> {
        use box_office::Change as C;
        let index = batch.index;
        let event_id = change.event_id();
        let seats = self.seats_after(index, change)?;
        let mut move_seat = |seat: u32, allowed: &dyn Fn(Holder) -> bool, to: Holder| {
            let timeline = seats.get_mut(seat as usize);
            let timeline = timeline.ok_or_else(|| format!("there is no seat {seat}"))?;
            let from = timeline.latest().unwrap_or(Holder::Nobody);
            if !allowed(from) {
                return Err(format!(
                    "seat {seat} of {event_id} goes from {from:?} to {to:?}"
                ));
            }
            timeline.set(index, to);
            Ok(())
        };
        match change {
            C::EventCreated { .. } | C::EventMoved { .. } | C::EventEdited { .. } => {}
            C::SeatsKept {
                seats, seat_use, ..
            } => {
                let to = match seat_use {
                    SeatUse::OnSale => Holder::Nobody,
                    SeatUse::HeldBack | SeatUse::TakenOut => Holder::Organiser,
                };
                let allowed = |from| matches!(from, Holder::Nobody | Holder::Organiser);
                for seat in seats {
                    move_seat(*seat, &allowed, to)?;
                }
            }
            C::SeatsHeld {
                hold_id: hold,
                buyer,
                seats,
                expires_at: until,
                ..
            } => {
                let to = Holder::Held {
                    hold: *hold,
                    buyer: *buyer,
                    until: *until,
                };
                for seat in seats {
                    move_seat(*seat, &|from| from == Holder::Nobody, to)?;
                }
            }
            C::SeatsReleased {
                hold_id,
                seats,
                reason,
                ..
            } => {
                let expired = *reason == ReleaseReason::Expired;
                let is_due = |until: Timestamp| !expired || until <= batch.at;
                let allowed = |from| matches!(from, Holder::Held { hold, until, .. } if hold == *hold_id && is_due(until));
                for seat in seats {
                    move_seat(*seat, &allowed, Holder::Nobody)?;
                }
            }
            C::SeatsSold {
                hold_id,
                buyer: to,
                tickets,
                ..
            } => {
                let allowed = |from| matches!(from, Holder::Held { hold, buyer, .. } if hold == *hold_id && buyer == *to);
                for ticket in tickets {
                    move_seat(ticket.seat, &allowed, Holder::Sold)?;
                }
            }
            C::HoldLengthened {
                hold_id,
                expires_at,
                ..
            } => {
                for timeline in seats.iter_mut() {
                    if let Some(Holder::Held { hold, buyer, .. }) = timeline.latest()
                        && hold == *hold_id
                    {
                        let until = *expires_at;
                        timeline.set(index, Holder::Held { hold, buyer, until });
                    }
                }
            }
            C::TicketsEnded { tickets, .. } => {
                for ticket in tickets {
                    move_seat(ticket.seat, &|from| from == Holder::Sold, Holder::Nobody)?;
                }
            }
        }
        Ok(())
    }

    fn apply_auction_change(
        &mut self,
        batch: &ChangeBatch<Change>,
        change: &auction::Change,
    ) -> Result<(), String> {
        use auction::Change as C;
        let index = batch.index;
        if let C::AuctionCreated { auction, .. } = change {
            let state = AuctionState {
                bids: 0,
                highest: None,
                minimum_next: auction.starting_price,
                ends_at: auction.end_time,
                has_ended: false,
            };
            let created = Timeline::new(index, state);
            if self.auctions.insert(auction.auction_id, created).is_some() {
                return Err(format!("auction {} is created twice", auction.auction_id));
            }
            return Ok(());
        }
        let Some(auction_id) = change.auction_id() else {
            return Ok(());
        };
        let timeline = self.auctions.get_mut(&auction_id);
        let timeline = timeline.ok_or_else(|| format!("auction {auction_id} does not exist"))?;
        let mut state = timeline
            .latest()
            .ok_or_else(|| format!("auction {auction_id} has no state"))?;
        if state.has_ended {
            return Err(format!(
                "auction {auction_id} has ended and goes on: {change:?}"
            ));
        }
        match change {
            C::BidPlaced {
                bidder,
                amount,
                minimum_next,
                bids,
                ..
            } => {
                let highest = state.highest.map_or(i64::MIN, |(highest, _)| highest);
                let is_next_bid = *bids == state.bids + 1;
                if *amount < state.minimum_next || *amount <= highest || !is_next_bid {
                    return Err(format!("a bid below the rule after {state:?}: {change:?}"));
                }
                state.bids = *bids;
                state.highest = Some((*amount, *bidder));
                state.minimum_next = *minimum_next;
            }
            C::AuctionExtended { end_time, .. } => state.ends_at = *end_time,
            C::AuctionEnded { outcome, .. } => {
                if batch.at < state.ends_at {
                    return Err(format!("it ends at {} and not later: {state:?}", batch.at));
                }
                let winner = match outcome {
                    Outcome::Sold { winner, amount, .. } => Some((*amount, *winner)),
                    Outcome::NotSold { .. } => None,
                };
                // The simulated auctions have no reserve.
                if winner != state.highest {
                    return Err(format!("{winner:?} wins after {state:?}"));
                }
                state.has_ended = true;
            }
            _ => {}
        }
        timeline.set(index, state);
        Ok(())
    }
}
