//! A leader's mark on the entries whose deadlines fell due while clients could not reach the partition.
//!
//! A late deadline alone does not show an outage: it may also wait behind many others. Only the leader can tell the two apart.

use crate::codec::{self, CodecError};
use crate::time::Timestamp;

/// The first byte of an entry with a mark. Any directives, and then a restore's record, precede it.
const MARKER: u8 = 0x7e;

/// Marks a plain entry. See [`ApplyContext::outage_ends_at`](crate::ApplyContext::outage_ends_at).
pub fn mark(entry: &[u8], ends_at: Timestamp) -> Result<Vec<u8>, CodecError> {
    let mut bytes = vec![MARKER];
    codec::encode_into(&ends_at, &mut bytes)?;
    bytes.extend_from_slice(entry);
    Ok(bytes)
}

pub(crate) fn split(bytes: &[u8]) -> Result<(Option<Timestamp>, &[u8]), CodecError> {
    let [MARKER, rest @ ..] = bytes else {
        return Ok((None, bytes));
    };
    let (ends_at, entry) = codec::decode_prefix(rest)?;
    Ok((Some(ends_at), entry))
}
