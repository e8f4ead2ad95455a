//! Writes the configuration of MediaMTX, which reloads the file when it changes.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use cli_shared::private_file;
use grid_config::VideoSettings;
use serde_json::{Value, json};

/// The settings that only some versions have. MediaMTX rejects an unknown field in its file, but ignores an unknown variable.
/// From 1.19 on, a server for Media over QUIC would listen on all interfaces.
pub(super) const VARIABLES: [(&str, &str); 1] = [("MTX_MOQ", "false")];

#[derive(Debug)]
pub(super) struct Configuration {
    pub(super) file: PathBuf,
    content: Value,
}

impl Configuration {
    pub(super) fn new(
        settings: &VideoSettings,
        folder: &Path,
        (access, control): (SocketAddr, SocketAddr),
    ) -> anyhow::Result<Self> {
        let at = |port| SocketAddr::new(settings.listen, port).to_string();
        let host = settings
            .host
            .iter()
            .map(|host| host.trim_matches(['[', ']']));
        let mut content = json!({
            "logLevel": "warn",
            "authMethod": "http",
            "authHTTPAddress": format!("http://{access}/"),
            "authHTTPExclude": [],
            "api": true,
            "apiAddress": control.to_string(),
            "rtsp": false,
            "srt": false,
            "rtmpAddress": at(settings.rtmp_port),
            "rtmpsAddress": at(settings.rtmp_port),
            "hlsAddress": at(settings.hls_port),
            // The first viewer, and the console that checks the stream, need not wait for segments.
            "hlsAlwaysRemux": true,
            // Apple's players accept low-latency HLS only over HTTPS.
            "hlsVariant": if settings.tls_key_file.is_some() { "lowLatency" } else { "fmp4" },
            "webrtcAddress": at(settings.webrtc_port),
            "webrtcLocalUDPAddress": at(settings.media_port),
            "webrtcLocalTCPAddress": at(settings.media_port),
            "webrtcIPsFromInterfaces": false,
            "webrtcAdditionalHosts": host.collect::<Vec<_>>(),
            "playback": true,
            "playbackAddress": at(settings.playback_port),
            "pathDefaults": {
                // The access check admits a second publisher only if the first has stalled.
                "overridePublisher": true,
                // Seconds since 1970, because local time repeats an hour in autumn.
                "recordPath": "./%path/%s-%f",
                "recordFormat": "fmp4",
                // The first segment of an RTMP stream is dated up to 2 s late, because MediaMTX first buffers it to find its
                // tracks. Short segments confine that error, and get their hashes sooner.
                "recordSegmentDuration": "15s",
                // MediaMTX would delete by this machine's clock.
                "recordDeleteAfter": "0s",
                // A read-only file is finished.
                "runOnRecordSegmentComplete": "chmod a-w $MTX_SEGMENT_PATH",
            },
            "paths": {"all_others": {}},
        });
        if let Some((certificate, key)) = settings
            .tls_certificate_file
            .as_ref()
            .zip(settings.tls_key_file.as_ref())
        {
            for server in ["rtmp", "hls", "webrtc", "playback"] {
                content[format!("{server}Encryption")] = if server == "rtmp" {
                    json!("strict")
                } else {
                    json!(true)
                };
                content[format!("{server}ServerCert")] =
                    serde_json::to_value(std::path::absolute(certificate)?)?;
                content[format!("{server}ServerKey")] =
                    serde_json::to_value(std::path::absolute(key)?)?;
            }
        }
        Ok(Self {
            file: folder.join("mediamtx.yml"),
            content,
        })
    }

    pub(super) fn write(&self, is_recording: bool) -> anyhow::Result<()> {
        let mut content = self.content.clone();
        content["pathDefaults"]["record"] = json!(is_recording);
        // JSON is valid YAML.
        private_file::replace(&self.file, &serde_json::to_vec_pretty(&content)?)
    }
}
