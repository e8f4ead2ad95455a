//! Applies random edits, moves, transfers and returns to an event that is selling, and compares it with a naive model.
//!
//! No edit changes what an earlier order paid or may get back, except in the buyer's favour, and each holder of an affected ticket
//! gets exactly one notification.

use std::collections::{BTreeMap, BTreeSet};

use app_rules::accounts::person::{Mail, MailKind};
use app_rules::ticketing::order::{
    CancelEvent, Checkout, CounterOrder, MoveTicket, Order, OrderTicket, RefundOrder,
    ReturnTickets, TransferTicket,
};
use app_rules::ticketing::show::InvoiceOrder;
use app_rules::{HoldId, UserId};
use grid_core::Slot;
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::declared::accounts::profiles::mails;
use crate::declared::test_grid::{money, user};
use crate::declared::ticketing::orders::{EVENT, STARTS_MS, host};
use crate::declared::ticketing::terms::{HOUR_MS, at};
use crate::declared::ticketing::theatre::{Theatre, block, euros};

const USERS: std::ops::RangeInclusive<u128> = 1..=4;
const FULL_REFUND_MS: u64 = 14 * 24 * HOUR_MS;

/// Tickets and orders are chosen by an index, modulo their number.
#[derive(Clone, Debug)]
enum Step {
    /// The buyer, the number of seats, and whether they pay online (0), at the counter (1) or nothing (2).
    Buy(u128, u32, u8),
    Policy(BTreeMap<u32, u8>),
    /// The fee in euros, and the commission and tax in percent.
    Rates(i64, u8, u8),
    Rename(u8),
    Reprice(i64),
    /// To this many hours from now.
    Move(u64),
    Respell,
    Reseat(usize, u32),
    /// Takes out a row. Its holders are reseated if possible, or refunded.
    TakeOut(u32, bool),
    /// By the holder, or by the host.
    Transfer(usize, u128, bool),
    Return(usize),
    TakeBack(usize),
    RefundPart(usize, i64),
    Wait(u64),
    Restart,
    Cancel,
}

fn buy() -> impl Strategy<Value = Step> {
    (USERS, 1..4_u32, 0..3_u8).prop_map(|(buyer, seats, method)| Step::Buy(buyer, seats, method))
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let index = || 0..60_usize;
    let step = prop_oneof![
        5 => buy(),
        4 => prop::collection::btree_map(0..120_u32, 0..=100_u8, 0..3).prop_map(Step::Policy),
        2 => (0..5_i64, 0..20_u8, 0..25_u8).prop_map(|(fee, commission, tax)| Step::Rates(fee, commission, tax)),
        1 => any::<u8>().prop_map(Step::Rename),
        1 => (10..90_i64).prop_map(Step::Reprice),
        2 => (1..900_u64).prop_map(Step::Move),
        1 => Just(Step::Respell),
        1 => (index(), 1..=6_u32).prop_map(|(ticket, seat)| Step::Reseat(ticket, seat)),
        1 => (1..4_u32, any::<bool>()).prop_map(|(row, reseats)| Step::TakeOut(row, reseats)),
        4 => (index(), USERS, any::<bool>()).prop_map(|(ticket, to, by_host)| Step::Transfer(ticket, to, by_host)),
        4 => index().prop_map(Step::Return),
        1 => index().prop_map(Step::TakeBack),
        1 => (index(), 1..3_000_i64).prop_map(|(order, minor)| Step::RefundPart(order, minor)),
        2 => (1..100_u64).prop_map(Step::Wait),
        1 => Just(Step::Restart),
    ];
    let middle = prop::collection::vec(step, 1..30);
    (buy(), middle).prop_map(|(first, middle)| [vec![first], middle, vec![Step::Cancel]].concat())
}

/// The terms of an order, as the model remembers them.
#[derive(Clone, Debug)]
struct OrderTerms {
    total: i64,
    name: String,
    starts_ms: u64,
    tax: u8,
    /// Every refund deadline that was ever offered to the order, with its percentage.
    deadlines: Vec<(u64, u8)>,
}

struct Model {
    hall: Theatre,
    name: String,
    venue: &'static str,
    starts_ms: u64,
    tax: u8,
    policy: Vec<(u32, u8)>,
    orders: BTreeMap<HoldId, OrderTerms>,
}

fn issuer() -> Value {
    json!({"name": "Hall", "address": "1 Quay"})
}

fn tickets(orders: &[Order]) -> Vec<(&Order, &OrderTicket)> {
    let all = orders.iter();
    all.flat_map(|order| order.tickets.iter().map(move |ticket| (order, ticket)))
        .collect()
}

fn nth<T: Clone>(all: &[T], index: usize) -> Option<T> {
    all.get(index % all.len().max(1)).cloned()
}

