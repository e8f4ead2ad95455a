//! `grid session`: revokes a user's sessions in mode `token`.

use clap::Subcommand;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// `grid session`
#[derive(Debug, Subcommand)]
pub(crate) enum SessionCommand {
    /// Close all connections of the user given by --user on all gateways, and reject all tokens issued to that user so far
    Revoke,
}

#[derive(Debug, Serialize, Deserialize)]
struct Revoked {
    user_id: Uuid,
}

pub(crate) async fn run(context: &Context, command: SessionCommand) -> anyhow::Result<()> {
    let SessionCommand::Revoke = command;
    let user = context
        .named_user
        .ok_or_else(|| Failure::Usage("name the sessions' user with --user".to_owned()))?;
    let path = format!("/admin/v1/sessions/{user}/revoke");
    let nothing = serde_json::json!({});
    let revoked: Revoked = context.api()?.admin_request(&path, &nothing).await?;
    context.output.result(&revoked, || {
        format!("{} has to log in again", revoked.user_id)
    })
}
