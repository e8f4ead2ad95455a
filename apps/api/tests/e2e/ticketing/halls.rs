//! Creating and editing halls, and the effect on buyers and subscribers.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use spacegrid_client::{Code, Error, Event, Gateways, Snapshot, Topic};
use uuid::Uuid;

use crate::accounts::mock_services::poll_until;
use crate::harness::{Client, Grid, event_body, in_hours, person, text, with_timeout};
use crate::payments::wallets::euros;
use crate::ticketing::orders::host;

/// An event of [`host`].
struct TestEvent<'a> {
    grid: &'a Grid,
    id: String,
}

impl<'a> TestEvent<'a> {
    /// The default event, with these fields overridden.
    async fn with(grid: &'a Grid, fields: Value) -> Self {
        let body = merged(event_body(60), fields);
        let (status, made) = grid.post("/v1/events", host(), body).await;
        assert_eq!(status, StatusCode::CREATED, "{made}");
        let id = text(&made["event_id"]);
        Self { grid, id }
    }

    /// The reply to a call about this event, or its rejection.
    async fn call(&self, by: Uuid, name: &str, data: Value) -> Value {
        let call = app_api::CALLS.named(name).expect("in the table");
        let data = merged(json!({"event_id": self.id}), data);
        let url = self.grid.url(call.path);
        let request = self.grid.http.request(call.method.clone(), url);
        let request = match call.is_command() {
            true => request.json(&data),
            false => request.query(&data),
        };
        let answer = request.header("x-user-id", by.to_string()).send();
        let answer = with_timeout(name, answer).await.expect("an answer");
        answer.json().await.expect("JSON")
    }

    async fn call_ok(&self, name: &str, data: Value) -> Value {
        let answer = self.call(host(), name, data).await;
        assert!(answer["code"].is_null(), "{name}: {answer}");
        answer
    }

    async fn hold(&self, buyer: u128, seat_request: Value) -> Value {
        let path = format!("/v1/events/{}/holds", self.id);
        self.grid.post(&path, person(buyer), seat_request).await.1
    }

    async fn confirm(&self, buyer: u128, hold: &Value) -> Value {
        let hold_id = text(&hold["hold_id"]);
        let path = format!("/v1/events/{}/holds/{hold_id}/confirm", self.id);
        let paid = json!({"payment_reference": "p"});
        self.grid.post(&path, person(buyer), paid).await.1
    }

    async fn get(&self, rest: &str) -> Value {
        let path = format!("/v1/events/{}{rest}", self.id);
        self.grid.get(&path).await.1
    }

    async fn add_row(&self, section: &str, row: Value) {
        let add = json!([{"name": section, "price": "50.00", "rows": [row]}]);
        self.call_ok("edit_hall", json!({ "add": add })).await;
    }

    /// Every seat's state as the grid has it.
    async fn seats(&self) -> BTreeMap<String, char> {
        let mut all = BTreeMap::new();
        for section in list(&self.get("").await["sections"]) {
            let seats = self
                .get(&format!("/seats/{}", text(&section["name"])))
                .await;
            let labels = list(&seats["labels"]).iter().map(text);
            all.extend(labels.zip(text(&seats["states"]).chars()));
        }
        all
    }

    async fn watch(&self, resume_fields: Value) -> Watcher {
        let mut client = self.grid.connect(person(50)).await;
        let subscribe = merged(
            json!({"type": "subscribe", "event_id": self.id}),
            resume_fields,
        );
        client.send_text(&subscribe.to_string()).await;
        Watcher {
            client,
            seats: BTreeMap::new(),
            snapshots: Vec::new(),
        }
    }
}

/// A subscriber that builds a seat map from the hall's layout and its updates.
struct Watcher {
    client: Client,
    seats: BTreeMap<String, char>,
    snapshots: Vec<Value>,
}

impl Watcher {
    async fn apply_next(&mut self, event: &TestEvent<'_>) {
        let message = self.client.expect().await;
        if message["type"] == "seats_changed" {
            for seat in list(&message["data"]["seats"]) {
                let known = self.seats.get_mut(&text(&seat[0]));
                let state = text(&seat[1]).remove(0);
                *known.unwrap_or_else(|| panic!("no snapshot had {seat}")) = state;
            }
        } else if message["type"] == "snapshot" {
            let layout = event.get("/layout").await;
            let received = list(&message["data"]["sections"]);
            for (section, received) in list(&layout["sections"]).iter().zip(received) {
                let labels = labels(section).into_iter();
                self.seats
                    .extend(labels.zip(text(&received["states"]).chars()));
            }
            self.snapshots.push(message);
        }
    }

