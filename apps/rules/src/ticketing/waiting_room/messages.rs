//! Commands, queries and change events for waiting rooms.
#![expect(missing_docs, reason = "plain names")]

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};

use super::lottery::{Digest, Entropy, Pseudonym, Secret};
use crate::ids::{Actor, EventId, UserId};

/// The default limit of a room's entries, including those that left.
pub const ENTRIES_MAX: u32 = 500_000;
/// The fastest admission, in people a minute.
pub const RATE_PER_MINUTE_MAX: u32 = 240_000;
/// The shortest time that a pass may last, in ms.
pub const PASS_MS_MIN: u64 = 1_000;
/// The longest time that a pass may last: a day.
pub const PASS_MS_MAX: u64 = 86_400_000;
/// The lowest [`NewRoom::oversubscription_percent`].
pub const OVERSUBSCRIPTION_PERCENT_MIN: u32 = 100;
/// The highest [`NewRoom::oversubscription_percent`].
pub const OVERSUBSCRIPTION_PERCENT_MAX: u32 = 1_000;
/// Admissions are at least this far apart, in ms: one batch for all that fell due in between.
pub const ADMISSION_INTERVAL_MS: u64 = 250;
/// The most people in one batch.
pub const BATCH_MAX: u32 = 1_000;
/// Ranks that [`Marker::gone`] counts together.
pub const DEPARTURE_CHUNK_RANKS: u32 = 256;
/// How often one buyer may join a room, so that nobody fills it by leaving and joining again.
pub const JOINS_PER_BUYER_MAX: u8 = 10;
/// How often one place may change its holder.
pub const TRANSFERS_PER_PLACE_MAX: u8 = 20;
/// The most rows of one answer to [`Query::Order`], and users of one [`Query::Places`].
pub const ROWS_MAX: usize = 1_000;

/// Who knows the lottery's secret before it is drawn.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SecretChoice {
    /// The grid keeps it and opens the room by itself.
    Kept(Secret),
    /// The host keeps it, and reveals it once the list is sealed.
    Withheld {
        /// The commitment to the secret; see [`super::lottery::commitment`].
        commitment: Digest,
    },
}

/// A new room before an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewRoom {
    pub event_id: EventId,
    /// When the early entries are drawn and admission begins (by default, at the start of the on-sale).
    pub opens_at: Option<Timestamp>,
    pub rate_per_minute: u32,
    /// How long a pass lasts.
    pub pass_ms: u64,
    /// The limit of open passes, in percent of the passes that the unsold seats can serve.
    pub oversubscription_percent: u32,
    /// Further joins are rejected.
    pub entries_max: u32,
    pub secret: SecretChoice,
    /// Random and never published, so that pseudonyms cannot be linked to users.
    pub salt: Secret,
}

/// A command to a waiting room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    Create {
        by: Actor,
        room: Box<NewRoom>,
    },
    /// A user who waits or is admitted keeps their place.
    Join {
        event_id: EventId,
        user: UserId,
    },
    /// Gives up the user's place in the queue, or their pass.
    Leave {
        event_id: EventId,
        user: UserId,
    },
    /// Seals the list of the early entries now, if that has not happened. A withheld secret is given in a second
    /// command, when the list is sealed.
    Open {
        event_id: EventId,
        by: Actor,
        secret: Option<Secret>,
    },
    Pause {
        event_id: EventId,
        by: Actor,
    },
    Resume {
        event_id: EventId,
        by: Actor,
    },
    SetRate {
        event_id: EventId,
        by: Actor,
        rate_per_minute: u32,
    },
}

/// The result of a waiting room's command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    Created {
        commitment: Digest,
    },
    /// Also returned to a user who had already joined.
    Joined(PlaceView),
    Left,
    Changed {
        phase: Phase,
        is_paused: bool,
    },
    /// The user has no place until they confirm an email address. Since [`crate::LEVEL_FAIR_ON_SALE`].
    Unconfirmed,
}

/// Why a command was rejected. Each maps to one stable code of the client protocol.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum Rejection {
    #[error("there is no such event")]
    EventNotFound,
    #[error("the event has no waiting room")]
    RoomNotFound,
    #[error("the event has a waiting room already")]
    RoomExists,
    #[error("only the event's host or a manager may do this")]
    Forbidden,
    #[error("the waiting room is full")]
    RoomFull { limit: u32 },
    #[error("all seats are sold")]
    SoldOut,
    #[error("you are not in this waiting room")]
    NotInRoom,
    #[error("the room is open already")]
    AlreadyOpen,
    /// The partition's leader must not know the secret before the entropy is drawn.
    #[error("the list is not sealed yet: open without the secret first, then reveal it")]
    NotSealed,
    #[error("the secret is not the one that was committed to")]
    WrongSecret,
    /// A setting is invalid; the text names the field.
    #[error("{0}")]
    Invalid(String),
    /// The event is archived. Returned by the unit from [`crate::LEVEL_ARCHIVING`] on.
    #[error("the event is over")]
    EventOver,
    /// This and the next variant exist since [`crate::LEVEL_FAIR_ON_SALE`].
    #[error("the event is cancelled")]
    EventCancelled,
    #[error("the sale has ended")]
    OffSale,
}

