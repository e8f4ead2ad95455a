//! Merges the platform's migrations with an application's.
//!
//! A new migration takes the next number that neither list uses. Databases store the checksums, so released files never change.

use std::collections::BTreeMap;

use sqlx::migrate::{Migration, MigrationType, Migrator};
use sqlx::{AssertSqlSafe, SqlSafeStr as _};

use crate::application::{SqlApplication, SqlFile};
use crate::sql_files;

/// Named `VERSION_DESCRIPTION`.
const PLATFORM: &[SqlFile] = sql_files!["migrations":
    "0001_pump",
    "0004_dead_letters",
    "0005_archive",
    "0006_audit",
    "0007_months", // Partitions the table `changes` by month.
    "0011_served_requests",
    "0020_refill", // Tracks the rewriting of tables from the grid's memory, after a gap in the log.
    "0021_months_lock", // Locks the default partition before its rows move to a new month's.
    "0022_domains", // Adds the table `records`, with the current state of entities.
    "0027_audit_seams", // Lets a restored grid continue the audit trail of the original.
    "0035_units",
    "0039_destructive_acts",
    "0040_space_history",
    "0041_safeguards",
];

pub fn migrator(application: &dyn SqlApplication) -> Migrator {
    let mut files = BTreeMap::<&str, String>::new();
    for (name, sql) in PLATFORM.iter().chain(application.schema().migrations) {
        files.entry(name).or_default().push_str(sql);
    }
    let migrations = files.into_iter().map(|(name, sql)| {
        let (version, description) = name.split_once('_').unwrap_or((name, ""));
        Migration::new(
            version.parse().unwrap_or_default(),
            description.replace('_', " ").into(),
            MigrationType::Simple,
            AssertSqlSafe(sql).into_sql_str(),
            false,
        )
    });
    Migrator::with_migrations(migrations.collect())
}
