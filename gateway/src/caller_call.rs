//! The call `get_caller`, which tells callers who they are.

use axum::http::Method;
use grid_core::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;
use uuid::Uuid;

use crate::auth::roles::Role;
use crate::calls::{Call, CallContext, Permission};
use crate::convert::time;
use crate::failure::Failure;

pub fn calls() -> Vec<Call> {
    let route = (Method::GET, "/v1/caller");
    let call = Call::query("get_caller", route, Permission::Public, describe);
    vec![call.described_as("Get the caller's user ID and roles.")]
}

/// The caller, as the gateway has authenticated them.
#[derive(Debug, Serialize, JsonSchema)]
struct CallerIdentity {
    /// The ID that units and spaces see. Null for an anonymous caller, and for one who came by an emailed link.
    user: Option<Uuid>,
    /// The roles in effect. Those of a unit or space have the form `UNIT:NAME`.
    roles: Vec<String>,
    /// When the token expires. Null without a token.
    expires_at: Option<String>,
    /// The longest token lifetime that this gateway accepts, in seconds.
    token_life_max_s: u64,
}

fn describe(
    context: CallContext<'_>,
    (): (),
    (): (),
) -> std::future::Ready<Result<CallerIdentity, Failure>> {
    let (shared, caller) = (context.shared, context.by.caller);
    let mut roles = caller.roles.names(shared.app.roles());
    roles.extend(shared.identity.unit_roles.names(caller.unit_roles));
    let is_user = !caller.is_anonymous && !caller.roles.has(Role::HOLDER);
    let expires_at_ms = caller.expires_at_s.map(|at_s| at_s.saturating_mul(1_000));
    std::future::ready(Ok(CallerIdentity {
        user: is_user.then_some(caller.user.0),
        roles,
        expires_at: expires_at_ms.map(Timestamp::from_millis).map(time),
        token_life_max_s: shared.settings.identity.token_life_max_s,
    }))
}
