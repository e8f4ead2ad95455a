//! Parses exchange rates from a file: the European Central Bank's reference rates (XML, or a table in a ZIP archive), a national
//! bank's rates, or a custom table with one column or row per currency.
//!
//! The ECB quotes units of a currency per euro. National banks quote the price of 1 or 100 units without naming the home
//! currency, so the user must supply it, and the rates are then inverted ([`rates_prices`](super::rates_prices)).
//!
//! If a file covers several days, the newest is used.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::{Cursor, Read as _};
use std::sync::LazyLock;

use app_rules::Currency;
use app_rules::payments::rates::BaseRate;
use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::Encoding;
use jiff::civil::Date;
use sheets::amount::DecimalSign;
use sheets::text::decode;

use super::columns::{Columns, Field, Kind};
use super::rates_prices::{self, Price};
use super::table::{self, Format, Row, Table, is_workbook};
use super::{InputError, ok_or_errors, rates_xml};
use crate::parsers::date;

/// The maximum uncompressed size of a file in an archive.
const UNPACKED_BYTES_MAX: u64 = 16 << 20;
/// The number of decimal places stored for a rate.
const DIGITS_MAX: usize = 8;
/// The minimum number of significant digits that must remain after rounding.
const DIGITS_LEFT_MIN: usize = 4;
/// Placeholders for a missing rate.
const MISSING: [&str; 5] = ["", "-", "–", "N/A", "n/a"];
/// The quantities that a column may quote a price for, as in `100HUF`.
const UNITS: [u32; 7] = [1, 10, 100, 1_000, 10_000, 100_000, 1_000_000];
/// Labels the row of units below the National Bank of Poland's table. Its headings have the same units.
const UNITS_BELOW: &str = "liczba jednostek";

/// The known columns: those of a table with one row per currency, plus one column per currency.
pub(crate) static FIELDS: LazyLock<Vec<Field>> = LazyLock::new(|| {
    let field = Field::new;
    let list = [
        field("date", &["day", "time", "datum", "data", "дата"]).of(Kind::Time),
        field(
            "code",
            &[
                "currencycode",
                "isocode",
                "charcode",
                "kód",
                "kodwaluty",
                "буквкод",
            ],
        ),
        field("currency", &["währung", "měna", "валюта"]),
        field(
            "amount",
            &["unit", "units", "nominal", "množství", "номинал", "единиц"],
        )
        .of(Kind::Rate),
        field(
            "rate",
            &[
                "value",
                "exchangerate",
                "referencerate",
                "kurs",
                "kurz",
                "kursśredni",
                "курс",
            ],
        )
        .of(Kind::Rate),
    ];
    let columns = Currency::codes().map(|code| {
        let with_unit = |unit| &*format!("{unit}{}", code.to_lowercase()).leak();
        // The leak happens once, in a short-lived process.
        field(code, UNITS.map(with_unit).to_vec().leak()).of(Kind::Rate)
    });
    list.into_iter().chain(columns).collect()
});

/// Options for information that a file omits or leaves ambiguous.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RateOptions {
    /// The base currency.
    pub(crate) base: Option<Currency>,
    /// The home currency, if the file quotes prices.
    pub(crate) prices_in: Option<Currency>,
    /// The date of the rates.
    pub(crate) date: Option<Date>,
    /// The decimal separator.
    pub(crate) decimal: Option<DecimalSign>,
}

/// The exchange rates of one day.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct RateList {
    pub(crate) base: Currency,
    pub(crate) date: Date,
    pub(crate) rates: BTreeMap<String, BaseRate>,
    /// Notes for the user about skipped data.
    pub(crate) notes: Vec<String>,
}

/// An unparsed rate from the file.
pub(super) struct Entry {
    pub(super) line: u64,
    pub(super) code: String,
    /// The quantity of the currency that is quoted, if the file states it.
    pub(super) unit: Option<u32>,
    pub(super) text: String,
}

/// The newest day of a file.
#[derive(Default)]
pub(super) struct Day {
    date: Option<Date>,
    pub(super) entries: Vec<Entry>,
    /// A date found above the table.
    above: Option<Date>,
    notes: Vec<String>,
}

