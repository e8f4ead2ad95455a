//! Routes commands to their partition's leader, and retries them so that each is applied exactly once.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use bytes::Bytes;
use futures_util::FutureExt as _;
use grid_config::WalSync;
use grid_core::{CodecError, Cursor, IdempotencyKey, Outcome, PartitionId, Space, codec};

use super::await_commit;
use super::doubt::Doubt;
use super::{ATTEMPT_TIMEOUT, NodeClient, ROUTE_CHECK_PERIOD, Route, Router, SpaceClient};
use crate::buffer_pool::pooled_bytes;
use crate::error::{COMMAND_BYTES_MAX, GridError};
use crate::health::status::BacklogState;
use crate::node_id::NodeId;
use crate::platform::{self, monotonic_now, remaining, whole_ms};
use crate::proposer::admission::CommandClass;
use crate::proposer::command::{EncodedCommand, Handling};
use crate::proposer::piggyback::Urgency;
use crate::replica::member::{CommitReceiver, OutcomeReceiver};
use crate::service::wire::{
    ErasedOutcome, ExecuteReply, ExecuteRequest, SERVICE_EXECUTE, SERVICE_EXECUTE_GATHERED,
    SERVICE_EXECUTE_TRACED,
};
use crate::transport::{PendingReply, TransportError};

/// The retry delay returned to a client when the send queue to the leader's node is full.
const FORWARDING_RETRY_AFTER_MS: u64 = 100;
/// The retry delay returned to the data pump when the proposer's queue is full.
const CHECKPOINT_RETRY_AFTER_MS: u64 = 100;

/// A command with the idempotency key and fingerprint that make it safe to retry.
#[derive(Clone, Debug)]
pub struct CommandRequest<C> {
    /// Identifies the caller and the request. Every retry must use the same key.
    pub key: IdempotencyKey,
    /// Hash of the request as the client sent it, without generated IDs. Detects a key that is reused for a different request.
    pub fingerprint: u64,
    /// The command to apply.
    pub command: C,
}

/// A command's reply.
#[derive(Clone, Debug)]
pub struct Executed<R> {
    /// The space's reply, which may be a rejection.
    pub reply: R,
    /// Whether this is the stored reply of an earlier attempt.
    pub replayed: bool,
    /// The log position of this attempt's entry.
    pub position: Cursor,
}

/// The result of one attempt.
enum Attempt {
    Done(ErasedOutcome),
    /// The command was definitely not applied. Holds a hint about the current leader, if there is one.
    NotLeader(Option<NodeId>),
    /// The command may have been applied.
    Unknown,
    Failed(GridError),
}

impl<S: Space, H: AsRef<Router>> SpaceClient<S, H> {
    /// Sends a command to the partition's leader, which applies it exactly once. Retries with the same
    /// idempotency key until `deadline`.
    pub async fn execute(
        &self,
        partition: PartitionId,
        request: CommandRequest<S::Command>,
        deadline: Instant,
    ) -> Result<Executed<S::Reply>, GridError> {
        self.execute_as(CommandClass::New, partition, request, deadline)
            .await
    }

    /// Like [`Self::execute`], with an explicit admission class instead of [`CommandClass::New`].
    pub async fn execute_as(
        &self,
        class: CommandClass,
        partition: PartitionId,
        request: CommandRequest<S::Command>,
        deadline: Instant,
    ) -> Result<Executed<S::Reply>, GridError> {
        let command = EncodedCommand {
            partition,
            key: request.key,
            fingerprint: request.fingerprint,
            class,
            body: self
                .command_body(&request.command)
                .map_err(|_| GridError::Malformed)?,
        };
        self.execute_encoded(&command, deadline).await
    }

    /// Encodes a command for [`EncodedCommand::body`]. The bytes are those of [`codec::encode`], but the encoder is not
    /// compiled again in the calling crate.
    ///
    /// # Errors
    /// When serde cannot describe the command, which is a bug of the space's types.
    pub fn encode_command(&self, command: &S::Command) -> Result<Vec<u8>, CodecError> {
        S::wire_codec().encode_command(command)
    }

    /// Like [`Self::encode_command`], in a [pooled buffer](pooled_bytes).
    pub fn command_body(&self, command: &S::Command) -> Result<Bytes, CodecError> {
        pooled_bytes(|out| S::wire_codec().encode_command_into(command, out))
    }

