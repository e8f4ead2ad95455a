//! The change events of sales, for streams, SQL and the audit trail.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::consignors::{SellerPayout, Statement};
use super::corrections::Correction;
use super::live::{ClerkActed, LiveBidRecorded};
use super::receipts::{BidsRecorded, LotSealed};
use super::terms::{NewLot, SaleTerms};
use super::views::{
    Invoice, LotEvent, LotNow, Paddle, PromoterDraw, Promotion, SaleStage, Settlement,
};
use super::webcast::{Recording, RingChanged};
use crate::common::named::is_default;
use crate::domain::message::{self, ChangeKind, RecordKey};
use crate::ids::UserId;
use crate::money::Money;

/// The topic of a sale's subscribers.
pub const TOPIC: &str = "saleroom";

/// A change event of a sale. None contains a maximum, an unmet reserve or a buyer's name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Change {
    Set(Box<SaleSet>),
    Changed(SaleChanged),
    Listed(Box<LotListed>),
    Opened(LotStatus),
    Step(LotStep),
    Drawn(PromoterDraw),
    Paddle(Paddle),
    Invoice(Box<Invoice>),
    Settled(Settlement),
    Own(OwnSaleChanged),
    Corrected(Correction),
    Statement(Box<Statement>),
    Payout(SellerPayout),
    Clerk(Box<ClerkActed>),
    LiveBid(LiveBidRecorded),
    Ring(Box<RingChanged>),
    Recorded(Box<Recording>),
    Committed(BidsRecorded),
    Sealed(Box<LotSealed>),
}

/// A sale with all its terms.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SaleSet {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The sale's host.
    pub host: UserId,
    /// The sale's terms.
    pub terms: SaleTerms,
    /// The sale's status.
    pub stage: SaleStage,
    /// Whether the sale only invoices the single auction with the same ID.
    pub is_single: bool,
    /// Data for verifying the promoter's draws, if the sale has a promoter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promotion: Option<Promotion>,
}

/// A published sale has ended, or its texts have changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SaleChanged {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The sale's status.
    pub stage: SaleStage,
    /// Data for verifying the promoter's draws, if the sale has a promoter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promotion: Option<Promotion>,
}

/// A lot's catalogue entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotListed {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// The catalogue entry, with the seller, and without the reserve and the consignor's code.
    pub about: NewLot,
    /// The consignor's number in the sale.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consignor: Option<u32>,
    /// Whether the lot's bids get receipts, and its results seals.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_receipts: bool,
}

/// The bidding status of a lot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotStatus {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The current state of the bidding.
    pub now: LotNow,
}

/// A step in a lot's history. `now.step` numbers the steps of a sale without gaps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotStep {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The kind of step.
    pub event: LotEvent,
    /// The paddle whose bid the step concerns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paddle: Option<u32>,
    /// For a silent lot: the bid's effective amount after the step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount: Option<Money>,
    /// The lot's state after the step.
    pub now: LotNow,
}

/// A user's paddle, payment, invoice or second-chance offer has changed. `my_sale` returns the details.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OwnSaleChanged {
    /// The affected user.
    pub user: UserId,
    /// The ID of the sale.
    pub sale_id: Uuid,
}

impl message::ChangeEvent for Change {
    fn kind(&self) -> ChangeKind {
        match self {
            Self::Set(change) => ChangeKind::logged("sale_set", change.sale_id),
            Self::Changed(change) => ChangeKind::public("sale_changed", (TOPIC, change.sale_id)),
            Self::Listed(change) => ChangeKind::logged("lot_listed", change.sale_id),
            Self::Opened(change) => ChangeKind::logged("lot_opened", change.sale_id),
            Self::Step(change) => ChangeKind::public("lot_step", (TOPIC, change.sale_id)),
            Self::Drawn(change) => ChangeKind::public("promoter_drew", (TOPIC, change.sale_id)),
            Self::Paddle(change) => ChangeKind::logged("paddle_changed", change.sale_id),
            Self::Invoice(change) => ChangeKind::logged("invoice_changed", change.sale_id),
            Self::Settled(change) => ChangeKind::logged("lot_settled", change.sale_id),
            Self::Own(change) => ChangeKind::personal("own_sale_changed", change.user),
            Self::Corrected(change) => ChangeKind::logged("sale_corrected", change.sale_id),
            Self::Statement(change) => ChangeKind::logged("statement_issued", change.sale_id),
            Self::Payout(change) => ChangeKind::logged("seller_paid", change.sale_id),
            Self::Clerk(change) => ChangeKind::logged("clerk_acted", change.request.sale_id),
            Self::LiveBid(change) => ChangeKind::logged("live_bid_recorded", change.sale_id),
            Self::Ring(change) => ChangeKind::public("ring_changed", (TOPIC, change.sale_id)),
            Self::Recorded(change) => ChangeKind::logged("video_recorded", change.sale_id),
            Self::Committed(change) => ChangeKind::logged("bids_recorded", change.sale_id),
            Self::Sealed(change) => ChangeKind::logged("lot_sealed", change.sale_id),
        }
    }
}

/// Declares a sale's records: each one's kind, its part of the key, and the change events that replace it.
macro_rules! records {
    ($($Record:ident $kind:literal |$it:ident| $part:expr, { $($event:pat => $after:expr,)* })*) => {$(
        impl message::Record for $Record {
            type Change = Change;

            fn after(change: &Change) -> Option<Self> {
                match change {
                    $($event => Some($after),)*
                    _ => None,
                }
            }

            fn key(&self) -> RecordKey {
                let $it = self;
                RecordKey::new($kind, $it.sale_id, &$part)
            }
        }
    )*};
}

records! {
    SaleSet "sale" |sale| "", { Change::Set(event) => (**event).clone(), }
    LotListed "lot" |listed| listed.lot, { Change::Listed(event) => (**event).clone(), }
    LotStatus "lot_now" |status| status.now.lot, {
        Change::Opened(event) => *event,
        Change::Step(LotStep { sale_id, now, .. }) => Self { sale_id: *sale_id, now: *now },
    }
    Paddle "paddle" |paddle| paddle.paddle, { Change::Paddle(event) => *event, }
    Invoice "invoice" |invoice| invoice.number, { Change::Invoice(event) => (**event).clone(), }
    Settlement "settlement" |settled| settled.lot, { Change::Settled(event) => *event, }
    Statement "statement" |statement| statement.number, { Change::Statement(event) => (**event).clone(), }
    SellerPayout "payout" |paid| format!("{}/{}", paid.consignor, paid.number), { Change::Payout(event) => *event, }
}
