//! Authenticator apps and recovery codes: enrolment, the check at login, and removal.
//!
//! Enrolment stores nothing until its code is confirmed: the client holds the encrypted secret in between.

use app_api_core::{ContextExt, CoreExt};
use app_rules::UserId;
use app_rules::accounts::person::{
    Account, AccountChange, AccountCommand, FactorAttempt, RECOVERY_CODES, Rejection, Totp,
};
use credentials::{recovery, totp};
use gateway::auth::{Role, random_secret, second_factor};
use gateway::calls::CallContext;
use gateway::convert::now;
use gateway::{ErrorCode, Failure, Shared};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::keys::Purpose;
use super::sessions::{OwnAccount, apply, change_key, finish_change, fresh_session, token_role};
use super::store;
use crate::state::StateExt;

/// Start setting up an authenticator app, within ten minutes of a login. Nothing changes until `confirm_totp`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct StartTotp {}

/// A new secret for an authenticator app. No other call returns it.
#[derive(Serialize, JsonSchema)]
pub(super) struct TotpEnrolment {
    /// The secret in base32, for typing.
    key: String,
    /// The secret as an `otpauth:` URI.
    uri: String,
    /// That URI as a QR code: an SVG document.
    qr: String,
    /// The encrypted secret, to send to `confirm_totp`.
    enrolment: String,
}

/// Turn the authenticator app on, within ten minutes of a login. It replaces an earlier app, and all other sessions end.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ConfirmTotp {
    /// The `enrolment` that `start_totp` returned.
    enrolment: String,
    /// The code that the app shows.
    code: String,
}

/// Replace the recovery codes, within ten minutes of a login.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct RenewRecoveryCodes {}

/// A new set of recovery codes. No other call returns them.
#[derive(Serialize, JsonSchema)]
pub(super) struct RecoveryCodes {
    /// Each replaces the app's code in one login.
    recovery_codes: Vec<String>,
}

/// Remove the authenticator app and the recovery codes, within ten minutes of a login.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct DisableTotp {}

/// Remove another account's authenticator app, recovery codes and passkeys, and end its sessions.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ResetSecondFactor {
    /// The account's email address, login name, phone number or user ID.
    who: String,
}

fn now_s() -> u64 {
    now().as_millis() / 1_000
}

fn recovery_hash(user: UserId, code: &[u8; recovery::CODE_BYTES]) -> Uuid {
    Uuid::from_bytes(recovery::hash(user.0.as_bytes(), code))
}

/// Uses up the second factor of a login. The first factor must have been checked, or a stranger could use up the account's tries.
pub(super) async fn check(
    shared: &Shared,
    (user, app): (UserId, &Totp),
    typed: Option<&str>,
) -> Result<(), Failure> {
    let typed = typed.filter(|typed| !typed.trim().is_empty());
    let typed = typed.ok_or_else(|| store::refused(Rejection::SecondFactorNeeded {}))?;
    let attempt = match recovery::parse(typed) {
        Some(code) => FactorAttempt::Recovery(recovery_hash(user, &code)),
        None => {
            let text = "the site's keys were replaced since this app was set up: use a recovery code, or ask a manager for a reset";
            let secret = shared.logins().keys().decrypt(user, &app.encrypted_secret);
            let secret =
                secret.ok_or_else(|| Failure::refused("wrong_second_factor", text.to_owned()))?;
            let step = totp::matching_step(&secret, typed, now_s());
            step.map_or(FactorAttempt::Wrong, FactorAttempt::Step)
        }
    };
    let command = AccountCommand::CheckFactor(attempt);
    store::submit(shared.app_grid(), user, command).await
}

/// Where a second factor is required, an account that has one changes its factors only in a session that used one. Otherwise a
/// stolen password would be enough to add a factor of the thief's, and gain the roles.
pub(super) fn check_may_change(
    shared: &Shared,
    account: &Account,
    session_id: Uuid,
) -> Result<(), Failure> {
    let roles = account.roles.iter().copied().map(token_role);
    let mut roles = roles.chain([Role::NAMED_STAFF]);
    let is_protected = roles.any(|role| shared.identity.second_factor.protects(role));
    if is_protected && account.has_second_factor() && !account.is_verified(session_id) {
        let text = "log in with a passkey of this account first; if all are lost, ask a manager for a reset";
        return Err(second_factor::needed(text.to_owned()));
    }
    Ok(())
}

