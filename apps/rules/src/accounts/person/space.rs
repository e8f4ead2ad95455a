//! The space of users: applies their commands, delivers their notifications and serves queries.

use std::sync::Arc;

use grid_core::{ApplyContext, CodecError, PartitionMessage, Slot, SlotMap};
use uuid::Uuid;

use super::address::parse_email;
use super::backlog::{Backlog, BacklogSlot};
use super::messages::{
    AccountPart, Addressee, Answer, BacklogStatus, CODE_TRIES, CODE_TTL_MS, CONSENTS_MAX, Change,
    Command, Consent, Consented, EndLinks, GiveConsent, LANGUAGE_BYTES_MAX, Mail, MailKind,
    NAME_BYTES_MAX, Notice, OwnNotifications, PURPOSE_BYTES_MAX, Person, PersonChanged,
    PersonSaved, Query, Rejection, SetPerson,
};
use super::state::{AccessCode, NewMail, StoredUser};
use crate::accounts::gift::GiftDomain;
use crate::accounts::handle::HandleDomain;
use crate::common::named::Named;
use crate::common::slots::{Entities, SlotsView, bytes_in, restore_slot};
use crate::desk::DeskDomain;
use crate::domain::Domain;
use crate::domain::message::Command as _;
use crate::feature_level::LEVEL_TICKET_DELIVERY;
use crate::ids::{Actor, UserId};
use crate::messages::{Context, Task, enqueue_job};
use crate::payments::wallet::WalletDomain;

/// All users of a partition.
#[derive(Debug, Default)]
pub struct PersonDomain {
    pub(super) slots: SlotMap<Entities<UserId, Named<StoredUser>>>,
    pub(super) backlog: Backlog,
}

/// A slot's part is its users, followed by its backlog if it has one.
#[derive(Debug)]
struct PeopleView {
    users: SlotMap<Entities<UserId, Named<StoredUser>>>,
    backlog: SlotMap<BacklogSlot>,
}

impl SlotsView for PeopleView {
    fn slots(&self) -> Vec<Slot> {
        // A slot with a backlog has had users, and so stays in their map.
        self.users.slots()
    }

    fn has(&self, slot: Slot) -> bool {
        self.users.has(slot)
    }

    fn encode_slot(&self, slot: Slot, out: &mut Vec<u8>) -> Result<(), CodecError> {
        self.users.encode_slot(slot, out)?;
        match self.backlog.has(slot) {
            true => self.backlog.encode_slot(slot, out),
            false => Ok(()),
        }
    }
}

/// Whether the feature level supports purchase emails to unconfirmed addresses, and link revocation.
pub(super) fn has_guest_mail(context: &ApplyContext<'_, crate::Change>) -> bool {
    context.feature_level() >= LEVEL_TICKET_DELIVERY
}

pub(super) fn invalid(rule: impl Into<String>) -> Rejection {
    Rejection::Invalid(rule.into())
}

/// Validates and trims a single line of text. An empty text becomes `None`.
pub(super) fn parse_line(
    field: &str,
    text: &str,
    bytes_max: usize,
) -> Result<Option<String>, Rejection> {
    let text = text.trim();
    if text.len() > bytes_max {
        return Err(invalid(format!("{field}: at most {bytes_max} bytes")));
    }
    if text.contains(char::is_control) {
        return Err(invalid(format!("{field}: one line of text")));
    }
    Ok((!text.is_empty()).then(|| text.to_owned()))
}

/// Validates a profile update.
///
/// # Errors
/// `Invalid`, naming the first invalid field.
pub fn check(command: &SetPerson) -> Result<(), Rejection> {
    if let Some(name) = &command.name {
        parse_line("name", name, NAME_BYTES_MAX)?;
    }
    if let Some(text) = &command.language {
        parse_language(text)?;
    }
    match command.mail.as_deref().map(str::trim) {
        None | Some("") => Ok(()),
        Some(text) => parse_mail(text).map(drop),
    }
}

pub(super) fn parse_language(text: &str) -> Result<Option<String>, Rejection> {
    let language = parse_line("language", text, LANGUAGE_BYTES_MAX)?;
    match language.as_deref().is_none_or(is_language) {
        true => Ok(language),
        false => Err(invalid("language: one such as de or pt-BR")),
    }
}

