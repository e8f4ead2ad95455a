//! What a web developer needs of deployed units: CORS, own roles, quotas, groups, listings and indexes.

use std::net::IpAddr;
use std::time::Duration;

use gateway::Mode;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use test_support::modules::COUNTER;

use crate::accounts::identity_provider::{Provider, RSA, bearer, claims, own_key};
use crate::accounts::tokens::own_token;
use crate::described::units::{deploy, settle};
use crate::harness::{ADMIN_TOKEN, Client, Grid, person, text, with_timeout};

const PAGE: &str = "https://app.example";

/// The unit `board`, whose command `save` stores its input as the state, and emits it.
pub(crate) fn board(grouped: bool, listing_role: &str) -> Vec<u8> {
    board_for("editor", grouped, listing_role)
}

pub(crate) fn board_for(role: &str, grouped: bool, listing_role: &str) -> Vec<u8> {
    let fields =
        json!({"rank": {"type": "integer"}, "by": {"type": "string"}, "text": {"type": "string"}});
    let state = json!({"type": "object", "properties": fields});
    let items = json!([
        {"kind": "command", "name": "save", "roles": [role]},
        {"kind": "watch", "name": "get", "roles": [role]},
        {"kind": "event", "name": "saved"},
        {"kind": "listing", "name": "all", "roles": [listing_role]},
        {"kind": "index", "name": "by_rank", "fields": ["rank"], "roles": ["anyone"]},
        {"kind": "index", "name": "mine", "fields": ["by", "rank"], "roles": ["user"], "own": true},
    ]);
    let entity = json!({"name": "post", "grouped": grouped, "state_version": 1, "state": state, "items": items});
    let manifest =
        json!({"name": "board", "interface": 2, "roles": ["editor"], "entities": [entity]})
            .to_string();
    let module = format!(
        r#"(module (import "spacegrid_v2" "reply" (func $reply (param i32 i32)))
            (import "spacegrid_v2" "input" (func $input (result i32)))
            (import "spacegrid_v2" "read" (func $read (param i32)))
            (import "spacegrid_v2" "put" (func $put (param i32 i32 i32 i32 i32 i32)))
            (import "spacegrid_v2" "emit" (func $emit (param i32 i32 i32 i32)))
            (memory (export "memory") 1) (data (i32.const 0) "saved") (data (i32.const 8) {manifest:?})
            (func (export "spacegrid_describe") (call $reply (i32.const 8) (i32.const {})))
            (func (export "spacegrid_call") (param i32 i32) (local $length i32)
                (br_if 0 (local.get 1))
                (local.set $length (call $input))
                (call $read (i32.const 4096))
                (call $put (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 4096) (local.get $length))
                (call $emit (i32.const 0) (i32.const 5) (i32.const 4096) (local.get $length))))"#,
        manifest.len()
    );
    wat::parse_str(module).expect("valid")
}

fn save(id: &str, input: &Value) -> Value {
    json!({"type": "unit_command", "data": {"entity": format!("board/post/{id}"), "name": "save", "input": input}})
}

/// Repeats a request while the unit's share is used up.
pub(crate) async fn admitted(client: &mut Client, request: Value) -> Value {
    with_timeout("the unit's share", async {
        loop {
            let reply = client.request(request.clone()).await;
            if reply["code"] != "overloaded" {
                assert_eq!(reply["type"], "reply", "{reply}");
                return reply["data"].clone();
            }
        }
    })
    .await
}

/// The IDs on each page of a query.
async fn pages(client: &mut Client, mut data: Value) -> Vec<Vec<String>> {
    data["entity_type"] = json!("board/post");
    let mut pages = Vec::new();
    loop {
        let page = admitted(client, json!({"type": "unit_find", "data": data})).await;
        let items = page["items"].as_array().expect("items");
        pages.push(items.iter().map(|item| text(&item["id"])).collect());
        if page["next"].is_null() {
            return pages;
        }
        data["after"] = page["next"].clone();
    }
}

async fn connect_editor(grid: &Grid) -> Client {
    let query = format!("user_id={}&unit_roles=board%3Aeditor", person(1));
    grid.try_connect(&query, &[]).await.expect("a connection")
}

async fn change(grid: &Grid, unit: &str, action: &str, body: Value) {
    let (status, started) = grid
        .admin_post(&format!("/admin/v1/units/{unit}/{action}"), body)
        .await;
    assert_eq!(status, StatusCode::OK, "{started}");
    settle(grid, unit).await;
}

