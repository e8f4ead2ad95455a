//! The rules of `docs/guides/saleroom.md`, as a reference model: each lot has a list of bids, and all other values are recomputed from those lists each time.

mod timing;

use app_rules::Moment;
use app_rules::auctions::saleroom::{LotEvent, LotNow, LotState, PriceReason, Rejection};
use grid_core::Timestamp;

use crate::saleroom_model::cases::{Case, CaseCounts, PlantedBug};
use crate::saleroom_model::scenario::{
    Action, BEGIN_MS, HOUR_MS, LotSpec, ModelReply, Step, Terms,
};

/// The expected reply, or every rejection that applies: the docs do not say which takes precedence.
pub(crate) type Expected = Result<ModelReply, Vec<Rejection>>;

#[derive(Clone, Copy, Debug)]
struct Bid {
    paddle: u32,
    /// The price that it offers without competition; 0 for a maximum.
    amount: i64,
    /// The leader's maximum; for an outbid paddle, the amount that it reached.
    maximum: i64,
    /// The index of the action that set `maximum`.
    placed_at: usize,
    is_revived: bool,
}

#[derive(Debug)]
pub(crate) struct Lot {
    pub(crate) spec: LotSpec,
    pub(crate) state: LotState,
    pub(crate) ends_at: u64,
    late_ends: u32,
    bid_count: u32,
    /// The earliest first.
    bids: Vec<Bid>,
    lead: Option<Lead>,
    is_invoiced: bool,
}

#[derive(Clone, Copy, Debug)]
struct Lead {
    paddle: u32,
    price: i64,
    why: PriceReason,
}

impl Lot {
    pub(crate) const fn is_unfinished(&self) -> bool {
        matches!(self.state, LotState::Open | LotState::HeldBack)
    }

    pub(crate) fn leader(&self) -> Option<u32> {
        self.lead.map(|lead| lead.paddle)
    }

    pub(crate) fn price(&self) -> Option<i64> {
        self.lead.map(|lead| lead.price)
    }

    /// The time of the lot's first end check after `at`.
    pub(crate) fn end_check_after(&self, at: u64) -> u64 {
        let mut check_times = [self.ends_at - 1_000, self.ends_at - 500].into_iter();
        check_times
            .find(|check_at| *check_at > at)
            .unwrap_or(self.ends_at)
    }

    /// The paddle and the maximum of each bid.
    pub(crate) fn bidders(&self) -> Vec<(u32, i64)> {
        self.bids
            .iter()
            .map(|bid| (bid.paddle, bid.maximum))
            .collect()
    }

    fn bid_of(&self, paddle: u32) -> Option<Bid> {
        self.bids.iter().find(|bid| bid.paddle == paddle).copied()
    }

    fn bid_of_mut(&mut self, paddle: u32) -> &mut Bid {
        let found = self.bids.iter_mut().find(|bid| bid.paddle == paddle);
        found.expect("the paddle has a bid")
    }

    /// The highest bid of any other paddle. The earlier one wins a tie.
    fn best_without(&self, paddle: Option<u32>) -> Option<Bid> {
        let others = self.bids.iter().filter(|bid| Some(bid.paddle) != paddle);
        others.rev().max_by_key(|bid| bid.maximum).copied()
    }

    fn put(&mut self, bid: Bid) {
        self.bids.retain(|other| other.paddle != bid.paddle);
        self.bids.push(bid);
    }
}

pub(crate) struct Sale<'a> {
    pub(crate) terms: &'a Terms,
    pub(crate) now: u64,
    pub(crate) lots: Vec<Lot>,
    /// The latest planned end of any lot.
    last_end: u64,
    /// The times at which sold lots are invoiced, if only held lots are left then.
    invoice_times: Vec<u64>,
    limits: Vec<Option<i64>>,
    /// The steps that watchers have received since the last check.
    pub(crate) steps: Vec<Step>,
    /// The indexes of the actions with an accepted maximum that no price and no other bid has reached.
    pub(crate) hidden_maximums: Vec<usize>,
    cases: &'a mut CaseCounts,
    planted_bug: Option<PlantedBug>,
}

