//! Scatter-gather for lists that span all partitions.
//!
//! Entities are spread by hash, so each partition holds about its share of a page. Each is queried for a little more than
//! that, and again only if it may hold more of the page.

use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use grid_core::PartitionId;

use super::Grid;
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;

/// The factor by which a partition's limit grows from one round to the next.
const GROWTH: usize = 4;
/// How long a partial list waits for one round of queries.
const ROUND_WAIT: Duration = Duration::from_millis(1_500);
/// How long it waits for all rounds. The first round may spend its whole wait on a lost partition.
const TOTAL_WAIT: Duration = Duration::from_millis(2_500);

/// Whether a list needs every partition.
#[derive(Clone, Copy, Debug)]
pub enum Coverage {
    /// The list fails if any partition does.
    Complete,
    /// The list leaves out partitions that are unavailable or late.
    Partial { deadline: Instant },
}

impl Coverage {
    /// For a request that begins now.
    pub fn partial() -> Self {
        let deadline = Instant::now() + TOTAL_WAIT;
        Self::Partial { deadline }
    }

    /// When a query that begins now must be answered.
    pub fn deadline(self, grid: &Grid) -> Instant {
        match self {
            Self::Complete => grid.deadline(),
            Self::Partial { deadline } => deadline,
        }
    }

    /// Awaits one partition's result; `None` if the partition is left out. Rejections fail a partial list too.
    pub async fn wait<T>(
        self,
        query: impl Future<Output = Result<T, Failure>>,
    ) -> Result<Option<T>, Failure> {
        let Self::Partial { deadline } = self else {
            return query.await.map(Some);
        };
        let deadline = deadline.min(Instant::now() + ROUND_WAIT);
        let is_outage = |code| matches!(code, ErrorCode::Unavailable | ErrorCode::Overloaded);
        match tokio::time::timeout_at(deadline.into(), query).await {
            Ok(Err(failure)) if is_outage(failure.code) => Ok(None),
            Ok(result) => result.map(Some),
            Err(_) => Ok(None),
        }
    }

    /// Runs one query per partition concurrently, and concatenates their rows.
    pub async fn concat<T, F>(
        self,
        queries: impl Iterator<Item = F>,
    ) -> Result<Partial<Vec<T>>, Failure>
    where
        F: Future<Output = Result<Vec<T>, Failure>>,
    {
        let waiting: Vec<_> = queries.map(|query| self.wait(query)).collect();
        let results = try_join_all(waiting).await?;
        let missing = results.iter().filter(|rows| rows.is_none()).count();
        Ok(Partial::new(
            results.into_iter().flatten().flatten().collect(),
            missing,
        ))
    }
}

/// A list that may lack the rows of some partitions.
#[derive(Debug, serde::Serialize)]
pub struct Partial<T> {
    #[serde(flatten)]
    pub list: T,
    /// Set whenever partitions are missing. A search also sets it when it reaches its work limit.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_partial: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    missing_partitions: Option<usize>,
}

impl<T> Partial<T> {
    pub(crate) fn new(list: T, missing: usize) -> Self {
        Self {
            list,
            is_partial: missing > 0,
            missing_partitions: (missing > 0).then_some(missing),
        }
    }

    pub fn map<U>(self, change: impl FnOnce(T) -> U) -> Partial<U> {
        Partial {
            list: change(self.list),
            is_partial: self.is_partial,
            missing_partitions: self.missing_partitions,
        }
    }

    /// Also counts as partial if `earlier` was, on which this list is based.
    pub fn after<U>(mut self, earlier: &Partial<U>) -> Self {
        self.is_partial |= earlier.is_partial;
        self.missing_partitions = self.missing_partitions.max(earlier.missing_partitions);
        self
    }
}

/// The rows that a partition has returned so far.
struct PartitionRows<T> {
    partition: PartitionId,
    requested: usize,
    rows: Vec<T>,
    is_missing: bool,
}

/// Completes a page. `first_round` has the rows of each partition that has answered for its share, and `query` asks one
/// partition. The other partitions fill the page in place of missing ones.
pub async fn gather<T, K, F>(
    (first_round, coverage): (impl ExactSizeIterator<Item = Option<Vec<T>>>, Coverage),
    limit: usize,
    query: impl Fn(PartitionId, usize) -> F,
    key: impl Fn(&T) -> K,
) -> Result<Partial<Vec<T>>, Failure>
where
    K: Ord,
    F: Future<Output = Result<Vec<T>, Failure>>,
{
    let share = share_of(limit, first_round.len());
    let fetched = (0..)
        .zip(first_round)
        .map(|(partition, rows)| PartitionRows {
            partition: PartitionId(partition),
            requested: if rows.is_some() { share } else { 0 },
            rows: rows.unwrap_or_default(),
            is_missing: false,
        });
    let mut all: Vec<PartitionRows<T>> = fetched.collect();
    loop {
        let mut keys: Vec<K> = all
            .iter()
            .flat_map(|fetched| &fetched.rows)
            .map(&key)
            .collect();
        let last = (keys.len() >= limit).then(|| {
            keys.select_nth_unstable(limit - 1);
            keys.swap_remove(limit - 1)
        });
        // The page's last key is unknown until every partition has been asked for its share.
        let is_first_round = all.iter().any(|fetched| fetched.requested == 0);
        let may_have_more = |fetched: &&mut PartitionRows<T>| {
            if is_first_round && fetched.requested > 0 {
                return false;
            }
            let is_within = match (&last, fetched.rows.last()) {
                (Some(last), Some(row)) => key(row) <= *last,
                _ => true,
            };
            !fetched.is_missing
                && fetched.rows.len() >= fetched.requested
                && fetched.requested < limit
                && is_within
        };
        let queries = all.iter_mut().filter(may_have_more).map(|fetched| {
            fetched.requested = (fetched.requested * GROWTH).clamp(share, limit);
            let response = query(fetched.partition, fetched.requested);
            async move {
                match coverage.wait(response).await? {
                    Some(rows) => fetched.rows = rows,
                    None => fetched.is_missing = true,
                }
                Ok::<(), Failure>(())
            }
        });
        if try_join_all(queries).await?.is_empty() {
            let missing = all.iter().filter(|fetched| fetched.is_missing).count();
            let rows = all.into_iter().flat_map(|fetched| fetched.rows);
            return Ok(Partial::new(rows.collect(), missing));
        }
    }
}

