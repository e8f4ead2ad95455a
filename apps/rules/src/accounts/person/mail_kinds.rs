//! The types of notification, their topics and their delivery rules.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::feature_level::{
    LEVEL_ACCOUNTS, LEVEL_CHECKOUT_QUEUE, LEVEL_CONSIGNMENT, LEVEL_ORDER_TERMS, LEVEL_REPAIRS,
};

/// A notification topic. Users can mute each topic separately.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Subject {
    /// Tickets bought or received, and the outcome of gifts.
    Tickets,
    /// Payment status, refunds and disputes.
    Payments,
    /// Events that are rescheduled, relocated or cancelled.
    Events,
    /// The user was outbid, or leads again.
    Outbid,
    /// Auction results, such as a lot won or lost.
    Results,
    /// A watched lot ends soon.
    Lots,
    /// A hold on seats expires soon.
    Holds,
    /// A support desk replied to a request.
    Requests,
}

impl Subject {
    /// The serialised name.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Tickets => "tickets",
            Self::Payments => "payments",
            Self::Events => "events",
            Self::Outbid => "outbid",
            Self::Results => "results",
            Self::Lots => "lots",
            Self::Holds => "holds",
            Self::Requests => "requests",
        }
    }
}

/// The order in which waiting notifications are sent, first to last. Stored by position.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Priority {
    /// Codes that a user is waiting for, and warnings about their account.
    Urgent,
    /// Notifications about one user's purchase, bid or request.
    #[default]
    Personal,
    /// Notifications that an event or a sale sends to all of its buyers or bidders.
    Bulk,
}

