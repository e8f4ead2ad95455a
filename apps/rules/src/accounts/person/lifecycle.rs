//! Creating, changing and closing accounts.
//!
//! A change and the emails about it are one log entry, so a leader crash cannot keep one and lose the other.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::messages::{
    Account, AccountChange, AccountCommand, AccountPart, Change, Enter, Identifier, MERGED_IDS_MAX,
    Mail, MailKind, NAME_BYTES_MAX, Notice, PASSKEYS_MAX, Passkey, PersonSaved, Proof, Rejection,
    RolesSet, SESSIONS_MAX, Session, StaffRole,
};
use super::space::{PersonDomain, emit_changed, invalid, parse_language, parse_line, send_now};
use crate::accounts::handle::messages::{Release, STAFF_ID};
use crate::ids::UserId;
use crate::messages::{Context, write};

/// Maximum number of previous addresses with a pending change email. At the limit, the address cannot be changed.
const OLD_ADDRESSES_MAX: usize = 8;

fn account_changed_mail(part: AccountPart) -> Mail {
    Mail {
        change: Some(part),
        ..Mail::of(MailKind::AccountChanged)
    }
}

impl Account {
    /// An account with only an email address.
    #[must_use]
    pub const fn new(mail: Identifier) -> Self {
        Self {
            mail,
            phone: None,
            login: None,
            password: None,
            passkeys: Vec::new(),
            sessions: Vec::new(),
            roles: BTreeSet::new(),
            moved_in: Vec::new(),
            linked: Vec::new(),
            totp: None,
        }
    }

    /// Whether a credential matches this account. Consumes a passkey's challenge, to prevent replay.
    fn accepts_proof(&mut self, proof: &Proof) -> bool {
        match proof {
            Proof::Mail(identifier) => identifier.handle == self.mail.handle,
            Proof::Handle(handle) => self.handles().any(|existing| existing == *handle),
            Proof::Password(hash) => self.password.as_ref() == Some(hash),
            Proof::Passkey { id, challenged_at } => {
                let is_matching_passkey =
                    |key: &&mut Passkey| key.id == *id && key.answered_up_to < *challenged_at;
                let key = self.passkeys.iter_mut().find(is_matching_passkey);
                key.map(|key| key.answered_up_to = *challenged_at).is_some()
            }
        }
    }

    fn open_session(&mut self, context: Context, session: Session) {
        let now = context.now();
        let others = self.sessions_at(now).filter(|one| one.id != session.id);
        let mut sessions: Vec<Session> = others.cloned().collect();
        sessions.sort_by_key(|one| std::cmp::Reverse(one.seen_at));
        sessions.truncate(SESSIONS_MAX - 1);
        sessions.push(Session {
            since: now,
            seen_at: now,
            ..session
        });
        sessions.shrink_to_fit();
        self.sessions = sessions;
    }
}

impl PersonDomain {
    pub(super) fn account(&self, user: UserId) -> Option<&Account> {
        self.person(user)?.account.as_deref()
    }

    pub(super) fn apply_to_account(
        &mut self,
        context: Context,
        user: UserId,
        command: AccountCommand,
    ) -> Result<PersonSaved, Rejection> {
        let existing = self.account(user).cloned();
        match (command, existing) {
            (AccountCommand::Enter(enter), existing) => {
                self.log_in(context, user, existing, *enter)?
            }
            // Logging out also ends the push subscriptions of a user without an account.
            (AccountCommand::EndSessions { but: None }, None) if self.person(user).is_some() => {
                self.person_mut(user).browsers.clear();
            }
            (AccountCommand::EndSessions { but: None }, None) => {}
            (_, None) => return Err(Rejection::NoAccount {}),
            (AccountCommand::Seen(id), Some(mut account)) => {
                let now = context.now();
                account.session(id, now).ok_or(Rejection::LoginNeeded {})?;
                for session in account.sessions.iter_mut().filter(|one| one.id == id) {
                    session.seen_at = now;
                }
                self.store_account(user, account);
            }
            (AccountCommand::EndSession(id), Some(mut account)) => {
                account.sessions.retain(|one| one.id != id);
                self.store_account(user, account);
            }
            (AccountCommand::EndSessions { but }, Some(mut account)) => {
                account.sessions.retain(|one| Some(one.id) == but);
                self.store_account(user, account);
                let browsers = &mut self.person_mut(user).browsers;
                browsers.retain(|one| one.session_id.is_some());
            }
            (AccountCommand::Change { session_id, change }, Some(account)) => {
                self.change_account(context, (user, session_id), account, change)?;
            }
            (AccountCommand::SetRoles { roles, by }, Some(account)) => {
                self.set_roles(context, (user, by), account, roles);
            }
            (AccountCommand::CheckFactor(attempt), Some(account)) => {
                self.check_factor(context, user, account, attempt)?;
            }
            (AccountCommand::ResetSecondFactor { by }, Some(account)) => {
                self.reset_second_factor(context, (user, by), account)?;
            }
            (AccountCommand::MoveIn(guest), Some(mut account)) => {
                add_once(&mut account.moved_in, Some(guest));
                self.store_account(user, account);
            }
            (AccountCommand::AcceptTerms(version), Some(_)) => {
                self.accept_terms(context, user, version);
            }
        }
        Ok(PersonSaved::default())
    }

