//! Operators' final answers to stuck requests.
//!
//! ```text
//!   operator's answer ──► pending: no attempt starts ─┬─ the running attempt is answered ──► the service's answer counts
//!                                                     └─ the job ends, or the wait does ──► the operator's answer counts
//! ```
//!
//! The reply handler gets one final answer. If the receiver's differs from the operator's, a failed task reports both.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;

use super::OpenRequest;
use crate::json::Json;
use crate::limits::PAGE_ITEMS_MAX;
use crate::messages::Reply;
use crate::names::Address;
use crate::requests::{
    ANSWER_WAIT_MS, CONTRADICTED, FinalAnswer, ListedRequest, Response, ServiceRequest,
    ServiceResult,
};
use crate::state::backlog::{Payload, ReplyTask};
use crate::state::entities::TaskError;
use crate::state::versions::unknown_unit;
use crate::state::{Entry, UnitContext, Units};

/// The settled requests that a unit remembers in a partition. Each has a context and an answer of at most 4 KiB.
const SETTLED_MAX: usize = 1_024;

/// A request with the operator's answer, until the receiver's has been compared with it.
type Unconfirmed = Option<Arc<(OpenRequest, Response)>>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::state) struct ManualAnswers {
    /// The answers to open requests whose last attempt may still be running.
    pub(super) pending: BTreeMap<Uuid, Response>,
    /// The requests that a [`FinalAnswer`] has closed, oldest first.
    settled: VecDeque<(Uuid, Unconfirmed)>,
}

impl ManualAnswers {
    pub(in crate::state) fn is_empty(&self) -> bool {
        self.pending.is_empty() && self.settled.is_empty()
    }
}

/// `rejected` and `not_done` agree, since neither had an effect.
fn contradicts(manual: &Response, actual: &Response) -> bool {
    let parse = |output: &Json| serde_json::from_str::<Value>(output.as_str()).ok();
    match (manual, actual) {
        (Response::Ok(manual), Response::Ok(actual)) => parse(manual) != parse(actual),
        (Response::Ok(_), _) | (_, Response::Ok(_)) => true,
        _ => false,
    }
}

impl Units {
    /// Whether the log still lacks the service's own answer to a request.
    #[must_use]
    pub fn awaits_answer(&self, request: &ServiceRequest) -> bool {
        let unit = self.registry.units.get(&request.from.unit);
        unit.is_some_and(|unit| {
            let mut settled = unit.requests.manual.settled.iter();
            unit.requests.contains(request.key)
                || settled.any(|(id, unconfirmed)| *id == request.key && unconfirmed.is_some())
        })
    }

    pub(in crate::state) fn list_requests(&self, unit: &str, after: Uuid) -> Vec<ListedRequest> {
        let Some(unit) = self.registry.units.get(unit) else {
            return Vec::new();
        };
        let open = unit.requests.open.range(after..);
        let page = open.filter(|(id, _)| **id != after).take(PAGE_ITEMS_MAX);
        page.map(|(id, open)| ListedRequest {
            id: *id,
            entity: open.from.local_name(),
            receiver: open
                .to
                .as_ref()
                .map_or_else(|| open.service.clone(), Address::local_name),
            context: open.context.as_str().to_owned(),
            is_overdue: open.unknown_reply.is_some(),
            is_answered: unit.requests.manual.pending.contains_key(id),
        })
        .collect()
    }

    pub(in crate::state) fn answer_request(
        &mut self,
        entry: &mut dyn Entry,
        answer: &FinalAnswer,
    ) -> Reply {
        let unit = &answer.from.unit;
        let result = self.with_unit(entry, unit, |context| match answer.by {
            Some(by) => context.answer_manually(answer, by),
            None => Ok(context.receive_late_answer(answer.id, Some(&answer.response))),
        });
        match result {
            Some(Ok(is_closed)) => Reply::Found(is_closed.into()),
            Some(Err(reason)) => {
                Reply::Refused(format!("{reason}: see `grid unit requests {unit}`"))
            }
            None => Reply::Refused(unknown_unit(unit).error_text()),
        }
    }
}

