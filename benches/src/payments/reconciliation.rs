//! Reconciles the provider's records, the grid's orders and the SQL tables.
//!
//! An order may have several payments, if its buyer tried another card or changed seats while the payment page was open. Refunds
//! have several sources too. So both sides must agree on each payment's refunded amount, and each order's payments less its refunds
//! must equal the price of its valid tickets.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use uuid::Uuid;

use super::sandbox::{Payment, Provider, minor};
use crate::api::{Api, Money};
use crate::database_query::OrderInDatabase;
use crate::failure::Failure;
use crate::output::{Output, with_commas};
use crate::seat_map::SeatMap;

/// How long settlement may take after the last possible payment.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(300);
const POLL_PAUSE: Duration = Duration::from_secs(3);
/// The most differences that are listed; the rest are only counted.
const DIFFERENCES_LISTED_MAX: usize = 20;

/// An order as the grid has it.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Order {
    order_id: Uuid,
    stage: String,
    total: Money,
    #[serde(default)]
    from_wallet: Option<Money>,
    #[serde(default)]
    payment_reference: Option<String>,
    #[serde(default)]
    tickets: Vec<Ticket>,
    #[serde(default)]
    refunds: Vec<Refund>,
    #[serde(default)]
    disputes: Vec<Dispute>,
}

#[derive(Clone, Debug, Deserialize)]
struct Ticket {
    seat: String,
    price: Money,
}

#[derive(Clone, Debug, Deserialize)]
struct Refund {
    money: Money,
    stage: String,
    #[serde(default)]
    detail: Option<String>,
    #[serde(default)]
    payment_reference: Option<String>,
}

#[derive(Clone, Debug, Deserialize)]
struct Dispute {
    state: String,
}

impl Refund {
    /// Whether the refund bypassed the provider.
    fn bypasses_provider(&self) -> bool {
        matches!(self.detail.as_deref(), Some("to_wallet" | "by_hand"))
    }
}

/// All amounts together, in minor units.
fn sum<'a>(amounts: impl IntoIterator<Item = &'a Money>) -> Option<i64> {
    let mut amounts = amounts.into_iter();
    amounts.try_fold(0, |sum, money| Some(sum + money.minor().ok()?))
}

impl Order {
    fn is_settled(&self) -> bool {
        let under_way = self
            .refunds
            .iter()
            .any(|refund| refund.stage == "under_way");
        let is_disputed = self.disputes.iter().any(|one| one.state == "open");
        let is_open = matches!(self.stage.as_str(), "opening" | "open" | "promised");
        !under_way && !is_disputed && !is_open
    }

    /// Whether the order is settled and has no tickets left.
    pub(crate) fn is_fully_refunded(&self) -> bool {
        self.tickets.is_empty() && self.is_settled()
    }

    /// Whether a failed refund waits for the host to retry it.
    fn has_failed_refund(&self) -> bool {
        self.refunds.iter().any(|refund| refund.stage == "failed")
    }

    /// Whether the refunds exceed the returned tickets' price, so that the host must decide about the remaining tickets.
    fn has_unfunded_tickets(&self) -> bool {
        let own = self.refunds.iter();
        let own = own.filter(|refund| refund.payment_reference.is_none());
        let refunded = sum(own.map(|refund| &refund.money));
        let net = self.total.minor().ok().zip(refunded);
        let tickets_price = sum(self.tickets.iter().map(|ticket| &ticket.price));
        net.is_none_or(|(total, refunded)| tickets_price > Some(total - refunded))
    }

    fn is_paid(&self) -> bool {
        matches!(self.stage.as_str(), "paid" | "too_late")
    }

    /// The amount paid from the buyer's wallet, in minor units.
    fn wallet_minor(&self) -> Option<i64> {
        sum(&self.from_wallet)
    }

    /// The net amount that bypassed the provider: the wallet's share, less refunds to the wallet or by hand.
    fn net_outside_provider(&self) -> Option<i64> {
        let refunded = self.refunds.iter();
        let refunded =
            refunded.filter(|refund| refund.bypasses_provider() && refund.stage == "sent");
        let refunded = sum(refunded.map(|refund| &refund.money))?;
        // The wallet's share is only spent if the order was paid.
        let paid = match self.stage.as_str() {
            "paid" => self.wallet_minor()?,
            _ => 0,
        };
        Some(paid - refunded)
    }
}

