//! Tests of webhook delivery to local receivers.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use parking_lot::Mutex;
use processing_unit::Moment;
use ring::hmac;
use rustls::ServerConfig;
use rustls::pki_types::PrivateKeyDer;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;
use uuid::Uuid;

use super::*;

const BODY: &str = r#"{"type":"request.decided","what":"ü"}"#;
const NO_CONTENT: &str = "HTTP/1.1 204 No Content\r\n\r\n";
const UNAVAILABLE: &str = "HTTP/1.1 503 Service Unavailable\r\ncontent-length: 0\r\n\r\n";
const KEY: Uuid = Uuid::from_u128(5);

/// The raw requests that a receiver got.
type ReceivedRequests = Arc<Mutex<Vec<String>>>;

/// Reads a request and answers it. Returns whether the answer was read to its end.
async fn answer(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    with: &str,
    requests: &ReceivedRequests,
) -> bool {
    let (mut request, mut part) = (Vec::new(), [0; 4_096]);
    while !request.ends_with(BODY.as_bytes()) {
        match stream.read(&mut part).await {
            Ok(0) | Err(_) => return false,
            Ok(read) => request.extend_from_slice(&part[..read]),
        }
    }
    requests
        .lock()
        .push(String::from_utf8(request).expect("text"));
    stream.write_all(with.as_bytes()).await.is_ok() && stream.shutdown().await.is_ok()
}

/// A receiver that answers each request with the next of these, and the last one from then on.
async fn receiver(answers: &[&str]) -> (SocketAddr, ReceivedRequests) {
    let answers: Vec<String> = answers.iter().map(|&text| text.to_owned()).collect();
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("bound");
    let requests = ReceivedRequests::default();
    let seen = Arc::clone(&requests);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let number = seen.lock().len().min(answers.len() - 1);
            answer(stream, &answers[number], &seen).await;
        }
    });
    (address, requests)
}

fn new_sender(allowed: &[&str]) -> WebhookSender {
    let settings = WebhookSettings {
        allowed: allowed.iter().map(|&text| text.to_owned()).collect(),
        allow_http: true,
    };
    WebhookSender::new(&settings, Secrets::new(&[7; 32]))
}

fn new_webhook(url: String) -> Webhook {
    Webhook {
        receiver: Uuid::from_u128(1),
        url,
        number: 3,
        kind: "request.decided".to_owned(),
        at: Moment(Timestamp::from_millis(0)),
        body: BODY.to_owned(),
    }
}

async fn attempt_at(
    sender: &WebhookSender,
    url: String,
    (at_s, failures): (u64, u32),
) -> DeliveryOutcome {
    let attempt = JobAttempt {
        entity: Uuid::from_u128(2),
        key: KEY,
        failures,
        now: Timestamp::from_millis(at_s * 1_000 + 999),
    };
    sender
        .attempt(attempt, Timestamp::ZERO, &new_webhook(url))
        .await
}

async fn attempt_once(sender: &WebhookSender, url: String) -> DeliveryOutcome {
    attempt_at(sender, url, (0, 0)).await
}

fn delivered(status: u16) -> DeliveryOutcome {
    DeliveryOutcome::Finished(WebhookOutcome::Delivered { status })
}

/// The error of an attempt that will be retried.
fn reason(sent: DeliveryOutcome) -> String {
    match sent {
        DeliveryOutcome::Again(_, reason) => reason,
        DeliveryOutcome::Finished(outcome) => panic!("{outcome:?}"),
    }
}

fn header<'a>(request: &'a str, name: &str) -> &'a str {
    let mut lines = request.lines();
    let line = lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
    line.unwrap_or_else(|| panic!("no {name} in {request}"))
}

/// Verifies a webhook as the specification's "Verifying signatures" describes. Returns its ID and time.
fn verified<'a>(request: &'a str, secret: &str) -> (&'a str, &'a str) {
    let secret = secret.strip_prefix("whsec_").expect("a symmetric one");
    let key = STANDARD.decode(secret).expect("base64");
    let (_, body) = request.split_once("\r\n\r\n").expect("a body");
    let (id, at_s) = (
        header(request, "webhook-id"),
        header(request, "webhook-timestamp"),
    );
    let signed = format!("{id}.{at_s}.{body}");
    let key = hmac::Key::new(hmac::HMAC_SHA256, &key);
    let mut signatures = header(request, "webhook-signature").split(' ');
    let is_good = signatures.any(|signature| {
        let tag = signature
            .strip_prefix("v1,")
            .map(|tag| STANDARD.decode(tag));
        matches!(tag, Some(Ok(tag)) if hmac::verify(&key, signed.as_bytes(), &tag).is_ok())
    });
    assert!(is_good, "{request}");
    (id, at_s)
}

