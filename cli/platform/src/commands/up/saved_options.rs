//! The options and keys that `grid up` remembers from earlier starts.
//!
//! Omitting the configuration once would lose payments and emails, omitting the database would lose the record of purchases,
//! and a missing key would invalidate sold tickets. So each is saved in `grid.json`, and applies until it is replaced.

use std::path::PathBuf;

use cli_shared::context::{Context, DATABASE_URL_VARIABLE};
use cli_shared::data_dir::{GridFile, SavedOptions};
use cli_shared::failure::Failure;

use super::UpArgs;
use crate::commands::server::shared_keys::{identity_key_id, ticket_key_id};
use crate::security::keys::{Keys as _, read_key_ring};

/// The folder of a private database.
const PRIVATE_DATABASE: &str = "postgres";

/// Fills in omitted options from the saved ones, and returns the options to save.
///
/// # Errors
/// [`Failure::Usage`] if the configuration file does not exist.
pub(super) fn merge(
    context: &Context,
    args: &mut UpArgs,
    known: Option<&GridFile>,
) -> anyhow::Result<SavedOptions> {
    let mut saved = match known.filter(|_| !args.forget_options) {
        Some(grid) => SavedOptions {
            database_url: database(context, grid),
            ..grid.saved_options.clone()
        },
        None => SavedOptions {
            keys: known
                .map(|grid| grid.saved_options.keys.clone())
                .unwrap_or_default(),
            ..SavedOptions::default()
        },
    };
    if let Some(named) = &args.config {
        let config = std::fs::canonicalize(named);
        saved.config = Some(config.map_err(|error| {
            Failure::Usage(format!("the configuration {}: {error}", named.display()))
        })?);
    } else if let Some(config) = saved.config.as_ref().filter(|config| !config.exists()) {
        let text = format!(
            "the configuration of the last start, {}, no longer exists; name it with --config, or start with \
             --forget-options",
            config.display()
        );
        return Err(Failure::Usage(text).into());
    }
    let from_environment = || std::env::var(DATABASE_URL_VARIABLE).ok();
    let named = args.database_url.clone().or_else(from_environment);
    if let Some(url) = named.filter(|url| !url.is_empty()) {
        saved.database_url = Some(url);
    }
    if let Some(url) = &args.public_url {
        saved.public_url = Some(url.clone());
    }
    saved.autoscale |= args.autoscale;
    args.autoscale = saved.autoscale;
    args.config.clone_from(&saved.config);
    args.public_url.clone_from(&saved.public_url);
    args.database_url = saved.database_url.clone().filter(|_| !args.no_database);
    Ok(saved)
}

/// The database URL that an earlier start was given. Older builds saved only the last URL used, even that of a private database.
fn database(context: &Context, grid: &GridFile) -> Option<String> {
    let has_private = || context.data_dir.path().join(PRIVATE_DATABASE).exists();
    let last = grid.database_url.clone();
    let named = grid.saved_options.database_url.clone();
    named.or_else(|| last.filter(|_| !has_private()))
}

/// Creates the secrets of a new grid, and checks that an existing grid still has its original keys.
///
/// # Errors
/// [`Failure::DataDirectory`], with the remedy, if a key is missing or has changed.
pub(super) fn check_keys(
    context: &Context,
    known: Option<&GridFile>,
    saved: &mut SavedOptions,
    new_keys: bool,
) -> anyhow::Result<()> {
    let directory = &context.data_dir;
    let lost = |path: PathBuf, what: &str| {
        let effect = match path == directory.ticket_key_path() {
            true => {
                "tickets sold so far would be rejected at check-in, and logins would be invalid"
            }
            false => "the tokens that it signed would be invalid",
        };
        let or_leaked = match path == directory.identity_key_path() {
            true => ", or has leaked and must stop working now (tickets stay valid)",
            false => "",
        };
        let text = format!(
            "{} {what}: {effect}. \
             Restore your copy of the key (a backup has it). If it is permanently lost{or_leaked}, start \
             once with --new-keys",
            path.display()
        );
        Failure::DataDirectory(text)
    };
    let has_run = known.is_some_and(|grid| {
        let mut nodes = grid.nodes.iter();
        nodes.any(|node| directory.node(node.id).join("node.lock").exists())
    });
    let ticket_key = directory.ticket_key_path();
    if has_run && !new_keys && !ticket_key.exists() {
        return Err(lost(ticket_key, "is missing").into());
    }
    let identity_key = directory.identity_key_path();
    if saved.keys.contains_key("identity") && !new_keys && !identity_key.exists() {
        return Err(lost(identity_key, "is missing").into());
    }
    directory.ticket_key()?;
    let ticket_ids = vec![ticket_key_id(read_key_ring(&ticket_key)?.first())];
    let accepted = directory.identity_key()?.public().accepted();
    let identity_ids = accepted.iter().map(identity_key_id).collect();
    for (name, ids, path) in [
        ("ticket", ticket_ids, ticket_key),
        ("identity", identity_ids, identity_key),
    ] {
        let ids: Vec<String> = ids.into_iter().map(hex::encode).collect();
        let before = saved.keys.insert(name.to_owned(), ids[0].clone());
        if !new_keys && before.is_some_and(|before| !ids.contains(&before)) {
            let what = "is not the one that this grid has used (a rotation needs a restart after \
                        each step of docs/operating/secrets.md)";
            return Err(lost(path, what).into());
        }
    }
    directory.audit_key()?;
    directory.admin_token()?;
    Ok(())
}
