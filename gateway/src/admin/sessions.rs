//! The admin routes that revoke a user's sessions on every gateway, and list the revocations.

use axum::extract::Path;
use grid_core::Timestamp;
use processing_unit::UserId;
use serde_json::json;
use uuid::Uuid;

use serde::Serialize;

use crate::auth::{RestoreCutoff, sessions};
use crate::connection::http::{self, AuthenticatedCaller, HttpResult, ok};
use crate::shared::SharedState;

#[derive(Serialize, schemars::JsonSchema)]
pub(super) struct Revoked {
    user_id: Uuid,
}

pub(super) async fn revoke(
    shared: SharedState,
    operator: AuthenticatedCaller,
    Path(user): Path<String>,
) -> HttpResult {
    operator.require_manager("only a manager can revoke sessions")?;
    let user_id = http::id(&user)?;
    let user = UserId(user_id);
    if shared.identity.is_trusted() && !shared.app.has_sessions(&shared, user).await? {
        shared.identity.check_session(&operator.caller)?;
    }
    sessions::revoke_user(&shared, user, 0).await?;
    if let Some(audit) = shared.identity.audit() {
        audit.revoked(user_id, operator.caller.address);
    }
    ok(&Revoked { user_id })
}

/// Lists this node's copy of the revocations that are still needed, the newest first.
pub(super) async fn list(shared: SharedState) -> HttpResult {
    let known = shared.grid.client.revocations().borrow().clone();
    let time = |seconds: u64| {
        (seconds > 0)
            .then(|| crate::convert::time(Timestamp::from_millis(seconds.saturating_mul(1_000))))
    };
    let now_s = grid::time::now_s();
    let mut records: Vec<_> = known
        .iter()
        .filter(|one| !RestoreCutoff::is_one(one) && one.forget_at_s > now_s)
        .collect();
    records.sort_by_key(|one| std::cmp::Reverse(one.not_before_s));
    let records = records.iter().map(|one| {
        json!({"subject": Uuid::from_u128(one.subject), "issued_before": time(one.not_before_s), "kept_until": time(one.forget_at_s)})
    });
    ok(&json!({
        "revocations": records.collect::<Vec<_>>(),
        "all_issued_before": time(known.floor_s()),
        "services_issued_before": RestoreCutoff::Services.of(&known).and_then(time),
    }))
}
