//! Applies a compiled schema to a value. A message names the field but never quotes its value, which may be personal data.
//!
//! Work is charged as *fuel*, which bounds a check's time. A parameter `first` is the index in `Check::checked` at which the
//! current subschema's fields begin.

use std::borrow::Cow;
use std::collections::BTreeSet;

use serde_json::Value;

use super::compile::{Dialect, Id, Rule, Schema};
use super::pattern::{Fuel, Pattern};
use super::tree::{Member, Tree, compare, is_multiple};
use crate::json::Json;
use crate::limits::{CALL_FUEL_MAX, TEXT_BYTES_MAX};
use crate::names::truncate;

/// The price of a subschema, a rule or a field, besides one for each byte that is read.
const STEP_FUEL: usize = 4;
/// The price of building a message, or of adding a segment to its path.
const MISMATCH_FUEL: usize = 16;
/// The deepest nesting of subschemas. This also ends a cycle of references.
const DEPTH_MAX: usize = 192;
const NAME_BYTES_MAX: usize = 64;

/// Checks a value that an operator has written for a unit. The formats and patterns of strings are not checked.
///
/// # Errors
/// The first part that does not fit.
pub fn check_value(schema: &Value, json: &Json) -> Result<(), String> {
    Schema::compile(schema, Dialect::Unit, false)?
        .check(json.as_str())
        .0
}

impl Schema {
    /// Checks the text of a [`Json`]. Also returns the used fuel, which is at most [`CALL_FUEL_MAX`].
    pub(crate) fn check(&self, json: &str) -> (Result<(), String>, u64) {
        let fuel = Fuel(CALL_FUEL_MAX.saturating_sub(json.len() as u64));
        let mut check = Check {
            schema: self,
            fuel,
            depth: 0,
            checked: Vec::new(),
        };
        let result = match Tree::read(&mut &*json).map(|value| check.value(0, &value)) {
            None => Err("the value is not valid JSON".to_owned()),
            // Under `not`, running out of fuel would otherwise pass for a match.
            _ if check.fuel.0 == 0 => Err(
                "checking the value takes too long: shorten it, or simplify the schema".to_owned(),
            ),
            Some(result) => result.map_err(|Mismatch { path, problem, .. }| {
                let path = truncate(&path, TEXT_BYTES_MAX / 2);
                match path.strip_prefix('.') {
                    Some(field) => format!("`{field}` {problem}"),
                    None => format!("the value{path} {problem}"),
                }
            }),
        };
        (result, CALL_FUEL_MAX - check.fuel.0)
    }
}

/// How close a value came to an alternative. The closest alternative supplies the message.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Closeness {
    #[default]
    OtherType,
    OtherConstant,
    MissingField,
    Detail,
}

#[derive(Default)]
struct Mismatch {
    path: String,
    problem: String,
    closeness: Closeness,
}

type Checked<T = ()> = Result<T, Mismatch>;

fn path_segment(name: &str) -> String {
    format!(".{}", truncate(name, NAME_BYTES_MAX))
}

fn mismatch(path: String, problem: impl Into<String>, closeness: Closeness) -> Checked {
    Err(Mismatch {
        path,
        problem: problem.into(),
        closeness,
    })
}

fn require<T: Into<String>>(holds: bool, problem: impl FnOnce() -> T) -> Checked {
    match holds {
        true => Ok(()),
        false => mismatch(String::new(), problem(), Closeness::Detail),
    }
}

struct Check<'a> {
    schema: &'a Schema,
    fuel: Fuel,
    depth: usize,
    /// A stack with the positions of the fields that rules have checked. `None` marks that an object has declared fields.
    checked: Vec<Option<usize>>,
}

