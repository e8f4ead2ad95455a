//! Encodes the bodies of two kinds of record. A checkpoint holds every group's vote, committed position, purge mark and floor. A
//! forget record holds the state that is retained of a removed group.

use std::collections::BTreeMap;

use bytes::{Buf, BufMut, Bytes};

use super::{RecoveredGroup, record};

fn put_bytes(out: &mut Vec<u8>, bytes: Option<&[u8]>) {
    out.put_u32_le(bytes.map_or(0, |bytes| bytes.len() as u32 + 1));
    out.put_slice(bytes.unwrap_or_default());
}

fn take_bytes(bytes: &mut Bytes) -> Option<Option<Bytes>> {
    if bytes.len() < 4 {
        return None;
    }
    match bytes.get_u32_le().checked_sub(1) {
        None => Some(None),
        Some(length) if length as usize <= bytes.len() => {
            Some(Some(bytes.split_to(length as usize)))
        }
        Some(_) => None,
    }
}

pub(super) fn encode(groups: &BTreeMap<u32, RecoveredGroup>) -> Vec<u8> {
    let mut body = Vec::new();
    for (group, state) in groups {
        body.put_u32_le(*group);
        put_bytes(&mut body, state.vote.as_deref());
        put_bytes(&mut body, state.committed.as_deref());
        let purged = state
            .purged
            .as_ref()
            .map(|(index, meta)| record::encode_purge(*index, meta));
        put_bytes(&mut body, purged.as_deref());
        put_bytes(&mut body, state.floor.as_deref());
    }
    body
}

/// Encodes the state that outlives a forgotten group: its vote and its floor.
pub(super) fn encode_forget(retained: &RecoveredGroup) -> Vec<u8> {
    let mut body = Vec::new();
    put_bytes(&mut body, retained.vote.as_deref());
    put_bytes(&mut body, retained.floor.as_deref());
    body
}

/// Decodes a forget record's body. Earlier builds wrote an empty body, which means that nothing is retained.
pub(super) fn decode_forget(body: &[u8]) -> Option<Option<RecoveredGroup>> {
    if body.is_empty() {
        return Some(None);
    }
    let mut body = Bytes::copy_from_slice(body);
    let retained = RecoveredGroup {
        vote: take_bytes(&mut body)?,
        floor: take_bytes(&mut body)?,
        ..RecoveredGroup::default()
    };
    body.is_empty().then_some(Some(retained))
}

/// Decodes a checkpoint's body. Checkpoints of earlier builds have no floors.
pub(super) fn decode(body: &[u8], has_floors: bool) -> Option<BTreeMap<u32, RecoveredGroup>> {
    let mut body = Bytes::copy_from_slice(body);
    let mut groups = BTreeMap::new();
    while !body.is_empty() {
        if body.len() < 4 {
            return None;
        }
        let group = body.get_u32_le();
        let vote = take_bytes(&mut body)?;
        let committed = take_bytes(&mut body)?;
        let purged = match take_bytes(&mut body)? {
            Some(bytes) => Some(record::decode_purge(&bytes)?),
            None => None,
        };
        let floor = if has_floors {
            take_bytes(&mut body)?
        } else {
            None
        };
        groups.insert(
            group,
            RecoveredGroup {
                vote,
                committed,
                purged,
                floor,
            },
        );
    }
    Some(groups)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checkpoint_of_an_earlier_build_is_read() {
        let mut body = Vec::new();
        for group in [4, 7] {
            body.put_u32_le(group);
            put_bytes(&mut body, Some(b"vote"));
            put_bytes(&mut body, None);
            put_bytes(&mut body, Some(&record::encode_purge(9, b"meta")));
        }
        let group = RecoveredGroup {
            vote: Some(Bytes::from_static(b"vote")),
            purged: Some((9, Bytes::from_static(b"meta"))),
            ..RecoveredGroup::default()
        };
        let groups = BTreeMap::from([(4, group.clone()), (7, group)]);
        assert_eq!(decode(&body, false), Some(groups.clone()));
        assert_eq!(decode(&encode(&groups), true), Some(groups));
        assert_eq!(decode(&body, true), None, "it is not one of this build");
        assert_eq!(
            decode_forget(&[]),
            Some(None),
            "an earlier build kept nothing"
        );
    }
}
