//! Runs a parsed WebSocket request and produces its reply.
//!
//! Each request is a future that the connection's task polls, and ends in a [`WorkOutcome`] for that task to apply. A *watch* is a
//! subscription to the entries of a space. A *take* removes or leases such an entry, and may wait for one.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use bytes::Bytes;
use grid::{REQUEST_LOG, Read};
use processing_unit::units::{self, Address};
use serde_json::json;
use tokio::time::Instant;
use tracing::Instrument;

use super::unread_fields;
use super::work_limit::WorkPermit;
use crate::auth::Caller;
use crate::body_budget::SMALL_BYTES_MAX;
use crate::calls::large::LargeRequest;
use crate::calls::{Call, CallResult, RawRequest, Requester, Work};
use crate::effects;
use crate::failure::Failure;
use crate::observe::RequestKind;
use crate::protocol::code::ErrorCode;
use crate::protocol::frame::Frame;
use crate::protocol::message::{self, BatchAnswer, Empty};
use crate::protocol::owned_call::OwnedCall;
use crate::protocol::pace::Pace;
use crate::protocol::request::{CallMessage, Request, Token};
use crate::protocol::space::WatchRequest;
use crate::protocol::topic::Topic;
use crate::quotas::has_staff_role;
use crate::shared::Shared;
use crate::spaces::direct::DirectMessage;
use crate::spaces::limit_batch_reads;
use crate::spaces::watch::Watch;
use crate::topics::{InitialMessages, ResumeRequest, Subscriber};

/// The maximum size of a list in a WebSocket reply. Many replies can queue up for a client that does not read.
const LONG_RESPONSE_BYTES_MAX: usize = 128 << 10;

#[derive(Debug)]
pub(crate) enum WorkOutcome {
    /// A serialised reply to send.
    Reply(Frame),
    /// A subscription is open, with its first messages, or failed to open, with the serialised error reply.
    Opened {
        topic: Topic,
        result: Result<InitialMessages, Bytes>,
    },
    Resubscribe(Box<Resubscribe>),
    /// The watch of a space was admitted, with this reply.
    Watching(Box<Watch>, Bytes),
    /// A token refresh finished. `caller` is `None` if it failed.
    Renewed {
        caller: Option<Caller>,
        reply: Bytes,
    },
}

/// A subscription to a unit's entity that must be retried under another routing key. The key depends on whether the entity's type
/// is *grouped* (stores related entities in one partition), which the gateway did not know.
#[derive(Debug)]
pub(crate) struct Resubscribe {
    pub(super) wrong_topic: Topic,
    pub(super) id: Option<Box<str>>,
    pub(super) pace: Pace,
    /// The call that authorises the subscriber, with the corrected routing key.
    pub(super) watch_call: Box<units::Call>,
    pub(super) resume: ResumeRequest,
}

pub(crate) fn kind_of(request: &Request<'_>) -> RequestKind {
    match request {
        Request::Subscribe { .. } | Request::Watch(_) => RequestKind::Subscribe,
        Request::Unsubscribe { .. } => RequestKind::Unsubscribe,
        Request::Ping => RequestKind::Ping,
        Request::Authenticate { .. } => RequestKind::Authenticate,
        Request::Call(call_message) => RequestKind::Call(call_message.call.number),
        Request::Batch(_) => RequestKind::Batch,
    }
}

/// Runs a command, and releases its admission permit when it finishes.
///
/// Not an `async fn`, whose future would store the arguments twice.
#[expect(clippy::manual_async_fn, reason = "see above")]
pub(crate) fn command(
    shared: Arc<Shared>,
    caller: Caller,
    call: OwnedCall,
    permit: WorkPermit,
    received: Instant,
) -> impl Future<Output = WorkOutcome> {
    async move {
        let result = start(&shared, &caller, &call).await;
        drop(permit);
        let request = (call.id(), call.message().call);
        WorkOutcome::Reply(reply(&shared, request, result, received))
    }
}

/// Runs a take that may wait. Such takes have their own limit instead of a permit, and their wait does not count as latency.
pub(crate) async fn waiting_take(
    shared: Arc<Shared>,
    caller: Caller,
    call: OwnedCall,
) -> WorkOutcome {
    let result = start(&shared, &caller, &call).await;
    let request = (call.id(), call.message().call);
    WorkOutcome::Reply(reply(&shared, request, result, Instant::now()))
}

/// The concurrency limit within a batch for callers without a staff role. Each running call takes a few KiB.
const PUBLIC_CALLS_AT_A_TIME: usize = 32;

fn calls_at_a_time(shared: &Shared, caller: Caller) -> usize {
    match has_staff_role(shared, caller) {
        true => usize::MAX,
        false => PUBLIC_CALLS_AT_A_TIME,
    }
}

