//! The demo's programme of shows. All people and places are fictional.

use anyhow::{Context as _, anyhow};
use app_rules::Currency;
use jiff::{Span, Timestamp, ZonedDateTime};
use plans::{ImportOptions, Source};
use serde_json::{Value, json};
use sheets::columns::Columns;
use sheets::table::Format;

use super::{CLUB, theatre};

const CLUB_PRICES: [(&str, &str); 5] = [
    ("Floor", "19.00"),
    ("Tables", "36.00"),
    ("Gallery front", "32.00"),
    ("Gallery", "24.00"),
    ("House hold", "24.00"),
];
const THEATRE: &str = "Old Corn Theatre";
const THEATRE_ADDRESS: &str = "3 Granary Square\nHarbour Town";

/// The subject of a poster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Motif {
    Aurora,
    Moon,
    Trumpet,
    Candles,
}

/// A show and its artist.
#[derive(Debug)]
pub(crate) struct SampleShow {
    pub(crate) motif: Motif,
    /// The `about` of `set_artist`.
    pub(crate) artist: Value,
    /// The body of `create_event`. The arena's event is created separately, so it has only `about`.
    pub(crate) event: Value,
    /// The dates after the first performance.
    pub(crate) dates: Vec<Timestamp>,
}

/// The given local time, `days` days from now.
pub(crate) fn local_time(
    now: &ZonedDateTime,
    days: i64,
    (hour, minute): (i8, i8),
) -> anyhow::Result<Timestamp> {
    let day = now.date().checked_add(Span::new().days(days))?;
    let then = day
        .at(hour, minute, 0, 0)
        .to_zoned_datetime(now.time_zone().clone())?;
    Ok(then.timestamp())
}

/// The start of the arena's concert: days from now, and the local hour and minute.
pub(crate) const CONCERT: (i64, (i8, i8)) = (30, (20, 0));

/// The arena's concert.
pub(crate) fn concert(now: &ZonedDateTime) -> anyhow::Result<SampleShow> {
    Ok(SampleShow {
        motif: Motif::Aurora,
        artist: json!({
            "name": "The Northern Lights", "kind": "band", "genre": "Indie rock",
            "biography": "Four school friends began in a boathouse that was too cold to tune in. Twelve years on they \
                still open every night with the song that they wrote there.\n\nTheir last tour ended with a \
                whole harbour singing from the quays.",
            "works": ["Boathouse", "Salt and Static", "Polar Night"],
        }),
        event: json!({"about": {
            "description": "The band comes home, with the new album, all the old songs, and a ceiling of light as wide as \
                the arena.\n\nTwo and a half hours, no interval. The last trams wait for the encore.",
            "doors_at": local_time(now, CONCERT.0, (18, 30))?,
            "address": "1 Pier Road\nHarbour Town",
        }}),
        dates: Vec::new(),
    })
}

/// The other shows. They are scheduled after the concert, so that it stays first in every list.
pub(crate) fn other_shows(now: &ZonedDateTime) -> anyhow::Result<Vec<SampleShow>> {
    Ok(vec![jazz(now)?, dance(now)?, strings(now)?])
}

/// Adds a hall and the settings that all shows share to an event.
fn with_hall(mut event: Value, mut hall: Value) -> Value {
    event["sections"] = hall["sections"].take();
    event["about"]["landmarks"] = hall["landmarks"].take();
    event["currency"] = json!("EUR");
    event["max_seats_per_buyer"] = json!(8);
    event["pay_minutes"] = json!(5);
    event["guests_per_address"] = json!(4);
    let issuer =
        json!({"name": "Harbour Town Stages", "address": THEATRE_ADDRESS, "tax_id": "XX000000000"});
    event["billing"] = json!({"issuer": issuer, "tax": "7"});
    event
}

fn club() -> anyhow::Result<Value> {
    let import_options = ImportOptions {
        currency: Currency::from_code("EUR"),
        prices: CLUB_PRICES
            .map(|(name, price)| (name.to_owned(), price.to_owned()))
            .into(),
        ..ImportOptions::default()
    };
    let columns = Columns::new(plans::FIELDS, &[], &[], &[]).map_err(anyhow::Error::msg)?;
    let plan = Source::of(CLUB.as_bytes(), Format::default())
        .and_then(|source| source.read(columns, &import_options))
        .map_err(|input_errors| anyhow!("{input_errors:?}"));
    Ok(json!(plan.context("the sample club")?))
}

