//! The media server of `grid up`, on free loopback ports.

use std::net::Ipv4Addr;
use std::path::PathBuf;

use cli_platform::supervise::free_ports;
use cli_shared::context::Context;
use grid_config::VideoSettings;
use serde_json::{Value, json};

use crate::video::{MediaServer, find_on_path};

#[derive(Debug)]
pub(crate) enum Video {
    /// Video is not requested, or `grid video` runs the media server.
    Off,
    /// Video is requested, but the media server cannot run for this reason. The grid starts without it.
    Missing(String),
    Local(Box<MediaServer>),
}

impl Video {
    pub(crate) fn prepare(
        context: &Context,
        settings: &VideoSettings,
        is_wanted: bool,
    ) -> anyhow::Result<Self> {
        if settings.host.is_some() || !(is_wanted || settings.program.is_some()) {
            return Ok(Self::Off);
        }
        let ports = free_ports(5)?;
        let settings = VideoSettings {
            host: Some(Ipv4Addr::LOCALHOST.to_string()),
            listen: Ipv4Addr::LOCALHOST.into(),
            webrtc_port: ports[0],
            media_port: ports[1],
            hls_port: ports[2],
            playback_port: ports[3],
            rtmp_port: ports[4],
            ..settings.clone()
        };
        Ok(match MediaServer::new(settings, &context.data_dir) {
            Ok(server) => Self::Local(Box::new(server)),
            Err(error) => Self::Missing(format!("{error:#}")),
        })
    }

    /// The variables that give the gateways the media server's addresses.
    pub(crate) fn environment(&self) -> Vec<(String, String)> {
        let Self::Local(server) = self else {
            return Vec::new();
        };
        let settings = &server.settings;
        let values = [
            ("HOST", settings.listen.to_string()),
            ("WEBRTC_PORT", settings.webrtc_port.to_string()),
            ("MEDIA_PORT", settings.media_port.to_string()),
            ("HLS_PORT", settings.hls_port.to_string()),
            ("PLAYBACK_PORT", settings.playback_port.to_string()),
            ("RTMP_PORT", settings.rtmp_port.to_string()),
        ];
        let prefix = grid_config::ENVIRONMENT_PREFIX;
        values
            .map(|(name, value)| (format!("{prefix}VIDEO__{name}"), value))
            .to_vec()
    }

    /// FFmpeg, if it is installed and the media server runs here.
    pub(crate) fn encoder(&self) -> Option<PathBuf> {
        find_on_path("ffmpeg").filter(|_| matches!(self, Self::Local(_)))
    }

    /// Never returns: the grid continues if the media server fails.
    pub(crate) async fn run(&self, context: &Context) -> std::convert::Infallible {
        if let Self::Local(server) = self {
            let Err(error) = async { Box::pin(server.run(context.api()?)).await }.await;
            tracing::error!("there is no video: {error:#}");
        }
        std::future::pending().await
    }

    pub(crate) fn document(&self) -> Value {
        match self {
            Self::Off => Value::Null,
            Self::Missing(error) => json!({"state": "missing", "error": error}),
            Self::Local(server) => json!({
                "state": "running", "pid_file": server.pid_file(), "warning": server.version_warning(),
            }),
        }
    }

    /// The video line of the startup summary.
    pub(crate) fn text(&self) -> String {
        match self {
            Self::Off => String::new(),
            Self::Missing(error) => format!("  video       none: {error}\n"),
            Self::Local(server) => {
                let usage = "a clerk publishes from the console, or gets a key for OBS there";
                let usual = || format!("{}; {usage}", server.version);
                let line = server.version_warning().unwrap_or_else(usual);
                format!("  video       {line}\n")
            }
        }
    }
}
