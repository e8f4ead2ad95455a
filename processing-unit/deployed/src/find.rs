//! A caller's query over the entities of a type. Each partition answers with a page, and the gateway merges the pages.
//!
//! A *listing* enumerates a type's entities by ID. *Own roles* are the custom roles that a unit or space declares.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::interface::{EntityType, Item, Kind, Roles, quoted_list};
use crate::json::Json;
use crate::limits::{FIND_ROWS_MAX, PAGE_BYTES_MAX};
use crate::ordering::{Bounds, Range, cursor};
use crate::outcome::Outcome;

/// A request for a page of a listing or an index. No handler runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Find {
    /// The unit's name.
    pub unit: String,
    /// The entity type.
    pub entity: String,
    /// The name of the listing or the index.
    pub name: String,
    /// The start of a listing's IDs, or of the indexed text after the equal fields.
    pub prefix: String,
    /// For an index of the caller's own rows, an empty `equal` stands for the caller.
    pub range: Range,
    /// The caller's user ID; `None` for an anonymous caller.
    pub caller: Option<Uuid>,
    /// The caller's built-in roles.
    pub roles: Roles,
    /// The unit's own roles that the caller has.
    pub own_roles: Vec<String>,
}

fn rejection(code: &str) -> impl Fn(String) -> Outcome {
    move |message| Outcome::Rejected {
        code: code.to_owned(),
        message,
    }
}

impl Find {
    /// Checks the caller's roles. Returns the listing or index.
    ///
    /// # Errors
    /// The outcome for the caller.
    pub fn admit<'a>(&self, entity: &'a EntityType) -> Result<&'a Item, Outcome> {
        let name = &self.name;
        let items = entity.items.iter();
        let public = items
            .filter(|item| matches!(item.kind, Kind::Index | Kind::Listing) && item.has_roles());
        let Some(item) = public.clone().find(|item| item.name == *name) else {
            let known = quoted_list(public.map(|item| item.name.as_str()));
            return Err(Outcome::Unknown(format!(
                "`{}` has no listing or index `{name}` with roles; it has {known}",
                entity.name
            )));
        };
        item.admit_to(&self.prefix, self.caller, self.roles, &self.own_roles)
            .map_err(rejection("forbidden"))?;
        Ok(item)
    }

    /// Checks the request and the caller's rights. Returns the cursor's [`Found::shape`], the item, and the entries to read.
    ///
    /// # Errors
    /// The outcome for the caller.
    pub fn plan<'a>(
        &self,
        entity: &'a EntityType,
    ) -> Result<(Option<u32>, &'a Item, Bounds), Outcome> {
        let (forbidden, invalid) = (rejection("forbidden"), rejection("bad_request"));
        let (item, name) = (self.admit(entity)?, &self.name);
        if !(1..=FIND_ROWS_MAX).contains(&self.range.limit) {
            return Err(invalid(format!(
                "a page has 1 to {FIND_ROWS_MAX} rows: follow its cursor for more"
            )));
        }
        let mut range = self.range.clone();
        let shape = range.take_mark();
        let bounds = match &item.index {
            None => range.id_bounds(&self.prefix),
            Some(index) if index.own => {
                let message = || {
                    format!(
                        "`{name}` shows only the rows whose first field is the caller's user ID"
                    )
                };
                let range = self.own_range(range).ok_or_else(|| forbidden(message()))?;
                range.prefixed_bounds(index, &self.prefix)
            }
            Some(index) => range.prefixed_bounds(index, &self.prefix),
        };
        Ok((shape, item, bounds.map_err(invalid)?))
    }

    fn own_range(&self, mut range: Range) -> Option<Range> {
        let caller = Json::text(&self.caller?.to_string());
        match range.equal.first() {
            None => range.equal.push(caller),
            Some(first) if *first == caller => {}
            Some(_) => return None,
        }
        Some(range)
    }
}

/// An entity's state, or a row of a collection, in a page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FoundRow {
    /// The row's encoded index entry, which orders the page; see [`ordering`](crate::ordering).
    #[serde(with = "serde_bytes")]
    pub position: Vec<u8>,
    /// The entity's ID.
    pub id: String,
    /// The key within the collection; `None` for a state.
    pub key: Option<String>,
    /// `null` for a listed entity without a state.
    pub value: Json,
}

/// A page of one partition, or of all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Found {
    /// In the order that was asked for.
    pub rows: Vec<FoundRow>,
    /// If more rows may follow: the last position that the page covers.
    #[serde(with = "serde_bytes")]
    pub resume: Option<Vec<u8>>,
    /// The unit version that gave the indexed values their form. `None` for a listing, and below `LEVEL_UNIT_CHANGES`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shape: Option<u32>,
}

impl Found {
    /// Takes rows until the page has `limit` of them, or [`PAGE_BYTES_MAX`].
    pub fn collect(rows: impl IntoIterator<Item = FoundRow>, limit: u32) -> Self {
        let (mut page, mut bytes) = (Self::default(), 0);
        for row in rows {
            if page.rows.len() >= limit as usize || bytes >= PAGE_BYTES_MAX {
                page.resume = page.rows.last().map(|last| last.position.clone());
                break;
            }
            bytes += row.position.len() + row.value.as_str().len();
            page.rows.push(row);
        }
        page
    }

    /// Merges the pages of all partitions. The result ends where the first unfinished page does, since that partition may
    /// have rows before the others' later ones.
    pub fn merge(pages: impl IntoIterator<Item = Self>, range: &Range) -> Self {
        let compare = |a: &Vec<u8>, b: &Vec<u8>| if range.reverse { b.cmp(a) } else { a.cmp(b) };
        let (mut rows, mut ends, mut shape) = (Vec::new(), Vec::new(), None);
        for page in pages {
            rows.extend(page.rows);
            ends.extend(page.resume);
            shape = page.shape.or(shape);
        }
        let end = ends.into_iter().min_by(compare);
        rows.retain(|row| {
            end.as_ref()
                .is_none_or(|end| compare(&row.position, end).is_le())
        });
        rows.sort_by(|a, b| compare(&a.position, &b.position));
        let mut page = Self::collect(rows, range.limit);
        page.resume = page.resume.or(end);
        page.shape = shape;
        page
    }

    /// The cursor of the next page; `None` after the last.
    #[must_use]
    pub fn next(&self) -> Option<String> {
        let position = cursor(self.resume.as_deref()?);
        Some(match self.shape {
            Some(shape) => format!("{position}.{shape}"),
            None => position,
        })
    }
}
