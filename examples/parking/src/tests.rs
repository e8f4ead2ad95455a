use std::time::Duration;

use spacegrid_sdk::Role;
use spacegrid_sdk::testing::{TestGrid, Value, json};

const NORTH: &str = "garage/north";
const SOUTH: &str = "garage/south";

/// Two garages with one space each, and a logged-in driver.
fn garages() -> TestGrid {
    let mut grid = TestGrid::new(&crate::UNIT);
    for garage in [NORTH, SOUTH] {
        let open = json!({"name": garage, "spaces": 1, "hold_seconds": 60});
        grid.log_in("operator", &[Role::Manager])
            .command(garage, "open", open)
            .unwrap();
    }
    grid.log_in("anna", &[]);
    grid
}

fn hold(grid: &mut TestGrid, garage: &str) -> Value {
    let held = grid
        .command(garage, "hold", json!({"plate": "B AB 123"}))
        .unwrap();
    json!({"reservation_id": held["reservation_id"]})
}

fn free(grid: &mut TestGrid, garage: &str) -> Value {
    grid.query(garage, "overview", json!({})).unwrap()["free"].clone()
}

#[test]
fn a_hold_expires_unless_it_is_confirmed() {
    let mut grid = garages();
    let (lapsing, kept) = (hold(&mut grid, NORTH), hold(&mut grid, SOUTH));
    assert_eq!(grid.take_webhooks().len(), 2);
    grid.advance(Duration::from_secs(59));
    grid.command(SOUTH, "confirm", kept).unwrap();
    assert_eq!(free(&mut grid, NORTH), 0);
    grid.advance(Duration::from_secs(1));
    assert_eq!([free(&mut grid, NORTH), free(&mut grid, SOUTH)], [1, 0]);
    assert_eq!(
        grid.command(NORTH, "confirm", lapsing).unwrap_err().code,
        "not_found"
    );
}

#[test]
fn only_managers_open_garages_and_only_drivers_see_their_reservations() {
    let mut grid = garages();
    let id = hold(&mut grid, NORTH);
    assert_eq!(
        grid.command(NORTH, "open", json!({})).unwrap_err().code,
        "forbidden"
    );
    assert_eq!(
        grid.log_in("ben", &[])
            .query(NORTH, "find", &id)
            .unwrap_err()
            .code,
        "not_found"
    );
    assert_eq!(
        grid.command(NORTH, "hold", json!({"plate": "X"}))
            .unwrap_err()
            .code,
        "full"
    );
}

#[test]
fn a_transfer_moves_the_reservation_only_if_the_other_garage_has_room() {
    let mut grid = garages();
    let (mut moving, blocking) = (hold(&mut grid, NORTH), hold(&mut grid, SOUTH));
    grid.command(NORTH, "confirm", &moving).unwrap();
    moving["to"] = json!("south");
    grid.command(NORTH, "transfer", &moving).unwrap();
    assert_eq!(
        grid.query(NORTH, "find", &moving).unwrap()["status"],
        "confirmed"
    );

    grid.command(SOUTH, "release", blocking).unwrap();
    grid.command(NORTH, "transfer", &moving).unwrap();
    assert_eq!(
        grid.query(SOUTH, "find", &moving).unwrap()["status"],
        "confirmed"
    );
    assert_eq!([free(&mut grid, NORTH), free(&mut grid, SOUTH)], [1, 0]);
}

#[cfg(feature = "v2")]
#[test]
fn the_migrations_undo_each_other() {
    let mut grid = garages();
    hold(&mut grid, NORTH);
    let new = grid.stored(NORTH, "");
    grid.migrate(NORTH, 2, 1).unwrap();
    assert_eq!(grid.stored(NORTH, "").unwrap()["taken"], 1);
    grid.migrate(NORTH, 1, 2).unwrap();
    assert_eq!(grid.stored(NORTH, ""), new);
}
