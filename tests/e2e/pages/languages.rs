//! Behaviour common to all pages: accessibility in every language, the language selector, and lists that stay up to date.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use uuid::Uuid;

use super::accounts::people::phone::DemoSite;
use super::auctions::saleroom::Sale;
use super::ticketing::shop::{Show, a_show_is_found_shared_and_bought};
use super::ticketing::tickets::click;
use super::{Browser, Grid, PHONE, Page, arena, auction, has_text, set_up};
use crate::support::{person, short_or_full, text};

pub(super) const AXE: &str = "target/lint/node_modules/axe-core/axe.min.js";
/// Colours are the same in every language and take axe longest, so each page is checked once in each scheme.
const SCHEMES: [&str; 2] = ["light", "dark"];
const IS_SHOWN: &str = "!globalThis.isLeft && !document.getElementById('visitor').hidden
    && ![...document.querySelectorAll('[aria-busy=true]')].some(one => one.parentElement.checkVisibility())";

pub(super) fn project_path(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

pub(super) fn read(path: &str) -> String {
    std::fs::read_to_string(project_path(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

pub(super) async fn open(page: &mut Page, path: &str) {
    let leave = format!("isLeft = true; void setTimeout(() => location.replace({path:?}))");
    page.eval(&leave).await;
    page.until(IS_SHOWN).await;
}

/// The browser's user ID in mode `trusted`.
pub(super) async fn user_of(page: &mut Page) -> Uuid {
    let id = "JSON.parse(localStorage.getItem('spacegrid.visitor')).id";
    page.until(id).await;
    text(&page.eval(id).await).parse().expect("a UUID")
}

/// A visitor with two tickets and a leading bid.
struct Visitor {
    page: Page,
    user: Uuid,
    event: String,
    auction: String,
}

impl Visitor {
    async fn create(grid: &Grid, browser: &Browser) -> Self {
        let (auction, event) = (auction(grid).await, arena(grid).await);
        let mut page = browser.page(grid.gateway(0), PHONE).await;
        let user = user_of(&mut page).await;
        let holds = format!("/v1/events/{event}/holds");
        let two = json!({"quantity": 2, "best_available": true});
        let hold = grid.post(&holds, user, two).await;
        let confirm = format!("{holds}/{}/confirm", text(&hold["hold_id"]));
        let paid = json!({"payment_reference": "card-4711"});
        grid.post(&confirm, user, paid).await;
        let visitor = Self {
            page,
            user,
            event,
            auction,
        };
        visitor.bid(grid, user, "100.00").await;
        visitor
    }

    async fn bid(&self, grid: &Grid, bidder: Uuid, amount: &str) {
        let bids = format!("/v1/auctions/{}/bids", self.auction);
        grid.post(&bids, bidder, json!({"amount": amount})).await;
    }

    /// The URLs of all pages, and one that does not exist. To fill the pages, the visitor wins in one sale, leads in another, runs
    /// a third, and hosts an event.
    async fn addresses(&self, grid: &Grid) -> Vec<String> {
        let sale = async |host| Sale::open(grid, host, json!({}), json!({})).await;
        let (won, led) = (sale(person(99)).await, sale(person(99)).await);
        won.lead(self.user).await;
        won.end().await;
        led.lead(self.user).await;
        let run = sale(self.user).await;
        run.lead(person(1)).await;
        let live = async |host, bidder| {
            let sale = Sale::open(grid, host, json!({}), json!({"closing": "live"})).await;
            sale.lead(bidder).await;
            let open = json!({"action": "open", "step": 0});
            sale.staff_call("run-ring", open).await;
            sale.id
        };
        let attended = live(person(99), self.user).await;
        let conducted = live(self.user, person(1)).await;
        let own = Show::announce(grid, self.user).await;
        won.wait_for_invoice(self.user).await;
        let pages: Vec<Value> =
            serde_json::from_str(&read("apps/web/common/pages.json")).expect("JSON");
        let addresses = pages.iter().map(|page| {
            let address = page["at"].as_str().unwrap_or("/nowhere");
            let id = match address.split('/').nth(1) {
                Some("auction") => &self.auction,
                Some("catalogue") => &led.id,
                Some("invoice") => &won.id,
                Some("selling") => &run.id,
                Some("live" | "screen" | "clip") => &attended,
                Some("clerk" | "auctioneer") => &conducted,
                Some("artist") => &own.artist,
                Some("organiser" | "sale") => &own.event,
                _ => &self.event,
            };
            address.replace("{id}", id)
        });
        let lot = format!("/catalogue/{}?lot=1", led.id);
        let event_path = format!("/event/{}", own.event);
        addresses.chain([lot, event_path]).collect()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_page_is_accessible_in_every_language() {
    if !project_path(AXE).exists() {
        test_support::skip!("barriers on the pages, because there is no axe: run ./test --all");
        return;
    }
    let Some((site, grid)) = DemoSite::open().await else {
        return;
    };
    let mut visitor = Visitor::create(&grid, &site.browser).await;
    let (mut member, members_addresses) = member(&site, &grid, &visitor).await;
    let addresses = visitor.addresses(&grid).await;
    let mut found = accessibility_violations(&mut member, &members_addresses).await;
    member.close().await;
    found.extend(accessibility_violations(&mut visitor.page, &addresses).await);
    assert!(found.is_empty(), "{found:#?}");
    grid.stop().await;
}

/// A registered user whom the visitor has outbid and offered a ticket, and the pages that show more to that user.
async fn member(site: &DemoSite, grid: &Grid, visitor: &Visitor) -> (Page, [String; 3]) {
    let mut phone = site.phone("en").await;
    phone.open("/login").await;
    let name = "Maximiliane Oberhuber-Lichtenstein";
    let mail = "maximiliane.oberhuber-lichtenstein@example.com";
    phone.register(name, mail, "").await;
    phone.await_path("/").await;
    let lot = &visitor.auction;
    let bid = format!(
        "import('/web/client.js').then(async ({{ grid }}) => {{
            await grid.post('/v1/news/follow', {{ auction_id: {lot:?} }});
            await grid.placeBid({lot:?}, '110.00');
        }})"
    );
    phone.page.eval(&bid).await;
    visitor.bid(grid, visitor.user, "120.00").await;
    phone.await_visible("#bell-count").await;
    let tickets = grid.get("/v1/me/tickets", visitor.user).await;
    let ticket = json!({"event_id": visitor.event, "ticket_id": tickets["items"][0]["ticket_id"]});
    let offer = json!({"ticket": ticket});
    let gift = grid.post("/v1/gifts/offer", visitor.user, offer).await;
    let gift = format!("/gift#{}", text(&gift["link"]));
    (phone.page, ["/account".into(), "/news".into(), gift])
}

fn languages() -> Vec<String> {
    let files = std::fs::read_dir(project_path("apps/web/languages")).expect("the folder");
    let names = files.map(|file| file.expect("an entry").file_name());
    let tag = |name: OsString| name.to_string_lossy().replace(".json", "");
    let mut tags: Vec<String> = names.map(tag).collect();
    tags.sort();
    tags
}

/// The accessibility faults at these addresses. The full form opens each page in every language. The short form opens it
/// once for each colour scheme, and the languages take turns.
async fn accessibility_violations(page: &mut Page, addresses: &[String]) -> Vec<String> {
    let axe = json!({"source": read(AXE)});
    page.call("Page.enable", json!({})).await;
    page.call("Page.addScriptToEvaluateOnNewDocument", axe)
        .await;
    let script = read("tests/e2e/pages/barriers.js");
    let script = script.trim_end().trim_end_matches(';');
    let languages = languages();
    let mut found = Vec::new();
    for visit in 0..short_or_full(SCHEMES.len(), languages.len()) {
        let scheme = SCHEMES.get(visit);
        if let Some(scheme) = scheme {
            let media = json!({"features": [{"name": "prefers-color-scheme", "value": scheme}]});
            page.call("Emulation.setEmulatedMedia", media).await;
        }
        let audit = format!("({script})({}, {})", PHONE.0, scheme.is_some());
        for (number, address) in addresses.iter().enumerate() {
            let language = languages[(number + visit) % languages.len()].as_str();
            page.set_language(language).await;
            open(page, address).await;
            assert_eq!(page.eval("document.documentElement.lang").await, language);
            let here = page.eval(&audit).await;
            let here = here.as_array().expect("a list").iter();
            found.extend(here.map(|one| format!("{language} {address}: {}", text(one))));
        }
    }
    found
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_use_the_visitors_language_and_stay_up_to_date() {
    let Some((_folder, grid, browser)) = set_up() else {
        return;
    };
    let mut visitor = Visitor::create(&grid, &browser).await;
    the_browser_chooses_and_then_the_visitor(&grid, &mut visitor).await;
    rejections_are_readable(&mut visitor.page).await;
    an_outbid_visitor_is_not_shown_as_leading(&grid, &mut visitor).await;
    a_cancelled_event_says_so(&grid, &mut visitor).await;
    a_show_is_found_shared_and_bought(&grid, &browser).await;
    grid.stop().await;
}

async fn the_browser_chooses_and_then_the_visitor(grid: &Grid, visitor: &mut Visitor) {
    visitor.page.set_language("pt-BR,de-AT,en").await;
    open(&mut visitor.page, "/").await;
    let page = &mut visitor.page;
    page.until(&has_text("mine", "2 Tickets")).await;
    assert_eq!(page.eval("document.title").await, "Programm · Spacegrid");
    let loaded = "performance.getEntriesByType('resource').flatMap(one => one.name.match(/languages.\\w+/) ?? [])";
    assert_eq!(page.eval(loaded).await, json!(["languages/de"]));

    click(page, "footer button[lang=ru]").await;
    page.until(&has_text("mine", "2 билета")).await;
    page.until(&has_text("own-bids", "100,00\u{a0}€")).await;
    page.screenshot("home-russian.png").await;
    assert_eq!(page.eval("document.cookie").await, "");
    let profile = grid.get("/v1/person", visitor.user).await;
    assert_eq!(profile["language"], "ru", "mails follow");
}

async fn rejections_are_readable(page: &mut Page) {
    let error_texts = "(async () => {
        const [{ failureText }, { grid }] = await Promise.all([import('/web/refusals.js'), import('/web/client.js')]);
        const refused = (body) => grid.post('/v1/person/set', body).catch(failureText);
        return [await refused({name: 'a'.repeat(999)}), await refused({language: '?'}), failureText(new TypeError('x is null'))];
    })()";
    let expected = [
        "Текст слишком длинный. Сократите его.",
        "Данные введены неверно. Проверьте их и попробуйте ещё раз.",
        "У нас что-то пошло не так. Попробуйте ещё раз.",
    ];
    assert_eq!(page.eval(error_texts).await, json!(expected));
}

async fn an_outbid_visitor_is_not_shown_as_leading(grid: &Grid, visitor: &mut Visitor) {
    open(&mut visitor.page, "/bids").await;
    let (leads, is_outbid) = (
        has_text("own-bids", "лидируете"),
        has_text("own-bids", "перебита"),
    );
    visitor.page.until(&leads).await;
    // This page does not poll, so the update must come from its subscription.
    visitor.bid(grid, person(1), "110.00").await;
    visitor.page.until(&is_outbid).await;
    visitor.bid(grid, visitor.user, "120.00").await;
    visitor.page.until(&leads).await;
    let close = format!("/v1/auctions/{}/close", visitor.auction);
    grid.post(&close, person(99), json!({})).await;
    visitor.page.until(&has_text("own-bids", "выиграли")).await;
}

async fn a_cancelled_event_says_so(grid: &Grid, visitor: &mut Visitor) {
    open(&mut visitor.page, "/").await;
    visitor.page.until(&has_text("events", "В продаже")).await;
    let has_tickets = has_text("mine", "2 билета");
    visitor.page.until(&has_tickets).await;
    let event = json!({"event_id": visitor.event});
    grid.post("/v1/sales/cancel", person(99), event).await;
    visitor.page.until(&has_text("events", "Отменено")).await;
    visitor.page.until(&format!("!{has_tickets}")).await;
}
