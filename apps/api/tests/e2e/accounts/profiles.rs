//! Users' profiles, through the API.

use std::time::{Duration, Instant};

use app_api::GatewayExt;
use app_rules::accounts::person::{self, Addressee, Mail, MailKind};
use app_rules::domains::{self, DomainQuery};
use app_rules::{Answer, Named, Query, UserId};
use grid::Read;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::accounts::identity_provider::{Provider, RSA, bearer, claims};
use crate::accounts::tokens::{redeem_link, user_of};
use crate::harness::{Grid, event_body, person, text};

/// The code that was sent to a new email address.
pub(crate) async fn mail_code(grid: &Grid, user: Uuid) -> String {
    code_in(grid, user, MailKind::Code).await
}

async fn code_in(grid: &Grid, user: Uuid, kind: MailKind) -> String {
    let client = grid.node.as_ref().expect("it runs").client();
    let user = UserId(user);
    let addressee = DomainQuery::Person(person::Query::Addressee {
        user,
        kind,
        about: None,
    });
    let partition = client.layout().partition_of(user.0);
    let deadline = Instant::now() + Duration::from_secs(10);
    let query = Query::Domain(Named(addressee));
    let request = client.query(partition, query, Read::Linearizable, deadline);
    let response = match request.await.expect("an answer").answer {
        Answer::Domain(Named(domains::Answer::Person(person::Answer::Addressee(response)))) => {
            response
        }
        other => panic!("{other:?}"),
    };
    let Addressee { code, .. } = response.expect("there is a new address");
    code.expect("six digits")
}

/// The unsubscribe link in an email about a user's tickets.
pub(crate) async fn unsubscribe_link(grid: &Grid, user: Uuid) -> String {
    link_in_mail(grid, user, "stop").await
}

/// The link to a page in an email to a user.
pub(crate) async fn link_in_mail(grid: &Grid, user: Uuid, page: &str) -> String {
    let gateway = grid.gateway.as_ref().expect("it runs");
    let mail = Mail::of(MailKind::TicketsReady);
    let response = gateway.mail_content_source()(UserId(user), mail, None).await;
    text(&response.expect("known").0["pages"][page])
}

#[tokio::test]
async fn an_unsubscribe_link_stops_that_kind_of_email_for_its_user() {
    let grid = Grid::start().await;
    let ann = person(1);
    let set = json!({"name": "Ann"});
    assert_eq!(
        grid.post("/v1/person/set", ann, set).await.0,
        StatusCode::OK
    );
    let link = unsubscribe_link(&grid, ann).await;
    let (status, _) = grid.call(Method::POST, &link, None, &[], None).await;
    assert_eq!(status, StatusCode::OK);
    let other = link.replace(&ann.to_string(), &person(2).to_string());
    let (status, response) = grid.call(Method::POST, &other, None, &[], None).await;
    assert_eq!(status, StatusCode::BAD_REQUEST, "{response}");
    let (_, response) = grid
        .call(Method::GET, "/v1/person", Some(ann), &[], None)
        .await;
    assert_eq!(response, json!({"name": "Ann", "muted": ["tickets"]}));

    let path = format!("/v1/person?user={ann}");
    let (status, _) = grid
        .call(Method::GET, &path, Some(person(2)), &[], None)
        .await;
    assert_eq!(status, StatusCode::FORBIDDEN);
    let manager = [("x-roles", "manager")];
    let request = grid.call(Method::GET, &path, Some(person(2)), &manager, None);
    assert_eq!(request.await.0, StatusCode::OK);
    grid.stop().await;
}

/// A request with a login.
async fn with_login(grid: &Grid, login: &str, path: &str, body: Value) -> (StatusCode, Value) {
    let auth = bearer(login);
    let auth = [("authorization", auth.as_str())];
    let (method, body) = match body {
        Value::Null => (Method::GET, None),
        body => (Method::POST, Some(body)),
    };
    grid.call(method, path, None, &auth, body).await
}

