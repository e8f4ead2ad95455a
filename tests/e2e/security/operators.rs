//! Named operators: what each token may do on every admin route, and how tokens reach all nodes.

use std::path::Path;

use futures_util::{SinkExt, StreamExt};
use reqwest::Method;
use serde_json::{Value, json};
use test_support::modules::PARKING_1;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream, connect_async};

use crate::support::nodes::{ADMIN_TOKEN, NODES, Nodes};
use crate::support::{Grid, TIMEOUT, jobs, person, text, wait_for};
use crate::units::deploy;

const USER_NAME: &str = "Zebulon Marker";
const WEBHOOK_SECRET: &str = "secret-of-the-receiver";
/// Words in the paths of routes that must never be declared as plain reads.
const STATE_WORDS: [&str; 9] = [
    "entries", "entry", "snapshot", "backup", "history", "records", "entity", "logs", "csv",
];

type Console = WebSocketStream<MaybeTlsStream<TcpStream>>;

/// Returns the status and the body; status 0 if the node is down.
async fn send(method: Method, url: &str, token: &str) -> (u16, String) {
    let request = http_client::plain()
        .request(method, url)
        .header("x-user-id", person(0).to_string())
        .header("x-roles", "manager")
        .bearer_auth(token)
        .timeout(TIMEOUT);
    match request.send().await {
        Ok(response) => (
            response.status().as_u16(),
            response.text().await.expect("a body"),
        ),
        Err(error) => (0, error.to_string()),
    }
}

async fn get_json(url: &str, token: &str) -> Value {
    let (status, body) = send(Method::GET, url, token).await;
    assert_eq!(status, 200, "{url}: {body}");
    serde_json::from_str(&body).expect("JSON")
}

/// Opens the console's socket as a page does that knows the node as `host`, and waits for an overview.
async fn open_console(gateway: &str, host: &str, token: &str) -> Console {
    let address = format!("{}/admin/live", gateway.replacen("http", "ws", 1));
    let mut request = address.into_client_request().expect("a request");
    let headers = request.headers_mut();
    headers.insert("host", host.parse().expect("a header"));
    headers.insert(
        "origin",
        format!("http://{host}").parse().expect("a header"),
    );
    let (mut console, _) = connect_async(request).await.expect("a connection");
    console.send(Message::text(token)).await.expect("sent");
    assert!(next_message(&mut console).await.is_text());
    console
}

async fn next_message(console: &mut Console) -> Message {
    let next = timeout(TIMEOUT, console.next()).await.expect("in time");
    next.expect("open").expect("a message")
}

/// Waits for a record with these fields, and returns the whole log.
async fn await_audit(node_directory: &Path, wanted: &Value) -> String {
    let fields = wanted.as_object().expect("fields");
    wait_for(&format!("the audit log has {wanted}"), async || {
        let log = std::fs::read_to_string(node_directory.join("audit.log")).ok()?;
        let is_there = log
            .lines()
            .filter_map(|line| serde_json::from_str::<Value>(line).ok())
            .any(|record| fields.iter().all(|(name, value)| record[name] == *value));
        is_there.then_some(log)
    })
    .await
}

/// A route's full path, with values for its parameters.
fn path_of(route: &Value) -> String {
    let segments = text(&route["path"])
        .split('/')
        .map(|segment| match segment {
            "{unit}" => "parking",
            "{space}" => "notes",
            _ if segment.starts_with('{') => "0",
            _ => segment,
        });
    format!("/admin/v1{}", segments.collect::<Vec<_>>().join("/"))
}

fn assert_lacks(content: &str, secrets: &[impl AsRef<str>], place: &str) {
    for secret in secrets {
        let secret: &str = secret.as_ref();
        assert!(!content.contains(secret), "{place} has {secret}");
    }
}

/// The node's own table of admin routes, after a check that it has all documented ones.
async fn declared_routes(gateway: &str, token: &str) -> Vec<Value> {
    let table = get_json(&format!("{gateway}/admin/v1/routes"), token).await;
    let routes = table["routes"].as_array().expect("a list").clone();
    let document = get_json(&format!("{gateway}/openapi.json"), token).await;
    let paths = document["paths"].as_object().expect("paths").keys();
    let paths = paths.filter_map(|path| path.strip_prefix("/admin/v1"));
    // The document omits the routes of the console's backend.
    for path in paths.chain(["/overview", "/backups"]) {
        assert!(routes.iter().any(|route| route["path"] == path), "{path}");
    }
    routes
}

