//! Builders for the requests to a space. An argument that cannot be sent is reported by the call.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::time::Duration;

use serde::Serialize;

use super::replies::Entry;
use crate::error::Error;
use crate::message::Quoted;
use crate::shared::encode;

/// JSON text, or the reason why a value has none.
type Encoded = Result<String, String>;

/// Rounds up, so that a short duration does not become 0.
pub(super) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX)
}

/// A JSON object that is written field by field, so values keep their digits and are serialised once.
#[derive(Clone, Debug, Default)]
pub(super) struct Fields {
    text: String,
    error: Option<String>,
}

impl Fields {
    fn raw(mut self, name: &str, json: Encoded) -> Self {
        match json {
            Ok(json) => {
                let separator = if self.text.is_empty() { '{' } else { ',' };
                // Writing to a string cannot fail.
                let _ = write!(self.text, "{separator}{}:{json}", Quoted(name));
            }
            Err(error) => self.error = Some(error),
        }
        self
    }

    pub(super) fn with(self, name: &str, value: impl Serialize) -> Self {
        self.raw(name, encode(&value))
    }

    pub(super) fn optional(self, name: &str, value: Option<impl Serialize>) -> Self {
        match value {
            Some(value) => self.with(name, value),
            None => self,
        }
    }

    /// Needs at least one field.
    fn close(self) -> Encoded {
        match self.error {
            Some(error) => Err(error),
            None => Ok(self.text + "}"),
        }
    }

    pub(super) fn finish(self) -> Result<String, Error> {
        self.close().map_err(|error| Error::unsendable(&error))
    }
}

/// The lifetime and the condition of a write or a patch.
#[derive(Clone, Copy, Debug, Default)]
#[must_use]
pub struct Options {
    ttl_ms: Option<u64>,
    if_version: Option<u64>,
    delay_ms: Option<u64>,
    kind: Option<&'static str>,
}

impl Options {
    /// No condition. A write gets the space's default lifetime, and a patch keeps the entry's deadline.
    pub fn new() -> Self {
        Self::default()
    }

    /// Lets the entry expire after this time, which counts as at least a millisecond.
    pub fn ttl(mut self, ttl: Duration) -> Self {
        self.ttl_ms = Some(millis(ttl).max(1));
        self
    }

    /// Lets no take get the entry before this time has passed. A patch rejects it.
    pub fn delay(mut self, delay: Duration) -> Self {
        self.delay_ms = (!delay.is_zero()).then(|| millis(delay));
        self
    }

    /// For a write: lets only a take of its key get the entry, so that no worker mistakes it for a job.
    pub fn result(mut self) -> Self {
        self.kind = Some("result");
        self
    }

    /// Keeps the entry until it is deleted, despite the space's default lifetime.
    pub fn no_expiry(mut self) -> Self {
        self.ttl_ms = Some(0);
        self
    }

    /// Fails with `version_conflict` unless the entry has this version. An absent entry has version 0.
    pub fn if_version(mut self, version: u64) -> Self {
        self.if_version = Some(version);
        self
    }

    /// Fails with `version_conflict` if the entry exists.
    pub fn if_absent(self) -> Self {
        self.if_version(0)
    }

    pub(super) fn add_to(self, fields: Fields) -> Fields {
        let fields = fields.optional("ttl_ms", self.ttl_ms);
        let fields = fields
            .optional("delay_ms", self.delay_ms)
            .optional("kind", self.kind);
        fields.optional("if_version", self.if_version)
    }
}

/// Selects entries by the start of their keys, or by indexed fields. A field is a dotted path, such as `user.id`.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Filter {
    prefix: Option<String>,
    equal: BTreeMap<String, Encoded>,
    ranges: BTreeMap<String, Fields>,
}

impl Filter {
    /// Selects every entry, until conditions are added.
    pub fn all() -> Self {
        Self::default()
    }

    /// Selects the keys that start with `prefix`. This needs no index.
    pub fn prefix(prefix: &str) -> Self {
        Self {
            prefix: Some(prefix.to_owned()),
            ..Self::default()
        }
    }

