//! Waits until the grid is ready, with all its processes or without those that fail to start.
//!
//! A process may fail to start because its log is damaged, its disk is an outdated copy, or the disk is full. The others still
//! serve, provided that a majority of nodes runs and every partition has a leader. [`crate::supervise`] keeps restarting the
//! failed process, which may join later.

use std::future::pending;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use cli_shared::context::Context;
use cli_shared::data_dir::{GatewayPort, GridFile, NodeEntry};
use cli_shared::failure::Failure;
use futures_util::future::{LocalBoxFuture, join_all};
use serde::Deserialize;

use super::clock;
use crate::supervise::NodeProcess;

/// The polling interval for gateways that are not ready yet.
const READY_PAUSE: Duration = Duration::from_millis(50);
/// The polling interval for processes that failed to start.
const RETURN_PAUSE: Duration = Duration::from_secs(1);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// After this many reported startup failures, a process is not expected to start without intervention.
const START_FAILURES_MAX: u32 = 2;
/// The same limit for exits without a reported startup failure.
const CRASHES_MAX: u32 = 5;
/// How long the remaining nodes may take to elect a leader for every partition. An election takes a second or two.
const LEADERS_WAIT: Duration = Duration::from_secs(30);
/// The number of log lines that an error quotes.
const LOG_TAIL_LINES: usize = 5;

/// A process that failed to start, and without which the grid is ready.
#[derive(Clone, Debug)]
pub(super) struct FailedProcess {
    /// Such as `node 3`.
    pub(super) name: String,
    /// The cause and the remedy.
    pub(super) reason: String,
    pub(super) log: PathBuf,
    /// The URL of its gateway.
    pub(super) url: String,
}

struct AwaitedProcess<'a> {
    process: &'a NodeProcess,
    url: String,
    is_node: bool,
    answer: ProbeResult,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ProbeResult {
    None,
    NotReady,
    Ready,
}

impl AwaitedProcess<'_> {
    /// Whether the process has failed too often to keep waiting for it.
    fn keeps_failing(&self) -> bool {
        let state = self.process.state();
        let most = match state.failed_to_start {
            true => START_FAILURES_MAX,
            false => CRASHES_MAX,
        };
        state.failures >= most
    }

    fn absent(&self) -> FailedProcess {
        let log = self.process.log();
        let end = self.process.state().last_exit.unwrap_or_default();
        FailedProcess {
            name: self.process.name(),
            reason: end,
            log,
            url: self.url.clone(),
        }
    }
}

/// The response of a gateway's `/ready`.
#[derive(Default, Deserialize)]
struct Readiness {
    /// Describes a clock jump that the grid does not trust, and the remedy.
    clock: Option<String>,
    /// Such a grid is never ready, but runs for its operator.
    #[serde(default)]
    out_of_service: bool,
}

async fn probe(http: &reqwest::Client, url: &str) -> (ProbeResult, Option<String>) {
    let Ok(response) = http.get(format!("{url}/ready")).send().await else {
        return (ProbeResult::None, None);
    };
    let is_ready = response.status().is_success();
    let readiness: Readiness = response.json().await.unwrap_or_default();
    match readiness.clock {
        _ if is_ready || readiness.out_of_service => (ProbeResult::Ready, readiness.clock),
        None => (ProbeResult::NotReady, None),
        // The node is waiting for the operator to confirm the clock, not for a leader.
        clock => (ProbeResult::None, clock),
    }
}

fn client() -> anyhow::Result<reqwest::Client> {
    let client = http_client::plain_builder().timeout(REQUEST_TIMEOUT);
    Ok(client.build()?)
}

