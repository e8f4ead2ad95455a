//! The commands and replies of orders. The client API uses these types directly.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

pub use super::changes::*;
pub use super::model::*;
pub use super::queries::*;
pub use super::queue_messages::*;
pub use super::rejections::*;
use crate::common::named::is_default;
use crate::common::requests::commands;
use crate::domain::message;
use crate::feature_level::{
    LEVEL_CHECKOUT_QUEUE, LEVEL_HALLS, LEVEL_ORDER_TERMS, LEVEL_ORDERS, LEVEL_PAYMENT_TRACKING,
    LEVEL_RECOVERY, LEVEL_REPAIRS, LEVEL_TICKET_DELIVERY,
};
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::moment::Moment;
use crate::money::Money;
use crate::payments::billing::PaymentMethod;
use crate::ticketing::box_office::messages as box_office;
use crate::ticketing::show::model::{SeatGroup, SeatPrice};
use crate::ticketing::show::schedule::DateShift;
use crate::ticketing::show::views::PaidBy;

/// The one extension of a hold at checkout, in ms.
pub const CHECKOUT_EXTENSION_MS: u64 = 300_000;
/// The most that waiting for payment pages adds to a basket's time to pay, in ms. A longer queue rejects checkouts.
pub const QUEUE_WAIT_MS_MAX: u64 = 600_000;
/// How long seats stay on hold after the payment deadline, in ms. A provider that was unreachable may still report a timely
/// payment.
pub const PAYMENT_GRACE_MS: u64 = 600_000;
/// The most orders that are kept for a user, newest first. SQL has all of them.
pub const ORDERS_LISTED_MAX: usize = 100;
/// The most steps of a return policy.
pub const RETURN_STEPS_MAX: usize = 10;
/// The longest that seats wait for a bank, in days.
pub const BANK_DAYS_MAX: u8 = 30;
/// The longest name of a door, in bytes.
pub const DOOR_BYTES_MAX: usize = 240;
/// The longest name of a time zone, in bytes.
pub const ZONE_BYTES_MAX: usize = 64;
/// The longest reason why an event is cancelled, in bytes.
pub const REASON_BYTES_MAX: usize = 1_000;
/// The most partial refunds of one order.
pub const PARTIAL_REFUNDS_MAX: usize = 10;
/// How often the manual payment of one refund can be reversed.
pub const REFUND_REVERSALS_MAX: usize = 5;

/// Start paying for held seats. The hold is extended by five minutes, once, and by the wait for the payment page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Checkout {
    /// The ID of the event.
    pub event_id: EventId,
    /// The buyer's hold.
    pub hold_id: HoldId,
    /// Further holds of the buyer to pay for in the same order. They are merged into one hold.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub with: Vec<HoldId>,
    /// The amount to take from the buyer's wallet, at most the price of the seats.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from_wallet: Option<Money>,
}

/// Release some seats of a hold and keep the others. An open payment for the hold is closed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LeaveSeats {
    /// The ID of the event.
    pub event_id: EventId,
    /// The buyer's hold.
    pub hold_id: HoldId,
    /// The labels of the seats to release.
    pub seats: Vec<String>,
}

/// The remainder of a hold, which has a new ID.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SeatsLeft {
    /// The hold of the remaining seats. Absent if no seats remain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hold_id: Option<HoldId>,
    /// The labels of the remaining seats.
    pub seats: Vec<String>,
    /// When the hold expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Moment>,
}

/// Return tickets, as their holder or the event's staff. Their seats are free at once, and the order's buyer gets the refund.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "GiveBack")]
pub struct ReturnTickets {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of the tickets' order. The holder of a transferred ticket gets it from `return_terms`.
    pub order_id: HoldId,
    /// The tickets to return. Defaults to all tickets of the order that the caller may return.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tickets: Option<Vec<TicketId>>,
    /// Whether to refund into the buyer's wallet instead of the original payment method. Not for orders that were paid at the counter.
    #[serde(default, skip_serializing_if = "is_default")]
    pub to_wallet: bool,
}

