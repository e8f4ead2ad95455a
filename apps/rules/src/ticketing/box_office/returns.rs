//! The operations that orders perform on holds and tickets: extending a hold during payment, and ending tickets to free their
//! seats.

use std::sync::Arc;

use grid_core::Timestamp;
use smallvec::SmallVec;

use super::holds::check_quantity;
use super::index::SeatTransition;
use super::messages::{
    Change, HoldView, NAME_BYTES_MAX, Rejection, ReleaseReason, SeatIndex, SoldSeat, TicketEnd,
    TicketView,
};
use super::pricing::Pricing;
use super::query::hold_view;
use super::sale::find_open;
use super::seat::{Occupancy, Seat};
use super::space::{BoxOfficeDomain, EventWriter};
use super::state::{Hold, Sale};
use crate::feature_level::{LEVEL_ORDER_TERMS, LEVEL_TICKET_DELIVERY};
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::messages::Context;

/// The payment reference of a transferred ticket.
const TRANSFERRED: &str = "passed on";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ValidTicket {
    pub(crate) hold_id: HoldId,
    pub(crate) buyer: UserId,
    pub(crate) payment_reference: String,
    pub(crate) ticket: TicketView,
}

/// A confirmed hold with its buyer and its valid tickets.
pub(crate) type SoldHold = (HoldId, UserId, Vec<TicketId>);

/// A confirmed hold with its payment reference, and its valid tickets with their seats.
#[derive(Clone, Debug)]
pub(crate) struct PaidSale {
    pub(crate) hold_id: HoldId,
    pub(crate) buyer: UserId,
    pub(crate) payment_reference: String,
    pub(crate) tickets: Vec<(TicketId, String)>,
}

impl BoxOfficeDomain {
    /// All confirmed holds of an event that have valid tickets.
    pub(crate) fn paid_sales(&self, event_id: EventId) -> Vec<PaidSale> {
        let Some((event, index)) = self.event(event_id) else {
            return Vec::new();
        };
        let sales = event.sales.iter().filter(|sale| !sale.tickets.is_empty());
        let label = |seat| index.layout.label(&event.terms, seat);
        let view = |sale: &Sale| PaidSale {
            hold_id: sale.hold_id,
            buyer: sale.buyer,
            payment_reference: sale.payment_reference.to_string(),
            tickets: sale
                .tickets
                .iter()
                .map(|ticket| (ticket.ticket_id, label(ticket.seat)))
                .collect(),
        };
        sales.map(view).collect()
    }

    pub(crate) fn name_of(&self, event_id: EventId) -> Option<String> {
        let (event, _) = self.event(event_id)?;
        Some(event.terms.name.clone())
    }

    pub(crate) fn starts_at(&self, event_id: EventId) -> Option<Timestamp> {
        let (event, _) = self.event(event_id)?;
        Some(event.terms.starts_at)
    }

    /// Reschedules or relocates an event.
    ///
    /// # Errors
    /// The event does not exist, or the venue's name is too long; nothing was changed.
    pub(crate) fn move_event(
        &mut self,
        context: Context,
        event_id: EventId,
        starts_at: Timestamp,
        venue: Option<String>,
    ) -> Result<(), Rejection> {
        if venue
            .as_ref()
            .is_some_and(|venue| venue.len() > NAME_BYTES_MAX)
        {
            let rule = format!("venue: at most {NAME_BYTES_MAX} bytes");
            return Err(Rejection::Invalid(rule));
        }
        let writer = self.writer(event_id).ok_or(Rejection::EventNotFound)?;
        let terms = Arc::make_mut(&mut writer.event.terms);
        terms.starts_at = starts_at;
        terms.venue = venue.unwrap_or_else(|| terms.venue.clone());
        context.emit(Change::EventMoved {
            event_id,
            starts_at,
            venue: terms.venue.as_str().into(),
        });
        let terms = Arc::clone(&writer.event.terms);
        self.listed.change_marks(event_id, terms.marks());
        Ok(())
    }

    /// The valid tickets of a confirmed hold, with their seats.
    pub(crate) fn tickets_of_hold(
        &self,
        event_id: EventId,
        hold_id: HoldId,
    ) -> Vec<(TicketId, String)> {
        let event = self.event(event_id);
        let sale = event.and_then(|(event, index)| event.sale_of(index, hold_id));
        let tickets = sale.into_iter().flat_map(|sale| &sale.tickets);
        let label = |seat| {
            event.map_or(String::new(), |(event, index)| {
                index.layout.label(&event.terms, seat)
            })
        };
        tickets
            .map(|ticket| (ticket.ticket_id, label(ticket.seat)))
            .collect()
    }

