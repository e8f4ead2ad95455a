//! The applications' background work in a node's pump.

use std::path::PathBuf;
use std::sync::Arc;

use data_pump::pump::{ApplicationTasks, PumpContext};
use futures_util::future::BoxFuture;
use grid::Deposit;
use tokio::task::JoinSet;

use crate::ended::shared::Shared;
use crate::{ended, purchases};

/// See [`StartTasks`](data_pump::pump::StartTasks).
pub fn start_tasks(
    pump: Arc<PumpContext>,
    copies_directory: PathBuf,
    tasks: &mut JoinSet<()>,
) -> Arc<dyn ApplicationTasks> {
    ended::spawn_tasks(pump, copies_directory, tasks)
}

impl ApplicationTasks for Shared {
    fn store_deposit(&self, deposit: Deposit) -> BoxFuture<'_, Option<Deposit>> {
        Box::pin(purchases::store_deposit(&self.pump, deposit))
    }

    fn hand_over(&self) -> BoxFuture<'_, ()> {
        Box::pin(ended::hand_over_copies(self))
    }
}
