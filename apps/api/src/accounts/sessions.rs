//! Account sessions: issuing and renewing tokens, listing sessions and ending them.

use std::collections::BTreeSet;

use app_api_core::roles::{BIDDER, BUYER, CASHIER, STEWARD};
use app_api_core::{ContextExt, CoreExt};
use app_rules::accounts::person::{Account, AccountCommand, Rejection, StaffRole};
use app_rules::{LEVEL_ACCOUNTS, Moment, UserId};
use gateway::auth::{Caller, RestoreCutoff, Role, TOKEN_LIFE_S};
use gateway::calls::CallContext;
use gateway::convert::now;
use gateway::grid::CommandKey;
use gateway::{Detail, ErrorCode, Failure, Shared};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::keys::{Purpose, ids};
use super::store;
use crate::state::StateExt;

/// The minimum interval between updates of a session's `seen_at`.
const SEEN_MS: u64 = 3_600_000;
/// Longer labels of sessions and passkeys are truncated.
const LABEL_CHARS_MAX: usize = 60;

pub(super) fn label(text: Option<&str>) -> String {
    let text = text.unwrap_or_default().trim().chars();
    text.filter(|one| !one.is_control())
        .take(LABEL_CHARS_MAX)
        .collect()
}

/// The parts of a refresh token.
#[derive(Clone, Copy)]
pub(super) struct RefreshToken {
    pub(super) user: UserId,
    pub(super) session_id: Uuid,
    pub(super) secret: Uuid,
}

/// The tokens of a session.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Entered")]
pub(super) struct SessionTokens {
    /// The user ID that the access token is for.
    pub(super) user: UserId,
    /// The token to send as `Authorization: Bearer`.
    access_token: String,
    /// The access token's lifetime, in seconds.
    expires_in: u64,
    /// The token to send to `renew_login`. It is valid until the session ends.
    refresh_token: String,
    /// Identifies this device. Keep it, even after logout, and send it with later logins. Absent in a
    /// renewal.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) device: Option<String>,
    /// Whether this login created the account.
    pub(super) is_new: bool,
}

pub(super) const fn token_role(role: StaffRole) -> Role {
    match role {
        StaffRole::Host => Role::HOST,
        StaffRole::Manager => Role::MANAGER,
        StaffRole::Cashier => CASHIER,
        StaffRole::Steward => STEWARD,
    }
}

/// Issues a session's tokens for its owner or for a user ID in `moved_in`. Their issue time is at least
/// `not_before_s`.
pub(super) fn tokens(
    shared: &Shared,
    (account, key): (&Account, RefreshToken),
    (user, not_before_s): (UserId, u64),
) -> Result<SessionTokens, Failure> {
    let given = account.roles.iter().copied().map(token_role);
    let roles = match user == key.user {
        true => [BIDDER].into_iter().chain(given).collect(),
        // A merged ID only gives access to earlier purchases.
        false => vec![BUYER],
    };
    let roles = roles.iter().map(|role| role.name.to_owned()).collect();
    let rights = (roles, account.is_verified(key.session_id));
    let issued_at_s = shared.identity.next_issue_time_s(user).max(not_before_s);
    let (owner, session, secret) = (
        key.user.0.simple(),
        key.session_id.simple(),
        key.secret.simple(),
    );
    Ok(SessionTokens {
        user,
        access_token: shared
            .logins()
            .keys()
            .issue((user, key.session_id), rights, issued_at_s)?,
        expires_in: TOKEN_LIFE_S,
        refresh_token: format!("{owner}.{session}.{secret}"),
        device: None,
        is_new: false,
    })
}

/// Get a new access token for a session.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct RenewLogin {
    /// The `refresh_token` that `log_in` returned.
    refresh_token: String,
    /// A user ID from the account's `moved_in`, to get a token for that ID.
    user: Option<UserId>,
}

