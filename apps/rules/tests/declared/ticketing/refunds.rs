//! An order's money during and after payment: late payments, changed seats, slow banks, chargebacks and failed refunds.

use app_rules::domains::{Command, Done};
use app_rules::payments::payment::{
    DisputeState, ProviderDispute, ProviderRefund, ProviderRefundState, Reversals, Task, TaskResult,
};
use app_rules::payments::wallet::PaymentMethod;
use app_rules::ticketing::order::{
    self, CHECKOUT_EXTENSION_MS, CancelEvent, CheckIn, Checkout, LeaveSeats, Order,
    PAYMENT_GRACE_MS, RefreshOrder, RefundDetail, RefundStage, RetryRefunds, ReturnTickets,
    SetPayments, SettleRefund, Stage, TransferTicket,
};
use app_rules::{
    HoldId, LEVEL_ACCESS_CONTROL, LEVEL_ORDERS, LEVEL_PAYMENT_TRACKING, LEVEL_SPACES, UserId,
};
use grid_core::Timestamp;

use crate::declared::test_grid::{TestGrid, money, user};
use crate::declared::ticketing::orders::{
    EVENT, HOLD_MS, PRICE, buy, check_out, checkout_opened, current_order, grid_with_seats,
    grid_with_seats_at_level, hold, host, payment_jobs, rejection_of, return_tickets,
};
use crate::declared::ticketing::theatre::Theatre;

const DAY_MS: u64 = 24 * 3_600_000;

pub(super) fn execute(grid: &mut TestGrid, by: UserId, command: impl Into<Command>) -> Done {
    grid.submit(by, command.into()).expect("it is allowed")
}

pub(super) fn order_of(done: Done) -> Order {
    match done {
        Done::Tickets(order::Done::Order(order)) => *order,
        other => panic!("{other:?}"),
    }
}

fn page(reference: &str) -> TaskResult {
    TaskResult::Opened {
        reference: reference.to_owned(),
        url: format!("http://127.0.0.1/{reference}"),
        receipt_due: false,
    }
}

/// Finishes the oldest matching provider job with `result`, and returns its task.
pub(super) fn finish_job(
    grid: &mut TestGrid,
    is_target: impl Fn(&Task) -> bool,
    result: &TaskResult,
) -> Task {
    let open = payment_jobs(grid);
    let found = open.iter().find(|(_, task)| is_target(task));
    let (number, task) = found
        .unwrap_or_else(|| panic!("not among {open:?}"))
        .clone();
    let partition = grid.layout.partition_of(EVENT.0);
    grid.finish_job(partition, number, result);
    task
}

fn is_refund(task: &Task) -> bool {
    matches!(task, Task::Refund { .. })
}

/// Ticks for long enough that all of the event's batches run.
fn run_batches(grid: &mut TestGrid) {
    let partition = grid.layout.partition_of(EVENT.0);
    for _ in 0..50 {
        grid.now += 100;
        grid.apply(partition, None, vec![]);
    }
}

/// An order whose payment arrived after its hold had expired, and that still got the seat.
fn bought_late(grid: &mut TestGrid, buyer: UserId, seat: u32) -> Order {
    let order_id = hold(grid, buyer, &[seat]).expect("free");
    check_out(grid, buyer, order_id);
    finish_job(
        grid,
        |task| matches!(task, Task::Open { .. }),
        &page(&format!("late-{seat}")),
    );
    grid.now += HOLD_MS + CHECKOUT_EXTENSION_MS + PAYMENT_GRACE_MS + 1;
    let watch = |task: &Task| matches!(task, Task::Watch { .. });
    finish_job(grid, watch, &TaskResult::Paid);
    let order = current_order(grid, order_id);
    assert_eq!((order.stage, order.tickets.len()), (Stage::Paid, 1));
    order
}

fn scan(grid: &mut TestGrid, ticket: &order::OrderTicket) -> Result<(), order::Rejection> {
    let scanned = CheckIn {
        event_id: EVENT,
        code: None,
        ticket_id: Some(ticket.ticket_id),
        seat: Some(ticket.seat.clone()),
        door: None,
        at: None,
    };
    match grid.submit(host(), scanned.into()) {
        Ok(_) => Ok(()),
        other => Err(rejection_of(other)),
    }
}

fn transfer_ticket(grid: &mut TestGrid, order: &Order, to: UserId) {
    let ticket = &order.tickets[0];
    let command = TransferTicket {
        event_id: EVENT,
        ticket_id: ticket.ticket_id,
        seat: ticket.seat.clone(),
        to,
    };
    execute(grid, order.buyer, command);
}

