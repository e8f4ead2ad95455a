//! Compares the records of the declared domains, such as wallet balances, between the grid and SQL.
//!
//! The two sides list records in different orders, and neither fits into memory. Each record's hash is therefore summed into a bucket
//! that its key selects. Only the records of a few unequal buckets are then loaded, to name the differences.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hash};
use std::time::Instant;

use cli_shared::api::Api;
use data_pump::SqlApplication;
use data_pump::verify::{SqlRecord, UNIT_RECORD_KINDS, Verifier, stored_json};
use processing_unit::units::RawJson;
use serde::Deserialize;
use uuid::Uuid;

use super::{EXAMPLES_MAX, Fields, RETRY_PAUSE, Verification, database, with_deadline_paused};
use crate::status::cluster::ClusterStatus;

/// The longest part of a record that a message quotes. A unit's value can have 64 KiB.
const QUOTED_BYTES_MAX: usize = 1_000;
const BUCKETS: usize = 1 << 16;

/// A record's kind, entity and part.
type Key = (String, Uuid, String);
/// Canonical JSON. Texts are compared, because parsing would round the numbers of deployed units.
type Records = BTreeMap<Key, String>;
type Visitor<'a> = &'a mut (dyn FnMut(Key, String) + Send);

/// Visits a partition's records in the grid. Returns the parts of those whose kind is `collected_kind`, for [`scan_sql`].
async fn scan_grid(
    api: &Api,
    partition: u32,
    collected_kind: Option<&str>,
    visit: Visitor<'_>,
) -> anyhow::Result<Vec<Uuid>> {
    #[derive(Deserialize)]
    struct Listed {
        kind: String,
        entity: Uuid,
        part: String,
        data: RawJson,
    }
    let mut pages = api.pages(&format!("/admin/v1/partitions/{partition}/records"));
    let mut parts = Vec::new();
    while let Some(page) = pages.fetch::<Listed>().await? {
        for row in page {
            if collected_kind == Some(row.kind.as_str()) {
                parts.push(row.part.parse()?);
            }
            visit_canonical(visit, (row.kind, row.entity, row.part), row.data.get());
        }
    }
    Ok(parts)
}

async fn scan_sql(
    apps: &dyn SqlApplication,
    verifier: &mut Verifier,
    partition: u32,
    parts: Vec<Uuid>,
    visit: Visitor<'_>,
) -> anyhow::Result<()> {
    let mut visit_row =
        |row: SqlRecord| visit_canonical(visit, (row.kind, row.entity, row.part), &row.data);
    let scanned = apps
        .scan_records(verifier, partition, parts, &mut visit_row)
        .await;
    Ok(scanned.map_err(|error| database(&error))?)
}

fn visit_canonical(visit: Visitor<'_>, key: Key, json: &str) {
    // Cleared rules keep an empty row in SQL, but have no record in the grid.
    if json != "{}" {
        visit(key, stored_json(json));
    }
}

/// A partition's records of deployed units in the grid, each as one field. Only those in the sorted `buckets` are loaded.
pub(crate) async fn units_in_grid(
    api: &Api,
    partition: u32,
    buckets: &[usize],
) -> anyhow::Result<Fields> {
    let mut fields = Fields::new();
    scan_grid(api, partition, None, &mut |key, json| {
        fields.extend(unit_field(&key, json, buckets))
    })
    .await?;
    Ok(fields)
}

/// Like [`units_in_grid`], in SQL.
pub(crate) async fn units_in_sql(
    apps: &dyn SqlApplication,
    verifier: &mut Verifier,
    partition: u32,
    buckets: &[usize],
) -> anyhow::Result<Fields> {
    let mut fields = Fields::new();
    scan_sql(apps, verifier, partition, Vec::new(), &mut |key, json| {
        fields.extend(unit_field(&key, json, buckets))
    })
    .await?;
    Ok(fields)
}

pub(crate) fn is_of_unit(kind: &str) -> bool {
    UNIT_RECORD_KINDS.contains(&kind)
}

fn unit_field(key: &Key, json: String, buckets: &[usize]) -> Option<(String, String)> {
    let (kind, entity, part) = key;
    let is_wanted = is_of_unit(kind) && buckets.binary_search(&bucket_of(key)).is_ok();
    is_wanted.then(|| (format!("{kind} {entity} {part}"), json))
}

/// Shortens a record's JSON for a message.
pub(crate) fn abridged(json: &str) -> String {
    match json.split_at(json.floor_char_boundary(QUOTED_BYTES_MAX)) {
        (whole, "") => whole.to_owned(),
        (start, _) => format!("{start}…"),
    }
}

