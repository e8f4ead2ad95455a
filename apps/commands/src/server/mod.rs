//! Connects the applications' routes to payment providers, mail and wallet passes, in nodes and standalone gateways.

mod gauges;
mod payment_providers;

use std::path::Path;
use std::sync::Arc;

use anyhow::Context as _;
use app_api::{EventPublisher, GatewayExt as _};
use app_providers::{AppJobRunner, Mailer, PassUpdater, Providers, PushSender, SavedPasses};
use app_sql::purchases::{self, Purchase};
use cli_platform::commands::server::extension::{ServerExtension, ServerKind};
use cli_platform::configuration::AppSections;
use cli_shared::data_dir::SECRET_BYTES;
use cli_shared::failure::Failure;
use data_pump::pump::spool_files::PURCHASE_LOG_DIR;
use data_pump::pump::{StartTasks, Uploader};
use gateway::{ApplicationFactory, Gateway};
use grid::GridClient;
use grid_config::{Settings, SourceError, Sources};
use outbox::{JobRunner, Progress};
use processing_unit::Platform;

use payment_providers::{configure_payments, for_gateway};

/// The settings that the applications' crates own.
#[derive(Debug)]
pub(crate) struct Sections {
    api: app_api::Sections,
    providers: app_providers::Sections,
}

impl Sections {
    pub(crate) fn take(sources: &mut Sources) -> Result<Self, SourceError> {
        Ok(Self {
            api: app_api::Sections::take(sources)?,
            providers: app_providers::Sections::take(sources)?,
        })
    }
}

impl AppSections for Sections {
    fn extend_server(
        &self,
        kind: ServerKind,
        settings: &Settings,
    ) -> anyhow::Result<Box<dyn ServerExtension>> {
        // Before the gateway starts, because its first response must already name the payment providers.
        let providers = match kind {
            ServerKind::Node => Some(Providers::new(&settings.payments).map_err(|error| {
                Failure::Usage(format!("the payment providers cannot be set up: {error}"))
            })?),
            ServerKind::StandaloneGateway => for_gateway(&settings.payments),
        };
        Ok(Box::new(Services {
            providers: providers.map(|providers| providers.with_limits(&self.providers)),
            api: self.api.clone(),
        }))
    }
}

struct Services {
    /// Only a standalone gateway may lack them.
    providers: Option<Providers>,
    api: app_api::Sections,
}

impl ServerExtension for Services {
    fn api(&self) -> ApplicationFactory {
        app_api::application
    }

    fn configure(&self, gateway: &Gateway, settings: &Settings) -> anyhow::Result<()> {
        let configured = gateway.configure(&self.api);
        configured.map_err(|error| Failure::Usage(error.to_string()))?;
        if settings.mail.server_url.is_some() {
            gateway.enable_mail();
        }
        enable_wallet_registration(gateway);
        configure_payments(gateway, &settings.payments, self.providers.clone())
    }

    fn uploader(&self, gateway: &Gateway, directory: &Path) -> Option<Uploader> {
        Some(purchase_uploader(gateway, directory))
    }

    fn metrics(&self) -> &'static [cli_platform::telemetry::catalogue::Section] {
        crate::metric_catalogue::SECTIONS
    }

    fn directory_gauges(&self, directory: &Path) -> Box<dyn Fn() + Send + Sync> {
        let folder = directory.join(PURCHASE_LOG_DIR);
        Box::new(move || gauges::publish_purchase_log(&folder))
    }

    fn pump_tasks(&self) -> Option<StartTasks> {
        Some(Box::new(app_sql::start_tasks))
    }

    fn job_runner(
        &self,
        gateway: &Gateway,
        settings: &Settings,
        ticket_key: &[u8; SECRET_BYTES],
    ) -> anyhow::Result<Arc<dyn JobRunner>> {
        let pages_url = settings.gateway.public_url.clone();
        let pages_url = pages_url.unwrap_or_else(|| format!("http://{}", gateway.address()));
        let mail_content = Arc::new(gateway.mail_content_source());
        let mailer = Mailer::new(&settings.mail, &pages_url, mail_content)
            .map_err(|error| Failure::Usage(format!("emails cannot be sent: {error}")))?;
        let services = settings.gateway.identity.push_services.clone();
        let pushes = PushSender::new(app_api::push_key(ticket_key), services);
        let mailer = mailer.with_pushes(pushes.context("push notifications cannot be sent")?);
        Ok(Arc::new(AppJobRunner {
            providers: self.providers.clone().unwrap_or_default(),
            mailer: Some(mailer),
            passes: Some(pass_updater(gateway)),
        }))
    }

    fn gauges(
        &self,
        client: GridClient<Platform>,
        outbox: Progress,
    ) -> Box<dyn Fn() + Send + Sync> {
        let gauges = gauges::Gauges::new(client.for_space());
        Box::new(move || gauges.publish(&outbox))
    }
}

/// Updates wallet passes when their event changes, with content from the gateway.
fn pass_updater(gateway: &Gateway) -> PassUpdater {
    let pass_updates = gateway.pass_update_source();
    let pass_updates = move |event_id| {
        let update = pass_updates(event_id);
        Box::pin(async move {
            let (google, apple) = update.await?;
            Ok(SavedPasses { google, apple })
        }) as _
    };
    PassUpdater::new(pass_updates, gateway.device_remover())
}

/// Lets a gateway register an event with Google Wallet before a user saves a ticket for it.
fn enable_wallet_registration(gateway: &Gateway) {
    let register = |class| Box::pin(app_providers::register_google_event(class)) as _;
    gateway.set_event_publisher(EventPublisher(Box::new(register)));
}

/// Converts the gateway's purchase records to the pump's types.
fn purchase_uploader(gateway: &Gateway, directory: &Path) -> Uploader {
    let take = gateway.purchases();
    let take = Box::new(move || {
        let notes = take().into_iter();
        let notes = notes.map(|note| Purchase {
            at_ms: note.at_ms,
            operation: note.operation.to_owned(),
            person: note.person,
            address: note.address,
            event_id: note.event_id,
            subject: note.subject,
            outcome: note.outcome.to_owned(),
            times: note.times,
        });
        notes.collect()
    });
    purchases::uploader(directory.join(PURCHASE_LOG_DIR), take)
}
