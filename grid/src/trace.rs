//! Spans of sampled requests, for distributed tracing. The process installs a sink that exports them.
//!
//! ```text
//!   gateway ─────────────────────────────────┐
//!     ├─ queue ─► replication ─► apply       │ on the leader, which may be another process
//!     └────────────────────────────► pump ───┴─► until the database has the entry
//! ```
//!
//! Without a sink, a command and an entry each cost one load of a flag. Requests that are not sampled carry no context, and use
//! the same messages between nodes as without tracing.

use std::collections::VecDeque;
use std::sync::OnceLock;
use std::time::Instant;

use grid_core::PartitionId;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::platform::{monotonic_now, random};

/// The traced commands that wait for the pump. Beyond this, the oldest gets no `pump` span.
const UNWRITTEN_MAX: usize = 1_024;
/// The entries whose apply times a replica remembers; more than can be in flight.
const APPLIED_MAX: usize = 16;

type Sink = Box<dyn Fn(Span, Option<HttpExchange>) + Send + Sync>;

static SINK: OnceLock<Sink> = OnceLock::new();
static UNWRITTEN: Mutex<VecDeque<Span>> = Mutex::new(VecDeque::new());

tokio::task_local! {
    static CURRENT: SpanContext;
}

/// The IDs of a span, as in the W3C header `traceparent`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpanContext {
    /// Shared by all spans of a request; never 0.
    pub trace_id: u128,
    /// Never 0.
    pub span_id: u64,
}

/// A finished span.
#[derive(Clone, Debug)]
pub struct Span {
    /// The span's own IDs.
    pub context: SpanContext,
    /// `None` for the root of a trace.
    pub parent_id: Option<u64>,
    /// The stage, such as `queue`.
    pub name: &'static str,
    /// When the stage began.
    pub start: Instant,
    /// When it ended.
    pub end: Instant,
    /// Details of the stage.
    pub subject: Subject,
}

/// The work that a span measures.
#[derive(Clone, Debug)]
pub enum Subject {
    /// A client's request in a gateway.
    Request {
        /// The call's name.
        call: &'static str,
        /// The error code that the client got, if any.
        error: Option<&'static str>,
        /// Whether the error is the grid's fault, as opposed to a rejection.
        is_fault: bool,
    },
    /// A command on its partition's leader.
    Command {
        /// The command's partition.
        partition: PartitionId,
        /// The index of its entry; `None` if it was not committed here.
        index: Option<u64>,
    },
}

/// The HTTP side of a [`Subject::Request`].
#[derive(Clone, Debug)]
pub struct HttpExchange {
    /// As the client sent it.
    pub method: String,
    /// The path's template; `None` if no route matches.
    pub route: Option<String>,
    /// The response's status code.
    pub status: u16,
}

fn random_id() -> u64 {
    random::u64().unwrap_or_default().max(1)
}

impl SpanContext {
    /// Starts a new trace.
    #[must_use]
    pub fn root() -> Self {
        Self {
            trace_id: u128::from(random_id()) << 64 | u128::from(random_id()),
            span_id: random_id(),
        }
    }

    /// A new span of the same trace.
    #[must_use]
    pub fn child(self) -> Self {
        Self {
            span_id: random_id(),
            ..self
        }
    }

    /// Makes this span the parent of the commands that `work` sends.
    pub fn scope<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        CURRENT.scope(self, work)
    }

    fn stage(
        self,
        name: &'static str,
        (start, end): (Instant, Instant),
        partition: PartitionId,
        index: Option<u64>,
    ) -> Span {
        Span {
            context: self.child(),
            parent_id: Some(self.span_id),
            name,
            start,
            end,
            subject: Subject::Command { partition, index },
        }
    }
}

/// Turns tracing on for this process. `sink` must not block. Only the first call has an effect.
pub fn install(sink: impl Fn(Span) + Send + Sync + 'static) {
    install_with_http(move |span, _| sink(span));
}

/// Like [`install`], for a sink that also takes the details of HTTP requests.
pub fn install_with_http(sink: impl Fn(Span, Option<HttpExchange>) + Send + Sync + 'static) {
    let _ = SINK.set(Box::new(sink));
}

/// Whether a sink is installed.
#[must_use]
pub fn is_enabled() -> bool {
    SINK.get().is_some()
}

/// Hands a span to the sink, if there is one.
pub fn emit(span: Span) {
    emit_with_http(span, None);
}

/// Like [`emit`], with the details of an HTTP request.
pub fn emit_with_http(span: Span, http: Option<HttpExchange>) {
    if let Some(sink) = SINK.get() {
        sink(span, http);
    }
}

/// Ends the `pump` spans of a partition's entries up to `upto_index`, which the database now has.
pub fn note_written(partition: PartitionId, upto_index: u64) {
    if !is_enabled() {
        return;
    }
    let end = monotonic_now();
    UNWRITTEN.lock().retain(|span| {
        let is_written =
            matches!(span.subject, Subject::Command { partition: own, index } if own == partition && index <= Some(upto_index));
        if is_written {
            emit(Span { end, ..span.clone() });
        }
        !is_written
    });
}

/// The span of the request that this task serves, if it is sampled.
pub(crate) fn current() -> Option<SpanContext> {
    SINK.get()?;
    CURRENT.try_with(|context| *context).ok()
}

/// When a replica applied its latest entries.
#[derive(Debug, Default)]
pub(crate) struct ApplyTimes(Mutex<VecDeque<(u64, Instant, Instant)>>);

impl ApplyTimes {
    pub(crate) fn record(&self, index: u64, start: Instant, end: Instant) {
        if is_enabled() {
            let mut times = self.0.lock();
            times.truncate(APPLIED_MAX - 1);
            times.push_front((index, start, end));
        }
    }

    /// Emits the spans of a command that arrived at `queued_at`. `entry` is the index of its entry, with the time of the proposal.
    pub(crate) fn emit_stages(
        &self,
        parent: SpanContext,
        partition: PartitionId,
        queued_at: Instant,
        entry: Option<(u64, Instant)>,
    ) {
        let now = monotonic_now();
        let Some((index, proposed_at)) = entry else {
            return emit(parent.stage("queue", (queued_at, now), partition, None));
        };
        let found = self
            .0
            .lock()
            .iter()
            .find(|(known, ..)| *known == index)
            .copied();
        let (start, end) = found.map_or((now, now), |(_, start, end)| (start, end));
        let stage = |name, times| parent.stage(name, times, partition, Some(index));
        emit(stage("queue", (queued_at, proposed_at)));
        emit(stage("replication", (proposed_at, start)));
        emit(stage("apply", (start, end)));
        let mut unwritten = UNWRITTEN.lock();
        unwritten.truncate(UNWRITTEN_MAX - 1);
        unwritten.push_front(stage("pump", (end, end)));
    }
}
