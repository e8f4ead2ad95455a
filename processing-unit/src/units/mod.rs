//! The domain that carries all deployed units. The crate `deployed-units` has the logic, and this module re-exports it.

pub mod messages;
mod space;

pub use deployed::*;
pub use messages::{DEPLOYMENT_RECORD, ROW_RECORD, SPACE_TOPIC, TOPIC, UnitWebhook};
pub use space::UnitsDomain;
