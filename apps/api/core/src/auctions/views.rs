//! Converts the grid's responses to API resources and replies. Only the host sees the reserve price, and a
//! bidder's user ID is replaced by their alias.

use app_rules::auctions::auction::{self, NotSoldReason, Outcome};
use app_rules::{Currency, UserId};
use gateway::convert::time;

use crate::convert::{alias, money, status};
use crate::protocol::view;

/// `own` marks the outcome for the winner.
pub fn outcome(outcome: &Outcome, currency: Currency, own: bool) -> view::OutcomeView {
    match *outcome {
        Outcome::Sold {
            bid_id,
            alias: number,
            amount,
            ..
        } => view::OutcomeView::Sold {
            sold: true,
            winner: alias(number),
            amount: money(amount, currency),
            bid_id: bid_id.0,
            own,
        },
        Outcome::NotSold { reason } => view::OutcomeView::NotSold {
            sold: false,
            reason: match reason {
                NotSoldReason::NoBids => "no_bids",
                NotSoldReason::ReserveNotMet => "reserve_not_met",
                NotSoldReason::Passed => "passed",
            },
            own,
        },
    }
}

/// An auction as `viewer` may see it.
pub fn auction(auction: auction::AuctionView, viewer: Option<UserId>) -> view::AuctionView {
    let terms = auction.terms;
    let currency = terms.currency;
    let is_host = viewer == Some(auction.host);
    view::AuctionView {
        auction_id: terms.auction_id.0,
        item_id: auction.item_id.0,
        host_id: auction.host.0,
        title: terms.title,
        category: terms.category,
        currency: currency.code().to_owned(),
        status: status(auction.status),
        starting_price: money(terms.starting_price, currency),
        current_price: auction.current_price.map(|price| money(price, currency)),
        minimum_next: money(auction.minimum_next, currency),
        increments: terms
            .increments
            .iter()
            .map(|step| view::IncrementView {
                from: money(step.from_price, currency),
                increment: money(step.increment, currency),
            })
            .collect(),
        bids: auction.bids,
        leader: auction.leader_alias.map(alias),
        reserve_met: auction.reserve_met,
        reserve_price: terms
            .reserve_price
            .filter(|_| is_host)
            .map(|price| money(price, currency)),
        own: is_host,
        estimate: terms.item.estimate().map(|estimate| view::EstimateView {
            low: money(estimate.low, currency),
            high: money(estimate.high, currency),
        }),
        details: terms.item.details().cloned(),
        start_time: time(terms.start_time),
        end_time: time(auction.end_time),
        extensions: auction.extensions,
        soft_close: terms.soft_close.map(|rule| view::SoftCloseView {
            window_s: rule.window_ms / 1_000,
            extend_s: rule.extend_ms / 1_000,
            max_extensions: rule.max_extensions,
        }),
        withdrawal: match terms.withdrawal {
            auction::WithdrawalPolicy::Forbidden => "forbidden",
            auction::WithdrawalPolicy::WhileOpen => "while_open",
        },
        outcome: auction
            .outcome
            .map(|ended| outcome(&ended, currency, false)),
    }
}

pub(crate) fn bid(
    bid: &auction::BidView,
    currency: Currency,
    viewer: Option<UserId>,
) -> view::BidView {
    view::BidView {
        number: bid.number,
        bid_id: bid.bid_id.0,
        user_id: alias(bid.alias),
        amount: money(bid.amount, currency),
        at: time(bid.at),
        withdrawn: bid.withdrawn,
        own: viewer == Some(bid.bidder),
    }
}

pub fn own_bid(own: &auction::OwnBidView) -> view::OwnBidView {
    view::OwnBidView {
        auction_id: own.auction_id.0,
        status: status(own.status),
        leads: own.leads,
        number: own.bid.number,
        bid_id: own.bid.bid_id.0,
        amount: money(own.bid.amount, own.currency),
        at: time(own.bid.at),
        withdrawn: own.bid.withdrawn,
    }
}

pub fn item(view: auction::ItemView) -> view::ItemView {
    view::ItemView {
        item_id: view.item.item_id.0,
        owner_id: view.owner.0,
        name: view.item.name,
        description: view.item.description,
        category: view.item.category,
        images: view.item.images,
        auction_id: view.active_auction.map(|auction| auction.0),
    }
}
