//! The change events of orders, and their cross-partition messages to users and from wallets.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::model::{Order, SaleRules};
use crate::accounts::gift::messages::TicketUpdate;
use crate::accounts::person::messages::Mail;
use crate::common::named::is_default;
use crate::domain::message::{self, ChangeKind, RecordKey};
use crate::feature_level::{LEVEL_ARCHIVING, LEVEL_ORDER_TERMS, LEVEL_PAYMENT_TRACKING};
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::moment::Moment;
use crate::payments::billing::Percent;
use crate::ticketing::show::model::OperatorShare;

/// A check-in at the door.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Admission {
    /// The ticket that was checked in.
    pub ticket_id: TicketId,
    /// The seat's label.
    pub seat: String,
    /// The time of the check-in.
    pub at: Moment,
    /// The name of the door.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub door: Option<String>,
    /// The user who checked the ticket in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<UserId>,
    /// Whether the check-in was undone.
    #[serde(default, skip_serializing_if = "is_default")]
    pub undone: bool,
    /// The ticket's price group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
}

/// A change event of an event's orders, for the log, SQL and subscribers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Change {
    Changed(OrderChanged),
    OwnChanged(OrderChanged),
    #[serde(rename = "TicketCame")]
    TicketReceived(TicketReceived),
    #[serde(rename = "LetIn")]
    CheckedIn(CheckedIn),
    RulesSet(RulesSet),
    #[serde(rename = "LetInUndone")]
    CheckInUndone(CheckedIn),
    TermsReplaced(TermsReplaced),
}

impl message::ChangeEvent for Change {
    fn kind(&self) -> ChangeKind {
        match self {
            Self::Changed(changed) => ChangeKind::logged("order_changed", changed.order.event_id.0),
            Self::OwnChanged(changed) => {
                ChangeKind::personal("own_order_changed", changed.order.buyer)
            }
            Self::TicketReceived(received) => ChangeKind::personal("ticket_came", received.user),
            Self::CheckedIn(check_in) => ChangeKind::logged("let_in", check_in.event_id.0),
            Self::CheckInUndone(check_in) => {
                ChangeKind::logged("let_in_undone", check_in.event_id.0)
            }
            Self::TermsReplaced(terms) => ChangeKind::logged("terms_replaced", terms.event_id.0),
            Self::RulesSet(set) => {
                ChangeKind::public("sale_rules_set", (RULES_TOPIC, set.event_id.0))
            }
        }
    }
}

impl message::Record for Order {
    type Change = Change;

    fn after(change: &Change) -> Option<Self> {
        match change {
            Change::Changed(OrderChanged { order }) => Some(Order::clone(order)),
            _ => None,
        }
    }

    fn key(&self) -> RecordKey {
        RecordKey::new("order", self.event_id.0, &self.order_id)
    }
}

impl message::Record for RulesSet {
    type Change = Change;

    fn after(change: &Change) -> Option<Self> {
        match change {
            Change::RulesSet(set) => Some(set.clone()),
            _ => None,
        }
    }

    fn key(&self) -> RecordKey {
        RecordKey::new("sale_rules", self.event_id.0, &"")
    }

    fn data(&self) -> impl Serialize {
        &self.rules
    }
}

impl message::Record for TermsReplaced {
    type Change = Change;

    fn after(change: &Change) -> Option<Self> {
        match change {
            Change::TermsReplaced(terms) => Some(*terms),
            _ => None,
        }
    }

    fn key(&self) -> RecordKey {
        RecordKey::new("order_terms", self.event_id.0, &self.version)
    }
}

/// An edit replaced an event's terms. The orders of this version are still settled with these rates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TermsReplaced {
    /// The ID of the event.
    pub event_id: EventId,
    /// The `terms_version` of the orders.
    pub version: u16,
    /// The tax rate that their prices include.
    pub tax: Percent,
    /// The operator's fee and commission.
    pub share: OperatorShare,
}

/// An order has changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OrderChanged {
    /// The order's new state.
    pub order: Arc<Order>,
}

/// A user received a ticket from another user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TicketReceived {
    /// The recipient's user ID.
    pub user: UserId,
    /// The sender's user ID.
    pub from: UserId,
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of the ticket.
    pub ticket_id: TicketId,
    /// The seat's label.
    pub seat: String,
}

/// A ticket was checked in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CheckedIn {
    /// The ID of the event.
    pub event_id: EventId,
    /// The details of the check-in.
    pub admission: Admission,
}

/// The topic on which subscribers learn that an event is moved or cancelled.
pub const RULES_TOPIC: &str = "sale_rules";

/// The rules for all orders of an event have changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RulesSet {
    /// The ID of the event.
    pub event_id: EventId,
    /// The new rules.
    pub rules: SaleRules,
}

/// A cross-partition message from an event to a user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Notice {
    Changed(Arc<Order>),
    #[serde(rename = "TicketCame")]
    TicketReceived(TicketReceived),
    EventChanged(EventChanged),
    /// The event was archived, so the copies of its orders can be dropped.
    Archived(EventId),
    /// The event was restored, and this is the unchanged copy of an order.
    Returned(Arc<Order>),
    Holder(Box<HolderNotice>),
}

/// Tickets of the recipient have ended or have other seats.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HolderNotice {
    /// The notification for the holder.
    pub mail: Mail,
    /// The updates for the holder's pending gifts.
    pub tickets: Vec<TicketUpdate>,
}

/// A cross-partition message from a wallet to an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WalletNotice {
    /// The result of reserving money for an order.
    Reserved {
        /// The ID of the order.
        order_id: HoldId,
        /// Whether the balance was sufficient.
        is_there: bool,
    },
    /// The result of a refund into the wallet.
    PaidBack {
        /// The ID of the order.
        order_id: HoldId,
        /// The ID of the refund.
        refund_id: Uuid,
        /// Whether the wallet accepted the amount.
        is_taken: bool,
    },
}

impl message::Notice for Notice {
    fn since(&self) -> u16 {
        match self {
            Self::Holder(_) => LEVEL_ORDER_TERMS,
            Self::Archived(_) | Self::Returned(_) => LEVEL_ARCHIVING,
            Self::Changed(_) | Self::TicketReceived(_) | Self::EventChanged(_) => 0,
        }
    }
}

impl message::Notice for WalletNotice {
    fn since(&self) -> u16 {
        LEVEL_PAYMENT_TRACKING
    }
}

/// An event has changed since the recipient got their tickets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventChanged {
    /// The ID of the event.
    pub event_id: EventId,
    /// When the change was announced. Recipients use it to drop duplicates.
    pub at: Moment,
    /// The kind of change.
    pub news: EventNotification,
}

/// The reason for a round through an event's ticket holders.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventNotification {
    /// The event is cancelled.
    Cancelled,
    /// The event has another time or venue.
    Moved,
    /// The event has begun, and fiscal receipts are due. No holder is notified.
    Begun,
}
