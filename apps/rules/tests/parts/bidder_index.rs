//! The index of bids by bidder.

use app_rules::internals::{BUFFERED_BIDS_MAX, BidderIndex, SHARED_BIDS_MAX};
use app_rules::{AuctionId, UserId};
use grid_core::Timestamp;
use uuid::Uuid;

#[test]
fn buffered_bids_are_listed_with_those_in_the_tree() {
    let user = |position: u32| UserId(Uuid::from_u128((position % 3).into()));
    let (auction_id, count) = (AuctionId(Uuid::nil()), BUFFERED_BIDS_MAX as u32 + 10);
    let mut index = BidderIndex::default();
    for position in 0..count {
        index.add_bid(user(position), Timestamp::ZERO, auction_id, position);
    }
    assert_eq!(index.buffered.len(), 10);
    let expected = (0..count).step_by(3).rev().take(20);
    assert!(
        index
            .newest(user(0), 20)
            .map(|(_, position)| position)
            .eq(expected)
    );
}

#[test]
fn early_and_late_bids_of_all_auctions_are_listed_by_time() {
    let [ann, bob] = [1, 2].map(|number| UserId(Uuid::from_u128(number)));
    let [large, small] = [1, 2].map(|number| AuctionId(Uuid::from_u128(number)));
    let (mut index, late) = (BidderIndex::default(), SHARED_BIDS_MAX as u32);
    let bids = [
        (ann, large, late - 1),
        (ann, large, late),
        (bob, large, late + 1),
        (ann, small, 0),
        (ann, large, late + 2),
    ];
    for (at, (bidder, auction_id, position)) in (1..).zip(bids) {
        index.add_bid(bidder, Timestamp::from_millis(at), auction_id, position);
    }
    let all = [
        (large, late + 2),
        (small, 0),
        (large, late),
        (large, late - 1),
    ];
    for limit in 0..=all.len() {
        assert_eq!(index.newest(ann, limit).collect::<Vec<_>>(), all[..limit]);
    }
    assert!(index.newest(bob, 10).eq([(large, late + 1)]));
}
