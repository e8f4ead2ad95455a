//! Edits of an event that is on sale: its terms, its settings and its hall.

use std::collections::BTreeSet;
use std::sync::Arc;

use grid_core::{Slot, SlowAnswer};

use super::hall_work::{CapturedHall, EditedHall, HallEditWork, HallWork};
use super::layout::Layout;
use super::messages::{Change, NewEvent, Rejection, SeatIndex, SeatUse};
use super::seat::{Occupancy, Seat};
use super::sizes::{SEAT_STEPS, settings_bytes};
use super::space::{BoxOfficeDomain, EventWriter};
use super::state::Event;
use super::terms::{check_hall_bytes, check_tables, check_terms};
use crate::feature_level::LEVEL_BUDGETS;
use crate::ids::EventId;
use crate::messages::Context;
use crate::ticketing::show::commands::HallEdit;
use crate::ticketing::show::settings::ShowSettings;
use crate::ticketing::show::views::HallEffect;

/// An edited hall that is not in force yet.
#[derive(Debug)]
pub(crate) struct HallDraft {
    terms: NewEvent,
    layout: Layout,
    bytes: u64,
    pub(crate) effect: HallEffect,
}

impl BoxOfficeDomain {
    /// An event's terms and settings.
    pub(crate) fn settings(&self, event_id: EventId) -> Option<(&NewEvent, &ShowSettings)> {
        self.event(event_id)
            .map(|(event, _)| (&*event.terms, event.settings()))
    }

    /// Replaces an event's terms, which come without their hall, and its settings.
    ///
    /// # Errors
    /// The terms are invalid; nothing was done.
    pub(crate) fn set_settings(
        &mut self,
        context: Context,
        terms: NewEvent,
        settings: ShowSettings,
    ) -> Result<(), Rejection> {
        let event_id = terms.event_id;
        let EventWriter { event, index, .. } =
            self.writer(event_id).ok_or(Rejection::EventNotFound)?;
        let terms_changed = event.terms.without_hall() != terms;
        if terms_changed {
            check_terms(&terms)?;
            check_tables(&event.terms.sections, terms.max_seats_per_buyer)?;
        }
        if settings.has_reductions() {
            event.pin_prices(&index.layout);
        }
        index.sizes.settings = settings_bytes(&settings);
        *event.settings_mut() = settings;
        if terms_changed {
            let stored_terms = Arc::make_mut(&mut event.terms);
            let sections = std::mem::take(&mut stored_terms.sections);
            *stored_terms = NewEvent { sections, ..terms };
            event.emit_terms(context, Box::default());
            let terms = Arc::clone(&event.terms);
            self.listed.change_marks(event_id, terms.marks());
        }
        Ok(())
    }

    /// An event's settings, for changes that affect no price or seat. An event from before feature level 15 has none until it is edited.
    pub(crate) fn settings_mut(&mut self, event_id: EventId) -> Option<&mut ShowSettings> {
        let event = self.writer(event_id)?.event;
        event.head.extras.is_some().then(|| event.settings_mut())
    }

    /// Works out an edit of a hall without changing the event.
    pub(crate) fn plan_hall_edit(
        &mut self,
        context: Context,
        event_id: EventId,
        edit: &HallEdit,
    ) -> Result<HallDraft, Rejection> {
        let precomputed_hall = self.precomputed_hall.take();
        let (event, index) = self.event(event_id).ok_or(Rejection::EventNotFound)?;
        context.spend(u64::from(index.layout.seats()) * SEAT_STEPS);
        let work = match precomputed_hall.map(|work| *work) {
            Some(HallWork::Edit(work)) if work.is_current(event) => work,
            _ => HallEditWork::of(event, &index.layout, edit),
        };
        let before = (&*index.layout, index.sizes.hall);
        event.hall_draft(before, (edit, work.result?), context.feature_level())
    }

    /// Like [`Self::plan_hall_edit`] for a dry run, which is computed later from the event as it is now.
    pub(crate) fn preview_hall(
        &self,
        event_id: EventId,
        edit: HallEdit,
    ) -> Option<SlowAnswer<Result<HallEffect, Rejection>>> {
        let hall = self.capture_hall(event_id)?;
        Some(Box::new(move || {
            let (before, edited) = ((&*hall.layout, hall.bytes), hall.edit(&edit).result?);
            let draft = hall
                .event
                .hall_draft(before, (&edit, edited), LEVEL_BUDGETS);
            Ok(draft?.effect)
        }))
    }

