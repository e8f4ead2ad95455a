//! Commands, queries, responses and change events for user profiles. The client API uses these types directly.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

pub use super::account::*;
pub use super::mails::*;
pub use super::rejections::*;
pub use super::totp::*;
use crate::common::named::is_default;
use crate::common::requests::ClientMessage;
use crate::common::requests::commands;
use crate::domain::message::{self, ChangeKind};
use crate::feature_level::{LEVEL_ACCOUNTS, LEVEL_ORDERS, LEVEL_TICKET_DELIVERY};
use crate::ids::{Actor, EventId, HoldId, UserId};
use crate::moment::Moment;

/// Maximum length of a name, in bytes.
pub const NAME_BYTES_MAX: usize = 200;
/// Maximum length of a language tag, in bytes.
pub const LANGUAGE_BYTES_MAX: usize = 35;
/// Maximum number of consent purposes per user.
pub const CONSENTS_MAX: usize = 20;
/// Maximum length of a consent purpose, in bytes.
pub const PURPOSE_BYTES_MAX: usize = 60;
/// Lifetime of the confirmation code for a new email address, in ms.
pub const CODE_TTL_MS: u64 = 3_600_000;
/// Attempts allowed per code.
pub const CODE_TRIES: u8 = 5;
/// Maximum number of codes sent to a user within [`CODE_TTL_MS`].
pub const CODES_MAX: u8 = 5;
/// Maximum number of purchase emails sent to an unconfirmed address. Further emails wait until it is confirmed.
pub const UNCONFIRMED_MAILS_MAX: usize = 16;

/// Updates the caller's profile. An omitted field is unchanged, and an empty string clears it. Clients must not set `is_proven`, so
/// this type has no schema and cannot be an API call.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SetPerson {
    /// The name to print on tickets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The email address. A new address takes effect once its code is confirmed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mail: Option<String>,
    /// The language of emails, such as `de` or `pt-BR`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub language: Option<String>,
    /// Topics to unsubscribe from by email. Replaces the previous set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub muted: Option<BTreeSet<Subject>>,
    /// Topics to unsubscribe from by push. Replaces the previous set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub muted_push: Option<BTreeSet<Subject>>,
    /// Whether the login vouches for the address, so that no code is needed. Set by the gateway.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_proven: Option<bool>,
}

/// Confirm a new email address with the code that was sent to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConfirmMail {
    /// The six-digit code.
    pub code: String,
}

/// Give or withdraw consent for a purpose, such as announcements of other events.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GiveConsent {
    /// The purpose, such as `news`: lower-case letters, digits and underscores, at most 60 bytes.
    pub purpose: String,
    /// True to give consent, false to withdraw it.
    pub is_given: bool,
}

/// Erase a user's personal data. Tickets, payments and bids are kept under a user ID that is no longer linked to a name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ForgetPerson {
    /// The user to erase; defaults to the caller. Only managers may erase other users.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<UserId>,
}

/// Unsubscribes from a topic, through the link in an email.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Mute {
    /// The user to unsubscribe; must be the caller.
    pub user: UserId,
    /// The topic to unsubscribe from.
    pub subject: Subject,
    /// Mute push notifications instead of emails.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_of_push: bool,
}

/// Mark the caller's notifications as read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "ReadNews")]
pub struct ReadNotifications {
    /// The `number` of the newest notification to mark. All earlier ones are marked too.
    pub up_to: u64,
}

/// Subscribes a browser to push notifications, or unsubscribes it. The gateway has checked that its push service is allowed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SetPush {
    /// Replaces any subscription with the same endpoint.
    pub subscription: Subscription,
    /// The subscription ends with this session.
    pub session_id: Option<Uuid>,
    /// Unsubscribe instead of subscribing.
    pub stop: bool,
}

/// Revokes the links in all emails sent to a user so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EndLinks {
    /// The recipient. Only managers may name another user.
    pub user: UserId,
}

/// Submit an emailed access code, to upgrade from the read-only access of an email link to full access.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ShowAccessCode {
    /// The six-digit code.
    pub code: String,
}

commands! {
    /// A command on a user's profile or account.
    Command {
        Set(SetPerson),
        Confirm(ConfirmMail),
        Consent(GiveConsent),
        Forget(ForgetPerson),
        Mute(Mute),
        EndLinks(EndLinks),
        /// Sends an access code to the user's email address.
        AskAccessCode {},
        ShowAccessCode(ShowAccessCode),
        ReadNews(ReadNotifications),
        SetPush(SetPush),
        Account(AccountCommand),
    }
}

impl Command {
    /// The user that this command erases when `by` sends it.
    pub(super) fn erased_user(&self, by: UserId) -> Option<UserId> {
        match self {
            Self::Forget(command) => Some(command.user.unwrap_or(by)),
            _ => None,
        }
    }
}

impl message::Command for Command {
    fn entity(&self, by: UserId) -> Uuid {
        match self {
            Self::Forget(command) => command.user.unwrap_or(by).0,
            Self::Mute(command) => command.user.0,
            Self::EndLinks(command) => command.user.0,
            _ => by.0,
        }
    }

