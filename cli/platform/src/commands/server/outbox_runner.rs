//! Runs a node's outbox jobs, and reports their progress to the gateway, the node's status and the metrics.

use anyhow::Context as _;
use gateway::{Gateway, JobProgress, JobProgressSource};
use grid::GridClient;
use grid_config::{KeyRing, Settings};
use outbox::webhooks::{Secrets, WebhookSender};
use outbox::{Outbox, Progress};
use processing_unit::{Platform, UnitKind};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::extension::ServerExtension;
use crate::process::runtime::start_outbox_thread;
use crate::status::cluster::ATTACHED_EXTERNAL_SERVICES;
use crate::telemetry::NodeGauges;

/// Runs outbox jobs until the guard is dropped.
pub(crate) fn start(
    kind: &'static dyn UnitKind,
    extension: &dyn ServerExtension,
    settings: &Settings,
    ticket_key: &KeyRing,
    gateway: &Gateway,
    client: GridClient<Platform>,
) -> anyhow::Result<(DropGuard, NodeGauges)> {
    let runner = extension.job_runner(gateway, settings, ticket_key.first())?;
    let webhooks = WebhookSender::new(&settings.signals, Secrets::from_ring(ticket_key))
        .with_services(&settings.services);
    let service_names = runner.service_names();
    let pages_url = super::process::advertised_url(settings, gateway.address());
    let outbox = Outbox::new(kind, runner, Some(webhooks)).with_pages_url(pages_url);
    let (services, progress) = (outbox.services(), outbox.progress());
    let stop = CancellationToken::new();
    let thread = start_outbox_thread().context("the outbox's thread cannot be started")?;
    {
        let _entered = thread.enter();
        outbox.spawn(client.clone(), stop.clone());
    }
    let service_status = services.clone();
    client.attach(ATTACHED_EXTERNAL_SERVICES, move || {
        serde_json::to_value(service_status.read()).unwrap_or_default()
    });
    gateway.set_job_progress(job_progress_source(progress.clone()));
    let gauges = NodeGauges {
        kind,
        publish_apps: extension.gauges(client.clone(), progress.clone()),
        client,
        services,
        service_names,
        progress,
    };
    Ok((stop.drop_guard(), gauges))
}

/// The progress of outbox jobs, in the gateway's types.
fn job_progress_source(progress: Progress) -> JobProgressSource {
    JobProgressSource(Box::new(move |partition, number| {
        let tried = progress.attempts(partition, number)?;
        Some(JobProgress {
            tries: tried.tries,
            last_error: tried.last_error.map(|error| error.to_string()),
            next_in: tried.next_in,
        })
    }))
}
