//! The hub's output to one connection. An event is written directly if possible, and otherwise goes into a bounded queue that the
//! connection's task drains.
//!
//! ```text
//!   hub ── push ──► queue empty, socket writable ────────────────► socket   (no task is woken)
//!             └───► queue (events, merged updates) or "behind" (state) ──► connection's task ──► socket
//! ```
//!
//! The hub never waits for a connection. If the queue is full, the connection is marked as a slow consumer and its queue is
//! dropped immediately, so a slow client cannot grow memory. State updates never pile up: the subscription is marked as behind,
//! and gets one catch-up update when the client reads again. Only a topic's latest merged update is queued.
//!
//! Invariant: the bytes of two messages never interleave. The hub writes only while the connection's task does not have write
//! ownership ([`State::task_owns_writer`]), and a partial write is completed before any other write ([`State::unwritten`]). One lock covers
//! both fields and the write itself.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Waker, ready};

use bytes::{Buf, Bytes};
use futures_util::task::AtomicWaker;
use grid_core::Cursor;
use metrics::Gauge;
use parking_lot::Mutex;
use processing_unit::Actor;
use tokio::net::TcpStream;

use super::subscription::{Delivery, DeliveryAction, IfSlow, RequestId, Subscriptions};
use crate::protocol::topic::Topic;

/// An empty queue with a larger capacity than this frees its buffer.
const IDLE_CAPACITY_MAX: usize = 32;

/// Why the server closes a connection without a protocol error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EndReason {
    /// The gateway stops.
    Draining,
    /// The client reads its events too slowly.
    SlowConsumer,
    /// The node's own feed has a gap, or a subscription must be authorised again; the client resumes from its cursor.
    Resync,
    /// The gateway gets no updates for this client, which should try another one.
    Stale,
    /// The session was revoked.
    Revoked,
}

#[derive(Debug)]
struct State {
    subscriptions: Subscriptions,
    queue: VecDeque<Arc<Delivery>>,
    /// The unwritten remainder of a message that the hub began to write.
    unwritten: Bytes,
    /// Whether the connection's task has write ownership: it has data to write, or is writing.
    task_owns_writer: bool,
    ended: Option<EndReason>,
    /// The connection's user, with the rights of their current token.
    viewer: Actor,
}

#[derive(Debug)]
pub struct Outlet {
    state: Mutex<State>,
    waker: AtomicWaker,
    /// A feed has become stale, and the connection's task has not handled that yet.
    has_stale_feed: AtomicBool,
    queue_max: usize,
    /// The total of queued events over all connections, updated incrementally to avoid scanning the queues.
    waiting: Gauge,
    /// `None` if only the connection's task may write, so that every event is queued.
    stream: Option<TcpStream>,
}

impl Outlet {
    /// An outlet without access to the socket, which only the connection's task writes to.
    pub fn queue_only(maxima: (usize, usize), waiting: Gauge) -> Self {
        Self::new(None, maxima, waiting)
    }

    #[cfg(test)]
    pub(crate) fn detached(queue_max: usize) -> Self {
        Self::queue_only((16, queue_max), Gauge::noop())
    }

    /// The connection's task starts with write ownership, until it calls [`Self::release_writer`].
    pub(crate) fn new(
        stream: Option<TcpStream>,
        (subscriptions_max, queue_max): (usize, usize),
        waiting: Gauge,
    ) -> Self {
        Self {
            state: Mutex::new(State {
                subscriptions: Subscriptions::new(subscriptions_max, queue_max),
                queue: VecDeque::new(),
                unwritten: Bytes::new(),
                task_owns_writer: true,
                ended: None,
                viewer: Actor::NOBODY,
            }),
            waker: AtomicWaker::new(),
            has_stale_feed: AtomicBool::new(false),
            queue_max,
            waiting,
            stream,
        }
    }

