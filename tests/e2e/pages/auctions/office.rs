//! An auction house runs a sale in its browser, from the consignors' spreadsheet to their payouts.

use serde_json::{Value, json};
use uuid::Uuid;

use super::saleroom::euros;
use crate::pages::languages::{open, user_of};
use crate::pages::ticketing::tickets::{click, fill, pay_at_provider};
use crate::pages::{
    Browser, Grid, PHONE, Page, assert_usable, chromium, has_text, in_hours, shows,
};
use crate::support::browser::save_artifact;
use crate::support::{person, text, wait_for};

const NO_DIALOG: &str = "!document.querySelector('dialog.question')";
const LOTS: u32 = 50;
/// Lots 1 to 5, one of each consignor.
const SOLD_LOTS: u32 = 5;

/// Clicks the first button with that text in an element.
async fn press(page: &mut Page, within: &str, text: &str) {
    let found = format!(
        "[...document.querySelectorAll('{within} button')].find(one => one.textContent === {text:?})"
    );
    page.until(&found).await;
    page.eval(&format!("{found}.click()")).await;
}

/// Chooses an action from the menu of the first row that has these words.
pub(super) async fn choose_row_action(page: &mut Page, list: &str, words: &str, action: &str) {
    let button = format!(
        "[...document.querySelectorAll('#{list} tr')].find(row => row.textContent.includes({words:?}))?.querySelector('button')"
    );
    page.until(&button).await;
    page.eval(&format!("{button}.click()")).await;
    press(page, ".office-menu", action).await;
}

/// Fills in the open dialog, and submits it.
async fn submit(page: &mut Page, fields: &[(&str, &str)]) {
    for (field, typed) in fields {
        page.until(&format!("document.getElementById('{field}')"))
            .await;
        fill(page, field, typed).await;
    }
    click(page, "#question-yes").await;
}

pub(super) async fn save(page: &mut Page, fields: &[(&str, &str)]) {
    submit(page, fields).await;
    page.until(NO_DIALOG).await;
}

async fn is_rejected(page: &mut Page, words: &str) {
    let message = "document.querySelector('.question form > [role=alert]').textContent";
    page.until(&format!("{message}.includes({words:?})")).await;
}

/// Returns the sale's ID.
async fn create_sale(host: &mut Page) -> String {
    click(host, "#new-sale:not([hidden])").await;
    host.eval("document.querySelectorAll('.question details').forEach(part => part.open = true)")
        .await;
    let end = in_hours(48);
    let terms = [
        ("field-title", "Spring sale"),
        ("field-first-end", &end[..16]),
        ("field-premium", "25"),
        ("field-commission", "10"),
        ("field-tax", "20"),
        ("issuer-name", "Hall & Sons"),
        ("issuer-address", "Whitby"),
        ("field-bank-holder", "Hall & Sons"),
        ("field-bank-number", "GB82WEST12345698765432"),
    ];
    submit(host, &terms).await;
    is_rejected(host, "must show your VAT number").await;
    assert_usable(host).await;
    submit(host, &[("issuer-tax-id", "GB123456789")]).await;
    host.until("document.getElementById('office-stage')?.textContent === 'Draft'")
        .await;
    text(&host.eval("location.pathname.split('/')[2]").await).to_owned()
}

/// Every lot starts at 100. Lot 1 has a reserve, can be shipped, and is under the margin scheme.
fn spreadsheet() -> String {
    let heading = "Lot,Title,Starting bid,Reserve,Shipping,Tax rule,Consignor,Consignor name,Consignor address,IBAN,Insurance fee";
    let rows = (1..=LOTS).map(|lot| {
        let terms = if lot == 1 { "500,10,margin" } else { ",," };
        let seller = (lot - 1) % SOLD_LOTS + 1;
        format!(
            "{lot},Vase no. {lot},100,{terms},C{seller},=Seller {seller},York,0012345{seller},5"
        )
    });
    let lines: Vec<String> = std::iter::once(heading.to_owned()).chain(rows).collect();
    lines.join("\n")
}

