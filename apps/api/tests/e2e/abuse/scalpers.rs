//! One person with many guest logins: the limits of an address and a mailbox, places by credential, and the CAPTCHA.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use app_api::GatewayExt as _;
use axum::extract::State;
use axum::http::StatusCode;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::Mutex;

use super::public::{CAFE_IP, EXEMPT_IP, HOME_IP, Visitor, code, public_grid};
use crate::accounts::mock_services::{MockServices, code_in, poll_until};
use crate::harness::{Grid, event_body, in_hours, person, text};

const CONFIRM: &str = "email_confirmation_needed";

fn host(grid: &Grid) -> Visitor<'_> {
    Visitor::with_role(grid, (person(1), "host"), EXEMPT_IP)
}

async fn grid_with_mail() -> Grid {
    let grid = public_grid(|_| ()).await;
    grid.gateway.as_ref().expect("it runs").enable_mail();
    grid
}

/// Returns the event's path.
async fn create_event(grid: &Grid, settings: Value, room: Option<Value>) -> String {
    let mut event = event_body(60);
    let fields = event.as_object_mut().expect("fields");
    fields.extend(settings.as_object().expect("fields").clone());
    let created = host(grid).call_ok("create_event", event).await;
    let path = format!("/v1/events/{}", text(&created["event_id"]));
    if let Some(room) = room {
        let created = host(grid)
            .post(&format!("{path}/waiting-room"), &room)
            .await;
        assert_eq!(code(&created), "", "{created}");
    }
    path
}

fn later_room() -> Option<Value> {
    Some(json!({"rate_per_minute": 60_000, "opens_at": in_hours(1)}))
}

impl Visitor<'_> {
    /// Takes a place, and continues as the new guest if the reply has a login.
    async fn take_place(&mut self, event: &str, body: Value) -> Value {
        let taken = self.post(&format!("{event}/place"), &body).await;
        if let Some(token) = taken["login"]["access_token"].as_str() {
            token.clone_into(&mut self.token);
        }
        taken
    }

    async fn hold(&self, event: &str, quantity: u32) -> String {
        let (holds, wanted) = (format!("{event}/holds"), json!({"quantity": quantity}));
        code(&self.post(&holds, &wanted).await).to_owned()
    }

    async fn confirm_mail(&self, services: &MockServices<'_>, mail: &str) {
        self.call_ok("set_person", json!({"mail": mail})).await;
        let code = code_in(&services.mail(mail, "code").await);
        self.call_ok("confirm_mail", json!({"code": code})).await;
    }
}

#[tokio::test]
async fn a_guest_beyond_the_share_of_an_address_confirms_an_email_address() {
    let grid = grid_with_mail().await;
    let services = MockServices::start(&grid, &[]).await;
    let event = create_event(&grid, json!({"guests_per_address": 1}), later_room()).await;
    let mut has_place = Vec::new();
    let mut visitors = [CAFE_IP, HOME_IP, EXEMPT_IP, EXEMPT_IP, CAFE_IP]
        .map(|address| Visitor::anonymous(&grid, address));
    for visitor in &mut visitors {
        has_place.push(visitor.take_place(&event, json!({})).await["place"].is_object());
    }
    assert_eq!(has_place, [true, true, true, true, false]);
    let late = &mut visitors[4];
    let released = late.post(&format!("{event}/queue"), &json!({})).await;
    assert_eq!(code(&released), CONFIRM);
    late.confirm_mail(&services, "ann@example.com").await;
    assert_eq!(
        late.take_place(&event, json!({})).await["place"]["number"],
        4
    );
    drop(services);
    grid.stop().await;
}

#[tokio::test]
async fn the_aliases_of_a_mailbox_share_the_seat_limit_of_confirmed_buyers() {
    let grid = public_grid(|_| ()).await;
    let mut event = event_body(60);
    event["confirmed_buyers"] = json!(true);
    assert_eq!(
        host(&grid).error_code("create_event", event).await,
        "bad_request",
        "no mail server"
    );
    grid.gateway.as_ref().expect("it runs").enable_mail();
    let services = MockServices::start(&grid, &[]).await;
    let event = create_event(&grid, json!({"confirmed_buyers": true}), None).await;
    let first = Visitor::guest(&grid, CAFE_IP).await;
    let second = Visitor::guest(&grid, EXEMPT_IP).await;
    assert_eq!(
        [first.hold(&event, 1).await, second.hold(&event, 1).await],
        [CONFIRM; 2]
    );
    first.confirm_mail(&services, "ann@example.com").await;
    second.confirm_mail(&services, "ann+more@example.com").await;
    assert_eq!(first.hold(&event, 6).await, "");
    assert_eq!(second.hold(&event, 2).await, "");
    assert_eq!(second.hold(&event, 1).await, "too_many_seats");
    drop(services);
    grid.stop().await;
}

