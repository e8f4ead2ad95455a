//! The further workload of some seeds: an operator deploys the parking example, upgrades it and rolls it back, while drivers hold,
//! confirm, transfer and release spaces, or let their holds expire.

use std::collections::BTreeMap;

use app_rules::units::{Action, Address, Outcome};
use app_rules::{Command, Reply, UserId};
use grid_core::SlotLayout;
use serde_json::{Value, json};
use test_support::modules::{PARKING_1, PARKING_2};
use uuid::Uuid;

use super::operator::{Operator, Workload, as_call, call, deploy};
use super::shows::HOST;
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
    garages: Vec<Address>,
    unopened: Vec<Address>,
    reservations: BTreeMap<Uuid, Vec<Reservation>>,
}

/// Garages in all partitions in turn.
fn garages(layout: SlotLayout) -> Vec<Address> {
    let mut all = (0_u64..).filter_map(|n| Address::new(UNIT, "garage", &format!("g{n}")).ok());
    let partitions = (0..GARAGES).map(|number| number % layout.partitions());
    partitions
        .filter_map(|partition| all.find(|garage| layout.partition_of(garage.key).0 == partition))
        .collect()
}

/// The `reservation_id` in a call's input or output.
pub(crate) fn reservation_id(json: &str) -> Option<String> {
    let value: Value = serde_json::from_str(json).ok()?;
    value["reservation_id"].as_str().map(str::to_owned)
}

impl Parking {
    pub(super) fn start(plan: &Plan, layout: SlotLayout) -> (Operator, Box<dyn Workload>) {
        let mut random = Random::new(plan.seed, 6);
        let mut at_percent = |low, high| plan.safety_ms * random.between(low, high) / 100;
        let changes = [
            (0, deploy(PARKING_1)),
            (at_percent(25, 50), deploy(PARKING_2)),
            (at_percent(55, 85), Action::Rollback),
        ];
        let drivers = Self {
            random,
            garages: garages(layout),
            unopened: garages(layout),
            reservations: BTreeMap::new(),
        };
        (Operator::new(UNIT, layout, changes), Box::new(drivers))
    }
}

impl Workload for Parking {
    fn call(&mut self, user: UserId) -> Option<(Uuid, Command)> {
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

    fn note_reply(&mut self, command: &Command, reply: &Reply) {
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
}
