//! Notification types and their channels: email, push and the in-app list.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::common::named::is_default;
use crate::domain::message::{self, JobKind};
use crate::feature_level::{LEVEL_PEOPLE, LEVEL_TERMS};
use crate::ids::{EventId, HoldId};
use crate::moment::Moment;
use crate::money::Money;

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

/// An email to send to a user. It identifies no recipient: the name and address are looked up when it is rendered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Mail {
    /// The type of email.
    pub kind: MailKind,
    /// The event that it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event_id: Option<EventId>,
    /// The order that it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order_id: Option<HoldId>,
    /// The seats that it is about.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub seats: Vec<String>,
    /// The amount paid, refunded, given or bid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub money: Option<Money>,
    /// The ID of the auction, sale, support request or gift that it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub about: Option<Uuid>,
    /// The title of the lot or sale.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The lot number, if `about` is a sale.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lot: Option<u32>,
    /// The invoice number, if `about` is a sale.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invoice: Option<u32>,
    /// The part of the account that changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<AccountPart>,
}

impl Mail {
    /// An email of this type with no details set.
    #[must_use]
    pub const fn of(kind: MailKind) -> Self {
        Self {
            kind,
            event_id: None,
            order_id: None,
            seats: Vec::new(),
            money: None,
            about: None,
            title: None,
            lot: None,
            invoice: None,
            change: None,
        }
    }
}

impl message::Task for Mail {
    fn kind(&self) -> JobKind {
        JobKind::Mail
    }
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
    TicketCame,
    /// A payment was declined.
    PaymentFailed,
    /// A payment arrived after the seats were no longer available.
    PaidTooLate,
    /// A refund was issued.
    MoneyBack,
    /// An event was rescheduled or relocated.
    EventMoved,
    /// An event was cancelled.
    EventCancelled,
    /// A payment was made and is pending at the buyer's bank.
    PaymentPromised,
    /// A pending refund has arrived.
    MoneyArrived,
    /// The buyer's bank returned a refund.
    MoneyCameBack,
    /// Money was credited to the buyer's wallet.
    MoneyInWallet,
    /// A payment is disputed at the buyer's bank, so its tickets cannot be checked in.
    PaymentDisputed,
    /// The dispute ended without a chargeback, and the tickets are valid again.
    DisputeOver,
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
    LotSoon,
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
    SeatsTakenOut,
    /// Seats that the recipient held but had not paid for were removed.
    HoldTakenOut,
    /// The organiser resent the tickets on request.
    TicketsAgain,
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
}

impl MailKind {
    /// Every type, in declaration order.
    pub const ALL: [Self; 46] = [
        Self::Code,
        Self::TicketsReady,
        Self::TicketCame,
        Self::PaymentFailed,
        Self::PaidTooLate,
        Self::MoneyBack,
        Self::EventMoved,
        Self::EventCancelled,
        Self::PaymentPromised,
        Self::MoneyArrived,
        Self::MoneyCameBack,
        Self::MoneyInWallet,
        Self::PaymentDisputed,
        Self::DisputeOver,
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
        Self::LotSoon,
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
        Self::SeatsTakenOut,
        Self::HoldTakenOut,
        Self::TicketsAgain,
        Self::TicketsReturned,
        Self::TicketsCancelled,
        Self::TicketTransferred,
        Self::GiftFailed,
        Self::TicketInvoiceCorrected,
    ];

    /// The lowest feature level at which a cross-partition message may carry this type.
    pub(crate) const fn since(self) -> u16 {
        match self {
            Self::TicketsReturned
            | Self::TicketsCancelled
            | Self::TicketTransferred
            | Self::GiftFailed
            | Self::TicketInvoiceCorrected => LEVEL_TERMS,
            _ => LEVEL_PEOPLE,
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
                    | Self::SeatsTakenOut
                    | Self::HoldTakenOut
                    | Self::TicketsAgain
                    | Self::TicketsCancelled
                    | Self::TicketTransferred
                    | Self::TicketInvoiceCorrected
            ))
            && !matches!(
                self,
                Self::TicketCame
                    | Self::PaymentFailed
                    | Self::GiftAccepted
                    | Self::GiftReturned
                    | Self::GiftFailed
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

    /// Whether the notification is transient: useful for only a few minutes, and likely to be followed by similar ones.
    #[must_use]
    pub const fn is_passing(self) -> bool {
        matches!(
            self,
            Self::Outbid
                | Self::LeadingAgain
                | Self::Lost
                | Self::LotSoon
                | Self::HoldEnding
                | Self::RequestAnswered
        )
    }

    /// The topic under which users can mute this type. `None` if it cannot be muted: codes, gift offers, resent tickets,
    /// changes to the account, to seats or to invoices, lost tickets, and amounts owed.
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
            | Self::SeatsTakenOut
            | Self::HoldTakenOut
            | Self::TicketsAgain
            | Self::TicketsCancelled
            | Self::TicketTransferred
            | Self::TicketInvoiceCorrected => None,
            Self::Outbid | Self::LeadingAgain => Some(Subject::Outbid),
            Self::Won
            | Self::Lost
            | Self::InvoicePaid
            | Self::NothingWon
            | Self::SecondOffer
            | Self::BidDoubled
            | Self::LotWithdrawn
            | Self::ProceedsPaid => Some(Subject::Results),
            Self::LotSoon => Some(Subject::Lots),
            Self::HoldEnding => Some(Subject::Holds),
            Self::RequestAnswered => Some(Subject::Requests),
            Self::TicketsReady
            | Self::TicketCame
            | Self::GiftAccepted
            | Self::GiftReturned
            | Self::GiftFailed
            | Self::TicketsReturned => Some(Subject::Tickets),
            Self::PaymentFailed
            | Self::PaidTooLate
            | Self::MoneyBack
            | Self::PaymentPromised
            | Self::MoneyArrived
            | Self::MoneyCameBack
            | Self::MoneyInWallet
            | Self::PaymentDisputed
            | Self::DisputeOver => Some(Subject::Payments),
            Self::EventMoved | Self::EventCancelled => Some(Subject::Events),
        }
    }
}

