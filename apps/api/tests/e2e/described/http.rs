//! `/openapi.json`.

use app_api::{CALLS, GatewayExt, PaymentSetup};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use uuid::Uuid;

use super::api_tester::{ApiTester, TestRequest, anonymous, by, fill_path, served_document, with};
use super::routes::pages;
use super::{desk, saleroom, shows};
use crate::accounts::mock_services::{MockServices, code_in, poll_until};
use crate::accounts::profiles::{mail_code, unsubscribe_link};
use crate::accounts::second_factor::confirmation;
use crate::harness::{ADMIN_TOKEN, Grid, auction_body, event_body, person, text};
use crate::payments::wallets::{choose, euros, fund_wallet, pay, provider};
use crate::ticketing::orders::{await_order_stage, hold};

/// Operations that always fail on a single node without a database, or in mode `trusted`.
const ALWAYS_REJECTED: &[&str] = &[
    "addPicture",
    "picture",
    "smallPicture",
    "archive",
    "archivedEvents",
    "archivedAuctions",
    "archivedTickets",
    "archivedOrders",
    "archivedBids",
    "archivedSales",
    "archivedOwnSales",
    "archivedRequests",
    "ticketApplePass",
    "ticketGooglePass",
    "guest",
    "returningGuest",
    "sendGuestsCode",
    "logGuestIn",
    "keepPass",
    "dropPass",
    "changedPasses",
    "passNow",
    "passLog",
    "rebuild",
    "resolveHalt",
    "loginTokens",
    "wsTicket",
    "logout",
    "revokeSessions",
];
const METHODS: [Method; 5] = [
    Method::GET,
    Method::POST,
    Method::PUT,
    Method::PATCH,
    Method::DELETE,
];