impl Day {
    /// Adds a rate, keeping only the rates of the newest date.
    pub(super) fn add(&mut self, date: Option<Date>, entry: Entry) {
        if date > self.date {
            self.date = date;
            self.entries.clear();
        }
        if date == self.date {
            self.entries.push(entry);
        }
    }
}

/// Parses a file, or returns its errors.
pub(crate) fn read(
    bytes: &[u8],
    format: Format<'_>,
    columns: &Columns,
    options: RateOptions,
) -> Result<RateList, Vec<InputError>> {
    let bytes = unpacked(bytes).map_err(|input_error| vec![input_error])?;
    let encoding = format.encoding.or_else(|| likely_encoding(&bytes));
    let format = Format { encoding, ..format };
    if !is_workbook(&bytes) {
        let text = decode(&bytes, encoding).map_err(|error| vec![error])?.text;
        if text.trim_start().starts_with('<') {
            let day = rates_xml::read(&text).map_err(|error| vec![error])?;
            return rate_list(day, options);
        }
    }
    rate_list(newest_day(&table::read(&bytes, format, columns)?)?, options)
}

/// Guesses the encoding of non-UTF-8 text. Currency codes and numbers are the same in all candidate encodings.
fn likely_encoding(bytes: &[u8]) -> Option<&'static Encoding> {
    let is_known = std::str::from_utf8(bytes).is_ok() || Encoding::for_bom(bytes).is_some();
    if is_known || is_workbook(bytes) || bytes.contains(&0) {
        return None;
    }
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(bytes, true);
    Some(detector.guess(None, Utf8Detection::Deny))
}

/// Extracts the only table of a ZIP archive. Other input is returned unchanged.
fn unpacked(bytes: &[u8]) -> Result<Cow<'_, [u8]>, InputError> {
    let Ok(mut archive) = zip::ZipArchive::new(Cursor::new(bytes)) else {
        return Ok(bytes.into());
    };
    let is_text = |name: &str| {
        let name = name.to_lowercase();
        name.ends_with(".csv") || (name.ends_with(".xml") && !name.contains('/'))
    };
    let names = archive.file_names().filter_map(Result::ok);
    let names = names.filter(|name| is_text(name));
    let names: Vec<String> = names.map(Cow::into_owned).collect();
    // A workbook is an archive, too.
    let is_of_workbook = |name: &String| ["[Content_Types].xml", "content.xml"].contains(&&**name);
    if names.iter().any(is_of_workbook) {
        return Ok(bytes.into());
    }
    let [name] = names.as_slice() else {
        let reason = format!(
            "an archive with {} tables: unpack it and name one",
            names.len()
        );
        return Err(InputError::of_line(1, reason));
    };
    let damaged = |error: String| InputError::of_line(1, format!("a damaged archive: {error}"));
    let file = archive.by_name(name);
    let file = file.map_err(|error| damaged(error.to_string()))?;
    let mut content = Vec::new();
    file.take(UNPACKED_BYTES_MAX + 1)
        .read_to_end(&mut content)
        .map_err(|error| damaged(error.to_string()))?;
    if content.len() as u64 > UNPACKED_BYTES_MAX {
        let reason = format!("{name} is larger than {} MiB", UNPACKED_BYTES_MAX >> 20);
        return Err(InputError::of_line(1, reason));
    }
    Ok(content.into())
}

/// Splits `JPY`, `100 JPY` or `JPY100` into the code and the quoted quantity.
pub(super) fn split_currency_and_quantity(text: &str) -> (String, Option<u32>) {
    let is_digit = |c: char| c.is_ascii_digit();
    let text = text.trim();
    let (code, unit) = match text.find(|c| !is_digit(c)) {
        Some(end) if end > 0 => (&text[end..], &text[..end]),
        _ => text.split_at(text.trim_end_matches(is_digit).len()),
    };
    (code.trim().to_uppercase(), unit.parse().ok())
}

