//! Sets up payment providers: gateways receive the providers' webhooks, and nodes call their APIs.

use std::sync::Arc;

use anyhow::Context as _;
use app_api::{AffectedPayments, GatewayExt as _, PaymentSetup, ProviderQueries};
use app_providers::Providers;
use app_rules::Money;
use futures_util::future::BoxFuture;
use gateway::Gateway;
use grid_config::PaymentSettings;
use serde_json::Value;

/// Adapts the providers to the gateway's query trait.
#[derive(Debug)]
struct ProviderLookup(Providers);

impl ProviderQueries for ProviderLookup {
    fn concerned<'a>(
        &'a self,
        provider: &'a str,
        webhook: &'a Value,
    ) -> BoxFuture<'a, Option<AffectedPayments>> {
        Box::pin(async move {
            let owners = self.0.affected_payments(provider, webhook).await?;
            Some(owners.iter().map(|it| (it.entity, it.payment_id)).collect())
        })
    }

    fn can_charge(&self, money: Money) -> Result<(), String> {
        self.0.can_charge(money)
    }
}

/// Configures the gateway's payment providers, if there are any.
pub(crate) fn configure_payments(
    gateway: &Gateway,
    settings: &PaymentSettings,
    providers: Option<Providers>,
) -> anyhow::Result<()> {
    if !settings.has_provider() {
        return Ok(());
    }
    let stripe = settings.stripe.as_ref();
    let secret = stripe.and_then(|stripe| stripe.webhook_secret_file.as_deref());
    let secret = secret.map(|file| {
        let read = grid_config::Reloading::secret_or_empty(file);
        read.with_context(|| format!("the webhook's secret in {}", file.display()))
    });
    let secret = secret.transpose()?;
    gateway.set_payments(PaymentSetup {
        stripe_secret: secret,
        is_stripe_only: settings.yookassa.is_none() && settings.provider_url.is_none(),
        needs_mail: settings.needs_mail(),
        lacks_payouts: settings.provider_url.is_none(),
        providers: providers
            .map(|providers| Arc::new(ProviderLookup(providers)) as Arc<dyn ProviderQueries>),
    });
    Ok(())
}

/// The providers for a standalone gateway, or `None` if it lacks their keys. It then cannot match webhooks about refunds and
/// disputes to payments, and the daily reconciliation picks them up.
pub(crate) fn for_gateway(settings: &PaymentSettings) -> Option<Providers> {
    match Providers::new(settings) {
        Ok(providers) => Some(providers),
        Err(error) => {
            tracing::warn!(%error, "this gateway cannot query payment providers to match their webhooks to payments");
            None
        }
    }
}
