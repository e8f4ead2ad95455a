//! Payment providers, and the outbox jobs that call them.
//!
//! [`providers`] selects Stripe, YooKassa or a provider of the [`plain`] protocol for a payment, and [`tasks`] runs each kind of
//! job against it. The grid learns a payment's status by polling ([`open_payments`]), from [`provider_webhooks`], and by a daily
//! [`reconciliation`]. The [`pacer`] divides a provider's [`limits`] among the events on sale.

mod granted_rate;
pub(crate) mod limits;
pub(crate) mod lost_period;
pub(crate) mod open_payments;
pub(crate) mod pacer;
pub(crate) mod plain;
pub(crate) mod provider_webhooks;
pub(crate) mod providers;
pub(crate) mod reconciliation;
mod shares;
pub(crate) mod stripe;
pub(crate) mod tasks;
#[cfg(test)]
mod tests;
pub(crate) mod yookassa;
