//! `grid video`: runs the media server of a grid whose nodes are started separately.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use cli_platform::configuration::Configuration;
use cli_platform::security::keys::{read_identity_key, signer_of};
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use serde_json::Value;
use tokio::signal::unix::{SignalKind, signal};

use crate::video::{CHECK_PAUSE, MediaServer, NO_STAGING};

const HEALTH_TIMEOUT: Duration = Duration::from_secs(5);

/// `grid video`
#[derive(Debug, Args)]
pub(crate) struct VideoArgs {
    /// Configuration file with the section `[video]`, which the gateways need too
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// File with the grid's identity key, for gateways that require tokens. A fixed token would expire
    #[arg(long, value_name = "FILE")]
    identity_key: Option<PathBuf>,
}

/// Waits for a gateway, without which the media server could admit nobody anyway.
async fn refuse_staging(api: &Api) -> Result<(), Failure> {
    let mut has_warned = false;
    loop {
        for gateway in api.gateways() {
            match api
                .get_once::<Value>(gateway, "/health", HEALTH_TIMEOUT)
                .await
            {
                Ok(health) if health["staging"] == true => {
                    return Err(Failure::refused("staging_copy", NO_STAGING.to_owned()));
                }
                Err(error) if error.is_retryable() => {}
                // A proxy may hide the route.
                _ => return Ok(()),
            }
        }
        if !std::mem::replace(&mut has_warned, true) {
            tracing::warn!(
                "the media server waits for a gateway: start the grid, or correct --url"
            );
        }
        tokio::time::sleep(CHECK_PAUSE).await;
    }
}

pub(crate) async fn run(context: &Context, args: VideoArgs) -> anyhow::Result<()> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let settings = Configuration::load(&crate::Apps, args.config.as_deref())?.settings;
    let Some(origins) = settings.video.origins() else {
        let text = "set video.host to the name by which browsers reach this machine, here and on the gateways";
        return Err(Failure::Usage(text.to_owned()).into());
    };
    let mut api = context.api()?;
    if let Some(path) = &args.identity_key {
        api = api.with_signer(Some(signer_of(read_identity_key(path)?)));
    }
    let server = MediaServer::new(settings.video, &context.data_dir)?;
    if let Some(warning) = server.version_warning() {
        tracing::warn!("{warning}");
    }
    tracing::info!(
        version = %server.version,
        origins.webrtc,
        origins.hls,
        origins.rtmp,
        "the media server starts"
    );
    let running = Box::pin(async {
        refuse_staging(&context.api()?.with_signer(None)).await?;
        server.run(api).await
    });
    tokio::select! {
        failed = running => failed.map(drop),
        _ = terminate.recv() => Ok(()),
        _ = interrupt.recv() => Ok(()),
    }
}
