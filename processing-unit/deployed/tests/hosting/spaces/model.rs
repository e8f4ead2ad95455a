//! Random operations against a map that is searched in full. Watchers' copies and SQL are rebuilt from the change events.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use deployed_units::spaces::{Marks, Precondition, Space};
use deployed_units::{Change, Row};
use grid_core::Timestamp;
use proptest::prelude::*;
use serde_json::Value;

use super::*;

const DEFINITION: &str = r#"{"indexes":[["a","b"],["b"]],"ttl_ms":500}"#;
const GROUPED: usize = 8;
static KEYS: LazyLock<Vec<Key>> = LazyLock::new(|| {
    let prefix = |number| if number < GROUPED { "{g}" } else { "k" };
    (0..20)
        .map(|number| key(&format!("{}{number}", prefix(number))))
        .collect()
});

type Fields = [Option<i64>; 2];
/// A prefix, conditions, and the sort key of a matching value.
type Case = (&'static str, &'static str, fn(Fields) -> Option<Fields>);
/// A take cannot use the filters after these.
const TAKE_FILTERS: usize = 6;
const FILTERS: [Case; 8] = [
    ("", "{}", |_| Some([None; 2])),
    ("k1", "{}", |_| Some([None; 2])),
    ("", r#"{"a":1}"#, |[a, b]| (a? == 1).then_some([a, b])),
    ("", r#"{"a":{"gt":-1,"lte":1}}"#, |[a, b]| {
        (0..=1).contains(&a?).then_some([a, b])
    }),
    ("", r#"{"a":0,"b":{"lt":1}}"#, |[a, b]| {
        (a? == 0 && b? < 1).then_some([a, b])
    }),
    ("{g}", r#"{"b":0}"#, |[_, b]| (b? == 0).then_some([b, None])),
    ("k1", r#"{"b":{"gte":0}}"#, |[_, b]| {
        (b? >= 0).then_some([b, None])
    }),
    ("k", r#"{"a":1}"#, |[a, b]| (a? == 1).then_some([a, b])),
];

#[derive(Clone, Debug)]
enum Verb {
    /// With a lifetime and a delay.
    Write(Fields, Option<u64>, Option<u64>),
    SetB(Option<i64>),
    AddToB,
    Delete,
    Ack,
    Renew,
    Release(Option<u64>),
    /// With a delay, since the backoff would outlast most entries.
    Fail,
    Touch(u64),
}

impl Verb {
    const fn delay_ms(&self) -> Option<u64> {
        match *self {
            Self::Write(_, _, delay_ms) | Self::Release(delay_ms) => delay_ms,
            Self::Fail => Some(20),
            _ => None,
        }
    }
}

/// A key, a verb, and whether the condition holds, if there is one.
type Request = (usize, Verb, Option<bool>);

#[derive(Clone, Debug)]
enum Step {
    Batch(Vec<Request>),
    TakeKey(usize, Option<u64>),
    TakeMatch {
        case: usize,
        partition: usize,
    },
    /// Time passes, and the background work lags.
    Lag(u64),
    Compare,
}

fn step() -> impl Strategy<Value = Step> {
    let field = || prop::option::weighted(0.8, -1..3_i64);
    let ms = |from| (from..20_u64).prop_map(|tens| 10 * tens);
    let request = |keys| {
        let verb = prop_oneof![
            4 => ([field(), field()], prop::option::of(ms(0)), prop::option::weighted(0.2, ms(1)))
                .prop_map(|(fields, ttl_ms, delay_ms)| Verb::Write(fields, ttl_ms, delay_ms)),
            1 => field().prop_map(Verb::SetB),
            5 => prop::sample::select(vec![Verb::AddToB, Verb::Delete, Verb::Ack, Verb::Renew, Verb::Release(None), Verb::Release(Some(50))]),
            2 => prop_oneof![Just(Verb::Fail), ms(1).prop_map(Verb::Touch)],
        ];
        (0..keys, verb, prop::option::weighted(0.2, any::<bool>()))
    };
    prop_oneof![
        12 => request(KEYS.len()).prop_map(|one| Step::Batch(vec![one])),
        3 => prop::collection::vec(request(GROUPED), 2..4).prop_map(Step::Batch),
        2 => (0..KEYS.len(), prop::option::of(ms(1))).prop_map(|(key, lease_ms)| Step::TakeKey(key, lease_ms)),
        4 => (0..TAKE_FILTERS, 0..3_usize).prop_map(|(case, partition)| Step::TakeMatch { case, partition }),
        1 => ms(0).prop_map(Step::Lag),
        1 => Just(Step::Compare),
    ]
}

