//! The backend of the console at `/console`.
//!
//! ```text
//!   every process ─ pulse, every 2 s ─► every node ─► history of one hour ─┐
//!   nodes' statuses, cluster map, autoscaler ─► doctor ────────────────────┴─► overview ─► open consoles
//! ```
//!
//! Nothing here needs a quorum or the database, so a node can show a grid that has lost both. Pulses always flow. The overview is
//! computed only while a console is open, and once for all consoles of a node.

use grid::time::now_ms;

mod backups;
mod database_routes;
mod history;
mod job_table;
mod overview;
mod pulse;
mod routes;
mod showcase_link;
#[cfg(test)]
mod tests;
mod topology;

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use cli_shared::admin_token::AdminToken;
use cli_shared::api::Api;
use gateway::{ConsoleBackend, Gateway};
use grid::NodeClient;
use grid::jobs::JobSpec;
use grid_config::ObjectiveSettings;
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore, watch};
use tokio_util::task::AbortOnDropHandle;
use uuid::Uuid;

use crate::application::CliApplication;
use crate::recovery::offsite::schedule::Schedule;
use crate::supervise::DatabaseAddress;
use backups::Backups;
use history::History;
pub(crate) use pulse::keep_sending;
use showcase_link::ShowcaseLink;

static JOB: JobSpec = JobSpec::internal("console", "computes what the console shows");

const HISTORY: &str = "history";
/// How long a starting node waits for one peer's history.
const HISTORY_WAIT: Duration = Duration::from_secs(3);
/// The database queries that a node runs for consoles at the same time.
const QUERIES_MAX: usize = 2;

pub(crate) struct MonitorOptions {
    pub(crate) apps: &'static dyn CliApplication,
    pub(crate) admin_token: AdminToken,
    pub(crate) objectives: ObjectiveSettings,
    /// Set once the node knows its database.
    pub(crate) database: Arc<OnceLock<DatabaseAddress>>,
    pub(crate) schedule: Arc<Schedule>,
    pub(crate) backup_dir: Option<PathBuf>,
    /// The directory of the keys that a backup includes.
    pub(crate) key_dir: PathBuf,
    pub(crate) showcase_url: Option<String>,
}

struct Monitor {
    apps: &'static dyn CliApplication,
    node: NodeClient,
    /// A client of this node's own gateway.
    api: Api,
    objectives: ObjectiveSettings,
    database: Arc<OnceLock<DatabaseAddress>>,
    queries: Semaphore,
    history: Arc<Mutex<History>>,
    backups: Backups,
    showcase: Option<ShowcaseLink>,
    overviews: watch::Sender<Arc<str>>,
    /// Asks for an overview before the next one is due.
    refresh: Notify,
}

/// Serves the console at a node's gateway and runs the backup schedule, until the handle is dropped.
pub(crate) fn start(
    node: &NodeClient,
    gateway: &Gateway,
    options: MonitorOptions,
) -> anyhow::Result<AbortOnDropHandle<()>> {
    let token = options.admin_token;
    let showcase = options
        .showcase_url
        .map(|url| ShowcaseLink::new(url, token.clone()));
    let own_url = format!("http://{}", from_this_machine(gateway.address()));
    let backing_up = options.schedule.start(node);
    let schedule = backing_up.is_some().then_some(options.schedule);
    let monitor = Arc::new(Monitor {
        apps: options.apps,
        api: Api::new(vec![own_url], Uuid::nil())?.with_admin_token(Some(token)),
        node: node.clone(),
        objectives: options.objectives,
        database: options.database,
        queries: Semaphore::new(QUERIES_MAX),
        history: Arc::default(),
        backups: Backups::new(options.backup_dir, options.key_dir, schedule),
        showcase: showcase.transpose()?,
        overviews: watch::Sender::new("".into()),
        refresh: Notify::new(),
    });
    let history = Arc::clone(&monitor.history);
    node.provide(HISTORY, move || {
        serde_json::to_vec(&*history.lock()).unwrap_or_default()
    });
    let watched = Arc::clone(&monitor);
    gateway.serve_console(ConsoleBackend::new(
        routes::routes(Arc::clone(&monitor)),
        move || {
            let overviews = watched.overviews.subscribe();
            watched.refresh.notify_one();
            overviews
        },
    ));
    let sending = keep_sending(&monitor.node, gateway, Some(node.clone()));
    let task = node.jobs().start(&JOB, |job| async move {
        let _backing_up = backing_up;
        let _sending = sending;
        tokio::join!(
            monitor.collect(),
            monitor.copy_history_from_peer(),
            overview::keep_publishing(&monitor, &job)
        );
    });
    Ok(AbortOnDropHandle::new(task))
}

impl Monitor {
    async fn collect(&self) {
        let mut broadcasts = self.node.broadcasts();
        while let Some(payload) = broadcasts.recv().await {
            if let Ok(pulse) = serde_json::from_slice(&payload) {
                self.history.lock().add(pulse, now_ms());
            }
        }
    }

    /// Copies the time before this node's start from the first peer that knows it.
    async fn copy_history_from_peer(&self) {
        tokio::time::sleep(pulse::PERIOD).await;
        let peers = self.node.reachable_nodes().into_iter();
        for peer in peers.filter(|peer| *peer != self.node.node_id()) {
            let fetched = self
                .node
                .fetch(peer, HISTORY, Instant::now() + HISTORY_WAIT)
                .await;
            let earlier = fetched.and_then(|bytes| serde_json::from_slice(&bytes).ok());
            if earlier.is_some_and(|earlier| self.history.lock().prepend(earlier)) {
                return;
            }
        }
    }
}

fn from_this_machine(mut address: SocketAddr) -> SocketAddr {
    if address.ip().is_unspecified() {
        address.set_ip(match address {
            SocketAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
            SocketAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
        });
    }
    address
}
