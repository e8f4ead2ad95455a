//! Accounts: profiles, logins, notifications, gifts and follows.

pub mod erasure;
pub mod follow;
pub mod gift;
pub mod handle;
pub mod mailbox;
pub mod person;
pub mod similar;