/// A partition's mean share of a page, plus three standard deviations.
pub fn share_of(limit: usize, partitions: usize) -> usize {
    let mean = limit.div_ceil(partitions.max(1));
    match partitions {
        0 | 1 => limit,
        _ => (mean + 3 * mean.isqrt() + 1).min(limit),
    }
}

/// The first `limit` rows in order.
pub fn first<T, K: Ord>(mut rows: Vec<T>, limit: usize, key: impl Fn(&T) -> K) -> Vec<T> {
    rows.sort_by_key(key);
    rows.truncate(limit);
    rows
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    /// Gathers a page from partitions with these rows. Returns the page and the number of rows read.
    async fn page(partitions: &[Vec<u32>], limit: usize) -> (Vec<u32>, usize) {
        let read = Cell::new(0);
        let query = |partition: PartitionId, count: usize| {
            let rows = &partitions[partition.0 as usize];
            let rows: Vec<u32> = rows.iter().copied().take(count).collect();
            read.set(read.get() + rows.len());
            async move { Ok(rows) }
        };
        // Every other partition has answered the batched first round.
        let share = share_of(limit, partitions.len());
        let all = partitions.iter().enumerate().map(|(number, rows)| {
            let rows =
                (number % 2 == 1).then(|| rows.iter().copied().take(share).collect::<Vec<_>>());
            read.set(read.get() + rows.as_ref().map_or(0, Vec::len));
            rows
        });
        let rows = gather((all, Coverage::Complete), limit, query, |row| *row)
            .await
            .expect("answers")
            .list;
        (first(rows, limit, |row| *row), read.get())
    }

    #[tokio::test]
    async fn a_page_reads_few_more_rows_than_it_returns() {
        let mut partitions = vec![Vec::new(); 16];
        for row in 0..20_000_u32 {
            partitions[(row.wrapping_mul(2_654_435_761) >> 28) as usize].push(row);
        }
        let (rows, read) = page(&partitions, 1_000).await;
        assert_eq!(rows, (0..1_000).collect::<Vec<_>>());
        assert!(read < 2_000, "{read} rows for a page of 1,000");
        assert_eq!(page(&partitions, 1).await.0, [0]);
    }

    #[tokio::test]
    async fn a_page_is_complete_however_its_rows_are_spread() {
        let mut partitions = vec![Vec::new(); 16];
        partitions[3] = (0..5_000).collect();
        partitions[9] = vec![7_000, 8_000];
        let (rows, _) = page(&partitions, 1_000).await;
        assert_eq!(rows, (0..1_000).collect::<Vec<_>>());
        partitions[3].truncate(600);
        let (rows, _) = page(&partitions, 1_000).await;
        assert_eq!(rows.len(), 602);
        assert!(page(&[Vec::new(), Vec::new()], 10).await.0.is_empty());
    }

    #[tokio::test]
    async fn unordered_rows_are_all_returned() {
        let query = |partition: PartitionId, count: usize| async move {
            Ok(vec![partition; count.min(40)])
        };
        let all = [None, None].into_iter();
        let rows = gather((all, Coverage::Complete), 50, query, |_| ())
            .await
            .expect("answers");
        assert_eq!(rows.list.len(), 80);
    }

    /// Partition 0 returns `failure`, or never answers. Partition 1 has all rows, so a page takes two rounds.
    async fn without_one(
        coverage: Coverage,
        failure: Option<ErrorCode>,
    ) -> Result<Partial<Vec<usize>>, Failure> {
        let query = |partition: PartitionId, count: usize| async move {
            tokio::time::sleep(Duration::from_millis(1)).await;
            match (partition.0, failure) {
                (0, Some(code)) => Err(Failure::new(code, "no")),
                (0, None) => std::future::pending().await,
                _ => Ok((0..count).collect()),
            }
        };
        let all = [None, None].into_iter();
        gather((all, coverage), 100, query, |row| *row).await
    }

    #[tokio::test]
    async fn a_partial_page_is_filled_by_the_partitions_that_answer() {
        for failure in [None, Some(ErrorCode::Unavailable)] {
            let page = without_one(Coverage::partial(), failure)
                .await
                .expect("partial");
            assert_eq!((page.list.len(), page.missing_partitions), (100, Some(1)));
        }
        let complete = without_one(Coverage::Complete, Some(ErrorCode::Unavailable));
        complete.await.expect_err("it needs every partition");
        let rejected = without_one(Coverage::partial(), Some(ErrorCode::Forbidden));
        rejected.await.expect_err("a rejection is no outage");
    }
}
