//! The commands, queries and stored types of the reconciliation after a restore.
#![expect(missing_docs, reason = "plain names")]

use std::collections::BTreeMap;

use grid_core::Restore;
use serde::{Deserialize, Serialize};
use uuid::Uuid;
use xxhash_rust::xxh3::xxh3_128;

use crate::domain::message::{self, rejections};
use crate::feature_level::{LEVEL_RECOVERY, LEVEL_REPEATED_RESTORES};
use crate::ids::UserId;
use crate::moment::Moment;
use crate::money::{AMOUNT_MINOR_MAX, Money};
use crate::payments::payment::Task;

/// The entity that holds the [`Progress`].
pub const PROGRESS_ID: Uuid = Uuid::from_u128(0x7265_636f_6e00_8000_8000_0000_0000_0001);
/// The lost period is widened by this much at both ends, because a provider has its own clock.
pub const PERIOD_MARGIN_MS: u64 = 60_000;
/// For this long after a restore, a bank may still confirm a payment of the lost period.
pub const LATE_PAYMENTS_MS: u64 = 14 * 86_400_000;
const REFERENCE_BYTES_MAX: usize = 300;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RecordKind {
    Charge,
    Refund,
    Payout,
    /// A webhook named the payment. It proves nothing, and is never booked.
    Webhook,
}

/// Money that has moved at a provider on a grid's request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProviderRecord {
    pub kind: RecordKind,
    pub entity: Uuid,
    pub payment_id: Uuid,
    /// The provider's ID of the payment, also for a refund.
    pub reference: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refund_id: Option<Uuid>,
    /// Absent for a webhook.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub money: Option<Money>,
    /// When the provider received the request.
    pub at: Moment,
}

/// The entity, the payment (nil for payouts, which draw on the whole wallet), and the record's ID.
pub type ItemKey = (Uuid, Uuid, Uuid);

impl ProviderRecord {
    #[must_use]
    pub fn key(&self) -> ItemKey {
        let (entity, payment_id) = (self.entity, self.payment_id);
        match self.kind {
            RecordKind::Payout => (entity, Uuid::nil(), payment_id),
            RecordKind::Refund => (entity, payment_id, self.refund_id.unwrap_or_default()),
            RecordKind::Webhook => (entity, payment_id, payment_id),
            // One order can have several payment pages.
            RecordKind::Charge => (
                entity,
                payment_id,
                Uuid::from_u128(xxh3_128(self.reference.as_bytes())),
            ),
        }
    }

    /// # Errors
    /// The first invalid field.
    pub fn check(&self) -> Result<(), Rejection> {
        let is_webhook = self.kind == RecordKind::Webhook;
        let has_amount = self
            .money
            .is_some_and(|money| (1..=AMOUNT_MINOR_MAX).contains(&money.minor));
        let rule = if self.reference.len() > REFERENCE_BYTES_MAX
            || self.reference.is_empty() != is_webhook
        {
            "reference: the provider's ID of the payment"
        } else if has_amount == is_webhook {
            "money: an amount above zero, with its currency"
        } else if self.refund_id.is_some() != (self.kind == RecordKind::Refund) {
            "refund_id: required for a refund, and only there; omit refunds that the grid did not order"
        } else {
            return Ok(());
        };
        Err(Rejection::Invalid(rule.to_owned()))
    }

    /// Whether a refund or payout that was ordered at this time may repeat the record, which the state lacks.
    ///
    /// It may if it was ordered after a restore that lost the record. The state names only the latest restore, but any grid that
    /// ordered money after the record, and yet lacks it, had lost it. The provider recognises an older job by its ID.
    pub(crate) fn may_be_repeated_at(
        &self,
        ordered_at: Moment,
        restore: Restore,
        level: u16,
    ) -> bool {
        // Only a restored grid that has not reconciled orders money after `state_at`. Otherwise the record may just look older,
        // by the provider's clock.
        let margin_ms = match ordered_at.0 > restore.state_at {
            true => 0,
            false => PERIOD_MARGIN_MS,
        };
        ordered_at.0 >= restore.restored_at
            || (level >= LEVEL_REPEATED_RESTORES && ordered_at.0 > self.at.0 + margin_ms)
    }

