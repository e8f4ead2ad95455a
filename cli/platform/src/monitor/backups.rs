//! Backups that an operator starts in the console. The node writes them below its `--backup-dir`, one at a time.

use std::path::PathBuf;

use cli_shared::api::Api;
use cli_shared::output::Output;
use gateway::AdminError;
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::{Value, json};

use crate::recovery::backup;

/// With this many entries in the directory, a further backup is rejected. None is deleted automatically.
const BACKUPS_MAX: usize = 10;

#[derive(Clone, Debug, Serialize)]
#[serde(tag = "state", rename_all = "snake_case")]
enum Latest {
    Running {
        directory: String,
    },
    Done {
        directory: String,
        bytes: u64,
        has_keys: bool,
    },
    Failed {
        error: String,
    },
}

pub(super) struct Backups {
    directory: Option<PathBuf>,
    key_dir: PathBuf,
    latest: Mutex<Option<Latest>>,
}

impl Backups {
    pub(super) fn new(directory: Option<PathBuf>, key_dir: PathBuf) -> Self {
        Self {
            directory,
            key_dir,
            latest: Mutex::new(None),
        }
    }

    pub(super) fn state(&self) -> Value {
        let directory = self
            .directory
            .as_ref()
            .map(|directory| directory.display().to_string());
        json!({"directory": directory, "latest": *self.latest.lock()})
    }

    /// Reserves the next backup, and returns its directory. [`Self::run`] must follow.
    pub(super) fn begin(&self) -> Result<PathBuf, AdminError> {
        let rejected = |text: String| Err(AdminError::BadRequest(text));
        let Some(parent) = &self.directory else {
            return rejected("this node has no place for backups: start it with --backup-dir, or run `grid backup create`".to_owned());
        };
        let mut latest = self.latest.lock();
        if matches!(*latest, Some(Latest::Running { .. })) {
            return rejected("a backup is running; wait until it has finished".to_owned());
        }
        let place = parent.display();
        match std::fs::create_dir_all(parent)
            .and_then(|()| std::fs::read_dir(parent))
            .map(Iterator::count)
        {
            Ok(count) if count < BACKUPS_MAX => {}
            Ok(count) => {
                return rejected(format!(
                    "{place} has {count} backups; move or delete some first"
                ));
            }
            Err(error) => return rejected(format!("{place} cannot be used: {error}")),
        }
        let directory = parent.join(
            jiff::Timestamp::now()
                .strftime("%Y%m%dT%H%M%S%.3fZ")
                .to_string(),
        );
        *latest = Some(Latest::Running {
            directory: directory.display().to_string(),
        });
        Ok(directory)
    }

    pub(super) async fn run(&self, api: &Api, directory: PathBuf) {
        let created = Box::pin(backup::create(
            api,
            Output { json: true },
            &self.key_dir,
            &directory,
            backup::Check::Checksums,
        ))
        .await;
        *self.latest.lock() = Some(match created {
            Ok(manifest) => Latest::Done {
                directory: directory.display().to_string(),
                bytes: manifest.files.iter().map(|file| file.bytes).sum(),
                has_keys: manifest.ticket_key,
            },
            Err(error) => {
                let error = format!("{error:#}");
                tracing::warn!(error, "a backup has failed");
                Latest::Failed { error }
            }
        });
    }
}
