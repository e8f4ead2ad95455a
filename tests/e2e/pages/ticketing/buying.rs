//! A buyer's selection, holds and purchases, across pages and tabs.

use serde_json::{Value, json};

use super::tickets::{click, fill};
use crate::pages::node_count;
use crate::pages::{
    Browser, DESKTOP, Grid, PHONE, Page, arena, assert_usable, await_bidding_form,
    await_event_page, await_payment_step, chromium, enter_at, go_back, has_text, in_hours, pay,
    set_up, shows,
};
use crate::support::{person, text};

#[tokio::test(flavor = "multi_thread")]
async fn chosen_seats_survive_navigation_and_every_tab_shows_the_purchase() {
    let Some((_folder, grid, browser)) = set_up() else {
        return;
    };
    let event = arena(&grid).await;
    let address = format!("{}/event/{event}", grid.gateway(0));
    let mut page = browser.page(&address, DESKTOP).await;
    await_event_page(&mut page).await;
    page.tab_to("seats").await;
    for key in ["PageDown", "Enter", "ArrowRight", "Enter"] {
        page.press(key).await;
    }
    page.until(&shows("#picked li", 2)).await;
    page.eval("document.querySelector('a.brand').click()").await;
    page.until("document.querySelector('#events a.card')").await;
    go_back(&mut page).await;
    page.until(&shows("#picked li", 2)).await;
    enter_at(&mut page, "hold").await;
    await_payment_step(&mut page).await;

    let mut other = browser.tab(&page, &address).await;
    other.until(&shows("#held li", 2)).await;
    pay(&mut page, "card-4715").await;
    other.until(&shows("#tickets li", 2)).await;
    other
        .until("document.getElementById('held-part').hidden")
        .await;
    // The not-found page links back to the site.
    let nowhere = format!("{}/nowhere", grid.gateway(0));
    let mut home = browser.tab(&page, &nowhere).await;
    home.until(&has_text("missing-title", "Page not found"))
        .await;
    assert_usable(&mut home).await;
    home.ignore_errors_for("/nowhere");
    home.eval("document.querySelector('main a').click()").await;
    home.until(&has_text("mine", "2 tickets")).await;
    home.until(&has_text("mine", "The big night")).await;
    // The browser logs an error for the first tab's connection, which it closed when the visitor left the page.
    other.assert_clean();
    home.assert_clean();
    for tab in [page, other, home] {
        tab.close().await;
    }
    buy_in_a_hall_that_changes(&grid, &browser).await;
    grid.stop().await;
}

/// An event with a standing area, a table, and a row with every kind of seat. Early birds pay 20% less, and the on-sale is months
/// away.
async fn club(grid: &Grid) -> String {
    let row = json!({"name": "A", "seats": 6, "aisles_after": ["3"], "accessible": ["1"],
                     "poor_view": ["2"], "held_back": ["6"]});
    let body = json!({
        "name": "Club night", "artist": "Everybody", "venue": "Club", "currency": "EUR",
        "starts_at": in_hours(3_000), "on_sale_at": in_hours(2_000), "max_seats_per_buyer": 12,
        "sections": [
            {"name": "Stalls", "price": "50.00", "rows": [row, {"name": "B", "seats": 2}]},
            {"name": "Gala", "price": "100.00", "rows": [{"name": "1", "seats": 4, "table": true}]},
            {"name": "Pit", "price": "25.00", "standing": true, "capacity": 500}
        ],
        "phases": [{"name": "Early bird", "until": in_hours(2_500), "off": {"percent": 20}}],
        "groups": [{"name": "Children", "off": {"percent": 50}}],
        "codes": [{"code": "FANS", "off": {"percent": 10}, "early": true}]
    });
    text(&grid.post("/v1/events", person(99), body).await["event_id"]).to_owned()
}

/// Chooses in the first list that the selector finds.
async fn choose(page: &mut Page, selector: &str, value: &str) {
    let found = format!("document.querySelector({selector:?})");
    page.until(&found).await;
    let dispatch = "dispatchEvent(new Event('change'))";
    page.eval(&format!("{found}.value = {value:?}; {found}.{dispatch}"))
        .await;
}