fn cancel(grid: &mut TestGrid) {
    let cancel = CancelEvent {
        event_id: EVENT,
        reason: None,
    };
    execute(grid, host(), cancel);
    run_batches(grid);
}

/// The sum of an order's completed and pending refunds.
fn refunded_minor(grid: &mut TestGrid, order: &Order) -> i64 {
    current_order(grid, order.order_id).refunded_minor()
}

#[test]
fn tickets_that_were_paid_for_late_end_when_they_are_refunded() {
    let mut grid = grid_with_seats(4);
    let (ann, ben, cat) = (user(1), user(2), user(3));
    let returned = bought_late(&mut grid, ann, 1);
    let transferred = bought_late(&mut grid, ben, 2);
    let untouched = bought_late(&mut grid, cat, 3);

    return_tickets(&mut grid, host(), &returned).expect("the host is authorised");
    let at_door = scan(&mut grid, &returned.tickets[0]);
    assert_eq!(at_door, Err(order::Rejection::TicketEnded {}));
    hold(&mut grid, user(9), &[1]).expect("free again");
    transfer_ticket(&mut grid, &transferred, ann);
    let now = current_order(&mut grid, transferred.order_id);
    assert_eq!(now.tickets[0].passed_to.map(|to| to.user), Some(ann));
    scan(&mut grid, &now.tickets[0]).expect("a valid ticket");
    assert!(
        current_order(&mut grid, transferred.order_id).tickets[0]
            .let_in
            .is_some()
    );

    cancel(&mut grid);
    for order in [returned, transferred, untouched] {
        assert_eq!(refunded_minor(&mut grid, &order), PRICE);
        assert_eq!(current_order(&mut grid, order.order_id).tickets, []);
    }
}

/// An older feature level could leave a refunded ticket valid, or an ended ticket unrefunded.
#[test]
fn late_payments_from_an_older_feature_level_are_repaired_at_the_upgrade() {
    let mut grid = grid_with_seats_at_level(LEVEL_ORDERS, 4);
    let returned = bought_late(&mut grid, user(1), 1);
    let transferred = bought_late(&mut grid, user(2), 2);
    let untouched = bought_late(&mut grid, user(3), 3);
    // At this level the order keeps an invalid ticket, which the invariant check would report.
    grid.is_checked = false;
    return_tickets(&mut grid, host(), &returned).expect("the host is authorised");
    transfer_ticket(&mut grid, &transferred, user(4));
    scan(&mut grid, &returned.tickets[0]).expect("the old level's bug admits it");

    grid.rules = LEVEL_PAYMENT_TRACKING;
    grid.is_checked = true;
    run_batches(&mut grid);
    let at_door = scan(&mut grid, &returned.tickets[0]);
    assert_eq!(at_door, Err(order::Rejection::TicketEnded {}));
    assert_eq!(refunded_minor(&mut grid, &returned), PRICE);
    let now = current_order(&mut grid, transferred.order_id);
    assert_eq!(now.tickets[0].passed_to.map(|to| to.user), Some(user(4)));
    assert_eq!(current_order(&mut grid, untouched.order_id), untouched);
}

#[test]
fn an_event_cancelled_at_an_older_feature_level_refunds_late_payers_at_the_upgrade() {
    let mut grid = grid_with_seats_at_level(LEVEL_ORDERS, 2);
    let late = bought_late(&mut grid, user(1), 1);
    grid.is_checked = false;
    cancel(&mut grid);
    grid.rules = LEVEL_PAYMENT_TRACKING;
    grid.is_checked = true;
    run_batches(&mut grid);
    assert_eq!(refunded_minor(&mut grid, &late), PRICE);
    assert_eq!(current_order(&mut grid, late.order_id).tickets, []);
}

