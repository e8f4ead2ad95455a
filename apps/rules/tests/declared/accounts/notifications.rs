//! Notifications about lots, holds and orders: each is sent once, at a limited rate.

use app_rules::accounts::follow::{Follow, HOLD_REMINDER_MS, LOT_REMINDER_MS, OUTBID_PAUSE_MS};
use app_rules::accounts::person::MailKind::{
    self, HoldEnding, Lost, LotEnding, Outbid, TicketsReady, Won,
};
use app_rules::accounts::person::{
    self, AccountCommand, MailOutcome, SetPerson, SetPush, Subject, Subscription,
};
use app_rules::auctions::auction::{
    self, Actor, IncrementStep, ItemChoice, NewAuction, NewItem, WithdrawalPolicy,
};
use app_rules::domains::{Answer, Task, decode_task, encode_result};
use app_rules::{AuctionId, Command, ItemId, Reply, UserId};
use grid_core::relay::outbox::JobUpdate;
use grid_core::{Delivery, Space as _, Timestamp};
use uuid::Uuid;

use crate::declared::accounts::logins::{SESSION, send_account, start_session, wait};
use crate::declared::accounts::profiles::{kinds, profile};
use crate::declared::test_grid::{TestGrid, euro, user};
use crate::declared::ticketing::orders::{
    EVENT, buy, check_out, checkout_opened, grid_with_seats, hold, host,
};

const HOUR_MS: u64 = 3_600_000;

fn run(grid: &mut TestGrid, id: AuctionId, command: auction::Command) {
    let partition = grid.layout.partition_of(id.0);
    let (reply, _) = grid.apply(partition, Some(Command::Auction(command)), vec![]);
    assert!(matches!(reply, Some(Reply::Auction(Ok(_)))), "{reply:?}");
}

/// Creates an auction that ends in three hours, with these followers.
fn lot(grid: &mut TestGrid, number: u128, followers: &[UserId]) -> AuctionId {
    let auction_id = AuctionId(Uuid::from_u128(0xa000 + number));
    let item = NewItem {
        item_id: ItemId(grid_core::Slot::of(auction_id.0).mint(number)),
        name: "Vase".to_owned(),
        description: String::new(),
        category: String::new(),
        images: Vec::new(),
    };
    let auction = Box::new(NewAuction {
        auction_id,
        item: ItemChoice::New(item),
        title: "Vase".to_owned(),
        category: String::new(),
        currency: euro(),
        starting_price: 1,
        reserve_price: None,
        increments: vec![IncrementStep {
            from_price: 0,
            increment: 1,
        }],
        start_time: Timestamp::from_millis(grid.now),
        end_time: Timestamp::from_millis(grid.now + 3 * HOUR_MS),
        soft_close: None,
        withdrawal: WithdrawalPolicy::Forbidden,
    });
    run(
        grid,
        auction_id,
        auction::Command::CreateAuction {
            host: host(),
            auction,
        },
    );
    for follower in followers {
        let follow = Follow {
            auction_id: Some(auction_id),
            ..Follow::default()
        };
        grid.submit(*follower, follow.into()).expect("followed");
    }
    auction_id
}

/// Places one bid for each bidder in order, each higher than the last.
fn bid(grid: &mut TestGrid, auction_id: AuctionId, bidders: &[UserId]) {
    for bidder in bidders {
        let (bidder, amount) = (*bidder, i64::try_from(grid.now).expect("small"));
        run(
            grid,
            auction_id,
            auction::Command::PlaceBid {
                auction_id,
                bidder,
                amount,
            },
        );
    }
    wait(grid, 1);
}

/// The kinds of a user's in-app notifications, oldest first.
fn notifications(grid: &mut TestGrid, user: UserId) -> Vec<MailKind> {
    match grid.query(user, person::Query::News { user }.into()) {
        Answer::Person(person::Answer::News(own)) => {
            own.news.iter().rev().map(|one| one.kind).collect()
        }
        other => panic!("{other:?}"),
    }
}

fn with_accounts<const COUNT: usize>(mut grid: TestGrid) -> (TestGrid, [UserId; COUNT]) {
    let people = std::array::from_fn(|number| user(number as u128));
    for one in people {
        start_session(&mut grid, one, SESSION);
    }
    (grid, people)
}

#[test]
fn each_follower_of_a_lot_gets_their_own_notifications_once() {
    let (mut grid, [ann, ben, watcher, other]) = with_accounts(TestGrid::new());
    let lot = lot(&mut grid, 1, &[ann, ben, watcher]);
    bid(&mut grid, lot, &[ann, other]);
    assert_eq!(notifications(&mut grid, ann), [Outbid]);
    bid(&mut grid, lot, &[ann, other, ann, other, ann, other]);
    assert_eq!(
        notifications(&mut grid, ann),
        [Outbid],
        "she was notified within the pause"
    );
    wait(&mut grid, OUTBID_PAUSE_MS);
    assert_eq!(
        notifications(&mut grid, ann),
        [Outbid, Outbid],
        "she is still outbid"
    );
    bid(&mut grid, lot, &[ann, other, ann]);
    wait(&mut grid, OUTBID_PAUSE_MS);
    assert_eq!(
        notifications(&mut grid, ann),
        [Outbid, Outbid],
        "she leads again"
    );
    bid(&mut grid, lot, &[ben]);
    wait(
        &mut grid,
        3 * HOUR_MS - 2 * OUTBID_PAUSE_MS - LOT_REMINDER_MS / 2,
    );
    for _ in 0..2 {
        wait(&mut grid, LOT_REMINDER_MS);
    }
    assert_eq!(
        kinds(&mut grid, ann),
        [Outbid, Outbid, Outbid, LotEnding, Lost]
    );
    assert_eq!(kinds(&mut grid, ben), [LotEnding, Won]);
    assert_eq!(kinds(&mut grid, watcher), [LotEnding]);
    assert_eq!(kinds(&mut grid, other), []);
}

