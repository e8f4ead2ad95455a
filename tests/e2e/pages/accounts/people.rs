//! Users with accounts, on phones and in several languages: registering, transferring a ticket to a friend, being outbid while no
//! page is open, and showing tickets offline.

mod account;
pub(crate) mod phone;
mod registration;

use serde_json::json;

use crate::pages::ticketing::tickets::{address_transfer, hold_seats, pay_at_provider};
use crate::pages::{await_bidding_form, shows};
use crate::support::{Grid, person, text, wait_for};
use phone::{DemoSite, Phone};

const PASSWORD: &str = "seven owls in a tram";
const TICKETS: &str = "#events ul.tickets > li";

/// Two friends, and the texts that they should see.
struct Scenario {
    language: &'static str,
    name: &'static str,
    short_name: &'static str,
    mail: &'static str,
    friend: (&'static str, &'static str),
    /// The index of one of the demo's auctions.
    auction: usize,
    row: &'static str,
    no_account_yet: &'static str,
    accepted: &'static str,
    outbid: &'static str,
    turn_off: &'static str,
    as_of: &'static str,
}

const SCENARIOS: [Scenario; 2] = [
    Scenario {
        language: "de",
        name: "Jördis Müller",
        short_name: "Jördis M.",
        mail: "joerdis@example.com",
        friend: ("Bernd Weiß", "bernd@example.com"),
        auction: 1,
        row: ", Reihe ",
        no_account_yet: "noch kein Konto",
        accepted: "Ihre Übertragung wurde angenommen",
        outbid: "überboten",
        turn_off: "Abbestellen",
        as_of: "Ihre Tickets, Stand:",
    },
    Scenario {
        language: "ru",
        name: "Анна Петрова",
        short_name: "Анна П.",
        mail: "anna@example.com",
        friend: ("Борис Иванов", "boris@example.com"),
        auction: 2,
        row: ", ряд ",
        no_account_yet: "с таким адресом пока нет",
        accepted: "Получатель принял",
        outbid: "перебили",
        turn_off: "Отключить такие",
        as_of: "Ваши билеты, обновлено:",
    },
];

/// Buys the best `count` seats of the demo's concert.
async fn buy(phone: &mut Phone<'_>, count: usize, account: Option<&str>) {
    phone.open("/").await;
    hold_seats(&mut phone.page, count).await;
    if let Some(mail) = account {
        let field = "document.getElementById('buyer-mail')";
        let is_fixed = format!("{field}.readOnly && {field}.value === {mail:?}");
        phone.page.until(&is_fixed).await;
    }
    phone.tap("#confirm").await;
    pay_at_provider(&mut phone.page).await;
    phone.await_path("/orders").await;
}

async fn register_and_buy<'a>(site: &'a DemoSite, scenario: &Scenario) -> Phone<'a> {
    let mut phone = site.phone(scenario.language).await;
    phone.open("/orders").await;
    phone.tap("#visitor").await;
    phone.await_path("/login").await;
    phone.check_screen("01-login").await;
    let from = phone.begin_to_register(scenario.name, scenario.mail).await;
    let code = site.code(scenario.mail, from).await;
    let pasted = format!(" {} {}", &code[..3], &code[3..]);
    phone.fill("login-code", &pasted).await;
    // A rejected password neither uses up the code nor clears the form.
    phone.fill("first-password", "short").await;
    phone.tap("#prove").await;
    phone.await_text("#login-message", "10").await;
    phone.page.ignore_errors_for("/v1/accounts/login");
    phone.fill("first-password", PASSWORD).await;
    phone.tap("#first-password + button").await;
    phone.await_visible("#first-password[type=text]").await;
    phone.check_screen("02-code").await;
    phone.tap("#prove").await;
    phone.await_path("/orders").await;
    phone.await_text("#visitor", scenario.name).await;
    buy(&mut phone, 2, Some(scenario.mail)).await;
    phone.page.until(&shows(TICKETS, 2)).await;
    phone.await_text(TICKETS, scenario.name).await;
    phone.check_screen("03-tickets").await;
    phone
}