#[tokio::test]
async fn a_credential_gives_its_place_and_nothing_else_to_a_later_login() {
    let grid = grid_with_mail().await;
    let room = Some(json!({"rate_per_minute": 60_000}));
    let event = create_event(&grid, json!({"guests_per_address": 1}), room).await;
    let mut guest = Visitor::anonymous(&grid, CAFE_IP);
    let place = guest.take_place(&event, json!({})).await["place"].take();
    let credential = json!({"credential": place["credential"]});
    let (nobody, find) = (
        Visitor::anonymous(&grid, HOME_IP),
        format!("{event}/place/find"),
    );
    let found = poll_until("the place has its turn", async || {
        let found = nobody.post(&find, &credential).await;
        (found["state"] == "admitted").then_some(found)
    })
    .await;
    assert_eq!((&found["own"], found.get("pass")), (&json!(false), None));
    let as_login = Visitor {
        token: text(&place["credential"]),
        ..nobody.clone()
    };
    assert_eq!(as_login.hold(&event, 1).await, "unauthenticated");

    let mut account = Visitor::with_role(&grid, (person(2), "bidder"), HOME_IP);
    let taken = account.take_place(&event, credential.clone()).await;
    assert_eq!(taken["place"]["number"], place["number"]);
    let wanted = json!({"quantity": 1, "pass": taken["place"]["pass"]});
    assert_eq!(
        code(&account.post(&format!("{event}/holds"), &wanted).await),
        ""
    );
    assert_eq!(
        code(&guest.take_place(&event, credential).await),
        "place_in_use"
    );
    grid.stop().await;
}

#[tokio::test]
async fn a_repeated_request_gets_the_same_guest_and_place() {
    let grid = public_grid(|_| ()).await;
    let path = create_event(&grid, json!({}), later_room()).await + "/place";
    let take = async |key: &str, address| {
        let headers = [("idempotency-key", key), ("x-forwarded-for", address)];
        grid.call(Method::POST, &path, None, &headers, Some(json!({})))
            .await
            .1
    };
    let key = "3f1c9a7e5b2d4c6e8a0f1b3d5e7c9a2b";
    let mut numbers = Vec::new();
    for address in [CAFE_IP, CAFE_IP, HOME_IP] {
        numbers.push(take(key, address).await["place"]["number"].take());
    }
    assert_eq!(numbers, [0, 0, 1]);
    assert_eq!(code(&take("1", CAFE_IP).await), "bad_request");
    grid.stop().await;
}

#[tokio::test]
async fn caches_get_the_page_and_the_marker_only_of_a_public_event() {
    let grid = public_grid(|_| ()).await;
    for (is_draft, status) in [(false, 200), (true, 404)] {
        let event = create_event(&grid, json!({"draft": is_draft}), later_room()).await;
        let get = async |path: String| {
            grid.http
                .get(grid.url(&path))
                .send()
                .await
                .expect("a response")
        };
        let page = get(event.replace("/v1/events", "/event")).await;
        let marker = get(format!("{event}/marker?read=stale")).await;
        assert_eq!(marker.status(), status);
        for response in [&page, &marker] {
            let caching = response.headers().get("cache-control");
            let is_shared = caching.is_some_and(|it| it.as_bytes().starts_with(b"public"));
            assert_eq!(is_shared, !is_draft, "{}", response.url());
        }
        let is_waiting_page = page.text().await.expect("a page").contains("to-shop");
        assert_eq!(is_waiting_page, !is_draft);
    }
    grid.stop().await;
}

