//! Buyers' and hosts' commands for waiting rooms.

use app_rules::ticketing::waiting_room::{
    self, ENTRIES_MAX, NewRoom, Rejection, Reply, SecretChoice,
};
use app_rules::{Command, EventId, Reply as UnitReply};
use axum::http::Method;
use gateway::auth::random_secret;
use gateway::calls::{Call, CallContext, Operation};
use gateway::convert::now;
use gateway::protocol::message::Empty;
use gateway::quotas::Quota;
use gateway::{Detail, ErrorCode, Failure};
use grid::Read;
use schemars::JsonSchema;
use serde::Serialize;
use uuid::Uuid;

use super::lookup::marker_of;
use super::pass::{self, PassError};
use super::places::{self, Claim};
use super::queues::new_inbox;
use super::views::{self, phase};
use crate::calls::context::ContextExt;
use crate::convert::time_from;
use crate::protocol::codes;
use crate::protocol::forms::RoomPhase;
use crate::protocol::misplaced_terms::misplaced_term;
use crate::protocol::waiting::{OpenBody, QueueView, RateBody, RoomBody, RoomStateView};
use crate::roles::{BUYERS, SELLERS};
use crate::state::CoreExt;

/// The default limit of open passes, in percent of those that the unsold seats can serve.
const OVERSUBSCRIPTION_PERCENT_DEFAULT: u32 = 100;
/// The default lifetime of a pass, in seconds.
const PASS_SECONDS_DEFAULT: u64 = 600;

pub fn calls() -> Vec<Call> {
    let post = |path| (Method::POST, path);
    let queue = "/v1/events/{id}/queue";
    vec![
        Call::command("create_waiting_room", post("/v1/events/{id}/waiting-room"), SELLERS, create)
            .described_as("Create a waiting room for an event.")
            .logged_as("offer")
            .creates(misplaced_term),
        Call::command("open_waiting_room", post("/v1/events/{id}/waiting-room/open"), SELLERS, open)
            .described_as("Open a waiting room: draw the order of users who joined early, and start admitting them.")
            .logged_as("run_auction"),
        Call::command("pause_waiting_room", post("/v1/events/{id}/waiting-room/pause"), SELLERS, pause)
            .described_as("Pause admissions.")
            .logged_as("run_auction"),
        Call::command("resume_waiting_room", post("/v1/events/{id}/waiting-room/resume"), SELLERS, resume)
            .described_as("Resume admissions.")
            .logged_as("run_auction"),
        Call::command("rate_waiting_room", post("/v1/events/{id}/waiting-room/rate"), SELLERS, rate)
            .described_as("Set how many users are admitted per minute.")
            .logged_as("run_auction"),
        Call::lenient("join_queue", post(queue), BUYERS, join).with_inbox(new_inbox)
            .quota(Quota::Commands)
            .described_as("Join an event's waiting room, or get the caller's existing place. On a WebSocket, position updates follow.")
            .logged_as("buy_seats"),
        Call::lenient("leave_queue", (Method::DELETE, queue), BUYERS, leave)
            .quota(Quota::Commands)
            .described_as("Give up the caller's place or pass.")
            .logged_as("buy_seats")
            .draining(),
    ]
}

fn parse_hex(text: &str, field: &str) -> Result<[u8; 32], Failure> {
    hex::FromHex::from_hex(text)
        .map_err(|_| Failure::bad_request(format!("`{field}` must have 64 hexadecimal digits")))
}

async fn execute(
    context: CallContext<'_>,
    operation: Operation,
    command: waiting_room::Command,
) -> Result<Reply, Failure> {
    let command = Command::WaitingRoom(command);
    reply_of(context.grid().execute(operation, command).await)
}

/// Submits a command that takes a place. A crowd sends hundreds a second, so they are gathered.
pub(super) async fn submit(
    context: CallContext<'_>,
    operation: Operation,
    command: Command,
) -> Result<Reply, Failure> {
    reply_of(context.grid().execute_gathered(operation, command).await)
}

/// Unwraps a room's reply. A grid at an older feature level may not know the command.
fn reply_of(replied: Result<UnitReply, Failure>) -> Result<Reply, Failure> {
    match replied {
        Ok(UnitReply::WaitingRoom(Ok(reply))) => Ok(reply),
        Ok(UnitReply::WaitingRoom(Err(rejection))) => Err(refused(&rejection)),
        Ok(_) => Err(Failure::unexpected("another domain's reply")),
        Err(failure) => Err(failure.with_upgrade_hint("waiting rooms")),
    }
}

/// Converts a rejection to the client's error.
fn refused(rejection: &Rejection) -> Failure {
    let code = match rejection {
        Rejection::EventNotFound | Rejection::RoomNotFound | Rejection::NotInRoom => {
            ErrorCode::NotFound
        }
        Rejection::RoomExists | Rejection::AlreadyOpen | Rejection::NotSealed => {
            codes::WAITING_ROOM_STATE
        }
        Rejection::Forbidden => ErrorCode::Forbidden,
        Rejection::RoomFull { .. } => codes::WAITING_ROOM_FULL,
        Rejection::SoldOut => codes::SOLD_OUT,
        Rejection::EventOver => return Failure::refused("event_over", rejection.to_string()),
        Rejection::EventCancelled => {
            return Failure::refused("event_cancelled", rejection.to_string());
        }
        Rejection::OffSale => codes::ON_SALE_CLOSED,
        Rejection::WrongSecret | Rejection::Invalid(_) => ErrorCode::BadRequest,
    };
    Failure::new(code, rejection.to_string())
}

