//! Evicts ended entities from memory, at an operator's request or by age.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use app_rules::archive::ended::{self, Kind};
use app_rules::{LEVEL_ARCHIVING, Moment};
use futures_util::future::join_all;
use grid::jobs::Job;
use grid_core::{Cursor, PartitionId, Timestamp};
use uuid::Uuid;

use super::commands::execute_command;
use super::copies::{self, BACKED_UP_AFTER};
use super::encryption;
use super::error::PackError;
use super::pack_export::{pack_of, query_grid};
use super::reload::reload_entity;
use super::shared::Shared;
use super::tables::{self, PackRow};

/// Packs are batched into one write until they reach this size.
const WRITE_BYTES: usize = 4 << 20;
/// The timeout and polling interval when waiting for the other tables to receive an entity's last change.
const CATCH_UP_WAIT: Duration = Duration::from_secs(30);
const CATCH_UP_PAUSE: Duration = Duration::from_millis(50);
/// How often a node scans for entities to archive, the delay after startup, and the longest after a failure.
const SCAN_INTERVAL: Duration = Duration::from_secs(3_600);
const FIRST_SCAN_AFTER: Duration = Duration::from_secs(5);
const RETRY_INTERVAL: Duration = Duration::from_secs(60);
const DAY_MS: u64 = 86_400_000;
/// Eviction by age skips an entity that a retention deadline would reload within this time.
const EXPIRY_MARGIN_MS: u64 = 7 * DAY_MS;

/// The entities that stay in memory, each with the reason.
type SkippedEntities = Vec<(Uuid, String)>;

/// Archives entities whose packs have been in the database for `age`, and writes the packs of the others.
pub(super) async fn archive(
    shared: &Arc<Shared>,
    entities: Vec<Uuid>,
    age: Duration,
) -> Result<SkippedEntities, PackError> {
    let mut staying = SkippedEntities::new();
    let mut pending = PendingPacks::default();
    for entity in entities {
        let partition = shared.client.layout().partition_of(entity);
        let mut found = pack_of(shared, partition, entity).await?;
        if let (ended::Answer::Outdated(pack), _) = found {
            if let Err(error) = reload_entity(shared, pack).await {
                staying.push((entity, error.to_string()));
                continue;
            }
            found = pack_of(shared, partition, entity).await?;
        }
        match found {
            (ended::Answer::Pack(bytes), at) => {
                pending.bytes += bytes.len();
                pending.packs.push((entity, bytes.into_vec()));
                pending.positions.insert(partition, at);
            }
            (ended::Answer::Stays(why), _) => staying.push((entity, why.to_string())),
            (ended::Answer::Outdated(_), _) => {
                staying.push((entity, ended::Rejection::Changed.to_string()))
            }
            _ => {}
        }
        if pending.bytes >= WRITE_BYTES {
            let full = std::mem::take(&mut pending);
            staying.extend(full.store_and_evict(shared, age).await?);
        }
    }
    staying.extend(pending.store_and_evict(shared, age).await?);
    Ok(staying)
}

/// Packs that are not written yet.
#[derive(Default)]
struct PendingPacks {
    packs: Vec<(Uuid, Vec<u8>)>,
    bytes: usize,
    /// The log position of each partition's newest pack.
    positions: BTreeMap<PartitionId, Cursor>,
}

impl PendingPacks {
    async fn store_and_evict(
        self,
        shared: &Arc<Shared>,
        age: Duration,
    ) -> Result<SkippedEntities, PackError> {
        let entities: Vec<Uuid> = self.packs.iter().map(|(entity, _)| *entity).collect();
        if entities.is_empty() {
            return Ok(SkippedEntities::new());
        }
        let (seal, packs) = (shared.pump.seal.clone(), self.packs);
        let sealing = tokio::task::spawn_blocking(move || {
            let rows = packs.iter();
            rows.map(|(entity, bytes)| encryption::rows(&seal, *entity, bytes))
                .collect::<Option<Vec<PackRow>>>()
        });
        let rows = sealing.await.ok().flatten();
        let mut rows = rows.ok_or(PackError::Other("a pack cannot be sealed"))?;
        if !wait_for_database(shared, self.positions.into_values().collect()).await? {
            let behind = "the database is behind: see `grid pump status`";
            return Ok(entities.iter().map(|id| (*id, behind.to_owned())).collect());
        }
        let mut staying = SkippedEntities::new();
        rows.retain(|row| {
            let why = reason_not_to_write(shared, row, age);
            staying.extend(why.map(|why| (row.pack.entity, why.to_owned())));
            why.is_none()
        });
        let owners = rows.iter().map(|row| row.owner).collect();
        let dead_lettered = tables::dead_lettered(shared, owners).await?;
        let old_enough = tables::write(shared, &rows, age).await?;
        let mut ready: BTreeMap<PartitionId, Vec<PackRow>> = BTreeMap::new();
        for row in rows {
            let PackRow { pack, owner, .. } = row;
            let why = if dead_lettered.contains(&owner) {
                "it has dead-lettered changes: see `grid pump dead-letters`"
            } else if !old_enough.contains(&pack.entity) {
                "it waits for the database's next backup"
            } else {
                let partition = shared.client.layout().partition_of(pack.entity);
                ready.entry(partition).or_default().push(row);
                continue;
            };
            staying.push((pack.entity, why.to_owned()));
        }
        let mut evictable = Vec::new();
        for (partition, rows) in ready {
            if age < BACKED_UP_AFTER
                && let Err(why) = copies::create(shared, partition, &rows).await
            {
                staying.extend(rows.iter().map(|row| (row.pack.entity, why.clone())));
            } else {
                evictable.extend(rows.iter().map(|row| row.pack));
            }
        }
        let mut commands = Vec::with_capacity(evictable.len());
        for pack in &evictable {
            commands.push(execute_command(shared, ended::Command::Leave(*pack)));
        }
        for (pack, result) in evictable.iter().zip(join_all(commands).await) {
            staying.extend(result.err().map(|why| (pack.entity, why.to_string())));
        }
        Ok(staying)
    }
}