#[test]
fn a_declined_card_leaves_the_seats_for_another_try() {
    let mut grid = grid_with_seats(2);
    let ann = user(1);
    let order_id = hold(&mut grid, ann, &[1]).expect("free");
    let until = check_out(&mut grid, ann, order_id).pay_until;
    grid.finish_job_of(EVENT.0, &page("first"));
    grid.finish_job_of(EVENT.0, &TaskResult::Declined);
    let order = current_order(&mut grid, order_id);
    assert_eq!((order.stage, order.pay_until), (Stage::Declined, until));
    hold(&mut grid, user(2), &[1]).expect_err("still hers");

    let again = check_out(&mut grid, ann, order_id);
    assert_eq!((again.order_id, again.stage), (order_id, Stage::Opening));
    assert_eq!(again.pay_until, until, "a retry does not extend the hold");
    grid.finish_job_of(EVENT.0, &page("second"));
    grid.finish_job_of(EVENT.0, &TaskResult::Paid);
    assert_eq!(current_order(&mut grid, order_id).tickets.len(), 1);

    let other = hold(&mut grid, user(2), &[2]).expect("free");
    check_out(&mut grid, user(2), other);
    grid.finish_job_of(EVENT.0, &TaskResult::Declined);
    grid.now += HOLD_MS + CHECKOUT_EXTENSION_MS;
    hold(&mut grid, user(3), &[2]).expect("the hold has expired");
}

#[test]
fn a_payment_is_for_the_seats_that_the_buyer_has_chosen_last() {
    let mut grid = grid_with_seats(4);
    let ann = user(1);
    let first = hold(&mut grid, ann, &[1]).expect("free");
    let until = check_out(&mut grid, ann, first).pay_until;
    grid.finish_job_of(EVENT.0, &page("one"));
    let second = hold(&mut grid, ann, &[2]).expect("free");
    for (hold_id, with) in [(second, first), (first, second)] {
        let mut grid = grid_with_seats(4);
        let first = hold(&mut grid, ann, &[1]).expect("free");
        check_out(&mut grid, ann, first);
        let second = hold(&mut grid, ann, &[2]).expect("free");
        let pick = |id| if id == hold_id { first } else { second };
        let joint_checkout = joint_checkout(pick(hold_id), pick(with));
        assert_eq!(
            order_of(execute(&mut grid, ann, joint_checkout))
                .total
                .minor,
            2 * PRICE
        );
    }
    let order = order_of(execute(&mut grid, ann, joint_checkout(first, second)));
    assert_eq!((order.seats.len(), order.total.minor), (2, 2 * PRICE));
    assert_eq!(order.pay_until, until, "the deadline is extended only once");
    let before = current_order(&mut grid, first);
    assert_eq!(before.stage, Stage::Lapsed);
    assert_eq!(before.replaced_by, Some(order.order_id));

    // The buyer paid on the old page just before it was closed.
    let close = finish_job(
        &mut grid,
        |task| matches!(task, Task::Close { .. }),
        &TaskResult::Paid,
    );
    assert_eq!(close.payment_id(), first.0);
    assert_eq!(current_order(&mut grid, first).stage, Stage::TooLate);
    let refund = finish_job(&mut grid, is_refund, &TaskResult::Paid);
    assert!(matches!(refund, Task::Refund { money, .. } if money.minor == PRICE));
    let open = |task: &Task| matches!(task, Task::Open { .. });
    finish_job(&mut grid, open, &page("two"));
    let is_new = |task: &Task| matches!(task, Task::Watch { reference, .. } if reference == "two");
    finish_job(&mut grid, is_new, &TaskResult::Paid);
    assert_eq!(current_order(&mut grid, order.order_id).tickets.len(), 2);
}

pub(super) fn joint_checkout(hold_id: HoldId, with: HoldId) -> Checkout {
    Checkout {
        event_id: EVENT,
        hold_id,
        with: vec![with],
        from_wallet: None,
    }
}

#[test]
fn changing_the_wallets_part_replaces_the_order_and_closes_its_page() {
    let mut grid = grid_with_seats(2);
    let ann = user(1);
    let first = hold(&mut grid, ann, &[1]).expect("free");
    check_out(&mut grid, ann, first);
    grid.finish_job_of(EVENT.0, &page("whole"));
    let with = |hold_id, from_wallet| Checkout {
        event_id: EVENT,
        hold_id,
        with: Vec::new(),
        from_wallet,
    };
    let part = Some(money(PRICE / 5));
    let order = order_of(execute(&mut grid, ann, with(first, part)));
    assert_eq!((order.from_wallet, order.seats.len()), (part, 1));
    let before = current_order(&mut grid, first);
    assert_eq!(before.stage, Stage::Lapsed);
    assert_eq!(before.replaced_by, Some(order.order_id));
    finish_job(
        &mut grid,
        |task| matches!(task, Task::Close { .. }),
        &TaskResult::Lapsed,
    );
    let again = order_of(execute(&mut grid, ann, with(order.order_id, part)));
    assert_eq!(again.order_id, order.order_id, "idempotent");
}

