//! Remembers whom a partition has throttled, so that their further commands cost no log entry.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use processing_unit::units::{Called, Throttled};
use uuid::Uuid;

/// After a wait, one command tests whether the throttle still applies. Without its reply, the next may follow after this long.
const PROBE_INTERVAL: Duration = Duration::from_millis(100);
/// Beyond this number, the throttle that ends first is forgotten. The partition still enforces it.
const THROTTLES_MAX: usize = 128;

/// A command's caller and entity.
type Parties = (Uuid, Uuid);

const fn keys((caller, entity): Parties) -> [(Throttled, Uuid); 3] {
    [
        (Throttled::Caller, caller),
        (Throttled::Entity, entity),
        (Throttled::Unit, Uuid::nil()),
    ]
}

/// The times until which one partition refuses a unit's commands.
#[derive(Debug, Default)]
pub(super) struct Throttles(BTreeMap<(Throttled, Uuid), Instant>);

impl Throttles {
    /// The error says who must wait, and for how many ms.
    pub(super) fn admit(&mut self, parties: Parties, now: Instant) -> Result<(), (Throttled, u64)> {
        for key in keys(parties) {
            if let Some(&until) = self.0.get(&key)
                && until > now
            {
                return Err((key.0, (until - now).as_millis() as u64 + 1));
            }
        }
        for key in keys(parties) {
            // Only a steady stream of commands needs a probe.
            if self
                .0
                .remove(&key)
                .is_some_and(|until| now < until + PROBE_INTERVAL)
            {
                self.0.insert(key, now + PROBE_INTERVAL);
            }
        }
        Ok(())
    }

    pub(super) fn record(&mut self, parties: Parties, called: &Called, now: Instant) {
        for key in keys(parties) {
            match called.outcome.throttled() {
                Some(who) if who == key.0 => self
                    .0
                    .insert(key, now + Duration::from_millis(called.wait_ms)),
                _ => self.0.remove(&key),
            };
        }
        if self.0.len() > THROTTLES_MAX
            && let Some((&first, _)) = self.0.iter().min_by_key(|(_, until)| **until)
        {
            self.0.remove(&first);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_throttled_party_waits_and_then_one_command_probes() {
        let ([one, other], now) = ([1, 2].map(Uuid::from_u128), Instant::now());
        for (who, expected) in [
            (Throttled::Caller, [false, true]),
            (Throttled::Entity, [true, false]),
            (Throttled::Unit, [false, false]),
        ] {
            let mut throttles = Throttles::default();
            let called = Called {
                outcome: who.outcome(),
                fuel: 0,
                wait_ms: 300,
            };
            throttles.record((one, one), &called, now);
            let admitted =
                [(one, other), (other, one)].map(|parties| throttles.admit(parties, now).is_ok());
            assert_eq!(admitted, expected);
            let later = now + Duration::from_millis(300);
            assert_eq!(throttles.admit((one, one), later), Ok(()));
            assert_eq!(throttles.admit((one, one), later), Err((who, 101)));
        }
    }
}
