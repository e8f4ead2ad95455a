//! On a busy leader, merges the appends that no client is waiting for.
//!
//! An append costs both nodes far more than a command does. Two kinds can wait without delaying a commit:
//!
//! * An append without entries only announces the commit index, which the next append announces too.
//! * If a quorum commits entries before a follower has acknowledged them, that follower is *spare*. It gets its entries in larger
//!   batches, until it receives one that the others have not committed.
//!
//! Invariant: no append waits longer than [`DELAY_MAX`]. That bounds the added lag of a follower's readers, and the added
//! latency when the faster follower fails. Only appends without entries are dropped, and only in favour of a later one.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::stream::Fuse;
use futures_util::{Stream, StreamExt};
use openraft::LogIdOptionExt;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::types::{Append, LogId};

use crate::platform::BUSY_UTILISATION;

const DELAY_MAX: Duration = Duration::from_millis(20);

/// The index after the last entry that a follower has acknowledged on one stream.
#[derive(Default)]
pub(super) struct FollowerProgress(AtomicU64);

impl FollowerProgress {
    pub(super) fn acknowledge(&self, matched: Option<LogId>) {
        self.0.fetch_max(matched.next_index(), Ordering::Relaxed);
    }
}

/// The appends to one follower.
pub(super) struct PacedAppends<S> {
    /// Builds an append only when it is polled, from all entries since the previous one.
    input: Fuse<S>,
    progress: Arc<FollowerProgress>,
    sent_at: Option<Instant>,
    is_spare: bool,
    has_ended: bool,
}

impl<S: Stream<Item = Append> + Unpin> PacedAppends<S> {
    pub(super) fn new(input: S, progress: Arc<FollowerProgress>) -> Self {
        Self {
            input: input.fuse(),
            progress,
            sent_at: None,
            is_spare: false,
            has_ended: false,
        }
    }

    /// The next append, when it is due on a node with this `utilisation`.
    pub(super) async fn next(&mut self, utilisation: f64) -> Option<Append> {
        if self.has_ended {
            return None;
        }
        let append = match self.sent_at.filter(|_| utilisation >= BUSY_UTILISATION) {
            Some(sent_at) => self.merge_until(sent_at + DELAY_MAX).await?,
            None => self.input.next().await?,
        };
        self.check_spare(&append);
        self.sent_at = Some(Instant::now());
        // The committed entries that the follower lacks are purged. openraft reconsiders its position only between streams.
        self.has_ended = append.entries.is_empty() && append.prev_log_id < append.leader_commit;
        Some(append)
    }

    async fn merge_until(&mut self, due: Instant) -> Option<Append> {
        let mut held = None;
        loop {
            if self.is_spare {
                sleep_until(due).await;
            }
            let next = match held {
                Some(_) => timeout_at(due, self.input.next()).await.ok().flatten(),
                None => self.input.next().await,
            };
            let Some(append) = next else { return held };
            if !append.entries.is_empty() || Instant::now() >= due {
                return Some(append);
            }
            self.check_spare(&append);
            held = Some(append);
        }
    }

    /// A follower that is catching up is not spare: its appends end before the commit index.
    fn check_spare(&mut self, append: &Append) {
        let sent = append.prev_log_id.next_index() + append.entries.len() as u64;
        let acknowledged = self.progress.0.load(Ordering::Relaxed);
        self.is_spare = (acknowledged + 1..=sent).contains(&append.leader_commit.next_index());
    }
}

#[cfg(test)]
mod tests {
    use futures_util::stream;
    use openraft::entry::RaftEntry;
    use openraft::vote::leader_id_std::CommittedLeaderId;

    use super::super::types::Vote;
    use super::*;

    const BUSY: f64 = 1.0;
    const NOW: Duration = Duration::ZERO;

    fn log_id(index: u64) -> LogId {
        LogId::new(CommittedLeaderId::new(1), index)
    }

    /// Paces appends, each given as (previous index, last index, commit index), for a follower that has acknowledged up to
    /// `acknowledged`. Returns the last index, the commit index and the time of each append that is sent.
    async fn sent(
        appends: &[(u64, u64, u64)],
        acknowledged: u64,
        utilisation: f64,
    ) -> Vec<(u64, u64, Duration)> {
        let appends = appends.iter().map(|&(previous, last, commit)| Append {
            vote: Vote::new_committed(1, 1),
            prev_log_id: Some(log_id(previous)),
            entries: (previous + 1..=last)
                .map(log_id)
                .map(RaftEntry::new_blank)
                .collect(),
            leader_commit: Some(log_id(commit)),
        });
        let progress = Arc::new(FollowerProgress::default());
        progress.acknowledge(Some(log_id(acknowledged)));
        let mut paced = PacedAppends::new(stream::iter(appends).chain(stream::pending()), progress);
        let (start, mut sent) = (Instant::now(), Vec::new());
        while let Ok(Some(append)) =
            timeout_at(start + DELAY_MAX * 10, paced.next(utilisation)).await
        {
            let last = append.prev_log_id.index().unwrap() + append.entries.len() as u64;
            sent.push((last, append.leader_commit.index().unwrap(), start.elapsed()));
        }
        sent
    }

    #[tokio::test(start_paused = true)]
    async fn the_commit_index_travels_with_the_next_entry_or_alone_after_the_delay() {
        let appends = [(1, 2, 1), (2, 2, 2), (2, 3, 2), (3, 3, 3)];
        assert_eq!(
            sent(&appends, 3, BUSY).await,
            [(2, 1, NOW), (3, 2, NOW), (3, 3, DELAY_MAX)]
        );
        assert_eq!(
            sent(&appends, 3, 0.0).await,
            appends.map(|(_, last, commit)| (last, commit, NOW))
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_spare_follower_waits_only_until_the_quorum_needs_it() {
        let appends = [(1, 2, 2), (2, 3, 1), (3, 4, 1)];
        assert_eq!(
            sent(&appends, 1, BUSY).await,
            [(2, 2, NOW), (3, 1, DELAY_MAX), (4, 1, DELAY_MAX)]
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_stream_ends_when_its_next_entries_are_purged() {
        let appends = [(1, 2, 9), (2, 2, 9), (2, 2, 9), (2, 2, 9)];
        assert_eq!(sent(&appends, 1, 0.0).await, [(2, 9, NOW), (2, 9, NOW)]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_follower_that_is_catching_up_never_waits() {
        let appends = [(1, 2, 9), (2, 3, 9), (3, 4, 9)];
        assert_eq!(
            sent(&appends, 1, BUSY).await,
            [(2, 9, NOW), (3, 9, NOW), (4, 9, NOW)]
        );
    }
}
