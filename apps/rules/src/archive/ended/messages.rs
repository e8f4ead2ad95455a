//! The commands, queries and change events of archiving.

use std::fmt;

use processing_unit::budget::messages::BUDGET_BYTES_MAX;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use sha2::{Digest as _, Sha256};
use uuid::Uuid;

use crate::common::hex::Hex;
use crate::domain::message::{self, ChangeKind, RecordKey};
use crate::feature_level::{LEVEL_ARCHIVING, LEVEL_BUDGETS, LEVEL_SALE_ARCHIVING};
use crate::ids::UserId;
use crate::moment::Moment;

/// The longest pack below feature level 16, and the longest that [`Query::Pack`] returns, in bytes.
pub const PACK_BYTES_MAX: usize = 48 << 20;
/// The longest pack from level 16 on: three times the largest byte budget, for field names and reserved room.
pub const LARGE_PACK_BYTES_MAX: usize = 3 * BUDGET_BYTES_MAX as usize;
/// The longest part of a pack in one answer, in bytes.
pub const PART_BYTES_MAX: usize = 16 << 20;
/// The most bytes of a pack in one [`Command::Bring`].
pub const PIECE_BYTES_MAX: usize = 1 << 20;

/// The kinds of entity that can be archived.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "ArchivedKind")]
pub enum Kind {
    /// An event with its waiting room, tickets and orders.
    Event,
    /// An auction with its bids, and with its item unless another auction needs the item.
    Auction,
    /// A sale with its lots, paddles and invoices; a discarded draft; or the invoice of a single auction.
    Sale,
    /// The closed and cancelled requests among 128 consecutive requests of a support desk.
    Requests,
}

impl Kind {
    /// Every kind.
    pub const ALL: [Self; 4] = [Self::Event, Self::Auction, Self::Sale, Self::Requests];

    /// The lowest feature level that archives this kind.
    #[must_use]
    pub const fn since(self) -> u16 {
        match self {
            Self::Event | Self::Auction => LEVEL_ARCHIVING,
            Self::Sale | Self::Requests => LEVEL_SALE_ARCHIVING,
        }
    }

    /// The name in SQL and in the admin API.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Event => "event",
            Self::Auction => "auction",
            Self::Sale => "sale",
            Self::Requests => "requests",
        }
    }
}

/// The SHA-256 of a pack.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Digest(#[serde(with = "serde_bytes")] pub [u8; 32]);

impl Digest {
    /// Hashes an encoded pack.
    #[must_use]
    pub fn of(pack: &[u8]) -> Self {
        Self(Sha256::digest(pack).into())
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&Hex(&self.0), f)
    }
}

/// Identifies a pack. As an answer or a reply, it means that the entity is archived and the request had no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ArchiveRef {
    /// The pack's ID. A request for an item gets the ID of the item's auction.
    pub entity: Uuid,
    /// Selects the version of the pack, and verifies its bytes.
    pub digest: Digest,
}

/// The commands that pumps send. `entity` is a pack's ID.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub enum Command {
    /// Evicts an entity, unless it has changed since it was packed.
    Leave(ArchiveRef),
    /// Uploads a piece of a pack. The last piece reloads the entity.
    Bring {
        /// The pack that the piece belongs to.
        pack: ArchiveRef,
        /// The length of the whole pack, in bytes.
        length: u64,
        /// The offset of the piece, in bytes.
        offset: u64,
        /// At most [`PIECE_BYTES_MAX`].
        piece: ByteBuf,
    },
    /// Starts encoding a large entity in the background on every replica, ahead of its eviction. Changes nothing.
    Prepare { entity: Uuid },
}

impl message::Command for Command {
    fn entity(&self, _: UserId) -> Uuid {
        match self {
            Self::Leave(pack) | Self::Bring { pack, .. } => pack.entity,
            Self::Prepare { entity } => *entity,
        }
    }

    fn since(&self) -> u16 {
        match self {
            Self::Leave(_) | Self::Bring { .. } => LEVEL_ARCHIVING,
            Self::Prepare { .. } => LEVEL_BUDGETS,
        }
    }

    fn adds_data(&self) -> bool {
        false
    }
}

/// The entity's state after a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Done {
    /// Stored only in the database.
    Left,
    /// The pack is partly uploaded.
    Coming {
        /// The offset of the next piece.
        offset: u64,
    },
    /// In memory.
    Back,
    /// The replicas have begun to encode it.
    Preparing,
}