    /// Writes or queues an event, or ends the connection as a slow consumer. Returns whether this event or an earlier one was
    /// merged into a later update because the client is behind.
    pub fn push(&self, delivery: &Arc<Delivery>) -> bool {
        let mut guard = self.state.lock();
        let state = &mut *guard;
        if state.ended.is_some() {
            return false;
        }
        let is_free =
            !state.task_owns_writer && state.queue.is_empty() && state.unwritten.is_empty();
        let keeps_up = is_free || state.may_queue_state(delivery, self.queue_max);
        let verdict = state.subscriptions.action_for(delivery, keeps_up);
        match verdict {
            DeliveryAction::Nothing => return false,
            DeliveryAction::TooSlow => self.disconnect(state, EndReason::SlowConsumer),
            DeliveryAction::Behind => {}
            DeliveryAction::Send => match &self.stream {
                Some(stream) if is_free => {
                    let wire = delivery.frame.wire_bytes();
                    match stream.try_write(wire) {
                        Ok(bytes) if bytes == wire.len() => return false,
                        Ok(bytes) => state.unwritten = wire.slice(bytes..),
                        // Nothing was written. The task waits until the socket is writable, or gets the error itself.
                        Err(_) => state.unwritten = wire.clone(),
                    }
                    state.task_owns_writer = true;
                }
                _ if state.replaces_queued(delivery) => return true,
                _ if state.queue.len() >= self.queue_max => {
                    self.disconnect(state, EndReason::SlowConsumer);
                }
                _ => {
                    state.queue.push_back(Arc::clone(delivery));
                    self.waiting.increment(1.0);
                }
            },
        }
        // If the queue is longer, its first event has already woken the task.
        let must_wake = state.queue.len() <= 1 || state.ended.is_some();
        drop(guard);
        if must_wake {
            self.waker.wake();
        }
        verdict == DeliveryAction::Behind
    }

    /// The number of queued events.
    #[cfg(test)]
    pub fn waiting(&self) -> usize {
        self.state.lock().queue.len()
    }

    /// Ends the connection and drops its queue.
    fn disconnect(&self, state: &mut State, reason: EndReason) {
        let dropped = std::mem::take(&mut state.queue);
        self.waiting.decrement(dropped.len() as f64);
        state.ended = Some(reason);
    }

    /// Signals the connection to close, and stops further pushes. The first reason wins.
    pub fn end(&self, reason: EndReason) {
        self.state.lock().ended.get_or_insert(reason);
        self.waker.wake();
    }

    pub fn ended(&self) -> Option<EndReason> {
        self.state.lock().ended
    }

    pub(super) fn report_stale_feed(&self) {
        self.has_stale_feed.store(true, Ordering::SeqCst);
        self.waker.wake();
    }

    /// See [`Subscriptions::stale`]. `None` unless a feed has become stale since the last call.
    pub(crate) fn take_stale(
        &self,
        is_stale: impl Fn(Topic) -> bool,
    ) -> Option<(Vec<(Topic, RequestId)>, bool)> {
        // The load spares each request an atomic write.
        let is_due = self.has_stale_feed.load(Ordering::SeqCst)
            && self.has_stale_feed.swap(false, Ordering::SeqCst);
        is_due.then(|| self.state.lock().subscriptions.stale(is_stale))
    }

    pub(crate) fn set_request_id(&self, topic: Topic, id: RequestId) {
        self.state.lock().subscriptions.set_request_id(topic, id);
    }

    /// Registers the connection's task to be woken by the next event.
    pub fn register(&self, waker: &Waker) {
        self.waker.register(waker);
    }

    /// The next queued event, for the task to write.
    pub fn take(&self) -> Option<Arc<Delivery>> {
        let mut state = self.state.lock();
        let delivery = state.queue.pop_front()?;
        self.waiting.decrement(1.0);
        state.task_owns_writer = true;
        if state.queue.is_empty() && state.queue.capacity() > IDLE_CAPACITY_MAX {
            state.queue = VecDeque::new();
        }
        Some(delivery)
    }