    /// Applies updates until the seat map matches the grid's.
    async fn catch_up(&mut self, event: &TestEvent<'_>) {
        let seats = event.seats().await;
        while self.seats != seats {
            self.apply_next(event).await;
        }
    }
}

fn merged(mut object: Value, more: Value) -> Value {
    if let (Some(fields), Value::Object(more)) = (object.as_object_mut(), more) {
        fields.extend(more);
    }
    object
}

fn list(value: &Value) -> &[Value] {
    let list = value.as_array();
    list.unwrap_or_else(|| panic!("a list, not {value}"))
}

fn labels(section: &Value) -> Vec<String> {
    let of_row = |row: &Value| {
        let names: Vec<String> = match row["seats"].as_u64() {
            Some(count) => (1..=count).map(|seat| seat.to_string()).collect(),
            None => list(&row["seats"]).iter().map(text).collect(),
        };
        let row = format!("{}-{}", text(&section["name"]), text(&row["name"]));
        names.into_iter().map(move |seat| format!("{row}-{seat}"))
    };
    list(&section["rows"]).iter().flat_map(of_row).collect()
}

#[tokio::test]
async fn a_hall_is_sold_with_the_labels_of_its_plan() {
    let grid = Grid::start().await;
    let stalls = json!({"name": "Stalls", "price": "40.00", "rows": [
        {"name": "A", "seats": 6, "aisles_after": ["3"], "held_back": ["1"],
         "prices": [{"price": "55.00", "seats": ["6"]}]},
        {"name": "B", "seats": 4, "accessible": ["1"], "companion": ["2"], "poor_view": ["4"]}]});
    let sections = json!([
        stalls,
        {"name": "Pit", "price": "20.00", "standing": true, "capacity": 30},
        {"name": "Side-Box", "price": "90.00", "rows": [{"name": "T-1", "seats": ["a-1", "b"], "table": true}]},
    ]);
    let event = TestEvent::with(&grid, json!({ "sections": sections })).await;
    let layout = event.get("/layout").await;
    assert_eq!(layout["sections"][0], stalls);
    let standing = json!([{"name": "GA", "seats": 30, "standing": true}]);
    assert_eq!(layout["sections"][1]["rows"], standing);
    assert_eq!(event.get("/seats/Stalls").await["states"], "haaaaaaaaa");
    assert_eq!(event.get("").await["show"]["not_for_sale"], 1);

    let held_back = event.hold(1, json!({"seats": ["Stalls-A-1"]})).await;
    assert_eq!(held_back["code"], "seat_taken", "{held_back}");
    let three = event.hold(1, json!({"quantity": 3})).await;
    let beyond_the_aisle = json!(["Stalls-A-4", "Stalls-A-5", "Stalls-A-6"]);
    assert_eq!(three["seats"], beyond_the_aisle);
    assert_eq!(three["total"], euros("135.00"));
    let pair = event
        .hold(2, json!({"quantity": 2, "wheelchairs": 1}))
        .await;
    assert_eq!(pair["seats"], json!(["Stalls-B-1", "Stalls-B-2"]));
    let crowd = json!({"quantity": 8, "price": euros("20.00")});
    assert_eq!(event.hold(3, crowd).await["total"], euros("160.00"));

    let table = ["Side-Box-T\u{2010}1-a\u{2010}1", "Side-Box-T\u{2010}1-b"];
    let half = event.hold(4, json!({"seats": [table[1]]})).await;
    assert_eq!(half["code"], "whole_table", "{half}");
    let mut rust = rust_client(&grid).await;
    let event_id = event.id.parse().expect("an id");
    let refused = rust.hold_seats(event_id, &table[1..], None).await;
    assert!(
        matches!(&refused, Err(Error::Refused { code: Code::Other, detail, .. }) if *detail == half["data"]),
        "{refused:?}"
    );
    let typed = json!({"seats": ["Side-Box-T-1-a-1", "Side-Box-T-1-b"]});
    assert_eq!(event.hold(4, typed).await["seats"], json!(table));

    let row = json!({"name": "1", "seats": 2, "held_back": ["3"]});
    let wrong = json!({"sections": [{"name": "A", "price": "1.00", "rows": [row]}]});
    let wrong = merged(event_body(60), wrong);
    let (status, refused) = grid.post("/v1/events", host(), wrong).await;
    assert_eq!(status, StatusCode::BAD_REQUEST);
    assert!(text(&refused["detail"]).contains("`held_back` names `3`"));
    grid.stop().await;
}

