//! Gives a command the grid's time, so that a wrong clock on the operator's machine moves no deadline.

use std::time::{Duration, Instant};

use cli_shared::api::Api;
use cli_shared::context::Context;
use grid_core::Timestamp;
use serde::Deserialize;

const WAIT: Duration = Duration::from_secs(2);

#[derive(Deserialize)]
struct Health {
    time: jiff::Timestamp,
}

/// Sets [`grid::time`] by the first gateway that knows the time, and returns whether one did. Builds up to 1.0.0 do not tell it.
pub async fn learn_from(api: &Api) -> bool {
    for gateway in api.gateways() {
        let sent_at = Instant::now();
        if let Ok(Health { time }) = api.get_once(gateway, "/health?time=true", WAIT).await {
            let time = Timestamp::from_millis(time.as_millisecond().unsigned_abs());
            grid::time::learn(time, sent_at.elapsed());
            return true;
        }
    }
    false
}

/// Without a grid, as in a dry run, the machine's clock stays in use.
pub async fn learn(context: &Context) {
    if let Ok(api) = context.api() {
        learn_from(&api).await;
    }
}
