//! Follows a fluctuating need with a number that changes only after the need has stayed above or below it for a period.

use std::cmp::Ordering;

/// How long the need must stay above or below the current number.
#[derive(Clone, Copy, Debug)]
pub(super) struct Periods {
    pub(super) rise_ms: u64,
    pub(super) fall_ms: u64,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Hysteresis(Option<Trend>);

#[derive(Clone, Copy, Debug)]
struct Trend {
    from: u32,
    direction: Ordering,
    since_ms: u64,
    /// The need since then that was closest to `from`.
    closest: u32,
}

impl Hysteresis {
    /// Returns the next number. It moves only as far as the need has stayed during the whole period.
    pub(super) fn follow(&mut self, current: u32, need: u32, now_ms: u64, periods: Periods) -> u32 {
        let direction = need.cmp(&current);
        let same = self
            .0
            .take()
            .filter(|trend| (trend.from, trend.direction) == (current, direction));
        let mut trend = same.unwrap_or(Trend {
            from: current,
            direction,
            since_ms: now_ms,
            closest: need,
        });
        let (closest, period_ms) = match direction {
            Ordering::Equal => return current,
            Ordering::Greater => (trend.closest.min(need), periods.rise_ms),
            Ordering::Less => (trend.closest.max(need), periods.fall_ms),
        };
        if now_ms.saturating_sub(trend.since_ms) >= period_ms {
            return closest;
        }
        trend.closest = closest;
        self.0 = Some(trend);
        current
    }

    /// The time until the number falls if the need stays low; `None` if the need is not low.
    pub(super) fn falls_in_ms(&self, now_ms: u64, periods: Periods) -> Option<u64> {
        let trend = self.0.filter(|trend| trend.direction == Ordering::Less)?;
        Some((trend.since_ms + periods.fall_ms).saturating_sub(now_ms))
    }
}
