//! The simulated payment provider. The outcome of a payment or refund is derived from the idempotency key of the outbox job that
//! started it, so a seed always gives the same run. The `tickets` invariant compares the orders with the provider's records.

use std::collections::BTreeMap;

use app_rules::Money;
use app_rules::payments::payment::{
    DisputeState, ProviderDispute, ProviderRefund, ProviderRefundState, Reversals, Task, TaskResult,
};
use uuid::Uuid;

use crate::service::Service;

/// The behaviour of the buyer and the bank, drawn once per payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PayerBehaviour {
    Paid,
    Declined,
    Lapsed,
    /// The payment is pending at the bank, and then succeeds.
    PaidLater,
    /// The payment is pending at the bank, and then fails.
    DeclinedLater,
    /// The checkout page cannot be closed, and the buyer never pays.
    Abandoned,
    /// The checkout page cannot be closed, and the buyer pays after the deadline.
    PaidTooLate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RefundOutcome {
    Sent,
    Refused,
    /// The refund is pending at the bank, and then succeeds.
    SentLater,
    /// The refund is pending at the bank, and then fails.
    FailsLater,
    /// The operator's balance is too low at the first attempt.
    NoFunds,
}

/// An event in a payment's life that the grid did not initiate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Incident {
    None,
    /// The remaining amount is refunded from the provider's dashboard.
    ExternalRefund,
    /// A dispute that ends in a chargeback.
    Lost,
    /// A dispute that the operator wins.
    Won,
}

const PAYER_BEHAVIOURS: [PayerBehaviour; 16] = [
    PayerBehaviour::Declined,
    PayerBehaviour::Declined,
    PayerBehaviour::Lapsed,
    PayerBehaviour::PaidLater,
    PayerBehaviour::DeclinedLater,
    PayerBehaviour::Abandoned,
    PayerBehaviour::PaidTooLate,
    PayerBehaviour::Paid,
    PayerBehaviour::Paid,
    PayerBehaviour::Paid,
    PayerBehaviour::Paid,
    PayerBehaviour::Paid,
    PayerBehaviour::Paid,
    PayerBehaviour::Paid,
    PayerBehaviour::Paid,
    PayerBehaviour::Paid,
];
const REFUND_OUTCOMES: [RefundOutcome; 8] = [
    RefundOutcome::Refused,
    RefundOutcome::SentLater,
    RefundOutcome::FailsLater,
    RefundOutcome::NoFunds,
    RefundOutcome::Sent,
    RefundOutcome::Sent,
    RefundOutcome::Sent,
    RefundOutcome::Sent,
];
const INCIDENTS: [Incident; 8] = [
    Incident::ExternalRefund,
    Incident::Lost,
    Incident::Won,
    Incident::None,
    Incident::None,
    Incident::None,
    Incident::None,
    Incident::None,
];
/// When the grid closes the checkout page of a buyer who would have paid, one in this many has paid just before.
const PAID_BEFORE_CLOSE_ONE_IN: u128 = 4;
/// One in this many card authorisations has expired when it is captured.
const HOLD_EXPIRED_ONE_IN: u128 = 8;

/// Picks an element deterministically by `number`.
fn pick<T: Copy>(table: &[T], number: Uuid) -> T {
    table[(number.as_u128() % table.len() as u128) as usize]
}

#[derive(Clone, Debug)]
pub(crate) struct Payment {
    /// The grid's ID for the payment.
    pub(crate) payment_id: Uuid,
    money: Money,
    /// Whether the card is only authorised, to be captured later.
    is_hold: bool,
    /// The final result once reported. Only an authorisation can change it afterwards.
    result: Option<TaskResult>,
    /// The amount and state of each refund, by the grid's refund ID.
    refunds: BTreeMap<Uuid, (Money, ProviderRefundState)>,
    external_refund: Option<Money>,
    dispute: Option<(Money, DisputeState)>,
    /// The results of mutating jobs by idempotency key, so that a retry gets the same result.
    job_results: BTreeMap<Uuid, TaskResult>,
}

impl Payment {
    /// The operator's net amount after refunds and lost disputes, in minor units. Includes amounts in open disputes.
    pub(crate) fn net_amount(&self) -> i64 {
        let refunds = self.refunds.values();
        let refunds = refunds.filter(|(_, state)| *state != ProviderRefundState::Failed);
        let refunds: i64 = refunds.map(|(money, _)| money.minor).sum();
        let external_refund = self.external_refund.map_or(0, |money| money.minor);
        let lost = self.dispute;
        let lost = lost.filter(|(_, state)| *state == DisputeState::Lost);
        let disputed = lost.map_or(0, |(money, _)| money.minor);
        match &self.result {
            Some(TaskResult::Paid) => self.money.minor - refunds - external_refund - disputed,
            _ => 0,
        }
    }

