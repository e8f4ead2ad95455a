//! A value as a tree that borrows its text, and exact arithmetic on its numbers.

use std::borrow::Cow;
use std::cmp::Ordering;

use crate::ordering::extract::{string_length, unquote};

pub(super) type Member<'a> = (Cow<'a, str>, Tree<'a>);

pub(super) enum Tree<'a> {
    Null,
    Boolean(bool),
    /// Without an exponent, leading zeros or a negative zero.
    Number(&'a str),
    Text(Cow<'a, str>),
    List(Vec<Self>),
    /// Sorted by name.
    Object(Vec<Member<'a>>),
}

fn skip(rest: &mut &str, token: char) -> bool {
    rest.strip_prefix(token)
        .map(|after| *rest = after)
        .is_some()
}

fn string<'a>(rest: &mut &'a str) -> Option<Cow<'a, str>> {
    let quoted = rest.get(..string_length(rest.as_bytes())?)?;
    *rest = &rest[quoted.len()..];
    unquote(quoted)
}

impl<'a> Tree<'a> {
    /// Reads one value from the text of a [`Json`](crate::Json), which has no whitespace and a limited depth.
    pub(super) fn read(rest: &mut &'a str) -> Option<Self> {
        if skip(rest, '[') {
            let mut items = Vec::new();
            while !skip(rest, ']') {
                items.push(Self::read(rest)?);
                skip(rest, ',');
            }
            return Some(Self::List(items));
        }
        if skip(rest, '{') {
            let mut members = Vec::new();
            while !skip(rest, '}') {
                let name = string(rest)?;
                skip(rest, ':');
                members.push((name, Self::read(rest)?));
                skip(rest, ',');
            }
            members.sort_by(|a, b| a.0.cmp(&b.0));
            return Some(Self::Object(members));
        }
        if rest.starts_with('"') {
            return string(rest).map(Self::Text);
        }
        let token;
        (token, *rest) = rest.split_at(rest.find([',', ']', '}']).unwrap_or(rest.len()));
        match token {
            "" => None,
            "null" => Some(Self::Null),
            "true" | "false" => Some(Self::Boolean(token == "true")),
            _ => Some(Self::Number(token)),
        }
    }

    /// `1.0` is an integer.
    pub(super) fn type_name(&self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Boolean(_) => "boolean",
            Self::Number(number) if split(number).1.is_empty() => "integer",
            Self::Number(_) => "number",
            Self::Text(_) => "string",
            Self::List(_) => "array",
            Self::Object(_) => "object",
        }
    }

    /// A text that is the same exactly for equal values, whatever their escapes, trailing zeros and order of fields.
    pub(super) fn canonical(&self) -> String {
        let mut out = String::new();
        self.write_canonical(&mut out);
        out
    }

    /// NUL can end each part, because no stored string contains it.
    fn write_canonical(&self, out: &mut String) {
        match self {
            Self::Null => out.push('n'),
            Self::Boolean(value) => out.push(if *value { 't' } else { 'f' }),
            Self::Number(number) => {
                let (whole, fraction) = split(number);
                out.extend([whole, ".", fraction]);
            }
            Self::Text(text) => out.extend(["\"", text]),
            Self::List(items) => {
                out.push('[');
                items.iter().for_each(|item| item.write_canonical(out));
            }
            Self::Object(members) => {
                out.push('{');
                for (name, value) in members {
                    out.extend(["\"", name, "\0"]);
                    value.write_canonical(out);
                }
            }
        }
        out.push('\0');
    }
}

/// The whole part with its sign, and the fraction without trailing zeros.
fn split(number: &str) -> (&str, &str) {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    (whole, fraction.trim_end_matches('0'))
}

pub(super) fn compare(a: &str, b: &str) -> Ordering {
    let [first, second] = [a, b].map(split).map(|parts| (parts.0.len(), parts));
    match (a.starts_with('-'), b.starts_with('-')) {
        (false, false) => first.cmp(&second),
        (true, true) => second.cmp(&first),
        (a_is_negative, b_is_negative) => b_is_negative.cmp(&a_is_negative),
    }
}

/// `None` unless the divisor is positive, and its digits fit into 64 bits.
pub(super) fn is_multiple(number: &str, divisor: &str) -> Option<bool> {
    let (whole, places) = split(divisor);
    let divisor: u64 = [whole, places].concat().parse().ok()?;
    let (whole, fraction) = split(number);
    let Some(zeros) = places.len().checked_sub(fraction.len()) else {
        return Some(false);
    };
    let digits = whole
        .bytes()
        .chain(fraction.bytes())
        .filter(u8::is_ascii_digit);
    let remainder = digits
        .chain(std::iter::repeat_n(b'0', zeros))
        .try_fold(0, |rest, digit| {
            (10 * rest + u128::from(digit - b'0')).checked_rem(divisor.into())
        });
    Some(remainder? == 0)
}
