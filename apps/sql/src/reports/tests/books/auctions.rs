//! Single auctions, and the figures of bidding that they share with the lots of sales.

use serde_json::{Value, json};
use uuid::Uuid;

use super::driver::{Driver, HOST, euros, moment};
use super::expected::{Expected, minute, percent};

/// The starting price, in cents. All prices are multiples of it, so no tax or commission needs rounding.
pub(super) const START: i64 = 12_000;
pub(super) const ESTIMATE: (i64, i64) = (2 * START, 3 * START);

pub(super) struct Bid {
    pub(super) at: u64,
    pub(super) bidder: Uuid,
    pub(super) amount: i64,
    pub(super) is_withdrawn: bool,
}

/// The bidding on one auction or lot.
#[derive(Default)]
pub(super) struct Bidding {
    pub(super) bids: Vec<Bid>,
    pub(super) reserve: i64,
    pub(super) ends_at: u64,
}

/// A lot's state, and its buyer or best bidder with the price.
pub(super) type Status = (&'static str, Option<(Uuid, i64)>);

impl Bidding {
    pub(super) fn new(grid: &mut Driver, ends_at: u64) -> Self {
        Self {
            bids: Vec::new(),
            reserve: grid.pick(&[START, START, START, 100 * START]),
            ends_at,
        }
    }

    pub(super) fn lead(&self) -> Option<(Uuid, i64)> {
        self.bids
            .iter()
            .rfind(|bid| !bid.is_withdrawn)
            .map(|bid| (bid.bidder, bid.amount))
    }

    /// Records a bid above all earlier ones, and returns its amount; `None` if the bidder leads.
    pub(super) fn raise(&mut self, at: u64, bidder: Uuid) -> Option<i64> {
        if self.lead().is_some_and(|(leader, _)| leader == bidder) {
            return None;
        }
        let amount = START * (self.bids.len() as i64 + 1);
        self.bids.push(Bid {
            at,
            bidder,
            amount,
            is_withdrawn: false,
        });
        Some(amount)
    }

    pub(super) fn status(&self, has_ended: bool) -> Status {
        let state = match self.lead() {
            _ if !has_ended => "open",
            Some((_, price)) if price >= self.reserve => "sold",
            _ => "passed",
        };
        (state, self.lead())
    }

    pub(super) fn standing(&self, bid: &Bid, (state, lead): Status) -> &'static str {
        let is_leaders =
            |bid: &&Bid| !bid.is_withdrawn && lead.is_some_and(|(leader, _)| leader == bid.bidder);
        match state {
            _ if bid.is_withdrawn => "withdrawn",
            _ if self
                .bids
                .iter()
                .rfind(is_leaders)
                .is_none_or(|best| best.amount != bid.amount) =>
            {
                "outbid"
            }
            "sold" => "won",
            "open" => "leads",
            _ => "not sold",
        }
    }

    /// `key` has the `auction_id`, `sale_id` and `label`.
    pub(super) fn expect(&self, expected: &mut Expected, key: &Value, (state, lead): Status) {
        let (low, high) = ESTIMATE;
        let (leader, price) = lead.unzip();
        let (is_lot, hammer) = (
            key["auction_id"].is_null(),
            price.filter(|_| state == "sold"),
        );
        let row = expected
            .row("all_lots", key.clone())
            .set("state", state)
            .set("leader", leader);
        row.money("estimate_low", low)
            .money("estimate_high", high)
            .money("start", START);
        row.money("price", price.unwrap_or(0));
        row.set(
            "bids",
            self.bids
                .iter()
                .filter(|bid| is_lot || !bid.is_withdrawn)
                .count(),
        );
        if matches!(state, "sold" | "passed" | "unpaid") {
            let row = expected.row("hammer_against_estimate", key.clone());
            row.money("estimate_low", low)
                .money("estimate_high", high)
                .money("hammer", hammer.unwrap_or(0));
            row.set(
                "percent_of_middle",
                percent(2 * hammer.unwrap_or(0), low + high),
            );
        }
        let mut bidders: Vec<_> = self
            .bids
            .iter()
            .map(|bid| bid.bidder)
            .chain(hammer.and(leader))
            .collect();
        bidders.sort_unstable();
        bidders.dedup();
        for bidder in bidders {
            let row = expected.row("bidder_activity", json!({"bidder": bidder}));
            row.add("auctions", 1)
                .add("lots", is_lot)
                .distinct("hosts", HOST);
            match hammer {
                Some(hammer) if leader == Some(bidder) => row
                    .add("won", 1)
                    .money("spent", hammer)
                    .highest("highest_bid", hammer),
                _ => row.add("lost", hammer.is_some()),
            };
            for bid in self.bids.iter().filter(|bid| bid.bidder == bidder) {
                row.add("bids", 1)
                    .add("withdrawn", bid.is_withdrawn)
                    .highest("highest_bid", bid.amount);
                row.add("last_minute_bids", bid.at + 60_000 > self.ends_at);
            }
        }
    }
}