    /// Like [`Self::execute`], for a command that the caller has encoded and so need not keep while it waits.
    pub fn execute_encoded<'a>(
        &'a self,
        command: &'a EncodedCommand,
        deadline: Instant,
    ) -> impl Future<Output = Result<Executed<S::Reply>, GridError>> + use<'a, S, H> {
        self.as_ref()
            .route_command(command, Urgency::Immediate, deadline)
            .map(|routed| decode::<S>(command.partition, routed?))
    }

    /// Like [`Self::execute_encoded`], but a busy partition's leader lets the command wait up to 50 ms for its next entry.
    pub fn execute_piggybacked<'a>(
        &'a self,
        command: &'a EncodedCommand,
        deadline: Instant,
    ) -> impl Future<Output = Result<Executed<S::Reply>, GridError>> + use<'a, S, H> {
        self.as_ref()
            .route_command(command, Urgency::Gathered, deadline)
            .map(|routed| decode::<S>(command.partition, routed?))
    }

    /// Like [`Self::execute_piggybacked`], for commands that come in crowds: they also wait here for up to 50 ms, and travel
    /// together. Those of this client and its clones reach a partition in their order of arrival, unless they are retried or
    /// throttled.
    pub fn execute_gathered<'a>(
        &'a self,
        command: &'a EncodedCommand,
        deadline: Instant,
    ) -> impl Future<Output = Result<Executed<S::Reply>, GridError>> + use<'a, S, H> {
        self.as_ref()
            .route_gathered(command, deadline)
            .map(|routed| decode::<S>(command.partition, routed?))
    }
}

fn decode<S: Space>(
    partition: PartitionId,
    (encoded_outcome, doubt): (ErasedOutcome, Doubt),
) -> Result<Executed<S::Reply>, GridError> {
    // If decoding fails, the command was applied by a build whose reply this build cannot read.
    let decoded = encoded_outcome.read(|bytes| S::wire_codec().decode_outcome(bytes));
    let (outcome, index) = decoded.ok_or(GridError::OutcomeUnknown)?;
    let executed = executed(partition, outcome, index).map_err(|error| doubt.resolve(error))?;
    // A transient reply is not recorded under the key, so an earlier attempt can still be applied after it.
    match doubt.is_raised() && S::is_transient(&executed.reply) {
        true => Err(GridError::OutcomeUnknown),
        false => Ok(executed),
    }
}

/// An attempt in flight. Every waiting client holds one, so keep it small.
enum PendingAttempt {
    Local(OutcomeReceiver),
    Remote(PendingReply),
    Ended(Option<Attempt>),
}

pub(super) struct SentAttempt {
    pending: PendingAttempt,
    /// `None` if no leader was known.
    route: Option<Route>,
    until: Instant,
}

impl Future for PendingAttempt {
    type Output = Attempt;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Attempt> {
        match self.get_mut() {
            Self::Ended(ended) => Poll::Ready(ended.take().unwrap_or(Attempt::Unknown)),
            Self::Local(receiver) => receiver.poll_unpin(cx).map(|decided| match decided {
                Ok(Ok(encoded_outcome)) => Attempt::Done(encoded_outcome),
                Ok(Err(error)) => attempt_from_rejection(error.into()),
                // The Raft group stopped while the command was pending.
                Err(_) => Attempt::Unknown,
            }),
            Self::Remote(pending) => pending.poll_unpin(cx).map(|replied| match replied {
                Ok(reply) => match codec::decode_prefix(&reply) {
                    Ok((ExecuteReply::Decided, encoded_outcome)) => {
                        Attempt::Done(ErasedOutcome(reply.slice_ref(encoded_outcome)))
                    }
                    Ok((rejection, _)) => attempt_from_rejection(rejection),
                    Err(_) => Attempt::Unknown,
                },
                Err(error) => attempt_from_transport_error(&error),
            }),
        }
    }
}

impl Router {
    /// Not boxed, unlike the retries, so that the usual single attempt needs no allocation for its future.
    async fn route_command(
        &self,
        command: &EncodedCommand,
        urgency: Urgency,
        deadline: Instant,
    ) -> Result<(ErasedOutcome, Doubt), GridError> {
        if command.body.len() > COMMAND_BYTES_MAX {
            return Err(GridError::CommandTooLarge);
        }
        let sent_at = monotonic_now();
        let mut first = self.begin(command, Handling::of(urgency), sent_at, deadline);
        let until = deadline.min(sent_at + ROUTE_CHECK_PERIOD);
        let routed = match tokio::time::timeout_at(until.into(), &mut first.pending).await {
            Ok(Attempt::Done(encoded_outcome)) => (encoded_outcome, Doubt::default()),
            ended => {
                if let Ok(ended) = ended {
                    first.pending = PendingAttempt::Ended(Some(ended));
                }
                self.retry(command, first, deadline).await?
            }
        };
        // The pump throttles itself by this delay, and a chosen wait is no sign of overload.
        if urgency == Urgency::Immediate {
            self.grid_view
                .command_delay
                .record(platform::since(sent_at));
        }
        Ok(routed)
    }

