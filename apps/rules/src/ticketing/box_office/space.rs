//! The box-office space: the state, the dispatch of commands, views and restore.

use std::sync::Arc;

use grid_core::{CodecError, FixedHashMap, Slot, SlotMap, Timestamp};
use uuid::Uuid;

use super::expiries::Expiries;
use super::extras::HostAndExtras;
use super::hall_work::{HallWork, NewHall};
use super::index::{Counters, EventIndex};
use super::messages::{Change, Command, LATECOMERS_MS, NewEvent, Rejection, Reply, SeatRequest};
use super::seat::{Occupancy, Seat};
use super::sizes::SEAT_STEPS;
use super::state::{BoxOfficeSlot, Event, ExpiredHolds, HoldSlab, event_mut};
use super::terms;
use crate::common::deadlines::{Deadlines, scheduled_by};
use crate::common::signatures::{SearchTerm, SignatureFile};
use crate::common::slots::{SlotState, SlotsView, ids_in};
use crate::domain::Domain;
use crate::feature_level::LEVEL_HALLS;
use crate::ids::{EventId, HoldId, UserId};
use crate::messages::Context;
use crate::ticketing::show::schedule::Opening;

/// All events of a partition with their seats.
///
/// Invariants: every event has an index, equal to a fresh one; `expiries` has every open hold, and `invoice_erasures` the
/// deadline of every event that has one.
#[derive(Debug, Default)]
pub struct BoxOfficeDomain {
    pub(super) slots: SlotMap<BoxOfficeSlot>,
    pub(super) indexes: FixedHashMap<EventId, EventIndex>,
    /// A text search index over all events, in ID order.
    pub(super) listed: SignatureFile<EventId>,
    /// When each open hold expires.
    pub(super) expiries: Expiries,
    /// When events next erase recipients of invoices.
    pub(crate) invoice_erasures: Deadlines<EventId>,
    /// Precomputed work for the command that is being applied. It is not part of the state.
    pub(crate) precomputed_hall: Option<Box<HallWork>>,
}

/// The status of an on-sale, for its waiting room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "as in NewEvent")]
pub struct OnSaleStatus {
    pub host: UserId,
    pub on_sale_at: Timestamp,
    pub seats_per_buyer: u32,
    /// Seats that are free, or on hold and for sale.
    pub unsold: u32,
    pub free: u32,
    /// The event is a draft, waits to be opened by hand, or was closed by hand.
    pub is_stopped: bool,
    /// An on-sale that was closed by hand can be opened again until its default end.
    pub ends_at: Option<Timestamp>,
}

impl OnSaleStatus {
    pub(crate) fn has_ended(&self, now: Timestamp) -> bool {
        self.ends_at.is_some_and(|at| at <= now)
    }

    /// Whether seats can be held without a presale code.
    pub(crate) fn is_open(&self, now: Timestamp) -> bool {
        !self.is_stopped && self.on_sale_at <= now && !self.has_ended(now)
    }
}

/// An event for writing, with its index and the expiries.
pub(super) struct EventWriter<'a> {
    pub(super) event: &'a mut Event,
    pub(super) index: &'a mut EventIndex,
    pub(super) expiries: &'a mut Expiries,
}

scheduled_by!(BoxOfficeDomain.expiries);

