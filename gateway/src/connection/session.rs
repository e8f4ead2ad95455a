//! A WebSocket session: one task that reads requests, runs them, and writes replies and events.
//!
//! The task is a hand-written poll loop rather than a `select!`. On each wake-up it reads all available messages, collects all
//! finished requests and queued events, and flushes once. While writes are blocked, it reads neither from the client nor from the
//! hub's queue. That queue is bounded, and the connection is closed when it is full.
//!
//! While the task has nothing to write, the hub writes events directly to the socket (see [`Outlet`]) without waking the task.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use processing_unit::units::limits::VALUE_BYTES_MAX;
use tokio::time::{Instant, Sleep};
use tokio_tungstenite::tungstenite::Message;
use uuid::Uuid;

use super::dispatch::TopicRequest;
use super::fast_read::SHORT_FRAME_BYTES_MAX;
use super::goodbye::{self, CloseCause};
use super::in_flight::InFlight;
use super::inbox::Inbox;
use super::socket::{Incoming, Socket};
use super::transport::{ConnectionSocket, Transport};
use super::watches::Watches;
use super::work::WorkOutcome;
use crate::auth::{Caller, Role};
use crate::edge::{Quota, RateLimit, TokenBucket};
use crate::failure::Failure;
use crate::observe::RequestKind;
use crate::protocol::message;
use crate::protocol::shape::BODY_BYTES_MAX;
use crate::quotas::has_staff_role;
use crate::shared::Shared;
use crate::topics::subscribers::SubscriberKey;
use crate::topics::{EndReason, Outlet};

/// The burst size of a connection's message rate limit.
const MESSAGES_BURST_MAX: u64 = 4_000;
/// The refill interval of that limit: 2,000 messages a second.
const MESSAGE_REFILL_INTERVAL: Duration = Duration::from_micros(500);
/// A client that blocks writes for this long is a slow consumer.
const WRITE_TIMEOUT_MS: u64 = 20_000;

/// Without a staff role, a connection is not read while its long messages in flight have this many bytes. A gateway would
/// otherwise hold 64 of the longest messages for each guest, and anybody can be a guest.
const LONG_BYTES_IN_FLIGHT_MAX: usize = 32 << 10;
const SHORT_MESSAGE_BYTES_MAX: usize = 1 << 10;

/// The message rate limit of one connection.
const MESSAGE_RATE_LIMIT: RateLimit = RateLimit::burst(MESSAGES_BURST_MAX, MESSAGE_REFILL_INTERVAL);

/// A connection's state. Its request handling is in `dispatch`.
pub(super) struct Session {
    pub(super) shared: Arc<Shared>,
    pub(super) socket: Socket,
    pub(super) caller: Caller,
    /// The rate limits of the connection's IP address and user.
    pub(super) quota: Quota,
    pub(super) connection_id: u64,
    pub(super) outlet: Arc<Outlet>,
    pub(super) in_flight: InFlight,
    /// Requests whose topic is being opened. They count as in flight.
    pub(super) deferred: Vec<TopicRequest>,
    /// The total size of the long messages read since the last time that no request was in flight.
    long_bytes: usize,
    /// Whether the last poll postponed its write. No write is postponed twice.
    has_yielded: bool,
    pub(super) inbox: Option<Box<dyn Inbox>>,
    /// Subscriptions to spaces, and `space_take` requests that wait for an entry. Allocated on first use.
    pub(super) watches: Option<Box<Watches>>,
    messages: TokenBucket,
    opened: Instant,
    pub(super) last_received: Instant,
    pinged: Instant,
    timer: Pin<Box<Sleep>>,
    /// The timer need not be polled before this time: its deadline, once it has the task's waker.
    timer_due: Instant,
    /// When the client's token expires.
    end: Option<Instant>,
}

/// When the caller's session expires.
fn session_expiry(shared: &Shared, caller: &Caller, now: Instant) -> Option<Instant> {
    let end_ms = i64::try_from(caller.expires_at_s?.checked_mul(1_000)?).ok()?;
    let mut left_ms = end_ms.saturating_sub(grid::time::now_utc().as_millisecond());
    // The leeway has admitted an expired token. Ending its session at once would make the client reconnect in a loop.
    if left_ms <= 0 {
        left_ms += (shared.settings.identity.leeway_s * 1_000).cast_signed();
    }
    Some(now + Duration::from_millis(u64::try_from(left_ms).unwrap_or(0)))
}

