//! A guest in a distant time zone, with a right-to-left name, buys seats, returns by the emailed link, and is checked in. The grid
//! is [deployed](crate::pages::deployed) behind a proxy.

use serde_json::json;

use super::tickets::{MAIL, address_transfer, click, fill, go_to_pay, mail, press};
use crate::pages::accounts::login::{offer, token};
use crate::pages::deployed::{SITE, deploy, logged_in};
use crate::pages::{
    Browser, Grid, PHONE, Page, assert_usable, await_event_page, has_text, in_hours, shows,
};
use crate::support::browser::save_artifact;
use crate::support::{text, wait_for};

const NAME: &str = "نجيب محفوظ";

/// Opens a page as a guest without an account.
async fn guest(browser: &Browser) -> Page {
    let mut page = browser.page(&format!("{SITE}/login"), PHONE).await;
    page.set_time_zone("Asia/Tokyo").await;
    page.until("!document.getElementById('guest-part').hidden")
        .await;
    assert_usable(&mut page).await;
    click(&mut page, "#guest").await;
    page.until("location.pathname === '/'").await;
    page
}

/// The paths that the page has fetched more than once. The browser itself may fetch the icon again for the manifest.
const FETCHED_TWICE: &str =
    "performance.getEntriesByType('resource').map((one) => new URL(one.name).pathname)
    .filter((path, index, all) => all.indexOf(path) < index && !path.endsWith('.svg'))";

/// Buys two seats with a login on the event's page, and closes the tab as soon as the provider has taken the payment. Returns the
/// sandbox's URL.
async fn buy_and_close(browser: &Browser, sale: &str) -> String {
    let mut page = browser.page(&format!("{SITE}{sale}"), PHONE).await;
    page.set_time_zone("Asia/Tokyo").await;
    await_event_page(&mut page).await;
    page.tab_to("seats").await;
    page.press("PageDown").await;
    for _ in 0..2 {
        page.press("Enter").await;
        page.press("ArrowRight").await;
    }
    page.until(&shows("#picked li", 2)).await;
    page.screenshot("guest-1-seats.png").await;
    assert_usable(&mut page).await;
    let loaded_at = page.eval("performance.timeOrigin").await;
    click(&mut page, "#hold").await;
    click(&mut page, "#login-dialog[open] #guest").await;
    page.until(&shows("#held li", 2)).await;
    page.until(&has_text("available", "10 of 12")).await;
    assert_eq!(page.eval("performance.timeOrigin").await, loaded_at);
    assert_eq!(page.eval(FETCHED_TWICE).await, json!([]));
    page.assert_clean();
    fill(&mut page, "buyer-name", NAME).await;
    // With the invisible characters that a copy from a right-to-left page adds.
    fill(&mut page, "buyer-mail", &format!("\u{200f}{MAIL}\u{200b}")).await;
    page.screenshot("guest-2-held.png").await;
    go_to_pay(&mut page, "#confirm").await;
    let sandbox = page.eval("location.origin").await;
    click(&mut page, "button[value=pay]").await;
    page.until("document.querySelector('a.button')").await;
    page.close().await;
    text(&sandbox).to_owned()
}

/// Checks the printable page that the visitor's button saves.
async fn print(page: &mut Page) {
    page.eval("URL.createObjectURL = (saved) => { globalThis.saved = saved; return '#'; }")
        .await;
    press(page, "PDF").await;
    page.until("globalThis.saved").await;
    let data = "new Promise((done) => { const reader = new FileReader(); reader.onload = () => done(reader.result.split(',')[1]);
                reader.readAsDataURL(globalThis.saved); })";
    let data = page.eval(data).await;
    assert!(text(&data).starts_with("JVBERi0"), "a PDF");
    save_artifact("guest-5-ticket.pdf", text(&data));
}

/// Follows the emailed link on a phone that has never visited the site.
async fn follow_emailed_link(browser: &Browser, link: &str) -> Page {
    let mut phone = browser.page("about:blank", PHONE).await;
    phone.set_time_zone("Asia/Tokyo").await;
    phone.eval(&format!("location.assign({link:?})")).await;
    phone.until("location.pathname === '/orders'").await;
    phone.until(&shows("ul.tickets > li", 2)).await;
    phone.until("[...document.querySelectorAll('ul.tickets img')].every(one => one.complete && !one.hidden)").await;
    phone
        .until("document.getElementById('events').textContent.includes('your time')")
        .await;
    phone.screenshot("guest-3-tickets.png").await;
    assert_usable(&mut phone).await;
    phone
}

/// Transfers one of the two tickets to a friend, which requires a code.
async fn transfer_ticket(phone: &mut Page, friend: &mut Page, sandbox: &str) {
    let number = friend
        .eval("document.getElementById('number').textContent")
        .await;
    let before = mail(sandbox, "is your code").await;
    press(phone, "Transfer").await;
    phone
        .until("document.getElementById('access-dialog').open")
        .await;
    phone.screenshot("guest-4-code.png").await;
    let code = wait_for("another code", async || {
        let latest = mail(sandbox, "is your code").await;
        (latest["number"] != before["number"]).then(|| text(&latest["subject"])[..6].to_owned())
    })
    .await;
    fill(phone, "access-code", &code).await;
    click(phone, "#access-form button[value=yes]").await;
    address_transfer(phone, text(&number)).await;
    click(phone, "#transfer-confirm").await;
    phone.until(&shows("ul.tickets > li", 1)).await;
    friend.until(&shows("ul.tickets > li", 1)).await;
}

