//! Orders: tickets that are paid through the grid's payment providers, returned, transferred and checked in.
//!
//! ```text
//!   hold ──Checkout──► Opening ──url──► Open ──paid──► Paid: tickets, in the same log entry
//!                         │               ├─ declined ─► Declined: the seats stay held for another attempt, then Opening
//!                         │               ├─ not paid, or other seats chosen ─► Lapsed
//!                         │               ├─ pending at the bank ─► Promised ─► Paid or Lapsed
//!                         └───────────────┴─ paid late ─► the same seats if they are free, else TooLate: a refund
//!
//!   ticket ──► returned: the seat is free in the same entry, and an outbox job sends the refund
//!          ──► transferred: the recipient gets a new ticket, and the old one becomes invalid
//!          ──► checked in, once
//! ```
//!
//! An order is stored in its event's slot, so one log entry both records the payment and issues the tickets. The buyer's slot has a
//! copy, which cross-partition messages keep up to date, and from which the buyer is notified immediately.
//!
//! After payment, an order tracks each refund until it has arrived, and also the refunds and chargebacks that the provider or a
//! bank makes without the grid (see `refunds`).
//!
//! Invariants: the tickets of a paid order are valid tickets of the box office; refunds never exceed the payment; a ticket admits
//! one person, and none while its payment is disputed.
//!
//! Out of scope: collecting money (see [`payment`](crate::payments::payment)), and verifying a ticket holder's identity. Tickets
//! that an external shop sold can be transferred and checked in like any other, but their money stays with the shop.

mod answers;
mod archival;
mod basket;
mod cancellation;
mod changes;
mod checkout;
mod counter;
mod deadlines;
pub(crate) mod desk_refunds;
mod doors;
mod event_moves;
mod figures;
mod gift_transfers;
mod holders;
mod late_payments;
mod lost_payments;
pub(crate) mod mails;
mod manual_refunds;
pub(crate) mod messages;
mod model;
mod partial_refunds;
mod queries;
mod queue;
mod queue_messages;
mod refreshes;
mod refund_rights;
mod refunds;
mod rejections;
mod returns;
mod rights;
mod rounds;
mod search;
mod seat_changes;
mod space;
pub(crate) mod spelling;
mod state;
mod support_refunds;
mod terms;
mod transfers;

pub(crate) use archival::{Indexed, Packed};
pub use desk_refunds::{DeskRefund, DeskRefundUpdate, RefundOutcome, RequestRefund};
pub use messages::*;
pub(crate) use rounds::BATCH_PAUSE_MS;
pub use space::OrderDomain;
pub use terms::PAST_TERMS_MAX;
