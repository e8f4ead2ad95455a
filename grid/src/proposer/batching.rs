//! Decides when the proposer sends the next entry.
//!
//! An entry has a fixed cost on every replica: a write, a sync, messages and wake-ups. So commands accumulate while an entry is
//! in flight. A busy node lets them accumulate longer: its partitions propose together, in *rounds*, so that one write for each
//! peer and one sync serve all of them.
//!
//! The spacing of rounds grows with the commit latency, with the node's utilisation, and with the number of partitions that have
//! a steady flow of commands (a *stream*). It is bounded, because it adds to a buyer's latency. A large batch is proposed at once,
//! and so is a lone command on an idle partition.
//!
//! With distant replicas, waiting for the entry in flight would cost a second round trip. There, entries follow each other at a
//! fraction of the round trip: see [`Pipeline`].

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::platform::BUSY_UTILISATION;
use grid_core::PartitionId;
use grid_core::entry::ENTRY_COMMANDS_MAX;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, mpsc};

/// Bounds the entries that are proposed but not yet applied. With distant replicas each takes one slot.
pub(super) const IN_FLIGHT_SLOTS: u32 = 32;
/// With near replicas, four entries are in flight at most.
const NEAR_ENTRY_SLOTS: u32 = IN_FLIGHT_SLOTS / 4;
/// The remaining slots cover syncs and jitter.
const ENTRIES_PER_ROUND_TRIP: u32 = 20;
/// Replicas count as distant from this round trip.
const DISTANT_MIN: Duration = Duration::from_millis(4);
/// The same for a busy node, whose own queues lengthen round trips, and which cannot afford more entries for little gain.
const BUSY_DISTANT_MIN: Duration = Duration::from_millis(30);
const DISTANCE_CHECK_PERIOD: Duration = Duration::from_millis(500);
/// A batch of this many commands is proposed as soon as an in-flight slot is free.
const PIPELINED_COMMANDS_MIN: usize = 256;
/// An entry with at least this many commands indicates a stream.
const STREAM_COMMANDS_MIN: usize = 2;
/// The spacing rises from zero at [`BUSY_UTILISATION`] to its full length at this utilisation.
const FULL_SPACING_UTILISATION: f64 = 0.9;
/// The full spacing is one commit latency for each stream on the node, up to this number.
const ENTRY_SPACING_COMMITS_MAX: u32 = 5;
/// The spacing is capped at this duration times the number of streams on the node.
const ENTRY_SPACING_MAX: Duration = Duration::from_millis(8);
/// The most streams that count towards that cap. The product of the two is the most latency that spacing adds.
const STREAMS_COUNTED_MAX: u32 = 4;
/// A partition counts as having a stream for this long after an entry that indicated one.
const STREAM_LIFETIME: Duration = Duration::from_millis(100);

/// The partitions that this node leads and that have a stream of commands.
#[derive(Debug, Default)]
pub(crate) struct EntryPacer(Mutex<Rounds>);

#[derive(Debug, Default)]
struct Rounds {
    /// When each partition last proposed an entry that indicated a stream.
    seen: BTreeMap<PartitionId, Instant>,
    /// The time of the next round.
    next: Option<Instant>,
}

impl EntryPacer {
    /// Returns the earliest time for the partition's next entry, or `None` if no spacing applies. An entry with `commands`
    /// commands is being proposed at `now`, and `delay` is the partition's commit latency.
    pub(super) fn next_round(
        &self,
        partition: PartitionId,
        commands: usize,
        delay: Duration,
        utilisation: f64,
        now: Instant,
    ) -> Option<Instant> {
        let cpu_pressure =
            (utilisation - BUSY_UTILISATION) / (FULL_SPACING_UTILISATION - BUSY_UTILISATION);
        if cpu_pressure <= 0.0 {
            return None;
        }
        let mut rounds = self.0.lock();
        let Rounds { seen, next } = &mut *rounds;
        if commands >= STREAM_COMMANDS_MIN {
            seen.insert(partition, now);
        }
        if next.is_none_or(|next| next <= now) {
            seen.retain(|_, at| now.saturating_duration_since(*at) <= STREAM_LIFETIME);
            let streams = u32::try_from(seen.len()).unwrap_or(u32::MAX);
            let spacing_max = ENTRY_SPACING_MAX * streams.min(STREAMS_COUNTED_MAX);
            let spacing = delay.saturating_mul(streams.min(ENTRY_SPACING_COMMITS_MAX));
            *next = Some(now + spacing_max.min(spacing.mul_f64(cpu_pressure.min(1.0))));
        }
        *next
    }
}

