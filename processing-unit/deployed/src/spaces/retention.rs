//! How much of a space the database keeps. Each change event carries the setting under which it was made.

use serde::{Deserialize, Serialize};

/// The rows that a space's changes get in SQL.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Retention {
    /// The current entries, and every change in the audit trail.
    #[default]
    Audited,
    /// The current entries, and unaudited changes for this many days, which may be 0.
    Days(u16),
    /// No rows.
    NoSql,
}

impl Retention {
    pub(super) const fn is_audited(&self) -> bool {
        matches!(self, Self::Audited)
    }
}

/// Where a space's changes go. It outlasts the definition, because a dropped space still emits its removals.
///
/// Older snapshots have `is_exported` alone in this position. The numbers 0 and 1 have the same encoding as that flag.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "u32", into = "u32")]
pub(super) struct Outputs {
    pub(super) is_exported: bool,
    pub(super) retention: Retention,
}

impl From<Outputs> for u32 {
    fn from(outputs: Outputs) -> Self {
        let retention = match outputs.retention {
            Retention::Audited => 0,
            Retention::NoSql => 1,
            Retention::Days(days) => 2 + Self::from(days),
        };
        (retention << 1) | Self::from(outputs.is_exported)
    }
}

impl From<u32> for Outputs {
    fn from(stored: u32) -> Self {
        Self {
            is_exported: (stored & 1) == 1,
            retention: match stored >> 1 {
                0 => Retention::Audited,
                1 => Retention::NoSql,
                code => Retention::Days(u16::try_from(code - 2).unwrap_or(u16::MAX)),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use grid_core::codec;

    use super::*;

    fn reread(value: &impl Serialize) -> Outputs {
        let mut bytes = Vec::new();
        codec::encode_into(value, &mut bytes).expect("encoded");
        codec::decode(&bytes).expect("decoded")
    }

    #[test]
    fn outputs_are_read_from_old_and_new_snapshots() {
        for is_exported in [false, true] {
            let with = |retention| Outputs {
                is_exported,
                retention,
            };
            assert_eq!(reread(&is_exported), with(Retention::Audited));
            for retention in [
                Retention::Audited,
                Retention::NoSql,
                Retention::Days(0),
                Retention::Days(u16::MAX),
            ] {
                assert_eq!(reread(&with(retention)), with(retention));
            }
        }
    }
}
