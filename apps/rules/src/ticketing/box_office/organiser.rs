//! The organiser's operations on seats: counter sales, reseating and repricing.

use grid_core::Timestamp;

use super::best_available::{self, Party, SearchBudget, Seats};
use super::extras::AgreedPrice;
use super::holds::{Requester, find_seats};
use super::layout::{ACCESSIBLE, POOR_VIEW};
use super::messages::{
    HoldView, Rejection, ReleaseReason, Reply, RowKind, SeatIndex, SeatRequest, SeatUse, TicketEnd,
    TicketView,
};
use super::pricing::{COUNTER_REFERENCE, Pricing};
use super::query::hold_view;
use super::returns::ValidTicket;
use super::sale::find_open;
use super::seat::Occupancy;
use super::space::{BoxOfficeDomain, EventWriter};
use crate::feature_level::{LEVEL_HALLS, LEVEL_ORDER_TERMS};
use crate::ids::{EventId, HoldId, UserId};
use crate::messages::Context;
use crate::ticketing::show::model::{SeatGroup, SeatPrice};

/// Available seats with their quoted prices.
#[derive(Debug)]
pub(crate) struct Offer {
    seats: Seats,
    agreed: Vec<AgreedPrice>,
    pub(crate) prices: Vec<SeatPrice>,
}

/// New prices for a hold's seats, in seat order.
#[derive(Debug)]
pub(crate) struct NewPrices(Vec<AgreedPrice>);

/// The occupant of a seat that is removed from the hall.
#[derive(Debug)]
pub(crate) enum Occupant {
    /// The hold, with all its seats.
    Hold(UserId, HoldView),
    /// The tickets of one confirmed hold whose seats are removed.
    Tickets(Vec<ValidTicket>),
}

impl BoxOfficeDomain {
    /// Quotes seats for a counter sale.
    pub(crate) fn offer(
        &self,
        (now, budget): (Timestamp, &mut SearchBudget),
        event_id: EventId,
        seat_request: &SeatRequest,
        groups: &[SeatGroup],
    ) -> Result<Offer, Rejection> {
        let (event, index) = self.event(event_id).ok_or(Rejection::EventNotFound)?;
        let seats = event.find(index, (now, budget), Requester::Organiser, seat_request)?;
        let agreed = event.offer(index, (now, budget.level), &seats, (seat_request, groups))?;
        let prices = seats
            .iter()
            .zip(&agreed)
            .map(|(seat, agreed)| event.seat_price(&index.layout, *seat, *agreed));
        let prices = prices.collect();
        Ok(Offer {
            seats,
            agreed,
            prices,
        })
    }

    /// Sells quoted seats at the counter.
    pub(crate) fn sell_offer(
        &mut self,
        context: Context,
        event_id: EventId,
        buyer: UserId,
        offer: Offer,
    ) -> Result<(HoldView, Vec<TicketView>), Rejection> {
        self.sell(
            context,
            (event_id, buyer),
            (offer.seats, Pricing::Agreed(&offer.agreed)),
            COUNTER_REFERENCE.to_owned(),
        )
    }

