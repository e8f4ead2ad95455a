//! The operator of a deployed unit, who deploys it, upgrades it and rolls it back, and the parts that units' workloads share.

use std::sync::Arc;

use app_rules::auctions::auction::Actor;
use app_rules::domains::{self, Done};
use app_rules::units::{self, Action, Address, Call, ChangeRequest, Description, Outcome, Role};
use app_rules::{Command, Named, Reply, UserId};
use grid_core::SlotLayout;
use serde_json::Value;
use uuid::Uuid;

use super::shows::{HOST, domain_command};
use crate::history::History;

/// The operator repeats a change that has not begun after this long, in ms.
const REPEAT_AFTER_MS: u64 = 2_000;

/// The callers of a unit.
pub(super) trait Workload {
    /// A call with its routing key, or `None` if the client should use the built-in domains this time.
    fn call(&mut self, user: UserId) -> Option<(Uuid, Command)>;

    /// Updates the caller's knowledge from a reply.
    fn note_reply(&mut self, command: &Command, reply: &Reply);
}

pub(super) struct Operator {
    unit: &'static str,
    layout: SlotLayout,
    home_keys: Vec<Uuid>,
    /// The operator's changes, each with its earliest time in ms. The index is the epoch that the change follows.
    changes: [(u64, Action); 3],
    /// The epoch that the last requested change follows, and the time of the request.
    requested: Option<(u64, u64)>,
}

pub(super) fn deploy(module: &[u8]) -> Action {
    let (mut release, _) = units::module::prepare(module).expect("the stored module is valid");
    for item in release
        .interface
        .entities
        .iter()
        .flat_map(|entity| &entity.items)
    {
        let urls = match item.kind {
            units::Kind::Webhook => &mut release.webhooks,
            units::Kind::Service => &mut release.services,
            _ => continue,
        };
        // The simulated outbox completes its jobs without sending anything.
        urls.insert(item.name.clone(), "https://receiver.invalid/".to_owned());
    }
    Action::Deploy(Arc::new(release))
}

pub(super) fn call(user: UserId, to: &Address, name: &str, input: &Value) -> (Uuid, Command) {
    let role = if user == HOST {
        Role::Manager
    } else {
        Role::User
    };
    let call = units::Command::Call(Call {
        to: to.clone(),
        name: name.to_owned(),
        input: input.to_string(),
        caller: Some(user.0),
        roles: [Role::Anyone, role].into_iter().collect(),
        own_roles: Vec::new(),
        claims: String::new(),
        is_service: false,
    });
    (to.key, domain_command(Actor::new(user, false), call.into()))
}

/// The call and its outcome, if the command is a call to a unit.
pub(crate) fn as_call<'a>(
    command: &'a Command,
    reply: &'a Reply,
) -> Option<(&'a Call, &'a Outcome)> {
    let (Command::Domain(Named(issued)), Reply::Domain(Named(Ok(Done::Units(reply))))) =
        (command, reply)
    else {
        return None;
    };
    match (&issued.command, reply) {
        (domains::Command::Units(units::Command::Call(call)), units::Reply::Called(called)) => {
            Some((call, &called.outcome))
        }
        _ => None,
    }
}

impl Operator {
    pub(super) fn new(unit: &'static str, layout: SlotLayout, changes: [(u64, Action); 3]) -> Self {
        Self {
            unit,
            layout,
            home_keys: units::home_keys(layout),
            changes,
            requested: None,
        }
    }

    fn describe(&self, history: &History) -> Option<Box<Description>> {
        let home = self.home_keys[0];
        let coordinator = history.get(self.layout.partition_of(home))?;
        let unit = self.unit.to_owned();
        match coordinator.query_units(&units::Query::Describe { home, unit }) {
            units::Answer::Describe(description) => description,
            _ => None,
        }
    }

    /// The operator's next change with its routing key, if one is due. The epoch check rejects a duplicate.
    pub(super) fn change(&mut self, history: &History, now_ms: u64) -> Option<(Uuid, Command)> {
        let epoch = match self.describe(history) {
            Some(description) if description.pending.is_some() => return None,
            description => description.map_or(0, |description| description.epoch),
        };
        let (due_ms, action) = self.changes.get(epoch as usize)?;
        let is_recent = |(after, at_ms)| after == epoch && now_ms < at_ms + REPEAT_AFTER_MS;
        if now_ms < *due_ms || self.requested.is_some_and(is_recent) {
            return None;
        }
        self.requested = Some((epoch, now_ms));
        let change = units::Command::Change(Box::new(ChangeRequest {
            unit: self.unit.to_owned(),
            home_keys: self.home_keys.clone(),
            expected_epoch: epoch,
            action: action.clone(),
            by: HOST.0,
        }));
        Some((
            change.key(),
            domain_command(Actor::new(HOST, true), change.into()),
        ))
    }

    /// Describes unfinished work. At the end of a run all changes are complete, and no background work is left.
    pub(super) fn unsettled(&self, history: &History) -> Option<String> {
        let Some(description) = self.describe(history) else {
            return Some("the unit is not deployed".to_owned());
        };
        let (done, pending) = (description.history.len(), description.pending);
        if done < self.changes.len() {
            return Some(format!(
                "{done} changes of the unit are complete; pending: {pending:?}"
            ));
        }
        history.logs().find_map(|(partition, log)| {
            let mut statuses = log.unit_statuses().into_iter();
            let busy = statuses.find(|unit| {
                unit.timers + unit.messages + unit.unmigrated + unit.webhooks > 0
                    || unit.unmigrated_rows + unit.deleting + unit.requests > 0
                    || unit.version != Some(1)
            })?;
            Some(format!("partition {partition} has {busy:?}"))
        })
    }
}
