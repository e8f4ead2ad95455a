//! Turns a filter into one range of *positions*, and merges pages by them.
//!
//! Without conditions, an entry's position is its key. In an index it is the [encoded](crate::ordering) values, then the key.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::entry::{Entry, EntryChange, group_of};
use super::marks::EntryKind;
use super::rejection::{Code, Rejection};
use crate::json::{Json, RawJsonRef};
use crate::limits::{ID_BYTES_MAX, INDEX_FIELDS_MAX, PAGE_BYTES_MAX, PAYLOAD_BYTES_MAX};
use crate::names::group_key;
use crate::ordering::{Bounds, Edge, Field, Index, cursor, decode_cursor, extract, tags_of_type};

/// Stands for a missing field after the first, so that a query on the leading fields still finds the entry.
const MISSING: u8 = 0;
/// Sorts after every tag and every byte of UTF-8.
pub(super) const MAX_BYTE: u8 = u8::MAX;

/// Selects entries. The default selects all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Filter {
    /// The key prefix. A group is the prefix `{group}`.
    pub prefix: String,
    /// By the fields' dotted paths.
    pub conditions: BTreeMap<String, Condition>,
}

/// A condition on one field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Condition {
    /// The field has this scalar.
    Equal(Json),
    /// The lower and the upper end. Only values of the ends' type match.
    Range(Option<Edge>, Option<Edge>),
}

fn members(json: &str) -> Option<BTreeMap<String, RawJsonRef<'_>>> {
    serde_json::from_str(json).ok()
}

impl Condition {
    fn parse(json: &str) -> Option<Self> {
        let Some(operators) = members(json) else {
            return Some(Self::Equal(Json::from_checked(json)));
        };
        let (mut lower, mut upper) = (None, None);
        for (operator, value) in &operators {
            let end = match operator.as_str() {
                "gt" | "gte" if lower.is_none() => &mut lower,
                "lt" | "lte" if upper.is_none() => &mut upper,
                _ => return None,
            };
            *end = Some(Edge {
                value: Json::from_checked(value.get()),
                inclusive: operator.ends_with('e'),
            });
        }
        (!operators.is_empty()).then_some(Self::Range(lower, upper))
    }
}

impl Filter {
    /// Reads a request's `group`, `prefix`, and the JSON text of its `where`. With a group, the prefix may leave out `{group}`.
    ///
    /// # Errors
    /// A message for the caller.
    pub fn parse(
        group: Option<&str>,
        prefix: Option<&str>,
        conditions: Option<&str>,
    ) -> Result<Self, String> {
        let prefix = prefix.unwrap_or_default();
        let prefix = match group {
            Some(group) if group_of(prefix).is_none() => format!("{{{group}}}{prefix}"),
            _ => prefix.to_owned(),
        };
        if group.is_some() && group != group_of(&prefix) {
            return Err(
                "`group` is a name without braces, and `prefix` may not name another group"
                    .to_owned(),
            );
        }
        if prefix.len() > ID_BYTES_MAX {
            return Err(format!(
                "a prefix has at most {ID_BYTES_MAX} bytes, as a key does"
            ));
        }
        let json = Json::parse(conditions.unwrap_or("{}").as_bytes(), PAYLOAD_BYTES_MAX)
            .map_err(|problem| format!("`where` {problem}"))?;
        let fields = members(json.as_str())
            .ok_or(r#"`where` is an object, such as {"state":"new","age":{"gte":18}}"#)?;
        let conditions = fields.into_iter().map(|(path, value)| match Condition::parse(value.get()) {
            Some(condition) => Ok((path, condition)),
            None => Err(format!(
                "the condition on `{path}` is a value, or a range with one of `gt` and `gte`, one of `lt` and `lte`, or \
                 both; name a nested field as `{path}.name`"
            )),
        });
        Ok(Self {
            prefix,
            conditions: conditions.collect::<Result<_, _>>()?,
        })
    }

    /// If the prefix names a group: a key of the only partition that has matches.
    #[must_use]
    pub fn route(&self, space: &str) -> Option<Uuid> {
        group_of(&self.prefix).map(|group| group_key(space, group))
    }

    /// Chooses the first index that begins with the equal fields, followed by the field of the range. An index that is added
    /// at the end therefore changes no working query.
    ///
    /// # Errors
    /// [`Code::NoIndex`] with advice, or [`Code::BadRequest`].
    pub fn plan<'a>(
        &self,
        indexes: impl IntoIterator<Item = &'a Index>,
    ) -> Result<Plan, Rejection> {
        if self.conditions.is_empty() {
            return Ok(Plan::of_prefix(&self.prefix));
        }
        let paths = self.conditions.keys().map(String::as_str);
        let (equal, ranged): (Vec<_>, Vec<_>) =
            paths.partition(|path| matches!(self.conditions[*path], Condition::Equal(_)));
        let count = self.conditions.len();
        if ranged.len() + usize::from(!self.prefix.is_empty()) > 1 || count > INDEX_FIELDS_MAX {
            return Err(Code::BadRequest.with(format!(
                "a take's filter has up to {INDEX_FIELDS_MAX} conditions, and either one range or a prefix or group: name the \
                 queue in an indexed field instead of the prefix, and test that for equality"
            )));
        }
        let fits = |index: &&Index| {
            let mut leading = index.fields.iter().take(count).enumerate();
            (index.fields.len() == count || (index.fields.len() > count && self.prefix.is_empty()))
                && leading.all(|(at, field)| {
                    let wanted = if at < equal.len() { &equal } else { &ranged };
                    wanted.contains(&field.path.as_str())
                })
        };
        let index = indexes.into_iter().find(fits);
        let index = index.ok_or_else(|| {
            Code::NoIndex.with(format!(
                "no index fits this filter: add one with `grid space alter SPACE --index {}`, or query the space's SQL view",
                [&equal[..], &ranged[..]].concat().join(",")
            ))
        })?;
        let bounds = self
            .bounds(&index.fields[..count])
            .map_err(|problem| Code::BadRequest.with(problem))?;
        Ok(Plan {
            index: Some(index.clone()),
            bounds,
            key_prefix: String::new(),
        })
    }

