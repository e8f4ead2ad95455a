//! The back-office part of the scenario: an import, corrections, a bank transfer, a statement, a payout, and an erasure.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use uuid::Uuid;

use super::{ANN, HOST, MANAGER, SELLER, Scenario, party};
use crate::accounts::mock_services::{Auth, code_in, poll_until, user_id};
use crate::harness::{in_hours, text};
use crate::payments::wallets::{euros, fund_wallet};

const CONSIGNOR: &str = "eva@example.com";
const GUEST: &str = "guest@example.com";

impl Scenario<'_> {
    async fn error_code(&self, user: Uuid, name: &str, data: Value) -> String {
        self.services
            .rejection_code(Auth::UserId(user), name, data)
            .await
    }

    async fn import(&mut self) {
        let table = format!(
            "Lot No;Title;Start price;Reserve;Consigner;Consignor name;Consignor email;Owner\n\
             01;Oak chest;100;500;C1;Eva Roth;{CONSIGNOR};x\n02;Quilt;40;400;C1;;;\n03;Lamp;10;;C1;;;\n"
        );
        let file = json!({"file": STANDARD.encode(table), "picture_files": ["2_1.JPG", "9.jpg"]});
        assert_eq!(
            self.error_code(self.ann, "read_lots", self.with_sale_id(file.clone()))
                .await,
            "not_found"
        );
        let read = self.request(HOST, "read_lots", file).await;
        assert_eq!(
            (&read["money_columns"], &read["lots"][1]["pictures"]),
            (&json!(["Owner"]), &json!(["2_1.JPG"]))
        );
        self.request(
            HOST,
            "set_consignors",
            json!({"consignors": read["consignors"]}),
        )
        .await;
        let lots: Vec<_> = read["lots"]
            .as_array()
            .expect("lots")
            .iter()
            .map(|lot| &lot["edit"])
            .collect();
        self.request(HOST, "edit_lots", json!({"lots": lots})).await;
    }

    /// Ends the only open lot at once.
    async fn end_lot(&self, lot: u32) {
        let run = async |data| {
            self.services
                .call(Auth::UserId(HOST), "run_lot", self.with_sale_id(data))
                .await
        };
        poll_until("the lot's end", async || {
            run(json!({"lot": lot, "act": "hold_back"})).await;
            let soon = jiff::Timestamp::now() + jiff::SignedDuration::from_millis(500);
            let released =
                run(json!({"lot": lot, "act": "release", "ends_at": soon.to_string()})).await;
            let has_advanced = |page: &Value| page["now"]["step"] != released["step"];
            let page = self
                .poll_query(HOST, ("lot", json!({"lot": lot})), has_advanced)
                .await;
            (page["now"]["state"] != "open").then_some(())
        })
        .await;
    }

    /// A bidder with a mark on their record is erased, and registers again with the same email address.
    async fn erased_bidder_returns(&mut self) {
        let login = self.services.log_in(GUEST).await;
        let first = user_id(&login);
        fund_wallet(self.services.grid, first, "20.00").await;
        self.request(
            first,
            "register_to_bid",
            json!({"billing": party("Gus"), "mail": GUEST, "phone": "0170 1"}),
        )
        .await;
        self.await_deposit(first, "in_wallet").await;
        self.request(
            first,
            "bid_on_lot",
            json!({"lot": 3, "amount": euros("10.00")}),
        )
        .await;
        let erase = async || {
            self.services
                .call(Auth::Login(&login), "forget_person", json!({}))
                .await
        };
        assert_eq!(erase().await["code"], "obligations_open");
        self.services
            .call_ok(
                Auth::UserId(first),
                "withdraw_lot_bid",
                self.with_sale_id(json!({"lot": 3})),
            )
            .await;
        poll_until("the mark", async || {
            (self
                .services
                .call(Auth::UserId(first), "reputation", json!({}))
                .await["index"]
                == 33)
                .then_some(())
        })
        .await;
        assert_eq!(erase().await["code"], "wallet_not_empty");
        self.call(MANAGER, "forget_person", json!({"user": first}))
            .await;
        let second = Uuid::new_v4();
        self.services
            .call_ok(
                Auth::UserId(second),
                "register_to_bid",
                self.with_sale_id(json!({"billing": party("Gus"), "mail": GUEST})),
            )
            .await;
        let code = code_in(
            &self
                .services
                .mail(GUEST, "confirm your email address")
                .await,
        );
        self.services
            .call_ok(Auth::UserId(second), "confirm_mail", json!({"code": code}))
            .await;
        let paddles = poll_until("the marks follow", async || {
            self.services
                .call_ok(
                    Auth::UserId(second),
                    "register_to_bid",
                    self.with_sale_id(json!({"billing": party("Gus")})),
                )
                .await;
            let paddles = self
                .services
                .call_ok(
                    Auth::UserId(HOST),
                    "sale_paddles",
                    self.with_sale_id(json!({})),
                )
                .await;
            (paddles["paddles"][2]["reputation"] == 33).then_some(paddles)
        });
        assert_eq!(
            paddles.await["paddles"][1]["contact"],
            json!({"mail": GUEST, "phone": "0170 1"})
        );
    }

    pub(super) async fn office(&mut self) {
        let ann = self.ann;
        let bank = json!({"holder": "Hall & Sons", "number": "DE89 3704 0044 0532 0130 00"});
        let terms = json!({
            "title": "Summer sale", "currency": "EUR", "first_end": in_hours(2), "issuer": party("Hall & Sons"), "extension_s": 0,
            "deposit": euros("20.00"), "commission": "10", "tax": "8.875", "tax_rule": "standard", "bank": bank,
        });
        self.sale = text(
            &self
                .call(HOST, "create_sale", json!({"terms": terms}))
                .await["sale_id"],
        );
        self.import().await;
        self.request(HOST, "publish_sale", json!({})).await;
        let found = self
            .request(HOST, "find_sale_user", json!({"who": SELLER}))
            .await;
        assert_eq!(found["user"], json!(self.seller));
        assert_eq!(
            self.request(HOST, "sale_people", json!({})).await["people"][0]["user"],
            json!(HOST)
        );

        fund_wallet(self.services.grid, ann, "20.00").await;
        self.request(ann, "register_to_bid", json!({"billing": party("Ann Lee")}))
            .await;
        self.await_deposit(ann, "in_wallet").await;
        self.erased_bidder_returns().await;
        for lot in [1, 2] {
            self.request(
                ann,
                "bid_on_lot",
                json!({"lot": lot, "maximum": euros("300.00")}),
            )
            .await;
        }
        let lower = json!({"lots": [{"label": "1", "reserve": euros("200.00"), "condition": "Cracked"}], "confirm": true});
        self.request(HOST, "edit_lots", lower).await;
        self.mail(ANN, "without penalty", "/catalogue/SALE?lot=1")
            .await;
        self.request(HOST, "postpone_sale", json!({"next_end": in_hours(26)}))
            .await;
        self.mail(ANN, "Summer sale", "/catalogue/SALE").await;
        self.request(HOST, "run_lot", json!({"lot": 3, "act": "withdraw"}))
            .await;
        self.end_lot(2).await;
        self.end_lot(1).await;
        let results = text(&self.services.mail(CONSIGNOR, "Quilt").await["text"]);
        assert!(
            results.contains("200.00 EUR") && !results.contains("http"),
            "{results}"
        );

        self.request(
            HOST,
            "offer_lot",
            json!({"lot": 2, "price": euros("350.00")}),
        )
        .await;
        self.mail(ANN, "350.00 EUR", "/bids").await;
        self.settle(&bank).await;
    }

    /// Ann pays by her deposit and a transfer, and the consignor is paid.
    async fn settle(&mut self, bank: &Value) {
        let ann = self.ann;
        self.request(
            HOST,
            "set_exemption",
            json!({"paddle": 1, "exemption": "export"}),
        )
        .await;
        let invoice = |more: Value| {
            Value::from_iter(
                [("number".to_owned(), json!(3))]
                    .into_iter()
                    .chain(more.as_object().expect("fields").clone()),
            )
        };
        self.request(
            HOST,
            "set_due_date",
            invoice(json!({"due_at": in_hours(500)})),
        )
        .await;
        self.request(ann, "use_deposit", invoice(json!({}))).await;
        let page = self.request(ann, "invoice", invoice(json!({}))).await;
        assert_eq!(
            (
                &page["invoice"]["due"],
                &page["bank"],
                &page["sellers"][0]["name"]
            ),
            (&euros("180.00"), bank, &json!("Eva Roth"))
        );
        let transfer = invoice(json!({"amount": euros("180.00"), "method": "bank_transfer"}));
        assert_eq!(
            self.request(HOST, "record_payment", transfer).await["state"],
            "paid"
        );

        self.request(HOST, "issue_statements", json!({"codes": ["C1"]}))
            .await;
        let statement = self.request(HOST, "statement", json!({"number": 1})).await;
        let due =
            self.request(HOST, "sale_consignors", json!({})).await["consignors"][0]["due"].clone();
        assert_eq!(
            (&due, &statement["statement"]["balance"]),
            (&euros("178.22"), &due)
        );
        let mail = self.services.mail(CONSIGNOR, "-S0001").await;
        assert!(text(&mail["text"]).contains("178.22 EUR"), "{mail}");
        self.request(
            HOST,
            "mark_sellers_paid",
            json!({"payouts": [{"code": "C1", "amount": due}]}),
        )
        .await;
        let log = self.request(HOST, "sale_corrections", json!({})).await;
        assert_eq!(log["corrections"][0]["kind"], "payment");
        let reversal = json!({"payouts": [{"code": "C1", "amount": due}], "is_reversal": true});
        self.request(HOST, "mark_sellers_paid", reversal).await;
        let mail = text(
            &self
                .services
                .mail(CONSIGNOR, "to reverse a mistaken entry")
                .await["text"],
        );
        assert!(
            mail.contains("178.22 EUR") && !mail.contains("http"),
            "{mail}"
        );
    }
}
