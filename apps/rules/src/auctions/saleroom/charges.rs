//! Payments at the provider, for deposits and invoices.
//!
//! Only the provider's result ends a payment. A payment that its deposit or invoice no longer needs (late, duplicate, or of another
//! amount) is booked and then refunded.

use std::collections::BTreeMap;
use std::sync::Arc;

use grid_core::Timestamp;
use uuid::Uuid;

use super::accounts::{Charge, ChargeStage, OnlinePayment, Review};
use super::deposits::DEPOSIT_NOTE;
use super::invoices::total_of;
use super::messages::{DepositState, InvoicePayment, InvoiceState, PaidWith, Rejection};
use super::state::Sale;
use crate::messages::{self, Context};
use crate::payments::payment::{Item, Task, TaskResult};
use crate::payments::wallet::Account;
use crate::payments::wallet::messages::{PAYMENTS_OPEN_MAX, TOP_UP_TTL_MS};

/// The most line items sent to a provider; a longer invoice is sent as one item.
const ITEMS_MAX: usize = 50;

impl Sale {
    pub(super) fn enqueue_job(&self, context: Context, task: Task) {
        messages::enqueue_job(context, self.sale_id, &messages::Task::Saleroom(task));
    }

    pub(super) fn charge_mut(&mut self, payment_id: Uuid) -> Option<&mut Charge> {
        self.charges.get_mut(&payment_id).map(Arc::make_mut)
    }

    pub(super) fn check_charges(&self, paddle: u32) -> Result<(), Rejection> {
        let has_room = (self.bidder(paddle).open_charges as usize) < PAYMENTS_OPEN_MAX;
        has_room.then_some(()).ok_or(Rejection::TooManyPayments {})
    }

    pub(super) fn posting_note(&self, invoice: Option<u32>) -> String {
        invoice
            .map_or(DEPOSIT_NOTE, |number| {
                &self.stored_invoice(number).invoice.reference
            })
            .to_owned()
    }

    /// The invoice's lines if they add up to `minor`, and otherwise one item.
    fn items(&self, invoice: Option<u32>, minor: i64) -> Vec<Item> {
        let lines = invoice
            .into_iter()
            .flat_map(|number| self.uncredited_lines(number));
        let items = lines.map(|line| Item {
            what: line.title,
            money: line.cost.total,
        });
        let items: Vec<_> = items.take(ITEMS_MAX).collect();
        if items.iter().map(|item| item.money.minor).sum::<i64>() == minor {
            return items;
        }
        vec![self.summary_item(invoice, minor)]
    }

    pub(super) fn summary_item(&self, invoice: Option<u32>, minor: i64) -> Item {
        let what = format!("{}: {}", self.terms.title, self.posting_note(invoice));
        Item {
            what,
            money: self.money(minor),
        }
    }

    /// Requests a payment page for a paddle's invoice, or else for its deposit.
    pub(super) fn open_charge(
        &mut self,
        context: Context,
        (paddle, invoice): (u32, Option<u32>),
        minor: i64,
        is_hold: bool,
    ) -> Uuid {
        let payment_id = context.mint_id();
        let charge = Charge {
            paddle,
            invoice,
            minor,
            stage: ChargeStage::Open,
            opened_at: context.now(),
            reference: None,
            url: None,
            receipt_due: false,
            refunds: BTreeMap::new(),
            lost: 0,
            set_off: 0,
            review: Review::None,
        };
        self.charges.insert(payment_id, Arc::new(charge));
        self.bidder_mut(paddle).open_charges += 1;
        let task = Task::Open {
            payment_id,
            money: self.money(minor),
            what: Some(self.summary_item(invoice, minor).what),
            until: Some(context.now() + TOP_UP_TTL_MS),
            buyer: Some(self.bidder(paddle).user),
            items: self.items(invoice, minor),
            may_take_days: invoice.is_some(),
            is_hold,
        };
        self.enqueue_job(context, task);
        payment_id
    }