#[tokio::test]
async fn pages_merge_the_partitions_and_show_only_what_the_caller_may_read() {
    let grid = Grid::without_apps(Mode::Trusted).await;
    deploy(&grid, &board(true, "editor"), "").await;
    let mut editor = connect_editor(&grid).await;
    // The first 25 share a partition, and so exceed its share of a page.
    let group = (0..25).map(|n| format!("a:{n:02}"));
    let ids: Vec<_> = group.chain((25..40).map(|n| format!("b{n}"))).collect();
    for (rank, id) in ids.iter().enumerate() {
        let post = json!({"rank": rank, "by": person(1 + rank as u128 % 2)});
        admitted(&mut editor, save(id, &post)).await;
    }
    let ranked = pages(&mut editor, json!({"name": "by_rank", "limit": 30})).await;
    assert_eq!(ranked, [&ids[..30], &ids[30..]]);
    let listed = pages(
        &mut editor,
        json!({"name": "all", "prefix": "b", "limit": 4}),
    )
    .await;
    assert_eq!(listed.concat(), ids[25..]);
    let mine = json!({"name": "mine", "above": 30, "to": 36, "reverse": true, "limit": 2, "partial": true});
    assert_eq!(
        pages(&mut editor, mine).await.concat(),
        ["b36", "b34", "b32"]
    );

    let get = async |user: u128, query: &str| {
        let path = format!("/v1/units/board/post/{query}");
        grid.call(Method::GET, &path, Some(person(user)), &[], None)
            .await
    };
    let (_, first) = get(2, "mine?from=26&limit=1").await;
    assert_eq!(
        first["items"],
        json!([{"id": "b27", "value": {"rank": 27, "by": person(2)}}])
    );
    let next = text(&first["next"]);
    for (user, query, status) in [
        (2, format!("mine?after={next}").as_str(), 200),
        (1, format!("mine?after={next}").as_str(), 400),
        (2, format!("mine?after={next}x").as_str(), 400),
        (2, format!("by_rank?after={next}").as_str(), 400),
        (2, "by_rank?equal=seven", 400),
        (2, "by_rank?equal=[1,2]", 400),
        (2, "by_rank?from=1&above=1", 400),
        (2, "by_rank?limit=0", 400),
        (2, "by_rank?rank=1", 400),
        (2, "all", 403),
        (2, "nothing", 404),
    ] {
        assert_eq!(get(user, query).await.0.as_u16(), status, "{query}");
    }
    assert_eq!(
        grid.get("/v1/units/board/post/mine").await.0,
        StatusCode::UNAUTHORIZED
    );

    for id in &ids[30..] {
        admitted(&mut editor, save(id, &json!({"text": "x".repeat(15_000)}))).await;
    }
    let long = pages(&mut editor, json!({"name": "all", "prefix": "b3"})).await;
    assert_eq!(
        long,
        [&ids[30..37], &ids[37..]],
        "a page fits into a message"
    );
    grid.stop().await;
}