    /// Like [`Self::plan`], for a query, a count or a watch. Where no range of an index expresses the prefix too, it is tested
    /// separately. A take cannot afford that, because it runs in the log.
    ///
    /// # Errors
    /// As [`Self::plan`].
    pub fn plan_reading<'a>(
        &self,
        indexes: impl IntoIterator<Item = &'a Index>,
    ) -> Result<Plan, Rejection> {
        let indexes = Vec::from_iter(indexes);
        let ranges = self
            .conditions
            .values()
            .filter(|one| matches!(one, Condition::Range(..)));
        if ranges.count() > 1 || self.conditions.len() > INDEX_FIELDS_MAX {
            return Err(Code::BadRequest.with(format!(
                "a filter has up to {INDEX_FIELDS_MAX} conditions, of which one may be a range: test the rest in the client, or \
                 query the space's SQL view"
            )));
        }
        self.plan(indexes.iter().copied()).or_else(|_| {
            let unprefixed = Self {
                prefix: String::new(),
                conditions: self.conditions.clone(),
            };
            Ok(Plan {
                key_prefix: self.prefix.clone(),
                ..unprefixed.plan(indexes)?
            })
        })
    }

    fn bounds(&self, fields: &[Field]) -> Result<Bounds, String> {
        let mut equal = Vec::new();
        for field in fields {
            match &self.conditions[&field.path] {
                Condition::Equal(value) => field.encode(value.as_str(), &mut equal)?,
                Condition::Range(lower, upper) => return between(&equal, field, [lower, upper]),
            }
        }
        equal.extend(self.prefix.bytes());
        Ok(prefix_range(&equal))
    }
}

pub(super) fn prefix_range(prefix: &[u8]) -> Bounds {
    prefix.to_vec()..[prefix, &[MAX_BYTE]].concat()
}

/// The positions with the prefix `equal` whose next field lies within `edges`. Side 0 is the lower bound, side 1 the upper.
fn between(equal: &[u8], field: &Field, edges: [&Option<Edge>; 2]) -> Result<Bounds, String> {
    let (mut ends, mut tags) = ([None, None], None);
    for (side, edge) in edges.into_iter().enumerate() {
        let Some(edge) = edge else { continue };
        let end = ends[side].insert(equal.to_vec());
        field.encode(edge.value.as_str(), end)?;
        let edge_tags = tags_of_type(end[equal.len()]);
        if *tags.get_or_insert(edge_tags) != edge_tags {
            return Err(format!(
                "give both ends of the range of `{}` the same type",
                field.path
            ));
        }
        end.extend((edge.inclusive == (side == 1)).then_some(MAX_BYTE));
    }
    let tags = tags.unwrap_or([MISSING + 1, MAX_BYTE]);
    let [start, end] = [0, 1].map(|side| {
        ends[side]
            .take()
            .unwrap_or_else(|| [equal, &[tags[side]]].concat())
    });
    Ok(start.clone()..end.max(start))
}

/// `None` if the index's first field is missing or cannot be indexed.
pub(super) fn position<'a>(
    index: Option<&Index>,
    key: &str,
    value_at: impl Fn(&str) -> Option<&'a str>,
) -> Option<Vec<u8>> {
    let mut out = Vec::with_capacity(key.len() + 32);
    for field in index.iter().flat_map(|index| &index.fields) {
        match value_at(&field.path).map(|value| field.encode(value, &mut out)) {
            Some(Ok(())) => {}
            _ if out.is_empty() => return None,
            _ => out.push(MISSING),
        }
    }
    out.extend_from_slice(key.as_bytes());
    Some(out)
}

