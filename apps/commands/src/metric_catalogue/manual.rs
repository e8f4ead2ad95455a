//! Tests that the catalogue matches the reference page, the source code and the monitoring files, with no unknown or missing metrics.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use app_providers::AppJobRunner;
use cli_platform::telemetry::catalogue::{self, Kind, Labels, Metric, Section, Unit};
use data_pump::SqlApplication as _;
use outbox::JobRunner as _;
use outbox::outages::WEBHOOK_RECEIVER;

fn sections() -> impl Iterator<Item = &'static Section> {
    super::SECTIONS.iter().chain(catalogue::SECTIONS)
}

fn all() -> impl Iterator<Item = &'static Metric> {
    sections().flat_map(|section| section.metrics)
}

/// The label of a platform's metric whose values the applications extend.
fn extended_label(metric: &str) -> Option<(&'static str, Vec<&'static str>)> {
    let services = AppJobRunner::default().service_names();
    let job_kinds = app_sql::Apps.kind().job_kinds().iter();
    match metric {
        "grid_outside_trouble_seconds" => {
            Some(("service", [services, &[WEBHOOK_RECEIVER]].concat()))
        }
        "grid_errands_stuck" => Some(("kind", job_kinds.map(|kind| kind.0).collect())),
        _ => None,
    }
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn row(metric: &Metric) -> String {
    let Metric {
        name, help, kind, ..
    } = metric;
    let (labels, words) = match metric.labels {
        Labels::None => (String::new(), None),
        Labels::Partition => ("{partition}".to_owned(), None),
        Labels::Values(label, words) => (format!("{{{label}}}"), Some((label, words.to_vec()))),
        Labels::PartitionAndValues(label, words) => (
            format!("{{partition,{label}}}"),
            Some((label, words.to_vec())),
        ),
        Labels::Counted(labels) => (format!("{{{}}}", labels.join(",")), extended_label(name)),
    };
    let words = words.map_or_else(String::new, |(label, words)| {
        format!("; `{label}` is `{}`", words.join("`, `"))
    });
    let kind = match kind {
        Kind::Counter => "counter",
        Kind::Gauge => "gauge",
        Kind::Histogram => "histogram",
    };
    format!("| `{name}{labels}` | {kind} | {help}{words} |\n")
}

#[test]
fn the_manual_has_the_tables_of_the_catalogue() {
    let path = root().join("docs/reference/metrics.md");
    let before = fs::read_to_string(&path).expect("the manual");
    let introduction = root().join("apps/commands/src/metric_catalogue/manual.md.in");
    let mut manual = fs::read_to_string(introduction).expect("the introduction") + "\n";
    for section in sections() {
        let table = "| metric | kind | meaning |\n|---|---|---|\n";
        write!(manual, "## {}\n\n{table}", section.title).expect("room");
        manual.extend(section.metrics.iter().map(row));
        manual.push('\n');
    }
    let manual = format!("{}\n", manual.trim_end());
    if std::env::var_os("UPDATE_DOCUMENTS").is_some() {
        fs::write(&path, &manual).expect("written");
    } else {
        assert!(
            before == manual,
            "docs/reference/metrics.md is old: UPDATE_DOCUMENTS=1 cargo test -p app-commands -- metric_catalogue"
        );
    }
}

/// Collects the metric names in the source code: the first argument of a metrics macro, or of the gauges' `set`.
fn measured(folder: &Path, found: &mut BTreeSet<String>) {
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            measured(&path, found);
            continue;
        }
        let text = fs::read_to_string(&path).unwrap_or_default();
        for call in ["counter!(", "gauge!(", "histogram!(", "set("] {
            for after in text.split(call).skip(1) {
                let name = after.trim_start().strip_prefix('"');
                let name = name.and_then(|name| name.split('"').next());
                found.extend(name.filter(|name| is_metric(name)).map(str::to_owned));
            }
        }
    }
}

fn is_metric(word: &str) -> bool {
    ["grid_", "pump_", "gateway_", "process_"]
        .iter()
        .any(|crate_name| word.starts_with(crate_name))
}

#[test]
fn the_catalogue_lists_exactly_the_recorded_metrics() {
    let mut found = BTreeSet::new();
    for folder in [
        "grid",
        "gateway",
        "data-pump",
        "cli/platform",
        "apps/api",
        "apps/api/core",
        "apps/commands",
        "apps/sql",
        "apps/sql/projections",
        "data-pump/outbox",
        "apps/integrations/providers",
        "apps/integrations/tickets",
    ] {
        measured(&root().join(folder).join("src"), &mut found);
    }
    let known: BTreeSet<_> = all().map(|metric| metric.name.to_owned()).collect();
    assert_eq!(found, known);
}

#[test]
fn metric_names_contain_their_kind_and_unit() {
    for metric in all() {
        let name = metric.name;
        let is_total = name.ends_with("_total");
        assert_eq!(is_total, metric.kind == Kind::Counter, "{name}");
        let has_unit = |unit: &str| name.split('_').any(|word| word == unit);
        assert_eq!(has_unit("seconds"), metric.unit == Unit::Seconds, "{name}");
        assert_eq!(has_unit("bytes"), metric.unit == Unit::Bytes, "{name}");
    }
}

/// The metrics that a text mentions, without Prometheus's histogram suffixes.
fn named(text: &str) -> BTreeSet<&str> {
    let is_part = |character: char| character.is_ascii_alphanumeric() || character == '_';
    let words = text.split(|character| !is_part(character));
    words
        .filter(|word| is_metric(word))
        .map(|word| {
            let mut parts = ["_bucket", "_sum", "_count"].iter();
            parts
                .find_map(|part| word.strip_suffix(part))
                .unwrap_or(word)
        })
        .collect()
}

#[test]
fn monitoring_files_use_only_existing_metrics() {
    let known: BTreeSet<_> = all().map(|metric| metric.name).collect();
    let folder = root().join("deploy/monitoring");
    for file in ["alerts.yml", "alerts-test.yml", "dashboard.json"] {
        let text = fs::read_to_string(folder.join(file)).expect("a file");
        let named = named(&text);
        assert!(!named.is_empty(), "{file}");
        let unknown: Vec<_> = named.difference(&known).collect();
        assert!(unknown.is_empty(), "{file} names {unknown:?}");
    }
}

#[test]
fn each_alert_is_tested_and_links_to_a_page() {
    let folder = root().join("deploy/monitoring");
    let read = |path: PathBuf| fs::read_to_string(path).expect("a file");
    let (alerts, tried) = (
        read(folder.join("alerts.yml")),
        read(folder.join("alerts-test.yml")),
    );
    for alert in alerts.split("- alert: ").skip(1) {
        let name = alert.lines().next().unwrap_or_default();
        let label = format!("alertname=\"{name}\"");
        assert!(tried.contains(&label), "{name} is not tested");
        let Some((_, page)) = alert.split_once("See ") else {
            continue;
        };
        let (file, rest) = page.split_once(".md").expect("a page");
        let text = read(root().join(format!("docs/{file}.md")));
        let heading = rest
            .strip_prefix(", ")
            .and_then(|rest| rest.split('.').next());
        let is_there = heading.is_none_or(|heading| text.contains(&format!("# {heading}\n")));
        assert!(is_there, "{name}: {file}.md has no {heading:?}");
    }
}
