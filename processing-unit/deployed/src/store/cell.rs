//! The encoding of an entity's cells. Snapshots store it.
//!
//! | key | value |
//! |---|---|
//! | empty for the state, or `collection/key` | shape, state version, JSON |
//! | [`COUNT`], collection | the number of its rows |
//! | [`TIMER`], name, NUL, key | the [`Timer`] |
//! | [`SCHEDULE`], time, name, NUL, key; or [`FAILED`], name, NUL, key | none |
//! | [`INDEX`], index number, scope, sort key, row key | the length of the sort key |
//!
//! No tag occurs in UTF-8, so rows need none, and come first.
//!
//! A *cell* is one key-value pair of an entity: a row, a timer, a row count or an index entry. The *schedule* orders the entity's
//! timers by due time.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::ops::Bound;
use std::sync::Arc;

use grid_core::{Timestamp, codec};
use serde::{Deserialize, Serialize};

use crate::json::Json;
use crate::names::truncate;

pub(crate) const COUNT: u8 = 0xF8;
pub(crate) const TIMER: u8 = 0xF9;
pub(crate) const SCHEDULE: u8 = 0xFA;
pub(crate) const FAILED: u8 = 0xFB;
pub(crate) const INDEX: u8 = 0xFC;

/// The scope of an index entry that only the entity's handlers use.
pub(crate) const LOCAL: u8 = 0;
/// The scope of an entry that is also in the partition's index over all entities of the type.
pub(crate) const SHARED: u8 = 1;
/// Marks a row that is older than its index, and has a field that cannot be indexed.
pub(crate) const UNINDEXED: u8 = 2;

/// The stored part of an error. The unit's log has more of it.
const ERROR_BYTES_MAX: usize = 300;

pub(crate) type KeyRange<'a> = (Bound<&'a [u8]>, Bound<&'a [u8]>);
/// A shape (a schema of stored state): the unit version that introduced it, and its state version.
pub(crate) type ShapeId = (u32, u32);
/// A timer's handler name and key.
pub(crate) type TimerId = (String, String);

pub(crate) const ALL: KeyRange<'static> = (Bound::Unbounded, Bound::Unbounded);
pub(crate) const ROWS: KeyRange<'static> = between(&[], &[COUNT]);
pub(crate) const TIMERS: KeyRange<'static> = between(&[TIMER], &[SCHEDULE]);
pub(crate) const SCHEDULED: KeyRange<'static> = between(&[SCHEDULE], &[FAILED]);
pub(crate) const FAILURES: KeyRange<'static> = between(&[FAILED], &[INDEX]);
pub(crate) const ENTRIES: KeyRange<'static> = between(&[INDEX], &[INDEX + 1]);

pub(crate) const fn between<'a>(start: &'a [u8], end: &'a [u8]) -> KeyRange<'a> {
    (Bound::Included(start), Bound::Excluded(end))
}

