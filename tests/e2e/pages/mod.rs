//! The web pages in a real browser, at phone and desktop widths. Without a browser these tests are reported as skipped.

pub(crate) mod accounts;
pub(crate) mod auctions;
pub(crate) mod console;
mod deployed;
mod desk;
mod languages;
pub(crate) mod payments;
pub(crate) mod ticketing;

use std::path::Path;
use std::time::Instant;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::browser::{Browser, Page, chromium};
use crate::support::{Grid, person, short_or_full, sigkill, sold, text, wait_for};

const PHONE: (u32, u32) = (360, 800);
const DESKTOP: (u32, u32) = (1_280, 800);

/// The size of the grid for a test that is about pages and not about failover. Each node applies every command.
fn node_count() -> &'static str {
    short_or_full("--nodes=1", "--nodes=3")
}

fn in_hours(hours: i64) -> String {
    let at = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(hours);
    at.to_string()
}

async fn auction(grid: &Grid) -> String {
    auction_until(grid, &in_hours(1)).await
}

async fn auction_until(grid: &Grid, end_time: &str) -> String {
    let body = json!({
        "item": {"name": "Guitar", "description": "Played once, by nobody famous", "category": "music"},
        "title": "A guitar", "category": "music", "currency": "EUR",
        "starting_price": "100.00", "increment": "1.00",
        "start_time": in_hours(0), "end_time": end_time, "withdrawal": "while_open",
        "soft_close": {"window_s": 60, "extend_s": 120}
    });
    let made = grid.post("/v1/auctions", person(99), body).await;
    let id = text(&made["auction_id"]).to_owned();
    let path = format!("/v1/auctions/{id}");
    wait_for("the auction is open", async || {
        let shown = grid.get(&path, person(99)).await;
        (shown["status"] == "open").then_some(())
    })
    .await;
    id
}

/// 20,000 seats in 40 sections of 20 rows of 25.
async fn arena(grid: &Grid) -> String {
    let rows: Vec<Value> = (1..=20)
        .map(|row| json!({"name": row.to_string(), "seats": 25}))
        .collect();
    let sections: Vec<Value> = (1..=40)
        .map(|number| json!({"name": format!("Block {number}"), "price": "45.00", "rows": rows}))
        .collect();
    let body = json!({
        "name": "The big night", "artist": "Everybody", "venue": "Arena", "currency": "EUR",
        "starts_at": in_hours(48), "on_sale_at": in_hours(-1), "max_seats_per_buyer": 8,
        "sections": sections
    });
    let made = grid.post("/v1/events", person(99), body).await;
    assert_eq!(made["seats"], 20_000);
    text(&made["event_id"]).to_owned()
}

/// Checks basic accessibility: no element is wider than the screen, every field has a label, and every button has a name.
async fn assert_usable(page: &mut Page) {
    // A mobile browser widens its viewport to fit oversized content, so compare with the screen's width.
    let width = page.eval("document.documentElement.scrollWidth").await;
    assert!(
        width.as_u64() <= Some(page.width()),
        "the page is wider than the screen: {width}"
    );
    let unnamed = "[...document.querySelectorAll('input, select')].filter(field => field.labels.length === 0)
        .concat([...document.querySelectorAll('button, a')].filter(one => !one.innerText && !one.textContent.trim()
            && !one.ariaLabel)).map(one => one.outerHTML)";
    assert_eq!(
        page.eval(unnamed).await,
        json!([]),
        "controls without an accessible name"
    );
}

/// A data folder, a grid and a browser. `None` if the machine has no browser.
fn set_up() -> Option<(TempDir, Grid, Browser)> {
    set_up_with(node_count())
}

/// Like `set_up` with three nodes, for a test that needs several gateways or kills one.
fn set_up_three_nodes() -> Option<(TempDir, Grid, Browser)> {
    set_up_with("--nodes=3")
}

fn set_up_with(nodes: &str) -> Option<(TempDir, Grid, Browser)> {
    let program = chromium()?;
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(&folder.path().join("data"), &["--no-database", nodes]);
    Some((folder, grid, Browser::start(&program)))
}

