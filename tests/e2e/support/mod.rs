//! Test helpers. [`Grid`] starts a private grid with `grid up`, and stops it when the test ends. The submodules drive a browser,
//! simulate buyers, and inject faults.

pub(crate) mod browser;
pub(crate) mod buyers;
pub(crate) mod caller;
pub(crate) mod faulty_disk;
pub(crate) mod jobs;
pub(crate) mod link;
pub(crate) mod namespaces;
pub(crate) mod nodes;
pub(crate) mod preload;
pub(crate) mod sale;
pub(crate) mod sql_proxy;

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use app_providers::sandbox::Sandbox;
use futures_util::{SinkExt, StreamExt};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::{TcpSocket, TcpStream};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream, connect_async};
use uuid::Uuid;

/// How long anything may take before the test fails.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(90);
/// The shortest pause between two polls of a condition.
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(25);
/// The longest pause. Many polls start a command, which takes the processor from the grid, so the pause grows with the
/// cost of a poll and with the time waited.
const POLL_INTERVAL_MAX: Duration = Duration::from_millis(400);

/// The environment for nodes whose tasks interleave as on a large server. On a small machine, `grid up` gives each node one thread.
pub(crate) const EIGHT_WORKERS: (&str, &str) = ("TOKIO_WORKER_THREADS", "8");

/// Whether heavy tests run in their full form: `./test --full` sets `TEST_FULL=1`.
pub(crate) fn is_full_run() -> bool {
    std::env::var_os("TEST_FULL").is_some_and(|value| value == "1")
}

/// Chooses a size for the short form of a test, which CI runs, or for the full form.
pub(crate) fn short_or_full<T>(short: T, full: T) -> T {
    if is_full_run() { full } else { short }
}

/// The result of a command.
#[derive(Debug)]
pub(crate) struct Outcome {
    pub(crate) code: i32,
    pub(crate) json: Value,
    pub(crate) errors: String,
}

/// The built binary, or the one in `TEST_GRID`, independent of the developer's environment.
pub(crate) fn grid_command() -> Command {
    let other = std::env::var("TEST_GRID");
    grid_command_at(
        other
            .as_deref()
            .unwrap_or(env!("CARGO_BIN_EXE_grid"))
            .as_ref(),
    )
}

pub(crate) fn grid_command_at(program: &Path) -> Command {
    let mut command = Command::new(program);
    command.env_remove("DATABASE_URL").env_remove("RUST_LOG");
    // Tests start hundreds of nodes. Parsing the machine's root certificates, which no test needs, and zeroing huge pages
    // would take half of each start.
    let root = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../tests/e2e/support/unused_root.pem"
    );
    command
        .env("SSL_CERT_FILE", root)
        .env_remove("SSL_CERT_DIR");
    if !is_full_run() {
        command.env("_RJEM_MALLOC_CONF", "thp:never");
    }
    command
}

pub(crate) fn is_on_path(program: &str) -> bool {
    let folders = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&folders).any(|folder| folder.join(program).is_file())
}

/// The version of the three clients, which is not the program's.
pub(crate) fn library_version() -> String {
    let manifest: toml::Table = include_str!("../../../client/Cargo.toml")
        .parse()
        .expect("TOML");
    let version = manifest["package"]["version"].as_str();
    version.expect("a version").to_owned()
}

/// Whether MediaMTX is installed. If not, the test reports itself as skipped.
pub(crate) fn has_media_server() -> bool {
    let has = is_on_path("mediamtx");
    if !has {
        test_support::skip!(
            "video, because mediamtx is not on the PATH: see docs/operating/video.md"
        );
    }
    has
}

/// Runs `grid --json …` to its end.
pub(crate) fn grid(arguments: &[&str]) -> Outcome {
    grid_with_env(arguments, &[])
}

