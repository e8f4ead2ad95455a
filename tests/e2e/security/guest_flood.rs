//! 200 guests send the largest bodies and as many requests as they can, while a customer buys a ticket and contacts support.
//!
//! The guests share out the kinds of flood. With `TEST_CASE=N` all of them send kind N, counted from 0.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use futures_util::{SinkExt, StreamExt};
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio_tungstenite::connect_async;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::{Bytes, Message};

use crate::support::nodes::NODES;
use crate::support::{Grid, TIMEOUT, person, short_or_full, text, wait_for};

const GUESTS: usize = 200;
const GROWTH_BYTES_MAX: u64 = 200_000_000;
/// The cap on further allocations. It counts address space, which includes the untouched stacks of threads.
const CAP_BYTES: u64 = 512 << 20;
/// Each guest has an address of its own behind the proxy, so that the limits per address do not stop the flood.
const SETTINGS: &str = "[gateway.identity]\nmode = \"token\"\nguests_may_buy = true\ntrusted_proxies = [\"127.0.0.1\"]\n";

#[derive(Clone)]
struct User {
    http: reqwest::Client,
    gateway: String,
    address: String,
    token: String,
}

impl User {
    fn request(&self, method: Method, path: &str) -> RequestBuilder {
        let request = self.http.request(method, format!("{}{path}", self.gateway));
        let request = request.header("x-forwarded-for", &self.address);
        match self.token.is_empty() {
            true => request,
            false => request.bearer_auth(&self.token),
        }
    }

    /// Retries under one idempotency key while the grid is overloaded, as client libraries do.
    async fn call(&self, method: Method, path: &str, body: Value) -> Value {
        static KEYS: AtomicUsize = AtomicUsize::new(0);
        let key = KEYS.fetch_add(1, Ordering::Relaxed).to_string();
        wait_for(path, async || {
            let request = self.request(method.clone(), path).json(&body);
            let response = request.header("idempotency-key", &key).send().await;
            let response = response.expect("a response");
            let status = response.status();
            let answer: Value = response.json().await.expect("JSON");
            let is_busy = status == 503 || answer["code"] == "rate_limited";
            assert!(status.is_success() || is_busy, "{path}: {answer}");
            status.is_success().then_some(answer)
        })
        .await
    }

    async fn post(&self, path: &str, body: Value) -> Value {
        self.call(Method::POST, path, body).await
    }

    async fn new_guest(&self, gateway: &str, number: usize) -> Self {
        let mut guest = Self {
            http: self.http.clone(),
            gateway: gateway.to_owned(),
            address: format!("198.51.100.{number}"),
            token: String::new(),
        };
        guest.token = text(&guest.post("/v1/guests", json!({})).await["access_token"]).to_owned();
        guest
    }
}

/// The request that one guest repeats.
#[derive(Clone)]
enum Flood {
    Http(String, Bytes),
    /// Sent without waiting for replies.
    Socket(Message),
    /// New requests and the longest messages.
    Desk,
}

/// `start`, then as many small objects as fit into `bytes`, then `end`. Such objects take the most memory when parsed.
fn filled(start: &str, bytes: usize, end: &str) -> String {
    let row = r#"{"name":"1","seats":1}"#;
    let count = (bytes - start.len() - end.len()) / (row.len() + 1) - 1;
    format!("{start}{}{row}{end}", format!("{row},").repeat(count))
}

