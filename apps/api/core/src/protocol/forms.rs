//! The schemas of values with a special format.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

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
