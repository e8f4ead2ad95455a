//! Outages of the payment provider and the mail server: operators see them begin and end.

use std::net::SocketAddr;
use std::path::Path;

use serde_json::{Value, json};

use crate::operations::metrics::Scrape;
use crate::support::link::{Link, LinkState};
use crate::support::{Grid, jobs, person, text, wait_for};

/// A proxy in front of one of the sandbox's services.
async fn proxy_to(url: &str) -> Link {
    let (_, address) = url.split_once("://").expect("a URL");
    Link::new(address.parse::<SocketAddr>().expect("on this machine")).await
}

fn config(folder: &Path, provider: &Link, mail: &Link) -> String {
    let path = folder.join("grid.toml");
    let (provider, mail) = (provider.address, mail.address);
    let text = format!(
        "[payments]\nprovider_url = \"http://{provider}\"\n[mail]\nserver_url = \"smtp://{mail}\"\n"
    );
    std::fs::write(&path, text).expect("written");
    format!("--config={}", path.display())
}

/// Waits for an outbox job of this kind that satisfies the predicate.
async fn await_job(grid: &Grid, kind: &str, predicate: impl Fn(&Value) -> bool) {
    wait_for(kind, async || {
        let listed = grid.run(&["outbox", "list"]).done();
        let mut jobs = listed.as_array().expect("a list").iter();
        jobs.any(|job| job["kind"] == kind && predicate(job))
            .then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn provider_and_mail_outages_are_reported_until_they_end() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let book = folder.path().join("book");
    let sandbox = app_providers::sandbox::start(&book)
        .await
        .expect("the sandbox listens");
    let provider = proxy_to(&sandbox.url).await;
    let mail = proxy_to(&sandbox.mail_url).await;
    provider.set(LinkState::Refused);
    mail.set(LinkState::Refused);
    let config = config(folder.path(), &provider, &mail);
    let data = folder.path().join("data");
    let grid = Grid::up_with(&data, &["--nodes=1", "--no-database", &config]);

    let event = grid.import_venue();
    let event_id = text(&event["event_id"]);
    let buyer = person(1);
    let hold = json!({"quantity": 2, "best_available": true});
    let hold = grid
        .post(&format!("/v1/events/{event_id}/holds"), buyer, hold)
        .await;
    let order = json!({"event_id": event_id, "hold_id": hold["hold_id"]});
    grid.post("/v1/orders/check-out", buyer, order).await;
    let address = json!({"mail": "ann@example.com"});
    grid.post("/v1/person/set", buyer, address).await;

    let is_retrying = |job: &Value| {
        let error = job["last_error"].as_str();
        error.is_some_and(|error| error.starts_with("it cuts the connection"))
            && job["tries"].as_u64() > Some(1)
            && job["next_try_at"].is_string()
    };
    await_job(&grid, "payment", is_retrying).await;
    await_job(&grid, "mail", is_retrying).await;
    let outage_metric = |service| format!("grid_outside_trouble_seconds{{service=\"{service}\"}}");
    let services = ["provider", "mail"].map(outage_metric);
    wait_for("both services have failed for a second", async || {
        let metrics = Scrape::of(grid.gateway(0)).await;
        let lasts = services.iter().all(|service| metrics.value(service) >= 1.0);
        lasts.then_some(())
    })
    .await;
    // The doctor reports an outage only after a minute.
    assert_eq!(grid.run(&["doctor"]).done()["findings"], json!([]));
    for name in ["payments", "notifications"] {
        let finding = jobs::await_failing(|arguments| grid.run(arguments), name).await;
        assert!(
            text(&finding["cause"]).contains("it cuts the connection"),
            "{finding}"
        );
    }

    provider.set(LinkState::Open);
    mail.set(LinkState::Open);
    await_job(&grid, "payment", |job| job["last_error"].is_null()).await;
    wait_for("both services recover", async || {
        let metrics = Scrape::of(grid.gateway(0)).await;
        let is_over = services.iter().all(|service| metrics.value(service) == 0.0);
        let sent = metrics.value("grid_mails_total{outcome=\"sent\"}");
        (is_over && sent == 1.0).then_some(())
    })
    .await;
    for name in ["payments", "notifications"] {
        jobs::await_repaired(|arguments| grid.run(arguments), name).await;
    }
    grid.stop().await;
}
