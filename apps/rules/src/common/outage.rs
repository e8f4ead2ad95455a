//! The rule that an outage ends no auction, lot, hold or pass.

use grid_core::Timestamp;

use crate::messages::Context;

/// An end that is overdue for longer stays, so that an old backup revives nothing.
const OVERDUE_MS_MAX: u64 = 6 * 3_600_000;

/// The new time for an end that has fallen due in an outage. `planned_at` should not include earlier postponements.
pub(crate) fn postponed(context: Context, planned_at: Timestamp) -> Option<Timestamp> {
    let is_recent = context.now().millis_since(planned_at) <= OVERDUE_MS_MAX;
    context.outage_ends_at().filter(|_| is_recent)
}
