//! The space of people: what they order, what they are told, and who asks for it.

use std::sync::Arc;

use grid_core::courier::errands::Errand;
use grid_core::{ApplyContext, CodecError, Slot, SlotMap};

use super::address::read_address;
use super::messages::{
    Addressee, Answer, CODE_MS, CODE_TRIES, CONSENTS_MAX, Command, Consent, Consented, EndLinks,
    Fact, ForgetPerson, GiveConsent, LANGUAGE_BYTES_MAX, Mail, MailKind, MailOutcome, Mailed,
    NAME_BYTES_MAX, PURPOSE_BYTES_MAX, Person, PersonChanged, PersonForgotten, PersonSaved,
    Question, Refusal, SetPerson, UNPROVEN_MAILS_MAX,
};
use super::state::{AccessCode, Kept, NewMail};
use crate::desk::DeskSpace;
use crate::domain::Domain;
use crate::ids::{Actor, EventId, UserId};
use crate::messages::{Change, Context, Task, entrust};
use crate::moment::Moment;
use crate::named::Named;
use crate::rules::RULES_TICKETS;
use crate::slots::{Entities, SlotsView, restore_slot};

/// Changes of events that are remembered, so that nobody is told twice who bought twice.
const TOLD_MAX: usize = 16;
/// Mails that wait for an address to be confirmed.
const WAITING_MAX: usize = 16;

/// All people of a partition.
#[derive(Debug, Default)]
pub struct PersonSpace {
    slots: SlotMap<Entities<UserId, Named<Kept>>>,
}

/// Whether mails about what was bought wait for nobody's code yet, and their links can be taken back.
fn reaches_buyers(context: &ApplyContext<'_, Change>) -> bool {
    context.rules() >= RULES_TICKETS
}

fn invalid(rule: impl Into<String>) -> Refusal {
    Refusal::Invalid(rule.into())
}

/// Text of one line, without spaces around it.
fn line(field: &str, text: &str, bytes_max: usize) -> Result<Option<String>, Refusal> {
    let text = text.trim();
    if text.len() > bytes_max {
        return Err(invalid(format!("{field}: at most {bytes_max} bytes")));
    }
    if text.contains(char::is_control) {
        return Err(invalid(format!("{field}: one line of text")));
    }
    Ok((!text.is_empty()).then(|| text.to_owned()))
}

/// Whether what somebody says of themselves can be kept.
///
/// # Errors
/// What is wrong with it.
pub fn check(command: &SetPerson) -> Result<(), Refusal> {
    if let Some(name) = &command.name {
        line("name", name, NAME_BYTES_MAX)?;
    }
    if let Some(text) = &command.language {
        read_language(text)?;
    }
    match command.mail.as_deref().map(str::trim) {
        None | Some("") => Ok(()),
        Some(text) => read_mail(text).map(drop),
    }
}

fn read_language(text: &str) -> Result<Option<String>, Refusal> {
    let language = line("language", text, LANGUAGE_BYTES_MAX)?;
    match language.as_deref().is_none_or(is_language) {
        true => Ok(language),
        false => Err(invalid("language: one such as de or pt-BR")),
    }
}

