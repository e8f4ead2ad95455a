//! The peaks of traffic that a space expects. The autoscaler grows the grid ahead of them.

use uuid::Uuid;

use crate::time::Timestamp;

/// The expected peak of one entity; see [`Space::visit_demand`](crate::Space::visit_demand).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Demand {
    /// The entity that the traffic goes to.
    pub entity: Uuid,
    /// The kind of peak, in words for operators, such as `on-sale`.
    pub kind: &'static str,
    /// When the peak starts. `None` while it has no date.
    pub starts_at: Option<Timestamp>,
    /// The latest time at which the entity is known or planned to be busy. The grid adds the operator's margin.
    pub busy_until: Timestamp,
    /// The number of users expected.
    pub users: u64,
}
