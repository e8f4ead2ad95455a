//! Converts a hall between its wire format and the box office's types.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use app_rules::Currency;
use app_rules::ticketing::box_office::{
    ESCAPED_HYPHEN, NewEvent, Point, Row, RowKind, RowPlan, RowSeats, SEATS_MAX, SECTIONS_MAX,
    SeatUse, Section,
};
use gateway::Failure;
use serde::Serialize;

use crate::convert::raw_minor;
use crate::protocol::body::{RowBody, RowSeatsBody, SectionBody, SomeSeatsBody};

/// The name of the single row of a section that has only a capacity.
const STANDING_ROW: &str = "GA";

/// Converts a body's sections, and rejects amounts that are not exact.
pub fn sections(bodies: Vec<SectionBody>, currency: Currency) -> Result<Vec<Section>, Failure> {
    if bodies.len() > SECTIONS_MAX {
        let rule = format!("sections: between 1 and {SECTIONS_MAX}");
        return Err(Failure::bad_request(rule));
    }
    // Checked before a mark for a whole row is expanded, because one number can claim four billion seats.
    let count = |row: &RowBody| match &row.seats {
        RowSeatsBody::Count(count) => u64::from(*count),
        RowSeatsBody::Labels(labels) => labels.len() as u64,
    };
    let of_section = |section: &SectionBody| {
        section.rows.iter().map(count).sum::<u64>() + u64::from(section.capacity.unwrap_or(0))
    };
    if bodies.iter().map(of_section).sum::<u64>() > SEATS_MAX as u64 {
        return Err(Failure::bad_request(format!(
            "sections: at most {SEATS_MAX} seats"
        )));
    }
    bodies
        .into_iter()
        .map(|body| section(body, currency))
        .collect()
}

fn section(body: SectionBody, currency: Currency) -> Result<Section, Failure> {
    let invalid =
        |why: &str| Failure::bad_request(format!("section `{}`: {why}", abbreviated(&body.name)));
    let price = raw_minor(&body.price, "price", currency)?;
    let mut plans = Vec::with_capacity(body.rows.len());
    match body.capacity {
        Some(_) if !body.rows.is_empty() || body.standing == Some(false) => {
            return Err(invalid("a `capacity` is for standing, in place of `rows`"));
        }
        Some(count) => plans.push((
            STANDING_ROW.to_owned(),
            RowPlan {
                count,
                kind: RowKind::Standing,
                ..RowPlan::default()
            },
        )),
        None => {}
    }
    for row in body.rows {
        let name = row.name.clone();
        let plan = plan(row, body.standing, (price, currency));
        let plan = plan.map_err(|failure| {
            invalid(&format!(
                "row `{}`: {}",
                abbreviated(&name),
                failure.message
            ))
        })?;
        plans.push((escape_hyphens(&name), plan));
    }
    if let Some((_, first)) = plans.first_mut() {
        first.section_rank = body.rank;
    }
    let rows = plans.into_iter().map(|(name, plan)| Row {
        name,
        seats: plan.into(),
    });
    Ok(Section {
        name: body.name,
        price,
        rows: rows.collect(),
    })
}

fn escape_hyphens(name: &str) -> String {
    name.replace('-', ESCAPED_HYPHEN)
}

/// The start of a name, for error messages.
fn abbreviated(name: &str) -> &str {
    &name[..name.floor_char_boundary(40)]
}

fn plan(
    row: RowBody,
    standing: Option<bool>,
    (list_price, currency): (i64, Currency),
) -> Result<RowPlan, Failure> {
    let (count, labels) = match row.seats {
        RowSeatsBody::Count(count) => (count, Vec::new()),
        RowSeatsBody::Labels(labels) => (
            labels.len() as u32,
            labels.iter().map(|label| escape_hyphens(label)).collect(),
        ),
    };
    let mut by_name = BTreeMap::new();
    for (place, label) in (0..).zip(&labels) {
        if by_name.insert(label.as_str(), place).is_some() {
            return Err(Failure::bad_request(format!(
                "seat `{}` is there twice; `rows.seats` are unique in their row",
                abbreviated(label)
            )));
        }
    }
    let place_of = |name: &str| match labels.is_empty() {
        true => name
            .parse::<u32>()
            .ok()
            .filter(|number| (1..=count).contains(number))
            .map(|number| number - 1),
        false => by_name.get(escape_hyphens(name).as_str()).copied(),
    };
    let places = |field: &str, some: Option<SomeSeatsBody>| -> Result<BTreeSet<u32>, Failure> {
        let unknown = |name: &str| {
            Failure::bad_request(format!(
                "`{field}` names `{}`, which is no seat of it",
                abbreviated(name)
            ))
        };
        match some {
            None | Some(SomeSeatsBody::All(false)) => Ok(BTreeSet::new()),
            Some(SomeSeatsBody::All(true)) => Ok((0..count).collect()),
            Some(SomeSeatsBody::Named(names)) => names
                .iter()
                .map(|name| place_of(name).ok_or_else(|| unknown(name)))
                .collect(),
        }
    };
    let mut prices = BTreeMap::new();
    for own in row.prices {
        let price = raw_minor(&own.price, "prices.price", currency)?;
        for place in places("prices.seats", Some(own.seats))? {
            if prices.insert(place, price).is_some() {
                return Err(Failure::bad_request("`prices` name a seat twice"));
            }
        }
    }
    prices.retain(|_, price| *price != list_price);
    let held_back = places("held_back", row.held_back)?
        .into_iter()
        .map(|place| (place, SeatUse::HeldBack));
    let taken_out = places("taken_out", row.taken_out)?
        .into_iter()
        .map(|place| (place, SeatUse::TakenOut));
    let kind = match (row.standing.or(standing), row.table) {
        (Some(true), Some(true)) => {
            return Err(Failure::bad_request("it is `standing` or a `table`"));
        }
        (Some(true), _) => RowKind::Standing,
        (_, Some(true)) => RowKind::Table,
        _ => RowKind::Seats,
    };
    let mut aisles_after = places("aisles_after", row.aisles_after)?;
    aisles_after.retain(|place| place + 1 < count);
    let plan = RowPlan {
        count,
        kind,
        aisles_after,
        prices,
        accessible: places("accessible", row.accessible)?,
        companion: places("companion", row.companion)?,
        poor_view: places("poor_view", row.poor_view)?,
        uses: held_back.chain(taken_out).collect(),
        rank: row.rank,
        floor: row.floor,
        points: row.points,
        outline: row.outline,
        ..RowPlan::default()
    };
    Ok(RowPlan { labels, ..plan })
}

