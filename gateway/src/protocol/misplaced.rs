//! Rejects a known field that is sent where its request does not read it.
//!
//! Ignoring such a field can change the target or the outcome: `POST /v1/person/forget?user=X` would erase the caller. A field
//! that changes nothing is accepted: it is unknown or null, or it repeats the value that the request has anyway.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::fmt;

use processing_unit::units::RawJsonRef;
use serde::de::{Deserializer as _, MapAccess, Visitor};
use serde_json::Value;
use uuid::Uuid;

use super::text::Text;

/// Longer values are compared as text, so that a comparison builds no large JSON tree.
const COMPARED_BYTES_MAX: usize = 4 << 10;

/// The names of a request's fields, each with its default as JSON.
#[derive(Clone, Debug, Default)]
pub(crate) struct KnownFields(BTreeMap<String, Option<String>>);

impl KnownFields {
    /// The properties of an object's JSON Schema.
    pub(crate) fn of(schema: &Value) -> Self {
        let properties = schema["properties"].as_object().into_iter().flatten();
        let default = |field: &Value| match field.get("default") {
            None if field["type"] == "boolean" => Some("false".to_owned()),
            default => default.map(Value::to_string),
        };
        Self(
            properties
                .map(|(name, field)| (name.clone(), default(field)))
                .collect(),
        )
    }

    pub(crate) fn named(names: &[&str]) -> Self {
        Self(
            names
                .iter()
                .map(|name| ((*name).to_owned(), None))
                .collect(),
        )
    }

    pub(crate) fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }
}

/// The part of a request from which its fields are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestPart {
    Query,
    Body,
    Data,
    Envelope,
    /// The input of a deployed unit's handler.
    Input,
}

impl RequestPart {
    const fn description(self) -> &'static str {
        match self {
            Self::Query => "in the query string",
            Self::Body => "in the JSON body",
            Self::Data => "in the call's `data`",
            Self::Envelope => "beside the request's `type`",
            Self::Input => "in the handler's input",
        }
    }
}

/// A request as it would take effect.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EffectiveRequest<'a> {
    pub(crate) known: &'a KnownFields,
    pub(crate) place: RequestPart,
    /// The JSON object in that place.
    pub(crate) json: &'a str,
    /// The names and values of the path's parameters.
    pub(crate) path: &'a [(&'a str, &'a str)],
    /// `key` and `dry_run` mean the same for all commands, so no command ignores them.
    pub(crate) is_command: bool,
    pub(crate) key: Option<&'a str>,
    /// The caller, if the request cannot act for another `user`.
    pub(crate) required_user: Option<Uuid>,
}

impl<'a> EffectiveRequest<'a> {
    /// A query without path parameters.
    pub(crate) const fn new(known: &'a KnownFields, place: RequestPart, json: &'a str) -> Self {
        Self {
            known,
            place,
            json,
            path: &[],
            is_command: false,
            key: None,
            required_user: None,
        }
    }

    /// Checks the fields of `unread`, a JSON object from any part of the request.
    ///
    /// # Errors
    /// A message that names the first field that would be ignored, and its proper place.
    pub(crate) fn check(&self, unread: &str) -> Result<(), String> {
        let given = LazyCell::new(|| {
            let mut given = BTreeMap::new();
            each_field(self.json, &mut |name, value| {
                if self.known.contains(name) && value != "null" {
                    given.insert(name.to_owned(), value);
                }
            });
            given
        });
        let mut result = Ok(());
        each_field(unread, &mut |name, value| {
            if result.is_ok() && value != "null" {
                let last = || given.get(name).copied();
                result = self.check_field((name, value), last).map_err(|error| {
                    match unread == self.json && last().is_some_and(|last| !is_same(value, last)) {
                        true => format!("`{name}` has two different values: send it once"),
                        false => error,
                    }
                });
            }
        });
        result
    }

    fn check_field(
        &self,
        (name, value): (&str, &str),
        given: impl Fn() -> Option<&'a str>,
    ) -> Result<(), String> {
        let conflict = |place: &str| {
            Err(format!(
                "`{name}` has two different values: send it only {place}"
            ))
        };
        if let Some((_, part)) = self.path.iter().find(|(parameter, _)| *parameter == name) {
            return match is_same(value, &Value::from(*part).to_string()) {
                true => Ok(()),
                false => conflict("in the path"),
            };
        }
        let Some(default) = self.known.0.get(name) else {
            return self.check_common(name, value).map_err(str::to_owned);
        };
        let (given, place) = (given(), self.place.description());
        match given.or(default.as_deref()) {
            Some(effective) if is_same(value, effective) => Ok(()),
            _ if given.is_some() => conflict(place),
            _ => Err(format!("`{name}` is in the wrong place: send it {place}")),
        }
    }

