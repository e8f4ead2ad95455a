//! The private parts that `tests/parts/` tests directly. No other crate should use them.
//!
//! A module is `#[doc(hidden)]` where its items would otherwise need documentation as public ones.

pub use crate::archive::ended::state::Tombstone;
pub use crate::archive::ended::tombstones::Tombstones;
pub use crate::auctions::auction::bidder_index::{BUFFERED_BIDS_MAX, BidderIndex, SHARED_BIDS_MAX};
pub use crate::auctions::saleroom::words::{SearchWord, folded};
pub use crate::common::part::{KEYS_MAX, READS_MAX, read_part};
pub use crate::common::signatures::{SHARED_BITS, STATES_MAX, SearchTerm, SignatureFile};
pub use crate::desk::chat::{message, subject};
pub use crate::ticketing::box_office::best_available::{Gaps, candidates};
pub use crate::ticketing::box_office::buyers::Buyers;
pub use crate::ticketing::box_office::expiries::Expiries;
pub use crate::ticketing::box_office::free_runs::{FreeRuns, RUN_LENGTH_CAP, free_neighbours};
pub use crate::ticketing::box_office::names::{Names, Position, SeatName};
pub use crate::ticketing::box_office::seat::{NUMBER_MASK, Occupancy, Seat};
pub use crate::ticketing::order::mails::{of_disputes, of_refunds};
pub use crate::ticketing::order::spelling::is_same_venue;
pub use crate::ticketing::waiting_room::departures::DepartedRanks;
