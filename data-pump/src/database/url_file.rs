//! Lets new connections use the current credentials in a node's `--database-url-file`.
//!
//! A process has one database, which all its components know by the URL that the file had at startup.

use std::io;
use std::path::Path;
use std::sync::OnceLock;

use grid_config::{Reloading, read_trimmed};
use sqlx::Connection as _;

use super::access::AccessError;
use super::address::{Address, CONNECT_WAIT};
use super::queries::connect_as;
use super::timeouts::within;

/// The URL at startup, and its file.
static FOLLOWED: OnceLock<(String, Reloading<String>)> = OnceLock::new();

/// Reads the URL in a file. Only the first file of a process is followed.
pub fn follow_url_file(path: &Path) -> io::Result<String> {
    let url = String::clone(&Reloading::secret(path)?.get());
    // A pipe can be read only once.
    if !path.is_file() {
        return Ok(url);
    }
    let (first, path) = (url.clone(), path.to_owned());
    let file = Reloading::new(vec![path.clone()], move || {
        let url = read_trimmed(&path)?;
        let addresses = Address::parse(&url).ok().zip(Address::parse(&first).ok());
        match url == first || addresses.is_some_and(|(new, first)| new.has_target_of(&first)) {
            true => Ok(url),
            false => Err(io::Error::other(
                "the URL is invalid, or names another host or database, which needs a restart",
            )),
        }
    })?;
    FOLLOWED.get_or_init(|| (url.clone(), file));
    Ok(url)
}

/// Tries the file's URL, unless that is `verified`: open connections would hide a wrong password until the old one is revoked.
///
/// # Errors
/// If the server rejects it. An unreachable server is not the file's fault.
#[async_recursion::async_recursion]
pub async fn try_reloaded_url(verified: &mut Option<String>) -> Result<(), String> {
    let Some((first, file)) = FOLLOWED.get() else {
        return Ok(());
    };
    let url = file.get();
    if *url == *verified.get_or_insert_with(|| first.clone()) {
        return Ok(());
    }
    match connect_as(first, "spacegrid-look").await {
        Ok(connection) => {
            *verified = Some(String::clone(&url));
            // The connection is no longer needed, so an error does not matter.
            let _ = within(CONNECT_WAIT, connection.close()).await;
            Ok(())
        }
        Err(error) => match AccessError::of(&error) {
            None | Some(AccessError::TooManyConnections) => Ok(()),
            Some(cause) => Err(format!("--database-url-file: {cause}")),
        },
    }
}

/// The URL that has replaced `url` in its file, or else `url` itself.
pub(super) fn current(url: &str) -> String {
    match FOLLOWED.get() {
        Some((first, file)) if first == url => String::clone(&file.get()),
        _ => url.to_owned(),
    }
}