#[test]
fn releasing_seats_closes_their_payment_page_at_once() {
    let mut grid = grid_with_seats(4);
    let ann = user(1);
    let first = hold(&mut grid, ann, &[1, 2, 3]).expect("free");
    let until = check_out(&mut grid, ann, first).pay_until;
    let leave = |hold_id, seats: &[&str]| LeaveSeats {
        event_id: EVENT,
        hold_id,
        seats: seats.iter().map(|seat| (*seat).to_owned()).collect(),
    };
    let unknown = grid.submit(ann, leave(first, &["A-1-4"]).into());
    assert!(matches!(
        rejection_of(unknown),
        order::Rejection::Invalid(_)
    ));
    let left = match execute(&mut grid, ann, leave(first, &["A-1-2"])) {
        Done::Tickets(order::Done::Left(left)) => left,
        other => panic!("{other:?}"),
    };
    assert_eq!((left.seats.len(), left.expires_at), (2, until));
    hold(&mut grid, user(2), &[2]).expect("free again");

    // The payment page opens after its order has ended.
    grid.finish_job_of(EVENT.0, &page("one"));
    let watch = finish_job(
        &mut grid,
        |task| matches!(task, Task::Watch { .. }),
        &TaskResult::Lapsed,
    );
    let now = Timestamp::from_millis(grid.now - 1);
    assert!(matches!(watch, Task::Watch { until: Some(until), .. } if until <= now));

    let rest = left.hold_id.expect("two seats");
    let order = check_out(&mut grid, ann, rest);
    assert_eq!(order.total.minor, 2 * PRICE);
    grid.finish_job_of(EVENT.0, &page("two"));
    execute(&mut grid, ann, leave(rest, &["A-1-1", "A-1-3"]));
    let close = finish_job(
        &mut grid,
        |task| matches!(task, Task::Close { .. }),
        &TaskResult::Lapsed,
    );
    assert_eq!(close.payment_id(), rest.0);
    hold(&mut grid, user(3), &[1, 3]).expect("free again");
}

fn refund_status(grid: &mut TestGrid, order: &Order) -> (RefundStage, Option<RefundDetail>) {
    let order = current_order(grid, order.order_id);
    let refund = order.refunds.last().expect("a refund");
    (refund.stage, refund.detail)
}

#[test]
fn a_refund_is_followed_until_the_buyer_has_the_money() {
    let mut grid = grid_with_seats(2);
    let order = buy(&mut grid, user(1), &[1]);
    return_tickets(&mut grid, host(), &order).expect("the host is authorised");
    finish_job(&mut grid, is_refund, &TaskResult::NoFunds);
    let waits = (RefundStage::UnderWay, Some(RefundDetail::NoFunds));
    assert_eq!(refund_status(&mut grid, &order), waits);
    let later = grid.now + 3_000_000;
    let again = finish_job(&mut grid, is_refund, &TaskResult::WithBank);
    assert!(
        matches!(again, Task::Refund { not_before: Some(at), .. } if at.as_millis() > later),
        "{again:?}"
    );
    let with_bank = (RefundStage::UnderWay, Some(RefundDetail::WithBank));
    assert_eq!(refund_status(&mut grid, &order), with_bank);
    let follow = |task: &Task| matches!(task, Task::Follow { .. });
    finish_job(&mut grid, follow, &TaskResult::Declined);
    let came_back = (RefundStage::Failed, Some(RefundDetail::CameBack));
    assert_eq!(refund_status(&mut grid, &order), came_back);

    let (event_id, order_id) = (EVENT, order.order_id);
    execute(&mut grid, host(), RetryRefunds { event_id, order_id });
    finish_job(&mut grid, is_refund, &TaskResult::Declined);
    assert_eq!(
        refund_status(&mut grid, &order),
        (RefundStage::Failed, None)
    );
    let refund_id = current_order(&mut grid, order_id).refunds[0].refund_id;
    let settle = SettleRefund {
        method: None,
        event_id,
        order_id,
        refund_id,
        is_reversal: false,
    };
    let by_buyer = grid.submit(order.buyer, settle.into());
    assert_eq!(rejection_of(by_buyer), order::Rejection::Forbidden {});
    execute(&mut grid, host(), settle);
    let by_hand = (RefundStage::Sent, Some(RefundDetail::ByHand));
    assert_eq!(refund_status(&mut grid, &order), by_hand);

    let in_cash = SettleRefund {
        method: Some(PaymentMethod::Cash),
        ..settle
    };
    let paid_twice = rejection_of(grid.submit(host(), in_cash.into()));
    assert!(paid_twice.to_string().contains("already paid"));

    let reversal = SettleRefund {
        is_reversal: true,
        ..settle
    };
    execute(&mut grid, host(), reversal);
    assert_eq!(
        refund_status(&mut grid, &order),
        (RefundStage::Failed, None)
    );
    execute(&mut grid, host(), RetryRefunds { event_id, order_id });
    finish_job(&mut grid, is_refund, &TaskResult::Paid);
    assert_eq!(refund_status(&mut grid, &order), (RefundStage::Sent, None));
}

