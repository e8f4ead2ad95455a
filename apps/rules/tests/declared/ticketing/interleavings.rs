//! In any order of events, a buyer who paid gets either seats or a refund, and never both.

use std::collections::BTreeMap;

use app_rules::auctions::auction::Actor;
use app_rules::payments::payment::{Reversals, Task, TaskResult};
use app_rules::ticketing::order::{
    Checkout, LeaveSeats, Order, RefreshOrder, RefundStage, RetryRefunds, ReturnTickets,
    TransferTicket,
};
use app_rules::{HoldId, UserId};
use grid_core::Slot;
use proptest::prelude::*;
use uuid::Uuid;

use crate::declared::test_grid::{TestGrid, restored, user};
use crate::declared::ticketing::orders::{
    EVENT, HOLD_MS, grid_with_seats, hold, host, payment_jobs,
};

#[derive(Clone, Debug)]
enum Step {
    Hold(u128, u32),
    /// A hold, and optionally a second one to pay for in the same order.
    CheckOut(usize, Option<usize>),
    ReleaseSeat(usize),
    /// The provider's result for one of its jobs.
    ProviderResult(usize, u8),
    Return(usize, bool),
    Transfer(usize, u128),
    RefreshAndRetry(usize),
    Wait(u64),
    Restart,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let index = 0..20_usize;
    let step = prop_oneof![
        6 => (0..4_u128, 1..8_u32).prop_map(|(who, seat)| Step::Hold(who, seat)),
        8 => (index.clone(), prop::option::weighted(0.3, index.clone())).prop_map(|(index, with)| Step::CheckOut(index, with)),
        1 => index.clone().prop_map(Step::ReleaseSeat),
        20 => (index.clone(), 0..12_u8).prop_map(|(index, dice)| Step::ProviderResult(index, dice)),
        1 => (index.clone(), any::<bool>()).prop_map(|(index, by_host)| Step::Return(index, by_host)),
        2 => (index.clone(), 0..6_u128).prop_map(|(index, to)| Step::Transfer(index, to)),
        2 => index.prop_map(Step::RefreshAndRetry),
        1 => (1..HOLD_MS * 20).prop_map(Step::Wait),
        1 => Just(Step::Restart),
    ];
    prop::collection::vec(step, 1..150)
}

/// The provider's records. The outcome of a payment or refund is final.
#[derive(Debug, Default)]
struct Provider {
    /// By reference: the order's ID, the amount, and the final result.
    payments: BTreeMap<String, (Uuid, i64, Option<TaskResult>)>,
    refunded: BTreeMap<Uuid, (Uuid, i64)>,
}

