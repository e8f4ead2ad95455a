//! Finds the changes between two versions of a unit that would break its callers or its stored state.

mod schema;

use serde_json::Value;

use crate::interface::{Audience, Item, Kind, Role};
use crate::manifest::{EntityManifest, ItemManifest, Manifest};
pub use schema::check_value;
use schema::{UnknownField, accepts};

/// The reasons why `new` cannot replace `old` safely; empty if it can.
#[must_use]
pub fn deployment_breaks(old: &Manifest, new: &Manifest) -> Vec<String> {
    entity_breaks(old, new, |before, after| {
        let mut found = state_breaks(before, after);
        found.extend(
            before
                .items
                .iter()
                .filter_map(|item| item_break(item, after)),
        );
        found
    })
}

fn entity_breaks(
    old: &Manifest,
    new: &Manifest,
    check: fn(&EntityManifest, &EntityManifest) -> Vec<String>,
) -> Vec<String> {
    let mut breaks = Vec::new();
    for before in &old.entities {
        let Some(after) = new.entity(&before.name) else {
            breaks.push(format!("the entity type `{}` is removed", before.name));
            continue;
        };
        let found = check(before, after);
        breaks.extend(found.iter().map(|one| format!("{}: {one}", before.name)));
    }
    breaks
}

/// The reasons why `target` may lose, or be unable to read, the state, timers and messages that `active` has written. Callers are
/// not considered, because a rollback is meant to take new features away. The state machine checks the reverse migrations.
#[must_use]
pub fn rollback_breaks(active: &Manifest, target: &Manifest) -> Vec<String> {
    entity_breaks(active, target, |writer, reader| {
        let mut found = match writer.state_version == reader.state_version {
            true => state_breaks(writer, reader),
            false => Vec::new(),
        };
        let tasks = writer
            .items
            .iter()
            .filter(|one| matches!(one.item.kind, Kind::Timer | Kind::Message));
        found.extend(tasks.filter_map(|item| item_break(item, reader)));
        found
    })
}

fn state_breaks(old: &EntityManifest, new: &EntityManifest) -> Vec<String> {
    let (from, to) = (old.state_version, new.state_version);
    if from != to {
        let is_missing = new.interface().migrations(from, to).is_none();
        let reason =
            format!("the state version changes from {from} to {to}, but a migration is missing");
        return is_missing.then_some(reason).into_iter().collect();
    }
    let check = |(view, collection, schema): (String, Option<&str>, &Value)| {
        let label = collection.map_or("the state".to_owned(), |c| format!("the collection `{c}`"));
        let reason = match new.views().find(|(other, _, _)| *other == view) {
            Some((_, _, reader)) => accepts(reader, schema, UnknownField::Lost).err()?,
            None => "it is removed".to_owned(),
        };
        Some(format!("{label} changes without a migration: {reason}"))
    };
    old.views().filter_map(check).collect()
}

fn item_break(old: &ItemManifest, entity: &EntityManifest) -> Option<String> {
    let Item { kind, name, .. } = &old.item;
    if matches!(kind, Kind::Collection | Kind::Migration) {
        return None;
    }
    let is_successor = |new: &&ItemManifest| {
        let is_kind =
            new.item.kind == *kind || (*kind, new.item.kind) == (Kind::Query, Kind::Watch);
        is_kind && new.item.name == *name
    };
    let reason = match entity.items.iter().find(is_successor) {
        Some(new) => compare(old, new).err()?,
        None => "it is removed".to_owned(),
    };
    Some(format!("{} `{name}`: {reason}", kind.name()))
}

fn compare(old: &ItemManifest, new: &ItemManifest) -> Result<(), String> {
    let keeps_access = |role: &&Role| {
        let covers = |by: &Role| {
            by == *role
                || *by == Role::Anyone
                || (*by == Role::User && **role != Role::Anyone)
                || (*by, **role) == (Role::Manager, Role::Admin)
        };
        new.item.roles.iter().any(covers)
    };
    if let Some(role) = old.item.roles.iter().find(|role| !keeps_access(role)) {
        return Err(format!("the role {} loses access", role.name()));
    }
    match (old.item.audience, new.item.audience) {
        (Audience::Exported, Audience::Watchers) => {
            return Err("it is no longer exported".to_owned());
        }
        (Audience::Exported | Audience::Watchers, Audience::Private) => {
            return Err("it becomes private".to_owned());
        }
        _ => {}
    }
    let input = |reason| format!("existing input would be rejected or ignored: {reason}");
    let output = |reason| format!("its readers would get values that they do not expect: {reason}");
    accepts(&new.input, &old.input, UnknownField::Lost).map_err(input)?;
    accepts(&old.output, &new.output, UnknownField::Ignored).map_err(output)?;
    match old.item.kind {
        Kind::Timer | Kind::Message => {
            accepts(&new.data, &old.data, UnknownField::Lost).map_err(input)
        }
        _ => accepts(&old.data, &new.data, UnknownField::Ignored).map_err(output),
    }
}
