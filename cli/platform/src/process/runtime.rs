//! The async runtime, and the task that samples its utilisation.

use std::io;
use std::time::Duration;

use grid::jobs::{Job, JobSpec, Jobs};
use tokio::runtime::{Builder, Runtime};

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
