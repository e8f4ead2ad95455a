//! `examples/seats` sells out in mode `token`, while its payment service misbehaves and its leaders are killed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Html;
use axum::routing::{get, post};
use axum::{Json, Router};
use futures_util::{StreamExt as _, stream};
use serde_json::{Value, json};
use spacegrid_client::{Client, Find, Found, Gateways, Identity};
use test_support::modules::SEATS;
use tokio::net::TcpListener;
use tokio::sync::Mutex;

use super::clients::{press, shows};
use super::deploy;
use super::sql::{await_rows, database};
use super::upgrades::admin;
use crate::support::browser::{Browser, chromium};
use crate::support::nodes::leader_in;
use crate::support::{Grid, TIMEOUT, person, short_or_full, sigkill, text, wait_for};

const SHOW: &str = "seats/show/rush";
const SECRET: &str = "Bearer the-payment-secret";
const SEATS_PER_BUYER: usize = 10;
const SEATS_PER_PAYMENT: usize = 5;
const CONCURRENT_BUYERS: usize = 32;

/// The payment service's records.
#[derive(Default)]
struct Books {
    /// Request bodies by idempotency key, which is also the charge's ID.
    charges: BTreeMap<String, Value>,
    declined_keys: BTreeSet<String>,
    buyers: BTreeSet<String>,
    hangs_after_charge: usize,
}

/// The card's name says what happens to its buyer's first request.
async fn charge(
    State(books): State<Arc<Mutex<Books>>>,
    headers: HeaderMap,
    Json(body): Json<Value>,
) -> (StatusCode, Json<Value>) {
    if headers
        .get("authorization")
        .is_none_or(|sent| sent != SECRET)
    {
        return (StatusCode::UNAUTHORIZED, Json(Value::Null));
    }
    let key = headers["idempotency-key"].to_str().expect("text");
    let mut books = books.lock().await;
    let is_first = books.buyers.insert(text(&body["buyer"]).to_owned());
    let card = if is_first {
        text(&body["order"]["card"])
    } else {
        "works"
    };
    if card == "declines" || books.declined_keys.contains(key) {
        books.declined_keys.insert(key.to_owned());
        return (
            StatusCode::PAYMENT_REQUIRED,
            Json(json!({"code": "declined"})),
        );
    }
    if card != "hangs" {
        books
            .charges
            .entry(key.to_owned())
            .or_insert_with(|| body.clone());
    }
    books.hangs_after_charge += usize::from(card == "charges and hangs");
    drop(books);
    if card.ends_with("hangs") {
        std::future::pending::<()>().await;
    }
    (StatusCode::OK, Json(json!({"charge_id": key})))
}

impl Books {
    /// A row for each charged seat, sorted, in PostgreSQL's notation.
    fn rows(&self) -> Vec<String> {
        let mut rows = BTreeMap::new();
        for (id, charge) in &self.charges {
            let (show, buyer) = (text(&charge["show"]), text(&charge["buyer"]));
            let seats = charge["order"]["seats"].as_array().expect("a list");
            assert_eq!(charge["cents"], 2_500 * seats.len());
            for seat in seats.iter().filter_map(Value::as_u64) {
                let row = format!("({show},{seat},{buyer},sold,{id})");
                assert_eq!(rows.insert((show, seat), row), None, "sold again: {charge}");
            }
        }
        rows.into_values().collect()
    }
}

async fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let origin = format!("http://{}", listener.local_addr().expect("bound"));
    (listener, origin)
}

fn user_id(buyer: usize) -> String {
    person(buyer as u128 + 1).to_string()
}

fn token(grid: &Grid, buyer: usize) -> String {
    let issued = grid
        .run(&["token", "issue", "--user", &user_id(buyer)])
        .done();
    text(&issued["token"]).to_owned()
}

fn open(grid: &Grid, show: &str, seats: usize, hold_seconds: u32) {
    let terms = json!({"seats": seats, "price": "25.00", "hold_seconds": hold_seconds});
    grid.run(&["call", show, "open", "--with", &terms.to_string()])
        .done();
}

