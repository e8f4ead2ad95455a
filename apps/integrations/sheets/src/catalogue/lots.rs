//! Reads the lots of a table, with this program's headings or those of other auction software.
//!
//! The columns come in any order. A lot may take several rows, such as one for each picture.

use std::collections::BTreeMap;

use app_rules::Currency;
use app_rules::auctions::auction::Estimate;
use app_rules::auctions::saleroom::label_key;
use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::amount::{self, DecimalSign, NotAnAmount, Notation, ParsedAmount};
use crate::columns::Field;
use crate::columns::Kind::{Amount, Exact, Time};
use crate::plain_text::{one_line, plain_text, strip_zero_fraction, title_from};
use crate::table::{Row, Table};
use crate::{InputError, date, ok_or_errors};

/// The fields of a table of lots, with the headings of LiveAuctioneers, HiBid and Auction Flex.
pub const FIELDS: &[Field] = &[
    Field::new("lot", &["lotnum", "lotnumber", "lotno", "lotnr"]).of(Exact),
    Field::new("title", &["lottitle", "lead", "name", "itemname"]),
    Field::new("category", &["lotcategory", "department"]),
    Field::new("description", &["lotdescription", "desc"]),
    Field::new("condition", &["conditionreport"]),
    Field::new("estimate", &["estimaterange"]).of(Amount),
    Field::new(
        "estimate_low",
        &["lowestimate", "lowest", "estlow", "estmin", "minestimate"],
    )
    .of(Amount),
    Field::new(
        "estimate_high",
        &[
            "highestimate",
            "highest",
            "esthigh",
            "estmax",
            "maxestimate",
        ],
    )
    .of(Amount),
    Field::new(
        "starting_price",
        &[
            "startprice",
            "startingbid",
            "startbid",
            "openingbid",
            "minimumbid",
        ],
    )
    .of(Amount),
    Field::new("reserve", &["reserveprice", "totalreserve"]).of(Amount),
    Field::new("currency", &["currencycode"]),
    Field::new("start_time", &["opens", "startsat", "opensat"]).of(Time),
    Field::new("end_time", &["closes", "endsat", "closesat", "closingtime"]).of(Time),
    Field::new(
        PICTURES,
        &["images", "imagefile", "imageurl", "photo", "picture"],
    ),
];
/// The fields that may have several columns.
pub const REPEATED: &[&str] = &[PICTURES];
const PICTURES: &str = "image";
const AMOUNTS: [&str; 4] = ["starting_price", "reserve", "estimate_low", "estimate_high"];
/// The cells that mean "no value".
const PLACEHOLDERS: [&str; 10] = [
    "-",
    "–",
    "—",
    "n/a",
    "na",
    "none",
    "nil",
    "null",
    "nan",
    "no reserve",
];

/// The currency of files that name none.
pub fn euro() -> Currency {
    Currency::from_code("EUR").expect("euros are known")
}

/// The options for values that a file does not state.
#[derive(Clone, Debug, Default)]
pub struct Defaults {
    /// The currency of lots that name none.
    pub currency: Option<Currency>,
    /// The starting price of lots that have none.
    pub starting_price: Option<String>,
    /// The decimal sign of all amounts.
    pub decimal: Option<DecimalSign>,
    /// The zone of times that name none.
    pub zone: Option<TimeZone>,
    /// Whether the lots go into a sale, where an existing lot needs only its number.
    pub is_for_sale: bool,
}

/// A lot as the file has it. Amounts are in minor units.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lot {
    /// The line on which it begins, from 1.
    pub line: u64,
    pub number: String,
    /// The title, or the start of the description in a catalogue without titles.
    pub name: String,
    /// Empty if the file has none.
    pub category: String,
    /// Empty if the file has none.
    pub description: String,
    /// The condition report.
    pub condition: Option<String>,
    /// The currency of all its amounts.
    pub currency: Currency,
    /// The file's starting price, or else the default. Only for a sale can it be missing.
    pub starting_price: Option<i64>,
    /// The reserve, unless it is zero.
    pub reserve: Option<i64>,
    /// The low estimate, unless it is zero.
    pub estimate_low: Option<i64>,
    /// The high estimate, unless it is zero.
    pub estimate_high: Option<i64>,
    pub shipping: Option<i64>,
    /// The fixed fee.
    pub fee: Option<i64>,
    /// The cells that name pictures.
    pub images: Vec<String>,
    /// When bidding starts.
    pub start: Option<Timestamp>,
    /// When bidding ends.
    pub end: Option<Timestamp>,
    /// The text of each field's cell, unless that is empty.
    pub(super) cells: BTreeMap<&'static str, String>,
}

