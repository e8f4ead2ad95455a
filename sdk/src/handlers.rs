//! Runs a unit's functions: decodes the input, loads the state, and stores the state and the output.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::answers::{Answer, ReplyInput};
use crate::codec::{self, Lent};
use crate::context::{Context, from_stored, lend};
use crate::error::{Error, Result};

#[inline(always)]
fn input<I: DeserializeOwned>(context: &Context<'_>) -> Result<I, codec::Error> {
    let bytes = Lent::new(context.call.host().input());
    // Callers send an empty object to a handler that takes `()`.
    codec::from_slice(&bytes).or_else(|error| match *bytes == *codec::EMPTY_OBJECT {
        true => codec::from_slice(codec::NULL).map_err(|_| error),
        false => Err(error),
    })
}

/// Unreadable input panics, so that the grid keeps it for a fixed version of the unit.
fn stored_input<I: DeserializeOwned>(context: &Context<'_>) -> I {
    input(context).unwrap_or_else(|error| panic!("unreadable input: {error}"))
}

#[inline(always)]
fn callers_input<I: DeserializeOwned>(context: &Context<'_>) -> Result<I> {
    input(context).map_err(|error| Error::bad_request(error.to_string()))
}

pub(crate) fn update<S, O>(
    context: &mut Context<'_>,
    change: impl FnOnce(&mut S, &mut Context<'_>) -> Result<O>,
) -> Result<O>
where
    S: Default + Serialize + DeserializeOwned,
{
    let stored = context.host().get("", "").map(Lent::new);
    let (mut state, exists) = match &stored {
        Some(bytes) => (from_stored("", "", bytes), true),
        None => (S::default(), false),
    };
    // Comparing costs fuel, and with interface 2 the grid drops an unchanged state itself.
    let stored = stored.filter(|_| !codec::IS_BINARY);
    let output = change(&mut state, context)?;
    if context.is_deleted {
        context.host().delete_entity();
        return Ok(output);
    }
    let bytes = lend(&state);
    let is_changed = match stored {
        Some(stored) => *stored != *bytes,
        None if exists || context.has_written => true,
        None => codec::to_vec(&S::default()).ok().as_deref() != Some(&*bytes),
    };
    if is_changed {
        context.host().put("", "", &bytes);
    }
    Ok(output)
}

/// Runs a command or request handler.
pub fn command<S, I, O>(
    context: &mut Context<'_>,
    handler: fn(&mut S, &mut Context<'_>, I) -> Result<O>,
) -> Result
where
    S: Default + Serialize + DeserializeOwned,
    I: DeserializeOwned,
    O: Serialize,
{
    let input = callers_input(context)?;
    let output = update(context, |state, context| handler(state, context, input))?;
    context.call.host().reply(&lend(&output));
    Ok(())
}

/// Runs a query or watch handler.
pub fn query<S, I, O>(
    context: &mut Context<'_>,
    handler: fn(&S, &Context<'_>, I) -> Result<O>,
) -> Result
where
    S: Default + DeserializeOwned,
    I: DeserializeOwned,
    O: Serialize,
{
    let input = callers_input(context)?;
    let state = context.read("", "").unwrap_or_default();
    let output = handler(&state, context, input)?;
    context.call.host().reply(&lend(&output));
    Ok(())
}

/// Runs a timer or message handler.
pub fn task<S, I>(
    context: &mut Context<'_>,
    handler: fn(&mut S, &mut Context<'_>, I) -> Result,
) -> Result
where
    S: Default + Serialize + DeserializeOwned,
    I: DeserializeOwned,
{
    let input = stored_input(context);
    update(context, |state, context| handler(state, context, input))
}

/// Runs a reply handler.
pub fn reply<S, C, O>(
    context: &mut Context<'_>,
    handler: fn(&mut S, &mut Context<'_>, C, Answer<O>) -> Result,
) -> Result
where
    S: Default + Serialize + DeserializeOwned,
    C: DeserializeOwned,
    O: DeserializeOwned,
{
    let input: ReplyInput<C, O> = stored_input(context);
    context.call.is_late.set(input.late);
    update(context, |state, context| {
        handler(state, context, input.context, input.answer)
    })
}

/// Runs the migration of one row.
pub fn row_migration<Old: DeserializeOwned, New: Serialize>(
    context: &mut Context<'_>,
    handler: fn(&str, Old) -> Result<New>,
) -> Result {
    let (key, old): (String, Old) = stored_input(context);
    context.call.host().reply(&lend(&handler(&key, old)?));
    Ok(())
}

/// Runs a migration.
pub fn migration<Old, New>(
    context: &mut Context<'_>,
    handler: fn(Old, &mut Context<'_>) -> Result<New>,
) -> Result
where
    Old: DeserializeOwned,
    New: Serialize,
{
    if let Some(old) = context.read("", "") {
        let new = handler(old, context)?;
        context.host().put("", "", &lend(&new));
    }
    Ok(())
}

/// Tells a dry run whether the input is a readable `T`.
pub fn decode<T: DeserializeOwned>(context: &mut Context<'_>) -> Result {
    let bytes = Lent::new(context.call.host().input());
    codec::from_slice::<T>(&bytes)
        .map(drop)
        .map_err(|error| Error::bad_request(error.to_string()))
}