impl ApiTester<'_> {
    async fn person(&mut self) {
        let set = json!({"name": "Ann", "mail": "ann@example.com", "language": "de", "muted": []});
        self.post("/v1/person/set", &[], with(1, set)).await;
        let proven = with(1, json!({"mail": "ben@example.com", "is_proven": true}));
        self.request(Method::POST, "/v1/person/set", &[], proven, 400)
            .await;
        let wrong = with(1, json!({"code": "none"}));
        let path = "/v1/person/confirm-mail";
        self.request(Method::POST, path, &[], wrong, 409).await;
        let code = mail_code(self.grid, person(1)).await;
        self.post(path, &[], with(1, json!({ "code": code }))).await;
        let news = json!({"purpose": "news", "is_given": true});
        self.post("/v1/person/consent", &[], with(1, news)).await;
        let response = self
            .request(Method::GET, "/v1/person", &[], by(1), 200)
            .await;
        assert_eq!(
            (&response["name"], &response["mail"]),
            (&json!("Ann"), &json!("ann@example.com"))
        );
        let query = &format!("?user={}", person(1));
        let by_ann = TestRequest { query, ..by(1) };
        self.request(Method::GET, "/v1/person/data", &[], by_ann, 403)
            .await;
        let by_manager = TestRequest {
            query,
            roles: "manager",
            ..by(9)
        };
        self.request(Method::GET, "/v1/person/data", &[], by_manager, 200)
            .await;
        let path = "/v1/person/forget";
        let rejected = self
            .request(Method::POST, path, &[], with(1, json!({})), 409)
            .await;
        assert_eq!(rejected["code"], "wallet_not_empty");
        let as_manager = |body| TestRequest {
            roles: "manager",
            ..with(9, body)
        };
        let dollar = json!({"amount": "1.00", "currency": "USD"});
        let payout = json!({"user": person(1), "money": dollar, "method": "cash"});
        self.post("/v1/wallets/record-withdrawal", &[], as_manager(payout))
            .await;
        self.post(path, &[], as_manager(json!({"user": person(1)})))
            .await;
        let link = unsubscribe_link(self.grid, person(1)).await;
        let (_, query) = link.split_once('?').expect("signed");
        let stop = |query| TestRequest {
            query,
            ..anonymous()
        };
        let signed = format!("?{query}");
        self.post("/stop-mail", &[], stop(&signed)).await;
        let another = signed.replace("tickets", "events");
        self.request(Method::POST, "/stop-mail", &[], stop(&another), 400)
            .await;
    }

    async fn create(&mut self, route: &str, ids: &[&str], request: TestRequest<'_>) -> Value {
        self.request(Method::POST, route, ids, request, 201).await
    }

    async fn auctions(&mut self) -> String {
        let item = self
            .create("/v1/items", &[], with(1, json!({"name": "Vase"})))
            .await;
        self.get("/v1/items/{id}", &[&text(&item["item_id"])]).await;
        let made = self
            .create("/v1/auctions", &[], with(1, auction_body()))
            .await;
        let id = text(&made["auction_id"]);
        let unknown = Uuid::nil().to_string();
        let (bids, bid) = ("/v1/auctions/{id}/bids", "/v1/auctions/{id}/bids/{bid_id}");
        self.get("/v1/auctions", &[]).await;
        self.get("/v1/auctions/{id}", &[&id]).await;
        // The host also sees the reserve.
        let own = self
            .request(Method::GET, "/v1/auctions/{id}", &[&id], by(1), 200)
            .await;
        assert!(own["reserve_price"].is_object());
        let show = "/v1/auctions/{id}";
        self.request(Method::GET, show, &[&unknown], anonymous(), 404)
            .await;
        self.request(Method::GET, show, &["x"], anonymous(), 400)
            .await;
        let first = json!({"amount": "100.00"});
        let early = with(2, first.clone());
        self.request(Method::POST, bids, &[&id], early, 409).await;
        self.post("/v1/auctions/{id}/start", &[&id], by(1)).await;
        let own = with(1, first.clone());
        self.request(Method::POST, bids, &[&id], own, 403).await;
        let stranger = TestRequest {
            body: Some(first.clone()),
            ..anonymous()
        };
        self.request(Method::POST, bids, &[&id], stranger, 401)
            .await;
        let placed = self.create(bids, &[&id], with(2, first.clone())).await;
        let full = json!({"amount": {"amount": "120.00", "currency": "EUR"}});
        self.request(Method::PUT, bids, &[&id], with(3, full), 201)
            .await;
        let low = self
            .request(Method::POST, bids, &[&id], with(2, first), 409)
            .await;
        assert_eq!(low["data"]["minimum"], "121.00");
        self.request(Method::GET, bids, &[&id], by(2), 200).await;
        let placed = text(&placed["bid_id"]);
        self.request(Method::DELETE, bid, &[&id, &placed], by(2), 200)
            .await;
        self.request(Method::GET, "/v1/me/bids", &[], by(2), 200)
            .await;
        self.post("/v1/auctions/{id}/close", &[&id], by(1)).await;
        self.get("/v1/auctions/{id}", &[&id]).await;
        let other = self
            .create("/v1/auctions", &[], with(1, auction_body()))
            .await;
        let other = text(&other["auction_id"]);
        self.post("/v1/auctions/{id}/cancel", &[&other], by(1))
            .await;
        id
    }

    async fn seats(&mut self) -> String {
        let made = self
            .create("/v1/events", &[], with(1, event_body(60)))
            .await;
        let id = text(&made["event_id"]);
        self.get("/v1/events", &[]).await;
        self.get("/v1/events/{id}", &[&id]).await;
        self.get("/v1/events/{id}/layout", &[&id]).await;
        self.get("/v1/events/{id}/seats", &[&id]).await;
        self.get("/v1/events/{id}/seats/{section}", &[&id, "A"])
            .await;
        let (holds, hold) = ("/v1/events/{id}/holds", "/v1/events/{id}/holds/{hold_id}");
        let best = json!({"quantity": 2, "best_available": true});
        let kept = self.create(holds, &[&id], with(2, best)).await;
        let named = json!({"seats": ["B-1-a"]});
        let given = self.create(holds, &[&id], with(3, named)).await;
        let taken = with(4, json!({"seats": ["B-1-a"]}));
        let refused = self.request(Method::POST, holds, &[&id], taken, 409).await;
        assert_eq!(refused["data"]["seats"], json!(["B-1-a"]));
        self.request(Method::GET, "/v1/me/holds", &[], by(2), 200)
            .await;
        let given = text(&given["hold_id"]);
        self.request(Method::DELETE, hold, &[&id, &given], by(3), 200)
            .await;
        self.request(Method::DELETE, hold, &[&id, &given], by(3), 404)
            .await;
        let kept = text(&kept["hold_id"]);
        let paid = with(2, json!({"payment_reference": "pay-1"}));
        let confirm = "/v1/events/{id}/holds/{hold_id}/confirm";
        let sold = self.post(confirm, &[&id, &kept], paid).await;
        self.request(Method::GET, "/v1/me/tickets", &[], by(2), 200)
            .await;
        let ticket = text(&sold["tickets"][0]["ticket_id"]);
        let picture = "/v1/me/tickets/{ticket_id}/qr";
        self.request(Method::GET, picture, &[&ticket], by(2), 200)
            .await;
        self.request(Method::GET, picture, &[&ticket], by(3), 404)
            .await;
        let manager = TestRequest {
            roles: "manager",
            ..by(9)
        };
        let tickets = "/v1/events/{id}/tickets";
        self.request(Method::GET, tickets, &[&id], manager, 200)
            .await;
        self.request(Method::GET, tickets, &[&id], by(2), 403).await;
        id
    }

    async fn waiting_room(&mut self) {
        let made = self
            .create("/v1/events", &[], with(1, event_body(60)))
            .await;
        let id = text(&made["event_id"]);
        let (queue, room) = ("/v1/events/{id}/queue", "/v1/events/{id}/waiting-room");
        self.request(Method::GET, room, &[&id], anonymous(), 404)
            .await;
        let new = with(1, json!({"rate_per_minute": 60_000}));
        self.create(room, &[&id], new).await;
        let best = with(2, json!({"quantity": 1, "best_available": true}));
        let holds = "/v1/events/{id}/holds";
        self.request(Method::POST, holds, &[&id], best, 403).await;
        let step = |name| format!("{room}/{name}");
        let open = with(1, json!({}));
        self.request(Method::POST, &step("open"), &[&id], open, 409)
            .await;
        self.post(&step("resume"), &[&id], by(1)).await;
        self.post(&step("pause"), &[&id], by(1)).await;
        let rate = with(1, json!({"rate_per_minute": 120_000}));
        self.post(&step("rate"), &[&id], rate).await;
        self.post(queue, &[&id], by(2)).await;
        self.request(Method::GET, queue, &[&id], by(2), 200).await;
        self.request(Method::DELETE, queue, &[&id], by(2), 200)
            .await;
        let place = "/v1/events/{id}/place";
        let taken = self.post(place, &[&id], with(3, json!({}))).await;
        let credential = json!({"credential": taken["place"]["credential"]});
        self.post(&format!("{place}/find"), &[&id], with(4, credential))
            .await;
        self.get("/v1/events/{id}/marker", &[&id]).await;
        self.get(room, &[&id]).await;
        self.get("/v1/events/{id}/waiting-room/order", &[&id]).await;

        // SHA-256 of "spacegrid room commitment" and 32 bytes of 07.
        let commitment = "ecb62211ea0051aede9a8201264a92bb60fb6b038335b297d36ea55179ba9591";
        let (id, withheld) = (
            self.grid.event(60).await,
            json!({"rate_per_minute": 60, "commitment": commitment}),
        );
        self.create(room, &[&id], with(99, withheld)).await;
        poll_until("the room is sealed", async || {
            (self.grid.get(&fill_path(room, &[&id])).await.1["phase"] == "sealed").then_some(())
        })
        .await;
        self.post(
            &step("open"),
            &[&id],
            with(99, json!({"secret": "07".repeat(32)})),
        )
        .await;
    }

    async fn wallets(&mut self) {
        let _provider = provider(self.grid).await;
        self.request(Method::GET, "/v1/rates", &[], anonymous(), 404)
            .await;
        let rates = json!({"base": "EUR", "date": "2026-12-18", "rates": {"USD": "1.1"}});
        let manager = TestRequest {
            roles: "manager",
            ..with(9, rates)
        };
        self.post("/v1/rates", &[], manager).await;
        self.get("/v1/rates", &[]).await;
        let budget = TestRequest {
            roles: "manager",
            ..with(9, json!({"entity": person(1), "bytes": 1_000_000}))
        };
        self.post("/v1/budgets", &[], budget).await;
        let money = with(1, json!({"money": euros("40.00")}));
        self.post("/v1/wallets/top-up", &[], money).await;
        self.request(Method::GET, "/v1/wallets", &[], by(1), 200)
            .await;
        pay(self.grid, person(1)).await;
        let wanted = with(1, json!({"sell": euros("10.00"), "buy": "USD"}));
        let mut own_rate = wanted.body.clone().expect("a body");
        own_rate["rate"] = Value::Null;
        self.request(
            Method::POST,
            "/v1/wallets/quote",
            &[],
            with(1, own_rate),
            400,
        )
        .await;
        let quoted = self.post("/v1/wallets/quote", &[], wanted).await;
        assert_eq!(quoted["buy"]["amount"], "11.00");
        let quote = with(1, json!({"quote_id": quoted["quote_id"]}));
        self.post("/v1/wallets/exchange", &[], quote).await;
        let transfer = |amount| {
            with(
                1,
                json!({"to": person(2), "money": euros(amount), "note": "hi"}),
            )
        };
        let route = "/v1/wallets/transfer";
        self.post(route, &[], transfer("20.00")).await;
        let refused = self
            .request(Method::POST, route, &[], transfer("20.00"), 409)
            .await;
        assert_eq!(refused["data"]["balance"], euros("10.00"));
        let money = with(1, json!({"money": euros("5.00")}));
        self.post("/v1/wallets/withdraw", &[], money).await;
        let money = with(1, json!({"money": euros("7.00")}));
        let begun = self.post("/v1/wallets/top-up", &[], money).await;
        let unwanted = with(1, json!({"payment_id": begun["payment_id"]}));
        self.post("/v1/wallets/end-payment", &[], unwanted).await;
        self.request(Method::GET, "/v1/wallets", &[], by(1), 200)
            .await;
        let records = "/admin/v1/partitions/{partition}/records";
        self.get(records, &["0"]).await;
        self.get("/admin/v1/errands", &[]).await;
        let by_node = TestRequest {
            query: "?all=true",
            ..anonymous()
        };
        self.request(Method::GET, "/admin/v1/errands", &[], by_node, 200)
            .await;
        self.get("/admin/v1/partitions/{partition}/reconciliation", &["0"])
            .await;
        self.post(
            "/admin/v1/reconciliation",
            &[],
            with(1, json!({"action": "status"})),
        )
        .await;
        self.get("/admin/v1/outbox/backlog", &[]).await;
        self.post("/admin/v1/outbox/retry", &[], anonymous()).await;
        self.get("/admin/v1/letters", &[]).await;
        self.get("/admin/v1/letters/unread", &[]).await;
        let step = "/admin/v1/errands/{partition}/{number}/{step}";
        self.post(step, &["0", "0", "release"], anonymous()).await;
        let settle = "/admin/v1/letters/{partition}/{with}/settle";
        self.post(settle, &["0", "1"], anonymous()).await;
        self.suspended_work().await;
    }

    async fn suspended_work(&mut self) {
        let manager = || TestRequest {
            roles: "manager",
            ..by(9)
        };
        self.get("/admin/v1/suspended", &[]).await;
        let id = person(1).to_string();
        self.post("/admin/v1/suspended/{entity}/resume", &[&id], manager())
            .await;
        self.post(
            "/admin/v1/suspended/{entity}/discard/{id}",
            &[&id, &id],
            manager(),
        )
        .await;
    }

    async fn tickets(&mut self) {
        let _provider = provider(self.grid).await;
        let event = self.grid.event(60).await;
        let held = hold(self.grid, &event, person(1), &["A-1-1"]).await;
        let order = json!({"event_id": event, "order_id": held["hold_id"]});
        let spare = hold(self.grid, &event, person(1), &["A-1-3"]).await;
        let leave =
            json!({"event_id": event, "hold_id": spare["hold_id"], "seats": spare["seats"]});
        self.post("/v1/orders/leave-seats", &[], with(1, leave))
            .await;
        let checkout = json!({"event_id": event, "hold_id": held["hold_id"]});
        self.post("/v1/orders/check-out", &[], with(1, checkout))
            .await;
        let open = await_order_stage(self.grid, person(1), "open").await;
        self.post("/v1/orders/look-again", &[], with(1, order.clone()))
            .await;
        choose(self.grid, &open, "pay").await;
        let paid = await_order_stage(self.grid, person(1), "paid").await;
        self.request(Method::GET, "/v1/orders", &[], by(1), 200)
            .await;
        let ticket = &paid["tickets"][0];
        let id = text(&ticket["ticket_id"]);
        let page = "/v1/me/tickets/{ticket_id}/pdf";
        self.request(Method::GET, page, &[&id], by(1), 200).await;
        let calendar = "/v1/me/tickets/{ticket_id}/ics";
        self.request(Method::GET, calendar, &[&id], by(1), 200)
            .await;
        self.person().await;
        let news = "/v1/payment-news/{provider}";
        let request = with(1, json!({}));
        self.request(Method::POST, news, &["plain"], request, 404)
            .await;
        let gateway = self.grid.gateway.as_ref().expect("it runs");
        gateway.set_payments(PaymentSetup::default());
        self.post(news, &["plain"], with(1, json!({}))).await;
        let pass = json!({"event_id": event, "ticket_id": ticket["ticket_id"], "seat": ticket["seat"], "to": person(2)});
        let passed = self.post("/v1/tickets/pass-on", &[], with(1, pass)).await;
        let scanned =
            json!({"event_id": event, "ticket_id": passed["ticket_id"], "seat": passed["seat"]});
        self.post("/v1/tickets/let-in", &[], with(99, scanned.clone()))
            .await;
        let again = with(99, scanned);
        self.request(Method::POST, "/v1/tickets/let-in", &[], again, 409)
            .await;
        let undo = json!({"event_id": event, "ticket_id": passed["ticket_id"]});
        self.post("/v1/tickets/undo-let-in", &[], with(99, undo))
            .await;
        let zone = json!({"event_id": event, "time_zone": "America/New_York"});
        self.post("/v1/sales/time-zone", &[], with(99, zone)).await;
        let returns = json!({"event_id": event, "steps": [{"hours_before": 24, "percent": 50}]});
        self.post("/v1/sales/returns", &[], with(99, returns)).await;
        let query = format!("?event_id={event}");
        let request = |user| TestRequest {
            query: &query,
            ..by(user)
        };
        self.request(Method::GET, "/v1/sales/rules", &[], request(1), 200)
            .await;
        self.request(Method::GET, "/v1/sales/orders", &[], request(99), 200)
            .await;
        let with_bank_days = json!({"event_id": event, "bank_days": 2});
        self.post("/v1/sales/payments", &[], with(99, with_bank_days))
            .await;
        self.post("/v1/sales/retry-refunds", &[], with(99, order.clone()))
            .await;
        let mut unknown = order.clone();
        unknown["refund_id"] = json!(Uuid::nil());
        let settle = "/v1/sales/settle-refund";
        self.request(Method::POST, settle, &[], with(99, unknown), 404)
            .await;
        self.post("/v1/orders/give-back", &[], with(99, order))
            .await;
        let moved = json!({"event_id": event, "starts_at": "2099-06-02T19:00:00Z"});
        self.post("/v1/sales/move", &[], with(99, moved)).await;
        self.post(
            "/v1/sales/cancel",
            &[],
            with(99, json!({"event_id": event})),
        )
        .await;
    }

    async fn desk(&mut self) {
        let manager = |body| TestRequest {
            roles: "manager",
            ..with(9, body)
        };
        let staff = json!({"staff": [{"user": person(desk::LEAD), "role": "lead"}]});
        self.post("/v1/desk/set", &[], manager(staff)).await;
        let no_receivers = json!({"receivers": []});
        self.post("/v1/desk/receivers", &[], manager(no_receivers))
            .await;
        let again = json!({"receiver": Uuid::nil(), "number": 1});
        let path = "/v1/desk/send-again";
        self.request(Method::POST, path, &[], manager(again), 404)
            .await;
        let filed = with(desk::CLIENT, desk::new_request());
        let filed = self.post("/v1/requests/file", &[], filed).await;
        for (who, name, data) in desk::calls(&filed["request_id"]) {
            self.call(by(who), name, data).await;
        }
        let stranger = by(desk::CLIENT);
        self.request(Method::GET, "/v1/desk", &[], stranger, 403)
            .await;
    }

    async fn accounts(&mut self) {
        let services = MockServices::start(self.grid, &[]).await;
        let (giver, who) = (40, "walker@example.com");
        fund_wallet(self.grid, person(giver), "9.00").await;
        let offer = json!({"money": euros("1.00")});
        let kept = self.call(by(giver), "offer_gift", offer.clone()).await;
        let given = self.call(by(giver), "offer_gift", offer).await;
        self.call(
            by(giver),
            "withdraw_gift",
            json!({"gift_id": kept["gift_id"]}),
        )
        .await;
        self.call(by(giver), "gifts", Value::Null).await;
        self.call(anonymous(), "ask_code", json!({ "who": who }))
            .await;
        let shown = json!({"who": who, "code": code_in(&services.mail(who, "").await)});
        let login = self.call(anonymous(), "log_in", shown).await;
        let auction_id = self.grid.open_auction(person(giver)).await;
        let roles = json!({"who": who, "roles": ["manager"]});
        self.call(
            TestRequest {
                roles: "manager",
                ..by(giver)
            },
            "set_roles",
            roles,
        )
        .await;
        services
            .await_token_rejected(&text(&login["access_token"]))
            .await;
        let renew = json!({"refresh_token": login["refresh_token"]});
        let login = self.call(anonymous(), "renew_login", renew).await;
        self.token = Some(text(&login["access_token"]));
        for (name, data) in [
            ("passkey_challenge", json!({})),
            ("change_account", json!({"login": "walker"})),
            ("account", json!({})),
            ("staff", Value::Null),
            ("whom", json!({ "mail": who })),
            ("gift", json!({"link": given["link"], "page": "here"})),
            ("take_gift", json!({"link": given["link"]})),
            ("follow", json!({ "auction_id": auction_id })),
            ("news", Value::Null),
            ("read_news", json!({"up_to": 1})),
            ("set_push", json!({"endpoint": "none", "stop": true})),
            ("end_session", json!({"others": true})),
            ("accept_terms", json!({"consent": "1"})),
        ] {
            self.call(anonymous(), name, data).await;
        }
        let started = self.call(anonymous(), "start_totp", json!({})).await;
        self.call(anonymous(), "confirm_totp", confirmation(&started))
            .await;
        for name in ["renew_recovery_codes", "disable_totp"] {
            self.call(anonymous(), name, json!({})).await;
        }
        self.token = None;
        let manager = TestRequest {
            roles: "manager",
            ..by(giver)
        };
        self.call(manager, "reset_second_factor", json!({ "who": who }))
            .await;
    }

    async fn probes_and_pages(&mut self) {
        self.request(Method::GET, "/metrics", &[], anonymous(), 404)
            .await;
        let gateway = self.grid.gateway.as_ref().expect("it runs");
        gateway.serve_metrics(|| "things_total 3\n".to_owned());
        for route in [
            "/health",
            "/ready",
            "/metrics",
            "/v1/ticket-key",
            "/v1/login",
            "/v1/route",
            "/offline.js",
            "/console",
            "/robots.txt",
            "/sitemap.xml",
            "/openapi.json",
            "/asyncapi.json",
        ] {
            self.get(route, &[]).await;
        }
        let id = Uuid::nil().to_string();
        for route in pages() {
            self.get(&route, &[&id]).await;
        }
        self.get("/web/{file}", &["spacegrid.js"]).await;
        for (route, operation) in [
            ("/v1/ws", "connect"),
            ("/ws", "connectShort"),
            ("/admin/live", "watchConsole"),
        ] {
            self.request(Method::GET, route, &[], anonymous(), 426)
                .await;
            self.covered.insert(operation.to_owned());
        }
        self.grid.connect(person(1)).await.assert_alive().await;
    }

    async fn named_operators(&mut self) {
        let (add, hash) = ("/admin/v1/operators/{name}/add", "7f".repeat(32));
        for (hash, status) in [("7f", 400), (hash.as_str(), 200), (hash.as_str(), 200)] {
            let request = with(9, json!({"token_sha256": hash, "read_only": true}));
            self.request(Method::POST, add, &["ann"], request, status)
                .await;
        }
        let revoke = "/admin/v1/operators/{name}/revoke";
        self.post(revoke, &["ann"], anonymous()).await;
        for route in ["operator", "operators", "routes"] {
            self.get(&format!("/admin/v1/{route}"), &[]).await;
        }
    }

    async fn operators(&mut self, auction: &str, event: &str) {
        for route in ["/admin/v1/status", "/admin/v1/node", "/admin/v1/members"] {
            self.get(route, &[]).await;
        }
        self.get("/admin/v1/digests/{partition}", &["0"]).await;
        let query = "?kind=auction";
        let ended = TestRequest {
            query,
            ..anonymous()
        };
        let list = "/admin/v1/partitions/{partition}/ended";
        self.request(Method::GET, list, &["0"], ended, 200).await;
        self.request(Method::GET, "/v1/archive/events", &[], anonymous(), 503)
            .await;
        let snapshot = "/admin/v1/partitions/{partition}/snapshot";
        let node = || TestRequest {
            body: Some(json!({"node": 1})),
            ..anonymous()
        };
        self.post(snapshot, &["0"], node()).await;
        self.get(snapshot, &["0"]).await;
        let decide = "/admin/v1/partitions/{partition}/entries/{index}/{action}";
        self.request(Method::POST, decide, &["0", "7", "skip"], anonymous(), 400)
            .await;
        let rebuild = "/admin/v1/partitions/{partition}/rebuild";
        self.request(Method::POST, rebuild, &["0"], node(), 400)
            .await;
        for id in [auction, event] {
            self.get("/admin/v1/history/{id}", &[id]).await;
        }
        self.get("/admin/v1/partitions/{partition}/events", &["0"])
            .await;
        let items = "/admin/v1/partitions/{partition}/items";
        self.get(items, &["0"]).await;
        self.get("/admin/v1/events/{id}/holders", &[event]).await;
        self.get("/admin/v1/auctions/{id}/bidders", &[auction])
            .await;
        let manager = || TestRequest {
            roles: "manager",
            ..by(9)
        };
        for route in ["/v1/ws-tickets", "/v1/logout"] {
            self.request(Method::POST, route, &[], by(1), 400).await;
        }
        let grant = TestRequest {
            body: Some(json!({"grant_type": "refresh_token", "refresh_token": "r"})),
            ..anonymous()
        };
        self.request(Method::POST, "/v1/login/tokens", &[], grant, 400)
            .await;
        let revoke = "/admin/v1/sessions/{user}/revoke";
        let user = person(1).to_string();
        self.request(Method::POST, revoke, &[&user], manager(), 400)
            .await;
        let dry = TestRequest {
            body: Some(json!({"dry_run": true})),
            ..manager()
        };
        let member = "/admin/v1/members/{id}/{action}";
        self.post(member, &["1", "activate"], dry).await;
        let body = Some(json!({"replicas": 1, "dry_run": true}));
        self.post("/admin/v1/replicas", &[], TestRequest { body, ..manager() })
            .await;
        for route in ["/admin/v1/rules/follow-newest", "/admin/v1/clock/confirm"] {
            self.post(route, &[], manager()).await;
        }
        for route in ["/admin/v1/revocations", "/admin/v1/safeguards"] {
            self.request(Method::GET, route, &[], manager(), 200).await;
        }
        for step in ["pause", "resume"] {
            self.post("/admin/v1/retirement/{step}", &[step], manager())
                .await;
        }
    }
}

