//! The grid's status as a gateway reports it, and the parts that the CLI attaches to each node's status.

use std::collections::{BTreeMap, BTreeSet};

use cli_shared::api::Api;
use data_pump::pump::WriterStatus;
use grid::health::GridHealth;
use grid::{GatewayEntry, NodeReport, NodeStatus, ReplicaRole, ReplicaStatus};
use outbox::ExternalService;
use serde::{Deserialize, Serialize};

use crate::status::ignored_settings::IgnoredSetting;
use crate::status::placement::Placement;
use crate::status::setup::SetupStatus;

/// The key under which a node's status has its gateway's address.
pub const ATTACHED_GATEWAY: &str = "gateway";
/// The key under which a node's status has the state of its pump.
pub(crate) const ATTACHED_PUMP: &str = "pump";

/// The key under which a node's status has its configuration digests and certificates.
pub(crate) const ATTACHED_SETUP: &str = "setup";

/// The key under which a node's status has the health of payment providers and the mail server.
pub(crate) const ATTACHED_EXTERNAL_SERVICES: &str = "outside";

/// The key under which a node's status lists its settings without effect.
pub(crate) const ATTACHED_IGNORED_SETTINGS: &str = "ignored_settings";
/// The key under which a node's status has its view of the cluster map.
pub(crate) const ATTACHED_PLACEMENT: &str = "placement";

/// The key that a node's status has only in a grid without the applications.
pub(crate) const ATTACHED_NO_APPS: &str = "no_apps";

/// `GET /admin/v1/status`.
#[derive(Debug, Deserialize, Serialize)]
pub struct ClusterStatus {
    /// The node that answered.
    pub(crate) node_id: u64,
    /// The grid's health, as that node sees it.
    pub health: GridHealth,
    pub nodes: Vec<NodeReport>,
}

/// A node's gateway, in its status.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct AttachedGateway {
    /// Its address, such as `http://127.0.0.1:7700`.
    pub(crate) url: String,
    /// The TLS address, if there is one, such as `https://0.0.0.0:7743`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) tls_url: Option<String>,
}

/// A node's pump, in its status.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct AttachedPump {
    /// Whether the node is configured to write to a database.
    pub(crate) wanted: bool,
    /// Its partition writers; none before the database is known.
    #[serde(rename = "lanes")]
    pub(crate) writers: Vec<WriterStatus>,
}

/// Adds a constant part to a node's status, with the applications' fields of that part.
pub(crate) fn attach_with_apps(
    client: &grid::NodeClient,
    key: &'static str,
    part: &impl Serialize,
    (effective, configuration): (&grid_config::Settings, &crate::configuration::Configuration),
) {
    let mut part = serde_json::to_value(part).unwrap_or_default();
    let of_apps = (configuration.checks.status_fields)(effective);
    for (name, value) in of_apps[key].as_object().into_iter().flatten() {
        part[name] = value.clone();
    }
    client.attach(key, move || part.clone());
}

fn attached<'a, T: Deserialize<'a>>(status: &'a NodeStatus, key: &str) -> Option<T> {
    T::deserialize(status.attached.get(key)?).ok()
}

/// A node's gateway, if it reports one.
pub(crate) fn gateway(status: &NodeStatus) -> Option<AttachedGateway> {
    attached(status, ATTACHED_GATEWAY)
}

pub(crate) fn gateway_url(status: &NodeStatus) -> Option<String> {
    Some(gateway(status)?.url)
}

/// A node's configuration digests and certificates, if it reports them.
pub(crate) fn setup(status: &NodeStatus) -> Option<SetupStatus> {
    attached(status, ATTACHED_SETUP)
}

/// A node's settings without effect; none from an older build.
pub(crate) fn ignored_settings(status: &NodeStatus) -> Vec<IgnoredSetting> {
    attached(status, ATTACHED_IGNORED_SETTINGS).unwrap_or_default()
}

/// A node's view of the cluster map, if it reports one.
pub(crate) fn placement(status: &NodeStatus) -> Option<Placement> {
    attached(status, ATTACHED_PLACEMENT)
}

/// The state of a node's pump, if it reports one.
pub(crate) fn pump(status: &NodeStatus) -> Option<AttachedPump> {
    attached(status, ATTACHED_PUMP)
}

/// The active partition writers of these nodes, each with its node's ID.
pub(crate) fn active_writers<'a>(
    statuses: impl Iterator<Item = &'a NodeStatus>,
) -> Vec<(u64, WriterStatus)> {
    let of_node = |status: &NodeStatus| {
        let node = status.node_id;
        let writers = pump(status).into_iter().flat_map(|pump| pump.writers);
        writers.map(move |writer| (node, writer))
    };
    let writers = statuses.flat_map(of_node);
    writers.filter(|(_, writer)| writer.active).collect()
}

/// The external services that a node calls; empty if it reports none.
pub(crate) fn outside(status: &NodeStatus) -> Vec<ExternalService> {
    attached(status, ATTACHED_EXTERNAL_SERVICES).unwrap_or_default()
}

