//! Open requests, their timeouts, and mock services.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

use serde_json::{Value, json};

use super::TestGrid;
use super::call::{Task, check_json, or_fail};
use crate::answers::Answer;
use crate::context::encode;
use crate::limits::VALUE_BYTES_MAX;
use crate::types::Time;

/// A request to an outside service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceCall {
    /// Stands for the idempotency key.
    pub id: u64,
    /// The requesting entity, as `type/id`.
    pub entity: String,
    /// The service's declared name.
    pub name: String,
    /// The HTTP method.
    pub method: String,
    /// The part after the service's URL.
    pub path: String,
    /// The body.
    pub input: Value,
}

pub(super) enum Receiver {
    Entity(Task),
    Service(ServiceCall),
}

pub(super) struct OpenRequest {
    pub(super) receiver: Receiver,
    /// The reply handler's task, with only the note as its input.
    pub(super) reply: Task,
    pub(super) deadline: Time,
}

/// The mutex keeps [`TestGrid`] `Sync` and unwind safe.
type Mock = Mutex<Box<dyn FnMut(&ServiceCall) -> Option<Answer<Value>> + Send>>;

#[derive(Default)]
pub(super) struct Requests {
    open: BTreeMap<u64, OpenRequest>,
    /// The open requests whose reply handlers have not run yet.
    pub(super) deadlines: BTreeSet<(Time, u64)>,
    mocks: BTreeMap<String, Mock>,
    last_id: u64,
}

impl TestGrid {
    /// Answers the following calls of a service. With `None`, or without a mock, a call hangs: the reply handler gets
    /// [`Answer::Unknown`] at the timeout, and the call stays open for [`Self::answer`].
    pub fn mock_service(
        &mut self,
        name: &str,
        mock: impl FnMut(&ServiceCall) -> Option<Answer<Value>> + Send + 'static,
    ) -> &mut Self {
        let mut items = self.unit.entities.iter().flat_map(|entity| entity.items);
        assert!(
            items.any(|item| item.kind.name == "service" && item.name == name),
            "the unit declares no service {name}"
        );
        self.requests
            .mocks
            .insert(name.to_owned(), Mutex::new(Box::new(mock)));
        self
    }

    /// The calls of services that have no final answer yet, oldest first.
    #[must_use]
    pub fn open_calls(&self) -> Vec<ServiceCall> {
        let calls = self
            .requests
            .open
            .values()
            .filter_map(|open| match &open.receiver {
                Receiver::Service(call) => Some(call.clone()),
                Receiver::Entity(_) => None,
            });
        calls.collect()
    }

    /// Answers an open call, before or after its timeout.
    pub fn answer(&mut self, call: &ServiceCall, answer: Answer<Value>) {
        self.queue_answer(call.id, &answer);
        self.settle();
    }

    pub(super) fn open_request(&mut self, mut open: OpenRequest) {
        self.requests.last_id += 1;
        let id = self.requests.last_id;
        let answer = match &mut open.receiver {
            Receiver::Entity(task) => {
                task.request = Some(id);
                open.reply.sender = Some(task.entity.clone());
                self.messages.push_back(task.clone());
                None
            }
            Receiver::Service(call) => {
                call.id = id;
                let mock = self.requests.mocks.get_mut(&call.name);
                mock.and_then(|mock| mock.get_mut().unwrap_or_else(PoisonError::into_inner)(call))
            }
        };
        self.requests.deadlines.insert((open.deadline, id));
        self.requests.open.insert(id, open);
        if let Some(answer) = answer {
            self.queue_answer(id, &answer);
        }
    }

    pub(super) fn run_request(&mut self, id: u64, task: &Task) {
        if self.requests.open[&id].deadline <= self.now {
            return self.queue_answer(
                id,
                &Answer::NotDone("the request arrived after its timeout".into()),
            );
        }
        match self.transact(|grid| grid.run(task, true)) {
            Ok(output) => self.queue_reply(id, &format!(r#"{{"ok":{output}}}"#), true),
            Err(error) => self.queue_answer(id, &Answer::Rejected(error)),
        }
    }

    pub(super) fn time_out_requests(&mut self) {
        while let Some(&(at, id)) = self.requests.deadlines.first()
            && at <= self.now
        {
            self.queue_answer(
                id,
                &Answer::Unknown("no answer came before the timeout".into()),
            );
        }
    }

    fn queue_answer(&mut self, id: u64, answer: &Answer<Value>) {
        if let Answer::Ok(output) = answer {
            or_fail(check_json(
                "a service's answer",
                &encode(output),
                VALUE_BYTES_MAX,
            ));
        }
        self.queue_reply(
            id,
            &json!(answer).to_string(),
            !matches!(answer, Answer::Unknown(_)),
        );
    }

    fn queue_reply(&mut self, id: u64, answer: &str, is_final: bool) {
        let open = self
            .requests
            .open
            .get(&id)
            .expect("this call already has its final answer");
        let late = !self.requests.deadlines.remove(&(open.deadline, id));
        assert!(is_final || !late, "a call is answered as unknown only once");
        let input = format!(
            r#"{{"context":{},"answer":{answer},"late":{late}}}"#,
            open.reply.input
        );
        self.messages.push_back(Task {
            input,
            ..open.reply.clone()
        });
        if is_final {
            self.requests.open.remove(&id);
        }
    }
}
