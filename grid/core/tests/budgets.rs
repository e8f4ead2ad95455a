//! The work budget of an entry and the byte limits of idempotency records, over a space whose commands state their cost.

use grid_core::idempotency::{LARGE_REPLIES_BYTES_MAX, REPLIES_BYTES_MAX, SMALL_REPLY_BYTES_MAX};
use grid_core::snapshot::Restore;
use grid_core::work::ENTRY_STEPS_MAX;
use grid_core::{
    Applied, ApplyContext, CodecError, CommandRecord, Entry, IdempotencyKey, Outcome, PartitionId,
    PartitionState, Slot, Space, SpaceView, Timestamp, codec,
};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use uuid::Uuid;

const WITHOUT_BUDGETS: u16 = 1;
const WITH_BUDGETS: u16 = 2;

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct Job {
    entity: u8,
    steps: u64,
    reply_bytes: usize,
    change_bytes: usize,
    /// Deadlines to set, each of half an entry's budget.
    deadlines: u32,
}

#[derive(Clone, Debug, Default)]
struct Jobs {
    done: u32,
    deadlines: u32,
}

impl SpaceView for Jobs {
    fn slots(&self) -> Vec<Slot> {
        Slot::new(0).into_iter().collect()
    }

    fn encode_slot(&self, _: Slot, out: &mut Vec<u8>) -> Result<(), CodecError> {
        codec::encode_into(&(self.done, self.deadlines), out)
    }
}

impl Space for Jobs {
    const RULES: u16 = WITH_BUDGETS;
    const BUDGETS_SINCE: u16 = WITH_BUDGETS;

    type Command = Job;
    type Reply = (u32, ByteBuf);
    type Change = ByteBuf;
    type Query = ();
    type Answer = ();
    type View = Self;

    fn entity_of(job: &Job) -> Uuid {
        Uuid::from_u128(u128::from(job.entity) + 1)
    }

    fn apply(&mut self, context: &mut ApplyContext<'_, ByteBuf>, job: Job) -> (u32, ByteBuf) {
        context.spend(job.steps);
        context.emit(vec![0; job.change_bytes]);
        (self.done, self.deadlines) = (self.done + 1, self.deadlines + job.deadlines);
        (self.done, vec![7; job.reply_bytes].into())
    }

    fn next_deadline(&self) -> Option<Timestamp> {
        (self.deadlines > 0).then_some(Timestamp::ZERO)
    }

    fn fire_due(&mut self, context: &mut ApplyContext<'_, ByteBuf>, limit: usize) {
        let fired = self.deadlines.min(limit as u32);
        self.deadlines -= fired;
        context.spend(u64::from(fired) * ENTRY_STEPS_MAX / 2);
    }

    fn query(&self, (): &()) {}

    fn view(&self) -> Self {
        self.clone()
    }

    fn restore_slot(&mut self, _: Slot, bytes: &[u8]) -> Result<(), CodecError> {
        (self.done, self.deadlines) = codec::decode(bytes)?;
        Ok(())
    }

    fn check_invariants(&self) -> Result<(), String> {
        Ok(())
    }
}

type State = PartitionState<Jobs>;

/// Applies one entry whose commands have the keys from `first_key` on.
fn apply(state: &mut State, feature_level: u16, first_key: u128, jobs: &[Job]) -> Applied<Jobs> {
    let bodies: Vec<_> = jobs
        .iter()
        .map(|job| codec::encode(job).expect("plain"))
        .collect();
    let mut entry = Entry::tick(Timestamp::from_millis(1), 0);
    entry.rules = feature_level;
    entry
        .commands
        .extend((first_key..).zip(&bodies).map(|(key, body)| CommandRecord {
            key: IdempotencyKey(key),
            fingerprint: 0,
            body,
        }));
    let index = state.applied_index() + 1;
    state
        .apply(index, &entry.encode().expect("plain"))
        .expect("applied")
}

/// One character per outcome: new (`n`), replayed (`r`), deferred (`d`), reply dropped (`-`) or other (`?`).
fn outcome_codes(applied: &Applied<Jobs>) -> String {
    let code = |outcome: &Outcome<_>| match outcome {
        Outcome::Reply {
            replayed: false, ..
        } => 'n',
        Outcome::Reply { replayed: true, .. } => 'r',
        Outcome::Deferred => 'd',
        Outcome::ReplyDropped => '-',
        Outcome::IdempotencyConflict | Outcome::Malformed => '?',
    };
    applied.outcomes.iter().map(code).collect()
}

fn restored(state: &State) -> State {
    let mut restore = Restore::default();
    let written = state.view().write_sections(|section| {
        restore
            .section(section)
            .expect("a section that was written is read");
        Ok::<(), CodecError>(())
    });
    written.expect("encodes");
    let copy = restore.finish().expect("complete");
    assert_eq!(copy.remembered_bytes(), state.remembered_bytes());
    copy
}

