//! An organiser's workflow: a hall from a seats.io chart goes on sale, buyers use phones, a row with sold seats is removed, the
//! counter sells, and sales are closed. The grid is [deployed](crate::pages::deployed) behind a proxy.

use serde_json::{Value, json};
use uuid::Uuid;

use super::tickets::{click, fill, go_to_pay, pay_at_provider};
use crate::pages::deployed::{deploy, issue_token, logged_in};
use crate::pages::{
    DESKTOP, Grid, PHONE, Page, assert_usable, await_event_page, has_text, in_hours, shows,
};
use crate::support::{person, text, wait_for};

const CHART: &str = include_str!("../../../../samples/club.seatsio.json");
/// Prices in the formats that users type.
const PRICES: [(&str, &str); 5] = [
    ("Floor", "19,50"),
    ("Tables", "€35"),
    ("Gallery front", "45"),
    ("Gallery", "30"),
    ("House hold", "30"),
];

/// Waits until an element exists, possibly after a navigation, and contains these words.
pub(super) async fn sees(page: &mut Page, id: &str, words: &str) {
    let there = format!("document.getElementById('{id}')");
    page.until(&format!("{there} && {}", has_text(id, words)))
        .await;
}

/// Fills in a field once the page has created it.
pub(super) async fn enter(page: &mut Page, id: &str, typed: &str) {
    page.until(&format!("document.getElementById('{id}')"))
        .await;
    fill(page, id, typed).await;
    let changed = "dispatchEvent(new Event('change', {bubbles: true}))";
    page.eval(&format!("document.getElementById('{id}').{changed}"))
        .await;
}

pub(super) async fn confirm_dialog(page: &mut Page) {
    click(page, "#question-yes").await;
    page.until("!document.querySelector('dialog.question')")
        .await;
}

/// `content` is a JavaScript expression.
async fn choose_file(page: &mut Page, id: &str, content: &str) {
    let chosen = format!(
        "(() => {{
            const [files, field] = [new DataTransfer(), document.getElementById('{id}')];
            files.items.add(new File([{content}], 'chosen'));
            field.files = files.files;
            field.dispatchEvent(new Event('change', {{bubbles: true}}));
        }})()"
    );
    page.eval(&chosen).await;
}

pub(super) async fn mail_to(sandbox: &str, address: &str, subject: &str) -> Value {
    wait_for(subject, async || {
        let mails = http_client::plain()
            .get(format!("{sandbox}/mail.json"))
            .send()
            .await;
        let mails: Vec<Value> = mails.expect("the sandbox").json().await.expect("JSON");
        let is_match =
            |mail: &Value| mail["to"] == address && text(&mail["subject"]).contains(subject);
        mails.into_iter().find(is_match)
    })
    .await
}

/// Returns the event's ID.
pub(super) async fn the_event_is_made(host: &mut Page) -> String {
    let begins = in_hours(24 * 90);
    let details = [
        ("field-name", "Midnight at the club"),
        ("field-venue", "Kellerclub, Hamburg"),
        ("field-zone", "Europe/Berlin"),
        ("field-starts", &format!("{}T20:00", &begins[..10])),
    ];
    for (id, typed) in details {
        enter(host, id, typed).await;
    }
    choose_file(host, "field-plan", &json!(CHART).to_string()).await;
    sees(host, "plan-said", "222 places").await;
    click(host, "#create-event").await;
    sees(host, "new-said", "Please fill in this field").await;
    for (category, price) in PRICES {
        let labels = "[...document.querySelectorAll('#plan-categories label')]";
        let id =
            format!("{labels}.find(one => one.textContent === 'Price for {category}').htmlFor");
        let id = host.eval(&id).await;
        enter(host, text(&id), price).await;
    }
    sees(host, "hall-preview", "€45.00").await;
    assert_usable(host).await;
    host.screenshot("organiser-1-new.png").await;
    host.eval("[1, 2].forEach(() => document.getElementById('create-event').click())")
        .await;
    sees(host, "org-stage", "Draft").await;
    sees(host, "org-about", "08:00 PM GMT+").await;
    text(&host.eval("location.pathname.split('/')[2]").await).to_owned()
}

/// Concurrent edits: a field that only the other editor changed is kept, and a conflict is shown before it is overwritten.
async fn two_edit_at_once(grid: &Grid, host: &mut Page, (user, event): (Uuid, &str)) {
    choose_file(host, "field-pictures", "new Uint8Array(50e6)").await;
    sees(host, "org-parts", "Pictures can be up to 25 MB").await;
    enter(host, "field-description", "Mine").await;
    let theirs = json!({"event_id": event, "about": {"description": "Theirs", "least_age": 18}});
    grid.post("/v1/shows/edit", user, theirs).await;
    click(host, "#details-save").await;
    sees(host, "details-theirs", "DescriptionTheirs").await;
    click(host, "#details-save").await;
    sees(host, "details-said", "Saved").await;
    // Unless the other edit's notification arrived in time, the page learnt of the conflict from a rejection.
    host.ignore_errors_for("/v1/shows/edit");
    let path = format!("/v1/shows/one?event_id={event}");
    let about = &grid.get(&path, user).await["about"];
    assert_eq!(*about, json!({"description": "Mine", "least_age": 18}));
}

async fn the_draft_is_previewed_and_published(host: &mut Page) {
    sees(host, "org-shop", "Preview").await;
    click(host, "#org-shop").await;
    await_event_page(host).await;
    sees(host, "sale-state", "Draft").await;
    sees(host, "return-policy", "Tickets cannot be returned").await;
    host.eval(
        "void setTimeout(() => location.assign(location.href.replace('/event/', '/organiser/')))",
    )
    .await;
    sees(host, "org-stage", "Draft").await;
    click(host, "#publish").await;
    confirm_dialog(host).await;
    sees(host, "org-stage", "Not on sale yet").await;
}

