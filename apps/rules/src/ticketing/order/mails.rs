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
fn of_refunds(before: &[Refund], refunds: &[Refund]) -> RefundMails {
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
fn of_disputes(before: &[Dispute], disputes: &[Dispute]) -> Option<(MailKind, Money)> {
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

#[cfg(test)]
mod tests {
    use grid_core::Timestamp;
    use uuid::Uuid;

    use super::*;
    use crate::money::Currency;

    fn money(minor: i64) -> Money {
        let currency = Currency::from_code("EUR").expect("known");
        Money { minor, currency }
    }

    fn refund(number: u128, (stage, detail): (RefundStage, Option<RefundDetail>)) -> Refund {
        Refund {
            refund_id: Uuid::from_u128(number),
            money: money(1_500),
            since: Timestamp::ZERO.into(),
            stage,
            seats: vec![format!("A-1-{number}")],
            detail,
            payment_reference: None,
            provider_reference: None,
            request: None,
            is_partial: false,
        }
    }

    /// The mails of a refund that goes through these states.
    fn mails_for(states: &[(RefundStage, Option<RefundDetail>)]) -> Vec<MailKind> {
        let mut before = Vec::new();
        let mut kinds = Vec::new();
        for state in states {
            let refunds = vec![refund(1, *state)];
            kinds.extend(of_refunds(&before, &refunds).into_keys());
            before = refunds;
        }
        kinds
    }

    #[test]
    fn each_stage_of_a_refund_is_mailed_once() {
        use RefundDetail::{ByHand, CameBack, Elsewhere, NoFunds, ToWallet, WithBank};
        use RefundStage::{Failed, Sent, UnderWay};
        let (begun, with_bank) = ((UnderWay, None), (UnderWay, Some(WithBank)));
        let (sent, came_back) = ((Sent, None), (Failed, Some(CameBack)));
        assert_eq!(mails_for(&[begun, sent, sent]), [MailKind::RefundIssued]);
        let slowly = [begun, with_bank, with_bank, (Sent, Some(WithBank))];
        assert_eq!(
            mails_for(&slowly),
            [MailKind::RefundIssued, MailKind::RefundArrived],
            "one email when it is sent, one when it arrives"
        );
        let returned = [begun, sent, came_back, came_back, (Sent, Some(ByHand))];
        assert_eq!(
            mails_for(&returned),
            [MailKind::RefundIssued, MailKind::RefundBounced]
        );
        let waiting = [begun, (UnderWay, Some(NoFunds)), (Failed, None)];
        assert_eq!(mails_for(&waiting), [], "a waiting refund causes no email");
        let to_wallet = [(UnderWay, Some(ToWallet)), (Sent, Some(ToWallet))];
        assert_eq!(mails_for(&to_wallet), [MailKind::RefundedToWallet]);
        assert_eq!(
            mails_for(&[(Sent, Some(Elsewhere))]),
            [MailKind::RefundIssued]
        );
    }

    #[test]
    fn refunds_of_one_kind_are_one_mail() {
        let sent = (RefundStage::Sent, None);
        let mails = of_refunds(&[], &[refund(1, sent), refund(2, sent)]);
        let seats = vec!["A-1-1".to_owned(), "A-1-2".to_owned()];
        assert_eq!(mails[&MailKind::RefundIssued], (seats, money(3_000)));
    }

    #[test]
    fn buyers_are_mailed_when_a_dispute_opens_and_when_it_is_won() {
        let dispute = |state| Dispute {
            reference: "dp_1".to_owned(),
            money: money(1_500),
            since: Timestamp::ZERO.into(),
            state,
        };
        let (open, won) = (dispute(DisputeState::Open), dispute(DisputeState::Won));
        let mail_for = |before: &[Dispute], now: &Dispute| {
            of_disputes(before, std::slice::from_ref(now)).map(|(kind, _)| kind)
        };
        assert_eq!(mail_for(&[], &open), Some(MailKind::PaymentDisputed));
        assert_eq!(mail_for(std::slice::from_ref(&open), &open), None);
        assert_eq!(
            mail_for(std::slice::from_ref(&open), &won),
            Some(MailKind::DisputeClosed)
        );
        assert_eq!(
            mail_for(&[], &won),
            None,
            "the buyer got no email about this dispute"
        );
        let lost = dispute(DisputeState::Lost);
        assert_eq!(mail_for(&[open], &lost), None);
    }
}
