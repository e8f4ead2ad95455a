//! The purchase log: records each purchase, return and transfer with its user, IP address and outcome, including rejections.
//!
//! ```text
//!   gateway ─► its spool file ─► this node's pump, or any node's ─► the table `purchases`
//! ```
//!
//! The records bypass the Raft log, because IP addresses should be kept for a year and not for ever. They are spooled to files,
//! so a database outage loses none, and a killed process loses only the last second.
//!
//! Invariant: the file's ID and the line number identify a record, so repeated writes store it only once.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufRead, BufReader, Write};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sqlx::PgConnection;
use tokio::sync::watch;
use uuid::Uuid;

use super::connections::WRITE_WAIT;
use super::error::{WriteError, WriterFailure};
use super::partition_writer::settle;
use super::service_stats::DatabaseRoute;
use super::shared::{Shared, acquire};

/// How often records are appended to the spool file and sent.
const PERIOD: Duration = Duration::from_secs(1);
/// How long a shutdown waits for the last records to be written.
const LAST_WAIT: Duration = Duration::from_secs(2);
/// The most records in one transaction or one message to a node.
const RECORDS_MAX: usize = 1_000;
/// The longest names of an operation and an outcome, in bytes.
const NAME_BYTES_MAX: usize = 64;
/// The size limit of all spool files, in bytes. Beyond it, new records are dropped and an error is logged.
const WAITING_BYTES_MAX: u64 = 4 << 30;
/// While older files are still unsent, the current file is rotated only at this size.
const FILE_BYTES_MAX: u64 = 16 << 20;
/// The file that is being written.
const PRESENT: &str = "present.jsonl";

/// One record of the purchase log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Purchase {
    /// The time of the request, in milliseconds since the Unix epoch.
    pub at_ms: i64,
    /// The requested operation, such as `check_out`.
    pub operation: String,
    /// The caller's user ID.
    pub person: Uuid,
    /// The caller's IP address.
    pub address: IpAddr,
    /// The event that the request was for.
    pub event_id: Uuid,
    /// The ID of the hold, order or ticket.
    pub subject: Uuid,
    /// `ok`, or the rejection's error code.
    pub outcome: String,
    /// The number of identical rejections that this record counts; 1 for a success.
    #[serde(default = "once", skip_serializing_if = "is_once")]
    pub times: u32,
}

const fn once() -> u32 {
    1
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde wants it so")]
const fn is_once(times: &u32) -> bool {
    *times == 1
}

impl Purchase {
    fn is_plausible(&self) -> bool {
        let is_name = |text: &str| {
            let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte == b'_';
            !text.is_empty() && text.len() <= NAME_BYTES_MAX && text.bytes().all(is_plain)
        };
        is_name(&self.operation) && is_name(&self.outcome)
    }
}

/// A batch of consecutive records from one spool file.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Records {
    file: Uuid,
    first_line: u32,
    purchases: Vec<Purchase>,
}

impl Records {
    /// Whether the batch is within the limits that a real gateway observes.
    pub(super) fn are_plausible(&self) -> bool {
        self.purchases.len() <= RECORDS_MAX && self.purchases.iter().all(Purchase::is_plausible)
    }
}

/// The folder of spool files, which hold records until they are in the database.
#[derive(Clone, Debug)]
struct SpoolFolder {
    folder: PathBuf,
}

impl SpoolFolder {
    /// Appends records to the current file. Returns the number dropped because the spool is full.
    fn add(&self, purchases: &[Purchase]) -> io::Result<usize> {
        if purchases.is_empty() {
            return Ok(0);
        }
        fs::create_dir_all(&self.folder)?;
        if self.bytes()? > WAITING_BYTES_MAX {
            return Ok(purchases.len());
        }
        let present = self.folder.join(PRESENT);
        let file = OpenOptions::new().create(true).append(true).open(present);
        let mut lines = Vec::new();
        for purchase in purchases {
            serde_json::to_writer(&mut lines, purchase)?;
            lines.push(b'\n');
        }
        file?.write_all(&lines)?;
        Ok(0)
    }