async fn import_and_publish(host: &mut Page) {
    click(host, "#import-lots").await;
    let choose_file = format!(
        "(() => {{
            const [files, field] = [new DataTransfer(), document.getElementById('field-sheet-file')];
            files.items.add(new File([{:?}], 'lots.csv'));
            field.files = files.files;
            field.dispatchEvent(new Event('change', {{bubbles: true}}));
        }})()",
        spreadsheet()
    );
    host.eval(&choose_file).await;
    host.until(&has_text(
        "import-status",
        "may affect money: Insurance fee",
    ))
    .await;
    submit(host, &[]).await;
    is_rejected(host, "Nothing was imported").await;
    let leave_out = "(() => {
        const field = document.querySelector('[data-column=\"Insurance fee\"]');
        field.value = '-';
        field.dispatchEvent(new Event('change', {bubbles: true}));
    })()";
    host.eval(leave_out).await;
    host.until(&has_text("import-status", "New lots: 50."))
        .await;
    assert_usable(host).await;
    host.screenshot("office-1-import.png").await;
    save(host, &[]).await;
    host.until(&has_text("office-lots", "Vase no. 50")).await;

    // `edit_lots` would take this for an edit of lot 1.
    click(host, "#add-lot").await;
    let lot = [
        ("field-label", "001"),
        ("field-title", "A jug"),
        ("field-start", "1 250,5"),
    ];
    submit(host, &lot).await;
    is_rejected(host, "Another lot has this number").await;
    press(host, ".question", "Not now").await;
    host.until(NO_DIALOG).await;

    click(host, "#publish").await;
    save(host, &[]).await;
    host.until(&has_text("office-stage", "Published")).await;
}

/// The sale through the API, for the bidders without a browser and for the passing of time.
struct Api<'a> {
    grid: &'a Grid,
    sale: &'a str,
    host: Uuid,
}

impl Api<'_> {
    async fn post(&self, name: &str, user: Uuid, mut body: Value) {
        body["sale_id"] = json!(self.sale);
        let path = format!("/v1/saleroom/{name}");
        self.grid.post(&path, user, body).await;
    }

    async fn register_and_bid(&self, user: Uuid, name: &str, lots: &[u32]) {
        let billing = json!({"billing": {"name": name, "address": "York"}});
        self.post("register", user, billing).await;
        for lot in lots {
            let bid = json!({"lot": lot, "amount": euros("100.00")});
            self.post("bid", user, bid).await;
        }
    }

    /// Sends a request that names an end half a second ahead, until one arrives before that end.
    async fn end_soon(&self, name: &str, body: impl Fn(&str) -> Value) {
        let path = format!("/v1/saleroom/{name}");
        wait_for("an end that is still ahead when it arrives", async || {
            let soon = jiff::Timestamp::now() + jiff::SignedDuration::from_millis(500);
            let mut body = body(&soon.to_string());
            body["sale_id"] = json!(self.sale);
            let post = reqwest::Method::POST;
            let (status, _) = self.grid.call(0, post, &path, self.host, body).await;
            (status < 300).then_some(())
        })
        .await;
    }

    /// An edit cannot bring forward the end of a lot with bids, but a release can.
    async fn close(&self) {
        for lot in 1..=SOLD_LOTS {
            let hold = json!({"lot": lot, "act": "hold_back"});
            self.post("run-lot", self.host, hold).await;
            let release = |end: &str| json!({"lot": lot, "act": "release", "ends_at": end});
            self.end_soon("run-lot", release).await;
        }
        self.end_soon("edit-lots", |end| {
            let edit = |lot: u32| json!({"label": lot.to_string(), "ends_at": end});
            json!({"lots": (SOLD_LOTS + 1..=LOTS).map(edit).collect::<Vec<_>>()})
        })
        .await;
    }
}

async fn bid_from_the_list_and_lower_the_reserve(buyer: &mut Page, host: &mut Page, sale: &str) {
    open(buyer, &format!("/catalogue/{sale}")).await;
    click(buyer, "#lots .lot-bid").await;
    buyer.until("document.getElementById('field-bid')").await;
    fill(buyer, "field-bid", "300").await;
    buyer
        .until(&has_text("quick-cost", "Total to pay€390.00"))
        .await;
    save(buyer, &[]).await;

    host.until(&has_text("office-lots", "Reserve not met"))
        .await;
    choose_row_action(host, "office-lots", "Reserve not met", "Edit").await;
    submit(host, &[("field-reserve", "250")]).await;
    is_rejected(host, "Please confirm").await;
    host.ignore_errors_for("/edit-lots");
    click(host, "#field-confirm").await;
    save(host, &[]).await;
    host.until(&has_text("account-bids", "€650.00")).await;
    assert_usable(host).await;
    host.screenshot("office-2-overview.png").await;
}

