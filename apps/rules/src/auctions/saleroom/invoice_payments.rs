//! Invoice payments from a wallet or at the provider.

use super::messages::{
    DepositState, InvoicePayment, InvoiceState, PaidWith, PayInvoice, PayWith, Rejection,
};
use super::notifications::check_queues;
use super::state::Sale;
use crate::ids::UserId;
use crate::messages::Context;
use crate::money::Money;
use crate::payments::wallet::messages::{Movement, SaleMoney};

impl Sale {
    pub(super) fn pay(
        &mut self,
        context: Context,
        user: UserId,
        request: PayInvoice,
    ) -> Result<u32, Rejection> {
        let (number, stored) = (request.number, self.find_invoice(request.number)?);
        if stored.invoice.buyer != user {
            return Err(Rejection::NotFound("invoice".to_owned()));
        }
        if stored.is_collecting {
            return Ok(number);
        }
        stored.check_open()?;
        check_queues(context)?;
        let (paddle, money, page) = (stored.invoice.paddle, stored.invoice.due, stored.charge);
        match request.pay_with {
            PayWith::Provider if page.is_some() => return Ok(number),
            PayWith::Provider => {
                self.check_charges(paddle)?;
                let payment_id =
                    self.open_charge(context, (paddle, Some(number)), money.minor, false);
                self.stored_invoice_mut(number).charge = Some(payment_id);
            }
            PayWith::Wallet => {
                let bidder = self.bidder(paddle);
                let may_use_deposit = bidder.deposit == DepositState::InWallet
                    && bidder.defaulted == 0
                    && bidder.is_closed
                    && self.open_invoices(paddle) == 1;
                let note = stored.invoice.reference.clone();
                self.send_to_wallet(
                    context,
                    user,
                    SaleMoney::Collect {
                        number,
                        money,
                        note,
                        may_use_deposit,
                    },
                );
                self.stored_invoice_mut(number).is_collecting = true;
            }
        }
        if self.stored_invoice(number).payment != Some(InvoicePayment::Promised) {
            self.stored_invoice_mut(number).payment = Some(InvoicePayment::UnderWay);
        }
        Ok(number)
    }

    pub(super) fn set_payment_status(
        &mut self,
        context: Context,
        number: u32,
        payment: InvoicePayment,
    ) {
        self.stored_invoice_mut(number).payment = Some(payment);
        self.refresh_bidder_pages(context, self.stored_invoice(number).invoice.paddle);
    }

    pub(super) fn is_due(&self, number: u32, minor: i64) -> bool {
        let invoice = &self.stored_invoice(number).invoice;
        invoice.state == InvoiceState::Open && invoice.due.minor == minor
    }

    /// Handles a wallet's reply. A payment at the provider may have been faster.
    pub(super) fn on_wallet_payment(
        &mut self,
        context: Context,
        number: u32,
        paid: Option<Money>,
        used_deposit: bool,
    ) {
        let Ok(stored) = self.find_invoice(number) else {
            return;
        };
        let (paddle, buyer, note) = (
            stored.invoice.paddle,
            stored.invoice.buyer,
            stored.invoice.reference.clone(),
        );
        let is_awaited = stored.invoice.state == InvoiceState::Open
            && stored.payment != Some(InvoicePayment::Promised);
        self.stored_invoice_mut(number).is_collecting = false;
        if used_deposit {
            self.set_deposit(context, paddle, DepositState::Returned);
        }
        let Some(Money { minor, .. }) = paid else {
            if is_awaited {
                self.set_payment_status(context, number, InvoicePayment::TooLittle);
            }
            return;
        };
        self.escrow += minor;
        if !self.is_due(number, minor) {
            return self.pay_out(context, buyer, (Movement::SaleRefunded, minor), &note);
        }
        let page = self.stored_invoice_mut(number).charge.take();
        self.close_checkout(context, page);
        self.settle(context, number, PaidWith::Wallet);
    }
}
