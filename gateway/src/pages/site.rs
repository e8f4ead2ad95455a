//! The files as they are served. What all pages share is written once, in `shell.html`, and put around each page's own part;
//! `pages.json` says which pages there are. A page's script comes in one piece ([`bundle`]), and so do all styles. The modules that
//! scripts are made of are there for others' pages.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::Deserialize;

use super::bundle::bundle;
use super::file::File;
use super::folder::Folder;
use super::frame::Frame;

const STYLE: &str = "style.css";

/// A line of `pages.json`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Page {
    /// Its address, where it has one.
    pub(super) at: Option<String>,
    pub(super) title: String,
    /// The file with what only it has.
    pub(super) main: String,
    pub(super) script: String,
}

#[derive(Debug)]
pub(super) struct Site {
    pub(super) pages: Vec<Page>,
    pub(super) files: BTreeMap<String, File>,
}

impl Site {
    pub(super) fn new(folder: &Folder, frame: &Frame) -> Self {
        let pages: Vec<Page> =
            serde_json::from_str(folder.text("pages.json")).expect("a test reads the table");
        let mut site = Self {
            pages: Vec::new(),
            files: BTreeMap::new(),
        };
        for (name, bytes) in folder.files() {
            if !name.ends_with(".html") {
                site.add(name, bytes.clone());
            }
        }
        if let Some((name, bytes)) = &frame.logo {
            site.add(name, bytes.clone());
        }
        let others = folder.names();
        let others = others.filter(|name| name.ends_with(".css") && *name != STYLE);
        let sheets = [STYLE].into_iter().chain(others);
        let style: String = sheets.map(|name| folder.text(name)).collect();
        site.add(STYLE, (style + &frame.style()).into());

        let mut places = site.shared_places(folder, frame);
        for page in &pages {
            // In the place of the script alone: while a grid is upgraded, a page may get its script from a gateway of the older
            // build, which has one of that name.
            let script = bundle(&page.script, &|name| folder.text(name));
            site.add(&page.script, script.into());
            places.extend([
                ("title", page.title.clone()),
                ("script", site.address(&page.script)),
                ("main", folder.text(&page.main).to_owned()),
            ]);
            site.add(
                &page.main,
                filled(folder.text("shell.html"), &places).into(),
            );
        }
        Self { pages, ..site }
    }

    fn add(&mut self, name: &str, bytes: Bytes) {
        self.files.insert(name.to_owned(), File::new(name, bytes));
    }

    /// The address of a file that changes with its content.
    fn address(&self, name: &str) -> String {
        let tag = self.files.get(name).map_or("", |file| &file.tag);
        format!("/web/{name}?v={tag}")
    }

    fn shared_places(&self, folder: &Folder, frame: &Frame) -> BTreeMap<&'static str, String> {
        let languages = folder.names().filter(|name| name.starts_with("languages/"));
        let languages: Vec<String> = languages.map(|name| self.address(name)).collect();
        let logo = frame.logo.as_ref().map(|(name, _)| self.address(name));
        let icon = logo.clone().unwrap_or_else(|| self.address("icon.svg"));
        let own = [
            ("style", self.address(STYLE)),
            ("languages", languages.join(" ")),
            ("icon", icon),
        ];
        let logo = logo.map(|address| ("logo", address));
        frame.places().chain(own).chain(logo).collect()
    }
}

/// The shell with each `{{place}}` filled. A line with a place that nothing is given for is left out.
fn filled(shell: &str, places: &BTreeMap<&str, String>) -> String {
    let lines = shell.split_inclusive('\n').filter_map(|line| {
        let mut parts = line.split("{{");
        let mut whole = parts.next()?.to_owned();
        for part in parts {
            let (name, rest) = part.split_once("}}")?;
            whole.extend([places.get(name)?.as_str(), rest]);
        }
        Some(whole)
    });
    lines.collect()
}
