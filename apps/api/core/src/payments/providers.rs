//! The gateway's view of the configured payment providers.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;

use app_rules::Money;
use serde_json::Value;
use uuid::Uuid;

/// How a grid takes payments.
#[derive(Debug, Default)]
pub struct PaymentSetup {
    /// The signing secret of Stripe's webhooks. Without it they are rejected.
    pub stripe_secret: Option<grid_config::Reloading<String>>,
    /// Whether Stripe is the only provider, so that no unsigned webhook is genuine.
    pub is_stripe_only: bool,
    /// Whether buyers must have given a mail address, since a receipt goes there.
    pub needs_mail: bool,
    /// Whether providers are configured, and none of them can pay money out of wallets.
    pub lacks_payouts: bool,
    /// The providers themselves.
    pub providers: Option<Arc<dyn ProviderQueries>>,
}

/// Payments, each as the ID of its entity (an event or a user's wallet) and its payment ID.
pub type AffectedPayments = Vec<(Uuid, Uuid)>;

/// The gateway's requests to payment providers.
pub trait ProviderQueries: fmt::Debug + Send + Sync {
    /// The payments that a provider's webhook concerns. Returns `None` if the provider is unavailable.
    fn concerned<'a>(
        &'a self,
        provider: &'a str,
        webhook: &'a Value,
    ) -> Pin<Box<dyn Future<Output = Option<AffectedPayments>> + Send + 'a>>;

    /// Whether a price can be charged.
    ///
    /// # Errors
    /// A message that suggests a valid price.
    fn can_charge(&self, money: Money) -> Result<(), String>;
}
