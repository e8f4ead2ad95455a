//! Chooses the gateway from which a backup downloads each partition.
//!
//! Any node relays a leader's snapshot, so the command stays with the gateways that it was given. Older builds cannot relay: in a
//! grid that has one, the command connects to the leaders' own gateways.

use std::time::{Duration, Instant};

use cli_shared::api::Api;
use cli_shared::failure::Failure;
use cli_shared::tls;
use grid::NodeId;
use processing_unit::LEVEL_OPERATORS;
use serde_json::Value;

use crate::status::cluster::{self, AttachedGateway, ClusterStatus};

/// How long a partition may be without a leader before the backup fails.
const LEADER_WAIT: Duration = Duration::from_secs(60);
const LEADER_PAUSE: Duration = Duration::from_millis(500);

pub(super) struct Source {
    pub(super) partition: u32,
    pub(super) url: String,
    /// `None` for older builds, which do not know the parameter.
    leader: Option<NodeId>,
}

impl Source {
    /// The path of the snapshot as of `moment`.
    pub(super) fn path(&self, moment: u64) -> String {
        let path = format!(
            "/admin/v1/partitions/{}/snapshot?at={moment}",
            self.partition
        );
        match self.leader {
            Some(leader) => format!("{path}&node={leader}"),
            None => path,
        }
    }
}

struct Leader {
    partition: u32,
    node: NodeId,
    gateway: AttachedGateway,
}

/// The sources, and the grid's time. Waits until every partition has a leader, so that a recent restart does not fail the backup.
pub(super) async fn find(api: &Api) -> anyhow::Result<(Vec<Source>, u64)> {
    let began = Instant::now();
    let (cluster, leaders) = loop {
        let cluster = ClusterStatus::fetch(api).await?;
        match leaders(&cluster) {
            Ok(leaders) => break (cluster, leaders),
            Err(partition) if began.elapsed() > LEADER_WAIT => {
                let seconds = LEADER_WAIT.as_secs();
                let text = format!(
                    "partition {partition} has had no leader for {seconds} seconds; see `grid doctor`"
                );
                return Err(Failure::Unreachable(text).into());
            }
            Err(_) => tokio::time::sleep(LEADER_PAUSE).await,
        }
    };
    let can_relay = cluster
        .statuses()
        .all(|status| status.rules_known >= LEVEL_OPERATORS);
    let mut members = Value::Null;
    let mut sources = Vec::new();
    for leader in leaders {
        let own = match tls::any_https(api.gateways()) {
            true => leader.gateway.tls_url,
            false => Some(leader.gateway.url),
        };
        let url = match own {
            Some(own) if api.gateways().contains(&own) => own,
            _ if can_relay => api.current_gateway().to_owned(),
            Some(own) => {
                if members.is_null() && at_host_of(&own, ":").is_some() {
                    members = api.get("/admin/v1/members").await?;
                }
                let mut nodes = members["nodes"].as_array().into_iter().flatten();
                let member = nodes.find(|node| node["node_id"] == leader.node);
                let named =
                    member.and_then(|node| at_host_of(&own, node["peer_address"].as_str()?));
                named.unwrap_or(own)
            }
            None => {
                let text = format!(
                    "node {} has no TLS port, and older builds cannot relay its snapshots; upgrade all nodes, or set gateway.tls.listen",
                    leader.node
                );
                return Err(Failure::Unreachable(text).into());
            }
        };
        sources.push(Source {
            partition: leader.partition,
            url,
            leader: can_relay.then_some(leader.node),
        });
    }
    let now_ms = cluster.statuses().map(grid::NodeStatus::grid_time_ms).max();
    Ok((sources, now_ms.unwrap_or_default()))
}

/// The leaders of all partitions, or the first partition without one.
fn leaders(cluster: &ClusterStatus) -> Result<Vec<Leader>, u32> {
    let mut leaders = Vec::new();
    for health in &cluster.health.partitions {
        let partition = health.partition.0;
        let node = health.leader.ok_or(partition)?;
        let status = cluster.statuses().find(|status| status.node_id == node);
        let gateway = status.and_then(cluster::gateway).ok_or(partition)?;
        leaders.push(Leader {
            partition,
            node,
            gateway,
        });
    }
    Ok(leaders)
}

/// The URL of a gateway that listens on all addresses, with the host of its node's `peer_address`; `None` if the URL names a host.
fn at_host_of(url: &str, peer_address: &str) -> Option<String> {
    let (scheme, authority) = url.split_once("://")?;
    let port = ["0.0.0.0:", "[::]:"]
        .iter()
        .find_map(|any| authority.strip_prefix(any))?;
    let (host, _) = peer_address.rsplit_once(':')?;
    Some(format!("{scheme}://{host}:{port}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gateway_on_all_addresses_is_reached_at_its_nodes_host() {
        let named = at_host_of("http://0.0.0.0:7700", "node-1.grid:7800");
        assert_eq!(named.as_deref(), Some("http://node-1.grid:7700"));
        let named = at_host_of("https://[::]:7743", "[fd00::1]:7800");
        assert_eq!(named.as_deref(), Some("https://[fd00::1]:7743"));
        assert_eq!(at_host_of("http://10.0.0.0:7700", "other:7800"), None);
    }
}
