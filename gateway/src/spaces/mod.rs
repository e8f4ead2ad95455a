//! The API of spaces: JSON entries by key. `admin/units/spaces.rs` creates them.
//!
//! A value stays text from the socket to the partition, so its digits are kept and no tree is built.

mod access;
pub mod batch;
mod before_queues;
mod calls;
mod count;
pub(crate) mod direct;
pub(crate) mod errors;
pub(crate) mod query;
mod quota;
pub(crate) mod reads;
pub(crate) mod rest;
mod scope;
pub(crate) mod take;
pub(crate) mod views;
pub(crate) mod watch;

pub(crate) use access::Access;
pub(crate) use calls::{limit_batch_reads, read_entry};
pub use errors::CODES;

use crate::calls::Call;

pub fn calls() -> Vec<Call> {
    let mut all = calls::single_entry_calls();
    all.extend([batch::call(), query::call(), count::call(), take::call()]);
    all
}
