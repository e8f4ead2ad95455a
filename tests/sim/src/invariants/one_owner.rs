//! Invariant `one_owner`: each slot has one owner per epoch. All nodes have the same cluster map for an epoch; in it, each slot
//! belongs to one partition and each partition to one set of nodes. At the end of the run only those nodes hold the partition.

use std::collections::{BTreeMap, BTreeSet};

use grid::{ClusterMap, META};
use grid_core::{PartitionId, SLOT_COUNT, Slot, SlotLayout};

use super::check::{Invariant, ReplicaState, RunEvent};
use crate::history::History;

#[derive(Default)]
pub(super) struct OneOwner {
    /// The map of each epoch, as first reported by a node.
    maps: BTreeMap<u64, ClusterMap>,
    /// The replica set of each partition, by the partition's own epoch.
    holders: BTreeMap<(PartitionId, u64), Vec<u64>>,
    /// The partition of each slot, by slot epoch.
    owners: BTreeMap<(u64, u16), PartitionId>,
    /// The map epoch of each running node.
    epochs: BTreeMap<u64, u64>,
}

impl OneOwner {
    fn check_map(&mut self, node: u64, map: &ClusterMap) -> Result<(), String> {
        let context = format!("node {node}, map of epoch {}", map.epoch);
        if let Some(before) = self.epochs.insert(node, map.epoch)
            && before > map.epoch
        {
            return Err(format!("{context}: it goes back from epoch {before}"));
        }
        if let Some(known) = self.maps.get(&map.epoch) {
            if known != map {
                return Err(format!("{context}: {map:?}, elsewhere {known:?}"));
            }
            return Ok(());
        }
        map.check().map_err(|error| format!("{context}: {error}"))?;
        self.check_slots(map)
            .map_err(|error| format!("{context}: {error}"))?;
        for (partition, group) in &map.groups {
            let known = self
                .holders
                .entry((*partition, group.epoch))
                .or_insert_with(|| group.replicas.clone());
            if *known != group.replicas {
                return Err(format!(
                    "{context}: partition {partition} is held by {:?} and by {known:?} in its epoch {}",
                    group.replicas, group.epoch
                ));
            }
        }
        self.maps.insert(map.epoch, map.clone());
        Ok(())
    }

    /// At the end of the run, a node holds only the replicas that the latest map assigns to it.
    fn check_held(&self, replicas: &[ReplicaState]) -> Result<(), String> {
        let Some((epoch, map)) = self.maps.last_key_value() else {
            return Ok(());
        };
        let is_wrong = |replica: &&ReplicaState| {
            let group = map.groups.get(&replica.partition);
            group.is_none_or(|group| !group.replicas.contains(&replica.node))
        };
        replicas.iter().find(is_wrong).map_or(Ok(()), |replica| {
            Err(format!(
                "at rest {replica:?} exists contrary to the map of epoch {epoch}"
            ))
        })
    }

    fn check_slots(&mut self, map: &ClusterMap) -> Result<(), String> {
        let layout = SlotLayout::new(map.partitions).ok_or("an impossible number of partitions")?;
        let expected: BTreeSet<PartitionId> = layout.iter().chain([META]).collect();
        let found: BTreeSet<PartitionId> = map.groups.keys().copied().collect();
        if expected != found {
            return Err(format!("its groups are {found:?}"));
        }
        for slot in (0..SLOT_COUNT).filter_map(Slot::new) {
            let owner = layout.owner(slot);
            let key = (map.slots_epoch, slot.number());
            let known = self.owners.entry(key).or_insert(owner);
            if *known != owner {
                return Err(format!("slot {slot} is of {owner} and of {known}"));
            }
        }
        Ok(())
    }
}