#[test]
fn outbid_mails_are_limited_per_hour_and_a_won_lot_is_always_mailed() {
    let (mut grid, [ann, ben]) = with_accounts(TestGrid::new());
    // The first notification of 100 lots is sent, and six more.
    for number in 0..110 {
        let lot = lot(&mut grid, number, &[ann]);
        bid(&mut grid, lot, &[ann, ben]);
    }
    assert_eq!(
        (
            notifications(&mut grid, ann).len(),
            kinds(&mut grid, ann).len()
        ),
        (50, 106)
    );
    let auction_id = lot(&mut grid, 110, &[ann]);
    bid(&mut grid, auction_id, &[ann]);
    let by = Actor::new(host(), false);
    run(
        &mut grid,
        auction_id,
        auction::Command::Close { auction_id, by },
    );
    wait(&mut grid, 5_000);
    assert_eq!(kinds(&mut grid, ann).last(), Some(&Won));
}

#[test]
fn a_browser_gets_unmuted_pushes_until_its_subscription_or_session_ends() {
    let (mut grid, [ann, ben]) = with_accounts(TestGrid::new());
    let partition = grid.layout.partition_of(ann.0);
    let mut lots = 0;
    let mut outbid = |grid: &mut TestGrid| {
        lots += 1;
        let lot = lot(grid, lots, &[ann]);
        bid(grid, lot, &[ann, ben]);
        let jobs = grid.state(partition).post().outbox().iter();
        let pushes = jobs.filter(|job| matches!(decode_task(&job.body), Some(Task::Push(_))));
        let numbers: Vec<u64> = pushes.map(|job| job.number).collect();
        for number in numbers.iter().copied() {
            let result = encode_result(&MailOutcome::Unknown);
            grid.apply(
                partition,
                None,
                vec![Delivery::Errand(JobUpdate::Done { number, result })],
            );
        }
        numbers.len()
    };
    let subscription = Subscription {
        endpoint: "https://push.example/1".to_owned(),
        p256dh: String::new(),
        auth: String::new(),
    };
    let subscribe = SetPush {
        subscription,
        session_id: Some(SESSION),
        stop: false,
    };
    let mute = |subjects: &[Subject]| SetPerson {
        muted_push: Some(subjects.iter().copied().collect()),
        ..SetPerson::default()
    };
    for _ in 0..2 {
        grid.submit(ann, subscribe.clone().into()).expect("stored");
    }
    grid.submit(ann, mute(&[Subject::Outbid]).into())
        .expect("muted");
    assert_eq!(outbid(&mut grid), 0);
    grid.submit(ann, mute(&[]).into()).expect("unmuted");
    assert_eq!(outbid(&mut grid), 1);
    assert_eq!(
        outbid(&mut grid),
        0,
        "the push service has dropped the subscription"
    );
    grid.submit(ann, subscribe.into()).expect("stored");
    send_account(&mut grid, ann, AccountCommand::EndSession(SESSION)).expect("ended");
    assert_eq!(outbid(&mut grid), 0);
}

#[test]
fn a_buyer_is_warned_before_a_hold_expires_and_a_ticket_keeps_its_name() {
    let (mut grid, [ann]) = with_accounts(grid_with_seats(4));
    let bought = buy(&mut grid, ann, &[1]);
    let hold_id = hold(&mut grid, ann, &[2]).expect("held");
    let until = check_out(&mut grid, ann, hold_id)
        .pay_until
        .expect("a payment deadline");
    grid.finish_job_of(EVENT.0, &checkout_opened());
    let follow = Follow {
        event_id: Some(EVENT),
        hold_id: Some(hold_id),
        ..Follow::default()
    };
    assert!(grid.submit(user(7), follow.into()).is_err(), "not theirs");
    grid.submit(ann, follow.into()).expect("followed");
    let unit = grid.state(grid.layout.partition_of(EVENT.0)).space();
    let reminder = until.0 - HOLD_REMINDER_MS;
    assert_eq!(unit.next_deadline(), Some(reminder));
    assert_eq!(
        unit.next_tick(),
        Some(reminder + 1_000),
        "it waits for an entry"
    );
    let left_ms = until.0.as_millis() - grid.now;
    wait(&mut grid, left_ms - 2 * HOLD_REMINDER_MS);
    assert_eq!(notifications(&mut grid, ann), [TicketsReady]);
    wait(&mut grid, 2 * HOLD_REMINDER_MS - 1_000);
    assert_eq!(notifications(&mut grid, ann), [TicketsReady, HoldEnding]);

    let name = Some("Ben Lee".to_owned());
    grid.submit(
        ann,
        SetPerson {
            name,
            ..SetPerson::default()
        }
        .into(),
    )
    .expect("set");
    let person = profile(&mut grid, ann, None).expect("own profile");
    let name_at = |seat| person.name_at(EVENT, seat).map(String::as_str);
    assert_eq!(
        (name_at(&bought.seats[0]), name_at("A-1-2")),
        (Some("Ann Lee"), Some("Ben Lee"))
    );
}
