//! Collections and indexes, and lazy scans over them. All reads see the call's own writes.

use std::marker::PhantomData;
use std::ops::Bound::{self, Excluded, Included, Unbounded};

use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::codec::IS_BINARY;
use crate::context::{Context, encode, from_stored, lend};
use crate::host::{CONTINUES_PAGE, Host, Limit, STARTS_PAGE};
use crate::types::Row;

/// The rows of one fetch. Interface 1 reads them one by one, so reading ahead would only waste fuel.
const BATCH_ROWS_MAX: usize = if cfg!(feature = "interface-1") {
    1
} else {
    128
};

/// The bytes that a call's pages share, as in the grid. Interface 1 parses JSON, and has the fuel for fewer.
const PAGES_BYTES_MAX: usize = if cfg!(feature = "interface-1") {
    24 << 10
} else {
    60 << 10
};
const PAGE_BYTES_MIN: usize = 2 << 10;
/// The punctuation around the row in `[[row],"next"]`, less the comma between two rows of a page.
const BATCH_OVERHEAD_BYTES: usize = 6;

/// A number with leading zeros, so that such keys sort as their numbers do. It equals `format!("{number:0width$}")`, for a
/// fraction of the fuel.
#[must_use]
#[inline]
pub fn padded(number: impl Into<u64>, width: usize) -> String {
    crate::codec::padded(number.into(), width)
}

impl Context<'_> {
    /// Reads a row of the collection that is declared for `R`.
    #[must_use]
    pub fn get<R: Row>(&self, key: &str) -> Option<R> {
        Collection::new(R::COLLECTION).get(self, key)
    }

    /// Inserts or replaces a row.
    pub fn put<R: Row>(&mut self, key: &str, row: &R) {
        Collection::new(R::COLLECTION).put(self, key, row);
    }

    /// Deletes a row, and returns it if it existed.
    pub fn remove<R: Row>(&mut self, key: &str) -> Option<R> {
        Collection::new(R::COLLECTION).remove(self, key)
    }

    /// The number of rows. It costs the same for any size.
    #[must_use]
    pub fn count<R: Row>(&self) -> u64 {
        Collection::<R>::new(R::COLLECTION).count(self)
    }

    /// The rows in the byte order of their keys.
    pub fn scan<R: Row>(&self) -> Scan<'_, R> {
        Collection::new(R::COLLECTION).scan(self)
    }

    /// Short for `scan().above(after)`. Pass `""` for all rows.
    pub fn rows<R: Row>(&self, after: &str) -> impl Iterator<Item = (String, R)> {
        self.scan().above(after)
    }

    /// For migrations of entities up to 256 KiB: converts each row of a collection. `None` deletes the row. Larger entities need a
    /// `row_migration`.
    pub fn convert_rows<Old: DeserializeOwned, New: Serialize>(
        &mut self,
        collection: &str,
        mut convert: impl FnMut(Old) -> Option<New>,
    ) {
        for (key, old) in Scan::new(self, collection, Keys::ALL) {
            match convert(old) {
                Some(row) => self.host().put(collection, &key, &lend(&row)),
                None => self.host().delete(collection, &key),
            }
        }
    }
}

