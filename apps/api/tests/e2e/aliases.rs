//! A standard name or path is the same call as the released one.

use app_api::CALLS;
use reqwest::{Method, StatusCode};
use serde_json::json;
use uuid::Uuid;

use crate::harness::{ADMIN_TOKEN, Grid, person, text};

#[tokio::test]
async fn every_alias_answers_as_its_released_path() {
    let grid = Grid::start().await;
    let (_, document) = grid.get("/openapi.json").await;
    let paths = document["paths"].as_object().expect("paths");
    let operations = paths.iter().flat_map(|(path, methods)| {
        let methods = methods.as_object().expect("methods").iter();
        methods.map(move |(method, operation)| (path, method, operation))
    });
    let token = format!("Bearer {ADMIN_TOKEN}");
    let mut compared = Vec::new();
    for (standard, method, alias) in operations.clone() {
        let Some(id) = alias.get("x-alias-of") else {
            continue;
        };
        let original = operations
            .clone()
            .find(|(.., other)| other["operationId"] == *id);
        let (released, ..) = original.expect("the released operation");
        let method: Method = method.to_uppercase().parse().expect("a method");
        let mut answers = Vec::new();
        for path in [standard, released] {
            let parts = path
                .split('/')
                .map(|part| if part.starts_with('{') { "0" } else { part });
            let path = parts.collect::<Vec<_>>().join("/");
            let admin = [("authorization", token.as_str())];
            let headers = if path.starts_with("/admin/") {
                &admin[..]
            } else {
                &[]
            };
            let body = (method == Method::POST).then(|| json!({}));
            let (status, answer) = grid
                .call(method.clone(), &path, Some(person(1)), headers, body)
                .await;
            answers.push((status, answer["code"].clone(), answer["detail"].clone()));
        }
        assert_eq!(answers[0], answers[1], "{standard}");
        compared.push(standard.as_str());
    }
    for call in CALLS.iter() {
        assert_eq!(CALLS.named(call.standard_name()), Some(call));
        assert!(
            call.paths().skip(1).all(|path| compared.contains(&path)),
            "{call:?}"
        );
    }
    assert!(compared.contains(&"/admin/v1/outbox"), "{compared:?}");
    grid.stop().await;
}

#[tokio::test]
async fn a_retry_under_the_other_name_is_the_same_request() {
    let grid = Grid::start().await;
    let ann = person(1);
    let (status, _) = grid
        .post("/v1/person/set", ann, json!({"name": "Ann"}))
        .await;
    assert_eq!(status, StatusCode::OK);
    let (key, data) = (Uuid::new_v4().to_string(), json!({"up_to": 1}));
    let headers = [("idempotency-key", key.as_str())];
    let post = |path, body| grid.call(Method::POST, path, Some(ann), &headers, Some(body));
    let (status, first) = post("/v1/news/read", data.clone()).await;
    assert_eq!(status, StatusCode::OK, "{first}");
    let retry = post("/v1/notifications/read", data.clone()).await;
    assert_eq!(retry, (StatusCode::OK, first.clone()));
    // Another body under that key is rejected, so the retry did find the first request's record.
    let (status, other) = post("/v1/notifications/read", json!({"up_to": 2})).await;
    assert!(status.is_client_error(), "{other}");

    let mut client = grid.connect(ann).await;
    let message = |name| json!({"type": name, "id": name, "key": key, "data": data});
    let names = ["read_news", "read_notifications"];
    for name in names {
        assert_eq!(client.data(message(name)).await, first, "{name}");
        let batch = client
            .data(json!({"type": "batch", "calls": [message(name)]}))
            .await;
        let answer = &batch["answers"][0];
        assert_eq!(
            (text(&answer["type"]).as_str(), &answer["data"]),
            ("reply", &first)
        );
    }
    grid.stop().await;
}
