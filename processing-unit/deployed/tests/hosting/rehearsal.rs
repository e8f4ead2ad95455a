//! A dry run predicts the deployment that follows it.

use deployed_units::{Action, Answer, Impact, Query, Rehearsal};
use serde_json::json;

use crate::grid::Expect as _;
use crate::large::{UNIT, features_grid, upgrade};

#[test]
fn a_dry_run_predicts_the_failures_and_the_duration_of_a_migration() {
    let (mut grid, board) = (features_grid(), "features/board/a");
    grid.command(board, "set", json!({"player": "a", "points": -13}))
        .done();
    for handler in ["fill", "fill_lines"] {
        grid.run_for(1_000);
        grid.command(board, handler, json!({"count": 250})).done();
    }
    let (home, unit) = (grid.address(board).key, UNIT.to_owned());
    let answer = grid.run_query(&Query::Copy {
        home,
        unit,
        from: None,
    });
    let (Answer::Copy(Ok(page)), Action::Deploy(release)) = (answer, upgrade()) else {
        panic!("a page was expected");
    };
    let epoch = grid.describe(UNIT).unwrap().epoch;
    let mut outdated = Rehearsal::new(release.clone(), epoch - 1, grid.now).unwrap();
    assert!(outdated.check_page(&page.data).is_err());
    let mut rehearsal = Rehearsal::new(release, epoch, grid.now).unwrap();
    rehearsal.check_page(&page.data).unwrap();
    let report = rehearsal.report();
    assert_eq!((report.values, page.next), (502, None));
    assert_eq!(report.findings[&Impact::Fails]["board/scores"].count, 1);
    assert_eq!(
        report.findings[&Impact::ReplacesFields]["board/lines"].count,
        250
    );

    grid.change(UNIT, upgrade()).unwrap();
    grid.run_for(report.migration_ms * 2 / 3);
    assert!(grid.status().unmigrated_rows > 1, "{report:?}");
    grid.run_for(report.migration_ms * 2 / 3);
    assert_eq!(grid.status().unmigrated_rows, 1, "{report:?}");
}
