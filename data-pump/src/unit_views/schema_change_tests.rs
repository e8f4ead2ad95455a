//! Random schema changes between writes. Each is refused with its reason, or reads, indexes and settled views equal a model.
//! `TEST_SEED` is the first seed, and `TEST_FULL=1` runs more of them.
//!
//! Each version is a generated module. A row's `tag` determines its other fields, so the module writes and migrates rows by
//! looking them up in a table, and needs no parser.

#![allow(clippy::unwrap_used, reason = "helpers of tests")]

#[allow(dead_code, reason = "the host's own tests use the rest")]
#[path = "../../../processing-unit/deployed/tests/hosting/grid.rs"]
mod host;

use std::collections::BTreeMap;

use processing_unit::units::compatibility::{Break, Class, deployment_breaks, rollback_breaks};
use processing_unit::units::limits::ROLLBACKS_MAX;
use processing_unit::units::manifest::Manifest;
use processing_unit::units::{self, Action, Find, Json, Outcome};
use serde_json::{Value, json};

use super::tests::settle;
use crate::audit::sha256;
use crate::pump::tests::fixtures::{TestDatabase, open};
use crate::pump::tests::units::{texts, write_next};
use host::{Expect as _, Grid, release};

const CARTS: [&str; 3] = ["a", "b", "c"];
const FIELDS_MAX: usize = 6;
/// The different values of a field.
const VALUES: usize = 4;
const SQL_ROWS: &str = "SELECT (to_jsonb(line) - 'data' - 'state_version')::text FROM unit_shop.cart_lines line ORDER BY id, key";

struct Random(u64);

impl Random {
    fn below(&mut self, end: usize) -> usize {
        self.0 += 1;
        usize::from(sha256(&[&self.0.to_le_bytes()])[0]) % end
    }
}

#[derive(Clone, Debug, Default)]
struct Field {
    name: String,
    is_text: bool,
    /// A migration that changes only this leaves the schema as it is, like one from euros to cents.
    offset: usize,
    default: Option<usize>,
}

impl Field {
    fn value(&self, number: usize) -> Value {
        let digit = (number + self.offset) % 10;
        if self.is_text {
            json!(digit.to_string())
        } else {
            json!(digit)
        }
    }
}

/// A row, whose tag is `VALUES` times the number of its fields after the first, plus the value of the first.
fn stored(fields: &[Field], tag: usize) -> Value {
    let mut row = json!({"tag": format!("~~{}", letter(tag))});
    for (at, field) in fields.iter().enumerate().take(tag / VALUES + 1) {
        row[&field.name] = field.value((tag + at) % VALUES);
    }
    row
}

fn with_defaults(fields: &[Field], tag: usize) -> Value {
    let mut row = stored(fields, tag);
    for field in &fields[tag / VALUES + 1..] {
        if let Some(default) = field.default {
            row[&field.name] = field.value(default);
        }
    }
    row
}

fn letter(number: usize) -> char {
    char::from(b'A' + number as u8)
}

#[derive(Clone, Debug, Default)]
struct Version {
    state_version: u32,
    fields: Vec<Field>,
    indexed: usize,
    /// The kind of its migrations from and to the previous version.
    migration: Option<&'static str>,
}

impl Version {
    fn describe(&self) -> Value {
        let mut properties = json!({"tag": {"type": "string"}});
        for field in &self.fields {
            properties[&field.name] =
                json!({"type": if field.is_text { "string" } else { "integer" }});
            if let Some(default) = field.default {
                properties[&field.name]["default"] = field.value(default);
            }
        }
        let mut items = vec![
            json!({"kind": "command", "name": "put", "roles": ["anyone"]}),
            json!({"kind": "query", "name": "all", "roles": ["anyone"]}),
            json!({"kind": "query", "name": "up_to", "roles": ["anyone"]}),
            json!({"kind": "collection", "name": "lines", "data": {"type": "object", "properties": properties}}),
            json!({"kind": "index", "name": "sorted", "collection": "lines", "fields": [self.fields[self.indexed].name], "roles": ["anyone"]}),
        ];
        if let Some(kind) = self.migration {
            let (new, collection) = (
                self.state_version,
                (kind == "row_migration").then_some("lines"),
            );
            for (name, versions) in [("up", [new - 1, new]), ("down", [new, new - 1])] {
                items.push(json!({"kind": kind, "name": name, "collection": collection, "versions": versions, "converts": []}));
            }
        }
        json!({"name": "shop", "interface": 2, "entities": [{"name": "cart", "state_version": self.state_version, "items": items}]})
    }