/// Whether a partition's small entries wait for those in flight.
#[derive(Debug, Default)]
pub(super) struct Pipeline {
    /// The time between entries; `None` with near replicas.
    gap: Option<Duration>,
    next_check: Option<Instant>,
    /// From this time the next entry does not wait.
    next_entry: Option<Instant>,
}

impl Pipeline {
    /// Records an entry that is proposed at `now`. `distance` returns the round trip to a majority.
    pub(super) fn record_entry(
        &mut self,
        now: Instant,
        utilisation: f64,
        distance: impl FnOnce() -> Duration,
    ) {
        if self.next_check.is_none_or(|due| due <= now) {
            let threshold = if utilisation < BUSY_UTILISATION {
                DISTANT_MIN
            } else {
                BUSY_DISTANT_MIN
            };
            let distance = distance();
            self.gap = (distance >= threshold).then_some(distance / ENTRIES_PER_ROUND_TRIP);
            self.next_check = Some(now + DISTANCE_CHECK_PERIOD);
        }
        self.next_entry = self.gap.map(|gap| now + gap);
    }

    /// The slots that the next entry takes.
    pub(super) fn slots(&self) -> u32 {
        self.gap.map_or(NEAR_ENTRY_SLOTS, |_| 1)
    }
}

/// Receives submissions into `waiting` until the next entry is due, and calls `taken` with each received chunk. The caller holds
/// that entry's slots of `in_flight`. Returns `false` if the channel or the semaphore is closed.
pub(super) async fn gather<T>(
    submissions: &mut mpsc::Receiver<T>,
    waiting: &mut Vec<T>,
    (in_flight, pipeline): (&Semaphore, &Pipeline),
    not_before: Option<Instant>,
    mut taken: impl FnMut(&[T]),
) -> bool {
    let all_others = IN_FLIGHT_SLOTS - pipeline.slots();
    let mut may_follow = false;
    let spacing = until(not_before);
    tokio::pin!(spacing);
    while waiting.len() < PIPELINED_COMMANDS_MIN {
        let (previous_len, room) = (waiting.len(), ENTRY_COMMANDS_MAX - waiting.len());
        tokio::select! {
            biased;
            acquired = in_flight.acquire_many(all_others), if !may_follow => {
                if acquired.is_err() {
                    return false;
                }
                may_follow = true;
            }
            () = until(pipeline.next_entry), if !may_follow && pipeline.gap.is_some() => may_follow = true,
            () = &mut spacing, if may_follow => return true,
            count = submissions.recv_many(waiting, room) => {
                if count == 0 {
                    return false;
                }
                taken(&waiting[previous_len..]);
            }
        }
    }
    true
}

