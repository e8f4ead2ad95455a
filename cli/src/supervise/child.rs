//! One node's process: started, started again when it dies, stopped.

use std::path::PathBuf;
use std::process::{ExitStatus, Stdio};
use std::time::{Duration, Instant};

use anyhow::Context;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::process::{Child, ChildStdout, Command};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::local_nodes::{LocalNodes, RunningGuard};
use super::node_log::{LOG_LOOK_PAUSE, NodeLog};
use super::{ExitReport, Instruction, start_failure};
use crate::failure::NODE_REMOVED;
use crate::private_file;

/// The pause before a node that died is started again, doubled each time up to the second.
const RESTART_PAUSE_MIN: Duration = Duration::from_millis(200);
/// See [`RESTART_PAUSE_MIN`].
const RESTART_PAUSE_MAX: Duration = Duration::from_secs(5);
/// A node that died leaves the machine to the others for so long, if they can elect leaders in its place: what
/// it does at its start would keep them from it, and clients wait for them and not for it. About the lease of a
/// leader and an election after it.
const ELECTION_PAUSE: Duration = Duration::from_millis(1_500);
/// A node that does not start is tried again all the same, since what is in its way can be put right while the
/// others serve. But reading a long log takes from them: so long is waited, as a multiple of what a try took...
const REFUSED_PAUSE_PER_TRY: u32 = 10;
/// ... and no longer.
const REFUSED_PAUSE_MAX: Duration = Duration::from_secs(60);
/// What a process may say on its standard output before it ends; less than the pipe holds.
const WORDS_BYTES_MAX: u64 = 32 << 10;
/// A node that ran this long begins anew with the shortest pause.
const STEADY_AFTER: Duration = Duration::from_secs(20);
/// The allocator gives memory back after ten seconds instead of ten milliseconds: under load the
/// kernel otherwise spends some 7 % of the machine on zeroing the same pages again and again.
const ALLOCATOR_PURGE: (&str, &str) = ("MIMALLOC_PURGE_DELAY", "10000");
/// How long a node may take to stop before it is killed.
const STOP_WAIT: Duration = Duration::from_secs(20);

/// What to run.
#[derive(Clone, Debug)]
pub(crate) struct NodeSpec {
    /// What it is: `node`, or `gateway` for one of its own. Its files are named so.
    pub(crate) kind: &'static str,
    /// Its number among its kind.
    pub(crate) id: u64,
    /// Everything after the program's name.
    pub(crate) arguments: Vec<String>,
    /// Variables in addition to this process's.
    pub(crate) environment: Vec<(String, String)>,
    /// The node's directory, for its log and the number of its process.
    pub(crate) directory: PathBuf,
    /// The nodes that elect leaders without it, if it is one.
    pub(crate) local_nodes: Option<LocalNodes>,
}

/// How a node's process stands.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChildState {
    /// The running process.
    pub(crate) pid: Option<u32>,
    /// How often it ended by itself.
    pub(crate) deaths: u32,
    /// Whether it said the last time why it does not start.
    pub(crate) refuses: bool,
    /// Whether the grid has removed the node: it is not started again.
    pub(crate) was_removed: bool,
    /// How it ended last, in its own words if it had any.
    pub(crate) last_end: Option<String>,
}

/// A node that is kept running. Dropping it kills the process.
#[derive(Debug)]
pub(crate) struct NodeProcess {
    spec: NodeSpec,
    state: watch::Receiver<ChildState>,
    stop: CancellationToken,
    task: tokio::task::JoinHandle<()>,
}

impl NodeProcess {
    /// Starts it, and again whenever it ends. `orders` is told to every process that is started.
    pub(crate) fn start(
        spec: NodeSpec,
        orders: watch::Receiver<Option<Instruction>>,
    ) -> anyhow::Result<Self> {
        let (sender, state) = watch::channel(ChildState::default());
        let stop = CancellationToken::new();
        let keeper = Supervisor {
            program: std::env::current_exe().context("cannot find this program's file")?,
            spec: spec.clone(),
            log: NodeLog::in_directory(&spec.directory, spec.kind),
            state: sender,
            orders,
            stop: stop.clone(),
        };
        let task = tokio::spawn(keeper.run());
        Ok(Self {
            spec,
            state,
            stop,
            task,
        })
    }