fn grid_with_env(arguments: &[&str], environment: &[(&str, String)]) -> Outcome {
    let output = grid_command()
        .envs(environment.iter().cloned())
        .arg("--json")
        .args(arguments)
        .output()
        .expect("the binary is built");
    Outcome {
        code: output.status.code().expect("not killed"),
        json: serde_json::from_slice(&output.stdout).unwrap_or(Value::Null),
        errors: String::from_utf8_lossy(&output.stderr).into_owned(),
    }
}

impl Outcome {
    /// Asserts that the command succeeded, and returns its JSON output.
    pub(crate) fn done(self) -> Value {
        assert_eq!(self.code, 0, "{} {}", self.json, self.errors);
        self.json
    }
}

/// Calls `poll` until it returns a value. `condition` is for the message after a timeout.
pub(crate) async fn wait_for<T>(condition: &str, mut poll: impl AsyncFnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        let began = Instant::now();
        if let Some(found) = poll().await {
            return found;
        }
        assert!(
            start.elapsed() < TIMEOUT,
            "timed out waiting for: {condition}"
        );
        let pause = (began.elapsed() * 2).max(start.elapsed() / 16);
        let pause = pause.clamp(POLL_INTERVAL_MIN, POLL_INTERVAL_MAX);
        tokio::time::sleep(pause).await;
    }
}

/// Repeats `grid verify` only while it cannot reach a verdict. The first verdict must be good.
pub(crate) async fn await_verified(verify: impl Fn() -> Outcome) {
    let verdict = wait_for("a verdict", async || {
        let outcome = verify();
        if outcome.json["differences"].is_array() {
            return Some(outcome.json);
        }
        eprintln!("no verdict yet: {outcome:?}");
        None
    })
    .await;
    assert_eq!(verdict["ok"], true, "{verdict}");
}

/// A zombie process does not count as running.
pub(crate) fn is_running(pid: i32) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{pid}/stat"));
    status.is_ok_and(|text| !text.contains(") Z "))
}

pub(crate) fn sigkill(pid: i32) {
    // The process may have exited already.
    let _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
}

/// A local address that refuses connections. No other process can take the port while the socket lives.
pub(crate) fn closed_port() -> (TcpSocket, SocketAddr) {
    let socket = TcpSocket::new_v4().expect("a socket");
    let any_port = (Ipv4Addr::LOCALHOST, 0).into();
    socket.bind(any_port).expect("a free port");
    let address = socket.local_addr().expect("bound");
    (socket, address)
}

/// Waits for the JSON line with which a command reports that it is ready.
pub(crate) fn ready_line(process: &mut Child) -> Value {
    let output = process.stdout.take().expect("piped");
    let (sender, line) = mpsc::sync_channel(1);
    std::thread::spawn(move || {
        let mut line = String::new();
        // The test may have ended.
        let _ = BufReader::new(output)
            .read_line(&mut line)
            .map(|_| sender.send(line));
    });
    let line = line.recv_timeout(TIMEOUT).expect("a ready line");
    serde_json::from_str(&line).unwrap_or_else(|_| panic!("JSON: {line}"))
}

/// A running `grid up`. Dropping it kills it, and with it its nodes and its database.
pub(crate) struct Grid {
    up: Child,
    pub(crate) ready: Value,
    data_dir: PathBuf,
    http: reqwest::Client,
    /// The bearer tokens that requests of these users carry, in mode `token`.
    pub(crate) tokens: BTreeMap<Uuid, String>,
    /// Environment variables for the commands of [`Self::run`].
    pub(crate) command_env: Vec<(&'static str, String)>,
}

/// The demo uploads pictures only for tests that set their number, to save processor time.
fn without_pictures(arguments: &[&str]) -> Option<&'static str> {
    let has_count = arguments
        .iter()
        .any(|one| one.starts_with("--demo-pictures"));
    let is_demo = arguments.contains(&"--demo") || arguments.contains(&"--showcase");
    (is_demo && !has_count).then_some("--demo-pictures=0")
}