    #[async_recursion]
    pub(super) async fn retry(
        &self,
        command: &EncodedCommand,
        mut attempt: SentAttempt,
        deadline: Instant,
    ) -> Result<(ErasedOutcome, Doubt), GridError> {
        let (partition, mut doubt, mut is_halted) = (command.partition, Doubt::default(), false);
        loop {
            let asked = attempt.route.map(|(node, _)| node);
            match self.await_attempt(partition, attempt).await {
                Attempt::Done(encoded_outcome) => return Ok((encoded_outcome, doubt)),
                #[cfg(feature = "planted-bugs")]
                Attempt::Failed(error) if platform::simulated::is_planted("forgotten-doubt") => {
                    return Err(error);
                }
                // Only a recorded reply can end the doubt, so it is worth waiting for.
                Attempt::Failed(GridError::Overloaded { retry_after_ms }) if doubt.is_raised() => {
                    tokio::time::sleep(
                        Duration::from_millis(retry_after_ms).min(remaining(deadline)),
                    )
                    .await;
                }
                Attempt::Failed(error) => return Err(doubt.resolve(error)),
                Attempt::Unknown => doubt.raise(),
                Attempt::NotLeader(leader) => self.redirect(partition, asked, leader),
            }
            if is_halted || self.gives_up_on(partition) {
                break;
            }
            self.pause(partition, deadline).await;
            // An attempt without time for its reply would only turn a rejection into doubt.
            if remaining(deadline).is_zero() {
                break;
            }
            is_halted = self.is_halted(partition);
            attempt = self.begin(
                command,
                Handling::of(Urgency::Immediate),
                monotonic_now(),
                deadline,
            );
        }
        Err(doubt.resolve(GridError::Unavailable))
    }

    async fn await_attempt(&self, partition: PartitionId, sent: SentAttempt) -> Attempt {
        let Some(route) = sent.route else {
            return sent.pending.await;
        };
        let rerouted = self.until_rerouted(partition, route, || self.grid_view.leader(partition));
        tokio::select! {
            biased;
            ended = sent.pending => ended,
            _ = tokio::time::timeout_at(sent.until.into(), rerouted) => Attempt::Unknown,
        }
    }

    /// Sends a command to the leader.
    pub(super) fn begin(
        &self,
        command: &EncodedCommand,
        handling: Handling,
        now: Instant,
        deadline: Instant,
    ) -> SentAttempt {
        let (route, sent) = match self.leader(command.partition) {
            Ok(Some(node)) if !self.gives_up_on(command.partition) => {
                let route = self.route_to(node);
                (
                    Some(route),
                    self.send(command, handling, route, now, deadline),
                )
            }
            Ok(_) => (None, Err(Attempt::NotLeader(None))),
            Err(error) => (None, Err(Attempt::Failed(error))),
        };
        let (pending, until) =
            sent.unwrap_or_else(|ended| (PendingAttempt::Ended(Some(ended)), deadline));
        SentAttempt {
            pending,
            route,
            until,
        }
    }

    /// Returns the pending attempt and its deadline, or `Err` if the attempt ended immediately.
    fn send(
        &self,
        command: &EncodedCommand,
        handling: Handling,
        route: Route,
        now: Instant,
        deadline: Instant,
    ) -> Result<(PendingAttempt, Instant), Attempt> {
        let EncodedCommand {
            partition,
            key,
            fingerprint,
            class,
            ref body,
        } = *command;
        if route.0 == self.grid_view.node {
            let member = self.replica(partition).ok_or(Attempt::NotLeader(None))?;
            let receiver = member.begin(command.clone(), handling, now, deadline);
            return Ok((PendingAttempt::Local(receiver), deadline));
        }
        let timeout = deadline.saturating_duration_since(now).min(ATTEMPT_TIMEOUT);
        let message = ExecuteRequest {
            partition,
            key,
            fingerprint,
            class,
            remaining_ms: whole_ms(timeout),
            body,
        };
        let (service, payload) = match handling {
            Handling {
                urgency: Urgency::Gathered,
                parent,
            } if self.grid_view.has_gathered_commands() => (
                SERVICE_EXECUTE_GATHERED,
                pooled_bytes(|out| codec::encode_into(&(parent, &message), out)),
            ),
            Handling {
                parent: Some(parent),
                ..
            } if self.grid_view.has_elastic_services() => (
                SERVICE_EXECUTE_TRACED,
                pooled_bytes(|out| codec::encode_into(&(parent, &message), out)),
            ),
            _ => (
                SERVICE_EXECUTE,
                pooled_bytes(|out| codec::encode_into(&message, out)),
            ),
        };
        let payload = payload.map_err(|_| Attempt::Failed(GridError::Malformed))?;
        match self.grid_view.send(route, service, payload, timeout) {
            Ok(pending) => Ok((PendingAttempt::Remote(pending), now + timeout)),
            Err(error) => Err(attempt_from_transport_error(&error)),
        }
    }
}

