//! A sale with lots, from its draft to its paid invoice, over [HTTP and WebSocket](super::both).

mod live;
mod office;

use app_api::{CALLS, GatewayExt, PaymentSetup};
use reqwest::Method;
use serde_json::{Value, json};
use uuid::Uuid;

use super::api_tester::{ApiTester, TestRequest, anonymous};
use super::both::call_on_both_transports;
use super::socket::SchemaChecker;
use crate::accounts::mock_services::{Auth, MockServices, poll_until, user_id};
use crate::harness::{Client, Grid, in_hours, person, text};
use crate::payments::wallets::{choose, euros, fund_wallet};

const EVENTS: [&str; 6] = [
    "ring_changed",
    "lot_step",
    "sale_changed",
    "promoter_drew",
    "own_sale_changed",
    "mark_changed",
];
/// Ann's maximum bid, which must stay secret.
const MAXIMUM: &str = "777.77";
const MANAGER: Uuid = Uuid::from_u128(8);
const HOST: Uuid = Uuid::from_u128(9);
const ANN: &str = "ann@example.com";
const BEN: &str = "ben@example.com";
const SELLER: &str = "seller@example.com";

/// Whether this scenario covers a path.
pub(super) fn covers_path(address: &str) -> bool {
    let ours = ["/v1/saleroom/", "/v1/invoice", "/v1/reputation"];
    ours.iter().any(|start| address.starts_with(start))
}

/// The messages that this scenario covers.
pub(super) fn messages() -> impl Iterator<Item = &'static str> {
    let calls = CALLS.iter().filter(|call| covers_path(call.path));
    calls.map(|call| call.name).chain(EVENTS)
}

fn party(name: &str) -> Value {
    json!({"name": name, "address": "1 High Street\nLeeds"})
}

struct Scenario<'a> {
    services: &'a MockServices<'a>,
    api: ApiTester<'a>,
    checker: SchemaChecker,
    ann: Uuid,
    ben: Uuid,
    seller: Uuid,
    /// The ID of the current sale.
    sale: String,
}