    /// Releases write ownership after the task has written and flushed its data, unless more output is pending. Returns whether
    /// the hub may write again.
    pub fn release_writer(&self) -> bool {
        let mut state = self.state.lock();
        let is_free = state.queue.is_empty()
            && state.unwritten.is_empty()
            && state.subscriptions.behind().is_none()
            && state.ended.is_none();
        state.task_owns_writer = !is_free;
        is_free
    }

    /// Begins to open a subscription; false if there are too many.
    pub fn begin(&self, topic: Topic) -> bool {
        self.state.lock().subscriptions.begin(topic)
    }

    /// See [`Subscriptions::opened`]. The task must write the returned events before any others of the topic.
    pub fn opened(&self, topic: Topic, live_after: Cursor) -> Option<Vec<Arc<Delivery>>> {
        let mut state = self.state.lock();
        let due = state.subscriptions.opened(topic, live_after)?;
        state.task_owns_writer = true;
        Some(due)
    }

    /// Completes the opening of a subscription whose messages bypass the outlet.
    pub(crate) fn detach(&self, topic: Topic) {
        self.state.lock().subscriptions.detach(topic);
    }

    pub(crate) fn is_opening(&self, topic: Topic) -> bool {
        self.state.lock().subscriptions.is_opening(topic)
    }

    pub fn viewer(&self) -> Actor {
        self.state.lock().viewer
    }

    pub(crate) fn set_viewer(&self, viewer: Actor) {
        self.state.lock().viewer = viewer;
    }

    pub fn remove(&self, topic: Topic) {
        self.state.lock().subscriptions.remove(topic);
    }

    pub fn contains(&self, topic: Topic) -> bool {
        self.state.lock().subscriptions.contains(topic)
    }

    /// Whether a subscription may depend on the caller's roles.
    pub(crate) fn has_restricted_topics(&self) -> bool {
        let mut topics = self.cursors().into_iter();
        topics.any(|(topic, _)| matches!(topic, Topic::Declared(..)) && !topic.is_own())
    }

    /// Every subscription with its resume cursor. The cursors are `None` if queued events will not be sent, because only the
    /// client then knows its position.
    pub(crate) fn cursors(&self) -> Vec<(Topic, Option<Cursor>)> {
        let state = self.state.lock();
        let mut cursors = state.subscriptions.cursors();
        if !state.queue.is_empty() || state.ended == Some(EndReason::SlowConsumer) {
            for (_, cursor) in &mut cursors {
                *cursor = None;
            }
        }
        cursors
    }

    /// A topic whose updates were skipped because this client was too slow, if any.
    pub fn behind(&self) -> Option<Topic> {
        self.state.lock().subscriptions.behind()
    }

    /// Marks the topic as caught up to `cursor`. The task must next write an update that covers all changes after the returned
    /// index. Call this under the lock that dispatches the topic.
    pub fn catch_up(&self, topic: Topic, cursor: Cursor) -> Option<u64> {
        let mut state = self.state.lock();
        let since = state.subscriptions.catch_up(topic, cursor)?;
        state.task_owns_writer = true;
        Some(since)
    }

    /// The socket, or `NotConnected` for an outlet without one.
    pub fn stream(&self) -> io::Result<&TcpStream> {
        self.stream
            .as_ref()
            .ok_or_else(|| io::Error::from(io::ErrorKind::NotConnected))
    }

    /// Completes the hub's partial write, if any.
    pub(crate) fn poll_partial_write(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        // Without the socket the hub has written nothing.
        let Some(stream) = &self.stream else {
            return Poll::Ready(Ok(()));
        };
        loop {
            {
                let mut state = self.state.lock();
                if state.unwritten.is_empty() {
                    return Poll::Ready(Ok(()));
                }
                match stream.try_write(&state.unwritten) {
                    Ok(0) => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                    Ok(bytes) => {
                        state.unwritten.advance(bytes);
                        continue;
                    }
                    Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                    Err(error) => return Poll::Ready(Err(error)),
                }
            }
            ready!(stream.poll_write_ready(cx))?;
        }
    }

