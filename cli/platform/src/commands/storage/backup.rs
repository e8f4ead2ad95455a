//! `grid backup`: creates, salvages, lists, verifies and restores backups.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use cli_shared::api::random_uuid;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::{Output, shell_word, table, with_commas};

use super::backup_store::{self, SourceArgs, StoreArgs};
use crate::application::Build;
use crate::common::confirm;
use crate::recovery::backup;
use crate::recovery::backup_safeguards::{read_missing_keys, warn_of_missing_keys};
use crate::recovery::manifest::Manifest;
use crate::recovery::offsite::encryption;
use crate::recovery::restore_keys::{self, RestoreKeys};
use crate::recovery::safeguards::SafeguardsReport;
use crate::recovery::salvage::{self, Draft, Losses};

/// `grid backup …`
#[derive(Debug, Subcommand)]
pub(crate) enum BackupCommand {
    /// Copy the current state of every partition into a new directory
    Create(DirectoryArgs),
    /// Build a backup from the directories of stopped nodes, after most nodes are permanently lost
    Salvage(SalvageArgs),
    /// Make the key pair for scheduled backups: write the secret key to a file, and print the public key
    Keygen {
        /// File to create. Keep it away from the nodes and the store; without it no backup can be read
        file: PathBuf,
    },
    /// List the scheduled backups in a store
    List(Box<StoreArgs>),
    /// Verify a backup: checksums, structure, and the invariants of events and auctions
    Verify(Box<VerifyArgs>),
    /// Restore a backup as a new grid, into an empty data directory (--data-dir)
    Restore(Box<RestoreArgs>),
}

/// The location of a backup.
#[derive(Debug, Args)]
pub(crate) struct DirectoryArgs {
    /// Backup directory
    directory: PathBuf,
}

/// `grid backup verify`
#[derive(Debug, Args)]
pub(crate) struct VerifyArgs {
    #[command(flatten)]
    source: SourceArgs,
    /// Keep the decrypted backup, with the grid's keys, in this new directory [default: work in TMPDIR, and keep nothing]
    #[arg(long, value_name = "DIR", requires = "secret_key_file")]
    unpack: Option<PathBuf>,
}

/// `grid backup restore`
#[derive(Debug, Args)]
pub(crate) struct RestoreArgs {
    #[command(flatten)]
    source: SourceArgs,
    #[command(flatten)]
    new: backup::NewGridArgs,
}

/// `grid backup salvage`
#[derive(Debug, Args)]
pub(crate) struct SalvageArgs {
    /// Backup directory to create; it temporarily needs space for a copy of the nodes' logs
    directory: PathBuf,
    /// Directory of a surviving node, which is not modified; repeat for each survivor
    #[arg(long, value_name = "DIR", required = true)]
    node_dir: Vec<PathBuf>,
    /// Earlier backup of the same grid, for partitions that no survivor has
    #[arg(long, value_name = "DIR")]
    fallback: Option<PathBuf>,
    /// Directory with the grid's ticket.key, identity.key and audit.key [default: the data directory]
    #[arg(long, value_name = "DIR")]
    keys: Option<PathBuf>,
    /// Skip the confirmation. Without this flag, the command shows the possible data loss and prompts on a terminal
    #[arg(long)]
    accept_data_loss: bool,
    /// Replace each partition that has no surviving copy with an empty one
    #[arg(long)]
    allow_empty_partitions: bool,
}

pub(crate) async fn run(
    build: Build,
    context: Context,
    command: BackupCommand,
) -> anyhow::Result<()> {
    match command {
        BackupCommand::Create(args) => {
            let manifest = backup::create(
                &context.api()?,
                context.output,
                context.data_dir.path(),
                &args.directory,
                backup::Check::State(build),
            )
            .await?;
            let remedy = "This machine's data directory has no current copy of them: keep one elsewhere, or use scheduled backups";
            warn_of_missing_keys(&read_missing_keys(&args.directory, &manifest)?, remedy);
            let place = args.directory.display().to_string();
            context.output.result(&manifest, || {
                format!("{}\n\nthe backup is in {place}", manifest_text(&manifest))
            })
        }
        BackupCommand::Salvage(args) => salvage(build, &context, args).await,
        BackupCommand::Keygen { file } => {
            let recipient = encryption::generate(&file)?;
            let made = serde_json::json!({"recipient": recipient, "secret_key_file": file.display().to_string()});
            context.output.result(&made, || recipient)
        }
        BackupCommand::List(args) => {
            let output = context.output;
            tokio::task::spawn_blocking(move || backup_store::list(build, &args, output)).await?
        }
        BackupCommand::Verify(args) => {
            let output = context.output;
            let checking = tokio::task::spawn_blocking(move || verify(build, &args, output));
            let manifest = checking.await??;
            context.output.result(&manifest, || {
                let losses = losses_text(manifest.salvage.as_ref());
                format!(
                    "{losses}{}\n\nthe backup is sound",
                    manifest_text(&manifest)
                )
            })
        }
        BackupCommand::Restore(args) => {
            let output = context.output;
            let restoring = tokio::task::spawn_blocking(move || restore(build, context, &args));
            let restored = restoring.await??;
            let remedy = format!(
                "Copy them into {} before the first start, which would make new ones",
                restored.data_dir.display()
            );
            warn_of_missing_keys(&restored.missing_keys, &remedy);
            for key in &restored.earlier_ticket_keys {
                let key = key.display();
                output.print(&format!("list {key} in pump.earlier_ticket_key_files"))?;
            }
            output.result(&restored, || {
                format!(
                    "{}grid {} with {} nodes and {} partitions was made in {}; start it with \
                     `grid --data-dir {} up`\n{DATABASE_HINT}\n{}\n{}\n\n{}",
                    losses_text(restored.salvage.as_ref()),
                    restored.grid_id,
                    restored.nodes,
                    restored.partitions,
                    restored.data_dir.display(),
                    shell_word(&restored.data_dir),
                    policy_text(&restored),
                    restored
                        .safeguards
                        .as_ref()
                        .map(SafeguardsReport::text)
                        .unwrap_or_default(),
                    restored.notice
                )
            })
        }
    }
}

