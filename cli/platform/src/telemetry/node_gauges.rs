//! A node's gauges that are computed on each scrape: those of the grid, the applications, outbox jobs and deployed units.

use grid::{GridClient, META, ReplicaRole};
use metrics::gauge;
use outbox::outages::WEBHOOK_RECEIVER;
use outbox::{ExternalServices, Progress};
use processing_unit::{Platform, UnitKind};

use super::stale::LocalReplicas;
use super::{catalogue, unit_gauges};

pub(crate) struct NodeGauges {
    pub(crate) kind: &'static dyn UnitKind,
    pub(crate) client: GridClient<Platform>,
    pub(crate) services: ExternalServices,
    pub(crate) service_names: &'static [&'static str],
    pub(crate) progress: Progress,
    pub(crate) publish_apps: Box<dyn Fn() + Send + Sync>,
}

impl NodeGauges {
    /// Updates the gauges, and returns the replicas whose series are current.
    pub(crate) fn publish(&self) -> LocalReplicas {
        for partition in self.client.local_partitions() {
            for metric in catalogue::all() {
                metric.register_for_partition(partition);
            }
        }
        self.client.publish_gauges();
        (self.publish_apps)();
        crate::status::backups::publish_gauges(&self.client);
        self.publish_outbox();
        let status = self.client.status();
        let replicas = status.replicas.iter();
        for replica in replicas.filter(|replica| replica.role != ReplicaRole::Leader) {
            // The pump stops updating these when the node loses the lead.
            let partition = replica.partition.to_string();
            gauge!("pump_lag_entries", "partition" => partition.clone()).set(0.0);
            gauge!("pump_lag_bytes", "partition" => partition).set(0.0);
        }
        let holds_map = self.client.holders(META).contains(&status.node_id);
        LocalReplicas::of(
            &status,
            holds_map,
            unit_gauges::publish(self.kind, &self.client),
        )
    }

    fn publish_outbox(&self) {
        let services = self.services.read();
        for name in self.service_names.iter().copied().chain([WEBHOOK_RECEIVER]) {
            let services = services.iter().filter(|service| service.name == name);
            let outages = services.filter_map(|service| service.outage.as_ref());
            let lasts_s = outages.map(|outage| outage.lasts_s).max();
            let lasts_s = lasts_s.unwrap_or_default();
            gauge!("grid_outside_trouble_seconds", "service" => name).set(lasts_s as f64);
        }
        for (kind, count) in self.progress.stuck(self.kind.job_kinds()) {
            gauge!("grid_errands_stuck", "kind" => kind.0).set(count as f64);
        }
        gauge!("grid_signals_waiting").set(self.progress.waiting(outbox::WEBHOOK_QUEUE) as f64);
    }
}
