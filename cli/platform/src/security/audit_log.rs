//! The node's audit log: logins, rejections and purchases, as JSON lines in dedicated files.
//!
//! ```text
//!   gateway ─tracing, target `audit`─► queue (bounded) ─► one thread ─► audit.log ─full─► audit.log.1 … .8
//! ```
//!
//! Bounds: [`FILES_MAX`] rotated files are kept besides the current one, each of about [`FILE_BYTES_MAX`]. Logging never blocks
//! on the disk: when the queue is full, records are dropped and counted, and the count is written once there is room.

use std::fs::{File, OpenOptions};
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::thread::Thread;
use std::time::Duration;

use data_pump::line_files::end_partial_line;
use gateway::{AUDIT_LOG, audit_line, is_operator_record};
use grid::jobs::{Job, JobSpec, Jobs};
use parking_lot::Mutex;
use tracing::{Event, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::Context;
use tracing_subscriber::registry::LookupSpan;

/// The size at which the file is rotated.
const FILE_BYTES_MAX: u64 = 16 << 20;
/// The number of rotated files kept; the oldest is deleted.
const FILES_MAX: u32 = 8;
/// The capacity of the queue.
const RECORDS_MAX: usize = 16_384;
/// How often the count of lost records is written again while that fails and no record arrives.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Records collect for this long after a write. Each purchase would otherwise wake the thread, and cost a write of its own.
/// An operator's record ends the pause.
const BATCH_PAUSE: Duration = Duration::from_millis(20);
/// How long an exiting process waits for its last records.
const EXIT_WAIT: Duration = Duration::from_secs(1);

/// There is no grace period, because every failure loses records.
static JOB: JobSpec = JobSpec::new(
    "audit_log",
    "writes audit.log",
    "free space, and make audit.log and its rotated files in the process's directory writable. Records are lost meanwhile, \
     and their number is logged afterwards",
)
.grace(Duration::ZERO)
.explained_by(&["disk_full"]);

static RECORDS: OnceLock<SyncSender<Vec<u8>>> = OnceLock::new();
static WRITER: OnceLock<Thread> = OnceLock::new();
static LOST: AtomicU64 = AtomicU64::new(0);
/// The thread holds this until it finds the queue empty.
static WRITING: Mutex<()> = Mutex::new(());

/// Formats and enqueues each record.
struct Records;

impl<S: Subscriber> Layer<S> for Records {
    fn on_event(&self, record: &Event<'_>, _: Context<'_, S>) {
        if let Some(records) = RECORDS.get()
            && records.try_send(audit_line(record)).is_err()
        {
            LOST.fetch_add(1, Ordering::Relaxed);
        }
        if is_operator_record(record)
            && let Some(writer) = WRITER.get()
        {
            writer.unpark();
        }
    }
}

/// The filter for audit records. It is not a closure, because a filter without a maximum level hint receives every trace event
/// of every library, thousands per request.
fn audit_targets() -> Targets {
    Targets::new().with_target(AUDIT_LOG, LevelFilter::INFO)
}

/// The tracing layer that collects audit records. They are discarded until [`open`] is called.
pub(crate) fn layer<S: Subscriber + for<'a> LookupSpan<'a>>() -> impl Layer<S> {
    Records.with_filter(audit_targets())
}

/// Starts writing records to `audit.log` in a node's directory. Call it once per process.
///
/// # Errors
/// If the file cannot be opened.
pub(crate) fn open(directory: &Path) -> io::Result<()> {
    let file = AuditFile::open(directory.join("audit.log"), FILE_BYTES_MAX)?;
    let (sender, records) = sync_channel(RECORDS_MAX);
    if RECORDS.set(sender).is_err() {
        return Err(io::Error::other("the audit log is already open"));
    }
    let job = Jobs::process().register(&JOB);
    std::thread::Builder::new()
        .name("audit-log".to_owned())
        .spawn(move || job.run_blocking(|| write_records(file, &records, &job)))
        .map(drop)
}

/// Waits for the records that are being collected. Call it before the process exits.
pub(crate) fn finish() {
    if WRITING.try_lock_for(EXIT_WAIT).is_none() {
        tracing::warn!("the last records of audit.log may be missing: check the disk");
    }
}

fn write_records(mut file: AuditFile, records: &Receiver<Vec<u8>>, job: &Job) {
    WRITER.get_or_init(std::thread::current);
    loop {
        let first = match records.recv_timeout(RETRY_PAUSE) {
            Ok(record) => record,
            Err(RecvTimeoutError::Timeout) if job.is_failing() => Vec::new(),
            Err(RecvTimeoutError::Timeout) => continue,
            Err(RecvTimeoutError::Disconnected) => return,
        };
        let _writing = WRITING.lock();
        for first in std::iter::once(first).chain(records.try_iter()) {
            job.working();
            let lost = LOST.swap(0, Ordering::Relaxed);
            // Flushing first keeps each retry from adding another count to the buffer.
            let written = file
                .writer
                .flush()
                .and_then(|()| write(&mut file, &first, records, lost));
            if job.report(written).is_none() {
                LOST.fetch_add(lost + u64::from(!first.is_empty()), Ordering::Relaxed);
            }
            std::thread::park_timeout(BATCH_PAUSE);
        }
    }
}

/// Writes the count of dropped records and the queued records, then flushes.
fn write(
    file: &mut AuditFile,
    first: &[u8],
    records: &Receiver<Vec<u8>>,
    lost: u64,
) -> io::Result<()> {
    if lost > 0 {
        let count = serde_json::json!({"event": "lost", "records": lost});
        file.line(format!("{count}\n").as_bytes())?;
    }
    file.line(first)?;
    for record in records.try_iter().take(RECORDS_MAX) {
        file.line(&record)?;
    }
    file.writer.flush()
}

struct AuditFile {
    path: PathBuf,
    writer: BufWriter<File>,
    bytes: u64,
    bytes_max: u64,
}

impl AuditFile {
    fn open(path: PathBuf, bytes_max: u64) -> io::Result<Self> {
        let mut file = OpenOptions::new()
            .create(true)
            .read(true)
            .append(true)
            .mode(0o600)
            .open(&path)?;
        // A full disk must not prevent a start.
        if let Err(error) = end_partial_line(&mut file) {
            tracing::warn!(%error, "the audit log's last line may be incomplete");
        }
        Ok(Self {
            bytes: file.metadata()?.len(),
            writer: BufWriter::new(file),
            path,
            bytes_max,
        })
    }

    fn line(&mut self, line: &[u8]) -> io::Result<()> {
        if self.bytes > 0 && self.bytes + line.len() as u64 > self.bytes_max {
            self.rotate()?;
        }
        self.writer.write_all(line)?;
        self.bytes += line.len() as u64;
        Ok(())
    }

    fn rotate(&mut self) -> io::Result<()> {
        self.writer.flush()?;
        let aside = |number: u32| self.path.with_extension(format!("log.{number}"));
        // Only the files before the first gap move. Otherwise each retry of a failed rotation would delete another old file.
        let gap = (1..FILES_MAX).find(|number| !aside(*number).exists());
        for number in (1..gap.unwrap_or(FILES_MAX)).rev() {
            std::fs::rename(aside(number), aside(number + 1))?;
        }
        match std::fs::rename(&self.path, aside(1)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            // An operator may have moved the file away.
            _ => {}
        }
        *self = Self::open(self.path.clone(), self.bytes_max)?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use tracing_subscriber::layer::SubscriberExt as _;

    use super::*;

    #[test]
    fn the_audit_layer_enables_no_level_below_info() {
        let highest = layer::<tracing_subscriber::Registry>().max_level_hint();
        assert_eq!(highest, Some(LevelFilter::INFO));
    }

    #[test]
    fn the_first_record_after_a_crash_has_its_own_line() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let path = folder.path().join("audit.log");
        std::fs::write(&path, "cut sho").expect("written");
        let mut file = AuditFile::open(path.clone(), 100).expect("a file");
        file.line(b"next\n").expect("written");
        drop(file);
        assert_eq!(std::fs::read(path).expect("read"), b"cut sho\nnext\n");
    }

    #[test]
    fn a_log_that_was_moved_away_is_created_again_and_no_old_file_is_lost() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let path = folder.path().join("audit.log");
        let mut file = AuditFile::open(path.clone(), 10).expect("a file");
        file.line(b"old\n").expect("written");
        file.rotate().expect("rotated");
        for _ in 0..FILES_MAX {
            std::fs::remove_file(&path).expect("removed");
            file.rotate().expect("rotated");
        }
        let old = std::fs::read(path.with_extension("log.2"));
        assert_eq!(old.expect("kept"), b"old\n");
    }

    #[test]
    fn full_files_are_rotated_and_the_oldest_is_deleted() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let path = folder.path().join("audit.log");
        let mut file = AuditFile::open(path.clone(), 10).expect("a file");
        for number in 0..2 * FILES_MAX {
            file.line(format!("line {number:03}\n").as_bytes())
                .expect("written");
        }
        file.writer.flush().expect("written");
        let text = |path: &Path| std::fs::read_to_string(path).expect("text");
        assert_eq!(text(&path), "line 015\n");
        assert_eq!(text(&path.with_extension("log.1")), "line 014\n");
        let oldest = path.with_extension(format!("log.{FILES_MAX}"));
        assert_eq!(text(&oldest), "line 007\n");
        let beyond = path.with_extension(format!("log.{}", FILES_MAX + 1));
        assert!(!beyond.exists());
        drop(file);
        let again = AuditFile::open(path, 100).expect("a file");
        assert_eq!(again.bytes, 9, "it goes on where it was");
    }

    #[test]
    fn a_record_is_one_line_of_json_whatever_its_fields_contain() {
        let (sender, records) = sync_channel(1);
        RECORDS.set(sender).expect("no other test opens the log");
        let (text, absent) = ("a\"\n", None::<&str>);
        tracing::subscriber::with_default(tracing_subscriber::registry().with(layer()), || {
            tracing::info!(target: AUDIT_LOG, text = text, shown = %text, absent, count = 2_u64);
        });
        let line = String::from_utf8(records.try_recv().expect("a record")).expect("UTF-8");
        let (start, fields) = line.split_once("\",").expect("fields");
        let time = start.strip_prefix(r#"{"timestamp":""#).expect("a time");
        assert!(time.parse::<jiff::Timestamp>().is_ok(), "{line}");
        let expected = r#""text":"a\"\n","shown":"a\"\n","count":2}"#;
        assert_eq!(fields.strip_suffix('\n'), Some(expected));
    }
}
