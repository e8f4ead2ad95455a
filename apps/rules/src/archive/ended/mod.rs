//! Evicts ended entities from memory, and reloads them. [`Kind`] lists the entities. A *pack* is the encoded state of one.
//!
//! ```text
//!   in memory ── Pack? ──► bytes, which the pump puts into SQL ── Leave(digest) ──► archived: its ID and the digest
//!       ▲                                                                               │
//!       └──────────────── Bring(piece) … until all of them have that digest ◄───────────┘
//! ```
//!
//! Invariants: an entity leaves only as it was packed, and only the same bytes bring it back. Meanwhile its cross-partition
//! messages and job results wait, and its commands and queries are answered with [`ArchiveRef`]. Its deadlines do not fire: when one
//! that deletes personal data is due, the pump reloads the entity.
//!
//! This domain does not know whether SQL has the bytes; the sender of `Leave` has made sure of that. Large packs are
//! encoded and decoded away from `apply`: see `preparation`.

pub(crate) mod messages;
mod pack;
mod preparation;
mod space;
#[doc(hidden)]
pub(crate) mod state;
#[doc(hidden)]
pub(crate) mod tombstones;

pub use messages::*;
pub(crate) use pack::{Pack, Spaces, SpacesRef};
pub use space::ArchiveDomain;
pub(crate) use state::Waiting;