#[tokio::test]
async fn each_attempt_has_a_new_signature_and_the_same_id() {
    let (address, requests) = receiver(&[UNAVAILABLE, NO_CONTENT]).await;
    let sender = new_sender(&["127.0.0.1"]);
    let url = format!("http://{address}/in?from=house");
    let first = attempt_at(&sender, url.clone(), (1_700_000_000, 0)).await;
    let reason = "127.0.0.1: it answers 503 Service Unavailable".to_owned();
    assert_eq!(first, DeliveryOutcome::Again(PAUSE, reason));
    let failing = sender.failing.read();
    assert_eq!((failing.len(), failing[0].host.as_str()), (1, "127.0.0.1"));
    let second = attempt_at(&sender, url, (1_700_000_005, 1)).await;
    assert_eq!(second, delivered(204));
    assert_eq!(sender.failing.read(), []);

    let requests = requests.lock();
    let secret = sender.secrets.of(Uuid::from_u128(1));
    let tries: Vec<_> = requests
        .iter()
        .map(|request| verified(request, &secret))
        .collect();
    let same = new_webhook(String::new());
    let id = webhook_id(&same).to_string();
    let next = Webhook { number: 4, ..same };
    assert_ne!(webhook_id(&next).to_string(), id);
    assert_eq!(
        tries,
        [(id.as_str(), "1700000000"), (id.as_str(), "1700000005")]
    );
    assert!(
        requests[0].starts_with("POST /in?from=house HTTP/1.1\r\n"),
        "{}",
        requests[0]
    );
    assert_eq!(header(&requests[0], "host"), address.to_string());
}

#[tokio::test]
async fn a_receiver_that_hangs_holds_up_no_other() {
    // The kernel accepts the connection, and no process reads it.
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let hanging = format!("http://{}", listener.local_addr().expect("bound"));
    let (address, _) = receiver(&[NO_CONTENT]).await;
    let mut sender = new_sender(&["127.0.0.0/8"]);
    tokio::select! {
        biased;
        sent = attempt_once(&sender, hanging.clone()) => panic!("{sent:?}"),
        sent = attempt_once(&sender, format!("http://{address}")) => assert_eq!(sent, delivered(204)),
    }
    sender.timeout = Duration::from_millis(100);
    let reason = reason(attempt_once(&sender, hanging).await);
    assert_eq!(reason, "127.0.0.1: it does not answer within 15 s");
}

#[tokio::test]
async fn a_redirect_is_named_and_not_followed() {
    let (elsewhere, requests) = receiver(&[NO_CONTENT]).await;
    let redirect =
        format!("HTTP/1.1 301 Moved\r\nlocation: http://{elsewhere}/in?key=secret\r\n\r\n");
    let (address, _) = receiver(&[&redirect]).await;
    let sender = new_sender(&["127.0.0.0/8"]);
    let reason = reason(attempt_once(&sender, format!("http://{address}")).await);
    let expected = format!("it answers 301 Moved Permanently, to http://{elsewhere}/in: redirects");
    assert!(reason.contains(&expected), "{reason}");
    assert!(requests.lock().is_empty());
}

#[tokio::test]
async fn a_webhook_is_not_retried_after_status_410_or_with_an_invalid_url() {
    let (address, _) = receiver(&["HTTP/1.1 410 Gone\r\n\r\n"]).await;
    let sent = attempt_once(&new_sender(&["127.0.0.0/8"]), format!("http://{address}")).await;
    let refused = WebhookOutcome::Failed {
        status: Some(410),
        reason: "it answers 410 Gone".to_owned(),
    };
    assert_eq!(sent, DeliveryOutcome::Finished(refused));
    let sent = attempt_once(&new_sender(&[]), "orders.example/in".to_owned()).await;
    assert!(
        matches!(
            sent,
            DeliveryOutcome::Finished(WebhookOutcome::Failed { status: None, .. })
        ),
        "{sent:?}"
    );
}

#[tokio::test]
async fn only_the_start_of_a_long_response_is_read() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = format!("http://{}", listener.local_addr().expect("bound"));
    let answering = tokio::spawn(async move {
        let (stream, _) = listener.accept().await.expect("a connection");
        let head = "HTTP/1.1 200 OK\r\ncontent-length: 10485760\r\n\r\n";
        let long = head.to_owned() + &" ".repeat(10 << 20);
        answer(stream, &long, &ReceivedRequests::default()).await
    });
    let sent = attempt_once(&new_sender(&["127.0.0.0/8"]), url).await;
    assert_eq!(sent, delivered(200));
    assert!(!answering.await.expect("it answers"), "all of it was read");
}

#[tokio::test]
async fn a_delivery_succeeds_without_the_response_body() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = format!("http://{}", listener.local_addr().expect("bound"));
    let answering = async {
        let (mut stream, _) = listener.accept().await.expect("a connection");
        stream.read_exact(&mut [0; 64]).await.expect("a request");
        let begins = b"HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n";
        stream.write_all(begins).await.expect("written");
        // The rest never comes.
        std::future::pending::<()>().await;
    };
    let sender = new_sender(&["127.0.0.0/8"]);
    tokio::select! {
        sent = attempt_once(&sender, url) => assert_eq!(sent, delivered(200)),
        () = answering => {}
    }
}

