//! Cuts: signed records of the changes that retention has dropped. They let the verifier distinguish retention from tampering.
//!
//! A cut names a log index, up to which changes may be missing. Blocks are deleted up to the last signed root that ends at or
//! before that index. That root is kept, because verification resumes from its chain hash.
//!
//! A *block* holds the hashes of one transaction's changes. A *root* is a signed Merkle root over a range of blocks.

use sqlx::PgConnection;
use uuid::Uuid;

use super::key::{AuditKey, AuditPublicKey};

read_by_name! {
    /// A row of `audit_cut`. Each partition has at most one.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub(crate) struct Cut {
        pub(crate) grid_id: Uuid,
        pub(crate) partition: i32,
        /// Changes up to this log index may have been dropped.
        pub(crate) last_index: i64,
        /// The blocks up to the end of this root were deleted; 0 if none were.
        pub(crate) root_number: i64,
        /// Changes before this time were dropped, in milliseconds since the Unix epoch.
        pub(crate) dropped_before_ms: i64,
        pub(crate) signed_at_ms: i64,
        public_key: Option<Vec<u8>>,
        signature: Option<Vec<u8>>,
    }
}

impl Cut {
    fn text(&self) -> String {
        format!(
            "spacegrid-cut-1\ngrid {}\npartition {}\nlast_index {}\nroot_number {}\ndropped_before_ms {}\n\
             signed_at_ms {}\n",
            self.grid_id,
            self.partition,
            self.last_index,
            self.root_number,
            self.dropped_before_ms,
            self.signed_at_ms
        )
    }

    /// Whether the cut has a valid signature from one of `keys`.
    pub(crate) fn is_signed_by(&self, keys: &[AuditPublicKey]) -> bool {
        let key = self
            .public_key
            .as_deref()
            .and_then(AuditPublicKey::from_slice);
        key.zip(self.signature.as_deref())
            .is_some_and(|(key, signature)| {
                keys.contains(&key) && key.verifies(self.text().as_bytes(), signature)
            })
    }
}

pub(crate) async fn read_cut(
    connection: &mut PgConnection,
    partition: i32,
) -> Result<Option<Cut>, sqlx::Error> {
    sqlx::query_as(
        "SELECT grid_id, partition, last_index, root_number, dropped_before_ms, signed_at_ms, public_key,
                signature
         FROM audit_cut WHERE partition = $1",
    )
    .bind(partition)
    .fetch_optional(connection)
    .await
}

/// Why a cut could not be written.
#[derive(Debug, thiserror::Error)]
pub enum AuditCutError {
    #[error("{0}")]
    Database(#[from] sqlx::Error),
    /// The trail has signed roots, and this node has no key to sign the cut.
    #[error(
        "the audit trail is signed and this node has no audit key, so it may not drop signed changes"
    )]
    NoKey,
}

/// Writes the cuts for changes before `dropped_before_ms`, and deletes the blocks and roots that they make obsolete. Runs in the
/// caller's transaction. The caller drops the changes themselves.
pub(crate) async fn cut_before(
    connection: &mut PgConnection,
    dropped_before_ms: i64,
    key: Option<&AuditKey>,
) -> Result<(), AuditCutError> {
    let partitions: Vec<(i32, Uuid, i64)> = sqlx::query_as(
        "SELECT c.partition, c.grid_id, max(f.log_index)
         FROM changes f JOIN pump_checkpoint c USING (partition)
         WHERE f.at < 'epoch'::timestamptz + $1 * interval '1 millisecond'
         GROUP BY c.partition ORDER BY c.partition",
    )
    .bind(dropped_before_ms)
    .fetch_all(&mut *connection)
    .await?;
    for (partition, grid_id, last_index) in partitions {
        let root: Option<(i64, i64)> = sqlx::query_as(
            "SELECT number, last_block FROM audit_root
             WHERE partition = $1 AND last_index <= $2 ORDER BY number DESC LIMIT 1",
        )
        .bind(partition)
        .bind(last_index)
        .fetch_optional(&mut *connection)
        .await?;
        let is_signed: bool =
            sqlx::query_scalar("SELECT EXISTS (SELECT FROM audit_root WHERE partition = $1)")
                .bind(partition)
                .fetch_one(&mut *connection)
                .await?;
        if is_signed && key.is_none() {
            return Err(AuditCutError::NoKey);
        }
        let mut cut = Cut {
            grid_id,
            partition,
            last_index,
            root_number: root.map_or(0, |(number, _)| number),
            dropped_before_ms,
            signed_at_ms: grid::time::now_ms().cast_signed(),
            public_key: None,
            signature: None,
        };
        if let Some(key) = key {
            cut.signature = Some(key.sign(cut.text().as_bytes()).to_vec());
            cut.public_key = Some(key.public().as_bytes().to_vec());
        }
        write(connection, &cut).await?;
        let Some((number, last_block)) = root else {
            continue;
        };
        sqlx::query("DELETE FROM audit_block WHERE partition = $1 AND number <= $2")
            .bind(partition)
            .bind(last_block)
            .execute(&mut *connection)
            .await?;
        sqlx::query("DELETE FROM audit_root WHERE partition = $1 AND number < $2")
            .bind(partition)
            .bind(number)
            .execute(&mut *connection)
            .await?;
    }
    Ok(())
}

async fn write(connection: &mut PgConnection, cut: &Cut) -> Result<(), sqlx::Error> {
    sqlx::query(
        "INSERT INTO audit_cut (partition, grid_id, last_index, root_number, dropped_before_ms,
                                signed_at_ms, public_key, signature)
         VALUES ($1, $2, $3, $4, $5, $6, $7, $8)
         ON CONFLICT (partition) DO UPDATE SET
             grid_id = EXCLUDED.grid_id, last_index = EXCLUDED.last_index,
             root_number = EXCLUDED.root_number, dropped_before_ms = EXCLUDED.dropped_before_ms,
             signed_at_ms = EXCLUDED.signed_at_ms, public_key = EXCLUDED.public_key,
             signature = EXCLUDED.signature",
    )
    .bind(cut.partition)
    .bind(cut.grid_id)
    .bind(cut.last_index)
    .bind(cut.root_number)
    .bind(cut.dropped_before_ms)
    .bind(cut.signed_at_ms)
    .bind(cut.public_key.as_deref())
    .bind(cut.signature.as_deref())
    .execute(connection)
    .await?;
    Ok(())
}
