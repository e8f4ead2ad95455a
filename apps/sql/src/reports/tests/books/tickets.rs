//! Random business on one event, and the test's record of its holds, purchases and tickets.

use std::collections::BTreeMap;

use app_rules::payments::payment::{ProviderRefund, ProviderRefundState, Reversals, TaskResult};
use app_rules::ticketing::order::REFUND_REVERSALS_MAX;
use serde_json::{Value, json};
use uuid::Uuid;

use super::driver::{DAY_MS, Driver, HOST, money};

/// Each of the two sections has one row.
pub(super) const ROW_SEATS: usize = 25;
const HOLD_MS: u64 = 40_000;
const RETURN_PERCENT: i64 = 80;

pub(super) fn section(seat: usize) -> &'static str {
    ["A", "B"][seat / ROW_SEATS]
}

pub(super) fn label(seat: usize) -> String {
    format!("{}-1-{}", section(seat), seat % ROW_SEATS + 1)
}

fn labels(seats: &BTreeMap<usize, i64>) -> Vec<String> {
    seats.keys().copied().map(label).collect()
}

fn id_of(value: &Value) -> Uuid {
    serde_json::from_value(value.clone()).expect("an ID")
}

#[derive(Clone)]
pub(super) struct Hold {
    pub(super) id: Uuid,
    pub(super) buyer: Uuid,
    /// The price of each seat.
    pub(super) seats: BTreeMap<usize, i64>,
    /// When the buyer held the first seat of this basket.
    pub(super) started_at: u64,
    expires_at: u64,
    /// The column of `hold_to_sale` that counts the hold.
    pub(super) state: &'static str,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Terms {
    pub(super) tax_percent: i64,
    pub(super) fee: i64,
    pub(super) commission_percent: i64,
}

pub(super) struct Purchase {
    pub(super) hold: Hold,
    pub(super) at: u64,
    /// `shop`, `provider`, `wallet`, `cash` or `terminal`.
    pub(super) way: &'static str,
    pub(super) reference: String,
    /// An index of the event's `terms`.
    pub(super) terms: usize,
    /// The valid tickets.
    pub(super) tickets: Vec<Ticket>,
    pub(super) refunds: Vec<Refund>,
}

pub(super) struct Refund {
    pub(super) at: u64,
    pub(super) amount: i64,
    /// The cashier who paid it, and the method.
    pub(super) paid_from: Option<(Uuid, &'static str)>,
}

pub(super) struct Ticket {
    pub(super) id: Uuid,
    pub(super) seat: usize,
    pub(super) holder: Uuid,
    pub(super) price: i64,
    pub(super) refunded: i64,
    /// When a transfer or a change of seats last replaced the ticket.
    reissued_at: Option<u64>,
}

impl Ticket {
    pub(super) fn worth(&self) -> i64 {
        self.price - self.refunded
    }
}

impl Purchase {
    pub(super) fn total(&self) -> i64 {
        self.hold.seats.values().sum()
    }

    pub(super) fn unrefunded(&self) -> i64 {
        self.total() - self.refunds.iter().map(|refund| refund.amount).sum::<i64>()
    }

    pub(super) fn is_at_counter(&self) -> bool {
        matches!(self.way, "cash" | "terminal")
    }

