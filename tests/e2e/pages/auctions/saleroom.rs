//! A sale with lots on phones: from finding a lot to its paid invoice and its seller's account. The grid is
//! [deployed](crate::pages::deployed) behind a proxy.

use serde_json::{Value, json};
use uuid::Uuid;

use crate::pages::deployed::{SITE, deploy, issue_token, logged_in};
use crate::pages::languages::open;
use crate::pages::ticketing::tickets::{click, fill, pay_at_provider};
use crate::pages::{DESKTOP, Grid, PHONE, Page, assert_usable, has_text, in_hours, shows};
use crate::support::{person, text, wait_for};

const SIDE_PIXELS: u32 = 96;

pub(super) fn euros(amount: &str) -> Value {
    json!({"amount": amount, "currency": "EUR"})
}

fn merged(mut base: Value, more: &Value) -> Value {
    let fields = base.as_object_mut().expect("an object");
    fields.extend(more.as_object().expect("an object").clone());
    base
}

/// Three lots: an astrolabe that can be sent, a sextant without a picture, and a silent globe.
pub(crate) struct Sale<'a> {
    grid: &'a Grid,
    host: Uuid,
    pub(crate) id: String,
}

impl<'a> Sale<'a> {
    /// `more` adds terms to the sale, and `first` adds fields to the first lot.
    pub(crate) async fn open(grid: &'a Grid, host: Uuid, more: Value, first: Value) -> Self {
        let astrolabe = json!({
            "label": "1", "title": "A brass <b>astrolabe</b>", "category": "Astrolabes", "section": "Sky",
            "description": "Signed on the back.", "condition": "The rule is a replacement.",
            "start": euros("100.00"), "shipping": euros("10.00"),
            "estimate_low": euros("200.00"), "estimate_high": euros("400.00")
        });
        let lots = json!([
            merged(astrolabe, &first),
            {"label": "2", "title": "A sextant", "section": "Sea", "start": euros("50.00")},
            {"label": "3", "title": "A globe", "section": "Sea", "start": euros("20.00"), "closing": "silent"}
        ]);
        Self::with_lots(grid, host, more, lots).await
    }

    pub(crate) async fn with_lots(grid: &'a Grid, host: Uuid, more: Value, lots: Value) -> Self {
        let terms = json!({
            "title": "Instruments of navigation", "place": "Whitby", "currency": "EUR",
            "first_end": in_hours(2), "commission": "10", "tax": "20", "limit": euros("2000.00"),
            "premium": [{"from": euros("0.00"), "percent": "25"}],
            "issuer": {"name": "Hall & Sons", "address": "1 Quay Street\nWhitby"}
        });
        let terms = json!({"terms": merged(terms, &more)});
        let made = grid.post("/v1/saleroom/create", host, terms).await;
        let id = text(&made["sale_id"]).to_owned();
        let sale = Self { grid, host, id };
        sale.call("set-lots", host, json!({"lots": lots})).await;
        sale.call("publish", host, json!({})).await;
        sale
    }

    pub(super) async fn call(&self, name: &str, user: Uuid, mut body: Value) -> Value {
        body["sale_id"] = json!(self.id);
        let path = format!("/v1/saleroom/{name}");
        self.grid.post(&path, user, body).await
    }

    pub(crate) async fn staff_call(&self, name: &str, body: Value) -> Value {
        self.call(name, self.host, body).await
    }

    async fn run(&self, lot: u32, act: &str) {
        let run = json!({"lot": lot, "act": act});
        self.call("run-lot", self.host, run).await;
    }

    /// Registers where the sale takes no deposit, and leads the first lot.
    pub(crate) async fn lead(&self, user: Uuid) {
        let billing = json!({"billing": {"name": "Ann Lee", "address": "2 Low Road\nYork"}});
        self.call("register", user, billing).await;
        let bid = json!({"lot": 1, "maximum": euros("150.00")});
        self.call("bid", user, bid).await;
    }

    /// Withdraws the other lots and has the first one end, which ends the sale.
    pub(crate) async fn end(&self) {
        self.run(2, "withdraw").await;
        self.run(3, "withdraw").await;
        self.run(1, "hold_back").await;
        wait_for("an end that is still ahead when it arrives", async || {
            let soon = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(1);
            let body = json!({"sale_id": self.id, "lot": 1, "act": "release", "ends_at": soon.to_string()});
            let (post, path) = (reqwest::Method::POST, "/v1/saleroom/run-lot");
            let (status, _) = self.grid.call(0, post, path, self.host, body).await;
            (status < 300).then_some(())
        })
        .await;
    }

