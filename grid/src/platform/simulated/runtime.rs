//! openraft's runtime and the pool for blocking work, without threads and with seeded randomness.

use std::future::Future;
use std::io;
use std::time::Duration;

use openraft::OptionalSend;
use openraft::async_runtime::AsyncRuntime;
use openraft_rt_tokio::TokioRuntime;
use rand::SeedableRng;
use rand::rngs::SmallRng;
use tokio::task::JoinHandle;

use super::super::delegation::delegated_to_tokio;
use super::world;

/// openraft's tokio runtime, except that random numbers come from the simulation's seed.
#[derive(Debug)]
pub(crate) struct SimulatedRuntime(TokioRuntime);

impl AsyncRuntime for SimulatedRuntime {
    delegated_to_tokio!();

    type ThreadLocalRng = SmallRng;

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: Self::Instant,
        future: F,
    ) -> Self::Timeout<R, F> {
        TokioRuntime::timeout_at(deadline, future)
    }

    fn thread_rng() -> SmallRng {
        SmallRng::seed_from_u64(world::draw())
    }

    fn spawn_blocking<F, T>(work: F) -> impl Future<Output = Result<T, io::Error>> + Send
    where
        F: FnOnce() -> T + Send + 'static,
        T: Send + 'static,
    {
        let task = blocking(work);
        async { task.await.map_err(io::Error::other) }
    }
}

/// Runs blocking work as a separate task on the same thread. The work does not start before the caller yields.
pub(crate) fn blocking<F, T>(work: F) -> JoinHandle<T>
where
    F: FnOnce() -> T + Send + 'static,
    T: Send + 'static,
{
    tokio::spawn(async move { work() })
}

/// Runs the work like [`blocking`], because a simulation has only one thread.
pub(crate) async fn in_background<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<T> {
    blocking(work).await.map_err(io::Error::other)
}

/// Drops a value immediately, on the current thread.
pub(in crate::platform) fn free<T>(value: T) {
    drop(value);
}

/// Does nothing: with only one thread, no other work could run during the sleep.
pub(crate) fn sleep_blocking(_duration: Duration) {}
