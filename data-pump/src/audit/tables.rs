//! Reads and writes the tables `audit_block`, `audit_root` and `audit_key`.

use sqlx::postgres::{PgRow, PgTypeInfo, PgValueRef, Postgres};
use sqlx::{FromRow, PgConnection, Row};

use super::block::Block;
use super::hash::Hash;
use super::key::{AuditPublicKey, Signature};
use super::statement::{SignedRoot, Statement};

/// Page size for blocks. A page is at most a few megabytes, unless entries have very many changes.
pub(crate) const BLOCKS_PER_READ: i64 = 32;
/// Page size for roots.
pub(crate) const ROOTS_PER_READ: i64 = 256;

/// Microseconds from the Unix epoch to PostgreSQL's epoch, 2000-01-01.
const DATABASE_EPOCH_US: i64 = 946_684_800_000_000;

/// A `timestamptz` at full precision, in microseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Micros(pub(crate) i64);

impl sqlx::Type<Postgres> for Micros {
    fn type_info() -> PgTypeInfo {
        PgTypeInfo::with_name("TIMESTAMPTZ")
    }
}

impl<'r> sqlx::Decode<'r, Postgres> for Micros {
    fn decode(value: PgValueRef<'r>) -> Result<Self, sqlx::error::BoxDynError> {
        let bytes: [u8; 8] = value.as_bytes()?.try_into()?;
        // Saturate, because PostgreSQL encodes infinite timestamps as the extreme values of `i64`.
        Ok(Self(
            i64::from_be_bytes(bytes).saturating_add(DATABASE_EPOCH_US),
        ))
    }
}

/// A block and the chain hash that is stored with it.
#[derive(Clone, Debug)]
pub(crate) struct StoredBlock {
    pub(crate) block: Block,
    pub(crate) chain: Vec<u8>,
}

impl FromRow<'_, PgRow> for StoredBlock {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        let (block, chain) = (Block::from_row(row)?, row.try_get("chain")?);
        Ok(Self { block, chain })
    }
}

/// Reads up to [`BLOCKS_PER_READ`] blocks after block `number`, in order.
pub(crate) async fn blocks_after(
    connection: &mut PgConnection,
    partition: i32,
    number: i64,
) -> Result<Vec<StoredBlock>, sqlx::Error> {
    sqlx::query_as(
        "SELECT partition, number, first_leaf, first_index, last_index, entries, leaves, chain
         FROM audit_block WHERE partition = $1 AND number > $2 ORDER BY number LIMIT $3",
    )
    .bind(partition)
    .bind(number)
    .bind(BLOCKS_PER_READ)
    .fetch_all(connection)
    .await
}

/// A stored root: its number, its last block, and the decoded root. The root is `None` if a hash, the key or the signature has
/// the wrong length.
pub(crate) type StoredRoot = (i64, i64, Option<SignedRoot>);

fn read_root(row: &PgRow) -> sqlx::Result<StoredRoot> {
    let length = |column| row.try_get::<&[u8], _>(column).map(<[u8]>::len);
    let hashes = [length("root")?, length("chain")?, length("previous")?];
    let lengths_fit =
        hashes == [size_of::<Hash>(); 3] && length("signature")? == size_of::<Signature>();
    let signed = match AuditPublicKey::from_slice(row.try_get("public_key")?) {
        Some(public_key) if lengths_fit => Some(SignedRoot {
            statement: Statement::from_row(row)?,
            public_key,
            signature: row.try_get("signature")?,
        }),
        _ => None,
    };
    Ok((row.try_get("number")?, row.try_get("last_block")?, signed))
}

const ROOT_COLUMNS: &str = "grid_id, partition, number, first_leaf, leaves, first_block, last_block, \
     last_index, root, chain, previous, signed_at_ms, public_key, signature";

/// Reads a partition's roots. `clauses` continues the `WHERE` clause, with `number` as `$2`.
async fn read_roots(
    connection: &mut PgConnection,
    partition: i32,
    clauses: &str,
    number: i64,
) -> Result<Vec<StoredRoot>, sqlx::Error> {
    let sql = format!("SELECT {ROOT_COLUMNS} FROM audit_root WHERE partition = $1 {clauses}");
    let query = sqlx::query(sqlx::AssertSqlSafe(sql)).bind(partition);
    let rows = query.bind(number).fetch_all(connection).await?;
    rows.iter().map(read_root).collect()
}

/// Reads up to [`ROOTS_PER_READ`] roots after root `number`, in order.
pub(crate) async fn roots_after(
    connection: &mut PgConnection,
    partition: i32,
    number: i64,
) -> Result<Vec<StoredRoot>, sqlx::Error> {
    let clauses = format!("AND number > $2 ORDER BY number LIMIT {ROOTS_PER_READ}");
    read_roots(connection, partition, &clauses, number).await
}

pub(crate) async fn newest_root(
    connection: &mut PgConnection,
    partition: i32,
) -> Result<Option<StoredRoot>, sqlx::Error> {
    let clauses = "ORDER BY number DESC LIMIT $2";
    Ok(read_roots(connection, partition, clauses, 1).await?.pop())
}

/// Reads root `number`. Returns `None` if it is missing or malformed.
pub(crate) async fn root_at(
    connection: &mut PgConnection,
    partition: i32,
    number: i64,
) -> Result<Option<SignedRoot>, sqlx::Error> {
    let roots = roots_after(connection, partition, number - 1).await?;
    let found = roots.into_iter().next().filter(|root| root.0 == number);
    Ok(found.and_then(|(_, _, root)| root))
}

/// Reads the root that covers block `number`. Returns `None` if the block is not signed yet.
pub(crate) async fn root_of_block(
    connection: &mut PgConnection,
    partition: i32,
    number: i64,
) -> Result<Option<StoredRoot>, sqlx::Error> {
    let clauses = "AND last_block >= $2 ORDER BY last_block LIMIT 1";
    let mut roots = read_roots(connection, partition, clauses, number).await?;
    Ok(roots.pop())
}

/// Inserts a root, unless the partition already has one with that number.
pub(crate) async fn insert_root(
    connection: &mut PgConnection,
    root: &SignedRoot,
) -> Result<(), sqlx::Error> {
    let statement = &root.statement;
    sqlx::query(
        "WITH known AS (
             INSERT INTO audit_key (public_key, id) VALUES ($13, $15) ON CONFLICT DO NOTHING)
         INSERT INTO audit_root (grid_id, partition, number, first_leaf, leaves, first_block, last_block,
             last_index, root, chain, previous, signed_at_ms, public_key, signature)
         VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14)
         ON CONFLICT DO NOTHING",
    )
    .bind(statement.grid_id)
    .bind(statement.partition)
    .bind(statement.number)
    .bind(statement.first_leaf)
    .bind(statement.leaves)
    .bind(statement.first_block)
    .bind(statement.last_block)
    .bind(statement.last_index)
    .bind(statement.root.as_slice())
    .bind(statement.chain.as_slice())
    .bind(statement.previous.as_slice())
    .bind(statement.signed_at_ms)
    .bind(root.public_key.as_bytes())
    .bind(root.signature.as_slice())
    .bind(root.public_key.id())
    .execute(connection)
    .await?;
    Ok(())
}