/// Takes a wheelchair place by keyboard, a table from the list and two standing places, with a code before the sale.
async fn hold_early(page: &mut Page) {
    page.until(&has_text("sale-state", "Not on sale yet")).await;
    page.until(&has_text("phase", "Early bird")).await;
    page.tab_to("seats").await;
    page.press("PageDown").await;
    page.until(&has_text(
        "announcer",
        "Stalls, row A, seat 1 · €40.00 · wheelchair space · available",
    ))
    .await;
    page.press("Enter").await;
    click(page, ".hall-list summary").await;
    choose(page, ".hall-list select", "Gala").await;
    click(page, ".hall-seats button").await;
    for _ in 0..2 {
        click(page, ".stepper button:last-child").await;
    }
    let chosen = "Stalls, row A, seat 1; Gala, table 1, 4 seats; Pit, 2 standing tickets";
    page.until(&has_text("next-seats", chosen)).await;
    page.until(&has_text("hold", "7 seats for €400.00")).await;
    let is_off = "document.getElementById('hold').disabled";
    assert_eq!(page.eval(is_off).await, true);
    click(page, "#price-code-part:not([hidden]) summary").await;
    fill(page, "price-code", "fans").await;
    click(page, "#price-code-use").await;
    page.until(&format!("!{is_off}")).await;
    assert_usable(page).await;
    click(page, "#hold").await;
    page.until(&has_text("offer-yes", "Reserve for €360.00"))
        .await;
    click(page, "#offer-yes").await;
    choose(page, "#held select", "Children").await;
    page.until(&has_text("total", "€342.00")).await;
    page.screenshot("hall-1-held.png").await;
    fill(page, "price-code", "").await;
    click(page, "#price-code-use").await;
    page.until(&has_text("price-code-message", "from a presale"))
        .await;
}

/// Delays the next hold request until `sendHold()`, and the next response with the buyer's holds until `deliverList()`.
async fn delay_the_hold_and_the_list_of_holds(page: &mut Page) {
    page.eval(
        "const send = WebSocket.prototype.send;
         WebSocket.prototype.send = function (text) {
           if (!text.includes('hold_seats')) return send.call(this, text);
           WebSocket.prototype.send = send;
           globalThis.sendHold = () => send.call(this, text);
         };
         const plainFetch = fetch;
         globalThis.fetch = async (address, options) => {
           if (!String(address).includes('/v1/me/holds')) return plainFetch(address, options);
           globalThis.fetch = plainFetch;
           const response = await plainFetch(address, options);
           await new Promise((resolve) => (globalThis.deliverList = resolve));
           return response;
         }; 0",
    )
    .await;
}

