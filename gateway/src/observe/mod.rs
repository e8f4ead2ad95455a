//! Request telemetry: metrics, totals for service levels, and the purchase log.

mod activity;
mod metrics;
mod purchases;
mod request_kind;
mod request_stats;
pub(crate) mod tracer;

pub use activity::Activity;
pub(crate) use activity::CommandCounts;
pub(crate) use metrics::{Metrics, MetricsText, ResumedFrom};
pub use purchases::PurchaseNote;
pub(crate) use purchases::Purchases;
pub(crate) use request_kind::RequestKind;
pub use request_stats::ServedRequests;
pub(crate) use tracer::Tracer;