/// Logs in by the emailed link, which has no effect until the user confirms it.
async fn log_in_elsewhere<'a>(site: &'a DemoSite, scenario: &Scenario) -> Phone<'a> {
    let mut tablet = site.phone(scenario.language).await;
    tablet.open("/orders").await;
    tablet.tap("#visitor").await;
    tablet.fill("who", &scenario.mail.to_uppercase()).await;
    let from = site.next_mail().await;
    tablet.tap("#log-in").await;
    let mail = site.mail(scenario.mail, from, "/login#link=").await;
    let mut scanner = site.phone("en").await;
    scanner.open(&mail.link).await;
    scanner.await_visible("#prove").await;
    scanner.page.close().await;
    tablet.close_tab().await;
    tablet.open(&mail.link).await;
    tablet.check_screen("04-link").await;
    tablet.tap("#prove").await;
    tablet.await_path("/orders").await;
    tablet.page.until(&shows(TICKETS, 2)).await;
    tablet
}

async fn transfer_to_a_stranger(site: &DemoSite, scenario: &Scenario, sender: &mut Phone<'_>) {
    let (name, address) = scenario.friend;
    let old_code = sender.text_of("ul.tickets code").await;
    sender.tap("button.transfer").await;
    sender.check_screen("05-transfer").await;
    let recipient = address_transfer(&mut sender.page, address).await;
    assert!(recipient.contains(scenario.no_account_yet), "{recipient}");
    sender.check_screen("06-whom").await;
    sender.tap("#transfer-confirm").await;
    sender
        .await_text("#offers [data-state=offered]", address)
        .await;
    sender.page.eval("offers.scrollIntoView()").await;
    sender.check_screen("07-offered").await;

    let mut friend = site.phone(scenario.language).await;
    let mail = site.mail(address, 0, "/gift#").await;
    assert!(mail.text.contains(scenario.row), "{}", mail.text);
    friend.open(&mail.link).await;
    friend.await_text("h1", scenario.short_name).await;
    friend.check_screen("08-gift").await;
    friend.tap("#gift-enter").await;
    friend.await_path("/login").await;
    friend.register(name, address, "").await;
    friend.await_path("/gift").await;
    friend.tap("#gift-accept").await;
    sender.await_text("#bell-notes", scenario.accepted).await;
    friend.await_visible("#gift-state.good").await;
    friend.check_screen("09-accepted").await;
    friend.tap("#gift-next").await;
    friend.await_text(TICKETS, name).await;
    assert_ne!(friend.text_of("ul.tickets code").await, old_code);
    friend.page.assert_clean();
    friend.page.close().await;

    sender.await_visible("#offers [data-state=accepted]").await;
    sender.page.until(&shows(TICKETS, 1)).await;
    sender.page.eval("scrollTo(0, 0)").await;
    sender.check_screen("10-told").await;
}