fn jazz(now: &ZonedDateTime) -> anyhow::Result<SampleShow> {
    let event = json!({
        "name": "After Midnight", "artist": "Ida Marlowe Quartet", "venue": "The Lantern",
        "starts_at": local_time(now, 33, (21, 30))?, "on_sale_at": now.timestamp(),
        "about": {
            "description": "One trumpet, three old friends, and no list of songs: they play until the room has had \
                enough, which has not happened yet.\n\nStand by the stage, look down from the gallery, or take a \
                table for four.",
            "doors_at": local_time(now, 33, (20, 30))?, "least_age": 18,
            "address": "The cellar of 17 Ropemakers' Lane\nHarbour Town",
        },
        "codes": [{"code": "FRIENDS", "off": {"percent": 20}, "seats_max": 40}],
    });
    Ok(SampleShow {
        motif: Motif::Trumpet,
        artist: json!({
            "name": "Ida Marlowe Quartet", "kind": "band", "genre": "Jazz",
            "biography": "Ida Marlowe learnt the trumpet in a ferry's band, two crossings a night. She met her pianist, \
                her bassist and her drummer as passengers, and none of them has quite gone ashore since.",
            "works": ["Night Crossing", "Blue Hour, Live at the Lantern"],
        }),
        event: with_hall(event, club()?),
        dates: Vec::new(),
    })
}

fn dance(now: &ZonedDateTime) -> anyhow::Result<SampleShow> {
    let event = json!({
        "name": "The Paper Moon", "artist": "Halcyon Dance Company", "venue": THEATRE,
        "starts_at": local_time(now, 40, (19, 30))?, "on_sale_at": now.timestamp(),
        "about": {
            "description": "A girl cuts a moon out of paper, and it rises. Nine dancers, a string trio and eleven metres \
                of silk follow it across one night.\n\nFor everybody from six. An hour and forty minutes, with an interval.",
            "doors_at": local_time(now, 40, (18, 45))?, "ends_at": local_time(now, 40, (21, 10))?, "least_age": 6,
            "address": THEATRE_ADDRESS,
        },
        "phases": [{"name": "Early bird", "until": local_time(now, 5, (23, 59))?, "off": {"percent": 15}}],
        "groups": [
            {"name": "Children", "off": {"percent": 50}, "proof": "Up to 14 years"},
            {"name": "Students", "off": {"percent": 25}, "proof": "A student's card"},
        ],
    });
    Ok(SampleShow {
        motif: Motif::Moon,
        artist: json!({
            "name": "Halcyon Dance Company", "kind": "company", "genre": "Dance",
            "biography": "Nine dancers from seven countries, at home in a former grain store. They make one piece a year, \
                build its stage themselves, and try it out on the children of their street first.",
            "works": ["The Paper Moon", "Low Tide", "A House of Stairs"],
        }),
        event: with_hall(event, theatre::hall()),
        dates: vec![
            local_time(now, 41, (19, 30))?,
            local_time(now, 42, (15, 0))?,
        ],
    })
}

fn strings(now: &ZonedDateTime) -> anyhow::Result<SampleShow> {
    let event = json!({
        "name": "Seasons by Candlelight", "artist": "Camerata Aurelia", "venue": THEATRE,
        "starts_at": local_time(now, 37, (20, 0))?, "on_sale_at": local_time(now, 10, (10, 0))?,
        "about": {
            "description": "Vivaldi's Four Seasons, played standing and by heart, among a thousand candles.\n\nFriends of \
                the house book before the sale opens, with the code CANDLE.",
            "doors_at": local_time(now, 37, (19, 15))?,
            "address": THEATRE_ADDRESS,
        },
        "codes": [{"code": "CANDLE", "early": true}],
    });
    Ok(SampleShow {
        motif: Motif::Candles,
        artist: json!({
            "name": "Camerata Aurelia", "kind": "orchestra", "genre": "Baroque",
            "biography": "Fourteen strings and a harpsichord, without a conductor and without music stands. Whoever has \
                the tune leads.",
            "works": ["The Four Seasons", "Venetian Evenings"],
        }),
        event: with_hall(event, theatre::hall()),
        dates: Vec::new(),
    })
}
