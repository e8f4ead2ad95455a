//! Sample changes for this crate's tests.

use std::sync::Arc;

use app_rules::auctions::auction::{self, NewAuction, NewItem, Outcome, WithdrawalPolicy};
use app_rules::ticketing::box_office::{
    self, NewEvent, ReleaseReason, Row, RowSeats, Section, SoldSeat,
};
use app_rules::{AuctionId, BidId, Change, Currency, EventId, HoldId, ItemId, TicketId, UserId};
use data_pump::schema::migrator;
use grid_core::Timestamp;
use sqlx::PgConnection;

pub(crate) use super::pump_fixtures::*;
use crate::Apps;

fn euro() -> Currency {
    Currency::from_code("EUR").expect("known")
}

pub(crate) fn item_created(item: u128, name: &str) -> Change {
    Change::Auction(auction::Change::ItemCreated {
        owner: UserId(id(1)),
        item: Box::new(NewItem {
            item_id: ItemId(id(item)),
            name: name.to_owned(),
            description: "a chair".to_owned(),
            category: "furniture".to_owned(),
            images: vec!["https://example.org/1.jpg".to_owned()],
        }),
    })
}

pub(crate) fn auction_created(auction: u128, item: u128) -> Change {
    Change::Auction(auction::Change::AuctionCreated {
        host: UserId(id(1)),
        item_id: ItemId(id(item)),
        auction: Box::new(NewAuction {
            auction_id: AuctionId(id(auction)),
            item: auction::ItemChoice::Existing(ItemId(id(item))).detailed(Some(
                auction::Details {
                    delivery: Some("Pick it up".to_owned()),
                },
            )),
            title: "Lot 1".to_owned(),
            category: "furniture".to_owned(),
            currency: euro(),
            starting_price: 10_000,
            reserve_price: Some(15_000),
            increments: Vec::new(),
            start_time: Timestamp::from_millis(START_MS),
            end_time: Timestamp::from_millis(START_MS + 60_000),
            soft_close: None,
            withdrawal: WithdrawalPolicy::WhileOpen,
        }),
    })
}

pub(crate) fn auction_started(auction: u128) -> Change {
    Change::Auction(auction::Change::AuctionStarted {
        auction_id: AuctionId(id(auction)),
        start_time: Timestamp::from_millis(START_MS + 500),
    })
}

pub(crate) fn bid_placed(auction: u128, bid: u128, amount: i64, bids: u32) -> Change {
    Change::Auction(auction::Change::BidPlaced {
        auction_id: AuctionId(id(auction)),
        bid_id: BidId(id(bid)),
        bidder: UserId(id(100 + bid % 7)),
        alias: (bid % 7) as u32 + 1,
        amount,
        minimum_next: amount + 100,
        bids,
        reserve_met: amount >= 15_000,
    })
}

pub(crate) fn bid_withdrawn(auction: u128, bid: u128, current: Option<i64>, bids: u32) -> Change {
    Change::Auction(auction::Change::BidWithdrawn {
        auction_id: AuctionId(id(auction)),
        bid_id: BidId(id(bid)),
        bidder: UserId(id(100 + bid % 7)),
        alias: (bid % 7) as u32 + 1,
        current_price: current,
        minimum_next: current.map_or(10_000, |price| price + 100),
        bids,
    })
}

pub(crate) fn auction_extended(auction: u128) -> Change {
    Change::Auction(auction::Change::AuctionExtended {
        auction_id: AuctionId(id(auction)),
        end_time: Timestamp::from_millis(START_MS + 90_000),
        extensions: 1,
    })
}

pub(crate) fn auction_sold(auction: u128, bid: u128, amount: i64) -> Change {
    Change::Auction(auction::Change::AuctionEnded {
        auction_id: AuctionId(id(auction)),
        outcome: Outcome::Sold {
            bid_id: BidId(id(bid)),
            winner: UserId(id(100 + bid % 7)),
            alias: (bid % 7) as u32 + 1,
            amount,
        },
    })
}

/// Section A with rows 1 and 2 of `seats` seats each, section B with a row of three named seats.
pub(crate) fn event_created(event: u128, seats: u32) -> Change {
    let row = |name: &str, seats| Row {
        name: name.to_owned(),
        seats,
    };
    Change::BoxOffice(box_office::Change::EventCreated {
        host: UserId(id(1)),
        event: Arc::new(NewEvent {
            event_id: EventId(id(event)),
            name: "Autumn concert".to_owned(),
            artist: "The Sextet".to_owned(),
            venue: "Old Hall".to_owned(),
            starts_at: Timestamp::from_millis(START_MS + 86_400_000),
            on_sale_at: Timestamp::from_millis(START_MS),
            currency: euro(),
            max_seats_per_buyer: 8,
            hold_ms: 300_000,
            sections: vec![
                Section {
                    name: "A".to_owned(),
                    price: 8_950,
                    rows: vec![
                        row("1", RowSeats::Count(seats)),
                        row("2", RowSeats::Count(seats)),
                    ],
                },
                Section {
                    name: "B".to_owned(),
                    price: 4_500,
                    rows: vec![row(
                        "X",
                        RowSeats::Labels(["L", "M", "R"].map(str::to_owned).to_vec()),
                    )],
                },
            ],
        }),
    })
}

