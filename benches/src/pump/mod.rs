//! Data pump workloads. They measure the database's lag under load, the pump's effect on ticket sales, the effect of a database
//! outage and the catch-up rate, and they check that kills lose no change events.

pub(crate) mod faults;
pub(crate) mod lag;
pub(crate) mod outage;
mod watch;

pub(crate) use watch::{Lags, await_events_written};
