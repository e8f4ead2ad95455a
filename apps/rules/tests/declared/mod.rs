//! Tests of the domains in `domain/table.rs`, on several partitions with a simulated relay between them.

mod access;
mod accounts;
mod archive;
mod auctions;
mod budgets;
mod desk;
mod memory;
mod payments;
mod platform;
mod restores;
mod stored;
mod suspension;
mod test_grid;
mod ticketing;
mod units;
mod unread_messages;
