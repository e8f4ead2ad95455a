//! Login. Logging in with an email address that has no account registers one.

use app_api_core::ticketing::queries::find_ticket;
use app_api_core::{CoreExt, calls};
use app_rules::UserId;
use app_rules::accounts::handle::{self, CodeProof, HandleOp};
use app_rules::accounts::person::{Account, AccountCommand, Enter, Proof, Rejection, Session};
use gateway::auth::{Caller, Role, random};
use gateway::calls::CallContext;
use gateway::convert::now;
use gateway::{Failure, Shared};
use uuid::Uuid;

use super::codes::{check_person, known_device, typed};
use super::keys::{Purpose, ids};
use super::login_request::LogIn;
use super::merge::{self, FormerUser};
use super::sessions::{self, RefreshToken, SessionTokens, label};
use super::{changes, consent, guests, identities, passwords, registration, second_factor, store};
use crate::state::StateExt;

/// The user who is logging in, and their proof of identity.
struct LoginSubject {
    user: UserId,
    proof: Proof,
    new_password: Option<String>,
    /// Whether this user's second factor has been checked and used up.
    is_verified: bool,
    /// Set if this login is already known to create the account, which then need not be read.
    registration: Option<Registration>,
}

#[derive(Clone, Copy)]
struct Registration {
    /// The identity whose user ID the account keeps.
    former: Option<FormerUser>,
}

impl From<(UserId, Proof)> for LoginSubject {
    fn from((user, proof): (UserId, Proof)) -> Self {
        let new_password = None;
        Self {
            user,
            proof,
            new_password,
            is_verified: false,
            registration: None,
        }
    }
}

fn code_expired() -> Failure {
    calls::refused(handle::Rejection::CodeExpired {}.into())
}

pub(super) async fn log_in(
    context: CallContext<'_>,
    (): (),
    mut sent: LogIn,
) -> Result<SessionTokens, Failure> {
    let (shared, mut caller) = (context.shared, context.by.caller);
    // Otherwise an attacker could send a guest the login link of the attacker's account, and so take over the guest's
    // tickets.
    if sent.link.is_some() && shared.logins().is_guest(caller.user) {
        caller.roles.insert(Role::HOLDER);
    }
    shared.logins().accounts()?;
    shared.edge.charge_login_attempt(&caller)?;
    check_person(sent.name.as_ref(), sent.language.as_ref())?;
    sent.form = Box::pin(registration::read(shared, &mut sent)).await?;
    let tokens = match Box::pin(authenticate(shared, &caller, &mut sent)).await {
        Ok(found) => Box::pin(complete_login(shared, &caller, found, sent)).await,
        Err(failure) => Err(failure),
    };
    if let Some(audit) = shared.identity.audit() {
        let outcome = tokens.as_ref().map(|tokens| tokens.user);
        audit.account(&caller, context.name, outcome);
    }
    tokens
}

async fn authenticate(
    shared: &Shared,
    caller: &Caller,
    sent: &mut LogIn,
) -> Result<LoginSubject, Failure> {
    let keys = shared.logins().keys();
    let who = match &sent.who {
        Some(typed) => Some(store::read_name(shared, typed).await?),
        None => None,
    };
    let shown = (
        sent.code.take(),
        sent.link.take(),
        sent.password.take(),
        sent.passkey.take(),
    );
    let sets_password = sent.new_password.is_some();
    match (who, shown) {
        (Some(who), (Some(code), None, None, None)) => {
            by_code(shared, caller, (who.handle(), typed(&code)), sent).await
        }
        (None, (None, Some(link), None, None)) => {
            let read = ids(&link).filter(|[_, secret]| !secret.is_nil());
            let rule = "link: it is incomplete; copy the whole link from the email";
            let [handle, secret] = read.ok_or_else(|| Failure::bad_request(rule))?;
            by_code(shared, caller, (handle, CodeProof::Link(secret)), sent).await
        }
        (Some(who), (None, None, Some(password), None)) if !sets_password => {
            let found = store::find_by_handle(shared.app_grid(), who.handle()).await?;
            let owner = found.as_ref().map(|(owner, _)| *owner);
            let device = known_device(keys, sent.device.as_deref(), owner);
            let user = owner.unwrap_or(UserId(who.handle()));
            let hash = found.and_then(|(_, account)| account.password);
            let hash = passwords::check(shared, (user, device), password, hash).await?;
            Ok((user, Proof::Password(hash)).into())
        }
        (None, (None, None, None, Some(passkey))) if !sets_password => {
            passkey.check(shared).await.map(LoginSubject::from)
        }
        (None, (None, None, None, None)) if sent.provider && !sets_password => {
            by_provider(shared, caller).await.map(LoginSubject::from)
        }
        _ => Err(Failure::bad_request(
            "who: with code or password; or link, passkey or provider alone. new_password needs a code or a link",
        )),
    }
}

