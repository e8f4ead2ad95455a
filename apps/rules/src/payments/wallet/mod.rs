//! Wallets: users' balances with the operator, in every currency, and the movements between them.
//!
//! ```text
//!   Transfer ─► Ann: available −5 │ clearing +5 ──message──► clearing −5 │ Ben: available +5
//!   TopUp    ─► outbox job: a payment is opened, then watched ──► cash −20 │ Ann: available +20
//!   Withdraw ─► available → held ─► outbox job: paid out ──► held −20 │ cash +20
//!   Exchange ─► available −10 EUR │ position +10 EUR,  position −10.80 USD │ available +10.80 USD
//!   an event's messages ─► available −30 │ held +30 ─► held −30 │ sales +30, once the seats are sold
//! ```
//!
//! A user's wallets are stored in that user's slot, next to the operator's accounts, so every movement is a double entry within one
//! slot and currency. Money for another user travels in a cross-partition message, through a clearing account at either end.
//!
//! Invariants: each slot's ledger sums to zero in every currency; no user spends more than their balance; a movement is booked once
//! at each end; an exchange never yields more than its quote or its rate.
//!
//! Out of scope: calling payment providers (see [`payment`](crate::payments::payment)), and the current exchange rates: a quote
//! carries the rate that it was made with.

mod books;
mod closing;
pub(crate) mod exchange;
mod gifts;
mod lost_payments;
pub(crate) mod messages;
mod payments;
mod quotes;
mod saleroom;
mod space;
mod state;
mod tickets;

pub use books::{Account, Books};
pub use exchange::{RATE_MAX, RATE_SCALE, Rate};
pub use messages::*;
pub use space::WalletDomain;
