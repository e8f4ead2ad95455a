//! Wallets in several partitions, with a relay that delays, drops and repeats messages.

use std::collections::BTreeMap;

use app_rules::auctions::auction::Actor;
use app_rules::domains::{self, Command, Done, Rejection, Task};
use app_rules::payments::payment::TaskResult;
use app_rules::payments::rates::{BaseRate, SetRates};
use app_rules::payments::wallet::{
    self, Account, Exchange, PaymentStage, Quote, TopUp, Transfer, Withdraw,
};
use app_rules::{Currency, LEVEL_DOMAINS, Named, Unit, UserId};
use grid_core::relay::outbox::JobUpdate;
use grid_core::{
    CommandRecord, Delivery, Entry, IdempotencyKey, Outcome, PartitionId, PartitionState, Slot,
    Timestamp, codec,
};
use proptest::prelude::*;
use uuid::Uuid;

use crate::declared::payments::rates::FRIDAY_MS;
use crate::declared::test_grid::{PARTITIONS, TestGrid, euro, money, restored, user};

const GRID: u128 = 77;

#[derive(Clone, Debug)]
enum Step {
    PayIn(u128, i64),
    Transfer(u128, u128, i64),
    Deliver(u32, u32, usize),
    Acknowledge(u32, u32),
    /// Restores a partition from a snapshot.
    Restart(u32),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let people = || 0..8_u128;
    let partition = || 0..PARTITIONS;
    let step = prop_oneof![
        1 => (people(), 1..10_000_i64).prop_map(|(who, minor)| Step::PayIn(who, minor)),
        6 => (people(), people(), 0..5_000_i64)
            .prop_map(|(from, to, minor)| Step::Transfer(from, to, minor)),
        4 => (partition(), partition(), 0..4_usize)
            .prop_map(|(from, to, limit)| Step::Deliver(from, to, limit)),
        3 => (partition(), partition()).prop_map(|(by, to)| Step::Acknowledge(by, to)),
        1 => partition().prop_map(Step::Restart),
    ];
    prop::collection::vec(step, 1..120)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    /// Money is conserved at every step, even if messages are delayed, repeated or delivered in parts.
    #[test]
    fn money_is_conserved_under_any_delivery_of_messages(steps in steps()) {
        let mut grid = TestGrid::new();
        let mut owned: BTreeMap<u128, i64> = BTreeMap::new();
        for step in steps {
            match step {
                Step::PayIn(who, minor) => {
                    grid.pay_in(user(who), minor);
                    *owned.entry(who).or_default() += minor;
                }
                Step::Transfer(from, to, minor) => {
                    if grid.transfer(user(from), user(to), minor).is_ok() {
                        *owned.entry(from).or_default() -= minor;
                        *owned.entry(to).or_default() += minor;
                    }
                }
                Step::Deliver(from, to, limit) => {
                    grid.deliver_batch(PartitionId(from), PartitionId(to), limit);
                }
                Step::Acknowledge(by, to) => grid.acknowledge(PartitionId(by), PartitionId(to)),
                Step::Restart(partition) => {
                    let state = grid.state(PartitionId(partition));
                    *state = restored(state);
                }
            }
            grid.check();
        }
        grid.deliver_all();
        grid.check();
        for (who, minor) in owned {
            prop_assert_eq!(grid.available(user(who), "EUR"), minor);
        }
    }
}

#[test]
fn a_transfer_needs_funds_a_positive_amount_and_another_user() {
    let mut grid = TestGrid::new();
    let (ann, ben) = (user(1), user(2));
    grid.pay_in(ann, 500);
    let available = money(500);
    let insufficient =
        Rejection::Wallet(wallet::Rejection::InsufficientFunds { balance: available });
    assert_eq!(grid.transfer(ann, ben, 501), Err(insufficient));
    for (to, minor) in [(ann, 1), (UserId(Uuid::nil()), 1), (ben, 0), (ben, -5)] {
        let rejected = grid.transfer(ann, to, minor).expect_err("invalid");
        assert!(
            matches!(rejected, Rejection::Wallet(wallet::Rejection::Invalid(_))),
            "{rejected}"
        );
    }
    assert_eq!(grid.available(ann, "EUR"), 500);
}

