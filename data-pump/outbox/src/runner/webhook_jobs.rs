//! Attempts webhooks and units' requests. A unit's job goes to the URL that is assigned now, which may have changed since it was queued.

use std::borrow::Cow;
use std::collections::BTreeMap;

use futures_util::future::BoxFuture;
use grid::GridClient;
use grid_core::PartitionId;
use processing_unit::jobs::encode_result;
use processing_unit::units::requests::{ServiceRequest, service_receiver};
use processing_unit::units::{UnitWebhook, UnitsDomain, webhook_receiver};
use processing_unit::webhook::{Webhook, WebhookOutcome};
use processing_unit::{Platform, UnitKind};
use uuid::Uuid;

use crate::job::Step;
use crate::job_runner::RunningJob;
use crate::webhooks::DeliveryOutcome;

/// The URLs of units' webhooks and services at the last scan, by partition and receiver ID.
#[derive(Default)]
pub(super) struct AssignedUrls(BTreeMap<(PartitionId, Uuid), String>);

impl AssignedUrls {
    /// Returns the receivers whose URLs have changed since the last call.
    pub(super) fn refresh(
        &mut self,
        client: &GridClient<Platform>,
        kind: &dyn UnitKind,
    ) -> Vec<(PartitionId, Uuid)> {
        let before = std::mem::take(&mut self.0);
        for partition in client.local_partitions() {
            client.inspect_if_leader(partition, |state| {
                for (_, release) in kind
                    .units(state)
                    .into_iter()
                    .flat_map(UnitsDomain::releases)
                {
                    for (name, url) in &release.webhooks {
                        let receiver = webhook_receiver(&release.interface.name, name);
                        self.0.insert((partition, receiver), url.clone());
                    }
                    for (name, url) in &release.services {
                        let receiver = service_receiver(&release.interface.name, name);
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

impl<'a> RunningJob<'a> {
    /// The job keeps its own URL if its unit, or the webhook's declaration, was removed. `None` if this node has lost the partition.
    pub(super) fn with_current_url(
        self,
        kind: &dyn UnitKind,
        job: &'a UnitWebhook,
    ) -> Option<Cow<'a, Webhook>> {
        self.client.inspect_if_leader(self.partition, |state| {
            // A unit that was first deployed after the job's epoch only reuses the name of the job's unit.
            let release_of_job = kind
                .units(state)?
                .releases()
                .find(|(first_epoch, release)| {
                    release.interface.name == job.from.unit && *first_epoch <= job.epoch
                });
            let mut webhook = Cow::Borrowed(&job.webhook);
            let current = release_of_job.and_then(|(_, release)| release.webhooks.get(&job.name));
            if let Some(url) = current.filter(|url| **url != webhook.url) {
                webhook.to_mut().url.clone_from(url);
            }
            Some(webhook)
        })?
    }

    pub(super) fn send_request(
        self,
        kind: &dyn UnitKind,
        request: &'a ServiceRequest,
    ) -> BoxFuture<'a, Step> {
        let url = self.client.inspect_if_leader(self.partition, |state| {
            kind.units(state)?.service_url(request).map(str::to_owned)
        });
        Box::pin(async move {
            match (self.webhooks, url) {
                (Some(sender), Some(url)) => {
                    sender
                        .services
                        .attempt(self.attempt, url.as_deref(), request)
                        .await
                }
                // This node no longer leads the partition.
                (Some(_), None) => Step::Busy,
                (None, _) => Step::Rejected("this node sends no requests".to_owned()),
            }
        })
    }

    /// Makes one attempt to deliver the job's webhook.
    pub fn deliver_webhook(self, webhook: &'a Webhook) -> BoxFuture<'a, Step> {
        let rejected = |reason: &str| {
            DeliveryOutcome::Finished(WebhookOutcome::Failed {
                status: None,
                reason: reason.to_owned(),
            })
        };
        Box::pin(async move {
            let outcome = match self.webhooks {
                None => rejected("this node sends no webhooks"),
                Some(sender) if webhook.url.is_empty() => {
                    sender.failing.end(self.attempt.key);
                    rejected("an operator has turned the webhook off")
                }
                Some(sender) => sender.attempt(self.attempt, self.job.at, webhook).await,
            };
            match outcome {
                DeliveryOutcome::Finished(outcome) => Step::Done(encode_result(&outcome)),
                DeliveryOutcome::Again(pause, reason) => Step::Unreachable(Some(pause), reason),
            }
        })
    }
}
