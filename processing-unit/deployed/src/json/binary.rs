//! Converts JSON to and from the binary form of interface 2, which `docs/reference/module-interface.md` defines.
//!
//! A value is a one-byte tag, a three-byte length and a body. The body of a `NUMBER` is a 64-bit and a 32-bit float, then
//! the original digits.

use std::fmt::{LowerExp, Write as _};
use std::str::FromStr;

use super::{
    DUPLICATE_FIELD, HAS_NUL, INVALID, Json, Scanned, Scanner, TOO_DEEP, quoted_prefix, unquote,
};
use crate::limits::JSON_DEPTH_MAX;

pub(crate) const NULL: u8 = 0;
const FALSE: u8 = 1;
const TRUE: u8 = 2;
const U64: u8 = 3;
const I64: u8 = 4;
const F64: u8 = 5;
const F32: u8 = 6;
pub(crate) const TEXT: u8 = 7;
pub(crate) const LIST: u8 = 8;
const OBJECT: u8 = 9;
const NUMBER: u8 = 10;
const JSON: u8 = 11;

/// A caller's input may nest as deeply as `serde_json` allows.
const INPUT_DEPTH_MAX: usize = 127;
/// The cost of converting a float to digits, or a number's digits to floats.
const FLOAT_FUEL: u64 = 200;
const MALFORMED: &str = "is not in the binary form of the module interface";

/// Writes the binary form.
#[derive(Default)]
pub(crate) struct Encoder {
    pub(crate) out: Vec<u8>,
    /// The cost beyond the price for each byte.
    pub(crate) fuel: u64,
}

const fn header(tag: u8, length: usize) -> [u8; 4] {
    (tag as u32 | (length as u32) << 8).to_le_bytes()
}

fn skip_whitespace(text: &str) -> &str {
    let is_whitespace = |byte: &u8| matches!(byte, b' ' | b'\t' | b'\n' | b'\r');
    &text[text.bytes().take_while(is_whitespace).count()..]
}

impl Encoder {
    pub(crate) fn scalar(&mut self, tag: u8, body: &[u8]) {
        self.out.extend_from_slice(&header(tag, body.len()));
        self.out.extend_from_slice(body);
    }

    /// Begins a list or an object, and returns its position for [`Self::close`].
    pub(crate) fn open(&mut self) -> usize {
        self.out.extend_from_slice(&[0; 8]);
        self.out.len() - 8
    }

    pub(crate) fn close(&mut self, start: usize, tag: u8, count: usize) {
        let value = &mut self.out[start..];
        let length = value.len() - 4;
        value[..4].copy_from_slice(&header(tag, length));
        value[4..8].copy_from_slice(&(count as u32).to_le_bytes());
    }

    /// Appends a JSON text, which need not be normalised.
    pub(crate) fn json(&mut self, text: &str) -> Scanned {
        let rest = skip_whitespace(self.value(text, 0)?);
        rest.is_empty().then_some(()).ok_or(INVALID)
    }

    /// Returns the text after the value, as the following methods do.
    fn value<'a>(&mut self, text: &'a str, depth: usize) -> Scanned<&'a str> {
        let text = skip_whitespace(text);
        let (tag, word) = match text.bytes().next().ok_or(INVALID)? {
            b'{' | b'[' if depth == INPUT_DEPTH_MAX => return Err("is nested too deeply"),
            b'{' => return self.items(&text[1..], (OBJECT, b'}'), depth + 1),
            b'[' => return self.items(&text[1..], (LIST, b']'), depth + 1),
            b'"' => return self.string(text),
            b'n' => (NULL, "null"),
            b'f' => (FALSE, "false"),
            b't' => (TRUE, "true"),
            _ => return self.number(text),
        };
        self.scalar(tag, &[]);
        text.strip_prefix(word).ok_or(INVALID)
    }

    fn items<'a>(&mut self, text: &'a str, (tag, end): (u8, u8), depth: usize) -> Scanned<&'a str> {
        let (start, mut count, mut rest) = (self.open(), 0, skip_whitespace(text));
        while rest.bytes().next() != Some(end) {
            if count > 0 {
                rest = rest.strip_prefix(',').ok_or(INVALID)?;
            }
            if tag == OBJECT {
                rest = skip_whitespace(self.string(skip_whitespace(rest))?);
                rest = rest.strip_prefix(':').ok_or(INVALID)?;
            }
            rest = skip_whitespace(self.value(rest, depth)?);
            count += 1;
        }
        self.close(start, tag, count);
        Ok(&rest[1..])
    }

    fn string<'a>(&mut self, text: &'a str) -> Scanned<&'a str> {
        let (quoted, has_escapes) = quoted_prefix(text)?;
        self.scalar(TEXT, unquote(quoted, has_escapes)?.as_bytes());
        Ok(&text[quoted.len()..])
    }

    fn number<'a>(&mut self, text: &'a str) -> Scanned<&'a str> {
        let is_part = |byte: &u8| matches!(byte, b'0'..=b'9' | b'-' | b'+' | b'.' | b'e' | b'E');
        let (digits, rest) = text.split_at(text.bytes().take_while(is_part).count());
        // Rust's parsers also accept `+1`, `01`, `.1` and `1.`.
        let unsigned = digits.strip_prefix('-').unwrap_or(digits).as_bytes();
        if !matches!(
            unsigned,
            [b'0'] | [b'0', b'.' | b'e' | b'E', ..] | [b'1'..=b'9', ..]
        ) {
            return Err(INVALID);
        }
        if let Ok(number) = digits.parse::<u64>() {
            self.scalar(U64, &number.to_le_bytes());
        } else if let Ok(number @ ..0) = digits.parse::<i64>() {
            self.scalar(I64, &number.to_le_bytes());
        } else {
            let fraction = digits.split_once('.').map_or("0", |parts| parts.1);
            let (Ok(double), Ok(single), [b'0'..=b'9', ..]) = (
                digits.parse::<f64>(),
                digits.parse::<f32>(),
                fraction.as_bytes(),
            ) else {
                return Err(INVALID);
            };
            self.fuel += FLOAT_FUEL;
            self.out.extend(header(NUMBER, 12 + digits.len()));
            self.out.extend(double.to_le_bytes());
            self.out.extend(single.to_le_bytes());
            self.out.extend_from_slice(digits.as_bytes());
        }
        Ok(rest)
    }
}

