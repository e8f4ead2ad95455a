//! One sale: exactly what a snapshot holds. Its parts are shared with views until they are written.
//!
//! Amounts are minor units of the sale's currency. A number of a lot, paddle or invoice is checked where it comes from outside.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::messages::{
    Closing, DepositState, DrawnAmong, Handover, Invoice, InvoicePayment, LIMIT_MINOR_MAX, LotNow,
    LotState, NewLot, Party, PastStep, PriceReason, Refusal, SaleStage, SaleTerms, Settlement,
};
use crate::ids::{Actor, UserId};
use crate::money::Money;
use crate::named::is_default;

/// The paddle of the host, who pays for doubled bids: its deposit is the budget.
pub(super) const PROMOTER: u32 = 0;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Sale {
    pub(super) sale_id: Uuid,
    pub(super) host: UserId,
    pub(super) terms: Arc<SaleTerms>,
    pub(super) stage: SaleStage,
    pub(super) is_single: bool,
    pub(super) is_cancelled: bool,
    pub(super) seed: [u8; 32],
    /// The number of the latest step.
    pub(super) step: u64,
    /// By number, less one.
    pub(super) lots: Vec<Arc<Lot>>,
    /// Their numbers as the catalogue has them.
    pub(super) order: Vec<u32>,
    pub(super) labels: BTreeMap<String, u32>,
    /// How many lots each seller has.
    pub(super) sellers: BTreeMap<UserId, u32>,
    pub(super) unfinished: u32,
    /// The latest end that a lot was given.
    pub(super) last_end: Timestamp,
    /// How many pairs of a lot and a paddle that has bid for it there are.
    pub(super) offers: u32,
    /// By paddle.
    pub(super) bidders: Vec<Arc<Bidder>>,
    pub(super) paddles: BTreeMap<UserId, u32>,
    pub(super) watches: BTreeSet<(UserId, u32)>,
    pub(super) draws: Vec<Arc<DrawnAmong>>,
    /// By number, less one.
    pub(super) invoices: Vec<Arc<KeptInvoice>>,
    pub(super) charges: BTreeMap<Uuid, Arc<Charge>>,
    pub(super) escrow: i64,
    pub(super) forfeited: i64,
    /// What is to be looked at, and when. But for a lot's end, a turn may find nothing to do.
    pub(super) turns: BTreeSet<(Timestamp, Turn)>,
    /// Former hosts and the senders of accepted staff commands, who get no paddle. Since feature level 17.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) staff_history: BTreeSet<UserId>,
    /// The running logical size of lots, billing addresses, invoices and draws. A restore recounts it.
    #[serde(skip)]
    pub(super) content_bytes: u64,
}

/// Those of one moment come in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Turn {
    End(u32),
    Draw,
    /// A lot's watchers are told, from this one on.
    Soon(u32, UserId),
    /// A paddle gets its invoice or its deposit, and then the next one.
    Reckon(u32),
    Invoice(u32),
    /// A card's hold is about to lapse.
    Capture(Uuid),
    /// A refund waits for a bank to decide.
    Review(Uuid),
    SecondOffer(u32),
    /// An invoice's name and address have been kept for long enough.
    Forget(u32),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Lot {
    pub(super) about: Arc<NewLot>,
    /// See [`words::folded`](super::words::folded).
    pub(super) words: Arc<str>,
    pub(super) state: LotState,
    pub(super) step: u64,
    pub(super) ends_at: Timestamp,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) lead: Option<Lead>,
    /// When it has its [`Turn::End`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) look_at: Option<Timestamp>,
    /// By paddle. On a timed lot all but the leader's are spent, and none is above the price.
    pub(super) offers: BTreeMap<u32, Offer>,
    pub(super) bids: u32,
    /// The oldest first.
    pub(super) steps: VecDeque<PastStep>,
    pub(super) watchers: BTreeSet<UserId>,
    /// How often it went on since it ended late.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) late: u32,
    /// To which paddle it is offered, and until when.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) offered: Option<(u32, Timestamp)>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) second_offers: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) settlement: Option<Settlement>,
    /// The former host who listed it without naming a seller, and who still gets its proceeds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) default_seller: Option<UserId>,
}

