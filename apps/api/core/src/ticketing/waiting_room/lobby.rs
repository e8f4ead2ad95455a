//! The users who wait on this node, and the last position sent to each.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use app_rules::ticketing::waiting_room::{EntryStatus, Marker, Phase, PlaceView, RoomView};
use app_rules::{EventId, UserId};
use gateway::cache::Cache;
use gateway::protocol::message;
use grid_core::Timestamp;
use parking_lot::Mutex;
use tickets::TicketSigner;

use super::mailbox::Mailbox;
use super::views::{pass_of, position, state_of, waiting_state};
use crate::protocol::waiting::{Position, PositionData};
use crate::topics::table::event_topic;

/// Events that are remembered to have a waiting room.
const ROOMS_CACHED_MAX: usize = 4_096;
/// The minimum interval between position updates near the front of the queue.
const UPDATE_NEAR_MS: u64 = 900;
/// The interval in the middle of the queue.
const UPDATE_MIDDLE_MS: u64 = 5_000;
/// The interval at the back of the queue.
const UPDATE_FAR_MS: u64 = 15_000;
/// The interval between checks whether an admitted user's pass has ended.
const PASS_CHECK_MS: u64 = 3_000;
/// The most users of one room that a round notifies. The next round continues with the others.
const UPDATES_PER_ROUND_MAX: usize = 4_000;

/// Users with fewer entries ahead are near the front.
const NEAR_RANKS: u32 = 200;
/// Users with fewer entries ahead are in the middle.
const MIDDLE_RANKS: u32 = 2_000;

/// A user ID and a connection number.
pub(crate) type WaiterKey = (UserId, u64);

/// The waiting rooms that have users on this node.
#[derive(Debug)]
pub(crate) struct Lobby {
    rooms: Mutex<BTreeMap<EventId, Waiters>>,
    /// Events that have a room, which they never lose.
    known: Cache<EventId, ()>,
}

/// The people of one room.
#[derive(Debug, Default)]
struct Waiters {
    people: BTreeMap<WaiterKey, Waiter>,
    /// The start of the next round, so that every user gets a turn.
    next: Option<WaiterKey>,
}

#[derive(Debug)]
struct Waiter {
    mailbox: Arc<Mailbox>,
    /// Once it is known; it never changes while the entry waits.
    rank: Option<u32>,
    /// The state and position that were sent last, and when.
    notified: Option<(&'static str, Position, Instant)>,
    /// The end of the pass that was sent last. A pass is renewed while its holder cannot buy.
    pass_ends_at: Option<Timestamp>,
    /// Whether the entry's status must be read from the partition.
    is_unknown: bool,
    /// When the partition was last queried about this user.
    queried_at: Option<Instant>,
}

impl Default for Lobby {
    fn default() -> Self {
        Self {
            rooms: Mutex::default(),
            known: Cache::new(ROOMS_CACHED_MAX),
        }
    }
}

impl Lobby {
    /// Remembers that an event has a room.
    pub(crate) fn note_room(&self, event_id: EventId) {
        self.known.insert(event_id, ());
    }

    /// Whether an event is known to have a room.
    pub(super) fn has_room(&self, event_id: EventId) -> bool {
        self.known.get(event_id).is_some()
    }

    /// Subscribes a connection to its user's position in a room.
    pub(super) fn enter(&self, event_id: EventId, key: WaiterKey, mailbox: &Arc<Mailbox>) {
        let waiter = Waiter {
            mailbox: Arc::clone(mailbox),
            rank: None,
            notified: None,
            pass_ends_at: None,
            is_unknown: true,
            queried_at: None,
        };
        let mut rooms = self.rooms.lock();
        rooms
            .entry(event_id)
            .or_default()
            .people
            .insert(key, waiter);
    }

    /// Unsubscribes a connection from a room.
    pub(super) fn exit(&self, event_id: EventId, key: WaiterKey) {
        let mut rooms = self.rooms.lock();
        if let Some(waiters) = rooms.get_mut(&event_id) {
            waiters.people.remove(&key);
            if waiters.people.is_empty() {
                rooms.remove(&event_id);
            }
        }
    }

