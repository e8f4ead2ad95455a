//! A secret that is passed along with the settings, but never read from the configuration file or the environment.

use crate::key_ring::KeyRing;

/// 256 bits that the gateways and nodes of a grid share. Never printed.
#[derive(Clone, PartialEq, Eq)]
pub struct SharedSecret {
    own: [u8; 32],
    accepted: Vec<[u8; 32]>,
}

impl std::fmt::Debug for SharedSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SharedSecret(..)")
    }
}

impl SharedSecret {
    /// Wraps the bytes of a secret.
    #[must_use]
    pub fn new(bytes: [u8; 32]) -> Self {
        Self::from_ring(&bytes.into())
    }

    /// The ring's signing key as the secret. Peers may have any of its accepted keys.
    #[must_use]
    pub fn from_ring(ring: &KeyRing) -> Self {
        Self {
            own: *ring.signing(),
            accepted: ring.accepted().copied().collect(),
        }
    }

    /// The secrets that a peer may have, including this one.
    #[must_use]
    pub fn accepted(&self) -> &[[u8; 32]] {
        &self.accepted
    }

    /// The raw secret, for deriving other secrets.
    #[must_use]
    pub fn reveal(&self) -> &[u8; 32] {
        &self.own
    }
}
