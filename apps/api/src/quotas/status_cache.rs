//! A caller's status as staff or customer, and the cache of recent lookups.

use std::sync::Arc;
use std::time::Instant;

use app_rules::UserId;
use gateway::cache::Cache;
use tokio::sync::OnceCell;
use uuid::Uuid;

/// Callers whose status is cached.
pub(crate) const STATUSES_CACHED_MAX: usize = 20_000;

/// A caller's status in the grid.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct CallerStatus {
    /// Is host or staff of an event or of a running sale.
    pub(crate) is_organiser: bool,
    /// Is staff of the desk that the lookup names.
    pub(super) is_desk_staff: bool,
    /// Holds a ticket that was not free, or has paid an invoice.
    pub(super) has_paid: bool,
    /// A partition did not answer, so the flags above may be wrongly unset.
    pub(crate) is_partial: bool,
}

pub(super) type Lookup = Arc<OnceCell<(CallerStatus, Instant)>>;

/// Recent lookups by user and desk. Concurrent requests of one user share a lookup.
pub(crate) type StatusCache = Cache<(UserId, Uuid), Lookup>;
