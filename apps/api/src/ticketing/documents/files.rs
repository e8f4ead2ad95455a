//! Collects a ticket's data and renders it as a file.

use std::sync::Arc;

use app_api_core::grid::no_event;
use app_api_core::protocol::view::OwnTicketView;
use app_api_core::ticketing::views::place_name;
use app_api_core::{AppGrid, CoreExt, calls, convert};
use app_rules::accounts::person;
use app_rules::domains::{Answer, DomainQuery};
use app_rules::ticketing::box_office::{self, ESCAPED_HYPHEN, RowKind};
use app_rules::ticketing::order;
use app_rules::{EventId, LEVEL_HALLS, TicketId};
use axum::http::{HeaderMap, header};
use gateway::{ErrorCode, Failure, Shared};
use jiff::tz::TimeZone;
use tickets::{
    Issuer, Language, Place, PrintedEvent, PrintedTicket, RenderError, TicketFormat, TicketSigner,
};
use unicode_normalization::UnicodeNormalization;

/// A longer text is not accepted as a plain name.
const NAME_CHARS_MAX: usize = 60;

/// The person for whom a ticket is rendered.
pub(crate) struct Reader {
    /// The name on the ticket.
    pub(crate) name: Option<String>,
    pub(crate) language: &'static Language,
}

/// The first built-in language among those of some profiles, and then those of the request's `Accept-Language`.
pub(crate) fn language<'a>(
    people: impl IntoIterator<Item = &'a person::Person>,
    headers: &'a HeaderMap,
) -> &'static Language {
    let chosen = people.into_iter().filter_map(|one| one.language.as_deref());
    let accepted = headers.get(header::ACCEPT_LANGUAGE);
    let accepted = accepted.and_then(|value| value.to_str().ok());
    // Browsers list their languages by falling weight.
    let accepted = accepted.unwrap_or_default().split(',');
    Language::of(chosen.chain(accepted.filter_map(|entry| entry.split(';').next())))
}

/// An event's details and rules, for its tickets and emails.
pub(crate) struct KnownEvent {
    pub(crate) view: box_office::EventView,
    pub(crate) rules: order::SaleRules,
}

impl KnownEvent {
    pub(crate) async fn of(grid: &AppGrid, event_id: EventId) -> Result<Self, Failure> {
        let query = DomainQuery::Tickets(order::Query::Rules { event_id });
        match calls::read(grid, event_id.0, query).await? {
            Answer::Tickets(order::Answer::Rules(rules)) => Ok(Self {
                view: event(grid, event_id).await?,
                rules,
            }),
            _ => Err(Failure::unexpected("expected an event's rules")),
        }
    }

    /// The venue's time zone, if it differs from the operator's.
    pub(crate) fn zone(&self) -> Option<TimeZone> {
        TimeZone::get(self.rules.time_zone.as_deref()?).ok()
    }

    pub(crate) fn printed(&self) -> PrintedEvent {
        let moved = self.rules.moved.map(|moved| moved.at.0.as_millis());
        PrintedEvent {
            event_id: self.view.event_id.0,
            name: self.view.name.clone(),
            place: place_name(&self.view),
            starts_ms: self.view.starts_at.as_millis(),
            zone: self.zone(),
            rescheduled_ms: moved.unwrap_or_default(),
            is_cancelled: self.rules.cancelled.is_some(),
        }
    }

    /// A ticket's holder, price and group; `None` if the ticket is no longer valid.
    pub(crate) async fn ticket(
        &self,
        grid: &AppGrid,
        (ticket_id, seat): (TicketId, &str),
    ) -> Result<Option<order::TicketHolder>, Failure> {
        let event_id = self.view.event_id;
        let query = DomainQuery::Tickets(order::Query::Ticket {
            event_id,
            seat: seat.to_owned(),
            ticket_id,
        });
        match calls::read(grid, event_id.0, query).await? {
            Answer::Tickets(order::Answer::Ticket(valid)) => Ok(valid),
            _ => Err(Failure::unexpected("expected a ticket")),
        }
    }

    /// A ticket's content. `valid` is the result of [`Self::ticket`].
    pub(crate) fn printed_ticket(
        &self,
        signer: &TicketSigner,
        (ticket_id, seat): (TicketId, &str),
        valid: Option<&order::TicketHolder>,
        Reader { name, language }: Reader,
    ) -> PrintedTicket {
        let kind = valid.map(|valid| valid.kind).unwrap_or_default();
        let price = convert::money(valid.map_or(0, |valid| valid.price), self.view.currency);
        PrintedTicket {
            ticket_id: ticket_id.0,
            language,
            event: self.printed(),
            seat: seat_name(language, seat, kind),
            seat_label: seat.to_owned(),
            holder: name,
            group: valid.and_then(|valid| valid.group.clone()),
            price: format!("{} {}", price.amount, price.currency),
            code: signer.code(ticket_id.0, self.view.event_id.0, seat),
            is_known_to_google: false,
        }
    }
}

async fn event(grid: &AppGrid, event_id: EventId) -> Result<box_office::EventView, Failure> {
    let query = box_office::Query::Event { event_id };
    match grid.read_event(event_id, query).await? {
        box_office::Answer::Event(Some(event)) => Ok(event),
        box_office::Answer::Event(None) => Err(no_event()),
        _ => Err(Failure::unexpected("expected an event")),
    }
}