/// Who has a lot, for how much.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Lead {
    pub(super) paddle: u32,
    pub(super) price: i64,
    pub(super) why: PriceReason,
}

/// What a paddle has bid for a lot.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Offer {
    /// The price is no lower while it leads: the amount of a plain bid, and nothing for a maximum.
    pub(super) least: i64,
    /// The maximum. Once it is beaten, how far it went.
    pub(super) most: i64,
    /// The step at which it came, or was doubled.
    pub(super) step: u64,
    /// What the promoter adds.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) gift: i64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Bidder {
    pub(super) user: UserId,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) limit: Option<i64>,
    /// See the invariants of the module; of the promoter, what it has added to standing bids. It stays as it is when the sale ends.
    pub(super) used: i64,
    pub(super) deposit: DepositState,
    /// By which the deposit is left at the provider.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) charge: Option<Uuid>,
    /// Its payments whose pages may be open.
    pub(super) open_charges: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) billing: Option<Party>,
    pub(super) handover: Handover,
    pub(super) agrees_to_promoter: bool,
    pub(super) bid_on: BTreeSet<u32>,
    pub(super) invoices: Vec<u32>,
    /// Whether it has had its turn after the end.
    pub(super) is_reckoned: bool,
    /// What its lapsed invoices were about.
    pub(super) defaulted: i64,
    /// Whether the bidder has sent a command here with the role manager. Since feature level 17.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) is_manager: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct KeptInvoice {
    pub(super) invoice: Invoice,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) billing: Option<Party>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) tracking: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) payment: Option<InvoicePayment>,
    /// Whether a wallet's answer is awaited: until then nothing else happens to it.
    pub(super) is_collecting: bool,
    /// The latest payment at the provider; of a paid one, that which paid it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) charge: Option<Uuid>,
}

