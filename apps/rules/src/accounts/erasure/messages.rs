//! The steps of an erasure, and the obligations that prevent it. Only gateways send them.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::domain::message::{self, rejections};
use crate::feature_level::LEVEL_PERSONS;
use crate::ids::UserId;

/// A partition accepts the user's commands again after this time without an `End`, in ms.
pub const ERASURE_TIMEOUT_MS: u64 = 120_000;

/// A step of an erasure in one partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command {
    /// A key in that partition.
    pub home: Uuid,
    /// Tells concurrent erasures of one user apart.
    pub attempt: Uuid,
    /// The step.
    pub step: Step,
}

/// See the [module](super).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// Starts to reject the users' commands, and the staff's for their paddles.
    Begin {
        /// All IDs that are erased.
        users: Vec<UserId>,
        /// One of them in each of their partitions. Each gets a [`Begun`].
        recipients: Vec<UserId>,
    },
    /// Accepts the users' commands again.
    End {
        /// Whether it is certain that nobody was erased.
        is_rejected: bool,
    },
}

impl message::Command for Command {
    fn entity(&self, _: UserId) -> Uuid {
        self.home
    }

    fn since(&self) -> u16 {
        LEVEL_PERSONS
    }

    fn adds_data(&self) -> bool {
        false
    }
}

/// The result of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Done {}

/// A partition's message that it has begun an erasure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Begun {
    /// See [`Command::attempt`].
    pub attempt: Uuid,
}

impl message::Notice for Begun {
    fn since(&self) -> u16 {
        LEVEL_PERSONS
    }
}

/// Counts the partitions whose [`Begun`] has reached a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Query {
    /// One of the `recipients`.
    pub user: UserId,
    /// See [`Command::attempt`].
    pub attempt: Uuid,
}

impl message::Query for Query {
    fn entity(&self, _: UserId) -> Uuid {
        self.user.0
    }
}

/// A reason why a user cannot be erased yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Obligation {
    /// A bid that can still win, or money to pay or to receive, in the sale or auction with this title.
    Sale(String),
    /// The wallet owes money.
    Debt,
    /// The wallet has money.
    Balance,
    /// A payment or a refund has not ended.
    Payment,
}

impl Obligation {
    /// Whether only the user can lose by it. A manager may have to meet a legal deadline, and then erases regardless.
    #[must_use]
    pub const fn may_be_waived(&self) -> bool {
        matches!(self, Self::Balance | Self::Payment)
    }
}

rejections! {
    /// The sender of a command is being erased.
    #[error("this user is being erased: if that is rejected, try again in a moment")]
    BeingErased {} => shared_code "forbidden",
    /// Too many erasures or cross-partition messages are pending. Nothing was changed.
    #[error("too much is under way just now: try again in a moment")]
    Busy {} => shared_code "overloaded",
}