impl NodeClient {
    /// Reports the index up to which the database has each partition. A local replica that is behind that index, because its disk
    /// is an old copy, does not lead until it has caught up from its peers.
    pub fn note_written(&self, database_indexes: &BTreeMap<PartitionId, u64>) {
        let resources = &self.components.resources;
        // An unsynced WAL may lose its tail in a power failure. The operator accepted that risk with the setting.
        let is_synced = resources.cluster.wal_sync == WalSync::Always;
        if self.components.storage.accepted_loss_upto > 0 || !is_synced {
            return;
        }
        for (partition, index) in database_indexes {
            if let Some(member) = self.replica(*partition) {
                let (index, ended) = (*index, member.stop.clone());
                resources.tasks.spawn(async move {
                    ended
                        .run_until_cancelled(member.group.set_database_index(index))
                        .await
                });
            }
        }
    }

    /// Records in the partition's log that every change event up to `index` is in the database, so that older entries can be
    /// purged. Call it on the leader's node.
    #[async_recursion]
    pub async fn record_pumped(
        &self,
        partition: PartitionId,
        index: u64,
        deadline: Instant,
    ) -> Result<(), GridError> {
        let commit_receiver = self.submit_pumped(partition, index, Urgency::Immediate)?;
        await_commit(commit_receiver, deadline).await
    }

    /// Like [`Self::record_pumped`], without waiting: the checkpoint joins the partition's next entry, or gets one within two
    /// seconds. [`Self::pumped_index`] shows whether it was committed.
    ///
    /// # Errors
    /// This node has no replica of the partition, or its queue is full.
    pub fn queue_pumped(&self, partition: PartitionId, index: u64) -> Result<(), GridError> {
        // Throttled clients wait for the checkpoint.
        let urgency = match self.components.resources.backlog.status().state {
            BacklogState::Open => Urgency::Background,
            _ => Urgency::Immediate,
        };
        self.submit_pumped(partition, index, urgency).map(drop)
    }

    /// Proposes the work that waits for an entry of the partition. Returns once it is applied, or at the deadline.
    #[async_recursion]
    pub async fn flush(&self, partition: PartitionId, deadline: Instant) {
        if let Some(member) = self.replica(partition) {
            member.flush_within(remaining(deadline)).await;
        }
    }

    fn submit_pumped(
        &self,
        partition: PartitionId,
        index: u64,
        urgency: Urgency,
    ) -> Result<CommitReceiver, GridError> {
        let member = self.replica(partition).ok_or(GridError::UnknownPartition)?;
        member
            .submit_pumped(index, urgency)
            .ok_or(GridError::Overloaded {
                retry_after_ms: CHECKPOINT_RETRY_AFTER_MS,
            })
    }
}

/// Maps a transport error to the result of an attempt.
fn attempt_from_transport_error(error: &TransportError) -> Attempt {
    match error {
        TransportError::TooLarge { .. } => Attempt::Failed(GridError::CommandTooLarge),
        // A full send queue is overload, just like a full queue on the leader.
        TransportError::Overloaded { .. } => Attempt::Failed(GridError::Overloaded {
            retry_after_ms: FORWARDING_RETRY_AFTER_MS,
        }),
        error if error.may_have_been_sent() => Attempt::Unknown,
        _ => Attempt::NotLeader(None),
    }
}

/// Maps a node's rejection to the result of an attempt.
fn attempt_from_rejection(rejection: ExecuteReply) -> Attempt {
    match rejection {
        ExecuteReply::NotLeader(leader) => Attempt::NotLeader(leader),
        ExecuteReply::Overloaded { retry_after_ms } => {
            Attempt::Failed(GridError::Overloaded { retry_after_ms })
        }
        // The replica has just moved off that node.
        ExecuteReply::UnknownPartition => Attempt::NotLeader(None),
        ExecuteReply::Unknown | ExecuteReply::Decided => Attempt::Unknown,
    }
}

fn executed<R>(
    partition: PartitionId,
    outcome: Outcome<R>,
    index: u64,
) -> Result<Executed<R>, GridError> {
    match outcome {
        Outcome::Reply { reply, replayed } => Ok(Executed {
            reply,
            replayed,
            position: Cursor::after_entry(partition, index),
        }),
        Outcome::IdempotencyConflict => Err(GridError::IdempotencyConflict),
        Outcome::Malformed => Err(GridError::Malformed),
        Outcome::ReplyDropped => Err(GridError::ReplyDropped),
        // Not expected here: the proposer turns a deferred outcome into a retry.
        Outcome::Deferred => Err(GridError::Unavailable),
    }
}
