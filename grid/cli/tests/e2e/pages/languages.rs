//! The frame around all pages: each page in each language without barriers, the choice of a language, and lists that stay true.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use uuid::Uuid;

use super::tickets::click;
use super::{Browser, Grid, PHONE, Page, arena, auction, says, stage};
use crate::support::{person, text};

const AXE: &str = "target/lint/node_modules/axe-core/axe.min.js";
/// Colours are the same in every language, and take axe longest: each scheme is looked at in one.
const SCHEMES: [(&str, &str); 2] = [("en", "light"), ("ru", "dark")];
const IS_SHOWN: &str = "!globalThis.isLeft && !document.getElementById('visitor').hidden
    && ![...document.querySelectorAll('[aria-busy=true]')].some(one => one.parentElement.checkVisibility())";

fn in_project(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../..")
        .join(path)
}

fn read(path: &str) -> String {
    std::fs::read_to_string(in_project(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Somebody with two tickets and a leading bid.
struct Visitor {
    page: Page,
    user: Uuid,
    event: String,
    auction: String,
}

impl Visitor {
    async fn come(grid: &Grid, browser: &Browser) -> Self {
        let (auction, event) = (auction(grid).await, arena(grid).await);
        let mut page = browser.page(grid.gateway(0), PHONE).await;
        let id = "JSON.parse(localStorage.getItem('spacegrid.visitor')).id";
        page.until(id).await;
        let user = text(&page.eval(id).await).parse().expect("a UUID");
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

    async fn open(&mut self, path: &str) {
        let leave = format!("isLeft = true; void setTimeout(() => location.replace({path:?}))");
        self.page.eval(&leave).await;
        self.page.until(IS_SHOWN).await;
    }

    /// Those of all pages, and one that there is not.
    fn addresses(&self) -> Vec<String> {
        let pages: Vec<Value> =
            serde_json::from_str(&read("gateway/web/pages.json")).expect("JSON");
        let addresses = pages.iter().map(|page| {
            let address = page["at"].as_str().unwrap_or("/nowhere");
            match address.starts_with("/auction/") {
                true => address.replace("{id}", &self.auction),
                false => address.replace("{id}", &self.event),
            }
        });
        addresses.collect()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_page_has_a_barrier_in_any_language() {
    if !in_project(AXE).exists() && std::env::var_os("CI").is_none() {
        println!("NOT TESTED: barriers on the pages, for there is no axe: run scripts/lint once");
        return;
    }
    let Some((_folder, grid, browser)) = stage() else {
        return;
    };
    let mut visitor = Visitor::come(&grid, &browser).await;
    let (in_each_page, axe) = ("Page.addScriptToEvaluateOnNewDocument", read(AXE));
    visitor.page.call("Page.enable", json!({})).await;
    visitor
        .page
        .call(in_each_page, json!({"source": axe}))
        .await;
    let barriers = read("grid/cli/tests/e2e/pages/barriers.js");
    let barriers = barriers.trim_end().trim_end_matches(';');
    let mut found = Vec::new();
    for file in std::fs::read_dir(in_project("gateway/web/languages")).expect("the folder") {
        let name = file.expect("an entry").file_name();
        let language = name.to_str().expect("a tag").trim_end_matches(".json");
        visitor.page.speak(language).await;
        let scheme = SCHEMES.iter().find(|(tag, _)| *tag == language);
        if let Some((_, scheme)) = scheme {
            let media = json!({"features": [{"name": "prefers-color-scheme", "value": scheme}]});
            visitor.page.call("Emulation.setEmulatedMedia", media).await;
        }
        for address in visitor.addresses() {
            visitor.open(&address).await;
            let page = &mut visitor.page;
            assert_eq!(page.eval("document.documentElement.lang").await, language);
            let look = format!("({barriers})({}, {})", PHONE.0, scheme.is_some());
            let here = page.eval(&look).await;
            let here = here.as_array().expect("a list").iter();
            found.extend(here.map(|one| format!("{language} {address}: {}", text(one))));
        }
    }
    assert!(found.is_empty(), "{found:#?}");
    grid.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_speak_the_visitors_language_and_stay_true() {
    let Some((_folder, grid, browser)) = stage() else {
        return;
    };
    let mut visitor = Visitor::come(&grid, &browser).await;
    the_browser_chooses_and_then_the_visitor(&grid, &mut visitor).await;
    refusals_are_said_in_words_for_people(&mut visitor.page).await;
    who_is_outbid_does_not_lead(&grid, &mut visitor).await;
    a_cancelled_event_says_so(&grid, &mut visitor).await;
    grid.stop().await;
}

async fn the_browser_chooses_and_then_the_visitor(grid: &Grid, visitor: &mut Visitor) {
    visitor.page.speak("pt-BR,de-AT,en").await;
    visitor.open("/").await;
    let page = &mut visitor.page;
    page.until(&says("mine", "2 Tickets")).await;
    assert_eq!(page.eval("document.title").await, "Programm · Spacegrid");
    let loaded = "performance.getEntriesByType('resource').flatMap(one => one.name.match(/languages.\\w+/) ?? [])";
    assert_eq!(page.eval(loaded).await, json!(["languages/de"]));

    click(page, "footer button[lang=ru]").await;
    page.until(&says("mine", "2 билета")).await;
    page.until(&says("own-bids", "100,00\u{a0}€")).await;
    page.picture("home-russian.png").await;
    assert_eq!(page.eval("document.cookie").await, "");
    let known = grid.get("/v1/person", visitor.user).await;
    assert_eq!(known["language"], "ru", "mails follow");
}

async fn refusals_are_said_in_words_for_people(page: &mut Page) {
    let said = "(async () => {
        const [{ failureText }, { grid }] = await Promise.all([import('/web/refusals.js'), import('/web/client.js')]);
        const refused = (body) => grid.post('/v1/person/set', body).catch(failureText);
        return [await refused({name: 'a'.repeat(999)}), await refused({language: '?'}), failureText(new TypeError('x is null'))];
    })()";
    let right = [
        "Текст слишком длинный. Сократите его.",
        "Что-то введено неверно. Проверьте данные и попробуйте ещё раз.",
        "У нас что-то пошло не так. Попробуйте ещё раз.",
    ];
    assert_eq!(page.eval(said).await, json!(right));
}

async fn who_is_outbid_does_not_lead(grid: &Grid, visitor: &mut Visitor) {
    visitor.open("/bids").await;
    let (leads, is_outbid) = (says("own-bids", "лидируете"), says("own-bids", "перебита"));
    visitor.page.until(&leads).await;
    // This page reads nothing again by itself: it must have heard.
    visitor.bid(grid, person(1), "110.00").await;
    visitor.page.until(&is_outbid).await;
    visitor.bid(grid, visitor.user, "120.00").await;
    visitor.page.until(&leads).await;
    let close = format!("/v1/auctions/{}/close", visitor.auction);
    grid.post(&close, person(99), json!({})).await;
    visitor.page.until(&says("own-bids", "выиграли")).await;
}

async fn a_cancelled_event_says_so(grid: &Grid, visitor: &mut Visitor) {
    visitor.open("/").await;
    visitor.page.until(&says("events", "В продаже")).await;
    let event = json!({"event_id": visitor.event});
    grid.post("/v1/sales/cancel", person(99), event).await;
    visitor.page.until(&says("events", "Отменено")).await;
    assert_eq!(visitor.page.eval(&says("mine", "2 билета")).await, false);
}
