//! Takes the README's pictures of a fresh showcase. This is a tool for `scripts/readme-pictures`, and runs in the test harness
//! only to share the browser driver.

use super::{click, shows};
use crate::support::browser::{Browser, chromium};
use crate::support::{Grid, text};

async fn capture_live_room(grid: &Grid, browser: &Browser) {
    let (site, sale) = (grid.gateway(0), text(&grid.ready["demo"]["live_sale_id"]));
    let url = format!("{site}/live/{sale}");
    let mut room = browser.page(&url, (1_280, 720)).await;
    room.until("document.getElementById('player-video').currentTime > 6")
        .await;
    room.until(&shows("#main", "Floor bid")).await;
    room.screenshot("live-room.png").await;
    room.close().await;
}

async fn capture_console(grid: &Grid, browser: &Browser) {
    let url = format!("{}/console", grid.gateway(0));
    let mut page = browser.page(&url, (1_280, 1_155)).await;
    page.until("location.pathname === '/console' && document.readyState === 'complete'")
        .await;
    // After a key press, the browser would draw focus rings.
    let token = grid.admin_token();
    page.eval(&format!(
        "document.getElementById('token').value = {token:?}"
    ))
    .await;
    click(&mut page, "#unlock button").await;
    for (scenario, step) in [
        ("rush", "grown the grid to 5"),
        ("kill-leader", "has taken over"),
    ] {
        click(&mut page, &format!("button[data-target={scenario}]")).await;
        click(&mut page, "#dialog-confirm").await;
        page.until(&shows(&format!("#scenario-{scenario}"), step))
            .await;
    }
    page.until(&shows("#scenario-kill-leader", "Nothing was lost"))
        .await;
    page.screenshot("console.png").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "not a test: scripts/readme-pictures runs it"]
async fn capture() {
    let program = chromium().expect("Chromium is installed");
    let folder = tempfile::tempdir().expect("temporary directory");
    let arguments = ["--showcase", "--demo-pictures=500"];
    let grid = Grid::up_without_defaults(folder.path(), &arguments, &[]);
    let flags = ["--hide-scrollbars", "--allow-loopback-in-peer-connection"];
    let browser = Browser::start_with(&program, &flags.map(str::to_owned));
    capture_live_room(&grid, &browser).await;
    capture_console(&grid, &browser).await;
    grid.stop().await;
}
