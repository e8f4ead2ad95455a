//! A node's startup options, and the setup steps that depend only on them.

use std::collections::BTreeMap;

use grid_config::{ClusterSettings, NodeSettings, PARTITIONS_MAX, WalSync};
use grid_core::{SlotLayout, SpaceKind};

use crate::cluster::NodeInfo;
use crate::error::StartError;
use crate::memory::Memory;
use crate::node_id::NodeId;
use crate::platform;
use crate::platform::net::Listener;
use crate::transport::{PeerSpec, PeerTable, Security, SecurityError};
use crate::wal::{Recovered, Wal, WalError, WalOptions};

/// A WAL segment is not preallocated if that would leave less free space than the disk reserve divided by this.
const SEGMENT_RESERVE_DIVISOR: u64 = 4;

/// The options for starting a node.
#[derive(Debug)]
pub struct NodeOptions {
    /// The ID of the grid that the node belongs to.
    pub grid_id: u128,
    /// The node's ID, unique within the grid and not 0.
    pub node_id: NodeId,
    /// The founding nodes and their peer addresses. A node in this list founds the grid together with the others, and any other
    /// node joins it. A node that is already a member tries these addresses in addition to those in its map.
    pub members: BTreeMap<NodeId, String>,
    /// Additional addresses of running nodes to join through.
    pub seeds: Vec<String>,
    /// The peer address to advertise. Defaults to this node's entry in `members`, or else to the listener's address.
    pub peer_address: Option<String>,
    /// The URL of this node's gateway; empty if it has none.
    pub gateway_address: String,
    /// The bound socket for node-to-node connections.
    pub listener: Listener,
    /// Settings that all nodes share.
    pub cluster: ClusterSettings,
    /// Settings specific to this node.
    pub settings: NodeSettings,
    /// Whether a data pump reads the change events. If so, log entries are retained until the pump has processed them.
    pub keep_for_pump: bool,
}

impl NodeOptions {
    /// Validates the options, and returns the grid's slot layout.
    pub(super) fn check(&self) -> Result<SlotLayout, StartError> {
        let node = self.node_id;
        let layout = SlotLayout::new(self.cluster.partitions)
            .filter(|layout| layout.partitions() <= PARTITIONS_MAX)
            .ok_or_else(|| {
                StartError::Options(format!("between 1 and {PARTITIONS_MAX} partitions"))
            })?;
        if self.members.is_empty() && self.seeds.is_empty() {
            return Err(StartError::Options(format!(
                "node {node} is not among the members and has no address to join through"
            )));
        }
        Ok(layout)
    }

    /// The peers to dial before a map is applied. Only founding nodes dial each other at this point. An existing member gets
    /// its peers from its stored map, and a joining node has none until it receives a map.
    pub(super) fn initial_peers(&self, has_map: bool) -> PeerTable {
        let spec = |address: &String| PeerSpec {
            addresses: vec![address.clone()],
            incarnation: None,
        };
        let is_founding = !has_map && self.members.contains_key(&self.node_id);
        let configured = self.members.iter().filter(|_| is_founding);
        let peers = configured.map(|(other, address)| (*other, spec(address)));
        PeerTable {
            peers: peers.collect(),
            removed: BTreeMap::new(),
        }
    }

    pub(super) fn load_security(&self) -> Result<Security, StartError> {
        let invalid = |error: SecurityError| StartError::Options(error.to_string());
        let security = Security::open(&self.settings).map_err(invalid)?;
        let listen = self
            .listener
            .local_addr()
            .map_err(|source| StartError::Io {
                what: "the address for other nodes".to_owned(),
                source,
            })?;
        security
            .check_start(self.node_id, listen)
            .map_err(invalid)?;
        Ok(security)
    }

    /// Opens the WAL, and returns it with the recovered state.
    pub(super) async fn open_log(
        &self,
        has_manifest: bool,
        memory: &Memory,
    ) -> Result<(Wal, Recovered), StartError> {
        let wal_options = WalOptions {
            directory: self.settings.data_dir.join("wal"),
            grid_id: self.grid_id,
            node_id: self.node_id,
            has_manifest,
            sync: self.cluster.wal_sync == WalSync::Always,
            keep_free_bytes: self.settings.disk_reserve_bytes / SEGMENT_RESERVE_DIVISOR,
            cache_bytes_max: memory.cache_bytes(WalOptions::default().cache_bytes_max, 2),
            ..WalOptions::default()
        };
        let opened = platform::blocking(move || Wal::open(wal_options)).await;
        let opened = opened.map_err(|error| StartError::Damaged(error.to_string()))?;
        let (wal, recovered) = opened.map_err(|error| match error {
            WalError::ForeignLog { .. } | WalError::NewerFormat { .. } => {
                StartError::Options(error.to_string())
            }
            WalError::Io { what, source } => StartError::Io { what, source },
            error => StartError::Damaged(error.to_string()),
        })?;
        if let Some(torn) = &recovered.torn_tail {
            tracing::warn!(
                file = %torn.file.display(),
                offset = torn.offset,
                bytes = torn.bytes,
                "the log ended in the middle of a record, which was cut off"
            );
        }
        Ok((wal, recovered))
    }

    pub(super) fn node_info(
        &self,
        kind: &dyn SpaceKind,
        incarnation: u64,
    ) -> Result<NodeInfo, StartError> {
        let listening = || self.listener.local_addr().map(|bound| bound.to_string());
        let configured = self
            .peer_address
            .clone()
            .or_else(|| self.members.get(&self.node_id).cloned());
        let peer_address = match configured {
            Some(address) => address,
            None => listening().map_err(|source| StartError::Io {
                what: "the listening address".to_owned(),
                source,
            })?,
        };
        Ok(NodeInfo {
            node: self.node_id,
            incarnation,
            peer_address,
            gateway_address: self.gateway_address.clone(),
            zone: self.settings.zone.clone(),
            rules: kind.feature_level(),
        })
    }
}