fn floods(event: &str) -> Vec<Flood> {
    let http = |path: &str, body: String| Flood::Http(path.to_owned(), body.into());
    let socket = |message: String| Flood::Socket(Message::text(message));
    let (id, rows) = (
        format!(r#""event_id":"{event}""#),
        r#""add":[{"name":"A","price":"1","rows":["#,
    );
    let holds = format!("/v1/events/{event}/holds");
    let note = json!({"request_id": person(9), "text": "x".repeat(16_000)});
    let release = json!({"type": "release_hold", "id": 1, "event_id": event, "hold_id": person(9)});
    vec![
        http(
            "/v1/shows/hall",
            filled(&format!("{{{id},{rows}"), 16 << 20, "]}]}"),
        ),
        http(
            "/v1/shows/hall",
            filled(&format!("{{{rows}"), 16 << 20, &format!("]}}],{id}}}")),
        ),
        http(
            "/v1/halls/read",
            format!(
                r#"{{"currency":"EUR","file":"{}"}}"#,
                "A".repeat(16_000_000)
            ),
        ),
        http(
            "/v1/shows/edit",
            filled(&format!(r#"{{{id},"groups":["#), 256 << 10, "]}"),
        ),
        http(
            &holds,
            filled(r#"{"quantity":0,"other":["#, 256 << 10, "]}"),
        ),
        http(
            "/v1/guests/return",
            filled(r#"{"link":"","other":["#, 256 << 10, "]}"),
        ),
        socket(filled(
            &format!(r#"{{"type":"edit_hall","id":1,"data":{{{id},{rows}"#),
            64 << 10,
            "]}]}}",
        )),
        socket(json!({"type": "write_note", "id": 1, "data": note}).to_string()),
        socket(json!({"type": "batch", "id": 1, "calls": vec![release; 256]}).to_string()),
        Flood::Desk,
    ]
}

/// Runs until it is aborted, and counts the responses.
async fn run(guest: User, flood: Flood, responses: Arc<AtomicUsize>) {
    let post = async |path: &str, body: Bytes| {
        // The gateway may close a connection on which it has rejected a body.
        let response = guest
            .request(Method::POST, path)
            .body(body)
            .send()
            .await
            .ok()?;
        responses.fetch_add(1, Ordering::Relaxed);
        response.json::<Value>().await.ok()
    };
    let mut request_id = json!(person(9));
    for round in 0..u64::MAX {
        match &flood {
            Flood::Http(path, body) => drop(post(path, body.clone()).await),
            Flood::Socket(message) => flood_socket(&guest, message, &responses).await,
            Flood::Desk => {
                let words = format!("{:04}", round % 10_000).repeat(1_000);
                let request = json!({"subject": "Hello", "text": words}).to_string();
                let filed = post("/v1/requests/file", request.into()).await;
                if let Some(id) = filed.as_ref().and_then(|filed| filed.get("request_id")) {
                    request_id = id.clone();
                }
                let message = json!({"request_id": request_id, "text": words.replace('0', "x")});
                post("/v1/requests/write", message.to_string().into()).await;
            }
        }
    }
}

async fn flood_socket(guest: &User, message: &Message, responses: &AtomicUsize) {
    let url = format!("{}/v1/ws", guest.gateway.replacen("http", "ws", 1));
    let mut request = url.into_client_request().expect("a request");
    for (name, value) in [
        ("sec-websocket-protocol", gateway::SUBPROTOCOL),
        ("authorization", &format!("Bearer {}", guest.token)),
        ("x-forwarded-for", &guest.address),
    ] {
        request
            .headers_mut()
            .insert(name, value.parse().expect("a header"));
    }
    let Ok((socket, _)) = connect_async(request).await else {
        return;
    };
    let (mut sink, mut stream) = socket.split();
    tokio::select! {
        () = async { while sink.send(message.clone()).await.is_ok() {} } => {}
        () = async {
            while let Some(Ok(_)) = stream.next().await {
                responses.fetch_add(1, Ordering::Relaxed);
            }
        } => {}
    }
}

/// A figure of `/proc/PID/status`, in bytes.
fn memory(pid: i32, name: &str) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).expect("the process runs");
    let line = status.lines().find_map(|line| line.strip_prefix(name));
    let kib = line.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok());
    kib.expect("a size") << 10
}

/// Makes the process's allocations fail, and so end it, once it has taken [`CAP_BYTES`] more.
fn cap_memory(pid: i32) {
    let limit = memory(pid, "VmData:") + CAP_BYTES;
    let mut prlimit = std::process::Command::new("prlimit");
    prlimit.args([format!("--pid={pid}"), format!("--data={limit}")]);
    assert!(prlimit.status().expect("util-linux").success());
}

async fn buy_and_open_request(customer: &User, (cashier, agent): (&User, &User), event: &str) {
    let holds = format!("/v1/events/{event}/holds");
    let held = customer.post(&holds, json!({"quantity": 1})).await;
    let confirm = format!("{holds}/{}/confirm", text(&held["hold_id"]));
    let paid = json!({"payment_reference": "paid"});
    cashier.post(&confirm, paid.clone()).await;
    assert!(customer.post(&confirm, paid).await["tickets"][0]["code"].is_string());

    let question = json!({"subject": "My seat", "text": "Can I see the stage? ".repeat(180)});
    let filed = customer.post("/v1/requests/file", question).await;
    let (id, answer) = (text(&filed["request_id"]), "Yes, you can.".repeat(250));
    agent
        .post(
            "/v1/requests/write",
            json!({"request_id": id, "text": answer}),
        )
        .await;
    let path = format!("/v1/request?request_id={id}");
    let chat = customer.call(Method::GET, &path, json!({})).await;
    assert_eq!(chat["messages"][1]["text"], answer);
}

#[test]
fn a_flood_of_guests_grows_no_node_by_200_mb_while_a_customer_is_served() {
    // The flood has a runtime of its own, so that the customer waits only for the grid.
    let runtime = || {
        tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
    };
    let (own, of_guests) = (runtime().expect("a runtime"), runtime().expect("a runtime"));
    own.block_on(flood_and_buy(of_guests.handle()));
}

async fn flood_and_buy(of_guests: &tokio::runtime::Handle) {
    let folder = tempfile::tempdir().expect("temporary directory");
    let config = folder.path().join("public.toml");
    std::fs::write(&config, SETTINGS).expect("written");
    let arguments = [
        "--no-database",
        "--config",
        config.to_str().expect("a plain path"),
    ];
    let grid = Grid::up_with(&folder.path().join("data"), &arguments);
    let client = || {
        http_client::plain_builder()
            .timeout(TIMEOUT)
            .build()
            .expect("a client")
    };
    let http = client();
    let [manager, cashier, agent] =
        [(1, "manager"), (2, "cashier"), (3, "bidder")].map(|(number, role)| {
            let user = person(number).to_string();
            let issued = grid.run(&[
                "token", "issue", "--user", &user, "--roles", role, "--ttl", "1h",
            ]);
            User {
                http: http.clone(),
                gateway: grid.gateway(0).to_owned(),
                address: "203.0.113.1".to_owned(),
                token: text(&issued.done()["token"]).to_owned(),
            }
        });
    let staff = json!({"staff": [{"user": person(3), "role": "agent"}]});
    manager.post("/v1/desk/set", staff).await;
    let concert = json!({
        "name": "Concert", "starts_at": "2099-01-01T00:00:00Z", "on_sale_at": "2020-01-01T00:00:00Z",
        "currency": "EUR", "max_seats_per_buyer": 8, "hold_seconds": 600,
        "sections": [{"name": "A", "price": "50.00", "rows": [{"name": "1", "seats": 10}]}]
    });
    let event = manager.post("/v1/events", concert).await;
    let event = text(&event["event_id"]);
    let mut floods = floods(event);
    if let Ok(kind) = std::env::var("TEST_CASE") {
        floods = vec![floods.swap_remove(kind.parse().expect("a number"))];
    }
    let responses: Vec<Arc<AtomicUsize>> = floods.iter().map(|_| Arc::default()).collect();
    let (mut guests, http) = (Vec::new(), client());
    for number in 0..GUESTS {
        let guest = manager.new_guest(grid.gateway(0), number).await;
        guests.push(User {
            http: http.clone(),
            ..guest
        });
    }
    let pids = NODES.map(|node| grid.node_pid(node));
    let before = pids.map(|pid| memory(pid, "VmRSS:"));
    pids.into_iter().for_each(cap_memory);

    // All guests use one gateway, and the customer shares it and an address with a guest who floods the desk.
    let (started, mut flooding) = (Instant::now(), JoinSet::new());
    for (guest, kind) in guests.into_iter().zip((0..floods.len()).cycle()) {
        flooding.spawn_on(
            run(guest, floods[kind].clone(), Arc::clone(&responses[kind])),
            of_guests,
        );
    }
    let counts = || Vec::from_iter(responses.iter().map(|count| count.load(Ordering::Relaxed)));
    let duration = Duration::from_secs(short_or_full(4, 60));
    wait_for(
        "every kind of flood is answered, for half of the time",
        async || (!counts().contains(&0) && started.elapsed() > duration / 2).then_some(()),
    )
    .await;
    let customer = manager.new_guest(grid.gateway(0), floods.len() - 1).await;
    buy_and_open_request(&customer, (&cashier, &agent), event).await;
    tokio::time::sleep_until((started + duration).into()).await;
    assert!(flooding.try_join_next().is_none(), "a guest has stopped");
    flooding.shutdown().await;

    let peaks = pids.map(|pid| memory(pid, "VmHWM:"));
    let growth = Vec::from_iter(peaks.iter().zip(before).map(|(peak, before)| peak - before));
    println!(
        "in {:?}: responses {:?}, growth in bytes {growth:?}",
        started.elapsed(),
        counts()
    );
    assert!(
        growth.iter().all(|bytes| *bytes <= GROWTH_BYTES_MAX),
        "{growth:?}"
    );
    grid.stop().await;
}
