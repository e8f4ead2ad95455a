//! Runs MediaMTX for the live sales of a grid.
//!
//! ```text
//!   clerk ─WHIP, RTMP─► MediaMTX ─WHEP, HLS, clips─► viewers
//!                        │    └─► recordings ─► [`recordings`] hashes them ─► a gateway ─► the audit trail
//!                        ├─► [`access`] checks each key and clip ────────────► a gateway
//!                        └─► [`streams`] counts viewers, and stops a stream after its sale
//! ```
//!
//! The grid does not depend on any of this: if the media server fails, only the video stops.

mod access;
pub(crate) mod command;
mod configuration;
pub(crate) mod local;
mod process;
mod recordings;
mod streams;
mod version;

use std::convert::Infallible;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use cli_platform::status::jobs::keep_writing;
use cli_platform::supervise::free_ports;
use cli_shared::api::Api;
use cli_shared::data_dir::DataDir;
use cli_shared::failure::Failure;
use grid::jobs::{Job, JobSpec, Jobs};
use grid_config::VideoSettings;
use uuid::Uuid;

use configuration::Configuration;
use recordings::Recordings;
pub(crate) use recordings::hash_file;
use streams::Streams;
use version::Version;

const PROGRAM: &str = "mediamtx";
/// A publisher with this query parameter gives way to any other.
pub(crate) const PLACEHOLDER_PARAMETER: &str = "placeholder";
/// The pause between two checks of the streams, the free space and the finished recordings.
const CHECK_PAUSE: Duration = Duration::from_secs(1);
/// With production's settings, a copy would take its ports, and mark its recordings as finished and logged.
const NO_STAGING: &str =
    "a staging copy has no video, because its media server could change production's recordings";

static JOB: JobSpec = JobSpec::new(
    "video",
    "runs the media server and records its streams",
    "correct [video] or free space for the recordings, as the error says; the job resumes automatically, and bidding is not \
     affected (docs/operating/video.md)",
);

/// The folder of the recordings, which has a subfolder for each ring.
pub(crate) fn recordings_folder(settings: &VideoSettings, data_dir: &DataDir) -> PathBuf {
    let default = || data_dir.path().join("video/recordings");
    settings.recordings.clone().unwrap_or_else(default)
}

/// The sale and the ring of a stream's name, `SALE_RING`. Each ring has only one valid spelling.
fn ring_of(path: &str) -> Option<(Uuid, u32)> {
    let (sale_id, ring) = path.split_once('_')?;
    let (sale_id, ring) = (sale_id.parse().ok()?, ring.parse().ok()?);
    (path == format!("{sale_id}_{ring}")).then_some((sale_id, ring))
}

fn find_on_path(program: &str) -> Option<PathBuf> {
    let folders = std::env::var_os("PATH")?;
    let mut paths = std::env::split_paths(&folders).map(|folder| folder.join(program));
    paths.find(|path| path.is_file())
}

fn find_program(named: Option<&Path>) -> Result<PathBuf, Failure> {
    let found = match named {
        Some(named) => Some(named.to_owned()).filter(|path| path.is_file()),
        None => find_on_path(PROGRAM),
    };
    found.and_then(|path| std::path::absolute(path).ok()).ok_or_else(|| {
        let place = named.map_or("on the PATH".to_owned(), |path| format!("at {}", path.display()));
        Failure::Usage(format!(
            "MediaMTX is not {place}. Install it as docs/operating/video.md describes, or set video.program"
        ))
    })
}

/// A media server that is ready to run.
#[derive(Debug)]
pub(crate) struct MediaServer {
    program: PathBuf,
    version: Version,
    folder: PathBuf,
    /// Holds the configuration, which must stay writable when a separate disk for the recordings is full.
    state_folder: PathBuf,
    data_dir: PathBuf,
    settings: VideoSettings,
}

impl MediaServer {
    /// # Errors
    /// For a staging copy, if MediaMTX is not installed, or if the folder of the recordings cannot be created.
    pub(crate) fn new(settings: VideoSettings, data_dir: &DataDir) -> anyhow::Result<Self> {
        if let Ok(Some(file)) = data_dir.read()
            && grid_core::restore::is_staging_id(file.grid_id.as_u128())
        {
            return Err(Failure::refused("staging_copy", NO_STAGING.to_owned()).into());
        }
        let program = find_program(settings.program.as_deref())?;
        let folder = std::path::absolute(recordings_folder(&settings, data_dir))?;
        let state_folder = std::path::absolute(data_dir.path().join("video"))?;
        for folder in [&folder, &state_folder] {
            std::fs::create_dir_all(folder)
                .with_context(|| format!("cannot create {}", folder.display()))?;
        }
        Ok(Self {
            version: Version::of(&program),
            program,
            folder,
            state_folder,
            data_dir: data_dir.path().to_owned(),
            settings,
        })
    }