#[tokio::test]
async fn the_marker_names_the_first_reason_why_the_queue_stands_still() {
    let grid = public_grid(|_| ()).await;
    let event = create_event(&grid, json!({}), later_room()).await;
    let (host, event_id) = (host(&grid), event.rsplit('/').next());
    let state = async || grid.get(&format!("{event}/marker")).await.1["state"].take();
    assert_eq!(state().await, "gathering");
    for (step, expected) in [("open", "moving"), ("pause", "paused")] {
        host.post(&format!("{event}/waiting-room/{step}"), &json!({}))
            .await;
        assert_eq!(state().await, expected);
    }
    for (name, mut body, expected) in [
        (
            "edit_event",
            json!({"on_sale_at": in_hours(2)}),
            "not_started",
        ),
        ("edit_event", json!({"sale": "by_hand"}), "not_started"),
        ("edit_event", json!({"sale": "open"}), "paused"),
        ("edit_event", json!({"sale": "close"}), "stopped"),
        ("cancel_event", json!({}), "cancelled"),
    ] {
        body["event_id"] = json!(event_id);
        host.call_ok(name, body).await;
        assert_eq!(state().await, expected);
    }
    grid.stop().await;
}

/// Accepts each response that begins with `human` once, and fails on `outage`.
async fn start_siteverify() -> String {
    let verify = async |State(used): State<Arc<Mutex<BTreeSet<String>>>>, body: String| {
        let form: BTreeMap<_, _> = form_urlencoded::parse(body.as_bytes())
            .into_owned()
            .collect();
        assert_eq!([&form["secret"], &form["remoteip"]], ["s&cret", CAFE_IP]);
        let status = match form["response"].as_str() {
            "outage" => StatusCode::BAD_GATEWAY,
            _ => StatusCode::OK,
        };
        let is_new = used.lock().await.insert(form["response"].clone());
        let success = is_new && form["response"].starts_with("human");
        (status, json!({"success": success}).to_string())
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!(
        "http://{}/siteverify",
        listener.local_addr().expect("bound")
    );
    let router = axum::Router::new().route("/siteverify", axum::routing::post(verify));
    let router = router.with_state(Arc::default());
    tokio::spawn(axum::serve(listener, router).into_future());
    url
}

#[tokio::test]
async fn a_new_guest_needs_the_captcha_and_an_outage_follows_the_setting() {
    let secret = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&secret, "s&cret\n").expect("written");
    for (when_down, in_outage) in [("admit", ""), ("refuse", "unavailable")] {
        let verify_url = start_siteverify().await;
        let grid = public_grid(|settings| settings.quotas.command_bytes.address = 1).await;
        let settings = json!({"provider": "turnstile", "site_key": "public", "secret_file": secret.path(), "verify_url": verify_url, "when_down": when_down});
        let gateway = grid.gateway.as_ref().expect("it runs");
        let captcha = serde_json::from_value(settings).expect("valid settings");
        gateway
            .configure(&app_api::Sections {
                captcha,
                ..Default::default()
            })
            .expect("usable settings");
        let place = create_event(&grid, json!({}), later_room()).await + "/place";
        let visitor = Visitor::anonymous(&grid, CAFE_IP);
        for path in [place.as_str(), "/v1/guests"] {
            let long_response = "human".repeat(1_000) + path;
            let without = visitor.post(path, &json!({})).await;
            assert_eq!(without["data"]["site_key"], "public", "{without}");
            for (response, expected) in [
                ("robot", "captcha_required"),
                (long_response.as_str(), ""),
                (long_response.as_str(), "captcha_required"),
                ("outage", in_outage),
            ] {
                let reply = visitor.post(path, &json!({"captcha": response})).await;
                assert_eq!(code(&reply), expected, "{path} with {response}");
            }
            assert_eq!(
                code(&visitor.at(EXEMPT_IP).post(path, &json!({})).await),
                ""
            );
        }
        let take = async |key: &str| {
            let request = grid.http.post(grid.url(&place));
            let request = request.header("x-forwarded-for", CAFE_IP);
            let request = request.header("idempotency-key", key.repeat(32));
            let response = request.json(&json!({"captcha": "human"})).send().await;
            let reply: Value = response.expect("a response").json().await.expect("JSON");
            (code(&reply).to_owned(), reply["place"]["number"].clone())
        };
        let first = take("a").await;
        assert!(first.1.is_u64(), "{first:?}");
        assert_eq!(take("a").await, first, "a retry");
        assert_eq!(take("b").await.0, "captcha_required", "another guest");
        grid.stop().await;
    }
}