/// The type of an email or notification.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum MailKind {
    /// The confirmation code for a new email address.
    Code,
    /// An order is paid and its tickets are ready.
    TicketsReady,
    /// Another user transferred a ticket to the recipient.
    #[serde(rename = "ticket_came")]
    TicketReceived,
    /// A payment was declined.
    PaymentFailed,
    /// A payment arrived after the seats were no longer available.
    PaidTooLate,
    /// A refund was issued.
    #[serde(rename = "money_back")]
    RefundIssued,
    /// An event was rescheduled or relocated.
    EventMoved,
    /// An event was cancelled.
    EventCancelled,
    /// A payment was made and is pending at the buyer's bank.
    #[serde(rename = "payment_promised")]
    PaymentPending,
    /// A pending refund has arrived.
    #[serde(rename = "money_arrived")]
    RefundArrived,
    /// The buyer's bank returned a refund.
    #[serde(rename = "money_came_back")]
    RefundBounced,
    /// Money was credited to the buyer's wallet.
    #[serde(rename = "money_in_wallet")]
    RefundedToWallet,
    /// A payment is disputed at the buyer's bank, so its tickets cannot be checked in.
    PaymentDisputed,
    /// The dispute ended without a chargeback, and the tickets are valid again.
    #[serde(rename = "dispute_over")]
    DisputeClosed,
    /// The code that upgrades the read-only access of an email link to full access.
    AccessCode,
    /// The code and link to register, log in or verify a new email address.
    LoginCode,
    /// The code to log in with or verify a phone number.
    PhoneCode,
    /// The account was changed.
    AccountChanged,
    /// Another user offers a ticket or money as a gift.
    GiftOffered,
    /// A gift was accepted.
    GiftAccepted,
    /// A gift was declined or expired.
    GiftReturned,
    /// The recipient was outbid.
    Outbid,
    /// The recipient won the lot.
    Won,
    /// The recipient did not win the lot.
    Lost,
    /// A lot ends soon.
    #[serde(rename = "lot_soon")]
    LotEnding,
    /// A hold expires soon.
    HoldEnding,
    /// A support desk replied to a request.
    RequestAnswered,
    /// An invoice was issued for lots won.
    InvoiceIssued,
    /// An invoice is still unpaid.
    InvoiceReminder,
    /// A credit note cancels lots: they were not paid in time, or the auction house took them back.
    InvoiceCredited,
    /// An invoice is paid.
    InvoicePaid,
    /// A sale has ended, and the recipient owes nothing.
    NothingWon,
    /// A second-chance offer for a lot whose buyer did not pay.
    SecondOffer,
    /// The promoter doubled the recipient's bid.
    BidDoubled,
    /// A lot on which the recipient was leading was withdrawn from the sale.
    LotWithdrawn,
    /// The proceeds of the recipient's lots were credited to their wallet.
    ProceedsPaid,
    /// The leading bid was withdrawn, so the recipient's bid leads.
    LeadingAgain,
    /// The recipient was moved to other seats and has new tickets.
    SeatsMoved,
    /// The recipient's seats were removed and will be refunded.
    #[serde(rename = "seats_taken_out")]
    SeatsRemoved,
    /// Seats that the recipient held but had not paid for were removed.
    #[serde(rename = "hold_taken_out")]
    HeldSeatsRemoved,
    /// The organiser resent the tickets on request.
    #[serde(rename = "tickets_again")]
    TicketsResent,
    /// The recipient returned tickets.
    TicketsReturned,
    /// The recipient's tickets are invalid: the organiser took them back, or their payment was reversed.
    TicketsCancelled,
    /// The recipient's ticket was transferred to another user.
    TicketTransferred,
    /// An offered ticket was accepted, but could not be transferred.
    GiftFailed,
    /// The organiser replaced the invoice of the recipient's order.
    TicketInvoiceCorrected,
    /// The description of a lot on which the recipient has a bid was changed.
    LotChanged,
    /// The end of a lot on which the recipient has a bid was moved.
    LotEndMoved,
    /// A sale was postponed.
    SalePostponed,
    /// A reserve was lowered, so the recipient's leading bid now meets it.
    ReserveMet,
    /// A lot that did not reach its reserve is offered to the recipient.
    PassedLotOffer,
    /// The auction house has received part of an invoice.
    PaymentReceived,
    /// An invoice's due date was moved.
    DueDateMoved,
    /// The bank account for an open invoice was changed.
    BankAccountChanged,
    /// The auction house replaced a paid invoice.
    InvoiceCorrected,
    /// A sale has ended; the email lists the results of the recipient's lots.
    SaleResults,
    /// The terms of the recipient's consignment were corrected.
    ConsignmentChanged,
    /// A seller's statement was issued.
    StatementIssued,
    /// The auction house has paid the recipient.
    SellerPaid,
    /// The auction house has recorded the recipient as a lot's buyer.
    LotAwarded,
    /// A lot is no longer sold to the recipient: it was reopened, or its buyer was corrected.
    LotRevoked,
    /// The auction house has entered a written bid for the recipient.
    BidEntered,
    /// The auction house has undone or withdrawn a bid of the recipient.
    BidCancelled,
    /// The result of a lot that the recipient sells has changed.
    LotResultChanged,
    /// A payment no longer counts towards the recipient's invoice.
    PaymentReversed,
    /// A repayment or a reversal was booked on the recipient's account as a seller.
    PayoutCorrected,
    /// The time to pay for an order is over, and its seats are on sale again.
    PaymentExpired,
    /// A refund for an event of the recipient has failed, and needs the staff.
    RefundFailed,
}

