//! The gateway's responses and the request helpers that several commands share.

use cli_shared::api::{Api, Money};
use cli_shared::failure::Failure;
use jiff::Timestamp;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use uuid::Uuid;

#[derive(Debug, Deserialize)]
pub(crate) struct Auction {
    pub(crate) auction_id: Uuid,
    pub(crate) item_id: Uuid,
    pub(crate) host_id: Uuid,
    pub(crate) title: String,
    pub(crate) category: String,
    pub(crate) currency: String,
    pub(crate) status: String,
    pub(crate) starting_price: Money,
    /// Hidden from bidders.
    pub(crate) reserve_price: Option<Money>,
    pub(crate) current_price: Option<Money>,
    pub(crate) minimum_next: Money,
    pub(crate) estimate: Option<Estimate>,
    pub(crate) details: Option<Value>,
    pub(crate) bids: i32,
    pub(crate) leader: Option<String>,
    pub(crate) start_time: Timestamp,
    pub(crate) end_time: String,
    pub(crate) extensions: i32,
    pub(crate) outcome: Option<Value>,
}

impl Auction {
    pub(crate) fn can_still_sell(&self) -> bool {
        matches!(self.status.as_str(), "scheduled" | "open")
    }
}

/// The range of the expected hammer price.
#[derive(Debug, Deserialize)]
pub(crate) struct Estimate {
    pub(crate) low: Money,
    pub(crate) high: Money,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Bid {
    pub(crate) bid_id: Uuid,
    pub(crate) number: u64,
    /// The bidder's alias.
    pub(crate) user_id: String,
    pub(crate) amount: Money,
    pub(crate) at: String,
    pub(crate) withdrawn: bool,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Item {
    pub(crate) owner_id: Uuid,
    pub(crate) name: String,
    pub(crate) description: String,
    pub(crate) category: String,
    pub(crate) images: Vec<String>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct CreatedEvent {
    pub(crate) event_id: String,
    pub(crate) seats: u64,
}

/// A hold or purchase, with its buyer.
#[derive(Debug, Deserialize)]
pub(crate) struct Holder {
    pub(crate) hold_id: Uuid,
    pub(crate) buyer_id: Uuid,
    pub(crate) seats: Vec<usize>,
    pub(crate) expires_at: Option<String>,
    pub(crate) payment_reference: Option<String>,
}

/// `None` if the gateway answers `not_found`.
pub(crate) async fn get_optional<T: DeserializeOwned>(
    api: &Api,
    path: &str,
) -> anyhow::Result<Option<T>> {
    match api.get(path).await {
        Err(error) if Failure::is_not_found(&error) => Ok(None),
        found => found.map(Some),
    }
}

/// Posts a command whose response is not needed.
pub(crate) async fn submit(api: &Api, path: &str, body: &Value) -> anyhow::Result<()> {
    api.post::<Value>(path, body, None).await.map(drop)
}

/// The API's error code, if the grid rejected the request.
pub(crate) fn rejection_code(error: &anyhow::Error) -> Option<&str> {
    match error.downcast_ref::<Failure>()? {
        Failure::Refused { code, .. } => Some(code),
        _ => None,
    }
}
