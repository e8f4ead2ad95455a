//! The harness's implementation of the host functions, for one call. Where the grid would fail the call, it panics.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Bound;
use std::time::Duration;

use serde_json::{Value, json};

use super::Emitted;
use super::indexes::{narrow, page};
use super::requests::{OpenRequest, Receiver, ServiceCall};
use super::store::{Store, split, text};
use crate::context::from_stored;
use crate::declare::{EntityType, Item, Unit};
use crate::error::Error;
use crate::host::{Host, Limit, Outgoing};
use crate::limits::{
    CALL_EVENTS_MAX, CALL_MEMBERS_MAX, CALL_SENDS_MAX, ID_BYTES_MAX, JSON_DEPTH_MAX, KEY_BYTES_MAX,
    PAYLOAD_BYTES_MAX, TASK_BYTES_MAX, TIMEOUT_MS_MAX, VALUE_BYTES_MAX,
};
use crate::types::Time;

#[derive(Default)]
pub(super) struct Outputs {
    pub(super) events: Vec<Emitted>,
    pub(super) webhooks: Vec<Emitted>,
    pub(super) logs: Vec<String>,
    pub(super) messages: Vec<Task>,
    pub(super) requests: Vec<OpenRequest>,
    pub(super) reply: Option<String>,
    /// From the host. It overrides the result of the handler.
    pub(super) rejection: Option<Error>,
}

/// A handler's kind, name and input, and its entity as `type/id`.
#[derive(Clone)]
pub(super) struct Task {
    pub(super) entity: String,
    pub(super) kind: &'static str,
    pub(super) name: String,
    pub(super) input: String,
    pub(super) sender: Option<String>,
    /// The ID of the request that this task answers.
    pub(super) request: Option<u64>,
}

impl Task {
    pub(super) fn new(entity: &str, kind: &'static str, name: &str, input: &str) -> Self {
        Self {
            entity: entity.to_owned(),
            kind,
            name: name.to_owned(),
            input: input.to_owned(),
            sender: None,
            request: None,
        }
    }
}

pub(super) struct Call<'a> {
    pub(super) unit: &'static Unit,
    pub(super) store: RefCell<&'a mut Store>,
    pub(super) task: &'a Task,
    /// As `type/id`.
    pub(super) selected: RefCell<String>,
    pub(super) members: RefCell<BTreeSet<String>>,
    pub(super) sees_rows: bool,
    pub(super) now: Time,
    pub(super) caller: Option<String>,
    pub(super) claims: Option<&'a [u8]>,
    pub(super) roles: &'a [&'static str],
    pub(super) seed: Cell<u64>,
    pub(super) outputs: RefCell<Outputs>,
}

impl EntityType {
    pub(super) fn declared(&self, kind: &str, name: &str) -> &'static Item {
        let found = self
            .items
            .iter()
            .find(|item| item.kind.name == kind && item.name == name);
        found.unwrap_or_else(|| panic!("the entity type {} declares no {kind} {name}", self.name))
    }
}

pub(super) fn parse(json: &str) -> Value {
    from_stored("", "", json.as_bytes())
}

fn is_storable(value: &Value, levels: usize) -> bool {
    match value {
        Value::String(text) => !text.contains('\0'),
        Value::Array(items) => levels > 0 && items.iter().all(|item| is_storable(item, levels - 1)),
        Value::Object(fields) => {
            levels > 0
                && fields
                    .iter()
                    .all(|(name, field)| !name.contains('\0') && is_storable(field, levels - 1))
        }
        _ => true,
    }
}

pub(super) fn check_json<'a>(
    label: &str,
    json: &'a [u8],
    bytes_max: usize,
) -> Result<&'a str, String> {
    if json.len() > bytes_max {
        return Err(format!(
            "{label} has {} bytes, and the limit is {bytes_max}",
            json.len()
        ));
    }
    match serde_json::from_slice(json).is_ok_and(|value| is_storable(&value, JSON_DEPTH_MAX)) {
        true => Ok(text(json)),
        false => Err(format!(
            "{label} has a NUL character or more than {JSON_DEPTH_MAX} levels"
        )),
    }
}

pub(super) fn check_id(id: &str) -> Result<(), String> {
    match id.len() > ID_BYTES_MAX || id.contains(char::is_control) || matches!(id, "" | "." | "..")
    {
        true => Err(format!(
            "an entity's ID has 1 to {ID_BYTES_MAX} bytes and no control characters, and is not `.` or `..`"
        )),
        false => Ok(()),
    }
}

pub(super) fn or_fail<T>(result: Result<T, String>) -> T {
    result.unwrap_or_else(|reason| panic!("{reason}"))
}

fn address(entity_type: &str, id: &str) -> String {
    or_fail(check_id(id));
    format!("{entity_type}/{id}")
}

fn check_key(key: &str) {
    assert!(
        key.len() <= KEY_BYTES_MAX && !key.contains(char::is_control),
        "a key has at most {KEY_BYTES_MAX} bytes and no control characters"
    );
}