async fn rust_client(grid: &Grid) -> spacegrid_client::Client {
    let gateways = Gateways::new([grid.url("")]).expect("an address");
    let connecting = spacegrid_client::Client::connect(gateways, person(60));
    let connected = with_timeout("connecting", connecting).await;
    connected.expect("connected")
}

#[tokio::test]
async fn layouts_and_watchers_follow_a_hall_that_is_edited() {
    let grid = Grid::start().await;
    let event = TestEvent::with(&grid, json!({})).await;
    assert_eq!(event.get("/layout").await["version"], 0);
    let mut watcher = event.watch(json!({})).await;
    watcher.catch_up(&event).await;
    let (before, first) = (watcher.seats.clone(), watcher.snapshots[0].clone());
    let mut rust = rust_client(&grid).await;
    let topic = Topic::Event(event.id.parse().expect("an id"));
    rust.subscribe(topic, None).await.expect("open");
    let sold = event.hold(1, json!({"seats": ["A-1-1"]})).await;
    event.confirm(1, &sold).await;

    let row = json!({"name": "3", "seats": 4, "held_back": ["4"]});
    event.add_row("A", row.clone()).await;
    event.hold(2, json!({"seats": ["A-3-1", "B-1-a"]})).await;
    let crowd = join_all((0..20).map(|_| event.get("/layout?version=1"))).await;
    assert!(crowd.iter().all(|got| got["sections"][0]["rows"][2] == row));
    assert_eq!(event.get("/layout?version=2").await["code"], "not_found");
    assert_eq!(event.get("/layout?version=x").await["code"], "bad_request");
    watcher.catch_up(&event).await;
    assert_eq!((watcher.seats["A-3-4"], watcher.snapshots.len()), ('h', 2));
    loop {
        let update = with_timeout("an update", rust.next_update()).await;
        if let Event::Snapshot(Snapshot::Sale(sale)) = update.expect("an update").event
            && sale.sections[0].total == 24
        {
            break;
        }
    }

    let out = json!({"section": "A", "row": "1", "seats": ["1", "2"], "seat_use": "taken_out"});
    let effect = event.call_ok("edit_hall", json!({"changes": [out]})).await;
    assert_eq!(
        (&effect["taken_out"], &effect["tickets"]),
        (&json!(2), &json!(1))
    );
    poll_until("the buyer is moved", async || {
        let office = event.call_ok("event_office", json!({})).await;
        (office["is_clearing"] != true).then_some(())
    })
    .await;
    watcher.catch_up(&event).await;
    let tickets = watcher.seats.values().filter(|state| **state == 's');
    assert_eq!((watcher.seats["A-1-1"], tickets.count()), ('h', 1));
    assert_eq!(watcher.snapshots.len(), 2, "states need no snapshot");

    let dearer = json!({"section": "B", "price": euros("25.00")});
    event
        .call_ok("edit_hall", json!({"changes": [dearer]}))
        .await;
    while watcher.snapshots.len() < 3 {
        watcher.apply_next(&event).await;
    }
    let received = &watcher.snapshots[2]["data"]["sections"][1];
    assert_eq!(received["price"], euros("25.00"));
    event.add_row("C", json!({"name": "1", "seats": 2})).await;
    assert_eq!(event.get("/seats/C").await["states"], "aa");
    assert_eq!(event.get("/layout").await["version"], 4);
    let mut resumed = event
        .watch(json!({"from": first["cursor"], "epoch": first["epoch"]}))
        .await;
    resumed.seats = before;
    resumed.catch_up(&event).await;

    // This event has had no subscriber at this gateway, so the replay must come from the grid.
    let other = TestEvent::with(&grid, json!({})).await;
    let seen = grid.http.get(grid.url(&format!("/v1/events/{}", other.id)));
    let seen = seen.send().await.expect("an answer");
    let cursor = seen.headers()["grid-position"].to_str().expect("text");
    let before = other.seats().await;
    other.add_row("A", row).await;
    other.hold(2, json!({"seats": ["A-3-1"]})).await;
    let mut resumed = other.watch(json!({ "from": cursor })).await;
    resumed.seats = before;
    resumed.catch_up(&other).await;
    grid.stop().await;
}

