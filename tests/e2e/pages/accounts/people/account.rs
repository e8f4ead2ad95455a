//! An account's life cycle on the pages: merging a guest's purchases, changing login methods, losing a phone, granting roles,
//! offering money, and erasure.

use credentials::testing::totp_code;
use serde_json::json;

use super::phone::{DemoSite, Phone};
use super::{PASSWORD, TICKETS, buy};
use crate::pages::shows;
use crate::pages::ticketing::tickets::{address_transfer, pay_at_provider};
use crate::support::{Grid, text};

const ANN: &str = "ann@example.com";
const ANN_LATER: &str = "ann@example.org";
const BEN: &str = "ben@example.com";
const OTHER_PASSWORD: &str = "a lantern under snow";

/// A login counts as recent for ten minutes. Instead of waiting, this script makes the next account change fail as it would after
/// that time.
const LOGIN_IS_OLD: &str = "{
    const real = fetch;
    fetch = async (address, request) => {
        if (!String(address).endsWith('/v1/account/change')) return real(address, request);
        fetch = real;
        return Response.json({code: 'login_needed', detail: ''}, {status: 403});
    };
}";

/// Ann buys a ticket as a guest on a separate phone, and then logs in there.
async fn a_guests_tickets_are_merged<'a>(site: &'a DemoSite, ben: &mut Phone<'_>) -> Phone<'a> {
    let mut other = site.phone("en").await;
    other.open("/person").await;
    other.fill("buyer-name", "Annie Guest").await;
    other.tap("#save").await;
    other.await_text("#said", "Saved").await;
    buy(&mut other, 3, None).await;
    other.page.until(&shows(TICKETS, 3)).await;
    let code = other.text_of("ul.tickets code").await;
    other.tap("#frame-login").await;
    other.log_in(ANN, "not her password").await;
    other.await_text("#login-message", "Incorrect email").await;
    other.log_in(ANN, PASSWORD).await;
    other.await_text("#visitor", "Ann Lee").await;
    other.await_text(TICKETS, "Annie Guest").await;
    assert_eq!(other.text_of("ul.tickets code").await, code);
    other.tap("button.return").await;
    other.tap("#back-dialog button[value=yes]").await;
    other.page.until(&shows(TICKETS, 2)).await;

    other.tap("button.transfer").await;
    other.tap("#transfer-by-link").await;
    other.await_visible("#transfer-code").await;
    other.check_screen("20-link").await;
    let link = "document.getElementById('transfer-link').value";
    ben.open(text(&other.page.eval(link).await)).await;
    ben.tap("#gift-accept").await;
    ben.await_visible("#gift-state.good").await;
    other.open("/orders").await;
    other.await_visible("#offers [data-state=accepted]").await;
    other.page.until(&shows(TICKETS, 1)).await;
    other
}

async fn offer_money(ann: &mut Phone<'_>) {
    ann.tap("#do-send").await;
    ann.fill("sum", "€12").await;
    ann.tap("#go").await;
    let whom = address_transfer(&mut ann.page, BEN).await;
    assert_eq!(whom, "To Ben O. (ben@example.com).");
    ann.tap("#transfer-confirm").await;
    ann.await_text("#balances", "18.00").await;
}

async fn money_is_offered(site: &DemoSite, ann: &mut Phone<'_>, ben: &mut Phone<'_>) {
    ann.open("/wallets").await;
    ann.await_visible("#go:enabled").await;
    ann.fill("currency", "EUR").await;
    ann.fill("sum", "30").await;
    ann.tap("#go").await;
    pay_at_provider(&mut ann.page).await;
    ann.await_text("#balances", "30.00").await;
    for action in ["withdraw", "decline", "accept"] {
        let from = site.next_mail().await;
        offer_money(ann).await;
        let mail = site.mail(BEN, from, "/gift#").await;
        if action == "withdraw" {
            ann.check_screen("21-money-offered").await;
            ann.tap("#offers button.withdraw").await;
            ann.await_visible("#offers [data-state=withdrawn]").await;
        }
        ben.close_tab().await;
        ben.open(&mail.link).await;
        match action {
            "withdraw" => ben.await_text("#gift-state", "cancelled").await,
            _ => ben.tap(&format!("#gift-{action}")).await,
        }
        if action != "accept" {
            ann.await_text("#balances", "30.00").await;
        }
    }
    ann.await_visible("#offers [data-state=accepted]").await;
    ben.tap("#gift-next").await;
    ben.await_text("#balances", "12.00").await;
}

