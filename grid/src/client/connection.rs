//! A connection to a grid from a process that is not a node, such as a standalone gateway.
//!
//! ```text
//!   seed addresses ── visit ─► any node: grid ID, cluster map, leaders ──► a connection to every node
//!        ▲                                                                       │ every second: send a report,
//!        └── when no node in the cluster map is reachable ◄──────────────────────┘ receive updates
//! ```
//!
//! The connection has the same routing information as a node without replicas, up to one second later. The routing client
//! tolerates that lag, because every node redirects a misrouted request. The connection may use only the services that are open
//! to gateways (see `cluster::gateways`).
//!
//! Invariants: the connection holds no replica, writes nothing to disk, and belongs to one grid for its lifetime. It reports a
//! failure and stops if the nodes belong to another grid, or use a higher feature level than this build supports.
//!
//! It accepts no incoming connections and is not a member of the cluster, so the process may disappear at any time.

use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::Arc;
use std::time::{Duration, Instant};

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use bytes::Bytes;
use grid_config::{ClusterSettings, NodeSettings, PARTITIONS_MAX};
use grid_core::{SlotLayout, Space, SpaceKind, codec};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::client::jobs::{JOB_REPORTS, report_problems};
use crate::client::{Router, RoutingClient, SpaceClient, gateway_clock, route_finder};
use crate::cluster::elastic::reporter;
use crate::cluster::grid_view::GridView;
use crate::cluster::{ClusterMap, Heartbeat, HeartbeatReply, SERVICE_HEARTBEAT, peer_specs};
use crate::error::{StartError, await_reason};
use crate::jobs::{Job, JobSpec};
use crate::platform::{self, boot_clock_now, monotonic_now, random};
use crate::transport::{
    ANY_GRID, Handler, PeerTable, RejectionReason, Replier, Role, Security, StreamReceiver,
    StreamSender, Transport, TransportOptions, VisitError,
};

/// The interval between reports to each node. A report is both a heartbeat and a poll for updates.
const PERIOD: Duration = Duration::from_millis(1_000);
/// The interval between reports while the leader of any Raft group is unknown.
const URGENT_PERIOD: Duration = Duration::from_millis(100);
/// The timeout for a node's response.
const ANSWER_WAIT: Duration = Duration::from_millis(1_000);
/// The pause before the seed addresses are tried again.
const VISIT_PAUSE: Duration = Duration::from_millis(200);
/// After this long without a reachable node, the seed addresses are tried, because the nodes may have moved.
const LOST_AFTER: Duration = Duration::from_millis(3_000);
/// The timeout for the final report at shutdown.
const GOODBYE_WAIT: Duration = Duration::from_millis(500);
/// The bit that is set in the IDs of processes that are not nodes. Node IDs count up from 1.
const OUTSIDE: u64 = 1 << 63;

static REFRESHER: JobSpec = JobSpec::internal(
    "routing",
    "polls the nodes for the cluster map and the leaders",
)
.every(PERIOD);

/// The options for [`GridConnection::open`].
#[derive(Clone, Debug)]
pub struct ConnectOptions {
    /// Seed addresses of nodes, as `host:port`. One reachable node is enough to discover the others.
    pub nodes: Vec<String>,
    /// The expected grid ID. With `None`, any grid is accepted.
    pub grid_id: Option<u128>,
    /// Only the certificates and the setting that allows plaintext connections are used.
    pub settings: NodeSettings,
}

/// The reason why connecting failed. No background task is left running.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// The options contradict each other, or a certificate cannot be used. Correct them.
    #[error("{0}")]
    Options(String),
    /// A node rejected the handshake because the grid, version or certificate does not match. Fix the mismatch.
    #[error("the node at {address} refuses: {why}")]
    Refused {
        /// The node's address.
        address: String,
        /// The reason that the node gave.
        why: String,
    },
    /// The grid uses a higher feature level than this build supports. Use a newer build.
    #[error(transparent)]
    Build(#[from] StartError),
    /// No node responded in time. Retry.
    #[error("no node of a grid has answered: {0}")]
    Unreachable(String),
    /// An operating system call failed.
    #[error("{what}: {source}")]
    Io {
        /// The operation that failed.
        what: &'static str,
        /// The system's error.
        source: std::io::Error,
    },
}

impl ConnectError {
    /// Whether trying again may succeed.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::Unreachable(_))
    }
}

/// A connection to a grid of one space. Dropping it closes it at once; see [`GridConnection::shutdown`].
pub struct GridConnection<S> {
    connection: Connection,
    space: PhantomData<fn() -> S>,
}

impl<S> std::fmt::Debug for GridConnection<S> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "GridConnection(grid {:032x})", self.grid_view.grid_id)
    }
}

