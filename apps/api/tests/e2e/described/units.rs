//! The routes and messages of deployed units.

use reqwest::Method;
use serde_json::{Value, json};
use test_support::modules::{COUNTER, PARKING_1, PARKING_2};

use super::api_tester::{ApiTester, TestRequest, by, with};
use super::socket::SchemaChecker;
use crate::harness::{ADMIN_TOKEN, Grid, person, with_timeout};
use crate::units::board;

const FEATURES: &[u8] = include_bytes!("../../../../../testing/modules/features-1.wasm");
const ENTITY: &str = "counter/counter/a";

/// Waits until a unit has no pending change.
pub(crate) async fn settle(grid: &Grid, unit: &str) {
    let url = grid.url(&format!("/admin/v1/units/{unit}"));
    with_timeout("the change ends", async {
        loop {
            let response = grid.http.get(&url).bearer_auth(ADMIN_TOKEN).send().await;
            let described: Value = response.expect("a response").json().await.expect("JSON");
            if described["pending"].is_null() {
                return;
            }
        }
    })
    .await;
}

/// Returns the response to the deployment, once that is complete.
pub(crate) async fn deploy(grid: &Grid, module: &[u8], options: &str) -> Value {
    let request = grid
        .http
        .post(grid.url(&format!("/admin/v1/units{options}")));
    let request = request
        .bearer_auth(ADMIN_TOKEN)
        .header("x-roles", "manager");
    let response = request
        .header("x-user-id", person(1).to_string())
        .body(module.to_vec())
        .send()
        .await;
    let started: Value = response.expect("a response").json().await.expect("JSON");
    settle(
        grid,
        started["unit"]
            .as_str()
            .unwrap_or_else(|| panic!("{started}")),
    )
    .await;
    started
}

impl ApiTester<'_> {
    async fn unit_repairs(&mut self) {
        let listed = self
            .get("/admin/v1/units/{unit}/entities", &["counter"])
            .await;
        assert_eq!(listed["items"][0]["entity"], "counter/a");
        let one = TestRequest {
            query: "?entity=counter/a",
            ..by(1)
        };
        self.request(
            Method::GET,
            "/admin/v1/units/{unit}/entity",
            &["counter"],
            one,
            200,
        )
        .await;
        self.get("/admin/v1/units/{unit}/failed", &["counter"])
            .await;
        let operator = |body| TestRequest {
            roles: "manager",
            ..with(1, body)
        };
        let none = operator(json!({"tasks": []}));
        self.post(
            "/admin/v1/units/{unit}/failed/{action}",
            &["counter", "discard"],
            none,
        )
        .await;
        let whole = operator(json!({"entity": "counter/a"}));
        self.post(
            "/admin/v1/units/{unit}/entities/{action}",
            &["counter", "delete"],
            whole,
        )
        .await;
    }

    async fn unit_pages_and_limits(&mut self) {
        deploy(self.grid, &board(true, "anyone"), "").await;
        let with_roles = |body| TestRequest {
            roles: "manager, board:editor",
            ..with(1, body)
        };
        let handler = "/v1/units/{unit}/{entity}/{entity_id}/{name}";
        self.post(
            handler,
            &["board", "post", "a", "save"],
            with_roles(json!({"rank": 1})),
        )
        .await;
        let page = self
            .get(
                "/v1/units/{unit}/{entity}/{name}",
                &["board", "post", "all"],
            )
            .await;
        assert_eq!(page["items"][0]["id"], "a");
        let all = json!({"entity_type": "board/post", "name": "all"});
        assert_eq!(self.call(by(1), "unit_find", all).await, page);

        let limits = "/admin/v1/units/{unit}/limits";
        for (body, status) in [
            (json!({"entity_bytes": 4_096}), 200),
            (json!({"quota_commands": 5}), 200),
            (json!({"entity_bytes": 64}), 400),
        ] {
            self.request(Method::POST, limits, &["board"], with_roles(body), status)
                .await;
            settle(self.grid, "board").await;
        }
        let shown = self.get(limits, &["board"]).await;
        assert_eq!(shown["limits"]["entity_bytes"], 4_096);
        assert_eq!(shown["limits"]["quota_commands"], 5);
        self.get("/admin/v1/units/{unit}", &["board"]).await;
        Box::pin(self.unit_requests()).await;
    }

    async fn unit_requests(&mut self) {
        let silent = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        let address = silent.local_addr().expect("bound");
        let options = format!("?service=payments=http://{address}/");
        deploy(self.grid, FEATURES, &options).await;
        let operator = |body| TestRequest {
            roles: "manager",
            ..with(1, body)
        };
        let handler = "/v1/units/{unit}/{entity}/{entity_id}/{name}";
        let pay = operator(json!({"amount": 5, "timeout_ms": 3_600_000}));
        self.post(handler, &["features", "order", "1", "pay"], pay)
            .await;
        let route = "/admin/v1/units/{unit}/requests";
        let open = self.get(route, &["features"]).await;
        for (not_done, status) in [(false, 400), (true, 200), (true, 409)] {
            let body = json!({"entity": "order/1", "request": open["items"][0]["id"], "not_done": not_done});
            self.request(Method::POST, route, &["features"], operator(body), status)
                .await;
        }
        let change = "/admin/v1/units/{unit}/{action}";
        self.post(change, &["features", "remove"], operator(json!({})))
            .await;
        settle(self.grid, "features").await;
    }

    async fn misplaced_unit_input(&self) {
        let (add, own_path) = (
            json!({"entity": ENTITY, "name": "add", "input": {"amount": 1}}),
            "/v1/units/counter/counter/a/add",
        );
        for (path, body, expected) in [
            (
                "/v1/unit-commands?amount=5",
                add.clone(),
                "`amount` has two different values",
            ),
            (
                own_path,
                json!({"amount": 1, "key": "k"}),
                "`key` is in the wrong place",
            ),
            (
                own_path,
                json!({"amount": "1"}),
                "`amount` must be a whole number",
            ),
        ] {
            let (_, problem) = self.grid.post(path, person(1), body).await;
            assert!(
                problem["detail"].to_string().contains(expected),
                "{problem}"
            );
        }
        let message = json!({"type": "unit_command", "amount": 5, "data": add});
        self.grid
            .connect(person(1))
            .await
            .expect_error(message, "bad_request")
            .await;
    }

    pub(super) async fn units(&mut self) {
        let started = deploy(self.grid, COUNTER, "").await;
        let described = &self.document.0["paths"]["/admin/v1/units"]["post"]["responses"]["200"];
        self.document.check(
            "deploy_unit",
            &described["content"]["application/json"]["schema"],
            &started,
        );
        self.covered.insert("deploy_unit".to_owned());
        self.misplaced_unit_input().await;

        let (handler, input) = (
            "/v1/units/{unit}/{entity}/{entity_id}/{name}",
            json!({"amount": 1}),
        );
        self.post(
            handler,
            &["counter", "counter", "a", "add"],
            with(1, input.clone()),
        )
        .await;
        self.call(
            by(1),
            "unit_command",
            json!({"entity": ENTITY, "name": "add", "input": input}),
        )
        .await;
        assert_eq!(
            self.get(handler, &["counter", "counter", "a", "get"]).await["value"],
            2
        );
        assert_eq!(
            self.call(
                by(1),
                "unit_query",
                json!({"entity": ENTITY, "name": "get"})
            )
            .await["value"],
            2
        );
        for route in [
            "/v1/units",
            "/v1/units/{unit}",
            "/v1/units/{unit}/openapi.json",
            "/v1/units/{unit}/asyncapi.json",
            "/admin/v1/units",
            "/admin/v1/units/{unit}",
            "/admin/v1/units/{unit}/copy",
            "/admin/v1/units/{unit}/logs",
        ] {
            self.get(route, &["counter"]).await;
        }

        self.unit_repairs().await;
        Box::pin(self.unit_pages_and_limits()).await;

        deploy(self.grid, PARKING_1, "?webhook=full=").await;
        let epoch = deploy(self.grid, PARKING_2, "").await["epoch"].clone();
        let change = "/admin/v1/units/{unit}/{action}";
        let rollback = |key| TestRequest {
            roles: "manager",
            key,
            ..with(1, json!({"epoch": epoch}))
        };
        let first = self
            .post(change, &["parking", "rollback"], rollback("once"))
            .await;
        settle(self.grid, "parking").await;
        assert_eq!(
            self.post(change, &["parking", "rollback"], rollback("once"))
                .await,
            first
        );
        self.request(
            Method::POST,
            change,
            &["parking", "rollback"],
            rollback("twice"),
            409,
        )
        .await;
        self.request(
            Method::POST,
            change,
            &["parking", "remove"],
            with(1, json!({})),
            403,
        )
        .await;
        assert_eq!(
            self.post(change, &["parking", "retry"], rollback("retry"))
                .await["found"],
            0
        );
    }
}

