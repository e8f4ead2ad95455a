//! Scripted lots and buyers, which produce the cases that random bidding cannot guarantee. The crowd does not bid on these lots.

use std::time::Duration;

use serde_json::{Value, json};
use uuid::Uuid;

use super::crowd::{Crowd, DEPOSIT, cents, euros, from_now, host, list, seller, tier};
use crate::support::{text, wait_for};

/// Pays by transfer in two parts, has the paid invoice renamed, and returns a lot after its statement.
const TRANSFERRER: Uuid = Uuid::from_u128(500);
/// Transfers the total less the deposit, and returns a lot before its statement.
const DEDUCTOR: Uuid = Uuid::from_u128(501);
/// Is exempt from the start, and pays with the deposit and the wallet.
const EXPORTER: Uuid = Uuid::from_u128(502);
/// Becomes exempt after a partial payment, and pays the rest after the first statements.
const DEALER: Uuid = Uuid::from_u128(503);
/// Has a hold on a card that exceeds the invoice.
const CARDHOLDER: Uuid = Uuid::from_u128(504);
/// Prepays more than a credit note leaves of the invoice.
const PREPAYER: Uuid = Uuid::from_u128(505);
/// Wins the held lots, and so gets several invoices.
const LATECOMER: Uuid = Uuid::from_u128(506);
pub(super) const BUYERS: [Uuid; 7] = [
    TRANSFERRER,
    DEDUCTOR,
    EXPORTER,
    DEALER,
    CARDHOLDER,
    PREPAYER,
    LATECOMER,
];

/// The indexes in [`lots`] of the lots with a scenario of their own.
const RESERVED: usize = 0;
const REVIVED: usize = 1;
const CORRECTED: usize = 2;
const TIED: usize = 3;
const HELD_AT_ITS_END: usize = 15;
const HELD_THROUGHOUT: usize = 16;
/// From releasing a held lot to its end.
const LAST_CALL: Duration = Duration::from_millis(400);

/// Each lot's buyer, winning bid in cents, and terms.
pub(super) fn lots() -> Vec<(Uuid, i64, Value)> {
    let included = |percent| json!({"percent": percent, "is_included": true});
    let by_seller = json!({"hammer_owed_by": "seller"});
    let rates = json!({"hammer": included("5.5"), "premium": included("8.875"), "commission": included("20")});
    let export_margin = json!({"premium": included("19"), "margin_goods": "works_of_art"});
    #[rustfmt::skip]
    let lots = vec![
        (TRANSFERRER, 50_000, json!({"consignor": "K1", "reserve": euros(90_000)})),
        (TRANSFERRER, 41_007, json!({"consignor": "k 1"})),
        (TRANSFERRER, 33_307, json!({"seller": seller(1), "taxes": by_seller})),
        (DEDUCTOR, 61_111, json!({"premium": [tier(0, "9.125")], "fee": euros(300)})),
        (DEDUCTOR, 25_555, json!({"consignor": "K1", "taxes": rates})),
        (EXPORTER, 44_444, json!({"consignor": "K1", "tax_rule": "included"})),
        (EXPORTER, 12_345, json!({"seller": seller(2), "tax_rule": "margin", "taxes": export_margin})),
        (EXPORTER, 9_999, json!({"consignor": "K1"})),
        (DEALER, 52_001, json!({"consignor": "K1", "tax_rule": "margin"})),
        (DEALER, 70_003, json!({"seller": seller(1)})),
        (CARDHOLDER, 4_001, json!({"consignor": "K2"})),
        (PREPAYER, 30_303, json!({"consignor": "C1", "taxes": rates})),
        (PREPAYER, 80_808, json!({"consignor": "C1"})),
        (LATECOMER, 20_202, json!({"seller": seller(3), "tax_rule": "premium_only"})),
        (LATECOMER, 10_101, json!({"tax_rule": "premium_only"})),
        (LATECOMER, 45_454, json!({"seller": seller(3), "tax": "7.7"})),
        (LATECOMER, 56_565, json!({"consignor": "C2"})),
    ];
    lots
}

