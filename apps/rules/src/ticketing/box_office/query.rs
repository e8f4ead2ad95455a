//! Serves queries from the current state.

use grid_core::Part;
use uuid::Uuid;

use super::index::EventIndex;
use super::layout::SectionLayout;
use super::messages::{
    Answer, EventView, HoldRow, HoldState, HoldView, NewEvent, OwnTicketView, Query, SaleView,
    SeatIndex, SeatStates, SectionCount, SoldSeat, TicketRow, TicketView,
};
use super::seat::Occupancy;
use super::space::BoxOfficeDomain;
use super::state::{Event, Hold, Sale};
use crate::common::part::read_part;
use crate::common::signatures::SearchTerm;
use crate::ids::{EventId, UserId};

/// The rows found by earlier parts of a query, and the key after which to continue.
fn earlier_rows<T>(
    before: Option<Part<Answer>>,
    rows: impl FnOnce(Answer) -> Option<Vec<T>>,
) -> (Vec<T>, Option<u128>) {
    match before {
        Some(part) => (rows(part.answer).unwrap_or_default(), part.looked_upto),
        None => (Vec::new(), None),
    }
}

fn event_after(looked_upto: Option<u128>) -> Option<EventId> {
    looked_upto.map(|key| EventId(Uuid::from_u128(key)))
}

fn seat_after(looked_upto: Option<u128>) -> Option<SeatIndex> {
    looked_upto.and_then(|key| SeatIndex::try_from(key).ok())
}

impl BoxOfficeDomain {
    /// Runs a query, or one part of it: see [`grid_core::Space::query_part`].
    #[must_use]
    pub fn query(&self, query: &Query, before: Option<Part<Answer>>) -> Part<Answer> {
        Part::whole(match query {
            Query::Event { event_id } => Answer::Event(
                self.event(*event_id)
                    .map(|(event, index)| event_view(event, index)),
            ),
            Query::Events { text, after, limit } => {
                return self.events((text.as_deref(), true), *after, *limit, before);
            }
            Query::PublishedEvents { text, after, limit } => {
                return self.events((text.as_deref(), false), *after, *limit, before);
            }
            Query::Layout { event_id } => {
                let event = self.event(*event_id);
                Answer::Layout(event.map(|(event, _)| (*event.terms).clone()))
            }
            Query::Hall { event_id, known } => {
                Answer::Hall(self.event(*event_id).map(|(event, _)| {
                    let version = event.settings().hall_version;
                    (
                        version,
                        (*known != Some(version)).then(|| (*event.terms).clone()),
                    )
                }))
            }
            Query::Overview { event_id } => Answer::Overview(
                self.event(*event_id)
                    .map(|(event, index)| section_counts(event, index)),
            ),
            Query::Seats { event_id, section } => Answer::Seats(
                self.event(*event_id)
                    .and_then(|(event, index)| seat_states(event, index, section.as_deref())),
            ),
            Query::HoldsOf { buyer, limit } => return self.holds_of(*buyer, *limit, before),
            Query::TicketsOf { buyer, limit } => return self.tickets_of(*buyer, *limit, before),
            Query::Tickets {
                event_id,
                after,
                limit,
            } => match self.event(*event_id) {
                Some(place) => return ticket_rows(place, *after, *limit, before),
                None => Answer::Tickets(None),
            },
            Query::Holds {
                event_id,
                after,
                limit,
            } => match self.event(*event_id) {
                Some(place) => return hold_rows(place, *after, *limit, before),
                None => Answer::Holds(None),
            },
            Query::Sale { event_id, hold_id } => {
                let event = self.event(*event_id);
                Answer::Sale(event.and_then(|(event, index)| {
                    let sale = event.sale_of(index, *hold_id)?;
                    Some(sale_view(event, index, sale))
                }))
            }
        })
    }

    fn events(
        &self,
        (text, with_drafts): (Option<&str>, bool),
        after: Option<EventId>,
        limit: usize,
        before: Option<Part<Answer>>,
    ) -> Part<Answer> {
        let (mut rows, looked_upto) = earlier_rows(before, |answer| match answer {
            Answer::Events(rows) => Some(rows),
            _ => None,
        });
        let marks = text.map(SearchTerm::of_part).unwrap_or_default();
        let text = text.map(crate::fold);
        let fits = |terms: &NewEvent| {
            text.as_ref().is_none_or(|text| {
                let mut texts = terms.texts().into_iter();
                texts.any(|field| crate::fold(field).contains(text))
            })
        };
        let ids = self
            .listed
            .search(&marks, event_after(looked_upto).or(after));
        let last = read_part(ids, limit, &mut rows, |event_id, rows| {
            let event = self.event(event_id);
            let event = event.filter(|(event, _)| {
                let settings = event.settings();
                !settings.is_draft || (with_drafts && !settings.is_deleted)
            });
            let event = event.filter(|(event, _)| fits(&event.terms));
            rows.extend(event.map(|(event, index)| event_view(event, index)));
        });
        Part {
            answer: Answer::Events(rows),
            looked_upto: last.map(|event_id| event_id.0.as_u128()),
        }
    }