impl Lot {
    /// The estimate. If the file has only one of its bounds, that is both.
    #[must_use]
    pub fn estimate(&self) -> Option<Estimate> {
        let (low, high) = (self.estimate_low, self.estimate_high);
        low.or(high)
            .zip(high.or(low))
            .map(|(low, high)| Estimate { low, high })
    }
}

/// Whether a cell says that there is no value, such as `-` or `n/a`.
pub(super) fn is_placeholder(cell: &str) -> bool {
    PLACEHOLDERS.contains(&cell.to_lowercase().as_str())
}

pub(super) fn missing_column(table: &Table, name: &str) -> InputError {
    let reason = format!("this column is missing: say which it is with --map {name}=COLUMN");
    InputError::at(table.line, name, reason)
}

/// The field that gives lots their names: the title, or the description in a catalogue that has no other candidate.
fn name_field(table: &Table) -> &'static str {
    match !table.has("title") && table.has("description") && table.layout.unused.is_empty() {
        true => "description",
        false => "title",
    }
}

/// Reads a table, or returns all its errors. Adds remarks for the user to `notes`.
pub fn read(
    table: &Table,
    defaults: &Defaults,
    notes: &mut Vec<String>,
) -> Result<Vec<Lot>, Vec<InputError>> {
    let name_field = name_field(table);
    if name_field != "title" && !defaults.is_for_sale {
        notes.push("there are no titles: lots are called by their descriptions".to_owned());
    }
    let mut errors: Vec<InputError> = Vec::new();
    for name in ["lot", name_field, "starting_price"] {
        let has_default = name == "starting_price" && defaults.starting_price.is_some();
        let is_optional = defaults.is_for_sale && name != "lot";
        if table.layout.columns_of(name).is_empty() && !has_default && !is_optional {
            errors.push(missing_column(table, name));
        }
    }
    if !errors.is_empty() {
        return Err(errors);
    }
    let entries = entries(table, &mut errors);
    let mut reader = Reader::new(table, defaults, name_field);
    let parsed_amounts = entries.iter().flat_map(|entry| reader.amounts(entry));
    let parsed_amounts: Vec<ParsedAmount> = parsed_amounts.collect();
    reader.notation = match defaults.decimal {
        Some(sign) => Notation::Known(sign),
        None => amount::notation(&parsed_amounts, table.usual_decimal),
    };
    let mut lots = Vec::with_capacity(entries.len());
    for entry in &entries {
        lots.extend(reader.lot(entry, &mut errors));
    }
    if lots.is_empty() && errors.is_empty() {
        errors.push(InputError::at(table.line, "", "there are no lots below it"));
    }
    errors.sort_by_key(|error| error.line);
    ok_or_errors(lots, table.with_cell_refs(errors))
}

/// A lot's cells, from one row or more.
#[derive(Debug)]
struct Entry {
    line: u64,
    values: BTreeMap<&'static str, String>,
    images: Vec<String>,
}

impl Entry {
    /// The row's cells, except for those at the places in `skipped`.
    fn new(row: &Row, table: &Table, skipped: &[usize]) -> Self {
        let cells = |name| {
            let places = table.layout.columns_of(name).iter();
            let places = places.filter(|place| !skipped.contains(place));
            places.filter_map(|place| row.cells.get(*place).filter(|cell| !cell.is_empty()))
        };
        let single = table.layout.known().filter(|(name, _)| *name != PICTURES);
        Self {
            line: row.line,
            values: single
                .filter_map(|(name, _)| Some((name, cells(name).next()?.clone())))
                .collect(),
            images: cells(PICTURES).flat_map(|cell| urls(cell)).collect(),
        }
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str)
    }

    /// An amount, unless the cell says that there is none.
    fn amount(&self, name: &str) -> Option<&str> {
        let amount = self.get(name).filter(|text| !is_placeholder(text));
        match name.starts_with("estimate") {
            true => amount.map(amount::strip_approximation),
            false => amount,
        }
    }

    /// Merges another row of the same lot, or returns the field in which it differs.
    fn add(&mut self, more: &Entry) -> Result<(), &'static str> {
        let differs = |name: &&str| {
            *name != "lot" && more.get(name).is_some() && more.get(name) != self.get(name)
        };
        let names = FIELDS.iter().map(|field| field.name);
        if let Some(name) = names.chain(more.values.keys().copied()).find(differs) {
            return Err(name);
        }
        for image in &more.images {
            if !self.images.contains(image) {
                self.images.push(image.clone());
            }
        }
        Ok(())
    }

    /// Whether a row has only words and pictures that go with the lot above it.
    fn continues_lot(&self) -> bool {
        let words = ["description", "condition"];
        let is_empty = self.values.is_empty() && self.images.is_empty();
        !is_empty && self.values.keys().all(|name| words.contains(name))
    }

    fn append(&mut self, more: Entry) {
        for (name, value) in more.values {
            let text = self.values.entry(name).or_default();
            if !text.is_empty() {
                text.push('\n');
            }
            text.push_str(&value);
        }
        self.images.extend(more.images);
    }
}

