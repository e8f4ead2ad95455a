//! The users of one slot, exactly as stored in a snapshot.

use std::collections::{BTreeSet, VecDeque};

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::messages::{
    Account, CODE_TTL_MS, CODES_MAX, Consent, Mail, NameParts, Notification, Person, Subject,
    Subscription, TicketName,
};
use crate::common::named::is_default;
use crate::ids::EventId;
use crate::moment::Moment;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StoredUser {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) name: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) mail: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) language: Option<String>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) muted: BTreeSet<Subject>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) consents: Vec<Consent>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) new_mail: Option<NewMail>,
    /// The latest event changes that the user was notified of, oldest first.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    pub(super) told: VecDeque<(EventId, Moment)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) codes: Option<Codes>,
    /// How often the user's email links were revoked. Each link carries the count at the time it was sent.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) links_ended: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) access: Option<AccessCode>,
    /// When the address was entered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) mail_since: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) mail_unknown: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) account: Option<Box<Account>>,
    /// Previous addresses of the account, keyed by the `about` of the change email, and kept until that email is sent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) former: Vec<(Uuid, String)>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) muted_push: BTreeSet<Subject>,
    /// Notifications, oldest first.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    pub(super) news: VecDeque<Notification>,
    /// When transient notifications were recently sent by email or push, for rate limiting.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) disturbed: Vec<Timestamp>,
    /// The auctions and lots for which an outbid notification was recently sent, and when. Since feature level 20.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) outbid_on: Vec<(Uuid, u32, Timestamp)>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) browsers: Vec<Browser>,
    /// Oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) ticket_names: Vec<TicketName>,
    /// Until `name` changes. Since feature level 37, as is `unconfirmed_phone`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) name_parts: Option<Box<NameParts>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) unconfirmed_phone: Option<String>,
}

/// A browser's push subscription.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Browser {
    pub(super) id: Uuid,
    /// The subscription ends with this session.
    pub(super) session_id: Option<Uuid>,
    pub(super) subscription: Subscription,
}

/// A code that upgrades an email link to full access.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct AccessCode {
    pub(super) code: String,
    pub(super) until: Timestamp,
    pub(super) tries_left: u8,
}

/// An email address that awaits confirmation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct NewMail {
    pub(super) mail: String,
    pub(super) code: String,
    pub(super) until: Timestamp,
    pub(super) tries_left: u8,
    /// Emails to send once the address is confirmed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) waiting: Vec<Mail>,
    /// Purchase emails that were sent without waiting for confirmation. They are resent if another address replaces this
    /// one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) sent: Vec<Mail>,
}

/// The number of codes sent in the current rate-limit window.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Codes {
    pub(super) since: Timestamp,
    pub(super) sent: u8,
}

impl StoredUser {
    /// The profile as returned to clients.
    pub(super) fn profile(&self) -> Person {
        let is_other = |one: &&TicketName| Some(&one.name) != self.name.as_ref();
        Person {
            name: self.name.clone(),
            mail: self.mail.clone(),
            new_mail: self.new_mail.as_ref().map(|new| new.mail.clone()),
            mail_unknown: self.mail_unknown,
            language: self.language.clone(),
            muted: self.muted.clone(),
            muted_push: self.muted_push.clone(),
            ticket_names: self.ticket_names.iter().filter(is_other).cloned().collect(),
            consents: self.consents.clone(),
            login: None,
            name_parts: self.name_parts.clone(),
            unconfirmed_phone: self.unconfirmed_phone.clone(),
        }
    }

    /// The confirmed address, or else the unconfirmed one.
    pub(super) fn address(&self) -> Option<&String> {
        let unconfirmed = self.new_mail.as_ref().map(|new| &new.mail);
        self.mail.as_ref().or(unconfirmed)
    }

    /// The address that has received emails with links.
    pub(super) fn link_address(&self) -> Option<&String> {
        let unconfirmed = self.new_mail.as_ref().filter(|new| !new.sent.is_empty());
        self.mail.as_ref().or(unconfirmed.map(|new| &new.mail))
    }

    /// The state left after erasure: the count of sent codes, and a revocation of all links.
    pub(super) fn after_erasure(&self) -> Self {
        Self {
            codes: self.codes,
            links_ended: self.links_ended + 1,
            ..Self::default()
        }
    }

    /// Whether only the counters that survive erasure are set.
    pub(super) fn is_erased(&self) -> bool {
        let counters = Self {
            codes: self.codes,
            links_ended: self.links_ended,
            ..Self::default()
        };
        *self == counters
    }

    /// Counts a code against the rate limit. Returns false if the limit was already reached.
    pub(super) fn try_count_code(&mut self, now: Timestamp) -> bool {
        let recent = self
            .codes
            .filter(|codes| now.millis_since(codes.since) < CODE_TTL_MS);
        let codes = recent.unwrap_or(Codes {
            since: now,
            sent: 0,
        });
        let is_allowed = codes.sent < CODES_MAX;
        let sent = codes.sent + u8::from(is_allowed);
        self.codes = Some(Codes { sent, ..codes });
        is_allowed
    }
}