/// The caller's account and session, if the session may change the second factor.
async fn own_account(context: CallContext<'_>) -> Result<(Box<Account>, Uuid), Failure> {
    let (shared, caller) = (context.shared, context.by.caller);
    shared.logins().accounts()?;
    store::check_second_factors(context.grid())?;
    shared.edge.charge_login_attempt(&caller)?;
    let account = store::require_account(context.grid(), caller.user).await?;
    let session_id = fresh_session(&caller, &account)?;
    check_may_change(shared, &account, session_id)?;
    Ok((account, session_id))
}

/// Applies a change that stores the hashes of new recovery codes. The codes are a keyed hash of the request's idempotency key and
/// the login's secret, so that a retry returns the codes that were stored.
async fn with_new_codes(
    context: CallContext<'_>,
    change: impl FnOnce(Vec<Uuid>) -> AccountChange,
) -> Result<RecoveryCodes, Failure> {
    let (account, session_id) = own_account(context).await?;
    let keys = context.shared.logins().keys();
    let key = change_key(context, &account)?;
    let codes = (0..RECOVERY_CODES).map(|number| {
        let seed = format!("{} {number}", key.key.0);
        let secret = keys.name(Purpose::RecoveryCode, seed.as_bytes());
        let code = std::array::from_fn(|at| secret.as_bytes()[at]);
        (
            recovery::code(&code),
            recovery_hash(context.by.user(), &code),
        )
    });
    let (recovery_codes, hashes) = codes.unzip();
    let change = change(hashes);
    let command = AccountCommand::Change { session_id, change };
    apply(context, &account, command).await?;
    Ok(RecoveryCodes { recovery_codes })
}

pub(super) async fn start(
    context: CallContext<'_>,
    (): (),
    _: StartTotp,
) -> Result<TotpEnrolment, Failure> {
    let (account, _) = own_account(context).await?;
    let (shared, secret) = (context.shared, random_secret()?);
    let uri = totp::uri(&secret, &shared.settings.house.name, &account.mail.text);
    let qr = tickets::scan_code(&uri);
    let keys = shared.logins().keys();
    let enrolment = keys.encrypt(context.by.user(), &secret, random_secret()?);
    Ok(TotpEnrolment {
        key: totp::key(&secret),
        qr: qr.map_err(|_| Failure::unexpected("an enrolment does not fit a QR code"))?,
        enrolment: enrolment.ok_or_else(|| Failure::unexpected("a secret cannot be encrypted"))?,
        uri,
    })
}

pub(super) async fn confirm(
    context: CallContext<'_>,
    (): (),
    sent: ConfirmTotp,
) -> Result<RecoveryCodes, Failure> {
    let user = context.by.user();
    let keys = context.shared.logins().keys();
    let secret = keys.decrypt(user, &sent.enrolment);
    let rule = "enrolment: the text that start_totp returned for this account";
    let secret = secret.ok_or_else(|| Failure::bad_request(rule))?;
    // Wrong codes are not counted here: the caller was given this secret.
    let step = totp::matching_step(&secret, &sent.code, now_s());
    let last_step = step.ok_or_else(|| store::refused(Rejection::WrongSecondFactor {}))?;
    let app = |recovery_hashes| Totp {
        encrypted_secret: sent.enrolment,
        last_step,
        recovery_hashes,
        failures: None,
    };
    with_new_codes(context, |hashes| {
        AccountChange::EnableTotp(Box::new(app(hashes)))
    })
    .await
}

pub(super) async fn renew_codes(
    context: CallContext<'_>,
    (): (),
    _: RenewRecoveryCodes,
) -> Result<RecoveryCodes, Failure> {
    with_new_codes(context, AccountChange::RecoveryCodes).await
}

pub(super) async fn disable(
    context: CallContext<'_>,
    (): (),
    _: DisableTotp,
) -> Result<OwnAccount, Failure> {
    let (account, session_id) = own_account(context).await?;
    let change = AccountChange::DisableTotp;
    let command = AccountCommand::Change { session_id, change };
    apply(context, &account, command).await
}

pub(super) async fn reset(
    context: CallContext<'_>,
    (): (),
    sent: ResetSecondFactor,
) -> Result<OwnAccount, Failure> {
    let (shared, grid, caller) = (context.shared, context.grid(), context.by.caller);
    store::check_second_factors(grid)?;
    let user = store::user_named(shared, &sent.who).await?;
    // A manager's own reset would get around the fresh login that `disable_totp` needs.
    if user == caller.user {
        let text = "ask another manager or the operator; to remove your own app, use disable_totp";
        return Err(Failure::new(ErrorCode::Forbidden, text));
    }
    let before = store::require_account(grid, user).await?;
    let command = AccountCommand::ResetSecondFactor { by: caller.user };
    store::submit_once(grid, store::request_key(context)?, user, command).await?;
    finish_change(context, user, &before).await
}
