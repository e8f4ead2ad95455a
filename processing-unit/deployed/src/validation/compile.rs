//! Turns a JSON Schema into lists of rules, and rejects the keywords that would not be enforced.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::formats::{self, Format};
use super::pattern::Pattern;
use super::tree::{Tree, is_multiple};
use crate::interface::quoted_list;
use crate::json::Json;
use crate::limits::MANIFEST_BYTES_MAX;
use crate::names::truncate;

/// In the order of their rules. `unevaluatedProperties` depends on all that precede it.
const KEYWORDS: &str = "type const enum minimum maximum exclusiveMinimum exclusiveMaximum multipleOf minLength maxLength \
    format pattern minItems maxItems prefixItems items additionalItems uniqueItems contains minProperties maxProperties \
    propertyNames properties patternProperties additionalProperties $ref allOf anyOf oneOf not if then else required \
    dependentRequired unevaluatedProperties $defs definitions $id";
/// These restrict no value, and neither do the keywords that begin with `x-`.
const ANNOTATIONS: &str = "$schema $comment title description default example examples deprecated readOnly writeOnly \
    discriminator contentEncoding contentMediaType";
const TYPES: [&str; 7] = [
    "null", "boolean", "integer", "number", "string", "array", "object",
];
/// A message quotes this much of a pattern or a schema's location.
const QUOTE_BYTES_MAX: usize = 200;
const SUBSCHEMAS_MAX: usize = 16_384;

/// The position of a subschema in [`Schema::rules`].
pub(super) type Id = usize;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dialect {
    /// JSON Schema 2020-12, with the tuples of draft 7. Formats are enforced.
    Standard,
    /// The description of a unit's type. The unit would lose an undeclared field, so that is an error. Unsupported keywords and
    /// the content of strings are left to the unit.
    Unit,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Rule {
    Never,
    Types(BTreeSet<String>),
    /// See [`Tree::canonical`].
    Values(BTreeSet<String>),
    /// `side` is `Greater` for a minimum, and `Less` for a maximum.
    Bound {
        limit: Json,
        side: Ordering,
        is_inclusive: bool,
    },
    Range(String, String),
    MultipleOf(Json),
    /// `of` is `characters`, `items` or `fields`.
    Size {
        of: &'static str,
        limit: u64,
        side: Ordering,
    },
    Format(&'static Format),
    Pattern(String, Pattern),
    Tuple(Vec<Id>),
    /// Applies after skipping this many items.
    Items(usize, Id),
    Unique,
    Contains(Id),
    Names(Id),
    Fields(BTreeMap<String, Id>),
    MatchingFields(Vec<(Pattern, Id)>),
    /// Applies to the fields that no earlier rule of the same subschema has checked.
    OtherFields(Id),
    /// Each list applies always, or if the named field is present.
    Required(Vec<(Option<String>, BTreeSet<String>)>),
    All(Vec<Id>),
    Any {
        options: Vec<Id>,
        is_exclusive: bool,
    },
    Not(Id),
    If(Id, Option<Id>, Option<Id>),
}

/// A compiled schema. Two that differ only in their annotations are equal.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Schema {
    /// The rules of each subschema, beginning with the root.
    pub(super) rules: Vec<Vec<Rule>>,
    pub(super) dialect: Dialect,
}

impl Schema {
    /// An error names the keyword and its location.
    pub(crate) fn compile(
        root: &Value,
        dialect: Dialect,
        has_revised_formats: bool,
    ) -> Result<Self, String> {
        let mut compiler = Compiler {
            root,
            dialect,
            has_revised_formats,
            subschemas: vec![("#".to_owned(), root)],
            references: BTreeMap::new(),
            location: String::new(),
        };
        let mut rules = Vec::new();
        while let Some((location, schema)) = compiler.subschemas.get(rules.len()).cloned() {
            // References into one another's targets compile the same part repeatedly.
            if compiler.subschemas.len() > SUBSCHEMAS_MAX {
                return Err(format!(
                    "the schema has more than {SUBSCHEMAS_MAX} parts: simplify it"
                ));
            }
            let compiled = compiler.rules(schema, &location);
            rules.push(
                compiled.map_err(|problem| format!("the schema at `{location}`: {problem}"))?,
            );
        }
        Ok(Self { rules, dialect })
    }
}

struct Compiler<'a> {
    root: &'a Value,
    dialect: Dialect,
    has_revised_formats: bool,
    /// The subschemas by their IDs, each with its location. A queue, because references may form long chains.
    subschemas: Vec<(String, &'a Value)>,
    references: BTreeMap<&'a str, Id>,
    /// The JSON pointer of the current keyword, for error messages.
    location: String,
}

fn json(value: &Value) -> Result<Json, String> {
    Json::parse(value.to_string().as_bytes(), MANIFEST_BYTES_MAX)
}

fn number(value: &Value) -> Result<Json, String> {
    json(
        value
            .is_number()
            .then_some(value)
            .ok_or("must be a number")?,
    )
}

fn text(value: &Value) -> Result<&str, &'static str> {
    value.as_str().ok_or("must be a string")
}

