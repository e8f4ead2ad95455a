//! Gathers the commands that may wait, and sends them together, so that they share writes to the leaders' nodes.
//!
//! The first command after a pause is sent at once. The queue has no task: the first caller whose timer fires sends all
//! commands in their order of arrival, and hands each attempt back to its caller.

use std::time::{Duration, Instant};

use async_recursion::async_recursion;
use grid_core::entry::ENTRY_COMMANDS_MAX;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::Router;
use super::commands::SentAttempt;
use super::doubt::Doubt;
use crate::error::{COMMAND_BYTES_MAX, GridError};
use crate::platform::monotonic_now;
use crate::proposer::command::{EncodedCommand, Handling};
use crate::proposer::piggyback::Urgency;
use crate::service::wire::ErasedOutcome;

/// The pause between two sends.
const SEND_PAUSE: Duration = Duration::from_millis(50);
/// A full queue is sent at once. The leaders' admission control then decides.
const QUEUED_MAX: usize = ENTRY_COMMANDS_MAX;

/// The gathered commands of a router and its clones.
#[derive(Default)]
pub(super) struct Gathering(Mutex<Queue>);

#[derive(Default)]
struct Queue {
    commands: Vec<Queued>,
    /// The earliest time of the next send; `None` before the first.
    send_at: Option<Instant>,
}

struct Queued {
    command: EncodedCommand,
    handling: Handling,
    deadline: Instant,
    attempt: oneshot::Sender<SentAttempt>,
}

impl Router {
    #[async_recursion]
    pub(super) async fn route_gathered(
        &self,
        command: &EncodedCommand,
        deadline: Instant,
    ) -> Result<(ErasedOutcome, Doubt), GridError> {
        if command.body.len() > COMMAND_BYTES_MAX {
            return Err(GridError::CommandTooLarge);
        }
        let (attempt, mut sent) = oneshot::channel();
        let send_at = self.enqueue(Queued {
            command: command.clone(),
            handling: Handling::of(Urgency::Gathered),
            deadline,
            attempt,
        });
        let sent = tokio::select! {
            biased;
            sent = &mut sent => sent,
            () = tokio::time::sleep_until(send_at.into()) => {
                self.send_unless_sent(send_at);
                sent.await
            }
        };
        let attempt = sent.map_err(|_| GridError::OutcomeUnknown)?;
        self.retry(command, attempt, deadline).await
    }

    /// Returns when the command is to be sent.
    fn enqueue(&self, queued: Queued) -> Instant {
        let (mut queue, now) = (self.gathering.0.lock(), monotonic_now());
        queue.commands.push(queued);
        let send_at = queue.send_at.unwrap_or(now);
        if send_at <= now || queue.commands.len() >= QUEUED_MAX {
            self.send_queued(&mut queue);
        }
        send_at
    }

    fn send_unless_sent(&self, send_at: Instant) {
        let mut queue = self.gathering.0.lock();
        if queue.send_at == Some(send_at) {
            self.send_queued(&mut queue);
        }
    }

    /// The lock is held meanwhile, so that later commands cannot overtake these.
    fn send_queued(&self, queue: &mut Queue) {
        let now = monotonic_now();
        queue.send_at = Some(now + SEND_PAUSE);
        let commands = std::mem::take(&mut queue.commands).into_iter();
        for queued in commands.filter(|queued| !queued.attempt.is_closed()) {
            let attempt = self.begin(&queued.command, queued.handling, now, queued.deadline);
            // A caller that has just left needs no reply.
            let _ = queued.attempt.send(attempt);
        }
    }
}