    /// Holds and sells in one step.
    pub(super) fn sell(
        &mut self,
        context: Context,
        (event_id, buyer): (EventId, UserId),
        (seats, pricing): (Seats, Pricing<'_>),
        payment_reference: String,
    ) -> Result<(HoldView, Vec<TicketView>), Rejection> {
        let held = self.hold(context, event_id, buyer, seats, pricing)?;
        match self.confirm(context, event_id, held.hold_id, buyer, payment_reference)? {
            Reply::Confirmed { tickets, .. } => Ok((held, tickets)),
            _ => Err(Rejection::HoldNotFound),
        }
    }

    /// The agreed prices of held or sold seats.
    pub(crate) fn prices_of(&self, event_id: EventId, labels: &[String]) -> Vec<SeatPrice> {
        let price = |label: &String| {
            let (event, index) = self.event(event_id)?;
            let seat = index.layout.seat(&event.terms, label)?;
            Some(event.seat_price(&index.layout, seat, event.agreed_price(&index.layout, seat)))
        };
        labels.iter().filter_map(price).collect()
    }

    pub(crate) fn row_kind(&self, event_id: EventId, label: &str) -> Option<RowKind> {
        let (event, index) = self.event(event_id)?;
        let seat = index.layout.seat(&event.terms, label)?;
        Some(index.layout.rows.get(index.layout.row_of(seat))?.kind)
    }

    /// The discount group under which a seat was held or sold.
    pub(crate) fn group_of(&self, event_id: EventId, label: &str) -> Option<String> {
        let (event, index) = self
            .event(event_id)
            .filter(|(event, _)| event.has_pinned_prices())?;
        let seat = index.layout.seat(&event.terms, label)?;
        event
            .settings()
            .name_of(event.agreed_price(&index.layout, seat).group)
    }

    /// Quotes a buyer's hold with these discount groups and a code: the typed code, or else the hold's current one. `None` if the
    /// prices would not change. Until the general on-sale starts, a presale code can only be replaced by another one.
    pub(crate) fn quote_prices(
        &self,
        (event_id, hold_id): (EventId, HoldId),
        (buyer, now, level): (UserId, Timestamp, u16),
        (groups, typed): (&[SeatGroup], Option<&str>),
    ) -> Result<Option<NewPrices>, Rejection> {
        let (event, index) = self.event(event_id).ok_or(Rejection::EventNotFound)?;
        let (_, hold) = find_open(event, index, hold_id, buyer, now)?;
        let before: Vec<_> = hold
            .seats
            .iter()
            .map(|seat| event.agreed_price(&index.layout, *seat))
            .collect();
        let current_code = before
            .first()
            .and_then(|agreed| event.settings().name_of(agreed.code));
        let code = match typed {
            Some(_) => event.code(typed, (now, level))?,
            None => event
                .settings()
                .codes
                .iter()
                .find(|code| Some(&code.code) == current_code.as_ref()),
        };
        if level >= LEVEL_ORDER_TERMS
            && event.is_before_on_sale(now)
            && !code.is_some_and(|code| code.early)
        {
            let mut current = before
                .iter()
                .filter_map(|agreed| event.settings().code_of(agreed.code));
            if current.any(|code| code.early) {
                return Err(Rejection::PresaleCodeNeeded);
            }
        }
        let full: Vec<_> = hold
            .seats
            .iter()
            .zip(&before)
            .map(|(seat, agreed)| (*seat, agreed.full))
            .collect();
        let after = event.apply_discounts(index, &full, groups, code)?;
        Ok((after != before).then_some(NewPrices(after)))
    }

    /// Applies new prices to a hold of the same seats.
    pub(crate) fn set_prices(
        &mut self,
        (event_id, hold_id): (EventId, HoldId),
        NewPrices(prices): NewPrices,
    ) {
        let Some(EventWriter { event, index, .. }) = self.writer(event_id) else {
            return;
        };
        let hold = index
            .holds
            .get(&hold_id)
            .and_then(|number| event.holds.get(*number));
        let seats = hold.map(|hold| hold.seats.clone()).unwrap_or_default();
        for (seat, agreed) in seats.into_iter().zip(prices) {
            event.reprice(index, seat, agreed);
        }
    }

    /// The first removed seat from `first` on that is still held or sold, and its occupant.
    pub(crate) fn next_occupant(
        &self,
        event_id: EventId,
        first: SeatIndex,
    ) -> Option<(SeatIndex, Occupant)> {
        let (event, index) = self.event(event_id)?;
        let is_removed = |seat: SeatIndex| index.layout.use_of(seat) == SeatUse::TakenOut;
        let seat = (first..index.layout.seats())
            .find(|seat| is_removed(*seat) && event.is_occupied(*seat))?;
        let occupant = match event.occupancy(seat)? {
            Occupancy::Held(number) => {
                let hold = event.holds.get(number)?;
                Occupant::Hold(hold.buyer, hold_view(event_id, event, index, hold))
            }
            Occupancy::Sold(number) => {
                let tickets = event
                    .sales
                    .get(number as usize)?
                    .tickets
                    .iter()
                    .filter(|ticket| is_removed(ticket.seat));
                let valid = tickets.filter_map(|ticket| {
                    self.ticket(
                        event_id,
                        &index.layout.label(&event.terms, ticket.seat),
                        ticket.ticket_id,
                    )
                });
                Occupant::Tickets(valid.collect())
            }
            Occupancy::Free | Occupancy::OffSale => return None,
        };
        Some((seat, occupant))
    }

    /// Releases a hold, whether or not it has expired.
    pub(crate) fn end_hold(&mut self, context: Context, event_id: EventId, hold_id: HoldId) {
        if let Some(writer) = self.writer(event_id)
            && let Some(&number) = writer.index.holds.get(&hold_id)
        {
            writer.return_seats(context, event_id, number, ReleaseReason::Released);
        }
    }

    /// Finds adjacent free seats that are no worse than those of some tickets: at the same price if possible, otherwise dearer.
    /// Seated tickets never become standing places, and wheelchair places are replaced by wheelchair places.
    pub(crate) fn equivalent_seats(
        &self,
        event_id: EventId,
        tickets: &[ValidTicket],
    ) -> Option<Vec<String>> {
        let (event, index) = self.event(event_id)?;
        let layout = &index.layout;
        let seats = tickets
            .iter()
            .map(|valid| layout.seat(&event.terms, &valid.ticket.seat));
        let seats: Vec<SeatIndex> = seats.collect::<Option<_>>()?;
        let price = seats.iter().map(|seat| layout.price(*seat)).max()?;
        let chosen = [price, i64::MAX].into_iter().find_map(|price_max| {
            let party = Party {
                size: seats.len() as u32,
                wheelchairs: seats
                    .iter()
                    .filter(|seat| layout.marks(**seat) & ACCESSIBLE != 0)
                    .count() as u32,
                section: None,
                prices: Some(price..=price_max),
                may_stand: seats
                    .iter()
                    .all(|seat| layout.rows[layout.row_of(*seat)].kind == RowKind::Standing),
                may_split: false,
            };
            // Without a budget, since giving up would end tickets that could be moved.
            let mut budget = SearchBudget::at_level(LEVEL_HALLS);
            best_available::choose(index, &event.seats, &party, &mut budget)
        })?;
        let has_poor_view = |marks: u8| marks & POOR_VIEW != 0;
        let all_had_poor_view = seats.iter().all(|seat| has_poor_view(layout.marks(*seat)));
        let is_equivalent =
            all_had_poor_view || !chosen.iter().any(|seat| has_poor_view(layout.marks(*seat)));
        is_equivalent.then(|| {
            chosen
                .iter()
                .map(|seat| layout.label(&event.terms, *seat))
                .collect()
        })
    }

    /// Moves tickets of one confirmed hold to the same number of other seats, at the prices paid. Returns the ID of the new hold
    /// and its tickets, in the order of the old ones.
    ///
    /// # Errors
    /// The seats do not exist or are taken; nothing was changed.
    pub(crate) fn reseat(
        &mut self,
        context: Context,
        event_id: EventId,
        old: &[ValidTicket],
        to: &[String],
    ) -> Result<(HoldId, Vec<TicketView>), Rejection> {
        let (event, index) = self.event(event_id).ok_or(Rejection::EventNotFound)?;
        let seats = find_seats(event, index, to)?;
        let first = old.first().filter(|_| old.len() == seats.len());
        let first = first.ok_or_else(|| Rejection::Invalid("to: one seat a ticket".to_owned()))?;
        event.check_free(index, Requester::Organiser, &seats)?;
        let old_seats = old
            .iter()
            .filter_map(|valid| index.layout.seat(&event.terms, &valid.ticket.seat));
        let original_buyers = old_seats.clone().map(|seat| event.original_buyer(seat));
        let original_buyers: Vec<_> = seats.iter().copied().zip(original_buyers).collect();
        let agreed: Vec<_> = old_seats
            .map(|seat| event.agreed_price(&index.layout, seat))
            .collect();
        if let Some(EventWriter { event, index, .. }) = self.writer(event_id) {
            event.pin_prices(&index.layout);
        }
        let ids: Vec<_> = old.iter().map(|valid| valid.ticket.ticket_id).collect();
        self.end_tickets(context, (event_id, first.hold_id), &ids, TicketEnd::Moved);
        let reference = first.payment_reference.clone();
        let (held, tickets) = self.sell(
            context,
            (event_id, first.buyer),
            (seats, Pricing::Agreed(&agreed)),
            reference,
        )?;
        if let Some(EventWriter { event, index, .. }) = self.writer(event_id) {
            for (seat, buyer) in original_buyers {
                if let Some(buyer) = buyer {
                    event.set_original_buyer(index, seat, buyer);
                }
            }
        }
        Ok((held.hold_id, tickets))
    }
}
