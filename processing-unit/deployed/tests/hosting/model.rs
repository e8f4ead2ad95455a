//! Random commands, deployments, background steps and snapshots give the results of a naive model.

use std::collections::BTreeMap;

use deployed_units::ordering::Range;
use deployed_units::{Action, Called, Change, Find, Outcome};
use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::grid::{Expect as _, Grid, encoded};
use crate::large::{UNIT, features_grid, finish_background_work, upgrade};

/// The neighbours 0 and 1, and 2 and 3, share a group.
const SHEETS: [&str; 4] = ["a", "a:1", "b:", "b:é:2"];
/// In the order of indexes.
const RANKS: [&str; 16] = [
    "null",
    "false",
    "true",
    "-10",
    "-9.5",
    "0",
    "0.25",
    "9",
    "10",
    "9007199254740992",
    "9007199254740993",
    r#""""#,
    r#""10""#,
    r#""a""#,
    r#""a b""#,
    r#""é""#,
];
/// Enough for entities to outgrow their compact form, and for background passes to take several steps.
const KEYS: usize = 200;

#[derive(Clone, Debug)]
struct Scan {
    from: Option<usize>,
    to: Option<usize>,
    reverse: bool,
    limit: usize,
}

#[derive(Clone, Debug)]
enum Op {
    Put(usize, i64, Option<usize>),
    Remove(usize),
    Get(usize),
    Add(i64),
    Count,
    Scan(Scan),
    Index(Scan),
    Member(Vec<Op>),
    Delete,
    Fail(&'static str),
}

#[derive(Clone, Debug)]
enum Step {
    Command(usize, Vec<Op>),
    Query(usize, Op),
    /// Pages through the index over all sheets.
    Find {
        reverse: bool,
        limit: u32,
    },
    /// Upgrades, or rolls back.
    SwitchVersion,
    Background(usize),
    Restore,
}

fn key(number: usize) -> String {
    format!("{}{}", number / 3, ["", "/", "é"][number % 3])
}

fn rank(position: usize) -> Value {
    RANKS[position].parse().unwrap()
}

fn read() -> impl Strategy<Value = Op> {
    let scan = |values: usize| {
        (
            option::of(0..values),
            option::of(0..values),
            any::<bool>(),
            0..80_usize,
        )
            .prop_map(|(from, to, reverse, limit)| Scan {
                from,
                to,
                reverse,
                limit,
            })
    };
    prop_oneof![
        (0..KEYS).prop_map(Op::Get),
        Just(Op::Count),
        scan(KEYS).prop_map(Op::Scan),
        scan(RANKS.len()).prop_map(Op::Index),
    ]
}

fn ops() -> impl Strategy<Value = Vec<Op>> {
    // A few keys are hot, so that one call often writes the same row twice.
    let keys = || prop_oneof![0..4_usize, 0..KEYS];
    let put = |(key, n, rank)| Op::Put(key, n, rank);
    let ranks = || option::weighted(0.8, 0..RANKS.len());
    let op = prop_oneof![
        12 => (keys(), 0..99_i64, ranks()).prop_map(put),
        6 => keys().prop_map(Op::Remove),
        3 => (-3..9_i64).prop_map(Op::Add),
        10 => read(),
        1 => prop::sample::select(vec!["reject", "panic"]).prop_map(Op::Fail),
    ];
    let list = prop_oneof![
        8 => vec(op, 0..6),
        3 => vec((0..KEYS, 0..99_i64, ranks()).prop_map(put), 0..70),
        1 => Just((0..KEYS / 2).map(Op::Remove).collect()),
    ];
    (list, option::weighted(0.08, Just(Op::Delete)))
        .prop_map(|(list, last)| list.into_iter().chain(last).collect())
}

fn step() -> impl Strategy<Value = Step> {
    let member = option::weighted(0.3, ops().prop_map(Op::Member));
    let command = (0..SHEETS.len(), member, ops()).prop_map(|(sheet, member, own)| {
        Step::Command(sheet, member.into_iter().chain(own).collect())
    });
    let query = prop_oneof![read(), vec(read(), 1).prop_map(Op::Member)];
    prop_oneof![
        20 => command,
        8 => (0..SHEETS.len(), query).prop_map(|(sheet, op)| Step::Query(sheet, op)),
        2 => (any::<bool>(), 20..60_u32).prop_map(|(reverse, limit)| Step::Find { reverse, limit }),
        3 => Just(Step::SwitchVersion),
        5 => (1..6_usize).prop_map(Step::Background),
        2 => Just(Step::Restore),
    ]
}

impl Scan {
    fn to_json(&self, bound: impl Fn(usize) -> Value) -> Value {
        let mut scan = json!({"reverse": self.reverse, "limit": self.limit});
        for (name, number) in [("from", self.from), ("to", self.to)] {
            if let Some(number) = number {
                scan[name] = bound(number);
            }
        }
        scan
    }

