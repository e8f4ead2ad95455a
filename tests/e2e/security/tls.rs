//! A grid under mutual TLS, the admin token, and commands over TLS.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Arc;

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{Grid, grid, grid_command, person, sigkill, text, wait_for};

/// The nodes as `grid status` shows them; `None` while one of them does not answer.
fn nodes(grid: &Grid) -> Option<Vec<Value>> {
    let shown = grid.run(&["status"]).done();
    let nodes = shown["nodes"].as_array().expect("a list").clone();
    let answers = |node: &Value| !node["status"].is_null();
    nodes.iter().all(answers).then_some(nodes)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_grid_over_mutual_tls_sells_and_survives_a_kill() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let data = folder.path().join("data");
    let arguments = ["--tls", "--no-database"];
    let running = Grid::up_with(&data, &arguments);
    let shown = running.run(&["certs", "show"]).done();
    let certificates = shown["certificates"].as_array().expect("a list");
    assert_eq!(certificates.len(), 4, "{shown}");
    for file in ["ca.key", "node-1.key", "node-1.crt"] {
        let found = std::fs::metadata(data.join("certs").join(file)).expect("made");
        assert_eq!(found.permissions().mode() & 0o777, 0o600, "{file}");
    }
    for node in nodes(&running).expect("all answer") {
        assert_eq!(node["status"]["encrypted"], true, "{node}");
        assert_eq!(node["status"]["unreachable"], json!([]), "{node}");
    }

    let item = json!({"name": "Vase", "images": ["https://x/1.jpg"]});
    let made = running.post("/v1/items", person(1), item).await;
    sigkill(running.node_pid(2));
    let path = format!("/v1/items/{}", text(&made["item_id"]));
    let found = running.get(&path, person(1)).await;
    assert_eq!(found["name"], "Vase");
    wait_for("the killed node is back among the others", async || {
        let nodes = nodes(&running)?;
        let connected = |node: &Value| node["status"]["unreachable"] == json!([]);
        nodes.iter().all(connected).then_some(())
    })
    .await;

    // An unauthenticated client connects to the peer port.
    let file = std::fs::read(data.join("grid.json")).expect("written");
    let file: Value = serde_json::from_slice(&file).expect("JSON");
    let port = file["nodes"][0]["raft_port"].as_u64().expect("a port");
    let mut stranger = TcpStream::connect(format!("127.0.0.1:{port}")).expect("the node listens");
    stranger.write_all(b"GET / HTTP/1.1\r\n\r\n").expect("sent");
    // The node closes or resets the connection without a response.
    let mut answer = Vec::new();
    let _ = stranger.read_to_end(&mut answer);
    assert!(answer.is_empty(), "{answer:?}");
    wait_for("garbage is counted", async || {
        let nodes = nodes(&running)?;
        let count = nodes[0]["status"]["refused_connections"]["garbage"].as_u64();
        count.filter(|count| *count == 1)
    })
    .await;
    running.stop().await;

    // Without the flag too, a grid that has certificates uses them.
    let again = Grid::up_with(&data, &["--no-database"]);
    for node in nodes(&again).expect("all answer") {
        assert_eq!(node["status"]["encrypted"], true, "{node}");
    }
    assert_eq!(again.get(&path, person(1)).await["name"], "Vase");

    let certs = data.join("certs");
    let short = [
        "certs",
        "create-node",
        "--name",
        "node-2",
        "--days",
        "1",
        "--address",
        "127.0.0.1",
        "--dir",
    ];
    let short = [short.as_slice(), &[certs.to_str().expect("plain")]].concat();
    again.run(&short).done();
    let finding = wait_for(
        "the doctor reports a certificate that expires tomorrow",
        async || {
            let report = again.run(&["doctor"]).json;
            let mut findings = report["findings"].as_array()?.iter();
            findings
                .find(|finding| finding["code"] == "certificate_ends")
                .cloned()
        },
    )
    .await;
    assert_eq!(finding["subject"], "node 2", "{finding}");
    again.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_cli_sends_the_admin_token_and_requests_without_it_are_rejected() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let data = folder.path().join("data");
    let running = Grid::up_with(&data, &["--no-database", "--nodes", "1"]);
    running.run(&["status"]).done();
    let status = "/admin/v1/status";
    let (code, problem) = running
        .call(0, Method::GET, status, person(1), json!({}))
        .await;
    assert_eq!(code, 401);
    assert_eq!(problem["code"], "unauthenticated");

    // A data directory's token is sent only to that directory's gateways.
    let data = data.to_str().expect("a plain path");
    let url = running.gateway(0);
    let refused = grid(&["--data-dir", data, "--url", url, "status"]);
    assert_eq!(refused.code, 1, "{}", refused.json);
    assert_eq!(refused.json["error"]["code"], "unauthenticated");
    let file = format!("{data}/admin.token");
    grid(&["--admin-token-file", &file, "--url", url, "status"]).done();
    let missing = grid(&["--admin-token-file", "/nowhere", "--url", url, "status"]);
    assert_eq!(missing.code, 2, "{}", missing.json);
    running.stop().await;
}