/// Transfer a ticket to another user. The old ticket becomes invalid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "PassOn")]
pub struct TransferTicket {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of the ticket.
    pub ticket_id: TicketId,
    /// The seat's label.
    pub seat: String,
    /// The recipient's user ID.
    pub to: UserId,
}

/// Check in a ticket. Each ticket can be checked in once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "LetIn")]
pub struct CheckIn {
    /// The ID of the event.
    pub event_id: EventId,
    /// The scanned code. Without it, `ticket_id` and `seat` name a ticket whose holder the staff have identified by other means.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    /// The ID of the ticket.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ticket_id: Option<TicketId>,
    /// The seat's label.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seat: Option<String>,
    /// The door's name, as the staff call it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub door: Option<String>,
    /// The time of the scan, for scans made offline and reported later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<Moment>,
}

/// Undo a check-in, for example after a scanner was tested. Allowed for the user who made the check-in and for the users who run
/// the event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "UndoLetIn")]
pub struct UndoCheckIn {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of the ticket.
    pub ticket_id: TicketId,
}

/// Set the time zone in which an event's times are shown.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetTimeZone {
    /// The ID of the event.
    pub event_id: EventId,
    /// The venue's time zone, such as `America/New_York`. Defaults to the operator's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
}

/// Set until when buyers can return tickets, and what share of the price is refunded. Existing orders keep any better policy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetReturns {
    /// The ID of the event.
    pub event_id: EventId,
    /// The return policy. Empty if tickets cannot be returned.
    pub steps: Vec<ReturnStep>,
}

/// Cancel an event and refund all buyers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CancelEvent {
    /// The ID of the event.
    pub event_id: EventId,
    /// The reason, which is shown to buyers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// Reschedule or relocate an event. Tickets ordered before can be returned for a full refund. A new spelling of the venue at the same
/// time is only a correction, unless `return_until` is given.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MoveEvent {
    /// The ID of the event.
    pub event_id: EventId,
    /// When the event starts.
    pub starts_at: Moment,
    /// The new venue. Omit it to keep the current one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub venue: Option<String>,
    /// The venue's time zone, such as `America/New_York`. Omit it to keep the current one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    /// Until when tickets can be returned for a full refund: for two weeks by default, and at most until the event starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub return_until: Option<Moment>,
}

/// A [`MoveEvent`] with the event's new deadlines, which the gateway computes by the venue's calendar.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reschedule {
    /// The client's request.
    pub moved: MoveEvent,
    /// The new time of each deadline.
    pub shift: DateShift,
}

/// Refund an amount of a paid order to its buyer. The tickets stay valid, and a later return refunds only the rest of their price.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RefundOrder {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of the order.
    pub order_id: HoldId,
    /// The amount to refund.
    pub money: Money,
    /// The tickets whose price is reduced. By default, the amount comes first out of the money that earlier returns did not refund,
    /// and then off all tickets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tickets: Option<Vec<TicketId>>,
}

/// Retry an order's failed refunds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RetryRefunds {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of the order.
    pub order_id: HoldId,
}

/// Record that a failed refund was paid to the buyer by other means.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SettleRefund {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of the order.
    pub order_id: HoldId,
    /// The ID of the refund.
    pub refund_id: Uuid,
    /// How the caller paid it. Defaults to the method of a counter sale, and otherwise to a bank transfer. Omit it for a reversal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub method: Option<PaymentMethod>,
    /// Reverses such a record, which was made by mistake. The refund is owed again.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_reversal: bool,
}

/// Set the payment methods that an event accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetPayments {
    /// The ID of the event.
    pub event_id: EventId,
    /// How many days seats stay reserved for slow payment methods such as SEPA, as long as the event is further away than that. 0
    /// offers only methods that confirm immediately.
    pub bank_days: u8,
}

/// Refresh an order's status from the payment provider now, for example when the buyer returns from the payment page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "LookAgain")]
pub struct RefreshOrder {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of the order.
    pub order_id: HoldId,
}

