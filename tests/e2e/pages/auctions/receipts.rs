//! Receipts on a bidder's phone, in a grid with a planted bug: it acknowledges a leader's higher maximum, and then drops it.

use serde_json::json;

use super::saleroom::{Sale, euros};
use crate::pages::deployed::{deploy, issue_token, logged_in};
use crate::pages::languages::open;
use crate::pages::ticketing::tickets::{click, fill};
use crate::pages::{PHONE, Page, assert_usable, has_text};
use crate::pump::dispute_folder::{assert_has_in_order, read_folder, verify_receipts};
use crate::support::{person, text, wait_for};

const ANN: u128 = 1;
const BEN: u128 = 2;
const HOST: u128 = 99;
const DROPPED: &str = "Your bid of €900.00 from";

async fn bid(page: &mut Page, maximum: &str, receipts_after: usize) {
    fill(page, "offer-amount", maximum).await;
    page.until(&has_text("offer-cost", "Total to pay€")).await;
    click(page, "#offer-go").await;
    page.until("document.getElementById('bind-dialog').open")
        .await;
    click(page, "#bind").await;
    let kept = "JSON.parse(localStorage.getItem('spacegrid.receipts'))?.length";
    page.until(&format!("{kept} === {receipts_after}")).await;
}

async fn download(page: &mut Page) -> String {
    let keep_download = "HTMLAnchorElement.prototype.click = () => {};
        URL.createObjectURL = (file) => void file.text().then((text) => globalThis.saved = text); 0";
    page.eval(keep_download).await;
    click(page, "#receipts-save").await;
    page.until("globalThis.saved").await;
    text(&page.eval("globalThis.saved").await).to_owned()
}

async fn shows_and_captures(page: &mut Page, id: &str, words: &str, name: &str) {
    page.until(&has_text(id, words)).await;
    assert_usable(page).await;
    page.screenshot(&format!("receipts-{name}.png")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_page_and_the_verifier_report_a_dropped_maximum() {
    let environment = [
        ("TEST_PLANTED_BUG", "drop_changed_maximum"),
        ("SPACEGRID_PUMP__AUDIT_ROOT_INTERVAL_S", "1"),
    ];
    let Some((_deployment, mut grid, browser)) = deploy(&[], &environment).await else {
        return;
    };
    issue_token(&mut grid, HOST, "host");
    let tokens = [ANN, BEN].map(|user| issue_token(&mut grid, user, "bidder"));
    let sale = Sale::open(&grid, person(HOST), json!({}), json!({})).await;
    for user in [ANN, BEN] {
        let billing = json!({"billing": {"name": "A bidder", "address": "2 Low Road"}});
        sale.call("register", person(user), billing).await;
    }
    let lot = format!("/catalogue/{}?lot=1", sale.id);
    let mut ann = logged_in(&browser, &tokens[0], &lot, PHONE).await;
    bid(&mut ann, "200", 1).await;
    bid(&mut ann, "900", 2).await;
    shows_and_captures(&mut ann, "receipts-hint", "After the hammer", "1-open").await;
    let lost = "no longer has your bid of €900.00";
    open(&mut ann, "/bids").await;
    ann.until(&has_text("own-sales", lost)).await;
    open(&mut ann, &lot).await;
    shows_and_captures(&mut ann, "receipts-said", lost, "1-lost").await;
    let from_elsewhere = json!({"lot": 1, "maximum": euros("300.00")});
    sale.call("bid", person(BEN), from_elsewhere).await;
    sale.end().await;

    shows_and_captures(&mut ann, "receipts-said", DROPPED, "2-dropped").await;
    assert_eq!(ann.eval(&has_text("receipts-said", "€200.00")).await, false);
    let anns_file = download(&mut ann).await;
    open(&mut ann, "/bids").await;
    shows_and_captures(&mut ann, "own-sales", DROPPED, "3-list").await;

    let mut ben = logged_in(&browser, &tokens[1], &lot, PHONE).await;
    let counted = "All your bids on this lot were counted.";
    shows_and_captures(&mut ben, "receipts-said", counted, "4-counted").await;
    ben.until(&has_text("receipts-hint", "not placed on this device"))
        .await;
    let bens_file = download(&mut ben).await;
    ben.eval("document.getElementById('terms-part').open = true")
        .await;
    shows_and_captures(&mut ben, "receipt-key", "spacegrid-receipts+", "5-key").await;
    let receipt_key = ben
        .eval("document.getElementById('receipt-key').textContent")
        .await;
    ann.assert_clean();
    ben.assert_clean();
    if !grid.has_database() {
        return;
    }

    let folder = tempfile::tempdir().expect("temporary directory");
    let out = folder.path().join("lot");
    let export = [
        "audit",
        "dispute",
        &sale.id,
        "--lot=1",
        "--out",
        out.to_str().expect("a plain path"),
    ];
    let files = wait_for("the seal is under a signed root", async || {
        let _ = std::fs::remove_dir_all(&out);
        grid.run(&export);
        out.join("commitments.txt")
            .exists()
            .then(|| read_folder(&out))
    })
    .await;
    let audit_key = grid.run(&["audit", "key"]).done();
    let keys = [text(&audit_key["public_key"]), text(&receipt_key)];
    let (code, printed) = verify_receipts(&files, keys, anns_file.as_bytes());
    assert_eq!(code, Some(3), "{printed}");
    let verdicts = [
        "INCLUDED: maximum bid of 200.00 EUR",
        "It was outbid",
        "\nMISSING: maximum bid of 900.00 EUR",
    ];
    assert_has_in_order(&printed, &verdicts);
    let (code, printed) = verify_receipts(&files, keys, bens_file.as_bytes());
    assert!(
        code == Some(0) && printed.contains("won the lot"),
        "{printed}"
    );
    grid.stop().await;
}
