//! Storage, encoding and validation helpers that all domains share.

pub(crate) mod deadlines;
pub(crate) mod folding;
pub(crate) mod hex;
mod msgpack;
pub(crate) mod named;
pub(crate) mod part;
pub(crate) mod signatures;
pub(crate) mod slots;
pub(crate) mod timed;
pub(crate) mod validation;
pub(crate) mod weight;
