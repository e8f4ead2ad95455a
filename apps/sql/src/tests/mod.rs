//! Tests of the pump with the applications' changes, against a real database.

mod audit;
mod dead_letters;
pub(crate) mod fixtures;
mod history;
mod months;
mod projections;
#[path = "../../../../data-pump/src/pump/tests/fixtures.rs"]
mod pump_fixtures;
mod refill;
mod schema;
#[path = "../../../../data-pump/src/pump/tests/template_cluster.rs"]
mod template_cluster;
mod writer;

use app_rules::Change;

const APPLICATION: &dyn data_pump::SqlApplication = &crate::Apps;