fn is_review(task: &Task) -> bool {
    matches!(task, Task::Review { .. })
}

fn refresh_order(grid: &mut TestGrid, order: &Order) {
    let (event_id, order_id) = (EVENT, order.order_id);
    execute(grid, order.buyer, RefreshOrder { event_id, order_id });
}

/// Has the provider report the refunds and disputes of an order's payment.
fn review(grid: &mut TestGrid, order: &Order, reversals: &Reversals) {
    refresh_order(grid, order);
    finish_job(grid, is_review, &TaskResult::Reviewed(reversals.clone()));
}

fn provider_refund(minor: i64, state: ProviderRefundState) -> Reversals {
    let refund = ProviderRefund {
        reference: "re_1".to_owned(),
        refund_id: None,
        money: money(minor),
        state,
    };
    Reversals {
        refunds: vec![refund],
        disputes: Vec::new(),
    }
}

#[test]
fn tickets_refunded_at_the_provider_fail_check_in_and_are_not_refunded_again() {
    let mut grid = grid_with_seats(4);
    let order = buy(&mut grid, user(1), &[1, 2]);
    let half = provider_refund(PRICE, ProviderRefundState::Sent);
    for _ in 0..2 {
        review(&mut grid, &order, &half);
        let now = current_order(&mut grid, order.order_id);
        assert_eq!((now.refunded_minor(), now.tickets.len()), (PRICE, 2));
    }
    // A second provider webhook arrives while the first query is in flight, so the provider is queried again.
    refresh_order(&mut grid, &order);
    review(&mut grid, &order, &half);
    let all = TaskResult::Reviewed(provider_refund(2 * PRICE, ProviderRefundState::Sent));
    finish_job(&mut grid, is_review, &all);
    let now = current_order(&mut grid, order.order_id);
    assert_eq!((now.refunded_minor(), now.tickets.len()), (2 * PRICE, 2));
    assert_eq!(
        scan(&mut grid, &order.tickets[0]),
        Err(order::Rejection::TicketEnded {})
    );
    return_tickets(&mut grid, host(), &order).expect("the seats are free again");
    cancel(&mut grid);
    assert_eq!(payment_jobs(&mut grid), [], "nothing is left to send");
}

#[test]
fn a_refund_made_at_the_provider_settles_a_failed_refund() {
    let mut grid = grid_with_seats(2);
    let order = buy(&mut grid, user(1), &[1]);
    return_tickets(&mut grid, host(), &order).expect("the host is authorised");
    finish_job(&mut grid, is_refund, &TaskResult::Declined);
    let reversals = provider_refund(PRICE, ProviderRefundState::Sent);
    finish_job(&mut grid, is_review, &TaskResult::Reviewed(reversals));
    let elsewhere = (RefundStage::Sent, Some(RefundDetail::Elsewhere));
    assert_eq!(refund_status(&mut grid, &order), elsewhere);
    assert_eq!(refunded_minor(&mut grid, &order), PRICE);
}

fn disputed(state: DisputeState) -> Reversals {
    let dispute = ProviderDispute {
        reference: "dp_1".to_owned(),
        money: money(PRICE),
        state,
    };
    Reversals {
        refunds: Vec::new(),
        disputes: vec![dispute],
    }
}

#[test]
fn a_disputed_payment_blocks_check_in_until_the_bank_has_decided() {
    for (end, has_ticket) in [(DisputeState::Won, true), (DisputeState::Lost, false)] {
        let mut grid = grid_with_seats(2);
        let order = buy(&mut grid, user(1), &[1]);
        review(&mut grid, &order, &disputed(DisputeState::Open));
        let at_door = scan(&mut grid, &order.tickets[0]);
        assert_eq!(at_door, Err(order::Rejection::PaymentDisputed {}));
        let early = return_tickets(&mut grid, host(), &order);
        assert_eq!(
            early,
            Err(order::Rejection::PaymentDisputed {}),
            "a refund and a chargeback would pay twice"
        );
        review(&mut grid, &order, &disputed(end));
        assert_eq!(scan(&mut grid, &order.tickets[0]).is_ok(), has_ticket);
        let money = if has_ticket { 0 } else { PRICE };
        assert_eq!(refunded_minor(&mut grid, &order), money);
        assert_eq!(payment_jobs(&mut grid), []);
    }
}

