//! An owner learns and changes nothing of another's entries and entities, by any call, route or watch.

use gateway::calls::Call;
use reqwest::{Method, StatusCode, Url};
use serde_json::{Value, json};

use crate::accounts::identity_provider::{Provider, RSA, bearer, claims};
use crate::described::units::deploy;
use crate::harness::{Client, Grid, person};
use crate::spaces::change;
use crate::units::{admitted, board_for};

fn calls() -> impl Iterator<Item = Call> {
    gateway::spaces::calls()
        .into_iter()
        .chain(gateway::units::calls())
}

fn key_of(user: u128) -> String {
    format!("{{{}}}a", person(user))
}

/// Each way in which a call can select `key`, as messages.
fn requests(call: &str, key: &str) -> Vec<Value> {
    let entity = format!("board/post/{key}");
    let filters = [
        json!({"prefix": key}),
        json!({"prefix": key, "where": {"n": 1}}),
    ];
    let forms = match call {
        "space_read" => vec![json!({"key": key}), json!({"key": key, "stale": true})],
        "space_write" => vec![json!({"key": key, "value": {"n": 1}})],
        "space_delete" | "space_touch" => vec![json!({"key": key})],
        "space_patch" => vec![json!({"key": key, "patch": {}, "if_version": 1})],
        "space_increment" => vec![json!({"key": key, "field": "n", "by": 1})],
        "space_ack" | "space_renew" | "space_release" => vec![json!({"key": key, "version": 1})],
        "space_batch" => {
            let operations = [key_of(1).as_str(), key]
                .map(|key| json!({"op": "write", "key": key, "value": {}}));
            vec![json!({"operations": operations})]
        }
        "space_query" | "space_count" => {
            let range = json!({"prefix": key, "where": {"n": {"gte": 0}}});
            filters.into_iter().chain([range]).collect()
        }
        "space_take" => [
            filters,
            [json!({"key": key}), json!({"prefix": key, "wait_ms": 1})],
        ]
        .concat(),
        "unit_command" => vec![json!({"entity": entity, "name": "save"})],
        "unit_query" => vec![json!({"entity": entity, "name": "get"})],
        "unit_find" => vec![json!({"entity_type": "board/post", "name": "all", "prefix": key})],
        _ => panic!("add the requests of {call}"),
    };
    let message = |mut data: Value| {
        if call.starts_with("space_") {
            data["space"] = "jobs".into();
        }
        json!({"type": call, "data": data})
    };
    forms.into_iter().map(message).collect()
}

fn request(call: &str, key: &str) -> Value {
    requests(call, key).remove(0)
}

fn watches(key: &str) -> [Value; 2] {
    [
        json!({"type": "subscribe", "topic": "space", "space": "jobs", "prefix": key}),
        json!({"type": "subscribe", "topic": "unit", "entity": format!("board/post/{key}")}),
    ]
}

fn route_of(call: &Call, data: &Value) -> (Method, String, Option<Value>) {
    if call.method != Method::GET {
        return (
            call.method.clone(),
            call.path.to_owned(),
            Some(data.clone()),
        );
    }
    let fields = data.as_object().expect("fields").iter();
    let pairs = fields.map(|(name, value)| {
        (
            name,
            value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned),
        )
    });
    let url = Url::parse_with_params("http://localhost", pairs).expect("a URL");
    (
        Method::GET,
        format!("{}?{}", call.path, url.query().expect("a query")),
        None,
    )
}

struct User {
    login: String,
    socket: Client,
}

impl User {
    async fn connect(grid: &Grid, number: u128) -> Self {
        // No token can grant the right.
        let login = bearer(&RSA.sign(&claims(
            person(number),
            &["Owner", "jobs:Owner", "jobs:owner", "board:Owner"],
        )));
        let socket = grid
            .try_connect("", &[("authorization", login.as_str())])
            .await
            .expect("a connection");
        Self { login, socket }
    }

