//! An operator browses and edits a space in the console.

use super::units::edit;
use super::{Page, assert_accessible, click, confirm, open_view, shows};
use crate::support::Grid;

pub(super) async fn browse(grid: &Grid, page: &mut Page) {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    let line = |n: u32| format!(r#"{{"id":"<b>/{n}","n":{n},"value":18446744073709551617}}"#);
    std::fs::write(&file, (10..70).map(line).collect::<Vec<_>>().join("\n")).expect("written");
    let path = file.path().to_str().expect("a plain path");
    grid.run(&["space", "create", "notes", "--index=n"]).done();
    grid.run(&["space", "import", "notes", path, "--key=id", "--ttl=1h"])
        .done();
    let listed = |words: &str| shows("#space-entries", words);

    open_view(page, "spaces").await;
    page.until(&listed(&line(10))).await;
    assert_accessible(page, "spaces").await;
    click(page, "[data-action=page-entries]").await;
    page.until(&listed(&line(60))).await;
    page.eval(r#"document.getElementById('space-where').value = '{"n":17}'"#)
        .await;
    click(page, "#space-query .primary").await;
    page.until(&listed(&line(17))).await;

    click(page, "[data-action=edit-entry]").await;
    edit(page, "617", "619").await;
    confirm(page, "remaining lifetime", "Saved").await;
    page.until(&listed("18446744073709551619")).await;
    assert!(grid.run(&["space", "get", "notes", "<b>/17"]).done()["expires_at"].is_string());

    click(page, "[data-action=delete-entry]").await;
    grid.run(&["space", "put", "notes", "<b>/17", &line(17)])
        .done();
    confirm(page, "is deleted", "nothing was changed").await;
    page.until(&listed(&line(17))).await;
    click(page, "[data-action=delete-entry]").await;
    confirm(page, "is deleted", "Deleted").await;
    page.until(&listed("No entries match")).await;

    let dead = r#"{"key":"job","value":{"n":17},"kind":"dead"}"#;
    std::fs::write(&file, dead).expect("written");
    grid.run(&["space", "import", "notes", path]).done();
    page.eval("document.getElementById('space-state').value = 'dead'")
        .await;
    click(page, "#space-query .primary").await;
    page.until(&listed("Retry")).await;
    assert_accessible(page, "spaces-dead").await;
    click(page, "[data-action=retry-entry]").await;
    confirm(page, "all its attempts", "waits for a worker").await;
    page.until(&listed("No entries match")).await;

    let partial = "const real = fetch; window.fetch = async (url, ...rest) => String(url).includes('/entries?') \
        ? Response.json({items: [], next: null, is_partial: true, missing_partitions: 2}) : real(url, ...rest);";
    page.eval(&format!("(() => {{ {partial} }})(), 0")).await;
    click(page, "#space-query .primary").await;
    page.until(&listed("lacks 2 partitions")).await;
}
