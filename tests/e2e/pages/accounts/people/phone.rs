//! The demo grid with its emails and a local push service, and simulated phones that use it.

use axum::body::Bytes;
use axum::http::StatusCode;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::sync::{Mutex, mpsc};

use crate::pages::node_count;
use crate::pages::ticketing::tickets::{click, fill};
use crate::pages::{PHONE, assert_usable};
use crate::support::browser::{Browser, Page, chromium};
use crate::support::{Grid, TIMEOUT, text, wait_for};

/// The capacity for unread pushes. Further ones are rejected.
const PUSHES_MAX: usize = 64;
const IS_SHOWN: &str = "!globalThis.isLeft && !document.getElementById('visitor').hidden
    && document.getElementById('main').ariaBusy !== 'true'";

pub(crate) struct DemoSite {
    pub(crate) browser: Browser,
    /// The origin of the pages.
    pub(crate) origin: String,
    mails: String,
    push_service: String,
    pushes: Mutex<mpsc::Receiver<Bytes>>,
    _folder: TempDir,
}

impl DemoSite {
    /// Returns `None` if the machine has no browser.
    pub(crate) async fn open() -> Option<(Self, Grid)> {
        let program = chromium()?;
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let push_service = format!("http://{}", listener.local_addr().expect("bound"));
        let (sender, pushes) = mpsc::channel(PUSHES_MAX);
        let receive = async move |body: Bytes| match sender.try_send(body) {
            Ok(()) => StatusCode::CREATED,
            Err(_) => StatusCode::TOO_MANY_REQUESTS,
        };
        tokio::spawn(axum::serve(listener, axum::Router::new().fallback(receive)).into_future());
        let folder = tempfile::tempdir().expect("temporary directory");
        let config = folder.path().join("grid.toml");
        let settings = format!(
            "[gateway.identity]\npush_services = [\"{push_service}\"]\n\
             consent_version = \"2026-01\"\nconsent_url = \"https://house.example/privacy\"\n"
        );
        std::fs::write(&config, settings).expect("written");
        let config = config.to_str().expect("a plain path");
        let arguments = ["--no-database", "--demo", node_count(), "--config", config];
        let grid = Grid::up_with(&folder.path().join("data"), &arguments);
        let site = Self {
            browser: Browser::start(&program),
            origin: grid.gateway(0).to_owned(),
            mails: format!("{}.json", text(&grid.ready["demo"]["mails"])),
            push_service,
            pushes: Mutex::new(pushes),
            _folder: folder,
        };
        Some((site, grid))
    }

    /// A phone that has never visited the site.
    pub(crate) async fn phone(&self, language: &'static str) -> Phone<'_> {
        let mut page = self.browser.page("about:blank", PHONE).await;
        page.set_language(language).await;
        Phone {
            site: self,
            page,
            language,
        }
    }

    /// The newest first.
    async fn mails(&self) -> Vec<Value> {
        let mails = http_client::plain()
            .get(&self.mails)
            .send()
            .await
            .expect("the sandbox");
        mails.json().await.expect("JSON")
    }

    /// The number that the next mail gets.
    pub(crate) async fn next_mail(&self) -> u64 {
        let mails = self.mails().await;
        let last = mails.first().and_then(|mail| mail["number"].as_u64());
        last.map_or(0, |number| number + 1)
    }

    /// Waits for an email numbered `from` or higher, with a link that contains `link_part`.
    pub(crate) async fn mail(&self, to: &str, from: u64, link_part: &str) -> Mail {
        wait_for(&format!("a mail to {to} with {link_part}"), async || {
            self.mails().await.iter().find_map(|mail| {
                let mut words = text(&mail["text"]).split_whitespace();
                let link = words.find(|word| word.starts_with("http") && word.contains(link_part));
                let is_match = mail["to"] == to && mail["number"].as_u64() >= Some(from);
                link.filter(|_| is_match).map(|link| Mail {
                    subject: text(&mail["subject"]).to_owned(),
                    text: text(&mail["text"]).to_owned(),
                    link: link.to_owned(),
                })
            })
        })
        .await
    }

    /// Waits for a code in an email numbered `from` or higher.
    pub(crate) async fn code(&self, to: &str, from: u64) -> String {
        wait_for(&format!("a code for {to}"), async || {
            let mails = self.mails().await;
            let is_match =
                |mail: &&Value| mail["to"] == to && mail["number"].as_u64() >= Some(from);
            let mut words = mails
                .iter()
                .filter(is_match)
                .flat_map(|mail| text(&mail["text"]).split_whitespace());
            let code = words.find(|word| word.len() == 6 && word.parse::<u32>().is_ok());
            code.map(str::to_owned)
        })
        .await
    }

    /// Waits for a push to this browser that links to `path`.
    pub(crate) async fn push(&self, keys: &credentials::testing::Browser, path: &str) -> Value {
        let mut pushes = self.pushes.lock().await;
        loop {
            let encrypted = tokio::time::timeout(TIMEOUT, pushes.recv()).await;
            let encrypted = encrypted
                .expect("a push in time")
                .expect("the service runs");
            let decrypted = keys.open(&encrypted);
            let push =
                decrypted.map(|bytes| serde_json::from_slice::<Value>(&bytes).expect("JSON"));
            if let Some(push) = push.filter(|push| push["url"] == path) {
                return push;
            }
        }
    }
}

pub(crate) struct Mail {
    pub(crate) subject: String,
    pub(crate) text: String,
    pub(crate) link: String,
}

/// A browser with persistent storage and one tab.
pub(crate) struct Phone<'a> {
    site: &'a DemoSite,
    pub(crate) page: Page,
    language: &'static str,
}

