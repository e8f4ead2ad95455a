//! `grid scale`: shows and configures the autoscaler, and runs its driver for Kubernetes.

mod explanation;
pub(crate) mod heartbeat;
mod kubernetes;

use std::time::Duration;

use clap::{Args, Subcommand};
use cli_shared::api::Api;
use cli_shared::context::Context;
use grid::elastic::ScaleStatus;
use serde::Serialize;
use serde_json::{Value, json};

pub(crate) const SCALE_PATH: &str = "/admin/v1/scale";
/// How long a driver lets a removed node wipe its data and exit, before it stops the process.
pub(crate) const EXIT_WAIT: Duration = Duration::from_secs(60);
/// The autoscaler decides once a second. A command waits about three seconds for its first decision.
const DECISION_PAUSE: Duration = Duration::from_millis(200);
const DECISION_POLLS: usize = 15;

/// `grid scale`
#[derive(Debug, Args)]
pub(crate) struct ScaleCommand {
    #[command(subcommand)]
    action: Option<Action>,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Turn the autoscaler on. A driver must run too: `grid up --autoscale` or `grid scale kubernetes`
    On(SettingsArgs),
    /// Turn the autoscaler off. A drain that has started is completed, and new nodes that have not joined are withdrawn
    Off,
    /// Change settings, and list all of them
    Set(SettingsArgs),
    /// Run the driver that resizes a StatefulSet of nodes and a Deployment of gateways
    Kubernetes(kubernetes::KubernetesArgs),
}

macro_rules! settings_args {
    ($(#[doc = $help:literal] $name:ident: $value:literal,)*) => {
        /// Omitted settings keep their values.
        #[derive(Debug, Args, Serialize)]
        struct SettingsArgs {
            $(
                #[doc = $help]
                #[arg(long, value_name = $value)]
                #[serde(skip_serializing_if = "Option::is_none")]
                $name: Option<u32>,
            )*
        }
    };
}

settings_args! {
    /// Fewest nodes [initially 3]
    nodes_min: "N",
    /// Most nodes [initially 9]
    nodes_max: "N",
    /// Fewest standalone gateways; the last one is never stopped [initially 0]
    gateways_min: "N",
    /// Most standalone gateways; with 0, gateways are not scaled [initially 0]
    gateways_max: "N",
    /// Commands per second that the grid should serve for each node [initially 5000]
    node_commands_per_s: "N",
    /// Client connections that one gateway should serve, with half as many requests per second [initially 10000]
    gateway_connections: "N",
    /// Commands that each expected user sends per minute of a peak [initially 6]
    user_commands_per_min: "N",
    /// Grow while commands wait longer than this for their leader [initially 50]
    queue_delay_ms: "MS",
    /// Grow this long before a scheduled peak [initially 900]
    lead_s: "SECONDS",
    /// Provide for a scheduled peak this long after it starts [initially 1800]
    peak_s: "SECONDS",
    /// Move nothing this long before and after a large peak starts [initially 60]
    freeze_s: "SECONDS",
    /// Grow once load has been high for this long [initially 10]
    grow_after_s: "SECONDS",
    /// Shrink once load has been low for this long [initially 900]
    shrink_after_s: "SECONDS",
}

impl ScaleCommand {
    pub(crate) fn runs_a_driver(&self) -> bool {
        matches!(self.action, Some(Action::Kubernetes(_)))
    }
}

/// Changes the named settings.
pub(crate) async fn configure(api: &Api, settings: Value) -> anyhow::Result<ScaleStatus> {
    api.admin_request(SCALE_PATH, &json!({"settings": settings}))
        .await
}

pub(crate) async fn run(context: &Context, command: ScaleCommand) -> anyhow::Result<()> {
    let api = context.api()?;
    let lists_settings = matches!(command.action, Some(Action::On(_) | Action::Set(_)));
    let changes = match command.action {
        Some(Action::Kubernetes(args)) => return Box::pin(kubernetes::run(&api, args)).await,
        Some(Action::On(args)) => {
            let mut changes = json!(args);
            changes["enabled"] = true.into();
            changes
        }
        Some(Action::Off) => json!({"enabled": false}),
        Some(Action::Set(args)) => json!(args),
        None => json!({}),
    };
    let mut status: ScaleStatus = match changes == json!({}) {
        true => api.get(SCALE_PATH).await?,
        false => configure(&api, changes).await?,
    };
    for _ in 0..DECISION_POLLS {
        if status.assessment.is_some() {
            break;
        }
        tokio::time::sleep(DECISION_PAUSE).await;
        status = api.get(SCALE_PATH).await?;
    }
    context
        .output
        .result(&status, || explanation::text(&status, lists_settings))
}
