//! `grid audit root`: prints the latest signed root of each partition.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::Args;
use cli_shared::context::Context;
use cli_shared::output::{table, with_commas};
use data_pump::audit::{ProofRoot, newest_roots};
use serde::{Deserialize, Serialize};

use super::time;
use crate::commands::sql::database::DatabaseArgs;
use crate::common::to_failure::ToFailure;

/// `grid audit root`
#[derive(Debug, Args)]
pub(crate) struct RootArgs {
    /// Also write the roots to this file, for `grid audit verify --since-root`
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    #[command(flatten)]
    database: DatabaseArgs,
}

/// The format of the `--json` output and of the `--out` file.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct RootsDocument {
    pub(super) roots: Vec<ProofRoot>,
}

pub(super) async fn run(context: &Context, args: &RootArgs) -> anyhow::Result<()> {
    let url = args.database.url(context)?;
    let roots = newest_roots(&url).await.map_err(ToFailure::failure)?;
    let document = RootsDocument {
        roots: roots.iter().map(ProofRoot::from).collect(),
    };
    if let Some(path) = &args.out {
        std::fs::write(path, serde_json::to_vec_pretty(&document)?)
            .with_context(|| format!("cannot write {}", path.display()))?;
    }
    context.output.result(&document, || {
        if roots.is_empty() {
            return "no root is signed yet: the first is signed a minute after the first change, if the nodes have an audit key"
                .to_owned();
        }
        let mut rows = table(["partition", "root", "changes so far", "signed at", "key", "hash"]);
        for root in &roots {
            let statement = &root.statement;
            let changes = statement.first_leaf.saturating_add(statement.leaves);
            rows.add_row([
                statement.partition.to_string(),
                statement.number.to_string(),
                with_commas(changes.unsigned_abs()),
                time(statement.signed_at_ms),
                root.public_key.id(),
                hex::encode(statement.hash()),
            ]);
        }
        rows.to_string()
    })
}