    fn manifest(&self) -> Manifest {
        Manifest::parse(&Json::parse(self.describe().to_string().as_bytes(), 1 << 20).unwrap())
            .unwrap()
    }

    /// Its memory has the names at 0, the manifest at 16, this version's rows at 4096, the previous one's at 8192, and the
    /// results of imports at 16384. A row takes 128 bytes, the first of which is its length.
    fn module(&self, previous: &Self) -> Action {
        let manifest = self.describe().to_string();
        let mut data = format!("linessorted[]   {manifest}").into_bytes();
        for (start, version) in [(4096, self), (8192, previous)] {
            for tag in 0..VALUES * FIELDS_MAX {
                let row = stored(&version.fields, tag).to_string();
                data.resize(start + 128 * tag, 0);
                data.push(row.len() as u8);
                data.extend(row.bytes());
            }
        }
        let data = Vec::from_iter(data.iter().map(|byte| format!("\\{byte:02x}"))).concat();
        let imports = [
            ("input", 0, "i32"),
            ("read", 1, ""),
            ("reply", 2, ""),
            ("put", 6, ""),
            ("scan", 8, "i32"),
            ("scan_index", 12, "i32"),
        ]
        .map(|(name, count, result)| {
            format!(
                r#"(import "spacegrid_v2" "{name}" (func ${name} (param {}) (result {result})))"#,
                "i32 ".repeat(count)
            )
        })
        .concat();
        let (length, converts) = (
            manifest.len(),
            u8::from(self.migration == Some("row_migration")),
        );
        let (lines, none) = ("(i32.const 0) (i32.const 5)", "(i32.const 0) (i32.const 0)");
        let row = "(i32.add (local.get $row) (i32.const 1)) (i32.load8_u (local.get $row))";
        let text = format!(
            r#"(module {imports} (memory (export "memory") 1) (data (i32.const 0) "{data}")
            (func $fetch (param i32) (result i32) (call $read (i32.const 16384)) (local.get 0))
            (func (export "spacegrid_describe") (call $reply (i32.const 16) (i32.const {length})))
            (func (export "spacegrid_call") (param i32) (param $item i32) (local $at i32) (local $row i32)
              (if (i32.eq (local.get $item) (i32.const 1)) (then
                (call $reply (i32.const 16384) (call $fetch (call $scan {lines} {none} {none} (i32.const 0) (i32.const 99))))
                (return)))
              (if (i32.eq (local.get $item) (i32.const 2)) (then
                (call $reply (i32.const 16384) (call $fetch (call $scan_index (i32.const 5) (i32.const 6) (i32.const 11) (i32.const 2)
                  {none} (i32.const 16384) (call $fetch (call $input)) {none} (i32.const 4) (i32.const 99))))
                (return)))
              (if (local.get $item) (then (if (i32.eqz (i32.const {converts})) (then (return)))))
              (drop (call $fetch (call $input)))
              (local.set $at (i32.const 16384))
              (loop $find_tag (br_if $find_tag
                (i32.ne (i32.load16_u (local.tee $at (i32.add (local.get $at) (i32.const 1)))) (i32.const 0x7e7e))))
              (local.set $row (i32.add
                (select (i32.const 8192) (i32.const 4096) (i32.eq (local.get $item) (i32.const 6)))
                (i32.mul (i32.sub (i32.load8_u offset=2 (local.get $at)) (i32.const 65)) (i32.const 128))))
              (if (local.get $item)
                (then (call $reply {row}))
                (else (call $put {lines} (i32.add (local.get $at) (i32.const 3)) (i32.const 1) {row})))))"#
        );
        release(&wat::parse_str(text).unwrap())
    }
}

