//! A module's description of itself: its [`Interface`], with descriptions and JSON Schemas. The state machine stores it unread.

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::Value;

use crate::interface::{Audience, EntityType, Interface, Item, Kind};
use crate::json::Json;
use crate::limits::{ENTITY_TYPES_MAX, ITEMS_MAX};
use crate::names::check_name;

/// A unit's manifest.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Manifest {
    /// The unit's name.
    pub name: String,
    /// Its entity types.
    pub entities: Vec<EntityManifest>,
}

/// An entity type with its schemas.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct EntityManifest {
    /// Unique in the unit.
    pub name: String,
    /// For the API documents; may be empty.
    #[serde(default)]
    pub description: String,
    /// The version of its stored state.
    pub state_version: u32,
    /// The schema of the value with the empty key.
    #[serde(default = "any")]
    pub state: Value,
    /// Its handlers and data types.
    pub items: Vec<ItemManifest>,
}

/// An item with its schemas. Each schema is a document of its own: a `$ref` is relative to that schema.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct ItemManifest {
    /// Its kind, name and roles.
    #[serde(flatten)]
    pub item: Item,
    /// For the API documents; may be empty.
    #[serde(default)]
    pub description: String,
    /// For commands, queries and watch handlers.
    #[serde(default = "any")]
    pub input: Value,
    /// For commands, queries and watch handlers.
    #[serde(default = "any")]
    pub output: Value,
    /// For timers, messages, collections, events and webhooks.
    #[serde(default = "any")]
    pub data: Value,
}

const fn any() -> Value {
    Value::Bool(true)
}

impl Manifest {
    /// Parses and checks a manifest.
    ///
    /// # Errors
    /// A message for the unit's author.
    pub fn parse(json: &Json) -> Result<Self, String> {
        let manifest: Self = serde_json::from_str(json.as_str())
            .map_err(|error| format!("the manifest is invalid: {error}"))?;
        check_name(&manifest.name)?;
        if !(1..=ENTITY_TYPES_MAX).contains(&manifest.entities.len()) {
            return Err(format!("a unit has 1 to {ENTITY_TYPES_MAX} entity types"));
        }
        let mut views = BTreeSet::new();
        for entity in &manifest.entities {
            let in_entity = |error| format!("entity type `{}`: {error}", entity.name);
            check_name(&entity.name)?;
            entity.check().map_err(in_entity)?;
            for (view, _, _) in entity.views() {
                if !views.insert(view.clone()) {
                    return Err(format!(
                        "two entity types or collections would have the SQL view `{view}`: rename one"
                    ));
                }
            }
        }
        Ok(manifest)
    }

    /// The manifest without descriptions and schemas.
    #[must_use]
    pub fn interface(&self) -> Interface {
        Interface {
            name: self.name.clone(),
            entities: self
                .entities
                .iter()
                .map(EntityManifest::interface)
                .collect(),
        }
    }

    /// The entity type with this name.
    #[must_use]
    pub fn entity(&self, name: &str) -> Option<&EntityManifest> {
        self.entities.iter().find(|entity| entity.name == name)
    }
}

impl EntityManifest {
    pub(crate) fn interface(&self) -> EntityType {
        EntityType {
            name: self.name.clone(),
            state_version: self.state_version,
            items: self
                .items
                .iter()
                .map(|declared| declared.item.clone())
                .collect(),
        }
    }

    /// The SQL views of the state and of each collection: the view's name, the collection's name, and the schema of a row.
    pub fn views(&self) -> impl Iterator<Item = (String, Option<&str>, &Value)> {
        let items = self.items.iter();
        let collections = items.filter(|declared| declared.item.kind == Kind::Collection);
        let collections = collections.map(|declared| {
            let name = declared.item.name.as_str();
            (format!("{}_{name}", self.name), Some(name), &declared.data)
        });
        std::iter::once((self.name.clone(), None, &self.state)).chain(collections)
    }

    fn check(&self) -> Result<(), String> {
        if self.items.len() > ITEMS_MAX {
            return Err(format!("it has more than {ITEMS_MAX} items"));
        }
        let mut seen = BTreeSet::new();
        for declared in &self.items {
            let Item { kind, name, .. } = &declared.item;
            check_name(name)?;
            declared
                .check()
                .map_err(|error| format!("{} `{name}` {error}", kind.name()))?;
            let group = if kind.has_callers() {
                "handler"
            } else {
                kind.name()
            };
            let mut identities = vec![format!("{group} `{name}`")];
            identities.extend((*kind == Kind::Watch).then(|| "watch handler".to_owned()));
            let versions = declared.item.versions;
            identities.extend(versions.map(|(from, to)| format!("migration from {from} to {to}")));
            if let Some(duplicate) = identities.into_iter().find(|id| !seen.insert(id.clone())) {
                return Err(format!("it has more than one {duplicate}"));
            }
        }
        Ok(())
    }
}

impl ItemManifest {
    fn check(&self) -> Result<(), &'static str> {
        let item = &self.item;
        match (item.kind.has_callers(), item.roles.is_empty()) {
            (true, true) => return Err("has no roles: add `for User` or another role"),
            (false, false) => return Err("cannot have roles"),
            _ => {}
        }
        let is_step = |(from, to): (u32, u32)| from.abs_diff(to) == 1;
        match (item.kind, item.versions) {
            (Kind::Migration, versions) if !versions.is_some_and(is_step) => {
                return Err("needs two consecutive state versions, such as `from 1 to 2`");
            }
            (Kind::Migration, _) | (_, None) => {}
            (_, Some(_)) => return Err("cannot have state versions"),
        }
        if item.kind != Kind::Event && item.audience != Audience::Watchers {
            return Err("cannot be exported or private: only events can");
        }
        if item.audience == Audience::Exported && is_personal(&self.data) {
            return Err("is exported, but contains personal data: emit a second event without it");
        }
        Ok(())
    }
}

/// Whether the schema or any part of it has the mark of the SDK's `Personal`.
fn is_personal(schema: &Value) -> bool {
    match schema {
        Value::Object(fields) => {
            fields.get("x-personal") == Some(&Value::Bool(true)) || fields.values().any(is_personal)
        }
        Value::Array(parts) => parts.iter().any(is_personal),
        _ => false,
    }
}
