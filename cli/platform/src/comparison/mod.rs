//! Compares the database with the grid: waits until the database has caught up, then compares entity by entity.
//!
//! `grid verify` compares everything, `grid pump resync` the entities that it can repair, and the load generator the entities
//! that it sold.

pub mod records;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use cli_shared::api::Api;
use cli_shared::failure::Failure;
use cli_shared::output::{Output, counted};
use data_pump::database::explain;
use data_pump::pump::{OperatorError, PumpOperator};
use data_pump::verify::{DatabaseError, Verifier};
use processing_unit::units::RawJson;
use serde::Serialize;
use uuid::Uuid;

use crate::application::Task;
use crate::status::cluster::ClusterStatus;

pub const RETRY_PAUSE: Duration = Duration::from_millis(300);
/// The maximum number of differing fields that are listed per entity.
pub const EXAMPLES_MAX: usize = 5;

/// The failure for an unreadable database.
pub fn database(error: &DatabaseError) -> Failure {
    Failure::Database(format!("the database cannot be read: {}", explain(error)))
}

/// Postpones the deadline by the time that `work` takes. A timeout limits waiting and retries, not the first pass over a large state.
pub async fn with_deadline_paused<T>(deadline: &mut Instant, work: impl Future<Output = T>) -> T {
    let started = Instant::now();
    let result = work.await;
    *deadline += started.elapsed();
    result
}

/// Waits until the database has everything that the grid had when it was called.
pub async fn await_database_caught_up(
    output: Output,
    api: &Api,
    verifier: &mut Verifier,
    deadline: Instant,
) -> anyhow::Result<()> {
    let wanted = ClusterStatus::fetch(api).await?.applied();
    let mut bar = None;
    loop {
        // A new database has no tables until the first pump connects.
        let written = verifier.checkpoints().await.unwrap_or_default();
        let behind: u64 = wanted
            .iter()
            .map(|(partition, applied)| {
                let checkpoint = written
                    .iter()
                    .find(|row| u32::try_from(row.partition) == Ok(*partition))
                    .and_then(|row| u64::try_from(row.applied_index).ok());
                applied.saturating_sub(checkpoint.unwrap_or(0))
            })
            .sum();
        let bar = bar.get_or_insert_with(|| output.bar(behind, "log entries into SQL"));
        bar.set_position(bar.length().unwrap_or(0).saturating_sub(behind));
        if behind == 0 {
            bar.finish_and_clear();
            return Ok(());
        }
        if Instant::now() > deadline {
            let text = format!(
                "the database is {behind} log entries behind and does not catch up; see `grid status`"
            );
            return Err(Failure::Database(text).into());
        }
        verifier.pause().await;
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

/// Values by field name, such as `seat 000012`.
pub type Fields = BTreeMap<String, String>;

/// The placeholder for a field that one side lacks.
pub const NONE: &str = "none";

/// The fields that differ, with each side's value.
pub type Differences = BTreeMap<String, (String, String)>;

pub fn diff_fields(one: &Fields, other: &Fields) -> Differences {
    let names: BTreeSet<&String> = one.keys().chain(other.keys()).collect();
    let value = |value: Option<&String>| value.map_or(NONE.to_owned(), String::clone);
    let pairs = names
        .into_iter()
        .map(|name| (name, one.get(name), other.get(name)));
    pairs
        .filter(|(_, one, other)| one != other)
        .map(|(name, one, other)| (name.clone(), (value(one), value(other))))
        .collect()
}

/// The number of compared entities of each kind, as in the released output of `verify` and `pump resync`.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct ComparedCounts {
    pub events: usize,
    pub auctions: usize,
    pub items: usize,
}

/// The state of `grid verify` while it compares the database.
pub struct Verification<'a> {
    pub output: Output,
    pub api: &'a Api,
    pub verifier: Verifier,
    pub deadline: Instant,
    pub differences: &'a mut Vec<String>,
}

impl Verification<'_> {
    pub async fn report_dead_letters(&mut self) -> Result<(), Failure> {
        let dead_letters = self.verifier.dead_letters(100).await;
        for dead_letter in dead_letters.map_err(|error| database(&error))? {
            self.differences.push(format!(
                "a change is dead-lettered: {dead_letter}, {} ({})",
                dead_letter.reason, dead_letter.error
            ));
        }
        Ok(())
    }
}

/// The sums that an application has checked.
#[derive(Debug, Serialize)]
#[serde(transparent)]
pub struct Totals {
    pub document: RawJson,
    #[serde(skip)]
    pub text: String,
}

/// An application's entity that has tables of its own.
pub trait Entity {
    fn kind(&self) -> String;

    fn id(&self) -> Uuid;

    fn in_grid<'a>(&self, api: &'a Api) -> Task<'a, Fields>;

    /// Empty if the entity is missing.
    fn in_sql<'a>(&self, verifier: &'a mut Verifier) -> Task<'a, Fields>;

    /// Rebuilds the entity's rows from its change events.
    fn rebuild<'a>(&self, operator: &'a mut PumpOperator)
    -> Task<'a, RebuildCounts, OperatorError>;
}

/// The changes that a rebuild replayed, and the rows that it wrote.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct RebuildCounts {
    pub changes: u64,
    pub rows: u64,
}

/// Entities with their counts, which a grid without applications lacks.
pub type Entities = (Vec<Box<dyn Entity>>, Option<ComparedCounts>);

pub(crate) fn describe_scope(counts: Option<ComparedCounts>) -> String {
    counts.map_or(
        "the rows of deployed units and spaces".to_owned(),
        |counts| {
            format!(
                "{}, {} and {}",
                counted(counts.events, "event"),
                counted(counts.auctions, "auction"),
                counted(counts.items, "item")
            )
        },
    )
}
