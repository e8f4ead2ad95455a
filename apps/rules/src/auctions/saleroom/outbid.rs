//! Outbid notifications. The first is sent at once. If the same paddle is outbid on the same lot again within [`QUIET_MS`], one
//! notification with the latest price follows at the end of that time, unless the paddle leads again by then.

use super::deadlines::RETRY_DELAY_MS;
use super::lot_state::OutbidNotice;
use super::state::{Sale, Timer};
use crate::accounts::person::messages::MailKind;
use crate::feature_level::{LEVEL_COMPACT_BIDS, LEVEL_REPAIRS};
use crate::messages::Context;

/// A bidder who has bid again this quickly is at the lot's page, which shows each step at once.
const QUIET_MS: u64 = 10_000;

impl Sale {
    /// Notifies the previous leader if they have been outbid.
    pub(super) fn notify_outbid(&mut self, context: Context, number: u32, before: Option<u32>) {
        let Some(paddle) = before.filter(|_| self.lot(number).leader() != before) else {
            return;
        };
        if context.feature_level() >= LEVEL_COMPACT_BIDS
            && self.defer_outbid(context, number, paddle)
        {
            return;
        }
        let notification = self.lot_notification(MailKind::Outbid, number);
        self.notify(context, self.bidder(paddle).user, notification);
    }

    /// Returns false if the notification must be sent now, and then records it as sent.
    fn defer_outbid(&mut self, context: Context, number: u32, paddle: u32) -> bool {
        let lot = self.lot_mut(number);
        // Near the end, a delayed notification would leave the bidder too little time.
        let is_urgent = lot.is_live() || lot.ends_at < context.now() + 3 * QUIET_MS;
        let Some(offer) = lot.offers.get_mut(&paddle) else {
            return false;
        };
        // A full queue of messages rejects no bid, so the notification waits here.
        let is_full = !context.may_request() && context.feature_level() >= LEVEL_REPAIRS;
        match offer.outbid {
            Some(OutbidNotice::Deferred) if is_full || !is_urgent => true,
            _ if is_full => {
                offer.outbid = Some(OutbidNotice::Deferred);
                self.timers.insert((
                    context.now() + RETRY_DELAY_MS,
                    Timer::Outbid(number, paddle),
                ));
                true
            }
            Some(OutbidNotice::Sent(at)) if !is_urgent && context.now() < at + QUIET_MS => {
                offer.outbid = Some(OutbidNotice::Deferred);
                self.timers
                    .insert((at + QUIET_MS, Timer::Outbid(number, paddle)));
                true
            }
            _ => {
                offer.outbid = Some(OutbidNotice::Sent(context.now()));
                false
            }
        }
    }

    pub(super) fn send_deferred_outbid(&mut self, context: Context, number: u32, paddle: u32) {
        let lot = self.lot_mut(number);
        let offer = lot.offers.get_mut(&paddle);
        let deferred = offer.and_then(|offer| {
            offer
                .outbid
                .take_if(|notice| *notice == OutbidNotice::Deferred)
        });
        if deferred.is_some() && lot.is_unfinished() {
            self.notify_outbid(context, number, Some(paddle));
        }
    }
}
