//! Second-chance offers: an unpaid lot is offered to the next bidder at the highest amount that they bid. That amount stays private unless
//! they accept. The staff can also offer a passed lot to its best bidder.

use super::checks::{self, amount, invalid, require};
use super::invoices::InvoiceRecipient;
use super::lot_state::{Lead, Offer};
use super::messages::{
    AnswerSecondOffer, BID_MINOR_MAX, CorrectionKind, LotEvent, LotState, OfferLot, PaddleKind,
    PriceReason, Rejection,
};
use super::notifications::check_queues;
use super::state::{Sale, Timer};
use crate::accounts::person::messages::{Mail, MailKind};
use crate::feature_level::{LEVEL_CONSIGNMENT, LEVEL_RECOVERY};
use crate::ids::UserId;
use crate::messages::Context;

/// The maximum number of bidders to whom a lot is offered, one after another.
const SECOND_OFFERS_MAX: u32 = 3;
/// The time to answer an offer, in seconds, unless the payment period of invoices is shorter.
const ANSWER_PERIOD_S: u32 = 2 * 86_400;

impl Sale {
    /// Offers a lot to the best bidder who has not had their chance, and has left nothing unpaid in this sale.
    pub(super) fn offer_to_next(&mut self, context: Context, number: u32) {
        let lot = self.lot_mut(number);
        if lot.offered_price.take().is_some() {
            // The bidder on a passed lot keeps their bid, so that the staff can make another offer.
            if let Some((paddle, _)) = lot.offered.take() {
                self.refresh_bidder_pages(context, paddle);
            }
            return;
        }
        if let Some((paddle, _)) = lot.offered.take() {
            lot.offers.remove(&paddle);
            self.refresh_bidder_pages(context, paddle);
        }
        let lot = self.lot(number);
        let reserve = lot.reserve();
        let eligible = |paddle, maximum| {
            let bidder = self.bidder(paddle);
            let can_answer = bidder.kind == PaddleKind::User && bidder.erased_by.is_none();
            maximum >= reserve && bidder.defaulted == 0 && can_answer
        };
        let rank = |offer: &Offer| (-offer.maximum, offer.step);
        let mut next: Option<(&u32, &Offer)> = None;
        // Later paddles tend to have bid more, and a paddle is looked up only if it beats the best so far.
        for (paddle, offer) in lot.offers.iter().rev() {
            if next.is_none_or(|(_, best)| rank(offer) <= rank(best))
                && eligible(*paddle, offer.maximum)
            {
                next = Some((paddle, offer));
            }
        }
        let Some((&paddle, &offer)) = next.filter(|_| lot.second_offers < SECOND_OFFERS_MAX) else {
            return;
        };
        self.make_offer(
            context,
            (number, paddle),
            MailKind::SecondOffer,
            offer.maximum,
        );
    }

    pub(super) fn offer_passed_lot(
        &mut self,
        context: Context,
        by: UserId,
        request: OfferLot,
    ) -> Result<(), Rejection> {
        let (number, lot) = (request.lot, self.find_lot(request.lot)?);
        let Some(lead) = lot.lead.filter(|_| lot.state == LotState::Passed) else {
            return invalid("lot", "a lot that has a bid and did not reach its reserve");
        };
        require(
            lot.offered.is_none(),
            "lot",
            "its bidder has not answered the last offer",
        )?;
        self.check_not_erased(lead.paddle)?;
        let can_answer = self.bidder(lead.paddle).kind == PaddleKind::User;
        require(
            can_answer,
            "lot",
            "its best bidder has no account, and so cannot answer an offer",
        )?;
        let rule = format!("it was offered {SECOND_OFFERS_MAX} times");
        require(lot.second_offers < SECOND_OFFERS_MAX, "lot", &rule)?;
        let validate = |price| amount("price", (price, self.terms.currency), 1..=BID_MINOR_MAX);
        let price = request.price.map(validate).transpose()?;
        let price = price.unwrap_or(lead.price - lot.promotion_minor());
        check_queues(context)?;
        self.lot_mut(number).offered_price = Some(price);
        self.make_offer(
            context,
            (number, lead.paddle),
            MailKind::PassedLotOffer,
            price,
        );
        self.log(context, by, CorrectionKind::Offer, Some(number));
        Ok(())
    }

    fn make_offer(
        &mut self,
        context: Context,
        (number, paddle): (u32, u32),
        kind: MailKind,
        price: i64,
    ) {
        let until = context.now() + u64::from(self.terms.pay_s.min(ANSWER_PERIOD_S)) * 1_000;
        self.timers.insert((until, Timer::SecondOffer(number)));
        let lot = self.lot_mut(number);
        (lot.offered, lot.second_offers) = (Some((paddle, until)), lot.second_offers + 1);
        let notification = Mail {
            money: Some(self.money(price)),
            ..self.lot_notification(kind, number)
        };
        self.notify(context, self.bidder(paddle).user, notification);
        self.refresh_bidder_pages(context, paddle);
    }

    pub(super) fn expire_second_offer(&mut self, context: Context, number: u32) {
        if self
            .lot(number)
            .offered
            .is_some_and(|(_, until)| until <= context.now())
        {
            self.offer_to_next(context, number);
        }
    }

    pub(super) fn answer_offer(
        &mut self,
        context: Context,
        user: UserId,
        answer: AnswerSecondOffer,
    ) -> Result<(), Rejection> {
        let (number, lot) = (answer.lot, self.find_lot(answer.lot)?);
        let paddle = lot.offered.map(|(paddle, _)| paddle);
        let paddle = paddle.filter(|paddle| self.bidder(*paddle).user == user);
        let paddle = paddle.ok_or_else(|| Rejection::NotFound("offer".to_owned()))?;
        check_queues(context)?;
        let Some(billing) = answer.billing else {
            self.offer_to_next(context, number);
            return Ok(());
        };
        checks::party("billing", &billing)?;
        if context.feature_level() >= LEVEL_RECOVERY && !self.is_over() {
            let own_bid = lot.offers.get(&paddle).map_or(0, |offer| offer.maximum);
            self.check_limit(number, paddle, lot.offered_price.unwrap_or(own_bid))?;
        }
        let is_early =
            !self.bidder(paddle).is_closed && context.feature_level() >= LEVEL_CONSIGNMENT;
        self.change_ended_lot(number, |lot| {
            (lot.state, lot.offered) = (LotState::Sold, None);
            lot.is_invoiced_early |= is_early;
            if let Some(offer) = lot.offers.get_mut(&paddle) {
                (offer.maximum, offer.promotion) =
                    (lot.offered_price.take().unwrap_or(offer.maximum), 0);
                let (price, why) = (offer.maximum, PriceReason::SecondOffer);
                lot.lead = Some(Lead { paddle, price, why });
            }
        });
        self.add_step(context, number, LotEvent::SecondOffer, Some(paddle));
        self.notify_seller_of_result(context, number);
        let to = InvoiceRecipient {
            billing: Some(billing),
            ..self.recipient(paddle)
        };
        self.issue_invoice(context, to, &[number], None);
        self.set_off_refunds(context, paddle);
        Ok(())
    }
}
