//! Reads a hall from a table, with a seat, a range or a list of seats on each line.
//!
//! ```text
//!   Section,Row,Seat From,Seat To,By,Price Code,Status
//!   Stalls,A,1,15,2,P1,OPEN
//! ```
//!
//! Seats keep the order of the file, and sections rank by it. An unknown status rejects the file unless its seats are to be left out, so
//! that they are never sold by mistake.

use std::collections::{BTreeMap, BTreeSet};

use app_rules::ticketing::box_office::SEATS_MAX;
use sheets::amount::{self, Notation, ParsedAmount};
use sheets::columns::{self, Columns, Field};
use sheets::plain_text::strip_zero_fraction;
use sheets::table::{self, Table};
use sheets::{InputError, ok_or_errors};

use crate::categories::{Marks, PRICE_SEPARATOR};
use crate::draft::{
    Draft, ERRORS_MAX, Kind, ONLY_SECTION, Row, Seat, check_name, clean_label, truncated,
};
use crate::options::ImportOptions;
use crate::ranges::{self, Range, STEP_MAX, numbered};
use crate::ranking;
use crate::words::{ON_SALE, RESERVED, STANDING, STANDING_CODES, words};

const NO_SEATS: &str = "says no seats: give seat, or seat_from and seat_to, or seats";

/// The columns of a hall's table.
pub const FIELDS: &[Field] = &[
    Field::new("section", &["sectionname", "block", "area"]),
    Field::new("row", &["rowname"]),
    Field::new("seat", &["seatnumber", "seatno", "seatlabel", "seatname"]),
    Field::new(
        "seat_from",
        &["firstseat", "startseat", "seatstart", "from"],
    ),
    Field::new("seat_to", &["lastseat", "endseat", "seatend", "to"]),
    Field::new("by", &["step", "seatstep", "interval"]),
    Field::new("seats", &["seatcount", "numberofseats", "quantity"]),
    Field::new("price", &["ticketprice", "facevalue"]).of(columns::Kind::Amount),
    Field::new(
        "price_code",
        &["pricelevel", "pricecategory", "pricezone", "category"],
    ),
    Field::new("status", &["seatstatus", "holdcode"]),
    Field::new("currency", &["currencycode"]),
];

/// The column of an invalid cell, and the reason.
type CellError = (&'static str, String);

/// A line of the table, whose cells are found by the names of [`FIELDS`].
struct Line<'a> {
    row: &'a table::Row,
    table: &'a Table,
}

impl<'a> Line<'a> {
    fn get(&self, name: &str) -> Option<&'a str> {
        let place = self.table.layout.columns_of(name).first()?;
        let cell = strip_zero_fraction(self.row.cells.get(*place)?);
        (!cell.is_empty()).then_some(cell)
    }

    fn number(&self, name: &str) -> Result<Option<i64>, String> {
        let number = self.get(name).map(str::parse::<i64>).transpose();
        number.map_err(|_| format!("{name} must be a whole number"))
    }

    /// The seats of one row. All cells that describe them must agree.
    fn seats(&self) -> Result<Vec<Range>, String> {
        let cell = |name| self.get(name).map(clean_label);
        let (step, mut seat, from, to) = (
            self.number("by")?,
            cell("seat"),
            cell("seat_from"),
            cell("seat_to"),
        );
        let count = match self.number("seats") {
            Ok(Some(..=0)) => return Err(NO_SEATS.to_owned()),
            Ok(count) => count.map(i64::unsigned_abs),
            // A column "Seats" often holds the seats themselves.
            Err(reason) if seat.is_none() && from.is_none() => {
                seat = cell("seats");
                match ranges::parse(seat.as_deref().unwrap_or_default(), step, None)?[..] {
                    [ref only] if only.is_literal() => return Err(reason),
                    _ => None,
                }
            }
            Err(reason) => return Err(reason),
        };
        if let Some((seat, from)) = seat
            .as_ref()
            .zip(from.as_ref())
            .filter(|(seat, from)| seat != from)
        {
            let (seat, from) = (truncated(seat), truncated(from));
            return Err(format!(
                "seat is {seat}, but seat_from is {from}: give only one of them"
            ));
        }
        let has_seat = seat.is_some();
        let seats = match (seat.or(from), to, count) {
            (Some(first), Some(last), _) if first == last => vec![Range::one(&first)],
            (Some(first), Some(last), _) => {
                check_name(&first).and(check_name(&last))?;
                vec![Range::between((&first, &last), step, count)?]
            }
            (Some(first), None, _) => match (ranges::parse(&first, step, count)?, count) {
                (listed, _) if !matches!(&listed[..], [only] if only.is_literal()) => listed,
                (_, Some(count @ 2..)) => {
                    check_name(&first)?;
                    vec![Range::counted(&first, step.unwrap_or(1), count)?]
                }
                (_, None) if !has_seat => return Err(NO_SEATS.to_owned()),
                (one, _) => one,
            },
            (None, None, Some(count)) => vec![Range::counted("1", step.unwrap_or(1), count)?],
            (None, _, _) => return Err(NO_SEATS.to_owned()),
        };
        match (count, ranges::total(&seats)) {
            (Some(count), named) if count != named => Err(format!(
                "the line names {named} seats, but their number is given as {count}: correct one of them"
            )),
            _ => Ok(seats),
        }
    }

    /// The marks that the line's status gives its seats; `None` for an unknown status.
    fn marks(&self) -> Option<Marks> {
        let status = self.get("status").unwrap_or("open");
        if status.eq_ignore_ascii_case("open") {
            return Some(Marks::default());
        }
        let (words, mut marks) = (words(status), Marks::implied_by(status));
        let is_marked = marks != Marks::default();
        let is_open = ON_SALE.is(&words) || (is_marked && ON_SALE.begin(&words));
        marks.held_back |= !is_open;
        (is_open || is_marked || RESERVED.is(&words)).then_some(marks)
    }
}