    fn since(&self) -> u16 {
        let is_new = |subject: &Subject| *subject > Subject::Events;
        match self {
            Self::Account(command) => command.since(),
            Self::ReadNews(_) | Self::SetPush(_) => LEVEL_ACCOUNTS,
            Self::Mute(mute) if mute.is_of_push || is_new(&mute.subject) => LEVEL_ACCOUNTS,
            Self::Set(set)
                if set.muted_push.is_some() || set.muted.iter().flatten().any(is_new) =>
            {
                LEVEL_ACCOUNTS
            }
            Self::EndLinks(_) | Self::AskAccessCode {} | Self::ShowAccessCode(_) => {
                LEVEL_TICKET_DELIVERY
            }
            _ => LEVEL_ORDERS,
        }
    }

    fn adds_data(&self) -> bool {
        // The other commands are bounded by counts, and logging in or withdrawing consent must always work.
        matches!(self, Self::Set(_))
    }
}

/// The result of a profile or account command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PersonSaved {
    /// Whether a code is being emailed, which the user must enter next.
    pub needs_code: bool,
}

/// A user's profile.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Person {
    /// The name printed on tickets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The confirmed email address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mail: Option<String>,
    /// A new email address that is not confirmed yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_mail: Option<String>,
    /// Whether the mail server rejected the address as unknown. Notifications are not emailed until it is entered again.
    #[serde(default, skip_serializing_if = "is_default")]
    pub mail_unknown: bool,
    /// The language of emails, such as `de`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub language: Option<String>,
    /// Topics for which the user gets no emails.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub muted: BTreeSet<Subject>,
    /// Topics for which the user gets no push notifications.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub muted_push: BTreeSet<Subject>,
    /// Orders bought under a name other than the current one. Their tickets keep that name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ticket_names: Vec<TicketName>,
    /// The consents that the user has given or withdrawn.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub consents: Vec<Consent>,
    /// The name and address from the identity provider, as a fallback for the profile. Filled in by the gateway.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<LoginProfile>,
    /// The first name and the surname from the registration, until the name is changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name_parts: Option<Box<NameParts>>,
    /// The phone number from the registration, until `change_account` confirms, replaces or removes it. It cannot log in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unconfirmed_phone: Option<String>,
}

impl Person {
    /// The name printed on the user's ticket for a seat.
    #[must_use]
    pub fn name_at(&self, event_id: EventId, seat: &str) -> Option<&String> {
        let is_for_seat = |one: &&TicketName| {
            one.event_id == event_id && one.seats.iter().any(|known| known == seat)
        };
        let bought = self.ticket_names.iter().rfind(is_for_seat);
        bought.map(|one| &one.name).or(self.name.as_ref())
    }
}

/// The name under which an order was bought.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TicketName {
    /// The ID of the order.
    pub order_id: HoldId,
    /// The ID of the order's event.
    pub event_id: EventId,
    /// The seats in the order.
    pub seats: Vec<String>,
    /// The name printed on the order's tickets.
    pub name: String,
}

/// The caller's notifications.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "OwnNews")]
pub struct OwnNotifications {
    /// Newest first, at most 50. Empty for users without an account.
    pub news: Vec<Notification>,
}

/// A user with an account received a notification.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NotificationAdded {
    /// The recipient's user ID.
    pub user: UserId,
    /// The new notification.
    pub news: Notification,
}

/// A user's roles were changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RolesSet {
    /// The user whose roles changed.
    pub user: UserId,
    /// The complete new set of roles.
    pub roles: BTreeSet<StaffRole>,
    /// The manager who changed them.
    pub by: UserId,
}

/// A cross-partition message to a user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Notice {
    /// Notify the user.
    Tell(Mail),
    /// Erase this user ID, because the account that it was merged into was erased.
    Forget {},
}

impl message::Notice for Notice {
    fn since(&self) -> u16 {
        match self {
            Self::Tell(mail) => mail.kind.since(),
            Self::Forget {} => LEVEL_ACCOUNTS,
        }
    }
}

/// Profile data from the identity provider.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LoginProfile {
    /// The user's display name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The user's email address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mail: Option<String>,
}

/// A user's decision on one consent purpose.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Consent {
    /// The purpose, such as `news`.
    pub purpose: String,
    /// True if consent is given, false if it was declined or withdrawn.
    pub is_given: bool,
    /// The time of the decision.
    pub at: Moment,
    /// For the purpose `personal_data`: the accepted version of the terms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
}

/// A change event for the log and SQL. None contains a name or an email address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Change {
    Changed(PersonChanged),
    Consented(Consented),
    Forgotten(PersonForgotten),
    Mailed(Mailed),
    #[serde(rename = "NewsCame")]
    NotificationAdded(NotificationAdded),
    RolesSet(RolesSet),
    SecondFactorReset(SecondFactorReset),
}

/// A user's profile or account was changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PersonChanged {
    /// The user whose data changed.
    pub user: UserId,
    /// The changed fields: `name`, `mail`, `language` or `muted`; `account` for a new account; or the changed part of an account.
    pub fields: Vec<String>,
}

