//! Mode `token`: tickets for WebSockets, and how sessions end.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::accounts::identity_provider::{ISSUER, Provider, RSA, bearer, claims, now_s};
use crate::harness::{Client, Grid, person};

async fn post(grid: &Grid, path: &str, token: &str) -> (StatusCode, Value) {
    let auth = bearer(token);
    let headers = [("authorization", auth.as_str())];
    grid.call(Method::POST, path, None, &headers, None).await
}

async fn ticket(grid: &Grid, token: &str) -> String {
    let (status, issued) = post(grid, "/v1/ws-tickets", token).await;
    assert_eq!(status, StatusCode::CREATED, "{issued}");
    assert_eq!(issued["expires_in_ms"], 30_000);
    format!("ticket={}", issued["ticket"].as_str().expect("a ticket"))
}

async fn connect(grid: &Grid, token: &str) -> Client {
    let auth = bearer(token);
    let headers = [("authorization", auth.as_str())];
    let connected = grid.try_connect("", &headers).await;
    connected.expect("a connection")
}

/// The last message before the server closes.
async fn goodbye(client: &mut Client) -> String {
    let mut last = Value::Null;
    while let Some(message) = client.next().await {
        last = message;
    }
    assert_eq!(last["type"], "goodbye", "{last}");
    last["data"]["reason"]
        .as_str()
        .expect("a reason")
        .to_owned()
}

fn token(number: u128) -> String {
    RSA.sign(&claims(person(number), &["bidder"]))
}

#[tokio::test]
async fn a_ticket_opens_one_socket_of_its_user() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider.grid(|_| ()).await;
    let (status, _) = grid
        .call(Method::POST, "/v1/ws-tickets", None, &[], None)
        .await;
    assert_eq!(status, StatusCode::UNAUTHORIZED);

    let refused = Some(StatusCode::UNAUTHORIZED);
    let own = ticket(&grid, &token(1)).await;
    let mut anna = grid.try_connect(&own, &[]).await.expect("a connection");
    anna.assert_alive().await;
    assert_eq!(grid.try_connect(&own, &[]).await.err(), refused, "used");
    // The ticket authenticates the bid, and carries the user's roles.
    let unheard_of = json!({"type": "place_bid", "auction_id": person(5), "amount": "1.00"});
    anna.expect_error(unheard_of, "not_found").await;

    // Another user's ticket together with one's own token. The attempt uses up the ticket.
    let annas = ticket(&grid, &token(1)).await;
    let bens = bearer(&token(2));
    let bens = [("authorization", bens.as_str())];
    let both = grid.try_connect(&annas, &bens).await;
    assert_eq!(both.err(), refused, "another's");
    assert_eq!(grid.try_connect(&annas, &[]).await.err(), refused);
    for wrong in [
        "ticket=",
        "ticket=nonsense",
        &format!("ticket={}", token(1)),
    ] {
        assert_eq!(grid.try_connect(wrong, &[]).await.err(), refused, "{wrong}");
    }
    // A user ID in the URL is not trusted, so the caller is at most a guest.
    let named = format!("user_id={}", person(1));
    let mut guest = grid.try_connect(&named, &[]).await.expect("a guest");
    let bid = json!({"type": "place_bid", "auction_id": person(5), "amount": "1.00"});
    guest.expect_error(bid, "unauthenticated").await;
    grid.stop().await;
}

#[tokio::test]
async fn a_token_that_only_the_leeway_admits_gets_a_working_session() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider.grid(|identity| identity.leeway_s = 300).await;
    let mut expired = claims(person(1), &["bidder"]);
    (expired["iat"], expired["exp"]) = (json!(now_s() - 60), json!(now_s() - 5));
    let mut anna = connect(&grid, &RSA.sign(&expired)).await;
    for _ in 0..3 {
        anna.assert_alive().await;
    }
    grid.stop().await;
}

#[tokio::test]
async fn a_session_ends_with_its_token_unless_a_fresh_one_comes() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider.grid(|_| ()).await;
    let short = |number| {
        let mut short = claims(person(number), &["bidder"]);
        short["exp"] = json!(now_s() + 8);
        RSA.sign(&short)
    };
    let mut anna = connect(&grid, &short(1)).await;
    let mut ben = connect(&grid, &short(2)).await;
    let fresh = |token: String| json!({"type": "authenticate", "token": token});
    let refused = anna.expect_error(fresh(token(2)), "forbidden").await;
    assert!(!refused.to_string().contains("eyJ"), "{refused}");
    anna.expect_error(fresh("nonsense".to_owned()), "unauthenticated")
        .await;
    anna.data(fresh(token(1))).await;
    assert_eq!(goodbye(&mut ben).await, "session_expired");
    anna.assert_alive().await;
    grid.stop().await;
}