#[tokio::test]
async fn every_described_address_answers_as_described() {
    let grid = Grid::with(|settings| {
        settings.identity.consent_version = Some("1".to_owned());
        settings.identity.consent_url = Some("https://house.example/privacy".to_owned());
    })
    .await;
    let mut api = ApiTester::new(&grid).await;
    let auction = api.auctions().await;
    let event = api.seats().await;
    api.waiting_room().await;
    api.wallets().await;
    api.tickets().await;
    api.failed_refund().await;
    api.desk().await;
    api.failed_webhook().await;
    api.accounts().await;
    api.units().await;
    Box::pin(api.spaces()).await;
    api.probes_and_pages().await;
    api.operators(&auction, &event).await;
    api.named_operators().await;
    api.elastic().await;
    let described = api.document.map("/paths").iter();
    let missed: Vec<String> = described
        .filter(|(route, _)| !saleroom::covers_path(route) && !shows::covers_path(route))
        .flat_map(|(_, route)| route.as_object().expect("methods").values())
        // `aliases` compares these with their released paths.
        .filter(|operation| operation.get("x-alias-of").is_none())
        .map(|operation| text(&operation["operationId"]))
        .filter(|name| !api.covered.contains(name) && !ALWAYS_REJECTED.contains(&name.as_str()))
        .collect();
    assert!(missed.is_empty(), "not covered by this test: {missed:?}");
    for call in CALLS.iter().filter(|call| call.is_command()) {
        let is_elsewhere = saleroom::covers_path(call.path) || shows::covers_path(call.path);
        assert!(
            is_elsewhere || api.varied.contains(call.name),
            "{call:?} never succeeded"
        );
    }
    grid.stop().await;
}

#[tokio::test]
async fn a_method_that_is_not_described_is_not_there() {
    let grid = Grid::start().await;
    let document = served_document(&grid).await;
    for (route, methods) in document.map("/paths") {
        if route.ends_with("/ws") || route == "/admin/live" {
            continue;
        }
        for method in METHODS {
            if methods.get(method.as_str().to_lowercase()).is_some() {
                continue;
            }
            let path = fill_path(route, &[]);
            let token = format!("Bearer {ADMIN_TOKEN}");
            let headers = [("authorization", token.as_str())];
            let (status, _) = grid
                .call(method.clone(), &path, Some(person(1)), &headers, None)
                .await;
            assert_eq!(status, StatusCode::METHOD_NOT_ALLOWED, "{method} {route}");
        }
    }
    grid.stop().await;
}
