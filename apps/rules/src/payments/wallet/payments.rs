//! Top-ups and withdrawals: their outbox jobs for the payment provider, and the handling of the results.
//!
//! ```text
//!   TopUp ──► Opening ──url──► Open ──paid──► money in the wallet, exchanged where a quote says so
//!                 └──────────────┴──► Declined │ Lapsed
//!   Withdraw ──► PayingOut, the money is held ──► Paid │ Declined, the money is back
//! ```
//!
//! Only the provider's result ends a payment, because a user may pay just as they cancel it or as it expires. Such a payment gets a
//! [`PaymentDetail`], no longer counts towards the limit of open payments, and is still polled.

use grid_core::Timestamp;
use grid_core::relay::outbox::OutboxJob;
use uuid::Uuid;

use super::books::Account;
use super::messages::{
    Change, Done, Movement, PAYMENTS_KEPT_MAX, PAYMENTS_OPEN_MAX, Payment, PaymentChanged,
    PaymentDetail, PaymentStage, Rejection, TOP_UP_TTL_MS, TopUp, Withdraw,
};
use super::space::{Booking, WalletDomain, check_amount, invalid};
use super::state::StoredPayment;
use crate::feature_level::{LEVEL_ORDER_TERMS, LEVEL_PAYMENT_TRACKING};
use crate::ids::UserId;
use crate::messages::{self, Context};
use crate::money::Money;
use crate::payments::payment::{Task, TaskResult};

impl WalletDomain {
    pub(super) fn top_up(
        &mut self,
        context: Context,
        by: UserId,
        command: TopUp,
    ) -> Result<Done, Rejection> {
        let TopUp { money, quote_id } = command;
        check_amount("money", money)?;
        // Otherwise the user would pay, and never get the exchange that they ordered.
        if let Some(quote_id) = quote_id.filter(|_| context.feature_level() >= LEVEL_ORDER_TERMS) {
            self.valid_quote(context, by, quote_id)?;
        }
        let payment = self.new_payment(context, by, money, PaymentStage::Opening)?;
        let tracks_payments = context.feature_level() >= LEVEL_PAYMENT_TRACKING;
        let task = Task::Open {
            payment_id: payment.payment_id,
            money,
            what: None,
            until: tracks_payments.then(|| context.now() + TOP_UP_TTL_MS),
            buyer: None,
            items: Vec::new(),
            // No seats depend on a top-up, so slow payment methods are fine.
            may_take_days: tracks_payments,
            is_hold: false,
        };
        Ok(self.store_and_enqueue(context, by, (payment, quote_id), task))
    }

    pub(super) fn withdraw(
        &mut self,
        context: Context,
        by: UserId,
        command: Withdraw,
    ) -> Result<Done, Rejection> {
        let Withdraw { money } = command;
        check_amount("money", money)?;
        self.check_funds(by, money)?;
        let payment = self.new_payment(context, by, money, PaymentStage::PayingOut)?;
        let accounts = (Account::Available, Account::Held);
        let held = Booking::new(
            Movement::WithdrawalHeld,
            payment.payment_id,
            money,
            accounts,
        );
        self.book(context, by, held);
        let task = Task::PayOut {
            payment_id: payment.payment_id,
            user: by,
            money,
        };
        Ok(self.store_and_enqueue(context, by, (payment, None), task))
    }

    /// Creates a payment, if the user's limits allow another.
    fn new_payment(
        &self,
        context: Context,
        by: UserId,
        money: Money,
        stage: PaymentStage,
    ) -> Result<Payment, Rejection> {
        let payments = self
            .find_person(by)
            .map(|person| person.payments.as_slice());
        let payments = payments.unwrap_or_default();
        if payments.iter().filter(|stored| stored.is_active()).count() >= PAYMENTS_OPEN_MAX {
            return Err(Rejection::TooManyPayments {});
        }
        if payments.len() >= PAYMENTS_KEPT_MAX || !context.may_open_job() {
            return Err(Rejection::Busy {});
        }
        Ok(Payment {
            payment_id: context.mint_id(),
            money,
            stage,
            url: None,
            detail: None,
        })
    }

    /// Stores a new payment, and enqueues its job for the provider.
    fn store_and_enqueue(
        &mut self,
        context: Context,
        by: UserId,
        (payment, quote_id): (Payment, Option<Uuid>),
        task: Task,
    ) -> Done {
        let stored = StoredPayment {
            payment: payment.clone(),
            quote_id,
            reference: None,
        };
        self.person_mut(by).payments.push(stored);
        enqueue_job(context, by, task);
        emit_payment(context, by, payment.clone());
        Done::Payment(payment)
    }

    /// Cancels a payment for its owner, and closes its page if the provider can.
    pub(super) fn end_payment(
        &mut self,
        context: Context,
        by: UserId,
        payment_id: Uuid,
    ) -> Result<Done, Rejection> {
        let index = self
            .payment_index(by, payment_id)
            .ok_or(Rejection::NotFound {})?;
        let stored = &mut self.person_mut(by).payments[index];
        if stored.payment.stage == PaymentStage::PayingOut {
            return Err(invalid("payment_id: money is being paid out by it"));
        }
        if stored.is_active() {
            if !context.may_open_job() {
                return Err(Rejection::Busy {});
            }
            stored.payment.detail = Some(PaymentDetail::Ended);
            stored.payment.url = None;
            let reference = stored.reference.clone();
            let payment = stored.payment.clone();
            if let Some(reference) = reference {
                close(context, by, payment_id, reference);
            }
            emit_payment(context, by, payment);
        }
        Ok(Done::Payment(
            self.person_mut(by).payments[index].payment.clone(),
        ))
    }

