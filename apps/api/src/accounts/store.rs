//! Reads and writes handles and accounts in the grid.

use app_api_core::{AppGrid, ContextExt, CoreExt, calls};
use app_rules::accounts::handle::{self, HASH_KEY_ID, HandleOp};
use app_rules::accounts::person::{self, Account, AccountCommand, Identifier};
use app_rules::domains::{self, Answer, Command, DomainQuery, Done};
use app_rules::{LEVEL_ACCESS_CONTROL, LEVEL_ACCOUNTS, UserId};
use gateway::auth::random;
use gateway::calls::CallContext;
use gateway::grid::CommandKey;
use gateway::{Failure, Shared, effects};
use uuid::Uuid;

use super::handles::{HandleKey, Name};
use super::keys::Purpose;
use crate::state::StateExt;

/// Converts a rejection about a profile or an account into the client's error.
pub(crate) fn refused(rejection: person::Rejection) -> Failure {
    calls::refused(domains::Rejection::Person(rejection))
}

/// The key that derives this grid's handles. The first gateway that needs it generates it.
pub(crate) async fn naming(shared: &Shared) -> Result<&HandleKey, Failure> {
    let load = async || {
        let grid = shared.app_grid();
        let mut seed = handle(grid, HASH_KEY_ID).await?.seed;
        if seed.is_none() {
            act(
                grid,
                HASH_KEY_ID,
                HandleOp::Seed(Uuid::from_u128(random()?)),
            )
            .await?;
            seed = handle(grid, HASH_KEY_ID).await?.seed;
        }
        let seed = seed.ok_or_else(|| Failure::unexpected("handles have no key"));
        seed.map(HandleKey::new)
    };
    shared
        .state()
        .naming
        .get_or_try_init(|| effects::scope(Box::pin(load())))
        .await
}

/// Reads an email address, a phone number or a login name. A number that an earlier release stored with its trunk prefix
/// still finds its account when it is typed that way.
pub(crate) async fn read_name(shared: &Shared, typed: &str) -> Result<Name, Failure> {
    let naming = naming(shared).await?;
    if let Some(phone) = naming.phone_as_typed(typed)
        && find_by_handle(shared.app_grid(), phone.handle)
            .await?
            .is_some()
    {
        return Ok(Name::Phone(phone));
    }
    naming.read(typed)
}

pub(super) async fn read_mail(shared: &Shared, typed: &str) -> Result<Identifier, Failure> {
    naming(shared).await?.mail(typed).ok_or_else(no_mail)
}

pub(crate) fn no_mail() -> Failure {
    Failure::bad_request("mail: one address, such as ann@example.com")
}

/// Rejects the request while the grid's feature level is too low for accounts.
pub(crate) fn check_feature_level(grid: &AppGrid) -> Result<(), Failure> {
    grid.require(LEVEL_ACCOUNTS, "accounts, gifts and notifications")
}

/// Whether the grid's feature level has second factors and consent to terms.
pub(super) fn has_second_factors(grid: &AppGrid) -> bool {
    grid.client.feature_level() >= LEVEL_ACCESS_CONTROL
}

/// Rejects a request that needs that level during an upgrade.
pub(super) fn check_second_factors(grid: &AppGrid) -> Result<(), Failure> {
    grid.require(LEVEL_ACCESS_CONTROL, "second factors and consent")
}

pub(crate) async fn handle(grid: &AppGrid, handle: Uuid) -> Result<handle::Answer, Failure> {
    check_feature_level(grid)?;
    let query = DomainQuery::Handle(handle::Query { handle });
    match calls::read(grid, handle, query).await? {
        Answer::Handle(answer) => Ok(answer),
        _ => Err(Failure::unexpected("expected a handle")),
    }
}

/// Applies an action to a handle, and returns its owner afterwards.
pub(super) async fn act(
    grid: &AppGrid,
    handle: Uuid,
    act: HandleOp,
) -> Result<Option<UserId>, Failure> {
    act_once(grid, grid.command_key(UserId(handle), None)?, handle, act).await
}

