//! JSON Schema helpers for requests and responses, and the schemas of values with a special format.

use std::borrow::Cow;

use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::{Value, json};

/// Generates the schema of one type.
pub(crate) type Describe = fn(&mut SchemaGenerator) -> Schema;

pub(crate) fn describe<T: JsonSchema>(generator: &mut SchemaGenerator) -> Schema {
    generator.subschema_for::<T>()
}

/// A self-contained schema, with all subschemas inlined.
pub(crate) fn whole(describe: Describe) -> Value {
    let settings = SchemaSettings::draft2020_12().with(|settings| {
        settings.inline_subschemas = true;
        settings.meta_schema = None;
    });
    describe(&mut settings.into_generator()).to_value()
}

/// Adds a call's path parameters to an object schema, as required fields.
pub(crate) fn with_address(schema: Option<Value>, address: &[String]) -> Option<Value> {
    if address.is_empty() {
        return schema;
    }
    let mut schema = schema.unwrap_or_else(|| json!({"type": "object"}));
    let mut required: Vec<Value> = address.iter().map(|field| json!(field)).collect();
    required.extend(schema["required"].as_array().into_iter().flatten().cloned());
    schema["required"] = required.into();
    for field in address {
        schema["properties"][field] = match field.ends_with("_id") {
            true => json!({"type": "string", "format": "uuid"}),
            false => json!({"type": "string"}),
        };
    }
    Some(schema)
}

/// Declares marker types for `#[schemars(with = …)]`.
macro_rules! forms {
    ($($Name:ident $schema:tt)*) => {$(
        #[derive(Debug)]
        pub(crate) enum $Name {}

        impl JsonSchema for $Name {
            fn schema_name() -> Cow<'static, str> {
                stringify!($Name).into()
            }

            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!($schema)
            }
        }
    )*};
}

forms! {
    Time {"description": "RFC 3339, UTC, with milliseconds.", "type": "string", "format": "date-time", "pattern": "Z$"}
    AuctionStatus {"type": "string", "enum": ["scheduled", "open", "ended", "cancelled"]}
    NotSoldReason {"type": "string", "enum": ["no_bids", "reserve_not_met", "passed"]}
    SeatState {"type": "string", "enum": ["available", "held", "sold"]}
    RoomPhase {"type": "string", "enum": ["gathering", "sealed", "open"]}
    QueueState {
        "type": "string",
        "enum": ["gathering", "sealed", "waiting", "paused", "sold_out", "admitted", "bought", "expired", "left", "given_back"]
    }
    Amount {
        "description": "Money in a request: the currency may be left out where the auction or event fixes it.",
        "oneOf": [
            {"type": "string", "pattern": "^[0-9]+(\\.[0-9]+)?$"},
            {"type": "number", "minimum": 0},
            {
                "type": "object",
                "required": ["amount"],
                "properties": {"amount": {"type": ["string", "number"]}, "currency": {"type": "string"}}
            }
        ]
    }
}
