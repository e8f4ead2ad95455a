//! Finds the accounts with the role manager, and keeps the last of them from giving it up.

use app_api_core::{AppGrid, ContextExt};
use app_rules::UserId;
use app_rules::accounts::handle::STAFF_ID;
use app_rules::accounts::person::{Account, Rejection, StaffRole};
use futures_util::{StreamExt, TryStreamExt, stream};
use gateway::Failure;
use gateway::calls::CallContext;

use super::store;

/// Accounts that are read concurrently.
const READS_AT_A_TIME: usize = 16;

/// The manager accounts whose user ID passes a filter.
pub(crate) async fn among(
    grid: &AppGrid,
    is_wanted: impl Fn(UserId) -> bool,
) -> Result<Vec<UserId>, Failure> {
    let mut listed = store::handle(grid, STAFF_ID).await?.listed;
    listed.retain(|user| is_wanted(*user));
    let reads = stream::iter(listed).map(|user| if_manager(grid, user));
    let found: Vec<_> = reads.buffered(READS_AT_A_TIME).try_collect().await?;
    Ok(found.into_iter().flatten().collect())
}

async fn if_manager(grid: &AppGrid, user: UserId) -> Result<Option<UserId>, Failure> {
    let account = store::account(grid, user).await?;
    let is_manager = account.is_some_and(|account| account.roles.contains(&StaffRole::Manager));
    Ok(is_manager.then_some(user))
}

/// Rejects a request that takes the role manager from an account, if no other account has it.
///
/// Callers whose role comes from an identity provider or the grid's own key are exempt: they are still managers afterwards.
pub(crate) async fn check_not_last(
    context: CallContext<'_>,
    user: UserId,
    account: &Account,
) -> Result<(), Failure> {
    let caller = context.by.caller;
    let is_guarded = account.roles.contains(&StaffRole::Manager)
        && (caller.session.is_some() || caller.user == user);
    if is_guarded
        && among(context.grid(), |other| other != user)
            .await?
            .is_empty()
    {
        return Err(store::refused(Rejection::LastManager {}));
    }
    Ok(())
}
