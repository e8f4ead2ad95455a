//! Tokens in the documented formats of Auth0, Cognito, Clerk, Entra ID and Google, and a provider that requires a client secret.

use std::collections::BTreeMap;

use axum::extract::{Query, State};
use axum::http::Uri;
use axum::routing::{get, post};
use axum::{Json, Router};
use grid_config::{DefaultRole, LoginToken};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::accounts::identity_provider::{ISSUER, Provider, RSA, RSA_NEXT, bearer, now_s};
use crate::harness::{Grid, person};

/// Bids on an auction that does not exist. Returns `not_found` if the token may bid, or else the reason for its rejection.
async fn bid(grid: &Grid, token: &str) -> String {
    let auth = bearer(token);
    let headers = [("authorization", auth.as_str())];
    let path = format!("/v1/auctions/{}/bids", person(5));
    let amount = Some(json!({"amount": "1.00"}));
    let (_, answer) = grid.call(Method::POST, &path, None, &headers, amount).await;
    let reason = answer["data"]["reason"].as_str();
    let response = reason.or(answer["code"].as_str());
    response.expect("a refusal").to_owned()
}

#[tokio::test]
async fn auth0_has_roles_in_a_custom_claim() {
    let provider = Provider::start(&[RSA]).await;
    let house = "https://house.eu.auth0.com/";
    let grid = provider
        .grid(|identity| {
            identity.issuer = Some(house.to_owned());
            identity.audience = "https://tickets.example".to_owned();
            identity.client = Some("pages".to_owned());
            identity.roles_claim = "https://tickets.example/roles".to_owned();
        })
        .await;
    let token = |claim: &str| {
        RSA.sign(&json!({
            "iss": house, "sub": "auth0|5f00c1a5e2b7d90012ab34cd", "azp": "pages",
            "aud": ["https://tickets.example", "https://house.eu.auth0.com/userinfo"],
            "iat": now_s(), "exp": now_s() + 86_400, "scope": "openid profile offline_access",
            claim: ["bidder"]
        }))
    };
    let claims = [
        "https://tickets.example/roles",
        "https://other.example/roles",
    ];
    assert_eq!(bid(&grid, &token(claims[0])).await, "not_found");
    assert_eq!(bid(&grid, &token(claims[1])).await, "role_missing");
    // Naming a client does not waive a configured audience.
    let without_audience =
        json!({"iss": house, "sub": "a", "azp": "pages", "iat": now_s(), "exp": now_s() + 600});
    assert_eq!(bid(&grid, &RSA.sign(&without_audience)).await, "claims");
    // The opaque token that Auth0 issues if no audience was requested.
    assert_eq!(bid(&grid, "pDkJ3yBZzZ8GcTtC").await, "malformed");
    grid.stop().await;
}

#[tokio::test]
async fn cognito_and_clerk_name_a_client_instead_of_an_audience() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider
        .grid(|identity| {
            identity.audience.clear();
            identity.client = Some("web https://shop.example".to_owned());
            identity.roles_claim = "cognito:groups".to_owned();
        })
        .await;
    let cognito = json!({"sub": person(1), "client_id": "web", "token_use": "access", "cognito:groups": ["bidder"]});
    let clerk = json!({"sub": "user_2a", "azp": "https://shop.example", "v": 2, "fva": [7, -1], "o": {"rol": "admin"}});
    for (base, claim, value, answer) in [
        (&cognito, "scope", json!("openid"), "not_found"),
        (&cognito, "client_id", json!("another"), "claims"),
        (&cognito, "token_use", json!("id"), "claims"),
        (&cognito, "aud", json!("another"), "audience"),
        (&cognito, "aud", json!(""), "claims"),
        (&cognito, "aud", json!(7), "claims"),
        (&clerk, "sts", json!("active"), "role_missing"),
        (&clerk, "sts", json!("pending"), "claims"),
        (&clerk, "azp", Value::Null, "claims"),
    ] {
        let mut claims = base.clone();
        claims["iss"] = ISSUER.into();
        claims["iat"] = now_s().into();
        claims["exp"] = (now_s() + 600).into();
        claims[claim] = value;
        assert_eq!(bid(&grid, &RSA.sign(&claims)).await, answer, "{claims}");
    }
    grid.stop().await;
}

const HOUSE: &str = "3c0e5b1a-6a51-4c39-9a0e-0d2b7f4e8a11";
/// The tenant of personal Microsoft accounts.
const PERSONAL: &str = "9188040d-6c67-4c5b-b112-36a304b66dad";
const OTHER: &str = "b7d1f0c2-55d4-4f0e-8f6a-9be1c2d3e4f5";
const API: &str = "0f6a2c7e-1b3d-4e5f-8a9b-7c6d5e4f3a2b";

fn entra_claims(issuer: &str, audience: &str) -> Value {
    json!({
        "iss": issuer, "aud": audience, "sub": "pL0nQ7vTz1-anna-at-this-api-only-Xw9Yk3",
        "iat": now_s(), "nbf": now_s(), "exp": now_s() + 4_500, "scp": "access", "roles": ["bidder"]
    })
}

