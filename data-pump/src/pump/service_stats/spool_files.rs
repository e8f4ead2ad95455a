//! Spool files: a gateway's records that wait for the database, and their handover to a node that keeps running.
//!
//! A closed file is named `UUID.jsonl`, and never changes. Writing its records is idempotent, so it can move to the same folder of any
//! node, also by hand. Its sender deletes it only after the receiver has synced it.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use async_recursion::async_recursion;
use grid::jobs::{Job, JobSpec};
use grid::{Router, RoutingClient, SpoolError};
use processing_unit::Platform;
use tokio::sync::watch;
use uuid::Uuid;

/// The folder, in a node's or gateway's directory, with purchase records.
pub const PURCHASE_LOG_DIR: &str = "purchases";
/// The folder with the request statistics of processes that have stopped.
pub const STATISTICS_DIR: &str = "statistics";
pub const FOLDERS: [&str; 2] = [STATISTICS_DIR, PURCHASE_LOG_DIR];
/// The file that is being appended to.
pub const CURRENT_FILE: &str = "present.jsonl";
/// Advice to the operator for files that could not be handed over.
pub const MOVE_BY_HAND: &str = "move the files into the folder of the same name on a running node";

/// A folder takes no more records beyond these limits.
const FOLDER_BYTES_MAX: u64 = 4 << 30;
const FOLDER_FILES_MAX: usize = 10_000;
/// A standalone gateway hands over the files that have waited this long. Its disk may vanish with it, and its stop is too short
/// for a large backlog.
const HANDOVER_INTERVAL: Duration = Duration::from_secs(30);
/// The total timeout, the retry count and the pause between retries for the handover at shutdown.
const STOP_WAIT: Duration = Duration::from_secs(4);
const STOP_RETRIES_MAX: u32 = 8;
const STOP_PAUSE: Duration = Duration::from_millis(200);

pub static HANDOVER: JobSpec = JobSpec::new(
    "handover",
    "hands undelivered files to the nodes that stay",
    "start the nodes that are down, and check the named nodes' disks; or bring the database back",
);

/// Runs file operations on the blocking pool. On the async thread, a hung disk would stop the whole process.
pub async fn blocking_io<T: Send + 'static>(
    path: &Path,
    work: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    let path = path.to_owned();
    tokio::task::spawn_blocking(move || work(&path)).await?
}

fn path_of(folder: &Path, id: Uuid) -> PathBuf {
    folder.join(format!("{id}.jsonl"))
}

/// A missing file or folder is no error: the uploader and a handover work on the same files.
fn ignore_not_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// Closes the current file, if there is one.
pub fn rotate(folder: &Path) -> io::Result<()> {
    ignore_not_found(fs::rename(
        folder.join(CURRENT_FILE),
        path_of(folder, Uuid::new_v4()),
    ))
    .map(drop)
}

pub fn remove(path: &Path) -> io::Result<()> {
    ignore_not_found(fs::remove_file(path)).map(drop)
}

pub fn closed_files(folder: &Path) -> io::Result<Vec<(Uuid, PathBuf)>> {
    let mut closed = Vec::new();
    for file in ignore_not_found(fs::read_dir(folder))?
        .into_iter()
        .flatten()
    {
        let path = file?.path();
        let name = path
            .file_name()
            .and_then(|name| name.to_str()?.strip_suffix(".jsonl"));
        if let Some(id) = name.and_then(|name| Uuid::try_parse(name).ok()) {
            closed.push((id, path));
        }
    }
    Ok(closed)
}

pub fn is_full(folder: &Path) -> io::Result<bool> {
    let (mut files, mut bytes) = (0, 0);
    for file in fs::read_dir(folder)? {
        files += 1;
        bytes += ignore_not_found(file?.metadata())?.map_or(0, |found| found.len());
    }
    Ok(files >= FOLDER_FILES_MAX || bytes > FOLDER_BYTES_MAX)
}

/// Adds a closed file, atomically and durably.
pub(super) fn create(folder: &Path, id: Uuid, content: &[u8]) -> io::Result<()> {
    create_via_temp_file(folder, id, content, "own.part")
}

/// Each writer has one name for its partial file, so that crashes leave no more than one.
fn create_via_temp_file(
    folder: &Path,
    id: Uuid,
    content: &[u8],
    temp_file: &str,
) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    if is_full(folder)? {
        return Err(io::Error::other("the folder is at its size limit"));
    }
    let temp_file = folder.join(temp_file);
    let mut file = File::options()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o600)
        .open(&temp_file)?;
    if let Err(error) = file.write_all(content).and_then(|()| file.sync_all()) {
        return remove(&temp_file).and(Err(error));
    }
    fs::rename(temp_file, path_of(folder, id))?;
    File::open(folder)?.sync_all()?;
    File::open(folder.join(".."))?.sync_all()
}

/// Stores another process's file in a node's directory. The payload is a line `FOLDER/UUID`, and then the content.
pub fn store(directory: &Path, payload: &[u8]) -> io::Result<()> {
    let (name, id, content) =
        parse(payload).ok_or_else(|| io::Error::other("it knows no such spool file"))?;
    let folder = directory.join(name);
    create_via_temp_file(&folder, id, content, "received.part")
        .map_err(|error| io::Error::other(format!("{}: {error}", folder.display())))
}

fn parse(payload: &[u8]) -> Option<(&str, Uuid, &[u8])> {
    let end = payload.iter().position(|byte| *byte == b'\n')?;
    let (name, id) = str::from_utf8(&payload[..end]).ok()?.split_once('/')?;
    let id = Uuid::try_parse(id).ok()?;
    FOLDERS
        .contains(&name)
        .then(|| (name, id, &payload[end + 1..]))
}

