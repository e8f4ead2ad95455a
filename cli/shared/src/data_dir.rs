//! The data directory of `grid up`.
//!
//! ```text
//!   grid.json      the grid's ID, its nodes and their ports; replaced atomically
//!   ticket.key     signs ticket codes; readable only by its owner
//!   identity.key   signs the grid's own tokens; readable only by its owner
//!   identity.pub   verifies those tokens, for standalone gateways
//!   audit.key      signs the audit trail; readable only by its owner
//!   audit.pub      verifies the audit trail; public
//!   admin.token    the bearer token for the admin API; readable only by its owner
//!   certs/         the CA and the nodes' certificates, if any
//!   up.lock        locked by the running `grid up`
//!   last-event     the ID of the most recently imported event
//!   node-N/        a node's log and snapshots, node.log, node.pid; join.json if it joined later
//!   gateway-N/     a standalone gateway's audit.log, gateway.log, gateway.pid
//!   postgres/      the private database
//! ```

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::admin_token::AdminToken;
use crate::failure::Failure;
use crate::membership::{self, ListenAddresses, connect_address};
use crate::private_file;

/// The version of the directory layout that this build writes.
const FORMAT: u32 = 1;
const ADMIN_TOKEN: &str = "admin.token";
/// The length of a secret key, in bytes.
pub const SECRET_BYTES: usize = 32;

/// The content of `grid.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct GridFile {
    /// The version of the directory layout.
    pub format: u32,
    /// The grid's unique ID.
    pub grid_id: Uuid,
    /// The number of partitions, which never changes.
    pub partitions: u32,
    /// The current nodes.
    pub nodes: Vec<NodeEntry>,
    /// The number of founding nodes. Their gateways have consecutive ports.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub founded: Option<usize>,
    /// The standalone gateways.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gateways: Vec<GatewayPort>,
    /// The database URL of the current or last run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub database_url: Option<String>,
    /// Whether the current or last run was started without a database.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_database: bool,
    /// Whether the grid was created without the applications, which never changes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_apps: bool,
    /// The mock external services of the current or last run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sandbox: Option<SandboxUrls>,
    /// Options of `grid up` that persist until they are overridden.
    #[serde(default, rename = "told")]
    pub saved_options: SavedOptions,
}

/// The addresses of the mock services that `grid up --demo` runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SandboxUrls {
    /// The mock payment provider.
    pub payments: String,
    /// The mock mail server.
    pub mail: String,
}

/// Options of `grid up` that are remembered between runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SavedOptions {
    /// The path of the configuration file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub config: Option<PathBuf>,
    /// The URL of an existing database.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub database_url: Option<String>,
    /// The URL at which clients reach the gateways.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub public_url: Option<String>,
    /// Whether the autoscaler's driver runs.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub autoscale: bool,
    /// By file name, the IDs of secret keys that must not be regenerated silently.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub keys: BTreeMap<String, String>,
}

/// A node in `grid.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NodeEntry {
    /// The node ID, starting at 1.
    pub id: u64,
    /// The port for traffic between nodes.
    pub raft_port: u16,
    /// The port of the node's gateway.
    pub gateway_port: u16,
    /// The listen addresses of a node that joined later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub joined: Option<ListenAddresses>,
}

/// A standalone gateway in `grid.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct GatewayPort {
    /// The gateway ID, starting at 1.
    pub id: u64,
    /// The port that the gateway listens on.
    pub port: u16,
}

impl GatewayPort {
    /// The gateway's base URL on the loopback interface.
    #[must_use]
    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }
}

impl NodeEntry {
    /// Creates the entry of a founding node.
    #[must_use]
    pub fn new(id: u64, raft_port: u16, gateway_port: u16) -> Self {
        Self {
            id,
            raft_port,
            gateway_port,
            joined: None,
        }
    }

    /// The base URL of the node's gateway.
    #[must_use]
    pub fn gateway_url(&self) -> String {
        match self.joined {
            Some(listens) => format!("http://{}", connect_address(listens.gateway)),
            None => format!("http://127.0.0.1:{}", self.gateway_port),
        }
    }

    /// The address at which other nodes on this machine reach the node.
    #[must_use]
    pub fn raft_address(&self) -> String {
        match self.joined {
            Some(listens) => connect_address(listens.raft).to_string(),
            None => format!("127.0.0.1:{}", self.raft_port),
        }
    }
}

impl GridFile {
    /// Describes a new grid with its founding nodes.
    #[must_use]
    pub fn new(grid_id: Uuid, partitions: u32, nodes: Vec<NodeEntry>) -> Self {
        Self {
            format: FORMAT,
            grid_id,
            partitions,
            founded: Some(nodes.len()),
            nodes,
            gateways: Vec::new(),
            database_url: None,
            no_database: false,
            no_apps: false,
            sandbox: None,
            saved_options: SavedOptions::default(),
        }
    }

