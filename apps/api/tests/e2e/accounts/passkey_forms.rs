//! The forms in which clients send a new passkey.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use credentials::testing::Authenticator;
use serde_json::json;

use super::mock_services::{Auth, MockServices, user_id};
use crate::harness::{Grid, text};

const ORIGIN: &str = "http://localhost:7700";

#[tokio::test]
async fn a_passkey_whose_browser_gives_out_no_public_key_logs_in() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    let ann = services.log_in("ann@example.com").await;
    let challenge = async || {
        let response = services
            .call_ok(Auth::Anonymous, "passkey_challenge", json!({}))
            .await;
        let challenge = URL_SAFE_NO_PAD.decode(text(&response["challenge"]));
        challenge.expect("base64url")
    };
    let key = Authenticator::new();
    let mut created = key.create(&challenge().await, ORIGIN).to_json_by_getters();
    created["public_key"] = "".into();
    let change = json!({ "add_passkey": created });
    services
        .call_ok(Auth::Login(&ann), "change_account", change)
        .await;
    let mut passkey = key.get(&challenge().await, ORIGIN).to_json();
    passkey["user_handle"] = URL_SAFE_NO_PAD.encode(user_id(&ann)).into();
    let login = services.call_ok(Auth::Anonymous, "log_in", json!({ "passkey": passkey }));
    assert_eq!(login.await["user"], ann["user"]);
}
