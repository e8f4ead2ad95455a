//! Code shared by the operator's programs: `grid` and the load generator `grid-load`.
//!
//! ```text
//!   command line ──► context ──► api ──HTTP──► gateways             failure ──► exit code
//!                       └──────► data_dir: the grid's local files    output  ──► text, or one JSON document
//! ```
//!
//! **Invariant:** a program that only talks to gateways builds without the grid, its consensus code or a database driver.
//!
//! This crate does not read SQL. It models only the parts of a node's status that both programs use.

pub mod admin_token;
pub mod api;
pub mod context;
pub mod data_dir;
pub mod failure;
pub mod membership;
pub mod output;
pub mod private_file;
pub mod programs;
pub mod quick_build;
pub mod rolling;
pub mod streams;
pub mod svg;
pub mod tls;
pub mod token;
pub mod value_axis;
pub mod view;
pub mod writers;