    /// The base URLs of the nodes' gateways, which also serve the admin API.
    #[must_use]
    pub fn gateway_urls(&self) -> Vec<String> {
        self.nodes.iter().map(NodeEntry::gateway_url).collect()
    }
}

/// A handle to a data directory.
#[derive(Clone, Debug)]
pub struct DataDir {
    path: PathBuf,
}

/// Held while `grid up` runs.
#[derive(Debug)]
pub struct UpLock {
    _file: File,
}

impl DataDir {
    /// Creates the handle without touching the file system.
    #[must_use]
    pub fn new(path: PathBuf) -> Self {
        Self { path }
    }

    /// The directory's path, which is absolute after [`Self::create`].
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The subdirectory of a node.
    #[must_use]
    pub fn node(&self, id: u64) -> PathBuf {
        self.path.join(format!("node-{id}"))
    }

    /// The subdirectory of a standalone gateway.
    #[must_use]
    pub fn gateway(&self, id: u64) -> PathBuf {
        self.path.join(format!("gateway-{id}"))
    }

    /// Creates the directory, restricts it to its owner, and makes the path absolute for child processes.
    ///
    /// # Errors
    /// [`Failure::DataDirectory`] if the directory or a file in it is unusable.
    pub fn create(&mut self) -> anyhow::Result<()> {
        // Leave the permissions alone if the user chose an existing directory that holds no grid.
        let is_own = !self.path.exists() || self.path.join("grid.json").exists();
        let made = fs::create_dir_all(&self.path).and_then(|()| fs::canonicalize(&self.path));
        self.path = made.map_err(|error| self.unusable(&format!("cannot be created: {error}")))?;
        if is_own {
            let restricted = private_file::restrict_files(&self.path);
            restricted
                .map_err(|error| self.unusable(&format!("cannot be made private: {error}")))?;
        }
        Ok(())
    }

    /// Builds an error about this directory; `why` completes the sentence.
    #[must_use]
    pub fn unusable(&self, why: &str) -> Failure {
        Failure::DataDirectory(format!("the data directory {} {why}", self.path.display()))
    }

    /// Locks the directory against other `grid up` processes.
    ///
    /// # Errors
    /// As [`Self::create`].
    pub fn lock(&self) -> anyhow::Result<UpLock> {
        let path = self.path.join("up.lock");
        let file = OpenOptions::new()
            .create(true)
            .truncate(false)
            .write(true)
            .open(&path);
        let file = file.map_err(|error| self.unusable(&format!("cannot be used: {error}")))?;
        if file.try_lock().is_err() {
            let why = "is used by another `grid up`; stop that one, or choose another directory \
                       with --data-dir";
            return Err(self.unusable(why).into());
        }
        Ok(UpLock { _file: file })
    }

    /// Reads `grid.json`; `None` if the directory holds no grid.
    ///
    /// # Errors
    /// As [`Self::create`].
    pub fn read(&self) -> anyhow::Result<Option<GridFile>> {
        let path = self.path.join("grid.json");
        let text = match fs::read(&path) {
            Ok(text) => text,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(self.unusable(&format!("cannot be read: {error}")).into()),
        };
        #[derive(Deserialize)]
        struct Format {
            format: u32,
        }
        let damaged = |error| self.unusable(&format!("has a damaged grid.json: {error}"));
        let Format { format } = serde_json::from_slice(&text).map_err(damaged)?;
        if format > FORMAT {
            let why = format!(
                "has format {format}, and this build reads up to {FORMAT}; use a newer build"
            );
            return Err(self.unusable(&why).into());
        }
        let mut grid: GridFile = serde_json::from_slice(&text).map_err(damaged)?;
        grid.founded.get_or_insert(grid.nodes.len());
        membership::update_nodes(&self.path, &mut grid);
        Ok(Some(grid))
    }

