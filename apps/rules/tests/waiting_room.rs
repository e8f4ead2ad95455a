//! Random histories of one waiting room against a naive model: a list that is sorted once, and linear scans.
//!
//! After every step: who is admitted, how many are ahead of whom, and the counts are the model's; the invariants
//! hold; a copy restored from a snapshot agrees. The lottery is worked out from what is published alone.

use app_rules::auctions::auction::Actor;
use app_rules::ticketing::box_office::{self, NewEvent, Row, RowSeats, Section};
use app_rules::ticketing::waiting_room::{
    self, ADMISSION_INTERVAL_MS, Answer, EntryStatus, Marker, NewRoom, OrderRow, Phase, PlaceView,
    Query, Rejection, Reply, RoomView, SecretChoice, lottery,
};
use app_rules::{Change, Command, Currency, EventId, Unit, UserId};
use grid_core::snapshot::Restore;
use grid_core::{
    CodecError, CommandRecord, Entry, IdempotencyKey, Outcome, PartitionId, PartitionState,
    Space as _, SpaceView as _, Timestamp, codec,
};
use proptest::prelude::*;
use uuid::Uuid;

const EVENT: EventId = EventId(Uuid::from_u128(0xe));
const HOST: UserId = UserId(Uuid::from_u128(0xff));
const SECRET: lottery::Secret = [5; 32];
const OPENS_AT_MS: u64 = 1_000;
const PASS_MS: u64 = 3_000;
const SEATS: u32 = 12;
const ENTRIES: u32 = 30;

#[derive(Clone, Debug)]
enum Step {
    Join(u8),
    Leave(u8),
    /// Holds one seat and pays for it.
    Buy(u8),
    Wait(u64),
    Pause,
    Resume,
    Rate(u32),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        8 => (0u8..16).prop_map(Step::Join),
        2 => (0u8..16).prop_map(Step::Leave),
        3 => (0u8..16).prop_map(Step::Buy),
        8 => (1u64..700).prop_map(Step::Wait),
        1 => Just(Step::Pause),
        2 => Just(Step::Resume),
        1 => (30u32..3_000).prop_map(Step::Rate),
    ];
    prop::collection::vec(step, 1..80)
}

