//! External evidence for the grid clock: each peer's machine and grid time, the database's clock, and an operator's
//! confirmation.

use std::time::{Duration, Instant};

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use grid_core::Timestamp;
use serde::{Deserialize, Serialize};

use super::{ClockJump, ClockReading, PeerClockInfo};
use crate::client::NodeClient;
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::{self, boot_clock_now, remaining};
use crate::service::wire::reply_with;
use crate::transport::Replier;

/// Returns the node's machine and grid time. Older builds support neither this service nor [`SERVICE_CONFIRM`].
const SERVICE_ABOUT: u8 = 16;
/// Delivers an operator's confirmation that the clock is correct.
const SERVICE_CONFIRM: u8 = 17;

/// Timeout of a [`SERVICE_ABOUT`] request.
const ABOUT_WAIT: Duration = Duration::from_millis(1_000);
/// Timeout of a [`SERVICE_CONFIRM`] request.
const CONFIRM_WAIT: Duration = Duration::from_millis(2_000);

/// A node's boot ID and verified grid time.
#[derive(Debug, Serialize, Deserialize)]
struct AboutReply {
    machine: Option<u128>,
    /// The node's grid time.
    goes_by: Option<Timestamp>,
}

impl AboutReply {
    fn own(components: &Components) -> Self {
        let clock = &components.resources.clock;
        Self {
            machine: platform::uptime().boot,
            goes_by: clock.mark().and_then(|_| clock.now()),
        }
    }
}

/// Whether [`serve`] handles this service.
pub(crate) fn is_clock_service(service: u8) -> bool {
    matches!(service, SERVICE_ABOUT | SERVICE_CONFIRM)
}

/// Serves a member's request.
pub(crate) fn serve(components: &Components, service: u8, reply: Replier) {
    match service {
        SERVICE_ABOUT => reply_with(reply, &AboutReply::own(components)),
        SERVICE_CONFIRM => {
            let confirmed = components.resources.clock.confirm(platform::uptime());
            reply_with(reply, &confirmed);
        }
        _ => {}
    }
}

/// Returns a peer's machine and grid time, fetching them unless they are cached.
pub(crate) async fn peer_info(components: &Components, peer: NodeId) -> PeerClockInfo {
    if let Some(known) = components.resources.clock.peer_info(peer) {
        return known;
    }
    let sent_at = boot_clock_now();
    let reply = components.call::<AboutReply>(peer, SERVICE_ABOUT, &(), ABOUT_WAIT);
    let Some(AboutReply { machine, goes_by }) = reply.await else {
        return PeerClockInfo::default();
    };
    let reading = |clock_time| ClockReading::between(clock_time, sent_at, boot_clock_now());
    PeerClockInfo {
        machine,
        grid_time: goes_by.map(reading),
    }
}

impl NodeClient {
    /// Whether this node knows the grid time. Until it does, it leads no group.
    #[must_use]
    pub fn knows_time(&self) -> bool {
        self.components.resources.clock.now().is_some()
    }

    /// The current clock jump, if the clocks show a time that the grid does not trust.
    #[must_use]
    pub fn clock_jump(&self) -> Option<ClockJump> {
        self.components.resources.clock.jump()
    }

    /// Whether the grid time is unknown or the clocks are not trusted, so that another machine's clock would help.
    #[must_use]
    pub fn doubts_clock(&self) -> bool {
        !self.knows_time() || self.clock_jump().is_some()
    }

    /// The ID of this machine's current boot; `None` if the operating system provides none.
    #[must_use]
    pub fn machine(&self) -> Option<u128> {
        platform::uptime().boot
    }

    /// Records a clock reading from a machine that runs no node, such as the database server. For ten seconds, the reading
    /// counts as evidence when the node's own clock is in doubt.
    pub fn observe_clock(&self, clock_time: Timestamp, sent_at: Instant, answered: Instant) {
        let (clock, suspended) = (&self.components.resources.clock, platform::time_suspended());
        clock.observe(clock_time, sent_at + suspended, answered + suspended);
    }

    /// Confirms to every node that its clock is correct. Returns the time that each node accepted, or `None` for a node that
    /// already trusted its clock. Nodes that do not respond are omitted.
    #[async_recursion]
    pub async fn confirm_clocks(&self, deadline: Instant) -> Vec<(NodeId, Option<Timestamp>)> {
        let wait = remaining(deadline).min(CONFIRM_WAIT);
        let pending = self.components.nodes().into_iter().map(|node| async move {
            let confirmed = match node == self.components.node {
                true => Some(self.components.resources.clock.confirm(platform::uptime())),
                false => {
                    let confirmed = self.components.call(node, SERVICE_CONFIRM, &(), wait);
                    confirmed.await
                }
            };
            Some((node, confirmed?))
        });
        let confirmed = futures_util::future::join_all(pending).await;
        confirmed.into_iter().flatten().collect()
    }
}
