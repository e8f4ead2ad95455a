//! The part of a manifest that the state machine needs: names, kinds and roles, without schemas.
//!
//! The fields that module interface 2 has added are left out while they are empty, so that interface 1 keeps its stored bytes.
//! Snapshots therefore hold these types only within a [`Release`](crate::Release).
//!
//! An *item* is anything that an entity type declares, such as a handler, a collection or an index. *Own roles* are the custom
//! roles that a unit or space declares. The *module interface* is the ABI between the grid and a WebAssembly module.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::ordering::Index;

/// The role of a user for the keys that they [own](is_owner). Items list it among their own roles. It is not a
/// [valid name](crate::check_name), so no unit can declare it, and no token grants it.
pub const OWNER: &str = "Owner";

/// Whether a key or an entity's ID begins with the user's ID, bare or as a group. If a prefix passes, so do all its keys. User IDs
/// have one length, so no key has two owners.
#[must_use]
pub fn is_owner(user: Option<Uuid>, key: &str) -> bool {
    let Some(user) = user else { return false };
    let mut buffer = Uuid::encode_buffer();
    let id: &str = user.hyphenated().encode_lower(&mut buffer);
    key.strip_prefix('{').unwrap_or(key).starts_with(id)
}

/// A class of callers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the others are the roles of tokens")]
pub enum Role {
    /// Every caller whom the gateway admits.
    Anyone,
    /// Every authenticated caller.
    User,
    Bidder,
    Buyer,
    Host,
    Manager,
    Admin,
    Cashier,
    Steward,
}

impl Role {
    /// Every role, in the order of their bits in [`Roles`].
    pub const ALL: [Self; 9] = [
        Self::Anyone,
        Self::User,
        Self::Bidder,
        Self::Buyer,
        Self::Host,
        Self::Manager,
        Self::Admin,
        Self::Cashier,
        Self::Steward,
    ];

    /// The role's name in manifests and tokens.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Anyone => "anyone",
            Self::User => "user",
            Self::Bidder => "bidder",
            Self::Buyer => "buyer",
            Self::Host => "host",
            Self::Manager => "manager",
            Self::Admin => "admin",
            Self::Cashier => "cashier",
            Self::Steward => "steward",
        }
    }
}

/// A caller's set of roles.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Roles(u16);

impl Roles {
    /// Whether the set contains the role.
    #[must_use]
    pub const fn has(self, role: Role) -> bool {
        self.0 & (1 << role as u16) != 0
    }
}

impl FromIterator<Role> for Roles {
    fn from_iter<I: IntoIterator<Item = Role>>(roles: I) -> Self {
        Self(roles.into_iter().fold(0, |set, r| set | 1 << r as u16))
    }
}

/// The kinds of item in an entity type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A caller's write.
    Command,
    /// A caller's read.
    Query,
    /// The query that admits a subscriber, and returns the subscription's snapshot.
    Watch,
    /// The handler of a timer.
    Timer,
    /// The handler of a message from another entity.
    Message,
    /// Converts stored state between two state versions.
    Migration,
    /// Rows with keys.
    Collection,
    /// A change event.
    Event,
    /// An outgoing webhook.
    Webhook,
    /// Orders a collection's rows, or the entities' states, by some of their fields.
    Index,
    /// Lets callers list the IDs and states of the type's entities.
    Listing,
    /// Converts one row of a collection between two state versions.
    RowMigration,
    /// The handler that answers another entity's request.
    Request,
    /// An outside HTTP service.
    Service,
    /// The handler that receives a request's answer or failure.
    Reply,
}