impl Check<'_> {
    fn spend(&mut self, amount: usize) -> Checked {
        self.fuel
            .spend(STEP_FUEL + amount)
            .ok_or_else(Mismatch::default)
    }

    fn is_match(&mut self, pattern: &Pattern, text: &str) -> Checked<bool> {
        pattern
            .is_match(text, &mut self.fuel)
            .ok_or_else(Mismatch::default)
    }

    /// Begins the check of a value.
    fn value(&mut self, id: Id, value: &Tree) -> Checked {
        let first = self.checked.len();
        let mut result = self.subschema(id, value);
        // A misspelt name is the likely reason for a missing field.
        if let (Dialect::Unit, Tree::Object(members)) = (self.schema.dialect, value)
            && result
                .as_ref()
                .err()
                .is_none_or(|found| found.closeness == Closeness::MissingField)
            && self.checked[first..].contains(&None)
            && let Some(at) = self.unchecked(first, members)?.first()
        {
            result = mismatch(
                path_segment(&members[*at].0),
                self.not_allowed_message(),
                Closeness::Detail,
            );
        }
        self.checked.truncate(first);
        result
    }

    fn not_allowed_message(&self) -> &'static str {
        match self.schema.dialect {
            Dialect::Standard => "is not allowed",
            Dialect::Unit => "is unknown to the unit",
        }
    }

    fn unchecked(&mut self, first: usize, members: &[Member]) -> Checked<Vec<usize>> {
        self.spend(members.len() + self.checked.len() - first)?;
        let mut is_checked = vec![false; members.len()];
        for at in self.checked[first..].iter().flatten() {
            is_checked[*at] = true;
        }
        Ok((0..members.len()).filter(|at| !is_checked[*at]).collect())
    }

    fn child(&mut self, id: Id, value: &Tree, step: impl FnOnce() -> String) -> Checked {
        let Err(found) = self.value(id, value) else {
            return Ok(());
        };
        self.spend(MISMATCH_FUEL)?;
        // A constant in a direct field is usually the tag of another alternative.
        let is_tag = found.closeness == Closeness::OtherConstant && found.path.is_empty();
        let closeness = if is_tag {
            found.closeness
        } else {
            Closeness::Detail
        };
        mismatch(step() + found.path.as_str(), found.problem, closeness)
    }

    fn subschema(&mut self, id: Id, value: &Tree) -> Checked {
        if self.depth == DEPTH_MAX {
            self.fuel.0 = 0;
        }
        self.spend(0)?;
        let (schema, first) = (self.schema, self.checked.len());
        self.depth += 1;
        let result = schema.rules[id]
            .iter()
            .try_for_each(|rule| self.rule(rule, value, first));
        self.depth -= 1;
        if result.is_err() {
            self.spend(MISMATCH_FUEL)?;
        }
        result
    }

    /// Tries a subschema. Its fields count as checked only if it matches.
    fn fits(&mut self, id: Id, value: &Tree) -> bool {
        let first = self.checked.len();
        self.subschema(id, value)
            .map_err(|_| self.checked.truncate(first))
            .is_ok()
    }

    fn rule(&mut self, rule: &Rule, value: &Tree, first: usize) -> Checked {
        self.spend(if let Tree::Number(number) = value {
            number.len()
        } else {
            0
        })?;
        match (rule, value) {
            (Rule::All(parts), _) => parts.iter().try_for_each(|id| self.subschema(*id, value)),
            (
                Rule::Any {
                    options,
                    is_exclusive,
                },
                _,
            ) => self.alternatives(options, *is_exclusive, value),
            (Rule::Not(id), _) => {
                require(!self.fits(*id, value), || "matches the schema under `not`")
            }
            (Rule::If(condition, then, otherwise), _) => {
                let branch = if self.fits(*condition, value) {
                    then
                } else {
                    otherwise
                };
                branch.map_or(Ok(()), |id| self.subschema(id, value))
            }
            (_, Tree::List(items)) => self
                .assertion(rule, value)
                .and_then(|()| self.list(rule, items)),
            (_, Tree::Object(members)) => self
                .assertion(rule, value)
                .and_then(|()| self.object(rule, members, first)),
            _ => self.assertion(rule, value),
        }
    }

    fn alternatives(&mut self, options: &[Id], is_exclusive: bool, value: &Tree) -> Checked {
        let (mut matches, mut closest) = (0, None::<(Mismatch, Vec<_>)>);
        for id in options {
            self.spend(0)?;
            let first = self.checked.len();
            match self.subschema(*id, value) {
                // Further matches matter only for the fields that they check.
                Ok(()) if !is_exclusive && !matches!(value, Tree::Object(_)) => return Ok(()),
                Ok(()) => matches += 1,
                Err(found) => {
                    let checked = self.checked.split_off(first);
                    if closest.as_ref().is_none_or(|(best, fields)| {
                        (best.closeness, fields.len()) < (found.closeness, checked.len())
                    }) {
                        closest = Some((found, checked));
                    }
                }
            }
        }
        if let (0, Some((found, checked))) = (matches, closest) {
            self.checked.extend(checked);
            return Err(found);
        }
        require(matches == 1 || (matches > 1 && !is_exclusive), || {
            format!("matches {matches} alternatives instead of one")
        })
    }

    fn canonical(&mut self, value: &Tree) -> Checked<String> {
        let text = value.canonical();
        self.spend(MISMATCH_FUEL + text.len()).map(|()| text)
    }

    /// The rules without subschemas. A rule for another type of value holds.
    fn assertion(&mut self, rule: &Rule, value: &Tree) -> Checked {
        match (rule, value) {
            (Rule::Never, _) => mismatch(
                String::new(),
                self.not_allowed_message(),
                Closeness::OtherType,
            ),
            (Rule::Types(types), _) => {
                let found = match (value, self.schema.dialect) {
                    // A unit cannot read `1.0` as an integer.
                    (Tree::Number(number), Dialect::Unit) if number.contains('.') => "number",
                    _ => value.type_name(),
                };
                match types.contains(found) || (found == "integer" && types.contains("number")) {
                    true => Ok(()),
                    false => mismatch(
                        String::new(),
                        format!("cannot be of type {found}"),
                        Closeness::OtherType,
                    ),
                }
            }
            (Rule::Values(allowed), _) if !allowed.contains(&self.canonical(value)?) => mismatch(
                String::new(),
                "is none of the allowed values",
                Closeness::OtherConstant,
            ),
            (
                Rule::Bound {
                    limit,
                    side,
                    is_inclusive,
                },
                Tree::Number(number),
            ) => {
                let limit = limit.as_str();
                self.spend(limit.len())?;
                let order = compare(number, limit);
                let relation = match (side.is_gt(), is_inclusive) {
                    (true, true) => "at least",
                    (true, false) => "above",
                    (false, true) => "at most",
                    (false, false) => "below",
                };
                require(order == *side || (order.is_eq() && *is_inclusive), || {
                    format!("is out of range: it must be {relation} {limit}")
                })
            }
            (Rule::Range(low, high), Tree::Number(number)) => require(
                compare(number, low).is_ge() && compare(number, high).is_le(),
                || "is out of range",
            ),
            (Rule::MultipleOf(divisor), Tree::Number(number)) => {
                let divisor = divisor.as_str();
                self.spend(STEP_FUEL * (divisor.len() + number.len()))?;
                require(is_multiple(number, divisor) == Some(true), || {
                    format!("is not a multiple of {divisor}")
                })
            }
            (Rule::Size { of, limit, side }, _) => {
                let size = match (*of, value) {
                    ("characters", Tree::Text(text)) => {
                        self.spend(text.len()).map(|()| text.chars().count())?
                    }
                    ("items", Tree::List(items)) => items.len(),
                    ("fields", Tree::Object(members)) => members.len(),
                    _ => return Ok(()),
                };
                let relation = if side.is_gt() { "fewer" } else { "more" };
                require(limit.cmp(&(size as u64)) != *side, || {
                    format!("has {relation} than {limit} {of}")
                })
            }
            (Rule::Format(format), Tree::Text(text)) => require(
                self.is_match(&format.pattern, text)? && !format.has_false_leap_second(text),
                || format!("is not in the format `{}`{}", format.name, format.hint()),
            ),
            (Rule::Pattern(source, pattern), Tree::Text(text)) => {
                require(self.is_match(pattern, text)?, || {
                    format!("does not match `{source}`")
                })
            }
            _ => Ok(()),
        }
    }

    fn list(&mut self, rule: &Rule, items: &[Tree]) -> Checked {
        let mut item = |at: usize, id: Id| self.child(id, &items[at], || format!("[{at}]"));
        match rule {
            Rule::Tuple(ids) => (0..items.len())
                .zip(ids)
                .try_for_each(|(at, id)| item(at, *id)),
            Rule::Items(skipped, id) => (*skipped..items.len()).try_for_each(|at| item(at, *id)),
            Rule::Contains(id) => require(
                (0..items.len()).any(|at| item(at, *id).is_ok()),
                || "has no item that matches `contains`",
            ),
            Rule::Unique => {
                let mut seen = BTreeSet::new();
                items.iter().try_for_each(|item| {
                    require(
                        seen.insert(self.canonical(item)?),
                        || "has the same item twice",
                    )
                })
            }
            _ => Ok(()),
        }
    }

    fn field(&mut self, id: Id, members: &[Member], at: usize) -> Checked {
        self.checked.push(Some(at));
        self.child(id, &members[at].1, || path_segment(&members[at].0))
    }

    fn object(&mut self, rule: &Rule, members: &[Member], first: usize) -> Checked {
        let find = |name: &str| {
            members
                .binary_search_by(|member| (*member.0).cmp(name))
                .ok()
        };
        match rule {
            Rule::Fields(declared) => {
                self.checked.push(None);
                for (at, (name, _)) in members.iter().enumerate() {
                    self.spend(name.len())?;
                    declared
                        .get(&**name)
                        .map_or(Ok(()), |id| self.field(*id, members, at))?;
                }
            }
            Rule::MatchingFields(patterns) => {
                for (pattern, id) in patterns {
                    self.spend(0)?;
                    for (at, (name, _)) in members.iter().enumerate() {
                        if self.is_match(pattern, name)? {
                            self.field(*id, members, at)?;
                        }
                    }
                }
            }
            Rule::OtherFields(id) => {
                for at in self.unchecked(first, members)? {
                    self.field(*id, members, at)?;
                }
            }
            Rule::Names(id) => {
                for (name, _) in members {
                    if self.value(*id, &Tree::Text(Cow::Borrowed(name))).is_err() {
                        return mismatch(
                            path_segment(name),
                            "is not an allowed name",
                            Closeness::Detail,
                        );
                    }
                }
            }
            Rule::Required(lists) => {
                for (condition, names) in lists {
                    self.spend(condition.as_ref().map_or(0, String::len))?;
                    if condition.as_ref().is_some_and(|name| find(name).is_none()) {
                        continue;
                    }
                    for name in names {
                        self.spend(name.len())?;
                        if find(name).is_none() {
                            return mismatch(
                                path_segment(name),
                                "is missing",
                                Closeness::MissingField,
                            );
                        }
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }
}