#[tokio::test]
async fn a_groups_member_is_found_without_a_current_manifest() {
    let grid = Grid::without_apps(Mode::Trusted).await;
    deploy(&grid, &board(true, "anyone"), "").await;
    let mut editor = connect_editor(&grid).await;
    let topic = |kind: &str| json!({"type": kind, "topic": "unit", "entity": "board/post/a:1"});
    // The second request waits while the first finds its key.
    editor.send_text(&topic("subscribe").to_string()).await;
    editor.data(topic("unsubscribe")).await;
    assert_eq!(editor.expect().await["type"], "snapshot");
    editor.data(save("a:1", &json!({"rank": 1}))).await;
    assert_eq!(editor.request(topic("subscribe")).await["type"], "snapshot");
    editor.data(save("a:1", &json!({"rank": 2}))).await;
    assert_eq!(
        editor.expect_type("unit_event").await["data"]["data"]["rank"],
        2
    );
    editor.data(topic("unsubscribe")).await;
    let (_, stored) = grid
        .admin("/admin/v1/units/board/entity?entity=post/a:1&limit=1")
        .await;
    assert_eq!(stored["values"][""], r#"{"rank":2}"#, "{stored}");

    for (grouped, options, words) in [
        (true, "allow=data", "--allow access"),
        (true, "allow=everything", "data, tasks, api, access"),
        (
            true,
            "service=pay=https://pay.example",
            "declares no service",
        ),
        (
            true,
            "service=pay=https://me:key@pay.example",
            "without a login",
        ),
        (false, "force=true", "grouping"),
    ] {
        let request = grid
            .http
            .post(grid.url(&format!("/admin/v1/units?{options}")));
        let request = request
            .bearer_auth(ADMIN_TOKEN)
            .body(board(grouped, "editor"));
        let response = request.send().await.expect("a response");
        let problem: Value = response.json().await.expect("JSON");
        assert!(text(&problem["detail"]).contains(words), "{problem}");
    }
    let narrowed = deploy(&grid, &board(true, "editor"), "?allow=access").await;
    assert_eq!(narrowed["forced"].as_array().map(Vec::len), Some(1));

    change(&grid, "board", "remove", json!({})).await;
    deploy(&grid, &board(false, "anyone"), "").await;
    editor.data(save("a:1", &json!({"rank": 3}))).await;
    grid.stop().await;
}

#[tokio::test]
async fn a_units_role_passes_through_a_ticket_and_ends_with_a_token_that_lacks_it() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider.grid(|_| ()).await;
    deploy(&grid, &board(false, "anyone"), "").await;
    let token = |roles: &[&str]| RSA.sign(&claims(person(1), roles));
    let post = async |path: &str, token: &str| {
        let login = bearer(token);
        let headers = [("authorization", login.as_str())];
        grid.call(Method::POST, path, None, &headers, None).await
    };
    for (token, status) in [
        (own_token(&own_key(), &["board:editor"]), 200),
        (token(&["editor", "other:editor", "manager"]), 403),
    ] {
        let (found, body) = post("/v1/units/board/post/a/save", &token).await;
        assert_eq!(found.as_u16(), status, "{body}");
    }
    let (_, issued) = post("/v1/ws-tickets", &token(&["board:editor"])).await;
    let query = format!("ticket={}", text(&issued["ticket"]));
    let mut editor = grid.try_connect(&query, &[]).await.expect("a connection");
    let subscribe = json!({"type": "subscribe", "topic": "unit", "entity": "board/post/a"});
    assert_eq!(editor.request(subscribe).await["type"], "snapshot");
    let refresh = |roles: &[&str]| json!({"type": "authenticate", "token": token(roles)});
    editor
        .data(refresh(&["board:editor", "other:editor"]))
        .await;
    editor.data(save("a", &json!({"rank": 1}))).await;
    editor
        .send_text(&refresh(&["other:editor"]).to_string())
        .await;
    assert_eq!(
        editor.expect_type("goodbye").await["data"]["reason"],
        "resync"
    );
    drop(editor);
    grid.stop().await;
}

#[tokio::test]
async fn an_allowed_page_reads_responses_and_errors_within_its_units_quota() {
    let mode = Mode::Token {
        own_key: Some(own_key().public()),
    };
    let grid = Grid::in_mode(mode, |settings| {
        settings.identity.allowed_origins = vec![PAGE.to_owned()];
        settings.edge.exempt = vec!["127.0.0.1".to_owned()];
    })
    .await;
    for (method, path, origin, is_shared) in [
        (Method::OPTIONS, "/v1/ws-tickets", PAGE, true),
        (
            Method::OPTIONS,
            "/v1/ws-tickets",
            "https://other.example",
            false,
        ),
        (Method::OPTIONS, "/admin/v1/units", PAGE, false),
        (Method::GET, "/metrics", PAGE, false),
        (Method::POST, "/v1/ws-tickets", PAGE, true),
        (Method::GET, "/v1/nowhere", PAGE, true),
        (Method::GET, "/web/spacegrid.js", PAGE, true),
        (Method::GET, "/web/spacegrid.js", "null", false),
    ] {
        let request = grid
            .http
            .request(method.clone(), grid.url(path))
            .header("origin", origin)
            .header("access-control-request-method", "PATCH")
            .header("access-control-request-headers", "authorization,if-match");
        let response = request.send().await.expect("a response");
        let headers = response.headers();
        let allowed = headers
            .get("access-control-allow-origin")
            .map(|value| value.as_bytes());
        assert_eq!(
            allowed,
            is_shared.then_some(PAGE.as_bytes()),
            "{method} {path}"
        );
        assert!(!headers.contains_key("access-control-allow-credentials"));
        if is_shared || path.starts_with("/web/") {
            assert!(headers["vary"].as_bytes().ends_with(b"origin"));
        }
        if is_shared && method == Method::OPTIONS {
            assert_eq!(response.status(), StatusCode::NO_CONTENT);
            assert_eq!(
                headers["access-control-allow-headers"],
                "authorization,if-match"
            );
        }
    }

    deploy(&grid, COUNTER, "").await;
    change(&grid, "counter", "limits", json!({"quota_commands": 1})).await;
    let visitor = http_client::plain_builder().local_address(IpAddr::from([127, 0, 0, 2]));
    let (visitor, token) = (
        visitor.build().expect("a client"),
        own_token(&own_key(), &[]),
    );
    let add = async || {
        let request = visitor.post(grid.url("/v1/units/counter/counter/a/add"));
        let request = request.bearer_auth(&token).header("origin", PAGE);
        request
            .json(&json!({"amount": 1}))
            .send()
            .await
            .expect("a response")
    };
    assert_eq!(add().await.status(), StatusCode::OK);
    let exceeded = add().await;
    assert_eq!(exceeded.status(), StatusCode::TOO_MANY_REQUESTS);
    let exposed = exceeded.headers()["access-control-expose-headers"].to_str();
    assert!(exposed.expect("text").contains("retry-after"));
    assert!(
        exceeded
            .text()
            .await
            .expect("text")
            .contains("grid unit limits counter")
    );
    change(&grid, "counter", "limits", json!({"reset": true})).await;
    let mut polls = tokio::time::interval(Duration::from_millis(50));
    with_timeout("the gateway learns the new quota", async {
        while add().await.status() != StatusCode::OK {
            polls.tick().await;
        }
    })
    .await;
    grid.stop().await;
}