/// The date in the rows above a table, if there is exactly one.
fn day_above(rows: &[Row]) -> Option<Date> {
    let mut days: Vec<Date> = Vec::new();
    for cell in rows.iter().flat_map(|row| &row.cells) {
        let words: Vec<&str> = cell.split_whitespace().collect();
        // 18.12.2026, or 18 Dec 2026
        let parts = words.windows(1).chain(words.windows(3));
        days.extend(parts.filter_map(|part| date::day(&part.join(" ")).ok()));
    }
    days.dedup();
    match days.as_slice() {
        [day] => Some(*day),
        _ => None,
    }
}

/// Whether a row annotates the currency columns with names or units, instead of holding rates.
fn is_remark(row: &Row, columns: &[(&str, Option<u32>, usize)]) -> bool {
    let is_word = |(_, _, place): &(&str, Option<u32>, usize)| {
        let cell = row.cell(*place);
        !MISSING.contains(&cell) && !cell.contains(|c: char| c.is_ascii_digit())
    };
    row.cell(0) == UNITS_BELOW || (!columns.is_empty() && columns.iter().all(is_word))
}

fn newest_day(table: &Table) -> Result<Day, Vec<InputError>> {
    let mut day = Day {
        notes: table.notes.clone(),
        ..Day::default()
    };
    let mut input_errors = Vec::new();
    let place = |field: &str| table.layout.columns_of(field).first().copied();
    let list = place("code").or(place("currency")).zip(place("rate"));
    let amount = place("amount");
    let columns: Vec<(&str, Option<u32>, usize)> = Currency::codes()
        .filter_map(|code| {
            let (_, unit) = split_currency_and_quantity(table.layout.heading(code)?);
            Some((code, unit, place(code)?))
        })
        .collect();
    if list.is_none() && columns.is_empty() {
        let reason = "no rates: give columns currency and rate, or one column per currency";
        return Err(vec![InputError::of_line(table.line, reason)]);
    }
    for row in &table.rows {
        let text = place("date").map_or("", |place| row.cell(place));
        let date = match text {
            "" => None,
            text => match date::day(text) {
                Ok(date) => Some(date),
                Err(_) if is_remark(row, &columns) => continue,
                Err(reason) => {
                    input_errors.push(InputError::at(row.line, "date", reason));
                    continue;
                }
            },
        };
        if date.is_none() && is_remark(row, &columns) {
            continue;
        }
        let listed = list.map(|(code, rate)| {
            let (code, unit) = split_currency_and_quantity(row.cell(code));
            (code, unit, rate)
        });
        let columns = columns.iter();
        let columns = columns.map(|(code, unit, rate)| ((*code).to_owned(), *unit, *rate));
        for (code, unit, rate) in listed.into_iter().chain(columns) {
            let unit = match amount.map(|place| row.cell(place)) {
                None => unit,
                Some(text) => match text.parse() {
                    Ok(unit) => Some(unit),
                    Err(_) => {
                        let reason = "must be the number of currency units that the rate is for, such as 1 or 100";
                        input_errors.push(InputError::at(row.line, "amount", reason));
                        continue;
                    }
                },
            };
            let entry = Entry {
                line: row.line,
                code,
                unit,
                text: row.cell(rate).to_owned(),
            };
            day.add(date, entry);
        }
    }
    day.above = day_above(&table.above);
    ok_or_errors(day, input_errors)
}