/// The reason why an entity was not evicted or reloaded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[expect(missing_docs, reason = "the messages document the variants")]
pub enum Rejection {
    #[error("there is no such event, auction or sale")]
    NotFound,
    #[error("it has not ended yet")]
    NotEnded,
    #[error("seats are on hold or being paid for")]
    BeingSold,
    #[error("a refund, a dispute or a receipt is not settled, or buyers are being told")]
    NotSettled,
    #[error("it is too large to be archived")]
    TooLarge,
    #[error("it has changed meanwhile: try again")]
    Changed,
    #[error("these are not the bytes that it was archived as")]
    OtherPack,
    #[error("only managers may do this")]
    Forbidden,
    #[error("an invoice is open: wait until it is paid, or credit it")]
    InvoiceOpen,
    #[error("a deposit, a payment or a refund is not settled")]
    PaymentOpen,
    #[error("a consignor's account is not settled: issue the statements and mark the sellers paid")]
    ConsignorUnpaid,
    #[error(
        "a second-chance offer is open, or invoices and notifications are being written: try again later"
    )]
    WorkPending,
    #[error("the partition has too many messages in flight: try again in a moment")]
    Busy,
    #[error("it has suspended work: see `grid partition suspended`")]
    Suspended,
}

impl Rejection {
    /// Clients get only this code, when they hold seats of an archived event.
    pub(crate) const CODES: &'static [&'static str] = &["event_over"];
}

impl message::Rejection for Rejection {
    fn code(&self) -> &'static str {
        match self {
            Self::NotFound => "not_found",
            Self::Forbidden => "forbidden",
            _ => "bad_request",
        }
    }
}

/// The queries that pumps and admin routes send. `entity` is a pack's ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "plain names")]
pub enum Query {
    /// A page of a partition's ended entities.
    Ended {
        kind: Kind,
        /// The latest end to include.
        by: Moment,
        /// The first slot of the page.
        first: u16,
    },
    /// Encodes an entity that can be evicted.
    Pack { entity: Uuid, now: Moment },
    /// Like `Pack`, for an entity of any size. Since feature level 16.
    PackPart {
        entity: Uuid,
        now: Moment,
        /// Where in the pack the part begins.
        offset: u64,
    },
    /// Waits until this replica has decoded a large pack that is fully uploaded. Since feature level 16.
    Decoded { entity: Uuid },
    /// The version of a pack that the grid needs. Since feature level 23.
    Current { entity: Uuid },
}

impl message::Query for Query {
    fn entity(&self, by: UserId) -> Uuid {
        match self {
            Self::Ended { .. } => by.0,
            Self::Pack { entity, .. }
            | Self::PackPart { entity, .. }
            | Self::Decoded { entity }
            | Self::Current { entity } => *entity,
        }
    }
}

/// An answer to a [`Query`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    /// A page of ended entities.
    Ended {
        /// The IDs of their packs.
        entities: Vec<Uuid>,
        /// The first slot of the next page.
        next: Option<u16>,
    },
    /// The whole pack.
    Pack(ByteBuf),
    /// The entity is already archived.
    Left,
    /// The entity must stay in memory.
    Stays(Rejection),
    /// The entity is large: send [`Command::Prepare`], and ask again.
    NotPrepared,
    /// A part of a large pack.
    PackPart {
        /// The digest of the whole pack.
        digest: Digest,
        /// The length of the whole pack, in bytes.
        length: u64,
        /// At most [`PART_BYTES_MAX`].
        bytes: ByteBuf,
    },
    /// An empty piece now reloads the entity without delay.
    Decoded,
    /// More requests of an archived block have been closed: reload this pack, and ask again.
    Outdated(ArchiveRef),
    /// The digest of the pack, if the entity is archived.
    Current(Option<Digest>),
}

/// An entity was archived, or restored to memory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Archived {
    /// The ID of the event, auction or sale. Requests, and a single auction's invoice, have an ID that is derived from their owner's.
    pub entity: Uuid,
    /// The entity's kind.
    pub kind: Kind,
    /// The SHA-256 of the archived bytes, in hexadecimal.
    pub digest: String,
    /// Whether the entity is now stored only in the database.
    pub is_away: bool,
}

impl message::ChangeEvent for Archived {
    fn kind(&self) -> ChangeKind {
        let name = match self.is_away {
            true => "archived",
            false => "brought_back",
        };
        ChangeKind::logged(name, self.entity)
    }
}

impl message::Record for Archived {
    type Change = Self;

    fn after(change: &Self) -> Option<Self> {
        Some(change.clone())
    }

    fn key(&self) -> RecordKey {
        RecordKey::new("archived", self.entity, &"")
    }
}