fn parse_mail(text: &str) -> Result<String, Rejection> {
    parse_email(text).ok_or_else(|| invalid("mail: one address, such as ann@example.com"))
}

fn is_language(text: &str) -> bool {
    let mut parts = text.split('-');
    let first = parts.next().unwrap_or_default();
    let is_part = |part: &str| {
        (1..=8).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_alphanumeric())
    };
    (2..=3).contains(&first.len())
        && first.bytes().all(|byte| byte.is_ascii_alphabetic())
        && parts.all(is_part)
}

impl PersonDomain {
    /// Applies a command.
    ///
    /// # Errors
    /// A rejection: nothing was changed, except that a wrong code is counted.
    pub(crate) fn apply(
        &mut self,
        context: Context,
        by: Actor,
        command: Command,
        desks: &mut DeskDomain,
        gifts: &mut GiftDomain,
        wallets: &mut WalletDomain,
    ) -> Result<PersonSaved, Rejection> {
        let old_address = self
            .person(by.user)
            .and_then(StoredUser::link_address)
            .cloned();
        let is_own = command.entity(by.user) == by.user.0;
        let erased = command.erased_user(by.user);
        let done = self.execute(context, by, command, wallets)?;
        if let Some(user) = erased {
            desks.forget(context, user);
            gifts.forget(user);
        }
        let stored = self.person(by.user);
        if is_own
            && erased.is_none()
            && stored.is_some_and(|stored| stored.name.is_some() || stored.link_address().is_some())
        {
            wallets.set_erased(context, by.user, false);
        }
        let has_moved = old_address.is_some()
            && stored.and_then(StoredUser::link_address) != old_address.as_ref();
        // Revoke the links sent to the old address, so that its reader loses access.
        if has_moved && has_guest_mail(context) && stored.is_some_and(|stored| !stored.is_erased())
        {
            self.person_mut(by.user).links_ended += 1;
        }
        Ok(done)
    }

    pub(crate) fn deliver(
        &mut self,
        context: Context,
        message: &PartitionMessage,
        notice: Notice,
        desks: &mut DeskDomain,
        gifts: &mut GiftDomain,
        wallets: &mut WalletDomain,
    ) {
        let user = UserId(message.to);
        match notice {
            Notice::Tell(mail) => self.notify(context, user, mail),
            // This user ID has since got its own account, so it counts as a different person.
            Notice::Forget {} if self.account(user).is_some() => {}
            Notice::Forget {} => {
                self.erase(context, user, UserId(message.from), wallets);
                desks.forget(context, user);
                gifts.forget(user);
            }
        }
    }

    fn execute(
        &mut self,
        context: Context,
        by: Actor,
        command: Command,
        wallets: &mut WalletDomain,
    ) -> Result<PersonSaved, Rejection> {
        match command {
            Command::Set(command) => self.set(context, by.user, command),
            Command::Confirm(command) => self.confirm(context, by.user, &command.code),
            Command::AskAccessCode {} => self.send_access_code(context, by.user),
            Command::ShowAccessCode(shown) => self.check_access_code(context, by.user, &shown.code),
            Command::EndLinks(EndLinks { user }) if user != by.user && !by.is_manager => {
                Err(Rejection::Forbidden {})
            }
            Command::EndLinks(EndLinks { user }) => {
                self.person_mut(user).links_ended += 1;
                Ok(PersonSaved::default())
            }
            Command::Consent(command) => self.consent(context, by.user, command),
            Command::Forget(command) => self.forget(context, by, command.user, wallets),
            Command::Account(command) => self.apply_to_account(context, by.user, command),
            Command::ReadNews(read) => Ok(self.mark_notifications_read(by.user, read.up_to)),
            Command::SetPush(set) => Ok(self.set_push(context, by.user, set)),
            Command::Mute(command) if command.user != by.user => Err(Rejection::Forbidden {}),
            Command::Mute(command) => {
                if self.person(command.user).is_some() {
                    let stored = self.person_mut(command.user);
                    match command.is_of_push {
                        true => stored.muted_push.insert(command.subject),
                        false => stored.muted.insert(command.subject),
                    };
                    emit_changed(context, command.user, vec!["muted".to_owned()]);
                }
                Ok(PersonSaved::default())
            }
        }
    }

