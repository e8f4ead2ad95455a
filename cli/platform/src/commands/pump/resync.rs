//! `grid pump resync`: compares the database with the grid's memory, entity by entity, while the grid serves requests.
//!
//! ```text
//!   memory (A) ──► wait until SQL has caught up ──► SQL (S) ──► memory (B)
//! ```
//!
//! Memory is always ahead of SQL, so S lies between A and B. A field that is equal in A and B had the same value at S, unless it
//! changed twice in between, so SQL must match it. A field that differs between A and B is busy, and is compared again. A
//! mismatch is reported only if it is identical in [`ROUNDS`] rounds, so a seat that was held and then released is not reported.
//!
//! A repair replays the entity's changes if they are complete, which affects only that entity. Otherwise it refills the entity's
//! whole partition from the grid's memory (see [`refill`]). The rows of deployed units are compared by partition.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use clap::Args;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::table;
use data_pump::pump::{DeadLetterFilter, OperatorError, PumpOperator};
use data_pump::verify::Verifier;
use grid_core::SlotLayout;
use serde::Serialize;
use uuid::Uuid;

use super::refill::{self, Refill};
use super::resync_units::UnitDifference;
use crate::application::{Build, CliApplication};
use crate::commands::sql::database::DatabaseArgs;
use crate::common::to_failure::ToFailure;
use crate::comparison::records::{is_of_unit, unequal_buckets, units_in_grid, units_in_sql};
use crate::comparison::{
    ComparedCounts, Differences, EXAMPLES_MAX, Entity, Fields, RebuildCounts,
    await_database_caught_up, database, describe_scope, diff_fields,
};
use crate::recovery::staging::refuse_foreign_database;
use crate::status::cluster::ClusterStatus;

/// Maximum number of times that a mismatched entity is compared again.
const ROUNDS: usize = 3;
/// The rows of units may not fit into memory, so only those of this many unequal buckets are loaded at a time.
const LOADED_BUCKETS_MAX: usize = 8_192;
/// How often a repair that waits for the database checks for partitions that need a refill.
const REFILL_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// `grid pump resync`
#[derive(Debug, Args)]
pub(crate) struct ResyncArgs {
    /// Compare only this event, auction or item
    #[arg(long, value_name = "UUID")]
    entity: Option<Uuid>,
    /// Repair differences: rebuild an entity's rows from its changes or, if changes are missing, refill its partition's
    /// tables from the grid's memory
    #[arg(long)]
    repair: bool,
    /// Maximum duration of each wait for the database to catch up with the grid, in seconds
    #[arg(
        long = "patience",
        visible_alias = "timeout",
        value_name = "SECONDS",
        default_value_t = 60
    )]
    timeout: u64,
    #[command(flatten)]
    database: DatabaseArgs,
}

/// An entity whose rows differ from its state in the grid.
#[derive(Debug, Serialize)]
struct Difference {
    kind: String,
    entity: Uuid,
    /// Number of fields that differ.
    #[serde(rename = "facts")]
    differing_fields: usize,
    examples: Vec<String>,
    /// Whether the entity has dead-lettered changes, which explain the difference: see `grid pump dlq`.
    #[serde(rename = "parked")]
    dead_lettered: bool,
    /// The result of rebuilding the entity's rows from its changes, if that was done.
    remade: Option<RebuildCounts>,
    /// Whether the partition's tables were refilled from the grid's memory.
    filled: bool,
    /// Number of fields that still differ after the repair; `None` without a repair.
    left: Option<usize>,
}

#[derive(Debug, Serialize)]
struct Document {
    ok: bool,
    /// Partitions that the log cannot bring up to date. No entity is compared until their tables are refilled.
    fills: Vec<Refill>,
    #[serde(flatten)]
    compared: Option<ComparedCounts>,
    /// Number of fields that changed during every round, and so could not be compared.
    busy: usize,
    differences: Vec<Difference>,
    unit_differences: Vec<UnitDifference>,
}

