//! The files of `gateway/web/` as they are written.

use std::collections::BTreeMap;
use std::path::PathBuf;

use bytes::Bytes;

use super::listing::names_in;

/// Names and texts, listed by `build.rs`.
static BUILT_IN: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/web.rs"));

/// Names the folder that somebody is editing.
const EDITED_VARIABLE: &str = "GRID_WEB_FOLDER";

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Folder(BTreeMap<String, Bytes>);

impl Folder {
    pub(super) fn built_in() -> Self {
        let files = BUILT_IN.iter();
        let files = files.map(|(name, text)| ((*name).to_owned(), Bytes::from(*text)));
        Self(files.collect())
    }

    /// The folder as it is on disk now, where a debug build is told of one: whoever works on pages need not compile.
    pub(super) fn being_edited() -> Option<Self> {
        if !cfg!(debug_assertions) {
            return None;
        }
        let path = PathBuf::from(std::env::var_os(EDITED_VARIABLE)?);
        let names = names_in(&path)
            .inspect_err(|error| tracing::warn!(%error, "{EDITED_VARIABLE} must name gateway/web"))
            .ok()?;
        let files = names.into_iter().filter_map(|name| {
            let bytes = std::fs::read(path.join(&name)).ok()?;
            Some((name, bytes.into()))
        });
        Some(Self(files.collect()))
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    pub(super) fn files(&self) -> impl Iterator<Item = (&str, &Bytes)> {
        self.0.iter().map(|(name, bytes)| (name.as_str(), bytes))
    }

    /// Empty of a file that is not there: tests see that all are there that others name.
    pub(super) fn text(&self, name: &str) -> &str {
        let bytes = self.0.get(name);
        bytes.map_or("", |bytes| std::str::from_utf8(bytes).unwrap_or_default())
    }
}
