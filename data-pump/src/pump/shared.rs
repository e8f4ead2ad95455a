//! The state that all partition writers of a pump share: grid client, connection pool, schema status and backlog counters.
//!
//! A *lease* is a connection checked out of the pool.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use futures_util::future::BoxFuture;
use grid::GridClient;
use grid_config::PumpSettings;
use grid_core::StateHash;
use processing_unit::Platform;
use sqlx::PgConnection;
use tokio::sync::{Mutex, Notify, watch};
use tokio::time::error::Elapsed;
use uuid::Uuid;

use super::connections::{ACQUIRE_WAIT, Connections, Lease, WRITE_WAIT};
use super::error::{WriteError, WriterFailure};
use super::pacing::NodeBacklog;
use crate::application::SqlApplication;
use crate::archive::{DrainedPositions, LogArchiver, Seal};
use crate::audit::AuditKey;
use crate::database::within;
use crate::schema::months::make_first_months;
use crate::schema::{self, SchemaError};

/// One instance per pump, used by all its tasks.
#[derive(Debug)]
pub struct PumpContext {
    pub client: GridClient<Platform>,
    pub grid_id: Uuid,
    pub(super) connections: Arc<Connections>,
    /// Whether tables and views exist. The lock is held during a migration, which may take hours.
    pub(super) is_schema_ready: Mutex<bool>,
    /// Whether a migration is currently running.
    pub(super) is_migrating: AtomicBool,
    /// Whether writers throttle themselves while client latency is high.
    pub(super) shares_machine: bool,
    /// Counts the changes that writers buffer while they are throttled.
    pub(super) backlog: Arc<NodeBacklog>,
    pub settings: PumpSettings,
    /// The final positions of the writers that flushed everything at shutdown.
    pub(super) drained: DrainedPositions,
    /// Encrypts the archived log.
    pub seal: Seal,
    pub(super) application: &'static dyn SqlApplication,
    /// Signs the audit trail's roots.
    pub(super) audit_key: Option<AuditKey>,
    pub(super) stop: watch::Receiver<bool>,
    /// The number of writers whose partition this node leads.
    pub(super) active_writers: AtomicUsize,
    /// Whether the last schema check may have left a report view outdated, because it was in use.
    pub(super) has_stale_views: AtomicBool,
    /// Wakes the task that updates the views of reports and deployed units.
    pub(super) units_changed: Notify,
}

impl PumpContext {
    /// Runs `task` until it ends or the pump stops.
    pub async fn until_stopped(&self, task: impl Future<Output = ()>) {
        let mut stop = self.stop.clone();
        tokio::select! {
            _ = stop.wait_for(|stop| *stop) => {}
            () = task => {}
        }
    }

    /// Runs `work` on one of the pump's connections, once the schema exists.
    pub async fn with_connection<T>(
        self: &Arc<Self>,
        work: impl AsyncFnOnce(&mut PgConnection) -> Result<T, sqlx::Error>,
    ) -> Result<T, WriterFailure> {
        let mut lease = self.migrated_connection().await?;
        let done = tokio::time::timeout(WRITE_WAIT, work(&mut lease)).await;
        end_lease(lease, done.map(|done| done.map_err(WriteError::of))).await
    }

    pub(super) fn migrated_connection(
        self: &Arc<Self>,
    ) -> BoxFuture<'_, Result<Lease<'_>, WriterFailure>> {
        Box::pin(async move {
            self.ensure_schema().await?;
            Ok(acquire(self).await?)
        })
    }

    /// Creates or migrates tables and views, once. There is no timeout while the server responds, because indexing years of
    /// changes is slow. The migration continues if the caller is cancelled. The caller must not hold a connection.
    pub(super) async fn ensure_schema(self: &Arc<Self>) -> Result<(), SchemaError> {
        if self.has_schema() {
            return Ok(());
        }
        let shared = Arc::clone(self);
        let migration = tokio::spawn(async move { shared.migrate_once().await });
        match migration.await {
            Ok(migrated) => migrated,
            Err(_) => Err(sqlx::Error::WorkerCrashed.into()),
        }
    }

    async fn migrate_once(&self) -> Result<(), SchemaError> {
        let mut is_schema_ready = self.is_schema_ready.lock().await;
        if *is_schema_ready {
            return Ok(());
        }
        let mut lease = self.connections.acquire().await?;
        let session = sqlx::query_scalar("SELECT pg_backend_pid()").fetch_one(&mut *lease);
        let session: i32 = within(WRITE_WAIT, session).await?;
        let migrated = tokio::select! {
            migrated = self.migrate_with(&mut lease) => migrated,
            error = self.connections.wait_for_outage(session) => Err(error.into()),
        };
        self.is_migrating.store(false, Ordering::Relaxed);
        // After an error, the session may still hold the migration lock.
        lease.finish(migrated).await?;
        *is_schema_ready = true;
        self.has_stale_views.store(true, Ordering::Relaxed);
        self.units_changed.notify_one();
        Ok(())
    }

    async fn migrate_with(&self, lease: &mut Lease<'_>) -> Result<(), SchemaError> {
        self.connections.reject_pooler(lease).await?;
        self.is_migrating.store(true, Ordering::Relaxed);
        schema::migrate(self.application, lease).await?;
        if let Err(error) = make_first_months(lease).await {
            tracing::warn!(%error, "cannot create the monthly tables, and will retry");
        }
        Ok(())
    }

    /// Whether tables and views are known to exist. Does not block.
    pub(super) fn has_schema(&self) -> bool {
        self.is_schema_ready.try_lock().is_ok_and(|ready| *ready)
    }

    /// Forces a new schema check, because the address may now lead to a different database.
    pub(super) fn forget_schema(&self) {
        // If the lock is held, a check is already running.
        if let Ok(mut is_ready) = self.is_schema_ready.try_lock() {
            *is_ready = false;
        }
    }

    /// The log archiving step of a transaction. It does nothing if archiving is off.
    pub(super) fn log_archiver(&self, hash: Option<(u64, StateHash)>) -> LogArchiver<'_> {
        if self.settings.archive {
            LogArchiver::new(&self.client, &self.seal, hash)
        } else {
            LogArchiver::NONE
        }
    }
}

/// Acquires a connection for one transaction.
pub(super) async fn acquire(shared: &PumpContext) -> Result<Lease<'_>, WriteError> {
    match shared.connections.acquire().await {
        Ok(lease) => Ok(lease),
        Err(sqlx::Error::PoolTimedOut) => Err(WriteError::NoConnection { wait: ACQUIRE_WAIT }),
        Err(error) => Err(error.into()),
    }
}

/// Releases the connection after a successful write, and discards it after an error or a timeout.
pub(super) async fn end_lease<T>(
    lease: Lease<'_>,
    written: Result<Result<T, WriteError>, Elapsed>,
) -> Result<T, WriterFailure> {
    let outcome = match written {
        Ok(written) => written.map_err(WriterFailure::from),
        Err(_) => Err(WriterFailure::TimedOut),
    };
    lease.finish(outcome).await
}
