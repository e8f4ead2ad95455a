//! Converts a finished draft to the API's format.

use std::collections::BTreeMap;

use sheets::InputError;

use crate::categories::{self, Marks};
use crate::draft::{self, Draft, Kind, Seat};
use crate::geometry::Vec2;
use crate::plan::{Category, Format, Landmark, Plan, Row, RowPrice, Seats, Section};

/// The price of seats whose category has none yet.
const NO_PRICE: &str = "0";

/// The categories of a draft, with their formatted prices.
struct PriceList<'a> {
    categories: &'a [categories::Category],
    prices: Vec<Option<String>>,
}

fn points(positions: &[Vec2]) -> Vec<[i32; 2]> {
    positions.iter().map(|pos| pos.point()).collect()
}

/// Fails if a standing area has several prices.
pub(crate) fn plan(mut draft: Draft, format: Format) -> Result<Plan, Vec<InputError>> {
    let categories = &draft.categories.all;
    let formatted_price = |category: &categories::Category| {
        let (currency, price) = draft.currency.zip(category.price)?;
        Some(currency.format_amount(price))
    };
    let list = PriceList {
        categories,
        prices: categories.iter().map(formatted_price).collect(),
    };
    let mut counts = vec![0; categories.len()];
    for section in &draft.sections {
        for row in &section.rows {
            list.check_standing(&section.name, row, &mut draft.notes)
                .map_err(|reason| vec![InputError::of_file(reason)])?;
            row.seats.iter().for_each(|seat| counts[seat.category] += 1);
        }
    }
    let listed = categories.iter().zip(&list.prices).zip(&counts);
    let listed = listed.filter(|(_, seats)| **seats > 0);
    let listed = listed.map(|((category, price), seats)| Category {
        name: category.name.clone(),
        seats: *seats,
        price: price.clone(),
        held_back: category.marks.held_back,
    });
    let categories = listed.collect();
    let sections = draft.sections.iter().map(|it| list.section(it)).collect();
    note_categories(&mut draft, &counts, format);
    let notes = draft.take_notes();
    let landmarks = draft.landmarks.into_iter().map(|landmark| Landmark {
        label: landmark.label,
        outline: points(&landmark.outline),
        floor: landmark.floor,
    });
    Ok(Plan {
        format,
        title: draft.title,
        currency: draft.currency,
        seats: counts.iter().sum(),
        categories,
        sections,
        landmarks: landmarks.collect(),
        notes,
    })
}

/// Reports the categories that mark their seats, and those that are left out. `counts` has the seats of each.
fn note_categories(draft: &mut Draft, counts: &[u32], format: Format) {
    // The other formats have no list of categories.
    let is_listed = matches!(format, Format::Pretix | Format::Seatsio);
    for (category, seats) in std::mem::take(&mut draft.categories.all).iter().zip(counts) {
        let (marks, is_used) = (category.marks, *seats > 0);
        for (applies, kind) in [
            (!is_used && is_listed, "left out, categories without seats"),
            (is_used && marks.accessible, "marked as wheelchair places"),
            (is_used && marks.companion, "marked as companion seats"),
            (is_used && marks.poor_view, "marked as restricted view"),
        ] {
            if applies {
                draft.note_example(kind, &category.name);
            }
        }
    }
}

impl PriceList<'_> {
    fn price(&self, category: usize) -> &str {
        self.prices[category].as_deref().unwrap_or(NO_PRICE)
    }

    fn marks(&self, seat: &Seat) -> Marks {
        seat.marks.and(self.categories[seat.category].marks)
    }

    fn check_standing(
        &self,
        section: &str,
        row: &draft::Row,
        notes: &mut Vec<String>,
    ) -> Result<(), String> {
        if row.kind != Kind::Standing {
            return Ok(());
        }
        let label = format!("{section}-{}", row.name);
        let marks = row.seats.iter().map(|seat| self.marks(seat));
        let marks = marks.fold(Marks::default(), Marks::and);
        if marks.accessible || marks.companion || marks.poor_view {
            notes.push(format!(
                "left out: the wheelchair and view marks of {label}, because standing places are all alike"
            ));
        }
        let prices = row.seats.iter();
        let prices = prices.filter_map(|seat| self.categories[seat.category].price);
        match prices.clone().min() == prices.max() {
            true => Ok(()),
            false => Err(format!(
                "the standing places of {label} have several prices: make an area of each"
            )),
        }
    }

    fn section(&self, section: &draft::Section) -> Section {
        let usual = section.category.unwrap_or_else(|| {
            let mut counts = BTreeMap::new();
            for seat in section.rows.iter().flat_map(|row| &row.seats) {
                *counts.entry(seat.category).or_insert(0_u32) += 1;
            }
            let most = counts.into_iter().rev().max_by_key(|(_, count)| *count);
            most.map_or(0, |(category, _)| category)
        });
        let price = self.price(usual);
        Section {
            name: section.name.clone(),
            price: price.to_owned(),
            rank: section.rank,
            rows: section
                .rows
                .iter()
                .map(|row| self.row(row, price))
                .collect(),
        }
    }

    fn row(&self, row: &draft::Row, usual: &str) -> Row {
        let is_standing = row.kind == Kind::Standing;
        let names = |predicate: &dyn Fn(&Seat) -> bool| -> Vec<String> {
            let seats = row.seats.iter().filter(|seat| predicate(seat));
            seats.map(|seat| seat.name.clone()).collect()
        };
        let seated =
            |predicate: &dyn Fn(&Seat) -> bool| names(&|seat| !is_standing && predicate(seat));
        let mut prices: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for seat in row
            .seats
            .iter()
            .filter(|it| self.price(it.category) != usual)
        {
            let named = prices.entry(self.price(seat.category)).or_default();
            named.push(seat.name.clone());
        }
        let prices = prices.into_iter().map(|(price, seats)| RowPrice {
            price: price.to_owned(),
            seats,
        });
        let last = row.seats.last().map(|seat| &seat.name);
        let positions: Option<Vec<Vec2>> = row.seats.iter().map(|seat| seat.at).collect();
        Row {
            name: row.name.clone(),
            seats: match row.is_counted {
                true => Seats::Count(row.seats.len() as u32),
                false => Seats::Names(names(&|_| true)),
            },
            standing: is_standing,
            table: row.kind == Kind::WholeTable,
            aisles_after: seated(&|seat| seat.aisle_after && Some(&seat.name) != last),
            held_back: names(&|seat| self.marks(seat).held_back && !seat.marks.taken_out),
            taken_out: names(&|seat| seat.marks.taken_out),
            accessible: seated(&|seat| self.marks(seat).accessible),
            companion: seated(&|seat| self.marks(seat).companion),
            poor_view: seated(&|seat| self.marks(seat).poor_view),
            prices: prices.collect(),
            rank: row.rank,
            floor: row.floor.clone(),
            points: points(&positions.unwrap_or_default()),
            outline: points(&row.outline),
        }
    }
}
