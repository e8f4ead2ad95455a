//! Changes to an account's credentials. A unique name (email address, phone number or login name) is first
//! claimed in its handle.

use std::sync::atomic::Ordering;

use app_api_core::{AppGrid, ContextExt, CoreExt};
use app_rules::UserId;
use app_rules::accounts::handle::HandleOp;
use app_rules::accounts::person::{Account, AccountChange, AccountCommand, Identifier, Rejection};
use gateway::calls::CallContext;
use gateway::grid::CommandKey;
use gateway::{Failure, Shared};
use schemars::JsonSchema;
use serde::Deserialize;

use super::codes::typed;
use super::passkeys::NewPasskey;
use super::registration::{LOGIN_RULE, PHONE_RULE};
use super::sessions::{OwnAccount, apply, change_key, fresh_session};
use super::{guests, passwords, second_factor, store};
use crate::state::StateExt;

/// Whether `change_account` needs an emailed code to change a login name. The pages always ask for one.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(transparent)]
pub struct LoginChangeNeedsCode(bool);

impl LoginChangeNeedsCode {
    pub(crate) fn apply(self, shared: &Shared) {
        let flag = &shared.state().login_change_needs_code;
        flag.store(self.0, Ordering::Relaxed);
    }
}

impl grid_config::Section for LoginChangeNeedsCode {
    const KEY: &'static str = "gateway.identity.login_change_needs_code";

    fn risks(&self) -> Vec<(&'static str, &'static str)> {
        Vec::new()
    }
}

/// Change one credential of the caller's account, within ten minutes of a login. The owner is notified by
/// email.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ChangeAccount {
    /// A new email address; needs `code`. The old address is notified.
    mail: Option<String>,
    /// A new phone number; needs `code`. An empty string removes the number.
    phone: Option<String>,
    /// The code that `request_code` sent to the new email address or phone number. For `login`: to the account's email address.
    code: Option<String>,
    /// A new login name. An empty string removes it. It needs `code` if `gateway.identity.login_change_needs_code` is set.
    login: Option<String>,
    /// A new password, of at least ten characters. All other sessions end.
    password: Option<String>,
    /// The current password. Required with `password` if the account has one.
    old_password: Option<String>,
    /// A passkey to add.
    add_passkey: Option<NewPasskey>,
    /// The `id` of a passkey to remove.
    remove_passkey: Option<String>,
}

pub(super) async fn change(
    context: CallContext<'_>,
    (): (),
    sent: ChangeAccount,
) -> Result<OwnAccount, Failure> {
    let (shared, caller) = (context.shared, context.by.caller);
    shared.logins().accounts()?;
    shared.edge.charge_login_attempt(&caller)?;
    let before = store::require_account(context.grid(), caller.user).await?;
    let session_id = fresh_session(&caller, &before)?;
    let change = Box::pin(validate(context, (caller.user, session_id), &before, sent)).await?;
    let new_address = match &change {
        AccountChange::Mail(address) => Some(address.handle),
        _ => None,
    };
    let command = AccountCommand::Change { session_id, change };
    let account = apply(context, &before, command).await?;
    let Some(address) = new_address else {
        return Ok(account);
    };
    guests::join_at_login(shared, address).await;
    let account = store::require_account(context.grid(), caller.user).await?;
    super::identities::record_tagged_address(shared, caller.user, &account).await;
    Ok(OwnAccount::of(caller.user, *account, &caller))
}