/// The rows that one comparison covers.
#[derive(Clone, Copy)]
enum Subject<'a> {
    Entity(&'a dyn Entity),
    /// The rows of deployed units in this partition that fall into these buckets.
    Units(u32, &'a [usize]),
}

/// The result of comparing one entity.
#[derive(Debug, Default, PartialEq, Eq)]
struct EntityComparison {
    /// The fields that differ, each with its value in the grid and in SQL.
    found: Differences,
    /// The fields that changed during the comparison.
    busy: BTreeSet<String>,
}

impl EntityComparison {
    /// Compares `sql` with the grid's state from before and after SQL was read.
    fn new(before: &Fields, sql: &Fields, after: &Fields) -> Self {
        let busy: BTreeSet<String> = diff_fields(before, after).into_keys().collect();
        let mut found = diff_fields(before, sql);
        found.retain(|name, _| !busy.contains(name));
        Self { found, busy }
    }

    fn is_equal(&self) -> bool {
        self.found.is_empty() && self.busy.is_empty()
    }

    /// Keeps only the differences and busy fields that the earlier round also found.
    fn and(mut self, earlier: &Self) -> Self {
        self.found
            .retain(|name, values| earlier.found.get(name) == Some(values));
        self.busy.retain(|name| earlier.busy.contains(name));
        self
    }
}

struct Comparison<'a> {
    apps: &'a dyn CliApplication,
    context: &'a Context,
    api: Api,
    verifier: Verifier,
    operator: Option<PumpOperator>,
    args: &'a ResyncArgs,
    url: String,
    layout: Option<SlotLayout>,
    /// Partitions that this run has already refilled.
    filled: BTreeSet<u32>,
    /// Refills whose need the pump reported only after the command had started.
    late_fills: Vec<Refill>,
}

/// Compares all entities, or the one named by `--entity`.
pub(super) async fn run(build: Build, context: &Context, args: &ResyncArgs) -> anyhow::Result<()> {
    let url = args.database.url(context)?;
    let cluster = ClusterStatus::fetch(&context.api()?).await?;
    let grid_id = cluster
        .statuses()
        .find_map(|status| status.grid_id.parse().ok());
    if let Some(grid_id) = grid_id {
        refuse_foreign_database(grid_id, &url).await?;
    }
    let mut comparison = Comparison {
        context,
        api: context.api()?,
        verifier: Verifier::connect(&url)
            .await
            .map_err(|error| database(&error))?,
        apps: build.select(cluster.has_apps())?,
        operator: None,
        args,
        url,
        layout: None,
        filled: BTreeSet::new(),
        late_fills: Vec::new(),
    };
    let document = comparison.run().await?;
    comparison.verifier.pause().await;
    comparison.release().await;
    context.output.result(&document, || text(&document))?;
    Failure::from_printed_check(document.ok)
}