#[derive(Clone, Copy, Debug, Default)]
struct Stored {
    fields: Fields,
    version: u64,
    arrival: u64,
    expires_at: Option<Timestamp>,
    leased_until: Option<Timestamp>,
    deliveries: u32,
    failures: u32,
    /// The versions of the last take, and of its holder's latest write.
    held: [u64; 2],
    delayed_until: Option<Timestamp>,
}

impl Stored {
    const fn state(&self) -> State {
        match (self.leased_until, self.delayed_until) {
            (Some(_), _) => State::Leased,
            (None, Some(_)) => State::Delayed,
            (None, None) => State::Waiting,
        }
    }

    fn lease_until(&mut self, end: Timestamp) {
        self.leased_until = Some(end.min(self.expires_at.unwrap_or(end)));
    }
}

fn text([a, b]: Fields) -> String {
    let present = [("a", a), ("b", b)]
        .into_iter()
        .filter_map(|(name, number)| Some((name, number?)));
    Value::from_iter(present).to_string()
}

#[derive(Clone, Default)]
struct Model {
    entries: BTreeMap<usize, Stored>,
    last_versions: [u64; 3],
}

fn partition_of(key: usize) -> usize {
    layout().partition_of(KEYS[key].id).0 as usize
}

impl Model {
    fn entry(&self, key: usize) -> Entry {
        let Stored {
            fields,
            version,
            expires_at,
            leased_until,
            deliveries,
            failures,
            delayed_until,
            ..
        } = self.entries[&key];
        Entry {
            key: KEYS[key].text.clone(),
            value: json(&text(fields)),
            version,
            expires_at,
            leased_until: leased_until.or(delayed_until),
            deliveries,
            marks: Marks {
                failures,
                ..Marks::default()
            },
            error: (failures > 0).then(|| "boom".to_owned()),
        }
    }

    /// Records the version from the grid's reply, and asserts that it has risen. `version` is `None` for a rejected batch.
    fn record_version(&mut self, key: usize, version: Option<u64>) -> u64 {
        let last = &mut self.last_versions[partition_of(key)];
        let version = version.unwrap_or(*last + 1);
        assert!(std::mem::replace(last, version) < version);
        version
    }

    fn operation(&self, (key, verb, holds): &Request) -> Operation {
        let seen = self.entries.get(key).copied().unwrap_or_default();
        let version = seen.held[key % 2];
        let edit = match *verb {
            Verb::Write(fields, ttl_ms, _) => write(&text(fields), ttl_ms),
            Verb::SetB(b) => patch(&serde_json::json!({"b": b}).to_string()),
            Verb::AddToB => increment(Some("b"), "1"),
            Verb::Delete => Edit::Delete,
            Verb::Ack => Edit::Ack { version },
            Verb::Renew => Edit::Renew {
                version,
                lease_ms: 150,
            },
            Verb::Release(_) => Edit::Release { version },
            Verb::Fail => Edit::Fail {
                version,
                error: "boom".to_owned(),
            },
            Verb::Touch(ttl_ms) => Edit::Touch {
                ttl_ms: Some(ttl_ms),
            },
        };
        let condition =
            holds.map(|holds| Precondition::OneOf(vec![if holds { seen.version } else { 1 }]));
        Operation {
            key: KEYS[*key].clone(),
            condition,
            edit,
            delay_ms: verb.delay_ms(),
            kind: EntryKind::Plain,
        }
    }

