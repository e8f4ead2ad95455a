//! Asks the peers for [routes](crate::cluster::routes) while a link, a leader or a local replica is in doubt, and decides when waiting for a
//! leader is pointless.

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::join_all;
use grid_core::PartitionId;
use tokio_util::sync::CancellationToken;

use super::Router;
use crate::jobs::{Job, JobSpec};
use crate::service::wire::SERVICE_ROUTES;

const PERIOD: Duration = Duration::from_millis(500);
const ANSWER_WAIT: Duration = Duration::from_secs(1);
/// Requests wait through an outage of fewer rounds, such as a quick restart.
const MINORITY_ROUNDS: u32 = 6;

pub(crate) static JOB: JobSpec = JobSpec::internal(
    "routes",
    "finds routes around broken links and stale replicas",
);

pub(crate) async fn run(router: Router, stop: CancellationToken, job: Job) {
    let (view, mut minority_rounds) = (&router.grid_view, 0_u32);
    while job.next_round(PERIOD, &stop).await {
        let mut peers = view.nodes();
        let needs_routes = router.needs_routes();
        peers.retain(|peer| needs_routes && view.transport.can_forward(*peer));
        let requests = peers.into_iter().map(|peer| async move {
            Some((
                peer,
                view.call(peer, SERVICE_ROUTES, &(), ANSWER_WAIT).await?,
            ))
        });
        let Some(reports) = stop.run_until_cancelled(join_all(requests)).await else {
            return;
        };
        view.routes.replace(reports.into_iter().flatten().collect());
        for partition in view.layout.iter() {
            if let Some((term, leader)) = view.routes.leader(partition) {
                router.cache_leader(partition, Some(leader), term);
            }
        }
        minority_rounds = match router.reaches_majority() {
            true => 0,
            false => minority_rounds.saturating_add(1),
        };
        view.routes
            .set_in_minority(minority_rounds >= MINORITY_ROUNDS);
    }
}

impl Router {
    fn needs_routes(&self) -> bool {
        let view = &self.grid_view;
        let mut replicas = self.node().into_iter().flat_map(|node| node.replicas.all());
        view.routes.has_slow_request.swap(false, Ordering::Relaxed)
            || view
                .nodes()
                .into_iter()
                .any(|node| !view.is_responsive(node))
            || view
                .leaderships
                .values()
                .any(|known| known.borrow().leader.is_none())
            || replicas.any(|(_, member)| !member.is_current())
    }

    fn reaches_majority(&self) -> bool {
        let nodes = self.grid_view.nodes();
        let reached = nodes.iter().filter(|node| self.grid_view.has_route(**node));
        2 * reached.count() > nodes.len()
    }

    /// Whether this process has been separated from most nodes for some seconds, and reaches no working leader.
    #[must_use]
    pub fn is_cut_off(&self) -> bool {
        self.layout()
            .iter()
            .all(|partition| self.is_cut_off_from(partition))
    }

    fn is_cut_off_from(&self, partition: PartitionId) -> bool {
        let view = &self.grid_view;
        // Without a local replica, and with a peer of an older build, nothing more is known than whether the leader answers.
        let reaches_leader = || {
            view.leader(partition).is_some_and(|leader| {
                let is_unreported = leader != view.node && !view.transport.can_forward(leader);
                view.has_route(leader)
                    && self
                        .replica(partition)
                        .map_or(is_unreported, |member| member.is_fresh())
            })
        };
        view.routes.is_in_minority()
            && view.routes.leader(partition).is_none()
            && !reaches_leader()
            && !self.reaches_majority()
    }

    /// See [`SpaceClient::failing_fast`](super::SpaceClient::failing_fast).
    pub(super) fn gives_up_on(&self, partition: PartitionId) -> bool {
        self.fails_fast && self.is_cut_off_from(partition)
    }
}
