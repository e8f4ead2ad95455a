//! Documents for buyers: ticket files, the content of emails, and passes for mobile wallets.

pub(crate) mod counter;
pub(crate) mod downloads;
mod files;
pub(crate) mod google;
pub(crate) mod mails;
pub(crate) mod phones;
