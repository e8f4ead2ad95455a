//! Notifies users in the app, by email and by push, subject to their preferences and a rate limit.

use grid_core::relay::outbox::OutboxJob;
use uuid::Uuid;

use super::messages::{
    Addressee, BuyerName, Change, Mail, MailKind, MailOutcome, Mailed, Notification,
    NotificationAdded, PersonSaved, Push, SetPush, Subscription, TicketName, UNCONFIRMED_MAILS_MAX,
};
use super::space::{PersonDomain, has_guest_mail};
use super::state::{Browser, StoredUser};
use crate::feature_level::{
    LEVEL_ACCOUNTS, LEVEL_CONSIGNMENT, LEVEL_REPAIRS, LEVEL_SALE_ARCHIVING,
};
use crate::ids::{EventId, UserId};
use crate::messages::{Context, Task, encode_body, enqueue_job};
use crate::moment::Moment;

/// Event changes remembered per user, so that a buyer with two orders is notified once.
const NOTIFIED_MAX: usize = 16;
/// Maximum emails that wait for an address to be confirmed.
const WAITING_MAX: usize = 16;
/// Notifications kept per user; the oldest is dropped.
const NOTIFICATIONS_MAX: usize = 50;
/// Transient notifications sent by email or push per hour. Further ones appear only in the app.
const TRANSIENT_PER_HOUR_MAX: usize = 6;
/// The lots per hour whose first outbid notification is sent regardless of that limit.
const OUTBID_LOTS_AN_HOUR_MAX: usize = 100;
const HOUR_MS: u64 = 3_600_000;
/// Push subscriptions per user; the oldest is dropped.
const BROWSERS_MAX: usize = 8;
/// Orders whose ticket name is kept. Tickets of older orders show the current name.
const TICKET_NAMES_MAX: usize = 100;

fn is_binding(context: Context, mail: &Mail) -> bool {
    mail.kind.states_obligation() && context.feature_level() >= LEVEL_CONSIGNMENT
}

/// Below feature level 26, a notification that finds no room in the outbox is dropped without a record.
fn has_backlog(context: Context) -> bool {
    context.feature_level() >= LEVEL_REPAIRS
}

fn record_outcome(context: Context, user: UserId, mail: &Mail, outcome: MailOutcome) {
    context.emit(Change::Mailed(Mailed {
        user,
        kind: mail.kind,
        event_id: mail.event_id,
        order_id: mail.order_id,
        outcome,
    }));
}

impl PersonDomain {
    /// Drops the names on a user's tickets for an event that was archived. Those tickets can no longer be printed.
    pub(crate) fn drop_ticket_names(&mut self, context: Context, user: UserId, event_id: EventId) {
        if context.feature_level() >= LEVEL_SALE_ARCHIVING && self.person(user).is_some() {
            let names = &mut self.person_mut(user).ticket_names;
            names.retain(|name| name.event_id != event_id);
            names.shrink_to_fit();
        }
    }

    /// Notifies a user on every channel that they have not muted.
    pub(crate) fn notify(&mut self, context: Context, user: UserId, mail: Mail) {
        if self.person(user).is_none() {
            return;
        }
        if context.feature_level() >= LEVEL_ACCOUNTS {
            let stored = self.person_mut(user);
            stored.record_ticket_name(&mail);
            if let Some(notification) = stored.add_notification(context.now().into(), &mail) {
                context.emit(Change::NotificationAdded(NotificationAdded {
                    user,
                    news: notification,
                }));
            }
            if mail.kind.is_transient()
                && !is_binding(context, &mail)
                && !stored.admit_transient(context, &mail)
            {
                return;
            }
            for browser in stored.browsers_for(&mail) {
                if has_backlog(context) || context.may_open_minor_job() {
                    let says = mail.clone();
                    self.enqueue(
                        context,
                        user,
                        mail.kind,
                        &Task::Push(Push { browser, says }),
                    );
                }
            }
        }
        self.send_mail(context, user, mail);
    }

    /// Returns `false` if the outbox and the backlog are both full.
    fn enqueue(&mut self, context: Context, user: UserId, kind: MailKind, task: &Task) -> bool {
        if !has_backlog(context) {
            enqueue_job(context, user.0, task);
            return true;
        }
        self.backlog
            .send(context, user, kind.priority(), encode_body(task))
    }

    fn enqueue_mail(&mut self, context: Context, user: UserId, mail: &Mail) {
        if !self.enqueue(context, user, mail.kind, &Task::Mail(mail.clone())) {
            record_outcome(context, user, mail, MailOutcome::Dropped);
        }
    }

    /// Called whenever an outbox job has ended.
    pub(crate) fn release_notifications(&mut self, context: Context) {
        self.backlog.release(context);
    }