impl Model {
    fn new() -> Self {
        let mut hall = Theatre::new(vec![block("A", 50, &[6; 5])]);
        // The invariants are checked once per step instead.
        hall.0.is_checked = false;
        let codes = json!([{"code": "GUEST", "off": {"percent": 100}}]);
        hall.edit(json!({"codes": codes, "billing": {"issuer": issuer()}}));
        hall.move_to(STARTS_MS, Some("Town Hall"));
        Self {
            hall,
            name: "Concert".to_owned(),
            venue: "Town Hall",
            starts_ms: STARTS_MS,
            tax: 0,
            policy: Vec::new(),
            orders: BTreeMap::new(),
        }
    }

    fn stored_orders(&mut self) -> Vec<Order> {
        let partition = self.hall.0.layout.partition_of(EVENT.0);
        let state = self.hall.0.state(partition);
        state.check_invariants().expect("the invariants hold");
        let orders = &state.space().domains().orders;
        orders.in_slot(Slot::of(EVENT.0)).collect()
    }

    /// The notifications about tickets that a user has received.
    fn notices(&mut self, to: UserId) -> Vec<Mail> {
        let all = mails(&mut self.hall.0, to).into_iter();
        all.map(|(_, mail)| mail)
            .filter(|mail| mail.kind != MailKind::TicketsReady)
            .collect()
    }

    fn policy_deadlines(&self) -> Vec<(u64, u8)> {
        let until = |hours: u32| self.starts_ms.saturating_sub(u64::from(hours) * HOUR_MS);
        let steps = self.policy.iter();
        steps
            .map(|&(hours, percent)| (until(hours), percent))
            .collect()
    }

    fn offer_to_all(&mut self, deadlines: &[(u64, u8)]) {
        for expected_terms in self.orders.values_mut() {
            expected_terms.deadlines.extend(deadlines);
        }
    }

    /// The refund that the model expects for a ticket that is returned at a time.
    fn expected_refund(&self, (order, ticket): (&Order, &OrderTicket), ms: u64) -> Option<i64> {
        let deadlines = self.orders[&order.order_id].deadlines.iter();
        let open = deadlines.filter(|(until, percent)| ms <= *until && *percent > 0);
        let best = open.map(|(_, percent)| *percent).max();
        let best = ticket.moved_from.as_ref().map_or(best, |_| Some(100));
        let percent = best.filter(|_| ms < self.starts_ms)?;
        Some(ticket.refundable().share(percent).minor)
    }

    /// The refund that the grid offers for a ticket that is returned at a time before the event.
    fn offered_refund(&mut self, (order, ticket): (&Order, &OrderTicket), ms: u64) -> Option<i64> {
        let (holder, ticket_id) = (ticket.holder(order.buyer), ticket.ticket_id);
        let terms = self.hall.return_terms(holder, ticket_id).expect("held");
        let held = terms
            .tickets
            .iter()
            .find(|held| held.ticket_id == ticket_id);
        let mut offers = held.expect("listed").refunds.iter();
        Some(offers.find(|offer| at(ms) <= offer.until)?.money.minor)
    }

    /// For each order and time, its past refunds and those on offer, which must match the model.
    fn claims(&mut self, orders: &[Order], times: &[u64]) -> BTreeMap<(HoldId, u64), i64> {
        let mut claims = BTreeMap::new();
        let starts_ms = self.starts_ms;
        for &ms in times.iter().filter(|ms| **ms < starts_ms) {
            for order in orders {
                let mut claim = order.refunded_minor();
                for ticket in &order.tickets {
                    let offered = self.offered_refund((order, ticket), ms);
                    let expected = self.expected_refund((order, ticket), ms);
                    assert_eq!(offered, expected, "at {ms} for {order:?}");
                    claim += offered.unwrap_or(0);
                }
                claims.insert((order.order_id, ms), claim);
            }
        }
        claims
    }

    /// Buys the best seats, unless the hall, the buyer's limit or the date prevents it.
    fn buy(&mut self, buyer: UserId, quantity: u32, method: u8) {
        let (hall, mut seat_request) = (&mut self.hall, json!({"quantity": quantity}));
        if method == 1 {
            let fields = json!({"buyer": buyer, "way": "cash", "wish": seat_request});
            let _ = hall.submit::<CounterOrder>(host(), fields);
        } else {
            seat_request["code"] = json!((method == 2).then_some("GUEST"));
            match hall.hold(buyer, seat_request) {
                Ok((hold_id, _, 0)) => {
                    let order = hall.submit::<Checkout>(buyer, json!({"hold_id": hold_id}));
                    assert_eq!(order.expect("free")["stage"], "paid");
                }
                Ok((hold_id, ..)) => drop(hall.pay(buyer, hold_id)),
                Err(_) => {}
            }
        }
        for order in self.stored_orders() {
            let expected_terms = OrderTerms {
                total: order.total.minor,
                name: self.name.clone(),
                starts_ms: self.starts_ms,
                tax: self.tax,
                deadlines: self.policy_deadlines(),
            };
            self.orders.entry(order.order_id).or_insert(expected_terms);
        }
    }

