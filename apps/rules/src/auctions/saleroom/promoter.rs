//! The promoter's draws. They can be verified with SHA-256 alone.
//!
//! ```text
//!   seed_hash = SHA-256(seed)                                       published with the sale; the seed when it ends
//!   h         = SHA-256("spacegrid promoter" ‖ seed ‖ draw as 4 bytes, big-endian)
//!   a bid is doubled if h[0..8] mod one_in is 0: the bid at position h[8..16] mod the number of bids, sorted by lot and then paddle
//!   with weights, each bid takes as many positions as its weight
//! ```
//!
//! Neither the host nor the bidders know the seed. An operator with access to the nodes' disks can read it, and could bid to suit
//! it.

use std::sync::Arc;

use grid_core::Timestamp;
use sha2::{Digest as _, Sha256};

use super::lot_state::PROMOTER;
use super::messages::{
    Change, DepositState, DrawWeight, DrawnAmong, LotEvent, LotState, Promoter, PromoterDraw,
};
use super::sizes::draw_bytes;
use super::state::{Sale, Timer};
use crate::accounts::person::messages::{Mail, MailKind};
use crate::messages::Context;

/// The maximum number of draws in one sale.
const DRAWS_MAX: usize = 100;

/// The position that a draw picks, if it doubles a bid.
fn drawn_position(seed: &[u8; 32], draw: u32, one_in: u32, bids: usize) -> Option<usize> {
    let hasher = Sha256::new_with_prefix("spacegrid promoter").chain_update(seed);
    let hash = hasher.chain_update(draw.to_be_bytes()).finalize();
    let number = |bytes: &[u8]| {
        bytes
            .iter()
            .fold(0, |sum, byte| sum << 8 | u64::from(*byte))
    };
    let position = number(&hash[8..16]).checked_rem(bids as u64)?;
    number(&hash[..8])
        .is_multiple_of(one_in.into())
        .then_some(position as usize)
}

impl Sale {
    /// Schedules the next draw after this time, unless the sale has no promoter or no draws left.
    pub(super) fn plan_draw(&mut self, after: Timestamp) {
        let promoter = self.terms.promoter.filter(|_| self.draws.len() < DRAWS_MAX);
        let at = promoter.map(|promoter| after + u64::from(promoter.every_s) * 1_000);
        self.timers.extend(at.map(|at| (at, Timer::Draw)));
    }

    /// The lot and paddle of each bid that is currently eligible for doubling.
    fn candidates(&self, promoter: Promoter) -> Vec<[u32; 2]> {
        let host = self.bidder(PROMOTER);
        let most = match host.deposit {
            DepositState::InWallet => promoter.most.minor.min(promoter.budget.minor - host.used),
            _ => 0,
        };
        let lots = (1..).zip(&self.lots);
        let lots = lots.filter(|(_, lot)| lot.is_silent() && lot.state == LotState::Open);
        let mut among = Vec::new();
        for (number, lot) in lots {
            let offers = lot.offers.iter().filter(|(paddle, offer)| {
                offer.promotion == 0
                    && offer.maximum <= most
                    && self.bidder(**paddle).agrees_to_promoter
            });
            among.extend(offers.map(|(paddle, _)| [number, *paddle]));
        }
        among
    }

    fn weight_of(&self, [number, paddle]: [u32; 2]) -> u8 {
        let bid = self.lot(number).exposure(paddle);
        let reputation = self.bidder(paddle).reputation.unwrap_or(0);
        let applies = |rule: &&DrawWeight| {
            rule.reputation_from.is_none_or(|least| reputation >= least)
                && rule.bid_from.is_none_or(|least| bid >= least.minor)
                && rule.bid_to.is_none_or(|most| bid <= most.minor)
        };
        let rule = self.terms.promoter_weights.iter().find(applies);
        rule.map_or(1, |rule| rule.weight)
    }

    pub(super) fn draw(&mut self, context: Context, at: Timestamp) {
        let Some(promoter) = self.terms.promoter else {
            return;
        };
        let (number, mut among) = (self.draws.len() as u32 + 1, self.candidates(promoter));
        let mut weights: Vec<u8> = among.iter().map(|bid| self.weight_of(*bid)).collect();
        let mut ends = weights.iter().scan(0, |sum, weight| {
            *sum += usize::from(*weight);
            Some(*sum)
        });
        let total_weight = ends.clone().last().unwrap_or(0);
        let position = drawn_position(&self.seed, number, promoter.one_in, total_weight);
        let position = position.and_then(|position| ends.position(|end| position < end));
        if position.is_none() || self.terms.promoter_weights.is_empty() {
            weights = Vec::new();
        }
        let draw = PromoterDraw {
            sale_id: self.sale_id,
            draw: number,
            at: at.into(),
            bids: among.len() as u32,
            doubled: position.map(|position| among[position]),
        };
        context.emit(Change::Drawn(draw));
        match draw.doubled {
            Some([lot, paddle]) => self.double(context, lot, paddle),
            None => among = Vec::new(),
        }
        self.content_bytes += draw_bytes(among.len());
        self.draws.push(Arc::new(DrawnAmong {
            draw,
            among,
            weights,
        }));
        self.plan_draw(at);
    }

    fn double(&mut self, context: Context, number: u32, paddle: u32) {
        let (leader, own) = (self.lot(number).leader(), self.lot(number).exposure(paddle));
        self.raise_silent(number, paddle, (own, own));
        self.add_step(context, number, LotEvent::Doubled, Some(paddle));
        self.notify_outbid(context, number, leader);
        let notification = Mail {
            money: Some(self.money(2 * own)),
            ..self.lot_notification(MailKind::BidDoubled, number)
        };
        self.notify(context, self.bidder(paddle).user, notification);
    }
}
