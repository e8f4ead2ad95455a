//! The applications' feature levels, which share their numbers with [the platform's](processing_unit::feature_level).
//!
//! Level 1 has auctions and the box office.

use processing_unit::feature_level as platform;
pub use processing_unit::feature_level::{
    LEVEL_BUDGETS, LEVEL_FAULT_ISOLATION, LEVEL_LARGE_UNITS, LEVEL_OPERATORS, LEVEL_OUTAGES,
    LEVEL_PLACEMENT_POLICY, LEVEL_RECOVERY, LEVEL_REPEATED_RESTORES, LEVEL_SPACES, LEVEL_UNITS,
    LEVEL_VALUE_DIGESTS,
};

/// Waiting rooms: holding seats of an event that has one needs a pass.
pub const LEVEL_WAITING_ROOM: u16 = 2;
/// An auction may have an estimate.
pub const LEVEL_ESTIMATE: u16 = 3;
/// A waiting room makes up for lost time over several batches, not in one.
pub const LEVEL_PACED_ADMISSION: u16 = 4;
/// Confirming a hold twice returns the same tickets, and shops confirm payments.
pub const LEVEL_IDEMPOTENT_CONFIRM: u16 = 5;
/// Wallets, exchange rates, cross-partition messages and the outbox.
pub const LEVEL_DOMAINS: u16 = 6;
/// Tickets are paid for, returned, transferred and checked in, and users have profiles.
pub const LEVEL_ORDERS: u16 = 7;
/// Late payments, refunds and disputes are tracked until they are final, and wallets pay for seats.
pub const LEVEL_PAYMENT_TRACKING: u16 = 8;
/// Tickets reach unconfirmed email addresses, links in emails can be revoked, halls have time zones, saved passes follow
/// a rescheduled event, and a check-in can be undone.
pub const LEVEL_TICKET_DELIVERY: u16 = 9;
/// Support desks, with outgoing webhooks.
pub const LEVEL_DESK: u16 = 10;
/// A lot has details that are stored by name.
pub const LEVEL_LOT_DETAILS: u16 = 11;
/// Events and auctions that have ended can be archived and brought back.
pub const LEVEL_ARCHIVING: u16 = 12;
/// Accounts, gifts and notifications.
pub const LEVEL_ACCOUNTS: u16 = 13;
/// Sales with lots, their invoices, and reputations.
pub const LEVEL_SALEROOM: u16 = 14;
/// Halls have aisles, standing places and tables; events are edited while they sell, and their sale ends; best available
/// prefers the front rows.
pub const LEVEL_HALLS: u16 = 15;
/// Ownership needs the role, staff and bidders of one sale exclude each other, and accounts have a second factor and consent.
pub const LEVEL_ACCESS_CONTROL: u16 = 17;
/// An order keeps its terms, an event's deadlines move with its date, and a ticket's current holder is notified.
pub const LEVEL_ORDER_TERMS: u16 = 19;
/// Sales with lots have consignors, recorded payments, separate tax rates and corrections.
pub const LEVEL_CONSIGNMENT: u16 = 20;
/// A clerk conducts live lots in rings.
pub const LEVEL_LIVE_SALES: u16 = 21;
/// Sales with lots and closed support requests can be archived, and one command counts and sends a login code.
pub const LEVEL_SALE_ARCHIVING: u16 = 23;
/// A bid on a lot has a compact encoding, and repeated outbid notifications for a lot are merged.
pub const LEVEL_COMPACT_BIDS: u16 = 24;
/// Notifications wait for room in the outbox, manual bookings can be reversed, and live sales can be repaired.
pub const LEVEL_REPAIRS: u16 = 26;
/// When the provider's share of an order is reversed outside the grid, the wallet's share is refunded too.
pub const LEVEL_SPLIT_PAYMENT_REVERSAL: u16 = 30;
/// Checkouts queue and waiting rooms admit at the payment provider's pace, and one final deadline bounds a basket.
pub const LEVEL_CHECKOUT_QUEUE: u16 = 31;
/// A waiting room follows its on-sale, a place can change its holder, and an event limits the buyers of one address or mailbox.
pub const LEVEL_FAIR_ON_SALE: u16 = LEVEL_REPEATED_RESTORES;
/// A bidder is one person under all their IDs, an erasure stops new obligations, reversals name their booking, tax can be refunded,
/// events can be deleted or limit the time to pay, and rejected refunds are retried.
pub const LEVEL_PERSONS: u16 = platform::LEVEL_PERSONS;
/// A new sale gives each bid a receipt, and seals each result.
pub const LEVEL_RECEIPTS: u16 = platform::LEVEL_RECEIPTS;

const LEVEL_NEWEST_OWN: u16 = LEVEL_RECEIPTS;

/// The newest level that this build knows.
pub const LEVEL_NEWEST: u16 = if LEVEL_NEWEST_OWN > platform::LEVEL_NEWEST {
    LEVEL_NEWEST_OWN
} else {
    platform::LEVEL_NEWEST
};