/// When a session's timer first has work to do. `end` is the session's expiry.
fn first_deadline(shared: &Shared, now: Instant, end: Option<Instant>) -> Instant {
    let settings = &shared.settings;
    let wait_ms = settings.ping_interval_ms.min(settings.idle_timeout_ms);
    let due = now + Duration::from_millis(wait_ms.min(WRITE_TIMEOUT_MS));
    end.map_or(due, |end| due.min(end))
}

/// Creates the connection's outlet and socket. The hub may also write to a plain socket, but not to a TLS stream, whose writes
/// must be encrypted in order.
fn open(shared: &Shared, transport: Transport) -> (Arc<Outlet>, ConnectionSocket) {
    let settings = &shared.settings;
    let maxima = (settings.subscriptions_max, settings.send_queue_max);
    let waiting = shared.metrics.waiting_events.clone();
    match transport {
        Transport::Plain(stream) => {
            let outlet = Arc::new(Outlet::new(Some(stream), maxima, waiting));
            (Arc::clone(&outlet), ConnectionSocket::Shared(outlet))
        }
        Transport::Tls(stream) => (
            Arc::new(Outlet::queue_only(maxima, waiting)),
            ConnectionSocket::Tls(stream),
        ),
    }
}

/// A message limit that fits the largest value of a space also gets room for the call around it.
fn with_envelope(bytes_max: usize) -> usize {
    const ENVELOPE_BYTES: usize = 2 << 10;
    match bytes_max < VALUE_BYTES_MAX {
        true => bytes_max,
        false => bytes_max.max(VALUE_BYTES_MAX + ENVELOPE_BYTES),
    }
}

/// Grants or ends the priority that a connection's inbox gives its user.
fn set_priority(shared: &Shared, (user, connection_id): SubscriberKey, is_admitted: bool) {
    let reason = Uuid::from_u128(connection_id.into());
    match is_admitted {
        true => shared.admission.prioritise(user, reason, Duration::MAX),
        false => shared.end_priority(user, reason),
    }
}

/// Serves an upgraded connection until it ends.
pub(super) async fn run(
    shared: Arc<Shared>,
    transport: Transport,
    read: Vec<u8>,
    (caller, quota): (Caller, Quota),
) {
    let (outlet, stream) = open(&shared, transport);
    outlet.set_viewer(caller.actor());
    // A message is received before its call is known, so only a role can justify a longer one.
    let message_bytes_max = match has_staff_role(&shared, caller) {
        true => shared.settings.message_bytes_max,
        false => shared.settings.message_bytes_max.min(BODY_BYTES_MAX),
    };
    let socket = Socket::new(stream, read, with_envelope(message_bytes_max)).await;
    let connection_id = shared.connections.open(Arc::clone(&outlet), caller);
    // A revocation or a drain may have begun while the connection was being set up.
    if shared.identity.is_revoked(&caller) {
        outlet.end(EndReason::Revoked);
    }
    if shared.tasks.closing.is_cancelled() {
        outlet.end(EndReason::Draining);
    }
    shared.metrics.connections.increment(1.0);
    let now = Instant::now();
    let end = session_expiry(&shared, &caller, now);
    let mut session = Session {
        timer: Box::pin(tokio::time::sleep_until(first_deadline(&shared, now, end))),
        timer_due: now,
        socket,
        caller,
        quota,
        connection_id,
        outlet,
        in_flight: InFlight::default(),
        deferred: Vec::new(),
        long_bytes: 0,
        has_yielded: false,
        inbox: None,
        watches: None,
        messages: TokenBucket::default(),
        opened: now,
        last_received: now,
        pinged: now,
        end,
        shared,
    };
    let cause = poll_fn(|cx| session.poll_run(cx)).await;
    drop(session.watches.take());
    let Session {
        shared,
        socket,
        outlet,
        in_flight,
        inbox,
        ..
    } = session;
    drop(in_flight);
    if let Some(inbox) = inbox {
        inbox.close((caller.user, connection_id));
        set_priority(&shared, (caller.user, connection_id), false);
    }
    // From here on, only pending frames and the goodbye are written. A slow consumer's pending frames are dropped.
    outlet.end(match cause {
        CloseCause::SlowConsumer => EndReason::SlowConsumer,
        _ => EndReason::Draining,
    });
    let cursors = outlet.cursors();
    for (topic, _) in &cursors {
        shared.hub.unregister(*topic, (caller.user, connection_id));
    }
    shared.connections.close(connection_id);
    shared.metrics.connections.decrement(1.0);
    if cause == CloseCause::SlowConsumer {
        shared.metrics.slow_disconnects.increment(1);
    }
    tracing::debug!(user = %caller.user, reason = cause.reason(), "a connection ends");
    let rng = &shared.edge.rng;
    let retry_after_ms = match cause {
        CloseCause::Draining => shared.connections.reconnect_after_ms(rng),
        CloseCause::Stale => shared.connections.spread_reconnect_ms(rng),
        _ => rng.retry_after_ms(),
    };
    let goodbye = message::goodbye(cause.reason(), retry_after_ms, &cursors);
    let (stream, unsent) = socket.end(cause);
    // Boxed, so that the session's future does not reserve this memory for its whole lifetime.
    Box::pin(goodbye::close(stream, cause, unsent, goodbye)).await;
}

