//! Deployed processing units: users' WebAssembly modules, run inside each partition's state machine.
//!
//! ```text
//!   gateway:    .wasm file ──► module::prepare ──► Release ──► compatibility check ──► Command::Change
//!   partition:  Command │ Notice │ deadline ──► Units ──► Program (wasmi) ──► buffered effects ──► Entry
//! ```
//!
//! | module | content |
//! |---|---|
//! | [`module`] | validates a module, and adds the code that counts fuel and stack depth |
//! | [`manifest`], [`compatibility`] | a module's description with JSON Schemas, and the check of a new version against the last |
//! | [`ordering`] | the keys and ranges of indexes |
//! | `runtime` | runs one handler, and buffers its effects |
//! | [`spaces`] | units without a module, which hold JSON entries by key |
//! | `validation` | checks values against a JSON Schema |
//! | `state` | a partition's units and entities: deployment, migration, timers, messages and shares of time |
//!
//! The crate is pure: time and entropy come with the log entry. Outcomes do not depend on the interpreter's version, because
//! the stored module counts its own fuel and stack depth. Every constant in [`limits`] decides outcomes, so changing one needs a
//! new feature level.

pub mod compatibility;
mod find;
mod findings;
mod interface;
mod json;
pub mod limits;
pub mod manifest;
mod messages;
pub mod module;
mod names;
pub mod ordering;
mod outcome;
mod release;
pub mod requests;
mod runtime;
pub mod spaces;
mod state;
mod status;
mod store;
mod subscribers;
mod validation;

pub use find::{Find, Found, FoundRow};
pub use findings::Impact;
pub use interface::{Audience, EntityType, Interface, Item, Kind, OWNER, Role, Roles, is_owner};
pub use json::{Json, RawJson, RawJsonRef};
pub use limits::Limits;
pub use messages::*;
pub use names::{Address, check_name, group_of, home_keys, webhook_receiver};
pub use runtime::Program;
pub use state::{Affected, AffectedValue, Entry, Rehearsal, RehearsalReport, Units, View};
pub use status::*;
