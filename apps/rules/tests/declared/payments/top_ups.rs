//! Top-ups that are abandoned, late, or pending at a bank.

use app_rules::domains::{Rejection, Task};
use app_rules::payments::payment::{self, TaskResult};
use app_rules::payments::wallet::{
    self, EndPayment, PAYMENTS_KEPT_MAX, PAYMENTS_OPEN_MAX, Payment, PaymentDetail, PaymentStage,
    QUOTES_MAX, Quote, Rate, TOP_UP_TTL_MS, TopUp,
};
use app_rules::{Currency, LEVEL_ORDER_TERMS, LEVEL_ORDERS, UserId};
use uuid::Uuid;

use crate::declared::test_grid::{TestGrid, money, restored, user};

fn top_up(grid: &mut TestGrid, by: UserId, quote_id: Option<Uuid>) -> Result<Payment, Rejection> {
    let command = TopUp {
        money: money(2_000),
        quote_id,
    };
    match grid.wallet(by, wallet::Command::TopUp(command))? {
        wallet::Done::Payment(payment) => Ok(payment),
        other => panic!("{other:?}"),
    }
}

fn end_payment(grid: &mut TestGrid, by: UserId, payment: &Payment) -> Result<Payment, Rejection> {
    let payment_id = payment.payment_id;
    match grid.wallet(by, wallet::Command::EndPayment(EndPayment { payment_id }))? {
        wallet::Done::Payment(payment) => Ok(payment),
        other => panic!("{other:?}"),
    }
}

/// A user's open payment jobs, oldest first.
fn tasks(grid: &mut TestGrid, owner: UserId) -> Vec<(u64, payment::Task)> {
    let partition = grid.layout.partition_of(owner.0);
    let jobs = grid.state(partition).post().outbox();
    let own = jobs.iter().filter(|job| job.entity == owner.0);
    own.map(|job| match rmp_serde::from_slice(&job.body) {
        Ok(Task::Wallet(task)) => (job.number, task),
        other => panic!("{other:?}"),
    })
    .collect()
}

/// Finishes a user's newest payment job with this result.
fn finish_newest_job(grid: &mut TestGrid, owner: UserId, result: &TaskResult) {
    let (number, _) = tasks(grid, owner).pop().expect("a pending job");
    let partition = grid.layout.partition_of(owner.0);
    grid.finish_job(partition, number, result);
}

fn opened() -> TaskResult {
    TaskResult::Opened {
        reference: "p-1".to_owned(),
        url: "http://127.0.0.1/p-1".to_owned(),
        receipt_due: false,
    }
}

fn payments(grid: &mut TestGrid, owner: UserId) -> Vec<Payment> {
    let partition = grid.layout.partition_of(owner.0);
    let wallets = &grid.state(partition).space().domains().wallets;
    let wallet::Answer::Wallets(all) = wallets.query(&wallet::Query::Wallets { user: owner });
    all.payments
}

#[test]
fn ending_an_open_payment_makes_room_for_another_and_late_money_is_booked_once() {
    let mut grid = TestGrid::new();
    let ann = user(1);
    let first = top_up(&mut grid, ann, None).expect("started");
    finish_newest_job(&mut grid, ann, &opened());
    for _ in 1..PAYMENTS_OPEN_MAX {
        top_up(&mut grid, ann, None).expect("started");
    }
    let full = Rejection::Wallet(wallet::Rejection::TooManyPayments {});
    assert_eq!(top_up(&mut grid, ann, None), Err(full));

    let not_found = Rejection::Wallet(wallet::Rejection::NotFound {});
    assert_eq!(
        end_payment(&mut grid, user(2), &first),
        Err(not_found.clone())
    );
    let ended = end_payment(&mut grid, ann, &first).expect("ended by its owner");
    assert_eq!(
        (ended.detail, ended.url.as_deref()),
        (Some(PaymentDetail::Ended), None)
    );
    assert_eq!(end_payment(&mut grid, ann, &first), Ok(ended), "idempotent");
    top_up(&mut grid, ann, None).expect("there is room again");

    let closes = |task: &payment::Task| matches!(task, payment::Task::Close { .. });
    let closing = tasks(&mut grid, ann)
        .into_iter()
        .find(|(_, task)| closes(task));
    let (number, _) = closing.expect("its page is closed");
    let partition = grid.layout.partition_of(ann.0);
    grid.finish_job(partition, number, &TaskResult::Paid);
    assert_eq!(
        grid.available(ann, "EUR"),
        2_000,
        "paid just before the page closed"
    );
    grid.finish_user_job(ann, &TaskResult::Paid);
    assert_eq!(grid.available(ann, "EUR"), 2_000, "credited only once");
    assert_eq!(
        end_payment(&mut grid, ann, &first),
        Err(not_found),
        "it is over"
    );
    grid.check();
}

#[test]
fn a_payment_that_was_ended_before_it_had_a_page_is_closed_then() {
    let mut grid = TestGrid::new();
    let ann = user(1);
    let payment = top_up(&mut grid, ann, None).expect("started");
    end_payment(&mut grid, ann, &payment).expect("ended by its owner");
    finish_newest_job(&mut grid, ann, &opened());
    let pending: Vec<_> = tasks(&mut grid, ann)
        .into_iter()
        .map(|(_, task)| task)
        .collect();
    assert!(
        matches!(
            pending[..],
            [payment::Task::Watch { .. }, payment::Task::Close { .. }]
        ),
        "{pending:?}"
    );
    assert_eq!(payments(&mut grid, ann)[0].url, None);
    finish_newest_job(&mut grid, ann, &TaskResult::Left);
    assert_eq!(payments(&mut grid, ann).len(), 1, "its page is still there");
    grid.finish_user_job(ann, &TaskResult::Lapsed);
    assert_eq!(payments(&mut grid, ann), []);
}