async fn validate(
    context: CallContext<'_>,
    (user, session_id): (UserId, uuid::Uuid),
    account: &Account,
    sent: ChangeAccount,
) -> Result<AccountChange, Failure> {
    let (shared, key) = (context.shared, change_key(context, account)?);
    let (grid, naming) = (shared.app_grid(), store::naming(shared).await?);
    let texts = [
        &sent.mail,
        &sent.phone,
        &sent.login,
        &sent.password,
        &sent.remove_passkey,
    ];
    let count = texts.into_iter().flatten().count() + usize::from(sent.add_passkey.is_some());
    let not_exactly_one = || {
        Failure::bad_request(
            "send exactly one of mail, phone, login, password, add_passkey and remove_passkey",
        )
    };
    if count != 1 {
        return Err(not_exactly_one());
    }
    let show_code = || HandleOp::ShowCode {
        shown: typed(sent.code.as_deref().unwrap_or_default()),
        newcomer: user,
    };
    let claim = |name, act| claim_handle((grid, key), user, name, act);
    if let Some(text) = &sent.mail {
        let mut name = naming.mail(text).ok_or_else(store::no_mail)?;
        // Store the spelling that the code was sent to, because only that one is verified.
        if let Some(code) = store::handle(grid, name.handle).await?.code {
            name.text = code.to;
        }
        return Ok(AccountChange::Mail(claim(name, show_code()).await?));
    }
    match (
        sent.phone.as_deref().map(str::trim),
        sent.login.as_deref().map(str::trim),
    ) {
        (Some(""), _) => return Ok(AccountChange::Phone(None)),
        (Some(text), _) => {
            let name = naming
                .phone(text)
                .ok_or_else(|| Failure::bad_request(PHONE_RULE))?;
            return Ok(AccountChange::Phone(Some(claim(name, show_code()).await?)));
        }
        (_, Some(text)) => {
            return change_login((shared, key), (user, account), text, sent.code.as_deref()).await;
        }
        (None, None) => {}
    }
    if let Some(new) = sent.password {
        if account.password.is_some() {
            let old = sent.old_password.unwrap_or_default();
            passwords::check(
                shared,
                (user, Some(session_id)),
                old,
                account.password.clone(),
            )
            .await?;
        }
        let public_names = [
            Some(&account.mail),
            account.login.as_ref(),
            account.phone.as_ref(),
        ];
        let public_names: Vec<&str> = public_names
            .into_iter()
            .flatten()
            .map(|name| &*name.text)
            .collect();
        return Ok(AccountChange::Password(
            passwords::hash(shared, new, &public_names).await?,
        ));
    }
    second_factor::check_may_change(shared, account, session_id)?;
    match (sent.add_passkey, sent.remove_passkey) {
        (Some(key), _) => key.check(shared).map(AccountChange::AddPasskey),
        (_, id) => id
            .map(AccountChange::RemovePasskey)
            .ok_or_else(not_exactly_one),
    }
}

/// A login name has no channel of its own, so its code goes to the account's email address.
async fn change_login(
    (shared, key): (&Shared, CommandKey),
    (user, account): (UserId, &Account),
    text: &str,
    code: Option<&str>,
) -> Result<AccountChange, Failure> {
    let (grid, naming) = (shared.app_grid(), store::naming(shared).await?);
    let name = (!text.is_empty()).then(|| {
        naming
            .login(text)
            .ok_or_else(|| Failure::bad_request(LOGIN_RULE))
    });
    let name = name.transpose()?;
    let needs_code = &shared.state().login_change_needs_code;
    if let Some(code) = code {
        // A name that is taken must not use the code up.
        if let Some(name) = &name {
            check_is_free(grid, name, Some(user)).await?;
        }
        let shown = HandleOp::ShowCode {
            shown: typed(code),
            newcomer: user,
        };
        store::act_once(grid, key.subkey(b"code"), account.mail.handle, shown).await?;
    } else if needs_code.load(Ordering::Relaxed) {
        let rule =
            "code: needed to change the login name; request one for the account's email address";
        return Err(Failure::bad_request(rule));
    }
    Ok(AccountChange::Login(match name {
        Some(name) => Some(claim_handle((grid, key), user, name, HandleOp::Claim(user)).await?),
        None => None,
    }))
}

/// Fails with `taken` if a handle has an owner other than `user`.
pub(super) async fn check_is_free(
    grid: &AppGrid,
    name: &Identifier,
    user: Option<UserId>,
) -> Result<(), Failure> {
    match store::handle(grid, name.handle).await?.owner {
        Some(owner) if Some(owner) != user => Err(store::refused(Rejection::Taken {})),
        _ => Ok(()),
    }
}

/// Claims a handle for the user. Fails with `taken` if another user owns it.
pub(super) async fn claim_handle(
    (grid, key): (&AppGrid, CommandKey),
    user: UserId,
    name: Identifier,
    act: HandleOp,
) -> Result<Identifier, Failure> {
    match store::act_once(grid, key, name.handle, act).await? == Some(user) {
        true => Ok(name),
        false => Err(store::refused(Rejection::Taken {})),
    }
}
