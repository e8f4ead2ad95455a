//! `/asyncapi.json`.

use std::collections::BTreeSet;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use uuid::Uuid;

use super::document::Document;
use super::{desk, saleroom, shows};
use crate::accounts::mock_services::{MockServices, code_in, user_id};
use crate::harness::{Client, Grid, auction_body, event_body, person, text};
use crate::payments::wallets::{choose, euros, pay, provider};
use crate::ticketing::orders::{await_order_stage, hold};

/// Checks sent and received messages against the AsyncAPI document.
pub(super) struct SchemaChecker {
    document: Document,
    pub(super) seen: BTreeSet<String>,
}

impl SchemaChecker {
    pub(super) async fn with(grid: &Grid) -> Self {
        let (_, document) = grid.get("/asyncapi.json").await;
        Self {
            document: Document::read(&document.to_string()),
            seen: BTreeSet::new(),
        }
    }

    pub(super) fn check(&mut self, message: &Value) {
        let kind = text(&message["type"]);
        let described = &self.document.0["components"]["messages"][&kind];
        assert!(described.is_object(), "{kind} is not described: {message}");
        self.document.check(&kind, &described["payload"], message);
        self.seen.insert(kind);
    }

    /// Sends a request, and returns the reply. Both must match the document.
    pub(super) async fn send(&mut self, client: &mut Client, request: Value) -> Value {
        let mut with_id = request.clone();
        with_id["id"] = json!(1);
        self.check(&with_id);
        let answer = client.request(request.clone()).await;
        self.check(&answer);
        if answer["type"] == "reply" {
            let kind = text(&request["type"]);
            let schema = self.document.0["x-reply-data"][&kind].clone();
            assert!(schema.is_object(), "the reply to {kind} is not described");
            self.document.check(&kind, &schema, &answer["data"]);
        }
        answer
    }

    /// The next message of a type. It and the messages before it must match the document.
    pub(super) async fn expect_message(&mut self, client: &mut Client, kind: &str) -> Value {
        loop {
            let message = client.expect().await;
            self.check(&message);
            if message["type"] == kind {
                return message;
            }
        }
    }

    async fn auction(&mut self, grid: &Grid) {
        let host = person(9);
        let mut body = auction_body();
        body["soft_close"] = json!({"window_s": 86_400, "extend_s": 86_400});
        let id = created(grid, "/v1/auctions", host, body, "auction_id").await;
        let step = async |name: &str| {
            let path = format!("/v1/auctions/{id}/{name}");
            let (status, answer) = grid.call(Method::POST, &path, Some(host), &[], None).await;
            assert_eq!(status, StatusCode::OK, "{answer}");
        };
        let mut client = grid.connect(person(1)).await;
        let subscribe = json!({"type": "subscribe", "auction_id": id});
        let first = self.send(&mut client, subscribe).await;
        assert_eq!(first["type"], "snapshot");
        step("start").await;
        self.expect_message(&mut client, "auction_started").await;
        let bid = |amount: &str| json!({"type": "place_bid", "auction_id": id, "amount": amount, "key": amount});
        let placed = self.send(&mut client, bid("100.00")).await;
        let refused = self.send(&mut client, bid("99.00")).await;
        assert_eq!(refused["type"], "error");
        let event = self.expect_message(&mut client, "bid_placed").await;
        assert_eq!(event["data"]["own"], true);
        self.expect_message(&mut client, "auction_extended").await;
        let withdraw = json!({"type": "withdraw_bid", "auction_id": id,
                              "bid_id": placed["data"]["bid_id"], "key": "w"});
        self.send(&mut client, withdraw).await;
        self.expect_message(&mut client, "bid_withdrawn").await;
        let mut again = grid.connect(person(2)).await;
        let resume = json!({"type": "subscribe", "auction_id": id, "from": event["cursor"]});
        let resumed = self.send(&mut again, resume).await;
        assert_eq!(resumed["type"], "resumed");
        self.expect_message(&mut again, "bid_withdrawn").await;
        let mut merged = grid.connect(person(3)).await;
        let subscribe = json!({"type": "subscribe", "auction_id": id, "updates_per_s": 1});
        self.send(&mut merged, subscribe).await;
        self.send(&mut again, bid("130")).await;
        self.expect_message(&mut merged, "price_changed").await;
        step("close").await;
        let won = self.expect_message(&mut again, "auction_ended").await;
        assert_eq!(won["data"]["own"], true);
        let lost = self.expect_message(&mut client, "auction_ended").await;
        assert_eq!(lost["data"].get("own"), None);

        let id = created(grid, "/v1/auctions", host, auction_body(), "auction_id").await;
        let subscribe = json!({"type": "subscribe", "auction_id": id});
        self.send(&mut client, subscribe).await;
        let path = format!("/v1/auctions/{id}/cancel");
        grid.call(Method::POST, &path, Some(host), &[], None).await;
        self.expect_message(&mut client, "auction_cancelled").await;
        let unsubscribe = json!({"type": "unsubscribe", "auction_id": id});
        self.send(&mut client, unsubscribe).await;
        self.send(&mut client, json!({"type": "ping", "routes": []}))
            .await;
    }

