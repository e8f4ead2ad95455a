//! Moves a manifest's schemas into a document's `components`.
//!
//! In a manifest each schema is a document of its own, where `#` means that schema. Here each schema and each of its definitions
//! becomes a component, because many client generators cannot follow a reference into `$defs`.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

const COMPONENTS: &str = "#/components/schemas/";
/// The keywords that hold definitions by name.
const DEFINITIONS: [&str; 2] = ["$defs", "definitions"];
/// The keywords that hold other schemas by name.
const SCHEMA_MAPS: [&str; 3] = ["properties", "patternProperties", "dependentSchemas"];
/// The keywords that hold a schema or a list of schemas. Others, such as `const` and `default`, hold data, where `$ref` is
/// an ordinary field.
const SUBSCHEMAS: [&str; 16] = [
    "additionalItems",
    "additionalProperties",
    "allOf",
    "anyOf",
    "contains",
    "contentSchema",
    "else",
    "if",
    "items",
    "not",
    "oneOf",
    "prefixItems",
    "propertyNames",
    "then",
    "unevaluatedItems",
    "unevaluatedProperties",
];
/// These would change the meaning of references in the combined document.
const SCOPING: [&str; 5] = ["$id", "$schema", "$anchor", "$dynamicAnchor", "$dynamicRef"];
/// The part of a definition's name that is kept in its component's name.
const NAME_CHARS_MAX: usize = 64;

/// The value of `components.schemas`.
#[derive(Default)]
pub(super) struct Schemas(Map<String, Value>);

pub(super) fn reference(name: &str) -> Value {
    json!({"$ref": format!("{COMPONENTS}{name}")})
}

impl Schemas {
    /// Adds a schema as the component `name`, and returns a reference to it.
    pub(super) fn add(&mut self, name: &str, schema: &Value) -> Value {
        let mut rebase = Rebase {
            original: schema,
            name,
            moved: BTreeMap::new(),
        };
        let mut root = schema.clone();
        let mut components = Vec::new();
        for keyword in DEFINITIONS {
            let removed = root.as_object_mut().and_then(|root| root.remove(keyword));
            let Some(Value::Object(definitions)) = removed else {
                continue;
            };
            for (key, definition) in definitions {
                let plain = key.chars().filter(char::is_ascii_alphanumeric);
                let plain: String = plain.take(NAME_CHARS_MAX).collect();
                let component = match plain == key && keyword == DEFINITIONS[0] {
                    true => format!("{name}.{plain}"),
                    false => format!("{name}.{plain}_{}", components.len()),
                };
                let pointer = format!("/{keyword}/{}", key.replace('~', "~0").replace('/', "~1"));
                rebase.moved.insert(pointer, component.clone());
                components.push((component, definition));
            }
        }
        components.push((name.to_owned(), root));
        for (component, mut schema) in components {
            rebase.rewrite(&mut schema);
            let schema = match schema {
                Value::Object(_) => schema,
                Value::Bool(false) => json!({"not": {}}),
                _ => json!({}),
            };
            self.0.insert(component, schema);
        }
        reference(name)
    }

    /// The schema that a reference points to, or the schema itself if it has no reference.
    pub(super) fn resolve<'a>(&'a self, schema: &'a Value) -> &'a Value {
        let name = schema["$ref"].as_str();
        let name = name.and_then(|name| name.strip_prefix(COMPONENTS));
        name.and_then(|name| self.0.get(name)).unwrap_or(schema)
    }

    pub(super) fn into_value(self) -> Value {
        Value::Object(self.0)
    }
}

/// Rewrites the references of one schema of the manifest.
struct Rebase<'a> {
    original: &'a Value,
    name: &'a str,
    /// The component of each definition, by the definition's JSON pointer.
    moved: BTreeMap<String, String>,
}

impl Rebase<'_> {
    /// The manifest's limit on nesting bounds the recursion.
    fn rewrite(&self, schema: &mut Value) {
        let keywords = match schema {
            Value::Object(keywords) => keywords,
            Value::Array(list) => return list.iter_mut().for_each(|one| self.rewrite(one)),
            _ => return,
        };
        keywords.retain(|keyword, _| !SCOPING.contains(&keyword.as_str()));
        if let Some(old) = keywords.remove("$ref")
            && let Some(new) = old.as_str().and_then(|old| self.target(old))
        {
            keywords.insert("$ref".to_owned(), new.into());
        }
        for (keyword, value) in keywords {
            let keyword = keyword.as_str();
            if SUBSCHEMAS.contains(&keyword) {
                self.rewrite(value);
            } else if (SCHEMA_MAPS.contains(&keyword) || DEFINITIONS.contains(&keyword))
                && let Value::Object(named) = value
            {
                named.values_mut().for_each(|one| self.rewrite(one));
            }
        }
    }

    /// The new form of a reference. `None` if it dangles or leaves the schema; the value is then left unconstrained, so that the
    /// document stays valid and its readers fetch no URLs.
    fn target(&self, old: &str) -> Option<String> {
        let fragment = old.strip_prefix('#')?;
        let pointer = percent_decoded(fragment)?;
        let target = self.original.pointer(&pointer)?;
        let is_container = DEFINITIONS.contains(&pointer.trim_start_matches('/'));
        if is_container || !(target.is_object() || target.is_boolean()) {
            return None;
        }
        let (definition, _) = split_definition(&pointer);
        Some(match self.moved.get(definition) {
            Some(component) => format!("{COMPONENTS}{component}{}", split_definition(fragment).1),
            None => format!("{COMPONENTS}{}{fragment}", self.name),
        })
    }
}

/// Splits a JSON pointer after its second segment.
fn split_definition(pointer: &str) -> (&str, &str) {
    let third = pointer.match_indices('/').nth(2);
    pointer.split_at(third.map_or(pointer.len(), |(index, _)| index))
}

fn percent_decoded(text: &str) -> Option<String> {
    let decoded = percent_encoding::percent_decode_str(text).decode_utf8();
    Some(decoded.ok()?.into_owned())
}
