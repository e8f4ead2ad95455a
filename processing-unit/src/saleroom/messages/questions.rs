//! What is asked of sales, and what is answered.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::found::{FindLots, FoundLots, LookFrom, LotGroup};
use super::terms::{Closing, Handover, NewLot, Party};
use super::views::{
    Invoice, LotCost, LotEvent, LotNow, Paddle, PriceReason, PromoterDraw, SaleHead, Settlement,
};
use crate::domain::message::{self, wanted};
use crate::ids::{Actor, UserId};
use crate::moment::Moment;
use crate::money::Money;
use crate::named::is_default;

/// The most rows of a page.
pub const ROWS_MAX: u32 = 500;
/// Those of one that does not say.
pub const ROWS_USUAL: u32 = 50;
/// The most sales of a list.
pub const SALES_TOLD_MAX: usize = 100;

wanted! {
    Catalogue(AskCatalogue),
    Lot(AskLot),
    Cost(AskLotCost),
    Own(AskOwnSale),
    Invoice(AskInvoice),
    Draws(AskDraws),
    Paddles(AskPaddles),
    Invoices(AskInvoices),
    Account(AskSaleAccount),
    ;
    /// A published sale, as everybody sees it.
    Head { sale_id: Uuid },
    /// Of one partition: its sales, those that end first first, or of those that have ended the latest.
    Sales { asked: AskSales },
    /// Of one partition: the sales that the asker has a part in.
    OwnSales {},
    /// Of one partition: a part of a search.
    Find { asked: Box<FindLots>, from: LookFrom },
}

/// A question, with who asks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    /// Who.
    #[serde(with = "crate::ids::with_roles")]
    pub by: Actor,
    /// What.
    pub wanted: Wanted,
}

impl From<Wanted> for Question {
    fn from(wanted: Wanted) -> Self {
        let by = Actor::NOBODY;
        Self { by, wanted }
    }
}

impl Wanted {
    /// The sale that it is about, if it is about one.
    #[must_use]
    pub const fn sale_id(&self) -> Option<Uuid> {
        match self {
            Self::Catalogue(AskCatalogue { sale_id, .. })
            | Self::Lot(AskLot { sale_id, .. })
            | Self::Cost(AskLotCost { sale_id, .. })
            | Self::Own(AskOwnSale { sale_id })
            | Self::Invoice(AskInvoice { sale_id, .. })
            | Self::Draws(AskDraws { sale_id, .. })
            | Self::Paddles(AskPaddles { sale_id, .. })
            | Self::Invoices(AskInvoices { sale_id, .. })
            | Self::Account(AskSaleAccount { sale_id, .. })
            | Self::Head { sale_id } => Some(*sale_id),
            Self::Sales { .. } | Self::OwnSales {} | Self::Find { .. } => None,
        }
    }
}

impl message::Question for Question {
    fn entity(&self, by: UserId) -> Uuid {
        self.wanted.sale_id().unwrap_or(by.0)
    }

    fn ask_as(&mut self, by: Actor) {
        self.by = by;
    }
}

/// An answer to a [`Question`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each is what it holds")]
pub enum Answer {
    Head(Box<SaleHead>),
    Catalogue(Box<Catalogue>),
    Lot(Box<LotPage>),
    Cost(LotCost),
    Own(Box<OwnSale>),
    Invoice(Box<InvoicePage>),
    Draws(Box<PromoterDraws>),
    Paddles(SalePaddles),
    Invoices(SaleInvoices),
    Account(Box<SaleAccount>),
    Sales(SaleList),
    OwnSales(OwnSales),
    /// With where to go on, if there is more to look at.
    Found(FoundLots, Option<LookFrom>),
    Refused(super::commands::Refusal),
}

/// Asks for a sale and a page of its lots, in their order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskCatalogue {
    /// Which.
    pub sale_id: Uuid,
    /// Only the lots of this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub section: Option<String>,
    /// Only those that have not ended.
    #[serde(default, skip_serializing_if = "is_default")]
    pub unfinished: bool,
    /// So many are left out.
    #[serde(default, skip_serializing_if = "is_default")]
    pub skip: u32,
    /// 50 unless it says so, at most 500.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<u32>,
}

/// A page of a catalogue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Catalogue {
    /// The sale.
    pub sale: SaleHead,
    /// Whether the asker runs it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_staff: bool,
    /// In their order.
    pub sections: Vec<LotGroup>,
    /// How many lots are as asked.
    pub total: u32,
    /// Those of the page.
    pub lots: Vec<LotLine>,
}

