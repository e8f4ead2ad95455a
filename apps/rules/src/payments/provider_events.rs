//! Commands that report a change of a payment at its provider.
//!
//! A provider knows only the ID of the entity that was paid. The unit therefore tries an event's orders first, and then a sale with
//! lots.

use uuid::Uuid;

use crate::auctions::saleroom::{self, ReviewCharge};
use crate::common::named::Named;
use crate::domains::{self, Rejection};
use crate::feature_level::{LEVEL_CHECKOUT_QUEUE, LEVEL_SALEROOM};
use crate::ids::{Actor, EventId, HoldId};
use crate::ticketing::box_office;
use crate::ticketing::order::{self, CheckPayment, OrderCommand, RefreshOrder};
use crate::unit::{Command, Reply};

/// The change that a provider has reported. It only selects the query, whose result decides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reported {
    /// The payer has paid, or is paying.
    Payment,
    /// The payment page has ended without a payment.
    Unpaid,
    /// A refund, a dispute, or an unknown change.
    Other,
}

/// The commands that refresh a payment from its provider. Try them in order while the outcome is [`EventOutcome::Unknown`].
#[must_use]
pub fn commands(
    (entity, payment_id): (Uuid, Uuid),
    reported: Reported,
    level: u16,
) -> Vec<Command> {
    let (event_id, order_id) = (EventId(entity), HoldId(payment_id));
    let of_order = if reported == Reported::Other || level < LEVEL_CHECKOUT_QUEUE {
        OrderCommand::LookAgain(RefreshOrder { event_id, order_id })
    } else {
        OrderCommand::CheckPayment(CheckPayment {
            event_id,
            order_id,
            is_unpaid: reported == Reported::Unpaid,
        })
    };
    let of_order = domains::Command::Tickets(of_order);
    let of_sale = domains::Command::from(ReviewCharge {
        sale_id: entity,
        payment_id,
    });
    let by = Actor {
        is_manager: true,
        ..Actor::NOBODY
    };
    let candidates = [of_order]
        .into_iter()
        .chain((level >= LEVEL_SALEROOM).then_some(of_sale));
    candidates
        .map(|command| Command::Domain(Named(domains::Issued { by, command })))
        .collect()
}

/// The result of handling a provider webhook.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EventOutcome {
    /// The webhook was passed to its entity, if there is one.
    Taken,
    /// The partition is overloaded: retry later.
    Busy,
    /// No ticketed event has this ID: try the next command.
    Unknown,
}

impl From<&Reply> for EventOutcome {
    fn from(reply: &Reply) -> Self {
        let Reply::Domain(Named(Err(rejection))) = reply else {
            return Self::Taken;
        };
        match rejection {
            Rejection::Tickets(order::Rejection::Busy {})
            | Rejection::Saleroom(saleroom::Rejection::Busy {}) => Self::Busy,
            Rejection::Tickets(order::Rejection::Sale(box_office::Rejection::EventNotFound)) => {
                Self::Unknown
            }
            _ => Self::Taken,
        }
    }
}
