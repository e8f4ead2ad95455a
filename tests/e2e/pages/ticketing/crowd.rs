//! Keeps the requests of `grid load crowd` in step with the pages. Timers and retries repeat requests on a slow machine, so the
//! test compares their kinds, and not their numbers.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use uuid::Uuid;

use super::tickets::{MAIL, click, fill, go_to_pay};
use crate::pages::accounts::login::offer;
use crate::pages::{PHONE, await_event_page, has_text, in_hours, shows};
use crate::support::browser::{Browser, Page, chromium};
use crate::support::{Grid, text};

const VISIT: &str = include_str!("../../../../benches/visits/pages.txt");
/// The actions that depend on timing, or that this buyer does not take.
const OPTIONAL_ACTIONS: [&str; 8] = [
    "[request_code]",
    "[confirm_mail]",
    "[log_in]",
    "[fast_map]",
    "[slow_map]",
    "[read_queue]",
    "[edit]",
    "[unconfirmed]",
];
const NOT_COMPARED: [&str; 4] = [
    // The load generator sends these for each WebSocket.
    "POST /v1/ws-tickets",
    "GET /v1/ws?ticket",
    // A headless browser may not need these.
    "GET /web/icon.svg?v",
    "GET /web/site.webmanifest",
];
const RECORD_MESSAGES: &str = "{
    const send = WebSocket.prototype.send;
    WebSocket.prototype.send = function (text) {
        sessionStorage.sent = `${sessionStorage.sent ?? ''}SEND ${text}\\n`;
        send.call(this, text);
    };
}";

/// What the browser has sent on each connection.
type Recording = Arc<Mutex<Vec<Vec<u8>>>>;

/// Unlike the page's own records, a relay sees the service worker's requests, and none that a cache has served.
async fn relay(listener: TcpListener, gateway: String, recording: Recording) {
    for connection in 0_usize.. {
        let (browser, _) = listener.accept().await.expect("a connection");
        let Ok(server) = TcpStream::connect(&gateway).await else {
            return;
        };
        let (mut from_browser, mut to_browser) = browser.into_split();
        let (mut from_server, mut to_server) = server.into_split();
        recording.lock().expect("not poisoned").push(Vec::new());
        let recording = Arc::clone(&recording);
        tokio::spawn(async move { tokio::io::copy(&mut from_server, &mut to_browser).await });
        tokio::spawn(async move {
            let mut buffer = vec![0_u8; 4_096];
            while let Ok(count @ 1..) = from_browser.read(&mut buffer).await {
                recording.lock().expect("not poisoned")[connection]
                    .extend_from_slice(&buffer[..count]);
                if to_server.write_all(&buffer[..count]).await.is_err() {
                    break;
                }
            }
        });
    }
}

/// The recorded HTTP requests, as steps of a visit.
fn http_steps(recording: &Recording) -> Vec<String> {
    let bytes = recording.lock().expect("not poisoned").concat();
    let sent = String::from_utf8_lossy(&bytes);
    let lines = sent
        .lines()
        .filter_map(|line| line.strip_suffix(" HTTP/1.1"));
    let steps = lines.map(|line| {
        // The previous request's body has no line break.
        let starts = ["GET /", "POST /", "PUT /", "DELETE /"].map(|start| line.rfind(start));
        line[starts.into_iter().flatten().max().expect("a method")..].to_owned()
    });
    steps.collect()
}

/// The method, the path without IDs, and the names of the parameters.
fn request_kind(method: &str, target: &str) -> String {
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let is_id = |part: &str| part.starts_with('$') || Uuid::try_parse(part).is_ok();
    let parts: Vec<&str> = path
        .split('/')
        .map(|part| if is_id(part) { "ID" } else { part })
        .collect();
    let names: Vec<&str> = query
        .split('&')
        .filter_map(|pair| pair.split('=').next())
        .collect();
    let kind = format!("{method} {}?{}", parts.join("/"), names.join("&"));
    kind.trim_end_matches('?').to_owned()
}

/// The type, the topic and the names of the fields, except for what the load generator adds by itself.
fn message_kind(message: &str) -> Option<String> {
    let message: Value = serde_json::from_str(message).expect("JSON");
    let objects = [&message, &message["data"]]
        .into_iter()
        .filter_map(Value::as_object);
    let mut names: BTreeSet<&str> = objects
        .flat_map(|object| object.keys())
        .map(String::as_str)
        .collect();
    names.retain(|name| !matches!(*name, "type" | "id" | "key" | "from" | "epoch"));
    names.extend(message["topic"].as_str());
    (message["type"] != "ping").then(|| format!("{} {names:?}", message["type"]))
}

