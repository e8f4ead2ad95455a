//! Browser tests of the ticketing pages.

pub(crate) mod buying;
pub(crate) mod crowd;
pub(crate) mod guest;
pub(crate) mod organiser;
mod organiser_phone;
pub(crate) mod shop;
pub(crate) mod tickets;
pub(crate) mod waiting_page;
mod waiting_room;
