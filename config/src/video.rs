//! The video of live sales: the section `[video]`.

use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::export::host_of;

/// The longest retention, in days.
const RETENTION_DAYS_MAX: u32 = 36_500;

/// The media server. Gateways build its addresses from these settings, so they need the same ones as `grid video`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct VideoSettings {
    /// The name or IP address by which browsers reach the machine that runs `grid video`. Default none: there is no media server.
    pub host: Option<String>,
    /// The MediaMTX program. If it is set and `host` is not, `grid up` starts it on loopback. Default: `mediamtx` on the `PATH`.
    pub program: Option<PathBuf>,
    /// The address on which the media server listens. Default 127.0.0.1.
    pub listen: IpAddr,
    /// The HTTP port for WHIP and WHEP. Default 8889.
    pub webrtc_port: u16,
    /// The UDP and TCP port for WebRTC's media. Default 8189.
    pub media_port: u16,
    /// The HTTP port for HLS. Default 8888.
    pub hls_port: u16,
    /// The HTTP port for recordings. Default 9996.
    pub playback_port: u16,
    /// The port for RTMP, or for RTMPS if there is a certificate. Default 1935.
    pub rtmp_port: u16,
    /// The origin of a CDN or cache in front of `hls_port`, such as `https://cdn.example.com`. Default none.
    pub hls_origin: Option<String>,
    /// The certificate chain for `host`, in PEM. Pages that are served over HTTPS need it. Default none.
    pub tls_certificate_file: Option<PathBuf>,
    /// The certificate's private key. Default none.
    pub tls_key_file: Option<PathBuf>,
    /// The most WebRTC viewers of one ring. Further viewers get HLS. Default 200.
    pub webrtc_viewers_max: u32,
    /// The folder of the recordings. Default: `video/recordings` in the data directory.
    pub recordings: Option<PathBuf>,
    /// Recordings are deleted after this many days; 0 keeps them. Default 180.
    pub retention_days: u32,
    /// Recording pauses while its disk has less free space than this, and the stream continues. Default 2 GiB.
    pub free_bytes_min: u64,
}

impl Default for VideoSettings {
    fn default() -> Self {
        Self {
            host: None,
            program: None,
            listen: Ipv4Addr::LOCALHOST.into(),
            webrtc_port: 8889,
            media_port: 8189,
            hls_port: 8888,
            playback_port: 9996,
            rtmp_port: 1935,
            hls_origin: None,
            tls_certificate_file: None,
            tls_key_file: None,
            webrtc_viewers_max: 200,
            recordings: None,
            retention_days: 180,
            free_bytes_min: 2 << 30,
        }
    }
}

/// The media server's public origins, each without a path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VideoOrigins {
    /// For WHIP and WHEP.
    pub webrtc: String,
    /// For HLS.
    pub hls: String,
    /// For recordings.
    pub playback: String,
    /// For RTMP.
    pub rtmp: String,
}

impl VideoSettings {
    /// `None` if there is no media server.
    #[must_use]
    pub fn origins(&self) -> Option<VideoOrigins> {
        let host = self.host.as_deref()?;
        let secure = if self.tls_certificate_file.is_some() {
            "s"
        } else {
            ""
        };
        let origin = |scheme: &str, port: u16| format!("{scheme}{secure}://{host}:{port}");
        Some(VideoOrigins {
            webrtc: origin("http", self.webrtc_port),
            hls: self
                .hls_origin
                .clone()
                .unwrap_or_else(|| origin("http", self.hls_port)),
            playback: origin("http", self.playback_port),
            rtmp: origin("rtmp", self.rtmp_port),
        })
    }

    /// The first invalid setting, and the rule that it breaks.
    pub(crate) fn violation(&self) -> Option<(&'static str, String)> {
        let is_host = |host: &str| host_of(&format!("{host}:1")).is_some();
        let is_origin = |origin: &str| {
            let authority = origin
                .strip_prefix("https://")
                .or(origin.strip_prefix("http://"));
            authority.and_then(host_of).is_some()
        };
        let mut ports = [
            self.webrtc_port,
            self.media_port,
            self.hls_port,
            self.playback_port,
            self.rtmp_port,
        ];
        ports.sort_unstable();
        let rules = [
            (
                "video.host",
                self.host.as_deref().is_none_or(is_host),
                "a host name or IP address, without a scheme or port",
            ),
            (
                "video.hls_origin",
                self.hls_origin.as_deref().is_none_or(is_origin),
                "an origin without a path, such as https://cdn.example.com",
            ),
            (
                "each port of [video]",
                ports[0] > 0 && ports.is_sorted_by(|one, next| one < next),
                "different from the others, and not 0",
            ),
            (
                "video.tls_certificate_file",
                self.tls_certificate_file.is_some() == self.tls_key_file.is_some(),
                "set together with video.tls_key_file",
            ),
            (
                "video.retention_days",
                self.retention_days <= RETENTION_DAYS_MAX,
                "at most 36,500",
            ),
        ];
        let (setting, _, rule) = rules.into_iter().find(|(_, is_valid, _)| !is_valid)?;
        Some((setting, rule.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_host(host: &str) -> VideoSettings {
        VideoSettings {
            host: Some(host.to_owned()),
            ..VideoSettings::default()
        }
    }

    #[test]
    fn a_host_cannot_add_to_a_content_security_policy() {
        for valid in ["video.example.com", "127.0.0.1", "[::1]"] {
            assert_eq!(with_host(valid).violation(), None, "{valid}");
        }
        for invalid in [
            "",
            "https://video.example.com",
            "video.example.com:8889",
            "a; script-src *",
            "*",
        ] {
            assert_eq!(
                with_host(invalid).violation().map(|it| it.0),
                Some("video.host"),
                "{invalid}"
            );
        }
    }

    #[test]
    fn a_certificate_makes_every_origin_secure() {
        let settings = VideoSettings {
            tls_certificate_file: Some("video.pem".into()),
            ..with_host("video.example.com")
        };
        let origins = settings.origins().expect("a host is set");
        assert_eq!(origins.webrtc, "https://video.example.com:8889");
        assert_eq!(origins.rtmp, "rtmps://video.example.com:1935");
        assert_eq!(VideoSettings::default().origins(), None);
    }
}
