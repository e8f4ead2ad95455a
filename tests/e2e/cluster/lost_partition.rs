//! With one replica per partition and a node killed, the other partitions' data stays usable.

use std::collections::BTreeSet;

use grid_core::SlotLayout;
use jiff::{SignedDuration, Timestamp};
use reqwest::Method;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::support::browser::{Browser, Page, chromium};
use crate::support::nodes::Nodes;
use crate::support::{Grid, person, text, wait_for};

const LOST_NODE: u64 = 3;
/// Every list that queries all partitions: its call, its path, and the field with its entries.
const LISTS: [(&str, &str, &str); 11] = [
    ("events", "/v1/events", "items"),
    ("auctions", "/v1/auctions", "items"),
    ("own_bids", "/v1/me/bids", "items"),
    ("own_holds", "/v1/me/holds", "items"),
    ("own_tickets", "/v1/me/tickets", "items"),
    ("shows", "/v1/shows", "shows"),
    ("artists", "/v1/artists", "artists"),
    ("list_sales", "/v1/saleroom/sales", "sales"),
    ("find_lots", "/v1/saleroom/find", "lots"),
    ("my_sales", "/v1/saleroom/all-mine", "sales"),
    ("objections", "/v1/reputation/objections", "marks"),
];

/// A manager who also buys tickets, at node 1.
struct User {
    url: String,
    id: Uuid,
    http: reqwest::Client,
}

impl User {
    async fn send(
        &self,
        method: Method,
        path: &str,
        body: &Value,
        key: Option<&str>,
    ) -> (u16, Value) {
        let mut request = self.http.request(method, format!("{}{path}", self.url));
        if let Some(key) = key {
            request = request.header("idempotency-key", key);
        }
        let request = request
            .header("x-user-id", self.id.to_string())
            .header("x-roles", "host,manager");
        let response = request
            .body(body.to_string())
            .send()
            .await
            .expect("a response");
        let status = response.status().as_u16();
        let body = response.bytes().await.expect("a body");
        (status, serde_json::from_slice(&body).unwrap_or_default())
    }

    async fn get(&self, path: &str) -> (u16, Value) {
        self.send(Method::GET, path, &Value::Null, None).await
    }

    async fn post(&self, path: &str, body: &Value, key: Option<&str>) -> Value {
        let (status, reply) = self.send(Method::POST, path, body, key).await;
        assert!(status < 300, "{path}: {status} {reply}");
        reply
    }

    /// Returns the ticket's ID.
    async fn buy(&self, event_id: &str) -> String {
        let holds = format!("/v1/events/{event_id}/holds");
        let hold = self.post(&holds, &json!({"quantity": 1}), None).await;
        let confirm = format!("{holds}/{}/confirm", text(&hold["hold_id"]));
        let bought = self
            .post(&confirm, &json!({"payment_reference": "p"}), None)
            .await;
        text(&bought["tickets"][0]["ticket_id"]).to_owned()
    }
}

/// An event, the idempotency key of its creation, and the user's ticket for it.
struct SoldTicket {
    event_id: String,
    key: String,
    ticket_id: String,
}

