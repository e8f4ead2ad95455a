//! Hashes passwords one at a time on a dedicated low-priority thread, so that bids go before logins.

use std::sync::OnceLock;
use std::sync::mpsc::{SyncSender, sync_channel};

use gateway::{ErrorCode, Failure};
use tokio::sync::oneshot;

/// The queue's capacity. Further jobs are rejected with `overloaded`.
const WAITING_MAX: usize = 64;
/// The retry delay after `overloaded`.
const RETRY_AFTER_MS: u64 = 2_000;
/// Gives the thread a tenth of a busy core. With the lowest priority it gets 1.5 %, and logins time out during an on-sale.
#[cfg(target_os = "linux")]
const NICE: i32 = 10;

type Job = Box<dyn FnOnce() + Send>;

/// The hashing thread. It starts with the first job, and ends when this is dropped.
#[derive(Debug, Default)]
pub(crate) struct Hashing(OnceLock<SyncSender<Job>>);

impl Hashing {
    /// Runs `work` on the hashing thread, unless the returned future was dropped before its turn.
    ///
    /// # Errors
    /// `overloaded` if the queue is full.
    pub(crate) fn run<T: Send + 'static, F: FnOnce() -> T + Send + 'static>(
        &self,
        work: F,
    ) -> impl Future<Output = Result<T, Failure>> + use<T, F> {
        let (done, outcome) = oneshot::channel();
        let job = move || {
            if !done.is_closed() {
                let _ = done.send(work());
            }
        };
        // If the queue is full, the job is dropped with its sender, which fails the receiver.
        let _ = self.0.get_or_init(start).try_send(Box::new(job));
        async move {
            let text = "many passwords are being checked: try again, or log in by a code";
            let busy = |_| Failure::retry_after(ErrorCode::Overloaded, text, RETRY_AFTER_MS);
            outcome.await.map_err(busy)
        }
    }
}

fn start() -> SyncSender<Job> {
    let (jobs, waiting) = sync_channel::<Job>(WAITING_MAX);
    let thread = std::thread::Builder::new().name("passwords".to_owned());
    let started = thread.spawn(move || {
        // On other systems `nice` applies to the whole process.
        #[cfg(target_os = "linux")]
        let _ = rustix::process::nice(NICE);
        waiting.into_iter().for_each(|job| job());
    });
    if let Err(error) = started {
        tracing::error!(%error, "the password hashing thread did not start: password logins fail on this gateway");
    }
    jobs
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_hashing_queue_is_bounded_and_rejects_further_passwords() {
        let hashing = Hashing::default();
        let (began, has_begun) = oneshot::channel();
        let (go_on, may_go_on) = oneshot::channel::<()>();
        let first = hashing.run(move || {
            let _ = began.send(());
            may_go_on.blocking_recv().is_ok()
        });
        has_begun.await.expect("begun");
        let waiting: Vec<_> = (0..WAITING_MAX).map(|n| hashing.run(move || n)).collect();
        let refused = hashing.run(|| 0).await.expect_err("no room");
        assert_eq!(refused.code, ErrorCode::Overloaded);
        go_on.send(()).expect("waits");
        assert_eq!(first.await, Ok(true));
        for (number, one) in waiting.into_iter().enumerate() {
            assert_eq!(one.await, Ok(number));
        }
    }
}
