//! Staff roles of accounts, which managers grant and revoke.

use std::collections::BTreeSet;

use app_api_core::{AppGrid, ContextExt};
use app_rules::UserId;
use app_rules::accounts::handle::{HandleOp, STAFF_ID};
use app_rules::accounts::person::{AccountCommand, Rejection, StaffRole};
use futures_util::{StreamExt, TryStreamExt, stream};
use gateway::Failure;
use gateway::calls::CallContext;
use gateway::convert::now;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{managers, profile, store};

/// Staff members that are read concurrently.
const READS_AT_A_TIME: usize = 16;

/// An account and its staff roles.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct StaffMember {
    /// The account's user ID.
    user: UserId,
    /// The user's name, if they have set one.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    /// The account's email address.
    mail: String,
    /// The account's staff roles.
    roles: BTreeSet<StaffRole>,
    /// Whether the account has an authenticator app or a passkey; absent if not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    has_second_factor: bool,
}

/// The accounts that have roles.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct StaffList {
    /// Sorted by email address.
    staff: Vec<StaffMember>,
}

/// Set an account's roles. The change applies at once, on all of the account's devices.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct SetRoles {
    /// The account's email address, login name, phone number or user ID.
    who: String,
    /// The complete new set of roles.
    roles: BTreeSet<StaffRole>,
}

async fn member(grid: &AppGrid, user: UserId) -> Result<Option<StaffMember>, Failure> {
    let Some(account) = store::account(grid, user).await? else {
        return Ok(None);
    };
    Ok(Some(StaffMember {
        user,
        name: profile::of(grid, user).await?.name,
        has_second_factor: account.has_second_factor(),
        mail: account.mail.text,
        roles: account.roles,
    }))
}

pub(super) async fn list(context: CallContext<'_>, (): (), (): ()) -> Result<StaffList, Failure> {
    let grid = context.grid();
    let listed = store::handle(grid, STAFF_ID).await?.listed;
    let members = stream::iter(listed).map(|user| member(grid, user));
    let members: Vec<_> = members.buffered(READS_AT_A_TIME).try_collect().await?;
    let mut staff: Vec<_> = members.into_iter().flatten().collect();
    staff.retain(|one| !one.roles.is_empty());
    staff.sort_by(|one, other| one.mail.cmp(&other.mail));
    Ok(StaffList { staff })
}

pub(super) async fn set_roles(
    context: CallContext<'_>,
    (): (),
    sent: SetRoles,
) -> Result<StaffMember, Failure> {
    let (grid, identity) = (context.grid(), &context.shared.identity);
    let user = store::user_named(context.shared, &sent.who).await?;
    let before = store::require_account(grid, user).await?;
    let ends_as_manager = sent.roles.contains(&StaffRole::Manager);
    if !ends_as_manager {
        managers::check_not_last(context, user, &before).await?;
    }
    let key = store::request_key(context)?;
    // Add to the list first and remove from it last, so that every account with roles is listed.
    let has_roles = !sent.roles.is_empty();
    if has_roles {
        store::act_once(grid, key, STAFF_ID, HandleOp::List(user)).await?;
    }
    let is_unchanged = sent.roles == before.roles;
    let (roles, by) = (sent.roles, context.by.user());
    store::submit_once(grid, key, user, AccountCommand::SetRoles { roles, by }).await?;
    // A retry completes an interrupted revocation. Each one reaches a second further, so a burst of them would lock the user out.
    let is_just_revoked = identity.next_issue_time_s(user) > now().as_millis() / 1_000;
    if !(is_unchanged && is_just_revoked) {
        identity.revoke_all(grid, user, 0).await?;
    }
    // Two managers may have removed each other's role at the same time. Accounts are in different partitions, so the later check
    // finds that out and undoes its own change.
    if !ends_as_manager && let Err(failure) = managers::check_not_last(context, user, &before).await
    {
        let roles = before.roles;
        store::submit(grid, user, AccountCommand::SetRoles { roles, by }).await?;
        return Err(failure);
    }
    if !has_roles {
        store::act_once(grid, key, STAFF_ID, HandleOp::Unlist(user)).await?;
    }
    member(grid, user)
        .await?
        .ok_or_else(|| store::refused(Rejection::NoAccount {}))
}
