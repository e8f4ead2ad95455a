//! The files as they are served. What all pages share is written once, in `shell.html`, and put around each page's own part;
//! `pages.json` says which pages there are. A page's script comes in one piece ([`bundle`]); of the styles and of each language it
//! gets what it uses. That is made when the page is first asked for. The modules that scripts are made of are there for others' pages.
//!
//! A page's own files have the names of those that they are made of, and `?v=PAGE_TAG` says whose they are. While a grid is
//! upgraded, a page may ask a gateway of another build: that has a file of the name too.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use bytes::Bytes;
use serde::Deserialize;

use super::bundle::bundle;
use super::file::File;
use super::folder::WebFiles;
use super::frame::{Frame, escaped};
use super::sentences::{Language, SentenceKeys};
use super::styles::Words;

const STYLE: &str = "style.css";
const LANGUAGES: &str = "languages/";
/// Its few sentences stand in the page, which so needs no further answer before it shows.
const ENGLISH: &str = "languages/en.json";
/// Where the pieces of a script are: `later/event.js/seatmap.js`.
const LATER: &str = "later/";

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
    /// Whether it may reach the media server and external streams, and use the microphone.
    #[serde(default)]
    pub(super) video: bool,
    #[serde(skip)]
    files: OnceLock<Files>,
}

impl Page {
    fn name(&self) -> &str {
        self.main.trim_end_matches(".html")
    }
}

/// By their names.
#[derive(Debug, Default)]
struct Files(BTreeMap<String, File>);

impl Files {
    /// Returns its address, which changes with its content. `owner` is empty, or a page's name and `_`.
    fn add(&mut self, owner: &str, name: &str, bytes: Bytes) -> String {
        let file = File::new(name, bytes);
        let address = format!("/web/{name}?v={owner}{}", file.tag);
        self.0.insert(name.to_owned(), file);
        address
    }
}

#[derive(Debug)]
pub(super) struct Site {
    pub(super) pages: Vec<Page>,
    pub(super) folder: WebFiles,
    /// Those that are no page's own.
    files: Files,
    /// All sheets, and the house's colours.
    style: String,
    /// By the name of the file.
    languages: OnceLock<BTreeMap<String, Language>>,
    /// What fills the shell of every page.
    places: BTreeMap<&'static str, String>,
}

impl Site {
    pub(super) fn new(folder: WebFiles, frame: &Frame) -> Self {
        let pages: Vec<Page> =
            serde_json::from_str(folder.text("pages.json")).expect("a test reads the table");
        let mut files = Files::default();
        let mut places: BTreeMap<_, _> = frame.places().collect();
        for (name, bytes) in folder.files().filter(|(name, _)| !name.ends_with(".html")) {
            let address = files.add("", name, bytes.clone());
            if name == "icon.svg" {
                places.insert("icon", address);
            }
        }
        if let Some((name, bytes)) = &frame.logo {
            let address = files.add("", name, bytes.clone());
            places.extend([("icon", address.clone()), ("logo", address)]);
        }
        let icon = places.get("icon").map_or("", String::as_str);
        files.add("", "site.webmanifest", frame.manifest(icon).into());
        let others = folder.names();
        let others = others.filter(|name| name.ends_with(".css") && *name != STYLE);
        let sheets = [STYLE].into_iter().chain(others);
        let style = sheets.map(|name| folder.text(name)).collect::<String>() + &frame.style();
        files.add("", STYLE, style.clone().into());
        Self {
            pages,
            folder,
            files,
            style,
            languages: OnceLock::new(),
            places,
        }
    }

    /// The file of a name, as that page has it, if one is named.
    pub(super) fn file(&self, name: &str, owner: Option<&str>) -> Option<&File> {
        let script = name.strip_prefix(LATER).and_then(|it| it.split('/').next());
        let script = script.unwrap_or(name);
        let page = self
            .pages
            .iter()
            .find(|page| owner == Some(page.name()) || page.main == name || page.script == script);
        let own = page.and_then(|page| page.files.get_or_init(|| self.make(page)).0.get(name));
        own.or_else(|| self.files.0.get(name))
    }

    /// Where a page gets its sentences in a language, such as `de`, if there is that one.
    pub(super) fn sentences_address(&self, main: &str, tag: &str) -> Option<String> {
        let (name, owner) = (
            format!("{LANGUAGES}{tag}.json"),
            main.strip_suffix(".html")?,
        );
        let file = self.file(&name, Some(owner))?;
        Some(format!("/web/{name}?v={owner}_{}", file.tag))
    }

    pub(super) fn languages(&self) -> &BTreeMap<String, Language> {
        self.languages.get_or_init(|| {
            let names = self.folder.names();
            let read = |name| serde_json::from_str(self.folder.text(name)).unwrap_or_default();
            names
                .filter(|name| name.starts_with(LANGUAGES))
                .map(|name| (name.to_owned(), read(name)))
                .collect()
        })
    }

    fn make(&self, page: &Page) -> Files {
        let (shell, main) = (self.folder.text("shell.html"), self.folder.text(&page.main));
        let (mut files, owner) = (Files::default(), format!("{}_", page.name()));
        let read = |name: &str| self.folder.text(name);
        let joined = bundle(&page.script, &read);
        let pieces = joined.pieces.iter().map(|(module, text)| {
            let name = format!("{LATER}{}/{module}", page.script);
            (*module, files.add("", &name, text.clone().into()))
        });
        let pieces: BTreeMap<&str, String> = pieces.collect();
        let script = joined.script(|module| pieces.get(module).cloned().unwrap_or_default());
        let scripts = || joined.pieces.values().chain([&script]).map(String::as_str);

        let mut said = SentenceKeys::default();
        for html in [shell, main, &page.title] {
            said.read_html(html);
        }
        scripts().for_each(|text| said.read_script(text));
        let languages = self.languages().iter();
        let languages = languages.map(|(name, all)| files.add(&owner, name, said.of(all).into()));
        let languages = languages.collect::<Vec<_>>().join(" ");
        let english = self.languages().get(ENGLISH).map(|all| said.of(all));
        let style = Words::of(scripts().chain([shell, main])).rules_of(&self.style);

        let mut places = self.places.clone();
        places.extend([
            ("title", page.title.clone()),
            ("languages", languages),
            ("english", escaped(english.as_deref().unwrap_or("{}"))),
            ("style", files.add(&owner, STYLE, style.into())),
            ("script", files.add("", &page.script, script.into())),
            ("main", main.to_owned()),
        ]);
        files.add("", &page.main, filled(shell, &places).into());
        files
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
