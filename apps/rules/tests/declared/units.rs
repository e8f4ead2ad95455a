//! A stored log with two deployed modules gives the same fuel, state hash and snapshot in every build.
//!
//! The log and the figures below must never change: a log outlives a build, and its interpreter. The log was recorded once, with
//! `record`, which a new feature level can use to add a log of its own.

use std::sync::Arc;

use app_rules::auctions::auction::Actor;
use app_rules::units::{self, Action, Address, Call, Called, ChangeRequest, Role};
use app_rules::{Command, LEVEL_UNITS, Named, Reply, Unit, domains};
use grid_core::relay::messages::{MessageBatch, Receipt};
use grid_core::{
    CommandRecord, Delivery, Entry, IdempotencyKey, Outcome, PartitionId, PartitionState,
    SlotLayout, Space as _, Timestamp, codec,
};
use serde_json::{Value, json};
use test_support::modules::{PARKING_1, PARKING_2};
use uuid::Uuid;

const LOG: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/declared/units.log.zst");
const FUEL: [u64; 11] = [
    41_481, 41_481, 71_747, 74_439, 22_674, 23_202, 368_047, 78_058, 86_582, 72_748, 71_747,
];
const STATE_HASH: &str = "86d7fa45c10c0fff0a887f4c667619a733685301cb5420be3f243a67184f108f";
const SNAPSHOT_DIGEST: &str = "ebade2cdfcdabb98829e26ad32a657feb29ec8df451c1250a3621d7729370040";
const PARTITION: PartitionId = PartitionId(0);

/// A grid of one partition that keeps its log.
struct Recorder {
    state: PartitionState<Unit>,
    log: Vec<Vec<u8>>,
    now_ms: u64,
}

fn called(outcome: Outcome<Reply>) -> Option<Called> {
    match outcome {
        Outcome::Reply {
            reply: Reply::Domain(Named(Ok(domains::Done::Units(units::Reply::Called(called))))),
            ..
        } => Some(called),
        _ => None,
    }
}

fn layout() -> SlotLayout {
    SlotLayout::new(1).expect("in range")
}

fn change(expected_epoch: u64, action: Action) -> units::Command {
    let (unit, home_keys) = ("parking".to_owned(), units::home_keys(layout()));
    units::Command::Change(Box::new(ChangeRequest {
        unit,
        home_keys,
        expected_epoch,
        action,
        by: Uuid::nil(),
    }))
}

fn deployment(module: &[u8]) -> Action {
    let (mut release, _) = units::module::prepare(module).expect("a unit");
    release
        .webhooks
        .insert("full".to_owned(), "https://example.com/".to_owned());
    Action::Deploy(Arc::new(release))
}

fn call(garage: &str, name: &str, input: &Value) -> units::Command {
    units::Command::Call(Call {
        to: Address::new("parking", "garage", garage).expect("valid"),
        name: name.to_owned(),
        input: input.to_string(),
        caller: Some(Uuid::from_u128(1)),
        roles: Role::ALL.into_iter().collect(),
        own_roles: Vec::new(),
        claims: String::new(),
        is_service: false,
    })
}

fn wrapped(command: units::Command) -> Command {
    Command::Domain(Named(domains::Issued {
        by: Actor::NOBODY,
        command: command.into(),
    }))
}

impl Recorder {
    fn new() -> Self {
        Self {
            state: PartitionState::new(PARTITION),
            log: Vec::new(),
            now_ms: 1_800_000_000_000,
        }
    }

    fn append(
        &mut self,
        command: Option<(u128, units::Command)>,
        deliveries: Vec<Delivery>,
    ) -> Option<Called> {
        self.now_ms += 1;
        let index = self.log.len() as u64 + 1;
        let mut entry = Entry::tick(Timestamp::from_millis(self.now_ms), index.into())
            .with_deliveries(deliveries);
        entry.rules = LEVEL_UNITS;
        let command = command.map(|(key, command)| {
            (
                IdempotencyKey(key),
                codec::encode(&wrapped(command)).expect("plain"),
            )
        });
        entry
            .commands
            .extend(command.iter().map(|(key, body)| CommandRecord {
                key: *key,
                fingerprint: 0,
                body,
            }));
        let bytes = entry.encode().expect("plain");
        let mut applied = self.state.apply(index, &bytes).expect("well-formed");
        self.log.push(bytes);
        applied.outcomes.pop().and_then(called)
    }

    /// Applies a command, then delivers the messages that it causes. Returns a call's output.
    fn run(&mut self, command: units::Command) -> Value {
        let called = self.append(Some((self.log.len() as u128, command)), Vec::new());
        while self.state.post().messages().waiting() > 0 {
            let queues = self.state.post().messages();
            let (after, messages) = (
                queues.acknowledged(PARTITION).mark,
                queues.after(0, usize::MAX).cloned().collect(),
            );
            self.append(
                None,
                vec![Delivery::Parcel(MessageBatch {
                    from: PARTITION,
                    after,
                    letters: messages,
                })],
            );
            let mark = self.state.post().messages().taken(PARTITION).mark;
            let receipt = Receipt {
                by: PARTITION,
                layout: layout(),
                mark,
                answers: 0,
                is_present: false,
            };
            self.append(None, vec![Delivery::Receipt(receipt)]);
        }
        match called.map(|called| called.outcome) {
            Some(units::Outcome::Done(output)) => {
                serde_json::from_str(output.as_str()).expect("JSON")
            }
            _ => Value::Null,
        }
    }
}

