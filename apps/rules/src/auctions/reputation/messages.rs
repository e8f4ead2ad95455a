//! The commands, queries and views of reputations.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::common::named::is_default;
use crate::common::requests::commands;
use crate::domain::message::{self, ChangeKind, rejections};
use crate::feature_level::{LEVEL_CONSIGNMENT, LEVEL_REPAIRS, LEVEL_SALEROOM};
use crate::ids::UserId;
use crate::moment::Moment;

/// For how long a mark counts, in ms: two years.
pub const MARK_LIFETIME_MS: u64 = 730 * 86_400_000;
/// An objection that is undecided after this time strikes its mark, in ms: thirty days.
pub const OBJECTION_TIMEOUT_MS: u64 = 30 * 86_400_000;
/// The maximum number of marks in a response.
pub const MARKS_LISTED_MAX: usize = 200;

/// The reason for a mark in a bidder's reputation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MarkKind {
    /// An invoice was paid.
    Paid,
    /// An invoice lapsed.
    Unpaid,
    /// The bidder withdrew a bid from a timed lot, or from a silent lot in its last hour.
    Withdrawn,
    /// A chargeback was requested, or the staff recorded a dispute.
    Disputed,
}

/// The counts of the last two years' marks, excluding struck marks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReputationCounts {
    /// The number of paid invoices.
    pub paid: u32,
    /// The number of lapsed invoices.
    pub unpaid: u32,
    /// The number of withdrawn bids.
    pub withdrawn: u32,
    /// The number of disputed payments.
    pub disputed: u32,
}

impl ReputationCounts {
    /// The reputation index, from 0 to 100: `100 × (paid + 1) / (paid + 2 + 3 × unpaid + 2 × disputed + withdrawn)`, rounded
    /// down. A new bidder has 50.
    #[must_use]
    pub fn index(self) -> u8 {
        let [paid, unpaid, disputed, withdrawn] =
            [self.paid, self.unpaid, self.disputed, self.withdrawn].map(u64::from);
        (100 * (paid + 1) / (paid + 2 + 3 * unpaid + 2 * disputed + withdrawn)) as u8
    }

    /// Counts a mark, unless it is struck.
    pub fn add(&mut self, mark: &Mark) {
        *match mark.deed.kind {
            MarkKind::Paid => &mut self.paid,
            MarkKind::Unpaid => &mut self.unpaid,
            MarkKind::Withdrawn => &mut self.withdrawn,
            MarkKind::Disputed => &mut self.disputed,
        } += u32::from(!mark.is_struck());
    }
}

/// A bidder's action that a sale reports for their reputation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Deed")]
pub struct BidderActivity {
    /// The kind of action.
    pub kind: MarkKind,
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// The sale's title.
    pub sale_title: String,
    /// The invoice's number; for `withdrawn`, the lot's number.
    pub number: u32,
    /// Whether the message removes the mark for this action. No stored mark has it.
    #[serde(default, skip_serializing_if = "is_default")]
    #[schemars(skip)]
    pub is_retraction: bool,
}

impl message::Notice for BidderActivity {
    fn since(&self) -> u16 {
        match self.is_retraction {
            true => LEVEL_REPAIRS,
            false => LEVEL_SALEROOM,
        }
    }
}

/// An entry in a bidder's reputation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Mark {
    /// The bidder's user ID.
    pub user: UserId,
    /// The ID of the mark.
    pub mark_id: Uuid,
    /// The action that caused the mark.
    pub deed: BidderActivity,
    /// When the mark was made.
    pub at: Moment,
    /// When the mark expires.
    pub until: Moment,
    /// The bidder's objection, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub objection: Option<Objection>,
}

impl Mark {
    pub(super) fn is_struck(&self) -> bool {
        self.objection
            .is_some_and(|it| it.state == ObjectionState::Struck)
    }
}

/// Passes negative marks between an erased user, the hash of their address, and a new user. Only gateways send it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CarryMarks {
    /// The user.
    pub user: UserId,
    /// The keyed hash of the user's email address or phone number.
    pub handle: Uuid,
    /// `true` copies the user's marks to the handle, and `false` moves the handle's marks to the user.
    pub is_erased: bool,
}

