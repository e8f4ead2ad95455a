//! The two connections that a node keeps to each peer.

/// One of the two connections to a peer. They are separate so that urgent messages never wait behind large transfers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lane {
    /// Consensus and forwarded requests.
    Control,
    /// Snapshots, feeds, and the entries for a follower that is catching up.
    Bulk,
}

impl Lane {
    pub(super) const ALL: [Self; 2] = [Self::Control, Self::Bulk];

    /// A short stable name, for logs.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Control => "control",
            Self::Bulk => "bulk",
        }
    }

    pub(super) fn code(self) -> u8 {
        match self {
            Self::Control => 0,
            Self::Bulk => 1,
        }
    }

    pub(super) fn from_code(code: u8) -> Option<Self> {
        Self::ALL.into_iter().find(|lane| lane.code() == code)
    }
}
