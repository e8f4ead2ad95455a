//! `grid audit proof`: creates a proof of one change event.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::{ArgGroup, Args};
use cli_shared::context::Context;
use data_pump::audit::{Subject, prove};
use data_pump::pump::ChangePosition;
use serde_json::json;
use uuid::Uuid;

use super::time;
use crate::application::{Build, needs_apps};
use crate::commands::sql::database::DatabaseArgs;
use crate::common::to_failure::ToFailure;

/// `grid audit proof`
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("what").required(true).args(["bid", "ticket", "change"])))]
pub(crate) struct ProofArgs {
    /// Prove this bid
    #[arg(long, value_name = "UUID")]
    bid: Option<Uuid>,
    /// Prove the sale of this ticket
    #[arg(long, value_name = "UUID")]
    ticket: Option<Uuid>,
    /// Prove the change at this position: PARTITION:INDEX:SEQ
    #[arg(long, value_name = "POSITION")]
    change: Option<ChangePosition>,
    /// Output file for the proof
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    #[command(flatten)]
    database: DatabaseArgs,
}

pub(super) async fn run(build: Build, context: &Context, args: &ProofArgs) -> anyhow::Result<()> {
    let url = args.database.url(context)?;
    let subject = match args.change {
        Some(change) => Some(Subject::Change(change)),
        None => build
            .for_database(&url)
            .await?
            .proof_subject(args.bid, args.ticket),
    };
    let subject = subject.ok_or_else(|| needs_apps("a proof of a bid or a ticket"))?;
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