/// A [`RefreshOrder`] after a provider's webhook about the payment itself, not about its refunds or disputes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CheckPayment {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of the order.
    pub order_id: HoldId,
    /// Whether the webhook says that the page ended without a payment, which matters only to an open order.
    pub is_unpaid: bool,
}

/// Choose price groups for the seats of a hold, and apply a code. An open payment for the hold is closed, and the hold then has a
/// new ID.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChoosePrices {
    /// The ID of the event.
    pub event_id: EventId,
    /// The buyer's hold.
    pub hold_id: HoldId,
    /// The seats' price groups. Other seats cost their full price.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<SeatGroup>,
    /// A discount or presale code. An empty string removes the hold's code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
}

/// The prices of a hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HoldPrices {
    /// The ID of the hold.
    pub hold_id: HoldId,
    /// When the hold expires.
    pub expires_at: Moment,
    /// The price of each seat.
    pub seats: Vec<SeatPrice>,
    /// The sum of the seats' prices.
    pub total: Money,
}

/// Sell seats at the counter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CounterOrder {
    /// The ID of the event.
    pub event_id: EventId,
    /// The requested seats.
    pub wish: box_office::SeatRequest,
    /// The seats' price groups.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<SeatGroup>,
    /// The user who gets the tickets.
    pub buyer: UserId,
    /// The payment method.
    pub way: PaidBy,
    /// Only quote the seats and prices.
    #[serde(default, skip_serializing_if = "is_default")]
    pub dry_run: bool,
}

/// The result of a sale at the counter, or of its dry run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CounterSale {
    /// The price of each seat.
    pub seats: Vec<SeatPrice>,
    /// The sum of the seats' prices.
    pub total: Money,
    /// The new order. Absent for a dry run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order: Option<Box<Order>>,
}

/// Move a ticket's holder to another seat at the price already paid, and notify them. The old ticket becomes invalid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MoveTicket {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of the ticket.
    pub ticket_id: TicketId,
    /// The seat's label.
    pub seat: String,
    /// The label of the new seat, which must be free or held back.
    pub to: String,
}

/// Email an order's tickets to its buyer again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SendTickets {
    /// The ID of the event.
    pub event_id: EventId,
    /// The ID of the order.
    pub order_id: HoldId,
}

commands! {
    /// A command about an event's orders.
    OrderCommand {
        Checkout(Checkout),
        GiveBack(ReturnTickets),
        PassOn(TransferTicket),
        LetIn(CheckIn),
        SetReturns(SetReturns),
        Cancel(CancelEvent),
        Move(MoveEvent),
        RetryRefunds(RetryRefunds),
        LookAgain(RefreshOrder),
        Leave(LeaveSeats),
        SettleRefund(SettleRefund),
        SetPayments(SetPayments),
        UndoLetIn(UndoCheckIn),
        SetTimeZone(SetTimeZone),
        ChoosePrices(ChoosePrices),
        SellAtCounter(CounterOrder),
        MoveTicket(MoveTicket),
        SendTickets(SendTickets),
        RefundOrder(RefundOrder),
        Reschedule(Reschedule),
        CheckPayment(CheckPayment),
        SetPace(SetPace),
    }
}

impl OrderCommand {
    /// The event that the command belongs to.
    #[must_use]
    pub const fn event_id(&self) -> EventId {
        match self {
            Self::Checkout(Checkout { event_id, .. })
            | Self::GiveBack(ReturnTickets { event_id, .. })
            | Self::PassOn(TransferTicket { event_id, .. })
            | Self::LetIn(CheckIn { event_id, .. })
            | Self::SetReturns(SetReturns { event_id, .. })
            | Self::Cancel(CancelEvent { event_id, .. })
            | Self::Move(MoveEvent { event_id, .. })
            | Self::RetryRefunds(RetryRefunds { event_id, .. })
            | Self::LookAgain(RefreshOrder { event_id, .. })
            | Self::Leave(LeaveSeats { event_id, .. })
            | Self::SettleRefund(SettleRefund { event_id, .. })
            | Self::SetPayments(SetPayments { event_id, .. })
            | Self::UndoLetIn(UndoCheckIn { event_id, .. })
            | Self::ChoosePrices(ChoosePrices { event_id, .. })
            | Self::SellAtCounter(CounterOrder { event_id, .. })
            | Self::MoveTicket(MoveTicket { event_id, .. })
            | Self::SendTickets(SendTickets { event_id, .. })
            | Self::RefundOrder(RefundOrder { event_id, .. })
            | Self::CheckPayment(CheckPayment { event_id, .. })
            | Self::SetPace(SetPace { event_id, .. })
            | Self::SetTimeZone(SetTimeZone { event_id, .. }) => *event_id,
            Self::Reschedule(Reschedule { moved, .. }) => moved.event_id,
        }
    }
}

