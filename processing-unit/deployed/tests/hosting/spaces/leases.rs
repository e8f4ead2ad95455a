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

/// A waiter with a higher ID has waited longer.
fn is_served(grid: &mut Grid, source: &Source, id: u32) -> bool {
    let take = Take {
        source: source.clone(),
        lease_ms: Some(1_000),
        will_retry: true,
        waiter: Some(Waiter {
            id: Some(id.into()),
            waited_ms: 10 * id,
            remaining_ms: 60_000,
        }),
        is_tentative: false,
    };
    matches!(
        grid.command_as(anyone(), Action::Take(take)).unwrap(),
        Done::Taken(_)
    )
}

#[test]
fn the_oldest_waiter_is_served_unless_it_has_gone() {
    for source in [Source::Key(key("{g}a")), in_group("{}")] {
        let mut grid = Grid::with_space("{}");
        grid.run_for(1_000);
        assert_eq!(
            [1, 2, 3].map(|id| is_served(&mut grid, &source, id)),
            [false; 3]
        );
        grid.put("{g}a", "null");
        grid.check();
        assert_eq!(
            [2, 1, 3].map(|id| is_served(&mut grid, &source, id)),
            [false, false, true]
        );
        grid.run_for(1_000);
        assert!(!is_served(&mut grid, &source, 1));
        grid.run_for(250);
        assert!(is_served(&mut grid, &source, 1));
    }
}

#[test]
fn only_one_job_is_withheld_for_an_older_waiter() {
    let (mut grid, source) = (Grid::with_space("{}"), in_group("{}"));
    grid.run_for(1_000);
    assert!(!is_served(&mut grid, &source, 2));
    grid.put("{g}a", "0");
    grid.put("{g}b", "0");
    assert_eq!(
        [1, 1, 2].map(|id| is_served(&mut grid, &source, id)),
        [true, false, true]
    );
}

#[test]
fn a_lock_exists_only_while_it_is_held() {
    let (mut grid, source) = (
        Grid::with_space(r#"{"ttl_ms":500}"#),
        Source::Lock(key("lock")),
    );
    grid.run_for(1_000);
    let held = grid.take(source.clone(), Some(1_000)).unwrap();
    assert_eq!(held.expires_at, None);
    assert!(!is_served(&mut grid, &source, 2));
    grid.check();
    let version = held.version;
    grid.edit("lock", Edit::Ack { version }).unwrap();
    assert_eq!(grid.get("lock"), None);
    assert_eq!(
        [1, 2].map(|id| is_served(&mut grid, &source, id)),
        [false, true]
    );
}

#[test]
fn a_lock_leaves_nothing_behind_and_never_touches_a_value() {
    for (definition, is_visible) in [("{}", true), (r#"{"schema":{"type":"number"}}"#, false)] {
        let (mut grid, source) = (Grid::with_space(definition), Source::Lock(key("lock")));
        let lock = |grid: &mut Grid| grid.take(source.clone(), Some(100)).unwrap().version;
        let version = lock(&mut grid);
        grid.check();
        assert_eq!(grid.get("lock").is_some(), is_visible);
        assert_eq!(
            grid.keys_where("{}").unwrap().len(),
            usize::from(is_visible)
        );
        grid.edit("lock", Edit::Release { version }).unwrap();
        assert_eq!(grid.status().entities, 0);
        lock(&mut grid);
        grid.run_for(100);
        assert_eq!(grid.status().entities, 0, "after a crash");

        let version = lock(&mut grid);
        let fenced = Operation {
            condition: Some(Precondition::OneOf(vec![version])),
            ..operation("lock", write("450", None))
        };
        grid.command_as(anyone(), Action::One(fenced)).unwrap();
        grid.edit("lock", Edit::Release { version }).unwrap();
        lock(&mut grid);
        grid.run_for(100);
        assert_eq!(grid.get("lock").unwrap().value, json("450"));
    }
    let mut grid = Grid::with_space("{}");
    grid.put("lock", "null");
    let version = grid
        .take(Source::Lock(key("lock")), Some(100))
        .unwrap()
        .version;
    grid.edit("lock", Edit::Release { version }).unwrap();
    assert!(grid.get("lock").is_some(), "null is a value");
}

#[test]
fn a_locked_key_without_a_value_is_written_like_an_absent_one() {
    let mut grid = Grid::with_space(r#"{"ttl_ms":500,"schema":{"type":"number"}}"#);
    let creation = Operation {
        condition: Some(Precondition::OneOf(vec![0])),
        ..operation("created", write("1", None))
    };
    for first in [creation, operation("counted", increment(None, "1"))] {
        let name = first.key.text.clone();
        let version = grid
            .take(Source::Lock(key(&name)), Some(100))
            .unwrap()
            .version;
        grid.command_as(anyone(), Action::One(first)).unwrap();
        grid.edit(&name, Edit::Ack { version }).unwrap();
        let entry = grid.get(&name).unwrap();
        assert_eq!(
            (entry.value, entry.expires_at),
            (json("1"), Some(grid.now + 500))
        );
    }
    grid.check();
}

#[test]
fn a_renewal_reports_a_lease_that_the_expiry_shortens() {
    let mut grid = Grid::with_space(r#"{"ttl_ms":500}"#);
    grid.put("job", "0");
    let version = grid
        .take(Source::Key(key("job")), Some(100))
        .unwrap()
        .version;
    for (lease_ms, shortened) in [(200, None), (900, Some(500))] {
        let renewed = grid.edit("job", Edit::Renew { version, lease_ms }).unwrap();
        assert_eq!(renewed.lease_ms, shortened);
    }
}
