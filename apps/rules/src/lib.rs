//! The applications' processing unit: their business state, and the deterministic state machines that change it.
//!
//! Each domain has a module, and the domains are grouped by area:
//!
//! | area | domains |
//! |---|---|
//! | [`ticketing`] | reserved seats, waiting rooms, orders, event management, wallet passes |
//! | [`auctions`] | timed English auctions, sales with lots, bidder reputation |
//! | [`payments`] | wallets, exchange rates |
//! | [`accounts`] | users, login identifiers, mailboxes, gifts, follows |
//! | [`desk`] | support requests |
//! | [`units`] | the processing units that users deploy |
//! | across areas | [`archive`], [`budget`], [`host`], [`suspension`] |
//!
//! [`Unit`] combines them into the single [`grid_core::Space`] that a partition holds. It calls [`auctions::auction`],
//! [`ticketing::box_office`] and [`ticketing::waiting_room`] directly, and all other domains through the table in
//! `table.rs`.
//!
//! ```text
//!   imports:  feature_level, ids, money ◄── a domain's messages ◄── messages ◄── a domain's space ◄── domains ◄── unit
//!
//!   command │ cross-partition message │ outbox job result │ time ──► Unit ──► Domains ──► a space ──► Reply + Changes
//! ```
//!
//! [`grid_core::Space::check_invariants`] checks these invariants in tests, in the simulation, and on request in production: no
//! seat has two holders; no accepted bid is below the minimum; the highest valid bid wins, and the earlier one among equal bids; an
//! item has at most one unfinished auction; a waiting room's order matches its published lottery; the wallet ledgers sum to zero.
//!
//! The crate reads no clock, draws no random numbers, and uses no network, files or SQL. Time and entropy come with the log
//! entry, and the crate's dependencies exclude the rest.

mod feature_level;
pub mod ids;
#[doc(hidden)]
pub mod internals;
mod job_kinds;
mod messages;
mod table;

pub mod budget;
pub mod desk;
pub mod host;

pub mod accounts;
pub mod archive;
pub mod auctions;
mod common;
pub mod domains;
pub mod payments;
mod subject;
pub mod ticketing;
mod unit;

pub use archive::unpacked::{ArchivedEntity, PackSummary};
pub use common::folding::{fold, fold_code};
pub use common::named::Named;
pub use feature_level::*;
pub use ids::{AuctionId, BidId, EventId, HoldId, ItemId, TicketId, UserId};
pub use messages::Change;
pub use moment::Moment;
pub use money::{Currency, Money};
use processing_unit::{domain, moment};
pub use processing_unit::{money, suspension, units};
pub use unit::{
    Answer, Command, CompactBid, CompactBidReply, Prepare, Query, Reply, Unit, UnitView, WithApps,
};