async fn by_code(
    shared: &Shared,
    caller: &Caller,
    (id, shown): (Uuid, CodeProof),
    sent: &mut LogIn,
) -> Result<LoginSubject, Failure> {
    let grid = shared.app_grid();
    let handle = store::handle(grid, id).await?;
    let code = handle.code.ok_or_else(code_expired)?;
    let mail = store::naming(shared)
        .await?
        .mail(&code.to)
        .filter(|mail| mail.handle == id);
    if mail.is_none() && handle.owner.is_none() {
        return Err(code_expired());
    }
    // Validate the new password before the code is consumed.
    let new_password = match sent.new_password.take() {
        Some(_) if code.is_for_phone => {
            let rule = "new_password: needs a code that came by mail";
            return Err(Failure::bad_request(rule));
        }
        Some(new) => {
            let context = [code.to.as_str(), sent.name.as_deref().unwrap_or_default()];
            Some(passwords::hash(shared, new, &context).await?)
        }
        None => None,
    };
    let verified = Box::pin(before_using_code(shared, (id, handle.owner, &shown), sent)).await?;
    let former = match mail {
        Some(_) => merge::mergeable_user(shared, caller, id).await?,
        None => None,
    };
    let draw = || Ok(uuid::Builder::from_random_bytes(random()?.to_le_bytes()).into_uuid());
    let newcomer = match former {
        Some(former) => former.user,
        None => UserId(grid.place(draw).await?),
    };
    shared.state().login_batching.wait().await;
    let owner = store::act(grid, id, HandleOp::ShowCode { shown, newcomer }).await?;
    let mut user = owner.ok_or_else(code_expired)?;
    if mail.is_some() && user != newcomer {
        let account = store::account(grid, user).await?;
        // The handle's owner has a different email address: an address change was interrupted.
        if account.is_some_and(|account| account.mail.handle != id) {
            store::act(grid, id, HandleOp::Release(user)).await?;
            let owner = store::act(grid, id, HandleOp::Claim(newcomer)).await?;
            user = owner.ok_or_else(code_expired)?;
        }
    }
    let is_new = mail.is_some()
        && handle.owner.is_none()
        && user == newcomer
        && former.is_none_or(|former| !former.has_account);
    Ok(LoginSubject {
        user,
        proof: mail.map_or(Proof::Handle(id), Proof::Mail),
        new_password,
        is_verified: verified == Some(user),
        registration: is_new.then_some(Registration { former }),
    })
}

/// Checks the second factor, the consent and a new login name while the emailed code is still valid, so that the client can repeat the request with them.
/// Returns the user whose second factor was accepted.
async fn before_using_code(
    shared: &Shared,
    (id, owner, shown): (Uuid, Option<UserId>, &CodeProof),
    sent: &LogIn,
) -> Result<Option<UserId>, Failure> {
    let grid = shared.app_grid();
    if !store::has_second_factors(grid) {
        return Ok(None);
    }
    let found = store::account_of_owner(grid, id, owner).await?;
    let consent = consent::at_login(shared, sent.consent.as_deref(), found.is_none());
    let form = sent.form.as_ref().filter(|_| found.is_none());
    let app = found.and_then(|(user, account)| Some((user, account.totp?)));
    if consent.is_ok() && app.is_none() && form.is_none() {
        return Ok(None);
    }
    // The code comes first: the other rejections reveal whether the address has an account.
    store::act(grid, id, HandleOp::CheckCode(shown.clone())).await?;
    consent?;
    if let Some(login) = form.and_then(|form| form.login.as_ref()) {
        changes::check_is_free(grid, login, None).await?;
    }
    let Some((user, app)) = app else {
        return Ok(None);
    };
    second_factor::check(shared, (user, &app), sent.second_factor.as_deref()).await?;
    Ok(Some(user))
}

/// Whether the login has a second factor. An account with an authenticator app has no login without one.
async fn check_second_factor(
    shared: &Shared,
    found: &LoginSubject,
    account: Option<&Account>,
    typed: Option<&str>,
) -> Result<bool, Failure> {
    // A passkey is accepted only with user verification, so it is two factors.
    if found.is_verified || matches!(found.proof, Proof::Passkey { .. }) {
        return Ok(store::has_second_factors(shared.app_grid()));
    }
    let Some(app) = account.and_then(|account| account.totp.as_deref()) else {
        return Ok(false);
    };
    second_factor::check(shared, (found.user, app), typed).await?;
    Ok(true)
}

async fn by_provider(shared: &Shared, caller: &Caller) -> Result<(UserId, Proof), Failure> {
    let none = || store::refused(Rejection::NoAccount {});
    let is_staff = caller.roles.has(Role::HOST) || caller.roles.has_other_staff_role();
    // An account's token would lack the roles that the provider gives.
    if caller.is_anonymous || caller.session.is_some() || caller.is_manager || is_staff {
        return Err(none());
    }
    let link = store::naming(shared).await?.at_provider(caller.user);
    let (user, _) = store::find_by_handle(shared.app_grid(), link)
        .await?
        .ok_or_else(none)?;
    Ok((user, Proof::Handle(link)))
}

