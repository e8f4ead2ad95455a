//! The reasons why an order command is rejected.
//!
//! A desk stores the text of a rejected refund as a note. Changing the text of `NotFound`, `TicketEnded`, `PaymentDisputed` or `Busy`
//! would therefore change the state that old logs produce.

use serde::{Deserialize, Serialize};

use super::changes::Admission;
use crate::domain::message::rejections;
use crate::money::Money;
use crate::ticketing::box_office::messages as box_office;

rejections! {
    /// A field is invalid; the text names it.
    #[error("{0}")]
    Invalid(String) => shared_code "bad_request",
    /// The caller lacks the required right.
    #[error("only the event's host, managers, and staff who were given it may do this")]
    Forbidden {} => shared_code "forbidden",
    /// There is no such order, or it is another buyer's.
    #[error("there is no such order")]
    NotFound {} => shared_code "not_found",
    /// The box office rejected the command.
    #[error("{0}")]
    Sale(box_office::Rejection) => shared_code "bad_request",
    /// The ticket was returned or transferred, or never existed.
    #[error("this ticket is not good, or is good no more")]
    TicketEnded {} => "ticket_ended",
    /// The ticket is already checked in.
    #[error("this ticket is already checked in")]
    AlreadyLetIn {
        /// The earlier check-in.
        first: Admission,
    } => "already_let_in",
    /// The ticket is not checked in.
    #[error("this ticket is not checked in")]
    NotLetIn {} => "not_let_in",
    /// The scanned text is not a ticket code: it is incomplete, or was typed with another keyboard layout.
    #[error(
        "this is not a ticket code: scan it again, and check the computer's keyboard layout"
    )]
    Unreadable {} => "unreadable_code",
    /// The order's return deadline has passed, or it has none.
    #[error("these tickets cannot be returned now: ask the organiser")]
    ReturnsClosed {} => "returns_closed",
    /// The event is cancelled.
    #[error("the event is cancelled")]
    EventCancelled {} => "event_cancelled",
    /// The buyer's bank wants the money back.
    #[error(
        "the payment is disputed: nobody is let in with this ticket until the bank has decided"
    )]
    PaymentDisputed {} => "payment_disputed",
    /// Cash needs a fiscal till here.
    #[error("cash needs a fiscal till here: use the till, or take a card")]
    NoCash {} => "no_cash",
    /// Too many cross-partition messages or outbox jobs are pending. Nothing was changed.
    #[error("too much is under way just now: try again in a moment")]
    Busy {} => shared_code "overloaded",
    /// The payment provider cannot charge so small an amount.
    #[error("{reason}; add a seat, remove the discount, or change the part that the wallet pays")]
    AmountTooSmall {
        /// The amount that the provider would have to charge.
        amount: Money,
        /// The provider's limit, in English.
        reason: String,
    } => "amount_too_small",
    /// The queue for payment pages is too long for the basket's final deadline. Nothing was changed.
    #[error("too many buyers are waiting for a payment page: check out again in a minute, before the hold expires")]
    QueueFull {
        /// The time that the queue takes, in seconds.
        estimate_s: u64,
    } => "checkout_queue_full",
}

impl From<box_office::Rejection> for Rejection {
    fn from(rejection: box_office::Rejection) -> Self {
        Self::Sale(rejection)
    }
}
