//! Background work that an application runs beside the writers, on the pump's thread and connections.

use std::fmt::Debug;
use std::path::PathBuf;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use grid::Deposit;
use grid::jobs::Task;

use super::shared::PumpContext;

/// Pushes the application's jobs, which must end when the pump stops. The path is the directory for copies of archived entities.
pub type StartTasks = Box<
    dyn FnOnce(Arc<PumpContext>, PathBuf, &mut Vec<Task>) -> Arc<dyn ApplicationTasks>
        + Send
        + Sync,
>;

pub trait ApplicationTasks: Debug + Send + Sync {
    /// Stores a standalone gateway's upload, or returns it if it is not the application's.
    fn store_upload(&self, upload: Deposit) -> BoxFuture<'_, Option<Deposit>>;

    /// Sends this node's copies of archived entities to their partitions' nodes. Returns whether a majority has each copy.
    fn hand_over(&self) -> BoxFuture<'_, bool>;
}
