//! Queries about sales, and their responses.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::consignors::{
    ConsignorDetails, ConsignorsQuery, SaleConsignors, StatementPage, StatementQuery,
};
use super::corrections::{CorrectionsQuery, SaleCorrections};
use super::invoice_pages::{Contact, InvoicePage, InvoiceQuery, InvoicesQuery, SaleInvoices};
use super::live::{Rings, RingsQuery};
use super::receipts::{LotReceipts, ReceiptsQuery, SealPage, SealQuery};
use super::search::{FindLots, FoundLots, LotGroup, SearchCursor};
use super::terms::{Closing, Handover, NewLot, Party};
use super::views::{
    Channel, Invoice, LotCost, LotEvent, LotNow, Paddle, PriceReason, PromoterDraw, SaleHead,
    Settlement,
};
use crate::common::named::is_default;
use crate::common::requests::queries;
use crate::domain::message;
use crate::ids::{Actor, UserId};
use crate::moment::Moment;
use crate::money::Money;

/// The maximum page size.
pub const ROWS_MAX: u32 = 500;
/// The default page size.
pub const ROWS_DEFAULT: u32 = 50;
/// The maximum number of sales in a list.
pub const SALES_LISTED_MAX: usize = 100;

queries! {
    Catalogue(CatalogueQuery),
    Lot(LotQuery),
    Cost(LotCostQuery),
    Own(OwnSaleQuery),
    Invoice(InvoiceQuery),
    Draws(DrawsQuery),
    Paddles(PaddlesQuery),
    Invoices(InvoicesQuery),
    Account(SaleAccountQuery),
    Consignors(ConsignorsQuery),
    Statement(StatementQuery),
    Corrections(CorrectionsQuery),
    Rings(RingsQuery),
    Seal(SealQuery),
    Receipts(ReceiptsQuery),
    ;
    /// The public view of a published sale.
    Head { sale_id: Uuid },
    /// One partition's sales: the earliest end first, or for ended sales the latest first.
    Sales { asked: SalesQuery },
    /// One partition's sales in which the caller takes part.
    OwnSales {},
    /// One partition's part of a search.
    Find { asked: Box<FindLots>, from: SearchCursor },
    /// For staff: the host, the staff, the authors of corrections, and the sellers.
    People { sale_id: Uuid },
    /// One consignor's details, for emails.
    Consignor { sale_id: Uuid, number: u32 },
    /// One partition's sales in which a user has a binding bid, an open invoice or a debt.
    Obligations { user: UserId },
}

/// A query with its caller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Query {
    /// The caller.
    #[serde(with = "crate::ids::with_roles")]
    pub by: Actor,
    /// The query.
    pub wanted: QueryKind,
}

impl From<QueryKind> for Query {
    fn from(wanted: QueryKind) -> Self {
        let by = Actor::NOBODY;
        Self { by, wanted }
    }
}

impl QueryKind {
    /// The sale that the query is about, if it is about one.
    #[must_use]
    pub const fn sale_id(&self) -> Option<Uuid> {
        match self {
            Self::Catalogue(CatalogueQuery { sale_id, .. })
            | Self::Lot(LotQuery { sale_id, .. })
            | Self::Cost(LotCostQuery { sale_id, .. })
            | Self::Own(OwnSaleQuery { sale_id })
            | Self::Invoice(InvoiceQuery { sale_id, .. })
            | Self::Draws(DrawsQuery { sale_id, .. })
            | Self::Paddles(PaddlesQuery { sale_id, .. })
            | Self::Invoices(InvoicesQuery { sale_id, .. })
            | Self::Account(SaleAccountQuery { sale_id, .. })
            | Self::Consignors(ConsignorsQuery { sale_id, .. })
            | Self::Statement(StatementQuery { sale_id, .. })
            | Self::Corrections(CorrectionsQuery { sale_id })
            | Self::Rings(RingsQuery { sale_id })
            | Self::Seal(SealQuery { sale_id, .. })
            | Self::Receipts(ReceiptsQuery { sale_id, .. })
            | Self::Consignor { sale_id, .. }
            | Self::People { sale_id }
            | Self::Head { sale_id } => Some(*sale_id),
            Self::Sales { .. }
            | Self::OwnSales {}
            | Self::Find { .. }
            | Self::Obligations { .. } => None,
        }
    }
}

