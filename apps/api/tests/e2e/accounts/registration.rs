//! Registration in one form, and the code for a new login name.

use app_api::GatewayExt as _;
use serde_json::json;

use super::mock_services::{Auth, MockServices, PASSWORD, code_in};
use crate::harness::Grid;

async fn code_for(services: &MockServices<'_>, mail: &str) -> String {
    code_in(&services.code_mail(Auth::Anonymous, mail, mail).await)
}

#[tokio::test]
async fn one_request_registers_and_a_mistake_leaves_its_code_valid() {
    let grid = Grid::start().await;
    let services = MockServices::start(&grid, &[]).await;
    services
        .log_in_with(Auth::Anonymous, "ben@example.com", json!({"login": "ben"}))
        .await;
    let mail = "anna@example.com";
    let form = json!({
        "who": mail, "code": code_for(&services, mail).await, "surname": " Петрова", "first_name": "Анна",
        "phone": "+49 (170) 123-4567", "login": "Anna.P", "new_password": PASSWORD,
    });
    for (field, value, code) in [
        ("login", json!("BEN"), "taken"),
        ("login", json!("1"), "bad_request"),
        ("phone", json!("0170 1234567"), "bad_request"),
        ("name", json!("Ann"), "bad_request"),
        ("new_password", json!("short"), "weak_password"),
    ] {
        let mut wrong = form.clone();
        wrong[field] = value;
        assert_eq!(
            services
                .rejection_code(Auth::Anonymous, "log_in", wrong)
                .await,
            code,
            "{field}"
        );
    }
    services.call_ok(Auth::Anonymous, "log_in", form).await;

    let by = |who: &str| json!({"who": who, "password": PASSWORD});
    let anna = services
        .call_ok(Auth::Anonymous, "log_in", by("anna.p"))
        .await;
    let person = services
        .call_ok(Auth::Login(&anna), "person", json!({}))
        .await;
    assert_eq!(
        json!([
            person["name"],
            person["name_parts"]["surname"],
            person["unconfirmed_phone"]
        ]),
        json!(["Анна Петрова", "Петрова", "+491701234567"])
    );
    let by_phone = services.rejection_code(Auth::Anonymous, "log_in", by("+491701234567"));
    assert_eq!(by_phone.await, "wrong_login", "no code has confirmed it");
}

#[tokio::test]
async fn a_setting_makes_a_new_login_name_need_a_code() {
    let file = tempfile::NamedTempFile::new().expect("temporary file");
    let settings = "[gateway.identity]\nlogin_change_needs_code = true";
    std::fs::write(file.path(), settings).expect("written");
    let mut sources = grid_config::Sources::read(Some(file.path())).expect("TOML");
    let sections = app_api::Sections::take(&mut sources).expect("valid");
    sources.rest().expect("the platform leaves the key alone");
    let grid = Grid::start().await;
    let gateway = grid.gateway.as_ref().expect("it runs");
    gateway.configure(&sections).expect("usable settings");
    let services = MockServices::start(&grid, &[]).await;
    let mail = "ann@example.com";
    let ann = services.log_in(mail).await;
    let change = async |fields| {
        services
            .rejection_code(Auth::Login(&ann), "change_account", fields)
            .await
    };
    assert_eq!(change(json!({"login": "ann"})).await, "bad_request");
    let code = code_for(&services, mail).await;
    assert_eq!(
        change(json!({"login": "ann", "code": "1"})).await,
        "wrong_code"
    );
    assert_eq!(change(json!({"login": "ann", "code": code})).await, "");
    assert_eq!(
        change(json!({"login": "", "code": code})).await,
        "code_expired"
    );
}
