//! JSON from a module, checked and normalised before it enters the state.
//!
//! PostgreSQL must return exactly the value that the audit trail has hashed. Its `jsonb` rejects NUL and lone surrogates, drops
//! duplicate fields and rewrites exponents, so the first three are errors here and exponents are written out. The scanner is our
//! own because its output is replicated state, which must not change with a library's version.

pub(crate) mod binary;
mod raw;

use std::borrow::Cow;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::limits::JSON_DEPTH_MAX;
pub use raw::{RawJson, RawJsonRef};

/// Covers every double-precision number.
const EXPONENT_MAX: u32 = 400;
pub(crate) const NUMBER_DIGITS_MAX: usize = 2 * EXPONENT_MAX as usize;
/// Every integer of this many digits is also a double-precision number.
const EXACT_DIGITS_MAX: usize = 15;

/// A valid JSON text. It is stored as a string, and embedded as it is in other JSON.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Json(Arc<str>);

impl Json {
    /// The value `null`.
    #[must_use]
    pub fn null() -> Self {
        Self("null".into())
    }

    /// Checks a text, and removes its blanks and exponents.
    ///
    /// # Errors
    /// The reason, as a phrase such as "is not valid JSON".
    pub fn parse(bytes: &[u8], bytes_max: usize) -> Result<Self, String> {
        Self::scan(bytes, bytes_max, false)
    }

    /// As [`Self::parse`], for the value of an entry. A large number with an exponent ends in `.0`, because clients would
    /// otherwise read 6.022e23 back as an integer that differs from their float.
    ///
    /// # Errors
    /// As [`Self::parse`].
    pub fn parse_value(bytes: &[u8], bytes_max: usize) -> Result<Self, String> {
        Self::scan(bytes, bytes_max, true)
    }

    fn scan(bytes: &[u8], bytes_max: usize, is_entry: bool) -> Result<Self, String> {
        let too_long = |remark| format!("is longer than {bytes_max} bytes{remark}");
        if bytes.len() > bytes_max {
            return Err(too_long(""));
        }
        let mut scanner = Scanner {
            rest: str::from_utf8(bytes).map_err(|_| "is not UTF-8")?,
            out: String::with_capacity(bytes.len()),
            bytes_max,
            is_entry,
        };
        let scanned = scanner.value(0);
        if scanner.out.len() > bytes_max {
            return Err(too_long(match is_entry {
                true => " once its numbers are written without exponents",
                false => "",
            }));
        }
        scanned?;
        match scanner.peek() {
            None => Ok(Self(scanner.out.into())),
            Some(_) => Err(INVALID.to_owned()),
        }
    }

    /// For a text that comes from another [`Json`].
    pub(crate) fn from_checked(json: &str) -> Self {
        Self(json.into())
    }

    /// A string. Control characters become blanks, because PostgreSQL cannot store NUL.
    pub(crate) fn text(text: &str) -> Self {
        let escaped = text.replace('\\', r"\\").replace('"', "\\\"");
        Self(format!("\"{}\"", escaped.replace(|c| c < ' ', " ")).into())
    }

    /// An object. The names must differ, and need no escapes.
    pub(crate) fn object(fields: &[(&str, Self)]) -> Self {
        let fields = fields
            .iter()
            .map(|(name, value)| format!("\"{name}\":{}", value.0));
        Self(format!("{{{}}}", fields.collect::<Vec<_>>().join(",")).into())
    }

    /// The text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl Serialize for Json {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if !serializer.is_human_readable() {
            return serializer.serialize_str(&self.0);
        }
        RawJsonRef(&self.0).serialize(serializer)
    }
}

/// Copies a text once, without a `String` in between.
struct ArcStrVisitor;

impl serde::de::Visitor<'_> for ArcStrVisitor {
    type Value = Arc<str>;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a string")
    }

    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Arc<str>, E> {
        Ok(text.into())
    }
}

impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Self(match deserializer.is_human_readable() {
            true => RawJson::deserialize(deserializer)?.get().into(),
            false => deserializer.deserialize_string(ArcStrVisitor)?,
        }))
    }
}

const INVALID: &str = "is not valid JSON";
const TOO_DEEP: &str = "is nested more than 32 levels deep";
const DUPLICATE_FIELD: &str = "has an object with the same field twice";
const HAS_NUL: &str = "has a NUL character, which PostgreSQL cannot store";

type Scanned<T = ()> = Result<T, &'static str>;

/// The string at the start of `text`, with its quotes, and whether it has escapes.
fn quoted_prefix(text: &str) -> Scanned<(&str, bool)> {
    if !text.starts_with('"') {
        return Err(INVALID);
    }
    // Without branches, a block is tested with a few vector instructions.
    let is_special = |byte: u8| (byte == b'"') | (byte == b'\\') | (byte < 0x20);
    let (blocks, _) = text.as_bytes()[1..].as_chunks::<16>();
    let plain = blocks.iter().take_while(|block| {
        !block
            .iter()
            .fold(false, |any, byte| any | is_special(*byte))
    });
    let (mut end, mut has_escapes) = (1 + 16 * plain.count(), false);
    loop {
        match text.as_bytes().get(end).ok_or(INVALID)? {
            b'"' => return Ok((&text[..=end], has_escapes)),
            b'\\' => (end, has_escapes) = (end + 2, true),
            0..0x20 => return Err(INVALID),
            _ => end += 1,
        }
    }
}

