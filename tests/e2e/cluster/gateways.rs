//! Standalone gateways: they keep selling while nodes and leaders fail, their clients fail over when they are killed, and they
//! have only the access to the grid that they need.

use std::collections::BTreeMap;
use std::fs::Permissions;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::buyers::Crowd;
use crate::support::{Grid, grid_command, person, ready_line, sample, sigkill, text, wait_for};

/// The number of bids that must succeed right after a kill.
const BIDS_AFTER_KILL: u32 = 30;

/// Sells two seats through a gateway.
async fn sell(grid: &Grid, gateway: &str, event_id: &str) {
    let holds = format!("/v1/events/{event_id}/holds");
    let seat_request = json!({"quantity": 2, "best_available": true});
    let (status, hold) = grid
        .call_at(gateway, Method::POST, &holds, person(1), seat_request)
        .await;
    assert_eq!(status, 201, "{hold}");
    let confirm = format!("{holds}/{}/confirm", text(&hold["hold_id"]));
    let payment = json!({"payment_reference": "p-1"});
    let (status, tickets) = grid
        .call_at(gateway, Method::POST, &confirm, person(1), payment)
        .await;
    assert_eq!(status, 200, "{tickets}");
    let codes = tickets["tickets"].as_array().expect("tickets");
    assert_eq!(codes.len(), 2, "{tickets}");
    // Tickets are signed with the grid's key, so a node's gateway returns the same codes.
    let mut one: Vec<&str> = codes.iter().map(|ticket| text(&ticket["code"])).collect();
    let shown = grid.get("/v1/me/tickets", person(1)).await;
    let other = shown["items"].as_array().expect("tickets").iter();
    let mut other: Vec<&str> = other.map(|ticket| text(&ticket["code"])).collect();
    one.sort_unstable();
    other.sort_unstable();
    assert_eq!(one, other, "{shown}");
}

fn auction(grid: &Grid) -> String {
    let created = grid
        .run(&["auction", "create", "Clock", "--starting-price", "10.00"])
        .done();
    text(&created["auction_id"]).to_owned()
}

