//! The Rust client, the npm package and the parking example's page, against real grids.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::http::header::CONTENT_TYPE;
use axum::routing::get;
use serde_json::{Value, json};
use spacegrid_client::{AnyUpdate, Client, Code, Error, Gateways, Identity, Topic, UnitUpdate};
use tempfile::TempDir;
use test_support::modules::{COUNTER, FEATURES_1, PARKING_1};
use tokio::process::Command;
use tokio::time::timeout;

use super::{deploy, module_file};
use crate::support::browser::{Browser, Page, chromium};
use crate::support::link::{Link, LinkState};
use crate::support::{Grid, TIMEOUT, grid, person, sigkill, text, wait_for};

const VISITS: &str = "counter/counter/visits";
const LIKES: &str = "counter/counter/likes";
/// `scripts/lint` installs TypeScript and `ws` here.
const NODE_MODULES: &str = "target/lint/node_modules";

fn in_project(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

fn path_str(path: &Path) -> &str {
    path.to_str().expect("a plain path")
}

/// A grid with the counter unit, in mode `token`. Its gateway has a certificate from a private CA.
struct SecureGrid {
    grid: Grid,
    folder: TempDir,
}

impl SecureGrid {
    fn start() -> Self {
        let folder = tempfile::tempdir().expect("temporary directory");
        let certs = folder.path().join("certs");
        let certs = path_str(&certs);
        grid(&["certs", "create-ca", "--dir", certs]).done();
        let node = ["--name=node-1", "--address=127.0.0.1", "--dir", certs];
        grid(&[&["certs", "create-node"], &node[..]].concat()).done();
        let settings = format!(
            "[gateway.identity]\nmode = \"token\"\n[gateway.tls]\nlisten = \"127.0.0.1:0\"\n\
             certificate_file = \"{certs}/node-1.crt\"\nkey_file = \"{certs}/node-1.key\"\n"
        );
        let config = folder.path().join("grid.toml");
        std::fs::write(&config, settings).expect("written");
        let arguments = ["--no-database", "--nodes=1", "--config", path_str(&config)];
        let grid = Grid::up_with(&folder.path().join("data"), &arguments);
        deploy(&grid, COUNTER, &[]);
        Self { grid, folder }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn url(&self) -> &str {
        text(&self.grid.ready["tls_gateways"][0])
    }

    /// The gateway at `url`, trusting the CA in the folder `certs`.
    fn gateways(&self, url: &str, certs: &str) -> Gateways {
        let ca = std::fs::read(self.path(certs).join("ca.crt")).expect("created");
        let gateways = Gateways::new([url]).expect("an address");
        gateways.with_ca(ca).expect("a certificate")
    }

    async fn connect(&self, identity: Identity) -> Result<Client, Error> {
        Client::connect_as_within(self.gateways(self.url(), "certs"), identity, TIMEOUT).await
    }

    fn token(&self, lifetime: &str) -> String {
        issue_token(&self.path("data"), lifetime)
    }
}

fn issue_token(data: &Path, lifetime: &str) -> String {
    let user = person(1).to_string();
    let issue = ["token", "issue", "--user", &user, "--ttl", lifetime];
    let issued = grid(&[&["--data-dir", path_str(data)], &issue[..]].concat()).done();
    text(&issued["token"]).to_owned()
}

async fn add(client: &mut Client, entity: &str, amount: i64) -> Result<Value, Error> {
    let input = json!({"amount": amount});
    client.unit_command(entity, "add", &input).await
}

fn summary(update: UnitUpdate) -> String {
    match update {
        UnitUpdate::Snapshot { entity, state } => format!("{entity} is {}", state["value"]),
        UnitUpdate::Event { entity, name, data } => format!("{entity} {name} {}", data["value"]),
        other => panic!("{other:?}"),
    }
}

async fn next(client: &mut Client) -> Result<String, Error> {
    let update = timeout(TIMEOUT, client.next_unit_update()).await;
    update.expect("an update in time").map(summary)
}

fn assert_unauthenticated(error: &Error) {
    let is_rejected =
        matches!(error, Error::Refused { code, .. } if *code == Code::Unauthenticated);
    assert!(is_rejected, "{error:?}");
    assert!(!format!("{error} {error:?}").contains("eyJ"), "{error:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_rust_client_calls_a_unit_over_tls_with_a_token() {
    let secure = SecureGrid::start();
    let token = secure.token("10m");
    // A token that was read from a file ends with a line break.
    let identity = Identity::token(format!("{token}\n"));
    let mut client = secure.connect(identity.clone()).await.expect("connected");
    let sum = add(&mut client, VISITS, i64::MAX).await.expect("added");
    assert_eq!(sum, json!({"value": i64::MAX}));
    let read: Value = client.unit_query(VISITS, "get", &()).await.expect("read");
    assert_eq!(read, sum);
    assert!(!format!("{client:?} {identity:?}").contains("eyJ"));

    let overflow = add(&mut client, VISITS, 1).await.expect_err("too large");
    assert_eq!(overflow.unit_rejection(), Some("overflow"));
    assert_eq!(overflow.unit_failure(), None);
    assert_eq!(overflow.to_string(), "unit_rejected: the sum is too large");
    let unknown = client.subscribe_unit("missing/counter/visits").await;
    let unknown = unknown.expect_err("no such unit").to_string();
    assert!(unknown.starts_with("not_found: "), "{unknown}");

    for wrong in [format!("{token}x"), format!("{token}\r\nx-roles: admin")] {
        let rejected = secure.connect(Identity::token(wrong)).await;
        assert_unauthenticated(&rejected.expect_err("a wrong token"));
    }

    let other_certs = secure.path("other");
    grid(&["certs", "create-ca", "--dir", path_str(&other_certs)]).done();
    let system_roots = Gateways::new([secure.url().replace("https", "wss")]).expect("an address");
    let other_name = secure.url().replace("127.0.0.1", "localhost");
    let plain_port = secure.grid.gateway(0).replace("http", "https");
    for (gateways, advice) in [
        (secure.gateways(secure.url(), "other"), "no trusted CA"),
        (system_roots.clone(), "Gateways::with_ca"),
        (secure.gateways(&other_name, "certs"), "not valid for name"),
        (secure.gateways(&plain_port, "certs"), "TLS port"),
    ] {
        // The error must not wait for the client's deadline.
        let connecting = Client::connect_as_within(gateways, identity.clone(), TIMEOUT * 2);
        let failed = timeout(TIMEOUT, connecting).await.expect("no retries");
        let message = failed.expect_err(advice).to_string();
        assert!(message.contains(advice), "{message}");
    }
    let key = std::fs::read(other_certs.join("ca.key")).expect("created");
    let message = system_roots.with_ca(key).expect_err("a key").to_string();
    assert!(message.contains("BEGIN CERTIFICATE"), "{message}");
    secure.grid.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_rust_client_renews_its_token_and_outlives_an_expired_one() {
    let secure = SecureGrid::start();
    // The source returns this token if there is one, and otherwise issues a short-lived token.
    let cached: Arc<Mutex<Option<String>>> = Arc::default();
    let cache = |token| *cached.lock().expect("not poisoned") = Some(token);
    let (seen, data) = (Arc::clone(&cached), secure.path("data"));
    let identity = Identity::token_source(move || {
        let (cached, data) = (seen.lock().expect("not poisoned").clone(), data.clone());
        tokio::task::spawn_blocking(move || cached.unwrap_or_else(|| issue_token(&data, "3s")))
    });
    let mut client = secure.connect(identity).await.expect("connected");
    client.subscribe_unit(VISITS).await.expect("subscribed");
    let snapshot = next(&mut client).await.expect("a snapshot");
    assert_eq!(snapshot, format!("{VISITS} is 0"));
    wait_for("the token is renewed on the open connection", async || {
        // Each poll cancels the call, as a `select!` in a user's program would.
        let polled = timeout(Duration::from_millis(5), client.next_unit_update()).await;
        assert!(polled.is_err(), "{polled:?}");
        let log = std::fs::read_to_string(secure.path("data/node-1/audit.log")).ok()?;
        log.contains("session_renewed").then_some(())
    })
    .await;

    cache(secure.token("1s"));
    assert_unauthenticated(&next(&mut client).await.expect_err("expired"));
    assert_unauthenticated(&add(&mut client, VISITS, 1).await.expect_err("expired"));

    let fresh = secure.token("10m");
    let other = secure.connect(Identity::token(&fresh)).await;
    let added = add(&mut other.expect("connected"), VISITS, 5).await;
    added.expect("added");
    cache(fresh);
    let missed = next(&mut client).await.expect("resumed");
    assert_eq!(missed, format!("{VISITS} changed 5"));
    secure.grid.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unit_subscriptions_resume_after_their_gateway_is_killed() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let arguments = ["--no-database", "--nodes=1", "--gateways=1"];
    let grid = Grid::up_with(&folder.path().join("data"), &arguments);
    deploy(&grid, COUNTER, &[]);
    let node = Gateways::new([grid.gateway(0)]).expect("an address");
    // The watcher cannot reach the node's gateway until the other gateway is killed.
    let spare = Link::new(node.authority(0).parse().expect("an address")).await;
    spare.set(LinkState::Refused);
    let both = [grid.gateway_process(0), &format!("ws://{}", spare.address)];
    let both = Gateways::new(both).expect("addresses");
    let watcher = Client::connect_within(both, person(1), TIMEOUT).await;
    let mut watcher = watcher.expect("connected");
    let mut writer = Client::connect(node, person(2)).await.expect("connected");
    for entity in [VISITS, LIKES] {
        watcher.subscribe_unit(entity).await.expect("subscribed");
        let snapshot = next(&mut watcher).await.expect("a snapshot");
        assert_eq!(snapshot, format!("{entity} is 0"));
    }
    add(&mut writer, VISITS, 1).await.expect("added");
    let first = next(&mut watcher).await.expect("an event");
    assert_eq!(first, format!("{VISITS} changed 1"));

    add(&mut watcher, VISITS, 1).await.expect("added");
    sigkill(grid.gateway_process_pid(0));
    for (entity, amount) in [(VISITS, 1), (LIKES, 7), (VISITS, 1)] {
        add(&mut writer, entity, amount).await.expect("added");
    }
    spare.set(LinkState::Open);
    let mut missed = Vec::new();
    while missed.len() < 4 {
        missed.push(next(&mut watcher).await.expect("an event"));
    }
    // The sort is stable, so it keeps the order of each entity's events.
    missed.sort_by_key(|line| line.starts_with(LIKES));
    let expected = [(VISITS, 2), (VISITS, 3), (VISITS, 4), (LIKES, 7)];
    let expected = expected.map(|(entity, value)| format!("{entity} changed {value}"));
    assert_eq!(missed, expected);

    watcher.unsubscribe_unit(LIKES).await.expect("ended");
    add(&mut writer, LIKES, 1).await.expect("added");
    let auction = grid.run(&["auction", "create", "Clock", "--starting-price=10.00"]);
    let auction = text(&auction.done()["auction_id"]).parse();
    let auction = Topic::Auction(auction.expect("an ID"));
    watcher.subscribe(auction, None).await.expect("subscribed");
    add(&mut writer, VISITS, 1).await.expect("added");
    let mut next_any = async || {
        let update = timeout(TIMEOUT, watcher.next_any_update()).await;
        update.expect("in time").expect("an update")
    };
    assert!(matches!(next_any().await, AnyUpdate::BuiltIn(update) if update.topic == auction));
    let AnyUpdate::Unit(last) = next_any().await else {
        panic!("expected the counter's event");
    };
    assert_eq!(summary(last), format!("{VISITS} changed 5"));
    grid.stop().await;
}

/// Runs a program that must succeed, and returns its output.
async fn run(command: &mut Command, folder: &Path) -> String {
    let command = command.current_dir(folder).stdin(Stdio::null());
    let running = command.env("npm_config_cache", folder.join("npm-cache"));
    let output = timeout(TIMEOUT, running.kill_on_drop(true).output()).await;
    let output = output
        .expect("the program exits in time")
        .expect("the program starts");
    let printed = String::from_utf8_lossy(&output.stdout);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?}: {printed}{errors}");
    printed.trim().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_npm_package_installs_type_checks_and_runs_in_node() {
    let tools = in_project(NODE_MODULES);
    if !tools.join("ws").exists() {
        test_support::skip!("the npm package, because its tools are missing: run ./test --all");
        return;
    }
    let folder = tempfile::tempdir().expect("temporary directory");
    let app = folder.path();
    let mut pack = Command::new(in_project("scripts/pack-client"));
    let tarball = run(pack.arg(app), app).await;
    std::fs::write(app.join("package.json"), r#"{"type":"module"}"#).expect("written");
    // The package's dependency comes from a folder, so the test needs no registry.
    let install = "install --offline --install-links --no-audit --no-update-notifier".split(' ');
    let mut npm = Command::new("npm");
    run(npm.args(install).arg(tools.join("ws")).arg(tarball), app).await;
    let manifest = std::fs::read(app.join("node_modules/spacegrid-client/package.json"));
    let manifest: Value = serde_json::from_slice(&manifest.expect("installed")).expect("JSON");
    assert!(manifest["dependencies"]["ws"].is_string(), "{manifest}");
    assert_eq!(manifest["version"], crate::support::library_version());

    std::fs::write(app.join("main.ts"), include_str!("npm_user.ts")).expect("written");
    for (module, file) in [
        (COUNTER, "counter.ts"),
        (FEATURES_1, "features.ts"),
        (PARKING_1, "parking.ts"),
    ] {
        // Not `.d.ts` files, which the compiler would skip.
        let (module, file) = (module_file(module), app.join(file));
        grid(&[
            "unit",
            "types",
            path_str(module.path()),
            "--out",
            path_str(&file),
        ])
        .done();
    }
    let options = "main.ts parking.ts --strict --skipLibCheck --module nodenext --target es2022 --lib es2022 --types node --typeRoots";
    let mut tsc = Command::new(tools.join(".bin/tsc"));
    run(tsc.args(options.split(' ')).arg(tools.join("@types")), app).await;

    let secure = SecureGrid::start();
    deploy(&secure.grid, FEATURES_1, &["--service=payments="]);
    let mut node = Command::new("node");
    node.env("NODE_EXTRA_CA_CERTS", secure.path("certs/ca.crt"))
        .args(["main.js", secure.url()])
        .args([secure.token("10m"), secure.token("2s")]);
    assert_eq!(run(&mut node, app).await, "done");
    secure.grid.stop().await;
}

/// Serves the page as its README says: from another local port, with the client that the gateway serves.
async fn serve_parking_page(grid: &Grid) -> String {
    let http = http_client::plain();
    let address = format!("{}/web/spacegrid.js", grid.gateway(0));
    let client = http.get(address).send().await;
    let client = client.expect("a response").text().await.expect("a body");
    let read = |name| {
        let path = in_project("examples/parking/page").join(name);
        std::fs::read_to_string(path).expect("a file of the page")
    };
    let mut router = axum::Router::new();
    for (path, kind, body) in [
        ("/", "text/html", read("index.html")),
        ("/parking.css", "text/css", read("parking.css")),
        ("/parking.js", "text/javascript", read("parking.js")),
        ("/spacegrid.js", "text/javascript", client),
    ] {
        router = router.route(path, get(([(CONTENT_TYPE, kind)], body)));
    }
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await;
    let listener = listener.expect("a free port");
    let address = listener.local_addr().expect("bound");
    tokio::spawn(async move { axum::serve(listener, router).await });
    format!("http://{address}/?gateway={}", grid.gateway(0))
}

pub(super) async fn shows(page: &mut Page, selector: &str, text: &str) {
    let shown = format!("document.querySelector({selector:?}).innerText.includes({text:?})");
    page.until(&shown).await;
}

/// Presses a button with the keyboard, once it is visible and idle.
pub(super) async fn press(page: &mut Page, selector: &str) {
    let button = format!("document.querySelector({selector:?})");
    let is_ready = format!("{button}.checkVisibility() && !{button}.ariaDisabled");
    page.until(&is_ready).await;
    page.eval(&format!("{button}.focus()")).await;
    page.press("Enter").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_parking_page_holds_confirms_transfers_and_releases() {
    let Some(program) = chromium() else {
        return;
    };
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(&folder.path().join("data"), &["--no-database", "--nodes=1"]);
    deploy(&grid, PARKING_1, &["--webhook", "full="]);
    let open = |id: &str, name: &str, spaces: u32, hold_seconds: u32| {
        let input = json!({"name": name, "spaces": spaces, "hold_seconds": hold_seconds});
        let garage = format!("parking/garage/{id}");
        let call = ["call", &garage, "open", "--with", &input.to_string()];
        grid.run(&call).done();
    };
    open("north", "North", 2, 600);
    let url = serve_parking_page(&grid).await;
    let browser = Browser::start(&program);
    let mut driver = browser.page(&url, (360, 640)).await;
    let mut watcher = browser.page(&url, (360, 640)).await;
    shows(&mut driver, "#south", "Not open").await;
    open("south", "South", 1, 600);
    shows(&mut driver, "#south", "1 of 1 free").await;

    press(&mut driver, "#north button").await;
    shows(&mut driver, "#message", "a number plate has 1 to 20").await;
    driver.tab_to("plate").await;
    driver.write("<b>B-SG 123").await;
    press(&mut driver, "#north button").await;
    shows(&mut driver, "li", "<b>B-SG 123 at North, held for").await;
    shows(&mut watcher, "#north", "1 of 2 free").await;
    press(&mut driver, "[name=confirm]").await;
    press(&mut driver, "[name=transfer]").await;
    shows(&mut driver, "li", "at South, confirmed").await;
    shows(&mut watcher, "#south", "0 of 1 free").await;
    shows(&mut watcher, "#north", "2 of 2 free").await;

    press(&mut driver, "#south button").await;
    shows(&mut driver, "#message", "no space is free").await;
    press(&mut driver, "#north button").await;
    press(&mut driver, "li + li [name=confirm]").await;
    press(&mut driver, "li + li [name=transfer]").await;
    shows(&mut driver, "#message", "South has no free space").await;
    driver.screenshot("parking.png").await;
    let width = driver.eval("document.documentElement.scrollWidth").await;
    assert_eq!(width, 360);

    driver.eval("window.isOld = true; location.reload()").await;
    driver.until("!window.isOld").await;
    press(&mut driver, "li + li [name=release]").await;
    shows(&mut watcher, "#north", "2 of 2 free").await;
    press(&mut driver, "[name=release]").await;
    shows(&mut watcher, "#south", "1 of 1 free").await;

    open("south", "South", 1, 1);
    driver.eval("plate.value = 'M-X 1'").await;
    press(&mut driver, "#south button").await;
    shows(&mut driver, "#message", "The hold for M-X 1 has expired").await;
    shows(&mut driver, "main", "You have no reservations").await;
    driver.assert_clean();
    watcher.assert_clean();
    grid.stop().await;
}