    async fn accounts(&mut self, grid: &Grid) {
        let services = MockServices::start(grid, &[]).await;
        let call = |name: &str, data: Value| json!({"type": name, "data": data});
        let (mut client, who) = (grid.connect(person(40)).await, "talker@example.com");
        self.send(&mut client, call("ask_code", json!({ "who": who })))
            .await;
        let shown = json!({"who": who, "code": code_in(&services.mail(who, "").await)});
        let login = self.send(&mut client, call("log_in", shown)).await["data"].clone();
        let mut client = grid.connect(user_id(&login)).await;
        self.send(&mut client, json!({"type": "subscribe", "topic": "own"}))
            .await;
        for name in ["Ann", "Anna"] {
            grid.post("/v1/person/set", user_id(&login), json!({ "name": name }))
                .await;
        }
        self.expect_message(&mut client, "news_came").await;
        for name in ["staff", "gifts", "news"] {
            self.send(&mut client, json!({ "type": name })).await;
        }
        for (name, data) in [
            ("passkey_challenge", json!({})),
            (
                "renew_login",
                json!({"refresh_token": login["refresh_token"]}),
            ),
            ("account", json!({})),
            ("change_account", json!({"login": "talker"})),
            ("end_session", json!({"others": true})),
            ("accept_terms", json!({"consent": "1"})),
            ("start_totp", json!({})),
            ("confirm_totp", json!({"enrolment": "none", "code": "1"})),
            ("renew_recovery_codes", json!({})),
            ("disable_totp", json!({})),
            ("reset_second_factor", json!({ "who": who })),
            ("set_roles", json!({"who": who, "roles": []})),
            ("whom", json!({ "mail": who })),
            ("offer_gift", json!({"money": euros("1.00")})),
            ("withdraw_gift", json!({"gift_id": Uuid::nil()})),
            ("gift", json!({"link": "none"})),
            ("take_gift", json!({"link": "none"})),
            ("follow", json!({"auction_id": Uuid::nil()})),
            ("read_news", json!({"up_to": 1})),
            ("set_push", json!({"endpoint": "none", "stop": true})),
        ] {
            self.send(&mut client, call(name, data)).await;
        }
    }