/// The organiser edits the hall during a purchase. The basket keeps its prices, and no seat is held at a price that was not shown.
async fn buy_in_a_hall_that_changes(grid: &Grid, browser: &Browser) {
    let event = club(grid).await;
    let edit = async |call: &str, mut body: Value| {
        body["event_id"] = json!(event);
        let path = format!("/v1/shows/{call}");
        grid.post(&path, person(99), body).await;
    };
    let address = format!("{}/event/{event}", grid.gateway(0));
    let mut page = browser.page(&address, PHONE).await;
    await_event_page(&mut page).await;
    hold_early(&mut page).await;
    edit(
        "edit",
        json!({"name": "Late", "sale": "open", "phases": []}),
    )
    .await;
    page.until(&has_text("name", "Late")).await;
    click(&mut page, "#price-code-use").await;
    page.until(&has_text("price-code-message", "No promo code"))
        .await;
    choose(&mut page, ".hall-list select", "Stalls").await;
    click(&mut page, ".hall-seats li:nth-child(2) button").await;
    page.until(&has_text("hold", "€50.00")).await;
    // The page learns of the new name before its clock says that the sale is open.
    page.until("!document.getElementById('hold').disabled")
        .await;
    delay_the_hold_and_the_list_of_holds(&mut page).await;
    click(&mut page, "#hold").await;
    let dearer = json!({"section": "Stalls", "price": {"amount": "60.00", "currency": "EUR"}});
    let added = json!({"name": "Box", "price": "80.00", "rows": [{"name": "A", "seats": 2}]});
    edit("hall", json!({"changes": [dearer], "add": [added]})).await;
    page.until("globalThis.sendHold && globalThis.deliverList")
        .await;
    page.eval("sendHold()").await;
    page.until(&has_text("offer-text", "€60.00 in total instead of €50.00"))
        .await;
    click(&mut page, "#offer-yes").await;
    page.until(&has_text("total", "€440.00")).await;
    // The list was read before the new hold existed, and must not replace it.
    page.eval("deliverList()").await;
    page.until(&has_text("available", "505 of 514")).await;
    page.until(&has_text("held", "wheelchair space€20.00"))
        .await;
    assert_eq!(page.eval(&has_text("total", "€440.00")).await, true);

    let row =
        json!({"section": "Stalls", "row": "A", "seats": ["1", "2"], "seat_use": "taken_out"});
    edit("hall", json!({"changes": [row]})).await;
    page.until(&has_text(
        "taken-out",
        "had reserved: Stalls, row A, seats 1, 2",
    ))
    .await;
    page.until(&shows("#held li", 0)).await;
    page.screenshot("hall-2-taken-out.png").await;
    fill(&mut page, "quantity", "3").await;
    choose(&mut page, "#section", "Stalls").await;
    click(&mut page, "#best").await;
    page.until(&has_text("offer-title", "Sit separately?"))
        .await;
    click(&mut page, "#offer-yes").await;
    page.until(&has_text("total", "€180.00")).await;
    edit("edit", json!({"sale": "close"})).await;
    page.until(&has_text("sale-state", "Sales closed")).await;
    assert_eq!(page.eval(&shows("#held li", 3)).await, true);
    page.assert_clean();
}

/// Records the page's outgoing WebSocket messages in `globalThis.sent`.
pub(crate) async fn record_sent_messages(page: &mut Page) {
    page.eval(
        "globalThis.sent = [];
         globalThis.plainSend = WebSocket.prototype.send;
         WebSocket.prototype.send = function (text) {
           sent.push(JSON.parse(text));
           plainSend.call(this, text);
         }; 0",
    )
    .await;
}

/// Reloads the page in a language, with its text twice as large.
async fn enlarge_in(page: &mut Page, language: &str) {
    page.set_language(language).await;
    page.eval("void setTimeout(() => location.reload())").await;
    page.until(&format!("document.documentElement.lang === '{language}'"))
        .await;
    page.eval("document.documentElement.style.fontSize = '200%'")
        .await;
}

/// Holds two seats, and uses the bottom bar to reach the form and pay.
async fn pay_by_the_bar(page: &mut Page) {
    await_event_page(page).await;
    record_sent_messages(page).await;
    click(page, "#best").await;
    page.until(&shows("#held li", 2)).await;
    page.until("sent.some(one => one.type === 'follow' && one.data.hold_id)")
        .await;
    page.eval("scrollTo(0, 0)").await;
    page.until(&has_text("next", "Continue")).await;
    click(page, "#next").await;
    page.until(&has_text("next", "Order and pay")).await;
    // The form's first field is in the viewport, and its submit button is not.
    page.eval(
        "document.getElementById('buyer-name').scrollIntoView({block: 'end'}); scrollBy(0, 100)",
    )
    .await;
    page.screenshot("bar-1-beside-the-form.png").await;
    click(page, "#next").await;
    page.until("location.pathname.startsWith('/pay/')").await;
}

/// The card is declined. The seats stay held, and a link leads back to them.
async fn be_declined(page: &mut Page) {
    click(page, "button[value=decline]").await;
    click(page, "a.button").await;
    page.until("location.pathname === '/orders'").await;
    click(page, "#waiting a[href^=\"/event/\"]").await;
    page.until(&shows("#held li", 2)).await;
    page.until(&has_text("paying", "Your seats are still reserved"))
        .await;
}

