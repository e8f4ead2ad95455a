//! The stored state of one lot and its bids. Amounts are minor units of the sale's currency.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};

use super::ledger::Ledger;
use super::live_state::{EarlierBid, LiveState};
use super::messages::{Channel, Closing, LotState, NewLot, PastStep, PriceReason, Settlement};
use crate::common::named::is_default;
use crate::ids::UserId;

/// The paddle of the host, who pays for doubled bids: its deposit is the budget.
pub(super) const PROMOTER: u32 = 0;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Lot {
    /// The catalogue entry.
    #[serde(rename = "about")]
    pub(super) entry: Arc<NewLot>,
    /// See [`words::folded`](super::words::folded).
    pub(super) words: Arc<str>,
    /// Derived: see [`words::extra_words_of_lot`](super::words::extra_words_of_lot).
    #[serde(skip)]
    pub(super) extra_words: Arc<str>,
    pub(super) state: LotState,
    pub(super) step: u64,
    pub(super) ends_at: Timestamp,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) lead: Option<Lead>,
    #[serde(rename = "look_at")]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) end_timer_at: Option<Timestamp>,
    /// By paddle. On a timed lot, all but the leader's are outbid, and none of those is above the price.
    pub(super) offers: BTreeMap<u32, Offer>,
    pub(super) bids: u32,
    /// The oldest first.
    pub(super) steps: VecDeque<PastStep>,
    pub(super) watchers: BTreeSet<UserId>,
    /// How often it was extended because its deadline fired late.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) late: u32,
    /// The paddle that has a second-chance offer, and the offer's deadline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) offered: Option<(u32, Timestamp)>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) second_offers: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) settlement: Option<Settlement>,
    /// The former host who listed it without naming a seller, and who still gets its proceeds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) default_seller: Option<UserId>,
    /// The number of the consignor whose code is in `entry`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) consignor: Option<u32>,
    /// The price at which a passed lot is offered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) offered_price: Option<i64>,
    /// Whether it was invoiced outside its buyer's [`Timer::ClosePaddle`](super::state::Timer::ClosePaddle).
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) is_invoiced_early: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) live: LiveState,
    /// For a live lot: the bids that later ones of the same paddle replaced, oldest first.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    pub(super) earlier_bids: VecDeque<EarlierBid>,
    /// From the first bid or result on, in a sale with receipts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) ledger: Option<Box<Ledger>>,
}

/// A lot's leading paddle and current price.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Lead {
    pub(super) paddle: u32,
    pub(super) price: i64,
    pub(super) why: PriceReason,
}

/// A paddle's bid on a lot.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Offer {
    /// The lowest price while this bid leads: the amount of a plain bid, or 0 for a maximum.
    #[serde(rename = "least")]
    pub(super) minimum: i64,
    /// The bidder's maximum. Once outbid, it is capped at the amount that their limit covered.
    #[serde(rename = "most")]
    pub(super) maximum: i64,
    /// The step at which it was placed or doubled.
    pub(super) step: u64,
    #[serde(rename = "gift")]
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) promotion: i64,
    /// Whether its bidder may withdraw it at any time and without a mark.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) is_revocable: bool,
    /// Only live lots use it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) channel: Channel,
    /// The paddle's latest outbid notification for this lot. Since feature level 24.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) outbid: Option<OutbidNotice>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum OutbidNotice {
    Sent(Timestamp),
    /// A [`Timer::Outbid`](super::state::Timer::Outbid) is scheduled.
    Deferred,
}

impl Offer {
    /// The sort key of bids, best first: by amount including the promoter's part, then by age.
    pub(super) const fn rank(&self) -> (i64, u64) {
        (-self.maximum - self.promotion, self.step)
    }
}

impl Lot {
    /// The reserve in minor units, or 0 if the lot has none.
    pub(super) fn reserve(&self) -> i64 {
        self.entry.reserve.map_or(0, |reserve| reserve.minor)
    }

    pub(super) const fn is_unfinished(&self) -> bool {
        matches!(self.state, LotState::Open | LotState::HeldBack)
    }

    pub(super) fn recorded_bids(&self) -> usize {
        self.ledger.as_ref().map_or(0, |ledger| ledger.bids.len())
    }

    pub(super) fn is_silent(&self) -> bool {
        self.entry.closing == Closing::Silent
    }

    /// The settlement, while the lot is paid.
    pub(super) fn valid_settlement(&self) -> Option<Settlement> {
        self.settlement.filter(|it| !it.is_reversed)
    }

    pub(super) fn leader(&self) -> Option<u32> {
        self.lead.map(|lead| lead.paddle)
    }

    /// Stores a paddle's bid, and returns its previous one, whose notification state carries over.
    pub(super) fn replace_offer(&mut self, paddle: u32, offer: Offer) -> Option<Offer> {
        let Some(known) = self.offers.get_mut(&paddle) else {
            return self.offers.insert(paddle, offer);
        };
        let outbid = known.outbid;
        Some(std::mem::replace(known, Offer { outbid, ..offer }))
    }

    pub(super) fn promotion_minor(&self) -> i64 {
        let offer = self.leader().and_then(|paddle| self.offers.get(&paddle));
        offer.map_or(0, |offer| offer.promotion)
    }

    /// Erases the unused part of the leader's maximum, which is secret.
    pub(super) fn drop_unused_maximum(&mut self) {
        if let Some(lead) = self.lead
            && let Some(offer) = self.offers.get_mut(&lead.paddle)
        {
            offer.maximum = lead.price - offer.promotion;
        }
    }

    /// The highest offer that `is_eligible` accepts. The earlier one wins a tie.
    pub(super) fn best(&self, is_eligible: impl Fn(u32, &Offer) -> bool) -> Option<(u32, Offer)> {
        let offers = self.offers.iter().map(|(paddle, offer)| (*paddle, *offer));
        let offers = offers.filter(|(paddle, offer)| is_eligible(*paddle, offer));
        offers.min_by_key(|(_, offer)| offer.rank())
    }

    /// How much of a paddle's `used` is for this lot.
    pub(super) fn exposure(&self, paddle: u32) -> i64 {
        if self.is_silent() && self.is_unfinished() {
            return self.offers.get(&paddle).map_or(0, |offer| offer.maximum);
        }
        let binds = self.is_unfinished() || self.state == LotState::Sold;
        let lead = self.lead.filter(|lead| binds && lead.paddle == paddle);
        lead.map_or(0, |lead| lead.price - self.promotion_minor())
    }

    /// Visits each paddle's exposure on this lot, including the promoter's.
    pub(super) fn visit_exposures(&self, mut visit: impl FnMut(u32, i64)) {
        if self.is_silent() && self.is_unfinished() {
            for (paddle, offer) in &self.offers {
                visit(*paddle, offer.maximum);
                visit(PROMOTER, offer.promotion);
            }
        } else if let Some(paddle) = self.leader()
            && let share @ 1.. = self.exposure(paddle)
        {
            visit(paddle, share);
            visit(PROMOTER, self.promotion_minor());
        }
    }
}
