//! A module's description of itself: its [`Interface`], with descriptions and JSON Schemas. The state machine reads only the
//! manifests of spaces, and the defaults of stored fields.

mod additions;
pub mod schema;

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::Value;

use crate::interface::{Audience, EntityType, Interface, Item, Kind, first_version};
use crate::json::Json;
use crate::limits::{ENTITY_TYPES_MAX, INDEXES_MAX, ITEMS_MAX};
use crate::names::check_name;
use crate::spaces::definition::{Definition, SpaceManifest};
pub use schema::FieldType;

/// A unit's manifest.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Manifest {
    /// The unit's name.
    pub name: String,
    /// Its entity types.
    pub entities: Vec<EntityManifest>,
    /// The version of the module interface.
    #[serde(rename = "interface", default = "first_version")]
    pub version: u32,
    /// The unit's own role names.
    #[serde(default)]
    pub roles: Vec<String>,
    /// Set for a space. The other fields then follow from it.
    #[serde(skip)]
    pub space: Option<Definition>,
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
    /// Whether its entities are members of groups.
    #[serde(default)]
    pub grouped: bool,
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
    /// The input schema of a command, query, watch handler, request or service.
    #[serde(default = "any")]
    pub input: Value,
    /// The output schema, for the same kinds of items as `input`.
    #[serde(default = "any")]
    pub output: Value,
    /// The payload schema of a timer, message, collection row, event or webhook, or of a reply's context.
    #[serde(default = "any")]
    pub data: Value,
    /// The collections that a migration converts besides the state. `None` in older modules, whose migrations may convert any.
    #[serde(default)]
    pub converts: Option<Vec<String>>,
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
        if let Some(space) = SpaceManifest::of(json) {
            return space.expand();
        }
        let invalid = |error| format!("the manifest is invalid: {error}");
        let mut declared = serde_json::from_str(json.as_str()).map_err(invalid)?;
        additions::normalise(&mut declared)?;
        let mut manifest: Self = serde_json::from_value(declared).map_err(invalid)?;
        check_name(&manifest.name)?;
        if !(1..=ENTITY_TYPES_MAX).contains(&manifest.entities.len()) {
            return Err(format!("a unit has 1 to {ENTITY_TYPES_MAX} entity types"));
        }
        let mut views = BTreeSet::new();
        for entity in &mut manifest.entities {
            check_name(&entity.name)?;
            let checked = entity
                .check(manifest.version)
                .and_then(|()| entity.resolve_fields());
            checked.map_err(|error| format!("entity type `{}`: {error}", entity.name))?;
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
            version: self.version,
            roles: self.roles.clone(),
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
            grouped: self.grouped,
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

    /// The schema of a collection's rows, or with `None` that of the state.
    #[must_use]
    pub fn row_schema(&self, collection: Option<&str>) -> Option<&Value> {
        let found = self.views().find(|(_, name, _)| *name == collection);
        found.map(|(_, _, schema)| schema)
    }

    /// The type of the field at a dotted path in a collection's rows, or in the state.
    #[must_use]
    pub fn field_type(&self, collection: Option<&str>, path: &str) -> FieldType {
        let schema = self.row_schema(collection);
        schema.map_or(FieldType::Missing, |schema| FieldType::at(schema, path))
    }

    /// Checks the indexes against the schemas, which also decide the order of each field.
    pub(crate) fn resolve_fields(&mut self) -> Result<(), String> {
        for at in 0..self.items.len() {
            let Some(mut index) = self.items[at].item.index.take() else {
                continue;
            };
            let item = &self.items[at].item;
            let schema = self.row_schema(item.collection.as_deref());
            additions::resolve_index(&mut index, schema)
                .map_err(|error| format!("index `{}` {error}", item.name))?;
            self.items[at].item.index = Some(index);
        }
        Ok(())
    }

    fn check(&self, version: u32) -> Result<(), String> {
        if self.interface().indexes().count() > INDEXES_MAX {
            return Err(format!("it has more than {INDEXES_MAX} indexes"));
        }
        if self.items.len() > ITEMS_MAX {
            return Err(format!("it has more than {ITEMS_MAX} items"));
        }
        let mut seen = BTreeSet::new();
        for declared in &self.items {
            let Item { kind, name, .. } = &declared.item;
            check_name(name)?;
            declared
                .check(version)
                .map_err(|error| format!("{} `{name}` {error}", kind.name()))?;
            let group = match kind {
                _ if kind.has_callers() => "handler",
                Kind::Index | Kind::Listing => "index or listing",
                _ => kind.name(),
            };
            let mut identities = vec![format!("{group} `{name}`")];
            identities.extend((*kind == Kind::Watch).then(|| "watch handler".to_owned()));
            let versions = declared.item.versions;
            let is_row_step = |other: &ItemManifest| {
                other.item.kind == Kind::RowMigration && other.item.versions == versions
            };
            let names_rows = declared
                .converts
                .as_ref()
                .is_some_and(|all| !all.is_empty());
            if names_rows && self.items.iter().any(is_row_step) {
                return Err(format!(
                    "`{name}` cannot convert rows in a step with row migrations: give each collection a row migration"
                ));
            }
            identities.extend(versions.map(|(from, to)| match &declared.item.collection {
                Some(collection) => format!("migration of `{collection}` from {from} to {to}"),
                None => format!("migration from {from} to {to}"),
            }));
            if let Some(duplicate) = identities.into_iter().find(|id| !seen.insert(id.clone())) {
                return Err(format!("it has more than one {duplicate}"));
            }
        }
        Ok(())
    }
}

impl ItemManifest {
    fn check(&self, version: u32) -> Result<(), &'static str> {
        let item = &self.item;
        if version < item.kind.since() {
            return Err("needs module interface 2");
        }
        match (item.kind, &item.collection) {
            (Kind::RowMigration, None) => return Err("needs a collection"),
            (Kind::RowMigration | Kind::Index, _) | (_, None) => {}
            (_, Some(_)) => return Err("cannot have a collection"),
        }
        let is_own = item.index.as_ref().is_some_and(|index| index.own);
        let needs_roles = item.kind.has_callers() || item.kind == Kind::Listing || is_own;
        match (needs_roles, item.has_roles()) {
            (true, false) => return Err("has no roles: add `for User` or another role"),
            (false, true) if item.kind != Kind::Index => return Err("cannot have roles"),
            _ => {}
        }
        let is_step = |(from, to): (u32, u32)| from.abs_diff(to) == 1;
        match (item.kind, item.versions) {
            (Kind::Migration | Kind::RowMigration, versions) if !versions.is_some_and(is_step) => {
                return Err("needs two consecutive state versions, such as `from 1 to 2`");
            }
            (Kind::Migration | Kind::RowMigration, _) | (_, None) => {}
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
pub(crate) fn is_personal(schema: &Value) -> bool {
    match schema {
        Value::Object(fields) => {
            fields.get("x-personal") == Some(&Value::Bool(true)) || fields.values().any(is_personal)
        }
        Value::Array(parts) => parts.iter().any(is_personal),
        _ => false,
    }
}
