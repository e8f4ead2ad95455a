//! Notifies the current holders of tickets that end or move. Each holder gets one notification per command or batch.

use std::collections::BTreeMap;

use super::messages::{HolderNotice, Notice};
use super::model::{Order, OrderTicket};
use crate::accounts::gift::messages::TicketUpdate;
use crate::accounts::person::messages::{self as person, Mail, MailKind};
use crate::feature_level::LEVEL_ORDER_TERMS;
use crate::ids::{EventId, HoldId, TicketId, UserId};
use crate::messages::{Context, write};
use crate::money::Money;
use crate::ticketing::box_office::SEATS_PER_REQUEST_MAX;

/// A notification about some seats. It names the order only to the order's buyer.
pub(super) fn seats_mail(
    kind: MailKind,
    (event_id, order_id): (EventId, Option<HoldId>),
    seats: Vec<String>,
) -> Mail {
    Mail {
        event_id: Some(event_id),
        order_id,
        seats,
        ..Mail::of(kind)
    }
}

pub(super) fn notify(context: Context, (event_id, to): (EventId, UserId), mail: Mail) {
    write(context, (event_id.0, to.0), person::Notice::Tell(mail));
}

/// Notifies a holder, and updates the gifts in which they offer these tickets.
pub(super) fn notify_holder(
    context: Context,
    (event_id, holder): (EventId, UserId),
    mail: Mail,
    tickets: Vec<TicketUpdate>,
) {
    if context.feature_level() >= LEVEL_ORDER_TERMS {
        let notice = Notice::Holder(Box::new(HolderNotice { mail, tickets }));
        write(context, (event_id.0, holder.0), notice);
    } else if mail.kind.since() < LEVEL_ORDER_TERMS {
        notify(context, (event_id, holder), mail);
    }
}

/// The notifications of one batch, merged so that a holder with tickets from several purchases gets one.
#[derive(Debug, Default)]
pub(super) struct HolderNotices(Vec<(UserId, HolderNotice)>);

impl HolderNotices {
    pub(super) fn add(
        &mut self,
        context: Context,
        (event_id, holder): (EventId, UserId),
        mail: Mail,
        tickets: Vec<TicketUpdate>,
    ) {
        if context.feature_level() < LEVEL_ORDER_TERMS {
            return notify_holder(context, (event_id, holder), mail, tickets);
        }
        // The text for a payer differs from that for the recipient of a transfer.
        let text_of = |mail: &Mail| (mail.kind, mail.order_id.is_some());
        let pending = self.0.iter_mut().find(|(user, pending)| {
            (*user, text_of(&pending.mail)) == (holder, text_of(&mail))
                && pending.tickets.len() + tickets.len() <= SEATS_PER_REQUEST_MAX
        });
        match pending {
            Some((_, pending)) => {
                pending.mail.seats.extend(mail.seats);
                pending.tickets.extend(tickets);
            }
            None => self.0.push((holder, HolderNotice { mail, tickets })),
        }
    }

    pub(super) fn send(self, context: Context, event_id: EventId) {
        for (holder, HolderNotice { mail, tickets }) in self.0 {
            notify_holder(context, (event_id, holder), mail, tickets);
        }
    }
}

pub(super) fn ended(tickets: impl IntoIterator<Item = TicketId>) -> Vec<TicketUpdate> {
    let update = |old| TicketUpdate { old, new: None };
    tickets.into_iter().map(update).collect()
}

/// The notification for a holder whose tickets the user `by` ended. `None` stands for a bank or the payment provider.
pub(super) fn end_mail_kind(by: Option<UserId>, holder: UserId) -> MailKind {
    match by == Some(holder) {
        true => MailKind::TicketsReturned,
        false => MailKind::TicketsCancelled,
    }
}

/// Notifies each holder of `tickets` that they have ended, or that doors reject them because the payment is gone. `order` is the
/// state before that change.
pub(super) fn notify_of_end(
    context: Context,
    (order, tickets): (&Order, &[OrderTicket]),
    by: Option<UserId>,
    refund: Option<Money>,
) {
    // These holders were notified when the payment was reversed.
    if order.is_unpaid() {
        return;
    }
    let mut holders: BTreeMap<UserId, Vec<&OrderTicket>> = BTreeMap::new();
    for ticket in tickets {
        let held = holders.entry(ticket.holder(order.buyer)).or_default();
        held.push(ticket);
    }
    // With several holders, the amount would not match the seats in any one notification.
    let refund = refund.filter(|money| money.minor > 0 && holders.len() == 1);
    for (holder, held) in holders {
        let is_payer = holder == order.buyer;
        let about = (order.event_id, is_payer.then_some(order.order_id));
        let seats = held.iter().map(|ticket| ticket.seat.clone()).collect();
        let mail = Mail {
            money: refund.filter(|_| is_payer),
            ..seats_mail(end_mail_kind(by, holder), about, seats)
        };
        let updates = ended(held.iter().map(|ticket| ticket.ticket_id));
        notify_holder(context, (order.event_id, holder), mail, updates);
    }
}