/// Reads the binary form. It keeps its buffers between values.
#[derive(Default)]
pub(crate) struct Decoder {
    out: String,
    /// The ranges in `out` of the open objects' field names.
    names: Vec<(usize, usize)>,
    bytes_max: usize,
    /// The cost beyond the price for each byte.
    pub(crate) fuel: u64,
}

fn array<const N: usize>(body: &[u8]) -> Scanned<[u8; N]> {
    body.try_into().map_err(|_| MALFORMED)
}

fn utf8(bytes: &[u8]) -> Scanned<&str> {
    str::from_utf8(bytes).map_err(|_| "is not UTF-8")
}

impl Decoder {
    /// Accepts the binary form or JSON text, with the rules and errors of [`Json::parse`].
    pub(crate) fn decode(&mut self, bytes: &[u8], bytes_max: usize) -> Result<Json, String> {
        self.out.clear();
        self.names.clear();
        self.bytes_max = bytes_max;
        let result = match bytes.first() {
            Some(b' '..) => self.json(bytes, 0),
            _ => self
                .value(bytes, 0)
                .and_then(|rest| rest.is_empty().then_some(()).ok_or(MALFORMED)),
        };
        if self.out.len() > bytes_max {
            self.out = String::new();
            return Err(format!("is longer than {bytes_max} bytes"));
        }
        result?;
        Ok(Json::from_checked(&self.out))
    }

