//! Turns a query's conditions and cursor into a range of entries.
//!
//! An *entry* is the byte-encoded sort key of one row in an index.

use serde::{Deserialize, Serialize};

use super::extract::unquote;
use super::scalar::TEXT;
use super::{Index, Order};
use crate::json::Json;

/// Sorts after every tag and every byte of UTF-8.
const MAX_BYTE: u8 = u8::MAX;

/// A half-open range of entries. Its start is never above its end.
pub type Bounds = std::ops::Range<Vec<u8>>;

/// The lower or upper bound of a [`Range`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Edge {
    /// A scalar.
    pub value: Json,
    /// Whether rows with this value match.
    pub inclusive: bool,
}

/// Selects a page of an index.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Range {
    /// The values of the leading fields.
    pub equal: Vec<Json>,
    /// The lowest value of the next field.
    pub lower: Option<Edge>,
    /// Its highest value.
    pub upper: Option<Edge>,
    /// The [`cursor`] at which the previous page has ended. Its row need not exist any more.
    pub after: Option<String>,
    /// Whether the highest entry comes first.
    pub reverse: bool,
    /// The most rows in the page.
    pub limit: u32,
}

/// The cursor of the page that follows an entry.
#[must_use]
pub fn cursor(entry: &[u8]) -> String {
    let digits = entry.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    digits
        .filter_map(|digit| char::from_digit(digit.into(), 16))
        .collect()
}

/// The inverse of [`cursor`].
#[must_use]
pub fn decode_cursor(cursor: &str) -> Option<Vec<u8>> {
    let digit = |byte: &u8| char::from(*byte).to_digit(16);
    let pairs = cursor.as_bytes().chunks(2);
    pairs
        .map(|pair| Some((digit(&pair[0])? * 16 + digit(pair.get(1)?)?) as u8))
        .collect()
}

impl Range {
    /// Removes the number that follows the cursor's last dot. Such *marks* tell which version of an index a cursor is from.
    pub(crate) fn take_mark(&mut self) -> Option<u32> {
        let cursor = self.after.as_mut()?;
        let dot = cursor.rfind('.')?;
        let mark = cursor[dot + 1..].parse().ok()?;
        cursor.truncate(dot);
        Some(mark)
    }

    /// The entries that match and follow the cursor.
    ///
    /// # Errors
    /// A message for the caller.
    pub fn bounds(&self, index: &Index) -> Result<Bounds, String> {
        self.prefixed_bounds(index, "")
    }

    /// Unless `prefix` is empty, the field after the equal ones must also start with it.
    pub(crate) fn prefixed_bounds(&self, index: &Index, prefix: &str) -> Result<Bounds, String> {
        let field = |at: usize| {
            index.fields.get(at).ok_or_else(|| {
                let paths: Vec<_> = index.fields.iter().map(|field| &*field.path).collect();
                format!(
                    "there are more conditions than the index has fields ({})",
                    paths.join(", ")
                )
            })
        };
        let mut equal = Vec::new();
        for (at, value) in self.equal.iter().enumerate() {
            field(at)?.encode(value.as_str(), &mut equal)?;
        }
        let mut start = equal.clone();
        if !prefix.is_empty() {
            if field(self.equal.len())?.order != Order::Plain || prefix.contains('\0') {
                return Err("a prefix applies only to plain text: use a range".to_owned());
            }
            start.push(TEXT);
            start.extend_from_slice(prefix.as_bytes());
        }
        self.narrow(start, MAX_BYTE, |value| {
            let mut entry = equal.clone();
            field(self.equal.len())?.encode(value.as_str(), &mut entry)?;
            Ok(entry)
        })
    }

    /// The bounds of a listing, whose edges are IDs.
    pub(crate) fn id_bounds(&self, prefix: &str) -> Result<Bounds, String> {
        if !self.equal.is_empty() {
            return Err("a listing has no fields: use a prefix, or declare an index".to_owned());
        }
        self.narrow(prefix.into(), 0, |id| {
            Ok(unquote(id.as_str())
                .ok_or("an ID is a text")?
                .as_bytes()
                .to_vec())
        })
    }

    /// Applies the edges and the cursor to the entries that begin with `prefix`. An encoded value followed by `beyond` sorts
    /// right after the entries with that value. No cursor can widen the range, so a forged one reveals nothing.
    fn narrow(
        &self,
        prefix: Vec<u8>,
        beyond: u8,
        encode: impl Fn(&Json) -> Result<Vec<u8>, String>,
    ) -> Result<Bounds, String> {
        let with_suffix = |mut entry: Vec<u8>, byte: Option<u8>| {
            entry.extend(byte);
            entry
        };
        let after = self.after.as_deref().map(|cursor| {
            let entry = decode_cursor(cursor)
                .filter(|entry| !entry.is_empty() && entry.starts_with(&prefix));
            entry.ok_or("the cursor is not from this query: start again without it")
        });
        let (mut end, mut start) = (with_suffix(prefix.clone(), Some(MAX_BYTE)), prefix);
        if let Some(Edge { value, inclusive }) = &self.lower {
            start = start.max(with_suffix(encode(value)?, (!inclusive).then_some(beyond)));
        }
        if let Some(Edge { value, inclusive }) = &self.upper {
            end = end.min(with_suffix(encode(value)?, inclusive.then_some(beyond)));
        }
        match after.transpose()? {
            Some(entry) if self.reverse => end = end.min(entry),
            Some(entry) => start = start.max(with_suffix(entry, Some(0))),
            None => {}
        }
        if end < start {
            end.clone_from(&start);
        }
        Ok(start..end)
    }
}
