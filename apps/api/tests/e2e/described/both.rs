//! Sends a call over HTTP and repeats it with the same idempotency key on a WebSocket, so that one scenario checks both API
//! descriptions.

use app_api::CALLS;
use serde_json::{Value, json};
use uuid::Uuid;

use super::api_tester::{ApiTester, TestRequest, anonymous};
use super::socket::SchemaChecker;

/// Makes a call that must succeed and be applied once. Returns the HTTP response and the WebSocket reply.
pub(super) async fn call_on_both_transports(
    (api, checker): (&mut ApiTester<'_>, &mut SchemaChecker),
    (user, roles): (Uuid, &str),
    name: &str,
    data: Value,
) -> (Value, Value) {
    let is_command = CALLS.named(name).expect("in the table").is_command();
    let key = if is_command {
        Uuid::new_v4().to_string()
    } else {
        String::new()
    };
    let request = TestRequest {
        user: Some(user),
        roles,
        key: &key,
        ..anonymous()
    };
    let answer = api.call(request, name, data.clone()).await;
    let mut message = json!({ "type": name });
    if !data.is_null() {
        message["data"] = data;
    }
    if is_command {
        message["key"] = key.into();
    }
    let (query, roles) = (format!("user_id={user}"), [("x-roles", roles)]);
    let connected = api.grid.try_connect(&query, &roles).await;
    let reply = checker
        .send(&mut connected.expect("a connection"), message)
        .await;
    assert_eq!(reply["type"], "reply", "{name}: {reply}");
    assert!(
        !is_command || reply["data"] == answer,
        "{name} was done twice: {reply}"
    );
    (answer, reply)
}
