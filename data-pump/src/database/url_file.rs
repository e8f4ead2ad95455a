//! Lets new connections use the current credentials in a node's `--database-url-file`.
//!
//! A process has one database, which all its components know by the URL that the file had at startup.

use std::io;
use std::path::Path;
use std::sync::OnceLock;

use grid_config::Reloading;

/// The URL at startup, and its file.
static FOLLOWED: OnceLock<(String, Reloading<String>)> = OnceLock::new();

/// Reads the URL in a file. Only the first file of a process is followed.
pub fn follow_url_file(path: &Path) -> io::Result<String> {
    let file = Reloading::secret(path)?;
    let url = String::clone(&file.get());
    FOLLOWED.get_or_init(|| (url.clone(), file));
    Ok(url)
}

/// The URL that has replaced `url` in its file, or else `url` itself.
pub(super) fn current(url: &str) -> String {
    match FOLLOWED.get() {
        Some((first, file)) if first == url => String::clone(&file.get()),
        _ => url.to_owned(),
    }
}