    /// `seen` is the entry whose versions the request names, and `issued` the version in its reply.
    fn edit(
        &mut self,
        (key, verb, holds): &Request,
        (seen, issued): (Stored, Option<u64>),
        now: Timestamp,
    ) -> Result<(), Code> {
        let old = self.entries.remove(key);
        let mut new = old.unwrap_or(Stored {
            expires_at: Some(now + 500),
            ..Stored::default()
        });
        let is_holder = holds.is_some() && new.held[1] == new.version;
        // A write has replaced the job that fails.
        let delay_ms = verb
            .delay_ms()
            .filter(|_| !matches!(verb, Verb::Fail) || new.deliveries > 0);
        match *verb {
            _ if holds.is_some_and(|holds| !holds || seen.version != new.version) => {
                return Err(Code::VersionConflict);
            }
            Verb::SetB(_) if old.is_none() => return Err(Code::NotFound),
            Verb::Touch(_) if old.is_none() => return Ok(()),
            Verb::Touch(ttl_ms) => new.expires_at = Some(now + ttl_ms),
            Verb::Ack | Verb::Renew | Verb::Release(_) | Verb::Fail
                if new.leased_until.is_none() || !new.held.contains(&seen.held[key % 2]) =>
            {
                return Err(Code::LeaseLost);
            }
            Verb::Ack if new.held[1] != new.version => {
                (new.leased_until, new.deliveries, new.failures) = (None, 0, 0)
            }
            Verb::Delete | Verb::Ack => return Ok(()),
            Verb::Write(fields, ttl_ms, _) => {
                new.delayed_until = None;
                if !(is_holder && new.leased_until.is_some()) {
                    (new.deliveries, new.failures) = (0, 0);
                }
                (new.fields, new.expires_at) = (
                    fields,
                    (ttl_ms != Some(0)).then(|| now + ttl_ms.unwrap_or(500)),
                );
            }
            Verb::SetB(b) => new.fields[1] = b,
            Verb::AddToB => *new.fields[1].get_or_insert(0) += 1,
            Verb::Renew => new.lease_until(now + 150),
            Verb::Release(_) => new.leased_until = None,
            Verb::Fail => {
                new.leased_until = None;
                new.failures += u32::from(new.deliveries > 0);
            }
        }
        new.delayed_until = new.delayed_until.max(delay_ms.map(|ms| now + ms));
        new.expires_at = new.expires_at.and(new.expires_at.max(new.leased_until));
        if new.expires_at.is_some() && new.expires_at <= new.delayed_until {
            return Err(Code::BadRequest);
        }
        if !matches!(verb, Verb::Renew | Verb::Touch(_)) {
            new.version = self.record_version(*key, issued);
            if is_holder {
                new.held[1] = new.version;
            }
        }
        if old.is_none() || matches!(verb, Verb::Release(_) | Verb::Ack | Verb::Fail) {
            new.arrival = new.version;
        }
        self.entries.insert(*key, new);
        Ok(())
    }

    fn batch(&mut self, grid: &mut Grid, requests: &[Request]) {
        let operations = requests.iter().map(|request| self.operation(request));
        let reply = grid.command_as(anyone(), Action::Batch(operations.collect()));
        let mut next = self.clone();
        let expected = requests.iter().enumerate().try_for_each(|(at, request)| {
            let written = if let Ok(Done::Batch(all)) = &reply {
                Some(&all[at])
            } else {
                None
            };
            assert!(
                written
                    .is_none_or(|written| written.existed == next.entries.contains_key(&request.0))
            );
            let seen = self.entries.get(&request.0).copied().unwrap_or_default();
            next.edit(
                request,
                (seen, written.map(|written| written.version)),
                grid.now,
            )
            .map_err(|code| (code, Some(at as u32)))
        });
        assert_eq!(
            reply
                .map(drop)
                .map_err(|error| (error.code, error.operation)),
            expected
        );
        if expected.is_ok() {
            *self = next;
        }
        let key = requests[0].0;
        assert_eq!(
            grid.get(&KEYS[key].text),
            self.entries.contains_key(&key).then(|| self.entry(key))
        );
    }

    fn take(
        &mut self,
        grid: &mut Grid,
        source: Source,
        lease_ms: Option<u64>,
        expected: Option<usize>,
    ) {
        let peeked = grid.read_as(anyone(), true, Read::Peek(source.clone()));
        assert_eq!(peeked.unwrap() == Found::Peek(None), expected.is_none());
        let taken = grid.take(source, lease_ms);
        if let Some((key, lease_ms)) = expected.zip(lease_ms) {
            let version = self.record_version(key, taken.as_ref().map(|entry| entry.version));
            let stored = self.entries.get_mut(&key).unwrap();
            stored.version = version;
            stored.deliveries += 1;
            stored.held = [version; 2];
            stored.lease_until(grid.now + lease_ms);
        }
        assert_eq!(taken, expected.map(|key| self.entry(key)));
        self.entries
            .retain(|key, _| lease_ms.is_some() || Some(*key) != expected);
    }

