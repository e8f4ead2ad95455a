//! The files as they are served. `pages.json` lists the pages, and the shared layout in `shell.html` wraps each page's content. A
//! page gets one bundled script ([`bundle`]), and only the styles and translations that it uses. These files are built on the
//! page's first request. The unbundled modules are served too, for third-party pages.
//!
//! A page's generated files keep the names of their sources, and `?v=PAGE_TAG` identifies the page. So during a rolling upgrade,
//! a gateway of another build still has a file of the requested name.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use gateway::WebFiles;
use gateway::pages::file::File;
use gateway::pages::folder::CONSOLE;
use ring::digest::{SHA256, digest};
use serde::Deserialize;

use super::bundle::bundle;
use super::frame::{Frame, escaped};
use super::sentences::{Language, SentenceKeys};
use super::styles::SelectorNames;

const STYLE: &str = "style.css";
const LANGUAGES: &str = "languages/";
/// Its few entries are inlined in the page, so that rendering needs no further request.
const ENGLISH: &str = "languages/en.json";
/// The path prefix of a script's lazily loaded chunks, as in `later/event.js/seatmap.js`.
const CHUNK_PREFIX: &str = "later/";

/// The placeholders in a page's content, and the files that fill them.
pub(super) const FRAGMENTS: [(&str, &str); 2] = [
    ("{{login_form}}", "loginform.html"),
    ("{{queue}}", "queue.html"),
];

