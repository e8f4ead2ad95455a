//! The source files of the pages, by the names under which they are served.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use bytes::Bytes;

/// In a debug build, this variable lists folders that are read again for each request, so that edits need no compiling.
const WEB_FOLDER_VARIABLE: &str = "GRID_WEB_FOLDER";

/// The files of the `web` crate.
#[derive(Clone, PartialEq, Eq)]
pub struct WebFiles(BTreeMap<String, Bytes>);

impl std::fmt::Debug for WebFiles {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "WebFiles({})", self.0.len())
    }
}

/// The console's files are served as they are, without the shop's layout, bundling or translations.
pub const CONSOLE: &str = "console/";

/// Strips a path's folders, so that moving a file breaks no link. Paths in `languages/` and [`CONSOLE`] are kept whole.
fn served_name(path: &str) -> String {
    let name = path.rsplit_once('/').map_or(path, |(_, name)| name);
    match path.starts_with("languages/") || path.starts_with(CONSOLE) {
        true => path.to_owned(),
        false => name.to_owned(),
    }
}

/// A file's served name and content. A script's import paths lose their folders too, to match the served names.
fn served(path: &str, bytes: Bytes) -> (String, Bytes) {
    let is_page_script = path.ends_with(".js") && !path.starts_with(CONSOLE);
    let script = is_page_script
        .then(|| std::str::from_utf8(&bytes).ok())
        .flatten();
    let flattened = script.map(flatten_imports);
    (served_name(path), flattened.map_or(bytes, Bytes::from))
}

/// Replaces each quoted relative path of a script with `"./NAME.js"`.
fn flatten_imports(script: &str) -> String {
    let mut flattened = String::with_capacity(script.len());
    for piece in script.split_inclusive('"') {
        let is_import =
            piece.ends_with(".js\"") && (piece.starts_with("./") || piece.starts_with("../"));
        match is_import.then(|| piece.rsplit_once('/')).flatten() {
            Some((_, name)) => flattened.extend(["./", name]),
            None => flattened.push_str(piece),
        }
    }
    flattened
}

fn read_folder(root: &Path, folder: &str, files: &mut BTreeMap<String, Bytes>) -> io::Result<()> {
    for entry in std::fs::read_dir(root.join(folder))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let path = format!("{folder}{name}");
        if name.starts_with(['.', '#']) || name.ends_with('~') || path == "src" {
            continue;
        }
        if entry.file_type()?.is_dir() {
            read_folder(root, &format!("{path}/"), files)?;
        } else if !folder.is_empty() {
            let (name, bytes) = served(&path, std::fs::read(entry.path())?.into());
            if files.insert(name.clone(), bytes).is_some() {
                return Err(io::Error::other(format!("two files are named {name}")));
            }
        }
    }
    Ok(())
}

impl WebFiles {
    /// Takes the paths and texts that the `web` crate embeds.
    #[must_use]
    pub fn embedded(files: &[(&str, &'static str)]) -> Self {
        let files = files.iter();
        let files = files.map(|(path, text)| served(path, Bytes::from(*text)));
        Self(files.collect())
    }

    /// Adds files, which replace those of the same name.
    #[must_use]
    pub fn with(mut self, more: Self) -> Self {
        self.0.extend(more.0);
        self
    }

    /// Reads the `web` crate's folder from disk.
    ///
    /// # Errors
    /// If a file cannot be read, or two files have one name.
    pub fn read(folder: &Path) -> io::Result<Self> {
        let mut files = BTreeMap::new();
        read_folder(folder, "", &mut files).map(|()| Self(files))
    }

    /// Reads the current contents of the folders that [`WEB_FOLDER_VARIABLE`] lists.
    pub fn reread_from_disk() -> Option<Self> {
        if !cfg!(debug_assertions) {
            return None;
        }
        let folders = std::env::var_os(WEB_FOLDER_VARIABLE)?;
        let add = |all: Self, folder: PathBuf| Self::read(&folder).map(|more| all.with(more));
        std::env::split_paths(&folders)
            .try_fold(Self(BTreeMap::new()), add)
            .inspect_err(|error| tracing::warn!(%error, "{WEB_FOLDER_VARIABLE} must list folders"))
            .ok()
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    pub fn files(&self) -> impl Iterator<Item = (&str, &Bytes)> {
        self.0.iter().map(|(name, bytes)| (name.as_str(), bytes))
    }

    /// Empty for a missing file. Tests check that every file that another one names exists.
    #[must_use]
    pub fn text(&self, name: &str) -> &str {
        let bytes = self.0.get(name);
        bytes.map_or("", |bytes| std::str::from_utf8(bytes).unwrap_or_default())
    }
}
