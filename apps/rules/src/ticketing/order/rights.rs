//! The staff right that each order command needs, and the entry that it adds to the event's activity log.

use super::messages::OrderCommand;
use crate::ticketing::show::model::{ActivityKind, Right};

/// The right to run a command on any user's behalf, and whether users may run it for themselves without that right.
pub(super) const fn right_for(command: &OrderCommand) -> (Right, bool) {
    match command {
        OrderCommand::Checkout(_)
        | OrderCommand::Leave(_)
        | OrderCommand::ChoosePrices(_)
        | OrderCommand::PassOn(_) => (Right::Own, true),
        OrderCommand::GiveBack(_) | OrderCommand::LookAgain(_) => (Right::Refunds, true),
        OrderCommand::UndoLetIn(_) => (Right::Orders, true),
        OrderCommand::LetIn(_) => (Right::Doors, false),
        OrderCommand::Cancel(_) | OrderCommand::CheckPayment(_) | OrderCommand::SetPace(_) => {
            (Right::Own, false)
        }
        OrderCommand::SetReturns(_)
        | OrderCommand::Move(_)
        | OrderCommand::Reschedule(_)
        | OrderCommand::SetPayments(_)
        | OrderCommand::SetTimeZone(_) => (Right::Edit, false),
        OrderCommand::RetryRefunds(_)
        | OrderCommand::SettleRefund(_)
        | OrderCommand::RefundOrder(_) => (Right::Refunds, false),
        OrderCommand::SellAtCounter(_) => (Right::Counter, false),
        OrderCommand::MoveTicket(_) | OrderCommand::SendTickets(_) => (Right::Orders, false),
    }
}

pub(super) const fn activity_of(command: &OrderCommand) -> Option<ActivityKind> {
    match command {
        OrderCommand::GiveBack(_) => Some(ActivityKind::TicketsTakenBack),
        OrderCommand::Cancel(_) => Some(ActivityKind::Cancelled),
        OrderCommand::SettleRefund(request) if request.is_reversal => {
            Some(ActivityKind::RefundReopened)
        }
        OrderCommand::SettleRefund(_) => Some(ActivityKind::RefundSettled),
        OrderCommand::MoveTicket(_) => Some(ActivityKind::TicketsMoved),
        OrderCommand::SendTickets(_) => Some(ActivityKind::TicketsSent),
        OrderCommand::RefundOrder(_) => Some(ActivityKind::PartRefunded),
        _ => None,
    }
}
