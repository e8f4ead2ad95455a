//! `join.json`: the saved options of a node that joined, for its next start by `grid node join` or `grid up`.

use std::fs;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use cli_shared::failure::Failure;
use cli_shared::membership::{JOIN_FILE, ListenAddresses};
use cli_shared::private_file;
use grid::NodeId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct JoinFile {
    pub(crate) grid_id: Uuid,
    pub(crate) partitions: u32,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) no_apps: bool,
    pub(crate) raft_listen: SocketAddr,
    pub(crate) gateway_listen: SocketAddr,
    /// The other members at the time of writing.
    pub(crate) members: Vec<(NodeId, String)>,
    #[serde(default)]
    pub(crate) options: JoinOptions,
}

/// The options of `grid node join` that persist until they are overridden. Paths are absolute.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct JoinOptions {
    pub(crate) zone: Option<String>,
    pub(crate) peer_address: Option<String>,
    pub(crate) public_url: Option<String>,
    pub(crate) ticket_key: Option<PathBuf>,
    pub(crate) audit_key: Option<PathBuf>,
    pub(crate) identity_key: Option<PathBuf>,
    pub(crate) certs: Option<PathBuf>,
    pub(crate) allow_plaintext: bool,
    pub(crate) config: Option<PathBuf>,
    pub(crate) database_url: Option<String>,
    pub(crate) no_database: bool,
}

impl JoinOptions {
    /// Fills in omitted options from `before`, and makes paths absolute.
    ///
    /// # Errors
    /// [`Failure::Usage`] if a file does not exist.
    pub(crate) fn or(self, before: &Self) -> Result<Self, Failure> {
        let absolute = |path: Option<PathBuf>| {
            let found = path.map(|path| {
                fs::canonicalize(&path)
                    .map_err(|error| Failure::Usage(format!("{}: {error}", path.display())))
            });
            found.transpose()
        };
        let names_database = self.database_url.is_some() || self.no_database;
        let names_security = self.certs.is_some() || self.allow_plaintext;
        let database = if names_database { &self } else { before };
        Ok(Self {
            database_url: database.database_url.clone(),
            no_database: database.no_database,
            zone: self.zone.or_else(|| before.zone.clone()),
            peer_address: self.peer_address.or_else(|| before.peer_address.clone()),
            public_url: self.public_url.or_else(|| before.public_url.clone()),
            ticket_key: absolute(self.ticket_key)?.or_else(|| before.ticket_key.clone()),
            audit_key: absolute(self.audit_key)?.or_else(|| before.audit_key.clone()),
            identity_key: absolute(self.identity_key)?.or_else(|| before.identity_key.clone()),
            certs: match names_security {
                true => absolute(self.certs)?,
                false => before.certs.clone(),
            },
            allow_plaintext: match names_security {
                true => self.allow_plaintext,
                false => before.allow_plaintext,
            },
            config: absolute(self.config)?.or_else(|| before.config.clone()),
        })
    }

    /// Overrides the arguments that `grid up` passes to its own nodes.
    pub(crate) fn replace_in(&self, arguments: &mut Vec<String>) {
        let path = |path: &Option<PathBuf>| path.as_ref().map(|path| path.display().to_string());
        let named = [
            ("zone", self.zone.clone()),
            ("peer-address", self.peer_address.clone()),
            ("public-url", self.public_url.clone()),
            ("ticket-key", path(&self.ticket_key)),
            ("audit-key", path(&self.audit_key)),
            ("identity-key", path(&self.identity_key)),
            ("certs", path(&self.certs)),
            ("config", path(&self.config)),
        ];
        for (name, value) in named {
            let Some(value) = value else { continue };
            let option = format!("--{name}=");
            arguments.retain(|argument| !argument.starts_with(&option));
            arguments.push(option + &value);
        }
        if self.allow_plaintext {
            arguments.retain(|argument| !argument.starts_with("--certs="));
            arguments.push("--allow-plaintext".to_owned());
        }
    }
}

impl JoinFile {
    /// Reads the file from a node's directory; `None` for a node that did not join.
    ///
    /// # Errors
    /// [`Failure::DataDirectory`] if the file is unreadable or damaged.
    pub(crate) fn read(directory: &Path) -> anyhow::Result<Option<Self>> {
        let path = directory.join(JOIN_FILE);
        match fs::read(&path) {
            Ok(text) => serde_json::from_slice(&text).map(Some).map_err(|error| {
                Failure::DataDirectory(format!("{} is damaged: {error}", path.display())).into()
            }),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => {
                let text = format!("{} cannot be read: {error}", path.display());
                Err(Failure::DataDirectory(text).into())
            }
        }
    }

    /// Saves the file, and creates the directory if necessary.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub(crate) fn write(&self, directory: &Path) -> anyhow::Result<()> {
        let unusable = |error: std::io::Error| {
            Failure::DataDirectory(format!("{} cannot be used: {error}", directory.display()))
        };
        fs::create_dir_all(directory).map_err(unusable)?;
        private_file::replace(
            &directory.join(JOIN_FILE),
            &serde_json::to_vec_pretty(self)?,
        )
    }

    /// Changes the gateway's port for `grid up`, whose gateways use consecutive ports. Returns `false` and changes nothing if the
    /// gateway does not listen on a loopback address.
    pub(crate) fn set_gateway_port(&mut self, gateway_port: u16) -> bool {
        let is_own = self.gateway_listen.ip().is_loopback();
        if is_own {
            self.gateway_listen.set_port(gateway_port);
        }
        is_own
    }

    pub(crate) fn listen_addresses(&self) -> ListenAddresses {
        ListenAddresses {
            raft: self.raft_listen,
            gateway: self.gateway_listen,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn saved_join_options_apply_until_overridden() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let file = |name: &str| {
            let path = folder.path().join(name);
            fs::write(&path, "").expect("written");
            fs::canonicalize(path).expect("there")
        };
        let (shop, other) = (file("shop.toml"), file("other.toml"));
        let first = JoinOptions {
            zone: Some("rack-1".to_owned()),
            config: Some(shop),
            database_url: Some("postgres://sql/grid".to_owned()),
            ..JoinOptions::default()
        };
        let first = first.or(&JoinOptions::default()).expect("good");
        let again = JoinOptions::default().or(&first);
        assert_eq!(again.expect("good"), first);
        let changed = JoinOptions {
            config: Some(other.clone()),
            no_database: true,
            ..JoinOptions::default()
        };
        let changed = changed.or(&first).expect("good");
        assert_eq!((changed.config, changed.database_url), (Some(other), None));
        assert_eq!(changed.zone.as_deref(), Some("rack-1"));
        let missing = JoinOptions {
            ticket_key: Some(folder.path().join("nothing")),
            ..JoinOptions::default()
        };
        assert!(missing.or(&first).is_err());
    }
}
