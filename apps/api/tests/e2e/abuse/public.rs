//! A grid in mode `token` behind a proxy, with callers from any network address.

use app_api::CALLS;
use gateway::{Mode, TokenSpec};
use grid_config::GatewaySettings;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::accounts::identity_provider::{bearer, now_s, own_key};
use crate::harness::{Grid, event_body, person, text, with_timeout};

/// Exempt from all limits.
pub(super) const EXEMPT_IP: &str = "127.0.0.1";
pub(super) const CAFE_IP: &str = "192.0.2.1";
pub(super) const HOME_IP: &str = "192.0.2.2";

pub(super) async fn public_grid(change: impl FnOnce(&mut GatewaySettings)) -> Grid {
    let own_key = Some(own_key().public());
    Grid::in_mode(Mode::Token { own_key }, |settings| {
        settings.identity.guests_may_buy = true;
        settings.identity.accounts = Some(true);
        settings.identity.trusted_proxies = vec![EXEMPT_IP.to_owned()];
        change(settings);
    })
    .await
}

#[derive(Clone)]
pub(super) struct Visitor<'a> {
    pub(super) grid: &'a Grid,
    /// Empty for an anonymous visitor.
    pub(super) token: String,
    pub(super) address: &'static str,
}

impl<'a> Visitor<'a> {
    pub(super) fn anonymous(grid: &'a Grid, address: &'static str) -> Self {
        let token = String::new();
        Self {
            grid,
            token,
            address,
        }
    }

    pub(super) async fn guest(grid: &'a Grid, address: &'static str) -> Self {
        let nobody = Self::anonymous(grid, address);
        let token = text(&nobody.post("/v1/guests", &json!({})).await["access_token"]);
        Self { token, ..nobody }
    }

    pub(super) fn with_role(
        grid: &'a Grid,
        (user, role): (Uuid, &str),
        address: &'static str,
    ) -> Self {
        let order = TokenSpec {
            user,
            roles: &[role.to_owned()],
            issued_at_s: now_s().unsigned_abs(),
            life_s: 600,
        };
        let token = own_key().issue(&order).expect("a token");
        Self {
            grid,
            token,
            address,
        }
    }

    pub(super) fn at(&self, address: &'static str) -> Self {
        Self {
            address,
            ..self.clone()
        }
    }

    pub(super) async fn post_text(&self, path: &str, body: impl Into<reqwest::Body>) -> Value {
        let mut request = self.grid.http.post(self.grid.url(path)).body(body);
        request = request.header("x-forwarded-for", self.address);
        if !self.token.is_empty() {
            request = request.header("authorization", bearer(&self.token));
        }
        let response = with_timeout(path, request.send())
            .await
            .expect("a response");
        response.json().await.expect("JSON")
    }

    pub(super) async fn post(&self, path: &str, body: &Value) -> Value {
        self.post_text(path, body.to_string()).await
    }

    /// The error code of a command; empty if it succeeded.
    pub(super) async fn error_code(&self, name: &str, body: Value) -> String {
        code(
            &self
                .post(CALLS.named(name).expect("a call").path, &body)
                .await,
        )
        .to_owned()
    }

    pub(super) async fn call_ok(&self, name: &str, body: Value) -> Value {
        let answer = self
            .post(CALLS.named(name).expect("a call").path, &body)
            .await;
        assert_eq!(code(&answer), "", "{name}: {answer}");
        answer
    }

    /// Holds a seat, and has a cashier confirm its payment.
    pub(super) async fn buy(&self, event: &str) {
        let holds = format!("/v1/events/{event}/holds");
        let held = self.post(&holds, &json!({"quantity": 1})).await;
        let path = format!("{holds}/{}/confirm", text(&held["hold_id"]));
        let cashier = Self::with_role(self.grid, (person(98), "cashier"), EXEMPT_IP);
        let sold = cashier
            .post(&path, &json!({"payment_reference": "paid"}))
            .await;
        assert_eq!(code(&sold), "", "{sold}");
    }
}

pub(super) fn code(answer: &Value) -> &str {
    answer["code"].as_str().unwrap_or_default()
}

/// An event with the price code `1999`.
pub(super) async fn create_event(host: &Visitor<'_>) -> String {
    let mut event = event_body(60);
    event["codes"] = json!([{"code": "1999", "off": {"percent": 50}}]);
    text(&host.call_ok("create_event", event).await["event_id"])
}
