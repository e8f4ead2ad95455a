//! Reads the `unit_find` request for a page of a listing or index, from a message or a URL, and checks it against the unit's manifest.

use axum::http::Uri;
use processing_unit::units::limits::PAYLOAD_BYTES_MAX;
use processing_unit::units::manifest::{EntityManifest, FieldType};
use processing_unit::units::ordering::{Edge, Range};
use processing_unit::units::{Item, Json, RawJson};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;
use uuid::Uuid;
use xxhash_rust::xxh3::xxh3_64;

use crate::calls::{Call, RawRequest};
use crate::failure::Failure;
use crate::protocol::shape;

const DEFAULT_LIMIT: u32 = 100;

/// A request for a page of a unit's listing or index.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct UnitFind {
    /// The entity type, as `unit/type`.
    pub(super) entity_type: String,
    /// The name of the listing or index.
    pub(super) name: String,
    /// The values of the index's leading fields; in a URL, a JSON list or one value. An `own` index adds the caller's ID before them.
    #[schemars(with = "Option<Vec<Value>>")]
    equal: Option<Vec<Operand>>,
    /// The lowest value of the next field, or of a listing's IDs.
    #[schemars(with = "Option<Value>")]
    from: Option<Operand>,
    /// Like `from`, without the value itself.
    #[schemars(with = "Option<Value>")]
    above: Option<Operand>,
    /// The highest value of the next field, or of a listing's IDs.
    #[schemars(with = "Option<Value>")]
    to: Option<Operand>,
    /// Like `to`, without the value itself.
    #[schemars(with = "Option<Value>")]
    below: Option<Operand>,
    /// The start of the next field's text, or of a listing's IDs.
    pub(super) prefix: Option<String>,
    /// Whether the highest value comes first.
    reverse: Option<bool>,
    /// The most items in the page: 100 by default, and up to 1,000.
    limit: Option<u32>,
    /// The `next` of the previous page.
    after: Option<String>,
}

/// A value to compare a field with. It stays text, so that its digits are kept.
#[derive(Debug, Deserialize)]
#[serde(from = "RawJson")]
enum Operand {
    Json(RawJson),
    /// From a URL, where the field's type decides whether `7` is a number.
    Unquoted(String),
}

impl From<RawJson> for Operand {
    fn from(json: RawJson) -> Self {
        Self::Json(json)
    }
}

impl Operand {
    fn from_url(text: String) -> Self {
        let json = text
            .starts_with('"')
            .then(|| serde_json::from_str(&text).ok());
        json.flatten().unwrap_or(Self::Unquoted(text))
    }

    fn value(&self, (path, field): (&str, FieldType)) -> Result<Json, Failure> {
        let value = match self {
            Self::Unquoted(text) => field.read(text),
            Self::Json(json) => Json::parse(json.get().as_bytes(), PAYLOAD_BYTES_MAX)
                .and_then(|value| field.check(&value).map(|()| value)),
        };
        value.map_err(|reason| Failure::bad_request(format!("the value for `{path}` {reason}")))
    }
}

pub(super) fn read(_: &Call, sent: RawRequest<'_>) -> Result<(UnitFind, Vec<String>), Failure> {
    let find = match sent {
        RawRequest::Query(uri) => UnitFind::from_url(uri).map_err(Failure::bad_request)?,
        _ => sent.read_with_hints()?,
    };
    Ok((find, Vec::new()))
}

impl UnitFind {
    fn from_url(uri: &Uri) -> Result<Self, String> {
        let (mut find, mut seen) = (Self::default(), Vec::new());
        let pairs = form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes());
        for (name, text) in pairs.into_owned() {
            if seen.contains(&name) {
                return Err(format!("`{name}` is given twice"));
            }
            match name.as_str() {
                "entity_type" => find.entity_type = text,
                "name" => find.name = text,
                "equal" => {
                    let list = serde_json::from_str::<Vec<Operand>>(&text).ok();
                    find.equal = Some(list.unwrap_or_else(|| vec![Operand::from_url(text)]));
                }
                "from" => find.from = Some(Operand::from_url(text)),
                "above" => find.above = Some(Operand::from_url(text)),
                "to" => find.to = Some(Operand::from_url(text)),
                "below" => find.below = Some(Operand::from_url(text)),
                "prefix" => find.prefix = Some(text),
                "reverse" => {
                    find.reverse = Some(text.parse().map_err(|_| "`reverse` is true or false")?)
                }
                "limit" => {
                    find.limit = Some(text.parse().map_err(|_| "`limit` must be a whole number")?)
                }
                "after" => find.after = Some(text),
                _ => {
                    return Err(format!(
                        "there is no parameter `{}`: use equal, from, above, to, below, prefix, reverse, limit, after or partial",
                        shape::shortened(&name)
                    ));
                }
            }
            seen.push(name);
        }
        Ok(find)
    }

    /// The prefix of each cursor: one from another index or direction is rejected instead of skipping rows. It need not be secret:
    /// a cursor can only narrow the range that the caller may read.
    pub(super) fn cursor_tag(&self) -> String {
        let query = format!(
            "{}/{}/{}",
            self.entity_type,
            self.name,
            self.reverse == Some(true)
        );
        format!("{:08x}", xxh3_64(query.as_bytes()) as u32)
    }

    /// The range to scan. An `own` index shows callers only their own rows, so their ID becomes the first `equal` value.
    pub(super) fn range(
        &self,
        (entity, item): (&EntityManifest, &Item),
        caller: Option<Uuid>,
    ) -> Result<Range, Failure> {
        let field = |position_in_index: usize| match item
            .index
            .as_ref()
            .map(|index| index.fields.get(position_in_index))
        {
            None => ("id", FieldType::Text),
            Some(Some(field)) => (
                field.path.as_str(),
                entity.field_type(item.collection.as_deref(), &field.path),
            ),
            // There are more conditions than indexed fields, which `Find::plan` rejects later.
            Some(None) => ("", FieldType::Any),
        };
        let is_own = item.index.as_ref().is_some_and(|index| index.own);
        let own = caller
            .filter(|_| is_own)
            .map(|id| Operand::Unquoted(id.to_string()));
        let equal = own.iter().chain(self.equal.iter().flatten()).enumerate();
        let equal =
            equal.map(|(position_in_index, operand)| operand.value(field(position_in_index)));
        let equal = equal.collect::<Result<Vec<_>, _>>()?;
        let next = field(equal.len());
        let after = self.after.as_deref().map(|cursor| {
            let position = cursor.strip_prefix(self.cursor_tag().as_str());
            let text = "`after` takes the `next` of the previous page of the same query";
            position
                .map(str::to_owned)
                .ok_or_else(|| Failure::bad_request(text))
        });
        Ok(Range {
            equal,
            lower: range_bound(self.from.as_ref(), self.above.as_ref(), next)?,
            upper: range_bound(self.to.as_ref(), self.below.as_ref(), next)?,
            after: after.transpose()?,
            reverse: self.reverse == Some(true),
            limit: self.limit.unwrap_or(DEFAULT_LIMIT),
        })
    }
}

fn range_bound(
    included: Option<&Operand>,
    excluded: Option<&Operand>,
    field: (&str, FieldType),
) -> Result<Option<Edge>, Failure> {
    let inclusive = included.is_some();
    if inclusive && excluded.is_some() {
        return Err(Failure::bad_request(
            "give only one of `from` and `above`, and only one of `to` and `below`",
        ));
    }
    let value = included.or(excluded).map(|operand| operand.value(field));
    Ok(value.transpose()?.map(|value| Edge { value, inclusive }))
}
