//! Plants panics in a command, a deadline, a message and a job result, and plays the operator who skips them.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use grid::Remedy;
use grid_core::directives::Step;
use grid_core::planted_panic;

use crate::cluster::Cluster;
use crate::plan::Plan;
use crate::random::Random;
use crate::requests::{Operation, Request};

/// The message of a planted panic.
pub(crate) const PLANTED_MESSAGE: &str = "a test planted this panic";
/// The time between the operator's checks, in simulated milliseconds.
const PAUSE_MS: (u64, u64) = (100, 600);
/// The range of the key of the command that panics. The commands that set up the workload come before it.
const COMMAND_KEYS: (u64, u64) = (30, 80);
/// The chance that the operator retries an entry, which fails again.
const RETRY_PERCENT: u64 = 15;
/// Request IDs from here on belong to the operator, whose responses appear only in the trace.
const FIRST_REQUEST_ID: u64 = 1 << 59;

pub(crate) struct Panics {
    random: Random,
    next_ms: u64,
    is_fixed: Arc<AtomicBool>,
}

impl Panics {
    /// Except for the command, the first step of each kind panics, because no replica can have applied it yet.
    pub(crate) fn plant(plan: &Plan) -> Self {
        let mut random = Random::new(plan.seed, 72);
        let command = u128::from(random.between(COMMAND_KEYS.0, COMMAND_KEYS.1));
        let (has_message, has_job) = (random.chance(50), random.chance(50));
        let (deadline, message, job) = (OnceLock::new(), OnceLock::new(), OnceLock::new());
        let is_fixed = Arc::new(AtomicBool::new(false));
        let has_fix = Arc::clone(&is_fixed);
        planted_panic::plant(move |step, body| match step {
            _ if has_fix.load(Ordering::Relaxed) => false,
            Step::Command(key) => key.0 == command,
            Step::Deadline(entity) => *deadline.get_or_init(|| entity) == entity,
            Step::Message { from, to, .. } => {
                has_message
                    && *message.get_or_init(|| (from, to, body.to_vec()))
                        == (from, to, body.to_vec())
            }
            Step::JobResult(key) => has_job && *job.get_or_init(|| key) == key,
            Step::Other => false,
        });
        Self {
            random,
            next_ms: 0,
            is_fixed,
        }
    }

    /// Installs the fix on all nodes at once.
    pub(crate) fn fix(&self) {
        self.is_fixed.store(true, Ordering::Relaxed);
    }

    /// Requests a decision on each halted replica of a random node. The grid rejects a skip until all voters have halted.
    pub(crate) fn act(&mut self, cluster: &mut Cluster<'_>, now_ms: u64, is_healed: bool) {
        if now_ms < self.next_ms {
            return;
        }
        self.next_ms = now_ms + self.random.between(PAUSE_MS.0, PAUSE_MS.1);
        let up = cluster.up();
        let node = self.random.pick(&up).copied();
        let Some((node, client)) = node.and_then(|node| Some((node, cluster.client(node)?))) else {
            return;
        };
        // A planted panic never lets a replica pass, so no data is lost. But a replica that has crashed cannot know that.
        let accept_data_loss = is_healed || up == cluster.node_ids();
        for replica in client.status().replicas {
            let Some(halt) = replica.halt else { continue };
            let remedy = match self.random.chance(RETRY_PERCENT) {
                true => Remedy::Retry,
                false => Remedy::Skip { accept_data_loss },
            };
            let request = Request {
                request_id: FIRST_REQUEST_ID + now_ms,
                partition: replica.partition,
                operation: Operation::ResolveHalt(halt.index, remedy),
            };
            cluster.submit(node, request);
        }
    }
}
