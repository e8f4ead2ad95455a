//! Derives a buyer's emails from the changes of their order.

use super::messages::TicketReceived;
use super::model::{Dispute, Order, Refund, RefundDetail, RefundStage, Stage};
use crate::accounts::person::{Mail, MailKind};
use crate::money::Money;
use crate::payments::payment::DisputeState;

/// The seats and the amount of each email about refunds.
type RefundMails = std::collections::BTreeMap<MailKind, (Vec<String>, Money)>;

/// The emails for an order's change from `before`.
pub(super) fn for_order_change(before: Option<&Order>, order: &Order) -> Vec<Mail> {
    let mail = |kind, seats, money| Mail {
        event_id: Some(order.event_id),
        order_id: Some(order.order_id),
        seats,
        money: Some(money),
        ..Mail::of(kind)
    };
    if before.is_none_or(|before| before.stage != order.stage) {
        let kind = of_stage(order);
        let mail = kind.map(|kind| mail(kind, order.seats.clone(), order.total));
        return mail.into_iter().collect();
    }
    let refunds = before.map_or(&[][..], |before| &before.refunds);
    let disputes = before.map_or(&[][..], |before| &before.disputes);
    let refunded = of_refunds(refunds, &order.refunds).into_iter();
    let mut mails: Vec<Mail> = refunded
        .map(|(kind, (seats, money))| mail(kind, seats, money))
        .collect();
    if let Some((kind, money)) = of_disputes(disputes, &order.disputes) {
        let tickets = order.tickets.iter();
        let seats = tickets.map(|ticket| ticket.seat.clone()).collect();
        mails.push(mail(kind, seats, money));
    }
    mails
}

fn of_stage(order: &Order) -> Option<MailKind> {
    match order.stage {
        Stage::Paid => Some(MailKind::TicketsReady),
        Stage::Promised => Some(MailKind::PaymentPending),
        Stage::TooLate => Some(MailKind::PaidTooLate),
        // A buyer who can try again is still on the page, or has chosen other seats.
        Stage::Declined if order.pay_until.is_none() && order.replaced_by.is_none() => {
            Some(MailKind::PaymentFailed)
        }
        // A buyer who left without paying needs no email.
        Stage::Declined | Stage::Opening | Stage::Open | Stage::Lapsed => None,
    }
}

/// The emails about changed refunds. Each step is reported once: sent, and later arrived or returned by the bank.
pub fn of_refunds(before: &[Refund], refunds: &[Refund]) -> RefundMails {
    let mut mails = RefundMails::new();
    for refund in refunds {
        let mut known = before.iter();
        let known = known.find(|known| known.refund_id == refund.refund_id);
        let Some(kind) = of_refund(known, refund) else {
            continue;
        };
        let seats = refund.seats.iter().cloned();
        match mails.get_mut(&kind) {
            None => {
                mails.insert(kind, (seats.collect(), refund.money));
            }
            Some((all, money)) => {
                all.extend(seats);
                money.minor += refund.money.minor;
            }
        }
    }
    mails
}

fn of_refund(before: Option<&Refund>, refund: &Refund) -> Option<MailKind> {
    use RefundDetail::{ByHand, CameBack, Disputed, ToWallet, WithBank};
    use RefundStage::{Failed, Sent, UnderWay};
    let previous = before.map(|before| (before.stage, before.detail));
    let was_with_bank = previous == Some((UnderWay, Some(WithBank)));
    match (refund.stage, refund.detail) {
        (Failed, Some(CameBack)) if previous != Some((Failed, Some(CameBack))) => {
            Some(MailKind::RefundBounced)
        }
        (UnderWay, Some(WithBank)) if !was_with_bank => Some(MailKind::RefundIssued),
        (Sent, _) if previous.is_some_and(|(stage, _)| stage == Sent) => None,
        // The buyer already has this money.
        (Sent, Some(ByHand | Disputed)) => None,
        (Sent, Some(ToWallet)) => Some(MailKind::RefundedToWallet),
        (Sent, _) if was_with_bank => Some(MailKind::RefundArrived),
        (Sent, _) => Some(MailKind::RefundIssued),
        _ => None,
    }
}

/// The email about a dispute that was opened or won. The buyer knows of a chargeback from their bank.
pub fn of_disputes(before: &[Dispute], disputes: &[Dispute]) -> Option<(MailKind, Money)> {
    disputes.iter().find_map(|dispute| {
        let mut known = before.iter();
        let known = known.find(|known| known.reference == dispute.reference);
        let kind = match (known.map(|known| known.state), dispute.state) {
            (None, DisputeState::Open) => MailKind::PaymentDisputed,
            (Some(DisputeState::Open), DisputeState::Won) => MailKind::DisputeClosed,
            _ => return None,
        };
        Some((kind, dispute.money))
    })
}

/// The email to the recipient of a transfer.
pub(super) fn for_received_ticket(received: &TicketReceived) -> Mail {
    Mail {
        event_id: Some(received.event_id),
        seats: vec![received.seat.clone()],
        ..Mail::of(MailKind::TicketReceived)
    }
}
