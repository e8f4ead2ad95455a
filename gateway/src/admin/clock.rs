//! The admin route with which an operator confirms a clock that the grid distrusts.

use grid::NodeId;
use serde::Serialize;

use crate::connection::http::{AuthenticatedCaller, HttpResult, ok};
use crate::shared::SharedState;

#[derive(Serialize, schemars::JsonSchema)]
pub(super) struct Confirmed {
    /// The nodes that responded.
    nodes: Vec<NodeClock>,
}

#[derive(Serialize, schemars::JsonSchema)]
struct NodeClock {
    node_id: NodeId,
    /// The time that the node accepted, in milliseconds since the Unix epoch; `null` if it already trusted its clock.
    clock_ms: Option<u64>,
}

pub(super) async fn confirm(shared: SharedState, operator: AuthenticatedCaller) -> HttpResult {
    operator.require_manager("only a manager can confirm the clock")?;
    let clocks = shared.node()?.confirm_clocks(shared.grid.deadline()).await;
    let nodes = clocks.into_iter().map(|(node_id, time)| NodeClock {
        node_id,
        clock_ms: time.map(|time| time.as_millis()),
    });
    ok(&Confirmed {
        nodes: nodes.collect(),
    })
}