    fn bytes(&self) -> io::Result<u64> {
        let files = fs::read_dir(&self.folder)?;
        files.map(|file| Ok(file?.metadata()?.len())).sum()
    }

    /// Rotates the current file and returns all closed files. If closed files exist already, rotates only at `FILE_BYTES_MAX`.
    fn close(&self) -> io::Result<Vec<(Uuid, PathBuf)>> {
        let mut closed = self.closed()?;
        let present = self.folder.join(PRESENT);
        let length = fs::metadata(&present).map(|present| present.len());
        let is_due = |length: &u64| closed.is_empty() || *length >= FILE_BYTES_MAX;
        if length.ok().filter(is_due).is_some() {
            let id = Uuid::new_v4();
            let path = self.folder.join(format!("{id}.jsonl"));
            fs::rename(present, &path)?;
            closed.push((id, path));
        }
        Ok(closed)
    }

    fn closed(&self) -> io::Result<Vec<(Uuid, PathBuf)>> {
        let mut closed = Vec::new();
        let files = match fs::read_dir(&self.folder) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(closed),
            files => files?,
        };
        for file in files {
            let path = file?.path();
            let name = path.file_stem().and_then(|name| name.to_str());
            if let Some(id) = name.and_then(|name| Uuid::try_parse(name).ok()) {
                closed.push((id, path));
            }
        }
        Ok(closed)
    }
}

/// Reads a batch from a closed file, starting at `first_line`. A killed process may have left the last line incomplete.
fn read(path: &Path, file: Uuid, first_line: u32) -> io::Result<Records> {
    let lines = BufReader::new(File::open(path)?).lines();
    let lines = lines.skip(first_line as usize).take(RECORDS_MAX);
    let mut purchases = Vec::new();
    for line in lines {
        match serde_json::from_str(&line?) {
            Ok(purchase) => purchases.push(purchase),
            Err(_) => break,
        }
    }
    Ok(Records {
        file,
        first_line,
        purchases,
    })
}

/// Spools and sends records until `stop`, then flushes the rest. `take` returns the records since its previous call.
pub(super) async fn keep_purchases(
    way: DatabaseRoute,
    mut stop: watch::Receiver<bool>,
    folder: PathBuf,
    take: impl Fn() -> Vec<Purchase>,
) {
    let waiting = SpoolFolder { folder };
    loop {
        let is_stopping = tokio::select! {
            _ = stop.wait_for(|stop| *stop) => true,
            () = tokio::time::sleep(PERIOD) => false,
        };
        match waiting.add(&take()) {
            Ok(0) => {}
            Ok(lost) => tracing::error!(
                lost,
                "the purchase log has no room while the database is away"
            ),
            Err(error) => tracing::error!(%error, "the purchase log cannot be written"),
        }
        let wait = if is_stopping { LAST_WAIT } else { WRITE_WAIT };
        let sending = tokio::time::timeout(wait, send(&way, &waiting));
        if let Ok(Err(error)) = sending.await {
            tracing::error!(%error, "the purchase log cannot be read");
        }
        if is_stopping {
            return;
        }
    }
}

/// Sends the closed files to the database and deletes each one that is complete. Stops at the first failed write.
async fn send(way: &DatabaseRoute, waiting: &SpoolFolder) -> io::Result<()> {
    for (file, path) in waiting.close()? {
        let mut line = 0;
        loop {
            let records = read(&path, file, line)?;
            if records.purchases.is_empty() {
                break;
            }
            line += u32::try_from(records.purchases.len()).unwrap_or(u32::MAX);
            if !way.write_purchases(&records).await {
                return Ok(());
            }
        }
        fs::remove_file(&path)?;
    }
    Ok(())
}

impl DatabaseRoute {
    /// Returns whether all records were written.
    async fn write_purchases(&self, records: &Records) -> bool {
        match self {
            Self::Pump(shared) => {
                let written = write_records(shared, records).await;
                if let Err(error) = &written {
                    tracing::debug!(%error, "purchases are written later");
                }
                written.is_ok()
            }
            Self::Nodes(client) => match serde_json::to_vec(records) {
                Ok(payload) => client.deposit(&payload, WRITE_WAIT).await,
                Err(_) => false,
            },
        }
    }
}