pub(super) async fn renew(
    context: CallContext<'_>,
    (): (),
    sent: RenewLogin,
) -> Result<SessionTokens, Failure> {
    let (shared, now) = (context.shared, now());
    let keys = shared.logins().accounts()?;
    let ended = || {
        let reason = "login_over";
        Failure::new(
            ErrorCode::Unauthenticated,
            "this session has ended; log in again",
        )
        .with(Detail::Reason { reason })
    };
    let [owner, session_id, secret] = ids(&sent.refresh_token).ok_or_else(ended)?;
    let user = UserId(owner);
    let account = store::account(context.grid(), user)
        .await?
        .ok_or_else(ended)?;
    let ended_before_s = RestoreCutoff::Sessions.of(&shared.grid.client.revocations().borrow());
    let session = account
        .session(session_id, now)
        .filter(|session| {
            ended_before_s.is_none_or(|at_s| session.since.as_millis() / 1_000 >= at_s)
        })
        .filter(|session| keys.is_name(Purpose::Session, secret.as_bytes(), session.secret));
    if session.ok_or_else(ended)?.seen_at + SEEN_MS <= now {
        store::submit(context.grid(), user, AccountCommand::Seen(session_id)).await?;
    }
    let acts_as = sent.user.unwrap_or(user);
    // A merged user ID that has since got its own account belongs to that account.
    let is_theirs = acts_as == user
        || (account.moved_in.contains(&acts_as)
            && store::account(context.grid(), acts_as).await?.is_none());
    if !is_theirs {
        return Err(Failure::new(
            ErrorCode::Forbidden,
            "this user ID has not been merged into the account",
        ));
    }
    let key = RefreshToken {
        user,
        session_id,
        secret,
    };
    tokens(shared, (&account, key), (acts_as, 0))
}

/// Revokes the tokens of the sessions that are in `before` but not in `after`.
pub(crate) async fn end_tokens(
    shared: &Shared,
    before: Option<&Account>,
    after: Option<&Account>,
) -> Result<(), Failure> {
    let now = now();
    for session in before
        .into_iter()
        .flat_map(|account| account.sessions_at(now))
    {
        if after.is_none_or(|account| account.session(session.id, now).is_none()) {
            shared
                .identity
                .revoke_session(shared.app_grid(), session.id)
                .await?;
        }
    }
    Ok(())
}

/// Ends all of a user's sessions and their push subscriptions.
pub(crate) async fn end_all(shared: &Shared, user: UserId) -> Result<(), Failure> {
    if shared.grid.client.feature_level() < LEVEL_ACCOUNTS {
        return Ok(());
    }
    let before = store::account(shared.app_grid(), user).await?;
    end_tokens(shared, before.as_deref(), None).await?;
    let command = AccountCommand::EndSessions { but: None };
    store::submit(shared.app_grid(), user, command).await
}

/// The caller's session, if its login is fresh enough to change the account.
pub(crate) fn fresh_session(caller: &Caller, account: &Account) -> Result<Uuid, Failure> {
    let fresh = caller.session.filter(|id| account.is_fresh(*id, now()));
    fresh.ok_or_else(|| store::refused(Rejection::LoginNeeded {}))
}

/// An account, without its secrets.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct OwnAccount {
    /// The account's user ID.
    user: UserId,
    /// The email address, which receives emails and identifies the account.
    mail: String,
    /// The login name, if one is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    login: Option<String>,
    /// The phone number, if one is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    phone: Option<String>,
    /// Whether the account has a password.
    has_password: bool,
    /// Whether logins need a code of an authenticator app.
    has_totp: bool,
    /// The number of unused recovery codes.
    recovery_codes_left: usize,
    /// Whether roles of the caller's own account do not count, because this login has no second factor.
    needs_second_factor: bool,
    /// The account's staff roles.
    roles: BTreeSet<StaffRole>,
    /// The passkeys that can log in to the account.
    passkeys: Vec<OwnPasskey>,
    /// The active sessions.
    sessions: Vec<OwnSession>,
    /// Earlier user IDs of the owner, merged into this account with their purchases.
    moved_in: Vec<UserId>,
}

/// A passkey of an account.
#[derive(Debug, Serialize, JsonSchema)]
struct OwnPasskey {
    /// The credential ID, for `remove_passkey`.
    id: String,
    /// The name that the owner gave the passkey.
    label: String,
    /// When it was added.
    since: Moment,
}

/// A login on one device.
#[derive(Debug, Serialize, JsonSchema)]
struct OwnSession {
    /// The session's ID, for `end_session`.
    session_id: Uuid,
    /// The label that the device sent at login.
    label: String,
    /// The time of the login.
    since: Moment,
    /// When it was last used, to the hour.
    seen_at: Moment,
    /// Whether this is the caller's session.
    is_this: bool,
}

