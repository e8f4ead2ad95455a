//! Private clusters, with the PostgreSQL that is installed on this machine.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use data_pump::database::{
    Database, DatabaseChoice, DatabaseError, DatabaseOptions, find_or_start,
};
use sqlx::{Connection, PgConnection};

/// Reports a skipped test and returns `None` if PostgreSQL is not installed.
async fn start(data_dir: &Path) -> Option<Database> {
    let mut options = DatabaseOptions::new(data_dir);
    options.choice = DatabaseChoice::Supervised;
    match find_or_start(options).await {
        Ok(database) => Some(database),
        Err(DatabaseError::NotInstalled) => {
            test_support::skip!("no PostgreSQL is installed on this machine");
            None
        }
        Err(error) => panic!("{error}"),
    }
}

/// A data directory that other users can access, unlike a default temporary folder.
fn data_dir() -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("folder");
    open_to_all(folder.path());
    folder
}

fn open_to_all(folder: &Path) {
    use std::os::unix::fs::PermissionsExt;
    std::fs::set_permissions(folder, std::fs::Permissions::from_mode(0o755)).expect("our folder");
}

fn server_pid(data_dir: &Path) -> i32 {
    let record = std::fs::read_to_string(data_dir.join("postgres/data/postmaster.pid"))
        .expect("a running server has a record");
    record
        .lines()
        .next()
        .and_then(|line| line.parse().ok())
        .expect("its first line is a number")
}

fn is_running(pid: i32) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{pid}/stat"));
    // A killed server is a zombie until it is reaped.
    status.is_ok_and(|text| !text.contains(") Z "))
}

fn wait_until(what: &str, condition: impl Fn() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !condition() {
        assert!(Instant::now() < deadline, "waiting until {what}");
        std::thread::sleep(Duration::from_millis(10));
    }
}

async fn connect(database: &Database) -> PgConnection {
    PgConnection::connect(&database.url).await.expect("answers")
}

/// A session, and the process that serves it.
async fn connect_to_backend(database: &Database) -> (PgConnection, i32) {
    let mut connection = connect(database).await;
    let backend = sqlx::query_scalar("SELECT pg_backend_pid()")
        .fetch_one(&mut connection)
        .await
        .expect("a number");
    (connection, backend)
}

#[tokio::test]
async fn a_cluster_keeps_its_data_across_restarts() {
    let folder = data_dir();
    let Some(database) = start(folder.path()).await else {
        return;
    };
    assert!(database.durable && !database.single_connection);
    let mut connection = connect(&database).await;
    for (setting, expected) in [
        ("fsync", "on"),
        ("synchronous_commit", "on"),
        ("listen_addresses", ""),
        ("server_encoding", "UTF8"),
    ] {
        let value: String = sqlx::query_scalar("SELECT current_setting($1)")
            .bind(setting)
            .fetch_one(&mut connection)
            .await
            .expect("a setting");
        assert_eq!(value, expected, "{setting}");
    }
    sqlx::query("CREATE TABLE kept AS SELECT 1 AS n")
        .execute(&mut connection)
        .await
        .expect("created");
    drop(connection);
    let pid = server_pid(folder.path());
    database.stop().await.expect("stops by itself");
    assert!(!is_running(pid));

    let database = start(folder.path()).await.expect("installed");
    let kept: i32 = sqlx::query_scalar("SELECT n FROM kept")
        .fetch_one(&mut connect(&database).await)
        .await
        .expect("kept");
    assert_eq!(kept, 1);
    let pid = server_pid(folder.path());
    drop(database);
    assert!(!is_running(pid), "dropping stops it too");
}

#[tokio::test]
async fn a_cluster_starts_in_a_folder_that_only_root_can_access() {
    // A temporary folder has mode 0700, so only root can access it when the test runs as root.
    let folder = tempfile::tempdir().expect("folder");
    let deep = folder.path().join("a".repeat(100));
    let Some(database) = start(&deep).await else {
        return;
    };
    connect(&database).await;
    database.stop().await.expect("stops by itself");
}

