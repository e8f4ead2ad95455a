//! The stored state of rings and live lots.

use std::collections::VecDeque;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};

use super::lot_state::{Lead, Lot, Offer};
use super::messages::{Closing, LivePhase, LiveStatus, LotState};
use crate::common::named::is_default;

/// The number of actions on one lot that the clerk can undo.
const CHECKPOINTS_MAX: usize = 20;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Ring {
    /// The lot that was opened last.
    pub(super) lot: u32,
    /// That lot's states before its latest actions, oldest first. They contain absentee maximums.
    pub(super) checkpoints: VecDeque<Checkpoint>,
    /// After a reopening: the lot from which `open` continues.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) resume_at: Option<u32>,
    /// The lot on which the hammer fell last. Since feature level 26.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) last_closed: Option<u32>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Checkpoint {
    pub(super) lead: Option<Lead>,
    pub(super) prices: ClerkPrices,
    pub(super) bids: u32,
    /// The bids of the paddles that the action could change. A lot can have too many bids to copy them all.
    pub(super) offers: Vec<(u32, Option<Offer>)>,
    /// The step of the action. Since feature level 26.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) step: Option<u64>,
}

/// A bid that counts again if the one that replaced it is withdrawn.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct EarlierBid {
    pub(super) paddle: u32,
    pub(super) offer: Offer,
    /// The step that replaced it.
    pub(super) replaced_at: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LiveState {
    /// Never `Closed`, which follows from the lot's state.
    pub(super) phase: LivePhase,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) prices: ClerkPrices,
    /// The end of a fair warning's grace time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) hammer_from: Option<Timestamp>,
    /// Set by a deadline that fired on time, and not by comparing times: an outage must not use up the grace time.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) is_grace_over: bool,
    /// Set by the lot's first step at feature level 26. Its prices then follow the published ladder, proxy bids are capped,
    /// and single bids can be withdrawn.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) has_repair_rules: bool,
}

/// The amounts that the clerk has set in place of the sale's.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ClerkPrices {
    /// Applies until the price changes.
    pub(super) ask: Option<i64>,
    pub(super) increment: Option<i64>,
    /// A first bid below the catalogue's start.
    pub(super) start: Option<i64>,
}

impl Ring {
    pub(super) fn move_to(&mut self, lot: u32, resume_at: Option<u32>) {
        (self.lot, self.resume_at) = (lot, resume_at);
        self.checkpoints.clear();
    }

    pub(super) fn push(&mut self, checkpoint: Checkpoint) {
        if self.checkpoints.len() >= CHECKPOINTS_MAX {
            self.checkpoints.pop_front();
        }
        self.checkpoints.push_back(checkpoint);
    }
}

impl LiveState {
    /// Any change of phase ends a fair warning.
    pub(super) const fn enter(&mut self, phase: LivePhase) {
        (self.phase, self.hammer_from, self.is_grace_over) = (phase, None, false);
    }
}

impl Lot {
    pub(super) fn is_live(&self) -> bool {
        self.entry.closing == Closing::Live
    }

    pub(super) fn ring(&self) -> Option<u32> {
        self.is_live().then(|| self.entry.ring.unwrap_or(1))
    }

    /// Whether it is the current lot of its ring.
    pub(super) fn is_called(&self) -> bool {
        self.live.phase != LivePhase::Waiting
    }

    pub(super) fn is_waiting_in(&self, ring: u32) -> bool {
        self.ring() == Some(ring) && self.state == LotState::Open && !self.is_called()
    }

    /// The lowest price of a bid.
    pub(super) fn start(&self) -> i64 {
        self.live.prices.start.unwrap_or(self.entry.start.minor)
    }

    /// The end of a grace time that is running.
    pub(super) fn grace_end(&self) -> Option<Timestamp> {
        self.live.hammer_from.filter(|_| !self.live.is_grace_over)
    }

    /// The state before an action of this paddle.
    pub(super) fn checkpoint(&self, paddle: Option<u32>, step: u64) -> Checkpoint {
        let paddles = self.leader().into_iter().chain(paddle);
        Checkpoint {
            lead: self.lead,
            prices: self.live.prices,
            bids: self.bids,
            step: self.live.has_repair_rules.then_some(step),
            offers: paddles
                .map(|paddle| (paddle, self.offers.get(&paddle).copied()))
                .collect(),
        }
    }

    pub(super) fn live_status(&self) -> Option<LiveStatus> {
        let ring = self.ring()?;
        let leading = self.leader().and_then(|paddle| self.offers.get(&paddle));
        Some(LiveStatus {
            ring,
            phase: match self.is_unfinished() {
                true => self.live.phase,
                false => LivePhase::Closed,
            },
            channel: leading.map(|offer| offer.channel),
            hammer_from: self.live.hammer_from.map(Into::into),
        })
    }
}
