//! Translates JSON Schemas into TypeScript. A keyword without a translation only makes a type wider.
//!
//! The result uses no global type such as `Array`, because an entity type may have that name.

use std::collections::BTreeMap;

use serde_json::Value;

const UNKNOWN: &str = "unknown";
pub(super) const EMPTY_OBJECT: &str = "{ [key: string]: never }";
/// The client returns larger integers as `bigint`.
const SAFE_INTEGER_MAX: u64 = (1 << 53) - 1;
/// `int` and `uint` have 32 bits in WebAssembly.
const SAFE_FORMATS: [&str; 9] = [
    "int8",
    "int16",
    "int32",
    "int",
    "uint8",
    "uint16",
    "uint32",
    "uint",
    "unix-millis",
];

/// A JSDoc comment with its line break, or nothing.
pub(super) fn comment(text: &str) -> String {
    let words: Vec<&str> = text.split_whitespace().collect();
    match words.is_empty() {
        true => String::new(),
        false => format!("/** {} */\n", words.join(" ").replace("*/", "*\\/")),
    }
}

/// An object type with these members, which have no semicolons yet.
pub(super) fn block(members: &[String]) -> String {
    let joined = members.join("; ");
    match joined.len() {
        0 => "{}".to_owned(),
        1..=80 if !joined.contains('\n') => format!("{{ {joined} }}"),
        _ => format!("{{\n  {};\n}}", members.join(";\n").replace('\n', "\n  ")),
    }
}

/// Adds parentheses if the type may be a union or an intersection.
fn operand(text: &str) -> String {
    match text.contains(['|', '&']) {
        true => format!("({text})"),
        false => text.to_owned(),
    }
}

fn union(types: &[String]) -> String {
    match types {
        [] => "never".to_owned(),
        _ => types.join(" | "),
    }
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn integer(schema: &Value) -> &'static str {
    let is_safe = |bound: &str| {
        schema[bound]
            .as_i64()
            .is_some_and(|n| n.unsigned_abs() <= SAFE_INTEGER_MAX)
    };
    let format = schema["format"].as_str().unwrap_or_default();
    match SAFE_FORMATS.contains(&format) || (is_safe("minimum") && is_safe("maximum")) {
        true => "number",
        false => "number | bigint",
    }
}

/// The type of `schema`, which is `root` or a part of it. Each target of a `$ref` gets a declaration in `aliases`.
pub(super) fn translate(root: &Value, schema: &Value, aliases: &mut Vec<String>) -> String {
    let mut document = Document {
        root,
        first_alias: aliases.len(),
        numbers: BTreeMap::new(),
        undeclared: Vec::new(),
    };
    let text = document.type_of(schema);
    while let Some((number, target)) = document.undeclared.pop() {
        aliases.push(format!("type Ref${number} = {};", document.type_of(target)));
    }
    text
}

struct Document<'a> {
    root: &'a Value,
    first_alias: usize,
    /// The alias of each reference so far.
    numbers: BTreeMap<String, usize>,
    undeclared: Vec<(usize, &'a Value)>,
}

