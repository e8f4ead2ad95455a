//! Builds small modules from WebAssembly text. The unit has one entity type, `thing`.

use std::fmt::Write as _;

use serde_json::{Value, json};

const IMPORTS: [(&str, usize, &str); 14] = [
    ("read", 1, ""),
    ("get", 2, "(result i32)"),
    ("next_key", 2, "(result i32)"),
    ("random", 0, "(result i32)"),
    ("now", 0, "(result i64)"),
    ("put", 4, ""),
    ("delete", 2, ""),
    ("reject", 4, ""),
    ("emit", 4, ""),
    ("set_timer", 6, "(param i64)"),
    ("send", 8, ""),
    ("webhook", 4, ""),
    ("reply", 2, ""),
    ("fail", 2, ""),
];

#[derive(Clone, Default)]
pub(crate) struct Script {
    name: String,
    entity: String,
    state_version: u32,
    items: Vec<(Value, String)>,
    extra: String,
}

impl Script {
    pub(crate) fn new(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            entity: "thing".to_owned(),
            state_version: 1,
            ..Self::default()
        }
    }

    /// Renames the entity type.
    pub(crate) fn named(self, entity: &str) -> Self {
        Self {
            entity: entity.to_owned(),
            ..self
        }
    }

    pub(crate) fn state_version(self, state_version: u32) -> Self {
        Self {
            state_version,
            ..self
        }
    }

    /// In `code`, `'text'` stands for the text's address and length, and `$i` is a local.
    pub(crate) fn item(mut self, kind: &str, name: &str, code: &str) -> Self {
        let roles = if matches!(kind, "command" | "query") {
            vec!["anyone"]
        } else {
            vec![]
        };
        self.items.push((
            json!({"kind": kind, "name": name, "roles": roles}),
            code.to_owned(),
        ));
        self
    }

    pub(crate) fn migration(mut self, from: u32, to: u32, code: &str) -> Self {
        let item =
            json!({"kind": "migration", "name": format!("m{from}_{to}"), "versions": [from, to]});
        self.items.push((item, code.to_owned()));
        self
    }

    /// Adds functions or globals.
    pub(crate) fn with(self, extra: &str) -> Self {
        Self {
            extra: extra.to_owned(),
            ..self
        }
    }

    pub(crate) fn build(&self) -> Vec<u8> {
        let items: Vec<_> = self.items.iter().map(|(item, _)| item).collect();
        let entity =
            json!({"name": self.entity, "state_version": self.state_version, "items": items});
        let manifest = json!({"name": self.name, "entities": [entity]});
        let mut code = String::from("(module");
        for (name, count, rest) in IMPORTS {
            let parameters = "(param i32)".repeat(count);
            write!(
                code,
                r#"(import "spacegrid_v1" "{name}" (func ${name} {parameters} {rest}))"#
            )
            .unwrap();
        }
        write!(code, r#"(memory (export "memory") 1) {} (func (export "spacegrid_describe") (call $reply '{manifest}'))"#, self.extra).unwrap();
        code += r#"(func (export "spacegrid_call") (param i32) (param $item i32) (local $i i32)"#;
        for (index, (_, body)) in self.items.iter().enumerate() {
            write!(
                code,
                "(if (i32.eq (local.get $item) (i32.const {index})) (then {body}))"
            )
            .unwrap();
        }
        let (mut text, mut data) = (String::new(), Vec::new());
        for (index, part) in code.split('\'').enumerate() {
            if index % 2 == 0 {
                text += part;
                continue;
            }
            write!(
                text,
                "(i32.const {}) (i32.const {})",
                data.len(),
                part.len()
            )
            .unwrap();
            data.extend(part.bytes().map(|byte| format!("\\{byte:02x}")));
        }
        wat::parse_str(format!(
            r#"{text}) (data (i32.const 0) "{}"))"#,
            data.concat()
        ))
        .unwrap()
    }
}

/// Repeats `body`, counting in `$i` from 0.
pub(crate) fn repeat(times: u32, body: &str) -> String {
    format!(
        "(loop $again {body} (br_if $again (i32.lt_u (local.tee $i (i32.add (local.get $i) (i32.const 1))) (i32.const {times}))))"
    )
}
