//! Adds up an event's books into the rows of the ticket reports.

use serde_json::{Value, json};

use super::driver::{cashier_at, moment};
use super::expected::{Expected, Row, minute, percent, rounded};
use super::tickets::{Event, Purchase, ROW_SEATS, Ticket, label, section};

/// A count, or an amount in major units.
fn number(value: &Value) -> f64 {
    let amount = value["amount"].as_str().and_then(|text| text.parse().ok());
    amount.or_else(|| value.as_f64()).expect("a number")
}

impl Event {
    fn row<'a>(
        &self,
        expected: &'a mut Expected,
        report: &'static str,
        mut key: Value,
    ) -> &'a mut Row {
        (key["event_id"], key["currency"]) = (json!(self.id), json!(self.currency));
        expected.row(report, key)
    }

    pub(super) fn expect(&self, expected: &mut Expected) {
        self.expect_seats(expected);
        self.expect_holds(expected);
        self.expect_tickets(expected);
        self.expect_settlement(expected);
        for purchase in self
            .purchases
            .iter()
            .filter(|purchase| purchase.way != "shop")
        {
            self.expect_order(expected, purchase);
        }
    }

    /// Compares the figures of the event's pages with the rows that the reports must have.
    pub(super) fn check_figures(&self, figures: &Value, expected: &mut Expected) {
        let check = |name: &str, shown: f64, reported: f64| {
            assert!(
                (shown - reported).abs() < 0.001,
                "{name} is {shown}, not {reported}: {figures}"
            );
        };
        let total = |list: &str, field: &str| -> f64 {
            let all = figures[list].as_array().expect("a list");
            all.iter().map(|one| number(&one[field])).sum()
        };
        let settled = |field: &str| number(&figures["settlement"][field]);
        let row = self.row(expected, "host_settlements", json!({}));
        for column in figures["settlement"].as_object().expect("amounts").keys() {
            check(column, settled(column), row.number(column));
        }
        for column in ["paid", "gone_back"] {
            check(column, total("ways", column), row.number(column));
        }
        let row = self.row(expected, "sales_by_event", json!({}));
        check("tickets", total("groups", "tickets"), row.number("sold"));
        check("takings", total("groups", "takings"), row.number("revenue"));
        let spans = figures["tickets_sold"]["spans"]
            .as_array()
            .into_iter()
            .flatten();
        let charted: f64 = spans.map(|span| number(&span["money"])).sum();
        check(
            "the chart",
            charted + settled("by_shops"),
            row.number("revenue"),
        );
        check(
            "revenue",
            settled("paid") - settled("gone_back") + settled("by_shops"),
            row.number("revenue_after_refunds") + row.number("retained"),
        );
        for shown in figures["sections"].as_array().expect("a list") {
            let row = self.row(
                expected,
                "sales_by_section",
                json!({"section": shown["name"]}),
            );
            for column in ["sold", "held", "held_back", "taken_out"] {
                check(column, number(&shown[column]), row.number(column));
            }
            check("takings", number(&shown["takings"]), row.number("revenue"));
            let free = row.number("available") + row.number("not_for_sale");
            check("available", number(&shown["available"]), free);
        }
    }

    fn expect_seats(&self, expected: &mut Expected) {
        let is_for_sale = self.status == "published";
        for seat in 0..2 * ROW_SEATS {
            let (price, in_section) = (
                self.list_prices[seat / ROW_SEATS],
                json!({"section": section(seat)}),
            );
            let state = match self.seat_state(seat) {
                "available" if !is_for_sale => "not_for_sale",
                state => state,
            };
            self.row(expected, "sales_by_section", in_section.clone())
                .highest("price", price);
            for (report, key) in [
                ("sales_by_event", json!({})),
                ("sales_by_section", in_section),
            ] {
                let row = self
                    .row(expected, report, key)
                    .set("status", self.status)
                    .add(state, 1);
                row.add("seats", matches!(state, "sold" | "held" | "available"));
                row.share("sold_percent", "sold", &["seats"]);
            }
            let row = expected.row(
                "seat_occupancy",
                json!({"event_id": self.id, "section": section(seat)}),
            );
            row.add("seats", 1).add("available", state == "available");
            if is_for_sale && matches!(state, "held" | "available") {
                self.row(
                    expected,
                    "unsold_seats",
                    json!({"seat": label(seat), "state": state}),
                )
                .money("price", price);
            }
        }
    }

    fn expect_holds(&self, expected: &mut Expected) {
        let row = expected.row("hold_to_sale", json!({"event_id": self.id}));
        for hold in &self.holds {
            row.add(hold.state, 1);
            if hold.state != "merged" {
                row.add("holds", 1)
                    .add("seats_held", hold.seats.len() as i64);
            }
        }
        row.share(
            "confirmed_percent",
            "confirmed",
            &["confirmed", "released", "expired"],
        );
        let mut seconds = Vec::new();
        for purchase in &self.purchases {
            let (sold, valid) = (
                purchase.hold.seats.len() as i64,
                purchase.tickets.len() as i64,
            );
            row.add("seats_sold", sold)
                .add("seats_returned", sold - valid);
            row.add("at_counter", purchase.is_at_counter());
            seconds.push((purchase.at - purchase.hold.started_at) / 1_000);
        }
        seconds.sort_unstable();
        if let Some(longest) = seconds.last() {
            let median =
                (seconds[(seconds.len() - 1) / 2] + seconds[seconds.len() / 2]) as f64 / 2.0;
            row.set("median_seconds_to_sale", median)
                .set("longest_seconds_to_sale", longest);
        }
    }

    fn expect_tickets(&self, expected: &mut Expected) {
        let all = || self.purchases.iter().flat_map(|purchase| &purchase.tickets);
        let (mut tickets_so_far, mut revenue_so_far) = (0, 0);
        for purchase in &self.purchases {
            let (buyer, hold_id) = (purchase.hold.buyer, purchase.hold.id);
            let worth: i64 = purchase.tickets.iter().map(Ticket::worth).sum();
            let surplus = purchase.unrefunded() - worth;
            self.row(expected, "sales_by_event", json!({}))
                .money("retained", surplus.max(0));
            let share_of_shortfall = |part| rounded((-surplus).max(0) * part, worth);
            let mut worth_so_far = 0;
            for ticket in &purchase.tickets {
                let Ticket {
                    seat,
                    price,
                    holder,
                    ..
                } = *ticket;
                let refunded = ticket.refunded + share_of_shortfall(worth_so_far + ticket.worth())
                    - share_of_shortfall(worth_so_far);
                worth_so_far += ticket.worth();
                (tickets_so_far, revenue_so_far) = (tickets_so_far + 1, revenue_so_far + price);
                let add_revenue = |row: &mut Row| {
                    row.money("revenue", price).money("refunded", refunded);
                    row.money("revenue_after_refunds", price - refunded);
                };

                let row = self.row(expected, "sales_by_event", json!({}));
                add_revenue(
                    row.distinct("buyers", holder)
                        .distinct("original_buyers", buyer),
                );
                add_revenue(self.row(
                    expected,
                    "sales_by_section",
                    json!({"section": section(seat)}),
                ));

                let row = self.row(
                    expected,
                    "sales_by_minute",
                    json!({"minute": minute(purchase.at)}),
                );
                row.set("tickets_so_far", tickets_so_far)
                    .highest("revenue_so_far", revenue_so_far);
                add_revenue(row.add("tickets", 1).distinct("purchases", hold_id));

                let alike = all()
                    .filter(|other| (section(other.seat), other.price) == (section(seat), price));
                let share = percent(
                    alike.count() as i64 * price,
                    all().map(|other| other.price).sum(),
                );
                let major = price as f64 / if self.currency == "JPY" { 1.0 } else { 100.0 };
                let row = self.row(
                    expected,
                    "revenue_by_price",
                    json!({"section": section(seat), "price": major}),
                );
                add_revenue(
                    row.add("tickets", 1)
                        .distinct("buyers", buyer)
                        .set("percent_of_event", share),
                );

                let row = self.row(
                    expected,
                    "purchase_log",
                    json!({"ticket_id": ticket.id, "seat": label(seat)}),
                );
                row.set("sold_at", moment(purchase.at))
                    .set("payment_reference", &purchase.reference);
                row.set("buyer", buyer)
                    .set("holder", holder)
                    .set("hold_id", hold_id);
                row.money("price", price).money("refunded", refunded);
            }
        }
    }

    fn expect_settlement(&self, expected: &mut Expected) {
        let row = self.row(expected, "host_settlements", json!({}));
        for (version, terms) in self.terms.iter().enumerate() {
            let (mut kept, mut fees) = (0, 0);
            for purchase in self
                .purchases
                .iter()
                .filter(|purchase| purchase.terms == version)
            {
                let (total, unrefunded) = (purchase.total(), purchase.unrefunded());
                if purchase.way == "shop" {
                    row.money("by_shops", unrefunded);
                    continue;
                }
                row.money("paid", total)
                    .money("gone_back", total - unrefunded);
                row.money(
                    "at_counter",
                    unrefunded * i64::from(purchase.is_at_counter()),
                );
                kept += unrefunded;
                fees += purchase
                    .tickets
                    .iter()
                    .map(|ticket| ticket.worth().min(terms.fee))
                    .sum::<i64>();
            }
            let fees = fees.min(kept);
            let commission = rounded((kept - fees) * terms.commission_percent, 100);
            row.money(
                "tax",
                rounded(kept * terms.tax_percent, 100 + terms.tax_percent),
            );
            row.money("fees", fees)
                .money("commission", commission)
                .money("for_host", kept - fees - commission);
        }
    }

    fn expect_order(&self, expected: &mut Expected, purchase: &Purchase) {
        let rate = self.terms[purchase.terms].tax_percent;
        let refunds = purchase
            .refunds
            .iter()
            .map(|refund| (refund.at, "refunded", -1, refund.amount));
        for (at, column, sign, amount) in
            refunds.chain([(purchase.at, "paid", 1, purchase.total())])
        {
            let (tax, key) = (
                rounded(amount * rate, 100 + rate),
                json!({"month": expected.month(at), "tax_percent": rate}),
            );
            let row = self
                .row(expected, "ticket_tax", key)
                .add("orders", sign > 0)
                .money(column, amount);
            row.money("tax", sign * tax)
                .money("net", sign * (amount - tax));
        }
        if purchase.is_at_counter() {
            let key = json!({"day": expected.day(purchase.at), "cashier": cashier_at(purchase.at), "way": purchase.way});
            let row = self.row(expected, "counter_sales", key).add("orders", 1);
            row.add("tickets", purchase.hold.seats.len() as i64)
                .money("paid", purchase.total());
            for refund in &purchase.refunds {
                row.money(
                    if refund.paid_from.is_some() {
                        "paid_back"
                    } else {
                        "owed"
                    },
                    refund.amount,
                );
            }
        }
    }
}