    /// Enqueues a task for a payment at the stage `from`, and moves it to the stage `to`.
    fn advance_charge(
        &mut self,
        context: Context,
        payment_id: Uuid,
        (from, to): (ChargeStage, ChargeStage),
        task: fn(Uuid, String) -> Task,
    ) {
        if let Some(charge) = self
            .charge_mut(payment_id)
            .filter(|charge| charge.stage == from)
            && let Some(reference) = charge.reference.clone()
        {
            (charge.stage, charge.url) = (to, None);
            self.enqueue_job(context, task(payment_id, reference));
        }
    }

    /// Closes a payment page that is no longer needed. A page that is still being opened is closed once it exists.
    pub(super) fn close_checkout(&mut self, context: Context, payment_id: Option<Uuid>) {
        if let Some(payment_id) = payment_id {
            let close = |payment_id, reference| Task::Close {
                payment_id,
                reference,
            };
            self.advance_charge(
                context,
                payment_id,
                (ChargeStage::Open, ChargeStage::Open),
                close,
            );
        }
    }

    pub(super) fn capture(&mut self, context: Context, payment_id: Uuid) {
        let capture = |payment_id, reference| Task::Capture {
            payment_id,
            reference,
        };
        self.advance_charge(
            context,
            payment_id,
            (ChargeStage::Held, ChargeStage::Capturing),
            capture,
        );
    }

    pub(super) fn release(&mut self, context: Context, payment_id: Uuid) {
        let release = |payment_id, reference| Task::Release {
            payment_id,
            reference,
        };
        self.advance_charge(
            context,
            payment_id,
            (ChargeStage::Held, ChargeStage::Releasing),
            release,
        );
    }

    /// Requests the second receipt, if the law requires one when a paid invoice's lots are handed over.
    pub(super) fn request_receipt(&self, context: Context, number: u32) {
        let stored = self.stored_invoice(number);
        let last = OnlinePayment {
            minor: total_of(&self.uncredited_lines(number)) - stored.prepayments.sum(),
            charge: stored.charge,
        };
        for &OnlinePayment { minor, charge } in stored.prepayments.online.iter().chain([&last]) {
            let known = charge.and_then(|payment_id| self.charges.get_key_value(&payment_id));
            let Some((&payment_id, charge)) = known.filter(|(_, it)| it.receipt_due) else {
                continue;
            };
            let receipt = Task::Receipt {
                payment_id,
                reference: charge.reference.clone().unwrap_or_default(),
                buyer: stored.invoice.buyer,
                money: self.money(minor),
                items: self.items(Some(number), minor),
            };
            self.enqueue_job(context, receipt);
        }
    }

    /// Whether its deposit or invoice waits for just this payment.
    fn awaits_payment(&self, payment_id: Uuid, charge: &Charge) -> bool {
        match charge.invoice.map(|number| self.stored_invoice(number)) {
            Some(stored) => {
                stored.charge == Some(payment_id) && stored.invoice.state == InvoiceState::Open
            }
            None => self.bidder(charge.paddle).charge == Some(payment_id),
        }
    }