impl Grid {
    /// Starts a grid of three nodes and four partitions in a directory, or starts it again.
    pub(crate) fn up(data_dir: &Path) -> Self {
        Self::up_with(data_dir, &[])
    }

    /// Like `up`, with further arguments.
    pub(crate) fn up_with(data_dir: &Path, arguments: &[&str]) -> Self {
        Self::up_with_env(data_dir, arguments, &[])
    }

    /// Like `up_with`, with environment variables.
    pub(crate) fn up_with_env(
        data_dir: &Path,
        arguments: &[&str],
        environment: &[(&str, &str)],
    ) -> Self {
        let mut all = vec!["--partitions", "4"];
        all.extend(arguments);
        Self::up_without_defaults(data_dir, &all, environment)
    }

    /// Starts a grid with the sandbox as payment provider and mail server, but without the data of `--demo`, which takes
    /// long to create and to verify. The sandbox runs on the test's runtime, which therefore needs worker threads.
    pub(crate) async fn up_with_sandbox(data_dir: &Path, arguments: &[&str]) -> (Self, Sandbox) {
        std::fs::create_dir_all(data_dir).expect("a directory");
        let sandbox = app_providers::sandbox::start(&data_dir.join("sandbox-payments.jsonl")).await;
        let sandbox = sandbox.expect("the sandbox listens");
        let environment = [
            ("SPACEGRID_PAYMENTS__PROVIDER_URL", sandbox.url.as_str()),
            ("SPACEGRID_MAIL__SERVER_URL", sandbox.mail_url.as_str()),
        ];
        (
            Self::up_with_env(data_dir, arguments, &environment),
            sandbox,
        )
    }

    /// Starts the grid in a directory without the default of four partitions.
    pub(crate) fn up_without_defaults(
        data_dir: &Path,
        arguments: &[&str],
        environment: &[(&str, &str)],
    ) -> Self {
        Self::up_with_program(grid_command(), data_dir, arguments, environment)
    }

