//! Encrypts (seals) the archive's parts, which are blocks and snapshot chunks. Read access to the database therefore does not
//! reveal the names, addresses and bids in the archive.
//!
//! ```text
//!   ticket key ─► archive key ─┬─► key ID, which distinguishes a missing key from damage
//!                              └─► one key per part, derived from the part's salt
//!
//!   format u8 │ key ID │ grid ID │ salt │ AES-256-GCM( content ) │ tag
//! ```
//!
//! The archive key is derived from the secret that signs tickets, because all nodes share it and a restored grid needs it anyway.
//!
//! A part's key is used only once, so the nonce is always 0. Salts are random, and long enough never to repeat, even if entries
//! are rewritten after a crash or a restored grid keeps the ticket key. The header and the part's position are authenticated as
//! associated data, so a moved part fails to decrypt.
//!
//! Encryption does not hide the size of parts or when they were written. An attacker with write access to the database can also
//! insert unencrypted parts in the format of earlier builds; only the state hashes guard against those.

use std::fmt;
use std::ops::Range;

use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hkdf::{HKDF_SHA256, Prk, Salt};
use ring::rand::{SecureRandom, SystemRandom};
use uuid::Uuid;

/// The format byte of an encrypted part. Parts from earlier builds begin with another byte.
pub(super) const SEALED: u8 = 2;
const KEY_ID: Range<usize> = 1..9;
const GRID: Range<usize> = 9..25;
const SALT: Range<usize> = 25..49;
const HEADER_BYTES: usize = SALT.end;
/// HKDF context strings. Changing them makes existing archives unreadable.
const KEY_CONTEXT: &[u8] = b"spacegrid 2026-12 key of the log's archive";
const ID_CONTEXT: &[u8] = b"id";
const PART_CONTEXT: &[u8] = b"part";

/// Identifies an archive key without revealing it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyId([u8; KEY_ID.end - KEY_ID.start]);

impl KeyId {
    pub(super) fn from_slice(bytes: &[u8]) -> Option<Self> {
        bytes.try_into().ok().map(Self)
    }
}

impl fmt::Display for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

/// The key that encrypts and decrypts a grid's archive.
#[derive(Clone, Debug)]
pub struct ArchiveKey {
    secret: Prk,
    id: KeyId,
}

impl ArchiveKey {
    /// Derives the archive key from a grid's ticket key, with HKDF-SHA256.
    #[must_use]
    pub fn of(ticket_key: &[u8; 32]) -> Self {
        let length_is_valid = "as long as a hash";
        let root = Salt::new(HKDF_SHA256, &[]).extract(ticket_key);
        let secret = Prk::from(
            root.expand(&[KEY_CONTEXT], HKDF_SHA256)
                .expect(length_is_valid),
        );
        let mut hash = [0; 32];
        let id = secret.expand(&[ID_CONTEXT], HKDF_SHA256);
        id.and_then(|id| id.fill(&mut hash)).expect(length_is_valid);
        let id = KeyId::from_slice(&hash[..KEY_ID.len()]).expect(length_is_valid);
        Self { secret, id }
    }

    /// The ID that is stored in the header of every part encrypted with this key.
    #[must_use]
    pub fn id(&self) -> KeyId {
        self.id
    }

    fn part_key(&self, salt: &[u8]) -> LessSafeKey {
        let info = [PART_CONTEXT, salt];
        let key = self.secret.expand(&info, &AES_256_GCM);
        LessSafeKey::new(UnboundKey::from(key.expect("as long as a key")))
    }
}

/// Encrypts the parts that one grid archives.
#[derive(Clone, Debug)]
pub struct Seal {
    key: ArchiveKey,
    grid_id: Uuid,
    /// Previous keys, used only for decryption.
    earlier: Vec<ArchiveKey>,
}

impl Seal {
    pub(crate) fn new(key: ArchiveKey, grid_id: Uuid) -> Self {
        Self {
            key,
            grid_id,
            earlier: Vec::new(),
        }
    }

    /// Sets the previous keys, so that parts encrypted with them can be decrypted too.
    pub(crate) fn with_earlier_keys(self, earlier: Vec<ArchiveKey>) -> Self {
        Self { earlier, ..self }
    }

    pub(crate) fn key_id(&self) -> KeyId {
        self.key.id
    }

    /// Whether `id` identifies the current encryption key. Previous keys do not count.
    pub(crate) fn has_key(&self, id: KeyId) -> bool {
        self.key.id == id
    }

