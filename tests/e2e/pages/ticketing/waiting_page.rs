//! The waiting page, as a guest on a phone uses it: from the link to the shop.

use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::tickets::{MAIL, click, fill, mail};
use crate::pages::accounts::login::{offer, set_up_in_token_mode_with};
use crate::pages::languages::{AXE, project_path, read};
use crate::pages::{PHONE, assert_usable, await_event_page, has_text, in_hours, shows};
use crate::support::browser::Page;
use crate::support::{Grid, text};

const SETTINGS: &str =
    "[gateway.identity]\nmode = 'token'\nguests_may_buy = true\n[gateway.edge]\nexempt = []\n";
const JOIN: &str = "#queue:not([hidden]) #queue-join:not([hidden])";
/// The number of requests, of new connections, and of bytes with headers.
const COSTS: &str = "(all => [all.length, all.filter(it => it.connectEnd > it.connectStart).length, all.reduce((sum, it) => sum + it.transferSize, 0)])
    ([...performance.getEntriesByType('navigation'), ...performance.getEntriesByType('resource')])";

async fn new_event(grid: &Grid, guests_per_address: u32) -> String {
    let body = json!({
        "name": "The <big> night", "artist": "Everybody", "venue": "Arena", "currency": "EUR",
        "starts_at": in_hours(48), "on_sale_at": in_hours(-1), "max_seats_per_buyer": 2, "guests_per_address": guests_per_address,
        "sections": [{"name": "Floor", "price": "20.00", "rows": [{"name": "A", "seats": 100}]}]
    });
    text(&offer(grid, "/v1/events", body).await["event_id"]).to_owned()
}

/// Returns the event's ID. Its room opens when the host opens it.
async fn event_with_room(grid: &Grid, guests_per_address: u32) -> String {
    let event = new_event(grid, guests_per_address).await;
    let room = json!({"rate_per_minute": 1, "opens_at": in_hours(1)});
    offer(grid, &format!("/v1/events/{event}/waiting-room"), room).await;
    event
}

/// Makes the page poll now, as it does when its tab becomes visible, until it says these words.
async fn await_state(page: &mut Page, words: &str) {
    let poll = "document.dispatchEvent(new Event('visibilitychange'))";
    page.until(&format!("({poll}, {})", has_text("queue-state", words)))
        .await;
}

