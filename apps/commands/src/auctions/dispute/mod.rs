//! `grid audit dispute`: exports the evidence for one lot into a folder, which `docs/audit/verify_dispute.py` verifies offline.
//!
//! ```text
//!   the sale's history ─► [`selection`] ─┬─► proofs/ ─► [`timeline`] ─► timeline.txt
//!                                        ├─► commitments.txt
//!                                        └─► [`clip`] ─► video/
//! ```

mod clip;
mod selection;
mod timeline;

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::{ArgGroup, Args};
use cli_platform::commands::sql::database::DatabaseArgs;
use cli_platform::common::to_failure::ToFailure;
use cli_platform::configuration::Configuration;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use data_pump::audit::{Proof, Prover, Subject};
use serde_json::json;
use uuid::Uuid;

use crate::video::{hash_file, recordings_folder};
use clip::Clip;
use selection::Selection;

const README: &str = include_str!("readme.txt");
const VERIFY_DISPUTE: &str = include_str!("../../../../../docs/audit/verify_dispute.py");
const VERIFY_PROOF: &str = include_str!("../../../../../docs/audit/verify_proof.py");
const VERIFY_RECEIPTS: &str = include_str!("../../../../../docs/audit/verify_receipts.py");
const CHECKSUMS: &str = "SHA256SUMS";

/// `grid audit dispute`
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("which").required(true).args(["lot", "label"])))]
pub(crate) struct DisputeArgs {
    /// ID of the sale
    #[arg(value_name = "SALE")]
    sale_id: Uuid,
    /// The lot, by the number that the catalogue prints, such as 12a
    #[arg(long, value_name = "LABEL")]
    label: Option<String>,
    /// The lot, by its number in the API and in SQL; lots are numbered in the order they were added
    #[arg(long, value_name = "N")]
    lot: Option<u32>,
    /// Also prove this paddle's registration, which reveals its user ID, limit and deposit status; may be repeated
    #[arg(long, value_name = "N")]
    paddle: Vec<u32>,
    /// The folder to create
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// The media server's recordings [default: SPACEGRID_VIDEO__RECORDINGS, or video/recordings in the data directory]
    #[arg(long, value_name = "DIR")]
    recordings: Option<PathBuf>,
    #[command(flatten)]
    database: DatabaseArgs,
}

impl DisputeArgs {
    fn recordings(&self, context: &Context) -> Result<PathBuf, Failure> {
        match &self.recordings {
            Some(folder) if folder.is_dir() => Ok(folder.clone()),
            Some(folder) => Err(Failure::Usage(format!(
                "--recordings {}: there is no such folder",
                folder.display()
            ))),
            None => Configuration::load(&crate::Apps, None)
                .map(|read| recordings_folder(&read.settings.video, &context.data_dir)),
        }
    }
}

pub(crate) async fn run(context: &Context, args: &DisputeArgs) -> anyhow::Result<()> {
    let (url, recordings) = (args.database.url(context)?, args.recordings(context)?);
    let lot = match &args.label {
        Some(label) => selection::find_lot_by_label(&url, args.sale_id, label).await?,
        None => args.lot.context("name the lot with --label or --lot")?,
    };
    let selection = Selection::read(&url, (args.sale_id, lot), &args.paddle).await?;
    let proofs = prove_all(context, &url, &selection).await?;
    fs::create_dir(&args.out).map_err(|error| {
        let out = args.out.display();
        Failure::Usage(format!("--out {out}: {error}; name a new folder"))
    })?;
    let written = write(&args.out, &selection, &proofs, &recordings);
    let (clip, fingerprint) = written.inspect_err(|_| {
        // The first error is the one to report. Without its checksums, a leftover folder fails verification.
        let _ = fs::remove_dir_all(&args.out);
    })?;
    if clip.lacks_files {
        let folder = recordings.display();
        tracing::warn!("segments are missing from {folder}; --recordings names another folder");
    }
    let seal = seal_note(&selection);
    let document = json!({
        "out": args.out, "sale_id": args.sale_id, "lot": lot, "label": selection.about.label,
        "proofs": proofs.len(), "segments": clip.files.len(), "video_notes": clip.notes, "fingerprint": fingerprint,
        "seal_note": seal,
    });
    context.output.result(&document, || {
        format!(
            "{out} has {}: {} proofs and {} video segments.\n{seal}\n{}\nIts fingerprint is {fingerprint}.\nRead README.txt \
             before you share the folder. Verify it with: python3 {out}/verify_dispute.py {out} PUBLIC_KEY",
            selection.subject(),
            proofs.len(),
            clip.files.len(),
            clip.notes.join("\n"),
            out = args.out.display(),
        )
    })
}

