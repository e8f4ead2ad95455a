//! Subscriptions and the delivery of their events.

pub(crate) mod fan_out;
pub(crate) mod merged_updates;