    /// `None` if the installed version is a tested one.
    pub(crate) fn version_warning(&self) -> Option<String> {
        self.version.warning(&self.settings)
    }

    /// The file with the process ID of MediaMTX.
    pub(crate) fn pid_file(&self) -> PathBuf {
        self.state_folder.join("mediamtx.pid")
    }

    /// Runs MediaMTX, and restarts it when it fails. Dropping the future stops it.
    ///
    /// # Errors
    /// If it cannot be set up.
    pub(crate) async fn run(&self, api: Api) -> anyhow::Result<Infallible> {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
        let control = SocketAddr::from((Ipv4Addr::LOCALHOST, self.control_port()?));
        let streams = Streams::new(control, self.settings.webrtc_viewers_max)?;
        let addresses = (listener.local_addr()?, control);
        let configuration = Configuration::new(&self.settings, &self.state_folder, addresses)?;
        let jobs = Jobs::default();
        let [server, control_api, disk, hashes] =
            ["MediaMTX", "control API", "disk", "hashes"].map(|part| jobs.register_for(&JOB, part));
        let [ended_sales, retention] =
            ["ended sales", "retention"].map(|part| jobs.register_for(&JOB, part));
        let is_recording = self.check_space(true).is_ok();
        configuration.write(is_recording)?;
        tokio::select! {
            error = access::serve(listener, &api, &streams) => Err(error),
            never = streams.keep_polling(&control_api) => Ok(never),
            never = streams.stop_streams_of_ended_sales(&api, &ended_sales) => Ok(never),
            never = process::keep_running(self, &configuration.file, &server) => Ok(never),
            never = self.guard_disk(&configuration, is_recording, &disk) => Ok(never),
            never = Recordings::new(&self.folder).keep_logging(&api, &hashes) => Ok(never),
            never = recordings::keep_expiring(&self.folder, self.settings.retention_days, &api, &retention) => Ok(never),
            never = keep_writing(&jobs, &self.data_dir) => Ok(never),
        }
    }

    /// A free port for MediaMTX's control API. Its other ports are still free too, so they are excluded.
    fn control_port(&self) -> anyhow::Result<u16> {
        let settings = &self.settings;
        let taken = [
            settings.webrtc_port,
            settings.media_port,
            settings.hls_port,
            settings.playback_port,
            settings.rtmp_port,
        ];
        let mut free = free_ports(taken.len() + 1)?.into_iter();
        free.find(|port| !taken.contains(port))
            .context("there is no free port")
    }

    /// Recording resumes only with a margin, so that it does not stop and start every second.
    fn check_space(&self, is_recording: bool) -> anyhow::Result<()> {
        let required = self.settings.free_bytes_min;
        let required = if is_recording {
            required
        } else {
            required.saturating_add(required / 4)
        };
        let folder = self.folder.display();
        let disk = rustix::fs::statvfs(&self.folder)
            .with_context(|| format!("recording is paused, because {folder} is unusable"))?;
        anyhow::ensure!(
            disk.f_bavail.saturating_mul(disk.f_frsize) >= required,
            "recording is paused, because {folder} has less free space than video.free_bytes_min"
        );
        Ok(())
    }

    /// The grid's log may be on the same disk, so recordings must never fill it.
    async fn guard_disk(
        &self,
        configuration: &Configuration,
        mut is_recording: bool,
        job: &Job,
    ) -> Infallible {
        loop {
            tokio::time::sleep(CHECK_PAUSE).await;
            let mut outcome = self.check_space(is_recording);
            if outcome.is_ok() != is_recording {
                match configuration.write(!is_recording) {
                    Ok(()) => is_recording = !is_recording,
                    Err(error) => outcome = Err(error),
                }
            }
            job.report(outcome);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ring_has_one_name() {
        let sale_id = Uuid::from_u128(0xab);
        assert_eq!(ring_of(&format!("{sale_id}_2")), Some((sale_id, 2)));
        for other in [
            format!("{sale_id}_02"),
            format!("{sale_id:X}_2"),
            format!("{sale_id}_2/.."),
            sale_id.to_string(),
        ] {
            assert_eq!(ring_of(&other), None, "{other}");
        }
    }
}