    /// Like `up_without_defaults`, with the given executable.
    pub(crate) fn up_with_program(
        mut program: Command,
        data_dir: &Path,
        arguments: &[&str],
        environment: &[(&str, &str)],
    ) -> Self {
        let path = data_dir.to_str().expect("a plain path");
        let mut up = program
            .args(["--json", "--data-dir", path, "up", "--port", "0"])
            .args(arguments)
            .args(without_pictures(arguments))
            .envs(environment.iter().copied())
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::inherit())
            .spawn()
            .expect("the binary is built");
        let ready = ready_line(&mut up);
        assert_eq!(ready["ready"], true, "{ready}");
        let http = http_client::plain();
        Self {
            up,
            ready,
            data_dir: data_dir.to_owned(),
            http,
            tokens: BTreeMap::new(),
            command_env: Vec::new(),
        }
    }

    /// Whether the grid has a database. Without PostgreSQL, SQL is not tested.
    pub(crate) fn has_database(&self) -> bool {
        let state = &self.ready["database"]["state"];
        let has = state == "running" || (state == "starting" && self.await_database());
        if !has {
            test_support::skip!(
                "SQL, because there is no database: {}",
                self.ready["database"]
            );
        }
        has
    }

    /// Waits for a database that takes longer than `grid up` waits, as on a busy machine.
    fn await_database(&self) -> bool {
        let deadline = Instant::now() + TIMEOUT;
        while Instant::now() < deadline {
            let file = std::fs::read_to_string(self.data_dir.join("grid.json")).expect("written");
            let file: Value = serde_json::from_str(&file).unwrap_or_default();
            if file["database_url"].is_string() {
                return true;
            }
            std::thread::sleep(POLL_INTERVAL_MAX);
        }
        false
    }

    /// Runs a command against this grid.
    pub(crate) fn run(&self, arguments: &[&str]) -> Outcome {
        let path = self.data_dir.to_str().expect("a plain path");
        let mut all = vec!["--data-dir", path];
        all.extend(arguments);
        grid_with_env(&all, &self.command_env)
    }

    /// Imports an event and returns the command's output. The event has 2,000 seats, or the arena's 20,000 in the full
    /// form: writing and verifying a row for each seat costs more than most tests do otherwise.
    pub(crate) fn import_venue(&self) -> Value {
        let small = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../tests/e2e/support/small_venue.json"
        );
        let venue = short_or_full(small.to_owned(), sample("arena.json"));
        self.run(&["import", "venue", &venue]).done()
    }

    /// Starts a command against this grid, with its output piped.
    pub(crate) fn spawn(&self, arguments: &[&str]) -> Child {
        grid_command()
            .args([
                "--json",
                "--data-dir",
                self.data_dir.to_str().expect("a plain path"),
            ])
            .args(arguments)
            .stdout(Stdio::piped())
            .stderr(Stdio::inherit())
            .spawn()
            .expect("the binary is built")
    }

    pub(crate) fn gateway(&self, index: usize) -> &str {
        self.ready["gateways"][index].as_str().expect("an address")
    }

    /// The gateway of the last node: another one than the first, unless the grid has a single node.
    pub(crate) fn last_gateway(&self) -> &str {
        let gateways = self.ready["gateways"].as_array().expect("a list");
        text(gateways.last().expect("a gateway"))
    }

    /// The URL of a standalone gateway.
    pub(crate) fn gateway_process(&self, index: usize) -> &str {
        let process = &self.ready["gateway_processes"][index];
        process["gateway"].as_str().expect("an address")
    }

    /// The current process ID of a standalone gateway.
    pub(crate) fn gateway_process_pid(&self, index: usize) -> i32 {
        let path = format!("gateway-{0}/gateway.pid", index + 1);
        std::fs::read_to_string(self.data_dir.join(path))
            .expect("written")
            .trim()
            .parse()
            .expect("a number")
    }

    /// The bearer token for admin routes.
    pub(crate) fn admin_token(&self) -> String {
        let text = std::fs::read_to_string(self.data_dir.join("admin.token")).expect("written");
        text.trim().to_owned()
    }

    pub(crate) fn up_pid(&self) -> i32 {
        i32::try_from(self.up.id()).expect("a process ID")
    }

    /// A node's current process ID.
    pub(crate) fn node_pid(&self, node: u64) -> i32 {
        let path = self.data_dir.join(format!("node-{node}/node.pid"));
        std::fs::read_to_string(path)
            .expect("written")
            .trim()
            .parse()
            .expect("a number")
    }

    /// Stops the grid as Ctrl-C would, and waits for its exit.
    pub(crate) async fn stop(mut self) {
        kill(Pid::from_raw(self.up_pid()), Signal::SIGINT).expect("our child");
        let status = wait_for("grid up ends", async || {
            self.up.try_wait().expect("our child")
        })
        .await;
        assert!(status.success(), "{status}");
    }

    /// Sends a request to one gateway, and returns the status and the JSON body.
    pub(crate) async fn call(
        &self,
        gateway: usize,
        method: Method,
        path: &str,
        user: Uuid,
        body: Value,
    ) -> (u16, Value) {
        self.call_at(self.gateway(gateway), method, path, user, body)
            .await
    }

    /// Like `call`, with the gateway's URL.
    pub(crate) async fn call_at(
        &self,
        gateway: &str,
        method: Method,
        path: &str,
        user: Uuid,
        body: Value,
    ) -> (u16, Value) {
        let request = self
            .http
            .request(method, format!("{gateway}{path}"))
            .header("x-user-id", user.to_string())
            .header("content-type", "application/json")
            .body(body.to_string());
        let request = match self.tokens.get(&user) {
            Some(token) => request.bearer_auth(token),
            None => request,
        };
        let response = request.send().await.expect("a response");
        let status = response.status().as_u16();
        let text = response.text().await.expect("a body");
        (status, serde_json::from_str(&text).unwrap_or(Value::Null))
    }

    pub(crate) async fn post(&self, path: &str, user: Uuid, body: Value) -> Value {
        let (status, reply) = self.call(0, Method::POST, path, user, body).await;
        assert!(status < 300, "{path}: {status} {reply}");
        reply
    }

    pub(crate) async fn get(&self, path: &str, user: Uuid) -> Value {
        let (status, reply) = self.call(0, Method::GET, path, user, json!({})).await;
        assert_eq!(status, 200, "{path}: {reply}");
        reply
    }

    pub(crate) async fn connect(&self, gateway: usize, user: Uuid) -> Client {
        Self::connect_at(self.gateway(gateway), user).await
    }

    /// Like `connect`, with the gateway's URL.
    pub(crate) async fn connect_at(gateway: &str, user: Uuid) -> Client {
        Client::open(gateway, user).await.expect("a connection")
    }
}