fn rate_list(mut day: Day, options: RateOptions) -> Result<RateList, Vec<InputError>> {
    day.entries
        .retain(|entry| !MISSING.contains(&entry.text.as_str()));
    let first = day.entries.first().map_or(1, |entry| entry.line);
    let file_error = |reason: &str| vec![InputError::of_line(first, reason)];
    if day.entries.is_empty() {
        return Err(file_error("the file has no rates"));
    }
    let date = day.date.or(options.date).or(day.above);
    let date = date.ok_or_else(|| file_error("the file has no date: give it with --date"))?;
    let texts = || day.entries.iter().map(|entry| entry.text.as_str());
    let decimal = options.decimal.or_else(|| decimal_sign(texts));
    let decimal = decimal.ok_or_else(|| {
        file_error("the decimal separator may be a comma or a point: choose one with --decimal")
    })?;
    if options.prices_in.is_none() && day.entries.iter().any(|entry| entry.unit.is_some()) {
        return Err(file_error(
            "the list has a price for each currency, but not the currency of those prices: name it with \
             --prices-in, such as --prices-in CZK",
        ));
    }
    let mut prices: Vec<Price> = Vec::new();
    let mut input_errors = Vec::new();
    let mut unknown = Vec::new();
    for entry in day.entries {
        let mut reject =
            |reason: &str| input_errors.push(InputError::at(entry.line, &entry.code, reason));
        let Some(worth) = parse_rate(&entry.text, decimal) else {
            reject("no rate such as 1.0843");
            continue;
        };
        match Currency::from_code(&entry.code) {
            None => unknown.push(entry.code),
            Some(currency) if prices.iter().any(|known| known.currency == currency) => {
                reject("appears twice for one day");
            }
            Some(currency) => prices.push(Price {
                line: entry.line,
                currency,
                unit: entry.unit.unwrap_or(1),
                worth,
            }),
        }
    }
    if !unknown.is_empty() {
        day.notes
            .push(format!("unknown currencies: {}", unknown.join(", ")));
    }
    if prices.is_empty() && input_errors.is_empty() {
        return Err(file_error("the file has no rates of known currencies"));
    }
    let (base, rates) = match options.prices_in {
        Some(home) => rates_prices::inverted(&prices, home, options.base, &mut input_errors),
        None => {
            let base = options.base.or(Currency::from_code("EUR"));
            let base = base.ok_or_else(|| file_error("name a --base"))?;
            (base, quoted_rates(&prices, base, &mut input_errors))
        }
    };
    let notes = day.notes;
    ok_or_errors(
        RateList {
            base,
            date,
            rates,
            notes,
        },
        input_errors,
    )
}

/// Collects rates that are quoted as units of each currency per unit of `base`.
fn quoted_rates(
    listed: &[Price],
    base: Currency,
    input_errors: &mut Vec<InputError>,
) -> BTreeMap<String, BaseRate> {
    let mut rates = BTreeMap::new();
    for price in listed {
        if price.currency != base {
            rates.insert(price.currency.code().to_owned(), price.worth);
        } else if price.worth.to_string() != "1" {
            let reason = "is quoted against another currency: if the rates are prices, name their \
                          currency with --prices-in; otherwise name the base currency with --base";
            input_errors.push(InputError::at(price.line, base.code(), reason));
        }
    }
    rates
}

/// Infers the decimal separator from all rates in the file.
fn decimal_sign<'a, T: Iterator<Item = &'a str>>(texts: impl Fn() -> T) -> Option<DecimalSign> {
    let signs = [
        (DecimalSign::Point, '.', ','),
        (DecimalSign::Comma, ',', '.'),
    ];
    // A sign is decimal if it follows the other sign, or is the only one and is not followed by exactly three digits.
    let is_decimal_in = |text: &str, sign: char, other: char| {
        text.split_once(sign).is_some_and(|(before, behind)| {
            let is_last = !behind.contains([sign, other]);
            is_last && (before.contains(other) || behind.len() != 3)
        })
    };
    let is_decimal =
        signs.map(|(_, sign, other)| texts().any(|text| is_decimal_in(text, sign, other)));
    let occurs = signs.map(|(_, sign, _)| texts().any(|text| text.contains(sign)));
    match (is_decimal, occurs) {
        ([true, false], _) | ([false, false], [_, false]) => Some(DecimalSign::Point),
        ([false, true], _) | ([false, false], [false, true]) => Some(DecimalSign::Comma),
        _ => None,
    }
}

