//! Three partitions with a relay and a clock that the test controls. Each partition has a second replica, its twin, which
//! `Grid::check` restores from a snapshot, and which must produce the same results ever after.
//! The pump's tests include this file, and know the crate by another path, so the parent module imports it as `units`.

use std::collections::VecDeque;
use std::sync::Arc;

use super::units::requests::ServiceRequest;
use super::units::{
    Action, Address, Answer, Call, Called, Cause, Change, ChangeRequest, Command, Description,
    Entry, FailedTask, Find, Found, Kind, LogLine, Notice, Outcome, Program, Query, Reply, Role,
    Roles, Row, TaskId, UnitStatus, Units, View, Webhook, WebhookResult, home_keys, module,
};
use grid_core::{SlotLayout, Timestamp};
use serde_json::Value;
use uuid::Uuid;

pub(crate) const USER: Uuid = Uuid::from_u128(7);

#[derive(Clone, Debug, Default, PartialEq)]
struct FakeEntry {
    has_fault_isolation: bool,
    has_large_units: bool,
    is_memory_full: bool,
    now: Timestamp,
    random_counter: u128,
    changes: Vec<Change>,
    sent: Vec<(Uuid, Uuid, Notice)>,
    webhooks: Vec<Webhook>,
    service_requests: Vec<ServiceRequest>,
}

impl Entry for FakeEntry {
    fn now(&self) -> Timestamp {
        self.now
    }

    fn has_fault_isolation(&self) -> bool {
        self.has_fault_isolation
    }

    fn has_unit_changes(&self) -> bool {
        self.has_large_units
    }

    fn has_leases(&self) -> bool {
        self.has_large_units
    }

    fn has_queues(&self) -> bool {
        self.has_large_units
    }

    fn has_large_units(&self) -> bool {
        self.has_large_units
    }

    fn is_memory_full(&self) -> bool {
        self.is_memory_full
    }

    fn next_random(&mut self) -> u128 {
        self.random_counter += 1;
        self.random_counter
    }

    fn spend(&mut self, _: u64) {}

    fn emit(&mut self, change: Change) {
        self.changes.push(change);
    }

    fn may_send(&self) -> bool {
        true
    }

    fn send(&mut self, from: Uuid, to: Uuid, notice: Notice) {
        self.sent.push((from, to, notice));
    }

    fn may_enqueue(&self) -> bool {
        true
    }

    fn enqueue(&mut self, webhook: Webhook) {
        self.webhooks.push(webhook);
    }

    fn call_service(&mut self, request: ServiceRequest) {
        self.service_requests.push(request);
    }

    fn warm_up(&mut self, _: Arc<Program>) {}
}

pub(crate) struct Grid {
    layout: SlotLayout,
    home_keys: Vec<Uuid>,
    partitions: Vec<[Units; 2]>,
    relay: VecDeque<(Uuid, Uuid, Notice)>,
    random_counter: u128,
    /// The grouped types, as `unit/type/`.
    grouped: Vec<String>,
    /// A partition that gets no messages.
    pub(crate) cut_off: Option<usize>,
    pub(crate) has_fault_isolation: bool,
    /// Takes effect only with `has_fault_isolation`, which is the lower feature level.
    pub(crate) has_large_units: bool,
    pub(crate) is_memory_full: bool,
    pub(crate) now: Timestamp,
    pub(crate) roles: Roles,
    pub(crate) changes: Vec<Change>,
    pub(crate) webhooks: Vec<Webhook>,
    pub(crate) service_requests: Vec<ServiceRequest>,
    /// The most change events of one step.
    pub(crate) step_changes_max: usize,
}

pub(crate) fn encoded(view: &View) -> Vec<Vec<u8>> {
    let encode = |slot| {
        let mut bytes = Vec::new();
        view.encode_slot(slot, &mut bytes).unwrap();
        bytes
    };
    view.slots().into_iter().map(encode).collect()
}

pub(crate) fn release(file: &[u8]) -> Action {
    let (mut release, _) = module::prepare(file).unwrap();
    release.webhooks = ["full", "other"]
        .map(|name| (name.to_owned(), "https://example.com/".to_owned()))
        .into();
    let items = release
        .interface
        .entities
        .iter()
        .flat_map(|entity| &entity.items);
    release.services = items
        .filter(|item| item.kind == Kind::Service)
        .map(|item| (item.name.clone(), "https://example.com/".to_owned()))
        .collect();
    Action::Deploy(Arc::new(release))
}

