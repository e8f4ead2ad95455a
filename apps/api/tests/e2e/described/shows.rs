//! An event from its seating plan to an invoice, over [HTTP and WebSocket](super::both).

use app_api::{CALLS, GatewayExt as _};
use reqwest::Method;
use serde_json::{Value, json};
use uuid::Uuid;

use super::api_tester::{ApiTester, TestRequest, anonymous, by, with};
use super::both::call_on_both_transports;
use super::socket::SchemaChecker;
use crate::accounts::mock_services::{Auth, MockServices, user_id};
use crate::harness::{Grid, event_body, in_hours, person, text};
use crate::payments::wallets::euros;

const HOST: u128 = 99;
const BUYER: u128 = 1;
const ORDERS_PAGE: &str = "/v1/events/{id}/orders/{order_id}/pdf";
/// `section,row,seat,category` and two such lines, as base64.
const PLAN: &str = "c2VjdGlvbixyb3csc2VhdCxjYXRlZ29yeQpCb3gsMSwxLEdvbGQKQm94LDEsMixHb2xkCg==";

/// Whether this scenario covers a path.
pub(super) fn covers_path(address: &str) -> bool {
    let ours = [
        "/v1/shows",
        "/v1/artist",
        "/v1/halls/",
        "/v1/hosts/",
        "/v1/tickets/move",
        "/v1/tickets/send",
        "/v1/orders/prices",
        "/v1/orders/queue",
        "/v1/orders/choose-prices",
        "/v1/orders/invoice",
        "/v1/orders/refund",
        "/v1/tickets/return-terms",
        ORDERS_PAGE,
    ];
    ours.iter().any(|start| address.starts_with(start))
}

/// The messages that this scenario covers.
pub(super) fn messages() -> impl Iterator<Item = &'static str> {
    let calls = CALLS.iter().filter(|call| covers_path(call.path));
    calls.map(|call| call.name).chain(["show_changed"])
}

struct Scenario<'a> {
    api: ApiTester<'a>,
    checker: SchemaChecker,
    /// The ID of the current event.
    event: String,
}