impl<S> Deref for GridConnection<S> {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        &self.connection
    }
}

impl<S: Space> GridConnection<S> {
    /// Connects to the grid, waiting up to `timeout` for a node to respond. Must be called inside a tokio runtime.
    ///
    /// # Errors
    /// See [`ConnectError`].
    pub async fn open(options: ConnectOptions, timeout: Duration) -> Result<Self, ConnectError> {
        Self::open_as(S::kind(), options, timeout).await
    }

    /// Like [`Self::open`], for a process that knows the feature levels of the space `kind`; see [`SpaceClient::for_space`].
    pub async fn open_as(
        kind: &'static dyn SpaceKind,
        options: ConnectOptions,
        timeout: Duration,
    ) -> Result<Self, ConnectError> {
        Ok(Self {
            connection: Connection::open(kind, options, timeout).await?,
            space: PhantomData,
        })
    }

    /// Returns a client that routes its requests over this connection.
    #[must_use]
    pub fn client(&self) -> RoutingClient<S> {
        SpaceClient::of(Router::without_node(Arc::clone(&self.grid_view)))
    }

    /// Deregisters from the nodes and closes every connection. Pending requests fail.
    pub async fn shutdown(self) {
        self.connection.shutdown().await;
    }
}

/// The part of a [`GridConnection`] that does not depend on the space.
pub struct Connection {
    has_apps: bool,
    grid_view: Arc<GridView>,
    announced: watch::Sender<String>,
    failure: watch::Receiver<Option<String>>,
    tasks: TaskTracker,
    stop: CancellationToken,
}

impl std::fmt::Debug for Connection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Connection(grid {:032x})", self.grid_view.grid_id)
    }
}

impl Connection {
    #[async_recursion]
    async fn open(
        kind: &'static dyn SpaceKind,
        options: ConnectOptions,
        timeout: Duration,
    ) -> Result<Self, ConnectError> {
        if options.nodes.is_empty() {
            let text = "the address of at least one node is needed".to_owned();
            return Err(ConnectError::Options(text));
        }
        let number = random::u64().map_err(|error| ConnectError::Io {
            what: "random bytes",
            source: std::io::Error::other(error.to_string()),
        })? | OUTSIDE;
        let Contact {
            briefing,
            has_apps,
            time,
        } = first_briefing(&options, number, monotonic_now() + timeout).await?;
        let Some(map) = briefing.news.map.clone() else {
            return Err(ConnectError::Unreachable(
                "the node sent no cluster map".to_owned(),
            ));
        };
        map.check_build(kind)?;
        let layout = SlotLayout::new(map.partitions)
            .filter(|layout| layout.partitions() <= PARTITIONS_MAX)
            .ok_or_else(|| {
                let text = format!("a grid has between 1 and {PARTITIONS_MAX} partitions");
                ConnectError::Options(text)
            })?;
        let peers = peers_of(&map, number);
        let transport = dial(&options, number, briefing.grid_id, peers)?;
        let grid_view = Arc::new(GridView::new(
            kind,
            number,
            briefing.grid_id,
            layout,
            transport,
        ));
        let (failed, failure) = watch::channel(None);
        let (announced, announcing) = watch::channel(String::new());
        let mut refresher = Refresher {
            kind,
            grid_view: Arc::clone(&grid_view),
            nodes: options.nodes,
            announced: announcing,
            failed,
            dialled_epoch: map.epoch,
            reached: monotonic_now(),
            clock_job: grid_view.jobs.register(&gateway_clock::JOB),
        };
        gateway_clock::follow(vec![time], &refresher.clock_job);
        refresher.take(briefing);
        let (tasks, stop) = (TaskTracker::new(), CancellationToken::new());
        let (jobs, router) = (
            &grid_view.jobs,
            Router::without_node(Arc::clone(&grid_view)),
        );
        let mut all = vec![
            jobs.run(&REFRESHER, |job| refresher.run(stop.clone(), job)),
            jobs.run(&route_finder::JOB, |job| {
                route_finder::run(router.clone(), stop.clone(), job)
            }),
            jobs.run(&JOB_REPORTS, |job| {
                report_problems(router, announced.subscribe(), stop.clone(), job)
            }),
        ];
        all.extend(grid_view.transport.certificate_check(jobs, &stop));
        for task in all {
            tasks.spawn(task.may_end_after(&stop));
        }
        Ok(Self {
            has_apps,
            grid_view,
            announced,
            failure,
            tasks,
            stop,
        })
    }

    /// The nodes' [`ClusterSettings::apps`].
    #[must_use]
    pub fn has_apps(&self) -> bool {
        self.has_apps
    }

