//! What the waiting page computes from a room's marker, as in `queue.js` and `queueposition.js`.

use std::time::Duration;

use serde::Deserialize;
use sha2::{Digest as _, Sha256};

const CHUNK_RANKS: u32 = 256;
pub(super) const POLL_FRONT_S: f64 = 2.0;
const POLL_STILL_S: f64 = 5.0;
const POLL_IDLE_S: f64 = 10.0;
const POLL_MOST_S: f64 = 30.0;
const SHOP_AHEAD_S: f64 = 10.0;

#[derive(Clone, Copy, Debug, Deserialize)]
pub(super) struct Place {
    pub(super) number: u32,
    pub(super) rank: Option<u32>,
}

#[derive(Clone, Debug, Deserialize)]
pub(super) struct Marker {
    pub(super) state: String,
    pub(super) next_rank: u32,
    pub(super) seed: Option<String>,
    opens_at: Option<jiff::Timestamp>,
    gone: Vec<u32>,
    rate_per_minute: u32,
    unsold: u32,
    passes_free: u32,
    passes_open_max: u32,
    pass_seconds: u32,
    early: u32,
}

impl Marker {
    /// The rank of each early entry, by its number.
    pub(super) fn drawn_ranks(&self) -> Vec<u32> {
        let digits = self.seed.as_deref().unwrap_or_default().as_bytes();
        let byte = |pair| u8::from_str_radix(str::from_utf8(pair).ok()?, 16).ok();
        let seed: Vec<u8> = digits.chunks(2).filter_map(byte).collect();
        let prefix = Sha256::new_with_prefix("spacegrid room score").chain_update(seed);
        let mut numbers: Vec<u32> = (0..self.early).collect();
        numbers.sort_by_cached_key(|number| {
            prefix.clone().chain_update(number.to_be_bytes()).finalize()
        });
        let mut ranks = vec![0; numbers.len()];
        for (rank, number) in (0..).zip(numbers) {
            ranks[number as usize] = rank;
        }
        ranks
    }

    fn ahead(&self, rank: u32) -> u32 {
        let chunks = (rank / CHUNK_RANKS).saturating_sub(self.next_rank / CHUNK_RANKS);
        let gone = self.gone.iter().take(chunks as usize).sum();
        rank.saturating_sub(self.next_rank).saturating_sub(gone)
    }

    /// The shortest and the longest wait in seconds.
    fn wait_s(&self, rank: u32) -> Option<(f64, f64)> {
        let turns = self.ahead(rank) + 1;
        let by_rate = f64::from(turns) * 60.0 / f64::from(self.rate_per_minute);
        let rounds = turns
            .saturating_sub(self.passes_free)
            .div_ceil(self.passes_open_max.max(1));
        let longest = by_rate.max(f64::from(rounds) * f64::from(self.pass_seconds));
        (self.state == "moving" && turns <= self.unsold).then_some((by_rate, longest))
    }

    pub(super) fn leads_to_shop(&self, rank: u32) -> bool {
        rank < self.next_rank || self.wait_s(rank).is_some_and(|wait| wait.1 <= SHOP_AHEAD_S)
    }

    /// The mean time until the next poll.
    pub(super) fn poll_interval(&self, rank: Option<u32>) -> Duration {
        let is_near = rank.is_some_and(|rank| self.ahead(rank) < self.rate_per_minute.max(60));
        let seconds = match rank.and_then(|rank| self.wait_s(rank)) {
            Some((shortest, _)) => (shortest / 4.0).min(POLL_MOST_S),
            None if is_near => POLL_STILL_S,
            None => self.opens_at.map_or(POLL_IDLE_S, |at| {
                at.duration_since(jiff::Timestamp::now())
                    .as_secs_f64()
                    .min(POLL_IDLE_S)
            }),
        };
        Duration::from_secs_f64(seconds.max(POLL_FRONT_S))
    }
}
