//! Starts and stops a gateway, and connects it to the rest of its process.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

// Used only to box futures; no function here is recursive.
use async_recursion::async_recursion;
use grid::jobs::JobSpec;
use grid::{GridClient, RoutingClient};
use grid_config::{GatewaySettings, KeyRing, Reloading};
use processing_unit::Platform;
use tokio::sync::Semaphore;

use crate::admin::extension::ConsoleBackend;
use crate::admin::job_progress::JobProgressSource;
use crate::admin::token::AdminToken;
use crate::admin::{AdminAccess, outbox, outbox_retry};
use crate::application::{ApplicationFactory, Setup};
use crate::auth::Identity;
use crate::auth::login::Mode;
use crate::auth::tokens::{jwks, signatures};
use crate::body_budget::BodyBudget;
use crate::connection::accept::Listener;
use crate::connection::tls::{TlsOptions, TlsTerminator};
use crate::connection::{Admission, Connections, Readiness, WorkLimit, prober};
use crate::edge::Edge;
use crate::error::GatewayError;
use crate::grid::{CommandKeys, Grid};
use crate::observe::activity::Activity;
use crate::observe::request_stats::ServedRequests;
use crate::observe::{Metrics, MetricsText, Tracer};
use crate::pages::folder::WebFiles;
use crate::quotas::Quotas;
use crate::response_cache::ResponseCache;
use crate::sections::Sections;
use crate::shared::Shared;
use crate::spaces::reads::EntryReads;
use crate::tasks::Tasks;
use crate::topics::Hub;
use crate::units::Catalog;

/// The target rate at which a draining gateway disconnects clients.
const DISCONNECTS_PER_S: u64 = 1_000;
/// The limit on the total time for draining. The rate rises to meet it.
const DISCONNECT_MS_MAX: u64 = 2_000;
/// The pause between two batches of disconnections.
const DISCONNECT_PAUSE_MS: u64 = 10;
/// How long shutdown waits for all connections to close.
const SHUTDOWN_TIMEOUT_MS: u64 = 5_000;

static LISTENER: JobSpec = JobSpec::internal("listener", "accepts client connections");
static REVOCATIONS: JobSpec =
    JobSpec::internal("revocations", "closes the connections of revoked sessions");
static ISOLATION: JobSpec = JobSpec::internal(
    "isolation",
    "sends clients away when the gateway is cut off",
);
static LOAD: JobSpec = JobSpec::internal("client_load", "measures the gateway's load");
static RUN_QUEUES: JobSpec = JobSpec::internal("run_queues", "schedules client connections");
static READINESS: JobSpec = JobSpec::internal("readiness", "probes the partitions for /ready");

/// Whether a gateway is embedded in a node or standalone.
#[derive(Debug)]
pub enum Topology {
    /// Embedded in a node's process. It also serves the admin routes.
    Node {
        /// The client for the local node, and through it for the grid.
        client: GridClient<Platform>,
        /// The token that admin routes require.
        admin_token: AdminToken,
    },
    /// A standalone process. It serves only clients, and rejects all admin requests.
    Standalone {
        /// The client that routes requests to the grid's nodes.
        client: RoutingClient<Platform>,
    },
}

/// The arguments of [`Gateway::start`].
#[derive(Debug)]
pub struct GatewayOptions {
    /// The bound socket for clients.
    pub listener: std::net::TcpListener,
    /// An optional second listener for TLS.
    pub tls: Option<TlsOptions>,
    /// The connection to the grid, embedded or standalone.
    pub topology: Topology,
    /// The `[gateway]` section of the settings.
    pub settings: GatewaySettings,
    pub sections: Sections,
    /// The content of `ticket.key`, the same on all gateways of a grid. The keys of commands, tokens and signatures derive from it.
    pub master_key: KeyRing,
    /// How callers are authenticated.
    pub mode: Mode,
    /// The web pages and assets to serve.
    pub web_files: WebFiles,
    pub application: ApplicationFactory,
}

