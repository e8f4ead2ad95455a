//! Starts one child process, restarts it when it exits, and stops it.

use std::path::PathBuf;
use std::process::{ExitStatus, Stdio};
use std::time::{Duration, Instant};

use anyhow::Context;
use cli_shared::failure::NODE_REMOVED;
use cli_shared::private_file;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::process::{Child, ChildStdout, Command};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::local_nodes::{LocalNodes, RunningGuard};
use super::node_log::{LOG_CHECK_INTERVAL, NodeLog};
use super::{ExitReport, Instruction, start_failure};

/// The first restart backoff. It doubles up to [`RESTART_PAUSE_MAX`].
const RESTART_PAUSE_MIN: Duration = Duration::from_millis(200);
const RESTART_PAUSE_MAX: Duration = Duration::from_secs(5);
/// The minimum restart delay after a crash, if the other nodes have a quorum: about one leader lease plus an election. The node's
/// startup would compete with that election for the machine, and clients are waiting for the election.
const ELECTION_PAUSE: Duration = Duration::from_millis(1_500);
/// A node that fails to start is still retried, because the cause can be fixed while the others serve. But replaying a long log
/// slows them down, so the delay is this multiple of the last attempt's duration.
const REFUSED_PAUSE_PER_TRY: u32 = 10;
/// The upper bound of that delay.
const REFUSED_PAUSE_MAX: Duration = Duration::from_secs(60);
/// How long a node that the showcase has killed stays down, so that the console can show the failover.
const KILLED_PAUSE: Duration = Duration::from_secs(10);
/// The most bytes read from a process's standard output after it exits; less than the pipe's capacity.
const EXIT_REPORT_BYTES_MAX: u64 = 32 << 10;
/// After running this long, a node's restart backoff is reset.
const STEADY_AFTER: Duration = Duration::from_secs(20);
/// How long a node may take to stop before it is killed.
const STOP_WAIT: Duration = Duration::from_secs(20);

/// The description of a child process.
#[derive(Clone, Debug)]
pub(crate) struct NodeSpec {
    /// `node`, or `gateway` for a standalone gateway. It is also the stem of the process's file names.
    pub(crate) kind: &'static str,
    /// Unique among the processes of one kind.
    pub(crate) id: u64,
    /// The command line without the program's name.
    pub(crate) arguments: Vec<String>,
    /// Variables in addition to this process's.
    pub(crate) environment: Vec<(String, String)>,
    /// The directory for the process's log file and PID file.
    pub(crate) directory: PathBuf,
    /// The count of running nodes; `None` for a gateway.
    pub(crate) local_nodes: Option<LocalNodes>,
    /// The process is killed whenever its ID is sent here, as the showcase does.
    pub(crate) kills: watch::Receiver<u64>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct ChildState {
    /// `None` while the process is not running.
    pub(crate) pid: Option<u32>,
    /// The number of crashes and startup failures.
    pub(crate) failures: u32,
    /// Whether the last exit was a reported startup failure.
    pub(crate) failed_to_start: bool,
    /// Whether the grid has removed the node: it is not started again.
    pub(crate) was_removed: bool,
    /// Describes the last exit, with the process's own error message if it reported one.
    pub(crate) last_exit: Option<String>,
}

/// A node that is kept running. Dropping it kills the process.
#[derive(Debug)]
pub(crate) struct NodeProcess {
    spec: NodeSpec,
    state: watch::Receiver<ChildState>,
    stop: CancellationToken,
    retire: CancellationToken,
    task: tokio::task::JoinHandle<()>,
}

impl NodeProcess {
    /// Starts the process, and restarts it whenever it exits. Each new process is sent the current value of `instructions`.
    pub(crate) fn start(
        spec: NodeSpec,
        instructions: watch::Receiver<Option<Instruction>>,
    ) -> anyhow::Result<Self> {
        let (sender, state) = watch::channel(ChildState::default());
        let retire = CancellationToken::new();
        let stop = retire.child_token();
        let supervisor = Supervisor {
            program: cli_shared::programs::current_exe()?,
            spec: spec.clone(),
            log: NodeLog::in_directory(&spec.directory, spec.kind),
            state: sender,
            instructions,
            stop: stop.clone(),
            retire: retire.clone(),
        };
        let task = tokio::spawn(supervisor.run());
        Ok(Self {
            spec,
            state,
            stop,
            retire,
            task,
        })
    }

