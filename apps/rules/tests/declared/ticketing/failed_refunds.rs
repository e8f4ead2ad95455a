//! Refunds that the provider rejects.

use app_rules::accounts::person::MailKind;
use app_rules::payments::payment::{Task, TaskResult};
use app_rules::ticketing::order::{Order, RefundDetail, RefundStage, SettleRefund};
use serde_json::json;

use super::orders::{current_order, host, payment_jobs, return_tickets};
use super::theatre::{Theatre, block};
use crate::declared::accounts::profiles::set_confirmed_email;
use crate::declared::test_grid::user;

const HOUR_MS: u64 = 3_600_000;

fn returned(theatre: &mut Theatre, seat: &str) -> Order {
    let order = theatre.buy(user(1), &[seat]);
    return_tickets(&mut theatre.0, host(), &order).expect("returned");
    order
}

fn answer(
    theatre: &mut Theatre,
    order: &Order,
    result: &TaskResult,
) -> (RefundStage, Option<RefundDetail>) {
    theatre.finish_payment_job(order.order_id, result);
    theatre.wait(0);
    let refund = current_order(&mut theatre.0, order.order_id)
        .refunds
        .remove(0);
    (refund.stage, refund.detail)
}

#[test]
fn a_refund_is_retried_three_times_and_never_after_the_staff_are_told() {
    let mut theatre = Theatre::new(vec![block("A", 50, &[4])]);
    set_confirmed_email(&mut theatre.0, host());
    theatre.edit(json!({"staff": [{"user": user(2), "may": ["orders", "refunds"]}, {"user": user(3), "may": ["doors"]}]}));
    let told = |theatre: &mut Theatre| {
        [host(), user(2), user(3)].map(|it| theatre.mailed_seats(it, MailKind::RefundFailed).len())
    };
    let order = returned(&mut theatre, "A-1-1");
    let refund_id = current_order(&mut theatre.0, order.order_id).refunds[0].refund_id;
    for _ in 0..3 {
        let status = answer(&mut theatre, &order, &TaskResult::TryLater);
        assert_eq!(
            status,
            (RefundStage::UnderWay, Some(RefundDetail::Retrying))
        );
        let jobs = payment_jobs(&mut theatre.0);
        assert!(
            matches!(
                jobs[..],
                [(
                    _,
                    Task::Refund {
                        not_before: Some(_),
                        ..
                    }
                )]
            ),
            "{jobs:?}"
        );
        let by_hand = json!({"order_id": order.order_id, "refund_id": refund_id});
        theatre
            .submit::<SettleRefund>(host(), by_hand)
            .expect_err("it may still be sent");
        theatre.wait(HOUR_MS);
    }
    assert_eq!(told(&mut theatre), [0, 0, 0]);
    assert_eq!(
        answer(&mut theatre, &order, &TaskResult::TryLater),
        (RefundStage::Failed, None)
    );
    let jobs = payment_jobs(&mut theatre.0);
    assert!(matches!(jobs[..], [(_, Task::Review { .. })]), "{jobs:?}");
    assert_eq!(told(&mut theatre), [1, 1, 0]);

    let second = returned(&mut theatre, "A-1-2");
    assert_eq!(
        answer(&mut theatre, &second, &TaskResult::Declined),
        (RefundStage::Failed, None)
    );
    assert_eq!(told(&mut theatre), [1, 1, 0], "at most once an hour");
}
