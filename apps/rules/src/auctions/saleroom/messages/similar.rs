//! The flags that tell a sale's staff of a bidder's likeness to somebody else.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::common::named::is_default;
use crate::ids::UserId;

/// The detail that two accounts have in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SharedDetail {
    /// Their email addresses differ only in a `+tag` or in spelling.
    Mailbox,
    /// Their names and postal addresses are the same.
    Billing,
}

/// The part that somebody has in a sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PartInSale {
    /// The host, a member of the staff, or the issuer of the invoices.
    Staff,
    /// A seller or a consignor.
    Seller,
    /// The holder of another paddle.
    Bidder,
}

/// Another account, a consignor or the issuer, who shares a detail with a bidder. That is a reason to look, and no proof.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SimilarAccount {
    /// The other user's ID. Absent for the issuer, and for a consignor without an account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<UserId>,
    /// The detail that they share.
    pub shares: SharedDetail,
    /// The other's part in this sale, if they have one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub part: Option<PartInSale>,
    /// The number of the other's paddle or consignor account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub number: Option<u32>,
    /// The other's unpaid invoices, withdrawn bids and disputed payments, when the bidder registered.
    #[serde(default, skip_serializing_if = "is_default")]
    pub faults: u32,
}

impl SimilarAccount {
    /// An account whose part in the sale is not looked up yet.
    #[must_use]
    pub const fn of_user(user: UserId, shares: SharedDetail, faults: u32) -> Self {
        Self {
            user: Some(user),
            shares,
            part: None,
            number: None,
            faults,
        }
    }
}
