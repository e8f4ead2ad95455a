//! A draft is visible only to its host and staff, by every query and topic.

use app_api::CALLS;
use gateway::calls::Permission;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use uuid::Uuid;

use super::orders::host;
use crate::harness::{Client, Grid, person};

fn subscriptions(event: &str) -> [Value; 3] {
    [
        json!({"type": "subscribe", "event_id": event}),
        json!({"type": "subscribe", "topic": "sale_rules", "topic_id": event}),
        json!({"type": "subscribe", "topic": "show", "topic_id": event}),
    ]
}

/// Tries every public query that takes an event, the waiting room, and every topic. Returns one connection for each topic.
async fn check(grid: &Grid, event: &str, user: Uuid, is_visible: bool) -> Vec<Client> {
    let queries = CALLS.iter().filter(|call| {
        let takes_event = || {
            call.request_schema()
                .is_some_and(|schema| schema["properties"]["event_id"].is_object())
        };
        !call.is_command()
            && matches!(
                call.permission(),
                Permission::Public | Permission::PublicByDefault
            )
            && takes_event()
    });
    for path in queries
        .map(|call| call.path)
        .chain(["/v1/events/{id}/layout"])
    {
        let path = format!(
            "{}?event_id={event}",
            path.replace("{id}", event).replace("{section}", "A")
        );
        let (status, body) = grid.call(Method::GET, &path, Some(user), &[], None).await;
        assert_eq!(
            status.as_u16(),
            if is_visible { 200 } else { 404 },
            "{path}: {body}"
        );
    }
    let queue = format!("/v1/events/{event}/queue");
    let (status, body) = grid.post(&queue, user, json!({})).await;
    assert_eq!(status == StatusCode::NOT_FOUND, !is_visible, "{body}");
    let mut clients = Vec::new();
    for message in subscriptions(event) {
        let mut client = grid.connect(user).await;
        match is_visible {
            true => assert_eq!(client.request(message).await["type"], "snapshot"),
            false => drop(client.expect_error(message, "not_found").await),
        }
        clients.push(client);
    }
    clients
}

async fn expect_disconnected(clients: Vec<Client>) {
    for mut client in clients {
        let next = client.expect().await;
        assert_eq!(next["data"]["reason"], "resync", "{next}");
    }
}

#[tokio::test]
async fn queries_topics_and_previews_follow_the_drafts_rule() {
    let grid = Grid::start().await;
    let (event, stranger, clerk) = (grid.event(60).await, person(1), person(2));
    let edit = async |mut fields: Value| {
        fields["event_id"] = json!(event);
        let (status, body) = grid.post("/v1/shows/edit", host(), fields).await;
        assert_eq!(status, StatusCode::OK, "{body}");
    };
    grid.post(
        &format!("/v1/events/{event}/waiting-room"),
        host(),
        json!({"rate_per_minute": 60}),
    )
    .await;
    let public = check(&grid, &event, stranger, true).await;
    let mut hosts = check(&grid, &event, host(), true).await;
    let [.., mut resume] = subscriptions(&event);
    resume["from"] = hosts[2].request(resume.clone()).await["cursor"].take();

    edit(json!({"draft": true, "name": "Secret gig", "staff": [{"user": clerk, "may": ["counter"]}]})).await;
    expect_disconnected(public).await;
    // The clerk's requests fill the gateway's caches.
    let clerks = check(&grid, &event, clerk, true).await;
    check(&grid, &event, stranger, false).await;
    let page = grid
        .http
        .get(grid.url(&format!("/event/{event}")))
        .send()
        .await;
    assert!(
        !page
            .expect("a page")
            .text()
            .await
            .expect("HTML")
            .contains("Secret gig")
    );

    edit(json!({"name": "Gig", "staff": []})).await;
    for mut client in clerks {
        while let Some(message) = client.next().await {
            assert_ne!(message["data"]["name"], "Gig");
        }
    }
    for name in ["Secret gig", "Gig"] {
        assert_eq!(hosts[2].expect().await["data"]["name"], name);
    }

    edit(json!({"draft": false})).await;
    hosts[2].expect_type("show_changed").await;
    let mut public = check(&grid, &event, stranger, true).await;
    assert_eq!(public[2].request(resume).await["data"]["mode"], "snapshot");
    grid.stop().await;
}
