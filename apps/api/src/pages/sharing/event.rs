//! The cards of events and artists. An event also gets a schema.org `Event` with the fields that Google's event search reads.

use app_api_core::CoreExt;
use app_rules::domains::{self, DomainQuery};
use app_rules::ticketing::order::{self, SaleRules};
use app_rules::ticketing::show::{Answer, ArtistQuery, QueryKind, Show, ShowQuery, ShowsQuery};
use app_rules::{EventId, Moment};
use gateway::Shared;
use jiff::tz::TimeZone;
use serde_json::{Value, json};
use uuid::Uuid;

use super::card::{Card, picture_address, summary};
use super::queries::{public_query, query_shows};
use super::subject::Subject;

/// How many of a partition's events with the same start time are searched for an event's seat counts.
const ALONGSIDE_MAX: u32 = 8;
/// The maximum number of pictures in the structured data.
const PICTURES_MAX: usize = 3;

/// An event's state at the time `now`.
struct EventState {
    show: Show,
    rules: SaleRules,
    /// The venue's time zone.
    zone: TimeZone,
    is_sold_out: bool,
    now: Moment,
}

pub(super) async fn of_event(shared: &Shared, origin: &str, id: Uuid) -> Option<Card> {
    let (grid, event_id) = (shared.app_grid(), EventId(id));
    let partition = grid.layout.partition_of(id);
    let show = query_shows(grid, partition, QueryKind::Show(ShowQuery { event_id }));
    let Answer::Show(show) = show.await? else {
        return None;
    };
    let alongside = QueryKind::Shows(ShowsQuery {
        from: Some(show.starts_at),
        limit: Some(ALONGSIDE_MAX),
        ..ShowsQuery::default()
    });
    let rules = DomainQuery::Tickets(order::Query::Rules { event_id });
    let (lines, rules) = tokio::join!(
        query_shows(grid, partition, alongside),
        public_query(grid, partition, rules)
    );
    let (Answer::Shows(lines), domains::Answer::Tickets(order::Answer::Rules(rules))) =
        (lines?, rules?)
    else {
        return None;
    };
    let own = rules.time_zone.as_deref();
    let own = own.and_then(|name| TimeZone::get(name).ok());
    let line = lines.iter().find(|line| line.event_id == event_id);
    let state = EventState {
        show: *show,
        rules,
        zone: own.unwrap_or_else(|| shared.core().issuer.time_zone()),
        is_sold_out: line.is_some_and(|line| line.available == 0),
        now: gateway::convert::now().into(),
    };
    Some(state.card(origin))
}

pub(super) async fn of_artist(shared: &Shared, artist_id: Uuid) -> Option<Card> {
    let partition = shared.grid.layout.partition_of(artist_id);
    let wanted = QueryKind::Artist(ArtistQuery { artist_id });
    let Answer::Artist(artist) = query_shows(shared.app_grid(), partition, wanted).await? else {
        return None;
    };
    let about = artist.about;
    Some(Card {
        description: summary(&[about.genre.as_deref(), about.biography.as_deref()]),
        title: about.name,
        picture: about.picture,
        data: None,
    })
}

/// Removes null and empty fields from an object.
fn without_empty_fields(mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|_, value| !value.is_null() && value != "" && *value != json!([]));
    }
    object
}

impl EventState {
    fn format_time(&self, at: Moment, format: &str) -> Option<String> {
        let at = jiff::Timestamp::from_millisecond(i64::try_from(at.0.as_millis()).ok()?).ok()?;
        Some(
            at.to_zoned_datetime(self.zone.clone())
                .strftime(format)
                .to_string(),
        )
    }

    /// Formats a time in the venue's time zone, with its UTC offset.
    fn time(&self, at: Moment) -> Option<String> {
        self.format_time(at, "%Y-%m-%dT%H:%M:%S%:z")
    }

    fn card(&self, origin: &str) -> Card {
        let Self { show, rules, .. } = self;
        // A numeric date, because a card is not localised.
        let time = self.format_time(show.starts_at, "%Y-%m-%d %H:%M");
        let reason = rules.cancelled.as_ref().and_then(|it| it.reason.as_deref());
        let description = reason.or(show.about.description.as_deref());
        let (artist, venue) = (Some(show.artist.as_str()), Some(show.venue.as_str()));
        Card {
            title: show.name.clone(),
            description: summary(&[artist, time.as_deref(), venue, description]),
            picture: show.about.pictures.first().cloned(),
            data: Some(self.data(origin)),
        }
    }

