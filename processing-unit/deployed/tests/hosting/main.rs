//! Tests of the host, on a grid of three partitions in one thread.

#![allow(clippy::unwrap_used, reason = "helpers of tests")]

mod background;
mod compatibility;
mod containment;
mod deployment;
mod fairness;
mod grid;
mod json;
mod large;
mod limits;
mod model;
mod modules;
mod rehearsal;
mod requests;
mod script;
mod spaces;

use deployed_units as units;
