//! A template cluster with the latest schema, for tests. It is created once, cached in the build directory, and copied for each
//! test, because creating a cluster takes seconds of CPU time.

use std::collections::BTreeSet;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::Command;

use sqlx::{Connection, PgConnection};
use tokio::sync::OnceCell;

use super::binaries::installed;
use super::{DatabaseChoice, DatabaseError, DatabaseOptions, provide};
use crate::schema::migrate;

/// Copies the template into `data_dir`, for [`provide`] to start.
pub(crate) async fn prepare(data_dir: &Path) -> Result<(), DatabaseError> {
    static PREPARED: OnceCell<PathBuf> = OnceCell::const_new();
    let prepared = PREPARED.get_or_try_init(make).await?;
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
    let installed = installed();
    let newest = installed.first().ok_or(DatabaseError::NotInstalled)?;
    let mut hasher = DefaultHasher::new();
    newest.version.hash(&mut hasher);
    let files = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/migrations"));
    let files: BTreeSet<_> = files
        .expect("a folder")
        .map(|file| file.expect("a file").path())
        .collect();
    for file in files {
        fs::read(file).expect("a file").hash(&mut hasher);
    }
    Ok(hasher.finish())
}

async fn make() -> Result<PathBuf, DatabaseError> {
    let program = std::env::current_exe().expect("a path");
    let build = program.ancestors().nth(2).expect("a folder of the build");
    let all = build.join("test-databases");
    let place = all.join(format!("{:016x}", key()?));
    if place.exists() {
        return Ok(place);
    }
    let folder = tempfile::tempdir().expect("folder");
    let mut options = DatabaseOptions::new(folder.path());
    options.choice = DatabaseChoice::Supervised;
    let database = provide(options).await?;
    let connection = PgConnection::connect(&database.url).await;
    let mut connection = connection.expect("answers");
    migrate(&mut connection).await.expect("migrated");
    connection.close().await.expect("closed");
    database.stop().await?;
    // Remove the templates of earlier migrations.
    let _ = fs::remove_dir_all(&all);
    fs::create_dir_all(&all).expect("folder");
    let unfinished = all.join(format!("{}.unfinished", std::process::id()));
    copy(&folder.path().join("postgres/data"), &unfinished);
    fs::rename(&unfinished, &place).expect("renamed");
    Ok(place)
}
