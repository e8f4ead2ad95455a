//! `grid up --showcase`: a demo with simulated users, and three scenarios that the console starts.
//!
//! ```text
//!   console ─► node ─ admin token ─► this module's server, on loopback ─► scenario ─► load, supervisor, database
//! ```
//!
//! The scenarios run here because `grid up` owns the processes that they stop. No other mode starts the server, and a node
//! without its address has no route to the scenarios.

mod check;
mod clerk;
mod crowd;
mod failed_payment;
mod progress;
mod scenarios;
mod server;
mod test_video;
mod world;

use std::path::Path;
use std::sync::Arc;

use anyhow::Context as _;
use cli_platform::commands::up::database::DatabaseState;
use cli_platform::commands::up::extension::Controls;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::quick_build::IS_QUICK;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::watch;

use crate::demo::Demo;
use world::{ScenarioControls, ShowcaseEnv};

/// The default rate of a rush. Two slow cores must reach it, or the autoscaler sees too little load to add a node.
pub(crate) const RUSH_PER_S: u32 = if IS_QUICK { 100 } else { 2_000 };

pub(crate) struct Showcase {
    /// The server's address.
    url: String,
    /// Taken when the server starts.
    listener: Mutex<Option<TcpListener>>,
    switches: ScenarioControls,
}

impl Showcase {
    /// Reserves the server's port, which the nodes need before the grid exists.
    pub(crate) async fn listen(
        (rush_per_s, nodes): (u32, usize),
        database: watch::Receiver<DatabaseState>,
    ) -> anyhow::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")
            .await
            .context("the showcase's port")?;
        Ok(Self {
            url: format!("http://{}", listener.local_addr()?),
            listener: Mutex::new(Some(listener)),
            switches: ScenarioControls {
                rush_per_s,
                nodes,
                kill: watch::Sender::new(0),
                pause_database: watch::Sender::new(false),
                database,
            },
        })
    }

    pub(crate) fn controls(&self) -> Controls {
        Controls {
            showcase_url: Some(self.url.clone()),
            autoscaler: Some(self.autoscaler_settings()),
            kill: self.switches.kill.clone(),
            pause_database: self.switches.pause_database.clone(),
            ..Controls::default()
        }
    }

    /// Pretends that nodes are small, so that a rush needs five of them, and reacts within seconds.
    fn autoscaler_settings(&self) -> Value {
        json!({
            "enabled": true, "nodes_max": 5, "node_commands_per_s": self.switches.rush_per_s * 2 / 9,
            "user_commands_per_min": 0, "grow_after_s": 4, "shrink_after_s": 60, "freeze_s": 0,
        })
    }

    /// Runs until the grid stops. `ffmpeg` publishes the test video.
    pub(crate) async fn run(
        &self,
        context: &Context,
        api: Api,
        demo: &Demo,
        ffmpeg: Option<&Path>,
    ) -> anyhow::Result<()> {
        let token = context
            .admin_token()?
            .context("the showcase needs the admin token")?;
        let listener = self
            .listener
            .lock()
            .take()
            .context("the showcase runs already")?;
        let world = Arc::new(ShowcaseEnv::new(api, demo, self.switches.clone())?);
        let api = &world.api;
        let conducting = async {
            if let Some(live) = &demo.live
                && let Err(error) = clerk::run(
                    api,
                    context.user,
                    live,
                    (demo.options.pictures_max, ffmpeg),
                    |sale| *world.live_sale.lock() = sale,
                )
                .await
            {
                tracing::warn!("the scripted clerk has stopped: {error:#}");
            }
        };
        let paying = async {
            demo.fund_promoter(api).await;
            if demo.options.uses_payment_sandbox
                && world.can_simulate
                && let Err(error) = failed_payment::create(&world).await
            {
                tracing::warn!("the showcase has no failed payment job: {error:#}");
            }
        };
        let (served, ..) = tokio::join!(
            server::serve(
                listener,
                Arc::clone(&world),
                gateway::AdminToken::parse(token.reveal())?
            ),
            Box::pin(conducting),
            Box::pin(paying),
            Box::pin(crowd::run(&world, demo)),
        );
        served
    }
}
