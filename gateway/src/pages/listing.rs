//! Which files a folder has. The build script uses it too.

use std::io;
use std::path::Path;

/// The files of a folder and of those in it, in order, as `languages/de.json`. What editors leave lying about is left out.
pub(crate) fn names_in(folder: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with(['.', '#']) || name.ends_with('~') {
            continue;
        }
        if entry.file_type()?.is_dir() {
            let within = names_in(&entry.path())?;
            names.extend(within.iter().map(|inner| format!("{name}/{inner}")));
        } else {
            names.push(name);
        }
    }
    names.sort();
    Ok(names)
}
