//! Loads a pack back into the grid's memory, for a command that changes it, a message that waits for it, or personal data that has
//! expired.

use std::sync::Arc;
use std::time::Duration;

use app_rules::Unit;
use app_rules::archive::ended::{ArchiveRef, Command, Digest, Done, PIECE_BYTES_MAX, Query};
use app_rules::archive::pump_api::ArchiveEntry;
use grid::jobs::Job;

use super::commands::execute_command;
use super::copies::request_repair;
use super::encryption::{self, Part};
use super::error::PackError;
use super::pack_export::query_grid;
use super::shared::Shared;
use super::tables;

/// How often a node checks for packs that need reloading, and the longest delay after a failed reload.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_secs(15);
/// The most expired packs of a partition that one check reloads, so that waiting messages get their turn in between.
const EXPIRED_AT_A_TIME_MAX: usize = 64;

/// Reads and decrypts a column of a pack's row. A missing row is first repaired from the nodes' copies.
async fn decrypt(
    shared: &Arc<Shared>,
    pack: ArchiveRef,
    (column, part): (&'static str, Part),
) -> Result<Option<Vec<u8>>, PackError> {
    let mut sealed = tables::read(shared, pack, column).await?;
    if sealed.is_none() {
        request_repair(shared, pack).await?;
        sealed = tables::read(shared, pack, column).await?;
    }
    Ok(sealed.and_then(|sealed| encryption::open(&shared.pump.seal, (pack, part), &sealed)))
}

/// Reads and decrypts a pack, and verifies its digest.
pub(super) async fn fetch(shared: &Arc<Shared>, pack: ArchiveRef) -> Result<Vec<u8>, PackError> {
    let bytes = decrypt(shared, pack, ("pack", Part::Whole)).await?;
    let bytes = bytes.filter(|bytes| Digest::of(bytes) == pack.digest);
    bytes.ok_or(PackError::Lost(pack.entity))
}

/// Reads and decrypts a pack's summary.
pub(super) async fn fetch_summary(
    shared: &Arc<Shared>,
    pack: ArchiveRef,
) -> Result<ArchiveEntry, PackError> {
    let bytes = decrypt(shared, pack, ("listed", Part::Listed)).await?;
    bytes
        .and_then(|bytes| ArchiveEntry::decode(&bytes).ok())
        .ok_or(PackError::Lost(pack.entity))
}

/// Returns once the entity is in memory. If the database is newer than the pack and lacks the entity's rows, they are refilled.
pub(super) async fn reload_entity(shared: &Arc<Shared>, pack: ArchiveRef) -> Result<(), PackError> {
    let bytes = fetch(shared, pack).await?;
    let listed = fetch_summary(shared, pack).await?;
    let mut offset = 0;
    // Another task may have sent some pieces, or still be sending. The grid's reply gives the next offset.
    for _ in 0..=bytes.len().div_ceil(PIECE_BYTES_MAX) {
        let rest = bytes.get(offset as usize..).unwrap_or_default();
        let piece = rest[..rest.len().min(PIECE_BYTES_MAX)].to_vec().into();
        let length = bytes.len() as u64;
        let command = Command::Bring {
            pack,
            length,
            offset,
            piece,
        };
        match execute_command(shared, command).await? {
            Done::Coming { offset: next } if next >= length => {
                // The replicas decode a large pack in the background, and the next, empty piece must not wait for that in `apply`.
                let (entity, layout) = (pack.entity, shared.client.layout());
                query_grid(
                    shared,
                    layout.partition_of(entity),
                    Query::Decoded { entity },
                )
                .await?;
                offset = next;
            }
            Done::Coming { offset: next } => offset = next,
            Done::Back => {
                // The reload has succeeded even if this fails, and `grid pump resync --repair` makes the same repair.
                if let Err(error) = tables::refill_if_missing(shared, pack.entity, &listed).await {
                    tracing::warn!(%error, entity = %pack.entity, "SQL may lack the rows of an entity that is back from the archive");
                }
                return Ok(());
            }
            Done::Left | Done::Preparing => break,
        }
    }
    Err(PackError::Other("the grid rejected the pack"))
}

/// Reloads the packs that messages, job results or retention deadlines wait for, in the partitions that this node leads. Runs
/// until the pump stops.
pub(super) async fn reload_requested(shared: Arc<Shared>, job: Job) {
    let task = async {
        loop {
            shared.pump.next_run(&job, POLL_INTERVAL, RETRY_PAUSE).await;
            let packs = packs_to_reload(&shared);
            job.set_backlog(packs.len() as u64);
            let mut outcome = Ok(());
            for pack in packs {
                job.working();
                if let Err(error) = reload_entity(&shared, pack).await {
                    outcome = Err(format!("entity {}: {error}", pack.entity));
                }
            }
            job.report(outcome);
        }
    };
    shared.pump.until_stopped(Box::pin(task)).await;
}

fn packs_to_reload(shared: &Shared) -> Vec<ArchiveRef> {
    let now = grid::time::now();
    let of_unit = |unit: &Unit| {
        let ended = &unit.domains().ended;
        ended
            .wanted()
            .chain(ended.expired(now).take(EXPIRED_AT_A_TIME_MAX))
            .collect::<Vec<_>>()
    };
    let partitions = shared.client.local_partitions();
    let led = partitions.filter_map(|partition| shared.client.look_at_led(partition, of_unit));
    led.flatten().collect()
}
