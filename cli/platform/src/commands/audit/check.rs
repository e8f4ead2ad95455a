//! `grid audit check`: verifies a proof offline.

use std::path::PathBuf;

use clap::Args;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use data_pump::audit::{CheckedProof, Proof, indented_json};
use processing_unit::units::RawJsonRef;
use serde::Serialize;

use super::{KeyArgs, time};
use crate::common::to_failure::ToFailure;

/// `grid audit check`
#[derive(Debug, Args)]
pub(crate) struct CheckArgs {
    /// Proof file from `grid audit proof`
    #[arg(value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    key: KeyArgs,
}

#[derive(Serialize)]
struct Document<'a> {
    ok: bool,
    checked: &'a CheckedProof,
    /// Not parsed, because that would round the numbers of deployed units.
    payload: Option<RawJsonRef<'a>>,
}

pub(super) fn run(context: &Context, args: &CheckArgs) -> anyhow::Result<()> {
    if args.file.is_dir() {
        let text = "this is a folder: verify a dispute's folder with docs/audit/verify_dispute.py";
        return Err(Failure::Usage(text.to_owned()).into());
    }
    let keys = args.key.keys(context)?;
    if keys.is_empty() {
        let text = "no trusted key: give the grid's public key with --key";
        return Err(Failure::Usage(text.to_owned()).into());
    }
    let text = std::fs::read_to_string(&args.file)
        .map_err(|error| Failure::BadInput(format!("{}: {error}", args.file.display())))?;
    let proof = Proof::parse(&text).map_err(ToFailure::failure)?;
    let checked = proof.check(&keys).map_err(ToFailure::failure)?;
    let document = Document {
        ok: true,
        checked: &checked,
        payload: serde_json::from_str(&checked.fact.payload).ok(),
    };
    context.output.result(&document, || {
        let proven = &checked.fact;
        format!(
            "RIGHT: grid {} wrote this {} of {} at {} as {}:{}:{}, signed at {} with key {}\n{}",
            checked.grid_id,
            proven.kind,
            proven.entity,
            time(proven.at_ms),
            proven.partition,
            proven.log_index,
            proven.seq,
            time(checked.signed_at_ms),
            checked.key_id,
            indented_json(&proven.payload)
        )
    })
}