/// Buys two seats: `by_card` at the provider, and the rest with the wallet's whole balance.
fn buy_with_wallet_and_card(grid: &mut TestGrid, by_card: i64) -> Order {
    let (buyer, from_wallet) = (user(1), 2 * PRICE - by_card);
    grid.pay_in(buyer, from_wallet);
    let hold_id = hold(grid, buyer, &[1, 2]).expect("free");
    let checkout = Checkout {
        event_id: EVENT,
        hold_id,
        with: Vec::new(),
        from_wallet: Some(money(from_wallet)),
    };
    execute(grid, buyer, checkout);
    grid.deliver_all();
    grid.finish_job_of(EVENT.0, &checkout_opened());
    grid.finish_job_of(EVENT.0, &TaskResult::Paid);
    let order = current_order(grid, hold_id);
    assert_eq!((order.stage, balance(grid, &order)), (Stage::Paid, 0));
    order
}

fn balance(grid: &mut TestGrid, order: &Order) -> i64 {
    grid.deliver_all();
    grid.check();
    grid.available(order.buyer, "EUR")
}

#[test]
fn a_full_refund_at_the_provider_refunds_the_wallets_share_once_and_blocks_check_in() {
    let mut grid = grid_with_seats(2);
    let by_card = 2 * PRICE - 1;
    let order = buy_with_wallet_and_card(&mut grid, by_card);
    let part = provider_refund(by_card - 1, ProviderRefundState::Sent);
    review(&mut grid, &order, &part);
    assert_eq!(balance(&mut grid, &order), 0);
    assert_eq!(scan(&mut grid, &order.tickets[0]), Ok(()));

    let all = provider_refund(by_card, ProviderRefundState::Sent);
    for _ in 0..2 {
        review(&mut grid, &order, &all);
        assert_eq!(balance(&mut grid, &order), 1);
    }
    let at_door = scan(&mut grid, &order.tickets[1]);
    assert_eq!(at_door, Err(order::Rejection::TicketEnded {}));
    return_tickets(&mut grid, host(), &order).expect("the host is authorised");
    assert_eq!(balance(&mut grid, &order), 1);
    assert_eq!(payment_jobs(&mut grid), []);
}

#[test]
fn a_chargeback_refunds_the_wallets_share_and_frees_the_seats() {
    for (end, tickets, refund) in [(DisputeState::Won, 2, 0), (DisputeState::Lost, 0, PRICE)] {
        let mut grid = grid_with_seats(2);
        let order = buy_with_wallet_and_card(&mut grid, PRICE);
        review(&mut grid, &order, &disputed(DisputeState::Open));
        assert_eq!(balance(&mut grid, &order), 0);
        review(&mut grid, &order, &disputed(end));
        assert_eq!(balance(&mut grid, &order), refund);
        let now = current_order(&mut grid, order.order_id);
        assert_eq!(now.tickets.len(), tickets);
        assert_eq!(hold(&mut grid, user(2), &[1, 2]).is_ok(), tickets == 0);
    }
}

#[test]
fn a_ticket_stays_valid_if_only_the_refund_of_another_is_made_at_the_provider() {
    let mut grid = grid_with_seats(2);
    let order = buy_with_wallet_and_card(&mut grid, PRICE);
    let command = ReturnTickets {
        event_id: EVENT,
        order_id: order.order_id,
        tickets: Some(vec![order.tickets[0].ticket_id]),
        to_wallet: false,
    };
    execute(&mut grid, host(), command);
    finish_job(&mut grid, is_refund, &TaskResult::Declined);
    let reversals = provider_refund(PRICE, ProviderRefundState::Sent);
    finish_job(&mut grid, is_review, &TaskResult::Reviewed(reversals));
    assert_eq!(balance(&mut grid, &order), 0);
    assert_eq!(scan(&mut grid, &order.tickets[1]), Ok(()));
}

