//! The cluster map as a replicated state machine, with the commands that change it.
//!
//! The map's invariants are enforced here, so that every replica decides alike: one group moves at a time, a replica
//! is dropped only for the requested membership, and a removed node holds no replica.

use grid_core::entry::LEVEL_FIRST;
use grid_core::{ApplyContext, CodecError, PartitionId, Slot, Space, SpaceView, Timestamp, codec};
use serde::{Deserialize, Serialize};

use super::elastic::policy::StoredPolicy;
use super::keys::{KeyId, KeyOperation, Keys};
use super::map::{ClusterMap, NodeInfo, NodeState};
use super::operators::list::{OperatorChange, Operators};
pub(super) use super::rejection::Rejection;
use super::revocations::{LEGACY_REVOCATIONS_MAX, Revocation, Revocations};
use super::safeguards::Safeguards;
use crate::node_id::NodeId;

/// The longest address or zone, in bytes.
const TEXT_BYTES_MAX: usize = 255;
/// Node entries in the map. When it is full, [`MapCommand::ForgetRemoved`] drops the entry of a removed node.
pub(super) const NODES_MAX: usize = 256;
/// Valid replica counts. An even count tolerates no more failures than the odd count below it.
const REPLICA_COUNTS: [u32; 4] = [1, 3, 5, 7];
/// The snapshot slot of the map.
const MAP_SLOT: u16 = 0;
/// The slot of the revocations. It is written only once there are any, since older builds do not know it.
const REVOCATIONS_SLOT: u16 = 1;
/// The slot of the key IDs, if there are any.
const KEYS_SLOT: u16 = 2;
/// The slot of the placement policy, once there is one.
const POLICY_SLOT: u16 = 3;
/// The slot of the named operators, once there are any.
const OPERATORS_SLOT: u16 = 4;

/// A change of the map. Stored by position: add variants last.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum MapCommand {
    /// Sets the map of a new grid. Ignored if a map exists.
    Found(ClusterMap),
    /// Adds a node, records its new disk, or updates its addresses, zone and feature level.
    Join(NodeInfo),
    /// Starts moving a node's replicas to other nodes.
    Drain {
        node: NodeId,
        fewer_copies: bool,
        remove: bool,
        replaced_by: Option<NodeId>,
    },
    /// Lets a draining or drained node receive replicas again.
    Activate { node: NodeId },
    /// Permanently removes a node that holds no replicas.
    Remove { node: NodeId },
    /// Sets a group's desired replicas. `epoch` must match the group's current epoch.
    Place {
        group: PartitionId,
        replicas: Vec<NodeId>,
        epoch: u64,
    },
    /// The group's membership now matches the last `Place`.
    Settle { group: PartitionId, epoch: u64 },
    /// Admits a returning node's new disk, once no group includes the old one.
    Readmit { node: NodeId },
    /// Raises the grid's feature level.
    Follow { rules: u16 },
    /// Revokes a subject's older credentials, and drops the records that have expired by `now_s`.
    Revoke { order: Revocation, now_s: u64 },
    /// Like [`Self::Revoke`], with an explicit list capacity. Propose it only when all members can decode it.
    RevokeAmong {
        order: Revocation,
        now_s: u64,
        records_max: u32,
    },
    /// Compares or stores a key ID. Propose it only when all members can decode it.
    CheckKey {
        name: String,
        id: KeyId,
        order: KeyOperation,
    },
    /// Sets the replica count; the reconciler then adds or drops one replica at a time. Propose it only when all members can
    /// decode it.
    SetReplicas { replicas: u32 },
    /// Makes room in a full map by dropping the removed node with the lowest ID. Propose it only when all members can decode
    /// it.
    ForgetRemoved,
    /// Replaces the placement policy, if the serial follows the current one. Propose it only when all members can decode it.
    SetPolicy(StoredPolicy),
    /// Adds or revokes an operator. The reply has the list's serial in place of the epoch. Propose it only when all members can
    /// decode it.
    ChangeOperators {
        change: OperatorChange,
        at: Timestamp,
    },
    /// Begins a restored grid's meta group. It is applied before the nodes start, and is never in a log.
    Inherit(Box<Safeguards>),
}

