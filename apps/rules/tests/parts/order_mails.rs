//! Emails about refunds and disputes.

use app_rules::accounts::person::MailKind;
use app_rules::internals::{of_disputes, of_refunds};
use app_rules::payments::payment::DisputeState;
use app_rules::ticketing::order::{Dispute, Refund, RefundDetail, RefundStage};
use app_rules::{Currency, Money};
use grid_core::Timestamp;
use uuid::Uuid;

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
        unclaimed: None,
        is_held: false,
        bookings: Vec::new(),
        series: None,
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