    fn set(
        &mut self,
        context: Context,
        user: UserId,
        command: SetPerson,
    ) -> Result<PersonSaved, Rejection> {
        let mut stored = self.person(user).cloned().unwrap_or_default();
        let before = stored.clone();
        if let Some(name) = &command.name {
            stored.name = parse_line("name", name, NAME_BYTES_MAX)?;
        }
        if let Some(language) = &command.language {
            stored.language = parse_language(language)?;
        }
        if let Some(muted) = command.muted {
            stored.muted = muted;
        }
        if let Some(muted) = command.muted_push {
            stored.muted_push = muted;
        }
        if stored.name != before.name {
            stored.name_parts = None;
        }
        if stored.name.is_none() {
            stored.ticket_names.clear();
        }
        let is_renamed =
            stored.account.is_some() && before.name.is_some() && stored.name != before.name;
        let mut needs_code = false;
        let mut to_resend = Vec::new();
        match command.mail.as_deref().map(str::trim) {
            None => {}
            Some(text) if stored.account.is_some() => {
                let lower = |mail: &String| mail.to_lowercase();
                if parse_email(text).as_ref().map(lower) != stored.mail.as_ref().map(lower) {
                    return Err(invalid(
                        "mail: that of an account is changed by change_account",
                    ));
                }
            }
            Some("") => {
                stored.mail = None;
                stored.new_mail = None;
            }
            Some(text) => {
                let mail = parse_mail(text)?;
                if command.is_proven == Some(true) || stored.mail.as_ref() == Some(&mail) {
                    stored.mail = Some(mail);
                    let waiting = stored.new_mail.take().map(|new| new.waiting);
                    self.store(user, stored.clone());
                    for mail in waiting.into_iter().flatten() {
                        self.send_mail(context, user, mail);
                    }
                } else {
                    needs_code = true;
                    to_resend = self.send_confirmation_code(context, user, &mut stored, mail)?;
                }
            }
        }
        let has_address = command.mail.is_some_and(|mail| !mail.trim().is_empty());
        if has_address && has_guest_mail(context) {
            stored.mail_since = Some(context.now());
            stored.mail_unknown = false;
        }
        let fields = [
            ("name", stored.name != before.name),
            ("mail", stored.mail != before.mail),
            ("language", stored.language != before.language),
            (
                "muted",
                stored.muted != before.muted || stored.muted_push != before.muted_push,
            ),
        ];
        let fields: Vec<String> = fields
            .into_iter()
            .filter(|(_, is_changed)| *is_changed)
            .map(|(field, _)| field.to_owned())
            .collect();
        self.store(user, stored);
        if !fields.is_empty() {
            emit_changed(context, user, fields);
        }
        for mail in to_resend {
            self.send_mail(context, user, mail);
        }
        if is_renamed {
            self.notify_of_change(context, user, AccountPart::Name);
        }
        Ok(PersonSaved { needs_code })
    }

    /// Sends a six-digit confirmation code to a new address. Returns the emails that went to the previous unconfirmed address
    /// and must be resent.
    fn send_confirmation_code(
        &mut self,
        context: Context,
        user: UserId,
        stored: &mut StoredUser,
        mail: String,
    ) -> Result<Vec<Mail>, Rejection> {
        if !context.may_open_job() {
            return Err(Rejection::Busy {});
        }
        let now = context.now();
        if !stored.try_count_code(now) {
            return Err(Rejection::TooManyCodes {});
        }
        let before = stored.new_mail.take();
        let is_same = |before: &NewMail| before.mail == mail && !stored.mail_unknown;
        let is_same = before.as_ref().is_some_and(is_same);
        let (waiting, sent) = before
            .map(|before| (before.waiting, before.sent))
            .unwrap_or_default();
        let (sent, to_resend) = match is_same {
            true => (sent, Vec::new()),
            false => (Vec::new(), sent),
        };
        stored.new_mail = Some(NewMail {
            mail,
            code: random_code(context),
            until: now + CODE_TTL_MS,
            tries_left: CODE_TRIES,
            waiting,
            sent,
        });
        send_now(context, user, Mail::of(MailKind::Code));
        Ok(to_resend)
    }

