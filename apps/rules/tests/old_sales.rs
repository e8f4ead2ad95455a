//! On-sales and waiting rooms produce the same log, changes and slots as in the first released build.
//!
//! The hashes below were recorded with that build, at feature level 4. They must never change: what it stored is
//! opened by every later one.

use std::fmt::Write as _;

use app_rules::auctions::auction::Actor;
use app_rules::ticketing::box_office::{self, NewEvent, Row, RowSeats, Section};
use app_rules::ticketing::waiting_room::{self, NewRoom, SecretChoice};
use app_rules::{Command, Currency, EventId, HoldId, Reply, Unit, UserId};
use grid_core::{
    CommandRecord, Entry, IdempotencyKey, Outcome, PartitionId, PartitionState, Timestamp, codec,
};
use sha2::{Digest, Sha256};
use uuid::Uuid;

const EVENT: EventId = EventId(Uuid::from_u128(0xe));
const HOST: UserId = UserId(Uuid::from_u128(0xff));
/// The feature level of the recorded entries.
const OLD_LEVEL: u16 = 4;

/// A partition, with hashes of its log and of its replies and changes.
struct Replay {
    state: PartitionState<Unit>,
    index: u64,
    now_ms: u64,
    log: Sha256,
    outputs: Sha256,
    changes: usize,
}

impl Replay {
    /// Applies a command, or a tick for `None`.
    fn step(&mut self, after_ms: u64, command: Option<Command>) -> Option<Reply> {
        self.index += 1;
        self.now_ms += after_ms;
        let now = Timestamp::from_millis(self.now_ms);
        let body = command.map(|command| codec::encode(&command).expect("encodes"));
        let mut entry = Entry::tick(now, self.index.into());
        entry.rules = OLD_LEVEL;
        entry
            .commands
            .extend(body.as_deref().map(|body| CommandRecord {
                key: IdempotencyKey(self.index.into()),
                fingerprint: 0,
                body,
            }));
        let bytes = entry.encode().expect("encodes");
        self.log.update(&bytes);
        let applied = self.state.apply(self.index, &bytes).expect("well-formed");
        for change in &applied.batch.changes {
            self.outputs.update(codec::encode(change).expect("encodes"));
            self.changes += 1;
        }
        applied
            .outcomes
            .into_iter()
            .find_map(|outcome| match outcome {
                Outcome::Reply { reply, .. } => {
                    self.outputs.update(codec::encode(&reply).expect("encodes"));
                    Some(reply)
                }
                _ => None,
            })
    }

    fn box_office(&mut self, command: box_office::Command) -> Option<HoldId> {
        match self.step(10, Some(Command::BoxOffice(command))) {
            Some(Reply::BoxOffice(Ok(box_office::Reply::Held { hold_id, .. }))) => Some(hold_id),
            _ => None,
        }
    }

    fn room(&mut self, command: waiting_room::Command) {
        self.step(10, Some(Command::WaitingRoom(command)));
    }
}

fn event() -> NewEvent {
    let row = |name: &str, seats| Row {
        name: name.to_owned(),
        seats,
    };
    let labels = ["1", "2a", "Ü"].map(str::to_owned).to_vec();
    NewEvent {
        event_id: EVENT,
        name: "The big night".to_owned(),
        artist: "Everybody".to_owned(),
        venue: "Arena".to_owned(),
        starts_at: Timestamp::from_millis(900_000),
        on_sale_at: Timestamp::from_millis(2_000),
        currency: Currency::from_code("EUR").expect("known"),
        max_seats_per_buyer: 4,
        hold_ms: 5_000,
        sections: vec![Section {
            name: "Floor".to_owned(),
            price: 4_500,
            rows: vec![
                row("A", RowSeats::Count(6)),
                row("B", RowSeats::Labels(labels)),
            ],
        }],
    }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().fold(String::new(), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    })
}

#[test]
fn sales_and_waiting_rooms_of_the_first_release_are_the_same_bytes() {
    let mut replay = Replay {
        state: PartitionState::new(PartitionId(0)),
        index: 0,
        now_ms: 1_000,
        log: Sha256::new(),
        outputs: Sha256::new(),
        changes: 0,
    };
    let (host, event_id) = (HOST, EVENT);
    let event = Box::new(event());
    replay.box_office(box_office::Command::CreateEvent { host, event });
    let by = Actor::new(HOST, false);
    let room = NewRoom {
        event_id,
        opens_at: None,
        rate_per_minute: 60_000,
        pass_ms: 60_000,
        oversubscription_percent: 200,
        entries_max: 100,
        secret: SecretChoice::Kept([5; 32]),
        salt: [6; 32],
    };
    replay.room(waiting_room::Command::Create {
        by,
        room: Box::new(room),
    });
    let people = [1, 2, 3, 4].map(|number| UserId(Uuid::from_u128(number)));
    for user in people {
        replay.room(waiting_room::Command::Join { event_id, user });
    }
    let user = people[3];
    replay.room(waiting_room::Command::Leave { event_id, user });
    // The on-sale starts, the room opens, and the waiting users are admitted.
    for _ in 0..8 {
        replay.step(500, None);
    }
    let hold = |buyer, quantity| box_office::Command::HoldBestAvailable {
        event_id,
        buyer,
        section: None,
        quantity,
    };
    let [anna, ben, clara, _] = people;
    let bought = replay.box_office(hold(anna, 2)).expect("held");
    replay.box_office(box_office::Command::Confirm {
        event_id,
        hold_id: bought,
        buyer: anna,
        payment_reference: "card-4711".to_owned(),
    });
    let released = replay.box_office(hold(ben, 3)).expect("held");
    replay.box_office(box_office::Command::Release {
        event_id,
        hold_id: released,
        buyer: ben,
    });
    let seats = vec!["Floor-B-Ü".to_owned()];
    replay.box_office(box_office::Command::HoldSeats {
        event_id,
        buyer: clara,
        seats,
    });
    replay.box_office(hold(people[3], 1));
    // One hold expires, and a new one stays open.
    replay.step(6_000, None);
    replay.box_office(hold(ben, 1)).expect("held");
    let found = [
        replay.changes.to_string(),
        hex(&replay.log.finalize()[..8]),
        hex(&replay.outputs.finalize()[..8]),
        replay.state.hash().to_string(),
        replay.state.view().digest().expect("encodes").to_string(),
    ];
    let recorded = [
        "18",
        "4a8656896dadafe2",
        "20fce9a9d934036f",
        "8d2adaf7c5fcd73ea1b6100bd20d0704bfdd1120c09e80e1e2db7d454f78f6d8",
        "519d96f66ff1e9acf98cd536a5a791562689c11cd003feb3d811673edbe0fe18",
    ];
    assert_eq!(found, recorded, "changes, log, outputs, hash, digest");
}
