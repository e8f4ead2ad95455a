//! Test databases, and writing to them without a grid. `app-sql` compiles this file too, with its own application and changes.

use std::sync::Arc;

use data_pump::database::{
    Database, DatabaseChoice, DatabaseError, DatabaseOptions, find_or_start,
};
use data_pump::internals::{LogArchiver, WriteOutcome, WritePosition};
use data_pump::projections::values::{self, LoggedChange};
use data_pump::pump::{RequestStats, WriteError};
use data_pump::schema::migrate;
use grid_core::{ChangeBatch, StateHash, Timestamp};
use sqlx::{Connection, PgConnection};
use uuid::Uuid;

use super::template_cluster::prepare;
use super::{APPLICATION, Change};

pub(crate) const GRID: Uuid = Uuid::from_u128(77);

pub(crate) type Entry = Arc<ChangeBatch<Change>>;

pub(crate) const START_MS: u64 = 1_760_000_000_000;

pub(crate) fn id(number: u128) -> Uuid {
    Uuid::from_u128(number)
}

/// A log entry, with timestamps one second apart per index.
pub(crate) fn entry(index: u64, changes: Vec<Change>) -> Arc<ChangeBatch<Change>> {
    Arc::new(ChangeBatch {
        index,
        at: Timestamp::from_millis(START_MS + index * 1_000),
        hash: StateHash::default(),
        changes,
    })
}

/// A private PostgreSQL cluster with the schema, removed on drop.
pub(crate) struct TestDatabase {
    pub(crate) database: Database,
    pub(crate) folder: tempfile::TempDir,
}

impl TestDatabase {
    /// Starts the installed PostgreSQL, or else the embedded single-connection one. If neither exists, reports a skipped test and
    /// returns `None`.
    pub(crate) async fn start() -> Option<Self> {
        for choice in [DatabaseChoice::Supervised, DatabaseChoice::Embedded] {
            let database = Self::start_with(choice).await;
            if database.is_some() {
                return database;
            }
        }
        test_support::skip!("no PostgreSQL is installed and none is built in");
        None
    }

    /// Starts the installed PostgreSQL, for tests with concurrent connections. Without one, reports a skip and returns `None`.
    pub(crate) async fn start_multi_connection() -> Option<Self> {
        let database = Self::start_with(DatabaseChoice::Supervised).await;
        if database.is_none() {
            test_support::skip!("this takes an installed PostgreSQL, and there is none");
        }
        database
    }

    /// Starts the installed PostgreSQL without a schema. If none is installed, reports a skip and returns `None`.
    pub(crate) async fn start_empty() -> Option<Self> {
        let folder = tempfile::tempdir().expect("folder");
        let database = Self::start_in(folder, DatabaseChoice::Supervised).await;
        if database.is_none() {
            test_support::skip!("this takes an installed PostgreSQL, and there is none");
        }
        database
    }

    pub(crate) async fn start_with(choice: DatabaseChoice) -> Option<Self> {
        let folder = tempfile::tempdir().expect("folder");
        if choice == DatabaseChoice::Supervised {
            match prepare(folder.path()).await {
                Ok(()) => {}
                Err(DatabaseError::NotInstalled) => return None,
                Err(error) => panic!("{error}"),
            }
        }
        Self::start_in(folder, choice).await
    }

    async fn start_in(folder: tempfile::TempDir, choice: DatabaseChoice) -> Option<Self> {
        let mut options = DatabaseOptions::new(folder.path());
        options.choice = choice;
        match find_or_start(options).await {
            Ok(database) => Some(Self { database, folder }),
            Err(DatabaseError::NotInstalled) => None,
            Err(error) => panic!("{error}"),
        }
    }

    pub(crate) async fn connect(&self) -> PgConnection {
        PgConnection::connect(&self.database.url)
            .await
            .expect("answers")
    }

    /// A connection to a database with tables and views.
    pub(crate) async fn migrated(&self) -> PgConnection {
        let mut connection = self.connect().await;
        migrate(APPLICATION, &mut connection)
            .await
            .expect("migrated");
        connection
    }
}

/// Runs a query that returns a single number.
pub(crate) async fn number(connection: &mut PgConnection, sql: &'static str) -> i64 {
    sqlx::query_scalar(sql)
        .fetch_one(connection)
        .await
        .expect("a number")
}

/// Opens partition 0 for a term.
pub(crate) async fn open(
    connection: &mut PgConnection,
    epoch: i64,
) -> Result<WritePosition, WriteError> {
    open_as(connection, GRID, epoch).await
}

/// Opens partition 0 for a term, as the given grid.
pub(crate) async fn open_as(
    connection: &mut PgConnection,
    grid_id: Uuid,
    epoch: i64,
) -> Result<WritePosition, WriteError> {
    WritePosition::open(connection, grid_id, 0, epoch).await
}

/// Writes entries as one transaction.
pub(crate) async fn write(
    position: &mut WritePosition,
    connection: &mut PgConnection,
    entries: &[Entry],
) -> Result<WriteOutcome, WriteError> {
    let changes: Vec<_> = entries.iter().flat_map(|batch| placed(batch)).collect();
    let upto = entries
        .last()
        .map_or(position.applied_index, |batch| batch.index);
    position
        .write(APPLICATION, connection, &changes, upto, &LogArchiver::NONE)
        .await
}

pub(crate) fn placed(batch: &ChangeBatch<Change>) -> impl Iterator<Item = LoggedChange<'_>> {
    values::logged_changes(APPLICATION.kind(), batch)
}

/// 2025-10-09 09:00:00 UTC.
pub(crate) const NINE_MS: u64 = 1_760_000_400_000;

/// Statistics for one kind of request in the given hour after nine o'clock: the failures, and a latency histogram in
/// milliseconds.
pub(crate) fn served(
    hour: i64,
    kind: &'static str,
    failed: u64,
    latency_buckets: &[(u32, u64)],
) -> (u64, RequestStats) {
    let served = RequestStats {
        kind: kind.to_owned(),
        failed,
        latency_buckets: latency_buckets.to_vec(),
    };
    (NINE_MS.saturating_add_signed(hour * 3_600_000), served)
}
