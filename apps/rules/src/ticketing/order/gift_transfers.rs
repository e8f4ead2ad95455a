//! Transfers of tickets that were accepted as gifts.

use grid_core::PartitionMessage;

use super::messages::{Rejection, TransferTicket};
use super::space::OrderDomain;
use crate::accounts::gift::messages::{GiftState, HandOver, HandedOver};
use crate::ids::UserId;
use crate::messages::{Context, answer};
use crate::ticketing::on_sale::OnSales;

impl OrderDomain {
    /// Transfers a ticket on behalf of the message's sender, and answers with the gift's new status.
    pub(crate) fn hand_over(
        &mut self,
        context: Context,
        message: &PartitionMessage,
        request: HandOver,
        sales: &mut OnSales,
    ) {
        let command = TransferTicket {
            event_id: request.ticket.event_id,
            ticket_id: request.ticket.ticket_id,
            seat: request.ticket.seat,
            to: request.to,
        };
        let owner = (UserId(message.from), false);
        let state = match self.transfer_ticket(context, sales, owner, (&command, true)) {
            Ok(_) => GiftState::Accepted,
            Err(Rejection::Busy {}) => GiftState::Offered,
            Err(_) => GiftState::Failed,
        };
        let gift_id = request.gift_id;
        answer(context, message, HandedOver { gift_id, state });
    }
}
