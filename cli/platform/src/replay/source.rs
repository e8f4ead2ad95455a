//! Reads a history: first from the database, then the remainder from the grid's log.
//!
//! The database can select one auction's changes without scanning the others, and keeps them after the nodes have purged their
//! logs. The grid has the changes that are not written yet. Both yield the same changes, so switching sources loses and repeats
//! nothing.

use std::ops::ControlFlow;
use std::time::Duration;

use clap::ValueEnum;
use cli_shared::api::Api;
use cli_shared::failure::Failure;
use data_pump::SqlApplication;
use data_pump::history::{HistoryError, HistoryExtent, StoredHistory};
use gateway::{HistoryEnd, HistoryLine};
use grid_core::{PartitionId, Timestamp};
use indicatif::ProgressBar;
use processing_unit::units::RawJson;
use uuid::Uuid;

use super::Entry;
use super::entries::Entries;

/// The timeout for the next chunk of a response. The node may have to load a snapshot first.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(120);
/// The maximum number of times that a truncated response is resumed.
const RESUMPTIONS_MAX: u32 = 7;
/// The pause before the first resumption, which then doubles. A node that has just started may be behind the database, and
/// stops each response until it has caught up.
const FIRST_RESUMPTION_PAUSE: Duration = Duration::from_millis(50);
/// The maximum length of a response line. Even an event with all its seats is far shorter.
const LINE_BYTES_MAX: usize = 64 << 20;

/// The sources to read a history from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum SourceChoice {
    /// The database, if there is one, followed by newer entries from the grid's log
    Both,
    /// Only the grid's log
    Grid,
    /// Only the database
    Database,
}

#[derive(Debug)]
pub(crate) struct HistorySources {
    pub(crate) apps: &'static dyn SqlApplication,
    pub(crate) database_url: Option<String>,
    /// Whether the database was requested explicitly, which makes its failure an error.
    pub(crate) needs_database: bool,
    /// The gateway client, if any gateways are known.
    pub(crate) api: Option<Api>,
    /// Whether the ID is the partition key of a deployed unit's entity.
    pub(crate) is_of_unit: bool,
}

/// The sources that were used, and how far each was read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReadSummary {
    /// How far the database was read.
    pub(crate) database_upto: Option<u64>,
    /// How far the grid's log was read.
    pub(crate) grid_upto: Option<u64>,
    /// The reasons why a source was skipped.
    pub(crate) notes: Vec<String>,
}

impl HistorySources {
    /// Calls `take` with each entry of the history in order, until it returns `Break`.
    pub(crate) async fn read(
        &self,
        id: Uuid,
        bar: &ProgressBar,
        take: &mut dyn FnMut(Entry) -> anyhow::Result<ControlFlow<()>>,
    ) -> anyhow::Result<ReadSummary> {
        let mut summary = ReadSummary::default();
        let mut entries = Entries::new(take);
        let extent = self
            .read_database(id, bar, &mut entries, &mut summary)
            .await?;
        summary.database_upto = extent.map(|extent| extent.upto_index);
        if !entries.has_ended() {
            self.read_grid(id, extent, bar, &mut entries, &mut summary)
                .await?;
        }
        // Every address of a unit's entity is valid, so only an empty history reveals a typo.
        if self.is_of_unit && entries.is_empty() {
            let mut reasons = vec!["no change of this entity was found; check its name".to_owned()];
            reasons.append(&mut summary.notes);
            return Err(Failure::refused("not_found", reasons.join("; ")).into());
        }
        if summary.database_upto.is_none() && summary.grid_upto.is_none() {
            let why = summary.notes.join("; ");
            let message = format!("there is no such auction or event: {why}");
            return Err(Failure::refused("not_found", message).into());
        }
        bar.finish_and_clear();
        entries.finish()?;
        Ok(summary)
    }

    async fn read_database(
        &self,
        id: Uuid,
        bar: &ProgressBar,
        entries: &mut Entries<'_>,
        summary: &mut ReadSummary,
    ) -> anyhow::Result<Option<HistoryExtent>> {
        let Some(url) = &self.database_url else {
            return Ok(None);
        };
        match read_stored(self.apps, url, (id, self.is_of_unit), bar, entries).await {
            Ok(Some(extent)) => Ok(Some(extent)),
            Ok(None) => {
                summary
                    .notes
                    .push("the database has no changes of it".to_owned());
                Ok(None)
            }
            // No entry was emitted yet, so the grid can supply the whole history.
            Err(error) if !self.needs_database && entries.is_empty() => {
                summary
                    .notes
                    .push(format!("the database is skipped: {error}"));
                Ok(None)
            }
            Err(error) => {
                Err(Failure::Database(format!("the history cannot be read: {error}")).into())
            }
        }
    }