/// The phase of a waiting room.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// Users who join now take part in the lottery.
    Gathering,
    /// The list of the early entries is closed; the host's secret is awaited.
    Sealed,
    /// The order is known, people are admitted.
    Open,
}

/// A waiting room's change event. None contains the salt, or the secret before it is revealed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    RoomCreated {
        event_id: EventId,
        by: UserId,
        opens_at: Timestamp,
        rate_per_minute: u32,
        pass_ms: u64,
        oversubscription_percent: u32,
        entries_max: u32,
        commitment: Digest,
    },
    Joined {
        event_id: EventId,
        user: UserId,
        number: u32,
    },
    Left {
        event_id: EventId,
        user: UserId,
        number: u32,
    },
    Sealed {
        event_id: EventId,
        early: u32,
        list_digest: Digest,
        entropy: Entropy,
    },
    Opened {
        event_id: EventId,
        secret: Secret,
        seed: Digest,
    },
    /// The entries with ranks in `first_rank..end_rank` got passes, unless they had left.
    Admitted {
        event_id: EventId,
        first_rank: u32,
        end_rank: u32,
        passes: u32,
        expires_at: Timestamp,
    },
    /// Passes expired unused.
    PassesExpired {
        event_id: EventId,
        numbers: Box<[u32]>,
    },
    /// A pass that ended before its expiry.
    PassEnded {
        event_id: EventId,
        user: UserId,
        number: u32,
        reason: PassEnd,
    },
    Paused {
        event_id: EventId,
        by: UserId,
    },
    Resumed {
        event_id: EventId,
        by: UserId,
    },
    RateChanged {
        event_id: EventId,
        by: UserId,
        rate_per_minute: u32,
    },
    /// No seat is on sale, so nobody is admitted. This and the following variants exist since [`crate::LEVEL_FAIR_ON_SALE`].
    Halted {
        event_id: EventId,
    },
    Continued {
        event_id: EventId,
    },
    /// All open passes have a new end, because their holders could not buy.
    PassesRenewed {
        event_id: EventId,
        expires_at: Timestamp,
    },
    DrawMoved {
        event_id: EventId,
        opens_at: Timestamp,
    },
    /// An entry that counts as left, until its user confirms an email address and gets `Joined` with the same number.
    Reserved {
        event_id: EventId,
        user: UserId,
        number: u32,
    },
    Transferred {
        event_id: EventId,
        number: u32,
        from: UserId,
        to: UserId,
    },
}

/// Why a pass ended before its expiry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PassEnd {
    Bought,
    GivenBack,
}

impl Change {
    /// The event that the room is for.
    #[must_use]
    pub fn event_id(&self) -> EventId {
        match self {
            Self::RoomCreated { event_id, .. }
            | Self::Joined { event_id, .. }
            | Self::Left { event_id, .. }
            | Self::Sealed { event_id, .. }
            | Self::Opened { event_id, .. }
            | Self::Admitted { event_id, .. }
            | Self::PassesExpired { event_id, .. }
            | Self::PassEnded { event_id, .. }
            | Self::Paused { event_id, .. }
            | Self::Resumed { event_id, .. }
            | Self::RateChanged { event_id, .. }
            | Self::Halted { event_id }
            | Self::Continued { event_id }
            | Self::PassesRenewed { event_id, .. }
            | Self::DrawMoved { event_id, .. }
            | Self::Reserved { event_id, .. }
            | Self::Transferred { event_id, .. } => *event_id,
        }
    }
}

/// A query to a waiting room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    /// The room's status, with the data for computing positions.
    Marker { event_id: EventId },
    /// The places of these users, at most [`ROWS_MAX`], in this order.
    Places {
        event_id: EventId,
        users: Vec<UserId>,
    },
    /// The early entries after the number `after`, at most `limit` and [`ROWS_MAX`], for verifying the order.
    Order {
        event_id: EventId,
        after: Option<u32>,
        limit: usize,
    },
    /// Like `Marker`, for estimating waits: the room has its expected rate and no `admitted_last_minute`, and counts as paused while
    /// no seat is on sale. [`RoomView`] is encoded by position, so it cannot get another field. Needs `LEVEL_CHECKOUT_QUEUE`.
    ForecastMarker { event_id: EventId },
    /// Like `Places`, with the room as in `ForecastMarker`.
    ForecastPlaces {
        event_id: EventId,
        users: Vec<UserId>,
    },
    /// Like `ForecastPlaces`, for one entry, whoever holds it. Needs `LEVEL_FAIR_ON_SALE`.
    Entry { event_id: EventId, number: u32 },
}