/// Compares the records of all partitions, retrying until they match or the deadline passes.
pub async fn compare_records(
    apps: &dyn SqlApplication,
    run: &mut Verification<'_>,
) -> anyhow::Result<()> {
    let (api, verifier, deadline) = (run.api, &mut run.verifier, &mut run.deadline);
    let partitions = ClusterStatus::fetch(api).await?.partitions();
    let bar = run
        .output
        .bar(partitions.len() as u64, "records, by partition");
    for partition in partitions {
        let mut unequal = with_deadline_paused(
            deadline,
            unequal_buckets(apps, api, verifier, partition, |_| true),
        )
        .await?;
        while !unequal.is_empty() && Instant::now() < *deadline {
            verifier.pause().await;
            tokio::time::sleep(RETRY_PAUSE).await;
            // A bucket needs to match only once, so that writes to other records do not keep the comparison from ending.
            unequal = &unequal & &unequal_buckets(apps, api, verifier, partition, |_| true).await?;
        }
        if !unequal.is_empty() {
            run.differences
                .extend(describe(apps, api, verifier, partition, &unequal).await?);
        }
        bar.inc(1);
    }
    bar.finish_and_clear();
    Ok(())
}

fn hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

fn bucket_of(key: &Key) -> usize {
    hash(key) as usize % BUCKETS
}

/// The buckets in which the records of the wanted kinds differ.
pub(crate) async fn unequal_buckets(
    apps: &dyn SqlApplication,
    api: &Api,
    verifier: &mut Verifier,
    partition: u32,
    is_wanted: fn(&str) -> bool,
) -> anyhow::Result<BTreeSet<usize>> {
    let (mut grid, mut sql) = (vec![0; BUCKETS], vec![0; BUCKETS]);
    let add = |sums: &mut [u64], key: Key, json: String| {
        if is_wanted(&key.0) {
            let sum = &mut sums[bucket_of(&key)];
            *sum = sum.wrapping_add(hash((key, json)));
        }
    };
    let kind = apps.partly_archived_kind();
    let parts = scan_grid(api, partition, kind, &mut |key, json| {
        add(&mut grid, key, json)
    })
    .await?;
    scan_sql(apps, verifier, partition, parts, &mut |key, json| {
        add(&mut sql, key, json)
    })
    .await?;
    Ok((0..BUCKETS)
        .filter(|bucket| grid[*bucket] != sql[*bucket])
        .collect())
}

/// Names the differences in the first few of the unequal buckets.
async fn describe(
    apps: &dyn SqlApplication,
    api: &Api,
    verifier: &mut Verifier,
    partition: u32,
    unequal: &BTreeSet<usize>,
) -> anyhow::Result<Vec<String>> {
    let loaded: Vec<usize> = unequal.iter().copied().take(EXAMPLES_MAX).collect();
    let select = |key: Key, json: String| loaded.contains(&bucket_of(&key)).then_some((key, json));
    let (mut grid, mut sql) = (Records::new(), Records::new());
    let kind = apps.partly_archived_kind();
    let parts = scan_grid(api, partition, kind, &mut |key, json| {
        grid.extend(select(key, json))
    })
    .await?;
    scan_sql(apps, verifier, partition, parts, &mut |key, json| {
        sql.extend(select(key, json))
    })
    .await?;
    Ok(differences(&grid, &sql, unequal.len() - loaded.len()))
}

/// Each of the `other_buckets` has at least one more difference.
fn differences(grid: &Records, sql: &Records, other_buckets: usize) -> Vec<String> {
    let mut different: BTreeSet<_> = grid.keys().chain(sql.keys()).collect();
    different.retain(|key| grid.get(*key) != sql.get(*key));
    let quote = |json: Option<&String>| json.map_or("missing".to_owned(), |json| abridged(json));
    let examples = different.iter().take(EXAMPLES_MAX).map(|key| {
        let (kind, entity, part) = key;
        let (grid, sql) = (quote(grid.get(*key)), quote(sql.get(*key)));
        format!("{kind} {entity} {part}: {grid} in the grid, {sql} in SQL")
    });
    let mut examples: Vec<String> = examples.collect();
    let more = different.len() - examples.len() + other_buckets;
    if more > 0 {
        examples.push(format!("at least {more} more records differ"));
    }
    examples
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_and_differing_records_are_named() {
        let key = |part: &str| ("wallet".to_owned(), Uuid::nil(), part.to_owned());
        let grid = Records::from([(key("EUR"), "1".to_owned()), (key("USD"), "2".to_owned())]);
        let sql = Records::from([(key("EUR"), "1".to_owned()), (key("JPY"), "3".to_owned())]);
        let examples = differences(&grid, &sql, 0);
        assert_eq!(examples.len(), 2);
        assert!(
            examples[0].ends_with("JPY: missing in the grid, 3 in SQL"),
            "{examples:?}"
        );
        assert_eq!(differences(&grid, &grid, 0), [] as [String; 0]);
        assert_eq!(
            differences(&grid, &grid, 3),
            ["at least 3 more records differ"]
        );
    }

    #[test]
    fn a_cleared_return_policy_counts_as_no_record() {
        let mut visited = Vec::new();
        for json in ["{}", r#"{"a": 1}"#] {
            visit_canonical(&mut |_, json| visited.push(json), Key::default(), json);
        }
        assert_eq!(visited, [r#"{"a":1}"#]);
    }
}
