//! What people are known by: addresses, passwords, passkeys, and the keys of browser push.
//!
//! It knows neither the grid nor HTTP, keeps nothing and asks nobody.

pub mod address;
pub mod passkey;
pub mod password;
pub mod push;
#[doc(hidden)]
pub mod testing;
