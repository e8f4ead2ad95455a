//! Runs long work that is not latency-sensitive on a dedicated low-priority thread.

use std::io;
use std::time::Duration;

use tokio::sync::oneshot;

/// The nice value of a background thread, from 0 to 19. At 10 the thread gets a tenth of the CPU time of a competing thread,
/// and all of an idle core.
const NICENESS: i32 = 10;

/// Runs `work` on a background thread. The work runs to completion even if the caller drops the future.
///
/// # Errors
/// The thread cannot be spawned, or the work panicked.
pub(crate) async fn in_background<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<T> {
    let (sender, done) = oneshot::channel();
    spawn(move || {
        // The caller may have stopped waiting.
        let _ = sender.send(work());
    })?;
    done.await
        .map_err(|_| io::Error::other("work in the background ended early"))
}

/// Drops a value on a background thread, or on the current thread if none can be spawned.
pub(super) fn free<T: Send + 'static>(value: T) {
    if let Err(error) = spawn(move || drop(value)) {
        tracing::debug!(%error, "no thread to free memory on");
    }
}

fn spawn(work: impl FnOnce() + Send + 'static) -> io::Result<()> {
    let thread = std::thread::Builder::new().name("background".to_owned());
    let started = thread.spawn(move || {
        // Only Linux applies the priority to this thread alone. Other systems would slow the whole node.
        if cfg!(target_os = "linux")
            && let Err(error) = rustix::process::setpriority_process(None, NICENESS)
        {
            tracing::debug!(%error, "the thread's priority cannot be lowered");
        }
        work();
    });
    started.map(drop)
}

/// Sleeps, to leave the disk and the CPU to other work.
pub(crate) fn sleep_blocking(duration: Duration) {
    std::thread::sleep(duration);
}