    async fn seats(&mut self, grid: &Grid) {
        let event = grid.event(1).await;
        let mut client = grid.connect(person(1)).await;
        let subscribe = json!({"type": "subscribe", "event_id": event});
        self.send(&mut client, subscribe).await;
        let hold = |rest: Value| {
            let mut message = json!({"type": "hold_seats", "event_id": event});
            for (name, value) in rest.as_object().expect("fields") {
                message[name] = value.clone();
            }
            message
        };
        self.send(&mut client, hold(json!({"seats": ["A-1-1"]})))
            .await;
        self.expect_message(&mut client, "hold_expired").await;
        self.expect_message(&mut client, "seats_changed").await;

        let event = grid.event(60).await;
        let hold = |section: &str| {
            json!({"type": "hold_seats", "event_id": event, "section": section,
                   "quantity": 2, "best_available": true, "key": section})
        };
        let compact = json!({"type": "subscribe", "event_id": event, "compact": true});
        self.send(&mut client, compact).await;
        let held = self.send(&mut client, hold("A")).await;
        self.expect_message(&mut client, "seats_packed").await;
        let confirm = json!({"type": "confirm_hold", "event_id": event, "key": "c",
                             "hold_id": held["data"]["hold_id"], "payment_reference": "p"});
        let sold = self.send(&mut client, confirm).await;
        assert_eq!(sold["type"], "reply", "{sold}");
        let held = self.send(&mut client, hold("B")).await;
        let release = json!({"type": "release_hold", "event_id": event, "key": "r",
                             "hold_id": held["data"]["hold_id"]});
        let released = self.send(&mut client, release).await;
        assert_eq!(released["type"], "reply", "{released}");
    }

    async fn waiting_room(&mut self, grid: &Grid) {
        let (host, event) = (person(99), grid.event(60).await);
        let room = format!("/v1/events/{event}/waiting-room");
        let (status, made) = grid
            .post(&room, host, json!({"rate_per_minute": 60_000}))
            .await;
        assert_eq!(status, StatusCode::CREATED, "{made}");
        let (status, _) = grid.post(&format!("{room}/pause"), host, json!({})).await;
        assert_eq!(status, StatusCode::OK);
        let (mut first, mut second) =
            (grid.connect(person(1)).await, grid.connect(person(2)).await);
        let join = json!({"type": "join_queue", "event_id": event});
        self.send(&mut first, join.clone()).await;
        self.send(&mut second, join).await;
        self.expect_message(&mut second, "queue_position").await;
        let leave = json!({"type": "leave_queue", "event_id": event});
        let left = self.send(&mut first, leave).await;
        assert_eq!(left["type"], "reply", "{left}");
        grid.post(&format!("{room}/resume"), host, json!({})).await;
        let admitted = self.expect_message(&mut second, "admitted").await;
        let hold = json!({"type": "hold_seats", "event_id": event, "quantity": 1,
                          "pass": admitted["data"]["pass"], "key": "h"});
        let held = self.send(&mut second, hold).await;
        assert_eq!(held["type"], "reply", "{held}");
        for name in ["take_place", "find_place", "queue_marker"] {
            let message = json!({"type": name, "data": {"event_id": event}});
            let reply = self.send(&mut grid.connect(person(3)).await, message).await;
            assert_eq!(reply["type"], "reply", "{reply}");
        }
    }

