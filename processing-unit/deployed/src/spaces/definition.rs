//! A space's definition, which takes the place of a module in a deployment.
//!
//! ```text
//!   Definition ── prepare ──► Release with the manifest {"name", "space"} ── on each replica ──► Space
//! ```
//!
//! Only the manifest is stored, so a later build must accept every definition that this one accepts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::retention::Retention;
use crate::interface::{Audience, EntityType, Item, Kind, OWNER, Role, Roles};
use crate::json::Json;
use crate::limits::{
    CALL_FUEL_MAX, INDEXES_MAX, LIMIT_BYTES_MIN, OWN_ROLES_MAX, TTL_MS_MAX, VALUE_BYTES_MAX,
};
use crate::manifest::schema::is_number_or_string;
use crate::manifest::{EntityManifest, ItemManifest, Manifest, is_personal};
use crate::names::check_name;
use crate::ordering::{Field, Index, Order};
use crate::release::Release;
use crate::runtime::Program;
use crate::validation::{Dialect, Schema};

/// The name of a space's only entity type.
pub const ENTRY_TYPE: &str = "entry";
/// The module interface that introduced indexes and own roles.
const INTERFACE_VERSION: u32 = 2;

/// The settings of a space. They are encoded only as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Definition {
    /// The dotted paths of each index's fields, the most significant first.
    pub indexes: Vec<Vec<String>>,
    /// The lifetime of an entry that is written without one. `None` means no expiry.
    pub ttl_ms: Option<u64>,
    /// The JSON Schema that each written value must follow.
    pub schema: Option<Value>,
    /// Whether the schema dates from `LEVEL_LEASES` or later. The gateway decides that, so it is stored beside the settings.
    #[serde(skip)]
    pub has_revised_formats: bool,
    /// Who may use the space.
    pub roles: Access,
    /// Whether the exporter may publish the entries' changes, with their values.
    pub export: bool,
    /// The days for which SQL keeps each change; 0 for no history. `None` keeps all changes in the audit trail, unless the
    /// space evicts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub history_days: Option<u16>,
    /// Whether the space has no rows and no view in SQL. It is fixed at creation.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub no_sql: bool,
    /// A job is dead after this many failed attempts. `None` means no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub attempts: Option<u32>,
    /// Whether a full space removes the entries that were written or touched longest ago. It is fixed at creation.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub evict: bool,
    /// The logical size of one owner's entries in a partition. `None` means a share of the space's budget.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owner_bytes: Option<u64>,
}

/// The roles that have each [`Permission`]: built-in ones, or own names that a token grants as `SPACE:NAME`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[expect(missing_docs, reason = "see `Permission`")]
pub struct Access {
    pub read: Vec<String>,
    pub write: Vec<String>,
    pub take: Vec<String>,
    /// The names of the permissions that each user has for the keys that they [own](crate::is_owner).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub owner: Vec<String>,
}

/// A class of operations. No permission includes another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Permission {
    /// Reads, queries and watches.
    Read,
    /// Writes, patches, increments, touches, retries and deletes.
    Write,
    /// Takes, and the operations on their leases.
    Take,
}

impl Permission {
    /// The field's name in [`Access`].
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write",
            Self::Take => "take",
        }
    }
}

impl Access {
    /// Whether no role is named. The space is then closed in mode `token`, and otherwise open.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.read.is_empty()
            && self.write.is_empty()
            && self.take.is_empty()
            && self.owner.is_empty()
    }

    fn item(&self, space: &str, permission: Permission) -> Result<Item, String> {
        let (kind, names) = match permission {
            Permission::Read => (Kind::Watch, &self.read),
            Permission::Write => (Kind::Command, &self.write),
            Permission::Take => (Kind::Command, &self.take),
        };
        let (mut roles, mut own_roles) = (Vec::new(), BTreeSet::new());
        for written in names {
            let own = written.strip_prefix(&format!("{space}:"));
            let name = own.unwrap_or(written);
            check_name(name).map_err(|error| format!("the role {error}"))?;
            match Role::ALL.into_iter().find(|role| role.name() == name) {
                Some(_) if own.is_some() => {
                    return Err(format!(
                        "the role `{name}` is built in: write it without `{space}:`, or choose another name"
                    ));
                }
                Some(role) => roles.push(role),
                None => drop(own_roles.insert(name.to_owned())),
            }
        }
        if self.owner.iter().any(|name| name == permission.name()) {
            own_roles.insert(OWNER.to_owned());
        }
        roles.push(if self.is_empty() {
            Role::Anyone
        } else {
            Role::Admin
        });
        Ok(Item {
            kind,
            name: permission.name().to_owned(),
            roles: Role::ALL
                .into_iter()
                .filter(|role| roles.contains(role))
                .collect(),
            audience: Audience::Watchers,
            versions: None,
            own_roles: own_roles.into_iter().collect(),
            collection: None,
            index: None,
        })
    }
}

