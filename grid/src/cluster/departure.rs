//! Graceful removal: a node disconnects its clients before it is removed.
//!
//! ```text
//!   map: marked for removal, no replicas ─► RunningNode::leaving ─► gateway sends `goodbye`
//!                                                                      │ RunningNode::clients_are_gone
//!   map: removed ◄── the node requests its removal ◄───────────────────┘
//! ```
//!
//! Until the removal, peers still execute commands from this node's clients. Afterwards they all reject the node. If the node
//! is unreachable or takes too long, the meta leader removes it without a request.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::meta::execute_meta;
use super::space::MapCommand;
use crate::node::components::Components;
use crate::platform::{self, monotonic_now};

/// Timeout of one removal request.
const REQUEST_WAIT: Duration = Duration::from_millis(3_000);
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// Requests this node's removal once it is drained and has no clients. Runs until stopped.
pub(crate) async fn leave(components: Arc<Components>, stop: CancellationToken) {
    let leaving = async {
        components.local_state.leaving.wait_until_requested().await;
        components.local_state.leaving.clients_gone().await;
        loop {
            let map = components.current_map();
            if map.is_some_and(|map| map.is_leaving(components.node)) {
                let command = MapCommand::Remove {
                    node: components.node,
                };
                let response =
                    execute_meta(&components, &command, monotonic_now() + REQUEST_WAIT).await;
                tracing::info!(asked = ?response, "this node has asked to be removed");
            }
            platform::pause(RETRY_PAUSE).await;
        }
    };
    stop.run_until_cancelled(leaving).await;
}
