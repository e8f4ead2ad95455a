//! Embeds the files of `migrations/` in the binary. Add each new file to the list here.
//!
//! sqlx has a macro for this, but using it compiles sqlx and its dependencies a second time.

use std::sync::LazyLock;

use sqlx::SqlSafeStr as _;
use sqlx::migrate::{Migration, MigrationType, Migrator};

macro_rules! files {
    ($($name:literal),+ $(,)?) => {
        &[$(($name, include_str!(concat!("../../migrations/", $name, ".sql")))),+]
    };
}

/// Each file's name (`VERSION_DESCRIPTION`) and its SQL.
const FILES: &[(&str, &str)] = files![
    "0001_pump",
    "0002_auctions",
    "0003_box_office",
    "0004_dead_letters",
    "0005_archive",
    "0006_audit",
    "0007_months",
    "0009_lives",
    "0010_waiting_rooms",
    "0011_served_requests",
    "0012_estimates",
    "0020_refill",
    "0021_months_lock",
    "0022_domains",
    "0023_orders",
    "0024_purchases",
    "0025_refunds",
    "0026_purchase_times",
    "0027_audit_seams",
    "0028_details",
    "0029_requests",
    "0030_packs",
    "0031_pictures",
    "0032_saleroom",
    "0033_halls",
    "0034_seat_limits",
    "0035_units",
    "0036_consignment",
    "0037_live_lots",
    "0038_pack_lists",
];

pub(super) static MIGRATOR: LazyLock<Migrator> = LazyLock::new(|| {
    let migrations = FILES.iter().map(|(name, sql)| {
        let (version, description) = name.split_once('_').unwrap_or((name, ""));
        Migration::new(
            version.parse().unwrap_or_default(),
            description.replace('_', " ").into(),
            MigrationType::Simple,
            sql.into_sql_str(),
            false,
        )
    });
    Migrator::with_migrations(migrations.collect())
});

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[tokio::test]
    async fn every_file_is_built_in_as_the_databases_of_earlier_builds_know_it() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("migrations");
        let files = Migrator::new(folder.as_path()).await.expect("migrations");
        let all = |migrator: &Migrator| -> Vec<_> {
            let migrations = migrator.iter().cloned();
            migrations
                .map(|one| (one.version, one.description, one.checksum, one.no_tx))
                .collect()
        };
        assert_eq!(all(&MIGRATOR), all(&files));
    }
}