/// A running gateway. Dropping it leaves it running; see [`Gateway::shutdown`].
#[derive(Debug)]
pub struct Gateway {
    address: SocketAddr,
    tls_address: Option<SocketAddr>,
    shared: Arc<Shared>,
}

impl Gateway {
    /// Starts serving. Must be called inside a tokio runtime.
    ///
    /// # Errors
    /// See [`GatewayError`].
    pub fn start(options: GatewayOptions) -> Result<Self, GatewayError> {
        signatures::verify_with_ring();
        let (settings, mode, own) = (options.settings, options.mode, options.sections);
        let bound = open_listener(options.listener, None, &mode)?;
        let tls_listener = match options.tls {
            None => None,
            Some(tls) => {
                let encryption = TlsTerminator::new(tls.certificate_file, tls.key_file)?;
                Some(open_listener(tls.listener, Some(encryption), &mode)?)
            }
        };
        let address = bound.address;
        let tls_address = tls_listener.as_ref().map(|bound| bound.address);
        let mut addresses = std::iter::once(address).chain(tls_address);
        let is_loopback = addresses.all(|address| address.ip().is_loopback());
        let (client, admin) = match options.topology {
            Topology::Node {
                client,
                admin_token,
            } => (
                client.routing(),
                Some(AdminAccess::new(client, admin_token)),
            ),
            Topology::Standalone { client } => (client, None),
        };
        let random_error = |error: getrandom::Error| GatewayError::Io {
            what: "random bytes",
            source: std::io::Error::other(error.to_string()),
        };
        let seed = getrandom::u64().map_err(random_error)?;
        // A retry must be recognised across a rotation.
        let keys = CommandKeys::new(options.master_key.first()).map_err(random_error)?;
        let grid = Arc::new(Grid::new(client, keys, settings.request_timeout_ms));
        let app = (options.application)(&Setup {
            settings: &settings,
            mode: &mode,
            master_key: &options.master_key,
            grid: &grid,
            web_files: &options.web_files,
        })?;
        let (table, topics) = (app.calls(), app.topics());
        let kind = topics.codec().kind();
        let from_app = (app.token_issuers(), app.roles());
        let identity = Identity::new(&mode, &settings, own, from_app, is_loopback, &grid)?;
        let metrics_token = follow_metrics_tokens(&settings)?;
        let edge = Arc::new(Edge::new(&settings, seed));
        let calls: Vec<_> = table.iter().map(|call| (call.name, call.is_flat)).collect();
        let metrics = Arc::new(Metrics::new(
            &settings.objectives,
            &calls,
            app.error_codes(),
        ));
        let tasks = Tasks::default();
        let interval_ms = settings.seat_update_interval_ms;
        let hub = Hub::new((&grid, &edge, &metrics), &tasks, topics, interval_ms);
        let threads = tokio::runtime::Handle::current().metrics().num_workers();
        let permits = Arc::new(Semaphore::new(settings.connections_max));
        let shared = Arc::new(Shared {
            units: Catalog::new(grid.layout),
            entry_reads: EntryReads::new(grid.layout),
            response_cache: ResponseCache::default(),
            tracer: Tracer::new(&settings.tracing),
            lineage: crate::lineage_of(grid.client.grid_id()),
            grid,
            hub,
            edge,
            metrics,
            tasks,
            identity,
            app,
            kind,
            calls: table,
            admin,
            metrics_token,
            metrics_text: MetricsText::default(),
            connections: Connections::default(),
            work_limit: WorkLimit::new(settings.work_max, settings.work_bytes_max),
            admission: Admission::new(settings.connections_max, threads),
            body_budget: BodyBudget::new(settings.body_memory_bytes_max),
            quotas: Quotas::new(seed),
            readiness: Readiness::default(),
            job_progress: OnceLock::new(),
            web_files: options.web_files,
            settings,
        });
        spawn_background_tasks(&shared);
        for bound in std::iter::once(bound).chain(tls_listener) {
            let job = shared
                .grid
                .client
                .jobs()
                .register_for(&LISTENER, bound.address);
            let serving = bound.serve(Arc::clone(&shared), Arc::clone(&permits));
            shared
                .tasks
                .start(job.run(serving).may_end_after(&shared.tasks.closing));
        }
        Ok(Self {
            address,
            tls_address,
            shared,
        })
    }

