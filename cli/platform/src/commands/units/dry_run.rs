//! `grid unit deploy --dry-run`: fetches a unit's data page by page, and tries the new module on it in this process.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::with_commas;
use processing_unit::units::module::prepare;
use processing_unit::units::{Impact, Rehearsal, RehearsalReport};
use serde::{Deserialize, Serialize};

/// The result of the gateway's checks.
#[derive(Deserialize, Serialize)]
struct Plan {
    unit: String,
    /// 0 for a new unit.
    epoch: u64,
    partitions: u64,
    forced: Vec<String>,
    refusal: Option<String>,
}

#[derive(Deserialize)]
struct Page {
    data: String,
    next: Option<String>,
}

#[derive(Serialize)]
struct Verdict<'a> {
    ok: bool,
    #[serde(flatten)]
    plan: &'a Plan,
    #[serde(flatten)]
    report: &'a RehearsalReport,
}

/// `path` is the request that would deploy the module.
pub(super) async fn run(
    context: &Context,
    module: &[u8],
    path: &str,
    allows_loss: bool,
) -> anyhow::Result<()> {
    let api = context.api()?;
    let plan: Plan = api.send(&format!("{path}&dry_run=true"), module).await?;
    let release = Arc::new(prepare(module).map_err(Failure::BadInput)?.0);
    let now = grid::time::now();
    let mut rehearsal = Rehearsal::new(release, plan.epoch, now).map_err(Failure::BadInput)?;
    let partitions = if plan.epoch == 0 { 0 } else { plan.partitions };
    let bar = context.output.bar(partitions, "partitions");
    for partition in 0..partitions {
        let first = format!("/admin/v1/units/{}/copy?partition={partition}", plan.unit);
        let mut next = Some(first.clone());
        while let Some(path) = next {
            let page: Page = api.get(&path).await?;
            rehearsal
                .check_page(&URL_SAFE_NO_PAD.decode(page.data)?)
                .map_err(anyhow::Error::msg)?;
            let values = with_commas(rehearsal.report().values);
            bar.set_message(format!("{values} values; partitions"));
            next = page.next.map(|cursor| format!("{first}&after={cursor}"));
        }
        bar.inc(1);
    }
    bar.finish_and_clear();
    let report = rehearsal.report();
    let ok = plan.refusal.is_none()
        && !report.findings.contains_key(&Impact::Fails)
        && (allows_loss || !report.findings.contains_key(&Impact::LosesData));
    let verdict = Verdict {
        ok,
        plan: &plan,
        report,
    };
    context.output.result(&verdict, || text(&verdict))?;
    Failure::from_printed_check(ok)
}

fn text(verdict: &Verdict<'_>) -> String {
    let Verdict { ok, plan, report } = *verdict;
    let mut lines = vec![format!(
        "{}: read {} values of {} entities, and changed nothing",
        plan.unit,
        with_commas(report.values),
        with_commas(report.entities)
    )];
    for (impact, parts) in &report.findings {
        let effect = match impact {
            Impact::Fails => "would fail; fix the module, or use `grid unit repair`",
            Impact::LosesData => "would lose data; migrate it, or accept that with --allow data",
            Impact::ReplacesFields => "would have fields replaced; check that this is intended",
        };
        for (part, affected) in parts {
            lines.push(format!("{part}: {} {effect}", with_commas(affected.count)));
            for value in &affected.examples {
                let name = format!("{} {}", value.entity, value.key);
                lines.push(format!("  {}: {}", name.trim_end(), value.reason));
            }
            if let more @ 1.. = affected.count - affected.examples.len() as u64 {
                lines.push(format!("  and {} more", with_commas(more)));
            }
        }
    }
    if report.unchecked > 0 {
        let count = with_commas(report.unchecked);
        lines.push(format!(
            "{count} values are unchecked, because the migration of their entity fails"
        ));
    }
    lines.push(match report.migration_ms.div_ceil(1_000) {
        0 => "no value needs a migration".to_owned(),
        seconds @ 1..120 => format!("the migration will take about {seconds} s"),
        seconds => format!("the migration will take about {} min", seconds.div_ceil(60)),
    });
    lines.extend(plan.forced.iter().map(|reason| format!("forced: {reason}")));
    lines.push(match &plan.refusal {
        Some(reason) => format!("the grid would refuse the deployment: {reason}"),
        None if ok => "the dry run passed".to_owned(),
        None => "the dry run failed".to_owned(),
    });
    lines.join("\n")
}
