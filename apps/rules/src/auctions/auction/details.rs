//! Additional information about a lot, shown to bidders.

// To add a detail, add a field here. Requests, responses, documents, the log, snapshots and the column `auctions.details` all
// carry the struct unchanged. Fields are stored by name and never renamed. For a field that older builds do not know, `since`
// must return the feature level that introduced it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::feature_level::LEVEL_LOT_DETAILS;

/// The maximum length of each text, in bytes.
pub(super) const TEXT_BYTES_MAX: usize = 1_000;

/// Additional information about a lot for bidders. It does not affect the auction's rules.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Details {
    /// How the buyer gets the lot, such as the pickup location and the cost of shipping; at most 1,000 bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delivery: Option<String>,
}

impl Details {
    /// The lowest feature level that supports the fields that are set.
    #[must_use]
    pub const fn since(&self) -> u16 {
        LEVEL_LOT_DETAILS
    }

    /// The name and text of each field that is set.
    pub fn texts(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let all = [("delivery", &self.delivery)];
        all.into_iter()
            .filter_map(|(name, text)| Some((name, text.as_deref()?)))
    }
}