impl Scenario<'_> {
    /// Makes a call over HTTP and WebSocket. It must succeed.
    async fn call(&mut self, user: Uuid, name: &str, data: Value) -> Value {
        let roles = if user == MANAGER { "manager" } else { "bidder" };
        let ways = (&mut self.api, &mut self.checker);
        let (answer, reply) = call_on_both_transports(ways, (user, roles), name, data).await;
        let reveals_maximum = format!("{answer}{reply}").contains(MAXIMUM);
        assert!(
            user == self.ann || !reveals_maximum,
            "{name} reveals a maximum bid: {answer}"
        );
        answer
    }

    fn with_sale_id(&self, mut data: Value) -> Value {
        data["sale_id"] = self.sale.as_str().into();
        data
    }

    /// Like `call`, with the sale's ID added.
    async fn request(&mut self, user: Uuid, name: &str, data: Value) -> Value {
        self.call(user, name, self.with_sale_id(data)).await
    }

    /// Polls a query about the sale until its response satisfies the predicate.
    async fn poll_query(
        &self,
        user: Uuid,
        (name, data): (&str, Value),
        has_state: impl Fn(&Value) -> bool,
    ) -> Value {
        poll_until(name, async || {
            let request =
                self.services
                    .call(Auth::UserId(user), name, self.with_sale_id(data.clone()));
            Some(request.await).filter(&has_state)
        })
        .await
    }

    async fn await_deposit(&self, user: Uuid, state: &str) {
        let has_state = |own: &Value| own["paddle"]["deposit"] == state;
        self.poll_query(user, ("my_sale", json!({})), has_state)
            .await;
    }

    /// Registers, and returns the provider's page for the deposit.
    async fn register(&mut self, user: Uuid) -> Value {
        let sent = json!({"billing": party("A bidder"), "deposit_with": "provider", "agrees_to_promoter": true});
        self.request(user, "register_to_bid", sent).await;
        let has_page = |own: &Value| own["deposit_url"].is_string();
        json!({"url": self.poll_query(user, ("my_sale", json!({})), has_page).await["deposit_url"]})
    }

    /// Waits until the provider's record of a page's payment has this value.
    async fn await_provider_record(&self, page: &Value, (pointer, value): (&str, &str)) {
        let address = text(&page["url"]).replace("/pay/", "/payments/");
        poll_until(&format!("{value} at the provider"), async || {
            let response = self.services.grid.http.get(&address).send().await;
            let response: Value = response.expect("there").json().await.expect("JSON");
            (response.pointer(pointer)? == value).then_some(())
        })
        .await;
    }

    /// Waits for a mail with these words, which must lead to this page.
    async fn mail(&self, to: &str, words: &str, page: &str) -> String {
        let mail = text(&self.services.mail(to, words).await["text"]);
        let link = format!("http://pages.test{}", page.replace("SALE", &self.sale));
        assert!(
            mail.split_whitespace().any(|word| word == link),
            "no {link}: {mail}"
        );
        assert!(
            !mail.contains("/login") && !mail.contains(MAXIMUM),
            "{mail}"
        );
        mail
    }

    async fn connect_and_send(&mut self, user: Uuid, topic: Value) -> (Client, Value) {
        let mut client = self.services.grid.connect(user).await;
        let first = self.checker.send(&mut client, topic).await;
        (client, first)
    }

    fn topic(&self) -> Value {
        json!({"type": "subscribe", "topic": "saleroom", "topic_id": self.sale})
    }

    /// Reads up to an event that has these words.
    async fn expect_message(&mut self, client: &mut Client, words: &str) {
        loop {
            let event = client.expect().await;
            self.checker.check(&event);
            let event = event.to_string();
            assert!(!event.contains(MAXIMUM), "{event}");
            if event.contains(words) {
                return;
            }
        }
    }

    async fn draft(&mut self) {
        let mut terms = json!({
            "title": "Draft", "currency": "EUR", "first_end": in_hours(2), "issuer": party("Hall & Sons"),
            "deposit": euros("50.00"), "commission": "10", "premium": [{"from": euros("0.00"), "percent": "20"}],
            "promoter": {"every_s": 1, "one_in": 1, "most": euros("10.00"), "budget": euros("10.00")},
        });
        self.sale = text(
            &self
                .call(HOST, "create_sale", json!({ "terms": terms }))
                .await["sale_id"],
        );
        terms["title"] = "Winter sale".into();
        self.request(HOST, "set_sale", json!({ "terms": terms }))
            .await;
        let lots = json!([
            {"label": "1", "title": "Walnut cabinet", "start": euros("100.00"), "seller": self.seller},
            {"label": "2", "title": "Dinner for two", "start": euros("10.00"), "closing": "silent"},
            {"label": "3", "title": "Guitar stand", "start": euros("5.00")},
        ]);
        self.request(HOST, "set_lots", json!({ "lots": lots }))
            .await;
        for (name, data) in [
            ("catalogue", json!({})),
            ("lot", json!({"lot": 1})),
            ("my_sale", json!({})),
        ] {
            let rejection =
                self.services
                    .rejection_code(Auth::UserId(self.ben), name, self.with_sale_id(data));
            assert_eq!(rejection.await, "not_found", "{name} of a draft");
        }
        let (_, refused) = self.connect_and_send(self.ben, self.topic()).await;
        assert_eq!(refused["code"], "not_found", "{refused}");
        assert_eq!(
            self.call(self.ben, "list_sales", json!({})).await["sales"],
            json!([])
        );
        assert_eq!(
            self.call(self.ben, "find_lots", json!({})).await["total"],
            0
        );
        fund_wallet(self.services.grid, HOST, "10.00").await;
        self.request(HOST, "publish_sale", json!({})).await;
    }

    async fn bidding(&mut self) {
        let (ann, ben) = (self.ann, self.ben);
        for (user, bid) in [
            (ben, json!({"lot": 2, "amount": euros("10.00")})),
            (ben, json!({"lot": 3, "amount": euros("5.00")})),
            (ben, json!({"lot": 1, "amount": euros("100.00")})),
            (ann, json!({"lot": 1, "maximum": euros(MAXIMUM)})),
        ] {
            assert_eq!(
                self.request(user, "bid_on_lot", bid).await["is_leading"],
                true
            );
        }
        self.mail(BEN, "110.00 EUR", "/catalogue/SALE?lot=1").await;
        self.mail(BEN, "counts for 20.00 EUR", "/catalogue/SALE?lot=2")
            .await;
        let own = self.request(ann, "my_sale", json!({})).await;
        assert_eq!(own["lots"][0]["maximum"], euros(MAXIMUM));
        for (user, name, data) in [
            (ben, "withdraw_lot_bid", json!({"lot": 3})),
            (ben, "watch_lot", json!({"lot": 1})),
            (ben, "my_sale", json!({})),
            (ben, "lot_cost", json!({"lot": 1, "amount": "110.00"})),
            (ben, "promoter_draws", json!({})),
            (
                HOST,
                "set_limit",
                json!({"paddle": 1, "limit": euros("1000.00")}),
            ),
            (self.seller, "sale_account", json!({})),
            (MANAGER, "catalogue", json!({})),
            (MANAGER, "lot", json!({"lot": 1})),
            (MANAGER, "sale_paddles", json!({})),
            (MANAGER, "sale_account", json!({})),
        ] {
            self.request(user, name, data).await;
        }
        self.call(ben, "my_sales", Value::Null).await;
    }

    /// Ends the last lot in a moment. Retries if a busy machine misses that moment.
    async fn end(&mut self) {
        for lot in [2, 3] {
            self.request(HOST, "run_lot", json!({"lot": lot, "act": "withdraw"}))
                .await;
        }
        let run = async |data| {
            self.services
                .call(Auth::UserId(HOST), "run_lot", self.with_sale_id(data))
                .await
        };
        poll_until("the lot's end", async || {
            run(json!({"lot": 1, "act": "hold_back"})).await;
            let soon = jiff::Timestamp::now() + jiff::SignedDuration::from_millis(500);
            let released =
                run(json!({"lot": 1, "act": "release", "ends_at": soon.to_string()})).await;
            let has_advanced = |page: &Value| page["now"]["step"] != released["step"];
            let page = self
                .poll_query(HOST, ("lot", json!({"lot": 1})), has_advanced)
                .await;
            (page["now"]["state"] == "sold").then_some(())
        })
        .await;
        self.mail(BEN, "withdrawn Dinner for two", "/catalogue/SALE?lot=2")
            .await;
        self.mail(BEN, "won no lot", "/catalogue/SALE").await;
    }

    async fn paying(&mut self) {
        let ann = self.ann;
        let issued = self
            .mail(ANN, "comes to 132.00 EUR", "/invoice/SALE?number=1")
            .await;
        assert!(
            issued.contains("-0001") && !issued.contains("due by ."),
            "{issued}"
        );
        let corrected = json!({"number": 1, "billing": party("Ann Lee")});
        assert_eq!(
            self.request(ann, "correct_invoice", corrected).await["number"],
            3
        );
        self.request(
            ann,
            "pay_invoice",
            json!({"number": 3, "pay_with": "provider"}),
        )
        .await;
        let invoice = json!({"number": 3});
        let page = self.poll_query(ann, ("invoice", invoice.clone()), |page| {
            page["url"].is_string()
        });
        let page = page.await;
        choose(self.services.grid, &page, "pay").await;
        self.mail(ANN, "is paid: 132.00 EUR", "/invoice/SALE?number=3")
            .await;
        self.mail(SELLER, "99.00 EUR", "/selling/SALE").await;
        self.request(
            HOST,
            "note_invoice",
            json!({"number": 3, "is_handed_over": true}),
        )
        .await;
        let paid = self.request(ann, "invoice", invoice).await;
        assert_eq!(paid["invoice"]["paid_with"], "provider");
        assert_eq!(
            self.request(HOST, "sale_invoices", json!({})).await["total"],
            3
        );

        self.dispute(&page).await;

        // No invoice lapses within a minute and a half, so there is no offer.
        let declined = self.with_sale_id(json!({"lot": 1}));
        let request = TestRequest {
            user: Some(self.ben),
            body: Some(declined.clone()),
            ..anonymous()
        };
        self.api
            .request(Method::POST, "/v1/saleroom/second-offer", &[], request, 404)
            .await;
        let declined = json!({"type": "answer_second_offer", "data": declined});
        assert_eq!(
            self.connect_and_send(self.ben, declined).await.1["code"],
            "not_found"
        );
    }

    /// Ann's bank disputes a payment, which the provider's webhook identifies.
    async fn dispute(&self, page: &Value) {
        let (grid, at) = (
            self.services.grid,
            text(&page["url"]).replace("/pay/", "/payments/"),
        );
        grid.http
            .post(format!("{at}/disputes"))
            .send()
            .await
            .expect("taken");
        let changes = grid
            .http
            .get(format!("{}/changes", self.services.url))
            .send()
            .await;
        let changes: Value = changes.expect("there").json().await.expect("JSON");
        grid.gateway
            .as_ref()
            .expect("it runs")
            .set_payments(PaymentSetup::default());
        let webhook = json!({"object": {"metadata": changes["payments"][0]}});
        grid.post("/v1/payment-news/plain", person(1), webhook)
            .await;
        let is_disputed = |page: &Value| page["invoice"]["is_disputed"] == true;
        self.poll_query(self.ann, ("invoice", json!({"number": 3})), is_disputed)
            .await;
    }

    /// This sale lasts too long for a deposit to be held on a card.
    async fn second_sale(&mut self) {
        let (ann, ben) = (self.ann, self.ben);
        let terms = json!({
            "title": "Spring sale", "currency": "EUR", "first_end": in_hours(240), "issuer": party("Hall & Sons"),
            "deposit": euros("30.00"), "least_reputation": {"paid": 1, "faults": 1},
        });
        self.sale = text(
            &self
                .call(HOST, "create_sale", json!({ "terms": terms }))
                .await["sale_id"],
        );
        let lots = json!([{"label": "1", "title": "Clock", "start": euros("1.00")}]);
        self.request(HOST, "set_lots", json!({ "lots": lots }))
            .await;
        self.request(HOST, "publish_sale", json!({})).await;
        let trusted = self
            .request(ann, "register_to_bid", json!({"billing": party("Ann Lee")}))
            .await;
        assert_eq!(trusted["deposit"], "not_needed");
        let never_closes = json!({"pays_after_ms": 0, "late_percent": 100, "late_ms": 600_000});
        let order = self
            .services
            .grid
            .http
            .post(format!("{}/behaviour", self.services.url));
        order.json(&never_closes).send().await.expect("taken");
        let page = self.register(ben).await;
        self.request(HOST, "cancel_sale", json!({})).await;
        self.await_deposit(ben, "failed").await;
        choose(self.services.grid, &page, "pay").await;
        self.await_provider_record(&page, ("/refunds/0/amount", "30.00"))
            .await;
    }

    async fn objection(&mut self) {
        let ben = self.ben;
        let has = self.call(ben, "reputation", Value::Null).await;
        assert_eq!(has["counts"]["withdrawn"], 1);
        let mark_id = &has["marks"][0]["mark_id"];
        self.call(
            ben,
            "object_to_mark",
            json!({"mark_id": mark_id, "ground": "mistyped"}),
        )
        .await;
        let waiting = self.call(MANAGER, "objections", Value::Null).await;
        assert_eq!(&waiting["marks"][0]["mark_id"], mark_id);
        let struck = json!({"user": ben, "mark_id": mark_id, "is_struck": true});
        self.call(MANAGER, "decide_objection", struck).await;
        assert_eq!(
            self.call(ben, "reputation", Value::Null).await["counts"]["withdrawn"],
            0
        );
    }

    async fn single_auction(&mut self, auction: String) {
        let (grid, at) = (self.services.grid, format!("/v1/auctions/{auction}"));
        grid.post(&format!("{at}/bids"), self.ann, json!({"amount": "150.00"}))
            .await;
        grid.post(&format!("{at}/close"), HOST, json!({})).await;
        let request = json!({"auction_id": auction, "issuer": party("Hall & Sons"), "tax": "19"});
        self.call(HOST, "invoice_auction", request).await;
        self.sale = auction;
        self.mail(ANN, "comes to 150.00 EUR", "/invoice/SALE?number=1")
            .await;
        self.request(HOST, "credit_invoice", json!({"number": 1}))
            .await;
        self.mail(ANN, "has taken lots off", "/invoice/SALE?number=2")
            .await;
    }
}

