//! All components of a gateway, for request handlers. Components do not import this module: each receives its own dependencies.

use std::any::{Any, TypeId};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::extract::State;
use grid::GridClient;
use grid_config::GatewaySettings;
use grid_core::Timestamp;
use processing_unit::{Platform, UnitKind, UserId};
use uuid::Uuid;

use crate::admin::AdminAccess;
use crate::admin::job_progress::JobProgressSource;
use crate::admin::token::AdminToken;
use crate::application::ApiApplication;
use crate::auth::Identity;
use crate::body_budget::BodyBudget;
use crate::calls::CallTable;
use crate::connection::{Admission, Connections, Readiness, WorkLimit};
use crate::convert::now;
use crate::edge::Edge;
use crate::failure::Failure;
use crate::grid::Grid;
use crate::observe::{Metrics, MetricsText, Tracer};
use crate::pages::folder::WebFiles;
use crate::quotas::Quotas;
use crate::response_cache::ResponseCache;
use crate::spaces::reads::EntryReads;
use crate::tasks::Tasks;
use crate::topics::Hub;
use crate::units::Catalog;

/// Extracts the components in an HTTP handler.
pub(crate) type SharedState = State<Arc<Shared>>;

/// One instance per gateway, behind an `Arc`.
#[derive(Debug)]
pub struct Shared {
    pub(crate) app: Box<dyn ApiApplication>,
    /// Interprets the type-erased change events and outbox jobs of the state machine that the partitions run.
    pub(crate) kind: &'static dyn UnitKind,
    pub(crate) calls: &'static CallTable,
    pub(crate) web_files: WebFiles,
    pub settings: GatewaySettings,
    pub grid: Arc<Grid>,
    pub(crate) lineage: String,
    /// Subscriptions and their fan-out.
    pub(crate) hub: Arc<Hub>,
    pub identity: Identity,
    /// Rate limits per address and per user.
    pub edge: Arc<Edge>,
    pub(crate) work_limit: Arc<WorkLimit>,
    pub(crate) admission: Admission,
    pub body_budget: BodyBudget,
    pub(crate) quotas: Quotas,
    pub(crate) connections: Connections,
    pub(crate) readiness: Readiness,
    pub tasks: Tasks,
    pub(crate) metrics: Arc<Metrics>,
    /// Renders the process's metrics, once a source is set.
    pub(crate) metrics_text: MetricsText,
    /// The token for metrics scrapers that do not have the admin token.
    pub(crate) metrics_token: Option<grid_config::Reloading<Vec<AdminToken>>>,
    /// `None` in a standalone gateway.
    pub(crate) admin: Option<AdminAccess>,
    /// The progress of outbox jobs, once their runner has started.
    pub(crate) job_progress: OnceLock<JobProgressSource>,
    pub(crate) units: Catalog,
    pub(crate) entry_reads: EntryReads,
    pub(crate) response_cache: ResponseCache,
    pub(crate) tracer: Tracer,
}

impl Shared {
    /// Whether the grid holds its outward effects after a restore.
    pub async fn is_held(&self) -> bool {
        self.grid.client.is_held().await
    }

    /// Lets the user's requests pass despite an overload, until `until` or [`Self::end_priority`]. `reason` identifies what the user
    /// has open, such as an order. A later call for the same reason replaces the time.
    pub fn prioritise(&self, user: UserId, reason: Uuid, until: Timestamp) {
        let lifetime = Duration::from_millis(until.millis_since(now()));
        self.admission.prioritise(user, reason, lifetime);
    }

    /// Ends what [`Self::prioritise`] has granted for this reason. The user's other reasons stay.
    pub fn end_priority(&self, user: UserId, reason: Uuid) {
        self.admission.prioritise(user, reason, Duration::ZERO);
    }

    /// Whether a reason for the user's priority is still open.
    pub fn has_priority(&self, user: UserId) -> bool {
        self.admission.has_priority(user)
    }

    /// The application's own state.
    ///
    /// # Panics
    /// If the gateway's application has no state of this type.
    pub fn app_state<T: Any>(&self) -> &T {
        let state = self.app.state(TypeId::of::<T>()).downcast_ref();
        state.expect("the gateway runs this application")
    }

    /// Whether another gateway may serve the requests that fail here. False for a partition that no gateway can reach.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.grid.client.is_cut_off()
            || !self.readiness.is_serving()
            || self.out_of_service().is_some()
    }

    /// The local node, for admin routes.
    ///
    /// # Errors
    /// `wrong_gateway` in a standalone gateway.
    pub(crate) fn node(&self) -> Result<&GridClient<Platform>, Failure> {
        Ok(&self.admin()?.node)
    }

    /// See [`Self::node`].
    pub fn admin(&self) -> Result<&AdminAccess, Failure> {
        self.admin.as_ref().ok_or_else(Failure::wrong_gateway)
    }
}