impl Invariant for OneOwner {
    fn name(&self) -> &'static str {
        "one_owner"
    }

    fn check(&mut self, _history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        match run_event {
            RunEvent::Map { node, map } => self.check_map(*node, map),
            RunEvent::Crashed { node } => {
                // A map that was not yet synced may be lost in the crash.
                self.epochs.remove(node);
                Ok(())
            }
            RunEvent::Settled { replicas } => self.check_held(replicas),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use grid::{GroupEntry, NodeEntry, NodeState};
    use grid_core::StateHash;

    use super::*;

    fn map(epoch: u64, replicas: &[u64]) -> ClusterMap {
        let node = |number: u64| {
            let entry = NodeEntry {
                peer_address: format!("node-{number}"),
                gateway_address: String::new(),
                zone: String::new(),
                state: NodeState::Active,
                incarnation: number,
                returning: None,
                remove_when_empty: false,
                replaced_by: None,
                rules: 1,
            };
            (number, entry)
        };
        let group = GroupEntry {
            replicas: replicas.to_vec(),
            leaving: Vec::new(),
            settled: true,
            epoch,
        };
        ClusterMap {
            epoch,
            slots_epoch: 1,
            partitions: 1,
            replicas: 3,
            rules: 1,
            nodes: (1..=4).map(node).collect(),
            groups: BTreeMap::from([(PartitionId(0), group.clone()), (META, group)]),
        }
    }

    fn check(run_events: &[RunEvent<'_>]) -> Result<(), String> {
        let (mut owner, history) = (OneOwner::default(), History::default());
        run_events
            .iter()
            .try_for_each(|run_event| owner.check(&history, run_event))
    }

    fn reported(node: u64, map: &ClusterMap) -> RunEvent<'_> {
        RunEvent::Map { node, map }
    }

    #[test]
    fn two_maps_of_one_epoch_and_a_map_that_goes_back_are_found() {
        let (first, second) = (map(1, &[1, 2, 3]), map(2, &[1, 2, 4]));
        assert_eq!(
            check(&[
                reported(1, &first),
                reported(2, &first),
                reported(1, &second)
            ]),
            Ok(())
        );
        let other = map(2, &[1, 3, 4]);
        assert!(check(&[reported(1, &second), reported(2, &other)]).is_err());
        assert!(check(&[reported(1, &second), reported(1, &first)]).is_err());
    }

    #[test]
    fn holders_that_change_within_an_epoch_are_found() {
        let first = map(1, &[1, 2, 3]);
        let mut second = map(2, &[1, 2, 4]);
        if let Some(group) = second.groups.get_mut(&PartitionId(0)) {
            group.epoch = 1;
        }
        assert!(check(&[reported(1, &first), reported(1, &second)]).is_err());
    }

    #[test]
    fn a_slot_that_changes_hands_within_an_epoch_or_has_no_owner_is_found() {
        let first = map(1, &[1, 2, 3]);
        let mut second = map(2, &[1, 2, 3]);
        second.partitions = 2;
        assert!(
            check(&[reported(1, &second)]).is_err(),
            "a group is missing"
        );
        let group = second.groups.get(&META).cloned();
        second
            .groups
            .extend(group.map(|group| (PartitionId(1), group)));
        assert_eq!(check(&[reported(1, &second)]), Ok(()));
        assert!(check(&[reported(1, &first), reported(1, &second)]).is_err());
    }

    #[test]
    fn a_replica_that_the_map_does_not_list_is_found() {
        let first = map(1, &[1, 2, 3]);
        let replica_on = |node: u64| ReplicaState {
            node,
            partition: PartitionId(0),
            index: 1,
            hash: StateHash::default(),
            digest: StateHash::default(),
        };
        let right = [replica_on(1), replica_on(2)];
        let wrong = [replica_on(1), replica_on(4)];
        let settled = |replicas| RunEvent::Settled { replicas };
        assert_eq!(check(&[reported(1, &first), settled(&right)]), Ok(()));
        assert!(check(&[reported(1, &first), settled(&wrong)]).is_err());
    }
}
