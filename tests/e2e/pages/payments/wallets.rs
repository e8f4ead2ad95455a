//! Wallets on a phone: a top-up, a currency exchange, a transfer to a user whose page is open, and a ticket purchase.

use crate::pages::node_count;
use crate::pages::ticketing::tickets::{
    address_transfer, click, fill, go_to_pay, hold_seats, pay_at_provider,
};
use crate::pages::{Browser, Grid, PHONE, Page, assert_usable, chromium, has_text, shows};
use crate::support::sample;

/// Selects a tab, fills in its form, and submits it.
async fn submit_form(page: &mut Page, tab: &str, fields: &[(&str, &str)]) {
    page.eval(&format!("document.getElementById('{tab}').click()"))
        .await;
    for (id, value) in fields {
        let fill = format!(
            "(() => {{ const field = document.getElementById('{id}'); field.value = {value:?};
               field.dispatchEvent(new Event('change', {{bubbles: true}})); return field.value; }})()"
        );
        assert_eq!(page.eval(&fill).await, *value, "{id}");
    }
    page.eval("document.getElementById('go').click()").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn money_is_paid_in_exchanged_and_transferred_to_a_user_who_sees_it_arrive() {
    let Some(program) = chromium() else {
        return;
    };
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(
        &folder.path().join("data"),
        &["--no-database", "--demo", node_count()],
    );
    let browser = Browser::start(&program);
    let set = grid.run(&["import", "rates", &sample("rates.csv"), "--margin=1"]);
    assert_eq!(set.done()["date"], "2026-12-18");

    let address = |gateway| format!("{gateway}/wallets");
    let mut ann = browser.page(&address(grid.gateway(0)), PHONE).await;
    let mut ben = browser.page(&address(grid.last_gateway()), PHONE).await;
    for page in [&mut ann, &mut ben] {
        page.until("!document.getElementById('nothing').hidden")
            .await;
        assert_usable(page).await;
    }

    submit_form(&mut ann, "do-top-up", &[("currency", "USD"), ("sum", "40")]).await;
    ann.until(
        "location.pathname.startsWith('/pay/') && document.querySelector('button[value=pay]')",
    )
    .await;
    ann.eval("document.querySelector('button[value=pay]').click()")
        .await;
    ann.until("document.querySelector('a.button')").await;
    ann.eval("document.querySelector('a.button').click()").await;
    ann.until(&has_text("balances", "40.00")).await;

    let exchange = [("currency", "USD"), ("buy", "EUR"), ("sum", "22")];
    submit_form(&mut ann, "do-exchange", &exchange).await;
    ann.until("document.getElementById('quote-dialog').open")
        .await;
    ann.eval("document.querySelector('#quote-dialog button[value=yes]').click()")
        .await;
    // 22 dollars are 20 euros, of which the operator keeps 1%.
    ann.until(&has_text("balances", "19.80")).await;
    ann.until(&has_text("balances", "18.00")).await;

    let user_id = ben
        .eval("document.getElementById('number').textContent")
        .await;
    let user_id = user_id.as_str().expect("a number").to_owned();
    submit_form(&mut ann, "do-send", &[("currency", "EUR"), ("sum", "5,50")]).await;
    address_transfer(&mut ann, &user_id).await;
    fill(&mut ann, "transfer-note", "For the <b>tickets</b>").await;
    click(&mut ann, "#transfer-confirm").await;
    ben.until(&has_text("balances", "5.50")).await;
    ben.until(&has_text("movements", "For the <b>tickets</b>"))
        .await;
    ann.until(&has_text("balances", "14.30")).await;
    assert_eq!(ben.eval(&shows("#balances .card", 1)).await, true);
    for (page, name) in [(&mut ann, "wallet-sent.png"), (&mut ben, "wallet-got.png")] {
        assert_usable(page).await;
        page.screenshot(name).await;
        page.assert_clean();
    }

    // The wallet pays a part of a ticket, and the payment page asks for the rest.
    ann.eval("document.querySelector('a.brand').click()").await;
    hold_seats(&mut ann, 1).await;
    ann.until(&has_text("wallet-text", "14.30")).await;
    click(&mut ann, "#from-wallet").await;
    ann.until("!document.getElementById('rest-part').hidden")
        .await;
    ann.screenshot("wallet-pays-a-part.png").await;
    go_to_pay(&mut ann, "#confirm").await;
    pay_at_provider(&mut ann).await;
    ann.until(&shows("ul.tickets > li", 1)).await;
    ann.until(&has_text("past", "14.30 from your wallet")).await;
    grid.stop().await;
}