    async fn read_grid(
        &self,
        id: Uuid,
        extent: Option<HistoryExtent>,
        bar: &ProgressBar,
        entries: &mut Entries<'_>,
        summary: &mut ReadSummary,
    ) -> anyhow::Result<()> {
        let Some(api) = &self.api else {
            return Ok(());
        };
        let mut reading = LogReader {
            sql: self.apps,
            grid_id: extent.map(|extent| extent.grid_id),
            after_index: extent.map_or(0, |extent| extent.upto_index),
            upto_index: None,
            selection: if self.is_of_unit {
                "of=unit"
            } else {
                "facts=all"
            },
        };
        match reading.read(api, id, bar, entries).await {
            Ok(()) => summary.grid_upto = reading.upto_index,
            // A partial history from the database is better than none.
            Err(error) if extent.is_some() => {
                let text =
                    format!("changes that have not reached the database are missing: {error:#}");
                summary.notes.push(text);
            }
            Err(error) => match error.downcast_ref::<Failure>() {
                Some(Failure::Refused { code, message }) if code == "not_found" => {
                    summary.notes.push(format!("the grid says: {message}"));
                }
                Some(Failure::Refused { code, .. })
                    if code == "log_too_short"
                        && self.is_of_unit
                        && self.database_url.is_some()
                        && entries.is_empty() =>
                {
                    summary
                        .notes
                        .push("the grid's log lacks its beginning".to_owned());
                }
                _ => return Err(error),
            },
        }
        Ok(())
    }
}

async fn read_stored(
    apps: &dyn SqlApplication,
    url: &str,
    (id, is_of_unit): (Uuid, bool),
    bar: &ProgressBar,
    entries: &mut Entries<'_>,
) -> Result<Option<HistoryExtent>, HistoryError> {
    let history = match is_of_unit {
        true => StoredHistory::open_unit_entity(url, id).await?,
        false => apps.history(url, id).await?,
    };
    let Some(history) = history else {
        return Ok(None);
    };
    let extent = history.extent();
    bar.set_length(extent.upto_index);
    let decode = |json: &str| apps.decode_change(json);
    history
        .read(decode, |stored| {
            bar.set_position(stored.index);
            let place = (extent.partition, stored.index, stored.seq);
            entries.push(place, stored.at, stored.change)
        })
        .await?;
    Ok(Some(extent))
}

/// Why reading a response from the grid's log stopped.
enum Interruption {
    /// Reading can resume from the last position.
    Resumable(String),
    /// No more entries are wanted or available.
    Final(anyhow::Result<()>),
}

/// Reads a grid's log, resuming over as many responses as needed.
struct LogReader {
    sql: &'static dyn SqlApplication,
    /// The grid that the database belongs to.
    grid_id: Option<Uuid>,
    /// The last index read so far.
    after_index: u64,
    /// The end of the log at the time of the latest request.
    upto_index: Option<u64>,
    /// The query parameter that selects the changes.
    selection: &'static str,
}

impl LogReader {
    async fn read(
        &mut self,
        api: &Api,
        id: Uuid,
        bar: &ProgressBar,
        entries: &mut Entries<'_>,
    ) -> anyhow::Result<()> {
        let mut why = String::new();
        for attempt in 0..=RESUMPTIONS_MAX {
            if let Some(doublings) = attempt.checked_sub(1) {
                tokio::time::sleep(FIRST_RESUMPTION_PAUSE * (1 << doublings)).await;
            }
            match self.read_response(api, id, bar, entries).await {
                Interruption::Final(outcome) => return outcome,
                Interruption::Resumable(reason) => {
                    tracing::warn!(
                        reason,
                        after = self.after_index,
                        "the history is requested again"
                    );
                    why = reason;
                }
            }
        }
        let text =
            format!("the gateways' responses were interrupted repeatedly: {why}; try again later");
        Err(Failure::Unreachable(text).into())
    }