/// Runs plain reads and writes of entries, and releases their permit when they finish.
pub(crate) async fn direct(
    shared: Arc<Shared>,
    caller: Caller,
    mut message: DirectMessage,
    _permit: WorkPermit,
    received: Instant,
) -> WorkOutcome {
    let at_a_time = match message.is_batch {
        true => calls_at_a_time(&shared, caller),
        false => 1,
    };
    message.run(&shared, at_a_time).await;
    WorkOutcome::Reply(message.reply(&shared, received.elapsed()))
}

/// Runs a batch's commands concurrently, and returns their replies in one message. An `Err` in `calls` is the error reply of a
/// command that was already rejected.
pub(crate) async fn batch(
    shared: Arc<Shared>,
    caller: Caller,
    id: Option<Box<str>>,
    calls: Vec<Result<OwnedCall, Bytes>>,
    _permit: WorkPermit,
) -> WorkOutcome {
    let started = Instant::now();
    let (mut answers, read_bytes) = (Vec::with_capacity(calls.len()), AtomicUsize::new(0));
    for part in calls.chunks(calls_at_a_time(&shared, caller)) {
        let mut running = Vec::with_capacity(part.len());
        for call in part {
            running.push(run_batched_call(&shared, &caller, call, &read_bytes));
        }
        answers.extend(futures_util::future::join_all(running).await);
    }
    let took = started.elapsed();
    shared.metrics.count(RequestKind::Batch, None, took);
    WorkOutcome::Reply(message::batch_reply(id.as_deref(), &answers))
}

/// `read_bytes` is the total size of the space entries that the batch has read so far, which is limited.
async fn run_batched_call<'a>(
    shared: &Arc<Shared>,
    caller: &Caller,
    request: &'a Result<OwnedCall, Bytes>,
    read_bytes: &AtomicUsize,
) -> BatchAnswer<'a> {
    let request = request.as_ref().map_err(Bytes::clone)?;
    let (call, started) = (request.message().call, Instant::now());
    let result = start(shared, caller, request).await;
    let result = limit_batch_reads(call, result, read_bytes);
    let kind = RequestKind::Call(call.number);
    shared.metrics.finished(kind, &result, started.elapsed());
    match result {
        Ok(response) => Ok((request.id(), response.json)),
        Err(failure) => Err(message::error(request.id(), &failure)),
    }
}

/// Wraps [`begin`] in logging, tracing and [`effects`] tracking, which reports an unknown outcome if a call is partly applied.
fn start<'a>(
    shared: &'a Arc<Shared>,
    caller: &Caller,
    call: &'a OwnedCall,
) -> impl Future<Output = Result<CallResult, Failure>> + use<'a> {
    let message = call.message();
    let span = tracing::debug_span!(target: REQUEST_LOG, "request", id = call.id(), kind = message.call.name);
    let begun = match call.unread_fields.is_empty() {
        true => span.in_scope(|| begin(shared, (caller, call.key()), message)),
        false => Ok(check_fields_and_begin(shared, *caller, call)),
    };
    let work: Work<'a> = match traced(shared, message.call.name, call.traceparent(), begun) {
        Ok(work) if span.is_disabled() => work,
        Ok(work) => Box::pin(work.instrument(span)),
        Err(failure) => Box::pin(std::future::ready(Err(failure))),
    };
    effects::track(work)
}

/// Counts a finished call in the metrics, and serialises its result.
fn reply(
    shared: &Shared,
    (id, call): (Option<&str>, &Call),
    result: Result<CallResult, Failure>,
    started: Instant,
) -> Frame {
    let kind = RequestKind::Call(call.number);
    let result = result.and_then(|response| {
        if response.json.len() > LONG_RESPONSE_BYTES_MAX && call.may_have_long_response() {
            let text = "the answer is too long for a message: ask for less, or over HTTP";
            return Err(Failure::new(ErrorCode::MessageTooLarge, text));
        }
        Ok(response)
    });
    shared.metrics.finished(kind, &result, started.elapsed());
    match &result {
        Ok(response) => message::reply_from_json(id, &response.json),
        Err(failure) => Frame::pooled(&[&message::error(id, failure)]),
    }
}

/// Wraps a call in a trace span if it is sampled. Other calls are returned unchanged, so their futures do not grow.
fn traced<'a>(
    shared: &Shared,
    call: &'static str,
    traceparent: Option<&str>,
    begun: Result<Work<'a>, Failure>,
) -> Result<Work<'a>, Failure> {
    let Some(span) = shared.tracer.start(|| traceparent, &shared.edge.rng) else {
        return begun;
    };
    Ok(Box::pin(span.context.scope(async move {
        let result = async { begun?.await }.await;
        span.finish(
            call,
            None,
            result
                .as_ref()
                .err()
                .map(|failure| (failure.code, failure.name())),
        );
        result
    })))
}