/// Whether a change is accepted as with `--allow api`, which a changed index needs. It must be refused if it harms a field.
fn is_accepted(mut breaks: Vec<Break>, harmed: Option<&Field>) -> bool {
    breaks.retain(|one| one.class != Class::Api);
    match harmed {
        Some(field) => assert!(
            breaks.iter().any(|one| one.reason.contains(&field.name)),
            "{field:?}: {breaks:?}"
        ),
        None => assert!(breaks.is_empty(), "{breaks:?}"),
    }
    breaks.is_empty()
}

struct Run {
    grid: Grid,
    random: Random,
    /// Those that rollbacks return to, then the active one.
    versions: Vec<Version>,
    /// The model: each row's tag, by cart and key.
    rows: BTreeMap<(&'static str, char), usize>,
}

impl Run {
    fn new(seed: u64) -> Self {
        let first = Version {
            state_version: 1,
            fields: vec![Field {
                name: "first".to_owned(),
                ..Field::default()
            }],
            ..Version::default()
        };
        let mut grid = Grid::new();
        grid.change("shop", first.module(&first)).unwrap();
        Self {
            grid,
            random: Random(seed << 32),
            versions: vec![first],
            rows: BTreeMap::new(),
        }
    }

    fn active(&self) -> &Version {
        self.versions.last().unwrap()
    }

    fn write(&mut self) {
        let (cart, key) = (
            CARTS[self.random.below(CARTS.len())],
            letter(self.random.below(26)),
        );
        let tag = VALUES * (self.active().fields.len() - 1) + self.random.below(VALUES);
        let input = json!(format!("~~{}{key}", letter(tag)));
        self.grid
            .command(&format!("shop/cart/{cart}"), "put", input)
            .done();
        self.rows.insert((cart, key), tag);
    }

    fn deploy(&mut self) {
        let old = self.active().clone();
        let (mut new, random) = (old.clone(), &mut self.random);
        let (at, name) = (
            random.below(old.fields.len()),
            format!("f{}", random.0 as u32),
        );
        let default = Some(random.below(VALUES + 1)).filter(|value| *value < VALUES);
        new.migration = [
            None,
            Some("migration"),
            Some("row_migration"),
            Some("row_migration"),
        ][random.below(4)];
        let converts = new.migration == Some("row_migration");
        let change = random.below(7);
        match change {
            0 => new.fields[at].name = name,
            1 => new.fields[at].is_text ^= true,
            2 | 3 if converts => new.fields[old.indexed].offset += 3,
            2 | 4 if old.fields.len() < FIELDS_MAX => {
                new.fields.push(Field {
                    name,
                    default,
                    ..Field::default()
                });
                (new.migration, new.indexed) = (None, old.fields.len());
            }
            5 => new.fields[old.indexed].default = default,
            _ => new.indexed = at,
        }
        new.state_version += u32::from(new.migration.is_some());
        let harmed = old.fields.get(at).filter(|_| change < 2 && !converts);
        if is_accepted(deployment_breaks(&old.manifest(), &new.manifest()), harmed) {
            self.grid.change("shop", new.module(&old)).unwrap();
            self.versions.push(new);
            if self.versions.len() > ROLLBACKS_MAX + 1 {
                self.versions.remove(0);
            }
        }
    }

    fn roll_back(&mut self) {
        let [.., target, active] = &self.versions[..] else {
            let reason = self.grid.change("shop", Action::Rollback).unwrap_err();
            assert!(reason.contains("no earlier version"), "{reason}");
            return;
        };
        let added = active.fields.get(target.fields.len());
        if is_accepted(
            rollback_breaks(&active.manifest(), &target.manifest()),
            added,
        ) {
            self.grid.change("shop", Action::Rollback).unwrap();
            self.versions.pop();
        }
    }

    fn step(&mut self) {
        match self.random.below(8) {
            0 | 1 => (0..12).for_each(|_| self.write()),
            2..=4 => self.deploy(),
            5 => self.roll_back(),
            _ => {
                for _ in 0..self.random.below(12) {
                    self.grid.step_until(self.grid.now + 1_000);
                }
            }
        }
    }