/// The provider is down during a second attempt. The buyer sees the queue, also after a reload, until the page opens.
async fn wait_for_the_provider(page: &mut Page, sandbox: &str) {
    let set_outage = async |away_ms: u64| {
        let request = http_client::plain().post(format!("{sandbox}/behaviour"));
        let response = request.json(&json!({ "away_ms": away_ms })).send().await;
        assert!(response.expect("it responds").status().is_success());
    };
    set_outage(600_000).await;
    click(page, "#confirm").await;
    page.until(&has_text("paying", "Waiting for the payment page"))
        .await;
    page.eval("globalThis.isOld = true; void setTimeout(() => location.reload())")
        .await;
    page.until("!globalThis.isOld && document.getElementById('checkout-queue')?.open")
        .await;
    assert_usable(page).await;
    page.screenshot("bar-2-in-the-queue.png").await;
    set_outage(0).await;
    page.until("location.pathname.startsWith('/pay/')").await;
}

/// The host's page lists the order, and rescheduling without a change has no effect.
async fn check_host_page(host: &mut Page) {
    click(host, "#tab-orders").await;
    host.until(&shows("#orders-list > li", 1)).await;
    click(host, "#tab-rules").await;
    host.until("document.getElementById('new-start').value")
        .await;
    click(host, "#move button").await;
    host.until(&has_text("said", "No emails were sent")).await;
    let has_dialog = "document.querySelector('dialog.question') !== null";
    assert_eq!(host.eval(has_dialog).await, false);
}

/// The bid increments suit the piano's price.
async fn check_increments(page: &mut Page) {
    await_bidding_form(page).await;
    page.until(&has_text("quick", "€4,100.00")).await;
    enlarge_in(page, "ru").await;
    page.until(&has_text("place", "обязывающую ставку")).await;
    assert_usable(page).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_bottom_bar_pays_and_open_pages_say_that_the_event_is_cancelled() {
    let Some(program) = chromium() else {
        return;
    };
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(
        &folder.path().join("data"),
        &["--no-database", "--demo", node_count()],
    );
    let browser = Browser::start(&program);
    let event = text(&grid.ready["demo"]["event_id"]).to_owned();
    let piano = text(&grid.ready["demo"]["auctions"][0]).to_owned();
    let address = |path: String| format!("{}/{path}", grid.gateway(0));
    let rates = grid.get("/v1/rates", person(1)).await;
    assert!(rates["rates"]["USD"].is_string(), "{rates}");
    let mut bidder = browser
        .page(&address(format!("auction/{piano}")), PHONE)
        .await;
    check_increments(&mut bidder).await;
    bidder.close().await;

    let mut buyer = browser
        .page(&address(format!("event/{event}")), PHONE)
        .await;
    pay_by_the_bar(&mut buyer).await;
    let sandbox = buyer.eval("location.origin").await;
    be_declined(&mut buyer).await;
    wait_for_the_provider(&mut buyer, text(&sandbox)).await;
    be_declined(&mut buyer).await;
    enlarge_in(&mut buyer, "de").await;
    buyer
        .until(&has_text("confirm", "Zahlungspflichtig bestellen"))
        .await;
    buyer.until(&has_text("next-total", "2 Plätze")).await;
    assert_usable(&mut buyer).await;

    let mut host = browser.page(&address(format!("sale/{event}")), PHONE).await;
    check_host_page(&mut host).await;
    let moved = json!({"event_id": event, "starts_at": in_hours(100), "venue": "City Hall"});
    grid.run(&["call", "move_event", "--with", &moved.to_string()])
        .done();
    buyer.until(&has_text("place", "City Hall")).await;
    let mut door = browser.page(&address(format!("door/{event}")), PHONE).await;
    door.until(&has_text("about", "City Hall")).await;
    let cancel = json!({"event_id": event, "reason": "No voice."}).to_string();
    grid.run(&["call", "cancel_event", "--with", &cancel])
        .done();
    host.until(&has_text("cancelled", "This event is cancelled. No voice."))
        .await;
    buyer
        .until(&has_text("missing", "abgesagt. No voice."))
        .await;
    door.until("!document.getElementById('cancelled').hidden")
        .await;
    let is_offered = "document.getElementById('confirm').checkVisibility()";
    assert_eq!(buyer.eval(is_offered).await, false);
    grid.stop().await;
}
