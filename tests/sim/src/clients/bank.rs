//! The further workload of some seeds, on the test unit `features`. Clients move money within groups, pay other entities and an
//! outside service, and write indexed rows, while the operator starts a row migration and soon rolls it back.

use app_rules::units::{Action, Address, Outcome};
use app_rules::{Command, Reply, UserId};
use grid_core::SlotLayout;
use serde_json::{Value, json};
use test_support::modules::{FEATURES_1, FEATURES_2};
use uuid::Uuid;

use super::operator::{Operator, Workload, as_call, call, deploy};
use crate::plan::Plan;
use crate::random::Random;

const UNIT: &str = "features";
/// This share of the clients' requests goes to the unit.
const SHARE_PERCENT: u64 = 50;
/// The first sheet gets enough rows for its migration to take several log entries.
const CELLS: u64 = 300;
const CELLS_PER_FILL: u64 = 50;

pub(super) struct Bank {
    random: Random,
    /// One group of two sheets in each partition.
    groups: Vec<[Address; 2]>,
    /// The inputs that fill the first sheet, until they are acknowledged.
    fills: Vec<Value>,
    calls: u64,
}

fn put(cell: u64, n: u64) -> Value {
    json!({"put": {"key": format!("c{cell}"), "n": n, "rank": n}})
}

impl Bank {
    pub(super) fn start(plan: &Plan, layout: SlotLayout) -> (Operator, Box<dyn Workload>) {
        let mut random = Random::new(plan.seed, 6);
        let upgrade_ms = plan.safety_ms * random.between(50, 75) / 100;
        let pause_ms = if random.chance(50) { 0 } else { 2_000 };
        let changes = [
            (0, deploy(FEATURES_1)),
            (upgrade_ms, deploy(FEATURES_2)),
            (upgrade_ms + pause_ms, Action::Rollback),
        ];
        let sheet = |id: String| Address::grouped(UNIT, "sheet", &id).expect("valid names");
        let mut all = (0_u64..).map(|n| [format!("g{n}:a"), format!("g{n}:b")].map(sheet));
        let groups = layout.iter().filter_map(|partition| {
            all.find(|group| layout.partition_of(group[0].key) == partition)
        });
        let fills = (0..CELLS / CELLS_PER_FILL).map(|fill| {
            let cells = fill * CELLS_PER_FILL..(fill + 1) * CELLS_PER_FILL;
            let ops: Vec<_> = cells.map(|cell| put(cell, cell)).collect();
            json!({"ops": ops})
        });
        let bank = Self {
            random,
            groups: groups.collect(),
            fills: fills.collect(),
            calls: 0,
        };
        (Operator::new(UNIT, layout, changes), Box::new(bank))
    }
}

impl Workload for Bank {
    fn call(&mut self, user: UserId) -> Option<(Uuid, Command)> {
        let random = &mut self.random;
        if !random.chance(SHARE_PERCENT) {
            return None;
        }
        if random.chance(30)
            && let Some(input) = random.pick(&self.fills)
        {
            return Some(call(user, &self.groups[0][0], "run", input));
        }
        self.calls += 1;
        let (id, amount) = (self.calls.to_string(), random.between(1, 40));
        let (group, side) = (random.pick(&self.groups)?, usize::from(random.chance(50)));
        let (own, other) = (&group[side], &group[1 - side]);
        let [a, b, c] = [(); 3].map(|()| random.between(0, CELLS));
        let ops = match random.between(0, 9) {
            0..=1 => {
                let order = Address::new(UNIT, "order", &id).ok()?;
                let input = json!({"amount": amount, "timeout_ms": 600});
                return Some(call(user, &order, "pay", &input));
            }
            2..=4 => {
                let to = &random.pick(&self.groups)?[1 - side].id;
                let timeout_ms = random.pick(&[1, 200, 5_000])?;
                let input =
                    json!({"payment": id, "to": to, "amount": amount, "timeout_ms": timeout_ms});
                return Some(call(user, own, "pay", &input));
            }
            5..=7 => {
                // The other member is written first, so a rejection has something to undo.
                let credit = json!({"id": other.id, "ops": [{"add": amount}, put(a, b)]});
                let end = if random.chance(30) { "reject" } else { "count" };
                json!([{"member": credit}, {"add": -(amount as i64)}, put(b, c), end])
            }
            _ => {
                let range = json!({"from": c, "reverse": false, "limit": 3});
                let [removed, read] = [a, b].map(|cell| format!("c{cell}"));
                json!([{"add": 100}, {"remove": removed}, {"get": read}, {"index": range}])
            }
        };
        Some(call(user, own, "run", &json!({"ops": ops})))
    }

    fn note_reply(&mut self, command: &Command, reply: &Reply) {
        if let Some((call, Outcome::Done(_))) = as_call(command, reply)
            && let Ok(input) = call.input.parse::<Value>()
        {
            self.fills.retain(|fill| *fill != input);
        }
    }
}
