//! An order with its tickets, refunds and disputes, and an event's sales policy.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::common::named::is_default;
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::moment::Moment;
use crate::money::Money;
use crate::payments::billing::PaymentMethod;
use crate::payments::payment::DisputeState;
use crate::ticketing::show::views::PaidBy;

/// The status of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Stage {
    /// A payment page has been requested from the provider.
    Opening,
    /// The buyer can pay, at `url`.
    Open,
    /// The order is paid, and the buyer has the tickets.
    Paid,
    /// The payment was declined. If another attempt is possible, the seats stay on hold until `pay_until`.
    Declined,
    /// The buyer did not pay in time. The seats are free again.
    Lapsed,
    /// The payment arrived after the seats were gone, and is refunded.
    TooLate,
    /// The buyer has paid, and the payment is pending at their bank. The seats stay reserved until `pay_until`.
    Promised,
}

impl Stage {
    /// Whether the order can still be paid.
    #[must_use]
    pub const fn is_open(self) -> bool {
        matches!(self, Self::Opening | Self::Open | Self::Promised)
    }
}

/// An order of seats, paid or not yet paid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Order {
    /// The ID of the order, which is the ID of its former hold. The payment provider uses it for the payment too.
    pub order_id: HoldId,
    /// The ID of the event.
    pub event_id: EventId,
    /// The buyer's user ID.
    pub buyer: UserId,
    /// When the checkout started.
    pub ordered_at: Moment,
    /// The labels of the ordered seats.
    pub seats: Vec<String>,
    /// The total price.
    pub total: Money,
    /// The order's status.
    pub stage: Stage,
    /// The provider's payment page, while the buyer can pay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// The payment deadline, while the buyer can pay. When the payment page opens, it moves later by the wait for the page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pay_until: Option<Moment>,
    /// The latest that `pay_until` can become for these seats, through all waits and edits. Only a payment that is pending at a
    /// bank may take longer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub final_deadline: Option<Moment>,
    /// Present while the order waits for its payment page. `checkout_queue` has its position.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queued: Option<Queued>,
    /// The provider's reference for the payment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payment_reference: Option<String>,
    /// The order's valid tickets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tickets: Vec<OrderTicket>,
    /// The order's refunds, pending and completed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub refunds: Vec<Refund>,
    /// The part of the total that is paid from the buyer's wallet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from_wallet: Option<Money>,
    /// Disputes and chargebacks by the buyer's bank. While a dispute is open, the tickets cannot be checked in.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub disputes: Vec<Dispute>,
    /// The order that now has these seats, because the buyer added other seats before paying.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaced_by: Option<HoldId>,
    /// Whether the law requires a second receipt when the event takes place.
    #[serde(default, skip_serializing_if = "is_default")]
    pub receipt_due: bool,
    /// The details of a sale at the counter. Absent for other orders.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub counter: Option<AtCounter>,
    /// The number of the order's invoice within the event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invoice: Option<u32>,
    /// The version of the event's terms at checkout, from 0. The order keeps that return policy, fee and tax rate.
    #[serde(default, skip_serializing_if = "is_default")]
    pub terms_version: u16,
}

/// An order's entry in its event's queue for payment pages.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[schemars(rename = "CheckoutQueueEntry")]
pub struct Queued {
    /// Entries are served in the order of their numbers.
    pub number: u64,
    /// When the page was requested.
    pub since: Moment,
}

/// A sale at the counter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AtCounter {
    /// The user who made the sale.
    pub by: UserId,
    /// The payment method.
    pub way: PaidBy,
}

impl Order {
    /// The part of the total that is paid at the payment provider.
    #[must_use]
    pub fn provider_amount(&self) -> Money {
        let from_wallet = self.from_wallet.map_or(0, |money| money.minor);
        let minor = self.total.minor - from_wallet;
        Money {
            minor,
            ..self.total
        }
    }

    /// Whether the order was paid by any method.
    pub(super) const fn has_payment(&self) -> bool {
        self.payment_reference.is_some() || self.from_wallet.is_some() || self.counter.is_some()
    }

    /// The sum of the refunds, including pending and failed ones, in minor units. Refunds of duplicate payments do not count.
    #[must_use]
    pub fn refunded_minor(&self) -> i64 {
        let own = self.refunds.iter();
        let own = own.filter(|refund| refund.payment_reference.is_none());
        own.map(|refund| refund.money.minor).sum()
    }

    /// The sum of the [unclaimed](Refund::unclaimed) refunds.
    pub(super) fn unclaimed_minor(&self) -> i64 {
        self.refunds
            .iter()
            .filter_map(|refund| refund.unclaimed)
            .map(|money| money.minor)
            .sum()
    }