    /// Replaces `grid.json`. Only its owner may read it, because the database URL may contain a password.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn write(&self, grid: &GridFile) -> anyhow::Result<()> {
        self.replace("grid.json", &serde_json::to_vec_pretty(grid)?)
    }

    /// Reads the secret key in the file `name`, generating it on first use.
    ///
    /// # Errors
    /// As [`Self::create`].
    pub fn secret(&self, name: &str) -> anyhow::Result<[u8; SECRET_BYTES]> {
        let text = match fs::read_to_string(self.path.join(name)) {
            Ok(text) => text,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => self.make_secret(name)?,
            Err(error) => return Err(self.unusable(&format!("cannot be read: {error}")).into()),
        };
        let hint = "the signing key must be 64 hexadecimal digits on a line of their own";
        parse_secret(text.trim_start_matches('\u{feff}').trim()).ok_or_else(|| {
            self.unusable(&format!("has a damaged {name}: {hint}"))
                .into()
        })
    }

    fn make_secret(&self, name: &str) -> anyhow::Result<String> {
        let mut secret = [0; SECRET_BYTES];
        getrandom::fill(&mut secret).map_err(|error| anyhow::anyhow!("{error}"))?;
        let text = hex::encode(secret);
        self.replace(name, text.as_bytes())?;
        Ok(text)
    }

    /// Reads the admin token, if the directory has one.
    ///
    /// # Errors
    /// As [`Self::create`].
    pub fn existing_admin_token(&self) -> anyhow::Result<Option<AdminToken>> {
        match fs::read_to_string(self.admin_token_path()) {
            Ok(text) => AdminToken::parse(&text).map(Some).map_err(|error| {
                self.unusable(&format!("has a damaged admin.token: {error}"))
                    .into()
            }),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
            Err(error) => {
                let why = format!("has an admin.token that cannot be read: {error}");
                Err(self.unusable(&why).into())
            }
        }
    }

    /// Reads the admin token, generating it on first use.
    ///
    /// # Errors
    /// As [`Self::create`].
    pub fn admin_token(&self) -> anyhow::Result<AdminToken> {
        match self.existing_admin_token()? {
            Some(token) => Ok(token),
            None => Ok(AdminToken::parse(&self.make_secret(ADMIN_TOKEN)?)?),
        }
    }

    /// The path of `admin.token`.
    #[must_use]
    pub fn admin_token_path(&self) -> PathBuf {
        self.path.join(ADMIN_TOKEN)
    }

    /// Records the most recently imported event. Does nothing if the directory holds no grid.
    pub fn remember_event(&self, event_id: &str) {
        if self.path.join("grid.json").exists() {
            // The record is only a convenience, so errors are ignored.
            let _ = self.replace("last-event", event_id.as_bytes());
        }
    }

    /// The ID of the most recently imported event.
    #[must_use]
    pub fn last_event(&self) -> Option<String> {
        let text = fs::read_to_string(self.path.join("last-event")).ok()?;
        Some(text.trim().to_owned())
    }

    fn replace(&self, name: &str, content: &[u8]) -> anyhow::Result<()> {
        private_file::replace(&self.path.join(name), content)
    }
}

/// Parses a hex-encoded secret key.
#[must_use]
pub fn parse_secret(text: &str) -> Option<[u8; SECRET_BYTES]> {
    // In a key ring, only the signing key is alone on its line.
    text.lines()
        .find_map(|line| hex::FromHex::from_hex(line.trim()).ok())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn directory() -> (tempfile::TempDir, DataDir) {
        let folder = tempfile::tempdir().expect("temporary directory");
        let mut directory = DataDir::new(folder.path().join("data"));
        directory.create().expect("made");
        (folder, directory)
    }

    #[test]
    fn a_secret_is_created_once_with_owner_only_permissions() {
        let (_folder, directory) = directory();
        let secret = directory.secret("ticket.key").expect("made");
        assert_eq!(directory.secret("ticket.key").expect("read"), secret);
        let file = fs::metadata(directory.path().join("ticket.key")).expect("there");
        assert_eq!(file.permissions().mode() & 0o777, 0o600);
    }

    #[test]
    fn the_admin_token_is_created_once_with_owner_only_permissions() {
        let (_folder, directory) = directory();
        assert!(
            directory
                .existing_admin_token()
                .expect("readable")
                .is_none()
        );
        let token = directory.admin_token().expect("made");
        assert_eq!(directory.admin_token().expect("read"), token);
        let file = fs::metadata(directory.admin_token_path()).expect("there");
        assert_eq!(file.permissions().mode() & 0o777, 0o600);
        fs::write(directory.admin_token_path(), "short").expect("written");
        let error = directory.admin_token().expect_err("damaged");
        assert_eq!(crate::failure::exit_code(&error), 6, "{error:#}");
    }

    #[test]
    fn a_newer_format_is_refused() {
        let (_folder, directory) = directory();
        assert!(directory.read().expect("readable").is_none());
        let grid = GridFile {
            format: FORMAT + 1,
            ..GridFile::new(Uuid::nil(), 4, Vec::new())
        };
        directory.write(&grid).expect("written");
        let error = directory.read().expect_err("refused");
        assert_eq!(crate::failure::exit_code(&error), 6, "{error:#}");
        assert!(format!("{error}").contains("newer"), "{error}");
    }

    #[test]
    fn the_directory_lock_is_exclusive() {
        let (_folder, directory) = directory();
        let lock = directory.lock().expect("free");
        assert_eq!(
            crate::failure::exit_code(&directory.lock().expect_err("held")),
            6
        );
        drop(lock);
        directory.lock().expect("free again");
    }
}
