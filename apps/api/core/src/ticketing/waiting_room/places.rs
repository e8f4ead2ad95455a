//! Taking and finding a place: the caller's own, or the one of a [credential].

use app_rules::ticketing::origin::{Origin, Wanted};
use app_rules::ticketing::waiting_room::{
    self, Answer, EntryStatus, PlaceView, Query, Reply, RoomView,
};
use app_rules::{Command, EventId, LEVEL_FAIR_ON_SALE};
use axum::http::Method;
use gateway::Failure;
use gateway::calls::Permission::Public;
use gateway::calls::{Call, CallContext};
use gateway::quotas::Quota;
use grid::Read;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::commands::submit;
use super::credential::{self, PlaceId};
use super::lookup::{no_room, query_room, with_forecast};
use super::views;
use crate::calls::context::ContextExt;
use crate::protocol::waiting::QueueView;
use crate::state::CoreExt;
use crate::ticketing::origins::{
    SecondAttempt, buyer_command, confirmation_needed, first_origin, needs_confirmation,
};

pub fn calls() -> Vec<Call> {
    // A `POST` keeps the credential out of URLs and logs.
    let route = (Method::POST, "/v1/events/{id}/place/find");
    let call = Call::command("find_place", route, Public, find);
    vec![call.body_limit(1 << 10).quota(Quota::Commands)]
}

/// A place in a waiting room, with its credential.
#[derive(Debug, Serialize, JsonSchema)]
pub struct FoundPlace {
    #[serde(flatten)]
    place: QueueView,
    /// Whether the caller holds the place. If not, they get no pass until they take it over with `take_place`.
    own: bool,
    /// Lets anybody find this place and take it over. Keep it secret.
    credential: String,
}

/// How a caller wants to get a place.
#[derive(Clone, Copy, Debug)]
pub(super) enum Claim {
    /// The released call, which reserves no place for a guest who must confirm an email address.
    Join,
    JoinOrReserve,
    TakeOver(PlaceId),
}

/// Gets the caller a place, or returns the one that they have.
pub(super) async fn claim(
    context: CallContext<'_>,
    event_id: EventId,
    claim: Claim,
) -> Result<PlaceView, Failure> {
    let first = attempt(context, (event_id, first_origin(context, event_id)), claim).await;
    if !needs_confirmation(&first) {
        return first;
    }
    // Boxed, so that the future of every other join stays small.
    Box::pin(async move {
        let Some(second) = SecondAttempt::find(context, event_id).await? else {
            return first;
        };
        attempt(
            second.context(context),
            (event_id, Some(second.origin)),
            claim,
        )
        .await
    })
    .await
}

async fn attempt(
    context: CallContext<'_>,
    (event_id, origin): (EventId, Option<Origin>),
    claim: Claim,
) -> Result<PlaceView, Failure> {
    let operation = context.on("join_queue", event_id.0)?;
    let (operation, command) = match (claim, origin) {
        (Claim::TakeOver((number, pseudonym)), _) => {
            let (origin, wanted) = (
                origin.unwrap_or(Origin::Unlimited),
                Wanted::Transfer(number, pseudonym),
            );
            (
                operation.number(number.into()),
                buyer_command(context, event_id, origin, wanted),
            )
        }
        (_, Some(origin)) => {
            let may_reserve = matches!(claim, Claim::JoinOrReserve);
            (
                operation,
                buyer_command(context, event_id, origin, Wanted::Place { may_reserve }),
            )
        }
        (_, None) => {
            let user = context.by.user();
            (
                operation,
                Command::WaitingRoom(waiting_room::Command::Join { event_id, user }),
            )
        }
    };
    match submit(context, operation, command).await? {
        Reply::Joined(place) => {
            context.shared.core().lobby.note_room(event_id);
            Ok(place)
        }
        Reply::Unconfirmed => Err(confirmation_needed()),
        _ => Err(Failure::unexpected(
            "expected the reply to joining a waiting room",
        )),
    }
}

