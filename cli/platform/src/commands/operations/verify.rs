//! `grid verify`: checks that the replicas agree, that the database matches the grid, and that money is conserved.

use std::time::{Duration, Instant};

use clap::Args;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::table;
use data_pump::verify::Verifier;
use serde::{Deserialize, Serialize};

use crate::application::{Build, CliApplication};
use crate::comparison::{
    ComparedCounts, RETRY_PAUSE, Totals, Verification, await_database_caught_up, database,
    describe_scope, with_deadline_paused,
};
use crate::status::cluster::ClusterStatus;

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
    fn is_at_same_index(&self) -> bool {
        let mut indexes = self.replicas.iter().map(|replica| replica.applied_index);
        let first = indexes.next().flatten();
        first.is_some() && indexes.all(|index| index == first)
    }

    /// Whether a replica did not answer, and the others show no difference.
    fn is_incomplete(&self) -> bool {
        self.agree && self.replicas.iter().any(|replica| replica.digest.is_none())
    }

    fn difference(&self) -> Option<String> {
        let is_equal = self.agree && self.is_at_same_index();
        (!is_equal).then(|| {
            format!(
                "partition {}: the replicas are {}",
                self.partition,
                self.verdict()
            )
        })
    }

    fn verdict(&self) -> &'static str {
        match (self.agree, self.is_at_same_index()) {
            (false, _) => "DIFFER",
            (true, true) => "equal",
            (true, false) if self.is_incomplete() => "not all reachable",
            (true, false) => "at different indexes",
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
    compared: Option<ComparedCounts>,
    /// `None` without a database, because the operator's accounts are read from it.
    money: Option<Totals>,
    differences: Vec<String>,
}

pub(crate) async fn run(build: Build, context: &Context, args: VerifyArgs) -> anyhow::Result<()> {
    let api = context.api()?;
    let mut deadline = Instant::now() + Duration::from_secs(args.timeout);
    let cluster = ClusterStatus::fetch(&api).await?;
    let replicas = compare_replicas(context, &api, cluster.partitions(), &mut deadline).await?;
    let mut differences: Vec<String> = replicas.iter().filter_map(Digests::difference).collect();
    let url = match args.no_database {
        true => None,
        false => context.database_url(args.database_url.as_deref())?,
    };
    let (mut compared, mut money) = (cluster.has_apps().then(ComparedCounts::default), None);
    let database = match &url {
        None => "not compared",
        Some(url) => {
            let apps = build.select(cluster.has_apps())?;
            (compared, money) =
                compare_database(apps, context, &api, url, deadline, &mut differences).await?;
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
    Failure::from_printed_check(verdict.ok)
}

async fn compare_replicas(
    context: &Context,
    api: &Api,
    partitions: Vec<u32>,
    deadline: &mut Instant,
) -> anyhow::Result<Vec<Digests>> {
    let bar = context.output.bar(partitions.len() as u64, "partitions");
    let mut all = Vec::with_capacity(partitions.len());
    for partition in partitions {
        let path = format!("/admin/v1/digests/{partition}");
        let mut digests: Digests = with_deadline_paused(deadline, api.get(&path)).await?;
        while digests.agree && !digests.is_at_same_index() && Instant::now() < *deadline {
            tokio::time::sleep(RETRY_PAUSE).await;
            digests = api.get(&path).await?;
        }
        all.push(digests);
        bar.inc(1);
    }
    bar.finish_and_clear();
    Ok(all)
}

/// Compares the entities in the grid and the database. Returns their counts, and the money totals.
async fn compare_database(
    apps: &dyn CliApplication,
    context: &Context,
    api: &Api,
    url: &str,
    deadline: Instant,
    differences: &mut Vec<String>,
) -> anyhow::Result<(Option<ComparedCounts>, Option<Totals>)> {
    let mut verifier = Verifier::connect(url)
        .await
        .map_err(|error| database(&error))?;
    await_database_caught_up(context.output, api, &mut verifier, deadline).await?;
    let mut run = Verification {
        output: context.output,
        api,
        verifier,
        deadline,
        differences,
    };
    let verified = apps.verify(&mut run).await?;
    run.verifier.pause().await;
    Ok(verified.unzip())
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
        "compared" => format!("database: compared {}\n", describe_scope(verdict.compared)),
        other => format!("database: {other}\n"),
    });
    if let Some(sums) = &verdict.money {
        text.push_str(&sums.text);
    }
    let incomplete = verdict
        .replicas
        .iter()
        .filter(|digests| digests.is_incomplete());
    let unchecked: Vec<String> = incomplete.filter_map(Digests::difference).collect();
    let is_unchecked = |difference: &String| unchecked.contains(difference);
    for difference in &verdict.differences {
        let label = if is_unchecked(difference) {
            "NOT COMPARED"
        } else {
            "DIFFERENCE"
        };
        text.push_str(&format!("{label} {difference}\n"));
    }
    text.push_str(match verdict.ok {
        true => "all equal",
        false if verdict.differences.iter().all(is_unchecked) => "incomplete: see `grid doctor`",
        false => "NOT equal",
    });
    text
}
