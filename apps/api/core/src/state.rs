//! The state that the applications' hot calls keep in a gateway.

use std::fmt::Debug;
use std::sync::{Arc, OnceLock};

use gateway::application::Setup;
use gateway::{GatewayError, Shared};
use grid::jobs::JobSpec;
use grid_config::{GatewaySettings, KeyRing};
use jiff::tz::TimeZone;
use tickets::{Issuer, PassService, TicketSigner};

use crate::auctions::notes::NoteSigner;
use crate::grid::AppGrid;
use crate::payments::providers::{PaymentSetup, ProviderQueries};
use crate::purchases::PurchaseLog;
use crate::ticketing::origin_hashes::Origins;
use crate::ticketing::waiting_room::{self, Lobby};

#[derive(Debug)]
pub struct CoreState {
    pub grid: Arc<AppGrid>,
    /// This gateway's users in waiting rooms.
    pub(crate) lobby: Arc<Lobby>,
    pub origins: Origins,
    /// The purchase log.
    pub purchases: PurchaseLog,
    /// Set once payment providers are configured; unset if buyers pay outside the grid.
    pub payments: OnceLock<PaymentSetup>,
    /// The settings that all ticket documents share.
    pub issuer: Arc<Issuer>,
    pub signer: Arc<TicketSigner>,
    pub notes: NoteSigner,
}

impl CoreState {
    pub fn providers(&self) -> Option<&dyn ProviderQueries> {
        self.payments.get()?.providers.as_deref()
    }

    /// The IANA name of the operator's time zone.
    pub fn time_zone_name(&self) -> Option<String> {
        self.issuer.time_zone().iana_name().map(str::to_owned)
    }

    pub fn new(setup: &Setup<'_>) -> Result<Self, GatewayError> {
        Ok(Self {
            grid: Arc::new(AppGrid::new(Arc::clone(setup.grid))),
            lobby: Arc::default(),
            origins: Origins::new(setup.master_key.first()),
            purchases: PurchaseLog::default(),
            payments: OnceLock::new(),
            issuer: Arc::new(ticket_issuer(setup.settings, setup.master_key)?),
            signer: Arc::new(TicketSigner::from_ring(setup.master_key)),
            notes: NoteSigner::new(setup.master_key),
        })
    }
}

static NOTIFIER: JobSpec =
    JobSpec::internal("waiting_rooms", "sends waiting users their positions");

/// Starts sending their positions to the users in waiting rooms.
pub fn start_notifier(shared: Arc<Shared>) {
    let (tasks, jobs) = (shared.tasks.clone(), shared.grid.client.jobs().clone());
    tasks.start(jobs.run(&NOTIFIER, |job| async move {
        let core = shared.core();
        waiting_room::send_positions(&core.grid, &core.lobby, &core.signer, &job).await;
    }));
}

pub trait CoreExt {
    fn core(&self) -> &CoreState;

    fn app_grid(&self) -> &AppGrid {
        &self.core().grid
    }
}

impl CoreExt for Shared {
    fn core(&self) -> &CoreState {
        self.app_state()
    }
}

/// Builds the settings that all ticket documents share.
fn ticket_issuer(settings: &GatewaySettings, master_key: &KeyRing) -> Result<Issuer, GatewayError> {
    let font = settings.ticket_font_file.as_deref();
    let font = font.map(std::fs::read).transpose();
    let font = font.map_err(|source| GatewayError::Io {
        what: "the font of tickets",
        source,
    })?;
    let zone = TimeZone::get(&time_zone(settings)).ok();
    let public_url = settings.public_url.as_deref();
    // Wallet apps contact a pass web service only over HTTPS.
    let public_url = public_url.filter(|url| url.starts_with("https://"));
    let service = public_url.map(|url| {
        let url = format!("{}/passes", url.trim_end_matches('/'));
        PassService::new(url, master_key)
    });
    Issuer::new(zone, font, &settings.passes, service)
        .map_err(|why| GatewayError::Application(format!("gateway.passes: {why}")))
}

/// The operator's time zone: from the settings, or else this machine's.
pub fn time_zone(settings: &GatewaySettings) -> String {
    let own = TimeZone::system();
    let name = settings.time_zone.as_deref().or(own.iana_name());
    name.unwrap_or("UTC").to_owned()
}