pub(super) async fn until(time: Option<Instant>) {
    // A timer that is already due would still wait for the next tick of the runtime.
    if let Some(time) = time.filter(|time| *time > crate::platform::monotonic_now()) {
        tokio::time::sleep_until(time.into()).await;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use tokio::sync::OwnedSemaphorePermit;

    use super::*;

    const fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    struct Fixture {
        sender: mpsc::Sender<u32>,
        in_flight: Arc<Semaphore>,
        own: OwnedSemaphorePermit,
        waiting: tokio::task::JoinHandle<(Vec<u32>, Duration)>,
    }

    /// Sets up one waiting command, `others` entries in flight, and `spacing` before the next entry.
    async fn start_gathering(
        others: u32,
        spacing: Option<Duration>,
    ) -> (Fixture, Option<OwnedSemaphorePermit>) {
        let in_flight = Arc::new(Semaphore::new(IN_FLIGHT_SLOTS as usize));
        let take = |count: u32| Arc::clone(&in_flight).acquire_many_owned(count * NEAR_ENTRY_SLOTS);
        let own = take(1).await.expect("it is open");
        let other_entries = match others {
            0 => None,
            _ => take(others).await.ok(),
        };
        let (sender, mut submissions) = mpsc::channel(1024);
        let semaphore = Arc::clone(&in_flight);
        let start = tokio::time::Instant::now();
        let not_before = spacing.map(|spacing| (start + spacing).into_std());
        let waiting = tokio::spawn(async move {
            let mut waiting = vec![0];
            assert!(
                gather(
                    &mut submissions,
                    &mut waiting,
                    (&semaphore, &Pipeline::default()),
                    not_before,
                    |_| ()
                )
                .await
            );
            (waiting, start.elapsed())
        });
        let fixture = Fixture {
            sender,
            in_flight,
            own,
            waiting,
        };
        (fixture, other_entries)
    }

    impl Fixture {
        async fn send(&self, count: usize) {
            for _ in 0..count {
                self.sender.send(1).await.expect("it listens");
            }
        }

        async fn ended(self) -> (usize, Duration) {
            let (waiting, took) = self.waiting.await.expect("it does not panic");
            drop((self.own, self.in_flight));
            (waiting.len(), took)
        }
    }

    #[test]
    fn spacing_needs_a_stream_on_a_busy_node_and_is_bounded() {
        let now = Instant::now();
        let spacing = |commands, delay, utilisation| {
            let next =
                EntryPacer::default().next_round(PartitionId(1), commands, delay, utilisation, now);
            next.unwrap_or(now) - now
        };
        assert_eq!(spacing(STREAM_COMMANDS_MIN - 1, ms(2), 1.0), ms(0));
        assert_eq!(spacing(100, ms(2), BUSY_UTILISATION), ms(0));
        assert_eq!(spacing(100, ms(2), 0.6), ms(1));
        assert_eq!(spacing(STREAM_COMMANDS_MIN, ms(2), 1.0), ms(2));
        assert_eq!(spacing(100, ms(500), 1.0), ENTRY_SPACING_MAX);
    }

    #[test]
    fn streams_of_one_node_share_rounds_whose_spacing_grows_with_their_number() {
        let (streams, start) = (EntryPacer::default(), Instant::now());
        let next = |partition, delay, after| {
            let next = streams.next_round(PartitionId(partition), 100, delay, 1.0, start + after);
            next.map(|next| next - start)
        };
        assert_eq!(next(1, ms(500), ms(0)), Some(ms(8)));
        assert_eq!(next(2, ms(500), ms(5)), Some(ms(8)), "with the first");
        assert_eq!(next(2, ms(500), ms(8)), Some(ms(24)));
        assert_eq!(next(1, ms(4), ms(24)), Some(ms(32)), "a fast node");
        for partition in 3..9 {
            assert_eq!(next(partition, ms(500), ms(30)), Some(ms(32)));
        }
        assert_eq!(next(1, ms(500), ms(40)), Some(ms(72)));
        assert_eq!(next(1, ms(2), ms(72)), Some(ms(82)));
        assert_eq!(next(1, ms(500), ms(200)), Some(ms(208)), "the others ended");
    }

    #[tokio::test(start_paused = true)]
    async fn a_single_command_is_proposed_at_once() {
        let (fixture, _) = start_gathering(0, None).await;
        assert_eq!(fixture.ended().await, (1, ms(0)));
    }

    #[tokio::test(start_paused = true)]
    async fn commands_gather_until_the_entry_in_flight_and_the_spacing_have_ended() {
        let (fixture, other_entries) = start_gathering(1, Some(ms(8))).await;
        tokio::time::sleep(ms(3)).await;
        fixture.send(5).await;
        drop(other_entries);
        tokio::time::sleep(ms(3)).await;
        fixture.send(2).await;
        assert_eq!(fixture.ended().await, (8, ms(8)));

        let (fixture, other_entries) = start_gathering(1, Some(ms(2))).await;
        tokio::time::sleep(ms(5)).await;
        assert!(!fixture.waiting.is_finished(), "an entry is in flight");
        drop(other_entries);
        assert_eq!(fixture.ended().await, (1, ms(5)));
    }

    #[tokio::test(start_paused = true)]
    async fn with_distant_replicas_a_small_batch_does_not_wait_for_the_entry_in_flight() {
        for (distance, utilisation, expected) in [
            (240, 1.0, Some(12)),
            (20, 0.0, Some(1)),
            (20, 1.0, None),
            (1, 0.0, None),
        ] {
            let (start, mut pipeline) = (tokio::time::Instant::now(), Pipeline::default());
            pipeline.record_entry(start.into_std(), utilisation, || ms(distance));
            let in_flight = Semaphore::new((IN_FLIGHT_SLOTS - 2 * pipeline.slots()) as usize);
            let ((_sender, mut submissions), mut waiting) = (mpsc::channel(1), vec![0]);
            let gathering = gather(
                &mut submissions,
                &mut waiting,
                (&in_flight, &pipeline),
                None,
                |_| (),
            );
            let waited = tokio::time::timeout(ms(1_000), gathering)
                .await
                .ok()
                .map(|_| start.elapsed());
            assert_eq!(waited, expected.map(ms), "{distance} ms at {utilisation}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_large_batch_is_proposed_at_once() {
        let (fixture, _other_entries) = start_gathering(1, Some(ms(8))).await;
        fixture.send(PIPELINED_COMMANDS_MIN - 1).await;
        let (count, took) = fixture.ended().await;
        assert_eq!((count, took), (PIPELINED_COMMANDS_MIN, ms(0)));
    }
}
