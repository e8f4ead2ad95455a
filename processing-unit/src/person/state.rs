//! One slot's people: exactly what a snapshot holds.

use std::collections::{BTreeSet, VecDeque};

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::messages::{
    Account, CODE_MS, CODES_MAX, Consent, Mail, News, Person, Subject, Subscription, TicketName,
};
use crate::ids::EventId;
use crate::moment::Moment;
use crate::named::is_default;

/// What is kept of a person.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Kept {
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
    /// The changes of events that they were told of last, the oldest first.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    pub(super) told: VecDeque<(EventId, Moment)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) codes: Option<Codes>,
    /// How often the links in their mails were taken back. Those of later mails say it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) links_ended: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) access: Option<AccessCode>,
    /// When the address was typed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) mail_since: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) mail_unknown: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) account: Option<Box<Account>>,
    /// Addresses that the account had, until the mail about the change has gone there; by that mail's `about`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) former: Vec<(Uuid, String)>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) muted_push: BTreeSet<Subject>,
    /// The oldest first.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    pub(super) news: VecDeque<News>,
    /// When news that passes has left lately.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) disturbed: Vec<Timestamp>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) browsers: Vec<Browser>,
    /// The oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) ticket_names: Vec<TicketName>,
}

/// A browser that gets pushes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Browser {
    pub(super) id: Uuid,
    /// It ends with this session.
    pub(super) session_id: Option<Uuid>,
    pub(super) subscription: Subscription,
}

/// A code for whoever came by a link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct AccessCode {
    pub(super) code: String,
    pub(super) until: Timestamp,
    pub(super) tries_left: u8,
}

/// An address that waits for its code.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct NewMail {
    pub(super) mail: String,
    pub(super) code: String,
    pub(super) until: Timestamp,
    pub(super) tries_left: u8,
    /// What they are told once it counts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) waiting: Vec<Mail>,
    /// What they bought does not wait for it: these mails went there at once, and go to whatever address takes its place.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) sent: Vec<Mail>,
}

/// How many codes were sent since when.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Codes {
    pub(super) since: Timestamp,
    pub(super) sent: u8,
}

impl Kept {
    /// As it is shown.
    pub(super) fn shown(&self) -> Person {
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
        }
    }

    /// Where mails go: an address that was typed, and not confirmed, where there is no other.
    pub(super) fn address(&self) -> Option<&String> {
        let typed = self.new_mail.as_ref().map(|new| &new.mail);
        self.mail.as_ref().or(typed)
    }

    /// The address that mails with links have gone to.
    pub(super) fn reached(&self) -> Option<&String> {
        let typed = self.new_mail.as_ref().filter(|new| !new.sent.is_empty());
        self.mail.as_ref().or(typed.map(|new| &new.mail))
    }

    /// What is left when everything is forgotten that they have said: how much was sent, and that links have ended.
    pub(super) fn forgotten(&self) -> Self {
        Self {
            codes: self.codes,
            links_ended: self.links_ended + 1,
            ..Self::default()
        }
    }

    /// Whether there is nothing more than that.
    pub(super) fn is_forgotten(&self) -> bool {
        let left = Self {
            codes: self.codes,
            links_ended: self.links_ended,
            ..Self::default()
        };
        *self == left
    }

    /// Counts one more code, unless there were too many.
    pub(super) fn may_send_code(&mut self, now: Timestamp) -> bool {
        let recent = self
            .codes
            .filter(|codes| now.millis_since(codes.since) < CODE_MS);
        let codes = recent.unwrap_or(Codes {
            since: now,
            sent: 0,
        });
        let may = codes.sent < CODES_MAX;
        let sent = codes.sent + u8::from(may);
        self.codes = Some(Codes { sent, ..codes });
        may
    }
}