impl Session {
    fn poll_run(&mut self, cx: &mut Context<'_>) -> Poll<CloseCause> {
        let is_resumed = std::mem::take(&mut self.has_yielded);
        self.outlet.register(cx.waker());
        // An empty socket wakes this task when data arrives. Polling it again before then costs as much as a message.
        let mut has_no_input =
            (is_resumed || self.in_flight.len() > 0) && self.socket.has_no_input(cx);
        let mut now = Instant::now();
        loop {
            let ended = self.outlet.ended();
            if let Some(reason) = ended.filter(|reason| *reason != EndReason::Draining) {
                return Poll::Ready(CloseCause::from_reason(reason));
            }
            let is_draining = ended.is_some();
            let mut progressed = false;
            if now >= self.timer_due
                && let Poll::Ready(cause) = self.poll_timer(cx)
            {
                return Poll::Ready(cause);
            }
            if !is_draining && !has_no_input {
                match self.poll_requests(cx, &mut has_no_input) {
                    // If the socket is empty, no further pass is needed: new requests are polled below, and wake this task.
                    Ok(took) => progressed |= took && !has_no_input,
                    Err(cause) => return Poll::Ready(cause),
                }
            }
            let mut has_reply = false;
            while let Some(done) = self.in_flight.take_done(cx) {
                progressed = true;
                has_reply = true;
                self.finish(done);
            }
            if let Some(inbox) = &self.inbox {
                inbox.register(cx.waker());
            }
            while self.socket.blocked_since.is_none()
                && let Some(inbox) = &self.inbox
                && let Some(message) = inbox.take()
            {
                progressed = true;
                let key = (self.caller.user, self.connection_id);
                set_priority(&self.shared, key, inbox.take_admission());
                self.socket.push_text(&message);
            }
            if let Some(watches) = &mut self.watches {
                progressed |= watches.poll(cx, &mut self.socket);
            }
            progressed |= self.take_events();
            // A log entry completes many requests at once. All of their replies are built before the first is written, because each
            // write evicts this code from the processor's caches. Behind a queue, that would cost the reply a second wait.
            if has_reply && !is_resumed && !self.shared.admission.queue.has_waiters() {
                self.has_yielded = true;
                cx.waker().wake_by_ref();
                return Poll::Pending;
            }
            let was_blocked = self.socket.blocked_since.is_some();
            let in_flight_max = self.shared.settings.requests_in_flight_max;
            match self.socket.poll_write(cx, in_flight_max) {
                Poll::Ready(Ok(())) => {
                    self.socket.blocked_since = None;
                    // A draining session keeps write ownership of the socket, and waits only for in-flight requests.
                    let is_released = self.outlet.release_writer();
                    progressed |= was_blocked || !(is_released || is_draining);
                    if is_draining
                        && self.in_flight.len() + self.waiting_takes() == 0
                        && self.socket.waiting() == 0
                    {
                        return Poll::Ready(CloseCause::Draining);
                    }
                }
                Poll::Ready(Err(error)) => return Poll::Ready(CloseCause::from_error(&error)),
                Poll::Pending => {
                    self.socket.blocked_since.get_or_insert_with(Instant::now);
                }
            }
            // Only a read that finds the socket empty registers a wake-up. If reading stopped for lack of capacity instead, it
            // must resume here.
            if !progressed && (has_no_input || is_draining || !self.can_take_request()) {
                return Poll::Pending;
            }
            now = now.max(self.last_received);
        }
    }