#[tokio::test]
async fn a_link_in_a_mail_shows_tickets_and_does_more_only_with_a_code() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider
        .grid(|identity| identity.guests_may_buy = true)
        .await;
    let purchase_notes = grid.gateway.as_ref().expect("it runs").purchases();
    let host = RSA.sign(&claims(person(9), &["host"]));
    let (_, made) = with_login(&grid, &host, "/v1/events", event_body(60)).await;
    let holds = format!("/v1/events/{}/holds", text(&made["event_id"]));
    let wanted = json!({"quantity": 1});

    let (_, login) = grid.call(Method::POST, "/v1/guests", None, &[], None).await;
    let guest = text(&login["access_token"]);
    let user = user_of(&guest);
    assert_eq!(
        with_login(&grid, &guest, &holds, wanted.clone()).await.0,
        StatusCode::CREATED
    );
    let profile = json!({"name": "Ann", "mail": "ann@example.com"});
    let (_, saved) = with_login(&grid, &guest, "/v1/person/set", profile).await;
    assert_eq!(saved["needs_code"], true, "{saved}");

    let link = link_in_mail(&grid, user, "orders").await;
    let (_, response) = redeem_link(&grid, &link).await;
    let holder = text(&response["access_token"]);
    for own in ["/v1/orders", "/v1/me/tickets", "/v1/me/holds", "/v1/person"] {
        assert_eq!(
            with_login(&grid, &holder, own, Value::Null).await.0,
            StatusCode::OK,
            "{own}"
        );
    }
    let takeover = json!({"name": "Eve", "mail": "eve@example.com"});
    for (path, body) in [
        (holds.as_str(), wanted.clone()),
        ("/v1/person/set", takeover),
    ] {
        let (status, refused) = with_login(&grid, &holder, path, body).await;
        assert_eq!(
            (status, &refused["data"]["reason"]),
            (StatusCode::FORBIDDEN, &json!("code_needed"))
        );
    }
    let (status, sent) = with_login(&grid, &holder, "/v1/guests/code", json!({})).await;
    assert_eq!(status, StatusCode::OK, "{sent}");
    let code = code_in(&grid, user, MailKind::AccessCode).await;
    let wrong = json!({"code": if code == "000000" { "000001" } else { "000000" }});
    let (_, refused) = with_login(&grid, &holder, "/v1/guests/login", wrong).await;
    assert_eq!(refused["code"], "wrong_code");
    let (status, verified) =
        with_login(&grid, &holder, "/v1/guests/login", json!({ "code": code })).await;
    assert_eq!(status, StatusCode::CREATED, "{verified}");
    let verified = text(&verified["access_token"]);
    assert_eq!(
        with_login(&grid, &verified, &holds, wanted).await.0,
        StatusCode::CREATED
    );

    let (status, _) = with_login(&grid, &verified, "/v1/logout", json!({})).await;
    assert_eq!(status, StatusCode::OK);
    let (status, refused) = redeem_link(&grid, &link).await;
    assert_eq!(status, StatusCode::FORBIDDEN, "{refused}");
    let later = link_in_mail(&grid, user, "orders").await;
    assert_eq!(redeem_link(&grid, &later).await.0, StatusCode::CREATED);
    grid.stop().await;
    let purchase_notes = purchase_notes();
    let refused = purchase_notes
        .iter()
        .find(|note| note.outcome == "forbidden");
    assert_eq!(
        refused.map(|note| (note.person, note.times)),
        Some((user, 1)),
        "{purchase_notes:?}"
    );
}

#[tokio::test]
async fn an_address_gets_at_most_eight_codes_an_hour_across_all_callers() {
    let grid = Grid::start().await;
    let mail = json!({"mail": "Ann@example.com"});
    let mut outcomes = Vec::new();
    for number in 0..9 {
        let request = grid.post("/v1/person/set", person(number), mail.clone());
        outcomes.push(text_of(&request.await.1["code"]));
    }
    assert!(outcomes[..8].iter().all(String::is_empty), "{outcomes:?}");
    assert_eq!(outcomes[8], "too_many_codes");
    // Erasing the profile does not reset the limit.
    grid.post("/v1/person/forget", person(0), json!({})).await;
    let (_, refused) = grid.post("/v1/person/set", person(0), mail).await;
    assert_eq!(refused["code"], "too_many_codes");
    // Login codes share the limit, whether the handle counts them or, with a tag, a separate command.
    for who in ["ann@example.com", "ann+seats@example.com"] {
        let (_, refused) = grid
            .post("/v1/accounts/code", person(0), json!({"who": who}))
            .await;
        assert_eq!(refused["code"], "too_many_codes", "{who}");
    }
    grid.stop().await;
}

fn text_of(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}