async fn details_are_changed(site: &DemoSite, ann: &mut Phone<'_>) {
    ann.open("/account").await;
    ann.tap("#handle-part summary").await;
    ann.fill("own-handle", "ann.lee").await;
    ann.page.eval(LOGIN_IS_OLD).await;
    let from = site.next_mail().await;
    ann.tap("#handle-form button").await;
    ann.fill("again-password", PASSWORD).await;
    ann.check_screen("22-again").await;
    ann.tap("#again-continue").await;
    ann.fill("own-handle-code", &site.code(ANN, from).await)
        .await;
    ann.await_text("#handle-now", "Not set").await;
    ann.check_screen("22a-username-code").await;
    ann.tap("#handle-form button").await;
    ann.await_text("#handle-now", "ann.lee").await;

    ann.tap("#mail-part summary").await;
    ann.fill("own-mail", ANN_LATER).await;
    ann.tap("#mail-form button").await;
    let code = site.code(ANN_LATER, 0).await;
    ann.fill("own-mail-code", &code).await;
    ann.check_screen("23-new-address").await;
    ann.tap("#mail-form button").await;
    ann.await_text("#mail-now", ANN_LATER).await;

    ann.tap("#phone-part summary").await;
    ann.fill("own-phone", "0049 (170) 123-4567").await;
    ann.tap("#phone-form button").await;
    let code = site.code("491701234567@phone.invalid", 0).await;
    ann.fill("own-phone-code", &code).await;
    ann.tap("#phone-form button").await;
    ann.await_text("#phone-now", "+491701234567").await;

    ann.tap("#name-part summary").await;
    ann.fill("own-name", "Ann Lee-Roy").await;
    ann.tap("#name-form button").await;
    ann.await_text("#visitor", "Ann Lee-Roy").await;
}

async fn a_lost_phone_is_logged_out(ann: &mut Phone<'_>, lost: &mut Phone<'_>) {
    ann.page.until(&shows("#sessions li", 2)).await;
    ann.page.eval("sessions.scrollIntoView()").await;
    ann.check_screen("24-sessions").await;
    ann.tap("#sessions button").await;
    ann.page.until(&shows("#sessions li", 1)).await;
    lost.await_text("#session-text", "been logged out").await;
    lost.page.until(&shows("ul.tickets > li", 0)).await;
    let stored = "['account', 'pocket'].map(name => localStorage.getItem(`spacegrid.${name}`))";
    assert_eq!(lost.page.eval(stored).await, json!([null, null]));
}

async fn a_forgotten_password_is_replaced(site: &DemoSite, phone: &mut Phone<'_>) {
    phone.open("/login").await;
    phone.fill("who", "ann.lee").await;
    let from = site.next_mail().await;
    phone.tap("#forgotten").await;
    let code = site.code(ANN_LATER, from).await;
    phone.fill("login-code", &code).await;
    phone.fill("first-password", OTHER_PASSWORD).await;
    phone.tap("#prove").await;
    phone.await_text("#visitor", "Ann Lee-Roy").await;
}

/// Uses `localhost`, because passkeys need a host name.
async fn a_passkey_logs_in(site: &DemoSite) {
    let origin = site.origin.replace("127.0.0.1", "localhost");
    let mut phone = site.phone("en").await;
    phone.open(&format!("{origin}/account")).await;
    phone.page.call("WebAuthn.enable", json!({})).await;
    let options = json!({"options": {"protocol": "ctap2", "transport": "internal", "hasResidentKey": true,
                                     "hasUserVerification": true, "isUserVerified": true}});
    let add = "WebAuthn.addVirtualAuthenticator";
    phone.page.call(add, options).await;
    phone.tap("#to-login").await;
    phone.log_in("ann.lee", OTHER_PASSWORD).await;
    phone.tap("#add-passkey").await;
    phone.await_text("#passkeys", "Chrome").await;
    phone.tap("#leave").await;
    phone.await_text("#visitor", "Log in").await;
    phone.tap("#visitor").await;
    phone.await_path("/login").await;
    phone.check_screen("25-passkey").await;
    phone.tap("#use-passkey").await;
    phone.await_text("#visitor", "Ann Lee-Roy").await;
    phone.page.assert_clean();
}

async fn roles_are_given_and_taken(grid: &Grid, ann: &mut Phone<'_>, ben: &mut Phone<'_>) {
    ben.open("/staff").await;
    ben.await_text("#problem", "for managers").await;
    let first = json!({"who": ANN_LATER, "roles": ["manager"]}).to_string();
    grid.run(&["call", "set_roles", "--with", &first]).done();
    ann.open("/account").await;
    ann.tap("#to-staff").await;
    ann.fill("staff-who", BEN).await;
    ann.tap("#roles input[value=steward]").await;
    ann.tap("#roles-form button").await;
    ann.await_text("#staff", "Door staff").await;
    ann.check_screen("26-staff").await;
    ann.fill("staff-who", BEN).await;
    ann.tap("#roles input[value=steward]:checked").await;
    ann.tap("#roles-form button").await;
    ann.page.until(&shows("#staff li", 1)).await;
}