    /// Sends pings, and ends a connection that is idle, expired or blocked for too long.
    fn poll_timer(&mut self, cx: &mut Context<'_>) -> Poll<CloseCause> {
        while self.timer.as_mut().poll(cx).is_ready() {
            let settings = &self.shared.settings;
            let now = Instant::now();
            let idle_end = self.last_received + Duration::from_millis(settings.idle_timeout_ms);
            if now >= idle_end {
                return Poll::Ready(CloseCause::IdleTimeout);
            }
            if self.end.is_some_and(|end| now >= end) {
                return Poll::Ready(CloseCause::SessionExpired);
            }
            let write_timeout = Duration::from_millis(WRITE_TIMEOUT_MS);
            let blocked_since = self.socket.blocked_since;
            if blocked_since.is_some_and(|since| now >= since + write_timeout) {
                return Poll::Ready(CloseCause::SlowConsumer);
            }
            let ping_interval = Duration::from_millis(settings.ping_interval_ms.max(1));
            // Ping even if the client keeps sending: proxies close connections on which the server is silent.
            let mut ping_due = self.pinged + ping_interval;
            if now >= ping_due {
                self.pinged = now;
                ping_due = now + ping_interval;
                if blocked_since.is_none() && self.socket.ping().is_err() {
                    return Poll::Ready(CloseCause::Broken);
                }
            }
            let next = ping_due.min(idle_end).min(now + write_timeout);
            let next = self.end.map_or(next, |end| next.min(end));
            self.wake_at(next);
        }
        self.timer_due = self.timer.deadline();
        Poll::Pending
    }

    pub(super) fn watches(&mut self) -> &mut Watches {
        let new = || Box::new(Watches::new(self.caller, &self.outlet));
        self.watches.get_or_insert_with(new)
    }

    pub(super) fn waiting_takes(&self) -> usize {
        self.watches
            .as_ref()
            .map_or(0, |watches| watches.takes.len())
    }

    fn wake_at(&mut self, due: Instant) {
        self.timer.as_mut().reset(due);
        self.timer_due = due;
    }

    fn can_take_request(&mut self) -> bool {
        let in_flight_max = self.shared.settings.requests_in_flight_max;
        self.socket.blocked_since.is_none()
            && self.in_flight.len() + self.deferred.len() < in_flight_max
            && self.socket.waiting() < in_flight_max
            && self.has_room_for_long_messages()
    }

    fn has_room_for_long_messages(&mut self) -> bool {
        if self.in_flight.len() == 0 {
            self.long_bytes = 0;
        }
        self.long_bytes < LONG_BYTES_IN_FLIGHT_MAX || has_staff_role(&self.shared, self.caller)
    }

    /// Reads the client's messages while there is capacity to process them.
    fn poll_requests(
        &mut self,
        cx: &mut Context<'_>,
        has_no_input: &mut bool,
    ) -> Result<bool, CloseCause> {
        let mut took = false;
        let mut frame = [0; SHORT_FRAME_BYTES_MAX];
        while self.can_take_request() {
            let incoming = match self.socket.poll_next(cx, &mut frame) {
                Poll::Pending => {
                    *has_no_input = true;
                    break;
                }
                Poll::Ready(Ok(None)) => return Err(CloseCause::Closed),
                Poll::Ready(Err(error)) => return Err(CloseCause::from_error(&error)),
                Poll::Ready(Ok(Some(incoming))) => incoming,
            };
            took = true;
            self.last_received = Instant::now();
            let message = match incoming {
                Incoming::Text(text) => {
                    self.handle_text(text);
                    continue;
                }
                Incoming::Message(message) => message,
            };
            match message {
                Message::Text(text) => self.handle_text(text.as_str()),
                Message::Binary(_) => {
                    let failure = Failure::bad_request("messages are JSON text, not binary");
                    self.reject(RequestKind::Unreadable, None, failure);
                }
                Message::Close(_) => return Err(CloseCause::Closed),
                // Control frames bypass request handling, so they are rate-limited here to bound their CPU cost.
                Message::Ping(_) | Message::Pong(_) | Message::Frame(_) => {
                    if self.count_message().is_err() {
                        return Err(CloseCause::Flood);
                    }
                }
            }
        }
        Ok(took)
    }

    fn handle_text(&mut self, text: &str) {
        if text.len() > SHORT_MESSAGE_BYTES_MAX {
            self.long_bytes = self.long_bytes.saturating_add(text.len());
        }
        self.handle_request(text);
    }

