//! Predicts when a disk that fills steadily will reach its reserve.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

const SAMPLE_INTERVAL: Duration = Duration::from_secs(300);
/// Free space must have fallen between all of these samples, so that one large snapshot or copied file is no trend.
const SAMPLES: usize = 4;

/// The latest samples of the free bytes, oldest first.
#[derive(Debug, Default)]
pub(super) struct DiskForecast(VecDeque<(Instant, u64)>);

impl DiskForecast {
    pub(super) fn record(&mut self, now: Instant, free_bytes: u64) {
        if self
            .0
            .back()
            .is_none_or(|(at, _)| now >= *at + SAMPLE_INTERVAL)
        {
            if self.0.len() == SAMPLES {
                self.0.pop_front();
            }
            self.0.push_back((now, free_bytes));
        }
    }

    /// How long `usable_bytes` last at the lowest sampled rate; `None` unless the disk fills steadily.
    pub(super) fn seconds_left(&self, usable_bytes: u64) -> Option<u64> {
        if self.0.len() < SAMPLES {
            return None;
        }
        let intervals = self.0.iter().zip(self.0.iter().skip(1));
        let bytes_per_s = intervals.map(|((from, before), (to, after))| {
            before.saturating_sub(*after) / to.duration_since(*from).as_secs()
        });
        usable_bytes.checked_div(bytes_per_s.min()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seconds_left(free_megabytes: &[u64]) -> Option<u64> {
        let (mut forecast, mut now) = (DiskForecast::default(), Instant::now());
        for free in free_megabytes {
            forecast.record(now, free * 1_000_000);
            forecast.record(now + SAMPLE_INTERVAL / 2, 0);
            now += SAMPLE_INTERVAL;
        }
        forecast.seconds_left(60_000_000)
    }

    #[test]
    fn only_a_steady_loss_of_space_is_a_trend() {
        assert_eq!(seconds_left(&[9_000, 8_700, 8_400]), None);
        assert_eq!(seconds_left(&[10, 9_000, 8_700, 5_000, 4_400]), Some(60));
        assert_eq!(seconds_left(&[9_000, 9_000, 5_000, 4_700]), None);
        assert_eq!(seconds_left(&[9_000, 8_700, 8_400, 8_800]), None);
    }
}
