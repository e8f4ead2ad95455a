//! The applications' topics: auctions, the seats of events, and those of the [`table`].

mod board;
mod codec;
pub mod compact;
mod drafts;
mod expired_holds;
#[cfg(test)]
mod fixtures;
mod layout;
mod messages;
mod price;
pub mod replay;
mod seat_boards;
mod seats;
pub mod subscribe;
pub mod table;
#[cfg(test)]
mod tests;