    fn refund(&mut self, grid: &mut Driver, wanted: i64) {
        let amount = wanted.min(self.unrefunded());
        if amount > 0 {
            self.refunds.push(Refund {
                at: grid.now,
                amount,
                paid_from: None,
            });
        }
        if self.way == "wallet" {
            grid.post(
                "tickets_refunded",
                Some(self.hold.buyer),
                ("sales", "available"),
                amount,
            );
        }
    }
}

#[derive(Default)]
pub(super) struct Event {
    pub(super) id: Uuid,
    pub(super) currency: &'static str,
    pub(super) status: &'static str,
    pub(super) has_waiting_room: bool,
    pub(super) list_prices: [i64; 2],
    /// The seats that are `held_back` or `taken_out`.
    off_sale: BTreeMap<usize, &'static str>,
    pub(super) terms: Vec<Terms>,
    pub(super) holds: Vec<Hold>,
    pub(super) purchases: Vec<Purchase>,
}

impl Event {
    pub(super) fn create(grid: &mut Driver, is_draft: bool) -> Self {
        let event = Self {
            id: grid.new_id(),
            currency: grid.pick(&["EUR", "EUR", "JPY"]),
            status: if is_draft { "draft" } else { "published" },
            list_prices: [0; 2].map(|_| 1_000 + grid.up_to(9_000)),
            terms: vec![Terms::default()],
            ..Self::default()
        };
        let rows = json!([{"name": "1", "seats": {"Count": ROW_SEATS}}]);
        let sections = [0, 1].map(|place| json!({"name": section(place * ROW_SEATS), "price": event.list_prices[place], "rows": rows}));
        let new = json!({"event_id": event.id, "name": "Concert", "artist": "Trio", "venue": "Hall", "on_sale_at": grid.now,
            "starts_at": grid.now + 200 * DAY_MS, "currency": money(0, event.currency).currency, "max_seats_per_buyer": 2 * ROW_SEATS,
            "hold_ms": HOLD_MS, "sections": sections});
        let path = if is_draft {
            "BoxOffice/CreateDraft"
        } else {
            "BoxOffice/CreateEvent"
        };
        grid.call(HOST, path, json!({"host": HOST, "event": new}));
        let steps = json!([{"hours_before": 1, "percent": RETURN_PERCENT}]);
        event.call(grid, HOST, "Tickets/SetReturns", json!({"steps": steps}));
        event
    }

    pub(super) fn call(
        &self,
        grid: &mut Driver,
        user: Uuid,
        path: &str,
        mut fields: Value,
    ) -> Value {
        fields["event_id"] = json!(self.id);
        grid.call(user, path, fields)
    }

    pub(super) fn seat_state(&self, seat: usize) -> &'static str {
        let mut tickets = self.purchases.iter().flat_map(|purchase| &purchase.tickets);
        if tickets.any(|ticket| ticket.seat == seat) {
            "sold"
        } else if self
            .holds
            .iter()
            .any(|hold| hold.state == "running" && hold.seats.contains_key(&seat))
        {
            "held"
        } else {
            self.off_sale.get(&seat).copied().unwrap_or("available")
        }
    }

    /// One to three free seats with their prices.
    fn free_seats(&self, grid: &mut Driver) -> Option<BTreeMap<usize, i64>> {
        let free: Vec<_> = (0..2 * ROW_SEATS)
            .filter(|seat| self.seat_state(*seat) == "available")
            .collect();
        let seats = (0..grid.up_to(3)).map(|_| grid.pick(&free));
        (!free.is_empty()).then(|| {
            seats
                .map(|seat| (seat, self.list_prices[seat / ROW_SEATS]))
                .collect()
        })
    }

    pub(super) fn expire_holds(&mut self, now: u64) {
        for hold in &mut self.holds {
            if hold.state == "running" && hold.expires_at <= now {
                hold.state = "expired";
            }
        }
    }

    /// Plays one action, if it is possible now.
    pub(super) fn step(&mut self, grid: &mut Driver) {
        self.expire_holds(grid.now);
        if self.status == "draft" && grid.one_in(20) {
            self.call(grid, HOST, "Show/Edit", json!({"draft": false}));
            self.status = "published";
        }
        if self.status != "published" {
            return;
        }
        let buyer = grid.any_customer();
        let running = grid.find(&self.holds, |hold| hold.state == "running");
        let bought = grid.find(&self.purchases, |purchase| !purchase.tickets.is_empty());
        match (grid.below(30), running, bought) {
            (0..=8, ..) if !self.has_waiting_room => _ = self.hold(grid, buyer),
            (9..=10, Some(hold), _) => self.drop_seat(grid, hold),
            (11, Some(hold), _) => self.buy_in_shop(grid, hold),
            (12..=15, Some(hold), _) => self.check_out(grid, hold),
            (16, ..) => _ = self.sell_at_counter(grid, buyer),
            (17..=21, _, Some(purchase)) => _ = self.reissue(grid, purchase, buyer),
            (22..=25, _, Some(purchase)) => self.refund(grid, purchase),
            (26, ..) => _ = self.settle_at_counter(grid),
            (27, ..) => self.edit_terms(grid),
            (28, ..) => self.edit_hall(grid),
            (29, None, Some(_)) if grid.one_in(3) => self.cancel(grid),
            _ => {}
        }
    }