impl<'a> Sale<'a> {
    pub(crate) fn new(
        terms: &'a Terms,
        cases: &'a mut CaseCounts,
        planted_bug: Option<PlantedBug>,
    ) -> Self {
        let mut sale = Self {
            terms,
            now: BEGIN_MS,
            lots: Vec::new(),
            last_end: terms.first_end,
            invoice_times: Vec::new(),
            limits: vec![terms.limit; terms.paddles as usize],
            steps: Vec::new(),
            hidden_maximums: Vec::new(),
            cases,
            planted_bug,
        };
        let mut next_end = terms.first_end;
        for spec in &terms.lots {
            sale.push_lot(*spec, spec.ends_at.unwrap_or(next_end));
            if spec.ends_at.is_none() {
                next_end += u64::from(terms.pace_s) * 1_000;
            }
        }
        sale
    }

    fn push_lot(&mut self, spec: LotSpec, ends_at: u64) {
        self.last_end = self.last_end.max(ends_at);
        self.lots.push(Lot {
            spec,
            state: LotState::Open,
            ends_at,
            late_ends: 0,
            bid_count: 0,
            bids: Vec::new(),
            lead: None,
            is_invoiced: false,
        });
    }

    fn has_bug(&self, planted_bug: PlantedBug) -> bool {
        self.planted_bug == Some(planted_bug)
    }

    pub(crate) fn has_ended(&self) -> bool {
        !self.lots.iter().any(Lot::is_unfinished)
    }

    pub(crate) fn increment_at(&self, price: i64) -> i64 {
        if let Some((_, step)) = self.terms.steps.iter().rfind(|(from, _)| *from <= price) {
            return *step;
        }
        let one = 10_i64.pow(self.terms.currency.minor_digits());
        let (mut step, mut decade) = (one, one);
        while decade * 10 <= price {
            for times in [1, 2, 5] {
                if times * decade * 10 <= price {
                    step = times * decade;
                }
            }
            decade *= 10;
        }
        step
    }

    pub(crate) fn minimum_bid(&self, at: usize) -> i64 {
        let lot = &self.lots[at];
        match lot.lead {
            Some(Lead { price, .. }) if !lot.spec.is_silent => price + self.increment_at(price),
            _ => lot.spec.start,
        }
    }

    /// The used part of a paddle's limit, leaving one lot out.
    pub(crate) fn used(&self, paddle: u32, except: Option<usize>) -> i64 {
        let mut sum = 0;
        for (at, lot) in self.lots.iter().enumerate() {
            let is_won =
                lot.state == LotState::Sold && !self.has_bug(PlantedBug::LimitIgnoresWonLots);
            if Some(at) == except {
                continue;
            } else if lot.spec.is_silent && lot.is_unfinished() {
                sum += lot.bid_of(paddle).map_or(0, |bid| bid.maximum);
            } else if let Some(lead) = lot.lead
                && lead.paddle == paddle
                && (lot.is_unfinished() || is_won)
            {
                sum += lead.price;
            }
        }
        sum
    }

    pub(crate) fn available_limit(&self, paddle: u32, at: usize) -> i64 {
        let limit = self.limits[paddle as usize - 1];
        limit.map_or(i64::MAX, |limit| {
            (limit - self.used(paddle, Some(at))).max(0)
        })
    }

    /// The leader's bid and its reach.
    fn leading(&self, at: usize) -> Option<(Bid, i64)> {
        let lead = self.lots[at].lead?;
        let bid = self.lots[at].bid_of(lead.paddle)?;
        let reach = match self.has_bug(PlantedBug::LeadersIgnoreTheirLimit) {
            true => bid.maximum,
            false => bid.maximum.min(self.available_limit(lead.paddle, at)),
        };
        Some((bid, reach.max(lead.price)))
    }

