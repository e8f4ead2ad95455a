//! Parses a call's request, over any transport.

use std::sync::Arc;

use axum::extract::Query;
use axum::http::Uri;
use schemars::JsonSchema;
use serde::de::{DeserializeOwned, Deserializer as _, Error as _, IgnoredAny, MapAccess, Visitor};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::failure::Failure;
use crate::protocol::text::Text;
use crate::protocol::type_errors;
use crate::protocol::unknown_fields::{self, Strictness, schema_of};

/// The source of a call's fields. Its JSON has a safe [shape](crate::protocol::shape).
#[derive(Clone, Copy, Debug)]
pub enum RawRequest<'a> {
    /// In a URL's query string.
    Query(&'a Uri),
    /// In a body.
    Body(&'a str),
    /// In a message's `data`, together with the route's parameters.
    Data(&'a str),
    /// In a message itself, beside its `type`.
    Message(&'a str),
}

impl<'a> RawRequest<'a> {
    pub const fn json(self) -> &'a str {
        match self {
            Self::Query(_) => "{}",
            Self::Body(json) | Self::Data(json) | Self::Message(json) => json,
        }
    }

    /// Parses the fields of a type, and ignores the others.
    pub fn read<T: DeserializeOwned>(self) -> Result<T, Failure> {
        self.parse(Arc::default)
    }

    /// Like [`Self::read`], with the expected form of a field in its error.
    pub(crate) fn read_with_hints<T: DeserializeOwned + JsonSchema>(self) -> Result<T, Failure> {
        self.parse(schema_of::<T>)
    }

    fn parse<T: DeserializeOwned>(self, schema: fn() -> Arc<Value>) -> Result<T, Failure> {
        if let Self::Query(uri) = self {
            return query_fields(uri, schema);
        }
        serde_json::from_str(self.json()).map_err(|error| {
            let fails = |prefix: &str| {
                serde_json::from_str::<T>(prefix).is_err_and(|error| error.is_data())
            };
            Failure::bad_request(type_errors::explain_json(
                &error.to_string(),
                (self.json(), &schema()),
                &fails,
            ))
        })
    }

    /// Parses the request, lists its ignored fields, and rejects likely typos. A message may also have the fields in `path_params`.
    pub(super) fn read_checking_typos<T: DeserializeOwned + JsonSchema>(
        self,
        strictness: Strictness,
        path_params: &[String],
    ) -> Result<(T, Vec<String>), Failure> {
        let is_expected = |name: &str| self.is_expected(name, path_params);
        unknown_fields::read(self.json(), strictness, &is_expected).map_err(Failure::bad_request)
    }

    /// Whether a field that the request's type lacks belongs to the path parameters or the envelope.
    fn is_expected(self, name: &str, path_params: &[String]) -> bool {
        let is_path_param = path_params.iter().any(|field| field == name);
        match self {
            Self::Query(_) | Self::Body(_) => false,
            Self::Data(_) => is_path_param,
            Self::Message(_) => {
                is_path_param || matches!(name, "type" | "id" | "key" | "traceparent")
            }
        }
    }

    /// One top-level text field, without building the others.
    pub fn field(self, name: &str) -> Result<Option<Text<'a>>, Failure> {
        let [field, _] = self.pick(&[name.to_owned()])?;
        Ok(field)
    }

    fn pick(self, fields: &[String]) -> Result<PathValues<'a>, Failure> {
        let mut parts = PathValues::default();
        if !fields.is_empty() {
            let read = serde_json::Deserializer::from_str(self.json())
                .deserialize_map(FieldPicker(fields, &mut parts));
            read.map_err(|error| {
                let schema = json!({"type": "object", "additionalProperties": {"type": "string"}});
                Failure::bad_request(type_errors::explain_json(
                    &error.to_string(),
                    (self.json(), &schema),
                    &|_| false,
                ))
            })?;
        }
        Ok(parts)
    }

    /// The route's parameters from a message, by field name.
    pub fn path_values(self, fields: &[String]) -> Result<PathValues<'a>, Failure> {
        let parts = self.pick(fields)?;
        match fields.iter().zip(&parts).find(|(_, part)| part.is_none()) {
            Some((field, _)) => Err(Failure::bad_request(format!("`{field}` is missing"))),
            None => Ok(parts),
        }
    }
}

/// Parses a query string.
pub(super) fn query_fields<T: DeserializeOwned>(
    uri: &Uri,
    schema: fn() -> Arc<Value>,
) -> Result<T, Failure> {
    match Query::try_from_uri(uri) {
        Ok(Query(fields)) => Ok(fields),
        Err(error) => Err(Failure::bad_request(type_errors::explain_query(
            &error.body_text(),
            &schema(),
        ))),
    }
}

/// The values of a route's path parameters. No route has more than two.
pub type PathValues<'a> = [Option<Text<'a>>; 2];

/// Takes some fields of an object, without allocating: it runs for every hot call.
struct FieldPicker<'a, 'b>(&'b [String], &'b mut PathValues<'a>);

impl<'a> Visitor<'a> for FieldPicker<'a, '_> {
    type Value = ();

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<M: MapAccess<'a>>(self, mut given: M) -> Result<(), M::Error> {
        while let Some(name) = given.next_key::<Text<'_>>()? {
            let mut wanted = self.0.iter().zip(self.1.iter_mut());
            match wanted.find(|(field, _)| *field == name.as_str()) {
                Some((_, Some(first))) => {
                    if *first != given.next_value::<Text<'a>>()? {
                        return Err(M::Error::custom("duplicate field with another value"));
                    }
                }
                Some((_, part)) => *part = given.next_value()?,
                None => given.next_value().map(|IgnoredAny| ())?,
            }
        }
        Ok(())
    }
}

/// The parameters in the braces of a call's route, in order.
pub trait PathParams: Sized + 'static {
    /// `None` if a parameter is missing, or an ID is not a UUID.
    fn read(parts: &[Option<Text<'_>>]) -> Option<Self>;
}

impl PathParams for () {
    fn read(_: &[Option<Text<'_>>]) -> Option<()> {
        Some(())
    }
}

impl PathParams for Uuid {
    fn read(parts: &[Option<Text<'_>>]) -> Option<Self> {
        Self::try_parse(parts.first()?.as_ref()?.as_str()).ok()
    }
}

impl PathParams for String {
    fn read(parts: &[Option<Text<'_>>]) -> Option<Self> {
        parts.first()?.clone().map(Text::into_string)
    }
}

impl<T: PathParams> PathParams for (Uuid, T) {
    fn read(parts: &[Option<Text<'_>>]) -> Option<Self> {
        Some((Uuid::read(parts)?, T::read(parts.get(1..)?)?))
    }
}

/// The field names of a route's parameters in messages: `event_id` and `hold_id` for `/v1/events/{id}/holds/{hold_id}`.
pub(super) fn path_param_names(path: &str) -> Vec<String> {
    let before = path.split('/');
    let parts = before.clone().skip(1).zip(before);
    let field = |(part, before): (&str, &str)| match part.strip_prefix('{')?.strip_suffix('}')? {
        "id" => Some(format!("{}_id", before.strip_suffix('s')?)),
        name => Some(name.to_owned()),
    };
    parts.filter_map(field).collect()
}
