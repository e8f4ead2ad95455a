//! Commands that monitor and diagnose a running grid, and control its outbox.

pub(crate) mod doctor;
pub(crate) mod entities;
pub(crate) mod outbox;
pub(crate) mod status;
pub(crate) mod verify;