    /// The leader's price: rules 2 and 3 of the guide.
    fn priced(&self, at: usize, leader: Bid, reach: i64) -> Lead {
        let lot = &self.lots[at];
        let (mut price, mut why) = match lot.best_without(Some(leader.paddle)) {
            None => (lot.spec.start, PriceReason::Start),
            Some(beaten) if beaten.maximum >= reach => (reach, PriceReason::Earlier),
            Some(beaten) => {
                let above = beaten.maximum + self.increment_at(beaten.maximum);
                (above.min(reach), PriceReason::AboveNext)
            }
        };
        if leader.amount >= price && why != PriceReason::Earlier {
            (price, why) = (leader.amount, PriceReason::Bid);
        }
        if let Some(reserve) = lot.spec.reserve
            && (price + 1..=reach).contains(&reserve)
            && !self.has_bug(PlantedBug::PriceNotRaisedToReserve)
        {
            (price, why) = (reserve, PriceReason::Reserve);
        }
        let paddle = leader.paddle;
        Lead { paddle, price, why }
    }

    pub(crate) fn lot_status(&self, at: usize) -> LotNow {
        let lot = &self.lots[at];
        LotNow {
            lot: at as u32 + 1,
            step: 0,
            state: lot.state,
            price: lot.price().map(|price| self.terms.money(price)),
            why: lot.lead.map(|lead| lead.why),
            leader: lot.leader(),
            ask: lot
                .is_unfinished()
                .then(|| self.terms.money(self.minimum_bid(at))),
            bids: lot.bid_count,
            ends_at: Moment(Timestamp::from_millis(lot.ends_at)),
            reserve_met: lot.spec.reserve.map(|it| lot.price() >= Some(it)),
            live: None,
        }
    }

    fn emit_step(&mut self, at: usize, event: LotEvent, paddle: Option<u32>) {
        let lot = &self.lots[at];
        let silent = paddle.filter(|_| lot.spec.is_silent);
        let amount = silent.and_then(|paddle| lot.bid_of(paddle));
        let step = Step {
            event,
            paddle,
            amount: amount.map(|bid| self.terms.money(bid.maximum)),
            now: self.lot_status(at),
        };
        if let Some(lead) = lot.lead
            && let Some(bid) = lot.bid_of(lead.paddle)
            && bid.maximum <= lead.price
        {
            self.hidden_maximums.retain(|index| *index != bid.placed_at);
        }
        self.steps.push(step);
    }

    fn extend(&mut self, at: usize) {
        let end = self.now + u64::from(self.terms.extension_s) * 1_000;
        let lot = &mut self.lots[at];
        if !lot.spec.is_silent && end > lot.ends_at {
            lot.ends_at = end;
            self.cases.count(Case::SoftCloseExtension);
        }
    }

    pub(crate) fn apply(&mut self, index: usize, act: Action) -> Expected {
        match act {
            Action::Bid {
                paddle,
                lot,
                minor,
                is_maximum,
            } => {
                let bid = Bid {
                    paddle,
                    amount: if is_maximum { 0 } else { minor },
                    maximum: minor,
                    placed_at: index,
                    is_revived: false,
                };
                self.bid(lot as usize - 1, bid)
            }
            Action::WithdrawBid {
                paddle,
                lot,
                by_staff,
            } => self.withdraw_bid(lot as usize - 1, paddle, by_staff),
            Action::SetLimit { paddle, limit } => {
                if limit.is_some_and(|limit| limit < self.used(paddle, None)) {
                    self.cases.count(Case::LimitSetBelowUsedAmount);
                }
                self.limits[paddle as usize - 1] = limit;
                Ok(ModelReply::Limit(limit.map(|it| self.terms.money(it))))
            }
            Action::Run { lot, act, ends_at } => self.run(lot as usize - 1, act, ends_at),
            Action::Add(spec) => self.add(spec),
            Action::Cancel => {
                self.reject_unless(!self.has_ended(), Rejection::SaleNotOpen {})?;
                for at in 0..self.lots.len() {
                    if self.lots[at].is_unfinished() {
                        self.withdraw_lot(at);
                    }
                }
                Ok(ModelReply::Nothing)
            }
            Action::WaitUntil(now) => {
                self.wait_until(now);
                Ok(ModelReply::Nothing)
            }
        }
    }

