//! Rejects the unknown fields of a new auction or event that look like terms, since terms cannot be corrected later.

use gateway::protocol::unknown_fields::{NEWER_FIELDS, resembles, schema_of};

use super::body::{AuctionBody, BidBody, EventBody, HoldBody};
use super::waiting::RoomBody;

/// Field names that clients use to withhold seats from sale. Ignoring one would put those seats on sale.
const WITHHOLDING_FIELDS: [&str; 3] = ["held_back", "blocked", "not_for_sale"];

pub fn misplaced_term(name: &str) -> Option<String> {
    if WITHHOLDING_FIELDS.iter().any(|word| resembles(name, word)) {
        return Some("is no field of this request: the seats would be sold".to_owned());
    }
    (!NEWER_FIELDS.contains(&name) && is_known_field(name))
        .then(|| "does not belong here, but elsewhere in a request".to_owned())
}

/// Whether the terms of an auction, item, event, section, hold, bid or waiting room have a field of this name.
fn is_known_field(name: &str) -> bool {
    let places = [
        (schema_of::<AuctionBody>(), ""),
        (schema_of::<AuctionBody>(), "/properties/item"),
        (schema_of::<AuctionBody>(), "/properties/soft_close"),
        (schema_of::<EventBody>(), ""),
        (schema_of::<EventBody>(), "/properties/sections/items"),
        (schema_of::<HoldBody>(), ""),
        (schema_of::<BidBody>(), ""),
        (schema_of::<RoomBody>(), ""),
    ];
    let mut terms = places.iter().filter_map(|(schema, at)| schema.pointer(at));
    terms.any(|terms| terms["properties"].get(name).is_some())
}

#[cfg(test)]
mod tests {
    use gateway::protocol::unknown_fields::Strictness;
    use schemars::JsonSchema;
    use serde::de::DeserializeOwned;

    use super::*;

    fn read<T>(json: &[u8], strictness: Strictness) -> Result<(T, Vec<String>), String>
    where
        T: DeserializeOwned + JsonSchema,
    {
        gateway::protocol::unknown_fields::read(
            str::from_utf8(json).expect("text"),
            strictness,
            &|_| false,
        )
    }

    const AUCTION: &str =
        r#""currency":"EUR","starting_price":"1.00","start_time":"","end_time":"""#;

    fn auction(rest: &str) -> Result<Vec<String>, String> {
        let json = format!("{{{AUCTION},{rest}}}");
        read::<AuctionBody>(json.as_bytes(), Strictness::TyposAnd(misplaced_term))
            .map(|(_, ignored)| ignored)
    }

    #[test]
    fn a_misspelt_field_is_rejected_by_name() {
        for (rest, meant) in [
            (r#""reserve":"75000.00""#, "`reserve_price` is"),
            (r#""reservePrice":"75000.00""#, "`reserve_price` is"),
            (r#""softClose":{}"#, "`soft_close` is"),
            (
                r#""soft_close":{"window_s":1,"extend_s":1,"max_extension":3}"#,
                "`max_extensions` is",
            ),
            (r#""item":{"name":"A","image":[]}"#, "`item.image`"),
            (r#""images":["a.jpg"]"#, "elsewhere"),
            (r#""heldBack":["A-1-1"]"#, "would be sold"),
        ] {
            let refused = auction(rest).expect_err(rest);
            assert!(refused.contains(meant), "{refused}");
        }
        let hold = br#"{"quantity":2,"section_name":"A"}"#;
        assert!(read::<HoldBody>(hold, Strictness::Typos).is_err());
    }

    #[test]
    fn other_unknown_fields_are_listed_as_ignored() {
        for (rest, names) in [
            (r#""title":"A""#, &[][..]),
            (
                r#""source":"feed","tags":[1],"id":7"#,
                &["id", "source", "tags"],
            ),
            (r#""reserve_price":"1.00","reserve":"1.00""#, &["reserve"]),
            (r#""item":{"name":"A","weight_kg":2}"#, &["item.weight_kg"]),
        ] {
            let ignored = auction(rest).expect(rest);
            assert_eq!(ignored, names, "{rest}");
        }
        let event = br#"{"name":"A","starts_at":"","on_sale_at":"","currency":"EUR","max_seats_per_buyer":1,
            "sections":[{"name":"A","price":1,"rows":[{"name":"1","seats":1,"colour":1},{"name":"2","seats":["a"],"colour":2}]}]}"#;
        let (_, ignored) =
            read::<EventBody>(event, Strictness::TyposAnd(misplaced_term)).expect("right");
        assert_eq!(ignored, ["sections[].rows[].colour"]);
        let long = auction(&format!(r#""{}":1"#, "é".repeat(9_000))).expect("long");
        assert_eq!(long, ["é".repeat(32)]);
        let bid = br#"{"amount":"1.00","seats":1}"#;
        let (_, ignored) = read::<BidBody>(bid, Strictness::Typos).expect("right");
        assert_eq!(ignored, ["seats"]);
    }
}
