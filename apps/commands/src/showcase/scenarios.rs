//! The showcase's three scenarios. Each reports its steps, and ends with the [check](super::check).

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail, ensure};
use cli_platform::commands::up::database::DatabaseState;
use cli_platform::status::cluster::ClusterStatus;
use cli_shared::output::with_commas;
use grid::health::PartitionHealth;
use grid_core::SlotLayout;
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::sleep;
use uuid::Uuid;

use super::check;
use super::progress::Progress;
use super::world::{Arena, ShowcaseEnv, simulated_user};
use crate::client::rejection_code;

const RUSH_TIME: Duration = Duration::from_secs(45);
const RUSH_TICK: Duration = Duration::from_millis(10);
/// The buyers of a rush who wait for a reply at the same time. While this many wait, no new buyer arrives.
const BUYERS_MAX: usize = 500;
/// About this many buyers of a rush pay, whatever its rate. The others release their seats.
const RUSH_PURCHASES: u64 = 2_000;
const DATABASE_OUTAGE: Duration = Duration::from_secs(15);
/// How long a scenario waits for a node, a leader or the database.
const STATUS_TIMEOUT: Duration = Duration::from_secs(90);
const POLL_PAUSE: Duration = Duration::from_millis(500);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scenario {
    Rush,
    KillLeader,
    StopDatabase,
}

impl Scenario {
    pub(super) const ALL: [Self; 3] = [Self::Rush, Self::KillLeader, Self::StopDatabase];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Rush => "rush",
            Self::KillLeader => "kill-leader",
            Self::StopDatabase => "stop-database",
        }
    }

    pub(super) fn unavailable_reason(self, world: &ShowcaseEnv) -> Option<&'static str> {
        let has_own_database = match &*world.switches.database.borrow() {
            DatabaseState::Running { source, .. } => source == "private",
            DatabaseState::Starting => true,
            DatabaseState::None | DatabaseState::Failed(_) => false,
        };
        match self {
            _ if !world.can_simulate => Some("Simulated buyers need the identity mode `trusted`."),
            Self::KillLeader if world.switches.nodes < 3 => Some("A failover needs three nodes."),
            Self::StopDatabase if !has_own_database => {
                Some("The showcase stops only a PostgreSQL server that it has started itself.")
            }
            _ => None,
        }
    }

    /// `console` is the node that serves the console.
    pub(super) async fn run(
        self,
        world: &Arc<ShowcaseEnv>,
        progress: &Progress,
        console: u64,
    ) -> anyhow::Result<String> {
        let arena = world.arena();
        match self {
            Self::Rush => rush(world, &arena, progress).await?,
            Self::KillLeader => kill_leader(world, &arena, progress, console).await?,
            Self::StopDatabase => stop_database(world, &arena, progress).await?,
        }
        check::run(world, &arena, progress).await
    }
}

/// Whether the grid gave a definite answer, such as "sold out".
fn is_rejection(error: &anyhow::Error) -> bool {
    rejection_code(error)
        .is_some_and(|code| !matches!(code, "unavailable" | "overloaded" | "internal"))
}

async fn rush_buyer(
    world: Arc<ShowcaseEnv>,
    arena: Arc<Arena>,
    number: u64,
    pays: bool,
) -> anyhow::Result<()> {
    let buyer = simulated_user()?;
    // Half of the buyers who do not pay browse the smaller shows.
    let others = &world.other_events;
    let other = others
        .get((number / 2) as usize % others.len().max(1))
        .filter(|_| number.is_multiple_of(2));
    match pays {
        true => world.buy(&arena, buyer).await,
        false => world.browse(*other.unwrap_or(&arena.event_id), buyer).await,
    }
}

