//! Deadlines that follow an event's date, on-sales that are opened and closed by hand, and drafts.

use app_rules::domains;
use app_rules::ticketing::box_office::{self, LATECOMERS_MS, NewEvent};
use app_rules::ticketing::order::{MoveEvent, Reschedule};
use app_rules::ticketing::show::{
    self, DateShift, EditEvent, OfficeQuery, QueryKind, Schedule, ShowQuery, ShowsQuery,
};
use app_rules::{LEVEL_ORDER_TERMS, LEVEL_REPAIRS, LEVEL_UNITS, Moment};
use grid_core::Timestamp;
use serde_json::{Value, json};

use crate::declared::test_grid::{TestGrid, user};
use crate::declared::ticketing::orders::{EVENT, STARTS_MS, host};
use crate::declared::ticketing::theatre::{Theatre, block};

const HOUR_MS: u64 = 3_600_000;

/// The event starts at hour 100.
fn hour(number: u64) -> Moment {
    Moment(Timestamp::from_millis(number * HOUR_MS))
}

pub(crate) fn hall_at_level(level: u16) -> Theatre {
    let mut grid = TestGrid::new();
    grid.rules = level;
    Theatre::on_grid(grid, vec![block("A", 50, &[20])]).expect("a plain hall")
}

fn hall() -> Theatre {
    hall_at_level(LEVEL_ORDER_TERMS)
}

impl Theatre {
    fn move_to_hour(&mut self, number: u64) -> Result<Value, String> {
        self.submit::<MoveEvent>(host(), json!({"starts_at": hour(number)}))
    }

    fn public_view(&mut self) -> Value {
        self.query::<ShowQuery>(host(), json!({}))
    }

    fn schedule(&mut self) -> Schedule {
        let query = show::Query::from(QueryKind::Schedule { event_id: EVENT });
        match self.0.query(host(), query.into()) {
            domains::Answer::Show(show::Answer::Schedule(schedule)) => *schedule,
            other => panic!("{other:?}"),
        }
    }

    /// Tries to hold a seat. Returns `Ok`, or the name of the rejection.
    fn try_hold(&mut self) -> String {
        let outcome = self.allocate(json!({"quantity": 1}));
        match outcome.split(' ').next() {
            Some(name) if !name.starts_with("A-") => name.to_owned(),
            _ => "Ok".to_owned(),
        }
    }

    /// The on-sale's start and end, and the ends of the first phase and the first code.
    fn deadlines(&mut self) -> Value {
        let office = self.query::<OfficeQuery>(host(), json!({}));
        let show = &office["show"];
        json!([
            show["on_sale_at"],
            show["off_sale_at"],
            show["phases"][0]["until"],
            office["codes"][0]["until"]
        ])
    }
}

fn with_deadlines(mut hall: Theatre) -> Theatre {
    hall.edit(json!({
        "on_sale_at": hour(10),
        "off_sale_at": hour(90),
        "phases": [{"name": "Early", "until": hour(30), "off": {"percent": 20}}],
        "codes": [{"code": "FANS", "until": hour(50)}],
    }));
    hall
}

#[test]
fn every_deadline_takes_the_time_that_the_gateway_computed() {
    let mut hall = with_deadlines(hall());
    let new = [(10, 209), (30, 229), (50, 250), (90, 290)];
    let shift = DateShift {
        from: hour(100),
        deadlines: new.map(|(old, new)| (hour(old), hour(new))).into(),
        doors_and_end: None,
    };
    let moved: MoveEvent =
        serde_json::from_value(json!({"event_id": EVENT, "starts_at": hour(300)})).expect("a move");
    let command = |shift: &DateShift| {
        Reschedule {
            moved: moved.clone(),
            shift: shift.clone(),
        }
        .into()
    };

    let mut stale = shift.clone();
    stale.deadlines.remove(&hour(50));
    let before = hall.public_view();
    assert!(hall.0.submit(host(), command(&stale)).is_err());
    assert_eq!(hall.public_view(), before);

    hall.0.submit(host(), command(&shift)).expect("moved");
    hall.restart();
    assert_eq!(hall.deadlines(), json!([209, 290, 229, 250].map(hour)));
}

