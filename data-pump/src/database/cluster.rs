//! Creates and starts a private PostgreSQL cluster: one server with its data directory, which this process owns.
//!
//! ```text
//!   data_dir/postgres/data           the cluster; initdb creates it under a temporary name
//!   data_dir/postgres/run            the socket; elsewhere if this path is too long for a socket
//!   data_dir/postgres/postgres.log   the server's log; the previous log is next to it
//! ```

use std::ffi::OsString;
use std::fs;
use std::path::Path;

use super::DatabaseError;
use super::binaries::{Installation, installed};
use super::external::major_of;
use super::run_as::{ChildLifetime, Identity};
use super::socket::{SOCKET_PORT, private_folder, socket_dir, url};
use super::supervisor::{ServerSpec, Supervisor};

/// The superuser of a private cluster, and the database that every cluster has.
const SUPERUSER: &str = "spacegrid";
const DATABASE_NAME: &str = "postgres";

/// Server settings of a private cluster. Every commit is synced, so committed rows are durable.
///
/// The end of a checkpoint keeps the disk busy for up to half a second, and the nodes sync their own WAL to the same disk.
/// Checkpoints are therefore rare: one per 2 GiB of WAL. Crash recovery may have to replay that much, at about 4 s per GiB. For
/// the same reason, the WAL is flushed continuously in small pieces instead of only at commit, and vacuum is throttled to about 8
/// MB/s.
const SETTINGS: &[(&str, &str)] = &[
    ("listen_addresses", ""),
    ("unix_socket_permissions", "0700"),
    ("max_connections", "32"),
    ("fsync", "on"),
    // The default method of macOS leaves commits in the drive's cache.
    #[cfg(target_os = "macos")]
    ("wal_sync_method", "fsync_writethrough"),
    ("synchronous_commit", "on"),
    ("full_page_writes", "on"),
    ("max_wal_size", "4GB"),
    ("checkpoint_timeout", "15min"),
    ("wal_writer_delay", "20ms"),
    ("wal_writer_flush_after", "256kB"),
    ("autovacuum", "on"),
    ("autovacuum_vacuum_cost_delay", "10ms"),
    // Growing tables are analysed every minute, at a cost that rises with this sample size. The default is 100.
    ("default_statistics_target", "30"),
    ("jit", "off"),
    ("log_line_prefix", "%m [%p] "),
    ("cluster_name", "spacegrid"),
];

/// `shared_buffers` is the machine's memory divided by this number.
const SHARED_BUFFERS_DIVISOR: u64 = 8;
/// Lower and upper bounds of `shared_buffers`. PostgreSQL uses the memory only as needed.
const SHARED_BUFFERS_MIB: (u64, u64) = (128, 512);

pub(super) struct RunningCluster {
    pub(super) url: String,
    pub(super) version: String,
    pub(super) supervisor: Supervisor,
}

/// Creates the cluster under `data_dir` if it does not exist, and starts it.
pub(super) fn start(data_dir: &Path) -> Result<RunningCluster, DatabaseError> {
    let installations = installed();
    if installations.is_empty() {
        return Err(DatabaseError::NotInstalled);
    }
    let home = std::path::absolute(data_dir)
        .map_err(DatabaseError::io("the current directory"))?
        .join("postgres");
    private_folder(&home)?;
    let data = home.join("data");
    let socket_dir = socket_dir(&home);
    private_folder(&socket_dir)?;
    let identity = Identity::choose(&[&home, &socket_dir])?;
    let installation = match version_of(&data)? {
        Some(needed) => choose(&installations, &needed, &data)?,
        None => {
            let preferred = &installations[0];
            create_cluster(preferred, &identity, &home, &data)?;
            preferred
        }
    };
    identity.take_over(&data)?;
    let mut arguments: Vec<OsString> = vec!["-D".into(), data.clone().into()];
    let mut set = |name: &str, value: &std::ffi::OsStr| {
        let mut setting = OsString::from(format!("{name}="));
        setting.push(value);
        arguments.extend(["-c".into(), setting]);
    };
    for (name, value) in SETTINGS {
        set(name, value.as_ref());
    }
    set("shared_buffers", shared_buffers(memory_mib()).as_ref());
    set("port", SOCKET_PORT.to_string().as_ref());
    set("unix_socket_directories", socket_dir.as_os_str());
    let supervisor = Supervisor::start(ServerSpec {
        program: installation.program("postgres"),
        arguments,
        identity,
        data,
        log: home.join("postgres.log"),
    })?;
    Ok(RunningCluster {
        url: url(SUPERUSER, DATABASE_NAME, &socket_dir),
        version: installation.version.clone(),
        supervisor,
    })
}

