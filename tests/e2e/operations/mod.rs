//! Operating a grid: a first session, operators' commands, diagnostics, metrics, load tests and clients.

pub(crate) mod clients;
pub(crate) mod commands;
pub(crate) mod doctor;
pub(crate) mod files;
pub(crate) mod first_session;
pub(crate) mod first_start;
pub(crate) mod jobs;
pub(crate) mod load_program;
pub(crate) mod loads;
pub(crate) mod mail_backlog;
pub(crate) mod metrics;
pub(crate) mod operators;
pub(crate) mod service_outages;
pub(crate) mod tracing;
pub(crate) mod unit_health;