impl Comparison<'_> {
    async fn run(&mut self) -> anyhow::Result<Document> {
        let (wanted, compared) = self.apps.entities(&self.api, self.args.entity).await?;
        let mut document = Document {
            ok: true,
            fills: self.fill().await?,
            compared,
            busy: 0,
            differences: Vec::new(),
            unit_differences: Vec::new(),
        };
        if document.fills.iter().any(|fill| !fill.filled) {
            document.ok = false;
            return Ok(document);
        }
        if !document.fills.is_empty() {
            self.await_database().await?;
        }
        let bar = self
            .context
            .output
            .bar(wanted.len() as u64, "sales, auctions and items");
        for entity in wanted.iter().map(Box::as_ref) {
            let compared = self.compare(Subject::Entity(entity)).await?;
            document.busy += compared.busy.len();
            if !compared.found.is_empty() {
                let difference = self.describe_and_repair(entity, &compared).await?;
                document.ok &= difference.left == Some(0);
                document.differences.push(difference);
            }
            bar.inc(1);
        }
        bar.finish_and_clear();
        if self.args.entity.is_none() {
            for partition in ClusterStatus::fetch(&self.api).await?.partitions() {
                self.resync_units(partition, &mut document).await?;
            }
        }
        document.fills.append(&mut self.late_fills);
        Ok(document)
    }

    /// Waits until the database has caught up. A writer that has just started, or moved to another node, may not have
    /// reported yet that its partition needs a refill, so a repair keeps checking for such partitions.
    async fn await_database(&mut self) -> anyhow::Result<()> {
        let deadline = Instant::now() + Duration::from_secs(self.args.timeout);
        loop {
            let until = match self.args.repair {
                true => deadline.min(Instant::now() + REFILL_CHECK_INTERVAL),
                false => deadline,
            };
            let output = self.context.output;
            match await_database_caught_up(output, &self.api, &mut self.verifier, until).await {
                Err(_) if until < deadline && Instant::now() > until => {
                    let mut fills = self.fill().await?;
                    self.late_fills.append(&mut fills);
                }
                result => return result,
            }
        }
    }

    /// Returns the partitions that the log cannot bring up to date. With `--repair`, also refills their tables.
    async fn fill(&mut self) -> anyhow::Result<Vec<Refill>> {
        self.verifier.pause().await;
        let cluster = ClusterStatus::fetch(&self.api).await?;
        self.layout = u32::try_from(cluster.partitions().len())
            .ok()
            .and_then(SlotLayout::new);
        let rows = self.operator().await?.partitions().await;
        self.release().await;
        let mut fills = refill::needed(&cluster, &rows.map_err(ToFailure::failure)?);
        if self.args.repair && !fills.is_empty() {
            let partitions: Vec<u32> = fills.iter().map(|fill| fill.partition).collect();
            self.fill_partitions(&partitions).await?;
            fills.iter_mut().for_each(|fill| fill.filled = true);
        }
        Ok(fills)
    }

    async fn fill_partitions(&mut self, partitions: &[u32]) -> anyhow::Result<()> {
        let timeout = Duration::from_secs(self.args.timeout);
        refill::request_and_wait(self.context.output, &self.url, partitions, timeout).await?;
        self.filled.extend(partitions);
        Ok(())
    }

    /// Compares a partition's rows of deployed units. With `--repair`, refills the partition if they differ.
    async fn resync_units(
        &mut self,
        partition: u32,
        document: &mut Document,
    ) -> anyhow::Result<()> {
        let (compared, is_partial) = self.compare_units(partition).await?;
        document.busy += compared.busy.len();
        if compared.found.is_empty() {
            return Ok(());
        }
        let filter = DeadLetterFilter {
            partition: Some(partition),
            entity: None,
        };
        let blocked = self.operator().await?.dead_lettered_entities(filter).await;
        self.release().await;
        let is_blocked = !blocked.map_err(ToFailure::failure)?.is_empty();
        let mut difference = UnitDifference::new(partition, &compared.found, is_blocked);
        difference.is_partial = is_partial;
        if self.args.repair && !is_blocked {
            self.fill_partitions(&[partition]).await?;
            difference.left = Some(self.compare_units(partition).await?.0.found.len());
        }
        document.ok &= difference.left == Some(0);
        document.unit_differences.push(difference);
        Ok(())
    }

    /// Stops after the first buckets that have a lasting difference. The flag says whether further unequal buckets were left.
    async fn compare_units(&mut self, partition: u32) -> anyhow::Result<(EntityComparison, bool)> {
        let verifier = &mut self.verifier;
        let unequal = unequal_buckets(self.apps.sql(), &self.api, verifier, partition, is_of_unit);
        let unequal = Vec::from_iter(unequal.await?);
        let mut parts = unequal.chunks(LOADED_BUCKETS_MAX);
        let mut all = EntityComparison::default();
        while all.found.is_empty()
            && let Some(buckets) = parts.next()
        {
            let compared = self.compare(Subject::Units(partition, buckets)).await?;
            all.busy.extend(compared.busy);
            all.found = compared.found;
        }
        Ok((all, parts.next().is_some()))
    }

    async fn compare(&mut self, subject: Subject<'_>) -> anyhow::Result<EntityComparison> {
        let before = self.in_grid(subject).await?;
        if before == self.in_sql(subject).await? {
            return Ok(EntityComparison::default());
        }
        let mut compared: Option<EntityComparison> = None;
        for _ in 0..ROUNDS {
            let before = self.in_grid(subject).await?;
            self.await_database().await?;
            let sql = self.in_sql(subject).await?;
            let after = self.in_grid(subject).await?;
            self.verifier.pause().await;
            let now = EntityComparison::new(&before, &sql, &after);
            let agreed = match &compared {
                Some(earlier) => now.and(earlier),
                None => now,
            };
            if agreed.is_equal() {
                return Ok(agreed);
            }
            compared = Some(agreed);
        }
        Ok(compared.unwrap_or_default())
    }

    /// Describes an entity's differences. With `--repair`, also repairs them.
    async fn describe_and_repair(
        &mut self,
        entity: &dyn Entity,
        compared: &EntityComparison,
    ) -> anyhow::Result<Difference> {
        let filter = DeadLetterFilter {
            partition: None,
            entity: Some(entity.id()),
        };
        let dead_lettered = self.operator().await?.dead_lettered_entities(filter).await;
        let mut difference = Difference {
            kind: entity.kind(),
            entity: entity.id(),
            differing_fields: compared.found.len(),
            examples: compared
                .found
                .iter()
                .take(EXAMPLES_MAX)
                .map(|(name, (grid, sql))| format!("{name}: {grid} in the grid, {sql} in SQL"))
                .collect(),
            dead_lettered: !dead_lettered.map_err(ToFailure::failure)?.is_empty(),
            remade: None,
            filled: false,
            left: None,
        };
        // Only a retry may write dead-lettered changes, so do not repair an entity that has any.
        if self.args.repair && !difference.dead_lettered {
            self.repair(entity, &mut difference).await?;
        }
        self.release().await;
        Ok(difference)
    }

    /// Rebuilds the entity's rows from its changes. If changes are missing or the rows still differ, refills its partition.
    async fn repair(
        &mut self,
        entity: &dyn Entity,
        difference: &mut Difference,
    ) -> anyhow::Result<()> {
        match entity.rebuild(self.operator().await?).await {
            Ok(remade) => difference.remade = Some(remade),
            Err(OperatorError::Incomplete) => {}
            Err(error) => return Err(error.failure().into()),
        }
        self.release().await;
        if difference.remade.is_some() {
            difference.left = Some(self.compare(Subject::Entity(entity)).await?.found.len());
        }
        let Some(layout) = self.layout.filter(|_| difference.left != Some(0)) else {
            return Ok(());
        };
        let partition = layout.partition_of(entity.id()).0;
        // One refill repairs all entities of the partition, except those that were rebuilt from their changes afterwards.
        if difference.remade.is_some() || !self.filled.contains(&partition) {
            self.fill_partitions(&[partition]).await?;
        }
        difference.filled = true;
        difference.left = Some(self.compare(Subject::Entity(entity)).await?.found.len());
        Ok(())
    }

    async fn operator(&mut self) -> anyhow::Result<&mut PumpOperator> {
        let operator = match self.operator.take() {
            Some(operator) => operator,
            None => refill::connect(&self.url).await?,
        };
        Ok(self.operator.insert(operator))
    }

    /// Closes the operator's connection, so that other clients can use a database that serves one connection at a time.
    async fn release(&mut self) {
        if let Some(operator) = self.operator.take() {
            operator.close().await;
        }
    }

    async fn in_grid(&self, subject: Subject<'_>) -> anyhow::Result<Fields> {
        match subject {
            Subject::Entity(entity) => entity.in_grid(&self.api).await,
            Subject::Units(partition, buckets) => {
                units_in_grid(&self.api, partition, buckets).await
            }
        }
    }

    async fn in_sql(&mut self, subject: Subject<'_>) -> anyhow::Result<Fields> {
        let verifier = &mut self.verifier;
        match subject {
            Subject::Entity(entity) => entity.in_sql(verifier).await,
            Subject::Units(partition, buckets) => {
                units_in_sql(self.apps.sql(), verifier, partition, buckets).await
            }
        }
    }
}

