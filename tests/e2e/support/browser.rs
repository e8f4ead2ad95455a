//! Headless Chromium, driven over the DevTools protocol. The browser is the only dependency.

use std::io::{BufRead, BufReader};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;

use base64::Engine as _;
use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream, connect_async};

use crate::support::{TIMEOUT, text, wait_for};

/// The executable names to search for. An environment variable can give the path instead.
const NAMES: [&str; 4] = [
    "chromium",
    "chromium-browser",
    "google-chrome",
    "google-chrome-stable",
];
const PATH_VARIABLE: &str = "TEST_CHROMIUM";
const UNUSED_FEATURES: &str = "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,\
    InitialWebUI,WebUIReloadButton,PreloadTopChromeWebUI,SpareRendererForSitePerProcess";
const LISTENING: &str = "DevTools listening on ";

/// A running browser. Dropping it kills it.
pub(crate) struct Browser {
    process: Child,
    address: String,
    _profile: tempfile::TempDir,
}

/// The browser's path. Without a browser, reports the test as skipped.
pub(crate) fn chromium() -> Option<PathBuf> {
    if let Some(path) = std::env::var_os(PATH_VARIABLE) {
        return Some(path.into());
    }
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&folders)
        .flat_map(|folder| NAMES.map(|name| folder.join(name)))
        .find(|path| path.is_file());
    if found.is_none() {
        test_support::skip!(
            "the web pages, because there is no {} here. `apt-get install chromium`, or set \
             {PATH_VARIABLE} to its path.",
            NAMES.join(", ")
        );
    }
    found
}

impl Browser {
    pub(crate) fn start(program: &Path) -> Self {
        Self::start_with(program, &[])
    }

    /// Starts the browser with further command line arguments.
    pub(crate) fn start_with(program: &Path, arguments: &[String]) -> Self {
        let profile = tempfile::tempdir().expect("temporary directory");
        // Chromium's sandbox does not work for root, which is the usual user in containers.
        let is_root = profile.path().metadata().expect("just made").uid() == 0;
        let mut process = Command::new(program)
            .args(is_root.then_some("--no-sandbox"))
            .args([
                "--headless=new",
                // The browser contacts only the grid under test.
                "--disable-background-networking",
                "--disable-component-update",
                "--disable-sync",
                "--disable-quic",
                "--disable-gpu",
                "--disable-dev-shm-usage",
                "--no-first-run",
                // Otherwise each window loads the address bar's popups in a renderer of its own, and a spare renderer.
                "--no-startup-window",
                "--disable-extensions",
                UNUSED_FEATURES,
                "--lang=en-US",
                "--no-proxy-server",
                "--remote-debugging-port=0",
            ])
            .args(arguments)
            .arg(format!("--user-data-dir={}", profile.path().display()))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the browser starts");
        let errors = process.stderr.take().expect("piped");
        let (sender, address) = mpsc::sync_channel(1);
        std::thread::spawn(move || {
            for line in BufReader::new(errors).lines().map_while(Result::ok) {
                if let Some(address) = line.strip_prefix(LISTENING) {
                    // The test may have ended.
                    let _ = sender.send(address.to_owned());
                }
            }
        });
        let address = address
            .recv_timeout(TIMEOUT)
            .expect("the browser prints its DevTools address");
        Self {
            process,
            address,
            _profile: profile,
        }
    }

    /// Opens a page in a new browser context. `size` is in CSS pixels.
    pub(crate) async fn page(&self, url: &str, size: (u32, u32)) -> Page {
        self.open(url, size, Value::Null).await
    }

    /// Opens another tab in the same browser context.
    pub(crate) async fn tab(&self, beside: &Page, url: &str) -> Page {
        self.open(url, beside.size, beside.context.clone()).await
    }

