//! Runs the grid's outbox jobs against outside services.
//!
//! ```text
//!   outbox job in the grid's state ─► Outbox, on its leader's node ─┬─► WebhookSender: the webhooks and requests of deployed units
//!                    ▲                   │                          └─► JobRunner: the jobs of an application
//!                    └── the outcome ────┘
//! ```
//!
//! Invariants:
//! - A job keeps one idempotency key for all its attempts, so a retry has no second effect.
//! - A job's outcome takes effect once it is in the log.

#![allow(missing_docs, reason = "only this workspace uses the crate")]

mod job;
mod job_runner;
pub mod outages;
mod retry_after;
mod runner;
mod services;
pub mod webhooks;

pub use job::{JobAttempt, Priority, QueueSpec, Step, WEBHOOK_QUEUE};
pub use job_runner::{JobRunner, RunningJob};
pub use outages::{ExternalService, Outage};
pub use retry_after::retry_after;
pub use runner::Outbox;
pub use runner::health::QUEUE_GRACE;
pub use runner::progress::{ExternalServices, Progress};
pub use runner::schedule::JobAttempts;