    /// Requires the field to have this text, number or boolean.
    pub fn equal(mut self, field: &str, value: &impl Serialize) -> Self {
        self.equal.insert(field.to_owned(), encode(value));
        self
    }

    /// Sets an exclusive lower bound. Only one field can have bounds.
    pub fn gt(self, field: &str, value: &impl Serialize) -> Self {
        self.bound(field, "gt", value)
    }

    /// Sets an inclusive lower bound.
    pub fn gte(self, field: &str, value: &impl Serialize) -> Self {
        self.bound(field, "gte", value)
    }

    /// Sets an exclusive upper bound.
    pub fn lt(self, field: &str, value: &impl Serialize) -> Self {
        self.bound(field, "lt", value)
    }

    /// Sets an inclusive upper bound.
    pub fn lte(self, field: &str, value: &impl Serialize) -> Self {
        self.bound(field, "lte", value)
    }

    fn bound(mut self, field: &str, operator: &str, value: &impl Serialize) -> Self {
        let range = self.ranges.remove(field).unwrap_or_default();
        self.ranges
            .insert(field.to_owned(), range.with(operator, value));
        self
    }

    pub(super) fn add_to(&self, fields: Fields) -> Fields {
        let fields = fields.optional("prefix", self.prefix.as_deref());
        if self.equal.is_empty() && self.ranges.is_empty() {
            return fields;
        }
        let mut conditions = Fields::default();
        for (field, value) in &self.equal {
            conditions = conditions.raw(field, value.clone());
        }
        for (field, range) in &self.ranges {
            let range = match self.equal.contains_key(field) {
                true => Err(format!("give `{field}` either a value or bounds")),
                false => range.clone().close(),
            };
            conditions = conditions.raw(field, range);
        }
        fields.raw("where", conditions.close())
    }
}

/// Each entry is in one state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum State {
    /// Any take can get it.
    Waiting,
    /// Its delay has not ended.
    Delayed,
    /// A job that is being worked on, or a lock.
    Leased,
    /// A job that has used up its attempts.
    Dead,
    /// See [`Options::result`].
    Result,
}

/// A request for entries in the order of their keys, or of the index that fits the filter.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Query {
    filter: Filter,
    limit: Option<u32>,
    after: Option<String>,
    reverse: bool,
    state: Option<State>,
    pub(super) partial: bool,
}

impl Query {
    /// Starts at the first match.
    pub fn new(filter: Filter) -> Self {
        Self {
            filter,
            ..Self::default()
        }
    }

    /// Sets the most entries in a page, from 1 to 1,000. The default is 100.
    pub fn limit(mut self, limit: u32) -> Self {
        self.limit = Some(limit);
        self
    }

    /// Continues after the page whose [`next`](super::Page::next) is `cursor`.
    pub fn after(mut self, cursor: &str) -> Self {
        self.after = Some(cursor.to_owned());
        self
    }

    /// Starts with the highest key or value.
    pub fn reverse(mut self) -> Self {
        self.reverse = true;
        self
    }

    /// Selects only the entries in this state.
    pub fn state(mut self, state: State) -> Self {
        self.state = Some(state);
        self
    }

    /// Leaves out the partitions that are down, instead of failing.
    pub fn partial(mut self) -> Self {
        self.partial = true;
        self
    }

    pub(super) fn add_to(&self, fields: Fields) -> Fields {
        self.filter
            .add_to(fields)
            .optional("limit", self.limit)
            .optional("after", self.after.as_deref())
            .optional("reverse", self.reverse.then_some(true))
            .optional("state", self.state)
            .optional("partial", self.partial.then_some(true))
    }
}

/// A request for one entry that no other taker gets.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Take {
    key: Option<String>,
    filter: Filter,
    group: Option<String>,
    pub(super) lease: Option<Duration>,
    pub(super) wait: Duration,
    pub(super) creates: bool,
    pub(super) is_tentative: bool,
}

impl Take {
    /// Takes the entry with this key. Without [`Self::lease`], it is removed at once.
    pub fn key(key: &str) -> Self {
        Self {
            key: Some(key.to_owned()),
            ..Self::default()
        }
    }

