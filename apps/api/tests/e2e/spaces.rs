//! Spaces as their users call them: REST, batches, pages, bad input, roles, quotas and the operators' routes.

use std::net::IpAddr;

use gateway::Mode;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::accounts::identity_provider::{bearer, own_key};
use crate::accounts::tokens::own_token;
use crate::described::units::settle;
use crate::harness::{ADMIN_TOKEN, Client, Grid, person, text};

const ENTRIES: &str = "/v1/spaces/jobs/entries";

/// Completes an operator's change of the space `jobs`.
pub(crate) async fn change(grid: &Grid, action: &str, body: Value) -> Value {
    let (status, reply) = grid
        .admin_post(&format!("/admin/v1/spaces/jobs/{action}"), body)
        .await;
    assert_eq!(status, StatusCode::OK, "{reply}");
    settle(grid, "jobs").await;
    reply
}

fn call(name: &str, mut data: Value) -> Value {
    data["space"] = "jobs".into();
    json!({"type": format!("space_{name}"), "data": data})
}

/// Sends `METHOD KEY`, and returns the status, the entity tag and the body.
async fn rest(
    grid: &Grid,
    line: &str,
    header: Option<(&str, &str)>,
    body: &str,
) -> (u16, String, String) {
    let (method, key) = line.split_once(' ').expect("two parts");
    let url = grid.url(&format!("{ENTRIES}/{key}"));
    let mut request = grid.http.request(method.parse().expect("a method"), url);
    if let Some((name, value)) = header {
        request = request.header(name, value);
    }
    let response = request
        .body(body.to_owned())
        .send()
        .await
        .expect("a response");
    let tag = response
        .headers()
        .get("etag")
        .map_or("", |tag| tag.to_str().expect("text"))
        .to_owned();
    (
        response.status().as_u16(),
        tag,
        response.text().await.expect("a body"),
    )
}

fn nested(levels: usize) -> String {
    "[".repeat(levels) + &"]".repeat(levels)
}