impl message::Query for Query {
    fn entity(&self, by: UserId) -> Uuid {
        self.wanted.sale_id().unwrap_or(by.0)
    }

    fn set_caller(&mut self, by: Actor) {
        self.by = by;
    }
}

/// An answer to a [`Query`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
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
    /// The lots found, and the position at which an unfinished search continues.
    Found(FoundLots, Option<SearchCursor>),
    Consignors(SaleConsignors),
    Consignor(Box<ConsignorDetails>),
    Statement(Box<StatementPage>),
    Corrections(SaleCorrections),
    Rings(Rings),
    Seal(Box<SealPage>),
    Receipts(LotReceipts),
    People(Vec<UserId>),
    /// The titles of the sales.
    Obligations(Vec<String>),
    Refused(super::replies::Rejection),
}

/// Get a sale and a page of its lots, in catalogue order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskCatalogue")]
pub struct CatalogueQuery {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// Return only the lots of this section.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub section: Option<String>,
    /// Return only lots that have not ended.
    #[serde(default, skip_serializing_if = "is_default")]
    pub unfinished: bool,
    /// The number of lots to skip.
    #[serde(default, skip_serializing_if = "is_default")]
    pub skip: u32,
    /// The page size: 50 by default, at most 500.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<u32>,
}

/// A page of a catalogue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Catalogue {
    /// The sale's terms and status.
    pub sale: SaleHead,
    /// Whether the caller is staff of the sale.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_staff: bool,
    /// The catalogue's sections, in order.
    pub sections: Vec<LotGroup>,
    /// The number of lots that match the filters.
    pub total: u32,
    /// The lots on this page.
    pub lots: Vec<LotLine>,
}

/// A lot as lists show it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotLine {
    /// The number that the catalogue prints.
    pub label: String,
    /// The lot's title.
    pub title: String,
    /// The catalogue section that it is in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub section: Option<String>,
    /// The ID of its first picture.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub picture: Option<String>,
    /// The low estimate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub estimate_low: Option<Money>,
    /// The high estimate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub estimate_high: Option<Money>,
    /// The lowest acceptable first bid.
    pub start: Money,
    /// Whether the lot is timed, silent or live.
    pub closing: Closing,
    /// The current state of the bidding.
    pub now: LotNow,
}

/// Get a lot with its description and bidding history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskLot")]
pub struct LotQuery {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
}

/// A lot with its description and bidding history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotPage {
    /// The catalogue entry.
    pub about: NewLot,
    /// The current state of the bidding.
    pub now: LotNow,
    /// The latest 20 steps, newest first. A live lot keeps 200.
    pub steps: Vec<PastStep>,
    /// For a silent lot, the 20 highest bids.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent_bids: Vec<SilentBid>,
    /// The number of the previous lot in the catalogue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous: Option<u32>,
    /// The number of the next lot in the catalogue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u32>,
}

/// An entry in a lot's history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PastStep {
    /// The step's number, counted across the whole sale.
    pub step: u64,
    /// When the step happened.
    pub at: Moment,
    /// The kind of step.
    pub event: LotEvent,
    /// The paddle whose bid the step concerns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paddle: Option<u32>,
    /// The price after the step. Absent if a step that no longer counts drew it from a maximum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Money>,
    /// The rule that set this price.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why: Option<PriceReason>,
    /// The leading paddle after the step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<u32>,
    /// For a live lot: the channel of the leading bid after the step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub channel: Option<Channel>,
    /// For a live lot: whether the step was undone, or its bid withdrawn.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_undone: bool,
}

