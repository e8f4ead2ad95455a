//! Identifies missing changes from the rows that they produced in the projection tables.

use sqlx::PgConnection;
use uuid::Uuid;

use super::finding::{Fault, Finding};

/// Maximum number of findings to look up, because each lookup may scan a whole table.
const NAMED_MAX: usize = 4;

/// Fills in the kind and entity of the first missing changes, if `query` finds a row that still refers to them.
pub(super) async fn describe_missing(
    query: &'static str,
    connection: &mut PgConnection,
    partition: i32,
    findings: &mut [Finding],
) -> Result<(), sqlx::Error> {
    let missing = findings
        .iter_mut()
        .filter(|finding| finding.fault == Fault::Missing)
        .take(NAMED_MAX);
    for finding in missing {
        let (log_index, seq) = finding.order;
        let found: Option<(String, Uuid)> = sqlx::query_as(query)
            .bind(partition)
            .bind(log_index)
            .bind(seq)
            .fetch_optional(&mut *connection)
            .await?;
        if let Some((kind, entity)) = found {
            finding.kind = Some(kind);
            finding.entity = Some(entity);
        }
    }
    Ok(())
}