    /// Sets an amount off against the unclaimed refunds, and returns the part that is still owed.
    pub(super) fn claim_lost_refunds(
        &mut self,
        mut owed: Money,
        request: Option<ForRequest>,
    ) -> Money {
        for refund in &mut self.refunds {
            if let Some(left) = refund.unclaimed
                && owed.minor > 0
            {
                let claimed = left.minor.min(owed.minor);
                owed.minor -= claimed;
                refund.unclaimed = (claimed < left.minor).then(|| left.with(left.minor - claimed));
                refund.request = request.or(refund.request);
            }
        }
        owed
    }

    pub(super) fn unrefunded_minor(&self) -> i64 {
        self.total.minor - self.refunded_minor()
    }

    /// The seats of the tickets that have ended. A refund names a ticket's last seat, which differs from the ordered one after a move.
    pub(super) fn cancelled_seats(&self) -> Vec<&String> {
        let count = match self.stage {
            Stage::Paid => self.seats.len().saturating_sub(self.tickets.len()),
            _ => 0,
        };
        let refunded = self.refunds.iter().flat_map(|refund| &refund.seats);
        let mut seats = Vec::new();
        for seat in refunded.chain(&self.seats) {
            let has_seat =
                |it: &OrderTicket| it.seat == *seat || it.moved_from.as_ref() == Some(seat);
            if seats.len() < count && !seats.contains(&seat) && !self.tickets.iter().any(has_seat) {
                seats.push(seat);
            }
        }
        seats
    }

    /// The buyer's view of the order.
    #[must_use]
    pub fn buyer_view(&self) -> Self {
        let tickets = self.tickets.iter().cloned();
        Self {
            tickets: tickets.map(OrderTicket::buyer_view).collect(),
            ..self.clone()
        }
    }

    /// The staff's view of the order, without the buyer's payment page and reference. Staff can find the payment at the provider by
    /// the order's ID.
    #[must_use]
    pub fn staff_view(mut self) -> Self {
        self.url = None;
        self.payment_reference = None;
        for ticket in &mut self.tickets {
            ticket.given = None;
        }
        self
    }

    /// The [refundable amount](OrderTicket::refundable) of the valid tickets, in minor units.
    pub(super) fn refundable(&self) -> i64 {
        self.tickets
            .iter()
            .map(|ticket| ticket.refundable().minor)
            .sum()
    }

    /// Whether the whole payment was refunded or charged back, although the order still has tickets that must be paid for.
    #[must_use]
    pub fn is_unpaid(&self) -> bool {
        self.refundable() > 0 && self.refunded_minor() >= self.total.minor
    }

    /// Whether the buyer's bank wants the money back and has not decided.
    #[must_use]
    pub fn is_disputed(&self) -> bool {
        let mut disputes = self.disputes.iter();
        disputes.any(|dispute| dispute.state == DisputeState::Open)
    }
}

/// A payment that is disputed at the buyer's bank.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Dispute {
    /// The provider's reference for the dispute.
    pub reference: String,
    /// The disputed amount.
    pub money: Money,
    /// When the dispute became known.
    pub since: Moment,
    /// The dispute's status.
    pub state: DisputeState,
}

/// A ticket of an order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OrderTicket {
    /// The ID of the ticket.
    pub ticket_id: TicketId,
    /// The seat's label.
    pub seat: String,
    /// The price paid for the ticket.
    pub price: Money,
    /// The ticket's holder, if that is not the buyer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub passed_to: Option<PassedTo>,
    /// When the ticket was checked in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub let_in: Option<Moment>,
    /// The buyer's view of a ticket that they transferred, regardless of its current holder. Responses never include it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(skip)]
    pub given: Option<GivenTicket>,
    /// The ticket's price group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The seat that was bought, if the organiser took it out. The ticket can then be returned for a full refund until the event
    /// starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moved_from: Option<String>,
    /// The part of the price that the staff have refunded while the ticket stayed valid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refunded: Option<Money>,
    /// Whether the ticket was sold with a table. Its holder can return it only with the order's other tickets at that table.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_at_table: bool,
}

/// A ticket as it was when its buyer transferred it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GivenTicket {
    /// The new ticket.
    pub ticket_id: TicketId,
    /// The recipient.
    pub to: PassedTo,
}

impl OrderTicket {
    /// The price less partial refunds, which is the most that a return refunds.
    #[must_use]
    pub fn refundable(&self) -> Money {
        let refunded = self.refunded.map_or(0, |money| money.minor);
        self.price.with(self.price.minor - refunded)
    }

    /// The ticket's current holder, given its order's buyer.
    #[must_use]
    pub fn holder(&self, buyer: UserId) -> UserId {
        self.passed_to.map_or(buyer, |holder| holder.user)
    }

