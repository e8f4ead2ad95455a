//! Credentials: addresses, passwords, passkeys, one-time codes, and the keys for Web Push.
//!
//! This crate is stateless, does no network I/O, and depends on neither the grid nor HTTP.

#![allow(missing_docs, reason = "only this workspace uses the crate")]

pub mod address;
mod base32;
pub mod passkey;
pub mod password;
pub mod push;
pub mod recovery;
#[doc(hidden)]
pub mod testing;
pub mod totp;
