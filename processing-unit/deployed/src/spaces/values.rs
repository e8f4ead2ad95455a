//! Merge patches and increments. They work on normalised JSON text, so the other fields keep their digits and their order.

use std::collections::BTreeMap;

use super::rejection::{Code, Rejection};
use crate::json::{Json, NUMBER_DIGITS_MAX};
use crate::limits::{INDEX_FIELD_BYTES_MAX, JSON_DEPTH_MAX};
use crate::ordering::extract::{field, string_length, unquote, value_length};

/// The digits of a sum below `LEVEL_LEASES`.
const SHORT_DIGITS_MAX: usize = 38;

/// Applies an RFC 7396 patch. The result is nested no deeper than the deeper of the two.
pub(super) fn patched(target: &str, patch: &str) -> String {
    let mut out = String::with_capacity(target.len() + patch.len());
    merge(target, patch, &mut out);
    out
}

/// The quoted names and the values of an object. Any other value has none.
fn members(json: &str) -> impl Iterator<Item = (&str, &str)> {
    let mut rest = json.strip_prefix('{').unwrap_or_default();
    std::iter::from_fn(move || {
        let (name, after) = rest.split_at_checked(string_length(rest.as_bytes())?)?;
        let after = after.strip_prefix(':')?;
        let (value, after) = after.split_at_checked(value_length(after.as_bytes())?)?;
        rest = after.strip_prefix(',').unwrap_or_default();
        Some((name, value))
    })
}

fn merge(target: &str, patch: &str, out: &mut String) {
    if !patch.starts_with('{') {
        return out.push_str(patch);
    }
    let mut changes: BTreeMap<_, _> = members(patch)
        .map(|(name, value)| (unquote(name), value))
        .collect();
    let old = members(target).map(|(name, value)| (name, Some(value)));
    let mut separator = "";
    out.push('{');
    for (name, old) in old.chain(members(patch).map(|(name, _)| (name, None))) {
        match (changes.remove(&unquote(name)), old) {
            (Some("null"), _) | (None, None) => continue,
            (None, Some(old)) => out.extend([separator, name, ":", old]),
            (Some(change), _) => {
                out.extend([separator, name, ":"]);
                merge(old.unwrap_or("null"), change, out);
            }
        }
        separator = ",";
    }
    out.push('}');
}

/// Returns the new value and the sum.
pub(super) fn incremented(
    value: Option<&str>,
    path: Option<&str>,
    by: &str,
    has_long_sums: bool,
) -> Result<(String, Json), Rejection> {
    let names: Vec<_> = path.iter().flat_map(|path| path.split('.')).collect();
    if path
        .is_some_and(|path| path.len() > INDEX_FIELD_BYTES_MAX || path.contains(char::is_control))
        || names.len() > JSON_DEPTH_MAX
        || names.contains(&"")
    {
        return Err(Code::BadRequest.with(format!(
            "`field` is a path such as `stats.views`, of at most {JSON_DEPTH_MAX} names and {INDEX_FIELD_BYTES_MAX} bytes"
        )));
    }
    let sum = |a: &str, b: &str| {
        short_sum(a, b).or_else(|| has_long_sums.then(|| long_sum(a, b)).flatten())
    };
    let digits_max = if has_long_sums {
        NUMBER_DIGITS_MAX
    } else {
        SHORT_DIGITS_MAX
    };
    if sum("0", by).is_none() {
        return Err(
            Code::BadRequest.with(format!("`by` is a number of at most {digits_max} digits"))
        );
    }
    let invalid = || {
        Code::InvalidValue.with(format!(
            "{} is not a number, or the sum would exceed {digits_max} digits: name another `field`, or write the entry anew",
            path.map_or_else(|| "the value".to_owned(), |path| format!("the field `{path}`"))
        ))
    };
    let old = names.iter().try_fold(value, |parent, name| match parent {
        Some(parent) if !parent.starts_with('{') => Err(invalid()),
        _ => Ok(parent.and_then(|parent| field(parent, name))),
    })?;
    let number = sum(old.unwrap_or("0"), by).ok_or_else(invalid)?;
    let patch = names.iter().rfold(number.clone(), |inner, name| {
        format!("{{{}:{inner}}}", Json::text(name).as_str())
    });
    Ok((
        patched(value.unwrap_or("null"), &patch),
        Json::from_checked(&number),
    ))
}

/// The exact sum, with the decimal places of the longer number.
fn short_sum(a: &str, b: &str) -> Option<String> {
    let [a, b] = [a, b].map(|number| number.split_once('.').unwrap_or((number, "")));
    let places = a.1.len().max(b.1.len());
    let unit = 10_u128.checked_pow(places as u32)?;
    let scaled = |(whole, fraction)| format!("{whole}{fraction:0<places$}").parse::<i128>().ok();
    let total = scaled(a)?.checked_add(scaled(b)?)?;
    let (sign, size) = (if total < 0 { "-" } else { "" }, total.unsigned_abs());
    Some(match places {
        0 => total.to_string(),
        _ => format!("{sign}{}.{:0places$}", size / unit, size % unit),
    })
}

/// As [`short_sum`], digit by digit. The rounding error of a float alone can have 32 decimal places, or hundreds.
fn long_sum(a: &str, b: &str) -> Option<String> {
    if ![a, b]
        .iter()
        .all(|json| json.starts_with(|c: char| c == '-' || c.is_ascii_digit()))
    {
        return None;
    }
    let [a, b] = [a, b].map(|number| number.split_once('.').unwrap_or((number, "")));
    // One more digit takes the last carry.
    let (width, places) = (a.0.len().max(b.0.len()) + 1, a.1.len().max(b.1.len()));
    let mut terms = [a, b].map(|(whole, fraction)| {
        let size = whole.trim_start_matches('-');
        (
            format!("{size:0>width$}{fraction:0<places$}").into_bytes(),
            whole.starts_with('-'),
        )
    });
    terms.sort_unstable();
    let [(smaller, is_smaller_negative), (mut total, is_negative)] = terms;
    let mut carry = 0;
    for (digit, other) in total.iter_mut().zip(smaller).rev() {
        let (own, other) = (*digit - b'0', other - b'0' + carry);
        let (result, carries) = match is_negative == is_smaller_negative {
            true => (own + other, own + other > 9),
            false => (10 + own - other, own < other),
        };
        (*digit, carry) = (b'0' + result % 10, u8::from(carries));
    }
    let zeros = total.iter().take_while(|digit| **digit == b'0').count();
    let sign = if is_negative && zeros < total.len() {
        "-"
    } else {
        ""
    };
    let digits = str::from_utf8(&total[zeros.min(width - 1)..]).ok()?;
    let (whole, fraction) = digits.split_at(digits.len() - places);
    let point = if places == 0 { "" } else { "." };
    (digits.len() <= NUMBER_DIGITS_MAX).then(|| [sign, whole, point, fraction].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_sums_agree_with_short_ones() {
        let numbers = ["0", "1", "-1", "999", "-1000", "0.10", "-0.1", "-99.999"];
        for a in numbers {
            for b in numbers {
                assert_eq!(long_sum(a, b), short_sum(a, b), "{a} + {b}");
            }
        }
        assert_eq!(long_sum(&"9".repeat(NUMBER_DIGITS_MAX), "1"), None);
    }

    #[test]
    fn a_rounding_error_does_not_cap_a_counter() {
        let error = "0.00000000000000005551115123125783";
        let add = |has_long_sums| incremented(Some(error), None, "2000000", has_long_sums);
        assert_eq!(add(true).unwrap().0, format!("200000{error}"));
        assert!(add(false).is_err());
    }
}
