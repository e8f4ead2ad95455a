//! Converts places, passes and rooms to their wire types.

use app_rules::ticketing::waiting_room::{EntryStatus, OrderRow, Phase, PlaceView, RoomView};
use app_rules::{EventId, UserId};
use gateway::convert::time;
use tickets::TicketSigner;

use super::pass;
use crate::protocol::waiting::{OrderView, PassView, Position, QueueView, RoomStateView};

pub(super) fn position(ahead: Option<u32>, room: Option<&RoomView>) -> Position {
    Position {
        position: ahead.map(|ahead| ahead.saturating_add(1)),
        ahead,
        estimate_s: ahead.and_then(|ahead| room?.estimate_s(ahead)),
    }
}

/// The name of an entry's state, which depends on the room if that is known.
pub(super) fn state_of(place: &PlaceView, room: Option<&RoomView>) -> &'static str {
    match place.standing {
        EntryStatus::Admitted { .. } => "admitted",
        EntryStatus::Left => "left",
        EntryStatus::Bought => "bought",
        EntryStatus::Expired => "expired",
        EntryStatus::GivenBack => "given_back",
        EntryStatus::Waiting => waiting_state(room, place.rank),
    }
}

/// The name of a waiting entry's state.
pub(super) fn waiting_state(room: Option<&RoomView>, rank: Option<u32>) -> &'static str {
    match room {
        Some(room) if room.unsold == 0 => "sold_out",
        Some(room) if room.phase == Phase::Gathering => "gathering",
        Some(room) if room.phase == Phase::Sealed => "sealed",
        Some(room) if room.is_paused => "paused",
        None if rank.is_none() => "gathering",
        _ => "waiting",
    }
}

/// The pass that a place comes with.
pub(super) fn pass_of(
    signer: &TicketSigner,
    event_id: EventId,
    user: UserId,
    place: &PlaceView,
) -> Option<PassView> {
    match place.standing {
        EntryStatus::Admitted { expires_at } => Some(PassView {
            pass: pass::issue(signer, event_id.0, user.0, expires_at),
            expires_at: time(expires_at),
        }),
        _ => None,
    }
}

/// Only the `holder` of a place gets its pass.
pub(super) fn queue(
    signer: &TicketSigner,
    event_id: EventId,
    holder: Option<UserId>,
    place: &PlaceView,
    room: Option<&RoomView>,
) -> QueueView {
    QueueView {
        event_id: event_id.0,
        number: place.number,
        pseudonym: hex::encode(place.pseudonym),
        state: state_of(place, room),
        rank: place.rank,
        position: position(place.ahead, room),
        pass: holder.and_then(|user| pass_of(signer, event_id, user, place)),
    }
}

pub(super) fn room(room: &RoomView) -> RoomStateView {
    let revealed = room.revealed.as_ref();
    RoomStateView {
        event_id: room.event_id.0,
        phase: phase(room.phase),
        paused: room.is_paused,
        opens_at: time(room.opens_at),
        rate_per_minute: room.rate_per_minute,
        pass_seconds: room.pass_ms / 1_000,
        oversubscription_percent: room.oversubscription_percent,
        entries_max: room.entries_max,
        seats_per_pass: room.seats_per_pass,
        unsold: room.unsold,
        entries: room.entries,
        early: room.early,
        waiting: room.waiting,
        next_rank: room.next_rank,
        passes_open: room.passes_open,
        passes_open_max: room.passes_open_max,
        admitted: room.counts.admitted,
        bought: room.counts.bought,
        expired: room.counts.expired,
        given_back: room.counts.given_back,
        left: room.counts.left,
        admitted_last_minute: room.admitted_last_minute,
        commitment: hex::encode(room.commitment),
        list_digest: hex::encode(room.list_digest),
        entropy: room.entropy.map(hex::encode),
        secret: revealed.map(|revealed| hex::encode(revealed.secret)),
        seed: revealed.map(|revealed| hex::encode(revealed.seed)),
    }
}

pub(super) fn phase(phase: Phase) -> &'static str {
    match phase {
        Phase::Gathering => "gathering",
        Phase::Sealed => "sealed",
        Phase::Open => "open",
    }
}

pub(super) fn order_row(row: &OrderRow) -> OrderView {
    OrderView {
        number: row.number,
        pseudonym: hex::encode(row.pseudonym),
        rank: row.rank,
    }
}
