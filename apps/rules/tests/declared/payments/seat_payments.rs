//! Paying for seats from wallets, compared with a model of the balances: events reserve, take, release and refund in any order.

use std::collections::BTreeMap;

use app_rules::domains::Notice;
use app_rules::payments::wallet::{self, Account};
use app_rules::ticketing::order::WalletNotice;
use app_rules::{HoldId, Money, UserId};
use grid_core::relay::messages::{Mark, MessageBatch, SentMessage};
use grid_core::{Delivery, PartitionId, PartitionMessage, Timestamp};
use proptest::prelude::*;
use uuid::Uuid;

use crate::declared::test_grid::{TestGrid, euro, money, restored, user};

/// A stub event outside the test grid, which sends cross-partition messages to wallets.
pub(crate) struct Event {
    cursors: BTreeMap<PartitionId, Mark>,
}

impl Event {
    pub(crate) const ID: Uuid = Uuid::from_u128(0xe1);

    pub(crate) fn new() -> Self {
        let cursors = BTreeMap::new();
        Self { cursors }
    }

    /// Sends a cross-partition message to a user, and returns the reply.
    pub(crate) fn send_bytes(
        &mut self,
        grid: &mut TestGrid,
        to: UserId,
        body: Vec<u8>,
    ) -> Option<WalletNotice> {
        let partition = grid.layout.partition_of(to.0);
        let after = self.cursors.entry(partition).or_default();
        let message = PartitionMessage {
            from: Self::ID,
            to: to.0,
            is_answer: false,
            body,
        };
        let sent = SentMessage {
            number: after.number + 1,
            at: Timestamp::ZERO,
            letter: message,
        };
        let batch = MessageBatch {
            from: PartitionId(99),
            after: *after,
            letters: vec![sent.clone()],
        };
        *after = after.after(&sent);
        let before = grid.state(partition).post().messages().sent();
        grid.apply(partition, None, vec![Delivery::Parcel(batch)]);
        answer_after(grid, partition, before)
    }

    fn send(
        &mut self,
        grid: &mut TestGrid,
        to: UserId,
        notice: wallet::Notice,
    ) -> Option<WalletNotice> {
        let body = rmp_serde::to_vec_named(&Notice::Wallet(notice)).expect("encodes");
        self.send_bytes(grid, to, body)
    }
}

/// A partition's first reply to the event after the message with this number.
pub(crate) fn answer_after(
    grid: &mut TestGrid,
    partition: PartitionId,
    number: u64,
) -> Option<WalletNotice> {
    let messages = grid.state(partition).post().messages();
    let mut later = messages.after(number, usize::MAX);
    let sent = later.next()?;
    assert!(sent.letter.is_answer && sent.letter.to == Event::ID);
    match rmp_serde::from_slice(&sent.letter.body) {
        Ok(Notice::Sale(notice)) => Some(notice),
        other => panic!("{other:?}"),
    }
}

#[derive(Clone, Copy, Debug)]
enum Step {
    PayIn(u128, i64),
    Reserve(u128, u128, i64),
    Take(u128, u128, i64),
    Release(u128, u128, i64),
    PayBack(u128, u128, i64),
    Restart(u128),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let arguments = || (0..3_u128, 0..4_u128, -5..400_i64);
    let step = prop_oneof![
        1 => (0..3_u128, 1..1_000_i64).prop_map(|(who, minor)| Step::PayIn(who, minor)),
        3 => arguments().prop_map(|(who, order, minor)| Step::Reserve(who, order, minor)),
        2 => arguments().prop_map(|(who, order, minor)| Step::Take(who, order, minor)),
        2 => arguments().prop_map(|(who, order, minor)| Step::Release(who, order, minor)),
        1 => arguments().prop_map(|(who, order, minor)| Step::PayBack(who, order, minor)),
        1 => (0..3_u128).prop_map(Step::Restart),
    ];
    prop::collection::vec(step, 1..80)
}

/// The reference model of the wallets.
#[derive(Default)]
struct Model {
    available: BTreeMap<u128, i64>,
    reserved: BTreeMap<(u128, u128), i64>,
    sales: i64,
}

impl Model {
    fn settle(&mut self, who: u128, order: u128, minor: i64) -> i64 {
        let reserved = self.reserved.entry((who, order)).or_default();
        let part = minor.clamp(0, *reserved);
        *reserved -= part;
        part
    }
}