/// A unit's manifest has other fields, so it never decodes as this.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SpaceManifest {
    name: String,
    space: Definition,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    revised_formats: bool,
}

impl SpaceManifest {
    pub(crate) fn of(json: &Json) -> Option<Self> {
        let mut stored: Self = serde_json::from_str(json.as_str()).ok()?;
        stored.space.has_revised_formats = stored.revised_formats;
        Some(stored)
    }

    /// Describes the space as a unit. Its first items are the permissions, in their order.
    pub(crate) fn expand(self) -> Result<Manifest, String> {
        let Self { name, space, .. } = self;
        check_name(&name)?;
        space.check()?;
        let item = |permission| space.roles.item(&name, permission);
        let read = item(Permission::Read)?;
        let readable_item = |kind, name, index| Item {
            kind,
            name,
            index,
            ..read.clone()
        };
        let listing = readable_item(Kind::Listing, "keys".to_owned(), None);
        let mut items = vec![
            read.clone(),
            item(Permission::Write)?,
            item(Permission::Take)?,
            listing,
        ];
        let roles: BTreeSet<_> = items
            .iter()
            .flat_map(|item| item.own_roles.clone())
            .collect();
        if roles.len() > OWN_ROLES_MAX {
            return Err(format!(
                "a space has at most {OWN_ROLES_MAX} roles of its own"
            ));
        }
        items.extend(space.indexes.iter().map(|paths| {
            let fields = paths.iter().cloned().map(|path| Field {
                path,
                order: Order::Plain,
            });
            readable_item(
                Kind::Index,
                paths.join(","),
                Some(Index {
                    fields: fields.collect(),
                    own: false,
                }),
            )
        }));
        let items = items.into_iter().map(|item| ItemManifest {
            item,
            description: String::new(),
            input: true.into(),
            output: true.into(),
            data: true.into(),
            converts: None,
        });
        let mut entity = EntityManifest {
            name: ENTRY_TYPE.to_owned(),
            description: String::new(),
            state_version: 1,
            state: space.schema.clone().unwrap_or(Value::Bool(true)),
            items: items.collect(),
            grouped: false,
        };
        entity.resolve_fields()?;
        let items = entity.items.iter_mut();
        let indexes = items.filter_map(|declared| declared.item.index.as_mut());
        for field in indexes.flat_map(|index| &mut index.fields) {
            if space.has_revised_formats {
                field.order = revised_order(field, &entity.state);
            }
        }
        Ok(Manifest {
            name,
            entities: vec![entity],
            version: INTERFACE_VERSION,
            roles: roles.into_iter().collect(),
            space: Some(space),
        })
    }
}

/// The field's order under a schema from `LEVEL_LEASES` or later.
fn revised_order(field: &Field, schema: &Value) -> Order {
    match field.order {
        Order::Time => Order::TimeAssumingUtc,
        Order::Plain if is_number_or_string(schema, &field.path) => Order::DecimalOrText,
        other => other,
    }
}

impl Definition {
    /// Combines `history_days` and `no_sql`.
    #[must_use]
    pub const fn retention(&self) -> Retention {
        match self.history_days {
            _ if self.no_sql => Retention::NoSql,
            Some(days) => Retention::Days(days),
            None if self.evict => Retention::Days(0),
            None => Retention::Audited,
        }
    }

    /// Whether builds below `LEVEL_QUEUES` would reject it.
    #[must_use]
    pub const fn needs_queues(&self) -> bool {
        self.attempts.is_some() || self.evict || self.owner_bytes.is_some()
    }

    /// Checks the definition, and makes the release that creates or alters the space. Equal definitions have equal digests.
    ///
    /// # Errors
    /// A message for the operator.
    pub fn prepare(&self, name: &str) -> Result<(Release, Manifest), String> {
        if let Some(schema) = self.compile()?
            && ["null", "{}"]
                .iter()
                .any(|sample| schema.check(sample).1 == CALL_FUEL_MAX)
        {
            return Err("the schema refers to itself without end: check each `$ref`".to_owned());
        }
        let stored = SpaceManifest {
            name: name.to_owned(),
            space: self.clone(),
            revised_formats: self.has_revised_formats,
        };
        let text = serde_json::to_vec(&stored).map_err(|error| error.to_string())?;
        let json = Json::parse(&text, VALUE_BYTES_MAX)
            .map_err(|problem| format!("the definition {problem}"))?;
        let manifest = Manifest::parse(&json)?;
        let release = Release {
            program: Arc::new(Program::new(Vec::new())),
            digest: hex::encode(Sha256::digest(json.as_str())),
            space: Some(Arc::new(Space::from_manifest(&json)?)),
            manifest: json,
            interface: manifest.interface(),
            webhooks: BTreeMap::new(),
            services: BTreeMap::new(),
        };
        Ok((release, manifest))
    }

    /// `None` for a unit's manifest.
    #[must_use]
    pub fn from_manifest(json: &Json) -> Option<Self> {
        SpaceManifest::of(json).map(|manifest| manifest.space)
    }

