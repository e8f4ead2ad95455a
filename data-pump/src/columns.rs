//! Maps rows to structs by column name, and converts numbers to and from their column types.
//!
//! sqlx has a derive macro for the mapping, but using it compiles sqlx and its dependencies a second time.

/// Declares a struct and implements `FromRow` for it.
#[macro_export]
macro_rules! read_by_name {
    (
        $(#[$attribute:meta])*
        $visibility:vis struct $row:ident {
            $($(#[$field_attribute:meta])* $field_visibility:vis $field:ident: $type:ty,)+
        }
    ) => {
        $(#[$attribute])*
        $visibility struct $row {
            $($(#[$field_attribute])* $field_visibility $field: $type,)+
        }

        impl sqlx::FromRow<'_, sqlx::postgres::PgRow> for $row {
            fn from_row(row: &sqlx::postgres::PgRow) -> Result<Self, sqlx::Error> {
                Ok(Self { $($field: sqlx::Row::try_get(row, stringify!($field))?),+ })
            }
        }
    };
}

pub fn partition_number(partition: u32) -> i32 {
    i32::try_from(partition).unwrap_or(i32::MAX)
}

/// Converts a log index, or any other `u64`, to a `bigint`, saturating.
pub fn log_index(index: u64) -> i64 {
    i64::try_from(index).unwrap_or(i64::MAX)
}

/// The inverse of `log_index`.
pub fn index_of(column: i64) -> u64 {
    u64::try_from(column).unwrap_or(0)
}