    /// Emails a user, if they have an address and have not muted the topic.
    pub(super) fn send_mail(&mut self, context: Context, user: UserId, mail: Mail) {
        let Some(stored) = self.person(user) else {
            return;
        };
        if !stored.wants_mail(&mail) {
            return;
        }
        let is_binding = is_binding(context, &mail);
        let may_send = match mail.kind {
            _ if has_backlog(context) => true,
            _ if is_binding => context.may_open_job(),
            MailKind::AccountChanged => context.may_open_job(),
            _ => context.may_open_minor_job(),
        };
        let (may_mail_guest, is_unknown) = (has_guest_mail(context), stored.mail_unknown);
        if stored.mail.is_some() {
            if may_send && !is_unknown {
                self.enqueue_mail(context, user, &mail);
            }
            return;
        }
        let Some(new) = stored
            .new_mail
            .as_ref()
            .filter(|_| is_binding || !mail.kind.is_transient())
        else {
            return;
        };
        let sends_now = may_mail_guest
            && may_send
            && (is_binding || mail.kind.follows_purchase())
            && new.sent.len() < UNCONFIRMED_MAILS_MAX;
        if !sends_now && new.waiting.len() >= WAITING_MAX {
            if has_backlog(context) {
                record_outcome(context, user, &mail, MailOutcome::Dropped);
            }
            return;
        }
        let Some(new) = &mut self.person_mut(user).new_mail else {
            return;
        };
        if !sends_now {
            new.waiting.push(mail);
            return;
        }
        new.sent.push(mail.clone());
        if !is_unknown {
            self.enqueue_mail(context, user, &mail);
        }
    }

    /// Notifies a user of a change to an event, once however many orders they have.
    pub(crate) fn notify_of_event(
        &mut self,
        context: Context,
        user: UserId,
        (event_id, at): (EventId, Moment),
        kind: MailKind,
    ) {
        let is_notified = |stored: &StoredUser| stored.told.contains(&(event_id, at));
        if self.person(user).is_none_or(is_notified) {
            return;
        }
        let stored = self.person_mut(user);
        if stored.told.len() >= NOTIFIED_MAX {
            stored.told.pop_front();
        }
        stored.told.push_back((event_id, at));
        let mail = Mail {
            event_id: Some(event_id),
            ..Mail::of(kind)
        };
        self.notify(context, user, mail);
    }

    /// See `Query::Names`.
    pub(super) fn names(&self, among: &[UserId], text: &str) -> Vec<BuyerName> {
        let text = crate::fold(text);
        let matching = |user: &UserId| {
            let stored = self.person(*user)?;
            let person = BuyerName {
                user: *user,
                name: stored.name.clone(),
                mail: stored.address().cloned(),
            };
            person.matches_search(&text).then_some(person)
        };
        among.iter().filter_map(matching).collect()
    }

    pub(crate) fn finish_mail(
        &mut self,
        context: Context,
        job: &OutboxJob,
        mail: &Mail,
        outcome: Option<&MailOutcome>,
    ) {
        let user = UserId(job.entity);
        let former = mail.about.filter(|_| mail.kind == MailKind::AccountChanged);
        if let Some(id) = former.filter(|_| self.person(user).is_some()) {
            self.person_mut(user)
                .former
                .retain(|(known, _)| *known != id);
        }
        // These results say nothing about the user's own address, and a handle's hash must not reach an SQL
        // table.
        let is_to_others = matches!(
            mail.kind,
            MailKind::LoginCode | MailKind::PhoneCode | MailKind::GiftOffered
        );
        if is_to_others || former.is_some() || mail.consignor.is_some() {
            return;
        }
        let outcome = match outcome {
            Some(MailOutcome::Unknown) if !has_guest_mail(context) => MailOutcome::Refused,
            outcome => *outcome.unwrap_or(&MailOutcome::Refused),
        };
        let is_same_address =
            |stored: &StoredUser| stored.mail_since.is_none_or(|since| since <= job.at);
        if outcome == MailOutcome::Unknown && self.person(user).is_some_and(is_same_address) {
            self.person_mut(user).mail_unknown = true;
        }
        record_outcome(context, user, mail, outcome);
    }

    pub(super) fn addressee(
        &self,
        user: UserId,
        kind: MailKind,
        about: Option<Uuid>,
    ) -> Option<Addressee> {
        let stored = self.person(user)?;
        let (mail, code) = match kind {
            MailKind::Code => {
                let new = stored.new_mail.as_ref()?;
                (&new.mail, Some(new.code.clone()))
            }
            MailKind::AccessCode => {
                let access = stored.access.as_ref()?;
                (stored.address()?, Some(access.code.clone()))
            }
            MailKind::AccountChanged if about.is_some() => {
                let (_, former) = stored.former.iter().find(|(id, _)| Some(*id) == about)?;
                (former, None)
            }
            _ if kind.follows_purchase() || kind.states_obligation() => (stored.address()?, None),
            _ => (stored.mail.as_ref()?, None),
        };
        Some(Addressee {
            name: stored.name.clone(),
            mail: mail.clone(),
            language: stored.language.clone(),
            code,
            is_unproven: stored.mail.as_ref() != Some(mail),
        })
    }

