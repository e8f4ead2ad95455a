//! A live sale with two rings. Every client is both a clerk and an online bidder, so actions and bids race for the same step.

use app_rules::auctions::auction::Actor;
use app_rules::auctions::saleroom::{self, LivePhase, LotNow, LotState, RingStatus, RingsQuery};
use app_rules::domains::{self, DomainQuery};
use app_rules::{Answer, Command, Moment, Named, Query, UserId};
use grid::simulation::WALL_EPOCH_MS;
use grid_core::{Space as _, Timestamp};
use serde_json::{Value, json};
use uuid::Uuid;

use super::market::{Draft, billing_details, euros, saleroom_command};
use super::shows::HOST;
use crate::history::Log;
use crate::random::Random;

pub(super) const SALE_ID: Uuid = Uuid::from_u128(0x700 + (2 << 64));
/// Few enough for some runs to end the sale and issue its invoices.
const LOTS: u64 = 12;
/// Each lot's starting price, in cents.
const START: u64 = 1_000;
/// Long enough for a leader to fail during a fair warning.
const GRACE_MS: u64 = 100;
/// The lots' planned end, after the start of the run. Only a clerk closes them.
const PLANNED_END_MS: u64 = 24 * 3_600_000;
/// The chance that a command ends a pause, or follows a fair warning with the hammer.
const MOVE_ON_PERCENT: u64 = 70;
/// The paddles that a clerk names. Some may not exist yet.
const PADDLES_MAX: u64 = 3;

/// Chooses a command by the committed state of the sale's partition, which may have changed when the command arrives.
pub(super) fn command(random: &mut Random, bidder: UserId, log: Option<&Log>) -> Command {
    let draft = match log.and_then(rings) {
        None => creation(),
        Some(rings) => match random.pick(&rings) {
            None => catalogue(),
            Some(ring) => match ring.current_lot {
                None => before_first_lot(random, bidder, ring),
                Some(now) => match now.live.map(|live| live.phase) {
                    Some(LivePhase::Waiting | LivePhase::Closed) | None => {
                        between_lots(random, bidder, ring, &now)
                    }
                    Some(phase) => on_open_lot(random, bidder, ring, (now, phase)),
                },
            },
        },
    };
    saleroom_command(SALE_ID, draft)
}

fn rings(log: &Log) -> Option<Vec<RingStatus>> {
    let query =
        DomainQuery::from(RingsQuery { sale_id: SALE_ID }).with_caller(Actor::new(HOST, true));
    match log.state().space().query(&Query::Domain(Named(query))) {
        Answer::Domain(Named(domains::Answer::Saleroom(saleroom::Answer::Rings(found)))) => {
            Some(found.rings)
        }
        _ => None,
    }
}

fn creation() -> Draft {
    let first_end = Moment(Timestamp::from_millis(WALL_EPOCH_MS + PLANNED_END_MS));
    let terms = json!({"title": "Live sale", "currency": "EUR", "first_end": first_end, "grace_ms": GRACE_MS, "issuer": billing_details()});
    (HOST, "Create", json!({"terms": terms, "seed": vec![7; 32]}))
}

fn catalogue() -> Draft {
    let lot = |label: u64| {
        let reserve = label.is_multiple_of(3).then(|| euros(1_300));
        json!({"label": label.to_string(), "title": "Clock", "closing": "live", "ring": 1 + label % 2, "start": euros(START), "reserve": reserve})
    };
    (
        HOST,
        "SetLots",
        json!({"lots": (1..=LOTS).map(lot).collect::<Vec<_>>()}),
    )
}

fn clerk(ring: &RingStatus, action: &str, mut fields: Value) -> Draft {
    fields["ring"] = json!(ring.ring);
    fields["step"] = json!(ring.step);
    fields["action"] = json!(action);
    (HOST, "RunRing", fields)
}

fn registration(bidder: UserId) -> Draft {
    (bidder, "Enrol", json!({"billing": billing_details()}))
}

fn absentee_bid(random: &mut Random, bidder: UserId) -> Draft {
    let (lot, maximum) = (random.between(1, LOTS), 100 * random.between(10, 16));
    if random.chance(25) {
        let paddle = random.between(1, PADDLES_MAX);
        return (
            HOST,
            "EnterWrittenBid",
            json!({"lot": lot, "paddle": paddle, "maximum": euros(maximum)}),
        );
    }
    (
        bidder,
        "Bid",
        json!({"lot": lot, "maximum": euros(maximum)}),
    )
}