    pub(crate) fn capture_hall(&self, event_id: EventId) -> Option<CapturedHall> {
        let index = self.indexes.get(&event_id)?;
        Some(CapturedHall {
            event: Arc::clone(self.slots.get(Slot::of(event_id.0))?.get(&event_id)?),
            layout: Arc::clone(&index.layout),
            bytes: index.sizes.hall,
        })
    }

    /// Gives an event the hall that [`Self::plan_hall_edit`] has made. Buyers keep their seats and their prices.
    pub(crate) fn set_hall(&mut self, context: Context, draft: HallDraft) {
        let HallDraft {
            terms,
            layout: new,
            bytes,
            ..
        } = draft;
        let Some(EventWriter { event, index, .. }) = self.writer(terms.event_id) else {
            return;
        };
        let old = &index.layout;
        let (mut repriced, mut changed_uses) = (Vec::new(), Vec::new());
        let old_prices = old.all_prices();
        for (seat, price) in (0..).zip(new.all_prices().iter()) {
            let is_new = seat >= old.seats();
            if is_new {
                event.seats.push(Seat::FREE);
            }
            if old_prices.get(seat as usize) != Some(price) {
                repriced.push(seat);
            }
            let seat_use = new.use_of(seat);
            if seat_use != old.use_of(seat) && !event.is_occupied(seat) {
                changed_uses.push((seat, seat_use));
                if let Some(state) = event.seats.get_mut(seat as usize) {
                    *state = if seat_use == SeatUse::OnSale {
                        Seat::FREE
                    } else {
                        Seat::OFF_SALE
                    };
                }
            }
        }
        event.pin_prices(old);
        event.pin_prices(&new);
        let replaced = std::mem::replace(&mut event.terms, Arc::new(terms));
        // Freeing a large hall takes long too.
        context.prepare(|| drop(replaced));
        event.settings_mut().hall_version += 1;
        index.set_layout(event, new);
        index.sizes.hall = bytes;
        event.emit_terms(context, repriced.into());
        event.emit_off_sale_seats(context, &changed_uses);
    }
}

impl Event {
    /// Checks the size of an edited hall, and counts the edit's effect on seats and buyers.
    fn hall_draft(
        &self,
        (old, old_bytes): (&Layout, u64),
        (edit, edited): (&HallEdit, EditedHall),
        level: u16,
    ) -> Result<HallDraft, Rejection> {
        let EditedHall {
            terms,
            layout: new,
            bytes,
            is_changed,
        } = edited;
        // Taking seats out or repricing them must work in a hall at its limit, and adds a bounded amount.
        if edit.replace.is_some() || !edit.add.is_empty() {
            check_hall_bytes(bytes, old_bytes, level)?;
        }
        let (old_prices, prices) = (old.all_prices(), new.all_prices());
        let mut effect = HallEffect::empty(self.money(0), self.settings().version);
        effect.is_changed = is_changed;
        effect.added = new.seats() - old.seats();
        let (mut people, mut lowest_price) = (BTreeSet::new(), i64::MAX);
        for seat in 0..old.seats() {
            effect.repriced += u32::from(old_prices[seat as usize] != prices[seat as usize]);
            let seat_use = new.use_of(seat);
            if seat_use == old.use_of(seat) {
                continue;
            }
            *match seat_use {
                SeatUse::OnSale => &mut effect.released,
                SeatUse::HeldBack => &mut effect.held_back,
                SeatUse::TakenOut => &mut effect.taken_out,
            } += 1;
            match self
                .occupancy(seat)
                .filter(|_| seat_use == SeatUse::TakenOut)
            {
                Some(Occupancy::Held(number)) => {
                    effect.on_hold += 1;
                    people.extend(self.holds.get(number).map(|hold| hold.buyer));
                }
                Some(Occupancy::Sold(number)) => {
                    effect.tickets += 1;
                    effect.paid.minor = effect.paid.minor.saturating_add(self.price(old, seat));
                    lowest_price = lowest_price.min(prices[seat as usize]);
                    people.extend(self.sales.get(number as usize).map(|sale| sale.buyer));
                }
                _ => {}
            }
        }
        let is_equivalent = |seat: &SeatIndex| {
            new.use_of(*seat) == SeatUse::OnSale
                && !self.is_occupied(*seat)
                && prices[*seat as usize] >= lowest_price
        };
        effect.equal_free = (0..new.seats()).filter(is_equivalent).count() as u32;
        effect.people = people.len() as u32;
        Ok(HallDraft {
            terms,
            layout: new,
            bytes,
            effect,
        })
    }

    fn emit_terms(&self, context: Context, seats: Box<[SeatIndex]>) {
        context.emit(Change::EventEdited {
            event: Arc::clone(&self.terms),
            hall_version: self.settings().hall_version,
            seats,
        });
    }
}
