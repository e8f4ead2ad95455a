//! Expands the ranges and lists in the cells of a table: `1-12`, `1, 3, 5`, `W1–W4`, `A to F`.

use app_rules::ticketing::box_office::LABEL_BYTES_MAX;
use unicode_normalization::UnicodeNormalization;

/// The largest difference between the numbers of adjacent seats: 2 where odd and even numbers have a side each.
pub(crate) const STEP_MAX: u64 = 2;
/// Separate the two ends of a range. U+2010 is missing on purpose: it is the hyphen within a name.
const RANGE_SIGNS: [&str; 13] = [
    "...", "..", "-", "–", "—", "−", " to ", " bis ", " à ", " a ", " al ", " до ", " по ",
];
const ALPHABETS: [&str; 4] = [
    "ABCDEFGHIJKLMNOPQRSTUVWXYZ",
    "abcdefghijklmnopqrstuvwxyz",
    "АБВГДЕЖЗИКЛМНОПРСТУФХЦЧШЩЭЮЯ",
    "абвгдежзиклмнопрстуфхцчшщэюя",
];

/// How the names of a range are written.
#[derive(Clone, Debug)]
enum Style {
    /// `W01`: padded with zeros to `width`.
    Numbers {
        prefix: String,
        width: usize,
    },
    /// `A`, `AB` with a prefix, or `BB` with two copies. A position counts within the alphabet.
    Letters {
        prefix: String,
        alphabet: &'static str,
        copies: usize,
    },
    Literal(String),
}

/// Consecutive names. They are counted before they are built, because a few bytes can describe billions.
#[derive(Clone, Debug)]
pub(crate) struct Range {
    style: Style,
    first: i64,
    step: i64,
    pub(crate) count: u64,
}

/// A name's prefix and its number, as in `W12`.
pub(crate) fn numbered(name: &str) -> Option<(&str, i64)> {
    let digits = name.trim_start_matches(|character: char| !character.is_ascii_digit());
    let prefix = &name[..name.len() - digits.len()];
    (name.len() <= LABEL_BYTES_MAX).then_some((prefix, digits.parse().ok()?))
}

/// The style and the two positions of a range from one name to another, if they are of one kind.
fn ends(from: &str, to: &str) -> Option<(Style, i64, i64)> {
    if let Some(((prefix, first), (other, last))) = numbered(from).zip(numbered(to)) {
        let digits = [&from[prefix.len()..], &to[other.len()..]];
        let padded = digits.into_iter().filter(|digits| digits.starts_with('0'));
        let style = Style::Numbers {
            prefix: prefix.to_owned(),
            width: padded.map(str::len).max().unwrap_or(1),
        };
        return (other == prefix || other.is_empty()).then_some((style, first, last));
    }
    let letters = |name: &str| name.chars().take(3).collect::<Vec<_>>();
    let (prefix, copies, first, last) = match (&letters(from)[..], &letters(to)[..]) {
        (&[first], &[last]) => (String::new(), 1, first, last),
        (&[prefix, first], &[same, last]) if prefix == same => (prefix.into(), 1, first, last),
        (&[first, again], &[last, too]) if (first, last) == (again, too) => {
            (String::new(), 2, first, last)
        }
        _ => return None,
    };
    ALPHABETS.into_iter().find_map(|alphabet| {
        let position = |letter| (0..).zip(alphabet.chars()).find(|(_, it)| *it == letter);
        let prefix = prefix.clone();
        Some((
            Style::Letters {
                prefix,
                alphabet,
                copies,
            },
            position(first)?.0,
            position(last)?.0,
        ))
    })
}

impl Range {
    pub(crate) fn one(name: &str) -> Self {
        Self {
            style: Style::Literal(name.to_owned()),
            first: 0,
            step: 1,
            count: 1,
        }
    }

    pub(crate) const fn is_literal(&self) -> bool {
        matches!(self.style, Style::Literal(_))
    }