    /// What it is and its number, in words.
    pub(crate) fn name(&self) -> String {
        format!("{} {}", self.spec.kind, self.spec.id)
    }

    /// How it stands.
    pub(crate) fn state(&self) -> ChildState {
        self.state.borrow().clone()
    }

    /// Where it logs.
    pub(crate) fn log(&self) -> PathBuf {
        NodeLog::in_directory(&self.spec.directory, self.spec.kind)
            .path()
            .to_owned()
    }

    /// Asks it to stop and waits until it has.
    pub(crate) async fn stop(self) {
        self.stop.cancel();
        if self.task.await.is_err() {
            tracing::error!(node = self.spec.id, "the node's keeper ended early");
        }
    }
}

struct Supervisor {
    /// Found once, at the start: an upgrade puts another file in this one's place, and the kernel then knows this
    /// process's by no name that can be started.
    program: PathBuf,
    spec: NodeSpec,
    log: NodeLog,
    state: watch::Sender<ChildState>,
    orders: watch::Receiver<Option<Instruction>>,
    stop: CancellationToken,
}

impl Supervisor {
    async fn run(mut self) {
        let mut pause = RESTART_PAUSE_MIN;
        loop {
            let started = Instant::now();
            let end = match self.spawn() {
                Ok((child, _running)) => match self.live(child).await {
                    Some(ChildExit::Removed) => {
                        tracing::info!(node = self.spec.id, "a node was removed from the grid");
                        self.state.send_modify(|state| {
                            state.pid = None;
                            state.was_removed = true;
                        });
                        return;
                    }
                    Some(end) => end,
                    None => return,
                },
                Err(error) => ChildExit::Refused(format!("{error:#}")),
            };
            let took = started.elapsed();
            let is_planned = matches!(end, ChildExit::AsAsked);
            if is_planned || took > STEADY_AFTER {
                pause = RESTART_PAUSE_MIN;
            }
            self.note(&end);
            let others_elect = self
                .spec
                .local_nodes
                .as_ref()
                .is_some_and(LocalNodes::can_elect);
            let least = match end {
                ChildExit::Refused(_) if others_elect => {
                    (took * REFUSED_PAUSE_PER_TRY).clamp(ELECTION_PAUSE, REFUSED_PAUSE_MAX)
                }
                _ if others_elect && !is_planned => ELECTION_PAUSE,
                _ => Duration::ZERO,
            };
            tokio::select! {
                () = self.stop.cancelled() => return,
                () = tokio::time::sleep(pause.max(least)) => {}
            }
            pause = (pause * 2).min(RESTART_PAUSE_MAX);
        }
    }

    /// Tells everybody how a process ended.
    fn note(&self, end: &ChildExit) {
        let refuses = matches!(end, ChildExit::Refused(_));
        let how = end.to_string();
        let (kind, id) = (self.spec.kind, self.spec.id);
        let before = self.state.borrow().clone();
        // One that is tried for hours says its reason once.
        match refuses && before.last_end.as_ref() == Some(&how) {
            true => tracing::debug!(kind, id, end = %how, "a process still does not start"),
            false => tracing::warn!(kind, id, end = %how, "a process ended and is started again"),
        }
        if let (true, Some(pid)) = (refuses, before.pid) {
            start_failure::keep(&self.spec.directory, kind, pid, &how);
        }
        self.state.send_modify(|state| {
            state.pid = None;
            state.deaths += u32::from(!matches!(end, ChildExit::AsAsked));
            state.refuses = refuses;
            state.last_end = Some(how);
        });
    }

