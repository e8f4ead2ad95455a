//! The applications' part of the `grid` binary: their subcommands, their additions to the platform's, the demo and the showcase.

mod accounts;
mod archive;
mod auctions;
#[cfg(test)]
mod chart_tests;
mod cli;
mod client;
mod comparison;
mod database_queries;
mod demo;
mod doctor;
mod import;
mod metric_catalogue;
mod parsers;
mod previews;
mod proof;
mod reconcile;
mod replay;
mod sample;
mod server;
mod showcase;
mod ticketing;
mod up;
mod video;

use clap::ArgMatches;
use cli_platform::application::{AppCommand, CliApplication, Task};
use cli_platform::commands::up::extension::{Extension, Startup};
use cli_platform::comparison::{ComparedCounts, Entities, Totals, Verification};
use cli_platform::configuration::AppSections;
use cli_platform::doctor::AppChecks;
use cli_shared::api::Api;
use futures_util::TryFutureExt as _;
use gateway::calls::CallTable;
use grid_config::{SourceError, Sources};
use serde_json::Value;
use uuid::Uuid;

/// Ticketing and auctions, with payments, accounts and the desk.
#[derive(Debug)]
pub struct Apps;

impl CliApplication for Apps {
    fn sql(&self) -> &'static dyn data_pump::SqlApplication {
        &app_sql::Apps
    }

    fn calls(&self) -> &'static CallTable {
        &app_api::CALLS
    }

    fn preview<'a>(&self, api: &'a Api, call: &'a str, request: &'a Value) -> Task<'a, String> {
        previews::preview(api, call, request)
    }

    fn take_sections(&self, sources: &mut Sources) -> Result<Box<dyn AppSections>, SourceError> {
        Ok(Box::new(server::Sections::take(sources)?))
    }

    fn extend_command_line(&self, grid: clap::Command) -> clap::Command {
        cli::extend(grid)
    }

    fn parse(&self, matches: &ArgMatches) -> Option<Box<dyn AppCommand>> {
        Some(Box::new(cli::parse(matches)?))
    }

    fn extend_up<'a>(&self, startup: Startup<'a>) -> Task<'a, Box<dyn Extension>> {
        Box::pin(up::start(startup))
    }

    fn checks(&self) -> &'static AppChecks {
        doctor::CHECKS
    }

    fn verify<'a>(
        &self,
        run: &'a mut Verification<'_>,
    ) -> Task<'a, Option<(ComparedCounts, Totals)>> {
        Box::pin(comparison::verify_all(run).map_ok(Some))
    }

    fn entities<'a>(&self, api: &'a Api, only: Option<Uuid>) -> Task<'a, Entities> {
        Box::pin(comparison::entities::list(api, only))
    }
}
