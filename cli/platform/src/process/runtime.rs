//! The async runtimes, and the task that samples the main one's utilisation.

use std::io;
use std::time::Duration;

use grid::jobs::{Job, JobSpec, Jobs};
use tokio::runtime::{Builder, Handle, Runtime};

use super::heap_pages::{HeapPages, SAMPLE_INTERVAL, allow_huge_pages};

/// How many ready tasks run before the sockets are polled again. A larger number lets more requests share a write to a peer.
const TASKS_BETWEEN_POLLS: u32 = 500;
const START_TIME: Duration = Duration::from_secs(2);

static JOB: JobSpec =
    JobSpec::internal("utilisation", "samples the threads' utilisation").every(SAMPLE_INTERVAL);

async fn sample_utilisation(job: Job) {
    let mut pages = HeapPages::default();
    let utilisation = grid::Utilisation::default();
    // Starting is busy too, but is no sign of load.
    tokio::time::sleep(START_TIME).await;
    loop {
        let share = utilisation.share();
        metrics::gauge!("grid_utilisation_ratio").set(share);
        pages = pages.on_sample(share).await;
        job.succeeded();
        tokio::time::sleep(SAMPLE_INTERVAL).await;
    }
}

/// Starts a thread for outbox jobs. Thousands can be due at once, and consensus must not queue behind them or their TLS handshakes.
///
/// It runs until the process exits, because a draining gateway may still use pooled connections that a job has opened.
pub(crate) fn start_outbox_thread() -> io::Result<&'static Handle> {
    let runtime = Builder::new_multi_thread()
        .worker_threads(1)
        .thread_name("outbox")
        .enable_all()
        .build()?;
    let runtime: &'static Runtime = Box::leak(Box::new(runtime));
    Ok(runtime.handle())
}

/// Without a number of `threads`, each core gets one.
pub(crate) fn build(threads: Option<usize>) -> io::Result<Runtime> {
    let mut builder = match threads {
        Some(1) => Builder::new_current_thread(),
        _ => Builder::new_multi_thread(),
    };
    if let Some(threads) = threads {
        builder.worker_threads(threads);
    }
    let runtime = builder
        .event_interval(TASKS_BETWEEN_POLLS)
        .enable_all()
        .build()?;
    allow_huge_pages(false);
    runtime.spawn(Jobs::process().run(&JOB, sample_utilisation));
    Ok(runtime)
}
