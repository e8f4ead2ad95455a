//! The task that owns a shared client's socket, and moves on to the next gateway when a connection fails.

use std::time::Duration;

use tokio::sync::mpsc::Receiver;
use tokio::time::{Instant, interval, sleep_until};

use super::call::{Attempt, Failure};
use super::session::Session;
use crate::backoff::Backoff;
use crate::error::Error;
use crate::gateways::Gateways;
use crate::identity::{Authenticator, Identity};
use crate::socket::{Socket, SocketError};

/// A batch takes only a few system calls.
const BUFFER_BYTES: usize = 32 << 10;
const TICK: Duration = Duration::from_secs(1);

/// Connects whenever a call needs it. Ends when the last client is dropped.
pub(super) async fn run(
    gateways: Gateways,
    mut gateway: usize,
    identity: Identity,
    mut attempts: Receiver<Attempt>,
) {
    let mut authenticator = Authenticator::new(identity);
    let mut backoff = Backoff::default();
    let mut reconnect_at = Instant::now();
    let mut permanent_failures = 0;
    while let Some(first) = attempts.recv().await {
        sleep_until(reconnect_at).await;
        let mut retry_after = None;
        let opened = Box::pin(open(&gateways, gateway, &mut authenticator)).await;
        match opened {
            Ok(socket) => {
                permanent_failures = 0;
                let mut session = Session::new(gateways.count() > 1);
                session.enqueue(first);
                if let Err(error) =
                    serve(socket, &mut session, &mut authenticator, &mut attempts).await
                {
                    tracing::debug!(%error, "a connection was lost");
                }
                if session.has_succeeded {
                    backoff.reset();
                }
                retry_after = session.retry_after;
            }
            Err(error) => {
                permanent_failures = if error.is_permanent() {
                    permanent_failures + 1
                } else {
                    0
                };
                let mut waiting = vec![first];
                waiting.extend(std::iter::from_fn(|| attempts.try_recv().ok()));
                for attempt in waiting {
                    let failure = match permanent_failures < gateways.count() {
                        true => Failure::Disconnected(copy(&error)),
                        false => Failure::Misconfigured(copy(&error)),
                    };
                    // The caller may have given up.
                    let _ = attempt.reply.send(Err(failure));
                }
            }
        }
        gateway = gateway.wrapping_add(1);
        reconnect_at = Instant::now() + retry_after.unwrap_or_else(|| backoff.next_delay());
    }
}

async fn open(
    gateways: &Gateways,
    gateway: usize,
    authenticator: &mut Authenticator,
) -> Result<Socket, Error> {
    let credentials = authenticator.credentials().await?;
    let (authority, tls) = (gateways.authority(gateway), gateways.tls(gateway));
    let opened = Socket::connect_buffered(authority, tls, credentials, BUFFER_BYTES).await;
    opened.map_err(Error::from_handshake)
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

async fn serve(
    mut socket: Socket,
    session: &mut Session,
    authenticator: &mut Authenticator,
    attempts: &mut Receiver<Attempt>,
) -> Result<(), SocketError> {
    let mut ticks = interval(TICK);
    // A pause of this process must not count as the gateway's silence.
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        let paused_until = session.flush();
        let has_room = session.has_room();
        tokio::select! {
            message = socket.send_and_receive(&mut session.outbox) => {
                session.receive(&message?, authenticator)?;
            }
            attempt = attempts.recv(), if has_room => {
                let Some(attempt) = attempt else { return Ok(()) };
                session.enqueue(attempt);
                // The other callers that are ready to run join the batch.
                tokio::task::yield_now().await;
                while session.has_room() && let Ok(attempt) = attempts.try_recv() {
                    session.enqueue(attempt);
                }
            }
            token = authenticator.next_token() => {
                let request = authenticator.renewal_request(session.new_id(), &token);
                session.outbox.push_back(request.into());
            }
            () = sleep_until(paused_until.unwrap_or_else(Instant::now)), if paused_until.is_some() => {}
            _ = ticks.tick() => session.tick()?,
        }
    }
}