/// A JavaScript condition: the element's text contains these words.
fn has_text(id: &str, words: &str) -> String {
    format!("document.getElementById('{id}').textContent.includes('{words}')")
}

/// A JavaScript condition: the page shows `count` elements that match the selector.
fn shows(selector: &str, count: usize) -> String {
    format!("document.querySelectorAll('{selector}').length === {count}")
}

async fn await_bidding_form(page: &mut Page) {
    page.until("document.getElementById('bidding').hidden === false")
        .await;
}

/// Waits until the front page shows an event.
async fn await_event_list(page: &mut Page) {
    page.until("document.querySelector('#events a.card')").await;
}

/// Waits until an event's page has loaded completely.
async fn await_event_page(page: &mut Page) {
    page.until("document.querySelector('main.sale')?.getAttribute('aria-busy') === 'false'")
        .await;
}

/// Navigates back after a timeout, because the navigation could otherwise overtake the response to `eval`.
async fn go_back(page: &mut Page) {
    page.eval("void setTimeout(() => history.back())").await;
}

/// Goes to a field or button by keyboard alone and presses Enter there.
async fn enter_at(page: &mut Page, id: &str) {
    page.tab_to(id).await;
    page.press("Enter").await;
}

/// Bids the minimum amount.
async fn bid(page: &mut Page) {
    enter_at(page, "amount").await;
}

/// Bids until the user leads. The minimum may rise while a bid is in flight.
async fn lead(page: &mut Page) {
    loop {
        bid(page).await;
        page.until("!document.getElementById('place').disabled && !document.getElementById('bid-message').hidden")
            .await;
        if page.eval(&has_text("bid-message", "is in")).await == true {
            return;
        }
    }
}

/// Waits until the seats are held and the page asks for the payment.
async fn await_payment_step(page: &mut Page) {
    page.until("document.activeElement.id === 'payment'").await;
}