    /// Unsubscribes all connections of a user from a room.
    pub(super) fn dismiss(&self, event_id: EventId, user: UserId) {
        let mut rooms = self.rooms.lock();
        if let Some(waiters) = rooms.get_mut(&event_id) {
            let connections = (user, 0)..=(user, u64::MAX);
            let dismissed = waiters.people.extract_if(connections, |_, _| true);
            dismissed.for_each(drop);
        }
    }

    /// The rooms that have users on this node. An event without a joinable room is left out, even if a client claims to wait for it.
    pub(super) fn events(&self) -> Vec<EventId> {
        let events: Vec<EventId> = self.rooms.lock().keys().copied().collect();
        events
            .into_iter()
            .filter(|event_id| self.has_room(*event_id))
            .collect()
    }

    /// The users whose entries must be read from the partition, up to a limit: those whose rank exists but is unknown here, the newly
    /// admitted, and periodically those whose pass may have ended.
    pub(super) fn due_for_lookup(
        &self,
        event_id: EventId,
        room: &RoomView,
        now: Instant,
        limit: usize,
    ) -> Vec<UserId> {
        let mut rooms = self.rooms.lock();
        let Some(waiters) = rooms.get_mut(&event_id) else {
            return Vec::new();
        };
        let mut users = Vec::new();
        for ((user, _), waiter) in &mut waiters.people {
            if users.len() >= limit {
                break;
            }
            if waiter.may_have_changed(room, now) {
                waiter.queried_at = Some(now);
                if users.last() != Some(user) {
                    users.push(*user);
                }
            }
        }
        users
    }

    /// Records the partition's answers, and notifies the users whose status changed. A user who is no longer waiting or admitted is
    /// notified and leaves the lobby.
    pub(super) fn update_places(
        &self,
        event_id: EventId,
        signer: &TicketSigner,
        room: &RoomView,
        answers: impl Iterator<Item = (UserId, Option<PlaceView>)>,
    ) {
        let mut rooms = self.rooms.lock();
        let Some(waiters) = rooms.get_mut(&event_id) else {
            return;
        };
        for (user, place) in answers {
            // A replica that is a little behind may not know of the entry yet.
            let Some(place) = place else {
                continue;
            };
            let connections = (user, 0)..=(user, u64::MAX);
            let is_active = matches!(
                place.standing,
                EntryStatus::Waiting | EntryStatus::Admitted { .. }
            );
            let finished = waiters.people.extract_if(connections, |_, waiter| {
                waiter.rank = place.rank;
                waiter.is_unknown = false;
                waiter.update(event_id, signer, user, &place, room);
                !is_active
            });
            finished.for_each(drop);
        }
        if waiters.people.is_empty() {
            rooms.remove(&event_id);
        }
    }

    /// Sends their positions to the waiting users whose update is due.
    pub(super) fn notify(&self, event_id: EventId, marker: &Marker, now: Instant) {
        let mut rooms = self.rooms.lock();
        let Some(waiters) = rooms.get_mut(&event_id) else {
            return;
        };
        let from = waiters.next.unwrap_or((UserId(uuid::Uuid::nil()), 0));
        let mut notified = 0;
        waiters.next = None;
        for (key, waiter) in waiters.people.range_mut(from..) {
            if notified >= UPDATES_PER_ROUND_MAX {
                waiters.next = Some(*key);
                break;
            }
            notified += usize::from(waiter.notify(event_id, marker, now));
        }
    }

    /// The number of waiting connections.
    #[cfg(test)]
    fn len(&self) -> usize {
        self.rooms
            .lock()
            .values()
            .map(|room| room.people.len())
            .sum()
    }
}

impl Waiter {
    /// Whether this user's state in the partition may have changed.
    fn may_have_changed(&self, room: &RoomView, now: Instant) -> bool {
        if self.notified.is_some_and(|(state, ..)| state == "admitted") {
            let pause = Duration::from_millis(PASS_CHECK_MS);
            return self
                .queried_at
                .is_none_or(|at| now.saturating_duration_since(at) >= pause);
        }
        let is_admitted = match self.rank {
            Some(rank) => rank < room.next_rank,
            None => room.phase == Phase::Open,
        };
        self.is_unknown || is_admitted
    }

    /// A guest who confirms an email address returns to a rank that counted as left.
    fn never_growing(&self, ahead: Option<u32>) -> Option<u32> {
        let before = self.notified.and_then(|(_, position, _)| position.ahead);
        ahead.map(|ahead| ahead.min(before.unwrap_or(ahead)))
    }

