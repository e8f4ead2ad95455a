//! Feature level 24: the compact form of a bid on a lot, and merged outbid notifications.

use app_rules::accounts::person::MailKind::Outbid;
use app_rules::auctions::saleroom::{BidOnLot, LotState, PriceReason};
use app_rules::ids::Actor;
use app_rules::{Command, LEVEL_COMPACT_BIDS, Named, Reply, Unit, domains};
use grid_core::{Space as _, codec};
use serde_json::json;

use super::room::{HOST, HOUR_MS, Room, SALE};
use crate::declared::stored::Dice;
use crate::declared::test_grid::{TestGrid, money, restored, user};

fn room_at(feature_level: u16) -> Room {
    let mut grid = TestGrid::new();
    grid.rules = feature_level;
    let lots = [
        json!({"reserve": money(90_000)}),
        json!({"closing": "silent"}),
        json!({"closing": "live"}),
    ];
    let mut room = Room::on_grid(grid, &json!({}), &lots);
    (1..=2).for_each(|who| room.add_bidder(who, 5_000));
    room
}

fn issued(by: Actor, lot: u32, minor: i64, is_maximum: bool) -> domains::Issued {
    let bid = BidOnLot {
        sale_id: SALE,
        lot,
        amount: (!is_maximum).then(|| money(minor)),
        maximum: is_maximum.then(|| money(minor)),
        receipt: false,
    };
    domains::Issued {
        by,
        command: bid.into(),
    }
}

/// The two bidders take turns, and the second bids last.
fn bid_in_turns(room: &mut Room, lot: u32, rounds: std::ops::RangeInclusive<i64>) {
    for round in rounds {
        room.bid(1, lot, 20_000 * round);
        room.bid(2, lot, 20_000 * round + 10_000);
    }
}

fn advance(room: &mut Room, ms: u64) {
    room.grid.now += ms;
    room.deliver_all();
}

#[test]
fn both_forms_of_a_bid_have_the_same_effects() {
    let (mut named, mut compact) = (room_at(LEVEL_COMPACT_BIDS), room_at(LEVEL_COMPACT_BIDS));
    let (partition, mut dice, mut accepted) = (named.partition(), Dice(1), [0; 5]);
    for round in 0..400 {
        let who = [1, 2, 1, 2, 77, HOST][dice.roll(6) as usize];
        let mut by = Actor::new(user(who), dice.roll(9) == 0);
        by.lacks_host_role = dice.roll(2) == 0;
        let (lot, minor) = (dice.roll(5) as u32, 1_000 * (round + dice.roll(40) as i64));
        let bid = issued(by, lot, minor, dice.roll(2) == 0);
        let short = Command::of_domain(bid.clone(), LEVEL_COMPACT_BIDS);
        assert!(!Unit::is_known(LEVEL_COMPACT_BIDS - 1, &short));
        let (expected, expected_changes) =
            named
                .grid
                .apply(partition, Some(Command::Domain(Named(bid))), vec![]);
        let (reply, changes) = compact.grid.apply(partition, Some(short), vec![]);
        let stored: Reply = codec::decode(&codec::encode(&reply.unwrap()).unwrap()).unwrap();
        accepted[lot as usize] += u32::from(matches!(stored, Reply::LotBid(_)));
        assert_eq!(stored.into_domain(), expected.unwrap().into_domain());
        assert_eq!(changes, expected_changes);
    }
    assert!(
        accepted[1..=3].iter().all(|count| *count >= 5),
        "{accepted:?}"
    );
    let [named, compact] = [named, compact].map(|mut room| {
        let (view, mut bytes) = (room.grid.state(partition).space().view(), Vec::new());
        grid_core::SpaceView::encode_slot(&view, grid_core::Slot::of(SALE), &mut bytes).unwrap();
        bytes
    });
    assert!(named == compact, "the sales differ");
}

#[test]
fn the_compact_bytes_never_change() {
    let mut room = room_at(LEVEL_COMPACT_BIDS);
    let command = Command::of_domain(
        issued(Actor::new(user(1), true), 1, 95_000, true),
        LEVEL_COMPACT_BIDS,
    );
    let (reply, changes) = room
        .grid
        .apply(room.partition(), Some(command.clone()), vec![]);
    let mut hashed = Vec::new();
    Unit::encode_for_hash(LEVEL_COMPACT_BIDS, &changes[0], &mut hashed).unwrap();
    let all = [
        codec::encode(&command).unwrap(),
        codec::encode(&reply.unwrap()).unwrap(),
        hashed,
    ];
    let hex = all.map(|bytes| {
        bytes
            .iter()
            .map(|byte| format!("{byte:02x}"))
            .collect::<String>()
    });
    assert_eq!(
        hex,
        [
            "051000000000000000000000000000000002010000105a1e0000000000000000000000000000010001fc30e60200455552",
            "0601010001fc20bf02004555520104010101fc30e6020045555201fc00dd6d000101000100",
            "fa105a1e000000000000000000000000000001010001010001fc20bf02004555520104010101fc30e6020045555201fc00dd6d00010100"
        ]
    );

    let states = (0..).map_while(|index| codec::decode::<LotState>(&[index]).ok());
    let reasons = (0..).map_while(|index| codec::decode::<PriceReason>(&[index]).ok());
    assert_eq!(
        format!("{:?}", Vec::from_iter(states)),
        "[Open, HeldBack, Sold, Passed, Withdrawn, Unpaid]"
    );
    assert_eq!(
        format!("{:?}", Vec::from_iter(reasons)),
        "[Start, Bid, AboveNext, Earlier, Reserve, Doubled, SecondOffer, Agreed]"
    );
}

#[test]
fn repeated_outbid_notifications_are_merged_and_the_last_is_not_lost() {
    for lot in [1, 2] {
        let mut room = room_at(LEVEL_COMPACT_BIDS);
        bid_in_turns(&mut room, lot, 1..=4);
        room.grid.partitions = room.grid.partitions.iter().map(restored).collect();
        advance(&mut room, 9_000);
        assert_eq!((room.mails(1), room.mails(2)), (vec![Outbid], vec![Outbid]));
        advance(&mut room, 1_000);
        assert_eq!(room.mails(1), [Outbid; 2]);
        assert_eq!(room.mails(2), [Outbid], "this bidder leads again");
        advance(&mut room, 60_000);
        assert_eq!(room.mails(1), [Outbid; 2]);
        bid_in_turns(&mut room, lot, 5..=5);
        assert_eq!(room.mails(1), [Outbid; 3], "sent at once after a pause");
    }
}

#[test]
fn no_outbid_notification_waits_near_the_end_on_a_live_lot_or_below_level_24() {
    for (feature_level, lot, after_ms) in [
        (LEVEL_COMPACT_BIDS, 1, 2 * HOUR_MS - 25_000),
        (LEVEL_COMPACT_BIDS, 3, 0),
        (LEVEL_COMPACT_BIDS - 1, 1, 0),
    ] {
        let mut room = room_at(feature_level);
        advance(&mut room, after_ms);
        bid_in_turns(&mut room, lot, 1..=4);
        assert_eq!(
            room.mails(1),
            [Outbid; 4],
            "level {feature_level}, lot {lot}"
        );
    }
}

#[test]
fn a_withdrawn_lot_sends_no_deferred_outbid_notification() {
    let mut room = room_at(LEVEL_COMPACT_BIDS);
    bid_in_turns(&mut room, 1, 1..=2);
    room.run(HOST, "RunLot", json!({"lot": 1, "act": "withdraw"}));
    advance(&mut room, 20_000);
    assert_eq!(room.mails(1), [Outbid]);
}