/// The lots of a table, each with all its rows.
fn entries(table: &Table, errors: &mut Vec<InputError>) -> Vec<Entry> {
    let mut entries: Vec<Entry> = Vec::new();
    let mut places: BTreeMap<String, usize> = BTreeMap::new();
    for row in &table.rows {
        let entry = Entry::new(row, table, &[]);
        // The further rows of a lot may share merged cells with its first.
        if entry.get("lot").is_none() || !row.copied.is_empty() {
            let own = Entry::new(row, table, &row.copied);
            let is_same = |last: &&mut Entry| {
                entry
                    .get("lot")
                    .is_none_or(|it| Some(it) == last.get("lot"))
            };
            if let Some(last) = entries
                .last_mut()
                .filter(is_same)
                .filter(|_| own.continues_lot())
            {
                last.append(own);
                continue;
            }
        }
        let Some(number) = entry.get("lot").map(str::to_owned) else {
            entries.push(entry);
            continue;
        };
        match places.get(&label_key(strip_zero_fraction(&number))) {
            Some(place) => {
                let first = &mut entries[*place];
                if let Err(name) = first.add(&entry) {
                    let first_line = first.line;
                    let reason =
                        format!("lot {number} is on line {first_line} too, with another {name}");
                    errors.push(InputError::at(entry.line, "lot", reason));
                    // Its other errors are reported too.
                    entries.push(entry);
                }
            }
            None => {
                places.insert(label_key(strip_zero_fraction(&number)), entries.len());
                entries.push(entry);
            }
        }
    }
    entries
}

/// The URLs in a cell: one, a JSON array, or a delimited list.
fn urls(cell: &str) -> Vec<String> {
    if let Ok(all) = serde_json::from_str::<Vec<String>>(cell) {
        return all;
    }
    if cell.matches("://").count() < 2 {
        return vec![cell.to_owned()];
    }
    let apart = cell.replace(",http", " http");
    apart
        .split(|c: char| c.is_whitespace() || c == '|' || c == ';')
        .map(|address| address.trim_matches(',').to_owned())
        .filter(|address| !address.is_empty())
        .collect()
}

/// Reads a file's lots, with the currency and the decimal sign of its amounts.
struct Reader<'a> {
    defaults: &'a Defaults,
    /// See [`name_field`].
    name_field: &'static str,
    currency: Currency,
    /// The currencies that the headings of amounts name.
    signs: Vec<&'a str>,
    notation: Notation,
}

impl<'a> Reader<'a> {
    fn new(table: &'a Table, defaults: &'a Defaults, name_field: &'static str) -> Self {
        let headings = AMOUNTS.iter().filter_map(|name| table.layout.heading(name));
        let signs: Vec<&str> = headings.flat_map(amount::currency_signs).collect();
        let from_heading = signs.iter().find_map(|sign| amount::currency(sign));
        Self {
            defaults,
            name_field,
            currency: defaults.currency.or(from_heading).unwrap_or_else(euro),
            signs,
            notation: Notation::Usual(table.usual_decimal),
        }
    }

    fn currency(&self, entry: &Entry) -> Option<Currency> {
        let named = entry.get("currency").map(amount::currency);
        named.unwrap_or(Some(self.currency))
    }

    /// The readable amounts, from which the decimal sign is inferred.
    fn amounts(&self, entry: &Entry) -> Vec<ParsedAmount> {
        let Some(currency) = self.currency(entry) else {
            return Vec::new();
        };
        let texts = AMOUNTS.iter().filter_map(|name| entry.amount(name));
        texts
            .filter_map(|text| amount::read(text, currency).ok())
            .collect()
    }