#[tokio::test]
async fn a_buyer_pays_only_the_price_that_they_were_shown() {
    let grid = Grid::start().await;
    let offers = json!({
        "groups": [{"name": "Children", "off": {"percent": 50}}],
        "codes": [{"code": "Friends", "off": {"amount": euros("5.00")}, "seats_max": 2}],
    });
    let event = TestEvent::with(&grid, offers).await;
    let early = event.hold(1, json!({"seats": ["A-1-1", "A-1-2"]})).await;
    let version = event.call_ok("show", json!({})).await["version"].clone();
    let dearer = json!([{"section": "A", "price": euros("60.00")}]);
    let edit = json!({"version": version, "changes": dearer});
    let effect = event.call_ok("edit_hall", edit).await;
    let second = json!({"version": version, "name": "Another"});
    let second = event.call(host(), "edit_event", second).await;
    assert_eq!(second["code"], "edited_meanwhile", "{second}");
    assert_eq!(second["data"]["version"], effect["version"]);

    let shown = json!({"seats": ["A-1-3"], "total": euros("50.00")});
    let refused = event.hold(2, shown).await;
    assert_eq!(refused["code"], "price_changed", "{refused}");
    assert_eq!(refused["data"]["total"], euros("60.00"));
    let coded = |seats: &[&str], code: &str| json!({"seats": seats, "code": code});
    let unknown = event.hold(2, coded(&["A-1-3"], "foes")).await;
    assert_eq!(unknown["code"], "code_unknown", "{unknown}");
    let friend = event.hold(2, coded(&["A-1-3"], " friends ")).await;
    assert_eq!(friend["total"], euros("55.00"), "{friend}");
    let more = event.hold(3, coded(&["A-1-4", "A-1-5"], "FRIENDS")).await;
    assert_eq!(
        (&more["code"], &more["data"]["left"]),
        (&json!("code_used_up"), &json!(1))
    );

    let child =
        json!({"hold_id": early["hold_id"], "groups": [{"seat": "A-1-2", "group": "Children"}]});
    let chosen = event.call(person(1), "choose_prices", child).await;
    assert_eq!(chosen["total"], euros("75.00"), "{chosen}");
    event.call_ok("edit_event", json!({"sale": "close"})).await;
    let late = event.hold(4, json!({"quantity": 1})).await;
    assert_eq!(late["code"], "on_sale_closed", "{late}");
    assert!(late["data"]["off_sale_at"].is_string(), "{late}");
    let sold = event.confirm(1, &chosen).await;
    let prices = list(&sold["tickets"])
        .iter()
        .map(|one| one["price"].clone());
    assert_eq!(prices.collect::<Vec<_>>(), [euros("50.00"), euros("25.00")]);

    let next = json!({"starts_at": in_hours(72)});
    let next = event.call_ok("add_date", next).await;
    assert_eq!(next["about"]["series_id"], event.id.as_str());
    let id = text(&next["event_id"]);
    let next = TestEvent { grid: &grid, id };
    let more = next.hold(3, coded(&["A-1-1", "A-1-2"], "friends")).await;
    assert_eq!(
        more["data"]["left"], 1,
        "both dates share the limit: {more}"
    );
    let third = json!({"starts_at": in_hours(96), "draft": true});
    let id = text(&next.call_ok("add_date", third).await["event_id"]);
    let third = TestEvent { grid: &grid, id };
    assert_eq!(third.get("").await["code"], "not_found");
    let unpublished = third.hold(3, coded(&["A-1-1"], "friends")).await;
    assert_eq!(unpublished["code"], "not_published", "{unpublished}");
    third.call_ok("edit_event", json!({"draft": false})).await;
    let held = third.hold(3, json!({"seats": ["A-1-1"]})).await;
    let choice = json!({"hold_id": held["hold_id"], "code": "friends"});
    let chosen = third.call(person(3), "choose_prices", choice).await;
    assert_eq!(
        chosen["total"],
        euros("55.00"),
        "the second date's seat: {chosen}"
    );
    let none = next.hold(4, coded(&["A-1-1"], "friends")).await;
    assert_eq!(none["code"], "code_used_up", "{none}");
    let over = TestEvent::with(&grid, json!({"starts_at": in_hours(-3)})).await;
    assert_eq!(
        over.hold(1, json!({"quantity": 1})).await["code"],
        "on_sale_closed"
    );
    grid.stop().await;
}

