//! A read-only operator's console, the table of jobs, and the links between consoles.

use serde_json::json;

use super::{Browser, Grid, PHONE, Page, assert_accessible, enter_token, open_view, shows};
use crate::support::text;

/// The grid must have a deployed unit.
pub(super) async fn visit_as_read_only_operator(grid: &Grid, browser: &Browser) {
    let added = grid.run(&["operator", "add", "rita", "--read-only"]).done();
    let url = format!("{}/console", grid.gateway(0));
    let mut page = browser.page(&url, PHONE).await;
    enter_token(&mut page, text(&added["token"])).await;
    page.until(&shows("#operator", "rita read-only")).await;
    page.until("document.querySelector('[data-action=drain]').disabled")
        .await;
    for (view, words) in [
        ("spaces", "Settings of"),
        ("units", "Versions of"),
        ("reports", "read-only"),
        ("problems", "Failed outbox jobs"),
        ("jobs", "console_pulse"),
    ] {
        open_view(&mut page, view).await;
        page.until(&shows(&format!("#view-{view}"), words)).await;
    }
    let enabled = "[...document.querySelectorAll('[data-action]:not(:disabled)')].map(one => one.dataset.action)";
    assert_eq!(
        page.eval(enabled).await,
        json!(["choose-space", "choose-unit"])
    );
    a_failing_job_fits_a_phone(&mut page).await;
    assert_accessible(&mut page, "jobs").await;
    a_retry_does_not_hide_failing_backups(&mut page).await;
    links_fit_each_deployment(&mut page).await;
    // No view has sent a request that this operator may not make.
    page.assert_clean();

    grid.run(&["operator", "revoke", "rita"]).done();
    page.until("document.getElementById('unlock').checkVisibility()")
        .await;
}

async fn a_failing_job_fits_a_phone(page: &mut Page) {
    let overview = json!({"at_ms": 10_800_000, "nodes": [], "jobs": [{
        "name": "backup", "purpose": "takes backups", "state": "failing", "affected": ["node 2", "node 3"],
        "last_success_at_ms": 0, "backlog": 1_234,
        "problem": {"error": format!("<b>{}", "x".repeat(200)), "lasts_ms": 60_000, "remedy": "free some space"},
    }]});
    let script = format!(
        "import('/web/console/jobs.js').then(view => {{ view.showJobs({overview}); \
         const box = document.querySelector('#view-jobs .scroll'); return [box.scrollWidth <= box.clientWidth, box.textContent]; }})"
    );
    let shown = page.eval(&script).await;
    assert_eq!(shown[0], true, "{shown}");
    for words in [
        "On node 2, for 60 s: <b>x",
        "Also on node 3",
        "free some space",
        "3 h ago",
        "1,234",
    ] {
        assert!(text(&shown[1]).contains(words), "{words}: {shown}");
    }
}

async fn a_retry_does_not_hide_failing_backups(page: &mut Page) {
    let overview = json!({
        "nodes": [], "partitions": [], "gateways": [], "moves": null,
        "backups": {"latest": {"state": "running", "directory": "s3://backups"}},
        "jobs": [{"name": "backup", "problem": {"error": "the store is full"}}],
    });
    let script = format!(
        "import('/web/console/cluster.js').then(view => view.clusterCard({overview}).textContent)"
    );
    let shown = page.eval(&script).await;
    assert!(text(&shown).contains("the store is full"), "{shown}");
}

async fn links_fit_each_deployment(page: &mut Page) {
    // The advertised, plain and TLS addresses of node N.
    let kubernetes = [
        "https://shop.test",
        "http://0.0.0.0:7700",
        "https://0.0.0.0:7743",
    ];
    let compose = ["http://127.0.0.1:770N", "http://0.0.0.0:7700", ""];
    let machines = ["https://shop.test", "http://192.0.2.N:7700", ""];
    let one_machine = [
        "http://127.0.0.1:770N",
        "http://127.0.0.1:770N",
        "https://0.0.0.0:774N",
    ];
    for (addresses, opened_at, link) in [
        (kubernetes, "http://127.0.0.1:7700", ""),
        (kubernetes, "https://shop.test", ""),
        (compose, "http://localhost:7701", "http://localhost:7702"),
        (machines, "http://192.0.2.1:7700", "http://192.0.2.2:7700"),
        (machines, "http://127.0.0.1:7700", ""),
        (
            one_machine,
            "https://grid.test:7741",
            "https://grid.test:7742",
        ),
    ] {
        let nodes = [1_u64, 2].map(|id| {
            let [gateway, url, tls_url] = addresses.map(|one| one.replace('N', &id.to_string()));
            json!({"id": id, "gateway": gateway, "url": url, "tls_url": tls_url})
        });
        let overview = json!({"node_id": 1, "nodes": nodes});
        let script = format!(
            "import('/web/console/links.js').then(links => links.otherConsoles({overview}, new URL({opened_at:?})).map(one => one.origin).join())"
        );
        assert_eq!(
            page.eval(&script).await,
            link,
            "{addresses:?} at {opened_at}"
        );
    }
}
