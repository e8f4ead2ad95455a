//! The seam between the platform's commands and the applications.

use std::fmt::Debug;
use std::path::Path;
use std::sync::Arc;

use clap::ArgMatches;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::data_dir::SECRET_BYTES;
use cli_shared::failure::Failure;
use data_pump::audit::Subject;
use data_pump::history::{HistoryError, StoredHistory};
use data_pump::pump::{StartTasks, Uploader};
use data_pump::verify::{DatabaseError, SqlRecord, Verifier};
use futures_util::future::{LocalBoxFuture, err, ok};
use gateway::calls::CallTable;
use gateway::{ApplicationFactory, Gateway, WebFiles};
use grid::{GridClient, NodeStatus};
use grid_config::Settings;
use outbox::{JobRunner, Progress};
use processing_unit::{NoApps, Platform, UnitKind};
use serde_json::Value;
use uuid::Uuid;

use crate::commands::sql::replay::ReplayArgs;
use crate::commands::up::extension::{Extension, Startup};
use crate::comparison::{ComparedCounts, Entities, Totals, Verification};
use crate::doctor::Finding;
use crate::status::cluster::ClusterStatus;

pub type Task<'a, T, E = anyhow::Error> = LocalBoxFuture<'a, Result<T, E>>;

/// The parts that the binary was built with.
#[derive(Clone, Copy, Debug)]
pub struct Build {
    pub apps: &'static dyn CliApplication,
    /// Only the binary embeds pages, so that editing one recompiles nothing else.
    pub web_files: &'static [(&'static str, &'static str)],
    pub app_web_files: &'static [(&'static str, &'static str)],
    /// The binary's cargo features, and whether each is on.
    pub features: &'static [(&'static str, bool)],
}

impl Build {
    /// The code for a grid with or without the applications.
    pub(crate) fn select(self, has_apps: bool) -> Result<&'static dyn CliApplication, Failure> {
        if has_apps && !self.has_apps() {
            let text = "this grid has the applications, and this build lacks them; use a build \
                        with the feature `apps`";
            return Err(Failure::Usage(text.to_owned()));
        }
        Ok(if has_apps { self.apps } else { &NoApps })
    }

    /// Returns an existing grid's `has_apps`, unless this build or the option `no_apps` contradicts it.
    pub(crate) fn resolve_has_apps(self, has_apps: bool, no_apps: bool) -> Result<bool, Failure> {
        self.select(has_apps)?;
        if has_apps && no_apps {
            let text = "this grid was created with the applications, which is fixed; leave out --no-apps (or \
                        cluster.apps = false), or create a new grid in another directory";
            return Err(Failure::Usage(text.to_owned()));
        }
        Ok(has_apps)
    }

    pub(crate) fn has_apps(self) -> bool {
        self.apps.sql().has_apps()
    }

    pub(crate) fn pages(self, has_apps: bool) -> WebFiles {
        let of_apps = if has_apps { self.app_web_files } else { &[] };
        WebFiles::embedded(self.web_files).with(WebFiles::embedded(of_apps))
    }

    /// The code for a running grid.
    pub(crate) async fn for_grid(self, api: &Api) -> anyhow::Result<&'static dyn CliApplication> {
        Ok(self.select(ClusterStatus::fetch(api).await?.has_apps())?)
    }

    /// The code for the grid that wrote a database. If that is empty or unusable, the caller's own query reports why.
    pub(crate) async fn for_database(
        self,
        url: &str,
    ) -> Result<&'static dyn CliApplication, Failure> {
        match data_pump::schema::has_apps(url).await {
            Ok(Some(has_apps)) => self.select(has_apps),
            Ok(None) | Err(_) => Ok(self.apps),
        }
    }
}

