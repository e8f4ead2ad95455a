//! Finds the grid that owns a database.

use std::time::Duration;

use async_recursion::async_recursion;
use sqlx::{Connection, PgConnection};
use uuid::Uuid;

use super::{Address, has_table, within};

/// Timeout for connecting and querying.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// The ID of the grid that has written to a database. `None` if no grid has, or if the query fails.
#[async_recursion]
pub async fn owner(url: &str) -> Option<Uuid> {
    let query = async {
        let mut connection = Address::parse(url)?.connect("spacegrid-look").await?;
        let owner = read_owner(&mut connection).await?;
        connection.close().await?;
        Ok::<_, sqlx::Error>(owner)
    };
    match within(RESPONSE_TIMEOUT, query).await {
        Ok(owner) => owner,
        Err(error) => {
            tracing::debug!(%error, "cannot read which grid owns the database");
            None
        }
    }
}

async fn read_owner(connection: &mut PgConnection) -> Result<Option<Uuid>, sqlx::Error> {
    if !has_table(connection, "pump_checkpoint").await? {
        return Ok(None);
    }
    sqlx::query_scalar("SELECT grid_id FROM pump_checkpoint ORDER BY partition LIMIT 1")
        .fetch_optional(connection)
        .await
}