/// Resolves every name to this machine, and counts the lookups.
fn mock_dns(sender: &mut WebhookSender) -> Arc<AtomicUsize> {
    let lookups = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&lookups);
    sender.guard.resolve = Arc::new(move |_, port| {
        counted.fetch_add(1, Ordering::Relaxed);
        let found = vec![SocketAddr::from(([127, 0, 0, 1], port))];
        Box::pin(std::future::ready(Ok(found)))
    });
    lookups
}

#[tokio::test]
async fn a_name_with_a_private_address_gets_webhooks_only_if_allowed() {
    let (address, requests) = receiver(&[NO_CONTENT]).await;
    let url = format!("http://orders.example:{}/", address.port());
    for (allowed, is_allowed) in [
        (&[][..], false),
        (&["other.example", "10.0.0.0/8"], false),
        (&["127.0.0.0/8"], true),
        (&["Orders.example"], true),
    ] {
        requests.lock().clear();
        let mut sender = new_sender(allowed);
        let lookups = mock_dns(&mut sender);
        let sent = attempt_once(&sender, url.clone()).await;
        assert_eq!(lookups.load(Ordering::Relaxed), 1, "{allowed:?}");
        assert_eq!(
            requests.lock().len(),
            usize::from(is_allowed),
            "{allowed:?}"
        );
        match is_allowed {
            true => assert_eq!(sent, delivered(204)),
            false => assert!(reason(sent).contains("webhooks.allowed"), "{allowed:?}"),
        }
    }
}

#[tokio::test]
async fn webhooks_use_tls_and_verify_the_receivers_name() {
    let made = rcgen::generate_simple_self_signed(["orders.example".to_owned()]).expect("made");
    let certificate = made.cert.der().clone();
    let key = PrivateKeyDer::Pkcs8(made.signing_key.serialize_der().into());
    let config = ServerConfig::builder_with_provider(tls::provider())
        .with_safe_default_protocol_versions()
        .expect("safe")
        .with_no_client_auth()
        .with_single_cert(vec![certificate.clone()], key);
    let acceptor = TlsAcceptor::from(Arc::new(config.expect("a certificate")));
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let port = listener.local_addr().expect("bound").port();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            if let Ok(stream) = acceptor.accept(stream).await {
                answer(stream, NO_CONTENT, &ReceivedRequests::default()).await;
            }
        }
    });

    let settings = WebhookSettings {
        allowed: vec!["127.0.0.0/8".to_owned()],
        allow_http: false,
    };
    let mut sender = WebhookSender::new(&settings, Secrets::new(&[7; 32]));
    mock_dns(&mut sender);
    let deliver = async |sender: &WebhookSender, start: &str| {
        attempt_once(sender, format!("{start}:{port}")).await
    };
    let unknown = reason(deliver(&sender, "https://orders.example").await);
    assert!(unknown.contains("certificate"), "{unknown}");
    let mut roots = RootCertStore::empty();
    roots.add(certificate).expect("a certificate");
    sender.tls = connector(roots);
    assert_eq!(
        deliver(&sender, "https://orders.example").await,
        delivered(204)
    );
    let another = reason(deliver(&sender, "https://other.example").await);
    assert!(another.contains("certificate"), "{another}");
    let open = reason(deliver(&sender, "http://orders.example").await);
    assert!(open.contains("webhooks.allow_http"), "{open}");
}

#[test]
fn deliveries_are_retried_for_three_days_and_honour_retry_after() {
    let failure = |wait_s| DeliveryFailure {
        wait: Duration::from_secs(wait_s),
        ..DeliveryFailure::from("away".to_owned())
    };
    let pause = |wait_s, failures| match failure(wait_s).next(RETRY_PERIOD_MS, failures) {
        DeliveryOutcome::Again(pause, _) => pause.as_secs(),
        DeliveryOutcome::Finished(outcome) => panic!("{outcome:?}"),
    };
    assert_eq!(
        [0, 1, 9, 10, 99].map(|failures| pause(0, failures)),
        [5, 10, 2_560, 3_600, 3_600]
    );
    assert_eq!([60, 99_999].map(|wait_s| pause(wait_s, 1)), [60, 3_600]);
    let late = |failures| failure(0).next(RETRY_PERIOD_MS + 1, failures);
    assert!(matches!(late(TRIES_MIN - 1), DeliveryOutcome::Again(..)));
    let refused = WebhookOutcome::Failed {
        status: None,
        reason: "away".to_owned(),
    };
    assert_eq!(late(TRIES_MIN), DeliveryOutcome::Finished(refused));
}
