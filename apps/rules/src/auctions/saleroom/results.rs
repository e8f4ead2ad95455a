//! Changes the result of a closed lot: gives it to another buyer, or sells it after the bidding.

use super::checks::{self, LINE_BYTES_MAX, amount, invalid, require};
use super::invoices::InvoiceRecipient;
use super::lot_state::{Lead, Offer};
use super::messages::{
    BID_MINOR_MAX, ChangeBuyer, Channel, Correction, CorrectionKind, InvoiceState, LotEvent,
    LotState, PaddleKind, Party, PriceReason, Rejection, SaleStage, SellLot,
};
use super::notifications::check_queues;
use super::state::Sale;
use crate::accounts::person::messages::{Mail, MailKind};
use crate::feature_level::{LEVEL_RECOVERY, LEVEL_REPAIRS};
use crate::ids::{Actor, UserId};
use crate::messages::Context;

pub(super) fn check_reason(reason: Option<&String>) -> Result<(), Rejection> {
    Ok(checks::text("reason", reason, LINE_BYTES_MAX)?)
}

impl Sale {
    pub(super) fn change_buyer(
        &mut self,
        context: Context,
        by: Actor,
        request: ChangeBuyer,
    ) -> Result<u32, Rejection> {
        let (number, paddle, lot) = (request.lot, request.paddle, self.find_lot(request.lot)?);
        check_reason(request.reason.as_ref())?;
        let Some(before) = lot.lead.filter(|_| lot.state == LotState::Sold) else {
            return invalid("lot", "it is not sold: sell_lot sells an unsold lot");
        };
        require(
            before.paddle != paddle,
            "paddle",
            "it is already the lot's buyer",
        )?;
        require(
            lot.promotion_minor() == 0,
            "lot",
            "its bid has a promotion: take the lot back, then use sell_lot",
        )?;
        let why = match before.why {
            PriceReason::Agreed => PriceReason::Agreed,
            _ => PriceReason::Bid,
        };
        let lead = Lead {
            paddle,
            why,
            ..before
        };
        let to = self.check_buyer(number, lead, request.billing)?;
        check_queues(context)?;
        let invoice = self.invoice_with(before.paddle, number);
        if let Some(invoice) = invoice {
            self.credit_lines(context, by, invoice, &[number])?;
            self.end_deposit(context, before.paddle);
        }
        self.notify_paddle(context, before.paddle, MailKind::LotRevoked, number);
        self.award(context, number, lead, LotEvent::BuyerChanged);
        self.remove_winning_bid(number, before);
        self.invoice_award(context, number, to, invoice.is_some());
        let entry = Correction {
            previous_paddle: Some(before.paddle),
            ..self.result_entry(
                context,
                by.user,
                (CorrectionKind::Buyer, number),
                request.reason,
            )
        };
        self.append_to_log(context, entry);
        Ok(number)
    }

    pub(super) fn sell_lot(
        &mut self,
        context: Context,
        by: UserId,
        request: SellLot,
    ) -> Result<u32, Rejection> {
        let (number, paddle, lot) = (request.lot, request.paddle, self.find_lot(request.lot)?);
        check_reason(request.reason.as_ref())?;
        require(!lot.is_unfinished(), "lot", "its bidding has not ended")?;
        require(
            lot.state != LotState::Sold,
            "lot",
            "it is sold: use change_buyer, or take it back first",
        )?;
        require(
            lot.offered.is_none(),
            "lot",
            "its bidder has not answered an offer",
        )?;
        let price = match (request.price, lot.lead) {
            (Some(price), _) => amount("price", (price, self.terms.currency), 1..=BID_MINOR_MAX)?,
            (None, Some(lead)) => lead.price - lot.promotion_minor(),
            (None, None) => return invalid("price", "required for a lot without bids"),
        };
        let is_below_reserve = price < lot.reserve();
        require(
            !is_below_reserve || request.reason.is_some(),
            "reason",
            "required for a price below the reserve",
        )?;
        let why = PriceReason::Agreed;
        let lead = Lead { paddle, price, why };
        let to = self.check_buyer(number, lead, request.billing)?;
        check_queues(context)?;
        self.award(context, number, lead, LotEvent::SoldAfterwards);
        self.invoice_award(context, number, to, false);
        self.notify_seller_of_result(context, number);
        let entry = self.result_entry(
            context,
            by,
            (CorrectionKind::AfterSale, number),
            request.reason,
        );
        self.append_to_log(context, entry);
        Ok(number)
    }

