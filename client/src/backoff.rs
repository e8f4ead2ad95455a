//! Exponential backoff for reconnections and retries.

use std::time::Duration;

use crate::error::Error;

/// Upper bound of the first delay. The bound doubles with each attempt.
const DELAY_MIN: Duration = Duration::from_millis(100);
/// Upper bound of all delays, unless a gateway requests a longer one.
const DELAY_MAX: Duration = Duration::from_secs(5);

/// Exponential backoff with jitter, so that disconnected clients do not all reconnect at once.
#[derive(Debug, Default)]
pub(crate) struct Backoff {
    attempts: u32,
}

impl Backoff {
    pub(crate) fn next_delay(&mut self) -> Duration {
        let longest = DELAY_MIN.saturating_mul(1 << self.attempts.min(16));
        let half = longest.min(DELAY_MAX) / 2;
        self.attempts += 1;
        // If no random bytes are available, the delay is the upper bound.
        let mut random = [u8::MAX; 2];
        let _ = getrandom::fill(&mut random);
        half + half.mul_f64(f64::from(u16::from_le_bytes(random)) / f64::from(u16::MAX))
    }

    /// The delay that a rejection requests, or else the next one.
    pub(crate) fn delay_after(&mut self, error: &Error) -> Duration {
        match error {
            Error::Refused {
                retry_after: Some(delay),
                ..
            } => *delay,
            _ => self.next_delay(),
        }
    }

    pub(crate) fn reset(&mut self) {
        self.attempts = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_grows_to_its_maximum_and_can_be_reset() {
        let mut backoff = Backoff::default();
        for longest_ms in [100, 200, 400, 800, 1_600, 3_200, 5_000, 5_000] {
            let pause = backoff.next_delay();
            let longest = Duration::from_millis(longest_ms);
            assert!(pause >= longest / 2 && pause <= longest, "{pause:?}");
        }
        backoff.reset();
        assert!(backoff.next_delay() <= DELAY_MIN);
    }
}