/// Offers the lot's price, as a bidder does who has not seen the latest bid.
fn late_bid(bidder: UserId, now: &LotNow) -> Draft {
    let amount = now.price.map_or(euros(START), |price| json!(price));
    (
        bidder,
        "BidLive",
        json!({"lot": now.lot, "amount": amount, "step": now.step - 1}),
    )
}

fn before_first_lot(random: &mut Random, bidder: UserId, ring: &RingStatus) -> Draft {
    match random.between(0, 99) {
        0..25 => (HOST, "Publish", json!({})),
        25..60 => registration(bidder),
        60..65 => {
            let paddle = random
                .chance(50)
                .then(|| random.between(1, 2 * PADDLES_MAX));
            (
                HOST,
                "RegisterFloorBidder",
                json!({"billing": billing_details(), "paddle": paddle}),
            )
        }
        65..80 => absentee_bid(random, bidder),
        _ => clerk(ring, "open", json!({})),
    }
}

/// Changes the result of the ring's latest lot, or invoices its buyer.
fn back_office_command(random: &mut Random, now: &LotNow) -> Draft {
    let (lot, paddle) = (now.lot, random.between(1, PADDLES_MAX));
    match now.state {
        LotState::Sold if random.chance(40) => {
            (HOST, "InvoicePaddle", json!({"paddle": now.leader}))
        }
        LotState::Sold => (HOST, "ChangeBuyer", json!({"lot": lot, "paddle": paddle})),
        _ => (
            HOST,
            "SellLot",
            json!({"lot": lot, "paddle": paddle, "price": euros(START), "reason": "Agreed"}),
        ),
    }
}

fn between_lots(random: &mut Random, bidder: UserId, ring: &RingStatus, now: &LotNow) -> Draft {
    match random.between(0, 99) {
        0..6 => clerk(ring, "undo", json!({})),
        6..12 => clerk(ring, "reopen", json!({})),
        12..18 => clerk(ring, "sell", json!({})),
        18..30 => absentee_bid(random, bidder),
        30..36 => late_bid(bidder, now),
        36..54 => back_office_command(random, now),
        54..56 => clerk(ring, "keep_open", json!({})),
        _ if ring.waiting == 0 => clerk(ring, "end_sale", json!({})),
        _ => clerk(ring, "open", json!({})),
    }
}

fn on_open_lot(
    random: &mut Random,
    bidder: UserId,
    ring: &RingStatus,
    (now, phase): (LotNow, LivePhase),
) -> Draft {
    let paddle = random.between(1, PADDLES_MAX);
    let has_winner = now.leader.is_some() && now.reserve_met != Some(false);
    if phase != LivePhase::Open && random.chance(MOVE_ON_PERCENT) {
        return match phase {
            LivePhase::Paused => clerk(ring, "resume", json!({})),
            _ if !has_winner && random.chance(25) => {
                clerk(ring, "sell", json!({"reason": "Agreed"}))
            }
            _ if !has_winner => clerk(ring, "pass", json!({})),
            _ => clerk(
                ring,
                "sell",
                json!({"paddle": random.chance(35).then_some(paddle)}),
            ),
        };
    }
    match random.between(0, 99) {
        0..25 if now.leader.is_some() || random.chance(20) => {
            clerk(ring, "fair_warning", json!({}))
        }
        0..25 => registration(bidder),
        25..30 => late_bid(bidder, &now),
        30..33 => registration(bidder),
        33..36 => {
            let stale = RingStatus {
                step: ring.step - 1,
                ..ring.clone()
            };
            clerk(&stale, "sell", json!({}))
        }
        36..42 => clerk(ring, "undo", json!({})),
        42..44 => clerk(ring, "skip", json!({})),
        44..46 => clerk(ring, "pause", json!({})),
        46..49 => clerk(ring, "set_increment", json!({"amount": euros(50)})),
        49..59 => clerk(ring, "floor_bid", json!({})),
        59..65 => clerk(ring, "phone_bid", json!({"paddle": paddle})),
        _ => (
            bidder,
            "BidLive",
            json!({"lot": now.lot, "amount": now.ask, "step": now.step}),
        ),
    }
}
