//! Who a user is: the other IDs of the same person, and the other accounts with the same mailbox or billing details.

use app_api_core::{AppGrid, CoreExt, calls};
use app_rules::accounts::person::Account;
use app_rules::accounts::similar::{OtherUsers, RecordDetail};
use app_rules::domains::Done;
use app_rules::{LEVEL_ACCOUNTS, LEVEL_PERSONS, UserId};
use gateway::{Failure, Shared};
use uuid::Uuid;

use super::{guests, store};
use crate::state::StateExt;

/// The IDs in `moved_in`, without those that have since got an account of their own.
pub(super) async fn merged_into(grid: &AppGrid, account: &Account) -> Result<Vec<UserId>, Failure> {
    let mut merged = Vec::new();
    for &user in &account.moved_in {
        if store::account(grid, user).await?.is_none() {
            merged.push(user);
        }
    }
    Ok(merged)
}

/// The account that a user ID has, or that it was merged into.
async fn account_of(
    shared: &Shared,
    user: UserId,
) -> Result<Option<(UserId, Box<Account>)>, Failure> {
    let grid = shared.app_grid();
    if let Some(account) = store::account(grid, user).await? {
        return Ok(Some((user, account)));
    }
    let link = store::naming(shared).await?.at_provider(user);
    if let Some(found) = store::find_by_handle(grid, link).await? {
        return Ok(Some(found));
    }
    let Some(address) = guests::confirmed_address(shared, user).await? else {
        return Ok(None);
    };
    let found = store::find_by_handle(grid, address).await?;
    Ok(found.filter(|(_, account)| account.moved_in.contains(&user)))
}

/// The other user IDs of the same person. Every rule about hosts, sellers, paddles and marks asks here.
pub(crate) async fn other_ids(shared: &Shared, user: UserId) -> Result<Vec<UserId>, Failure> {
    if !shared.logins().has_accounts() || shared.grid.client.feature_level() < LEVEL_ACCOUNTS {
        return Ok(Vec::new());
    }
    let Some((owner, account)) = account_of(shared, user).await? else {
        return Ok(Vec::new());
    };
    let mut all = merged_into(shared.app_grid(), &account).await?;
    all.push(owner);
    all.retain(|id| *id != user);
    Ok(all)
}

/// Records that a user has a mailbox or billing details, and returns their other users.
pub(crate) async fn record_detail(
    grid: &AppGrid,
    user: UserId,
    hash: Uuid,
) -> Result<Vec<UserId>, Failure> {
    match calls::execute_for(grid, user, "record_detail", RecordDetail { hash }.into()).await? {
        Done::Similar(OtherUsers(others)) => Ok(others),
        _ => Err(Failure::unexpected("expected the users of a detail")),
    }
}

/// Records the mailbox of an account whose address has a `+tag`. Any other account is found by its address, which saves the log entry.
/// A failure does not fail the login, whose code is already used.
pub(super) async fn record_tagged_address(shared: &Shared, user: UserId, account: &Account) {
    let record = async {
        let mailbox = store::naming(shared).await?.mailbox(&account.mail.text);
        if mailbox != account.mail.handle && shared.grid.client.feature_level() >= LEVEL_PERSONS {
            record_detail(shared.app_grid(), user, mailbox).await?;
        }
        Ok::<_, Failure>(())
    };
    if let Err(failure) = Box::pin(record).await {
        tracing::warn!(
            code = failure.name(),
            "an account's mailbox will be recorded at its next login"
        );
    }
}
