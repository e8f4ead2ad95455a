//! A ticket's life cycle on a phone: seats are chosen, changed and paid for, one ticket is transferred and checked in once, and the
//! other is returned. Also the organiser's view of these steps.

use serde_json::{Value, json};

use crate::pages::node_count;
use crate::pages::{
    Browser, Grid, PHONE, Page, assert_usable, await_event_list, await_event_page, chromium,
    go_back, has_text, shows,
};
use crate::support::{text, wait_for};

pub(crate) async fn click(page: &mut Page, selector: &str) {
    let found = format!("document.querySelector({selector:?})");
    page.until(&found).await;
    page.eval(&format!("{found}.click()")).await;
}

/// Clicks the first button with that text.
pub(crate) async fn press(page: &mut Page, text: &str) {
    let found = format!(
        "[...document.querySelectorAll('#events button')].find(one => one.textContent === {text:?})"
    );
    page.until(&found).await;
    page.eval(&format!("{found}.click()")).await;
}

/// Replaces a field's value, as a password manager does.
pub(crate) async fn fill(page: &mut Page, field: &str, text: &str) {
    let field = format!("document.getElementById({field:?})");
    page.until(&format!("{field}.checkVisibility()")).await;
    let typed = "dispatchEvent(new Event('input', {bubbles: true}))";
    page.eval(&format!("{field}.value = {text:?}; {field}.{typed}"))
        .await;
}

/// Enters the recipient in the transfer dialog. Returns the dialog's description of that recipient.
pub(crate) async fn address_transfer(page: &mut Page, to: &str) -> String {
    fill(page, "transfer-to", to).await;
    click(page, "#transfer-next").await;
    let recipient = "document.getElementById('transfer-whom').textContent";
    page.until(recipient).await;
    text(&page.eval(recipient).await).to_owned()
}

pub(crate) const MAIL: &str = "ann@example.com";

/// The newest email in the sandbox whose subject contains `subject`.
pub(crate) async fn mail(sandbox: &str, subject: &str) -> Value {
    wait_for("a mail", async || {
        let mails = http_client::plain()
            .get(format!("{sandbox}/mail.json"))
            .send()
            .await;
        let mails: Vec<Value> = mails.expect("the sandbox").json().await.expect("JSON");
        let mut mails = mails.into_iter();
        let mail = mails.find(|mail| text(&mail["subject"]).contains(subject))?;
        assert_eq!(mail["to"], MAIL, "{mail}");
        Some(mail)
    })
    .await
}

/// Types the code that was sent to the new email address.
async fn confirm_address(page: &mut Page, sandbox: &str) {
    let code = mail(sandbox, "is your code").await;
    let code = text(&code["subject"])[..6].to_owned();
    page.until("!document.getElementById('code-form').hidden")
        .await;
    page.screenshot("ticket-4-code.png").await;
    page.eval(&format!(
        "document.getElementById('mail-code').value = {code:?}"
    ))
    .await;
    click(page, "#code-form button[type=submit]").await;
    page.until("document.getElementById('code-form').hidden")
        .await;
}

/// Selects `count` seats on the map, and holds them.
pub(crate) async fn hold_seats(page: &mut Page, count: usize) {
    await_event_list(page).await;
    click(page, "#events a.card").await;
    await_event_page(page).await;
    page.tab_to("seats").await;
    page.press("PageDown").await;
    for _ in 0..count {
        page.press("Enter").await;
        page.press("ArrowRight").await;
    }
    page.until(&shows("#picked li", count)).await;
    page.screenshot("ticket-1-chosen.png").await;
    click(page, "#hold").await;
    page.until(&shows("#held li", count)).await;
}

/// Goes to the payment page, which must charge the amount that the button showed.
pub(crate) async fn go_to_pay(page: &mut Page, button: &str) {
    let digits = "textContent.replace(/[^0-9.]/g, '')";
    let sum = page
        .eval(&format!("document.querySelector({button:?}).{digits}"))
        .await;
    click(page, button).await;
    page.until("location.pathname.startsWith('/pay/') && document.querySelector('h1')")
        .await;
    let charged = page
        .eval(&format!("document.querySelector('h1').{digits}"))
        .await;
    assert_eq!(charged, sum);
}

/// Buys two seats, with screenshots of the buyer's view. Returns the sandbox's URL.
async fn buy_two(page: &mut Page) -> String {
    hold_seats(page, 2).await;
    pay_for_two(page).await
}