    /// Sends a code with which the visitor from an email link proves that they own the address.
    fn send_access_code(
        &mut self,
        context: Context,
        user: UserId,
    ) -> Result<PersonSaved, Rejection> {
        // An account is accessible only through its own login methods.
        let stored = self
            .person(user)
            .filter(|stored| stored.address().is_some() && stored.account.is_none());
        let mut stored = stored.cloned().ok_or(Rejection::NoAddress {})?;
        if !context.may_open_job() {
            return Err(Rejection::Busy {});
        }
        if !stored.try_count_code(context.now()) {
            return Err(Rejection::TooManyCodes {});
        }
        stored.access = Some(AccessCode {
            code: random_code(context),
            until: context.now() + CODE_TTL_MS,
            tries_left: CODE_TRIES,
        });
        self.store(user, stored);
        send_now(context, user, Mail::of(MailKind::AccessCode));
        Ok(PersonSaved { needs_code: true })
    }

    /// Checks the code from [`Self::send_access_code`]. A correct code proves ownership of the address, so it also confirms
    /// it.
    fn check_access_code(
        &mut self,
        context: Context,
        user: UserId,
        code: &str,
    ) -> Result<PersonSaved, Rejection> {
        let now = context.now();
        let pending = self.person(user).and_then(|stored| stored.access.as_ref());
        let is_valid = |access: &&AccessCode| now < access.until && access.tries_left > 0;
        let request = pending.filter(is_valid).ok_or(Rejection::WrongCode {})?;
        if request.code != digits(code) {
            if let Some(access) = &mut self.person_mut(user).access {
                access.tries_left -= 1;
            }
            return Err(Rejection::WrongCode {});
        }
        let stored = self.person_mut(user);
        stored.access = None;
        let new = stored.new_mail.take_if(|_| stored.mail.is_none());
        if let Some(new) = new {
            self.confirm_address(context, user, new);
        }
        Ok(PersonSaved::default())
    }

    /// Makes a new address the confirmed one, and sends the emails that waited for it.
    fn confirm_address(&mut self, context: Context, user: UserId, new: NewMail) {
        self.person_mut(user).mail = Some(new.mail);
        emit_changed(context, user, vec!["mail".to_owned()]);
        for mail in new.waiting {
            self.send_mail(context, user, mail);
        }
    }

    fn confirm(
        &mut self,
        context: Context,
        user: UserId,
        code: &str,
    ) -> Result<PersonSaved, Rejection> {
        let now = context.now();
        let awaits_confirmation =
            |stored: &&StoredUser| stored.new_mail.as_ref().is_some_and(|new| now < new.until);
        if self.person(user).filter(awaits_confirmation).is_none() {
            return Err(Rejection::WrongCode {});
        }
        let stored = self.person_mut(user);
        let Some(mut new) = stored.new_mail.take() else {
            return Err(Rejection::WrongCode {});
        };
        if new.code != digits(code) {
            new.tries_left = new.tries_left.saturating_sub(1);
            if new.tries_left == 0 {
                // Expire the code but keep the address, so that a new code can be sent.
                new.until = now;
            }
            stored.new_mail = Some(new);
            return Err(Rejection::WrongCode {});
        }
        self.confirm_address(context, user, new);
        Ok(PersonSaved::default())
    }

    fn consent(
        &mut self,
        context: Context,
        user: UserId,
        GiveConsent { purpose, is_given }: GiveConsent,
    ) -> Result<PersonSaved, Rejection> {
        let is_plain =
            |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_';
        if purpose.is_empty() || purpose.len() > PURPOSE_BYTES_MAX || !purpose.bytes().all(is_plain)
        {
            return Err(invalid(format!(
                "purpose: at most {PURPOSE_BYTES_MAX} small letters, digits and underscores"
            )));
        }
        let at = context.now().into();
        let consents = self.person(user).map(|stored| stored.consents.clone());
        let mut consents = consents.unwrap_or_default();
        let index = consents.iter().position(|known| known.purpose == purpose);
        if index.is_some_and(|index| consents[index].is_given == is_given) {
            return Ok(PersonSaved::default());
        }
        if index.is_none() && consents.len() >= CONSENTS_MAX {
            return Err(invalid(format!("purpose: at most {CONSENTS_MAX} of them")));
        }
        let consent = Consent {
            purpose,
            is_given,
            at,
            version: None,
        };
        match index {
            Some(index) => consents[index] = consent.clone(),
            None => consents.push(consent.clone()),
        }
        self.person_mut(user).consents = consents;
        context.emit(Change::Consented(Consented { user, consent }));
        Ok(PersonSaved::default())
    }

