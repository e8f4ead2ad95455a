//! Derives the idempotency keys under which the grid deduplicates commands.
//!
//! A client's key is bound to the caller with a secret that all gateways of a grid share. A retry through any gateway therefore
//! gets the first reply, and an attacker cannot construct a key that collides with another caller's. A command without a key gets
//! an unguessable one, for the gateway's own retries. The caller is also part of the fingerprint that the grid stores and
//! compares, so even a collision returns `idempotency_conflict` and leaks no reply.

use std::sync::atomic::{AtomicU64, Ordering};

use grid_core::{IdempotencyKey, KeySecret};
use processing_unit::{LEVEL_KEYS_PER_USER, UserId};
use xxhash_rust::xxh3::xxh3_128;

use crate::failure::Failure;

/// The longest idempotency key, in bytes.
const KEY_BYTES_MAX: usize = 256;
/// Room for the fingerprinted parts of a usual request.
const FINGERPRINT_INPUT_BYTES: usize = 256;

/// Rejects a client's key that is empty or too long.
pub(crate) fn check_key(key: &str) -> Result<(), Failure> {
    match key.len() {
        1..=KEY_BYTES_MAX => Ok(()),
        _ => Err(Failure::bad_request(
            "an idempotency key has 1 to 256 bytes",
        )),
    }
}

/// A command's idempotency key, with the caller that it is bound to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CommandKey {
    pub key: IdempotencyKey,
    /// `None` at feature levels whose builds leave the caller out of the fingerprint.
    caller: Option<UserId>,
}

impl CommandKey {
    /// Derives the key of a dependent command, so that a retry deduplicates both.
    pub fn subkey(self, purpose: &[u8]) -> Self {
        let mut input = self.key.0.to_le_bytes().to_vec();
        input.extend_from_slice(purpose);
        let key = IdempotencyKey(xxh3_128(&input));
        Self { key, ..self }
    }

    /// Starts the input of the request's fingerprint with the caller.
    pub(crate) fn fingerprint_input(self) -> Vec<u8> {
        let mut input = Vec::with_capacity(FINGERPRINT_INPUT_BYTES);
        if let Some(caller) = self.caller {
            input.extend_from_slice(caller.0.as_bytes());
        }
        input
    }
}

#[derive(Debug)]
pub struct CommandKeys {
    grid_secret: KeySecret,
    process_secret: KeySecret,
    counter: AtomicU64,
}

impl CommandKeys {
    /// `master_key` must be the same on every gateway of the grid.
    ///
    /// # Errors
    /// The operating system's random number generator failed.
    pub(crate) fn new(master_key: &[u8; 32]) -> Result<Self, getrandom::Error> {
        let mut seed = [0; 32];
        getrandom::fill(&mut seed)?;
        Ok(Self {
            grid_secret: KeySecret::derive(master_key),
            process_secret: KeySecret::derive(&seed),
            counter: AtomicU64::new(0),
        })
    }

    /// Derives the key of a caller's command. Older builds derive keys differently, so all gateways use the old derivation until
    /// the upgrade is finished.
    ///
    /// # Errors
    /// `bad_request` for a key that is empty or too long.
    pub fn make(
        &self,
        feature_level: u16,
        user: UserId,
        key: Option<&str>,
    ) -> Result<CommandKey, Failure> {
        key.map_or(Ok(()), check_key)?;
        let is_bound = feature_level >= LEVEL_KEYS_PER_USER;
        let key = match key {
            None => {
                let number = self.counter.fetch_add(1, Ordering::Relaxed);
                self.process_secret.bind(user.0, &number.to_le_bytes())
            }
            Some(key) if is_bound => self.grid_secret.bind(user.0, key.as_bytes()),
            Some(key) => IdempotencyKey::derive(user.0, key.as_bytes()),
        };
        Ok(CommandKey {
            key,
            caller: is_bound.then_some(user),
        })
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    fn keys(master_key: u8) -> CommandKeys {
        CommandKeys::new(&[master_key; 32]).expect("random bytes")
    }

    #[test]
    fn a_clients_key_is_the_same_at_every_gateway_and_differs_between_callers() {
        let [ann, bob] = [1, 2].map(|number| UserId(Uuid::from_u128(number)));
        let make =
            |keys: &CommandKeys, user| keys.make(LEVEL_KEYS_PER_USER, user, Some("order-17"));
        let key = make(&keys(7), ann);
        assert_eq!(key, make(&keys(7), ann));
        assert_ne!(key, make(&keys(7), bob));
        assert_ne!(key, make(&keys(8), ann), "another grid's");
        // Even with colliding keys, the fingerprints of two callers differ.
        let request = |caller| {
            let key = CommandKey {
                caller: Some(caller),
                ..key.clone().expect("fit")
            };
            key.fingerprint_input()
        };
        assert_ne!(request(ann), request(bob));
    }

    #[test]
    fn commands_without_a_key_get_keys_that_another_process_does_not_know() {
        let ann = UserId(Uuid::from_u128(1));
        let (one, other) = (keys(7), keys(7));
        let fresh = |keys: &CommandKeys| {
            keys.make(LEVEL_KEYS_PER_USER, ann, None)
                .expect("none given")
                .key
        };
        let all = [fresh(&one), fresh(&one), fresh(&other), fresh(&other)];
        let distinct: std::collections::BTreeSet<_> = all.iter().collect();
        assert_eq!(distinct.len(), all.len());
    }

    #[test]
    fn during_an_upgrade_keys_match_those_of_older_gateways() {
        let ann = UserId(Uuid::from_u128(1));
        let made = keys(7).make(LEVEL_KEYS_PER_USER - 1, ann, Some("order-17"));
        let made = made.expect("fit");
        assert_eq!(made.key, IdempotencyKey::derive(ann.0, b"order-17"));
        assert_eq!(made.caller, None);
    }
}