    fn reject_unless(&self, is_allowed: bool, rejection: Rejection) -> Result<(), Vec<Rejection>> {
        match (is_allowed, self.has_ended()) {
            (true, _) => Ok(()),
            (false, true) => Err(vec![rejection, Rejection::SaleNotOpen {}]),
            (false, false) => Err(vec![rejection]),
        }
    }

    fn bid(&mut self, at: usize, bid: Bid) -> Expected {
        let lot = &self.lots[at];
        let (is_silent, is_maximum) = (lot.spec.is_silent, bid.amount == 0);
        if is_silent && is_maximum {
            return Err(vec![Rejection::Invalid(String::new())]);
        }
        self.reject_unless(lot.state == LotState::Open, Rejection::LotNotOpen {})?;
        let leads = !is_silent && lot.leader() == Some(bid.paddle);
        let room = self.available_limit(bid.paddle, at);
        let minimum = match (lot.bid_of(bid.paddle), lot.price()) {
            (Some(own), _) if is_silent => own.maximum + 1,
            (_, Some(price)) if leads => price,
            _ => self.minimum_bid(at),
        };
        let mut rejections = Vec::new();
        if leads && !is_maximum {
            rejections.push(Rejection::LeadingAlready {});
        }
        if bid.maximum < minimum {
            let ask = self.terms.money(minimum);
            rejections.push(Rejection::BelowAsk { ask });
        }
        if !leads && room < if is_maximum { minimum } else { bid.amount } {
            self.cases.count(Case::BidOverLimit);
            let room = self.terms.money(room);
            rejections.push(Rejection::OverLimit { room });
        }
        if !rejections.is_empty() {
            return Err(rejections);
        }
        if is_maximum {
            self.hidden_maximums.push(bid.placed_at);
        }
        let is_public = if is_silent {
            self.lots[at].put(bid);
            self.rank_silent(at);
            true
        } else if leads {
            self.change_maximum(at, bid)
        } else {
            self.challenge(at, bid, room);
            true
        };
        if is_public {
            self.lots[at].bid_count += 1;
            self.extend(at);
            self.emit_step(at, LotEvent::Bid, Some(bid.paddle));
        }
        Ok(ModelReply::Bid {
            now: self.lot_status(at),
            is_leading: self.lots[at].leader() == Some(bid.paddle),
            is_limited: room < bid.maximum,
        })
    }

    fn rank_silent(&mut self, at: usize) {
        let lot = &mut self.lots[at];
        lot.lead = lot.best_without(None).map(|best| Lead {
            paddle: best.paddle,
            price: best.maximum,
            why: PriceReason::Bid,
        });
        let next = lot.best_without(lot.leader());
        if next.is_some_and(|next| Some(next.maximum) == lot.price()) {
            self.cases.count(Case::TieOnSilentLot);
        }
    }

    /// Returns whether the change is published as a step.
    fn change_maximum(&mut self, at: usize, new: Bid) -> bool {
        let (old, _) = self.leading(at).expect("it leads");
        self.cases.count(match new.maximum < old.maximum {
            true => Case::MaximumLowered,
            false => Case::MaximumRaised,
        });
        let own = self.lots[at].bid_of_mut(new.paddle);
        own.is_revived &= new.maximum <= own.maximum;
        (own.maximum, own.placed_at) = (new.maximum, new.placed_at);
        let (_, reach) = self.leading(at).expect("it still leads");
        let lot = &mut self.lots[at];
        let lead = lot.lead.as_mut().expect("it leads");
        if new.maximum == lead.price {
            self.hidden_maximums.pop();
        }
        match lot.spec.reserve {
            Some(reserve) if (lead.price + 1..=reach).contains(&reserve) => {
                (lead.price, lead.why) = (reserve, PriceReason::Reserve);
                self.cases.count(Case::PriceRaisedToReserve);
                true
            }
            _ => false,
        }
    }

