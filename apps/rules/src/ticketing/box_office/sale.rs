//! How a hold ends: confirmed into tickets, released by its buyer, or expired.
//!
//! Confirming is idempotent: a repeat returns the same tickets, however late. A payment may also arrive after its
//! hold has expired. A caller that is trusted with payments then names the seats, and the buyer gets them if they
//! are still free. No waiting room pass is needed, because it was checked at the original hold.

use grid_core::Timestamp;
use sha2::{Digest, Sha256};

use super::best_available::SearchBudget;
use super::holds::{Requester, check_quantity, find_seats};
use super::index::{EventIndex, SeatTransition};
use super::messages::{
    Change, HoldView, PAYMENT_REFERENCE_BYTES_MAX, Rejection, ReleaseReason, Reply, SeatIndex,
    SeatRequest, SoldSeat, TicketView,
};
use super::pricing::Pricing;
use super::query::sale_view;
use super::seat::{Occupancy, Seat};
use super::space::{BoxOfficeDomain, EventWriter};
use super::state::{Event, Hold, Sale, SoldTicket};
use crate::feature_level::{LEVEL_IDEMPOTENT_CONFIRM, LEVEL_ORDER_TERMS, LEVEL_RECOVERY};
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::messages::Context;

impl BoxOfficeDomain {
    /// The buyer of an open, confirmed or expired hold.
    pub(crate) fn buyer_of(&self, event_id: EventId, hold_id: HoldId) -> Option<UserId> {
        let (event, index) = self.event(event_id)?;
        let open = index.holds.get(&hold_id);
        let open = open.and_then(|number| Some(event.holds.get(*number)?.buyer));
        let sold = || Some(event.sale_of(index, hold_id)?.buyer);
        open.or_else(sold)
            .or_else(|| index.expired.get(&hold_id).copied())
    }

    /// Confirms any buyer's hold after payment. If the hold has expired, sells the seats in `labels` to its buyer,
    /// for the total `paid` if that is known.
    pub(crate) fn confirm_paid(
        &mut self,
        context: Context,
        (event_id, hold_id): (EventId, HoldId),
        payment_reference: &str,
        (labels, paid): (&[String], Option<i64>),
    ) -> Result<Reply, Rejection> {
        self.event(event_id).ok_or(Rejection::EventNotFound)?;
        let buyer = self
            .buyer_of(event_id, hold_id)
            .ok_or(Rejection::HoldNotFound)?;
        let reference = payment_reference.to_owned();
        // Only an order states the total, and it is paid once.
        let order_id = paid
            .and(Some(hold_id))
            .filter(|_| context.feature_level() >= LEVEL_RECOVERY);
        match self.issue_tickets(context, (event_id, hold_id), buyer, reference, order_id) {
            Err(Rejection::HoldExpired) if !labels.is_empty() => {
                // A tick may not have freed its seats yet.
                self.expire(context, event_id, hold_id);
                self.sell_late(
                    context,
                    event_id,
                    buyer,
                    payment_reference,
                    (labels, paid),
                    order_id,
                )
            }
            confirmed => confirmed,
        }
    }

    /// Holds and sells in one step. Idempotent for the same seats and payment.
    fn sell_late(
        &mut self,
        context: Context,
        event_id: EventId,
        buyer: UserId,
        payment_reference: &str,
        (labels, paid): (&[String], Option<i64>),
        order_id: Option<HoldId>,
    ) -> Result<Reply, Rejection> {
        let (event, index) = self.event(event_id).ok_or(Rejection::EventNotFound)?;
        check_quantity("seats", labels.len())?;
        let seats = find_seats(event, index, labels)?;
        let sale = seats.first().and_then(|seat| event.sale_at(*seat));
        let is_same_sale = |sale: &&Sale| {
            sale.buyer == buyer
                && *sale.payment_reference == *payment_reference
                && sale.tickets.iter().map(|ticket| ticket.seat).eq(seats)
        };
        if let Some(sale) = sale.filter(is_same_sale) {
            return Ok(Reply::AlreadyConfirmed(sale_view(event, index, sale)));
        }
        let seat_request = SeatRequest {
            seats: labels.to_vec(),
            ..SeatRequest::default()
        };
        let seats = event.find(
            index,
            (
                context.now(),
                &mut SearchBudget::at_level(context.feature_level()),
            ),
            Requester::Buyer(buyer),
            &seat_request,
        )?;
        let agreed = event.late_payment_prices(&index.layout, &seats, paid);
        if context.feature_level() >= LEVEL_ORDER_TERMS {
            // The expired hold no longer counted towards its code's limit.
            event.check_code_seats(index, agreed.iter().map(|agreed| agreed.code))?;
        }
        let HoldView { hold_id, .. } =
            self.hold(context, event_id, buyer, seats, Pricing::Agreed(&agreed))?;
        let reference = payment_reference.to_owned();
        self.issue_tickets(context, (event_id, hold_id), buyer, reference, order_id)
    }

