//! Holders, new work and the order of waiters. The model covers their combinations with delays and lifetimes.

use deployed_units::spaces::{Precondition, Waiter};

use super::*;

#[test]
fn an_acknowledgement_deletes_the_holders_update_but_not_new_work() {
    let mut grid = Grid::with_space("{}");
    for (is_enqueued_again, names_update) in
        [(false, false), (false, true), (true, false), (true, true)]
    {
        grid.put("job", "0");
        let taken = grid
            .take(Source::Key(key("job")), Some(100))
            .unwrap()
            .version;
        let update = Operation {
            condition: Some(Precondition::OneOf(vec![taken])),
            ..operation("job", write("50", None))
        };
        grid.command_as(anyone(), Action::One(update)).unwrap();
        let updated = grid.get("job").unwrap().version;
        if is_enqueued_again {
            let version = grid.put("job", "0");
            assert_eq!(
                code(grid.edit("job", Edit::Ack { version })),
                Some(Code::LeaseLost)
            );
        }
        grid.check();
        let version = if names_update { updated } else { taken };
        grid.edit("job", Edit::Confirm { version }).unwrap();
        grid.edit("job", Edit::Ack { version }).unwrap();
        assert_eq!(
            code(grid.edit("job", Edit::Confirm { version })),
            Some(Code::LeaseLost)
        );
        assert_eq!(
            grid.take(Source::Key(key("job")), None).is_some(),
            is_enqueued_again
        );
    }
}

#[test]
fn the_oldest_waiter_gets_the_lock_unless_it_has_gone() {
    // A waiter with a higher ID has waited longer.
    let gets_lock = |grid: &mut Grid, id: u32| {
        let take = Take {
            source: Source::Key(key("lock")),
            lease_ms: Some(1_000),
            will_retry: true,
            waiter: Some(Waiter {
                id: Some(id.into()),
                waited_ms: 10 * id,
                remaining_ms: 60_000,
            }),
        };
        matches!(
            grid.command_as(anyone(), Action::Take(take)).unwrap(),
            Done::Taken(_)
        )
    };
    let mut grid = Grid::with_space("{}");
    grid.run_for(1_000);
    assert_eq!([1, 2, 3].map(|id| gets_lock(&mut grid, id)), [false; 3]);
    grid.put("lock", "null");
    grid.check();
    assert_eq!(
        [2, 1, 3].map(|id| gets_lock(&mut grid, id)),
        [false, false, true]
    );
    grid.run_for(1_000);
    assert!(!gets_lock(&mut grid, 1));
    grid.run_for(250);
    assert!(gets_lock(&mut grid, 1));
}
