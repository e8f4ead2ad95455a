//! `grid doctor`: prints the causes of an unhealthy grid, and their remedies.

use std::collections::BTreeSet;

use clap::Args;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::table;
use grid::health::HealthState;
use serde::Serialize;

use crate::application::Build;
use crate::doctor::{Finding, Link, Severity, examine, gather};

/// The table of more nodes would not fit a terminal.
const TABLE_NODES_MAX: usize = 12;

/// `grid doctor`
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct DoctorArgs {
    /// Also report background jobs that have only just begun to fail
    #[arg(long)]
    no_grace: bool,
    /// Also check the production checklist: authentication, TLS, replicas, backups, payments
    #[arg(long)]
    production: bool,
}

#[derive(Debug, Serialize)]
struct Report {
    /// Whether nothing is wrong; notices do not count.
    ok: bool,
    state: HealthState,
    findings: Vec<Finding>,
    links: Vec<Link>,
}

/// Prints the findings. Fails if any is more severe than a notice.
pub(crate) async fn run(build: Build, context: &Context, args: DoctorArgs) -> anyhow::Result<()> {
    let mut observed = gather(build.apps, context).await?;
    observed.ignores_grace = args.no_grace;
    observed.is_for_production = args.production;
    let findings = examine(&observed);
    let report = Report {
        ok: findings
            .iter()
            .all(|finding| finding.severity == Severity::Notice),
        state: observed.health.state,
        findings,
        links: observed.links(),
    };
    context.output.result(&report, || text(&report))?;
    Failure::from_printed_check(report.ok)
}

fn text(report: &Report) -> String {
    // The state covers only nodes and replicas.
    let mut text = match report.state {
        _ if report
            .findings
            .iter()
            .any(|one| matches!(one.code, "grid_retired" | "grid_paused")) =>
        {
            "the grid is out of service\n".to_owned()
        }
        HealthState::Healthy if !report.ok => "the grid serves, but needs attention\n".to_owned(),
        state => format!("the grid is {state}\n"),
    };
    if report.findings.is_empty() {
        text.push_str("nothing is wrong\n");
    }
    for finding in &report.findings {
        text.push_str(&format!(
            "\n{} {}: {}\n  {}\n",
            finding.severity.name().to_uppercase(),
            finding.code,
            finding.subject,
            finding.cause
        ));
        for evidence in &finding.evidence {
            text.push_str(&format!("  seen: {evidence}\n"));
        }
        text.push_str(&format!("  do:   {}\n", finding.action));
    }
    text + &round_trips(&report.links)
}

fn round_trips(links: &[Link]) -> String {
    let nodes: BTreeSet<u64> = links.iter().flat_map(|link| [link.from, link.to]).collect();
    let Some(longest) = links.iter().max_by_key(|link| link.round_trip_us) else {
        return String::new();
    };
    if nodes.len() > TABLE_NODES_MAX {
        let (ms, from, to) = (round_trip(longest), longest.from, longest.to);
        return format!(
            "\nlongest round trip, ms: {ms}, from node {from} to node {to}; --json lists all\n"
        );
    }
    let columns = nodes.iter().map(|to| format!("to {to}"));
    let mut rows = table(["round trip, ms".to_owned()].into_iter().chain(columns));
    for own in links.chunk_by(|one, next| one.from == next.from) {
        let mut row = vec![format!("from node {}", own[0].from)];
        row.extend(nodes.iter().map(|to| {
            let link = own.iter().find(|link| link.to == *to);
            link.map(round_trip).unwrap_or_default()
        }));
        rows.add_row(row);
    }
    format!("\n{rows}\n")
}

fn round_trip(link: &Link) -> String {
    match link.round_trip_us {
        _ if !link.is_working => "down".to_owned(),
        Some(us) => format!("{:.1}", us as f64 / 1e3),
        None => "?".to_owned(),
    }
}
