//! Queries over all entities of a type, as clients make them.

use std::collections::BTreeMap;
use std::ops::Bound;

use serde_json::{Value, json};

use super::TestGrid;
use super::call::parse;
use super::indexes::{narrow, page};
use super::store::split;
use crate::error::{Error, Result};

const OPTIONS: [&str; 9] = [
    "equal", "from", "above", "to", "below", "prefix", "reverse", "limit", "after",
];
const DEFAULT_LIMIT: u64 = 100;

impl TestGrid {
    /// Reads a page of a listing, or of an index with roles. The options and the result are those of the call `unit_find`:
    /// `find("sale", "mine", json!({"equal": ["sold"], "limit": 10}))` returns `items` and `next`.
    ///
    /// # Errors
    /// `not_found`, `forbidden` or `bad_request`.
    pub fn find(&self, entity_type: &str, name: &str, options: Value) -> Result<Value> {
        let prefix = options["prefix"].as_str().unwrap_or("");
        let item = self.admit(
            &format!("{entity_type}/{prefix}"),
            &["index", "listing"],
            name,
        )?;
        let mut names = options
            .as_object()
            .into_iter()
            .flat_map(|options| options.keys());
        if let Some(unknown) = names.find(|name| !OPTIONS.contains(&name.as_str())) {
            return Err(Error::bad_request(format!(
                "`{unknown}` is not one of {OPTIONS:?}"
            )));
        }
        let option = |name| options.get(name).filter(|value| !value.is_null());
        let mut equal = Vec::new();
        if item.audience == "own" {
            equal.push(json!(
                self.caller
                    .as_ref()
                    .ok_or_else(|| Error::forbidden("log in first"))?
            ));
        }
        match option("equal") {
            Some(Value::Array(values)) => equal.extend_from_slice(values),
            value => equal.extend(value.cloned()),
        }
        let bounds = [("from", "above"), ("to", "below")].map(|(included, excluded)| {
            let other = option(excluded).map_or(Bound::Unbounded, Bound::Excluded);
            option(included)
                .map_or(other, Bound::Included)
                .map(Value::to_string)
        });
        let [lower, upper] = bounds
            .each_ref()
            .map(|bound| bound.as_ref().map(String::as_str));
        let index = self.store.index(entity_type, name);
        let range = match index {
            Some(index) => index.range(&json!(equal).to_string(), prefix, lower, upper),
            None if !equal.is_empty() => Err("a listing has no fields: use a prefix".into()),
            None => narrow(prefix.into(), 0, [lower, upper], |id| {
                Ok(parse(id).as_str().ok_or("an ID is a text")?.into())
            }),
        };

        let mut all = BTreeMap::new();
        for entity in self
            .store
            .entities
            .keys()
            .filter(|entity| split(entity).0 == entity_type)
        {
            let (id, rows) = (
                split(entity).1,
                self.store.rows(entity, item.collection.unwrap_or("")),
            );
            if index.is_none() {
                all.extend(rows.values().map(|state| (id.into(), (id, "", state))));
            }
            for (entry, key) in self.store.entries(entity, name) {
                let position = [
                    &entry[..entry.len() - key.len()],
                    id.as_bytes(),
                    &[0],
                    key.as_bytes(),
                ]
                .concat();
                all.insert(position, (id, key.as_str(), &rows[key.as_bytes()]));
            }
        }
        let limit = options["limit"].as_u64().unwrap_or(DEFAULT_LIMIT) as usize;
        let found = range.and_then(|range| {
            page(
                &all,
                range,
                options["after"].as_str(),
                options["reverse"] == true,
                limit,
            )
        });
        let found = found.map_err(Error::bad_request)?;
        let items = found
            .entries
            .iter()
            .map(|(_, (id, key, json))| match item.collection {
                Some(_) => json!({"id": id, "key": key, "value": parse(json)}),
                None => json!({"id": id, "value": parse(json)}),
            });
        Ok(json!({"items": items.collect::<Value>(), "next": found.next}))
    }
}