fn list(value: &Value) -> Result<&Vec<Value>, &'static str> {
    value.as_array().ok_or("must be a list")
}

fn names(value: &Value) -> Result<BTreeSet<String>, &'static str> {
    let names = list(value)?
        .iter()
        .map(|name| name.as_str().map(str::to_owned));
    names
        .collect::<Option<_>>()
        .ok_or("must be a list of strings")
}

/// Sorted, because the order of a `serde_json::Map` depends on the build.
fn members(value: &Value) -> Result<BTreeMap<&String, &Value>, &'static str> {
    Ok(value
        .as_object()
        .ok_or("must be an object")?
        .iter()
        .collect())
}

fn values(allowed: &[Value]) -> Result<Rule, String> {
    let mut set = BTreeSet::new();
    for value in allowed {
        set.extend(Tree::read(&mut json(value)?.as_str()).map(|tree| tree.canonical()));
    }
    Ok(Rule::Values(set))
}

impl<'a> Compiler<'a> {
    fn rules(&mut self, schema: &'a Value, location: &str) -> Result<Vec<Rule>, String> {
        let keywords = match schema {
            Value::Bool(true) => return Ok(Vec::new()),
            Value::Bool(false) => return Ok(vec![Rule::Never]),
            Value::Object(keywords) => keywords,
            _ => return Err(r#"write an object, such as {"type": "string"}"#.to_owned()),
        };
        let is_strict = self.dialect == Dialect::Standard;
        let mut ordered = BTreeMap::new();
        for keyword in keywords.keys() {
            let find = |known: &str| known.split(' ').position(|one| one == keyword);
            if let Some(at) = find(KEYWORDS) {
                ordered.insert(at, keyword);
            } else if is_strict
                && find(ANNOTATIONS).is_none()
                && !keyword.starts_with("x-")
                && (keyword != "contentSchema" || !self.has_revised_formats)
            {
                return Err(format!(
                    "the keyword `{keyword}` is not supported: correct or remove it"
                ));
            }
        }
        let mut rules = Vec::new();
        for keyword in ordered.into_values() {
            self.location = format!("{location}/{keyword}");
            match self.applicator(keyword, schema) {
                Err(problem) if is_strict => return Err(format!("`{keyword}` {problem}")),
                rule => rules.extend(rule.ok().flatten()),
            }
        }
        Ok(rules)
    }

    fn add(&mut self, schema: &'a Value, step: &str) -> Id {
        let location = format!("{}/{step}", self.location);
        self.subschemas.push((
            truncate(location.trim_end_matches('/'), QUOTE_BYTES_MAX).to_owned(),
            schema,
        ));
        self.subschemas.len() - 1
    }

    fn add_all(&mut self, schemas: &'a Value) -> Result<Vec<Id>, String> {
        let all = list(schemas)?.iter().enumerate();
        Ok(all
            .map(|(at, schema)| self.add(schema, &at.to_string()))
            .collect())
    }

    fn resolve_ref(&mut self, reference: &'a str) -> Result<Id, String> {
        let target = reference
            .strip_prefix('#')
            .and_then(|to| self.root.pointer(to));
        let target = target.ok_or_else(|| format!("finds no `{reference}` in this schema: put the target under `$defs`, and write `#/$defs/NAME`"))?;
        Ok(*self.references.entry(reference).or_insert_with(|| {
            self.subschemas.push((reference.to_owned(), target));
            self.subschemas.len() - 1
        }))
    }

    /// Compiles the keywords that have subschemas, and passes the others on. An error continues a sentence about the keyword.
    fn applicator(&mut self, keyword: &str, schema: &'a Value) -> Result<Option<Rule>, String> {
        let value = &schema[keyword];
        let length = |keyword: &str| schema[keyword].as_array().map(Vec::len);
        Ok(Some(match keyword {
            "items" if !value.is_array() => {
                Rule::Items(length("prefixItems").unwrap_or(0), self.add(value, ""))
            }
            "items" | "prefixItems" => Rule::Tuple(self.add_all(value)?),
            "additionalItems" => Rule::Items(
                length("items").ok_or("needs a list in `items`")?,
                self.add(value, ""),
            ),
            "contains" => Rule::Contains(self.add(value, "")),
            "propertyNames" => Rule::Names(self.add(value, "")),
            "properties" => {
                let fields = members(value)?.into_iter();
                Rule::Fields(
                    fields
                        .map(|(name, field)| (name.clone(), self.add(field, name)))
                        .collect(),
                )
            }
            "patternProperties" => {
                let mut fields = Vec::new();
                for (source, field) in members(value)? {
                    fields.push((
                        Pattern::parse(source, self.has_revised_formats)?,
                        self.add(field, source),
                    ));
                }
                Rule::MatchingFields(fields)
            }
            "additionalProperties" | "unevaluatedProperties" => {
                Rule::OtherFields(self.add(value, ""))
            }
            "$ref" => Rule::All(vec![self.resolve_ref(text(value)?)?]),
            "allOf" => Rule::All(self.add_all(value)?),
            "anyOf" | "oneOf" => Rule::Any {
                options: self.add_all(value)?,
                is_exclusive: keyword == "oneOf" && self.dialect == Dialect::Standard,
            },
            "not" => Rule::Not(self.add(value, "")),
            "if" => {
                let condition = self.add(value, "");
                self.location.truncate(self.location.len() - "/if".len());
                let [then, otherwise] =
                    ["then", "else"].map(|branch| Some(self.add(schema.get(branch)?, branch)));
                Rule::If(condition, then, otherwise)
            }
            "then" | "else" if schema.get("if").is_none() => return Err("needs `if`".to_owned()),
            "$id" if self.location != "#/$id" => {
                return Err("is supported only at the top".to_owned());
            }
            "then" | "else" | "$id" | "$defs" | "definitions" => return Ok(None),
            "format" => return self.format(value, schema.get("pattern").is_some()),
            _ => return self.assertion(keyword, value),
        }))
    }

    fn format(&self, value: &Value, has_pattern: bool) -> Result<Option<Rule>, String> {
        let name = text(value)?;
        if let Some((low, high)) = formats::integer_range(name) {
            return Ok(Some(Rule::Range(low.to_string(), high.to_string())));
        }
        if self.dialect == Dialect::Unit || formats::HINTS.contains(&name) {
            return Ok(None);
        }
        let is_hint = match self.has_revised_formats {
            // Zod names each of its checks as a format, and defines it by a pattern.
            true => has_pattern || formats::REVISED_HINTS.contains(&name),
            false => name == "uri-reference",
        };
        let found = Format::all(self.has_revised_formats).find(|format| format.name == name);
        if found.is_none() && !is_hint {
            let known = quoted_list(Format::all(false).map(|format| format.name));
            return Err(format!(
                "{value} is not supported: use a `pattern`, or one of {known}"
            ));
        }
        Ok(found.map(Rule::Format))
    }

    fn assertion(&self, keyword: &str, value: &Value) -> Result<Option<Rule>, String> {
        let is_lower = keyword.starts_with("min") || keyword == "exclusiveMinimum";
        let side = if is_lower {
            Ordering::Greater
        } else {
            Ordering::Less
        };
        let size = |of| {
            value
                .as_u64()
                .map(|limit| Rule::Size { of, limit, side })
                .ok_or("must be a whole number from 0")
        };
        Ok(Some(match keyword {
            "type" => {
                let types = text(value)
                    .map_or_else(|_| names(value), |name| Ok([name.to_owned()].into()))?;
                if let Some(unknown) = types.iter().find(|name| !TYPES.contains(&name.as_str())) {
                    return Err(format!(
                        "cannot be `{unknown}`: use {}",
                        quoted_list(TYPES.into_iter())
                    ));
                }
                Rule::Types(types)
            }
            "const" => values(std::slice::from_ref(value))?,
            "enum" => values(list(value)?)?,
            "minimum" | "maximum" | "exclusiveMinimum" | "exclusiveMaximum" => Rule::Bound {
                limit: number(value)?,
                side,
                is_inclusive: !keyword.starts_with("exclusive"),
            },
            "multipleOf" => {
                let divisor = number(value)?;
                is_multiple("0", divisor.as_str())
                    .ok_or("must be above 0, with at most 19 digits")?;
                Rule::MultipleOf(divisor)
            }
            "minLength" | "maxLength" => size("characters")?,
            "minItems" | "maxItems" => size("items")?,
            "minProperties" | "maxProperties" => size("fields")?,
            "uniqueItems" => {
                return Ok(value
                    .as_bool()
                    .ok_or("must be true or false")?
                    .then_some(Rule::Unique));
            }
            "required" => Rule::Required(vec![(None, names(value)?)]),
            "dependentRequired" => {
                let lists = members(value)?.into_iter();
                let lists = lists
                    .map(|(name, others)| names(others).map(|others| (Some(name.clone()), others)));
                Rule::Required(lists.collect::<Result<_, _>>()?)
            }
            "pattern" if self.dialect == Dialect::Unit => return Ok(None),
            "pattern" => {
                let source = text(value)?;
                Rule::Pattern(
                    truncate(source, QUOTE_BYTES_MAX).to_owned(),
                    Pattern::parse(source, self.has_revised_formats)?,
                )
            }
            _ => return Err("is not supported".to_owned()),
        }))
    }
}