async fn select_in_gallery(host: &mut Page, rows: &str, seats: &str) {
    host.eval("document.getElementById('select-named').closest('details').open = true")
        .await;
    for (id, typed) in [("section", "Gallery"), ("rows", rows), ("seats", seats)] {
        enter(host, &format!("field-select-{id}"), typed).await;
    }
    click(host, "#select-named").await;
    sees(host, "hall-selection", &format!("row {rows}")).await;
}

/// Buys the best seats of the gallery, and confirms the email address. Returns the sandbox's URL.
pub(super) async fn buy(phone: &mut Page, count: usize, address: &str) -> String {
    await_event_page(phone).await;
    enter(phone, "section", "Gallery").await;
    enter(phone, "quantity", &count.to_string()).await;
    click(phone, "#best").await;
    phone.until(&shows("#held li", count)).await;
    enter(phone, "buyer-mail", address).await;
    assert_usable(phone).await;
    go_to_pay(phone, "#confirm").await;
    let sandbox = text(&phone.eval("location.origin").await).to_owned();
    pay_at_provider(phone).await;
    phone.until(&shows("ul.tickets > li", count)).await;
    sees(phone, "events", "Gallery, row A").await;
    let code = mail_to(&sandbox, address, "is your code").await;
    enter(phone, "mail-code", &text(&code["subject"])[..6]).await;
    click(phone, "#code-form button[type=submit]").await;
    phone
        .until("document.getElementById('code-form').hidden")
        .await;
    sandbox
}

async fn the_front_row_is_taken_out(host: &mut Page) {
    select_in_gallery(host, "A", "").await;
    click(host, "#seats-take-out").await;
    sees(host, "hall-effect", "Seats removed").await;
    let figures = "[...document.querySelectorAll('#hall-effect dd')].map(one => one.textContent)";
    // The affected seats, buyers and tickets, the tickets' value, and the equivalent seats that are free.
    let expected = json!(["14", "2", "5", "€225.00", "2"]);
    assert_eq!(host.eval(figures).await, expected);
    host.screenshot("organiser-2-asked.png").await;
    confirm_dialog(host).await;
    sees(host, "org-clearing", "have been reseated or refunded").await;
    assert_usable(host).await;
}

pub(super) async fn the_counter_sells(host: &mut Page) {
    click(host, "#org-run").await;
    host.until("document.getElementById('box-tabs')?.hidden === false")
        .await;
    click(host, "#tab-counter").await;
    sees(host, "counter-section", "Floor").await;
    enter(host, "counter-section", "Floor").await;
    enter(host, "counter-quantity", "2").await;
    sees(host, "counter-total", "€39.00").await;
    click(host, "#counter-sell").await;
    sees(host, "counter-done", "Floor").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_event_is_made_from_a_chart_sold_cleared_of_a_row_and_closed() {
    let Some((_deployment, mut grid, browser)) = deploy(&["--no-database", "--demo"], &[]).await
    else {
        return;
    };
    let token = issue_token(&mut grid, 99, "host");
    let mut host = logged_in(&browser, &token, "/organiser/new", DESKTOP).await;
    let event = the_event_is_made(&mut host).await;
    two_edit_at_once(&grid, &mut host, (person(99), &event)).await;
    the_draft_is_previewed_and_published(&mut host).await;
    click(&mut host, "#open-sale").await;
    confirm_dialog(&mut host).await;
    sees(&mut host, "org-stage", "On sale").await;

    // That leaves two seats as good as those of row A: room for a couple, and none for three.
    click(&mut host, "#org-tab-hall").await;
    sees(&mut host, "standing-areas", "Capacity: 150").await;
    select_in_gallery(&mut host, "B", "7-14").await;
    click(&mut host, "#seats-hold-back").await;
    sees(&mut host, "office-said", "Blocked places: 8").await;
    let shop = format!("/event/{event}");
    let mut ann = logged_in(&browser, &issue_token(&mut grid, 1, "bidder"), &shop, PHONE).await;
    let sandbox = buy(&mut ann, 2, "ann@example.com").await;
    let mut ben = logged_in(&browser, &issue_token(&mut grid, 2, "bidder"), &shop, PHONE).await;
    buy(&mut ben, 3, "ben@example.com").await;

    the_front_row_is_taken_out(&mut host).await;
    sees(&mut ann, "events", "Gallery, row B, seat 6").await;
    ann.until(&shows("ul.tickets > li", 2)).await;
    sees(&mut ben, "past", "€135.00 refunded").await;
    ben.until(&shows("ul.tickets > li", 0)).await;
    mail_to(&sandbox, "ann@example.com", "have changed").await;
    mail_to(&sandbox, "ben@example.com", "are no longer available").await;

    the_counter_sells(&mut host).await;
    click(&mut host, "#to-edit").await;
    sees(&mut host, "org-stage", "On sale").await;
    click(&mut host, "#close-sale").await;
    confirm_dialog(&mut host).await;
    sees(&mut host, "org-stage", "Sales closed").await;
    click(&mut host, "#org-back").await;
    // Of 222 places, the chart blocks 4, the host has blocked 8, and 14 are removed.
    sees(&mut host, "coming-events", "4 of 196 sold€129.00").await;
    host.until(&shows("#coming-events > li", 1)).await;
    host.screenshot("organiser-3-closed.png").await;
    for page in [&mut host, &mut ann, &mut ben] {
        assert_usable(page).await;
        page.assert_clean();
    }
    grid.stop().await;
}
