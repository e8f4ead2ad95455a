//! Receipts for bids, and the seals of results. `docs/reference/receipt-format.md` has their released texts.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use uuid::Uuid;

use super::views::LotState;
use crate::common::hex::{self, Hex};
use crate::common::named::is_default;
use crate::moment::Moment;
use crate::money::Money;

/// What a new sale needs for receipts. It has no schema, because clients must not choose it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceiptSetup {
    /// From the gateway's operating system. Unlike the promoter's seed, it is never published.
    #[serde(with = "serde_bytes")]
    pub secret: [u8; 32],
    /// The grid's ID, which a partition knows only after a restore.
    pub grid: Uuid,
}

/// A hash in a lot's Merkle tree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TreeHash(pub [u8; 32]);

impl Serialize for TreeHash {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match to.is_human_readable() {
            true => to.collect_str(&Hex(&self.0)),
            false => to.serialize_bytes(&self.0),
        }
    }
}

impl<'de> Deserialize<'de> for TreeHash {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        if !from.is_human_readable() {
            return serde_bytes::deserialize(from).map(Self);
        }
        let hash = hex::parse(&String::deserialize(from)?).map(Self);
        hash.ok_or_else(|| D::Error::custom("a hash has 64 hexadecimal digits"))
    }
}

impl JsonSchema for TreeHash {
    fn schema_name() -> Cow<'static, str> {
        "TreeHash".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({"type": "string", "pattern": "^[0-9a-f]{64}$", "description": "A SHA-256 hash, in hex."})
    }
}

/// The next commitments of a lot's bids. They are emitted in batches, and the rest just before a seal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BidsRecorded {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// The number of the lot's earlier commitments.
    pub first: u64,
    /// The hash of each bid's receipt, in the order of the bids.
    pub commitments: Vec<TreeHash>,
}

/// A lot's result, with the root of a Merkle tree over all bids that the lot has accepted. Undone and withdrawn bids stay in it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotSealed {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// Counts the lot's results from 1. A reopened lot, another buyer and a later sale each get a new seal.
    pub number: u32,
    /// The ID of the grid that made the seal. A restore changes it.
    pub grid: Uuid,
    /// The step of the result. The seal covers its grid's receipts with a lower `step`.
    pub step: u64,
    /// The time of the result.
    pub at: Moment,
    /// The number of commitments.
    pub size: u64,
    /// The root of their tree, as in RFC 6962.
    pub root: TreeHash,
    /// How many of those bids made a step. The others are a leader's changes of their maximum.
    pub public_bids: u64,
    /// The result.
    pub state: LotState,
    /// For a sold lot: the buyer's paddle.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub winner: Option<u32>,
    /// For a sold lot: the hammer price.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Money>,
    /// The latest restores during the sale, at most 8, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restores: Vec<SaleRestore>,
}

/// A restore, which may have lost the last bids before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SaleRestore {
    /// The ID of the grid whose state was restored.
    pub from_grid: Uuid,
    /// The restore kept all of that grid's bids before this time.
    pub complete_until: Moment,
}

/// Get the seal of a lot's result, and a page of its commitments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SealQuery {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// The number of commitments to skip.
    #[serde(default, skip_serializing_if = "is_default")]
    pub skip: u32,
}

/// Whether a lot has a seal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SealStatus {
    /// The lot has a result.
    Sealed,
    /// The lot has no result yet, or was reopened.
    NotYet,
    /// The lot has no seal, and gets none: its sale was created before feature level 40, or invoices a single auction.
    NoSeal,
}

/// A lot's latest seal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SealPage {
    /// The other fields are present only for `sealed`.
    pub status: SealStatus,
    /// The seal's content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seal: Option<LotSealed>,
    /// The same as a signed C2SP checkpoint.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// At most 1,536 of the seal's commitments, in the order of the bids.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub commitments: Vec<TreeHash>,
}

/// Get the receipts for the caller's bids on a lot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReceiptsQuery {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The lot's number in the sale, from 1; not its catalogue label.
    pub lot: u32,
    /// For staff: get the receipts for the floor and phone bids of this paddle instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paddle: Option<u32>,
    /// The number of receipts to skip.
    #[serde(default, skip_serializing_if = "is_default")]
    pub skip: u32,
}

/// A page of a paddle's receipts for one lot.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotReceipts {
    /// Whether the sale gives receipts. One that was created before feature level 40 does not.
    pub has_receipts: bool,
    /// The number of receipts on all pages.
    pub total: u32,
    /// At most 100 signed C2SP notes, oldest first. Each shows its bid's amount, even that of a secret maximum.
    pub receipts: Vec<String>,
}