    /// Each row is its sorting value, its key and its `n`.
    fn select<T: Ord>(
        &self,
        mut rows: Vec<(T, &String, i64)>,
        bound: impl Fn(usize) -> T,
    ) -> Value {
        let (from, to) = (self.from.map(&bound), self.to.map(&bound));
        rows.retain(|(value, ..)| {
            from.iter().all(|from| from <= value) && to.iter().all(|to| value < to)
        });
        rows.sort();
        if self.reverse {
            rows.reverse();
        }
        rows.iter()
            .take(self.limit)
            .map(|(_, key, n)| json!([key, n]))
            .collect()
    }
}

fn to_json(sheet: usize, ops: &[Op]) -> Value {
    let one = |op: &Op| match op {
        Op::Put(at, n, None) => json!({"put": {"key": key(*at), "n": n}}),
        Op::Put(at, n, Some(r)) => json!({"put": {"key": key(*at), "n": n, "rank": rank(*r)}}),
        Op::Remove(at) => json!({"remove": key(*at)}),
        Op::Get(at) => json!({"get": key(*at)}),
        Op::Add(amount) => json!({"add": amount}),
        Op::Count => json!("count"),
        Op::Scan(scan) => json!({"scan": scan.to_json(|at| key(at).into())}),
        Op::Index(scan) => json!({"index": scan.to_json(rank)}),
        Op::Member(ops) => {
            json!({"member": {"id": SHEETS[sheet ^ 1], "ops": to_json(sheet ^ 1, ops)}})
        }
        Op::Delete => json!("delete"),
        Op::Fail(how) => json!(how),
    };
    ops.iter().map(one).collect()
}

#[derive(Clone, Default)]
struct Sheet {
    balance: i64,
    /// Each with its `n` and its position in [`RANKS`].
    cells: BTreeMap<String, (i64, Option<usize>)>,
}

#[derive(Clone, Default)]
struct Model([Sheet; 4]);

impl Model {
    /// `None` if the call fails.
    fn run(&mut self, sheet: usize, ops: &[Op]) -> Option<Value> {
        ops.iter().map(|op| self.run_one(sheet, op)).collect()
    }

    fn run_one(&mut self, sheet: usize, op: &Op) -> Option<Value> {
        let Sheet { balance, cells } = &mut self.0[sheet];
        Some(match op {
            Op::Put(at, n, rank) => {
                cells.insert(key(*at), (*n, *rank));
                Value::Null
            }
            Op::Remove(at) => {
                cells.remove(&key(*at));
                Value::Null
            }
            Op::Delete => {
                self.0[sheet] = Sheet::default();
                Value::Null
            }
            Op::Add(amount) => {
                *balance += amount;
                u64::try_from(*balance).ok()?.into()
            }
            Op::Get(at) => cells.get(&key(*at)).map(|(n, _)| *n).into(),
            Op::Count => cells.len().into(),
            Op::Scan(scan) => scan.select(
                cells
                    .iter()
                    .map(|(key, (n, _))| (key.clone(), key, *n))
                    .collect(),
                key,
            ),
            Op::Index(scan) => {
                let ranked = cells
                    .iter()
                    .filter_map(|(key, (n, rank))| Some(((*rank)?, key, *n)));
                scan.select(ranked.collect(), |rank| rank)
            }
            Op::Member(ops) => self.run(sheet ^ 1, ops)?,
            Op::Fail(_) => return None,
        })
    }

