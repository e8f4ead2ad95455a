//! Starts a node's exporter, starts its data pump once the database is known, and connects the pump to the gateway's data.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use data_pump::archive::ArchiveKey;
use data_pump::audit::AuditKey;
use data_pump::export::Exporter;
use data_pump::pump::{Pump, PumpOptions, RequestStats, StartTasks, Uploader, WriterStatus};
use gateway::Gateway;
use grid::GridClient;
use grid::jobs::JobSpec;
use grid_config::{ExportSettings, ObjectiveSettings, PumpSettings};
use processing_unit::Platform;
use uuid::Uuid;

use super::pump_checkpoints;
use crate::application::CliApplication;
use crate::commands::export::ATTACHED_EXPORT;
use crate::status::cluster::{ATTACHED_PUMP, AttachedPump};
use crate::supervise::DatabaseAddress;

/// The folder, in a node's directory, with the copies of newly archived entities.
pub(super) const PACK_COPIES: &str = grid::PACK_COPIES;

/// A node's pump and its inputs. The pump starts once the database is known.
pub(crate) struct NodePump {
    pub(crate) apps: &'static dyn CliApplication,
    pub(crate) client: GridClient<Platform>,
    pub(crate) grid_id: Uuid,
    pub(crate) settings: PumpSettings,
    pub(crate) archive_key: ArchiveKey,
    /// Moved into the pump when it starts.
    pub(crate) audit_key: Option<AuditKey>,
    pub(crate) objectives: ObjectiveSettings,
    /// Moved into the pump when it starts.
    pub(crate) served: Option<RequestTotals>,
    /// Moved into the pump when it starts.
    pub(crate) uploader: Option<Uploader>,
    /// Moved into the pump when it starts.
    pub(crate) start_tasks: Option<StartTasks>,
    /// The node's directory.
    pub(crate) directory: PathBuf,
    pub(crate) running: Option<Pump>,
    /// Set when the pump starts.
    pub(crate) database: Arc<OnceLock<DatabaseAddress>>,
    /// Runs until it is dropped.
    pub(crate) exporter: Option<Exporter>,
}

impl NodePump {
    /// Reports the database's checkpoints to the replicas, then starts the pump.
    pub(crate) async fn begin(&mut self, database: DatabaseAddress) {
        pump_checkpoints::report_to_replicas(&self.client, self.grid_id, &database.url).await;
        self.start(database);
    }

    /// Starts the pump for a database that the operator has named.
    pub(crate) fn start_external(&mut self, url: &str) {
        self.start(DatabaseAddress {
            url: url.to_owned(),
            single_connection: false,
            is_private: false,
        });
    }

    /// Starts the pump. Later calls are ignored: a node keeps one database for its lifetime.
    pub(crate) fn start(&mut self, database: DatabaseAddress) {
        if self.running.is_some() {
            if self.database.get() != Some(&database) {
                tracing::warn!("a database is in use already; another one is ignored");
            }
            return;
        }
        self.database.get_or_init(|| database.clone());
        if let Some(exporter) = &self.exporter {
            exporter.use_database(&database.url);
        }
        let started = Pump::start(PumpOptions {
            application: self.apps.sql(),
            start_tasks: self.start_tasks.take(),
            client: self.client.clone(),
            grid_id: self.grid_id,
            database_url: database.url,
            single_connection: database.single_connection,
            shares_machine: database.is_private,
            settings: self.settings.clone(),
            copies_directory: self.directory.join(PACK_COPIES),
            archive_key: self.archive_key.clone(),
            audit_key: self.audit_key.take(),
        });
        match started {
            Ok(mut pump) => {
                if let Some(served) = self.served.take() {
                    pump.record_request_stats(self.objectives.clone(), served);
                }
                if let Some(uploader) = self.uploader.take() {
                    pump.spawn_uploader(uploader);
                }
                attach_pump(&self.client, true, pump.status_reader());
                self.running = Some(pump);
            }
            // The grid keeps serving without a pump.
            Err(error) => report_failed_start(&self.client, "the pump", error),
        }
    }
}

fn report_failed_start(client: &GridClient<Platform>, part: &str, error: impl std::fmt::Display) {
    static JOB: JobSpec = JobSpec::internal("startup", "starts a part of the node")
        .remedy("correct what the error names, and restart the node")
        .grace(std::time::Duration::ZERO)
        .on_demand(std::time::Duration::MAX);
    client.jobs().record(&JOB, part, &Err::<(), _>(error));
}

/// Starts the exporter if a broker is configured, and adds its status to the node's.
pub(crate) fn start_exporter(
    apps: &dyn CliApplication,
    client: &GridClient<Platform>,
    settings: &ExportSettings,
    expects_database: bool,
) -> Option<Exporter> {
    if !settings.is_enabled() {
        return None;
    }
    let exporter = Exporter::start(apps.sql(), client.clone(), settings, expects_database)
        .map_err(|error| report_failed_start(client, "the exporter", error))
        .ok()?;
    let statuses = exporter.status_reader();
    client.attach(ATTACHED_EXPORT, move || {
        serde_json::to_value(statuses()).unwrap_or_default()
    });
    Some(exporter)
}

/// Returns a gateway's request totals.
pub(crate) type RequestTotals = Box<dyn Fn() -> Vec<RequestStats> + Send + Sync>;

/// Converts the gateway's request totals to the pump's types.
pub(crate) fn served(gateway: &Gateway) -> RequestTotals {
    let served = gateway.served();
    Box::new(move || {
        let served = served().into_iter();
        let served = served.map(|of_kind| RequestStats {
            kind: of_kind.kind.to_owned(),
            failed: of_kind.failed,
            latency_buckets: of_kind.latency_buckets,
        });
        served.collect()
    })
}

/// Adds the pump's state to the node's status.
pub(crate) fn attach_pump(
    client: &GridClient<Platform>,
    wanted: bool,
    writers: impl Fn() -> Vec<WriterStatus> + Send + Sync + 'static,
) {
    client.attach(ATTACHED_PUMP, move || {
        let pump = AttachedPump {
            wanted,
            writers: writers(),
        };
        serde_json::to_value(pump).unwrap_or_default()
    });
}
