//! `grid audit`: verifies that the change events in the database are those that the grid wrote, and creates proofs for third
//! parties.
//!
//! These commands need at most the database; no node has to be running.

mod check;
mod key;
pub mod proof;
mod root;
mod verify;

use std::path::Path;

use clap::{Args, Subcommand};
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use data_pump::audit::{AuditError, AuditKey, AuditPublicKey, ProofError};

use crate::application::Build;
use crate::common::to_failure::ToFailure;
use crate::security::keys::Keys as _;

/// `grid audit …`
#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    /// Verify every change event in the database, and report any that were altered, removed, added or reordered
    Verify(verify::VerifyArgs),
    /// Show the latest signed root of each partition, for storing elsewhere
    Root(root::RootArgs),
    /// Create a proof of one bid, ticket or change, which its owner can verify independently
    Proof(proof::ProofArgs),
    /// Verify a proof offline
    Check(check::CheckArgs),
    /// Show the grid's public key, which verifies roots and proofs
    Key,
}

/// The public keys to trust.
#[derive(Debug, Args)]
pub(crate) struct KeyArgs {
    /// The grid's public key, or a file that contains it; may be repeated [default: the key in the data directory]
    #[arg(long, value_name = "HEX|FILE")]
    key: Vec<String>,
}

impl KeyArgs {
    /// The keys from `--key`, or else the data directory's key; empty if there is neither.
    fn keys(&self, context: &Context) -> anyhow::Result<Vec<AuditPublicKey>> {
        if self.key.is_empty() {
            return Ok(context.data_dir.audit_public_key()?.into_iter().collect());
        }
        self.key.iter().map(|named| read_key(named)).collect()
    }
}

/// Parses a public key from hexadecimal digits or from a file. A `.key` file holds the secret key, from which it is derived.
fn read_key(named: &str) -> anyhow::Result<AuditPublicKey> {
    if let Ok(key) = named.parse() {
        return Ok(key);
    }
    let path = Path::new(named);
    let unusable = |why: &dyn std::fmt::Display| {
        Failure::Usage(format!(
            "--key {named} is neither a key (64 hexadecimal digits) nor a file with one: {why}"
        ))
    };
    let text = std::fs::read_to_string(path).map_err(|error| unusable(&error))?;
    let is_secret = path.extension().is_some_and(|extension| extension == "key");
    let key = match is_secret {
        true => AuditKey::parse(&text).map(|key| key.public()),
        false => text.parse(),
    };
    Ok(key.map_err(|error| unusable(&error))?)
}

impl ToFailure for AuditError {
    fn failure(self) -> Failure {
        Failure::Database(format!("the audit trail cannot be read: {self}"))
    }
}

impl ToFailure for ProofError {
    fn failure(self) -> Failure {
        let code = match &self {
            ProofError::Database(_) => {
                return Failure::Database(format!("the audit trail cannot be read: {self}"));
            }
            ProofError::Format(_) => return Failure::BadInput(self.to_string()),
            ProofError::Unknown => "unknown_fact",
            ProofError::NoBlock(_) => "no_block",
            ProofError::NotSigned(_) => "not_signed",
            ProofError::Broken(..) => "broken_trail",
            ProofError::Wrong(_) => "wrong_proof",
            ProofError::ForeignKey { .. } => "foreign_key",
        };
        Failure::refused(code, self.to_string())
    }
}

/// Formats milliseconds since the Unix epoch as a readable time.
fn time(at_ms: i64) -> String {
    jiff::Timestamp::from_millisecond(at_ms)
        .map_or_else(|_| format!("{at_ms} ms"), |time| time.to_string())
}

pub(crate) async fn run(
    build: Build,
    context: &Context,
    command: AuditCommand,
) -> anyhow::Result<()> {
    match command {
        AuditCommand::Verify(args) => verify::run(build, context, args).await,
        AuditCommand::Root(args) => root::run(context, &args).await,
        AuditCommand::Proof(args) => proof::run(context, &args, None).await,
        AuditCommand::Check(args) => check::run(context, &args),
        AuditCommand::Key => key::run(context),
    }
}