fn push<T>(list: &mut Vec<T>, item: T, count_max: usize, label: &str) {
    assert!(
        list.len() < count_max,
        "one call may produce at most {count_max} {label}"
    );
    list.push(item);
}

fn batch<'a>(rows: impl Iterator<Item = (&'a str, &'a String)>, next: Option<&str>) -> Vec<u8> {
    let rows: Vec<_> = rows
        .map(|(key, json)| format!("[{},{json}]", json!(key)))
        .collect();
    format!("[[{}],{}]", rows.join(","), json!(next)).into()
}

impl Call<'_> {
    fn entity(&self) -> String {
        self.selected.borrow().clone()
    }

    fn entity_type(&self) -> &'static EntityType {
        let found = self
            .unit
            .entities
            .iter()
            .find(|known| known.name == split(&self.entity()).0);
        found.expect("only declared types are selected")
    }

    /// The selected entity, if the handler may use this collection.
    fn owner(&self, collection: &str) -> String {
        assert!(
            self.sees_rows || collection.is_empty(),
            "this migration sees only the state: convert rows with a `row_migration`"
        );
        self.entity()
    }

    fn check_no_migration(&self, kind: &str) {
        assert!(
            self.task.kind != "migration",
            "a migration cannot use a {kind}"
        );
    }

    fn check_declared(&self, kind: &str, name: &str) {
        self.check_no_migration(kind);
        self.entity_type().declared(kind, name);
    }

    fn emitted(&self, kind: &str, name: &str, data: &[u8]) -> Emitted {
        self.check_declared(kind, name);
        let data = parse(or_fail(check_json(
            &format!("the {kind} {name}"),
            data,
            PAYLOAD_BYTES_MAX,
        )));
        Emitted {
            entity: self.entity(),
            name: name.to_owned(),
            data,
        }
    }

    fn task_for(&self, to: &str, kind: &'static str, name: &str, input: &[u8]) -> Task {
        self.check_no_migration(kind);
        let input = or_fail(check_json(
            &format!("the {kind} {name}"),
            input,
            TASK_BYTES_MAX,
        ));
        Task {
            sender: Some(self.entity()),
            ..Task::new(to, kind, name, input)
        }
    }

    fn write_timer(&self, name: &str, key: &str, timer: Option<(Option<Time>, String)>) {
        self.check_declared("timer", name);
        check_key(key);
        self.store
            .borrow_mut()
            .set_timer(&self.entity(), (name.to_owned(), key.to_owned()), timer);
    }

    fn open(&self, receiver: Receiver, request: &Outgoing<'_>) {
        self.check_declared("reply", request.reply);
        assert!(
            (1..=TIMEOUT_MS_MAX).contains(&request.timeout_ms),
            "a request's timeout is 1 to {TIMEOUT_MS_MAX} ms"
        );
        let note = or_fail(check_json(
            "a request's note",
            request.context,
            TASK_BYTES_MAX,
        ));
        let open = OpenRequest {
            receiver,
            reply: Task::new(&self.entity(), "reply", request.reply, note),
            deadline: self.now + Duration::from_millis(request.timeout_ms),
        };
        push(
            &mut self.outputs.borrow_mut().requests,
            open,
            CALL_SENDS_MAX,
            "requests",
        );
    }
}

