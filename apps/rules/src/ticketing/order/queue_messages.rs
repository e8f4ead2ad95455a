//! The messages about an event's queue for payment pages, and about its share of the provider's rate limit.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ids::{EventId, HoldId};
use crate::money::Currency;

/// An event's share of its payment provider's rate limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CheckoutPace {
    /// How fast payment pages can be opened for the event.
    pub pages_per_minute: u32,
    /// How fast the event's waiting room may admit buyers. The host's rate applies if it is lower.
    pub admissions_per_minute: u32,
    /// Whether the provider opens no pages at present. `pages_per_minute` then applies once it is back.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub provider_down: bool,
}

impl CheckoutPace {
    /// The time that opening this many pages takes.
    #[must_use]
    pub fn wait_ms(self, pages: u32) -> u64 {
        u64::from(pages) * 60_000 / u64::from(self.pages_per_minute.max(1))
    }
}

/// Sets an event's pace. Only the node that runs the event's payments sends it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SetPace {
    /// The ID of the event.
    pub event_id: EventId,
    /// `None` if the event needs no provider.
    pub pace: Option<CheckoutPace>,
}

/// Get the status of an event's queue for payment pages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckoutQueueQuery {
    /// The ID of the event.
    pub event_id: EventId,
    /// An order of the caller. Only the event's staff may omit it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order_id: Option<HoldId>,
}

/// The status of an event's queue for payment pages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CheckoutQueue {
    /// The number of orders that wait for their payment page.
    pub waiting: u32,
    /// At most this many orders come before the named order, or before a new one. Absent if the named order is not waiting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ahead: Option<u32>,
    /// The time that those orders take, in seconds. Absent without `ahead` or `pace`, and while the provider is down.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub estimate_s: Option<u64>,
    /// Absent until the event has had a queue or a waiting room.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pace: Option<CheckoutPace>,
}

/// An event's need for payment pages, from which its pace is computed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PageDemand {
    /// The ID of the event.
    pub event_id: EventId,
    /// Selects the provider.
    pub currency: Currency,
    /// The number of orders that wait for their page.
    pub waiting: u32,
    /// How long the first of them has waited.
    pub longest_wait_ms: u64,
    /// The recent rate of requests for pages.
    pub requests_per_minute: u32,
    /// The part of that rate that follows a declined payment or an edit of the basket.
    pub repeats_per_minute: u32,
    /// How fast the waiting room would admit buyers without a pace; `None` without a room.
    pub room_per_minute: Option<u32>,
    /// Whether the room's buyers get their tickets without a page: they pay at an external shop, or nothing.
    pub needs_no_pages: bool,
    /// The current pace.
    pub pace: Option<CheckoutPace>,
}
