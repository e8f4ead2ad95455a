//! Encodes spans as OTLP's JSON, with the names and attributes of the semantic conventions.

use std::collections::BTreeMap;
use std::time::{Instant, SystemTime};

use grid::trace::{HttpExchange, Span, Subject};
use serde_json::{Value, json};

// Values of OTLP's enums `SpanKind` and `StatusCode`.
const KIND_INTERNAL: u8 = 1;
const KIND_SERVER: u8 = 2;
const STATUS_ERROR: u8 = 2;

/// Clients choose the method, so any other one stays out of span names.
const METHODS: [&str; 9] = [
    "CONNECT", "DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT", "TRACE",
];

/// A span in the queue, about 200 bytes.
pub(super) type Queued = (Span, Option<HttpExchange>);

/// The body of an export request.
pub(super) fn request(resource: &BTreeMap<String, String>, batch: &[Queued]) -> String {
    let now = (Instant::now(), SystemTime::now());
    let attributes: Vec<Value> = resource
        .iter()
        .map(|(key, value)| text(key, value))
        .collect();
    let spans: Vec<Value> = batch.iter().map(|span| encode(span, now)).collect();
    let scope = json!({"scope": {"name": "spacegrid"}, "spans": spans});
    json!({"resourceSpans": [{"resource": {"attributes": attributes}, "scopeSpans": [scope]}]})
        .to_string()
}

fn text(key: &str, value: &str) -> Value {
    json!({"key": key, "value": {"stringValue": value}})
}

/// OTLP writes 64-bit integers as strings.
fn number(key: &str, value: u64) -> Value {
    json!({"key": key, "value": {"intValue": value.to_string()}})
}

fn encode((span, http): &Queued, (now, wall): (Instant, SystemTime)) -> Value {
    let since_epoch = wall
        .duration_since(SystemTime::UNIX_EPOCH)
        .unwrap_or_default();
    let nanos = |at: Instant| {
        since_epoch
            .saturating_sub(now.saturating_duration_since(at))
            .as_nanos()
            .to_string()
    };
    let mut encoded = json!({
        "traceId": format!("{:032x}", span.context.trace_id),
        "spanId": format!("{:016x}", span.context.span_id),
        "name": span.name,
        "kind": KIND_INTERNAL,
        "startTimeUnixNano": nanos(span.start),
        "endTimeUnixNano": nanos(span.end.max(span.start)),
    });
    if let Some(parent) = span.parent_id {
        encoded["parentSpanId"] = format!("{parent:016x}").into();
    }
    let mut attributes = Vec::new();
    match span.subject {
        Subject::Request {
            call,
            error,
            is_fault,
        } => {
            attributes.push(text("spacegrid.call", call));
            encoded["kind"] = KIND_SERVER.into();
            encoded["name"] = describe_request(call, http.as_ref(), &mut attributes).into();
            let status = http.as_ref().map(|http| http.status);
            let server_error = status
                .filter(|status| *status >= 500)
                .map(|status| status.to_string());
            if is_fault || server_error.is_some() {
                encoded["status"] = json!({"code": STATUS_ERROR});
            }
            attributes.extend(
                error
                    .or(server_error.as_deref())
                    .map(|code| text("error.type", code)),
            );
        }
        Subject::Command { partition, index } => {
            attributes.push(number("spacegrid.partition", partition.0.into()));
            attributes.extend(index.map(|index| number("spacegrid.log_index", index)));
        }
    }
    encoded["attributes"] = attributes.into();
    encoded
}

/// Adds a server span's attributes, and returns its name. The URL is left out, because it may have a user ID or a ticket's code.
fn describe_request(
    call: &str,
    http: Option<&HttpExchange>,
    attributes: &mut Vec<Value>,
) -> String {
    let Some(http) = http else {
        attributes.extend([
            text("rpc.system.name", "spacegrid"),
            text("rpc.method", call),
        ]);
        return call.to_owned();
    };
    let method = METHODS.into_iter().find(|known| *known == http.method);
    attributes.push(text("http.request.method", method.unwrap_or("_OTHER")));
    attributes.push(number("http.response.status_code", http.status.into()));
    let method = method.unwrap_or("HTTP");
    let Some(route) = &http.route else {
        return method.to_owned();
    };
    attributes.push(text("http.route", route));
    format!("{method} {route}")
}
