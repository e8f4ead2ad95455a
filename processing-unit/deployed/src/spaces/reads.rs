//! Answers a space's queries, and finds the entry for a take.
//!
//! A *take* consumes an entry as from a queue: it deletes the entry, or leases it to the consumer. A *position* is an entry's
//! sort key: its encoded indexed values, if any, then its key. Its *arrival* is its sequence number in the queue.

use grid_core::Timestamp;
use uuid::Uuid;

use super::definition::{ENTRY_TYPE, Permission, Space};
use super::entry::Key;
use super::filter::{Filter, Page, PageRow, Plan, position, prefix_range};
use super::heap::Heap;
use super::marks::{Attempt, EntryKind, State};
use super::messages::{Answer, Caller, Found, Query, Read, Source};
use super::record::Record;
use super::rejection::{Code, Rejection};
use super::summary::Predicate;
use super::table::Table;
use super::tree::{Indexed, Item, Tree};
use crate::limits::FIND_ROWS_MAX;
use crate::ordering::{Index, extract};
use crate::status::{IndexStatus, UnitStatus};

/// A prefix and a range are intersected by scanning the entries of one of them, of which a partition may have this many.
const SCAN_ENTRIES_MAX: u64 = 10_000;
/// A scan by prefix parses the values.
const SCAN_BYTES_MAX: u64 = 8 << 20;

/// A record that can be taken, with the indexed values by which it was chosen.
type Candidate<'a> = (&'a [u8], Record<'a>);

pub(super) fn admit(
    space: &Space,
    caller: &Caller,
    permission: Permission,
) -> Result<(), Rejection> {
    let admitted = space.admit(permission, caller.roles, &caller.own_roles, !caller.is_open);
    admitted.map_err(|message| Code::Forbidden.with(message))
}

fn index_name(index: &Index) -> String {
    let paths: Vec<_> = index
        .fields
        .iter()
        .map(|field| field.path.as_str())
        .collect();
    paths.join(",")
}

fn page<'a>(
    heap: &Heap,
    items: impl Iterator<Item = &'a (impl Item + 'a)>,
    limit: u32,
    now: Timestamp,
) -> Page {
    let (mut page, mut bytes) = (Page::default(), 0);
    for item in items {
        let record = heap.get(item.handle());
        if !record.is_visible(now) {
            continue;
        }
        let row = PageRow {
            position: item.position(heap).to_vec(),
            entry: record.entry(now),
        };
        if !page.push(row, limit, &mut bytes) {
            break;
        }
    }
    page
}

fn candidate<'a>(
    heap: &'a Heap,
    tree: &'a Tree<impl Item>,
    plan: Plan,
    now: Timestamp,
) -> Option<Candidate<'a>> {
    let first = tree
        .range(heap, &plan.bounds, Predicate::Available(now), false)
        .next()?;
    let values = first
        .position(heap)
        .strip_suffix(heap.key(first.handle()))?;
    let same_values = first.position(heap).to_vec()..prefix_range(values).end.min(plan.bounds.end);
    // While the removal of expired entries lags, they hide the oldest live one. The lowest key is taken instead.
    let oldest = tree
        .oldest(heap, &same_values)
        .filter(|item| heap.get(item.handle()).is_live(now));
    Some((values, heap.get(oldest.unwrap_or(first).handle())))
}

/// Whether a take that names the record's key can get it.
fn is_free(record: Record<'_>, is_lock: bool, now: Timestamp) -> bool {
    let marks = record.header.marks;
    // The lapse of a running attempt must be counted first.
    record.is_live(now)
        && record.header.lease(now).is_none()
        && marks.attempt != Attempt::Running
        && (is_lock || matches!(marks.kind, EntryKind::Plain | EntryKind::Result))
}

impl Table {
    fn plan(&self, filter: &Filter) -> Result<(Plan, Option<&Tree<Indexed>>), Rejection> {
        self.with_index(filter.plan(self.declared_indexes())?)
    }