fn event_body() -> Value {
    let (now, day) = (Timestamp::now(), SignedDuration::from_hours(24));
    json!({
        "name": "Concert", "currency": "EUR", "max_seats_per_buyer": 4, "on_sale_at": now - day, "starts_at": now + day,
        "sections": [{"name": "A", "price": "20.00", "rows": [{"name": "1", "seats": 5}]}],
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_partition_affects_only_its_own_data() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let one_replica = [("SPACEGRID_CLUSTER__REPLICAS", "1")];
    let mut nodes = Nodes::start_with(folder.path(), "--no-database", &one_replica).await;
    let mut lost = BTreeSet::new();
    for partition in 0..4 {
        let leader = wait_for("node 1 knows the leader", async || {
            nodes.leader(1, partition).await
        });
        if leader.await == LOST_NODE {
            lost.insert(partition);
        }
    }
    assert!(!lost.is_empty(), "node {LOST_NODE} leads a partition");
    let layout = SlotLayout::new(4).expect("a layout");
    let is_lost = |id: &str| lost.contains(&layout.partition_of(id.parse().expect("an ID")).0);
    let user = User {
        url: nodes.url(1).to_owned(),
        id: (1..1_000)
            .map(person)
            .find(|id| !is_lost(&id.to_string()))
            .expect("a user"),
        http: http_client::plain(),
    };
    let body = event_body();
    let (mut gone, mut left) = (Vec::new(), Vec::new());
    while gone.is_empty() || left.len() < 2 {
        let key = format!("event-{}", gone.len() + left.len());
        let created = user.post("/v1/events", &body, Some(&key)).await;
        let event_id = text(&created["event_id"]).to_owned();
        let ticket_id = user.buy(&event_id).await;
        let group = if is_lost(&event_id) {
            &mut gone
        } else {
            &mut left
        };
        group.push(SoldTicket {
            event_id,
            key,
            ticket_id,
        });
    }
    assert_eq!(
        user.get("/v1/shows?partial=true").await,
        user.get("/v1/shows").await
    );
    assert_eq!(user.get("/v1/events?partial=maybe").await.0, 400);
    let browser = chromium().map(|program| Browser::start(&program));
    let mut page = None;
    if let Some(browser) = &browser {
        page = Some(open_tickets(browser, &user, gone.len() + left.len()).await);
    }

    nodes.kill(LOST_NODE);
    let (gone_one, left_one) = (&gone[0], &left[0]);
    let as_released = async {
        let key = Some(gone_one.key.as_str());
        let retry = user.send(Method::POST, "/v1/events", &body, key);
        let ticket = format!("/v1/me/tickets/{}/qr", gone_one.ticket_id);
        let (list, retry, ticket) = tokio::join!(user.get("/v1/events"), retry, user.get(&ticket));
        assert_eq!(
            list.0, 503,
            "a list without `partial` needs every partition"
        );
        assert_eq!(retry.0, 503, "a retry makes no duplicate elsewhere");
        assert_eq!(ticket.0, 503, "a ticket is not reported as unknown");
    };
    let partial = async {
        tokio::join!(
            lists_over_http(&user, lost.len()),
            lists_over_websocket(&user, lost.len())
        );
        let (_, events) = user.get("/v1/events?partial=true&limit=1000").await;
        let events = events["items"].as_array().expect("a list").iter();
        let listed: BTreeSet<&str> = events.map(|event| text(&event["event_id"])).collect();
        assert_eq!(listed, left.iter().map(|sold| &*sold.event_id).collect());
        let ticket = format!("/v1/me/tickets/{}/qr", left_one.ticket_id);
        assert_eq!(user.get(&ticket).await.0, 200);
    };
    tokio::join!(as_released, partial);
    if let Some(page) = &mut page {
        pages_show_the_rest(page, left.len(), gone.len()).await;
    }
    creations_without_a_key_succeed(&user).await;
}

async fn lists_over_http(user: &User, missing: usize) {
    let checks = LISTS.map(async |(_, path, field)| {
        let (status, list) = user.get(&format!("{path}?partial=true")).await;
        assert_eq!(status, 200, "{path}: {list}");
        assert!(list[field].is_array(), "{path}: {list}");
        assert_eq!(
            (&list["is_partial"], &list["missing_partitions"]),
            (&json!(true), &json!(missing)),
            "{path}"
        );
    });
    futures_util::future::join_all(checks).await;
}

async fn lists_over_websocket(user: &User, missing: usize) {
    let mut socket = Grid::connect_at(&user.url, user.id).await;
    // The last one is for managers, and this connection has no roles.
    let lists = &LISTS[..LISTS.len() - 1];
    for (name, ..) in lists {
        socket
            .send(&json!({"type": name, "id": name, "data": {"partial": true}}))
            .await;
    }
    for _ in lists {
        let reply = socket.next().await;
        assert_eq!(reply["data"]["missing_partitions"], missing, "{reply}");
    }
}

async fn creations_without_a_key_succeed(user: &User) {
    let (now, day) = (Timestamp::now(), SignedDuration::from_hours(24));
    let issuer = json!({"name": "Ann Lee", "address": "Quay 1"});
    let item = json!({"name": "Jug"});
    let creations = [
        ("/v1/events", event_body()),
        ("/v1/items", item.clone()),
        (
            "/v1/auctions",
            json!({"item": item, "currency": "EUR", "starting_price": "1.00", "start_time": now, "end_time": now + day}),
        ),
        (
            "/v1/saleroom/create",
            json!({"terms": {"title": "Sale", "currency": "EUR", "first_end": now + day, "issuer": issuer}}),
        ),
        ("/v1/artists/set", json!({"about": {"name": "The Trio"}})),
    ];
    for (path, body) in &creations {
        // By chance alone, all of these would miss the lost partition once in a hundred runs.
        futures_util::future::join_all((0..16).map(|_| user.post(path, body, None))).await;
    }
}

/// Opens the user's tickets on a phone, which saves them for offline use.
async fn open_tickets(browser: &Browser, user: &User, events: usize) -> Page {
    let mut page = browser
        .page(&format!("{}/events", user.url), (360, 800))
        .await;
    page.until("document.querySelector('#events li')").await;
    let visitor = json!({"id": user.id, "name": "Ann"});
    page.eval(&format!("localStorage.setItem('spacegrid.visitor', JSON.stringify({visitor})); location.assign('/orders')")).await;
    page.until(&format!(
        "JSON.parse(localStorage['spacegrid.pocket'] ?? '{{}}').events?.length === {events}"
    ))
    .await;
    assert_eq!(
        page.eval("document.getElementById('incomplete').hidden")
            .await,
        true
    );
    page
}

async fn pages_show_the_rest(page: &mut Page, left: usize, gone: usize) {
    let warns = "document.getElementById('incomplete')?.hidden === false";
    let has = |id: &str, count: usize| {
        format!("document.getElementById('{id}')?.children.length === {count}")
    };
    page.eval("location.reload()").await;
    // The saved tickets of the lost events are still there for the door.
    page.until(&format!(
        "{warns} && {} && {}",
        has("events", left),
        has("kept", gone)
    ))
    .await;
    page.screenshot("lost-partition-tickets.png").await;
    page.set_language("de").await;
    page.eval("location.assign('/events')").await;
    page.until(&format!(
        "location.pathname === '/events' && {warns} && document.querySelector('#events li')"
    ))
    .await;
    let warning = page
        .eval("document.getElementById('incomplete').textContent")
        .await;
    assert!(text(&warning).contains("unvollständig"), "{warning}");
    page.screenshot("lost-partition-events.png").await;
}