    fn update(
        &mut self,
        event_id: EventId,
        signer: &TicketSigner,
        user: UserId,
        place: &PlaceView,
        room: &RoomView,
    ) {
        let state = state_of(place, Some(room));
        let position = position(self.never_growing(place.ahead), Some(room));
        let pass_ends_at = match place.standing {
            EntryStatus::Admitted { expires_at } => Some(expires_at),
            _ => None,
        };
        if std::mem::replace(&mut self.pass_ends_at, pass_ends_at) == pass_ends_at
            && self
                .notified
                .is_some_and(|(notified, before, _)| notified == state && before == position)
        {
            return;
        }
        self.notified = Some((state, position, Instant::now()));
        let topic = event_topic(event_id.0);
        let message = match pass_of(signer, event_id, user, place) {
            Some(pass) => {
                self.mailbox.note_admission();
                message::topic("admitted", topic, &pass, None, None)
            }
            None => {
                let data = PositionData { state, position };
                message::topic("queue_position", topic, &data, None, None)
            }
        };
        self.mailbox.put(event_id, message);
    }

    /// Sends a waiting user's position, and returns whether there was an update.
    fn notify(&mut self, event_id: EventId, marker: &Marker, now: Instant) -> bool {
        let ahead = self.never_growing(self.rank.map(|rank| marker.ahead(rank)));
        let has_pass = self.notified.is_some_and(|(state, ..)| state == "admitted");
        let is_admitted = self.rank.is_some_and(|rank| rank < marker.room.next_rank);
        if self.is_unknown || has_pass || is_admitted {
            return false;
        }
        let state = waiting_state(Some(&marker.room), self.rank);
        let position = position(ahead, Some(&marker.room));
        if let Some((notified, before, at)) = self.notified {
            let wait_ms = match ahead {
                Some(ahead) if ahead < NEAR_RANKS => UPDATE_NEAR_MS,
                Some(ahead) if ahead < MIDDLE_RANKS => UPDATE_MIDDLE_MS,
                _ => UPDATE_FAR_MS,
            };
            let is_early = now.saturating_duration_since(at) < Duration::from_millis(wait_ms);
            let moved = (before.ahead, before.estimate_s) != (position.ahead, position.estimate_s);
            if notified == state && (is_early || !moved) {
                return false;
            }
        }
        self.notified = Some((state, position, now));
        let data = PositionData { state, position };
        let topic = event_topic(event_id.0);
        let message = message::topic("queue_position", topic, &data, None, None);
        self.mailbox.put(event_id, message);
        true
    }
}

#[cfg(test)]
mod tests {
    use app_rules::ticketing::waiting_room::Counts;
    use serde_json::Value;
    use uuid::Uuid;

    use super::*;

    const EVENT: EventId = EventId(Uuid::from_u128(1));
    const ANNA: UserId = UserId(Uuid::from_u128(10));

    fn marker(next_rank: u32) -> Marker {
        let room = RoomView {
            event_id: EVENT,
            phase: Phase::Open,
            is_paused: false,
            opens_at: Timestamp::ZERO,
            rate_per_minute: 60,
            pass_ms: 1_000,
            oversubscription_percent: 100,
            entries_max: 10_000,
            seats_per_pass: 1,
            unsold: 10_000,
            entries: 5_000,
            early: 0,
            waiting: 5_000 - next_rank,
            next_rank,
            passes_open: 0,
            passes_open_max: 10_000,
            counts: Counts::default(),
            admitted_last_minute: None,
            commitment: [0; 32],
            list_digest: [0; 32],
            entropy: None,
            revealed: None,
        };
        Marker {
            room,
            gone: Vec::new(),
        }
    }

    fn waiting(rank: u32, next_rank: u32) -> PlaceView {
        PlaceView {
            number: rank,
            pseudonym: [0; 16],
            rank: Some(rank),
            standing: EntryStatus::Waiting,
            ahead: Some(rank - next_rank),
        }
    }

    fn read(mailbox: &Mailbox) -> Option<Value> {
        let message = mailbox.take()?;
        Some(serde_json::from_slice(&message).expect("JSON"))
    }