/// Pays for two seats at the payment step.
async fn pay(page: &mut Page, reference: &str) {
    page.write(reference).await;
    page.press("Enter").await;
    page.until(&shows("#tickets li", 2)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bid_from_another_browser_is_on_the_screen() {
    let Some((_folder, grid, browser)) = set_up_three_nodes() else {
        return;
    };
    let id = auction(&grid).await;
    let address = |gateway: usize| format!("{}/auction/{id}", grid.gateway(gateway));
    let mut phone = browser.page(&address(0), PHONE).await;
    let mut desktop = browser.page(&address(1), DESKTOP).await;
    let price = |amount: &str| has_text("price", amount);
    let bid_status = |words: &str| has_text("standing", words);
    for page in [&mut phone, &mut desktop] {
        page.until(&price("100.00")).await;
        await_bidding_form(page).await;
        assert_usable(page).await;
    }
    bid(&mut phone).await;
    phone.until(&bid_status("You lead")).await;
    let before = Instant::now();
    lead(&mut desktop).await;
    phone.until(&price("101.00")).await;
    println!(
        "from the key in one browser to the price in the other: {} ms",
        before.elapsed().as_millis()
    );
    phone.until(&bid_status("outbid")).await;
    desktop.until(&price("101.00")).await;
    desktop.until(&bid_status("You lead")).await;
    // The bid is too low, and the error states the minimum.
    phone
        .eval("document.getElementById('amount').value = '50'")
        .await;
    bid(&mut phone).await;
    phone.until(&has_text("bid-message", "102.00")).await;
    phone.screenshot("auction-phone.png").await;
    desktop.screenshot("auction-desktop.png").await;
    let path = format!("/v1/auctions/{id}/close");
    grid.post(&path, person(99), json!({})).await;
    desktop.until(&bid_status("You won at")).await;
    phone.until(&bid_status("You did not win")).await;
    phone.assert_clean();
    grid.stop().await;
}

/// From the front page to the tickets without a mouse.
async fn buy(grid: &Grid, browser: &Browser, size: (u32, u32), name: &str) {
    let mut page = browser.page(grid.gateway(0), size).await;
    await_event_list(&mut page).await;
    assert_usable(&mut page).await;
    page.screenshot(&format!("home-{name}.png")).await;
    page.tab_to("query").await;
    page.write("big night").await;
    page.press("Enter").await;
    page.until("location.search.includes('big')").await;
    page.until("document.getElementById('events').getAttribute('aria-busy') === 'false'")
        .await;
    for _ in 0..2 {
        page.press("Tab").await;
    }
    page.until("document.activeElement.matches('#events a.card')")
        .await;
    page.press("Enter").await;
    await_event_page(&mut page).await;
    page.until(&has_text("available", "000 seats available"))
        .await;
    assert_usable(&mut page).await;
    page.screenshot(&format!("event-{name}.png")).await;
    page.tab_to("seats").await;
    for key in ["PageDown", "ArrowDown", "Enter", "ArrowRight", "Enter"] {
        page.press(key).await;
    }
    page.until(&shows("#picked li", 2)).await;
    page.screenshot(&format!("event-{name}-chosen.png")).await;
    enter_at(&mut page, "hold").await;
    await_payment_step(&mut page).await;
    page.until("/^0[45]:/.test(document.getElementById('hold-clock').textContent)")
        .await;
    assert_usable(&mut page).await;
    pay(&mut page, "card-4711").await;
    page.screenshot(&format!("event-{name}-bought.png")).await;
    // They are still there after a reload: they come from the grid.
    page.eval("location.reload()").await;
    page.until(&shows("#tickets code", 2)).await;
    page.assert_clean();
}

/// The page's requests so far: their number, and the bytes transferred.
const LOADED: &str = "(() => {
    const all = ['navigation', 'resource'].flatMap((kind) => performance.getEntriesByType(kind));
    const sent = all.map((one) => one.transferSize).filter((bytes) => bytes > 0);
    return [sent.length, sent.reduce((sum, bytes) => sum + bytes, 0)];
})()";

#[tokio::test(flavor = "multi_thread")]
async fn seats_are_bought_with_the_keyboard_alone() {
    let Some((_folder, grid, browser)) = set_up() else {
        return;
    };
    let event = arena(&grid).await;
    let mut watcher = browser
        .page(&format!("{}/event/{event}", grid.last_gateway()), DESKTOP)
        .await;
    let free = |count: &str| {
        format!("document.getElementById('available').textContent.startsWith('{count}')")
    };
    watcher.until(&free("20,000")).await;
    let loaded = watcher.eval(LOADED).await;
    let (requests, bytes) = (loaded[0].as_u64(), loaded[1].as_u64());
    println!("a seat map of 20,000 seats: {requests:?} requests, {bytes:?} bytes");
    // The WebSocket comes on top, with a snapshot of at most a byte for three seats.
    assert!(requests <= Some(10) && bytes <= Some(82_000), "{loaded}");
    buy(&grid, &browser, PHONE, "phone").await;
    watcher.until(&free("19,998")).await;
    buy_on_desktop(&grid, &browser).await;
    watcher.until(&free("19,996")).await;
    let shown = grid.get(&format!("/v1/events/{event}"), person(1)).await;
    assert_eq!(sold(&shown), 4);
    watcher.assert_clean();
    grid.stop().await;
}