    /// Readiness must not affect the plan: pages only merge if all partitions use the same index.
    fn with_index(&self, plan: Plan) -> Result<(Plan, Option<&Tree<Indexed>>), Rejection> {
        let mut ready = self.indexes.iter().filter(|index| index.is_ready());
        let Some(chosen) = &plan.index else {
            return Ok((plan, None));
        };
        match ready.find(|index| index.coverage.index == *chosen) {
            Some(index) => Ok((plan, Some(&index.tree))),
            None => Err(Code::Busy.with(format!(
                "the index `{}` is still being filled: try again later",
                index_name(chosen)
            ))),
        }
    }

    pub(super) fn next_to_take(
        &self,
        source: &Source,
        now: Timestamp,
    ) -> Result<Option<Candidate<'_>>, Rejection> {
        Ok(match source {
            Source::Key(key) | Source::Lock(key) => self
                .get(key.id)
                .filter(|record| is_free(*record, matches!(source, Source::Lock(_)), now))
                .map(|record| (&[][..], record)),
            Source::Filter { filter, .. } => match self.plan(filter)? {
                (plan, Some(index)) => candidate(&self.heap, index, plan, now),
                (plan, None) => candidate(&self.heap, &self.keys, plan, now),
            },
        })
    }

    /// The key of the entry that a take would create.
    pub(super) fn absent_lock<'s>(&self, source: &'s Source, now: Timestamp) -> Option<&'s Key> {
        match source {
            Source::Lock(key) if self.get(key.id).is_none_or(|record| !record.is_live(now)) => {
                Some(key)
            }
            _ => None,
        }
    }

    /// Counts up to `max` entries that can be taken.
    pub(super) fn count_available(
        &self,
        source: &Source,
        max: usize,
        now: Timestamp,
    ) -> Result<usize, Rejection> {
        let Source::Filter { filter, .. } = source else {
            let is_free = self.next_to_take(source, now)?.is_some();
            return Ok(usize::from(
                is_free || self.absent_lock(source, now).is_some(),
            ));
        };
        let (plan, index) = self.plan(filter)?;
        let (heap, bounds, available) = (&self.heap, &plan.bounds, Predicate::Available(now));
        Ok(match index {
            Some(index) => index
                .range(heap, bounds, available, false)
                .take(max)
                .count(),
            None => self
                .keys
                .range(heap, bounds, available, false)
                .take(max)
                .count(),
        })
    }

    /// The part of an index that lies within a plan's bounds and has its key prefix. `None` if the plan has none.
    fn narrow(
        &self,
        plan: &Plan,
        index: Option<&Tree<Indexed>>,
        now: Timestamp,
    ) -> Result<Option<Tree<Indexed>>, Rejection> {
        let Some(index) = index.filter(|_| !plan.key_prefix.is_empty()) else {
            return Ok(None);
        };
        let (heap, prefix, live) = (&self.heap, plan.key_prefix.as_bytes(), Predicate::Live(now));
        let keys = prefix_range(prefix);
        let with_prefix = self.keys.totals_in(heap, &keys, now);
        let in_range = index.totals_in(heap, &plan.bounds, now).counts.sum();
        let mut narrowed = Tree::default();
        if with_prefix.counts.sum() <= in_range.min(SCAN_ENTRIES_MAX)
            && with_prefix.bytes <= SCAN_BYTES_MAX
        {
            for &handle in self.keys.range(heap, &keys, live, false) {
                let Record { key, value, .. } = heap.get(handle);
                let found = position(plan.index.as_ref(), key, |path| extract::field(value, path));
                if let Some(found) = found.filter(|found| plan.bounds.contains(found)) {
                    narrowed.insert(heap, (found.into_boxed_slice(), handle));
                }
            }
        } else if in_range <= SCAN_ENTRIES_MAX {
            let items = index.range(heap, &plan.bounds, live, false);
            for item in items.filter(|item| heap.key(item.handle()).starts_with(prefix)) {
                narrowed.insert(heap, item.clone());
            }
        } else {
            return Err(Code::BadRequest.with(format!(
                "`where` matches more than {SCAN_ENTRIES_MAX} entries of a partition, and `prefix` more than that or {} MiB: \
                 narrow one of them, or put the prefix into a field that begins the index",
                SCAN_BYTES_MAX >> 20
            )));
        }
        Ok(Some(narrowed))
    }

    /// `now` is the log's time.
    pub(crate) fn query(&self, space: &Space, query: &Query, now: Timestamp) -> Answer {
        let now = now.max(query.stale_at.unwrap_or_default());
        let permission = match query.read {
            Read::Entry(_) | Read::Entries(_) | Read::Page { .. } | Read::Count { .. } => {
                Permission::Read
            }
            Read::Peek(_) => Permission::Take,
        };
        admit(space, &query.caller, permission)?;
        let entry = |id: &Uuid| {
            let record = self.get(*id).filter(|record| record.is_visible(now));
            record.map(|record| record.entry(now))
        };
        match &query.read {
            Read::Entry(id) => Ok(Found::Entry(entry(id))),
            Read::Entries(ids) => Ok(Found::Entries(ids.iter().map(entry).collect())),
            Read::Page { limit, .. } if !(1..=FIND_ROWS_MAX).contains(limit) => {
                Err(Code::BadRequest.with(format!(
                    "a page has 1 to {FIND_ROWS_MAX} entries: follow its cursor for more"
                )))
            }
            Read::Page {
                filter,
                after,
                reverse,
                limit,
                state,
                ..
            } => {
                let (mut plan, index) =
                    self.with_index(filter.plan_reading(self.declared_indexes())?)?;
                if let Some(cursor) = after {
                    plan.resume(cursor, *reverse)?;
                }
                let (heap, bounds, narrowed) =
                    (&self.heap, &plan.bounds, self.narrow(&plan, index, now)?);
                let live = state.map_or(Predicate::Live(now), |state| Predicate::In(state, now));
                Ok(Found::Page(match narrowed.as_ref().or(index) {
                    Some(index) => {
                        page(heap, index.range(heap, bounds, live, *reverse), *limit, now)
                    }
                    None => page(
                        heap,
                        self.keys.range(heap, bounds, live, *reverse),
                        *limit,
                        now,
                    ),
                }))
            }
            Read::Count { filter, .. } => {
                let (plan, index) =
                    self.with_index(filter.plan_reading(self.declared_indexes())?)?;
                let totals = match self.narrow(&plan, index, now)?.as_ref().or(index) {
                    Some(index) => index.totals_in(&self.heap, &plan.bounds, now),
                    None => self.keys.totals_in(&self.heap, &plan.bounds, now),
                };
                Ok(Found::Count(totals.counts))
            }
            Read::Peek(source) if self.absent_lock(source, now).is_some() => {
                Ok(Found::Peek(Some(Vec::new())))
            }
            Read::Peek(source) => {
                let rank = |(values, record): Candidate<'_>| {
                    [values, &record.header.arrival.to_be_bytes()].concat()
                };
                Ok(Found::Peek(self.next_to_take(source, now)?.map(rank)))
            }
        }
    }

    /// Completes the status of the space's unit.
    pub(crate) fn status(&self, unit: UnitStatus) -> UnitStatus {
        let declared = self
            .indexes
            .iter()
            .filter(|index| index.coverage.is_declared);
        let indexes = declared.map(|index| {
            let status = IndexStatus {
                entries: index.entries,
                unfilled: (!index.is_ready()).into(),
                skipped: index.skipped,
            };
            (
                format!("{ENTRY_TYPE}/{}", index_name(&index.coverage.index)),
                status,
            )
        });
        let deleting = if self.settings.is_dropped {
            self.len
        } else {
            0
        };
        let counts = self.keys.totals.counts;
        UnitStatus {
            is_space: true,
            entities: self.len - deleting,
            deleting,
            bytes: self.bytes(),
            waiting: counts.of(State::Waiting),
            delayed: counts.of(State::Delayed),
            leased: counts.of(State::Leased),
            dead: counts.of(State::Dead),
            indexes: indexes.collect(),
            ..unit
        }
    }
}
