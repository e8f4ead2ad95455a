//! The seam between the platform's commands and the applications.

use std::fmt::Debug;
use std::path::Path;

use clap::ArgMatches;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use futures_util::future::{LocalBoxFuture, err, ok};
use gateway::WebFiles;
use gateway::calls::CallTable;
use grid_config::{Settings, SourceError, Sources};
use processing_unit::NoApps;
use serde_json::Value;
use uuid::Uuid;

use crate::commands::server::extension::ServerExtension;
use crate::commands::up::extension::{Extension, Startup};
use crate::comparison::records::compare_records;
use crate::comparison::{ComparedCounts, Entities, Totals, Verification};
use crate::configuration::{AppSections, Configuration};
use crate::doctor::AppChecks;

pub type Task<'a, T, E = anyhow::Error> = LocalBoxFuture<'a, Result<T, E>>;

/// The parts that the binary was built with.
#[derive(Clone, Copy, Debug)]
pub struct Build {
    /// With the commit after a `+`, as Semantic Versioning writes a build's metadata.
    pub version: &'static str,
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

    pub(crate) fn load_settings(self, file: Option<&Path>) -> Result<Settings, Failure> {
        Ok(Configuration::load(self.apps, file)?.settings)
    }

    pub(crate) fn pages(self, has_apps: bool) -> WebFiles {
        let of_apps = if has_apps { self.app_web_files } else { &[] };
        WebFiles::embedded(self.web_files).with(WebFiles::embedded(of_apps))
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

    fn calls(&self) -> &'static CallTable {
        &gateway::PLATFORM_CALLS
    }

    /// The effect of a destructive call, as the end of the sentence "This …".
    fn preview<'a>(&self, _api: &'a Api, _call: &'a str, _request: &'a Value) -> Task<'a, String> {
        Box::pin(ok("cannot be undone".to_owned()))
    }

    /// Reads the applications' own sections of the settings.
    fn take_sections(&self, _sources: &mut Sources) -> Result<Box<dyn AppSections>, SourceError> {
        Ok(Box::new(NoApps))
    }

    /// Adds subcommands, and options to the platform's subcommands.
    fn extend_command_line(&self, grid: clap::Command) -> clap::Command {
        grid
    }

    /// `None` leaves the command line to the platform.
    fn parse(&self, _matches: &ArgMatches) -> Option<Box<dyn AppCommand>> {
        None
    }

    /// Starts the services that `grid up` runs beside the nodes.
    fn extend_up<'a>(&self, _startup: Startup<'a>) -> Task<'a, Box<dyn Extension>> {
        Box::pin(ok(Box::new(NoApps) as _))
    }

    fn checks(&self) -> &'static AppChecks {
        AppChecks::NONE
    }

    /// For `grid verify`: compares the database with the grid. An override must include the two steps of this default.
    fn verify<'a>(
        &self,
        run: &'a mut Verification<'_>,
    ) -> Task<'a, Option<(ComparedCounts, Totals)>> {
        let sql = self.sql();
        Box::pin(async move {
            compare_records(sql, run).await?;
            run.report_dead_letters().await?;
            Ok(None)
        })
    }

    /// For `grid pump resync`: lists the entities that have tables of their own.
    fn entities<'a>(&self, _api: &'a Api, only: Option<Uuid>) -> Task<'a, Entities> {
        match only {
            Some(_) => Box::pin(err(needs_apps("--entity").into())),
            None => Box::pin(ok(Entities::default())),
        }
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

impl ServerExtension for NoApps {}

impl CliApplication for NoApps {}

impl Extension for NoApps {}

pub fn needs_apps(subject: &str) -> Failure {
    Failure::Usage(format!(
        "this grid has no applications (--no-apps), and {subject} needs them"
    ))
}
