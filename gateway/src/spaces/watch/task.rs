//! Runs one watch: its snapshot or replay, its changes, and its restarts.
//!
//! A *watch* is a subscription to the entries of a space that match a filter. An *alteration* changes the space's roles or indexes.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, try_join_all};
use grid::{KeyLease, Reach, Read};
use grid_core::{Cursor, PartitionId};
use processing_unit::units;
use processing_unit::units::limits::FIND_ROWS_MAX;
use processing_unit::units::spaces::{self, Filter, Found, Page, Permission, Plan, feed_key};
use tokio::time::{Instant, sleep, timeout_at};
use tokio_util::sync::CancellationToken;

use super::backlog::{Backlog, Closed, Queued, change_json, entry_json};
use super::output::{Output, Positions, Reader, Stage, cursor_head, read_cursor};
use crate::auth::Caller;
use crate::failure::Failure;
use crate::observe::ResumedFrom;
use crate::protocol::code::ErrorCode;
use crate::protocol::space::WatchRequest;
use crate::protocol::topic::Topic;
use crate::shared::Shared;
use crate::spaces::access::Access;
use crate::spaces::scope::{is_transient, partitions_of, plan_of};
use crate::topics::EndReason;
use crate::topics::resume::replay;
use crate::topics::spaces::{Interruption, Listener};

/// How often a quiet watch gets a newer cursor, so that it stays within the changes that the replicas have in memory.
const PROGRESS_PERIOD: Duration = Duration::from_secs(5);
/// The connection is closed after this many attempts in a row that did not get in sync. Waiting for a stale feed does not count.
const ATTEMPTS_MAX: u32 = 12;
/// Each further attempt waits this much longer. The first pause also lets the other partitions finish an alteration.
const RESTART_PAUSE: Duration = Duration::from_millis(250);

/// An admitted watch.
#[derive(Debug)]
pub(crate) struct Watch {
    topic: Topic,
    space: String,
    filter: Filter,
    access: Access,
    partitions: Vec<PartitionId>,
    /// Set if the watch covers one key group, whose entries are all in this partition.
    sole_partition: Option<PartitionId>,
    plan: Plan,
    /// The prefix of this watch's cursors.
    head: String,
    /// The client's cursor, until an attempt has used it.
    from: Option<Positions>,
}

/// The end of one attempt.
enum Stopped {
    Closed(Closed),
    Failed(Failure),
}

const ALTERED: Stopped = Stopped::Closed(Closed::Interrupted(Interruption::Altered));

impl From<Failure> for Stopped {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

impl Watch {
    pub(crate) async fn open(
        shared: &Shared,
        caller: Caller,
        request: WatchRequest,
    ) -> Result<Self, Failure> {
        let access = Box::pin(Access::current(
            shared,
            &caller,
            &request.space,
            Permission::Read,
            &request.filter.prefix,
        ))
        .await?;
        let (sole_partition, partitions) =
            partitions_of(shared.grid.layout, request.filter.route(&request.space));
        let head = cursor_head(request.selection, &shared.grid.epoch);
        let from = match &request.from {
            Some(text) => read_cursor(text, &head, &partitions)?,
            None => None,
        };
        let plan = plan_of(&access, &request.filter)?;
        if request.from.is_some() && from.is_none() {
            shared.metrics.resumed(ResumedFrom::Snapshot);
        }
        Ok(Self {
            topic: request.topic,
            space: request.space,
            filter: request.filter,
            access,
            partitions,
            sole_partition,
            plan,
            head,
            from,
        })
    }

    pub(crate) const fn topic(&self) -> Topic {
        self.topic
    }