impl MailKind {
    /// Every type, in declaration order.
    pub const ALL: [Self; 68] = [
        Self::Code,
        Self::TicketsReady,
        Self::TicketReceived,
        Self::PaymentFailed,
        Self::PaidTooLate,
        Self::RefundIssued,
        Self::EventMoved,
        Self::EventCancelled,
        Self::PaymentPending,
        Self::RefundArrived,
        Self::RefundBounced,
        Self::RefundedToWallet,
        Self::PaymentDisputed,
        Self::DisputeClosed,
        Self::AccessCode,
        Self::LoginCode,
        Self::PhoneCode,
        Self::AccountChanged,
        Self::GiftOffered,
        Self::GiftAccepted,
        Self::GiftReturned,
        Self::Outbid,
        Self::Won,
        Self::Lost,
        Self::LotEnding,
        Self::HoldEnding,
        Self::RequestAnswered,
        Self::InvoiceIssued,
        Self::InvoiceReminder,
        Self::InvoiceCredited,
        Self::InvoicePaid,
        Self::NothingWon,
        Self::SecondOffer,
        Self::BidDoubled,
        Self::LotWithdrawn,
        Self::ProceedsPaid,
        Self::LeadingAgain,
        Self::SeatsMoved,
        Self::SeatsRemoved,
        Self::HeldSeatsRemoved,
        Self::TicketsResent,
        Self::TicketsReturned,
        Self::TicketsCancelled,
        Self::TicketTransferred,
        Self::GiftFailed,
        Self::TicketInvoiceCorrected,
        Self::LotChanged,
        Self::LotEndMoved,
        Self::SalePostponed,
        Self::ReserveMet,
        Self::PassedLotOffer,
        Self::PaymentReceived,
        Self::DueDateMoved,
        Self::BankAccountChanged,
        Self::InvoiceCorrected,
        Self::SaleResults,
        Self::ConsignmentChanged,
        Self::StatementIssued,
        Self::SellerPaid,
        Self::LotAwarded,
        Self::LotRevoked,
        Self::BidEntered,
        Self::BidCancelled,
        Self::LotResultChanged,
        Self::PaymentReversed,
        Self::PayoutCorrected,
        Self::PaymentExpired,
        Self::RefundFailed,
    ];

    /// The lowest feature level at which a cross-partition message may carry this type.
    pub(crate) const fn since(self) -> u16 {
        match self {
            Self::TicketsReturned
            | Self::TicketsCancelled
            | Self::TicketTransferred
            | Self::GiftFailed
            | Self::TicketInvoiceCorrected => LEVEL_ORDER_TERMS,
            Self::LotChanged
            | Self::LotEndMoved
            | Self::SalePostponed
            | Self::ReserveMet
            | Self::PassedLotOffer
            | Self::PaymentReceived
            | Self::DueDateMoved
            | Self::BankAccountChanged
            | Self::InvoiceCorrected
            | Self::SaleResults
            | Self::ConsignmentChanged
            | Self::StatementIssued
            | Self::SellerPaid => LEVEL_CONSIGNMENT,
            Self::LotAwarded
            | Self::LotRevoked
            | Self::BidEntered
            | Self::BidCancelled
            | Self::LotResultChanged
            | Self::PaymentReversed
            | Self::PayoutCorrected => LEVEL_REPAIRS,
            Self::PaymentExpired => LEVEL_CHECKOUT_QUEUE,
            Self::RefundFailed => crate::feature_level::LEVEL_PERSONS,
            _ => LEVEL_ACCOUNTS,
        }
    }

    /// Whether the email is about a purchase. Such emails also go to an unconfirmed address, because a buyer who has closed
    /// the page has no other way to reach their tickets.
    #[must_use]
    pub const fn follows_purchase(self) -> bool {
        let is_of_orders = matches!(
            self.subject(),
            Some(Subject::Tickets | Subject::Payments | Subject::Events)
        );
        (is_of_orders
            || matches!(
                self,
                Self::SeatsMoved
                    | Self::SeatsRemoved
                    | Self::HeldSeatsRemoved
                    | Self::TicketsResent
                    | Self::TicketsCancelled
                    | Self::TicketTransferred
                    | Self::TicketInvoiceCorrected
            ))
            && !matches!(
                self,
                Self::TicketReceived
                    | Self::PaymentFailed
                    | Self::PaymentExpired
                    | Self::GiftAccepted
                    | Self::GiftReturned
                    | Self::GiftFailed
            )
    }

    /// Whether the email notifies a bidder of an obligation, or of a change to one. Since feature level 20, such an email is never
    /// rate-limited, and also goes to an unconfirmed address.
    #[must_use]
    pub const fn states_obligation(self) -> bool {
        matches!(
            self,
            Self::LeadingAgain
                | Self::InvoiceIssued
                | Self::InvoiceReminder
                | Self::InvoiceCredited
                | Self::LotChanged
                | Self::LotEndMoved
                | Self::SalePostponed
                | Self::ReserveMet
                | Self::DueDateMoved
                | Self::BankAccountChanged
                | Self::LotAwarded
                | Self::LotRevoked
                | Self::BidEntered
                | Self::BidCancelled
                | Self::PaymentReversed
        )
    }