fn user(number: u8) -> UserId {
    UserId(Uuid::from_u128(0x100 + u128::from(number)))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Status {
    Waiting,
    Left,
    Admitted(u64),
    PassEnded,
}

/// The room as a list.
#[derive(Default)]
struct Model {
    /// In the order of joining.
    entries: Vec<(UserId, Status)>,
    /// Numbers in the order of admission, once open.
    queue: Option<Vec<usize>>,
}

impl Model {
    fn newest(&self, user: UserId) -> Option<usize> {
        self.entries.iter().rposition(|entry| entry.0 == user)
    }

    fn status(&self, user: UserId) -> Option<Status> {
        self.newest(user).map(|number| self.entries[number].1)
    }

    fn join(&mut self, user: UserId) {
        if matches!(
            self.status(user),
            Some(Status::Waiting | Status::Admitted(_))
        ) {
            return;
        }
        self.entries.push((user, Status::Waiting));
        if let Some(queue) = &mut self.queue {
            queue.push(self.entries.len() - 1);
        }
    }

    fn ahead(&self, user: UserId) -> Option<u32> {
        let number = self.newest(user)?;
        let before = self.queue.as_ref()?.iter().take_while(|at| **at != number);
        let waits = |at: &&usize| self.entries[**at].1 == Status::Waiting;
        (self.entries[number].1 == Status::Waiting).then(|| before.filter(waits).count() as u32)
    }

    /// Follows an automatic admission: exactly the first waiting entries are admitted.
    fn admit(&mut self, passes: u32, until_ms: u64) {
        let queue = self.queue.clone().unwrap_or_default();
        let mut left = passes;
        for number in queue {
            if left > 0 && self.entries[number].1 == Status::Waiting {
                self.entries[number].1 = Status::Admitted(until_ms);
                left -= 1;
            }
        }
        assert_eq!(left, 0, "more are admitted than wait");
    }

    fn open_passes(&self) -> u32 {
        let open = |entry: &&(UserId, Status)| matches!(entry.1, Status::Admitted(_));
        self.entries.iter().filter(open).count() as u32
    }
}

struct Driver {
    state: PartitionState<Unit>,
    now_ms: u64,
    model: Model,
    sold: u32,
    last_batch_ms: Option<u64>,
}

impl Driver {
    fn new() -> Self {
        let mut driver = Self {
            state: PartitionState::new(PartitionId(0)),
            now_ms: 0,
            model: Model::default(),
            sold: 0,
            last_batch_ms: None,
        };
        let event = NewEvent {
            event_id: EVENT,
            name: "gig".to_owned(),
            artist: String::new(),
            venue: String::new(),
            starts_at: Timestamp::from_millis(1_000_000),
            on_sale_at: Timestamp::from_millis(OPENS_AT_MS),
            currency: Currency::from_code("EUR").expect("known"),
            max_seats_per_buyer: 2,
            hold_ms: 1_000,
            sections: vec![Section {
                name: "A".to_owned(),
                price: 1,
                rows: vec![Row {
                    name: "R".to_owned(),
                    seats: RowSeats::Count(SEATS),
                }],
            }],
        };
        driver.apply(Some(Command::BoxOffice(box_office::Command::CreateEvent {
            host: HOST,
            event: Box::new(event),
        })));
        let created = driver.room(waiting_room::Command::Create {
            by: host(),
            room: Box::new(NewRoom {
                event_id: EVENT,
                opens_at: None,
                rate_per_minute: 600,
                pass_ms: PASS_MS,
                oversubscription_percent: 150,
                entries_max: ENTRIES,
                secret: SecretChoice::Kept(SECRET),
                salt: [6; 32],
            }),
        });
        assert!(created.is_ok(), "{created:?}");
        driver
    }

    /// Applies an entry, and updates the model from the room's change events.
    fn apply(&mut self, command: Option<Command>) -> Option<app_rules::Reply> {
        let index = self.state.applied_index() + 1;
        let body = command.map(|command| codec::encode(&command).expect("encodes"));
        let mut entry = Entry::tick(Timestamp::from_millis(self.now_ms), u128::from(index));
        entry.rules = Unit::RULES;
        entry
            .commands
            .extend(body.as_deref().map(|body| CommandRecord {
                key: IdempotencyKey(u128::from(index)),
                fingerprint: 0,
                body,
            }));
        let applied = self
            .state
            .apply(index, &entry.encode().expect("encodes"))
            .expect("well-formed");
        for change in &applied.batch.changes {
            if let Change::WaitingRoom(change) = change {
                self.update_model(change);
            }
        }
        applied
            .outcomes
            .into_iter()
            .next()
            .map(|outcome| match outcome {
                Outcome::Reply { reply, .. } => reply,
                other => panic!("a well-formed command: {other:?}"),
            })
    }

    fn update_model(&mut self, change: &waiting_room::Change) {
        use waiting_room::Change as RoomChange;
        match change {
            RoomChange::Opened { secret, seed, .. } => {
                assert_eq!(*secret, SECRET);
                self.draw(seed);
            }
            RoomChange::Admitted {
                passes, expires_at, ..
            } => {
                let at_ms = expires_at.as_millis() - PASS_MS;
                assert_eq!(at_ms, self.now_ms);
                assert!(
                    self.last_batch_ms
                        .is_none_or(|last| at_ms >= last + ADMISSION_INTERVAL_MS)
                );
                self.last_batch_ms = Some(at_ms);
                self.model.admit(*passes, expires_at.as_millis());
                // 150 % of what is unsold, two seats a pass, rounded up.
                let limit = ((SEATS - self.sold) * 150).div_ceil(200);
                assert!(self.model.open_passes() <= limit, "over {limit} passes");
            }
            RoomChange::PassesRenewed { expires_at, .. } => {
                assert_eq!(self.sold, SEATS, "only passes that cannot buy are renewed");
                for (_, status) in &mut self.model.entries {
                    if let Status::Admitted(until) = status {
                        *until = expires_at.as_millis();
                    }
                }
            }
            RoomChange::PassesExpired { numbers, .. } => {
                for number in numbers {
                    let status = &mut self.model.entries[*number as usize].1;
                    assert!(matches!(status, Status::Admitted(until) if *until <= self.now_ms));
                    *status = Status::PassEnded;
                }
            }
            _ => {}
        }
    }

    /// Computes the order from the published list and seed, as an outside auditor would.
    fn draw(&mut self, seed: &lottery::Digest) {
        let mut scored: Vec<_> = (0..self.model.entries.len())
            .map(|number| (lottery::score(seed, number as u32), number))
            .collect();
        scored.sort_unstable();
        self.model.queue = Some(scored.into_iter().map(|(_, number)| number).collect());
    }

    fn room(&mut self, command: waiting_room::Command) -> Result<Reply, Rejection> {
        match self.apply(Some(Command::WaitingRoom(command))) {
            Some(app_rules::Reply::WaitingRoom(reply)) => reply,
            other => panic!("a reply of the room: {other:?}"),
        }
    }

    fn query(&self, query: Query) -> Answer {
        let query = app_rules::Query::WaitingRoom(query);
        match self.state.space().query(&query) {
            app_rules::Answer::WaitingRoom(answer) => answer,
            other => panic!("an answer of the room: {other:?}"),
        }
    }

    fn place(&self, user: UserId) -> Option<PlaceView> {
        let query = Query::Places {
            event_id: EVENT,
            users: vec![user],
        };
        match self.query(query) {
            Answer::Places(Some((_, mut places))) => places.pop().expect("one user"),
            other => panic!("places: {other:?}"),
        }
    }

    fn marker(&self) -> Marker {
        match self.query(Query::Marker { event_id: EVENT }) {
            Answer::Marker(Some(marker)) => *marker,
            other => panic!("a marker: {other:?}"),
        }
    }

    fn buy(&mut self, buyer: UserId) {
        let status = self.model.status(buyer);
        let hold = box_office::Command::HoldBestAvailable {
            event_id: EVENT,
            buyer,
            section: None,
            quantity: 1,
        };
        let reply = self.apply(Some(Command::BoxOffice(hold)));
        let Some(app_rules::Reply::BoxOffice(reply)) = reply else {
            panic!("a reply of the box office: {reply:?}");
        };
        // The entry may have ended passes; the model has followed.
        let is_admitted = matches!(status, Some(Status::Admitted(until)) if self.now_ms < until);
        let is_rejected = matches!(reply, Err(box_office::Rejection::WaitingRoomRequired));
        let is_opened_now = matches!(self.model.status(buyer), Some(Status::Admitted(_)));
        assert_eq!(is_rejected, !(is_admitted || is_opened_now), "{status:?}");
        if let Ok(box_office::Reply::Held { hold_id, .. }) = reply {
            let confirm = box_office::Command::Confirm {
                event_id: EVENT,
                hold_id,
                buyer,
                payment_reference: "paid".to_owned(),
            };
            let number = self.model.newest(buyer).expect("admitted");
            self.model.entries[number].1 = Status::PassEnded;
            self.sold += 1;
            self.apply(Some(Command::BoxOffice(confirm)));
        }
    }

    fn step(&mut self, step: &Step) {
        let event_id = EVENT;
        match *step {
            Step::Join(number) => {
                let user = user(number);
                // Fire due deadlines before the command.
                self.apply(None);
                let joins = self.model.entries.iter().filter(|entry| entry.0 == user);
                // The tests of origins cover the limit of joins.
                if joins.count() >= waiting_room::JOINS_PER_BUYER_MAX.into() {
                    return;
                }
                match self.room(waiting_room::Command::Join { event_id, user }) {
                    Ok(Reply::Joined(_)) => self.model.join(user),
                    Err(Rejection::RoomFull { .. }) => {
                        assert_eq!(self.model.entries.len(), ENTRIES as usize);
                    }
                    Err(Rejection::SoldOut) => assert_eq!(self.sold, SEATS),
                    other => panic!("not a reply to a join: {other:?}"),
                }
            }
            Step::Leave(number) => {
                let user = user(number);
                self.apply(None);
                let place = self.model.newest(user);
                let status = self.model.status(user);
                let left = self.room(waiting_room::Command::Leave { event_id, user });
                match (place, status) {
                    (Some(place), Some(Status::Waiting)) => {
                        assert_eq!(left, Ok(Reply::Left));
                        self.model.entries[place].1 = Status::Left;
                    }
                    (Some(place), Some(Status::Admitted(_))) => {
                        assert_eq!(left, Ok(Reply::Left));
                        self.model.entries[place].1 = Status::PassEnded;
                    }
                    _ => assert_eq!(left, Err(Rejection::NotInRoom)),
                }
            }
            Step::Buy(number) => {
                self.apply(None);
                self.buy(user(number));
            }
            Step::Wait(ms) => {
                self.now_ms += ms;
                self.apply(None);
            }
            Step::Pause => drop(self.room(waiting_room::Command::Pause {
                event_id,
                by: host(),
            })),
            Step::Resume => drop(self.room(waiting_room::Command::Resume {
                event_id,
                by: host(),
            })),
            Step::Rate(rate_per_minute) => drop(self.room(waiting_room::Command::SetRate {
                event_id,
                by: host(),
                rate_per_minute,
            })),
        }
    }

    /// Compares all visible state with the model.
    fn check(&self) -> Result<(), TestCaseError> {
        prop_assert_eq!(self.state.check_invariants(), Ok(()));
        let marker = self.marker();
        prop_assert_eq!(marker.room.entries as usize, self.model.entries.len());
        prop_assert_eq!(marker.room.passes_open, self.model.open_passes());
        for number in 0..16 {
            let user = user(number);
            let place = self.place(user);
            prop_assert_eq!(
                place.as_ref().map(|place| place.number as usize),
                self.model.newest(user)
            );
            let Some(place) = place else {
                continue;
            };
            prop_assert_eq!(place.ahead, self.model.ahead(user));
            let status = match place.standing {
                EntryStatus::Waiting => Status::Waiting,
                EntryStatus::Left => Status::Left,
                EntryStatus::Admitted { expires_at } => Status::Admitted(expires_at.as_millis()),
                _ => Status::PassEnded,
            };
            prop_assert_eq!(Some(status), self.model.status(user));
            if let (Some(rank), Some(ahead)) = (place.rank, place.ahead) {
                prop_assert!(
                    marker.ahead(rank) >= ahead,
                    "a position is never understated"
                );
            }
        }
        Ok(())
    }
}

fn host() -> Actor {
    Actor::new(HOST, false)
}

fn restored(state: &PartitionState<Unit>) -> PartitionState<Unit> {
    let mut restore: Restore<Unit> = Restore::default();
    let encoded = state.view().write_sections(|section| {
        restore.section(section).expect("sections of a view");
        Ok::<(), CodecError>(())
    });
    encoded.expect("the state can be encoded");
    restore.finish().expect("all sections were taken")
}

/// Releases stored the flag as a boolean, where a room now has an enum with newer fields.
#[test]
fn a_pause_is_stored_as_the_released_flag() {
    let (event_id, by) = (EVENT, host());
    let commands = [
        waiting_room::Command::Resume { event_id, by },
        waiting_room::Command::Pause { event_id, by },
    ];
    let [running, paused] = commands.map(|command| {
        let mut driver = Driver::new();
        driver.room(command).expect("the host may do this");
        let (view, mut stored) = (driver.state.space().view(), Vec::new());
        for slot in view.slots() {
            view.encode_slot(slot, &mut stored).expect("encodes");
        }
        stored
    });
    assert_eq!(running.len(), paused.len());
    let pairs = running.into_iter().zip(paused);
    let changed: (Vec<u8>, Vec<u8>) = pairs.filter(|(old, new)| old != new).unzip();
    let flag = |is_paused: bool| codec::encode(&is_paused).expect("encodes");
    assert_eq!(changed, (flag(false), flag(true)));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 60, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_waiting_room_matches_the_model(steps in steps()) {
        let mut driver = Driver::new();
        for step in &steps {
            driver.step(step);
            driver.check()?;
        }
        let copy = restored(&driver.state);
        prop_assert_eq!(copy.check_invariants(), Ok(()));
        prop_assert_eq!(copy.next_deadline(), driver.state.next_deadline());
        let digest = |state: &PartitionState<Unit>| state.view().digest().expect("encodes");
        prop_assert_eq!(digest(&copy), digest(&driver.state));
    }
}

/// An outside auditor's check, from the published list and the revealed lottery alone.
fn verify(room: &RoomView, rows: &[OrderRow]) -> bool {
    let (Some(entropy), Some(revealed)) = (&room.entropy, &room.revealed) else {
        return false;
    };
    let digest = rows.iter().fold(lottery::LIST_DIGEST_START, |digest, row| {
        lottery::append_to_digest(&digest, &row.pseudonym)
    });
    let seed = lottery::seed(&revealed.secret, entropy, &digest, EVENT.0);
    let ranks = lottery::order(&seed, room.early);
    let is_in_order = |(rank, number): (usize, &u32)| {
        rows.get(*number as usize)
            .is_some_and(|row| row.rank == Some(rank as u32))
    };
    lottery::commitment(&revealed.secret) == room.commitment
        && seed == revealed.seed
        && rows.len() == room.early as usize
        && ranks.iter().enumerate().all(is_in_order)
}

#[test]
fn an_auditor_can_verify_the_lottery_and_detects_tampering() {
    let mut driver = Driver::new();
    for number in 0..16 {
        driver.step(&Step::Join(number));
    }
    driver.step(&Step::Leave(3));
    let room = driver.marker().room;
    assert_eq!((room.phase, &room.revealed), (Phase::Gathering, &None));
    driver.step(&Step::Wait(OPENS_AT_MS));
    let query = Query::Order {
        event_id: EVENT,
        after: None,
        limit: 100,
    };
    let Answer::Order(Some(rows)) = driver.query(query) else {
        panic!("the order is published");
    };
    let now = driver.marker().room;
    assert_eq!(now.commitment, room.commitment);
    assert!(verify(&now, &rows));

    let mut swapped = rows.clone();
    let (first, second) = (swapped[0].rank, swapped[1].rank);
    (swapped[0].rank, swapped[1].rank) = (second, first);
    assert!(!verify(&now, &swapped), "two ranks are swapped");
    let mut renamed = rows.clone();
    renamed[5].pseudonym[0] ^= 1;
    assert!(!verify(&now, &renamed), "a pseudonym is altered");
    assert!(!verify(&now, &rows[..15]), "an entry is missing");
    let mut other = now.clone();
    other.entropy.as_mut().expect("sealed")[0] ^= 1;
    assert!(!verify(&other, &rows), "another entropy");
}