pub(super) struct Script<'a> {
    pub(super) crowd: &'a Crowd<'a>,
}

impl Script<'_> {
    /// The scripted lots follow the crowd's.
    fn lot(&self, index: usize) -> usize {
        self.crowd.lot_count() + index + 1
    }

    async fn staff(&self, call: &str, fields: Value) -> Value {
        self.crowd.command(host(), call, fields).await
    }

    async fn own(&self, buyer: Uuid) -> Value {
        self.crowd.query_as(buyer, "mine", "").await
    }

    async fn exempt(&self, buyer: Uuid, exemption: &str) {
        let paddle = self.own(buyer).await["paddle"]["paddle"].take();
        let fields = json!({"paddle": paddle, "exemption": exemption});
        self.staff("saleroom/set-exemption", fields).await;
    }

    /// Must run while the sale's last end is near enough for a card to hold a deposit.
    pub(super) async fn register(&self) {
        for buyer in BUYERS {
            let (with, wanted) = match buyer {
                CARDHOLDER => ("provider", "on_card"),
                _ => ("wallet", "in_wallet"),
            };
            let billing = json!({"name": "Regular", "address": "Lyon", "tax_id": "FR40303265045"});
            let body = json!({"billing": billing, "handover": "shipping", "deposit_with": with});
            self.crowd
                .command(buyer, "saleroom/register", body.clone())
                .await;
            wait_for("a scripted buyer has left the deposit", async || {
                let deposit = self.own(buyer).await["paddle"]["deposit"].take();
                if deposit == "failed" {
                    self.crowd
                        .command(buyer, "saleroom/register", body.clone())
                        .await;
                }
                (deposit == wanted).then_some(())
            })
            .await;
        }
        self.exempt(EXPORTER, "export").await;
    }

    async fn place_bid(&self, buyer: Uuid, index: usize, kind: &str, cents: i64) {
        let bid = json!({"lot": self.lot(index), kind: euros(cents)});
        self.crowd.command(buyer, "saleroom/bid", bid).await;
    }

    async fn withdraws(&self, buyer: Uuid, index: usize) -> bool {
        let lot = json!({"lot": self.lot(index)});
        self.crowd
            .try_command(buyer, "saleroom/withdraw-bid", lot)
            .await
            .is_some()
    }

    async fn edit(&self, index: usize, mut edit: Value) {
        edit["label"] = json!(format!("S{index}"));
        let fields = json!({"lots": [edit], "confirm": true});
        self.staff("saleroom/edit-lots", fields).await;
    }

    /// The lots end in less than an hour, so a bid binds unless it may be withdrawn freely.
    pub(super) async fn bid(&self) {
        let entries = lots()
            .into_iter()
            .enumerate()
            .map(|(index, (_, _, mut lot))| {
                lot["label"] = json!(format!("S{index}"));
                lot["title"] = json!("Scripted lot");
                lot["start"] = euros(4_000);
                lot["shipping"] = euros(1_295);
                lot["ends_at"] = json!(from_now(Duration::from_secs(3_000)));
                lot
            });
        self.crowd.set_lots(&entries.collect::<Vec<_>>()).await;
        let tiers = [tier(0, "15"), tier(30_000, "9.875")];
        let consignors = json!({"consignors": [
            {"code": "K1", "details": {"name": "Kim", "commission": tiers, "commission_minimum": euros(2_500)}},
            {"code": "K2", "details": {"commission_minimum": euros(5_000)}},
            {"code": "c1", "details": {"commission": [tier(0, "7.125")]}},
        ]});
        self.staff("saleroom/set-consignors", consignors).await;

        self.place_bid(DEDUCTOR, REVIVED, "maximum", 10_000).await;
        self.place_bid(DEALER, REVIVED, "maximum", 20_000).await;
        assert!(!self.withdraws(DEALER, REVIVED).await);
        let paddle = self.own(DEALER).await["paddle"]["paddle"].take();
        let fields = json!({"lot": self.lot(REVIVED), "paddle": paddle});
        self.staff("saleroom/withdraw-bid", fields).await;
        assert!(self.withdraws(DEDUCTOR, REVIVED).await);

        self.place_bid(DEDUCTOR, CORRECTED, "maximum", 10_000).await;
        self.place_bid(DEALER, CORRECTED, "maximum", 20_000).await;
        self.edit(CORRECTED, json!({"condition": "Restored"})).await;
        assert!(self.withdraws(DEDUCTOR, CORRECTED).await);
        self.place_bid(DEALER, CORRECTED, "maximum", 21_000).await;
        assert!(!self.withdraws(DEALER, CORRECTED).await);

        self.place_bid(DEALER, TIED, "maximum", 10_000).await;
        self.place_bid(TRANSFERRER, TIED, "maximum", 10_000).await;

        for (index, (buyer, cents, _)) in lots().into_iter().enumerate() {
            let kind = if index == RESERVED {
                "maximum"
            } else {
                "amount"
            };
            self.place_bid(buyer, index, kind, cents).await;
        }
        self.edit(RESERVED, json!({"reserve": euros(45_007)})).await;
        self.crowd.hold_back(self.lot(HELD_THROUGHOUT)).await;
    }

    /// Ends all lots of the sale. The last two are held, so that the others are invoiced without them.
    pub(super) async fn close(&self) {
        let crowd = self.crowd;
        let (first, last) = (self.lot(HELD_AT_ITS_END), self.lot(HELD_THROUGHOUT));
        crowd.close(first - 1).await;
        crowd.await_unfinished(2).await;
        crowd.hold_back(first).await;
        crowd.release(first, LAST_CALL).await;
        // On a slow machine the lot has ended by now, which issues the invoices too.
        let is_held = crowd.hold_back(first).await;
        let early = self.await_invoice(LATECOMER, "open").await;
        if is_held {
            crowd.release(first, LAST_CALL).await;
        }
        self.pay_from_wallet(LATECOMER, &early).await;
        crowd.await_unfinished(1).await;
        crowd.release(last, LAST_CALL).await;
        crowd.await_unfinished(0).await;
    }

    /// The buyer's latest invoice in this state.
    async fn await_invoice(&self, buyer: Uuid, state: &str) -> Value {
        wait_for(
            &format!("{buyer} has an invoice that is {state}"),
            async || {
                let own = self.own(buyer).await;
                let found = list(&own["invoices"])
                    .iter()
                    .filter(|it| it["state"] == state);
                found.max_by_key(|it| it["number"].as_u64()).cloned()
            },
        )
        .await
    }

    async fn pay_from_wallet(&self, buyer: Uuid, invoice: &Value) {
        let number = &invoice["number"];
        self.crowd
            .command(buyer, "invoices/pay", json!({"number": number}))
            .await;
        wait_for("the wallet has paid", async || {
            let own = self.own(buyer).await;
            let mut invoices = list(&own["invoices"]).iter();
            invoices
                .any(|it| it["number"] == *number && it["state"] == "paid")
                .then_some(())
        })
        .await;
    }

    /// Records a payment, or a refund if `cents` is negative.
    async fn record(&self, invoice: &Value, cents: i64) {
        let is_recorded = self.crowd.record(&invoice["number"], cents).await;
        assert!(is_recorded, "{cents} cents for {invoice}");
    }

    async fn use_deposit(&self, buyer: Uuid) -> Value {
        let invoice = self.await_invoice(buyer, "open").await;
        let fields = json!({"number": invoice["number"]});
        self.crowd
            .command(buyer, "invoices/use-deposit", fields)
            .await;
        invoice
    }

    /// Credits the last lot of the buyer's paid invoice.
    async fn credit_last_lot(&self, buyer: Uuid) -> Value {
        let invoice = self.await_invoice(buyer, "paid").await;
        self.crowd.credit_last_lot(&invoice);
        invoice
    }

    pub(super) async fn pay(&self) {
        let total = |invoice: &Value| cents(text(&invoice["total"]["amount"]));
        let invoice = self.await_invoice(TRANSFERRER, "open").await;
        self.record(&invoice, 50_000).await;
        assert!(
            !self
                .crowd
                .record(&invoice["number"], total(&invoice) - 49_999)
                .await
        );
        self.record(&invoice, -10_000).await;
        self.record(&invoice, total(&invoice) - 40_000).await;
        let billing = json!({"name": "Regular Ltd", "address": "Lyon"});
        let fields = json!({"number": invoice["number"], "billing": billing});
        self.staff("invoices/correct", fields).await;

        let invoice = self.await_invoice(DEDUCTOR, "open").await;
        self.record(&invoice, total(&invoice) - DEPOSIT).await;
        self.credit_last_lot(DEDUCTOR).await;

        let invoice = self.use_deposit(EXPORTER).await;
        self.pay_from_wallet(EXPORTER, &invoice).await;

        self.record(&self.await_invoice(DEALER, "open").await, 90_000)
            .await;
        self.exempt(DEALER, "intra_community").await;

        self.use_deposit(CARDHOLDER).await;
        self.await_invoice(CARDHOLDER, "paid").await;

        let invoice = self.await_invoice(PREPAYER, "open").await;
        self.record(&invoice, 60_000).await;
        let fields = json!({"number": invoice["number"], "lots": [invoice["lines"][1]["lot"]]});
        self.staff("invoices/credit", fields).await;

        // A payment that was entered by mistake must not keep the proceeds from the seller's wallet.
        let own = self.own(LATECOMER).await;
        let unpaid: Vec<_> = list(&own["invoices"])
            .iter()
            .filter(|it| it["state"] == "open")
            .collect();
        self.use_deposit(LATECOMER).await;
        if let [first, second] = unpaid[..] {
            let earlier = std::cmp::min_by_key(first, second, |it| it["number"].as_u64());
            self.record(earlier, 1_000).await;
            self.record(earlier, -1_000).await;
            self.pay_from_wallet(LATECOMER, earlier).await;
        }
    }

    async fn consignors(&self) -> Vec<Value> {
        list(&self.crowd.query("consignors", "").await["consignors"]).to_vec()
    }

    /// Issues statements to these consignors, and pays each the amount due less `retained` cents.
    async fn pay_out(&self, is_chosen: fn(&Value) -> bool, retained: i64) {
        let chosen = async || self.consignors().await.into_iter().filter(is_chosen);
        let codes: Vec<_> = chosen().await.map(|it| it["code"].clone()).collect();
        self.staff("saleroom/issue-statements", json!({"codes": codes}))
            .await;
        let due: Vec<_> = chosen()
            .await
            .map(|it| (cents(text(&it["due"]["amount"])), it))
            .collect();
        let payouts = |retained: i64| {
            let due = due.iter().filter(|(cents, _)| *cents > retained.max(0));
            let payouts = due
                .map(|(cents, it)| json!({"code": it["code"], "amount": euros(cents - retained)}));
            json!({"payouts": payouts.collect::<Vec<_>>()})
        };
        let call = "saleroom/mark-sellers-paid";
        assert_eq!(
            self.crowd.try_command(host(), call, payouts(-1)).await,
            None
        );
        self.staff(call, payouts(retained)).await;
    }

    /// Pays the sellers, takes lots back, and pays some sellers again. The others keep lines for their next statement.
    pub(super) async fn pay_sellers(&self) {
        self.pay_out(|_| true, 100).await;
        let invoice = self.credit_last_lot(TRANSFERRER).await;
        self.record(&invoice, -5_000).await;
        self.credit_last_lot(EXPORTER).await;
        self.pay_from_wallet(DEALER, &self.await_invoice(DEALER, "open").await)
            .await;
        self.pay_out(|it| it["code"] == "K1", 0).await;
        self.credit_last_lot(CARDHOLDER).await;
    }
}
