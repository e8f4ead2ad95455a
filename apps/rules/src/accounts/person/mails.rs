//! Notifications and their channels: email, push and the in-app list.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

pub use super::mail_kinds::{MailKind, Priority, Subject};
use crate::common::named::is_default;
use crate::domain::message::{self, JobKind};
use crate::ids::{EventId, HoldId};
use crate::job_kinds;
use crate::moment::Moment;
use crate::money::Money;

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
    /// The statement's number, if `about` is a sale.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub statement: Option<u32>,
    /// The number of the consignor who gets the email, if it goes to no user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consignor: Option<u32>,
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
            statement: None,
            consignor: None,
        }
    }
}

impl message::Task for Mail {
    fn kind(&self) -> JobKind {
        job_kinds::MAIL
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
    /// The email was never queued, because too many others were waiting.
    Dropped,
}

/// The notifications of a partition that wait for room in its outbox.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BacklogStatus {
    /// The number of emails and pushes.
    pub waiting: u64,
    /// Their memory, of at most [`BACKLOG_BYTES_MAX`](super::BACKLOG_BYTES_MAX).
    pub bytes: u64,
    /// The notifications that ever found the backlog full.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dropped: Option<DroppedNotifications>,
}

/// The notifications that were dropped because the backlog was full.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DroppedNotifications {
    /// The number of emails and pushes.
    pub count: u64,
    /// When the latest was dropped.
    pub last_at: Moment,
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
#[expect(missing_docs, reason = "the names are self-explanatory")]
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
    /// The statement's number, if `about` is a sale.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub statement: Option<u32>,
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
            statement: mail.statement,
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
        job_kinds::PHONE
    }
}