impl Document<'_> {
    fn reference(&mut self, reference: &str) -> Option<String> {
        let pointer = percent_encoding::percent_decode_str(reference.strip_prefix('#')?);
        let target = self.root.pointer(&pointer.decode_utf8_lossy())?;
        let next = self.first_alias + self.numbers.len();
        let number = *self.numbers.entry(reference.to_owned()).or_insert(next);
        if number == next {
            self.undeclared.push((number, target));
        }
        Some(format!("Ref${number}"))
    }

    fn types_of(&mut self, schemas: &Value) -> Vec<String> {
        list(schemas).iter().map(|one| self.type_of(one)).collect()
    }

    fn type_of(&mut self, schema: &Value) -> String {
        if schema.as_bool() == Some(false) {
            return union(&[]);
        }
        if let Some(value) = schema.get("const") {
            return value.to_string();
        }
        if let Some(values) = schema["enum"].as_array() {
            return union(&values.iter().map(ToString::to_string).collect::<Vec<_>>());
        }
        let mut parts = self.types_of(&schema["allOf"]);
        parts.extend(schema["$ref"].as_str().and_then(|to| self.reference(to)));
        parts.extend(self.by_keyword_type(schema));
        for choices in ["anyOf", "oneOf"]
            .into_iter()
            .filter_map(|name| schema.get(name))
        {
            parts.push(union(&self.types_of(choices)));
        }
        match &parts[..] {
            [] => UNKNOWN.to_owned(),
            [only] => only.clone(),
            _ => parts
                .iter()
                .map(|part| operand(part))
                .collect::<Vec<_>>()
                .join(" & "),
        }
    }

    fn by_keyword_type(&mut self, schema: &Value) -> Option<String> {
        let given = schema.get("type")?;
        let mut types = Vec::new();
        for kind in [
            "object", "array", "string", "integer", "number", "boolean", "null",
        ] {
            if std::iter::once(given)
                .chain(list(given))
                .any(|one| one.as_str() == Some(kind))
            {
                types.push(match kind {
                    "object" => self.object(schema),
                    "array" => self.array(schema),
                    "integer" => integer(schema).to_owned(),
                    _ => kind.to_owned(),
                });
            }
        }
        Some(union(&types))
    }

    fn array(&mut self, schema: &Value) -> String {
        let rest = format!("{}[]", operand(&self.type_of(&schema["items"])));
        let mut leading = self.types_of(&schema["prefixItems"]);
        if leading.is_empty() {
            return rest;
        }
        if schema["maxItems"].as_u64() != Some(leading.len() as u64) {
            leading.push(format!("...{rest}"));
        }
        format!("[{}]", leading.join(", "))
    }

    fn object(&mut self, schema: &Value) -> String {
        let mut members = Vec::new();
        for (name, field) in schema["properties"].as_object().into_iter().flatten() {
            let quoted = Value::from(name.as_str());
            let mark = if list(&schema["required"]).contains(&quoted) {
                ""
            } else {
                "?"
            };
            let is_plain = name.starts_with(|first: char| first.is_ascii_alphabetic())
                && name
                    .bytes()
                    .all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
            let name = if is_plain {
                name.clone()
            } else {
                quoted.to_string()
            };
            let note = comment(field["description"].as_str().unwrap_or_default());
            members.push(format!("{note}{name}{mark}: {}", self.type_of(field)));
        }
        let patterns = schema["patternProperties"]
            .as_object()
            .into_iter()
            .flatten();
        let others: Vec<String> = patterns
            .map(|(_, value)| value)
            .chain(schema.get("additionalProperties"))
            .filter(|value| value.as_bool() != Some(false))
            .map(|value| self.type_of(value))
            .collect();
        match (members.is_empty(), others.is_empty()) {
            (true, true) => return "object".to_owned(),
            (true, false) => members.push(format!("[key: string]: {}", union(&others))),
            // An index signature must also cover the named fields.
            (false, false) => members.push(format!("[key: string]: {UNKNOWN}")),
            (false, true) => {}
        }
        block(&members)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_forms_of_rust_types_are_translated() {
        let text = json!({"type": "string"});
        for (schema, expected) in [
            (json!(true), "unknown"),
            (json!({"$ref": "#/missing"}), "unknown"),
            (json!({"type": "integer", "format": "uint32"}), "number"),
            (
                json!({"type": ["integer", "null"], "format": "int64"}),
                "number | bigint | null",
            ),
            (
                json!({"type": "array", "items": {"enum": ["a", "b"]}}),
                r#"("a" | "b")[]"#,
            ),
            (
                json!({"type": "array", "prefixItems": [text, true], "maxItems": 2}),
                "[string, unknown]",
            ),
            (
                json!({"type": "object", "patternProperties": {"^1": text}, "additionalProperties": false}),
                "{ [key: string]: string }",
            ),
            (
                json!({"type": "object", "properties": {"a-b": text, "c": text}, "required": ["c"]}),
                r#"{ "a-b"?: string; c: string }"#,
            ),
            (
                json!({"type": "string", "oneOf": [{"const": "a"}, false]}),
                r#"string & ("a" | never)"#,
            ),
        ] {
            assert_eq!(translate(&schema, &schema, &mut Vec::new()), expected);
        }
        assert_eq!(comment("a */\r\n b"), "/** a *\\/ b */\n");
    }

    #[test]
    fn each_recursive_schema_gets_its_own_alias() {
        let (tree, mut aliases) = (json!({"type": "array", "items": {"$ref": "#"}}), Vec::new());
        assert_eq!(translate(&tree, &tree, &mut aliases), "Ref$0[]");
        assert_eq!(translate(&tree, &tree, &mut aliases), "Ref$1[]");
        assert_eq!(aliases, ["type Ref$0 = Ref$0[];", "type Ref$1 = Ref$1[];"]);
    }
}
