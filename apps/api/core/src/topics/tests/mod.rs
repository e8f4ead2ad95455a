//! The gateway's registry with the applications' topics.

mod auctions;
mod merged_updates;
mod staff;