/// All orders of an event, the newest first.
pub(crate) async fn orders<T: DeserializeOwned>(
    api: &Api,
    event_id: Uuid,
) -> anyhow::Result<Vec<T>> {
    #[derive(Deserialize)]
    struct Page<T> {
        orders: Vec<T>,
        next: Option<u32>,
    }
    let (mut all, mut before) = (Vec::new(), String::new());
    loop {
        let path = format!("/v1/sales/orders?event_id={event_id}{before}");
        let page: Page<T> = api.get(&path).await?;
        all.extend(page.orders);
        match page.next {
            Some(next) => before = format!("&before={next}"),
            None => return Ok(all),
        }
    }
}

/// Acts as the host on the event's sales page: retries failed refunds, and cancels tickets whose payment was refunded.
async fn resolve_as_host(api: &Api, event_id: Uuid, orders: &[Order]) -> anyhow::Result<()> {
    let actions = orders.iter().flat_map(|order| {
        let again = order
            .has_failed_refund()
            .then_some("/v1/sales/retry-refunds");
        let end = order
            .has_unfunded_tickets()
            .then_some("/v1/orders/give-back");
        let actions = again.into_iter().chain(end);
        actions.map(|action| (action, order.order_id))
    });
    for (action, order_id) in actions {
        let wanted = json!({"event_id": event_id, "order_id": order_id});
        match api.post::<Value>(action, &wanted, None).await {
            Err(error) if error.downcast_ref::<Failure>().is_none() => return Err(error),
            // Ignore rejections such as overload: the next poll retries.
            _ => {}
        }
    }
    Ok(())
}

/// Waits until no payment or refund of an event is pending. Late payments may arrive until `last`.
pub(crate) async fn await_settled(
    output: Output,
    api: &Api,
    provider: &Provider,
    event_id: Uuid,
    last: Instant,
) -> anyhow::Result<PaymentRecords> {
    let bar = output.bar(1, "orders settled");
    loop {
        let mut orders: Vec<Order> = orders(api, event_id).await?;
        let provider_payments = provider.payments(event_id).await?;
        fill_payment_references(&mut orders, &provider_payments);
        let settled = orders.iter().filter(|order| order.is_settled()).count();
        bar.set_length(orders.len() as u64);
        bar.set_position(settled as u64);
        let is_quiet =
            settled == orders.len() && !provider_payments.iter().any(Payment::is_pending);
        let is_over = (is_quiet || Instant::now() > last)
            && settled == orders.len()
            && differences(&orders, &provider_payments, None).is_empty();
        if is_over || Instant::now() > last + SETTLE_TIMEOUT {
            bar.finish_and_clear();
            return Ok(PaymentRecords {
                orders,
                provider_payments,
            });
        }
        resolve_as_host(api, event_id, &orders).await?;
        tokio::time::sleep(POLL_PAUSE).await;
    }
}

/// The grid's orders and the provider's payments for an event.
#[derive(Debug)]
pub(crate) struct PaymentRecords {
    orders: Vec<Order>,
    provider_payments: Vec<Payment>,
}

impl PaymentRecords {
    /// Whether the provider's payments are unchanged. A dashboard refund or a dispute comes unannounced, and can reach SQL after
    /// these records were read.
    pub(crate) async fn is_current(
        &self,
        provider: &Provider,
        event_id: Uuid,
    ) -> anyhow::Result<bool> {
        Ok(provider.payments(event_id).await? == self.provider_payments)
    }
}

fn by_order(provider_payments: &[Payment]) -> BTreeMap<Uuid, Vec<&Payment>> {
    let mut payments: BTreeMap<Uuid, Vec<&Payment>> = BTreeMap::new();
    for payment in provider_payments {
        let of_order = payments.entry(payment.payment_id).or_default();
        of_order.push(payment);
    }
    payments
}

/// Fills in each order's payment reference, which the grid shows only to the buyer. It is the order's paid payment that no refund
/// names separately.
fn fill_payment_references(orders: &mut [Order], provider_payments: &[Payment]) {
    let mut payments = by_order(provider_payments);
    for order in orders {
        let is_own = |payment: &&Payment| {
            let name = Some(payment.reference.as_str());
            let mut refunds = order.refunds.iter();
            payment.is_paid() && !refunds.any(|refund| refund.payment_reference.as_deref() == name)
        };
        let opened = payments.remove(&order.order_id).unwrap_or_default();
        let own = opened.into_iter().find(is_own);
        order.payment_reference = own.map(|payment| payment.reference.clone());
    }
}

