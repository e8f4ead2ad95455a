//! Writes packs that the database has lost, and deletes expired copies.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use app_rules::LEVEL_SALE_ARCHIVING;
use app_rules::archive::ended::{Answer, ArchiveRef, Query};
use app_rules::archive::pump_api::{CopyId, CopyRequest, PumpResponse};
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use grid::jobs::Job;

use super::super::encryption::{self, Part};
use super::super::error::PackError;
use super::super::pack_export::query_grid;
use super::super::tables::{self, PackRow};
use super::{BACKED_UP_AFTER, age, replication, request};
use crate::ended::pack_copies::{POLL_INTERVAL, RECHECK_INTERVAL, RETRY_INTERVAL};
use crate::ended::pack_copy_store::Store;
use crate::ended::shared::Shared;

/// How long a reader waits for a lost pack.
const REPAIR_WAIT: Duration = Duration::from_secs(5);
/// A copy is stored before its entities are evicted. For this long, a pack that the grid does not use may still come into use.
const EVICTION_TIME_MAX: Duration = Duration::from_secs(600);

pub(super) async fn run(shared: &Arc<Shared>, job: &Job) {
    let mut last_instance = String::new();
    let mut next_checks: BTreeMap<CopyId, Instant> = BTreeMap::new();
    let mut errors: BTreeMap<CopyId, String> = BTreeMap::new();
    loop {
        shared
            .pump
            .next_run(job, POLL_INTERVAL, POLL_INTERVAL)
            .await;
        let copies = shared.copies.wait_for_any(job).await;
        let instance = match tables::instance(shared).await {
            Ok(Some(instance)) => instance,
            // The partition writers report a database that belongs to another grid.
            Ok(None) => {
                job.idle();
                continue;
            }
            Err(error) => {
                job.failed(error);
                continue;
            }
        };
        let now = Instant::now();
        next_checks.retain(|_, at| *at > now && instance == last_instance);
        last_instance = instance;
        errors.retain(|copy, _| copies.contains(copy));
        let mut failed_partitions = BTreeSet::new();
        for copy in copies {
            if next_checks.contains_key(&copy) || failed_partitions.contains(&copy.partition) {
                continue;
            }
            let pause = match check(shared, copy).await {
                Ok(pause) => {
                    errors.remove(&copy);
                    pause
                }
                Err(error) => {
                    errors.insert(copy, format!("partition {}: {error}", copy.partition));
                    // The partition's other copies would probably wait for the same timeout.
                    failed_partitions.insert(copy.partition);
                    RETRY_INTERVAL
                }
            };
            next_checks.insert(copy, Instant::now() + pause);
        }
        job.report(errors.values().next().map_or(Ok(()), Err));
    }
}

/// Repairs the database from a copy, and then deletes the copy if it has expired. Returns the time until its next check.
async fn check(shared: &Arc<Shared>, copy: CopyId) -> Result<Duration, PackError> {
    let copies = &shared.copies;
    let _repairing = copies.repairing.lock().await;
    let repaired = repair(shared, copy).await;
    if let Err(PackError::Disk(_) | PackError::Lost(_)) = repaired {
        copies
            .with_store(move |store| store.remove_if_damaged(copy))
            .await?;
    }
    let has_all = repaired?;
    let lifetime = BACKED_UP_AFTER.saturating_sub(age(copy));
    if lifetime.is_zero() {
        copies.with_store(move |store| store.remove(copy)).await?;
    }
    Ok(match !has_all && age(copy) < EVICTION_TIME_MAX {
        true => RETRY_INTERVAL,
        false => lifetime.min(RECHECK_INTERVAL),
    })
}