    fn holds_of(&self, buyer: UserId, limit: usize, before: Option<Part<Answer>>) -> Part<Answer> {
        let (mut rows, looked_upto) = earlier_rows(before, |answer| match answer {
            Answer::HoldsOf(rows) => Some(rows),
            _ => None,
        });
        let ids = self.listed.search(&[], event_after(looked_upto));
        let last = read_part(ids, limit, &mut rows, |event_id, rows| {
            let Some((event, index)) = self.event(event_id) else {
                return;
            };
            let numbers = index.buyers.holds_of(buyer).iter();
            let mut holds: Vec<_> = numbers.filter_map(|hold| event.holds.get(*hold)).collect();
            holds.sort_unstable_by_key(|hold| hold.hold_id);
            holds.truncate(limit - rows.len());
            let holds = holds.into_iter();
            rows.extend(holds.map(|hold| hold_view(event_id, event, index, hold)));
        });
        Part {
            answer: Answer::HoldsOf(rows),
            looked_upto: last.map(|event_id| event_id.0.as_u128()),
        }
    }

    fn tickets_of(
        &self,
        buyer: UserId,
        limit: usize,
        before: Option<Part<Answer>>,
    ) -> Part<Answer> {
        let (mut rows, looked_upto) = earlier_rows(before, |answer| match answer {
            Answer::TicketsOf(rows) => Some(rows),
            _ => None,
        });
        let ids = self.listed.search(&[], event_after(looked_upto));
        let last = read_part(ids, limit, &mut rows, |event_id, rows| {
            let Some((event, index)) = self.event(event_id) else {
                return;
            };
            let numbers = index.buyers.sales_of(buyer).iter();
            let sales = numbers.filter_map(|number| event.sales.get(*number as usize));
            let tickets = sales.flat_map(|sale| {
                sale.tickets.iter().map(|ticket| OwnTicketView {
                    event_id,
                    currency: event.terms.currency,
                    payment_reference: sale.payment_reference.to_string(),
                    ticket: TicketView {
                        ticket_id: ticket.ticket_id,
                        seat: index.layout.label(&event.terms, ticket.seat),
                        price: event.price(&index.layout, ticket.seat),
                    },
                })
            });
            rows.extend(tickets.take(limit - rows.len()));
        });
        Part {
            answer: Answer::TicketsOf(rows),
            looked_upto: last.map(|event_id| event_id.0.as_u128()),
        }
    }
}

fn event_view(event: &Event, index: &EventIndex) -> EventView {
    let terms = &event.terms;
    EventView {
        event_id: terms.event_id,
        host: event.head.host,
        name: terms.name.clone(),
        artist: terms.artist.clone(),
        venue: terms.venue.clone(),
        starts_at: terms.starts_at,
        on_sale_at: terms.on_sale_at,
        currency: terms.currency,
        max_seats_per_buyer: terms.max_seats_per_buyer,
        hold_ms: terms.hold_ms,
        seats: index.layout.seats(),
        sections: section_counts(event, index),
    }
}

fn section_counts(event: &Event, index: &EventIndex) -> Vec<SectionCount> {
    let count = |(number, section): (u32, &SectionLayout)| {
        let terms = event.terms.sections.get(*section.parts.first()? as usize)?;
        let counters = index.section(number);
        Some(SectionCount {
            name: terms.name.clone(),
            price: terms.price,
            total: counters.free + counters.held + counters.off_sale + counters.sold,
            available: counters.free,
            held: counters.held + counters.off_sale,
            sold: counters.sold,
        })
    };
    (0..)
        .zip(&index.layout.sections)
        .filter_map(count)
        .collect()
}

fn seat_states(event: &Event, index: &EventIndex, section: Option<&str>) -> Option<SeatStates> {
    let layout = &index.layout;
    let parts: Vec<_> = match section {
        Some(name) => {
            let parts = layout
                .sections
                .get(layout.section(name)? as usize)?
                .parts
                .iter();
            parts
                .filter_map(|part| layout.parts.get(*part as usize))
                .collect()
        }
        None => layout.parts.iter().collect(),
    };
    let states = parts.iter().flat_map(|part| {
        event
            .seats
            .iter_from(part.seats.start as usize)
            .take(part.seats.len())
    });
    let seats = parts.iter().flat_map(|part| part.seats.clone());
    Some(SeatStates {
        first: parts.first()?.seats.start,
        states: states
            .map(|seat| match seat.occupancy() {
                Occupancy::Free => b'a',
                Occupancy::Held(_) | Occupancy::OffSale => b'h',
                Occupancy::Sold(_) => b's',
            })
            .collect(),
        labels: seats.map(|seat| layout.label(&event.terms, seat)).collect(),
    })
}

