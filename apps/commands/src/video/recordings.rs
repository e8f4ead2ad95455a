//! Writes the hash of each finished recording to the audit trail, and deletes expired recordings.
//!
//! A segment `SECONDS-MICROSECONDS.mp4` is finished when it is read-only, and logged when a `.sha256` file lies beside it. So
//! the work survives restarts and outages of the grid.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use cli_shared::api::Api;
use cli_shared::failure::Failure;
use cli_shared::private_file;
use grid::jobs::Job;
use jiff::Timestamp;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::{CHECK_PAUSE, ring_of};

const SEGMENT: &str = "mp4";
const MARKER: &str = "sha256";
/// A smaller segment has at most a header, and counts as empty.
const SEGMENT_BYTES_MIN: u64 = 2_048;
/// MediaMTX writes a segment's header and first frames as it creates the file.
const EMPTY_AGE_MAX: Duration = Duration::from_secs(5);
/// The pause after a failure, in multiples of [`CHECK_PAUSE`].
const FAILURE_PAUSES: u32 = 10;
const EXPIRY_PAUSE: Duration = Duration::from_secs(600);
const DAY_S: i64 = 86_400;

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path())
}

fn name(path: &Path) -> &str {
    path.file_name()
        .and_then(|name| name.to_str())
        .unwrap_or_default()
}

fn ring_folders(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    entries(folder).filter(|path| ring_of(name(path)).is_some())
}

/// `None` if the file is no segment.
fn start_of(file: &Path) -> Option<Timestamp> {
    let (seconds, micros) = name(file).strip_suffix(".mp4")?.split_once('-')?;
    let nanos = micros.parse::<i32>().ok()?.checked_mul(1_000)?;
    Timestamp::new(seconds.parse().ok()?, nanos).ok()
}

/// A ring's segments without a hash, oldest first. Removes the markers of expired segments.
fn unlogged(ring_folder: &Path) -> Vec<PathBuf> {
    let mut segments = Vec::new();
    for file in entries(ring_folder) {
        if start_of(&file).is_some() && !file.with_extension(MARKER).exists() {
            segments.push(file);
        } else if file.extension().is_some_and(|it| it == MARKER)
            && !file.with_extension(SEGMENT).exists()
        {
            // A marker that stays does no harm.
            let _ = fs::remove_file(&file);
        }
    }
    segments.sort_unstable();
    segments
}

/// Marks the segments that a killed MediaMTX left open as finished. Call it only while none is running.
pub(super) fn finish_abandoned(folder: &Path) {
    for file in ring_folders(folder).flat_map(|ring| unlogged(&ring)) {
        let finished = fs::metadata(&file).and_then(|metadata| {
            let mut permissions = metadata.permissions();
            permissions.set_readonly(true);
            fs::set_permissions(&file, permissions)
        });
        if let Err(error) = finished {
            tracing::warn!(file = %file.display(), %error, "a recording cannot be made read-only, so it gets no hash");
        }
    }
}

/// Deletes the segments that began before `before_s`, and tries all of them despite an error.
fn delete_before(folder: &Path, before_s: i64) -> io::Result<()> {
    let files = ring_folders(folder).flat_map(|ring| entries(&ring));
    let expired =
        files.filter(|file| start_of(file).is_some_and(|start| start.as_second() < before_s));
    expired.map(fs::remove_file).fold(Ok(()), Result::and)
}

/// Zero days keep all recordings.
pub(super) async fn keep_expiring(
    folder: &Path,
    retention_days: u32,
    api: &Api,
    job: &Job,
) -> Infallible {
    loop {
        // The grid may start later than this process.
        tokio::time::sleep(
            job.retry_pause(EXPIRY_PAUSE)
                .unwrap_or(CHECK_PAUSE * FAILURE_PAUSES),
        )
        .await;
        if retention_days == 0 {
            job.idle();
        } else if cli_platform::common::grid_time::learn_from(api).await {
            let before_s = grid::time::now_utc().as_second() - i64::from(retention_days) * DAY_S;
            job.report(delete_before(folder, before_s));
        } else {
            job.failed("no gateway tells the grid's time, so no recording expires: start or upgrade the grid");
            continue;
        }
        tokio::time::sleep(EXPIRY_PAUSE).await;
    }
}

/// The SHA-256 of a file in hexadecimal digits, and its size.
pub(crate) fn hash_file(path: &Path) -> io::Result<(String, u64)> {
    let (mut file, mut hash, mut bytes) = (File::open(path)?, Sha256::new(), 0);
    let mut buffer = vec![0; 1 << 16];
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok((hex::encode(hash.finalize()), bytes)),
            count => {
                hash.update(&buffer[..count]);
                bytes += count as u64;
            }
        }
    }
}