    fn data(&self, origin: &str) -> Value {
        let (show, about) = (&self.show, &self.show.about);
        let url = format!("{origin}{}", Subject::Event(show.event_id.0).address());
        let before = self.rules.moved.map(|moved| moved.from);
        let before =
            before.filter(|from| *from != show.starts_at && self.rules.cancelled.is_none());
        let status = match (&self.rules.cancelled, before) {
            (Some(_), _) => "EventCancelled",
            (None, Some(_)) => "EventRescheduled",
            (None, None) => "EventScheduled",
        };
        let lines = about.address.as_deref().unwrap_or(&show.venue).lines();
        let address = lines.map(str::trim).collect::<Vec<_>>().join(", ");
        let pictures = about.pictures.iter().take(PICTURES_MAX);
        let pictures: Vec<_> = pictures.map(|id| picture_address(origin, id)).collect();
        let page_of = |id| format!("{origin}{}", Subject::Artist(id).address());
        let performer = json!({"@type": "PerformingGroup", "name": show.artist, "url": about.artist_id.map(page_of)});
        let organizer = show.billing.issuer.as_ref();
        without_empty_fields(json!({
            "@context": "https://schema.org",
            "@type": "Event",
            "name": show.name,
            "url": url,
            "description": summary(&[about.description.as_deref()]),
            "image": pictures,
            "startDate": self.time(show.starts_at),
            "endDate": about.ends_at.and_then(|at| self.time(at)),
            "doorTime": about.doors_at.and_then(|at| self.time(at)),
            "previousStartDate": before.and_then(|at| self.time(at)),
            "eventStatus": format!("https://schema.org/{status}"),
            "typicalAgeRange": about.least_age.map(|years| format!("{years}-")),
            "location": {
                "@type": "Place",
                "name": show.venue,
                "address": {"@type": "PostalAddress", "name": address},
            },
            "performer": (!show.artist.is_empty()).then(|| without_empty_fields(performer)),
            "organizer": organizer.map(|party| json!({"@type": "Organization", "name": party.name})),
            "offers": self.offer(&url),
        }))
    }

    /// The offer with the lowest current all-in price. `None` if no tickets are on sale or expected to go on sale.
    fn offer(&self, url: &str) -> Option<Value> {
        let (show, now) = (&self.show, self.now.0);
        let is_over = show.off_sale_at.is_some_and(|end| end.0 <= now);
        if is_over || self.rules.cancelled.is_some() || show.on_sale_at.0 >= show.starts_at.0 {
            return None;
        }
        let from = now.max(show.on_sale_at.0);
        let phase = show.phases.iter().find(|phase| from < phase.until.0);
        let price = phase.map_or(&show.prices, |phase| &phase.prices).first()?;
        let availability = match (self.is_sold_out, now < from) {
            (true, _) => "SoldOut",
            (false, true) => "PreOrder",
            (false, false) => "InStock",
        };
        Some(without_empty_fields(json!({
            "@type": "Offer",
            "url": url,
            "price": price.currency.format_amount(price.minor),
            "priceCurrency": price.currency.code(),
            "availability": format!("https://schema.org/{availability}"),
            "validFrom": self.time(show.on_sale_at),
            "validThrough": show.off_sale_at.and_then(|at| self.time(at)),
        })))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read<Read: serde::de::DeserializeOwned>(value: Value) -> Read {
        serde_json::from_value(value).expect("a valid view")
    }

    #[test]
    fn an_event_card_has_the_venues_local_time_and_the_current_price_and_status() {
        let euros = |amount| json!([{"amount": amount, "currency": "EUR"}]);
        let mut state = EventState {
            show: read(json!({
                "event_id": Uuid::nil(), "version": 1, "hall_version": 1, "name": "Night", "artist": "", "venue": "Arena",
                "starts_at": "2030-07-01T18:00:00Z", "on_sale_at": "2030-01-01T09:00:00Z",
                "max_seats_per_buyer": 4, "hold_seconds": 300, "about": {"address": "Kai 1\nHamburg"},
                "prices": euros("30.00"), "groups": [], "takes_codes": false, "billing": {},
                "phases": [{"name": "Early", "until": "2030-02-01T00:00:00Z", "prices": euros("25.00")}],
            })),
            rules: read(json!({})),
            zone: TimeZone::get("Europe/Berlin").expect("a zone"),
            is_sold_out: false,
            now: read(json!("2029-12-01T00:00:00Z")),
        };
        let data = state.data("https://a.example");
        assert_eq!(data["startDate"], "2030-07-01T20:00:00+02:00");
        assert_eq!(data["location"]["address"]["name"], "Kai 1, Hamburg");
        assert_eq!(data["offers"]["validFrom"], "2030-01-01T10:00:00+01:00");
        assert_eq!(data["offers"]["price"], "25.00");
        assert_eq!(
            data["offers"]["availability"],
            "https://schema.org/PreOrder"
        );
        assert!(data.get("performer").is_none() && data.get("image").is_none());

        (state.now, state.is_sold_out) = (read(json!("2030-03-01T00:00:00Z")), true);
        let at = "2030-06-01T18:00:00Z";
        state.rules = read(json!({"moved": {"at": at, "from": at, "return_until": at}}));
        let data = state.data("https://a.example");
        assert_eq!(data["eventStatus"], "https://schema.org/EventRescheduled");
        assert_eq!(data["previousStartDate"], "2030-06-01T20:00:00+02:00");
        assert_eq!(data["offers"]["price"], "30.00");
        assert_eq!(data["offers"]["availability"], "https://schema.org/SoldOut");

        state.rules.cancelled = Some(read(json!({"at": at})));
        let data = state.data("https://a.example");
        assert_eq!(data["eventStatus"], "https://schema.org/EventCancelled");
        assert!(data.get("offers").is_none() && data.get("previousStartDate").is_none());
    }
}
