//! The routes and messages of spaces.

use reqwest::Method;
use serde_json::{Value, json};

use super::api_tester::{ApiTester, TestRequest, anonymous, by, with};
use super::socket::SchemaChecker;
use super::units::settle;
use crate::harness::{Grid, person};
use crate::spaces::change;

/// Each call, in an order in which all succeed. A `version` stands for that of the last take.
fn steps() -> [(&'static str, Value); 14] {
    let take = || ("space_take", json!({"key": "a", "lease_ms": 600_000}));
    let operations = json!([{"op": "check", "key": "b", "if_version": 0}, {"op": "write", "key": "b", "value": null}]);
    [
        (
            "space_write",
            json!({"key": "a", "value": {"n": 1}, "ttl_ms": 600_000}),
        ),
        ("space_patch", json!({"key": "a", "patch": {"m": 1}})),
        (
            "space_increment",
            json!({"key": "a", "field": "n", "by": 2}),
        ),
        take(),
        ("space_read", json!({"key": "a"})),
        ("space_query", json!({"prefix": "a"})),
        ("space_count", json!({"prefix": "a"})),
        ("space_touch", json!({"key": "a", "ttl_ms": 900_000})),
        (
            "space_renew",
            json!({"key": "a", "version": 0, "lease_ms": 600_000}),
        ),
        ("space_release", json!({"key": "a", "version": 0})),
        take(),
        ("space_ack", json!({"key": "a", "version": 0})),
        ("space_batch", json!({"operations": operations})),
        ("space_delete", json!({"key": "b"})),
    ]
}

async fn make_each_call(mut send: impl AsyncFnMut(&'static str, Value) -> Value) {
    let mut lease = Value::Null;
    for (name, mut data) in steps() {
        data["space"] = "jobs".into();
        if let Some(version) = data.get_mut("version") {
            *version = lease.clone();
        }
        let reply = Box::pin(send(name, data)).await;
        assert!(reply.is_object(), "{name} failed");
        if name == "space_take" {
            lease = reply["entry"]["version"].clone();
        }
    }
}

impl ApiTester<'_> {
    pub(super) async fn spaces(&mut self) {
        let operator = |body| TestRequest {
            body: Some(body),
            ..anonymous()
        };
        let definition = operator(json!({"definition": {"indexes": [["n"]]}}));
        self.post(
            "/admin/v1/spaces/{space}/{action}",
            &["jobs", "create"],
            definition,
        )
        .await;
        settle(self.grid, "jobs").await;
        let caller = self.call(by(1), "get_caller", Value::Null).await;
        assert_eq!(caller["user"], json!(person(1)));
        make_each_call(async |name, data| self.call(by(1), name, data).await).await;
        for (method, request, status) in [
            (Method::PUT, with(1, json!({"n": 1})), 201),
            (Method::PATCH, with(1, json!({"m": 1})), 200),
            (Method::GET, by(1), 200),
            (Method::DELETE, by(1), 204),
            (Method::GET, by(1), 404),
        ] {
            self.request(
                method,
                "/v1/spaces/{space}/entries/{key}",
                &["jobs", "c"],
                request,
                status,
            )
            .await;
        }
        let bulk = json!({"operations": [{"op": "write", "key": "d", "value": 1}, {"op": "patch", "key": "e", "patch": 1}]});
        self.post(
            "/admin/v1/spaces/{space}/entries",
            &["jobs"],
            operator(bulk),
        )
        .await;
        let one = TestRequest {
            query: "?key=d",
            ..anonymous()
        };
        self.request(
            Method::GET,
            "/admin/v1/spaces/{space}/entry",
            &["jobs"],
            one,
            200,
        )
        .await;
        self.post(
            "/admin/v1/spaces/{space}/limits",
            &["jobs"],
            operator(json!({"reset": true})),
        )
        .await;
        for route in [
            "/v1/spaces/{space}",
            "/v1/spaces/{space}/openapi.json",
            "/v1/spaces/{space}/entries",
            "/admin/v1/spaces",
            "/admin/v1/spaces/{space}",
            "/admin/v1/spaces/{space}/entries",
            "/admin/v1/spaces/{space}/limits",
        ] {
            self.get(route, &["jobs"]).await;
        }
    }
}

impl SchemaChecker {
    pub(super) async fn spaces(&mut self, grid: &Grid) {
        change(grid, "create", json!({})).await;
        let mut client = grid.connect(person(1)).await;
        self.send(&mut client, json!({"type": "get_caller"})).await;
        self.send(
            &mut client,
            json!({"type": "subscribe", "topic": "space", "space": "jobs"}),
        )
        .await;
        self.expect_message(&mut client, "space_changes").await;
        make_each_call(async |name, data| {
            let mut reply = self
                .send(&mut client, json!({"type": name, "data": data}))
                .await;
            reply["data"].take()
        })
        .await;
        change(grid, "drop", json!({})).await;
        self.expect_message(&mut client, "space_ended").await;
    }
}
