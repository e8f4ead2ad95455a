//! The leader's side of a partition: packs waiting commands into entries and proposes them.
//!
//! Each replica has one proposer task. The task takes the queued commands up to a limit, stamps the entry with time and entropy,
//! and proposes it to the Raft group. A few entries may be in flight while the next batch accumulates (see [`batching`]). When a
//! deadline in the state is due, the task proposes a tick. Submissions that are not urgent wait for such an entry (see
//! [`piggyback`]).
//!
//! Invariants: a command whose caller has timed out is not proposed. A command that is not proposed is rejected
//! as definitely not executed. No entry is proposed before the time is known, and the time comes from the
//! [`GridClock`], not from this machine's clock.

pub(crate) mod admission;
pub(crate) mod backlog;
mod batching;
pub(crate) mod command;
mod outage;
pub(crate) mod piggyback;
mod submission;

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use grid_core::directives::{Directives, Step};
use grid_core::entry::{ENTRY_COMMANDS_MAX, ENTRY_DELIVERIES_MAX, ENTRY_FORMAT};
use grid_core::erased::Outcomes;
use grid_core::{
    CodecError, CommandRecord, Delivery, Entry, IdempotencyKey, Restore, SpaceKind, Timestamp,
};
use tokio::sync::{Semaphore, mpsc, watch};
use tokio_util::sync::CancellationToken;

pub(crate) use batching::EntryPacer;
use batching::{IN_FLIGHT_SLOTS, Pipeline, gather, until};
use outage::OutageWatch;
use piggyback::{Piggyback, Urgency};
use submission::OutcomeCallback;
pub(crate) use submission::{CommitCallback, OutcomeRef, ProposalResult, Submission};

use crate::REQUEST_LOG;
use crate::clock::GridClock;
use crate::cluster::META;
use crate::cluster::elastic::Policy;
use crate::cluster::service_stage::Retirement;
use crate::leadership::Leadership;
use crate::platform::{self, monotonic_now, random};
use crate::proposer::admission::Admission;
use crate::raft::{Group, ProposalError};
use crate::replica::state::ReplicaState;

/// The most bytes of commands in one entry. A single larger command gets an entry of its own.
const ENTRY_BYTES_MAX: usize = 1 << 20;
/// Delay before a tick that had no effect is proposed again.
const TICK_RETRY: Duration = Duration::from_millis(200);
/// The retry delay returned to clients while the clock is in doubt, or the grid is out of service.
const RETRY_AFTER_MS: u64 = 2_000;
/// The longest sleep while waiting for a deadline, so that a clock change is noticed.
const DEADLINE_SLEEP_MAX: Duration = Duration::from_secs(5);

/// Counts an entry as in flight until dropped, so the gauge stays right even if the group stops.
struct InFlight(metrics::Gauge);

impl InFlight {
    fn new(gauge: &metrics::Gauge) -> Self {
        gauge.increment(1.0);
        Self(gauge.clone())
    }
}

impl Drop for InFlight {
    fn drop(&mut self) {
        self.0.decrement(1.0);
    }
}

/// The proposer task of one replica.
pub(crate) struct Proposer {
    pub(crate) kind: &'static dyn SpaceKind,
    pub(crate) group: Group,
    pub(crate) replica: Arc<ReplicaState>,
    pub(crate) submissions: mpsc::Receiver<Submission>,
    pub(crate) admission: Arc<Admission>,
    /// Shared by all proposers of the node.
    pub(crate) pacer: Arc<EntryPacer>,
    pub(crate) utilisation: Arc<platform::Utilisation>,
    pub(crate) leadership: watch::Receiver<Leadership>,
    pub(crate) clock: Arc<GridClock>,
    /// The feature level that is active in the grid.
    pub(crate) feature_level: Arc<AtomicU16>,
    pub(crate) policy: watch::Receiver<Arc<Policy>>,
    pub(crate) retirement: watch::Receiver<Retirement>,
    pub(crate) stop: CancellationToken,
    /// Cancelled before a shutdown. The waiting submissions are then proposed, and later background work gets no beat, so that
    /// the pump can write the log to its end.
    pub(crate) stop_ticks: CancellationToken,
    pub(crate) metrics: ProposerMetrics,
}