/// Parses a rate. Excess decimal places are rounded, provided enough significant digits remain.
fn parse_rate(text: &str, decimal: DecimalSign) -> Option<BaseRate> {
    let (point, thousands) = match decimal {
        DecimalSign::Point => ('.', ','),
        DecimalSign::Comma => (',', '.'),
    };
    let is_space = |c: char| c.is_whitespace() || matches!(c, '\'' | '’');
    let text = text.replace(|c: char| is_space(c) || c == thousands, "");
    let text = text.replace(point, ".");
    let Some((whole, fraction)) = text.split_once('.') else {
        return BaseRate::parse(&text);
    };
    let Some((retained, excess)) = fraction
        .split_at_checked(DIGITS_MAX)
        .filter(|(_, excess)| !excess.is_empty())
    else {
        return BaseRate::parse(&text);
    };
    let digits = format!("{whole}{retained}");
    let digits = digits.trim_start_matches('0');
    let is_number = |c: char| c.is_ascii_digit();
    if digits.len() < DIGITS_LEFT_MIN
        || !digits.chars().all(is_number)
        || !excess.chars().all(is_number)
    {
        return None;
    }
    let rounded = digits.parse::<u64>().ok()? + u64::from(excess.as_bytes()[0] >= b'5');
    let digits = format!("{rounded:0width$}", width = DIGITS_MAX + 1);
    let (whole, fraction) = digits.split_at(digits.len() - DIGITS_MAX);
    BaseRate::parse(&format!("{whole}.{fraction}"))
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    const XML: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
        <gesmes:Envelope xmlns:gesmes=\"http://www.gesmes.org/xml/2002-08-01\" \
        xmlns=\"http://www.ecb.int/vocabulary/2002-08-01/eurofxref\">\n\
        <gesmes:subject>Reference rates</gesmes:subject>\n<Cube>\n<Cube time='2026-12-18'>\n\
        <Cube currency='USD' rate='1.0843'/>\n<Cube currency='JPY' rate='168.93'/>\n\
        <Cube currency='IDR' rate='17234.5'/>\n</Cube>\n</Cube>\n</gesmes:Envelope>";

    fn read_with(bytes: &[u8], options: RateOptions) -> Result<RateList, Vec<String>> {
        let columns = Columns::new(&FIELDS, &[], &[], &[]).expect("no options");
        let read = read(bytes, Format::default(), &columns, options);
        read.map_err(|input_errors| input_errors.iter().map(InputError::to_string).collect())
    }

    fn rates(bytes: &[u8]) -> String {
        let RateList {
            base, date, rates, ..
        } = read_with(bytes, RateOptions::default()).expect("readable");
        let rates = rates.iter().map(|(code, worth)| format!(" {code}={worth}"));
        format!("{date} {}{}", base.code(), rates.collect::<String>())
    }

    fn errors(text: &str) -> String {
        let errors = read_with(text.as_bytes(), RateOptions::default());
        errors.expect_err("wrong").join("; ")
    }

    fn prices_in(code: &str) -> RateOptions {
        RateOptions {
            prices_in: Currency::from_code(code),
            ..RateOptions::default()
        }
    }

    fn inverted(bytes: &[u8], home: &str) -> String {
        let listed = read_with(bytes, prices_in(home)).expect("readable");
        let rates = listed.rates.iter();
        let rates: String = rates
            .map(|(code, worth)| format!(" {code}={worth}"))
            .collect();
        format!("{} {}{rates}", listed.date, listed.base.code())
    }

    /// Each file fails with a single error that asks for `--prices-in`, and parses once that is given.
    #[test]
    fn price_lists_of_national_banks_are_inverted() {
        let czech = "18 Dec 2026 #245\nCountry|Currency|Amount|Code|Rate\nEMU|euro|1|EUR|25.000\n\
                     Japan|yen|100|JPY|16.000\nUSA|dollar|1|USD|20.000\n";
        let czech_too = "18.12.2026 #245\nzemě|měna|množství|kód|kurz\nEMU|euro|1|EUR|25,000\n\
                         Japonsko|jen|100|JPY|16,000\nUSA|dolar|1|USD|20,000\n";
        let russian = "<?xml version=\"1.0\" encoding=\"windows-1251\"?><ValCurs Date=\"18.12.2026\" \
                       name=\"Foreign Currency Market\"><Valute ID=\"R01239\"><NumCode>978</NumCode>\
                       <CharCode>EUR</CharCode><Nominal>1</Nominal><Name>Евро</Name><Value>25,0000</Value></Valute>\
                       <Valute ID=\"R01820\"><CharCode>JPY</CharCode><Nominal>100</Nominal><Name>Иен</Name>\
                       <Value>16,0000</Value></Valute><Valute ID=\"R01235\"><CharCode>USD</CharCode>\
                       <Nominal>1</Nominal><Value>20,0000</Value></Valute></ValCurs>";
        let russian_table = "Дата;18.12.2026\nЦифр. код;Букв. код;Единиц;Валюта;Курс\n978;EUR;1;Евро;25,0000\n\
                             392;JPY;100;Иен;16,0000\n840;USD;1;Доллар США;20,0000\n";
        let polish = "data;1USD;1EUR;100JPY;nr tabeli;pełny numer tabeli;\n;dolar amerykański;euro;jen (Japonia);\n\
                      20261217;19,9000;24,9000;15,9000;243;243/A/NBP/2026;\n\
                      20261218;20,0000;25,0000;16,0000;244;244/A/NBP/2026;\n\nkod ISO;USD;EUR;JPY;\n\
                      nazwa waluty;dolar amerykański;euro;jen (Japonia);\nliczba jednostek;1;1;100;\n";
        let swiss = "<?xml version=\"1.0\"?><wechselkurse><datum>18.12.2026</datum><devise code=\"eur\">\
                     <land_de>Euro</land_de><waehrung>1 EUR</waehrung><kurs>25.00000</kurs></devise><devise code=\"jpy\">\
                     <waehrung>100 JPY</waehrung><kurs>16.00000</kurs></devise><devise code=\"usd\">\
                     <waehrung>1 USD</waehrung><kurs>20.00000</kurs></devise></wechselkurse>";
        let swiss_table = "Kurse vom 18.12.2026\nLand;Währung;Kurs\nEuro;1 EUR;25.00\nJapan;100 JPY;16.00\n\
                           USA;1 USD;20.00\n";
        let (cp1250, _, _) = encoding_rs::WINDOWS_1250.encode(polish);
        let (cp1251, _, _) = encoding_rs::WINDOWS_1251.encode(russian_table);
        for (bytes, home) in [
            (czech.as_bytes(), "CZK"),
            (czech_too.as_bytes(), "CZK"),
            (&czech_too.replace('|', "\t").into_bytes(), "CZK"),
            (russian.as_bytes(), "RUB"),
            (russian_table.as_bytes(), "RUB"),
            (&cp1251, "RUB"),
            (polish.as_bytes(), "PLN"),
            (&cp1250, "PLN"),
            (swiss.as_bytes(), "CHF"),
            (swiss_table.as_bytes(), "CHF"),
        ] {
            let text = String::from_utf8_lossy(bytes);
            let messages = read_with(bytes, RateOptions::default()).expect_err(&text);
            assert!(
                messages.len() == 1 && messages[0].contains("--prices-in"),
                "{text}: {messages:?}"
            );
            let mut expected = [("USD", "1.25"), ("JPY", "156.25"), (home, "25")];
            expected.sort_unstable();
            let expected: String = expected
                .iter()
                .map(|(code, worth)| format!(" {code}={worth}"))
                .collect();
            assert_eq!(
                inverted(bytes, home),
                format!("2026-12-18 EUR{expected}"),
                "{text}"
            );
        }
    }

    #[test]
    fn prices_are_converted_to_the_requested_or_an_available_base() {
        let list = "date,amount,currency,rate\n2026-12-18,1,USD,20\n2026-12-18,1000,IDR,1.25\n";
        assert_eq!(
            inverted(list.as_bytes(), "CZK"),
            "2026-12-18 CZK IDR=800 USD=0.05"
        );
        let base = Currency::from_code("USD");
        let options = RateOptions {
            base,
            ..prices_in("CZK")
        };
        let listed = read_with(list.as_bytes(), options).expect("readable");
        assert_eq!(listed.rates["IDR"].to_string(), "16000");
        assert_eq!(listed.rates["CZK"].to_string(), "20");
        let base = Currency::from_code("GBP");
        let options = RateOptions {
            base,
            ..prices_in("CZK")
        };
        let errors = read_with(list.as_bytes(), options).expect_err("not in the list");
        assert!(errors[0].contains("--base"), "{errors:?}");
        let nothing = list.replace("1000,", "0,");
        let errors = read_with(nothing.as_bytes(), prices_in("CZK")).expect_err("of nothing");
        assert!(errors[0].contains("price of nothing"), "{errors:?}");
    }

    fn zipped(name: &str, content: &str) -> Vec<u8> {
        let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
        let options = zip::write::SimpleFileOptions::default();
        archive.start_file(name, options).expect("started");
        archive.write_all(content.as_bytes()).expect("written");
        archive.finish().expect("finished").into_inner()
    }

    #[test]
    fn the_same_rates_are_read_from_every_file_format() {
        let daily = "Date, USD, JPY, IDR, \n18 December 2026, 1.0843, 168.93, 17234.5, \n";
        let many = "Date,USD,JPY,CYP,IDR,RUB,\n2026-12-18,1.0843,168.93,N/A,17234.5,N/A,\n\
                    2026-12-17,1.0801,168.01,N/A,17200,N/A,\n";
        for text in [
            XML.to_owned(),
            XML.replace('\'', "\"").replace('\n', "\r\n"),
            daily.to_owned(),
            many.to_owned(),
            "Datum;USD;JPY;IDR\n18.12.2026;1,0843;168,93;17.234,5\n".to_owned(),
            "\u{feff}Our rates\n\ncurrency\trate\tdate\nusd\t1.0843\t2026-12-18\n\
             JPY\t168.93\t2026-12-18\nIDR\t17,234.5\t2026-12-18\n\n"
                .to_owned(),
            "date,currency,rate\n2026-12-17,USD,1.09\n2026-12-18,EUR,1\n2026-12-18,USD,1.0843\n\
             2026-12-18,JPY,168.93\n2026-12-18,IDR,17234.5\n"
                .to_owned(),
        ] {
            let expected = "2026-12-18 EUR IDR=17234.5 JPY=168.93 USD=1.0843";
            assert_eq!(rates(text.as_bytes()), expected, "{text}");
        }
        let expected = rates(daily.as_bytes());
        assert_eq!(rates(&zipped("eurofxref.csv", daily)), expected);
        assert_eq!(rates(&zipped("eurofxref-daily.xml", XML)), expected);
    }

    #[test]
    fn invalid_rate_files_are_rejected_with_the_reason() {
        let half = &XML[..XML.len() / 2 + 100];
        for (text, reason) in [
            (half, "fetch it again"),
            ("", "the file is empty"),
            ("<html><body>Not found</body></html>", "XML without rates"),
            ("Date,USD\n", "the file has no rates"),
            ("Date,USD\n2026-12-18,N/A\n", "the file has no rates"),
            ("currency,rate\nUSD,1.08\n", "--date"),
            ("Date,USD\n2026-12-18,0\n", "line 2, USD: no rate"),
            ("Date,USD\n2026-12-18,-1.2\n", "line 2, USD: no rate"),
            ("Date,USD\nsoon,1.2\n", "line 2, date"),
            ("Date,USD,EUR\n2026-12-18,1,0.92\n", "--base"),
            ("Date,USD,EUR\n2026-12-18,21.33,24.8\n", "--prices-in"),
            (
                "date,amount,code,rate\n2026-12-18,many,USD,2\n",
                "such as 1 or 100",
            ),
            ("Date;USD;JPY\n2026-12-18;1,084;168.930\n", "--decimal"),
            (
                "date,currency,rate\n2026-12-18,USD,1.1\n2026-12-18,USD,1.2\n",
                "twice",
            ),
        ] {
            let errors = errors(text);
            assert!(errors.contains(reason), "{text}: {errors}");
        }
    }

    #[test]
    fn long_rates_are_rounded_if_enough_digits_remain() {
        let read = |text| parse_rate(text, DecimalSign::Point).map(|worth| worth.to_string());
        assert_eq!(read("1.084300000000001").as_deref(), Some("1.0843"));
        assert_eq!(read("0.000057215").as_deref(), Some("0.00005722"));
        assert_eq!(read("0.999999999").as_deref(), Some("1"));
        assert_eq!(read("0.000000572151"), None);
        assert_eq!(read("1.0843000000x"), None);
    }
}