    pub(super) fn confirm(
        &mut self,
        context: Context,
        event_id: EventId,
        hold_id: HoldId,
        buyer: UserId,
        payment_reference: String,
    ) -> Result<Reply, Rejection> {
        self.issue_tickets(context, (event_id, hold_id), buyer, payment_reference, None)
    }

    /// The IDs of an order's tickets derive from its payment. A restored grid that books the payment again therefore issues the
    /// codes that the buyer already has.
    fn issue_tickets(
        &mut self,
        context: Context,
        (event_id, hold_id): (EventId, HoldId),
        buyer: UserId,
        payment_reference: String,
        order_id: Option<HoldId>,
    ) -> Result<Reply, Rejection> {
        let (event, index) = self.event(event_id).ok_or(Rejection::EventNotFound)?;
        if payment_reference.is_empty() || payment_reference.len() > PAYMENT_REFERENCE_BYTES_MAX {
            let rule = format!("payment_reference: 1 to {PAYMENT_REFERENCE_BYTES_MAX} bytes");
            return Err(Rejection::Invalid(rule));
        }
        if context.feature_level() >= LEVEL_IDEMPOTENT_CONFIRM
            && let Some(sale) = event.sale_of(index, hold_id)
            && sale.buyer == buyer
        {
            return Ok(Reply::AlreadyConfirmed(sale_view(event, index, sale)));
        }
        let (number, _) = find_open(event, index, hold_id, buyer, context.now())?;
        let currency = event.terms.currency;

        let mut writer = self.writer(event_id).ok_or(Rejection::EventNotFound)?;
        let hold = writer
            .take_hold(event_id, number)
            .ok_or(Rejection::HoldNotFound)?;
        let EventWriter { event, index, .. } = writer;
        index.remove_hold(number, &hold);
        let sale_number = event.sales.len() as u32;
        let mut sale = Sale {
            hold_id,
            buyer,
            payment_reference: payment_reference.as_str().into(),
            tickets: smallvec::SmallVec::with_capacity(hold.seats.len()),
        };
        let mut sold = Vec::with_capacity(hold.seats.len());
        let mut tickets = Vec::with_capacity(hold.seats.len());
        for seat in hold.seats {
            let ticket_id = TicketId(match order_id {
                Some(HoldId(order_id)) => {
                    let digest = Sha256::digest(format!("{order_id} {seat} {payment_reference}"));
                    uuid::Builder::from_random_bytes(std::array::from_fn(|index| digest[index]))
                        .into_uuid()
                }
                None => context.mint_id(),
            });
            let row_number = index.layout.row_of(seat);
            let price = event.price_in(&index.layout, row_number, seat);
            if let Some(state) = event.seats.get_mut(seat as usize) {
                *state = Seat::sold(sale_number);
            }
            index.count(event, row_number, seat, SeatTransition::HeldToSold);
            sale.tickets.push(SoldTicket { ticket_id, seat });
            sold.push(SoldSeat {
                ticket_id,
                seat,
                price,
            });
            tickets.push(TicketView {
                ticket_id,
                seat: index.layout.label_in(&event.terms, row_number, seat),
                price,
            });
        }
        let seats = sale.tickets.len() as u32;
        index.buyers.add_sale(buyer, sale_number, seats);
        index.sales.insert(hold_id, sale_number);
        index.sizes.history += sale.bytes();
        event.sales.push(sale);
        context.emit(Change::SeatsSold {
            event_id,
            hold_id,
            buyer,
            payment_reference: payment_reference.into(),
            tickets: sold.into(),
        });
        Ok(Reply::Confirmed { currency, tickets })
    }

