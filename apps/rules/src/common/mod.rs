//! Helpers that all domains share.

pub(crate) mod folding;
pub(crate) mod hex;
pub(crate) mod outage;
pub(crate) mod part;
pub(crate) mod requests;
#[doc(hidden)]
pub(crate) mod signatures;
pub(crate) mod validation;

pub(crate) use processing_unit::common::{deadlines, named, slots, timed, weight};
