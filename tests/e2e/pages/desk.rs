//! A support request on a phone: filed about a ticket, answered and discussed at the desk, resolved with a refund, and reported by
//! an outgoing webhook.

use axum::body::Bytes;
use axum::http::{HeaderMap, StatusCode};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::hmac;
use serde_json::{Value, json};
use tokio::sync::mpsc;

use super::ticketing::tickets::{click, go_to_pay, hold_seats, pay_at_provider};
use super::{Browser, Grid, PHONE, Page, assert_usable, chromium, has_text, shows};
use crate::pages::node_count;
use crate::support::{person, text, wait_for};

/// Allows outgoing webhooks to this test's server.
const WEBHOOK_SETTINGS: [(&str, &str); 2] = [
    ("SPACEGRID_SIGNALS__ALLOWED", r#"["127.0.0.1"]"#),
    ("SPACEGRID_SIGNALS__ALLOW_HTTP", "true"),
];

/// A webhook receiver that rejects the first delivery, and accepts all others.
struct Receiver {
    deliveries: mpsc::Receiver<(HeaderMap, Bytes)>,
    key: hmac::Key,
}

impl Receiver {
    async fn of(grid: &Grid) -> Self {
        let (sender, deliveries) = mpsc::channel(8);
        let is_first = std::sync::Arc::new(std::sync::atomic::AtomicBool::new(true));
        let receive = async move |headers: HeaderMap, body: Bytes| {
            sender
                .send((headers, body))
                .await
                .expect("the test listens");
            match is_first.swap(false, std::sync::atomic::Ordering::Relaxed) {
                true => StatusCode::UNPROCESSABLE_ENTITY,
                false => StatusCode::NO_CONTENT,
            }
        };
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0")
            .await
            .expect("a port");
        let url = format!("http://{}/", listener.local_addr().expect("bound"));
        let server = axum::Router::new().route("/", axum::routing::post(receive));
        tokio::spawn(axum::serve(listener, server).into_future());
        let settings = json!({"receivers": [{"name": "Books", "url": url}]}).to_string();
        let saved = grid
            .run(&["call", "set_receivers", "--with", &settings])
            .done();
        let secret = grid
            .run(&["outbox", "secret", text(&saved["receivers"][0])])
            .done();
        let secret = STANDARD.decode(text(&secret["secret"]).trim_start_matches("whsec_"));
        let key = hmac::Key::new(hmac::HMAC_SHA256, &secret.expect("base64"));
        Self { deliveries, key }
    }

    /// The ID and the body of the next webhook, which must be signed.
    async fn next(&mut self) -> (String, Value) {
        let (headers, body) = wait_for("a webhook", async || self.deliveries.try_recv().ok()).await;
        let header = |name: &str| headers[name].to_str().expect("text");
        let head = format!("{}.{}.", header("webhook-id"), header("webhook-timestamp"));
        let signature = hmac::sign(&self.key, &[head.as_bytes(), &body].concat());
        assert_eq!(
            header("webhook-signature"),
            format!("v1,{}", STANDARD.encode(signature))
        );
        (
            header("webhook-id").to_owned(),
            serde_json::from_slice(&body).expect("JSON"),
        )
    }
}

/// Adds a second agent, who already has an open request.
async fn keep_another_busy(grid: &Grid) {
    let (eve, client) = (person(2), person(3));
    let settings = json!({"staff": [{"user": eve, "role": "agent"}]}).to_string();
    grid.run(&["call", "set_desk", "--with", &settings]).done();
    grid.post(
        "/v1/desk/present",
        eve,
        json!({"name": "Eve", "for_s": 600}),
    )
    .await;
    let question = json!({"subject": "Parking", "text": "Is there any?"});
    let filed = grid.post("/v1/requests/file", client, question).await;
    let answer = json!({"request_id": filed["request_id"], "text": "Let me ask"});
    grid.post("/v1/requests/write", eve, answer).await;
}

/// Types into a field, and submits its form with the button.
async fn send(page: &mut Page, field: &str, text: &str) {
    page.eval(&format!("document.getElementById({field:?}).focus()"))
        .await;
    page.write(text).await;
    page.eval("document.activeElement.form.querySelector('button[type=submit]').click()")
        .await;
}

/// Buys a seat, and files a support request about its ticket.
async fn buy_and_open_request(client: &mut Page) {
    hold_seats(client, 1).await;
    go_to_pay(client, "#confirm").await;
    pay_at_provider(client).await;
    client.until(&shows("ul.tickets > li", 1)).await;
    click(client, "ul.tickets a.button").await;
    client
        .until("document.getElementById('about-what')?.selectedOptions[0]?.textContent.includes('Northern Lights')")
        .await;
    assert_usable(client).await;
    client.screenshot("desk-1-asking.png").await;
    send(client, "question", "Can I come <b>later</b>? 🙏").await;
    client
        .until(&has_text("messages", "<b>later</b>? 🙏"))
        .await;
    client.until(&has_text("request-status", "Sent")).await;
    assert_usable(client).await;
}

/// The agent with the fewest requests is assigned the new one, and opens it.
async fn open(staff: &mut Page) {
    staff
        .until(&has_text("mine", "Can I come <b>later</b>?"))
        .await;
    assert_usable(staff).await;
    staff.screenshot("desk-2-waiting.png").await;
    click(staff, "#mine a").await;
    staff.until(&shows("#messages .client", 1)).await;
}

/// The receiver has rejected the webhook. A team lead sees the failure, and retries the delivery.
async fn retry_webhook(staff: &mut Page, receiver: &mut Receiver) {
    let rejected = receiver.next().await;
    assert_eq!(rejected.1["type"], "request.solved");
    click(staff, "#back").await;
    click(staff, "#views a[href$=settings]").await;
    staff.until(&has_text("receivers", "failed")).await;
    staff
        .eval("document.getElementById('receivers').scrollIntoView()")
        .await;
    assert_usable(staff).await;
    staff.screenshot("desk-6-not-taken.png").await;
    click(staff, ".signals button").await;
    assert_eq!(receiver.next().await, rejected);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_support_request_about_a_ticket_is_answered_and_refunded() {
    let Some(program) = chromium() else {
        return;
    };
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with_env(
        &folder.path().join("data"),
        &["--no-database", "--demo", node_count()],
        &WEBHOOK_SETTINGS,
    );
    let mut receiver = Receiver::of(&grid).await;
    keep_another_busy(&grid).await;
    let browser = Browser::start(&program);
    let desk = format!("{}/desk", grid.last_gateway());
    let mut staff = browser.page(&desk, PHONE).await;
    click(&mut staff, "#join-part:not([hidden]) button").await;
    staff
        .until("document.getElementById('be-there').ariaPressed === 'true'")
        .await;
    let mut client = browser.page(grid.gateway(0), PHONE).await;
    buy_and_open_request(&mut client).await;
    open(&mut staff).await;

    send(&mut staff, "message", "Until nine. Shall we refund it?").await;
    client.until(&has_text("messages", "Until nine.")).await;
    send(&mut client, "message", "Yes, please").await;
    staff.until(&has_text("messages", "Yes, please")).await;
    click(&mut staff, "#as-note").await;
    send(&mut staff, "message", "Came by bus").await;
    staff.until(&shows("#messages .note", 1)).await;
    assert_usable(&mut staff).await;
    staff.screenshot("desk-3-talking.png").await;

    click(&mut staff, "#facts summary").await;
    staff.until(&has_text("known", "lowest workload")).await;
    click(&mut staff, "#refund").await;
    staff
        .until("document.getElementById('refund-dialog').open")
        .await;
    staff
        .until("/€\\d+\\.00 for /.test(document.getElementById('refund-text').textContent)")
        .await;
    staff.screenshot("desk-4-money-back.png").await;
    click(&mut staff, "#refund-dialog button[value=yes]").await;
    staff.until(&has_text("known", "refunded")).await;
    staff.until(&has_text("head-line", "Solved")).await;

    client.until(&has_text("request-status", "Solved")).await;
    // The client does not see internal notes.
    assert_eq!(client.eval(&shows("#messages li", 3)).await, true);
    client.screenshot("desk-5-solved.png").await;
    retry_webhook(&mut staff, &mut receiver).await;
    client.assert_clean();
    staff.assert_clean();
    client.eval("location.assign('/orders')").await;
    client.until(&has_text("past", "refunded")).await;
    grid.stop().await;
}