#[test]
fn the_doors_and_the_end_take_the_times_that_the_gateway_computed() {
    let complete = [(99, 299), (107, 308)];
    for (level, computed, expected) in [
        (LEVEL_REPAIRS, Some(&complete[..]), Some([299, 308])),
        // The end was set after the gateway had read the schedule.
        (LEVEL_REPAIRS, Some(&complete[..1]), None),
        (LEVEL_REPAIRS, None, Some([299, 307])),
        (LEVEL_ORDER_TERMS, None, Some([299, 307])),
    ] {
        let mut hall = hall_at_level(level);
        hall.edit(json!({"about": {"doors_at": hour(99), "ends_at": hour(107)}}));
        let schedule = hall.schedule();
        assert_eq!(schedule.doors_and_end, [99, 107].map(hour).into());
        let in_hours = |&(old, new): &(u64, u64)| (hour(old), hour(new));
        let shift = DateShift {
            doors_and_end: computed.map(|times| times.iter().map(in_hours).collect()),
            ..DateShift::keeping_offsets(&schedule, hour(300).0)
        };
        let moved = json!({"event_id": EVENT, "starts_at": hour(300)});
        let moved = serde_json::from_value(moved).expect("a move");
        let outcome = hall.0.submit(host(), Reschedule { moved, shift }.into());
        assert_eq!(outcome.is_ok(), expected.is_some(), "{outcome:?}");
        hall.restart();
        let times = expected.unwrap_or([99, 107]).map(hour);
        assert_eq!(hall.schedule().doors_and_end, times.into());
    }
}

#[test]
fn an_on_sale_that_ended_by_itself_resumes_for_the_new_date() {
    for (level, deadlines, outcome) in [
        (LEVEL_ORDER_TERMS, [10, 290, 230, 250], "Ok"),
        (LEVEL_UNITS, [10, 90, 30, 50], "OffSale"),
    ] {
        let mut hall = with_deadlines(hall_at_level(level));
        hall.wait(101 * HOUR_MS);
        hall.move_to_hour(300).expect("moved");
        assert_eq!(hall.deadlines(), json!(deadlines.map(hour)));
        assert_eq!(hall.try_hold(), outcome);
    }
}

#[test]
fn an_earlier_date_neither_opens_the_on_sale_at_once_nor_leaves_it_behind() {
    let mut hall = hall();
    hall.edit(json!({"on_sale_at": hour(40)}));
    hall.wait(20 * HOUR_MS);
    hall.move_to_hour(90).expect("the on-sale follows");
    assert_eq!(hall.public_view()["on_sale_at"], json!(hour(30)));
    hall.move_to_hour(50).expect("the on-sale stays");
    assert_eq!(hall.public_view()["on_sale_at"], json!(hour(30)));
    let rejection = hall.move_to_hour(25).expect_err("before the on-sale");
    assert!(rejection.contains("change on_sale_at first"), "{rejection}");
    assert_eq!(hall.public_view()["starts_at"], json!(hour(50)));
}

#[test]
fn an_on_sale_waits_to_be_opened_by_hand_wherever_its_event_moves() {
    let placeholder = Moment(Timestamp::from_millis(STARTS_MS + LATECOMERS_MS));
    for (level, edit) in [
        (
            LEVEL_ORDER_TERMS,
            json!({"sale": "by_hand", "off_sale_at": hour(150)}),
        ),
        (LEVEL_ORDER_TERMS, json!({"on_sale_at": placeholder})),
        (LEVEL_UNITS, json!({"on_sale_at": placeholder})),
    ] {
        let mut hall = hall_at_level(level);
        hall.edit(edit);
        hall.0.rules = LEVEL_ORDER_TERMS;
        hall.move_to_hour(50).expect("earlier");
        hall.move_to_hour(300).expect("later");
        hall.restart();
        hall.wait(299 * HOUR_MS);
        assert_eq!(hall.public_view()["opens_by_hand"], true);
        assert_eq!(hall.try_hold(), "OnSaleClosed");
        assert_eq!(
            hall.edit(json!({"sale": "open"}))["opens_by_hand"],
            Value::Null
        );
        hall.move_to_hour(900).expect("later");
        assert_eq!(hall.try_hold(), "Ok");
    }

    let mut festival = hall();
    festival.edit(json!({"sale": "by_hand", "off_sale_at": hour(150)}));
    festival.wait(120 * HOUR_MS);
    assert_eq!(
        festival.try_hold(),
        "OnSaleClosed",
        "the placeholder has passed"
    );
}