/// A user gave or withdrew consent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Consented {
    /// The user who decided.
    pub user: UserId,
    /// The purpose and the decision.
    pub consent: Consent,
}

/// A user's personal data was erased.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PersonForgotten {
    /// The erased user.
    pub user: UserId,
    /// The user who requested the erasure.
    pub by: UserId,
}

/// An email to a user was sent, or could not be sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Mailed {
    /// The recipient's user ID.
    pub user: UserId,
    /// The type of email.
    pub kind: MailKind,
    /// The event that the email is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event_id: Option<EventId>,
    /// The order that the email is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order_id: Option<HoldId>,
    /// The delivery result.
    pub outcome: MailOutcome,
}

// Only notifications are pushed to the user. Other changes show when the user next loads their profile.
impl message::ChangeEvent for Change {
    fn kind(&self) -> ChangeKind {
        let (name, user) = match self {
            Self::Changed(change) => ("person_changed", change.user),
            Self::Consented(change) => ("consented", change.user),
            Self::Forgotten(change) => ("person_forgotten", change.user),
            Self::Mailed(change) => ("mailed", change.user),
            Self::RolesSet(change) => ("roles_set", change.user),
            Self::SecondFactorReset(change) => ("second_factor_reset", change.user),
            Self::NotificationAdded(added) => return ChangeKind::personal("news_came", added.user),
        };
        ChangeKind::logged(name, user.0)
    }
}

/// A query on user data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    /// Get a user's profile.
    Person {
        /// The user to look up; nil means the caller.
        user: UserId,
        /// The caller: that user or a manager.
        by: Actor,
    },
    /// Get the recipient details that the email sender needs.
    Addressee {
        /// The recipient's user ID.
        user: UserId,
        /// The type of email, which determines the address and the code.
        kind: MailKind,
        /// See [`Mail::about`].
        #[serde(default, skip_serializing_if = "Option::is_none")]
        about: Option<Uuid>,
    },
    /// Get an account, including its secrets. For gateways only.
    Account {
        /// The account's owner.
        user: UserId,
    },
    /// List a user's notifications.
    News {
        /// The recipient's user ID.
        user: UserId,
    },
    /// Get a push subscription, for the push sender.
    Browser {
        /// The subscription's owner.
        user: UserId,
        /// See [`Push::browser`].
        browser: Uuid,
    },
    /// Get the email address for a payment receipt. Falls back to an unconfirmed address.
    Payer {
        /// The paying user.
        user: UserId,
    },
    /// Get the number of times that a user's email links were revoked.
    LinksEnded {
        /// The recipient of the links.
        user: UserId,
    },
    /// Find those of the given users, all in one partition, whose name or address contains every word of a text. The gateway must have
    /// checked that its caller may see them.
    Names {
        /// The users to search.
        among: Vec<UserId>,
        /// The search words. Case and accents are ignored.
        text: String,
    },
}

/// A buyer's contact details, as shown to the seller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BuyerName {
    /// The buyer's user ID.
    pub user: UserId,
    /// The buyer's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The buyer's email address, which may be unconfirmed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mail: Option<String>,
}

impl BuyerName {
    /// Whether each word of a [folded](crate::fold) text is in the name or the email address.
    #[must_use]
    pub fn matches_search(&self, text: &str) -> bool {
        let [name, mail] = [&self.name, &self.mail].map(|part| part.as_deref().unwrap_or_default());
        let all = crate::fold(&format!("{name} {mail}"));
        text.split_whitespace().all(|word| all.contains(word))
    }
}

impl message::Query for Query {
    fn entity(&self, by: UserId) -> Uuid {
        match self {
            Self::Person { user, .. } if user.0.is_nil() => by.0,
            Self::Names { .. } => by.0,
            Self::Person { user, .. }
            | Self::Addressee { user, .. }
            | Self::Payer { user }
            | Self::Account { user }
            | Self::News { user }
            | Self::Browser { user, .. }
            | Self::LinksEnded { user } => user.0,
        }
    }

    fn set_caller(&mut self, caller: Actor) {
        if let Self::Person { user, by } = self {
            *by = caller;
            if user.0.is_nil() {
                *user = caller.user;
            }
        }
    }
}

/// Get a user's profile.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskPerson")]
pub struct PersonQuery {
    /// The user to look up; defaults to the caller. Only managers may look up other users.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<UserId>,
}

/// The response to a [`Query`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum Answer {
    Person(Person),
    Addressee(Option<Addressee>),
    Forbidden {},
    LinksEnded(u32),
    Account(Option<Box<Account>>),
    News(OwnNotifications),
    /// The push subscription and the user's language.
    Browser(Option<(Subscription, Option<String>)>),
    Names(Vec<BuyerName>),
}

impl ClientMessage for PersonQuery {
    type Wrapper = Query;

    fn wrapped(self) -> Query {
        let by = Actor::NOBODY;
        let user = self.user.unwrap_or(by.user);
        Query::Person { user, by }
    }
}
