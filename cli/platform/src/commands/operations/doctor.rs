//! `grid doctor`: prints the causes of an unhealthy grid, and their remedies.

use clap::Args;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use grid::health::HealthState;
use serde::Serialize;

use crate::application::Build;
use crate::doctor::{Finding, Severity, examine, gather};

/// `grid doctor`
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct DoctorArgs {
    /// Also report background jobs that have only just begun to fail
    #[arg(long)]
    no_grace: bool,
}

#[derive(Debug, Serialize)]
struct Report {
    /// Whether nothing is wrong; notices do not count.
    ok: bool,
    state: HealthState,
    findings: Vec<Finding>,
}

/// Prints the findings. Fails if any is more severe than a notice.
pub(crate) async fn run(build: Build, context: &Context, args: DoctorArgs) -> anyhow::Result<()> {
    let mut observed = gather(build.apps, context).await?;
    observed.ignores_grace = args.no_grace;
    let findings = examine(&observed);
    let report = Report {
        ok: findings
            .iter()
            .all(|finding| finding.severity == Severity::Notice),
        state: observed.health.state,
        findings,
    };
    context.output.result(&report, || text(&report))?;
    Failure::from_printed_check(report.ok)
}

fn text(report: &Report) -> String {
    let mut text = format!("the grid is {}\n", report.state);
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
    text
}