fn order(number: u128) -> HoldId {
    HoldId(Uuid::from_u128(700 + number))
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// For any sequence of messages from events, no balance is negative and the ledgers sum to zero.
    #[test]
    fn wallet_payments_for_seats_match_the_model(steps in steps()) {
        let (mut grid, mut event) = (TestGrid::new(), Event::new());
        let mut model = Model::default();
        for step in steps {
            match step {
                Step::PayIn(who, minor) => {
                    grid.pay_in(user(who), minor);
                    *model.available.entry(who).or_default() += minor;
                }
                Step::Reserve(who, number, minor) => {
                    let (order_id, money) = (order(number), money(minor));
                    let notice = wallet::Notice::Reserve { order_id, money };
                    let answer = event.send(&mut grid, user(who), notice);
                    let available = model.available.entry(who).or_default();
                    let is_there = minor > 0 && minor <= *available;
                    if is_there {
                        *available -= minor;
                        *model.reserved.entry((who, number)).or_default() += minor;
                    }
                    prop_assert_eq!(answer, Some(WalletNotice::Reserved { order_id, is_there }));
                }
                Step::Take(who, number, minor) => {
                    let (order_id, money) = (order(number), money(minor));
                    let notice = wallet::Notice::Take { order_id, money };
                    prop_assert_eq!(event.send(&mut grid, user(who), notice), None);
                    model.sales += model.settle(who, number, minor);
                }
                Step::Release(who, number, minor) => {
                    let (order_id, money) = (order(number), money(minor));
                    let notice = wallet::Notice::Release { order_id, money };
                    prop_assert_eq!(event.send(&mut grid, user(who), notice), None);
                    let released = model.settle(who, number, minor);
                    *model.available.entry(who).or_default() += released;
                }
                Step::PayBack(who, number, minor) => {
                    let (order_id, refund_id) = (order(number), Uuid::from_u128(9));
                    let money = money(minor);
                    let notice = wallet::Notice::PayBack { order_id, refund_id, money };
                    let answer = event.send(&mut grid, user(who), notice);
                    let is_taken = minor > 0;
                    if is_taken {
                        *model.available.entry(who).or_default() += minor;
                        model.sales -= minor;
                    }
                    let expected = WalletNotice::PaidBack { order_id, refund_id, is_taken };
                    prop_assert_eq!(answer, Some(expected));
                }
                Step::Restart(who) => {
                    let partition = grid.layout.partition_of(user(who).0);
                    let state = grid.state(partition);
                    *state = restored(state);
                }
            }
            let books = grid.books();
            books.check().expect("the ledger sums to zero");
            let sales = books.0.get(&(euro(), Account::Sales)).copied().unwrap_or(0);
            prop_assert_eq!(sales, i128::from(model.sales));
            for (who, available) in &model.available {
                prop_assert_eq!(grid.available(user(*who), "EUR"), *available);
            }
        }
    }
}

#[test]
fn a_full_wallet_rejects_a_refund() {
    let (mut grid, mut event) = (TestGrid::new(), Event::new());
    grid.pay_in(user(1), app_rules::money::AMOUNT_MINOR_MAX);
    let (order_id, refund_id) = (order(1), Uuid::from_u128(9));
    let notice = wallet::Notice::PayBack {
        order_id,
        refund_id,
        money: money(1),
    };
    let expected = WalletNotice::PaidBack {
        order_id,
        refund_id,
        is_taken: false,
    };
    assert_eq!(event.send(&mut grid, user(1), notice), Some(expected));
    grid.books().check().expect("the ledger sums to zero");
}

/// A reservation shows as a held balance. Only the purchase changes the wallet's total.
#[test]
fn a_wallet_posts_the_reservation_and_the_purchase_of_tickets() {
    let (mut grid, mut event) = (TestGrid::new(), Event::new());
    let ann = user(1);
    grid.pay_in(ann, 5_000);
    let (order_id, money) = (order(1), money(3_000));
    event.send(&mut grid, ann, wallet::Notice::Reserve { order_id, money });
    let balance = |grid: &mut TestGrid| -> (Money, Money) {
        let partition = grid.layout.partition_of(ann.0);
        let wallets = &grid.state(partition).space().domains().wallets;
        let query = wallet::Query::Wallets { user: ann };
        let wallet::Answer::Wallets(all) = wallets.query(&query);
        let balance = all.wallets[0].balance;
        (balance.available, balance.held)
    };
    assert_eq!(balance(&mut grid), (money.with(2_000), money));
    event.send(&mut grid, ann, wallet::Notice::Take { order_id, money });
    assert_eq!(balance(&mut grid), (money.with(2_000), money.with(0)));
    let postings = grid.postings.concat();
    let movements: Vec<_> = postings
        .iter()
        .map(|(_, posted)| (posted.movement, posted.change.minor, posted.movement_id))
        .collect();
    let held = (wallet::Movement::TicketsHeld, 0, order_id.0);
    let bought = (wallet::Movement::TicketsBought, -3_000, order_id.0);
    assert_eq!(movements[1..], [held, bought]);
}
