//! Stores ended entities in the database instead of the grid's memory (see `processing_unit::archive::ended`). A pack
//! is the serialised state of one such entity.
//!
//! ```text
//!   an operator, or their age ─► eviction ─► packs, pack_holdings ─► reader ─► gateways
//!                                                      └───────────► reload ─► the grid
//! ```
//!
//! Invariants:
//! - An entity is evicted only after its pack is committed and the other tables have all its changes.
//! - A pack is queried or reloaded only if its digest matches the one that the grid has stored.
//! - Readers use one connection at a time, so that they cannot starve the writers.
//!
//! Pictures are never in the grid's memory, but are stored and read through this module too.

mod commands;
mod desks;
mod encryption;
mod error;
mod eviction;
mod pack_export;
mod pictures;
mod purge;
mod reader;
mod reload;
mod tables;

use std::sync::Arc;
use std::time::Duration;

use processing_unit::archive::inquiry::{Finding, Inquiry};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::shared::Shared;
pub(super) use encryption::earlier_keys;
use error::PackError;
pub(super) use eviction::archive_by_age;
pub(super) use purge::purge_replaced_packs;
use reader::Reader;
pub(super) use reload::bring_wanted_back;

/// The most archive requests that a node handles concurrently. Further requests go to another node.
const ORDERS_MAX: usize = 2;
/// The cache of unpacked packs is cleared after this long without a request.
const READER_IDLE_MAX: Duration = Duration::from_secs(30);

/// Serves the gateways' archive requests until the pump stops.
pub(super) async fn answer(shared: Arc<Shared>, mut inquiries: mpsc::Receiver<grid::Inquiry>) {
    let mut reader = Reader::new(Arc::clone(&shared));
    let mut orders = JoinSet::new();
    let answering = async {
        loop {
            let asked = match tokio::time::timeout(READER_IDLE_MAX, inquiries.recv()).await {
                Ok(Some(asked)) => asked,
                Ok(None) => return,
                Err(_) => {
                    reader.forget();
                    continue;
                }
            };
            while orders.try_join_next().is_some() {}
            let found = match Inquiry::decode(&asked.payload) {
                Ok(Inquiry::Archive(entities)) if orders.len() < ORDERS_MAX => {
                    let shared = Arc::clone(&shared);
                    orders.spawn(async move {
                        let staying = eviction::archive(&shared, entities, Duration::ZERO).await;
                        send_response(asked, staying.map(Finding::Staying));
                    });
                    continue;
                }
                // Leave the request to another node, which may have capacity or run a newer build that can decode it.
                Ok(Inquiry::Archive(_)) | Err(_) => continue,
                _ if asked.is_given_up() => continue,
                Ok(Inquiry::Ask(pack, query)) => reader.query(pack, &query).await,
                Ok(Inquiry::Try(pack, command)) => reader.try_out(pack, &command).await,
                Ok(Inquiry::List(listing)) => reader.list(&listing).await,
                Ok(Inquiry::Holdings {
                    person,
                    kind,
                    limit,
                }) => reader.holdings(person, kind, limit).await,
                Ok(Inquiry::Sales(listing)) => reader.sales(listing).await,
                Ok(Inquiry::FindLots(asked)) => reader.find_lots(&asked.0).await,
                Ok(Inquiry::KeepPicture(picture)) => pictures::keep(&shared, &picture).await,
                Ok(Inquiry::Picture(id, size)) => pictures::read(&shared, id, size).await,
            };
            send_response(asked, found);
        }
    };
    shared.until_stopped(answering).await;
}

fn send_response(asked: grid::Inquiry, found: Result<Finding, PackError>) {
    let finding = found.unwrap_or_else(|trouble| match trouble {
        PackError::Lost(_) => {
            tracing::error!("{trouble}");
            Finding::Lost
        }
        _ => {
            tracing::debug!(%trouble, "the archive is unavailable");
            Finding::Later
        }
    });
    if let Ok(answer) = finding.encode() {
        asked.answer(answer.into());
    }
}