impl Provider {
    fn answer(&mut self, number: u64, task: &Task, dice: u8) -> TaskResult {
        match task {
            Task::Open { .. } if dice == 0 => TaskResult::Declined,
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
                let may_stay_open = until.is_some();
                self.payment_status(reference, dice, may_stay_open, true)
            }
            Task::Close { reference, .. } => self.payment_status(reference, dice, true, true),
            Task::Look { reference, .. } => self.payment_status(reference, dice, false, false),
            Task::Refund {
                payment_id,
                refund_id,
                money,
                ..
            } => match dice {
                0 => TaskResult::Declined,
                1 => TaskResult::NoFunds,
                2 => TaskResult::WithBank,
                _ => self.send(*payment_id, *refund_id, money.minor),
            },
            Task::Follow { .. } => TaskResult::Declined,
            Task::Review { .. } => TaskResult::Reviewed(Reversals::default()),
            Task::Receipt { .. } | Task::PayOut { .. } | Task::Capture { .. } => TaskResult::Paid,
            Task::Release { .. } => TaskResult::Lapsed,
        }
    }

    fn send(&mut self, payment_id: Uuid, refund_id: Uuid, minor: i64) -> TaskResult {
        assert!(
            self.refunded
                .insert(refund_id, (payment_id, minor))
                .is_none(),
            "sent twice"
        );
        TaskResult::Paid
    }

    /// Picks a payment's status by `dice`. Only a poll without `must_end` may report it as still unpaid.
    fn payment_status(
        &mut self,
        reference: &str,
        dice: u8,
        may_stay_open: bool,
        must_end: bool,
    ) -> TaskResult {
        let (_, _, end) = self.payments.get_mut(reference).expect("it was opened");
        if let Some(end) = end {
            return end.clone();
        }
        let ends = match dice {
            0 | 1 if may_stay_open => return TaskResult::Left,
            2 if may_stay_open => return TaskResult::Promised,
            3 | 4 if !must_end => return TaskResult::NotYet,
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

/// The element at `index` modulo the length; `None` for an empty list.
fn nth<T: Clone>(all: &[T], index: usize) -> Option<T> {
    all.get(index % all.len().max(1)).cloned()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// The test grid checks all invariants after each entry.
    #[test]
    fn every_payment_buys_seats_or_is_refunded(steps in steps()) {
        let mut grid = grid_with_seats(7);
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
                Step::CheckOut(index, other) => if let Some((buyer, hold_id)) = nth(&holds, index) {
                    let other = other.and_then(|other| nth(&holds, other));
                    let with = other.map(|(_, hold_id)| hold_id).into_iter().collect();
                    let checkout = Checkout { event_id: EVENT, hold_id, with, from_wallet: None };
                    // The hold may have expired.
                    let _ = grid.submit(buyer, checkout.into());
                },
                Step::ReleaseSeat(index) => if let Some((buyer, hold_id)) = nth(&holds, index) {
                    let order = known.iter().find(|order| order.order_id == hold_id);
                    let seats = order.map(|order| vec![order.seats[0].clone()]).unwrap_or_default();
                    let _ = grid.submit(buyer, LeaveSeats { event_id: EVENT, hold_id, seats }.into());
                },
                Step::ProviderResult(index, dice) => if let Some((number, task)) = nth(&payment_jobs(&mut grid), index) {
                    let result = provider.answer(number, &task, dice);
                    grid.finish_job(partition, number, &result);
                },
                Step::Return(index, by_host) => if let Some((buyer, order_id)) = nth(&holds, index) {
                    let by = if by_host { host() } else { buyer };
                    let command = ReturnTickets { event_id: EVENT, order_id, tickets: None, to_wallet: false };
                    let _ = grid.submit(by, command.into());
                },
                Step::Transfer(index, to) => if let Some((buyer, order_id)) = nth(&holds, index) {
                    let order = known.iter().find(|order| order.order_id == order_id);
                    if let Some(ticket) = order.and_then(|order| order.tickets.first()) {
                        let by = Actor::new(buyer, true);
                        let command = TransferTicket {
                            event_id: EVENT,
                            ticket_id: ticket.ticket_id,
                            seat: ticket.seat.clone(),
                            to: user(to),
                        };
                        let _ = grid.submit_as(by, command.into());
                    }
                },
                Step::RefreshAndRetry(index) => if let Some((buyer, order_id)) = nth(&holds, index) {
                    let event_id = EVENT;
                    let _ = grid.submit(buyer, RefreshOrder { event_id, order_id }.into());
                    let _ = grid.submit(host(), RetryRefunds { event_id, order_id }.into());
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
            let charged: i64 = payments.filter(|(of, _, end)| *of == id && is_paid(end)).map(|(_, minor, _)| minor).sum();
            let seats: i64 = order.tickets.iter().map(|ticket| ticket.price.minor).sum();
            let refunds_total: i64 = order.refunds.iter().map(|refund| refund.money.minor).sum();
            prop_assert_eq!(charged, seats + refunds_total, "{:?}", order);
            let completed = order.refunds.iter().filter(|refund| refund.stage == RefundStage::Sent);
            let completed: i64 = completed.map(|refund| refund.money.minor).sum();
            let refunded: i64 = provider.refunded.values().filter(|(of, _)| *of == id).map(|(_, minor)| minor).sum();
            prop_assert_eq!(completed, refunded, "{:?}", order);
        }
    }
}
