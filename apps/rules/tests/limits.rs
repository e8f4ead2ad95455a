//! Limits that the scripts do not reach: a tick that fires only some due deadlines, the
//! record of expired holds, damaged slots, and lists that are read in several parts.

use app_rules::auctions::auction::{self, IncrementStep, ItemChoice, NewAuction, NewItem, Status};
use app_rules::ticketing::box_office::{
    self, EXPIRED_HOLDS_KEPT, NewEvent, Row, RowSeats, Section,
};
use app_rules::{
    Answer, AuctionId, Change, Command, Currency, EventId, HoldId, ItemId, Query, Reply, Unit,
    UserId,
};
use grid_core::entry::LEVEL_FIRST;
use grid_core::{ApplyContext, Part, PartitionId, Slot, Space as _, SpaceView as _, Timestamp};
use uuid::Uuid;

const HOLD_MS: u64 = 10;

/// A unit with a log position of its own.
#[derive(Default)]
struct Driver {
    unit: Unit,
    index: u64,
    changes: Vec<Change>,
}

impl Driver {
    fn context(&mut self, now_ms: u64) -> (&mut Unit, ApplyContext<'_, Change>) {
        self.index += 1;
        let now = Timestamp::from_millis(now_ms);
        let (index, entropy) = (self.index, u128::from(self.index));
        let context = ApplyContext::new(
            LEVEL_FIRST,
            now,
            PartitionId(0),
            index,
            entropy,
            &mut self.changes,
        );
        (&mut self.unit, context)
    }

    fn apply(&mut self, now_ms: u64, command: Command) -> Reply {
        let (unit, mut context) = self.context(now_ms);
        unit.apply(&mut context, command)
    }

    fn fire_due(&mut self, now_ms: u64, limit: usize) {
        let (unit, mut context) = self.context(now_ms);
        unit.fire_due(&mut context, limit);
    }

    fn hold(&mut self, now_ms: u64, seat: &str) -> Result<HoldId, box_office::Rejection> {
        let command = box_office::Command::HoldSeats {
            event_id: event_id(),
            buyer: user(1),
            seats: vec![seat.to_owned()],
        };
        match self.apply(now_ms, Command::BoxOffice(command)) {
            Reply::BoxOffice(Ok(box_office::Reply::Held { hold_id, .. })) => Ok(hold_id),
            Reply::BoxOffice(Err(rejection)) => Err(rejection),
            other => panic!("not an answer to a hold: {other:?}"),
        }
    }

    fn confirm(&mut self, now_ms: u64, hold_id: HoldId) -> Reply {
        let command = box_office::Command::Confirm {
            event_id: event_id(),
            hold_id,
            buyer: user(1),
            payment_reference: "paid".to_owned(),
        };
        self.apply(now_ms, Command::BoxOffice(command))
    }
}

fn user(number: u128) -> UserId {
    UserId(Uuid::from_u128(number))
}

fn event_id() -> EventId {
    EventId(Uuid::from_u128(0xe))
}

fn euro() -> Currency {
    Currency::from_code("EUR").expect("known")
}

fn create_event() -> Command {
    let event = NewEvent {
        event_id: event_id(),
        name: "gig".to_owned(),
        artist: String::new(),
        venue: String::new(),
        starts_at: Timestamp::ZERO,
        on_sale_at: Timestamp::ZERO,
        currency: euro(),
        max_seats_per_buyer: 10,
        hold_ms: HOLD_MS,
        sections: vec![Section {
            name: "A".to_owned(),
            price: 100,
            rows: vec![Row {
                name: "R".to_owned(),
                seats: RowSeats::Count(5),
            }],
        }],
    };
    Command::BoxOffice(box_office::Command::CreateEvent {
        host: user(0),
        event: Box::new(event),
    })
}

fn create_auction(number: u128, end_ms: u64) -> (AuctionId, Command) {
    let item_id = ItemId(Uuid::from_u128(number));
    let auction_id = AuctionId(Slot::of(item_id.0).mint(number));
    let auction = NewAuction {
        auction_id,
        item: ItemChoice::New(NewItem {
            item_id,
            name: "lamp".to_owned(),
            description: String::new(),
            category: String::new(),
            images: Vec::new(),
        }),
        title: "lamp".to_owned(),
        category: String::new(),
        currency: euro(),
        starting_price: 1,
        reserve_price: None,
        increments: vec![IncrementStep {
            from_price: 0,
            increment: 1,
        }],
        start_time: Timestamp::ZERO,
        end_time: Timestamp::from_millis(end_ms),
        soft_close: None,
        withdrawal: auction::WithdrawalPolicy::Forbidden,
    };
    let host = user(0);
    let command = auction::Command::CreateAuction {
        host,
        auction: Box::new(auction),
    };
    (auction_id, Command::Auction(command))
}

