//! `grid person`: exports and erases a user's personal data.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::PathBuf;

use anyhow::Context as _;
use clap::Subcommand;
use cli_platform::common::confirm::confirm_on_terminal;
use cli_shared::context::Context;
use serde_json::json;
use uuid::Uuid;

use super::personal_data::export;
use crate::client::submit;
use crate::previews::preview;

/// `grid person …`
#[derive(Debug, Subcommand)]
pub(crate) enum PersonCommand {
    /// Export all data about a user as JSON: their profile, account, invoices, support requests and rows in the database
    Export {
        // Not named `user`: clap would then also set the global `--user`, and the command would act as this person.
        /// User ID
        #[arg(value_name = "USER")]
        person: Uuid,
        /// Write to this file instead of standard output
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
        /// Database URL [default: `DATABASE_URL`, or the running grid's database]
        #[arg(long, value_name = "URL")]
        database_url: Option<String>,
    },
    /// Erase a user's personal data. Tickets, payments and bids remain, linked only to the user ID
    Erase {
        /// User ID
        #[arg(value_name = "USER")]
        person: Uuid,
        /// Do not ask for confirmation on a terminal
        #[arg(long)]
        yes: bool,
    },
}

pub(crate) async fn run(context: &Context, command: PersonCommand) -> anyhow::Result<()> {
    match command {
        PersonCommand::Export {
            person: user,
            out,
            database_url,
        } => {
            let data = export(context, user, database_url.as_deref()).await?;
            let text = serde_json::to_string_pretty(&data)?;
            let Some(path) = out else {
                return context.output.result(&data, || text);
            };
            let mut options = OpenOptions::new();
            let file = options
                .create(true)
                .truncate(true)
                .write(true)
                .mode(0o600)
                .open(&path);
            let written = file.and_then(|mut file| writeln!(file, "{text}"));
            written.with_context(|| format!("{} cannot be written", path.display()))?;
            let path = path.display().to_string();
            context
                .output
                .result(&json!({"file": path}), || path.clone())
        }
        PersonCommand::Erase { person: user, yes } => {
            let body = json!({"user": user});
            let api = context.api()?;
            let effect = preview(&api, "forget_person", &body);
            confirm_on_terminal(context.output, yes, effect).await?;
            submit(&api, "/v1/person/forget", &body).await?;
            let done = json!({"forgotten": user});
            context.output.result(&done, || {
                format!(
                    "The personal data of {user} is erased; docs/guides/people.md says when the copies in logs and archives expire.\n\
                     Orders, payments and bids stay under that user ID, as tax law requires.\n\
                     Invoices keep their name and address until their `kept_until`, and a paddle until its sale ends.\n\
                     A wallet's balance stays owed: `grid report unclaimed_balances` lists it, and `grid call record_withdrawal` books its payout."
                )
            })
        }
    }
}
