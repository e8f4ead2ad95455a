//! An order: a payment service, and the types of other crates.

use std::time::{Duration, SystemTime};

use chrono::{DateTime, TimeDelta, Utc};
use rust_decimal::Decimal;
use spacegrid_sdk::answers::Answer;
use spacegrid_sdk::prelude::*;
use uuid::Uuid;

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Order {
    status: String,
    answers: u32,
    late: bool,
    detail: String,
    #[serde(flatten)]
    terms: Terms,
}

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Terms {
    #[serde(skip_serializing_if = "Option::is_none")]
    price: Option<Decimal>,
    #[serde(skip_serializing_if = "Option::is_none")]
    due: Option<DateTime<Utc>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reference: Option<Uuid>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Pay {
    amount: i64,
    timeout_ms: u64,
}

#[derive(Serialize, JsonSchema)]
pub struct Charge {
    order: String,
    amount: i64,
}

#[derive(Deserialize, JsonSchema)]
pub struct Receipt {
    charge_id: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Delay {
    ms: u32,
}

pub fn pay(order: &mut Order, context: &mut Context, input: Pay) -> Result {
    order.status = "paying".into();
    let charge = Charge {
        order: context.id(),
        amount: input.amount,
    };
    context.call_service(&charge, &input, Duration::from_millis(input.timeout_ms));
    Ok(())
}

pub fn paid(order: &mut Order, context: &mut Context, _: Pay, answer: Answer<Receipt>) -> Result {
    order.status = crate::outcome(&answer).into();
    order.answers += 1;
    order.late = context.is_late();
    order.detail = match answer {
        Answer::Ok(receipt) => receipt.charge_id,
        Answer::Rejected(error) => error.code,
        Answer::NotDone(reason) | Answer::Unknown(reason) => reason,
    };
    Ok(())
}

pub fn describe(order: &mut Order, _: &mut Context, terms: Terms) -> Result {
    order.terms = terms;
    Ok(())
}

pub fn expire_in(_: &mut Order, context: &mut Context, delay: Delay) -> Result {
    let now = DateTime::<Utc>::from(SystemTime::from(context.now()));
    let end = now + TimeDelta::milliseconds(delay.ms.into());
    context.set_timer("", SystemTime::from(end).into(), &delay);
    Ok(())
}

pub fn expire(order: &mut Order, _: &mut Context, _: Delay) -> Result {
    order.status = "expired".into();
    Ok(())
}