/// Ordered maps panic on a range whose start is after its end.
pub(crate) fn empty_if_inverted(range: KeyRange<'_>) -> KeyRange<'_> {
    use Bound::{Excluded, Included};
    match range {
        (Included(start), Included(end)) if start == end => range,
        (Included(start) | Excluded(start), Included(end) | Excluded(end)) if start >= end => {
            between(&[], &[])
        }
        _ => range,
    }
}

/// Walks from the last item to the first if `reverse` is set.
pub(crate) fn in_direction<I: DoubleEndedIterator>(
    mut items: I,
    reverse: bool,
) -> impl Iterator<Item = I::Item> {
    std::iter::from_fn(move || match reverse {
        true => items.next_back(),
        false => items.next(),
    })
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Timer {
    /// `None` once its handler has failed.
    pub(crate) at: Option<Timestamp>,
    pub(crate) input: Json,
    /// See [`crate::limits::CHAIN_MAX`].
    pub(crate) allowance: u32,
    pub(crate) error: Option<Arc<TaskError>>,
}

/// The last failure of a timer, message or webhook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TaskError {
    pub(crate) at: Option<Timestamp>,
    pub(crate) text: String,
}

impl TaskError {
    pub(crate) fn new(at: Timestamp, text: &str) -> Arc<Self> {
        let text = truncate(text, ERROR_BYTES_MAX).to_owned();
        Arc::new(Self { at: Some(at), text })
    }

    /// For a task that failed below `LEVEL_FAULT_ISOLATION`, which stored no error.
    pub(crate) fn unrecorded() -> Arc<Self> {
        let text = "it failed before the grid's upgrade: retry it to see the error".to_owned();
        Arc::new(Self { at: None, text })
    }
}

pub(crate) fn timer_key(tag: u8, (name, key): &TimerId) -> Vec<u8> {
    [&[tag], name.as_bytes(), &[0], key.as_bytes()].concat()
}

pub(crate) const fn index_prefix(number: u32, scope: u8) -> [u8; 6] {
    let [a, b, c, d] = number.to_be_bytes();
    [INDEX, a, b, c, d, scope]
}

pub(super) fn append(value: &impl Serialize, out: &mut Vec<u8>) {
    codec::encode_into(value, out).expect("numbers and texts can be encoded");
}

/// A key's first 16 bytes, padded with zeros. Where these differ, they sort as the full keys do. A tree that stores them
/// beside each pointer decides most comparisons without a cache miss for the key.
pub(crate) fn abbreviated_key(key: &[u8]) -> u128 {
    let (mut bytes, length) = ([0; 16], key.len().min(16));
    bytes[..length].copy_from_slice(&key[..length]);
    u128::from_be_bytes(bytes)
}

/// Cells compare by key.
#[derive(Clone, Debug)]
pub(crate) struct Cell {
    abbreviated_key: u128,
    /// The key's length, the key and its value.
    bytes: Arc<[u8]>,
}

impl Cell {
    pub(crate) fn new(key_parts: &[&[u8]], value: &impl Serialize) -> Self {
        let length: usize = key_parts.iter().map(|part| part.len()).sum();
        let mut bytes = Vec::with_capacity(length + 128);
        bytes.extend((length as u16).to_le_bytes());
        for part in key_parts {
            bytes.extend_from_slice(part);
        }
        append(value, &mut bytes);
        CellRef(&bytes).to_cell()
    }

    /// A cell without a value, to search a tree by abbreviated keys. `None` if the key is too long for any cell.
    pub(super) fn probe(key: &[u8]) -> Option<Self> {
        let length = u16::try_from(key.len()).ok()?.to_le_bytes();
        Some(Self {
            abbreviated_key: abbreviated_key(key),
            bytes: length.iter().chain(key).copied().collect(),
        })
    }

    pub(crate) fn row(key: &str, shape: ShapeId, value: &str) -> Self {
        Self::new(&[key.as_bytes()], &(shape, value))
    }

    /// A timer's place in the schedule, or among the failed timers.
    pub(crate) fn schedule(id: &TimerId, at: Option<Timestamp>) -> Self {
        let (name, key) = (id.0.as_bytes(), id.1.as_bytes());
        match at {
            Some(at) => Self::new(
                &[&[SCHEDULE], &at.as_millis().to_be_bytes(), name, &[0], key],
                &(),
            ),
            None => Self::new(&[&[FAILED], name, &[0], key], &()),
        }
    }

    pub(crate) fn entry(prefix: [u8; 6], sort_key: &[u8], row_key: &str) -> Self {
        Self::new(
            &[&prefix, sort_key, row_key.as_bytes()],
            &(sort_key.len() as u16),
        )
    }

    pub(crate) fn view(&self) -> CellRef<'_> {
        CellRef(&self.bytes)
    }

    pub(crate) fn key(&self) -> &[u8] {
        self.view().key()
    }
}

impl Borrow<[u8]> for Cell {
    fn borrow(&self) -> &[u8] {
        self.key()
    }
}

impl Ord for Cell {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        let by_prefix = self.abbreviated_key.cmp(&other.abbreviated_key);
        by_prefix.then_with(|| self.key().cmp(other.key()))
    }
}