    fn add_hold(
        &mut self,
        now: u64,
        id: &Value,
        buyer: Uuid,
        seats: BTreeMap<usize, i64>,
    ) -> usize {
        self.holds.push(Hold {
            id: id_of(id),
            buyer,
            seats,
            started_at: now,
            expires_at: now + HOLD_MS,
            state: "running",
        });
        self.holds.len() - 1
    }

    pub(super) fn hold(&mut self, grid: &mut Driver, buyer: Uuid) -> Option<usize> {
        let seats = self.free_seats(grid)?;
        let held = self.call(
            grid,
            buyer,
            "BoxOffice/HoldSeats",
            json!({"buyer": buyer, "seats": labels(&seats)}),
        );
        Some(self.add_hold(grid.now, &held["hold_id"], buyer, seats))
    }

    fn drop_seat(&mut self, grid: &mut Driver, hold: usize) {
        let mut rest = self.holds[hold].clone();
        let (seat, _) = rest.seats.pop_first().expect("a seat");
        let left = self.call(
            grid,
            rest.buyer,
            "Tickets/Leave",
            json!({"hold_id": rest.id, "seats": [label(seat)]}),
        );
        self.holds[hold].state = if rest.seats.is_empty() {
            "released"
        } else {
            "merged"
        };
        if !rest.seats.is_empty() {
            self.holds.push(Hold {
                id: id_of(&left["hold_id"]),
                ..rest
            });
        }
    }

