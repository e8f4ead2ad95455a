//! Plans leadership transfers under the placement policy: first those that its preferences demand, then those that even out the
//! weights. Pure.
//!
//! Every transfer for balance lowers the sum of the squares of the nodes' loads, so a plan ends, and the next plan is empty until
//! the policy or the grid changes.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use grid_core::PartitionId;
use serde::{Deserialize, Serialize};

use crate::cluster::ClusterMap;
use crate::cluster::elastic::policy::{Policy, Rank};
use crate::leadership::balance::{self, Led, View};
use crate::node_id::NodeId;

/// Why a leadership is transferred.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TransferReason {
    /// The current leader is set never to lead.
    NeverLeads,
    /// The current leader is outside the preferred zones.
    LeaderZone,
    /// A hot dedicated sale gets its leader, or that node gives up another partition.
    Dedicated,
    /// The current leader leads more than its share, by weight.
    Balance,
}

/// One planned leadership transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transfer {
    /// The partition whose leadership moves.
    pub partition: PartitionId,
    /// The current leader.
    pub from: NodeId,
    /// The intended leader.
    pub to: NodeId,
    /// Why the planner chose this transfer.
    pub reason: TransferReason,
}

/// The gain of moving `weight` between nodes with these loads; `None` if it is not worth a move. The margin of a quarter keeps a
/// heavy partition from moving for a small gain. For the weight 1, the loads must differ by two.
pub(crate) fn gain(weight: u32, from: u32, to: u32) -> Option<u64> {
    let difference = from
        .checked_sub(to)
        .filter(|difference| *difference > weight + weight / 4)?;
    Some(u64::from(weight) * u64::from(difference - weight))
}

struct Planner<'a> {
    policy: &'a Policy,
    led: Vec<Led>,
    loads: BTreeMap<NodeId, u32>,
    transfers: Vec<Transfer>,
}

/// Returns transfers in execution order. There are none for balance while the view has obstacles or the policy is frozen.
pub(crate) fn plan(view: &View, map: &ClusterMap, policy: &Policy) -> Vec<Transfer> {
    let mut planner = Planner {
        policy,
        led: view.led.clone(),
        loads: view.nodes.iter().map(|node| (*node, 0)).collect(),
        transfers: Vec::new(),
    };
    for group in &mut planner.led {
        *planner.loads.entry(group.leader).or_insert(0) += policy.weight(group.partition);
        let rank = |node: &NodeId| policy.rank(map, group.partition, *node);
        let best = group
            .candidates
            .iter()
            .chain([&group.leader])
            .map(rank)
            .min();
        group.candidates.retain(|node| Some(rank(node)) == best);
    }
    planner.follow_preferences(map);
    if view.obstacles.is_empty() && !policy.is_frozen {
        // Each round narrows a gap. The bound only limits the work of one plan.
        for _ in 0..view.led.len() {
            if !planner.move_heavy() && !planner.move_light(view) {
                break;
            }
        }
    }
    planner.transfers
}

impl Planner<'_> {
    fn load(&self, node: NodeId) -> u32 {
        self.loads.get(&node).copied().unwrap_or(0)
    }

    fn transfer(&mut self, partition: PartitionId, to: NodeId, reason: TransferReason) {
        let Some(group) = self
            .led
            .iter_mut()
            .find(|group| group.partition == partition)
        else {
            return;
        };
        let from = std::mem::replace(&mut group.leader, to);
        group.candidates.remove(&to);
        if reason == TransferReason::Balance {
            group.candidates.insert(from);
        }
        let weight = self.policy.weight(partition);
        *self.loads.entry(from).or_insert(weight) -= weight;
        *self.loads.entry(to).or_insert(0) += weight;
        self.transfers.push(Transfer {
            partition,
            from,
            to,
            reason,
        });
    }

    fn follow_preferences(&mut self, map: &ClusterMap) {
        let mut groups = self.led.clone();
        groups.sort_by_key(|group| Reverse(self.policy.weight(group.partition)));
        for group in groups {
            let rank = |node: NodeId| self.policy.rank(map, group.partition, node);
            let candidates = group.candidates.iter().copied();
            let better = candidates.filter(|node| rank(*node) < rank(group.leader));
            let Some(to) = better.min_by_key(|node| self.load(*node)) else {
                continue;
            };
            let reason = match (rank(group.leader), rank(to)) {
                (Rank::Never, _) => TransferReason::NeverLeads,
                (Rank::OtherZone, Rank::Preferred) => TransferReason::LeaderZone,
                // The sale would lose its leader for a moment just as it opens.
                (_, Rank::Pinned) if self.policy.is_frozen => continue,
                _ => TransferReason::Dedicated,
            };
            self.transfer(group.partition, to, reason);
        }
    }

    /// Plans the transfer of a busy partition that gains most.
    fn move_heavy(&mut self) -> bool {
        let heavy = self
            .led
            .iter()
            .filter(|group| self.policy.weight(group.partition) > 1);
        let options = heavy.flat_map(|group| group.candidates.iter().map(move |to| (group, *to)));
        let gains = options.filter_map(|(group, to)| {
            let gain = gain(
                self.policy.weight(group.partition),
                self.load(group.leader),
                self.load(to),
            )?;
            Some((Reverse(gain), group.partition, to))
        });
        let best = gains.min();
        if let Some((_, partition, to)) = best {
            self.transfer(partition, to, TransferReason::Balance);
        }
        best.is_some()
    }

    /// Plans one chain of transfers of quiet partitions.
    fn move_light(&mut self, view: &View) -> bool {
        let light = self
            .led
            .iter()
            .filter(|group| self.policy.weight(group.partition) == 1);
        let light: Vec<Led> = light.cloned().collect();
        let chain = balance::chain(&view.nodes, &light, &self.loads);
        for step in chain.iter().flatten() {
            self.transfer(step.partition, step.to, TransferReason::Balance);
        }
        chain.is_some()
    }
}
