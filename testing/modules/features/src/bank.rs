//! A bank: atomic transfers within a group, and requests between groups.

use std::time::Duration;

use spacegrid_sdk::answers::Answer;
use spacegrid_sdk::prelude::*;

use crate::{Span, outcome};

#[derive(Clone, Copy, Default, Serialize, Deserialize, JsonSchema)]
pub struct Account {
    balance: i64,
    pending: i64,
}

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Branch {
    transfers: u64,
}

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Tally {
    value: i64,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Amount {
    pub amount: i64,
}

#[derive(Deserialize, JsonSchema)]
pub struct Transfer {
    to: String,
    amount: i64,
}

#[derive(Deserialize, JsonSchema)]
pub struct Wire {
    to: String,
    amount: i64,
    timeout_ms: u64,
}

#[derive(Deserialize, JsonSchema)]
pub struct Others {
    ids: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct Answered {
    outcome: &'static str,
    late: bool,
}

fn add(account: &mut Account, context: &mut Context, amount: i64) -> Result<Account> {
    account.balance += amount;
    if account.balance < 0 {
        return Err(Error::new("insufficient", "the balance is too low"));
    }
    context.emit(account);
    Ok(*account)
}

pub fn deposit(account: &mut Account, context: &mut Context, input: Amount) -> Result<Account> {
    add(account, context, input.amount)
}

/// Checks the balance last, so that a rejection comes after other members have changed.
pub fn transfer(account: &mut Account, context: &mut Context, input: Transfer) -> Result<Account> {
    context.update_member(&input.to, |to, context| add(to, context, input.amount))?;
    context.update_member(&context.group(), |branch: &mut Branch, _| {
        branch.transfers += 1;
        Ok(())
    })?;
    add(account, context, -input.amount)
}

pub fn total(account: &Account, context: &Context, input: Others) -> Result<i64> {
    input.ids.iter().try_fold(account.balance, |sum, id| {
        context.read_member(id, |other: &Account, _| Ok(sum + other.balance))
    })
}

pub fn wire(account: &mut Account, context: &mut Context, input: Wire) -> Result<Account> {
    let amount = Amount {
        amount: input.amount,
    };
    context.request(
        &input.to,
        &amount,
        &amount,
        Duration::from_millis(input.timeout_ms),
    );
    account.pending += input.amount;
    add(account, context, -input.amount)
}

pub fn credit(account: &mut Account, context: &mut Context, input: Amount) -> Result<Account> {
    match input.amount {
        13 => Err(Error::new("unlucky", "send another amount")),
        666 => panic!("a bug in the request handler"),
        amount => add(account, context, amount),
    }
}

pub fn wired(
    account: &mut Account,
    context: &mut Context,
    note: Amount,
    answer: Answer<Account>,
) -> Result {
    match answer {
        Answer::Ok(_) => account.pending -= note.amount,
        Answer::Rejected(_) | Answer::NotDone(_) => {
            account.pending -= note.amount;
            account.balance += note.amount;
        }
        Answer::Unknown(_) => {}
    }
    context.emit(&Answered {
        outcome: outcome(&answer),
        late: context.is_late(),
    });
    Ok(())
}

/// Creates many small entities in one call.
pub fn fill(_: &mut Tally, context: &mut Context, span: Span) -> Result {
    let group = context.group();
    span.numbers().try_for_each(|number| {
        context.update_member(&format!("{group}:{number}"), |tally: &mut Tally, _| {
            tally.value += 1;
            Ok(())
        })
    })
}
