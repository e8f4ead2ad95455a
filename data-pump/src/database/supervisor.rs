//! The thread that starts Spacegrid's own (private) PostgreSQL server, restarts it when it dies, and stops it.
//!
//! The server is signalled when the *thread* that started it ends, so this thread lives exactly as long as the server is needed.
//! It is a dedicated OS thread, because the async runtime may end its own threads.
//!
//! The server reports readiness in `postmaster.pid`. The caller then also checks that it accepts connections.

use std::ffi::OsString;
use std::fs::{self, File, OpenOptions};
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::process::Child;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::DatabaseError;
use super::niceness::Sessions;
use super::run_as::{ChildLifetime, Identity};
use super::writeback::Writeback;

/// Startup timeout. It allows for crash recovery, which replays up to 2 GiB of WAL.
const READY_WAIT: Duration = Duration::from_secs(120);
/// Poll interval while waiting for a server to start or exit.
const READY_PAUSE: Duration = Duration::from_millis(10);
/// Timeout for a clean shutdown, including its checkpoint.
const STOP_WAIT: Duration = Duration::from_secs(30);
/// How long an immediate stop may take before the server is killed.
const QUIT_WAIT: Duration = Duration::from_secs(5);
const LIVENESS_POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Delay before restarting a server that died.
const RESTART_PAUSE: Duration = Duration::from_millis(300);
/// Starting is retried, because the child processes of a killed server may take a moment to exit.
const START_ATTEMPTS_MAX: u32 = 20;
/// How long to wait for the server of a killed node to exit.
const PREDECESSOR_WAIT: Duration = Duration::from_secs(10);
/// A larger log is rotated at the next start, replacing the previous rotated log.
const LOG_BYTES_MAX: u64 = 16 << 20;
/// How much of the log an error quotes.
const LOG_TAIL_BYTES: u64 = 1_000;
/// A process ID above the kernel's maximum, so no process has it.
const NO_PROCESS: &str = "4194304";

/// The server's command line, user and paths.
#[derive(Debug)]
pub(super) struct ServerSpec {
    pub(super) program: PathBuf,
    pub(super) arguments: Vec<OsString>,
    pub(super) identity: Identity,
    pub(super) data: PathBuf,
    pub(super) log: PathBuf,
}

/// A running server and its supervisor thread. Dropping it stops the server.
#[derive(Debug)]
pub(super) struct Supervisor {
    stop: Option<SyncSender<()>>,
    thread: Option<JoinHandle<Result<(), DatabaseError>>>,
}

impl Supervisor {
    /// Starts the server and returns when it is ready.
    pub(super) fn start(spec: ServerSpec) -> Result<Self, DatabaseError> {
        let (stop, stopped) = sync_channel(1);
        let (ready, outcome) = sync_channel(1);
        let thread = std::thread::Builder::new()
            .name("postgres".to_owned())
            .spawn(move || match start_with_retries(&spec) {
                Ok(child) => {
                    // The caller waits for exactly this message.
                    let _ = ready.send(Ok(()));
                    supervise(&spec, child, &stopped)
                }
                Err(error) => {
                    let _ = ready.send(Err(error));
                    Ok(())
                }
            })
            .map_err(DatabaseError::io("start a thread"))?;
        match outcome.recv() {
            Ok(Ok(())) => Ok(Self {
                stop: Some(stop),
                thread: Some(thread),
            }),
            Ok(Err(error)) => Err(error),
            Err(_) => Err(DatabaseError::Start("the starting thread ended".to_owned())),
        }
    }

    /// Stops the server and waits for it.
    pub(super) fn stop(mut self) -> Result<(), DatabaseError> {
        self.finish()
    }

    fn finish(&mut self) -> Result<(), DatabaseError> {
        drop(self.stop.take());
        match self.thread.take().map(JoinHandle::join) {
            Some(Ok(outcome)) => outcome,
            Some(Err(_)) => Err(DatabaseError::Stop),
            None => Ok(()),
        }
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        if let Err(error) = self.finish() {
            tracing::warn!(%error, "the private database was not stopped in an orderly way");
        }
    }
}

/// Starts the server, and retries while the processes of a killed server are still exiting.
fn start_with_retries(spec: &ServerSpec) -> Result<Child, DatabaseError> {
    await_predecessor(&spec.data)?;
    let mut attempt = 1;
    loop {
        match start_once(spec) {
            Ok(child) => return Ok(child),
            Err(DatabaseError::Start(text))
                if attempt < START_ATTEMPTS_MAX && text.contains("shared memory block") =>
            {
                attempt += 1;
                std::thread::sleep(RESTART_PAUSE);
            }
            Err(error) => return Err(error),
        }
    }
}

