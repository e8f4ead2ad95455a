//! `grid video`: runs the media server of a grid whose nodes are started separately.

use std::path::PathBuf;

use clap::Args;
use cli_platform::security::keys::{read_identity_key, signer_of};
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use tokio::signal::unix::{SignalKind, signal};

use crate::video::MediaServer;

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

pub(crate) async fn run(context: &Context, args: VideoArgs) -> anyhow::Result<()> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let (settings, _) = crate::settings::load(args.config.as_deref())
        .map_err(|error| Failure::Usage(error.to_string()))?;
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
    tokio::select! {
        failed = server.run(api) => failed.map(drop),
        _ = terminate.recv() => Ok(()),
        _ = interrupt.recv() => Ok(()),
    }
}
