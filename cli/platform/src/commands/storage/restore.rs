//! `grid restore`: restores a new grid from the database, alone or with a backup.

use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::{shell_word, table, with_commas};

use crate::application::Build;
use crate::recovery::outbox_hold::notice;
use crate::recovery::restore::{RestoredGrid, restore};
use crate::recovery::restore_args::RestoreArgs;
use crate::recovery::restore_backup::BackupReport;

pub(crate) async fn run(
    build: Build,
    mut context: Context,
    args: RestoreArgs,
) -> anyhow::Result<()> {
    let Some(database_url) = context.database_url(args.database_url.as_deref())? else {
        let text = "no database is given: name it with --database-url or DATABASE_URL";
        return Err(Failure::Usage(text.to_owned()).into());
    };
    let restored = &restore(build, &mut context, &database_url, &args).await?;
    let mut times = restored.partitions.iter().map(|one| one.at);
    if args.until.is_some() && times.all(|at| at == jiff::Timestamp::UNIX_EPOCH) {
        eprintln!(
            "warning: the restored grid is empty, because --until precedes the old grid's first command: check the date"
        );
    }
    context.output.result(restored, || text(restored))
}

pub(crate) fn text(restored: &RestoredGrid) -> String {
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
            with_commas(one.index),
            one.at.to_string(),
            with_commas(one.base_index),
            with_commas(one.entries),
            with_commas(one.proven_index),
            one.state_hash.chars().take(16).collect(),
            format!("{:.1} s", one.took_ms as f64 / 1_000.0),
        ]);
    }
    let lost = match (restored.accepted_data_loss, restored.missing_entries) {
        (false, _) => String::new(),
        (true, 0) => "; any later commands of the old grid are lost".to_owned(),
        (true, entries) => format!("; at least {} log entries are lost", with_commas(entries)),
    };
    let latest = restored.partitions.iter().map(|one| one.at).max();
    let latest = latest.map_or_else(String::new, |at| format!(", up to an entry of {at}"));
    let backup = restored.backup.as_ref();
    let backup = backup.map_or_else(String::new, BackupReport::text) + &lost_text(restored);
    let directory = shell_word(&restored.data_dir);
    let next = if restored.continued {
        format!(
            "the database now belongs to the new grid, and the old one can't write there any more; start it \
             with `grid --data-dir {directory} up` and the same --database-url, or give {directory}/node-N to node N as \
             its --node-dir, and start all nodes with the new --grid-id"
        )
    } else {
        format!(
            "the database was left as it is; start the grid with `grid --data-dir {directory} up` and \
             another database"
        )
    };
    let notice = notice(restored.grid_id);
    let keys = match restored.keys.len() {
        _ if grid_core::restore::is_staging_id(restored.grid_id.as_u128()) => String::new(),
        0 => "\nIt has none of the old grid's keys: tickets sold so far are rejected at check-in, users must log in again, \
              and the audit trail continues under another key. --keys restores them".to_owned(),
        _ => format!("\nIt has the old grid's {}", restored.keys.join(", ")),
    };
    let mut notes = String::new();
    if restored.accepted_data_loss {
        notes += &format!(
            "\nIt has every write that was acknowledged by {}",
            restored.complete_until
        );
    }
    notes.extend(
        restored
            .safeguards
            .iter()
            .map(|report| format!("\n{}", report.text())),
    );
    for node in &restored.dropped_never_lead {
        notes +=
            &format!("\n--never-lead {node} is dropped: set it again once all nodes have joined");
    }
    format!(
        "{rows}\n\n{backup}{}\ngrid {} with {} nodes was made from grid {} in {:.1} s{latest}{lost}\n{next}{keys}{notes}\n{notice}",
        consistency_text(restored),
        restored.grid_id,
        restored.nodes,
        restored.from_grid,
        restored.took_ms as f64 / 1_000.0
    )
}

fn lost_text(restored: &RestoredGrid) -> String {
    let lost = restored
        .partitions
        .iter()
        .flat_map(|one| &one.lost_entities);
    let lost: Vec<String> = lost.map(ToString::to_string).collect();
    if lost.is_empty() {
        return String::new();
    }
    format!(
        "{}\nThese {} archived entities are lost: neither the database nor the backup has them. Copy the tables `packs` and \
         `pack_holdings` from a later backup of the database, or start again with a backup of the grid from before they were archived\n",
        lost.join("\n"),
        lost.len()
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
            "Each range begins with an entry that is lost, or with a message or a receipt whose cause is lost or left out\n",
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