async fn assert_accessible(page: &mut Page, screenshot: &str) {
    assert_usable(page).await;
    page.screenshot(screenshot).await;
    if !project_path(AXE).exists() {
        test_support::skip!(
            "barriers on the waiting page, because there is no axe: run ./test --all"
        );
        return;
    }
    page.eval(&read(AXE)).await;
    let check = format!(
        "({})({}, true)",
        include_str!("../barriers.js").trim_end_matches([';', '\n']),
        PHONE.0
    );
    assert_eq!(page.eval(&check).await, json!([]), "{screenshot}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guest_gets_a_place_with_few_bytes_keeps_it_in_a_new_tab_and_is_led_to_the_shop() {
    let Some((_folder, grid, browser)) = set_up_in_token_mode_with(SETTINGS, &[]) else {
        return;
    };
    let event = event_with_room(&grid, 100).await;
    let (path, link) = (
        format!("/v1/events/{event}"),
        format!("{}/event/{event}", grid.gateway(0)),
    );
    let http = http_client::plain();
    let post = async |to: &str, body: Value| -> Value {
        let sent = http
            .post(format!("{}{path}{to}", grid.gateway(0)))
            .json(&body)
            .send();
        sent.await.expect("a response").json().await.expect("JSON")
    };
    for _ in 0..20 {
        post("/place", json!({})).await;
    }
    let mut first = browser.page("about:blank", PHONE).await;
    first.set_language("ru").await;
    first.call("Page.navigate", json!({"url": link})).await;
    click(&mut first, JOIN).await;
    first.until(&has_text("own-number", "20")).await;
    let costs: [u32; 3] = serde_json::from_value(first.eval(COSTS).await).expect("three numbers");
    println!("requests, connections and bytes to a place: {costs:?}");
    assert!(
        costs[0] <= 6 && costs[1] <= 2 && costs[2] <= 30_000,
        "{costs:?}"
    );
    first.assert_clean();
    assert_accessible(&mut first, "waiting-1-early.png").await;

    // The guest's login has ended, so the new tab has only the credential.
    first.eval("delete localStorage['spacegrid.queued']").await;
    let mut page = browser.tab(&first, &link).await;
    first.close().await;
    page.until(&has_text("name", "The <big> night")).await;
    await_state(&mut page, "You are early").await;
    let run =
        async |step: &str, body| offer(&grid, &format!("{path}/waiting-room/{step}"), body).await;
    run("pause", json!({})).await;
    run("open", json!({})).await;
    await_state(&mut page, "is paused").await;
    let credential = page
        .eval(&format!(
            "JSON.parse(localStorage['spacegrid.place.{event}'])"
        ))
        .await;
    let found = post("/place/find", json!({"credential": credential})).await;
    let ahead = page
        .eval("Number(document.getElementById('ahead').textContent)")
        .await;
    assert_eq!(
        ahead, found["ahead"],
        "the page computes the rank of the draw"
    );
    run("resume", json!({})).await;
    await_state(&mut page, "You are in the queue").await;
    assert_accessible(&mut page, "waiting-2-queue.png").await;

    let edit = async |sale| {
        offer(
            &grid,
            "/v1/shows/edit",
            json!({"event_id": event, "sale": sale}),
        )
        .await
    };
    edit("close").await;
    run("rate", json!({"rate_per_minute": 60_000})).await;
    await_state(&mut page, "has stopped ticket sales").await;
    page.screenshot("waiting-3-stopped.png").await;
    edit("open").await;
    await_event_page(&mut page).await;
    page.until("!document.getElementById('pass').hidden").await;
    page.screenshot("waiting-4-shop.png").await;
    click(&mut page, "#best:enabled").await;
    page.until(&shows("#held li", 2)).await;
    page.assert_clean();

    let mut reopened = browser.tab(&page, &link).await;
    page.close().await;
    reopened.until(&shows("#held li", 2)).await;
    reopened.assert_clean();
    grid.stop().await;
}

/// A provider whose widget is one button, and which accepts only that button's response.
async fn start_captcha_provider() -> String {
    const WIDGET: &str = "globalThis.turnstile = {remove() {}, render(box, {callback}) {
        box.append(Object.assign(document.createElement('button'), {id: 'human', textContent: 'I am human', onclick: () => callback('human')}));
        return 'one'; }}; onCaptchaLoaded();";
    let script = async || ([("content-type", "text/javascript")], WIDGET);
    let verify =
        async |form: String| json!({"success": form.contains("response=human")}).to_string();
    let router = axum::Router::new().route("/api.js", axum::routing::get(script));
    let router = router.route("/siteverify", axum::routing::post(verify));
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("bound"));
    tokio::spawn(axum::serve(listener, router).into_future());
    url
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guest_solves_the_captcha_and_confirms_an_email_address_to_join() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let secret = folder.path().join("secret");
    std::fs::write(&secret, "secret").expect("written");
    let sandbox = app_providers::sandbox::start(&folder.path().join("book")).await;
    let (sandbox, provider) = (sandbox.expect("it listens"), start_captcha_provider().await);
    let settings = format!(
        "{SETTINGS}[mail]\nserver_url = '{}'\n[captcha]\nprovider = 'turnstile'\nsite_key = 'public'\nsecret_file = '{}'\n\
         verify_url = '{provider}/siteverify'\nscript_url = '{provider}/api.js'\n",
        sandbox.mail_url,
        secret.display()
    );
    let Some((_folder, grid, browser)) = set_up_in_token_mode_with(&settings, &[]) else {
        return;
    };
    let link = format!(
        "{}/event/{}",
        grid.gateway(0),
        event_with_room(&grid, 0).await
    );
    let mut page = browser.page(&link, PHONE).await;
    click(&mut page, JOIN).await;
    click(&mut page, "#human").await;
    fill(&mut page, "proof-mail", MAIL).await;
    click(&mut page, "#proof-submit").await;
    let sent = mail(&sandbox.url, "is your code").await;
    fill(&mut page, "proof-code", "000").await;
    click(&mut page, "#proof-submit").await;
    page.until("document.querySelector('dialog[open] .message.error')")
        .await;
    assert_accessible(&mut page, "waiting-5-mail.png").await;
    fill(&mut page, "proof-code", &text(&sent["subject"])[..6]).await;
    click(&mut page, "#proof-submit").await;
    await_state(&mut page, "You are early").await;
    for rejected in ["/place", "/confirm-mail"] {
        page.ignore_errors_for(rejected);
    }
    page.assert_clean();

    // Without a room, the CAPTCHA shows in the shop's login dialog, and the request for seats continues.
    let link = format!("{}/event/{}", grid.gateway(0), new_event(&grid, 1).await);
    let mut page = browser.page(&link, PHONE).await;
    click(&mut page, "#best:enabled").await;
    click(&mut page, "dialog[open] #guest").await;
    page.until("document.querySelector('dialog[open]:not(:modal) #human')")
        .await;
    page.screenshot("waiting-6-captcha.png").await;
    click(&mut page, "#human").await;
    page.until(&shows("#held li", 2)).await;
    grid.stop().await;
}
