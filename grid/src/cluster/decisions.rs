//! An operator's decisions about halted partitions, and the conditions under which they are safe. Pure.
//!
//! A replica that applied an entry may have acknowledged its commands. So a skip needs every voter to have halted at the same step.

use grid_core::directives::Step;
use grid_core::{PartitionId, Timestamp};
use serde::{Deserialize, Serialize};

use super::elastic::Policy;
use crate::health::status::NodeReport;
use crate::node_id::NodeId;
use crate::replica::halt::Halt;

/// The policy keeps this many decisions, and then drops the oldest.
pub(crate) const DECISIONS_MAX: usize = 256;

/// What to do about the entry at which a partition has halted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Remedy {
    /// Apply the entry again, usually on a fixed build.
    Retry,
    /// Apply the entry without the step that failed.
    Skip {
        /// Skip even if the command may have been acknowledged: a voter does not answer, or has failed only in a replay.
        accept_data_loss: bool,
    },
}

/// A committed decision, which every halted replica of the partition follows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    /// The serial of the policy that first had this decision.
    pub serial: u64,
    /// The halted partition.
    pub partition: PartitionId,
    /// The entry's log index.
    pub index: u64,
    /// The skipped step; `None` for a retry.
    pub skip: Option<Step>,
    /// See [`Halt::description`].
    pub description: String,
    /// The voters that did not answer.
    pub absent: Vec<NodeId>,
    /// When the decision was made.
    pub at: Timestamp,
}

impl Decision {
    pub(crate) fn is_new_to(&self, halt: &Halt) -> bool {
        self.index == halt.index && self.serial > halt.after_decision
    }
}

/// Adds a decision to the policy. `reports` must be newer than `policy`.
///
/// # Errors
/// The reason why the decision is not possible, for the operator.
pub(super) fn decide(
    policy: &mut Policy,
    (partition, index, remedy): (PartitionId, u64, Remedy),
    reports: &[NodeReport],
    at: Timestamp,
) -> Result<Decision, String> {
    let replica_on = |node: NodeId| {
        let report = reports.iter().find(|report| report.node_id == node)?;
        report.status.as_ref()?.replica(partition)
    };
    let replicas = || {
        reports
            .iter()
            .filter_map(|report| replica_on(report.node_id))
    };
    let latest = policy
        .decisions
        .iter()
        .rfind(|earlier| (earlier.partition, earlier.index) == (partition, index));
    let is_undecided =
        |halt: &&Halt| halt.index == index && latest.is_none_or(|earlier| !earlier.is_new_to(halt));
    let Some(halt) = replicas().find_map(|replica| replica.halt.as_ref().filter(is_undecided))
    else {
        // The request may be a repetition whose first answer was lost.
        let same = latest.filter(|earlier| earlier.skip.is_none() == (remedy == Remedy::Retry));
        return same.cloned().ok_or_else(|| format!("partition {partition} is not halted at entry {index}; `grid doctor` shows its state"));
    };
    let mut absent = Vec::new();
    if let Remedy::Skip { accept_data_loss } = remedy {
        if halt.step == Step::Other {
            return Err(format!(
                "{} cannot be skipped; install a fixed build, and retry the entry",
                halt.description
            ));
        }
        let voters: std::collections::BTreeSet<NodeId> = replicas()
            .flat_map(|replica| replica.voters.clone())
            .collect();
        for node in voters {
            match replica_on(node) {
                None => absent.push(node),
                Some(replica) if replica.applied_index >= index => {
                    return Err(format!(
                        "node {node} has applied entry {index}, so it must not be skipped; the halted replicas are rebuilt from that node"
                    ));
                }
                Some(replica)
                    if replica
                        .halt
                        .as_ref()
                        .filter(is_undecided)
                        .is_some_and(|own| own.step == halt.step) => {}
                Some(_) => {
                    return Err(format!(
                        "node {node} has not failed at the same step of entry {index} yet; try again in a moment"
                    ));
                }
            }
        }
        if !accept_data_loss
            && replicas().any(|replica| replica.halt.as_ref().is_some_and(|halt| halt.is_replay))
        {
            return Err(format!(
                "entry {index} failed in a replay, so an earlier build may have acknowledged it; go back to that build and retry the entry, or pass --accept-data-loss"
            ));
        }
        if let Some(node) = absent.first().filter(|_| !accept_data_loss) {
            return Err(format!(
                "node {node} does not answer, and may have acknowledged entry {index}; start it, or pass --accept-data-loss"
            ));
        }
    }
    let decision = Decision {
        serial: policy.serial + 1,
        partition,
        index,
        skip: (remedy != Remedy::Retry).then_some(halt.step),
        description: halt.description.clone(),
        absent,
        at,
    };
    if policy.decisions.len() >= DECISIONS_MAX {
        policy.decisions.pop_front();
    }
    policy.decisions.push_back(decision.clone());
    Ok(decision)
}