async fn record_the_transfer(host: &mut Page) {
    host.until(&has_text("office-stage", "Ended")).await;
    wait_for("all invoices", async || {
        click(host, "#tab-invoices").await;
        let are_all = host.eval(&shows("#office-invoices tr", 3)).await;
        (are_all == true).then_some(())
    })
    .await;
    // The payment is first recorded on the wrong invoice.
    for (action, unpaid) in [
        ("Record a payment", "€400.00"),
        ("Reverse a payment", "€650.00"),
    ] {
        choose_row_action(host, "office-invoices", "Ann Lee", action).await;
        save(host, &[]).await;
        host.until(&has_text("account-unpaid", unpaid)).await;
        host.until(&has_text("office-said", "Done")).await;
    }
    choose_row_action(host, "office-invoices", "Cy Weber", "Record a payment").await;
    save(host, &[("field-reference", "BK-7731")]).await;
    host.until(&has_text("account-unpaid", "€350.00")).await;
}

/// The premium of 62.50 and the shipping of 10 include their tax, which the margin scheme hides.
async fn correct_the_invoice_and_pay_by_card(buyer: &mut Page, sale: &str) {
    open(buyer, &format!("/invoice/{sale}")).await;
    click(buyer, "#correct").await;
    click(buyer, "#correct-shipping").await;
    save(buyer, &[("correct-name", "Lee <b>Ltd</b>")]).await;
    let printed = [
        "Lee <b>Ltd</b>",
        "Date of supply",
        "Invoice total€337.00",
        "Margin scheme – Second-hand goods",
        "GB82WEST12345698765432",
    ];
    for words in printed {
        assert_eq!(buyer.eval(&has_text("sheet", words)).await, true, "{words}");
    }
    for words in ["20%", "Works of art"] {
        assert_eq!(
            buyer.eval(&has_text("sheet", words)).await,
            false,
            "{words}"
        );
    }
    buyer.until(&shows("#papers li", 2)).await;
    click(buyer, "#pay-provider").await;
    buyer.until("location.pathname.startsWith('/pay/')").await;
    pay_at_provider(buyer).await;
    buyer.until(&has_text("invoice-state", "Paid")).await;
}

async fn pay_from_the_wallet(buyer: &mut Page, sale: &str) {
    buyer.until("!document.getElementById('go').disabled").await;
    fill(buyer, "sum", "150").await;
    click(buyer, "#go").await;
    pay_at_provider(buyer).await;
    buyer.until(&has_text("balances", "€150.00")).await;
    open(buyer, &format!("/invoice/{sale}")).await;
    let tax_summary = "Tax, 20%€25.00€5.00€30.00";
    assert_eq!(buyer.eval(&has_text("sheet", tax_summary)).await, true);
    click(buyer, "#pay-wallet").await;
    buyer.until(&has_text("invoice-state", "Paid")).await;
}

/// Each seller gets the hammer price less a tenth, and less the tax on that.
async fn pay_the_sellers(host: &mut Page) {
    click(host, "#tab-sellers").await;
    host.until(&has_text("account-proceeds", "€572.00")).await;
    click(host, "#issue-statements:not([hidden])").await;
    save(host, &[]).await;

    let keep_download = "HTMLAnchorElement.prototype.click = () => {};
        URL.createObjectURL = (file) => void file.text().then((text) => globalThis.csv = text); 0";
    host.eval(keep_download).await;
    click(host, "#payout-list:not([hidden])").await;
    host.until("globalThis.csv").await;
    let list = host.eval("globalThis.csv").await;
    let rows: Vec<&str> = text(&list).lines().skip(1).collect();
    let first =
        r#""C1","'=Seller 1","'=Seller 1","'00123451","","220.00","EUR","Spring sale, Statement "#;
    assert_eq!(rows.len(), 5);
    assert!(
        rows[0].starts_with(first) && rows[0].contains("-S0001"),
        "{list}"
    );

    click(host, "#mark-paid").await;
    host.until("document.querySelector('.question')?.textContent.includes('€572.00')")
        .await;
    save(host, &[]).await;
    host.until(&shows("#office-sellers .badge.good", 5)).await;
    assert_usable(host).await;
    host.screenshot("office-3-sellers.png").await;
    click(host, "#tab-corrections").await;
    host.until(&has_text("office-corrections", "Lot editedReserve"))
        .await;
}

