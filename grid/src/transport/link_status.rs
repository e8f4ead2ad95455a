//! The state of a link, for operators.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::dialler::LaneSlot;

/// A node's view of its link to another node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct LinkStatus {
    /// The node at the other end.
    pub node_id: u64,
    /// The median round trip of the last few seconds; `None` while the link is down.
    pub round_trip_us: Option<u64>,
    /// Whether the other node has answered within about a second.
    pub is_working: bool,
    /// How often the connection ended in silence during the last five minutes.
    pub recent_timeouts: u32,
}

impl LinkStatus {
    pub(super) fn of(node_id: u64, [control, bulk]: &[Arc<LaneSlot>; 2]) -> Self {
        let working = control
            .connection()
            .filter(|connection| connection.link().is_responsive());
        let round_trip = working
            .as_ref()
            .and_then(|connection| connection.link().round_trip());
        Self {
            node_id,
            round_trip_us: round_trip.map(|took| took.as_micros() as u64),
            is_working: working.is_some(),
            recent_timeouts: control.recent_timeouts().max(bulk.recent_timeouts()) as u32,
        }
    }
}