#[test]
fn a_tick_fires_the_earliest_up_to_its_limit() {
    let mut driver = Driver::default();
    for number in 1..=5 {
        let (_, command) = create_auction(number, 100 - number as u64);
        driver.apply(0, command);
    }
    driver.fire_due(1_000, 2);
    assert_eq!(
        driver.unit.next_deadline(),
        Some(Timestamp::from_millis(97))
    );
    driver.fire_due(1_000, 2);
    assert_eq!(
        driver.unit.next_deadline(),
        Some(Timestamp::from_millis(99))
    );
    driver.fire_due(1_000, 2);
    assert_eq!(driver.unit.next_deadline(), None);
    assert_eq!(driver.unit.check_invariants(), Ok(()));
}

#[test]
fn a_late_bid_is_rejected_before_its_tick() {
    let mut driver = Driver::default();
    let (auction_id, command) = create_auction(1, 100);
    driver.apply(0, command);
    let bid = auction::Command::PlaceBid {
        auction_id,
        bidder: user(1),
        amount: 10,
    };
    let reply = driver.apply(100, Command::Auction(bid));
    let status = Status::Ended;
    assert_eq!(
        reply,
        Reply::Auction(Err(auction::Rejection::NotOpen { status }))
    );
    assert!(matches!(
        driver.changes.last(),
        Some(Change::Auction(auction::Change::AuctionEnded { .. }))
    ));
}

#[test]
fn an_expired_hold_is_rejected_before_its_tick() {
    let mut driver = Driver::default();
    driver.apply(0, create_event());
    let hold_id = driver.hold(0, "A-R-1").expect("free");
    let expired = Reply::BoxOffice(Err(box_office::Rejection::HoldExpired));
    assert_eq!(driver.confirm(HOLD_MS, hold_id), expired);
    driver.fire_due(HOLD_MS, 1);
    assert_eq!(driver.confirm(HOLD_MS, hold_id), expired);
}

#[test]
fn the_oldest_expired_hold_is_forgotten_first() {
    let mut driver = Driver::default();
    driver.apply(0, create_event());
    let mut holds = Vec::new();
    let mut now_ms = 0;
    for _ in 0..=EXPIRED_HOLDS_KEPT {
        holds.push(driver.hold(now_ms, "A-R-1").expect("returned before"));
        now_ms += HOLD_MS;
        driver.fire_due(now_ms, 1);
    }
    let rejection = |reply| match reply {
        Reply::BoxOffice(Err(rejection)) => rejection,
        other => panic!("confirmed after expiry: {other:?}"),
    };
    let first = rejection(driver.confirm(now_ms, holds[0]));
    assert_eq!(first, box_office::Rejection::HoldNotFound);
    let second = rejection(driver.confirm(now_ms, holds[1]));
    assert_eq!(second, box_office::Rejection::HoldExpired);
    assert_eq!(driver.unit.check_invariants(), Ok(()));
}

#[test]
fn a_view_does_not_see_later_changes() {
    let mut driver = Driver::default();
    driver.apply(0, create_event());
    let slot = Slot::of(event_id().0);
    let encode = |unit: &Unit| {
        let mut bytes = Vec::new();
        let encoded = unit.view().encode_slot(slot, &mut bytes);
        encoded.expect("the state can be encoded");
        bytes
    };
    let before = encode(&driver.unit);
    let view = driver.unit.view();
    driver.hold(0, "A-R-1").expect("free");
    let mut seen = Vec::new();
    view.encode_slot(slot, &mut seen).expect("as before");
    assert_eq!(seen, before);
    assert_ne!(encode(&driver.unit), before);
}

#[test]
fn a_truncated_or_padded_slot_is_rejected_and_a_flipped_bit_never_panics() {
    let mut driver = Driver::default();
    driver.apply(0, create_event());
    driver.hold(0, "A-R-1").expect("free");
    let (auction_id, command) = create_auction(1, 100);
    driver.apply(0, command);
    for slot in [Slot::of(event_id().0), Slot::of(auction_id.0)] {
        let mut bytes = Vec::new();
        let encoded = driver.unit.view().encode_slot(slot, &mut bytes);
        encoded.expect("the state can be encoded");
        assert!(Unit::default().restore_slot(slot, &bytes).is_ok());
        for len in 0..bytes.len() {
            assert!(
                Unit::default().restore_slot(slot, &bytes[..len]).is_err(),
                "{len}"
            );
        }
        // A flipped bit may give an error or another state, but never a panic.
        for place in 0..bytes.len() {
            for bit in 0..8 {
                let mut flipped = bytes.clone();
                flipped[place] ^= 1 << bit;
                let _ = Unit::default().restore_slot(slot, &flipped);
            }
        }
        bytes.push(0);
        assert!(Unit::default().restore_slot(slot, &bytes).is_err());
    }
}

