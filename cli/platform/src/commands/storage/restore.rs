//! `grid restore`: restores a new grid from the database alone.

use std::path::PathBuf;

use clap::Args;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::{grouped, table};

use crate::application::Build;
use crate::recovery::outbox_hold::RESTORE_NOTICE;
use crate::recovery::restore::{DatabaseRestoreOptions, RestoredGrid, restore};
use crate::recovery::restore_keys::RestoreKeys;

/// `grid restore`
#[derive(Debug, Args)]
pub(crate) struct RestoreArgs {
    /// URL of the database that the old grid's data pump wrote to (or set DATABASE_URL)
    #[arg(long, value_name = "URL")]
    database_url: Option<String>,
    /// Number of nodes in the new grid
    #[arg(long, value_name = "N", default_value_t = 3,
        value_parser = clap::value_parser!(u32).range(1..=16))]
    nodes: u32,
    /// Configuration file of the new grid, which sets its replica count
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Restore to this point in time, such as 2026-11-21T20:15:00Z. The database keeps the later changes and still belongs
    /// to the old grid, so the new grid needs another database
    #[arg(long, value_name = "TIME")]
    until: Option<jiff::Timestamp>,
    /// Restore even if the old grid may have accepted commands that never reached the database
    #[arg(long)]
    accept_data_loss: bool,
    /// Keep every archived entry, even if a transfer between partitions is then half applied, and list each such message.
    /// Without this flag, the restore leaves out the fewest entries that make the state consistent
    #[arg(long)]
    keep_all: bool,
    /// Directory with the old grid's ticket.key, identity.key and audit.key. The ticket key decrypts the log archive in the
    /// database and keeps tickets valid; the other two keep users logged in and continue the audit trail under the same key
    #[arg(long, value_name = "DIR")]
    keys: Option<PathBuf>,
    /// The old grid's ticket.key, if you restore without the other keys
    #[arg(long, value_name = "FILE")]
    ticket_key: Option<PathBuf>,
}

pub(crate) async fn run(
    build: Build,
    mut context: Context,
    args: RestoreArgs,
) -> anyhow::Result<()> {
    let Some(database_url) = context.database_url(args.database_url.as_deref())? else {
        let text = "no database is given: name it with --database-url or DATABASE_URL";
        return Err(Failure::Usage(text.to_owned()).into());
    };
    let options = DatabaseRestoreOptions {
        database_url,
        nodes: args.nodes,
        config: args.config,
        until: args.until,
        accept_data_loss: args.accept_data_loss,
        keep_all: args.keep_all,
        keys: RestoreKeys {
            directory: args.keys,
            ticket_key: args.ticket_key,
        },
        by: context.user.to_string(),
    };
    let restored = restore(build, &mut context, &options).await?;
    let restored = &restored;
    context.output.result(restored, || text(restored))
}

fn text(restored: &RestoredGrid) -> String {
    let mut rows = table([
        "partition",
        "up to entry",
        "accepted at",
        "from the state at",
        "entries applied",
        "hash proven at",
        "state hash",
        "took",
    ]);
    for one in &restored.partitions {
        rows.add_row([
            one.partition.to_string(),
            grouped(one.index),
            one.at.to_string(),
            grouped(one.base_index),
            grouped(one.entries),
            grouped(one.proven_index),
            one.state_hash.chars().take(16).collect(),
            format!("{:.1} s", one.took_ms as f64 / 1_000.0),
        ]);
    }
    let lost = match (restored.accepted_data_loss, restored.missing_entries) {
        (false, _) => String::new(),
        (true, 0) => {
            "; any commands that the old grid accepted after its pump's last write are lost"
                .to_owned()
        }
        (true, entries) => format!("; at least {} log entries are lost", grouped(entries)),
    };
    let directory = restored.data_dir.display();
    let next = if restored.continued {
        format!(
            "the database now belongs to the new grid, and the old one can't write there any more; start it \
             with `grid --data-dir {directory} up` and the same --database-url"
        )
    } else {
        format!(
            "the database was left as it is; start the grid with `grid --data-dir {directory} up` and \
             another database"
        )
    };
    let keys = match restored.keys.len() {
        0 => "\nIt has none of the old grid's keys: tickets sold so far are rejected at check-in, users must log in again, \
              and the audit trail continues under another key. --keys restores them".to_owned(),
        _ => format!("\nIt has the old grid's {}", restored.keys.join(", ")),
    };
    format!(
        "{rows}\n\n{}\ngrid {} with {} nodes was made from grid {} in {:.1} s{lost}\n{next}{keys}\n{RESTORE_NOTICE}",
        consistency_text(restored),
        restored.grid_id,
        restored.nodes,
        restored.from_grid,
        restored.took_ms as f64 / 1_000.0
    )
}

fn consistency_text(restored: &RestoredGrid) -> String {
    let mut text = String::new();
    for one in &restored.partitions {
        if let Some(entries) = one.left_out {
            text.push_str(&format!(
                "partition {}: entries {} to {} are left out, accepted between {} and {}\n",
                one.partition, entries.first_index, entries.last_index, one.at, entries.last_at
            ));
        }
    }
    if !text.is_empty() {
        text.push_str(
            "Each range begins with a message or a receipt whose cause is lost or left out\n",
        );
        if restored.continued {
            text.push_str(
                "Their changes: SELECT * FROM dead_letter_dropped WHERE reason = 'left_out'\n",
            );
        }
    }
    match &restored.torn {
        Some(torn) => text + &torn.text(),
        None => text + "The state is consistent: no message between partitions is half applied\n",
    }
}