/// The constant of `collection archive(Line) = ARCHIVE;`. With it, one row type can serve several collections.
pub struct Collection<R>(&'static str, PhantomData<fn() -> R>);

impl<R: Serialize + DeserializeOwned> Collection<R> {
    #[doc(hidden)]
    #[must_use]
    pub const fn new(name: &'static str) -> Self {
        Self(name, PhantomData)
    }

    /// Like [`Context::get`].
    #[must_use]
    pub fn get(&self, context: &Context<'_>, key: &str) -> Option<R> {
        context.read(self.0, key)
    }

    /// Like [`Context::put`].
    pub fn put(&self, context: &mut Context<'_>, key: &str, row: &R) {
        context.has_written = true;
        context.host().put(self.0, key, &lend(row));
    }

    /// Like [`Context::remove`].
    pub fn remove(&self, context: &mut Context<'_>, key: &str) -> Option<R> {
        let row = self.get(context, key)?;
        context.host().delete(self.0, key);
        Some(row)
    }

    /// Like [`Context::count`].
    #[must_use]
    pub fn count(&self, context: &Context<'_>) -> u64 {
        context.host().count(self.0)
    }

    /// Like [`Context::scan`].
    pub fn scan<'a>(&self, context: &'a Context<'_>) -> Scan<'a, R> {
        Scan::new(context, self.0, Keys::ALL)
    }
}

/// The constant of `index by_points(Score) by points = BY_POINTS;`.
pub struct Index<R>(&'static str, PhantomData<fn() -> R>);

impl<R: DeserializeOwned> Index<R> {
    #[doc(hidden)]
    #[must_use]
    pub const fn new(name: &'static str) -> Self {
        Self(name, PhantomData)
    }

    /// The entity's rows in the order of the index's fields, and then of their keys.
    pub fn scan<'a>(&self, context: &'a Context<'_>) -> Scan<'a, R, Fields> {
        Scan::new(
            context,
            self.0,
            Fields {
                equal: b"[]".to_vec(),
                lower: Unbounded,
                upper: Unbounded,
            },
        )
    }
}

/// A part of a scan, for a handler's output.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Page<R> {
    /// Keys and rows.
    pub items: Vec<(String, R)>,
    /// Pass it as `after` for the next page, which may be empty. It is null at the end.
    pub next: Option<String>,
}

/// The range of a collection's scan.
pub struct Keys {
    lower: Bound<String>,
    upper: Bound<String>,
}

/// The range of an index's scan.
pub struct Fields {
    /// A JSON array, which unlike an encoded value can be extended.
    equal: Vec<u8>,
    lower: Bound<Vec<u8>>,
    upper: Bound<Vec<u8>>,
}

trait Range {
    fn fetch(
        &mut self,
        host: &dyn Host,
        name: &str,
        after: Option<&str>,
        reverse: bool,
        limit: Limit,
    ) -> Vec<u8>;
}

impl Keys {
    const ALL: Self = Self {
        lower: Unbounded,
        upper: Unbounded,
    };

    /// Bounds only ever narrow the range, so a caller's cursor cannot lead out of a prefix.
    fn narrow(&mut self, is_upper: bool, bound: fn(String) -> Bound<String>, key: &str) {
        let side = if is_upper {
            &mut self.upper
        } else {
            &mut self.lower
        };
        let is_within = match &*side {
            Unbounded => true,
            Included(old) | Excluded(old) if old == key => matches!(side, Included(_)),
            Included(old) | Excluded(old) => (key < old.as_str()) == is_upper,
        };
        if is_within {
            *side = bound(key.to_owned());
        }
    }
}

impl Range for Keys {
    fn fetch(
        &mut self,
        host: &dyn Host,
        name: &str,
        after: Option<&str>,
        reverse: bool,
        limit: Limit,
    ) -> Vec<u8> {
        if let Some(last) = after {
            self.narrow(reverse, Excluded, last);
        }
        let [lower, upper] =
            [&self.lower, &self.upper].map(|bound| bound.as_ref().map(String::as_str));
        host.scan(name, lower, upper, reverse, limit)
    }
}

impl Range for Fields {
    fn fetch(
        &mut self,
        host: &dyn Host,
        name: &str,
        after: Option<&str>,
        reverse: bool,
        limit: Limit,
    ) -> Vec<u8> {
        let [lower, upper] =
            [&self.lower, &self.upper].map(|bound| bound.as_ref().map(Vec::as_slice));
        host.scan_index(name, &self.equal, lower, upper, after, reverse, limit)
    }
}

/// An iterator over keys and rows. It fetches them in growing batches, and each costs fuel, so end a scan of a large collection
/// with [`Self::take`] or [`Self::page`]. Set its range and direction before reading from it.
#[must_use = "a scan reads nothing until it is iterated"]
pub struct Scan<'a, R, By = Keys> {
    context: &'a Context<'a>,
    name: &'a str,
    range: By,
    is_reversed: bool,
    batch: std::vec::IntoIter<(String, R)>,
    batch_rows: usize,
    /// The most rows that the handler will still read, beyond the batch.
    wanted: usize,
    cursor: Option<String>,
}

#[expect(private_bounds, reason = "only `Keys` and `Fields` are ranges")]
impl<'a, R: DeserializeOwned, By: Range> Scan<'a, R, By> {
    fn new(context: &'a Context<'a>, name: &'a str, range: By) -> Self {
        Self {
            context,
            name,
            range,
            is_reversed: false,
            batch: Vec::new().into_iter(),
            batch_rows: 1,
            wanted: usize::MAX,
            cursor: None,
        }
    }

    /// Starts at the upper end of the range.
    pub fn reverse(mut self) -> Self {
        self.is_reversed = true;
        self
    }

    /// Like [`Iterator::take`], but fetches full batches, and no row too many.
    pub fn take(mut self, count: usize) -> std::iter::Take<Self> {
        (self.batch_rows, self.wanted) = (BATCH_ROWS_MAX, count.min(self.wanted));
        Iterator::take(self, count)
    }

