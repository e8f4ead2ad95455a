//! Joins guests to the account of the email address that they have confirmed, on whichever device they bought.
//!
//! ```text
//!   a guest confirms an address ──► recorded in the address's handle ──► the account's `moved_in`, once the account exists
//! ```
//!
//! The guest's gateway records the guest and then looks for the account; a login creates the account and then looks for guests. If
//! the two race, at least one finds the other. The next login completes an interrupted join.
//!
//! Joining gives the account access to the guest's purchases, and gives the guest nothing. The guest's token, links and wallet stay
//! as they are, because the guest may be in the middle of a checkout.

use app_api_core::CoreExt;
use app_rules::accounts::handle::HandleOp;
use app_rules::accounts::person::{AccountCommand, MERGED_IDS_MAX};
use app_rules::{LEVEL_ORDER_TERMS, UserId};
use gateway::{Failure, Shared};
use uuid::Uuid;

use super::{profile, store};
use crate::state::StateExt;

fn is_enabled(shared: &Shared) -> bool {
    shared.logins().accounts().is_ok() && shared.grid.client.feature_level() >= LEVEL_ORDER_TERMS
}

/// The handle of a guest's confirmed address. `None` for an account, and for a user of the identity provider: access to their
/// mailbox must not bypass the provider's login.
pub(crate) async fn confirmed_address(
    shared: &Shared,
    user: UserId,
) -> Result<Option<Uuid>, Failure> {
    let is_guest = shared.identity.is_trusted() || shared.logins().is_guest(user);
    if !is_guest || !is_enabled(shared) {
        return Ok(None);
    }
    let Some(address) = profile::of(shared.app_grid(), user).await?.mail else {
        return Ok(None);
    };
    if store::account(shared.app_grid(), user).await?.is_some() {
        return Ok(None);
    }
    let address = store::naming(shared).await?.mail(&address);
    Ok(address.map(|address| address.handle))
}

/// Updates the handles after a command that may have changed a guest's confirmed address. `before` is [`confirmed_address`] before
/// that command.
pub(crate) async fn follow_address(
    shared: &Shared,
    user: UserId,
    before: Option<Uuid>,
) -> Result<(), Failure> {
    let after = confirmed_address(shared, user).await?;
    if let Some(former) = before.filter(|_| before != after) {
        store::act(shared.app_grid(), former, HandleOp::RemoveGuest(user)).await?;
    }
    if let Some(address) = after
        && store::act(shared.app_grid(), address, HandleOp::AddGuest(user))
            .await?
            .is_some()
    {
        Box::pin(join(shared, address)).await?;
    }
    Ok(())
}

/// Joins the guests of an address to its account. Guests for whom the account has no room stay recorded.
async fn join(shared: &Shared, address: Uuid) -> Result<(), Failure> {
    let grid = shared.app_grid();
    let guests = store::handle(grid, address).await?.guests;
    if guests.is_empty() {
        return Ok(());
    }
    let Some((owner, account)) = store::find_by_handle(grid, address).await? else {
        return Ok(());
    };
    let mut room = MERGED_IDS_MAX.saturating_sub(account.moved_in.len());
    for guest in guests.into_iter().rev() {
        if guest != owner && !account.moved_in.contains(&guest) {
            if room == 0 {
                continue;
            }
            // The guest may have changed the address, or registered, since the record was made.
            if confirmed_address(shared, guest).await? == Some(address) {
                store::submit(grid, owner, AccountCommand::MoveIn(guest)).await?;
                room -= 1;
            }
        }
        store::act(grid, address, HandleOp::RemoveGuest(guest)).await?;
    }
    Ok(())
}

/// Joins the guests of an account's address after a login or a change of address. A failure does not fail that call, whose code is
/// already used.
pub(super) async fn join_at_login(shared: &Shared, address: Uuid) {
    if is_enabled(shared)
        && let Err(failure) = Box::pin(join(shared, address)).await
    {
        tracing::warn!(
            code = failure.name(),
            "guests will join their account at its next login"
        );
    }
}
