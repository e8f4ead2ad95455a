//! Compares the records of the declared domains, such as wallet balances, between the grid and SQL.

use std::collections::BTreeMap;
use std::time::Instant;

use data_pump::verify::{UNIT_RECORD_KINDS, Verifier, stored_json};
use serde::Deserialize;
use serde_json::value::RawValue;
use uuid::Uuid;

use super::fields::Fields;
use super::{EXAMPLES_MAX, RETRY_PAUSE, database};
use crate::api::Api;
use crate::status::cluster::ClusterStatus;

/// The longest part of a record that a message quotes. A unit's value can have 64 KiB.
const QUOTED_BYTES_MAX: usize = 1_000;

/// Canonical JSON by kind, entity and part. Texts are compared, because parsing would round the numbers of deployed units.
type Records = BTreeMap<(String, Uuid, String), String>;

pub(crate) async fn records_in_grid(api: &Api, partition: u32) -> anyhow::Result<Records> {
    #[derive(Deserialize)]
    struct Listed {
        kind: String,
        entity: Uuid,
        part: String,
        data: Box<RawValue>,
    }
    let path = format!("/admin/v1/partitions/{partition}/records");
    let rows = api.list::<Listed>(&path).await?.into_iter();
    let keyed = rows.map(|row| {
        (
            (row.kind, row.entity, row.part),
            stored_json(row.data.get()),
        )
    });
    Ok(keyed.collect())
}

pub(crate) async fn records_in_sql(
    verifier: &mut Verifier,
    partition: u32,
    in_grid: &Records,
) -> anyhow::Result<Records> {
    let requests = in_grid.keys().filter(|(kind, ..)| kind == "request");
    let rows = verifier
        .records(partition, requests.map(|(.., id)| id.clone()).collect())
        .await;
    let rows = rows.map_err(|error| database(&error))?.into_iter();
    let keyed = rows.map(|row| ((row.kind, row.entity, row.part), stored_json(&row.data)));
    Ok(keyed.collect())
}

/// Selects the records of deployed units, each as one field.
pub(crate) fn of_units(records: Records) -> Fields {
    records
        .into_iter()
        .filter(|((kind, ..), _)| UNIT_RECORD_KINDS.contains(&kind.as_str()))
        .map(|((kind, entity, part), data)| (format!("{kind} {entity} {part}"), data))
        .collect()
}

/// Shortens a record's JSON for a message.
pub(crate) fn abridged(json: &str) -> String {
    match json.split_at(json.floor_char_boundary(QUOTED_BYTES_MAX)) {
        (whole, "") => whole.to_owned(),
        (start, _) => format!("{start}…"),
    }
}

/// Compares the records of all partitions, retrying until they match or the deadline passes. Returns the differences.
pub(crate) async fn compare_records(
    api: &Api,
    verifier: &mut Verifier,
    deadline: Instant,
) -> anyhow::Result<Vec<String>> {
    let mut all = Vec::new();
    for partition in ClusterStatus::fetch(api).await?.partitions() {
        loop {
            let grid = records_in_grid(api, partition).await?;
            let sql = records_in_sql(verifier, partition, &grid).await?;
            if grid == sql || Instant::now() > deadline {
                all.extend(differences(&grid, &sql));
                break;
            }
            verifier.pause().await;
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }
    Ok(all)
}

fn differences(grid: &Records, sql: &Records) -> Vec<String> {
    let keys: std::collections::BTreeSet<_> = grid.keys().chain(sql.keys()).collect();
    // Cleared rules keep an empty row in SQL, but have no record in the grid.
    let says_something = |json: &&String| *json != "{}";
    let different = keys.into_iter().filter(|key| {
        grid.get(*key).filter(says_something) != sql.get(*key).filter(says_something)
    });
    let different: Vec<_> = different.collect();
    let say = |json: Option<&String>| json.map_or("missing".to_owned(), |json| abridged(json));
    let told = different.iter().take(EXAMPLES_MAX).map(|key| {
        let (kind, entity, part) = key;
        let (grid, sql) = (say(grid.get(*key)), say(sql.get(*key)));
        format!("{kind} {entity} {part}: {grid} in the grid, {sql} in SQL")
    });
    let mut told: Vec<String> = told.collect();
    if different.len() > told.len() {
        told.push(format!(
            "{} more records differ",
            different.len() - told.len()
        ));
    }
    told
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_missing_or_other_is_told_by_name() {
        let key = |part: &str| ("wallet".to_owned(), Uuid::nil(), part.to_owned());
        let grid = Records::from([(key("EUR"), "1".to_owned()), (key("USD"), "2".to_owned())]);
        let sql = Records::from([(key("EUR"), "1".to_owned()), (key("JPY"), "3".to_owned())]);
        let told = differences(&grid, &sql);
        assert_eq!(told.len(), 2);
        assert!(
            told[0].ends_with("JPY: missing in the grid, 3 in SQL"),
            "{told:?}"
        );
        assert_eq!(differences(&grid, &grid), [] as [String; 0]);
        let unset = Records::from([(key("rules"), "{}".to_owned())]);
        assert_eq!(differences(&Records::new(), &unset), [] as [String; 0]);
    }
}