/// A bid on a silent lot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SilentBid {
    /// The bidder's paddle.
    pub paddle: u32,
    /// The bid's effective amount, including any promotion.
    pub amount: Money,
    /// The part of `amount` that the promoter pays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promoter: Option<Money>,
}

/// Calculate the total cost of a lot at a given hammer price.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskLotCost")]
pub struct LotCostQuery {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// The hammer price in the sale's currency, such as `150.00`.
    pub amount: String,
    /// Pickup or shipping. Defaults to the choice in the caller's registration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub handover: Option<Handover>,
}

/// Get the caller's paddle, lots and invoices in a sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskOwnSale")]
pub struct OwnSaleQuery {
    /// The ID of the sale.
    pub sale_id: Uuid,
}

/// A user's paddle, lots and invoices in a sale. No other user can get this view, not even a manager.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OwnSale {
    /// The sale's terms and status.
    pub sale: SaleHead,
    /// The user's paddle, if they have registered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paddle: Option<Paddle>,
    /// The name and address for the bidder's invoices. Absent once they are no longer needed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub billing: Option<Party>,
    /// The part of the limit that is used by lots that the bidder leads or has won.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub used: Option<Money>,
    /// The provider's page for paying the deposit, while that payment is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deposit_url: Option<String>,
    /// The lots that the user watches or has bid on, at most 500.
    pub lots: Vec<OwnLot>,
    /// Their invoices and credit notes: the newest ones, up to about 8 MiB.
    pub invoices: Vec<Invoice>,
    /// The numbers of older ones that did not fit. Get each with `invoice`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier_invoices: Vec<u32>,
    /// How many of the lots the user is selling; `sale_account` lists them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub selling: u32,
    /// The contact details from the registration.
    #[serde(default, skip_serializing_if = "is_default")]
    pub contact: Contact,
    /// Whether the caller is staff of the sale.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_staff: bool,
}

/// A lot that the user watches or has bid on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OwnLot {
    /// The lot's summary.
    pub lot: LotLine,
    /// Whether the user watches it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_watched: bool,
    /// The user's maximum, or its reach once it is beaten. For a silent lot, the user's bid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maximum: Option<Money>,
    /// The amount that the promoter has added to the bid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promoter: Option<Money>,
    /// The deadline of an offer to buy the lot, because its buyer did not pay or it did not reach its reserve.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offered_until: Option<Moment>,
    /// The hammer price of that offer, if it is not the user's own bid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offered_price: Option<Money>,
    /// Whether the user may withdraw the bid until the lot ends, without a mark: its description changed, or the bid was revived.
    #[serde(default, skip_serializing_if = "is_default")]
    pub may_withdraw_freely: bool,
}

/// The sales in which a user takes part.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OwnSales {
    /// At most 100 sales, latest end first.
    pub sales: Vec<OwnSale>,
}

/// List the promoter's draws.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskDraws")]
pub struct DrawsQuery {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// Return only draws after this number.
    #[serde(default, skip_serializing_if = "is_default")]
    pub after: u32,
}

/// Draws with all data needed to verify them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PromoterDraws {
    /// The sale, with the odds, the seed's hash, and the seed once the sale has ended.
    pub sale: SaleHead,
    /// A page of draws. Empty after the last one.
    pub draws: Vec<DrawnAmong>,
}

/// A draw, and the bids that it chose from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DrawnAmong {
    /// The draw's result.
    pub draw: PromoterDraw,
    /// If a bid was doubled: the lot and paddle of each candidate, ascending.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub among: Vec<[u32; 2]>,
    /// The weight of each candidate, if the sale has `promoter_weights`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub weights: Vec<u8>,
}

/// List a sale's paddles, as its staff.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskPaddles")]
pub struct PaddlesQuery {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// Return up to 500 paddles after this number.
    #[serde(default, skip_serializing_if = "is_default")]
    pub after: u32,
}