/// Enters the buyer's details, and pays for the two held seats. Returns the sandbox's URL.
async fn pay_for_two(page: &mut Page) -> String {
    for (field, typed) in [("buyer-name", "Ann Lee"), ("buyer-mail", MAIL)] {
        page.eval(&format!(
            "document.getElementById({field:?}).value = {typed:?}"
        ))
        .await;
    }
    page.until(&has_text("return-policy-due", "refund until"))
        .await;
    page.screenshot("ticket-2-held.png").await;
    assert_usable(page).await;
    go_to_pay(page, "#confirm").await;
    page.screenshot("ticket-3-paying.png").await;
    let provider = page.eval("location.origin").await;
    pay_at_provider(page).await;
    page.until("location.pathname === '/orders'").await;
    page.until(&shows("ul.tickets > li", 2)).await;
    page.until(&has_text("confirmation-facts", "2 tickets"))
        .await;
    page.until(&has_text("confirmation-delivery", MAIL)).await;
    page.until("[...document.querySelectorAll('ul.tickets img')].every(one => one.complete && !one.hidden)")
        .await;
    provider.as_str().expect("an address").to_owned()
}

/// Pays at the sandbox's page, and comes back.
pub(crate) async fn pay_at_provider(page: &mut Page) {
    click(page, "button[value=pay]").await;
    click(page, "a.button").await;
}

/// Drops one seat after the payment page has opened, and pays with a declined card. The seats stay held for another attempt.
async fn change_and_be_declined(page: &mut Page) {
    hold_seats(page, 3).await;
    go_to_pay(page, "#confirm").await;
    go_back(page).await;
    page.until(&shows("#held li", 3)).await;
    page.until(&has_text("paying", "already started a payment"))
        .await;
    page.screenshot("ticket-2-changed.png").await;
    click(page, "#held button").await;
    page.until(&shows("#held li", 2)).await;
    go_to_pay(page, "#confirm").await;
    click(page, "button[value=decline]").await;
    click(page, "a.button").await;
    page.until(&has_text("waiting", "Your seats stay reserved"))
        .await;
    page.screenshot("ticket-2-declined.png").await;
    assert_usable(page).await;
    click(page, "#waiting a.button").await;
    page.until(&shows("#held li", 2)).await;
    page.until(&has_text("confirm", "Try again")).await;
}

/// Scans a code, and checks the result on the check-in page.
async fn scan(door: &mut Page, code: &str, expected: &str) {
    let scanned = format!(
        "(() => {{ document.getElementById('code').value = {code:?};
           document.querySelector('#scan button[type=submit]').click(); }})()"
    );
    door.eval(&scanned).await;
    let has_verdict = has_text("verdict", expected);
    let early = "document.getElementById('early-dialog')";
    door.until(&format!("{early}.open || {has_verdict}")).await;
    // The concert is in a month.
    door.eval(&format!(
        "{early}.open && {early}.querySelector('[value=yes]').click()"
    ))
    .await;
    door.until(&has_verdict).await;
}