impl Phone<'_> {
    /// Opens a path of the site, or a full URL.
    pub(crate) async fn open(&mut self, address: &str) {
        let address = match address.starts_with('/') {
            true => format!("{}{address}", self.site.origin),
            false => address.to_owned(),
        };
        let leave = format!("isLeft = true; void setTimeout(() => location.assign({address:?}))");
        self.page.eval(&leave).await;
        self.page.until(IS_SHOWN).await;
    }

    /// Waits until the browser has navigated to `path`.
    pub(crate) async fn await_path(&mut self, path: &str) {
        let has_arrived = format!("location.pathname === {path:?} && {IS_SHOWN}");
        self.page.until(&has_arrived).await;
    }

    /// Replaces the tab with an empty one.
    pub(crate) async fn close_tab(&mut self) {
        let mut empty = self.site.browser.tab(&self.page, "about:blank").await;
        empty.set_language(self.language).await;
        std::mem::replace(&mut self.page, empty).close().await;
    }

    /// Clicks an element once it is visible.
    pub(crate) async fn tap(&mut self, selector: &str) {
        self.await_visible(selector).await;
        click(&mut self.page, selector).await;
    }

    pub(crate) async fn await_visible(&mut self, selector: &str) {
        let is_seen = format!("document.querySelector({selector:?}).checkVisibility()");
        self.page.until(&is_seen).await;
    }

    /// Waits until a visible element contains these words.
    pub(crate) async fn await_text(&mut self, selector: &str, words: &str) {
        let all = format!("[...document.querySelectorAll({selector:?})]");
        let has_them = format!("one.checkVisibility() && one.textContent.includes({words:?})");
        self.page
            .until(&format!("{all}.some(one => {has_them})"))
            .await;
    }

    pub(crate) async fn text_of(&mut self, selector: &str) -> String {
        let found = format!("document.querySelector({selector:?}).textContent");
        self.page.until(&found).await;
        text(&self.page.eval(&found).await).to_owned()
    }

    pub(crate) async fn fill(&mut self, field: &str, text: &str) {
        fill(&mut self.page, field, text).await;
    }

    /// Checks that the page is usable, and takes a screenshot.
    pub(crate) async fn check_screen(&mut self, name: &str) {
        assert_usable(&mut self.page).await;
        let name = format!("people-{}-{name}.png", self.language);
        self.page.screenshot(&name).await;
    }

    /// Requests a code for a new account on the login page. Returns the lowest number that its email can have.
    pub(crate) async fn begin_to_register(&mut self, name: &str, mail: &str) -> u64 {
        self.tap("#way-new").await;
        self.fill("new-name", name).await;
        self.fill("new-mail", mail).await;
        self.tap("#new-form input[type=checkbox]:not(:checked)")
            .await;
        let from = self.site.next_mail().await;
        self.tap("#register").await;
        self.await_text("#login-text", mail).await;
        from
    }

    /// Registers with an emailed code. The password may be empty.
    pub(crate) async fn register(&mut self, name: &str, mail: &str, password: &str) {
        let from = self.begin_to_register(name, mail).await;
        let code = self.site.code(mail, from).await;
        self.fill("login-code", &code).await;
        self.fill("first-password", password).await;
        self.tap("#prove").await;
        self.await_text("#visitor", name).await;
    }

    /// Submits a password on the login page.
    pub(crate) async fn log_in(&mut self, who: &str, password: &str) {
        self.fill("who", who).await;
        self.fill("password", password).await;
        self.tap("#log-in").await;
    }

    /// Enables push. The browser would get its endpoint from its vendor's service, so the test supplies a local one.
    pub(crate) async fn turn_push_on(&mut self, keys: &credentials::testing::Browser) {
        self.page.allow_notifications().await;
        let [p256dh, auth] = [keys.p256dh(), keys.auth()].map(|key| STANDARD.encode(key));
        let endpoint = format!("{}/{}", self.site.push_service, self.language);
        let own_service = format!(
            "PushManager.prototype.subscribe = async () => ({{
                endpoint: {endpoint:?},
                getKey: (name) => Uint8Array.from(atob({{p256dh: {p256dh:?}, auth: {auth:?}}}[name]), one => one.charCodeAt(0)),
            }})"
        );
        self.page.eval(&own_service).await;
        self.tap("#push-on").await;
        self.await_visible("#push-off").await;
    }
}
