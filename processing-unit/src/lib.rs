//! The platform's state machine, and the building blocks of an application's.
//!
//! [`Platform`] is the space of a grid without applications: deployed [`units`] and [`suspension`]s. An application adds its own
//! [`domain`]s to these two, and describes its space to the gateway and the pump with a [`UnitKind`].
//!
//! The crate reads no clock, draws no random numbers, and uses no network, files or SQL.

#![allow(missing_docs, reason = "only this workspace uses the crate")]

pub mod acts;
pub mod budget;
pub mod common;
pub mod domain;
mod envelope;
pub mod feature_level;
pub mod ids;
pub mod jobs;
mod kind;
pub mod merkle;
pub mod messages;
pub mod moment;
pub mod money;
mod platform;
pub mod suspension;
pub mod units;
pub mod webhook;

pub use common::named::Named;
pub use envelope::{Answer, Change, Command, Envelope, Query, Reply};
pub use feature_level::*;
pub use ids::{Actor, UserId};
pub use kind::{AnyChange, NoApps, UnitKind, change_at};
pub use moment::Moment;
pub use money::{Currency, Money};
pub use platform::Platform;
