//! After a restore, lost money is booked once, whether customers repeat their business before or after the listing.

use crate::declared::accounts::logins::wait;
use app_rules::domains::{self, Task, decode_task};
use app_rules::payments::payment::{self, TaskResult};
use app_rules::payments::reconciliation::{
    Command, Done, ItemState, Outgoing, ProviderRecord, RecordKind, Resolution,
};
use app_rules::payments::wallet::{self, Withdraw};
use app_rules::ticketing::order::{Order, ReturnTickets};
use app_rules::{LEVEL_REPEATED_RESTORES, Moment};
use grid_core::relay::outbox::JobUpdate;
use grid_core::{Delivery, Restore, Timestamp};
use uuid::Uuid;

use crate::declared::test_grid::{TestGrid, money, restored, user};
use crate::declared::ticketing::orders::{
    EVENT, PRICE, buy, check_out, current_order, grid_with_seats, grid_with_seats_at_level, hold,
    host,
};

const LOST_ID: Uuid = Uuid::from_u128(77);

pub(crate) fn restore(grid: &mut TestGrid, after_ms: u64) {
    restore_as(grid, 2, after_ms);
}

/// Creates the grid `id` from the grid `id - 1`.
fn restore_as(grid: &mut TestGrid, id: u128, after_ms: u64) {
    let state_at = Timestamp::from_millis(grid.now);
    grid.now += after_ms;
    for state in &mut grid.partitions {
        state.mark_restored(Restore::new(
            Uuid::from_u128(id),
            Uuid::from_u128(id - 1),
            state_at,
            state_at + after_ms,
            false,
        ));
    }
}

fn submit(grid: &mut TestGrid, command: Command) -> Done {
    match grid.submit(user(9), domains::Command::Reconciliation(command)) {
        Ok(domains::Done::Reconciliation(done)) => done,
        other => panic!("{other:?}"),
    }
}

/// Submits a record twice, with a restart in between.
pub(crate) fn book(
    grid: &mut TestGrid,
    kind: RecordKind,
    payment: (Uuid, Uuid),
    minor: i64,
) -> Done {
    let now_ms = grid.now;
    book_sent_at(grid, kind, payment, minor, now_ms)
}

fn book_sent_at(
    grid: &mut TestGrid,
    kind: RecordKind,
    (entity, payment_id): (Uuid, Uuid),
    minor: i64,
    at_ms: u64,
) -> Done {
    let is_webhook = kind == RecordKind::Webhook;
    let record = ProviderRecord {
        kind,
        entity,
        payment_id,
        reference: if is_webhook { "" } else { "p-1" }.to_owned(),
        refund_id: (kind == RecordKind::Refund).then_some(LOST_ID),
        money: (!is_webhook).then(|| money(minor)),
        at: Moment::from_millis(at_ms),
    };
    let command = Command::Book(Box::new(record), Resolution::Retry);
    submit(grid, command.clone());
    grid.partitions = grid.partitions.iter().map(restored).collect();
    submit(grid, command)
}

/// The sum that the open refund and payout jobs would send, or `None` if one is held.
pub(crate) fn owed(grid: &mut TestGrid) -> Option<i64> {
    let jobs = grid
        .partitions
        .iter()
        .flat_map(|state| state.post().outbox().iter());
    let jobs: Vec<_> = jobs.cloned().collect();
    let mut sum = 0;
    for job in jobs {
        if let Some(Task::Order(task) | Task::Wallet(task) | Task::Saleroom(task)) =
            decode_task(&job.body)
            && let Some(outgoing) = Outgoing::of(job.entity, job.at.into(), &task)
        {
            match submit(grid, Command::Clear(Box::new(outgoing))) {
                Done::Owed(money) => sum += money.minor,
                Done::Repeated {} => {}
                _ => return None,
            }
        }
    }
    Some(sum)
}

#[test]
fn a_lost_refund_is_set_off_whenever_the_returns_are_repeated() {
    for lost in [PRICE / 2, PRICE, PRICE + 1, 2 * PRICE] {
        for returns_before in 0..=2 {
            let mut grid = grid_with_seats(4);
            let order = buy(&mut grid, user(1), &[1, 2, 3]);
            restore(&mut grid, 1_000);
            for (index, ticket) in order.tickets.iter().enumerate() {
                if index == returns_before {
                    let done = book(
                        &mut grid,
                        RecordKind::Refund,
                        (EVENT.0, order.order_id.0),
                        lost,
                    );
                    assert_eq!(done, Done::State(ItemState::Booked));
                }
                let command = ReturnTickets {
                    event_id: EVENT,
                    order_id: order.order_id,
                    tickets: Some(vec![ticket.ticket_id]),
                    to_wallet: false,
                };
                grid.submit(host(), command.into()).expect("returned");
                if index >= returns_before {
                    assert_eq!(
                        owed(&mut grid),
                        Some(((index as i64 + 1) * PRICE - lost).max(0))
                    );
                }
            }
            assert_eq!(
                current_order(&mut grid, order.order_id).refunded_minor(),
                3 * PRICE
            );
        }
    }
}

