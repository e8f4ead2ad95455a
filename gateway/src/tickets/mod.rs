//! What goes out to buyers: tickets as pages, mails and passes for phones; and what payment providers say before.

pub(crate) mod at_counter;
pub(crate) mod downloads;
pub(crate) mod google;
pub(crate) mod mails;
pub(crate) mod payment_news;
pub(crate) mod payments;
pub(crate) mod phones;
pub(crate) mod printing;