    async fn open(&self, url: &str, size: (u32, u32), context: Value) -> Page {
        let (socket, _) = connect_async(&self.address).await.expect("a connection");
        let mut page = Page {
            socket,
            session: Value::Null,
            next_id: 0,
            console_errors: Vec::new(),
            workers: Vec::new(),
            context,
            size,
        };
        if page.context.is_null() {
            let made = page.call("Target.createBrowserContext", json!({})).await;
            page.context = made["browserContextId"].clone();
        }
        let target = json!({"url": "about:blank", "browserContextId": page.context});
        let target = page.call("Target.createTarget", target).await;
        let attach = json!({"targetId": target["targetId"], "flatten": true});
        let attached = page.call("Target.attachToTarget", attach).await;
        page.session = attached["sessionId"].clone();
        page.call("Runtime.enable", json!({})).await;
        page.call("Log.enable", json!({})).await;
        let screen = json!({"width": size.0, "height": size.1, "deviceScaleFactor": 1,
                            "mobile": size.0 < 600});
        page.call("Emulation.setDeviceMetricsOverride", screen)
            .await;
        page.call("Page.navigate", json!({"url": url})).await;
        page
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// A tab of one visitor.
pub(crate) struct Page {
    socket: WebSocketStream<MaybeTlsStream<TcpStream>>,
    session: Value,
    next_id: u64,
    /// The errors in the page's console.
    console_errors: Vec<String>,
    /// The service worker registrations that the browser has reported.
    workers: Vec<Value>,
    /// The browser context, which holds the visitor's storage.
    context: Value,
    size: (u32, u32),
}

/// Saves a base64-encoded file in the folder `TEST_SCREENSHOTS`.
pub(crate) fn save_artifact(name: &str, data: &str) {
    let Some(folder) = std::env::var_os("TEST_SCREENSHOTS") else {
        return;
    };
    let bytes = base64::engine::general_purpose::STANDARD
        .decode(data)
        .expect("base64");
    std::fs::write(Path::new(&folder).join(name), bytes).expect("written");
}

fn evaluation(expression: &str) -> Value {
    json!({"expression": expression, "returnByValue": true, "awaitPromise": true})
}

impl Page {
    /// Calls a DevTools method that must succeed.
    pub(crate) async fn call(&mut self, method: &str, parameters: Value) -> Value {
        let response = self.try_call(method, parameters).await;
        assert!(response.get("error").is_none(), "{method}: {response}");
        response["result"].clone()
    }

    /// Returns the whole response, which may be an error.
    async fn try_call(&mut self, method: &str, parameters: Value) -> Value {
        self.next_id += 1;
        let mut request = json!({"id": self.next_id, "method": method, "params": parameters});
        if self.session.is_string() {
            request["sessionId"] = self.session.clone();
        }
        let text = Message::text(request.to_string());
        self.socket.send(text).await.expect("sent");
        let response = async {
            loop {
                let message = self.socket.next().await.expect("open").expect("a message");
                let Message::Text(text) = message else {
                    continue;
                };
                let message: Value = serde_json::from_str(&text).expect("JSON");
                if message["id"] == request["id"] {
                    return message;
                }
                self.record_event(&message);
            }
        };
        tokio::time::timeout(TIMEOUT, response)
            .await
            .unwrap_or_else(|_| panic!("{method} took too long"))
    }

    fn record_event(&mut self, event: &Value) {
        let parameters = &event["params"];
        let is_error = event["method"] == "Runtime.exceptionThrown"
            || (event["method"] == "Log.entryAdded" && parameters["entry"]["level"] == "error");
        if is_error {
            self.console_errors.push(parameters.to_string());
        }
        if let Some(registrations) = parameters["registrations"].as_array() {
            self.workers.extend_from_slice(registrations);
        }
    }

    /// Evaluates a JavaScript expression.
    pub(crate) async fn eval(&mut self, expression: &str) -> Value {
        let response = self.call("Runtime.evaluate", evaluation(expression)).await;
        assert!(
            response.get("exceptionDetails").is_none(),
            "{expression}: {response}"
        );
        response["result"]["value"].clone()
    }

    /// Waits until an expression is true.
    pub(crate) async fn until(&mut self, expression: &str) {
        let start = tokio::time::Instant::now();
        // The expression may throw in the previous document, before a navigation completes.
        let guarded = format!(
            "Boolean((() => {{ try {{ return {expression}; }} catch {{ return false; }} }})())"
        );
        // During a navigation there is no document, and the browser returns an error.
        while self
            .try_call("Runtime.evaluate", evaluation(&guarded))
            .await["result"]["result"]["value"]
            != true
        {
            if start.elapsed() > TIMEOUT {
                let text = self.eval("document.body.innerText").await;
                // The condition comes last, because CI keeps only the end of a long message.
                panic!(
                    "{text}\n{:#?}\nnever became true: {expression}",
                    self.console_errors
                );
            }
            // Each poll passes through two of the browser's processes, so a long wait polls less often.
            let pause = Duration::from_millis(20) + start.elapsed() / 8;
            tokio::time::sleep(pause.min(Duration::from_millis(200))).await;
        }
    }

    /// Presses a key, as the keyboard does: `Tab`, `Enter`, `PageDown`, …
    pub(crate) async fn press(&mut self, key: &str) {
        let code = match key {
            "Tab" => 9,
            "Enter" => 13,
            " " => 32,
            "PageUp" => 33,
            "PageDown" => 34,
            "ArrowLeft" => 37,
            "ArrowUp" => 38,
            "ArrowRight" => 39,
            "ArrowDown" => 40,
            _ => panic!("no such key: {key}"),
        };
        let mut event = json!({"type": "keyDown", "key": key, "code": key,
                               "windowsVirtualKeyCode": code, "nativeVirtualKeyCode": code});
        match key {
            "Enter" => event["text"] = json!("\r"),
            " " => event["text"] = json!(" "),
            _ => {}
        }
        self.call("Input.dispatchKeyEvent", event.clone()).await;
        event["type"] = json!("keyUp");
        self.call("Input.dispatchKeyEvent", event).await;
    }

    /// Types like a handheld scanner that sends US key codes to a computer with an Italian layout.
    pub(crate) async fn scan_in_italian(&mut self, code: &str) {
        for wanted in code.chars() {
            let (key, typed) = match wanted {
                '-' => ("Minus".to_owned(), '\''),
                '_' => ("Minus".to_owned(), '?'),
                digit if digit.is_ascii_digit() => (format!("Digit{digit}"), digit),
                letter => (format!("Key{}", letter.to_ascii_uppercase()), letter),
            };
            let shift = wanted == '_' || wanted.is_ascii_uppercase();
            let event = json!({"type": "keyDown", "code": key, "key": typed, "text": typed,
                               "modifiers": if shift { 8 } else { 0 }});
            self.call("Input.dispatchKeyEvent", event).await;
        }
        self.press("Enter").await;
    }

    /// Sets the browser's time zone.
    pub(crate) async fn set_time_zone(&mut self, zone: &str) {
        let zone = json!({ "timezoneId": zone });
        self.call("Emulation.setTimezoneOverride", zone).await;
    }

    /// Sets the browser's preferred language, from the next navigation on.
    pub(crate) async fn set_language(&mut self, language: &str) {
        let name = self.eval("navigator.userAgent").await;
        let parameters = json!({"userAgent": name, "acceptLanguage": language});
        self.call("Emulation.setUserAgentOverride", parameters)
            .await;
    }

    /// Grants the permission to show notifications, for as long as this tab is open.
    pub(crate) async fn allow_notifications(&mut self) {
        let parameters =
            json!({"permissions": ["notifications"], "browserContextId": self.context});
        let session = self.session.take();
        self.call("Browser.grantPermissions", parameters).await;
        self.session = session;
    }

    /// Hands a message to the service worker of a scope, as a push service would.
    pub(crate) async fn push(&mut self, origin: &str, scope: &str, message: &str) {
        let scope = format!("{origin}{scope}");
        let id = wait_for("the service worker", async || {
            self.call("ServiceWorker.enable", json!({})).await;
            let own = self.workers.iter().rfind(|one| one["scopeURL"] == scope);
            own.map(|one| one["registrationId"].clone())
        })
        .await;
        let push = json!({"origin": origin, "registrationId": id, "data": message});
        self.call("ServiceWorker.deliverPushMessage", push).await;
    }

    /// Evaluates an expression in the running service worker whose URL contains `script`.
    pub(crate) async fn eval_in_worker(&mut self, script: &str, expression: &str) -> Value {
        let session = self.session.take();
        let all = self.call("Target.getTargets", json!({})).await;
        let mut all = all["targetInfos"].as_array().expect("a list").iter();
        let worker = all.find(|one| {
            one["browserContextId"] == self.context && text(&one["url"]).contains(script)
        });
        let attach =
            json!({"targetId": worker.expect("a running worker")["targetId"], "flatten": true});
        self.session = self.call("Target.attachToTarget", attach).await["sessionId"].take();
        let value = self.eval(expression).await;
        self.session = session;
        value
    }

    /// The screen's width in CSS pixels.
    pub(crate) fn width(&self) -> u64 {
        self.size.0.into()
    }

    pub(crate) async fn close(mut self) {
        self.call("Page.close", json!({})).await;
    }

    /// Types into the focused element.
    pub(crate) async fn write(&mut self, text: &str) {
        self.call("Input.insertText", json!({"text": text})).await;
    }

    /// Presses Tab until the element of that id has the focus.
    pub(crate) async fn tab_to(&mut self, id: &str) {
        for _ in 0..60 {
            if self.eval("document.activeElement?.id").await == id {
                return;
            }
            self.press("Tab").await;
        }
        panic!("the Tab key does not reach {id}");
    }

    /// Saves a screenshot in the folder `TEST_SCREENSHOTS`, for manual review.
    pub(crate) async fn screenshot(&mut self, name: &str) {
        if std::env::var_os("TEST_SCREENSHOTS").is_none() {
            return;
        }
        let wanted = json!({"format": "png"});
        let shot = self.call("Page.captureScreenshot", wanted).await;
        let data = shot["data"].as_str().expect("a picture");
        save_artifact(name, data);
    }

    /// Ignores the console's errors for an address that may reject a request, whatever its query.
    pub(crate) fn ignore_errors_for(&mut self, address_end: &str) {
        for wanted in [format!("{address_end}\""), format!("{address_end}?")] {
            self.console_errors.retain(|error| !error.contains(&wanted));
        }
    }

    /// Asserts that the page caused no console error and no violation of its content security policy.
    pub(crate) fn assert_clean(&self) {
        assert!(self.console_errors.is_empty(), "{:#?}", self.console_errors);
    }
}
