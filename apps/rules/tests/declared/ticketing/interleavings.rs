//! In any order of events, a buyer who paid gets either seats or a refund, and never both.

use std::collections::BTreeMap;

use app_rules::auctions::auction::Actor;
use app_rules::payments::payment::{Gone, Task, TaskResult};
use app_rules::ticketing::order::{
    Checkout, LeaveSeats, Order, RefreshOrder, RefundStage, RetryRefunds, ReturnTickets,
    TransferTicket,
};
use app_rules::{HoldId, UserId};
use grid_core::Slot;
use proptest::prelude::*;
use uuid::Uuid;

use crate::test_grid::{TestGrid, restored, user};
use crate::ticketing::orders::{EVENT, HOLD_MS, hold, host, selling, tasks};

#[derive(Clone, Debug)]
enum Step {
    Hold(u128, u32),
    /// With another hold of the same buyer's, or without.
    CheckOut(usize, Option<usize>),
    Leave(usize),
    /// The provider's result for one of its jobs.
    Provide(usize, u8),
    GiveBack(usize, bool),
    PassOn(usize, u128),
    Again(usize),
    Wait(u64),
    Restart,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let which = 0..20_usize;
    let step = prop_oneof![
        6 => (0..4_u128, 1..8_u32).prop_map(|(who, seat)| Step::Hold(who, seat)),
        8 => (which.clone(), prop::option::weighted(0.3, which.clone())).prop_map(|(which, with)| Step::CheckOut(which, with)),
        1 => which.clone().prop_map(Step::Leave),
        20 => (which.clone(), 0..12_u8).prop_map(|(which, how)| Step::Provide(which, how)),
        1 => (which.clone(), any::<bool>()).prop_map(|(which, by_host)| Step::GiveBack(which, by_host)),
        2 => (which.clone(), 0..6_u128).prop_map(|(which, to)| Step::PassOn(which, to)),
        2 => which.prop_map(Step::Again),
        1 => (1..HOLD_MS * 20).prop_map(Step::Wait),
        1 => Just(Step::Restart),
    ];
    prop::collection::vec(step, 1..150)
}

/// The provider's records. The outcome of a payment or refund is final.
#[derive(Debug, Default)]
struct Provider {
    /// By reference: whose it is, how much, and how it ended.
    payments: BTreeMap<String, (Uuid, i64, Option<TaskResult>)>,
    sent: BTreeMap<Uuid, (Uuid, i64)>,
}

impl Provider {
    fn answer(&mut self, number: u64, task: &Task, how: u8) -> TaskResult {
        match task {
            Task::Open { .. } if how == 0 => TaskResult::Declined,
            Task::Open {
                payment_id, money, ..
            } => {
                let reference = format!("p-{number}");
                let payment = (*payment_id, money.minor, None);
                self.payments.insert(reference.clone(), payment);
                TaskResult::Opened {
                    reference,
                    url: String::new(),
                    receipt_due: false,
                }
            }
            Task::Watch {
                reference, until, ..
            } => {
                let can_stay = until.is_some();
                self.payment_status(reference, how, can_stay, true)
            }
            Task::Close { reference, .. } => self.payment_status(reference, how, true, true),
            Task::Look { reference, .. } => self.payment_status(reference, how, false, false),
            Task::Refund {
                payment_id,
                refund_id,
                money,
                ..
            } => match how {
                0 => TaskResult::Declined,
                1 => TaskResult::NoFunds,
                2 => TaskResult::WithBank,
                _ => self.send(*payment_id, *refund_id, money.minor),
            },
            Task::Follow { .. } => TaskResult::Declined,
            Task::Review { .. } => TaskResult::Reviewed(Gone::default()),
            Task::Receipt { .. } | Task::PayOut { .. } | Task::Capture { .. } => TaskResult::Paid,
            Task::Release { .. } => TaskResult::Lapsed,
        }
    }

    fn send(&mut self, payment_id: Uuid, refund_id: Uuid, minor: i64) -> TaskResult {
        assert!(
            self.sent.insert(refund_id, (payment_id, minor)).is_none(),
            "sent twice"
        );
        TaskResult::Paid
    }

    /// How a payment stands; `can_stay`: its page may be left open, `is_end`: it must have ended otherwise.
    fn payment_status(
        &mut self,
        reference: &str,
        how: u8,
        can_stay: bool,
        is_end: bool,
    ) -> TaskResult {
        let (_, _, end) = self.payments.get_mut(reference).expect("it was opened");
        if let Some(end) = end {
            return end.clone();
        }
        let ends = match how {
            0 | 1 if can_stay => return TaskResult::Left,
            2 if can_stay => return TaskResult::Promised,
            3 | 4 if !is_end => return TaskResult::NotYet,
            5 => TaskResult::Declined,
            6 => TaskResult::Lapsed,
            _ => TaskResult::Paid,
        };
        end.insert(ends).clone()
    }
}