impl Host for Call<'_> {
    fn input(&self) -> Vec<u8> {
        self.task.input.clone().into()
    }

    fn entity_id(&self) -> String {
        split(&self.entity()).1.to_owned()
    }

    fn caller(&self) -> Option<String> {
        self.caller.clone()
    }

    fn claims(&self) -> Vec<u8> {
        self.claims.unwrap_or(b"{}").to_vec()
    }

    fn remove_subscriber(&self, user: &str) {
        self.check_no_migration("removal of a subscriber");
        let event = Emitted {
            entity: self.entity(),
            name: "grid.subscriber_removed".to_owned(),
            data: json!({"user": user}),
        };
        let mut outputs = self.outputs.borrow_mut();
        push(&mut outputs.events, event, CALL_EVENTS_MAX, "events");
    }

    fn has_role(&self, role: &str) -> bool {
        self.roles.contains(&role)
    }

    fn sender(&self) -> Option<String> {
        self.task.sender.clone()
    }

    fn now(&self) -> Time {
        self.now
    }

    fn random(&self) -> [u8; 32] {
        self.seed.update(|seed| seed + 1);
        std::array::from_fn(|index| {
            let mut hasher = DefaultHasher::new();
            (self.seed.get(), index).hash(&mut hasher);
            hasher.finish().to_le_bytes()[0]
        })
    }

    fn get(&self, collection: &str, key: &str) -> Option<Vec<u8>> {
        let store = self.store.borrow();
        Some(
            store
                .rows(&self.owner(collection), collection)
                .get(key.as_bytes())?
                .clone()
                .into(),
        )
    }

    fn put(&self, collection: &str, key: &str, value: &[u8]) {
        check_key(&format!("{collection}/{key}"));
        let json = or_fail(check_json("a stored value", value, VALUE_BYTES_MAX));
        let problem =
            self.store
                .borrow_mut()
                .write(&self.owner(collection), collection, key, Some(json));
        // A migration may write the rows of another version.
        if let Some(problem) = problem
            && self.task.kind != "migration"
        {
            panic!("{problem}");
        }
    }

    fn delete(&self, collection: &str, key: &str) {
        self.store
            .borrow_mut()
            .write(&self.owner(collection), collection, key, None);
    }

    fn count(&self, collection: &str) -> u64 {
        self.store
            .borrow()
            .rows(&self.owner(collection), collection)
            .len() as u64
    }

    fn scan(
        &self,
        collection: &str,
        lower: Bound<&str>,
        upper: Bound<&str>,
        reverse: bool,
        limit: Limit,
    ) -> Vec<u8> {
        let store = self.store.borrow();
        let range = or_fail(narrow(Vec::new(), 0, [lower, upper], |key| Ok(key.into())));
        let found = or_fail(page(
            store.rows(&self.owner(collection), collection),
            range,
            None,
            reverse,
            limit.rows as usize,
        ));
        let last = found.next.and(found.entries.last());
        batch(
            found.entries.iter().map(|(key, json)| (text(key), *json)),
            last.map(|(key, _)| text(key)),
        )
    }

    fn scan_index(
        &self,
        name: &str,
        equal: &[u8],
        lower: Bound<&[u8]>,
        upper: Bound<&[u8]>,
        after: Option<&str>,
        reverse: bool,
        limit: Limit,
    ) -> Vec<u8> {
        self.check_declared("index", name);
        let (store, entity) = (self.store.borrow(), self.entity());
        let index = store.index(split(&entity).0, name).expect("declared");
        let range = index.range(text(equal), "", lower.map(text), upper.map(text));
        let entries = store.entries(&entity, name);
        let found = match range
            .and_then(|range| page(entries, range, after, reverse, limit.rows as usize))
        {
            Ok(found) => found,
            Err(reason) => {
                self.outputs.borrow_mut().rejection = Some(Error::bad_request(reason));
                return batch(std::iter::empty(), None);
            }
        };
        let rows = store.rows(&entity, index.item.collection.unwrap_or(""));
        batch(
            found
                .entries
                .iter()
                .map(|(_, key)| (key.as_str(), &rows[key.as_bytes()])),
            found.next.as_deref(),
        )
    }

    fn select(&self, entity: &str, id: &str) {
        self.check_no_migration("group");
        let own = self.entity_type();
        assert!(
            own.is_grouped,
            "declare the entity type {} `as grouped`",
            own.name
        );
        self.selected.replace(address(entity, id));
        let mut members = self.members.borrow_mut();
        members.extend([self.task.entity.clone(), self.entity()]);
        assert!(
            members.len() <= CALL_MEMBERS_MAX,
            "one call may use at most {CALL_MEMBERS_MAX} members of its group"
        );
    }

    fn delete_entity(&self) {
        self.store.borrow_mut().delete(&self.entity());
    }

    fn emit(&self, name: &str, data: &[u8]) {
        let event = self.emitted("event", name, data);
        push(
            &mut self.outputs.borrow_mut().events,
            event,
            CALL_EVENTS_MAX,
            "events",
        );
    }

    fn set_timer(&self, name: &str, key: &str, at: Time, input: &[u8]) {
        let input = or_fail(check_json("a timer's input", input, TASK_BYTES_MAX));
        self.write_timer(name, key, Some((Some(at), input.to_owned())));
    }

    fn cancel_timer(&self, name: &str, key: &str) {
        self.write_timer(name, key, None);
    }

    fn send(&self, entity: &str, id: &str, name: &str, input: &[u8]) {
        let task = self.task_for(&address(entity, id), "message", name, input);
        push(
            &mut self.outputs.borrow_mut().messages,
            task,
            CALL_SENDS_MAX,
            "messages",
        );
    }

    fn request(&self, entity: &str, id: &str, request: &Outgoing<'_>) {
        let task = self.task_for(&address(entity, id), "request", request.name, request.input);
        self.open(Receiver::Entity(task), request);
    }

    fn call_service(&self, method: &str, path: &str, request: &Outgoing<'_>) {
        let Emitted { entity, name, data } = self.emitted("service", request.name, request.input);
        let call = ServiceCall {
            id: 0,
            entity,
            name,
            method: method.to_owned(),
            path: path.to_owned(),
            input: data,
        };
        self.open(Receiver::Service(call), request);
    }

    fn webhook(&self, name: &str, data: &[u8]) {
        let webhook = self.emitted("webhook", name, data);
        push(
            &mut self.outputs.borrow_mut().webhooks,
            webhook,
            CALL_SENDS_MAX,
            "webhooks",
        );
    }

    fn log(&self, text: &str) {
        self.outputs.borrow_mut().logs.push(text.to_owned());
    }

    fn reply(&self, output: &[u8]) {
        let output = or_fail(check_json("the output", output, VALUE_BYTES_MAX));
        self.outputs.borrow_mut().reply = Some(output.to_owned());
    }
}
