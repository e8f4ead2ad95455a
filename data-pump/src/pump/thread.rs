//! The pump's dedicated threads.
//!
//! Converting changes to rows, hashing and compressing take milliseconds at a time. That would block the few threads that serve a
//! node's clients. The pump's tasks therefore run on separate threads, whose number also bounds the CPU use of a node's writers.

use tokio::runtime::{Builder, Handle, Runtime};

/// One thread for each SQL connection, because a writer needs both, but at most half as many as serve the node's clients.
pub(super) fn writer_threads(connections_max: u32) -> usize {
    let workers = Handle::try_current().map_or(1, |node| node.metrics().num_workers());
    (connections_max as usize).min(workers / 2).max(1)
}

/// A runtime that runs the pump's tasks until it is dropped.
#[derive(Debug)]
pub(crate) struct PumpThread(Option<Runtime>);

impl PumpThread {
    /// # Errors
    /// The operating system's error if a thread cannot be created.
    pub(crate) fn start(threads: usize) -> std::io::Result<Self> {
        let runtime = Builder::new_multi_thread()
            .worker_threads(threads)
            .thread_name("pump")
            .enable_all()
            .build()?;
        Ok(Self(Some(runtime)))
    }

    pub(crate) fn handle(&self) -> &Handle {
        match &self.0 {
            Some(runtime) => runtime.handle(),
            None => unreachable!("the runtime is taken only when this is dropped"),
        }
    }
}

impl Drop for PumpThread {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            // This may be dropped inside an async task, which must not block.
            runtime.shutdown_background();
        }
    }
}