/// The delivery result of an email.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MailOutcome {
    /// The mail server accepted the email.
    Sent,
    /// The mail server rejected the email, or delivery was abandoned.
    Refused,
    /// The user has no address, or no mail server is configured.
    Nowhere,
    /// The mail server reported that the address does not exist.
    Unknown,
}

/// The recipient of an email.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Addressee {
    /// The name from the profile.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The email address.
    pub mail: String,
    /// The language to write the email in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub language: Option<String>,
    /// The code, for email types that carry one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    /// Whether the address is unconfirmed. Emails to it omit text that its owner may not have written.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_unproven: bool,
}

impl Addressee {
    /// A recipient known only by an email address.
    #[must_use]
    pub const fn stranger(mail: String, language: Option<String>) -> Self {
        Self {
            name: None,
            mail,
            language,
            code: None,
            is_unproven: true,
        }
    }
}

/// The part of an account that changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "each is what it is called")]
pub enum AccountPart {
    Name,
    Mail,
    Phone,
    Login,
    Password,
    Passkey,
    Roles,
    TotpEnabled,
    TotpDisabled,
    RecoveryCodes,
    RecoveryCodeUsed,
    SecondFactorReset,
}

impl AccountPart {
    /// The serialised name.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Name => "name",
            Self::Mail => "mail",
            Self::Phone => "phone",
            Self::Login => "login",
            Self::Password => "password",
            Self::Passkey => "passkey",
            Self::Roles => "roles",
            Self::TotpEnabled => "totp_enabled",
            Self::TotpDisabled => "totp_disabled",
            Self::RecoveryCodes => "recovery_codes",
            Self::RecoveryCodeUsed => "recovery_code_used",
            Self::SecondFactorReset => "second_factor_reset",
        }
    }
}

/// A notification in a user's in-app list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "News")]
pub struct Notification {
    /// The sequence number, which increases with each of the user's notifications.
    pub number: u64,
    /// When the notification was created.
    pub at: Moment,
    /// Whether the user has marked it as read.
    pub is_read: bool,
    // A flattened `Mail` could not be deserialised: serde treats buffered fields as JSON, where money is a string.
    /// The type of notification.
    pub kind: MailKind,
    /// The event that it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event_id: Option<EventId>,
    /// The order that it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order_id: Option<HoldId>,
    /// The seats that it is about.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub seats: Vec<String>,
    /// The amount paid, refunded, given or bid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub money: Option<Money>,
    /// The ID of the auction, sale, support request or gift that it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub about: Option<Uuid>,
    /// The title of the lot or sale.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The lot number, if `about` is a sale.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lot: Option<u32>,
    /// The invoice number, if `about` is a sale.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invoice: Option<u32>,
    /// The part of the account that changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<AccountPart>,
}

impl Notification {
    /// An unread notification with the content of an email.
    pub(super) fn of(mail: Mail, number: u64, at: Moment) -> Self {
        Self {
            number,
            at,
            is_read: false,
            kind: mail.kind,
            event_id: mail.event_id,
            order_id: mail.order_id,
            seats: mail.seats,
            money: mail.money,
            about: mail.about,
            title: mail.title,
            lot: mail.lot,
            invoice: mail.invoice,
            change: mail.change,
        }
    }
}

/// A browser's Web Push endpoint and encryption keys (RFC 8030, RFC 8291).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subscription {
    /// A URL at a push service that the operator allows.
    pub endpoint: String,
    /// The browser's public key, in base64url.
    pub p256dh: String,
    /// The authentication secret, in base64url.
    pub auth: String,
}

/// A push notification for one of a user's browsers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Push {
    /// The ID of the subscription. Its endpoint is looked up at send time.
    pub browser: Uuid,
    /// The notification's content.
    pub says: Mail,
}

impl message::Task for Push {
    fn kind(&self) -> JobKind {
        JobKind::Phone
    }
}
