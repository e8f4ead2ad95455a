//! The further workload of some seeds: an operator deploys the parking example, upgrades it and rolls it back, while drivers hold,
//! confirm, transfer and release spaces, or let their holds expire.

use std::collections::BTreeMap;
use std::sync::Arc;

use app_rules::auctions::auction::Actor;
use app_rules::domains::{self, Done};
use app_rules::units::{
    self, Action, Address, Call, ChangeRequest, Description, Outcome, Release, Role,
};
use app_rules::{Command, Named, Reply, UserId};
use grid_core::SlotLayout;
use serde_json::{Value, json};
use test_support::modules::{PARKING_1, PARKING_2};
use uuid::Uuid;

use super::shows::{HOST, domain_command};
use crate::history::History;
use crate::plan::Plan;
use crate::random::Random;

const UNIT: &str = "parking";
const GARAGES: u32 = 3;
/// Few enough for garages to fill up and to reject transfers.
const SPACES: u32 = 5;
/// The time that a driver has to confirm a hold.
pub(crate) const HOLD_SECONDS: u64 = 1;
/// This share of the clients' requests goes to the unit.
const SHARE_PERCENT: u64 = 30;
/// The operator repeats a change that has not begun after this long, in ms.
const REPEAT_AFTER_MS: u64 = 2_000;
/// Enough for a reservation to return to a garage before the decision on its departure has arrived there.
const TRANSFERS_MAX: u32 = 4;

/// A reservation as its driver knows it.
struct Reservation {
    id: String,
    /// The garages that may have it. The driver does not watch for the result of a transfer.
    garages: Vec<Address>,
    is_confirmed: bool,
    transfers: u32,
}

pub(super) struct Parking {
    random: Random,
    layout: SlotLayout,
    homes: Vec<Uuid>,
    /// The operator's changes, each with its earliest time in ms. The index is the epoch that the change follows.
    changes: [(u64, Action); 3],
    /// The epoch that the last requested change follows, and the time of the request.
    requested: Option<(u64, u64)>,
    garages: Vec<Address>,
    unopened: Vec<Address>,
    reservations: BTreeMap<Uuid, Vec<Reservation>>,
}

fn deploy(module: &[u8]) -> Action {
    let (release, _) = units::module::prepare(module).expect("the stored module is valid");
    // The simulated outbox completes webhooks without sending them.
    let webhooks = [("full".to_owned(), "https://receiver.invalid/".to_owned())].into();
    Action::Deploy(Arc::new(Release {
        webhooks,
        ..release
    }))
}

/// Garages in all partitions in turn.
fn garages(layout: SlotLayout) -> Vec<Address> {
    let mut all = (0_u64..).filter_map(|n| Address::new(UNIT, "garage", &format!("g{n}")).ok());
    let partitions = (0..GARAGES).map(|number| number % layout.partitions());
    partitions
        .filter_map(|partition| all.find(|garage| layout.partition_of(garage.key).0 == partition))
        .collect()
}

fn call(user: UserId, to: &Address, name: &str, input: &Value) -> (Uuid, Command) {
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

/// The `reservation_id` in a call's input or output.
pub(crate) fn reservation_id(json: &str) -> Option<String> {
    let value: Value = serde_json::from_str(json).ok()?;
    value["reservation_id"].as_str().map(str::to_owned)
}

impl Parking {
    pub(super) fn new(plan: &Plan, layout: SlotLayout) -> Self {
        let mut random = Random::new(plan.seed, 6);
        let mut at_percent = |low, high| plan.safety_ms * random.between(low, high) / 100;
        let changes = [
            (0, deploy(PARKING_1)),
            (at_percent(25, 50), deploy(PARKING_2)),
            (at_percent(55, 85), Action::Rollback),
        ];
        Self {
            random,
            layout,
            homes: units::home_keys(layout),
            changes,
            requested: None,
            garages: garages(layout),
            unopened: garages(layout),
            reservations: BTreeMap::new(),
        }
    }

    fn describe(&self, history: &History) -> Option<Box<Description>> {
        let home = self.homes[0];
        let coordinator = history.get(self.layout.partition_of(home))?;
        let unit = UNIT.to_owned();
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
            unit: UNIT.to_owned(),
            homes: self.homes.clone(),
            expected_epoch: epoch,
            action: action.clone(),
            by: HOST.0,
        }));
        Some((
            change.key(),
            domain_command(Actor::new(HOST, true), change.into()),
        ))
    }

    /// A call with its routing key, or `None` if the client should use the built-in domains this time.
    pub(super) fn call(&mut self, user: UserId) -> Option<(Uuid, Command)> {
        let random = &mut self.random;
        if !random.chance(SHARE_PERCENT) {
            return None;
        }
        if let Some(garage) = random.pick(&self.unopened) {
            let input = json!({"name": garage.id, "spaces": SPACES, "hold_seconds": HOLD_SECONDS});
            return Some(call(HOST, garage, "open", &input));
        }
        let own = self.reservations.entry(user.0).or_default();
        if own.is_empty() || random.chance(15) {
            let garage = random.pick(&self.garages)?;
            return Some(call(user, garage, "hold", &json!({"plate": "B-SG 45"})));
        }
        let index = random.next() as usize % own.len();
        let reservation = &mut own[index];
        let from = random.pick(&reservation.garages)?.clone();
        let mut input = json!({"reservation_id": reservation.id});
        let name = if !reservation.is_confirmed {
            "confirm"
        } else if reservation.transfers < TRANSFERS_MAX && random.chance(75) {
            let others: Vec<_> = self.garages.iter().filter(|to| **to != from).collect();
            let to = *random.pick(&others)?;
            input["to"] = to.id.as_str().into();
            reservation.transfers += 1;
            reservation.garages.push(to.clone());
            "transfer"
        } else {
            "release"
        };
        Some(call(user, &from, name, &input))
    }

    /// Updates the caller's knowledge from a reply.
    pub(super) fn note_reply(&mut self, command: &Command, reply: &Reply) {
        let Some((call, outcome)) = as_call(command, reply) else {
            return;
        };
        let caller = call.caller.unwrap_or_default();
        let own = self.reservations.entry(caller).or_default();
        let id = reservation_id(&call.input);
        let index = own.iter().position(|one| Some(&one.id) == id.as_ref());
        match (call.name.as_str(), outcome, index) {
            ("open", Outcome::Done(_), _) => self.unopened.retain(|garage| *garage != call.to),
            // The other holds are abandoned, and expire.
            ("hold", Outcome::Done(held), _) if self.random.chance(70) => {
                own.extend(reservation_id(held.as_str()).map(|id| Reservation {
                    id,
                    garages: vec![call.to.clone()],
                    is_confirmed: false,
                    transfers: 0,
                }));
            }
            ("confirm", Outcome::Done(_), Some(index)) => own[index].is_confirmed = true,
            ("release", Outcome::Done(_), Some(index)) => drop(own.remove(index)),
            (_, Outcome::Rejected { code, .. }, Some(index)) if code == "not_found" => {
                let garages = &mut own[index].garages;
                if let Some(tried) = garages.iter().position(|garage| *garage == call.to) {
                    garages.remove(tried);
                }
                own.retain(|one| !one.garages.is_empty());
            }
            _ => {}
        }
    }

    /// Describes unfinished work. At the end of a run all changes are complete, and no timer, message or migration is left.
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
                    || unit.version != Some(1)
            })?;
            Some(format!("partition {partition} has {busy:?}"))
        })
    }
}
