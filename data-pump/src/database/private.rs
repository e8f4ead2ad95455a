//! Access to a private server from outside its supervisor: its process ID, and its socket, which can be hidden temporarily. Used
//! to measure the grid while its database is unreachable or killed.
//!
//! A *private* server is a PostgreSQL server that Spacegrid itself starts, in its data directory.

use std::fs;
use std::path::{Path, PathBuf};

use super::DatabaseError;
use super::socket::{SOCKET_PORT, socket_dir};
use super::supervisor::recorded_pid;

/// The private server of a data directory.
#[derive(Clone, Debug)]
pub struct PrivateServer {
    data: PathBuf,
    socket: PathBuf,
}

/// A guard that keeps a server unreachable for new connections. Dropping it restores the socket.
#[derive(Debug)]
pub struct HiddenSocket {
    socket: PathBuf,
    hidden_path: PathBuf,
}

impl PrivateServer {
    /// The server under a data directory, or `None` if the directory has no cluster.
    ///
    /// # Errors
    /// [`DatabaseError::Io`] when the directory cannot be read.
    pub fn of(data_dir: &Path) -> Result<Option<Self>, DatabaseError> {
        let found = fs::canonicalize(data_dir);
        let home = found
            .map_err(DatabaseError::io("the data directory"))?
            .join("postgres");
        let data = home.join("data");
        let socket = socket_dir(&home).join(format!(".s.PGSQL.{SOCKET_PORT}"));
        Ok(data
            .join("PG_VERSION")
            .exists()
            .then_some(Self { data, socket }))
    }

    /// The process ID from `postmaster.pid`.
    #[must_use]
    pub fn pid(&self) -> Option<i32> {
        recorded_pid(&self.data)
    }

    /// Renames the socket, so that new connections fail. Open connections are unaffected.
    ///
    /// # Errors
    /// [`DatabaseError::Io`] if the socket does not exist or cannot be renamed.
    pub fn hide(&self) -> Result<HiddenSocket, DatabaseError> {
        let hidden_path = self.socket.with_extension("hidden");
        fs::rename(&self.socket, &hidden_path)
            .map_err(DatabaseError::io("hide the server's socket"))?;
        Ok(HiddenSocket {
            socket: self.socket.clone(),
            hidden_path,
        })
    }
}

impl Drop for HiddenSocket {
    fn drop(&mut self) {
        // If the server has restarted, it has created a new socket, which is kept.
        if !self.socket.exists()
            && let Err(error) = fs::rename(&self.hidden_path, &self.socket)
        {
            tracing::warn!(%error, "the database's socket could not be restored");
        }
    }
}