/// A page of paddles.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SalePaddles {
    /// The total number of paddles.
    pub total: u32,
    /// The paddles, by ascending number.
    pub paddles: Vec<PaddleLine>,
}

/// A paddle as the staff sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PaddleLine {
    /// The paddle's number, limit and deposit.
    pub paddle: Paddle,
    /// The name and address for the bidder's invoices. Absent once they are no longer needed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub billing: Option<Party>,
    /// The part of the limit that is used by lots that the bidder leads or has won.
    pub used: Money,
    /// Whether the bidder is a manager, or was one when they registered or bid. A manager may have read reserves before registering.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_manager: bool,
    /// The contact details from the registration.
    #[serde(default, skip_serializing_if = "is_default")]
    pub contact: Contact,
    /// The bidder's reputation index when they last registered, from 0 to 100.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reputation: Option<u8>,
    /// The number of won lots that `invoice_paddle` would invoice.
    #[serde(default, skip_serializing_if = "is_default")]
    pub uninvoiced: u32,
    /// Others with the bidder's mailbox or billing details.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub similar: Vec<super::similar::SimilarAccount>,
}

/// Get the proceeds of a sale's lots. Staff see all lots, and sellers their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskSaleAccount")]
pub struct SaleAccountQuery {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// For staff: return only this seller's lots.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seller: Option<UserId>,
    /// For staff: return only the lots of the consignor with this number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consignor: Option<u32>,
    /// The number of lots to skip. A page has 500.
    #[serde(default, skip_serializing_if = "is_default")]
    pub skip: u32,
}

/// The proceeds of lots. The sums cover all pages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SaleAccount {
    /// The sale's terms and status.
    pub sale: SaleHead,
    /// The number of lots on all pages.
    pub total: u32,
    /// The sum of the hammer prices of sold lots.
    pub hammer: Money,
    /// The part of `hammer` that is not paid yet.
    pub unpaid: Money,
    /// The commission that sellers paid to the auction house, including its tax.
    pub commission: Money,
    /// The sellers' proceeds from the paid lots.
    pub proceeds: Money,
    /// For staff: the auction house's earnings from these lots.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fees: Option<Money>,
    /// For staff: the tax that the auction house owes on `fees`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tax: Option<Money>,
    /// For staff: the deposits forfeited in the whole sale.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forfeited: Option<Money>,
    /// The lots on this page, in catalogue order.
    pub lots: Vec<SoldLot>,
    /// For one seller: the numbers of their statements.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub statements: Vec<u32>,
}

/// A lot with its proceeds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SoldLot {
    /// The lot's summary.
    pub lot: LotLine,
    /// The seller's user ID. A consignor without an account has an ID that is valid only in this sale's account.
    pub seller: UserId,
    /// The lowest price at which the lot is sold.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reserve: Option<Money>,
    /// How the money was split. Present once the lot is paid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settlement: Option<Settlement>,
    /// The consignor's code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consignor: Option<String>,
}

/// List auction sales, either those that have ended or those that have not.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskSales")]
pub struct SalesQuery {
    /// Return ended sales, latest first. Otherwise the sales that have not ended are returned, by the end of their last lot.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ended: bool,
    /// Return only sales that the caller runs, including drafts.
    #[serde(default, skip_serializing_if = "is_default")]
    pub own: bool,
    /// The maximum number of sales: at most 100, which is also the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<u32>,
}

impl SalesQuery {
    /// The effective limit.
    #[must_use]
    pub fn page_size(&self) -> usize {
        let limit = self.limit.map(|limit| limit as usize);
        limit.unwrap_or(SALES_LISTED_MAX).min(SALES_LISTED_MAX)
    }

    /// The sort key of a sale whose last lot ends at this time.
    #[must_use]
    pub fn sort_key(&self, last_end: Moment) -> i128 {
        i128::from(last_end.0.as_millis()) * if self.ended { -1 } else { 1 }
    }
}

/// A list of sales.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SaleList {
    /// At most 100 sales.
    pub sales: Vec<SaleHead>,
}
