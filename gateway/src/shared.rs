//! All components of a gateway, for request handlers. Components do not import this module: each receives its own dependencies.

use std::sync::{Arc, OnceLock};

use app_rules::Unit;
use grid::GridClient;
use grid_config::GatewaySettings;
use grid_core::PartitionId;
use jiff::tz::TimeZone;
use tickets::{Issuer, TicketSigner};

use crate::admin::{AdminAccess, AdminToken, JobProgressSource};
use crate::api::payments::providers::TakesPayments;
use crate::api::ticketing::documents::google::GoogleWallet;
use crate::api::ticketing::waiting_room::Lobby;
use crate::api::units::Catalog;
use crate::body_budget::BodyBudget;
use crate::connection::{Admission, Connections, Readiness};
use crate::edge::Edge;
use crate::failure::Failure;
use crate::grid::Grid;
use crate::observe::{Metrics, MetricsText, Purchases, Tracer};
use crate::pages::WebFiles;
use crate::people::{Hashing, Identity, LoginBatching, Mailboxes, Naming};
use crate::pictures::{PictureCache, PictureUploads};
use crate::quotas::Quotas;
use crate::response_cache::ResponseCache;
use crate::tasks::Tasks;
use crate::topics::Hub;

/// One instance per gateway, behind an `Arc`.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) web_files: WebFiles,
    pub(crate) settings: GatewaySettings,
    pub(crate) grid: Arc<Grid>,
    /// Subscriptions and their fan-out.
    pub(crate) hub: Arc<Hub>,
    /// This gateway's users in waiting rooms.
    pub(crate) lobby: Lobby,
    pub(crate) identity: Identity,
    /// Rate limits per address and per user.
    pub(crate) edge: Arc<Edge>,
    /// The gateway-wide limit on work in flight.
    pub(crate) admission: Arc<Admission>,
    pub(crate) body_budget: BodyBudget,
    pub(crate) quotas: Quotas,
    pub(crate) connections: Connections,
    pub(crate) readiness: Readiness,
    pub(crate) tasks: Tasks,
    pub(crate) metrics: Arc<Metrics>,
    /// Renders the process's metrics, once a source is set.
    pub(crate) metrics_text: MetricsText,
    /// The token for metrics scrapers that do not have the admin token.
    pub(crate) metrics_token: Option<AdminToken>,
    /// The purchase log.
    pub(crate) purchases: Purchases,
    /// `None` in a standalone gateway.
    pub(crate) admin: Option<AdminAccess>,
    /// The progress of outbox jobs, once their runner has started.
    pub(crate) job_progress: OnceLock<JobProgressSource>,
    /// Set once payment providers are configured; unset if buyers pay outside the grid.
    pub(crate) payments: OnceLock<TakesPayments>,
    pub(crate) google: GoogleWallet,
    /// The settings that all ticket documents share.
    pub(crate) house: Arc<Issuer>,
    pub(crate) signer: TicketSigner,
    /// Derives IDs from email addresses by a keyed hash, so that the addresses need not be stored.
    pub(crate) mailboxes: Mailboxes,
    /// Derives handles from login identifiers. Initialised once its key has been read from the grid.
    pub(crate) naming: tokio::sync::OnceCell<Naming>,
    pub(crate) login_batching: LoginBatching,
    /// The queue for password hashing.
    pub(crate) hashing: Hashing,
    /// Queues uploaded pictures for processing.
    pub(crate) picture_uploads: PictureUploads,
    pub(crate) picture_cache: PictureCache,
    pub(crate) units: Catalog,
    pub(crate) response_cache: ResponseCache,
    pub(crate) tracer: Tracer,
}

impl Shared {
    /// The local node, for admin routes.
    ///
    /// # Errors
    /// `wrong_gateway` in a standalone gateway.
    pub(crate) fn node(&self) -> Result<&GridClient<Unit>, Failure> {
        Ok(&self.admin()?.node)
    }

    /// See [`Self::node`].
    pub(crate) fn admin(&self) -> Result<&AdminAccess, Failure> {
        self.admin.as_ref().ok_or_else(Failure::wrong_gateway)
    }

    /// Whether clients of a partition can be served.
    pub(crate) fn is_ready_for(&self, partition: PartitionId) -> bool {
        self.grid.client.is_ready_for(partition)
    }
}

/// The operator's time zone: from the settings, or else this machine's.
pub(crate) fn time_zone(settings: &GatewaySettings) -> String {
    let own = TimeZone::system();
    let name = settings.time_zone.as_deref().or(own.iana_name());
    name.unwrap_or("UTC").to_owned()
}
