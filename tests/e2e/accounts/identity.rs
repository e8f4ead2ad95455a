//! A grid in mode `token`: tokens signed with the command line's key, a purchase, and a revocation.

use std::path::Path;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{Grid, grid as run_grid, person, text, wait_for};

/// Without a data directory, a command authenticates with the token that it is given.
fn sell_without_data_dir(folder: &Path, gateway: &str, token: &str) {
    let file = folder.join("host.token");
    std::fs::write(&file, token).expect("written");
    let create = |more: &[&str]| {
        let nowhere = folder.join("nowhere");
        let mut all = vec!["--url", gateway, "--data-dir"];
        all.push(nowhere.to_str().expect("a plain path"));
        all.extend(more);
        all.extend(["auction", "create", "Clock", "--starting-price", "10.00"]);
        run_grid(&all)
    };
    let rejected = create(&[]);
    assert_eq!(
        rejected.json["error"]["code"], "unauthenticated",
        "{rejected:?}"
    );
    let file = file.to_str().expect("a plain path");
    let created = create(&["--token-file", file]).done();
    assert!(created["auction_id"].is_string(), "{created}");
}

fn concert() -> Value {
    json!({
        "name": "Concert", "artist": "Band", "venue": "Hall",
        "starts_at": "2099-01-01T00:00:00Z", "on_sale_at": "2020-01-01T00:00:00Z",
        "currency": "EUR", "max_seats_per_buyer": 8, "hold_seconds": 60,
        "sections": [{"name": "A", "price": "50.00", "rows": [{"name": "1", "seats": 10}]}]
    })
}