#[tokio::test]
async fn an_added_or_moved_date_keeps_the_local_time_of_its_end() {
    let grid = Grid::start().await;
    // Berlin's summer time lasts from the last Sunday of March to the last Sunday of October.
    let year = jiff::ZonedDateTime::now().year() + 2;
    let from_last_sunday = |month: i8, days: i64, time: &str| {
        let sunday = jiff::civil::date(year, month, 1)
            .nth_weekday_of_month(-1, jiff::civil::Weekday::Sunday)
            .expect("a date");
        format!("{}T{time}", sunday + jiff::Span::new().days(days))
    };
    let fields = json!({
        "time_zone": "Europe/Berlin", "starts_at": from_last_sunday(10, -8, "22:00:00+02:00"),
        "about": {"ends_at": from_last_sunday(10, -7, "05:00:00+02:00")},
    });
    let event = TestEvent::with(&grid, fields).await;
    let date = json!({"starts_at": from_last_sunday(10, -1, "22:00:00+02:00")});
    let added = event.call_ok("add_date", date).await;
    assert_eq!(
        added["about"]["ends_at"],
        from_last_sunday(10, 0, "04:00:00.000Z")
    );
    let date = json!({"starts_at": from_last_sunday(3, -1, "22:00:00+01:00")});
    event.call_ok("move_event", date).await;
    let moved = event.call_ok("show", json!({})).await;
    assert_eq!(
        moved["about"]["ends_at"],
        from_last_sunday(3, 0, "03:00:00.000Z")
    );
    grid.stop().await;
}

#[tokio::test]
async fn staff_have_only_the_rights_that_they_were_granted() {
    let grid = Grid::start().await;
    let row = json!({"name": "1", "seats": 4, "held_back": true});
    let hall = json!({"sections": [{"name": "A", "price": "30.00", "rows": [row]}]});
    let event = TestEvent::with(&grid, hall).await;
    let (clerk, editor) = (person(7), person(8));
    let staff =
        json!({"staff": [{"user": clerk, "may": ["counter"]}, {"user": editor, "may": ["edit"]}]});
    event.call_ok("edit_event", staff).await;
    let sell = json!({"wish": {"seats": ["A-1-1"]}, "way": "cash", "buyer": person(1)});
    for (who, name, data) in [
        (editor, "sell_at_counter", sell.clone()),
        (editor, "event_figures", json!({})),
        (editor, "edit_event", json!({"staff": []})),
        (editor, "cancel_event", json!({})),
        (clerk, "edit_event", json!({"name": "Mine"})),
        (clerk, "set_returns", json!({"steps": []})),
        (clerk, "add_date", json!({"starts_at": in_hours(72)})),
    ] {
        let refused = event.call(who, name, data).await;
        assert_eq!(refused["code"], "forbidden", "{name}: {refused}");
    }
    let sold = event.call(clerk, "sell_at_counter", sell.clone()).await;
    assert_eq!(sold["total"], euros("30.00"), "{sold}");
    let own = grid.call(Method::GET, "/v1/me/tickets", Some(person(1)), &[], None);
    assert_eq!(own.await.1["items"][0]["seat"], "A-1-1");
    let release = json!({"changes": [{"section": "A", "count": 1, "seat_use": "on_sale"}]});
    let released = event.call(editor, "edit_hall", release).await;
    assert_eq!(released["released"], 1, "{released}");
    assert_eq!(event.get("/seats/A").await["states"], "shha");

    event.call_ok("edit_event", json!({"staff": []})).await;
    let gone = event.call(clerk, "sell_at_counter", sell).await;
    assert_eq!(gone["code"], "forbidden", "{gone}");
    grid.stop().await;
}

#[tokio::test]
async fn a_large_hall_is_announced_before_it_is_created_or_edited() {
    let grid = Grid::start().await;
    let commands = || -> u64 {
        let status = grid.node.as_ref().expect("running").client().status();
        let replicas = status.replicas.iter();
        replicas.map(|replica| replica.remembered_commands).sum()
    };
    for (seats, entries) in [(24_999, 1), (25_000, 2)] {
        let mut body = event_body(60);
        body["sections"] =
            json!([{"name": "A", "price": "50.00", "rows": [{"name": "1", "seats": seats}]}]);
        let before = commands();
        let (_, made) = grid.post("/v1/events", person(99), body).await;
        assert_eq!(made["seats"], seats, "{made}");
        let change = json!({"section": "A", "seat_use": "held_back", "count": 3});
        let edit = json!({"event_id": made["event_id"], "changes": [change]});
        let (_, effect) = grid.post("/v1/shows/hall", person(99), edit).await;
        assert_eq!(effect["held_back"], 3, "{effect}");
        assert_eq!(commands() - before, 2 * entries);
    }
    grid.stop().await;
}