    /// Decides between a new bid and the leader's: rule 1 of the guide.
    fn challenge(&mut self, at: usize, bid: Bid, room: i64) {
        let challenger = (bid, bid.maximum.min(room));
        let leader = self.leading(at);
        self.lots[at].put(bid);
        let mut winner = challenger;
        if let Some(leader) = leader {
            let is_tie = leader.1 == challenger.1;
            let keeps_lead =
                leader.1 > challenger.1 || is_tie && !self.has_bug(PlantedBug::LaterBidWinsTie);
            let (loser, reach) = if keeps_lead { challenger } else { leader };
            if keeps_lead {
                winner = leader;
            }
            if is_tie {
                self.cases.count(Case::TiedMaximums);
            }
            if reach == loser.maximum {
                self.hidden_maximums
                    .retain(|index| *index != loser.placed_at);
            } else if !keeps_lead {
                self.cases.count(Case::LeaderStoppedByLimit);
            }
            self.lots[at].bid_of_mut(loser.paddle).maximum = reach;
        }
        self.lots[at].lead = Some(self.priced(at, winner.0, winner.1));
    }

    fn withdraw_bid(&mut self, at: usize, paddle: u32, by_staff: bool) -> Expected {
        let lot = &self.lots[at];
        let is_open = lot.state == LotState::Open || by_staff && lot.is_unfinished();
        let mut rejections =
            (self.reject_unless(is_open, Rejection::LotNotOpen {}).err()).unwrap_or_default();
        if lot.bid_of(paddle).is_none() {
            rejections.push(Rejection::NotFound(String::new()));
        }
        let is_free = by_staff || lot.bid_of(paddle).is_some_and(|bid| bid.is_revived);
        if !is_free && !lot.spec.is_silent && self.now + HOUR_MS > lot.ends_at {
            rejections.push(Rejection::BidBinds {});
        }
        if !rejections.is_empty() {
            return Err(rejections);
        }
        let led = lot.leader() == Some(paddle);
        self.lots[at].bids.retain(|bid| bid.paddle != paddle);
        if self.lots[at].spec.is_silent {
            self.rank_silent(at);
        } else if led {
            self.find_next_leader(at);
        } else {
            let (leader, reach) = self.leading(at).expect("another bid has beaten it");
            let lead = self.priced(at, leader, reach);
            if Some(lead.price) < self.lots[at].price()
                && !self.has_bug(PlantedBug::PricesNeverFall)
            {
                self.lots[at].lead = Some(lead);
                self.cases.count(Case::PriceFell);
            }
        }
        self.extend(at);
        self.emit_step(at, LotEvent::BidWithdrawn, Some(paddle));
        Ok(ModelReply::Lot(self.lot_status(at)))
    }

    fn find_next_leader(&mut self, at: usize) {
        let mut bids = std::mem::take(&mut self.lots[at].bids);
        for bid in &mut bids {
            let room = self.available_limit(bid.paddle, at);
            if room < bid.maximum && !self.has_bug(PlantedBug::LosingBidNotCapped) {
                bid.maximum = room;
                self.cases.count(Case::LosingBidCappedAtLimit);
            }
        }
        let lot = &mut self.lots[at];
        bids.retain(|bid| bid.maximum >= bid.amount.max(lot.spec.start));
        lot.bids = bids;
        let best = lot.best_without(None);
        if let Some(best) = best {
            lot.bid_of_mut(best.paddle).is_revived = true;
            self.cases.count(Case::RunnerUpTakesLead);
        }
        self.lots[at].lead = best.map(|best| self.priced(at, best, best.maximum));
    }
}
