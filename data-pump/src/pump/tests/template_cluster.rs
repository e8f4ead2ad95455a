//! A template cluster with the latest schema, for tests. It is created once, cached in the build directory, and copied for each
//! test, because creating a cluster takes seconds of CPU time.

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::Command;

use data_pump::database::{
    DatabaseChoice, DatabaseError, DatabaseOptions, find_or_start, installed_version,
};
use data_pump::schema::{migrate, migrator};
use sqlx::{Connection, PgConnection};
use tokio::sync::OnceCell;

use super::APPLICATION;

/// Copies the template into `data_dir`, for [`find_or_start`] to start.
pub(crate) async fn prepare(data_dir: &Path) -> Result<(), DatabaseError> {
    static PREPARED: OnceCell<PathBuf> = OnceCell::const_new();
    let prepared = PREPARED.get_or_try_init(ensure_template).await?;
    let home = data_dir.join("postgres");
    fs::create_dir(&home).expect("a new folder");
    copy(prepared, &home.join("data"));
    Ok(())
}

fn copy(from: &Path, to: &Path) {
    let copied = Command::new("cp").arg("-a").args([from, to]).status();
    assert!(copied.expect("cp").success());
}

/// The cache key: a hash of the migrations and the PostgreSQL version.
fn key() -> Result<u64, DatabaseError> {
    let version = installed_version().ok_or(DatabaseError::NotInstalled)?;
    let mut hasher = DefaultHasher::new();
    version.hash(&mut hasher);
    for migration in migrator(APPLICATION).iter() {
        migration.checksum.hash(&mut hasher);
    }
    Ok(hasher.finish())
}

async fn ensure_template() -> Result<PathBuf, DatabaseError> {
    let program = std::env::current_exe().expect("a path");
    let build = program.ancestors().nth(2).expect("a folder of the build");
    let cache_dir = build.join("test-databases").join(env!("CARGO_PKG_NAME"));
    let template = cache_dir.join(format!("{:016x}", key()?));
    if template.exists() {
        return Ok(template);
    }
    let folder = tempfile::tempdir().expect("folder");
    let mut options = DatabaseOptions::new(folder.path());
    options.choice = DatabaseChoice::Supervised;
    let database = find_or_start(options).await?;
    let connection = PgConnection::connect(&database.url).await;
    let mut connection = connection.expect("answers");
    migrate(APPLICATION, &mut connection)
        .await
        .expect("migrated");
    connection.close().await.expect("closed");
    database.stop().await?;
    // Remove the templates of earlier migrations.
    let _ = fs::remove_dir_all(&cache_dir);
    fs::create_dir_all(&cache_dir).expect("folder");
    let unfinished = cache_dir.join(format!("{}.unfinished", std::process::id()));
    copy(&folder.path().join("postgres/data"), &unfinished);
    fs::rename(&unfinished, &template).expect("renamed");
    Ok(template)
}