pub(super) fn hold_view(
    event_id: EventId,
    event: &Event,
    index: &EventIndex,
    hold: &Hold,
) -> HoldView {
    let seats = hold.seats.iter();
    HoldView {
        event_id,
        hold_id: hold.hold_id,
        seats: seats
            .clone()
            .map(|seat| index.layout.label(&event.terms, *seat))
            .collect(),
        total: seats.map(|seat| event.price(&index.layout, *seat)).sum(),
        currency: event.terms.currency,
        expires_at: hold.expires_at,
    }
}

/// A confirmed hold with its tickets, in the order of its seats.
pub(super) fn sale_view(event: &Event, index: &EventIndex, sale: &Sale) -> SaleView {
    let tickets = sale.tickets.iter().map(|ticket| TicketView {
        ticket_id: ticket.ticket_id,
        seat: index.layout.label(&event.terms, ticket.seat),
        price: event.price(&index.layout, ticket.seat),
    });
    SaleView {
        buyer: sale.buyer,
        currency: event.terms.currency,
        payment_reference: sale.payment_reference.to_string(),
        tickets: tickets.collect(),
    }
}

/// Collects the rows for the seats after a cursor, adding to the rows found so far.
fn seat_rows<T>(
    event: &Event,
    ((mut rows, looked_upto), after): ((Vec<T>, Option<u128>), Option<SeatIndex>),
    limit: usize,
    row: impl Fn(SeatIndex, Occupancy) -> Option<T>,
) -> Part<Vec<T>> {
    let after = seat_after(looked_upto).or(after);
    let first = after.map_or(0, |after| after.saturating_add(1));
    let seats = (first..).zip(event.seats.iter_from(first as usize));
    let seats = seats.map(|(index, seat)| ((index, seat.occupancy()), !seat.is_free()));
    let last = read_part(seats, limit, &mut rows, |(seat, occupancy), rows| {
        rows.extend(row(seat, occupancy));
    });
    Part {
        answer: rows,
        looked_upto: last.map(|(seat, _)| u128::from(seat)),
    }
}

fn ticket_rows(
    (event, index): (&Event, &EventIndex),
    after: Option<SeatIndex>,
    limit: usize,
    before: Option<Part<Answer>>,
) -> Part<Answer> {
    let before = earlier_rows(before, |answer| match answer {
        Answer::Tickets(rows) => rows,
        _ => None,
    });
    let row = |seat_index, occupancy| {
        let Occupancy::Sold(number) = occupancy else {
            return None;
        };
        let sale = event.sales.get(number as usize)?;
        let mut tickets = sale.tickets.iter();
        let ticket = tickets.find(|ticket| ticket.seat == seat_index)?;
        Some(TicketRow {
            seat_index,
            seat: index.layout.label(&event.terms, seat_index),
            ticket_id: ticket.ticket_id,
            hold_id: sale.hold_id,
            buyer: sale.buyer,
            price: event.price(&index.layout, seat_index),
        })
    };
    let rows = seat_rows(event, (before, after), limit, row);
    rows.map(|rows| Answer::Tickets(Some(rows)))
}

/// A hold is listed at its first seat, so that pagination stays stable while other holds change.
fn hold_rows(
    (event, index): (&Event, &EventIndex),
    after: Option<SeatIndex>,
    limit: usize,
    before: Option<Part<Answer>>,
) -> Part<Answer> {
    let before = earlier_rows(before, |answer| match answer {
        Answer::Holds(rows) => rows,
        _ => None,
    });
    let row = |seat_index, occupancy| match occupancy {
        Occupancy::Free | Occupancy::OffSale => None,
        Occupancy::Held(number) => {
            let hold = event.holds.get(number)?;
            (hold.seats.first() == Some(&seat_index)).then(|| HoldRow {
                hold_id: hold.hold_id,
                buyer: hold.buyer,
                seats: hold.seats.clone(),
                state: HoldState::Open {
                    expires_at: hold.expires_at,
                },
            })
        }
        Occupancy::Sold(number) => {
            let sale = event.sales.get(number as usize)?;
            let tickets = sale.tickets.iter();
            (sale.tickets.first()?.seat == seat_index).then(|| HoldRow {
                hold_id: sale.hold_id,
                buyer: sale.buyer,
                seats: tickets.clone().map(|ticket| ticket.seat).collect(),
                state: HoldState::Confirmed {
                    payment_reference: sale.payment_reference.clone(),
                    tickets: tickets
                        .map(|ticket| SoldSeat {
                            ticket_id: ticket.ticket_id,
                            seat: ticket.seat,
                            price: event.price(&index.layout, ticket.seat),
                        })
                        .collect(),
                },
            })
        }
    };
    let rows = seat_rows(event, (before, after), limit, row);
    rows.map(|rows| Answer::Holds(Some(rows)))
}