/// The machine's memory in MiB, or zero if it is unknown.
#[cfg(target_os = "linux")]
fn memory_mib() -> u64 {
    nix::sys::sysinfo::sysinfo().map_or(0, |system| system.ram_total() >> 20)
}

#[cfg(not(target_os = "linux"))]
fn memory_mib() -> u64 {
    0
}

fn shared_buffers(memory_mib: u64) -> String {
    let (min, max) = SHARED_BUFFERS_MIB;
    format!(
        "{}MB",
        (memory_mib / SHARED_BUFFERS_DIVISOR).clamp(min, max)
    )
}

fn choose<'a>(
    installations: &'a [Installation],
    needed: &str,
    data: &Path,
) -> Result<&'a Installation, DatabaseError> {
    installations
        .iter()
        .find(|installation| Some(installation.major) == major_of(needed))
        .ok_or_else(|| DatabaseError::OtherVersion {
            path: data.to_owned(),
            needed: needed.to_owned(),
            installed: installations
                .iter()
                .map(|installation| installation.version.as_str())
                .collect::<Vec<_>>()
                .join(", "),
        })
}

/// The major version that created the cluster, or `None` if there is no cluster yet.
fn version_of(data: &Path) -> Result<Option<String>, DatabaseError> {
    match fs::read_to_string(data.join("PG_VERSION")) {
        Ok(version) => Ok(Some(version.trim().to_owned())),
        Err(_) if !data.exists() => Ok(None),
        Err(error) => Err(DatabaseError::Start(format!(
            "{} is there but is no cluster ({error}); move it away",
            data.display()
        ))),
    }
}

/// Creates a cluster in a temporary directory, and renames it once it is complete.
fn create_cluster(
    installation: &Installation,
    identity: &Identity,
    home: &Path,
    data: &Path,
) -> Result<(), DatabaseError> {
    let unfinished = home.join("data.unfinished");
    if unfinished.exists() {
        fs::remove_dir_all(&unfinished).map_err(DatabaseError::io(format!(
            "remove {}",
            unfinished.display()
        )))?;
    }
    let mut command = identity.command(&installation.program("initdb"), ChildLifetime::Independent);
    command
        .arg("-D")
        .arg(&unfinished)
        .args(["-U", SUPERUSER, "-E", "UTF8", "--locale=C", "--auth=trust"])
        .current_dir(home);
    let output = command.output().map_err(DatabaseError::io("run initdb"))?;
    if !output.status.success() {
        return Err(DatabaseError::Start(format!(
            "initdb: {}",
            String::from_utf8_lossy(&output.stderr).trim()
        )));
    }
    fs::rename(&unfinished, data)
        .map_err(DatabaseError::io(format!("rename to {}", data.display())))
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    #[test]
    fn buffers_are_a_part_of_the_memory_within_bounds() {
        assert_eq!(shared_buffers(0), "128MB");
        assert_eq!(shared_buffers(2_048), "256MB");
        assert_eq!(shared_buffers(64_000), "512MB");
        assert!(memory_mib() > 0);
    }

    #[test]
    fn another_version_is_refused_with_both_named() {
        let installations = [Installation {
            folder: PathBuf::from("/x"),
            version: "15.18".to_owned(),
            major: 15,
        }];
        let error = choose(&installations, "17", Path::new("/d")).expect_err("refused");
        let text = error.to_string();
        assert!(text.contains("17") && text.contains("15.18"), "{text}");
        assert!(choose(&installations, "15", Path::new("/d")).is_ok());
    }
}