    /// Stores an account, and drops the push subscriptions of its ended sessions.
    pub(super) fn store_account(&mut self, user: UserId, account: Account) {
        let stored = self.person_mut(user);
        let is_active = |id| account.sessions.iter().any(|session| session.id == id);
        stored
            .browsers
            .retain(|browser| browser.session_id.is_none_or(is_active));
        stored.account = Some(Box::new(account));
    }

    fn log_in(
        &mut self,
        context: Context,
        user: UserId,
        existing: Option<Account>,
        enter: Enter,
    ) -> Result<(), Rejection> {
        let name = parse_line("name", &enter.name.unwrap_or_default(), NAME_BYTES_MAX)?;
        let language = parse_language(&enter.language.unwrap_or_default())?;
        let is_new = existing.is_none();
        let mut account = match (existing, &enter.proof) {
            (Some(account), _) => account,
            (None, Proof::Mail(identifier)) => Account::new(identifier.clone()),
            (None, _) => return Err(Rejection::WrongLogin {}),
        };
        if !account.accepts_proof(&enter.proof) {
            return Err(Rejection::WrongLogin {});
        }
        // Gateways of older builds do not ask for the second factor, and the app may have been added since the gateway checked.
        if account.totp.is_some() && !enter.session.has_second_factor {
            return Err(Rejection::SecondFactorNeeded {});
        }
        let is_reset = enter.new_password.is_some() && !is_new;
        if is_reset && !context.may_open_job() {
            return Err(Rejection::Busy {});
        }
        if let Some(hash) = enter.new_password {
            account.password = Some(hash);
            account.sessions.clear();
        }
        account.open_session(context, enter.session);
        add_once(&mut account.moved_in, enter.moves_in);
        add_once(&mut account.linked, enter.links);
        let address = account.mail.text.clone();
        let form = enter.registration.filter(|_| is_new).unwrap_or_default();
        account.login = account.login.or(form.login);
        self.store_account(user, account);
        let stored = self.person_mut(user);
        if let Some(parts) = form.name_parts {
            // The form outranks a name that the user gave as a guest.
            (stored.name, stored.name_parts) = (None, Some(Box::new(parts)));
        }
        stored.unconfirmed_phone = stored.unconfirmed_phone.take().or(form.phone);
        stored.name = stored.name.take().or(name);
        stored.language = stored.language.take().or(language);
        if matches!(enter.proof, Proof::Mail(_)) {
            stored.mail_unknown = false;
        }
        if is_new {
            // Codes and links sent to the guest must not give access to the account.
            (stored.access, stored.links_ended) = (None, stored.links_ended + 1);
            self.set_verified_address(context, user, address);
            emit_changed(context, user, vec!["account".to_owned()]);
        } else if is_reset {
            self.notify_of_change(context, user, AccountPart::Password);
        }
        if let Some(version) = enter.consent {
            self.accept_terms(context, user, version);
        }
        Ok(())
    }

    /// Sets a verified address, and sends the emails that waited for one.
    fn set_verified_address(&mut self, context: Context, user: UserId, address: String) {
        let stored = self.person_mut(user);
        stored.mail = Some(address);
        (stored.mail_since, stored.mail_unknown) = (Some(context.now()), false);
        let waiting = stored.new_mail.take().map(|new| new.waiting);
        for mail in waiting.into_iter().flatten() {
            self.send_mail(context, user, mail);
        }
    }

