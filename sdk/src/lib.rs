//! Write a processing unit for Spacegrid: plain structs and functions, compiled to WebAssembly and deployed with
//! `grid unit deploy`.
//!
//! ```
//! use spacegrid_sdk::prelude::*;
//!
//! #[derive(Default, Serialize, Deserialize, JsonSchema)]
//! struct Lamp {
//!     is_on: bool,
//! }
//!
//! fn toggle(lamp: &mut Lamp, _: &mut Context, (): ()) -> Result<bool> {
//!     lamp.is_on = !lamp.is_on;
//!     Ok(lamp.is_on)
//! }
//!
//! unit! {
//!     name = "lights";
//!     entity lamp(Lamp) {
//!         command toggle for User;
//!     }
//! }
//!
//! # #[cfg(not(target_family = "wasm"))]
//! # fn main() {
//! use spacegrid_sdk::testing::{TestGrid, json};
//!
//! let mut grid = TestGrid::new(&UNIT);
//! assert_eq!(grid.command("lamp/hall", "toggle", json!({})), Ok(json!(true)));
//! # }
//! ```
//!
//! A handler runs on every replica, so it must be deterministic: it takes time and random numbers from its [`Context`]. The grid
//! buffers its writes, events, timers, messages and webhooks, and commits them only if the handler returns `Ok`. Global variables
//! are reset before each call, to their values after `init`. [`unit!`] lists the kinds of handler.

pub mod answers;
#[doc(hidden)]
pub mod codec;
mod context;
mod declare;
mod error;
mod groups;
mod handlers;
mod host;
#[cfg(not(target_family = "wasm"))]
mod limits;
mod manifest;
#[cfg(target_family = "wasm")]
mod module;
pub mod scans;
#[cfg(not(target_family = "wasm"))]
pub mod testing;
mod types;

// Units import this list and the prelude with `*`, where a further name could clash with one of theirs.
pub use context::Context;
pub use declare::Unit;
pub use error::{Error, Result};
pub use types::{Event, Message, Personal, Role, Row, Time, Timer, Webhook};

/// The types behind own roles and groups. [`unit!`] defines and implements them.
pub mod declared {
    pub use crate::types::{Member, OwnRole};
}

/// The names that most units use.
pub mod prelude {
    pub use schemars::JsonSchema;
    pub use serde::{Deserialize, Serialize};

    pub use crate::{Context, Error, Personal, Result, Role, Time, unit};
}

/// The items that [`unit!`] expands to.
#[doc(hidden)]
pub mod internal {
    pub use crate::declare::{EntityType, Item, Kind, StandardRoles};
    pub use crate::handlers::{command, decode, migration, query, reply, row_migration, task};
    pub use crate::manifest::{
        Schemas, describe_command, describe_data, describe_query, describe_service, describe_state,
    };
    #[cfg(target_family = "wasm")]
    pub use crate::module::{call, describe, init};
}

/// A native build exports nothing.
#[cfg(not(target_family = "wasm"))]
#[doc(hidden)]
#[macro_export]
macro_rules! __exports {
    ($unit:ident) => {};
}
