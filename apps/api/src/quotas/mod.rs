//! The quotas that depend on purchases, support desks and recipients.

pub(crate) mod caller_status;
pub(crate) mod desk_room;
pub(crate) mod messages;
pub(crate) mod status_cache;
