//! The state of one sale, exactly as a snapshot stores it. Its parts are shared with views and copied on write.
//!
//! Amounts are minor units of the sale's currency. Lot, paddle and invoice numbers are validated where they enter from outside.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::accounts::{Charge, Consignor, Lapse, StoredInvoice, StoredStatement};
use super::ledger::Issuer;
use super::live_state::Ring;
use super::lot_state::Lot;
use super::messages::{
    Contact, Correction, DepositState, DrawnAmong, Exemption, Handover, LIMIT_MINOR_MAX,
    PaddleKind, Party, Rejection, SaleStage, SaleTerms,
};
use super::webcast::Webcast;
use crate::accounts::person::messages::MailKind;
use crate::common::named::is_default;
use crate::ids::{Actor, UserId};
use crate::money::Money;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Sale {
    pub(super) sale_id: Uuid,
    pub(super) host: UserId,
    pub(super) terms: Arc<SaleTerms>,
    pub(super) stage: SaleStage,
    /// Whether the sale only invoices the single auction with the same ID.
    pub(super) is_single: bool,
    pub(super) is_cancelled: bool,
    pub(super) seed: [u8; 32],
    /// The number of the latest step.
    pub(super) step: u64,
    /// Indexed by number minus one.
    pub(super) lots: Vec<Arc<Lot>>,
    /// The lots' numbers in catalogue order.
    pub(super) order: Vec<u32>,
    pub(super) labels: BTreeMap<String, u32>,
    /// How many lots each seller has.
    pub(super) sellers: BTreeMap<UserId, u32>,
    pub(super) unfinished: u32,
    /// The latest end that any lot was given.
    pub(super) last_end: Timestamp,
    /// The number of distinct pairs of a lot and a paddle that has bid on it.
    pub(super) offers: u32,
    /// Indexed by paddle, up to the first free number.
    pub(super) bidders: Vec<Arc<Bidder>>,
    /// The paddles whose chosen numbers lie beyond the first free one.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) sparse_bidders: BTreeMap<u32, Arc<Bidder>>,
    pub(super) paddles: BTreeMap<UserId, u32>,
    pub(super) watches: BTreeSet<(UserId, u32)>,
    pub(super) draws: Vec<Arc<DrawnAmong>>,
    /// Indexed by number minus one.
    pub(super) invoices: Vec<Arc<StoredInvoice>>,
    pub(super) charges: BTreeMap<Uuid, Arc<Charge>>,
    pub(super) escrow: i64,
    pub(super) forfeited: i64,
    /// The timers, by deadline. Any of them but a lot's end may turn out to have nothing to do.
    #[serde(rename = "turns")]
    pub(super) timers: BTreeSet<(Timestamp, Timer)>,
    /// Former hosts and the senders of accepted staff commands, who get no paddle. Since feature level 17.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) staff_history: BTreeSet<UserId>,
    /// Whether the sale was published at feature level 20 or later. Only such a sale rounds tax once for each rate, counts deposits
    /// towards invoices, invoices around held lots, and marks late withdrawals of silent bids.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) has_consignment_rules: bool,
    /// Indexed by number minus one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) consignors: Vec<Arc<Consignor>>,
    /// The consignors' numbers by their folded codes.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) consignor_codes: BTreeMap<String, u32>,
    /// Indexed by number minus one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) statements: Vec<Arc<StoredStatement>>,
    /// The issuers and tax notes before each change, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) past_issuers: Vec<PastIssuer>,
    /// The latest corrections, oldest first.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    pub(super) corrections: VecDeque<Correction>,
    /// By number. A ring is added when its first lot is opened.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) rings: BTreeMap<u32, Ring>,
    /// By the ring's number.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) webcasts: BTreeMap<u32, Webcast>,
    /// The paddle of the unidentified floor bidders, from the first such bid on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) room_paddle: Option<u32>,
    /// No invoice is written before this time, so that the clerk can reopen the lot that was closed last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) invoices_from: Option<Timestamp>,
    /// Whether `invoices_from` was set by the clerk's `keep_open`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) is_kept_open: bool,
    /// Present in a sale that was created at feature level 40 or later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) receipt_issuer: Option<Issuer>,
    /// The running logical size of lots, ledgers, addresses, invoices, consignors, statements and draws. A restore recounts it.
    #[serde(skip)]
    pub(super) content_bytes: u64,
}

/// The issuer and the tax note of the invoices up to a number.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct PastIssuer {
    pub(super) last_invoice: u32,
    pub(super) issuer: Party,
    pub(super) tax_note: Option<String>,
}

/// A group that is notified in batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Recipients {
    /// The paddles whose bids on this lot can still win.
    LiveBids(u32),
    /// All paddles that have a bid on this lot.
    Bids(u32),
    Paddles,
    /// The buyers of open invoices.
    Debtors,
    /// The sellers who have an account, except for the host.
    Sellers,
    Consignors,
}

