//! Stores an event's invoices, and erases their recipients when the legal retention period ends.
//!
//! All invoices of an event have the same period, so they are erased in the order of their numbers.

use grid_core::Timestamp;

use super::extras::Extras;
use super::space::{BoxOfficeDomain, EventWriter};
use super::state::Event;
use crate::common::weight::logical_size;
use crate::feature_level::LEVEL_REPAIRS;
use crate::ids::EventId;
use crate::messages::Context;
use crate::moment::Moment;
use crate::payments::billing::Party;
use crate::ticketing::show::model::KEEP_YEARS_DEFAULT;
use crate::ticketing::show::settings::IssuedInvoice;

/// The most invoices that one firing of the deadline erases. The deadline stays due for the rest.
const ERASURE_BATCH_MAX: usize = 256;
/// The work of erasing one recipient, in steps.
const ERASURE_STEPS: u64 = 100;

impl Extras {
    fn retention_end(&self, invoice: &IssuedInvoice) -> Moment {
        let years = self.settings.billing.keep_years;
        invoice
            .issued_at
            .end_of_year(years.unwrap_or(KEEP_YEARS_DEFAULT))
    }

    /// The end of the period of the oldest invoice that still has its recipient.
    fn next_retention_end(&self) -> Option<Moment> {
        Some(self.retention_end(self.invoices.get(self.erased_invoices)?))
    }
}

impl Event {
    /// When the next recipients of invoices are erased.
    pub(super) fn invoice_erasure_at(&self) -> Option<Timestamp> {
        Some(self.head.extras.as_ref()?.erase_at?.0)
    }
}

impl BoxOfficeDomain {
    fn extras(&self, event_id: EventId) -> Option<&Extras> {
        self.event(event_id)?.0.head.extras.as_deref()
    }

    /// Numbers start at 1.
    pub(crate) fn invoice(&self, event_id: EventId, number: u32) -> Option<&IssuedInvoice> {
        let invoices = &self.extras(event_id)?.invoices;
        invoices.get(number.checked_sub(1)? as usize)
    }

    /// When an invoice loses its recipient. `None` once it has, and below feature level 26.
    pub(crate) fn invoice_kept_until(&self, event_id: EventId, number: u32) -> Option<Moment> {
        let extras = self.extras(event_id)?;
        let end = extras.retention_end(self.invoice(event_id, number)?);
        (number as usize > extras.erased_invoices).then_some(end.max(extras.erase_at?))
    }

    /// Returns the invoice's number.
    pub(crate) fn add_invoice(
        &mut self,
        context: Context,
        event_id: EventId,
        invoice: IssuedInvoice,
    ) -> Option<u32> {
        let EventWriter { event, index, .. } = self.writer(event_id)?;
        index.sizes.history += logical_size(&invoice);
        let invoices = &mut event.extras_mut().invoices;
        invoices.push(invoice);
        let number = invoices.len() as u32;
        self.plan_invoice_erasure(context, event_id);
        Some(number)
    }

    /// Gives an event its deadline, unless it has one. Invoices from below feature level 26 have none yet.
    pub(crate) fn plan_invoice_erasure(&mut self, context: Context, event_id: EventId) {
        let unplanned = self.extras(event_id).filter(|it| it.erase_at.is_none());
        if context.feature_level() >= LEVEL_REPAIRS
            && let Some(at) = unplanned.and_then(Extras::next_retention_end)
        {
            self.set_invoice_erasure(event_id, Some(at));
        }
    }

    /// Applies [`Self::plan_invoice_erasure`] to all events, when the feature level rises to 26.
    pub(crate) fn plan_all_invoice_erasures(&mut self, context: Context) {
        for event_id in Vec::from_iter(self.event_ids()) {
            self.plan_invoice_erasure(context, event_id);
        }
    }

    /// Follows an edit of `keep_years`. Nothing is erased before the current year ends, so that a typo can be corrected.
    pub(crate) fn replan_invoice_erasure(&mut self, context: Context, event_id: EventId) {
        if let Some(at) = self.extras(event_id).and_then(Extras::next_retention_end) {
            let earliest = Moment(context.now()).end_of_year(0);
            self.set_invoice_erasure(event_id, Some(at.max(earliest)));
        }
    }

    fn set_invoice_erasure(&mut self, event_id: EventId, at: Option<Moment>) {
        let Some(EventWriter { event, .. }) = self.writer(event_id) else {
            return;
        };
        if let Some(before) = std::mem::replace(&mut event.extras_mut().erase_at, at) {
            self.invoice_erasures.remove(&(before.0, event_id));
        }
        self.invoice_erasures.extend(at.map(|at| (at.0, event_id)));
    }

    /// Fires the earliest deadline of `invoice_erasures`.
    pub(crate) fn erase_due_recipients(&mut self, context: Context) {
        let Some((_, event_id)) = self.invoice_erasures.pop_first() else {
            return;
        };
        let Some(EventWriter { event, index, .. }) = self.writer(event_id) else {
            return;
        };
        let extras = event.extras_mut();
        for _ in 0..ERASURE_BATCH_MAX {
            let is_due = |end: Moment| end.0 <= context.now();
            let is_due = extras.next_retention_end().is_some_and(is_due);
            let next = is_due.then(|| extras.invoices.get_mut(extras.erased_invoices));
            let Some(invoice) = next.flatten() else {
                break;
            };
            index.sizes.history -= logical_size(&*invoice);
            invoice.to = Party::ERASED;
            index.sizes.history += logical_size(&*invoice);
            extras.erased_invoices += 1;
            context.spend(ERASURE_STEPS);
        }
        let next = extras.next_retention_end();
        self.set_invoice_erasure(event_id, next);
    }
}
