//! Tests of units' requests against a local mock service.

use grid_config::WebhookSettings;
use grid_core::Timestamp;
use processing_unit::jobs::decode_result;
use processing_unit::units::requests::{Response, Route};
use processing_unit::units::{Address, Json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket};
use uuid::Uuid;

use super::*;
use crate::webhooks::{Secrets, WebhookSender};

const BODY: &str = r#"{"amount":5}"#;
const SECRET: &str = "the/secret-of-this-test";

struct Mock {
    caller: ServiceCaller,
    url: String,
    request: ServiceRequest,
    /// The status and body of the next responses. The service hangs without them.
    response: Arc<Mutex<Option<String>>>,
    received: Arc<Mutex<Vec<String>>>,
}

fn json(text: &str) -> Json {
    Json::parse(text.as_bytes(), 1_000).unwrap()
}

fn accepted(output: &str) -> Result<ServiceResult, String> {
    Ok(ServiceResult::Answered(Response::Ok(json(output))))
}

impl Mock {
    async fn new() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let origin = format!("http://{}", listener.local_addr().unwrap());
        let mut caller =
            WebhookSender::new(&WebhookSettings::default(), Secrets::new(&[7; 32])).services;
        let url = format!("{origin}/v1/?a=1");
        caller.sections.push(ServiceSettings {
            origin,
            ..ServiceSettings::default()
        });
        let request = ServiceRequest {
            key: Uuid::from_u128(9),
            from: Address::parse("shop/order/1").unwrap(),
            service: "payments".to_owned(),
            route: Route::parse("").unwrap(),
            input: json(BODY),
            at: Timestamp::from_millis(caller.started_ms),
            timeout_ms: 60_000,
            may_send: true,
        };
        let mock = Self {
            caller,
            url,
            request,
            response: Arc::default(),
            received: Arc::default(),
        };
        let (response, received) = (Arc::clone(&mock.response), Arc::clone(&mock.received));
        tokio::spawn(async move {
            'connections: while let Ok((mut stream, _)) = listener.accept().await {
                let mut request = Vec::new();
                while !request.ends_with(BODY.as_bytes()) {
                    match stream.read_u8().await {
                        Ok(byte) => request.push(byte),
                        Err(_) => continue 'connections,
                    }
                }
                received.lock().push(String::from_utf8(request).unwrap());
                let text = response.lock().clone().unwrap_or_default();
                let _ = stream.write_all(text.as_bytes()).await;
                let _ = stream.read_u8().await;
            }
        });
        mock
    }

    /// The job's result, or the error of an attempt that will be repeated.
    async fn attempt(&self, age_ms: u64) -> Result<ServiceResult, String> {
        let attempt = JobAttempt {
            entity: Uuid::nil(),
            key: Uuid::nil(),
            failures: 0,
            now: self.request.at + age_ms,
        };
        match self
            .caller
            .attempt(attempt, Some(&self.url), &self.request)
            .await
        {
            Step::Done(result) => Ok(decode_result(Some(&result)).unwrap()),
            Step::Unreachable(_, reason) => Err(reason),
            other => panic!("{other:?}"),
        }
    }

    async fn answer(&self, status: u16, body: &str) -> Result<ServiceResult, String> {
        let length = body.len();
        *self.response.lock() = Some(format!(
            "HTTP/1.1 {status} X\r\ncontent-length: {length}\r\n\r\n{body}"
        ));
        self.attempt(0).await
    }

    fn last(&self) -> String {
        self.received.lock().last().cloned().unwrap_or_default()
    }
}

