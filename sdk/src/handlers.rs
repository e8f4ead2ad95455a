//! Runs a unit's functions: decodes the input, loads the state, and stores the state and the output.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::context::{Context, from_stored, to_json};
use crate::error::{Error, Result};

/// The key of the entity's state in its map.
const STATE: &str = "";

fn input<I: DeserializeOwned>(context: &Context<'_>) -> serde_json::Result<I> {
    let json = context.host.input();
    // Callers send an empty object to a handler that takes `()`.
    serde_json::from_slice(&json).or_else(|error| match &json[..] {
        b"{}" => serde_json::from_slice(b"null").map_err(|_| error),
        _ => Err(error),
    })
}

fn callers_input<I: DeserializeOwned>(context: &Context<'_>) -> Result<I> {
    input(context).map_err(|error| Error::bad_request(error.to_string()))
}

fn update<S, O>(
    context: &mut Context<'_>,
    change: impl FnOnce(&mut S, &mut Context<'_>) -> Result<O>,
) -> Result<O>
where
    S: Default + Serialize + DeserializeOwned,
{
    let stored = context.host.get(STATE);
    let mut state = stored
        .as_ref()
        .map_or_else(S::default, |json| from_stored(STATE, json));
    let output = change(&mut state, context)?;
    if context.is_deleted {
        while let Some(key) = context.host.next_key(STATE) {
            context.host.delete(&key);
        }
        context.host.delete(STATE);
        return Ok(output);
    }
    let json = to_json(&state);
    let is_changed = match stored {
        Some(stored) => stored != json,
        None => {
            context.has_written || crate::finite::to_vec(&S::default()).ok().as_ref() != Some(&json)
        }
    };
    if is_changed {
        context.host.put(STATE, &json);
    }
    Ok(output)
}

/// Runs a command handler.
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
    context.host.reply(&to_json(&output));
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
    let state = context.read(STATE).unwrap_or_default();
    let output = handler(&state, context, input)?;
    context.host.reply(&to_json(&output));
    Ok(())
}

/// Runs a timer or message handler. Unreadable input panics, so that the grid keeps it for a fixed version of the unit.
pub fn task<S, I>(
    context: &mut Context<'_>,
    handler: fn(&mut S, &mut Context<'_>, I) -> Result,
) -> Result
where
    S: Default + Serialize + DeserializeOwned,
    I: DeserializeOwned,
{
    let input = input(context).unwrap_or_else(|error| panic!("unreadable input: {error}"));
    update(context, |state, context| handler(state, context, input))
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
    if let Some(old) = context.read(STATE) {
        let new = handler(old, context)?;
        context.host.put(STATE, &to_json(&new));
    }
    Ok(())
}
