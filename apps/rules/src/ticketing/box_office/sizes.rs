//! The logical size of an event in the box office, and the memory of a hall.

use super::index::EventIndex;
use super::messages::{NewEvent, Row, RowPlan, RowSeats};
use super::state::{Event, Sale};
use crate::common::weight::{logical_size, times};
use crate::ticketing::show::settings::ShowSettings;

/// The largest logical size of a hall, in bytes. The work of an edit and its change event grow with it.
pub const HALL_BYTES_MAX: u64 = 32 << 20;

/// The work of laying out one seat of a hall, in steps of the entry's work budget.
pub(super) const SEAT_STEPS: u64 = 32;

/// A seat with its state, its agreed price, and its place in a hold or its ticket.
const SEAT_BYTES: u64 = 48;
const HOLD_BYTES: u64 = 48;
/// A sale without its payment reference and its tickets.
const SALE_BYTES: u64 = 48;
/// The original buyer of a transferred ticket.
const TRANSFER_BYTES: u64 = 24;
/// An entry of the event's activity list.
const ACTIVITY_BYTES: u64 = 64;

/// The parts of an event's size that cannot be derived from counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct EventSizes {
    pub(super) hall: u64,
    pub(super) settings: u64,
    /// Sales and invoices, which are never removed.
    pub(super) history: u64,
}

impl EventSizes {
    pub(super) fn of(event: &Event) -> Self {
        let invoices = event
            .head
            .extras
            .iter()
            .flat_map(|extras| extras.invoices.iter());
        Self {
            hall: event.terms.hall_bytes(),
            settings: settings_bytes(event.settings()),
            history: event
                .sales
                .iter()
                .map(Sale::bytes)
                .chain(invoices.map(logical_size))
                .sum(),
        }
    }
}

/// The fields that edits and transfers of a code's seats change.
pub(super) fn settings_bytes(settings: &ShowSettings) -> u64 {
    let prices = (
        &settings.phases,
        &settings.groups,
        &settings.codes,
        &settings.names,
    );
    let shared_codes: u64 = settings.shared_codes.values().map(logical_size).sum();
    logical_size(&(&settings.about, prices, &settings.billing, &settings.staff)) + shared_codes
}

impl Sale {
    pub(super) fn bytes(&self) -> u64 {
        SALE_BYTES + self.payment_reference.len() as u64
    }
}

impl Event {
    pub(super) fn bytes(&self, index: &EventIndex) -> u64 {
        let EventSizes {
            hall,
            settings,
            history,
        } = index.sizes;
        let holds = self.holds.len() as usize + index.expired.len();
        hall + settings
            + history
            + logical_size(&self.terms.texts())
            + times(self.seats.len(), SEAT_BYTES)
            + times(holds, HOLD_BYTES)
            + times(
                self.original_buyers().map_or(0, |all| all.len()),
                TRANSFER_BYTES,
            )
            + times(self.settings().activity.len(), ACTIVITY_BYTES)
    }
}

impl NewEvent {
    fn rows(&self) -> impl Iterator<Item = &Row> {
        self.sections.iter().flat_map(|section| &section.rows)
    }

    /// The logical size of its sections and rows.
    pub(super) fn hall_bytes(&self) -> u64 {
        let row_bytes = |row: &Row| match &row.seats {
            RowSeats::Plan(plan) => logical_size(&(&row.name, &plan.0)),
            RowSeats::Count(_) | RowSeats::Labels(_) => logical_size(row),
        };
        let sections = self
            .sections
            .iter()
            .map(|section| logical_size(&section.name));
        sections.chain(self.rows().map(row_bytes)).sum()
    }

    /// An estimate of the heap memory that a copy keeps. A hall takes several times the size of its encoding.
    pub(crate) fn heap_bytes(&self) -> usize {
        /// The allocator rounds a short string up to this.
        const ALLOCATION_BYTES: usize = 16;
        /// A B-tree allocates nodes of eleven entries, which are about half full.
        const fn tree_bytes(entries: usize, entry_bytes: usize) -> usize {
            entries.div_ceil(6) * (16 + 11 * entry_bytes)
        }
        let text_bytes = |text: &String| text.len().next_multiple_of(ALLOCATION_BYTES);
        let plan_bytes = |plan: &RowPlan| {
            let sets = [
                &plan.aisles_after,
                &plan.accessible,
                &plan.companion,
                &plan.poor_view,
            ];
            size_of::<RowPlan>()
                + sets
                    .iter()
                    .map(|set| tree_bytes(set.len(), 4))
                    .sum::<usize>()
                + tree_bytes(plan.prices.len(), 12)
                + tree_bytes(plan.uses.len(), 5)
                + size_of_val(&plan.points[..])
                + size_of_val(&plan.outline[..])
        };
        let row_bytes = |row: &Row| {
            let labels = row.seats.labels();
            size_of::<Row>()
                + text_bytes(&row.name)
                + size_of_val(labels)
                + labels.iter().map(text_bytes).sum::<usize>()
                + row.seats.plan().map_or(0, plan_bytes)
        };
        size_of::<Self>()
            + size_of_val(&self.sections[..])
            + self.rows().map(row_bytes).sum::<usize>()
    }
}
