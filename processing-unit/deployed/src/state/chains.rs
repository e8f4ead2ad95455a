//! Ends endless chains of timers, messages and requests, and lets long ones finish.
//!
//! A task divides its *allowance* among the tasks that it causes, which needs no state. But a side message takes half of it and
//! wastes that. So a branch that has run out continues as a *long chain*: its tasks count their steps, and each partition counts
//! the tasks that the chain causes there. Once a chain exceeds a partition's limits, all its long branches there fail.

use std::collections::BTreeMap;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};

use crate::limits::{CHAIN_MAX, LONG_CHAIN_TASKS_MAX};

/// A long chain may cause this many tasks while it advances by `WINDOW_STEPS`. That stops exponential growth before it fills the backlog.
const WINDOW_TASKS_MAX: u32 = 1_024;
const WINDOW_STEPS: u32 = 8;
/// The long chains that a partition tracks for a unit. The least recently used one goes first; its steps remain limited.
const TRACKED_MAX: usize = 1_024;
/// IDs are short, so one that was idle for this long is taken to be another chain's.
const IDLE_MS_MAX: u64 = 600_000;

// A task's `allowance` field packs three values. The counter is the allowance up to `CHAIN_MAX`, and counts steps above it.
const COUNTER: u32 = 2 * CHAIN_MAX - 1;
const FOLLOWS_REQUEST: u32 = COUNTER + 1;
/// The chain's random ID. It is 0 in a chain's first task, and below `LEVEL_UNIT_CHANGES`.
const ID: u32 = !(COUNTER | FOLLOWS_REQUEST);

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct Usage {
    last_at_ms: u64,
    tasks: u32,
    window_step: u32,
    window_tasks: u32,
}

/// A task's effect on its chain. It counts only once it is recorded, so a task that must wait uses up nothing.
pub(super) struct Step {
    /// The `allowance` field of the tasks that it causes.
    pub(super) allowance: u32,
    usage: Option<Usage>,
}

impl Step {
    pub(super) const fn within(allowance: u32) -> Self {
        Self {
            allowance,
            usage: None,
        }
    }
}

/// Gives a chain an ID, unless it has one.
pub(super) fn with_id(allowance: u32, random: impl FnOnce() -> u128) -> u32 {
    match allowance & ID {
        0 => allowance | ((random() as u32) << ID.trailing_zeros()),
        _ => allowance,
    }
}

/// A unit's long chains in one partition, by ID.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Chains(BTreeMap<u32, Usage>);

impl Chains {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Checks a task that causes `caused` others, including `requests` to entities. `None` if it must fail.
    pub(super) fn check(
        &mut self,
        now: Timestamp,
        allowance: u32,
        caused: u32,
        requests: u32,
    ) -> Option<Step> {
        let (id, counter) = (allowance & ID, allowance & COUNTER);
        let chain = (allowance & !COUNTER) | if requests > 0 { FOLLOWS_REQUEST } else { 0 };
        if (caused..=CHAIN_MAX).contains(&counter) {
            // A request has two branches: its handler and its reply.
            return Some(Step::within(
                chain | ((counter - caused) / (caused + requests).max(1)),
            ));
        }
        let (step, now_ms) = (counter.max(CHAIN_MAX) + 1, now.as_millis());
        let known = self
            .0
            .get(&id)
            .filter(|usage| now_ms < usage.last_at_ms + IDLE_MS_MAX);
        let mut usage = known.copied().unwrap_or_default();
        if step.abs_diff(usage.window_step) >= WINDOW_STEPS {
            (usage.window_step, usage.window_tasks) = (step, 0);
        }
        usage.last_at_ms = now_ms;
        usage.tasks += caused;
        usage.window_tasks += caused;
        // Earlier levels gave both branches of a request the whole allowance, so these may be as wide as they could be then.
        let window_max = if allowance & FOLLOWS_REQUEST == 0 {
            WINDOW_TASKS_MAX
        } else {
            CHAIN_MAX
        };
        if step > COUNTER || usage.tasks > LONG_CHAIN_TASKS_MAX || usage.window_tasks > window_max {
            usage.tasks = LONG_CHAIN_TASKS_MAX;
            self.insert(id, usage);
            return None;
        }
        Some(Step {
            allowance: chain | step,
            usage: Some(usage),
        })
    }

    pub(super) fn record(&mut self, step: &Step) {
        if let Some(usage) = step.usage {
            self.insert(step.allowance & ID, usage);
        }
    }

    fn insert(&mut self, id: u32, usage: Usage) {
        if self.0.len() >= TRACKED_MAX
            && !self.0.contains_key(&id)
            && let Some((&oldest, _)) = self.0.iter().min_by_key(|(_, known)| known.last_at_ms)
        {
            self.0.remove(&oldest);
        }
        self.0.insert(id, usage);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    /// Runs an endless chain, in which `branches` of each step's tasks continue. Returns the number of successful steps.
    fn steps(chains: &mut Chains, id: u128, [caused, requests, branches]: [u32; 3]) -> u32 {
        let (mut queue, mut done) = (VecDeque::from([with_id(CHAIN_MAX, || id)]), 0);
        while let Some(allowance) = queue.pop_front() {
            if let Some(step) = chains.check(Timestamp::ZERO, allowance, caused, requests) {
                chains.record(&step);
                queue.extend((0..branches).map(|_| step.allowance));
                done += 1;
                assert!(done * caused <= CHAIN_MAX + LONG_CHAIN_TASKS_MAX);
            }
        }
        done
    }

    #[test]
    fn every_chain_ends_and_a_narrow_one_gets_a_thousand_steps() {
        let chains = &mut Chains::default();
        for (id, exponential) in (1..).zip([[2, 0, 2], [64, 0, 64], [1, 1, 2]]) {
            assert!(steps(chains, id, exponential) * exponential[0] <= 3 * CHAIN_MAX);
        }
        for (id, narrow) in (10..).zip([[1, 0, 1], [2, 1, 1], [16, 0, 1]]) {
            assert!(steps(chains, id, narrow) > 1_000);
        }
        assert!(steps(chains, 20, [1, 1, 1]) >= CHAIN_MAX);
    }
}
