//! JSON values as CSV cells that a spreadsheet neither runs nor changes.
//!
//! An apostrophe marks a text that could pass for a formula, number or date. `#` marks a number that would be rounded.

use processing_unit::units::Json;
use serde_json::Value;

/// Spreadsheets and JavaScript keep this many digits of a number.
const DIGITS_MAX: usize = 15;
const MONTHS: [&str; 12] = [
    "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec",
];

/// The labels that spreadsheets and people give to a row of totals.
const TOTALS_LABELS: &str = "total totals subtotal sum summe gesamt gesamtsumme zwischensumme ergebnis gesamtergebnis \
    totaal totale totalt totaux somme suma summa razem итого 合計 合计";

/// How spreadsheets in other languages write booleans.
const BOOLEAN_WORDS: [(&str, &str); 2] = [
    (
        "true",
        "wahr vrai verdadero vero verdadeiro waar prawda sant истина",
    ),
    ("false", "falsch faux falso onwaar fałsz falskt ложь"),
];

/// The JSON of a cell such as `WAHR`.
pub(super) fn translated_boolean(cell: &str) -> Option<&'static str> {
    let cell = cell.trim().to_lowercase();
    BOOLEAN_WORDS
        .into_iter()
        .find(|(_, words)| words.split(' ').any(|word| word == cell))
        .map(|(json, _)| json)
}

pub(super) fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Leading zeros and exponents belong to codes, such as 007 and 12E4.
fn is_number(text: &str) -> bool {
    let text = text.strip_prefix('-').unwrap_or(text);
    let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
    is_digits(whole) && is_digits(fraction) && (whole == "0" || !whole.starts_with('0'))
}

fn is_long_number(text: &str) -> bool {
    is_number(text) && text.bytes().filter(u8::is_ascii_digit).count() > DIGITS_MAX
}

/// Whether the cell is a whole number that other programs would round, and so probably an ID.
pub(super) fn is_long_id(cell: &str) -> bool {
    is_long_number(cell.trim()) && !cell.contains('.')
}

/// Whether the cell is in a spreadsheet's scientific format and shows every digit before the point, such as 7E+00 or 1.25E+02.
fn is_complete_scientific(cell: &str) -> bool {
    let Some((start, exponent)) = cell.trim().split_once("E+") else {
        return false;
    };
    let places = start.split_once('.').map_or(0, |(_, digits)| digits.len());
    is_number(start)
        && !is_long_number(start)
        && is_digits(exponent)
        && exponent.parse::<usize>().is_ok_and(|shift| shift <= places)
}

/// Whether the text is a float as programs print it, such as 6.022e23 or 1E-08. For `E+`, see [`is_complete_scientific`].
fn is_float(text: &str) -> bool {
    let Some((start, exponent)) = text.split_once(['e', 'E']) else {
        return false;
    };
    let digits = exponent.strip_prefix(['+', '-']).unwrap_or(exponent);
    // Without a point or a sign, it is rather a code.
    let is_marked =
        start.contains('.') || (digits != exponent && start.trim_start_matches('-').len() == 1);
    is_marked && is_number(start) && is_digits(digits) && digits.len() <= 3 && !text.contains("E+")
}

/// Whether the text is a JSON number that is no code, and has lost no digits.
pub(super) fn is_quantity(text: &str) -> bool {
    is_number(text) || is_complete_scientific(text) || is_float(text)
}

/// Whether a row has a label such as `Total` or `North Total`, and otherwise only figures.
pub(super) fn is_totals_row(row: &[String]) -> bool {
    let mut filled = row.iter().filter(|cell| !cell.trim().is_empty()).peekable();
    let label = filled
        .next()
        .map(|cell| cell.to_lowercase())
        .unwrap_or_default();
    let last_word = label.trim_end_matches([':', ' ']).rsplit(' ').next();
    TOTALS_LABELS.split(' ').any(|word| Some(word) == last_word)
        && filled.peek().is_some()
        && filled.all(|cell| {
            cell.contains(|c: char| c.is_ascii_digit()) || !cell.contains(char::is_alphabetic)
        })
}

/// Rejects what a spreadsheet leaves of a long number, such as 1.23457E+17.
pub(super) fn check_not_rounded(cell: &str) -> Result<(), String> {
    match cell.split_once("E+") {
        Some((start, exponent)) if is_number(&start.replace(',', ".")) && is_digits(exponent) => {
            Err(format!(
                "a spreadsheet has shortened `{cell}`: restore its digits, or name the column with --text"
            ))
        }
        _ => Ok(()),
    }
}

/// The JSON of a cell that holds anything but text.
pub(super) fn literal(cell: &str) -> Option<&str> {
    let cell = cell.trim();
    let is_compound = cell.starts_with(['{', '[']) && serde_json::from_str::<Json>(cell).is_ok();
    let word = ["true", "false", "null"]
        .into_iter()
        .find(|word| word.eq_ignore_ascii_case(cell));
    word.or((is_compound || is_quantity(cell)).then_some(cell))
}

pub(super) fn string(text: &str) -> String {
    Value::from(text).to_string()
}

pub(super) fn marked(text: &str) -> String {
    let is_month = |start: &str| MONTHS.iter().any(|month| month.eq_ignore_ascii_case(start));
    let is_date = text.get(..3).is_some_and(is_month)
        && text.trim_end().ends_with(|c: char| c.is_ascii_digit());
    match text.starts_with(char::is_alphabetic) && !is_date && literal(text).is_none() {
        true => text.to_owned(),
        false => format!("'{text}"),
    }
}

pub(super) fn unmarked(cell: &str) -> &str {
    cell.strip_prefix('\'').unwrap_or(cell)
}

pub(super) fn encode(value: &Json) -> String {
    let json = value.as_str();
    match serde_json::from_str::<String>(json) {
        Ok(text) => marked(&text),
        Err(_) if is_long_number(json) => format!("#{json}"),
        Err(_) => json.to_owned(),
    }
}

/// The reverse of [`encode`].
pub(super) fn decode(cell: &str) -> Result<String, String> {
    let long = cell.strip_prefix('#').filter(|rest| is_long_number(rest));
    match long.or_else(|| literal(cell)) {
        Some(json) => Ok(json.to_owned()),
        None if cell.starts_with(['{', '[']) => Err(
            "a cell has broken JSON: correct it, or mark it as text with a leading '".to_owned(),
        ),
        None => Ok(string(unmarked(cell))),
    }
}