    pub(crate) fn compile(&self) -> Result<Option<Schema>, String> {
        self.schema
            .as_ref()
            .map(|schema| Schema::compile(schema, Dialect::Standard, self.has_revised_formats))
            .transpose()
    }

    fn check(&self) -> Result<(), String> {
        if self
            .ttl_ms
            .is_some_and(|ttl_ms| !(1..=TTL_MS_MAX).contains(&ttl_ms))
        {
            return Err(
                "the default lifetime must be from 1 ms to 100 years: leave it out for no expiry"
                    .to_owned(),
            );
        }
        if self.export && self.schema.as_ref().is_some_and(is_personal) {
            return Err(
                "the schema marks personal data with `x-personal`, so the space cannot be exported"
                    .to_owned(),
            );
        }
        let is_right = |name: &String| matches!(name.as_str(), "read" | "write" | "take");
        if !self.roles.owner.iter().all(is_right) {
            return Err(
                "`owner` lists rights, not roles: choose from read, write and take".to_owned(),
            );
        }
        if self.no_sql && self.history_days > Some(0) {
            return Err(
                "a space outside SQL has no history: leave out one of the two settings".to_owned(),
            );
        }
        if self.attempts == Some(0) {
            return Err(
                "a job needs at least one attempt: leave the limit out for none".to_owned(),
            );
        }
        if self
            .owner_bytes
            .is_some_and(|bytes| bytes < LIMIT_BYTES_MIN)
        {
            return Err(format!(
                "an owner's share has at least {LIMIT_BYTES_MIN} bytes"
            ));
        }
        if self.indexes.len() > INDEXES_MAX {
            return Err(format!("a space has at most {INDEXES_MAX} indexes"));
        }
        // An index on a misspelt path would stay empty without any error.
        let is_other_syntax = |path: &String| {
            path.contains([',', '['])
                || path.starts_with('/')
                || path.starts_with("$.")
                || path.trim_ascii() != path
        };
        for (at, paths) in self.indexes.iter().enumerate() {
            let problem = if self.indexes[..at].contains(paths) {
                "is named twice"
            } else if BTreeSet::from_iter(paths).len() < paths.len() {
                "has the same field twice"
            } else if paths.iter().any(is_other_syntax) {
                "has an invalid field: write each as a name, or a path such as `seat.row`"
            } else {
                continue;
            };
            return Err(format!("index `{}` {problem}", paths.join(",")));
        }
        Ok(())
    }
}

/// A definition that is ready for use.
#[derive(Debug, PartialEq, Eq)]
pub struct Space {
    /// Unique among spaces and units.
    pub name: String,
    /// As the operator has written it.
    pub definition: Definition,
    /// The space's only entity type. Its items are the permissions, the listing, and the indexes, each named by its fields.
    pub entity: EntityType,
    schema: Option<Schema>,
}

impl Space {
    /// # Errors
    /// The manifest is invalid, or a unit's.
    pub fn from_manifest(json: &Json) -> Result<Self, String> {
        let Manifest {
            name,
            entities,
            space,
            ..
        } = Manifest::parse(json)?;
        let definition = space.ok_or_else(|| format!("`{name}` is a unit, not a space"))?;
        Ok(Self {
            name,
            entity: entities[0].interface(),
            schema: definition.compile()?,
            definition,
        })
    }

    /// Checks the text of a [`Json`] against the schema. An error names the field, without its value. Also returns the used fuel,
    /// which is at most [`CALL_FUEL_MAX`].
    pub fn check(&self, value: &str) -> (Result<(), String>, u64) {
        self.schema
            .as_ref()
            .map_or((Ok(()), 0), |schema| schema.check(value))
    }

    /// Whether a caller has a permission. `own` has the caller's roles in this space, without `SPACE:`. An admin has them all.
    ///
    /// # Errors
    /// A message that names the needed roles.
    pub fn admit(
        &self,
        permission: Permission,
        roles: Roles,
        own: &[String],
        is_token_mode: bool,
    ) -> Result<(), String> {
        let name = &self.name;
        if self.definition.roles.is_empty() {
            return match is_token_mode && !roles.has(Role::Admin) {
                true => Err(format!(
                    "the space `{name}` is closed until an operator names its roles with `grid space alter`"
                )),
                false => Ok(()),
            };
        }
        let item = &self.entity.items[permission as usize];
        item.admit(roles, own).map_err(|_| {
            let own = item.own_roles.iter().map(|role| match role.as_str() {
                OWNER => role.clone(),
                _ => format!("{name}:{role}"),
            });
            let needed: Vec<_> = own
                .chain(item.roles.iter().map(|role| role.name().to_owned()))
                .collect();
            format!(
                "a {} in the space `{name}` needs the role {}{}",
                item.name,
                needed.join(" or "),
                item.owner_advice()
            )
        })
    }
}
