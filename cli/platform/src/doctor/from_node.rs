//! Collects observations inside a node, for the console. The statuses come over the connections between nodes.

use std::time::Duration;

use cli_shared::api::Api;
use grid::ClusterMap;
use serde_json::Value;

use super::gather::probe_database;
use super::observations::{
    DatabaseObservation, NodeObservation, Observations, UndecodedMessages, UnitListing,
};
use super::suspended::{self, SuspendedWork};
use crate::application::CliApplication;
use crate::status::cluster::ClusterStatus;

const GATEWAY_WAIT: Duration = Duration::from_secs(4);

/// The observations that cost a query of the database or of every partition, and are therefore made less often.
#[derive(Clone, Debug, Default)]
pub(crate) struct SlowObservations {
    database: Option<DatabaseObservation>,
    unread: Vec<UndecodedMessages>,
    of_apps: Value,
    suspended: SuspendedWork,
    units: Option<UnitListing>,
}

impl SlowObservations {
    pub(crate) async fn gather(
        apps: &dyn CliApplication,
        api: &Api,
        database_url: Option<String>,
    ) -> Self {
        let gateway = api.gateways().first().map_or("", String::as_str);
        let (database, unread, of_apps, suspended, units, spaces) = tokio::join!(
            probe_database(database_url),
            api.get_once(gateway, "/admin/v1/messages/unread", GATEWAY_WAIT),
            async {
                api.get_once(gateway, apps.checks().route?, GATEWAY_WAIT)
                    .await
                    .ok()
            },
            api.get_once(gateway, suspended::STALE_PATH, GATEWAY_WAIT),
            api.get_once::<UnitListing>(gateway, "/admin/v1/units", GATEWAY_WAIT),
            Box::pin(api.get_once::<UnitListing>(gateway, "/admin/v1/spaces", GATEWAY_WAIT)),
        );
        Self {
            database: Some(database),
            unread: unread.unwrap_or_default(),
            of_apps: of_apps.unwrap_or_default(),
            suspended: suspended.unwrap_or_default(),
            units: units.ok().map(|units| units.with_spaces(spaces.ok())),
        }
    }

    pub(crate) fn with_cluster(
        self,
        apps: &dyn CliApplication,
        cluster: ClusterStatus,
        map: Option<&ClusterMap>,
    ) -> Observations {
        let nodes = cluster.nodes.into_iter().map(|report| {
            let entry = map.and_then(|map| map.nodes.get(&report.node_id));
            let observed = NodeObservation {
                gateway_url: entry.map(|entry| entry.gateway_address.clone()),
                clock_ahead_ms: report.clock_ahead_ms.zip(report.round_trip_ms),
                status: report.status,
                ..NodeObservation::default()
            };
            (report.node_id, observed)
        });
        Observations {
            nodes: nodes.collect(),
            health: cluster.health,
            database: self.database.unwrap_or(DatabaseObservation::Unknown),
            unread: self.unread,
            app_checks: apps.checks(),
            app_response: self.of_apps,
            suspended: self.suspended,
            units: self.units,
            earlier_units: None,
            local_jobs: Vec::new(),
            ignores_grace: false,
            is_for_production: false,
        }
    }
}
