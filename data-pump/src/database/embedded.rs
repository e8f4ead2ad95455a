//! PostgreSQL inside this process, for machines that have none.
//!
//! It serves one connection at a time: a second one waits until the first is closed. It does not sync its files, so a power
//! failure may corrupt it. Killing the process does not.
//!
//! It unpacks about 100 MB under `$XDG_CACHE_HOME` (default `~/.cache`). A process cannot safely change its own environment, so
//! the launcher must set that variable to keep all files in one place.

use std::fmt;
use std::os::unix::net::UnixStream;
use std::path::Path;

use pglite_oxide::PgliteServer;

use super::DatabaseError;
use super::socket::{SOCKET_PORT, private_folder, socket_dir, url};

/// Subdirectory of the data directory.
const FOLDER: &str = "postgres-embedded";
/// The embedded server has only this user and this database.
const SUPERUSER: &str = "postgres";
const DATABASE_NAME: &str = "template1";

/// The server's thread and its address.
pub(super) struct EmbeddedServer {
    server: PgliteServer,
    url: String,
}

impl fmt::Debug for EmbeddedServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EmbeddedServer")
            .field("url", &self.url)
            .finish_non_exhaustive()
    }
}

impl EmbeddedServer {
    /// Opens the database under `data_dir`, and creates it if necessary.
    pub(super) fn start(data_dir: &Path) -> Result<Self, DatabaseError> {
        let home = std::path::absolute(data_dir)
            .map_err(DatabaseError::io("the current directory"))?
            .join(FOLDER);
        private_folder(&home)?;
        let socket_dir = socket_dir(&home);
        private_folder(&socket_dir)?;
        let socket = socket_dir.join(format!(".s.PGSQL.{SOCKET_PORT}"));
        // A killed process leaves a stale socket file. Only a running process accepts the connection.
        if UnixStream::connect(&socket).is_ok() {
            return Err(DatabaseError::Start(format!(
                "another process serves {}; stop it, or choose another data directory",
                home.display()
            )));
        }
        match std::fs::remove_file(&socket) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                return Err(DatabaseError::io("remove the old socket")(error));
            }
            _ => {}
        }
        let server = PgliteServer::builder()
            .path(home.join("data"))
            .unix(&socket)
            .start()
            .map_err(|error| DatabaseError::Start(format!("{error:#}")))?;
        Ok(Self {
            server,
            url: url(SUPERUSER, DATABASE_NAME, &socket_dir),
        })
    }

    pub(super) fn url(&self) -> &str {
        &self.url
    }

    /// Stops the server and closes its files. All connections must be closed first.
    pub(super) fn stop(self) -> Result<(), DatabaseError> {
        self.server
            .shutdown()
            .map_err(|error| DatabaseError::Start(format!("stop: {error:#}")))
    }
}