    /// The bound address of the plaintext listener.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The components, through which the application reaches its state.
    pub fn shared(&self) -> &Arc<Shared> {
        &self.shared
    }

    /// The bound address of the TLS listener, if there is one.
    #[must_use]
    pub fn tls_address(&self) -> Option<SocketAddr> {
        self.tls_address
    }

    /// Whether requests can be routed to every partition, except those that no gateway can reach.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        let mut partitions = self.shared.grid.layout.iter();
        partitions.all(|partition| self.shared.grid.client.is_ready_for(partition))
            || self.shared.readiness.is_serving()
    }

    /// Makes `/ready` report "not ready" while `is_starting` is set, for example during a startup check. Requests are still served.
    pub fn set_starting(&self, is_starting: bool) {
        let starting = &self.shared.readiness.starting;
        starting.store(is_starting, Ordering::Relaxed);
    }

    /// Makes `/ready` report that the gateway is about to stop, so that load balancers stop routing to it. Requests are still
    /// served.
    pub fn announce_stop(&self) {
        let leaving = &self.shared.readiness.leaving;
        leaving.store(true, Ordering::Relaxed);
    }

    /// Stops accepting connections and disconnects clients gradually, so that their reconnections do not overload the other
    /// gateways. Each client is served until its turn. Use this when the other gateways keep running; [`Gateway::shutdown`] must
    /// follow.
    #[async_recursion]
    pub async fn disconnect_clients(&self) {
        self.shared.tasks.closing.cancel();
        let ids = self.shared.connections.ids();
        for batch in ids.chunks(disconnect_batch_size(ids.len())) {
            self.shared.connections.disconnect_clients(batch);
            tokio::time::sleep(Duration::from_millis(DISCONNECT_PAUSE_MS)).await;
        }
    }

    /// Stops accepting connections, finishes requests in flight, and sends `goodbye` to every client. Returns when all
    /// connections have closed, or after five seconds.
    #[async_recursion]
    pub async fn shutdown(self) {
        let tasks = &self.shared.tasks;
        tasks.closing.cancel();
        tasks.stopping.cancel();
        self.shared.connections.drain();
        let tasks = tasks.end(Duration::from_millis(SHUTDOWN_TIMEOUT_MS)).await;
        if tasks > 0 {
            tracing::warn!(tasks, "some connections did not end in time");
        }
    }

    /// Serves the output of `write` at `GET /metrics`, as Prometheus text. `write` may block for some
    /// milliseconds.
    pub fn serve_metrics(&self, write: impl Fn() -> String + Send + Sync + 'static) {
        self.shared.metrics_text.set(write);
    }

    /// Returns a function that reads the request totals since the start. It keeps working after shutdown.
    pub fn served(&self) -> impl Fn() -> Vec<ServedRequests> + Send + Sync + 'static {
        let served = Arc::clone(&self.shared.metrics.served);
        move || served.read()
    }

    /// Returns a function that reads the gateway's activity. Each call resets the counts by entity.
    pub fn activity(&self) -> impl Fn() -> Activity + Send + Sync + use<> {
        let shared = Arc::clone(&self.shared);
        move || Activity {
            connections: shared.connections.count(),
            hottest: shared.grid.command_counts.take_hottest(),
            ..shared.metrics.served.totals()
        }
    }

    /// Serves the console from this backend. A standalone gateway has no console, and ignores the call.
    pub fn serve_console(&self, backend: ConsoleBackend) {
        if let Some(admin) = &self.shared.admin {
            // Only the first call counts.
            let _ = admin.console.set(backend);
        }
    }

    /// Sets the source of the outbox progress that admin routes show.
    pub fn set_job_progress(&self, source: JobProgressSource) {
        // Only the first call counts: the outbox runner does not change at run time.
        let _ = self.shared.job_progress.set(source);
    }
}