#[tokio::test]
async fn entra_id_tenants_cannot_impersonate_each_other() {
    let provider = Provider::start(&[]).await;
    let issuer = |tenant: &str| format!("https://login.microsoftonline.com/{tenant}/v2.0");
    provider.publish_with_issuers(&[(RSA, &issuer("{tenantid}")), (RSA_NEXT, &issuer(PERSONAL))]);
    let grid = provider
        .grid(|identity| {
            identity.issuer = Some(issuer("{tenantid}"));
            identity.tenants = vec![HOUSE.to_owned(), PERSONAL.to_owned()];
            identity.audience = API.to_owned();
        })
        .await;
    for (key, tenant, answer) in [
        (RSA, HOUSE, "not_found"),
        (RSA_NEXT, PERSONAL, "not_found"),
        (RSA_NEXT, HOUSE, "issuer"),
        (RSA, OTHER, "issuer"),
    ] {
        let token = key.sign(&entra_claims(&issuer(tenant), API));
        assert_eq!(bid(&grid, &token).await, answer, "{} {tenant}", key.id);
    }
    grid.stop().await;

    // Version 1.0 tokens, which an API gets unless it requests version 2.0, are signed with the same keys.
    provider.publish_with_issuers(&[(RSA, &issuer(HOUSE))]);
    let first_version = format!("https://sts.windows.net/{HOUSE}/");
    let grid = provider
        .grid(|identity| {
            identity.issuer = Some(first_version.clone());
            identity.audience = "api://spacegrid".to_owned();
        })
        .await;
    let token = RSA.sign(&entra_claims(&first_version, "api://spacegrid"));
    assert_eq!(bid(&grid, &token).await, "not_found");
    grid.stop().await;
}

#[tokio::test]
async fn google_id_tokens_are_accepted_if_issued_for_the_pages() {
    let provider = Provider::start(&[RSA]).await;
    let pages = "610000000001-pages.apps.googleusercontent.com";
    let grid = provider
        .grid(|identity| {
            identity.issuer = Some("https://accounts.google.com".to_owned());
            identity.login_client = Some(pages.to_owned());
            identity.login_token = LoginToken::IdToken;
            identity.default_roles = vec![DefaultRole::Bidder];
        })
        .await;
    let token = |client: &str| {
        RSA.sign(&json!({
            "iss": "https://accounts.google.com", "azp": client, "aud": client,
            "sub": "118000000000000000071", "at_hash": "q0bH3mT5sJ8wK2xR7vN1cA",
            "nonce": "c2Vlbi1vbmNl", "iat": now_s(), "exp": now_s() + 3_600
        }))
    };
    assert_eq!(bid(&grid, &token(pages)).await, "not_found");
    let of_another_site = token("610000000002-another.apps.googleusercontent.com");
    assert_eq!(bid(&grid, &of_another_site).await, "audience");
    let access_token = "ya29.a0AfH6SMBx-T2q";
    assert_eq!(bid(&grid, access_token).await, "malformed");
    grid.stop().await;
}

/// A token endpoint that requires the client secret. The refresh token selects the response.
async fn token_endpoint(body: String) -> (StatusCode, String) {
    let form: Uri = format!("/?{body}").parse().expect("a form");
    let Query(form) = Query::<BTreeMap<String, String>>::try_from_uri(&form).expect("a form");
    let refuse = |error: &str| (StatusCode::BAD_REQUEST, json!({"error": error}).to_string());
    if form["client_id"] != "pages" || form["client_secret"] != "a &secret" {
        return refuse("invalid_client");
    }
    match form["refresh_token"].as_str() {
        "good" => (
            StatusCode::OK,
            json!({"access_token": "a", "id_token": "i", "scope": "openid"}).to_string(),
        ),
        "used" => refuse("invalid_grant"),
        _ => (StatusCode::BAD_GATEWAY, "<html>".to_owned()),
    }
}

#[tokio::test]
async fn a_gateway_with_the_pages_secret_gets_tokens_for_them() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await;
    let listener = listener.expect("a free port");
    let address = format!("http://{}", listener.local_addr().expect("bound"));
    let describe = |State(address): State<String>| async move {
        Json(json!({"token_endpoint": format!("{address}/token")}))
    };
    let router = Router::new()
        .route("/all/.well-known/openid-configuration", get(describe))
        .route("/token", post(token_endpoint))
        .with_state(address.clone());
    tokio::spawn(async move { axum::serve(listener, router).await });
    let secret = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(secret.path(), "a &secret\n").expect("written");

    let provider = Provider::start(&[RSA]).await;
    let grid = provider
        .grid(|identity| {
            identity.login_client = Some("pages".to_owned());
            identity.login_url = Some(format!("{address}/all/"));
            identity.login_secret_file = Some(secret.path().to_owned());
        })
        .await;
    let (_, login) = grid.get("/v1/login").await;
    assert_eq!(login["provider"]["token_endpoint"], "/v1/login/tokens");
    for (refresh_token, status, response) in [
        (
            "good",
            StatusCode::OK,
            json!({"access_token": "a", "id_token": "i"}),
        ),
        (
            "used",
            StatusCode::UNAUTHORIZED,
            json!({"reason": "login_over"}),
        ),
        (
            "other",
            StatusCode::SERVICE_UNAVAILABLE,
            json!({"retry_after_ms": 2_000}),
        ),
    ] {
        let grant = json!({"grant_type": "refresh_token", "refresh_token": refresh_token});
        let request = grid.call(Method::POST, "/v1/login/tokens", None, &[], Some(grant));
        let (answered, answer) = request.await;
        assert_eq!(answered, status, "{answer}");
        let answer = if status == StatusCode::OK {
            &answer
        } else {
            &answer["data"]
        };
        assert_eq!(answer, &response);
    }
    grid.stop().await;
}