/// A deadline's action. Those due at the same time run in the order of these variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Timer {
    End(u32),
    Draw,
    /// Notifies a lot's watchers of its approaching end, starting with this user.
    #[serde(rename = "Soon")]
    EndingSoon(u32, UserId),
    /// Invoices a paddle or releases its deposit, then schedules the next paddle.
    #[serde(rename = "Reckon")]
    ClosePaddle(u32),
    Invoice(u32),
    /// Captures a card hold that is about to lapse.
    Capture(Uuid),
    /// Rechecks a payment whose refund is waiting for a bank's decision.
    Review(Uuid),
    SecondOffer(u32),
    /// Deletes an invoice's name and address at the end of their retention period.
    Forget(u32),
    /// Notifies a group, from this position on.
    Notify(MailKind, Recipients, u32),
    /// Invoices a paddle's won lots while only held lots are left, then schedules the next paddle.
    InvoiceEarly(u32),
    /// Deletes the consignors' details at the end of their retention period.
    ForgetConsignors,
    /// Deletes a bidder's details, once the time for an offer or a change of buyer is over.
    ForgetBidder(u32),
    /// Ends a sale whose last live lot was not reopened.
    EndSale,
    /// Sends the deferred outbid notification of a lot and a paddle.
    Outbid(u32, u32),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Bidder {
    pub(super) user: UserId,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) limit: Option<i64>,
    /// The used part of the limit (see the invariants in `mod.rs`); for the promoter, the sum added to live bids. It is not reset
    /// when the sale ends.
    pub(super) used: i64,
    pub(super) deposit: DepositState,
    /// The payment that holds the deposit at the provider.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) charge: Option<Uuid>,
    /// The number of its payments whose pages may still be open.
    pub(super) open_charges: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) billing: Option<Party>,
    pub(super) handover: Handover,
    pub(super) agrees_to_promoter: bool,
    pub(super) bid_on: BTreeSet<u32>,
    pub(super) invoices: Vec<u32>,
    /// Whether the paddle was closed after the sale's end: see [`Timer::ClosePaddle`].
    #[serde(rename = "is_reckoned")]
    pub(super) is_closed: bool,
    /// The total of its lapsed invoices.
    pub(super) defaulted: i64,
    /// Whether the bidder has sent a command here with the role manager. Since feature level 17.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) is_manager: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) contact: Contact,
    /// The reputation index at the latest registration. Since feature level 20.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) reputation: Option<u8>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) exemption: Option<Exemption>,
    /// The invoice for which the deposit on a card is being charged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) deposit_for: Option<u32>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) kind: PaddleKind,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) needs_new_deposit: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) lapses: Vec<Lapse>,
    /// The person's other user IDs at the latest registration. Since feature level 37, as are the next two.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) other_ids: Vec<UserId>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) similar: Vec<super::messages::SimilarAccount>,
    /// The attempt that has erased the holder, or is about to. Their own next registration or bid removes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) erased_by: Option<Uuid>,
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
            is_closed: false,
            defaulted: 0,
            is_manager: false,
            contact: Contact::default(),
            reputation: None,
            exemption: None,
            deposit_for: None,
            kind: PaddleKind::User,
            needs_new_deposit: false,
            lapses: Vec::new(),
            other_ids: Vec::new(),
            similar: Vec::new(),
            erased_by: None,
        }
    }
}

