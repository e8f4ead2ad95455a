//! Which rejections the grid records under the idempotency key. The CLI compiles this file too.

use serde_json::Value;

/// These rejections may come without a record under the idempotency key, so they say nothing about other attempts.
const INCONCLUSIVE: [&str; 17] = [
    "bad_request",
    "entity_suspended",
    "forbidden",
    "index_needed",
    "internal",
    "membership_refused",
    "memory_full",
    "message_too_large",
    "not_found",
    "overloaded",
    "quota_exceeded",
    "rate_limited",
    "slow_down",
    "unauthenticated",
    "unavailable",
    "waiting_room_required",
    "wrong_gateway",
];

/// Whether this rejection is the reply to every attempt with the same idempotency key.
pub(crate) fn is_recorded(code: &str, detail: &Value) -> bool {
    !INCONCLUSIVE.contains(&code) || (code == "not_found" && detail["reason"] == "entry")
}