    /// The buyer's view of the ticket: it shows their own transfer, and no later one.
    #[must_use]
    fn buyer_view(mut self) -> Self {
        if let Some(given) = self.given.take()
            && self.passed_to != Some(given.to)
        {
            self.ticket_id = given.ticket_id;
            self.passed_to = Some(given.to);
            self.let_in = None;
        }
        self
    }
}

/// The holder of a transferred ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PassedTo {
    /// The holder's user ID.
    pub user: UserId,
    /// The hold under which the box office keeps the ticket.
    pub hold_id: HoldId,
    /// Whether the holder accepted it as a gift; `pass_on` transfers a ticket without their consent.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_accepted: bool,
}

/// A reference to a support request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ForRequest {
    /// The ID of the desk.
    pub desk_id: Uuid,
    /// The ID of the request.
    pub request_id: Uuid,
}

/// A refund of an order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Refund {
    /// The ID of the refund, which the payment provider uses as an idempotency key.
    pub refund_id: Uuid,
    /// The amount of the refund.
    pub money: Money,
    /// When the refund was ordered.
    pub since: Moment,
    /// The refund's status.
    pub stage: RefundStage,
    /// The refunded seats. Empty for a partial refund, and if the payment arrived too late.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub seats: Vec<String>,
    /// Further details of the status.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<RefundDetail>,
    /// The provider's reference for the refunded payment, if that is not the order's payment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payment_reference: Option<String>,
    /// The provider's reference for the refund, if the grid did not order it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provider_reference: Option<String>,
    /// The support request that the refund was issued for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<ForRequest>,
    /// Whether the staff refunded an amount and left the tickets valid.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_partial: bool,
    /// Of a refund that a restore had lost: the part that no repeated return or refund has been set off against yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unclaimed: Option<Money>,
    /// Whether this refund to the wallet waits for the reconciliation after a restore.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_held: bool,
    /// The bookings of `settle_refund`, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub bookings: Vec<RefundBooking>,
    /// The number series of the refund's credit note, if the grid was restored before the refund.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub series: Option<String>,
}

/// The staff's record that they paid a refund by hand, or its reversal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RefundBooking {
    /// When it was booked.
    pub at: Moment,
    /// The user who booked it.
    pub by: UserId,
    /// How the money was paid.
    pub method: PaymentMethod,
    /// Whether it cancels the booking before it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_reversal: bool,
}

/// Further details of a refund's status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RefundDetail {
    /// Under way: the buyer's bank is processing the refund, which may take days.
    WithBank,
    /// Under way: the operator's balance at the provider is too low. The refund is retried every hour.
    NoFunds,
    /// Failed: the buyer's bank returned the refund.
    CameBack,
    /// Sent: issued on the payment provider's own site, not by the grid.
    Elsewhere,
    /// Sent: the buyer's bank charged the money back.
    Disputed,
    /// Sent: the staff paid the buyer by other means.
    ByHand,
    /// The refund goes into the buyer's wallet.
    ToWallet,
    /// Failed: the order was paid at the counter, and must be refunded there.
    AtCounter,
    /// Under way: the provider rejected the refund for a reason that may pass. It is retried every hour, three times.
    Retrying,
}

/// The status of a refund.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RefundStage {
    /// The refund is being requested from the payment provider.
    UnderWay,
    /// The payment provider has sent the refund.
    Sent,
    /// The refund could not be sent, and needs the staff's attention.
    Failed,
}

/// An event's sales policy and status.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SaleRules {
    /// The return policy for new orders, earliest step first. `return_terms` has that of an existing order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub returns: Vec<ReturnStep>,
    /// Present if the event is cancelled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cancelled: Option<Cancelled>,
    /// Present if the event was rescheduled or relocated after tickets were sold.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moved: Option<EventMoved>,
    /// How many days seats stay reserved for slow payment methods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bank_days: Option<u8>,
    /// The time zone in which the event's times are shown, such as `America/New_York`, if it is not the operator's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    /// Present if the event was moved to another date: check-ins up to this time no longer count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check_ins_lapsed_at: Option<Moment>,
}

/// A step of an event's return policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReturnStep {
    /// The step applies until this many hours before the event starts.
    pub hours_before: u32,
    /// The refunded share of the price, in percent.
    pub percent: u8,
}

/// The rescheduling or relocation of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventMoved {
    /// When the change was announced.
    pub at: Moment,
    /// The previous start time.
    pub from: Moment,
    /// Until when tickets that were ordered before the change can be returned for a full refund.
    pub return_until: Moment,
}

/// The cancellation of an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Cancelled {
    /// When the cancellation was announced.
    pub at: Moment,
    /// The reason, which is shown to buyers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}