/// The map's epoch after the command, or the rejection.
pub(crate) type MapReply = Result<u64, Rejection>;

/// The state machine of the meta group.
#[derive(Clone, Debug, Default)]
pub(crate) struct MapSpace {
    map: Option<ClusterMap>,
    revocations: Revocations,
    keys: Keys,
    policy: StoredPolicy,
    operators: Operators,
}

impl MapSpace {
    /// The map; `None` before the grid is founded.
    pub(crate) fn map(&self) -> Option<&ClusterMap> {
        self.map.as_ref()
    }

    pub(crate) fn revocations(&self) -> &Revocations {
        &self.revocations
    }

    pub(crate) fn policy(&self) -> &StoredPolicy {
        &self.policy
    }

    pub(super) fn operators(&self) -> &Operators {
        &self.operators
    }

    pub(crate) fn safeguards(&self) -> Safeguards {
        Safeguards {
            revocations: self.revocations.clone(),
            operators: self.operators.clone(),
            keys: self.keys.clone(),
            policy: self.policy.clone(),
        }
    }

    pub(super) fn safeguards_version(&self) -> String {
        let (revocations, operators) = (self.revocations.serial(), self.operators.serial());
        let keys: Vec<u8> = self.keys.0.values().flatten().copied().collect();
        let keys = blake3::hash(&keys).to_hex();
        format!(
            "{revocations} {operators} {} {}",
            self.policy.serial,
            &keys[..16]
        )
    }

    #[cfg(test)]
    pub(super) fn revocations_mut(&mut self) -> &mut Revocations {
        &mut self.revocations
    }
}

/// Checks that a node may be drained.
pub(crate) fn check_drain(
    map: &ClusterMap,
    node: NodeId,
    fewer_copies: bool,
) -> Result<(), Rejection> {
    let entry = map
        .nodes
        .get(&node)
        .ok_or(Rejection::UnknownNode { node })?;
    if entry.state == NodeState::Removed {
        return Err(Rejection::Removed { node });
    }
    let mut left = map.eligible();
    left.remove(&node);
    if left.is_empty() {
        return Err(Rejection::LastNode { node });
    }
    let nodes = u32::try_from(left.len()).unwrap_or(u32::MAX);
    if nodes < map.replicas && !fewer_copies && map.holds_anything(node) {
        return Err(Rejection::FewerCopies {
            node,
            nodes,
            replicas: map.replicas,
        });
    }
    Ok(())
}

fn check_info(info: &NodeInfo) -> Result<(), Rejection> {
    let invalid = |what: &str| {
        Err(Rejection::Invalid {
            what: what.to_owned(),
        })
    };
    if info.node == 0 {
        return invalid("node number 0");
    }
    if info.peer_address.is_empty() || info.peer_address.len() > TEXT_BYTES_MAX {
        return invalid("the node's address");
    }
    if info.gateway_address.len() > TEXT_BYTES_MAX {
        return invalid("the gateway's address");
    }
    if info.zone.len() > TEXT_BYTES_MAX {
        return invalid("the zone");
    }
    Ok(())
}

fn join(map: &mut ClusterMap, info: NodeInfo) -> Result<(), Rejection> {
    check_info(&info)?;
    let node = info.node;
    if info.is_known_to(map) && map.admits(node, info.incarnation) {
        return Ok(());
    }
    if info.rules < map.rules {
        return Err(Rejection::OlderRules {
            node,
            known: info.rules,
            followed: map.rules,
        });
    }
    let holds_replicas = map.holds_anything(node);
    let count = map.nodes.len();
    match map.nodes.get_mut(&node) {
        None if count >= NODES_MAX => return Err(Rejection::TooManyNodes),
        None => {
            map.nodes.insert(node, info.entry());
        }
        Some(entry) if entry.incarnation == info.incarnation => {
            if entry.state == NodeState::Removed {
                return Err(Rejection::Removed { node });
            }
            entry.peer_address = info.peer_address;
            entry.gateway_address = info.gateway_address;
            entry.zone = info.zone;
            entry.rules = info.rules;
        }
        Some(entry) if holds_replicas => {
            // Keep the old incarnation's addresses until every group has removed it.
            if entry.returning == Some(info.incarnation) {
                return Ok(());
            }
            entry.returning = Some(info.incarnation);
        }
        Some(entry) => *entry = info.entry(),
    }
    map.epoch += 1;
    Ok(())
}