fn read_mail(text: &str) -> Result<String, Refusal> {
    read_address(text).ok_or_else(|| invalid("mail: one address, such as ann@example.com"))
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

impl PersonSpace {
    /// Carries out an order.
    ///
    /// # Errors
    /// A refusal: nothing was done.
    pub(crate) fn apply(
        &mut self,
        context: Context,
        by: Actor,
        command: Command,
        desks: &mut DeskSpace,
    ) -> Result<PersonSaved, Refusal> {
        let reached = self.person(by.user).and_then(Kept::reached).cloned();
        let forgotten = command.forgets(by.user);
        let done = self.carry_out(context, by, command)?;
        if let Some(user) = forgotten {
            desks.forget(context, user);
        }
        let kept = self.person(by.user);
        let is_elsewhere = reached.is_some() && kept.and_then(Kept::reached) != reached.as_ref();
        // Whoever reads at the old address shall not come in by what it was sent.
        if is_elsewhere && reaches_buyers(context) && kept.is_some_and(|kept| !kept.is_forgotten())
        {
            self.person_mut(by.user).links_ended += 1;
        }
        Ok(done)
    }

    fn carry_out(
        &mut self,
        context: Context,
        by: Actor,
        command: Command,
    ) -> Result<PersonSaved, Refusal> {
        match command {
            Command::Set(command) => self.set(context, by.user, command),
            Command::Confirm(command) => self.confirm(context, by.user, &command.code),
            Command::AskAccessCode {} => self.send_access_code(context, by.user),
            Command::ShowAccessCode(shown) => self.let_further(context, by.user, &shown.code),
            Command::EndLinks(EndLinks { user }) if user != by.user && !by.is_manager => {
                Err(Refusal::Forbidden {})
            }
            Command::EndLinks(EndLinks { user }) => {
                self.person_mut(user).links_ended += 1;
                Ok(PersonSaved::default())
            }
            Command::Consent(command) => self.consent(context, by.user, command),
            Command::Forget(ForgetPerson { user }) => self.forget(context, by, user),
            Command::Mute(command) if command.user != by.user => Err(Refusal::Forbidden {}),
            Command::Mute(command) => {
                if self.person(command.user).is_some() {
                    self.person_mut(command.user).muted.insert(command.subject);
                    changed(context, command.user, vec!["muted".to_owned()]);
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
    ) -> Result<PersonSaved, Refusal> {
        let mut kept = self.person(user).cloned().unwrap_or_default();
        let before = kept.clone();
        if let Some(name) = &command.name {
            kept.name = line("name", name, NAME_BYTES_MAX)?;
        }
        if let Some(language) = &command.language {
            kept.language = read_language(language)?;
        }
        if let Some(muted) = command.muted {
            kept.muted = muted;
        }
        let mut needs_code = false;
        let mut again = Vec::new();
        match command.mail.as_deref().map(str::trim) {
            None => {}
            Some("") => {
                kept.mail = None;
                kept.new_mail = None;
            }
            Some(text) => {
                let mail = read_mail(text)?;
                if command.is_proven == Some(true) || kept.mail.as_ref() == Some(&mail) {
                    kept.mail = Some(mail);
                    let waiting = kept.new_mail.take().map(|new| new.waiting);
                    self.keep(user, kept.clone());
                    for mail in waiting.into_iter().flatten() {
                        self.tell(context, user, mail);
                    }
                } else {
                    needs_code = true;
                    again = self.ask_for_code(context, user, &mut kept, mail)?;
                }
            }
        }
        let is_typed = command.mail.is_some_and(|mail| !mail.trim().is_empty());
        if is_typed && reaches_buyers(context) {
            kept.mail_since = Some(context.now());
            kept.mail_unknown = false;
        }
        let fields = [
            ("name", kept.name != before.name),
            ("mail", kept.mail != before.mail),
            ("language", kept.language != before.language),
            ("muted", kept.muted != before.muted),
        ];
        let fields: Vec<String> = fields
            .into_iter()
            .filter(|(_, is_other)| *is_other)
            .map(|(field, _)| field.to_owned())
            .collect();
        self.keep(user, kept);
        if !fields.is_empty() {
            changed(context, user, fields);
        }
        for mail in again {
            self.tell(context, user, mail);
        }
        Ok(PersonSaved { needs_code })
    }

    /// Has a new address proven: whoever reads there gets six digits. Returns what went to the one before, and belongs there.
    fn ask_for_code(
        &mut self,
        context: Context,
        user: UserId,
        kept: &mut Kept,
        mail: String,
    ) -> Result<Vec<Mail>, Refusal> {
        if !context.may_open_errand() {
            return Err(Refusal::Busy {});
        }
        let now = context.now();
        if !kept.may_send_code(now) {
            return Err(Refusal::TooManyCodes {});
        }
        let before = kept.new_mail.take();
        let is_same = |before: &NewMail| before.mail == mail && !kept.mail_unknown;
        let is_same = before.as_ref().is_some_and(is_same);
        let (waiting, sent) = before
            .map(|before| (before.waiting, before.sent))
            .unwrap_or_default();
        let (sent, again) = match is_same {
            true => (sent, Vec::new()),
            false => (Vec::new(), sent),
        };
        kept.new_mail = Some(NewMail {
            mail,
            code: draw_code(context),
            until: now + CODE_MS,
            tries_left: CODE_TRIES,
            waiting,
            sent,
        });
        send(context, user, code_mail(MailKind::Code));
        Ok(again)
    }

    /// Has whoever came by a link show that the mails are theirs.
    fn send_access_code(&mut self, context: Context, user: UserId) -> Result<PersonSaved, Refusal> {
        let kept = self.person(user).filter(|kept| kept.address().is_some());
        let mut kept = kept.cloned().ok_or(Refusal::NoAddress {})?;
        if !context.may_open_errand() {
            return Err(Refusal::Busy {});
        }
        if !kept.may_send_code(context.now()) {
            return Err(Refusal::TooManyCodes {});
        }
        kept.access = Some(AccessCode {
            code: draw_code(context),
            until: context.now() + CODE_MS,
            tries_left: CODE_TRIES,
        });
        self.keep(user, kept);
        send(context, user, code_mail(MailKind::AccessCode));
        Ok(PersonSaved { needs_code: true })
    }

    /// Looks at the code that [`Self::send_access_code`] has sent. Who has it reads the address, so that counts from then on.
    fn let_further(
        &mut self,
        context: Context,
        user: UserId,
        code: &str,
    ) -> Result<PersonSaved, Refusal> {
        let now = context.now();
        let kept = self.person(user).and_then(|kept| kept.access.as_ref());
        let is_good = |access: &&AccessCode| now < access.until && access.tries_left > 0;
        let asked = kept.filter(is_good).ok_or(Refusal::WrongCode {})?;
        if asked.code != digits(code) {
            if let Some(access) = &mut self.person_mut(user).access {
                access.tries_left -= 1;
            }
            return Err(Refusal::WrongCode {});
        }
        let kept = self.person_mut(user);
        kept.access = None;
        let new = kept.new_mail.take_if(|_| kept.mail.is_none());
        if let Some(new) = new {
            self.count_mail(context, user, new);
        }
        Ok(PersonSaved::default())
    }

    /// Has a new address count from here on.
    fn count_mail(&mut self, context: Context, user: UserId, new: NewMail) {
        self.person_mut(user).mail = Some(new.mail);
        changed(context, user, vec!["mail".to_owned()]);
        for mail in new.waiting {
            self.tell(context, user, mail);
        }
    }

    fn confirm(
        &mut self,
        context: Context,
        user: UserId,
        code: &str,
    ) -> Result<PersonSaved, Refusal> {
        let now = context.now();
        let is_asked = |kept: &&Kept| kept.new_mail.as_ref().is_some_and(|new| now < new.until);
        if self.person(user).filter(is_asked).is_none() {
            return Err(Refusal::WrongCode {});
        }
        let kept = self.person_mut(user);
        let Some(mut new) = kept.new_mail.take() else {
            return Err(Refusal::WrongCode {});
        };
        if new.code != digits(code) {
            new.tries_left = new.tries_left.saturating_sub(1);
            if new.tries_left == 0 {
                // The address stays, for a new code.
                new.until = now;
            }
            kept.new_mail = Some(new);
            return Err(Refusal::WrongCode {});
        }
        self.count_mail(context, user, new);
        Ok(PersonSaved::default())
    }

    fn consent(
        &mut self,
        context: Context,
        user: UserId,
        GiveConsent { purpose, is_given }: GiveConsent,
    ) -> Result<PersonSaved, Refusal> {
        let is_plain =
            |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_';
        if purpose.is_empty() || purpose.len() > PURPOSE_BYTES_MAX || !purpose.bytes().all(is_plain)
        {
            return Err(invalid(format!(
                "purpose: at most {PURPOSE_BYTES_MAX} small letters, digits and underscores"
            )));
        }
        let at = context.now().into();
        let consents = self.person(user).map(|kept| kept.consents.clone());
        let mut consents = consents.unwrap_or_default();
        let place = consents.iter().position(|known| known.purpose == purpose);
        if place.is_some_and(|place| consents[place].is_given == is_given) {
            return Ok(PersonSaved::default());
        }
        if place.is_none() && consents.len() >= CONSENTS_MAX {
            return Err(invalid(format!("purpose: at most {CONSENTS_MAX} of them")));
        }
        let consent = Consent {
            purpose,
            is_given,
            at,
        };
        match place {
            Some(place) => consents[place] = consent.clone(),
            None => consents.push(consent.clone()),
        }
        self.person_mut(user).consents = consents;
        context.emit(Fact::Consented(Consented { user, consent }));
        Ok(PersonSaved::default())
    }

    fn forget(
        &mut self,
        context: Context,
        by: Actor,
        user: Option<UserId>,
    ) -> Result<PersonSaved, Refusal> {
        let user = user.unwrap_or(by.user);
        if user != by.user && !by.is_manager {
            return Err(Refusal::Forbidden {});
        }
        let leaves_trace = reaches_buyers(context);
        let kept = self.person(user);
        if let Some(kept) = kept.filter(|kept| !leaves_trace || !kept.is_forgotten()) {
            // Else whoever is forgotten could have codes sent without end, and come in by old links.
            let left = leaves_trace.then(|| kept.forgotten());
            let slot = self.slots.get_mut(Slot::of(user.0));
            slot.remove(&user);
            if let Some(left) = left {
                self.keep(user, left);
            }
            let forgotten = PersonForgotten { user, by: by.user };
            context.emit(Fact::Forgotten(forgotten));
        }
        Ok(PersonSaved::default())
    }

    /// Has a person told something by mail, if they can be, and want to.
    pub(crate) fn tell(&mut self, context: Context, user: UserId, mail: Mail) {
        let Some(kept) = self.person(user) else {
            return;
        };
        let is_muted = |subject| kept.muted.contains(&subject);
        if mail.kind.subject().is_some_and(is_muted) {
            return;
        }
        let may_send = context.may_open_minor_errand();
        let (may_reach, is_unknown) = (reaches_buyers(context), kept.mail_unknown);
        if kept.mail.is_some() {
            // What cannot be sent now is left out: the same stands on their page.
            if may_send && !is_unknown {
                send(context, user, mail);
            }
            return;
        }
        let Some(new) = &kept.new_mail else {
            return;
        };
        let goes_at_once = may_reach
            && may_send
            && mail.kind.follows_purchase()
            && new.sent.len() < UNPROVEN_MAILS_MAX;
        if !goes_at_once && new.waiting.len() >= WAITING_MAX {
            return;
        }
        let Some(new) = &mut self.person_mut(user).new_mail else {
            return;
        };
        if !goes_at_once {
            new.waiting.push(mail);
            return;
        }
        new.sent.push(mail.clone());
        if !is_unknown {
            send(context, user, mail);
        }
    }

    /// The same of what happened to an event: once, however often they have bought.
    pub(crate) fn tell_of_event(
        &mut self,
        context: Context,
        user: UserId,
        (event_id, at): (EventId, Moment),
        kind: MailKind,
    ) {
        let is_told = |kept: &Kept| kept.told.contains(&(event_id, at));
        if self.person(user).is_none_or(is_told) {
            return;
        }
        let kept = self.person_mut(user);
        if kept.told.len() >= TOLD_MAX {
            kept.told.pop_front();
        }
        kept.told.push_back((event_id, at));
        let mail = Mail {
            kind,
            event_id: Some(event_id),
            order_id: None,
            seats: Vec::new(),
            money: None,
        };
        self.tell(context, user, mail);
    }

    /// Notes what became of a mail.
    pub(crate) fn finish_mail(
        &mut self,
        context: Context,
        errand: &Errand,
        mail: &Mail,
        outcome: Option<&MailOutcome>,
    ) {
        let user = UserId(errand.entity);
        let outcome = match outcome {
            Some(MailOutcome::Unknown) if !reaches_buyers(context) => MailOutcome::Refused,
            outcome => *outcome.unwrap_or(&MailOutcome::Refused),
        };
        let is_of_address = |kept: &Kept| kept.mail_since.is_none_or(|since| since <= errand.at);
        if outcome == MailOutcome::Unknown && self.person(user).is_some_and(is_of_address) {
            self.person_mut(user).mail_unknown = true;
        }
        let mailed = Mailed {
            user,
            kind: mail.kind,
            event_id: mail.event_id,
            order_id: mail.order_id,
            outcome,
        };
        context.emit(Fact::Mailed(mailed));
    }

    fn person(&self, user: UserId) -> Option<&Kept> {
        let slot = self.slots.get(Slot::of(user.0))?;
        slot.get(&user).map(|kept| &kept.0)
    }

    /// A person for writing, made if need be.
    fn person_mut(&mut self, user: UserId) -> &mut Kept {
        let slot = self.slots.get_mut(Slot::of(user.0));
        &mut Arc::make_mut(slot.entry(user).or_default()).0
    }

    fn keep(&mut self, user: UserId, kept: Kept) {
        *self.person_mut(user) = kept;
    }

    /// Answers a question.
    #[must_use]
    pub(crate) fn query(&self, question: &Question) -> Answer {
        match question {
            Question::Person { user, by } if *user != by.user && !by.is_manager => {
                Answer::Forbidden {}
            }
            Question::Person { user, .. } => {
                let shown = self.person(*user).map(Kept::shown);
                Answer::Person(shown.unwrap_or_default())
            }
            Question::Addressee { user, kind } => Answer::Addressee(self.addressee(*user, *kind)),
            Question::Payer { user } => Answer::Addressee(self.payer(*user)),
            Question::LinksEnded { user } => {
                let kept = self.person(*user);
                Answer::LinksEnded(kept.map_or(0, |kept| kept.links_ended))
            }
        }
    }

    /// What a person has said of themselves.
    #[must_use]
    pub fn shown(&self, user: UserId) -> Person {
        self.person(user).map(Kept::shown).unwrap_or_default()
    }

    fn addressee(&self, user: UserId, kind: MailKind) -> Option<Addressee> {
        let kept = self.person(user)?;
        let (mail, code) = match kind {
            MailKind::Code => {
                let new = kept.new_mail.as_ref()?;
                (&new.mail, Some(new.code.clone()))
            }
            MailKind::AccessCode => {
                let access = kept.access.as_ref()?;
                (kept.address()?, Some(access.code.clone()))
            }
            _ if kind.follows_purchase() => (kept.address()?, None),
            _ => (kept.mail.as_ref()?, None),
        };
        Some(Addressee {
            name: kept.name.clone(),
            mail: mail.clone(),
            language: kept.language.clone(),
            code,
            is_unproven: kept.mail.as_ref() != Some(mail),
        })
    }

    fn payer(&self, user: UserId) -> Option<Addressee> {
        let kept = self.person(user)?;
        Some(Addressee {
            name: None,
            mail: kept.address()?.clone(),
            language: None,
            code: None,
            is_unproven: kept.mail.is_none(),
        })
    }
}

impl Domain for PersonSpace {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        restore_slot(&mut self.slots, slot, bytes)
    }
}

fn changed(context: Context, user: UserId, fields: Vec<String>) {
    context.emit(Fact::Changed(PersonChanged { user, fields }));
}

fn code_mail(kind: MailKind) -> Mail {
    Mail {
        kind,
        event_id: None,
        order_id: None,
        seats: Vec::new(),
        money: None,
    }
}

fn draw_code(context: Context) -> String {
    format!("{:06}", context.draw() % 1_000_000)
}

/// A code as somebody types it, without spaces.
fn digits(code: &str) -> String {
    code.chars().filter(|c| !c.is_whitespace()).collect()
}

/// Has a mail written and sent.
fn send(context: Context, user: UserId, mail: Mail) {
    entrust(context, user.0, &Task::Mail(mail));
}
