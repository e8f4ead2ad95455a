//! The clerk's console on a slow connection, in mode `token`: a script types a sale without waiting for replies.

use std::process::Command;
use std::time::Duration;

use serde_json::{Value, json};

use super::office::{choose_row_action, save};
use super::saleroom::{Sale, euros, picture};
use crate::pages::deployed::issue_token;
use crate::pages::languages::{open, project_path};
use crate::pages::ticketing::tickets::{click, fill};
use crate::pages::{Browser, DESKTOP, Grid, PHONE, Page, assert_usable, chromium, has_text, shows};
use crate::support::link::{Link, LinkState};
use crate::support::{person, short_or_full, text};

const LAPTOP: (u32, u32) = (1_366, 768);
const PROJECTOR: (u32, u32) = (1_920, 1_080);
const HOST: u128 = 99;
const ONLINE_BIDDER: u128 = 7;
/// The paddles of the floor bidders. The first one leaves early. The online bidder has paddle 1.
const CARDS: [(u32, &str); 3] = [(2, "Ben Okri"), (22, "Cy Weber"), (305, "Dora Maar")];
const IS_READY: &str = "document.getElementById('clerk-keys').dataset.state === 'ready'";
/// The console's list of entries, oldest first.
const ENTRIES: &str =
    "[...document.querySelectorAll('#clerk-entries li')].map(row => row.textContent).reverse()";

/// Runs a function with Node's `assert` and the modules in the further arguments.
const WITH_MODULES: &str = "
    import assert from 'node:assert/strict';
    import { readFileSync } from 'node:fs';
    const [test, ...modules] = process.argv.slice(1).map((path) => readFileSync(path, 'utf8'));
    const load = (source) => import(`data:text/javascript,${encodeURIComponent(source)}`);
    await eval(test)(assert, ...await Promise.all(modules.map(load)));";

#[test]
fn an_entry_reaches_its_own_lot_or_is_rejected_at_any_delay() {
    let modules = ["entryqueue", "lotlabels", "playlist"];
    let node = Command::new("node")
        .args(["--input-type=module", "--eval", WITH_MODULES])
        .arg(project_path("tests/e2e/pages/auctions/entries.js"))
        .args(modules.map(|name| project_path(&format!("apps/web/auctions/live/{name}.js"))))
        .output();
    let Ok(output) = node else {
        test_support::skip!("the order of the clerk's entries, because there is no Node.js");
        return;
    };
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");
}

/// Sends the key presses at once. Spaces only separate the entries.
async fn type_keys(page: &mut Page, keys: &str) {
    for key in keys.chars().filter(|key| *key != ' ') {
        let event = json!({"type": "keyDown", "key": key, "text": key});
        page.call("Input.dispatchKeyEvent", event).await;
    }
}

/// Types the keys, and returns the entries that the console has listed for them once it has come to rest.
async fn enter(clerk: &mut Page, keys: &str) -> String {
    clerk.until(IS_READY).await;
    let before = clerk.eval(&format!("{ENTRIES}.length")).await;
    type_keys(clerk, keys).await;
    clerk.until(IS_READY).await;
    let listed = format!("{ENTRIES}.slice({before}).join(', ')");
    text(&clerk.eval(&listed).await).to_owned()
}

async fn logged_in(browser: &Browser, site: &str, token: &str, size: (u32, u32)) -> Page {
    let mut page = browser.page(&format!("{site}/login"), size).await;
    fill(&mut page, "token", token).await;
    click(&mut page, "#use-token").await;
    page.until("location.pathname === '/'").await;
    page
}

async fn check_and_capture(page: &mut Page, name: &str) {
    assert_usable(page).await;
    page.screenshot(&format!("clerk-{name}.png")).await;
}

/// The buyer and the hammer price of a lot in the routine.
fn result_of(lot: u32) -> (u32, u32) {
    (CARDS[(lot as usize + 2) % CARDS.len()].0, 150 + lot)
}

/// Types these lots without a pause. Every entry must be done.
async fn type_lots(clerk: &mut Page, lots: std::ops::RangeInclusive<u32>) {
    let keys_of = |lot| {
        let (paddle, price) = result_of(lot);
        format!("N, F, {price} B, W, {paddle} S")
    };
    let keys = lots.map(keys_of).collect::<Vec<_>>().join(", ");
    clerk.until(IS_READY).await;
    let before = clerk.eval(&format!("{ENTRIES}.length")).await;
    type_keys(clerk, &keys.replace(',', "")).await;
    for (place, entry) in keys.split(", ").enumerate() {
        let listed = format!("{ENTRIES}[{before} + {place}]");
        clerk.until(&format!("!{listed}.endsWith('…')")).await;
        assert_eq!(clerk.eval(&listed).await, format!("{entry} ✓"));
    }
}