    /// Handles the provider's result, which is `None` if an operator dropped the job.
    pub(super) fn on_provider_result(
        &mut self,
        context: Context,
        task: &Task,
        result: Option<&TaskResult>,
    ) {
        use TaskResult::{Held, Lapsed, Left, NotYet, Opened, Paid, Promised};

        let payment_id = task.payment_id();
        let Some(charge) = self.charges.get(&payment_id).cloned() else {
            return;
        };
        let is_open = charge.stage == ChargeStage::Open;
        let is_awaited = self.awaits_payment(payment_id, &charge);
        match (task, result) {
            (Task::Refund { refund_id, .. } | Task::Follow { refund_id, .. }, _) => {
                self.on_refund_result(context, (payment_id, *refund_id), result);
            }
            (Task::Review { .. }, _) => self.on_review_result(context, payment_id, result),
            _ if charge.stage == ChargeStage::Paid => {}
            (
                Task::Open { until, .. },
                Some(Opened {
                    reference,
                    url,
                    receipt_due,
                }),
            ) => {
                if let Some(charge) = self.charge_mut(payment_id) {
                    charge.receipt_due = *receipt_due;
                }
                self.watch_charge(context, payment_id, (reference, Some(url)), (*until, false));
                match is_awaited {
                    true => self.refresh_bidder_pages(context, charge.paddle),
                    false => self.close_checkout(context, Some(payment_id)),
                }
            }
            (_, Some(Paid)) => {
                self.set_charge_stage(payment_id, ChargeStage::Paid);
                self.on_paid(context, payment_id, &charge);
            }
            // A page can be watched and closed at once, and the second result has nothing to do.
            (Task::Watch { .. } | Task::Close { .. }, _) if !is_open => {}
            (Task::Watch { .. } | Task::Close { .. }, Some(Held)) => {
                self.set_charge_stage(payment_id, ChargeStage::Held);
                match is_awaited && charge.invoice.is_none() {
                    true => self.on_card_hold(context, charge.paddle, payment_id),
                    false => self.release(context, payment_id),
                }
            }
            (
                Task::Watch {
                    reference,
                    is_promised,
                    ..
                },
                Some(status @ (Promised | Left | NotYet)),
            ) => {
                let is_promised = *is_promised || *status == Promised;
                self.watch_charge(context, payment_id, (reference, None), (None, is_promised));
                match charge.invoice {
                    _ if !is_awaited => {}
                    Some(number) if is_promised => {
                        self.set_payment_status(context, number, InvoicePayment::Promised)
                    }
                    _ if is_promised => self.refresh_bidder_pages(context, charge.paddle),
                    _ => self.on_unpaid(context, &charge),
                }
            }
            (Task::Close { .. }, result) if result != Some(&Lapsed) => {}
            _ => {
                self.set_charge_stage(payment_id, ChargeStage::Releasing);
                self.charges.remove(&payment_id);
                if is_awaited {
                    self.on_unpaid(context, &charge);
                }
            }
        }
    }

    fn watch_charge(
        &mut self,
        context: Context,
        payment_id: Uuid,
        (reference, url): (&String, Option<&String>),
        (until, is_promised): (Option<Timestamp>, bool),
    ) {
        if let Some(charge) = self.charge_mut(payment_id) {
            (charge.reference, charge.url) = (Some(reference.clone()), url.cloned());
        }
        let reference = reference.clone();
        self.enqueue_job(
            context,
            Task::Watch {
                payment_id,
                reference,
                until,
                is_promised,
            },
        );
    }

    fn set_charge_stage(&mut self, payment_id: Uuid, stage: ChargeStage) {
        if let Some(charge) = self.charge_mut(payment_id) {
            let (paddle, was_open) = (charge.paddle, charge.stage == ChargeStage::Open);
            (charge.stage, charge.url) = (stage, None);
            self.bidder_mut(paddle).open_charges -= u32::from(was_open);
        }
    }

    fn on_unpaid(&mut self, context: Context, charge: &Charge) {
        if let Some(number) = charge.invoice {
            self.stored_invoice_mut(number).charge = None;
            return self.set_payment_status(context, number, InvoicePayment::Declined);
        }
        self.bidder_mut(charge.paddle).charge = None;
        self.set_deposit(context, charge.paddle, DepositState::Failed);
    }

    fn on_paid(&mut self, context: Context, payment_id: Uuid, charge: &Charge) {
        self.book(
            context,
            (Account::Cash, charge.minor),
            &self.posting_note(charge.invoice),
        );
        match charge.invoice {
            // This includes an abandoned page, because the buyer has paid the amount due.
            Some(number) if self.is_due(number, charge.minor) => {
                let other = self.stored_invoice_mut(number).charge.replace(payment_id);
                self.close_checkout(context, other);
                self.settle(context, number, PaidWith::Provider);
            }
            None if self.awaits_payment(payment_id, charge) => {
                self.set_deposit(context, charge.paddle, DepositState::Charged);
            }
            _ => self.refund_charge(context, payment_id, charge.minor),
        }
    }
}