impl SchemaChecker {
    pub(super) async fn units(&mut self, grid: &Grid) {
        deploy(grid, &board(false, "anyone"), "").await;
        deploy(grid, COUNTER, "").await;
        let (mut watcher, mut caller) =
            (grid.connect(person(1)).await, grid.connect(person(2)).await);
        let topic = |kind: &str| json!({"type": kind, "topic": "unit", "entity": ENTITY});
        assert_eq!(
            self.send(&mut watcher, topic("subscribe")).await["type"],
            "snapshot"
        );
        let add = json!({"entity": ENTITY, "name": "add", "input": {"amount": 1}});
        self.send(&mut caller, json!({"type": "unit_command", "data": add}))
            .await;
        self.expect_message(&mut watcher, "unit_event").await;
        let get = json!({"type": "unit_query", "data": {"entity": ENTITY, "name": "get"}});
        assert_eq!(self.send(&mut caller, get).await["data"]["value"], 1);
        assert_eq!(
            self.send(&mut watcher, topic("unsubscribe")).await["type"],
            "reply"
        );

        let find =
            json!({"type": "unit_find", "data": {"entity_type": "board/post", "name": "all"}});
        assert_eq!(
            self.send(&mut caller, find).await["data"]["items"],
            json!([])
        );

        // A removal ends the subscriptions, so that no later unit of this name inherits them.
        self.send(&mut watcher, topic("subscribe")).await;
        let manager = TestRequest {
            roles: "manager",
            ..with(1, json!({}))
        };
        let mut api = ApiTester::new(grid).await;
        api.post(
            "/admin/v1/units/{unit}/{action}",
            &["counter", "remove"],
            manager,
        )
        .await;
        self.expect_message(&mut watcher, "goodbye").await;
    }
}