    /// Applies a step that edits the event or its seats. Returns false for any other step.
    fn edit(&mut self, step: &Step, orders: &[Order]) -> bool {
        match *step {
            Step::Policy(ref steps) => {
                self.policy = steps.clone().into_iter().collect();
                self.hall.set_policy(&self.policy);
                self.offer_to_all(&self.policy_deadlines());
            }
            Step::Rates(fee, commission, tax) => {
                self.tax = tax;
                self.hall.edit_as_manager(json!({
                    "share": {"fee": euros(fee), "commission": commission.to_string()},
                    "billing": {"issuer": issuer(), "tax": tax.to_string()},
                }));
            }
            Step::Rename(number) => {
                self.name = format!("Concert {number}");
                self.hall.edit(json!({"name": self.name}));
            }
            Step::Reprice(price) => {
                self.hall
                    .change(json!({"section": "A", "price": euros(price)}));
            }
            Step::Move(hours) => {
                self.starts_ms = self.hall.0.now + hours * HOUR_MS;
                self.hall.move_to(self.starts_ms, None);
                let until = self.starts_ms.min(self.hall.0.now + FULL_REFUND_MS);
                self.offer_to_all(&[(until, 100)]);
                self.offer_to_all(&self.policy_deadlines());
            }
            Step::Respell => {
                self.venue = match self.venue {
                    "Town Hall" => "Town Hal",
                    _ => "Town Hall",
                };
                self.hall.move_to(self.starts_ms, Some(self.venue));
            }
            Step::Reseat(index, seat) => {
                if let Some((_, ticket)) = nth(&tickets(orders), index) {
                    let to = format!("A-5-{seat}");
                    let fields =
                        json!({"ticket_id": ticket.ticket_id, "seat": ticket.seat, "to": to});
                    // The seat may be taken.
                    let _ = self.hall.submit::<MoveTicket>(host(), fields);
                }
            }
            Step::TakeOut(row, reseats) => {
                let change =
                    json!({"section": "A", "row": row.to_string(), "seat_use": "taken_out"});
                let buyers = if reseats { "move" } else { "refund" };
                let edit = json!({"edit": {"changes": [change]}, "buyers": buyers});
                self.hall.edit_hall(edit).expect("taken out");
            }
            Step::Cancel => {
                let cancelled = self.hall.submit::<CancelEvent>(host(), json!({}));
                cancelled.expect("cancelled");
            }
            _ => return false,
        }
        true
    }

    fn act(&mut self, step: &Step, orders: &[Order]) -> Option<()> {
        match *step {
            Step::Buy(buyer, seats, method) => self.buy(user(buyer), seats, method),
            Step::Transfer(index, to, by_host) => {
                let (order, ticket) = nth(&tickets(orders), index)?;
                let by = match by_host {
                    true => host(),
                    false => ticket.holder(order.buyer),
                };
                let fields =
                    json!({"ticket_id": ticket.ticket_id, "seat": ticket.seat, "to": user(to)});
                // The recipient may be the holder, or at their limit.
                let _ = self.hall.submit::<TransferTicket>(by, fields);
            }
            Step::Return(index) => {
                let (order, ticket) = nth(&tickets(orders), index)?;
                let fields = json!({"order_id": order.order_id, "tickets": [ticket.ticket_id]});
                let holder = ticket.holder(order.buyer);
                let returned = self.hall.submit::<ReturnTickets>(holder, fields);
                let expected = self.expected_refund((order, ticket), self.hall.0.now);
                let expected = expected.map(|minor| json!(money(minor)));
                assert_eq!(returned.map(|mut done| done["money"].take()).ok(), expected);
            }
            Step::TakeBack(index) => {
                let (order, _) = nth(&tickets(orders), index)?;
                let fields = json!({"order_id": order.order_id});
                let returned = self.hall.submit::<ReturnTickets>(host(), fields);
                returned.expect("the host is authorised");
            }
            Step::RefundPart(index, minor) => {
                let order = nth(orders, index)?;
                let fields = json!({"order_id": order.order_id, "money": money(minor)});
                let refunded = self.hall.submit::<RefundOrder>(host(), fields);
                let is_covered = minor <= order.total.minor - order.refunded_minor();
                assert_eq!(refunded.is_ok(), is_covered, "{refunded:?}");
            }
            Step::Wait(hours) => self.hall.0.now += hours * HOUR_MS,
            Step::Restart => self.hall.restart(),
            _ => unreachable!("an edit"),
        }
        Some(())
    }