    pub(crate) async fn wait_for_invoice(&self, user: Uuid) {
        let path = format!("/v1/saleroom/mine?sale_id={}", self.id);
        wait_for("an invoice", async || {
            let own = self.grid.get(&path, user).await;
            own["invoices"].get(0).map(|_| ())
        })
        .await;
    }
}

/// A disc on grey.
pub(super) async fn picture(grid: &Grid, colour: [u8; 4]) -> Value {
    let pixels = (0..SIDE_PIXELS * SIDE_PIXELS).flat_map(|place| {
        let [x, y] = [place % SIDE_PIXELS, place / SIDE_PIXELS].map(|it| it.abs_diff(48));
        match x * x + y * y < 1_200 {
            true => colour,
            false => [230; 4],
        }
    });
    let jpeg = pictures::jpeg(&pixels.collect::<Vec<u8>>(), SIDE_PIXELS, SIDE_PIXELS);
    let sending = http_client::plain()
        .post(format!("{}/v1/pictures", grid.gateway(0)))
        .bearer_auth(&grid.tokens[&person(99)])
        .body(jpeg.expect("a picture").bytes);
    let uploaded = sending.send().await.expect("an answer").error_for_status();
    let uploaded: Value = uploaded
        .expect("the picture is accepted")
        .json()
        .await
        .expect("JSON");
    uploaded["picture_id"].clone()
}

async fn check_and_capture(page: &mut Page, name: &str) {
    assert_usable(page).await;
    page.screenshot(&format!("saleroom-{name}.png")).await;
}

async fn find_and_watch(page: &mut Page) {
    open(page, "/auctions").await;
    check_and_capture(page, "1-auctions").await;
    click(page, "#find-categories a[href*=Astrolabes]").await;
    page.until(&shows("#found li", 1)).await;
    assert_eq!(page.eval("location.search").await, "?category=Astrolabes");
    fill(page, "query", "astrolobe").await;
    page.until(&has_text("found-note", "similar")).await;
    page.until("document.querySelector('#found img').naturalWidth > 0")
        .await;
    check_and_capture(page, "2-found").await;
    click(page, "#found a").await;
    page.until(&has_text("lot-title", "A brass <b>astrolabe</b>"))
        .await;
    click(page, "#lot-star").await;
    page.until("document.getElementById('lot-star').ariaPressed === 'true'")
        .await;
    // 100 plus a premium of 25%, plus 20% tax on the premium.
    page.until(&has_text("offer-cost", "Total to pay€130.00"))
        .await;
    check_and_capture(page, "3-lot").await;
}

/// Registers with shipping. The wallet is empty, so the deposit is a hold on a card.
async fn register(page: &mut Page, name: &str) {
    click(page, "#offer-go").await;
    page.until(&has_text("enrol-wallet-text", "€0.00")).await;
    let mail = format!("{}@example.com", name.replace(' ', ".").to_lowercase());
    fill(page, "enrol-mail", &mail).await;
    fill(page, "enrol-name", name).await;
    fill(page, "enrol-address", "2 Low Road\nYork").await;
    for choice in ["#enrol-shipping", "#enrol-wallet", "#enrol-go"] {
        click(page, choice).await;
    }
    page.until(&has_text("enrol-said", "balance is too low"))
        .await;
    check_and_capture(page, "4-registering").await;
    click(page, "#enrol-provider").await;
    click(page, "#enrol-go").await;
    page.until("location.pathname.startsWith('/pay/')").await;
    pay_at_provider(page).await;
    page.until(&has_text("offer-paddle", "is held on your card"))
        .await;
}

/// Places a maximum bid. Its total cost must appear next to the button and in the confirmation step.
async fn bid(page: &mut Page, typed: &str, total: &str) {
    fill(page, "offer-amount", typed).await;
    let total = format!("Total to pay{total}");
    page.until(&has_text("offer-cost", &total)).await;
    click(page, "#offer-go").await;
    page.until("document.getElementById('bind-dialog').open")
        .await;
    assert_eq!(page.eval(&has_text("bind-cost", &total)).await, true);
    check_and_capture(page, "5-binding").await;
    click(page, "#bind").await;
    page.until(&has_text("lot-standing", "You lead")).await;
}