fn drain(
    map: &mut ClusterMap,
    node: NodeId,
    fewer_copies: bool,
    remove: bool,
    replaced_by: Option<NodeId>,
) -> Result<(), Rejection> {
    check_drain(map, node, fewer_copies)?;
    if let Some(successor) = replaced_by
        && (successor == node || !map.eligible().contains(&successor))
    {
        return Err(Rejection::NotEligible { node: successor });
    }
    if let Some(entry) = map.nodes.get_mut(&node) {
        entry.state = NodeState::Draining;
        entry.remove_when_empty |= remove;
        entry.replaced_by = replaced_by.or(entry.replaced_by);
    }
    map.epoch += 1;
    Ok(())
}

fn activate(map: &mut ClusterMap, node: NodeId) -> Result<(), Rejection> {
    let entry = map
        .nodes
        .get_mut(&node)
        .ok_or(Rejection::UnknownNode { node })?;
    match entry.state {
        NodeState::Removed => return Err(Rejection::Removed { node }),
        NodeState::Active => return Ok(()),
        NodeState::Draining => {}
    }
    entry.state = NodeState::Active;
    entry.remove_when_empty = false;
    entry.replaced_by = None;
    map.epoch += 1;
    Ok(())
}

fn remove(map: &mut ClusterMap, node: NodeId) -> Result<(), Rejection> {
    let state = map.nodes.get(&node).map(|entry| entry.state);
    match state {
        None => return Err(Rejection::UnknownNode { node }),
        Some(NodeState::Removed) => return Ok(()),
        Some(NodeState::Active | NodeState::Draining) => {}
    }
    if map.holds_anything(node) {
        return Err(Rejection::HoldsReplicas {
            node,
            replicas: u32::try_from(map.load(node)).unwrap_or(u32::MAX),
        });
    }
    if map.members().count() <= 1 {
        return Err(Rejection::LastNode { node });
    }
    if let Some(entry) = map.nodes.get_mut(&node) {
        entry.state = NodeState::Removed;
        entry.returning = None;
    }
    map.epoch += 1;
    Ok(())
}

fn set_replicas(map: &mut ClusterMap, replicas: u32) -> Result<(), Rejection> {
    if !REPLICA_COUNTS.contains(&replicas) {
        return Err(Rejection::ReplicaCount { replicas });
    }
    let nodes = u32::try_from(map.eligible().len()).unwrap_or(u32::MAX);
    // Lowering is always allowed: a grid that is short of nodes must be able to ask for less.
    if replicas > map.replicas && replicas > nodes {
        return Err(Rejection::TooFewNodes { nodes, replicas });
    }
    if replicas != map.replicas {
        map.replicas = replicas;
        map.epoch += 1;
    }
    Ok(())
}

/// Drops the lowest removed ID first, because new nodes are numbered upwards from the highest.
fn forget_removed(map: &mut ClusterMap) -> Result<(), Rejection> {
    if map.nodes.len() < NODES_MAX {
        return Ok(());
    }
    let mut nodes = map.nodes.iter();
    let removed = nodes.find(|(_, entry)| entry.state == NodeState::Removed);
    let node = *removed.ok_or(Rejection::TooManyNodes)?.0;
    map.nodes.remove(&node);
    map.epoch += 1;
    Ok(())
}