    /// Tries everything on `key`, and returns the errors.
    async fn rejections(&mut self, grid: &Grid, key: &str) -> Vec<Value> {
        let (entries, escaped) = (
            "/v1/spaces/jobs/entries",
            key.replace('{', "%7B").replace('}', "%7D"),
        );
        let mut routes = vec![
            (Method::GET, entries.to_owned(), None),
            (Method::GET, format!("{entries}?prefix={escaped}"), None),
        ];
        for method in [Method::GET, Method::PUT, Method::PATCH, Method::DELETE] {
            routes.push((method, format!("{entries}/{escaped}"), Some(json!({}))));
        }
        let (mut messages, mut errors) = (Vec::from(watches(key)), Vec::new());
        for call in calls() {
            for message in requests(call.name, key) {
                routes.push(route_of(&call, &message["data"]));
                messages.push(message);
            }
        }
        for message in messages {
            let reply = self.socket.request(message.clone()).await;
            assert_eq!(reply["code"], "forbidden", "{message}: {reply}");
            errors.push(json!([reply["message"], reply["data"]]));
        }
        let headers = [("authorization", self.login.as_str())];
        for (method, path, body) in routes {
            let (status, reply) = grid.call(method, &path, None, &headers, body).await;
            assert_eq!(status, StatusCode::FORBIDDEN, "{path}: {reply}");
            errors.push(json!([reply["detail"], reply["data"]]));
        }
        errors
    }
}

#[tokio::test]
async fn an_owner_learns_and_changes_nothing_of_anothers_entries() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider.grid(|_| ()).await;
    let definition = json!({"indexes": [["n"]], "roles": {"owner": ["read", "write", "take"]}});
    change(&grid, "create", json!({"definition": definition})).await;
    deploy(&grid, &board_for("Owner", false, "Owner"), "").await;
    let (mut anna, mut ben) = (User::connect(&grid, 1).await, User::connect(&grid, 2).await);
    let (annas, bens) = (key_of(1), key_of(2));

    let while_absent = anna.rejections(&grid, &bens).await;
    for key in [bens.clone(), format!("{bens}2")] {
        for call in ["space_write", "unit_command"] {
            admitted(&mut ben.socket, request(call, &key)).await;
        }
    }
    let before = ben.socket.data(request("space_query", &bens)).await;
    assert_eq!(anna.rejections(&grid, &bens).await, while_absent);
    // The two IDs differ only in their last digit.
    anna.rejections(&grid, &annas[..36]).await;

    for message in calls().flat_map(|call| requests(call.name, &annas)) {
        let reply = anna.socket.request(message.clone()).await;
        assert_ne!(reply["code"], "forbidden", "{message}");
        assert!(!reply.to_string().contains(&bens), "{reply}");
    }
    for call in ["space_query", "unit_find"] {
        let (mut first, mut next) = (request(call, &bens), request(call, &annas));
        first["data"]["limit"] = 1.into();
        next["data"]["after"] = admitted(&mut ben.socket, first).await["next"].take();
        let reply = anna.socket.request(next).await;
        assert_eq!(reply["code"], "bad_request", "another's cursor: {reply}");
    }
    // Her takes have claimed her first entry.
    let write = request("space_write", &format!("{annas}2"));
    admitted(&mut anna.socket, write).await;
    let [of_space, of_unit] = watches(&annas);
    admitted(&mut anna.socket, of_space).await;
    // The alteration below makes units' subscribers reconnect.
    let mut second = User::connect(&grid, 1).await;
    assert_ne!(second.socket.request(of_unit).await["code"], "forbidden");
    let seen = anna.socket.expect_type("space_changes").await.to_string();
    assert!(seen.contains(&annas) && !seen.contains(&bens), "{seen}");
    assert_eq!(ben.socket.data(request("space_query", &bens)).await, before);

    let write_only = json!({"definition": {"roles": {"owner": ["write"]}}, "force": true});
    change(&grid, "alter", write_only).await;
    anna.socket.expect_type("space_ended").await;
    drop((anna, second, ben));
    grid.stop().await;
}