#[test]
fn pages_are_open_for_an_hour_and_late_money_is_booked() {
    let mut grid = TestGrid::new();
    let ann = user(1);
    top_up(&mut grid, ann, None).expect("started");
    let until_ms = grid.now + TOP_UP_TTL_MS;
    let until = |task: &payment::Task| match task {
        payment::Task::Open { until, .. } | payment::Task::Watch { until, .. } => {
            until.map(grid_core::Timestamp::as_millis)
        }
        other => panic!("{other:?}"),
    };
    let newest_task = |grid: &mut TestGrid| tasks(grid, ann).pop().expect("a pending job").1;
    assert_eq!(until(&newest_task(&mut grid)), Some(until_ms));
    finish_newest_job(&mut grid, ann, &opened());
    assert_eq!(until(&newest_task(&mut grid)), Some(until_ms));
    finish_newest_job(&mut grid, ann, &TaskResult::Left);
    assert_eq!(
        until(&newest_task(&mut grid)),
        None,
        "polling continues without a deadline"
    );
    assert_eq!(
        payments(&mut grid, ann)[0].detail,
        Some(PaymentDetail::Left)
    );
    let partition = grid.layout.partition_of(ann.0);
    let state = grid.state(partition);
    *state = restored(state);
    finish_newest_job(&mut grid, ann, &TaskResult::Promised);
    let promised = payments(&mut grid, ann).remove(0);
    let shown = (promised.stage, promised.detail);
    assert_eq!(shown, (PaymentStage::Open, Some(PaymentDetail::Promised)));
    assert!(matches!(
        newest_task(&mut grid),
        payment::Task::Watch {
            is_promised: true,
            ..
        }
    ));
    finish_newest_job(&mut grid, ann, &TaskResult::Paid);
    assert_eq!(grid.available(ann, "EUR"), 2_000);
    assert_eq!(payments(&mut grid, ann), []);
}

#[test]
fn ended_payments_that_await_the_provider_are_limited_too() {
    let mut grid = TestGrid::new();
    let ann = user(1);
    for _ in 0..PAYMENTS_KEPT_MAX {
        let payment = top_up(&mut grid, ann, None).expect("started");
        end_payment(&mut grid, ann, &payment).expect("ended by its owner");
    }
    let busy = Rejection::Wallet(wallet::Rejection::Busy {});
    assert_eq!(top_up(&mut grid, ann, None), Err(busy));
    grid.finish_user_job(ann, &TaskResult::Declined);
    top_up(&mut grid, ann, None).expect("a slot is free again");
}

#[test]
fn a_quote_that_a_payment_relies_on_stays() {
    let mut grid = TestGrid::new();
    let ann = user(1);
    let one = 100_000_000;
    let quote = |grid: &mut TestGrid| -> Result<Uuid, Rejection> {
        let command = Quote {
            sell: money(2_000),
            buy: Currency::from_code("USD").expect("known"),
            rate: Some(Rate {
                sell: one,
                buy: 2 * one,
                margin: 0,
            }),
        };
        match grid.wallet(ann, wallet::Command::Quote(command))? {
            wallet::Done::Quoted(quoted) => Ok(quoted.quote_id),
            other => panic!("{other:?}"),
        }
    };
    let first = quote(&mut grid).expect("quoted");
    top_up(&mut grid, ann, Some(first)).expect("started");
    for _ in 0..QUOTES_MAX {
        quote(&mut grid).expect("an unused one makes room");
    }
    finish_newest_job(&mut grid, ann, &opened());
    finish_newest_job(&mut grid, ann, &TaskResult::Paid);
    assert_eq!(grid.available(ann, "USD"), 4_000, "as it was quoted");

    let mut last = None;
    for _ in 0..QUOTES_MAX {
        let quote_id = quote(&mut grid).expect("quoted");
        last = Some(top_up(&mut grid, ann, Some(quote_id)).expect("started"));
    }
    let rejected = quote(&mut grid).expect_err("payments rely on all of them");
    assert!(rejected.to_string().contains("end one"), "{rejected}");
    end_payment(&mut grid, ann, &last.expect("started")).expect("ended by its owner");
    quote(&mut grid).expect("there is room again");
}

#[test]
fn a_top_up_with_a_quote_that_has_ended_is_rejected_before_the_user_pays() {
    let (ann, ended) = (user(1), Some(Uuid::from_u128(7)));
    let mut grid = TestGrid::new();
    let rejection = Rejection::Wallet(wallet::Rejection::QuoteEnded {});
    assert_eq!(top_up(&mut grid, ann, ended), Err(rejection));
    assert!(tasks(&mut grid, ann).is_empty());
    let mut older = TestGrid::new();
    older.rules = LEVEL_ORDER_TERMS - 1;
    top_up(&mut older, ann, ended).expect("older logs replay unchanged");
}

#[test]
fn an_older_feature_level_keeps_its_form_of_the_payment_job() {
    let mut grid = TestGrid::new();
    grid.rules = LEVEL_ORDERS;
    let ann = user(1);
    let payment = top_up(&mut grid, ann, None).expect("started");
    let (_, task) = tasks(&mut grid, ann).remove(0);
    let before = payment::Task::Open {
        payment_id: payment.payment_id,
        money: money(2_000),
        what: None,
        until: None,
        buyer: None,
        items: vec![],
        may_take_days: false,
        is_hold: false,
    };
    assert_eq!(task, before);
}