    /// Counts the last received message against the connection's rate limit.
    ///
    /// # Errors
    /// The retry delay in milliseconds, if the limit is exceeded.
    pub(super) fn count_message(&self) -> Result<(), u64> {
        let since = self.last_received.saturating_duration_since(self.opened);
        self.messages
            .take(MESSAGE_RATE_LIMIT, since.as_nanos() as u64)
    }

    /// Applies a refreshed token.
    fn apply_renewal(&mut self, caller: Caller) {
        let sets = &self.shared.identity.unit_roles;
        let may_lose_access = caller.roles.and(self.caller.roles) != caller.roles
            || !sets.includes(caller.unit_roles, self.caller.unit_roles)
            || caller.unit_claims != self.caller.unit_claims;
        // A connection's limits are chosen when it opens.
        let has_other_limits =
            caller.roles.has(Role::SERVICE) != self.caller.roles.has(Role::SERVICE);
        self.caller = caller;
        if let Some(watches) = &self.watches {
            *watches.reader.caller.lock() = caller;
        }
        self.outlet.set_viewer(caller.actor());
        self.end = session_expiry(&self.shared, &caller, Instant::now());
        self.shared.connections.renew(self.connection_id, caller);
        if self.shared.identity.is_revoked(&caller) {
            self.outlet.end(EndReason::Revoked);
        } else if has_other_limits
            || (may_lose_access
                && (self.outlet.has_restricted_topics() || self.waiting_takes() > 0))
        {
            self.outlet.end(EndReason::Resync);
        }
        // A past deadline fires the timer immediately, even if the loop's cached time is old.
        self.wake_at(self.opened);
    }

    fn finish(&mut self, done: WorkOutcome) {
        let (topic, result) = match done {
            WorkOutcome::Reply(reply) => return self.socket.push(reply.into_wire()),
            WorkOutcome::Renewed { caller, reply } => {
                if let Some(caller) = caller {
                    self.apply_renewal(caller);
                }
                return self.socket.push_text(&reply);
            }
            WorkOutcome::Resubscribe(retry) => return self.resubscribe(*retry),
            WorkOutcome::Watching(watch, reply) => {
                self.outlet.detach(watch.topic());
                self.socket.push_text(&reply);
                let shared = Arc::clone(&self.shared);
                self.watches().start(&shared, *watch);
                return self.resume_topic_requests();
            }
            WorkOutcome::Opened { topic, result } => (topic, result),
        };
        match result {
            Ok(opening) => {
                // Flush the events that the hub queued earlier, so that they precede the new subscription's events.
                self.drain_queue();
                let due = self.outlet.opened(topic, opening.live_after);
                for message in &opening.messages {
                    self.socket.push_text(message);
                }
                for event in due.iter().flatten() {
                    self.socket.push(event.frame.wire_bytes().clone());
                }
            }
            Err(reply) => {
                self.unsubscribe(topic);
                self.socket.push_text(&reply);
            }
        }
        self.resume_topic_requests();
    }

    /// Moves queued events to the socket, unless writes are blocked.
    fn take_events(&mut self) -> bool {
        if self.socket.blocked_since.is_some() {
            return false;
        }
        let mut took = self.drain_queue() | self.report_stale_topics();
        // State updates were skipped while the queue was not empty. Catch up now, after the queued events.
        while let Some(topic) = self.outlet.behind() {
            took = true;
            let key = (self.caller.user, self.connection_id);
            match self.shared.hub.catch_up(topic, key, &self.outlet) {
                Some(update) => self.socket.push_text(&update),
                None => {
                    // The hub no longer has the topic, so the client must resync.
                    self.outlet.end(EndReason::Resync);
                    break;
                }
            }
        }
        took
    }

    pub(super) fn drain_queue(&mut self) -> bool {
        let mut took = false;
        while let Some(delivery) = self.outlet.take() {
            took = true;
            self.socket.push(delivery.frame.wire_bytes().clone());
        }
        took
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The size of the future that a function of four arguments returns.
    fn bytes_of<A, B, C, D, F: Future>(_: impl Fn(A, B, C, D) -> F) -> usize {
        size_of::<F>()
    }

    /// Every open connection holds this future. State that is needed only at the end, such as the goodbye's buffer, should be
    /// boxed at that point.
    #[test]
    fn a_connection_is_small() {
        let bytes = bytes_of(run);
        assert!(bytes <= 2_048, "{bytes} bytes");
    }
}
