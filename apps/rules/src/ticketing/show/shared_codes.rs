//! Codes whose limit counts for all dates of a show.
//!
//! The dates may be in different partitions, and a hold is decided by its own event alone. So the seats of a code are held in
//! escrow: the date on which the code was created owns `seats_max`, and an added date starts with none. When a date runs out, the
//! gateway moves unused seats to it, always by way of the owning date.
//!
//! Both sides of a transfer keep totals that only grow. The giver records it first, so an interrupted transfer never creates seats,
//! and the next transfer completes it.
//!
//! Invariant: the seats held and sold with a code on all dates together never exceed the highest limit that the code has had.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::model::PriceCode;
use crate::common::named::is_default;
use crate::ids::EventId;

/// The most pairs of a code and another date that one event keeps totals for. Each weighs about 40 bytes.
pub(crate) const CODE_TRANSFERS_MAX: usize = 10_000;

/// One date's account of a shared code.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SharedCode {
    /// The date that owns the limit, if that is another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<CodeOwner>,
    /// The seats moved between this date and each other one.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub transfers: BTreeMap<EventId, CodeTransfers>,
}

/// The date on which a shared code was created.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CodeOwner {
    /// The ID of that date.
    pub event_id: EventId,
    /// The limit that the code was copied with. It is only shown: the owner's current limit applies.
    pub seats_max: u32,
}

/// The totals of seats moved between two dates, as one of them knows them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CodeTransfers {
    /// Seats given to the other date.
    #[serde(default, skip_serializing_if = "is_default")]
    pub given: u64,
    /// Seats received from the other date.
    #[serde(default, skip_serializing_if = "is_default")]
    pub received: u64,
}

impl SharedCode {
    /// The totals for another date.
    #[must_use]
    pub fn with(&self, other: EventId) -> CodeTransfers {
        self.transfers.get(&other).copied().unwrap_or_default()
    }

    /// Seats received less seats given.
    pub(crate) fn balance(&self) -> i128 {
        let all = self.transfers.values();
        all.map(|totals| i128::from(totals.received) - i128::from(totals.given))
            .sum()
    }
}

/// The state of a code on one date.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CodeSeats {
    /// How many more seats this date can sell with the code, without asking another date.
    pub left: u32,
    /// Empty if the code is not shared.
    pub shared: SharedCode,
}

/// Gives an added date the codes of its show. Only gateways send it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CopyCodes {
    /// The ID of the added date.
    pub event_id: EventId,
    /// Each code, with the date that owns its limit.
    pub codes: Vec<(PriceCode, EventId)>,
}

/// Records one date's side of a transfer of a code's seats. Only gateways send it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TransferCodeSeats {
    /// The ID of this date.
    pub event_id: EventId,
    /// The code, as a buyer typed it.
    pub code: String,
    /// The ID of the other date.
    pub other: EventId,
    /// The total that the other date has recorded as given to this one.
    pub received: u64,
    /// How many unused seats to give to the other date, at most.
    pub give: u32,
}