/// The refunded amount of each payment according to the grid, in minor units.
fn refunded_by_grid(orders: &[Order]) -> BTreeMap<&str, i64> {
    let mut refunded = BTreeMap::new();
    for order in orders {
        let refunds = order.refunds.iter();
        let refunds =
            refunds.filter(|refund| refund.stage == "sent" && !refund.bypasses_provider());
        for refund in refunds {
            let of = refund.payment_reference.as_deref();
            let of = of.or(order.payment_reference.as_deref()).unwrap_or("");
            *refunded.entry(of).or_insert(0) += refund.money.minor().unwrap_or(0);
        }
    }
    refunded
}

/// Describes the differences between the grid, the provider and SQL.
fn differences(
    orders: &[Order],
    provider_payments: &[Payment],
    sql_orders: Option<&[OrderInDatabase]>,
) -> Vec<String> {
    let mut found = Vec::new();
    let mut refunded_by_grid = refunded_by_grid(orders);
    let mut payments = by_order(provider_payments);
    for payment in provider_payments {
        let refunded = refunded_by_grid
            .remove(payment.reference.as_str())
            .unwrap_or(0);
        if payment.reversed() != Some(refunded) {
            found.push(format!(
                "{refunded} were refunded of {}, and the provider says {:?}",
                payment.reference,
                payment.reversed()
            ));
        }
    }
    let unknown = refunded_by_grid.iter();
    found.extend(unknown.map(|(reference, refunded)| {
        format!("{refunded} were refunded of {reference:?}, which the provider does not know")
    }));
    let mut seats = BTreeSet::new();
    for order in orders {
        let payments = payments.remove(&order.order_id).unwrap_or_default();
        found.extend(differences_of(order, &payments));
        for ticket in &order.tickets {
            if !seats.insert(&ticket.seat) {
                found.push(format!("{} was sold twice", ticket.seat));
            }
        }
    }
    let orphans = payments.values().flatten();
    let orphans = orphans.filter(|payment| payment.is_paid());
    found
        .extend(orphans.map(|payment| format!("{} was paid, but has no order", payment.reference)));
    if let Some(sql_orders) = sql_orders {
        found.extend(sql_differences(orders, sql_orders));
    }
    found
}

/// Describes the differences between one order and all payments that were opened for it.
fn differences_of(order: &Order, payments: &[&Payment]) -> Vec<String> {
    let mut found = Vec::new();
    let (id, stage) = (order.order_id, &order.stage);
    let currency = &order.total.currency;
    let of_all = |amount: fn(&Payment) -> Option<i64>| {
        let mut payments = payments.iter();
        payments.try_fold(0, |sum, payment| Some(sum + amount(payment)?))
    };
    let at_provider = of_all(Payment::paid).zip(of_all(Payment::reversed));
    let at_provider = at_provider.map(|(paid, refunded)| paid - refunded);
    let net = at_provider.zip(order.net_outside_provider());
    let net = net.map(|(provider, outside)| provider + outside);
    let prices = sum(order.tickets.iter().map(|ticket| &ticket.price));
    // The net amount paid must equal the price of the remaining tickets.
    if net.is_none() || prices != net {
        found.push(format!(
            "{id} is {stage}: its tickets cost {prices:?}, but the net payment is {net:?}"
        ));
    }
    if stage != "paid" && !order.tickets.is_empty() {
        found.push(format!("{id} is {stage}, and has tickets"));
    }
    let due = order.total.minor().ok().zip(order.wallet_minor());
    let due = due.map(|(total, wallet)| total - wallet);
    if order.is_paid() && due != Some(0) {
        let mut taken = payments.iter().filter(|payment| payment.is_paid());
        let own = order.payment_reference.as_deref();
        match taken.find(|payment| own == Some(payment.reference.as_str())) {
            None => found.push(format!("{id} is {stage}, and the provider has no money")),
            Some(taken) if taken.paid() != due || taken.currency != *currency => {
                found.push(format!(
                    "{id}: {due:?} were to be paid, and {} {} were",
                    taken.amount, taken.currency
                ));
            }
            Some(_) => {}
        }
    }
    found
}

