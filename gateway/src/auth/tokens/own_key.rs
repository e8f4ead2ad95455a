//! The grid's own key, for tokens without an identity provider: for sites that have none, scripts and
//! tests.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ed25519_dalek::{Signer, SigningKey, VerifyingKey};
use grid_config::KeyRing;
use serde::Serialize;
use uuid::Uuid;
use xxhash_rust::xxh3::xxh3_64;

/// The claim `iss` of the grid's own tokens.
pub(crate) const OWN_ISSUER: &str = "spacegrid";
/// The claim `aud` of the grid's own tokens, which are for the grid that issued them.
pub(crate) const OWN_AUDIENCE: &str = "spacegrid";
/// How the IDs of the grid's own keys begin.
pub(crate) const OWN_KEY_PREFIX: &str = "grid-";

/// A secret Ed25519 key. The same on all gateways of a grid.
#[derive(Clone)]
pub struct IdentityKey {
    key: Box<SigningKey>,
    also_accepted: Vec<VerifyingKey>,
}

impl std::fmt::Debug for IdentityKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("IdentityKey(..)")
    }
}

/// The public half of an [`IdentityKey`]. It verifies the grid's own tokens, and cannot issue them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IdentityPublicKey {
    key: Box<VerifyingKey>,
    /// The other keys of a rotation. In the text, each has a line after the signing key.
    also_accepted: Vec<VerifyingKey>,
}

/// The text is not a public key. Use `identity.pub` from the data directory of `grid up`.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("a public identity key is 32 bytes of an Ed25519 key in base64url")]
pub struct IdentityPublicKeyError;

impl std::fmt::Display for IdentityPublicKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&URL_SAFE_NO_PAD.encode(self.key.as_bytes()))?;
        for key in &self.also_accepted {
            write!(f, "\n{}", URL_SAFE_NO_PAD.encode(key.as_bytes()))?;
        }
        Ok(())
    }
}

impl std::str::FromStr for IdentityPublicKey {
    type Err = IdentityPublicKeyError;

    fn from_str(text: &str) -> Result<Self, IdentityPublicKeyError> {
        let mut keys = text
            .trim_start_matches('\u{feff}')
            .split_whitespace()
            .map(|line| {
                let bytes = URL_SAFE_NO_PAD.decode(line).ok()?;
                VerifyingKey::from_bytes(&<[u8; 32]>::try_from(bytes).ok()?).ok()
            });
        let key = Box::new(keys.next().flatten().ok_or(IdentityPublicKeyError)?);
        let also_accepted = keys
            .collect::<Option<Vec<_>>>()
            .ok_or(IdentityPublicKeyError)?;
        Ok(Self { key, also_accepted })
    }
}

impl IdentityPublicKey {
    /// Each accepted key by itself, beginning with the one that signs.
    pub fn accepted(&self) -> Vec<Self> {
        let keys = std::iter::once(&*self.key).chain(&self.also_accepted);
        keys.map(|key| Self {
            key: Box::new(*key),
            also_accepted: Vec::new(),
        })
        .collect()
    }

    /// Stops accepting the keys that `is_withdrawn` selects. The signing key stays.
    pub fn withdraw(&mut self, is_withdrawn: impl Fn(&Self) -> bool) {
        let others = self
            .accepted()
            .into_iter()
            .skip(1)
            .filter(|key| !is_withdrawn(key));
        self.also_accepted = others.map(|key| *key.key).collect();
    }

    /// The key ID (`kid`) in tokens, which distinguishes the keys of different grids.
    pub fn id(&self) -> String {
        format!("{OWN_KEY_PREFIX}{:016x}", xxh3_64(self.key.as_bytes()))
    }
}

/// The claims of a token to issue.
#[derive(Clone, Debug)]
pub struct TokenSpec<'a> {
    /// The token's subject.
    pub user: Uuid,
    /// Names of roles: `bidder`, `host`, `manager`, `admin`, or a unit's as `UNIT:NAME`.
    pub roles: &'a [String],
    /// When it is issued, in seconds since the Unix epoch.
    pub issued_at_s: u64,
    /// The token's lifetime, in seconds.
    pub life_s: u64,
}

#[derive(Serialize)]
struct Header<'a> {
    alg: &'static str,
    typ: &'static str,
    kid: &'a str,
}

#[derive(Serialize)]
struct Claims<'a> {
    iss: &'static str,
    sub: Uuid,
    aud: &'static str,
    iat: u64,
    nbf: u64,
    exp: u64,
    roles: &'a [String],
}

impl IdentityKey {
    /// Creates the key from 32 secret random bytes.
    #[must_use]
    pub fn from_seed(seed: &[u8; 32]) -> Self {
        Self {
            key: Box::new(SigningKey::from_bytes(seed)),
            also_accepted: Vec::new(),
        }
    }

    /// Creates the key that signs. Its public half also verifies the tokens of the ring's other accepted keys.
    #[must_use]
    pub fn from_ring(ring: &KeyRing) -> Self {
        let others = ring.accepted().filter(|seed| *seed != ring.signing());
        Self {
            also_accepted: others
                .map(|seed| SigningKey::from_bytes(seed).verifying_key())
                .collect(),
            ..Self::from_seed(ring.signing())
        }
    }

    /// The public key with which gateways verify tokens.
    #[must_use]
    pub fn public(&self) -> IdentityPublicKey {
        IdentityPublicKey {
            key: Box::new(self.key.verifying_key()),
            also_accepted: self.also_accepted.clone(),
        }
    }

    /// Issues a signed token.
    ///
    /// # Errors
    /// If the header or the claims cannot be serialised as JSON, which is a bug.
    pub fn issue(&self, spec: &TokenSpec<'_>) -> Result<String, serde_json::Error> {
        let id = self.public().id();
        let header = Header {
            alg: "EdDSA",
            typ: "JWT",
            kid: &id,
        };
        let claims = Claims {
            iss: OWN_ISSUER,
            sub: spec.user,
            aud: OWN_AUDIENCE,
            iat: spec.issued_at_s,
            nbf: spec.issued_at_s,
            exp: spec.issued_at_s.saturating_add(spec.life_s),
            roles: spec.roles,
        };
        let header = URL_SAFE_NO_PAD.encode(serde_json::to_vec(&header)?);
        let claims = URL_SAFE_NO_PAD.encode(serde_json::to_vec(&claims)?);
        let signed = format!("{header}.{claims}");
        let signature = self.key.sign(signed.as_bytes()).to_bytes();
        Ok(format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_public_key_round_trips_and_does_not_reveal_the_secret() {
        let key = IdentityKey::from_seed(&[9; 32]);
        let text = key.public().to_string();
        assert_eq!(format!("\u{feff}{text}\r\n").parse(), Ok(key.public()));
        assert_ne!(key.public(), IdentityKey::from_seed(&[8; 32]).public());
        let secret = URL_SAFE_NO_PAD.encode([9; 32]);
        assert!(!text.contains(&secret));
        for wrong in ["", "AAAA", "not base64url!", &"09".repeat(32)] {
            let read = wrong.parse::<IdentityPublicKey>();
            assert_eq!(read, Err(IdentityPublicKeyError), "{wrong}");
        }
    }
}