async fn caller_of(gateway: &str, token: &Value) -> Value {
    let request = http_client::plain().get(format!("{gateway}/v1/caller"));
    let response = request.bearer_auth(text(token)).send().await;
    response.expect("an answer").json().await.expect("JSON")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revoked_service_stays_revoked_after_a_restore() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let [data, restored, config, backup] =
        ["data", "restored", "token.toml", "backup"].map(|name| folder.path().join(name));
    let settings = "[gateway.identity]\nmode = \"token\"\ntoken_life_max_s = 172800\n";
    std::fs::write(&config, settings).expect("written");
    let [config, backup] = [&config, &backup].map(|path| path.to_str().expect("a plain path"));
    let options = ["--no-database", "--no-apps", "--config", config];
    let user = person(1).to_string();
    let issue = |grid: &Grid, ttl: &str| {
        grid.run(&[
            "token",
            "issue",
            "--user",
            &user,
            "--roles=service,jobs:worker",
            ttl,
        ])
    };

    let running = Grid::up_with(&data, &options);
    assert_eq!(issue(&running, "--ttl=49h").code, 2);
    let old = issue(&running, "--ttl=48h").done();
    let caller = caller_of(running.gateway(0), &old["token"]).await;
    assert_eq!(caller["roles"], json!(["service", "jobs:worker"]));
    running.run(&["backup", "create", backup]).done();
    running.run(&["token", "revoke", "--user", &user]).done();
    wait_for("the token is revoked", async || {
        let problem = caller_of(running.gateway(0), &old["token"]).await;
        (problem["data"]["reason"] == "revoked").then_some(())
    })
    .await;
    running.stop().await;

    let target = format!("--data-dir={}", restored.display());
    let grid_id = "--grid-id=5bace9d1-0000-4000-8000-000000000003";
    run_grid(&[&target, "backup", "restore", backup, grid_id]).done();
    let running = Grid::up_with(&restored, &[&options[..], &["--gateways=1"]].concat());
    let new = issue(&running, "--ttl=1h").done();
    for gateway in [running.gateway(0), running.gateway_process(0)] {
        wait_for("the new token is accepted", async || {
            (caller_of(gateway, &new["token"]).await["user"] == user).then_some(())
        })
        .await;
        let problem = caller_of(gateway, &old["token"]).await;
        assert_eq!(problem["data"]["reason"], "revoked", "{problem}");
    }
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_buys_a_seat_until_it_is_revoked_on_every_gateway() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let data = folder.path().join("data");
    let config = folder.path().join("token.toml");
    std::fs::write(&config, "[gateway.identity]\nmode = \"token\"\n").expect("written");
    let config = config.to_str().expect("a plain path");
    let running = Grid::up_with(&data, &["--no-database", "--config", config]);
    let buyer = person(1).to_string();
    let issued = running
        .run(&["token", "issue", "--user", &buyer, "--ttl", "10m"])
        .done();
    assert_eq!(issued["roles"], json!(["bidder"]));
    let token = text(&issued["token"]);
    let without_user = running.run(&["token", "issue"]);
    assert_eq!(without_user.code, 2, "{}", without_user.json);

    let http = http_client::plain();
    let call = async |gateway: usize, method: Method, path: &str, token: &str, body: Value| {
        let url = format!("{}{path}", running.gateway(gateway));
        let sent = http.request(method, url).bearer_auth(token).json(&body);
        let response = sent.send().await.expect("an answer");
        let status = response.status();
        (
            status,
            response.json::<Value>().await.unwrap_or(Value::Null),
        )
    };
    let host = person(9).to_string();
    let host_token = running
        .run(&["token", "issue", "--user", &host, "--roles", "host,bidder"])
        .done();
    let event = concert();
    let (status, rejected) = call(0, Method::POST, "/v1/events", token, event.clone()).await;
    assert_eq!(status, StatusCode::FORBIDDEN, "{rejected}");
    let host_token = text(&host_token["token"]);
    sell_without_data_dir(folder.path(), running.gateway(1), host_token);
    let (status, created) = call(0, Method::POST, "/v1/events", host_token, event).await;
    assert_eq!(status, StatusCode::CREATED, "{created}");
    let holds = format!("/v1/events/{}/holds", text(&created["event_id"]));
    let seat_request = json!({"seats": ["A-1-1"]});
    let (status, held) = call(1, Method::POST, &holds, token, seat_request).await;
    assert_eq!(status, StatusCode::CREATED, "{held}");
    let confirm = format!("{holds}/{}/confirm", text(&held["hold_id"]));
    let payment = json!({"payment_reference": "card-secret-1"});
    let (status, unpaid) = call(1, Method::POST, &confirm, token, payment.clone()).await;
    assert_eq!(status, StatusCode::FORBIDDEN, "{unpaid}");
    let cashier_token = ["token", "issue", "--user", &host, "--roles", "cashier"];
    let cashier_token = running.run(&cashier_token).done();
    let cashier_token = text(&cashier_token["token"]);
    let (status, paid) = call(2, Method::POST, &confirm, cashier_token, payment.clone()).await;
    assert_eq!(status, StatusCode::OK, "{paid}");
    let (status, bought) = call(1, Method::POST, &confirm, token, payment).await;
    assert_eq!((status, &bought), (StatusCode::OK, &paid));

    let revoked = running.run(&["session", "revoke", "--user", &buyer]).done();
    assert_eq!(revoked["user_id"], json!(buyer));
    for gateway in 0..3 {
        wait_for("the token is refused everywhere", async || {
            let path = "/v1/me/tickets";
            let (status, problem) = call(gateway, Method::GET, path, token, json!({})).await;
            let is_rejected = status == StatusCode::UNAUTHORIZED;
            is_rejected.then(|| assert_eq!(problem["data"]["reason"], "revoked"))
        })
        .await;
    }
    let (status, _) = call(2, Method::GET, "/v1/me/tickets", host_token, json!({})).await;
    assert_eq!(status, StatusCode::OK, "other users stay logged in");

    let second_gateway = running.gateway(1);
    let foreign = http.get(format!("{second_gateway}/v1/me/tickets"));
    let foreign = foreign.header("Origin", "https://evil.example");
    let response = foreign.send().await.expect("an answer");
    assert_eq!(response.status(), StatusCode::FORBIDDEN);
    let (status, _) = call(1, Method::GET, "/admin/status", token, json!({})).await;
    assert_eq!(status, StatusCode::UNAUTHORIZED);

    // Each action is in the audit log of the node that handled it, without secrets.
    let expected = [
        json!({"event": "purchase", "outcome": "ok", "user": buyer}),
        json!({"event": "refusal", "action": "origin", "origin": "https://evil.example"}),
        json!({"event": "refusal", "action": "admin", "outcome": "wrong_token"}),
    ];
    wait_for("the audit log has the entries", async || {
        let log = std::fs::read_to_string(data.join("node-2/audit.log")).ok()?;
        assert!(
            !log.contains("card-secret") && !log.contains("eyJ"),
            "{log}"
        );
        let records: Vec<Value> = log
            .lines()
            .map(|line| serde_json::from_str(line).expect("JSON"))
            .collect();
        let is_logged = |expected: &Value| {
            let fields = expected.as_object().expect("an object");
            records.iter().any(|record| {
                record["address"] == "127.0.0.1"
                    && fields.iter().all(|(name, value)| record[name] == *value)
            })
        };
        expected.iter().all(is_logged).then_some(())
    })
    .await;
    running.stop().await;
}
