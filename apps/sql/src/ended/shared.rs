//! The state that a node's archiving tasks share.

use std::sync::Arc;

use app_rules::Unit;
use data_pump::pump::PumpContext;
use grid::GridClient;

use super::pack_copies::Copies;

#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) pump: Arc<PumpContext>,
    pub(super) client: GridClient<Unit>,
    pub(super) copies: Copies,
}