    /// Up to `limit` rows; 0 counts as 1. `after` is the `next` of the previous page of the same scan.
    ///
    /// The page ends early if more rows would leave too little of the call's output size or fuel. Only `next` shows the scan's end.
    #[must_use]
    pub fn page(mut self, after: Option<&str>, limit: usize) -> Page<R> {
        self.cursor = after.map(str::to_owned);
        // Under interface 2 the grid ends the page. Otherwise the rows arrive as JSON, and are measured here one by one.
        let batch_rows = if IS_BINARY { BATCH_ROWS_MAX } else { 1 };
        let earlier_bytes = self.context.call.pages_bytes.get();
        let bytes_max = (PAGES_BYTES_MAX.saturating_sub(earlier_bytes) * 2 / 3).max(PAGE_BYTES_MIN);
        let (mut items, mut bytes, limit) = (Vec::new(), 0, limit.max(1));
        while items.len() < limit {
            let flag = if items.is_empty() {
                STARTS_PAGE
            } else {
                CONTINUES_PAGE
            };
            let batch = self.read_batch(batch_rows.min(limit - items.len()), flag);
            let (mut rows, next): (Vec<(String, R)>, Option<String>) =
                from_stored(self.name, "*", &batch);
            if rows.is_empty() && next.is_some() {
                break;
            }
            if !IS_BINARY {
                bytes += batch
                    .len()
                    .saturating_sub(BATCH_OVERHEAD_BYTES + next.as_ref().map_or(0, String::len));
                if bytes > bytes_max && !items.is_empty() {
                    break;
                }
                self.context.call.pages_bytes.set(earlier_bytes + bytes);
            }
            items.append(&mut rows);
            self.cursor = next;
            if self.cursor.is_none() {
                break;
            }
        }
        Page {
            items,
            next: self.cursor,
        }
    }

    fn read_batch(&mut self, rows: usize, page_flag: u32) -> Vec<u8> {
        let rows = rows as u32;
        self.range.fetch(
            self.context.host(),
            self.name,
            self.cursor.as_deref(),
            self.is_reversed,
            Limit { rows, page_flag },
        )
    }

    fn fetch(&mut self) {
        let bytes = self.read_batch(self.batch_rows.min(self.wanted), 0);
        let (rows, next): (Vec<_>, Option<_>) = from_stored(self.name, "*", &bytes);
        self.wanted = next.as_ref().map_or(0, |_| self.wanted - rows.len());
        self.batch_rows = (2 * self.batch_rows).min(BATCH_ROWS_MAX);
        (self.batch, self.cursor) = (rows.into_iter(), next);
    }
}

impl<R: DeserializeOwned, By: Range> Iterator for Scan<'_, R, By> {
    type Item = (String, R);

    fn next(&mut self) -> Option<Self::Item> {
        while self.batch.len() == 0 && self.wanted > 0 {
            self.fetch();
        }
        self.batch.next()
    }
}

impl<R> Scan<'_, R, Keys> {
    /// Only this key and higher ones.
    pub fn from(mut self, key: &str) -> Self {
        self.range.narrow(false, Included, key);
        self
    }

    /// Only higher keys.
    pub fn above(mut self, key: &str) -> Self {
        self.range.narrow(false, Excluded, key);
        self
    }

    /// Only this key and lower ones.
    pub fn to(mut self, key: &str) -> Self {
        self.range.narrow(true, Included, key);
        self
    }

    /// Only lower keys.
    pub fn below(mut self, key: &str) -> Self {
        self.range.narrow(true, Excluded, key);
        self
    }

    /// Only keys that start with `prefix`.
    pub fn prefix(self, prefix: &str) -> Self {
        let mut end = prefix.to_owned();
        while let Some(last) = end.pop() {
            if let Some(next) = (last..=char::MAX).nth(1) {
                end.push(next);
                return self.from(prefix).below(&end);
            }
        }
        self.from(prefix)
    }
}

/// The bounds apply to the first field that [`Self::equal`] has not fixed. A later bound replaces one on the same side.
impl<R> Scan<'_, R, Fields> {
    /// Fixes the index's next field to a value.
    pub fn equal(mut self, value: impl Serialize) -> Self {
        let list = &mut self.range.equal;
        list.pop();
        if list.len() > 1 {
            list.push(b',');
        }
        serde_json::to_writer(&mut *list, &value)
            .unwrap_or_else(|error| panic!("cannot write JSON: {error}"));
        list.push(b']');
        self
    }

    /// Only this value and higher ones.
    pub fn from(mut self, value: impl Serialize) -> Self {
        self.range.lower = Included(encode(&value));
        self
    }

    /// Only higher values.
    pub fn above(mut self, value: impl Serialize) -> Self {
        self.range.lower = Excluded(encode(&value));
        self
    }

    /// Only this value and lower ones.
    pub fn to(mut self, value: impl Serialize) -> Self {
        self.range.upper = Included(encode(&value));
        self
    }

    /// Only lower values.
    pub fn below(mut self, value: impl Serialize) -> Self {
        self.range.upper = Excluded(encode(&value));
        self
    }
}