pub(crate) fn seats_held(event: u128, hold: u128, seats: &[u32]) -> Change {
    Change::BoxOffice(box_office::Change::SeatsHeld {
        event_id: EventId(id(event)),
        hold_id: HoldId(id(hold)),
        buyer: UserId(id(1_000 + hold)),
        seats: seats.iter().copied().collect(),
        expires_at: Timestamp::from_millis(START_MS + 300_000),
    })
}

/// Extends a hold for payment, to ten minutes after `START_MS`.
pub(crate) fn hold_lengthened(event: u128, hold: u128) -> Change {
    Change::BoxOffice(box_office::Change::HoldLengthened {
        event_id: EventId(id(event)),
        hold_id: HoldId(id(hold)),
        buyer: UserId(id(1_000 + hold)),
        expires_at: Timestamp::from_millis(START_MS + 600_000),
    })
}

pub(crate) fn seats_expired(event: u128, hold: u128, seats: &[u32]) -> Change {
    Change::BoxOffice(box_office::Change::SeatsReleased {
        event_id: EventId(id(event)),
        hold_id: HoldId(id(hold)),
        buyer: UserId(id(1_000 + hold)),
        seats: seats.iter().copied().collect(),
        reason: ReleaseReason::Expired,
    })
}

pub(crate) fn seats_sold(event: u128, hold: u128, seats: &[u32], payment: &str) -> Change {
    Change::BoxOffice(box_office::Change::SeatsSold {
        event_id: EventId(id(event)),
        hold_id: HoldId(id(hold)),
        buyer: UserId(id(1_000 + hold)),
        payment_reference: payment.into(),
        tickets: seats
            .iter()
            .map(|&seat| SoldSeat {
                ticket_id: TicketId(id(hold * 1_000_000 + u128::from(seat))),
                seat,
                price: 8_950,
            })
            .collect(),
    })
}

/// A small sale: an event with seven seats, an auction with three bids.
pub(crate) fn sale() -> Vec<Entry> {
    vec![
        entry(1, vec![event_created(5, 2), seats_held(5, 20, &[6])]),
        entry(2, vec![seats_held(5, 21, &[0, 1]), seats_held(5, 22, &[4])]),
        entry(3, vec![seats_expired(5, 22, &[4]), seats_held(5, 23, &[4])]),
        entry(4, vec![seats_sold(5, 21, &[0, 1], "pay-1")]),
        entry(6, vec![item_created(2, "Chair"), auction_created(3, 2)]),
        entry(7, vec![auction_started(3), bid_placed(3, 11, 10_000, 1)]),
        entry(8, vec![bid_placed(3, 12, 15_000, 2)]),
        entry(9, vec![bid_placed(3, 13, 16_000, 3)]),
        entry(10, vec![bid_withdrawn(3, 13, Some(15_000), 2)]),
        entry(12, vec![auction_sold(3, 12, 15_000)]),
    ]
}

/// Every row of every table that the pump fills, as text.
pub(crate) async fn contents(connection: &mut PgConnection) -> Vec<String> {
    sqlx::query_scalar(
        "SELECT 'change ' || c::text FROM changes c
         UNION ALL SELECT 'item ' || t::text FROM items t
         UNION ALL SELECT 'auction ' || t::text FROM auctions t
         UNION ALL SELECT 'bid ' || t::text FROM bids t
         UNION ALL SELECT 'event ' || t::text FROM events t
         UNION ALL SELECT 'seat ' || t::text FROM seats t
         UNION ALL SELECT 'hold ' || t::text FROM holds t
         UNION ALL SELECT 'ticket ' || t::text FROM tickets t
         UNION ALL SELECT 'dead letter ' || t::text FROM dead_letter t
         ORDER BY 1",
    )
    .fetch_all(connection)
    .await
    .expect("read")
}

/// Migrates up to `version`, as an older build would. Creates no report views.
pub(crate) async fn migrate_to(
    connection: &mut PgConnection,
    version: i64,
) -> Result<(), sqlx::migrate::MigrateError> {
    let all = migrator(&Apps);
    let older = all.iter().filter(|migration| migration.version <= version);
    sqlx::migrate::Migrator::with_migrations(older.cloned().collect())
        .run_direct(None, &mut *connection, false)
        .await
}
