//! The lottery that ranks the early entries. It can be verified with SHA-256 alone.
//!
//! ```text
//!   commitment     = SHA-256("spacegrid room commitment" ‖ secret)                  published at creation
//!   pseudonym(u)   = first 16 bytes of SHA-256("spacegrid room pseudonym" ‖ salt ‖ event ‖ u)
//!   list digest    = D(n), D(0) = 32 zero bytes, D(k) = SHA-256(D(k-1) ‖ pseudonym of number k-1)
//!   seed           = SHA-256("spacegrid room seed" ‖ secret ‖ entropy ‖ list digest ‖ event)
//!   score(number)  = SHA-256("spacegrid room score" ‖ seed ‖ number as 4 bytes, big-endian)
//!   rank           = place of the entry when all early ones are sorted by (score, number)
//! ```
//!
//! How each party is kept from cheating:
//! - *A buyer* knows neither the secret nor the entropy, and gets one entry however often they join.
//! - *The host* commits to the secret before the first user joins. The leader draws the entropy at the log entry that seals the
//!   list, and no early entry is added after it, so the host cannot choose a favourable secret.
//! - *The partition's leader* draws the entropy. If the host withholds the secret, the leader cannot predict the order. If the
//!   grid stores the secret, a compromised leader could try values until the order suits it. A host who does not trust the grid's
//!   machines should withhold the secret.
//! - *A host who withholds the secret* can refuse to reveal it. Then no user is admitted, which is publicly visible.
//! - *The published list* cannot be changed afterwards: the digest in the seed covers all its entries in order, and each user
//!   learns their number and pseudonym when they join.
//!
//! The entropy is the leader's random number for that log entry, and is not used before it is logged. A stored secret and the
//! salt come from the operating system of the gateway that created the room.

use sha2::{Digest as _, Sha256};
use uuid::Uuid;

/// A SHA-256 digest.
pub type Digest = [u8; 32];
/// Random bytes chosen by the room's host or by a gateway.
pub type Secret = [u8; 32];
/// Random bytes drawn by the leader when the list was sealed.
pub type Entropy = [u8; 16];
/// A user's identifier in the published list of one room.
pub type Pseudonym = [u8; 16];

/// The digest of an empty list.
pub const LIST_DIGEST_START: Digest = [0; 32];

fn hash(name: &str, parts: &[&[u8]]) -> Digest {
    let mut hasher = Sha256::new();
    hasher.update(name.as_bytes());
    for part in parts {
        hasher.update(part);
    }
    hasher.finalize().into()
}

/// The hash of a secret, which is published before the secret is used.
#[must_use]
pub fn commitment(secret: &Secret) -> Digest {
    hash("spacegrid room commitment", &[secret])
}

/// The user's pseudonym in the published list of this event's room.
#[must_use]
pub fn pseudonym(salt: &Secret, event: Uuid, user: Uuid) -> Pseudonym {
    let digest = hash(
        "spacegrid room pseudonym",
        &[salt, event.as_bytes(), user.as_bytes()],
    );
    let mut pseudonym = [0; 16];
    pseudonym.copy_from_slice(&digest[..16]);
    pseudonym
}

/// The list's digest after appending one entry.
#[must_use]
pub fn append_to_digest(list_digest: &Digest, pseudonym: &Pseudonym) -> Digest {
    hash("", &[list_digest, pseudonym])
}

/// The seed that determines the order.
#[must_use]
pub fn seed(secret: &Secret, entropy: &Entropy, list_digest: &Digest, event: Uuid) -> Digest {
    hash(
        "spacegrid room seed",
        &[secret, entropy, list_digest, event.as_bytes()],
    )
}

/// The sort key of the entry with this number.
#[must_use]
pub fn score(seed: &Digest, number: u32) -> Digest {
    hash("spacegrid room score", &[seed, &number.to_be_bytes()])
}

/// The entry numbers `0..early`, sorted by rank.
#[must_use]
pub fn order(seed: &Digest, early: u32) -> Vec<u32> {
    // Sorting by the first four bytes of each score is several times faster, and leaves few ties.
    let prefix = |[a, b, c, d, ..]: Digest| u32::from_be_bytes([a, b, c, d]);
    let mut scored: Vec<(u32, u32)> = (0..early)
        .map(|number| (prefix(score(seed, number)), number))
        .collect();
    scored.sort_unstable_by_key(|(prefix, _)| *prefix);
    for tied in scored.chunk_by_mut(|one, other| one.0 == other.0) {
        tied.sort_unstable_by_key(|(_, number)| (score(seed, *number), *number));
    }
    scored.into_iter().map(|(_, number)| number).collect()
}
