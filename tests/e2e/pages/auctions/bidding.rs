//! The auction page in a lot's last minutes: the bid is the amount that the user intended, and stale data is never shown as live.

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::json;

use crate::pages::languages::{open, user_of};
use crate::pages::ticketing::buying::record_sent_messages;
use crate::pages::{
    PHONE, auction, auction_until, await_bidding_form, enter_at, has_text, lead,
    set_up_three_nodes, shows,
};
use crate::support::browser::Page;
use crate::support::{Grid, person, wait_for};

/// Bids as another user, through a different gateway from the page's.
async fn bid_of_another(grid: &Grid, id: &str, amount: &str) {
    let path = format!("/v1/auctions/{id}/bids");
    wait_for("the bid is in", async || {
        let body = json!({"amount": amount});
        let (status, answer) = grid
            .call(1, reqwest::Method::POST, &path, person(7), body)
            .await;
        (status == 201 || answer["code"] == "own_bid_leads").then_some(())
    })
    .await;
}

/// Replaces the amount in the input field.
async fn write_amount(page: &mut Page, amount: &str) {
    page.tab_to("amount").await;
    page.eval("document.getElementById('amount').select()")
        .await;
    page.write(amount).await;
}

/// The page resumes from a snapshot and cannot read the bids that it missed. It must not show its own bid as the latest.
async fn be_outbid_during_a_cut(grid: &Grid, id: &str, page: &mut Page) {
    page.eval(
        "globalThis.plainSend ??= WebSocket.prototype.send;
         WebSocket.prototype.send = function (text) {
           const message = JSON.parse(text);
           globalThis.socket = this;
           if (message.type === 'subscribe' && message.auction_id) {
             const anew = JSON.stringify({...message, from: undefined, epoch: undefined});
             globalThis.comeBack = () => plainSend.call(this, anew);
           } else {
             plainSend.call(this, text);
           }
         }; 0",
    )
    .await;
    write_amount(page, "160").await;
    page.press("Enter").await;
    page.until(&has_text("standing", "You lead")).await;
    page.call("Network.enable", json!({})).await;
    page.call("Network.setBlockedURLs", json!({"urls": ["*/bids?*"]}))
        .await;
    page.eval("socket.close()").await;
    page.until("globalThis.comeBack").await;
    bid_of_another(grid, id, "170.00").await;
    page.eval("comeBack()").await;
    page.until(&has_text("price", "170.00")).await;
    page.until(&has_text("standing", "You have been outbid"))
        .await;
}

fn in_seconds(seconds: i64) -> String {
    let at = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(seconds);
    at.to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_typed_amount_is_bid_and_a_likely_typo_needs_confirmation() {
    let Some((_folder, grid, browser)) = set_up_three_nodes() else {
        return;
    };
    let id = auction(&grid).await;
    let mut page = browser
        .page(&format!("{}/auction/{id}", grid.gateway(0)), PHONE)
        .await;
    await_bidding_form(&mut page).await;
    record_sent_messages(&mut page).await;
    // Another bid arrives between two keystrokes, and exceeds the amount typed so far.
    write_amount(&mut page, "15").await;
    bid_of_another(&grid, &id, "120.00").await;
    page.until(&has_text("price", "120.00")).await;
    page.write("0").await;
    let typed = "document.getElementById('amount').value";
    assert_eq!(page.eval(typed).await, "150");
    page.press("Enter").await;
    page.until(&has_text("price", "150.00")).await;
    page.until(&has_text("standing", "You lead")).await;
    let sent_types =
        "sent.map(one => one.type).filter(type => ['follow', 'place_bid'].includes(type))";
    assert_eq!(page.eval(sent_types).await, json!(["follow", "place_bid"]));
    // A bid far above the minimum needs confirmation. A second Enter returns to the amount instead of bidding.
    write_amount(&mut page, "15200").await;
    page.press("Enter").await;
    page.until("document.getElementById('sure-dialog').open")
        .await;
    page.until(&has_text("sure-title", "15,200.00")).await;
    page.screenshot("auction-phone-sure.png").await;
    page.press("Enter").await;
    page.until("!document.getElementById('sure-dialog').open")
        .await;
    enter_at(&mut page, "withdraw").await;
    enter_at(&mut page, "withdraw-sure").await;
    page.until(&has_text("price", "120.00")).await;
    page.until(&shows("#history li.withdrawn", 1)).await;
    assert_eq!(page.eval(&shows("#history li", 2)).await, true);
    page.assert_clean();
    be_outbid_during_a_cut(&grid, &id, &mut page).await;
    grid.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_that_stalls_near_the_end_is_not_shown_as_live() {
    let Some((_folder, grid, browser)) = set_up_three_nodes() else {
        return;
    };
    // The browser has started and cached the page before the short auction begins: a slow machine needs that long.
    let mut home = browser.page(grid.gateway(1), PHONE).await;
    user_of(&mut home).await;
    let short = auction_until(&grid, &in_seconds(10)).await;
    open(&mut home, "/").await;
    home.until(&format!("document.querySelector('a[href$=\"{short}\"]')"))
        .await;
    let id = auction_until(&grid, &in_seconds(115)).await;
    let mut page = browser
        .page(&format!("{}/auction/{id}", grid.gateway(0)), PHONE)
        .await;
    await_bidding_form(&mut page).await;
    lead(&mut page).await;
    page.until(&has_text("standing", "You lead")).await;
    let node = Pid::from_raw(grid.node_pid(1));
    kill(node, Signal::SIGSTOP).expect("running");
    page.until(&has_text("standing", "No updates since then"))
        .await;
    page.until("document.querySelector('main.old')").await;
    page.screenshot("auction-phone-silent.png").await;
    bid_of_another(&grid, &id, "110.00").await;
    kill(node, Signal::SIGCONT).expect("the node runs");
    page.until(&has_text("standing", "You have been outbid"))
        .await;
    page.until("!document.querySelector('main.old')").await;
    // Meanwhile the front page has noticed by itself that the other lot has ended.
    home.until(&format!("!document.querySelector('a[href$=\"{short}\"]')"))
        .await;
    grid.stop().await;
}
