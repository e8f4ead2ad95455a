//! Events, halls, holds, orders and waiting rooms.

pub(crate) mod caching;
pub(crate) mod counter;
pub(crate) mod drafts;
pub(crate) mod halls;
pub(crate) mod holds;
pub(crate) mod orders;
pub(crate) mod ownership;
pub(crate) mod phones;
mod priority;
pub(crate) mod waiting_room;