/// A lot as lists show it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotLine {
    /// Its number in the catalogue.
    pub label: String,
    /// What it is.
    pub title: String,
    /// Its part of the catalogue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub section: Option<String>,
    /// Its first one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub picture: Option<String>,
    /// What it is thought to bring at least ...
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub estimate_low: Option<Money>,
    /// ... and at most.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub estimate_high: Option<Money>,
    /// The least bid.
    pub start: Money,
    /// How it is bid for.
    pub closing: Closing,
    /// How the bidding stands.
    pub now: LotNow,
}

/// Asks for a lot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskLot {
    /// Of which sale.
    pub sale_id: Uuid,
    /// Which.
    pub lot: u32,
}

/// All of a lot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotPage {
    /// What the catalogue says.
    pub about: NewLot,
    /// How the bidding stands.
    pub now: LotNow,
    /// The latest 20 steps, the newest first.
    pub steps: Vec<PastStep>,
    /// Of a silent lot, the highest 20 bids.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent_bids: Vec<SilentBid>,
    /// The lot before it in the catalogue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous: Option<u32>,
    /// The one after it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u32>,
}

/// What happened to a lot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PastStep {
    /// The sale's.
    pub step: u64,
    /// When.
    pub at: Moment,
    /// What.
    pub event: LotEvent,
    /// Whose bid it was about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paddle: Option<u32>,
    /// The price after it ...
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Money>,
    /// ... why ...
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why: Option<PriceReason>,
    /// ... and who led.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<u32>,
}

/// A bid on a silent lot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SilentBid {
    /// Whose.
    pub paddle: u32,
    /// What it counts for.
    pub amount: Money,
    /// The promoter's part of that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promoter: Option<Money>,
}

/// Asks what a hammer price would come to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskLotCost {
    /// Of which sale.
    pub sale_id: Uuid,
    /// Which lot.
    pub lot: u32,
    /// In the sale's currency, such as `150.00`.
    pub amount: String,
    /// Else as the asker has registered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub handover: Option<Handover>,
}

/// Asks for one's own part in a sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskOwnSale {
    /// Which.
    pub sale_id: Uuid,
}

/// Somebody's part in a sale. Nobody else is told, managers neither.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OwnSale {
    /// The sale.
    pub sale: SaleHead,
    /// Where they have registered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paddle: Option<Paddle>,
    /// Whom their invoices name, while that is needed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub billing: Option<Party>,
    /// What they lead and have won.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub used: Option<Money>,
    /// Where they leave their deposit, while they are to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deposit_url: Option<String>,
    /// Those that they watch or have bid for, at most 500.
    pub lots: Vec<OwnLot>,
    /// Their invoices and credit notes: the newest ones, up to about 8 MiB.
    pub invoices: Vec<Invoice>,
    /// The numbers of older ones that did not fit. Get each with `invoice`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier_invoices: Vec<u32>,
    /// How many of its lots are theirs to sell: `sale_account` has them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub selling: u32,
}

/// A lot that somebody watches or has bid for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OwnLot {
    /// The lot.
    pub lot: LotLine,
    /// Whether they watch it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_watched: bool,
    /// Their maximum, or how far they went; on a silent lot their bid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maximum: Option<Money>,
    /// What the promoter has added to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promoter: Option<Money>,
    /// Until when they may take it for that, since its buyer did not pay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offered_until: Option<Moment>,
}

/// The sales that somebody has a part in.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OwnSales {
    /// At most 100, those that end last first.
    pub sales: Vec<OwnSale>,
}

/// Asks for an invoice or a credit note: one's own, or of a sale that one runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskInvoice {
    /// Of which sale.
    pub sale_id: Uuid,
    /// Which.
    pub number: u32,
}

/// An invoice as it is printed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InvoicePage {
    /// See there.
    pub invoice: Invoice,
    /// What the sale is called.
    pub sale_title: String,
    /// Where the lots are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
    /// Whether it is that of a single auction, whose host says how its lot reaches the buyer.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_single: bool,
    /// In whose name it is written.
    pub issuer: Party,
    /// Whom it names: nobody after `kept_until`, nor for a single auction until its buyer says.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub billing: Option<Party>,
    /// What the carrier calls the parcel.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tracking: Option<String>,
    /// How the buyer's last try to pay it stands, while it is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payment: Option<InvoicePayment>,
    /// For the buyer: the provider's page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
}