fn return_first_ticket(grid: &mut TestGrid, order: &Order) {
    let command = ReturnTickets {
        event_id: EVENT,
        order_id: order.order_id,
        tickets: Some(vec![order.tickets[0].ticket_id]),
        to_wallet: false,
    };
    grid.submit(host(), command.into()).expect("returned");
}

#[test]
fn money_that_was_repeated_between_two_restores_is_set_off() {
    for (level, is_released, outage_ms, owed_again) in [
        (LEVEL_REPEATED_RESTORES, false, 1_000, 0),
        (LEVEL_REPEATED_RESTORES, true, 120_000, 0),
        // The first restored grid is lost right after its release, before it has listed anything.
        (LEVEL_REPEATED_RESTORES + 1, true, 1_000, 0),
        (LEVEL_REPEATED_RESTORES - 1, false, 1_000, PRICE + 60),
    ] {
        let mut grid = grid_with_seats_at_level(level, 2);
        let order = buy(&mut grid, user(1), &[1, 2]);
        grid.pay_in(user(2), 100);
        // The lost period's margin must fit after the epoch.
        grid.now += 120_000;
        let lost_at_ms = grid.now + 500;
        restore(&mut grid, outage_ms);
        if is_released {
            for partition in grid.layout.iter() {
                let run_by = Delivery::Errand(JobUpdate::RunBy { grid: 2 });
                grid.apply(partition, None, vec![run_by]);
            }
        }
        return_first_ticket(&mut grid, &order);
        let withdraw = wallet::Command::Withdraw(Withdraw { money: money(60) });
        grid.wallet(user(2), withdraw).expect("covered");
        restore_as(&mut grid, 3, 1_000);
        for (kind, payment, minor) in [
            (RecordKind::Refund, (EVENT.0, order.order_id.0), PRICE),
            (RecordKind::Payout, (user(2).0, LOST_ID), 60),
        ] {
            book_sent_at(&mut grid, kind, payment, minor, lost_at_ms);
        }
        assert_eq!(owed(&mut grid), Some(owed_again), "{level} {is_released}");
        grid.check();
    }
}

#[test]
fn a_repeated_refund_is_set_off_although_the_restore_ran_on_a_fast_clock() {
    let mut grid = grid_with_seats(2);
    let order = buy(&mut grid, user(1), &[1, 2]);
    let lost_at_ms = grid.now + 500;
    restore(&mut grid, 3_600_000);
    grid.now = lost_at_ms + 500;
    let payment = (EVENT.0, order.order_id.0);
    for partition in grid.layout.iter() {
        let run_by = Delivery::Errand(JobUpdate::RunBy { grid: 2 });
        grid.apply(partition, None, vec![run_by]);
    }
    return_first_ticket(&mut grid, &order);
    book_sent_at(&mut grid, RecordKind::Refund, payment, PRICE, lost_at_ms);
    assert_eq!(owed(&mut grid), Some(0));
}

#[test]
fn a_refund_from_before_the_backup_repeats_no_record_of_a_provider_whose_clock_is_behind() {
    let mut grid = grid_with_seats(2);
    let order = buy(&mut grid, user(1), &[1, 2]);
    return_first_ticket(&mut grid, &order);
    let (payment, at_ms) = ((EVENT.0, order.order_id.0), grid.now - 900);
    restore(&mut grid, 1_000);
    book_sent_at(&mut grid, RecordKind::Refund, payment, PRICE, at_ms);
    assert_eq!(owed(&mut grid), Some(PRICE));
}

#[test]
fn a_lost_payout_is_booked_or_set_off_or_holds_the_wallets_payouts() {
    for (repeated, sent, available) in [
        (None, Some(0), 40),
        (Some(60), Some(0), 40),
        (Some(30), Some(30), 10),
        (Some(70), None, 30),
    ] {
        let mut grid = TestGrid::new();
        grid.pay_in(user(1), 100);
        restore(&mut grid, 1_000);
        if let Some(money) = repeated.map(money) {
            grid.wallet(user(1), wallet::Command::Withdraw(Withdraw { money }))
                .expect("covered");
        }
        book(&mut grid, RecordKind::Payout, (user(1).0, LOST_ID), 60);
        assert_eq!([owed(&mut grid), owed(&mut grid)], [sent; 2]);
        assert_eq!(grid.available(user(1), "EUR"), available);
        grid.check();
    }
}

