//! Merges the identity that a user had before logging in: a guest's, or one from the identity provider. A new account
//! keeps that user ID, with all its purchases. An existing account lists the ID in `moved_in`, and its sessions may act
//! as that ID.

use app_api_core::{AppGrid, CoreExt, calls};
use app_rules::UserId;
use app_rules::domains::{Answer, DomainQuery, UserOverview};
use app_rules::payments::wallet::Transfer;
use gateway::auth::{Caller, Role};
use gateway::{Failure, Shared};
use uuid::Uuid;

use super::{profile, store};
use crate::state::StateExt;

/// The caller's user ID, which belongs to no other account.
#[derive(Clone, Copy, Debug)]
pub(super) struct FormerUser {
    pub(super) user: UserId,
    /// For a user of the identity provider: the handle that maps their token to the account.
    pub(super) link: Option<Uuid>,
    /// Whether this user ID already has the account of the address.
    pub(super) has_account: bool,
}

/// The caller's user ID, if it may be merged into the account whose email handle is `mail`.
///
/// Emailed links get forwarded and tokens get shared, so they carry their user ID only to the account of the email
/// address that they belong to.
pub(super) async fn mergeable_user(
    shared: &Shared,
    caller: &Caller,
    mail: Uuid,
) -> Result<Option<FormerUser>, Failure> {
    let (user, identity) = (caller.user, &shared.identity);
    if caller.is_anonymous || caller.session.is_some() {
        return Ok(None);
    }
    let naming = store::naming(shared).await?;
    let is_same_address = |address: Option<String>| {
        let parsed = address.and_then(|address| naming.mail(&address));
        parsed.is_some_and(|parsed| parsed.handle == mail)
    };
    let (is_theirs, link) = if caller.roles.has(Role::HOLDER) {
        let person = profile::of(shared.app_grid(), user).await?;
        (is_same_address(person.mail.or(person.new_mail)), None)
    } else if identity.is_trusted() || shared.logins().is_guest(user) {
        (true, None)
    } else {
        let known = identity
            .profile_claims(user)
            .filter(|known| known.is_proven);
        let is_theirs = is_same_address(known.and_then(|known| known.email));
        (is_theirs, Some(naming.at_provider(user)))
    };
    if !is_theirs {
        return Ok(None);
    }
    let account = store::account(shared.app_grid(), user).await?;
    let has_account = account.is_some();
    let is_free = account.is_none_or(|account| account.mail.handle == mail);
    Ok(is_free.then_some(FormerUser {
        user,
        link,
        has_account,
    }))
}

pub(crate) async fn overview(grid: &AppGrid, user: UserId) -> Result<UserOverview, Failure> {
    match calls::read(grid, user.0, DomainQuery::Own { user }).await? {
        Answer::Own(overview) => Ok(overview),
        _ => Err(Failure::unexpected("expected a user's overview")),
    }
}

/// Transfers a guest's money to the account. If a transfer fails, the money stays under the guest's user ID, which the
/// account can still use.
pub(super) async fn transfer_money(grid: &AppGrid, guest: &UserOverview, to: UserId) {
    let balances = guest.wallets.iter().map(|wallet| wallet.balance.available);
    for money in balances.filter(|money| money.minor > 0) {
        let transfer = Transfer {
            from: None,
            to,
            money,
            note: None,
        };
        if let Err(failure) = calls::execute_for(grid, guest.user, "account", transfer.into()).await
        {
            tracing::warn!(
                code = failure.name(),
                "a guest's money could not be transferred, and stays under the guest's user ID"
            );
        }
    }
}