    /// A buyer's open hold.
    pub(crate) fn open_hold(
        &self,
        event_id: EventId,
        hold_id: HoldId,
        buyer: UserId,
        now: Timestamp,
    ) -> Result<HoldView, Rejection> {
        let (event, index) = self.event(event_id).ok_or(Rejection::EventNotFound)?;
        let (_, hold) = find_open(event, index, hold_id, buyer, now)?;
        Ok(hold_view(event_id, event, index, hold))
    }

    /// The agreed price of a held or sold seat, in minor units.
    pub(crate) fn price_of(&self, event_id: EventId, seat: &str) -> Option<i64> {
        let (event, index) = self.event(event_id)?;
        let seat = index.layout.seat(&event.terms, seat)?;
        Some(event.price(&index.layout, seat))
    }

    /// Merges several of a buyer's holds into one, dropping the seats in `without`. The returned view has the earliest expiry of
    /// the merged holds; the stored hold starts with a full hold time.
    pub(crate) fn merge_holds(
        &mut self,
        context: Context,
        event_id: EventId,
        holds: &[HoldId],
        buyer: UserId,
        without: &[String],
    ) -> Result<HoldView, Rejection> {
        let mut expires_at = None::<Timestamp>;
        let mut seats: SmallVec<SeatIndex, 4> = SmallVec::new();
        let mut numbers = Vec::with_capacity(holds.len());
        let (event, index) = self.event(event_id).ok_or(Rejection::EventNotFound)?;
        for hold_id in holds {
            let (number, hold) = find_open(event, index, *hold_id, buyer, context.now())?;
            expires_at =
                Some(expires_at.map_or(hold.expires_at, |first| first.min(hold.expires_at)));
            seats.extend(&hold.seats);
            numbers.push(number);
        }
        seats.sort_unstable();
        if seats.windows(2).any(|pair| pair[0] == pair[1]) {
            return Err(Rejection::Invalid("with: each hold once".to_owned()));
        }
        let is_dropped =
            |seat: &SeatIndex| without.contains(&index.layout.label(&event.terms, *seat));
        if !without.is_empty() {
            let all = seats.clone();
            seats.retain(|seat| !is_dropped(seat));
            event.check_tables(index, &seats, |seat| all.contains(&seat))?;
        }
        check_quantity("seats", seats.len())?;
        for number in numbers {
            let writer = self.writer(event_id).ok_or(Rejection::EventNotFound)?;
            writer.return_seats(context, event_id, number, ReleaseReason::Released);
        }
        let joined = self.hold(context, event_id, buyer, seats, Pricing::Previous)?;
        Ok(HoldView {
            expires_at: expires_at.unwrap_or(joined.expires_at),
            ..joined
        })
    }

    /// Sets a new expiry for an open hold.
    pub(crate) fn extend_hold(
        &mut self,
        context: Context,
        event_id: EventId,
        hold_id: HoldId,
        expires_at: Timestamp,
    ) {
        let Some(writer) = self.writer(event_id) else {
            return;
        };
        let EventWriter {
            event,
            index,
            expiries,
        } = writer;
        let number = index.holds.get(&hold_id).copied();
        let Some(hold) = number.and_then(|number| event.holds.get_mut(number)) else {
            return;
        };
        let Hold { buyer, .. } = *hold;
        expiries.remove(&(hold.expires_at, event_id, hold_id));
        hold.expires_at = expires_at;
        expiries.insert((expires_at, event_id, hold_id));
        context.emit(Change::HoldLengthened {
            event_id,
            hold_id,
            buyer,
            expires_at,
        });
    }

    /// A seat's valid ticket, if it has this ID.
    pub(crate) fn ticket(
        &self,
        event_id: EventId,
        seat: &str,
        ticket_id: TicketId,
    ) -> Option<ValidTicket> {
        let (event, index) = self.event(event_id)?;
        let seat = index.layout.seat(&event.terms, seat)?;
        let Occupancy::Sold(number) = event.seats.get(seat as usize)?.occupancy() else {
            return None;
        };
        let sale = event.sales.get(number as usize)?;
        let is_valid = sale
            .tickets
            .iter()
            .any(|ticket| ticket.ticket_id == ticket_id);
        is_valid.then(|| ValidTicket {
            hold_id: sale.hold_id,
            buyer: sale.buyer,
            payment_reference: sale.payment_reference.to_string(),
            ticket: TicketView {
                ticket_id,
                seat: index.layout.label(&event.terms, seat),
                price: event.price(&index.layout, seat),
            },
        })
    }

