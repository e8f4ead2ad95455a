//! Starts MediaMTX, restarts it when it fails, and makes sure that it does not outlive this process.

use std::convert::Infallible;
use std::io;
use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::time::{Duration, Instant};

use cli_shared::private_file;
use grid::jobs::Job;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::Command;

use super::configuration::VARIABLES;
use super::{MediaServer, recordings};

/// The pause before a restart. It doubles while MediaMTX fails sooner than [`RESTART_PAUSE_MAX`] after its start.
const RESTART_PAUSE_MIN: Duration = Duration::from_millis(250);
const RESTART_PAUSE_MAX: Duration = Duration::from_secs(30);
/// MediaMTX has started successfully once it has run for this long.
const STARTED_AFTER: Duration = Duration::from_secs(5);

/// Becomes the program, and leaves a watcher that interrupts it if standard input ends without a line. That also happens when
/// this process is killed. On an interrupt, MediaMTX finishes its recordings.
const LAUNCHER: &str = r#"exec 3<&0; (read -r line <&3 || kill -INT $$) >/dev/null 2>&1 & exec "$0" "$@" 3<&- </dev/null 2>&1"#;

pub(super) async fn keep_running(
    server: &MediaServer,
    configuration: &Path,
    job: &Job,
) -> Infallible {
    let mut pause = RESTART_PAUSE_MIN;
    loop {
        let started = Instant::now();
        let mut running = Box::pin(run_once(server, configuration));
        let ended = loop {
            match tokio::time::timeout(STARTED_AFTER, &mut running).await {
                Ok(ended) => break ended,
                Err(_) => job.succeeded(),
            }
        };
        match ended {
            Ok((status, last_line)) => job.failed(format!(
                "it has stopped ({status}), and is restarted: {last_line}"
            )),
            Err(error) => job.failed(format!("it cannot be started: {error}")),
        }
        if started.elapsed() > RESTART_PAUSE_MAX {
            pause = RESTART_PAUSE_MIN;
        }
        tokio::time::sleep(pause).await;
        pause = (pause * 2).min(RESTART_PAUSE_MAX);
    }
}

async fn run_once(server: &MediaServer, configuration: &Path) -> io::Result<(ExitStatus, String)> {
    let folder = server.folder.clone();
    tokio::task::spawn_blocking(move || recordings::finish_abandoned(&folder)).await?;
    let mut child = Command::new("/bin/sh")
        .args(["-c", LAUNCHER])
        .args([&server.program, configuration])
        .current_dir(&server.folder)
        // This process's variables hold tokens, and those that begin with MTX_ would override the configuration.
        .env_clear()
        .envs(std::env::var_os("PATH").map(|path| ("PATH", path)))
        .envs(VARIABLES)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .process_group(0)
        .spawn()?;
    let (Some(mut watcher), Some(output), Some(pid)) =
        (child.stdin.take(), child.stdout.take(), child.id())
    else {
        return Err(io::Error::other("the MediaMTX process has no pipes"));
    };
    if let Err(error) = private_file::replace(&server.pid_file(), pid.to_string().as_bytes()) {
        tracing::warn!("{error:#}");
    }
    let (mut lines, mut last_line) = (BufReader::new(output).split(b'\n'), String::new());
    while let Some(line) = lines.next_segment().await? {
        last_line = String::from_utf8_lossy(&line).into_owned();
        tracing::info!("MediaMTX: {last_line}");
    }
    // The watcher is released while the process ID is still taken. An error means that it has gone already.
    let _ = watcher.write_all(b"\n").await;
    Ok((child.wait().await?, last_line))
}