/// The unit `club`. Its handlers return their claims. `kick` removes the second person, and then emits an event.
fn club() -> Vec<u8> {
    let items = json!([
        {"kind": "command", "name": "kick", "roles": ["user"]},
        {"kind": "watch", "name": "get", "roles": ["user"]},
        {"kind": "event", "name": "said"},
    ]);
    let entity =
        json!({"name": "room", "state_version": 1, "state": {"type": "object"}, "items": items});
    let manifest = json!({"name": "club", "interface": 2, "entities": [entity]}).to_string();
    let module = format!(
        r#"(module (import "spacegrid_v2" "reply" (func $reply (param i32 i32)))
            (import "spacegrid_v2" "claims" (func $claims (result i32)))
            (import "spacegrid_v2" "read" (func $read (param i32)))
            (import "spacegrid_v2" "remove_subscriber" (func $remove (param i32 i32)))
            (import "spacegrid_v2" "emit" (func $emit (param i32 i32 i32 i32)))
            (memory (export "memory") 1) (data (i32.const 0) "said{}") (data (i32.const 40) {manifest:?})
            (func (export "spacegrid_describe") (call $reply (i32.const 40) (i32.const {})))
            (func (export "spacegrid_call") (param i32 i32) (local $length i32)
                (local.set $length (call $claims))
                (call $read (i32.const 4096))
                (call $reply (i32.const 4096) (local.get $length))
                (br_if 0 (local.get 1))
                (call $remove (i32.const 4) (i32.const 36))
                (call $emit (i32.const 0) (i32.const 4) (i32.const 4096) (local.get $length))))"#,
        person(2),
        manifest.len()
    );
    wat::parse_str(module).expect("valid")
}

#[test]
fn only_a_module_that_uses_a_new_import_needs_a_finished_upgrade() {
    let import = |file: &[u8]| {
        let (release, _) = processing_unit::units::module::prepare(file).expect("valid");
        release.program.unit_changes_import()
    };
    assert_eq!(import(&club()), Some("claims"));
    assert_eq!(import(COUNTER), None);
}

#[tokio::test]
async fn handlers_get_the_listed_claims_and_a_removed_subscriber_gets_no_later_event() {
    let provider = Provider::start(&[RSA]).await;
    let grid = provider.grid(|_| ()).await;
    deploy(&grid, &club(), "").await;
    let token = |user: u128, team: &str| {
        let mut all = claims(person(user), &[]);
        all["team"] = json!(team);
        all["salary"] = json!(7);
        RSA.sign(&all)
    };
    let join = async |user: u128| {
        let login = bearer(&token(user, "red"));
        let headers = [("authorization", login.as_str())];
        let mut client = grid.try_connect("", &headers).await.expect("a connection");
        let subscribe = json!({"type": "subscribe", "topic": "unit", "entity": "club/room/a"});
        assert_eq!(
            client.request(subscribe).await["data"],
            json!({"team": "red"})
        );
        client
    };
    let mut host = Box::pin(join(1)).await;
    let removed = [Box::pin(join(2)).await, Box::pin(join(2)).await];
    let refresh = |team: &str| json!({"type": "authenticate", "token": token(1, team)});
    host.data(refresh("red")).await;
    let kick = json!({"type": "unit_command", "data": {"entity": "club/room/a", "name": "kick"}});
    assert_eq!(admitted(&mut host, kick).await, json!({"team": "red"}));
    assert_eq!(host.expect_type("unit_event").await["data"]["name"], "said");
    for mut client in removed {
        loop {
            let message = client.expect().await;
            assert_ne!(message["type"], "unit_event");
            if message["type"] == "goodbye" {
                assert_eq!(message["data"]["reason"], "resync");
                break;
            }
        }
    }
    host.send_text(&refresh("blue").to_string()).await;
    assert_eq!(
        host.expect_type("goodbye").await["data"]["reason"],
        "resync"
    );
    drop(host);
    grid.stop().await;
}