fn start_once(spec: &ServerSpec) -> Result<Child, DatabaseError> {
    let previous_pid = recorded_pid(&spec.data);
    let log = open_log(&spec.log)?;
    let log_start = log.metadata().map_or(0, |metadata| metadata.len());
    let errors = log
        .try_clone()
        .map_err(DatabaseError::io("the server's log"))?;
    let mut command = spec
        .identity
        .command(&spec.program, ChildLifetime::EndsWithThread);
    command
        .args(&spec.arguments)
        .current_dir(spec.data.parent().unwrap_or(Path::new("/")))
        .stdout(log)
        .stderr(errors);
    for (name, _) in std::env::vars_os() {
        if name.as_encoded_bytes().starts_with(b"PG") {
            command.env_remove(name);
        }
    }
    let mut child = command
        .spawn()
        .map_err(DatabaseError::io(format!("run {}", spec.program.display())))?;
    let deadline = Instant::now() + READY_WAIT;
    loop {
        if is_ready(&spec.data, child.id(), previous_pid) {
            return Ok(child);
        }
        if let Ok(Some(status)) = child.try_wait() {
            let log_tail = log_since(&spec.log, log_start);
            return Err(DatabaseError::Start(format!("{status}: {log_tail}")));
        }
        if Instant::now() >= deadline {
            // A server that is not ready has no clients, so killing it loses no data.
            let _ = child.kill();
            let _ = child.wait();
            let log_tail = log_since(&spec.log, log_start);
            return Err(DatabaseError::Start(format!(
                "not ready in time: {log_tail}"
            )));
        }
        std::thread::sleep(READY_PAUSE);
    }
}

/// Restarts the server whenever it dies, until a stop is requested.
fn supervise(
    spec: &ServerSpec,
    mut child: Child,
    stopped: &Receiver<()>,
) -> Result<(), DatabaseError> {
    let mut sessions = Sessions::default();
    let mut writeback = Writeback::default();
    loop {
        match stopped.recv_timeout(LIVENESS_POLL_INTERVAL) {
            Err(RecvTimeoutError::Timeout) => {}
            Ok(()) | Err(RecvTimeoutError::Disconnected) => return stop(spec, &mut child),
        }
        let Ok(Some(status)) = child.try_wait() else {
            if let Some(server) = recorded_pid(&spec.data) {
                sessions.lower_priority(server);
            }
            writeback.advance(&spec.data);
            continue;
        };
        tracing::warn!(%status, "the private database died; starting it again");
        child = loop {
            match start_with_retries(spec) {
                Ok(child) => break child,
                Err(error) => tracing::error!(%error, "the private database does not start"),
            }
            match stopped.recv_timeout(RESTART_PAUSE) {
                Err(RecvTimeoutError::Timeout) => {}
                Ok(()) | Err(RecvTimeoutError::Disconnected) => return Ok(()),
            }
        };
    }
}

fn stop(spec: &ServerSpec, child: &mut Child) -> Result<(), DatabaseError> {
    let steps = [(Signal::SIGINT, STOP_WAIT), (Signal::SIGQUIT, QUIT_WAIT)];
    for (signal, wait) in steps {
        // The server may be a grandchild, so take its process ID from `postmaster.pid`.
        if let Some(pid) = recorded_pid(&spec.data) {
            let _ = kill(Pid::from_raw(pid), signal);
        }
        let deadline = Instant::now() + wait;
        while Instant::now() < deadline {
            if !matches!(child.try_wait(), Ok(None)) {
                return Ok(());
            }
            std::thread::sleep(READY_PAUSE);
        }
    }
    let _ = child.kill();
    let _ = child.wait();
    Err(DatabaseError::Stop)
}

/// Handles a `postmaster.pid` left by a previous server: waits for that server to exit, or invalidates a stale process ID.
fn await_predecessor(data: &Path) -> Result<(), DatabaseError> {
    let deadline = Instant::now() + PREDECESSOR_WAIT;
    while let Some(pid) = recorded_pid(data) {
        if kill(Pid::from_raw(pid), None) == Err(Errno::ESRCH) {
            return Ok(());
        }
        if !is_server_of(pid, data) {
            return invalidate_pid(data);
        }
        if Instant::now() >= deadline {
            return Err(DatabaseError::InUse {
                path: data.to_owned(),
                pid: pid.unsigned_abs(),
            });
        }
        std::thread::sleep(READY_PAUSE);
    }
    Ok(())
}

