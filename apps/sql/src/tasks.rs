//! The applications' background work in a node's pump.

use data_pump::pump::ApplicationTasks;
use futures_util::future::BoxFuture;
use grid::Deposit;

use crate::ended::shared::Shared;
use crate::{ended, purchases};

impl ApplicationTasks for Shared {
    fn store_upload(&self, deposit: Deposit) -> BoxFuture<'_, Option<Deposit>> {
        Box::pin(purchases::store_upload(&self.pump, deposit))
    }

    fn hand_over(&self) -> BoxFuture<'_, bool> {
        Box::pin(ended::copies::hand_over(self))
    }
}
