//! The number series of invoices, credit notes and statements.

use grid_core::Timestamp;

use crate::messages::Context;

/// The series of the documents that are issued now; `None` in a grid that was never restored.
///
/// A restored grid does not know which numbers the lost one issued last. A counter would repeat when one backup is restored twice, so
/// the series comes from the new grid's ID, and from the backup's age, in case the operator chooses one ID twice. It applies at every
/// feature level: no older log has a restore's mark.
pub(crate) fn current_series(context: Context) -> Option<String> {
    let restore = context.restore()?;
    let mark = if restore.is_staging { "TEST" } else { "R" };
    let (high, low) = restore.grid.as_u64_pair();
    let [restored_ms, state_ms] = [restore.restored_at, restore.state_at].map(Timestamp::as_millis);
    let mixed = (high >> 32) ^ low ^ restored_ms.wrapping_sub(state_ms);
    Some(format!("{mark}{:08X}", mixed & 0xFFFF_FFFF))
}

/// The part of a document's printed number that precedes its counter.
pub(crate) fn with_series(prefix: &str, series: Option<&str>) -> String {
    match series {
        Some(series) => format!("{prefix}-{series}"),
        None => prefix.to_owned(),
    }
}