    async fn read_response(
        &mut self,
        api: &Api,
        id: Uuid,
        bar: &ProgressBar,
        entries: &mut Entries<'_>,
    ) -> Interruption {
        let path = format!(
            "/admin/v1/history/{id}?{}&after={}",
            self.selection, self.after_index
        );
        let mut answer = match api.open(&path).await {
            Ok(response) => Lines::new(response),
            Err(error) => return Interruption::Final(Err(error)),
        };
        let mut partition = PartitionId(0);
        loop {
            let line = match answer.next().await {
                Ok(Some(line)) => line,
                Ok(None) => {
                    return Interruption::Resumable("a response was interrupted".to_owned());
                }
                Err(error) => return Interruption::Resumable(format!("{error:#}")),
            };
            match line {
                HistoryLine::Begin {
                    grid_id,
                    partition: of,
                    upto_index,
                    ..
                } => {
                    if self.grid_id.is_some_and(|expected| expected != grid_id) {
                        let text = format!("the gateways belong to another grid, {grid_id}");
                        return Interruption::Final(Err(Failure::Usage(text).into()));
                    }
                    partition = of;
                    self.upto_index = Some(upto_index);
                    bar.set_length(upto_index);
                }
                HistoryLine::Change(line) => {
                    let change = match self.sql.decode_change(line.change.get()) {
                        Ok(change) => change,
                        Err(error) => return Interruption::Resumable(error.to_string()),
                    };
                    let at = Timestamp::from_millis(line.at_ms);
                    let position = (partition, line.index, line.seq);
                    if entries.push(position, at, change).is_break() {
                        return Interruption::Final(Ok(()));
                    }
                }
                HistoryLine::Covered { index } => {
                    self.after_index = index;
                    bar.set_position(index);
                }
                HistoryLine::End(HistoryEnd::Complete) => return Interruption::Final(Ok(())),
                HistoryLine::End(HistoryEnd::Stopped) => {
                    return Interruption::Resumable("a node stopped".to_owned());
                }
                HistoryLine::End(HistoryEnd::LogTooShort) => {
                    return Interruption::Final(Err(too_short().into()));
                }
            }
        }
    }
}

fn too_short() -> Failure {
    Failure::Refused {
        code: "log_too_short".to_owned(),
        message:
            "the nodes' logs no longer reach back to the beginning: name the database that the \
                  grid writes to with --database-url"
                .to_owned(),
    }
}

/// Splits a streaming response into lines.
struct Lines {
    response: reqwest::Response,
    buffer: Vec<u8>,
    /// The buffer offset of the next line. `searched` is the offset up to which no newline was found.
    begin: usize,
    searched: usize,
}

impl Lines {
    fn new(response: reqwest::Response) -> Self {
        Self {
            response,
            buffer: Vec::new(),
            begin: 0,
            searched: 0,
        }
    }