    /// Writes the task's bytes, after completing the hub's partial write.
    pub(crate) fn poll_write(&self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let stream = self.stream()?;
        let has_partial_write = {
            let mut state = self.state.lock();
            state.task_owns_writer = true;
            !state.unwritten.is_empty()
        };
        if has_partial_write {
            ready!(self.poll_partial_write(cx))?;
        }
        loop {
            match stream.try_write(bytes) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                written => return Poll::Ready(written),
            }
            ready!(stream.poll_write_ready(cx))?;
        }
    }
}

impl State {
    /// With TLS every event is queued, so other topics' events do not show that the client is slow. Its catch-up update would be
    /// built for it alone, from the topic's whole state.
    fn may_queue_state(&self, delivery: &Delivery, queue_max: usize) -> bool {
        delivery.if_slow == IfSlow::CatchUp
            && !self.task_owns_writer
            && self.queue.len() < queue_max / 2
            && self
                .queue
                .iter()
                .all(|queued| queued.topic != delivery.topic)
    }

    /// Replaces the topic's last queued event with this one, if both are [`IfSlow::KeepLatest`].
    fn replaces_queued(&mut self, delivery: &Arc<Delivery>) -> bool {
        if delivery.if_slow != IfSlow::KeepLatest {
            return false;
        }
        let mut latest_first = self.queue.iter_mut().rev();
        match latest_first.find(|waiting| waiting.topic == delivery.topic) {
            Some(waiting) if waiting.if_slow == IfSlow::KeepLatest => {
                *waiting = Arc::clone(delivery);
                true
            }
            _ => false,
        }
    }
}