/// Joins a room, or takes over the place of a credential.
pub async fn take(
    context: CallContext<'_>,
    event_id: EventId,
    credential: Option<&str>,
) -> Result<FoundPlace, Failure> {
    let wanted = match credential {
        Some(text) => {
            context
                .grid()
                .require(LEVEL_FAIR_ON_SALE, "taking a place over")?;
            Claim::TakeOver(credential::verify(
                &context.shared.core().signer,
                event_id,
                text,
            )?)
        }
        None => Claim::JoinOrReserve,
    };
    let place = claim(context, event_id, wanted).await?;
    Ok(found(context, event_id, (&place, None), true))
}

/// Returns the caller's own place. With its pass, the caller also gets priority under overload.
pub(super) fn deliver(
    context: CallContext<'_>,
    event_id: EventId,
    place: &PlaceView,
    room: Option<&RoomView>,
) -> QueueView {
    let (shared, user) = (context.shared, context.by.user());
    if let EntryStatus::Admitted { expires_at } = place.standing {
        shared.prioritise(user, event_id.0, expires_at);
    }
    views::queue(&shared.core().signer, event_id, Some(user), place, room)
}

fn found(
    context: CallContext<'_>,
    event_id: EventId,
    (place, room): (&PlaceView, Option<&RoomView>),
    own: bool,
) -> FoundPlace {
    let signer = &context.shared.core().signer;
    FoundPlace {
        place: match own {
            true => deliver(context, event_id, place, room),
            false => views::queue(signer, event_id, None, place, room),
        },
        own,
        credential: credential::issue(signer, event_id, (place.number, place.pseudonym)),
    }
}

/// Get the caller's place in a waiting room, or the place of a credential if that is the better one. It needs no login.
#[derive(Debug, Deserialize, JsonSchema)]
struct FindPlace {
    /// From `take_place`.
    credential: Option<String>,
}

async fn find(
    context: CallContext<'_>,
    id: Uuid,
    FindPlace { credential }: FindPlace,
) -> Result<FoundPlace, Failure> {
    let (event_id, grid) = (EventId(id), context.grid());
    let mut candidates = Vec::with_capacity(2);
    if let Some(user) = context.by.viewer() {
        let users = vec![user];
        let own = place_of(
            context,
            id,
            with_forecast(grid, Query::Places { event_id, users }),
        );
        candidates.extend(own.await?.map(|own| (own, true)));
    }
    let signer = &context.shared.core().signer;
    let other = credential
        .filter(|_| grid.client.feature_level() >= LEVEL_FAIR_ON_SALE)
        .and_then(|text| credential::verify(signer, event_id, &text).ok())
        .filter(|(number, _)| candidates.iter().all(|((own, _), _)| own.number != *number));
    if let Some((number, pseudonym)) = other {
        let entry = place_of(context, id, Query::Entry { event_id, number }).await?;
        let entry = entry.filter(|(place, _)| place.pseudonym == pseudonym);
        candidates.extend(entry.map(|entry| (entry, false)));
    }
    let best = candidates
        .iter()
        .min_by_key(|((place, _), _)| match place.standing {
            EntryStatus::Admitted { .. } => (0, None),
            EntryStatus::Waiting => (1, place.rank),
            _ => (2, None),
        });
    let ((place, room), own) =
        best.ok_or_else(|| Failure::not_found("you are not in this waiting room"))?;
    Ok(found(context, event_id, (place, Some(room)), *own))
}

async fn place_of(
    context: CallContext<'_>,
    id: Uuid,
    query: Query,
) -> Result<Option<(PlaceView, Box<RoomView>)>, Failure> {
    let response = query_room(context.grid(), id, query, Read::Linearizable);
    let (Answer::Places(places), _) = response.await? else {
        return Err(Failure::unexpected("expected places"));
    };
    let (room, mut places) = places.ok_or_else(no_room)?;
    Ok(places.pop().flatten().map(|place| (place, room)))
}