    /// Advertises the URL at which clients reach this process to the nodes, and through them to the other
    /// gateways. An empty URL withdraws it.
    pub fn announce(&self, url: &str) {
        self.announced.send_replace(url.to_owned());
    }

    /// Waits until the connection has failed permanently, and returns the reason.
    #[async_recursion]
    pub async fn failed(&self) -> String {
        await_reason(self.failure.clone()).await
    }

    #[async_recursion]
    async fn shutdown(self) {
        self.stop.cancel();
        self.tasks.close();
        self.tasks.wait().await;
        let nodes = self.grid_view.reachable();
        let goodbye = Heartbeat::default();
        let pending = nodes.into_iter().map(|node| {
            self.grid_view
                .call::<HeartbeatReply>(node, SERVICE_HEARTBEAT, &goodbye, GOODBYE_WAIT)
        });
        // A node that misses this report notices the absence within a few seconds.
        futures_util::future::join_all(pending).await;
        self.grid_view.transport.shutdown().await;
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

fn peers_of(map: &ClusterMap, own: u64) -> PeerTable {
    peer_specs(map, own, &BTreeMap::new())
}

/// Ignores incoming requests, because no peer connects to this process.
struct NoHandler;

impl Handler for NoHandler {
    fn on_request(&self, _: u64, _: u8, _: Bytes, _: Replier) {}

    fn on_stream(&self, _: u64, _: u8, _: Bytes, _: StreamSender, _: StreamReceiver) {}
}

fn dial(
    options: &ConnectOptions,
    number: u64,
    grid_id: u128,
    peers: PeerTable,
) -> Result<Transport, ConnectError> {
    let invalid = |error: crate::transport::SecurityError| ConnectError::Options(error.to_string());
    let security = Security::open(&options.settings).map_err(invalid)?;
    security.check_gateway().map_err(invalid)?;
    let fingerprint = security.gateway_proof(number);
    Transport::start(TransportOptions {
        node_id: number,
        role: Role::Gateway,
        incarnation: number,
        grid_id,
        fingerprint,
        listener: None,
        peers,
        security,
        handler: Arc::new(NoHandler),
    })
    .map_err(|source| ConnectError::Io {
        what: "cannot connect",
        source,
    })
}

/// A seed node's response.
struct Contact {
    briefing: HeartbeatReply,
    has_apps: bool,
    time: gateway_clock::Reading,
}

/// Tries the seed addresses in turn until a node returns a cluster map.
async fn first_briefing(
    options: &ConnectOptions,
    number: u64,
    deadline: Instant,
) -> Result<Contact, ConnectError> {
    let grid_id = options.grid_id.unwrap_or(ANY_GRID);
    let transport = dial(options, number, grid_id, PeerTable::default())?;
    let found = contact_in_turn(&transport, &options.nodes, deadline).await;
    transport.shutdown().await;
    found
}

async fn contact_in_turn(
    transport: &Transport,
    nodes: &[String],
    deadline: Instant,
) -> Result<Contact, ConnectError> {
    loop {
        let mut refused = None;
        let mut why = String::new();
        for address in nodes {
            match visit(transport, address).await {
                Ok(Some(contact)) => return Ok(contact),
                Ok(None) => why = format!("the grid of {address} is not founded yet"),
                Err(VisitError::Refused(rejection)) => {
                    refused = Some(ConnectError::Refused {
                        address: address.clone(),
                        why: rejection.detail,
                    });
                }
                Err(error) => why = error.to_string(),
            }
        }
        // A rejection is permanent, but an unreachable node may still come up.
        match refused {
            Some(refused) if why.is_empty() || monotonic_now() >= deadline => return Err(refused),
            None if monotonic_now() >= deadline => return Err(ConnectError::Unreachable(why)),
            _ => {}
        }
        tracing::debug!(why, "no node has sent a cluster map yet");
        platform::pause(VISIT_PAUSE).await;
    }
}

/// Requests a briefing from the node at `address`. Returns `None` if the node has no cluster map yet.
async fn visit(transport: &Transport, address: &str) -> Result<Option<Contact>, VisitError> {
    let unreachable = |why: &str| VisitError::Unreachable {
        address: address.to_owned(),
        why: why.to_owned(),
    };
    let report = codec::encode(&Heartbeat::default())
        .map_err(|_| unreachable("the request cannot be encoded"))?;
    let sent_at = boot_clock_now();
    let (reply, fingerprint) = transport
        .visit_with_settings(address, SERVICE_HEARTBEAT, report.into(), ANSWER_WAIT)
        .await?;
    let briefing: HeartbeatReply = codec::decode(&reply)
        .map_err(|_| unreachable("this build cannot decode the node's response"))?;
    let has_apps = ClusterSettings::has_apps(&fingerprint);
    let is_founded = briefing.news.map.is_some();
    let time = (briefing.news.clock, sent_at, boot_clock_now());
    Ok(is_founded.then_some(Contact {
        briefing,
        has_apps,
        time,
    }))
}

/// The background task that keeps the time, cluster map, policy, leaders, revocations and gateways up to date.
struct Refresher {
    kind: &'static dyn SpaceKind,
    grid_view: Arc<GridView>,
    /// The seed addresses.
    nodes: Vec<String>,
    announced: watch::Receiver<String>,
    failed: watch::Sender<Option<String>>,
    /// The epoch of the cluster map from which the transport's peers were set.
    dialled_epoch: u64,
    /// The time of the last response from any node.
    reached: Instant,
    clock_job: Job,
}

impl Refresher {
    /// Runs until it is stopped or the connection fails permanently.
    async fn run(mut self, stop: CancellationToken, job: Job) {
        loop {
            let grid_view = Arc::clone(&self.grid_view);
            let mut leaders = grid_view.leaderships.values();
            let leaderless = leaders.any(|known| known.borrow().leader.is_none());
            let period = if leaderless { URGENT_PERIOD } else { PERIOD };
            tokio::select! {
                biased;
                () = stop.cancelled() => return,
                _ = self.announced.changed() => {}
                () = platform::pause(period) => {}
            }
            let Some(lost) = stop.run_until_cancelled(self.turn()).await else {
                return;
            };
            if let Some(why) = lost {
                self.failed.send_replace(Some(why));
                return;
            }
            match platform::since(self.reached) > LOST_AFTER {
                true => job.failed("no node of the grid can be reached"),
                false => job.succeeded(),
            }
        }
    }

    /// Polls all reachable nodes for updates. Returns the reason if the connection has failed permanently.
    async fn turn(&mut self) -> Option<String> {
        let report = Heartbeat {
            url: self.announced.borrow_and_update().clone(),
            version: crate::program_version().to_owned(),
            epoch: self.grid_view.current_map().map_or(0, |map| map.epoch),
            revocations: self.grid_view.revocations.borrow().serial(),
        };
        let grid_view = Arc::clone(&self.grid_view);
        let call = async |node| {
            let sent_at = boot_clock_now();
            let briefing: HeartbeatReply = grid_view
                .call(node, SERVICE_HEARTBEAT, &report, ANSWER_WAIT)
                .await?;
            Some(((briefing.news.clock, sent_at, boot_clock_now()), briefing))
        };
        let pending = grid_view.reachable().into_iter().map(call);
        let load = reporter::report_of(&grid_view);
        let (answers, ()) = tokio::join!(
            futures_util::future::join_all(pending),
            reporter::send(&grid_view, &load)
        );
        let (times, briefings): (Vec<_>, Vec<_>) = answers.into_iter().flatten().unzip();
        gateway_clock::follow(times, &self.clock_job);
        for briefing in briefings {
            self.take(briefing);
        }
        if platform::since(self.reached) > LOST_AFTER {
            if let Some(why) = self.is_of_another_grid() {
                return Some(why);
            }
            self.poll_seeds().await;
        }
        let map = self.grid_view.current_map()?;
        if map.epoch > self.dialled_epoch {
            if let Err(error) = map.check_build(self.kind) {
                return Some(error.to_string());
            }
            self.dialled_epoch = map.epoch;
            let peers = peers_of(&map, self.grid_view.node);
            self.grid_view.transport.set_peers(peers);
        }
        None
    }

    fn take(&mut self, briefing: HeartbeatReply) {
        self.reached = monotonic_now();
        let grid_view = &self.grid_view;
        if let Some(map) = briefing.news.map {
            grid_view.learn_map(map);
        }
        for (group, leader, term) in briefing.news.leaders {
            grid_view.record_leader(group, Some(leader), term);
        }
        grid_view.learn_revocations(briefing.revocations);
        for gateway in briefing.gateways {
            grid_view.gateways.record(gateway, self.reached);
        }
    }

    /// Tries the seed addresses, to get a current cluster map after the nodes have moved.
    async fn poll_seeds(&mut self) {
        for address in self.nodes.clone() {
            match visit(&self.grid_view.transport, &address).await {
                Ok(Some(contact)) => return self.take(contact.briefing),
                Ok(None) => {}
                Err(error) => tracing::debug!(%error, "a request to a node failed"),
            }
        }
    }

    fn is_of_another_grid(&self) -> Option<String> {
        let rejection = self.grid_view.nodes().into_iter().find_map(|node| {
            let rejection = self.grid_view.transport.rejection(node)?;
            (rejection.reason == RejectionReason::GridId).then_some(rejection)
        })?;
        Some(format!(
            "the nodes now belong to another grid: {}",
            rejection.detail
        ))
    }
}
