//! Tests of failover and of its errors.

use std::io::{Read as _, Write as _};

use super::*;

#[test]
fn paths_are_escaped() {
    assert_eq!(escape("Floor A/1"), "Floor%20A%2F1");
    assert_eq!(escape("é"), "%C3%A9");
}

#[test]
fn only_a_token_for_a_remote_plain_gateway_causes_the_warning() {
    let token = AdminToken::parse(&"a".repeat(64)).ok();
    let api = Api::new(Vec::new(), Uuid::nil()).expect("a client");
    let api = api.with_admin_token(token);
    for (gateway, path, warns) in [
        ("http://127.0.0.1:7700", "/admin/v1/status", false),
        ("https://grid.test", "/admin/v1/status", false),
        ("http://grid.test", "/health", false),
        ("http://grid.test", "/admin/v1/status", true),
    ] {
        // The request is built, and never sent.
        drop(api.prepare(Method::GET, gateway, path));
        assert_eq!(
            tls::EXPOSURE_WARNING.is_completed(),
            warns,
            "{gateway}{path}"
        );
    }
}

#[tokio::test]
async fn an_unreachable_gateway_is_named_in_the_error() {
    let closed = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = format!("http://{}", closed.local_addr().expect("bound"));
    drop(closed);
    let api = Api::new(vec![address.clone()], Uuid::nil()).expect("a client");
    let error = api
        .get::<serde_json::Value>("/health")
        .await
        .expect_err("nobody");
    assert_eq!(crate::failure::exit_code(&error), 3);
    assert!(error.to_string().contains(&address), "{error}");
}

/// Whether a command ends in doubt if its attempts get these statuses and bodies. Status 0 closes the connection without a response.
async fn is_unknown_after(responses: [(u16, &'static str); 2]) -> bool {
    let api = Api::new(vec![gateway_with(responses.to_vec())], Uuid::nil()).expect("a client");
    let error = api
        .post::<()>("/v1/write", &(), None)
        .await
        .expect_err("rejected");
    let report = crate::failure::error_report(&error);
    assert_eq!(report.exit_code, 1);
    report.outcome.is_some()
}

#[tokio::test]
async fn only_a_recorded_reply_ends_the_doubt_about_an_earlier_attempt() {
    let unknown = (
        503,
        r#"{"code":"unavailable","data":{"outcome":"unknown"}}"#,
    );
    let overloaded = (503, r#"{"code":"overloaded"}"#);
    let full = (507, r#"{"code":"memory_full"}"#);
    let taken = (409, r#"{"code":"seat_taken"}"#);
    for (responses, expected) in [
        ([unknown, full], true),
        ([(0, ""), full], true),
        ([overloaded, (504, "")], true),
        ([overloaded, full], false),
        ([unknown, taken], false),
    ] {
        assert_eq!(is_unknown_after(responses).await, expected, "{responses:?}");
    }
}

#[test]
fn doubt_keeps_the_exit_code_of_an_unreachable_grid() {
    let doubt = Doubt::default();
    doubt.raise_if(true);
    let error = doubt.resolve(
        Failure::Unreachable("no gateway answers".to_owned()).into(),
        None,
    );
    let report = crate::failure::error_report(&error);
    assert_eq!(
        (report.exit_code, report.outcome.as_deref()),
        (3, Some("unknown"))
    );
}

/// A gateway that gives these responses, one for each connection.
fn gateway_with(responses: Vec<(u16, &'static str)>) -> String {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = format!("http://{}", listener.local_addr().expect("bound"));
    std::thread::spawn(move || {
        for (status, body) in responses {
            let (mut socket, _) = listener.accept().expect("a client");
            let (mut request, mut byte) = (Vec::new(), [0]);
            while !request.ends_with(if request.starts_with(b"GET") {
                b"\r\n\r\n"
            } else {
                b"null"
            }) {
                socket.read_exact(&mut byte).expect("a request");
                request.extend(byte);
            }
            if status != 0 {
                write!(
                    socket,
                    "HTTP/1.1 {status} Reply\r\nconnection: close\r\n\r\n{body}"
                )
                .expect("sent");
            }
        }
    });
    address
}

#[tokio::test]
async fn a_command_begins_at_the_first_ready_gateway_if_there_is_one() {
    for (second_ready, expected) in [(200, 2), (503, 1)] {
        let first = gateway_with(vec![(503, "{}"), (200, "1")]);
        let second = gateway_with(vec![(second_ready, "{}"), (200, "2")]);
        let api = Api::new(vec![first, second], Uuid::nil()).expect("a client");
        assert_eq!(api.get::<u8>("/status").await.expect("an answer"), expected);
    }
}