type Names<'a> = Vec<Cow<'a, str>>;

#[derive(Serialize)]
struct SectionView<'a> {
    name: &'a str,
    price: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    rank: Option<u32>,
    rows: Vec<RowView<'a>>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum SeatsView<'a> {
    /// Seats numbered from 1.
    Count(usize),
    Names(&'a [String]),
}

#[derive(Serialize)]
struct RowPriceView<'a> {
    price: String,
    seats: Names<'a>,
}

#[derive(Serialize)]
struct RowView<'a> {
    name: &'a str,
    seats: SeatsView<'a>,
    /// Only the marks that at least one seat has.
    #[serde(flatten)]
    marks: BTreeMap<&'static str, Names<'a>>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    standing: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    table: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    prices: Vec<RowPriceView<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    rank: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    floor: Option<&'a str>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    points: &'a [Point],
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    outline: &'a [Point],
}

/// An event's sections in the format of `create_event`: one per name, with added rows last.
pub(crate) fn describe(event: &NewEvent) -> impl Serialize {
    let mut sections: Vec<SectionView<'_>> = Vec::new();
    let mut known = BTreeMap::new();
    for part in &event.sections {
        let (number, list_price) = *known
            .entry(&part.name)
            .or_insert((sections.len(), part.price));
        if number == sections.len() {
            sections.push(SectionView {
                name: &part.name,
                price: event.currency.format_amount(list_price),
                rank: part
                    .rows
                    .first()
                    .and_then(|row| row.seats.plan()?.section_rank),
                rows: Vec::new(),
            });
        }
        let rows = part
            .rows
            .iter()
            .map(|row| row_view(row, (part.price, list_price), event.currency));
        sections[number].rows.extend(rows);
    }
    sections
}

/// `own` is the price of the row's part, and `list_price` that of its section.
fn row_view(row: &Row, (own, list_price): (i64, i64), currency: Currency) -> RowView<'_> {
    let (seats, plan) = (&row.seats, row.seats.plan());
    let mut prices: BTreeMap<i64, Names<'_>> = BTreeMap::new();
    for place in 0..seats.count() as u32 {
        let price = plan
            .and_then(|plan| plan.prices.get(&place))
            .copied()
            .unwrap_or(own);
        if price != list_price {
            prices.entry(price).or_default().push(seats.name(place));
        }
    }
    let is_numbered = (1_usize..)
        .zip(seats.labels())
        .all(|(number, name)| *name == number.to_string());
    let kind = plan.map(|plan| plan.kind).unwrap_or_default();
    RowView {
        name: &row.name,
        seats: if is_numbered {
            SeatsView::Count(seats.count())
        } else {
            SeatsView::Names(seats.labels())
        },
        marks: plan.map(|plan| marks(seats, plan)).unwrap_or_default(),
        standing: kind == RowKind::Standing,
        table: kind == RowKind::Table,
        prices: prices
            .into_iter()
            .map(|(price, seats)| RowPriceView {
                price: currency.format_amount(price),
                seats,
            })
            .collect(),
        rank: plan.and_then(|plan| plan.rank),
        floor: plan.and_then(|plan| plan.floor.as_deref()),
        points: plan.map_or(&[], |plan| &plan.points),
        outline: plan.map_or(&[], |plan| &plan.outline),
    }
}

fn marks<'a>(seats: &'a RowSeats, plan: &RowPlan) -> BTreeMap<&'static str, Names<'a>> {
    let names = |places: &BTreeSet<u32>| {
        places
            .iter()
            .map(|place| seats.name(*place))
            .collect::<Names<'a>>()
    };
    let seats_used_as = |wanted| {
        plan.uses
            .iter()
            .filter(|(_, own)| **own == wanted)
            .map(|(place, _)| seats.name(*place))
            .collect()
    };
    let all = [
        ("aisles_after", names(&plan.aisles_after)),
        ("accessible", names(&plan.accessible)),
        ("companion", names(&plan.companion)),
        ("poor_view", names(&plan.poor_view)),
        ("held_back", seats_used_as(SeatUse::HeldBack)),
        ("taken_out", seats_used_as(SeatUse::TakenOut)),
    ];
    all.into_iter()
        .filter(|(_, names)| !names.is_empty())
        .collect()
}