#[test]
fn only_managers_transfer_from_another_users_wallet() {
    let mut grid = TestGrid::new();
    let (ann, ben) = (user(1), user(2));
    grid.pay_in(ann, 500);
    let command = Transfer {
        from: Some(ann),
        to: ben,
        money: money(5),
        note: None,
    };
    let command = Command::Wallet(wallet::Command::Transfer(command));
    let rejected = grid.submit(ben, command.clone());
    assert_eq!(
        rejected,
        Err(Rejection::Wallet(wallet::Rejection::Forbidden {}))
    );
    let by = Actor::new(ben, true);
    let partition = grid.layout.partition_of(command.entity(ben));
    let command = app_rules::Command::Domain(Named(domains::Issued { by, command }));
    grid.apply(partition, Some(command), vec![]);
    assert_eq!(grid.available(ann, "EUR"), 495);
}

#[test]
fn a_transfer_to_a_full_wallet_is_returned() {
    let mut grid = TestGrid::new();
    let (rich, ann) = (user(1), user(2));
    let maximum = app_rules::money::AMOUNT_MINOR_MAX;
    grid.pay_in(rich, maximum);
    grid.pay_in(ann, 100);
    grid.transfer(ann, rich, 60).expect("sent");
    assert_eq!(grid.available(ann, "EUR"), 40);
    grid.deliver_all();
    grid.check();
    assert_eq!(grid.available(ann, "EUR"), 100);
    assert_eq!(grid.available(rich, "EUR"), maximum);
}

#[test]
fn a_quote_is_honoured_once_and_only_before_it_expires() {
    let mut grid = TestGrid::new();
    grid.now = FRIDAY_MS;
    let ann = user(1);
    grid.pay_in(ann, 1_000);
    let rates = |date: &str, dollar: &str| {
        Command::Rates(SetRates {
            base: euro(),
            date: date.to_owned(),
            anyway: false,
            margin: 100,
            rates: [("USD".to_owned(), BaseRate::parse(dollar).expect("a number"))].into(),
        })
    };
    let Ok(Done::Rates(today)) = grid.submit(ann, rates("2026-12-18", "1.10")) else {
        panic!("the first rates are accepted");
    };
    grid.submit(ann, rates("2026-12-17", "1.05"))
        .expect_err("yesterday's");
    let dollar = Currency::from_code("USD").expect("known");
    let quote = |grid: &mut TestGrid, minor| {
        let command = Quote {
            sell: money(minor),
            buy: dollar,
            rate: today.between(euro(), dollar),
        };
        match grid.wallet(ann, wallet::Command::Quote(command)) {
            Ok(wallet::Done::Quoted(quoted)) => quoted,
            other => panic!("{other:?}"),
        }
    };
    let exchange = |grid: &mut TestGrid, quote_id| {
        grid.wallet(ann, wallet::Command::Exchange(Exchange { quote_id }))
    };
    let first = quote(&mut grid, 600);
    assert_eq!(first.buy.to_string(), "6.53 USD");
    exchange(&mut grid, first.quote_id).expect("a valid quote");
    assert_eq!(
        (grid.available(ann, "EUR"), grid.available(ann, "USD")),
        (400, 653)
    );
    let ended = Rejection::Wallet(wallet::Rejection::QuoteEnded {});
    assert_eq!(
        exchange(&mut grid, first.quote_id),
        Err(ended.clone()),
        "used"
    );
    let late = quote(&mut grid, 100);
    grid.now += wallet::QUOTE_TTL_MS;
    assert_eq!(exchange(&mut grid, late.quote_id), Err(ended), "late");
    let unaffordable = quote(&mut grid, 5_000);
    exchange(&mut grid, unaffordable.quote_id).expect_err("insufficient funds");
    grid.check();
}

