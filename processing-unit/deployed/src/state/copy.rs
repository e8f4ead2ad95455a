//! Copies a unit's stored data out of a partition, page by page, for a dry run. No module runs here.

use std::ops::Bound;
use std::sync::Arc;

use grid_core::codec;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use uuid::Uuid;

use super::Units;
use super::migration::WHOLE_BYTES_MAX;
use super::versions::{Catalog, StoredDefaults, Versions, unknown_unit};
use crate::limits::PAGE_BYTES_MAX;
use crate::names::Address;
use crate::status::{CopyCursor, CopyPage};
use crate::store::{Entity, Totals, cell};

/// The first byte of a page. Raise it when [`Content`] or one of its parts changes.
pub(super) const FORMAT: u8 = 1;
/// Bounds the time for which a page holds the partition's lock.
const PAGE_ENTITIES_MAX: usize = 512;

#[derive(Serialize, Deserialize)]
pub(super) struct Content {
    pub(super) epoch: u64,
    pub(super) background_share: u64,
    /// Only in a partition's first page. Old values may still need the migrations of earlier modules.
    pub(super) versions: Option<(Arc<Versions>, Option<Catalog>)>,
    pub(super) defaults: Option<StoredDefaults>,
    pub(super) slices: Vec<Slice>,
}

/// Consecutive cells of an entity, without index entries. An entity that a migration may see whole is never split.
#[derive(Serialize, Deserialize)]
pub(super) struct Slice {
    pub(super) address: Address,
    /// Of the whole entity, since they decide how it is migrated.
    pub(super) totals: Totals,
    pub(super) is_first: bool,
    pub(super) cells: Vec<ByteBuf>,
}

/// An entity with its key, and the key of the cell at which its slice begins.
type Source = (Uuid, Entity, Vec<u8>);

impl Content {
    /// Returns the start of the next page.
    fn fill(&mut self, sources: Vec<Source>) -> Option<CopyCursor> {
        let mut bytes = 0;
        for (key, entity, start) in sources {
            if bytes >= PAGE_BYTES_MAX || self.slices.len() == PAGE_ENTITIES_MAX {
                return Some((key, start));
            }
            let (totals, mut cells, mut next) = (entity.totals(), Vec::new(), None);
            for cell in entity.cells((Bound::Included(start.as_slice()), cell::FAILURES.1)) {
                if bytes >= PAGE_BYTES_MAX && totals.data_bytes > WHOLE_BYTES_MAX {
                    next = Some((key, cell.key().to_vec()));
                    break;
                }
                bytes += cell.bytes().len();
                cells.push(ByteBuf::from(cell.bytes().to_vec()));
            }
            self.slices.push(Slice {
                address: entity.address(key),
                totals,
                is_first: start.is_empty(),
                cells,
            });
            if next.is_some() {
                return next;
            }
        }
        None
    }
}

impl Units {
    /// Takes copy-on-write views of a page's entities, so that another thread can encode them.
    pub(super) fn capture_copy(
        &self,
        name: &str,
        from: Option<&CopyCursor>,
    ) -> Result<impl FnOnce() -> Result<CopyPage, String> + use<>, String> {
        let unit = self
            .registry
            .units
            .get(name)
            .ok_or_else(|| unknown_unit(name).error_text())?;
        unit.versions.require_module()?;
        let before = from.and_then(|(key, _)| key.as_u128().checked_sub(1));
        let keys = self
            .entities
            .summary(name)
            .keys_after(before.map(Uuid::from_u128));
        let sources = keys.filter_map(|key| {
            let resumed = from.filter(|cursor| cursor.0 == key);
            let start = resumed.map(|cursor| cursor.1.clone()).unwrap_or_default();
            Some((key, self.entities.get(key)?.clone(), start))
        });
        let sources: Vec<Source> = sources.take(PAGE_ENTITIES_MAX + 1).collect();
        let mut content = Content {
            epoch: unit.epoch,
            background_share: unit.limits.background_share(),
            versions: from
                .is_none()
                .then(|| (Arc::clone(&unit.versions), unit.versions.catalog.clone())),
            defaults: unit.versions.stored_defaults().filter(|_| from.is_none()),
            slices: Vec::new(),
        };
        Ok(move || -> Result<CopyPage, String> {
            let (next, mut data) = (content.fill(sources), vec![FORMAT]);
            codec::encode_into(&content, &mut data).map_err(|error| error.to_string())?;
            Ok(CopyPage { data, next })
        })
    }
}
