//! The facts about a node's build and settings that `grid doctor --production` judges.

use grid::{NodeClient, NodeStatus};
use grid_config::Settings;
use serde::{Deserialize, Serialize};

use crate::configuration::Configuration;

pub const ATTACHED_PRODUCTION: &str = "production";

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ProductionStatus {
    pub(crate) is_quick_build: bool,
    /// Whether `grid up --demo` or `--showcase` started the node.
    pub(crate) is_demo: bool,
    pub(crate) is_showcase: bool,
    /// Each key, with its value and the consequence.
    pub(crate) risky_settings: Vec<(String, String)>,
}

impl ProductionStatus {
    fn new((settings, configuration): (&Settings, &Configuration), is_demo: bool) -> Self {
        Self {
            is_quick_build: cli_shared::quick_build::IS_QUICK,
            is_demo,
            is_showcase: settings.gateway.house.showcase_url.is_some(),
            risky_settings: super::risky_settings::find(settings, &configuration.sources),
        }
    }

    pub(crate) fn attach(
        client: &NodeClient,
        settings: (&Settings, &Configuration),
        is_demo: bool,
    ) {
        let facts = Self::new(settings, is_demo);
        super::cluster::attach_with_apps(client, ATTACHED_PRODUCTION, &facts, settings);
    }

    /// `None` for a node of an older build.
    pub(crate) fn of(status: &NodeStatus) -> Option<Self> {
        Self::deserialize(status.attached.get(ATTACHED_PRODUCTION)?).ok()
    }
}