    /// Such as `node 3`.
    pub(crate) fn name(&self) -> String {
        format!("{} {}", self.spec.kind, self.spec.id)
    }

    pub(crate) fn id(&self) -> u64 {
        self.spec.id
    }

    pub(crate) fn state(&self) -> ChildState {
        self.state.borrow().clone()
    }

    /// The path of the process's log file.
    pub(crate) fn log(&self) -> PathBuf {
        NodeLog::in_directory(&self.spec.directory, self.spec.kind)
            .path()
            .to_owned()
    }

    /// Like [`Self::stop`] while the grid keeps running: the process first sends its clients to other gateways.
    pub(crate) async fn retire(self) {
        self.retire.cancel();
        self.stop().await;
    }

    /// Requests a stop, and waits until the process has exited.
    pub(crate) async fn stop(self) {
        self.stop.cancel();
        if self.task.await.is_err() {
            tracing::error!(node = self.spec.id, "the node's supervisor ended early");
        }
    }
}

struct Supervisor {
    /// Resolved once at startup: after an upgrade replaces the binary, the kernel no longer reports a usable path for it.
    program: PathBuf,
    spec: NodeSpec,
    log: NodeLog,
    state: watch::Sender<ChildState>,
    instructions: watch::Receiver<Option<Instruction>>,
    stop: CancellationToken,
    /// The parent of `stop`.
    retire: CancellationToken,
}

impl Supervisor {
    async fn run(mut self) {
        let mut pause = RESTART_PAUSE_MIN;
        loop {
            let started = Instant::now();
            let end = match self.spawn() {
                Ok((child, _running)) => match self.watch_process(child).await {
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
                Err(error) => ChildExit::StartFailed(format!("{error:#}")),
            };
            let took = started.elapsed();
            let is_planned = matches!(end, ChildExit::Requested);
            if is_planned || took > STEADY_AFTER {
                pause = RESTART_PAUSE_MIN;
            }
            self.record_exit(&end);
            let others_elect = self
                .spec
                .local_nodes
                .as_ref()
                .is_some_and(LocalNodes::can_elect);
            let least = match end {
                ChildExit::Killed => KILLED_PAUSE,
                ChildExit::StartFailed(_) if others_elect => {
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

    /// Logs an exit, and publishes it in the process's state.
    fn record_exit(&self, end: &ChildExit) {
        let failed_to_start = matches!(end, ChildExit::StartFailed(_));
        let reason = end.to_string();
        let (kind, id) = (self.spec.kind, self.spec.id);
        let before = self.state.borrow().clone();
        // Retries may go on for hours, so a repeated reason is logged only at debug level.
        match failed_to_start && before.last_exit.as_ref() == Some(&reason) {
            true => tracing::debug!(kind, id, end = %reason, "a process still does not start"),
            false => {
                tracing::warn!(kind, id, end = %reason, "a process ended and is started again")
            }
        }
        if let (true, Some(pid)) = (failed_to_start, before.pid) {
            start_failure::save(&self.spec.directory, kind, pid, &reason);
        }
        self.state.send_modify(|state| {
            state.pid = None;
            state.failures += u32::from(!matches!(end, ChildExit::Requested));
            state.failed_to_start = failed_to_start;
            state.last_exit = Some(reason);
        });
    }

    fn spawn(&self) -> anyhow::Result<(Child, Option<RunningGuard>)> {
        let directory = &self.spec.directory;
        // On every start, because the operator may have moved a damaged directory away.
        std::fs::create_dir_all(directory)
            .and_then(|()| private_file::restrict_tree(directory))
            .with_context(|| format!("cannot create {}", directory.display()))?;
        let log = self.log.open()?;
        let child = Command::new(&self.program)
            .args(&self.spec.arguments)
            .envs(self.spec.environment.iter().cloned())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(log)
            // Ctrl-C must reach only `grid up`, which then stops its nodes gracefully.
            .process_group(0)
            .kill_on_drop(true)
            .spawn()
            .context("cannot start a node")?;
        let pid = child.id();
        if let Some(pid) = pid {
            let path = directory.join(format!("{}.pid", self.spec.kind));
            // The file is replaced atomically, so a concurrent reader sees the old PID or the new one.
            if let Err(error) = private_file::replace(&path, pid.to_string().as_bytes()) {
                // A node on a full disk still votes and serves.
                tracing::warn!(%error, "`grid restart` will not find a process");
            }
        }
        self.state.send_modify(|state| state.pid = pid);
        Ok((child, self.spec.local_nodes.as_ref().map(LocalNodes::join)))
    }

    /// Rotates the log if it is too large. A failure does not stop the node.
    async fn rotate_log(&self) {
        let log = self.log.clone();
        let rotating = tokio::task::spawn_blocking(move || log.rotate_if_full());
        if let Ok(Err(error)) = rotating.await {
            tracing::warn!(node = self.spec.id, %error, "a node's log cannot be rotated");
        }
    }

    /// Forwards instructions to a running process and rotates its log. Returns its exit, or `None` after a requested stop.
    async fn watch_process(&mut self, mut child: Child) -> Option<ChildExit> {
        let mut input = child.stdin.take();
        let output = child.stdout.take();
        let mut last_sent: Option<Instruction> = None;
        self.spec.kills.mark_unchanged();
        loop {
            let instruction = self.instructions.borrow_and_update().clone();
            if instruction != last_sent
                && let (Some(instruction), Some(pipe)) = (&instruction, &mut input)
                && let Ok(mut line) = serde_json::to_vec(instruction)
            {
                line.push(b'\n');
                // The write fails only if the node has exited, which is detected below.
                let _ = pipe.write_all(&line).await;
                last_sent = Some(instruction.clone());
            }
            tokio::select! {
                ended = child.wait() => return Some(describe(ended, read_exit_report(output).await)),
                () = self.stop.cancelled() => {
                    if self.retire.is_cancelled() {
                        terminate(&child);
                    } else if let Some(mut pipe) = input.take()
                        && let Ok(mut line) = serde_json::to_vec(&Instruction::Stop)
                    {
                        line.push(b'\n');
                        // The write fails only if the node has already exited.
                        let _ = pipe.write_all(&line).await;
                    }
                    await_end(self.spec.id, &mut child).await;
                    return None;
                }
                Ok(()) = self.instructions.changed() => {}
                Ok(()) = self.spec.kills.changed() => {
                    let victim = *self.spec.kills.borrow();
                    if victim == self.spec.id && child.kill().await.is_ok() {
                        return Some(ChildExit::Killed);
                    }
                }
                () = tokio::time::sleep(LOG_CHECK_INTERVAL) => self.rotate_log().await,
            }
        }
    }
}

enum ChildExit {
    /// A clean exit after a signal, as for a restart.
    Requested,
    /// The grid has removed the node.
    Removed,
    /// A startup failure, with the reported reason.
    StartFailed(String),
    Died(String),
    Killed,
}

impl std::fmt::Display for ChildExit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Requested => f.write_str("a stop was requested"),
            Self::Killed => f.write_str("the showcase killed it"),
            Self::Removed => f.write_str("it was removed from the grid"),
            Self::StartFailed(reason) | Self::Died(reason) => f.write_str(reason),
        }
    }
}

fn terminate(child: &Child) {
    if let Some(pid) = child.id().and_then(|pid| i32::try_from(pid).ok()) {
        // The process may have just exited.
        let _ = kill(Pid::from_raw(pid), Signal::SIGTERM);
    }
}

async fn await_end(id: u64, child: &mut Child) {
    if tokio::time::timeout(STOP_WAIT, child.wait()).await.is_err() {
        tracing::warn!(node = id, "a node did not stop in time and is killed");
        // The process may have just exited.
        let _ = child.kill().await;
    }
}

/// Parses the exit report from the last line of an exited process's standard output.
async fn read_exit_report(output: Option<ChildStdout>) -> Option<ExitReport> {
    let mut text = String::new();
    let mut output = output?.take(EXIT_REPORT_BYTES_MAX);
    output.read_to_string(&mut text).await.ok()?;
    serde_json::from_str(text.lines().next_back()?).ok()
}

fn describe(ended: std::io::Result<ExitStatus>, report: Option<ExitReport>) -> ChildExit {
    match (ended, report) {
        (Ok(status), _) if status.success() => ChildExit::Requested,
        (Ok(status), _) if status.code() == Some(i32::from(NODE_REMOVED)) => ChildExit::Removed,
        (Ok(_), Some(report)) if !report.has_started => ChildExit::StartFailed(report.reason),
        (Ok(_), Some(report)) => ChildExit::Died(report.reason),
        (Ok(status), None) => ChildExit::Died(status.to_string()),
        (Err(error), _) => ChildExit::Died(error.to_string()),
    }
}