    /// Whether the record has this amount. Providers round up to two decimals.
    pub(crate) fn has_amount(&self, due: Money) -> bool {
        let step = if due.currency.minor_digits() > 2 {
            10
        } else {
            1
        };
        self.money.is_some_and(|money| {
            money.currency == due.currency && (0..step).contains(&(money.minor - due.minor))
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ItemState {
    /// The restored state has it, or has a job that will find it.
    Known,
    Booked,
    Dismissed,
    /// No order, wallet or sale in memory matches it.
    UnknownPayment,
    /// The money has left, and is set off when it is requested again.
    AwaitsRepeat,
    /// The state does not show whether it is booked.
    MaybeBooked,
}

impl ItemState {
    #[must_use]
    pub const fn is_open(self) -> bool {
        !matches!(self, Self::Known | Self::Booked | Self::Dismissed)
    }
}

fn any_object(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({"type": "object"})
}

/// A record, and the result of comparing it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(inline)]
pub struct Item {
    pub id: Uuid,
    #[schemars(schema_with = "any_object")]
    pub record: ProviderRecord,
    #[schemars(with = "String")]
    pub state: ItemState,
    /// The minor units that were deducted from later refunds or payouts, by their IDs.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub set_off: BTreeMap<Uuid, i64>,
    /// The withdrawal that was declined, because it repeated this payout after its booking.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeated_by: Option<Uuid>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// The restored grid.
    pub grid: Uuid,
    pub since: Moment,
    /// The end of the lost period, known after the release: the old grid may run until then.
    pub until: Option<Moment>,
    /// An operator has supplied all records of the provider at `payments.provider_url`.
    pub is_confirmed: bool,
    /// Whether refunds and payouts are sent.
    pub is_paying: bool,
    /// Why the listing is incomplete.
    pub problem: Option<String>,
}

/// The treatment of a new or open record.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Resolution {
    /// Book it if that is certain.
    #[default]
    Retry,
    /// An operator states that it is missing from the wallet of the user `entity`.
    Wallet,
    /// An operator has settled it by other means.
    Dismissed,
    /// Like `Wallet`, and the operator has checked that `entity` is a user, although it has no wallet.
    NewWallet,
}

/// A refund or payout that is about to be sent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outgoing {
    pub key: ItemKey,
    /// The refunded payment; `None` for a payout.
    pub reference: Option<String>,
    pub money: Money,
    pub ordered_at: Moment,
}

impl Outgoing {
    /// `None` for a job that sends no money.
    #[must_use]
    pub fn of(entity: Uuid, ordered_at: Moment, task: &Task) -> Option<Self> {
        let (key, reference, money) = match task {
            Task::Refund {
                payment_id,
                reference,
                refund_id,
                money,
                ..
            } => (
                (entity, *payment_id, *refund_id),
                Some(reference.clone()),
                *money,
            ),
            Task::PayOut {
                payment_id, money, ..
            } => ((entity, Uuid::nil(), *payment_id), None, *money),
            _ => return None,
        };
        Some(Self {
            key,
            reference,
            money,
            ordered_at,
        })
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Changes nothing. It is no query, because only a log entry's context names the restore.
    Status {},
    /// Reports on the listing.
    Report {
        is_complete: bool,
        problem: Option<String>,
    },
    Confirm {},
    Book(Box<ProviderRecord>, Resolution),
    Clear(Box<Outgoing>),
}

impl message::Command for Command {
    fn entity(&self, _: UserId) -> Uuid {
        match self {
            Self::Status {} | Self::Report { .. } | Self::Confirm {} => PROGRESS_ID,
            Self::Book(record, _) => record.entity,
            Self::Clear(outgoing) => outgoing.key.0,
        }
    }

    fn since(&self) -> u16 {
        LEVEL_RECOVERY
    }

    fn adds_data(&self) -> bool {
        false
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Done {
    NotRestored {},
    Progress(Progress),
    State(ItemState),
    /// The amount to send, which may be zero.
    Owed(Money),
    /// The open item that an operator must resolve first.
    HeldBy(Uuid),
    /// The withdrawal repeats a payout that the wallet has booked, and must be declined.
    Repeated {},
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    /// The stored progress, which may be that of an earlier restore.
    Progress {},
    /// A page of the queried partition's items.
    Items { after: Option<ItemKey> },
}

impl message::Query for Query {
    fn entity(&self, _: UserId) -> Uuid {
        PROGRESS_ID
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    Progress(Option<Progress>),
    Items {
        items: Vec<Item>,
        next: Option<ItemKey>,
    },
}

rejections! {
    #[error("{0}")]
    Invalid(String) => shared_code "bad_request",
    #[error("a partition has too many records of the lost period: restore a newer state")]
    Full {} => shared_code "bad_request",
    #[error("the partition's outbox or message queue is full: try again later")]
    Busy {} => shared_code "overloaded",
}
