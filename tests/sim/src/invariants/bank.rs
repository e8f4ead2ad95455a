//! Invariant `bank`, about the test unit `features`. After every entry:
//!
//! * Replies and stored rows equal those of a model that applies each successful command whole, and no other. So group commands
//!   are atomic, and no migration or rollback loses a row or converts it twice.
//! * A balance equals the sheet's deposits, transfers, payments and credits, so no request or reply has run twice.
//! * A payment is `ok` only if it was credited or charged once, and `rejected` or `not_done` only if it never is.
//! * A final answer is the last one. At the end of the run every request has one, and every row has the active version.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use app_rules::units::{Change, Outcome, Row};
use serde_json::{Value, json};

use super::check::{Invariant, RunEvent};
use super::parking::{UnitCounts, executed_calls, unit_change};
use crate::history::{Committed, History};
use crate::provider::Provider;

/// Version 2 stores a cell's `n` as `m`, with this added.
const VERSION_2_OFFSET: i64 = 1_000;

#[derive(Default)]
struct Sheet {
    /// The model: the sum of all `add` operations, and each cell's `n`, which is also its rank.
    added: i64,
    expected: BTreeMap<String, i64>,
    /// The other fields follow the change events. A cell has its `n` and its state version.
    cells: BTreeMap<String, (i64, u32)>,
    balance: i64,
    payments: BTreeMap<String, Value>,
    credits: BTreeMap<String, i64>,
}

pub(super) struct Bank {
    sheets: BTreeMap<String, Sheet>,
    orders: BTreeMap<String, Value>,
    provider: Rc<RefCell<Provider>>,
    counts: Rc<Cell<UnitCounts>>,
    is_deployed: bool,
}

fn parse(json: &str) -> Result<Value, String> {
    serde_json::from_str(json).map_err(|error| error.to_string())
}