    /// All cells as the active version stores them, in the order of the index: rank, sheet, key and value.
    fn rows(&self, is_upgraded: bool) -> Vec<(Option<usize>, (String, String, Value))> {
        let mut rows = Vec::new();
        for (id, sheet) in SHEETS.iter().zip(&self.0) {
            for (key, (n, position)) in &sheet.cells {
                let mut value = if is_upgraded {
                    json!({"m": n + 1_000})
                } else {
                    json!({"n": n})
                };
                if let Some(position) = position {
                    value["rank"] = rank(*position);
                }
                rows.push((*position, (id.to_string(), key.clone(), value)));
            }
        }
        rows.sort_by_key(|(position, _)| *position);
        rows
    }
}

/// Runs a background step if an index waits for its migration, and returns whether it did.
fn wait_for_index(grid: &mut Grid, outcome: &Outcome) -> bool {
    grid.now = grid.now + 1_000;
    matches!(outcome, Outcome::Busy(reason) if reason.contains("rows are migrated"))
        && grid.step_until(grid.now + 1_000)
}

fn retrying(grid: &mut Grid, call: impl Fn(&mut Grid) -> Called) -> Called {
    loop {
        let called = call(grid);
        if !wait_for_index(grid, &called.outcome) {
            return called;
        }
    }
}

/// All pages of an index or a listing: entity ID, row key and value.
pub(crate) fn find_all(
    grid: &mut Grid,
    (entity, name): (&str, &str),
    reverse: bool,
    limit: u32,
) -> Vec<(String, String, Value)> {
    let mut find = Find {
        unit: UNIT.to_owned(),
        entity: entity.to_owned(),
        name: name.to_owned(),
        prefix: String::new(),
        range: Range {
            reverse,
            limit,
            ..Range::default()
        },
        caller: None,
        roles: grid.roles,
        own_roles: Vec::new(),
    };
    let mut rows = Vec::new();
    loop {
        grid.now = grid.now + 1_000;
        let page = match grid.find(&find) {
            Err(outcome) if wait_for_index(grid, &outcome) => continue,
            page => page.unwrap(),
        };
        assert!(page.rows.len() <= limit as usize);
        find.range.after = page.next();
        rows.extend(page.rows.into_iter().map(|row| {
            (
                row.id,
                row.key.unwrap_or_default(),
                row.value.as_str().parse().unwrap(),
            )
        }));
        if find.range.after.is_none() {
            return rows;
        }
    }
}

/// The database is built from the change events, and `grid verify` compares it with the records.
pub(crate) fn assert_changes_match_records(grid: &Grid) {
    let mut database = BTreeMap::new();
    for change in &grid.changes {
        if let Change::Stored(row) = change {
            database.insert((row.of.key, &row.key), row);
        }
    }
    for row in &grid.records() {
        assert_eq!(database.get(&(row.of.key, &row.key)), Some(&row));
    }
    assert_eq!(
        database.values().filter(|row| !row.is_deleted).count(),
        grid.records().len()
    );
}

fn path(sheet: usize) -> String {
    format!("{UNIT}/sheet/{}", SHEETS[sheet])
}

fn command(grid: &mut Grid, model: &mut Model, sheet: usize, ops: &[Op]) {
    let called = retrying(grid, |grid| {
        grid.command(&path(sheet), "run", json!({"ops": to_json(sheet, ops)}))
    });
    let mut next = model.clone();
    match (next.run(sheet, ops), &called.outcome) {
        (Some(output), _) => {
            assert_eq!(called.done(), output, "{ops:?}");
            *model = next;
        }
        (None, Outcome::Rejected { .. }) => {}
        (None, _) => assert!(
            called
                .failed(deployed_units::Cause::Panic)
                .contains("asked")
        ),
    }
}

fn compare(steps: Vec<Step>) {
    let (mut grid, mut model, mut is_upgraded) = (features_grid(), Model::default(), false);
    let mut snapshots = Vec::new();
    for step in steps {
        // The fuel budgets refill, while background work runs only in its own steps.
        grid.now = grid.now + 1_000;
        match step {
            Step::Command(sheet, ops) => command(&mut grid, &mut model, sheet, &ops),
            Step::Query(sheet, op) => {
                let ops = [op];
                let called = retrying(&mut grid, |grid| {
                    grid.query(&path(sheet), "read", json!({"ops": to_json(sheet, &ops)}))
                });
                assert_eq!(Some(called.done()), model.run(sheet, &ops), "{ops:?}");
            }
            Step::Find { reverse, limit } => {
                let mut found = find_all(&mut grid, ("sheet", "by_rank"), reverse, limit);
                if reverse {
                    found.reverse();
                }
                let ranked = model
                    .rows(is_upgraded)
                    .into_iter()
                    .filter_map(|(rank, row)| rank.map(|_| row));
                assert_eq!(found, ranked.collect::<Vec<_>>());
            }
            Step::SwitchVersion => {
                grid.begin(
                    UNIT,
                    if is_upgraded {
                        Action::Rollback
                    } else {
                        upgrade()
                    },
                )
                .unwrap();
                while grid.deliver_one() {}
                is_upgraded = !is_upgraded;
            }
            Step::Background(count) => {
                for _ in 0..count {
                    grid.step_until(grid.now + 1_000);
                }
            }
            Step::Restore => {
                grid.check();
                assert_changes_match_records(&grid);
                if snapshots.is_empty() {
                    snapshots.extend(grid.views().into_iter().map(|view| (encoded(&view), view)));
                }
            }
        }
    }
    finish_background_work(&mut grid);
    assert!(
        snapshots
            .iter()
            .all(|(bytes, view)| *bytes == encoded(view)),
        "a snapshot's view has changed"
    );
    let stored = grid.records().into_iter().filter_map(|row| {
        let key = row.key.strip_prefix("cells/")?.to_owned();
        Some((
            (row.of.id, key),
            row.value.as_str().parse::<Value>().unwrap(),
        ))
    });
    let expected = model
        .rows(is_upgraded)
        .into_iter()
        .map(|(_, (id, key, value))| ((id, key), value));
    assert_eq!(BTreeMap::from_iter(stored), BTreeMap::from_iter(expected));

    for sheet in 0..SHEETS.len() {
        grid.now = grid.now + 1_000;
        if is_upgraded {
            let rows = model.0[sheet]
                .cells
                .iter()
                .map(|(key, (n, _))| (*n, key, *n));
            let first = Scan {
                from: None,
                to: None,
                reverse: false,
                limit: 100,
            };
            let found = grid.query(&path(sheet), "read", json!({"ops": ["by_m"]}));
            assert_eq!(found.done()[0], first.select(rows.collect(), |_| 0));
        }
        command(&mut grid, &mut model, sheet, &[Op::Add(0), Op::Delete]);
    }
    finish_background_work(&mut grid);
    let status = grid.status();
    assert_eq!(
        (status.entities, status.bytes, grid.records().len()),
        (0, 0, 0)
    );
    assert!(
        status.indexes.values().all(|index| index.entries == 0),
        "{status:?}"
    );
}

proptest! {
    // A case takes a few seconds. `PROPTEST_CASES` asks for more.
    #![proptest_config(ProptestConfig { cases: 5, max_shrink_time: 20_000, ..ProptestConfig::default() })]

    #[test]
    fn rows_indexes_and_groups_match_a_model_through_migrations_and_snapshots(steps in vec(step(), 1..100)) {
        compare(steps);
    }
}