#[tokio::test]
async fn a_service_that_hangs_gets_the_same_request_until_it_answers() {
    let mut mock = Mock::new().await;
    mock.request.timeout_ms = 1;
    assert!(
        mock.attempt(0)
            .await
            .unwrap_err()
            .contains("does not answer")
    );
    mock.request.timeout_ms = 60_000;
    for status in [401, 404, 409, 429, 500] {
        let reason = mock.answer(status, "{}").await.unwrap_err();
        assert!(reason.contains(&format!("it answers {status}")), "{reason}");
    }
    assert_eq!(
        mock.answer(201, "\u{feff}{ \"id\": 1 }\n").await,
        accepted(r#"{"id":1}"#)
    );
    let last = mock.last();
    assert!(last.starts_with("POST /v1/?a=1 "), "{last}");
    assert!(last.contains(&format!("idempotency-key: {}", mock.request.key)));
    assert!(
        mock.received
            .lock()
            .drain(..)
            .all(|request| request == last)
    );

    let too_old = mock.attempt(RETRY_PERIOD_MS + 1).await;
    assert_eq!(too_old, Ok(ServiceResult::Failed(KEY_EXPIRED.to_owned())));
    assert_eq!(mock.last(), "");
}

#[tokio::test]
async fn rejections_and_unusable_answers_name_their_cause() {
    let mut mock = Mock::new().await;
    mock.request.route = Route::parse("PUT /charges/7?b=2").unwrap();
    assert_eq!(mock.answer(204, "").await, accepted("null"));
    assert!(mock.last().starts_with("PUT /v1/charges/7?a=1&b=2 "));
    for (status, body, code, message) in [
        (
            402,
            r#"{"error":{"code":"declined","message":"No."}}"#,
            "declined",
            "No.",
        ),
        (
            404,
            r#"{"code":"Not Found","detail":"No."}"#,
            "http_404",
            "No.",
        ),
        (400, "bad", "http_400", "bad"),
    ] {
        let (code, message) = (code.to_owned(), message.to_owned());
        let expected = ServiceResult::Answered(Response::Rejected { code, message });
        assert_eq!(mock.answer(status, body).await, Ok(expected));
    }
    // The rest of this body never comes, so reading it all would time out.
    let start = "1".repeat(100_000);
    *mock.response.lock() = Some(format!(
        "HTTP/1.1 200 OK\r\ncontent-length: 100000000\r\n\r\n{start}"
    ));
    for (result, cause) in [
        (mock.attempt(0).await, "longer than 65536 bytes"),
        (mock.answer(200, "<html>").await, "not valid JSON"),
        (mock.answer(307, "").await, "redirects are not followed"),
    ] {
        assert!(
            matches!(&result, Ok(ServiceResult::Failed(reason)) if reason.contains(cause)),
            "{result:?}"
        );
    }
}

#[tokio::test]
async fn a_request_counts_as_not_sent_only_if_no_node_can_have_sent_it() {
    let mut mock = Mock::new().await;
    mock.request.may_send = false;
    assert_eq!(mock.attempt(0).await, Ok(ServiceResult::Reachable));
    assert_eq!(mock.last(), "");

    let closed = TcpSocket::new_v4().unwrap();
    closed.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    mock.url = format!("http://{}", closed.local_addr().unwrap());
    mock.caller.sections[0].origin.clone_from(&mock.url);
    assert!(mock.attempt(0).await.is_err());
    for age_ms in [59_900, 60_000] {
        assert!(matches!(
            mock.attempt(age_ms).await,
            Ok(ServiceResult::NotSent(_))
        ));
    }
    mock.request.may_send = true;
    assert!(mock.attempt(60_000).await.is_err(), "an earlier leader");
    mock.request.may_send = false;
    mock.caller.started_ms += 1;
    assert!(
        mock.attempt(60_000).await.is_err(),
        "the grid before a restore"
    );
}

#[tokio::test]
async fn secret_headers_reach_only_their_origin_and_never_the_log() {
    let (mut mock, mut other) = (Mock::new().await, Mock::new().await);
    let file = tempfile::NamedTempFile::new().unwrap();
    mock.caller.sections[0].headers_file = Some(file.path().to_owned());
    tokio::fs::write(file.path(), SECRET).await.unwrap();
    let reason = mock.answer(200, "").await.unwrap_err();
    assert!(
        reason.contains("line 1") && !reason.contains(SECRET),
        "{reason}"
    );

    let saved = format!("\u{feff}# live\r\nAuthorization: Bearer {SECRET}\r\n\r\n");
    tokio::fs::write(file.path(), saved).await.unwrap();
    let echo = format!(r#"["{SECRET}","{}"]"#, SECRET.replace('/', r"\/"));
    assert_eq!(
        mock.answer(200, &echo).await,
        accepted(r#"["[secret]","[secret]"]"#)
    );
    assert!(
        mock.last()
            .contains(&format!("authorization: Bearer {SECRET}\r\n"))
    );

    other.caller.sections.push(mock.caller.sections[0].clone());
    assert_eq!(other.answer(200, "").await, accepted("null"));
    assert!(!other.last().contains(SECRET));

    mock.caller.sections[0].units = vec!["bank".to_owned()];
    assert!(
        mock.answer(200, "")
            .await
            .unwrap_err()
            .contains("allow_http")
    );
}
