//! The waiting room in the shop: the pre-queue, the queue, admission, and keeping one's position.

use serde_json::{Value, json};

use crate::pages::{
    DESKTOP, PHONE, assert_usable, await_event_page, await_payment_step, enter_at, has_text,
    in_hours, pay, set_up_three_nodes, shows,
};
use crate::support::browser::Page;
use crate::support::{Grid, person, sigkill, text};

/// A small event whose waiting room opens in an hour, or when the host opens it.
async fn sale_with_a_room(grid: &Grid, room: Value) -> String {
    let body = json!({
        "name": "The small night", "artist": "Few", "venue": "Cellar", "currency": "EUR",
        "starts_at": in_hours(48), "on_sale_at": in_hours(-1), "max_seats_per_buyer": 2,
        "sections": [{"name": "Floor", "price": "20.00", "rows": [{"name": "A", "seats": 40}]}]
    });
    let made = grid.post("/v1/events", person(99), body).await;
    let event = text(&made["event_id"]).to_owned();
    let path = format!("/v1/events/{event}/waiting-room");
    grid.post(&path, person(99), room).await;
    event
}

/// Sends a waiting room command as the host, such as pause or open.
async fn host_command(grid: &Grid, event: &str, step: &str, body: Value) {
    let path = format!("/v1/events/{event}/waiting-room/{step}");
    let (status, answer) = grid
        .call(1, reqwest::Method::POST, &path, person(99), body)
        .await;
    assert_eq!(status, 200, "{answer}");
}

/// Opens the page of a visitor who has not joined the waiting room yet.
async fn arrive(page: &mut Page) {
    await_event_page(page).await;
    page.until(&has_text("queue-state", "drawn at random"))
        .await;
    assert_eq!(page.eval(&is_hidden("best-part")).await, true);
    assert_usable(page).await;
}

fn is_hidden(id: &str) -> String {
    format!("document.getElementById('{id}').hidden")
}

fn is_shown(id: &str) -> String {
    format!("!{}", is_hidden(id))
}

/// Verifies the draw on the page, and then gives the page a tampered draw.
async fn check_the_draw(page: &mut Page, event: &str, name: &str) {
    page.eval("document.querySelector('#proof > summary').click()")
        .await;
    page.until(&is_shown("draw-check")).await;
    enter_at(page, "draw-check").await;
    let fair = "The draw was fair: the order of 2 people";
    page.until(&has_text("draw-result", fair)).await;
    page.until(&has_text("draw-result", "You are on the list"))
        .await;
    page.until(&has_text("proof-note", "saw before the draw"))
        .await;
    assert_usable(page).await;
    page.screenshot(&format!("queue-{name}-draw.png")).await;
    page.eval(&format!(
        "localStorage.setItem('spacegrid.seal.{event}', JSON.stringify('0'.repeat(64)));
         globalThis.honest = fetch;
         globalThis.fetch = async (address, options) => {{
           const answer = await honest(address, options);
           if (!address.includes('/order')) {{ return answer; }}
           const list = await answer.json();
           list.items.forEach((row) => {{ row.rank = 1 - row.rank; }});
           return new Response(JSON.stringify(list));
         }}; 0"
    ))
    .await;
    enter_at(page, "draw-check").await;
    for wrong in [
        "failed verification",
        "does not match the fingerprint",
        "does not match the draw",
    ] {
        page.until(&has_text("draw-result", wrong)).await;
    }
    page.eval("globalThis.fetch = honest; 0").await;
    page.eval("document.querySelector('#proof > summary').click()")
        .await;
}

