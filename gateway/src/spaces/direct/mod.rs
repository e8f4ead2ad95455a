//! The short path of a WebSocket message that has only plain reads and writes of entries, singly or as a batch.
//!
//! The message is the unit of work: it has one parse, one look-up of the caller's rights, one future for all its reads, and one
//! buffer for its reply. Each write keeps its own command, and so its quota, idempotency key and result.
//!
//! Invariant: a message that is malformed, forbidden or otherwise unusual is left to the calls' handlers before it has any effect,
//! so both paths answer alike.

mod message;

use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::future::join;
use futures_util::stream::FuturesUnordered;
use grid::REQUEST_LOG;
use processing_unit::units::is_owner;
use processing_unit::units::spaces::{Action, Edit, Found, Key, Operation, Permission};
use uuid::Uuid;

use super::access::Access;
use super::calls::{READ, WRITE, check_read_bytes, entry_of, operation, parse_value, written};
use super::views::{SpaceFound, SpaceWritten};
use crate::auth::{Caller, second_factor};
use crate::calls::Call;
use crate::effects;
use crate::failure::Failure;
use crate::observe::RequestKind;
use crate::protocol::frame::Frame;
use crate::protocol::message::{ANSWERS_END, ANSWERS_START, error, reply_head};
use crate::shared::Shared;
use message::{EntryCall, Message};

/// Room for a usual reply without its entry.
const REPLY_OVERHEAD_BYTES: usize = 128;

enum Step {
    Read(Uuid),
    /// With its idempotency key.
    Write(Box<(Operation, Option<Box<str>>)>),
    /// The call is under way.
    Started,
    Found(Box<SpaceFound>),
    Written(SpaceWritten),
    Failed(Box<Failure>),
}

impl Step {
    fn of<T>(result: Result<T, Failure>, done: impl FnOnce(T) -> Self) -> Self {
        result.map_or_else(|failure| Self::Failed(Box::new(failure)), done)
    }

    fn after_read(result: Result<Found, Failure>) -> Self {
        Self::of(result.and_then(entry_of), |entry| {
            Self::Found(Box::new(SpaceFound { entry }))
        })
    }
}

/// What a caller may do with some of a space's entries.
struct Rights {
    call: &'static Call,
    is_owner: bool,
    access: Access,
}

struct DirectCall {
    id: Option<Box<str>>,
    /// A position in [`DirectMessage::rights`].
    rights: usize,
    step: Step,
}

/// The calls of a caller whom the cached definitions of their spaces admit.
pub(crate) struct DirectMessage {
    pub(crate) is_batch: bool,
    batch_id: Option<Box<str>>,
    rights: Vec<Rights>,
    calls: Vec<DirectCall>,
}

impl DirectMessage {
    /// `None` if the message needs the calls' handlers.
    pub(crate) fn read(shared: &Shared, caller: &Caller, text: &str) -> Option<Self> {
        if second_factor::is_restricted(caller)
            || grid::trace::is_enabled()
            || tracing::enabled!(target: REQUEST_LOG, tracing::Level::DEBUG)
        {
            return None;
        }
        let sent = Message::read(text)?;
        let (is_batch, batch_id, calls) = match &sent {
            Message::One(call) => (false, None, std::slice::from_ref(call)),
            Message::Batch { id, calls } => (true, *id, calls.as_slice()),
        };
        let mut message = Self {
            is_batch,
            batch_id: batch_id.map(Box::from),
            rights: Vec::with_capacity(2),
            calls: Vec::with_capacity(calls.len()),
        };
        for call in calls {
            let direct = DirectCall {
                id: call.id.map(Box::from),
                rights: message.rights_for(shared, caller, call)?,
                step: first_step(call)?,
            };
            message.calls.push(direct);
        }
        Some(message)
    }

    fn rights_for(
        &mut self,
        shared: &Shared,
        caller: &Caller,
        sent: &EntryCall<'_>,
    ) -> Option<usize> {
        let (name, permission) = match sent.write {
            Some(_) => (WRITE, Permission::Write),
            None => (READ, Permission::Read),
        };
        let is_owner = is_owner(Some(caller.user.0), sent.key);
        let known = self.rights.iter().position(|rights| {
            (rights.call.name, rights.is_owner) == (name, is_owner)
                && rights.access.space.name == sent.space
        });
        known.or_else(|| {
            self.rights.push(Rights {
                call: shared.calls.named(name)?,
                is_owner,
                access: Access::from_cache(shared, caller, sent.space, permission, sent.key)?,
            });
            Some(self.rights.len() - 1)
        })
    }

    /// The ID that a rejection of the whole message names.
    pub(crate) fn id(&self) -> Option<&str> {
        match self.is_batch {
            true => self.batch_id.as_deref(),
            false => self.calls.first()?.id.as_deref(),
        }
    }

    pub(crate) fn kind(&self) -> RequestKind {
        match self.rights.first().filter(|_| !self.is_batch) {
            Some(rights) => RequestKind::Call(rights.call.number),
            None => RequestKind::Batch,
        }
    }