fn replying(reply_bytes: usize) -> Job {
    Job {
        reply_bytes,
        ..Job::default()
    }
}

#[test]
fn expensive_commands_of_one_entity_are_deferred_and_its_neighbours_are_not() {
    let expensive = Job {
        steps: ENTRY_STEPS_MAX,
        ..Job::default()
    };
    let neighbour = Job {
        entity: 1,
        ..Job::default()
    };
    let jobs = [expensive, expensive, neighbour, expensive, neighbour];
    let mut state = State::new(PartitionId(0));
    assert_eq!(
        outcome_codes(&apply(&mut state, WITHOUT_BUDGETS, 100, &jobs)),
        "nnnnn"
    );
    assert_eq!(
        outcome_codes(&apply(&mut state, WITH_BUDGETS, 0, &jobs)),
        "ndndn"
    );
    assert_eq!(
        outcome_codes(&apply(&mut state, WITH_BUDGETS, 0, &jobs)),
        "rnrdr"
    );
    assert_eq!(
        outcome_codes(&apply(&mut state, WITH_BUDGETS, 0, &jobs)),
        "rrrnr"
    );
    assert_eq!(state.space().done, 10, "each command was executed once");
}

#[test]
fn an_entry_ends_after_two_budgets_however_many_entities_it_has() {
    let change_bytes = ENTRY_STEPS_MAX as usize;
    let jobs: Vec<_> = (0..5)
        .map(|entity| Job {
            entity,
            change_bytes,
            ..Job::default()
        })
        .collect();
    let applied = apply(&mut State::new(PartitionId(0)), WITH_BUDGETS, 0, &jobs);
    assert_eq!(outcome_codes(&applied), "nnddd");
    assert_eq!(
        applied.batch_bytes / change_bytes,
        2,
        "the feed counts the changes, not the commands"
    );
}

#[test]
fn deadlines_beyond_the_budget_fire_in_later_entries_and_defer_no_command() {
    let mut state = State::new(PartitionId(0));
    apply(
        &mut state,
        WITH_BUDGETS,
        0,
        &[Job {
            deadlines: 5,
            ..Job::default()
        }],
    );
    for (key, left) in [(1, 3), (2, 1), (3, 0)] {
        assert_eq!(
            outcome_codes(&apply(&mut state, WITH_BUDGETS, key, &[Job::default()])),
            "n"
        );
        assert_eq!(state.space().deadlines, left);
    }
}

#[test]
fn large_replies_are_bounded_in_bytes_and_no_retry_runs_twice() {
    let (small, large) = ([replying(10)], [replying(LARGE_REPLIES_BYTES_MAX / 8)]);
    let mut state = State::new(PartitionId(0));
    apply(&mut state, WITH_BUDGETS, 0, &small);
    let mut newest = Vec::new();
    for key in 1..=20 {
        newest = apply(&mut state, WITH_BUDGETS, key, &large).outcomes;
    }
    assert!(state.remembered_bytes() <= LARGE_REPLIES_BYTES_MAX);
    let Outcome::Reply { reply, .. } = newest.remove(0) else {
        panic!("the command was executed");
    };
    for mut state in [restored(&state), state] {
        assert_eq!(
            outcome_codes(&apply(&mut state, WITH_BUDGETS, 0, &small)),
            "r"
        );
        assert_eq!(
            outcome_codes(&apply(&mut state, WITH_BUDGETS, 1, &large)),
            "-"
        );
        let (reply, replayed) = (reply.clone(), true);
        assert!(
            apply(&mut state, WITH_BUDGETS, 20, &large).outcomes
                == [Outcome::Reply { reply, replayed }]
        );
        assert_eq!(state.space().done, 21);
    }
}

#[test]
fn records_with_small_replies_are_bounded_in_bytes_too() {
    let jobs = [replying(SMALL_REPLY_BYTES_MAX - 16); 1_024];
    let mut state = State::new(PartitionId(0));
    for entry in 0..140 {
        apply(&mut state, WITH_BUDGETS, entry * 1_024, &jobs);
    }
    assert!((120..140).contains(&(state.remembered_commands() / 1_024)));
    assert!(state.remembered_bytes() < REPLIES_BYTES_MAX + REPLIES_BYTES_MAX / 10);
}

#[test]
fn a_chunk_of_records_that_an_older_level_let_grow_beyond_64_mib_is_restored() {
    let jobs = [replying(140 << 10); 500];
    let mut state = State::new(PartitionId(0));
    apply(&mut state, WITHOUT_BUDGETS, 0, &jobs);
    assert!(state.remembered_bytes() > codec::VALUE_BYTES_MAX);
    assert_eq!(
        outcome_codes(&apply(&mut restored(&state), WITH_BUDGETS, 0, &jobs[..2])),
        "rr"
    );
}