/// How a try to pay stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum InvoicePayment {
    /// The wallet or the provider is at it.
    UnderWay,
    /// The buyer's bank takes its time; the invoice does not lapse meanwhile.
    Promised,
    /// The wallet had too little.
    TooLittle,
    /// The provider said no, or nobody paid.
    Declined,
}

/// Asks for the promoter's draws.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskDraws {
    /// Of which sale.
    pub sale_id: Uuid,
    /// Those after this one.
    #[serde(default, skip_serializing_if = "is_default")]
    pub after: u32,
}

/// Draws with all that it takes to check them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PromoterDraws {
    /// With the odds, the seed's hash, and after the end the seed.
    pub sale: SaleHead,
    /// As many as fit; none after the last.
    pub draws: Vec<DrawnAmong>,
}

/// A draw, and the bids that it chose from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DrawnAmong {
    /// See there.
    pub draw: PromoterDraw,
    /// Lot and paddle of each, ascending, where one was doubled.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub among: Vec<[u32; 2]>,
}

/// Asks for the paddles of a sale that one runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskPaddles {
    /// Which.
    pub sale_id: Uuid,
    /// Those after this one, at most 500.
    #[serde(default, skip_serializing_if = "is_default")]
    pub after: u32,
}

/// A page of paddles.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SalePaddles {
    /// How many there are.
    pub total: u32,
    /// Ascending.
    pub paddles: Vec<PaddleLine>,
}

/// A paddle as the staff sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PaddleLine {
    /// See there.
    pub paddle: Paddle,
    /// Whom their invoices name, while that is needed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub billing: Option<Party>,
    /// What they lead and have won.
    pub used: Money,
    /// Whether the bidder is a manager, or was one when they registered or bid. A manager may have read reserves before registering.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_manager: bool,
}

/// Asks for the invoices and credit notes of a sale that one runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskInvoices {
    /// Which.
    pub sale_id: Uuid,
    /// Those after this one, at most 500.
    #[serde(default, skip_serializing_if = "is_default")]
    pub after: u32,
}

/// A page of invoices.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SaleInvoices {
    /// How many there are.
    pub total: u32,
    /// Ascending: at most 500, and at most about 8 MiB. Continue `after` the last one's number.
    pub invoices: Vec<InvoicePage>,
}

/// Asks what lots brought: the staff of all, sellers of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskSaleAccount {
    /// Of which sale.
    pub sale_id: Uuid,
    /// For the staff: only this one's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seller: Option<UserId>,
    /// So many lots are left out; a page has 500.
    #[serde(default, skip_serializing_if = "is_default")]
    pub skip: u32,
}

/// What lots brought. The sums are of all pages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SaleAccount {
    /// The sale.
    pub sale: SaleHead,
    /// How many lots there are.
    pub total: u32,
    /// Of those that are sold.
    pub hammer: Money,
    /// The part of that which is not paid yet.
    pub unpaid: Money,
    /// What sellers left to the house, with its tax.
    pub commission: Money,
    /// What went into their wallets.
    pub proceeds: Money,
    /// For the staff: what the house has earned by these lots ...
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fees: Option<Money>,
    /// ... the tax that it owes on that ...
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tax: Option<Money>,
    /// ... and the deposits that it has kept in the whole sale.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forfeited: Option<Money>,
    /// In the catalogue's order.
    pub lots: Vec<SoldLot>,
}

/// A lot and what it brought.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SoldLot {
    /// The lot.
    pub lot: LotLine,
    /// Whose it is.
    pub seller: UserId,
    /// It is not sold for less.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reserve: Option<Money>,
    /// Once it is paid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settlement: Option<Settlement>,
}

/// Asks for sales.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AskSales {
    /// Those that have ended, the latest first; else the others, by their last end.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ended: bool,
    /// Only those that the asker runs, with drafts.
    #[serde(default, skip_serializing_if = "is_default")]
    pub own: bool,
    /// At most so many, and at most 100.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<u32>,
}

impl AskSales {
    /// How many sales the list has at most.
    #[must_use]
    pub fn most(&self) -> usize {
        let limit = self.limit.map(|limit| limit as usize);
        limit.unwrap_or(SALES_TOLD_MAX).min(SALES_TOLD_MAX)
    }

    /// Where a sale with this last end stands in the list.
    #[must_use]
    pub fn place_of(&self, last_end: Moment) -> i128 {
        i128::from(last_end.0.as_millis()) * if self.ended { -1 } else { 1 }
    }
}

/// Sales.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SaleList {
    /// At most 100.
    pub sales: Vec<SaleHead>,
}
