//! Keys, answers and errors of requests. `described::variants` checks each command of the call table.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::harness::{ADMIN_TOKEN, Grid, event_body, person, text};

#[tokio::test]
async fn a_batchs_key_covers_each_of_its_calls() {
    let grid = Grid::start().await;
    let hold = json!({"type": "hold_seats", "event_id": grid.event(60).await, "quantity": 1});
    let mut keyed = hold.clone();
    keyed["key"] = json!("a");
    let batch = |key| json!({"type": "batch", "key": key, "calls": [hold, hold, keyed]});
    let mut client = grid.connect(person(1)).await;
    let first = client.data(batch("a")).await;
    assert_eq!(client.data(batch("a")).await, first);
    client.data(batch("b")).await;
    let holds = client.data(json!({"type": "own_holds"})).await;
    assert_eq!(holds["items"].as_array().map(Vec::len), Some(3 + 2));
    client.expect_error(batch(""), "bad_request").await;

    let item = json!({"name": "Vase"});
    let created = client
        .data(json!({"type": "create_item", "key": "März", "data": item}))
        .await;
    let request = grid
        .http
        .post(grid.url("/v1/items"))
        .header("x-user-id", person(1).to_string());
    let in_latin_1 = request
        .header("idempotency-key", &b"M\xe4rz"[..])
        .json(&item)
        .send()
        .await;
    assert_eq!(
        in_latin_1
            .expect("a response")
            .json::<Value>()
            .await
            .expect("JSON"),
        created
    );
    grid.stop().await;
}

#[tokio::test]
async fn overlapping_requests_for_a_topic_are_each_answered_in_order() {
    let grid = Grid::start().await;
    let auction = grid.open_auction(person(9)).await;
    let mut client = grid.connect(person(1)).await;
    for (id, kind) in ["subscribe", "subscribe", "unsubscribe", "subscribe"]
        .iter()
        .enumerate()
    {
        client
            .send_text(&json!({"type": kind, "id": id, "auction_id": auction}).to_string())
            .await;
    }
    for (id, kind) in ["snapshot", "snapshot", "reply", "snapshot"]
        .iter()
        .enumerate()
    {
        let answer = client.expect().await;
        assert_eq!((&answer["id"], &answer["type"]), (&json!(id), &json!(kind)));
    }
    grid.post(
        &format!("/v1/auctions/{auction}/bids"),
        person(2),
        json!({"amount": 100}),
    )
    .await;
    assert_eq!(client.expect().await["type"], "bid_placed");
    let too_deep = (0..20).fold(json!(1), |inner, _| json!([inner]));
    for message in [
        json!({"type": "ping", "x": too_deep}),
        json!({"type": "subscribe", "auction_id": auction, "data": {"from": "0:1:0"}}),
        json!({"type": "subscribe", "auction_id": auction, "topic_id": person(2)}),
        json!({"type": "subscribe", "topic": "own", "topic_id": person(2)}),
        json!({"type": "subscribe", "topic": "desk", "desk_id": person(2)}),
        json!({"type": "person", "user": person(2)}),
    ] {
        client.expect_error(message, "bad_request").await;
    }
    grid.stop().await;
}

#[tokio::test]
async fn errors_name_the_field_with_its_form_or_its_place() {
    let grid = Grid::start().await;
    let other = person(2);
    let mut hall = event_body(60);
    hall["sections"][1]["rows"][0]["seats"] = json!("five");
    let (top_up, money) = (
        "POST /v1/wallets/top-up",
        r#"an object such as {"amount":"12.50","currency":"EUR"}"#,
    );
    let cases: &[(&str, Value, &str)] = &[
        (
            top_up,
            json!({"money": "30"}),
            &format!("`money` must be {money}"),
        ),
        (
            top_up,
            json!({"money": [30]}),
            &format!("`money` must be {money}"),
        ),
        (
            top_up,
            json!({}),
            &format!("`money` is missing: send {money}"),
        ),
        (
            top_up,
            json!({"money": {"amount": "1.234", "currency": "EUR"}}),
            &format!("`money` must be {money}: "),
        ),
        (
            top_up,
            json!({"money": {"amount": 30}}),
            r#"`money.amount` must be a string such as "12.50""#,
        ),
        (
            "POST /v1/events",
            hall,
            "`sections[1].rows[0].seats` must be a whole number from 0 or a list",
        ),
        (
            "POST /v1/items",
            json!({"images": ["a\",[", {}]}),
            "`images[1]` must be a string",
        ),
        (
            "GET /v1/events?limit=many",
            json!({}),
            "`limit` must be a whole number",
        ),
        (
            "GET /v1/person?user=ann",
            json!({}),
            "`user` must be a UUID",
        ),
        (
            "GET /v1/person",
            json!({"user": other}),
            "`user` is in the wrong place: send it in the query string",
        ),
        (
            &format!("POST /v1/person/set?user={other}"),
            json!({"name": "Ann"}),
            "`user` is not supported",
        ),
        (
            &format!("GET /v1/wallets?user={other}"),
            json!({}),
            "`user` is not supported",
        ),
    ];
    expect_errors(&grid, cases).await;
    grid.stop().await;
}

#[tokio::test]
async fn admin_routes_reject_misplaced_fields() {
    let grid = Grid::start().await;
    let cases = &[
        (
            "POST /admin/v1/members/1/drain?dry_run=true",
            json!({}),
            "`dry_run` is in the wrong place: send it in the JSON body",
        ),
        (
            "POST /admin/v1/feature-level/raise",
            json!({"dry_run": true}),
            "`dry_run` is not supported",
        ),
        (
            "POST /admin/v1/partitions/0/snapshot",
            json!({"node": 1, "partition": 2}),
            "`partition` has two different values",
        ),
        (
            "POST /admin/v1/replicas",
            json!({"replicas": "3"}),
            "`replicas` must be a whole number",
        ),
        (
            "GET /admin/v1/partitions/0/items",
            json!({"limit": 1}),
            "`limit` is in the wrong place",
        ),
    ];
    expect_errors(&grid, cases).await;
    let harmless = "/admin/v1/partitions/0/snapshot?node=1&partition=0&dry_run=false&source=cron";
    assert_eq!(
        grid.admin_post(harmless, json!({"node": 1})).await.0,
        StatusCode::OK
    );
    grid.stop().await;
}

/// Each case is a request line, a body, and the start of the error.
async fn expect_errors(grid: &Grid, cases: &[(&str, Value, &str)]) {
    let token = format!("Bearer {ADMIN_TOKEN}");
    let mut wrong = Vec::new();
    for (request, body, expected) in cases {
        let (method, path) = request.split_once(' ').expect("two parts");
        let method: Method = method.parse().expect("a method");
        let mut headers = vec![("x-roles", "manager")];
        headers.extend(
            path.starts_with("/admin")
                .then_some(("authorization", token.as_str())),
        );
        let (status, problem) = grid
            .call(method, path, Some(person(1)), &headers, Some(body.clone()))
            .await;
        if status != StatusCode::BAD_REQUEST || !text(&problem["detail"]).starts_with(expected) {
            wrong.push(format!("{request}: {problem}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