    async fn next(&mut self) -> anyhow::Result<Option<HistoryLine<RawJson>>> {
        loop {
            let rest = &self.buffer[self.searched..];
            if let Some(length) = rest.iter().position(|byte| *byte == b'\n') {
                let end = self.searched + length;
                let line = serde_json::from_slice(&self.buffer[self.begin..end])?;
                (self.begin, self.searched) = (end + 1, end + 1);
                return Ok(Some(line));
            }
            self.buffer.drain(..self.begin);
            (self.begin, self.searched) = (0, self.buffer.len());
            anyhow::ensure!(
                self.searched <= LINE_BYTES_MAX,
                "a line of the response is too long"
            );
            let chunk = tokio::time::timeout(CHUNK_TIMEOUT, self.response.chunk()).await;
            match chunk.map_err(|_| anyhow::anyhow!("the response timed out"))?? {
                Some(chunk) => self.buffer.extend_from_slice(&chunk),
                None => return Ok(None),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use gateway::HistoryChange;
    use processing_unit::{Change, suspension};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;

    const ID: Uuid = Uuid::from_u128(3);
    const GRID: Uuid = Uuid::from_u128(77);

    fn begin(upto_index: u64) -> HistoryLine<Change> {
        HistoryLine::Begin {
            grid_id: GRID,
            partition: PartitionId(0),
            after_index: 0,
            upto_index,
        }
    }

    fn change(index: u64, seq: u32) -> HistoryLine<Change> {
        let key = String::new();
        HistoryLine::Change(Box::new(HistoryChange {
            index,
            seq,
            at_ms: index,
            change: suspension::Change::CommandSkipped { key }.into(),
        }))
    }

    /// A mock gateway that sends these responses in order. Its task returns the request lines that it received.
    async fn gateway(
        answers: Vec<Vec<HistoryLine<Change>>>,
    ) -> (Api, tokio::task::JoinHandle<Vec<String>>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = format!("http://{}", listener.local_addr().expect("bound"));
        let requests = tokio::spawn(async move {
            let mut requests = Vec::new();
            for lines in answers {
                let (mut socket, _) = listener.accept().await.expect("a client");
                let mut request = vec![0; 4_096];
                let read = socket.read(&mut request).await.expect("a request");
                let request = String::from_utf8_lossy(&request[..read]).into_owned();
                let line = request.lines().next().unwrap_or_default();
                requests.push(line.to_owned());
                let mut answer = b"HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n".to_vec();
                for line in &lines {
                    serde_json::to_writer(&mut answer, line).expect("plain");
                    answer.push(b'\n');
                }
                // Send two chunks, so that a line is split.
                let (first, second) = answer.split_at(answer.len() / 2);
                socket.write_all(first).await.expect("sent");
                socket.flush().await.expect("sent");
                socket.write_all(second).await.expect("sent");
            }
            requests
        });
        let api = Api::new(vec![address], Uuid::nil()).expect("a client");
        (api, requests)
    }

    async fn read(
        api: Api,
        extent: Option<HistoryExtent>,
    ) -> (anyhow::Result<ReadSummary>, Vec<(u64, usize)>) {
        let mut seen = Vec::new();
        let mut take = |entry: Entry| {
            seen.push((entry.index, entry.changes.len()));
            Ok(ControlFlow::Continue(()))
        };
        let sources = HistorySources {
            apps: &processing_unit::NoApps,
            database_url: None,
            needs_database: false,
            api: Some(api),
            is_of_unit: false,
        };
        let bar = ProgressBar::hidden();
        let mut summary = ReadSummary::default();
        let mut entries = Entries::new(&mut take);
        let outcome = sources
            .read_grid(ID, extent, &bar, &mut entries, &mut summary)
            .await;
        entries.finish().expect("taken");
        (outcome.map(|()| summary), seen)
    }

    #[tokio::test]
    async fn an_interrupted_response_resumes_at_its_cursor() {
        let (api, requests) = gateway(vec![
            vec![
                begin(9),
                change(2, 0),
                HistoryLine::Covered { index: 4 },
                change(6, 0),
            ],
            vec![
                begin(9),
                change(6, 0),
                change(6, 1),
                HistoryLine::End(HistoryEnd::Stopped),
            ],
            vec![
                begin(9),
                change(6, 1),
                change(8, 0),
                HistoryLine::Covered { index: 9 },
                HistoryLine::End(HistoryEnd::Complete),
            ],
        ])
        .await;
        let (summary, seen) = read(api, None).await;
        assert_eq!(summary.expect("read").grid_upto, Some(9));
        assert_eq!(seen, [(2, 1), (6, 2), (8, 1)]);
        let requests = requests.await.expect("no panic");
        let paths: Vec<_> = requests.iter().map(|line| line.split(' ').nth(1)).collect();
        let path = |after: u64| format!("/admin/v1/history/{ID}?facts=all&after={after}");
        assert_eq!(paths, [Some(&*path(0)), Some(&*path(4)), Some(&*path(4))]);
    }

    #[tokio::test]
    async fn a_log_that_begins_later_points_to_the_database() {
        let short = vec![begin(9), HistoryLine::End(HistoryEnd::LogTooShort)];
        let (api, _requests) = gateway(vec![short]).await;
        let (summary, _) = read(api, None).await;
        let error = summary.expect_err("too short").to_string();
        assert!(error.contains("--database-url"), "{error}");
    }

    #[tokio::test]
    async fn another_grids_log_is_not_appended_to_the_database_history() {
        let (api, _requests) = gateway(vec![vec![begin(9), change(8, 0)]]).await;
        let extent = HistoryExtent {
            grid_id: Uuid::from_u128(78),
            partition: PartitionId(0),
            upto_index: 5,
        };
        let (summary, seen) = read(api, Some(extent)).await;
        let summary = summary.expect("the database's part is there");
        assert_eq!((summary.grid_upto, seen), (None, Vec::new()));
        assert!(summary.notes[0].contains("another grid"), "{summary:?}");
    }
}