/// Reads a table, or returns all its errors.
pub(crate) fn read(
    bytes: &[u8],
    file_format: table::Format<'_>,
    columns: Columns,
    options: &ImportOptions,
) -> Result<Draft, Vec<InputError>> {
    let columns = columns.at_most(SEATS_MAX, "an event has no more seats, so make several");
    let table = &table::read(bytes, file_format, &columns)?;
    let lines: Vec<Line<'_>> = table.rows.iter().map(|row| Line { row, table }).collect();
    let mut hall = Hall::new(table, &lines, options)?;
    let is_wanted =
        |line: &&Line<'_>| !options.only_open || line.marks().is_some_and(|marks| !marks.held_back);
    let wanted: Vec<&Line<'_>> = lines.iter().filter(is_wanted).collect();
    let mut errors = Vec::new();
    // Prices come first, because a line may take its price from a later one.
    let priced: Vec<_> = wanted.iter().map(|line| hall.priced(line)).collect();
    for (line, priced) in wanted.iter().zip(priced) {
        let added = priced.and_then(|(section, category)| hall.add(line, section, category));
        if let Err((place, reason)) = added {
            errors.push(InputError::at(line.row.line, place, reason));
        }
        if errors.len() == ERRORS_MAX || hall.draft.exceeds_seat_limit() {
            break;
        }
    }
    if wanted.is_empty() {
        let reason = "there are no seats on sale below it";
        errors.push(InputError::of_line(table.line, reason));
    }
    let mut draft = ok_or_errors(hall.draft, table.with_cell_refs(errors))?;
    if let left_out @ 1.. = lines.len() - wanted.len() {
        draft.note(format!(
            "left out: {left_out} lines of seats that are not on sale"
        ));
    }
    let rows = draft.sections.iter_mut().flat_map(|it| &mut it.rows);
    if rows.map(join_stretches).fold(false, |any, has| any | has) {
        draft.note(
            "an aisle is assumed where the numbers of a row skip between two lines or list items",
        );
    }
    ranking::by_sides(&mut draft);
    Ok(draft)
}

/// Removes the aisles between a row's stretches where its numbers continue. Returns whether any aisle is left.
fn join_stretches(row: &mut Row) -> bool {
    let step = |pair: &[Seat]| {
        let ((letters, one), (same, other)) =
            numbered(&pair[0].name).zip(numbered(&pair[1].name))?;
        (letters == same).then(|| one.abs_diff(other))
    };
    let Some(first) = row.seats.iter().position(|seat| seat.aisle_after) else {
        return false;
    };
    let steps: Vec<Option<u64>> = row.seats.windows(2).map(step).collect();
    let mut known: Vec<u64> = steps.iter().flatten().copied().collect();
    known.sort_unstable();
    let usual = known.get(known.len().saturating_sub(1) / 2);
    let usual = usual.map_or(1, |usual| STEP_MAX.min(*usual));
    for (seat, step) in row.seats.iter_mut().zip(steps).skip(first) {
        seat.aisle_after &= row.kind == Kind::Seats && step.is_some_and(|step| step > usual);
    }
    row.seats.iter().any(|seat| seat.aisle_after)
}

