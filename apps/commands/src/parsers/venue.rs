//! Builds the body of `POST /v1/events` from a seating plan, the event fields of a JSON venue file, and command-line options.
//!
//! Limits on lengths and counts are checked by the grid when it receives the request.

use app_rules::ticketing::show::{AboutEvent, EventBilling, PriceCode, PriceGroup, PricePhase};
use jiff::{SignedDuration, Timestamp};
use plans::{ImportOptions, Plan, Source};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use sheets::columns::{Columns, is_near};
use sheets::located::{Document, Fields, Located};
use sheets::{InputError, ok_or_errors};

/// The default time until the event starts: 30 days.
const STARTS_IN_HOURS: i64 = 30 * 24;
/// The default limit per buyer. It is raised to the size of the largest table.
const MAX_SEATS_PER_BUYER: u32 = 8;

const EVENT_FIELDS: &[&str] = &[
    "name",
    "artist",
    "venue",
    "starts_at",
    "on_sale_at",
    "off_sale_at",
    "time_zone",
    "currency",
    "max_seats_per_buyer",
    "hold_seconds",
    "sections",
    "landmarks",
    "about",
    "phases",
    "groups",
    "codes",
    "guests_per_address",
    "confirmed_buyers",
    "pay_minutes",
    "billing",
];

/// Command-line options that override the file.
#[derive(Clone, Debug, Default)]
pub(crate) struct Overrides {
    pub(crate) name: Option<String>,
    pub(crate) starts_at: Option<Timestamp>,
    /// When the on-sale starts.
    pub(crate) on_sale_at: Option<Timestamp>,
    pub(crate) max_seats_per_buyer: Option<u32>,
    pub(crate) hold_seconds: Option<u64>,
}

/// The fields of the request body other than the seating plan.
#[derive(Debug)]
pub(crate) struct Terms(Value);

/// Parses a file, or returns all its errors.
pub(crate) fn read(
    source: &Source<'_>,
    columns: Columns,
    (options, overrides): (&ImportOptions, &Overrides),
    now: Timestamp,
) -> Result<(Plan, Terms), Vec<InputError>> {
    let mut notes = Vec::new();
    let (mut document, root) = Document::parse(source.venue().unwrap_or("{}"))?;
    let fields = document.object(&root);
    let terms = fields.map(|fields| {
        if source.venue().is_some() && overrides.name.is_none() {
            document.required(&fields, "name");
        }
        let (remarks, others): (Vec<_>, Vec<_>) =
            fields.others(EVENT_FIELDS).into_iter().partition(is_remark);
        notes.extend(remarks.iter().map(|it| format!("not used: {}", it.path())));
        for field in &others {
            document.unknown(field, EVENT_FIELDS);
        }
        terms(&mut document, &fields, overrides, now)
    });
    match (source.read(columns, options), document.finish(terms)) {
        (Ok(mut plan), Ok(terms)) => {
            plan.notes.append(&mut notes);
            Ok((plan, terms))
        }
        (plan, terms) => {
            let mut input_errors: Vec<_> = plan
                .err()
                .into_iter()
                .chain(terms.err())
                .flatten()
                .collect();
            input_errors.sort_by_key(|input_error| (input_error.line, input_error.column));
            Err(input_errors)
        }
    }
}

fn terms<'a>(
    document: &mut Document<'a>,
    fields: &Fields<'a>,
    overrides: &Overrides,
    now: Timestamp,
) -> Terms {
    let mut body = json!({});
    let mut set = |field: &str, value: Option<Value>| {
        if let Some(value) = value {
            body[field] = value;
        }
    };
    for (field, given) in [
        ("name", overrides.name.clone()),
        ("artist", None),
        ("venue", None),
        ("time_zone", None),
    ] {
        let text = given.or_else(|| document.string(&fields.get(field)?));
        set(field, text.map(Value::from));
    }
    let later = now + SignedDuration::from_hours(STARTS_IN_HOURS);
    for (field, given, default) in [
        ("starts_at", overrides.starts_at, Some(later)),
        ("on_sale_at", overrides.on_sale_at, Some(now)),
        ("off_sale_at", None, None),
    ] {
        let time = given.or_else(|| time(document, &fields.get(field)?));
        set(field, time.or(default).map(|time| time.to_string().into()));
    }
    for (field, given) in [
        (
            "max_seats_per_buyer",
            overrides.max_seats_per_buyer.map(u64::from),
        ),
        ("hold_seconds", overrides.hold_seconds),
    ] {
        let number = given.or_else(|| document.number(&fields.get(field)?, 1));
        set(field, number.map(Value::from));
    }
    copy_valid::<AboutEvent>(document, fields, "about", &mut body);
    copy_valid::<Vec<PricePhase>>(document, fields, "phases", &mut body);
    copy_valid::<Vec<PriceGroup>>(document, fields, "groups", &mut body);
    copy_valid::<Vec<PriceCode>>(document, fields, "codes", &mut body);
    copy_valid::<EventBilling>(document, fields, "billing", &mut body);
    Terms(body)
}