pub(crate) trait Expect {
    fn done(self) -> Value;
    fn failed(self, cause: Cause) -> String;
}

impl Expect for Called {
    #[track_caller]
    fn done(self) -> Value {
        match self.outcome {
            Outcome::Done(output) => serde_json::from_str(output.as_str()).unwrap(),
            other => panic!("{other:?}"),
        }
    }

    #[track_caller]
    fn failed(self, cause: Cause) -> String {
        match self.outcome {
            Outcome::Failed(failure) if failure.cause == cause => failure.message,
            other => panic!("expected {cause:?}: {other:?}"),
        }
    }
}

impl Grid {
    pub(crate) fn new() -> Self {
        let layout = SlotLayout::new(3).unwrap();
        Self {
            layout,
            home_keys: home_keys(layout),
            partitions: layout.iter().map(|_| Default::default()).collect(),
            relay: VecDeque::new(),
            random_counter: 0,
            cut_off: None,
            has_fault_isolation: true,
            has_large_units: true,
            grouped: Vec::new(),
            is_memory_full: false,
            now: Timestamp::from_millis(1_000_000),
            roles: Role::ALL.into_iter().collect(),
            changes: Vec::new(),
            webhooks: Vec::new(),
            service_requests: Vec::new(),
            step_changes_max: 0,
        }
    }

    pub(crate) fn with(file: &[u8]) -> Self {
        let mut grid = Self::new();
        grid.deploy(file);
        grid
    }

    fn partition_of(&self, key: Uuid) -> usize {
        self.layout.partition_of(key).0 as usize
    }

    /// The address as a gateway forms it.
    pub(crate) fn address(&self, entity: &str) -> Address {
        let address = Address::parse(entity).unwrap();
        match self.grouped.iter().any(|prefix| entity.starts_with(prefix)) {
            true => address.into_grouped(),
            false => address,
        }
    }

    /// The entity `prefix` + a number, in this partition.
    pub(crate) fn entity_in(&self, prefix: &str, partition: usize) -> String {
        let mut names = (0..).map(|number| format!("{prefix}{number}"));
        names
            .find(|name| self.partition_of(self.address(name).key) == partition)
            .unwrap()
    }

    pub(crate) fn apply<T: PartialEq + std::fmt::Debug>(
        &mut self,
        key: Uuid,
        step: impl Fn(&mut Units, &mut dyn Entry) -> T,
    ) -> T {
        let partition = self.partition_of(key);
        let start = FakeEntry {
            has_fault_isolation: self.has_fault_isolation,
            has_large_units: self.has_fault_isolation && self.has_large_units,
            is_memory_full: self.is_memory_full,
            now: self.now,
            random_counter: self.random_counter,
            ..FakeEntry::default()
        };
        let [(result, outputs, due), twin] = self.partitions[partition].each_mut().map(|units| {
            let mut outputs = start.clone();
            (step(units, &mut outputs), outputs, units.next_deadline())
        });
        assert_eq!((&result, &outputs, due), (&twin.0, &twin.1, twin.2));
        self.random_counter = outputs.random_counter;
        self.step_changes_max = self.step_changes_max.max(outputs.changes.len());
        self.service_requests.extend(outputs.service_requests);
        self.changes.extend(outputs.changes);
        self.relay.extend(outputs.sent);
        self.webhooks.extend(outputs.webhooks);
        result
    }

    /// Checks the invariants, compares the twins' snapshots, and restores each twin from its snapshot.
    pub(crate) fn check(&mut self) {
        for [units, twin] in &mut self.partitions {
            units.check_invariants().unwrap();
            let snapshot = encoded(&units.view());
            assert!(snapshot == encoded(&twin.view()));
            *twin = Units::default();
            for slot in snapshot.iter().rev() {
                assert!(twin.restore_slot(slot).unwrap().is_empty());
            }
            twin.check_invariants().unwrap();
            assert_eq!(twin.next_deadline(), units.next_deadline());
        }
    }

