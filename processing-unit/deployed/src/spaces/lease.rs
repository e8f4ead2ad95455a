//! Who holds an entry's lease, and how writes and delays affect it.
//!
//! A delay is stored as a lease without a holder, so the same deadline ends it and wakes the waiting takes.

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};

use super::marks::{Attempt, Marks};
use super::record::Header;

/// The meaning of a header's `leased_until`. Snapshots store this type by position.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Hold {
    /// No lease, or one under the entry's current version. Below `LEVEL_LEASES` there is no other kind.
    #[default]
    Plain,
    Delayed,
    /// The entry was written during its lease.
    Written {
        /// The version that the take has returned.
        taken: u64,
        /// The version of the holder's latest write. If the entry has another, it contains new work.
        latest: u64,
        /// The end of a delay that applies after the lease, or zero.
        not_before: Timestamp,
    },
}

impl Header {
    /// The versions of the take and of the holder's latest write, while the lease lasts.
    pub(super) fn holder(&self, now: Timestamp) -> Option<[u64; 2]> {
        match self.hold {
            _ if self.leased_until <= now => None,
            Hold::Plain => Some([self.version; 2]),
            Hold::Delayed => None,
            Hold::Written { taken, latest, .. } => Some([taken, latest]),
        }
    }

    /// Whether a caller without the lease has written the entry since the take.
    pub(super) const fn has_new_work(&self) -> bool {
        matches!(self.hold, Hold::Written { latest, .. } if latest != self.version)
    }

    /// The end of the entry's delay, which may have passed, or zero.
    pub(super) const fn not_before(&self) -> Timestamp {
        match self.hold {
            Hold::Plain => Timestamp::ZERO,
            Hold::Delayed => self.leased_until,
            Hold::Written { not_before, .. } => not_before,
        }
    }

    /// Ends any lease. The entry can be taken from `time` on.
    pub(super) fn available_from(self, time: Timestamp, now: Timestamp) -> Self {
        let (leased_until, hold) = match now < time {
            true => (time, Hold::Delayed),
            false => (Timestamp::ZERO, Hold::Plain),
        };
        Self {
            leased_until,
            hold,
            marks: Marks {
                attempt: Attempt::None,
                ..self.marks
            },
            ..self
        }
    }

    /// Carries the lease of `old` over to this newly written header. `names_version` says that the write required `old`'s version.
    pub(super) fn after_write(
        self,
        old: Option<Self>,
        names_version: bool,
        not_before: Timestamp,
        now: Timestamp,
    ) -> Self {
        let Some((old, [taken, latest])) = old.and_then(|old| Some((old, old.holder(now)?))) else {
            return self.available_from(not_before, now);
        };
        let is_holder = names_version && !old.has_new_work();
        let latest = if is_holder { self.version } else { latest };
        let hold = Hold::Written {
            taken,
            latest,
            not_before,
        };
        Self {
            hold,
            // The holder was told the lease's end, so a write cannot set an earlier expiry.
            expires_at: self.expires_at.max(self.leased_until),
            ..self
        }
    }

    /// An entry that expired during its lease could be created again, and so get a second holder.
    pub(super) fn with_lease_capped(self) -> Self {
        Self {
            leased_until: self.leased_until.min(self.expires_at),
            ..self
        }
    }
}