impl Drop for Outlet {
    fn drop(&mut self) {
        let left = self.state.get_mut().queue.len();
        self.waiting.decrement(left as f64);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicI64;

    use grid_core::PartitionId;
    use tokio::io::AsyncReadExt;
    use tokio::net::TcpListener;
    use uuid::Uuid;

    use super::*;

    const TOPIC: Topic = Topic::Declared("chat", Uuid::nil());

    fn at(index: u64) -> Cursor {
        Cursor::after_entry(PartitionId(0), index)
    }

    fn delivery(index: u64, text: &str) -> Arc<Delivery> {
        Delivery::new((TOPIC, at(index)), text.as_bytes(), IfSlow::Wait)
    }

    fn subscribe(outlet: &Outlet) {
        assert!(outlet.begin(TOPIC));
        outlet.opened(TOPIC, at(0)).expect("current");
    }

    async fn pair() -> (TcpStream, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("bound");
        let (near, far) = tokio::join!(listener.accept(), TcpStream::connect(address));
        (near.expect("accepted").0, far.expect("connected"))
    }

    #[test]
    fn a_full_queue_ends_the_connection_and_holds_nothing() {
        let outlet = Outlet::detached(2);
        subscribe(&outlet);
        for index in 1..4 {
            assert_eq!(outlet.ended(), None);
            outlet.push(&delivery(index, ""));
        }
        assert_eq!(outlet.ended(), Some(EndReason::SlowConsumer));
        assert!(outlet.take().is_none());
        outlet.end(EndReason::Draining);
        assert_eq!(outlet.ended(), Some(EndReason::SlowConsumer));
    }

    #[test]
    fn the_gauge_tracks_queued_events() {
        let counted = Arc::new(Counted::default());
        let begin = || {
            let waiting = Gauge::from_arc(Arc::<Counted>::clone(&counted));
            let outlet = Outlet::queue_only((16, 4), waiting);
            subscribe(&outlet);
            for index in 1..4 {
                outlet.push(&delivery(index, ""));
            }
            outlet
        };
        let waiting = || counted.0.load(Ordering::Relaxed);
        let (one, other) = (begin(), begin());
        assert_eq!(waiting(), 6);
        one.take();
        assert_eq!(waiting(), 5);
        drop(one);
        assert_eq!(waiting(), 3);
        for index in 4..9 {
            other.push(&delivery(index, ""));
        }
        assert_eq!(waiting(), 0, "a slow consumer is disconnected");
        drop(other);
        assert_eq!(waiting(), 0);
    }

    #[derive(Debug, Default)]
    struct Counted(AtomicI64);

    impl metrics::GaugeFn for Counted {
        fn increment(&self, value: f64) {
            self.0.fetch_add(value as i64, Ordering::Relaxed);
        }

        fn decrement(&self, value: f64) {
            self.0.fetch_sub(value as i64, Ordering::Relaxed);
        }

        fn set(&self, value: f64) {
            self.0.store(value as i64, Ordering::Relaxed);
        }
    }

    #[test]
    fn only_an_auctions_latest_price_is_queued_and_it_stays_before_later_events() {
        let outlet = Outlet::detached(4);
        subscribe(&outlet);
        let price = |index| {
            let mut price = delivery(index, "");
            Arc::get_mut(&mut price).expect("not shared").if_slow = IfSlow::KeepLatest;
            price
        };
        for index in 1..8 {
            outlet.push(&price(index));
        }
        outlet.push(&delivery(8, ""));
        outlet.push(&price(9));
        outlet.push(&price(10));
        let taken = std::iter::from_fn(|| outlet.take());
        assert!(taken.map(|event| event.cursor).eq([at(7), at(8), at(10)]));
        assert_eq!(outlet.ended(), None);
    }

    #[tokio::test]
    async fn an_event_goes_straight_to_a_socket_that_takes_it() {
        let (near, mut far) = pair().await;
        near.writable().await.expect("open");
        let outlet = Outlet::new(Some(near), (16, 16), Gauge::noop());
        subscribe(&outlet);
        outlet.push(&delivery(1, "first"));
        assert_eq!(
            outlet.take().expect("queued").cursor,
            at(1),
            "the task has write ownership"
        );
        assert!(outlet.release_writer());
        outlet.push(&delivery(2, "second"));
        assert!(outlet.take().is_none());
        let mut frame = [0; 8];
        far.read_exact(&mut frame).await.expect("a frame");
        assert_eq!(&frame, b"\x81\x06second");
    }

    #[tokio::test]
    async fn messages_of_the_hub_and_of_the_task_do_not_mix() {
        let (near, mut far) = pair().await;
        near.writable().await.expect("open");
        let outlet = Arc::new(Outlet::new(Some(near), (16, 64), Gauge::noop()));
        subscribe(&outlet);
        assert!(outlet.release_writer());
        // Far more than the socket's buffers hold, so the hub's write is partial.
        let text = "x".repeat(8 << 20);
        outlet.push(&delivery(1, &text));
        outlet.push(&delivery(2, "queued"));
        assert!(!outlet.release_writer(), "output is pending");
        let writer = Arc::clone(&outlet);
        let written =
            tokio::spawn(
                async move { std::future::poll_fn(|cx| writer.poll_write(cx, b"task")).await },
            );
        let mut all = vec![0; 10 + text.len() + 4];
        far.read_exact(&mut all).await.expect("all of it");
        assert_eq!(written.await.expect("ended").expect("written"), 4);
        assert!(all[10..10 + text.len()].iter().all(|byte| *byte == b'x'));
        assert_eq!(&all[10 + text.len()..], b"task");
        assert_eq!(outlet.take().expect("still there").cursor, at(2));
    }

    #[test]
    fn a_queue_takes_one_state_update_of_each_topic() {
        let outlet = Outlet::detached(16);
        let topics = [1, 2].map(|id| Topic::Declared("game", Uuid::from_u128(id)));
        for topic in topics {
            assert!(outlet.begin(topic));
            outlet.opened(topic, at(0)).expect("current");
        }
        assert!(outlet.release_writer());
        for (index, is_merged) in [(1, false), (2, true)] {
            for topic in topics {
                let update = Delivery::new((topic, at(index)), b"", IfSlow::CatchUp);
                assert_eq!(outlet.push(&update), is_merged);
            }
        }
        assert_eq!(outlet.waiting(), 2);
    }
}