    /// Takes any match, by default under a lease of 30 seconds.
    pub fn matching(filter: Filter) -> Self {
        Self {
            filter,
            ..Self::default()
        }
    }

    /// Takes only keys that begin with `{group}`. Without [`Self::lease`], the entry is removed at once.
    pub fn group(mut self, group: &str) -> Self {
        self.group = Some(group.to_owned());
        self
    }

    /// Lets the entry return after this time, unless it is acknowledged or the lease is renewed.
    pub fn lease(mut self, lease: Duration) -> Self {
        self.lease = Some(lease);
        self
    }

    /// Waits this long for an entry; with [`Duration::MAX`], for ever. A reconnection can add up to 20 seconds.
    pub fn wait(mut self, wait: Duration) -> Self {
        self.wait = wait;
        self
    }

    pub(super) fn add_to(&self, fields: Fields) -> Fields {
        self.filter
            .add_to(fields)
            .optional("key", self.key.as_deref())
            .optional("group", self.group.as_deref())
            .optional("lease_ms", self.lease.map(millis))
            .optional("create", self.creates.then_some(true))
            .optional("tentative", self.is_tentative.then_some(true))
    }
}

/// Up to 128 operations that are applied in order, all or none. Their keys must begin with the same `{group}`.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Batch(Vec<Encoded>);

impl Batch {
    /// An empty batch.
    pub fn new() -> Self {
        Self::default()
    }

    fn push(mut self, operation: &str, key: &str, fields: Fields) -> Self {
        self.0
            .push(fields.with("op", operation).with("key", key).close());
        self
    }

    /// Creates or replaces an entry.
    pub fn write(self, key: &str, value: &impl Serialize, options: Options) -> Self {
        self.push(
            "write",
            key,
            options.add_to(Fields::default().with("value", value)),
        )
    }

    /// Applies a merge patch to an existing entry.
    pub fn patch(self, key: &str, patch: &impl Serialize, options: Options) -> Self {
        self.push(
            "patch",
            key,
            options.add_to(Fields::default().with("patch", patch)),
        )
    }

    /// Restarts an entry's lifetime.
    pub fn touch(self, key: &str, options: Options) -> Self {
        self.push("touch", key, options.add_to(Fields::default()))
    }

    /// Returns a dead job to its queue.
    pub fn retry(self, key: &str) -> Self {
        self.push("retry", key, Fields::default())
    }

    /// Deletes an entry, if it exists.
    pub fn delete(self, key: &str) -> Self {
        self.push("delete", key, Fields::default())
    }

    /// Adds to the value, or to one of its fields.
    pub fn increment(self, key: &str, field: Option<&str>, by: i64) -> Self {
        self.push(
            "increment",
            key,
            Fields::default().optional("field", field).with("by", by),
        )
    }

    /// Acknowledges a leased entry, so that a job's results are written only if its lease still holds.
    pub fn ack<T>(self, entry: &Entry<T>) -> Self {
        self.push(
            "ack",
            &entry.key,
            Fields::default().with("version", entry.version),
        )
    }

    /// Fails the batch with `version_conflict` unless the entry has this version. An absent entry has version 0.
    pub fn check(self, key: &str, version: u64) -> Self {
        self.push("check", key, Fields::default().with("if_version", version))
    }

    pub(super) fn add_to(&self, fields: Fields) -> Fields {
        let operations: Result<Vec<String>, String> = self.0.iter().cloned().collect();
        fields.raw(
            "operations",
            operations.map(|all| format!("[{}]", all.join(","))),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filters_keep_their_digits_and_report_bad_conditions() {
        let text = |filter: &Filter| filter.add_to(Fields::default()).close();
        let filter = Filter::all()
            .equal("a", &"x")
            .gte("b", &1)
            .lt("b", &(1_u128 << 64));
        assert_eq!(
            text(&filter).unwrap(),
            r#"{"where":{"a":"x","b":{"gte":1,"lt":18446744073709551616}}}"#
        );
        assert!(text(&filter.equal("b", &2)).is_err());
        assert!(text(&Filter::all().gt("b", &f64::NAN)).is_err());
    }
}
