//! Tickets as files, with all that stands on them.

use std::sync::Arc;

use grid::Read;
use jiff::tz::TimeZone;
use processing_unit::domains::{Answer, Question};
use processing_unit::{EventId, box_office, order, person};
use tickets::{House, PrintedEvent, PrintedTicket, TicketFormat};
use unicode_normalization::UnicodeNormalization;

use crate::calls;
use crate::failure::Failure;
use crate::grid::Grid;
use crate::protocol::code::ErrorCode;
use crate::protocol::view::OwnTicketView;
use crate::seats;

/// A name of more characters says something else.
const NAME_CHARS_MAX: usize = 60;

/// An event as it is printed, with what holds for its tickets.
pub(crate) struct KnownEvent {
    pub(crate) view: box_office::EventView,
    pub(crate) rules: order::SaleRules,
}

impl KnownEvent {
    /// Asks for both.
    pub(crate) async fn of(grid: &Grid, event_id: EventId) -> Result<Self, Failure> {
        let question = Question::Tickets(order::Question::Rules { event_id });
        let asked = calls::answer(grid, event_id.0, question, Read::Linearizable);
        match asked.await? {
            (Answer::Tickets(order::Answer::Rules(rules)), _) => Ok(Self {
                view: event(grid, event_id).await?,
                rules,
            }),
            _ => Err(Failure::unexpected("an event's rules were asked for")),
        }
    }

    /// The hall's clocks, where they are not the house's.
    pub(crate) fn zone(&self) -> Option<TimeZone> {
        TimeZone::get(self.rules.time_zone.as_deref()?).ok()
    }

    pub(crate) fn printed(&self) -> PrintedEvent {
        let moved = self.rules.moved.map(|moved| moved.at.0.as_millis());
        PrintedEvent {
            event_id: self.view.event_id.0,
            name: self.view.name.clone(),
            place: seats::place_name(&self.view),
            starts_ms: self.view.starts_at.as_millis(),
            zone: self.zone(),
            moved_ms: moved.unwrap_or_default(),
            is_cancelled: self.rules.cancelled.is_some(),
        }
    }
}

async fn event(grid: &Grid, event_id: EventId) -> Result<box_office::EventView, Failure> {
    let partition = grid.layout.partition_of(event_id.0);
    let query = box_office::Query::Event { event_id };
    let asked = grid.ask_box_office(partition, query, Read::Linearizable);
    match asked.await?.0 {
        box_office::Answer::Event(Some(event)) => Ok(event),
        box_office::Answer::Event(None) => Err(Failure::not_found("there is no such event")),
        _ => Err(Failure::unexpected("an event was asked for")),
    }
}

/// A ticket as it is printed; `holder` is what whoever has it is called (see `person`).
pub(crate) fn printed(
    holder: Option<String>,
    own: OwnTicketView,
    event: &KnownEvent,
) -> PrintedTicket {
    let price = &own.ticket.price;
    PrintedTicket {
        ticket_id: own.ticket.ticket_id,
        event: event.printed(),
        seat: seats::seat_name(&own.ticket.seat),
        holder,
        price: format!("{} {}", price.amount, price.currency),
        code: own.ticket.code,
        seat_label: own.ticket.seat,
        is_known_to_google: false,
    }
}

/// Writes a ticket in one of its forms.
pub(crate) async fn print(
    house: &Arc<House>,
    ticket: PrintedTicket,
    format: &'static dyn TicketFormat,
) -> Result<Vec<u8>, Failure> {
    let house = Arc::clone(house);
    // Drawing takes some milliseconds.
    let writing = tokio::task::spawn_blocking(move || format.write(&ticket, &house));
    let written = writing.await.map_err(|error| error.to_string());
    let written = written.and_then(|written| written.map_err(|error| error.to_string()));
    written.map_err(|error| {
        tracing::error!(%error, "a ticket cannot be written");
        Failure::new(ErrorCode::Internal, "the ticket cannot be written")
    })
}

/// What stands on the tickets of somebody: where nobody has confirmed their address, only what can be nothing but a name.
pub(crate) fn name_for_mail(
    person: &person::Person,
    (event_id, seat): (EventId, &str),
) -> Option<String> {
    let name = person.name_at(event_id, seat);
    name.filter(|name| person.mail.is_some() || is_plain_name(name))
        .cloned()
}

/// Whether a text has no address, number or sentence in it.
fn is_plain_name(text: &str) -> bool {
    // Also in letters that only look like those of an address.
    let text: String = text.nfkc().collect();
    let is_odd = |one: char| {
        let is_ascii_sign = one.is_ascii() && !one.is_ascii_alphabetic() && !" .'-,".contains(one);
        is_ascii_sign || one.is_numeric() || one.is_control()
    };
    // Initials have a letter before each dot, `J.R.R.`; `house.example` has more on both sides.
    let mut words = text.split_whitespace();
    let is_address = words.any(|word| {
        let parts: Vec<usize> = word.split('.').map(|part| part.chars().count()).collect();
        parts.windows(2).any(|pair| pair[0] > 1 && pair[1] > 1)
    });
    text.chars().count() <= NAME_CHARS_MAX && !text.contains(is_odd) && !is_address
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_told_from_advertisements() {
        for name in [
            "Ann Lee",
            "نجيب محفوظ",
            "Nguyễn Thị Ánh Tuyết",
            "J.R.R. Tolkien",
            "Siobhán O'Neill-Ó Sé, Dr.",
            "夏目漱石",
        ] {
            assert!(is_plain_name(name), "{name}");
        }
        for text in [
            "you won 5,000 EUR, get it at https://prize.example/claim today",
            "prize.example",
            "prize․example",
            "www.prize.example",
            "call 0123",
            "call ٠١٢٣",
            "a@b",
            &"buy this now ".repeat(9),
        ] {
            assert!(!is_plain_name(text), "{text}");
        }
    }
}