fn spawn_background_tasks(shared: &Arc<Shared>) {
    shared.hub.follow_all();
    outbox::provide(shared, outbox::OPEN, outbox::open_jobs);
    outbox::provide(shared, outbox::FAILING, outbox::failing_jobs);
    outbox::provide(shared, outbox_retry::FAILED, outbox_retry::failed_jobs);
    let (tasks, jobs) = (&shared.tasks, shared.grid.client.jobs());
    let task_shared = Arc::clone(shared);
    tasks.start(jobs.run(&jwks::JOB, |job| async move {
        task_shared.identity.keep_refreshing_keys(&job).await;
        // There is no identity provider.
        job.finish();
    }));
    let task_shared = Arc::clone(shared);
    tasks.start(jobs.run(&REVOCATIONS, |_| async move {
        task_shared
            .connections
            .close_revoked(&task_shared.identity)
            .await;
    }));
    let task_shared = Arc::clone(shared);
    tasks.start(jobs.run(&ISOLATION, |_| async move {
        let is_isolated = || {
            task_shared.out_of_service().is_some()
                || (task_shared.hub.has_stale_feed() && task_shared.is_cut_off())
        };
        task_shared
            .connections
            .close_when_isolated(is_isolated)
            .await;
    }));
    let task_shared = Arc::clone(shared);
    tasks.start(jobs.run(&LOAD, |_| async move {
        task_shared
            .connections
            .keep_reporting_load(&task_shared.grid.client, &task_shared.metrics.served)
            .await;
    }));
    let task_shared = Arc::clone(shared);
    tasks.start(jobs.run(&READINESS, |_| async move {
        prober::keep_probing(&task_shared).await;
    }));
    let task_shared = Arc::clone(shared);
    tasks.start(jobs.run(&RUN_QUEUES, |_| async move {
        task_shared.admission.drive().await;
    }));
    shared.app.start(shared);
}

fn open_listener(
    listener: std::net::TcpListener,
    encryption: Option<TlsTerminator>,
    mode: &Mode,
) -> Result<Listener, GatewayError> {
    let bound = Listener::open(listener, encryption).map_err(|source| GatewayError::Io {
        what: "the gateway's socket",
        source,
    })?;
    match mode {
        Mode::Trusted if !bound.address.ip().is_loopback() => {
            Err(GatewayError::NotLoopback(bound.address))
        }
        _ => Ok(bound),
    }
}

fn follow_metrics_tokens(
    settings: &GatewaySettings,
) -> Result<Option<Reloading<Vec<AdminToken>>>, GatewayError> {
    let Some(path) = settings.metrics_token_file.clone() else {
        return Ok(None);
    };
    Reloading::new(vec![path.clone()], move || read_metrics_tokens(&path)).map(Some)
}

/// The file has one token on each line, so that scrapers can change theirs one by one.
fn read_metrics_tokens(path: &Path) -> Result<Vec<AdminToken>, GatewayError> {
    let unusable = |why| GatewayError::MetricsToken {
        path: path.to_owned(),
        why,
    };
    let text = grid_config::read_trimmed(path).map_err(|error| unusable(error.to_string()))?;
    text.split('\n')
        .map(AdminToken::parse)
        .collect::<Result<Vec<_>, _>>()
        .map_err(|_| unusable("a token for metrics has 64 hexadecimal digits".to_owned()))
}

/// The batch size for disconnecting `clients` connections.
fn disconnect_batch_size(clients: usize) -> usize {
    let by_rate = DISCONNECTS_PER_S * DISCONNECT_PAUSE_MS / 1_000;
    let by_deadline = (clients as u64).div_ceil(DISCONNECT_MS_MAX / DISCONNECT_PAUSE_MS);
    by_rate.max(by_deadline).max(1) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_clients_are_disconnected_in_bounded_time_and_few_gradually() {
        assert_eq!(disconnect_batch_size(0), 10);
        assert_eq!(disconnect_batch_size(333), 10, "a third of a second");
        assert_eq!(disconnect_batch_size(50_000), 250, "200 times");
    }
}