    fn change_account(
        &mut self,
        context: Context,
        (user, session_id): (UserId, Uuid),
        before: Account,
        change: AccountChange,
    ) -> Result<(), Rejection> {
        let now = context.now();
        if !before.is_fresh(session_id, now) {
            return Err(Rejection::LoginNeeded {});
        }
        let waiting = self.person(user).map_or(0, |stored| stored.former.len());
        let has_room = !matches!(change, AccountChange::Mail(_)) || waiting < OLD_ADDRESSES_MAX;
        if !has_room || !context.may_request() || !context.may_open_job() {
            return Err(Rejection::Busy {});
        }
        let mut account = before.clone();
        let part = match change {
            AccountChange::Mail(identifier) => {
                account.mail = identifier;
                AccountPart::Mail
            }
            AccountChange::Phone(identifier) => {
                account.phone = identifier;
                if self
                    .person(user)
                    .is_some_and(|it| it.unconfirmed_phone.is_some())
                {
                    self.person_mut(user).unconfirmed_phone = None;
                }
                AccountPart::Phone
            }
            AccountChange::Login(identifier) => {
                account.login = identifier;
                AccountPart::Login
            }
            AccountChange::Password(hash) => {
                account.password = Some(hash);
                account.sessions.retain(|one| one.id == session_id);
                AccountPart::Password
            }
            AccountChange::AddPasskey(key) => {
                account.passkeys.retain(|existing| existing.id != key.id);
                if account.passkeys.len() >= PASSKEYS_MAX {
                    let rule = format!("add_passkey: at most {PASSKEYS_MAX}; remove one first");
                    return Err(invalid(rule));
                }
                account.passkeys.push(Passkey { since: now, ..key });
                AccountPart::Passkey
            }
            AccountChange::RemovePasskey(id) => {
                account.passkeys.retain(|existing| existing.id != id);
                AccountPart::Passkey
            }
            AccountChange::EnableTotp(totp) => {
                account.totp = Some(totp);
                // This session has just confirmed a code, and the others have not.
                account.sessions.retain_mut(|one| {
                    one.has_second_factor = one.id == session_id;
                    one.has_second_factor
                });
                AccountPart::TotpEnabled
            }
            AccountChange::DisableTotp => {
                account.totp = None;
                AccountPart::TotpDisabled
            }
            AccountChange::RecoveryCodes(hashes) => {
                let rule = "recovery codes need an authenticator app: call start_totp first";
                let totp = account.totp.as_mut().ok_or_else(|| invalid(rule))?;
                totp.recovery_hashes = hashes;
                AccountPart::RecoveryCodes
            }
        };
        if account == before {
            return Ok(());
        }
        for handle in before.handles() {
            if account.handles().all(|remaining| remaining != handle) {
                write(context, (user.0, handle), Release {});
            }
        }
        if account.mail != before.mail {
            let about = context.mint_id();
            self.person_mut(user).former.push((about, before.mail.text));
            let about = Some(about);
            send_now(
                context,
                user,
                Mail {
                    about,
                    ..account_changed_mail(part)
                },
            );
            self.set_verified_address(context, user, account.mail.text.clone());
        }
        self.store_account(user, account);
        emit_changed(context, user, vec![part.as_str().to_owned()]);
        self.notify_of_change(context, user, part);
        Ok(())
    }

    fn set_roles(
        &mut self,
        context: Context,
        (user, by): (UserId, UserId),
        mut account: Account,
        roles: BTreeSet<StaffRole>,
    ) {
        if account.roles != roles {
            // Drop expired sessions: the longer lifetime of an account without roles would revive them.
            account.sessions = account.sessions_at(context.now()).cloned().collect();
            account.roles.clone_from(&roles);
            self.store_account(user, account);
            context.emit(Change::RolesSet(RolesSet { user, roles, by }));
            self.notify_of_change(context, user, AccountPart::Roles);
        }
    }

    pub(super) fn notify_of_change(&mut self, context: Context, user: UserId, part: AccountPart) {
        self.notify(context, user, account_changed_mail(part));
    }

    /// Releases an account's handles and erases its merged user IDs, before the owner is erased.
    pub(super) fn close_account(&self, context: Context, user: UserId) {
        let Some(account) = self.account(user) else {
            return;
        };
        let staff = (!account.roles.is_empty()).then_some(STAFF_ID);
        for handle in account.handles().chain(staff) {
            write(context, (user.0, handle), Release {});
        }
        for merged in &account.moved_in {
            write(context, (user.0, merged.0), Notice::Forget {});
        }
    }
}

fn add_once<T: PartialEq>(all: &mut Vec<T>, one: Option<T>) {
    if let Some(one) = one.filter(|one| !all.contains(one) && all.len() < MERGED_IDS_MAX) {
        all.push(one);
    }
}
