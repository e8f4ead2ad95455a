//! Validation of the texts, addresses and pictures in commands.

use crate::payments::billing::Party;

/// The longest title, name or section, in bytes.
pub(crate) const LINE_BYTES_MAX: usize = 300;
/// The longest address or condition, in bytes.
pub(crate) const NOTE_BYTES_MAX: usize = 2_000;
/// The longest description, in bytes.
pub(crate) const TEXT_BYTES_MAX: usize = 10_000;
/// The most pictures of a lot or an event.
pub const PICTURES_MAX: usize = 24;
/// The length of a picture's ID, in hex digits.
const PICTURE_DIGITS: usize = 32;
/// The longest VAT number, in bytes.
const TAX_ID_BYTES_MAX: usize = 40;

/// A field, and the rule that it breaks.
#[derive(Debug)]
pub(crate) struct InvalidField(pub(crate) String);

pub(crate) fn require(is_valid: bool, field: &str, rule: &str) -> Result<(), InvalidField> {
    match is_valid {
        true => Ok(()),
        false => Err(InvalidField(format!("{field}: {rule}"))),
    }
}

pub(crate) fn at_most(field: &str, count: usize, limit: usize) -> Result<(), InvalidField> {
    require(count <= limit, field, &format!("at most {limit}"))
}

/// Checks an optional text. It may have line breaks if `bytes_max` exceeds [`LINE_BYTES_MAX`].
pub(crate) fn text(
    field: &str,
    text: Option<&String>,
    bytes_max: usize,
) -> Result<(), InvalidField> {
    let Some(text) = text else {
        return Ok(());
    };
    require(!text.trim().is_empty(), field, "not empty")?;
    require(
        text.len() <= bytes_max,
        field,
        &format!("at most {bytes_max} bytes"),
    )?;
    let is_break =
        |character| bytes_max > LINE_BYTES_MAX && matches!(character, '\n' | '\r' | '\t');
    let is_plain = text
        .chars()
        .all(|character| !character.is_control() || is_break(character));
    require(is_plain, field, "without control characters")
}

pub(crate) fn party(field: &str, party: &Party) -> Result<(), InvalidField> {
    text(&format!("{field}.name"), Some(&party.name), LINE_BYTES_MAX)?;
    text(
        &format!("{field}.address"),
        Some(&party.address),
        NOTE_BYTES_MAX / 4,
    )?;
    text(
        &format!("{field}.tax_id"),
        party.tax_id.as_ref(),
        TAX_ID_BYTES_MAX,
    )
}

pub(crate) fn pictures(field: &str, ids: &[String]) -> Result<(), InvalidField> {
    let is_digit = |byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
    let is_id = |id: &String| id.len() == PICTURE_DIGITS && id.bytes().all(is_digit);
    let are_ids = ids.len() <= PICTURES_MAX && ids.iter().all(is_id);
    require(
        are_ids,
        field,
        &format!("at most {PICTURES_MAX} ids of uploaded pictures"),
    )
}
