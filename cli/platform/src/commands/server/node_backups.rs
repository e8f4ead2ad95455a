//! Prepares a node's backup schedule from its settings and its key files.

use std::path::PathBuf;
use std::sync::Arc;

use cli_shared::failure::Failure;
use grid_config::Settings;

use super::node_args::NodeArgs;
use crate::recovery::offsite::schedule::Schedule;
use crate::recovery::restore_keys::earlier_ticket_key;

/// Reads the keys now, so that backups have those that the node runs with, even if their files change or vanish.
pub(super) fn schedule(args: &NodeArgs, settings: &Settings) -> Result<Arc<Schedule>, Failure> {
    let mut keys = Vec::new();
    let mut add = |name: &str, path: Option<&PathBuf>| -> Result<(), Failure> {
        if let Some(path) = path.filter(|_| settings.backup.destination.is_some()) {
            let key = std::fs::read(path).map_err(|error| {
                Failure::Usage(format!(
                    "{} cannot be read for backups: {error}",
                    path.display()
                ))
            })?;
            keys.push((name.to_owned(), key));
        }
        Ok(())
    };
    add("ticket.key", Some(&args.ticket_key))?;
    // Mode `trusted` runs without this file.
    add(
        "identity.key",
        args.identity_key.as_ref().filter(|path| path.exists()),
    )?;
    add(
        "audit.key",
        args.audit_key
            .as_ref()
            .or(settings.pump.audit_key_file.as_ref()),
    )?;
    for (index, path) in settings.pump.earlier_ticket_key_files.iter().enumerate() {
        add(&earlier_ticket_key(index + 1), Some(path))?;
    }
    Schedule::new(settings, keys).map(Arc::new)
}
