//! Code shared by nodes and standalone gateways: binding a socket, locking a directory, and receiving stop requests.

use std::fs::File;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use cli_shared::failure::Failure;
use cli_shared::output::Output;
use cli_shared::private_file;
use grid_config::{IdentityMode, Settings, SharedSecret};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::mpsc;

use crate::supervise::{DatabaseAddress, ExitReport, Instruction};

/// How long to wait for a process left by a killed `grid up` to release its ports and its log.
const PREDECESSOR_WAIT: Duration = Duration::from_secs(20);
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// The capacity of the instruction queue.
pub(crate) const INSTRUCTIONS_MAX: usize = 8;

/// Why a process stops.
pub(crate) enum StopReason {
    /// A signal. The other nodes keep running, and take over this node's leaderships.
    Planned(&'static str),
    /// The whole grid is stopping, or the supervisor has exited. No node remains to take over.
    GridStopping(&'static str),
    /// The grid has drained the node and is removing it.
    Leaving,
    Failed(String),
}

/// The process's signals, and the instructions from its supervisor.
pub(crate) struct ControlInputs {
    terminate: Signal,
    interrupt: Signal,
    pub(crate) instructions: Option<mpsc::Receiver<Instruction>>,
    /// The latest database address received, until the pump takes it.
    pub(crate) database: Option<DatabaseAddress>,
    /// Whether `grid up` expects an exit report.
    is_supervised: bool,
    /// While this is false, an error is reported as a startup failure.
    pub(crate) has_started: bool,
}

impl ControlInputs {
    /// Listens to signals from now on, and to standard input when supervised.
    pub(crate) fn listen(supervised: bool) -> anyhow::Result<Self> {
        let instructions = supervised.then(|| {
            let (sender, instructions) = mpsc::channel(INSTRUCTIONS_MAX);
            tokio::spawn(read_instructions(sender));
            instructions
        });
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
            instructions,
            database: None,
            is_supervised: supervised,
            has_started: false,
        })
    }

    /// Writes an exit report to standard output if the process is supervised and has failed.
    pub(crate) fn report_exit(&self, outcome: &anyhow::Result<()>) {
        if let Err(error) = outcome
            && self.is_supervised
        {
            let report = ExitReport {
                reason: format!("{error:#}"),
                has_started: self.has_started,
            };
            // The write fails only if the supervisor has exited.
            let _ = Output { json: true }.result(&report, String::new);
        }
    }

    /// Waits for a signal.
    pub(crate) async fn next_signal(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
        }
    }

    /// Waits for a stop request. A database address that arrives meanwhile is kept for later.
    pub(crate) async fn next_stop(&mut self) -> StopReason {
        loop {
            if let Some(end) = self.next_stop_or_database().await {
                return end;
            }
        }
    }

    /// Waits for a stop request. Returns `None` if a database address arrives first.
    pub(crate) async fn next_stop_or_database(&mut self) -> Option<StopReason> {
        let instruction = async {
            match &mut self.instructions {
                Some(instructions) => instructions.recv().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            instruction = instruction => match instruction {
                Some(Instruction::Database(database)) => {
                    self.database = Some(database);
                    None
                }
                Some(Instruction::Stop) => Some(StopReason::GridStopping("the whole grid stops")),
                None => Some(StopReason::GridStopping("grid up has ended")),
            },
            _ = self.terminate.recv() => Some(StopReason::Planned("SIGTERM")),
            _ = self.interrupt.recv() => Some(StopReason::Planned("SIGINT")),
        }
    }
}

/// Reads instructions until standard input closes.
async fn read_instructions(sender: mpsc::Sender<Instruction>) {
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    while let Ok(Some(line)) = lines.next_line().await {
        match serde_json::from_str(&line) {
            Ok(instruction) => {
                if sender.send(instruction).await.is_err() {
                    return;
                }
            }
            Err(error) => tracing::warn!(%error, "an instruction from `grid up` cannot be read"),
        }
    }
}

/// Binds a socket, waiting for a predecessor that is still stopping.
pub(crate) async fn listen(address: SocketAddr) -> anyhow::Result<TcpListener> {
    let deadline = Instant::now() + PREDECESSOR_WAIT;
    let mut has_warned = false;
    loop {
        match TcpListener::bind(address) {
            Ok(listener) => return Ok(listener),
            Err(error)
                if error.kind() == std::io::ErrorKind::AddrInUse && Instant::now() < deadline =>
            {
                if !std::mem::replace(&mut has_warned, true) {
                    tracing::warn!(%address, "the address is in use: waiting for the other process to stop");
                }
                tokio::time::sleep(RETRY_PAUSE).await;
            }
            Err(error) => {
                return Err(error).with_context(|| format!("cannot listen on {address}"));
            }
        }
    }
}

/// Lets nodes authenticate gateways without certificates by the ticket key, which both have. Mode `trusted` needs no secret,
/// because every local user already has full access.
pub(crate) fn share_secret(settings: &mut Settings, ticket_key: &grid_config::KeyRing) {
    if settings.gateway.identity.mode == IdentityMode::Token {
        settings.node.gateway_secret = Some(SharedSecret::from_ring(ticket_key));
    }
}

/// Locks the directory against other processes, and makes it private to this account. `kind` is `node` or `gateway`.
pub(crate) async fn lock(directory: &Path, kind: &str) -> anyhow::Result<File> {
    let unusable = |error: std::io::Error| {
        Failure::DataDirectory(format!("{} cannot be used: {error}", directory.display()))
    };
    std::fs::create_dir_all(directory).map_err(unusable)?;
    let path = directory.join(format!("{kind}.lock"));
    if path.exists() {
        private_file::restrict_tree(directory).map_err(unusable)?;
    }
    let file = File::create(path).map_err(unusable)?;
    let deadline = Instant::now() + PREDECESSOR_WAIT;
    while file.try_lock().is_err() {
        if Instant::now() > deadline {
            let text = format!(
                "{} is used by another {kind}; stop that one",
                directory.display()
            );
            return Err(Failure::DataDirectory(text).into());
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
    Ok(file)
}

/// The URL that clients are given for a gateway that listens on `address`.
pub(crate) fn advertised_url(settings: &Settings, address: SocketAddr) -> String {
    match &settings.gateway.public_url {
        Some(url) => url.trim_end_matches('/').to_owned(),
        None => format!("http://{address}"),
    }
}