/// Whether a process is a server on this data directory, and not an unrelated process that reuses the ID.
fn is_server_of(pid: i32, data: &Path) -> bool {
    let process = PathBuf::from(format!("/proc/{pid}"));
    if !process.exists() {
        return true;
    }
    // A zombie keeps its process ID until its parent reaps it, which never happens in some containers.
    let stat = fs::read_to_string(process.join("stat")).unwrap_or_default();
    let state = stat
        .rsplit_once(')')
        .map_or("", |(_, rest)| rest.trim_start());
    if state.starts_with(['Z', 'X']) {
        return false;
    }
    let is_postgres = fs::read_to_string(process.join("comm"))
        .is_ok_and(|name| matches!(name.trim(), "postgres" | "postmaster"));
    let is_here = match (fs::read_link(process.join("cwd")), data.canonicalize()) {
        (Ok(folder), Ok(data)) => folder == data,
        _ => true,
    };
    is_postgres && is_here
}

/// Replaces the process ID in `postmaster.pid`. The other lines are kept: the server uses them to detect whether processes of the
/// previous server still hold the shared memory.
fn invalidate_pid(data: &Path) -> Result<(), DatabaseError> {
    let path = data.join("postmaster.pid");
    let io = || DatabaseError::io(format!("write {}", path.display()));
    let record = fs::read_to_string(&path).map_err(io())?;
    let rest = record.split_once('\n').map_or("", |(_, rest)| rest);
    fs::write(&path, format!("{NO_PROCESS}\n{rest}")).map_err(io())
}

/// The process ID on the first line of `postmaster.pid`.
pub(super) fn recorded_pid(data: &Path) -> Option<i32> {
    let record = fs::read_to_string(data.join("postmaster.pid")).ok()?;
    let pid: i32 = record.lines().next()?.trim().parse().ok()?;
    (pid > 1).then_some(pid)
}

/// Whether the newly started server reports `ready` on line 8 of `postmaster.pid`.
fn is_ready(data: &Path, child_pid: u32, previous_pid: Option<i32>) -> bool {
    let Ok(record) = fs::read_to_string(data.join("postmaster.pid")) else {
        return false;
    };
    let mut lines = record.lines();
    let pid: Option<i32> = lines.next().and_then(|line| line.trim().parse().ok());
    let is_ours = pid.is_some_and(|pid| pid.unsigned_abs() == child_pid) || pid != previous_pid;
    is_ours && lines.nth(6).is_some_and(|line| line.trim() == "ready")
}

fn open_log(path: &Path) -> Result<File, DatabaseError> {
    if fs::metadata(path).is_ok_and(|metadata| metadata.len() > LOG_BYTES_MAX) {
        fs::rename(path, path.with_extension("log.1"))
            .map_err(DatabaseError::io("set the server's log aside"))?;
    }
    OpenOptions::new()
        .create(true)
        .append(true)
        .open(path)
        .map_err(DatabaseError::io(format!("open {}", path.display())))
}

/// The tail of the server's log after byte offset `start`.
fn log_since(path: &Path, start: u64) -> String {
    let mut bytes = Vec::new();
    if let Ok(mut file) = File::open(path) {
        let length = file.metadata().map_or(0, |metadata| metadata.len());
        let from = start.max(length.saturating_sub(LOG_TAIL_BYTES));
        if file.seek(SeekFrom::Start(from)).is_ok() {
            let _ = file.read_to_end(&mut bytes);
        }
    }
    String::from_utf8_lossy(&bytes).trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stale_pid_file_does_not_signal_readiness() {
        let folder = tempfile::tempdir().expect("folder");
        let record = |pid: u32, word: &str| {
            let text = format!("{pid}\n/d\n1\n5432\n/s\n\n123 456\n{word}   \n");
            fs::write(folder.path().join("postmaster.pid"), text).expect("written");
        };
        record(77, "starting");
        assert!(!is_ready(folder.path(), 77, None));
        record(77, "ready");
        assert!(is_ready(folder.path(), 77, Some(77)));
        assert!(is_ready(folder.path(), 78, Some(76)), "started by a shell");
        assert!(
            !is_ready(folder.path(), 78, Some(77)),
            "the predecessor's word"
        );
    }

    #[test]
    fn a_pid_that_another_program_has_reused_is_invalidated() {
        let folder = tempfile::tempdir().expect("folder");
        let path = folder.path().join("postmaster.pid");
        fs::write(&path, format!("{}\n/d\nrest\n", std::process::id())).expect("written");
        await_predecessor(folder.path()).expect("not a server");
        let record = fs::read_to_string(&path).expect("kept");
        assert_eq!(record, format!("{NO_PROCESS}\n/d\nrest\n"));
    }
}