fn place(
    map: &mut ClusterMap,
    group: PartitionId,
    replicas: Vec<NodeId>,
    epoch: u64,
) -> Result<(), Rejection> {
    let moving = map.moving().map(|(partition, _)| partition);
    if moving.is_some_and(|other| other != group) {
        return Err(Rejection::Outdated);
    }
    let eligible = map.eligible();
    let entry = map.groups.get_mut(&group).ok_or(Rejection::Outdated)?;
    let is_known = |node: &NodeId| eligible.contains(node) || entry.holders().any(|h| h == *node);
    let mut distinct = replicas.clone();
    distinct.sort_unstable();
    distinct.dedup();
    if entry.epoch != epoch
        || replicas.is_empty()
        || distinct.len() != replicas.len()
        || !replicas.iter().all(is_known)
    {
        return Err(Rejection::Outdated);
    }
    let leaving: Vec<NodeId> = entry
        .holders()
        .filter(|node| !replicas.contains(node))
        .collect();
    entry.replicas = replicas;
    entry.leaving = leaving;
    entry.settled = false;
    entry.epoch += epoch_increment();
    map.epoch += 1;
    Ok(())
}

/// The increment of a group's epoch per placement change. A function, so that the simulation can plant a bug.
fn epoch_increment() -> u64 {
    #[cfg(feature = "planted-bugs")]
    if crate::platform::simulated::is_planted("same-epoch") {
        return 0;
    }
    1
}

fn settle(map: &mut ClusterMap, group: PartitionId, epoch: u64) -> Result<(), Rejection> {
    let entry = map.groups.get_mut(&group).ok_or(Rejection::Outdated)?;
    if entry.epoch != epoch {
        return Err(Rejection::Outdated);
    }
    if entry.settled {
        return Ok(());
    }
    entry.settled = true;
    entry.leaving.clear();
    map.epoch += 1;
    Ok(())
}

fn readmit(map: &mut ClusterMap, node: NodeId) -> Result<(), Rejection> {
    if map.holds_anything(node) {
        return Err(Rejection::Outdated);
    }
    let entry = map
        .nodes
        .get_mut(&node)
        .ok_or(Rejection::UnknownNode { node })?;
    if let Some(incarnation) = entry.returning.take() {
        entry.incarnation = incarnation;
        map.epoch += 1;
    }
    Ok(())
}

/// Irreversible: from then on, logs may hold entries that older builds cannot apply.
fn raise_feature_level(map: &mut ClusterMap, rules: u16) -> Result<(), Rejection> {
    let older: Vec<NodeId> = map
        .members()
        .filter(|(_, entry)| entry.rules < rules)
        .map(|(node, _)| node)
        .collect();
    if !older.is_empty() {
        return Err(Rejection::OlderNodes {
            rules,
            nodes: older,
        });
    }
    if rules > map.rules {
        map.rules = rules;
        map.epoch += 1;
    }
    Ok(())
}

impl MapSpace {
    pub(super) fn apply_command(&mut self, command: MapCommand) -> MapReply {
        if let MapCommand::Found(map) = command {
            return Ok(self.map.get_or_insert(map).epoch);
        }
        if let MapCommand::Inherit(inherited) = command {
            (self.revocations, self.operators) = (inherited.revocations, inherited.operators);
            self.keys = inherited.keys;
            return Ok(0);
        }
        let revoked = match &command {
            MapCommand::Revoke { order, now_s } => {
                // Older builds use this capacity. A longer list implies that no member runs an older build.
                let records_max = self.revocations.len().max(LEGACY_REVOCATIONS_MAX);
                Some((*order, *now_s, records_max))
            }
            MapCommand::RevokeAmong {
                order,
                now_s,
                records_max,
            } => Some((*order, *now_s, *records_max as usize)),
            _ => None,
        };
        if let Some((order, now_s, records_max)) = revoked {
            self.revocations.revoke(order, now_s, records_max);
            return Ok(self.map.as_ref().map_or(0, |map| map.epoch));
        }
        if let MapCommand::CheckKey { name, id, order } = command {
            self.keys.apply(name, id, order)?;
            return Ok(self.map.as_ref().map_or(0, |map| map.epoch));
        }
        if let MapCommand::ChangeOperators { change, at } = command {
            let applied = self.operators.apply(change, at);
            return applied.map_err(|reason| Rejection::Operator { reason });
        }
        let map = self.map.as_mut().ok_or(Rejection::NotFounded)?;
        match command {
            MapCommand::Found(_)
            | MapCommand::Inherit(_)
            | MapCommand::Revoke { .. }
            | MapCommand::RevokeAmong { .. }
            | MapCommand::CheckKey { .. }
            | MapCommand::ChangeOperators { .. } => {}
            MapCommand::Join(info) => join(map, info)?,
            MapCommand::Drain {
                node,
                fewer_copies,
                remove,
                replaced_by,
            } => drain(map, node, fewer_copies, remove, replaced_by)?,
            MapCommand::Activate { node } => activate(map, node)?,
            MapCommand::Remove { node } => remove(map, node)?,
            MapCommand::Place {
                group,
                replicas,
                epoch,
            } => place(map, group, replicas, epoch)?,
            MapCommand::Settle { group, epoch } => settle(map, group, epoch)?,
            MapCommand::Readmit { node } => readmit(map, node)?,
            MapCommand::Follow { rules } => raise_feature_level(map, rules)?,
            MapCommand::SetReplicas { replicas } => set_replicas(map, replicas)?,
            MapCommand::ForgetRemoved => forget_removed(map)?,
            MapCommand::SetPolicy(policy) if policy.serial == self.policy.serial + 1 => {
                self.policy = policy
            }
            MapCommand::SetPolicy(_) => return Err(Rejection::Outdated),
        }
        Ok(map.epoch)
    }
}