    /// Delivers one message. Returns false if none can be delivered.
    pub(crate) fn deliver_one(&mut self) -> bool {
        let mut waiting = self.relay.iter();
        let next = waiting.position(|(_, to, _)| Some(self.partition_of(*to)) != self.cut_off);
        let Some((from, to, notice)) = next.and_then(|at| self.relay.remove(at)) else {
            return false;
        };
        self.apply(to, |units, entry| {
            units.deliver(entry, (from, to), notice.clone())
        });
        true
    }

    pub(crate) fn lose_messages(&mut self) {
        self.relay.clear();
    }

    /// Delivers messages and fires deadlines for this long.
    pub(crate) fn run_for(&mut self, ms: u64) {
        let end = self.now + ms;
        while self.step_until(end) {}
        self.now = end;
    }

    /// Runs the earliest background step. Returns false if there is none until `end`.
    pub(crate) fn step_until(&mut self, end: Timestamp) -> bool {
        while self.deliver_one() {}
        let deadlines = self.partitions.iter().zip(&self.home_keys);
        let next = deadlines
            .filter_map(|([units, _], home)| Some((units.next_deadline()?, *home)))
            .min();
        let Some((at, home)) = next.filter(|(at, _)| *at <= end) else {
            return false;
        };
        self.now = self.now.max(at);
        self.apply(home, |units, entry| units.fire_next(entry));
        true
    }

    pub(crate) fn begin(&mut self, unit: &str, action: Action) -> Result<(), String> {
        let expected_epoch = self
            .describe(unit)
            .map_or(0, |description| description.epoch);
        self.begin_at(unit, expected_epoch, action)
    }

    pub(crate) fn begin_at(
        &mut self,
        unit: &str,
        expected_epoch: u64,
        action: Action,
    ) -> Result<(), String> {
        if let Action::Deploy(release) = &action {
            let grouped = release
                .interface
                .entities
                .iter()
                .filter(|entity| entity.grouped);
            self.grouped
                .extend(grouped.map(|entity| format!("{unit}/{}/", entity.name)));
        }
        let (unit, home_keys) = (unit.to_owned(), self.home_keys.clone());
        match self.send(&Command::Change(Box::new(ChangeRequest {
            unit,
            home_keys,
            expected_epoch,
            action,
            by: USER,
        }))) {
            Reply::Refused(reason) => Err(reason),
            _ => Ok(()),
        }
    }

    /// Completes a change, without running the sweep that follows it.
    pub(crate) fn change(&mut self, unit: &str, action: Action) -> Result<(), String> {
        self.begin(unit, action)?;
        while self.deliver_one() {}
        self.check();
        Ok(())
    }

    pub(crate) fn deploy(&mut self, file: &[u8]) {
        let action = release(file);
        let Action::Deploy(deployed) = action.clone() else {
            unreachable!()
        };
        self.change(&deployed.interface.name, action).unwrap();
    }

    pub(crate) fn send(&mut self, command: &Command) -> Reply {
        self.apply(command.key(), |units, entry| {
            units.apply(entry, command.clone())
        })
    }

    pub(crate) fn call(&self, entity: &str, name: &str, input: &Value) -> Call {
        Call {
            to: self.address(entity),
            name: name.to_owned(),
            input: input.to_string(),
            caller: Some(USER),
            roles: self.roles,
            own_roles: Vec::new(),
            claims: String::new(),
            is_service: false,
        }
    }

    #[expect(clippy::needless_pass_by_value, reason = "for `json!`")]
    pub(crate) fn command(&mut self, entity: &str, name: &str, input: Value) -> Called {
        match self.send(&Command::Call(self.call(entity, name, &input))) {
            Reply::Called(called) => called,
            other => panic!("{other:?}"),
        }
    }

    /// Retries the unit's failed tasks, and repeats the current step of an unfinished deployment.
    pub(crate) fn retry_failed(&mut self, unit: &str) {
        self.resolve_failed(unit, false);
    }

    pub(crate) fn discard_failed(&mut self, unit: &str) {
        self.resolve_failed(unit, true);
    }

    fn resolve_failed(&mut self, unit: &str, discard: bool) {
        for home in self.home_keys.clone() {
            self.send(&Command::Failed {
                home,
                unit: unit.to_owned(),
                discard,
            });
        }
    }