/// Buys the best available seats, without the seat map.
async fn buy_on_desktop(grid: &Grid, browser: &Browser) {
    let mut page = browser.page(grid.last_gateway(), DESKTOP).await;
    await_event_list(&mut page).await;
    page.screenshot("home-desktop.png").await;
    page.eval("document.querySelector('#events a.card').click()")
        .await;
    await_event_page(&mut page).await;
    assert_usable(&mut page).await;
    page.screenshot("event-desktop.png").await;
    enter_at(&mut page, "quantity").await;
    await_payment_step(&mut page).await;
    page.screenshot("event-desktop-held.png").await;
    pay(&mut page, "card-4712").await;
    page.assert_clean();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_whose_gateway_dies_reconnects_and_misses_no_bid() {
    let Some((_folder, grid, browser)) = set_up_three_nodes() else {
        return;
    };
    let id = auction(&grid).await;
    let mut page = browser
        .page(&format!("{}/auction/{id}", grid.gateway(0)), PHONE)
        .await;
    await_bidding_form(&mut page).await;
    // Record whether the connection banner appears, however briefly.
    page.eval(
        "globalThis.bannerSeen = false;
         new MutationObserver(() => { globalThis.bannerSeen ||= !document.getElementById('connection').hidden; })
            .observe(document.getElementById('connection'), {attributes: true})",
    )
    .await;
    sigkill(grid.node_pid(1));
    let path = format!("/v1/auctions/{id}/bids");
    for (bidder, amount) in [(1, "100.00"), (2, "110.00")] {
        wait_for("the bid is in", async || {
            let body = json!({"amount": amount});
            let (status, answer) = grid
                .call(1, reqwest::Method::POST, &path, person(bidder), body)
                .await;
            (status == 201 || answer["code"] == "own_bid_leads").then_some(())
        })
        .await;
    }
    page.until(&has_text("price", "110.00")).await;
    page.until(&shows("#history li", 2)).await;
    page.until("document.getElementById('connection').hidden")
        .await;
    assert_eq!(page.eval("globalThis.bannerSeen").await, true);
    page.screenshot("auction-phone-back.png").await;
    grid.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_client_file_sells_and_bids_in_a_browser() {
    let Some((_folder, grid, browser)) = set_up() else {
        return;
    };
    let (auction, event) = (auction(&grid).await, arena(&grid).await);
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/e2e/pages/client.js");
    let script = std::fs::read_to_string(script).expect("a script");
    let mut page = browser.page(grid.gateway(0), DESKTOP).await;
    await_event_list(&mut page).await;
    let done = page
        .eval(&format!("({script})('{auction}', '{event}')"))
        .await;
    assert_eq!(
        done,
        json!({
            "tooLow": "100.00", "isItsClass": true, "rank": 1, "again": true, "conflict": "idempotency_conflict",
            "told": ["bid_placed"], "own": true, "resumed": "replayed", "namesItsHistory": true,
            "held": 2, "tickets": 2, "taken": 1, "seatsSold": 2,
            "clockIsClose": true, "late": "DeadlineExceeded", "given_up": "Aborted", "closed": "Aborted"
        })
    );
    grid.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_client_detects_stalled_connections_sleep_and_clock_corrections() {
    let Some((_folder, grid, browser)) = set_up() else {
        return;
    };
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/e2e/pages/line.js");
    let script = std::fs::read_to_string(script).expect("a script");
    // A page without a live connection of its own.
    let address = format!("{}/login", grid.gateway(0));
    let mut page = browser.page(&address, PHONE).await;
    page.until("document.querySelector('main').getAttribute('aria-busy') === 'false'")
        .await;
    let found = page.eval(&format!("({script})()")).await;
    assert_eq!(found["quietMs"], 120_000, "an idle connection stays open");
    assert_eq!(found["wrongAfterCorrectionMs"], 0);
    assert_eq!(found["isLiveAfterCorrection"], true);
    assert!(found["noticedMs"].as_u64() <= Some(30_000), "{found}");
    assert!(found["cutMs"].as_u64() <= Some(10_000), "{found}");
    // The page shows the banner a moment after the client notices.
    let noticed_urgently_ms = found["noticedUrgentlyMs"].as_u64();
    assert!(noticed_urgently_ms <= Some(4_500), "{found}");
    assert_eq!(found["wrongAfterSleepMs"], 0);
    assert!(found["noticedAwakeMs"].as_u64() <= Some(500), "{found}");
    assert_eq!(found["isAskedWhenSeen"], 1);
    assert_eq!(found["isLiveWhenSeen"], false);
    grid.stop().await;
}