impl EntryChange {
    /// The entry's positions before and after the change, in an index or among the keys.
    #[must_use]
    pub fn positions(&self, index: Option<&Index>) -> [Option<Vec<u8>>; 2] {
        let Entry { key, value, .. } = &self.entry;
        let is_visible = !self.reason.removes() && self.entry.marks.kind != EntryKind::HiddenLock;
        let after = is_visible.then_some(value.as_str());
        [
            self.before
                .as_ref()
                .and_then(|fields| position(index, key, |path| fields.get(path).map(Json::as_str))),
            after.and_then(|value| position(index, key, |path| extract::field(value, path))),
        ]
    }
}

/// The positions that a [`Filter`] selects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// `None` for the order of the keys.
    pub index: Option<Index>,
    /// Without a range condition, these are exactly the positions that begin with `bounds.start`.
    pub bounds: Bounds,
    /// If not empty, only the keys with this prefix match. See [`Filter::plan_reading`].
    pub key_prefix: String,
}

impl Plan {
    /// Selects the keys that begin with a prefix, in their order.
    #[must_use]
    pub fn of_prefix(prefix: &str) -> Self {
        Self {
            index: None,
            bounds: prefix_range(prefix.as_bytes()),
            key_prefix: String::new(),
        }
    }

    /// Whether the entry matched before the change, and whether it does afterwards.
    #[must_use]
    pub fn matches(&self, change: &EntryChange) -> [bool; 2] {
        if !change.entry.key.starts_with(&self.key_prefix) {
            return [false; 2];
        }
        let positions = change.positions(self.index.as_ref());
        positions.map(|position| position.is_some_and(|position| self.bounds.contains(&position)))
    }

    /// Leaves out the positions up to a cursor.
    pub(super) fn resume(&mut self, cursor: &str, reverse: bool) -> Result<(), Rejection> {
        // A cursor from an index with other fields does not end in a key.
        let has_key = |index: &Index, last: &[u8]| {
            let (_, key) = index.split(last);
            !key.is_empty() && !key.contains(char::is_control)
        };
        let last = decode_cursor(cursor)
            .filter(|last| {
                self.bounds.contains(last)
                    && self.index.as_ref().is_none_or(|index| has_key(index, last))
            })
            .ok_or_else(|| {
                Code::BadRequest.with("the cursor is not from this query: start again without it")
            })?;
        match reverse {
            true => self.bounds.end = last,
            false => self.bounds.start = [&last[..], &[0]].concat(),
        }
        Ok(())
    }
}

/// An entry in a [`Page`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PageRow {
    /// The sort key.
    #[serde(with = "serde_bytes")]
    pub position: Vec<u8>,
    /// Never an expired entry.
    pub entry: Entry,
}

/// A page of one partition, or of all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    /// In the order that was asked for.
    pub rows: Vec<PageRow>,
    /// Whether further entries match. If so, the page is not empty.
    pub has_more: bool,
}

impl Page {
    /// Returns false if the page is full. `bytes` counts its size.
    pub(super) fn push(&mut self, row: PageRow, limit: u32, bytes: &mut usize) -> bool {
        self.has_more = self.rows.len() >= limit as usize || *bytes >= PAGE_BYTES_MAX;
        if !self.has_more {
            let error = row.entry.error.as_ref().map_or(0, String::len);
            *bytes += row.position.len() + row.entry.value.as_str().len() + error;
            self.rows.push(row);
        }
        !self.has_more
    }

    /// Merges the pages of all partitions. The result never passes the last row of a page with `has_more`, because that
    /// partition's next entries may sort before the remaining rows of the other pages.
    pub fn merge(pages: impl IntoIterator<Item = Self>, reverse: bool, limit: u32) -> Self {
        let mut rows = Vec::new();
        for page in pages {
            let partial_len = page.has_more.then_some(page.rows.len());
            rows.extend(
                page.rows
                    .into_iter()
                    .zip((1..).map(|count| Some(count) == partial_len)),
            );
        }
        rows.sort_by(|(a, _), (b, _)| a.position.cmp(&b.position));
        if reverse {
            rows.reverse();
        }
        let (mut merged, mut bytes) = (Self::default(), 0);
        for (row, ends_partial_page) in rows {
            if !merged.push(row, limit, &mut bytes) || ends_partial_page {
                merged.has_more = true;
                break;
            }
        }
        merged
    }

    /// The cursor of the next page; `None` after the last.
    #[must_use]
    pub fn next(&self) -> Option<String> {
        let last = self.rows.last().filter(|_| self.has_more)?;
        Some(cursor(&last.position))
    }
}