fn unquote(quoted: &str, has_escapes: bool) -> Scanned<Cow<'_, str>> {
    Ok(match has_escapes {
        true => Cow::Owned(serde_json::from_str(quoted).map_err(|_| INVALID)?),
        false => Cow::Borrowed(&quoted[1..quoted.len() - 1]),
    })
}

struct Scanner<'a> {
    rest: &'a str,
    out: String,
    bytes_max: usize,
    /// The value of an entry is checked before it enters the log, so its errors are not replicated, and may say more.
    is_entry: bool,
}

impl<'a> Scanner<'a> {
    fn peek(&mut self) -> Option<u8> {
        self.rest = self.rest.trim_start_matches([' ', '\t', '\n', '\r']);
        self.rest.bytes().next()
    }

    /// Copies `token` if it comes next.
    fn copy_token(&mut self, token: &str) -> bool {
        self.peek();
        let rest = self.rest.strip_prefix(token);
        if let Some(rest) = rest {
            self.rest = rest;
            self.out.push_str(token);
        }
        rest.is_some()
    }

    fn expect(&mut self, token: &str) -> Scanned {
        self.copy_token(token).then_some(()).ok_or(INVALID)
    }

    fn value(&mut self, depth: usize) -> Scanned {
        if self.out.len() > self.bytes_max {
            return Err(INVALID);
        }
        match self.peek().ok_or(INVALID)? {
            b'{' | b'[' if depth == JSON_DEPTH_MAX => Err(TOO_DEEP),
            b'{' => self.object(depth + 1),
            b'[' => self.list(("[", "]"), |scanner| scanner.value(depth + 1)),
            b'"' => self.string().map(drop),
            b't' => self.expect("true"),
            b'f' => self.expect("false"),
            b'n' => self.expect("null"),
            _ => self.number(),
        }
    }

    fn list(
        &mut self,
        (open, close): (&str, &str),
        mut element: impl FnMut(&mut Self) -> Scanned,
    ) -> Scanned {
        self.expect(open)?;
        if self.copy_token(close) {
            return Ok(());
        }
        loop {
            element(self)?;
            if !self.copy_token(",") {
                return self.expect(close);
            }
        }
    }

    fn object(&mut self, depth: usize) -> Scanned {
        let mut names = Vec::new();
        self.list(("{", "}"), |scanner| {
            names.push(scanner.string()?);
            scanner.expect(":")?;
            scanner.value(depth)
        })?;
        names.sort_unstable();
        match names.windows(2).any(|pair| pair[0] == pair[1]) {
            true => Err(DUPLICATE_FIELD),
            false => Ok(()),
        }
    }

    fn string(&mut self) -> Scanned<Cow<'a, str>> {
        self.peek();
        let (quoted, has_escapes) = quoted_prefix(self.rest)?;
        self.rest = &self.rest[quoted.len()..];
        self.out.push_str(quoted);
        let text = unquote(quoted, has_escapes)?;
        match has_escapes && text.contains('\0') {
            true => Err(HAS_NUL),
            false => Ok(text),
        }
    }

    /// Skips the next character if it is one of `options`, and returns it.
    fn skip(&mut self, options: &[char]) -> Option<char> {
        let next = self.rest.chars().next().filter(|c| options.contains(c))?;
        self.rest = &self.rest[1..];
        Some(next)
    }

    fn digits(&mut self) -> Scanned<&'a str> {
        let count = self.rest.bytes().take_while(u8::is_ascii_digit).count();
        let digits;
        (digits, self.rest) = self.rest.split_at(count);
        (count > 0).then_some(digits).ok_or(INVALID)
    }

    fn number(&mut self) -> Scanned {
        let is_negative = self.skip(&['-']).is_some();
        let whole = self.digits()?;
        if whole.len() > 1 && whole.starts_with('0') {
            return Err(INVALID);
        }
        let fraction = match self.skip(&['.']) {
            Some(_) => self.digits()?,
            None => "",
        };
        let (mut left, mut right) = (0, 0);
        if self.skip(&['e', 'E']).is_some() {
            let shift = match self.skip(&['+', '-']) {
                Some('-') => &mut left,
                _ => &mut right,
            };
            *shift = self.digits()?.parse().unwrap_or(u32::MAX);
        }
        let is_too_long = whole.len() + fraction.len() > NUMBER_DIGITS_MAX;
        if is_too_long && self.is_entry {
            return Err("has a number of more than 800 digits: send it as a string");
        }
        if is_too_long || left.max(right) > EXPONENT_MAX {
            return Err("has a number beyond the range of double precision");
        }
        if is_negative && whole.bytes().chain(fraction.bytes()).any(|d| d != b'0') {
            self.out.push('-');
        }
        if left == right {
            self.push_decimal(whole, fraction);
            return Ok(());
        }
        let (left, right) = (left as usize, right as usize);
        let padding = right.saturating_sub(fraction.len());
        let digits = [&"0".repeat(left), whole, fraction, &"0".repeat(padding)].concat();
        let (whole, fraction) = digits.split_at(whole.len() + right);
        let zeros = whole.bytes().take_while(|digit| *digit == b'0').count();
        self.push_decimal(&whole[zeros.min(whole.len() - 1)..], fraction);
        if self.is_entry && fraction.is_empty() && whole.len() - zeros > EXACT_DIGITS_MAX {
            self.out.push_str(".0");
        }
        Ok(())
    }

    fn push_decimal(&mut self, whole: &str, fraction: &str) {
        self.out.push_str(whole);
        if !fraction.is_empty() {
            self.out.push('.');
            self.out.push_str(fraction);
        }
    }
}