    /// The refundable amount, which excludes amounts in open disputes.
    fn refundable(&self) -> i64 {
        let disputed = self.dispute;
        let disputed = disputed.filter(|(_, state)| *state == DisputeState::Open);
        self.net_amount() - disputed.map_or(0, |(money, _)| money.minor)
    }

    /// Whether the refund has succeeded.
    pub(crate) fn has_sent(&self, refund_id: Uuid) -> bool {
        let refund = self.refunds.get(&refund_id);
        refund.is_some_and(|(_, state)| *state == ProviderRefundState::Sent)
    }

    /// Sets the final result unless there already is one, and returns the stored result.
    fn finish(&mut self, result: TaskResult) -> TaskResult {
        let result = match result {
            TaskResult::Paid if self.is_hold => TaskResult::Held,
            result => result,
        };
        self.result.get_or_insert(result).clone()
    }

    /// Captures or releases the card authorisation.
    fn end_hold(&mut self, reference: Uuid, is_capture: bool) -> TaskResult {
        let has_lapsed = (reference.as_u128() / 256).is_multiple_of(HOLD_EXPIRED_ONE_IN);
        if self.result == Some(TaskResult::Held) {
            self.result = (is_capture && !has_lapsed).then_some(TaskResult::Paid);
        }
        self.finish(TaskResult::Lapsed)
    }

    /// The payment's status. `has_deadline`: the checkout page has a deadline. `is_promised`: the grid already knows that the payment
    /// is pending at the bank.
    fn poll(&mut self, reference: Uuid, has_deadline: bool, is_promised: bool) -> TaskResult {
        match pick(&PAYER_BEHAVIOURS, reference) {
            PayerBehaviour::Paid => self.finish(TaskResult::Paid),
            PayerBehaviour::Declined => self.finish(TaskResult::Declined),
            PayerBehaviour::Lapsed => self.finish(TaskResult::Lapsed),
            PayerBehaviour::PaidLater if is_promised => self.finish(TaskResult::Paid),
            PayerBehaviour::DeclinedLater if is_promised => self.finish(TaskResult::Declined),
            PayerBehaviour::PaidLater | PayerBehaviour::DeclinedLater => {
                self.result.clone().unwrap_or(TaskResult::Promised)
            }
            PayerBehaviour::Abandoned | PayerBehaviour::PaidTooLate
                if has_deadline && !is_promised =>
            {
                self.result.clone().unwrap_or(TaskResult::Left)
            }
            PayerBehaviour::Abandoned => self.finish(TaskResult::Lapsed),
            PayerBehaviour::PaidTooLate => self.finish(TaskResult::Paid),
        }
    }

    fn close_checkout(&mut self, reference: Uuid) -> TaskResult {
        let is_just_paid = (reference.as_u128() / 64).is_multiple_of(PAID_BEFORE_CLOSE_ONE_IN);
        match pick(&PAYER_BEHAVIOURS, reference) {
            PayerBehaviour::Abandoned | PayerBehaviour::PaidTooLate => {
                self.poll(reference, true, false)
            }
            PayerBehaviour::Paid if is_just_paid => self.finish(TaskResult::Paid),
            // A payment that is pending at the bank cannot be cancelled.
            PayerBehaviour::PaidLater => self.finish(TaskResult::Paid),
            PayerBehaviour::DeclinedLater => self.finish(TaskResult::Declined),
            _ => self.finish(TaskResult::Lapsed),
        }
    }

    /// Refunds money, at most once per refund ID.
    fn refund(
        &mut self,
        job_key: Uuid,
        refund_id: Uuid,
        money: Money,
        is_retry: bool,
    ) -> TaskResult {
        let known = self.refunds.get(&refund_id).map(|(_, state)| *state);
        match known {
            Some(ProviderRefundState::Sent) => return TaskResult::Paid,
            Some(ProviderRefundState::WithBank) => return TaskResult::WithBank,
            Some(ProviderRefundState::Failed) | None => {}
        }
        let (state, job_result) = match pick(&REFUND_OUTCOMES, job_key) {
            _ if self.refundable() < money.minor => return TaskResult::Declined,
            RefundOutcome::Refused => return TaskResult::Declined,
            RefundOutcome::NoFunds if !is_retry => return TaskResult::NoFunds,
            RefundOutcome::Sent | RefundOutcome::NoFunds => {
                (ProviderRefundState::Sent, TaskResult::Paid)
            }
            RefundOutcome::SentLater | RefundOutcome::FailsLater => {
                (ProviderRefundState::WithBank, TaskResult::WithBank)
            }
        };
        self.refunds.insert(refund_id, (money, state));
        job_result
    }

