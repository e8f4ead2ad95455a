//! Storage and encoding helpers that all domains share.

pub mod deadlines;
mod msgpack;
pub mod named;
pub mod slots;
pub mod timed;
pub mod weight;