/// A backup has no SQL tables, and its log does not reach back to fill them.
const DATABASE_HINT: &str = "Give it a database of its own. Reports from an empty or older one lack data until you run \
                             `grid pump resync --repair`";

/// A new directory name for a decrypted backup.
fn scratch_name() -> anyhow::Result<String> {
    Ok(format!("decrypted-backup-{}", random_uuid()?))
}

fn verify(build: Build, args: &VerifyArgs, output: Output) -> anyhow::Result<Manifest> {
    let mut local = args.source.fetch(build, output, || match &args.unpack {
        Some(directory) => Ok(directory.clone()),
        None => Ok(std::env::temp_dir().join(scratch_name()?)),
    })?;
    let manifest = backup::verify(build, &local.directory, output)?;
    warn_of_missing_keys(
        &read_missing_keys(&local.directory, &manifest)?,
        "Make sure that you have a copy elsewhere",
    );
    local.is_temporary &= args.unpack.is_none();
    Ok(manifest)
}

fn restore(
    build: Build,
    mut context: Context,
    args: &RestoreArgs,
) -> anyhow::Result<backup::RestoredBackup> {
    let (output, data_dir) = (context.output, &mut context.data_dir);
    let local = args.source.fetch(build, output, || {
        // Before a download that may take hours.
        if data_dir.read()?.is_some() {
            return Err(data_dir
                .unusable("holds a grid already; choose an empty one")
                .into());
        }
        data_dir.create()?;
        Ok(data_dir.path().join(scratch_name()?))
    })?;
    backup::restore(
        build,
        &mut context,
        &local.directory,
        args.source.config(),
        &args.new,
    )
}

async fn salvage(build: Build, context: &Context, args: SalvageArgs) -> anyhow::Result<()> {
    let keys = match args.keys {
        None => restore_keys::read_all(context.data_dir.path())?,
        directory => RestoreKeys {
            directory,
            ticket_key: None,
        }
        .read()?,
    };
    let place = args.directory.display().to_string();
    let options = salvage::SalvageOptions {
        directory: args.directory,
        node_dirs: args.node_dir,
        fallback: args.fallback,
        keys,
        output: context.output,
    };
    let draft = tokio::task::spawn_blocking(move || Draft::make(build, options)).await??;
    let output = context.output;
    output.print(&draft.losses.to_string())?;
    let empty = draft.losses.empty_partitions().join(", ");
    let (code, remedy) = if !empty.is_empty() && !args.allow_empty_partitions {
        let remedy = format!(
            "no copy is left of these partitions: {empty}. Add more survivors with --node-dir, an earlier backup with \
             --fallback, or give up their data with --allow-empty-partitions"
        );
        ("partitions_missing", remedy)
    } else if args.accept_data_loss
        || (confirm::is_interactive(output) && confirm::prompt("Make the backup?").await?)
    {
        let manifest = draft.finish()?;
        return output.result(&manifest, || {
            format!("the backup is in {place}; next: `grid --data-dir NEW backup restore {place}`")
        });
    } else {
        ("data_loss", "--accept-data-loss makes it".to_owned())
    };
    // With --json the report has not been printed.
    let report = losses_text(output.json.then_some(&draft.losses));
    Err(Failure::refused(code, format!("{report}no backup was made; {remedy}")).into())
}

fn policy_text(restored: &backup::RestoredBackup) -> String {
    let Some(policy) = &restored.policy else {
        return "The backup has no placement or scaling settings, so the defaults apply".to_owned();
    };
    let mut text = format!(
        "Placement and scaling settings are restored. Autoscaler: {}. Dedicated sales: {}",
        if policy.scaling.enabled { "on" } else { "off" },
        policy.active().count()
    );
    if !policy.leaders.zones.is_empty() {
        text.push_str("\nThe preferred leader zones apply once the new nodes have their zones");
    }
    for node in &restored.dropped_never_lead {
        text.push_str(&format!("\n--never-lead {node} is dropped: the new grid lacks that node, or needs it as a leader"));
    }
    text
}

fn losses_text(losses: Option<&Losses>) -> String {
    losses.map_or_else(String::new, |losses| {
        format!("Salvaged from surviving nodes:\n{losses}\n")
    })
}

fn manifest_text(manifest: &Manifest) -> String {
    let mut rows = table(["partition", "index", "bytes", "state hash"]);
    for file in &manifest.files {
        rows.add_row([
            file.partition.to_string(),
            with_commas(file.index),
            with_commas(file.bytes),
            file.state_hash.chars().take(16).collect(),
        ]);
    }
    format!(
        "grid {}, {} partitions, made {} by version {}\n{rows}",
        manifest.grid_id,
        manifest.partitions,
        manifest.created_at,
        crate::version::describe(&manifest.version, manifest.feature_level)
    )
}
