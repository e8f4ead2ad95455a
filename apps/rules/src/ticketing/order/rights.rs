//! The staff right that each order command needs, and the entry that it adds to the event's activity log.

use super::messages::OrderCommand as Order;
use crate::ticketing::show::model::{ActivityKind, Right};

/// The right to run a command on any user's behalf, and whether users may run it for themselves without that right.
pub(super) const fn right_for(command: &Order) -> (Right, bool) {
    match command {
        Order::Checkout(_) | Order::Leave(_) | Order::ChoosePrices(_) | Order::PassOn(_) => {
            (Right::Own, true)
        }
        Order::GiveBack(_) | Order::LookAgain(_) => (Right::Refunds, true),
        Order::UndoLetIn(_) => (Right::Orders, true),
        Order::LetIn(_) => (Right::Doors, false),
        Order::Cancel(_) => (Right::Own, false),
        Order::SetReturns(_)
        | Order::Move(_)
        | Order::Reschedule(_)
        | Order::SetPayments(_)
        | Order::SetTimeZone(_) => (Right::Edit, false),
        Order::RetryRefunds(_) | Order::SettleRefund(_) | Order::RefundOrder(_) => {
            (Right::Refunds, false)
        }
        Order::SellAtCounter(_) => (Right::Counter, false),
        Order::MoveTicket(_) | Order::SendTickets(_) => (Right::Orders, false),
    }
}

pub(super) const fn activity_of(command: &Order) -> Option<ActivityKind> {
    match command {
        Order::GiveBack(_) => Some(ActivityKind::TicketsTakenBack),
        Order::Cancel(_) => Some(ActivityKind::Cancelled),
        Order::SettleRefund(request) if request.is_reversal => Some(ActivityKind::RefundReopened),
        Order::SettleRefund(_) => Some(ActivityKind::RefundSettled),
        Order::MoveTicket(_) => Some(ActivityKind::TicketsMoved),
        Order::SendTickets(_) => Some(ActivityKind::TicketsSent),
        Order::RefundOrder(_) => Some(ActivityKind::PartRefunded),
        _ => None,
    }
}
