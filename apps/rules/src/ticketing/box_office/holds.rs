//! Holding seats: chosen by the buyer, or the best available.

use grid_core::Timestamp;
use smallvec::SmallVec;

use super::best_available::{self, Party, SearchBudget, Seats};
use super::best_available_legacy;
use super::extras::AgreedPrice;
use super::index::{Counters, EventIndex, SeatTransition};
use super::messages::{
    Change, HoldView, Rejection, RowKind, SEATS_PER_REQUEST_MAX, SeatIndex, SeatRequest, SeatUse,
};
use super::pricing::Pricing;
use super::seat::{Occupancy, Seat};
use super::space::BoxOfficeDomain;
use super::state::{Event, Hold};
use crate::feature_level::LEVEL_HALLS;
use crate::ids::{EventId, HoldId, UserId};
use crate::messages::Context;
use crate::ticketing::show::model::SeatGroup;

/// The party that requests seats.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Requester {
    Buyer(UserId),
    /// The organiser: exempt from the on-sale period and the seat limit, and may name seats that are held back.
    Organiser,
}

impl BoxOfficeDomain {
    /// Chooses and holds seats in one step, so that no other buyer can take them in between.
    pub(super) fn hold_requested(
        &mut self,
        context: Context,
        event_id: EventId,
        buyer: UserId,
        seat_request: &SeatRequest,
    ) -> Result<HoldView, Rejection> {
        let (event, index) = self.event(event_id).ok_or(Rejection::EventNotFound)?;
        let mut budget = SearchBudget::at_level(context.feature_level());
        let seats = event.find(
            index,
            (context.now(), &mut budget),
            Requester::Buyer(buyer),
            seat_request,
        );
        let level = context.feature_level();
        context.spend(budget.steps + event.code_steps(seat_request.code.as_deref(), level));
        let seats = seats?;
        if seat_request.code.is_none() {
            let full = |seat: &SeatIndex| event.full_price(&index.layout, *seat, context.now());
            event.check_shown_total(seat_request, || seats.iter().map(full).sum())?;
            return self.hold(context, event_id, buyer, seats, Pricing::Public);
        }
        let agreed = event.offer(index, (context.now(), level), &seats, (seat_request, &[]))?;
        self.hold(context, event_id, buyer, seats, Pricing::Agreed(&agreed))
    }

    /// The seats that count towards a buyer's limit: held, owned, or bought and transferred.
    pub(crate) fn seats_of(&self, event_id: EventId, buyer: UserId) -> u32 {
        let index = self.indexes.get(&event_id);
        index.map_or(0, |index| index.seats_of(buyer))
    }

    /// A buyer's open holds, each with its number of seats, in the order of their numbers.
    pub(crate) fn open_holds(
        &self,
        event_id: EventId,
        buyer: UserId,
    ) -> impl Iterator<Item = (HoldId, u32)> {
        let found = self.event(event_id);
        let numbers = found.map(|(_, index)| index.buyers.holds_of(buyer).to_vec());
        let mut numbers = numbers.unwrap_or_default();
        numbers.sort_unstable();
        numbers.into_iter().filter_map(move |number| {
            let hold = found?.0.holds.get(number)?;
            Some((hold.hold_id, hold.seats.len() as u32))
        })
    }

    /// Checks that a buyer who `has` some seats, under any user ID, may get more.
    pub(crate) fn check_seat_limit(
        &self,
        event_id: EventId,
        has: u32,
        quantity: u32,
    ) -> Result<(), Rejection> {
        let (event, _) = self.event(event_id).ok_or(Rejection::EventNotFound)?;
        event.check_limit(has, quantity)
    }

    /// Holds seats, which must be unoccupied and in ascending order.
    pub(super) fn hold(
        &mut self,
        context: Context,
        event_id: EventId,
        buyer: UserId,
        seats: Seats,
        pricing: Pricing<'_>,
    ) -> Result<HoldView, Rejection> {
        let writer = self.writer(event_id).ok_or(Rejection::EventNotFound)?;
        let (event, index) = (writer.event, writer.index);
        let hold_id = HoldId(context.mint_id());
        let expires_at = context.now() + event.terms.hold_ms;
        let number = event.holds.next_number();
        let mut labels = Vec::with_capacity(seats.len());
        let mut total = 0;
        event.free_off_sale(context, index, &seats);
        for (place, seat) in seats.iter().enumerate() {
            match pricing {
                Pricing::Public if event.has_pinned_prices() => {
                    let full = event.full_price(&index.layout, *seat, context.now());
                    event.set_agreed_price(*seat, AgreedPrice::at(full));
                }
                Pricing::Agreed(agreed) => event.set_agreed_price(*seat, agreed[place]),
                Pricing::Public | Pricing::Previous => {}
            }
            if let Some(state) = event.seats.get_mut(*seat as usize) {
                *state = Seat::held(number);
            }
            let row_number = index.layout.row_of(*seat);
            index.count(event, row_number, *seat, SeatTransition::FreeToHeld);
            labels.push(index.layout.label_in(&event.terms, row_number, *seat));
            total += event.price_in(&index.layout, row_number, *seat);
        }
        context.emit(Change::SeatsHeld {
            event_id,
            hold_id,
            buyer,
            seats: seats.clone(),
            expires_at,
        });
        let hold = Hold {
            hold_id,
            buyer,
            expires_at,
            seats,
        };
        index.add_hold(number, &hold);
        event.holds.insert(hold);
        writer.expiries.insert((expires_at, event_id, hold_id));
        Ok(HoldView {
            event_id,
            hold_id,
            seats: labels,
            total,
            currency: event.terms.currency,
            expires_at,
        })
    }
}

