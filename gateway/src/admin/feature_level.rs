//! Finishes an upgrade by raising the grid to the highest feature level that its nodes support.

use crate::connection::http::{AuthenticatedCaller, HttpResult, ok};
use crate::shared::SharedState;

pub(super) async fn raise_to_newest(
    shared: SharedState,
    operator: AuthenticatedCaller,
) -> HttpResult {
    operator.require_manager("only a manager can finish an upgrade")?;
    let raising = shared.node()?.raise_feature_level(shared.grid.deadline());
    ok(&serde_json::json!({"rules": raising.await??}))
}
