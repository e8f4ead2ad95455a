//! Runs a node's outbox jobs, and reports their progress to the gateway, the node's status and the metrics.

use std::sync::Arc;

use anyhow::Context as _;
use app_rules::Unit;
use cli_shared::data_dir::SECRET_BYTES;
use cli_shared::failure::Failure;
use gateway::{Gateway, IntroducesEvents, JobProgress, JobProgressSource};
use grid::GridClient;
use grid_config::Settings;
use outbox::webhooks::{Secrets, WebhookSender};
use outbox::{Mailer, Outside, OutsideServices, Phones, Progress, Providers, Pushes, SavedPasses};
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::application::Application;
use crate::status::cluster::ATTACHED_OUTSIDE;
use crate::telemetry::NodeGauges;

/// Runs outbox jobs until it is dropped.
#[derive(Debug)]
pub(crate) struct OutboxRunner {
    client: GridClient<Unit>,
    services: OutsideServices,
    progress: Progress,
    _stop: DropGuard,
}

impl OutboxRunner {
    /// Starts running outbox jobs, and exposes their progress through the node's status and its gateway.
    pub(crate) fn start(
        (settings, ticket_key): (&Settings, &[u8; SECRET_BYTES]),
        gateway: &Gateway,
        providers: Providers,
        client: GridClient<Unit>,
    ) -> anyhow::Result<Self> {
        let own_pages = settings.gateway.public_url.clone();
        let own_pages = own_pages.unwrap_or_else(|| format!("http://{}", gateway.address()));
        enable_wallet_registration(gateway);
        let mail_content = Arc::new(gateway.mail_content_source());
        let mailer = Mailer::new(&settings.mail, &own_pages, mail_content)
            .map_err(|error| Failure::Usage(format!("emails cannot be sent: {error}")))?;
        let services = settings.gateway.identity.push_services.clone();
        let pushes = Pushes::new(gateway::push_key(ticket_key), services);
        let mailer = mailer.with_pushes(pushes.context("push notifications cannot be sent")?);
        let signals = WebhookSender::new(&settings.signals, Secrets::new(ticket_key));
        let outside = Outside {
            providers,
            mailer: Some(mailer),
            phones: Some(phones(gateway)),
            signals: Some(signals),
        };
        let (services, progress) = (outside.services(), Progress::default());
        let stop = CancellationToken::new();
        tokio::spawn(outbox::run(
            client.clone(),
            outside,
            progress.clone(),
            stop.clone(),
        ));
        let service_status = services.clone();
        client.attach(ATTACHED_OUTSIDE, move || {
            serde_json::to_value(service_status.read()).unwrap_or_default()
        });
        gateway.set_job_progress(job_progress_source(progress.clone()));
        Ok(Self {
            client,
            services,
            progress,
            _stop: stop.drop_guard(),
        })
    }

    /// The node's gauges that are computed on each scrape.
    pub(crate) fn gauges(&self, apps: &dyn Application) -> NodeGauges {
        let (services, progress) = (self.services.clone(), self.progress.clone());
        NodeGauges::new(
            self.client.clone(),
            services,
            progress,
            apps.gauges(self.client.clone()),
        )
    }
}

/// The progress of outbox jobs, in the gateway's types.
fn job_progress_source(progress: Progress) -> JobProgressSource {
    JobProgressSource(Box::new(move |partition, number| {
        let tried = progress.tried(partition, number)?;
        Some(JobProgress {
            tries: tried.tries,
            last_error: tried.last_error.map(|error| error.to_string()),
            next_in: tried.next_in,
        })
    }))
}

/// Updates wallet passes when their event changes, with content from the gateway.
fn phones(gateway: &Gateway) -> Phones {
    let pass_updates = gateway.pass_update_source();
    let pass_updates = move |event_id| {
        let update = pass_updates(event_id);
        Box::pin(async move {
            let (google, apple) = update.await?;
            Ok(SavedPasses { google, apple })
        }) as _
    };
    Phones::new(pass_updates, gateway.forgets_phones())
}

/// Lets a gateway register an event with Google Wallet before a user saves a ticket for it.
pub(crate) fn enable_wallet_registration(gateway: &Gateway) {
    let introduce = |class| Box::pin(outbox::phones::introduce(class)) as _;
    gateway.introduces_events(IntroducesEvents(Box::new(introduce)));
}
