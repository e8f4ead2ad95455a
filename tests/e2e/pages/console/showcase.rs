//! The first minutes of `grid up --showcase`. The other views are tried while the rush runs.

use std::path::Path;

use serde_json::{Value, json};
use sqlx::{Connection, PgConnection};
use test_support::modules::PARKING_1;

use super::{
    DESKTOP, Page, assert_accessible, choose, click, confirm, enter_token, open_view, shows,
};
use crate::support::browser::{Browser, chromium};
use crate::support::{Grid, grid_command, grid_command_at, person, text, wait_for};
use crate::units::deploy;

const MARKUP: &str = "<img src=x onerror=alert(1)>";

/// Answers the first request for each event with 503, as a gateway may during a failover.
const FAIL_FIRST_LOOKUPS: &str = "void (globalThis.fetch = ((real, failed) => async (url, options) =>
    String(url).startsWith('/v1/events/') && !failed.has(url) && failed.add(url) ? new Response('', {status: 503}) : real(url, options)
)(fetch, new Set()))";

async fn start(page: &mut Page, scenario: &str) {
    click(page, &format!("button[data-target={scenario}]")).await;
    confirm(page, "a check looks for every confirmed purchase", "").await;
}

async fn retry_the_failed_payment(page: &mut Page) {
    open_view(page, "problems").await;
    page.until(&shows("#jobs", "Suspended by an operator after this error"))
        .await;
    page.until(&shows("#jobs", "Payment job")).await;
    page.until(&shows("#jobs", "503")).await;
    assert_accessible(page, "problems").await;
    click(page, "button[data-action=retry-job]").await;
    page.until(&shows("#dialog-text", "runs the job again"))
        .await;
    assert_accessible(page, "dialog").await;
    confirm(page, "runs the job again", "runs again").await;
    page.until(&shows("#view-problems", "No job is failing"))
        .await;
}

/// An event whose name is markup becomes a dead letter, because the database rejects it with an error that is markup too.
async fn retry_a_dead_letter(page: &mut Page, grid: &Grid) -> String {
    let url = text(&grid.ready["database"]["url"]);
    let mut sql = PgConnection::connect(url).await.expect("a connection");
    let add = r#"ALTER TABLE events ADD CONSTRAINT "<img src=x onerror=alert(1)>" CHECK (name NOT LIKE '<%')"#;
    sqlx::raw_sql(add).execute(&mut sql).await.expect("added");
    let sections = json!([{"name": "A", "price": "10.00", "rows": [{"name": "1", "seats": 100}]}]);
    let event = json!({"name": MARKUP, "artist": "A", "venue": "V", "currency": "EUR", "sections": sections, "max_seats_per_buyer": 4, "hold_seconds": 60, "starts_at": "2099-01-01T20:00:00Z", "on_sale_at": jiff::Timestamp::now()});
    let event = grid.post("/v1/events", person(1), event).await;
    page.until(&shows("[aria-label='Dead letters']", MARKUP))
        .await;
    page.until(&shows("[aria-label='Recent errors']", MARKUP))
        .await;
    assert_eq!(page.eval("document.images.length").await, 0);
    let remove = r#"ALTER TABLE events DROP CONSTRAINT "<img src=x onerror=alert(1)>""#;
    sqlx::raw_sql(remove)
        .execute(&mut sql)
        .await
        .expect("dropped");
    click(page, "button[data-action=retry-dead-letters]").await;
    confirm(page, "written to the database in order", "Wrote").await;
    page.until(&shows("#view-problems", "No change is dead-lettered"))
        .await;
    text(&event["event_id"]).to_owned()
}

async fn read_a_report(page: &mut Page, event_id: &str) {
    open_view(page, "reports").await;
    page.until(&shows("#report-table", MARKUP)).await;
    page.until("document.getElementById('report-chart').checkVisibility()")
        .await;
    assert_accessible(page, "reports").await;
    choose(page, "report-scope", event_id).await;
    page.until(&shows("#report-status", "1 row,")).await;
    page.eval("void (URL.createObjectURL = (file) => (file.text().then((text) => (globalThis.csv = text)), '#reports'))").await;
    click(page, "#report-csv").await;
    page.until(&format!(
        "csv.trim().split('\\n').length === 2 && csv.includes({MARKUP:?})"
    ))
    .await;
    assert_eq!(page.eval("document.images.length").await, 0);
}

async fn see_entities_and_units(page: &mut Page, grid: &Grid) {
    open_view(page, "entities").await;
    page.until(&shows(
        "[aria-label='Hottest entities']",
        "Northern Lights Tour",
    ))
    .await;
    assert_accessible(page, "entities").await;
    deploy(grid, PARKING_1, &["--webhook", "full="]);
    open_view(page, "units").await;
    page.until(&shows("[aria-label='Versions']", "deploy"))
        .await;
    assert_accessible(page, "units").await;
}