    pub(super) fn payment_index(&self, user: UserId, payment_id: Uuid) -> Option<usize> {
        let has_id = |stored: &StoredPayment| stored.payment.payment_id == payment_id;
        self.find_person(user)?.payments.iter().position(has_id)
    }

    /// Handles a provider's result, which is `None` if an operator dropped the job.
    pub(crate) fn finish_payment(
        &mut self,
        context: Context,
        job: &OutboxJob,
        task: &Task,
        result: Option<&TaskResult>,
    ) {
        let user = UserId(job.entity);
        let Some(index) = self.payment_index(user, task.payment_id()) else {
            return;
        };
        if let (Task::Open { until, .. }, Some(TaskResult::Opened { reference, url, .. })) =
            (task, result)
        {
            let page = (reference.clone(), url.clone());
            return self.on_page_opened(context, (user, index), page, *until);
        }
        if context.feature_level() >= LEVEL_PAYMENT_TRACKING {
            match (task, result) {
                (Task::Close { .. }, Some(TaskResult::Paid | TaskResult::Lapsed)) => {}
                // The `Watch` job reports the payment's result.
                (Task::Close { .. }, _) => return,
                (Task::Watch { reference, .. }, Some(TaskResult::Promised)) => {
                    let detail = PaymentDetail::Promised;
                    return self.keep_polling(context, (user, index), reference, detail);
                }
                (Task::Watch { reference, .. }, Some(TaskResult::Left | TaskResult::NotYet)) => {
                    let detail = PaymentDetail::Left;
                    return self.keep_polling(context, (user, index), reference, detail);
                }
                _ => {}
            }
        }
        self.book_result(context, (user, index), task, result);
    }

    /// Publishes the URL of the payment page, and starts polling.
    fn on_page_opened(
        &mut self,
        context: Context,
        (user, index): (UserId, usize),
        (reference, url): (String, String),
        until: Option<Timestamp>,
    ) {
        let stored = &mut self.person_mut(user).payments[index];
        let is_active = stored.is_active();
        stored.payment.stage = PaymentStage::Open;
        stored.payment.url = is_active.then_some(url);
        if context.feature_level() >= LEVEL_PAYMENT_TRACKING {
            stored.reference = Some(reference.clone());
        }
        let payment = stored.payment.clone();
        let payment_id = payment.payment_id;
        let watch = Task::Watch {
            payment_id,
            reference: reference.clone(),
            until,
            is_promised: false,
        };
        enqueue_job(context, user, watch);
        if !is_active {
            close(context, user, payment_id, reference);
        }
        emit_payment(context, user, payment);
    }

    /// Keeps polling a payment that is overdue or pending, without a deadline.
    fn keep_polling(
        &mut self,
        context: Context,
        (user, index): (UserId, usize),
        reference: &str,
        detail: PaymentDetail,
    ) {
        let payment = &mut self.person_mut(user).payments[index].payment;
        if detail == PaymentDetail::Promised || payment.detail.is_none() {
            payment.detail = Some(detail);
        }
        payment.url = None;
        let payment = payment.clone();
        let watch = Task::Watch {
            payment_id: payment.payment_id,
            reference: reference.to_owned(),
            until: None,
            is_promised: payment.detail == Some(PaymentDetail::Promised),
        };
        enqueue_job(context, user, watch);
        emit_payment(context, user, payment);
    }

    /// Books the result of a finished payment.
    pub(super) fn book_result(
        &mut self,
        context: Context,
        (user, index): (UserId, usize),
        task: &Task,
        result: Option<&TaskResult>,
    ) {
        let StoredPayment {
            mut payment,
            quote_id,
            ..
        } = self.person_mut(user).payments.remove(index);
        let is_paid = result == Some(&TaskResult::Paid);
        payment.url = None;
        payment.detail = None;
        payment.stage = match result {
            Some(TaskResult::Paid) => PaymentStage::Paid,
            Some(TaskResult::Lapsed) => PaymentStage::Lapsed,
            _ => PaymentStage::Declined,
        };
        let (movement, accounts) = match (task, is_paid) {
            (Task::PayOut { .. }, true) => (Movement::Withdrawn, (Account::Held, Account::Cash)),
            (Task::PayOut { .. }, false) => {
                let back = (Account::Held, Account::Available);
                (Movement::WithdrawalReturned, back)
            }
            (_, true) => (Movement::ToppedUp, (Account::Cash, Account::Available)),
            (_, false) => return emit_payment(context, user, payment),
        };
        let booking = Booking::new(movement, payment.payment_id, payment.money, accounts);
        self.book(context, user, booking);
        emit_payment(context, user, payment);
        if let Some(quote_id) = quote_id {
            // If the quote has expired or was used meanwhile, the money stays in the currency that was paid.
            let _ = self.exchange(context, user, quote_id);
        }
    }
}

/// Enqueues an outbox job for the payment provider.
fn enqueue_job(context: Context, user: UserId, task: Task) {
    messages::enqueue_job(context, user.0, &messages::Task::Wallet(task));
}

pub(super) fn close(context: Context, user: UserId, payment_id: Uuid, reference: String) {
    let task = Task::Close {
        payment_id,
        reference,
    };
    enqueue_job(context, user, task);
}

fn emit_payment(context: Context, user: UserId, payment: Payment) {
    let changed = PaymentChanged { user, payment };
    context.emit(Change::PaymentChanged(changed));
}