/// A closed file: its folder's name and its ID.
type SpoolFile = (&'static str, Uuid);

async fn list(directory: &Path) -> Result<BTreeSet<SpoolFile>, SpoolError> {
    let mut all = BTreeSet::new();
    for name in FOLDERS {
        let folder = directory.join(name);
        let files = blocking_io(&folder, closed_files)
            .await
            .map_err(|error| file_error(&folder, &error))?;
        all.extend(files.into_iter().map(|(id, _)| (name, id)));
    }
    Ok(all)
}

fn file_error(path: &Path, error: &io::Error) -> SpoolError {
    SpoolError::Failed(format!("{}: {error}", path.display()))
}

/// Moves files to other nodes. An unreadable file does not block the others.
async fn send(
    client: &Router,
    directory: &Path,
    files: BTreeSet<SpoolFile>,
) -> Result<(), SpoolError> {
    let mut outcome = Ok(());
    for (name, id) in files {
        let path = path_of(&directory.join(name), id);
        let content = ignore_not_found(tokio::fs::read(&path).await).unwrap_or_else(|error| {
            outcome = Err(file_error(&path, &error));
            None
        });
        let Some(content) = content else { continue };
        let payload = [format!("{name}/{id}\n").into_bytes(), content].concat();
        match client.send_spool_file(payload.into()).await {
            Ok(()) => blocking_io(&path, remove)
                .await
                .map_err(|error| file_error(&path, &error))?,
            // The files stay, for a database that the grid may get later.
            Err(SpoolError::NoDatabase) => break,
            Err(error) => return Err(error),
        }
    }
    outcome
}

/// Moves all closed files of a process's directory to other nodes, unless the grid has no database.
#[async_recursion]
pub async fn hand_over(client: &Router, directory: &Path) -> Result<(), SpoolError> {
    send(client, directory, list(directory).await?).await
}

/// Like [`hand_over`], with retries for a few seconds. It logs a failure.
#[async_recursion]
pub async fn hand_over_at_stop(client: &Router, directory: &Path) {
    let retrying = async {
        for _ in 0..STOP_RETRIES_MAX {
            if hand_over(client, directory).await.is_ok() {
                return Ok(());
            }
            tokio::time::sleep(STOP_PAUSE).await;
        }
        hand_over(client, directory).await
    };
    let error = match tokio::time::timeout(STOP_WAIT, retrying).await {
        Ok(Ok(())) => return,
        Ok(Err(error)) => error.to_string(),
        Err(_) => "the time limit has passed".to_owned(),
    };
    tracing::error!(
        error, directory = %directory.display(),
        "the folders `purchases` and `statistics` keep records that the database lacks; unless this process serves again, {MOVE_BY_HAND}"
    );
}

/// Hands over a standalone gateway's waiting files, until `stop`.
pub(super) async fn hand_over_periodically(
    client: RoutingClient<Platform>,
    directory: PathBuf,
    mut stop: watch::Receiver<bool>,
    job: Job,
) {
    let handing_over = async {
        loop {
            // A file that is uploaded during the pause is skipped.
            let files = list(&directory).await;
            job.set_backlog(files.as_ref().map_or(0, BTreeSet::len) as u64);
            tokio::time::sleep(HANDOVER_INTERVAL).await;
            job.report(match files {
                Ok(files) => send(&client, &directory, files).await,
                Err(error) => Err(error),
            });
        }
    };
    tokio::select! {
        _ = stop.wait_for(|stop| *stop) => {}
        () = handing_over => {}
    }
    job.finish();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_file_that_is_sent_twice_is_stored_once_under_its_id() {
        let node = tempfile::tempdir().expect("temporary directory");
        let (folder, id) = (node.path().join(PURCHASE_LOG_DIR), Uuid::from_u128(7));
        fs::create_dir(&folder).expect("made");
        fs::write(folder.join("received.part"), "left by a crash").expect("written");
        assert!(closed_files(&folder).expect("listed").is_empty());
        for _ in 0..2 {
            store(node.path(), format!("purchases/{id}\na\nb\n").as_bytes()).expect("stored");
        }
        assert_eq!(
            list(node.path()).await,
            Ok(BTreeSet::from([(PURCHASE_LOG_DIR, id)]))
        );
        assert_eq!(
            fs::read_to_string(path_of(&folder, id)).expect("text"),
            "a\nb\n"
        );
        assert_eq!(fs::read_dir(&folder).expect("a folder").count(), 1);
    }

    #[test]
    fn a_node_rejects_other_names_and_files_beyond_its_limit() {
        let node = tempfile::tempdir().expect("temporary directory");
        let (folder, id) = (node.path().join(STATISTICS_DIR), Uuid::from_u128(7));
        for payload in [
            format!("wal/{id}\n"),
            format!("purchases/{id}"),
            "purchases/present\n".to_owned(),
        ] {
            assert!(store(node.path(), payload.as_bytes()).is_err(), "{payload}");
        }
        assert_eq!(fs::read_dir(node.path()).expect("a folder").count(), 0);
        fs::create_dir(&folder).expect("made");
        let sparse = File::create(folder.join(CURRENT_FILE)).expect("made");
        sparse.set_len(FOLDER_BYTES_MAX + 1).expect("resized");
        let error = store(node.path(), format!("statistics/{id}\n").as_bytes()).expect_err("full");
        assert!(error.to_string().contains("size limit"), "{error}");
    }
}