fn orders(grid: &mut TestGrid) -> Vec<Order> {
    let partition = grid.layout.partition_of(EVENT.0);
    let domains = grid.state(partition).space().domains();
    domains.orders.in_slot(Slot::of(EVENT.0)).collect()
}

/// One of them, if there are any.
fn nth<T: Clone>(all: &[T], which: usize) -> Option<T> {
    all.get(which % all.len().max(1)).cloned()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// The test grid checks all invariants after each entry.
    #[test]
    fn every_payment_buys_seats_or_is_refunded(steps in steps()) {
        let mut grid = selling(7);
        let partition = grid.layout.partition_of(EVENT.0);
        let mut holds: Vec<(UserId, HoldId)> = Vec::new();
        let mut provider = Provider::default();
        for step in steps {
            // The order's current ID, which changes when its buyer chooses other seats.
            let known = orders(&mut grid);
            for order in &known {
                if !holds.contains(&(order.buyer, order.order_id)) {
                    holds.push((order.buyer, order.order_id));
                }
            }
            match step {
                Step::Hold(who, seat) => {
                    let held = hold(&mut grid, user(who), &[seat]);
                    holds.extend(held.map(|hold_id| (user(who), hold_id)));
                }
                Step::CheckOut(which, other) => if let Some((buyer, hold_id)) = nth(&holds, which) {
                    let other = other.and_then(|other| nth(&holds, other));
                    let with = other.map(|(_, hold_id)| hold_id).into_iter().collect();
                    let checkout = Checkout { event_id: EVENT, hold_id, with, from_wallet: None };
                    // It may have run out.
                    let _ = grid.order(buyer, checkout.into());
                },
                Step::Leave(which) => if let Some((buyer, hold_id)) = nth(&holds, which) {
                    let order = known.iter().find(|order| order.order_id == hold_id);
                    let seats = order.map(|order| vec![order.seats[0].clone()]).unwrap_or_default();
                    let _ = grid.order(buyer, LeaveSeats { event_id: EVENT, hold_id, seats }.into());
                },
                Step::Provide(which, how) => if let Some((number, task)) = nth(&tasks(&mut grid), which) {
                    let result = provider.answer(number, &task, how);
                    grid.provide_number(partition, number, &result);
                },
                Step::GiveBack(which, by_host) => if let Some((buyer, order_id)) = nth(&holds, which) {
                    let by = if by_host { host() } else { buyer };
                    let wanted = ReturnTickets { event_id: EVENT, order_id, tickets: None, to_wallet: false };
                    let _ = grid.order(by, wanted.into());
                },
                Step::PassOn(which, to) => if let Some((buyer, order_id)) = nth(&holds, which) {
                    let order = known.iter().find(|order| order.order_id == order_id);
                    if let Some(ticket) = order.and_then(|order| order.tickets.first()) {
                        let by = Actor::new(buyer, true);
                        let wanted = TransferTicket {
                            event_id: EVENT,
                            ticket_id: ticket.ticket_id,
                            seat: ticket.seat.clone(),
                            to: user(to),
                        };
                        let _ = grid.order_as(by, wanted.into());
                    }
                },
                Step::Again(which) => if let Some((buyer, order_id)) = nth(&holds, which) {
                    let event_id = EVENT;
                    let _ = grid.order(buyer, RefreshOrder { event_id, order_id }.into());
                    let _ = grid.order(host(), RetryRefunds { event_id, order_id }.into());
                },
                Step::Wait(ms) => {
                    grid.now += ms;
                    grid.apply(partition, None, vec![]);
                }
                Step::Restart => {
                    let state = grid.state(partition);
                    *state = restored(state);
                }
            }
        }
        for order in orders(&mut grid) {
            let id = order.order_id.0;
            let payments = provider.payments.values();
            let is_paid = |end: &Option<TaskResult>| *end == Some(TaskResult::Paid);
            let taken: i64 = payments.filter(|(of, _, end)| *of == id && is_paid(end)).map(|(_, minor, _)| minor).sum();
            let seats: i64 = order.tickets.iter().map(|ticket| ticket.price.minor).sum();
            let back: i64 = order.refunds.iter().map(|refund| refund.money.minor).sum();
            prop_assert_eq!(taken, seats + back, "{:?}", order);
            let made = order.refunds.iter().filter(|refund| refund.stage == RefundStage::Sent);
            let made: i64 = made.map(|refund| refund.money.minor).sum();
            let sent: i64 = provider.sent.values().filter(|(of, _)| *of == id).map(|(_, minor)| minor).sum();
            prop_assert_eq!(made, sent, "{:?}", order);
        }
    }
}
