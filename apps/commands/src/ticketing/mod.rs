//! Commands for events and their waiting rooms.

pub(crate) mod event;
pub(crate) mod waiting_room;
