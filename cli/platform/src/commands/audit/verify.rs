//! `grid audit verify`: verifies every change event, using only the database.

use std::path::Path;

use clap::Args;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::{table, with_commas};
use data_pump::audit::{
    Finding, PartitionReport, Progress, Report, SignedRoot, VerifyOptions, from_hex, verify,
};

use super::KeyArgs;
use super::root::RootsDocument;
use crate::application::Build;
use crate::commands::sql::database::DatabaseArgs;
use crate::common::to_failure::ToFailure;
use crate::security::keys::Keys as _;

/// The most findings that are shown for one partition.
const SHOWN_MAX: usize = 10;

/// `grid audit verify`
#[derive(Debug, Args)]
pub(crate) struct VerifyArgs {
    /// Verify only this partition
    #[arg(long, value_name = "N")]
    partition: Option<u32>,
    /// Require that an earlier root is still in the audit trail. Takes a file from `grid audit root --out` or a root hash,
    /// stored out of reach of the database's owner; may be repeated
    #[arg(long, value_name = "FILE|HASH")]
    since_root: Vec<String>,
    #[command(flatten)]
    key: KeyArgs,
    #[command(flatten)]
    database: DatabaseArgs,
}

pub(super) async fn run(build: Build, context: &Context, args: VerifyArgs) -> anyhow::Result<()> {
    let url = args.database.url(context)?;
    let mut options = VerifyOptions {
        partition: args.partition,
        keys: args.key.keys(context)?,
        archive_keys: context.data_dir.archive_keys()?,
        ..VerifyOptions::default()
    };
    for named in &args.since_root {
        match from_hex::<32>(named) {
            Some(hash) => options.since_hashes.push(hash),
            None => options.since.extend(read_roots(Path::new(named))?),
        }
    }
    let bar = context.output.bar(0, "changes");
    let shown = bar.clone();
    let sql = build.for_database(&url).await?.sql();
    let report = verify(sql, &url, options, move |progress| match progress {
        Progress::Total(changes) => shown.set_length(changes),
        Progress::Changes(read) | Progress::ArchiveBytes(read) => shown.inc(read),
        Progress::ArchiveTotal(bytes) => {
            shown.reset();
            shown.set_length(bytes);
            shown.set_message("bytes of the log archive");
        }
    })
    .await
    .map_err(ToFailure::failure)?;
    bar.finish_and_clear();
    context.output.result(&report, || text(&report))?;
    Failure::from_printed_check(report.ok)
}

/// Reads a file written by `grid audit root --out`.
fn read_roots(path: &Path) -> anyhow::Result<Vec<SignedRoot>> {
    let unusable = |why: &dyn std::fmt::Display| {
        Failure::BadInput(format!(
            "--since-root {} is neither a hash (64 hexadecimal digits) nor a file of `grid audit root --out`: \
             {why}",
            path.display()
        ))
    };
    let text = std::fs::read_to_string(path).map_err(|error| unusable(&error))?;
    let document: RootsDocument = serde_json::from_str(&text).map_err(|error| unusable(&error))?;
    let roots = document.roots.iter().map(|root| {
        let root = root.read().map_err(|error| unusable(&error))?;
        Ok(root)
    });
    roots.collect()
}

fn text(report: &Report) -> String {
    let mut rows = table([
        "partition",
        "log indexes",
        "changes",
        "dead letters",
        "signed roots",
        "not signed yet",
        "verdict",
    ]);
    for partition in &report.partitions {
        rows.add_row([
            partition.partition.to_string(),
            match partition.to_index > partition.from_index {
                true => format!("{} to {}", partition.from_index + 1, partition.to_index),
                false => "none".to_owned(),
            },
            with_commas(partition.verified_changes),
            with_commas(partition.dead_lettered_changes),
            with_commas(partition.roots),
            with_commas(partition.unsigned_changes),
            match partition.findings_in_all {
                0 => "as written".to_owned(),
                findings => format!("{} FINDINGS", with_commas(findings)),
            },
        ]);
    }
    let mut text = format!("{rows}\n\n");
    for partition in &report.partitions {
        text.push_str(&notes(partition));
        for finding in partition.findings.iter().take(SHOWN_MAX) {
            text.push_str(&line(partition, finding));
        }
        let shown = SHOWN_MAX.min(partition.findings.len()) as u64;
        if partition.findings_in_all > shown {
            let more = with_commas(partition.findings_in_all - shown);
            text.push_str(&format!(
                "  and {more} more in partition {}\n",
                partition.partition
            ));
        }
    }
    for hash in &report.roots_not_found {
        text.push_str(&format!(
            "TRUNCATED the root {hash}, which was kept elsewhere, is not here\n"
        ));
    }
    if report.keys_from_database {
        text.push_str(
            "The keys were read from the database, so this proves that the trail is consistent, not who \
             wrote it. Give the grid's public key with --key.\n",
        );
    }
    let unopened: u64 = report
        .partitions
        .iter()
        .map(|of| of.undecrypted_parts)
        .sum();
    if unopened > 0 {
        text.push_str(&format!(
            "{} parts of the log archive were not checked: decrypting them needs the ticket.key of the \
             grid that wrote them, in --data-dir\n",
            with_commas(unopened)
        ));
    }
    let has_gaps = report
        .partitions
        .iter()
        .any(|partition| !partition.gaps.is_empty());
    text.push_str(match (report.ok, has_gaps) {
        (true, false) => "all changes are as the grid wrote them",
        (true, true) => {
            "the stored changes are as the grid wrote them, but the history is incomplete: see above"
        }
        (false, _) => "NOT as the grid wrote it",
    });
    text
}

/// Remarks about a partition that are not errors.
fn notes(partition: &PartitionReport) -> String {
    let mut text = String::new();
    let number = partition.partition;
    if partition.earlier_changes > 0 {
        let changes = with_commas(partition.earlier_changes);
        let index = partition.from_index;
        text.push_str(&format!(
            "partition {number}: {changes} rows up to index {index} are older than the audit trail\n"
        ));
    }
    for restore in &partition.restores {
        let signed = match restore.is_signed {
            true => "",
            false => ", which has signed nothing yet",
        };
        text.push_str(&format!(
            "partition {number}: written by grid {} up to its root {}, from there on by grid {}, restored from it{signed}\n",
            restore.from_grid, restore.after_root, restore.to_grid
        ));
    }
    if partition.left_out_changes > 0 {
        text.push_str(&format!(
            "partition {number}: {} changes are marked as left out by a restore; they are in dead_letter_dropped\n",
            with_commas(partition.left_out_changes)
        ));
    }
    for gap in &partition.gaps {
        text.push_str(&format!(
            "partition {number}: the changes at log indexes {} to {} never reached the database: its \
             tables were filled from the grid's memory\n",
            gap.first_index, gap.last_index
        ));
    }
    if partition.expired_changes > 0 || partition.dropped_index > 0 {
        let index = partition.dropped_index;
        text.push_str(&format!(
            "partition {number}: changes up to index {index} have expired; verified from there on\n"
        ));
    }
    text
}

fn line(partition: &PartitionReport, finding: &Finding) -> String {
    let what = finding.fault.name().to_uppercase();
    match &finding.place {
        Some(place) => {
            let kind = finding.kind.as_deref().unwrap_or("change");
            let entity = finding.entity.map(|entity| format!(" of {entity}"));
            let entity = entity.unwrap_or_default();
            format!("{what} {place}, a {kind}{entity}: {}\n", finding.detail)
        }
        None => format!(
            "{what} partition {}: {}\n",
            partition.partition, finding.detail
        ),
    }
}