/// A self-signed certificate for the client-facing port.
fn issue(directory: &Path) -> rustls::pki_types::CertificateDer<'static> {
    let made = rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("made");
    std::fs::write(directory.join("key"), made.signing_key.serialize_pem()).expect("written");
    std::fs::write(directory.join("crt"), made.cert.pem()).expect("written");
    made.cert.der().clone()
}

/// Writes a configuration with the certificate that `issue` has written, and returns its flag.
fn tls_port_config(directory: &Path, other_settings: &str) -> String {
    let config = directory.join("grid.toml");
    let settings = format!(
        "[gateway.tls]\nlisten = \"127.0.0.1:0\"\nreload_interval_ms = 50\n\
         certificate_file = \"{0}/crt\"\nkey_file = \"{0}/key\"\n{other_settings}",
        directory.display()
    );
    std::fs::write(&config, settings).expect("written");
    format!("--config={}", config.display())
}

fn up_with_tls_port(directory: &Path, nodes: &str) -> Grid {
    let config = tls_port_config(directory, "");
    Grid::up_with(&directory.join("data"), &["--no-database", nodes, &config])
}

/// The response to `GET /ready` over TLS, for a client that trusts only this certificate.
fn ready_over_tls(
    address: &str,
    trusted: rustls::pki_types::CertificateDer<'static>,
) -> std::io::Result<String> {
    let mut roots = rustls::RootCertStore::empty();
    roots.add(trusted).expect("a certificate");
    let config = http_client::tls::trusting(roots).with_no_client_auth();
    let name = "localhost".try_into().expect("a name");
    let mut session = rustls::ClientConnection::new(Arc::new(config), name).expect("configured");
    let mut stream = TcpStream::connect(address)?;
    let mut tls = rustls::Stream::new(&mut session, &mut stream);
    tls.write_all(b"GET /ready HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n")?;
    let mut answer = String::new();
    tls.read_to_string(&mut answer)?;
    Ok(answer)
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_are_served_over_tls_and_a_new_certificate_is_reloaded() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let path = folder.path();
    let first = issue(path);
    let running = up_with_tls_port(path, "--nodes=1");
    let url = text(&running.ready["tls_gateways"][0]);
    let address = url.strip_prefix("https://").expect("TLS");
    let shown = nodes(&running).expect("all answer");
    let attached = &shown[0]["status"]["attached"]["gateway"];
    assert_eq!(attached["tls_url"], url, "{attached}");
    let answer = ready_over_tls(address, first.clone()).expect("trusted");
    assert!(answer.starts_with("HTTP/1.1 200 "), "{answer}");

    let second = issue(path);
    let second = wait_for("the new certificate is shown", async || {
        ready_over_tls(address, second.clone()).ok()
    });
    assert!(second.await.starts_with("HTTP/1.1 200 "));
    let refused = ready_over_tls(address, first);
    assert!(refused.is_err(), "{refused:?}");
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_tls_address_serves_commands_and_loads_and_a_wrong_set_up_names_its_remedy() {
    let folder = tempfile::tempdir().expect("temporary directory");
    issue(folder.path());
    let running = up_with_tls_port(folder.path(), "--nodes=3");
    let url = text(&running.ready["tls_gateways"][0]);
    let run = |url: &str, words: &str, ca_variable: &str| {
        let mut command = grid_command();
        command
            .current_dir(folder.path())
            .env("SPACEGRID_CA_FILE", ca_variable);
        command.args([
            "--data-dir=none",
            "--admin-token-file=data/admin.token",
            "--url",
            url,
        ]);
        let output = command
            .args(words.split(' '))
            .output()
            .expect("the binary is built");
        let printed =
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        (output.status.code().expect("not killed"), printed)
    };

    let plain_port = running.gateway(0).replace("http", "https");
    for (url, words, ca_variable, exit_code, remedy) in [
        (url, "status", "", 3, "--ca-file"),
        (url, "doctor", "", 3, "--ca-file"),
        (url, "outbox list", "", 3, "--ca-file"),
        (url, "status", "crt", 3, "--tls-server-name"),
        (
            url,
            "status --ca-file=key",
            "crt",
            2,
            "holds no certificate",
        ),
        (
            plain_port.as_str(),
            "status",
            "crt",
            3,
            "does not speak TLS",
        ),
    ] {
        let (code, printed) = run(url, words, ca_variable);
        assert!(
            code == exit_code && printed.contains(remedy),
            "{words}: {code} {printed}"
        );
    }

    // As through a tunnel: one address, which the certificate does not name. The client refuses the nodes' plain addresses.
    let trusting = |url: &str, words: &str| {
        run(
            url,
            &format!("--ca-file=crt --tls-server-name=localhost {words}"),
            "",
        )
    };
    let (code, printed) = trusting(&format!("{plain_port},{url}"), "status");
    assert!(
        code == 0 && printed.contains("does not speak TLS"),
        "{printed}"
    );
    let (_, printed) = trusting(url, "doctor");
    assert!(
        printed.starts_with("the grid is") && !printed.contains("gateway_unreachable"),
        "{printed}"
    );
    let event = running.import_venue();
    let rush = format!(
        "load rush --arrivals=6 --connections=2 --over=4s --event={}",
        text(&event["event_id"])
    );
    for words in [
        "backup create copy",
        "verify --no-database",
        "outbox list",
        "load storm --watchers=4 --rate=10 --calm=1s",
        rush.as_str(),
    ] {
        let (code, printed) = trusting(url, words);
        assert!(
            code == 0 && !printed.contains("jobs may be missing"),
            "{words}: {printed}"
        );
    }
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn on_sales_and_a_paying_crowd_run_with_tokens_tls_and_quotas() {
    let folder = tempfile::tempdir().expect("temporary directory");
    issue(folder.path());
    // The crowd gets past this quota only from several source addresses.
    let settings = "[gateway.identity]\nmode = \"token\"\nbuyers_may_confirm = true\n\
                    [gateway.edge]\nexempt = []\n\
                    [gateway.quotas]\npayments = { address = 5 }\n";
    let config = tls_port_config(folder.path(), settings);
    let data = folder.path().join("data");
    let (running, _sandbox) = Grid::up_with_sandbox(&data, &["--nodes=1", &config]).await;
    let load = |words: &str| {
        let line = format!(
            "--url={0} --ca-file={1}/crt --tls-server-name=localhost \
             --admin-token-file={1}/data/admin.token \
             load {words} --identity-key={1}/data/identity.key",
            text(&running.ready["tls_gateways"][0]),
            folder.path().display()
        );
        let arguments: Vec<&str> = line.split_whitespace().collect();
        tokio::task::block_in_place(|| running.run(&arguments)).done()
    };

    let sql_lag = if running.has_database() {
        "--sql-lag"
    } else {
        ""
    };
    let sales = load(&format!(
        "sales --successive --seats=50 --paying=100 --connections=4 --watchers=2 --rate=90 \
         --warm-up=200ms --duration=1200ms {sql_lag}"
    ));
    assert!(
        sales["check"]["in_grid"].as_u64() > Some(50),
        "more than one event: {sales}"
    );
    assert_eq!(sales["figures"]["failed"], 0, "{sales}");
    assert_eq!(sales["watchers"]["disconnects"], 0, "{sales}");
    assert_eq!(sales["sql_lag"].is_object(), running.has_database());

    let events = running.run(&["event", "list"]).done();
    let crowd = load(&format!(
        "payments --event={} --webhook-gateway={} --buyers=12 --connect-within=100ms \
         --at-once=100ms --declines=0 --late=0 --repeats=0 --fails=0 --slow-banks=0 --foreign=0 \
         --disputes=0 --nonsense=0",
        text(&events["events"][0]["event_id"]),
        running.gateway(0)
    ));
    assert_eq!(crowd["settled"]["stages"]["paid"], 12, "{crowd}");
    running.stop().await;
}