/// Decides when a tick is proposed.
struct Ticks {
    deadline: watch::Receiver<Option<Timestamp>>,
    /// The deadline of the last tick, and when that tick was proposed.
    last: Option<(Timestamp, Instant)>,
    is_allowed: bool,
}

/// Metric handles, created once so that recording an entry costs only a few additions.
pub(crate) struct ProposerMetrics {
    /// Time in the queue, for the oldest command of each take.
    queue_delay_seconds: metrics::Histogram,
    /// Time from queueing to proposal, for the oldest command of each entry.
    queue_seconds: metrics::Histogram,
    /// Time from proposal to reply: replication, sync on a quorum, and local apply.
    commit_seconds: metrics::Histogram,
    entry_commands: metrics::Histogram,
    in_flight: metrics::Gauge,
}

impl ProposerMetrics {
    pub(crate) fn new(partition: grid_core::PartitionId) -> Self {
        Self {
            queue_delay_seconds: metrics::histogram!("grid_queue_delay_seconds"),
            queue_seconds: metrics::histogram!("grid_queue_seconds"),
            commit_seconds: metrics::histogram!("grid_commit_seconds"),
            entry_commands: metrics::histogram!("grid_entry_commands"),
            in_flight: metrics::gauge!(
                "grid_entries_in_flight",
                "partition" => partition.to_string()
            ),
        }
    }
}

/// The contents of one entry, and the callbacks that wait for it.
struct EntryBatch {
    bodies: Vec<(IdempotencyKey, u64, Bytes)>,
    waiting: Vec<OutcomeCallback>,
    pumped_index: Option<u64>,
    deliveries: Vec<Delivery>,
    /// Callbacks of submissions without an outcome: pump checkpoints and deliveries.
    commit_callbacks: Vec<CommitCallback>,
    /// When the oldest command was queued.
    oldest: Option<Instant>,
}

impl EntryBatch {
    /// Rejects the commands whose deadline has passed, and builds a batch from the other submissions.
    fn from_unexpired(taken: Vec<Submission>, proposed_at: Instant) -> Self {
        let mut batch = Self {
            bodies: Vec::with_capacity(taken.len()),
            waiting: Vec::with_capacity(taken.len()),
            pumped_index: None,
            deliveries: Vec::new(),
            commit_callbacks: Vec::new(),
            oldest: None,
        };
        for submission in taken {
            match submission {
                Submission::Command {
                    deadline,
                    on_result,
                    ..
                } if deadline <= proposed_at => {
                    on_result(Err(ProposalError::NotLeader(None)));
                }
                Submission::Command {
                    key,
                    fingerprint,
                    body,
                    queued,
                    on_result,
                    ..
                } => {
                    let oldest = batch.oldest.get_or_insert(queued);
                    *oldest = queued.min(*oldest);
                    batch.bodies.push((key, fingerprint, body));
                    batch.waiting.push(on_result);
                }
                Submission::Pumped {
                    index, on_result, ..
                } => {
                    batch.pumped_index = batch.pumped_index.max(Some(index));
                    batch.commit_callbacks.push(on_result);
                }
                Submission::Delivery {
                    delivery,
                    on_result,
                    ..
                } => {
                    batch.deliveries.push(delivery);
                    batch.commit_callbacks.push(on_result);
                }
                Submission::Flush { on_result } => batch.commit_callbacks.push(on_result),
            }
        }
        batch
    }

    fn is_empty(&self) -> bool {
        self.bodies.is_empty() && self.pumped_index.is_none() && self.deliveries.is_empty()
    }
}

/// Builds a retryable overload rejection and counts it in the metrics under `reason`.
pub(crate) fn overloaded(reason: &'static str, retry_after_ms: u64) -> ProposalError {
    metrics::counter!("grid_overloaded_total", "reason" => reason).increment(1);
    ProposalError::Overloaded { retry_after_ms }
}