/// A report must not take CPU time from the nodes on the same machine.
#[tokio::test]
async fn sessions_get_a_lower_priority_where_the_kernel_has_autogroups() {
    if std::fs::read_to_string("/proc/sys/kernel/sched_autogroup_enabled")
        .is_ok_and(|text| text.trim() != "1")
        || !Path::new("/proc/self/autogroup").exists()
    {
        test_support::skip!("this kernel does not schedule by session");
        return;
    }
    let folder = data_dir();
    let Some(database) = start(folder.path()).await else {
        return;
    };
    let (connection, backend) = connect_to_backend(&database).await;
    let group = || std::fs::read_to_string(format!("/proc/{backend}/autogroup"));
    if group().is_ok_and(|line| line.trim().is_empty()) {
        test_support::skip!("sessions have no groups of their own here");
        return;
    }
    wait_until("the backend's session steps back", || {
        group().is_ok_and(|line| line.trim().ends_with("nice 4"))
    });
    drop(connection);
    database.stop().await.expect("stops by itself");
}

/// On a busy machine, a low-priority main process would neither start nor open sessions.
#[tokio::test]
async fn sessions_get_a_lower_priority_but_the_server_does_not() {
    let folder = data_dir();
    let Some(database) = start(folder.path()).await else {
        return;
    };
    let (connection, backend) = connect_to_backend(&database).await;
    wait_until("the backend steps back", || {
        priority(backend) == SESSION_PRIORITY
    });
    let own = i32::try_from(std::process::id()).expect("a process number");
    assert_eq!(priority(server_pid(folder.path())), priority(own));
    drop(connection);
    database.stop().await.expect("stops by itself");
}

/// Niceness 4 with the default scheduling policy: a reduced CPU share on a busy machine.
const SESSION_PRIORITY: (i64, i64) = (4, 0);

/// A process's niceness and scheduling policy.
fn priority(pid: i32) -> (i64, i64) {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).expect("it runs");
    // proc(5): they are the 19th and the 41st field; the second is a name that may have spaces in it.
    let (_, after_name) = stat.rsplit_once(") ").expect("a name");
    let fields: Vec<&str> = after_name.split(' ').collect();
    let field = |number: usize| fields[number - 3].parse().expect("a number");
    (field(19), field(41))
}

#[tokio::test]
async fn a_killed_server_is_started_again() {
    let folder = data_dir();
    let Some(database) = start(folder.path()).await else {
        return;
    };
    let first = server_pid(folder.path());
    kill(first);
    wait_until("another server runs", || {
        let record = folder.path().join("postgres/data/postmaster.pid");
        std::fs::read_to_string(record).is_ok_and(|text| !text.starts_with(&first.to_string()))
    });
    let deadline = Instant::now() + Duration::from_secs(60);
    while PgConnection::connect(&database.url).await.is_err() {
        assert!(Instant::now() < deadline, "it answers again");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    database.stop().await.expect("stops by itself");
}

#[tokio::test]
async fn a_server_stops_when_its_parent_is_killed() {
    let folder = data_dir();
    if start(folder.path()).await.is_none() {
        return;
    }
    // The test binary runs itself as the parent that is killed.
    let mut parent = Command::new(std::env::current_exe().expect("this test"))
        .args(["--exact", "parent_that_waits", "--ignored", "--nocapture"])
        .env("DATA_PUMP_TEST_DATA_DIR", folder.path())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("runs");
    let ready = folder.path().join("ready");
    wait_until("the parent has a server", || ready.exists());
    let pid = server_pid(folder.path());
    assert!(is_running(pid));
    parent.kill().expect("our child");
    parent.wait().expect("our child");
    wait_until("the server is gone", || !is_running(pid));
    let database = start(folder.path()).await.expect("its folder is free");
    database.stop().await.expect("stops by itself");
}

/// Not a test: the parent of [`a_server_stops_when_its_parent_is_killed`].
#[tokio::test]
#[ignore = "run by another test"]
async fn parent_that_waits() {
    let Some(folder) = std::env::var_os("DATA_PUMP_TEST_DATA_DIR") else {
        return;
    };
    let _database = start(Path::new(&folder)).await;
    std::fs::write(Path::new(&folder).join("ready"), "").expect("our folder");
    std::future::pending::<()>().await;
}

#[tokio::test]
async fn another_major_version_is_refused() {
    let folder = data_dir();
    let Some(database) = start(folder.path()).await else {
        return;
    };
    database.stop().await.expect("stops by itself");
    std::fs::write(folder.path().join("postgres/data/PG_VERSION"), "12\n").expect("our folder");
    let mut options = DatabaseOptions::new(folder.path());
    options.choice = DatabaseChoice::Supervised;
    let error = find_or_start(options).await.expect_err("refused");
    assert!(
        matches!(error, DatabaseError::OtherVersion { .. }),
        "{error}"
    );
}

fn kill(pid: i32) {
    let killed = Command::new("kill")
        .args(["-9", &pid.to_string()])
        .status()
        .expect("kill runs");
    assert!(killed.success());
}
