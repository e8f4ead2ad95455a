//! Reads the applications' tables through a [`Verifier`](data_pump::verify::Verifier), for comparison with the grid's state.

mod auctions;
mod changes;
mod money;
mod records;
mod ticketing;

pub use auctions::*;
pub use changes::*;
pub use money::*;
pub use records::*;
pub use ticketing::*;