fn seal_note(selection: &Selection) -> String {
    match &selection.sealed {
        Some(sealed) if sealed.commitments.len() as u64 == sealed.size => {
            format!("The folder has the seal over all {} bids.", sealed.size)
        }
        Some(sealed) => format!(
            "The database has only {} of the {} sealed bids, so the folder will fail its check. The call lot_seal has them all.",
            sealed.commitments.len(),
            sealed.size
        ),
        None if selection.has_receipts => "The lot has no result yet, and so no seal.".to_owned(),
        None => "The lot has no seal, because its sale was created before there were receipts."
            .to_owned(),
    }
}

async fn prove_all(
    context: &Context,
    url: &str,
    selection: &Selection,
) -> anyhow::Result<Vec<Proof>> {
    let bar = context.output.bar(selection.places.len() as u64, "proving");
    let mut prover = Prover::connect(url).await.map_err(ToFailure::failure)?;
    let mut proofs = Vec::new();
    for place in &selection.places {
        let proof = prover.prove(Subject::Change(*place)).await;
        proofs.push(proof.map_err(ToFailure::failure)?);
        bar.inc(1);
    }
    bar.finish_and_clear();
    prover.close().await.map_err(ToFailure::failure)?;
    Ok(proofs)
}

/// Fills the folder. Returns its clip, and its fingerprint: the hash of the list of checksums.
fn write(
    out: &Path,
    selection: &Selection,
    proofs: &[Proof],
    recordings: &Path,
) -> anyhow::Result<(Clip, String)> {
    let clip = Clip::copy(selection, recordings, out)?;
    let readme = README
        .replace("{video}", &clip.notes.join("\n"))
        .replace("{seal}", &seal_note(selection))
        .replace("{subject}", &selection.subject());
    let mut texts = vec![
        ("README.txt".to_owned(), readme),
        ("timeline.txt".to_owned(), timeline::text(proofs)?),
        ("verify_dispute.py".to_owned(), VERIFY_DISPUTE.to_owned()),
        ("verify_proof.py".to_owned(), VERIFY_PROOF.to_owned()),
        ("verify_receipts.py".to_owned(), VERIFY_RECEIPTS.to_owned()),
    ];
    if let Some(sealed) = &selection.sealed {
        let lines = sealed.commitments.iter().map(|it| hex::encode(it.0) + "\n");
        texts.push(("commitments.txt".to_owned(), lines.collect()));
    }
    for proof in proofs {
        let proven = &proof.fact;
        let name = format!(
            "proofs/{}-{}-{}.json",
            proven.partition, proven.log_index, proven.seq
        );
        texts.push((name, serde_json::to_string_pretty(proof)? + "\n"));
    }
    let unwritable = || format!("cannot write into {}", out.display());
    fs::create_dir(out.join("proofs")).with_context(unwritable)?;
    for (name, text) in &texts {
        fs::write(out.join(name), text).with_context(unwritable)?;
    }
    let mut checksums = String::new();
    for name in texts.iter().map(|(name, _)| name).chain(&clip.files) {
        writeln!(checksums, "{}  {name}", hash_file(&out.join(name))?.0)?;
    }
    fs::write(out.join(CHECKSUMS), checksums).with_context(unwritable)?;
    Ok((clip, hash_file(&out.join(CHECKSUMS))?.0))
}
