//! Submits commands and deliveries to a replica's proposer queue. A command is admitted, delayed or rejected.

use std::sync::Arc;
use std::time::{Duration, Instant};

use grid_core::Delivery;
use grid_core::relay::messages::MessageBatch;
use tokio::sync::{mpsc, oneshot};

use super::RaftMember;
use crate::clock::GridClock;
use crate::platform::monotonic_now;
use crate::proposer::admission::{Admission, CommandClass};
use crate::proposer::backlog::BacklogDecision;
use crate::proposer::command::{EncodedCommand, Handling};
use crate::proposer::piggyback::Urgency;
use crate::proposer::{CommitCallback, ProposalResult, Submission, overloaded};
use crate::raft::ProposalError;
use crate::service::wire::{BatchAck, ErasedOutcome};
use crate::trace;

/// The retry delay returned when the proposer's channel is full.
const OVERLOAD_RETRY_AFTER_MS: u64 = 100;
/// The retry delay returned when the WAL is not writable. A full disk tends to last.
const FULL_DISK_RETRY_AFTER_MS: u64 = 2_000;
/// How long a flush waits for its commit. The flushed entry is in the log long before, and a stalled disk must not delay a handover.
const FLUSH_WAIT: Duration = Duration::from_millis(100);

/// Receives whether a submission that has no outcome was committed. Closes without a value if the group stops.
pub(crate) type CommitReceiver = oneshot::Receiver<Result<(), ProposalError>>;

/// Receives a command's outcome or error.
pub(crate) type OutcomeReceiver = oneshot::Receiver<Result<ErasedOutcome, ProposalError>>;