    /// The fields that have one meaning throughout the API, in a request that does not declare them.
    fn check_common(&self, name: &str, value: &str) -> Result<(), &'static str> {
        let text = || serde_json::from_str::<String>(value).ok();
        let is_other =
            |caller| serde_json::from_str::<Uuid>(value).is_ok_and(|user| user != caller);
        match name {
            "key" if self.is_command && text().is_some_and(|key| Some(&*key) != self.key) => Err(
                "`key` is in the wrong place: send an idempotency key in the header Idempotency-Key, or beside a message's `type`",
            ),
            "dry_run" if self.is_command && !is_same(value, "false") => {
                Err("`dry_run` is not supported by this command: leave it out to run the command")
            }
            "user" if self.required_user.is_some_and(is_other) => {
                Err("`user` is not supported by this call, which acts for the caller: leave it out")
            }
            _ => Ok(()),
        }
    }
}

/// Compares two JSON values. A query string has only text, so `"2"` is the same as `2`.
fn is_same(one: &str, other: &str) -> bool {
    let normalised = |json: &str| {
        let json = Some(json).filter(|json| json.len() <= COMPARED_BYTES_MAX)?;
        let value = match serde_json::from_str(json).ok()? {
            Value::String(text) => match Uuid::try_parse(&text) {
                Ok(id) => id.to_string().into(),
                Err(_) => serde_json::from_str(&text).unwrap_or(Value::String(text)),
            },
            value => value,
        };
        // `150` is the same as `150.00`. Longer integers would lose digits as floats.
        let small = value.as_i64().and_then(|number| i32::try_from(number).ok());
        Some(small.map_or(value, |number| f64::from(number).into()))
    };
    one == other || normalised(one).is_some_and(|one| Some(one) == normalised(other))
}

/// Visits the names and JSON values of an object's fields. Any other text has no fields.
pub(crate) fn each_field<'a>(json: &'a str, visit: &mut dyn FnMut(&str, &'a str)) {
    struct Fields<'a, 'v>(&'v mut dyn FnMut(&str, &'a str));

    impl<'a> Visitor<'a> for Fields<'a, '_> {
        type Value = ();

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("an object")
        }

        fn visit_map<M: MapAccess<'a>>(self, mut fields: M) -> Result<(), M::Error> {
            while let Some((name, value)) = fields.next_entry::<Text<'_>, RawJsonRef<'_>>()? {
                (self.0)(name.as_str(), value.get());
            }
            Ok(())
        }
    }

    let json = json.trim_start_matches('\u{feff}');
    let _ = serde_json::Deserializer::from_str(json).deserialize_map(Fields(visit));
}

fn push_field(fields: &mut String, name: &str, json: &str) {
    let comma = if fields.is_empty() { "" } else { "," };
    fields.extend([comma, &Value::from(name).to_string(), ":", json]);
}

/// A JSON object without some of its fields.
pub(crate) fn without(json: &str, names: &[&str]) -> String {
    let mut fields = String::new();
    each_field(json, &mut |name, value| {
        if !names.contains(&name) {
            push_field(&mut fields, name, value);
        }
    });
    format!("{{{fields}}}")
}

/// A query string as a JSON object of strings. Repeated names stay.
pub(crate) fn query_as_json(query: Option<&str>) -> String {
    let mut fields = String::new();
    for (name, text) in form_urlencoded::parse(query.unwrap_or_default().as_bytes()) {
        push_field(&mut fields, &name, &Value::from(text).to_string());
    }
    format!("{{{fields}}}")
}

/// A body as a JSON object, also if it is an HTML form.
pub(crate) fn body_as_json(body: &[u8]) -> String {
    let text = String::from_utf8_lossy(body);
    match text
        .trim_start_matches('\u{feff}')
        .trim_start()
        .starts_with('{')
    {
        true => text.into_owned(),
        false => query_as_json(Some(&text)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_field_is_told_apart_from_a_misplaced_one() {
        let (known, body) = (KnownFields::named(&["key"]), r#"{"key":"a","key":"b"}"#);
        let request = EffectiveRequest::new(&known, RequestPart::Body, body);
        let advice = |unread| request.check(unread).expect_err("a conflict");
        assert!(advice(body).ends_with("send it once"));
        assert!(advice(r#"{"key":"c"}"#).ends_with("send it only in the JSON body"));
    }
}
