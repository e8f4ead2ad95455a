//! Attempts, dead jobs and results.

use deployed_units::spaces::Precondition;

use super::*;

const KEY: &str = "{g}job";
const LEASE_MS: u64 = 100;

impl Grid {
    fn take_job(&mut self, is_tentative: bool) -> Option<u64> {
        let take = Take {
            source: in_group("{}"),
            lease_ms: Some(LEASE_MS),
            will_retry: false,
            waiter: None,
            is_tentative,
        };
        match self.command_as(anyone(), Action::Take(take)).unwrap() {
            Done::Taken(entry) => Some(entry.version),
            _ => None,
        }
    }

    fn fail(&mut self, version: u64, error: &str) -> Written {
        let error = error.to_owned();
        self.edit(KEY, Edit::Fail { version, error }).unwrap()
    }

    fn job(&mut self) -> (u32, EntryKind) {
        self.check();
        let marks = self.get(KEY).unwrap().marks;
        (marks.failures, marks.kind)
    }
}

fn with_job(attempts: u32) -> Grid {
    let mut grid = Grid::with_space(&format!(r#"{{"attempts":{attempts}}}"#));
    grid.put(KEY, "1");
    grid
}

#[test]
fn a_failing_job_backs_off_dies_and_is_retried() {
    let mut grid = with_job(3);
    for delay_ms in [Some(1_000), Some(2_000), None] {
        let version = grid.take_job(false).unwrap();
        let until = grid.fail(version, "no route").leased_until;
        assert_eq!(until, delay_ms.map(|ms| grid.now + ms));
        assert_eq!(grid.take_job(false), None);
        grid.run_for(2_000);
    }
    assert_eq!(grid.job(), (3, EntryKind::Dead));
    assert_eq!(grid.take(Source::Key(key(KEY)), None), None);
    let dead = grid.select_in(Some(State::Dead), &Filter::default(), false, 9);
    assert_eq!(dead.unwrap()[0].error.as_deref(), Some("no route"));
    assert_eq!((grid.status().dead, grid.status().waiting), (1, 0));

    for was_dead in [true, false] {
        assert_eq!(grid.edit(KEY, Edit::Retry).unwrap().existed, was_dead);
    }
    assert_eq!(grid.job(), (0, EntryKind::Plain));
    assert!(grid.take_job(false).is_some());
}

#[test]
fn only_a_run_counts_as_an_attempt() {
    let mut grid = with_job(1);
    let version = grid.take_job(false).unwrap();
    let postponement = Operation {
        delay_ms: Some(50),
        ..operation(KEY, Edit::Release { version })
    };
    grid.command_as(anyone(), Action::One(postponement))
        .unwrap();
    grid.run_for(50);
    grid.take_job(true).unwrap();
    grid.run_for(LEASE_MS);
    grid.take(Source::Lock(key(KEY)), Some(LEASE_MS)).unwrap();
    grid.run_for(LEASE_MS);
    for lapses in [true, false] {
        let version = grid.take_job(false).unwrap();
        grid.put(KEY, "2");
        match lapses {
            true => grid.run_for(LEASE_MS),
            false => assert_eq!(grid.fail(version, "the predecessor's").leased_until, None),
        }
    }
    assert_eq!(grid.job(), (0, EntryKind::Plain));

    let version = grid.take_job(true).unwrap();
    let lease_ms = LEASE_MS;
    grid.edit(KEY, Edit::Renew { version, lease_ms }).unwrap();
    grid.check();
    grid.now = grid.now + LEASE_MS;
    assert_eq!(
        grid.take(Source::Key(key(KEY)), None),
        None,
        "before the lapse is applied"
    );
    grid.run_for(0);
    assert_eq!(grid.job(), (1, EntryKind::Dead));
    grid.edit(KEY, patch("3")).unwrap();
    assert_eq!(grid.job(), (1, EntryKind::Dead));
    grid.put(KEY, "4");
    assert_eq!(grid.job(), (0, EntryKind::Plain));
    assert_eq!(
        grid.get(KEY).map(|job| (job.deliveries, job.error)),
        Some((0, None))
    );
}

#[test]
fn a_write_under_a_lock_revives_a_dead_job() {
    let mut grid = with_job(1);
    let version = grid.take_job(false).unwrap();
    grid.fail(version, "no route");
    let lock = grid.take(Source::Lock(key(KEY)), Some(LEASE_MS)).unwrap();
    let repair = Operation {
        condition: Some(Precondition::OneOf(vec![lock.version])),
        ..operation(KEY, write("2", None))
    };
    grid.command_as(anyone(), Action::One(repair)).unwrap();
    grid.run_for(LEASE_MS);
    assert_eq!(grid.job(), (0, EntryKind::Plain));
}

#[test]
fn a_backoff_ends_before_its_job_expires() {
    let mut grid = Grid::with_space(r#"{"ttl_ms":600}"#);
    grid.put(KEY, "1");
    let version = grid.take_job(false).unwrap();
    assert_eq!(grid.fail(version, "").leased_until, Some(grid.now + 300));
}

#[test]
fn only_a_take_of_its_key_gets_a_result() {
    let mut grid = with_job(1);
    let version = grid.take_job(false).unwrap();
    let result = Operation {
        kind: EntryKind::Result,
        ..operation("{g}result", write("7", None))
    };
    let finish = Action::Batch(vec![operation(KEY, Edit::Ack { version }), result]);
    grid.command_as(anyone(), finish).unwrap();
    grid.edit("{g}result", increment(None, "1")).unwrap();
    grid.check();
    let by_key = || Source::Key(key("{g}result"));
    assert_eq!(
        grid.take(by_key(), Some(LEASE_MS)).unwrap().value,
        json("8")
    );
    grid.run_for(LEASE_MS);
    assert_eq!(grid.take_job(false), None);
    assert_eq!(grid.count(&Filter::default()).of(State::Result), 1);
    assert!(grid.take(by_key(), None).is_some());
}