async fn an_authenticator_app_is_set_up_used_and_reset(
    manager: &mut Phone<'_>,
    ben: &mut Phone<'_>,
) {
    ben.open("/account").await;
    ben.await_text("#terms-state", "2026-01").await;
    ben.tap("#totp-start").await;
    let key = ben.text_of("#totp-key").await;
    let now_s = jiff::Timestamp::now().as_second();
    ben.fill("totp-code", &totp_code(&key, now_s, 0)).await;
    ben.check_screen("26a-authenticator-app").await;
    ben.tap("#totp-confirm").await;
    ben.await_text("#totp-state", "codes: 10").await;
    ben.page.until(&shows("#recovery-codes li", 10)).await;
    ben.check_screen("26b-recovery-codes").await;
    let recovery_code = ben.text_of("#recovery-codes code").await;

    ben.tap("#leave").await;
    ben.await_path("/").await;
    ben.open("/login").await;
    ben.log_in(BEN, PASSWORD).await;
    ben.await_visible("#step-code").await;
    ben.fill("step-code", "12345").await;
    ben.tap("#step-continue").await;
    ben.await_text("#step-message", "incorrect").await;
    ben.check_screen("26c-second-factor").await;
    ben.fill("step-code", &recovery_code).await;
    ben.tap("#step-continue").await;
    ben.await_path("/").await;
    ben.open("/account").await;
    ben.await_text("#totp-state", "codes: 9").await;

    manager.fill("reset-who", BEN).await;
    manager.tap("#reset-form button").await;
    manager.await_text("#reset-said", "Saved").await;
    ben.await_text("#session-text", "been logged out").await;
    ben.open("/login").await;
    ben.log_in(BEN, PASSWORD).await;
    ben.await_path("/").await;
}

async fn a_password_is_changed_and_all_is_erased(grid: &Grid, ben: &mut Phone<'_>) {
    ben.open("/wallets").await;
    ben.await_text("#number", "-").await;
    let user = "document.getElementById('number').textContent";
    let user = ben.page.eval(user).await;
    ben.open("/account").await;
    ben.tap("#password-part summary").await;
    ben.fill("old-password", PASSWORD).await;
    ben.fill("next-password", OTHER_PASSWORD).await;
    ben.tap("#password-form button.primary").await;
    ben.await_text("#password-said", "Saved").await;
    ben.tap("#erase").await;
    ben.await_text("#erase-affected", "Wallet balance").await;
    ben.check_screen("27-erase").await;
    ben.tap("#erase-dialog button[value=yes]").await;
    ben.await_text("#erase-said", "wallet is not empty").await;
    let payout = json!({"user": user, "money": {"amount": "12.00", "currency": "EUR"}, "method": "bank_transfer"});
    grid.run(&["call", "record_withdrawal", "--with", &payout.to_string()])
        .done();
    ben.tap("#erase").await;
    ben.tap("#erase-dialog button[value=yes]").await;
    ben.await_path("/").await;
    ben.tap("#visitor").await;
    ben.log_in(BEN, OTHER_PASSWORD).await;
    ben.await_text("#login-message", "Incorrect email").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_account_is_managed_and_erased_on_its_pages() {
    let Some((site, grid)) = DemoSite::open().await else {
        return;
    };
    let (mut ann, mut ben) = (site.phone("en").await, site.phone("en").await);
    for (phone, name, mail) in [(&mut ann, "Ann Lee", ANN), (&mut ben, "Ben Okri", BEN)] {
        phone.open("/login").await;
        phone.register(name, mail, PASSWORD).await;
    }
    let mut other = a_guests_tickets_are_merged(&site, &mut ben).await;
    money_is_offered(&site, &mut ann, &mut ben).await;
    details_are_changed(&site, &mut ann).await;
    a_lost_phone_is_logged_out(&mut ann, &mut other).await;
    a_forgotten_password_is_replaced(&site, &mut other).await;
    ann.await_text("#session-text", "been logged out").await;
    a_passkey_logs_in(&site).await;
    roles_are_given_and_taken(&grid, &mut other, &mut ben).await;
    an_authenticator_app_is_set_up_used_and_reset(&mut other, &mut ben).await;
    a_password_is_changed_and_all_is_erased(&grid, &mut ben).await;
    grid.stop().await;
}