fn entropy() -> u128 {
    let mut bytes = [0; 16];
    // Without system randomness the entropy repeats. The entry's time and index still keep IDs distinct, so it
    // is safe to continue.
    if let Err(error) = random::fill(&mut bytes) {
        tracing::error!(%error, "the system gives no random bytes");
    }
    u128::from_le_bytes(bytes)
}

impl Proposer {
    /// Runs until `stop` is cancelled or an input channel closes.
    pub(crate) async fn run(mut self) {
        let in_flight = Arc::new(Semaphore::new(IN_FLIGHT_SLOTS as usize));
        let mut pipeline = Pipeline::default();
        let mut ticks = Ticks {
            deadline: self.replica.deadline(),
            last: None,
            is_allowed: true,
        };
        let mut waiting: Vec<Submission> = Vec::new();
        let (mut not_before, mut last_entry_at) = (None, None);
        let (mut may_be_unlogged, mut outages) = (true, OutageWatch::default());
        loop {
            let slots = Arc::clone(&in_flight).acquire_many_owned(pipeline.slots());
            let Ok(permit) = slots.await else {
                return;
            };
            let piggyback = Piggyback::after(last_entry_at);
            if waiting.is_empty() && !self.await_work(&mut waiting, piggyback, &mut ticks).await {
                return;
            }
            if !self.leadership.borrow().is_local {
                let leader = self.leadership.borrow().leader;
                reject(waiting.drain(..), || ProposalError::NotLeader(leader));
                continue;
            }
            if self.clock.now().is_none() {
                tokio::select! {
                    biased;
                    () = self.stop.cancelled() => return,
                    changed = self.leadership.changed() => if changed.is_err() { return },
                    () = self.clock.wait_until_known() => {}
                    // A clock in doubt may stay so until an operator checks it.
                    () = self.clock.time_lost() => reject(waiting.drain(..), || {
                        overloaded("clock", RETRY_AFTER_MS)
                    }),
                }
                continue;
            }
            let taken = |taken: &[_]| record_dequeued(&self.admission, &self.metrics, taken);
            let (submissions, ahead) = (&mut self.submissions, (&*in_flight, &pipeline));
            if !gather(submissions, &mut waiting, ahead, not_before, taken).await {
                return;
            }
            if self.replica.partition() != META && !self.retirement.borrow().is_serving() {
                let retry_after_ms = RETRY_AFTER_MS;
                reject(waiting.drain(..), || ProposalError::Overloaded {
                    retry_after_ms,
                });
                continue;
            }
            let batch = take_batch(&mut waiting);
            let delay = self.replica.commit_delay().average();
            let (partition, now) = (self.replica.partition(), monotonic_now());
            let weight = batch.iter().map(Submission::weight).sum();
            let busy = self.utilisation.record_entry(partition, weight);
            not_before = self.pacer.next_round(partition, weight, delay, busy, now);
            pipeline.record_entry(now, busy, || self.group.quorum_distance());
            last_entry_at = Some(now);
            let mut restore = None;
            // The flag spares all later entries the state's lock.
            if may_be_unlogged
                && let Some((unlogged, latest)) = self.replica.read_loaded(|state| {
                    let outbox = state.post().outbox();
                    (outbox.unlogged_restore(), outbox.restore())
                })
            {
                (restore, may_be_unlogged) = (unlogged, unlogged.is_some());
                outages.note_restore(latest);
            }
            let due = *ticks.deadline.borrow();
            let mark = |now| outages.mark(now, due);
            self.propose(batch, (restore, mark), permit).await;
        }
    }

