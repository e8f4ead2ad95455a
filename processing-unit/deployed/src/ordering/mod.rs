//! The entries of indexes: byte strings that sort as their values do.
//!
//! ```text
//!   within an entity:        value … value │ row's key
//!   over a type's entities:  value … value │ entity's ID │ 0 │ row's key
//!   a listing:                               entity's ID
//! ```
//!
//! Values sort as `null`, `false`, `true`, numbers, times, texts. Numbers compare exactly, and texts by their UTF-8 bytes. No
//! encoded value is a prefix of another, and the byte after a value is never 0xFF, so each query is one range of entries.
//! Handlers see this order and may store cursors, so the encoding never changes.

// The SDK's test harness needs the same order, and must build without this crate.
#[path = "../../../../sdk/src/ordering/extract.rs"]
pub(crate) mod extract;
mod range;
#[path = "../../../../sdk/src/ordering/scalar.rs"]
mod scalar;
#[cfg(test)]
mod tests;
#[path = "../../../../sdk/src/ordering/time.rs"]
mod time;

use serde::{Deserialize, Serialize};

pub use range::{Bounds, Edge, Range, cursor, decode_cursor};
pub(crate) use scalar::tags_of_type;

/// The definition of an index.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Index {
    /// The most significant first.
    pub fields: Vec<Field>,
    /// Whether a caller finds only the rows whose first field is the caller's user ID.
    pub own: bool,
}

/// An indexed field. Snapshots store this type by field position.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Field {
    /// A dotted path, such as `seat.row`.
    pub path: String,
    /// Follows from the field's schema at deployment.
    pub order: Order,
}

/// How the strings in a field sort.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Order {
    /// As texts.
    Plain,
    /// As numbers.
    Decimal,
    /// As the instants of RFC 3339 times.
    Time,
    /// Likewise, and a time without an offset counts as UTC.
    TimeAssumingUtc,
    /// As numbers if they are numeric, and otherwise as texts.
    DecimalOrText,
}

impl Field {
    pub(crate) fn encode(&self, json: &str, out: &mut Vec<u8>) -> Result<(), String> {
        let order = match self.order {
            Order::DecimalOrText => Order::Decimal,
            other => other,
        };
        scalar::encode(json, order, out)
            .or_else(|problem| match json.strip_suffix('"') {
                Some(start) if self.order == Order::TimeAssumingUtc => {
                    scalar::encode(&format!("{start}Z\""), self.order, out)
                }
                Some(_) if self.order == Order::DecimalOrText => {
                    scalar::encode(json, Order::Plain, out)
                }
                _ => Err(problem),
            })
            .map_err(|problem| format!("the indexed field `{}` {problem}", self.path))
    }
}

impl Index {
    /// Appends the indexed values of a row, given as the text of a [`Json`](crate::Json). Returns `false` if the row lacks a
    /// field. `out` changes only if the result is `true`.
    ///
    /// # Errors
    /// A message that names a field which cannot be indexed.
    pub fn encode(&self, json: &str, out: &mut Vec<u8>) -> Result<bool, String> {
        let start = out.len();
        let mut result = Ok(true);
        for field in &self.fields {
            let Some(value) = extract::field(json, &field.path) else {
                result = Ok(false);
                break;
            };
            result = result.and_then(|_| field.encode(value, out).map(|()| true));
        }
        if result != Ok(true) {
            out.truncate(start);
        }
        result
    }

    /// Splits an entry into its values and the text after them.
    #[must_use]
    pub fn split<'a>(&self, entry: &'a [u8]) -> (&'a [u8], &'a str) {
        let end = self
            .fields
            .iter()
            .fold(0, |at, _| at + scalar::length(&entry[at..]));
        let (values, rest) = entry.split_at(end);
        (values, str::from_utf8(rest).unwrap_or_default())
    }
}

/// Completes an entry of an index over a type's entities. The key of a state is empty.
pub fn push_owner(out: &mut Vec<u8>, id: &str, key: &str) {
    out.extend_from_slice(id.as_bytes());
    out.push(0);
    out.extend_from_slice(key.as_bytes());
}

/// The ID and the key that [`push_owner`] has written.
#[must_use]
pub fn split_owner(rest: &str) -> (&str, &str) {
    rest.split_once('\0').unwrap_or((rest, ""))
}