/// Waits until every gateway is ready, except those of processes that keep failing to start. Returns those processes.
///
/// # Errors
/// [`Failure::NodeStopped`] when too few nodes start for the grid to serve; a grid that `is_new` needs them all.
pub(super) async fn await_ready(
    context: &Context,
    (grid, is_new): (&GridFile, bool),
    nodes: &[NodeProcess],
    gateways: &[NodeProcess],
) -> anyhow::Result<Vec<FailedProcess>> {
    let http = client()?;
    let awaited = |(url, process), is_node| AwaitedProcess {
        process,
        url,
        is_node,
        answer: ProbeResult::None,
    };
    let of_nodes = grid.nodes.iter().map(NodeEntry::gateway_url).zip(nodes);
    let of_gateways = grid.gateways.iter().map(GatewayPort::url).zip(gateways);
    let mut waiting: Vec<AwaitedProcess<'_>> = of_nodes
        .map(|node| awaited(node, true))
        .chain(of_gateways.map(|gateway| awaited(gateway, false)))
        .collect();
    let mut leaderless_since: Option<Instant> = None;
    let mut is_clock_reported = false;
    let mut prompt: LocalBoxFuture<'_, anyhow::Result<()>> = Box::pin(pending());
    loop {
        let answers = join_all(waiting.iter().map(|one| probe(&http, &one.url))).await;
        for (one, (answer, clock)) in waiting.iter_mut().zip(answers) {
            one.answer = answer;
            if let Some(clock) = clock.filter(|_| !is_clock_reported) {
                prompt = Box::pin(clock::prompt_for_confirmation(context, clock));
                is_clock_reported = true;
            }
        }
        waiting.retain(|one| one.answer != ProbeResult::Ready && !one.process.state().was_removed);
        let (absent, starting): (Vec<&AwaitedProcess<'_>>, _) =
            waiting.iter().partition(|one| one.keeps_failing());
        if let Some(node) = absent.iter().find(|one| one.is_node) {
            let members = nodes.iter().filter(|node| !node.state().was_removed);
            let missing = absent.iter().filter(|one| one.is_node).count();
            if is_new || 2 * missing >= members.count() {
                return Err(will_not_start(node, "").into());
            }
            let mut starting = starting.iter().filter(|one| one.is_node).peekable();
            let is_leaderless = starting.peek().is_some()
                && starting.all(|one| one.answer == ProbeResult::NotReady);
            let since = leaderless_since.get_or_insert_with(Instant::now);
            if !is_leaderless {
                leaderless_since = None;
            } else if since.elapsed() > LEADERS_WAIT {
                let why = ", and the others cannot lead every partition without it";
                return Err(will_not_start(node, why).into());
            }
        }
        if starting.is_empty() {
            return Ok(absent.into_iter().map(AwaitedProcess::absent).collect());
        }
        tokio::select! {
            () = tokio::time::sleep(READY_PAUSE) => {}
            answered = &mut prompt => {
                answered?;
                prompt = Box::pin(pending());
            }
        }
    }
}

fn will_not_start(node: &AwaitedProcess<'_>, more: &str) -> Failure {
    let FailedProcess {
        name, reason, log, ..
    } = node.absent();
    let text = std::fs::read_to_string(&log).unwrap_or_default();
    let lines: Vec<&str> = text.lines().collect();
    let tail = lines[lines.len().saturating_sub(LOG_TAIL_LINES)..].join("\n  ");
    Failure::NodeStopped(format!(
        "{name} does not start ({reason}){more}; the end of {}:\n  {tail}",
        log.display()
    ))
}

pub(super) async fn report_when_ready(
    context: &Context,
    mut absent: Vec<FailedProcess>,
) -> anyhow::Result<()> {
    let http = client()?;
    while !absent.is_empty() {
        tokio::time::sleep(RETURN_PAUSE).await;
        let answers = join_all(absent.iter().map(|one| probe(&http, &one.url))).await;
        let mut answers = answers.into_iter().map(|(answer, _)| answer);
        let (back, still): (Vec<_>, Vec<_>) = absent
            .into_iter()
            .partition(|_| answers.next() == Some(ProbeResult::Ready));
        for one in back {
            context
                .output
                .print(&format!("{} is running again", one.name))?;
        }
        absent = still;
    }
    Ok(())
}