/// Copies a field into the body, if it parses as the type that the grid uses.
fn copy_valid<'a, T: DeserializeOwned + Serialize>(
    document: &mut Document<'a>,
    fields: &Fields<'a>,
    name: &str,
    body: &mut Value,
) {
    let value: Option<T> = fields.get(name).and_then(|field| document.typed(&field));
    if let Some(value) = value {
        body[name] = json!(value);
    }
}

impl Terms {
    /// Builds the whole body; fails if the currency or a price is missing. `file_name` is the event's fallback name.
    pub(crate) fn body(self, plan: &Plan, file_name: &str) -> Result<Value, Vec<InputError>> {
        let unpriced = plan.categories.iter().filter(|it| it.price.is_none());
        let mut missing: Vec<String> = unpriced
            .map(|it| {
                format!(
                    "{0} has no price: give it with --price '{0}=AMOUNT'",
                    it.name
                )
            })
            .collect();
        if plan.currency.is_none() {
            missing = vec!["the plan has no currency: give it with --currency".to_owned()];
        }
        let mut body = ok_or_errors(
            self.0,
            missing.into_iter().map(InputError::of_file).collect(),
        )?;
        let rows = plan.sections.iter().flat_map(|section| &section.rows);
        let tables = rows.filter(|row| row.table).map(|row| row.seats.count());
        let limit = tables.fold(MAX_SEATS_PER_BUYER, u32::max);
        let name = plan.title.as_deref().unwrap_or(file_name);
        for (field, default) in [("name", json!(name)), ("max_seats_per_buyer", json!(limit))] {
            if body.get(field).is_none() {
                body[field] = default;
            }
        }
        body["currency"] = json!(plan.currency.map(|it| it.code().to_owned()));
        body["sections"] = json!(plan.sections);
        if !plan.landmarks.is_empty() {
            body["about"]["landmarks"] = json!(plan.landmarks);
        }
        Ok(body)
    }
}

fn time<'a>(document: &mut Document<'a>, value: &Located<'a>) -> Option<Timestamp> {
    let text = document.string(value)?;
    match text.parse() {
        Ok(time) => Some(time),
        Err(_) => {
            document.add_error(value, "must be a time such as 2026-06-01T19:00:00Z");
            None
        }
    }
}

/// Whether an unknown field is a harmless text remark. A number might be a fee, a list might be seats, and a name close to a
/// known one is probably a typo.
fn is_remark(field: &Located<'_>) -> bool {
    let is_typo = |known: &&str| is_near(field.path(), known);
    field.json().starts_with('"') && !EVENT_FIELDS.iter().any(is_typo)
}

#[cfg(test)]
mod tests {
    use app_rules::Currency;
    use sheets::table::Format;

    use super::*;

    fn read_with(
        text: &str,
        all_options: (&ImportOptions, &Overrides),
    ) -> Result<(Value, Vec<String>), Vec<InputError>> {
        let source = Source::of(text.as_bytes(), Format::default())?;
        let columns = Columns::new(plans::FIELDS, &[], &[], &[]).expect("no options");
        let (plan, terms) = super::read(&source, columns, all_options, now())?;
        Ok((terms.body(&plan, "file")?, plan.notes))
    }

    fn read(text: &str, overrides: &Overrides) -> Result<Value, Vec<InputError>> {
        read_with(text, (&ImportOptions::default(), overrides)).map(|(body, _)| body)
    }

    fn now() -> Timestamp {
        Timestamp::from_second(1_800_000_000).expect("a time")
    }

