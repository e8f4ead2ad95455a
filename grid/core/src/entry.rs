//! The log entry: a batch of commands that the leader builds, every replica stores, and `apply` reads.
//!
//! Each command is encoded once, when it enters the grid. The leader only concatenates the encoded commands after its header.
//! They are not encoded again on the way to the log or to the followers.

use serde::{Deserialize, Serialize};

use crate::codec::{self, CodecError};
use crate::directives::Directives;
use crate::idempotency::IdempotencyKey;
use crate::relay::Delivery;
use crate::restore::Restore;
use crate::time::Timestamp;

/// The version of the entry's layout, the first field of its encoding.
pub const ENTRY_FORMAT: u16 = 1;
/// The layout version of an entry that has deliveries. They are appended after all other fields.
pub const ENTRY_FORMAT_DELIVERIES: u16 = 2;

/// The maximum number of deliveries in one entry.
pub const ENTRY_DELIVERIES_MAX: usize = 256;

/// The first feature level of every space; see [`crate::Space::RULES`].
pub const LEVEL_FIRST: u16 = 1;
/// Former name of [`LEVEL_FIRST`].
#[deprecated(note = "renamed to `LEVEL_FIRST`")]
pub const RULES_FIRST: u16 = LEVEL_FIRST;

/// The maximum number of commands in one entry.
pub const ENTRY_COMMANDS_MAX: usize = 1024;

/// The maximum number of deadlines that one tick fires.
pub const TICK_DEADLINES_MAX: usize = 1024;

/// The maximum size in bytes of the header (key, fingerprint, length) of a command of typical length.
const RECORD_HEAD_BYTES: usize = 17 + 9 + 3;

/// One client's command inside an entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommandRecord<'a> {
    /// Identifies the caller and the request, so that a retry is not applied twice.
    pub key: IdempotencyKey,
    /// Hash of the request as the client sent it. Detects an idempotency key that is reused for a different request.
    pub fingerprint: u64,
    /// The command, encoded by [`codec`].
    #[serde(with = "serde_bytes", borrow)]
    pub body: &'a [u8],
}

/// A batch of commands, with the feature level, timestamp and entropy that the leader assigned to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry<'a> {
    /// [`ENTRY_FORMAT`], or [`ENTRY_FORMAT_DELIVERIES`] if the entry has deliveries.
    pub format: u16,
    /// The grid's feature level when the leader proposed the entry. `apply` uses at least this level for this entry and all later
    /// ones, on every replica and on every replay.
    pub rules: u16,
    /// The leader's clock. If it is earlier than the previous entry's time, `apply` keeps that time.
    pub now: Timestamp,
    /// The leader's random number for this entry.
    pub entropy: u128,
    /// The data pump's checkpoint, if it has advanced: every change event up to this index is in the database.
    pub pumped_index: Option<u64>,
    /// The clients' commands, in the order in which they are applied.
    #[serde(borrow)]
    pub commands: Vec<CommandRecord<'a>>,
    /// Cross-partition messages, receipts and outbox updates. They are applied before the commands.
    #[serde(skip)]
    pub deliveries: Vec<Delivery>,
}

fn check_format(found: u16) -> Result<(), CodecError> {
    match found {
        ENTRY_FORMAT | ENTRY_FORMAT_DELIVERIES => Ok(()),
        _ => Err(CodecError::Version {
            found,
            supported: ENTRY_FORMAT_DELIVERIES,
        }),
    }
}

impl<'a> Entry<'a> {
    /// An entry without commands: a tick, which lets due deadlines fire.
    #[must_use]
    pub fn tick(now: Timestamp, entropy: u128) -> Self {
        Self {
            format: ENTRY_FORMAT,
            rules: LEVEL_FIRST,
            now,
            entropy,
            pumped_index: None,
            commands: Vec::new(),
            deliveries: Vec::new(),
        }
    }