pub(super) fn check_quantity(field: &str, quantity: usize) -> Result<(), Rejection> {
    if (1..=SEATS_PER_REQUEST_MAX).contains(&quantity) {
        return Ok(());
    }
    let rule = format!("{field}: between 1 and {SEATS_PER_REQUEST_MAX}");
    Err(Rejection::Invalid(rule))
}

/// The seats of these labels, ascending.
pub(super) fn find_seats(
    event: &Event,
    index: &EventIndex,
    labels: &[String],
) -> Result<SmallVec<SeatIndex, 4>, Rejection> {
    let mut seats = SmallVec::with_capacity(labels.len());
    let mut unknown = Vec::new();
    for label in labels {
        match index.layout.seat(&event.terms, label) {
            Some(seat) => seats.push(seat),
            None => unknown.push(label.clone()),
        }
    }
    if !unknown.is_empty() {
        return Err(Rejection::SeatNotFound { seats: unknown });
    }
    seats.sort_unstable();
    if seats.windows(2).any(|pair| pair[0] == pair[1]) {
        return Err(Rejection::Invalid(
            "seats: a seat is named twice".to_owned(),
        ));
    }
    Ok(seats)
}

impl Event {
    /// Resolves a seat request at a given time and feature level. Rejects, in this order: a draft, an invalid quantity, an unknown
    /// code, not on sale, unknown seats or sections, a duplicate seat, the buyer's limit, taken seats, a partial table.
    pub(super) fn find(
        &self,
        index: &EventIndex,
        (now, budget): (Timestamp, &mut SearchBudget),
        requester: Requester,
        seat_request: &SeatRequest,
    ) -> Result<Seats, Rejection> {
        if self.settings().is_deleted {
            return Err(Rejection::EventNotFound);
        }
        if self.settings().is_draft {
            return Err(Rejection::NotPublished);
        }
        match seat_request.quantity {
            Some(quantity) if seat_request.seats.is_empty() => {
                check_quantity("quantity", quantity as usize)?
            }
            Some(_) => return Err(Rejection::Invalid("seats: not with a quantity".to_owned())),
            None => check_quantity("seats", seat_request.seats.len())?,
        }
        let code = self.code(seat_request.code.as_deref(), (now, budget.level))?;
        if requester != Requester::Organiser {
            self.check_on_sale(now, code.is_some_and(|code| code.early))?;
        }
        let check_limit = |quantity| match requester {
            Requester::Buyer(buyer) => self.check_limit(index.seats_of(buyer), quantity),
            Requester::Organiser => Ok(()),
        };
        let Some(size) = seat_request.quantity else {
            let seats = find_seats(self, index, &seat_request.seats)?;
            check_limit(seats.len() as u32)?;
            self.check_free(index, requester, &seats)?;
            self.check_tables(index, &seats, |seat| {
                self.occupancy(seat) == Some(Occupancy::Free)
            })?;
            return Ok(seats);
        };
        let section = seat_request
            .section
            .as_deref()
            .map(|name| index.layout.section(name).ok_or(Rejection::SectionNotFound));
        let section = section.transpose()?;
        if seat_request.wheelchairs > size {
            return Err(Rejection::Invalid(
                "wheelchairs: at most the quantity".to_owned(),
            ));
        }
        if seat_request
            .price
            .is_some_and(|price| price.currency != self.terms.currency)
        {
            return Err(Rejection::Invalid(
                "price: in the event's currency".to_owned(),
            ));
        }
        check_limit(size)?;
        let chosen = if budget.level < LEVEL_HALLS {
            let parts = section.map_or(0..index.parts.len() as u32, |part| part..part + 1);
            best_available_legacy::choose(index, &self.seats, parts, size).map(Iterator::collect)
        } else {
            let party = Party {
                size,
                wheelchairs: seat_request.wheelchairs,
                section,
                prices: seat_request.price.map(|price| price.minor..=price.minor),
                may_stand: true,
                may_split: seat_request.apart,
            };
            best_available::choose(index, &self.seats, &party, budget)
        };
        chosen.ok_or_else(|| {
            if budget.is_exhausted() {
                let advice = "quantity: the search for the best seats is too long in this hall; name a section, or choose seats";
                return Rejection::Invalid(advice.to_owned());
            }
            let counters = section.map_or_else(
                || Counters::sum(&index.parts),
                |section| index.section(section),
            );
            Rejection::NotEnoughSeats {
                available: counters.free,
            }
        })
    }