    fn matching(&self, (prefix, _, order): Case) -> Vec<(Fields, usize)> {
        let all = self
            .entries
            .iter()
            .filter(|(key, _)| KEYS[**key].text.starts_with(prefix));
        let mut found: Vec<_> = all
            .filter_map(|(key, stored)| Some((order(stored.fields)?, *key)))
            .collect();
        found.sort_by_key(|(order, key)| (*order, &KEYS[*key].text));
        found
    }

    fn compare(&self, grid: &mut Grid) {
        grid.run_for(0);
        grid.check();
        let space =
            Space::from_manifest(&grid.describe(SPACE).unwrap().active.unwrap().manifest).unwrap();
        let changes = grid.changes.iter().filter_map(|change| {
            if let Change::Space(change) = change {
                Some(change)
            } else {
                None
            }
        });
        for case in FILTERS {
            let filter = filter(case.0, case.1);
            let mut expected: Vec<_> = self
                .matching(case)
                .iter()
                .map(|(_, key)| self.entry(*key))
                .collect();
            assert_eq!(grid.select(&filter, false, 3).unwrap(), expected);
            let counts = grid.count(&filter);
            for state in [State::Waiting, State::Delayed, State::Leased] {
                let in_state = |(_, key): &(Fields, usize)| self.entries[key].state() == state;
                let wanted = self.matching(case).into_iter().filter(in_state);
                let wanted: Vec<_> = wanted.map(|(_, key)| self.entry(key)).collect();
                assert_eq!(counts.of(state), wanted.len() as u64);
                assert_eq!(
                    grid.select_in(Some(state), &filter, false, 2).unwrap(),
                    wanted
                );
            }
            expected.reverse();
            assert_eq!(grid.select(&filter, true, 2).unwrap(), expected);

            let plan = filter
                .plan_reading(space.entity.indexes().map(|(_, _, index)| index))
                .unwrap();
            let mut copy = BTreeMap::new();
            for change in changes.clone() {
                let [before, after] = plan.matches(change);
                assert_eq!(copy.remove(&change.entry.key).is_some(), before);
                copy.extend(after.then_some((&change.entry.key, &change.entry)));
            }
            assert_eq!(
                copy,
                expected.iter().map(|entry| (&entry.key, entry)).collect()
            );
        }
        let mut sql = BTreeMap::new();
        sql.extend(changes.map(|change| (change.id, Row::from(change))));
        sql.retain(|_, row| !row.is_deleted);
        assert_eq!(
            sql,
            grid.records()
                .into_iter()
                .map(|row| (row.of.key, row))
                .collect()
        );
    }

    fn run(&mut self, grid: &mut Grid, step: Step) {
        let is_free = |key: &usize| {
            self.entries.get(key).is_some_and(|stored| {
                stored.leased_until.is_none() && stored.delayed_until.is_none()
            })
        };
        match step {
            Step::Batch(requests) => self.batch(grid, &requests),
            Step::TakeKey(key, lease_ms) => {
                let expected = Some(key).filter(is_free);
                self.take(grid, Source::Key(KEYS[key].clone()), lease_ms, expected);
            }
            Step::TakeMatch { case, partition } => {
                grid.run_for(0);
                let free = self
                    .matching(FILTERS[case])
                    .into_iter()
                    .filter(|(_, key)| is_free(key) && partition_of(*key) == partition);
                let first = free.min_by_key(|(order, key)| (*order, self.entries[key].arrival));
                let source = Source::Filter {
                    home: home_keys(layout())[partition],
                    filter: filter(FILTERS[case].0, FILTERS[case].1),
                };
                self.take(grid, source, Some(100), first.map(|(_, key)| key));
            }
            Step::Lag(ms) => {
                grid.now = grid.now + ms;
                self.entries.retain(|_, stored| {
                    stored.leased_until.take_if(|end| *end <= grid.now);
                    stored.delayed_until.take_if(|end| *end <= grid.now);
                    stored.expires_at.is_none_or(|end| grid.now < end)
                });
            }
            Step::Compare => self.compare(grid),
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn a_space_agrees_with_a_naive_model(steps in prop::collection::vec(step(), 1..250)) {
        let (mut grid, mut model) = (Grid::with_space(DEFINITION), Model::default());
        for step in steps {
            model.run(&mut grid, step);
        }
        model.compare(&mut grid);
    }
}
