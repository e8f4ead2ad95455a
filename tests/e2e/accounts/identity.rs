//! A grid in mode `token`: tokens signed with the command line's key, a purchase, and a revocation.

use std::path::Path;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{Grid, grid as grid_alone, person, text, wait_for};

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
        grid_alone(&all)
    };
    let refused = create(&[]);
    assert_eq!(
        refused.json["error"]["code"], "unauthenticated",
        "{refused:?}"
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
        let answer = sent.send().await.expect("an answer");
        let status = answer.status();
        (status, answer.json::<Value>().await.unwrap_or(Value::Null))
    };
    let host = person(9).to_string();
    let hosting = running
        .run(&["token", "issue", "--user", &host, "--roles", "host,bidder"])
        .done();
    let event = concert();
    let (status, refused) = call(0, Method::POST, "/v1/events", token, event.clone()).await;
    assert_eq!(status, StatusCode::FORBIDDEN, "{refused}");
    let hosting = text(&hosting["token"]);
    sell_without_data_dir(folder.path(), running.gateway(1), hosting);
    let (status, made) = call(0, Method::POST, "/v1/events", hosting, event).await;
    assert_eq!(status, StatusCode::CREATED, "{made}");
    let holds = format!("/v1/events/{}/holds", text(&made["event_id"]));
    let seat_request = json!({"seats": ["A-1-1"]});
    let (status, held) = call(1, Method::POST, &holds, token, seat_request).await;
    assert_eq!(status, StatusCode::CREATED, "{held}");
    let confirm = format!("{holds}/{}/confirm", text(&held["hold_id"]));
    let payment = json!({"payment_reference": "card-secret-1"});
    let (status, unpaid) = call(1, Method::POST, &confirm, token, payment.clone()).await;
    assert_eq!(status, StatusCode::FORBIDDEN, "{unpaid}");
    let shop = ["token", "issue", "--user", &host, "--roles", "cashier"];
    let shop = running.run(&shop).done();
    let shop = text(&shop["token"]);
    let (status, paid) = call(2, Method::POST, &confirm, shop, payment.clone()).await;
    assert_eq!(status, StatusCode::OK, "{paid}");
    let (status, bought) = call(1, Method::POST, &confirm, token, payment).await;
    assert_eq!((status, &bought), (StatusCode::OK, &paid));

    let revoked = running.run(&["session", "revoke", "--user", &buyer]).done();
    assert_eq!(revoked["user_id"], json!(buyer));
    for gateway in 0..3 {
        wait_for("the token is refused everywhere", async || {
            let path = "/v1/me/tickets";
            let (status, problem) = call(gateway, Method::GET, path, token, json!({})).await;
            let is_refused = status == StatusCode::UNAUTHORIZED;
            is_refused.then(|| assert_eq!(problem["data"]["reason"], "revoked"))
        })
        .await;
    }
    let (status, _) = call(2, Method::GET, "/v1/me/tickets", hosting, json!({})).await;
    assert_eq!(status, StatusCode::OK, "another's session goes on");

    let strangers = running.gateway(1);
    let foreign = http.get(format!("{strangers}/v1/me/tickets"));
    let foreign = foreign.header("Origin", "https://evil.example");
    let answer = foreign.send().await.expect("an answer");
    assert_eq!(answer.status(), StatusCode::FORBIDDEN);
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
        let is_there = |expected: &Value| {
            let fields = expected.as_object().expect("an object");
            records.iter().any(|record| {
                record["address"] == "127.0.0.1"
                    && fields.iter().all(|(name, value)| record[name] == *value)
            })
        };
        expected.iter().all(is_there).then_some(())
    })
    .await;
    running.stop().await;
}