    /// Prices seats at a given time. Rejects if the total differs from the one shown to the buyer.
    pub(super) fn offer(
        &self,
        index: &EventIndex,
        (now, level): (Timestamp, u16),
        seats: &[SeatIndex],
        (seat_request, groups): (&SeatRequest, &[SeatGroup]),
    ) -> Result<Vec<AgreedPrice>, Rejection> {
        let full = seats
            .iter()
            .map(|seat| (*seat, self.full_price(&index.layout, *seat, now)));
        let code = self.code(seat_request.code.as_deref(), (now, level))?;
        let agreed = self.apply_discounts(index, &full.collect::<Vec<_>>(), groups, code)?;
        self.check_shown_total(seat_request, || {
            agreed.iter().map(|agreed| agreed.price).sum()
        })?;
        Ok(agreed)
    }

    fn check_shown_total(
        &self,
        seat_request: &SeatRequest,
        total: impl FnOnce() -> i64,
    ) -> Result<(), Rejection> {
        match seat_request.total.map(|shown| (shown, self.money(total()))) {
            Some((shown, total)) if shown != total => Err(Rejection::PriceChanged { total }),
            _ => Ok(()),
        }
    }

    fn check_on_sale(&self, now: Timestamp, has_presale_code: bool) -> Result<(), Rejection> {
        let on_sale_at = self.terms.on_sale_at;
        if let Some(off_sale_at) = self.off_sale_at().filter(|at| *at <= now) {
            return Err(Rejection::OffSale { off_sale_at });
        }
        if self.is_before_on_sale(now) && !has_presale_code {
            return Err(Rejection::OnSaleClosed { on_sale_at });
        }
        Ok(())
    }

    /// Checks that a user who `has` some seats may get more.
    pub(super) fn check_limit(&self, has: u32, quantity: u32) -> Result<(), Rejection> {
        let limit = self.terms.max_seats_per_buyer;
        match has.saturating_add(quantity) > limit {
            true => Err(Rejection::TooManySeats { limit, has }),
            false => Ok(()),
        }
    }

    pub(super) fn occupancy(&self, seat: SeatIndex) -> Option<Occupancy> {
        self.seats.get(seat as usize).map(|seat| seat.occupancy())
    }

    /// Whether a seat is held or sold.
    pub(super) fn is_occupied(&self, seat: SeatIndex) -> bool {
        matches!(
            self.occupancy(seat),
            Some(Occupancy::Held(_) | Occupancy::Sold(_))
        )
    }

    pub(super) fn check_free(
        &self,
        index: &EventIndex,
        requester: Requester,
        seats: &[SeatIndex],
    ) -> Result<(), Rejection> {
        let is_available = |seat: SeatIndex| match self.occupancy(seat) {
            Some(Occupancy::Free) => true,
            Some(Occupancy::OffSale) => {
                requester == Requester::Organiser && index.layout.use_of(seat) == SeatUse::HeldBack
            }
            _ => false,
        };
        let taken = seats.iter().filter(|seat| !is_available(**seat));
        let taken: Vec<_> = taken
            .map(|seat| index.layout.label(&self.terms, *seat))
            .collect();
        match taken.is_empty() {
            true => Ok(()),
            false => Err(Rejection::SeatTaken { seats: taken }),
        }
    }

    /// Rejects a selection that takes only some of a table's `is_open` seats.
    pub(super) fn check_tables(
        &self,
        index: &EventIndex,
        seats: &[SeatIndex],
        is_open: impl Fn(SeatIndex) -> bool,
    ) -> Result<(), Rejection> {
        let layout = &index.layout;
        let rows = seats
            .iter()
            .take_while(|_| layout.has_tables)
            .map(|seat| &layout.rows[layout.row_of(*seat)]);
        for table in rows.filter(|row| row.kind == RowKind::Table) {
            let missing = table
                .seats
                .clone()
                .filter(|seat| is_open(*seat) && !seats.contains(seat));
            let missing: Vec<_> = missing
                .map(|seat| layout.label(&self.terms, seat))
                .collect();
            if !missing.is_empty() {
                return Err(Rejection::WholeTable { seats: missing });
            }
        }
        Ok(())
    }
}

impl EventIndex {
    /// Valid tickets that the buyer bought and transferred count too.
    fn seats_of(&self, buyer: UserId) -> u32 {
        self.buyers.seats_of(buyer) + self.transferred.get(&buyer).copied().unwrap_or(0)
    }
}
