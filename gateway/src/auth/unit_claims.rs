//! The claims of an identity provider's tokens that the operator passes on to units' handlers.

use std::collections::{BTreeMap, BTreeSet};

use grid_config::Section;
use processing_unit::units::{Json, check_name};
use serde::Deserialize;
use serde_json::{Map, Value};

use super::token_texts::{TextId, TokenTexts};
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;

/// The size of one unit's claims as JSON, which each command adds to the log.
const CLAIMS_BYTES_MAX: usize = 2 << 10;
const TABLE_BYTES_MAX: usize = 64 << 20;
/// These describe the token or its roles, and not the user. Most change with every token, and would fill the table.
const RESERVED: [&str; 7] = [
    "iat",
    "exp",
    "nbf",
    "jti",
    "typ",
    "realm_access",
    "resource_access",
];

/// The names of the claims that each unit gets.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct UnitClaimSettings(BTreeMap<String, BTreeSet<String>>);

impl Section for UnitClaimSettings {
    const KEY: &'static str = "gateway.identity.unit_claims";

    fn violation(&self) -> Option<(String, String)> {
        let reason = self.0.iter().find_map(|(unit, names)| {
            let reserved = RESERVED.into_iter().find(|name| names.contains(*name));
            let reserved = reserved.map(|name| format!("`{name}` cannot be passed on"));
            check_name(unit).err().or(reserved)
        })?;
        let rule = format!(r#"a table such as {{ chat = ["name", "email"] }}: {reason}"#);
        Some((Self::KEY.to_owned(), rule))
    }

    fn risks(&self) -> Vec<(&'static str, &'static str)> {
        Vec::new()
    }
}

#[derive(Debug)]
pub(crate) struct UnitClaims {
    settings: UnitClaimSettings,
    /// A token's text has a line `UNIT=JSON` for each unit, or `UNIT=REASON` if the claims are unusable.
    texts: TokenTexts<TABLE_BYTES_MAX>,
}

impl UnitClaims {
    pub(super) fn new(settings: UnitClaimSettings) -> Self {
        Self {
            settings,
            texts: TokenTexts::default(),
        }
    }

    /// Stores the listed claims of a token, which `claim` finds by name.
    pub(super) fn store(
        &self,
        claim: impl Fn(&str) -> Option<Value>,
        valid_s: (u64, u64),
    ) -> TextId {
        let mut text = String::new();
        for (unit, names) in &self.settings.0 {
            let found: Map<String, Value> = names
                .iter()
                .filter_map(|name| Some((name.clone(), claim(name)?)))
                .collect();
            if found.is_empty() {
                continue;
            }
            let json = Value::Object(found).to_string();
            let checked = Json::parse(json.as_bytes(), CLAIMS_BYTES_MAX);
            let line = checked.as_ref().map_or_else(String::as_str, Json::as_str);
            text.extend([unit.as_str(), "=", line, "\n"]);
        }
        self.texts.store(&text, valid_s)
    }

    /// A JSON object, or an empty text. A handler gets all of its claims or does not run, since a claim may restrict the caller.
    pub(crate) fn for_unit(&self, id: TextId, unit: &str) -> Result<String, Failure> {
        if id == TextId::default() || !self.settings.0.contains_key(unit) {
            return Ok(String::new());
        }
        let text = self.texts.get(id).ok_or_else(|| {
            let text = "this gateway has no room for your claims: send the token again later";
            Failure::new(ErrorCode::Unavailable, text)
        })?;
        let line = text
            .lines()
            .find_map(|line| line.strip_prefix(unit)?.strip_prefix('='));
        match line {
            None => Ok(String::new()),
            Some(json) if json.starts_with('{') => Ok(json.to_owned()),
            Some(reason) => Err(Failure::bad_request(format!(
                "the JSON of your token's claims for `{unit}` {reason}: change them, or ask the operator to list fewer in {}",
                UnitClaimSettings::KEY
            ))),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(value: &Value) -> UnitClaimSettings {
        UnitClaimSettings::deserialize(value).expect("a table of lists")
    }

    #[test]
    fn a_unit_gets_only_its_own_claims_and_never_a_part_of_them() {
        let listed = json!({"chat": ["name", "absent"], "chats": ["name", "bio"]});
        let claims = UnitClaims::new(read(&listed));
        let token = json!({"name": "A\nchats={}", "bio": "x".repeat(CLAIMS_BYTES_MAX)});
        let id = claims.store(|name| token.get(name).cloned(), (0, 60));
        assert_eq!(
            claims.for_unit(id, "chat").expect("small"),
            r#"{"name":"A\nchats={}"}"#
        );
        assert!(claims.for_unit(id, "chats").is_err());
        assert_eq!(claims.for_unit(id, "bank").expect("none"), "");
    }

    #[test]
    fn the_setting_needs_units_names_and_no_reserved_claim() {
        assert_eq!(read(&json!({"chat": ["name"]})).violation(), None);
        for wrong in [json!({"Chat": []}), json!({"chat": ["exp"]})] {
            assert!(read(&wrong).violation().is_some(), "{wrong}");
        }
    }
}
