//! Whether a grid is in service, and which of two reports of that is the later.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::health::status::NodeStatus;

/// The name of the file in a node's directory, and of the entry in its status.
pub(crate) const NAME: &str = "retirement";

/// Whether a grid serves clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ServiceStage {
    /// It does.
    #[default]
    Serving,
    /// A handover has stopped it, and may still be cancelled.
    Paused,
    /// It never serves again.
    Retired,
}

/// A grid's [`ServiceStage`], as one process knows it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Retirement {
    /// A standalone gateway does not tell a retirement from a pause.
    pub stage: ServiceStage,
    /// The grid that has taken the database over, if that is known.
    pub successor: Option<Uuid>,
    /// Increases with every change.
    pub(super) serial: u64,
}

impl Retirement {
    /// What a node has reported.
    #[must_use]
    pub fn of(status: &NodeStatus) -> Self {
        let reported = status.attached.get(NAME);
        reported
            .and_then(|it| Self::deserialize(it).ok())
            .unwrap_or_default()
    }

    /// Whether the grid accepts commands.
    #[must_use]
    pub fn is_serving(&self) -> bool {
        self.stage == ServiceStage::Serving
    }

    /// The higher rank wins. Nothing outranks a retirement.
    pub(super) fn rank(&self) -> impl Ord + use<> {
        let is_retired = self.stage == ServiceStage::Retired;
        (is_retired, self.successor, self.serial, !self.is_serving())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_later_change_wins_but_none_undoes_a_retirement() {
        let ascending = [
            (ServiceStage::Serving, None, 0),
            (ServiceStage::Paused, None, 1),
            (ServiceStage::Serving, None, 2),
            (ServiceStage::Paused, None, 2),
            (ServiceStage::Retired, None, 0),
            (ServiceStage::Retired, Some(Uuid::max()), 0),
        ];
        let ranks = ascending.map(|(stage, successor, serial)| {
            Retirement {
                stage,
                successor,
                serial,
            }
            .rank()
        });
        assert!(ranks.is_sorted_by(|one, next| one < next));
    }
}