impl BoxOfficeDomain {
    /// Applies one command. A rejection changes nothing.
    pub fn apply(&mut self, context: Context, command: Command) -> Result<Reply, Rejection> {
        match command {
            Command::CreateEvent { host, event } => self.create_event(context, host, *event),
            Command::CreateDraft { host, event } => {
                let event_id = event.event_id;
                let created = self.create_event(context, host, *event)?;
                if let Some(settings) = self.settings_mut(event_id) {
                    settings.is_draft = true;
                }
                Ok(created)
            }
            Command::HoldSeats {
                event_id,
                buyer,
                seats,
            } => {
                let request = SeatRequest {
                    seats,
                    ..SeatRequest::default()
                };
                self.hold_requested(context, event_id, buyer, &request)
                    .map(Reply::from)
            }
            Command::HoldBestAvailable {
                event_id,
                buyer,
                section,
                quantity,
            } => {
                let request = SeatRequest {
                    section,
                    quantity: Some(quantity),
                    ..SeatRequest::default()
                };
                self.hold_requested(context, event_id, buyer, &request)
                    .map(Reply::from)
            }
            Command::Hold {
                event_id,
                buyer,
                wish: request,
            } => self
                .hold_requested(context, event_id, buyer, &request)
                .map(Reply::from),
            Command::Confirm {
                event_id,
                hold_id,
                buyer,
                payment_reference,
            } => self.confirm(context, event_id, hold_id, buyer, payment_reference),
            Command::Release {
                event_id,
                hold_id,
                buyer,
            } => self.release(context, event_id, hold_id, buyer),
            Command::ConfirmPaid {
                event_id,
                hold_id,
                payment_reference,
                seats,
            } => self.confirm_paid(
                context,
                (event_id, hold_id),
                &payment_reference,
                (&seats, None),
            ),
        }
    }

    fn create_event(
        &mut self,
        context: Context,
        host: UserId,
        terms: NewEvent,
    ) -> Result<Reply, Rejection> {
        let NewHall { layout, bytes } = match self.precomputed_hall.take().map(|work| *work) {
            Some(HallWork::Creation(hall)) => hall,
            _ => NewHall::of(&terms),
        }?;
        terms::check_hall_bytes(bytes, 0, context.feature_level())?;
        let event_id = terms.event_id;
        if self.indexes.contains_key(&event_id) {
            return Err(Rejection::IdInUse);
        }
        let terms = Arc::new(terms);
        context.emit(Change::EventCreated {
            host,
            event: Arc::clone(&terms),
        });
        let seats = terms.seat_count();
        let extras = (context.feature_level() >= LEVEL_HALLS).then(Box::default);
        context.spend(seats as u64 * SEAT_STEPS);
        let event = Event {
            head: HostAndExtras { host, extras },
            terms,
            seats: std::iter::repeat_n(Seat::FREE, seats).collect(),
            holds: HoldSlab::default(),
            sales: grid_core::CowVec::default(),
            expired: ExpiredHolds::default(),
        };
        self.add_index(event_id, &event, EventIndex::with_layout(&event, layout));
        let slot = self.slots.get_mut(Slot::of(event_id.0));
        slot.insert(event_id, Arc::new(event));
        if let Some(EventWriter { event, index, .. }) = self.writer(event_id) {
            event.mark_off_sale(context, index, 0..seats as u32);
        }
        Ok(Reply::EventCreated {
            event_id,
            seats: seats as u32,
        })
    }

    pub(super) fn add_index(&mut self, event_id: EventId, event: &Event, index: EventIndex) {
        self.indexes.insert(event_id, index);
        self.listed.add(event_id, event.terms.marks());
        self.invoice_erasures
            .extend(event.invoice_erasure_at().map(|at| (at, event_id)));
        for (_, hold) in event.holds.iter() {
            self.expiries
                .insert((hold.expires_at, event_id, hold.hold_id));
        }
    }

    pub(crate) fn next_expiry(&self) -> Option<(Timestamp, EventId, HoldId)> {
        self.expiries.first()
    }

    /// Returns the seats of the earliest expiring hold.
    pub(crate) fn fire_next(&mut self, context: Context) -> Option<(EventId, HoldId)> {
        let (_, event_id, hold_id) = self.expiries.first()?;
        self.expire(context, event_id, hold_id);
        Some((event_id, hold_id))
    }

