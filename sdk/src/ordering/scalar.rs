//! Encodes one value as a tag and a body. The grid compiles this folder too, and stores the result, so it never changes.
//!
//! A text's body is its bytes and a 0. A number's is its power of ten in two bytes, a byte from 1 to 100 for each two significant
//! digits, and a 0; for a negative number all of these are inverted. A time's is its nanoseconds since 1970, with a bias.

use super::extract::unquote;
use super::{Order, time};
use crate::limits::INDEX_FIELD_BYTES_MAX;

const NULL: u8 = 1;
const FALSE: u8 = 2;
const TRUE: u8 = 3;
const NEGATIVE: u8 = 4;
const ZERO: u8 = 5;
const POSITIVE: u8 = 6;
const TIME: u8 = 7;
pub(super) const TEXT: u8 = 8;

/// Holds the nanoseconds of every year with six digits.
const TIME_BYTES: usize = 10;

/// An error continues a sentence about the field. It never quotes the value, which may be personal data.
pub(super) fn encode(json: &str, order: Order, out: &mut Vec<u8>) -> Result<(), String> {
    match json.as_bytes().first() {
        Some(b'n') => out.push(NULL),
        Some(b'f') => out.push(FALSE),
        Some(b't') => out.push(TRUE),
        Some(b'{' | b'[') => {
            return Err("is a list or an object: use a number, a text or a boolean".to_owned());
        }
        Some(b'"') => string(&unquote(json).ok_or("is not valid JSON")?, order, out)?,
        _ => number(json, out)?,
    }
    Ok(())
}

fn string(text: &str, order: Order, out: &mut Vec<u8>) -> Result<(), String> {
    if text.len() > INDEX_FIELD_BYTES_MAX {
        return Err(format!(
            "is longer than {INDEX_FIELD_BYTES_MAX} bytes: shorten it, or index another field"
        ));
    }
    match order {
        Order::Plain if text.as_bytes().contains(&0) => {
            return Err("has a NUL character".to_owned());
        }
        Order::Plain => {
            out.push(TEXT);
            out.extend_from_slice(text.as_bytes());
            out.push(0);
        }
        Order::Decimal => number(text, out)?,
        // The grid shares this file, and has two orders of times.
        _ => {
            let nanos =
                time::unix_nanos(text).ok_or("is not a time such as 2030-01-31T18:00:00Z")?;
            let biased = (nanos + (1 << (8 * TIME_BYTES - 1))).to_be_bytes();
            out.push(TIME);
            out.extend_from_slice(&biased[biased.len() - TIME_BYTES..]);
        }
    }
    Ok(())
}

fn number(text: &str, out: &mut Vec<u8>) -> Result<(), String> {
    let invalid = || format!("is not a number of at most {INDEX_FIELD_BYTES_MAX} digits");
    let unsigned = text.strip_prefix('-');
    let (tag, mask) = unsigned.map_or((POSITIVE, 0), |_| (NEGATIVE, u8::MAX));
    let text = unsigned.unwrap_or(text);
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let exponent: i16 = exponent.parse().map_err(|_| invalid())?;
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits = || whole.bytes().chain(fraction.bytes());
    if whole.is_empty() || !digits().all(|digit| digit.is_ascii_digit()) {
        return Err(invalid());
    }
    let Some(leading) = digits().position(|digit| digit != b'0') else {
        out.push(ZERO);
        return Ok(());
    };
    let trailing = digits().rev().take_while(|digit| *digit == b'0').count();
    let count = whole.len() + fraction.len() - leading - trailing;
    let power = whole.len() as i64 - leading as i64 + i64::from(exponent);
    let biased = u16::try_from(power - i64::from(i16::MIN)).ok();
    let biased = biased
        .filter(|_| count <= INDEX_FIELD_BYTES_MAX)
        .ok_or_else(invalid)?;
    out.push(tag);
    out.extend(biased.to_be_bytes().map(|byte| byte ^ mask));
    let mut significant = digits().skip(leading).take(count).map(|digit| digit - b'0');
    while let Some(first) = significant.next() {
        out.push((1 + 10 * first + significant.next().unwrap_or(0)) ^ mask);
    }
    out.push(mask);
    Ok(())
}

/// The half-open range of the tags that have the same type as `tag`. Numbers, for example, have three tags.
pub(crate) const fn tags_of_type(tag: u8) -> [u8; 2] {
    match tag {
        FALSE | TRUE => [FALSE, NEGATIVE],
        NEGATIVE..=POSITIVE => [NEGATIVE, TIME],
        _ => [tag, tag + 1],
    }
}

/// The length of the value at the start of `entry`.
pub(super) fn length(entry: &[u8]) -> usize {
    let terminated_length = |start: usize, end: u8| {
        start
            + entry
                .iter()
                .skip(start)
                .take_while(|byte| **byte != end)
                .count()
            + 1
    };
    let length = match entry.first().copied() {
        Some(NEGATIVE) => terminated_length(3, u8::MAX),
        Some(POSITIVE) => terminated_length(3, 0),
        Some(TEXT) => terminated_length(1, 0),
        Some(TIME) => 1 + TIME_BYTES,
        _ => 1,
    };
    length.min(entry.len())
}
