//! `grid standby compare`: saves what only the old site's database has, before `pg_rewind` destroys it.

use std::io::{BufWriter, Write as _};
use std::path::PathBuf;

use clap::Args;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::{counted, table};
use data_pump::standby::LostSale;
use serde::Serialize;

use crate::application::Build;
use crate::common::time_format::to_jiff;
use crate::common::to_failure::ToFailure;
use crate::comparison;
use crate::recovery::backup::create_directory;
use crate::recovery::new_grid::clean_up;
use crate::recovery::restore_keys::private_file;

const CHANGES: &str = "changes.jsonl";
const SALES: &str = "sales.jsonl";
/// The file has all.
const SHOWN_MAX: usize = 50;

#[derive(Debug, Args)]
pub(crate) struct CompareArgs {
    /// Directory to create, for the old site's lost changes and sales
    directory: PathBuf,
    /// URL of the old site's PostgreSQL server
    #[arg(long, value_name = "URL")]
    old_database_url: String,
    /// URL of the promoted server (or set DATABASE_URL)
    #[arg(long, value_name = "URL")]
    database_url: Option<String>,
}

#[derive(Debug, Default, Serialize)]
struct Comparison {
    /// The old database has every write that its grid acknowledged by this time.
    old_site_complete_until: Option<jiff::Timestamp>,
    lost_changes: u64,
    /// Includes those that were sold twice.
    lost_sales: usize,
    sold_twice: usize,
    first_sold_twice: Vec<LostSale>,
}

pub(super) async fn run(build: Build, context: &Context, args: &CompareArgs) -> anyhow::Result<()> {
    let url = super::database_url(context, args.database_url.as_deref())?;
    create_directory(&args.directory)?;
    let found = compare(build, &url, args)
        .await
        .inspect_err(|_| clean_up(&args.directory))?;
    context.output.result(&found, || {
        let mut rows = table(["sold twice", "at the old site", "at the new site"]);
        let row = |sale: &LostSale| [sale.good.clone(), sale.old_site.clone(), sale.new_site.clone().unwrap_or_default()];
        rows.add_rows(found.first_sold_twice.iter().map(row));
        let rows = if rows.is_empty() { String::new() } else { format!("{rows}\n\n") };
        let until = found.old_site_complete_until.map_or_else(String::new, |at| {
            format!("\nThe old database has its grid's writes up to {at:.0}. If that grid sold later, let its pump catch up, and compare again.")
        });
        format!(
            "{rows}Only the old site has {}, among them {}. Sold at both sites: {}.\nAll are in {CHANGES} and {SALES} in {}.{until}",
            counted(found.lost_changes, "change"),
            counted(found.lost_sales, "sale"),
            found.sold_twice,
            args.directory.display(),
        )
    })
}

async fn compare(build: Build, url: &str, args: &CompareArgs) -> anyhow::Result<Comparison> {
    let (mut old, state) = super::open(&args.old_database_url, "the old site's database").await?;
    let (mut new, _) = super::open(url, "the new site's database").await?;
    let takeover = new.takeover_of(state.owner).await.map_err(ToFailure::failure)?.ok_or_else(|| {
        let text = format!(
            "the new site's database records no takeover from grid {}: check the two URLs. After `pg_rewind`, nothing is left to compare",
            state.owner
        );
        Failure::refused("no_takeover", text)
    })?;
    let has_apps = data_pump::schema::has_apps(url)
        .await
        .map_err(|error| comparison::database(&error))?;
    let queries = build
        .select(has_apps.unwrap_or(build.has_apps()))?
        .sql()
        .sale_queries();
    let create = |name| private_file(&args.directory.join(name)).map(BufWriter::new);
    let (mut changes, mut sales) = (create(CHANGES)?, create(SALES)?);
    let mut found = Comparison {
        old_site_complete_until: state
            .heartbeat
            .and_then(|heartbeat| heartbeat.complete_at)
            .map(to_jiff),
        ..Comparison::default()
    };
    for position in takeover {
        found.lost_changes += old
            .copy_changes(position, &mut changes)
            .await
            .map_err(ToFailure::failure)?;
        let Some(queries) = queries else { continue };
        for sale in old
            .lost_sales(queries, position, &mut new)
            .await
            .map_err(ToFailure::failure)?
        {
            writeln!(sales, "{}", serde_json::to_string(&sale)?)?;
            found.lost_sales += 1;
            found.sold_twice += usize::from(sale.new_site.is_some());
            if sale.new_site.is_some() && found.first_sold_twice.len() < SHOWN_MAX {
                found.first_sold_twice.push(sale);
            }
        }
    }
    for file in [changes, sales] {
        file.into_inner()?.sync_all()?;
    }
    Ok(found)
}