/// Opens the check-in page as door staff.
async fn door(browser: &Browser, grid: &Grid, event: &str) -> Page {
    let path = format!("/door/{event}");
    let mut door = logged_in(browser, &token(grid, 70, "steward"), &path, PHONE).await;
    door.until("document.getElementById('about')?.textContent")
        .await;
    door
}

/// Scans both codes, two days before the concert.
async fn check_in(door: &mut Page, guests: [&mut Page; 2]) {
    let code = "document.querySelector('ul.tickets code').textContent";
    for (count, page) in guests.into_iter().enumerate() {
        let code = page.eval(code).await;
        door.eval("document.getElementById('code').focus()").await;
        door.scan_in_italian(text(&code)).await;
        if count == 0 {
            door.until("document.getElementById('early-dialog').open")
                .await;
            door.screenshot("guest-6-early.png").await;
            click(door, "#early-dialog button[value=yes]").await;
        }
        door.until(&format!(
            "document.getElementById('let-in').textContent === '{}'",
            count + 1
        ))
        .await;
        door.until(&has_text("verdict", "Welcome")).await;
    }
    door.screenshot("guest-7-door.png").await;
    assert_usable(door).await;
}

/// A guest's ticket codes are dropped with the tab unless the guest opts to keep them. After registration, the same codes persist.
async fn register(phone: &mut Page, sandbox: &str) {
    let (code, is_stored) = (
        "document.querySelector('ul.tickets code').textContent",
        "localStorage.getItem('spacegrid.pocket') !== null",
    );
    let before = phone.eval(code).await;
    for is_wanted in [false, true] {
        assert_eq!(phone.eval(is_stored).await, is_wanted);
        click(phone, "#keep-part:not([hidden]) input").await;
    }
    click(phone, "#to-register").await;
    fill(phone, "new-mail", MAIL).await;
    click(phone, "#register").await;
    let sent = mail(sandbox, "is your login code").await;
    fill(phone, "login-code", &text(&sent["subject"])[..6]).await;
    click(phone, "#prove").await;
    phone.until(&format!("{code} === {before}")).await;
    phone.until(is_stored).await;
    phone.until(&has_text("visitor", NAME)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guest_who_closes_the_payment_tab_gets_tickets_by_email_and_both_are_checked_in() {
    let environment = [
        ("SPACEGRID_GATEWAY__IDENTITY__GUESTS_MAY_BUY", "true"),
        ("SPACEGRID_GATEWAY__IDENTITY__ACCOUNTS", "true"),
    ];
    let deployed = deploy(&["--no-database", "--demo"], &environment).await;
    let Some((_deployment, grid, browser)) = deployed else {
        return;
    };
    let made = offer(
        &grid,
        "/v1/events",
        json!({
            "name": "Oum Kalthoum at 120", "artist": "The Cairo Orchestra", "venue": "Beacon Theatre, New York", "currency": "USD",
            "starts_at": in_hours(48), "on_sale_at": in_hours(-1), "max_seats_per_buyer": 4,
            "sections": [{"name": "Orchestra", "price": "80.00", "rows": [{"name": "A", "seats": 12}]}]
        }),
    );
    let event = text(&made.await["event_id"]).to_owned();
    let sandbox = buy_and_close(&browser, &format!("/event/{event}")).await;

    let ready = mail(&sandbox, "Your tickets for Oum Kalthoum").await;
    assert_eq!(
        ready["files"].as_array().map(Vec::len),
        Some(3),
        "two printable tickets and a calendar entry: {ready}"
    );
    let words = text(&ready["text"]);
    assert!(
        words.contains("EDT") || words.contains("EST"),
        "the hall's time: {words}"
    );
    let mut links = words.split_whitespace();
    let link = links.find(|word| word.contains("/login#orders="));
    let link = link.unwrap_or_else(|| panic!("no login link in: {words}"));
    let mut phone = follow_emailed_link(&browser, link).await;
    print(&mut phone).await;

    let mut friend = guest(&browser).await;
    friend.eval("location.assign('/orders')").await;
    friend
        .until("document.getElementById('number')?.textContent")
        .await;
    transfer_ticket(&mut phone, &mut friend, &sandbox).await;

    let mut door = door(&browser, &grid, &event).await;
    check_in(&mut door, [&mut phone, &mut friend]).await;
    for page in [&phone, &friend, &door] {
        page.assert_clean();
    }

    let mut person = browser
        .page(&link.replace("#orders=", "#person="), PHONE)
        .await;
    person.until("location.pathname === '/person'").await;
    person
        .until(&format!(
            "document.getElementById('buyer-name').value === {NAME:?}"
        ))
        .await;
    assert_usable(&mut person).await;
    let mut stranger = browser.page(&link[..link.len() - 1], PHONE).await;
    stranger
        .until(&has_text("login-message", "This link is incomplete"))
        .await;
    assert_usable(&mut stranger).await;
    register(&mut phone, &sandbox).await;
    grid.stop().await;
}