/// An answer to a [`Query`]; `None` where the event has no room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    Marker(Option<Box<Marker>>),
    /// `None` for a user who never joined.
    Places(Option<(Box<RoomView>, Vec<Option<PlaceView>>)>),
    Order(Option<Vec<OrderRow>>),
}

/// A small summary of a room, from which a gateway computes the position of any rank.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Marker {
    /// The room's status.
    pub room: RoomView,
    /// By chunk of [`DEPARTURE_CHUNK_RANKS`] ranks, from that of `next_rank` on: how many of the ranks not admitted
    /// yet have left.
    pub gone: Vec<u32>,
}

impl Marker {
    /// The number of users ahead of this rank. Users who left within the rank's own chunk are counted as waiting,
    /// so that a position never grows.
    #[must_use]
    pub fn ahead(&self, rank: u32) -> u32 {
        let next = self.room.next_rank;
        let chunks = (rank / DEPARTURE_CHUNK_RANKS).saturating_sub(next / DEPARTURE_CHUNK_RANKS);
        let gone: u32 = self.gone.iter().take(chunks as usize).sum();
        rank.saturating_sub(next).saturating_sub(gone)
    }
}

/// The status of a waiting room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomView {
    pub event_id: EventId,
    pub phase: Phase,
    pub is_paused: bool,
    pub opens_at: Timestamp,
    pub rate_per_minute: u32,
    pub pass_ms: u64,
    pub oversubscription_percent: u32,
    pub entries_max: u32,
    pub seats_per_pass: u32,
    /// Seats that are free or on hold.
    pub unsold: u32,
    /// All entries ever made.
    pub entries: u32,
    /// Entries whose rank was drawn.
    pub early: u32,
    pub waiting: u32,
    /// The first rank that has not been admitted.
    pub next_rank: u32,
    pub passes_open: u32,
    /// The current limit of open passes.
    pub passes_open_max: u32,
    pub counts: Counts,
    /// Passes given in the last minute, once the first is a minute old.
    pub admitted_last_minute: Option<u32>,
    /// Published before the first user joins.
    pub commitment: Digest,
    /// The digest of the early entries; final once the list is sealed.
    pub list_digest: Digest,
    /// Once the list is sealed.
    pub entropy: Option<Entropy>,
    /// Once the room is open.
    pub revealed: Option<Revealed>,
}

impl RoomView {
    /// The estimated wait in seconds with `ahead` users in front: by the rate, or by the last minute's pace if that was slower. Returns
    /// `None` if the room is not open, is paused, has admitted no user lately, or has too few seats for the users ahead.
    #[must_use]
    pub fn estimate_s(&self, ahead: u32) -> Option<u64> {
        if self.phase != Phase::Open || self.is_paused || ahead >= self.unsold {
            return None;
        }
        let observed = self.admitted_last_minute.unwrap_or(self.rate_per_minute);
        let per_minute = u64::from(self.rate_per_minute.min(observed));
        let turns = (u64::from(ahead) + 1) * 60;
        (per_minute > 0).then(|| turns.div_ceil(per_minute))
    }
}

/// The numbers of a room's entries, by status.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    pub left: u32,
    pub admitted: u32,
    pub bought: u32,
    pub expired: u32,
    pub given_back: u32,
}

/// The published inputs of the lottery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revealed {
    pub secret: Secret,
    pub seed: Digest,
}

/// The status of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum EntryStatus {
    Waiting,
    Left,
    Admitted { expires_at: Timestamp },
    Bought,
    Expired,
    GivenBack,
}

/// A user's newest entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlaceView {
    /// In the order of joining, from 0.
    pub number: u32,
    /// The entry's name in the published list.
    pub pseudonym: Pseudonym,
    /// The order of admission, from 0; of an early entry only once the room is open.
    pub rank: Option<u32>,
    /// The entry's status.
    pub standing: EntryStatus,
    /// For a waiting entry with a rank: the number of entries to be admitted before it.
    pub ahead: Option<u32>,
}

/// An early entry as it is published.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderRow {
    pub number: u32,
    pub pseudonym: Pseudonym,
    pub rank: Option<u32>,
}