    /// Whether the email carries a code. Such an email contains no other credential.
    #[must_use]
    pub const fn has_code(self) -> bool {
        matches!(
            self,
            Self::Code | Self::AccessCode | Self::LoginCode | Self::PhoneCode
        )
    }

    /// A refund counts as bulk, so that it does not overtake the cancellation that caused it.
    #[must_use]
    pub const fn priority(self) -> Priority {
        match self {
            _ if self.has_code() => Priority::Urgent,
            Self::AccountChanged => Priority::Urgent,
            Self::EventMoved
            | Self::EventCancelled
            | Self::RefundIssued
            | Self::RefundArrived
            | Self::RefundBounced
            | Self::RefundedToWallet
            | Self::SalePostponed
            | Self::SaleResults
            | Self::NothingWon => Priority::Bulk,
            _ => Priority::Personal,
        }
    }

    /// Whether the notification is transient: useful for only a few minutes, and likely to be followed by similar ones.
    #[must_use]
    pub const fn is_transient(self) -> bool {
        matches!(
            self,
            Self::Outbid
                | Self::LeadingAgain
                | Self::Lost
                | Self::LotEnding
                | Self::HoldEnding
                | Self::RequestAnswered
        )
    }

    /// The topic under which users can mute this type. `None` if it cannot be muted: codes, gift offers, resent tickets,
    /// changes to the account, to seats, to lots or to invoices, lost tickets, and amounts owed.
    #[must_use]
    pub const fn subject(self) -> Option<Subject> {
        match self {
            Self::Code
            | Self::AccessCode
            | Self::LoginCode
            | Self::PhoneCode
            | Self::AccountChanged
            | Self::GiftOffered
            | Self::InvoiceIssued
            | Self::InvoiceReminder
            | Self::InvoiceCredited
            | Self::SeatsMoved
            | Self::SeatsRemoved
            | Self::HeldSeatsRemoved
            | Self::TicketsResent
            | Self::TicketsCancelled
            | Self::TicketTransferred
            | Self::TicketInvoiceCorrected
            | Self::LotChanged
            | Self::LotEndMoved
            | Self::SalePostponed
            | Self::ReserveMet
            | Self::DueDateMoved
            | Self::BankAccountChanged
            | Self::InvoiceCorrected
            | Self::ConsignmentChanged
            | Self::LotAwarded
            | Self::LotRevoked
            | Self::BidEntered
            | Self::BidCancelled
            | Self::LotResultChanged
            | Self::PaymentReversed
            | Self::PayoutCorrected
            | Self::RefundFailed
            | Self::StatementIssued => None,
            Self::Outbid | Self::LeadingAgain => Some(Subject::Outbid),
            Self::Won
            | Self::Lost
            | Self::InvoicePaid
            | Self::NothingWon
            | Self::SecondOffer
            | Self::BidDoubled
            | Self::LotWithdrawn
            | Self::PassedLotOffer
            | Self::SaleResults
            | Self::PaymentReceived
            | Self::SellerPaid
            | Self::ProceedsPaid => Some(Subject::Results),
            Self::LotEnding => Some(Subject::Lots),
            Self::HoldEnding => Some(Subject::Holds),
            Self::RequestAnswered => Some(Subject::Requests),
            Self::TicketsReady
            | Self::TicketReceived
            | Self::GiftAccepted
            | Self::GiftReturned
            | Self::GiftFailed
            | Self::TicketsReturned => Some(Subject::Tickets),
            Self::PaymentFailed
            | Self::PaymentExpired
            | Self::PaidTooLate
            | Self::RefundIssued
            | Self::PaymentPending
            | Self::RefundArrived
            | Self::RefundBounced
            | Self::RefundedToWallet
            | Self::PaymentDisputed
            | Self::DisputeClosed => Some(Subject::Payments),
            Self::EventMoved | Self::EventCancelled => Some(Subject::Events),
        }
    }
}
