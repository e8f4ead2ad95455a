//! All parts of a gateway, for what serves requests. No part knows this: each is given what it needs.

use std::sync::{Arc, OnceLock};

use grid::GridClient;
use grid_config::GatewaySettings;
use grid_core::PartitionId;
use jiff::tz::TimeZone;
use processing_unit::Unit;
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
use crate::observe::{Metrics, MetricsText, Purchases};
use crate::pages::WebFiles;
use crate::people::{Hashing, Identity, Mailboxes, Naming};
use crate::pictures::{PictureCache, PictureUploads};
use crate::quotas::Quotas;
use crate::tasks::Tasks;
use crate::topics::Hub;

/// One a gateway, behind an `Arc`.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) web_files: WebFiles,
    pub(crate) settings: GatewaySettings,
    pub(crate) grid: Arc<Grid>,
    /// Who watches what.
    pub(crate) hub: Arc<Hub>,
    /// Who waits in waiting rooms.
    pub(crate) lobby: Lobby,
    pub(crate) identity: Identity,
    /// What one address and one user may do.
    pub(crate) edge: Arc<Edge>,
    /// What the gateway as a whole takes in.
    pub(crate) admission: Arc<Admission>,
    pub(crate) body_budget: BodyBudget,
    pub(crate) quotas: Quotas,
    pub(crate) connections: Connections,
    pub(crate) readiness: Readiness,
    pub(crate) tasks: Tasks,
    pub(crate) metrics: Arc<Metrics>,
    /// Writes the process's metrics, once there is somebody who can.
    pub(crate) metrics_text: MetricsText,
    /// What whoever collects metrics shows, where they do not have the admin token.
    pub(crate) metrics_token: Option<AdminToken>,
    /// Who wanted to buy what.
    pub(crate) purchases: Purchases,
    /// Who lets operators in, where there is a node for them.
    pub(crate) admin: Option<AdminAccess>,
    /// The progress of outbox jobs, once their runner has started.
    pub(crate) job_progress: OnceLock<JobProgressSource>,
    /// Who takes payments, once that is known; unset where buyers pay elsewhere.
    pub(crate) payments: OnceLock<TakesPayments>,
    pub(crate) google: GoogleWallet,
    /// What printed tickets have in common.
    pub(crate) house: Arc<Issuer>,
    pub(crate) signer: TicketSigner,
    /// Names mail addresses without having them.
    pub(crate) mailboxes: Mailboxes,
    /// Names what people log in by, once the grid has told its key.
    pub(crate) naming: tokio::sync::OnceCell<Naming>,
    /// Where passwords wait for their turn.
    pub(crate) hashing: Hashing,
    /// Queues uploaded pictures for processing.
    pub(crate) picture_uploads: PictureUploads,
    pub(crate) picture_cache: PictureCache,
    pub(crate) units: Catalog,
}

impl Shared {
    /// The node that operators ask.
    ///
    /// # Errors
    /// `wrong_gateway` where there is none.
    pub(crate) fn node(&self) -> Result<&GridClient<Unit>, Failure> {
        Ok(&self.admin()?.node)
    }

    /// See [`Self::node`].
    pub(crate) fn admin(&self) -> Result<&AdminAccess, Failure> {
        self.admin.as_ref().ok_or_else(Failure::wrong_gateway)
    }

    /// Whether clients of a partition can be served. A gateway of its own begins with nothing, so it also
    /// waits for its place in the feed.
    pub(crate) fn is_ready_for(&self, partition: PartitionId) -> bool {
        let is_placed = self.hub.is_placed(partition) || self.admin.is_some();
        self.grid.client.is_ready_for(partition) && is_placed
    }
}

/// The time zone of the house: the settings', else this machine's.
pub(crate) fn time_zone(settings: &GatewaySettings) -> String {
    let own = TimeZone::system();
    let name = settings.time_zone.as_deref().or(own.iana_name());
    name.unwrap_or("UTC").to_owned()
}