    /// Returns the bytes after the value.
    fn value<'a>(&mut self, bytes: &'a [u8], depth: usize) -> Scanned<&'a [u8]> {
        let (header, rest) = bytes.split_first_chunk().ok_or(MALFORMED)?;
        let length = (u32::from_le_bytes(*header) >> 8) as usize;
        let (body, rest) = rest.split_at_checked(length).ok_or(MALFORMED)?;
        match header[0] {
            _ if self.out.len() > self.bytes_max => return Err(MALFORMED),
            NULL if body.is_empty() => self.out.push_str("null"),
            FALSE if body.is_empty() => self.out.push_str("false"),
            TRUE if body.is_empty() => self.out.push_str("true"),
            U64 => _ = write!(self.out, "{}", u64::from_le_bytes(array(body)?)),
            I64 => _ = write!(self.out, "{}", i64::from_le_bytes(array(body)?)),
            F64 => self.float(f64::from_le_bytes(array(body)?), f64::DIGITS, 16)?,
            F32 => self.float(f32::from_le_bytes(array(body)?), f32::DIGITS, 13)?,
            TEXT => self.string(utf8(body)?)?,
            LIST | OBJECT if depth == JSON_DEPTH_MAX => return Err(TOO_DEEP),
            LIST | OBJECT => self.items(body, header[0] == OBJECT, depth + 1)?,
            NUMBER => self.json(body.get(12..).ok_or(MALFORMED)?, depth)?,
            JSON => self.json(body, depth)?,
            _ => return Err(MALFORMED),
        }
        Ok(rest)
    }

    fn items(&mut self, body: &[u8], is_object: bool, depth: usize) -> Scanned {
        let (count, mut rest) = body.split_first_chunk().ok_or(MALFORMED)?;
        let first_name = self.names.len();
        self.out.push(if is_object { '{' } else { '[' });
        for index in 0..u32::from_le_bytes(*count) {
            if index > 0 {
                self.out.push(',');
            }
            if is_object {
                rest = self.name(rest, depth)?;
            }
            rest = self.value(rest, depth)?;
        }
        self.out.push(if is_object { '}' } else { ']' });
        // Comparing the lengths first saves most comparisons of bytes.
        let name = |&(start, end): &(usize, usize)| (end - start, &self.out.as_bytes()[start..end]);
        let names = &mut self.names[first_name..];
        names.sort_unstable_by_key(name);
        if names
            .windows(2)
            .any(|pair| name(&pair[0]) == name(&pair[1]))
        {
            return Err(DUPLICATE_FIELD);
        }
        self.names.truncate(first_name);
        rest.is_empty().then_some(()).ok_or(MALFORMED)
    }

    fn name<'a>(&mut self, bytes: &'a [u8], depth: usize) -> Scanned<&'a [u8]> {
        let start = self.out.len();
        let rest = self.value(bytes, depth)?;
        if bytes[0] != TEXT {
            if self.out[start..].starts_with(['"', '[', '{', 'n']) {
                return Err("has a field name that is not a text, a number or a boolean");
            }
            self.out.insert(start, '"');
            self.out.push('"');
        }
        self.names.push((start, self.out.len()));
        self.out.push(':');
        Ok(rest)
    }

    fn string(&mut self, mut text: &str) -> Scanned {
        self.out.push('"');
        while let Some(at) = text
            .bytes()
            .position(|byte| matches!(byte, ..0x20 | b'"' | b'\\'))
        {
            self.out.push_str(&text[..at]);
            self.out.push('\\');
            match text.as_bytes()[at] {
                _ if self.out.len() > self.bytes_max => return Err(MALFORMED),
                0 => return Err(HAS_NUL),
                0x08 => self.out.push('b'),
                0x0c => self.out.push('f'),
                b'\n' => self.out.push('n'),
                b'\r' => self.out.push('r'),
                b'\t' => self.out.push('t'),
                byte @ (b'"' | b'\\') => self.out.push(byte.into()),
                byte => _ = write!(self.out, "u{byte:04x}"),
            }
            text = &text[at + 1..];
        }
        self.out.push_str(text);
        self.out.push('"');
        Ok(())
    }

    /// Writes the fewest digits that read back as `number`. Whole numbers of up to `whole_max` digits end in `.0`, as in
    /// `serde_json`.
    fn float<F: Copy + PartialEq + LowerExp + FromStr>(
        &mut self,
        number: F,
        exact_digits: u32,
        whole_max: usize,
    ) -> Scanned {
        self.fuel += FLOAT_FUEL;
        let count_digits = |text: &str| text.bytes().filter(u8::is_ascii_digit).count();
        let mut text = format!("{number:e}");
        let (mantissa, _) = text
            .split_once('e')
            .ok_or("has a number that is NaN or infinite")?;
        let digits = count_digits(mantissa);
        // Two texts of this length may be equally near. Rust specifies the choice only for a given precision: the even one.
        if digits > exact_digits as usize {
            let even = format!("{number:.*e}", digits - 1);
            if even.parse().ok() == Some(number) {
                text = even;
            }
        }
        let start = self.out.len();
        self.json(text.as_bytes(), 0)?;
        if !self.out[start..].contains('.') && count_digits(&self.out[start..]) <= whole_max {
            self.out.push_str(".0");
        }
        Ok(())
    }

    fn json(&mut self, bytes: &[u8], depth: usize) -> Scanned {
        let mut scanner = Scanner {
            is_entry: false,
            rest: utf8(bytes)?,
            out: std::mem::take(&mut self.out),
            bytes_max: self.bytes_max,
        };
        let (scanned, next) = (scanner.value(depth), scanner.peek());
        self.out = scanner.out;
        scanned.and(next.map_or(Ok(()), |_| Err(INVALID)))
    }
}

impl Json {
    /// Converts a JSON text to the form in which a module of interface 2 receives it.
    ///
    /// # Errors
    /// As for [`Self::parse`].
    pub fn to_binary(text: &str) -> Result<Vec<u8>, String> {
        let mut encoder = Encoder::default();
        encoder.json(text)?;
        Ok(encoder.out)
    }

    /// Converts a value from a module of interface 2.
    ///
    /// # Errors
    /// As for [`Self::parse`].
    pub fn from_binary(bytes: &[u8], bytes_max: usize) -> Result<Self, String> {
        Decoder::default().decode(bytes, bytes_max)
    }
}
