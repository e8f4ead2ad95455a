//! A node's copies of archived entities as its tasks share them, and the intervals of those tasks. See `ended/copies/`.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use app_rules::archive::pump_api::CopyId;
use grid::NodeId;
use grid::jobs::Job;
use tokio::sync::{Mutex, watch};

use super::pack_copy_store::Store;

/// How often a node with copies looks for a failover and for new replicas, and the delay after a failure.
pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(2);
pub(super) const RETRY_INTERVAL: Duration = Duration::from_secs(15);
/// How often each copy is compared with the database and the replicas although neither has changed.
pub(super) const RECHECK_INTERVAL: Duration = Duration::from_secs(3_600);

/// A node's copies.
#[derive(Debug)]
pub(super) struct Copies {
    store: Arc<Mutex<Store>>,
    /// Signals a write to the store.
    pub(super) written: watch::Sender<()>,
    /// The copies that other nodes have confirmed, by node and incarnation. It is cleared every [`RECHECK_INTERVAL`].
    pub(super) confirmed: Mutex<BTreeSet<(CopyId, NodeId, u64)>>,
    /// Allows one repair at a time, since a repair decodes packs.
    pub(super) repairing: Mutex<()>,
}

impl Copies {
    pub(super) fn new(directory: PathBuf, bytes_max: u64) -> Self {
        Self {
            store: Arc::new(Mutex::new(Store::new(directory, bytes_max))),
            written: watch::Sender::new(()),
            confirmed: Mutex::default(),
            repairing: Mutex::default(),
        }
    }

    pub(super) async fn with_store<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Store) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let mut store = Arc::clone(&self.store).lock_owned().await;
        tokio::task::spawn_blocking(move || store.load().and_then(|()| work(&mut store))).await?
    }

    /// Lists the copies, and waits while there are none.
    pub(super) async fn wait_for_any(&self, job: &Job) -> Vec<CopyId> {
        loop {
            let mut written = self.written.subscribe();
            match self.with_store(Store::list).await {
                Ok(copies) if copies.is_empty() => {
                    job.idle();
                    _ = tokio::time::timeout(RECHECK_INTERVAL, written.changed()).await
                }
                Ok(copies) => return copies,
                Err(error) => {
                    job.failed(format!("this node's copies cannot be listed: {error}"));
                    tokio::time::sleep(RETRY_INTERVAL).await;
                }
            }
        }
    }
}
