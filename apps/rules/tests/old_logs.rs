//! Replays an auction log of an older build, and expects the same bytes, replies, changes and state.
//!
//! The hashes below were recorded with the build before estimates were added, at feature level 2. They must
//! never change: a log lives longer than a build.

use std::fmt::Write as _;

use app_rules::auctions::auction::{
    Actor, Change as AuctionChange, Command as AuctionCommand, IncrementStep, ItemChoice,
    NewAuction, NewItem, SoftClose, WithdrawalPolicy,
};
use app_rules::{AuctionId, BidId, Change, Command, Currency, ItemId, Unit, UserId};
use grid_core::{
    CommandRecord, Entry, IdempotencyKey, PartitionId, PartitionState, Slot, Timestamp, codec,
};
use sha2::{Digest, Sha256};
use uuid::Uuid;

const HOST: UserId = UserId(Uuid::from_u128(1));
/// The feature level of the recorded entries.
const OLD_LEVEL: u16 = 2;

fn new_item(number: u128) -> NewItem {
    NewItem {
        item_id: ItemId(Uuid::from_u128(number)),
        name: format!("Clock {number}"),
        description: "Brass\n\nEstimate: EUR 90.00 to 120.00".to_owned(),
        category: "clocks".to_owned(),
        images: vec!["https://example.org/1.jpg".to_owned()],
    }
}

/// Auction terms that use every field of that build.
fn terms(item: ItemChoice, item_id: u128, withdrawal: WithdrawalPolicy) -> NewAuction {
    let is_new = matches!(item, ItemChoice::New(_));
    NewAuction {
        auction_id: AuctionId(Slot::of(Uuid::from_u128(item_id)).mint(7 << 64)),
        item,
        title: "A clock".to_owned(),
        category: "clocks".to_owned(),
        currency: Currency::from_code("EUR").expect("known"),
        starting_price: 5_000,
        reserve_price: is_new.then_some(8_000),
        increments: vec![IncrementStep {
            from_price: 0,
            increment: 100,
        }],
        start_time: Timestamp::from_millis(1_000),
        end_time: Timestamp::from_millis(9_000),
        soft_close: is_new.then_some(SoftClose {
            window_ms: 2_000,
            extend_ms: 3_000,
            max_extensions: 2,
        }),
        withdrawal,
    }
}

fn history() -> Vec<Command> {
    let existing = ItemChoice::Existing(ItemId(Uuid::from_u128(10)));
    let first = terms(existing, 10, WithdrawalPolicy::WhileOpen);
    let second = terms(
        ItemChoice::New(new_item(20)),
        20,
        WithdrawalPolicy::Forbidden,
    );
    let ids = [first.auction_id, second.auction_id];
    let create = |auction| AuctionCommand::CreateAuction {
        host: HOST,
        auction: Box::new(auction),
    };
    let bid = |auction_id, bidder, amount| AuctionCommand::PlaceBid {
        auction_id,
        bidder: UserId(Uuid::from_u128(bidder)),
        amount,
    };
    let create_item = |number| AuctionCommand::CreateItem {
        owner: HOST,
        item: Box::new(new_item(number)),
    };
    let commands = vec![
        create_item(10),
        create(first),
        create(second),
        bid(ids[0], 101, 5_000),
        bid(ids[1], 102, 9_000),
        bid(ids[1], 101, 9_500),
        AuctionCommand::WithdrawBid {
            auction_id: ids[0],
            bid_id: BidId(Uuid::from_u128(1)),
            by: Actor::new(HOST, true),
        },
        // Meanwhile the auctions end.
        create_item(30),
        create_item(40),
    ];
    commands.into_iter().map(Command::Auction).collect()
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().fold(String::new(), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    })
}

#[test]
fn logs_from_before_the_estimates_give_the_same_state() {
    let mut state: PartitionState<Unit> = PartitionState::new(PartitionId(0));
    let mut log = Sha256::new();
    let mut changes = Sha256::new();
    let mut counts = [0; 4];
    for (index, command) in (1..).zip(history()) {
        let body = codec::encode(&command).expect("encodes");
        let mut entry = Entry::tick(Timestamp::from_millis(1_000 + index * 1_100), index.into());
        entry.rules = OLD_LEVEL;
        entry.commands.push(CommandRecord {
            key: IdempotencyKey(index.into()),
            fingerprint: 0,
            body: &body,
        });
        let bytes = entry.encode().expect("encodes");
        log.update(&bytes);
        let applied = state.apply(index, &bytes).expect("well-formed");
        for change in &applied.batch.changes {
            changes.update(codec::encode(change).expect("encodes"));
            let kind = match change {
                Change::Auction(AuctionChange::AuctionCreated { .. }) => 0,
                Change::Auction(AuctionChange::BidPlaced { .. }) => 1,
                Change::Auction(AuctionChange::AuctionExtended { .. }) => 2,
                Change::Auction(AuctionChange::AuctionEnded { .. }) => 3,
                _ => continue,
            };
            counts[kind] += 1;
        }
    }
    assert_eq!(counts, [2, 3, 1, 2], "created, bids, extended, ended");
    let found = [
        hex(&log.finalize()[..8]),
        hex(&changes.finalize()[..8]),
        state.hash().to_string(),
        state.view().digest().expect("encodes").to_string(),
    ];
    let recorded = [
        "a387f57fa1bccd40",
        "f2c4ac1779017bb2",
        "a8fbb79383f505da30f0a04e6e08177c141bfafe10b544c1230d5a6ec3d520d5",
        "ece02f163c2f77f649fd4c62e1a5f025e379d75567ab0f62e7a4c2bdff2bb127",
    ];
    assert_eq!(found, recorded, "log, changes, hash, digest");
}
