//! Compares events, auctions, items and money between the grid and SQL.

pub(crate) mod entities;
mod fields;
pub(crate) mod money;

use std::time::{Duration, Instant};

use app_sql::resync::EntityKind;
use app_sql::verify;
use cli_platform::comparison::records::compare_records;
use cli_platform::comparison::{
    ComparedCounts, Differences, EXAMPLES_MAX, RETRY_PAUSE, Totals, Verification, database,
    diff_fields, with_deadline_paused,
};
use cli_shared::api::Api;
use data_pump::verify::Verifier;
use uuid::Uuid;

use entities::for_each_entity;
use fields::{in_grid, in_sql};

/// After this many lines, entities that differ are only counted.
const DIFFERENCES_MAX: usize = 1_000;
const LOST_PACKS_MAX: i64 = 100;

/// How long the nodes get to write lost packs again from their copies.
const PACK_REPAIR_WAIT: Duration = Duration::from_secs(4);

/// Compares an event, auction or item in the database with the grid, retrying until each field has matched or the deadline
/// passes. Returns the differences.
pub(crate) async fn compare(
    api: &Api,
    verifier: &mut Verifier,
    (kind, entity): (EntityKind, Uuid),
    deadline: Instant,
) -> anyhow::Result<Vec<String>> {
    let mut earlier = None;
    loop {
        let grid = in_grid(api, kind, entity).await?;
        let sql = in_sql(verifier, kind, entity).await;
        let sql = sql.map_err(|error| database(&error))?;
        let unequal = persistent_differences(diff_fields(&grid, &sql), earlier.as_ref());
        if unequal.is_empty() {
            return Ok(Vec::new());
        }
        if Instant::now() > deadline {
            return Ok(match sql.is_empty() {
                true => vec![format!("{kind} {entity} is not in SQL")],
                false => describe(&format!("{kind} {entity}"), unequal),
            });
        }
        earlier = Some(unequal);
        verifier.pause().await;
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

/// Keeps the fields that also differed in all earlier rounds. The two sides are read one after the other, so an event that is
/// selling may never match as a whole.
fn persistent_differences(mut now: Differences, earlier: Option<&Differences>) -> Differences {
    now.retain(|name, _| earlier.is_none_or(|earlier| earlier.contains_key(name)));
    now
}

fn describe(entity: &str, different: Differences) -> Vec<String> {
    let more = different.len().saturating_sub(EXAMPLES_MAX);
    let examples = different.into_iter().take(EXAMPLES_MAX);
    let mut found: Vec<String> = examples
        .map(|(name, (grid, sql))| format!("{entity}: {name} is {grid} in the grid, {sql} in SQL"))
        .collect();
    if more > 0 {
        found.push(format!("{entity}: {more} more fields differ"));
    }
    found
}

/// The database's part of `grid verify`.
pub(crate) async fn verify_all(
    run: &mut Verification<'_>,
) -> anyhow::Result<(ComparedCounts, Totals)> {
    let compared = Box::pin(compare_entities(run)).await?;
    compare_records(&app_sql::Apps, run).await?;
    let totals = money::check(run).await?;
    run.report_dead_letters().await?;
    find_missing_archives(run).await?;
    Ok((compared, totals))
}

/// Compares one event, auction or item at a time.
async fn compare_entities(run: &mut Verification<'_>) -> anyhow::Result<ComparedCounts> {
    let (api, verifier) = (run.api, &mut run.verifier);
    let (deadline, differences) = (&mut run.deadline, &mut *run.differences);
    let bar = run.output.bar(0, "sales, auctions and items");
    if !bar.is_hidden() {
        let count = async |_| {
            bar.inc_length(1);
            Ok(())
        };
        with_deadline_paused(deadline, for_each_entity(api, count)).await?;
    }
    let (mut compared, mut unlisted) = (ComparedCounts::default(), 0_u64);
    for_each_entity(api, async |entity| {
        let mut found = with_deadline_paused(
            deadline,
            Box::pin(compare(api, verifier, entity, Instant::now())),
        )
        .await?;
        if !found.is_empty() && Instant::now() < *deadline {
            found = compare(api, verifier, entity, *deadline).await?;
        }
        match differences.len() < DIFFERENCES_MAX {
            true => differences.extend(found),
            false => unlisted += u64::from(!found.is_empty()),
        }
        entities::count(&mut compared, entity.0);
        bar.inc(1);
        Ok(())
    })
    .await?;
    bar.finish_and_clear();
    if unlisted > 0 {
        differences.push(format!("{unlisted} more events, auctions and items differ"));
    }
    Ok(compared)
}

async fn find_missing_archives(run: &mut Verification<'_>) -> anyhow::Result<()> {
    let verifier = &mut run.verifier;
    let repaired_by = run.deadline.min(Instant::now() + PACK_REPAIR_WAIT);
    let mut lost = verify::lost_packs(verifier, LOST_PACKS_MAX).await;
    while lost.as_ref().is_ok_and(|lost| !lost.is_empty()) && Instant::now() < repaired_by {
        verifier.pause().await;
        tokio::time::sleep(RETRY_PAUSE).await;
        lost = verify::lost_packs(verifier, LOST_PACKS_MAX).await;
    }
    for entity in lost.map_err(|error| database(&error))? {
        run.differences.push(format!(
            "{entity} is archived, and its pack is lost: restore the tables `packs` and `pack_holdings` from a backup"
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_field_that_never_matched_is_a_difference() {
        let round = |names: &[&str]| -> Differences {
            let values = || ("sold".to_owned(), "available".to_owned());
            let fields = names.iter().map(|name| ((*name).to_owned(), values()));
            fields.collect()
        };
        let first = persistent_differences(round(&["seat 1", "seat 2"]), None);
        assert_eq!(first, round(&["seat 1", "seat 2"]));
        let second = persistent_differences(round(&["seat 2", "seat 3"]), Some(&first));
        assert_eq!(second, round(&["seat 2"]));
        assert_eq!(
            persistent_differences(round(&["seat 1", "seat 3"]), Some(&second)),
            round(&[])
        );
    }
}
