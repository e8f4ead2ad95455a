//! Finds the changes between two versions of a unit that would break its callers or its stored state.
//!
//! An *item* is anything that an entity type declares, such as a handler, a collection or an index. A *task* is a stored timer,
//! message, request or reply. In schema checks, the *writer* produces a value and the *reader* must accept it.

mod finding;
mod schema;

use serde_json::Value;

use crate::interface::{Audience, Item, Kind, Role};
use crate::manifest::schema::{property, subschemas};
use crate::manifest::{EntityManifest, ItemManifest, Manifest};
use crate::spaces::Definition;
pub use crate::validation::check_value;
pub use finding::{Break, Class};
use schema::{UnknownField, accepts};

/// The reasons why `new` cannot replace `old` safely; empty if it can.
#[must_use]
pub fn deployment_breaks(old: &Manifest, new: &Manifest) -> Vec<Break> {
    match (&old.space, &new.space) {
        (None, None) => {}
        (Some(before), Some(after)) => return space_breaks((before, old), (after, new)),
        (space, _) => {
            let kind = if space.is_some() { "space" } else { "unit" };
            let reason = format!("`{}` is a {kind}: choose another name", old.name);
            return vec![Class::Grouping.because(reason)];
        }
    }
    entity_breaks(old, new, |before, after| {
        let (from, to) = (before.state_version, after.state_version);
        let mut found = match migrations(after, from, to) {
            Some(steps) => state_breaks(before, after, &steps),
            None => vec![Class::Data.because(format!(
                "the state version changes from {from} to {to}, but a migration is missing"
            ))],
        };
        found.extend(index_breaks(before, after));
        let items = before.items.iter();
        found.extend(items.flat_map(|item| item_breaks(item, before, after)));
        found
    })
}

fn space_breaks(
    (before, old): (&Definition, &Manifest),
    (after, new): (&Definition, &Manifest),
) -> Vec<Break> {
    let mut found = Vec::new();
    if after.schema.is_some() && before.compile() != after.compile() {
        found.push(
            Class::Data
                .because("stored entries are not checked again, and may not fit the new schema"),
        );
    }
    for paths in before
        .indexes
        .iter()
        .filter(|paths| !after.indexes.contains(paths))
    {
        found.push(Class::Api.because(format!(
            "the index `{}` is removed, so its queries and watches fail",
            paths.join(",")
        )));
    }
    if before.export && !after.export {
        found.push(Class::Access.because("the space is no longer exported"));
    }
    // Naming the first roles is the usual way to open a space in mode `token`.
    if before.roles.is_empty() {
        return found;
    }
    if after.roles.is_empty() {
        found.push(Class::Access.because(
            "without roles the space is closed in mode `token`, and otherwise open to anyone",
        ));
    }
    let [old, new] =
        [old, new].map(|manifest| manifest.entities.iter().flat_map(|entity| &entity.items));
    for (old, new) in old.zip(new).filter(|(old, _)| old.item.kind.has_callers()) {
        let lost = lost_access(&old.item, &new.item);
        found.extend(lost.map(|reason| Class::Access.because(reason).within(&old.item.name)));
    }
    found
}

fn entity_breaks(
    old: &Manifest,
    new: &Manifest,
    check: fn(&EntityManifest, &EntityManifest) -> Vec<Break>,
) -> Vec<Break> {
    let mut breaks = Vec::new();
    for before in &old.entities {
        let name = &before.name;
        let Some(after) = new.entity(name) else {
            breaks.push(Class::Data.because(format!("the entity type `{name}` is removed")));
            continue;
        };
        let mut found = check(before, after);
        if before.grouped != after.grouped {
            found.push(Class::Grouping.because(
                "its grouping cannot change, even by force: declare a type with another name",
            ));
        }
        breaks.extend(found.into_iter().map(|one| one.within(name)));
    }
    breaks
}