/// Makes the routine's lots, and three more for the typos. The last two have letters that are also keys.
async fn publish(grid: &Grid, routine: u32) -> Sale<'_> {
    let photo = picture(grid, [190, 140, 40, 255]).await;
    let labels = (1..=routine).map(|lot| lot.to_string());
    let lots = labels.chain(["90", "90A", "N5"].map(str::to_owned));
    let lots = lots.map(|label| {
        let reserve = label.parse::<u32>().is_err();
        json!({
            "label": label, "title": "A brass astrolabe, Lisbon, about 1620", "start": euros("140.00"), "closing": "live",
            "pictures": [photo], "reserve": reserve.then(|| euros("200.00")),
            "estimate_low": euros("200.00"), "estimate_high": euros("400.00"),
        })
    });
    let (terms, lots) = (json!({"limit": null}), lots.collect());
    let sale = Sale::with_lots(grid, person(HOST), terms, lots).await;
    let billing = |name| json!({"name": name, "address": "3 High Road\nYork"});
    let online = json!({"billing": billing("Ann Lee")});
    sale.call("register", person(ONLINE_BIDDER), online).await;
    for (paddle, name) in CARDS {
        let bidder = json!({"billing": billing(name), "paddle": paddle});
        sale.staff_call("register-floor-bidder", bidder).await;
    }
    sale
}

async fn take_cash(desk: &mut Page, sale: &Sale<'_>) {
    open(desk, &format!("/selling/{}#paddles", sale.id)).await;
    choose_row_action(desk, "office-paddles", CARDS[0].1, "Invoice now").await;
    click(desk, "#question-yes").await;
    desk.until("document.getElementById('field-method')").await;
    save(desk, &[]).await;
}

/// A mistyped paddle fails, and the entries behind it must not reach this lot instead of the next.
async fn mistype_on_an_open_lot(clerk: &mut Page, room: &mut Page, screen: &mut Page) {
    let listed = enter(clerk, "n 150b 77s n 160b").await;
    assert_eq!(listed, "N ✓, 150 B ✓, 77 S ✕, N ✕, 160 B ✕");
    assert_eq!(enter(clerk, "2s").await, "2 S ✕");
    clerk.until(&has_text("clerk-said", "press Escape")).await;
    check_and_capture(clerk, "2-halted").await;
    click(clerk, "#clerk-continue").await;
    assert_eq!(enter(clerk, "2w").await, "2 W ✕");
    assert_eq!(enter(clerk, "1-60b").await, "1-60 B ✕");
    assert_eq!(enter(clerk, "1600b").await, "1600 B ?");
    assert_eq!(enter(clerk, "50i").await, "50 I ✓");
    clerk.until(&has_text("clerk-increment", "€50.00")).await;
    assert_eq!(enter(clerk, "i").await, "I ✓");

    room.until(&has_text("room-bid", "Bid €160.00")).await;
    let press = "(button => button.ariaDisabled === 'false' && (button.click(), true))(document.getElementById('room-bid'))";
    room.until(press).await;
    clerk.until(&has_text("clerk-buyer", "Ann Lee")).await;
    room.until(&has_text("room-standing", "You lead")).await;
    check_and_capture(clerk, "3-online-bid").await;
    check_and_capture(screen, "4-projector").await;
    assert_eq!(enter(clerk, "u").await, "U ✓");
    let undone = has_text("room-standing", "has taken your bid back");
    room.until(&undone).await;
    check_and_capture(room, "5-undone").await;

    assert_eq!(enter(clerk, "1s").await, "1 S ?");
    let confirmation = has_text("clerk-said", "Ann Lee has registered online");
    clerk.until(&confirmation).await;
    check_and_capture(clerk, "6-doubt").await;
    type_keys(clerk, "22").await;
    clerk.until(&has_text("clerk-preview", "Cy Weber")).await;
    assert_eq!(enter(clerk, "s").await, "22 S ✓");
}

async fn close_lots_below_their_reserves(clerk: &mut Page, room: &mut Page) {
    type_keys(clerk, "jn5").await;
    clerk.press("Enter").await;
    assert_eq!(enter(clerk, "f x").await, "F ✓, X ✓");
    room.until(&has_text("ring-price-label", "Last bid")).await;
    room.until(&has_text("room-standing", "Unsold")).await;
    check_and_capture(room, "7-passed").await;

    let listed = enter(clerk, "90aj 190b 305s").await;
    assert_eq!(listed, "90a J ✓, 190 B ✓, 305 S ?");
    type_keys(clerk, "s").await;
    save(clerk, &[("field-reason", "The seller agreed")]).await;
    clerk
        .until(&has_text("clerk-ending", "The sale ends in"))
        .await;
    check_and_capture(clerk, "8-ending").await;
    assert_eq!(enter(clerk, "o").await, "O ✓");
    clerk.until(&has_text("clerk-ending", "stays open")).await;
}

