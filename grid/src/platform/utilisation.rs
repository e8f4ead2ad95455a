//! How short of processor time a node is. Batching saves processor time and adds latency, so only a busy node waits for batches.
//!
//! A partition's log is ordered and applied by one task at a time, so one on-sale can reach its limit while most threads idle.
//! Tasks move between threads, so no single thread shows that. Instead, the threads' total time is divided among the partitions by
//! their commands. The busiest partition's time counts as one thread's, if it exceeds the threads' mean.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use grid_core::PartitionId;
use parking_lot::Mutex;

use super::monotonic_now;

/// Below this utilisation, a node delays nothing for the sake of batching.
pub(crate) const BUSY_UTILISATION: f64 = 0.3;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(50);
/// A sample's weight in the average is its length divided by this.
const WINDOW: Duration = Duration::from_millis(200);
/// A sample counts as having at least this many commands, so that a stray one does not get all of the node's time.
const SAMPLE_COMMANDS_MIN: usize = 16;

/// The share of time in which the runtime's threads work or wait for a processor. It is sampled on demand.
#[derive(Debug, Default)]
pub struct Utilisation(Mutex<Average>);

#[derive(Debug, Default)]
struct Average {
    /// The time of the last sample, and the threads' total busy time until then.
    sampled: Option<(Instant, Duration)>,
    /// The commands proposed since the last sample.
    commands: BTreeMap<PartitionId, usize>,
    share: f64,
}

impl Average {
    /// The busiest partition's fraction of the sample's commands.
    fn take_busiest_fraction(&mut self) -> f64 {
        let commands = std::mem::take(&mut self.commands);
        let total: usize = commands.values().sum();
        let most = commands.into_values().max().unwrap_or(0);
        most as f64 / total.max(SAMPLE_COMMANDS_MIN) as f64
    }

    fn update(
        &mut self,
        now: Instant,
        workers: impl FnOnce() -> usize,
        busy_time: impl FnOnce(Duration) -> Duration,
    ) -> f64 {
        let Some((then, busy_then)) = self.sampled else {
            self.sampled = Some((now, busy_time(Duration::ZERO)));
            return self.share;
        };
        let elapsed = now.saturating_duration_since(then);
        if elapsed >= SAMPLE_INTERVAL {
            let busy = busy_time(busy_then);
            let busy_threads = busy.saturating_sub(busy_then).div_duration_f64(elapsed);
            let fraction = self.take_busiest_fraction().max(1.0 / workers() as f64);
            let share = (busy_threads * fraction).min(1.0);
            self.share += (share - self.share) * elapsed.div_duration_f64(WINDOW).min(1.0);
            self.sampled = Some((now, busy));
        }
        self.share
    }
}

impl Utilisation {
    /// The recent average, from 0 to 1.
    pub fn share(&self) -> f64 {
        self.0.lock().update(monotonic_now(), workers, busy_time)
    }

    /// Counts the commands of an entry that this node proposes, and returns [`Self::share`].
    pub(crate) fn record_entry(&self, partition: PartitionId, commands: usize) -> f64 {
        let mut average = self.0.lock();
        *average.commands.entry(partition).or_default() += commands;
        average.update(monotonic_now(), workers, busy_time)
    }
}

/// One in a simulation.
fn workers() -> usize {
    tokio::runtime::Handle::current().metrics().num_workers()
}

/// The sum over the worker threads.
#[cfg(not(feature = "sim"))]
fn busy_time(_before: Duration) -> Duration {
    let metrics = tokio::runtime::Handle::current().metrics();
    (0..metrics.num_workers())
        .map(|worker| metrics.worker_total_busy_duration(worker))
        .sum()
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
    fn one_hot_partition_makes_a_node_with_idle_threads_busy() {
        let share = |threads: usize, commands: &[usize]| {
            let start = Instant::now();
            let mut average = Average {
                sampled: Some((start, Duration::ZERO)),
                commands: (0..)
                    .map(PartitionId)
                    .zip(commands.iter().copied())
                    .collect(),
                share: 0.0,
            };
            average.update(start + WINDOW, || threads, |_| WINDOW)
        };
        assert_eq!(share(8, &[900]), 1.0);
        assert_eq!(share(8, &[300, 900]), 0.75);
        for commands in [&[900_usize; 16][..], &[1], &[]] {
            assert_eq!((share(1, commands), share(8, commands)), (1.0, 0.125));
        }
    }

    #[test]
    fn the_average_follows_the_load_and_forgets_it_after_a_pause() {
        let (mut average, start) = (Average::default(), Instant::now());
        let ms = Duration::from_millis;
        let samples = [(0, 900), (10, 910), (50, 950), (150, 1_050), (1_150, 1_050)];
        let shares = samples.map(|(at, busy)| average.update(start + ms(at), || 1, |_| ms(busy)));
        assert_eq!(shares, [0.0, 0.0, 0.25, 0.625, 0.0]);
    }
}