/// Writes with one of the pump's connections.
pub(super) async fn write_records(
    shared: &Arc<Shared>,
    records: &Records,
) -> Result<(), WriterFailure> {
    shared.make_schema().await?;
    let mut lease = acquire(shared).await?;
    let written = tokio::time::timeout(WRITE_WAIT, write(&mut lease, records)).await;
    settle(lease, written).await
}

async fn write(connection: &mut PgConnection, records: &Records) -> Result<(), WriteError> {
    let lines = serde_json::to_value(&records.purchases).unwrap_or_default();
    sqlx::query(
        "INSERT INTO purchases
         SELECT $1, $2 + place::integer - 1, 'epoch'::timestamptz + at_ms * interval '1 millisecond',
                operation, person, address, event_id, subject, outcome, coalesce(times, 1)
         FROM ROWS FROM (jsonb_to_recordset($3) AS (
                  at_ms bigint, operation text, person uuid, address inet, event_id uuid, subject uuid,
                  outcome text, times integer)) WITH ORDINALITY AS lines (
                  at_ms, operation, person, address, event_id, subject, outcome, times, place)
         ON CONFLICT DO NOTHING",
    )
    .bind(records.file)
    .bind(records.first_line.cast_signed())
    .bind(lines)
    .execute(connection)
    .await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn purchase(number: u128) -> Purchase {
        Purchase {
            at_ms: 1_760_000_400_000,
            operation: "check_out".to_owned(),
            person: Uuid::from_u128(number),
            address: IpAddr::from([127, 0, 0, 1]),
            event_id: Uuid::from_u128(7),
            subject: Uuid::from_u128(8),
            outcome: "ok".to_owned(),
            times: 1,
        }
    }

    #[test]
    fn records_outlive_the_process_that_noted_them() {
        let folder = tempfile::tempdir().expect("temporary");
        let waiting = SpoolFolder {
            folder: folder.path().join("purchases"),
        };
        assert_eq!(waiting.close().expect("no folder yet"), []);
        let many: Vec<_> = (0..RECORDS_MAX as u128 + 2).map(purchase).collect();
        waiting.add(&many[..1]).expect("written");
        waiting.add(&many[1..]).expect("written");
        let present = waiting.folder.join(PRESENT);
        let mut half = OpenOptions::new()
            .append(true)
            .open(present)
            .expect("there");
        half.write_all(b"{\"at_ms\":17").expect("written");

        let closed = waiting.close().expect("closed");
        assert_eq!(waiting.close().expect("again"), closed, "nothing new");
        let [(file, path)] = &closed[..] else {
            panic!("{closed:?}");
        };
        let first = read(path, *file, 0).expect("read");
        assert_eq!(first.purchases, many[..RECORDS_MAX]);
        let rest = read(path, *file, RECORDS_MAX as u32).expect("read");
        assert_eq!(rest.purchases, many[RECORDS_MAX..]);
        let end = read(path, *file, many.len() as u32).expect("read");
        assert!(end.purchases.is_empty(), "half a line is none");
        assert!(first.are_plausible());
    }

    #[test]
    fn while_the_database_is_away_there_are_few_files() {
        let folder = tempfile::tempdir().expect("temporary");
        let waiting = SpoolFolder {
            folder: folder.path().join("purchases"),
        };
        for number in 0..100 {
            waiting.add(&[purchase(number)]).expect("written");
            assert_eq!(waiting.close().expect("closed").len(), 1, "{number}");
        }
        let files = fs::read_dir(&waiting.folder).expect("there").count();
        assert_eq!(files, 2, "the one that waits, and the present one");
    }

    #[test]
    fn what_no_gateway_says_is_refused() {
        for (operation, outcome) in [("", "ok"), ("check_out", "O'K"), ("a\0", "ok")] {
            let records = Records {
                file: Uuid::nil(),
                first_line: 0,
                purchases: vec![Purchase {
                    operation: operation.to_owned(),
                    outcome: outcome.to_owned(),
                    ..purchase(1)
                }],
            };
            assert!(!records.are_plausible(), "{operation:?} {outcome:?}");
        }
    }
}
