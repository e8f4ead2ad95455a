//! The async runtime, and the use of huge pages while it is busy.

use std::io;
use std::time::Duration;

use tokio::runtime::{Builder, Runtime};

/// How many ready tasks run before the sockets are polled again. A larger number lets more requests share a write to a peer.
const TASKS_BETWEEN_POLLS: u32 = 500;
const START_TIME: Duration = Duration::from_secs(2);
const UTILISATION_INTERVAL: Duration = Duration::from_millis(250);
/// Huge pages save page faults, but double an idle node's resident memory. So only a busy process gets new ones.
const HUGE_PAGES_UTILISATION_MIN: f64 = 0.5;

fn allow_huge_pages(is_allowed: bool) {
    // If the call is forbidden, the system's setting applies.
    let _ = nix::sys::prctl::set_thp_disable(!is_allowed);
}

async fn follow_utilisation() {
    let utilisation = grid::Utilisation::default();
    // Starting is busy too, but is no sign of load.
    tokio::time::sleep(START_TIME).await;
    loop {
        let share = utilisation.share();
        metrics::gauge!("grid_utilisation_ratio").set(share);
        allow_huge_pages(share >= HUGE_PAGES_UTILISATION_MIN);
        tokio::time::sleep(UTILISATION_INTERVAL).await;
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
    runtime.spawn(follow_utilisation());
    Ok(runtime)
}
