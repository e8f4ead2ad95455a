//! Sales with lots: from the catalogue to the paid invoice.
//!
//! ```text
//!   draft ─publish─► open ──the last lot ends──► ended ─► a paddle a turn: an invoice, or the deposit goes back
//!                      │                                      │ paid ─► seller, fees and tax are credited
//!   a lot: open ⇄ held back ─► sold │ passed │ withdrawn      └ lapsed ─► credit note ─► second offer to the next bidder
//! ```
//!
//! A sale is one entity in one slot, with its lots, paddles and invoices, so a bid is checked against a limit without leaving the
//! partition, and one place gives running numbers. How a lot is bid for is its closing rule: `timed` and `silent` each decide who leads
//! and at which price, and everything else is common. Money moves by letters to wallets, through the house's account `escrow`.
//!
//! Invariants: a paddle's `used` is what it leads, has won and has bid silently, and no bid raises that beyond its limit; a maximum is in
//! commands, in this state and in its owner's answers, and nowhere else; steps and invoices are counted without gaps; an invoice's lines
//! never change; what a sale has in escrow is its charged deposits, its refunds under way, and the promoter's part of unpaid lots.
//!
//! What it deliberately does not do: keep pictures, or leave memory when it has ended.

mod answers;
mod bidding;
mod catalogue;
mod charges;
mod checks;
mod closing;
mod conflicts;
mod cost;
mod deposits;
mod finding;
mod host;
mod invariants;
mod invoices;
pub(crate) mod messages;
mod paddles;
mod paying;
mod promoter;
mod refunds;
mod second_offers;
mod silent;
mod singles;
mod sizes;
mod space;
mod state;
mod telling;
mod timed;
mod words;

pub use checks::lot as check_lot;
pub use finding::Search;
pub use messages::*;
pub use space::SaleroomSpace;
