//! Erasure leaves no money behind.

use app_rules::LEVEL_RECOVERY;
use app_rules::accounts::person::{self, ForgetPerson};
use app_rules::auctions::auction::Actor;
use app_rules::payments::wallet::{self, PaymentMethod, RecordWithdrawal};

use crate::declared::test_grid::{TestGrid, money, user};

#[test]
fn erasure_waits_for_a_payout_and_later_transfers_are_returned() {
    let (mut grid, ann, ben) = (TestGrid::new(), user(1), user(2));
    let manager = Actor::new(user(9), true);
    grid.pay_in(ann, 1_000);
    grid.pay_in(ben, 500);
    let erase = ForgetPerson::default();
    assert_eq!(
        grid.submit(ann, erase.into()),
        Err(person::Rejection::WalletNotEmpty {}.into())
    );

    let payout = |minor, is_reversal| RecordWithdrawal {
        reverses: None,
        user: ann,
        money: money(minor),
        method: PaymentMethod::Cash,
        is_reversal,
    };
    assert_eq!(
        grid.submit(ann, payout(1_000, false).into()),
        Err(wallet::Rejection::Forbidden {}.into())
    );
    for (minor, is_reversal, is_accepted) in [
        (1_001, false, false),
        (100, false, true),
        (101, true, false),
        (100, true, true),
        (1_000, false, true),
    ] {
        let reply = grid.submit_as(manager, payout(minor, is_reversal).into());
        assert_eq!(reply.is_ok(), is_accepted, "{minor}: {reply:?}");
    }
    let as_cheque = RecordWithdrawal {
        method: PaymentMethod::Cheque,
        ..payout(100, true)
    };
    grid.submit_as(manager, as_cheque.into())
        .expect_err("it was cash");
    grid.submit(ann, erase.into()).expect("erased");
    grid.transfer(ben, ann, 200).expect("sent");
    grid.deliver_all();
    assert_eq!(grid.available(ben, "EUR"), 500);

    grid.pay_in(ann, 100);
    grid.transfer(ben, ann, 200).expect("sent");
    grid.deliver_all();
    assert_eq!(grid.available(ann, "EUR"), 300, "the owner has come back");

    grid.submit_as(manager, ForgetPerson { user: Some(ann) }.into())
        .expect("a manager need not wait");
    grid.submit_as(manager, payout(300, false).into())
        .expect("paid out after the erasure");
    assert_eq!(grid.available(ann, "EUR"), 0);
}

#[test]
fn erasure_ignores_the_balance_at_earlier_feature_levels() {
    let mut grid = TestGrid::new();
    grid.rules = LEVEL_RECOVERY - 1;
    grid.pay_in(user(1), 1_000);
    grid.submit(user(1), ForgetPerson::default().into())
        .expect("erased");
}