/// Checks one route with the tokens of the read-only `rita` and of `fred`, who has full access.
async fn check_route(
    gateway: &str,
    node_directory: &Path,
    route: &Value,
    [rita, fred]: [&str; 2],
    secrets: &[String],
) {
    let (path, access) = (path_of(route), text(&route["access"]));
    let method: Method = text(&route["method"]).parse().expect("a method");
    let (url, action) = (format!("{gateway}{path}"), format!("{method} {path}"));
    let (status, body) = send(method.clone(), &url, rita).await;
    assert_lacks(&body, secrets, &action);
    assert_lacks(&body, &[USER_NAME, WEBHOOK_SECRET], &action);
    if access == "read" {
        assert_eq!(method, Method::GET, "{action}");
        assert_lacks(&path, &STATE_WORDS, "a route for read-only operators");
        assert!(
            status == 200 || body.contains("has no database"),
            "{action}: {status} {body}"
        );
    } else {
        assert_eq!(status, 403, "{action}: {body}");
        let refusal = json!({"operator": "rita", "request": action, "outcome": "read_only"});
        await_audit(node_directory, &refusal).await;
    }
    if method == Method::GET {
        assert_eq!(send(Method::HEAD, &url, rita).await.0, status, "{action}");
        let (status, body) = send(Method::GET, &url, fred).await;
        assert!(!matches!(status, 0 | 401 | 403), "{action}: {body}");
        assert_lacks(&body, secrets, &action);
    }
    if access == "export" {
        await_audit(
            node_directory,
            &json!({"operator": "fred", "action": action}),
        )
        .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_read_only_operator_changes_nothing_and_gets_no_secret_or_backup() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let file = |name: &str| folder.path().join(name).display().to_string();
    let data = folder.path().join("data");
    let arguments = ["--nodes=1", "--partitions=1", "--no-database"];
    let mode = [("SPACEGRID_GATEWAY__IDENTITY__MODE", "token")];
    let grid = Grid::up_without_defaults(&data, &arguments, &mode);
    let (gateway, node) = (grid.gateway(0), data.join("node-1"));
    let url = |path: &str| format!("{gateway}/admin/v1{path}");
    let add = |arguments: &[&str]| {
        let added = grid.run(&[&["operator", "add"], arguments].concat()).done();
        std::fs::write(file(arguments[0]), text(&added["token"])).expect("written");
        text(&added["token"]).to_owned()
    };
    let run_as = |name: &str, arguments: &[&str]| {
        let token = file(name);
        grid.run(&[&["--admin-token-file", token.as_str()], arguments].concat())
    };
    let (rita, fred) = (add(&["rita", "--read-only"]), add(&["fred"]));
    let own = get_json(&url("/operator"), &rita).await;
    assert_eq!(own, json!({"name": "rita", "read_only": true}));

    let profile = json!({"name": USER_NAME}).to_string();
    grid.run(&["call", "set_person", "--with", &profile]).done();
    deploy(
        &grid,
        PARKING_1,
        &[&format!("--webhook=full={gateway}/{WEBHOOK_SECRET}")],
    );
    run_as("fred", &["space", "create", "notes"]).done();
    run_as("fred", &["space", "put", "notes", "a", &profile]).done();
    run_as("fred", &["snapshot", "take"]).done();
    let action = "POST /admin/v1/partitions/0/snapshot";
    await_audit(
        &node,
        &json!({"operator": "fred", "action": action, "outcome": "ok"}),
    )
    .await;
    let state = async || {
        [
            get_json(&url("/units/parking"), &fred).await,
            get_json(&url("/operators"), &fred).await,
            get_json(&url("/members"), &fred).await["epoch"].take(),
        ]
    };
    let before = state().await;
    assert!(before[0].to_string().contains(WEBHOOK_SECRET));

    let mut secrets = vec![rita.clone(), fred.clone()];
    for name in ["admin.token", "ticket.key", "identity.key", "audit.key"] {
        let secret = std::fs::read_to_string(data.join(name)).expect("written");
        secrets.push(secret.trim().to_owned());
    }
    for route in declared_routes(gateway, &rita).await {
        check_route(gateway, &node, &route, [&rita, &fred], &secrets).await;
    }
    assert_ne!(
        run_as("rita", &["backup", "create", &file("backup")]).code,
        0
    );
    assert!(!folder.path().join("backup/p0.snap").exists());
    for command in [["operator", "add", "eve"], ["operator", "revoke", "rita"]] {
        assert_eq!(run_as("fred", &command).json["error"]["code"], "forbidden");
    }
    assert_eq!(
        grid.run(&["operator", "revoke", &fred]).code,
        2,
        "a token is no name"
    );
    assert_eq!(state().await, before);

    for command in ["status", "doctor"] {
        wait_for(command, async || {
            (run_as("rita", &[command]).json["state"] == "healthy").then_some(())
        })
        .await;
    }
    let metrics = format!("{gateway}/metrics");
    assert_eq!(send(Method::GET, &metrics, &rita).await.0, 200);
    drop(Box::pin(open_console(gateway, "node-1.example:7700", &rita)).await);
    grid.run(&["operator", "revoke", "rita"]).done();
    assert_eq!(send(Method::GET, &metrics, &rita).await.0, 401);
    let log = await_audit(
        &node,
        &json!({"operator": "rita", "outcome": "console_opened"}),
    )
    .await;
    assert_lacks(&log, &secrets, "the audit log");
    let stored = std::fs::read(node.join("operators")).expect("written");
    assert_lacks(
        &String::from_utf8_lossy(&stored),
        &secrets,
        "the node's list",
    );
    grid.stop().await;
}

async fn status_at(nodes: &Nodes, node: u64, token: &str) -> u16 {
    let url = format!("{}/admin/v1/node", nodes.url(node));
    send(Method::GET, &url, token).await.0
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tokens_outlive_the_quorum_and_a_restart_until_they_are_revoked() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let one_replica = [("SPACEGRID_CLUSTER__REPLICAS", "1")];
    let mut nodes = Nodes::start_with(folder.path(), "--no-database", &one_replica).await;
    nodes.await_state("healthy").await;
    let members = nodes.run(&[1], &["node", "list"]).done();
    assert_eq!(
        members["groups"][4]["replicas"],
        json!([2]),
        "only node 2 has the meta group"
    );

    // A directory in place of its temporary file makes a write fail.
    let obstacles = ["operators.part", "disks.part"].map(|name| nodes.node_directory(3).join(name));
    for path in &obstacles {
        wait_for("no write is running", async || {
            std::fs::create_dir(path).ok()
        })
        .await;
    }
    let [ann, ben] = ["ann", "ben"].map(|name| {
        let added = nodes.run(&[1], &["operator", "add", name]).done();
        assert_eq!(added["unconfirmed_nodes"], json!([3]));
        text(&added["token"]).to_owned()
    });
    for node in NODES {
        assert_eq!(status_at(&nodes, node, &ben).await, 200, "valid at once");
    }
    for (job, path) in ["operator_tokens", "disk_reports"]
        .into_iter()
        .zip(&obstacles)
    {
        jobs::await_failing(|arguments| nodes.run(&NODES, arguments), job).await;
        std::fs::remove_dir(path).expect("removed");
        jobs::await_repaired(|arguments| nodes.run(&NODES, arguments), job).await;
    }

    let mut console = Box::pin(open_console(nodes.url(1), "localhost", &ann)).await;
    nodes.kill(3);
    let revoked = nodes.run(&[2], &["operator", "revoke", "ann"]).done();
    assert_eq!(revoked["unconfirmed_nodes"], json!([3]));
    let frame = wait_for("the console is closed", async || {
        match next_message(&mut console).await {
            Message::Close(frame) => frame,
            _ => None,
        }
    })
    .await;
    assert_eq!(u16::from(frame.code), 4_401);

    nodes.kill(1);
    nodes.kill(2);
    // Node 1 has only its file. Node 3 has missed the revocation, and can learn it only from node 1.
    for node in [1, 3] {
        nodes.run_node(node);
        wait_for("the revoked token is rejected", async || {
            (status_at(&nodes, node, &ann).await == 401).then_some(())
        })
        .await;
        for token in [ben.as_str(), ADMIN_TOKEN] {
            assert_eq!(status_at(&nodes, node, token).await, 200);
        }
        let refusal = json!({"operator": "ann", "outcome": "revoked_token"});
        await_audit(&nodes.node_directory(node), &refusal).await;
    }
    let listed = nodes.run(&[3], &["operator", "list"]).done();
    let is_revoked = [0_usize, 1].map(|index| listed["operators"][index]["revoked_at"].is_string());
    assert_eq!(is_revoked, [true, false], "{listed}");
}