/// A mark on its way to a user or to a handle.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CarriedMark {
    /// The mark as its previous owner had it.
    pub mark: Mark,
    /// Whether it goes to a handle, which must not appear in a change event.
    pub is_for_handle: bool,
}

impl message::Notice for CarriedMark {
    fn since(&self) -> u16 {
        LEVEL_CONSIGNMENT
    }
}

impl message::ChangeEvent for Mark {
    fn kind(&self) -> ChangeKind {
        ChangeKind::personal("mark_changed", self.user)
    }
}

/// The ground for an objection to a mark. Explanations go into a support request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ObjectionGround {
    /// The invoice was paid.
    Paid,
    /// Another person used the account.
    NotMe,
    /// The lot was not as described.
    NotAsDescribed,
    /// The amount was a typo.
    Mistyped,
    /// Any other ground.
    Other,
}

/// The status of an objection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ObjectionState {
    /// The mark counts until a manager decides, for at most thirty days.
    Open,
    /// The objection was upheld, and the mark no longer counts.
    Struck,
    /// The objection was rejected, and the mark stays.
    Stands,
}

/// An objection to a mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Objection {
    /// The ground for the objection.
    pub ground: ObjectionGround,
    /// When the objection was made.
    pub at: Moment,
    /// The objection's status.
    pub state: ObjectionState,
    /// The manager who decided the objection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decided_by: Option<UserId>,
}

/// Object to one of the caller's marks. Each mark allows one objection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ObjectToMark {
    /// The ID of the mark.
    pub mark_id: Uuid,
    /// The ground for the objection.
    pub ground: ObjectionGround,
}

/// Decide another user's objection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DecideObjection {
    /// The bidder's user ID.
    pub user: UserId,
    /// The ID of the mark.
    pub mark_id: Uuid,
    /// `true` upholds the objection, so that the mark no longer counts.
    pub is_struck: bool,
}

commands! {
    /// A command to a reputation.
    #[derive(Copy)]
    Command {
        Object(ObjectToMark),
        Decide(DecideObjection),
        Carry(CarryMarks),
    }
}

impl message::Command for Command {
    fn entity(&self, by: UserId) -> Uuid {
        match self {
            Self::Object(_) => by.0,
            Self::Decide(decided) => decided.user.0,
            Self::Carry(carry) if carry.is_erased => carry.user.0,
            Self::Carry(carry) => carry.handle,
        }
    }

    fn since(&self) -> u16 {
        match self {
            Self::Object(_) | Self::Decide(_) => LEVEL_SALEROOM,
            Self::Carry(_) => LEVEL_CONSIGNMENT,
        }
    }

    fn adds_data(&self) -> bool {
        false
    }
}

rejections! {
    /// The mark is another user's, has expired, or is not negative.
    #[error("there is no such mark, or no open objection to it")]
    NotFound {} => shared_code "not_found",
    /// A manager cannot decide their own objection.
    #[error("another manager decides this")]
    Forbidden {} => shared_code "forbidden",
    /// There is one objection a mark.
    #[error("mark_id: you have objected to it already")]
    Objected {} => shared_code "bad_request",
    /// Too many cross-partition messages are pending. Nothing was changed.
    #[error("too much is under way just now: try again in a moment")]
    Busy {} => shared_code "overloaded",
}

/// A query about reputations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    /// One user's marks.
    Of {
        /// The user's ID.
        user: UserId,
    },
    /// One partition's marks with open objections, oldest first.
    Objections {},
}

impl message::Query for Query {
    fn entity(&self, by: UserId) -> Uuid {
        match self {
            Self::Of { user } => user.0,
            Self::Objections {} => by.0,
        }
    }
}

/// A bidder's marks and their counts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reputation {
    /// The counts over all marks.
    pub counts: ReputationCounts,
    /// The index that auction houses see, from 0 to 100: `100 × (paid + 1) / (paid + 2 + 3 × unpaid + 2 × disputed + withdrawn)`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index: Option<u8>,
    /// At most 200 marks: negative marks before the others, newest first.
    pub marks: Vec<Mark>,
}