    /// An amount of a cell, in minor units.
    fn minor(&self, text: &str, currency: Currency) -> Result<i64, String> {
        if let Some(sign) = self
            .signs
            .iter()
            .find(|sign| !amount::is_symbol_of(sign, currency))
        {
            return Err(format!(
                "the heading says {sign}, and the lot is in {currency}"
            ));
        }
        let minor =
            amount::read(text, currency).and_then(|read| read.minor(self.notation, currency));
        minor.map_err(|error| match error {
            NotAnAmount::Ambiguous(..) => {
                format!("{text} {error}, or say --decimal point or --decimal comma")
            }
            NotAnAmount::Sign { ref sign, .. } if !amount::currency_signs(sign).is_empty() => {
                format!("{text}: {error}; see --currency")
            }
            _ => format!("{text}: {error}"),
        })
    }

    fn lot(&self, entry: &Entry, errors: &mut Vec<InputError>) -> Option<Lot> {
        let before = errors.len();
        let mut report =
            |place: &str, reason: String| errors.push(InputError::at(entry.line, place, reason));
        for name in ["lot", self.name_field] {
            if entry.get(name).is_none() && (name == "lot" || !self.defaults.is_for_sale) {
                report(name, "must not be empty".to_owned());
            }
        }
        let starting_price = entry.amount("starting_price");
        let starting_price = starting_price.or(self.defaults.starting_price.as_deref());
        if starting_price.is_none() && !self.defaults.is_for_sale {
            let reason = "must not be empty; --starting-price gives one to lots without";
            report("starting_price", reason.to_owned());
        }
        let Some(currency) = self.currency(entry) else {
            let code = entry.get("currency").unwrap_or_default();
            report(
                "currency",
                format!("{code} is no currency this build knows"),
            );
            return None;
        };
        let mut minor = |place: &str, text: Option<&str>| {
            let read = text.map(|text| self.minor(text, currency)).transpose();
            read.unwrap_or_else(|reason| {
                report(place, reason);
                None
            })
        };
        let starting_price = minor("starting_price", starting_price);
        let is_free = |text: &str| text.eq_ignore_ascii_case("free");
        let shipping = entry.amount("shipping");
        let shipping = minor(
            "shipping",
            shipping.map(|text| if is_free(text) { "0" } else { text }),
        );
        let fee = minor("fee", entry.amount("fee"));
        // Programs write 0 where there is no reserve and no estimate.
        let mut other = |name: &str| minor(name, entry.amount(name)).filter(|minor| *minor > 0);
        let reserve = other("reserve");
        let (mut low, mut high) = (other("estimate_low"), other("estimate_high"));
        if let Some(range) = entry.amount("estimate") {
            let (least, most) = range.split_once(['-', '–']).unwrap_or((range, range));
            // As in the other columns, 0 means none.
            low = minor("estimate", Some(least)).filter(|minor| *minor > 0);
            high = minor("estimate", Some(most)).filter(|minor| *minor > 0);
        }
        if low > high && high.is_some() {
            report("estimate_high", "is below estimate_low".to_owned());
        }
        if reserve.is_some() && reserve < starting_price {
            report("reserve", "is below starting_price".to_owned());
        }
        let mut time = |name: &str| {
            let read = entry
                .get(name)
                .map(|text| date::read(text, self.defaults.zone.as_ref()));
            read.transpose().unwrap_or_else(|reason| {
                report(name, reason);
                None
            })
        };
        let (start, end) = (time("start_time"), time("end_time"));
        let number = strip_zero_fraction(entry.get("lot").unwrap_or_default());
        if number.parse::<jiff::civil::DateTime>().is_ok() {
            let reason = "the spreadsheet has made a date of it: format the column as text";
            report("lot", reason.to_owned());
        }
        if errors.len() > before {
            return None;
        }
        let text = |name: &str| plain_text(entry.get(name).unwrap_or_default());
        Some(Lot {
            line: entry.line,
            number: number.to_owned(),
            name: match self.name_field {
                "title" => one_line(entry.get("title").unwrap_or_default()),
                other => title_from(entry.get(other).unwrap_or_default()),
            },
            category: text("category"),
            description: text("description"),
            condition: entry.get("condition").map(plain_text),
            currency,
            starting_price,
            reserve,
            estimate_low: low,
            estimate_high: high,
            fee,
            shipping,
            images: entry.images.clone(),
            start,
            end,
            cells: entry.values.clone(),
        })
    }
}
