//! Refunds for a support request. The event sends the refund, and reports its progress to the desk.
//!
//! The request is solved once all of the refund is under way. If a part fails, or the bank returns it days later, the request is
//! reopened with a note that gives the reason.

use super::chat::StoredChatMessage;
use super::messages::{Done, MESSAGES_MAX, REFUNDS_MAX, RefundRequest, Rejection};
use super::request::{ChatSide, RequestStatus};
use super::state::StoredRequest;
use super::work::DeskWriter;
use crate::feature_level::{LEVEL_ACCESS_CONTROL, LEVEL_BUDGETS};
use crate::ids::Actor;
use crate::messages::write;
use crate::ticketing::order::desk_refunds::{
    DeskRefund, DeskRefundUpdate, RefundOutcome, RequestRefund,
};
use crate::ticketing::order::messages::{ForRequest, RefundDetail, RefundStage};

impl DeskWriter<'_, '_> {
    /// Sends a refund request to the event.
    pub(super) fn refund(&mut self, by: Actor, command: RefundRequest) -> Result<Done, Rejection> {
        let stored = self.desk.for_staff(by, command.request_id)?;
        let has_tickets = command.tickets.as_ref().is_some_and(|ids| !ids.is_empty());
        if command.order_id.is_none() && !has_tickets {
            return Err(Rejection::Invalid("order_id: or some tickets".to_owned()));
        }
        if stored.request.refunds.len() >= REFUNDS_MAX {
            return Err(Rejection::Invalid(format!(
                "request_id: at most {REFUNDS_MAX} orders go back for one request"
            )));
        }
        let mut client_ids = Vec::new();
        if self.context.feature_level() >= LEVEL_ACCESS_CONTROL {
            client_ids.push(stored.request.client);
            client_ids.extend(command.client_moved_in);
        }
        let refund = DeskRefund {
            request: ForRequest {
                desk_id: self.desk_id,
                request_id: command.request_id,
            },
            by: by.user,
            event_id: command.event_id,
            order_id: command.order_id,
            tickets: command.tickets,
            to_wallet: command.to_wallet,
            client_ids,
        };
        write(self.context, (self.desk_id, command.event_id.0), refund);
        Ok(Done::Request(Box::new(stored.request)))
    }

    pub(super) fn on_refund_update(&mut self, update: DeskRefundUpdate) {
        let Some(stored) = self.desk.request(update.request_id) else {
            return;
        };
        let mut stored = stored.clone();
        match update.outcome {
            RefundOutcome::Refused(rejection) => {
                self.reopen(&mut stored, &format!("No money goes back: {rejection}."));
            }
            RefundOutcome::Stands(refund) => {
                let refunds = &mut stored.request.refunds;
                let index = refunds
                    .iter()
                    .position(|known| known.order_id == refund.order_id);
                let before = index.map(|index| refunds.swap_remove(index));
                refunds.push(refund);
                let has_failed = |refund: &RequestRefund| refund.stage == RefundStage::Failed;
                let had_failed = before.as_ref().is_some_and(has_failed);
                let is_done = refunds.iter().all(RequestRefund::is_dispatched);
                if has_failed(&refund) && !had_failed {
                    let reason = match refund.detail {
                        Some(RefundDetail::CameBack) => "the buyer's bank sent it back",
                        _ => "it could not be sent",
                    };
                    let (money, order_id) = (refund.money, refund.order_id);
                    let text = format!("{money} of order {order_id} did not go back: {reason}.");
                    self.reopen(&mut stored, &text);
                } else if is_done && stored.request.status.is_open() {
                    self.change_status(&mut stored, RequestStatus::Solved);
                }
            }
        }
        self.store(stored);
    }

    /// Reopens a request, also one that has ended, and adds a note with the reason.
    fn reopen(&self, stored: &mut StoredRequest, reason: &str) {
        let note = StoredChatMessage {
            side: ChatSide::Note,
            at: self.context.now().into(),
            by: None,
            text: reason.into(),
        };
        // Refunds work on a full desk and can be repeated, so their notes need a limit of their own.
        let has_room =
            (stored.request.notes as usize) < MESSAGES_MAX && !stored.chat.is_repeated(&note);
        if has_room || self.context.feature_level() < LEVEL_BUDGETS {
            stored.add_message(note);
        }
        if stored.request.status != RequestStatus::New {
            self.change_status(stored, RequestStatus::Open);
        }
    }
}