impl UnitContext<'_> {
    /// Returns `false` if the answer must wait for the last attempt.
    fn answer_manually(&mut self, answer: &FinalAnswer, by: Uuid) -> Result<bool, &'static str> {
        let (id, requests) = (answer.id, &mut self.unit.requests);
        let open = requests
            .open
            .get(&id)
            .filter(|open| open.from == answer.from);
        let open = open
            .ok_or("the entity has no such open request; it may have its final answer already")?;
        let mut open = OpenRequest::clone(open);
        if requests.manual.pending.contains_key(&id) {
            return Err("an operator has answered this request already");
        }
        if open.to.is_some() && open.unknown_reply.is_none() {
            return Err("the receiver may still handle this request, so wait until it is overdue");
        }
        requests.manual.pending.insert(id, answer.response.clone());
        let fields = [
            ("request", Json::text(&id.to_string())),
            ("context", open.context.clone()),
            ("answer", answer.response.to_json()),
            ("by", Json::text(&by.to_string())),
        ];
        self.emit_audit_event(&open.from, "grid.request_answered", &fields);
        if open.to.is_some() || self.failed_request(open.from.key, id).is_some() {
            return Ok(self.settle_request(id, None).is_some());
        }
        // A job that is dropped, suspended, held or backing off reports no end in time.
        open.times_out_at = Some(self.entry.now() + ANSWER_WAIT_MS);
        self.unit.requests.remove(id);
        self.unit.requests.insert(id, open);
        Ok(false)
    }

    /// The number of the request's failed task.
    fn failed_request(&self, entity: Uuid, id: Uuid) -> Option<u64> {
        let mut failed = self
            .unit
            .backlog
            .failed
            .range((entity, 0)..=(entity, u64::MAX));
        failed.find_map(|(_, (task, _))| {
            matches!(&task.payload, Payload::Service(request) if request.key == id)
                .then_some(task.number)
        })
    }

    /// Closes an open request with the receiver's answer, or else with the pending one. `None` if there is neither.
    pub(super) fn settle_request(&mut self, id: Uuid, actual: Option<&Response>) -> Option<()> {
        let manual = self.unit.requests.manual.pending.remove(&id);
        let response = actual.or(manual.as_ref())?;
        let open = self.unit.requests.remove(id)?;
        if let Some(number) = self.failed_request(open.from.key, id) {
            self.unit.backlog.withdraw((open.from.key, id), number);
        }
        self.queue_reply(id, &open, response);
        let mut unconfirmed = manual.map(|manual| Arc::new((open, manual)));
        if let Some(actual) = actual
            && let Some(overruled) = unconfirmed.take()
        {
            self.compare_answers(id, &overruled, actual, "receiver");
        }
        let settled = &mut self.unit.requests.manual.settled;
        if settled.len() == SETTLED_MAX {
            settled.pop_front();
        }
        settled.push_back((id, unconfirmed));
        Some(())
    }

    /// Takes the result of a job whose request has a [`FinalAnswer`]. Returns `false` for any other job.
    pub(super) fn finish_answered_job(&mut self, id: Uuid, result: &ServiceResult) -> bool {
        let is_pending = self.unit.requests.manual.pending.contains_key(&id);
        match result {
            _ if !is_pending && self.unit.requests.contains(id) => false,
            // A drop does not interrupt the running attempt.
            ServiceResult::Dropped if is_pending => true,
            ServiceResult::Answered(actual) => self.receive_late_answer(id, Some(actual)),
            _ => self.receive_late_answer(id, None),
        }
    }

    /// `actual` is `None` if the attempts have ended unanswered. Returns whether the request is known.
    pub(super) fn receive_late_answer(&mut self, id: Uuid, actual: Option<&Response>) -> bool {
        if self.settle_request(id, actual).is_some() {
            return true;
        }
        let mut settled = self.unit.requests.manual.settled.iter_mut();
        let Some((_, unconfirmed)) = settled.find(|(settled, _)| *settled == id) else {
            return false;
        };
        if let Some(actual) = actual
            && let Some(delivered) = unconfirmed.take()
        {
            self.compare_answers(id, &delivered, actual, "operator");
        }
        true
    }

    /// `delivered` says whose answer the reply handler gets.
    fn compare_answers(
        &mut self,
        id: Uuid,
        (open, manual): &(OpenRequest, Response),
        actual: &Response,
        delivered: &str,
    ) {
        let fields = [
            ("request", Json::text(&id.to_string())),
            ("context", open.context.clone()),
            ("operator", manual.to_json()),
            ("receiver", actual.to_json()),
            ("delivered", Json::text(delivered)),
        ];
        if !contradicts(manual, actual) {
            return self.emit_audit_event(&open.from, "grid.answer_confirmed", &fields);
        }
        self.emit_audit_event(&open.from, "grid.answer_contradicted", &fields);
        self.log_error(&open.from, &open.reply, CONTRADICTED);
        let report = Payload::Contradiction(Arc::new(ReplyTask {
            id,
            to: open.from.clone(),
            sender: open.to.as_ref().map(Address::local_name),
            name: open.reply.clone(),
            input: Json::object(&fields),
            allowance: open.allowance,
        }));
        let task = self.unit.backlog.admit(report, false);
        self.unit
            .backlog
            .fail(task, TaskError::new(self.entry.now(), CONTRADICTED));
    }
}
