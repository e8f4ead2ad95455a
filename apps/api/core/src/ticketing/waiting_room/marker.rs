//! The marker as clients get it: all that a waiting page shows, apart from the visitor's own place.
//!
//! It has nothing about the caller and no current time, so a gateway and a CDN can serve one response to a whole crowd.

use app_rules::EventId;
use app_rules::ticketing::box_office::LATECOMERS_MS;
use app_rules::ticketing::show::Opening;
use app_rules::ticketing::waiting_room::{Phase, Query, RoomView};
use axum::http::Method;
use gateway::Failure;
use gateway::calls::Permission::PublicByDefault;
use gateway::calls::{Call, CallContext, Positioned};
use gateway::convert::{now, time};
use grid_core::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;
use uuid::Uuid;

use super::lookup::{query_marker, with_forecast};
use crate::calls::context::ContextExt;
use crate::convert::time_from;
use crate::protocol::forms::Time;
use crate::protocol::view::EventView;
use crate::ticketing::queries::show;

pub fn calls() -> Vec<Call> {
    let route = (Method::GET, "/v1/events/{id}/marker");
    let about = "Get how far an event's queue has advanced, and why it stands still. It is the same for all callers.";
    let call = Call::query("queue_marker", route, PublicByDefault, read);
    vec![call.described_as(about).cached()]
}

/// Whether a queue moves, or the first reason why it does not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum QueueMotion {
    /// The event is cancelled.
    Cancelled,
    /// The on-sale has ended.
    Ended,
    /// Every seat is sold. Returned tickets let the queue move again.
    SoldOut,
    /// The organiser has stopped the on-sale, and may continue it.
    Stopped,
    /// The on-sale has not started.
    NotStarted,
    /// The order is not drawn yet, so the time of joining does not matter.
    Gathering,
    /// The draw waits for the organiser's secret.
    Sealed,
    /// The organiser has paused admission.
    Paused,
    /// The payment provider takes no more checkouts.
    Payments,
    /// All unsold seats are on hold.
    SeatsHeld,
    /// Users are being admitted.
    Moving,
}

/// How far an event's queue has advanced.
#[derive(Debug, Serialize, JsonSchema)]
struct QueueMarker {
    /// The event's name.
    name: String,
    venue: String,
    #[schemars(with = "Time")]
    starts_at: String,
    /// The time zone in which to show the event's times.
    #[serde(skip_serializing_if = "Option::is_none")]
    time_zone: Option<String>,
    state: QueueMotion,
    /// When the state `gathering` or `not_started` ends, if that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Time>")]
    opens_at: Option<String>,
    /// Whether a presale code holds seats now, without a pass.
    presale: bool,
    /// The first rank that has not been admitted.
    next_rank: u32,
    /// For each chunk of 256 ranks, from that of `next_rank` on: how many have left. Trailing zeros are omitted.
    gone: Vec<u32>,
    waiting: u32,
    /// The expected admissions per minute.
    rate_per_minute: u32,
    /// Seats that are free or on hold.
    unsold: u32,
    /// How many more passes can be open now.
    passes_free: u32,
    passes_open_max: u32,
    pass_seconds: u64,
    /// The lottery's commitment.
    commitment: String,
    /// The number of entries in the draw, once it was made.
    early: u32,
    /// The lottery's seed, once the order is drawn.
    #[serde(skip_serializing_if = "Option::is_none")]
    seed: Option<String>,
}

async fn read(
    context: CallContext<'_>,
    id: Uuid,
    (): (),
) -> Result<Positioned<QueueMarker>, Failure> {
    // The event comes first, because it checks that the caller may see it.
    let Positioned(event, _) = show(context, id, ()).await?;
    let query = with_forecast(
        context.grid(),
        Query::Marker {
            event_id: EventId(id),
        },
    );
    let response = query_marker(context.grid(), id, query, context.read_mode_for(id)?);
    let (marker, read_position) = response.await?;
    let (room, mut gone) = (marker.room, marker.gone);
    gone.truncate(
        gone.iter()
            .rposition(|count| *count > 0)
            .map_or(0, |last| last + 1),
    );
    let sale = Sale::of(&event)?;
    let now = now();
    let (state, opens_at) = sale.motion(&room, now);
    let has_presale = event.show.is_some_and(|card| card.has_presale);
    let is_over = matches!(
        state,
        QueueMotion::Cancelled | QueueMotion::Ended | QueueMotion::SoldOut | QueueMotion::Stopped
    );
    let view = QueueMarker {
        name: event.name,
        venue: event.venue,
        starts_at: event.starts_at,
        time_zone: event.time_zone,
        state,
        opens_at: opens_at.map(time),
        presale: has_presale && !is_over && sale.on_sale_at.is_none_or(|at| now < at),
        next_rank: room.next_rank,
        gone,
        waiting: room.waiting,
        rate_per_minute: room.rate_per_minute,
        unsold: room.unsold,
        passes_free: room.passes_open_max.saturating_sub(room.passes_open),
        passes_open_max: room.passes_open_max,
        pass_seconds: room.pass_ms / 1_000,
        commitment: hex::encode(room.commitment),
        early: room.early,
        seed: room.revealed.map(|revealed| hex::encode(revealed.seed)),
    };
    Ok(Positioned(view, read_position))
}

/// The facts of an on-sale that stop its queue.
struct Sale {
    is_cancelled: bool,
    is_stopped: bool,
    /// `None` until the organiser opens the on-sale by hand.
    on_sale_at: Option<Timestamp>,
    ends_at: Option<Timestamp>,
    has_free_seats: bool,
}

impl Sale {
    fn of(event: &EventView) -> Result<Self, Failure> {
        let card = event.show.as_ref();
        let is_stopped = card.is_some_and(|card| card.closed_by_hand);
        let starts_at = time_from(&event.starts_at, "starts_at")?;
        // An event that was created with `opens_by_hand` at an earlier feature level has only the placeholder.
        let is_scheduled = |at: &Timestamp| {
            *at != Opening::placeholder(starts_at) && !card.is_some_and(|card| card.draft)
        };
        Ok(Self {
            is_cancelled: event.cancelled,
            is_stopped,
            on_sale_at: Some(time_from(&event.on_sale_at, "on_sale_at")?).filter(is_scheduled),
            ends_at: match is_stopped {
                true => Some(starts_at + LATECOMERS_MS),
                false => card.and_then(|card| card.off_sale_at).map(|at| at.0),
            },
            has_free_seats: event.sections.iter().any(|section| section.available > 0),
        })
    }

    /// The state, and when it ends if that is known.
    fn motion(&self, room: &RoomView, now: Timestamp) -> (QueueMotion, Option<Timestamp>) {
        let state = match self.on_sale_at {
            _ if self.is_cancelled => QueueMotion::Cancelled,
            _ if self.ends_at.is_some_and(|at| at <= now) => QueueMotion::Ended,
            _ if room.unsold == 0 => QueueMotion::SoldOut,
            _ if self.is_stopped => QueueMotion::Stopped,
            None => QueueMotion::NotStarted,
            Some(at) if room.phase == Phase::Gathering => {
                return (QueueMotion::Gathering, Some(room.opens_at.max(at)));
            }
            Some(at) if now < at => return (QueueMotion::NotStarted, Some(at)),
            _ if room.phase == Phase::Sealed => QueueMotion::Sealed,
            _ if room.is_paused => QueueMotion::Paused,
            _ if room.rate_per_minute == 0 => QueueMotion::Payments,
            _ if !self.has_free_seats => QueueMotion::SeatsHeld,
            _ => QueueMotion::Moving,
        };
        (state, None)
    }
}