impl Kind {
    /// The kind's name in manifests.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Command => "command",
            Self::Query => "query",
            Self::Watch => "watch",
            Self::Timer => "timer",
            Self::Message => "message",
            Self::Migration => "migration",
            Self::Collection => "collection",
            Self::Event => "event",
            Self::Webhook => "webhook",
            Self::Index => "index",
            Self::Listing => "listing",
            Self::RowMigration => "row_migration",
            Self::Request => "request",
            Self::Service => "service",
            Self::Reply => "reply",
        }
    }

    /// The first module interface that has this kind.
    pub(crate) const fn since(self) -> u32 {
        if self as u8 <= Self::Webhook as u8 {
            1
        } else {
            2
        }
    }

    /// Whether it is a handler that clients call.
    #[must_use]
    pub const fn has_callers(self) -> bool {
        matches!(self, Self::Command | Self::Query | Self::Watch)
    }
}

/// The receivers of an event, besides SQL and the audit trail.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Audience {
    /// The entity's subscribers.
    #[default]
    Watchers,
    /// The subscribers, and the exporter if its settings select the event.
    Exported,
    /// Only SQL and the audit trail.
    Private,
}

/// A handler or a data type of an entity type.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Item {
    /// Its kind.
    pub kind: Kind,
    /// Unique among the entity type's items of this kind.
    pub name: String,
    /// A caller needs one of these.
    #[serde(default)]
    pub roles: Vec<Role>,
    /// For an event.
    #[serde(default)]
    pub audience: Audience,
    /// For a migration: the state versions from and to.
    #[serde(default)]
    pub versions: Option<(u32, u32)>,
    /// The unit's own roles that admit a caller, besides `roles`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub own_roles: Vec<String>,
    /// For a row migration, and for an index that is not on the state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub collection: Option<String>,
    /// For an index.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index: Option<Index>,
}

impl Item {
    /// Whether any caller may use the item.
    #[must_use]
    pub const fn has_roles(&self) -> bool {
        !self.roles.is_empty() || !self.own_roles.is_empty()
    }

    /// The built-in roles that admit a caller, then the unit's own.
    pub fn role_names(&self) -> impl Iterator<Item = &str> {
        let built_in = self.roles.iter().map(|role| role.name());
        built_in.chain(self.own_roles.iter().map(String::as_str))
    }

    /// Whether the item has the role [`OWNER`].
    #[must_use]
    pub fn admits_owner(&self) -> bool {
        self.own_roles.iter().any(|role| role == OWNER)
    }

    /// Like [`Self::admit`], but also admits the owner of `id`, which is an entity's ID or a listing's prefix.
    ///
    /// # Errors
    /// A message that does not depend on `id`.
    pub fn admit_to(
        &self,
        id: &str,
        user: Option<Uuid>,
        roles: Roles,
        own_roles: &[String],
    ) -> Result<(), String> {
        if self.admits_owner() && is_owner(user, id) {
            return Ok(());
        }
        self.admit(roles, own_roles)
            .map_err(|message| message + self.owner_advice())
    }

    pub(crate) fn owner_advice(&self) -> &'static str {
        match self.admits_owner() {
            true => "; an owner's key, ID or `prefix` must begin with their user ID",
            false => "",
        }
    }

    /// Whether a caller with these roles may call the item.
    ///
    /// # Errors
    /// A message that names the needed roles.
    pub fn admit(&self, caller_roles: Roles, own_roles: &[String]) -> Result<(), String> {
        if self.roles.iter().any(|role| caller_roles.has(*role))
            || self.own_roles.iter().any(|role| own_roles.contains(role))
        {
            return Ok(());
        }
        let needed: Vec<_> = self.role_names().collect();
        Err(format!(
            "`{}` needs the role {}",
            self.name,
            needed.join(" or ")
        ))
    }
}

/// One type of entity.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntityType {
    /// Unique in the unit.
    pub name: String,
    /// The version of its stored state. A change needs a migration.
    pub state_version: u32,
    /// The module is called with an index into this list.
    pub items: Vec<Item>,
    /// Whether its entities are members of groups; see [`Address::grouped`](crate::Address::grouped).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub grouped: bool,
}