impl Sale {
    /// A draft without lots.
    pub(super) fn new(sale_id: Uuid, host: UserId, terms: SaleTerms, seed: [u8; 32]) -> Self {
        Self {
            sale_id,
            host,
            last_end: terms.first_end.0,
            content_bytes: crate::common::weight::logical_size(&terms),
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
            sparse_bidders: BTreeMap::new(),
            paddles: BTreeMap::new(),
            watches: BTreeSet::new(),
            draws: Vec::new(),
            invoices: Vec::new(),
            charges: BTreeMap::new(),
            escrow: 0,
            forfeited: 0,
            timers: BTreeSet::new(),
            staff_history: BTreeSet::new(),
            has_consignment_rules: false,
            consignors: Vec::new(),
            consignor_codes: BTreeMap::new(),
            statements: Vec::new(),
            past_issuers: Vec::new(),
            corrections: VecDeque::new(),
            rings: BTreeMap::new(),
            webcasts: BTreeMap::new(),
            room_paddle: None,
            invoices_from: None,
            is_kept_open: false,
            receipt_issuer: None,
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
        let is_unverified = by.user != self.host && by.lacks_second_factor;
        by.is_manager || (self.is_run_by(by.user) && !is_former_host && !is_unverified)
    }

    pub(super) fn check_staff(&self, by: Actor) -> Result<(), Rejection> {
        let forbidden =
            || Rejection::Forbidden("only the sale's staff and managers may".to_owned());
        self.is_staff(by).then_some(()).ok_or_else(forbidden)
    }

    pub(super) const fn is_over(&self) -> bool {
        matches!(self.stage, SaleStage::Ended | SaleStage::Cancelled)
    }

    pub(super) fn next_deadline(&self) -> Option<Timestamp> {
        self.timers.first().map(|(at, _)| *at)
    }

    pub(super) fn seller(&self, lot: &Lot) -> UserId {
        lot.entry.seller.or(lot.default_seller).unwrap_or(self.host)
    }

    /// Looks up a lot by an unvalidated number.
    pub(super) fn find_lot(&self, number: u32) -> Result<&Lot, Rejection> {
        by_number(&self.lots, number, "lot")
    }

    pub(super) fn find_invoice(&self, number: u32) -> Result<&StoredInvoice, Rejection> {
        by_number(&self.invoices, number, "invoice")
    }

    pub(super) fn find_bidder(&self, paddle: u32) -> Result<&Bidder, Rejection> {
        match self.sparse_bidders.get(&paddle) {
            Some(bidder) => Ok(bidder),
            None => by_number(&self.bidders[1..], paddle, "paddle"),
        }
    }

    pub(super) fn find_statement(&self, number: u32) -> Result<&StoredStatement, Rejection> {
        by_number(&self.statements, number, "statement")
    }

    pub(super) fn find_consignor(&self, number: u32) -> Result<&Consignor, Rejection> {
        by_number(&self.consignors, number, "consignor")
    }

    pub(super) fn consignor(&self, number: u32) -> &Consignor {
        &self.consignors[number as usize - 1]
    }

    pub(super) fn lot(&self, number: u32) -> &Lot {
        &self.lots[number as usize - 1]
    }

    pub(super) fn lot_mut(&mut self, number: u32) -> &mut Lot {
        Arc::make_mut(&mut self.lots[number as usize - 1])
    }

    pub(super) fn bidder(&self, paddle: u32) -> &Bidder {
        let dense = self.bidders.get(paddle as usize);
        dense.unwrap_or_else(|| &self.sparse_bidders[&paddle])
    }

    /// The paddles' numbers from `first` on, ascending.
    pub(super) fn paddles_from(&self, first: u32) -> impl Iterator<Item = u32> {
        let sparse = self
            .sparse_bidders
            .range(first..)
            .map(|(paddle, _)| *paddle);
        (first..self.bidders.len() as u32).chain(sparse)
    }

    /// All bidders, starting with the promoter.
    pub(super) fn all_bidders(&self) -> impl Iterator<Item = &Arc<Bidder>> {
        self.bidders.iter().chain(self.sparse_bidders.values())
    }

    pub(super) fn bidder_mut(&mut self, paddle: u32) -> &mut Bidder {
        bidder_in(&mut self.bidders, &mut self.sparse_bidders, paddle)
    }

    pub(super) fn stored_invoice(&self, number: u32) -> &StoredInvoice {
        &self.invoices[number as usize - 1]
    }

    pub(super) fn stored_invoice_mut(&mut self, number: u32) -> &mut StoredInvoice {
        Arc::make_mut(&mut self.invoices[number as usize - 1])
    }

    /// The part of a paddle's limit that is available for a lot, including its current exposure on that lot.
    pub(super) fn available_limit(&self, paddle: u32, lot: &Lot) -> i64 {
        let bidder = self.bidder(paddle);
        let limit = bidder.limit.unwrap_or(LIMIT_MINOR_MAX);
        match bidder.may_bid() {
            true => (limit - bidder.used + lot.exposure(paddle)).max(0),
            false => 0,
        }
    }

    /// Changes a lot and updates the used limits. This scans all silent bids, so silent bidding updates the limits itself.
    pub(super) fn change_lot(&mut self, number: u32, change: impl FnOnce(&mut Lot)) {
        self.add_exposures(number, -1);
        change(self.lot_mut(number));
        self.add_exposures(number, 1);
    }

    fn add_exposures(&mut self, number: u32, sign: i64) {
        self.lots[number as usize - 1].visit_exposures(|paddle, share| {
            if share != 0 {
                bidder_in(&mut self.bidders, &mut self.sparse_bidders, paddle).used += sign * share;
            }
        });
    }

    /// Changes a lot that has ended. After the sale's end, the used limits stay as they are.
    pub(super) fn change_ended_lot(&mut self, number: u32, change: impl FnOnce(&mut Lot)) {
        match self.is_over() {
            true => change(self.lot_mut(number)),
            false => self.change_lot(number, change),
        }
    }
}

fn bidder_in<'a>(
    dense: &'a mut [Arc<Bidder>],
    sparse: &'a mut BTreeMap<u32, Arc<Bidder>>,
    paddle: u32,
) -> &'a mut Bidder {
    let found = dense
        .get_mut(paddle as usize)
        .or_else(|| sparse.get_mut(&paddle));
    Arc::make_mut(found.expect("paddles are validated where they enter"))
}

fn by_number<'a, T>(all: &'a [Arc<T>], number: u32, noun: &str) -> Result<&'a T, Rejection> {
    let found = (number as usize).checked_sub(1).and_then(|at| all.get(at));
    let found = found.map(|one| &**one);
    found.ok_or_else(|| Rejection::NotFound(noun.to_owned()))
}
