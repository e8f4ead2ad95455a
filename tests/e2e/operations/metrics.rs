//! Compares the metrics of a running grid with the manual's tables, which match the metrics catalogue.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::json;

use crate::support::{Grid, person, text};

/// Where `scripts/lint` unpacks it.
const PROMTOOL: &str = "target/lint/prometheus/usr/bin/promtool";

/// promtool's expected warning about a released name. That metric counts hourly records, and is not a duration.
const EXPECTED_WARNING: &str =
    "pump_served_hours_dropped_total use base unit \"seconds\" instead of \"hours\"";

/// The metrics of a gateway, read once.
pub(crate) struct Scrape {
    text: String,
}

impl Scrape {
    pub(crate) async fn of(gateway: &str) -> Self {
        let response = http_client::plain()
            .get(format!("{gateway}/metrics"))
            .send()
            .await;
        let text = response.expect("served").text().await.expect("text");
        Self { text }
    }

    /// A series' value; 0 where there is none.
    pub(crate) fn value(&self, series: &str) -> f64 {
        let mut lines = self.text.lines();
        let value = lines.find_map(|line| line.strip_prefix(series)?.strip_prefix(' '));
        value.map_or(0.0, |value| value.parse().expect("a number"))
    }

    /// The values of the series whose lines start with `prefix`.
    pub(crate) fn values(&self, prefix: &str) -> Vec<f64> {
        let lines = self.text.lines().filter(|line| line.starts_with(prefix));
        let values = lines.filter_map(|line| line.rsplit(' ').next()?.parse().ok());
        values.collect()
    }

    /// The names that have a line of a kind, `HELP` or `TYPE`.
    fn names(&self, kind: &str) -> BTreeSet<String> {
        let prefix = format!("# {kind} ");
        let lines = self.text.lines();
        lines
            .filter_map(|line| line.strip_prefix(&prefix)?.split(' ').next())
            .map(str::to_owned)
            .collect()
    }
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// The metrics in the manual's tables, each with its label's values if those are a fixed set.
pub(super) fn documented_metrics() -> BTreeMap<String, Vec<String>> {
    let manual =
        std::fs::read_to_string(root().join("docs/reference/metrics.md")).expect("the manual");
    let rows = manual.lines().filter_map(|line| {
        let (name, rest) = line.strip_prefix("| `")?.split_once('`')?;
        let name = name.split('{').next()?;
        let words = rest.split_once("` is `").map(|(before, words)| {
            let label = before.rsplit('`').next().unwrap_or_default();
            let words = words.trim_end_matches("` |").split("`, `");
            words.map(|word| format!("{label}=\"{word}\"")).collect()
        });
        Some((name.to_owned(), words.unwrap_or_default()))
    });
    rows.collect()
}

/// Checks the exported metrics with promtool, if it is installed.
pub(super) fn check(scrape: &Scrape) {
    let unpacked = root().join(PROMTOOL);
    let promtool = match unpacked.exists() {
        true => unpacked,
        false => "promtool".into(),
    };
    let mut command = Command::new(promtool);
    command.args(["check", "metrics"]).stdin(Stdio::piped());
    let Ok(mut check) = command.stderr(Stdio::piped()).spawn() else {
        test_support::skip!("promtool's check of the metrics, because it is not installed");
        return;
    };
    let mut input = check.stdin.take().expect("piped");
    input
        .write_all(scrape.text.as_bytes())
        .expect("promtool reads its input");
    drop(input);
    let output = check.wait_with_output().expect("promtool exits");
    let warnings = String::from_utf8_lossy(&output.stderr);
    let new: Vec<_> = warnings
        .lines()
        .filter(|line| *line != EXPECTED_WARNING)
        .collect();
    assert!(new.is_empty(), "{new:#?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn exactly_the_documented_metrics_are_exported_from_the_first_scrape() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(folder.path(), &["--tls", "--gateways=1"]);
    let event = grid.import_venue();
    let event_id = text(&event["event_id"]);
    let holds = format!("/v1/events/{event_id}/holds");
    let wanted = json!({"quantity": 3, "section": "Floor B", "best_available": true});
    let hold = grid.post(&holds, person(1), wanted.clone()).await;
    let confirm = format!("{holds}/{}/confirm", text(&hold["hold_id"]));
    let paid = json!({"payment_reference": "p"});
    grid.post(&confirm, person(1), paid).await;
    grid.post(&holds, person(2), wanted).await;

    let mut described = documented_metrics();
    // These need a deployed unit: see `unit_health`.
    described.retain(|name, _| !name.starts_with("grid_unit_"));
    // These need a space.
    described.retain(|name, _| !name.starts_with("grid_space_"));
    // This one needs a halt: see `cluster::halts`.
    described.remove("grid_replica_halted");
    let names: BTreeSet<_> = described.keys().cloned().collect();
    let (mut exported, mut held, mut sold, mut price) = (BTreeSet::new(), 0.0, 0.0, 0.0);
    for node in 0..3 {
        let scrape = Scrape::of(grid.gateway(node)).await;
        assert_eq!(scrape.names("HELP"), scrape.names("TYPE"));
        exported.extend(scrape.names("TYPE"));
        for (name, words) in &described {
            for word in words {
                let mut lines = scrape.text.lines();
                let is_exported = lines.any(|line| line.starts_with(name) && line.contains(word));
                assert!(is_exported, "{name} has no series with {word}");
            }
        }
        held += scrape.value("grid_seats_held");
        sold += scrape.value("grid_seats_sold");
        price += scrape.value("grid_seats_sold_price{currency=\"EUR\"}");
        assert!(scrape.value("grid_certificate_seconds{certificate=\"node\"}") > 86_400.0);
        assert!(scrape.value("process_resident_memory_bytes") > 1e6);
        check(&scrape);
    }
    assert_eq!(exported, names);
    assert_eq!((held, sold, price), (3.0, 3.0, 567.0), "three at 189 euros");

    let scrape = Scrape::of(grid.gateway_process(0)).await;
    assert_eq!(scrape.names("HELP"), scrape.names("TYPE"));
    let of_gateway = scrape.names("TYPE");
    assert!(
        of_gateway.is_subset(&names),
        "{:?}",
        of_gateway.difference(&names)
    );
    assert!(
        !of_gateway.contains("grid_wal_writable"),
        "0 would be an alarm"
    );
    check(&scrape);
    grid.stop().await;
}
