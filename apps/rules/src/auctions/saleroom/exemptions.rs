//! Tax exemptions. An invoice never changes, so a credit note cancels it and a new one has the right tax.

use super::checks::{invalid, require};
use super::invoices::InvoiceRecipient;
use super::messages::{CorrectionKind, Exemption, InvoiceState, Rejection, SetExemption};
use super::notifications::check_queues;
use super::state::Sale;
use crate::feature_level::LEVEL_PERSONS;
use crate::ids::UserId;
use crate::messages::Context;

impl Sale {
    pub(super) fn set_exemption(
        &mut self,
        context: Context,
        by: UserId,
        request: SetExemption,
    ) -> Result<(), Rejection> {
        let (paddle, exemption) = (request.paddle, request.exemption);
        let bidder = self.find_bidder(paddle)?;
        let rule = "this sale was published before buyers could be exempt";
        require(self.has_consignment_rules, "exemption", rule)?;
        let (open, mut paid) = self.invoices_to_exempt(context, request)?;
        if exemption == Some(Exemption::IntraCommunity) {
            let mut billings = (open.iter().chain(&paid))
                .flat_map(|number| &self.stored_invoice(*number).billing)
                .chain(&bidder.billing);
            let has_tax_ids = self.terms.issuer.tax_id.is_some()
                && billings.all(|billing| billing.tax_id.is_some());
            let rule = "it needs the VAT numbers of the buyer and of the issuer";
            require(has_tax_ids, "exemption", rule)?;
        }
        paid.retain(|number| self.stored_invoice(*number).invoice.exemption != exemption);
        let changes_paddle = request.number.is_none() && bidder.exemption != exemption;
        if !changes_paddle && paid.is_empty() {
            return Ok(());
        }
        check_queues(context)?;
        if changes_paddle {
            self.bidder_mut(paddle).exemption = exemption;
            self.emit_paddle(context, paddle);
        }
        for number in open {
            self.replace_exempt(context, number, exemption);
        }
        for number in paid {
            self.replace_paid_exempt(context, number, exemption);
        }
        self.set_off_refunds(context, paddle);
        self.log(context, by, CorrectionKind::Exemption, Some(paddle));
        Ok(())
    }

    /// The open and the paid invoices that a request concerns.
    fn invoices_to_exempt(
        &self,
        context: Context,
        request: SetExemption,
    ) -> Result<(Vec<u32>, Vec<u32>), Rejection> {
        let bidder = self.bidder(request.paddle);
        let in_state = |state| -> Vec<u32> {
            let numbers = bidder.invoices.iter().copied();
            numbers
                .filter(|number| self.stored_invoice(*number).invoice.state == state)
                .collect()
        };
        let (open, paid) = (in_state(InvoiceState::Open), in_state(InvoiceState::Paid));
        if let Some(number) = request.number {
            require(
                paid.contains(&number),
                "number",
                "a paid invoice of this paddle",
            )?;
            return Ok((Vec::new(), vec![number]));
        }
        open.iter()
            .try_for_each(|number| self.stored_invoice(*number).check_open())?;
        if !bidder.is_closed || !open.is_empty() {
            return Ok((open, Vec::new()));
        }
        if context.feature_level() < LEVEL_PERSONS {
            let rule = "the bidder has no open invoice, and a paid invoice keeps its amounts";
            return invalid("paddle", rule);
        }
        require(
            !paid.is_empty(),
            "paddle",
            "the bidder has no open or paid invoice",
        )?;
        Ok((Vec::new(), paid))
    }

    fn replace_exempt(
        &mut self,
        context: Context,
        number: u32,
        exemption: Option<Exemption>,
    ) -> u32 {
        let to = InvoiceRecipient {
            exemption,
            ..self.recipient_of(number)
        };
        self.replace_open(context, number, to)
    }

    /// The payments move to the new invoice, which returns their excess. If its tax is higher, it stays open for the rest.
    fn replace_paid_exempt(&mut self, context: Context, number: u32, exemption: Option<Exemption>) {
        let old = self.stored_invoice(number).clone();
        self.reopen_invoice(context, number);
        // The old due date may have passed long ago.
        self.stored_invoice_mut(number).invoice.due_at = None;
        let new = self.replace_exempt(context, number, exemption);
        let cancelled = &mut self.stored_invoice_mut(number).invoice;
        (cancelled.due_at, cancelled.paid_at, cancelled.paid_with) = (
            old.invoice.due_at,
            old.invoice.paid_at,
            old.invoice.paid_with,
        );
        self.emit_invoice(context, number);
        let stored = self.stored_invoice_mut(new);
        (stored.tracking, stored.invoice.is_disputed) = (old.tracking, old.invoice.is_disputed);
        self.emit_invoice(context, new);
    }
}