impl SpaceView for MapSpace {
    fn slots(&self) -> Vec<Slot> {
        let has_revocations = self.revocations != Revocations::default();
        let revocations = Slot::new(REVOCATIONS_SLOT).filter(|_| has_revocations);
        let keys = Slot::new(KEYS_SLOT).filter(|_| !self.keys.is_empty());
        let map = Slot::new(MAP_SLOT).into_iter();
        let policy = Slot::new(POLICY_SLOT).filter(|_| self.policy.serial > 0);
        let operators = Slot::new(OPERATORS_SLOT).filter(|_| self.operators.serial() > 0);
        map.chain(revocations)
            .chain(keys)
            .chain(policy)
            .chain(operators)
            .collect()
    }

    fn encode_slot(&self, slot: Slot, out: &mut Vec<u8>) -> Result<(), CodecError> {
        if Some(slot) == Slot::new(REVOCATIONS_SLOT) {
            codec::encode_into(&self.revocations, out)
        } else if Some(slot) == Slot::new(KEYS_SLOT) {
            codec::encode_into(&self.keys, out)
        } else if Some(slot) == Slot::new(POLICY_SLOT) {
            codec::encode_into(&self.policy, out)
        } else if Some(slot) == Slot::new(OPERATORS_SLOT) {
            codec::encode_into(&self.operators, out)
        } else {
            codec::encode_into(&self.map, out)
        }
    }
}

impl Space for MapSpace {
    const RULES: u16 = LEVEL_FIRST;
    type Command = MapCommand;
    type Reply = MapReply;
    type Change = ();
    type Query = ();
    type Answer = Option<ClusterMap>;
    type View = Self;

    fn apply(&mut self, _context: &mut ApplyContext<'_, ()>, command: MapCommand) -> MapReply {
        self.apply_command(command)
    }

    fn next_deadline(&self) -> Option<Timestamp> {
        None
    }

    fn fire_due(&mut self, _context: &mut ApplyContext<'_, ()>, _limit: usize) {}

    fn query(&self, (): &()) -> Option<ClusterMap> {
        self.map.clone()
    }

    fn view(&self) -> Self {
        self.clone()
    }

    fn restore_slot(&mut self, slot: Slot, bytes: &[u8]) -> Result<(), CodecError> {
        if Some(slot) == Slot::new(REVOCATIONS_SLOT) {
            self.revocations = codec::decode(bytes)?;
        } else if Some(slot) == Slot::new(KEYS_SLOT) {
            self.keys = codec::decode(bytes)?;
        } else if Some(slot) == Slot::new(POLICY_SLOT) {
            self.policy = codec::decode(bytes)?;
        } else if Some(slot) == Slot::new(OPERATORS_SLOT) {
            self.operators = codec::decode(bytes)?;
        } else {
            self.map = codec::decode(bytes)?;
        }
        Ok(())
    }

    fn check_invariants(&self) -> Result<(), String> {
        self.map.as_ref().map_or(Ok(()), ClusterMap::check)
    }
}
