//! The calls about a support request, shared by the HTTP and WebSocket tests.

use serde_json::{Value, json};

use crate::harness::person;

/// The desk's team lead.
pub(super) const LEAD: u128 = 5;
/// The customer who files the request.
pub(super) const CLIENT: u128 = 1;

pub(super) fn new_request() -> Value {
    json!({"subject": "My seats", "text": "Where are they?"})
}

/// The calls that follow a filed request, each with its sender.
pub(super) fn calls(request_id: &Value) -> Vec<(u128, &'static str, Value)> {
    let with = |mut more: Value| {
        more["request_id"] = request_id.clone();
        more
    };
    vec![
        (LEAD, "be_present", json!({"for_s": 60})),
        (LEAD, "write_message", with(json!({"text": "In row 3."}))),
        (LEAD, "write_note", with(json!({"text": "Asked before."}))),
        (CLIENT, "mark_read", with(json!({"upto": 2}))),
        (LEAD, "assign", with(json!({"to": person(LEAD)}))),
        (LEAD, "set_status", with(json!({"status": "waiting"}))),
        (
            LEAD,
            "refund_request",
            with(json!({"event_id": person(7), "order_id": person(8)})),
        ),
        (CLIENT, "cancel_request", with(json!({}))),
        (CLIENT, "requests", Value::Null),
        (CLIENT, "request", with(json!({}))),
        (LEAD, "request", with(json!({}))),
        (LEAD, "desk", json!({})),
        (LEAD, "desk_requests", json!({})),
        (
            LEAD,
            "desk_figures",
            json!({"today": "2026-12-20T00:00:00Z"}),
        ),
        (LEAD, "signals", json!({})),
    ]
}