async fn print_the_statements(host: &mut Page) {
    let address = host.eval("document.getElementById('print-statements').href");
    let address = address.await;
    open(host, text(&address)).await;
    host.until(&shows(".statement", 5)).await;
    for words in ["Balance payable to you€220.00", "€25.0020%€5.00€30.00"] {
        assert_eq!(host.eval(&has_text("main", words)).await, true, "{words}");
    }
    assert_usable(host).await;
    let paper = json!({"preferCSSPageSize": true});
    let printed = host.call("Page.printToPDF", paper).await;
    save_artifact("office-4-statements.pdf", text(&printed["data"]));
}

async fn record_a_dispute(host: &mut Page) {
    click(host, "#tab-invoices").await;
    host.until(&shows("#office-invoices .badge.good", 3)).await;
    choose_row_action(host, "office-invoices", "Ben Okri", "Record a dispute").await;
    save(host, &[]).await;
}

async fn remove_the_mark(buyer: &mut Page, host: &mut Page) {
    buyer.until(&has_text("invoice-stand", "disputed")).await;
    open(buyer, "/reputation").await;
    press(buyer, "#marks", "Object").await;
    save(buyer, &[("field-ground", "paid")]).await;
    buyer.until(&has_text("marks", "You have objected")).await;
    buyer.until(&has_text("index-title", "40 of 100")).await;
    open(host, "/reputation?manager").await;
    press(host, "#objections", "Remove the mark").await;
    save(host, &[]).await;
    buyer.until(&has_text("index-title", "66 of 100")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sale_is_run_from_the_consignors_spreadsheet_to_their_payouts() {
    let Some(program) = chromium() else {
        return;
    };
    let folder = tempfile::tempdir().expect("temporary directory");
    let arguments = ["--no-database", "--nodes=1"];
    let (grid, _sandbox) = Grid::up_with_sandbox(&folder.path().join("data"), &arguments).await;
    let browser = Browser::start(&program);
    let [selling, wallets] =
        ["selling", "wallets"].map(|page| format!("{}/{page}", grid.gateway(0)));
    let mut host = browser.page(&selling, PHONE).await;
    let mut ann = browser.page(&selling, PHONE).await;
    let mut ben = browser.page(&wallets, PHONE).await;

    let sale = create_sale(&mut host).await;
    import_and_publish(&mut host).await;
    let api = Api {
        grid: &grid,
        sale: &sale,
        host: user_of(&mut host).await,
    };
    let (anns, bens) = (user_of(&mut ann).await, user_of(&mut ben).await);
    api.register_and_bid(anns, "Ann Lee", &[]).await;
    api.register_and_bid(bens, "Ben Okri", &[2]).await;
    api.register_and_bid(person(1), "Cy Weber", &[3, 4, 5])
        .await;
    bid_from_the_list_and_lower_the_reserve(&mut ann, &mut host, &sale).await;
    api.close().await;

    record_the_transfer(&mut host).await;
    tokio::join!(
        correct_the_invoice_and_pay_by_card(&mut ann, &sale),
        pay_from_the_wallet(&mut ben, &sale)
    );
    pay_the_sellers(&mut host).await;
    record_a_dispute(&mut host).await;
    print_the_statements(&mut host).await;
    remove_the_mark(&mut ben, &mut host).await;
    // No exchange rates are set.
    ben.ignore_errors_for("/v1/rates");
    for page in [host, ann, ben] {
        page.assert_clean();
    }
    grid.stop().await;
}