fn reason_not_to_write(shared: &Shared, row: &PackRow, age: Duration) -> Option<&'static str> {
    if shared.client.feature_level() < row.kind.since() {
        return Some("the upgrade has not ended: see `grid upgrade`");
    }
    let is_soon = |at: Timestamp| at.as_millis() < grid::time::now_ms() + EXPIRY_MARGIN_MS;
    (!age.is_zero() && row.expires_at.is_some_and(is_soon))
        .then_some("it has personal data that is about to expire")
}

/// Waits for the database to reach these log positions. Returns false on timeout.
pub(super) async fn wait_for_database(
    shared: &Arc<Shared>,
    positions: Vec<Cursor>,
) -> Result<bool, PackError> {
    let deadline = Instant::now() + CATCH_UP_WAIT;
    for position in positions {
        while !tables::has_reached(shared, position).await? {
            if Instant::now() > deadline {
                return Ok(false);
            }
            tokio::time::sleep(CATCH_UP_PAUSE).await;
        }
    }
    Ok(true)
}

/// Periodically archives old entities in the partitions that this node leads, until the pump stops.
pub(super) async fn archive_by_age(shared: Arc<Shared>, job: Job) {
    let days = shared.pump.settings.archive_ended_after_days;
    if days == 0 {
        return job.finish();
    }
    let task = async {
        let mut pause = FIRST_SCAN_AFTER;
        loop {
            shared.pump.next_run(&job, pause, RETRY_INTERVAL).await;
            pause = RETRY_INTERVAL;
            match scan(&shared, u64::from(days) * DAY_MS, &job).await {
                Ok(true) => {
                    job.succeeded();
                    pause = SCAN_INTERVAL;
                }
                Ok(false) => job.idle(),
                Err(error) => job.failed(error),
            }
        }
    };
    shared.pump.until_stopped(Box::pin(task)).await;
}

/// Runs one scan. Returns false if this node leads no partition or the feature level is too low.
async fn scan(shared: &Arc<Shared>, age_ms: u64, job: &Job) -> Result<bool, PackError> {
    let client = &shared.client;
    let mut led: Vec<PartitionId> = client.local_partitions().collect();
    led.retain(|partition| client.look_at_led(*partition, |_| ()).is_some());
    if led.is_empty() || client.feature_level() < LEVEL_ARCHIVING {
        return Ok(false);
    }
    // Exporting packs is wasted work while the database cannot store them.
    tables::instance(shared).await?;
    let by = grid::time::agreed().await - age_ms;
    for partition in led {
        for kind in Kind::ALL
            .into_iter()
            .filter(|kind| client.feature_level() >= kind.since())
        {
            archive_all(shared, partition, kind, Moment(by), job).await?;
        }
    }
    Ok(true)
}

async fn archive_all(
    shared: &Arc<Shared>,
    partition: PartitionId,
    kind: Kind,
    by: Moment,
    job: &Job,
) -> Result<(), PackError> {
    let mut rest = Some(0);
    while let Some(first) = rest {
        job.working();
        let response = query_grid(shared, partition, ended::Query::Ended { kind, by, first });
        let ended::Answer::Ended { entities, next } = response.await?.0 else {
            break;
        };
        let found = entities.len();
        let staying = archive(shared, entities, BACKED_UP_AFTER).await?.len();
        if found > staying {
            let (kind, archived) = (kind.as_str(), found - staying);
            tracing::info!(%partition, kind, archived, staying, "archived ended entities");
        }
        rest = next;
    }
    Ok(())
}
