//! Attempts webhooks. A unit's webhook goes to the URL that is assigned now, which may not be the one in its job.

use std::borrow::Cow;
use std::collections::BTreeMap;

use app_rules::Unit;
use app_rules::desk::webhook::{Webhook, WebhookOutcome};
use app_rules::units::{UnitWebhook, webhook_receiver};
use grid::GridClient;
use grid_core::{PartitionId, Timestamp};
use uuid::Uuid;

use crate::payments::providers::JobAttempt;
use crate::webhooks::{DeliveryOutcome, WebhookSender};

/// The URLs of units' webhooks at the last scan, by partition and receiver ID.
#[derive(Default)]
pub(super) struct AssignedUrls(BTreeMap<(PartitionId, Uuid), String>);

impl AssignedUrls {
    /// Returns the receivers whose URLs have changed since the last call.
    pub(super) fn refresh(&mut self, client: &GridClient<Unit>) -> Vec<(PartitionId, Uuid)> {
        let before = std::mem::take(&mut self.0);
        for partition in client.local_partitions() {
            client.look_at_led(partition, |space| {
                for (_, release) in space.domains().units.releases() {
                    for (name, url) in &release.webhooks {
                        let receiver = webhook_receiver(&release.interface.name, name);
                        self.0.insert((partition, receiver), url.clone());
                    }
                }
            });
        }
        let changed = before
            .into_iter()
            .filter(|(key, old)| self.0.get(key).is_some_and(|new| new != old));
        changed.map(|(key, _)| key).collect()
    }
}

/// The job keeps its own URL if its unit, or the webhook's declaration, was removed. `None` if this node has lost the partition.
pub(super) fn with_current_url<'a>(
    client: &GridClient<Unit>,
    partition: PartitionId,
    job: &'a UnitWebhook,
) -> Option<Cow<'a, Webhook>> {
    client.look_at_led(partition, |space| {
        let own = space
            .domains()
            .units
            .releases()
            .find(|(first_epoch, release)| {
                release.interface.name == job.from.unit && *first_epoch <= job.epoch
            });
        let mut webhook = Cow::Borrowed(&job.webhook);
        let current = own.and_then(|(_, release)| release.webhooks.get(&job.name));
        if let Some(url) = current.filter(|url| **url != webhook.url) {
            webhook.to_mut().url.clone_from(url);
        }
        webhook
    })
}

pub(super) async fn deliver(
    sender: Option<&WebhookSender>,
    (this, since): (JobAttempt, Timestamp),
    webhook: &Webhook,
) -> DeliveryOutcome {
    let reason = match sender {
        None => "this node sends no webhooks",
        Some(sender) if webhook.url.is_empty() => {
            sender.away.end(this.key);
            "an operator has turned the webhook off"
        }
        Some(sender) => return sender.attempt(this, since, webhook).await,
    };
    DeliveryOutcome::Over(WebhookOutcome::Refused {
        status: None,
        reason: reason.to_owned(),
    })
}
