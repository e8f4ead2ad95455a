//! Stores events in Google Wallet through its REST API.

use axum::http::StatusCode;
use serde::Deserialize;
use serde_json::Value;
use tickets::GoogleClass;

use crate::net::service::{Retry, Service};

/// The grant type that exchanges a service account's assertion for an access token (RFC 7523).
const GRANT: &str = "urn:ietf:params:oauth:grant-type:jwt-bearer";

#[derive(Deserialize)]
struct Token {
    access_token: String,
}

fn reason(answer: &Value) -> Option<&str> {
    answer.pointer("/error/message")?.as_str()
}

/// Updates an event at Google, or creates it there.
pub(super) async fn upsert_event(class: &GoogleClass) -> Result<(), Retry> {
    let describe = |error: std::io::Error| error.to_string();
    let tokens = Service::new(&class.token_url, None, reason).map_err(describe)?;
    let form = form_urlencoded::Serializer::new(String::new())
        .append_pair("grant_type", GRANT)
        .append_pair("assertion", &class.assertion)
        .finish();
    let request = tokens
        .post("")
        .header("content-type", "application/x-www-form-urlencoded");
    let response = tokens.send(request, form).await?;
    let token: Token = serde_json::from_slice(response.body()).map_err(|_| {
        let why = format!("Google gives the account no token: {}", response.status());
        Retry::from_headers(response.headers(), why)
    })?;

    let authorization = format!("Bearer {}", token.access_token);
    let wallet = Service::new(&class.api_url, Some(authorization), reason).map_err(describe)?;
    let body = class.class.to_string();
    let id = class.class["id"].as_str().unwrap_or_default();
    let json = "application/json";
    let update = wallet
        .patch(&format!("/eventTicketClass/{id}"))
        .header("content-type", json);
    let mut response = wallet.send(update, body.clone()).await?;
    if response.status() == StatusCode::NOT_FOUND {
        let insert = wallet
            .post("/eventTicketClass")
            .header("content-type", json);
        response = wallet.send(insert, body).await?;
    }
    let status = response.status();
    if status.is_success() {
        return Ok(());
    }
    let answer: Value = serde_json::from_slice(response.body()).unwrap_or_default();
    let why = reason(&answer).unwrap_or_default();
    let why = format!("Google does not take the event: {status} {why}");
    Err(Retry::from_headers(response.headers(), why))
}