fn record() -> Vec<Vec<u8>> {
    let mut grid = Recorder::new();
    grid.run(change(0, deployment(PARKING_1)));
    for garage in ["north", "south"] {
        grid.run(call(
            garage,
            "open",
            &json!({"name": "Süd \"1\"", "spaces": 2, "hold_seconds": 60}),
        ));
    }
    let held = grid.run(call("north", "hold", &json!({"plate": "B 1"})));
    for plate in [
        json!("B 2"),
        json!("B 3"),
        json!(1.5e300),
        json!("x".repeat(15_000)),
    ] {
        grid.run(call("north", "hold", &json!({"plate": plate})));
    }
    grid.run(change(1, deployment(PARKING_2)));
    grid.run(call("north", "confirm", &held));
    grid.run(call(
        "north",
        "transfer",
        &json!({"reservation_id": held["reservation_id"], "to": "south"}),
    ));
    grid.now_ms += 60_000;
    grid.run(change(2, Action::Rollback));
    grid.run(call("south", "release", &held));
    grid.run(call("north", "hold", &json!({"plate": "B 4"})));
    grid.log
}

/// Returns the fuel of each call, the state hash and the snapshot's digest. The state is restored from a snapshot halfway.
fn replay(log: &[Vec<u8>]) -> (Vec<u64>, String, String) {
    let (mut state, mut fuel) = (PartitionState::<Unit>::new(PARTITION), Vec::new());
    for (index, entry) in (1..).zip(log) {
        let applied = state.apply(index, entry).expect("well-formed");
        fuel.extend(
            applied
                .outcomes
                .into_iter()
                .filter_map(called)
                .map(|called| called.fuel),
        );
        if index as usize == log.len() / 2 {
            state = crate::declared::test_grid::restored(&state);
        }
    }
    state.check_invariants().expect("all hold");
    (
        fuel,
        state.hash().to_string(),
        state.view().digest().expect("encodes").to_string(),
    )
}

#[test]
fn the_stored_log_gives_the_pinned_fuel_and_hashes() {
    if std::env::var_os("RECORD_UNITS_LOG").is_some() {
        let log = codec::encode(&record()).expect("plain");
        std::fs::write(LOG, zstd::encode_all(&log[..], 19).expect("compressed")).expect("written");
    }
    let stored = zstd::decode_all(&std::fs::read(LOG).expect("stored")[..]).expect("compressed");
    let log: Vec<Vec<u8>> = codec::decode(&stored).expect("a log");
    assert_eq!(
        replay(&log),
        (
            FUEL.to_vec(),
            STATE_HASH.to_owned(),
            SNAPSHOT_DIGEST.to_owned()
        )
    );
}

/// Replays the log of a running grid, in which an empty entry stands for one of Raft's.
fn hash_after(compressed_log: &[u8]) -> String {
    let stored = zstd::decode_all(compressed_log).expect("compressed");
    let log: Vec<Vec<u8>> = codec::decode(&stored).expect("a log");
    let mut state = PartitionState::<Unit>::new(PARTITION);
    for (index, entry) in (0..).zip(&log) {
        if entry.is_empty() {
            state.apply_blank(index).expect("in order");
        } else {
            let _ = state.apply(index, entry).expect("well-formed");
        }
    }
    state.check_invariants().expect("all hold");
    state.hash().to_string()
}

/// That grid deployed and upgraded modules of both interfaces beside the applications. The hash is from its own snapshot.
#[test]
fn the_log_of_release_d99df7a_gives_that_releases_hash() {
    assert_eq!(
        hash_after(include_bytes!("d99df7a.log.zst")),
        "59d72676f244f3217b886eebc4a49b0efca86e7a86e62ccdbb7021b1b352cf83"
    );
}

/// Release 1.0.0. That grid also had waiting rooms in every phase, a checkout queue and leases. The hash is from its own log archive.
#[test]
fn the_log_of_release_0fade53_gives_that_releases_hash() {
    assert_eq!(
        hash_after(include_bytes!("0fade53.log.zst")),
        "86a8a4557affa7e10fc2d198bead795c1443ddcf5988304a4596d6c019da7fd8"
    );
}

#[test]
fn a_rejection_for_a_missing_unit_is_not_cached_but_a_result_is() {
    let mut grid = Recorder::new();
    let open = || {
        Some((
            u128::MAX,
            call(
                "north",
                "open",
                &json!({"name": "", "spaces": 2, "hold_seconds": 60}),
            ),
        ))
    };
    let early = grid.append(open(), Vec::new()).expect("a call");
    assert!(matches!(early.outcome, units::Outcome::Unknown(_)));
    grid.run(change(0, deployment(PARKING_1)));
    let first = grid.append(open(), Vec::new()).expect("a call");
    assert!(matches!(first.outcome, units::Outcome::Done(_)));
    // A second run would need other fuel, because it would read the stored state.
    assert_eq!(grid.append(open(), Vec::new()), Some(first));
}

#[test]
fn a_grid_at_the_previous_feature_level_knows_no_units() {
    let deploy = wrapped(change(0, Action::Remove));
    assert!(Unit::is_known(LEVEL_UNITS, &deploy) && !Unit::is_known(LEVEL_UNITS - 1, &deploy));
}
