//! When a client leaves a gateway whose connection is still open.

use std::time::Duration;

use serde_json::Value;

/// With another gateway to go to: the seconds of silence before a ping, and after it before the client leaves.
pub(crate) const PING_AFTER_S: u32 = 2;
pub(crate) const PONG_TIMEOUT_S: u32 = 3;
/// A single address may be a load balancer, so it is worth a new connection too, but at most this often.
const SAME_ADDRESS_PAUSE: Duration = Duration::from_secs(10);

/// Decides by the reply to the ping that follows `unavailable`. A lost partition is no reason to leave, since it is lost at every
/// gateway. An older gateway does not say whether it is cut off.
pub(crate) fn should_leave(pong: &Value, has_others: bool, connected_for: Duration) -> bool {
    match pong["cut_off"].as_bool() {
        Some(is_cut_off) => is_cut_off && (has_others || connected_for > SAME_ADDRESS_PAUSE),
        None => has_others,
    }
}
