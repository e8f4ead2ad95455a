//! The options of `grid restore`.

use std::path::PathBuf;

use clap::Args;

/// `grid restore`
#[derive(Debug, Args)]
pub(crate) struct RestoreArgs {
    /// URL of the database that the old grid's data pump wrote to (or set DATABASE_URL)
    #[arg(long, value_name = "URL")]
    pub(crate) database_url: Option<String>,
    /// Directory with a backup of the same grid, older or newer than the database. Each partition is restored from the newer
    /// of the two, and the keys from the backup. `grid backup verify --unpack` makes a directory of a scheduled backup
    #[arg(long, value_name = "DIR", conflicts_with = "until")]
    pub(super) backup: Option<PathBuf>,
    /// Number of nodes in the new grid; further nodes can join it with empty directories
    #[arg(long, value_name = "N", default_value_t = 3,
        value_parser = clap::value_parser!(u32).range(1..=16))]
    pub(super) nodes: u32,
    /// Configuration file of the new grid, which sets its replica count
    #[arg(long, value_name = "FILE")]
    pub(super) config: Option<PathBuf>,
    /// Restore to this point in time, such as 2026-11-21T20:15:00Z. The database keeps the later changes and still belongs
    /// to the old grid, so the new grid needs another database
    #[arg(long, value_name = "TIME")]
    pub(crate) until: Option<jiff::Timestamp>,
    /// Create a staging copy, which has its own keys, simulates payments and can never affect the original. The database is only read
    #[arg(long)]
    pub(super) staging: bool,
    /// Restore even if the old grid may have accepted commands that never reached the database
    #[arg(long)]
    pub(super) accept_data_loss: bool,
    /// Keep every archived entry, even if a transfer between partitions is then half applied, and list each such message.
    /// Without this flag, the restore leaves out the fewest entries that make the state consistent
    #[arg(long)]
    pub(super) keep_all: bool,
    /// Directory with the old grid's ticket.key, identity.key and audit.key. The ticket key decrypts the log archive in the
    /// database and keeps tickets valid; the other two keep users logged in and continue the audit trail under the same key
    #[arg(long, value_name = "DIR")]
    pub(super) keys: Option<PathBuf>,
    /// The old grid's ticket.key, if you restore without the other keys
    #[arg(long, value_name = "FILE")]
    pub(super) ticket_key: Option<PathBuf>,
    /// Log everybody out, because a source that is not current lacks later revocations and logouts
    #[arg(long)]
    pub(crate) end_logins: bool,
    #[arg(skip)]
    pub(super) purpose: Purpose,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Purpose {
    #[default]
    Restore,
    /// The takeover by a second site, which has made sure that the old one is gone.
    Promotion,
    /// The same steps, but the database is only read, and the grid is deleted.
    Rehearsal,
}

/// The grid that a second site runs.
#[derive(Debug, Args)]
pub(crate) struct SiteArgs {
    /// URL of this site's PostgreSQL server, the old site's replica (or set DATABASE_URL)
    #[arg(long, value_name = "URL")]
    pub(crate) database_url: Option<String>,
    /// Directory with this site's copies of the grid's ticket.key, identity.key and audit.key
    #[arg(long, value_name = "DIR")]
    keys: PathBuf,
    /// Number of nodes in the new grid; further nodes can join it with empty directories
    #[arg(long, value_name = "N", default_value_t = 3,
        value_parser = clap::value_parser!(u32).range(1..=16))]
    nodes: u32,
    /// Configuration file of the new grid, which sets its replica count
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
}

impl RestoreArgs {
    pub(crate) fn of_site(site: &SiteArgs, purpose: Purpose) -> Self {
        Self {
            database_url: None,
            backup: None,
            nodes: site.nodes,
            config: site.config.clone(),
            until: None,
            staging: false,
            accept_data_loss: true,
            keep_all: false,
            keys: Some(site.keys.clone()),
            ticket_key: None,
            end_logins: false,
            purpose,
        }
    }

    pub(super) fn takes_database(&self) -> bool {
        self.until.is_none() && !self.staging && self.purpose != Purpose::Rehearsal
    }
}
