//! An account's credentials and sessions. Only gateways read an account; they show its owner the parts that are not
//! secret.

use std::collections::BTreeSet;

use grid_core::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::totp::{FactorAttempt, Totp};
use crate::common::named::is_default;
use crate::feature_level::{LEVEL_ACCESS_CONTROL, LEVEL_ACCOUNTS, LEVEL_ORDER_TERMS};
use crate::ids::UserId;

const DAY_MS: u64 = 86_400_000;
/// Idle timeout of a session, in ms.
pub const SESSION_IDLE_MS: u64 = 30 * DAY_MS;
/// Maximum lifetime of a session since its login, in ms.
pub const SESSION_MS_MAX: u64 = 180 * DAY_MS;
/// Maximum lifetime of a session for users with roles, in ms.
pub const STAFF_SESSION_MS_MAX: u64 = DAY_MS;
/// How long after login a session may change the account, in ms.
pub const FRESH_LOGIN_MS: u64 = 600_000;
/// Maximum sessions per account. Beyond it, the least recently used session ends.
pub const SESSIONS_MAX: usize = 20;
/// Maximum passkeys per account.
pub const PASSKEYS_MAX: usize = 10;
/// Maximum user IDs merged into one account. Further IDs stay separate.
pub const MERGED_IDS_MAX: usize = 20;
/// The `purpose` of the consent that registration records.
pub const PERSONAL_DATA: &str = "personal_data";

/// A role that managers grant and revoke. Bidding and buying need no role.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum StaffRole {
    /// Creates auctions and events.
    Host,
    /// Manages the auctions and events of all hosts, and grants roles.
    Manager,
    /// Marks holds as paid.
    Cashier,
    /// Checks in ticket holders.
    Steward,
}

/// An identifier that is unique to one account: an email address, phone number or login name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identifier {
    /// The identifier as displayed.
    pub text: String,
    /// The handle that records its owner.
    pub handle: Uuid,
}

/// A registered user's identifiers, credentials, sessions and roles.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// The verified email address.
    pub mail: Identifier,
    /// The phone number, if set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phone: Option<Identifier>,
    /// The login name, if set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<Identifier>,
    /// The password hash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// At most [`PASSKEYS_MAX`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub passkeys: Vec<Passkey>,
    /// Login sessions, including expired ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sessions: Vec<Session>,
    /// Staff roles; empty for a customer.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub roles: BTreeSet<StaffRole>,
    /// User IDs merged into this account: from guest purchases, or from an identity provider.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub moved_in: Vec<UserId>,
    /// The handles of linked logins at an identity provider.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub linked: Vec<Uuid>,
    /// With it, every login except by passkey needs a code of the app or a recovery code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub totp: Option<Box<Totp>>,
}

impl Account {
    /// Whether it has an authenticator app or a passkey.
    #[must_use]
    pub const fn has_second_factor(&self) -> bool {
        self.totp.is_some() || !self.passkeys.is_empty()
    }

    /// Whether a session's login had a second factor, and the account still has one.
    #[must_use]
    pub fn is_verified(&self, session_id: Uuid) -> bool {
        let is_verified_session = |one: &Session| one.id == session_id && one.has_second_factor;
        self.has_second_factor() && self.sessions.iter().any(is_verified_session)
    }

    /// The sessions that have not expired.
    pub fn sessions_at(&self, now: Timestamp) -> impl Iterator<Item = &Session> {
        let life_ms = match self.roles.is_empty() {
            true => SESSION_MS_MAX,
            false => STAFF_SESSION_MS_MAX,
        };
        self.sessions.iter().filter(move |session| {
            now < session.seen_at + SESSION_IDLE_MS && now < session.since + life_ms
        })
    }

    /// The session with this ID, unless it has expired.
    #[must_use]
    pub fn session(&self, session_id: Uuid, now: Timestamp) -> Option<&Session> {
        self.sessions_at(now).find(|one| one.id == session_id)
    }

    /// Whether a session's login is recent enough to change the account.
    #[must_use]
    pub fn is_fresh(&self, session_id: Uuid, now: Timestamp) -> bool {
        let session = self.session(session_id, now);
        session.is_some_and(|session| now < session.since + FRESH_LOGIN_MS)
    }

    /// The handles that resolve to this account.
    pub fn handles(&self) -> impl Iterator<Item = Uuid> {
        let ids = [Some(&self.mail), self.phone.as_ref(), self.login.as_ref()];
        let ids = ids.into_iter().flatten().map(|id| id.handle);
        ids.chain(self.linked.iter().copied())
    }
}

/// A login on one device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    /// Identifies the session, for example to end it.
    pub id: Uuid,
    /// The keyed hash of the secret with which the device resumes the session.
    pub secret: Uuid,
    /// A device name that the owner recognises.
    pub label: String,
    /// When the user last authenticated.
    pub since: Timestamp,
    /// When it was last used, to the hour.
    pub seen_at: Timestamp,
    /// Whether its login had a passkey, a code of the authenticator app or a recovery code.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_second_factor: bool,
}