    /// Resolves a refund that was pending at the bank.
    fn poll_refund(&mut self, job_key: Uuid, refund_id: Uuid) -> TaskResult {
        let Some((_, state)) = self.refunds.get_mut(&refund_id) else {
            return TaskResult::Declined;
        };
        if *state == ProviderRefundState::WithBank {
            *state = match pick(&REFUND_OUTCOMES, job_key) {
                RefundOutcome::FailsLater => ProviderRefundState::Failed,
                _ => ProviderRefundState::Sent,
            };
        }
        match *state {
            ProviderRefundState::Sent => TaskResult::Paid,
            _ => TaskResult::Declined,
        }
    }

    /// Advances the payment's [`Incident`], and returns all its refunds and disputes.
    fn review(&mut self, reference: Uuid) -> Reversals {
        let refundable = Money {
            minor: self.refundable(),
            ..self.money
        };
        if refundable.minor > 0 && self.external_refund.is_none() && self.dispute.is_none() {
            match pick(&INCIDENTS, reference) {
                Incident::None => {}
                Incident::ExternalRefund => self.external_refund = Some(refundable),
                Incident::Lost | Incident::Won => {
                    self.dispute = Some((refundable, DisputeState::Open))
                }
            }
        } else if let Some((_, state @ DisputeState::Open)) = &mut self.dispute {
            *state = match pick(&INCIDENTS, reference) {
                Incident::Won => DisputeState::Won,
                _ => DisputeState::Lost,
            };
        }
        let grid_refunds = self.refunds.iter();
        let grid_refunds = grid_refunds.map(|(refund_id, (money, state))| ProviderRefund {
            reference: format!("refund {refund_id}"),
            refund_id: Some(*refund_id),
            money: *money,
            state: *state,
        });
        let external_refund = self.external_refund.map(|money| ProviderRefund {
            reference: format!("elsewhere {reference}"),
            refund_id: None,
            money,
            state: ProviderRefundState::Sent,
        });
        let disputed = self.dispute.map(|(money, state)| ProviderDispute {
            reference: format!("dispute {reference}"),
            money,
            state,
        });
        Reversals {
            refunds: grid_refunds.chain(external_refund).collect(),
            disputes: disputed.into_iter().collect(),
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Provider {
    payments: BTreeMap<Uuid, Payment>,
    /// Its API for deployed units.
    pub(crate) service: Service,
}

impl Provider {
    /// All payments that were opened for one of the grid's payment IDs.
    pub(crate) fn payments_of(&self, payment_id: Uuid) -> impl Iterator<Item = &Payment> {
        let payments = self.payments.values();
        payments.filter(move |payment| payment.payment_id == payment_id)
    }

    /// The provider's response to a task. `job_key` is the idempotency key, which is the same for every retry.
    pub(crate) fn answer(&mut self, job_key: Uuid, task: &Task) -> TaskResult {
        if let Task::Open {
            payment_id,
            money,
            is_hold,
            ..
        } = task
        {
            self.payments.entry(job_key).or_insert(Payment {
                payment_id: *payment_id,
                money: *money,
                is_hold: *is_hold,
                result: None,
                refunds: BTreeMap::new(),
                external_refund: None,
                dispute: None,
                job_results: BTreeMap::new(),
            });
            return TaskResult::Opened {
                reference: job_key.to_string(),
                url: String::new(),
                receipt_due: false,
            };
        }
        let (Task::Watch { reference, .. }
        | Task::Look { reference, .. }
        | Task::Close { reference, .. }
        | Task::Capture { reference, .. }
        | Task::Release { reference, .. }
        | Task::Refund { reference, .. }
        | Task::Follow { reference, .. }
        | Task::Review { reference, .. }) = task
        else {
            return TaskResult::Paid;
        };
        // An unknown payment is reported as declined.
        let reference = Uuid::try_parse(reference).unwrap_or_default();
        let Some(payment) = self.payments.get_mut(&reference) else {
            return TaskResult::Declined;
        };
        if let Some(job_result) = payment.job_results.get(&job_key) {
            return job_result.clone();
        }
        let job_result = match task {
            Task::Watch {
                until, is_promised, ..
            } => payment.poll(reference, until.is_some(), *is_promised),
            Task::Look { .. } => match payment.poll(reference, true, false) {
                TaskResult::Left => TaskResult::NotYet,
                job_result => job_result,
            },
            Task::Close { .. } => payment.close_checkout(reference),
            Task::Capture { .. } => payment.end_hold(reference, true),
            Task::Release { .. } => payment.end_hold(reference, false),
            Task::Refund {
                refund_id,
                money,
                not_before,
                ..
            } => payment.refund(job_key, *refund_id, *money, not_before.is_some()),
            Task::Follow { refund_id, .. } => payment.poll_refund(job_key, *refund_id),
            _ => TaskResult::Reviewed(payment.review(reference)),
        };
        if let Task::Refund { .. } | Task::Review { .. } = task {
            payment.job_results.insert(job_key, job_result.clone());
        }
        job_result
    }
}