    /// Every HTTP route is also a message, with the path parameters in its `data`.
    async fn http_calls_as_messages(&mut self, grid: &Grid) {
        let (mut host, mut buyer) = (grid.connect(person(7)).await, grid.connect(person(8)).await);
        let mut call = async |client: &mut Client, name: &str, data: Value| {
            let answer = self.send(client, json!({"type": name, "data": data})).await;
            assert_eq!(answer["type"], "reply", "{name}: {answer}");
            answer["data"].clone()
        };
        let item = call(&mut host, "create_item", json!({"name": "Vase"})).await;
        assert_eq!(call(&mut host, "item", item).await["name"], "Vase");
        let mut lot = auction_body();
        lot["details"] = json!({"delivery": "Picked up in Leeds"});
        let made = call(&mut host, "create_auction", lot.clone()).await;
        let auction = json!({"auction_id": made["auction_id"]});
        call(&mut host, "start_auction", auction.clone()).await;
        let mut bid = auction.clone();
        bid["amount"] = json!("150.00");
        let placed = buyer.data(json!({"type": "place_bid", "data": bid})).await;
        let bids = call(&mut buyer, "bids", auction.clone()).await;
        assert_eq!(bids["items"][0]["bid_id"], placed["bid_id"]);
        let own = call(&mut buyer, "own_bids", json!({"limit": 1})).await;
        assert_eq!(own["items"][0]["leads"], true);
        let seen = call(&mut buyer, "auction", auction.clone()).await;
        assert_eq!(
            (&seen["details"], seen.get("reserve_price")),
            (&lot["details"], None)
        );
        assert_eq!(
            call(&mut host, "close_auction", auction).await["status"],
            "ended"
        );
        let ended = call(&mut buyer, "auctions", json!({"status": "ended"})).await;
        assert!(ended.to_string().contains(&text(&made["auction_id"])));
        let made = call(&mut host, "create_auction", lot).await;
        call(
            &mut host,
            "cancel_auction",
            json!({"auction_id": made["auction_id"]}),
        )
        .await;

        let made = call(&mut host, "create_event", event_body(60)).await;
        let event = json!({"event_id": made["event_id"]});
        let with = |name: &str, value: Value| json!({"event_id": made["event_id"], name: value});
        let hold = json!({"type": "hold_seats", "data": with("seats", json!(["A-1-1"]))});
        let held = buyer.data(hold).await;
        let own = call(&mut buyer, "own_holds", json!({})).await;
        assert_eq!(own["items"][0]["hold_id"], held["hold_id"]);
        let seats = call(&mut buyer, "seats", with("section", json!("A"))).await;
        assert!(text(&seats["states"]).starts_with("ha"), "{seats}");
        for query in ["events", "own_tickets"] {
            call(&mut buyer, query, json!({})).await;
        }
        call(
            &mut host,
            "create_waiting_room",
            with("rate_per_minute", json!(1)),
        )
        .await;
        call(
            &mut host,
            "rate_waiting_room",
            with("rate_per_minute", json!(2)),
        )
        .await;
        buyer
            .data(json!({"type": "join_queue", "data": event}))
            .await;
        for name in [
            "pause_waiting_room",
            "resume_waiting_room",
            "event",
            "overview",
            "waiting_order",
        ] {
            call(&mut host, name, event.clone()).await;
        }
        call(&mut buyer, "queue_place", event.clone()).await;
        let room = call(&mut buyer, "waiting_room", event.clone()).await;
        assert_eq!(room["rate_per_minute"], 2);
        for name in ["tickets", "open_waiting_room"] {
            let refused = self
                .send(&mut buyer, json!({"type": name, "data": event}))
                .await;
            assert_eq!(refused["code"], "forbidden", "{refused}");
        }
        let mut misspelt = auction_body();
        let reserve = misspelt
            .as_object_mut()
            .expect("fields")
            .remove("reserve_price");
        misspelt["reserve"] = reserve.expect("it has one");
        let refused = host
            .request(json!({"type": "create_auction", "data": misspelt}))
            .await;
        assert!(
            text(&refused["message"]).contains("`reserve_price` is"),
            "{refused}"
        );
    }

    /// Long responses are not available over a WebSocket, so a client cannot make the gateway buffer many of them.
    async fn long_responses(&mut self, grid: &Grid) {
        let mut hall = event_body(60);
        let rows = (1..=100).map(|row| json!({"name": row.to_string(), "seats": 150}));
        hall["sections"] =
            json!([{"name": "Stalls", "price": "10.00", "rows": rows.collect::<Vec<_>>()}]);
        let event = created(grid, "/v1/events", person(7), hall, "event_id").await;
        let mut client = grid.connect(person(8)).await;
        let seats = json!({"type": "seats", "data": {"event_id": event, "section": "Stalls"}});
        let refused = self.send(&mut client, seats.clone()).await;
        assert_eq!(refused["code"], "message_too_large", "{refused}");
        let many = self
            .send(&mut client, json!({"type": "batch", "calls": [seats]}))
            .await;
        assert_eq!(
            many["data"]["answers"][0]["message"],
            "this request cannot be in a batch"
        );
        let (_, all) = grid.get(&format!("/v1/events/{event}/seats/Stalls")).await;
        assert_eq!(text(&all["states"]).len(), 15_000);
    }