/// The public key of a passkey, with its metadata.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Passkey {
    /// The credential ID from the authenticator, in base64url.
    pub id: String,
    /// A name that the owner recognises.
    pub label: String,
    /// Its `SubjectPublicKeyInfo`, in base64url.
    pub public_key: String,
    /// The COSE algorithm identifier.
    pub algorithm: i32,
    /// When it was added.
    pub since: Timestamp,
    /// Creation time of the newest answered challenge. Only later challenges are accepted, to prevent replay.
    pub answered_up_to: Timestamp,
}

/// An account command that a gateway sends for a user after checking their credentials.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccountCommand {
    /// Opens a session. With an email code as the credential, also creates the account if there is none.
    Enter(Box<Enter>),
    /// Records that a session is in use.
    Seen(Uuid),
    /// Changes the account. Requires a recent login.
    Change {
        /// The caller's session.
        session_id: Uuid,
        /// The change to apply.
        change: AccountChange,
    },
    /// Ends one session.
    EndSession(Uuid),
    /// Ends all sessions, or all but one.
    EndSessions {
        /// The session to keep.
        but: Option<Uuid>,
    },
    /// Replaces the account's roles.
    SetRoles {
        /// The complete new set of roles.
        roles: BTreeSet<StaffRole>,
        /// The manager.
        by: UserId,
    },
    /// Uses up a code of the authenticator app or a recovery code, or counts a wrong one. It precedes [`Self::Enter`].
    CheckFactor(FactorAttempt),
    /// Removes the authenticator app, the recovery codes and the passkeys, and ends all sessions.
    ResetSecondFactor {
        /// The manager.
        by: UserId,
    },
    /// Records consent to this version of the terms.
    AcceptTerms(String),
    /// Adds a guest who has confirmed the account's email address to `moved_in`, unless that list is full.
    MoveIn(UserId),
}

impl AccountCommand {
    /// The first feature level that knows the command with all its fields.
    pub(super) fn since(&self) -> u16 {
        use AccountChange::{DisableTotp, EnableTotp, RecoveryCodes};

        match self {
            Self::Enter(enter) if enter.registration.is_some() => {
                crate::feature_level::LEVEL_PERSONS
            }
            Self::Enter(enter) if enter.session.has_second_factor || enter.consent.is_some() => {
                LEVEL_ACCESS_CONTROL
            }
            Self::Change {
                change: EnableTotp(_) | DisableTotp | RecoveryCodes(_),
                ..
            }
            | Self::CheckFactor(_)
            | Self::ResetSecondFactor { .. }
            | Self::AcceptTerms(_) => LEVEL_ACCESS_CONTROL,
            Self::MoveIn(_) => LEVEL_ORDER_TERMS,
            _ => LEVEL_ACCOUNTS,
        }
    }
}

/// A manager has removed an account's authenticator app, recovery codes and passkeys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SecondFactorReset {
    /// The account.
    pub user: UserId,
    /// The manager.
    pub by: UserId,
}

/// A login: the arguments of [`AccountCommand::Enter`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Enter {
    /// The credential that the gateway checked.
    pub proof: Proof,
    /// Replaces any session with the same ID. The partition sets its timestamps.
    pub session: Session,
    /// Used only if the profile has no name yet.
    pub name: Option<String>,
    /// Used only if the profile has no language yet.
    pub language: Option<String>,
    /// The hash of a new password. Setting it ends all other sessions.
    pub new_password: Option<String>,
    /// Another ID of the same user, to merge into the account.
    pub moves_in: Option<UserId>,
    /// The handle of a login at an identity provider, to link to the account.
    pub links: Option<Uuid>,
    /// The version of the terms that the user accepts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consent: Option<String>,
    /// Applies only if the login creates the account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registration: Option<Registration>,
}

/// The further fields of the registration form.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Registration {
    /// The parts of [`Enter::name`].
    pub name_parts: Option<NameParts>,
    /// A login name whose handle the user has claimed.
    pub login: Option<Identifier>,
    /// A phone number that no code has confirmed.
    pub phone: Option<String>,
}

/// A name as it was given at registration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct NameParts {
    /// The first name.
    pub first_name: String,
    /// The surname.
    pub surname: String,
}

/// A credential that a gateway has checked. It must still belong to the account when the log entry is applied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Proof {
    /// A code sent to this email address.
    Mail(Identifier),
    /// The handle proven by a code for a phone number or login name, or by an identity provider's token.
    Handle(Uuid),
    /// The password that matches this hash.
    Password(String),
    /// A passkey's response to a challenge.
    Passkey {
        /// The passkey's credential ID.
        id: String,
        /// When the challenge was created.
        challenged_at: Timestamp,
    },
}

/// A change to an account. The account must already have claimed the handle of a new identifier.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented by its type")]
pub enum AccountChange {
    Mail(Identifier),
    Phone(Option<Identifier>),
    Login(Option<Identifier>),
    /// The new password's hash. All other sessions end.
    Password(String),
    AddPasskey(Passkey),
    RemovePasskey(String),
    /// It replaces an earlier app. All other sessions end.
    EnableTotp(Box<Totp>),
    DisableTotp,
    /// The hashes of a new set, which replaces the old one.
    RecoveryCodes(Vec<Uuid>),
}
