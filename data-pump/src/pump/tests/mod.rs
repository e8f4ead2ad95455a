//! Tests of the pump engine against a real database, and the fixtures that all tests of this crate share.

mod connections;
pub(crate) mod fixtures;
mod service_stats;
mod spaces;
mod template_cluster;
pub(crate) mod units;

use processing_unit::{Change, NoApps};

const APPLICATION: &dyn crate::SqlApplication = &NoApps;
