//! Runs the applications' outbox jobs. [`AppJobRunner`] hands each to the payment [`Providers`], the [`Mailer`] or the [`PassUpdater`].
//!
//! All network code for these services is in this crate. The [`sandbox`] is a payment provider for testing, with a real checkout
//! page that pays or declines, its own ledger, and fault injection.
//!
//! Providers have rate limits, so each node has a [`budget`](net::budget) per provider, and open payments are polled
//! [together](payments::open_payments). Later changes to a payment arrive by [provider webhooks](payments::provider_webhooks) and
//! by a daily [reconciliation](payments::reconciliation).
//!
//! Invariant: a refund is looked up at the provider before it is sent.

#![allow(missing_docs, reason = "only this workspace uses the crate")]

mod jobs;
pub mod mail;
mod net;
mod passes;
mod payments;
pub mod sandbox;
mod sections;

pub use jobs::{AppJobRunner, MAIL_QUEUE};
pub use mail::{Mailer, PushSender};
pub use passes::{PassUpdater, SavedPasses, register_google_event};
pub use payments::lost_period::{ATTACHED_RECONCILIATION, ReconciliationHealth};
pub use payments::pacer::{ATTACHED_CHECKOUT_QUEUES, LongQueue};
pub use payments::providers::{ATTACHED_NO_LIVE_KEY, PaymentOwner, ProviderError, Providers};
pub use sections::Sections;