/// The reasons why `target` may lose, or be unable to read, the state and the tasks that `active` has written. Callers are not
/// considered, because a rollback is meant to take new features away. The state machine checks that no reverse step is missing.
#[must_use]
pub fn rollback_breaks(active: &Manifest, target: &Manifest) -> Vec<Break> {
    entity_breaks(active, target, |writer, reader| {
        let (from, to) = (writer.state_version, reader.state_version);
        let mut found = Vec::new();
        if let Some(backward) = migrations(writer, from, to) {
            found = state_breaks(writer, reader, &backward);
            // Equal schemas prove nothing here: a migration may have turned euros into cents.
            let forward = migrations(writer, to, from).unwrap_or_default();
            let one_way = forward
                .iter()
                .filter(|step| targets(step).any(|target| !converts(&backward, target)))
                .map(|step| &step.item);
            found.extend(one_way.map(|Item { kind, name, .. }| {
                Class::Data.because(format!("{} `{name}` has no reverse", kind.name()))
            }));
        }
        let tasks = writer.items.iter().filter(|one| is_task(one.item.kind));
        found.extend(tasks.flat_map(|item| item_breaks(item, writer, reader)));
        found
    })
}

const fn is_task(kind: Kind) -> bool {
    matches!(
        kind,
        Kind::Timer | Kind::Message | Kind::Request | Kind::Reply
    )
}

fn migrations(entity: &EntityManifest, from: u32, to: u32) -> Option<Vec<&ItemManifest>> {
    let steps = entity.interface().migrations(from, to)?;
    Some(steps.iter().map(|at| &entity.items[*at]).collect())
}

/// The collections that a migration converts. `None` is the state.
fn targets(step: &ItemManifest) -> impl Iterator<Item = Option<&str>> {
    let named = step
        .converts
        .iter()
        .flatten()
        .map(|name| Some(name.as_str()));
    named.chain([step.item.collection.as_deref()])
}

/// An older module could not name its collections, so its migration counts for all that it can see: none beside a row migration.
fn converts(steps: &[&ItemManifest], collection: Option<&str>) -> bool {
    steps.iter().any(|step| {
        let is_row_migration = |other: &&ItemManifest| {
            other.item.kind == Kind::RowMigration && other.item.versions == step.item.versions
        };
        targets(step).any(|target| target == collection)
            || (step.converts.is_none() && !steps.iter().any(is_row_migration))
    })
}

fn state_breaks(old: &EntityManifest, new: &EntityManifest, steps: &[&ItemManifest]) -> Vec<Break> {
    let check = |(_, collection, schema): (String, Option<&str>, &Value)| {
        let label = collection.map_or("the state".to_owned(), |c| format!("the collection `{c}`"));
        let reason = match new.row_schema(collection) {
            _ if converts(steps, collection) => return None,
            Some(reader) => accepts(reader, schema, UnknownField::Rejected).err()?,
            None => "it is removed".to_owned(),
        };
        let advice = match collection {
            Some(name) if converts(steps, None) => format!(
                "; add a row migration, or write `migration NAME on {name}` if that converts the rows"
            ),
            _ => String::new(),
        };
        Some(Class::Data.because(format!(
            "{label} changes without a migration: {reason}{advice}"
        )))
    };
    old.views().filter_map(check).collect()
}

/// Handlers may read a renamed field through a serde alias, which no schema shows. An index would miss the stored values.
fn index_breaks(old: &EntityManifest, new: &EntityManifest) -> Vec<Break> {
    let steps = migrations(new, old.state_version, new.state_version).unwrap_or_default();
    let check = |one: &ItemManifest| {
        let (index, collection) = (one.item.index.as_ref()?, one.item.collection.as_deref());
        if converts(&steps, collection) {
            return None;
        }
        let (before, after) = (old.row_schema(collection)?, new.row_schema(collection)?);
        let mut fields = index.fields.iter();
        let (from, to) = fields.find_map(|field| possible_rename(before, after, &field.path))?;
        Some(Class::Index.because(format!(
            "index `{}`: if `{to}` replaces `{from}`, stored values are missing or misplaced in it, even with a serde alias: \
             add a migration, or keep the stored name with `#[serde(rename = \"{from}\")]`",
            one.item.name
        )))
    };
    new.items.iter().filter_map(check).collect()
}

/// A removed field and a new field of the same object, where the new one is part of the dotted `path`.
fn possible_rename<'a>(old: &'a Value, new: &Value, path: &'a str) -> Option<(&'a str, &'a str)> {
    let (mut before, mut after) = (old, new);
    for name in path.split('.') {
        let (stored, declared) = (field_names(old, before), field_names(new, after));
        if !stored.contains(&name) {
            let removed = stored.into_iter().find(|field| !declared.contains(field))?;
            return Some((removed, name));
        }
        (before, after) = (property(old, before, name)?, property(new, after, name)?);
    }
    None
}