fn text(document: &Document) -> String {
    let mut text = refill::text(&document.fills);
    if document.fills.iter().any(|fill| !fill.filled) {
        return text;
    }
    text.push_str(&format!("compared {}\n", describe_scope(document.compared)));
    if document.busy > 0 {
        text.push_str(&format!(
            "{} fields changed during every comparison, and were not checked\n",
            document.busy
        ));
    }
    text.extend(document.unit_differences.iter().map(UnitDifference::text));
    if document.differences.is_empty() {
        if document.unit_differences.is_empty() {
            text.push_str("SQL matches the grid");
        }
        return text;
    }
    let mut rows = table([
        "kind",
        "entity",
        "fields that differ",
        "for example",
        "done",
    ]);
    for difference in &document.differences {
        let done = match (difference.dead_lettered, difference.remade, difference.left) {
            (true, _, _) => "it has dead letters: see `grid pump dlq`".to_owned(),
            (_, _, None) => "not repaired; add --repair".to_owned(),
            (_, _, Some(0)) if difference.filled => "repaired from the grid's memory".to_owned(),
            (_, Some(remade), Some(0)) => format!("repaired from {} changes", remade.changes),
            (_, _, Some(left)) => format!("rewritten, and {left} fields still differ"),
        };
        rows.add_row([
            difference.kind.clone(),
            difference.entity.to_string(),
            difference.differing_fields.to_string(),
            difference.examples.join("\n"),
            done,
        ]);
    }
    text.push_str(&rows.to_string());
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::comparison::NONE;

    fn fields<const N: usize>(pairs: [(&str, &str); N]) -> Fields {
        let pairs = pairs.into_iter();
        pairs
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect()
    }

    #[test]
    fn changing_fields_count_as_busy_and_stable_fields_must_match() {
        let before = fields([("1", "a"), ("2", "a"), ("3", "s")]);
        let sql = fields([("1", "h"), ("2", "h")]);
        let after = fields([("1", "s"), ("2", "a"), ("3", "s")]);
        let compared = EntityComparison::new(&before, &sql, &after);
        assert_eq!(compared.busy, BTreeSet::from(["1".to_owned()]));
        let values = |grid: &str, sql: &str| (grid.to_owned(), sql.to_owned());
        let expected = [("2", values("a", "h")), ("3", values("s", NONE))];
        let expected: Differences = expected
            .map(|(name, values)| (name.to_owned(), values))
            .into();
        assert_eq!(compared.found, expected);
        // A seat that was held and released between the reads differs in only one round, or differently in each.
        let sql = fields([("1", "s"), ("2", "a")]);
        let again = EntityComparison::new(&after, &sql, &after).and(&compared);
        assert_eq!(again.busy.len(), 0);
        assert_eq!(again.found.keys().collect::<Vec<_>>(), ["3"]);
    }
}
