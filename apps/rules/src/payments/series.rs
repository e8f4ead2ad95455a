//! The number series of invoices, credit notes and statements.

use crate::messages::Context;

/// The series of the documents that are issued now; `None` in a grid that was never restored.
///
/// A restored grid does not know which numbers the lost one issued last. The series comes from the new grid's random ID, because
/// a counter would repeat when one backup is restored twice. It applies at every feature level: no older log has a restore's mark.
pub(crate) fn current_series(context: Context) -> Option<String> {
    let restore = context.restore()?;
    let mark = if restore.is_staging { "TEST" } else { "R" };
    let (high, low) = restore.grid.as_u64_pair();
    Some(format!("{mark}{:08X}", (high >> 32) ^ (low & 0xFFFF_FFFF)))
}

/// The part of a document's printed number that precedes its counter.
pub(crate) fn with_series(prefix: &str, series: Option<&str>) -> String {
    match series {
        Some(series) => format!("{prefix}-{series}"),
        None => prefix.to_owned(),
    }
}