    #[test]
    fn a_waiter_is_notified_of_their_position_their_pass_and_its_end() {
        let lobby = Lobby::default();
        let signer = TicketSigner::new(&[7; 32]);
        let mailbox = Arc::new(Mailbox::default());
        lobby.enter(EVENT, (ANNA, 1), &mailbox);
        let start = marker(0);
        let query_room = |marker: &Marker, now| lobby.due_for_lookup(EVENT, &marker.room, now, 10);
        assert_eq!(query_room(&start, Instant::now()), [ANNA]);
        let answer = [(ANNA, Some(waiting(9, 0)))];
        lobby.update_places(EVENT, &signer, &start.room, answer.into_iter());
        let notified = read(&mailbox).expect("a position");
        assert_eq!(notified["type"], "queue_position");
        assert_eq!(notified["data"]["position"], 10);
        assert_eq!(notified["data"]["estimate_s"], 10);
        assert!(query_room(&start, Instant::now()).is_empty());

        let now = Instant::now() + Duration::from_secs(60);
        lobby.notify(EVENT, &marker(4), now);
        assert_eq!(read(&mailbox).expect("nearer")["data"]["ahead"], 5);
        lobby.notify(EVENT, &marker(4), now + Duration::from_secs(60));
        assert_eq!(read(&mailbox), None, "nothing new");

        let served = marker(10);
        lobby.notify(EVENT, &served, now + Duration::from_secs(61));
        assert_eq!(read(&mailbox), None, "the partition is asked first");
        assert!(!mailbox.take_admission());
        assert_eq!(query_room(&served, now), [ANNA]);
        let mut place = waiting(9, 0);
        place.ahead = None;
        place.standing = EntryStatus::Admitted {
            expires_at: Timestamp::from_millis(5),
        };
        let answer = [(ANNA, Some(place.clone()))];
        lobby.update_places(EVENT, &signer, &served.room, answer.into_iter());
        let notified = read(&mailbox).expect("a pass");
        assert!(mailbox.take_admission() && !mailbox.take_admission());
        assert_eq!(notified["type"], "admitted");
        assert!(notified["data"]["pass"].is_string());
        assert!(query_room(&served, now).is_empty());
        let later = now + Duration::from_millis(PASS_CHECK_MS);
        assert_eq!(query_room(&served, later), [ANNA], "the pass may be over");

        place.standing = EntryStatus::Bought;
        let answer = [(ANNA, Some(place))];
        lobby.update_places(EVENT, &signer, &served.room, answer.into_iter());
        assert_eq!(read(&mailbox).expect("the end")["data"]["state"], "bought");
        assert_eq!(lobby.len(), 0);
    }

    #[test]
    fn clients_cannot_make_the_gateway_poll_nonexistent_rooms() {
        let lobby = Lobby::default();
        let mailbox = Arc::new(Mailbox::default());
        lobby.enter(EVENT, (ANNA, 1), &mailbox);
        assert!(lobby.events().is_empty());
        lobby.note_room(EVENT);
        assert_eq!(lobby.events(), [EVENT]);
        lobby.dismiss(EVENT, ANNA);
        assert_eq!(lobby.len(), 0);
    }

    #[test]
    fn a_round_notifies_a_bounded_number_of_waiters_and_the_next_continues() {
        let lobby = Lobby::default();
        let signer = TicketSigner::new(&[7; 32]);
        let people = UPDATES_PER_ROUND_MAX + 100;
        let mailboxes: Vec<_> = (0..people).map(|_| Arc::new(Mailbox::default())).collect();
        let start = marker(0);
        let user = |number: usize| UserId(Uuid::from_u128(100 + number as u128));
        for (number, mailbox) in mailboxes.iter().enumerate() {
            lobby.enter(EVENT, (user(number), 1), mailbox);
            let answer = [(user(number), Some(waiting(4_999, 0)))];
            lobby.update_places(EVENT, &signer, &start.room, answer.into_iter());
            assert!(read(mailbox).is_some());
        }
        let now = Instant::now() + Duration::from_secs(600);
        let notified = || mailboxes.iter().filter(|mailbox| mailbox.take().is_some());
        lobby.notify(EVENT, &marker(10), now);
        assert_eq!(notified().count(), UPDATES_PER_ROUND_MAX);
        lobby.notify(EVENT, &marker(10), now);
        assert_eq!(notified().count(), 100);
    }
}