#[test]
fn a_slot_with_a_bid_by_an_unknown_bidder_is_not_restored() {
    let mut driver = Driver::default();
    let (auction_id, command) = create_auction(1, 100);
    driver.apply(0, command);
    let bid = auction::Command::PlaceBid {
        auction_id,
        bidder: user(1),
        amount: 10,
    };
    let reply = driver.apply(1, Command::Auction(bid));
    let Reply::Auction(Ok(auction::Reply::BidPlaced { bid_id, .. })) = reply else {
        panic!("{reply:?}");
    };
    let slot = Slot::of(auction_id.0);
    let mut bytes = Vec::new();
    let encoded = driver.unit.view().encode_slot(slot, &mut bytes);
    encoded.expect("the state can be encoded");
    let mut places = bytes.windows(16);
    let bid_at = places.position(|place| place == bid_id.0.as_bytes());
    // Its bidder's number follows.
    let bidder = &mut bytes[bid_at.expect("the bid is encoded") + 16];
    assert_eq!(std::mem::replace(bidder, 7), 1);
    let rejected = Unit::default().restore_slot(slot, &bytes);
    let rejected = rejected.expect_err("no bidder has that number").to_string();
    let expected = format!("auction {auction_id}: bid {bid_id} is by bidder 7 of 1");
    assert!(rejected.ends_with(&expected), "{rejected}");
}

/// Creates auctions, every hundredth with "Glass" in its title, and returns their sorted IDs.
fn many_auctions(count: u128) -> (Driver, Vec<AuctionId>) {
    let mut driver = Driver::default();
    let mut ids = Vec::new();
    for number in 1..=count {
        let (auction_id, command) = create_auction(number, 1_000_000);
        let Command::Auction(auction::Command::CreateAuction { host, mut auction }) = command
        else {
            panic!("not an auction: {command:?}");
        };
        if number % 100 == 0 {
            auction.title = format!("Glass {number}");
        }
        if let ItemChoice::New(item) = &mut auction.item {
            item.description = "long".repeat(100);
        }
        driver.apply(
            0,
            Command::Auction(auction::Command::CreateAuction { host, auction }),
        );
        ids.push(auction_id);
    }
    ids.sort_unstable();
    (driver, ids)
}

fn listed(answer: &Answer) -> Vec<AuctionId> {
    match answer {
        Answer::Auction(auction::Answer::Auctions(rows)) => {
            rows.iter().map(|row| row.terms.auction_id).collect()
        }
        other => panic!("no list of auctions: {other:?}"),
    }
}

fn auctions(text: Option<&str>, status: Option<Status>, limit: usize) -> Query {
    Query::Auction(auction::Query::Auctions {
        status,
        category: None,
        text: text.map(str::to_owned),
        after: None,
        limit,
    })
}

#[test]
fn each_part_of_a_query_is_bounded_and_the_list_is_complete() {
    let (mut driver, ids) = many_auctions(2_000);
    let all = auctions(None, None, 1_000);
    let Part {
        answer,
        looked_upto,
    } = driver.unit.query_part(&all, None);
    let first_rows = listed(&answer);
    assert!(
        first_rows.len() < 500,
        "{} rows in one part",
        first_rows.len()
    );
    assert_eq!(looked_upto, first_rows.last().map(|id| id.0.as_u128()));

    // The state changes between two parts. Rows that were already read stay as they were.
    let (late, command) = create_auction(0xffff, 1_000_000);
    driver.apply(1, command);
    let mut part = Part {
        answer,
        looked_upto,
    };
    while part.looked_upto.is_some() {
        part = driver.unit.query_part(&all, Some(part));
    }
    let mut rows = listed(&part.answer);
    rows.retain(|id| *id != late);
    assert_eq!(rows, ids[..rows.len()]);
    assert!(rows.len() >= 999, "{}", rows.len());
    assert_eq!(driver.unit.check_invariants(), Ok(()));
}

#[test]
fn a_selective_search_finishes_in_one_part() {
    let (driver, _) = many_auctions(2_000);
    let rows_in_one_part = |query: &Query| {
        let part = driver.unit.query_part(query, None);
        assert_eq!(part.looked_upto, None, "{query:?}");
        listed(&part.answer).len()
    };
    assert_eq!(rows_in_one_part(&auctions(Some("GLASS"), None, 100)), 20);
    assert_eq!(
        rows_in_one_part(&auctions(Some("glass 1900"), None, 100)),
        1
    );
    assert_eq!(rows_in_one_part(&auctions(Some("nothing"), None, 100)), 0);
    assert_eq!(
        rows_in_one_part(&auctions(None, Some(Status::Cancelled), 100)),
        0
    );
}

#[test]
fn a_list_of_auctions_copies_nothing_of_their_items() {
    let (driver, _) = many_auctions(1);
    let answer = driver.unit.query(&auctions(None, None, 1));
    let Answer::Auction(auction::Answer::Auctions(rows)) = answer else {
        panic!("no list of auctions: {answer:?}");
    };
    assert_eq!(rows[0].terms.item, ItemChoice::Existing(rows[0].item_id));
}
