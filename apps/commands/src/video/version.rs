//! Finds the version of the installed MediaMTX, so that the operator learns at the start whether it is a tested one.

use std::fmt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use grid_config::VideoSettings;

/// The major and minor version that the tests run with.
const TESTED: (u32, u32) = (1, 17);
/// From this version on, an HLS viewer has a session that is bound to their IP address.
const HLS_SESSIONS_SINCE: (u32, u32) = (1, 18);
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(5);
const OUTPUT_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The major, minor and patch version, if it is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Version(Option<(u32, u32, u32)>);

/// Reads `v1.17.1`, with any suffix after a hyphen. A build without a version prints `v0.0.0`.
fn parse(text: &str) -> Option<(u32, u32, u32)> {
    let digits = text.trim().trim_start_matches('v').split('-').next()?;
    let mut parts = digits.split('.').map(|part| part.parse().ok());
    let version = (parts.next()??, parts.next()??, parts.next()??);
    (version != (0, 0, 0)).then_some(version)
}

fn printed_by(program: &Path) -> Option<(u32, u32, u32)> {
    let mut command = Command::new(program);
    command.arg("--version").stdin(Stdio::null());
    command.stdout(Stdio::piped()).stderr(Stdio::null());
    let (mut child, started) = (command.spawn().ok()?, Instant::now());
    while child.try_wait().ok()?.is_none() {
        if started.elapsed() > OUTPUT_TIMEOUT {
            child.kill().and_then(|()| child.wait()).ok();
            return None;
        }
        std::thread::sleep(OUTPUT_POLL_INTERVAL);
    }
    parse(str::from_utf8(&child.wait_with_output().ok()?.stdout).ok()?)
}

/// The builds of conda-forge print no version, but their environment has the file `conda-meta/mediamtx-VERSION-BUILD.json`.
fn recorded_by_conda(program: &Path) -> Option<(u32, u32, u32)> {
    let program = program.canonicalize().ok()?;
    let records = program.parent()?.with_file_name("conda-meta").read_dir();
    records
        .ok()?
        .flatten()
        .find_map(|record| parse(record.file_name().to_str()?.strip_prefix("mediamtx-")?))
}

impl Version {
    pub(super) fn of(program: &Path) -> Self {
        Self(printed_by(program).or_else(|| recorded_by_conda(program)))
    }

    /// `None` for a tested version.
    pub(super) fn warning(self, settings: &VideoSettings) -> Option<String> {
        let series = self.0.map(|(major, minor, _)| (major, minor));
        let tested = format!("{}.{}", TESTED.0, TESTED.1);
        let breaks_cdn = settings.hls_origin.is_some() && series >= Some(HLS_SESSIONS_SINCE);
        let advice = match breaks_cdn {
            true => "A CDN in video.hls_origin cannot serve its viewers: install",
            false => "Try the video before a sale, or install",
        };
        (series != Some(TESTED))
            .then(|| format!("{self} is not tested with Spacegrid. {advice} {tested}"))
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some((major, minor, patch)) => write!(f, "MediaMTX {major}.{minor}.{patch}"),
            None => f.write_str("MediaMTX of an unknown version"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_untested_version_is_named() {
        let warning = |printed, hls_origin: Option<&str>| {
            let settings = VideoSettings {
                hls_origin: hls_origin.map(str::to_owned),
                ..VideoSettings::default()
            };
            let warning = Version(parse(printed)).warning(&settings);
            warning.unwrap_or_default()
        };
        let cdn = Some("https://cdn.example.com");
        assert_eq!(warning("v1.17.1\n", cdn), "");
        assert_eq!(warning("1.17.1-hfc2019e_0.json", None), "");
        assert!(warning("v1.20.1", None).starts_with("MediaMTX 1.20.1 is not tested"));
        assert!(warning("v1.18.0", cdn).contains("video.hls_origin"));
        assert!(!warning("v1.16.2", cdn).contains("video.hls_origin"));
        for unknown in ["v0.0.0", "", "usage: mediamtx"] {
            assert!(warning(unknown, None).contains("unknown version"));
        }
    }
}