/// Writes the missing packs that the grid uses. Returns whether the database now has all packs of the copy.
async fn repair(shared: &Arc<Shared>, copy: CopyId) -> Result<bool, PackError> {
    let index = shared
        .copies
        .with_store(move |store| store.index(copy))
        .await?;
    let packs: Vec<ArchiveRef> = index.iter().map(|(pack, _)| *pack).collect();
    let missing = tables::missing(shared, &packs).await?;
    let mut rows = Vec::new();
    for (pack, range) in index {
        if missing.contains(&pack.entity) && is_in_use(shared, pack).await? {
            rows.push(read_rows(shared, copy, pack, range).await?);
        }
    }
    if !rows.is_empty() {
        tables::write(shared, &rows, Duration::ZERO).await?;
        tracing::warn!(partition = %copy.partition, packs = rows.len(), "the database had lost archived entities; they are written again");
        // No backup has the new rows, so their 25 hours start again. A recent copy covers nearly all of that time.
        if age(copy) > EVICTION_TIME_MAX
            && let Err(error) = replication::create(shared, copy.partition, &rows).await
        {
            tracing::warn!(
                error,
                "the rewritten packs have no new copy; back the database up"
            );
        }
    }
    Ok(rows.len() == missing.len())
}

async fn is_in_use(
    shared: &Shared,
    ArchiveRef { entity, digest }: ArchiveRef,
) -> Result<bool, PackError> {
    // Lower levels lack the query. They archive only events and auctions, whose replaced packs are never deleted.
    if shared.client.feature_level() < LEVEL_SALE_ARCHIVING {
        return Ok(true);
    }
    let partition = shared.client.layout().partition_of(entity);
    let (current, _) = query_grid(shared, partition, Query::Current { entity }).await?;
    Ok(current == Answer::Current(Some(digest)))
}

async fn read_rows(
    shared: &Shared,
    copy: CopyId,
    pack: ArchiveRef,
    range: Range<u64>,
) -> Result<PackRow, PackError> {
    let encrypted = shared
        .copies
        .with_store(move |store| store.read(copy, range))
        .await?;
    let seal = shared.pump.seal.clone();
    let building = tokio::task::spawn_blocking(move || {
        let bytes = encryption::open(&seal, (pack, Part::Whole), &encrypted)?;
        drop(encrypted);
        encryption::rows(&seal, pack.entity, &bytes)
    });
    building
        .await
        .ok()
        .flatten()
        .ok_or(PackError::Lost(pack.entity))
}

/// Repairs the database at once from this node's copy of a pack.
pub(super) async fn repair_pack(
    shared: &Arc<Shared>,
    pack: ArchiveRef,
) -> Result<PumpResponse, PackError> {
    let partition = shared.client.layout().partition_of(pack.entity);
    let find = move |store: &mut Store| {
        let mut copies = store
            .list()?
            .into_iter()
            .filter(|copy| copy.partition == partition);
        // The periodic check reports unreadable copies.
        Ok(copies.rfind(|copy| {
            store
                .index(*copy)
                .is_ok_and(|index| index.iter().any(|(other, _)| *other == pack))
        }))
    };
    let Some(copy) = shared.copies.with_store(find).await? else {
        return Ok(PumpResponse::Lost);
    };
    if tables::instance(shared).await?.is_none() {
        return Ok(PumpResponse::Unavailable);
    }
    check(shared, copy).await.map(|_| PumpResponse::Stored)
}

/// Has a replica write a pack that a reader has missed in the database.
///
/// # Errors
/// [`PackError::Lost`] if no reachable replica has a copy.
pub(in crate::ended) async fn request_repair(
    shared: &Shared,
    pack: ArchiveRef,
) -> Result<(), PackError> {
    let deadline = Instant::now() + REPAIR_WAIT;
    let holders = shared
        .client
        .holders(shared.client.layout().partition_of(pack.entity));
    let send_to = |node| request(shared, node, CopyRequest::Repair(pack), deadline);
    let mut responses: FuturesUnordered<_> = holders.into_iter().map(send_to).collect();
    let mut is_pending = false;
    while let Some(response) = responses.next().await {
        match response {
            Some(PumpResponse::Stored) => return Ok(()),
            Some(PumpResponse::Unavailable) => is_pending = true,
            _ => {}
        }
    }
    Err(match is_pending || Instant::now() >= deadline {
        true => PackError::Other("a lost pack is being written again: retry in a moment"),
        false => PackError::Lost(pack.entity),
    })
}
