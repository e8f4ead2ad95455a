//! The cross-partition messages between desks and events about refunds for support requests.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::messages::Rejection;
use super::model::{ForRequest, RefundDetail, RefundStage};
use crate::domain::message;
use crate::feature_level::{LEVEL_ACCESS_CONTROL, LEVEL_DESK};
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::money::Money;

/// A desk's request to an event for a refund.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeskRefund {
    /// The support request.
    pub request: ForRequest,
    /// The member of the desk's staff who ordered the refund.
    pub by: UserId,
    /// The ID of the event.
    pub event_id: EventId,
    /// Defaults to the order of the tickets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order_id: Option<HoldId>,
    /// Defaults to all tickets of the order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tickets: Option<Vec<TicketId>>,
    /// Whether to refund into the buyer's wallet.
    pub to_wallet: bool,
    /// The user IDs of the request's client, one of which must be the order's buyer. Empty before feature level 17.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub client_ids: Vec<UserId>,
}

/// An event's report to a desk about a refund.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeskRefundUpdate {
    /// The ID of the support request.
    pub request_id: Uuid,
    /// The refund's status, or its rejection.
    pub outcome: RefundOutcome,
}

/// The result of a [`DeskRefund`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RefundOutcome {
    /// Nothing is refunded, and the tickets are unchanged.
    Refused(Rejection),
    /// The refund is pending, sent or failed.
    Stands(RequestRefund),
}

/// A refund issued for a support request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RequestRefund {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of the order.
    pub order_id: HoldId,
    /// The amount of the refund.
    pub money: Money,
    /// The refund's status.
    pub stage: RefundStage,
    /// Further details of the status.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<RefundDetail>,
}

impl RequestRefund {
    /// Whether the refund is sent or at the buyer's bank, so that the staff have nothing left to do.
    #[must_use]
    pub fn is_dispatched(&self) -> bool {
        rank(self.stage, self.detail) <= SETTLED_RANK_MAX
    }
}

/// The highest [`rank`] of a refund that needs no further action.
const SETTLED_RANK_MAX: u8 = 1;

/// Ranks a refund by the attention that it needs.
pub(super) const fn rank(stage: RefundStage, detail: Option<RefundDetail>) -> u8 {
    match (stage, detail) {
        (RefundStage::Sent, _) => 0,
        (RefundStage::UnderWay, Some(RefundDetail::WithBank)) => SETTLED_RANK_MAX,
        (RefundStage::UnderWay, _) => 2,
        (RefundStage::Failed, _) => 3,
    }
}

impl message::Notice for DeskRefund {
    fn since(&self) -> u16 {
        match self.client_ids.is_empty() {
            true => LEVEL_DESK,
            false => LEVEL_ACCESS_CONTROL,
        }
    }
}

impl message::Notice for DeskRefundUpdate {
    fn since(&self) -> u16 {
        LEVEL_DESK
    }
}