    pub(crate) fn finish_webhooks(&mut self, error: Option<&str>) {
        for sent in std::mem::take(&mut self.webhooks) {
            self.apply(sent.from.key, |units, entry| {
                units.finish_webhook(
                    entry,
                    &sent,
                    error.map_or(WebhookResult::Delivered, WebhookResult::Failed),
                )
            });
        }
    }

    pub(crate) fn views(&self) -> Vec<View> {
        self.partitions
            .iter()
            .map(|[units, _]| units.view())
            .collect()
    }

    /// The records that the database must have.
    pub(crate) fn records(&self) -> Vec<Row> {
        let mut records = Vec::new();
        for [_, twin] in &self.partitions {
            for slot in twin.view().slots() {
                records.extend(twin.rows(slot).map(|row| row()));
            }
        }
        records
    }

    /// One page over all partitions. The twins must agree.
    pub(crate) fn find(&self, find: &Find) -> Result<Found, Outcome> {
        let pages = self
            .partitions
            .iter()
            .zip(&self.home_keys)
            .map(|([units, twin], home)| {
                let query = Query::Find {
                    home: *home,
                    find: Box::new(find.clone()),
                    now: self.now,
                };
                let answer = units.query(&query);
                assert_eq!(answer, twin.query(&query));
                match answer {
                    Answer::Find(page) => page,
                    other => panic!("{other:?}"),
                }
            });
        Ok(Found::merge(
            pages.collect::<Result<Vec<_>, _>>()?,
            &find.range,
        ))
    }

    pub(crate) fn run_query(&self, query: &Query) -> Answer {
        self.partitions[self.partition_of(query.key())][0].query(query)
    }

    #[expect(clippy::needless_pass_by_value, reason = "for `json!`")]
    pub(crate) fn query(&self, entity: &str, name: &str, input: Value) -> Called {
        match self.run_query(&Query::Call {
            call: self.call(entity, name, &input),
            kind: Kind::Query,
            now: self.now,
        }) {
            Answer::Call(called) => called,
            other => panic!("{other:?}"),
        }
    }

    pub(crate) fn describe(&self, unit: &str) -> Option<Description> {
        match self.run_query(&Query::Describe {
            home: self.home_keys[0],
            unit: unit.to_owned(),
        }) {
            Answer::Describe(found) => found.map(|found| *found),
            other => panic!("{other:?}"),
        }
    }

    /// Summed over all units and partitions.
    pub(crate) fn status(&self) -> UnitStatus {
        let mut total = UnitStatus::default();
        for home in &self.home_keys {
            let Answer::Status(all) = self.run_query(&Query::Status { home: *home }) else {
                unreachable!()
            };
            all.iter().for_each(|one| total.add(one));
        }
        total
    }

    /// The first page of each partition, as the restored twins list it.
    pub(crate) fn failed(&self, unit: &str) -> Vec<FailedTask> {
        let query = Query::Failed {
            home: Uuid::nil(),
            unit: unit.to_owned(),
            first: (Uuid::nil(), TaskId::Number(0)),
        };
        let pages = self
            .partitions
            .iter()
            .flat_map(|[_, twin]| match twin.query(&query) {
                Answer::Failed(tasks) => tasks,
                other => panic!("{other:?}"),
            });
        pages.collect()
    }

    pub(crate) fn errors(&self, unit: &str) -> Vec<String> {
        let lines = self.home_keys.iter().flat_map(|home| {
            match self.run_query(&Query::Logs {
                home: *home,
                unit: unit.to_owned(),
            }) {
                Answer::Logs(lines) => lines,
                other => panic!("{other:?}"),
            }
        });
        lines
            .filter(|line| line.is_error)
            .map(|line: LogLine| line.text)
            .collect()
    }

    /// A stored value; `Null` if there is none.
    pub(crate) fn stored(&self, entity: &str, key: &str) -> Value {
        let address = self.address(entity);
        let units = &self.partitions[self.partition_of(address.key)][0];
        let mut rows = units
            .rows(grid_core::Slot::of(address.key))
            .map(|row| row());
        let row = rows.find(|row| row.of == address && row.key == key);
        row.map_or(Value::Null, |row| {
            serde_json::from_str(row.value.as_str()).unwrap()
        })
    }
}
