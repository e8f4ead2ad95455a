//! An event that changes while it sells: its terms, its file, its hall.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::draft;
use super::index::EventIndex;
use super::layout::Layout;
use super::messages::{Change, NewEvent, Refusal, SeatIndex, SeatUse};
use super::seat::{Occupancy, Seat};
use super::space::{BoxOfficeSpace, EventWriter};
use super::state::Event;
use super::terms::check_event;
use crate::ids::EventId;
use crate::messages::Context;
use crate::show::commands::HallEdit;
use crate::show::file::{IssuedInvoice, ShowFile};
use crate::show::views::HallEffect;

impl BoxOfficeSpace {
    /// An event's terms and file.
    pub(crate) fn file(&self, event_id: EventId) -> Option<(&NewEvent, &ShowFile)> {
        self.event(event_id)
            .map(|(event, _)| (&*event.terms, event.file()))
    }

    /// Puts other terms with the same hall, and another file, in the place of an event's.
    ///
    /// # Errors
    /// The terms make no sense; nothing was done.
    pub(crate) fn set_file(
        &mut self,
        context: Context,
        terms: NewEvent,
        file: ShowFile,
    ) -> Result<(), Refusal> {
        let event_id = terms.event_id;
        let EventWriter { event, index, .. } =
            self.writer(event_id).ok_or(Refusal::EventNotFound)?;
        let is_other = *event.terms != terms;
        if is_other {
            check_event(&terms)?;
        }
        if file.has_reductions() {
            event.fix_prices(&index.layout);
        }
        *event.file_mut() = file;
        if is_other {
            event.terms = Arc::new(terms);
            event.tell_terms(context, Box::default());
            let terms = Arc::clone(&event.terms);
            self.listed.change_marks(event_id, terms.marks());
        }
        Ok(())
    }

    /// An event's file, for what changes no price and no seat. One of the older events has none until it is edited.
    pub(crate) fn file_mut(&mut self, event_id: EventId) -> Option<&mut ShowFile> {
        let event = self.writer(event_id)?.event;
        event.head.extras.is_some().then(|| event.file_mut())
    }

    /// The event as an edit of its hall would leave it, and whom that concerns.
    ///
    /// # Errors
    /// The edit names what is not there, or what comes of it is no hall.
    pub(crate) fn try_hall(
        &self,
        event_id: EventId,
        edit: &HallEdit,
    ) -> Result<(NewEvent, HallEffect), Refusal> {
        let (event, index) = self.event(event_id).ok_or(Refusal::EventNotFound)?;
        let terms = draft::edited(&event.terms, edit, |seat| event.is_occupied(seat))?;
        let (old, new) = (&index.layout, Layout::new(&terms));
        let mut effect = HallEffect::nothing(event.money(0), event.file().version);
        effect.is_changed = terms != *event.terms;
        effect.added = new.seats() - old.seats();
        let (mut people, mut least) = (BTreeSet::new(), i64::MAX);
        for seat in 0..old.seats() {
            effect.repriced += u32::from(old.price(seat) != new.price(seat));
            let seat_use = new.use_of(seat);
            if seat_use == old.use_of(seat) {
                continue;
            }
            *match seat_use {
                SeatUse::OnSale => &mut effect.released,
                SeatUse::HeldBack => &mut effect.held_back,
                SeatUse::TakenOut => &mut effect.taken_out,
            } += 1;
            match event
                .occupancy(seat)
                .filter(|_| seat_use == SeatUse::TakenOut)
            {
                Some(Occupancy::Held(number)) => {
                    effect.on_hold += 1;
                    people.extend(event.holds.get(number).map(|hold| hold.buyer));
                }
                Some(Occupancy::Sold(number)) => {
                    effect.tickets += 1;
                    effect.paid.minor = effect.paid.minor.saturating_add(event.price(old, seat));
                    least = least.min(new.price(seat));
                    people.extend(event.sales.get(number as usize).map(|sale| sale.buyer));
                }
                _ => {}
            }
        }
        let is_equal = |seat: &SeatIndex| {
            new.use_of(*seat) == SeatUse::OnSale
                && !event.is_occupied(*seat)
                && new.price(*seat) >= least
        };
        effect.equal_free = (0..new.seats()).filter(is_equal).count() as u32;
        effect.people = people.len() as u32;
        Ok((terms, effect))
    }

    /// Gives an event the hall that [`Self::try_hall`] has made. Whoever has a seat keeps it, and its price.
    pub(crate) fn set_hall(&mut self, context: Context, terms: NewEvent) {
        let Some(EventWriter { event, index, .. }) = self.writer(terms.event_id) else {
            return;
        };
        let (old, new) = (&index.layout, Layout::new(&terms));
        let (mut priced, mut kept) = (Vec::new(), Vec::new());
        for seat in 0..new.seats() {
            let is_new = seat >= old.seats();
            if is_new {
                event.seats.push(Seat::FREE);
            }
            if is_new || old.price(seat) != new.price(seat) {
                priced.push(seat);
            }
            let seat_use = new.use_of(seat);
            if seat_use != old.use_of(seat) && !event.is_occupied(seat) {
                kept.push((seat, seat_use));
                if let Some(state) = event.seats.get_mut(seat as usize) {
                    *state = if seat_use == SeatUse::OnSale {
                        Seat::FREE
                    } else {
                        Seat::KEPT
                    };
                }
            }
        }
        event.fix_prices(old);
        event.fix_prices(&new);
        event.terms = Arc::new(terms);
        event.file_mut().hall_version += 1;
        *index = EventIndex::new(event);
        event.tell_terms(context, priced.into());
        event.tell_kept(context, &kept);
    }

    /// The invoice of a number, from 1.
    pub(crate) fn invoice(&self, event_id: EventId, number: u32) -> Option<&IssuedInvoice> {
        let extras = self.event(event_id)?.0.head.extras.as_ref()?;
        extras.invoices.get(number.checked_sub(1)? as usize)
    }

    /// Keeps an invoice, and returns its number.
    pub(crate) fn add_invoice(&mut self, event_id: EventId, invoice: IssuedInvoice) -> Option<u32> {
        let invoices = &mut self.writer(event_id)?.event.extras_mut().invoices;
        invoices.push(invoice);
        Some(invoices.len() as u32)
    }
}

impl Event {
    fn tell_terms(&self, context: Context, seats: Box<[SeatIndex]>) {
        context.emit(Change::EventEdited {
            event: Box::new((*self.terms).clone()),
            hall_version: self.file().hall_version,
            seats,
        });
    }
}
