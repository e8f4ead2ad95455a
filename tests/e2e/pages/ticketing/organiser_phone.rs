//! An organiser and a buyer on phones: a deleted draft, the time to pay, cancelled tickets, and refunds that need the staff.

use serde_json::json;

use super::organiser::{
    buy, confirm_dialog, enter, mail_to, sees, the_counter_sells, the_event_is_made,
};
use super::tickets::{click, press, set_behaviour};
use crate::pages::deployed::{deploy, issue_token, logged_in};
use crate::pages::{Grid, PHONE, Page, assert_usable, shows};
use crate::support::{person, text, wait_for};

const HOST_MAIL: &str = "hal@example.com";

async fn check_screen(page: &mut Page, name: &str) {
    assert_usable(page).await;
    page.screenshot(&format!("organiser-phone-{name}.png"))
        .await;
}

async fn go(page: &mut Page, path: &str) {
    page.eval(&format!(
        "isLeft = true; void setTimeout(() => location.assign({path:?}))"
    ))
    .await;
    page.until("!globalThis.isLeft").await;
}

async fn a_draft_is_deleted(host: &mut Page) {
    the_event_is_made(host).await;
    click(host, "#delete-event:not([hidden])").await;
    host.until("document.getElementById('question-yes')").await;
    check_screen(host, "1-delete").await;
    click(host, "#question-yes").await;
    host.until(
        "location.pathname === '/organiser' && document.getElementById('main').ariaBusy !== 'true'",
    )
    .await;
    host.until("!document.getElementById('main').textContent.includes('Midnight')")
        .await;
}

/// Returns the event's ID.
async fn the_form_sets_five_minutes_to_pay(grid: &Grid, host: &mut Page) -> String {
    go(host, "/organiser/new").await;
    host.until("document.getElementById('field-pay-minutes')?.value === '5'")
        .await;
    host.eval("document.getElementById('field-pay-minutes').scrollIntoView({block: 'center'})")
        .await;
    check_screen(host, "2-time-to-pay").await;
    let event = the_event_is_made(host).await;
    for step in ["#publish", "#open-sale"] {
        click(host, &format!("{step}:not([hidden])")).await;
        confirm_dialog(host).await;
    }
    sees(host, "org-stage", "On sale").await;
    let returns = json!({"event_id": event, "steps": [{"hours_before": 1, "percent": 100}]});
    grid.post("/v1/sales/returns", person(99), returns).await;
    event
}

async fn return_a_ticket(buyer: &mut Page, cancelled: usize) {
    press(buyer, "Return").await;
    click(buyer, "#back-dialog[open] button[value=yes]").await;
    buyer
        .until(&shows(".cancelled-tickets li", cancelled))
        .await;
    buyer.until(&shows("ul.tickets > li", 3 - cancelled)).await;
}

async fn the_counter_asks_how_money_goes_back(host: &mut Page) {
    click(host, "#tab-orders").await;
    click(host, "#orders-list [data-deed=refund]").await;
    host.until("document.getElementById('field-refund-method')?.value === 'cash'")
        .await;
    enter(host, "field-refund-method", "card_terminal").await;
    check_screen(host, "6-counter-refund").await;
    confirm_dialog(host).await;
    sees(host, "said", "Pay back €39.00: Card").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn events_are_deleted_paid_in_five_minutes_and_refunded_from_a_phone() {
    let Some((_deployment, mut grid, browser)) = deploy(&["--no-database", "--demo"], &[]).await
    else {
        return;
    };
    let token = issue_token(&mut grid, 99, "host");
    let mut host = logged_in(&browser, &token, "/organiser/new", PHONE).await;
    a_draft_is_deleted(&mut host).await;
    let event = the_form_sets_five_minutes_to_pay(&grid, &mut host).await;

    issue_token(&mut grid, 2, "bidder");
    let token = issue_token(&mut grid, 1, "bidder");
    let mut ann = logged_in(&browser, &token, &format!("/event/{event}"), PHONE).await;
    let sandbox = buy(&mut ann, 3, "ann@example.com").await;
    host.until("document.getElementById('delete-event').hidden")
        .await;
    let hold = grid
        .post(
            &format!("/v1/events/{event}/holds"),
            person(2),
            json!({"quantity": 1}),
        )
        .await;
    let checkout = json!({"event_id": event, "hold_id": hold["hold_id"]});
    let order = grid.post("/v1/orders/check-out", person(2), checkout).await;
    let time = |it: &serde_json::Value| text(it).parse::<jiff::Timestamp>().expect("a time");
    assert!(
        time(&order["pay_until"]) < time(&hold["expires_at"]),
        "five minutes of ten: {order}"
    );

    grid.post("/v1/person/set", person(99), json!({"mail": HOST_MAIL}))
        .await;
    let code = mail_to(&sandbox, HOST_MAIL, "is your code").await;
    grid.post(
        "/v1/person/confirm-mail",
        person(99),
        json!({"code": text(&code["subject"])[..6]}),
    )
    .await;
    set_behaviour(&sandbox, &json!({"defers_refunds": true})).await;
    return_a_ticket(&mut ann, 1).await;
    wait_for("the rejection", async || {
        let own = grid.get("/v1/orders", person(1)).await;
        let cancelled = own["cancelled_tickets"].as_array()?.len();
        (own["orders"][0]["refunds"][0]["detail"] == "retrying" && cancelled == 1).then_some(())
    })
    .await;
    set_behaviour(&sandbox, &json!({"refuses_refunds": true})).await;
    return_a_ticket(&mut ann, 2).await;
    sees(&mut ann, "events", "Ticket cancelled").await;
    ann.eval("document.querySelector('.cancelled-tickets').scrollIntoView({block: 'center'})")
        .await;
    check_screen(&mut ann, "3-cancelled-tickets").await;
    let told = mail_to(&sandbox, HOST_MAIL, "has failed").await;
    assert!(
        text(&told["text"]).contains(&format!("/sale/{event}")),
        "{told}"
    );

    the_counter_sells(&mut host).await;
    the_counter_asks_how_money_goes_back(&mut host).await;
    sees(&mut host, "orders-list", "retried every hour").await;
    host.eval("document.querySelector('#orders-list [data-deed=settle]').scrollIntoView({block: 'center'})").await;
    check_screen(&mut host, "4-refunds").await;
    host.assert_clean();
    ann.assert_clean();
    grid.stop().await;
}
