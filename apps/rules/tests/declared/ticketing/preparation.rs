//! A hall command has the same outcome whether or not it was prepared, and whatever happened in between.

use app_rules::auctions::auction::Actor;
use app_rules::domains::{self, Issued};
use app_rules::ticketing::box_office::{self, NewEvent};
use app_rules::{Answer, Change, Command, EventId, Named, Prepare, Query, Reply};
use grid_core::{Space as _, codec};
use serde_json::{Value, json};

use crate::declared::test_grid::{TestGrid, restored, user};
use crate::declared::ticketing::orders::{EVENT, grid_with_seats, hold, host};

fn show_command(name: &str, mut fields: Value) -> Command {
    fields["event_id"] = json!(EVENT);
    let command: domains::Command =
        serde_json::from_value(json!({"Show": {name: fields}})).expect("a command");
    let by = Actor::new(host(), false);
    Command::Domain(Named(Issued { by, command }))
}

fn edit(change: &Value) -> Command {
    show_command("EditHall", json!({"edit": {"changes": [change]}}))
}

fn apply(grid: &mut TestGrid, event_id: EventId, command: Option<Command>) -> Outcome {
    let partition = grid.layout.partition_of(event_id.0);
    grid.apply(partition, command, vec![])
}

type Outcome = (Option<Reply>, Vec<Change>);

/// Waits for the event's preparation as a gateway does, and says whether there is one.
fn await_preparation(grid: &mut TestGrid, event_id: EventId) -> bool {
    let state = grid.state(grid.layout.partition_of(event_id.0));
    let answer = state.space().slow_answer(&Query::Prepared(event_id));
    answer.is_some_and(|answer| answer() == Answer::Prepared)
}

/// Announces one command (or none), does something else, and applies `command`.
fn outcome(
    event_id: EventId,
    announced: Option<&Command>,
    between: fn(&mut TestGrid),
    command: &Command,
) -> (TestGrid, Outcome) {
    let mut grid = grid_with_seats(6);
    let prepare = announced.map(|announced| {
        let command = codec::encode(announced).expect("encodes").into();
        Command::Prepare(Prepare { event_id, command }.into())
    });
    let (_, changes) = apply(&mut grid, event_id, prepare);
    assert_eq!(changes, []);
    assert_eq!(await_preparation(&mut grid, event_id), announced.is_some());
    between(&mut grid);
    let outcome = apply(&mut grid, event_id, Some(command.clone()));
    (grid, outcome)
}

#[test]
fn a_prepared_edit_has_the_outcome_of_an_unprepared_one() {
    let edits = [
        edit(&json!({"section": "A", "seat_use": "held_back", "count": 2})),
        edit(&json!({"section": "A", "seat_use": "taken_out"})),
        edit(&json!({"section": "Unknown", "seat_use": "held_back"})),
    ];
    let others: [fn(&mut TestGrid); 6] = [
        |_| {},
        |grid| _ = hold(grid, user(1), &[6]).expect("free"),
        |grid| {
            let rename = show_command("Edit", json!({"name": "Gala"}));
            apply(grid, EVENT, Some(rename));
        },
        |grid| {
            let other = edit(&json!({"section": "A", "poor_view": true}));
            apply(grid, EVENT, Some(other));
        },
        |grid| {
            let state = grid.state(grid.layout.partition_of(EVENT.0));
            *state = restored(state);
        },
        |grid| grid.now += 3_600_000,
    ];
    for command in &edits {
        for (number, between) in others.into_iter().enumerate() {
            let (_, expected) = outcome(EVENT, None, between, command);
            for announced in &edits {
                let (mut grid, found) = outcome(EVENT, Some(announced), between, command);
                assert_eq!(found, expected, "{command:?} after {number}");
                let is_still_prepared = announced != command && number < 4;
                assert_eq!(await_preparation(&mut grid, EVENT), is_still_prepared);
            }
        }
    }
}

#[test]
fn a_prepared_creation_has_the_outcome_of_an_unprepared_one() {
    let mut grid = grid_with_seats(6);
    let state = grid.state(grid.layout.partition_of(EVENT.0));
    let query = Query::BoxOffice(box_office::Query::Layout { event_id: EVENT });
    let Answer::BoxOffice(box_office::Answer::Layout(Some(terms))) = state.space().query(&query)
    else {
        panic!("the event exists");
    };
    let new_id = EventId(user(77).0);
    for (event_id, name, is_created) in [
        (new_id, "A", true),
        (new_id, "", false),
        (EVENT, "A", false),
    ] {
        let event = Box::new(NewEvent {
            event_id,
            name: name.to_owned(),
            ..terms.clone()
        });
        let create = Command::BoxOffice(box_office::Command::CreateEvent {
            host: host(),
            event,
        });
        let (_, expected) = outcome(event_id, None, |_| {}, &create);
        assert_eq!(
            matches!(expected.0, Some(Reply::BoxOffice(Ok(_)))),
            is_created
        );
        assert_eq!(
            outcome(event_id, Some(&create), |_| {}, &create).1,
            expected
        );
    }
}