    pub(super) fn mark_notifications_read(&mut self, user: UserId, up_to: u64) -> PersonSaved {
        if self.person(user).is_some() {
            for notification in &mut self.person_mut(user).news {
                notification.is_read |= notification.number <= up_to;
            }
        }
        PersonSaved::default()
    }

    pub(super) fn set_push(&mut self, context: Context, user: UserId, set: SetPush) -> PersonSaved {
        let browsers = &mut self.person_mut(user).browsers;
        browsers.retain(|known| known.subscription.endpoint != set.subscription.endpoint);
        if !set.stop {
            if browsers.len() >= BROWSERS_MAX {
                browsers.remove(0);
            }
            browsers.push(Browser {
                id: context.mint_id(),
                session_id: set.session_id,
                subscription: set.subscription,
            });
        }
        PersonSaved::default()
    }

    /// Removes a subscription that its push service no longer knows.
    pub(crate) fn finish_push(
        &mut self,
        _: Context,
        job: &OutboxJob,
        push: &Push,
        outcome: Option<&MailOutcome>,
    ) {
        let user = UserId(job.entity);
        if outcome == Some(&MailOutcome::Unknown) && self.person(user).is_some() {
            let browsers = &mut self.person_mut(user).browsers;
            browsers.retain(|known| known.id != push.browser);
        }
    }

    pub(super) fn browser(&self, user: UserId, id: Uuid) -> Option<(Subscription, Option<String>)> {
        let stored = self.person(user)?;
        let browser = stored.browsers.iter().find(|known| known.id == id)?;
        Some((browser.subscription.clone(), stored.language.clone()))
    }
}

impl StoredUser {
    /// Records the current name for the tickets of a paid order.
    fn record_ticket_name(&mut self, mail: &Mail) {
        let (MailKind::TicketsReady, Some(event_id), Some(order_id), Some(name)) =
            (mail.kind, mail.event_id, mail.order_id, self.name.clone())
        else {
            return;
        };
        if self.ticket_names.iter().any(|one| one.order_id == order_id) {
            return;
        }
        if self.ticket_names.len() >= TICKET_NAMES_MAX {
            self.ticket_names.remove(0);
        }
        self.ticket_names.push(TicketName {
            order_id,
            event_id,
            seats: mail.seats.clone(),
            name,
        });
    }

    fn add_notification(&mut self, at: Moment, mail: &Mail) -> Option<Notification> {
        self.account.as_ref()?;
        let number = self.news.back().map_or(1, |last| last.number + 1);
        let notification = Notification::of(mail.clone(), number, at);
        if self.news.len() >= NOTIFICATIONS_MAX {
            self.news.pop_front();
        }
        self.news.push_back(notification.clone());
        Some(notification)
    }

    fn wants_push(&self, mail: &Mail) -> bool {
        let is_muted = |subject| self.muted_push.contains(&subject);
        !self.browsers.is_empty() && !mail.kind.subject().is_some_and(is_muted)
    }

    fn wants_mail(&self, mail: &Mail) -> bool {
        let is_muted = |subject| self.muted.contains(&subject);
        !mail.kind.subject().is_some_and(is_muted)
    }

    /// Counts a transient notification against the rate limit. Returns false if no channel would deliver it or
    /// the limit is reached.
    fn admit_transient(&mut self, context: Context, mail: &Mail) -> bool {
        let now = context.now();
        self.disturbed.retain(|at| now.millis_since(*at) < HOUR_MS);
        let is_wanted = self.wants_push(mail) || (self.wants_mail(mail) && self.mail.is_some());
        if is_wanted && self.is_first_outbid(context, mail) {
            return true;
        }
        let is_allowed = is_wanted && self.disturbed.len() < TRANSIENT_PER_HOUR_MAX;
        if is_allowed {
            self.disturbed.push(now);
        }
        is_allowed
    }

    /// Records an outbid notification, if it is the first for its lot in an hour.
    fn is_first_outbid(&mut self, context: Context, mail: &Mail) -> bool {
        let (now, lot) = (
            context.now(),
            (mail.about.unwrap_or_default(), mail.lot.unwrap_or(0)),
        );
        self.outbid_on
            .retain(|(.., at)| now.millis_since(*at) < HOUR_MS);
        let is_first = mail.kind == MailKind::Outbid
            && context.feature_level() >= LEVEL_CONSIGNMENT
            && self.outbid_on.len() < OUTBID_LOTS_AN_HOUR_MAX
            && self
                .outbid_on
                .iter()
                .all(|(about, number, _)| (*about, *number) != lot);
        self.outbid_on
            .extend(is_first.then_some((lot.0, lot.1, now)));
        is_first
    }

    fn browsers_for(&self, mail: &Mail) -> Vec<Uuid> {
        let browsers = self.browsers.iter().filter(|_| self.wants_push(mail));
        browsers.map(|browser| browser.id).collect()
    }
}
