//! The admin route that revokes a user's sessions on every gateway.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use processing_unit::UserId;
use serde::Serialize;
use uuid::Uuid;

use crate::connection::http::{self, AuthenticatedCaller, Problem, ok};
use crate::people::sessions;
use crate::shared::Shared;

#[derive(Serialize)]
struct Revoked {
    user_id: Uuid,
}

pub(super) async fn revoke(
    State(shared): State<Arc<Shared>>,
    known: AuthenticatedCaller,
    Path(user): Path<String>,
) -> Result<Response, Problem> {
    known.must_manage("only a manager can revoke sessions")?;
    let user_id = http::id(&user)?;
    let user = UserId(user_id);
    if shared.identity.is_trusted() && !shared.app.has_sessions(&shared, user).await? {
        shared.identity.check_session(&known.caller)?;
    }
    sessions::end_everywhere(&shared, user, 0).await?;
    if let Some(audit) = shared.identity.audit() {
        audit.revoked(user_id, known.caller.address);
    }
    ok(&Revoked { user_id })
}