/// An entry of `pages.json`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Page {
    /// The page's route, if it has one.
    pub(super) at: Option<String>,
    pub(super) title: String,
    /// The HTML file with the page's own content.
    pub(super) main: String,
    pub(super) script: String,
    /// Whether it may reach the media server and external streams, and use the microphone.
    #[serde(default)]
    pub(super) video: bool,
    /// Whether `main` is a whole document with its script and styles inside, so that one request loads it.
    #[serde(default)]
    pub(super) inline: bool,
    #[serde(skip)]
    files: OnceLock<Files>,
    /// The directives and hashes by which a content security policy allows the inline script and styles.
    #[serde(skip)]
    hashes: OnceLock<[(&'static str, String); 2]>,
}

impl Page {
    fn name(&self) -> &str {
        self.main.trim_end_matches(".html")
    }
}

/// Files by name.
#[derive(Debug, Default)]
struct Files(BTreeMap<String, File>);

impl Files {
    /// Adds a file and returns its URL, which contains the content hash. `owner` is empty, or a page's name followed by `_`.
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
    /// The files that are not specific to a page.
    files: Files,
    /// All style sheets concatenated, followed by the operator's colours.
    style: String,
    /// Keyed by file name.
    languages: OnceLock<BTreeMap<String, Language>>,
    /// The placeholder values that all pages share.
    placeholders: BTreeMap<&'static str, String>,
}

impl Site {
    pub(super) fn new(folder: WebFiles, frame: &Frame) -> Self {
        let pages: Vec<Page> =
            serde_json::from_str(folder.text("pages.json")).expect("a test reads the table");
        let mut files = Files::default();
        let mut placeholders: BTreeMap<_, _> = frame.placeholders().collect();
        for (name, bytes) in folder
            .files()
            .filter(|(name, _)| !name.ends_with(".html") || name.starts_with(CONSOLE))
        {
            let address = files.add("", name, bytes.clone());
            if name == "icon.svg" {
                // A request for the icon would open a second connection, with its own handshake.
                let inline = format!("data:image/svg+xml;base64,{}", STANDARD.encode(bytes));
                placeholders.extend([("icon", address), ("inline_icon", inline)]);
            }
        }
        if let Some((name, bytes)) = &frame.logo {
            let address = files.add("", name, bytes.clone());
            placeholders
                .extend(["icon", "inline_icon", "logo"].map(|name| (name, address.clone())));
        }
        let icon = placeholders.get("icon").map_or("", String::as_str);
        files.add("", "site.webmanifest", frame.manifest(icon).into());
        let others = folder.names();
        let others = others
            .filter(|name| name.ends_with(".css") && *name != STYLE && !name.starts_with(CONSOLE));
        let sheets = [STYLE].into_iter().chain(others);
        let style = sheets.map(|name| folder.text(name)).collect::<String>() + &frame.style();
        files.add("", STYLE, style.clone().into());
        Self {
            pages,
            folder,
            files,
            style,
            languages: OnceLock::new(),
            placeholders,
        }
    }

    /// Looks up a file by name, preferring the version generated for the page `owner`.
    pub(super) fn file(&self, name: &str, owner: Option<&str>) -> Option<&File> {
        let script = name
            .strip_prefix(CHUNK_PREFIX)
            .and_then(|it| it.split('/').next());
        let script = script.unwrap_or(name);
        let page = self
            .pages
            .iter()
            .find(|page| owner == Some(page.name()) || page.main == name || page.script == script);
        let own = page.and_then(|page| page.files.get_or_init(|| self.build(page)).0.get(name));
        own.or_else(|| self.files.0.get(name))
    }

    /// Empty unless the page is inline and has been built.
    pub(super) fn inline_hashes(&self, main: &str) -> &[(&'static str, String)] {
        let page = self.pages.iter().find(|page| page.main == main);
        page.and_then(|page| page.hashes.get()).map_or(&[], |it| it)
    }

    /// The URL of a page's translations for a language such as `de`, if that language exists.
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

    fn build(&self, page: &Page) -> Files {
        let mut main = self.folder.text(&page.main).to_owned();
        for (placeholder, name) in FRAGMENTS {
            main = main.replace(placeholder, self.folder.text(name));
        }
        let (shell, main) = match page.inline {
            true => (main.as_str(), ""),
            false => (self.folder.text("shell.html"), main.as_str()),
        };
        let (mut files, owner) = (Files::default(), format!("{}_", page.name()));
        let read = |name: &str| self.folder.text(name);
        let joined = bundle(&page.script, &read);
        let chunks = joined.chunks.iter().map(|(module, text)| {
            let name = format!("{CHUNK_PREFIX}{}/{module}", page.script);
            (*module, files.add("", &name, text.clone().into()))
        });
        let chunks: BTreeMap<&str, String> = chunks.collect();
        let script = joined.script(|module| chunks.get(module).cloned().unwrap_or_default());
        let scripts = || joined.chunks.values().chain([&script]).map(String::as_str);

        let mut used_keys = SentenceKeys::default();
        for html in [shell, main, &page.title] {
            used_keys.read_html(html);
        }
        scripts().for_each(|text| used_keys.read_script(text));
        let languages = self.languages().iter();
        let languages =
            languages.map(|(name, all)| files.add(&owner, name, used_keys.of(all).into()));
        let languages = languages.collect::<Vec<_>>().join(" ");
        let english = self.languages().get(ENGLISH).map(|all| used_keys.of(all));
        let style = SelectorNames::of(scripts().chain([shell, main])).rules_of(&self.style);

        let (style, script) = if page.inline {
            let hashes = [
                ("style-src", source_hash(&style)),
                ("script-src", source_hash(&script)),
            ];
            let _ = page.hashes.set(hashes);
            (style, script)
        } else {
            let style = files.add(&owner, STYLE, style.into());
            (style, files.add("", &page.script, script.into()))
        };

        let mut placeholders = self.placeholders.clone();
        placeholders.extend([
            ("title", page.title.clone()),
            ("languages", languages),
            ("english", escaped(english.as_deref().unwrap_or("{}"))),
            ("style", style),
            ("script", script),
            ("main", main.to_owned()),
        ]);
        files.add("", &page.main, filled(shell, &placeholders).into());
        files
    }
}

fn source_hash(text: &str) -> String {
    let hash = STANDARD.encode(digest(&SHA256, text.as_bytes()));
    format!("'sha256-{hash}'")
}

/// Substitutes each `{{place}}` in the shell. A line whose placeholder has no value is omitted.
fn filled(shell: &str, placeholders: &BTreeMap<&str, String>) -> String {
    let lines = shell.split_inclusive('\n').filter_map(|line| {
        let mut parts = line.split("{{");
        let mut filled = parts.next()?.to_owned();
        for part in parts {
            let (name, rest) = part.split_once("}}")?;
            filled.extend([placeholders.get(name)?.as_str(), rest]);
        }
        Some(filled)
    });
    lines.collect()
}