/// The API refuses dates in the past, so the event's year is replaced in the responses that the page reads.
async fn the_ticket_expires(page: &mut Page) {
    let into_the_past = r#"(() => {
        const parse = JSON.parse;
        JSON.parse = (text) => parse(text?.replace(/"starts_at":"\d{4}/g, '"starts_at":"2020') ?? null);
        Response.prototype.json = async function () { return JSON.parse(await this.text()); };
        document.dispatchEvent(new Event('visibilitychange'));
    })()"#;
    page.eval(into_the_past).await;
    page.until(&has_text("expired", "Expired")).await;
    page.until(&shows("ul.tickets :is(img, code, button)", 0))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_ticket_is_paid_transferred_checked_in_once_and_returned() {
    let Some(program) = chromium() else {
        return;
    };
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(
        &folder.path().join("data"),
        &["--no-database", "--demo", node_count()],
    );
    let browser = Browser::start(&program);
    let mut ann = browser.page(grid.gateway(0), PHONE).await;
    change_and_be_declined(&mut ann).await;
    let sandbox = pay_for_two(&mut ann).await;
    confirm_address(&mut ann, &sandbox).await;
    let ready = mail(&sandbox, "Your tickets for").await;
    assert_eq!(ready["files"].as_array().map(Vec::len), Some(3), "{ready}");
    let words = text(&ready["text"]);
    assert!(
        words.starts_with("Hello,"),
        "the address was not confirmed: {words}"
    );
    assert!(words.contains("/orders"), "{words}");
    assert!(words.contains("% refund until"), "{words}");
    ann.screenshot("ticket-4-bought.png").await;
    assert_usable(&mut ann).await;
    let code = "document.querySelector('ul.tickets code').textContent";
    let old_code = ann.eval(code).await;
    let event = "document.querySelector('#events h2 a').pathname.split('/')[2]";
    let event = ann.eval(event).await;
    let event = event.as_str().expect("an event").to_owned();

    let mut ben = browser
        .page(&format!("{}/orders", grid.last_gateway()), PHONE)
        .await;
    ben.until("document.getElementById('number').textContent !== ''")
        .await;
    let user_id = ben
        .eval("document.getElementById('number').textContent")
        .await;
    press(&mut ann, "Transfer").await;
    // After a typo, the dialog stays open and keeps the input.
    let mistyped = &text(&user_id)[1..];
    fill(&mut ann, "transfer-to", mistyped).await;
    click(&mut ann, "#transfer-next").await;
    ann.until(&has_text("transfer-message", "Please enter"))
        .await;
    let typed = "document.querySelector('dialog[open] #transfer-to').value";
    assert_eq!(ann.eval(typed).await, mistyped);
    // Ben has not used the grid yet, so his user ID is unknown.
    let recipient = address_transfer(&mut ann, text(&user_id)).await;
    assert!(
        recipient.starts_with("We do not know the user ID"),
        "{recipient}"
    );
    ann.screenshot("ticket-4-unknown-number.png").await;
    click(&mut ann, "#transfer-confirm").await;
    ann.until(&shows("ul.tickets > li", 1)).await;
    ben.until(&shows("ul.tickets > li", 1)).await;
    let new_code = ben.eval(code).await;
    assert_ne!(new_code, old_code);
    press(&mut ben, "Return").await;
    ben.until(&has_text("back-text", "the person who paid"))
        .await;
    click(&mut ben, "#back-dialog button[value=no]").await;

    let address = format!("{}/door/{event}", grid.last_gateway());
    let mut door = browser.page(&address, PHONE).await;
    door.until("document.getElementById('about').textContent !== ''")
        .await;
    scan(&mut door, text(&old_code), "Not valid").await;
    scan(&mut door, text(&new_code), "Welcome").await;
    door.screenshot("ticket-5-welcome.png").await;
    // The code is scanned again a little later, or at another door.
    let mut other = browser.tab(&door, &address).await;
    other
        .until("document.getElementById('about').textContent !== ''")
        .await;
    scan(&mut other, text(&new_code), "Already checked in").await;
    other.screenshot("ticket-6-already-in.png").await;
    assert_usable(&mut other).await;

    let free = async |ann: &mut Page| {
        let count = format!(
            "fetch('/v1/events/{event}').then(answer => answer.json())
             .then(event => event.sections.reduce((sum, section) => sum + section.available, 0))"
        );
        ann.eval(&count).await.as_u64().expect("a count")
    };
    let before = free(&mut ann).await;
    press(&mut ann, "Return").await;
    ann.screenshot("ticket-7-give-back.png").await;
    click(&mut ann, "#back-dialog button[value=yes]").await;
    ann.until(&has_text("past", "refunded")).await;
    ann.until(&shows("ul.tickets > li", 0)).await;
    // This grid has no database. The page reports that, and keeps its button.
    click(&mut ann, "#show-earlier").await;
    ann.until("!document.getElementById('earlier-said').hidden")
        .await;
    ann.until("!document.getElementById('show-earlier').hidden")
        .await;
    ann.screenshot("ticket-8-given-back.png").await;
    mail(&sandbox, "is on its way").await;
    assert_eq!(json!(free(&mut ann).await), json!(before + 1));
    the_ticket_expires(&mut ben).await;
    for page in [&mut ann, &mut ben, &mut door, &mut other] {
        assert_usable(page).await;
    }
    grid.stop().await;
}

/// Replaces the sandbox's behaviour.
pub(super) async fn set_behaviour(provider: &str, behaviour: &Value) {
    let response = http_client::plain()
        .post(format!("{provider}/behaviour"))
        .json(behaviour)
        .send();
    let response = response.await.expect("the sandbox");
    assert!(response.status().is_success(), "{response:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_organiser_sees_failed_refunds_and_can_cancel_the_event() {
    let Some(program) = chromium() else {
        return;
    };
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(
        &folder.path().join("data"),
        &["--no-database", "--demo", node_count()],
    );
    let browser = Browser::start(&program);
    let mut ann = browser.page(grid.gateway(0), PHONE).await;
    let provider = buy_two(&mut ann).await;
    confirm_address(&mut ann, &provider).await;
    let event = ann
        .eval("document.querySelector('#events h2 a').pathname.split('/')[2]")
        .await;
    let event = event.as_str().expect("an event").to_owned();
    set_behaviour(&provider, &json!({"refuses_refunds": true})).await;
    press(&mut ann, "Return").await;
    click(&mut ann, "#back-dialog button[value=yes]").await;
    ann.until(&has_text("past", "failed. The organiser")).await;

    let address = format!("{}/sale/{event}#activity", grid.last_gateway());
    let mut host = browser.page(&address, PHONE).await;
    host.until(&shows("#needing > li", 1)).await;
    host.until(&has_text("needing", "failed")).await;
    host.screenshot("sale-1-stuck.png").await;
    assert_usable(&mut host).await;
    click(&mut host, "#needing [data-deed=settle]").await;
    host.screenshot("sale-1-settle.png").await;
    click(&mut host, "#question-yes").await;
    host.until(&shows("#needing > li", 0)).await;
    ann.until(&has_text("past", "refunded directly by the organiser"))
        .await;

    host.until(&has_text("deeds", "Refunded manually")).await;

    // A rule with only one of its two fields is an error.
    click(&mut host, "#tab-rules").await;
    host.until("document.getElementById('percent-0')").await;
    host.eval("document.getElementById('percent-0').value = ''")
        .await;
    click(&mut host, "#returns button[type=submit]").await;
    host.until(&has_text("said", "both")).await;
    host.eval("document.getElementById('hours-0').value = ''")
        .await;
    click(&mut host, "#returns button[type=submit]").await;
    host.until(&has_text("said", "Saved")).await;

    // Without a change, no email is sent.
    click(&mut host, "#move button").await;
    host.until(&has_text("said", "No emails were sent")).await;
    // After a rescheduling, buyers get a full refund regardless of the return rules.
    let year = (jiff::ZonedDateTime::now().year() + 4).to_string();
    host.eval(&format!(
        "document.getElementById('new-start').value = '{year}-05-06T19:30'"
    ))
    .await;
    host.eval("document.getElementById('new-venue').value = 'City Hall'")
        .await;
    click(&mut host, "#move button").await;
    click(&mut host, "#question-yes").await;
    host.until(&has_text("about", "City Hall")).await;
    host.until(&has_text("about", &year)).await;
    ann.eval("location.reload()").await;
    ann.until(&has_text("events", "Original date")).await;
    ann.until(&has_text("events", "Return")).await;
    ann.screenshot("ticket-9-moved.png").await;
    let moved = mail(&provider, "new date or venue").await;
    let words = text(&moved["text"]);
    assert!(
        words.contains("City Hall") && words.contains(&year),
        "{words}"
    );

    click(&mut host, "#cancel").await;
    fill(&mut host, "field-reason", "The singer has a <b>cold</b>.").await;
    host.screenshot("sale-2-cancel.png").await;
    click(&mut host, "#question-yes").await;
    host.until(&has_text("about", "cancelled")).await;
    ann.until(&shows("ul.tickets > li", 0)).await;
    ann.until(&has_text(
        "events",
        "cancelled. The singer has a <b>cold</b>.",
    ))
    .await;
    ann.screenshot("ticket-9-cancelled.png").await;
    click(&mut host, "#tab-activity").await;
    host.until(&has_text("needing", "failed")).await;
    set_behaviour(&provider, &json!({})).await;
    click(&mut host, "#needing [data-deed=retry]").await;
    click(&mut host, "#question-yes").await;
    host.until(&shows("#needing > li", 0)).await;
    click(&mut host, "#tab-orders").await;
    host.until(&has_text("orders-list", "refunded")).await;
    ann.until(&has_text("past", "refunded")).await;
    host.screenshot("sale-3-cancelled.png").await;
    let cancelled = mail(&provider, "is cancelled").await;
    let page = text(&cancelled["page"]);
    assert!(page.contains("&lt;b&gt;cold&lt;/b&gt;"), "{page}");
    for page in [&mut ann, &mut host] {
        assert_usable(page).await;
    }
    let mut home = browser.page(grid.gateway(0), PHONE).await;
    home.until(&has_text("events", "Cancelled")).await;
    click(&mut home, &format!("#events a[href='/event/{event}']")).await;
    home.until(&has_text("missing", "The singer has a <b>cold</b>."))
        .await;
    grid.stop().await;
}