/// Like [`begin`], but first checks the fields that were sent where the call does not read them, such as outside `data`.
fn check_fields_and_begin<'a>(
    shared: &'a Arc<Shared>,
    caller: Caller,
    call: &'a OwnedCall,
) -> Work<'a> {
    Box::pin(async move {
        let (message, key) = (call.message(), call.key());
        for fields in &call.unread_fields {
            // A message has no URL, and so no path values.
            let request = (message.call, &[None, None], message.raw());
            unread_fields::check((shared, Requester { caller, key }), request, fields).await?;
        }
        begin(shared, (&caller, key), message)?.await
    })
}

/// Starts the call's handler. A large message must first reserve memory. `key` is the client's idempotency key.
fn begin<'a>(
    shared: &'a Arc<Shared>,
    (caller, key): (&Caller, Option<&'a str>),
    call_message: CallMessage<'a>,
) -> Result<Work<'a>, Failure> {
    let (call, raw, caller) = (call_message.call, call_message.raw(), *caller);

    let by = Requester { caller, key };
    let json = raw.json().as_bytes();
    // `Call::begin` rejects a message that is too long for its call without parsing it.
    if json.len() <= SMALL_BYTES_MAX || call.has_raw_values || json.len() > call.bytes_max {
        let mut buffer = [0; _];
        let path_values = call_message.path_values(&mut buffer)?;
        return call.begin((shared, by), (&path_values, raw), Read::Linearizable);
    }
    let path_values = call.path_params_in(raw)?;
    let as_raw_request: fn(&str) -> RawRequest<'_> = match raw {
        RawRequest::Message(_) => |json| RawRequest::Message(json),
        _ => |json| RawRequest::Data(json),
    };
    Ok(Box::pin(async move {
        let admitted = LargeRequest::admit((shared, by), (call, &path_values), (json, json.len()));
        admitted.await?.run(json.to_vec(), as_raw_request).await
    }))
}

/// Verifies a refreshed token.
pub(crate) async fn renew(
    shared: Arc<Shared>,
    caller: Caller,
    id: Option<Box<str>>,
    token: Token,
) -> WorkOutcome {
    let started = Instant::now();
    let renewed = shared.identity.renew(caller, &token.0).await;
    let kind = RequestKind::Authenticate;
    shared.metrics.finished(kind, &renewed, started.elapsed());
    let reply = match &renewed {
        Ok(_) => message::reply(id.as_deref(), &Empty {}),
        Err(failure) => message::error(id.as_deref(), failure),
    };
    WorkOutcome::Renewed {
        caller: renewed.ok(),
        reply,
    }
}

/// The entity's name and routing key according to its unit's current manifest; `None` if the key is unchanged or unknown.
async fn corrected_address(shared: &Shared, to: &Address, since: Instant) -> Option<Address> {
    let grouped = shared.units.is_grouped(&shared.grid, to, since.into_std());
    let grouped = grouped.await.ok()??;
    let current = Address::of(&to.unit, &to.entity, &to.id, grouped).ok()?;
    (current.key != to.key).then_some(current)
}

pub(crate) async fn watch(
    shared: Arc<Shared>,
    caller: Caller,
    id: Option<Box<str>>,
    request: WatchRequest,
) -> WorkOutcome {
    let (started, topic) = (Instant::now(), request.topic);
    let result = Watch::open(&shared, caller, request).await;
    shared
        .metrics
        .finished(RequestKind::Subscribe, &result, started.elapsed());
    match result {
        Ok(opened) => {
            let reply = message::reply(id.as_deref(), &json!({"topic_id": topic.id()}));
            WorkOutcome::Watching(Box::new(opened), reply)
        }
        Err(failure) => WorkOutcome::Opened {
            topic,
            result: Err(message::error(id.as_deref(), &failure)),
        },
    }
}

pub(crate) async fn subscribe(
    shared: Arc<Shared>,
    subscriber: Subscriber,
    topic: Topic,
    resume: ResumeRequest,
) -> WorkOutcome {
    let started = Instant::now();
    let result = shared.hub.open(&subscriber, topic, &resume).await;
    if let Err(failure) = &result
        && !matches!(
            failure.code,
            ErrorCode::Forbidden | ErrorCode::Unauthenticated
        )
        && let Some(mut watch_call) = subscriber.watch_call
        && let Some(to) = corrected_address(&shared, &watch_call.to, started).await
    {
        watch_call.to = to;
        return WorkOutcome::Resubscribe(Box::new(Resubscribe {
            wrong_topic: topic,
            id: subscriber.request_id,
            pace: subscriber.pace,
            watch_call,
            resume,
        }));
    }
    shared
        .metrics
        .finished(RequestKind::Subscribe, &result, started.elapsed());
    WorkOutcome::Opened {
        topic,
        result: result
            .map_err(|failure| message::error(subscriber.request_id.as_deref(), &failure)),
    }
}
