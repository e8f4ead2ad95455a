//! Starts the database in parallel with the nodes, sends them its URL, and stops it after they have stopped.

use std::time::Duration;

use anyhow::Context as _;
use cli_shared::context::Context;
use cli_shared::data_dir::GridFile;
use data_pump::database::{Database, DatabaseOptions, DatabaseSource, find_or_start};
use tokio::sync::watch;

use crate::supervise::{DatabaseAddress, Instruction};

/// The first backoff after the database fails to start. It doubles up to [`DATABASE_RETRY_MAX`].
const DATABASE_RETRY_MIN: Duration = Duration::from_secs(1);
const DATABASE_RETRY_MAX: Duration = Duration::from_secs(60);

#[derive(Clone, Debug)]
pub enum DatabaseState {
    None,
    Starting,
    Running {
        url: String,
        source: String,
        version: Option<String>,
        durable: bool,
    },
    Failed(String),
}

/// Manages the database's lifecycle.
pub(super) struct DatabaseSupervisor<'a> {
    pub(super) options: DatabaseOptions,
    pub(super) state: watch::Sender<DatabaseState>,
    /// Sends the database's address to every node.
    pub(super) instructions: watch::Sender<Option<Instruction>>,
    /// Locates `grid.json`.
    pub(super) context: &'a Context,
    /// The content of `grid.json`, which is rewritten with the database's URL.
    pub(super) grid: GridFile,
    /// The database is stopped while this is true, as the showcase orders.
    pub(super) paused: watch::Receiver<bool>,
}

impl DatabaseSupervisor<'_> {
    /// Runs the database until `stopping` becomes true. Returns at once if `without` is set.
    pub(super) async fn run(mut self, without: bool, mut stopping: watch::Receiver<bool>) {
        if without {
            return;
        }
        loop {
            let database = tokio::select! {
                database = self.find_or_start() => database,
                _ = stopping.wait_for(|stop| *stop) => return,
            };
            let Some(database) = database else { return };
            let is_final = tokio::select! {
                // The sender lives as long as the nodes.
                _ = stopping.wait_for(|stop| *stop) => true,
                Ok(_) = self.paused.wait_for(|paused| *paused) => false,
            };
            if let Err(error) = database.stop().await {
                tracing::warn!(%error, "the database did not shut down cleanly");
            }
            if is_final {
                return;
            }
            self.state.send_replace(DatabaseState::Starting);
            tokio::select! {
                _ = stopping.wait_for(|stop| *stop) => return,
                _ = self.paused.wait_for(|paused| !*paused) => {}
            }
        }
    }

    async fn find_or_start(&mut self) -> Option<Database> {
        let mut pause = DATABASE_RETRY_MIN;
        loop {
            match find_or_start(self.options.clone()).await {
                Ok(database) => {
                    self.announce(&database);
                    return Some(database);
                }
                Err(error) => {
                    tracing::warn!(%error, "there is no database; the grid sells without it");
                    self.state
                        .send_replace(DatabaseState::Failed(error.to_string()));
                    if !error.is_retryable() {
                        return None;
                    }
                }
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(DATABASE_RETRY_MAX);
        }
    }

    fn announce(&mut self, database: &Database) {
        self.grid.database_url = Some(database.url.clone());
        let written = self.context.data_dir.write(&self.grid).context("grid.json");
        if let Err(error) = written {
            tracing::warn!(
                error = format!("{error:#}"),
                "reports will not find the database"
            );
        }
        let address = DatabaseAddress {
            url: database.url.clone(),
            single_connection: database.single_connection,
            is_private: !matches!(database.source, DatabaseSource::Given(_)),
        };
        self.instructions
            .send_replace(Some(Instruction::Database(address)));
        self.state.send_replace(DatabaseState::Running {
            url: database.url.clone(),
            source: match database.source {
                DatabaseSource::Given(_) => "given".to_owned(),
                DatabaseSource::Supervised => "private".to_owned(),
                DatabaseSource::Embedded => "embedded".to_owned(),
            },
            version: database.version.clone(),
            durable: database.durable,
        });
    }
}
