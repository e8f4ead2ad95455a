//! PostgreSQL's binary format. Arrays and `COPY` encode a value alike, as a length and its bytes, so a column is encoded once and
//! can then be sent either way.

use std::net::IpAddr;

use async_recursion::async_recursion;
use sqlx::encode::IsNull;
use sqlx::error::BoxDynError;
use sqlx::postgres::types::Oid;
use sqlx::postgres::{PgArgumentBuffer, PgTypeInfo};
use sqlx::{Encode, PgConnection, Postgres, Type};
use uuid::Uuid;

use super::values::{Millis, count};

/// The approximate size of each message of a `COPY`.
const COPY_CHUNK_BYTES: usize = 128 << 10;
/// The signature, no flags and no header extension.
const COPY_HEADER: &[u8] = b"PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0";
const COPY_TRAILER: i16 = -1;
const NULL_LENGTH: i32 = -1;
/// PostgreSQL counts times from the beginning of 2000.
const EPOCH_2000_MS: Millis = 946_684_800_000;
/// The version byte before a `jsonb` text.
const JSONB_VERSION: u8 = 1;

/// A built-in type's name, its OID, and the OID of its array type.
pub type SqlType = (&'static str, u32, u32);

pub trait Value {
    const TYPE: SqlType;

    /// Appends the length and the bytes.
    fn put(self, out: &mut Vec<u8>);
}

#[inline]
fn put_field(out: &mut Vec<u8>, prefix: &[u8], bytes: &[u8]) {
    out.extend_from_slice(&count(prefix.len() + bytes.len()).to_be_bytes());
    out.extend_from_slice(prefix);
    out.extend_from_slice(bytes);
}

macro_rules! plain_values {
    ($($rust:ty: $sql:expr, $bytes:ident;)*) => {$(
        impl Value for $rust {
            const TYPE: SqlType = $sql;

            fn put(self, out: &mut Vec<u8>) {
                put_field(out, &[], &self.$bytes()[..]);
            }
        }
    )*};
}

plain_values! {
    i16: ("int2", 21, 1005), to_be_bytes;
    i32: ("int4", 23, 1007), to_be_bytes;
    i64: ("int8", 20, 1016), to_be_bytes;
    &str: ("text", 25, 1009), as_bytes;
    Uuid: ("uuid", 2950, 2951), as_bytes;
}

pub(super) struct Time(pub(super) Millis);

impl Value for Time {
    const TYPE: SqlType = ("timestamptz", 1184, 1185);

    fn put(self, out: &mut Vec<u8>) {
        let since_2000_ms = self.0.saturating_sub(EPOCH_2000_MS);
        since_2000_ms.saturating_mul(1_000).put(out);
    }
}

impl Value for IpAddr {
    const TYPE: SqlType = ("inet", 869, 1041);

    fn put(self, out: &mut Vec<u8>) {
        // The prefix has the family, the bits of the netmask, the flag for `cidr`, and the address's length.
        match self {
            Self::V4(address) => put_field(out, &[2, 32, 0, 4], &address.octets()),
            Self::V6(address) => put_field(out, &[3, 128, 0, 16], &address.octets()),
        }
    }
}

impl<T: Value> Value for Option<T> {
    const TYPE: SqlType = T::TYPE;

    fn put(self, out: &mut Vec<u8>) {
        match self {
            Some(value) => value.put(out),
            None => out.extend_from_slice(&NULL_LENGTH.to_be_bytes()),
        }
    }
}

/// The encoded values of one column.
pub(super) struct Array {
    pub(super) name: &'static str,
    pub(super) element: SqlType,
    /// Whether the values are texts for a `jsonb` column.
    pub(super) is_json: bool,
    rows: usize,
    fields: Vec<u8>,
}

impl Array {
    pub(super) fn of<T: Value>(
        name: &'static str,
        values: impl ExactSizeIterator<Item = T>,
    ) -> Self {
        let rows = values.len();
        let mut fields = Vec::with_capacity(rows * (size_of::<i32>() + size_of::<T>()));
        values.for_each(|value| value.put(&mut fields));
        Self {
            name,
            element: T::TYPE,
            is_json: false,
            rows,
            fields,
        }
    }
}

impl Type<Postgres> for Array {
    /// The driver prefers the result of `produces`.
    fn type_info() -> PgTypeInfo {
        PgTypeInfo::with_name("anyarray")
    }
}

impl Encode<'_, Postgres> for Array {
    fn encode_by_ref(&self, out: &mut PgArgumentBuffer) -> Result<IsNull, BoxDynError> {
        // The header has the dimensions, flags, the element type, the length and the first index.
        for word in [1, 0, self.element.1, u32::try_from(self.rows)?, 1] {
            out.extend_from_slice(&word.to_be_bytes());
        }
        out.extend_from_slice(&self.fields);
        Ok(IsNull::No)
    }

    fn produces(&self) -> Option<PgTypeInfo> {
        Some(PgTypeInfo::with_oid(Oid(self.element.2)))
    }
}

/// Runs a binary `COPY … FROM STDIN` with columns of equal length, and returns the number of rows.
#[async_recursion]
pub(super) async fn copy(
    connection: &mut PgConnection,
    sql: &str,
    columns: &[Array],
) -> Result<u64, sqlx::Error> {
    let mut copy = connection.copy_in_raw(sql).await?;
    let mut unsent: Vec<&[u8]> = columns.iter().map(|column| &*column.fields).collect();
    let width = i16::try_from(columns.len()).unwrap_or(i16::MAX);
    let mut out = COPY_HEADER.to_vec();
    for _ in 0..columns.first().map_or(0, |column| column.rows) {
        out.extend_from_slice(&width.to_be_bytes());
        for (column, fields) in columns.iter().zip(&mut unsent) {
            move_field(fields, column.is_json, &mut out);
        }
        if out.len() >= COPY_CHUNK_BYTES {
            copy.send(out.as_slice()).await?;
            out.clear();
        }
    }
    out.extend_from_slice(&COPY_TRAILER.to_be_bytes());
    copy.send(out.as_slice()).await?;
    copy.finish().await
}

/// Moves the first of `fields` to `out`.
fn move_field(fields: &mut &[u8], is_json: bool, out: &mut Vec<u8>) {
    let length = i32::from_be_bytes([fields[0], fields[1], fields[2], fields[3]]);
    let (field, rest) = fields.split_at(size_of::<i32>() + usize::try_from(length).unwrap_or(0));
    if is_json && length != NULL_LENGTH {
        put_field(out, &[JSONB_VERSION], &field[size_of::<i32>()..]);
    } else {
        out.extend_from_slice(field);
    }
    *fields = rest;
}