impl EntityType {
    /// The declared indexes, each with its position in `items`.
    pub fn indexes(&self) -> impl Iterator<Item = (usize, &Item, &Index)> {
        let items = self.items.iter().enumerate();
        items.filter_map(|(at, item)| Some((at, item, item.index.as_ref()?)))
    }

    /// An item with its index.
    #[must_use]
    pub fn item(&self, kind: Kind, name: &str) -> Option<(usize, &Item)> {
        let mut items = self.items.iter().enumerate();
        items.find(|(_, item)| item.kind == kind && item.name == name)
    }

    /// Finds a handler by kind and name. A watch handler is also a query, and a subscription needs no name.
    ///
    /// # Errors
    /// A message that lists the existing handlers.
    pub fn handler(&self, kind: Kind, name: &str) -> Result<(usize, &Item), String> {
        let is_kind =
            |item: &Item| item.kind == kind || (kind == Kind::Query && item.kind == Kind::Watch);
        let mut items = self.items.iter().enumerate();
        let found =
            items.find(|(_, item)| is_kind(item) && (item.name == name || kind == Kind::Watch));
        found.ok_or_else(|| {
            let known = self.items.iter().filter(|item| is_kind(item));
            let known = quoted_list(known.map(|item| item.name.as_str()));
            match kind {
                Kind::Watch => format!("`{}` has no watch handler", self.name),
                _ => format!(
                    "`{}` has no {} `{name}`; it has {known}",
                    self.name,
                    kind.name()
                ),
            }
        })
    }

    /// The indexes of the migrations that lead from one state version to another, or `None` if a step is missing. Within
    /// a step, the row migrations come last.
    #[must_use]
    pub fn migrations(&self, mut from: u32, to: u32) -> Option<Vec<usize>> {
        let mut steps = Vec::new();
        while from != to {
            let next = if from < to { from + 1 } else { from - 1 };
            let mut step: Vec<_> = (0..self.items.len())
                .filter(|at| self.items[*at].versions == Some((from, next)))
                .collect();
            if step.is_empty() {
                return None;
            }
            step.sort_by_key(|at| self.items[*at].kind == Kind::RowMigration);
            steps.append(&mut step);
            from = next;
        }
        Some(steps)
    }
}

/// A module's entity types.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Interface {
    /// The unit's name.
    pub name: String,
    /// The module is called with an index into this list.
    pub entities: Vec<EntityType>,
    /// The version of the module interface: 1 or 2.
    #[serde(default = "first_version", skip_serializing_if = "is_first_version")]
    pub version: u32,
    /// The unit's own role names. A token grants one as `UNIT:NAME`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<String>,
}

pub(crate) const fn first_version() -> u32 {
    1
}

const fn is_first_version(version: &u32) -> bool {
    *version == first_version()
}

impl Interface {
    /// An entity type with its index.
    ///
    /// # Errors
    /// A message that lists the existing types.
    pub fn entity(&self, name: &str) -> Result<(usize, &EntityType), String> {
        let mut all = self.entities.iter().enumerate();
        all.find(|(_, entity)| entity.name == name).ok_or_else(|| {
            let known = quoted_list(self.entities.iter().map(|entity| entity.name.as_str()));
            format!(
                "`{}` has no entity type `{name}`; it has {known}",
                self.name
            )
        })
    }

    /// The items of one kind in all entity types, each with the name of its type.
    pub fn items(&self, kind: Kind) -> impl Iterator<Item = (&str, &Item)> {
        self.entities.iter().flat_map(move |entity| {
            let items = entity.items.iter().filter(move |item| item.kind == kind);
            items.map(|item| (entity.name.as_str(), item))
        })
    }
}

pub(crate) fn quoted_list<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let names: Vec<_> = names.map(|name| format!("`{name}`")).collect();
    match names.is_empty() {
        true => "none".to_owned(),
        false => names.join(", "),
    }
}
