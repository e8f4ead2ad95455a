//! The text of `grid scale`: the size that the autoscaler wants, its reasons, and its history.

use cli_shared::output::{table, with_commas};
use grid::elastic::ScaleStatus;
use grid_core::Timestamp;
use serde_json::json;

use crate::common::time_format::formatted;

const HISTORY_ROWS: usize = 10;

fn time(at: Timestamp) -> String {
    formatted(at, "%Y-%m-%d %H:%M:%SZ")
}

pub(super) fn text(status: &ScaleStatus, lists_settings: bool) -> String {
    let headline = match status.policy.scaling.enabled {
        true => "The autoscaler is on.",
        false => "The autoscaler is off, and only advises. `grid scale on` lets it act.",
    };
    let parts = [
        Some(headline.to_owned()),
        Some(sizes(status)),
        Some(load(status)),
        peaks(status),
        history(status),
        lists_settings.then(|| settings(status)),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join("\n\n")
}

fn sizes(status: &ScaleStatus) -> String {
    let Some(assessment) = &status.assessment else {
        return "It has made no decision yet. If that lasts, run `grid doctor`.".to_owned();
    };
    let (settings, wanted) = (&status.policy.scaling, assessment.wanted);
    let mut rows = table(["", "now", "wanted", "bounds", "why"]);
    rows.add_row([
        "nodes".to_owned(),
        status.members.len().to_string(),
        wanted.nodes.to_string(),
        format!("{} to {}", settings.nodes_min, settings.nodes_max),
        assessment.nodes_reason.clone(),
    ]);
    if let Some(reason) = &assessment.gateways_reason {
        rows.add_row([
            "gateways".to_owned(),
            status.load.gateways.to_string(),
            wanted.gateways.to_string(),
            format!("{} to {}", settings.gateways_min, settings.gateways_max),
            reason.clone(),
        ]);
    }
    let mut text = rows.to_string();
    if let Some(waiting) = &assessment.waiting {
        text.push_str(&format!("\nWaiting: {waiting}."));
    }
    if let Some(problem) = &assessment.driver_problem {
        text.push_str(&format!("\nDriver: {problem}."));
    }
    if status.policy.is_frozen {
        text.push_str("\nA peak is starting, so replicas move only for repairs.");
    }
    text
}

fn load(status: &ScaleStatus) -> String {
    let load = &status.load;
    let mut text = format!(
        "Load: {} commands/s, {} rejected, queue delay {} ms, {} connections, {} requests/s.",
        with_commas(load.sum(|partition| partition.commands_per_s)),
        with_commas(load.sum(|partition| partition.rejections_per_s)),
        load.queue_delay_ms(),
        with_commas(load.connections),
        with_commas(load.requests_per_s),
    );
    if !load.is_complete() {
        text.push_str(&format!(
            "\nReports are missing from {} nodes and {} partitions, so the grid does not shrink.",
            load.silent_nodes.len(),
            load.silent_partitions
        ));
    }
    text
}

fn peaks(status: &ScaleStatus) -> Option<String> {
    let peaks = status.load.peaks();
    let mut rows = table(["peak", "starts", "users", "event or sale", "counted"]);
    rows.add_rows(peaks.iter().map(|peak| {
        let counted = if peak.is_hot { "now" } else { "later" };
        [
            peak.kind.clone(),
            time(peak.starts_at),
            with_commas(peak.users),
            peak.entity.to_string(),
            counted.to_owned(),
        ]
    }));
    (!peaks.is_empty()).then(|| rows.to_string())
}

fn history(status: &ScaleStatus) -> Option<String> {
    let history = &status.policy.history;
    let mut rows = table(["decided", "nodes", "gateways", "why"]);
    let latest = history
        .iter()
        .skip(history.len().saturating_sub(HISTORY_ROWS));
    rows.add_rows(latest.map(|event| {
        [
            time(event.at),
            event.target.nodes.to_string(),
            event.target.gateways.to_string(),
            event.reason.clone(),
        ]
    }));
    (!history.is_empty()).then(|| rows.to_string())
}

fn settings(status: &ScaleStatus) -> String {
    let settings = json!(status.policy.scaling);
    let numbers = settings
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(_, value)| value.is_number());
    let mut rows = table(["setting", "value"]);
    rows.add_rows(
        numbers.map(|(name, value)| [format!("--{}", name.replace('_', "-")), value.to_string()]),
    );
    rows.to_string()
}
