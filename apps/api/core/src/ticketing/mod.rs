//! Holds, seat maps, waiting rooms, and the queries for events.

pub mod code_quota;
pub mod event_details;
pub mod hall;
pub mod holds;
pub mod map;
pub mod origin_hashes;
pub mod origins;
pub mod queries;
pub(crate) mod rejections;
pub mod shared_codes;
pub mod signing;
pub mod views;
pub mod waiting_room;
