//! The admin route that revokes a user's sessions on every gateway.

use axum::extract::Path;
use processing_unit::UserId;

use crate::auth::sessions;
use crate::connection::http::{self, AuthenticatedCaller, HttpResult, ok};
use crate::shared::SharedState;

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
    ok(&serde_json::json!({"user_id": user_id}))
}