async fn offer_load(world: &Arc<ShowcaseEnv>, arena: &Arc<Arena>) -> (u64, u64) {
    // Each buyer sends two requests.
    let buyers_per_s = u64::from(world.switches.rush_per_s / 2);
    let one_in = (buyers_per_s * RUSH_TIME.as_secs() / RUSH_PURCHASES).max(4);
    let (started, mut buyers) = (Instant::now(), JoinSet::new());
    let (mut due, mut arrived, mut failed) = (0, 0, 0);
    while started.elapsed() < RUSH_TIME || !buyers.is_empty() {
        let due_now = buyers_per_s * started.elapsed().min(RUSH_TIME).as_millis() as u64 / 1_000;
        for _ in (due..due_now).take(BUYERS_MAX - buyers.len()) {
            arrived += 1;
            buyers.spawn(rush_buyer(
                Arc::clone(world),
                Arc::clone(arena),
                arrived,
                arrived % one_in == 0,
            ));
        }
        due = due_now;
        sleep(RUSH_TICK).await;
        while let Some(outcome) = buyers.try_join_next() {
            failed += u64::from(
                !outcome
                    .is_ok_and(|outcome| outcome.err().is_none_or(|error| is_rejection(&error))),
            );
        }
    }
    (arrived, failed)
}

/// Reports each change in the number of running nodes.
async fn report_growth(world: &ShowcaseEnv, progress: &Progress) -> std::convert::Infallible {
    let mut nodes_max = None;
    loop {
        if let Ok(cluster) = ClusterStatus::fetch(&world.api).await {
            let nodes = cluster.nodes.len();
            if nodes_max.is_some_and(|nodes_max| nodes > nodes_max) {
                progress.step(format!("The autoscaler has grown the grid to {nodes} nodes, and replicas move to the new ones."));
            }
            nodes_max = nodes_max.max(Some(nodes));
        }
        sleep(2 * POLL_PAUSE).await;
    }
}

async fn rush(
    world: &Arc<ShowcaseEnv>,
    arena: &Arc<Arena>,
    progress: &Progress,
) -> anyhow::Result<()> {
    let (rate, seconds) = (
        with_commas(u64::from(world.switches.rush_per_s)),
        RUSH_TIME.as_secs(),
    );
    progress.step(format!(
        "Simulated buyers send {rate} requests a second for {seconds} seconds."
    ));
    let (arrived, failed) = tokio::select! {
        counts = offer_load(world, arena) => counts,
        never = report_growth(world, progress) => match never {},
    };
    progress.step(format!(
        "The rush is over: {} buyers came, and {failed} of them got no answer.",
        with_commas(arrived)
    ));
    Ok(())
}

/// Polls the status until `extract` finds something in it.
async fn await_status<T>(
    world: &ShowcaseEnv,
    timeout_message: &str,
    extract: impl Fn(&ClusterStatus) -> Option<T>,
) -> anyhow::Result<T> {
    let deadline = Instant::now() + STATUS_TIMEOUT;
    while Instant::now() < deadline {
        if let Some(found) = ClusterStatus::fetch(&world.api)
            .await
            .ok()
            .as_ref()
            .and_then(&extract)
        {
            return Ok(found);
        }
        sleep(POLL_PAUSE).await;
    }
    bail!(
        "{timeout_message} within {} s; see the doctor's findings",
        STATUS_TIMEOUT.as_secs()
    )
}

fn partition_of(cluster: &ClusterStatus, event_id: Uuid) -> Option<&PartitionHealth> {
    let partitions = &cluster.health.partitions;
    let layout = SlotLayout::new(u32::try_from(partitions.len()).ok()?)?;
    partitions.get(layout.partition_of(event_id).0 as usize)
}

