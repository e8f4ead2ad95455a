//! Logging in on the pages in mode `token`: at an identity provider, and with a pasted token.

use serde_json::{Value, json};
use tempfile::TempDir;

use super::provider::{Kind, Provider};
use crate::pages::ticketing::tickets::{MAIL, click, fill, mail};
use crate::pages::{
    DESKTOP, PHONE, assert_usable, await_event_page, await_payment_step, bid, enter_at, has_text,
    in_hours, node_count, pay,
};
use crate::support::browser::{Browser, Page, chromium};
use crate::support::{Grid, person, text, wait_for};

/// A grid with these settings, and a browser. `None` if the machine has no browser.
fn set_up_in_token_mode(settings: &str) -> Option<(TempDir, Grid, Browser)> {
    set_up_in_token_mode_with(settings, &[])
}

/// Like `set_up_in_token_mode`, with further arguments.
pub(crate) fn set_up_in_token_mode_with(
    settings: &str,
    further: &[&str],
) -> Option<(TempDir, Grid, Browser)> {
    let program = chromium()?;
    let folder = tempfile::tempdir().expect("temporary directory");
    let config = folder.path().join("grid.toml");
    std::fs::write(&config, settings).expect("written");
    let config = config.to_str().expect("a plain path");
    let arguments = [
        &["--no-database", node_count(), "--config", config],
        further,
    ]
    .concat();
    let grid = Grid::up_with(&folder.path().join("data"), &arguments);
    Some((folder, grid, Browser::start(&program)))
}

/// A token signed with the grid's own key.
pub(crate) fn token(grid: &Grid, number: u128, roles: &str) -> String {
    let user = person(number).to_string();
    let arguments = ["token", "issue", "--user", &user, "--roles", roles];
    text(&grid.run(&arguments).done()["token"]).to_owned()
}

/// Posts an offer as the host.
pub(crate) async fn offer(grid: &Grid, path: &str, body: Value) -> Value {
    let http = http_client::plain();
    let sent = http.post(format!("{}{path}", grid.gateway(0))).json(&body);
    let response = sent.bearer_auth(token(grid, 99, "host")).send().await;
    let response = response.expect("an answer");
    assert!(response.status().is_success(), "{}", response.status());
    response.json().await.expect("JSON")
}

async fn sale(grid: &Grid) -> String {
    let body = json!({
        "name": "For friends", "artist": "Few", "venue": "Cellar", "currency": "EUR",
        "starts_at": in_hours(48), "on_sale_at": in_hours(-1), "max_seats_per_buyer": 4,
        "sections": [{"name": "Floor", "price": "20.00", "rows": [{"name": "A", "seats": 40}]}]
    });
    text(&offer(grid, "/v1/events", body).await["event_id"]).to_owned()
}

/// Waits until the header shows these words: the login link or the user's name.
async fn await_header(page: &mut Page, words: &str) {
    page.until(&has_text("visitor", words)).await;
}