/// `key` has the `auction_id` and `sale_id`.
pub(super) fn expect_minutes(expected: &mut Expected, mut key: Value, mut bids: Vec<&Bid>) {
    bids.sort_by_key(|bid| bid.at);
    for (so_far, bid) in (1..).zip(bids) {
        key["minute"] = minute(bid.at);
        let row = expected
            .row("bids_by_minute", key.clone())
            .add("bids", 1)
            .set("bids_so_far", so_far);
        row.add("withdrawn", bid.is_withdrawn)
            .distinct("bidders", bid.bidder)
            .highest("highest_bid", bid.amount);
    }
}

pub(super) struct Auction {
    id: Uuid,
    bidding: Bidding,
}

impl Auction {
    pub(super) fn create(grid: &mut Driver) -> Self {
        let (id, bidding) = (grid.new_id(), Bidding::new(grid, grid.now + 300_000));
        let item = json!({"item_id": id, "name": "Vase", "description": "", "category": "art", "images": []});
        let auction = json!({"auction_id": id, "item": {"NewEstimated": [item, {"low": ESTIMATE.0, "high": ESTIMATE.1}]},
            "title": "Vase", "category": "art", "currency": euros(0).currency, "starting_price": START, "reserve_price": bidding.reserve,
            "increments": [{"from_price": 0, "increment": 100}], "start_time": grid.now, "end_time": bidding.ends_at, "withdrawal": "WhileOpen"});
        grid.call(
            HOST,
            "Auction/CreateAuction",
            json!({"host": HOST, "auction": auction}),
        );
        Self { id, bidding }
    }

    pub(super) fn step(&mut self, grid: &mut Driver) {
        let bidder = grid.any_customer();
        if grid.now < self.bidding.ends_at
            && let Some(amount) = self.bidding.raise(grid.now, bidder)
        {
            let placed = grid.call(
                bidder,
                "Auction/PlaceBid",
                json!({"auction_id": self.id, "bidder": bidder, "amount": amount}),
            );
            if grid.one_in(4) {
                let by = json!({"user": bidder, "is_manager": false});
                grid.call(
                    bidder,
                    "Auction/WithdrawBid",
                    json!({"auction_id": self.id, "bid_id": placed["bid_id"], "by": by}),
                );
                self.bidding
                    .bids
                    .last_mut()
                    .expect("just placed")
                    .is_withdrawn = true;
            }
        }
    }

    pub(super) fn expect(&self, now: u64, expected: &mut Expected) {
        let Self { id, bidding } = self;
        let status @ (state, lead) = bidding.status(bidding.ends_at <= now);
        bidding.expect(
            expected,
            &json!({"auction_id": id, "sale_id": null, "label": null}),
            status,
        );
        expect_minutes(
            expected,
            json!({"auction_id": id, "sale_id": null}),
            bidding.bids.iter().collect(),
        );
        for (number, bid) in (1..).zip(&bidding.bids) {
            let key = json!({"auction_id": id, "number": number, "at": moment(bid.at), "bidder": bid.bidder});
            expected
                .row("bid_history", key)
                .money("amount", bid.amount)
                .set("standing", bidding.standing(bid, status));
        }
        let row = expected
            .row("auction_results", json!({"auction_id": id}))
            .money("starting_price", START);
        for bid in bidding.bids.iter().filter(|bid| !bid.is_withdrawn) {
            row.add("bids", 1).highest("highest_bid", bid.amount);
        }
        if let ("sold", Some((winner, price))) = (state, lead) {
            row.money("sold_for", price).set("winner", winner);
        }
    }
}
