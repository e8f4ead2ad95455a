//! Stores ended entities in the database instead of the grid's memory (see `app_rules::archive::ended`). A pack
//! is the serialised state of one such entity.
//!
//! ```text
//!   an operator, or their age ─► eviction ─► packs, pack_holdings ─► reader ─► gateways
//!                                                      └───────────► reload ─► the grid
//! ```
//!
//! Invariants:
//! - An entity is evicted only after its pack is committed and the other tables have all its changes.
//! - Until a database backup can have a pack, the nodes keep its entity in memory, or [`copies`] on disk.
//! - A pack is queried or reloaded only if its digest matches the one that the grid has stored.
//! - Readers use one connection at a time, so that they cannot starve the writers.
//!
//! Pictures are never in the grid's memory, but are stored and read through this module too.

mod commands;
pub(crate) mod copies;
mod desks;
mod encryption;
mod error;
mod eviction;
mod jobs;
pub(crate) mod lost;
mod pack_copies;
mod pack_copy_store;
mod pack_export;
mod pictures;
mod purge;
mod reader;
mod reload;
pub(crate) mod shared;
mod tables;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use app_rules::archive::pump_api::{PumpRequest, PumpResponse};
use data_pump::pump::{ApplicationTasks, PumpContext};
use grid::jobs::{Job, Task};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use error::PackError;
use pack_copies::Copies;
use reader::Reader;
use shared::Shared;

/// The most archive requests that a node handles concurrently. Further requests go to another node.
const ARCHIVE_REQUESTS_MAX: usize = 2;
/// The most requests about copies that a node handles concurrently. Further ones are rejected, and their sender retries.
const COPY_REQUESTS_MAX: usize = 64;
/// The most requests, of up to 512 KiB each, that wait for the reader. Further requests go to another node.
const READS_QUEUED_MAX: usize = 256;
/// The cache of unpacked packs is cleared after this long without a request.
const READER_IDLE_MAX: Duration = Duration::from_secs(30);

/// Adds the jobs that archive, read, reload and purge ended entities. They run until the pump stops.
pub fn start_tasks(
    pump: Arc<PumpContext>,
    copies_directory: PathBuf,
    tasks: &mut Vec<Task>,
) -> Arc<dyn ApplicationTasks> {
    let shared = &Arc::new(Shared {
        client: pump.client.for_space(),
        copies: Copies::new(copies_directory, pump.settings.pack_copies_bytes_max),
        pump,
    });
    let (registry, inquiries) = (shared.client.jobs(), shared.client.inquiries());
    let state = || Arc::clone(shared);
    tasks.extend([
        registry.run(&jobs::READS, |job| serve_requests(state(), inquiries, job)),
        registry.run(&jobs::BY_AGE, |job| eviction::archive_by_age(state(), job)),
        registry.run(&jobs::RELOAD, |job| reload::reload_requested(state(), job)),
        registry.run(&jobs::PURGE, |job| {
            purge::purge_replaced_packs(state(), job)
        }),
        registry.run_for(&jobs::COPIES, "replication", |job| {
            copies::keep_replicating(state(), job)
        }),
        registry.run_for(&jobs::COPIES, "repair", |job| {
            copies::keep_repairing(state(), job)
        }),
    ]);
    Arc::<Shared>::clone(shared)
}

/// Serves the archive requests of gateways and pumps until the pump stops.
async fn serve_requests(
    shared: Arc<Shared>,
    mut inquiries: mpsc::Receiver<grid::Inquiry>,
    job: Job,
) {
    let (reads, queued) = mpsc::channel(READS_QUEUED_MAX);
    let (mut archive_requests, mut copy_requests) = (JoinSet::new(), JoinSet::new());
    // This loop never waits for the reader, because the reader may be waiting for a request about a copy.
    let dispatching = async {
        while let Some(envelope) = inquiries.recv().await {
            while archive_requests
                .try_join_next()
                .or_else(|| copy_requests.try_join_next())
                .is_some()
            {}
            let shared = Arc::clone(&shared);
            match PumpRequest::decode(&envelope.payload) {
                Ok(PumpRequest::Archive(entities))
                    if archive_requests.len() < ARCHIVE_REQUESTS_MAX =>
                {
                    archive_requests.spawn(async move {
                        let skipped = eviction::archive(&shared, entities, Duration::ZERO).await;
                        send_response(envelope, skipped.map(PumpResponse::NotArchived));
                    });
                }
                Ok(PumpRequest::Copy(request)) if copy_requests.len() < COPY_REQUESTS_MAX => {
                    copy_requests.spawn(async move {
                        send_response(envelope, copies::serve(&shared, request).await)
                    });
                }
                // Leave the request to another node, which may have capacity or run a newer build that can decode it.
                Ok(PumpRequest::Archive(_) | PumpRequest::Copy(_)) | Err(_) => {}
                Ok(inquiry) => drop(reads.try_send((envelope, inquiry))),
            }
        }
    };
    let both = async {
        tokio::join!(dispatching, Box::pin(serve_reads(&shared, queued, &job)));
    };
    shared.pump.until_stopped(both).await;
}

async fn serve_reads(
    shared: &Arc<Shared>,
    mut queued: mpsc::Receiver<(grid::Inquiry, PumpRequest)>,
    job: &Job,
) {
    let mut reader = Reader::new(Arc::clone(shared));
    loop {
        let (envelope, inquiry) = match tokio::time::timeout(READER_IDLE_MAX, queued.recv()).await {
            Ok(Some(next)) => next,
            Ok(None) => return,
            Err(_) => {
                reader.clear_cache();
                job.idle();
                continue;
            }
        };
        job.working();
        let found = match inquiry {
            _ if envelope.is_given_up() => continue,
            PumpRequest::Archive(_) | PumpRequest::Copy(_) => continue,
            PumpRequest::Query(pack, query) => reader.query(pack, &query).await,
            PumpRequest::TryCommand(pack, command) => {
                reader.reload_for_command(pack, &command).await
            }
            PumpRequest::List(listing) => reader.list(&listing).await,
            PumpRequest::UserRecords {
                person,
                kind,
                limit,
            } => reader.holdings(person, kind, limit).await,
            PumpRequest::Sales(listing) => reader.sales(listing).await,
            PumpRequest::FindLots(search) => reader.find_lots(&search.0).await,
            PumpRequest::StorePicture(picture) => pictures::store(shared, &picture).await,
            PumpRequest::Picture(id, size) => pictures::read(shared, id, size).await,
        };
        match &found {
            Err(error @ (PackError::Database(_) | PackError::Lost(_))) => job.failed(error),
            // The grid's rejection of a request is no fault of the archive.
            _ => job.succeeded(),
        }
        job.set_backlog(queued.len() as u64);
        send_response(envelope, found);
    }
}

fn send_response(envelope: grid::Inquiry, found: Result<PumpResponse, PackError>) {
    let finding = found.unwrap_or_else(|trouble| match trouble {
        PackError::Lost(_) => {
            tracing::error!("{trouble}");
            PumpResponse::Lost
        }
        _ => {
            tracing::debug!(%trouble, "the archive is unavailable");
            PumpResponse::Unavailable
        }
    });
    if let Ok(answer) = finding.encode() {
        envelope.answer(answer.into());
    }
}
