//! Takes a grid out of service, because a restored grid has replaced it or is about to.
//!
//! ```text
//!   serving ◄──► paused (a handover waits for its standby) ──► retired
//!      └───────── the database shows a takeover ─────────────────┘
//! ```
//!
//! Out of service, no partition's leader proposes an entry. Each node keeps the stage in a file, and tells its peers until they
//! agree. That needs neither a quorum nor the database, both of which a replaced grid may lack.

use std::io;
use std::sync::Arc;
use std::time::Duration;

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use futures_util::future::join_all;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::messages::SERVICE_RETIREMENT;
use super::service_stage::{Retirement, ServiceStage};
use crate::client::{NodeClient, Router};
use crate::jobs::{Job, JobSpec};
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::service::wire::{reply_with, spawn_decoded};
use crate::transport::Replier;

const PERIOD: Duration = Duration::from_millis(250);
/// Includes the peer's write to its disk.
const EXCHANGE_WAIT: Duration = Duration::from_secs(3);

pub(crate) static JOB: JobSpec =
    JobSpec::internal("retirement", "stores and spreads the grid's retirement")
        .remedy("make the node's directory writable, and free space on its disk");

async fn store(components: &Components) -> io::Result<Retirement> {
    components.local_state.retirement.store(components).await
}

/// Tells all members of this node's stage, and learns theirs. Returns those that have not stored the same.
async fn exchange(components: &Components) -> Vec<NodeId> {
    let own = *components.retirement.borrow();
    let exchanges = components.nodes().into_iter().map(|node| async move {
        let stored: Option<Retirement> = match node == components.node {
            true => store(components).await.ok(),
            false => {
                components
                    .call(node, SERVICE_RETIREMENT, &own, EXCHANGE_WAIT)
                    .await
            }
        };
        components.learn_retirement(stored.unwrap_or_default());
        (stored != Some(own)).then_some(node)
    });
    join_all(exchanges).await.into_iter().flatten().collect()
}

pub(super) fn serve(components: &Arc<Components>, payload: &[u8], reply: Replier) {
    spawn_decoded(components, payload, async |components, retirement| {
        components.learn_retirement(retirement);
        // The job retries a failed write, and reports it.
        if let Ok(stored) = store(&components).await {
            reply_with(reply, &stored);
        }
    });
}

/// Runs until stopped. A serving node sends nothing: one that has missed the end of a pause learns of it from the replies.
pub(crate) async fn run(components: Arc<Components>, stop: CancellationToken, job: Job) {
    let mut changes = components.retirement.subscribe();
    let spreading = async {
        loop {
            changes.mark_unchanged();
            let stored = job.report(store(&components).await);
            if stored.is_some_and(|stored| stored.is_serving()) {
                // This cannot fail, because `components` owns the sender.
                let _ = changes.changed().await;
            } else {
                exchange(&components).await;
                tokio::time::sleep(PERIOD).await;
            }
        }
    };
    let _: Option<()> = stop.run_until_cancelled(spreading).await;
}

impl Router {
    /// Whether the grid is in service. A standalone gateway learns it with [`Self::exchange_readiness`].
    #[must_use]
    pub fn retirement(&self) -> Retirement {
        *self.grid_view.retirement.borrow()
    }
}

impl NodeClient {
    /// Retires the grid, and stops its outward jobs. The other nodes follow as soon as this one reaches them.
    pub fn retire(&self, successor: Option<Uuid>) {
        let stage = ServiceStage::Retired;
        self.components.learn_retirement(Retirement {
            stage,
            successor,
            serial: 0,
        });
    }

    /// Moves the grid to a stage, unless it is retired. Returns the members that have not stored the result; they catch up by
    /// themselves.
    #[async_recursion]
    pub async fn change_stage(&self, stage: ServiceStage) -> Vec<NodeId> {
        // First learn of any change that this node has missed, which would outrank the new one.
        exchange(&self.components).await;
        let known = self.retirement();
        if known.stage != stage {
            let serial = known.serial + 1;
            self.components.learn_retirement(Retirement {
                stage,
                successor: None,
                serial,
            });
        }
        exchange(&self.components).await
    }
}
