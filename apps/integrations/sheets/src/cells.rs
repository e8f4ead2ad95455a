//! Gives each cell of a used column its final text, or rejects it as spoilt or ambiguous.
//!
//! Cells of unused columns are never rejected, so a broken lookup in a helper column stops no import.

use std::collections::BTreeMap;

use crate::columns::{Field, Kind};
use crate::input_error::InputError;
use crate::number_format::{DIGITS_MAX, NumberFormat, general};
use crate::row::{Row, Stored};

/// The most rejected cells that are reported.
const ERRORS_MAX: usize = 10_000;
/// An amount may be rounded by a format with this many decimals.
const CENT_DIGITS: usize = 2;
/// The errors of formulas as text files have them, in English, German, French, Spanish and Russian.
const ERRORS: &str = "#N/A #REF! #VALUE! #DIV/0! #NAME? #NUM! #NULL! #SPILL! #CALC! #ERROR! #NV #BEZUG! #WERT! #ZAHL! \
                      #VALEUR! #NOM? #NOMBRE! #N/D #¡REF! #¡VALOR! #¡DIV/0! #¿NOMBRE? #¡NUM! #Н/Д #ССЫЛКА! #ЗНАЧ! #ДЕЛ/0! #ИМЯ? #ЧИСЛО!";

/// Resolves the cells of `fields`. Returns the errors, each with its column index.
pub(crate) fn resolve_cells(
    rows: &mut [Row],
    fields: &BTreeMap<usize, &Field>,
) -> Vec<(usize, InputError)> {
    let mut errors = Vec::new();
    for row in rows {
        let stored: BTreeMap<usize, Stored> = std::mem::take(&mut row.stored).into_iter().collect();
        for (index, field) in fields.range(..row.cells.len()) {
            let cell = &mut row.cells[*index];
            if let Err(reason) = resolve_cell(cell, stored.get(index), field.kind) {
                errors.push((*index, InputError::at(row.line, field.name, reason)));
            }
        }
        if errors.len() >= ERRORS_MAX {
            break;
        }
    }
    errors
}

fn resolve_cell(cell: &mut String, stored: Option<&Stored>, kind: Kind) -> Result<(), String> {
    let reason = match stored {
        Some(Stored::Number(value, format)) => {
            *cell = number(*value, format, kind)?;
            return Ok(());
        }
        Some(Stored::Time) if kind != Kind::Time => format!(
            "the spreadsheet has made a date of it ({cell}): format the column as text, and type the value again"
        ),
        Some(Stored::Uncalculated) => {
            "the file lacks the result of this formula: open the file in a spreadsheet, recalculate and save it, or type the value"
                .to_owned()
        }
        Some(Stored::Covered) if !matches!(kind, Kind::Text | Kind::Rate) => {
            "it is merged with another column, so its value may be meant for either: unmerge the cells".to_owned()
        }
        // A history of rates may have gaps. Its reader rejects those of the day that it imports.
        _ if kind == Kind::Rate => return Ok(()),
        _ if matches!(stored, Some(Stored::Error)) || is_error(cell) => {
            format!("{cell} is an error of the spreadsheet: correct the formula, or type the value")
        }
        None if kind == Kind::Exact && is_scientific(cell) => format!(
            "the spreadsheet has rounded it to {cell}: format the column as text, and type the value again"
        ),
        _ => return Ok(()),
    };
    Err(reason)
}

fn number(value: f64, format: &NumberFormat, kind: Kind) -> Result<String, String> {
    if kind == Kind::Rate {
        return Ok(unambiguous(general(value)));
    }
    if !value.is_finite() || value.abs() >= 10_f64.powi(DIGITS_MAX as i32) {
        return Err(format!(
            "a spreadsheet keeps only {DIGITS_MAX} digits of a number, and has rounded this one to {value:E}: format the column \
             as text, and type the value again"
        ));
    }
    let Some(shown) = format.show(value) else {
        return Err(format!(
            "its format does not show the {} that it holds: give it a plain format, or empty it",
            general(value)
        ));
    };
    let decimals = shown.number.split_once('.').map_or(0, |(_, it)| it.len());
    let is_amount = kind == Kind::Amount && !shown.suffix.contains('%');
    let may_round = is_amount && decimals >= CENT_DIGITS;
    match shown.unrounded.as_ref().filter(|_| !may_round) {
        Some(unrounded) => Err(format!(
            "it shows {}, but holds {}: show all its decimals, or type the value that you mean",
            shown.around(&shown.digits),
            shown.around(unrounded)
        )),
        None if is_amount => Ok(shown.around(&unambiguous(shown.number.clone()))),
        None => Ok(shown.around(&shown.digits)),
    }
}

/// Appends a zero to three decimals, which could otherwise be taken for thousands.
fn unambiguous(number: String) -> String {
    match number.split_once('.') {
        Some((_, decimals)) if decimals.len() == 3 => format!("{number}0"),
        _ => number,
    }
}

/// Whether a text is a formula's error, or the `###` of a column that was too narrow.
fn is_error(text: &str) -> bool {
    let is_numbered = |code: &str| code.len() == 3 && code.bytes().all(|it| it.is_ascii_digit());
    match text.starts_with('#') {
        true => {
            ERRORS.split(' ').any(|error| error == text)
                || (text.len() >= 3 && text.bytes().all(|it| it == b'#'))
        }
        false => text.strip_prefix("Err:").is_some_and(is_numbered),
    }
}

/// Whether a text has the form of `4.08178E+19`.
fn is_scientific(text: &str) -> bool {
    let has_exponent = text.contains("E+") || text.contains("e+");
    has_exponent && text.replace(',', ".").parse::<f64>().is_ok()
}
