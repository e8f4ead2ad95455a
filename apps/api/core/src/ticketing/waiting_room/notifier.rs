//! The periodic rounds that send waiting users their positions.

use std::time::{Duration, Instant};

use app_rules::EventId;
use app_rules::ticketing::waiting_room::{Answer, Query, ROWS_MAX};
use gateway::Failure;
use grid::Read;
use grid::jobs::Job;
use tickets::TicketSigner;

use super::lobby::Lobby;
use super::lookup::{query_marker, query_room, with_forecast};
use crate::grid::AppGrid;

/// The interval between rounds of position updates, in ms.
const QUEUE_ROUND_MS: u64 = 1_000;
/// The most users of one room whose places a round queries.
const PLACES_PER_ROUND_MAX: usize = 10_000;

/// Notifies the users who wait on this node, once a round, until the gateway stops. A round costs one query per event, and one per
/// thousand users whose entry has changed.
pub(crate) async fn send_positions(
    grid: &AppGrid,
    lobby: &Lobby,
    signer: &TicketSigner,
    job: &Job,
) {
    loop {
        tokio::time::sleep(Duration::from_millis(QUEUE_ROUND_MS)).await;
        for event_id in lobby.events() {
            job.working();
            // The next round makes up for a failed one.
            if let Err(failure) = round(grid, lobby, signer, event_id).await {
                tracing::debug!(%event_id, ?failure, "a waiting room could not be queried");
            }
        }
        job.succeeded();
    }
}

async fn round(
    grid: &AppGrid,
    lobby: &Lobby,
    signer: &TicketSigner,
    event_id: EventId,
) -> Result<(), Failure> {
    let query = with_forecast(grid, Query::Marker { event_id });
    let (marker, read_position) = query_marker(grid, event_id.0, query, Read::Stale).await?;
    let now = Instant::now();
    let users = lobby.due_for_lookup(event_id, &marker.room, now, PLACES_PER_ROUND_MAX);
    for chunk in users.chunks(ROWS_MAX) {
        let query = Query::Places {
            event_id,
            users: chunk.to_vec(),
        };
        let read = Read::AtLeast(read_position.position);
        if let (Answer::Places(Some((room, places))), _) =
            query_room(grid, event_id.0, with_forecast(grid, query), read).await?
        {
            let answers = chunk.iter().copied().zip(places);
            lobby.update_places(event_id, signer, &room, answers);
        }
    }
    lobby.notify(event_id, &marker, Instant::now());
    Ok(())
}