    pub(super) fn person(&self, user: UserId) -> Option<&StoredUser> {
        let slot = self.slots.get(Slot::of(user.0))?;
        slot.get(&user).map(|stored| &stored.0)
    }

    /// Creates the user if missing.
    pub(super) fn person_mut(&mut self, user: UserId) -> &mut StoredUser {
        let slot = self.slots.get_mut(Slot::of(user.0));
        &mut Arc::make_mut(slot.entry(user).or_default()).0
    }

    pub(super) fn store(&mut self, user: UserId, stored: StoredUser) {
        *self.person_mut(user) = stored;
    }

    #[must_use]
    pub(crate) fn query(
        &self,
        query: &Query,
        handles: &HandleDomain,
        gifts: &GiftDomain,
    ) -> Answer {
        match query {
            Query::Person { user, by } if *user != by.user && !by.is_manager => {
                Answer::Forbidden {}
            }
            Query::Person { user, .. } => Answer::Person(self.shown(*user)),
            Query::Addressee { user, kind, about } => Answer::Addressee(match (kind, about) {
                (MailKind::LoginCode | MailKind::PhoneCode, _) => handles.addressee(user.0),
                (MailKind::GiftOffered, Some(gift_id)) => gifts.addressee(*user, *gift_id),
                _ => self.addressee(*user, *kind, *about),
            }),
            Query::Account { user } => Answer::Account(self.account(*user).cloned().map(Box::new)),
            Query::News { user } => {
                let all = self
                    .person(*user)
                    .into_iter()
                    .flat_map(|stored| &stored.news);
                let news = all.rev().cloned().collect();
                Answer::News(OwnNotifications { news })
            }
            Query::Browser { user, browser } => Answer::Browser(self.browser(*user, *browser)),
            Query::Names { among, text } => Answer::Names(self.names(among, text)),
            Query::Payer { user } => Answer::Addressee(self.payer(*user)),
            Query::LinksEnded { user } => {
                let stored = self.person(*user);
                Answer::LinksEnded(stored.map_or(0, |stored| stored.links_ended))
            }
        }
    }

    /// A user's profile; empty for an unknown user.
    #[must_use]
    pub fn shown(&self, user: UserId) -> Person {
        self.person(user)
            .map(StoredUser::profile)
            .unwrap_or_default()
    }

    /// The notifications that wait for room in the outbox.
    #[must_use]
    pub fn backlog(&self) -> BacklogStatus {
        self.backlog.status()
    }

    fn payer(&self, user: UserId) -> Option<Addressee> {
        let stored = self.person(user)?;
        Some(Addressee {
            name: None,
            mail: stored.address()?.clone(),
            language: None,
            code: None,
            is_unproven: stored.mail.is_none(),
        })
    }
}

impl Domain for PersonDomain {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(PeopleView {
            users: self.slots.clone(),
            backlog: self.backlog.slots.clone(),
        })
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        match restore_slot(&mut self.slots, slot, bytes)? {
            [] => Ok(&[]),
            rest => self.backlog.restore_slot(slot, rest),
        }
    }

    fn bytes_of(&self, slot: Slot, entity: Uuid) -> u64 {
        bytes_in(self.slots.get(slot), &UserId(entity))
    }
}

pub(super) fn emit_changed(context: Context, user: UserId, fields: Vec<String>) {
    context.emit(Change::Changed(PersonChanged { user, fields }));
}

fn random_code(context: Context) -> String {
    format!("{:06}", context.draw() % 1_000_000)
}

/// Removes whitespace from a typed code.
fn digits(code: &str) -> String {
    code.chars().filter(|c| !c.is_whitespace()).collect()
}

/// Enqueues an email that bypasses the backlog. The caller has checked that the outbox has room.
pub(super) fn send_now(context: Context, user: UserId, mail: Mail) {
    enqueue_job(context, user.0, &Task::Mail(mail));
}