async fn back_up(page: &mut Page, grid: &Grid, data_dir: &Path) {
    click(page, "button[data-action=backup]").await;
    confirm(page, "secret keys", "is being written").await;
    page.until(&shows("#cluster", "The backup is in")).await;
    let mut backups = std::fs::read_dir(data_dir.join("backups")).expect("a folder");
    let backup = backups.next().expect("a backup").expect("readable").path();
    let manifest = grid
        .run(&["backup", "verify", backup.to_str().expect("plain")])
        .done();
    assert_eq!(manifest["ticket_key"], true);
}

async fn the_front_page_links_every_view(page: &mut Page) {
    page.until("document.getElementById('showcase-guide')")
        .await;
    page.screenshot("showcase-front").await;
    let links = page
        .eval("[...document.querySelectorAll('#showcase-guide a')].map((link) => link.href)")
        .await;
    let http = http_client::plain();
    for link in links.as_array().expect("a list").iter().map(text) {
        assert_eq!(
            http.get(link).send().await.expect("a response").status(),
            200,
            "{link}"
        );
        if let Some(server) = link.strip_suffix("/go/mailbox") {
            let request = http
                .post(format!("{server}/scenarios"))
                .json(&json!({"name": "rush", "console": 1}));
            assert_eq!(request.send().await.expect("a response").status(), 401);
        }
    }
    click(page, "#showcase-guide a[href='/console']").await;
}

/// `./test` rebuilds the program beside a running showcase, which must still be able to start nodes.
fn start_and_replace_the_program(data_dir: &Path, program: &Path) -> Grid {
    let built = grid_command();
    let install = || std::fs::hard_link(built.get_program(), program).expect("one file system");
    install();
    let arguments = ["--partitions=4", "--showcase", "--showcase-rush=40"];
    let grid = Grid::up_with_program(grid_command_at(program), data_dir, &arguments, &[]);
    std::fs::remove_file(program).expect("removed");
    install();
    grid
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_showcase_survives_its_scenarios_and_the_console_shows_them() {
    let Some(program) = chromium() else { return };
    let folder = tempfile::tempdir().expect("temporary directory");
    let programs = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("temporary directory");
    let grid = start_and_replace_the_program(folder.path(), &programs.path().join("grid"));
    if !grid.has_database() {
        return;
    }
    let browser = Browser::start(&program);
    let mut page = browser.page(grid.gateway(0), DESKTOP).await;
    the_front_page_links_every_view(&mut page).await;
    page.until("location.pathname.startsWith('/console')").await;
    page.eval(FAIL_FIRST_LOOKUPS).await;
    enter_token(&mut page, &grid.admin_token()).await;
    if cli_shared::quick_build::IS_QUICK && std::env::var_os("TEST_GRID").is_none() {
        assert!(text(&grid.ready["build_warning"]).contains("is slow"));
        page.until(&shows("#build-warning", "./up without --quick"))
            .await;
    }
    start(&mut page, "rush").await;
    start(&mut page, "kill-leader").await;
    page.until("document.querySelector('.node.down')").await;
    page.until(&shows("#scenario-kill-leader", "has taken over"))
        .await;
    assert_accessible(&mut page, "failover").await;
    page.until(&shows(
        "#scenario-rush",
        "The autoscaler has grown the grid",
    ))
    .await;
    // The drain below needs the added nodes, however long the steps before it take.
    grid.run(&["scale", "set", "--shrink-after-s=3600"]).done();
    see_entities_and_units(&mut page, &grid).await;
    retry_the_failed_payment(&mut page).await;
    let event_id = retry_a_dead_letter(&mut page, &grid).await;
    read_a_report(&mut page, &event_id).await;

    open_view(&mut page, "overview").await;
    // The embedded database cannot be stopped.
    let mut scenarios = vec!["rush", "kill-leader"];
    if grid.ready["database"]["source"] == "private" {
        start(&mut page, "stop-database").await;
        scenarios.push("stop-database");
    }
    open_view(&mut page, "autoscaler").await;
    page.until(&shows("[aria-label='History']", "commands/s arrive"))
        .await;
    assert_accessible(&mut page, "autoscaler").await;
    open_view(&mut page, "overview").await;
    back_up(&mut page, &grid, folder.path()).await;
    for scenario in scenarios {
        page.until(&shows(
            &format!("#scenario-{scenario}"),
            "are in the grid and in PostgreSQL, and no seat was sold twice",
        ))
        .await;
    }
    click(&mut page, "button[data-action=drain][data-target='2']").await;
    confirm(&mut page, "will move, one at a time", "Node 2 is draining").await;
    page.until("document.querySelector('button[data-action=activate]')")
        .await;
    page.screenshot("console-checked").await;

    // An auction that ends is replaced.
    let ended = text(&grid.ready["demo"]["auctions"][0]);
    grid.run(&["auction", "cancel", ended]).done();
    wait_for("a new auction", async || {
        let open: Value = grid.get("/v1/auctions?status=open", person(1)).await;
        (open["items"].as_array()?.len() == 3).then_some(())
    })
    .await;
}