async fn be_outbid(site: &DemoSite, grid: &Grid, scenario: &Scenario, phone: &mut Phone<'_>) {
    let keys = credentials::testing::Browser::new();
    phone.tap("#bell").await;
    phone.await_text("#news-list", scenario.accepted).await;
    phone.turn_push_on(&keys).await;
    phone.check_screen("11-news").await;
    phone.page.eval("choices.scrollIntoView()").await;
    phone.check_screen("12-choices").await;
    let id = text(&grid.ready["demo"]["auctions"][scenario.auction]);
    let path = format!("/auction/{id}");
    phone.open(&path).await;
    await_bidding_form(&mut phone.page).await;
    phone.tap("#place").await;
    phone.await_visible("#standing.good").await;
    phone.await_visible("#watch[aria-pressed=true]").await;
    phone.close_tab().await;

    let lot = grid.get(&format!("/v1/auctions/{id}"), person(7)).await;
    let more = json!({"amount": lot["minimum_next"]["amount"]});
    grid.post(&format!("/v1/auctions/{id}/bids"), person(7), more)
        .await;
    let mail = site.mail(scenario.mail, 0, &path).await;
    assert!(mail.subject.contains(scenario.outbid), "{}", mail.subject);
    let push = site.push(&keys, &path).await;
    let page = &mut phone.page;
    page.allow_notifications().await;
    page.push(&site.origin, "/web/", &push.to_string()).await;
    phone.open(&mail.link).await;
    phone.await_visible("#standing.bad").await;
    phone.await_text("#visitor", scenario.name).await;
    phone.check_screen("13-outbid").await;

    let shown =
        "navigator.serviceWorker.getRegistration('/web/').then(one => one.getNotifications())
        .then(all => all.map(one => [one.title, one.actions[0].title])[0] ?? null)";
    let shown = wait_for("a notification", async || {
        Some(phone.page.eval(shown).await).filter(|shown| !shown.is_null())
    });
    assert_eq!(shown.await, json!([mail.subject, scenario.turn_off]));
    let clicks = phone.page.eval_in_worker("notify.js", CLICK_BOTH).await;
    assert_eq!(clicks, format!("{}{path}", site.origin));
    phone.open("/news").await;
    phone.await_visible("#news-list [data-kind=outbid]").await;
    let off = "[...document.querySelectorAll('#choices input:not(:checked)')].map(one => [one.name, one.value])";
    let off = phone.page.eval(off).await;
    assert_eq!(off, json!([["muted_push", "outbid"]]));
}

/// Clicks the notification's button, then the notification. Opening a window needs a user gesture, so the script returns the
/// requested URL instead.
const CLICK_BOTH: &str = "(async () => {
    const [notification] = await registration.getNotifications();
    let opened;
    clients.matchAll = async () => [];
    clients.openWindow = async (address) => (opened = address);
    for (const action of ['stop', '']) {
        const click = new NotificationEvent('notificationclick', {notification, action});
        await new Promise((done) => { click.waitUntil = done; dispatchEvent(click); });
    }
    return opened;
})()";

/// Logging out removes the user's data from the browser, except the token that identifies the device.
async fn log_out(phone: &mut Phone<'_>) {
    phone.tap("#visitor").await;
    phone.await_path("/account").await;
    phone.check_screen("14-account").await;
    let is_stored = "localStorage.getItem('spacegrid.pocket') !== null";
    assert_eq!(phone.page.eval(is_stored).await, true);
    phone.tap("#leave").await;
    phone.await_path("/").await;
    let left = "[localStorage, sessionStorage].flatMap(Object.keys).filter(name => name !== 'spacegrid.visitor')";
    assert_eq!(phone.page.eval(left).await, json!(["spacegrid.device"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn users_register_buy_transfer_get_outbid_notifications_and_see_tickets_offline() {
    let Some((site, grid)) = DemoSite::open().await else {
        return;
    };
    let mut phones = Vec::new();
    for scenario in &SCENARIOS {
        let mut phone = register_and_buy(&site, scenario).await;
        let mut tablet = log_in_elsewhere(&site, scenario).await;
        let code = phone.text_of("ul.tickets > li:last-child code").await;
        assert_eq!(
            tablet.text_of("ul.tickets > li:last-child code").await,
            code
        );
        transfer_to_a_stranger(&site, scenario, &mut tablet).await;
        phone.page.until(&shows(TICKETS, 1)).await;
        let worker = "navigator.serviceWorker.ready.then(() => true)";
        phone.page.eval(worker).await;
        log_out(&mut tablet).await;
        tablet.page.close().await;
        be_outbid(&site, &grid, scenario, &mut phone).await;
        phone.close_tab().await;
        phones.push((scenario, phone, code));
    }
    grid.stop().await;
    for (scenario, mut phone, code) in phones {
        phone.open("/orders").await;
        phone.await_text("#age", scenario.as_of).await;
        phone.page.until(&shows("#kept li", 1)).await;
        assert_eq!(phone.text_of("#kept code").await, code);
        let is_drawn = "document.querySelector('#kept img').naturalWidth > 0";
        phone.page.until(is_drawn).await;
        phone.check_screen("15-no-network").await;
    }
}
