//! Sales with lots: from the catalogue to the sellers' payouts.
//!
//! ```text
//!   draft ─publish─► open ──the last lot ends──► ended ─► for each paddle: an invoice, or the deposit goes back
//!                      │                                      │ paid ─► seller, fees and tax are credited
//!   a lot: open ⇄ held back ─► sold │ passed │ withdrawn      └ lapsed ─► credit note ─► second offer to the next bidder
//! ```
//!
//! A sale is one entity in one slot, with its lots, paddles and invoices. A bid is therefore checked against a limit within the
//! partition, and sequence numbers have one source. A lot's closing rule, `timed`, `silent` or `live`, decides the leader and the price;
//! all other code is shared. Money moves by cross-partition messages to wallets, through the auction house's account `escrow`.
//!
//! Terms: a *step* is a numbered public event in a lot's history; an *offer* is a paddle's current bid on a lot; a *maximum* is the
//! secret limit of a proxy bid, and its *reach* is the part that the paddle's credit limit covers.
//!
//! Invariants: a paddle's `used` is the sum of its leading, winning and silent bids, and no bid raises it beyond the limit; a
//! maximum appears only in commands, in this state and in responses to its owner; steps and invoices are numbered without gaps;
//! an invoice's lines never change; a sale's escrow equals its charged deposits, its pending refunds, the prepayments of open
//! invoices, and the promoter's part of unpaid lots; a consignor's payouts and balance add up to their proceeds.
//!
//! Out of scope: storing pictures.

mod accounts;
mod answers;
mod archival;
mod bid_history;
mod bids;
mod bookings;
mod broadcasts;
mod carry_over;
mod catalogue;
mod charges;
mod checks;
mod conflicts;
mod consignors;
mod corrections;
mod cost;
mod credit_notes;
mod deadlines;
mod demand;
mod deposits;
mod exemptions;
mod hammer;
mod host;
mod invariants;
mod invoice_payments;
mod invoices;
mod lapses;
mod ledger;
mod live_bids;
mod live_state;
mod lost_payments;
mod lot_edits;
mod lot_state;
pub(crate) mod messages;
mod notifications;
mod office_answers;
mod outbid;
mod paddles;
mod persons;
mod promoter;
mod receipts;
mod recorded_payments;
mod refunds;
mod results;
mod reversals;
mod rings;
mod search;
mod second_offers;
mod settlements;
mod silent;
mod single_auctions;
mod sizes;
mod space;
mod state;
mod timed;
mod webcast;
#[doc(hidden)]
pub(crate) mod words;

pub use archival::ListedSale;
pub(crate) use archival::{Indexed, Packed};
pub use checks::{consignor as check_consignor, lot as check_lot};
pub use messages::*;
pub use search::Search;
pub use space::SaleroomDomain;