    #[test]
    fn options_and_defaults_complete_a_venue() {
        let text = r#"{"name":"Arena","currency":"EUR",
            "sections":[{"name":"A-1","price":"50.00","rows":[{"name":"1","seats":2},{"name":"2","seats":["a","b"]}]}]}"#;
        let overrides = Overrides {
            name: Some("Tour".to_owned()),
            ..Overrides::default()
        };
        let body = read(text, &overrides).expect("valid");
        assert_eq!(body["name"], "Tour");
        assert_eq!(body["on_sale_at"], now().to_string());
        assert_eq!(body["max_seats_per_buyer"], 8);
        assert_eq!(body["sections"][0]["rows"][1]["seats"][1], "b");
    }

    #[test]
    fn all_event_fields_are_imported_and_a_buyer_may_have_a_whole_table() {
        let venue = json!({
            "name": "Gala", "currency": "EUR", "time_zone": "Europe/Vienna", "off_sale_at": "2031-01-01T00:00:00Z",
            "about": {"least_age": 18, "landmarks": [{"label": "Bar", "outline": [[0, 0]]}]},
            "groups": [{"name": "Pupils", "off": {"percent": 50}}],
            "codes": [{"code": "EARLY", "early": true}],
            "billing": {"tax": "13"},
            "sections": [{"name": "Tables", "price": "90.00", "rows": [{"name": "T-1", "seats": 10, "table": true}]}],
        });
        let body = read(&venue.to_string(), &Overrides::default()).expect("valid");
        for (field, value) in venue.as_object().expect("fields") {
            assert_eq!(&body[field], value, "{field}");
        }
        assert_eq!(body["max_seats_per_buyer"], 10);
    }

    #[test]
    fn no_seat_of_a_chart_is_sold_without_a_price() {
        let mut options = ImportOptions {
            currency: Currency::from_code("EUR"),
            ..ImportOptions::default()
        };
        for category in ["floor", "Tables", "Gallery front", "Gallery"] {
            options.prices.push((category.to_owned(), "20".to_owned()));
        }
        let read = |options: &ImportOptions| {
            read_with(crate::sample::CLUB, (options, &Overrides::default()))
        };
        let input_errors = read(&options).expect_err("one is missing");
        let expected = "House hold has no price: give it with --price 'House hold=AMOUNT'";
        assert_eq!(input_errors, [InputError::of_file(expected)]);
        options
            .prices
            .push(("House hold".to_owned(), "0".to_owned()));
        let (body, _) = read(&options).expect("valid");
        assert_eq!(body["name"], "The Lantern");
        assert_eq!(body["about"]["landmarks"][0]["label"], "Stage");
    }

    #[test]
    fn comments_code_fences_and_loose_types_are_tolerated() {
        let text = "```json\n// of the architect\n{\"name\":\"Arena\",\"currency\":\" eur\",\"remarks\":\"checked\",\n\
            \"max_seats_per_buyer\":\"4\",\"hold_seconds\":null,\n\
            \"sections\":[{\"name\":\"A\",\"price\":\"5 // 6\",\"rows\":[{\"name\":\"1\",\"seats\":2.0},]}]}\n```\n";
        // `//` inside a string is not a comment, and the error has the right line number.
        let input_errors = read(text, &Overrides::default()).expect_err("no price");
        assert_eq!(
            (input_errors.len(), input_errors[0].line),
            (1, 5),
            "{input_errors:?}"
        );
        let right = text.replace("5 // 6", "5");
        let (body, notes) =
            read_with(&right, (&ImportOptions::default(), &Overrides::default())).expect("valid");
        assert_eq!(notes, ["not used: remarks"]);
        assert_eq!(body["currency"], "EUR");
        assert_eq!(body["max_seats_per_buyer"], 4);
        assert_eq!(body["sections"][0]["rows"][0]["seats"], 2);
    }

    #[test]
    fn every_error_is_reported_with_its_position() {
        let text = r#"{"name":7,"currency":"EUR","colour":["red"],"starts_at":"soon","about":{"age":1},
"sections":[
 {"name":"A","price":"50.005","rows":[{"name":"1","seats":0},{"name":"2","seats":["x","x"],"held_back":["y"]}]},
 {"name":"A","price":-1,"rows":[]},
 {"price":"1.00"}
]}"#;
        let input_errors = read(text, &Overrides::default()).expect_err("wrong");
        let text: Vec<String> = input_errors.iter().map(ToString::to_string).collect();
        for expected in [
            "line 1, column 37, colour: unknown field",
            "line 1, column 9, name: must be a string",
            "starts_at: must be a time",
            "about: unknown field `age`",
            "line 3, column 22, sections[0].price: ",
            "sections[0].rows[0].seats: must be a whole number",
            "sections[0].rows[1].seats[1]: seat x is twice",
            "sections[0].rows[1].held_back[0]: is no seat of this row",
            "line 4, column 10, sections[1].name: the name A is there twice",
            "sections[1].price: ",
            "sections[1].rows: must have at least one row",
            "line 5, column 2, sections[2]: `name` is missing",
            "sections[2]: `rows` is missing",
        ] {
            assert!(
                text.iter().any(|line| line.contains(expected)),
                "{expected} in {text:#?}"
            );
        }
    }

    #[test]
    fn the_sample_is_sent_as_it_is_written() {
        let sample = crate::sample::ARENA;
        let body = read(sample, &Overrides::default()).expect("valid");
        let written: Value = serde_json::from_str(sample).expect("JSON");
        assert_eq!(body["sections"], written["sections"]);
    }
}
