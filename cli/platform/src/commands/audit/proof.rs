//! `grid audit proof`: creates a proof of one change event.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::{ArgGroup, Args};
use cli_shared::context::Context;
use data_pump::audit::{Subject, prove};
use data_pump::pump::ChangePosition;
use serde_json::json;

use super::time;
use crate::commands::sql::database::DatabaseArgs;
use crate::common::to_failure::ToFailure;

/// The argument group of the options that select the change. Exactly one of them must be given.
pub const SUBJECT: &str = "what";

/// `grid audit proof`
#[derive(Debug, Args)]
#[command(group(ArgGroup::new(SUBJECT).required(true)))]
pub struct ProofArgs {
    /// Prove the change at this position: PARTITION:INDEX:SEQ
    #[arg(long, value_name = "POSITION", group = SUBJECT)]
    change: Option<ChangePosition>,
    /// Output file for the proof
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    #[command(flatten)]
    pub database: DatabaseArgs,
}

/// `row` is the subject that an application's option has selected instead of `--change`.
pub async fn run(context: &Context, args: &ProofArgs, row: Option<Subject>) -> anyhow::Result<()> {
    let url = args.database.url(context)?;
    let subject = row.or(args.change.map(Subject::Change));
    let subject = subject.context("name the change with --change")?;
    let proof = prove(&url, subject).await.map_err(ToFailure::failure)?;
    let mut text = serde_json::to_string_pretty(&proof)?;
    text.push('\n');
    std::fs::write(&args.out, text)
        .with_context(|| format!("cannot write {}", args.out.display()))?;
    let proven = &proof.fact;
    let place = format!("{}:{}:{}", proven.partition, proven.log_index, proven.seq);
    let document = json!({
        "out": args.out,
        "place": place,
        "kind": proven.kind,
        "entity": proven.entity,
        "root": proof.root.number,
        "signed_at_ms": proof.root.signed_at_ms,
    });
    context.output.result(&document, || {
        format!(
            "{} proves the {} of {} at {place}, under root {} of {}.\nCheck it with `grid audit check {0} --key \
             KEY`, or with docs/audit/verify_proof.py",
            args.out.display(),
            proven.kind,
            proven.entity,
            proof.root.number,
            time(proof.root.signed_at_ms)
        )
    })
}