    fn spawn(&self) -> anyhow::Result<(Child, Option<RunningGuard>)> {
        let directory = &self.spec.directory;
        // Again each time: a damaged one may have been moved away.
        std::fs::create_dir_all(directory)
            .and_then(|()| private_file::close_tree(directory))
            .with_context(|| format!("cannot make {}", directory.display()))?;
        let log = self.log.open()?;
        let child = Command::new(&self.program)
            .args(&self.spec.arguments)
            .env(ALLOCATOR_PURGE.0, ALLOCATOR_PURGE.1)
            .envs(self.spec.environment.iter().cloned())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(log)
            // The terminal's Ctrl-C is for `grid up` alone, which then stops its nodes in order.
            .process_group(0)
            .kill_on_drop(true)
            .spawn()
            .context("cannot start a node")?;
        let pid = child.id();
        if let Some(pid) = pid {
            let path = directory.join(format!("{}.pid", self.spec.kind));
            // Whoever reads it meanwhile finds the old number or the new one.
            if let Err(error) = private_file::replace(&path, pid.to_string().as_bytes()) {
                // A node on a full disk still votes and serves.
                tracing::warn!(%error, "`grid restart` will not find a process");
            }
        }
        self.state.send_modify(|state| state.pid = pid);
        Ok((child, self.spec.local_nodes.as_ref().map(LocalNodes::join)))
    }

    /// Sets the log aside when it is too long. A log that cannot be bounded does not end its node.
    async fn bound_log(&self) {
        let log = self.log.clone();
        let bounding = tokio::task::spawn_blocking(move || log.bound());
        if let Ok(Err(error)) = bounding.await {
            tracing::warn!(node = self.spec.id, %error, "a node's log cannot be bounded");
        }
    }

    /// Looks after a running process. Returns how it ended, or `None` when it was asked to.
    async fn live(&mut self, mut child: Child) -> Option<ChildExit> {
        let mut input = child.stdin.take();
        let output = child.stdout.take();
        let mut told: Option<Instruction> = None;
        loop {
            let order = self.orders.borrow_and_update().clone();
            if order != told
                && let (Some(order), Some(pipe)) = (&order, &mut input)
                && let Ok(mut line) = serde_json::to_vec(order)
            {
                line.push(b'\n');
                // A node that no longer reads has ended, which is noticed below.
                let _ = pipe.write_all(&line).await;
                told = Some(order.clone());
            }
            tokio::select! {
                ended = child.wait() => return Some(describe(ended, last_words(output).await)),
                () = self.stop.cancelled() => {
                    if let Some(mut pipe) = input.take()
                        && let Ok(mut line) = serde_json::to_vec(&Instruction::Stop)
                    {
                        line.push(b'\n');
                        // A node that no longer reads has ended, which is what is wanted.
                        let _ = pipe.write_all(&line).await;
                    }
                    await_end(self.spec.id, &mut child).await;
                    return None;
                }
                Ok(()) = self.orders.changed() => {}
                () = tokio::time::sleep(LOG_LOOK_PAUSE) => self.bound_log().await,
            }
        }
    }
}

/// How a node's process ended.
enum ChildExit {
    /// It was asked to, by a signal, to be started anew.
    AsAsked,
    /// The grid has removed the node.
    Removed,
    /// It did not start, and said why.
    Refused(String),
    Died(String),
}

impl std::fmt::Display for ChildExit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::AsAsked => f.write_str("it was asked to"),
            Self::Removed => f.write_str("it was removed from the grid"),
            Self::Refused(how) | Self::Died(how) => f.write_str(how),
        }
    }
}

async fn await_end(id: u64, child: &mut Child) {
    if tokio::time::timeout(STOP_WAIT, child.wait()).await.is_err() {
        tracing::warn!(node = id, "a node did not stop in time and is killed");
        // It may have ended just now, which is what is wanted.
        let _ = child.kill().await;
    }
}

/// What a process that has ended said last.
async fn last_words(output: Option<ChildStdout>) -> Option<ExitReport> {
    let mut text = String::new();
    let mut output = output?.take(WORDS_BYTES_MAX);
    output.read_to_string(&mut text).await.ok()?;
    serde_json::from_str(text.lines().next_back()?).ok()
}

fn describe(ended: std::io::Result<ExitStatus>, words: Option<ExitReport>) -> ChildExit {
    match (ended, words) {
        (Ok(status), _) if status.success() => ChildExit::AsAsked,
        (Ok(status), _) if status.code() == Some(i32::from(NODE_REMOVED)) => ChildExit::Removed,
        (Ok(_), Some(words)) if !words.has_started => ChildExit::Refused(words.reason),
        (Ok(_), Some(words)) => ChildExit::Died(words.reason),
        (Ok(status), None) => ChildExit::Died(status.to_string()),
        (Err(error), _) => ChildExit::Died(error.to_string()),
    }
}
