//! Payment workloads: `grid load transfers`, which moves money between wallets, and `grid load payments`, which sells seats
//! through a payment provider.
//!
//! ```text
//!   hold ──check_out──► the sandbox pays, declines, delays, refunds or is unavailable, as configured beforehand
//!                       buyers change their baskets, try another card, return tickets
//! ```
//!
//! After `grid load payments`, the provider's records, the grid's orders and the SQL tables are read independently and compared
//! payment by payment. Each payment must have seats or a refund, each sold seat must be paid, and no seat may be sold twice.

mod buyers;
pub(crate) mod crowd;
mod reconciliation;
mod sandbox;
pub(crate) mod transfers;

pub(crate) use buyers::{ActionCounts, BehaviourShares, BuyerHold, Buyers};
pub(crate) use reconciliation::{Order, PaymentRecords, Reconciliation, await_settled, orders};
pub(crate) use sandbox::{Provider, submit_payment_page, top_up};