async fn bid(
    grid: &Grid,
    gateway: &str,
    auction_id: &str,
    bidder: u128,
    amount: u32,
) -> (u16, Value) {
    let path = format!("/v1/auctions/{auction_id}/bids");
    let body = json!({"amount": format!("{amount}.00")});
    grid.call_at(gateway, Method::POST, &path, person(bidder), body)
        .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_standalone_gateway_sells_while_nodes_and_leaders_fail() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(folder.path(), &["--no-database", "--gateways", "2"]);
    let (one, two) = (grid.gateway_process(0), grid.gateway_process(1));
    let event = grid.run(&["import", "venue", &sample("arena.json")]).done();
    sell(&grid, one, text(&event["event_id"])).await;

    // Every gateway knows all others, and watchers are spread over all of them.
    wait_for("five gateways are known at each of them", async || {
        let mut known = Vec::new();
        for gateway in [one, two, grid.gateway(0), grid.gateway(2)] {
            let any_user = person(0);
            let route = grid
                .call_at(gateway, Method::GET, "/v1/route", any_user, json!({}))
                .await;
            known.push(route.1["gateways"].as_array().map(Vec::len));
        }
        (known == [Some(5); 4]).then_some(())
    })
    .await;
    let status = grid.run(&["status"]).done();
    let gateways = status["gateways"].as_array().expect("a list");
    let urls: Vec<&str> = gateways.iter().map(|entry| text(&entry["url"])).collect();
    assert!(
        urls.len() == 2 && urls.contains(&one) && urls.contains(&two),
        "{urls:?}"
    );

    // A standalone gateway serves no admin routes, whatever the credentials.
    let (code, rejected) = grid
        .call_at(one, Method::GET, "/admin/v1/status", person(0), json!({}))
        .await;
    assert_eq!((code, text(&rejected["code"])), (421, "wrong_gateway"));

    // A bidder sends each request only once, while the leaders move and then one of them is killed.
    let auction_id = auction(&grid);
    let crowd = Crowd::start(
        &BTreeMap::from([(1, one.to_owned()), (2, two.to_owned())]),
        text(&event["event_id"]),
    );
    crowd.await_holds(&[1, 2], 5).await;
    let mut bids = 0_u32;
    let mut raise = async |count: u32| {
        for _ in 0..count {
            bids += 1;
            let bidder = u128::from(bids % 2) + 3;
            let (status, response) = bid(&grid, one, &auction_id, bidder, 10_000 * bids).await;
            assert_eq!(status, 201, "bid {bids}: {response}");
        }
    };
    let mut restarting = grid.spawn(&["restart", "--node", "1"]);
    wait_for("the restart ends", async || {
        raise(5).await;
        restarting.try_wait().expect("our child")
    })
    .await;
    let restarted = restarting.wait_with_output().expect("our child");
    assert!(restarted.status.success(), "{restarted:?}");
    sigkill(grid.node_pid(2));
    raise(BIDS_AFTER_KILL).await;
    crowd.await_holds(&[1, 2], 20).await;
    crowd.close().await;
    let shown = grid.run(&["auction", "show", &auction_id]).done();
    assert_eq!(shown["bids"], bids, "each once: {shown}");
    grid.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_clients_of_a_killed_gateway_resume_at_another_with_their_cursors() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(folder.path(), &["--no-database", "--gateways", "2"]);
    let (one, two) = (grid.gateway_process(0), grid.gateway_process(1));
    let auction_id = auction(&grid);
    let subscribe = json!({"type": "subscribe", "id": 1, "auction_id": auction_id});
    let mut client = Grid::connect_at(one, person(5)).await;
    client.send(&subscribe).await;
    client.next_of_type("snapshot").await;
    assert_eq!(bid(&grid, two, &auction_id, 3, 10).await.0, 201);
    let seen = client.next_of_type("bid_placed").await;

    let pid = grid.gateway_process_pid(0);
    sigkill(pid);
    assert_eq!(client.next_text().await, None, "the connection is closed");
    assert_eq!(bid(&grid, two, &auction_id, 4, 11).await.0, 201);
    assert_eq!(bid(&grid, two, &auction_id, 3, 12).await.0, 201);
    let mut resume = subscribe.clone();
    resume["from"] = seen["cursor"].clone();
    let mut client = Grid::connect_at(two, person(5)).await;
    client.send(&resume).await;
    let resumed = client.next().await;
    assert_eq!(resumed["data"]["mode"], "replayed", "{resumed}");
    for amount in ["11.00", "12.00"] {
        let missed = client.next().await;
        assert_eq!(missed["type"], "bid_placed", "{missed}");
        assert_eq!(missed["data"]["amount"]["amount"], amount, "{missed}");
    }

    // The gateway is restarted, and serves the same cursor.
    wait_for("the killed gateway is back", async || {
        let back = grid.gateway_process_pid(0) != pid;
        let ready = http_client::plain()
            .get(format!("{one}/ready"))
            .send()
            .await;
        (back && ready.is_ok_and(|response| response.status().is_success())).then_some(())
    })
    .await;
    let mut client = Grid::connect_at(one, person(5)).await;
    client.send(&resume).await;
    assert_eq!(client.next().await["data"]["mode"], "replayed");
    for _ in 0..2 {
        assert_eq!(client.next().await["type"], "bid_placed");
    }
    assert_eq!(bid(&grid, one, &auction_id, 4, 13).await.0, 201);
    let live = client.next_of_type("bid_placed").await;
    assert_eq!(live["data"]["amount"]["amount"], "13.00", "{live}");
    grid.stop().await;
}

/// The peer port of the grid's first node.
pub(super) fn first_port(data: &Path) -> u64 {
    let file = std::fs::read(data.join("grid.json")).expect("written");
    let file: Value = serde_json::from_slice(&file).expect("JSON");
    file["nodes"][0]["raft_port"].as_u64().expect("a port")
}

/// An independent implementation of the peer protocol that claims to be a gateway.
struct FakeGateway {
    socket: TcpStream,
}

impl FakeGateway {
    fn connect(port: u64) -> Self {
        let (socket, is_accepted) = Self::handshake(port);
        assert!(is_accepted);
        Self { socket }
    }