#[test]
fn only_the_first_repeat_of_a_booked_payout_is_not_sent() {
    let mut grid = TestGrid::new();
    grid.pay_in(user(1), 100);
    restore(&mut grid, 1_000);
    book(&mut grid, RecordKind::Payout, (user(1).0, LOST_ID), 20);
    for (minor, sent) in [(5, 5), (20, 5), (20, 25)] {
        let withdraw = Withdraw {
            money: money(minor),
        };
        grid.wallet(user(1), wallet::Command::Withdraw(withdraw))
            .expect("covered");
        assert_eq!([owed(&mut grid), owed(&mut grid)], [Some(sent); 2]);
    }
    grid.check();
}

#[test]
fn an_order_without_a_page_gets_the_same_tickets_even_after_it_has_lapsed() {
    let [early, late] = [1_000, 3_600_000].map(|after_ms| {
        let mut grid = grid_with_seats(2);
        let order_id = hold(&mut grid, user(1), &[1]).expect("free");
        check_out(&mut grid, user(1), order_id);
        restore(&mut grid, after_ms);
        book(&mut grid, RecordKind::Charge, (EVENT.0, order_id.0), PRICE);
        current_order(&mut grid, order_id).tickets[0].ticket_id
    });
    assert_eq!(early, late);
}

#[test]
fn a_lost_order_is_listed_once_for_its_webhook_and_its_charge() {
    let mut grid = grid_with_seats(2);
    restore(&mut grid, 1_000);
    let partition = grid.layout.partition_of(EVENT.0);
    for kind in [RecordKind::Webhook, RecordKind::Charge, RecordKind::Webhook] {
        book(&mut grid, kind, (EVENT.0, LOST_ID), PRICE);
        assert_eq!(
            grid.state(partition)
                .space()
                .domains()
                .reconciliation
                .open_count(),
            1
        );
    }
}

#[test]
fn a_return_to_the_wallet_waits_for_the_listing_and_gets_only_the_rest() {
    for lost in [0, PRICE / 2, PRICE] {
        let mut grid = grid_with_seats(2);
        let order_id = buy(&mut grid, user(1), &[1, 2]).order_id;
        let ticket_id = current_order(&mut grid, order_id).tickets[0].ticket_id;
        restore(&mut grid, 1_000);
        let command = ReturnTickets {
            event_id: EVENT,
            order_id,
            tickets: Some(vec![ticket_id]),
            to_wallet: true,
        };
        grid.submit(host(), command.into()).expect("returned");
        wait(&mut grid, 1);
        assert_eq!(grid.available(user(1), "EUR"), 0);
        if lost > 0 {
            let done = book(&mut grid, RecordKind::Refund, (EVENT.0, order_id.0), lost);
            assert_eq!(done, Done::State(ItemState::Booked));
        }
        let partition = grid.layout.partition_of(EVENT.0);
        let review = grid.state(partition).post().outbox().iter().find(|job| {
            matches!(
                decode_task(&job.body),
                Some(Task::Order(payment::Task::Review { .. }))
            )
        });
        let number = review.expect("a review").number;
        grid.finish_job(partition, number, &TaskResult::Declined);
        wait(&mut grid, 1);
        assert_eq!(grid.available(user(1), "EUR"), PRICE - lost);
        assert_eq!(current_order(&mut grid, order_id).refunded_minor(), PRICE);
    }
}

#[test]
fn a_charge_of_an_unknown_entity_opens_a_wallet_only_on_request() {
    let mut grid = TestGrid::new();
    restore(&mut grid, 1_000);
    for (entity, resolution, state) in [
        (EVENT.0, Resolution::Wallet, ItemState::UnknownPayment),
        (user(1).0, Resolution::Wallet, ItemState::UnknownPayment),
        (user(1).0, Resolution::NewWallet, ItemState::Booked),
    ] {
        let record = ProviderRecord {
            kind: RecordKind::Charge,
            entity,
            payment_id: LOST_ID,
            reference: "p-1".to_owned(),
            refund_id: None,
            money: Some(money(PRICE)),
            at: Moment::from_millis(grid.now),
        };
        let done = submit(&mut grid, Command::Book(Box::new(record), resolution));
        assert_eq!(done, Done::State(state));
    }
    assert_eq!(grid.available(user(1), "EUR"), PRICE);
}
