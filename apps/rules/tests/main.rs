//! All tests of the rules are one program, so that the crate is compiled and linked once.

mod declared;
mod histories;
mod limits;
mod model;
mod old_logs;
mod old_sales;
mod parts;
mod properties;
mod saleroom_model;
mod script_language;
mod scripts;
mod waiting_room;