async fn complete_login(
    shared: &Shared,
    caller: &Caller,
    found: LoginSubject,
    sent: LogIn,
) -> Result<SessionTokens, Failure> {
    let (grid, keys, user) = (shared.app_grid(), shared.logins().keys(), found.user);
    let before = match found.registration {
        Some(_) => None,
        None => store::account(grid, user).await?,
    };
    let mail = match (&before, &found.proof) {
        (Some(account), _) => account.mail.handle,
        (None, Proof::Mail(mail)) => mail.handle,
        (None, _) => return Err(store::refused(Rejection::WrongLogin {})),
    };
    let consent = consent::at_login(shared, sent.consent.as_deref(), before.is_none())?;
    let typed = sent.second_factor.as_deref();
    let has_second_factor = check_second_factor(shared, &found, before.as_deref(), typed).await?;
    let former = match found.registration {
        Some(Registration { former }) => former,
        None => merge::mergeable_user(shared, caller, mail).await?,
    };
    let form = sent.form.filter(|_| before.is_none());
    if let Some(login) = form.as_ref().and_then(|form| form.login.clone()) {
        let key = shared.app_grid().command_key(user, None)?;
        changes::claim_handle((shared.app_grid(), key), user, login, HandleOp::Claim(user)).await?;
    }
    let links = link(shared, former, user).await?;
    let mut merged = None;
    if let Some(former_id) = former.map(|it| it.user).filter(|id| *id != user) {
        let own = merge::overview(grid, former_id).await?;
        let has_activity = !own.orders.is_empty() || !own.wallets.is_empty() || links.is_some();
        merged =
            (has_activity || find_ticket(shared, former_id, None).await?.is_some()).then_some(own);
    }
    // Reauthentication keeps the session and rotates its secret.
    let is_open = |id: &Uuid| {
        before
            .as_ref()
            .is_some_and(|one| one.session(*id, now()).is_some())
    };
    let key = RefreshToken {
        user,
        session_id: caller
            .session
            .filter(is_open)
            .unwrap_or(Uuid::from_u128(random()?)),
        secret: Uuid::from_u128(random()?),
    };
    let enter = Enter {
        proof: found.proof,
        session: Session {
            id: key.session_id,
            secret: keys.name(Purpose::Session, key.secret.as_bytes()),
            label: label(sent.label.as_deref()),
            since: now(),
            seen_at: now(),
            has_second_factor,
        },
        name: sent.name,
        language: sent.language,
        new_password: found.new_password,
        moves_in: merged.as_ref().map(|own| own.user),
        links,
        consent,
        registration: form,
    };
    let account = open_session(shared, user, enter, before.is_none()).await?;
    sessions::end_tokens(shared, before.as_deref(), Some(&account)).await?;
    if let Some(own) = merged.filter(|_| links.is_none()) {
        merge::transfer_money(grid, &own, user).await;
    }
    guests::join_at_login(shared, mail).await;
    identities::record_tagged_address(shared, user, &account).await;
    // Revoke the guest's token, so that it gives no access to the new account. This counts as a logout, and logouts are
    // limited per IP address: beyond the limit, the token stays valid for the rest of its day.
    let was_guest = before.is_none() && shared.logins().is_guest(user);
    let not_before_s = match was_guest && shared.edge.logout(caller).is_ok() {
        true => {
            shared
                .identity
                .revoke_all(grid, user, caller.issued_at_s)
                .await?
        }
        false => 0,
    };
    let device = known_device(keys, sent.device.as_deref(), Some(user));
    let mut tokens = sessions::tokens(shared, (&account, key), (user, not_before_s))?;
    tokens.device = Some(keys.sign(
        Purpose::Device,
        (user.0, device.unwrap_or(Uuid::from_u128(random()?))),
    ));
    tokens.is_new = before.is_none();
    Ok(tokens)
}

/// Logs a user in, and returns their account for its roles and sessions. A new account has no roles, and only this session.
async fn open_session(
    shared: &Shared,
    user: UserId,
    enter: Enter,
    is_new: bool,
) -> Result<Box<Account>, Failure> {
    let created = match &enter.proof {
        Proof::Mail(mail) if is_new => Some(Box::new(Account {
            sessions: vec![enter.session.clone()],
            ..Account::new(mail.clone())
        })),
        _ => None,
    };
    // An existing account does not wait: a password reset revokes the tokens of the sessions that were read before this call.
    if is_new {
        shared.state().login_batching.wait().await;
    }
    let command = AccountCommand::Enter(Box::new(enter));
    store::submit(shared.app_grid(), user, command).await?;
    match created {
        Some(account) => Ok(account),
        None => store::require_account(shared.app_grid(), user).await,
    }
}

/// Links the provider's identity to the account. Returns the handle that records the link.
async fn link(
    shared: &Shared,
    former: Option<FormerUser>,
    user: UserId,
) -> Result<Option<Uuid>, Failure> {
    let Some(link) = former.and_then(|former| former.link) else {
        return Ok(None);
    };
    let owner = store::act(shared.app_grid(), link, HandleOp::Claim(user)).await?;
    Ok((owner == Some(user)).then_some(link))
}