async fn the_cost_is_never_that_of_another_amount(page: &mut Page) {
    let typed = "(() => {
        const field = document.getElementById('offer-amount');
        field.value = '999';
        field.dispatchEvent(new Event('input', {bubbles: true}));
        return [...document.querySelectorAll('#offer-cost dd')].map(one => one.textContent).join('');
    })()";
    assert_eq!(page.eval(typed).await, "……………");
}

async fn outbid_each_other(sale: &Sale<'_>, ann: &mut Page, ben: &mut Page) {
    bid(ann, "200", "€272.00").await;
    the_cost_is_never_that_of_another_amount(ann).await;
    open(ben, &format!("/catalogue/{}", sale.id)).await;
    ben.until(&has_text("lots", "1 bid")).await;
    click(ben, "#lots a").await;
    ben.until(&has_text("lot-why", "no competing bid")).await;
    register(ben, "Ben Okri").await;
    bid(ben, "€ 300,00", "€402.00").await;
    ann.until(&has_text("lot-standing", "You have been outbid"))
        .await;
    ann.until(&has_text("lot-price", "€220.00")).await;
    check_and_capture(ann, "6-outbid").await;
    open(ben, "/bids").await;
    ben.until(&has_text("own-sales", "You lead")).await;
    bid(ann, "1,000", "€1,312.00").await;
    ann.until(&has_text(
        "offer-paddle",
        "You have used €320.00 of your bidding limit",
    ))
    .await;
    ben.until(&has_text("own-sales", "Outbid")).await;
    check_and_capture(ben, "7-bids").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lot_is_found_won_and_paid_and_its_seller_sees_the_money() {
    let Some((_deployment, mut grid, browser)) = deploy(&["--demo"], &[]).await else {
        return;
    };
    issue_token(&mut grid, 99, "host");
    let mut ann = logged_in(&browser, &issue_token(&mut grid, 1, "bidder"), "/", PHONE).await;
    let mut ben = logged_in(&browser, &issue_token(&mut grid, 2, "bidder"), "/", PHONE).await;
    let mut seller = logged_in(&browser, &issue_token(&mut grid, 3, "bidder"), "/", PHONE).await;
    let pictures = [
        picture(&grid, [181, 137, 45, 255]).await,
        picture(&grid, [46, 111, 149, 255]).await,
    ];
    let first = json!({"pictures": pictures, "seller": person(3)});
    let sale = Sale::open(&grid, person(99), json!({"deposit": euros("50.00")}), first).await;

    find_and_watch(&mut ann).await;
    register(&mut ann, "Ann Lee").await;
    outbid_each_other(&sale, &mut ann, &mut ben).await;
    let catalogue = format!("{SITE}/catalogue/{}", sale.id);
    let mut desktop = browser.page(&catalogue, DESKTOP).await;
    desktop.until(&has_text("lots", "€320.00")).await;
    check_and_capture(&mut desktop, "catalogue-desktop").await;

    sale.end().await;
    desktop.until(&has_text("lots", "Withdrawn")).await;
    desktop.until(&has_text("sale-stand", "Ended")).await;
    ben.until(&has_text("own-sales", "Sold to another bidder"))
        .await;
    ben.until(&has_text("own-sales", "is released")).await;
    ann.until(&has_text("lot-standing", "You won at €320.00"))
        .await;
    ann.until("document.getElementById('lot-onward').checkVisibility()")
        .await;
    check_and_capture(&mut ann, "8-won").await;

    click(&mut ann, "#lot-onward").await;
    ann.until(&has_text("main", "€428.00")).await;
    ann.until("document.getElementById('pay-provider').checkVisibility()")
        .await;
    check_and_capture(&mut ann, "9-invoice").await;
    click(&mut ann, "#pay-deposit").await;
    ann.until(&has_text("sheet", "Balance due€378.00")).await;
    click(&mut ann, "#pay-provider").await;
    ann.until("location.pathname.startsWith('/pay/')").await;
    pay_at_provider(&mut ann).await;
    ann.until(&has_text("invoice-state", "Paid")).await;
    check_and_capture(&mut ann, "10-paid").await;

    // 320 less 10% commission and the tax on the commission.
    open(&mut seller, &format!("/selling/{}", sale.id)).await;
    seller.until(&has_text("account-proceeds", "€281.60")).await;
    check_and_capture(&mut seller, "11-account").await;
    for page in [ann, ben, seller, desktop] {
        page.assert_clean();
    }
    grid.stop().await;
}
