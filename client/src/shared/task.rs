//! The background task that drives a shared client's connection.

use std::sync::Arc;

use tokio::sync::mpsc::{Receiver, Sender, channel};

use crate::engine::{Attempt, Call, Connection, Driver, Failure, QUEUED_CALLS_MAX};
use crate::error::Error;
use crate::socket::SocketError;

impl Driver for Sender<Attempt> {
    async fn attempt(&mut self, call: Arc<Call>) -> Result<String, Failure> {
        let (attempt, response) = Attempt::new(call);
        if self.send(attempt).await.is_err() {
            let error = Error::unreachable(&"the client's runtime has shut down: connect again");
            return Err(Failure::Permanent(error));
        }
        response.await.map_err(|_| SocketError::Closed)?
    }
}

/// The attempts for one connection.
pub(super) struct Inbox {
    calls: Receiver<Attempt>,
    /// They must not wait for room among the calls. Each lease has one at a time.
    renewals: Receiver<Attempt>,
}

impl Inbox {
    /// Also returns the senders of calls and of renewals.
    pub(super) fn new() -> (Sender<Attempt>, Sender<Attempt>, Self) {
        let (call_sender, calls) = channel(QUEUED_CALLS_MAX);
        let (renewal_sender, renewals) = channel(QUEUED_CALLS_MAX);
        (call_sender, renewal_sender, Self { calls, renewals })
    }

    /// `None` when the last client is dropped. Without room, it receives only renewals. Cancel safe.
    async fn recv(&mut self, has_room: bool) -> Option<Attempt> {
        tokio::select! {
            biased;
            Some(renewal) = self.renewals.recv() => Some(renewal),
            call = self.calls.recv(), if has_room => call,
            else => std::future::pending().await,
        }
    }
}

/// Connects whenever a call needs it. Ends when the last client is dropped.
pub(super) async fn run(
    mut connection: Connection,
    mut attempts: Inbox,
    on_connect: impl Fn(usize),
) {
    let mut permanent_failures = 0;
    while let Some(first) = attempts.recv(true).await {
        match connection.connect().await {
            Ok(()) => {
                permanent_failures = 0;
                on_connect(connection.gateway());
                connection.enqueue(first);
                serve(&mut connection, &mut attempts).await;
            }
            Err(error) => {
                permanent_failures = if error.is_permanent() {
                    permanent_failures + 1
                } else {
                    0
                };
                let mut waiting = vec![first];
                waiting.extend(std::iter::from_fn(|| attempts.renewals.try_recv().ok()));
                waiting.extend(std::iter::from_fn(|| attempts.calls.try_recv().ok()));
                for attempt in waiting {
                    let failure = match permanent_failures < connection.gateways.count() {
                        true => Failure::Disconnected(copy(&error)),
                        false => Failure::Permanent(copy(&error)),
                    };
                    // The caller may have given up.
                    let _ = attempt.reply.send(Err(failure));
                }
            }
        }
    }
}

fn copy(error: &Error) -> Error {
    match error {
        Error::Refused {
            code,
            message,
            detail,
            ..
        } => Error::local(*code, message.clone(), detail.clone()),
        Error::Unreachable(cause) => Error::unreachable(cause),
        other => Error::unreachable(other),
    }
}

/// Returns when the socket is lost, or the last client is dropped.
pub(super) async fn serve(connection: &mut Connection, attempts: &mut Inbox) {
    while let Some(session) = connection.session() {
        // Sending makes room.
        session.flush();
        let has_room = session.has_room();
        tokio::select! {
            _ = connection.step(|_, _| {}) => {}
            attempt = attempts.recv(has_room) => {
                let (Some(attempt), Some(session)) = (attempt, connection.session()) else { return };
                session.enqueue(attempt);
                // The other callers that are ready to run join the batch.
                tokio::task::yield_now().await;
                while let Ok(renewal) = attempts.renewals.try_recv() {
                    session.enqueue(renewal);
                }
                while session.has_room() && let Ok(attempt) = attempts.calls.try_recv() {
                    session.enqueue(attempt);
                }
            }
        }
    }
}