/// A hall as far as it is read.
struct Hall<'a> {
    draft: Draft,
    /// The price codes whose price in the options overrides the prices in their lines.
    overridden_codes: BTreeSet<&'a str>,
    /// Whether the table names any sections.
    has_sections: bool,
    /// The currency signs in the heading of the price column.
    signs: Vec<&'a str>,
    /// The decimal sign that the prices imply.
    notation: Notation,
    /// The categories that the lines of a section name.
    categories: BTreeMap<usize, BTreeSet<usize>>,
    /// The first spelling of each section, by its name in lower case without spaces.
    sections: BTreeMap<String, String>,
    /// The first spelling of each row, by its section and its name in lower case.
    rows: BTreeMap<(usize, String), String>,
    last_row: String,
}

impl<'a> Hall<'a> {
    fn new(
        table: &'a Table,
        lines: &[Line<'_>],
        options: &'a ImportOptions,
    ) -> Result<Self, Vec<InputError>> {
        let mut draft = Draft::default();
        draft.notes.clone_from(&table.notes);
        let has_sections = table.has("section") || !table.layout.unused.is_empty();
        if !has_sections {
            draft.note(format!(
                "there are no sections: all rows are in one, {ONLY_SECTION}"
            ));
        }
        let mut missing = Vec::new();
        for name in ["section", "row"] {
            if table.layout.columns_of(name).is_empty() && (has_sections || name != "section") {
                let reason =
                    format!("this column is missing: say which it is with --map {name}=COLUMN");
                missing.push(InputError::at(table.line, name, reason));
            }
        }
        let signs = table.layout.heading("price").map(amount::currency_signs);
        let signs = signs.unwrap_or_default();
        let from_heading = signs.iter().find_map(|sign| amount::currency(sign));
        let mut named = lines.iter().filter_map(|line| line.get("currency"));
        draft.currency = options
            .currency
            .or(from_heading)
            .or(named.find_map(amount::currency));
        let prices: BTreeSet<&str> = lines.iter().filter_map(|line| line.get("price")).collect();
        let prices = prices.into_iter();
        let prices = prices.filter_map(|price| amount::read(price, draft.currency?).ok());
        let prices: Vec<ParsedAmount> = prices.collect();
        let overridden: BTreeSet<&str> = options.prices.iter().map(|(name, _)| &**name).collect();
        let split = overridden
            .iter()
            .filter_map(|name| Some(name.rsplit_once(PRICE_SEPARATOR)?.0));
        let hall = Self {
            draft,
            overridden_codes: &overridden - &split.collect::<BTreeSet<_>>(),
            has_sections,
            signs,
            notation: match options.decimal {
                Some(sign) => Notation::Known(sign),
                None => amount::notation(&prices, table.usual_decimal),
            },
            categories: BTreeMap::new(),
            sections: BTreeMap::new(),
            rows: BTreeMap::new(),
            last_row: String::new(),
        };
        ok_or_errors(hall, missing)
    }

    /// A line's section, and its category if it names one.
    fn priced(&mut self, line: &Line<'_>) -> Result<(usize, Option<usize>), CellError> {
        let name = line.get("section").map(clean_label);
        let name = name.or_else(|| (!self.has_sections).then(|| ONLY_SECTION.to_owned()));
        let name = name.filter(|name| !name.is_empty());
        let name = name.ok_or_else(|| ("section", "must not be empty".to_owned()))?;
        let name = self.spelling(&name);
        let section = self.draft.section(&name).map_err(|why| ("section", why))?;
        let category = self.category(line, section).map_err(|why| ("price", why))?;
        self.categories.entry(section).or_default().extend(category);
        Ok((section, category))
    }

    fn category(&mut self, line: &Line<'_>, section: usize) -> Result<Option<usize>, String> {
        let code = line.get("price_code").map(clean_label);
        let is_overridden = code
            .as_deref()
            .is_some_and(|code| self.overridden_codes.contains(code));
        let price = line.get("price").filter(|_| !is_overridden);
        let (categories, section) = (&mut self.draft.categories, &self.draft.sections[section]);
        let base_category = match (code, price) {
            (Some(code), _) => categories.named(&code)?,
            (None, Some(_)) => categories.plain(&section.name)?,
            (None, None) => return Ok(None),
        };
        let Some(currency) = self.draft.currency else {
            return match price {
                Some(_) => Err("the currency is unknown: give it with --currency".to_owned()),
                None => Ok(Some(base_category)),
            };
        };
        if let Some(named) = line.get("currency")
            && amount::currency(named) != Some(currency)
        {
            let named = truncated(named);
            return Err(format!(
                "a hall has one currency, and {named} is not {currency}"
            ));
        }
        let Some(price) = price else {
            return Ok(Some(base_category));
        };
        let is_other = |sign: &&&str| !amount::is_symbol_of(sign, currency);
        if let Some(sign) = self.signs.iter().find(is_other) {
            return Err(format!(
                "the heading says {sign}, and the hall is in {currency}"
            ));
        }
        let minor =
            amount::read(price, currency).and_then(|read| read.minor(self.notation, currency));
        let minor = minor.map_err(|error| format!("{}: {error}", truncated(price)))?;
        categories
            .at_price(base_category, minor, currency)
            .map(Some)
    }

    /// The category of a line without one: the only category of its section.
    fn default_category(&mut self, section: usize) -> Result<usize, String> {
        let name = &self.draft.sections[section].name;
        let mut named = self.categories.get(&section).into_iter().flatten();
        match (named.next(), named.next()) {
            (None, _) => self.draft.categories.plain(name),
            (Some(only), None) => Ok(*only),
            (Some(_), Some(_)) => Err(format!("{name} has several prices: say which this is")),
        }
    }

    fn add(
        &mut self,
        line: &Line<'_>,
        section: usize,
        category: Option<usize>,
    ) -> Result<(), CellError> {
        let marks = line.marks().ok_or_else(|| {
            let reason = format!(
                "{} says neither that the seats are on sale nor that they are held back: write OPEN or HOLD, or \
                 leave them out with --only-open",
                truncated(line.get("status").unwrap_or_default())
            );
            ("status", reason)
        })?;
        let category = category.map_or_else(|| self.default_category(section), Ok);
        let category = category.map_err(|why| ("price", why))?;
        let cell = clean_label(line.get("row").unwrap_or_default());
        let rows = ranges::parse(&cell, None, None).map_err(|why| ("row", why))?;
        let seats = line.seats().map_err(|why| ("seat", why))?;
        let count = ranges::total(&rows).saturating_mul(ranges::total(&seats));
        self.draft
            .reserve_seats(count)
            .map_err(|why| ("seat", why))?;
        if ranges::total(&rows) > 1 {
            let kind = "read as several rows, without skipping a letter or number";
            self.draft.note_example(kind, &cell);
        }
        let literals = rows.iter().chain(&seats).filter(|range| range.is_literal());
        for name in literals
            .flat_map(Range::names)
            .filter(|name| ranges::looks_like_several(name))
        {
            self.draft
                .note_example("read as one name, not as a range or list", &name);
        }
        let seat = Seat {
            marks,
            ..Seat::new(String::new(), category)
        };
        for name in rows.iter().flat_map(Range::names) {
            self.check_row(line, section, &name)?;
            for range in &seats {
                let row = row_of(&name, range, &seat);
                self.draft.add(section, row).map_err(|why| ("seat", why))?;
            }
        }
        Ok(())
    }

    fn check_row(&mut self, line: &Line<'_>, section: usize, name: &str) -> Result<(), CellError> {
        check_name(name).map_err(|why| ("row", why))?;
        let key = (section, name.to_lowercase());
        let is_known = self.rows.contains_key(&key);
        let first = self.rows.entry(key).or_insert_with(|| name.to_owned());
        if first != name {
            let kind = "read as different rows, although only their case differs";
            self.draft
                .note_example(kind, &format!("{first} and {name}"));
        } else if !self.has_sections
            && line.get("seat").is_none()
            && is_known
            && name != self.last_row
        {
            let reason =
                format!("row {name} comes again below others: say which section each is in");
            return Err(("section", reason));
        }
        name.clone_into(&mut self.last_row);
        Ok(())
    }

    /// The first spelling of a section's name. Spellings that differ only in case and spaces are one section.
    fn spelling(&mut self, name: &str) -> String {
        let key = name.to_lowercase().split_whitespace().collect();
        let first = self
            .sections
            .entry(key)
            .or_insert_with(|| name.to_owned())
            .clone();
        if first != name {
            self.draft
                .note_example("read as one section", &format!("{first} and {name}"));
        }
        first
    }
}

/// A stretch of a row, whose seats are copies of `seat` with the names of a range.
fn row_of(name: &str, range: &Range, seat: &Seat) -> Row {
    let words = words(name);
    let is_code = STANDING_CODES.is(&words) && !name.contains(char::is_numeric);
    let is_standing = is_code || STANDING.occur_in(&words);
    let is_from_one = || {
        (1_u32..)
            .zip(range.names())
            .all(|(number, name)| number.to_string() == name)
    };
    Row {
        name: name.to_owned(),
        kind: if is_standing {
            Kind::Standing
        } else {
            Kind::Seats
        },
        seats: range
            .names()
            .map(|name| Seat {
                name,
                ..seat.clone()
            })
            .collect(),
        is_counted: is_standing && is_from_one(),
        ..Row::default()
    }
}