    /// Receives submissions into `waiting` until they or a tick need an entry. Returns `false` if the proposer must stop.
    async fn await_work(
        &mut self,
        waiting: &mut Vec<Submission>,
        mut piggyback: Piggyback,
        ticks: &mut Ticks,
    ) -> bool {
        loop {
            let due = *ticks.deadline.borrow_and_update();
            let due = due.filter(|_| ticks.is_allowed && self.leadership.borrow().is_local);
            let before = waiting.len();
            // The branches are ordered from least to most often ready, so that none starves another. An entry with commands
            // also fires the due deadlines, so the tick can come last.
            let is_ready = tokio::select! {
                biased;
                () = self.stop.cancelled() => return false,
                () = self.stop_ticks.cancelled(), if piggyback.until.is_some() => true,
                changed = self.leadership.changed() => match changed {
                    Ok(()) => before > 0,
                    Err(_) => return false,
                },
                changed = ticks.deadline.changed() => match changed {
                    Ok(()) => false,
                    Err(_) => return false,
                },
                () = until(piggyback.until), if piggyback.until.is_some() => true,
                taken = self.submissions.recv_many(waiting, ENTRY_COMMANDS_MAX - before) => {
                    if taken == 0 {
                        return false;
                    }
                    record_dequeued(&self.admission, &self.metrics, &waiting[before..]);
                    let urgencies = waiting[before..].iter().map(Submission::urgency);
                    let is_left = self.stop_ticks.is_cancelled()
                        && waiting.len() < ENTRY_DELIVERIES_MAX
                        && urgencies.clone().all(|urgency| urgency == Urgency::Background);
                    !is_left && piggyback.add(urgencies, waiting.len(), || (monotonic_now(), self.clock.now()))
                }
                () = until_due(&self.clock, due, ticks.last) => {
                    ticks.is_allowed = !self.stop_ticks.is_cancelled();
                    let is_tick = ticks.is_allowed && is_due(&self.clock, due);
                    if is_tick {
                        ticks.last = due.map(|due| (due, monotonic_now()));
                    }
                    is_tick
                }
            };
            if is_ready {
                return true;
            }
        }
    }

    /// Encodes an entry with its directives. A client may retry a skipped command after its idempotency record has expired, so
    /// the skip is repeated.
    fn encode(
        &self,
        entry: &Entry<'_>,
        restore: Option<Restore>,
        outage_ends_at: Option<Timestamp>,
    ) -> Result<Vec<u8>, CodecError> {
        let (partition, policy) = (self.replica.partition(), self.policy.borrow());
        let decisions = policy
            .decisions
            .iter()
            .filter(|decision| decision.partition == partition);
        let is_retried = |step: &Step| {
            entry
                .commands
                .iter()
                .any(|record| Step::Command(record.key) == *step)
        };
        let directives = Directives {
            is_memory_full: entry.rules >= self.kind.memory_guard_since()
                && self.replica.memory.is_full_for(partition),
            skips: decisions
                .filter_map(|decision| decision.skip)
                .filter(is_retried)
                .collect(),
        };
        let mut bytes = entry.encode()?;
        if let Some(at) = outage_ends_at.filter(|_| entry.rules >= self.kind.outages_since()) {
            bytes = grid_core::outage::mark(&bytes, at)?;
        }
        if let Some(restore) = restore {
            bytes = restore.add_to(&bytes)?;
        }
        match directives == Directives::default() {
            true => Ok(bytes),
            false => directives.add_to(&bytes),
        }
    }

