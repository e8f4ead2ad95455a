//! A desk lead's views: the list of all requests, and the statistics.

use app_rules::UserId;
use app_rules::desk::{
    Answer, BePresent, DeskFigures, FiguresQuery, RequestLines, RequestStatus, RequestsQuery, Times,
};
use app_rules::domains::{self, DomainQuery};

use crate::declared::desk::requests::{
    MINUTE_MS, current_request, file_request, fire_due, get_request, grid_with_agents,
    mark_present, send_desk, set_status, write,
};
use crate::declared::test_grid::{TestGrid, user};

const DAY_MS: u64 = 24 * 60 * MINUTE_MS;

fn query(grid: &mut TestGrid, by: UserId, request: impl Into<DomainQuery>) -> Answer {
    match grid.query(by, request.into()) {
        domains::Answer::Desk(answer) => answer,
        other => panic!("{other:?}"),
    }
}

fn listed(grid: &mut TestGrid, by: UserId, request: RequestsQuery) -> (Vec<u32>, Option<u32>) {
    match query(grid, by, request) {
        Answer::Requests(RequestLines { requests, next }) => {
            let numbers = requests.iter().map(|line| line.request.number);
            (numbers.collect(), next)
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn leads_find_every_request_but_their_own() {
    let (ann, ben, eve, zoe) = (user(1), user(2), user(50), user(51));
    let mut grid = grid_with_agents(&[eve, zoe]);
    mark_present(&mut grid, zoe);
    let ids: Vec<_> = (0..60)
        .map(|number| {
            file_request(
                &mut grid,
                user(1 + number % 2),
                &format!("Question {number}"),
            )
        })
        .collect();
    file_request(&mut grid, eve, "My own seats");
    set_status(&mut grid, zoe, ids[4], RequestStatus::Solved).expect("as assignee");

    let all = RequestsQuery::default();
    let (first, next) = listed(&mut grid, eve, all);
    assert_eq!(first, (11..=60).rev().collect::<Vec<_>>());
    let rest = RequestsQuery {
        before: next,
        ..all
    };
    assert_eq!(
        listed(&mut grid, eve, rest),
        ((1..=10).rev().collect(), None)
    );
    let solved = RequestsQuery {
        status: Some(RequestStatus::Solved),
        ..all
    };
    assert_eq!(listed(&mut grid, eve, solved), (vec![5], None));
    let of_ben = RequestsQuery {
        client: Some(ben),
        assigned_to: Some(zoe),
        ..all
    };
    assert_eq!(listed(&mut grid, eve, of_ben).0.len(), 30);
    let of_eve = RequestsQuery {
        assigned_to: Some(eve),
        ..all
    };
    assert_eq!(
        listed(&mut grid, eve, of_eve),
        (vec![], None),
        "she is away"
    );
    for other in [zoe, ann] {
        assert_eq!(query(&mut grid, other, all), Answer::Forbidden {});
    }
}

#[test]
fn statistics_count_a_request_on_the_day_it_was_filed() {
    let (ann, eve, zoe) = (user(1), user(50), user(51));
    let mut grid = grid_with_agents(&[eve, zoe]);
    let named = BePresent {
        for_s: Some(600),
        name: Some(" Zoe ".to_owned()),
        ..BePresent::default()
    };
    send_desk(&mut grid, zoe, named).expect("the caller is on the staff");
    let yesterday = grid.now;
    // Answered after one to ten seconds, and two of them solved a minute later.
    for seconds in 1..=10 {
        let id = file_request(&mut grid, ann, &format!("Question {seconds}"));
        let filed_at = grid.now;
        grid.now += seconds * 1_000;
        write(&mut grid, zoe, id, "An answer").expect("as assignee");
        if seconds > 8 {
            grid.now = filed_at + MINUTE_MS;
            set_status(&mut grid, zoe, id, RequestStatus::Solved).expect("as assignee");
        }
        let messages = get_request(&mut grid, ann, id)
            .expect("as its client")
            .messages;
        assert_eq!(messages[1].name.as_deref(), Some("Zoe"), "shown to clients");
    }
    let today = yesterday + DAY_MS;
    grid.now = today + 1;
    fire_due(&mut grid);
    let late = file_request(&mut grid, ann, "Today's question");
    assert_eq!(current_request(&mut grid, late).answered_at, None);

    let figures = |grid: &mut TestGrid, today: u64| {
        let today = grid_core::Timestamp::from_millis(today).into();
        let request = FiguresQuery {
            desk_id: None,
            today,
        };
        match query(grid, eve, request) {
            Answer::Figures(figures) => figures,
            other => panic!("{other:?}"),
        }
    };
    let DeskFigures { days, staff } = figures(&mut grid, today);
    let counts: Vec<_> = days
        .iter()
        .map(|day| (day.filed, day.answered, day.solved))
        .collect();
    assert_eq!(counts[..12], [(0, 0, 0); 12]);
    assert_eq!(counts[12..], [(10, 10, 2), (1, 0, 0)]);
    assert_eq!(days[12].from.0.as_millis(), yesterday);
    let expected = Some(Times { p50: 5, p90: 9 });
    assert_eq!(days[12].first_answer_s, expected);
    assert_eq!(days[12].solution_s, Some(Times { p50: 60, p90: 60 }));
    assert_eq!(days[13].first_answer_s, None);
    let zoes = staff
        .iter()
        .find(|one| one.user == zoe)
        .expect("she answered");
    assert_eq!((zoes.answered, zoes.solved), (10, 2));
    assert_eq!(
        (zoes.name.as_deref(), zoes.first_answer_s),
        (Some("Zoe"), expected)
    );
    // Two weeks later these requests no longer count.
    let later = figures(&mut grid, today + 14 * DAY_MS);
    assert!(later.days.iter().all(|day| day.filed == 0) && later.staff.is_empty());
}