#[test]
fn an_on_sale_that_was_closed_by_hand_stays_closed_and_keeps_its_planned_end() {
    for (level, end) in [(LEVEL_ORDER_TERMS, 290), (LEVEL_UNITS, 302)] {
        let mut hall = hall_at_level(level);
        hall.edit(json!({"off_sale_at": hour(90)}));
        let closed = hall.edit(json!({"sale": "close"}));
        hall.0.rules = LEVEL_ORDER_TERMS;
        hall.edit(json!({"name": "Gala", "off_sale_at": closed["off_sale_at"]}));
        hall.move_to_hour(300).expect("moved");
        hall.restart();
        assert_eq!(hall.public_view()["closed_by_hand"], true);
        assert_eq!(hall.try_hold(), "OffSale");
        assert_eq!(
            hall.edit(json!({"sale": "open"}))["off_sale_at"],
            json!(hour(end))
        );
        assert_eq!(hall.try_hold(), "Ok");
    }
}

#[test]
fn an_added_date_gets_its_own_start_unless_the_show_is_on_sale() {
    let start = |hall: &mut Theatre| {
        let (schedule, now) = (hall.schedule(), Timestamp::from_millis(hall.0.now));
        schedule.on_sale_of_added_date(&DateShift::keeping_offsets(&schedule, hour(300).0), now)
    };
    let mut dated = with_deadlines(hall());
    assert_eq!(start(&mut dated), Some(hour(210)));
    dated.wait(20 * HOUR_MS);
    assert_eq!(start(&mut dated), Some(hour(10)));
    dated.wait(80 * HOUR_MS);
    assert_eq!(start(&mut dated), Some(hour(210)));

    let mut by_hand = hall();
    by_hand.edit(json!({"sale": "by_hand"}));
    assert_eq!(start(&mut by_hand), None);
    let opened = by_hand.edit(json!({"sale": "open"}))["on_sale_at"].clone();
    by_hand.wait(200 * HOUR_MS);
    assert_eq!(json!(start(&mut by_hand)), opened);
}

/// The lengths of the published events, the public shows, and the host's own shows.
fn list_lengths(hall: &mut Theatre) -> [usize; 3] {
    let query = box_office::Query::PublishedEvents {
        text: None,
        after: None,
        limit: 9,
    };
    let box_office::Answer::Events(events) = hall.query_box_office(query) else {
        panic!("a list");
    };
    let partition = hall.0.layout.partition_of(EVENT.0);
    let mut shows = |mine| {
        use grid_core::Space as _;
        let query = domains::DomainQuery::from(ShowsQuery {
            mine,
            ..ShowsQuery::default()
        });
        let query = query.with_caller(app_rules::ids::Actor::new(host(), false));
        let query = app_rules::Query::Domain(app_rules::Named(query));
        match hall.0.state(partition).space().query(&query) {
            app_rules::Answer::Domain(app_rules::Named(domains::Answer::Show(
                show::Answer::Shows(lines),
            ))) => lines.len(),
            other => panic!("{other:?}"),
        }
    };
    [events.len(), shows(false), shows(true)]
}

#[test]
fn a_draft_is_hidden_and_sells_nothing_until_it_is_published() {
    let box_office::Answer::Layout(Some(event)) =
        hall().query_box_office(box_office::Query::Layout { event_id: EVENT })
    else {
        panic!("a layout");
    };
    let event: Box<NewEvent> = Box::new(event);
    let mut hall = Theatre(TestGrid::new());
    hall.sell(box_office::Command::CreateDraft {
        host: host(),
        event,
    })
    .expect("created");
    hall.edit(json!({"codes": [{"code": "FANS", "early": true}]}));
    hall.restart();
    assert_eq!(list_lengths(&mut hall), [0, 0, 1]);
    assert_eq!(hall.public_view()["draft"], true);
    assert_eq!(hall.query::<ShowQuery>(user(1), json!({})), "EventNotFound");
    assert_eq!(
        hall.allocate(json!({"quantity": 1, "code": "FANS"})),
        "NotPublished"
    );
    assert!(
        hall.sell_at_counter(json!({"quantity": 1}))
            .is_err_and(|reason| reason.contains("NotPublished"))
    );

    for draft in [false, true, false] {
        hall.edit(json!({"draft": draft}));
        assert_eq!(list_lengths(&mut hall)[0], usize::from(!draft));
    }
    assert_eq!(hall.try_hold(), "Ok");
    let unpublished = hall.submit::<Box<EditEvent>>(host(), json!({"draft": true}));
    assert!(unpublished.is_err_and(|reason| reason.contains("has buyers")));
}
