//! The input of the doctor's checks.

use std::collections::{BTreeMap, BTreeSet};

use data_pump::database::AccessError;
use data_pump::verify::DatabaseSize;
use grid::NodeStatus;
use grid::health::GridHealth;
use grid::jobs::JobStatus;
use grid_core::PartitionId;
use processing_unit::messages::UnreadMessages;
use processing_unit::units::{Progress, UnitStatus};
use serde::{Deserialize, Serialize};

use super::checks::AppChecks;
use super::suspended::SuspendedWork;
use crate::status::cluster::{self, AttachedPump};
use crate::status::placement::Placement;

/// How a node's gateway answered.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum GatewayAnswer {
    /// Its address is unknown.
    #[default]
    Unknown,
    Answered,
    /// The connection was refused.
    Refused(String),
    /// The request timed out.
    Silent(String),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct NodeObservation {
    pub(crate) gateway_url: Option<String>,
    pub(crate) gateway: GatewayAnswer,
    /// Its status, fetched directly or through another node.
    pub(crate) status: Option<NodeStatus>,
    /// Why `grid up` cannot start the node, if that is recorded on this machine.
    pub(crate) start_failure: Option<String>,
    /// Whether the node was added to this data directory's grid by `grid node join`.
    pub(crate) joined_here: bool,
    /// Whether the node is one of this data directory's, which `grid up` runs.
    pub(crate) is_supervised: bool,
    /// How far its clock is ahead of this machine's, and the round-trip time of the measurement, in milliseconds.
    pub(crate) clock_ahead_ms: Option<(i64, u64)>,
}

/// The connections that one node has opened to another.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Link {
    pub(crate) from: u64,
    pub(crate) to: u64,
    pub(crate) is_working: bool,
    /// The recent median; `None` while the link is down.
    pub(crate) round_trip_us: Option<u64>,
    /// The connections that were closed for silence in the last five minutes.
    pub(crate) recent_timeouts: u32,
}

/// The database's state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DatabaseObservation {
    /// No database URL is known.
    Unknown,
    /// The database is reachable.
    Running {
        /// The number of dead-lettered changes, up to a limit.
        dead_lettered: usize,
        /// Descriptions of the last few.
        examples: Vec<String>,
        size: Option<DatabaseSize>,
    },
    Unreachable(String),
    /// It answers, but rejects connections from this machine.
    Refuses(AccessError, String),
}

/// Cross-partition messages that a partition keeps until it can decode them.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct UndecodedMessages {
    /// The receiving partition.
    pub(crate) partition: PartitionId,
    /// By sender, longest wait first.
    pub(crate) unread: Vec<UnreadMessages>,
}

/// A deployed unit in the response of `GET /admin/v1/units`.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct ListedUnit {
    /// Summed over the partitions that answered.
    pub(crate) status: UnitStatus,
    pub(crate) fullest_partition_bytes: u64,
    pub(crate) pending: Option<Progress>,
}

impl ListedUnit {
    /// How much of its budget the unit has used in its fullest partition.
    pub(crate) fn budget_percent(&self) -> u64 {
        self.fullest_partition_bytes.saturating_mul(100) / self.status.limits.unit_bytes().max(1)
    }

    /// Whether it is migrating, filling an index or deleting.
    fn has_passes(&self) -> bool {
        let status = &self.status;
        let is_filling = status.indexes.values().any(|index| index.unfilled > 0);
        is_filling || status.unmigrated > 0 || status.unmigrated_rows > 0 || status.deleting > 0
    }
}

/// The response of `GET /admin/v1/units` or `/admin/v1/spaces`.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct UnitListing {
    #[serde(alias = "spaces")]
    pub(crate) units: Vec<ListedUnit>,
    /// The partitions that did not answer.
    pub(crate) unreachable: Vec<u32>,
}

impl UnitListing {
    /// Adds the spaces, which older builds do not list.
    pub(super) fn with_spaces(mut self, spaces: Option<Self>) -> Self {
        if let Some(spaces) = spaces {
            self.units.extend(spaces.units);
            self.unreachable.extend(spaces.unreachable);
            self.unreachable.sort_unstable();
            self.unreachable.dedup();
        }
        self
    }

