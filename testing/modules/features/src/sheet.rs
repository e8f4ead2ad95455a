//! A sheet runs lists of operations, so that tests can compare any sequence with a model.

use std::time::Duration;

use serde_json::{Value, json};
use spacegrid_sdk::answers::Answer;
use spacegrid_sdk::prelude::*;

use crate::bank::Amount;

/// Version 2 stores `n + 1000` as `m`, so a row that is converted twice or not at all shows.
const OFFSET: i64 = if cfg!(feature = "v2") { 1_000 } else { 0 };

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct Sheet {
    balance: i64,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Cell {
    #[cfg_attr(feature = "v2", serde(rename = "m"))]
    n: i64,
    #[serde(
        default,
        deserialize_with = "present",
        skip_serializing_if = "Option::is_none"
    )]
    rank: Option<Value>,
}

impl Cell {
    pub fn new(n: i64, rank: Option<Value>) -> Self {
        Self {
            n: n + OFFSET,
            rank,
        }
    }

    pub fn n(&self) -> i64 {
        self.n - OFFSET
    }
}

/// Keeps `null` apart from a missing field.
fn present<'de, D: serde::Deserializer<'de>>(from: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(from).map(Some)
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Op {
    Put {
        key: String,
        n: i64,
        #[serde(default, deserialize_with = "present")]
        rank: Option<Value>,
    },
    Remove(String),
    Get(String),
    Add(i64),
    Count,
    Scan {
        from: Option<String>,
        to: Option<String>,
        reverse: bool,
        limit: usize,
    },
    Index {
        #[serde(default, deserialize_with = "present")]
        from: Option<Value>,
        #[serde(default, deserialize_with = "present")]
        to: Option<Value>,
        reverse: bool,
        limit: usize,
    },
    ByM,
    Walk,
    Member {
        id: String,
        ops: Vec<Op>,
    },
    Delete,
    Reject,
    Panic,
}

#[derive(Deserialize, JsonSchema)]
pub struct Ops {
    ops: Vec<Op>,
}

#[derive(Deserialize, JsonSchema)]
pub struct Pay {
    payment: String,
    to: String,
    amount: i64,
    timeout_ms: u64,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Payment {
    amount: i64,
    status: String,
    answers: u32,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Credit {
    payment: String,
    amount: i64,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct PaymentKey(String);

impl Sheet {
    fn add(&mut self, amount: i64) -> Result<i64> {
        self.balance += amount;
        match self.balance {
            ..0 => Err(Error::new("overdrawn", "the balance is too low")),
            balance => Ok(balance),
        }
    }
}

fn pairs(rows: impl Iterator<Item = (String, Cell)>) -> Value {
    rows.map(|(key, cell)| json!([key, cell.n()])).collect()
}

fn read_one(context: &Context, op: Op) -> Result<Value> {
    macro_rules! bounded {
        ($scan:expr, $from:ident, $to:ident, $reverse:ident) => {{
            let scan = $from.iter().fold($scan, |scan, bound| scan.from(bound));
            let scan = $to.iter().fold(scan, |scan, bound| scan.below(bound));
            if $reverse { scan.reverse() } else { scan }
        }};
    }
    Ok(match op {
        Op::Get(key) => context.get::<Cell>(&key).map(|cell| cell.n()).into(),
        Op::Count => context.count::<Cell>().into(),
        Op::Scan {
            from,
            to,
            reverse,
            limit,
        } => pairs(bounded!(context.scan::<Cell>(), from, to, reverse).take(limit)),
        Op::Index {
            from,
            to,
            reverse,
            limit,
        } => pairs(bounded!(crate::BY_RANK.scan(context), from, to, reverse).take(limit)),
        #[cfg(feature = "v2")]
        Op::ByM => pairs(crate::BY_M.scan(context).take(100)),
        Op::Walk => context
            .scan::<Cell>()
            .map(|(_, cell)| cell.n())
            .sum::<i64>()
            .into(),
        Op::Member { id, ops } => {
            context.read_member(&id, |sheet, context| read(sheet, context, Ops { ops }))?
        }
        Op::Reject => return Err(Error::new("asked", "the caller asked for a rejection")),
        Op::Panic => panic!("the caller asked for a panic"),
        _ => return Err(Error::bad_request("this operation is not available here")),
    })
}

fn run_one(sheet: &mut Sheet, context: &mut Context, op: Op) -> Result<Value> {
    match op {
        Op::Put { key, n, rank } => context.put(&key, &Cell::new(n, rank)),
        Op::Remove(key) => drop(context.remove::<Cell>(&key)),
        Op::Delete => context.delete_entity(),
        Op::Add(amount) => return sheet.add(amount).map(Value::from),
        Op::Member { id, ops } => {
            return context.update_member(&id, |sheet, context| run(sheet, context, Ops { ops }));
        }
        op => return read_one(context, op),
    }
    Ok(Value::Null)
}

pub fn read(_: &Sheet, context: &Context, Ops { ops }: Ops) -> Result<Value> {
    ops.into_iter().map(|op| read_one(context, op)).collect()
}

pub fn run(sheet: &mut Sheet, context: &mut Context, Ops { ops }: Ops) -> Result<Value> {
    ops.into_iter()
        .map(|op| run_one(sheet, context, op))
        .collect()
}

pub fn pay(sheet: &mut Sheet, context: &mut Context, input: Pay) -> Result {
    let (payment, amount) = (input.payment, input.amount);
    sheet.add(-amount)?;
    context.put(
        &payment,
        &Payment {
            amount,
            status: "open".into(),
            answers: 0,
        },
    );
    let (note, timeout) = (
        PaymentKey(payment.clone()),
        Duration::from_millis(input.timeout_ms),
    );
    context.request(&input.to, &Credit { payment, amount }, &note, timeout);
    Ok(())
}

pub fn credit(
    sheet: &mut Sheet,
    context: &mut Context,
    Credit { payment, amount }: Credit,
) -> Result {
    if amount % 7 == 0 {
        return Err(Error::new("declined", "multiples of 7 are declined"));
    }
    context.put(&payment, &Amount { amount });
    sheet.add(amount).map(drop)
}

pub fn paid(
    sheet: &mut Sheet,
    context: &mut Context,
    key: PaymentKey,
    answer: Answer<()>,
) -> Result {
    let mut payment: Payment = context
        .get(&key.0)
        .ok_or_else(|| Error::not_found("no such payment"))?;
    payment.answers += 1;
    payment.status = crate::outcome(&answer).into();
    if matches!(answer, Answer::Rejected(_) | Answer::NotDone(_)) {
        sheet.add(payment.amount)?;
    }
    context.put(&key.0, &payment);
    Ok(())
}

#[cfg(feature = "v2")]
pub mod v2 {
    use super::*;

    #[derive(Serialize, Deserialize)]
    pub struct CellV1 {
        n: i64,
        #[serde(
            default,
            deserialize_with = "present",
            skip_serializing_if = "Option::is_none"
        )]
        rank: Option<Value>,
    }

    pub fn raise(_: &str, old: CellV1) -> Result<Cell> {
        match old.n {
            -13 => Err(Error::new("unlucky", "-13 cannot be converted")),
            n => Ok(Cell::new(n, old.rank)),
        }
    }

    pub fn lower(_: &str, cell: Cell) -> Result<CellV1> {
        Ok(CellV1 {
            n: cell.n(),
            rank: cell.rank,
        })
    }
}