#[test]
fn a_withdrawal_is_paid_out_or_returned_to_the_wallet() {
    let mut grid = TestGrid::new();
    let ann = user(1);
    grid.pay_in(ann, 1_000);
    let withdraw = |grid: &mut TestGrid| {
        let command = Withdraw { money: money(700) };
        match grid.wallet(ann, wallet::Command::Withdraw(command)) {
            Ok(wallet::Done::Payment(payment)) => payment.stage,
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(withdraw(&mut grid), PaymentStage::PayingOut);
    assert_eq!(grid.available(ann, "EUR"), 300);
    grid.finish_user_job(ann, &TaskResult::Declined);
    assert_eq!(grid.available(ann, "EUR"), 1_000);
    withdraw(&mut grid);
    grid.finish_user_job(ann, &TaskResult::Paid);
    assert_eq!(grid.available(ann, "EUR"), 300);
    let cash = grid.books().0[&(euro(), Account::Cash)];
    assert_eq!(cash, -300, "the top-up less the payout");
    grid.check();
}

/// A slot with nothing but one domain's state is in the snapshot.
#[test]
fn each_domain_alone_in_a_slot_is_restored() {
    let mut grid = TestGrid::new();
    grid.now = FRIDAY_MS;
    let ann = user(1);
    grid.pay_in(ann, 5);
    let rates = SetRates {
        base: euro(),
        date: "2026-12-18".to_owned(),
        anyway: false,
        margin: 0,
        rates: [("USD".to_owned(), BaseRate::parse("1.1").expect("a number"))].into(),
    };
    grid.submit(ann, Command::Rates(rates)).expect("set");
    let slots = [
        Slot::of(ann.0),
        Slot::of(app_rules::payments::rates::RATES_ID),
    ];
    for slot in slots {
        let state = grid.state(grid.layout.owner(slot));
        let records = |state: &PartitionState<Unit>| state.space().domains().records(slot);
        assert_eq!(records(state).len(), 1);
        assert_eq!(records(&restored(state)), records(state));
    }
}

#[test]
fn wallet_commands_are_malformed_below_their_feature_level() {
    let mut state: PartitionState<Unit> = PartitionState::new(PartitionId(0));
    let by = Actor::new(user(1), false);
    let command = Command::Wallet(wallet::Command::Withdraw(Withdraw { money: money(1) }));
    let command = app_rules::Command::Domain(Named(domains::Issued { by, command }));
    let body = codec::encode(&command).expect("encodes");
    for (index, rules) in [(1, LEVEL_DOMAINS - 1), (2, LEVEL_DOMAINS)] {
        let mut entry = Entry::tick(Timestamp::from_millis(index), 0);
        entry.rules = rules;
        entry.commands.push(CommandRecord {
            key: IdempotencyKey(index.into()),
            fingerprint: 0,
            body: &body,
        });
        let applied = state.apply(index, &entry.encode().expect("encodes"));
        let outcome = &applied.expect("well-formed").outcomes[0];
        let is_malformed = matches!(outcome, Outcome::Malformed);
        assert_eq!(is_malformed, rules < LEVEL_DOMAINS);
    }
}

/// The outbox runner must be able to decode the job.
#[test]
fn a_top_up_enqueues_a_job_with_its_amount() {
    let mut grid = TestGrid::new();
    let ann = user(1);
    let command = TopUp {
        money: money(250),
        quote_id: None,
    };
    grid.wallet(ann, wallet::Command::TopUp(command))
        .expect("started");
    let partition = grid.layout.partition_of(ann.0);
    let run_by = Delivery::Errand(JobUpdate::RunBy { grid: GRID });
    grid.apply(partition, None, vec![run_by]);
    let jobs = grid.state(partition).post().outbox().clone();
    assert_eq!(jobs.grid(), Some(GRID));
    let job = jobs.iter().next().expect("open");
    let Ok(Task::Wallet(task)) = rmp_serde::from_slice(&job.body) else {
        panic!("another domain's task");
    };
    assert!(
        matches!(task, app_rules::payments::payment::Task::Open { money: amount, .. } if amount == money(250))
    );
}
