//! Whether a feed's reader may cause a replay of the log, and at which priority. Replay slots and the memory budget both use this.

/// The priority of a reader's replays, relative to the node's other work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReplayPriority {
    /// Normal priority, because the data pump or all of a gateway's subscribers are waiting.
    Normal,
    /// Low-priority threads, because only one client is waiting, and it can do without the replay.
    Client,
    /// Low-priority threads, for work that no caller is waiting for.
    Background,
    /// No replay: a cursor whose change events are no longer in memory is too old.
    Never,
}

impl ReplayPriority {
    /// The [`Reach`] that corresponds to this priority, or `None` if it is not for clients.
    pub(crate) const fn reach(self) -> Option<Reach> {
        match self {
            Self::Client => Some(Reach::Log),
            Self::Never => Some(Reach::Memory),
            Self::Normal | Self::Background => None,
        }
    }
}

/// How far back a feed may go for a reconnecting client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Reach {
    /// Only the replica's memory, which is cheap. An older cursor gives [`FeedError::CursorTooOld`](super::FeedError::CursorTooOld).
    Memory,
    /// Also the log. This replays it on a copy of the whole partition, and each node runs one such replay at a time.
    Log,
}

impl From<Reach> for ReplayPriority {
    fn from(reach: Reach) -> Self {
        match reach {
            Reach::Memory => Self::Never,
            Reach::Log => Self::Client,
        }
    }
}