    async fn wallets(&mut self, grid: &Grid) {
        let _provider = provider(grid).await;
        let mut client = grid.connect(person(1)).await;
        let own = |kind: &str| json!({"type": kind, "topic": "own"});
        let first = self.send(&mut client, own("subscribe")).await;
        assert_eq!(first["type"], "snapshot", "{first}");
        let call = |name: &str, data: Value| json!({"type": name, "key": name, "data": data});
        let rates = json!({"base": "EUR", "date": "2026-12-18", "rates": {"USD": "1.1"}});
        let refused = self
            .send(&mut client, call("set_rates", rates.clone()))
            .await;
        assert_eq!(refused["code"], "forbidden", "{refused}");
        let refused = self
            .send(
                &mut client,
                call("set_budget", json!({"entity": person(1)})),
            )
            .await;
        assert_eq!(refused["code"], "forbidden", "{refused}");
        let mut watcher = grid.connect(person(2)).await;
        let watch = json!({"type": "subscribe", "topic": "rates"});
        let none = self.send(&mut watcher, watch.clone()).await;
        assert_eq!(
            (&none["type"], &none["data"]),
            (&json!("snapshot"), &Value::Null)
        );
        let manager = [("x-roles", "manager")];
        let set = grid.call(
            Method::POST,
            "/v1/rates",
            Some(person(9)),
            &manager,
            Some(rates),
        );
        assert_eq!(set.await.0, StatusCode::OK);
        let now = self.send(&mut client, json!({"type": "rates"})).await;
        let response = self.expect_message(&mut watcher, "rates_set").await;
        assert_eq!(response["data"]["rates"], now["data"]);
        // The change has invalidated the snapshot that was cached for new subscribers.
        let later = self.send(&mut grid.connect(person(3)).await, watch).await;
        assert_eq!(later["data"], now["data"]);
        let money = json!({"money": euros("40.00")});
        self.send(&mut client, call("top_up", money)).await;
        self.expect_message(&mut client, "payment_changed").await;
        pay(grid, person(1)).await;
        let posted = self.expect_message(&mut client, "wallet_posted").await;
        assert_eq!(posted["data"]["change"], euros("40.00"));
        let wanted = json!({"sell": euros("10.00"), "buy": "USD"});
        let quoted = self.send(&mut client, call("quote", wanted)).await;
        let quote = json!({"quote_id": quoted["data"]["quote_id"]});
        self.send(&mut client, call("exchange", quote)).await;
        let transfer = json!({"to": person(2), "money": euros("20.00")});
        let transfer = call("transfer", transfer);
        self.send(&mut client, transfer.clone()).await;
        self.send(&mut client, json!({"type": "batch", "calls": [transfer]}))
            .await;
        let money = json!({"money": euros("5.00")});
        self.send(&mut client, call("withdraw", money)).await;
        let payout = json!({"user": person(1), "money": euros("1.00"), "method": "cash"});
        self.send(&mut client, call("record_withdrawal", payout))
            .await;
        let money = json!({"money": euros("7.00")});
        let begun = json!({"type": "top_up", "key": "again", "data": money});
        let begun = self.send(&mut client, begun).await;
        let unwanted = json!({"payment_id": begun["data"]["payment_id"]});
        let ended = self.send(&mut client, call("end_payment", unwanted)).await;
        assert_eq!(ended["data"]["detail"], "ended", "{ended}");
        let mine = self.send(&mut client, json!({"type": "wallets"})).await;
        assert_eq!(mine["type"], "reply", "{mine}");
        self.tickets(grid, client).await;
    }

    /// Connects a team lead who is available and subscribed to the desk.
    async fn lead(&mut self, grid: &Grid) -> Client {
        let staff = json!({"staff": [{"user": person(desk::LEAD), "role": "lead"}]});
        let manager = [("x-roles", "manager")];
        let set = grid.call(
            Method::POST,
            "/v1/desk/set",
            Some(person(9)),
            &manager,
            Some(staff),
        );
        assert_eq!(set.await.0, StatusCode::OK);
        let mut lead = grid.connect(person(desk::LEAD)).await;
        let first = self
            .send(&mut lead, json!({"type": "subscribe", "topic": "desk"}))
            .await;
        assert_eq!(first["type"], "snapshot", "{first}");
        for (name, data, event) in [
            ("set_desk", json!({"name": "Box office"}), "desk_set"),
            ("be_present", json!({}), "presence_changed"),
        ] {
            self.send(&mut lead, json!({"type": name, "data": data}))
                .await;
            self.expect_message(&mut lead, event).await;
        }
        lead
    }

