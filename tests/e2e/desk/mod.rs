//! The support desk.

pub(crate) mod encryption;