    /// Whether a change or a background pass is unfinished.
    pub(crate) fn has_unfinished_work(&self) -> bool {
        let mut units = self.units.iter();
        units.any(|unit| unit.pending.is_some() || unit.has_passes())
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Observations {
    /// Every known node, by ID.
    pub(crate) nodes: BTreeMap<u64, NodeObservation>,
    /// The grid's health, from the statuses fetched through each node's own gateway.
    pub(crate) health: GridHealth,
    pub(crate) database: DatabaseObservation,
    /// Cross-partition messages of a newer feature level that wait to be read.
    pub(crate) unread: Vec<UndecodedMessages>,
    pub(crate) app_checks: &'static AppChecks,
    /// See [`AppChecks::route`].
    pub(crate) app_response: serde_json::Value,
    pub(crate) suspended: SuspendedWork,
    /// The deployed units and the spaces; `None` if no gateway lists them, as with older builds.
    pub(crate) units: Option<UnitListing>,
    /// A listing from a few seconds earlier, which shows whether unfinished work makes progress.
    pub(crate) earlier_units: Option<UnitListing>,
    /// The jobs with a problem in a process of this data directory that has no connection to the nodes.
    pub(crate) local_jobs: Vec<JobStatus>,
    /// Whether a job's failure is reported within its grace period too.
    pub(crate) ignores_grace: bool,
    /// Whether the production checklist applies.
    pub(crate) is_for_production: bool,
}

impl Observations {
    /// The statuses of the nodes that answered.
    pub(crate) fn statuses(&self) -> impl Iterator<Item = (u64, &NodeStatus)> {
        self.nodes
            .iter()
            .filter_map(|(id, node)| Some((*id, node.status.as_ref()?)))
    }

    /// Where an operator finds a node's log lines.
    pub(crate) fn log_of(&self, id: u64) -> String {
        match self.nodes.get(&id).is_some_and(|node| node.is_supervised) {
            true => format!("node-{id}/node.log"),
            false => "its log (under systemd: `journalctl -u spacegrid-node`)".to_owned(),
        }
    }

    /// The links of the nodes that answered. Older builds report none.
    pub(crate) fn links(&self) -> Vec<Link> {
        let links = self.statuses().flat_map(|(from, status)| {
            status.links().into_iter().map(move |link| Link {
                from,
                to: link.node_id,
                is_working: link.is_working,
                round_trip_us: link.round_trip_us,
                recent_timeouts: link.recent_timeouts,
            })
        });
        links.collect()
    }

    /// The pumps of the nodes that answered.
    pub(crate) fn pumps(&self) -> impl Iterator<Item = (u64, AttachedPump)> {
        self.statuses()
            .filter_map(|(id, status)| Some((id, cluster::pump(status)?)))
    }

    /// The newest view of the cluster map that a node reports; `None` if only older builds answer.
    pub(crate) fn placement(&self) -> Option<Placement> {
        let views = self
            .statuses()
            .filter_map(|(_, status)| cluster::placement(status));
        views.max_by_key(|placement| placement.epoch)
    }

    /// Whether a majority of these nodes answers.
    pub(crate) fn has_majority(&self, voters: &[u64]) -> bool {
        let answers = |voter: &&u64| self.statuses().any(|(id, _)| id == **voter);
        2 * voters.iter().filter(answers).count() > voters.len()
    }

    /// Whether some partition has no leader and too few voters to elect one.
    pub(crate) fn has_lost_partition(&self) -> bool {
        let mut partitions = self.health.partitions.iter();
        partitions.any(|one| one.leader.is_none() && !self.has_majority(&one.voters))
    }

    /// Whether too few replicas of the cluster map answer for any membership change.
    pub(crate) fn has_lost_map(&self) -> bool {
        self.placement()
            .is_some_and(|placement| !self.has_majority(&placement.map_replicas))
    }

    /// The nodes that run and cannot reach a node.
    pub(crate) fn cut_off_from(&self, node: u64) -> Vec<u64> {
        self.statuses()
            .filter(|(_, status)| unreachable_peers(status).contains(&node))
            .map(|(id, _)| id)
            .collect()
    }
}

/// The peers to which a node has no connection, or one that carries no traffic.
pub(super) fn unreachable_peers(status: &NodeStatus) -> BTreeSet<u64> {
    let silent = status.links().into_iter().filter(|link| !link.is_working);
    let closed = status.unreachable.iter().copied();
    silent.map(|link| link.node_id).chain(closed).collect()
}

/// Formats node IDs as `node 1, node 2`.
pub fn node_list(nodes: &[u64]) -> String {
    let nodes: Vec<String> = nodes.iter().map(|node| format!("node {node}")).collect();
    nodes.join(", ")
}
