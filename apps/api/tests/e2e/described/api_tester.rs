//! Sends the requests of `/openapi.json`, and checks their responses.

use std::collections::BTreeSet;

use app_api::CALLS;
use gateway::calls::Call;
use reqwest::{Method, StatusCode};
use serde_json::Value;
use uuid::Uuid;

use super::document::Document;
use super::variants::RequestVariants;
use crate::harness::{ADMIN_TOKEN, Grid, person, text, with_timeout};

/// One request, in the document's terms.
pub(super) struct TestRequest<'a> {
    pub(super) user: Option<Uuid>,
    pub(super) roles: &'a str,
    pub(super) body: Option<Value>,
    pub(super) query: &'a str,
    /// The idempotency key.
    pub(super) key: &'a str,
}

pub(super) const fn anonymous() -> TestRequest<'static> {
    TestRequest {
        user: None,
        roles: "",
        body: None,
        query: "",
        key: "",
    }
}

pub(super) fn by(number: u128) -> TestRequest<'static> {
    TestRequest {
        user: Some(person(number)),
        ..anonymous()
    }
}

pub(super) fn with(number: u128, body: Value) -> TestRequest<'static> {
    TestRequest {
        body: Some(body),
        ..by(number)
    }
}

/// Calls the API as documented, and records the operations that were used.
pub(super) struct ApiTester<'a> {
    pub(super) grid: &'a Grid,
    pub(super) document: Document,
    pub(super) covered: BTreeSet<String>,
    /// The token of the calling account, if any.
    pub(super) token: Option<String>,
    /// The commands whose [`RequestVariants`] were sent.
    pub(super) varied: BTreeSet<&'static str>,
    faults: Faults,
}

/// Reports the faults of all commands together.
#[derive(Default)]
struct Faults(Vec<String>);

impl Drop for Faults {
    fn drop(&mut self) {
        assert!(
            self.0.is_empty() || std::thread::panicking(),
            "{}",
            self.0.join("\n")
        );
    }
}

impl<'a> ApiTester<'a> {
    pub(super) async fn new(grid: &'a Grid) -> Self {
        Self {
            grid,
            document: served_document(grid).await,
            covered: BTreeSet::new(),
            token: None,
            varied: BTreeSet::new(),
            faults: Faults::default(),
        }
    }

