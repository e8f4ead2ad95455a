//! Request telemetry: metrics, traces, and totals for service levels.

pub(crate) mod activity;
mod metrics;
mod request_kind;
pub(crate) mod request_stats;
pub(crate) mod tracer;

pub(crate) use activity::CommandCounts;
pub use metrics::ResumedFrom;
pub(crate) use metrics::{Metrics, MetricsText};
pub(crate) use request_kind::RequestKind;
pub(crate) use tracer::Tracer;