    pub(crate) fn run(
        mut self,
        shared: Arc<Shared>,
        reader: Arc<Reader>,
        stop: CancellationToken,
    ) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let work = Box::pin(self.keep_running(&shared, &reader, &stop));
            stop.run_until_cancelled(work).await;
        })
    }

    async fn keep_running(&mut self, shared: &Shared, reader: &Reader, stop: &CancellationToken) {
        let mut attempts = 0;
        loop {
            let mut output = Output {
                reader,
                stop,
                topic: self.topic,
                head: self.head.clone(),
                positions: Positions::new(),
                stage: Stage::Reset,
                is_stale: false,
                pending: Vec::new(),
            };
            let Err(stopped) = self.attempt(shared, &mut output).await;
            let reason = match stopped {
                Stopped::Closed(Closed::Interrupted(Interruption::Dropped)) => {
                    let text = format!("the space `{}` was dropped", self.space);
                    return output.end(&Failure::not_found(text)).await;
                }
                Stopped::Failed(failure) if !is_transient(&failure) => {
                    return output.end(&failure).await;
                }
                Stopped::Closed(Closed::Full) => EndReason::SlowConsumer,
                _ => EndReason::Resync,
            };
            if shared.hub.is_any_stale(&self.partitions) {
                output.report_waiting().await;
                for &partition in &self.partitions {
                    shared.hub.until_fresh(partition).await;
                }
                continue;
            }
            attempts = if output.stage == Stage::Synced {
                1
            } else {
                attempts + 1
            };
            if attempts >= ATTEMPTS_MAX {
                return reader.outlet.end(reason);
            }
            sleep(RESTART_PAUSE * attempts).await;
        }
    }

    async fn attempt(
        &mut self,
        shared: &Shared,
        output: &mut Output<'_>,
    ) -> Result<Infallible, Stopped> {
        let mut following = Vec::new();
        for &partition in &self.partitions {
            following.push(follow(shared, &self.space, partition));
        }
        let _leases = try_join_all(following).await?;
        let backlog = Arc::new(Backlog::new(
            &output.reader.byte_budget,
            self.sole_partition,
        ));
        let listener: Arc<dyn Listener> = backlog.clone();
        let _registration = shared.hub.spaces.add(&self.space, &self.plan, listener);
        output.positions = self.dispatched(shared);
        // From here on, an alteration closes the backlog. This finds an earlier one.
        let caller = *output.reader.caller.lock();
        self.access = Box::pin(Access::current(
            shared,
            &caller,
            &self.space,
            Permission::Read,
            &self.filter.prefix,
        ))
        .await?;
        let plan = plan_of(&self.access, &self.filter)?;
        if plan != self.plan {
            self.plan = plan;
            return Err(ALTERED);
        }
        if let Some(from) = self.from.take() {
            match Box::pin(self.missed(shared, &from, output)).await {
                Some(missed) => {
                    shared.metrics.resumed(ResumedFrom::Grid);
                    let replayed = std::mem::replace(&mut output.positions, from);
                    output.stage = Stage::Replay;
                    output.add_changes(missed).await;
                    output.positions = replayed;
                }
                None => shared.metrics.resumed(ResumedFrom::Snapshot),
            }
        }
        if output.stage == Stage::Reset {
            for &partition in &self.partitions {
                Box::pin(self.send_pages(shared, partition, &backlog, output)).await?;
            }
        }
        output.is_stale = shared.hub.is_any_stale(&self.partitions);
        output.finish_sync().await;
        Err(Stopped::Closed(
            self.send_changes(shared, &backlog, output).await,
        ))
    }

    /// The positions up to which the listeners have all changes.
    fn dispatched(&self, shared: &Shared) -> Positions {
        let partitions = self.partitions.iter();
        partitions
            .map(|&partition| (partition, shared.hub.registry(partition).cursor()))
            .collect()
    }

    /// The changes between the client's cursor and the output's positions. `None` if they are too old or too many, or if the space
    /// was altered in between. The log is not read, since that costs more than a snapshot.
    async fn missed(
        &self,
        shared: &Shared,
        from: &Positions,
        output: &Output<'_>,
    ) -> Option<Vec<Queued>> {
        let (space, mut missed) = (&self.space, Vec::new());
        for (partition, &seen) in from {
            let upto: Cursor = *output.positions.get(partition)?;
            // The feed has reached the leader's position, so a later cursor is from a history that was lost.
            if seen > upto {
                return None;
            }
            let _guard = shared
                .hub
                .query_lock_of(shared.units.home_keys[partition.0 as usize])
                .await;
            let replayed = replay(
                &shared.hub,
                (seen, upto),
                Reach::Memory,
                |cursor, _, change| match change.as_unit_change() {
                    Some(units::Change::Space(change)) if change.space == *space => {
                        let [was_inside, is_inside] = self.plan.matches(change);
                        if was_inside || is_inside {
                            let json = change_json(change, is_inside);
                            let Some(queued) =
                                Queued::new(&output.reader.byte_budget, cursor, json)
                            else {
                                return false;
                            };
                            missed.push(queued);
                        }
                        true
                    }
                    Some(units::Change::Activated(activation)) => {
                        activation.unit != *space || Interruption::of(activation).is_none()
                    }
                    _ => true,
                },
            );
            replayed.await.ok()?;
        }
        Some(missed)
    }

    async fn send_pages(
        &self,
        shared: &Shared,
        partition: PartitionId,
        backlog: &Backlog,
        output: &mut Output<'_>,
    ) -> Result<(), Stopped> {
        let (reader, mut after) = (output.reader, None);
        loop {
            let _guard = reader.paging.lock().await;
            let (page, position) = self.page(shared, partition, after).await?;
            shared.hub.wait_until_dispatched(position).await?;
            let contents = backlog.take();
            if let Some(closed) = contents.closed {
                return Err(Stopped::Closed(closed));
            }
            let (later, earlier): (Vec<_>, Vec<_>) =
                contents.changes.into_iter().partition(|change| {
                    change.cursor.partition == partition && change.cursor.index > position.index
                });
            output.add_changes(earlier).await;
            after = page.next();
            for row in page.rows {
                output.add(&entry_json(row.entry)).await;
            }
            output.add_changes(later).await;
            if after.is_none() {
                return Ok(());
            }
        }
    }

    /// A page that is no older than the changes that have been sent.
    async fn page(
        &self,
        shared: &Shared,
        partition: PartitionId,
        after: Option<String>,
    ) -> Result<(Page, Cursor), Stopped> {
        let consistency = Read::AtLeast(shared.hub.registry(partition).cursor());
        let read = spaces::Read::Page {
            home: self
                .filter
                .route(&self.space)
                .unwrap_or(shared.units.home_keys[partition.0 as usize]),
            filter: self.filter.clone(),
            after,
            reverse: false,
            limit: FIND_ROWS_MAX,
            state: None,
        };
        match self.access.read(shared, read, consistency).await {
            Ok((Found::Page(page), position)) => Ok((page, position)),
            Ok(_) => Err(Failure::unexpected("a page was expected").into()),
            // The filter was checked, so the page's cursor is from another index.
            Err(failure) if failure.code == ErrorCode::BadRequest => Err(ALTERED),
            Err(failure) => Err(failure.into()),
        }
    }

    async fn send_changes(
        &self,
        shared: &Shared,
        backlog: &Backlog,
        output: &mut Output<'_>,
    ) -> Closed {
        let mut progress_due = Instant::now() + PROGRESS_PERIOD;
        loop {
            // Read before the backlog, so that the cursor never runs ahead of a change.
            let mut reached = Positions::new();
            if Instant::now() >= progress_due {
                reached = self.dispatched(shared);
                progress_due = Instant::now() + PROGRESS_PERIOD;
            }
            // Also read before the backlog, so that `synced` is sent only after the changes of a recovered feed.
            let is_stale = shared.hub.is_any_stale(&self.partitions);
            let contents = backlog.take();
            shared
                .metrics
                .deliveries
                .increment(contents.changes.len() as u64);
            output.add_changes(contents.changes).await;
            let mut is_due = !output.pending.is_empty();
            if contents.closed.is_none() {
                is_due |= std::mem::replace(&mut output.is_stale, is_stale) != is_stale;
            }
            for position in reached.into_values() {
                is_due |= contents.closed.is_none() && output.advance(position);
            }
            if is_due {
                output.flush().await;
            }
            if let Some(closed) = contents.closed {
                return closed;
            }
            let _ = timeout_at(progress_due, backlog.changed.notified()).await;
        }
    }
}

/// Follows the space in one partition, and waits until the feed includes every acknowledged write.
async fn follow(shared: &Shared, space: &str, partition: PartitionId) -> Result<KeyLease, Failure> {
    let (grid, hub) = (&shared.grid, &shared.hub);
    let following = pin!(async {
        let lease = hub.follow_key(partition, feed_key(space)).await?;
        hub.wait_until_dispatched(
            grid.position(partition, Read::Linearizable, grid.deadline())
                .await?,
        )
        .await?;
        Ok(lease)
    });
    hub.unless_stale(partition, following).await
}