    /// Sends a request. The response must be documented, and match its schema.
    pub(super) async fn request(
        &mut self,
        method: Method,
        route: &str,
        ids: &[&str],
        test_request: TestRequest<'_>,
        expected: u16,
    ) -> Value {
        let name = method.as_str().to_lowercase();
        let operation = self.document.0["paths"][route][&name].clone();
        assert!(operation.is_object(), "{name} {route} is not described");
        let what = format!("{name} {route}");
        if let Some(body) = &test_request.body
            && expected < 300
        {
            let schema = &operation["requestBody"]["content"]["application/json"]["schema"];
            self.document.check(&what, schema, body);
        }
        let is_dry_run = test_request
            .body
            .as_ref()
            .is_some_and(|body| body["dry_run"] == true);
        let is_this =
            |call: &&Call| call.is_command() && call.method == method && call.path == route;
        let command = CALLS.iter().find(is_this);
        let command =
            command.filter(|call| expected < 300 && !is_dry_run && self.varied.insert(call.name));
        let mut path = fill_path(route, ids);
        path.push_str(test_request.query);
        let mut request = self.grid.http.request(method, self.grid.url(&path));
        if let Some(user) = test_request.user {
            request = request.header("x-user-id", user.to_string());
        }
        if !test_request.roles.is_empty() {
            request = request.header("x-roles", test_request.roles);
        }
        if !test_request.key.is_empty() {
            request = request.header("idempotency-key", test_request.key);
        } else if let Some(call) = command {
            request = request.header(
                "idempotency-key",
                format!("ключ {}", call.name).into_bytes(),
            );
        }
        if route.starts_with("/admin/") {
            request = request.bearer_auth(ADMIN_TOKEN);
        }
        if let Some(token) = &self.token {
            request = request.bearer_auth(token);
        }
        if let Some(body) = test_request.body {
            request = request.json(&body);
        }
        let (request, mut variants) = (request.build().expect("a request"), None);
        if let Some(call) = command {
            let made = variants.insert(Box::new(
                Box::pin(RequestVariants::of(self.grid, (call, ids), &request)).await,
            ));
            Box::pin(made.misplace_each_field()).await;
        }
        let response = with_timeout("a response", self.grid.http.execute(request))
            .await
            .expect("a response");
        let status = response.status();
        let headers = response.headers().clone();
        let bytes = response.bytes().await.expect("a body");
        let body = String::from_utf8_lossy(&bytes);
        assert_eq!(status.as_u16(), expected, "{what}: {body}");
        let described = &operation["responses"][status.as_str()];
        assert!(described.is_object(), "{what} answers {status} undescribed");
        let described = self.document.resolve(described).clone();
        if let Some(expected) = described["headers"].as_object() {
            for (name, header) in expected {
                let is_required = self.document.resolve(header)["required"] != false;
                let is_there = headers.contains_key(name);
                assert!(is_there || !is_required, "{what}: no header {name}");
            }
        }
        if status.is_success() {
            self.covered.insert(text(&operation["operationId"]));
        }
        if status == StatusCode::NO_CONTENT {
            return Value::Null;
        }
        let kind = headers["content-type"].to_str().expect("text").to_owned();
        let kind = kind.split(';').next().unwrap_or_default();
        let contents = &described["content"];
        if contents["*/*"].is_object() {
            return Value::Null;
        }
        let content = &contents[kind];
        assert!(content.is_object(), "{what}: {kind} is not described");
        if !kind.ends_with("json") || kind == "application/x-ndjson" {
            assert!(!bytes.is_empty(), "{what}: nothing");
            return Value::Null;
        }
        let value: Value = serde_json::from_slice(&bytes).expect("JSON");
        self.document.check(&what, &content["schema"], &value);
        if let Some(mut variants) = variants {
            Box::pin(variants.repeat(&value)).await;
            self.faults.0.append(&mut variants.faults);
        }
        value
    }

    pub(super) async fn get(&mut self, route: &str, ids: &[&str]) -> Value {
        self.request(Method::GET, route, ids, anonymous(), 200)
            .await
    }

    pub(super) async fn post(
        &mut self,
        route: &str,
        ids: &[&str],
        test_request: TestRequest<'_>,
    ) -> Value {
        self.request(Method::POST, route, ids, test_request, 200)
            .await
    }

    /// Makes a call of the call table by its name. It must succeed.
    pub(super) async fn call(&mut self, by: TestRequest<'_>, name: &str, data: Value) -> Value {
        let call = CALLS.named(name).expect("in the table");
        if call.is_command() {
            let body = Some(data);
            return self.post(call.path, &[], TestRequest { body, ..by }).await;
        }
        let fields = data.as_object().into_iter().flatten();
        let fields =
            fields.map(|(name, value)| format!("{name}={}", value.to_string().trim_matches('"')));
        let query = &format!("?{}", fields.collect::<Vec<_>>().join("&"));
        self.request(
            Method::GET,
            call.path,
            &[],
            TestRequest { query, ..by },
            200,
        )
        .await
    }
}

/// A path with its `{…}` parameters filled in.
pub(super) fn fill_path(route: &str, ids: &[&str]) -> String {
    let mut ids = ids.iter();
    let parts = route.split('/').map(|part| match part.starts_with('{') {
        true => ids.next().copied().unwrap_or("0"),
        false => part,
    });
    parts.collect::<Vec<_>>().join("/")
}

pub(super) async fn served_document(grid: &Grid) -> Document {
    let (status, document) = grid.get("/openapi.json").await;
    assert_eq!(status, StatusCode::OK);
    Document::read(&document.to_string())
}