/// Describes the differences between SQL and the grid.
fn sql_differences(orders: &[Order], sql_orders: &[OrderInDatabase]) -> Vec<String> {
    let rows: BTreeMap<Uuid, &OrderInDatabase> =
        sql_orders.iter().map(|row| (row.order_id, row)).collect();
    let matches_row = |order: &Order, row: &OrderInDatabase| {
        let currency = &order.total.currency;
        row.stage == order.stage
            && minor(&row.total, currency) == order.total.minor().ok()
            && minor(&row.refunded, currency)
                == sum(order.refunds.iter().map(|refund| &refund.money))
            && row.good_tickets as usize == order.tickets.len()
    };
    let others = orders.iter().filter_map(|order| {
        let row = rows.get(&order.order_id);
        let matches_row = row.is_some_and(|row| matches_row(order, row));
        (!matches_row).then(|| format!("{} is in SQL as {row:?}", order.order_id))
    });
    let mut found: Vec<String> = others.collect();
    if sql_orders.len() != orders.len() {
        found.push("SQL has a different number of orders".to_owned());
    }
    found
}

/// The result of reconciling the three sources.
#[derive(Debug, Serialize)]
pub(crate) struct Reconciliation {
    /// Whether they agree, and nothing was sold twice.
    pub(crate) ok: bool,
    /// The number of orders by final stage.
    stages: BTreeMap<String, u64>,
    seats_sold: u64,
    /// The total paid according to the provider, in the event's currency.
    paid: String,
    sent_back: String,
    refunds: u64,
    /// The number of refunds by kind, except the grid's ordinary refunds to the original payment.
    other_refunds: BTreeMap<String, u64>,
    /// Orders that several payments were opened for.
    paid_in_tries: u64,
    /// Whether SQL was checked.
    sql: bool,
    differences: Vec<String>,
}

impl Reconciliation {
    pub(crate) fn compare(
        PaymentRecords {
            orders,
            provider_payments,
        }: &PaymentRecords,
        sql_orders: Option<&[OrderInDatabase]>,
        map: &SeatMap,
    ) -> Self {
        let mut differences = differences(orders, provider_payments, sql_orders);
        let seats_sold: usize = orders.iter().map(|order| order.tickets.len()).sum();
        if map.count(b's') != seats_sold as u64 {
            let sold = map.count(b's');
            differences.push(format!(
                "{sold} seats are sold, and {seats_sold} are paid for"
            ));
        }
        let mut stages = BTreeMap::new();
        for order in orders {
            *stages.entry(order.stage.clone()).or_default() += 1;
        }
        let mut tries: BTreeMap<Uuid, u64> = BTreeMap::new();
        for payment in provider_payments {
            *tries.entry(payment.payment_id).or_default() += 1;
        }
        let mut other_refunds = BTreeMap::new();
        let refunded = orders.iter().flat_map(|order| &order.refunds);
        for detail in refunded.clone().filter_map(|refund| refund.detail.clone()) {
            *other_refunds.entry(detail).or_default() += 1;
        }
        let currency = orders.first().map_or("", |order| &order.total.currency);
        let minor_per_unit = minor("1", currency).unwrap_or(1);
        let format_amount = |sum: i64| {
            format!(
                "{} {currency}",
                with_commas((sum / minor_per_unit).unsigned_abs())
            )
        };
        let ok = differences.is_empty();
        let more = differences.len().saturating_sub(DIFFERENCES_LISTED_MAX);
        differences.truncate(DIFFERENCES_LISTED_MAX);
        if more > 0 {
            differences.push(format!("and {more} more"));
        }
        Self {
            ok,
            stages,
            seats_sold: seats_sold as u64,
            paid: format_amount(provider_payments.iter().filter_map(Payment::paid).sum()),
            refunds: refunded.count() as u64,
            sent_back: format_amount(provider_payments.iter().filter_map(Payment::reversed).sum()),
            other_refunds,
            paid_in_tries: tries.values().filter(|tries| **tries > 1).count() as u64,
            sql: sql_orders.is_some(),
            differences,
        }
    }