/// The applications' additions to the platform's commands. The defaults add nothing.
pub trait CliApplication: Debug + Send + Sync {
    fn sql(&self) -> &'static dyn data_pump::SqlApplication {
        &NoApps
    }

    fn kind(&self) -> &'static dyn UnitKind {
        self.sql().kind()
    }

    fn api(&self) -> ApplicationFactory {
        gateway::no_apps
    }

    fn calls(&self) -> &'static CallTable {
        &gateway::PLATFORM_CALLS
    }

    fn pump_tasks(&self) -> Option<StartTasks> {
        None
    }

    /// Takes a gateway's own records to the database, through files in the process's directory.
    fn uploader(&self, _gateway: &Gateway, _directory: &Path) -> Option<Uploader> {
        None
    }

    fn extend_command_line(&self, grid: clap::Command) -> clap::Command {
        grid
    }

    /// `None` for a command of the platform.
    fn parse(&self, _matches: &ArgMatches) -> Option<Box<dyn AppCommand>> {
        None
    }

    /// A given option of `grid up` that needs the applications.
    fn up_option_needing_apps(&self, _matches: &ArgMatches) -> Option<&'static str> {
        None
    }

    /// Starts the services that `grid up` runs beside the nodes.
    fn extend_up<'a>(&self, _startup: Startup<'a>) -> Task<'a, Box<dyn Extension>> {
        Box::pin(ok(Box::new(NoApps) as _))
    }

    /// Runs before the node starts.
    fn node_services(&self, _settings: &Settings) -> anyhow::Result<Box<dyn NodeServices>> {
        Ok(Box::new(NoApps))
    }

    fn configure_standalone(&self, _gateway: &Gateway, _settings: &Settings) -> anyhow::Result<()> {
        Ok(())
    }

    /// Returns a function that updates a node's gauges on each scrape.
    fn gauges(
        &self,
        _client: GridClient<Platform>,
        _outbox: Progress,
    ) -> Box<dyn Fn() + Send + Sync> {
        Box::new(|| ())
    }

    /// The admin route whose response [`Self::diagnose`] needs.
    fn doctor_route(&self) -> Option<&'static str> {
        None
    }

    /// `response` is null if no gateway answered.
    fn diagnose(&self, _statuses: &[&NodeStatus], _response: &Value) -> Vec<Finding> {
        Vec::new()
    }

    /// For `grid verify`: compares the entities that have tables of their own.
    fn verify_entities<'a>(
        &self,
        _run: &'a mut Verification<'_>,
    ) -> Task<'a, Option<ComparedCounts>> {
        Box::pin(ok(None))
    }

    /// For `grid verify`: checks sums over the tables, after their rows were compared.
    fn verify_totals<'a>(&self, _run: &'a mut Verification<'_>) -> Task<'a, Option<Totals>> {
        Box::pin(ok(None))
    }

    /// For `grid verify`: checks that the database has every archived entity.
    fn verify_archive<'a>(&self, _run: &'a mut Verification<'_>) -> Task<'a, ()> {
        Box::pin(ok(()))
    }

    /// Visits a partition's records in SQL, except the archived ones. `requests` are the support requests still in memory.
    fn scan_records<'a>(
        &self,
        verifier: &'a mut Verifier,
        partition: u32,
        _requests: Vec<Uuid>,
        visit: &'a mut (dyn FnMut(SqlRecord) + Send),
    ) -> Task<'a, (), DatabaseError> {
        Box::pin(verifier.scan_records(partition, visit))
    }

    /// For `grid pump resync`: lists the entities that have tables of their own.
    fn entities<'a>(&self, _api: &'a Api, only: Option<Uuid>) -> Task<'a, Entities> {
        match only {
            Some(_) => Box::pin(err(needs_apps("--entity").into())),
            None => Box::pin(ok(Entities::default())),
        }
    }

    /// The subject of `grid audit proof` without `--change`.
    fn proof_subject(&self, _bid: Option<Uuid>, _ticket: Option<Uuid>) -> Option<Subject> {
        None
    }

    /// Opens the history of an entity that belongs to no deployed unit.
    fn history<'a>(
        &self,
        _url: &'a str,
        _id: Uuid,
    ) -> Task<'a, Option<StoredHistory>, HistoryError> {
        Box::pin(ok(None))
    }

    /// Runs `grid replay` for an entity that belongs to no deployed unit.
    fn replay<'a>(&self, _context: &'a Context, _args: &'a ReplayArgs) -> Task<'a, ()> {
        Box::pin(err(
            needs_apps("a replay by UUID instead of UNIT/TYPE/ID").into()
        ))
    }
}

/// A parsed subcommand of the applications.
pub trait AppCommand: Debug {
    /// Whether the command runs a server, which logs at level `info`.
    fn is_server(&self) -> bool;

    /// Whether the command runs database queries that have no timeout.
    fn has_unbounded_queries(&self) -> bool;

    /// Whether the command fails on a grid without the applications.
    fn needs_apps(&self) -> bool;

    fn run(self: Box<Self>, context: &Context) -> Task<'_, ()>;
}

/// The external services that a node uses for the applications.
pub trait NodeServices {
    /// Runs as soon as the node's gateway has started.
    fn configure(&self, _gateway: &Gateway, _settings: &Settings) -> anyhow::Result<()> {
        Ok(())
    }

    fn job_runner(
        &self,
        _gateway: &Gateway,
        _settings: &Settings,
        _ticket_key: &[u8; SECRET_BYTES],
    ) -> anyhow::Result<Arc<dyn JobRunner>> {
        Ok(Arc::new(NoApps))
    }
}

impl NodeServices for NoApps {}

impl CliApplication for NoApps {}

impl Extension for NoApps {}

pub(crate) fn needs_apps(subject: &str) -> Failure {
    Failure::Usage(format!(
        "this grid has no applications (--no-apps), and {subject} needs them"
    ))
}