/// Follows a link on the provider's page, to which the browser must have been redirected.
async fn answer_provider(page: &mut Page, provider: &Provider, link: &str) {
    let there = format!(
        "location.href.startsWith('{}/authorize')",
        provider.base_url
    );
    page.until(&format!("{there} && document.getElementById('{link}')"))
        .await;
    page.eval(&format!("document.getElementById('{link}').click()"))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guest_logs_in_at_the_provider_buys_and_logs_out() {
    let provider = Provider::start(Kind::Keycloak, 10).await;
    let Some((_folder, grid, browser)) = set_up_in_token_mode(&provider.settings()) else {
        return;
    };
    let event = sale(&grid).await;
    let address = format!("{}/event/{event}?from=a-friend", grid.gateway(0));
    let mut page = browser.page(&address, PHONE).await;
    await_event_page(&mut page).await;
    await_header(&mut page, "Log in").await;
    assert_usable(&mut page).await;
    page.screenshot("login-phone-guest.png").await;
    // A visitor who cancels the login sees a message, and can continue.
    enter_at(&mut page, "quantity").await;
    answer_provider(&mut page, &provider, "nobody").await;
    page.until(&has_text("login-message", "You were not logged in"))
        .await;
    assert_usable(&mut page).await;
    page.screenshot("login-phone-denied.png").await;
    enter_at(&mut page, "provider").await;
    answer_provider(&mut page, &provider, "anna").await;
    // The visitor is back on the original page and is shown by name. The login is stored only for this tab.
    page.until(&format!("location.href === '{address}'")).await;
    await_header(&mut page, "Anna").await;
    assert_eq!(page.eval("localStorage.length").await, 0);
    await_event_page(&mut page).await;
    // The page refreshes its tokens automatically, and the connection stays open.
    page.eval(
        "globalThis.wasCut = false;
         new MutationObserver(() => { globalThis.wasCut = true; })
            .observe(document.getElementById('connection'), {attributes: true})",
    )
    .await;
    wait_for("the token was renewed twice", async || {
        (provider.refreshes() >= 2).then_some(())
    })
    .await;
    enter_at(&mut page, "quantity").await;
    await_payment_step(&mut page).await;
    pay(&mut page, "card-4714").await;
    assert_eq!(page.eval("globalThis.wasCut").await, false);

    enter_at(&mut page, "visitor").await;
    page.until("document.getElementById('account-dialog').open")
        .await;
    page.screenshot("login-phone-account.png").await;
    let old = "JSON.parse(sessionStorage.getItem('spacegrid.session')).token";
    let old = page.eval(old).await;
    enter_at(&mut page, "log-out").await;
    page.until(
        "location.pathname === '/login' && sessionStorage.getItem('spacegrid.session') === null",
    )
    .await;
    await_header(&mut page, "Log in").await;
    page.assert_clean();
    // The gateway has ended the login too.
    let shown = format!(
        "fetch('/v1/me/tickets', {{headers: {{Authorization: 'Bearer {}'}}}}).then(answer => answer.json())",
        text(&old)
    );
    assert_eq!(page.eval(&shown).await["data"]["reason"], "revoked");
    grid.stop().await;
}

/// Logs in at the provider, which the page offers alongside local accounts, and opens the account page.
async fn log_in_at_provider(grid: &Grid, browser: &Browser, provider: &Provider) -> Page {
    let address = format!("{}/account", grid.gateway(0));
    let mut page = browser.page(&address, PHONE).await;
    click(&mut page, "#no-account:not([hidden]) #to-login").await;
    page.until("document.querySelector('main.narrow').ariaBusy === 'false'")
        .await;
    page.screenshot("login-phone-all-ways.png").await;
    click(&mut page, "#provider").await;
    answer_provider(&mut page, provider, "anna").await;
    page.until(&format!("location.href === '{address}'")).await;
    page
}

#[tokio::test(flavor = "multi_thread")]
async fn the_provider_leads_to_the_account_that_was_made_with_its_login() {
    let provider = Provider::start(Kind::Keycloak, 600).await;
    let settings = format!("{}accounts = true\n", provider.settings());
    let Some((_folder, grid, browser)) = set_up_in_token_mode_with(&settings, &["--demo"]) else {
        return;
    };
    let mut page = log_in_at_provider(&grid, &browser, &provider).await;
    await_header(&mut page, "Anna").await;
    click(&mut page, "#no-account:not([hidden]) #to-login").await;
    fill(&mut page, "who", MAIL).await;
    click(&mut page, "#log-in").await;
    let sandbox = text(&grid.ready["demo"]["mails"]).trim_end_matches("/mail");
    let sent = mail(sandbox, "is your login code").await;
    fill(&mut page, "login-code", &text(&sent["subject"])[..6]).await;
    click(&mut page, "#prove").await;
    page.until(&has_text("mail-now", MAIL)).await;

    let mut other = log_in_at_provider(&grid, &browser, &provider).await;
    other.until(&has_text("mail-now", MAIL)).await;
    // The logout goes through the provider, and ends its session too.
    click(&mut other, "#leave").await;
    other.until("location.pathname === '/login'").await;
    await_header(&mut other, "Log in").await;
    log_in_and_join_on_the_events_page(&grid, &browser, sandbox).await;
    grid.stop().await;
}

/// The login dialog can be cancelled. After a login, the page joins the waiting room as the visitor had asked.
async fn log_in_and_join_on_the_events_page(grid: &Grid, browser: &Browser, sandbox: &str) {
    let event = sale(grid).await;
    let room = format!("/v1/events/{event}/waiting-room");
    offer(grid, &room, json!({"rate_per_minute": 6_000})).await;
    let address = format!("{}/event/{event}?shop", grid.gateway(0));
    let mut page = browser.page(&address, PHONE).await;
    await_header(&mut page, "Log in").await;
    click(&mut page, "#visitor").await;
    page.eval("void (document.getElementById('login-dialog').onclose = () => (globalThis.isClosed = true))").await;
    click(&mut page, "#login-dialog[open] #login-cancel").await;
    page.until("globalThis.isClosed").await;
    click(&mut page, "#queue:not([hidden]) #queue-join").await;
    let before = mail(sandbox, "is your login code").await;
    fill(&mut page, "who", MAIL).await;
    assert_usable(&mut page).await;
    page.screenshot("login-phone-dialog.png").await;
    click(&mut page, "#log-in").await;
    let sent = wait_for("another code", async || {
        let latest = mail(sandbox, "is your login code").await;
        (latest["number"] != before["number"]).then_some(latest)
    })
    .await;
    fill(&mut page, "login-code", &text(&sent["subject"])[..6]).await;
    click(&mut page, "#prove").await;
    page.until(&has_text("queue-state", "It is your turn"))
        .await;
    page.until("!document.getElementById('bell').hidden").await;
    page.ignore_errors_for("/place/find");
    page.assert_clean();
}

/// A guest logs in at a provider of this kind, and holds seats with a refreshed token.
async fn buys_after_a_login_at(kind: Kind) {
    let provider = Provider::start(kind, 10).await;
    let Some((_folder, grid, browser)) = set_up_in_token_mode(&provider.settings()) else {
        return;
    };
    let address = format!("{}/event/{}", grid.gateway(0), sale(&grid).await);
    let mut page = browser.page(&address, PHONE).await;
    await_event_page(&mut page).await;
    fill(&mut page, "quantity", "3").await;
    fill(&mut page, "section", "Floor").await;
    enter_at(&mut page, "quantity").await;
    answer_provider(&mut page, &provider, "anna").await;
    page.until(&format!("location.href === '{address}'")).await;
    page.until("['quantity', 'section'].map((id) => document.getElementById(id).value).join() === '3,Floor'").await;
    await_header(&mut page, "Anna").await;
    // A tab that was duplicated begins with a copy of the login.
    let mut duplicate = browser.tab(&page, &address).await;
    await_event_page(&mut duplicate).await;
    let login = page
        .eval("sessionStorage.getItem('spacegrid.session')")
        .await;
    let copy = format!("sessionStorage.setItem('spacegrid.session', {login}); location.reload()");
    duplicate.eval(&copy).await;
    await_header(&mut duplicate, "Anna").await;
    wait_for("the login was renewed twice", async || {
        (provider.refreshes() >= 2).then_some(())
    })
    .await;
    let is_renewed = format!("sessionStorage.getItem('spacegrid.session') !== {login}");
    for page in [&mut page, &mut duplicate] {
        page.until(&is_renewed).await;
        await_header(page, "Anna").await;
    }
    await_event_page(&mut duplicate).await;
    enter_at(&mut duplicate, "quantity").await;
    await_payment_step(&mut duplicate).await;
    page.assert_clean();
    duplicate.assert_clean();
    assert!(!provider.is_revoked(), "a refresh token was used twice");
    let readable = "Object.values(localStorage).some((kept) => kept.includes('eyJ'))";
    assert_eq!(
        page.eval(readable).await,
        false,
        "a token is in localStorage"
    );
    grid.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guest_logs_in_at_auth0_and_two_tabs_stay_logged_in() {
    buys_after_a_login_at(Kind::Auth0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guest_of_another_tenant_logs_in_at_entra_id() {
    buys_after_a_login_at(Kind::Entra).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guest_logs_in_at_google_which_gives_tokens_to_no_page() {
    buys_after_a_login_at(Kind::Google).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bidder_logs_in_with_a_token_signed_by_the_grids_key() {
    let settings = "[gateway.identity]\nmode = \"token\"\n";
    let Some((_folder, grid, browser)) = set_up_in_token_mode(settings) else {
        return;
    };
    let body = json!({
        "item": {"name": "Guitar", "description": "", "category": "music"},
        "title": "A guitar", "category": "music", "currency": "EUR", "starting_price": "100.00",
        "start_time": in_hours(0), "end_time": in_hours(1)
    });
    let made = offer(&grid, "/v1/auctions", body).await;
    let address = format!(
        "{}/auction/{}",
        grid.last_gateway(),
        text(&made["auction_id"])
    );
    let mut page = browser.page(&address, DESKTOP).await;
    page.until("!document.getElementById('bidding').hidden")
        .await;
    await_header(&mut page, "Log in").await;
    bid(&mut page).await;
    page.until("document.querySelector('main.narrow')?.getAttribute('aria-busy') === 'false'")
        .await;
    assert_usable(&mut page).await;
    page.screenshot("login-desktop-token.png").await;
    page.assert_clean();
    page.tab_to("token").await;
    page.write("nonsense").await;
    enter_at(&mut page, "use-token").await;
    page.until(&has_text("login-message", "is not valid")).await;
    page.eval("document.getElementById('token').value = ''")
        .await;
    page.tab_to("token").await;
    page.write(&token(&grid, 71, "bidder")).await;
    enter_at(&mut page, "use-token").await;
    page.until(&format!("location.href === '{address}'")).await;
    page.until("!document.getElementById('bidding').hidden")
        .await;
    bid(&mut page).await;
    page.until(&has_text("standing", "You lead")).await;
    // An operator revokes the login. The page reports that, and continues as a guest.
    let user = person(71).to_string();
    grid.run(&["session", "revoke", "--user", &user]).done();
    page.until(&has_text("session-text", "have been logged out"))
        .await;
    await_header(&mut page, "Log in").await;
    page.screenshot("login-desktop-revoked.png").await;
    grid.stop().await;
}
