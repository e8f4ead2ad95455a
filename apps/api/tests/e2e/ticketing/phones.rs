//! A wallet pass is updated through Apple's protocol when its concert is rescheduled.

use app_api::GatewayExt;
use app_rules::EventId;
use grid_config::ApplePassSettings;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::harness::{Grid, person, text};
use crate::ticketing::orders::{hold, host};

pub(crate) const PASS_TYPE: &str = "pass.example.tickets";

/// The settings of an operator's Apple account, with a self-signed certificate.
pub(crate) fn apple_settings(folder: &std::path::Path) -> ApplePassSettings {
    let key = include_str!("../keys/rsa-one.pem");
    let pair = rcgen::KeyPair::from_pem(key).expect("a key");
    let certificate = rcgen::CertificateParams::new(Vec::new()).expect("plain");
    let certificate = certificate.self_signed(&pair).expect("signed");
    let path = |name: &str| folder.join(name);
    std::fs::write(path("key"), key).expect("written");
    std::fs::write(path("crt"), certificate.pem()).expect("written");
    ApplePassSettings {
        pass_type: PASS_TYPE.to_owned(),
        team: "A1B2C3D4E5".to_owned(),
        organisation: "The House".to_owned(),
        certificate_file: path("crt"),
        key_file: path("key"),
        intermediate_file: path("crt"),
        push_url: "http://127.0.0.1:9".to_owned(),
    }
}

/// The description in a pass, which is not compressed.
pub(crate) async fn pass_json(response: reqwest::Response) -> Value {
    assert_eq!(response.status(), StatusCode::OK);
    let pass = response.bytes().await.expect("a package");
    let pass = String::from_utf8_lossy(&pass);
    // The header before the name has a checksum, which may contain a brace.
    let (_, pass) = pass.split_once("pass.json").expect("a description");
    let start = pass.find('{').expect("JSON");
    let mut values = serde_json::Deserializer::from_str(&pass[start..]).into_iter();
    values.next().expect("JSON").expect("JSON")
}

#[tokio::test]
async fn a_phone_is_notified_of_a_rescheduled_event_and_gets_the_updated_pass() {
    let folder = tempfile::tempdir().expect("temporary");
    let grid = Grid::with(|settings| {
        settings.public_url = Some("https://tickets.example".to_owned());
        settings.passes.apple = Some(apple_settings(folder.path()));
    })
    .await;
    let (event, anna) = (grid.event(60).await, person(1));
    let held = hold(&grid, &event, anna, &["A-1-1"]).await;
    let confirm = format!(
        "/v1/events/{event}/holds/{}/confirm",
        text(&held["hold_id"])
    );
    let paid = json!({"payment_reference": "p"});
    let (_, sold) = grid.post(&confirm, anna, paid).await;
    let ticket = text(&sold["tickets"][0]["ticket_id"]);

    let page = grid.url(&format!("/v1/me/tickets/{ticket}/pkpass"));
    let request = grid.http.get(page).header("x-user-id", anna.to_string());
    let pass = pass_json(request.send().await.expect("an answer")).await;
    assert_eq!(pass["webServiceURL"], "https://tickets.example/passes");
    let (serial, token) = (
        text(&pass["serialNumber"]),
        text(&pass["authenticationToken"]),
    );
    let auth = format!("ApplePass {token}");
    let registrations = format!("/passes/v1/devices/her-phone/registrations/{PASS_TYPE}");
    let registration = format!("{registrations}/{serial}");
    let register = async |login: &str| {
        let body = Some(json!({"pushToken": "0123abcd"}));
        let login = [("authorization", login)];
        grid.call(Method::POST, &registration, None, &login, body)
            .await
            .0
    };
    assert_eq!(
        register("ApplePass another").await,
        StatusCode::UNAUTHORIZED
    );
    assert_eq!(register(&auth).await, StatusCode::CREATED);
    assert_eq!(
        register(&auth).await,
        StatusCode::OK,
        "it knows that already"
    );
    let (_, all) = grid.get(&registrations).await;
    assert_eq!(all["serialNumbers"], json!([serial]), "the first time");
    let since = |received: &Value| {
        let tag = text(&received["lastUpdated"]);
        format!("{registrations}?passesUpdatedSince={tag}")
    };
    let updates = since(&all);
    assert_eq!(grid.get(&updates).await.0, StatusCode::NO_CONTENT);

    let gateway = grid.gateway.as_ref().expect("it runs");
    let pass_updates = gateway.pass_update_source();
    let devices = async || {
        let event = EventId(Uuid::parse_str(&event).expect("an id"));
        let (_, apple) = pass_updates(event).await.expect("news");
        let (_, devices) = apple.expect("there is an account");
        devices
            .into_iter()
            .map(|(_, push)| push)
            .collect::<Vec<_>>()
    };
    assert_eq!(devices().await, ["0123abcd"]);
    let moved = json!({"event_id": event, "starts_at": "2099-06-02T19:00:00Z", "venue": "Town hall, New York"});
    let (status, rules) = grid.post("/v1/sales/move", host(), moved).await;
    assert_eq!(status, StatusCode::OK, "{rules}");
    let (status, changed) = grid.get(&updates).await;
    assert_eq!(
        (status, &changed["serialNumbers"]),
        (StatusCode::OK, &json!([serial]))
    );
    assert_eq!(grid.get(&since(&changed)).await.0, StatusCode::NO_CONTENT);

    let latest = grid.url(&format!("/passes/v1/passes/{PASS_TYPE}/{serial}"));
    let request = grid.http.get(latest).header("authorization", &auth);
    let now = pass_json(request.send().await.expect("an answer")).await;
    assert!(now.to_string().contains("Town hall, New York"), "{now}");
    assert_eq!(now["barcodes"], pass["barcodes"], "the same ticket");

    let login = [("authorization", auth.as_str())];
    let dropped = grid.call(Method::DELETE, &registration, None, &login, None);
    assert_eq!(dropped.await.0, StatusCode::OK);
    assert!(devices().await.is_empty());
    grid.stop().await;
}