async fn number(page: &mut Page) -> Value {
    page.eval("document.getElementById('own-number').textContent")
        .await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_visitor_joins_the_pre_queue_waits_is_admitted_and_buys() {
    let Some((_folder, grid, browser)) = set_up_three_nodes() else {
        return;
    };
    let room = json!({"rate_per_minute": 60_000, "opens_at": in_hours(1)});
    let event = sale_with_a_room(&grid, room).await;
    let address = |gateway: usize| format!("{}/event/{event}?shop", grid.gateway(gateway));
    let mut phone = browser.page(&address(0), PHONE).await;
    let mut desktop = browser.page(&address(1), DESKTOP).await;
    for (page, name) in [(&mut phone, "phone"), (&mut desktop, "desktop")] {
        arrive(page).await;
        page.screenshot(&format!("queue-{name}-outside.png")).await;
        enter_at(page, "queue-join").await;
        page.until(&has_text("queue-state", "You are early")).await;
        page.until(&is_shown("opening-part")).await;
        assert_usable(page).await;
        page.screenshot(&format!("queue-{name}-early.png")).await;
    }
    // The seat map is read-only.
    phone.tab_to("seats").await;
    for key in ["PageDown", "Enter"] {
        phone.press(key).await;
    }
    phone
        .until(&has_text("announcer", "when it is your turn"))
        .await;
    assert_eq!(phone.eval(&shows("#picked li", 0)).await, true);

    host_command(&grid, &event, "pause", json!({})).await;
    host_command(&grid, &event, "open", json!({})).await;
    for (page, name) in [(&mut phone, "phone"), (&mut desktop, "desktop")] {
        page.until(&has_text("queue-state", "is paused")).await;
        page.until(&is_shown("position-part")).await;
        page.screenshot(&format!("queue-{name}-paused.png")).await;
    }
    host_command(&grid, &event, "resume", json!({})).await;
    for (page, name) in [(&mut phone, "phone"), (&mut desktop, "desktop")] {
        page.until(&has_text("queue-state", "It is your turn"))
            .await;
        page.until("/^(10:00|09:)/.test(document.getElementById('pass-clock').textContent)")
            .await;
        page.until("document.title.startsWith('Your turn!')").await;
        assert_usable(page).await;
        page.screenshot(&format!("queue-{name}-admitted.png")).await;
        check_the_draw(page, &event, name).await;
        enter_at(page, "quantity").await;
        await_payment_step(page).await;
        pay(page, "card-4713").await;
        page.until(&has_text("queue-state", "You have your tickets"))
            .await;
        page.until(&is_hidden("pass")).await;
        page.screenshot(&format!("queue-{name}-bought.png")).await;
        page.ignore_errors_for("/place/find");
        page.assert_clean();
    }
    grid.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reload_and_a_lost_gateway_keep_the_place_in_line() {
    let Some((_folder, grid, browser)) = set_up_three_nodes() else {
        return;
    };
    let room = json!({"rate_per_minute": 60_000, "opens_at": in_hours(1), "pass_seconds": 5});
    let event = sale_with_a_room(&grid, room).await;
    let join = format!("/v1/events/{event}/queue");
    for early in 0..30 {
        grid.post(&join, person(early), json!({})).await;
    }
    let address = format!("{}/event/{event}?shop", grid.gateway(0));
    let mut page = browser.page(&address, PHONE).await;
    arrive(&mut page).await;
    enter_at(&mut page, "queue-join").await;
    page.until(&has_text("queue-state", "You are early")).await;
    assert_eq!(number(&mut page).await, "30");
    grid.post(&join, person(31), json!({})).await;
    page.eval("globalThis.isOld = true; location.reload()")
        .await;
    page.until("!globalThis.isOld").await;
    page.until(&has_text("queue-state", "You are early")).await;
    assert_eq!(number(&mut page).await, "30");

    host_command(&grid, &event, "pause", json!({})).await;
    host_command(&grid, &event, "open", json!({})).await;
    page.until(&has_text("queue-state", "is paused")).await;
    sigkill(grid.node_pid(1));
    page.until(&is_shown("connection")).await;
    page.until(&is_hidden("connection")).await;
    assert_eq!(number(&mut page).await, "30");

    // On a busy machine the short turn may be over before the page shows it.
    host_command(&grid, &event, "resume", json!({})).await;
    page.until(&has_text("queue-state", "Your time ran out"))
        .await;
    assert_eq!(page.eval(&is_hidden("best-part")).await, true);
    page.screenshot("queue-phone-expired.png").await;
    host_command(&grid, &event, "pause", json!({})).await;
    enter_at(&mut page, "queue-join").await;
    page.until(&has_text("queue-state", "is paused")).await;
    assert_eq!(number(&mut page).await, "32");
    enter_at(&mut page, "queue-leave").await;
    enter_at(&mut page, "leave-sure").await;
    page.until(&has_text("queue-state", "You left")).await;
    grid.stop().await;
}
