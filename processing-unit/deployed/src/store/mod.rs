//! The storage of one entity, and transactions on it. Nothing here runs a module.
//!
//! An [`Entity`] is an ordered map of *cells*: its rows, timers, counts and index entries. A [`Draft`] lays changes over an
//! entity, and reads both as one. It keeps the derived cells and the totals up to date, so a commit only moves cells.

pub(crate) mod cell;
mod defaults;
mod draft;
mod encoding;
mod entity;
mod indexes;
#[cfg(test)]
mod tests;
mod totals;
mod transaction;

pub(crate) use cell::{Batch, Cell, CellRef, ShapeId, StoredRow, TaskError, Timer, TimerId};
pub(crate) use defaults::IndexDefaults;
pub(crate) use draft::{Draft, Patch};
pub(crate) use encoding::Decoded;
pub(crate) use entity::{Entity, EntityName};
pub(crate) use indexes::{IndexDefinition, Indexes};
pub(crate) use totals::Totals;
pub(crate) use transaction::{Access, Cost, Member, Migrator, Scope, Seed};