    /// In ascending order, drafts included.
    pub(crate) fn event_ids(&self) -> impl Iterator<Item = EventId> + '_ {
        self.listed.search(&[], None).map(|(event_id, _)| event_id)
    }

    /// The status of an event's on-sale, for its waiting room.
    #[must_use]
    pub fn on_sale_status(&self, event_id: EventId) -> Option<OnSaleStatus> {
        let (event, index) = self.event(event_id)?;
        let counters = Counters::sum(&index.parts);
        let settings = event.settings();
        let is_closed = settings.closed_at.is_some();
        Some(OnSaleStatus {
            host: event.head.host,
            on_sale_at: event.terms.on_sale_at,
            seats_per_buyer: event.terms.max_seats_per_buyer,
            unsold: counters.free + counters.held - counters.held_off_sale,
            free: counters.free,
            is_stopped: is_closed || settings.is_draft || settings.opening == Opening::Awaited,
            ends_at: match is_closed {
                true => Some(event.terms.starts_at + LATECOMERS_MS),
                false => event.off_sale_at(),
            },
        })
    }

    pub(super) fn event(&self, event_id: EventId) -> Option<(&Event, &EventIndex)> {
        let index = self.indexes.get(&event_id)?;
        let slot = self.slots.get(Slot::of(event_id.0))?;
        Some((slot.get(&event_id)?, index))
    }

    pub(super) fn writer(&mut self, event_id: EventId) -> Option<EventWriter<'_>> {
        Some(EventWriter {
            index: self.indexes.get_mut(&event_id)?,
            event: event_mut(&mut self.slots, event_id)?,
            expiries: &mut self.expiries,
        })
    }
}

impl Domain for BoxOfficeDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let (events, rest) = BoxOfficeSlot::decode(bytes)?;
        if events.is_empty() {
            return Ok(rest);
        }
        for (event_id, event) in &events {
            if !event.references_resolve() {
                return Err(CodecError::Decode(format!(
                    "event {event_id}: its seats do not agree with its layout, holds and sales"
                )));
            }
            self.add_index(*event_id, event, EventIndex::new(event));
        }
        *self.slots.get_mut(slot) = events;
        Ok(rest)
    }

    fn bytes_of(&self, slot: Slot, entity: Uuid) -> u64 {
        let event = self
            .slots
            .get(slot)
            .and_then(|events| events.get(&EventId(entity)));
        let bytes = event.and_then(|event| Some(event.bytes(self.indexes.get(&EventId(entity))?)));
        bytes.unwrap_or(0)
    }

    fn large_entities(&self, slot: Slot) -> Vec<Uuid> {
        ids_in(self.slots.get(slot), |id| id.0)
    }

    fn check_invariants(&self) -> Result<(), String> {
        self.check()
    }
}

impl NewEvent {
    /// The fields that a text search matches.
    pub(super) fn texts(&self) -> [&str; 3] {
        [&self.name, &self.artist, &self.venue]
    }

    /// The event's keys in the search index.
    pub(super) fn marks(&self) -> impl Iterator<Item = SearchTerm> {
        self.texts().into_iter().flat_map(SearchTerm::of_text)
    }
}

impl Event {
    /// Whether the state is consistent enough to index without further checks: the seat count
    /// matches the layout, and seats, holds and sales reference each other.
    pub(super) fn references_resolve(&self) -> bool {
        let laid_out = self.terms.seat_count();
        let occupancy = |seat: u32| self.occupancy(seat);
        let mut held = 0;
        for (number, hold) in self.holds.iter() {
            let is_held = |seat: &u32| occupancy(*seat) == Some(Occupancy::Held(number));
            if !hold.seats.is_sorted_by(|a, b| a < b) || !hold.seats.iter().all(is_held) {
                return false;
            }
            held += hold.seats.len();
        }
        let mut sold = 0;
        for (number, sale) in (0..).zip(self.sales.iter()) {
            let mut seats = sale.tickets.iter().map(|ticket| ticket.seat);
            let is_sold = |seat: u32| occupancy(seat) == Some(Occupancy::Sold(number));
            if !seats.clone().is_sorted_by(|a, b| a < b) || !seats.all(is_sold) {
                return false;
            }
            sold += sale.tickets.len();
        }
        let free = self
            .seats
            .iter()
            .filter(|seat| [Seat::FREE, Seat::OFF_SALE].contains(seat))
            .count();
        self.seats.len() == laid_out && held + sold + free == laid_out
    }
}