fn kinds(step: &str) -> Vec<String> {
    let mut all: Vec<String> = match step.split_once(' ') {
        None | Some(("#", _)) => Vec::new(),
        Some(("SEND", message)) => message_kind(message).into_iter().collect(),
        Some(("POST", rest)) => Vec::from_iter(
            rest.split(' ')
                .next()
                .map(|path| request_kind("POST", path)),
        ),
        Some((method, targets)) => targets
            .split(' ')
            .map(|target| request_kind(method, target))
            .collect(),
    };
    all.retain(|kind| !NOT_COMPARED.contains(&kind.as_str()));
    all
}

async fn buy(page: &mut Page, site: &str, event: &str) {
    page.call("Page.enable", json!({})).await;
    page.call(
        "Page.addScriptToEvaluateOnNewDocument",
        json!({"source": RECORD_MESSAGES}),
    )
    .await;
    page.call(
        "Page.navigate",
        json!({"url": format!("{site}/event/{event}")}),
    )
    .await;
    click(page, "#queue:not([hidden]) #queue-join").await;
    await_event_page(page).await;
    page.until(&has_text("queue-state", "It is your turn"))
        .await;
    click(page, "#best:enabled").await;
    page.until(&shows("#held li", 2)).await;
    // The hold's countdown replaces that of the pass.
    page.until("getComputedStyle(document.getElementById('pass')).display === 'none'")
        .await;
    // The warning before a login costs no request, and the purchase continues.
    click(page, "#frame-login").await;
    click(page, "#finish-dialog[open] button[value=stay]").await;
    fill(page, "buyer-name", "Alex Buyer").await;
    fill(page, "buyer-mail", MAIL).await;
    go_to_pay(page, "#confirm").await;
    click(page, "button[value=pay]").await;
    click(page, "a.button").await;
    page.until(&shows("ul.tickets > li", 2)).await;
    page.eval("navigator.serviceWorker.ready.then(() => true)")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_crowd_scenario_makes_the_requests_of_the_pages() {
    let Some(program) = chromium() else {
        return;
    };
    let folder = tempfile::tempdir().expect("temporary directory");
    let environment = [
        ("SPACEGRID_GATEWAY__IDENTITY__MODE", "token"),
        ("SPACEGRID_GATEWAY__IDENTITY__GUESTS_MAY_BUY", "true"),
    ];
    let arguments = ["--no-database", "--nodes=1", "--demo", "--demo-pictures=0"];
    let grid = Grid::up_with_env(&folder.path().join("data"), &arguments, &environment);
    // With one price, unlike in an arena, a hold would name its total.
    let body = json!({
        "name": "The big night", "artist": "Everybody", "venue": "Arena", "currency": "EUR",
        "starts_at": in_hours(48), "on_sale_at": in_hours(-1), "max_seats_per_buyer": 2,
        "sections": [
            {"name": "Floor", "price": "80.00", "rows": [{"name": "A", "seats": 12}]},
            {"name": "Balcony", "price": "40.00", "rows": [{"name": "A", "seats": 12}]}
        ]
    });
    let created = offer(&grid, "/v1/events", body).await;
    let event = text(&created["event_id"]);
    let room = format!("/v1/events/{event}/waiting-room");
    offer(&grid, &room, json!({"rate_per_minute": 6_000})).await;
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let site = format!("http://{}", listener.local_addr().expect("bound"));
    let gateway = grid.gateway(0).trim_start_matches("http://").to_owned();
    let recording = Recording::default();
    tokio::spawn(relay(listener, gateway, Arc::clone(&recording)));

    let browser = Browser::start(&program);
    let mut page = browser.page("about:blank", PHONE).await;
    Box::pin(buy(&mut page, &site, event)).await;
    let messages = page.eval("sessionStorage.sent").await;
    let steps = format!("{}\n{}", http_steps(&recording).join("\n"), text(&messages));
    println!("{steps}");

    let sent: BTreeSet<String> = steps.lines().flat_map(kinds).collect();
    let listed: BTreeSet<String> = VISIT.lines().flat_map(kinds).collect();
    let actions = VISIT.split("\n\n").filter(|action| {
        !OPTIONAL_ACTIONS
            .iter()
            .any(|name| action.starts_with(*name))
    });
    let required: BTreeSet<String> = actions.flat_map(str::lines).flat_map(kinds).collect();
    let (missing, unused) = (&sent - &listed, &required - &sent);
    assert!(
        missing.is_empty() && unused.is_empty(),
        "in benches/visits/pages.txt, add {missing:#?} and remove {unused:#?}"
    );
    grid.stop().await;
}
