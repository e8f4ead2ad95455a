//! The operator's bounds and capacities for the autoscaler.

use serde::{Deserialize, Serialize};

/// The cluster map and the table of gateways each have room for 256 entries.
const PROCESSES_MAX: u32 = 250;
/// The longest period that a setting can have: a day.
const PERIOD_S_MAX: u32 = 86_400;

/// The autoscaler's settings. The periods and `node_commands_per_s` also apply to dedicated sales and to balancing by load, even
/// while the autoscaler is off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ScalingSettings {
    /// Whether the autoscaler acts. Otherwise it only advises.
    pub enabled: bool,
    /// The fewest nodes. The replica count is a lower bound too.
    pub nodes_min: u32,
    /// The most nodes.
    pub nodes_max: u32,
    /// The fewest standalone gateways. While gateways are scaled, one always stays.
    pub gateways_min: u32,
    /// The most standalone gateways. With 0, drivers leave the gateways alone.
    pub gateways_max: u32,
    /// The commands per second that the grid should serve for each of its nodes.
    pub node_commands_per_s: u32,
    /// The client connections that one gateway should serve. It should serve half as many requests per second.
    pub gateway_connections: u32,
    /// The commands that each expected user sends per minute of a peak.
    pub user_commands_per_min: u32,
    /// The grid grows while commands wait longer than this for their leader.
    pub queue_delay_ms: u32,
    /// How long before a scheduled peak the grid grows.
    pub lead_s: u32,
    /// How long a peak lasts after the last time at which its sale is known to be busy.
    pub peak_s: u32,
    /// No replica or leader is moved for balance, and no drain starts, this long before and after a large peak starts.
    pub freeze_s: u32,
    /// How long load must stay high before the grid grows.
    pub grow_after_s: u32,
    /// How long load must stay low before the grid shrinks.
    pub shrink_after_s: u32,
}

impl Default for ScalingSettings {
    fn default() -> Self {
        Self {
            enabled: false,
            nodes_min: 3,
            nodes_max: 9,
            gateways_min: 0,
            gateways_max: 0,
            node_commands_per_s: 5_000,
            gateway_connections: 10_000,
            user_commands_per_min: 6,
            queue_delay_ms: 50,
            lead_s: 900,
            peak_s: 1_800,
            freeze_s: 60,
            grow_after_s: 10,
            shrink_after_s: 900,
        }
    }
}

impl ScalingSettings {
    /// Describes the first setting that is out of bounds.
    #[must_use]
    pub fn mistake(&self) -> Option<String> {
        let bounds = [
            ("nodes_min", self.nodes_min, 1, PROCESSES_MAX),
            ("nodes_max", self.nodes_max, self.nodes_min, PROCESSES_MAX),
            ("gateways_min", self.gateways_min, 0, PROCESSES_MAX),
            (
                "gateways_max",
                self.gateways_max,
                self.gateways_min,
                PROCESSES_MAX,
            ),
            ("node_commands_per_s", self.node_commands_per_s, 1, u32::MAX),
            ("gateway_connections", self.gateway_connections, 1, u32::MAX),
            ("queue_delay_ms", self.queue_delay_ms, 1, u32::MAX),
            ("lead_s", self.lead_s, 1, PERIOD_S_MAX),
            ("peak_s", self.peak_s, 1, PERIOD_S_MAX),
            // Otherwise new nodes would get no replicas before the peak.
            ("freeze_s", self.freeze_s, 0, self.lead_s / 2),
            ("grow_after_s", self.grow_after_s, 1, PERIOD_S_MAX),
            (
                "shrink_after_s",
                self.shrink_after_s,
                self.grow_after_s,
                PERIOD_S_MAX,
            ),
        ];
        let (name, value, min, max) = bounds
            .into_iter()
            .find(|(_, value, min, max)| !(min..=max).contains(&value))?;
        Some(format!(
            "`{name}` must be between {min} and {max}, not {value}"
        ))
    }

    /// The client requests per second, by HTTP or WebSocket, that one gateway should serve.
    pub(super) fn gateway_requests_per_s(&self) -> u32 {
        self.gateway_connections.div_ceil(2)
    }

    /// The commands per second that this many expected users send.
    pub(super) fn commands_of(&self, users: u64) -> u64 {
        users.saturating_mul(self.user_commands_per_min.into()) / 60
    }
}

pub(super) fn ms(seconds: u32) -> u64 {
    u64::from(seconds) * 1_000
}