/// The arena's partition and its leader, once that is another node than the console's.
async fn leader_to_kill(
    world: &ShowcaseEnv,
    arena: &Arena,
    progress: &Progress,
    console: u64,
) -> anyhow::Result<(u32, u64)> {
    let deadline = Instant::now() + STATUS_TIMEOUT;
    loop {
        let health = await_status(
            world,
            "the arena's replicas were not all running",
            |cluster| {
                let health = partition_of(cluster, arena.event_id)?;
                let is_up = |voter: &u64| cluster.statuses().any(|status| status.node_id == *voter);
                (health.leader.is_some() && health.voters.iter().all(is_up)).then(|| health.clone())
            },
        );
        let PartitionHealth {
            partition,
            leader,
            voters,
            ..
        } = health.await?;
        ensure!(voters.len() >= 3, "a failover needs three replicas");
        if let Some(leader) = leader.filter(|leader| *leader != console) {
            return Ok((partition.0, leader));
        }
        let other = voters
            .into_iter()
            .find(|voter| *voter != console)
            .context("no other replica")?;
        let path = format!("/admin/v1/partitions/{}/leader/{other}", partition.0);
        match world.api.admin_request::<Value>(&path, &json!({})).await {
            Ok(_) => {
                progress.step(format!("Node {console} serves this console, so it has handed the arena to node {other} first."));
                return Ok((partition.0, other));
            }
            Err(error) if Instant::now() > deadline => return Err(error),
            Err(_) => sleep(POLL_PAUSE).await,
        }
    }
}

async fn kill_leader(
    world: &ShowcaseEnv,
    arena: &Arena,
    progress: &Progress,
    console: u64,
) -> anyhow::Result<()> {
    let (partition, node) = leader_to_kill(world, arena, progress, console).await?;
    let is_up = |cluster: &ClusterStatus| cluster.statuses().any(|status| status.node_id == node);
    world.switches.kill.send_replace(node);
    let killed = Instant::now();
    await_status(world, "the node did not stop", |cluster| {
        (!is_up(cluster)).then_some(())
    })
    .await?;
    progress.step(format!(
        "Killed node {node} without warning. It led partition {partition}, which holds the arena."
    ));
    world
        .browse(arena.event_id, simulated_user()?)
        .await
        .context("the arena does not sell again")?;
    let took = killed.elapsed().as_secs_f64();
    let successor = await_status(world, "no node took over", |cluster| {
        partition_of(cluster, arena.event_id)?.leader
    })
    .await?;
    progress.step(format!(
        "Node {successor} has taken over. A buyer held a seat {took:.1} s after the kill."
    ));
    await_status(world, "the node did not return", |cluster| {
        is_up(cluster).then_some(())
    })
    .await?;
    progress.step(format!(
        "Node {node} has restarted, and catches up from the log."
    ));
    Ok(())
}

async fn stop_database(
    world: &ShowcaseEnv,
    arena: &Arena,
    progress: &Progress,
) -> anyhow::Result<()> {
    let mut database = world.switches.database.clone();
    let mut await_running = async move |is_running: bool| {
        let waiting =
            database.wait_for(|state| matches!(state, DatabaseState::Running { .. }) == is_running);
        matches!(
            tokio::time::timeout(STATUS_TIMEOUT, waiting).await,
            Ok(Ok(_))
        )
    };
    ensure!(await_running(true).await, "PostgreSQL has not started yet");
    world.switches.pause_database.send_replace(true);
    if await_running(false).await {
        progress.step(format!(
            "PostgreSQL is stopped for {} seconds. Sales go on, and the pump's lag grows.",
            DATABASE_OUTAGE.as_secs()
        ));
        let before = arena.ledger.lock().len();
        sleep(DATABASE_OUTAGE).await;
        let purchases = arena.ledger.lock().len() - before;
        progress.step(format!(
            "{} purchases were confirmed without a database.",
            with_commas(purchases as u64)
        ));
    }
    world.switches.pause_database.send_replace(false);
    ensure!(
        await_running(true).await,
        "PostgreSQL did not start again; see the output of `grid up`"
    );
    progress.step("PostgreSQL runs again, and the pump writes the backlog from the nodes' logs.");
    Ok(())
}