    /// An index may ask its caller to wait until the background work has settled.
    fn compare(&mut self, is_settled: bool, place: &str) {
        self.grid.now = self.grid.now + 1_000;
        let bound = self.random.below(VALUES);
        let Version {
            fields, indexed, ..
        } = self.active();
        let (field, waits) = (&fields[*indexed], |outcome: &Outcome| {
            !is_settled && matches!(outcome, Outcome::Busy(_))
        });
        // Values have one digit, so they sort as their JSON does.
        let mut sorted = Vec::from_iter(self.rows.iter().filter_map(|(&(cart, key), &tag)| {
            Some((
                with_defaults(fields, tag).get(&field.name)?.to_string(),
                cart,
                key,
                tag,
            ))
        }));
        sorted.sort();
        let highest = field.value(bound).to_string();
        for cart in CARTS {
            let entity = format!("shop/cart/{cart}");
            let all = self.rows.iter().filter(|((of, _), _)| *of == cart);
            let all =
                Value::from_iter(all.map(|((_, key), tag)| json!([key, stored(fields, *tag)])));
            assert_eq!(
                self.grid.query(&entity, "all", json!({})).done()[0],
                all,
                "{place}"
            );
            let called = self.grid.query(&entity, "up_to", field.value(bound));
            if !waits(&called.outcome) {
                let rows = sorted
                    .iter()
                    .filter(|(value, of, ..)| *of == cart && *value <= highest);
                let rows =
                    Value::from_iter(rows.map(|(.., key, tag)| json!([key, stored(fields, *tag)])));
                assert_eq!(called.done()[0], rows, "{place}");
            }
        }
        let mut find = Find {
            unit: "shop".to_owned(),
            entity: "cart".to_owned(),
            name: "sorted".to_owned(),
            roles: self.grid.roles,
            ..Find::default()
        };
        find.range.limit = 99;
        match self.grid.find(&find) {
            Err(outcome) => assert!(waits(&outcome), "{place}: {outcome:?}"),
            Ok(page) => {
                let found = page.rows.iter().map(|row| {
                    json!([
                        row.id,
                        row.key,
                        row.value.as_str().parse::<Value>().unwrap()
                    ])
                });
                let rows = sorted
                    .iter()
                    .map(|(_, cart, key, tag)| json!([cart, key, with_defaults(fields, *tag)]));
                assert_eq!(Value::from_iter(found), Value::from_iter(rows), "{place}");
            }
        }
    }

    fn sql_rows(&self) -> Vec<Value> {
        let fields = &self.active().fields;
        let rows = self.rows.iter().map(|((cart, key), tag)| {
            let value = with_defaults(fields, *tag);
            let mut row = json!({"id": cart, "key": key, "tag": value["tag"]});
            for field in fields {
                row[&field.name] = value[&field.name].clone();
            }
            row
        });
        rows.collect()
    }
}

#[tokio::test]
async fn random_schema_changes_are_refused_or_match_a_model() {
    let Some(database) = TestDatabase::start().await else {
        return;
    };
    let sql = &mut database.migrated().await;
    let position = &mut open(sql, 1).await.unwrap();
    let first: u64 = std::env::var("TEST_SEED").map_or(0, |seed| seed.parse().unwrap());
    let is_full = std::env::var("TEST_FULL").is_ok_and(|value| value == "1");
    let count = if is_full { 100 } else { 3 };
    let mut changes = Vec::new();
    for seed in (first..).take(count) {
        let mut run = Run::new(seed);
        for step in 1..=45 {
            let place = format!("TEST_SEED={seed}, step {step}");
            run.step();
            run.compare(false, &place);
            if step % 15 != 0 {
                continue;
            }
            run.grid.run_for(60_000);
            run.grid.check();
            run.compare(true, &place);
            changes.append(&mut run.grid.changes);
            write_next(position, sql, changes.drain(..).map(Into::into).collect()).await;
            settle(sql).await;
            let found = texts(sql, SQL_ROWS).await;
            let found = Vec::from_iter(found.iter().map(|row| row.parse::<Value>().unwrap()));
            assert_eq!(found, run.sql_rows(), "{place}");
        }
        // The next seed uses the same database.
        run.grid.change("shop", Action::Remove).unwrap();
        run.grid.run_for(60_000);
        changes.append(&mut run.grid.changes);
    }
}