/// The name of the seat with this label. Only the section's name can contain a `-`; the other parts store it as [`ESCAPED_HYPHEN`], which
/// fonts lack.
pub(crate) fn seat_name(language: &Language, label: &str, kind: RowKind) -> String {
    let mut parts = label.rsplitn(3, '-');
    let (Some(seat), Some(row), Some(section)) = (parts.next(), parts.next(), parts.next()) else {
        return label.to_owned();
    };
    let place = match kind {
        RowKind::Seats => Place::Seat { section, row, seat },
        RowKind::Standing => Place::Standing { section },
        RowKind::Table => Place::Table {
            section,
            table: row,
            seat,
        },
    };
    language.place(place).replace(ESCAPED_HYPHEN, "-")
}

/// The content of one of a user's tickets.
pub(crate) async fn printed(
    shared: &Shared,
    reader: Reader,
    own: OwnTicketView,
    event: &KnownEvent,
) -> Result<PrintedTicket, Failure> {
    let which = (TicketId(own.ticket.ticket_id), own.ticket.seat.as_str());
    // Below this level there are no groups or tables, and a node may not know the query.
    let valid = match shared.grid.client.feature_level() >= LEVEL_HALLS {
        true => event.ticket(shared.app_grid(), which).await?,
        false => None,
    };
    let price = &own.ticket.price;
    Ok(PrintedTicket {
        price: format!("{} {}", price.amount, price.currency),
        ..event.printed_ticket(&shared.core().signer, which, valid.as_ref(), reader)
    })
}

/// Renders a ticket in one format.
pub(crate) async fn print(
    issuer: &Arc<Issuer>,
    ticket: PrintedTicket,
    format: &'static dyn TicketFormat,
) -> Result<Vec<u8>, Failure> {
    let issuer = Arc::clone(issuer);
    render_blocking(move || format.write(&ticket, &issuer)).await
}

/// Renders several tickets as one PDF.
pub(crate) async fn print_pages(
    issuer: &Arc<Issuer>,
    all: Vec<PrintedTicket>,
) -> Result<Vec<u8>, Failure> {
    let issuer = Arc::clone(issuer);
    render_blocking(move || tickets::pages(&all, &issuer)).await
}

/// Renders on a blocking thread, because a PDF takes some milliseconds.
async fn render_blocking(
    write: impl FnOnce() -> Result<Vec<u8>, RenderError> + Send + 'static,
) -> Result<Vec<u8>, Failure> {
    let rendered = tokio::task::spawn_blocking(write).await;
    let rendered = rendered.map_err(|error| error.to_string());
    let rendered = rendered.and_then(|rendered| rendered.map_err(|error| error.to_string()));
    rendered.map_err(|error| {
        tracing::error!(%error, "a ticket could not be rendered");
        Failure::new(ErrorCode::Internal, "the ticket could not be rendered")
    })
}

/// The name on an attached ticket. An unconfirmed address only gets a plain name, so that tickets cannot carry spam.
pub(crate) fn name_for_mail(
    person: &person::Person,
    (event_id, seat): (EventId, &str),
) -> Option<String> {
    let name = person.name_at(event_id, seat);
    name.filter(|name| person.mail.is_some() || is_plain_name(name))
        .cloned()
}

/// Whether a text is free of URLs, numbers and sentences.
fn is_plain_name(text: &str) -> bool {
    // Normalisation reveals look-alike characters in URLs.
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
    fn seats_tables_and_standing_places_are_named_in_the_readers_language() {
        use RowKind::{Seats, Standing, Table};
        for (tag, label, kind, name) in [
            ("en", "Pit-GA-17", Standing, "Pit, standing"),
            ("en", "Gala-4-2", Table, "Gala, table 4, seat 2"),
            ("en", "Gala-Table 4-2", Table, "Gala, Table 4, seat 2"),
            ("en", "A-B-C\u{2010}1-2", Seats, "A-B, row C-1, seat 2"),
            ("de", "Parkett-3-12", Seats, "Parkett, Reihe 3, Platz 12"),
            ("de", "Innenraum-GA-9", Standing, "Innenraum, Stehplatz"),
            ("ru", "Зал-4-2", Table, "Зал, стол 4, место 2"),
        ] {
            assert_eq!(seat_name(Language::of([tag]), label, kind), name);
        }
    }

    #[test]
    fn the_profiles_language_comes_before_the_browsers() {
        let accepted = header::HeaderValue::from_static("it-IT,fr;q=0.9,en;q=0.8");
        let headers = HeaderMap::from_iter([(header::ACCEPT_LANGUAGE, accepted)]);
        let person = |tag: Option<&str>| -> person::Person {
            let fields = serde_json::json!({"language": tag});
            serde_json::from_value(fields).expect("a profile")
        };
        let chosen = |tag| language([&person(tag)], &headers);
        assert_eq!(chosen(Some("ru")), Language::of(["ru"]));
        assert_eq!(chosen(None), Language::of(["fr"]));
    }

    #[test]
    fn advertisements_are_not_accepted_as_names() {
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
