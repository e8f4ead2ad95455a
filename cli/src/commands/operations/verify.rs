//! `grid verify`: checks that the replicas agree, that the database matches the grid, and that money is conserved.

use std::time::{Duration, Instant};

use clap::Args;
use data_pump::verify::Verifier;
use serde::{Deserialize, Serialize};

use crate::api::Api;
use crate::comparison::entities::{ComparedCounts, entities};
use crate::comparison::money::{Sums, add_up};
use crate::comparison::records::compare_records;
use crate::comparison::{await_written, compare, database};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::table;
use crate::status::cluster::ClusterStatus;

const RETRY_PAUSE: Duration = Duration::from_millis(300);

/// `grid verify`
#[derive(Debug, Args)]
pub(crate) struct VerifyArgs {
    /// Maximum time to wait for the replicas and the database to catch up, in seconds
    #[arg(
        long = "patience",
        visible_alias = "timeout",
        value_name = "SECONDS",
        default_value_t = 60
    )]
    timeout: u64,
    /// Database URL [default: DATABASE_URL, or the running grid's database]
    #[arg(long, value_name = "URL", conflicts_with = "no_database")]
    database_url: Option<String>,
    /// Compare only the replicas
    #[arg(long)]
    no_database: bool,
}

#[derive(Debug, Deserialize, Serialize)]
struct Digests {
    partition: u32,
    agree: bool,
    replicas: Vec<Digest>,
}

#[derive(Debug, Deserialize, Serialize)]
struct Digest {
    node_id: u64,
    applied_index: Option<u64>,
    digest: Option<String>,
}

impl Digests {
    /// Whether every replica answered with the same applied index.
    fn is_level(&self) -> bool {
        let first = self
            .replicas
            .first()
            .and_then(|replica| replica.applied_index);
        first.is_some()
            && self
                .replicas
                .iter()
                .all(|replica| replica.applied_index == first)
    }

    fn verdict(&self) -> &'static str {
        match (self.agree, self.is_level()) {
            (false, _) => "DIFFER",
            (true, true) => "equal",
            (true, false) => "not level",
        }
    }
}

/// The scope and the result of the comparison.
#[derive(Debug, Serialize)]
struct Verdict {
    ok: bool,
    replicas: Vec<Digests>,
    database: &'static str,
    #[serde(flatten)]
    compared: ComparedCounts,
    /// `None` without a database, because the operator's accounts are read from it.
    money: Option<Sums>,
    differences: Vec<String>,
}

pub(crate) async fn run(context: &Context, args: VerifyArgs) -> anyhow::Result<()> {
    let api = context.api()?;
    let deadline = Instant::now() + Duration::from_secs(args.timeout);
    let replicas = compare_replicas(context, &api, deadline).await?;
    let mut differences: Vec<String> = replicas
        .iter()
        .filter(|digests| digests.verdict() != "equal")
        .map(|digests| {
            format!(
                "partition {}: the replicas are {}",
                digests.partition,
                digests.verdict()
            )
        })
        .collect();
    let url = match args.no_database {
        true => None,
        false => context.database_url(args.database_url.as_deref())?,
    };
    let (mut compared, mut money) = (ComparedCounts::default(), None);
    let database = match &url {
        None => "not compared",
        Some(url) => {
            let found = compare_database(context, &api, url, deadline, &mut differences).await?;
            (compared, money) = (found.0, Some(found.1));
            "compared"
        }
    };
    let verdict = Verdict {
        ok: differences.is_empty(),
        replicas,
        database,
        compared,
        money,
        differences,
    };
    context.output.result(&verdict, || text(&verdict))?;
    Failure::reported_unless(verdict.ok)
}

async fn compare_replicas(
    context: &Context,
    api: &Api,
    deadline: Instant,
) -> anyhow::Result<Vec<Digests>> {
    let partitions = ClusterStatus::fetch(api).await?.partitions();
    let bar = context.output.bar(partitions.len() as u64, "partitions");
    let mut all = Vec::with_capacity(partitions.len());
    for partition in partitions {
        loop {
            let digests: Digests = api.get(&format!("/admin/v1/digests/{partition}")).await?;
            if digests.is_level() || !digests.agree || Instant::now() > deadline {
                all.push(digests);
                break;
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        bar.inc(1);
    }
    bar.finish_and_clear();
    Ok(all)
}

/// Compares the entities in the grid and the database. Returns their counts, and the money totals.
async fn compare_database(
    context: &Context,
    api: &Api,
    url: &str,
    deadline: Instant,
    differences: &mut Vec<String>,
) -> anyhow::Result<(ComparedCounts, Sums)> {
    let mut verifier = Verifier::connect(url)
        .await
        .map_err(|error| database(&error))?;
    await_written(context.output, api, &mut verifier, deadline).await?;
    let entities = entities(api).await?;
    let bar = context
        .output
        .bar(entities.len() as u64, "sales, auctions and items");
    for entity in &entities {
        differences.extend(compare(api, &mut verifier, *entity, deadline).await?);
        bar.inc(1);
    }
    bar.finish_and_clear();
    differences.extend(compare_records(api, &mut verifier, deadline).await?);
    let added = add_up(&mut verifier, deadline).await;
    let (sums, wrong) = added.map_err(|error| database(&error))?;
    differences.extend(wrong);
    for letter in verifier
        .dead_letters(100)
        .await
        .map_err(|error| database(&error))?
    {
        differences.push(format!(
            "a change is parked: {letter}, {} ({})",
            letter.reason, letter.error
        ));
    }
    let lost = verifier.lost_packs(100).await;
    for entity in lost.map_err(|error| database(&error))? {
        differences.push(format!(
            "{entity} is archived, and its pack is lost: restore the tables `packs` and `pack_holdings` from a backup"
        ));
    }
    verifier.pause().await;
    Ok((ComparedCounts::of(&entities), sums))
}

fn text(verdict: &Verdict) -> String {
    let mut rows = table(["partition", "replicas", "index", "digest", "verdict"]);
    for digests in &verdict.replicas {
        let first = digests.replicas.first();
        let index = first.and_then(|replica| replica.applied_index);
        let digest = first
            .and_then(|replica| replica.digest.clone())
            .unwrap_or_default();
        rows.add_row([
            digests.partition.to_string(),
            digests
                .replicas
                .iter()
                .filter(|replica| replica.digest.is_some())
                .count()
                .to_string(),
            index.map(|index| index.to_string()).unwrap_or_default(),
            digest.chars().take(16).collect(),
            digests.verdict().to_owned(),
        ]);
    }
    let mut text = format!("{rows}\n\n");
    text.push_str(&match verdict.database {
        "compared" => format!("database: compared {}\n", verdict.compared),
        other => format!("database: {other}\n"),
    });
    if let Some(sums) = &verdict.money {
        text.push_str(&format!("money: {sums}\n"));
    }
    for difference in &verdict.differences {
        text.push_str(&format!("DIFFERENCE {difference}\n"));
    }
    text.push_str(if verdict.ok { "all equal" } else { "NOT equal" });
    text
}