#[tokio::test]
async fn entries_follow_the_conventions_of_http_and_bad_input_changes_nothing() {
    let grid = Grid::without_apps(Mode::Trusted).await;
    assert!(
        rest(&grid, "GET a", None, "")
            .await
            .2
            .contains("grid space create jobs")
    );
    change(&grid, "create", json!({})).await;
    let value = r#"{"key":"k","n":123456789012345678901234567890.10}"#;
    let form = Some(("content-type", "application/x-www-form-urlencoded"));
    let (status, tag, _) = rest(&grid, "PUT a", form, &format!("\u{feff}{value}\r\n")).await;
    assert_eq!(status, 201);
    let sized = |bytes: usize| format!("\"{}\"", "x".repeat(bytes - 2));
    let (current, old) = (
        Some(("if-match", tag.as_str())),
        Some(("if-match", "\"7\"")),
    );
    for (line, header, body, expected) in [
        ("GET a", Some(("if-none-match", tag.as_str())), "", 304),
        ("HEAD a", None, "", 200),
        ("GET a?stale=true", current, "", 200),
        ("GET a", old, "", 412),
        ("PUT a", old, "1", 412),
        ("PUT a", Some(("if-none-match", "*")), "1", 412),
        ("DELETE a", old, "", 412),
        ("PUT b", Some(("if-match", "*")), "1", 412),
        ("PATCH b", None, "{}", 404),
        ("DELETE b", None, "", 404),
        ("DELETE a?if_version=7", None, "", 400),
        ("DELETE a", None, r#"{"if_version":7}"#, 400),
        (
            "PATCH a",
            Some(("content-type", "application/json-patch+json")),
            "[]",
            415,
        ),
        ("PUT a?ttl=5", None, "1", 400),
        ("PUT a", None, "", 400),
        ("PUT a", None, r#"{"a":1,"a":2}"#, 400),
        ("PUT a", None, r#""\u0000""#, 400),
        ("PUT a", None, nested(33).as_str(), 400),
        ("PUT a", None, nested(30_000).as_str(), 400),
        ("PUT a", None, sized(65_537).as_str(), 413),
        ("PUT a%0A", None, "1", 400),
        ("PUT a%FF", None, "1", 400),
        (format!("PUT {}", "k".repeat(129)).as_str(), None, "1", 400),
        ("PUT deep", None, nested(32).as_str(), 201),
        ("PUT large", None, sized(65_536).as_str(), 201),
        ("PUT d//%C3%BC%20%25+%3F/", None, "null", 201),
    ] {
        let (status, _, answer) = rest(&grid, line, header, body).await;
        assert_eq!(status, expected, "{line} {header:?}: {answer}");
    }
    assert_eq!(
        rest(&grid, "GET a", None, "").await,
        (200, tag.clone(), value.to_owned())
    );
    assert_eq!(
        rest(&grid, "PATCH a", current, r#"{"n":null}"#).await.0,
        200
    );
    assert_eq!(rest(&grid, "GET a", None, "").await.2, r#"{"key":"k"}"#);
    let once = Some(("idempotency-key", "once"));
    for (line, body, expected) in [
        ("DELETE a", "", 204),
        ("DELETE a", "", 204),
        ("PUT a", "1", 409),
    ] {
        assert_eq!(rest(&grid, line, once, body).await.0, expected, "{line}");
    }

    let mut client = grid.connect(person(1)).await;
    let odd = client.data(call("read", json!({"key": "d//ü %+?/"}))).await;
    assert_eq!(odd["entry"].get("value"), Some(&Value::Null), "{odd}");
    let deep = |levels| {
        let value: Value = serde_json::from_str(&nested(levels)).expect("JSON");
        call("write", json!({"key": "..", "value": value}))
    };
    let mut calls = vec![deep(33), deep(32)];
    calls.resize(22, call("read", json!({"key": "large"})));
    let reply = client.data(json!({"type": "batch", "calls": calls})).await;
    let answers = reply["answers"].as_array().expect("a list");
    assert_eq!(answers[0]["code"], "bad_request");
    assert_eq!(answers[1]["data"]["created"], true);
    let deferred = answers
        .iter()
        .filter(|answer| answer["code"] == "overloaded");
    assert_eq!(deferred.count(), 4, "sixteen answers fill 1 MiB");
    drop(client);
    grid.stop().await;
}

/// The keys of each page.
async fn pages(client: &mut Client, mut filter: Value) -> Vec<Vec<String>> {
    let mut all = Vec::new();
    loop {
        let page = client.data(call("query", filter.clone())).await;
        let items = page["items"].as_array().expect("a list");
        all.push(items.iter().map(|entry| text(&entry["key"])).collect());
        if page["next"].is_null() {
            return all;
        }
        filter["after"] = page["next"].clone();
    }
}

#[tokio::test]
async fn pages_merge_the_partitions_and_a_batch_applies_whole_or_not_at_all() {
    let grid = Grid::without_apps(Mode::Trusted).await;
    change(
        &grid,
        "create",
        json!({"definition": {"indexes": [["rank"]]}}),
    )
    .await;
    // The first 25 share a partition, and so exceed its share of a page.
    let group = (0..25).map(|n| format!("{{a}}{n:02}"));
    let keys: Vec<_> = group.chain((25..40).map(|n| format!("b{n}"))).collect();
    let writes = keys
        .iter()
        .enumerate()
        .map(|(rank, key)| json!({"op": "write", "key": key, "value": {"rank": rank}}));
    let long =
        (0..3).map(|n| json!({"op": "write", "key": format!("c{n}"), "value": "x".repeat(50_000)}));
    change(
        &grid,
        "entries",
        json!({"operations": Vec::from_iter(writes.chain(long))}),
    )
    .await;
    let mut client = grid.connect(person(1)).await;
    let ranked = pages(
        &mut client,
        json!({"where": {"rank": {"gte": 0}}, "limit": 30}),
    )
    .await;
    assert_eq!(ranked, [&keys[..30], &keys[30..]]);
    let down = json!({"where": {"rank": {"gt": 30, "lte": 33}}, "reverse": true, "limit": 2, "partial": true});
    assert_eq!(
        pages(&mut client, down).await.concat(),
        ["b33", "b32", "b31"]
    );
    assert_eq!(
        pages(&mut client, json!({"prefix": "{a}", "limit": 7}))
            .await
            .concat(),
        keys[..25]
    );
    assert_eq!(
        pages(&mut client, json!({"prefix": "c"})).await,
        [vec!["c0", "c1"], vec!["c2"]]
    );
    let next = text(&grid.get(&format!("{ENTRIES}?limit=1")).await.1["next"]);
    for (query, code) in [
        (format!("after={next}&reverse=true").as_str(), "bad_request"),
        ("limit=0", "bad_request"),
        ("rank=1", "bad_request"),
        ("space=other", "bad_request"),
        ("where=%7B%22colour%22:1%7D", "index_needed"),
    ] {
        assert_eq!(
            grid.get(&format!("{ENTRIES}?{query}")).await.1["code"],
            code,
            "{query}"
        );
    }

    let add = json!({"op": "increment", "key": "{a}sum", "by": 0.1});
    for (second, code) in [
        (
            json!({"op": "check", "key": "{a}00", "if_version": 0}),
            "version_conflict",
        ),
        (json!({"op": "delete", "key": "b25"}), "bad_request"),
        (
            json!({"op": "delete", "key": "{a}00", "version": 7}),
            "bad_request",
        ),
        (json!({"op": "write", "key": "{a}00"}), "bad_request"),
    ] {
        let error = client
            .expect_error(call("batch", json!({"operations": [add, second]})), code)
            .await;
        assert_eq!(error["detail"]["operation"], 1, "{error}");
    }
    let done = client
        .data(call("batch", json!({"operations": [add, add, add]})))
        .await;
    assert_eq!(done["results"][2]["value"], 0.3);

    let (token, path) = (bearer(ADMIN_TOKEN), "/admin/v1/spaces/jobs/entries");
    let headers = [
        ("authorization", token.as_str()),
        ("idempotency-key", "import"),
    ];
    for _ in 0..2 {
        let bulk = json!({"operations": [add, {"op": "delete", "key": ""}, add]});
        let (_, done) = grid
            .call(Method::POST, path, None, &headers, Some(bulk))
            .await;
        assert_eq!(done["results"][1]["error"]["code"], "bad_request", "{done}");
        assert_eq!(done["results"][2]["value"], 0.5);
    }
    drop(client);
    grid.stop().await;
}

/// The user's quota is used up, so a service takes the leases for them.
async fn finish_work_without_quota(grid: &Grid, visitor: &reqwest::Client) {
    let user = own_token(&own_key(), &["jobs:writer"]);
    let service = own_token(&own_key(), &["service", "jobs:writer"]);
    let post = async |token: &str, calls: &str, mut body: Value, expected: u16| {
        body["space"] = "jobs".into();
        let request = visitor.post(grid.url(&format!("/v1/space-{calls}")));
        let sent = request.bearer_auth(token).json(&body).send().await;
        let response = sent.expect("a response");
        let status = response.status().as_u16();
        let reply: Value = response.json().await.expect("JSON");
        assert_eq!(status, expected, "{calls} {body}: {reply}");
        reply
    };
    let key = "{j}job";
    let job = json!({"key": key, "lease_ms": 600_000});
    let take = async || {
        post(&service, "writes", json!({"key": key, "value": 0}), 200).await;
        let taken = post(&service, "takes", job.clone(), 200).await;
        taken["entry"]["version"].as_u64().expect("a lease")
    };
    let lease = |version: u64| json!({"key": key, "version": version});
    let progress = |version: u64| json!({"key": key, "value": 1, "if_version": version});
    post(&user, "takes", job.clone(), 429).await;

    let version = take().await;
    post(&user, "writes", progress(version + 1), 429).await;
    post(&user, "writes", progress(version), 200).await;
    post(&user, "renewals", lease(version), 200).await;
    post(&user, "releases", lease(version), 200).await;
    let acknowledged = post(&user, "acks", lease(take().await), 200).await;
    assert_eq!(acknowledged["deleted"], true);

    let result = json!({"op": "write", "key": "{j}result", "value": 2});
    let ack = json!({"op": "ack", "key": key, "version": take().await});
    post(&user, "batches", json!({"operations": [result]}), 429).await;
    let done = post(&user, "batches", json!({"operations": [result, ack]}), 200).await;
    assert_eq!(done["results"][0]["created"], true, "{done}");
    assert_eq!(done["results"][1]["deleted"], true, "{done}");
}

#[tokio::test]
async fn in_mode_token_a_space_is_closed_until_it_names_roles() {
    let mode = Mode::Token {
        own_key: Some(own_key().public()),
    };
    let grid = Grid::in_mode(mode, |settings| {
        settings.edge.exempt = vec!["127.0.0.1".to_owned()]
    })
    .await;
    let visitor = http_client::plain_builder().local_address(IpAddr::from([127, 0, 0, 2]));
    let visitor = visitor.build().expect("a client");
    let status = async |method: Method, roles: &[&str], body: &'static str| {
        let request = visitor.request(method, grid.url(&format!("{ENTRIES}/a")));
        let request = request.bearer_auth(own_token(&own_key(), roles)).body(body);
        request.send().await.expect("a response").status().as_u16()
    };
    change(&grid, "create", json!({})).await;
    assert_eq!(change(&grid, "create", json!({})).await["changed"], false);
    change(&grid, "limits", json!({"quota_commands": 2})).await;
    assert_eq!(grid.admin("/admin/v1/spaces/jobs").await.1["closed"], true);
    assert_eq!(rest(&grid, "GET a", None, "").await.0, 401);
    assert_eq!(status(Method::PUT, &["manager"], "1").await, 403);

    let roles = json!({"read": ["user"], "write": ["writer"], "take": ["writer"]});
    let opened = json!({"definition": {"roles": roles, "schema": {"type": "integer"}}});
    change(&grid, "alter", opened).await;
    assert_eq!(status(Method::PUT, &["other:writer"], "1").await, 403);
    for (body, expected) in [("true", 409), ("1", 201), ("2", 429)] {
        assert_eq!(status(Method::PUT, &["jobs:writer"], body).await, expected);
    }
    assert_eq!(status(Method::GET, &[], "").await, 200);
    // The quota is used up, which stops neither a deletion nor a service.
    assert_eq!(status(Method::DELETE, &["jobs:writer"], "").await, 204);
    assert_eq!(status(Method::PUT, &["service"], "1").await, 403);
    assert_eq!(
        status(Method::PUT, &["service", "jobs:writer"], "1").await,
        201
    );
    finish_work_without_quota(&grid, &visitor).await;
    let (_, document) = grid.get("/v1/spaces/jobs/openapi.json").await;
    assert_eq!(
        document["components"]["schemas"]["Value"]["type"],
        "integer"
    );

    let mut narrowed = json!({"definition": {"roles": {"write": ["writer"]}}});
    let stricter = json!({"definition": {"roles": roles, "schema": {"type": "string"}}});
    for (path, body, words) in [
        ("spaces/jobs/create", json!({}), "grid space alter jobs"),
        ("spaces/jobs/alter", json!({}), "`definition` is missing"),
        ("spaces/jobs/alter", narrowed.clone(), "--allow access"),
        ("spaces/jobs/alter", stricter, "--allow data"),
        ("spaces/job/drop", json!({}), "no space `job`"),
        ("units/jobs/remove", json!({}), "is a space"),
    ] {
        let (_, problem) = grid.admin_post(&format!("/admin/v1/{path}"), body).await;
        assert!(
            problem["detail"].to_string().contains(words),
            "{path}: {problem}"
        );
    }
    narrowed["force"] = true.into();
    change(&grid, "alter", narrowed).await;
    assert_eq!(
        status(Method::GET, &[], "").await,
        403,
        "despite the gateway's cache"
    );
    assert_eq!(
        grid.admin("/admin/v1/spaces/jobs/entry?key=a").await.1["value"],
        1
    );
    assert_eq!(grid.admin("/admin/v1/units").await.1["units"], json!([]));
    assert_eq!(grid.get("/v1/units").await.1["units"], json!([]));
    assert_eq!(
        grid.get("/v1/units/jobs/entry/keys").await.0,
        StatusCode::NOT_FOUND
    );
    change(&grid, "drop", json!({})).await;
    assert_eq!(
        grid.get(&format!("{ENTRIES}/a")).await.1["data"]["reason"],
        "space"
    );
    grid.stop().await;
}