    /// Checks that a paddle may buy a lot, and returns the recipient of its invoice.
    fn check_buyer(
        &self,
        number: u32,
        lead: Lead,
        billing: Option<Party>,
    ) -> Result<InvoiceRecipient, Rejection> {
        self.check_not_erased(lead.paddle)?;
        let bidder = self.find_bidder(lead.paddle)?;
        // Correcting an invoice that the deposit has paid needs no second deposit.
        let is_repair = bidder.needs_new_deposit
            && bidder.defaulted == 0
            && self.credit_note_for(lead.paddle, number).is_some();
        let undoes_lapse = self.lapse_with(lead.paddle, number).is_some();
        if self.stage == SaleStage::Open && !is_repair && !undoes_lapse {
            self.check_typed_paddle(number, lead.paddle)?;
            self.check_limit(number, lead.paddle, lead.price)?;
        } else {
            // Deposits and limits end with the sale.
            if let Some(limit) = bidder.limit.filter(|_| self.stage == SaleStage::Open)
                && limit - bidder.used < lead.price
            {
                let room = self.money((limit - bidder.used).max(0));
                return Err(Rejection::OverLimit { room });
            }
            require(
                bidder.kind != PaddleKind::Room,
                "paddle",
                "the number of a bidder",
            )?;
            require(
                !self.is_seller_or_staff(bidder.user, number),
                "paddle",
                "its holder sells this lot",
            )?;
        }
        if let Some(billing) = &billing {
            checks::party("billing", billing)?;
        }
        let mut to = self.recipient(lead.paddle);
        if let Some(latest) = bidder.invoices.last().filter(|_| bidder.is_closed) {
            to = InvoiceRecipient {
                exemption: to.exemption,
                ..self.recipient_of(*latest)
            };
        }
        to.billing = billing.or(to.billing);
        require(
            to.billing.is_some(),
            "billing",
            "required, because the paddle's name and address were erased",
        )?;
        Ok(to)
    }

    /// The paddle's invoice that charges for a lot.
    fn invoice_with(&self, paddle: u32, lot: u32) -> Option<u32> {
        self.bidder(paddle)
            .invoices
            .iter()
            .copied()
            .rfind(|number| {
                let invoice = &self.stored_invoice(*number).invoice;
                matches!(invoice.state, InvoiceState::Open | InvoiceState::Paid)
                    && invoice.credited.binary_search(&lot).is_err()
                    && invoice.lines.iter().any(|line| line.lot == lot)
            })
    }

    fn award(&mut self, context: Context, number: u32, lead: Lead, event: LotEvent) {
        let offer = Offer {
            minimum: lead.price,
            maximum: lead.price,
            step: self.step + 1,
            channel: Channel::Floor,
            ..Offer::default()
        };
        self.keep_earlier_bid(number, lead.paddle);
        self.change_ended_lot(number, |lot| {
            lot.replace_offer(lead.paddle, offer);
            (lot.state, lot.lead) = (LotState::Sold, Some(lead));
        });
        self.count_offer(number, lead.paddle);
        self.add_step(context, number, event, Some(lead.paddle));
        self.notify_paddle(context, lead.paddle, MailKind::LotAwarded, number);
    }

    /// While the sale is open, a lot that had no invoice waits for its buyer's other lots.
    fn invoice_award(
        &mut self,
        context: Context,
        number: u32,
        to: InvoiceRecipient,
        was_invoiced: bool,
    ) {
        let paddle = to.paddle;
        let is_repair = context.feature_level() >= LEVEL_RECOVERY
            && self.credit_note_for(paddle, number).is_some();
        let lapse = self.lapse_with(paddle, number);
        if let Some(position) = lapse {
            self.undo_lapse(context, paddle, position);
        }
        let is_due = was_invoiced || is_repair || lapse.is_some() || self.is_over();
        self.lot_mut(number).is_invoiced_early = is_due;
        if is_due {
            let invoice = self.issue_invoice(context, to, &[number], None);
            if is_repair {
                self.carry_handover(context, number, invoice);
            }
            self.set_off_refunds(context, paddle);
        } else {
            self.replace_billing(to.paddle, to.billing);
            self.plan_early_invoices(context.now());
        }
    }

    /// A log entry with a lot's buyer and hammer price.
    pub(super) fn result_entry(
        &self,
        context: Context,
        by: UserId,
        (kind, number): (CorrectionKind, u32),
        reason: Option<String>,
    ) -> Correction {
        let lead = self.lot(number).lead;
        Correction {
            paddle: lead.map(|lead| lead.paddle),
            amount: lead.map(|lead| self.money(lead.price)),
            reason,
            ..self.log_entry(context, by, (kind, Some(number)))
        }
    }

    /// Notifies a paddle's holder of a change that the staff made. Only an award names the price: any other may be undone, and
    /// show a maximum.
    pub(super) fn notify_paddle(&self, context: Context, paddle: u32, kind: MailKind, number: u32) {
        let bidder = self.bidder(paddle);
        if context.feature_level() >= LEVEL_REPAIRS && bidder.kind == PaddleKind::User {
            let mut mail = self.lot_notification(kind, number);
            mail.money.take_if(|_| kind != MailKind::LotAwarded);
            self.notify(context, bidder.user, mail);
            self.refresh_bidder_pages(context, paddle);
        }
    }

    /// Sends a lot's seller its new hammer price, or no price if it is no longer sold.
    pub(super) fn notify_seller_of_result(&self, context: Context, number: u32) {
        if context.feature_level() >= LEVEL_REPAIRS {
            let lot = self.lot(number);
            let mail = self.lot_notification(MailKind::LotResultChanged, number);
            let money = mail.money.filter(|_| lot.state == LotState::Sold);
            self.mail_owner(
                context,
                (self.seller(lot), lot.consignor),
                Mail { money, ..mail },
            );
        }
    }
}