impl RaftMember {
    /// Puts a command into the proposer's queue. `on_result` is called once, immediately if the command is rejected on arrival. It
    /// is never called if the group stops first.
    fn submit(
        &self,
        (command, urgency): (EncodedCommand, Urgency),
        (now, deadline): (Instant, Instant),
        on_result: impl FnOnce(ProposalResult<'_>) + Send + 'static,
    ) {
        let class = command.class;
        let delay = match self.admit(class, command.body.len(), now) {
            Ok(delay) => delay,
            Err(error) => return on_result(Err(error)),
        };
        let submission = Submission::Command {
            key: command.key,
            fingerprint: command.fingerprint,
            body: command.body,
            deadline,
            queued: now + delay,
            urgency,
            on_result: Box::new(on_result),
        };
        if delay.is_zero() {
            return enqueue(&self.admission, &self.submissions, class, submission);
        }
        let (admission, submissions) = (Arc::clone(&self.admission), self.submissions.clone());
        let delay_guard = self.backlog.delayed();
        tokio::spawn(async move {
            tokio::time::sleep(delay).await;
            drop(delay_guard);
            enqueue(&admission, &submissions, class, submission);
        });
    }

    /// Like [`Self::submit`], and emits the command's spans if it has a parent and this process traces.
    pub(crate) fn submit_traced(
        &self,
        (command, Handling { urgency, parent }): (EncodedCommand, Handling),
        (now, deadline): (Instant, Instant),
        on_result: impl FnOnce(ProposalResult<'_>) + Send + 'static,
    ) {
        let Some(parent) = parent.filter(|_| trace::is_enabled()) else {
            return self.submit((command, urgency), (now, deadline), on_result);
        };
        let replica = Arc::clone(&self.replica);
        self.submit((command, urgency), (now, deadline), move |decision| {
            let entry = decision
                .as_ref()
                .ok()
                .map(|outcome| (outcome.index, outcome.proposed_at));
            replica
                .apply_times
                .emit_stages(parent, replica.partition(), now, entry);
            on_result(decision);
        });
    }

    /// Checks that this replica leads, is in service, and has a writable WAL.
    fn may_propose(&self) -> Result<(), ProposalError> {
        let leadership = *self.leadership.borrow();
        if !self.replica.is_in_service() {
            return Err(ProposalError::NotLeader(None));
        }
        if !leadership.is_local {
            return Err(ProposalError::NotLeader(leadership.leader));
        }
        if !self.wal.writable() {
            return Err(overloaded("disk", FULL_DISK_RETRY_AFTER_MS));
        }
        Ok(())
    }

    /// Puts the pump's checkpoint into the proposer's queue. `None` if the queue is full.
    pub(crate) fn submit_pumped(&self, index: u64, urgency: Urgency) -> Option<CommitReceiver> {
        let (on_result, receiver) = commit_channel();
        let submission = Submission::Pumped {
            index,
            urgency,
            on_result,
        };
        self.submissions
            .try_send(submission)
            .ok()
            .map(|()| receiver)
    }

    /// Puts a delivery, such as a message batch or a receipt, into the proposer's queue.
    ///
    /// # Errors
    /// When this replica may not propose, or the queue is full. The delivery was not queued.
    pub(crate) fn submit_delivery(
        &self,
        delivery: Delivery,
        urgency: Urgency,
    ) -> Result<CommitReceiver, ProposalError> {
        self.may_propose()?;
        let bytes = match &delivery {
            Delivery::Parcel(batch) => batch.bytes(),
            Delivery::Receipt(_) | Delivery::Errand(_) | Delivery::Settle { .. } => 0,
        };
        let (on_result, receiver) = commit_channel();
        let submission = Submission::Delivery {
            delivery,
            bytes,
            urgency,
            on_result,
        };
        let submitted = self.submissions.try_send(submission);
        submitted.map_err(|_| overloaded("queue", OVERLOAD_RETRY_AFTER_MS))?;
        Ok(receiver)
    }

    /// Proposes the submissions that wait for an entry. Otherwise the next leader, or a restored grid, would repeat finished jobs.
    pub(crate) async fn flush(&self) {
        self.flush_within(FLUSH_WAIT).await;
    }

    /// Returns once the earlier submissions are applied, or after `wait`.
    pub(crate) async fn flush_within(&self, wait: Duration) {
        let (on_result, receiver) = commit_channel();
        // The submissions of a full queue do not wait.
        if self
            .submissions
            .try_send(Submission::Flush { on_result })
            .is_ok()
        {
            // Work that is not committed is repeated, as after a crash.
            let _ = tokio::time::timeout(wait, receiver).await;
        }
    }

    /// Checks whether a command may be queued on this replica, and returns its backpressure delay.
    fn admit(
        &self,
        class: CommandClass,
        bytes: usize,
        now: Instant,
    ) -> Result<Duration, ProposalError> {
        self.may_propose()?;
        match self.backlog.admit(class, bytes, now) {
            BacklogDecision::Now => Ok(Duration::ZERO),
            BacklogDecision::After(delay) => Ok(delay),
            BacklogDecision::Rejected { retry_after_ms } => {
                Err(overloaded("backlog", retry_after_ms))
            }
        }
    }

    /// Submits a command without awaiting its outcome. If the group stops meanwhile, the receiver closes without a value.
    pub(crate) fn begin(
        &self,
        command: EncodedCommand,
        handling: Handling,
        now: Instant,
        deadline: Instant,
    ) -> OutcomeReceiver {
        let (sender, decision) = oneshot::channel();
        self.submit_traced((command, handling), (now, deadline), move |result| {
            // The caller may have stopped waiting. The decision is final regardless.
            let _ = sender.send(ErasedOutcome::of(result));
        });
        decision
    }

    /// Submits a command and awaits its outcome until `deadline`.
    pub(crate) async fn execute(
        &self,
        command: EncodedCommand,
        deadline: Instant,
    ) -> Result<ErasedOutcome, ProposalError> {
        let decision = self.begin(
            command,
            Handling::of(Urgency::Immediate),
            monotonic_now(),
            deadline,
        );
        match tokio::time::timeout_at(deadline.into(), decision).await {
            Ok(Ok(result)) => result,
            // The group stopped while the command was pending, or the deadline passed.
            Ok(Err(_)) | Err(_) => Err(ProposalError::Unknown),
        }
    }

    /// Proposes a batch of cross-partition messages, if this replica leads, and waits until it is applied. The acknowledgement
    /// states how far this partition has accepted the sender's messages.
    pub(crate) async fn accept_batch(
        &self,
        clock: &GridClock,
        batch: MessageBatch,
    ) -> Result<BatchAck, ProposalError> {
        let from = batch.from;
        let latest = batch.letters.iter().map(|sent| sent.at).max();
        clock.sleep_until(latest.unwrap_or_default()).await;
        let receiver = self.submit_delivery(Delivery::Parcel(batch), Urgency::Immediate)?;
        receiver.await.map_err(|_| ProposalError::Unknown)??;
        let ack = self.replica.read_loaded(|state| {
            let taken = state.post().messages().taken(from);
            BatchAck {
                mark: taken.mark,
                answers: taken.answers,
                at: state.clock(),
            }
        });
        ack.ok_or(ProposalError::Unknown)
    }
}

fn commit_channel() -> (CommitCallback, CommitReceiver) {
    let (sender, receiver) = oneshot::channel();
    // The caller may have stopped waiting. A committed entry takes effect regardless.
    (Box::new(|result| _ = sender.send(result)), receiver)
}

/// Queues a command if admission control and the channel accept it, and rejects it otherwise.
fn enqueue(
    admission: &Admission,
    submissions: &mpsc::Sender<Submission>,
    class: CommandClass,
    submission: Submission,
) {
    let Submission::Command { body, queued, .. } = &submission else {
        return;
    };
    let bytes = body.len();
    let rejected = match admission.admit(class, bytes, *queued) {
        Err(rejected) => Some((
            submission,
            overloaded(rejected.reason, rejected.retry_after_ms),
        )),
        Ok(()) => submissions.try_send(submission).err().map(|rejected| {
            admission.withdraw(bytes);
            let error = overloaded("queue", OVERLOAD_RETRY_AFTER_MS);
            (rejected.into_inner(), error)
        }),
    };
    if let Some((Submission::Command { on_result, .. }, error)) = rejected {
        on_result(Err(error));
    }
}