    fn add_purchase(
        &mut self,
        at: u64,
        hold: usize,
        (way, reference): (&'static str, &str),
        reply: &Value,
    ) {
        self.holds[hold].state = "confirmed";
        let hold = self.holds[hold].clone();
        let issued = reply["tickets"].as_array().expect("tickets");
        let tickets = hold
            .seats
            .iter()
            .zip(issued)
            .map(|((&seat, &price), issued)| Ticket {
                id: id_of(&issued["ticket_id"]),
                seat,
                holder: hold.buyer,
                price,
                refunded: 0,
                reissued_at: None,
            });
        let (tickets, terms, reference) = (
            tickets.collect(),
            self.terms.len() - 1,
            reference.to_owned(),
        );
        self.purchases.push(Purchase {
            hold,
            at,
            way,
            reference,
            terms,
            tickets,
            refunds: Vec::new(),
        });
    }

    pub(super) fn buy_in_shop(&mut self, grid: &mut Driver, hold: usize) {
        let (Hold { id, buyer, .. }, reference) = (&self.holds[hold], format!("shop-{hold}"));
        let fields = json!({"hold_id": id, "buyer": buyer, "payment_reference": reference});
        let sold = self.call(grid, *buyer, "BoxOffice/Confirm", fields);
        self.add_purchase(grid.now, hold, ("shop", &reference), &sold);
    }

    /// Pays for all running holds of one buyer.
    fn check_out(&mut self, grid: &mut Driver, mut hold: usize) {
        let (mut basket, mut with) = (self.holds[hold].clone(), Vec::new());
        let buyer = basket.buyer;
        for other in &mut self.holds {
            if other.state == "running" && other.buyer == buyer && other.id != basket.id {
                other.state = "merged";
                with.push(other.id);
                basket.seats.extend(&other.seats);
                basket.started_at = basket.started_at.min(other.started_at);
            }
        }
        let total = basket.seats.values().sum();
        let from_wallet = (self.currency == "EUR" && grid.one_in(3)).then(|| money(total, "EUR"));
        let fields = json!({"hold_id": basket.id, "with": with, "from_wallet": from_wallet});
        let id = id_of(&self.call(grid, buyer, "Tickets/Checkout", fields)["order_id"]);
        if !with.is_empty() {
            self.holds[hold].state = "merged";
            hold = self.holds.len();
            self.holds.push(Hold { id, ..basket });
        }
        let reference = id.to_string();
        let payment = if from_wallet.is_some() {
            grid.post("tickets_held", Some(buyer), ("available", "held"), total);
            grid.post("tickets_bought", Some(buyer), ("held", "sales"), total);
            ("wallet", "wallet")
        } else {
            grid.wait(5_000);
            grid.answer(&TaskResult::Paid);
            ("provider", reference.as_str())
        };
        let order = self.order(grid, &self.holds[hold]);
        self.add_purchase(grid.now, hold, payment, &order);
    }

    /// A repeated checkout returns the order, with the IDs of its tickets and refunds.
    fn order(&self, grid: &mut Driver, hold: &Hold) -> Value {
        self.call(
            grid,
            hold.buyer,
            "Tickets/Checkout",
            json!({"hold_id": hold.id}),
        )
    }

    fn sell_at_counter(&mut self, grid: &mut Driver, buyer: Uuid) -> Option<()> {
        let (seats, way) = (self.free_seats(grid)?, grid.pick(&["cash", "terminal"]));
        let fields = json!({"buyer": buyer, "way": way, "wish": {"seats": labels(&seats)}});
        let cashier = grid.cashier_on_duty();
        let order = &self.call(grid, cashier, "Tickets/SellAtCounter", fields)["order"];
        let total = money(seats.values().sum(), self.currency);
        grid.book_manually(cashier, way, "ticket_sale", total);
        let hold = self.add_hold(grid.now, &order["order_id"], buyer, seats);
        self.add_purchase(grid.now, hold, (way, "at the counter"), order);
        Some(())
    }

    /// Transfers a ticket, moves it, or does both in the same instant.
    fn reissue(&mut self, grid: &mut Driver, purchase: usize, to: Uuid) -> Option<()> {
        let place = grid.below(self.purchases[purchase].tickets.len());
        for _ in 0..grid.up_to(2) {
            let Ticket {
                id,
                mut seat,
                mut holder,
                ..
            } = self.purchases[purchase].tickets[place];
            let mut fields = json!({"ticket_id": id, "seat": label(seat), "to": to});
            let new =
                if holder != to && self.purchases[purchase].unrefunded() > 0 && !grid.one_in(3) {
                    self.call(
                        grid,
                        std::mem::replace(&mut holder, to),
                        "Tickets/PassOn",
                        fields,
                    )
                } else {
                    seat = self.free_seats(grid)?.pop_first()?.0;
                    fields["to"] = json!(label(seat));
                    self.call(grid, HOST, "Tickets/MoveTicket", fields)
                };
            let ticket = &mut self.purchases[purchase].tickets[place];
            *ticket = Ticket {
                id: id_of(&new["ticket_id"]),
                seat,
                holder,
                reissued_at: Some(grid.now),
                ..*ticket
            };
        }
        Some(())
    }

    fn refund(&mut self, grid: &mut Driver, purchase: usize) {
        let purchase = &mut self.purchases[purchase];
        let place = grid.below(purchase.tickets.len());
        let ticket = &purchase.tickets[place];
        let (worth, most) = (ticket.worth(), ticket.worth().min(purchase.unrefunded()));
        if purchase.way == "shop" || most < 2 || purchase.refunds.len() >= 10 {
            return;
        }
        let mut fields =
            json!({"event_id": self.id, "order_id": purchase.hold.id, "tickets": [ticket.id]});
        let part = money(grid.up_to(most / 2), self.currency);
        match grid.below(4) {
            0 if purchase.way == "provider" => {
                grid.call(
                    HOST,
                    "Tickets/LookAgain",
                    json!({"event_id": self.id, "order_id": purchase.hold.id}),
                );
                let sent = ProviderRefund {
                    reference: grid.now.to_string(),
                    refund_id: None,
                    money: part,
                    state: ProviderRefundState::Sent,
                };
                grid.answer(&TaskResult::Reviewed(Reversals {
                    refunds: vec![sent],
                    disputes: Vec::new(),
                }));
                purchase.refund(grid, part.minor);
            }
            0 | 1 => {
                fields["money"] = json!(part);
                grid.call(HOST, "Tickets/RefundOrder", fields);
                purchase.tickets[place].refunded += part.minor;
                purchase.refund(grid, part.minor);
            }
            _ => {
                let (by, percent) = grid.pick(&[(HOST, 100), (ticket.holder, RETURN_PERCENT)]);
                grid.call(by, "Tickets/GiveBack", fields);
                purchase.tickets.remove(place);
                purchase.refund(grid, (worth * percent + 99) / 100);
            }
        }
    }

    /// Pays a refund at the counter, or reverses that booking.
    fn settle_at_counter(&mut self, grid: &mut Driver) -> Option<()> {
        let purchase = grid.find(&self.purchases, |purchase| {
            purchase.is_at_counter() && !purchase.refunds.is_empty()
        })?;
        let order = self.order(grid, &self.purchases[purchase].hold);
        let place = grid.below(self.purchases[purchase].refunds.len());
        // One more reversal would exceed the limit.
        if !order["refunds"][place]["bookings"][2 * REFUND_REVERSALS_MAX].is_null() {
            return None;
        }
        let (by, mut method) = (grid.cashier_on_duty(), self.purchases[purchase].way);
        let refund = &mut self.purchases[purchase].refunds[place];
        let mut fields = json!({"order_id": order["order_id"], "refund_id": order["refunds"][place]["refund_id"]});
        if let Some((cashier, booked_as)) = refund.paid_from.take() {
            fields["is_reversal"] = json!(true);
            grid.book_manually(
                by,
                booked_as,
                "ticket_refund",
                money(refund.amount, self.currency),
            );
            grid.cash_book.last_mut()?.cashier = cashier;
        } else {
            if refund.amount % 3 == 0 {
                method = "cheque";
                fields["method"] = json!(method);
            }
            refund.paid_from = Some((by, method));
            grid.book_manually(
                by,
                method,
                "ticket_refund",
                money(-refund.amount, self.currency),
            );
        }
        self.call(grid, by, "Tickets/SettleRefund", fields);
        Some(())
    }

    fn edit_terms(&mut self, grid: &mut Driver) {
        let terms = Terms {
            tax_percent: grid.pick(&[0, 7, 19]),
            fee: grid.up_to(200),
            commission_percent: grid.up_to(15),
        };
        let fields = json!({"name": format!("Concert {}", self.terms.len()), "billing": {"tax": terms.tax_percent.to_string()},
            "share": {"fee": money(terms.fee, self.currency), "commission": terms.commission_percent.to_string()}});
        self.call(grid, HOST, "Show/Edit", fields);
        self.terms.push(terms);
    }

    /// Takes a free seat off sale, or changes a section's price.
    fn edit_hall(&mut self, grid: &mut Driver) {
        let seat = grid.below(2 * ROW_SEATS);
        let change = if self.seat_state(seat) == "available" && grid.one_in(2) {
            let seat_use = grid.pick(&["held_back", "taken_out"]);
            self.off_sale.insert(seat, seat_use);
            json!({"section": section(seat), "row": "1", "seats": [(seat % ROW_SEATS + 1).to_string()], "seat_use": seat_use})
        } else {
            self.list_prices[seat / ROW_SEATS] += grid.up_to(500);
            json!({"section": section(seat), "price": money(self.list_prices[seat / ROW_SEATS], self.currency)})
        };
        self.call(
            grid,
            HOST,
            "Show/EditHall",
            json!({"edit": {"changes": [change]}}),
        );
    }

    fn cancel(&mut self, grid: &mut Driver) {
        self.call(grid, HOST, "Tickets/Cancel", json!({}));
        self.status = "cancelled";
        for purchase in &mut self.purchases {
            // Each reissued ticket gets a refund of its own.
            let mut refunds = BTreeMap::new();
            for ticket in purchase.tickets.drain(..) {
                *refunds.entry(ticket.reissued_at).or_default() += ticket.worth();
            }
            refunds
                .into_values()
                .for_each(|amount| purchase.refund(grid, amount));
        }
        grid.wait(1_000);
    }
}
