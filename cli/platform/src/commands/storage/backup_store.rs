//! The options that name a backup or its store, and `grid backup list`. Everything here blocks.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::Args;
use cli_shared::failure::Failure;
use cli_shared::output::{Output, table, with_commas};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::application::Build;
use crate::recovery::backup::create_directory;
use crate::recovery::new_grid::clean_up;
use crate::recovery::offsite::catalogue::{self, CONTENTS, LATEST, StoredBackup};
use crate::recovery::offsite::encryption::read_identities;
use crate::recovery::offsite::store::{self, Store};
use crate::recovery::offsite::unpack::unpack;

/// A store of scheduled backups. The flags override the configuration.
#[derive(Debug, Args)]
pub(crate) struct StoreArgs {
    /// Configuration file, for the store's settings and a restored grid's replica count
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Store of scheduled backups: `s3://BUCKET/PREFIX`, or a directory [default: backup.destination]
    #[arg(long, value_name = "STORE")]
    store: Option<String>,
    /// URL of the S3 service [default: backup.endpoint]
    #[arg(long, value_name = "URL")]
    endpoint: Option<String>,
    /// Region of the bucket [default: backup.region]
    #[arg(long, value_name = "NAME")]
    region: Option<String>,
    /// CA of the S3 service's certificate [default: backup.ca_file]
    #[arg(long, value_name = "FILE")]
    store_ca_file: Option<PathBuf>,
    /// File with the S3 access key [default: backup.credentials_file, else the AWS_ variables]
    #[arg(long, value_name = "FILE")]
    credentials_file: Option<PathBuf>,
    /// Consider only this grid's backups
    #[arg(long, value_name = "UUID")]
    of_grid: Option<Uuid>,
}

fn usage(error: impl std::fmt::Display) -> Failure {
    Failure::Usage(error.to_string())
}

impl StoreArgs {
    fn open(&self, build: Build) -> Result<(Box<dyn Store>, Vec<StoredBackup>), Failure> {
        let mut settings = build.load_settings(self.config.as_deref())?;
        let backup = &mut settings.backup;
        match &self.store {
            Some(url) if url.contains("://") => backup.destination = Some(url.clone()),
            Some(path) => {
                backup.destination = Some(
                    std::path::absolute(path)
                        .map_err(usage)?
                        .display()
                        .to_string(),
                )
            }
            None if backup.destination.is_some() => {}
            None => {
                return Err(usage(
                    "name the store with --store, or with --config and a file that sets backup.destination",
                ));
            }
        }
        backup.endpoint = self.endpoint.clone().or(backup.endpoint.take());
        backup.ca_file = self.store_ca_file.clone().or(backup.ca_file.take());
        backup.credentials_file = self
            .credentials_file
            .clone()
            .or(backup.credentials_file.take());
        if let Some(region) = &self.region {
            backup.region.clone_from(region);
        }
        settings.validate().map_err(usage)?;
        let store = store::open(&settings.backup).map_err(usage)?;
        let backups = catalogue::list(&*store, self.of_grid)
            .map_err(|error| Failure::Unreachable(error.to_string()))?;
        Ok((store, backups))
    }
}

/// A backup in a directory or in a store.
#[derive(Debug, Args)]
pub(crate) struct SourceArgs {
    /// Backup directory; with --secret-key-file, a name from `grid backup list`, or `latest`
    directory: PathBuf,
    /// File from `grid backup keygen`, which decrypts a scheduled backup
    #[arg(long, value_name = "FILE")]
    secret_key_file: Option<PathBuf>,
    #[command(flatten)]
    place: StoreArgs,
}

/// An unencrypted backup on this machine.
pub(super) struct LocalBackup {
    pub(super) directory: PathBuf,
    pub(super) is_temporary: bool,
}

impl Drop for LocalBackup {
    fn drop(&mut self) {
        if self.is_temporary {
            clean_up(&self.directory);
        }
    }
}

impl SourceArgs {
    pub(super) fn config(&self) -> Option<&Path> {
        self.place.config.as_deref()
    }

    /// A backup in a store is decrypted into the new directory that `target` returns.
    pub(super) fn fetch(
        &self,
        build: Build,
        output: Output,
        target: impl FnOnce() -> anyhow::Result<PathBuf>,
    ) -> anyhow::Result<LocalBackup> {
        let name = self.directory.to_string_lossy();
        let Some(key_file) = &self.secret_key_file else {
            let is_name = name == LATEST || name.parse::<jiff::Timestamp>().is_ok();
            let names_store = self.place.store.is_some() || self.place.of_grid.is_some();
            if names_store
                || (is_name && !self.directory.exists())
                || self.directory.join(CONTENTS).exists()
            {
                return Err(usage("a scheduled backup is encrypted: give its name, --secret-key-file, and --store or --config").into());
            }
            return Ok(LocalBackup {
                directory: self.directory.clone(),
                is_temporary: false,
            });
        };
        let identities = read_identities(key_file)?;
        let (store, backups) = self.place.open(build)?;
        let backup = catalogue::select(&backups, &name)?;
        let directory = target()?;
        create_directory(&directory)?;
        let local = LocalBackup {
            directory,
            is_temporary: true,
        };
        output.print(&format!(
            "decrypting the backup {} into {}",
            backup.name(),
            local.directory.display()
        ))?;
        unpack(&*store, backup, &identities, &local.directory, output)?;
        Ok(local)
    }
}

pub(super) fn list(build: Build, args: &StoreArgs, output: Output) -> anyhow::Result<()> {
    let (_, backups) = args.open(build)?;
    let entry = |backup: &StoredBackup| {
        json!({
            "grid_id": backup.grid_id,
            "name": backup.name(),
            "created_at": backup.created_at,
            "bytes": backup.bytes(),
            "history": backup.history(),
            "version": backup.version(),
            "is_complete": backup.problem().is_none(),
            "problem": backup.problem(),
        })
    };
    let entries: Vec<Value> = backups.iter().map(entry).collect();
    output.result(&json!({"backups": entries}), || {
        let mut rows = table(["name", "grid", "history since", "version", "bytes", "state"]);
        for backup in &backups {
            rows.add_row([
                backup.name(),
                backup.grid_id.to_string(),
                backup.history().unwrap_or_default().to_owned(),
                backup.version().unwrap_or("1.0.0 or older").to_owned(),
                with_commas(backup.bytes()),
                backup.problem().unwrap_or_else(|| "complete".to_owned()),
            ]);
        }
        let histories: BTreeSet<&str> = backups.iter().filter_map(StoredBackup::history).collect();
        match histories.len() {
            0 if backups.is_empty() => "the store has no backups".to_owned(),
            0 | 1 => rows.to_string(),
            _ => format!("{rows}\n\nA grid prunes only its own history. Delete an earlier one yourself, once you no longer need it"),
        }
    })
}