    pub(crate) fn text(&self) -> String {
        let listed = |counts: &BTreeMap<String, u64>| {
            let counts = counts.iter();
            let counts = counts
                .map(|(name, count)| format!("{} {}", with_commas(*count), name.replace('_', " ")));
            counts.collect::<Vec<_>>().join(", ")
        };
        let mut text = format!(
            "orders: {}\n{} seats sold; {} paid, {} of it sent back in {} refunds\n",
            listed(&self.stages),
            with_commas(self.seats_sold),
            self.paid,
            self.sent_back,
            with_commas(self.refunds),
        );
        if !self.other_refunds.is_empty() {
            text.push_str(&format!("among them {}\n", listed(&self.other_refunds)));
        }
        if self.paid_in_tries > 0 {
            text.push_str(&format!(
                "{} orders had more than one payment\n",
                with_commas(self.paid_in_tries)
            ));
        }
        for difference in &self.differences {
            text.push_str(&format!("DIFFERENCE {difference}\n"));
        }
        let sources = match self.sql {
            true => "the provider's book, the grid and SQL",
            false => "the provider's book and the grid",
        };
        let verdict = if self.ok { "agree" } else { "DO NOT agree" };
        text.push_str(&format!("{sources} {verdict}\n"));
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EUR: &str = "EUR";

    /// An order of 20.00 EUR, paid by the payment of the same number.
    fn order(id: u128, stage: &str, seats: &[&str], refunds: Value) -> Order {
        let price = json!({"amount": "10.00", "currency": EUR});
        let tickets = seats
            .iter()
            .map(|seat| json!({"seat": seat, "price": price}));
        let mut order = json!({
            "order_id": Uuid::from_u128(id), "stage": stage, "total": {"amount": "20.00", "currency": EUR},
            "payment_reference": format!("p{id}"), "tickets": tickets.collect::<Vec<_>>(),
        });
        order["refunds"] = refunds;
        serde_json::from_value(order).expect("an order")
    }

    fn sent_refund(amount: &str, detail: Option<&str>) -> Value {
        let money = json!({"amount": amount, "currency": EUR});
        json!({"stage": "sent", "money": money, "detail": detail})
    }

    /// A payment of 20.00 EUR, with its refunds and disputes.
    fn payment(id: u128, state: &str, refunds: Value, disputes: Value) -> Payment {
        named_payment(&format!("p{id}"), id, state, refunds, disputes)
    }

    fn named_payment(
        name: &str,
        id: u128,
        state: &str,
        refunds: Value,
        disputes: Value,
    ) -> Payment {
        let mut payment = json!({
            "reference": name, "payment_id": Uuid::from_u128(id), "entity": Uuid::nil(),
            "amount": "20.00", "currency": EUR, "state": state,
        });
        payment["refunds"] = refunds;
        payment["disputes"] = disputes;
        serde_json::from_value(payment).expect("a payment")
    }

    fn row(id: u128, stage: &str, refunded: &str, good_tickets: i32) -> OrderInDatabase {
        OrderInDatabase {
            order_id: Uuid::from_u128(id),
            stage: stage.to_owned(),
            total: "20.00".to_owned(),
            refunded: refunded.to_owned(),
            good_tickets,
        }
    }

    fn part(amount: &str, state: &str) -> Value {
        json!({"amount": amount, "state": state})
    }

    /// Consistent records with one order of each kind.
    fn consistent_records() -> (Vec<Order>, Vec<Payment>, Vec<OrderInDatabase>) {
        let none = || json!([]);
        let mut from_wallet = order(8, "paid", &["B-1-5", "B-1-6"], none());
        from_wallet.from_wallet =
            serde_json::from_value(sent_refund("5.00", None)["money"].clone()).ok();
        let mut less = payment(8, "paid", none(), none());
        less.amount = "15.00".to_owned();
        let orders = vec![
            order(1, "paid", &["A-1-1", "A-1-2"], none()),
            order(2, "paid", &["A-1-3"], json!([sent_refund("10.00", None)])),
            order(3, "too_late", &[], json!([sent_refund("20.00", None)])),
            order(4, "lapsed", &[], none()),
            order(
                5,
                "paid",
                &[],
                json!([sent_refund("20.00", Some("disputed"))]),
            ),
            order(
                6,
                "paid",
                &[],
                json!([sent_refund("20.00", Some("elsewhere"))]),
            ),
            order(
                7,
                "paid",
                &["B-1-3"],
                json!([sent_refund("10.00", Some("to_wallet"))]),
            ),
            from_wallet,
        ];
        let sent = |amount| part(amount, "sent");
        let provider_payments = vec![
            payment(1, "paid", none(), json!([part("20.00", "won")])),
            payment(
                2,
                "paid",
                json!([part("10.00", "failed"), sent("10.00")]),
                none(),
            ),
            payment(3, "paid", json!([sent("20.00")]), none()),
            payment(4, "lapsed", none(), none()),
            payment(5, "paid", none(), json!([part("20.00", "lost")])),
            payment(6, "paid", json!([sent("20.00")]), none()),
            payment(7, "paid", none(), none()),
            less,
            named_payment("declined before", 1, "declined", none(), none()),
        ];
        let sql_orders = vec![
            row(1, "paid", "0", 2),
            row(2, "paid", "10.00", 1),
            row(3, "too_late", "20.00", 0),
            row(4, "lapsed", "0", 0),
            row(5, "paid", "20.00", 0),
            row(6, "paid", "20.00", 0),
            row(7, "paid", "10.00", 1),
            row(8, "paid", "0", 2),
        ];
        (orders, provider_payments, sql_orders)
    }

    const NONE: [String; 0] = [];

    #[test]
    fn consistent_records_reconcile_and_each_inconsistency_is_reported() {
        let (orders, provider_payments, sql_orders) = consistent_records();
        assert_eq!(
            differences(&orders, &provider_payments, Some(&sql_orders)),
            NONE
        );
        let none = || json!([]);
        let sent = || json!([part("20.00", "sent")]);
        for (place, wrong) in [
            (0, payment(1, "lapsed", none(), none())),
            (
                0,
                payment(1, "paid", none(), json!([part("20.00", "lost")])),
            ),
            (0, payment(1, "paid", sent(), none())),
            (1, payment(2, "paid", none(), none())),
            (
                1,
                payment(2, "paid", json!([part("10.00", "failed")]), none()),
            ),
            (
                2,
                payment(
                    3,
                    "paid",
                    json!([part("20.00", "sent"), part("20.00", "sent")]),
                    none(),
                ),
            ),
            (3, payment(4, "paid", none(), none())),
            (4, payment(5, "paid", none(), json!([part("20.00", "won")]))),
            (6, payment(7, "paid", sent(), none())),
            (7, payment(8, "paid", none(), none())),
            (8, named_payment("paid twice", 1, "paid", none(), none())),
            (
                8,
                named_payment("without an order", 9, "paid", none(), none()),
            ),
        ] {
            let mut provider_payments = provider_payments.clone();
            provider_payments[place] = wrong;
            let found = differences(&orders, &provider_payments, None);
            assert_ne!(found, NONE, "payment {place}");
        }
        for (place, wrong) in [
            (0, order(1, "paid", &["A-1-1"], none())),
            (0, order(1, "paid", &["A-1-1", "A-1-3"], none())),
            (
                1,
                order(
                    2,
                    "paid",
                    &["A-1-3"],
                    json!([sent_refund("10.00", Some("by_hand"))]),
                ),
            ),
            (3, order(4, "lapsed", &["A-1-4"], none())),
            (5, order(6, "paid", &["A-1-4", "A-1-5"], none())),
        ] {
            let mut orders = orders.clone();
            orders[place] = wrong;
            assert_ne!(
                differences(&orders, &provider_payments, None),
                NONE,
                "order {place}"
            );
        }
        for wrong in [
            row(4, "paid", "0", 0),
            row(4, "lapsed", "0", 1),
            row(5, "lapsed", "0", 0),
        ] {
            let mut sql_orders = sql_orders.clone();
            sql_orders[3] = wrong;
            assert_ne!(
                differences(&orders, &provider_payments, Some(&sql_orders)),
                NONE
            );
        }
    }

    #[test]
    fn the_refund_of_a_second_payment_must_name_that_payment() {
        let (mut orders, mut provider_payments, _) = consistent_records();
        let sent = json!([part("20.00", "sent")]);
        provider_payments.push(named_payment("old page", 1, "paid", sent, json!([])));
        assert_ne!(differences(&orders, &provider_payments, None), NONE);
        let mut refund = sent_refund("20.00", None);
        refund["payment_reference"] = json!("old page");
        orders[0].refunds = serde_json::from_value(json!([refund])).expect("refunds");
        assert_eq!(differences(&orders, &provider_payments, None), NONE);
        refund["payment_reference"] = json!("unknown");
        orders[0].refunds = serde_json::from_value(json!([refund])).expect("refunds");
        assert_ne!(differences(&orders, &provider_payments, None), NONE);
    }
}