fn field_names<'a>(root: &'a Value, object: &'a Value) -> Vec<&'a str> {
    let variants = subschemas(root, object).into_iter().flatten();
    variants
        .filter_map(|one| one["properties"].as_object())
        .flat_map(|fields| fields.keys().map(String::as_str))
        .collect()
}

fn item_breaks(old: &ItemManifest, before: &EntityManifest, after: &EntityManifest) -> Vec<Break> {
    let Item { kind, name, .. } = &old.item;
    let class = match kind {
        // An outside service has its own contract, and open requests need only their reply handlers.
        Kind::Collection | Kind::Migration | Kind::RowMigration | Kind::Service => {
            return Vec::new();
        }
        Kind::Index if !old.item.has_roles() => return Vec::new(),
        _ if is_task(*kind) => Class::Tasks,
        _ => Class::Api,
    };
    let is_successor = |new: &&ItemManifest| {
        let is_kind =
            new.item.kind == *kind || (*kind, new.item.kind) == (Kind::Query, Kind::Watch);
        is_kind && new.item.name == *name
    };
    let successor = after.items.iter().find(is_successor);
    let access = successor.and_then(|new| lost_access(&old.item, &new.item));
    let schema_check = match (successor, kind) {
        (None, _) => Err("it is removed".to_owned()),
        (Some(new), Kind::Index | Kind::Listing) => {
            compare_pages((&old.item, before), (&new.item, after))
        }
        (Some(new), _) => compare_payloads(old, new),
    };
    let place = format!("{} `{name}`", kind.name());
    let found = [(Class::Access, access), (class, schema_check.err())].into_iter();
    found
        .filter_map(|(class, reason)| Some(class.because(reason?).within(&place)))
        .collect()
}

fn lost_access(old: &Item, new: &Item) -> Option<String> {
    let admits = |role: Role| {
        new.roles.iter().any(|by| {
            *by == role
                || *by == Role::Anyone
                || (*by == Role::User && role != Role::Anyone)
                || (*by, role) == (Role::Manager, Role::Admin)
        })
    };
    let built_in = old.roles.iter().find(|role| !admits(**role));
    let own = old
        .own_roles
        .iter()
        .find(|role| !admits(Role::User) && !new.own_roles.contains(role));
    if let Some(role) = built_in.map(|role| role.name()).or(own.map(String::as_str)) {
        return Some(format!("the role {role} loses access"));
    }
    match (old.audience, new.audience) {
        (Audience::Exported, Audience::Watchers) => Some("it is no longer exported".to_owned()),
        (Audience::Exported | Audience::Watchers, Audience::Private) => {
            Some("it becomes private".to_owned())
        }
        _ => None,
    }
}

fn check_input(reader: &Value, writer: &Value) -> Result<(), String> {
    accepts(reader, writer, UnknownField::Rejected)
        .map_err(|reason| format!("existing input would be rejected or ignored: {reason}"))
}

fn check_output(reader: &Value, writer: &Value) -> Result<(), String> {
    accepts(reader, writer, UnknownField::Ignored)
        .map_err(|reason| format!("its readers would get values that they do not expect: {reason}"))
}

fn compare_payloads(old: &ItemManifest, new: &ItemManifest) -> Result<(), String> {
    check_input(&new.input, &old.input)?;
    if is_task(old.item.kind) {
        // The new version reads the answers and tasks that the old one has left.
        check_output(&new.output, &old.output)?;
        return check_input(&new.data, &old.data);
    }
    check_output(&old.output, &new.output)?;
    check_output(&old.data, &new.data)
}

/// Callers get the stored values themselves from a listing or an index, so even a migration can break them.
fn compare_pages(
    (old, before): (&Item, &EntityManifest),
    (new, after): (&Item, &EntityManifest),
) -> Result<(), String> {
    if let (Some(earlier), Some(later)) = (&old.index, &new.index) {
        if old.collection != new.collection || earlier.fields != later.fields {
            return Err(
                "its collection, fields or order change: add an index with another name".to_owned(),
            );
        }
        if earlier.own != later.own {
            return Err("its restriction to the caller's own rows changes".to_owned());
        }
    }
    match [before, after].map(|entity| entity.row_schema(old.collection.as_deref())) {
        [Some(reader), Some(writer)] => check_output(reader, writer),
        _ => Ok(()),
    }
}