/// Returns whether the segment needs no further attempt.
async fn log(api: &Api, ring_folder: &Path, file: &Path) -> anyhow::Result<bool> {
    let (Some((sale_id, ring)), Some(started_at), Ok(metadata)) = (
        ring_of(name(ring_folder)),
        start_of(file),
        fs::metadata(file),
    ) else {
        return Ok(true);
    };
    let is_finished = metadata.permissions().readonly();
    // A crash or a full disk can cut a header off, and MediaMTX then serves no clip that overlaps that segment.
    let is_old = metadata
        .modified()?
        .elapsed()
        .is_ok_and(|age| age > EMPTY_AGE_MAX);
    if metadata.len() < SEGMENT_BYTES_MIN && (is_finished || is_old) {
        fs::remove_file(file)?;
        return Ok(true);
    }
    if !is_finished {
        return Ok(false);
    }
    let path = file.to_owned();
    let (sha256, bytes) = tokio::task::spawn_blocking(move || hash_file(&path)).await??;
    let whole_ms = |at: Timestamp| Timestamp::from_millisecond(at.as_millisecond());
    let ended_at = Timestamp::try_from(metadata.modified()?)?.max(started_at);
    let body = json!({
        "sale_id": sale_id, "ring": ring, "file": name(file), "bytes": bytes, "sha256": sha256,
        "started_at": whole_ms(started_at)?, "ended_at": whole_ms(ended_at)?,
    });
    let key = format!("{sale_id}-{ring}-{started_at}");
    match api
        .post::<Value>("/v1/saleroom/log-recording", &body, Some(&key))
        .await
    {
        Ok(_) => private_file::replace(
            &file.with_extension(MARKER),
            format!("{sha256}  {}\n", name(file)).as_bytes(),
        )?,
        Err(error) if Failure::is_not_found(&error) => {
            tracing::warn!(file = %file.display(), "a recording gets no hash, because its sale does not exist");
        }
        Err(error) => return Err(error),
    }
    Ok(true)
}

#[derive(Debug)]
pub(super) struct Recordings<'a> {
    folder: &'a Path,
    /// The rings without pending segments, with their folders' modification times. They are skipped until those change.
    settled: BTreeMap<PathBuf, SystemTime>,
}

impl<'a> Recordings<'a> {
    pub(super) const fn new(folder: &'a Path) -> Self {
        Self {
            folder,
            settled: BTreeMap::new(),
        }
    }

    async fn log_ring(&mut self, api: &Api, ring_folder: PathBuf) -> anyhow::Result<()> {
        let modified = fs::metadata(&ring_folder)?.modified()?;
        if self.settled.get(&ring_folder) == Some(&modified) {
            return Ok(());
        }
        // A further change within the same tick of the file system's clock would go unnoticed.
        let mut is_settled = modified.elapsed().is_ok_and(|age| age > CHECK_PAUSE);
        for file in unlogged(&ring_folder) {
            is_settled &= log(api, &ring_folder, &file).await?;
        }
        // Removal succeeds only once all recordings in the folder have expired.
        if is_settled && fs::remove_dir(&ring_folder).is_err() {
            self.settled.insert(ring_folder, modified);
        } else {
            self.settled.remove(&ring_folder);
        }
        Ok(())
    }

    pub(super) async fn keep_logging(mut self, api: &Api, job: &Job) -> Infallible {
        loop {
            let (mut pause, mut outcome) = (CHECK_PAUSE, Ok(()));
            for ring_folder in ring_folders(self.folder) {
                if let Err(error) = self.log_ring(api, ring_folder).await {
                    outcome = Err(error);
                    pause = CHECK_PAUSE * FAILURE_PAUSES;
                }
            }
            job.report(outcome);
            tokio::time::sleep(pause).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_segments_from_before_the_cutoff_are_deleted() {
        let folder = tempfile::tempdir().unwrap();
        let ring = folder
            .path()
            .join(format!("{}_1", uuid::Uuid::from_u128(7)));
        fs::create_dir(&ring).unwrap();
        let files = ["99-000001.mp4", "100-000000.mp4", "notes.txt"].map(|name| ring.join(name));
        files.iter().for_each(|file| fs::write(file, "").unwrap());
        delete_before(folder.path(), 100).unwrap();
        assert_eq!(files.map(|file| file.exists()), [false, true, true]);
    }
}
