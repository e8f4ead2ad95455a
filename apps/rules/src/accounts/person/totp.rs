//! An account's authenticator app (TOTP, RFC 6238) and recovery codes, with the rules against replay and guessing.
//!
//! Only gateways can decrypt the secret, so they compare codes. They report the result here before they reveal it: the partition
//! orders all attempts, so more gateways or logins give no more guesses, and a code is accepted once.

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// Recovery codes in one set.
pub const RECOVERY_CODES: usize = 10;
/// Wrong codes in a row before the first pause.
pub const TOTP_TRIES_FREE: u32 = 5;
/// The first pause. Each further wrong code doubles it.
pub const TOTP_PAUSE_MS_MIN: u64 = 60_000;
/// The longest pause. It can be long, because recovery codes and passkeys do not wait for it.
pub const TOTP_PAUSE_MS_MAX: u64 = 86_400_000;

/// A confirmed authenticator app.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Totp {
    /// The shared secret, encrypted by a gateway for this account.
    pub encrypted_secret: String,
    /// The time step of the last accepted code. Only later steps are accepted.
    pub last_step: u64,
    /// Hashes of the unused recovery codes.
    pub recovery_hashes: Vec<Uuid>,
    /// Wrong codes since the last accepted one, and the time of the latest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failures: Option<(u32, Timestamp)>,
}

/// A gateway's reading of the code that a user typed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FactorAttempt {
    /// The app's code for this time step.
    Step(u64),
    /// The hash of a text that has the form of a recovery code.
    Recovery(Uuid),
    /// Any other text.
    Wrong,
}

impl Totp {
    /// Milliseconds until this attempt may be checked. Recovery codes are too long to guess and never wait, so an attacker who has
    /// the password cannot lock the owner out.
    pub(super) fn wait_ms(&self, attempt: FactorAttempt, now: Timestamp) -> u64 {
        let pause_end = self.failures.and_then(|(count, last_at)| {
            let doublings = count.checked_sub(TOTP_TRIES_FREE)?;
            let pause_ms = TOTP_PAUSE_MS_MIN.saturating_mul(2_u64.saturating_pow(doublings));
            Some(last_at + pause_ms.min(TOTP_PAUSE_MS_MAX))
        });
        match (attempt, pause_end) {
            (FactorAttempt::Step(_) | FactorAttempt::Wrong, Some(end)) if now < end => {
                end.millis_since(now)
            }
            _ => 0,
        }
    }

    /// Uses up a valid code and returns true, or counts the failure.
    pub(super) fn consume(&mut self, attempt: FactorAttempt, now: Timestamp) -> bool {
        match attempt {
            FactorAttempt::Step(step) if step > self.last_step => self.last_step = step,
            FactorAttempt::Recovery(hash) if self.recovery_hashes.contains(&hash) => {
                self.recovery_hashes.retain(|unused| *unused != hash);
            }
            FactorAttempt::Recovery(_) => return false,
            FactorAttempt::Step(_) | FactorAttempt::Wrong => {
                let count = self.failures.map_or(0, |(count, _)| count);
                self.failures = Some((count.saturating_add(1), now));
                return false;
            }
        }
        self.failures = None;
        true
    }
}
