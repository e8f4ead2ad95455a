//! The format of `ticket.key` and `identity.key`: one key on each line, followed by its state unless it signs.
//!
//! The states are in the key's own file, so that every backup and copy of a key also says which keys are withdrawn.

use std::fmt;
use std::str::FromStr;

/// A wrong signature is tried with each accepted key.
const KEYS_MAX: usize = 64;

type Key = [u8; 32];

/// Each state may do all that the states before it may.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum KeyState {
    Withdrawn,
    TicketsOnly,
    Accepted,
    Signing,
}

/// The generations of one of the grid's keys, of which exactly one signs. It is never printed.
#[derive(Clone)]
pub struct KeyRing {
    keys: Vec<(Key, KeyState)>,
    signing: Key,
}

impl fmt::Debug for KeyRing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("KeyRing(..)")
    }
}

impl From<Key> for KeyRing {
    fn from(signing: Key) -> Self {
        let keys = vec![(signing, KeyState::Signing)];
        Self { keys, signing }
    }
}

fn parse_line(line: &str) -> Option<(Key, KeyState)> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let (digits, state) = match words[..] {
        [digits] => (digits, KeyState::Signing),
        [digits, "accepted"] => (digits, KeyState::Accepted),
        [digits, "withdrawn"] => (digits, KeyState::Withdrawn),
        [digits, "withdrawn", "accept-tickets"] => (digits, KeyState::TicketsOnly),
        _ => return None,
    };
    Some((hex::FromHex::from_hex(digits).ok()?, state))
}

impl FromStr for KeyRing {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut keys: Vec<(Key, KeyState)> = Vec::new();
        for (number, line) in (1_usize..).zip(text.trim_start_matches('\u{feff}').lines()) {
            if line.trim().is_empty() {
                continue;
            }
            let (key, state) = parse_line(line).ok_or_else(|| {
                format!(
                    "line {number} must have 64 hexadecimal digits, alone or followed by `accepted`, `withdrawn` or \
                     `withdrawn accept-tickets`"
                )
            })?;
            if keys.iter().any(|(known, _)| *known == key) {
                return Err(format!("line {number} repeats a key: list each key once"));
            }
            if keys.len() == KEYS_MAX {
                return Err(format!("a file may have at most {KEYS_MAX} keys"));
            }
            keys.push((key, state));
        }
        let mut signers = keys.iter().filter(|(_, state)| *state == KeyState::Signing);
        let (Some(&(signing, _)), None) = (signers.next(), signers.next()) else {
            return Err("exactly one key, which signs, must be alone on its line".to_owned());
        };
        Ok(Self { keys, signing })
    }
}

impl KeyRing {
    /// The key that signs and encrypts.
    #[must_use]
    pub fn signing(&self) -> &[u8; 32] {
        &self.signing
    }

    /// The key for values that must never change. It may be withdrawn, so it must not authenticate callers.
    #[must_use]
    pub fn first(&self) -> &[u8; 32] {
        self.all().next().unwrap_or(&self.signing)
    }

    /// The keys whose tokens are valid, in the file's order. The signing key is among them.
    pub fn accepted(&self) -> impl Iterator<Item = &[u8; 32]> {
        self.at_least(KeyState::Accepted)
    }

    /// The keys whose ticket codes are valid.
    pub fn for_tickets(&self) -> impl Iterator<Item = &[u8; 32]> {
        self.at_least(KeyState::TicketsOnly)
    }

    /// Every key, to read stored data.
    pub fn all(&self) -> impl Iterator<Item = &[u8; 32]> {
        self.at_least(KeyState::Withdrawn)
    }

    /// The ring of the keys that `derive` makes from these, in the same states.
    #[must_use]
    pub fn map(&self, derive: impl Fn(&[u8; 32]) -> [u8; 32]) -> Self {
        Self {
            keys: self
                .keys
                .iter()
                .map(|(key, state)| (derive(key), *state))
                .collect(),
            signing: derive(&self.signing),
        }
    }

    /// Adds the keys that only `earlier` has, as withdrawn ones.
    pub fn add_withdrawn(&mut self, earlier: &Self) {
        for key in earlier.all() {
            if self.keys.iter().all(|(known, _)| known != key) {
                self.keys.push((*key, KeyState::Withdrawn));
            }
        }
    }

    /// Withdraws the accepted keys that `is_withdrawn` selects, except for their tickets. The signing key stays.
    pub fn withdraw(&mut self, is_withdrawn: impl Fn(&[u8; 32]) -> bool) {
        for (key, state) in &mut self.keys {
            if *state == KeyState::Accepted && is_withdrawn(key) {
                *state = KeyState::TicketsOnly;
            }
        }
    }

    fn at_least(&self, least: KeyState) -> impl Iterator<Item = &Key> {
        let keys = self.keys.iter().filter(move |(_, state)| *state >= least);
        keys.map(|(key, _)| key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ring_has_one_signing_key_and_no_error_quotes_a_key() {
        let [a, b, c, d] = ["01", "02", "03", "04"].map(|byte| byte.repeat(32));
        let text =
            format!("\u{feff}{a} withdrawn\r\n{b} withdrawn accept-tickets\n\n {c}\n{d} accepted");
        let ring: KeyRing = text.parse().unwrap();
        assert_eq!((ring.first()[0], ring.signing()[0]), (1, 3));
        assert!(ring.accepted().map(|key| key[0]).eq([3_u8, 4]));
        assert!(ring.for_tickets().map(|key| key[0]).eq([2_u8, 3, 4]));
        for wrong in [
            String::new(),
            format!("{a} accepted"),
            format!("{a}\n{b}"),
            format!("{a}\n{a} withdrawn"),
            format!("{a} revoked\n{b}"),
            format!("{a}{b} accepted"),
        ] {
            assert!(!wrong.parse::<KeyRing>().unwrap_err().contains(&a));
        }
    }
}
