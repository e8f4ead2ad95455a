//! Ticketing: seat selection and waiting rooms.

pub(crate) mod best_available;
pub(crate) mod waiting_room;