async fn check_books(grid: &Grid, sale: &Sale<'_>, routine: u32, paid_at: u32) {
    let read = async |name: &str| {
        let path = format!("/v1/saleroom/{name}?sale_id={}", sale.id);
        grid.get(&path, person(HOST)).await
    };
    let catalogue = read("catalogue").await;
    let lots = catalogue["lots"].as_array().expect("a list").iter();
    let sold = lots.map(|lot| &lot["now"]);
    let sold = sold.filter(|now| now["state"] == "sold");
    let sold = sold.map(|now| json!([now["leader"], now["price"]["amount"]]));
    let expected = (1..=routine).map(result_of).chain([(22, 150), (305, 190)]);
    let expected = expected.map(|(paddle, price)| json!([paddle, format!("{price}.00")]));
    assert_eq!(sold.collect::<Value>(), expected.collect::<Value>());

    let invoices = read("invoices").await;
    let invoice = &invoices["invoices"][0]["invoice"];
    assert_eq!(invoices["total"], 1);
    assert_eq!(invoice["state"], "paid");
    let lines = invoice["lines"].as_array().expect("a list").iter();
    let won = (1..=paid_at).filter(|lot| result_of(*lot).0 == CARDS[0].0);
    let invoiced: Value = lines.map(|link| link["lot"].clone()).collect();
    assert_eq!(invoiced, won.collect::<Value>());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_clerk_types_a_sale_without_waiting_for_a_slow_line() {
    let Some(program) = chromium() else {
        return;
    };
    let folder = tempfile::tempdir().expect("temporary directory");
    let tokens = [("SPACEGRID_GATEWAY__IDENTITY__MODE", "token")];
    let mut grid = Grid::up_with_env(&folder.path().join("data"), &["--nodes=1"], &tokens);
    // The lots' picture is stored there.
    if !grid.has_database() {
        return;
    }
    let browser = Browser::start(&program);
    let (routine, paid_at) = short_or_full((2, 1), (30, 10));
    let staff = issue_token(&mut grid, HOST, "host");
    let bidder = issue_token(&mut grid, ONLINE_BIDDER, "bidder");
    let sale = publish(&grid, routine).await;
    let gateway = grid.gateway(0);
    let address = gateway.trim_start_matches("http://").parse();
    let link = Link::new(address.expect("an address")).await;
    let slow_site = format!("http://{}", link.address);
    let mut clerk = logged_in(&browser, &slow_site, &staff, LAPTOP).await;
    open(&mut clerk, &format!("/clerk/{}", sale.id)).await;
    let mut desk = logged_in(&browser, gateway, &staff, DESKTOP).await;
    let mut room = logged_in(&browser, gateway, &bidder, PHONE).await;
    open(&mut room, &format!("/live/{}", sale.id)).await;
    room.until(&has_text("room-standing", "Planned start"))
        .await;
    check_and_capture(&mut room, "0-waiting").await;
    let screen = format!("{gateway}/screen/{}", sale.id);
    let mut screen = browser.page(&screen, PROJECTOR).await;
    // The delay applies in each direction.
    link.set(LinkState::Bad {
        delay: Duration::from_millis(short_or_full(50, 300)),
        lost_one_in: u64::MAX,
    });

    type_lots(&mut clerk, 1..=paid_at).await;
    take_cash(&mut desk, &sale).await;
    type_lots(&mut clerk, paid_at + 1..=routine).await;
    clerk.until(&has_text("clerk-results", "Cy Weber")).await;
    clerk.until(&shows("#clerk-photo img", 1)).await;
    check_and_capture(&mut clerk, "1-results").await;
    let lowest_key = "document.getElementById('clerk-keys').getBoundingClientRect().bottom";
    let fits = format!("{lowest_key} <= innerHeight");
    assert_eq!(clerk.eval(&fits).await, true, "every key is on the screen");
    let languages = "document.getElementById('frame-languages').checkVisibility()";
    assert_eq!(screen.eval(languages).await, false);

    mistype_on_an_open_lot(&mut clerk, &mut room, &mut screen).await;
    close_lots_below_their_reserves(&mut clerk, &mut room).await;
    check_books(&grid, &sale, routine, paid_at).await;
    for page in [clerk, desk, room, screen] {
        page.assert_clean();
    }
    grid.stop().await;
}