#[test]
fn a_chargeback_after_a_return_does_not_refund_the_return_fee_from_the_wallets_share() {
    let mut theatre = Theatre(grid_with_seats(2));
    theatre.set_policy(&[(0, 25)]);
    let grid = &mut theatre.0;
    let order = buy_with_wallet_and_card(grid, PRICE);
    return_tickets(grid, order.buyer, &order).expect("the policy allows it");
    finish_job(grid, is_refund, &TaskResult::Paid);
    review(grid, &order, &disputed(DisputeState::Lost));
    assert_eq!(balance(grid, &order), 0);
}

#[test]
fn at_an_older_feature_level_the_host_takes_back_the_tickets_of_a_reversed_split_payment() {
    let mut grid = grid_with_seats_at_level(LEVEL_SPACES, 2);
    let order = buy_with_wallet_and_card(&mut grid, PRICE);
    review(&mut grid, &order, &disputed(DisputeState::Lost));
    assert_eq!(balance(&mut grid, &order), 0);
    return_tickets(&mut grid, host(), &order).expect("the tickets are still valid");
    assert_eq!(balance(&mut grid, &order), PRICE);
}

#[test]
fn a_cancelled_event_pays_a_disputed_payment_back_unless_the_bank_does() {
    for (end, refunds) in [(DisputeState::Won, 1), (DisputeState::Lost, 0)] {
        let mut grid = grid_with_seats(2);
        let order = buy(&mut grid, user(1), &[1]);
        review(&mut grid, &order, &disputed(DisputeState::Open));
        cancel(&mut grid);
        assert_eq!(payment_jobs(&mut grid), []);
        review(&mut grid, &order, &disputed(end));
        assert_eq!(payment_jobs(&mut grid).len(), refunds);
        assert_eq!(refunded_minor(&mut grid, &order), PRICE);
    }
}

#[test]
fn a_lost_dispute_settles_a_refund_that_the_provider_rejected() {
    let cases = [
        (LEVEL_ACCESS_CONTROL, DisputeState::Lost, RefundStage::Sent),
        (LEVEL_ACCESS_CONTROL, DisputeState::Won, RefundStage::Failed),
        (
            LEVEL_ACCESS_CONTROL - 1,
            DisputeState::Lost,
            RefundStage::Failed,
        ),
    ];
    for (rules, outcome, expected) in cases {
        for is_rejected_first in [true, false] {
            let mut grid = grid_with_seats_at_level(rules, 2);
            let order = buy(&mut grid, user(1), &[1, 2]);
            let one_ticket = ReturnTickets {
                event_id: EVENT,
                order_id: order.order_id,
                tickets: Some(vec![order.tickets[0].ticket_id]),
                to_wallet: false,
            };
            execute(&mut grid, host(), one_ticket);
            let mut whole_payment = disputed(outcome);
            whole_payment.disputes[0].money = order.total;
            if is_rejected_first {
                finish_job(&mut grid, is_refund, &TaskResult::Declined);
                finish_job(&mut grid, is_review, &TaskResult::Reviewed(whole_payment));
            } else {
                review(&mut grid, &order, &whole_payment);
                finish_job(&mut grid, is_refund, &TaskResult::Declined);
            }
            let after = current_order(&mut grid, order.order_id);
            let case = format!("level {rules}, {outcome:?}, rejected first: {is_rejected_first}");
            assert_eq!(after.refunds[0].stage, expected, "{case}");
            let is_lost = outcome == DisputeState::Lost;
            let returned = if is_lost { 2 * PRICE } else { PRICE };
            assert_eq!(after.refunded_minor(), returned, "{case}");
        }
    }
}

