//! Encodes and decodes large packs on another thread, so that their partition keeps applying commands.
//!
//! These are caches, not replicated state. Each result is a pure function of the pack, and is computed once by the first
//! thread that needs it: normally the background thread that a command has started, otherwise `apply` itself.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use serde_bytes::ByteBuf;

use super::messages::{Answer, Digest, LARGE_PACK_BYTES_MAX, PART_BYTES_MAX, Rejection};
use super::pack::{IndexedPack, Pack};
use crate::ids::UserId;

/// An entity that is about to be evicted.
#[derive(Debug)]
pub(super) struct Eviction {
    pub(super) pack: Pack,
    bytes_max: usize,
    summary: OnceLock<Result<(Digest, Vec<UserId>), Rejection>>,
    /// The encoding, on the replica that serves its parts, until the last one has been served.
    served: Mutex<Option<Vec<u8>>>,
}

impl Eviction {
    pub(super) const fn new(pack: Pack, bytes_max: usize) -> Self {
        Self {
            pack,
            bytes_max,
            summary: OnceLock::new(),
            served: Mutex::new(None),
        }
    }

    /// The digest of the pack, and its buyers.
    pub(super) fn summary(&self) -> Result<&(Digest, Vec<UserId>), Rejection> {
        let summarise = || {
            Ok((
                Digest::of(&self.pack.encode(self.bytes_max)?),
                self.pack.buyers(),
            ))
        };
        self.summary
            .get_or_init(summarise)
            .as_ref()
            .map_err(Rejection::clone)
    }

    pub(super) fn part(&self, offset: u64) -> Result<Answer, Rejection> {
        let (digest, _) = *self.summary()?;
        let mut served = self.served.lock().unwrap_or_else(PoisonError::into_inner);
        let encoded = served
            .take()
            .map_or_else(|| self.pack.encode(LARGE_PACK_BYTES_MAX), Ok)?;
        let rest = encoded.get(offset as usize..).unwrap_or_default();
        let (length, bytes) = (
            encoded.len() as u64,
            rest[..rest.len().min(PART_BYTES_MAX)].to_vec(),
        );
        if rest.len() > PART_BYTES_MAX {
            *served = Some(encoded);
        }
        Ok(Answer::PackPart {
            digest,
            length,
            bytes: bytes.into(),
        })
    }
}

/// A pack whose pieces have all been uploaded.
#[derive(Debug)]
pub(super) struct Reload {
    pub(super) bytes: Arc<ByteBuf>,
    digest: Digest,
    /// Holds `None` if the bytes are not the pack, and after the pack was taken.
    decoded: OnceLock<Mutex<Option<IndexedPack>>>,
}

impl Reload {
    /// `digest` is the one that the entity was archived with.
    pub(super) const fn new(bytes: Arc<ByteBuf>, digest: Digest) -> Self {
        Self {
            bytes,
            digest,
            decoded: OnceLock::new(),
        }
    }

    fn decoded(&self) -> &Mutex<Option<IndexedPack>> {
        self.decoded.get_or_init(|| {
            let has_expected_digest = Digest::of(&self.bytes) == self.digest;
            let pack = has_expected_digest
                .then(|| Pack::decode(&self.bytes).ok())
                .flatten();
            Mutex::new(pack.map(Pack::indexed))
        })
    }

    pub(super) fn decode(&self) {
        self.decoded();
    }

    pub(super) fn take(&self) -> Result<IndexedPack, Rejection> {
        let mut decoded = self
            .decoded()
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        decoded.take().ok_or(Rejection::OtherPack)
    }
}
