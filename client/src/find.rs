//! Requests and responses for the listings and indexes of deployed units.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use crate::finite;

/// A query of a listing or an index, for [`Client::unit_find`](crate::Client::unit_find).
#[derive(Clone, Debug, Serialize)]
#[must_use]
pub struct Find {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    equal: Vec<Box<RawValue>>,
    #[serde(flatten)]
    options: BTreeMap<&'static str, Box<RawValue>>,
    /// Why a value cannot be sent, which the call reports.
    #[serde(skip)]
    pub(crate) error: Option<String>,
}

impl Find {
    /// Selects everything in the listing or index `name` of an entity type, such as `bank/account`.
    pub fn new(entity_type: &str, name: &str) -> Self {
        let empty = Self {
            equal: Vec::new(),
            options: BTreeMap::new(),
            error: None,
        };
        empty.with("entity_type", &entity_type).with("name", &name)
    }

    fn encode(&mut self, value: &impl Serialize) -> Box<RawValue> {
        let json = finite::to_vec(value).and_then(|json| serde_json::from_slice(&json));
        json.unwrap_or_else(|error| {
            self.error = Some(error.to_string());
            Box::default()
        })
    }

    fn with(mut self, option: &'static str, value: &impl Serialize) -> Self {
        let value = self.encode(value);
        self.options.insert(option, value);
        self
    }

    /// Selects the IDs of a listing, or the texts in the first field that is not fixed, that start with this.
    pub fn prefix(self, prefix: &str) -> Self {
        self.with("prefix", &prefix)
    }

    /// Fixes the value of the index's next field. In an index of the caller's own rows, the first field is fixed already.
    pub fn equal(mut self, value: &impl Serialize) -> Self {
        let value = self.encode(value);
        self.equal.push(value);
        self
    }

    /// Sets the inclusive lower bound of the first field that is not fixed.
    pub fn from(self, value: &impl Serialize) -> Self {
        self.with("from", value)
    }

    /// Sets the exclusive lower bound of the first field that is not fixed.
    pub fn above(self, value: &impl Serialize) -> Self {
        self.with("above", value)
    }

    /// Sets the inclusive upper bound of the first field that is not fixed.
    pub fn to(self, value: &impl Serialize) -> Self {
        self.with("to", value)
    }

    /// Sets the exclusive upper bound of the first field that is not fixed.
    pub fn below(self, value: &impl Serialize) -> Self {
        self.with("below", value)
    }

    /// Starts with the index's highest values.
    pub fn reverse(self) -> Self {
        self.with("reverse", &true)
    }

    /// Sets the most items in a page, from 1 to 1,000. The default is 100.
    pub fn limit(self, limit: u32) -> Self {
        self.with("limit", &limit)
    }

    /// Continues after the page whose [`Found::next`] is `cursor`.
    pub fn after(self, cursor: &str) -> Self {
        self.with("after", &cursor)
    }

    /// Leaves out the partitions that are down, instead of failing.
    pub fn partial(self) -> Self {
        self.with("partial", &true)
    }
}

/// One page of a listing or an index.
#[derive(Clone, Debug, Deserialize)]
#[non_exhaustive]
pub struct Found<T> {
    /// May be fewer than the limit, although more follow.
    pub items: Vec<FoundItem<T>>,
    /// The cursor for [`Find::after`]; `None` on the last page.
    pub next: Option<String>,
    /// With [`Find::partial`]: whether items may be missing.
    #[serde(default)]
    pub is_partial: bool,
}

/// An entity's state, or one of its rows.
#[derive(Clone, Debug, Deserialize)]
#[non_exhaustive]
pub struct FoundItem<T> {
    /// The entity's ID, without its unit and type.
    pub id: String,
    /// The row's key, for an index on a collection.
    pub key: Option<String>,
    /// The state or the row. A listing has `null` for an entity without a state, so read it into an `Option`.
    pub value: T,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_keep_their_digits_and_nan_is_an_error() {
        let find = Find::new("a/b", "c").equal(&"x").below(&(1_u128 << 64));
        assert_eq!(
            serde_json::to_string(&find).unwrap(),
            r#"{"equal":["x"],"below":18446744073709551616,"entity_type":"a/b","name":"c"}"#
        );
        assert!(find.error.is_none());
        assert!(find.above(&f64::NAN).error.is_some());
    }
}