    /// Sets the entry's deliveries, and the matching format version.
    #[must_use]
    pub fn with_deliveries(mut self, deliveries: Vec<Delivery>) -> Self {
        self.format = match deliveries.is_empty() {
            true => ENTRY_FORMAT,
            false => ENTRY_FORMAT_DELIVERIES,
        };
        self.deliveries = deliveries;
        self
    }

    /// Encodes the entry as the log stores it.
    ///
    /// # Errors
    /// Never fails for well-formed commands; see [`codec::encode`].
    pub fn encode(&self) -> Result<Vec<u8>, CodecError> {
        let records = self.commands.iter();
        let records_bytes: usize = records
            .map(|record| record.body.len() + RECORD_HEAD_BYTES)
            .sum();
        let mut bytes = Vec::with_capacity(records_bytes + 2 * RECORD_HEAD_BYTES);
        codec::encode_into(self, &mut bytes)?;
        if self.format == ENTRY_FORMAT_DELIVERIES {
            codec::encode_into(&self.deliveries, &mut bytes)?;
        }
        Ok(bytes)
    }

    /// Reads the timestamp of an encoded entry without decoding its commands.
    pub fn stamp(bytes: &[u8]) -> Result<Timestamp, CodecError> {
        let (_, bytes) = Directives::split(bytes)?;
        let (_, bytes) = Restore::split(bytes)?;
        let (_, bytes) = crate::outage::split(bytes)?;
        let ((format, _level, now), _): ((u16, u16, Timestamp), _) = codec::decode_prefix(bytes)?;
        check_format(format)?;
        Ok(now)
    }

    /// Decodes an entry without its [`Directives`]. Its commands borrow from `bytes`.
    ///
    /// # Errors
    /// [`CodecError::Version`] for an unknown format version, otherwise a decoding error.
    pub fn decode(bytes: &'a [u8]) -> Result<Self, CodecError> {
        let (_, bytes) = Directives::split(bytes)?;
        let (_, bytes) = Restore::split(bytes)?;
        let (_, bytes) = crate::outage::split(bytes)?;
        let (mut entry, rest): (Self, _) = codec::decode_borrowed_prefix(bytes)?;
        check_format(entry.format)?;
        if entry.format == ENTRY_FORMAT_DELIVERIES {
            entry.deliveries = codec::decode(rest)?;
        } else {
            codec::check_end(rest)?;
        }
        Ok(entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::relay::outbox::JobUpdate;

    #[test]
    fn an_entry_survives_encoding_and_decoding() {
        let body = [1, 2, 3];
        let mut entry = Entry::tick(Timestamp::from_millis(5), 9);
        entry.commands.push(CommandRecord {
            key: IdempotencyKey(7),
            fingerprint: 8,
            body: &body,
        });
        let bytes = entry.encode().expect("encodes");
        assert_eq!(Entry::decode(&bytes).expect("decodes"), entry);
        assert_eq!(Entry::stamp(&bytes).expect("decodes"), entry.now);

        let update = Delivery::Errand(JobUpdate::RunBy { grid: 7 });
        let with_delivery = entry.clone().with_deliveries(vec![update]);
        let longer = with_delivery.encode().expect("encodes");
        assert_eq!(Entry::decode(&longer).expect("decodes"), with_delivery);
        assert_eq!(Entry::stamp(&longer).expect("decodes"), entry.now);
        assert_eq!(entry.clone().with_deliveries(vec![]), entry);
        Entry::decode(&longer[..longer.len() - 1]).expect_err("cut off");
        Entry::decode(&[&bytes[..], &[0]].concat()).expect_err("trailing bytes");
    }

    #[test]
    fn another_layout_is_refused() {
        let mut entry = Entry::tick(Timestamp::ZERO, 0);
        entry.format = 4;
        let bytes = entry.encode().expect("encodes");
        assert!(matches!(
            Entry::decode(&bytes),
            Err(CodecError::Version {
                found: 4,
                supported: ENTRY_FORMAT_DELIVERIES
            })
        ));
        Entry::stamp(&bytes).expect_err("an unknown format version");
    }
}