impl Drop for Grid {
    fn drop(&mut self) {
        // Its nodes and its database end with it.
        let _ = self.up.kill();
        let _ = self.up.wait();
    }
}

/// A WebSocket client.
pub(crate) struct Client {
    socket: WebSocketStream<MaybeTlsStream<TcpStream>>,
}

impl Client {
    /// Returns `None` if the gateway is down.
    pub(crate) async fn open(gateway: &str, user: Uuid) -> Option<Self> {
        let authority = gateway.strip_prefix("http://").expect("an address");
        let address = format!("ws://{authority}/v1/ws?user_id={user}");
        let mut request = address.into_client_request().expect("a request");
        let protocol = gateway::SUBPROTOCOL.parse().expect("a header");
        request
            .headers_mut()
            .insert("sec-websocket-protocol", protocol);
        let (socket, _) = connect_async(request).await.ok()?;
        Some(Self { socket })
    }

    pub(crate) async fn send(&mut self, message: &Value) {
        assert!(self.try_send(message).await, "sent");
    }

    /// Returns whether the message was sent.
    pub(crate) async fn try_send(&mut self, message: &Value) -> bool {
        let message = Message::text(message.to_string());
        self.socket.send(message).await.is_ok()
    }

    pub(crate) async fn next(&mut self) -> Value {
        let next = async {
            loop {
                match self.socket.next().await.expect("open").expect("a message") {
                    Message::Text(text) => return serde_json::from_str(&text).expect("JSON"),
                    _ => continue,
                }
            }
        };
        tokio::time::timeout(TIMEOUT, next)
            .await
            .expect("a message in time")
    }

    /// The next message's raw text; `None` after a disconnect.
    pub(crate) async fn next_text(&mut self) -> Option<String> {
        let next = async {
            loop {
                match self.socket.next().await {
                    Some(Ok(Message::Text(text))) => return Some(text.to_string()),
                    Some(Ok(Message::Close(_)) | Err(_)) | None => return None,
                    Some(Ok(_)) => continue,
                }
            }
        };
        tokio::time::timeout(TIMEOUT, next)
            .await
            .expect("a message in time")
    }

    /// The next message of a type.
    pub(crate) async fn next_of_type(&mut self, kind: &str) -> Value {
        loop {
            let message = self.next().await;
            if message["type"] == kind {
                return message;
            }
        }
    }
}

/// The ID of a test user.
pub(crate) fn person(number: u128) -> Uuid {
    Uuid::from_u128((0xb0b << 64) | number)
}

/// A JSON string's text.
pub(crate) fn text(value: &Value) -> &str {
    value
        .as_str()
        .unwrap_or_else(|| panic!("a string, not {value}"))
}

/// A file under `samples/`.
pub(crate) fn sample(name: &str) -> String {
    format!("{}/../samples/{name}", env!("CARGO_MANIFEST_DIR"))
}

/// The number of sold seats of an event.
pub(crate) fn sold(event: &Value) -> u64 {
    let sections = event["sections"].as_array().expect("sections");
    sections
        .iter()
        .filter_map(|section| section["sold"].as_u64())
        .sum()
}