    /// The names from `from` to `to`. Without a `step`, the `count` can show that every second number is meant.
    pub(crate) fn between(
        (from, to): (&str, &str),
        step: Option<i64>,
        count: Option<u64>,
    ) -> Result<Self, String> {
        let (style, first, last) =
            ends(from, to).ok_or_else(|| format!("cannot count from {from} to {to}"))?;
        let distance = first.abs_diff(last);
        let skips = distance > 0
            && count == Some(distance / STEP_MAX + 1)
            && distance.is_multiple_of(STEP_MAX);
        let usual = if skips { STEP_MAX as i64 } else { 1 };
        let step = step.unwrap_or(if last < first { -usual } else { usual });
        match (last - first).checked_div(step) {
            Some(steps @ 0..) if first + steps * step == last => Ok(Self {
                style,
                first,
                step,
                count: steps.unsigned_abs() + 1,
            }),
            _ => Err(format!(
                "{to} is not reached from {from} in steps of {step}"
            )),
        }
    }

    /// `count` numbered names, at least one, that begin with `from`.
    pub(crate) fn counted(from: &str, step: i64, count: u64) -> Result<Self, String> {
        let (style, first, _) = numbered(from)
            .and_then(|_| ends(from, from))
            .ok_or_else(|| format!("cannot count seats from {from}: give a number"))?;
        let last = i128::from(first) + i128::from(count - 1) * i128::from(step);
        match (0..=i128::from(i64::MAX)).contains(&last) {
            true => Ok(Self {
                style,
                first,
                step,
                count,
            }),
            false => Err(format!(
                "{count} seats in steps of {step} go below 0 or too far"
            )),
        }
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = String> {
        (0..self.count as i64).map(|steps| {
            let position = self.first + steps * self.step;
            match &self.style {
                Style::Numbers { prefix, width } => format!("{prefix}{position:0width$}"),
                Style::Letters {
                    prefix,
                    alphabet,
                    copies,
                } => {
                    let letter: String = alphabet.chars().skip(position as usize).take(1).collect();
                    format!("{prefix}{}", letter.repeat(*copies))
                }
                Style::Literal(name) => name.clone(),
            }
        })
    }
}

/// The two ends of a text that is a range.
fn split_range(text: &str) -> Option<(&str, &str)> {
    let splits = RANGE_SIGNS.iter().filter_map(|sign| text.split_once(sign));
    let mut splits = splits.map(|(from, to)| (from.trim(), to.trim()));
    splits.find(|(from, to)| ends(from, to).is_some())
}

/// Whether a name that was not expanded could have been meant as several.
pub(crate) fn looks_like_several(name: &str) -> bool {
    name.contains([',', ';', '/', '+', '&']) || RANGE_SIGNS.iter().any(|sign| name.contains(sign))
}

/// The ranges that a cell lists; one literal name if it is neither a range nor a list. `step` and `count` are as for
/// [`Range::between`].
pub(crate) fn parse(
    cell: &str,
    step: Option<i64>,
    count: Option<u64>,
) -> Result<Vec<Range>, String> {
    if cell.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return Ok(vec![Range::one(cell)]);
    }
    let text: String = cell.nfkc().collect();
    let is_spaced = text
        .bytes()
        .all(|byte| byte.is_ascii_digit() || byte == b' ');
    let items = text.split(|sign| matches!(sign, ',' | ';') || (is_spaced && sign == ' '));
    let items: Vec<&str> = items
        .map(str::trim)
        .filter(|item| !item.is_empty())
        .collect();
    // "Box, left" is one name.
    let is_item = |item: &&str| {
        let is_short =
            item.chars().count() <= 2 || item.contains(|sign: char| sign.is_ascii_digit());
        split_range(item).is_some() || (is_short && !item.contains(' '))
    };
    match items[..] {
        [only] if split_range(only).is_none() => Ok(vec![Range::one(cell)]),
        [_, ..] if items.iter().all(is_item) => {
            let count = count.filter(|_| items.len() == 1);
            let range = |item: &&str| match split_range(item) {
                Some(ends) => Range::between(ends, step, count),
                None => Ok(Range::one(item)),
            };
            items.iter().map(range).collect()
        }
        _ => Ok(vec![Range::one(cell)]),
    }
}

/// The number of names in all ranges.
pub(crate) fn total(ranges: &[Range]) -> u64 {
    ranges
        .iter()
        .map(|range| range.count)
        .fold(0, u64::saturating_add)
}
