//! The table `changes`. It gets most of the written data, so large batches use `COPY`, the cheapest insert.
//!
//! `COPY` has no `ON CONFLICT`, and needs none, because the fence lets each change be written once. If a row exists anyway because
//! a checkpoint was set back, the copy fails, and the writer retries with statements that skip existing rows.
//!
//! The format is PostgreSQL's binary one: a header, rows of length-prefixed fields, and a trailer.

use async_recursion::async_recursion;
use sqlx::PgConnection;
use uuid::Uuid;

use super::statement_builder::{Columns, InsertMode, Statement, execute};
use super::values::{LoggedChange, Millis, int, millis, version};

/// Below this many rows the copy's second round trip costs more than it saves.
const COPY_ROWS_MIN: usize = 64;
/// Approximate size of each chunk sent to the server.
const PIECE_BYTES: usize = 256 << 10;
const SIGNATURE: &[u8] = b"PGCOPY\n\xff\r\n\0";
/// PostgreSQL counts times from the beginning of 2000.
const EPOCH_2000_MS: Millis = 946_684_800_000;
/// The version byte before a `jsonb` text.
const JSONB_VERSION: u8 = 1;
const COLUMNS: i16 = 7;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangeRow {
    pub log_index: i64,
    pub seq: i32,
    pub at: Millis,
    pub kind: &'static str,
    pub entity: Uuid,
    /// Canonical JSON without NUL characters.
    pub payload: String,
}

impl ChangeRow {
    #[inline]
    pub fn new(
        placed: &LoggedChange<'_>,
        (kind, entity): (&'static str, Uuid),
        payload: String,
    ) -> Self {
        Self {
            log_index: version(placed),
            seq: int(placed.seq),
            at: millis(placed.at),
            kind,
            entity,
            payload,
        }
    }
}

/// Returns the number of rows written.
#[async_recursion]
pub async fn write(
    connection: &mut PgConnection,
    partition: i32,
    rows: &[ChangeRow],
    mode: InsertMode,
) -> Result<u64, sqlx::Error> {
    if mode == InsertMode::Fast && rows.len() >= COPY_ROWS_MIN {
        copy(connection, partition, rows).await
    } else {
        execute(connection, insert(partition, rows)).await
    }
}

fn insert(partition: i32, rows: &[ChangeRow]) -> Option<Statement> {
    let columns = Columns::of(rows)?
        .partition(partition)
        .column("log_index", |row| row.log_index)
        .column("seq", |row| row.seq)
        .time("at", |row| row.at)
        .column("kind", |row| row.kind)
        .column("entity", |row| row.entity)
        .json("payload", |row| row.payload.as_str());
    Some(columns.insert("changes", InsertMode::Tolerant))
}

/// Copies rows into `changes`. Fails if a row already exists.
async fn copy(
    connection: &mut PgConnection,
    partition: i32,
    rows: &[ChangeRow],
) -> Result<u64, sqlx::Error> {
    let mut copy = connection
        .copy_in_raw(
            "COPY changes (partition, log_index, seq, at, kind, entity, payload)
             FROM STDIN (FORMAT binary)",
        )
        .await?;
    let mut out = Vec::with_capacity(PIECE_BYTES + 1_024);
    out.extend(SIGNATURE);
    // No flags, no header extension.
    out.extend([0; 8]);
    for row in rows {
        put_row(&mut out, partition, row);
        if out.len() >= PIECE_BYTES {
            copy.send(out.as_slice()).await?;
            out.clear();
        }
    }
    out.extend((-1_i16).to_be_bytes());
    copy.send(out.as_slice()).await?;
    copy.finish().await
}

fn put_row(out: &mut Vec<u8>, partition: i32, row: &ChangeRow) {
    out.extend(COLUMNS.to_be_bytes());
    put_field(out, &partition.to_be_bytes());
    put_field(out, &row.log_index.to_be_bytes());
    put_field(out, &row.seq.to_be_bytes());
    let since_2000_us = (row.at - EPOCH_2000_MS).saturating_mul(1_000);
    put_field(out, &since_2000_us.to_be_bytes());
    put_field(out, row.kind.as_bytes());
    put_field(out, row.entity.as_bytes());
    put_length(out, row.payload.len() + 1);
    out.push(JSONB_VERSION);
    out.extend(row.payload.as_bytes());
}

fn put_field(out: &mut Vec<u8>, bytes: &[u8]) {
    put_length(out, bytes.len());
    out.extend(bytes);
}

fn put_length(out: &mut Vec<u8>, bytes: usize) {
    // PostgreSQL accepts at most 1 GiB per field. It rejects a longer one, and the change is dead-lettered.
    out.extend(i32::try_from(bytes).unwrap_or(i32::MAX).to_be_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_has_seven_fields_with_their_lengths() {
        let row = ChangeRow {
            log_index: 7,
            seq: 2,
            at: EPOCH_2000_MS + 3,
            kind: "k",
            entity: Uuid::from_u128(9),
            payload: "{}".to_owned(),
        };
        let mut out = Vec::new();
        put_row(&mut out, 5, &row);
        let mut expected = vec![0, 7];
        expected.extend([0, 0, 0, 4, 0, 0, 0, 5]);
        expected.extend([0, 0, 0, 8, 0, 0, 0, 0, 0, 0, 0, 7]);
        expected.extend([0, 0, 0, 4, 0, 0, 0, 2]);
        expected.extend([0, 0, 0, 8, 0, 0, 0, 0, 0, 0, 0x0b, 0xb8]);
        expected.extend([0, 0, 0, 1, b'k']);
        expected.extend([0, 0, 0, 16]);
        expected.extend(9_u128.to_be_bytes());
        expected.extend([0, 0, 0, 3, 1, b'{', b'}']);
        assert_eq!(out, expected);
    }
}
