//! An operator repairs a unit's entities and failed messages in the console.

use super::{DESKTOP, Page, assert_accessible, click, confirm, enter_token, open_view, shows};
use crate::support::Grid;
use crate::support::browser::{Browser, chromium};
use crate::units::deploy;
use crate::units::repairs::{EXACT, mirror_unit};

pub(super) async fn edit(page: &mut Page, from: &str, to: &str) {
    let field = "document.getElementById('json-value')";
    page.eval(&format!(
        "{field}.value = {field}.value.replace({from:?}, {to:?})"
    ))
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_console_repairs_entities_and_failed_messages_without_rounding() {
    let Some(program) = chromium() else { return };
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(folder.path(), &["--no-database", "--nodes=1"]);
    deploy(&grid, &mirror_unit(), &["--webhook=shop="]);
    let ann = "mirror/thing/<b>a&n/n";
    for name in ["set", "pay"] {
        grid.run(&["call", ann, name, "--with", EXACT]).done();
    }
    let browser = Browser::start(&program);
    let mut page = browser
        .page(&format!("{}/console", grid.gateway(0)), DESKTOP)
        .await;
    enter_token(&mut page, &grid.admin_token()).await;
    open_view(&mut page, "units").await;
    click(&mut page, "[aria-label=Entities] button").await;
    page.until(&shows("[aria-label=Values]", EXACT)).await;
    assert_accessible(&mut page, "unit-data").await;

    click(&mut page, "[data-action=repair-value]").await;
    edit(&mut page, "617", "619").await;
    assert_accessible(&mut page, "unit-repair").await;
    confirm(&mut page, "No handler runs", "Repaired").await;
    assert_eq!(
        grid.run(&["unit", "show", ann]).done()["values"][""],
        EXACT.replace("617", "619")
    );

    click(&mut page, "[data-action=retry-task]").await;
    edit(&mut page, "617", "621").await;
    confirm(&mut page, "runs again", "runs again").await;
    page.until(&shows("[aria-label='Failed tasks']", "551621"))
        .await;
    click(&mut page, "[data-action=discard-task]").await;
    confirm(&mut page, "never run", "Discarded").await;
    page.assert_clean();
    click(&mut page, "[data-action=delete-entity]").await;
    confirm(&mut page, "timers are deleted", "Deleted").await;
    page.until(&shows("#view-units", "No entities")).await;
    super::spaces::browse(&grid, &mut page).await;
    super::operators::visit_as_read_only_operator(&grid, &browser).await;
    grid.stop().await;
}