/// The grid's feature level, and the highest that all these nodes support.
pub(crate) fn feature_levels<'a>(
    statuses: impl Iterator<Item = &'a NodeStatus>,
) -> Option<(u16, u16)> {
    let levels = statuses.map(|node| (node.rules_followed, node.rules_known));
    levels.reduce(|one, other| (one.0.max(other.0), one.1.min(other.1)))
}

impl ClusterStatus {
    pub async fn fetch(api: &Api) -> anyhow::Result<Self> {
        api.get("/admin/v1/status").await
    }

    /// The statuses of the nodes that answered.
    pub fn statuses(&self) -> impl Iterator<Item = &NodeStatus> {
        self.nodes.iter().filter_map(|node| node.status.as_ref())
    }

    pub(crate) fn has_apps(&self) -> bool {
        !self
            .statuses()
            .any(|status| status.attached.contains_key(ATTACHED_NO_APPS))
    }

    /// The standalone gateways that have recently contacted any node.
    pub(crate) fn gateways(&self) -> Vec<GatewayEntry> {
        let known = self.statuses().flat_map(|status| status.gateways.clone());
        let known: BTreeMap<u64, GatewayEntry> = known.map(|entry| (entry.id, entry)).collect();
        let mut known: Vec<GatewayEntry> = known.into_values().collect();
        known.sort_by(|one, other| one.url.cmp(&other.url));
        known.dedup_by(|one, other| one.url == other.url);
        known
    }

    /// The applied index of each partition's leader. Partitions without a leader are omitted.
    pub(crate) fn applied(&self) -> BTreeMap<u32, u64> {
        self.leaders()
            .map(|(_, replica)| (replica.partition.0, replica.applied_index))
            .collect()
    }

    /// Every partition that some node holds.
    pub fn partitions(&self) -> Vec<u32> {
        let all: BTreeSet<u32> = self
            .statuses()
            .flat_map(|status| status.replicas.iter().map(|replica| replica.partition.0))
            .collect();
        all.into_iter().collect()
    }

    /// The replicas that lead, with their nodes.
    pub(crate) fn leaders(&self) -> impl Iterator<Item = (u64, &ReplicaStatus)> {
        self.statuses().flat_map(|status| {
            let leading = status
                .replicas
                .iter()
                .filter(|replica| replica.role == ReplicaRole::Leader);
            leading.map(move |replica| (status.node_id, replica))
        })
    }
}

#[cfg(test)]
mod tests {
    use cli_shared::view::{ClusterView, WriterView};
    use data_pump::pump::{WriterState, WriterStatus};
    use grid::balance::View;
    use grid_core::PartitionId;
    use serde_json::json;

    use super::*;
    use crate::doctor::fixtures::{healthy, node};
    use cli_shared::rolling::health_problems;

    /// The load generator and `grid restart` parse only part of the status, and must judge it by the balancer's rule.
    #[test]
    fn the_shared_view_agrees_with_the_full_status() {
        let gap_count = |change: fn(&mut ReplicaStatus)| {
            let mut observed = healthy();
            change(&mut node(&mut observed, 2).replicas[0]);
            let nodes = || observed.nodes.iter();
            let view = View::of(nodes().map(|(id, node)| (*id, node.status.as_ref())));
            let nodes: Vec<_> = nodes()
                .map(|(id, node)| json!({"node_id": id, "status": node.status}))
                .collect();
            let shared: ClusterView =
                serde_json::from_value(json!({ "nodes": nodes })).expect("readable");
            assert_eq!(shared.pumps().count(), 3);
            assert_eq!(health_problems(&shared), view.obstacles);
            view.obstacles.len()
        };
        assert_eq!(gap_count(|_| ()), 0);
        assert_eq!(gap_count(|replica| replica.last_log_index -= 64), 0);
        assert_eq!(gap_count(|replica| replica.last_log_index -= 65), 1);
        assert_eq!(gap_count(|replica| replica.role = ReplicaRole::Learner), 1);
        assert_eq!(gap_count(|replica| replica.role = ReplicaRole::Stopped), 1);
        let takes_over = |replica: &mut ReplicaStatus| {
            (replica.role, replica.term) = (ReplicaRole::Leader, replica.term + 1);
        };
        assert_eq!(
            gap_count(takes_over),
            1,
            "the other one still says that it leads"
        );
    }

    #[test]
    fn the_shared_view_and_the_full_status_agree_on_active_writers() {
        let writer = WriterStatus {
            active: true,
            checkpoint_index: Some(1),
            ..WriterStatus::new(PartitionId(0))
        };
        let changes: [fn(&mut WriterStatus); 8] = [
            |_| (),
            |writer| writer.active = false,
            |writer| writer.stuck = true,
            |writer| writer.paused = true,
            |writer| writer.filling = true,
            |writer| writer.resting = true,
            |writer| writer.last_error = Some("away".to_owned()),
            |writer| writer.checkpoint_index = None,
        ];
        for change in changes {
            let mut writer = writer.clone();
            change(&mut writer);
            let shared = serde_json::to_value(&writer).expect("plain");
            let shared: WriterView = serde_json::from_value(shared).expect("readable");
            let state = writer.state();
            let writes = matches!(state, WriterState::Running | WriterState::Resting);
            assert_eq!(shared.is_healthy(), writes, "{state}");
            assert_eq!(shared.is_paused(), state == WriterState::Paused, "{state}");
        }
    }
}
