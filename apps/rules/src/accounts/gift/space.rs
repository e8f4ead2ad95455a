//! The state machine of gifts: offering, accepting, and returning them to their sender.

use grid_core::{PartitionMessage, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::messages::{
    Answer, Command, GIFT_TTL_MS, GIFTS_OPEN_MAX, Gift, GiftChanged, GiftState, Given, GivenTicket,
    HandOver, HandedOver, Offer, Query, Rejection, Take, TicketUpdate,
};
use crate::accounts::person::messages::{Addressee, Mail, MailKind, Notice};
use crate::common::timed::{DeadlineMap, HasDeadline, Key, timed_domain};
use crate::feature_level::LEVEL_ORDER_TERMS;
use crate::ids::{Actor, EventId, UserId};
use crate::messages::{Context, JobClass, Task, enqueue_job, may_notify, write};
use crate::payments::wallet::WalletDomain;

/// How long a gift is listed after its deadline, in ms. SQL has all gifts.
const RETENTION_MS: u64 = 30 * 86_400_000;
/// The most stored gifts of one sender. Beyond that, the oldest ended gift is dropped.
const GIFTS_KEPT_MAX: usize = 2 * GIFTS_OPEN_MAX;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct StoredGift {
    gift: Gift,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    to: Option<Addressee>,
}

impl StoredGift {
    fn is_open(&self) -> bool {
        matches!(self.gift.state, GiftState::Offered | GiftState::Taking)
    }
}

impl HasDeadline for StoredGift {
    fn due(&self) -> Option<Timestamp> {
        Some(match self.gift.state {
            GiftState::Offered => self.gift.until.0,
            _ => self.gift.until.0 + RETENTION_MS,
        })
    }
}

fn mail_about(gift: &Gift, kind: MailKind) -> Mail {
    Mail {
        event_id: gift.ticket.as_ref().map(|ticket| ticket.event_id),
        seats: gift.ticket.iter().map(|one| one.seat.clone()).collect(),
        money: gift.money,
        about: Some(gift.gift_id),
        ..Mail::of(kind)
    }
}

/// All gifts of a partition.
#[derive(Debug, Default)]
pub struct GiftDomain {
    gifts: DeadlineMap<StoredGift>,
}

timed_domain!(GiftDomain.gifts);

impl GiftDomain {
    /// Applies a command.
    ///
    /// # Errors
    /// A rejection, which changes nothing.
    pub(crate) fn apply(
        &mut self,
        context: Context,
        by: Actor,
        command: Command,
        wallets: &mut WalletDomain,
    ) -> Result<Gift, Rejection> {
        match command {
            Command::Offer(offer) => self.offer(context, by.user, offer, wallets),
            Command::Take(take) => self.take(context, by.user, take, wallets),
            Command::Withdraw(request) => {
                let key = (by.user.0, request.gift_id);
                let stored = self.offered(key)?;
                Ok(self.return_to_sender(context, (key, stored), GiftState::Withdrawn, wallets))
            }
        }
    }

    fn offer(
        &mut self,
        context: Context,
        from: UserId,
        offer: Offer,
        wallets: &mut WalletDomain,
    ) -> Result<Gift, Rejection> {
        let (ticket, money) = match offer.given {
            Given::Ticket(ticket) => (Some(ticket), None),
            Given::Money(money) => (None, Some(money)),
        };
        let open = || self.gifts.of(from.0).filter(|(_, stored)| stored.is_open());
        if ticket.is_some() && open().any(|(_, stored)| stored.gift.ticket == ticket) {
            let rule = "ticket: it is offered already; withdraw that first";
            return Err(Rejection::Invalid(rule.to_owned()));
        }
        if open().count() >= GIFTS_OPEN_MAX {
            return Err(Rejection::TooManyGifts {});
        }
        if offer.mail.is_some() && !JobClass::Optional.has_room(context) {
            return Err(Rejection::Busy {});
        }
        let gift = Gift {
            gift_id: context.mint_id(),
            state: GiftState::Offered,
            ticket,
            money,
            until: (context.now() + GIFT_TTL_MS).into(),
            taken_by: None,
        };
        if let Some(money) = money {
            wallets.hold_gift(context, from, gift.gift_id, money)?;
        }
        self.evict_oldest_if_full(from);
        let to = offer.mail.map(|to| Addressee::stranger(to, offer.language));
        if to.is_some() {
            let mail = mail_about(&gift, MailKind::GiftOffered);
            enqueue_job(context, from.0, &Task::Mail(mail));
        }
        let key = (from.0, gift.gift_id);
        Ok(self.store(context, (key, StoredGift { gift, to }), GiftState::Offered))
    }

    fn evict_oldest_if_full(&mut self, from: UserId) {
        let ended = self
            .gifts
            .of(from.0)
            .filter(|(_, stored)| !stored.is_open());
        let oldest = ended.min_by_key(|(_, stored)| stored.gift.until);
        let is_full = self.gifts.of(from.0).count() >= GIFTS_KEPT_MAX;
        if let Some((key, _)) = oldest.filter(|_| is_full) {
            self.gifts.remove(key);
        }
    }

    fn offered(&self, key: Key) -> Result<StoredGift, Rejection> {
        let stored = self.gifts.get(key).ok_or(Rejection::NotFound {})?;
        match stored.gift.state {
            GiftState::Offered => Ok(stored.clone()),
            state => Err(Rejection::GiftEnded { state }),
        }
    }

    fn take(
        &mut self,
        context: Context,
        to: UserId,
        take: Take,
        wallets: &mut WalletDomain,
    ) -> Result<Gift, Rejection> {
        let Take { from, gift_id, .. } = take;
        let key = (from.0, gift_id);
        let mut stored = self.offered(key)?;
        if to == from {
            let rule = "link: this gift is your own; send the link to somebody else";
            return Err(Rejection::Invalid(rule.to_owned()));
        }
        if !context.may_request() {
            return Err(Rejection::Busy {});
        }
        if take.decline {
            return Ok(self.return_to_sender(context, (key, stored), GiftState::Declined, wallets));
        }
        stored.gift.taken_by = Some(to);
        let Some(ticket) = stored.gift.ticket.clone() else {
            wallets.send_gift(context, (from, to), gift_id);
            return Ok(self.store(context, (key, stored), GiftState::Accepted));
        };
        let event = ticket.event_id.0;
        let request = HandOver {
            gift_id,
            ticket,
            to,
        };
        write(context, (from.0, event), request);
        Ok(self.store(context, (key, stored), GiftState::Taking))
    }

    /// Applies an event's response to the transfer of an accepted ticket.
    pub(crate) fn deliver(
        &mut self,
        context: Context,
        message: &PartitionMessage,
        handover: HandedOver,
    ) {
        let key = (message.to, handover.gift_id);
        let Some(mut stored) = self.gifts.get(key).cloned() else {
            return;
        };
        if handover.state != GiftState::Accepted {
            stored.gift.taken_by = None;
        }
        let gift = self.store(context, (key, stored), handover.state);
        if gift.state == GiftState::Failed && context.feature_level() >= LEVEL_ORDER_TERMS {
            let notice = Notice::Tell(mail_about(&gift, MailKind::GiftFailed));
            write(context, (key.0, key.0), notice);
        }
    }

    /// A user's open gifts whose ticket matches.
    fn offers_of(
        &self,
        from: UserId,
        matches: impl Fn(&GivenTicket) -> bool,
    ) -> Vec<(Key, StoredGift)> {
        let open = self.gifts.of(from.0).filter(|(_, stored)| stored.is_open());
        let found = open.filter(|(_, stored)| stored.gift.ticket.as_ref().is_some_and(&matches));
        found.map(|(key, stored)| (key, stored.clone())).collect()
    }

    /// Moves a holder's gifts to the tickets that replace the offered ones, and fails those whose ticket has ended. The holder's
    /// notification about the tickets covers the gifts too.
    pub(crate) fn follow_tickets(
        &mut self,
        context: Context,
        holder: UserId,
        updates: &[TicketUpdate],
    ) {
        for TicketUpdate { old, new } in updates {
            for (key, mut stored) in self.offers_of(holder, |ticket| ticket.ticket_id == *old) {
                if new.is_some() {
                    stored.gift.ticket.clone_from(new);
                    let state = stored.gift.state;
                    self.store(context, (key, stored), state);
                } else {
                    self.fail_offer(context, (key, stored));
                }
            }
        }
    }

    pub(crate) fn fail_gifts_for_event(
        &mut self,
        context: Context,
        holder: UserId,
        event_id: EventId,
    ) {
        for offer in self.offers_of(holder, |ticket| ticket.event_id == event_id) {
            self.fail_offer(context, offer);
        }
    }

    /// A gift that was already accepted is left to its event's answer.
    fn fail_offer(&mut self, context: Context, offer: (Key, StoredGift)) {
        if offer.1.gift.state == GiftState::Offered {
            self.store(context, offer, GiftState::Failed);
        }
    }

    pub(crate) fn is_overdue(&self, entity: Uuid, now: Timestamp) -> bool {
        self.gifts.due.is_overdue(entity, now)
    }

    /// Expires the first gift that is due, or drops one that ended long ago.
    pub(crate) fn fire_next(&mut self, context: Context, wallets: &mut WalletDomain) {
        match self.gifts.first_due() {
            Some(due) if due.1.gift.state == GiftState::Offered => {
                self.return_to_sender(context, due, GiftState::Lapsed, wallets);
            }
            Some((key, _)) => self.gifts.remove(key),
            None => {}
        }
    }

    fn return_to_sender(
        &mut self,
        context: Context,
        (key, stored): (Key, StoredGift),
        state: GiftState,
        wallets: &mut WalletDomain,
    ) -> Gift {
        wallets.release_gift(context, UserId(key.0), key.1);
        self.store(context, (key, stored), state)
    }

    /// Stores a gift's new status, and notifies its sender unless they caused the change.
    fn store(
        &mut self,
        context: Context,
        (key, mut stored): (Key, StoredGift),
        state: GiftState,
    ) -> Gift {
        stored.gift.state = state;
        if !stored.is_open() {
            stored.to = None;
        }
        let (from, gift) = (UserId(key.0), stored.gift.clone());
        let mail_kind = match state {
            GiftState::Accepted => Some(MailKind::GiftAccepted),
            GiftState::Declined | GiftState::Lapsed => Some(MailKind::GiftReturned),
            _ => None,
        };
        if let Some(kind) = mail_kind.filter(|_| may_notify(context)) {
            let notice = Notice::Tell(mail_about(&gift, kind));
            write(context, (from.0, from.0), notice);
        }
        self.gifts.put(key, stored);
        context.emit(GiftChanged {
            from,
            gift: gift.clone(),
        });
        gift
    }

    /// Erases the recipients' addresses from a user's gifts. The links stay valid.
    pub(crate) fn forget(&mut self, from: UserId) {
        let all = self.gifts.of(from.0);
        let all: Vec<_> = all
            .map(|(key, stored)| (key, stored.gift.clone()))
            .collect();
        for (key, gift) in all {
            self.gifts.put(key, StoredGift { gift, to: None });
        }
    }

    #[must_use]
    pub(crate) fn query(&self, query: &Query) -> Answer {
        let listed = |(_, stored): (Key, &StoredGift)| {
            let mail = stored.to.as_ref().map(|to| to.mail.clone());
            (stored.gift.clone(), mail)
        };
        let mut gifts: Answer = self.gifts.of(query.from.0).map(listed).collect();
        gifts.sort_by_key(|(gift, _)| std::cmp::Reverse(gift.until));
        gifts
    }

    pub(crate) fn addressee(&self, from: UserId, gift_id: Uuid) -> Option<Addressee> {
        self.gifts.get((from.0, gift_id))?.to.clone()
    }
}