    /// Sends the handshake to a node. Returns the socket, and whether the node accepted it.
    fn handshake(port: u64) -> (TcpStream, bool) {
        let mut socket = TcpStream::connect(format!("127.0.0.1:{port}")).expect("the node listens");
        let mut body = Vec::new();
        body.extend([0; 16]); // any grid ID
        body.extend(99_u64.to_le_bytes());
        body.extend(0_u64.to_le_bytes()); // any recipient
        body.extend(99_u64.to_le_bytes());
        body.push(2); // a gateway
        body.push(0); // the control lane
        body.extend(0_u16.to_le_bytes()); // no settings
        let mut hello = b"gridnode".to_vec();
        hello.extend(3_u16.to_le_bytes());
        hello.extend(u16::try_from(body.len()).expect("short").to_le_bytes());
        hello.extend(body);
        socket.write_all(&hello).expect("sent");
        let mut prefix = [0; 12];
        socket.read_exact(&mut prefix).expect("an answer");
        let mut response = vec![0; usize::from(u16::from_le_bytes([prefix[10], prefix[11]]))];
        socket.read_exact(&mut response).expect("an answer");
        (socket, response[0] == 0)
    }

    /// Sends a request or opens a stream, and returns the kind of the response frame.
    fn request(&mut self, kind: u8, id: u64, service: u8, payload: &[u8]) -> u8 {
        let mut frame = u32::try_from(10 + payload.len())
            .expect("short")
            .to_le_bytes()
            .to_vec();
        frame.push(kind);
        frame.extend(id.to_le_bytes());
        frame.push(service);
        frame.extend(payload);
        self.socket.write_all(&frame).expect("sent");
        loop {
            let mut length = [0; 4];
            self.socket.read_exact(&mut length).expect("a frame");
            let length = usize::try_from(u32::from_le_bytes(length)).expect("short");
            let mut frame = vec![0; length];
            self.socket.read_exact(&mut frame).expect("a frame");
            if frame[1..9] == id.to_le_bytes() {
                return frame[0];
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateways_requests_for_node_only_services_are_rejected_and_counted() {
    const REQUEST: u8 = 1;
    const OPEN: u8 = 4;
    const REJECT: u8 = 3;
    const CLOSE: u8 = 6;
    let folder = tempfile::tempdir().expect("temporary directory");
    let arguments = ["--no-database", "--nodes", "1", "--gateways", "1"];
    let grid = Grid::up_with(folder.path(), &arguments);
    let mut rogue = FakeGateway::connect(first_port(folder.path()));
    // The services for consensus, node status, notifications, the cluster map and its commands, membership, rebuilding, operators
    // and archived entities, and one that does not exist.
    let requested = [
        1, 13, 14, 20, 21, 22, 23, 24, 25, 26, 27, 40, 41, 42, 43, 46, 48, 200,
    ];
    let mut id = 0;
    for service in requested {
        id += 1;
        let response = rogue.request(REQUEST, id, service, &[0; 8]);
        assert_eq!(response, REJECT, "service {service}");
    }
    // The streams for log appends and snapshots.
    let opened = [2, 3, 44, 49];
    for service in opened {
        id += 1;
        let response = rogue.request(OPEN, id, service, &[0; 8]);
        assert_eq!(response, CLOSE, "service {service}");
    }
    let status = grid.run(&["status"]).done();
    let counts = &status["nodes"][0]["status"]["refused_connections"];
    let expected = (requested.len() + opened.len()) as u64;
    assert_eq!(counts["forbidden_to_gateways"], expected, "{counts}");
    // The well-behaved gateway is not affected.
    let event = grid.import_venue();
    sell(&grid, grid.gateway_process(0), text(&event["event_id"])).await;
    grid.stop().await;
}

/// The paths under a directory that other users of the machine can access.
fn open_to_others(directory: &Path) -> Vec<PathBuf> {
    let mut open = Vec::new();
    for entry in std::fs::read_dir(directory).expect("a directory") {
        let path = entry.expect("an entry").path();
        // A running node replaces files.
        let Ok(found) = std::fs::symlink_metadata(&path) else {
            continue;
        };
        if found.is_dir() {
            open.extend(open_to_others(&path));
        }
        if found.permissions().mode() & 0o077 != 0 {
            open.push(path);
        }
    }
    open
}

#[tokio::test(flavor = "multi_thread")]
async fn other_local_users_cannot_access_the_grids_files_or_peer_port() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let (data, config) = (folder.path().join("data"), folder.path().join("grid.toml"));
    std::fs::write(&config, "[gateway.identity]\nmode = \"token\"\n").expect("written");
    let config = config.to_str().expect("a plain path");
    let arguments = [
        "--no-database",
        "--nodes=1",
        "--gateways=1",
        "--config",
        config,
    ];
    // The grid's own gateway has the secret; otherwise it would not be ready.
    let grid = Grid::up_with(&data, &arguments);
    assert!(
        !FakeGateway::handshake(first_port(&data)).1,
        "a gateway without the secret is rejected"
    );
    let places = [data.join("node-1"), data.join("gateway-1")];
    let all_open = || {
        places
            .each_ref()
            .map(|place| open_to_others(place))
            .concat()
    };
    assert_eq!(all_open(), Vec::<PathBuf>::new());
    grid.stop().await;

    // The next start restricts permissions that a user has widened or an older build has left open.
    let old = [
        data.join("old"),
        places[0].join("old"),
        places[1].join("old"),
    ];
    for file in &old {
        std::fs::write(file, "").expect("written");
        std::fs::set_permissions(file, Permissions::from_mode(0o644)).expect("set");
    }
    let grid = Grid::up_with(&data, &arguments);
    assert_eq!(all_open(), Vec::<PathBuf>::new());
    let found = std::fs::metadata(&old[0]).expect("the path exists");
    assert_eq!(found.permissions().mode() & 0o077, 0);
    grid.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn standalone_gateways_need_their_own_certificate_under_mutual_tls() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let data = folder.path().join("data");
    let arguments = ["--tls", "--no-database", "--gateways", "1"];
    let grid = Grid::up_with(&data, &arguments);
    let event = grid.import_venue();
    let event_id = text(&event["event_id"]);
    sell(&grid, grid.gateway_process(0), event_id).await;

    // Start another gateway manually: without a certificate, with a node's, and with its own.
    let node = format!("--nodes=127.0.0.1:{}", first_port(&data));
    let certs = format!("--certs={}", data.join("certs").display());
    let own = format!("--gateway-dir={}", folder.path().join("own").display());
    let arguments = ["gateway", &node, "--listen=127.0.0.1:0", &own];
    let rejected = grid.run(&arguments);
    assert_eq!(rejected.code, 3, "{} {}", rejected.json, rejected.errors);
    let created = ["certs", "create-gateway", "--name", "gateway-9"];
    grid.run(&created).done();
    let place = data.join("certs");
    let (crt, key) = (place.join("gateway-8.crt"), place.join("gateway-8.key"));
    std::fs::copy(place.join("node-1.crt"), crt).expect("copied");
    std::fs::copy(place.join("node-1.key"), key).expect("copied");
    let with = |name| [&arguments[..], &[certs.as_str(), "--name", name]].concat();
    let rejected = grid.run(&with("gateway-8"));
    assert_eq!(rejected.code, 2, "{} {}", rejected.json, rejected.errors);

    let mut gateway = grid_command()
        .args(["--json", "--data-dir", data.to_str().expect("plain")])
        .args(with("gateway-9"))
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::inherit())
        .spawn()
        .expect("the binary is built");
    let ready = ready_line(&mut gateway);
    let url = text(&ready["gateway"]).to_owned();
    let auction_id = auction(&grid);
    let (status, response) = bid(&grid, &url, &auction_id, 3, 10).await;
    assert_eq!(status, 201, "{response}");
    let metrics = http_client::plain()
        .get(format!("{url}/metrics"))
        .send()
        .await;
    assert!(metrics.expect("served").status().is_success());
    wait_for("the gateway is listed", async || {
        listed(&grid, &url).then_some(())
    })
    .await;

    // Before it exits, the gateway sends its clients their positions, and deregisters from the grid.
    let mut client = Grid::connect_at(&url, person(5)).await;
    let subscribe = json!({"type": "subscribe", "id": 1, "auction_id": auction_id});
    client.send(&subscribe).await;
    client.next_of_type("snapshot").await;
    let pid = i32::try_from(gateway.id()).expect("a process ID");
    kill(Pid::from_raw(pid), Signal::SIGTERM).expect("our child");
    let goodbye = client.next_of_type("goodbye").await;
    assert_eq!(goodbye["data"]["reason"], "draining", "{goodbye}");
    let status = wait_for("the gateway exits", async || {
        gateway.try_wait().expect("our child")
    })
    .await;
    assert!(status.success(), "{status}");
    assert!(!listed(&grid, &url), "the stopped gateway is unlisted");
    grid.stop().await;
}

fn listed(grid: &Grid, url: &str) -> bool {
    let status = grid.run(&["status"]).done();
    let gateways = status["gateways"].as_array().expect("a list");
    gateways.iter().any(|entry| entry["url"] == url)
}
