//! Keeps the work on a large request from stalling other connections.
//!
//! Parsing and converting a hall takes up to a second. The worker thread that does it may also be the one that polls the
//! sockets, and then every request of the node waits.

use std::future::poll_fn;
use std::pin::pin;

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::task::block_in_place;

/// A larger body takes milliseconds to parse.
pub(super) const QUICK_BODY_BYTES_MAX: usize = 256 << 10;

/// Runs `work`, and hands this thread's other tasks to another thread whenever it is polled.
pub(super) async fn off_the_workers<T>(work: impl Future<Output = T>) -> T {
    if Handle::current().runtime_flavor() != RuntimeFlavor::MultiThread {
        return work.await;
    }
    let mut work = pin!(work);
    poll_fn(|context| block_in_place(|| work.as_mut().poll(context))).await
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_run_while_the_work_blocks_its_thread() {
        let work = async {
            let (sender, receiver) = mpsc::channel();
            tokio::spawn(async move { sender.send(()) });
            receiver.recv_timeout(Duration::from_secs(60))
        };
        let received = tokio::spawn(off_the_workers(work)).await;
        assert_eq!(received.expect("no panic"), Ok(()));
    }
}
