//! The console in a browser: the showcase's scenarios, the operator's actions, and a grid without a quorum.

mod degraded;
mod operators;
mod readme_pictures;
mod showcase;
mod spaces;
mod units;

use serde_json::json;

use super::languages::{AXE, project_path, read};
use super::{Browser, DESKTOP, Grid, PHONE, Page, chromium};

/// The condition that an element's text contains these words.
fn shows(selector: &str, words: &str) -> String {
    format!("document.querySelector({selector:?}).textContent.includes({words:?})")
}

async fn click(page: &mut Page, selector: &str) {
    let element = format!("document.querySelector({selector:?})");
    page.until(&format!(
        "{element}.checkVisibility() && !{element}.disabled"
    ))
    .await;
    page.eval(&format!("{element}.click()")).await;
}

async fn choose(page: &mut Page, id: &str, value: &str) {
    let field = format!("document.getElementById({id:?})");
    page.until(&format!(
        "[...{field}.options].some(one => one.value === {value:?})"
    ))
    .await;
    page.eval(&format!(
        "{field}.value = {value:?}; {field}.dispatchEvent(new Event('change', {{bubbles: true}}))"
    ))
    .await;
}

async fn enter_token(page: &mut Page, token: &str) {
    page.until("location.pathname === '/console' && document.readyState === 'complete'")
        .await;
    page.eval("document.getElementById('token').focus()").await;
    page.write(token).await;
    page.press("Enter").await;
}

async fn open_view(page: &mut Page, view: &str) {
    click(page, &format!("#tabs a[href='#{view}']")).await;
    page.until(&format!(
        "document.getElementById('view-{view}').checkVisibility()"
    ))
    .await;
}

/// Reads the open dialog's explanation, confirms, and reads the outcome. An empty outcome closes the dialog by itself.
async fn confirm(page: &mut Page, explanation: &str, outcome: &str) {
    page.until(&shows("#dialog-text", explanation)).await;
    click(page, "#dialog-confirm").await;
    if !outcome.is_empty() {
        page.until(&shows("#dialog-result", outcome)).await;
        click(page, "#dialog-close").await;
    }
    page.until("!document.getElementById('dialog').open").await;
}

/// Runs axe on the open view, wide and narrow, light and dark. Screenshots are taken of all four combinations.
async fn assert_accessible(page: &mut Page, name: &str) {
    if !project_path(AXE).exists() {
        test_support::skip!("barriers in the console, because there is no axe: run ./test --all");
        return;
    }
    if page.eval("typeof axe").await == "undefined" {
        page.eval(&format!("{}\n;0", read(AXE))).await;
    }
    let script = read("tests/e2e/pages/barriers.js");
    let script = script.trim_end().trim_end_matches(';');
    let all = [
        (PHONE, "light"),
        (DESKTOP, "dark"),
        (PHONE, "dark"),
        (DESKTOP, "light"),
    ];
    let skipped = if std::env::var_os("TEST_SCREENSHOTS").is_some() {
        0
    } else {
        2
    };
    for ((width, height), scheme) in all.into_iter().skip(skipped) {
        let screen =
            json!({"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false});
        page.call("Emulation.setDeviceMetricsOverride", screen)
            .await;
        let media = json!({"features": [{"name": "prefers-color-scheme", "value": scheme}]});
        page.call("Emulation.setEmulatedMedia", media).await;
        page.eval("new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))")
            .await;
        page.eval("scrollTo(0, 0)").await;
        page.screenshot(&format!("console-{name}-{width}-{scheme}"))
            .await;
        let found = page.eval(&format!("({script}\n)({width}, true)")).await;
        assert_eq!(found, json!([]), "{name} at {width} px, {scheme}");
    }
}

/// Opens every view of a grid without the applications, which has a database and the unit `parking`.
pub(crate) async fn visit_platform_console(grid: &Grid) {
    let Some(program) = chromium() else { return };
    let browser = Browser::start(&program);
    // `enter_token` waits for the redirect from `/` to the console.
    let mut page = browser.page(grid.gateway(0), DESKTOP).await;
    enter_token(&mut page, &grid.admin_token()).await;
    let views = [
        ("problems", "No change is dead-lettered"),
        ("jobs", "console_pulse"),
        ("entities", "Largest entities"),
        ("spaces", "Spaces"),
        ("units", "parking"),
        ("autoscaler", "History"),
        ("reports", "read at"),
        ("overview", "3 of 3"),
    ];
    for (view, words) in views {
        open_view(&mut page, view).await;
        page.until(&shows(&format!("#view-{view}"), words)).await;
    }
    let tabs = "document.querySelectorAll('#tabs a').length";
    assert_eq!(page.eval(tabs).await, views.len());
    assert_accessible(&mut page, "no-apps").await;
    page.assert_clean();
}