impl PartialOrd for Cell {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Cell {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}

impl Eq for Cell {}

/// A borrowed [`Cell`]. Two of them are equal if their keys and values are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CellRef<'a>(pub(super) &'a [u8]);

#[derive(Clone, Copy)]
pub(crate) struct RowRef<'a> {
    pub(crate) key: &'a str,
    pub(crate) shape: ShapeId,
    pub(crate) value: &'a str,
}

#[derive(Clone, Copy)]
pub(crate) struct EntryRef<'a> {
    pub(crate) number: u32,
    pub(crate) scope: u8,
    pub(crate) sort_key: &'a [u8],
    /// Without the collection's name.
    pub(crate) row_key: &'a str,
}

impl<'a> CellRef<'a> {
    /// Checks bytes from a snapshot.
    pub(crate) fn parse(bytes: &'a [u8]) -> Option<Self> {
        let (length, rest) = bytes.split_first_chunk()?;
        let cell =
            (usize::from(u16::from_le_bytes(*length)) <= rest.len()).then_some(Self(bytes))?;
        match cell.tag() {
            COUNT => cell.value::<u64>().map(|_| cell),
            TIMER => cell.timer().map(|_| cell),
            SCHEDULE | FAILED => cell.timer_id().map(|_| cell),
            INDEX => cell.entry().map(|_| cell),
            _ => cell.row().map(|_| cell),
        }
    }

    pub(crate) const fn bytes(self) -> &'a [u8] {
        self.0
    }

    pub(crate) fn to_cell(self) -> Cell {
        Cell {
            abbreviated_key: abbreviated_key(self.key()),
            bytes: self.0.into(),
        }
    }

    pub(crate) fn key(self) -> &'a [u8] {
        &self.0[2..2 + (self.0[0] as usize | (self.0[1] as usize) << 8)]
    }

    /// Below [`COUNT`] for a row.
    pub(crate) fn tag(self) -> u8 {
        self.key().first().copied().unwrap_or(0)
    }

    /// Decodes the value, or its first fields.
    pub(crate) fn value<T: Deserialize<'a>>(self) -> Option<T> {
        let decoded = codec::decode_borrowed_prefix(&self.0[2 + self.key().len()..]);
        decoded.ok().map(|(value, _)| value)
    }

    pub(crate) fn row(self) -> Option<RowRef<'a>> {
        let key = str::from_utf8(self.key()).ok()?;
        let (shape, value) = self.value()?;
        Some(RowRef { key, shape, value })
    }

    pub(crate) fn timer_id(self) -> Option<TimerId> {
        // Skips the tag and, in the schedule, the eight bytes of the time.
        let start = if self.tag() == SCHEDULE { 9 } else { 1 };
        let (name, key) = str::from_utf8(self.key().get(start..)?)
            .ok()?
            .split_once('\0')?;
        Some((name.to_owned(), key.to_owned()))
    }

    pub(crate) fn timer(self) -> Option<(TimerId, Timer)> {
        Some((self.timer_id()?, self.value()?))
    }

    /// The time of a cell in the schedule.
    pub(crate) fn due(self) -> Option<Timestamp> {
        let time = self.key().get(1..)?.first_chunk()?;
        Some(Timestamp::from_millis(u64::from_be_bytes(*time)))
    }

    pub(crate) fn entry(self) -> Option<EntryRef<'a>> {
        let &[INDEX, a, b, c, d, scope, ref rest @ ..] = self.key() else {
            return None;
        };
        let (sort_key, row_key) = rest.split_at_checked(self.value::<u16>()?.into())?;
        Some(EntryRef {
            number: u32::from_be_bytes([a, b, c, d]),
            scope,
            sort_key,
            row_key: str::from_utf8(row_key).ok()?,
        })
    }
}

/// The key and the value of a row that a scan has found.
pub(crate) struct StoredRow(pub(crate) String, pub(crate) Json);

impl StoredRow {
    /// Without the collection's name.
    pub(crate) fn row_key(&self) -> &str {
        &self.0
    }

    pub(crate) fn value(&self) -> &str {
        self.1.as_str()
    }
}

/// The result of a scan.
#[derive(Default)]
pub(crate) struct Batch {
    pub(crate) rows: Vec<StoredRow>,
    /// The position of the last row, if more rows follow.
    pub(crate) next: Option<String>,
}