    /// Proposes `batch` as one entry; an empty batch is a tick. No entry is proposed if all of its commands have timed out.
    async fn propose(
        &self,
        batch: Vec<Submission>,
        (restore, outage_mark): (Option<Restore>, impl FnOnce(Timestamp) -> Option<Timestamp>),
        permit: tokio::sync::OwnedSemaphorePermit,
    ) {
        let proposed_at = monotonic_now();
        let is_tick = batch.is_empty();
        let batch = EntryBatch::from_unexpired(batch, proposed_at);
        if batch.is_empty() && !is_tick {
            return;
        }
        let EntryBatch {
            bodies,
            waiting,
            pumped_index,
            deliveries,
            commit_callbacks,
            oldest,
        } = batch;
        let entry = Entry {
            format: ENTRY_FORMAT,
            rules: self
                .feature_level
                .load(Ordering::Relaxed)
                .min(self.kind.feature_level()),
            // The time is known before the first proposal. Should it be missing, the partition's clock does not advance.
            now: self
                .clock
                .now()
                .unwrap_or_else(|| self.replica.read(|state| state.clock())),
            entropy: entropy(),
            pumped_index,
            commands: bodies
                .iter()
                .map(|(key, fingerprint, body)| CommandRecord {
                    key: *key,
                    fingerprint: *fingerprint,
                    body,
                })
                .collect(),
            deliveries: Vec::new(),
        };
        // No client waits for a tick or a pump checkpoint. If they counted, the pump would throttle itself on an idle grid.
        let has_client_work = !bodies.is_empty() || !deliveries.is_empty();
        let entry = entry.with_deliveries(deliveries);
        let bytes = match self.encode(&entry, restore, outage_mark(entry.now)) {
            Ok(bytes) => Bytes::from(bytes),
            Err(error) => {
                tracing::error!(%error, "an entry could not be encoded");
                return;
            }
        };
        self.metrics.entry_commands.record(bodies.len() as f64);
        if let Some(oldest) = oldest {
            let waited = proposed_at.saturating_duration_since(oldest);
            self.metrics.queue_seconds.record(waited.as_secs_f64());
        }
        if tracing::enabled!(target: REQUEST_LOG, tracing::Level::DEBUG) {
            for (key, ..) in &bodies {
                tracing::debug!(
                    target: REQUEST_LOG,
                    command = %format_args!("{:032x}", key.0),
                    partition = %self.replica.partition(),
                    "proposed"
                );
            }
        }
        let in_flight = InFlight::new(&self.metrics.in_flight);
        let commit_seconds = self.metrics.commit_seconds.clone();
        let partition = self.replica.partition();
        let replica = Arc::clone(&self.replica);
        let on_applied = move |result: Result<(u64, Option<Box<dyn Outcomes>>), _>| {
            drop(permit);
            drop(in_flight);
            let took = platform::since(proposed_at);
            if result.is_ok() {
                commit_seconds.record(took.as_secs_f64());
            }
            if has_client_work {
                replica.commit_delay().record(took);
            }
            run_callbacks(waiting, commit_callbacks, result, (partition, proposed_at));
        };
        // If the group has stopped, the callbacks are dropped, and their callers notice that.
        if self.group.propose(bytes, on_applied).await.is_err() {
            tracing::debug!(%partition, "the group takes no proposals");
        }
    }
}

fn run_callbacks(
    waiting: Vec<OutcomeCallback>,
    commit_callbacks: Vec<CommitCallback>,
    result: Result<(u64, Option<Box<dyn Outcomes>>), ProposalError>,
    (partition, proposed_at): (grid_core::PartitionId, Instant),
) {
    // Without outcomes, this replica has not applied the entry. Other replicas may have.
    match result.and_then(|(index, outcomes)| Ok((index, outcomes.ok_or(ProposalError::Unknown)?)))
    {
        Ok((index, outcomes)) => {
            assert_eq!(
                outcomes.count(),
                waiting.len(),
                "partition {partition}: an entry must have one outcome per command"
            );

            for (position, on_result) in waiting.into_iter().enumerate() {
                if outcomes.is_deferred(position) {
                    // The command was not executed. Its sender backs off and retries, as after a leader change.
                    metrics::counter!("grid_deferred_commands_total").increment(1);
                    on_result(Err(ProposalError::NotLeader(None)));
                    continue;
                }
                on_result(Ok(OutcomeRef {
                    outcomes: &*outcomes,
                    position,
                    index,
                    proposed_at,
                }));
            }
            for on_result in commit_callbacks {
                on_result(Ok(()));
            }
        }
        Err(error) => {
            for on_result in waiting {
                on_result(Err(error));
            }
            for on_result in commit_callbacks {
                on_result(Err(error));
            }
        }
    }
}

fn reject(submissions: impl Iterator<Item = Submission>, error: impl Fn() -> ProposalError) {
    submissions.for_each(|submission| submission.reject(error()));
}

/// Reports the commands that left the queue to admission control.
fn record_dequeued(admission: &Admission, metrics: &ProposerMetrics, taken: &[Submission]) {
    let (mut commands, mut bytes) = (0, 0);
    let mut oldest = None;
    for submission in taken {
        if let Submission::Command { body, queued, .. } = submission {
            commands += 1;
            bytes += body.len();
            oldest.get_or_insert(*queued);
        }
    }
    if let Some(oldest) = oldest {
        let now = monotonic_now();
        let waited = now.saturating_duration_since(oldest);
        metrics.queue_delay_seconds.record(waited.as_secs_f64());
        admission.record_dequeued(commands, bytes, oldest, now);
    }
}

