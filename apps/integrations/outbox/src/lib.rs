//! Runs the grid's outbox jobs against outside services.
//!
//! ```text
//!   outbox job in the grid's state ─► runner, on its leader's node ──► Providers ──┬─► sandbox, or a compatible provider
//!                    ▲                   │             │                           ├─► Stripe
//!                    └── the outcome, ───┘             │                           └─► YooKassa
//!                        as a log entry                ├──► Mailer ──► the operator's mail server
//!                                                      ├──► Phones ──► Apple and Google, for saved passes
//!                                                      └──► WebhookSender ──► other systems
//! ```
//!
//! All network code for these services is in this crate. The [`sandbox`] is a payment provider for testing, with a real checkout
//! page that pays or declines, its own ledger, and fault injection.
//!
//! Providers have rate limits, so all nodes share one [`budget`](net::budget) per provider, and open payments are polled
//! [together](payments::open_payments). Later changes to a payment arrive by [provider webhooks](payments::provider_webhooks) and
//! by a daily [reconciliation](payments::reconciliation).
//!
//! Invariants:
//! - A job keeps one idempotency key for all its attempts, so a retry has no second effect.
//! - A refund is looked up at the provider before it is sent.
//! - A job's outcome takes effect once it is in the log.

pub mod mail;
mod net;
mod outages;
mod payments;
pub mod phones;
mod runner;
pub mod sandbox;
pub mod webhooks;

pub use mail::{Mailer, Pushes};
pub use outages::{Outage, OutsideService, OutsideServices};
pub use payments::providers::{PaymentOwner, Providers, Unusable};
pub use phones::{Phones, SavedPasses};
pub use runner::progress::Progress;
pub use runner::schedule::JobAttempts;
pub use runner::{Outside, run};
pub use webhooks::WebhookSender;