/// A payment at the provider.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Charge {
    pub(super) paddle: u32,
    /// Without one it is a deposit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) invoice: Option<u32>,
    pub(super) minor: i64,
    pub(super) stage: ChargeStage,
    pub(super) opened_at: Timestamp,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) reference: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) url: Option<String>,
    /// Whether the law wants a second receipt when the lots are handed over.
    pub(super) receipt_due: bool,
    /// By their ids, but for those that went into a wallet or were set off.
    pub(super) refunds: BTreeMap<Uuid, Refund>,
    /// What a bank took back, or somebody sent back at the provider's own page ...
    pub(super) lost: i64,
    /// ... and how much of that the payer was owed anyway.
    pub(super) set_off: i64,
    pub(super) review: Review,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Refund {
    pub(super) minor: i64,
    pub(super) stage: RefundStage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum RefundStage {
    UnderWay,
    /// The provider would not; it is being asked why.
    Declined,
    Sent,
}

/// Whether the provider is being asked what has gone back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Review {
    None,
    Asked,
    /// Something has happened since, so the answer may be old.
    AskedAgain,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum ChargeStage {
    Open,
    Held,
    Capturing,
    Releasing,
    Paid,
}

impl Lot {
    pub(super) const fn is_unfinished(&self) -> bool {
        matches!(self.state, LotState::Open | LotState::HeldBack)
    }

    pub(super) fn is_silent(&self) -> bool {
        self.about.closing == Closing::Silent
    }

    pub(super) fn leader(&self) -> Option<u32> {
        self.lead.map(|lead| lead.paddle)
    }

    /// What the promoter adds to the leader's bid.
    pub(super) fn gift(&self) -> i64 {
        let offer = self.leader().and_then(|paddle| self.offers.get(&paddle));
        offer.map_or(0, |offer| offer.gift)
    }

    /// The highest of those that `counts`, the earlier of equals.
    pub(super) fn best(&self, counts: impl Fn(u32, &Offer) -> bool) -> Option<(u32, Offer)> {
        let offers = self.offers.iter().map(|(paddle, offer)| (*paddle, *offer));
        let offers = offers.filter(|(paddle, offer)| counts(*paddle, offer));
        offers.min_by_key(|(_, offer)| (-offer.most - offer.gift, offer.step))
    }

    /// How much of a paddle's `used` is for this lot.
    pub(super) fn share(&self, paddle: u32) -> i64 {
        if self.is_silent() && self.is_unfinished() {
            return self.offers.get(&paddle).map_or(0, |offer| offer.most);
        }
        let binds = self.is_unfinished() || self.state == LotState::Sold;
        let lead = self.lead.filter(|lead| binds && lead.paddle == paddle);
        lead.map_or(0, |lead| lead.price - self.gift())
    }

    /// Each paddle that has a share in it, the promoter's too.
    pub(super) fn shares(&self) -> Vec<(u32, i64)> {
        if self.is_silent() && self.is_unfinished() {
            let both =
                |(paddle, offer): (&u32, &Offer)| [(*paddle, offer.most), (PROMOTER, offer.gift)];
            return self.offers.iter().flat_map(both).collect();
        }
        let leader = self.leader().filter(|paddle| self.share(*paddle) > 0);
        let both = |paddle| [(paddle, self.share(paddle)), (PROMOTER, self.gift())];
        leader.into_iter().flat_map(both).collect()
    }
}

impl Bidder {
    pub(super) fn new(user: UserId, limit: Option<i64>) -> Self {
        Self {
            user,
            limit,
            used: 0,
            deposit: DepositState::NotNeeded,
            charge: None,
            open_charges: 0,
            billing: None,
            handover: Handover::Pickup,
            agrees_to_promoter: false,
            bid_on: BTreeSet::new(),
            invoices: Vec::new(),
            is_reckoned: false,
            defaulted: 0,
            is_manager: false,
        }
    }

    pub(super) const fn may_bid(&self) -> bool {
        use DepositState::{Charged, InWallet, NotNeeded, OnCard};
        matches!(self.deposit, NotNeeded | InWallet | OnCard | Charged)
    }
}

impl Sale {
    /// A draft without lots.
    pub(super) fn new(sale_id: Uuid, host: UserId, terms: SaleTerms, seed: [u8; 32]) -> Self {
        Self {
            sale_id,
            host,
            last_end: terms.first_end.0,
            terms: Arc::new(terms),
            stage: SaleStage::Draft,
            is_single: false,
            is_cancelled: false,
            seed,
            step: 0,
            lots: Vec::new(),
            order: Vec::new(),
            labels: BTreeMap::new(),
            sellers: BTreeMap::new(),
            unfinished: 0,
            offers: 0,
            bidders: vec![Arc::new(Bidder::new(host, None))],
            paddles: BTreeMap::new(),
            watches: BTreeSet::new(),
            draws: Vec::new(),
            invoices: Vec::new(),
            charges: BTreeMap::new(),
            escrow: 0,
            forfeited: 0,
            turns: BTreeSet::new(),
            staff_history: BTreeSet::new(),
            content_bytes: 0,
        }
    }

    pub(super) fn money(&self, minor: i64) -> Money {
        let currency = self.terms.currency;
        Money { minor, currency }
    }

    pub(super) fn is_run_by(&self, user: UserId) -> bool {
        user == self.host || self.terms.staff.contains(&user)
    }

    pub(super) fn is_staff(&self, by: Actor) -> bool {
        // A host must not keep rights by naming themselves as staff before they lose the role.
        let is_former_host = by.user == self.host && by.lacks_host_role;
        by.is_manager || (self.is_run_by(by.user) && !is_former_host)
    }

    pub(super) fn check_staff(&self, by: Actor) -> Result<(), Refusal> {
        let forbidden = || Refusal::Forbidden("only the sale's staff and managers may".to_owned());
        self.is_staff(by).then_some(()).ok_or_else(forbidden)
    }

    pub(super) const fn is_over(&self) -> bool {
        matches!(self.stage, SaleStage::Ended | SaleStage::Cancelled)
    }

    pub(super) fn next_turn(&self) -> Option<Timestamp> {
        self.turns.first().map(|(at, _)| *at)
    }

    pub(super) fn seller(&self, lot: &Lot) -> UserId {
        lot.about.seller.or(lot.default_seller).unwrap_or(self.host)
    }

    /// The lot of a number that came from outside.
    pub(super) fn named_lot(&self, number: u32) -> Result<&Lot, Refusal> {
        counted(&self.lots, number, "lot")
    }

    pub(super) fn named_invoice(&self, number: u32) -> Result<&KeptInvoice, Refusal> {
        counted(&self.invoices, number, "invoice")
    }

    pub(super) fn named_bidder(&self, paddle: u32) -> Result<&Bidder, Refusal> {
        counted(&self.bidders[1..], paddle, "paddle")
    }

    pub(super) fn lot(&self, number: u32) -> &Lot {
        &self.lots[number as usize - 1]
    }

    pub(super) fn lot_mut(&mut self, number: u32) -> &mut Lot {
        Arc::make_mut(&mut self.lots[number as usize - 1])
    }

    pub(super) fn bidder(&self, paddle: u32) -> &Bidder {
        &self.bidders[paddle as usize]
    }

    pub(super) fn bidder_mut(&mut self, paddle: u32) -> &mut Bidder {
        Arc::make_mut(&mut self.bidders[paddle as usize])
    }

    pub(super) fn kept(&self, number: u32) -> &KeptInvoice {
        &self.invoices[number as usize - 1]
    }

    pub(super) fn kept_mut(&mut self, number: u32) -> &mut KeptInvoice {
        Arc::make_mut(&mut self.invoices[number as usize - 1])
    }

    /// How much a paddle's limit leaves for a lot, with what it has there already.
    pub(super) fn room(&self, paddle: u32, lot: &Lot) -> i64 {
        let bidder = self.bidder(paddle);
        let limit = bidder.limit.unwrap_or(LIMIT_MINOR_MAX);
        match bidder.may_bid() {
            true => (limit - bidder.used + lot.share(paddle)).max(0),
            false => 0,
        }
    }

    /// Changes a lot, and with it what it uses of limits. It looks at all silent bids, so those keep their own account.
    pub(super) fn change_lot(&mut self, number: u32, change: impl FnOnce(&mut Lot)) {
        for (paddle, share) in self.lot(number).shares() {
            self.bidder_mut(paddle).used -= share;
        }
        change(self.lot_mut(number));
        for (paddle, share) in self.lot(number).shares() {
            self.bidder_mut(paddle).used += share;
        }
    }

    pub(super) fn lot_now(&self, number: u32) -> LotNow {
        let lot = self.lot(number);
        let price = lot.lead.map(|lead| lead.price);
        let is_met = |reserve: Money| price.is_some_and(|price| price >= reserve.minor);
        LotNow {
            lot: number,
            step: lot.step,
            state: lot.state,
            price: price.map(|minor| self.money(minor)),
            why: lot.lead.map(|lead| lead.why),
            leader: lot.leader(),
            ask: lot.is_unfinished().then(|| self.money(self.ask(lot))),
            bids: lot.bids,
            ends_at: lot.ends_at.into(),
            reserve_met: lot.about.reserve.map(is_met),
        }
    }
}

fn counted<'a, T>(all: &'a [Arc<T>], number: u32, what: &str) -> Result<&'a T, Refusal> {
    let found = (number as usize).checked_sub(1).and_then(|at| all.get(at));
    let found = found.map(|one| &**one);
    found.ok_or_else(|| Refusal::NotFound(what.to_owned()))
}