/// Removes and returns the longest prefix of `waiting` that fits into one entry.
fn take_batch(waiting: &mut Vec<Submission>) -> Vec<Submission> {
    let (mut bytes, mut deliveries) = (0, 0);
    let fits = waiting
        .iter()
        .take_while(|submission| {
            let first = bytes == 0;
            bytes += match submission {
                Submission::Command { body, .. } => body.len() + 1,
                Submission::Delivery { bytes, .. } => bytes + 1,
                Submission::Pumped { .. } | Submission::Flush { .. } => 0,
            };
            deliveries += usize::from(matches!(submission, Submission::Delivery { .. }));
            first || (bytes <= ENTRY_BYTES_MAX && deliveries <= ENTRY_DELIVERIES_MAX)
        })
        .count();
    let rest = waiting.split_off(fits.max(1).min(waiting.len()));
    std::mem::replace(waiting, rest)
}

fn is_due(clock: &GridClock, due: Option<Timestamp>) -> bool {
    due.zip(clock.now()).is_some_and(|(due, now)| due <= now)
}

async fn until_due(
    clock: &GridClock,
    due: Option<Timestamp>,
    last_tick: Option<(Timestamp, Instant)>,
) {
    let Some(due) = due else {
        return std::future::pending().await;
    };
    clock.wait_until_known().await;
    let now = clock.now().unwrap_or_default();
    let mut wait = Duration::from_millis(due.millis_since(now)).min(DEADLINE_SLEEP_MAX);
    if let Some((last, at)) = last_tick
        && last == due
    {
        wait = wait.max(TICK_RETRY.saturating_sub(platform::since(at)));
    }
    tokio::time::sleep(wait).await;
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    fn command(
        number: u128,
        queued: Instant,
        deadline: Instant,
        on_result: impl FnOnce(ProposalResult<'_>) + Send + 'static,
    ) -> Submission {
        Submission::Command {
            key: IdempotencyKey(number),
            fingerprint: 0,
            body: Bytes::new(),
            deadline,
            queued,
            urgency: Urgency::Immediate,
            on_result: Box::new(on_result),
        }
    }

    #[test]
    fn commands_whose_callers_have_gone_are_not_proposed() {
        let proposed_at = Instant::now() + Duration::from_secs(10);
        let ago = |seconds| proposed_at - Duration::from_secs(seconds);
        let (sender, answers) = mpsc::channel();
        let expired = |number| {
            let sender = sender.clone();
            command(number, ago(3), ago(0), move |decision| {
                sender.send(decision.err()).expect("the test listens");
            })
        };
        let batch = EntryBatch::from_unexpired(vec![expired(1), expired(2)], proposed_at);
        assert!(batch.is_empty(), "an empty entry would be proposed");
        let rejected = Some(ProposalError::NotLeader(None));
        assert_eq!(answers.try_iter().collect::<Vec<_>>(), [rejected, rejected]);

        let later = proposed_at + Duration::from_secs(1);
        let waiting = |number, queued| command(number, queued, later, |_| ());
        let taken = vec![waiting(3, ago(1)), expired(4), waiting(5, ago(2))];
        let batch = EntryBatch::from_unexpired(taken, proposed_at);
        let keys: Vec<u128> = batch.bodies.iter().map(|(key, ..)| key.0).collect();
        assert_eq!((keys, batch.oldest), (vec![3, 5], Some(ago(2))));
        assert_eq!(answers.try_iter().count(), 1);

        let pumped = |index| Submission::Pumped {
            index,
            urgency: Urgency::Background,
            on_result: Box::new(|_| ()),
        };
        let batch = EntryBatch::from_unexpired(vec![pumped(7), pumped(9), pumped(8)], proposed_at);
        assert!(!batch.is_empty());
        assert_eq!(batch.pumped_index, Some(9));
    }
}