    /// Encrypts the concatenation of `content`. Decryption requires the same `position`. Returns `None` if the system's random
    /// number generator fails.
    pub fn seal(&self, position: &[u8], content: &[&[u8]]) -> Option<Vec<u8>> {
        let bytes: usize = content.iter().map(|piece| piece.len()).sum();
        let mut sealed = Vec::with_capacity(HEADER_BYTES + bytes + AES_256_GCM.tag_len());
        sealed.push(SEALED);
        sealed.extend_from_slice(&self.key.id.0);
        sealed.extend_from_slice(self.grid_id.as_bytes());
        sealed.resize(HEADER_BYTES, 0);
        SystemRandom::new().fill(&mut sealed[SALT]).ok()?;
        let key = self.key.part_key(&sealed[SALT]);
        let aad = Aad::from([&sealed[..], position].concat());
        content.iter().for_each(|piece| sealed.extend(*piece));
        let plain = &mut sealed[HEADER_BYTES..];
        let tag = key.seal_in_place_separate_tag(nonce(), aad, plain).ok()?;
        sealed.extend_from_slice(tag.as_ref());
        Some(sealed)
    }

    /// Decrypts a part with the current key or a previous one. Accepts any grid ID, because a restored grid reads the parts that
    /// its predecessor wrote.
    pub fn open(&self, position: &[u8], sealed: &[u8]) -> Result<Vec<u8>, SealError> {
        let grid = sealed.get(GRID).and_then(|id| Uuid::from_slice(id).ok());
        let keys = self.earlier.iter().chain([&self.key]).cloned().collect();
        KeyRing::new(keys, grid.into_iter().collect()).open(position, sealed)
    }
}

/// A constant nonce is safe because each key encrypts only one part.
fn nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; NONCE_LEN])
}

/// Why a part cannot be decrypted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SealError {
    /// The part's key is unavailable. Supply the ticket key of the grid that wrote it.
    #[error("it is sealed with the key {0}, which was not provided")]
    OtherKey(KeyId),
    /// The part was altered, truncated, or moved to another position. Restore the database from its own backup.
    #[error("it was altered, cut off, or moved here from another place")]
    Damaged,
    /// The part was copied from another grid's database.
    #[error("it is of grid {0}, which has never written to this database")]
    OtherGrid(Uuid),
}

/// Decrypts the parts written by the current and previous owners of one database.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyRing {
    keys: Vec<ArchiveKey>,
    /// IDs of the grids that own or have owned the database.
    grids: Vec<Uuid>,
}

impl KeyRing {
    pub(super) fn new(keys: Vec<ArchiveKey>, grids: Vec<Uuid>) -> Self {
        Self { keys, grids }
    }

    /// Encrypts for `grid_id` with the last key, which a restored grid inherits.
    pub(super) fn newest_seal(&self, grid_id: Uuid) -> Option<Seal> {
        Some(Seal::new(self.keys.last()?.clone(), grid_id))
    }

    pub(super) fn has(&self, id: KeyId) -> bool {
        self.keys.iter().any(|key| key.id == id)
    }

    /// Decrypts a part, and checks that one of the database's grids wrote it.
    pub(super) fn open(&self, position: &[u8], sealed: &[u8]) -> Result<Vec<u8>, SealError> {
        let (header, content) = sealed
            .split_at_checked(HEADER_BYTES)
            .ok_or(SealError::Damaged)?;
        let id = KeyId::from_slice(&header[KEY_ID]).ok_or(SealError::Damaged)?;
        let key = self.keys.iter().find(|key| key.id == id);
        let key = key.ok_or(SealError::OtherKey(id))?.part_key(&header[SALT]);
        let mut content = content.to_vec();
        let aad = Aad::from([header, position].concat());
        let opened = key.open_in_place(nonce(), aad, &mut content);
        let bytes = opened.map_err(|_| SealError::Damaged)?.len();
        content.truncate(bytes);
        let grid = Uuid::from_slice(&header[GRID]).map_err(|_| SealError::Damaged)?;
        match self.grids.contains(&grid) {
            true => Ok(content),
            false => Err(SealError::OtherGrid(grid)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::from_hex;

    #[test]
    fn a_later_grid_decrypts_parts_with_an_earlier_key() {
        let seal_for_grid = |number: u8| {
            let key = ArchiveKey::of(&[number; 32]);
            Seal::new(key, Uuid::from_u128(number.into()))
        };
        let (old, new) = (seal_for_grid(1), seal_for_grid(2));
        let sealed = old.seal(b"here", &[b"a bid"]).expect("random bytes");
        let missing_key = Err(SealError::OtherKey(old.key.id));
        assert_eq!(new.open(b"here", &sealed), missing_key);
        let new = new.with_earlier_keys(vec![old.key]);
        assert_eq!(new.open(b"here", &sealed), Ok(b"a bid".to_vec()));
    }

    #[test]
    fn a_stored_encrypted_part_still_decrypts() {
        let sealed = from_hex::<70>(
            "0276eac560085d7d5c0000000000000000000000000000004dd6b1cfe9ceca7ac254c1d1696bdc3204648850b2515fd6b0\
             75176599d65b38edede090362cdb23be8e8f35e81a",
        );
        let keys = vec![ArchiveKey::of(&[7; 32])];
        let keys = KeyRing::new(keys, vec![Uuid::from_u128(77)]);
        let sealed = sealed.expect("digits");
        assert_eq!(keys.open(b"here", &sealed), Ok(b"a bid".to_vec()));
        assert_eq!(keys.open(b"there", &sealed), Err(SealError::Damaged));
    }
}