/// Returns false if the unit rejects the command with `tolerated`.
async fn command(client: &mut Client, name: &str, input: &Value, tolerated: &str) -> bool {
    let result = Box::pin(client.unit_command::<Value>(SHOW, name, input)).await;
    if let Err(error) = &result {
        assert_eq!(error.unit_rejection(), Some(tolerated), "{name}: {error}");
    }
    result.is_ok()
}

/// "My tickets" by seat, once none has this status.
async fn tickets_without(client: &mut Client, status: &str) -> BTreeMap<usize, Value> {
    let find = Find::new("seats/show", "mine");
    wait_for(&format!("no ticket is {status}"), async || {
        let found: Found<Value> = Box::pin(client.unit_find(&find)).await.expect("a page");
        let mut tickets = BTreeMap::<usize, Value>::new();
        for item in found.items {
            tickets.insert(
                item.key.expect("a row").parse().expect("a seat"),
                item.value,
            );
        }
        let is_settled = tickets.values().all(|ticket| ticket["status"] != status);
        is_settled.then_some(tickets)
    })
    .await
}

/// Competes with one other buyer for twenty seats, until it owns ten. Returns its tickets in the form of `Books::rows`.
async fn buy(grid: &Grid, buyer: usize, token: String) -> Vec<String> {
    let gateways = Gateways::new([0, 1, 2].map(|node| grid.gateway(node))).expect("addresses");
    let connecting = Client::connect_as_within(gateways, Identity::token(token), TIMEOUT);
    let mut client = Box::pin(connecting).await.expect("connected");
    let (card, mut abandons_holds) = match buyer % short_or_full(6, 25) {
        0 => ("charges and hangs", false),
        1 => ("declines", false),
        2 => ("hangs", false),
        kind => ("works", kind == 4),
    };
    let first = (buyer - buyer % 2) * SEATS_PER_BUYER + 1;
    let tickets = wait_for("the buyer owns ten seats", async || {
        let mine = tickets_without(&mut client, "paying").await;
        let mut unpaid: Vec<usize> = mine.keys().copied().collect();
        unpaid.retain(|seat| mine[seat]["status"] != "sold");
        if unpaid.is_empty() && mine.len() == SEATS_PER_BUYER {
            return Some(mine);
        }
        for seat in first..first + 2 * SEATS_PER_BUYER {
            let is_wanted = unpaid.len() < SEATS_PER_PAYMENT && !mine.contains_key(&seat);
            if is_wanted && command(&mut client, "hold", &json!({"seat": seat}), "seat_taken").await
            {
                unpaid.push(seat);
            }
        }
        if std::mem::take(&mut abandons_holds) {
            assert!(tickets_without(&mut client, "held").await.is_empty());
        } else if unpaid.len() == SEATS_PER_PAYMENT {
            // A hold can expire during an election.
            let order = json!({"seats": unpaid, "card": card});
            command(&mut client, "pay", &order, "not_held").await;
        }
        None
    })
    .await;
    let mut rows = Vec::new();
    for (seat, ticket) in tickets {
        let id = text(&ticket["charge_id"]);
        rows.push(format!("(rush,{seat},{},sold,{id})", user_id(buyer)));
    }
    rows
}

async fn await_healthy(grid: &Grid) {
    wait_for("the grid is healthy", async || {
        (grid.run(&["status"]).json["state"] == "healthy").then_some(())
    })
    .await;
}

/// Kills the leader at the worst moment: a buyer is charged, and the grid has no answer.
async fn kill_after_hang(grid: &Grid, books: &Mutex<Books>, earlier_hangs: usize) {
    let leader = wait_for("the service charges and hangs", async || {
        if books.lock().await.hangs_after_charge == earlier_hangs {
            return None;
        }
        leader_in(&admin(grid, "status").await?, 0)
    })
    .await;
    sigkill(grid.node_pid(leader));
}

