//! Starts a node's exporter, starts its data pump once the database is known, and connects the pump to the gateway's data.

use std::path::PathBuf;

use data_pump::archive::ArchiveKey;
use data_pump::audit::AuditKey;
use data_pump::export::Exporter;
use data_pump::pump::{Pump, PumpOptions, Purchase, ServedRequests, WriterStatus};
use gateway::Gateway;
use grid::GridClient;
use grid_config::{ExportSettings, ObjectiveSettings, PumpSettings};
use processing_unit::Unit;
use uuid::Uuid;

use super::pump_checkpoints;
use crate::commands::export::ATTACHED_EXPORT;
use crate::status::cluster::{ATTACHED_PUMP, AttachedPump};
use crate::supervise::DatabaseAddress;

/// Where purchases wait for the database, in the directory of a node or gateway.
pub(crate) const PURCHASES: &str = "purchases";

/// The pump, once the database is known.
pub(crate) struct NodePump {
    pub(crate) client: GridClient<Unit>,
    pub(crate) grid_id: Uuid,
    pub(crate) settings: PumpSettings,
    pub(crate) archive_key: ArchiveKey,
    /// Taken by the pump.
    pub(crate) audit_key: Option<AuditKey>,
    pub(crate) objectives: ObjectiveSettings,
    /// Taken by the pump.
    pub(crate) served: Option<RequestTotals>,
    /// Taken by the pump.
    pub(crate) purchases: Option<Purchases>,
    /// The node's own.
    pub(crate) directory: PathBuf,
    pub(crate) running: Option<Pump>,
    /// Runs until it is dropped.
    pub(crate) exporter: Option<Exporter>,
}

impl NodePump {
    /// Has the replicas hear what a database has before anything is added to it.
    pub(crate) async fn begin(&mut self, database: DatabaseAddress) {
        pump_checkpoints::report_to_replicas(&self.client, self.grid_id, &database.url).await;
        self.start(database);
    }

    /// The database of a node stays the same for its lifetime.
    pub(crate) fn start(&mut self, database: DatabaseAddress) {
        if self.running.is_some() {
            tracing::warn!("a database is in use already; another one is ignored");
            return;
        }
        if let Some(exporter) = &self.exporter {
            exporter.use_database(&database.url);
        }
        let started = Pump::start(PumpOptions {
            client: self.client.clone(),
            grid_id: self.grid_id,
            database_url: database.url,
            single_connection: database.single_connection,
            steps_back: database.is_private,
            settings: self.settings.clone(),
            archive_key: self.archive_key.clone(),
            audit_key: self.audit_key.take(),
        });
        match started {
            Ok(mut pump) => {
                if let Some(served) = self.served.take() {
                    pump.keep_served(self.objectives.clone(), served);
                }
                if let Some(purchases) = self.purchases.take() {
                    pump.keep_purchases(self.directory.join(PURCHASES), purchases);
                }
                attach_pump(&self.client, true, pump.status_reader());
                self.running = Some(pump);
            }
            // The grid sells without it.
            Err(error) => tracing::error!(%error, "there is no pump"),
        }
    }
}

/// Starts the exporter if a broker is configured, and adds its status to the node's.
pub(crate) fn start_exporter(
    client: &GridClient<Unit>,
    settings: &ExportSettings,
    expects_database: bool,
) -> Option<Exporter> {
    if !settings.is_enabled() {
        return None;
    }
    let exporter = Exporter::start(client.clone(), settings, expects_database)
        .inspect_err(|error| tracing::error!(%error, "the node runs without its exporter"))
        .ok()?;
    let statuses = exporter.status_reader();
    client.attach(ATTACHED_EXPORT, move || {
        serde_json::to_value(statuses()).unwrap_or_default()
    });
    Some(exporter)
}

/// Gives the sums of how a gateway served its clients.
pub(crate) type RequestTotals = Box<dyn Fn() -> Vec<ServedRequests> + Send + Sync>;

/// What the gateway counts, in the pump's terms.
pub(crate) fn served(gateway: &Gateway) -> RequestTotals {
    let served = gateway.served();
    Box::new(move || {
        let served = served().into_iter();
        let served = served.map(|of_kind| ServedRequests {
            kind: of_kind.kind.to_owned(),
            failed: of_kind.failed,
            answered: of_kind.answered,
        });
        served.collect()
    })
}

/// Takes what a gateway has noted of purchases.
pub(crate) type Purchases = Box<dyn Fn() -> Vec<Purchase> + Send + Sync>;

/// The gateway's notes, in the pump's terms.
pub(crate) fn purchases(gateway: &Gateway) -> Purchases {
    let take = gateway.purchases();
    Box::new(move || {
        let notes = take().into_iter();
        let notes = notes.map(|note| Purchase {
            at_ms: note.at_ms,
            operation: note.operation.to_owned(),
            person: note.person,
            address: note.address,
            event_id: note.event_id,
            subject: note.subject,
            outcome: note.outcome.to_owned(),
            times: note.times,
        });
        notes.collect()
    })
}

/// Lets the node's status say how its pump stands.
pub(crate) fn attach_pump(
    client: &GridClient<Unit>,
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
