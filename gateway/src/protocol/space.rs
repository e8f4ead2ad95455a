//! Parses the messages that begin and end a *watch*: a subscription to the entries of a space that match a filter.

use processing_unit::units::spaces::Filter;
use processing_unit::units::{RawJsonRef, SPACE_TOPIC, check_name};
use serde::Deserialize;
use serde::de::IgnoredAny;
use uuid::Uuid;

use super::shape;
use super::topic::Topic;

#[derive(Debug, PartialEq, Eq)]
pub struct WatchRequest {
    pub(crate) topic: Topic,
    pub(crate) space: String,
    pub(crate) filter: Filter,
    /// A hash of the space and the filter.
    pub(crate) selection: Uuid,
    pub(crate) from: Option<String>,
}

/// Unknown fields are refused, because a misspelt filter would select the whole space.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Sent<'a> {
    space: String,
    prefix: Option<String>,
    #[serde(borrow, rename = "where")]
    conditions: Option<RawJsonRef<'a>>,
    from: Option<String>,
    topic_id: Option<Uuid>,
    #[serde(rename = "topic")]
    _topic: IgnoredAny,
    #[serde(rename = "type")]
    _kind: IgnoredAny,
    #[serde(rename = "id")]
    _id: Option<IgnoredAny>,
    #[serde(rename = "traceparent")]
    _traceparent: Option<IgnoredAny>,
}

impl WatchRequest {
    pub(super) fn read(message: &str) -> Result<Self, String> {
        let fields: Sent<'_> =
            serde_json::from_str(message).map_err(|error| shape::reason(&error))?;
        check_name(&fields.space)?;
        let filter = Filter::parse(
            None,
            fields.prefix.as_deref(),
            fields.conditions.map(RawJsonRef::get),
        )?;
        let hash_input =
            serde_json::to_vec(&(&fields.space, &filter)).map_err(|error| error.to_string())?;
        let selection = Uuid::new_v5(&Uuid::NAMESPACE_OID, &hash_input);
        Ok(Self {
            topic: Topic::Declared(SPACE_TOPIC, fields.topic_id.unwrap_or(selection)),
            space: fields.space,
            filter,
            selection,
            from: fields.from,
        })
    }
}