#[test]
fn seats_stay_held_for_a_slow_payment_if_the_host_allows_it() {
    let watch = |task: &Task| matches!(task, Task::Watch { .. });
    for (bank_days, stage) in [(0, Stage::Open), (3, Stage::Promised), (5, Stage::Open)] {
        let mut grid = grid_with_seats(2);
        let payments = SetPayments {
            event_id: EVENT,
            bank_days,
        };
        execute(&mut grid, host(), payments);
        let order_id = hold(&mut grid, user(1), &[1]).expect("free");
        check_out(&mut grid, user(1), order_id);
        let open = payment_jobs(&mut grid)[0].1.clone();
        let is_offered = matches!(
            open,
            Task::Open {
                may_take_days: true,
                ..
            }
        );
        assert_eq!(
            is_offered,
            stage == Stage::Promised,
            "{bank_days} days, the event in four"
        );
        grid.finish_job_of(EVENT.0, &page("one"));
        finish_job(&mut grid, watch, &TaskResult::Promised);
        assert_eq!(current_order(&mut grid, order_id).stage, stage);
        grid.now += 2 * DAY_MS;
        let is_free = hold(&mut grid, user(2), &[1]).is_ok();
        assert_eq!(is_free, stage == Stage::Open);
        finish_job(&mut grid, watch, &TaskResult::Paid);
        let ended = current_order(&mut grid, order_id).stage;
        let expected = if is_free { Stage::TooLate } else { Stage::Paid };
        assert_eq!(ended, expected);
    }
    let mut grid = grid_with_seats(1);
    let payments = SetPayments {
        event_id: EVENT,
        bank_days: 3,
    };
    execute(&mut grid, host(), payments);
    let order_id = hold(&mut grid, user(1), &[1]).expect("free");
    check_out(&mut grid, user(1), order_id);
    grid.finish_job_of(EVENT.0, &page("one"));
    finish_job(&mut grid, watch, &TaskResult::Promised);
    finish_job(&mut grid, watch, &TaskResult::Declined);
    assert_eq!(current_order(&mut grid, order_id).stage, Stage::Declined);
    hold(&mut grid, user(2), &[1]).expect("the bank said no");
}

#[test]
fn a_timely_payment_keeps_its_seats_while_the_provider_is_unreachable() {
    let mut grid = grid_with_seats(2);
    let order_id = hold(&mut grid, user(1), &[1]).expect("free");
    check_out(&mut grid, user(1), order_id);
    grid.finish_job_of(EVENT.0, &checkout_opened());
    grid.now += HOLD_MS + CHECKOUT_EXTENSION_MS + PAYMENT_GRACE_MS - 10_000;
    hold(&mut grid, user(2), &[1]).expect_err("the provider has not answered yet");
    grid.finish_job_of(EVENT.0, &TaskResult::Paid);
    assert_eq!(current_order(&mut grid, order_id).stage, Stage::Paid);
}

/// A page that cannot be closed holds no seats, and a later payment there counts as late.
#[test]
fn a_page_that_cannot_be_closed_is_still_polled() {
    for (is_taken, stage) in [(false, Stage::Paid), (true, Stage::TooLate)] {
        let mut grid = grid_with_seats(2);
        let order_id = hold(&mut grid, user(1), &[1]).expect("free");
        check_out(&mut grid, user(1), order_id);
        grid.finish_job_of(EVENT.0, &checkout_opened());
        grid.finish_job_of(EVENT.0, &TaskResult::Left);
        assert_eq!(current_order(&mut grid, order_id).stage, Stage::Lapsed);
        if is_taken {
            hold(&mut grid, user(2), &[1]).expect("free");
        }
        let watch = payment_jobs(&mut grid)[0].1.clone();
        assert!(
            matches!(watch, Task::Watch { until: None, .. }),
            "{watch:?}"
        );
        grid.finish_job_of(EVENT.0, &TaskResult::Paid);
        assert_eq!(current_order(&mut grid, order_id).stage, stage);
    }
}

#[test]
fn a_cancelled_event_closes_the_pages_that_are_open() {
    let mut grid = grid_with_seats(40);
    for seat in 1..=40 {
        let buyer = user(u128::from(seat));
        let order_id = hold(&mut grid, buyer, &[seat]).expect("free");
        check_out(&mut grid, buyer, order_id);
        let open = |task: &Task| matches!(task, Task::Open { .. });
        finish_job(&mut grid, open, &page(&format!("p-{seat}")));
    }
    cancel(&mut grid);
    let open = payment_jobs(&mut grid);
    let closes = open
        .iter()
        .filter(|(_, task)| matches!(task, Task::Close { .. }));
    assert_eq!(closes.count(), 40);
}

#[test]
fn half_of_an_odd_price_is_rounded_up() {
    let share = |text: &str, code: &str| {
        let currency = app_rules::Currency::from_code(code).expect("known");
        let minor = currency.parse_amount(text).expect("an amount");
        let half = app_rules::Money { minor, currency }.share(50);
        half.to_string()
    };
    assert_eq!(share("5.250", "KWD"), "2.630 KWD");
    assert_eq!(share("12.25", "EUR"), "6.13 EUR");
    assert_eq!(share("125", "JPY"), "63 JPY");
    let command = ReturnTickets {
        event_id: EVENT,
        order_id: HoldId(EVENT.0),
        tickets: None,
        to_wallet: true,
    };
    assert_eq!(Command::from(command).since(), LEVEL_PAYMENT_TRACKING);
}
