//! How short of processor time a node is. Batching saves processor time and adds latency, so only a busy node waits for batches.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::monotonic_now;

/// Below this utilisation, a node delays nothing for the sake of batching.
pub(crate) const BUSY_UTILISATION: f64 = 0.3;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(50);
/// A sample's weight in the average is its length divided by this.
const WINDOW: Duration = Duration::from_millis(200);

/// The share of time in which the runtime's threads work or wait for a processor. It is sampled on demand.
#[derive(Debug, Default)]
pub struct Utilisation(Mutex<Average>);

#[derive(Debug, Default)]
struct Average {
    /// The time of the last sample, and a thread's total busy time until then.
    sampled: Option<(Instant, Duration)>,
    share: f64,
}

impl Average {
    fn update(&mut self, now: Instant, busy_time: impl FnOnce(Duration) -> Duration) -> f64 {
        let Some((then, busy_then)) = self.sampled else {
            self.sampled = Some((now, busy_time(Duration::ZERO)));
            return self.share;
        };
        let elapsed = now.saturating_duration_since(then);
        if elapsed >= SAMPLE_INTERVAL {
            let busy = busy_time(busy_then);
            let share = busy
                .saturating_sub(busy_then)
                .div_duration_f64(elapsed)
                .min(1.0);
            self.share += (share - self.share) * elapsed.div_duration_f64(WINDOW).min(1.0);
            self.sampled = Some((now, busy));
        }
        self.share
    }
}

impl Utilisation {
    /// The recent average, from 0 to 1.
    pub fn share(&self) -> f64 {
        self.0.lock().update(monotonic_now(), busy_time)
    }
}

/// The mean over the worker threads.
#[cfg(not(feature = "sim"))]
fn busy_time(_before: Duration) -> Duration {
    let metrics = tokio::runtime::Handle::current().metrics();
    let workers = 0..metrics.num_workers();
    let total: Duration = workers
        .map(|worker| metrics.worker_total_busy_duration(worker))
        .sum();
    total / metrics.num_workers() as u32
}

/// Simulated work takes no time, so the seed decides when a node is busy.
#[cfg(feature = "sim")]
fn busy_time(before: Duration) -> Duration {
    before + WINDOW * (super::random::u64().unwrap_or(0) % 2) as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_average_follows_the_load_and_forgets_it_after_a_pause() {
        let (mut average, start) = (Average::default(), Instant::now());
        let ms = Duration::from_millis;
        let samples = [(0, 900), (10, 910), (50, 950), (150, 1_050), (1_150, 1_050)];
        let shares = samples.map(|(at, busy)| average.update(start + ms(at), |_| ms(busy)));
        assert_eq!(shares, [0.0, 0.0, 0.25, 0.625, 0.0]);
    }
}
