//! Registration with every field in one form.

use super::PASSWORD;
use super::phone::{DemoSite, Phone};

async fn fill_form(phone: &mut Phone<'_>, site: &DemoSite, mail: &str) -> String {
    phone.open("/login").await;
    phone.tap("#way-new").await;
    for (field, typed) in [
        ("new-surname", "Петрова"),
        ("new-name", "Анна"),
        ("new-phone", "8 912 345-67-89"),
        ("new-mail", mail),
        ("new-login", "anna "),
        ("new-password", PASSWORD),
    ] {
        phone.fill(field, typed).await;
    }
    phone
        .tap("#new-form input[type=checkbox]:not(:checked)")
        .await;
    phone.tap("#register").await;
    phone.await_text("#login-message", "+").await;
    phone.fill("new-phone", "+7 (912) 345-67-89").await;
    phone.check_screen("30-registration").await;
    let from = site.next_mail().await;
    phone.tap("#register").await;
    let code = site.code(mail, from).await;
    phone.fill("login-code", &code).await;
    phone.tap("#prove").await;
    code
}

#[tokio::test(flavor = "multi_thread")]
async fn one_form_registers_and_a_taken_username_is_corrected_in_it() {
    let Some((site, grid)) = DemoSite::open().await else {
        return;
    };
    let (mut first, mut second) = (site.phone("ru").await, site.phone("en").await);
    fill_form(&mut first, &site, "anna@example.com").await;
    first.await_text("#visitor", "Анна Петрова").await;

    let code = fill_form(&mut second, &site, "other@example.com").await;
    second.await_visible("#new-login").await;
    second.await_text("#login-message", "already").await;
    second.check_screen("31-username-taken").await;
    second.fill("new-login", "anna2").await;
    second.tap("#register").await;
    second.fill("login-code", &code).await;
    second.tap("#prove").await;
    second.await_text("#visitor", "Анна Петрова").await;

    second.open("/account").await;
    second
        .await_text("#phone-now", "+79123456789 (not confirmed)")
        .await;
    second.check_screen("32-account").await;
    second.tap("#leave").await;
    second.await_path("/").await;
    second.open("/login").await;
    second.log_in("anna2", PASSWORD).await;
    second.await_text("#visitor", "Анна Петрова").await;
    first.page.assert_clean();
    grid.stop().await;
}