    /// Ends tickets of a confirmed hold and frees their seats immediately. Ignores IDs that the hold does not have.
    pub(crate) fn end_tickets(
        &mut self,
        context: Context,
        (event_id, hold_id): (EventId, HoldId),
        ticket_ids: &[TicketId],
        end: TicketEnd,
    ) -> Vec<TicketId> {
        let Some(EventWriter { event, index, .. }) = self.writer(event_id) else {
            return Vec::new();
        };
        let number = index.sales.get(&hold_id).copied();
        let Some(sale) = number.and_then(|number| event.sales.get_mut(number as usize)) else {
            return Vec::new();
        };
        let buyer = sale.buyer;
        let mut ended: SmallVec<SoldSeat, 4> = SmallVec::new();
        sale.tickets.retain(|ticket| {
            let ends = ticket_ids.contains(&ticket.ticket_id);
            if ends {
                ended.push(SoldSeat {
                    ticket_id: ticket.ticket_id,
                    seat: ticket.seat,
                    price: 0,
                });
            }
            !ends
        });
        let left = sale.tickets.len() as u32;
        if ended.is_empty() {
            return Vec::new();
        }
        for ticket in &mut ended {
            ticket.price = event.price(&index.layout, ticket.seat);
            event.set_seat_state(index, ticket.seat, (Seat::FREE, SeatTransition::SoldToFree));
            event.clear_original_buyer(index, ticket.seat);
        }
        index.buyers.subtract_seats(buyer, ended.len() as u32);
        let ids = ended.iter().map(|ticket| ticket.ticket_id).collect();
        context.emit(Change::TicketsEnded {
            event_id,
            hold_id,
            buyer,
            tickets: ended.iter().copied().collect(),
            end,
            left,
        });
        event.mark_off_sale(context, index, ended.iter().map(|ticket| ticket.seat));
        ids
    }

    /// Transfers a ticket's seat to another user, and returns their new ticket.
    ///
    /// # Errors
    /// The recipient has reached the limit of seats per buyer; nothing was changed.
    pub(crate) fn transfer_ticket(
        &mut self,
        context: Context,
        event_id: EventId,
        valid: &ValidTicket,
        to: UserId,
    ) -> Result<(HoldId, TicketView), Rejection> {
        let (event, index) = self.event(event_id).ok_or(Rejection::EventNotFound)?;
        event.check_limit(index.buyers.seats_of(to), 1)?;
        let seat = index.layout.seat(&event.terms, &valid.ticket.seat);
        let seat = seat.ok_or(Rejection::HoldNotFound)?;
        let original_buyer = event.original_buyer(seat).unwrap_or(valid.buyer);
        let (ticket_id, end) = (valid.ticket.ticket_id, TicketEnd::PassedOn);
        self.end_tickets(context, (event_id, valid.hold_id), &[ticket_id], end);
        // The payment reference belongs to the original buyer, so the recipient does not get it.
        let reference = match context.feature_level() >= LEVEL_TICKET_DELIVERY {
            true => TRANSFERRED.to_owned(),
            false => valid.payment_reference.clone(),
        };
        let seats = (SmallVec::from([seat]), Pricing::Previous);
        let (held, mut tickets) = self.sell(context, (event_id, to), seats, reference)?;
        if context.feature_level() >= LEVEL_ORDER_TERMS
            && original_buyer != to
            && let Some(EventWriter { event, index, .. }) = self.writer(event_id)
        {
            event.set_original_buyer(index, seat, original_buyer);
        }
        Ok((held.hold_id, tickets.pop().ok_or(Rejection::HoldNotFound)?))
    }

    /// A page of an event's confirmed holds with their buyers and tickets: at most `limit`, starting at number `first`. Also
    /// returns the start of the next page, if there is one.
    pub(crate) fn sales_from(
        &self,
        event_id: EventId,
        first: u32,
        limit: usize,
    ) -> (Vec<SoldHold>, Option<u32>) {
        let Some((event, _)) = self.event(event_id) else {
            return (Vec::new(), None);
        };
        let sales = event.sales.iter_from(first as usize).take(limit);
        let sales: Vec<_> = sales
            .map(|sale| {
                let tickets = sale.tickets.iter().map(|ticket| ticket.ticket_id);
                (sale.hold_id, sale.buyer, tickets.collect())
            })
            .collect();
        let next = first + sales.len() as u32;
        (sales, (next < event.sales.len() as u32).then_some(next))
    }
}