    fn step(&mut self, step: &Step) {
        let before = self.stored_orders();
        let seen: Vec<_> = USERS.map(|to| self.notices(user(to)).len()).collect();
        let now = self.hall.0.now;
        let times = [1, 30, 80, 200, 400].map(|hours| now + hours * HOUR_MS);
        let (claims, settlement) = (self.claims(&before, &times), self.hall.settlement());

        let is_edit = self.edit(step, &before);
        if !is_edit {
            self.act(step, &before);
        }
        let partition = self.hall.0.layout.partition_of(EVENT.0);
        // Enough batches for all purchases and transfers.
        for _ in 0..8 {
            self.hall.0.now += 100;
            self.hall.0.apply(partition, None, Vec::new());
        }
        self.hall.0.deliver_all();

        let after = self.stored_orders();
        for order in &after {
            assert_eq!(order.total.minor, self.orders[&order.order_id].total);
        }
        if is_edit {
            for (key, claim) in self.claims(&after, &times) {
                assert!(claims.get(&key).is_none_or(|before| *before <= claim));
            }
            if !matches!(step, Step::TakeOut(..) | Step::Cancel) {
                assert_eq!(self.hall.settlement(), settlement);
            }
        }
        for (to, seen) in USERS.map(user).zip(seen) {
            let notices = self.notices(to).split_off(seen);
            check_notices(step, to, (&before, &after), &notices);
        }
    }

    fn check_invoices(&mut self) {
        for (order_id, expected_terms) in self.orders.clone() {
            let fields = json!({"order_id": order_id, "to": issuer()});
            let invoice = self.hall.submit::<InvoiceOrder>(host(), fields);
            let invoice = invoice.expect("issued");
            assert_eq!(invoice["event"]["name"], expected_terms.name);
            assert_eq!(
                invoice["event"]["starts_at"],
                json!(at(expected_terms.starts_ms))
            );
            assert_eq!(invoice["tax_rate"], expected_terms.tax.to_string());
        }
    }
}

/// Checks the notifications that a step caused for one user against the change in their tickets.
fn check_notices(step: &Step, to: UserId, (before, after): (&[Order], &[Order]), notices: &[Mail]) {
    let held = |orders: &[Order]| -> BTreeSet<_> {
        let own = tickets(orders).into_iter();
        let own = own.filter(|(order, ticket)| ticket.holder(order.buyer) == to);
        own.map(|(_, ticket)| ticket.ticket_id).collect()
    };
    let (had, has) = (held(before), held(after));
    let lost = had.difference(&has).count();
    let kinds: Vec<_> = notices.iter().map(|mail| mail.kind).collect();
    let seats: usize = notices.iter().map(|mail| mail.seats.len()).sum();
    let expected = match step {
        Step::Move(_) if !had.is_empty() => Some(MailKind::EventMoved),
        Step::Cancel if !had.is_empty() => Some(MailKind::EventCancelled),
        Step::Transfer(..) if has.len() > had.len() => Some(MailKind::TicketReceived),
        _ if lost == 0 => None,
        Step::Transfer(..) => Some(MailKind::TicketTransferred),
        Step::Return(_) => Some(MailKind::TicketsReturned),
        Step::TakeBack(_) => Some(MailKind::TicketsCancelled),
        Step::Reseat(..) => Some(MailKind::SeatsMoved),
        Step::TakeOut(..) => {
            // Reseated and refunded tickets need different texts, and so do bought and received ones.
            let text = |mail: &Mail| (mail.kind, mail.order_id.is_some());
            let texts: BTreeSet<_> = notices.iter().map(text).collect();
            return assert_eq!((seats, texts.len()), (lost, notices.len()), "{notices:?}");
        }
        _ => panic!("{to} lost a ticket by {step:?}"),
    };
    assert_eq!(kinds, Vec::from_iter(expected), "for {to} after {step:?}");
    if lost > 0 && !matches!(step, Step::Cancel) {
        assert_eq!(seats, lost, "{notices:?}");
    }
}

fn cases() -> u32 {
    let is_full = std::env::var_os("TEST_FULL").is_some_and(|value| value == "1");
    if is_full { 1_000 } else { 32 }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(cases()))]

    #[test]
    fn no_edit_harms_an_earlier_order_and_each_affected_holder_is_notified_once(steps in steps()) {
        let mut model = Model::new();
        for step in &steps {
            model.step(step);
        }
        model.check_invoices();
        prop_assert!(tickets(&model.stored_orders()).is_empty());
    }
}