/// Like [`act`], at most once for a [`request_key`].
pub(super) async fn act_once(
    grid: &AppGrid,
    key: CommandKey,
    handle: Uuid,
    act: HandleOp,
) -> Result<Option<UserId>, Failure> {
    check_feature_level(grid)?;
    let command = Command::Handle(handle::Command { handle, act });
    let key = (key.subkey(handle.as_bytes()), "handle");
    match calls::execute(grid, key, calls::on_own_behalf(UserId(handle)), command).await? {
        Done::Handle(owned) => Ok(owned.owner),
        _ => Err(Failure::unexpected(
            "expected the reply to a handle command",
        )),
    }
}

/// A user's account, including its secrets.
pub(crate) async fn account(grid: &AppGrid, user: UserId) -> Result<Option<Box<Account>>, Failure> {
    if grid.client.feature_level() < LEVEL_ACCOUNTS {
        return Ok(None);
    }
    let query = DomainQuery::Person(person::Query::Account { user });
    match calls::read(grid, user.0, query).await? {
        Answer::Person(person::Answer::Account(account)) => Ok(account),
        _ => Err(Failure::unexpected("expected an account")),
    }
}

/// Like `account`, but fails with `no_account` if there is none.
pub(super) async fn require_account(grid: &AppGrid, user: UserId) -> Result<Box<Account>, Failure> {
    let account = account(grid, user).await?;
    account.ok_or_else(|| refused(person::Rejection::NoAccount {}))
}

/// The user ID and the account that own a handle.
pub(crate) async fn find_by_handle(
    grid: &AppGrid,
    id: Uuid,
) -> Result<Option<(UserId, Box<Account>)>, Failure> {
    account_of_owner(grid, id, handle(grid, id).await?.owner).await
}

/// Like [`find_by_handle`], for a caller that has already read the handle.
pub(super) async fn account_of_owner(
    grid: &AppGrid,
    id: Uuid,
    owner: Option<UserId>,
) -> Result<Option<(UserId, Box<Account>)>, Failure> {
    let Some(owner) = owner else {
        return Ok(None);
    };
    let account = account(grid, owner).await?;
    let account = account.filter(|account| account.handles().any(|known| known == id));
    Ok(account.map(|account| (owner, account)))
}

/// Uses a fresh key. Logins take no idempotency key, so that a replayed request gets no tokens.
pub(super) async fn submit(
    grid: &AppGrid,
    user: UserId,
    command: AccountCommand,
) -> Result<(), Failure> {
    submit_once(grid, grid.command_key(user, None)?, user, command).await
}

/// Like [`submit`], at most once for a [`request_key`].
pub(super) async fn submit_once(
    grid: &AppGrid,
    key: CommandKey,
    user: UserId,
    command: AccountCommand,
) -> Result<(), Failure> {
    let command = Command::Person(person::Command::Account(command));
    calls::execute(grid, (key, "account"), calls::on_own_behalf(user), command)
        .await
        .map(drop)
}

/// The client's idempotency key, bound to the request's content. Anonymous callers share their keys, and so cannot block each
/// other's requests with them.
pub(super) fn request_key(context: CallContext<'_>) -> Result<CommandKey, Failure> {
    let user = context.by.viewer().unwrap_or(UserId(Uuid::nil()));
    let request = format!("{} {}", context.name, context.canonical()?);
    let keys = context.shared.logins().keys();
    let digest = keys.name(Purpose::Request, request.as_bytes());
    let key = context.grid().command_key(user, context.by.key)?;
    Ok(key.subkey(digest.as_bytes()))
}

/// Finds an account by user ID, email address, phone number or login name.
pub(crate) async fn user_named(shared: &Shared, who: &str) -> Result<UserId, Failure> {
    let user = match Uuid::try_parse(who.trim()).map(UserId) {
        Ok(user) => account(shared.app_grid(), user).await?.map(|_| user),
        Err(_) => {
            let name = read_name(shared, who).await?;
            find_by_handle(shared.app_grid(), name.handle())
                .await?
                .map(|found| found.0)
        }
    };
    user.ok_or_else(|| refused(person::Rejection::NoAccount {}))
}