/// Creates an event's waiting room, and returns the lottery's commitment.
async fn create(
    context: CallContext<'_>,
    event_id: Uuid,
    body: RoomBody,
) -> Result<RoomStateView, Failure> {
    let secret = match &body.commitment {
        Some(commitment) => SecretChoice::Withheld {
            commitment: parse_hex(commitment, "commitment")?,
        },
        None => SecretChoice::Kept(random_secret()?),
    };
    let seconds = body.pass_seconds.unwrap_or(PASS_SECONDS_DEFAULT);
    let opens_at = body.opens_at.as_deref();
    let room = NewRoom {
        event_id: EventId(event_id),
        opens_at: opens_at
            .map(|text| time_from(text, "opens_at"))
            .transpose()?,
        rate_per_minute: body.rate_per_minute,
        pass_ms: seconds.saturating_mul(1_000),
        oversubscription_percent: body
            .oversubscription_percent
            .unwrap_or(OVERSUBSCRIPTION_PERCENT_DEFAULT),
        entries_max: body.entries_max.unwrap_or(ENTRIES_MAX),
        secret,
        salt: random_secret()?,
    };
    let operation = context
        .on("create_room", event_id)?
        .text(&context.canonical_without(&["event_id"])?);
    let command = waiting_room::Command::Create {
        by: context.by.caller.actor(),
        room: Box::new(room),
    };
    match execute(context, operation, command).await? {
        Reply::Created { .. } => {
            context.shared.core().lobby.note_room(EventId(event_id));
            let (marker, _) = marker_of(context.grid(), event_id, Read::Linearizable).await?;
            Ok(views::room(&marker.room))
        }
        _ => Err(Failure::unexpected(
            "expected the reply to creating a waiting room",
        )),
    }
}

#[derive(Serialize, JsonSchema)]
struct RoomChanged {
    #[schemars(with = "RoomPhase")]
    phase: &'static str,
    paused: bool,
}

async fn open(context: CallContext<'_>, id: Uuid, body: OpenBody) -> Result<RoomChanged, Failure> {
    let secret = body.secret.as_deref();
    let operation = context
        .on("open_room", id)?
        .text(secret.unwrap_or_default());
    let command = waiting_room::Command::Open {
        event_id: EventId(id),
        by: context.by.caller.actor(),
        secret: secret
            .map(|secret| parse_hex(secret, "secret"))
            .transpose()?,
    };
    change(context, operation, command).await
}

async fn pause(context: CallContext<'_>, id: Uuid, (): ()) -> Result<RoomChanged, Failure> {
    let (event_id, by) = (EventId(id), context.by.caller.actor());
    let command = waiting_room::Command::Pause { event_id, by };
    change(context, context.on("pause_room", id)?, command).await
}

async fn resume(context: CallContext<'_>, id: Uuid, (): ()) -> Result<RoomChanged, Failure> {
    let (event_id, by) = (EventId(id), context.by.caller.actor());
    let command = waiting_room::Command::Resume { event_id, by };
    change(context, context.on("resume_room", id)?, command).await
}

async fn rate(context: CallContext<'_>, id: Uuid, body: RateBody) -> Result<RoomChanged, Failure> {
    let operation = context
        .on("rate_room", id)?
        .number(body.rate_per_minute.into());
    let command = waiting_room::Command::SetRate {
        event_id: EventId(id),
        by: context.by.caller.actor(),
        rate_per_minute: body.rate_per_minute,
    };
    change(context, operation, command).await
}

async fn change(
    context: CallContext<'_>,
    operation: Operation,
    command: waiting_room::Command,
) -> Result<RoomChanged, Failure> {
    match execute(context, operation, command).await? {
        Reply::Changed {
            phase: now,
            is_paused,
        } => Ok(RoomChanged {
            phase: phase(now),
            paused: is_paused,
        }),
        _ => Err(Failure::unexpected(
            "expected the reply to changing a waiting room",
        )),
    }
}

/// Takes a place, or finds the one that the caller already has.
async fn join(context: CallContext<'_>, id: Uuid, (): ()) -> Result<QueueView, Failure> {
    let place = places::claim(context, EventId(id), Claim::Join).await?;
    Ok(places::deliver(context, EventId(id), &place, None))
}

async fn leave(context: CallContext<'_>, id: Uuid, (): ()) -> Result<Empty, Failure> {
    let (event_id, user) = (EventId(id), context.by.user());
    let command = waiting_room::Command::Leave { event_id, user };
    match execute(context, context.on("leave_queue", id)?, command).await? {
        Reply::Left => {
            context.shared.core().lobby.dismiss(event_id, user);
            Ok(Empty {})
        }
        _ => Err(Failure::unexpected(
            "expected the reply to leaving a waiting room",
        )),
    }
}

/// Rejects a hold without a valid pass, if the event is known to have a room. The partition decides if the room is not known yet, and
/// checks everything that a signature cannot prove.
pub(crate) fn check_pass(
    context: CallContext<'_>,
    event_id: Uuid,
    pass: Option<&str>,
) -> Result<(), Failure> {
    let refused = |reason| {
        let message = "the event has a waiting room: join it, and show the pass that you get";
        let failure = Failure::new(codes::WAITING_ROOM_REQUIRED, message);
        Err(failure.with(Detail::Reason { reason }))
    };
    let Some(pass) = pass else {
        return match context.shared.core().lobby.has_room(EventId(event_id)) {
            true => refused("no_pass"),
            false => Ok(()),
        };
    };
    let user = context.by.user().0;
    match pass::check(&context.shared.core().signer, pass, event_id, user, now()) {
        Ok(expires_at) => {
            context
                .shared
                .prioritise(context.by.user(), event_id, expires_at);
            Ok(())
        }
        Err(PassError::Invalid) => refused("pass_invalid"),
        Err(PassError::Expired) => refused("pass_expired"),
    }
}
