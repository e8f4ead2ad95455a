//! The checks of the applications that both `grid` and the load generator make. Like the load generator, this crate builds
//! without consensus or a database driver.

pub mod database_query;
pub mod draw;
pub mod seat_map;