    /// `client` is subscribed to its user's own events.
    async fn tickets(&mut self, grid: &Grid, mut client: Client) {
        let event = grid.event(60).await;
        let held = hold(grid, &event, person(1), &["A-1-1"]).await;
        let call = |name: &str, data: &Value| json!({"type": name, "key": name, "data": data});
        let order = json!({"event_id": event, "order_id": held["hold_id"]});
        let spare = hold(grid, &event, person(1), &["A-1-3"]).await;
        let leave =
            json!({"event_id": event, "hold_id": spare["hold_id"], "seats": spare["seats"]});
        self.send(&mut client, call("leave_seats", &leave)).await;
        let checkout = json!({"event_id": event, "hold_id": held["hold_id"]});
        self.send(&mut client, call("check_out", &checkout)).await;
        self.expect_message(&mut client, "own_order_changed").await;
        let open = await_order_stage(grid, person(1), "open").await;
        self.send(&mut client, call("look_again", &order)).await;
        choose(grid, &open, "pay").await;
        let paid = await_order_stage(grid, person(1), "paid").await;
        self.send(&mut client, json!({"type": "orders"})).await;
        let ticket = &paid["tickets"][0];
        let pass = |ticket_id: &Value, to: Uuid| json!({"event_id": event, "ticket_id": ticket_id, "seat": ticket["seat"], "to": to});
        let away = call("pass_on", &pass(&ticket["ticket_id"], person(2)));
        let passed = self.send(&mut client, away).await;
        let back = pass(&passed["data"]["ticket_id"], person(1));
        let (status, _) = grid.post("/v1/tickets/pass-on", person(2), back).await;
        assert_eq!(status, StatusCode::OK);
        self.expect_message(&mut client, "ticket_came").await;
        self.send(&mut client, call("give_back", &order)).await;
        for (name, data) in [
            ("set_person", json!({"name": "Ann"})),
            ("confirm_mail", json!({"code": "none"})),
            (
                "give_consent",
                json!({"purpose": "news", "is_given": false}),
            ),
            ("person", json!({})),
            ("personal_data", json!({"user": person(1)})),
            ("forget_person", json!({})),
        ] {
            self.send(&mut client, call(name, &data)).await;
        }
        let mut lead = self.lead(grid).await;
        let filed = self
            .send(&mut client, call("file_request", &desk::new_request()))
            .await;
        self.expect_message(&mut lead, "request_changed").await;
        self.expect_message(&mut client, "own_request_changed")
            .await;
        for (_, name, data) in desk::calls(&filed["data"]["request_id"]) {
            let message = match data.is_null() {
                true => json!({ "type": name }),
                false => call(name, &data),
            };
            self.send(&mut client, message).await;
        }
        for (name, data) in [
            ("set_desk", json!({})),
            ("set_receivers", json!({"receivers": []})),
            ("send_again", json!({"receiver": Uuid::nil(), "number": 1})),
        ] {
            let refused = self.send(&mut client, call(name, &data)).await;
            assert_eq!(refused["code"], "forbidden", "{refused}");
        }
        let unsubscribe = json!({"type": "unsubscribe", "topic": "own"});
        self.send(&mut client, unsubscribe).await;

        let mut host = grid.connect(person(99)).await;
        let id = json!({ "event_id": event });
        let scanned = json!({"event_id": event, "code": "none"});
        self.send(&mut host, call("let_in", &scanned)).await;
        let undone = json!({"event_id": event, "ticket_id": Uuid::nil()});
        self.send(&mut host, call("undo_let_in", &undone)).await;
        let zone = json!({"event_id": event, "time_zone": "Europe/Berlin"});
        self.send(&mut host, call("set_time_zone", &zone)).await;
        let returns = json!({"event_id": event, "steps": [{"hours_before": 24, "percent": 50}]});
        self.send(&mut host, call("set_returns", &returns)).await;
        for query in ["sale_rules", "event_orders"] {
            self.send(&mut host, call(query, &id)).await;
        }
        let with_bank_days = json!({"event_id": event, "bank_days": 2});
        self.send(&mut host, call("set_payments", &with_bank_days))
            .await;
        self.send(&mut host, call("retry_refunds", &order)).await;
        let mut unknown = order.clone();
        unknown["refund_id"] = json!(Uuid::nil());
        self.send(&mut host, call("settle_refund", &unknown)).await;
        let moved = json!({"event_id": event, "starts_at": "2099-06-02T19:00:00Z"});
        self.send(&mut host, call("move_event", &moved)).await;
        let watch = json!({"type": "subscribe", "topic": "sale_rules", "topic_id": event});
        self.send(&mut client, watch).await;
        let cancelled = self.send(&mut host, call("cancel_event", &id)).await;
        let response = self.expect_message(&mut client, "sale_rules_set").await;
        assert_eq!(response["data"]["rules"], cancelled["data"]);
    }
}

