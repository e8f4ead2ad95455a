//! The rules that a partition follows: each number brought something, and whatever is older is decided as it was then (see
//! `grid_core::Space::RULES`).
//!
//! The first, 1, are auctions and the box office. What came later is there in no older log or snapshot, so those mean what
//! they meant, and a build that does not know it never meets it.

/// There are waiting rooms, and whoever holds seats of an event that has one needs a pass.
pub const RULES_WAITING_ROOM: u16 = 2;
/// An auction may have an estimate.
pub const RULES_ESTIMATE: u16 = 3;
/// A waiting room makes up for lost time over several batches, not in one.
pub const RULES_PACED_ADMISSION: u16 = 4;
/// The end of 2026: a hold that is confirmed twice gives the same tickets, and payments come from shops.
pub const RULES_2026: u16 = 5;
/// There are wallets and rates, letters between partitions, and errands.
pub const RULES_DOMAINS: u16 = 6;
/// Tickets are paid for, given back, passed on and let in, and people say who they are.
pub const RULES_ORDERS: u16 = 7;
/// The money of an order is followed to its end: late payments, refunds, disputes, wallets that pay.
pub const RULES_MONEY: u16 = 8;
/// Tickets reach buyers whose address nobody has confirmed, links in mails can be taken back, halls have time zones, saved
/// passes follow a move, and who let somebody in by mistake can take it back.
pub const RULES_TICKETS: u16 = 9;
/// People can ask desks of the house, which tell other systems of it.
pub const RULES_DESK: u16 = 10;
/// A lot has details that are stored by name.
pub const RULES_DETAILS: u16 = 11;
/// Events and auctions that have ended can leave memory, and come back.
pub const RULES_ENDED: u16 = 12;
/// People have accounts, offer gifts, and get news.
pub const RULES_PEOPLE: u16 = 13;
/// There are sales with lots, their invoices, and reputations.
pub const RULES_SALEROOM: u16 = 14;
/// Halls have aisles, standing places and tables; events are edited while they sell, and their sale ends; best available is in
/// front where the front has room.
pub const RULES_HALLS: u16 = 15;

/// The newest that this build knows.
pub(crate) const RULES_NEWEST: u16 = RULES_HALLS;