#[tokio::test]
async fn a_sale_goes_from_its_draft_to_its_paid_invoice_as_described() {
    let grid = Grid::with(|settings| settings.video = live::media_server()).await;
    let services = MockServices::start(&grid, &[]).await;
    let (ann, ben, seller) = tokio::join!(
        services.log_in(ANN),
        services.log_in(BEN),
        services.log_in(SELLER)
    );
    let (ann, ben) = (user_id(&ann), user_id(&ben));
    let mut scenario = Scenario {
        services: &services,
        api: ApiTester::new(&grid).await,
        checker: SchemaChecker::with(&grid).await,
        ann,
        ben,
        seller: user_id(&seller),
        sale: String::new(),
    };
    scenario.draft().await;
    let (mut watcher, _) = scenario.connect_and_send(person(1), scenario.topic()).await;
    let pages = [scenario.register(ann).await, scenario.register(ben).await];
    for page in &pages {
        choose(&grid, page, "pay").await;
    }
    scenario.await_deposit(ann, "on_card").await;
    scenario.await_deposit(ben, "on_card").await;
    scenario.bidding().await;

    let auction = grid.open_auction(HOST).await;
    let found = scenario
        .call(ben, "find_lots", json!({"q": "guitor"}))
        .await;
    let found = found["lots"].as_array().expect("lots").iter();
    let mut found: Vec<_> = found.map(|one| text(&one["title"])).collect();
    found.sort();
    assert_eq!(found, ["A guitar", "Guitar stand"]);

    let (mut own, _) = scenario
        .connect_and_send(ann, json!({"type": "subscribe", "topic": "own"}))
        .await;
    scenario.end().await;
    scenario
        .expect_message(&mut watcher, r#""stage":"ended""#)
        .await;
    scenario
        .await_provider_record(&pages[1], ("/state", "lapsed"))
        .await;
    scenario
        .await_provider_record(&pages[0], ("/state", "held"))
        .await;
    scenario.paying().await;
    scenario
        .await_provider_record(&pages[0], ("/state", "lapsed"))
        .await;
    scenario.expect_message(&mut own, "mark_changed").await;
    scenario.second_sale().await;
    scenario.objection().await;
    scenario.single_auction(auction).await;
    scenario.office().await;
    scenario.live().await;

    let missed: Vec<_> = messages()
        .filter(|name| !scenario.checker.seen.contains(*name))
        .collect();
    assert!(missed.is_empty(), "not covered by this test: {missed:?}");
    grid.stop().await;
}