/// Returns the number of seats that it has bought.
async fn buy_on_the_page(grid: &Grid, listener: TcpListener, origin: &str, buyer: usize) -> usize {
    let Some(program) = chromium() else {
        return 0;
    };
    let html = include_str!("../../../examples/seats/page/index.html");
    let script = include_str!("../../../examples/seats/page/seats.js");
    let (before, after) = script
        .split_once("http://127.0.0.1:7700")
        .expect("the gateway's URL");
    let script = format!("{before}{}{after}", grid.gateway(0));
    let files: Router = Router::new().route("/", get(Html(html))).route(
        "/seats.js",
        get(([(CONTENT_TYPE, "text/javascript")], script)),
    );
    tokio::spawn(axum::serve(listener, files).into_future());
    open(grid, "seats/show/gala", 20_000, 600);

    let browser = Browser::start(&program);
    let mut page = browser.page(origin, (360, 640)).await;
    page.until("document.getElementById('login').onsubmit")
        .await;
    page.tab_to("token").await;
    page.write(&token(grid, buyer)).await;
    press(&mut page, "#login button").await;
    press(&mut page, "#map :nth-child(17):enabled").await;
    shows(&mut page, "#mine", "Seat 17: held until").await;
    for (card, outcome) in [("declines", "payment failed"), ("works", "Seat 17: paid")] {
        page.eval(&format!("document.getElementById('card').value = '{card}'"))
            .await;
        press(&mut page, "#pay:enabled").await;
        shows(&mut page, "#mine", outcome).await;
    }
    page.screenshot("seats.png").await;
    assert_eq!(page.eval("document.documentElement.scrollWidth").await, 360);
    page.assert_clean();
    1
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_show_sells_out_under_kills_and_matches_the_payment_services_books() {
    let books = Arc::new(Mutex::new(Books::default()));
    let (listener, service) = listen().await;
    let router: Router = Router::new()
        .route("/charges", post(charge))
        .with_state(Arc::clone(&books));
    tokio::spawn(axum::serve(listener, router).into_future());
    let (page_listener, origin) = listen().await;

    let folder = tempfile::tempdir().expect("temporary directory");
    let [config, headers, data] =
        ["grid.toml", "headers", "data"].map(|name| folder.path().join(name));
    let settings = format!(
        "[gateway.identity]\nmode = 'token'\nallowed_origins = ['{origin}']\n\
         [services.payments]\norigin = '{service}'\nheaders_file = '{}'\n",
        headers.display()
    );
    std::fs::write(&config, settings).expect("written");
    std::fs::write(&headers, format!("Authorization: {SECRET}")).expect("written");
    let config = format!("--config={}", config.display());
    // With one partition, each kill hits the show's leader.
    let grid = Grid::up_without_defaults(&data, &["--partitions=1", &config], &[]);
    deploy(
        &grid,
        SEATS,
        &[&format!("--service=payments={service}/charges")],
    );
    let (waves, wave_size): (usize, usize) = short_or_full((2, 6), (5, 400));
    let buyers = waves * wave_size;
    let mut seats = buyers * SEATS_PER_BUYER;
    open(&grid, SHOW, seats, short_or_full(3, 10));

    let mut tickets = BTreeSet::<String>::new();
    for first in (0..buyers).step_by(wave_size) {
        // Issuing a token blocks, so all are issued before the first buyer starts.
        let wave: Vec<_> = (first..first + wave_size)
            .map(|buyer| Box::pin(buy(&grid, buyer, token(&grid, buyer))))
            .collect();
        let buying = stream::iter(wave).buffer_unordered(CONCURRENT_BUYERS);
        let hangs = books.lock().await.hangs_after_charge;
        let (bought, ()) = tokio::join!(buying.concat(), kill_after_hang(&grid, &books, hangs));
        tickets.extend(bought);
        await_healthy(&grid).await;
    }
    let charged: BTreeSet<String> = books.lock().await.rows().into_iter().collect();
    assert_eq!(tickets.symmetric_difference(&charged).next(), None);
    assert!(!books.lock().await.declined_keys.is_empty());

    seats += Box::pin(buy_on_the_page(&grid, page_listener, &origin, buyers)).await;
    let rows = books.lock().await.rows();
    assert_eq!(rows.len(), seats);
    let failed = admin(&grid, "units/seats/failed").await;
    assert_eq!(failed.expect("a page")["items"], json!([]));
    if grid.has_database() {
        let query = "SELECT id, key::int, owner, status, charge_id FROM unit_seats.show_tickets ORDER BY 1, 2";
        let rows: Vec<&str> = rows.iter().map(String::as_str).collect();
        await_rows(&mut database(&data).await, query, &rows).await;
        grid.run(&["verify"]).done();
    }
    grid.stop().await;
}
