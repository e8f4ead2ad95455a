//! An event is cancelled while the mail server is down.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use futures_util::{StreamExt as _, stream};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::operations::metrics::Scrape;
use crate::support::link::{Link, LinkState};
use crate::support::{Grid, person, short_or_full, text, wait_for};

/// The recipient and the subject of each email, in the order of arrival.
type Inbox = Arc<Mutex<Vec<(String, String)>>>;

async fn mail_server() -> (Link, Inbox) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let link = Link::new(listener.local_addr().expect("bound")).await;
    let inbox = Inbox::default();
    let receiving = Arc::clone(&inbox);
    tokio::spawn(app_providers::sandbox::serve_smtp(listener, move |mail| {
        let mail = String::from_utf8_lossy(&mail);
        let header = |name| {
            let value = mail.lines().find_map(|line| line.strip_prefix(name));
            value.expect("a header").to_owned()
        };
        let mail = (header("To: "), header("Subject: "));
        receiving.lock().expect("not poisoned").push(mail);
    }));
    (link, inbox)
}

/// Fails only if the count stops growing, however long the whole takes.
async fn wait_for_count(condition: &str, wanted: usize, count: impl AsyncFn() -> usize) {
    let mut reached = count().await;
    while reached < wanted {
        let before = reached;
        reached = wait_for(condition, async || {
            Some(count().await).filter(|now| *now > before)
        })
        .await;
    }
}

async fn sell_to(grid: &Grid, holders: usize) -> Value {
    let event = json!({
        "name": "Festival", "artist": "Band", "venue": "Field", "currency": "EUR", "max_seats_per_buyer": 1, "hold_seconds": 300,
        "starts_at": "2090-06-01T19:00:00Z", "on_sale_at": "2026-01-01T00:00:00Z",
        "sections": [{"name": "Lawn", "price": "50.00", "capacity": holders}],
    });
    let event_id = grid.post("/v1/events", person(0), event).await["event_id"].take();
    let holds = format!("/v1/events/{}/holds", text(&event_id));
    let buy = async |number: usize| {
        let buyer = person(number as u128);
        let address = json!({"mail": format!("holder{number}@example.com")});
        grid.post("/v1/person/set", buyer, address).await;
        let hold = grid.post(&holds, buyer, json!({"quantity": 1})).await;
        let confirm = format!("{holds}/{}/confirm", text(&hold["hold_id"]));
        let paid = json!({"payment_reference": number.to_string()});
        grid.post(&confirm, buyer, paid).await;
    };
    stream::iter(1..=holders).for_each_concurrent(32, buy).await;
    event_id
}

async fn queued(grid: &Grid) -> usize {
    let metrics = Scrape::of(grid.gateway(0)).await;
    (metrics.value("grid_mails_waiting") + metrics.value("grid_notifications_waiting")) as usize
}

/// Makes these emails count as failed, as an hour of rejections would.
async fn fail_some(grid: &Grid, count: usize) {
    let listed = grid.run(&["outbox", "list"]).done();
    for job in &listed.as_array().expect("a list")[..count] {
        grid.run(&["outbox", "suspend", &format!("0:{}", job["number"])])
            .done();
    }
    wait_for("the doctor names the remedy", async || {
        let findings = grid.run(&["doctor"]).json.to_string();
        findings.contains("outbox retry --all").then_some(())
    })
    .await;
}

/// The full form is larger than the outbox.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_holder_gets_the_cancellation_and_a_login_code_goes_first() {
    const FAILED: usize = 3;
    let holders = short_or_full(120, 50_000);
    let (server, inbox) = mail_server().await;
    let received = async || inbox.lock().expect("not poisoned").len();
    let folder = tempfile::tempdir().expect("temporary directory");
    let url = format!("smtp://{}", server.address);
    let arguments = ["--nodes=1", "--partitions=1", "--no-database"];
    let environment = [("SPACEGRID_MAIL__SERVER_URL", url.as_str())];
    let grid = Grid::up_without_defaults(folder.path(), &arguments, &environment);
    let event_id = sell_to(&grid, holders).await;
    wait_for_count("the confirmation codes", holders, received).await;
    wait_for("an empty outbox", async || {
        (queued(&grid).await == 0).then_some(())
    })
    .await;

    server.set(LinkState::Refused);
    inbox.lock().expect("not poisoned").clear();
    let cancel = json!({"event_id": event_id});
    grid.post("/v1/sales/cancel", person(0), cancel).await;
    wait_for_count("queued emails", holders, async || queued(&grid).await).await;
    let login = json!({"who": "late@example.com"});
    let (status, answer) = grid
        .call(0, Method::POST, "/v1/accounts/code", person(0), login)
        .await;
    assert_eq!(status, 200, "{answer}");
    fail_some(&grid, FAILED).await;

    server.set(LinkState::Open);
    wait_for_count("the emails", holders + 1 - FAILED, received).await;
    let retry = |kind| {
        grid.run(&["outbox", "retry", "--all", "--kind", kind])
            .done()
    };
    assert_eq!(retry("refund")["retried"], 0);
    assert_eq!(retry("mail")["retried"], FAILED);
    wait_for_count("the retried emails", holders + 1, received).await;
    grid.stop().await;

    let inbox = inbox.lock().expect("not poisoned");
    let code = inbox.iter().position(|(to, _)| to.contains("late@"));
    eprintln!("the login code was email {code:?} of {}", inbox.len());
    assert!(code.is_some_and(|place| place < 20), "{code:?}");
    let cancellations = inbox
        .iter()
        .filter(|(_, subject)| subject == "Festival is cancelled");
    let notified: BTreeSet<_> = cancellations.map(|(to, _)| to).collect();
    assert_eq!((notified.len(), inbox.len()), (holders, holders + 1));
}