    pub(crate) fn release(
        &mut self,
        context: Context,
        event_id: EventId,
        hold_id: HoldId,
        buyer: UserId,
    ) -> Result<Reply, Rejection> {
        let (event, index) = self.event(event_id).ok_or(Rejection::EventNotFound)?;
        let (number, _) = find_open(event, index, hold_id, buyer, context.now())?;
        let seats = self
            .writer(event_id)
            .and_then(|writer| {
                writer.return_seats(context, event_id, number, ReleaseReason::Released)
            })
            .ok_or(Rejection::HoldNotFound)?;
        Ok(Reply::Released { seats })
    }

    /// Returns the seats of an expired hold and remembers it as expired.
    pub(crate) fn expire(&mut self, context: Context, event_id: EventId, hold_id: HoldId) {
        if let Some(writer) = self.writer(event_id)
            && let Some(&number) = writer.index.holds.get(&hold_id)
        {
            writer.return_seats(context, event_id, number, ReleaseReason::Expired);
        }
    }
}

impl Event {
    /// The sale of a confirmed hold.
    pub(super) fn sale_of(&self, index: &EventIndex, hold_id: HoldId) -> Option<&Sale> {
        self.sales.get(*index.sales.get(&hold_id)? as usize)
    }

    pub(super) fn sale_at(&self, seat: SeatIndex) -> Option<&Sale> {
        match self.seats.get(seat as usize)?.occupancy() {
            Occupancy::Sold(number) => self.sales.get(number as usize),
            Occupancy::Free | Occupancy::Held(_) | Occupancy::OffSale => None,
        }
    }
}

impl EventWriter<'_> {
    fn take_hold(&mut self, event_id: EventId, number: u32) -> Option<Hold> {
        let hold = self.event.holds.remove(number)?;
        self.expiries
            .remove(&(hold.expires_at, event_id, hold.hold_id));
        Some(hold)
    }

    /// Frees a hold's seats, and returns their count.
    pub(super) fn return_seats(
        mut self,
        context: Context,
        event_id: EventId,
        number: u32,
        reason: ReleaseReason,
    ) -> Option<u32> {
        let hold = self.take_hold(event_id, number)?;
        self.index.remove_hold(number, &hold);
        for seat in &hold.seats {
            self.event
                .set_seat_state(self.index, *seat, (Seat::FREE, SeatTransition::HeldToFree));
        }
        if reason == ReleaseReason::Expired {
            let forgotten = self.event.expired.remember(hold.hold_id, hold.buyer);
            if let Some(forgotten) = forgotten {
                self.index.expired.remove(&forgotten);
            }
            self.index.expired.insert(hold.hold_id, hold.buyer);
        }
        let returned = hold.seats.len() as u32;
        context.emit(Change::SeatsReleased {
            event_id,
            hold_id: hold.hold_id,
            buyer: hold.buyer,
            seats: hold.seats.clone(),
            reason,
        });
        self.event
            .mark_off_sale(context, self.index, hold.seats.into_iter());
        Some(returned)
    }
}

/// The buyer's open hold, with its number. Another buyer's hold is reported as not found.
pub(super) fn find_open<'a>(
    event: &'a Event,
    index: &EventIndex,
    hold_id: HoldId,
    buyer: UserId,
    now: Timestamp,
) -> Result<(u32, &'a Hold), Rejection> {
    let Some(&number) = index.holds.get(&hold_id) else {
        return Err(match index.expired.get(&hold_id) {
            Some(owner) if *owner == buyer => Rejection::HoldExpired,
            _ => Rejection::HoldNotFound,
        });
    };
    match event.holds.get(number) {
        Some(hold) if hold.buyer == buyer && now < hold.expires_at => Ok((number, hold)),
        Some(hold) if hold.buyer == buyer => Err(Rejection::HoldExpired),
        _ => Err(Rejection::HoldNotFound),
    }
}