    /// Fails the calls that `admit` rejects.
    pub(crate) fn admit_each(&mut self, admit: impl Fn(&'static Call) -> Result<(), Failure>) {
        for call in &mut self.calls {
            if let Err(failure) = admit(self.rights[call.rights].call) {
                call.step = Step::Failed(Box::new(failure));
            }
        }
    }

    /// Answers a single read if this node holds the partition's lease. Returns whether the message has its result.
    pub(crate) fn finish_at_once(&mut self, shared: &Shared) -> bool {
        let ([call], false) = (&mut self.calls[..], self.is_batch) else {
            return false;
        };
        call.read_locally(shared, &self.rights[call.rights].access);
        matches!(call.step, Step::Found(_) | Step::Failed(_))
    }

    /// Runs the calls, of which `at_a_time` run concurrently.
    pub(crate) async fn run(&mut self, shared: &Shared, at_a_time: usize) {
        let mut read_bytes = 0;
        for part in self.calls.chunks_mut(at_a_time) {
            run_concurrently(shared, &self.rights, part).await;
            for call in part {
                if let Step::Found(found) = &call.step {
                    match check_read_bytes(read_bytes) {
                        Ok(()) => read_bytes += found.json_bytes(),
                        Err(failure) => call.step = Step::Failed(Box::new(failure)),
                    }
                }
            }
        }
    }

    /// Counts the finished calls in the metrics, and serialises their results.
    pub(crate) fn reply(&self, shared: &Shared, took: Duration) -> Frame {
        let mut bytes = REPLY_OVERHEAD_BYTES * (self.calls.len() + usize::from(self.is_batch));
        for call in &self.calls {
            let mut code = None;
            match &call.step {
                Step::Found(found) => bytes += found.json_bytes(),
                Step::Failed(failure) => code = Some(failure.code),
                _ => {}
            }
            let kind = RequestKind::Call(self.rights[call.rights].call.number);
            shared.metrics.count(kind, code, took);
        }
        if !self.is_batch {
            return Frame::written(bytes, |out| self.write_replies(out));
        }
        shared.metrics.count(RequestKind::Batch, None, took);
        Frame::written(bytes, |out| {
            write_head(self.id(), out);
            out.extend_from_slice(ANSWERS_START);
            self.write_replies(out);
            out.extend_from_slice(ANSWERS_END);
        })
    }

    fn write_replies(&self, out: &mut Vec<u8>) {
        for (position, call) in self.calls.iter().enumerate() {
            if position > 0 {
                out.push(b',');
            }
            call.write_reply(out);
        }
    }
}

fn write_head(id: Option<&str>, out: &mut Vec<u8>) {
    for part in reply_head(id) {
        out.extend_from_slice(part);
    }
}

fn first_step(call: &EntryCall<'_>) -> Option<Step> {
    let Some(write) = &call.write else {
        return Key::id_of(call.space, call.key).ok().map(Step::Read);
    };
    let value = parse_value("`value`", write.value).ok()?;
    // Exponents make a value grow, beyond what the message's permit covers.
    if value.as_str().len() > write.value.len() {
        return None;
    }
    let ttl_ms = write.ttl_ms;
    let edit = Edit::Write { value, ttl_ms };
    let operation = operation(call.space, call.key, write.if_version, None, edit).ok()?;
    let key = write.idempotency_key.map(Box::from);
    Some(Step::Write(Box::new((operation, key))))
}

impl DirectCall {
    fn read_locally(&mut self, shared: &Shared, access: &Access) {
        if let Step::Read(id) = self.step
            && let Some(found) = access.read_local(shared, id)
        {
            shared.metrics.direct_reads.increment(1);
            self.step = Step::after_read(found);
        }
    }

    fn write_reply(&self, out: &mut Vec<u8>) {
        let (id, start) = (self.id.as_deref(), out.len());
        write_head(id, out);
        let is_written = match &self.step {
            Step::Found(found) => found.write_json(out).is_ok(),
            Step::Written(written) => serde_json::to_writer(&mut *out, written).is_ok(),
            _ => false,
        };
        if is_written {
            return out.push(b'}');
        }
        out.truncate(start);
        out.extend_from_slice(&match &self.step {
            Step::Failed(failure) => error(id, failure),
            _ => error(id, &Failure::unexpected("a call's result was expected")),
        });
    }
}

async fn write(
    shared: &Shared,
    access: &Access,
    write: Box<(Operation, Option<Box<str>>)>,
    step: &mut Step,
) {
    let (operation, key) = *write;
    let done = access.execute(shared, key.as_deref(), Action::One(operation));
    let result = effects::track(done).await.and_then(written);
    *step = Step::of(result, |done| Step::Written(done.into()));
}

async fn run_concurrently(shared: &Shared, rights: &[Rights], calls: &mut [DirectCall]) {
    // Unlike `join_all`, the set polls only a write that has its outcome. It starts them in order.
    let mut writes: Option<FuturesUnordered<_>> = None;
    let mut started = Vec::new();
    for call in calls {
        let access = &rights[call.rights].access;
        call.read_locally(shared, access);
        match std::mem::replace(&mut call.step, Step::Started) {
            Step::Read(id) => started.push((access, id, access.start_read(shared, id), call)),
            Step::Write(sent) => {
                let write = write(shared, access, sent, &mut call.step);
                writes.get_or_insert_default().push(write);
            }
            finished => call.step = finished,
        }
    }
    let writes = async {
        if let Some(writes) = &mut writes {
            while writes.next().await.is_some() {}
        }
    };
    // All reads are under way, so awaiting one delays no other.
    let reads = async {
        let mut confirmed = Vec::with_capacity(started.len());
        for (access, id, read, call) in started {
            confirmed.push((access, access.confirm_read(shared, id, read).await, call));
        }
        for (access, read, call) in confirmed {
            call.step = Step::after_read(access.finish_read(shared, read).await);
        }
    };
    join(writes, reads).await;
}