fn number(value: &Value) -> Result<i64, String> {
    value
        .as_i64()
        .ok_or_else(|| format!("{value} is not a number"))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// How often a request must have taken effect; `None` before its final answer.
fn effects(request: &Value) -> Option<usize> {
    match text(&request["status"]) {
        "ok" => Some(1),
        "rejected" | "not_done" => Some(0),
        _ => None,
    }
}

fn store_request(
    requests: &mut BTreeMap<String, Value>,
    id: &str,
    new: &Value,
) -> Result<(), String> {
    let answers_max = if effects(new).is_some() { 2 } else { 1 };
    let old = requests.insert(id.to_owned(), new.clone());
    let was_final = old.is_some_and(|old| effects(&old).is_some() && old != *new);
    match was_final || number(&new["answers"])? > answers_max {
        true => Err(format!("request {id} has an answer too many: {new}")),
        false => Ok(()),
    }
}

impl Sheet {
    fn check(&self, id: &str) -> Result<(), String> {
        let stored = self.cells.iter().map(|(key, (n, _))| (key, n));
        if !stored.eq(&self.expected) {
            return Err(format!(
                "{id} has {:?}, and not {:?}",
                self.cells, self.expected
            ));
        }
        let mut balance = self.added + self.credits.values().sum::<i64>();
        for payment in self
            .payments
            .values()
            .filter(|payment| effects(payment) != Some(0))
        {
            balance -= number(&payment["amount"])?;
        }
        match balance == self.balance {
            true => Ok(()),
            false => Err(format!("{id} has {}, and not {balance}", self.balance)),
        }
    }

    fn has_version(&self, wanted: u32) -> bool {
        self.cells.values().any(|(_, version)| *version == wanted)
    }
}

impl Bank {
    pub(super) fn new(provider: Rc<RefCell<Provider>>, counts: Rc<Cell<UnitCounts>>) -> Self {
        Self {
            sheets: BTreeMap::new(),
            orders: BTreeMap::new(),
            provider,
            counts,
            is_deployed: false,
        }
    }

    /// Applies the command `run` to the model, and checks the results of its reads.
    fn run(&mut self, id: &str, input: &Value, output: &Value) -> Result<(), String> {
        for (index, op) in input["ops"].as_array().into_iter().flatten().enumerate() {
            let sheet = self.sheets.entry(id.to_owned()).or_default();
            let tagged = op.as_object().and_then(|fields| fields.iter().next());
            let (name, data) = tagged.map_or((text(op), op), |(name, data)| (name.as_str(), data));
            let (result, mut expected) = (&output[index], None);
            match name {
                "member" => self.run(text(&data["id"]), data, result)?,
                "add" => sheet.added += number(data)?,
                "put" => {
                    sheet
                        .expected
                        .insert(text(&data["key"]).to_owned(), number(&data["n"])?);
                }
                "remove" => {
                    sheet.expected.remove(text(data));
                }
                "get" => expected = Some(json!(sheet.expected.get(text(data)))),
                "count" => expected = Some(json!(sheet.expected.len())),
                "index" => {
                    let from = number(&data["from"])?;
                    let mut rows: Vec<_> =
                        sheet.expected.iter().filter(|(_, n)| **n >= from).collect();
                    rows.sort_by_key(|(_, n)| **n);
                    rows.truncate(number(&data["limit"])? as usize);
                    expected = Some(json!(rows));
                }
                _ => return Err(format!("a command with {op} has succeeded")),
            }
            if let Some(expected) = expected.filter(|expected| expected != result) {
                return Err(format!("{op} on {id} gave {result}, and not {expected}"));
            }
        }
        Ok(())
    }

    fn store(&mut self, row: &Row, counts: &mut UnitCounts) -> Result<(), String> {
        let value = parse(row.value.as_str())?;
        if row.of.entity == "order" {
            counts.late_answers += u64::from(value["late"] == true);
            return store_request(&mut self.orders, &row.of.id, &value);
        }
        let sheet = self.sheets.entry(row.of.id.clone()).or_default();
        match row.key.split_once('/') {
            None => sheet.balance = number(&value["balance"])?,
            Some(("cells", key)) if row.is_deleted => {
                sheet.cells.remove(key);
            }
            Some(("cells", key)) => {
                let n = match row.state_version {
                    1 => number(&value["n"])?,
                    _ => number(&value["m"])? - VERSION_2_OFFSET,
                };
                let old = sheet.cells.insert(key.to_owned(), (n, row.state_version));
                counts.converted_rows +=
                    u64::from(old.is_some_and(|(_, version)| version != row.state_version));
            }
            Some(("payments", id)) => {
                counts.answers +=
                    u64::from(sheet.payments.get(id).is_some_and(|old| *old != value));
                store_request(&mut sheet.payments, id, &value)?;
            }
            Some((_, id)) => {
                sheet
                    .credits
                    .insert(id.to_owned(), number(&value["amount"])?);
            }
        }
        Ok(())
    }

    fn check_requests(&self, is_settled: bool) -> Result<(), String> {
        let provider = self.provider.borrow();
        let charges = &provider.service.charges;
        if let Some(id) = charges
            .keys()
            .find(|id| is_settled && !self.orders.contains_key(*id))
        {
            return Err(format!("the service has charged the unknown order {id}"));
        }
        let payments = self.sheets.values().flat_map(|sheet| &sheet.payments);
        // Payments and orders share one sequence of IDs.
        for (id, request) in payments.chain(&self.orders) {
            let credits = self
                .sheets
                .values()
                .filter(|sheet| sheet.credits.contains_key(id));
            let found = credits.count() + charges.get(id).map_or(0, BTreeMap::len);
            if effects(request).map_or(is_settled, |expected| expected != found) {
                return Err(format!("request {id} has {found} effects: {request}"));
            }
        }
        Ok(())
    }

    fn apply(&mut self, committed: &Committed) -> Result<(), String> {
        let (mut counts, mut touched) = (self.counts.get(), BTreeSet::new());
        let changes = committed.batch.iter().flat_map(|batch| &batch.changes);
        for change in changes.filter_map(unit_change) {
            match change {
                Change::Activated(activation) => self.is_deployed = activation.unit == "features",
                Change::Stored(row) if self.is_deployed => {
                    self.store(row, &mut counts)?;
                    touched.insert(row.of.id.clone());
                }
                _ => {}
            }
        }
        if !self.is_deployed {
            return Ok(());
        }
        for (call, outcome) in executed_calls(committed)? {
            let input = parse(&call.input)?;
            let member = input["ops"][0]["member"]["id"].as_str();
            match outcome {
                Outcome::Done(output) => {
                    self.run(&call.to.id, &input, &parse(output.as_str())?)?;
                    counts.group_commands += u64::from(member.is_some());
                }
                Outcome::Rejected { .. } => counts.aborted_commands += u64::from(member.is_some()),
                _ => {}
            }
            touched.extend(member.map(str::to_owned));
            touched.insert(call.to.id);
        }
        for (id, sheet) in self.sheets.iter().filter(|(id, _)| touched.contains(*id)) {
            sheet.check(id)?;
            counts.mixed_entries += u64::from(sheet.has_version(1) && sheet.has_version(2));
        }
        self.counts.set(counts);
        match touched.is_empty() {
            true => Ok(()),
            false => self.check_requests(false),
        }
    }
}

impl Invariant for Bank {
    fn name(&self) -> &'static str {
        "bank"
    }

    fn check(&mut self, _: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        match run_event {
            RunEvent::Committed(entry) => self.apply(entry).map_err(|problem| {
                let (partition, index) = (entry.partition, entry.index);
                format!("partition {partition} entry {index}: {problem}")
            }),
            RunEvent::Settled { .. } => {
                match self.sheets.iter().find(|(_, sheet)| sheet.has_version(2)) {
                    Some((id, _)) => Err(format!("{id} has rows that were not rolled back")),
                    None => self.check_requests(true),
                }
            }
            _ => Ok(()),
        }
    }
}