impl OwnAccount {
    pub(super) fn of(user: UserId, account: Account, caller: &Caller) -> Self {
        let sessions = account.sessions_at(now()).map(|session| OwnSession {
            session_id: session.id,
            label: session.label.clone(),
            since: session.since.into(),
            seen_at: session.seen_at.into(),
            is_this: caller.session == Some(session.id),
        });
        let sessions = sessions.collect();
        let is_withheld = |role: &StaffRole| caller.withheld.has(token_role(*role));
        let needs_second_factor = user == caller.user && account.roles.iter().any(is_withheld);
        let passkeys = account.passkeys.into_iter().map(|key| OwnPasskey {
            id: key.id,
            label: key.label,
            since: key.since.into(),
        });
        Self {
            user,
            mail: account.mail.text,
            login: account.login.map(|held| held.text),
            phone: account.phone.map(|held| held.text),
            has_password: account.password.is_some(),
            has_totp: account.totp.is_some(),
            recovery_codes_left: account.totp.map_or(0, |app| app.recovery_hashes.len()),
            needs_second_factor,
            roles: account.roles,
            passkeys: passkeys.collect(),
            sessions,
            moved_in: account.moved_in,
        }
    }
}

/// Get an account.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AskAccount")]
pub(super) struct AccountQuery {
    /// The account's user ID; the caller's by default. Only managers may read other accounts.
    user: Option<UserId>,
}

pub(super) async fn account(
    context: CallContext<'_>,
    (): (),
    sent: AccountQuery,
) -> Result<OwnAccount, Failure> {
    let caller = context.by.caller;
    let user = sent.user.unwrap_or(caller.user);
    if user != caller.user && !caller.is_manager {
        return Err(store::refused(Rejection::Forbidden {}));
    }
    let account = store::require_account(context.grid(), user).await?;
    Ok(OwnAccount::of(user, *account, &caller))
}

/// Log a device out: its tokens are revoked, its WebSockets close, and it gets no more pushes.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct EndSession {
    /// The session to end.
    session_id: Option<Uuid>,
    /// End all sessions except the caller's. Use instead of `session_id`.
    #[serde(default)]
    others: bool,
}

pub(super) async fn end(
    context: CallContext<'_>,
    (): (),
    sent: EndSession,
) -> Result<OwnAccount, Failure> {
    let (shared, caller) = (context.shared, context.by.caller);
    let command = match (sent.session_id, sent.others) {
        (Some(id), false) => AccountCommand::EndSession(id),
        (None, true) => AccountCommand::EndSessions {
            but: caller.session,
        },
        _ => return Err(Failure::bad_request("session_id: either this, or others")),
    };
    shared.edge.logout(&caller)?;
    let before = store::require_account(context.grid(), caller.user).await?;
    // Otherwise a thief with a stolen phone could keep logging its owner out.
    if sent.session_id.is_none() || sent.session_id != caller.session {
        fresh_session(&caller, &before)?;
    }
    apply(context, &before, command).await
}

/// The key of a change to the caller's account. It differs with each login, so a request that failed for lack of a fresh login
/// can be repeated after one.
pub(super) fn change_key(
    context: CallContext<'_>,
    account: &Account,
) -> Result<CommandKey, Failure> {
    let session_id = context.by.caller.session;
    let session = session_id.and_then(|id| account.session(id, now()));
    let secret = session.map(|session| session.secret).unwrap_or_default();
    Ok(store::request_key(context)?.subkey(secret.as_bytes()))
}

/// Applies a command to the caller's account, and revokes the tokens of the sessions that it ended.
pub(super) async fn apply(
    context: CallContext<'_>,
    before: &Account,
    command: AccountCommand,
) -> Result<OwnAccount, Failure> {
    let user = context.by.user();
    store::submit_once(context.grid(), change_key(context, before)?, user, command).await?;
    finish_change(context, user, before).await
}

/// Revokes the tokens of the sessions that a change has ended, and audits the change.
pub(super) async fn finish_change(
    context: CallContext<'_>,
    user: UserId,
    before: &Account,
) -> Result<OwnAccount, Failure> {
    let (shared, caller) = (context.shared, context.by.caller);
    let after = store::require_account(context.grid(), user).await?;
    end_tokens(shared, Some(before), Some(&after)).await?;
    if let Some(audit) = shared.identity.audit() {
        audit.account(&caller, context.name, Ok(user));
    }
    Ok(OwnAccount::of(user, *after, &caller))
}