impl Scenario<'_> {
    async fn call(&mut self, who: u128, name: &str, data: Value) -> Value {
        let ways = (&mut self.api, &mut self.checker);
        call_on_both_transports(ways, (person(who), "host"), name, data)
            .await
            .0
    }

    /// Makes a call with the event's ID added.
    async fn request(&mut self, who: u128, name: &str, mut data: Value) -> Value {
        data["event_id"] = self.event.as_str().into();
        self.call(who, name, data).await
    }

    async fn set_up_event(&mut self, clerk: Uuid) {
        let about = json!({"about": {"name": "The Band", "kind": "band"}});
        let artist_id = self.call(HOST, "set_artist", about).await["artist_id"].clone();
        self.call(BUYER, "artist", json!({ "artist_id": artist_id }))
            .await;
        let found = self.call(BUYER, "artists", json!({"q": "band"})).await;
        assert_eq!(found["artists"][0]["artist_id"], artist_id);
        let mut body = event_body(60);
        body["about"] = json!({"description": "Loud.", "artist_id": artist_id});
        body["groups"] = json!([{"name": "Children", "off": {"percent": 50}}]);
        body["phases"] = json!([{"name": "Early", "until": in_hours(1), "off": {"percent": 10}}]);
        body["billing"] = json!({"issuer": {"name": "Hall Ltd", "address": "Leeds"}, "tax": "19"});
        let made = self
            .api
            .request(Method::POST, "/v1/events", &[], with(HOST, body), 201);
        self.event = text(&made.await["event_id"]);

        let mut watcher = self.api.grid.connect(person(2)).await;
        let watch = json!({"type": "subscribe", "topic": "show", "topic_id": self.event});
        self.checker.send(&mut watcher, watch).await;
        let watch = json!({"type": "subscribe", "event_id": self.event});
        self.checker.send(&mut watcher, watch).await;
        let plan = json!({"file": PLAN, "currency": "EUR", "prices": [{"category": "Gold", "price": "80"}]});
        let mut add = self.call(HOST, "read_plan", plan).await["sections"].clone();
        let row = json!({"name": "T", "seats": 2, "table": true, "held_back": true, "rank": 1, "floor": "Up",
            "points": [[0, 0], [30, 0]], "prices": [{"price": "9.00", "seats": ["1"]}]});
        let tables = json!({"name": "Tables", "price": "10.00", "rank": 9, "rows": [row]});
        add.as_array_mut().expect("sections").push(tables);
        let effect = self.request(HOST, "edit_hall", json!({ "add": add })).await;
        assert_eq!(effect["added"], 4);
        for _ in ["show_changed", "snapshot"] {
            self.checker.check(&watcher.expect().await);
        }
        let query = "?version=1";
        let (address, ids) = ("/v1/events/{id}/layout", [self.event.as_str()]);
        let request = TestRequest {
            query,
            ..anonymous()
        };
        self.api
            .request(Method::GET, address, &ids, request, 200)
            .await;

        let who = json!({"who": "clerk@example.com"});
        let found = self.request(HOST, "find_event_staff", who).await;
        assert_eq!(found["user"], clerk.to_string());
        let staff = json!({"staff": [{"user": clerk, "may": ["counter"]}]});
        self.request(HOST, "edit_event", staff).await;
        self.request(HOST, "event_office", json!({})).await;
        let next = json!({"starts_at": in_hours(72)});
        self.request(HOST, "add_date", next).await;
        let show = self.request(BUYER, "show", json!({})).await;
        let series = json!({"series_id": show["about"]["series_id"]});
        let dates = self.call(HOST, "shows", series).await;
        assert_eq!(dates["shows"].as_array().map(Vec::len), Some(2));
    }

    /// Mode `trusted` counts only mailboxes, and the clerk has one.
    async fn remove_a_buyer(&mut self, clerk: Uuid) {
        let gateway = self.api.grid.gateway.as_ref().expect("it runs");
        gateway.enable_mail();
        let confirmed = |is_required| json!({"confirmed_buyers": is_required});
        self.request(HOST, "edit_event", confirmed(true)).await;
        let holds = format!("/v1/events/{}/holds", self.event);
        self.api
            .grid
            .post(&holds, clerk, json!({"quantity": 1}))
            .await;
        let listed = self.request(HOST, "event_origins", json!({})).await;
        let origin = json!({"origin_id": listed["origins"][0]["origin_id"]});
        assert_eq!(
            self.request(HOST, "remove_origin", origin).await["seats"],
            1
        );
        self.request(HOST, "edit_event", confirmed(false)).await;
    }

    async fn selling(&mut self) {
        let event = self.event.clone();
        let (holds, ids) = ("/v1/events/{id}/holds", [event.as_str()]);
        let shown = |total| with(BUYER, json!({"seats": ["A-1-1"], "total": euros(total)}));
        self.api
            .request(Method::POST, holds, &ids, shown("1.00"), 409)
            .await;
        let held = self
            .api
            .request(Method::POST, holds, &ids, shown("45.00"), 201);
        let mut hold = json!({"hold_id": held.await["hold_id"]});
        self.request(BUYER, "hold_prices", hold.clone()).await;
        hold["groups"] = json!([{"group": "Children"}]);
        let chosen = self.request(BUYER, "choose_prices", hold).await;
        assert_eq!(chosen["total"], euros("22.50"));

        let sell = json!({"wish": {"quantity": 2}, "way": "terminal", "buyer": person(BUYER)});
        let sold = self.request(HOST, "sell_at_counter", sell).await;
        let (order_id, ticket) = (&sold["order"]["order_id"], &sold["order"]["tickets"][0]);
        let order = json!({ "order_id": order_id });
        let moved =
            json!({"ticket_id": ticket["ticket_id"], "seat": ticket["seat"], "to": "A-2-1"});
        self.request(HOST, "move_ticket", moved).await;
        self.request(HOST, "send_tickets", order.clone()).await;
        let found = self
            .request(HOST, "find_orders", json!({"q": "A-2-1"}))
            .await;
        assert_eq!(found["orders"][0]["order_id"], *order_id);
        let to = json!({"order_id": order_id, "to": {"name": "Ann", "address": "York"}});
        let invoice = self.request(BUYER, "invoice_order", to).await;
        assert_eq!(self.request(BUYER, "ticket_invoice", order).await, invoice);
        let part = json!({"order_id": order_id, "money": euros("5.00")});
        let refunded = self.request(HOST, "refund_order", part).await;
        assert_eq!(refunded["refunds"][0]["is_partial"], true);
        let to = json!({"order_id": order_id, "to": {"name": "Ann Lee", "address": "York"}});
        let corrected = self.request(BUYER, "invoice_order", to).await;
        assert_eq!(corrected["replaced"][0]["number"], invoice["number"]);
        let policy = json!({"steps": [{"hours_before": 1, "percent": 100}]});
        self.request(HOST, "set_returns", policy).await;
        let held = json!({"ticket_id": refunded["tickets"][0]["ticket_id"]});
        let terms = self.request(BUYER, "return_terms", held).await;
        assert_eq!(terms["tickets"][0]["refunds"][0]["money"], euros("42.50"));
        let queue = self.request(HOST, "checkout_queue", json!({})).await;
        assert_eq!(queue["waiting"], 0);
        let figures = self.request(HOST, "event_figures", json!({})).await;
        assert_eq!(figures["settlement"]["paid"], euros("90.00"));
        let order_id = text(order_id);
        for (who, status) in [(HOST, 200), (3, 403)] {
            let ids = [event.as_str(), &order_id];
            self.api
                .request(Method::GET, ORDERS_PAGE, &ids, by(who), status)
                .await;
        }
        let transfer = json!({"kind": "event", "id": event, "who": person(3)});
        let ways = (&mut self.api, &mut self.checker);
        call_on_both_transports(ways, (person(9), "manager"), "set_host", transfer).await;
    }
}

#[tokio::test]
async fn an_event_is_run_as_described() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let clerk = user_id(&services.log_in("clerk@example.com").await);
    let mut scenario = Scenario {
        api: ApiTester::new(&grid).await,
        checker: SchemaChecker::with(&grid).await,
        event: String::new(),
    };
    scenario.set_up_event(clerk).await;
    scenario.remove_a_buyer(clerk).await;
    let address = json!({"mail": "ann@example.com"});
    services
        .call_ok(Auth::UserId(person(BUYER)), "set_person", address)
        .await;
    scenario.selling().await;
    scenario.event = grid.event(60).await;
    scenario.request(HOST, "delete_event", json!({})).await;
    let missed: Vec<_> = messages()
        .filter(|name| !scenario.checker.seen.contains(*name))
        .collect();
    assert!(missed.is_empty(), "not covered by this test: {missed:?}");
    grid.stop().await;
}