#[tokio::test]
async fn a_logout_closes_every_socket_and_revokes_older_tokens() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider.grid(|_| ()).await;
    let (annas, bens) = (token(1), token(2));
    let waiting = ticket(&grid, &annas).await;
    let mut sockets = vec![connect(&grid, &annas).await, connect(&grid, &annas).await];
    let mut ben = connect(&grid, &bens).await;
    let (status, done) = post(&grid, "/v1/logout", &annas).await;
    assert_eq!(status, StatusCode::OK, "{done}");
    for socket in &mut sockets {
        assert_eq!(goodbye(socket).await, "session_revoked");
    }
    let (status, refused) = post(&grid, "/v1/ws-tickets", &annas).await;
    assert_eq!(status, StatusCode::UNAUTHORIZED);
    assert_eq!(refused["data"]["reason"], "revoked");
    let unused = grid.try_connect(&waiting, &[]).await;
    assert_eq!(unused.err(), Some(StatusCode::UNAUTHORIZED), "its ticket");
    ben.assert_alive().await;
    post(&grid, "/v1/ws-tickets", &bens).await;
    // A token issued after the logout is valid.
    let mut later = claims(person(1), &["bidder"]);
    let mut fresh = || {
        later["iat"] = json!(now_s());
        RSA.sign(&later)
    };
    crate::harness::with_timeout("a token of a later second", async {
        while post(&grid, "/v1/ws-tickets", &fresh()).await.0 != StatusCode::CREATED {
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        }
    })
    .await;
    grid.stop().await;
}

#[tokio::test]
async fn an_operator_revokes_sessions() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider.grid(|_| ()).await;
    let mut anna = connect(&grid, &token(1)).await;
    let path = format!("/admin/v1/sessions/{}/revoke", person(1));
    let secret = bearer(crate::harness::ADMIN_TOKEN);
    let headers = [("authorization", secret.as_str()), ("x-roles", "manager")];
    let by = Some(person(99));
    let (status, _) = grid
        .call(Method::POST, &path, by, &headers[..1], None)
        .await;
    assert_eq!(
        status,
        StatusCode::FORBIDDEN,
        "the named user is no manager"
    );
    let (status, done) = grid.admin_post(&path, json!({})).await;
    assert_eq!(status, StatusCode::OK, "the token is enough: {done}");
    let (status, done) = grid.call(Method::POST, &path, by, &headers, None).await;
    assert_eq!(status, StatusCode::OK, "{done}");
    assert_eq!(goodbye(&mut anna).await, "session_revoked");

    let mut service = connect(&grid, &RSA.sign(&claims(person(2), &["service"]))).await;
    service.assert_alive().await;
    let path = format!("/admin/v1/sessions/{}/revoke", person(2));
    let (status, done) = grid.admin_post(&path, json!({})).await;
    assert_eq!(status, StatusCode::OK, "{done}");
    assert_eq!(goodbye(&mut service).await, "session_revoked");
    grid.stop().await;
}

#[tokio::test]
async fn trusted_callers_have_no_sessions() {
    let grid = Grid::start().await;
    for path in ["/v1/ws-tickets", "/v1/logout"] {
        let (status, refused) = grid.post(path, person(1), json!({})).await;
        assert_eq!(status, StatusCode::BAD_REQUEST, "{refused}");
    }
    grid.stop().await;
}

#[tokio::test]
async fn an_anonymous_caller_gets_the_login_options() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider
        .grid(|identity| identity.guests_may_watch = false)
        .await;
    let (status, login) = grid.get("/v1/login").await;
    assert_eq!(status, StatusCode::OK);
    let level = <app_rules::Unit as grid_core::Space>::RULES;
    assert_eq!(
        login,
        json!({"mode": "token", "guests_may_watch": false, "feature_level": level})
    );
    grid.stop().await;

    let grid = provider
        .grid(|identity| identity.login_client = Some("pages".to_owned()))
        .await;
    let place = json!({"issuer": ISSUER, "client_id": "pages", "scope": "openid"});
    assert_eq!(grid.get("/v1/login").await.1["provider"], place);
    // The pages may connect to that origin, and to no other.
    let page = grid.http.get(grid.url("/login")).send().await;
    let headers = page.expect("sent").headers().clone();
    let policy = headers["content-security-policy"].to_str().expect("text");
    let places = "; connect-src 'self' https://id.example; ";
    assert!(policy.contains(places), "{policy}");
    assert!(!policy.replace(places, "").contains("https:"), "{policy}");
    grid.stop().await;
}
