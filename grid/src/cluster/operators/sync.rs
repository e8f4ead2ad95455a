//! Changes the list of operators, and spreads it to every node.

use std::sync::Arc;
use std::time::{Duration, Instant};

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::list::{OperatorChange, Operators};
use crate::client::NodeClient;
use crate::cluster::messages::SERVICE_OPERATORS;
use crate::cluster::meta::execute_meta;
use crate::cluster::rejection::Rejection;
use crate::cluster::space::MapCommand;
use crate::error::GridError;
use crate::jobs::{Job, JobSpec};
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::{self, remaining};
use crate::service::wire::{reply_with, spawn_decoded};
use crate::transport::Replier;

/// Builds of this feature level and later know named operators.
const OPERATORS_LEVEL: u16 = 27;
/// Poll interval. Each round polls one peer.
const PERIOD: Duration = Duration::from_secs(1);
/// Poll interval until the first answer, since the list may have changed while the node was down.
const URGENT_PERIOD: Duration = Duration::from_millis(100);
const POLL_WAIT: Duration = Duration::from_secs(1);
/// Includes the peer's write to its disk.
const PUSH_WAIT: Duration = Duration::from_secs(3);
const RETRY_PAUSE: Duration = Duration::from_millis(10);

pub(crate) static JOB: JobSpec = JobSpec::new(
    "operator_tokens",
    "stores this node's copy of the operators",
    "make the node's directory writable, and free space on its disk",
)
.every(PERIOD)
.explained_by(&["disk_full", "disk_low"]);

#[derive(Serialize, Deserialize)]
enum Request {
    /// Returns the list, if it is newer than this serial.
    Poll(u64),
    /// Returns whether the node has stored the list.
    Push(Operators),
}

impl NodeClient {
    /// Watches this node's copy of the list of operators.
    #[must_use]
    pub fn operators(&self) -> watch::Receiver<Arc<Operators>> {
        self.components.local_state.operators.list.subscribe()
    }

    /// Commits a change, and waits until the reachable nodes follow it. Returns the members that have not confirmed it; they
    /// catch up by themselves.
    ///
    /// # Errors
    /// [`GridError::Unavailable`] or [`GridError::OutcomeUnknown`]. The call is safe to retry. The inner result may be
    /// [`Rejection::Operator`] or [`Rejection::UpgradeUnfinished`].
    #[async_recursion]
    pub async fn change_operators(
        &self,
        change: OperatorChange,
        deadline: Instant,
    ) -> Result<Result<Vec<NodeId>, Rejection>, GridError> {
        let components = &self.components;
        if let Err(rejection) = check_level(components) {
            return Ok(Err(rejection));
        }
        let command = MapCommand::ChangeOperators {
            change,
            at: crate::time::now(),
        };
        let serial = match execute_meta(components, &command, deadline).await? {
            Ok(serial) => serial,
            Err(rejection) => return Ok(Err(rejection)),
        };
        let mut round = 0;
        while components.local_state.operators.current().serial() < serial {
            if remaining(deadline).is_zero() {
                return Err(GridError::OutcomeUnknown);
            }
            poll_peer(components, round).await;
            tokio::time::sleep(RETRY_PAUSE).await;
            round += 1;
        }
        let pushes = components
            .nodes()
            .into_iter()
            .map(|node| async move { (!push(components, node).await).then_some(node) });
        Ok(Ok(join_all(pushes).await.into_iter().flatten().collect()))
    }
}

fn check_level(components: &Components) -> Result<(), Rejection> {
    let followed = components.current_map().ok_or(Rejection::NotFounded)?.rules;
    let needed = components.kind.feature_level().min(OPERATORS_LEVEL);
    match followed >= needed {
        true => Ok(()),
        false => Err(Rejection::UpgradeUnfinished { followed, needed }),
    }
}

/// Returns whether the node has stored this node's list.
async fn push(components: &Components, node: NodeId) -> bool {
    let local = &components.local_state.operators;
    if node == components.node {
        return local.store().await.is_ok();
    }
    let request = Request::Push(Operators::clone(&local.current()));
    let stored: Option<bool> = components
        .call(node, SERVICE_OPERATORS, &request, PUSH_WAIT)
        .await;
    stored == Some(true)
}

/// Returns whether a peer has answered.
async fn poll_peer(components: &Components, round: usize) -> bool {
    let (local, peers) = (&components.local_state.operators, components.reachable());
    let Some(peer) = peers.get(round % peers.len().max(1)) else {
        return false;
    };
    let request = Request::Poll(local.current().serial());
    let reply: Option<Option<Operators>> = components
        .call(*peer, SERVICE_OPERATORS, &request, POLL_WAIT)
        .await;
    if let Some(Some(list)) = &reply {
        local.learn(list);
    }
    reply.is_some()
}

pub(crate) fn serve(components: &Arc<Components>, payload: &[u8], reply: Replier) {
    spawn_decoded(components, payload, |components, request| {
        answer(components, request, reply)
    });
}

async fn answer(components: Arc<Components>, request: Request, reply: Replier) {
    let local = &components.local_state.operators;
    match request {
        Request::Poll(serial) => {
            let list = local.current();
            reply_with(reply, &(list.serial() > serial).then_some(&*list));
        }
        Request::Push(list) => {
            local.learn(&list);
            // The job retries a failed write, and reports it.
            let is_stored = local.store().await.is_ok();
            reply_with(reply, &is_stored);
        }
    }
}

/// Fetches the changes whose push this node has missed, and keeps its file up to date. Runs until stopped.
pub(crate) async fn run(components: Arc<Components>, stop: CancellationToken, job: Job) {
    let mut is_urgent = true;
    for round in 0_usize.. {
        match check_level(&components) {
            Ok(()) => {
                let polled = stop
                    .run_until_cancelled(poll_peer(&components, round))
                    .await;
                is_urgent &= polled == Some(false) && components.nodes().len() > 1;
            }
            Err(Rejection::NotFounded) => {}
            Err(_) => is_urgent = false,
        }
        job.report(components.local_state.operators.store().await);
        let period = if is_urgent { URGENT_PERIOD } else { PERIOD };
        if !platform::sleep_unless_stopped(period, &stop).await {
            return;
        }
    }
}