async fn created(grid: &Grid, path: &str, user: Uuid, body: Value, id: &str) -> String {
    let (status, made) = grid.post(path, user, body).await;
    assert_eq!(status, StatusCode::CREATED, "{made}");
    text(&made[id])
}

#[tokio::test]
async fn every_described_message_is_as_described() {
    let mut grid = Grid::start().await;
    let mut checker = SchemaChecker::with(&grid).await;
    checker.auction(&grid).await;
    checker.seats(&grid).await;
    checker.waiting_room(&grid).await;
    checker.http_calls_as_messages(&grid).await;
    checker.long_responses(&grid).await;
    checker.wallets(&grid).await;
    checker.accounts(&grid).await;
    checker.units(&grid).await;
    Box::pin(checker.spaces(&grid)).await;
    let mut client = grid.connect(person(1)).await;
    client.assert_alive().await;
    for what in [
        "events",
        "auctions",
        "tickets",
        "orders",
        "bids",
        "sales",
        "own_sales",
        "requests",
    ] {
        let archived = json!({"type": format!("archived_{what}"), "data": {}});
        let refused = checker.send(&mut client, archived).await;
        assert_eq!(refused["code"], "unavailable", "there is no database");
    }
    let authenticate = json!({"type": "authenticate", "token": "none"});
    let refused = checker.send(&mut client, authenticate).await;
    assert_eq!(refused["code"], "bad_request", "{refused}");
    let gateway = grid.gateway.take().expect("it runs");
    let stopping = tokio::spawn(gateway.shutdown());
    checker.expect_message(&mut client, "goodbye").await;
    drop(client);
    stopping.await.expect("it stops");
    let elsewhere = saleroom::messages().chain(shows::messages());
    checker.seen.extend(elsewhere.map(str::to_owned));
    let described: BTreeSet<String> = checker
        .document
        .map("/components/messages")
        .keys()
        .cloned()
        .collect();
    let missed: Vec<_> = described.difference(&checker.seen).collect();
    assert!(missed.is_empty(), "not covered by this test: {missed:?}");
    grid.stop().await;
}

/// The channel and its operations name all messages, each where it belongs.
#[test]
fn the_channel_has_every_message() {
    let document = Document::read(crate::harness::web_files().text("asyncapi.json"));
    let names =
        |pointer: &str| -> BTreeSet<String> { document.map(pointer).keys().cloned().collect() };
    let messages = names("/components/messages");
    assert_eq!(names("/channels/grid/messages"), messages);
    let mut named = BTreeSet::new();
    for operation in document.map("/operations").values() {
        for message in operation["messages"].as_array().expect("a list") {
            let reference = text(&message["$ref"]);
            assert!(document.resolve(document.resolve(message))["payload"].is_object());
            named.insert(reference.rsplit('/').next().unwrap_or_default().to_owned());
        }
    }
    assert_eq!(named, messages);
}
