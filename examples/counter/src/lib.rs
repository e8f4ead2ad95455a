//! Counters that any caller can increase, read and watch.

use spacegrid_sdk::prelude::*;

#[derive(Clone, Copy, Default, Serialize, Deserialize, JsonSchema)]
struct Counter {
    value: i64,
}

#[derive(Deserialize, JsonSchema)]
struct Add {
    amount: i64,
}

fn add(counter: &mut Counter, context: &mut Context, input: Add) -> Result<Counter> {
    let sum = counter.value.checked_add(input.amount);
    counter.value = sum.ok_or_else(|| Error::new("overflow", "the sum is too large"))?;
    context.emit(counter);
    Ok(*counter)
}

fn get(counter: &Counter, _: &Context, (): ()) -> Result<Counter> {
    Ok(*counter)
}

unit! {
    name = "counter";
    entity counter(Counter) {
        /// Adds an amount, which may be negative.
        command add for Anyone;
        watch get for Anyone;
        event changed(Counter) as exported;
    }
}

#[cfg(test)]
mod tests;