impl message::Command for OrderCommand {
    fn entity(&self, _: UserId) -> Uuid {
        self.event_id().0
    }

    fn since(&self) -> u16 {
        match self {
            Self::ChoosePrices(_)
            | Self::SellAtCounter(_)
            | Self::MoveTicket(_)
            | Self::SendTickets(_) => LEVEL_HALLS,
            Self::Reschedule(request) if request.shift.doors_and_end.is_some() => LEVEL_REPAIRS,
            Self::RefundOrder(_) | Self::Reschedule(_) => LEVEL_ORDER_TERMS,
            Self::UndoLetIn(_) | Self::SetTimeZone(_) => LEVEL_TICKET_DELIVERY,
            Self::Move(request) if request.time_zone.is_some() => LEVEL_TICKET_DELIVERY,
            Self::SettleRefund(request) if request.method.is_some() => LEVEL_RECOVERY,
            Self::SettleRefund(request) if request.is_reversal => LEVEL_REPAIRS,
            Self::Leave(_) | Self::SettleRefund(_) | Self::SetPayments(_) => LEVEL_PAYMENT_TRACKING,
            Self::Checkout(request) if request.from_wallet.is_some() => LEVEL_PAYMENT_TRACKING,
            Self::GiveBack(request) if request.to_wallet => LEVEL_PAYMENT_TRACKING,
            Self::CheckPayment(_) | Self::SetPace(_) => LEVEL_CHECKOUT_QUEUE,
            _ => LEVEL_ORDERS,
        }
    }

    fn adds_data(&self) -> bool {
        match self {
            // Undoing a check-in allows another, and each one is kept.
            Self::PassOn(_) | Self::UndoLetIn(_) | Self::SellAtCounter(_) | Self::MoveTicket(_) => {
                true
            }
            Self::Checkout(_)
            | Self::GiveBack(_)
            | Self::LetIn(_)
            | Self::SetReturns(_)
            | Self::Cancel(_)
            | Self::Move(_)
            | Self::RetryRefunds(_)
            | Self::LookAgain(_)
            | Self::Leave(_)
            | Self::SettleRefund(_)
            | Self::SetPayments(_)
            | Self::SetTimeZone(_)
            | Self::ChoosePrices(_)
            | Self::SendTickets(_)
            | Self::RefundOrder(_)
            | Self::CheckPayment(_)
            | Self::SetPace(_)
            | Self::Reschedule(_) => false,
        }
    }
}

/// The reply to an [`OrderCommand`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Done {
    Order(Box<Order>),
    GivenBack(TicketsReturned),
    PassedOn(TicketTransferred),
    Admission(Admission),
    Sale(SaleRules),
    Left(SeatsLeft),
    Prices(HoldPrices),
    Counter(CounterSale),
    PaceSet {},
}

/// The result of returning tickets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "GivenBack")]
pub struct TicketsReturned {
    /// The seats that are free again.
    pub seats: Vec<String>,
    /// The refunded amount. Absent if an external shop took the payment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub money: Option<Money>,
}

/// The result of transferring a ticket, or of moving it to another seat.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PassedOn")]
pub struct TicketTransferred {
    /// The ID of the new ticket. Only its holder gets its code.
    pub ticket_id: TicketId,
    /// The seat's label.
    pub seat: String,
    /// The holder's user ID.
    pub to: UserId,
}
