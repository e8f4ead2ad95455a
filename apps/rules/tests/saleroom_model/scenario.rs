//! The parts of a sequence, in minor units and milliseconds. The model and the unit get the same input.

use app_rules::auctions::saleroom::{LotAct, LotEvent, LotNow};
use app_rules::{Currency, Money};

/// When a sale is published.
pub(crate) const BEGIN_MS: u64 = 1_000_000;
pub(crate) const HOUR_MS: u64 = 3_600_000;
pub(crate) const WEEK_MS: u64 = 7 * 24 * HOUR_MS;

#[derive(Clone, Debug)]
pub(crate) struct Terms {
    pub(crate) currency: Currency,
    pub(crate) first_end: u64,
    pub(crate) pace_s: u32,
    pub(crate) extension_s: u32,
    /// The increment table: the price from which each row applies, and its increment.
    pub(crate) steps: Vec<(i64, i64)>,
    pub(crate) limit: Option<i64>,
    pub(crate) paddles: u32,
    pub(crate) lots: Vec<LotSpec>,
}

impl Terms {
    pub(crate) const fn money(&self, minor: i64) -> Money {
        let currency = self.currency;
        Money { minor, currency }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct LotSpec {
    pub(crate) start: i64,
    pub(crate) reserve: Option<i64>,
    pub(crate) is_silent: bool,
    pub(crate) ends_at: Option<u64>,
    pub(crate) after: Option<u32>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Action {
    Bid {
        paddle: u32,
        lot: u32,
        minor: i64,
        is_maximum: bool,
    },
    WithdrawBid {
        paddle: u32,
        lot: u32,
        by_staff: bool,
    },
    SetLimit {
        paddle: u32,
        limit: Option<i64>,
    },
    Run {
        lot: u32,
        act: LotAct,
        ends_at: Option<u64>,
    },
    Add(LotSpec),
    Cancel,
    /// Advances the clock to this time, and fires the due deadlines.
    WaitUntil(u64),
}

/// The parts of a successful reply that the model predicts. `step` is always 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ModelReply {
    Bid {
        now: LotNow,
        is_leading: bool,
        is_limited: bool,
    },
    Lot(LotNow),
    Limit(Option<Money>),
    Added(u32),
    Nothing,
}

/// A `lot_step` without its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) event: LotEvent,
    pub(crate) paddle: Option<u32>,
    pub(crate) amount: Option<Money>,
    pub(crate) now: LotNow,
}
