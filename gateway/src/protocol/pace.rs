//! The rate at which a subscriber receives updates that can be merged.
//!
//! There are a few fixed rates rather than one per client, so that all subscribers with the same rate get the same bytes at the
//! same time. A requested rate is rounded down to the next fixed one.

use serde::Deserialize;

/// The available intervals between merged updates, shortest first. Each one adds a publishing pass over a partition's topics.
const UPDATE_INTERVALS_MS: [u64; 5] = [200, 500, 1_000, 2_000, 5_000];
/// Higher requested rates are capped at this one.
const UPDATES_PER_S_MAX: f64 = 1_000.0 / UPDATE_INTERVALS_MS[0] as f64;
/// Lower requested rates are rejected.
const UPDATES_PER_S_MIN: f64 = 1_000.0 / UPDATE_INTERVALS_MS[UPDATE_INTERVALS_MS.len() - 1] as f64;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Pace {
    /// Every event as it happens, and state updates at the gateway's full rate.
    #[default]
    Immediate,
    /// Only the latest state, at the interval with this index in [`UPDATE_INTERVALS_MS`].
    Merged(usize),
    /// Like `Merged`, in the compact form of a state topic. The topic may skip intervals under load.
    Compact(usize),
}

/// The update rate that a client requests.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(transparent)]
pub(super) struct UpdatesPerS(f64);

impl UpdatesPerS {
    /// The fastest pace that does not exceed the requested rate.
    pub(super) fn pace(self) -> Result<Pace, String> {
        let wanted = self.0.min(UPDATES_PER_S_MAX);
        let is_within_rate = |interval_ms: &u64| updates_per_s(*interval_ms) <= wanted;
        let index = UPDATE_INTERVALS_MS.iter().position(is_within_rate);
        index
            .map(Pace::Merged)
            .ok_or_else(|| format!("`updates_per_s` must be at least {UPDATES_PER_S_MIN}"))
    }
}

impl Pace {
    /// The number of paces.
    pub const COUNT: usize = 1 + 2 * UPDATE_INTERVALS_MS.len();

    /// Every pace, in index order.
    pub fn all() -> impl Iterator<Item = Self> {
        let compact = (0..UPDATE_INTERVALS_MS.len()).map(Self::Compact);
        std::iter::once(Self::Immediate)
            .chain(Self::merged())
            .chain(compact)
    }

    /// Every pace at which a stream topic merges updates.
    pub(crate) fn merged() -> impl Iterator<Item = Self> {
        (0..UPDATE_INTERVALS_MS.len()).map(Self::Merged)
    }

    /// This rate with the compact form.
    pub(super) const fn compact(self) -> Self {
        match self {
            Self::Immediate => Self::Compact(0),
            Self::Merged(index) | Self::Compact(index) => Self::Compact(index),
        }
    }

    pub const fn is_compact(self) -> bool {
        matches!(self, Self::Compact(_))
    }

    /// The index in a table of all paces.
    pub fn index(self) -> usize {
        match self {
            Self::Immediate => 0,
            Self::Merged(index) => 1 + index,
            Self::Compact(index) => 1 + UPDATE_INTERVALS_MS.len() + index,
        }
    }

    /// The interval between merged updates, or `None` if updates are not merged.
    pub fn interval_ms(self) -> Option<u64> {
        match self {
            Self::Immediate => None,
            Self::Merged(index) | Self::Compact(index) => UPDATE_INTERVALS_MS.get(index).copied(),
        }
    }

    /// The effective pace for state updates, which are never sent more often than every `state_interval_ms`. A compact pace
    /// rounds that up to a fixed interval, or down to the longest.
    pub fn for_state_updates(self, state_interval_ms: u64) -> Self {
        if let Self::Compact(index) = self {
            let fastest = UPDATE_INTERVALS_MS.partition_point(|ms| *ms < state_interval_ms);
            return Self::Compact(fastest.clamp(index, UPDATE_INTERVALS_MS.len() - 1));
        }
        match self.interval_ms() {
            Some(interval_ms) if interval_ms > state_interval_ms => self,
            _ => Self::Immediate,
        }
    }
}

/// Converts an interval to a rate.
pub(crate) fn updates_per_s(interval_ms: u64) -> f64 {
    1_000.0 / interval_ms.max(1) as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_requested_rate_is_rounded_down_and_bounded() {
        let interval_ms = |requested| UpdatesPerS(requested).pace().map(Pace::interval_ms);
        assert_eq!(interval_ms(2.0), Ok(Some(500)));
        assert_eq!(interval_ms(1.9), Ok(Some(1_000)));
        assert_eq!(interval_ms(UPDATES_PER_S_MAX), Ok(Some(200)));
        assert_eq!(interval_ms(1_000.0), Ok(Some(200)));
        assert_eq!(interval_ms(UPDATES_PER_S_MIN), Ok(Some(5_000)));
        for too_rare in [0.1, 0.0, -1.0] {
            assert!(interval_ms(too_rare).is_err(), "{too_rare}");
        }
    }

    #[test]
    fn every_pace_has_its_own_index() {
        let indexes: Vec<usize> = Pace::all().map(Pace::index).collect();
        assert_eq!(indexes, (0..Pace::COUNT).collect::<Vec<_>>());
    }

    #[test]
    fn seat_updates_are_no_faster_than_the_gateways_interval() {
        let twice_a_second = UpdatesPerS(2.0).pace().expect("not too rare");
        assert_eq!(twice_a_second.for_state_updates(200), twice_a_second);
        assert_eq!(twice_a_second.for_state_updates(500), Pace::Immediate);
        assert_eq!(Pace::Immediate.for_state_updates(200), Pace::Immediate);
        for (gateway_ms, index) in [(200, 1), (600, 2), (60_000, 4)] {
            let pace = twice_a_second.compact().for_state_updates(gateway_ms);
            assert_eq!(pace, Pace::Compact(index));
        }
    }
}
