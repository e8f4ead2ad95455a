//! Group commit for logins. A log entry with one command costs the nodes many times as much as that command, so during a wave of
//! logins, each command waits for the next tick of the wall clock. The commands of all gateways then share entries, packets and
//! disk syncs, and leave the time between ticks to holds and bids.

use std::time::Duration;

use gateway::convert::now;
use parking_lot::Mutex;

/// The period of the ticks. A login has two commands, so it waits at most twice this long.
const TICK_MS: u64 = 100;
/// Below this rate at one gateway, too few commands would share a tick, and none waits.
const BATCHED_FROM_PER_S: u32 = 30;

#[derive(Debug, Default)]
pub(crate) struct LoginBatching(Mutex<Counts>);

/// The commands of one second, and of the second before it.
#[derive(Debug, Default)]
struct Counts {
    second: u64,
    current: u32,
    previous: u32,
}

impl LoginBatching {
    /// Waits until the caller should send its command.
    pub(crate) async fn wait(&self) {
        if let Some(ms) = self.delay_ms(now().as_millis()) {
            tokio::time::sleep(Duration::from_millis(ms)).await;
        }
    }

    fn delay_ms(&self, now_ms: u64) -> Option<u64> {
        let (mut counts, second) = (self.0.lock(), now_ms / 1_000);
        if second != counts.second {
            let is_next = second == counts.second + 1;
            counts.previous = if is_next { counts.current } else { 0 };
            counts.second = second;
            counts.current = 0;
        }
        counts.current = counts.current.saturating_add(1);
        let is_wave = counts.current.max(counts.previous) > BATCHED_FROM_PER_S;
        is_wave.then_some(TICK_MS - now_ms % TICK_MS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_wait_for_a_common_tick_only_during_a_wave() {
        let batching = LoginBatching::default();
        for _ in 0..BATCHED_FROM_PER_S {
            assert_eq!(batching.delay_ms(7_000), None);
        }
        let delays = [7_001, 7_009, 8_002, 9_000].map(|now_ms| batching.delay_ms(now_ms));
        assert_eq!(
            delays,
            [
                Some(TICK_MS - 1),
                Some(TICK_MS - 9),
                Some(TICK_MS - 2),
                None
            ]
        );
    }
}
