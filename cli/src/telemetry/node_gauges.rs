//! A node's gauges that are computed on each scrape: those of the grid, of sales, of outbox jobs, and of deployed units.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use app_rules::ticketing::box_office::SaleTotals;
use app_rules::{Currency, Unit};
use grid::{GridClient, META, ReplicaRole};
use metrics::gauge;
use outbox::{OutsideService, OutsideServices, Progress};

use super::stale::LocalReplicas;
use super::{catalogue, unit_gauges};

pub(crate) struct NodeGauges {
    client: GridClient<Unit>,
    services: OutsideServices,
    progress: Progress,
    /// Currencies with a series, which must drop to 0 when another node takes the lead.
    currencies: Mutex<BTreeSet<Currency>>,
}

impl NodeGauges {
    pub(crate) fn new(
        client: GridClient<Unit>,
        services: OutsideServices,
        progress: Progress,
    ) -> Self {
        Self {
            client,
            services,
            progress,
            currencies: Mutex::default(),
        }
    }

    /// Updates the gauges, and returns the replicas whose series are current.
    pub(crate) fn publish(&self) -> LocalReplicas {
        for partition in self.client.local_partitions() {
            for metric in catalogue::all() {
                metric.register_for_partition(partition);
            }
        }
        self.client.publish_gauges();
        self.publish_sales();
        self.publish_outside();
        let status = self.client.status();
        let replicas = status.replicas.iter();
        for replica in replicas.filter(|replica| replica.role != ReplicaRole::Leader) {
            // The pump stops updating these when the node loses the lead.
            let partition = replica.partition.to_string();
            gauge!("pump_lag_entries", "partition" => partition.clone()).set(0.0);
            gauge!("pump_lag_bytes", "partition" => partition).set(0.0);
        }
        let holds_map = self.client.holders(META).contains(&status.node_id);
        LocalReplicas::of(&status, holds_map, unit_gauges::publish(&self.client))
    }

    fn publish_sales(&self) {
        let mut all = SaleTotals::default();
        for partition in self.client.local_partitions() {
            if let Some(led) = self.client.look_at_led(partition, Unit::sale_totals) {
                all.add(&led);
            }
        }
        gauge!("grid_seats_held").set(all.held as f64);
        gauge!("grid_seats_sold").set(all.sold as f64);
        let mut currencies = self
            .currencies
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        currencies.extend(all.prices.keys());
        for currency in &*currencies {
            let minor = all.prices.get(currency).copied().unwrap_or_default();
            let digits = i32::try_from(currency.minor_digits()).unwrap_or_default();
            let price = minor as f64 / 10_f64.powi(digits);
            gauge!("grid_seats_sold_price", "currency" => currency.to_string()).set(price);
        }
    }

    fn publish_outside(&self) {
        let services = self.services.read();
        for name in OutsideService::NAMES {
            let services = services.iter().filter(|service| service.name == name);
            let outages = services.filter_map(|service| service.trouble.as_ref());
            let lasts_s = outages.map(|outage| outage.lasts_s).max();
            let lasts_s = lasts_s.unwrap_or_default();
            gauge!("grid_outside_trouble_seconds", "service" => name).set(lasts_s as f64);
        }
        for (kind, count) in self.progress.stuck() {
            gauge!("grid_errands_stuck", "kind" => kind.as_str()).set(count as f64);
        }
        gauge!("grid_mails_waiting").set(self.progress.mails_waiting() as f64);
        let partitions = self.client.local_partitions();
        let backlog = |unit: &Unit| unit.domains().people.backlog().waiting;
        let waiting =
            partitions.filter_map(|partition| self.client.look_at_led(partition, backlog));
        gauge!("grid_notifications_waiting").set(waiting.sum::<u64>() as f64);
        gauge!("grid_signals_waiting").set(self.progress.webhooks_waiting() as f64);
    }
}
