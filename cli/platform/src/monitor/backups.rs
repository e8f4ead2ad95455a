//! Backups that an operator starts in the console. They go to the schedule's store or, without a schedule, below the node's
//! `--backup-dir`, one at a time.

use std::path::PathBuf;
use std::sync::Arc;

use cli_shared::api::Api;
use cli_shared::output::Output;
use gateway::AdminError;
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::{Value, json};

use crate::recovery::backup;
use crate::recovery::offsite::schedule::Schedule;

/// With this many entries in the directory, a further backup is rejected. None is deleted automatically.
const BACKUPS_MAX: usize = 10;
const RUNNING: &str = "a backup is running; wait until it has finished";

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
    schedule: Option<Arc<Schedule>>,
}

impl Backups {
    pub(super) fn new(
        directory: Option<PathBuf>,
        key_dir: PathBuf,
        schedule: Option<Arc<Schedule>>,
    ) -> Self {
        Self {
            directory,
            key_dir,
            latest: Mutex::new(None),
            schedule,
        }
    }

    pub(super) fn state(&self) -> Value {
        if let Some(schedule) = &self.schedule {
            return scheduled_state(schedule);
        }
        let directory = self
            .directory
            .as_ref()
            .map(|directory| directory.display().to_string());
        json!({"directory": directory, "latest": *self.latest.lock()})
    }

    /// Asks the schedule for a backup, and returns its destination; `None` without a schedule.
    pub(super) fn request_scheduled(&self) -> Result<Option<String>, AdminError> {
        match &self.schedule {
            None => Ok(None),
            Some(schedule) if schedule.request() => Ok(Some(schedule.status().destination)),
            Some(_) => Err(AdminError::BadRequest(RUNNING.to_owned())),
        }
    }

    /// Reserves the next backup, and returns its directory. [`Self::run`] must follow.
    pub(super) fn begin(&self) -> Result<PathBuf, AdminError> {
        let rejected = |text: String| Err(AdminError::BadRequest(text));
        let Some(parent) = &self.directory else {
            return rejected("this node has no place for backups: set backup.destination, start it with --backup-dir, or run `grid backup create`".to_owned());
        };
        let mut latest = self.latest.lock();
        if matches!(*latest, Some(Latest::Running { .. })) {
            return rejected(RUNNING.to_owned());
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
            grid::time::now_utc()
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

fn scheduled_state(schedule: &Schedule) -> Value {
    let status = schedule.status();
    let latest = match (status.is_busy, status.error) {
        (true, _) => Some(Latest::Running {
            directory: status.destination.clone(),
        }),
        (false, Some(error)) => Some(Latest::Failed { error }),
        (false, None) => status.newest.map(|newest| Latest::Done {
            directory: format!("{}/{}", status.destination, newest.folder),
            bytes: newest.bytes,
            has_keys: true,
        }),
    };
    json!({"directory": status.destination, "latest": latest, "interval_s": status.interval_s})
}
