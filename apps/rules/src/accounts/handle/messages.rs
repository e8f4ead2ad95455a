//! Commands, queries and responses for handles. Clients cannot send any of them.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::domain::message::{self, rejections};
use crate::feature_level::{
    LEVEL_ACCESS_CONTROL, LEVEL_ACCOUNTS, LEVEL_ORDER_TERMS, LEVEL_SALE_ARCHIVING,
};
use crate::ids::UserId;

/// Lifetime of a login code and its link, in ms.
pub const LOGIN_CODE_MS: u64 = 600_000;
/// Wrong passwords allowed before further attempts are delayed.
pub const PASSWORD_TRIES_FREE: u32 = 5;
/// Maximum delay between password attempts, in ms.
pub const PASSWORD_PAUSE_MS_MAX: u64 = 120_000;
/// Maximum number of guests that wait to join the account of an email address. A further guest displaces the oldest.
pub const GUESTS_MAX: usize = 20;
/// Maximum number of users with roles.
pub const STAFF_MAX: usize = 500;
/// The handle that lists the users with roles.
pub const STAFF_ID: Uuid = Uuid::from_u128(0x57af_f000_0000_8000_8000_0000_0000_0001);

/// The handle that stores the hash key from which other handles are derived. The key is in the grid's state, not among the operator's
/// keys, so that accounts are still found after those are rotated.
pub const HASH_KEY_ID: Uuid = Uuid::from_u128(0x57af_f000_0000_8000_8000_0000_0000_0002);

/// A command on one handle.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Command {
    /// The target handle.
    pub handle: Uuid,
    /// The operation to apply.
    pub act: HandleOp,
}

/// An operation on a handle, which is a hashed login identifier.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HandleOp {
    /// Sends a code, which replaces the previous one.
    SendCode(Code),
    /// Checks and consumes the code.
    ShowCode {
        /// The typed code or the clicked link.
        shown: CodeProof,
        /// Becomes the owner if the handle has none.
        newcomer: UserId,
    },
    /// Makes this user the owner if the handle has none.
    Claim(UserId),
    /// Releases the handle if this user owns it.
    Release(UserId),
    /// Counts a password attempt before the password is checked.
    TryPassword {},
    /// Resets the count of password attempts.
    PasswordWasRight {},
    /// Adds a user to the staff list of [`STAFF_ID`].
    List(UserId),
    /// Removes a user from the staff list.
    Unlist(UserId),
    /// Sets the key of [`HASH_KEY_ID`], unless it has one.
    Seed(Uuid),
    /// Checks the code like `ShowCode`, and leaves a right one valid: the login may still be rejected for its second factor or consent.
    CheckCode(CodeProof),
    /// Records a guest who has confirmed this email address, until the guest joins the account of the address.
    AddGuest(UserId),
    /// Removes that record.
    RemoveGuest(UserId),
    /// Like `SendCode`, and counts the code for the mailbox that has this handle's ID, which saves a log entry.
    CountAndSendCode(Code),
}

/// A login code and its destination.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Code {
    /// The email address to send it to.
    pub to: String,
    /// Whether that address forwards to a phone.
    pub is_for_phone: bool,
    /// The language of the message.
    pub language: Option<String>,
    /// The six-digit code.
    pub digits: String,
    /// The secret that the login link carries along with the handle.
    pub link: Uuid,
}

/// Proof that a user can read the messages sent to an address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CodeProof {
    /// The typed code.
    Digits(String),
    /// The link's secret. It cannot be guessed, so it stays valid when a stranger uses up the code's attempts.
    Link(Uuid),
}

impl message::Command for Command {
    fn entity(&self, _: UserId) -> Uuid {
        self.handle
    }

    fn since(&self) -> u16 {
        match self.act {
            HandleOp::CheckCode(_) => LEVEL_ACCESS_CONTROL,
            HandleOp::AddGuest(_) | HandleOp::RemoveGuest(_) => LEVEL_ORDER_TERMS,
            HandleOp::CountAndSendCode(_) => LEVEL_SALE_ARCHIVING,
            _ => LEVEL_ACCOUNTS,
        }
    }

    fn adds_data(&self) -> bool {
        matches!(
            self.act,
            HandleOp::SendCode(_)
                | HandleOp::CountAndSendCode(_)
                | HandleOp::List(_)
                | HandleOp::AddGuest(_)
        )
    }
}

/// The result of a command on a handle.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owned {
    /// The owner after the command, if any.
    pub owner: Option<UserId>,
}

rejections! {
    /// The code is wrong, or has no attempts left.
    #[error("this code is wrong: look again, or use the link in the mail")]
    WrongCode {} => shared_code "wrong_code",
    /// There is no valid code.
    #[error("this code has run out, or was used: have a new one sent")]
    CodeExpired {} => "code_expired",
    /// Too many wrong passwords were tried recently.
    #[error("many wrong passwords were tried: wait {wait_s} s, or log in by a code")]
    SlowDown {
        /// Seconds until the next attempt is allowed.
        wait_s: u64,
    } => "slow_down",
    /// The recipient's limit on codes was reached.
    #[error("many codes were sent already: try again in an hour")]
    TooManyCodes {} => shared_code "too_many_codes",
    /// The list of staff is full.
    #[error("at most {STAFF_MAX} people have roles: take those of somebody else first")]
    StaffFull {} => shared_code "bad_request",
    /// The server is overloaded; nothing was changed.
    #[error("too much is under way just now: try again in a moment")]
    Busy {} => shared_code "overloaded",
}

/// Gets the state of a handle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Query {
    /// The handle to look up.
    pub handle: Uuid,
}

impl message::Query for Query {
    fn entity(&self, _: UserId) -> Uuid {
        self.handle
    }
}

/// The state of a handle.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    /// The owner, if any.
    pub owner: Option<UserId>,
    /// The pending code, if any.
    pub code: Option<Code>,
    /// For [`STAFF_ID`]: the users with roles.
    pub listed: Vec<UserId>,
    /// For [`HASH_KEY_ID`]: the hash key.
    pub seed: Option<Uuid>,
    /// The guests who have confirmed this email address and have not joined its account, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub guests: Vec<UserId>,
}

/// A cross-partition message by which an account releases one of its handles.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Release {}

impl message::Notice for Release {
    fn since(&self) -> u16 {
        LEVEL_ACCOUNTS
    }
}