/// The unit `shelf`, whose handlers `pick` and `get` scan an index. The row migrations of state version 2 always fail.
fn shelf(state_version: u32) -> Vec<u8> {
    let row = json!({"type": "object", "properties": {"n": {"type": "integer"}}});
    let mut items = vec![
        json!({"kind": "command", "name": "put", "roles": ["anyone"]}),
        json!({"kind": "command", "name": "pick", "roles": ["anyone"]}),
        json!({"kind": "watch", "name": "get", "roles": ["anyone"]}),
        json!({"kind": "collection", "name": "rows", "data": row}),
        json!({"kind": "index", "name": "by_n", "collection": "rows", "fields": ["n"], "roles": ["anyone"]}),
    ];
    if state_version == 2 {
        for (name, versions) in [("up", [1, 2]), ("down", [2, 1])] {
            items.push(json!({"kind": "row_migration", "name": name, "collection": "rows", "versions": versions}));
        }
    }
    let entity = json!({"name": "bin", "state_version": state_version, "items": items});
    let manifest = json!({"name": "shelf", "interface": 2, "entities": [entity]}).to_string();
    let module = format!(
        r#"(module (import "spacegrid_v2" "reply" (func $reply (param i32 i32)))
            (import "spacegrid_v2" "put" (func $put (param i32 i32 i32 i32 i32 i32)))
            (import "spacegrid_v2" "scan_index" (func $scan (param i32 i32 i32 i32 i32 i32 i32 i32 i32 i32 i32 i32) (result i32)))
            (memory (export "memory") 1) (data (i32.const 0) "rowsby_n[]{{\"n\":1}}") (data (i32.const 20) {manifest:?})
            (func (export "spacegrid_describe") (call $reply (i32.const 20) (i32.const {})))
            (func (export "spacegrid_call") (param i32 i32)
                (if (i32.gt_u (local.get 1) (i32.const 2)) (then unreachable))
                (if (local.get 1)
                    (then (drop (call $scan (i32.const 4) (i32.const 4) (i32.const 8) (i32.const 2) {} (i32.const 9))))
                    (else (call $put (i32.const 0) (i32.const 4) (i32.const 0) (i32.const 1) (i32.const 10) (i32.const 7))))))"#,
        manifest.len(),
        "(i32.const 0) ".repeat(7)
    );
    wat::parse_str(module).expect("valid")
}

#[tokio::test]
async fn every_kind_of_call_waits_for_a_migrating_index() {
    let grid = Grid::with(|settings| settings.request_timeout_ms = 60_000).await;
    let call = |kind: &str, name: &str| json!({"type": kind, "data": {"entity": "shelf/bin/a", "name": name}});
    deploy(&grid, &shelf(1), "").await;
    let mut client = grid.connect(person(1)).await;
    client.data(call("unit_command", "put")).await;
    deploy(&grid, &shelf(2), "").await;
    let requests = [
        call("unit_command", "pick"),
        call("unit_query", "get"),
        json!({"type": "unit_find", "data": {"entity_type": "shelf/bin", "name": "by_n"}}),
        json!({"type": "subscribe", "topic": "unit", "entity": "shelf/bin/a"}),
    ];
    for mut request in requests {
        request["id"] = request["type"].clone();
        client.send_text(&request.to_string()).await;
    }
    change(&grid, "shelf", "rollback", json!({})).await;
    let mut answers = 0;
    while answers < 4 {
        let message = client.expect().await;
        assert_ne!(message["type"], "error", "{message}");
        answers += u32::from(message["id"].is_string());
    }
    drop(client);
    grid.stop().await;
}
